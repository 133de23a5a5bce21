"""Replay paths in a new interpreter, where no other branch of the search has left anything behind.

    replay          in the search's process: what to replay, and which differences count
    interpreter     in the new one: import the spec once, and follow each path in a fork
    first_instance  the instance that follows them, with the original defaults
    traces          a path of that interpreter as a trace for reports

`crosscheck/paths.py` chooses and follows the paths.

After a search without a violation, up to 40 random paths run with the invariants, under another
hash seed.  That adds about a second.  On Windows and macOS, or if an import starts a thread, each
path needs a process of its own, and a sample has only four.

The verdict stands, with the line "not all was compared in a new interpreter", if:

- The new interpreters differ among themselves, as when a field holds a process id.
- A difference vanishes once they have the modules that the search's process had before the spec.
- The spec cannot be imported a second time, as when a library locks a file.
- A step cannot be repeated, as when its guard does not offer its argument there, or that is an
  object of a class that the spec does not import by name.
- A claim cannot be evaluated, as when it uses `happened`, or takes a tuple.
- `--time` runs out first, the import blocks for 15 seconds, or a path blocks for a minute.

The trace of a temporal, recoverable or refinement claim must only lead through the same fields.
Nor is it checked that other actions are disabled, which fairness and timeouts depend on.  Files and
other programs are not reset.

`tests/crosscheck/test_new_interpreter.py` has a harmless twin for each way to a false alarm.
"""
