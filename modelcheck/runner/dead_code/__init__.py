"""Find the statements that a finished search never ran.

`finder.py` is the entry point.

The note follows a finished search without violations. It names a handler once, without its call or
the helpers that only it calls. JSON has every range in `never_ran`, and the HTML report marks them
in the source. A line has run even if a later `require` cancels its step.

The note omits:

- code that a constant switches off, `assert False` and the like, methods that override or are
  overridden and never ran, bundled components, and modules in other folders;
- in a process, a branch with nothing but jumps and `yield`;
- in a compiled search, the body of a loop that may end early, and helpers that are also called by
  claims, `@init`, `any`, `all`, `next` or a `require` with a choice;
- in a compiled search, everything, if an action has over 2,000 bindings and choices in a state;
- everything with `--store`, `--cluster`, `--cross-check off` or `--variant`, and once a limit has
  cut other advice short.
"""
