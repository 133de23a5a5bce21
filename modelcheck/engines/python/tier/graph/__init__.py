"""States that are one object graph, for specs whose fields cannot be stored as trees.

    instances     convert between a state and an instance of the spec; the only entry point
    state_checks  refuse a new state that is too large, or has unsafe keys or weak references
    labels        name the object that a step has chosen, alike in every copy of a state
    copier        flatten and rebuild the fields of a spec, and refuse what a copy would falsify
    numbering     flatten live objects into a table
    codec         decide whether one object is shared or copied, and split it into children
    constants     decide which objects belong to modules and classes
    queries       search a table for objects that are held twice
    places        name the objects of a table, and show them in a trace
    tables        the format of a table; build objects from one
    natives       read and rebuild objects of classes that are written in C
    opaque        list the objects that states share without storing their contents

`tests/verdicts/test_object_graphs.py` tests them all.
"""
