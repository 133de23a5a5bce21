"""The parts of a stored state, from which `instances.py` freezes and thaws an instance of the spec.

heap                  freeze and thaw a single object, by hash-consing
layouts               the position of each field within a state
entries               read and edit one entry of a frozen container
attributes, outlines  thaw an object attribute by attribute, and record which a run uses
aliasing              objects that two places share
suffixes              that sharing as one more integer of a state
tie_breaking          order objects that have equal contents
set_layouts           give sets another order, for code that is not instrumented
frames                the saved locals of processes
bounds, addresses     detect a value out of bounds; a stored `id`
errors                the tier's diagnostics, such as for a value that cannot be stored
"""
