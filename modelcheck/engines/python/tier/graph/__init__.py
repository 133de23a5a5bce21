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

Each field is first stored as a tree.  The command starts again with graphs when a state has a cycle
or an object of `natives.py` or `opaque.py`, when a step mutates a shared object, or when a claim
changes a state that has imported objects.  Sharing, and the order of dicts and attributes, are then
part of the state, and no step is memoised.  A closure loses its `__annotations__`, and a logger's
level and handlers are not stored.

A trace shows an object at its shortest path, and that path elsewhere, as `<self.nodes[0]>`.  An
argument with cycles or sharing is shown by its path too, and its fairness goes by that path.  The
cross-check compares the claims, but not the fields that have such paths.

`tests/verdicts/test_object_graphs.py` tests them all.
"""
