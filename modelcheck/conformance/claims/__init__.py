"""Decide whether some trace that explains a log keeps the claims of the spec.

If the first trace breaks a claim and the log allows others, `decision.py` searches for one that
keeps the claims.  Only if that search is exhausted is the log `violated`.  A claim is evaluated at
every step only if that takes at most 500,000 evaluations, or `--property` names it.  A costlier
invariant is evaluated in the last state at most, and is never reported as true.

The invariants of a broadcast, multicast or consensus history are instead decided in linear time
(`histories.py`), on each process's own calls along the trace.  A violation needs no second search
if the log fixes those calls:

- No hidden, lost or optional step can make one, and they depend only on logged arguments, in a
  compiled spec.
- For the orders, the log orders the calls of each process.
- The fields that `is_correct` reads change only by adding logged values to a set.

`no_creation` and the `validity` of consensus also use the order between processes.  They fail if no
order that the log allows has each delivery after its broadcast.  If a violation involves a process
that has failed by the end, the history's own invariant decides, within the budget.  So it does for
the other histories.
"""
