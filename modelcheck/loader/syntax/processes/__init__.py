"""The expansion of each `@process` into a field and ordinary actions.

A process is a generator, but a state must be a value that can be copied and compared. So the loader
compiles the generator to a state machine, from syntax tree to syntax tree, before the file is
executed. The engines then run ordinary actions. They still know which fields hold frames: the
Python tier, for one, treats saved locals specially (`engines/python/tier/state/frames.py`).

    @process(Thread)                    add: dict[Thread, add__at__read | add__at__write | ...]
    def add(self, t: Thread):
        yield "read"                    @action(by='t')
        seen = self.count         ->    def add_read(self, t: Thread) -> None:
        yield "write"                       require(isinstance(self.add[t], add__at__read))
        self.count = seen + 1               seen = self.count
                                            self.add[t] = add__at__write(seen); return

`expansion.expand_processes` is the entry point. It runs these passes, in this order:

1. `flattening` makes one body of a process and all that it delegates to. It is a single recursive
   walk, which hands each statement to `loops` (`for`), `hoisting` (calls within expressions),
   `inlining` (calls), `nested_functions` (`def`) or `unwinding` (`raise`, `try` and `with`). These
   share the tables of `context`, and produce the nodes of `statements`.
2. `control_flow` builds the control-flow graph of that body, and finds the live locals.
3. `members` emits the frames, the field, the actions and the queries. For the body of an action it
   calls `steps`, which turns a part of the graph back into structured code.
4. `handles` rewrites each use such as `self.add[t].at("read")` to a call of a generated method.

The passes ask four analyses, which build on one another: `program` (what a global name means),
`objects` (the class of an object, and whether it can be replaced), `calls` (the function that a
call runs) and `exceptions` (what code may raise). `generators` answers questions about syntax
alone, and `templates` builds new syntax.

Terms:

- An *instance* is the generator of a process for one identifier, and a *helper* is a function that
  is inlined into a process.
- A *location* is a place where an instance can wait. Its *frame* is a frozen dataclass of the
  locals that are live there, such as `add__at__write`. Several locations may have one *label*.
- A *step* runs from one location to the next.
- A *kept* statement is a compound statement without a `yield` that stays ordinary Python.
- The *current module* is the one that is being expanded. The *home* of a definition is the module
  in which it is written.

Saved traces and stores contain the generated names. Many are numbered in the order of their
creation, so reordering calls of `fresh`, `declare` or `temporary` can invalidate those files.

The examples in this package are real output, with parts left out.

One frame for each location keeps proofs short: a counter with a dict for each local would need
lemmas to exclude a `KeyError`.  A generated node has an empty span on the user's line, and reports
never quote it.  One that is inlined from another file also has an `origin` there.
`lang/processes.py` has the decorator, its typed handles, and the layout that maps generated names
back to the source.  `compiler/processes.py` and `ir/processes.py` describe the labels and lines of
each process for reports.
"""
