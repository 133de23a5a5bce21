"""Resolve the steps that a mapping wrote to `StepPattern`s, checking them against the spec."""

from __future__ import annotations

from contextlib import suppress
from enum import Enum
from typing import TYPE_CHECKING, NoReturn

from modelcheck.frontend.log_mapping.conversion import describe
from modelcheck.frontend.log_mapping.interface import REQUIRED
from modelcheck.lang import Monotonic
from modelcheck.lang.sequential import make_result
from modelcheck.lang.sorts import Sort
from modelcheck.logs.events import ANY, StepPattern
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from modelcheck.frontend.log_mapping.interface import Interface, Operation
    from modelcheck.logs.events import Observation
    from modelcheck.logs.mapping import Alternative, Step
    from modelcheck.runtime.description import TypeHint
    from modelcheck.runtime.structure import PyObject


class InvalidStepError(Exception):
    """A step does not fit the spec.  `problem` continues a sentence about the mapping."""

    def __init__(self, problem: str, advice: str) -> None:
        super().__init__(problem)
        self.problem, self.advice = problem, advice


class PatternBuilder:
    """Builds the patterns of one interface."""

    def __init__(self, interface: Interface) -> None:
        self._interface = interface
        self._operations: dict[object, Operation] = {}
        self._checked: set[object] = set()
        """The shapes of arguments, and the code of locations, that are known to be valid."""

    def find(self, action: PyObject) -> list[Operation]:
        """Return the operations that a name or a method may stand for.

        A name may omit a component's path, and differ in case, `_` and `-`.
        """
        operations = self._interface.operations
        if not isinstance(action, str):
            name = getattr(action, "__name__", "")
            is_own = any(vars(each).get(name) is action for each in self._interface.cls.__mro__)
            return [
                it for it in operations if (it.name == name if is_own else it.function is action)
            ]
        folded = _folded(action)
        return (
            [each for each in operations if each.name == action]
            or [each for each in operations if _folded(each.name) == folded]
            or [each for each in operations if _folded(each.name).endswith(f".{folded}")]
        )

    def operation(self, action: PyObject) -> Operation:
        """Return the operation of a name or a method.  Raises: `InvalidStepError`."""
        found = self.find(action)
        if len(found) == 1:
            return found[0]
        name = action if isinstance(action, str) else getattr(action, "__name__", repr(action))
        names = [each.name for each in found or self._interface.operations]
        listed = ", ".join(f'"{each}"' for each in names)
        advice = (None if found else did_you_mean(name, names)) or f"name one of {listed}"
        which = "is ambiguous in" if found else "is not an action of"
        problem = f"names `{name}`, which {which} `{self._interface.cls.__name__}`"
        raise InvalidStepError(problem, advice)

    def build(self, step: Step[PyObject]) -> tuple[StepPattern, ...]:
        """Return a pattern for each alternative, or none if one of them requires nothing.

        Raises: `InvalidStepError`.
        """
        patterns = tuple(map(self._pattern, step.alternatives))
        is_trivial = all(each.action is None for each in patterns) and not all(
            each.observations for each in patterns
        )
        return () if is_trivial else patterns

    def _pattern(self, alternative: Alternative) -> StepPattern:
        action, arguments, keywords, observations, result = alternative
        for each in observations:
            if getattr(each.location, "__code__", None) not in self._checked:
                self._check_location(each)
        if action is None:
            if result is not ANY or any(each.is_suffix for each in observations):
                problem = "uses `appends` or `returns` on an observation, which is not a step"
                raise InvalidStepError(problem, "use them on `step(...)`")
            return StepPattern(None, (), None, observations)
        operation = self._operations.get(action) if callable(action) else None
        if operation is None:
            operation = self._operations.get(str(action)) or self.operation(action)
            self._operations[action] = operation
        if keywords or len(arguments) != len(operation.parameters):
            arguments = _bind(operation, arguments, dict(keywords))
        shape = (operation.index, *map(type, arguments))
        if shape not in self._checked:
            self._check_arguments(operation, arguments)
            self._checked.add(shape)
        if result is ANY:
            return StepPattern(operation.index, arguments, None, observations)
        if not self._interface.is_sequential:
            problem = f"expects a result from the action `{operation.name}`"
            raise InvalidStepError(problem, "observe a field with `gives`, in place of `returns`")
        return StepPattern(operation.index, arguments, (make_result(result),), observations)

    def _check_arguments(self, operation: Operation, arguments: tuple[object, ...]) -> None:
        for (name, hint, _), argument in zip(operation.parameters, arguments, strict=True):
            if argument is ANY and self._interface.is_sequential:
                problem = f"passes `ANY` for `{name}` of `{operation.name}`"
                raise InvalidStepError(
                    problem, "pass every argument of a sequential class's method"
                )
            if (wrong := _misfit(hint, argument)) is not None:
                expected, found = describe(wrong[0]), type(wrong[1]).__name__
                problem = f"passes {found} for {expected} in `{name}` of `{operation.name}`"
                advice = "convert the value, or correct the annotation or the order of arguments"
                raise InvalidStepError(problem, advice)

    def _check_location(self, observation: Observation) -> None:
        """Reject a location that is not a function, or that starts at an unknown field."""
        location, interface = observation.location, self._interface
        if not callable(location):
            problem = f"passes {location!r} as a location"
            raise InvalidStepError(problem, "pass a function, as in `lambda s: s.count`")
        self._checked |= {getattr(location, "__code__", "")}
        probe = _Probe()
        with suppress(Exception):  # user code, which the probe stops
            location(probe)
        fields = [each.partition(".")[0] for each in interface.fields]
        for name in () if interface.is_sequential else vars(probe):
            if name not in fields and not hasattr(interface.cls, name):
                problem = f"reads `{name}`, which is not a field of `{interface.cls.__name__}`"
                raise InvalidStepError(problem, did_you_mean(name, fields) or "read a field")


class _Probe:
    """Records the first attribute that is read."""

    def __getattr__(self, name: str) -> NoReturn:
        vars(self)[name] = None
        raise AttributeError(name)


def _folded(name: str) -> str:
    return name.replace("_", "").replace("-", "").casefold()


def _bind(
    operation: Operation, arguments: tuple[object, ...], keywords: dict[str, object]
) -> tuple[object, ...]:
    rest = [keywords.pop(it.name, it.default) for it in operation.parameters[len(arguments) :]]
    if keywords or len(arguments) > len(operation.parameters) or any(it is REQUIRED for it in rest):
        names = ", ".join(each.name for each in operation.parameters)
        problem = f"passes the wrong arguments to `{operation.name}({names})`"
        raise InvalidStepError(problem, "pass each once, with `ANY` for one that was not logged")
    return (*arguments, *rest)


def _misfit(hint: TypeHint, value: PyObject) -> tuple[TypeHint, object] | None:
    """Return a part of a value that certainly has the wrong class, with its declared type."""
    cls = int if issubclass(hint.cls, Monotonic) else hint.cls
    if value is ANY:
        return None
    if hint.options:
        return (hint, value) if all(_misfit(each, value) for each in hint.options) else None
    is_record = hasattr(cls, "_fields") or hasattr(cls, "__dataclass_fields__")
    if not (is_record or cls in {int, bool, str, type(None)} or issubclass(cls, Sort | Enum)):
        return None
    if not isinstance(value, cls) or (cls is int and type(value) is bool):
        return hint, value
    parts = (_misfit(each, getattr(value, name, ANY)) for name, each in hint.attributes.items())
    return next(filter(None, parts), None) if is_record else None
