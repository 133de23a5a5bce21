"""What `mc init` copies: the template `once.py` with its manifest, and the protocol library.

The library is the folder `specs/`, which the wheel includes.  Its specs follow these conventions.

The actor is an action's first parameter, even if the message determines it:
`learn(self, r: Receiver, news: Agreement)` requires `news.receiver == r`.  By default the actor is
the first parameter whose type is a sort, so logs and lists of disabled actions need no annotation.
The Python engine then tries every message with every actor, but a binding with a false guard is not
counted.  With only the message as a parameter, the actor would be known only from a trace.
`by="news.receiver"` works, but type checkers cannot verify it.

Most broadcasts have `PerfectLinks`, `CrashFaults` and `FailureDetector` as direct fields, so that
they differ only where the protocols do.  The introductory ones promise their guarantees through a
history, which defines each once under its textbook name.  The others declare their own claims, some
with `specs/promises.py`.  The price is repeated fields and covers, the vague action name
`links.receive`, and a longer compilation.  A shared base class would move the parameters out of the
spec's file, and nested components would clutter traces with names such as `beb.links.receive`.  A
spec stays flat if its steps do not fit the components, as when each kind of message has its own
action.

An evident bound is worth a bit or two of state.  In `specs/isis.py`, each proposal is at most one
above an existing number, so `Number` goes up to `BASE + len(Message) * len(Receiver)`.
`len(Message)` is too small: two messages and two receivers reach 3 in 8 steps.
`2 * len(Message) - 1` is exact for two messages, but every reader would have to repeat its
argument.
"""
