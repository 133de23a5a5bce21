"""Run an accelerator's IR in place of the methods of the class.

The Python *tier* runs a spec's class on CPython. An *accelerator* is a compiled stand-in for a spec
that depends on iteration orders. Its IR differs from the class: for example, it runs a loop over a
set in two orders and fails if the results differ, whereas the method runs the loop once.

The native engine needs Python for some of its work, such as the initial states and the steps of a
trace. It normally calls the spec's methods, which could here disagree with the compiled code.
`interpreted` therefore overrides each step and claim with a method that interprets its IR.

For an action with `self.n += 1`, that method converts the instance's fields to IR values, executes
the body, and assigns the new `n` to the instance. To the engine it is an ordinary method: it makes
its choices with `oneof`, and raises `Disabled` if a guard fails.

An evaluation error may only mean that the accelerator cannot imitate the Python tier. It must never
be reported as the spec's, so it raises `HandOver`, after which the tier searches by itself.

To hand over more often only costs time, so that is the safe choice in doubt.

Tests: `tests/differential/engines/test_accelerator.py` compares the results with the tier's.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Final, NoReturn

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.native.abi.bailouts import NeedsPythonEngine, Unsupported
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.state_proxies import component_at, stored_value
from modelcheck.engines.python.value_conversion import to_declared_value, to_object
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled, oneof
from modelcheck.lang.components import Wiring
from modelcheck.lang.intrinsics import current_run
from modelcheck.limits import PAYING_ADVICE
from modelcheck.passes.fallible_searches import fallible_loops
from modelcheck.runner.spec_loading import build_program
from modelcheck.semantics.interpreter import environment, evaluation
from modelcheck.source.diagnostic import InternalError
from modelcheck.tier_runtime.structure import PyObject


class HandOver(BaseException):  # The engine takes an `Exception` for an evaluation error.
    """Only the Python tier can go on."""


HAND_OVERS: Final = (
    HandOver,
    NeedsPythonEngine,
    Unsupported,
    environment.Misspeculation,
    InternalError,
)
"""The exceptions that mean that the accelerator cannot answer, although the tier may."""


def interpreted(accelerator: LoadedSpec) -> Program:
    """Return a program whose steps and claims never run on the class.

    actions, fairness, most claims   interpreted by an override
    `@init`, `recoverable` claims    the same, but they hand over if they have a fallible loop
    temporal claims                  interpreted by the engine, which `is_interpreted` asks for
    assumptions                      not overridden: the tier evaluates those that are reported

    Whoever runs the program must catch `HAND_OVERS`.
    """
    module, program = accelerator.module, build_program(accelerator)
    claims = [claim for claim in module.claims if claim.kind is not ClaimKind.ASSUME]
    predicates = (predicate.function for predicate in (*claims, *module.fair))
    overrides = {
        function.name: _as_method(function, accelerator)
        for function in (*module.transition_functions(), *predicates)
    }
    # Other functions may have fallible loops, since they run compiled, which misses no error.
    # If compiled code leaves one to Python, `TierReplay.adopt` or the liveness check hands over.
    recoverable = (claim.function for claim in claims if claim.kind is ClaimKind.RECOVERABLE)
    for function in (module.init, *recoverable):
        if _has_fallible_loop(function):
            overrides[function.name] = _hand_over
    return replace(program, overrides=overrides, is_interpreted=True)


def _has_fallible_loop(function: Function) -> bool:
    """Return whether the interpreter may miss an error that another order of iteration would meet.

    In `any(table[k] for k in keys)` over a set, compiled code fails if any key is missing, but the
    interpreter stops at the first match. So no verdict may rest on interpreting such a loop.
    """
    return any(map(fallible_loops, walk_with_callees(*function.body)))


def _hand_over(*_arguments: object) -> NoReturn:
    raise HandOver


class _EngineChoices(environment.ChoiceSequence):
    """Passes the interpreter's choices to `oneof`, so that the engine enumerates them."""

    def choose(self, options: Sequence[Value]) -> Value:
        return options[oneof(range(len(options)))]


def _as_method(function: Function, accelerator: LoadedSpec) -> Callable[..., object]:
    """Return a method that interprets `function`, and hands over at any evaluation error."""
    module = accelerator.module

    def method(instance: PyObject, *arguments: PyObject) -> object:
        if function is module.init:
            _add_missing_components(instance, accelerator.components)
            fields: dict[str, Value] = {}
        else:
            fields = _current_fields(instance, module)
        # While the engine evaluates a claim about a step, `previous` is an instance over the state
        # before that step. At other times it is `None`, or there is no current run.
        previous = getattr(current_run.get(), "previous", None)
        before = None if previous is None else _current_fields(previous, module)
        bound = {
            parameter.name: to_declared_value(argument, parameter.type)
            for parameter, argument in zip(function.parameters, arguments, strict=True)
        }
        budget = PAYING_ADVICE.get()
        charge = None if budget is None else budget.charge_interpreter
        start = environment.Env(
            fields, bound, before, _EngineChoices(), module=module, charge=charge
        )
        try:
            end, completion = evaluation.execute(function.body, start)
        except environment.ActionDisabled:
            raise Disabled from None
        except environment.EvaluationError:
            raise HandOver from None
        # Write the changed fields back. IR values are immutable, so a field that still holds the
        # same object is unchanged. The fields of a component have dotted names.
        for field in module.fields:
            if field.name not in fields or end.fields[field.name] is not fields[field.name]:
                path, _, attribute = field.name.rpartition(".")
                value = to_object(end.fields[field.name], field.type, accelerator.classes)
                setattr(component_at(instance, path), attribute, value)
        return completion.value if isinstance(completion, evaluation.Returned) else None

    return method


def _add_missing_components(instance: PyObject, components: Sequence[Wiring]) -> None:
    """Add an empty object for each component without a default, to hold the fields of `@init`.

    The IR has only the assignments of their constructors.  Requires: outer components come first.
    """
    for component in components:
        owner, _, name = component.path.rpartition(".")
        attributes: dict[str, object] = vars(component_at(instance, owner))
        attributes.setdefault(name, object.__new__(component.cls))


def _current_fields(proxy: PyObject, module: Module) -> dict[str, Value]:
    """Like `read_fields`, for the accelerator's own instances, which seldom need converting.

    Such an instance is a proxy over a stored state (`engines/python/state_proxies.py`).  It puts
    whatever was thawed or assigned into its `vars`.  While that is empty, nothing has changed, and
    the stored values serve.  This is only a short cut: `read_fields` would convert them again.
    """
    if vars(proxy):
        return read_fields(proxy, module)
    return {field.name: stored_value(proxy, field.name) for field in module.fields}


def read_fields(instance: PyObject, module: Module) -> dict[str, Value]:
    """Return the accelerator's values for the fields of its own instance or the tier's."""
    return {
        field.name: to_declared_value(attrgetter(field.name)(instance), field.type)
        for field in module.fields
    }
