"""The folder of `--store`: its format, its lock and atomic checkpoints.

A release resumes the stores of earlier releases. The format's version changes whenever an earlier
reader would misread a store. Readers ignore keys that they do not know.

The index describes the layout of the states completely. If a release would choose another layout,
it converts the complete levels and repeats the open one. It does the same if the search uses
symmetry reduction and the checker's source has changed. The counts and verdicts stay the same.

If the checker's source has changed, the results of the safety checks for liveness are discarded.
They are computed again from the stored levels, deepest first, before the next level is begun. That
takes up to as long as the search so far, and has checkpoints like it.

The compiler makes some guesses about a spec, which the index records as `presumptions`. A store is
resumed with the guesses that it records, and with none if it records none. If a guess fails and the
spec no longer compiles, the result is inconclusive.

In these cases a store is emptied, with a note, and the search starts again:

- A guess fails, and the spec compiles to another IR.
- The release that wrote the store skipped values of an action's parameter: members of a collection
  in its guard that lie beyond a bound of the parameter's type. This applies if the spec's types
  allow such a member, or one with another tag. The levels may then lack states.
- The identity lacks `snapshots`, and the spec has a loop that assigns to an operand of `enumerate`,
  `zip` or the like.
"""
