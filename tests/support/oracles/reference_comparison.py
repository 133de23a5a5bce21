"""Compare the IR with a live instance, whose objects keep their identity from step to step.

The spec's `@init` is `start`, and each of its actions takes one argument, which is 0 or 1.
"""

from __future__ import annotations

from copy import deepcopy
from random import Random
from typing import Any

from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.lang import Disabled
from modelcheck.semantics.interpreter.transition_system import successors
from support.ir_verifier import verify_module


def compare_with_cpython(spec: LoadedSpec, walks: int) -> None:
    """Check every step from the states of random walks against the interpreter."""
    module, random = spec.module, Random(0)  # noqa: S311  # not for security
    assert verify_module(module) == ()

    def state_of(instance: object) -> tuple[Any, ...]:
        return tuple(to_value(getattr(instance, each.name)) for each in module.fields)

    for _ in range(walks):
        instance: Any = object.__new__(spec.spec_class)
        instance.start()
        for _ in range(5):
            steps = {
                (x.action, x.arguments[0][1]): x for x in successors(module, state_of(instance))
            }
            reached: list[object] = []
            for name, k in ((each.name, k) for each in module.actions for k in (0, 1)):
                after, step = deepcopy(instance), steps.get((name, k))
                try:
                    getattr(after, name)(k)
                except Disabled:
                    assert step is None
                except (LookupError, ValueError, AttributeError, StopIteration):
                    assert step is not None
                    assert step.error
                else:
                    assert step is not None
                    assert step.state == state_of(after), (name, k, step.error)
                    reached += [] if step.error else [after]
            instance = random.choice(reached or [instance])
