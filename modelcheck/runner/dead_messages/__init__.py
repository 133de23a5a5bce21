"""`--drop-dead-messages`: a search that delivers a message at once if it will always be ignored.

A *network* is a field of sets that steps use one member at a time, and a state's *core* is the
state with its networks emptied.  A *consumer* is an action that takes a member.  A message is
*ignored* in a core if, with it alone in the networks, each step of a consumer removes it or
stutters, and one removes it.  It is *dead* if it is ignored in every core that can follow.

The search guesses that an ignored message is dead, drops it from each successor, and records the
graph of cores.  Afterwards it follows each dropped message through that graph.  If one is not
ignored somewhere, it *revives* in all cores that lead there, and another round keeps it in them.

Each removal is a step of the spec, so every stored state is reachable, and so is a violation in any
round.  After a round in which nothing has revived, each reachable state is a stored one plus dead
messages: a step that takes one of those changes nothing else, and the stored state has every other
step.  So the cores are those of the full search.  So are the deadlocks, as a state with a dead
message has a step.  A claim is decided if further messages cannot turn it against the search.

    monotonicity    which conditions further messages can only make true, or only false
    networks        the static test: which fields are networks, and which actions consume
    sampling        random walks in CPython that choose the networks; it decides no verdict
    kernel, tables  the machine code that drops and follows messages, and its memory
    search          the rounds, the verdicts and the traces

Rejected: never delivering an ignored message.  That needs no proof, but it saves far fewer states,
and hides deadlocks.

Tests: `tests/verdicts/test_dead_messages.py`, and
`tests/differential/engines/test_dropping.py`.
"""
