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

1. `flattening` makes one body of a process and all that it delegates to.
2. `control_flow` builds the control-flow graph of that body, and finds the live locals.
3. `members` emits the frames, the field, the queries and, with `steps`, the actions.
4. `handles` rewrites each use such as `self.add[t].at("read")` to a call of a generated method.

The passes ask four analyses, which build on one another: `program` (what a global name means),
`objects` (the class of an object, and whether it can be replaced), `calls` (the function that a
call runs) and `exceptions` (what code may raise). `generators` answers questions about syntax
alone, and `templates` builds new syntax.

An *instance* is the generator of a process for one identifier, and a *helper* is a function that is
inlined into a process. A *location* is a place where an instance can wait, and a *step* runs from
one to the next. A location's *frame* is a frozen dataclass of the locals that are live there, such
as `add__at__write`. Several locations may have one *label*.

`lang/processes.py` has the decorator, its typed handles, and the layout that maps generated names
back to the source. `compiler/processes.py` and `ir/processes.py` describe the labels and lines of
each process for reports. The examples in this package are real output, with parts left out.
"""
