"""States as paths, for asyncio and other suspended code, whose states cannot be copied.

A state is the sequence of steps that leads to it, and each transition runs that whole sequence on a
new instance, as in stateless model checking.
A key of the live objects prunes the search.  It may merge states that differ, which loses bugs but
invents none.  So a search of this model is never exhaustive: see `runner/drivers/paths.py`.

    model       the `Model`: enumerates the moves of a state, and evaluates its claims
    runs        one instance that follows a path
    keys        the key of a live object graph, including suspended frames
    identity_hashes
                repeatable orders for sets of plain objects
    usage       warnings about actions and timers that a search has not exercised
    display     the fields of a live instance as the values of a trace
    recorder    what the event loop runs in each step of a trace, and which objects the step changes

`TransitionSystem` refuses such a program, so no analysis can use it by accident.
"""
