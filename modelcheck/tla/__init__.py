"""`mc export`: translate a spec to TLA+; read the traces of TLC and Apalache.

`commands/export.py` calls this package, and `tla_import/` translates in the other direction.

`value_encoding` and `union_representation` say how values are represented.  The rest becomes:

    an action            an operator with the same parameters; its `require`s come first
    a helper             an operator, or inlined into the action if it modifies the state
    a loop               a comprehension or a RECURSIVE operator; with `oneof`, a set of results
    the fields' types    `TypeOK`; a record with a large collection, attribute by attribute
    `@final`             `NoDeadlock`: every state is final or has a successor
    `@cover`             an operator
    `@recoverable`       an operator, with a comment that TLC does not check it
    `@refines`           an INSTANCE of the abstract module, and the property of implementing it
    a variant            a module that extends the spec's, or one that lists the actions that differ

Python's semantics are kept: `//` and `%` round down even with a negative divisor, and a missing key
or a `fail` stops TLC.  One difference is that `next(...)` tests every item, so TLC stops if the
condition raises for one after the first match.

TLC evaluates lazily.  To make it evaluate a value once, even if that is never read, loops and long
chains of writes bind values from singleton sets.  For the same reason, some computed functions are
written as `TLCEval(f)` or `f @@ <<>>`, and sequences are joined to `<<>>`.

A TLA+ action is a guard with simultaneous updates, so the export starts from the normal form.  To
stay readable, it keeps each helper call whose fields have not yet been written in the step
(`passes/normalisation/substitution.py`).  `expressions/` handles the differences between the
languages; loops, for example, become recursive operators.  Comments inside bodies are lost, and a
value that is used twice gets a name such as `network_2`.  `tests/campaigns/compare_with_tlc.py`
checks that TLC finds the same states and verdicts for the library.

Rejected: translating statements needs an `UNCHANGED` for each branch, and a chain of names for each
repeated assignment.  The fully inlined normal form is correct but unreadable.
"""
