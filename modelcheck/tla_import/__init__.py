r"""`mc import`: translate a TLA+ model to a Python spec.

`commands/import_.py` runs the pipeline:

1. `frontend.model.load_model` parses the modules and the TLC configuration, and resolves what the
   configuration reaches to a `tree.Model`: one expression tree, without modules or scopes.
2. `translation.view.apply_view` removes the variables that a VIEW hides, where that is sound.
3. `translation.module.translate` reads the actions as guarded commands, infers types and emits
   Python.  The result is a `tree.Translation`, which the command formats with ruff.
4. With `--tlc`, `comparison.differences.compare` tests the spec against TLC on the original text.

For example, the following model becomes the class below it.

    Init == x = 0
    Add(n) == x + n <= 3 /\ x' = x + n
    Next == \E n \in 1..2 : Add(n)

    class Counter(Spec):
        x: int

        @init
        def start(self) -> None:
            self.x = 0

        @action
        def add(self, n: int) -> None:
            require(n in range(1, 3))
            require(self.x + n <= 3)
            self.x += n

The reference for the meaning of a model is TLC, including its order of evaluation.  A construct
without a translation is refused (`errors.py`).  Where a particular place may differ from TLC, a
note in the spec's docstring says so.  Some general differences get no note: integers do not
overflow, and the spec may miss an error that TLC meets in a value or branch that is not needed.
`docs/how-to/from-tla.md` lists them, and `translation/` the cases in which the spec follows TLC.

The result is an ordinary spec, so no engine or verdict knows about TLA+.  The translation imports
neither the IR nor the compiler.
"""
