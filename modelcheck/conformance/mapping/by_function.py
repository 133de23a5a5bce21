"""Map entries with a function of a mapping file, and check the steps that it returns."""

from __future__ import annotations

import inspect
import traceback
from contextlib import suppress
from enum import Enum
from keyword import iskeyword
from typing import Final, NoReturn

from modelcheck.conformance.mapping import by_name
from modelcheck.conformance.mapping.by_name import RESULT
from modelcheck.conformance.mapping.conversion import Converters, MismatchError, describe, show
from modelcheck.conformance.mapping.interface import REQUIRED, Hints, Interface, Operation
from modelcheck.lang import Monotonic
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.sequential import make_result
from modelcheck.lang.sorts import Sort
from modelcheck.loader.declarations import annotations as type_annotations
from modelcheck.logs import errors
from modelcheck.logs.entries import CallStatus, Entry
from modelcheck.logs.events import ANY, Observation, StepPattern
from modelcheck.logs.mapping import Alternative, Step
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import did_you_mean
from modelcheck.source.span import Span
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

_PROCESS: Final = "who"


class RuleByFunction:
    """Maps the entries of one event with a function of the mapping file."""

    def __init__(
        self,
        function: PyObject,
        span: Span,
        hints: Hints,
        converters: Converters,
        patterns: PatternBuilder,
    ) -> None:
        """Analyse the function at `span`.  Raises: `ConfigError` if its parameters are unusable."""
        _check_signature(function, span)
        self._path, self._place = span.path, f"{span.path}:{span.line}"
        self._function, self._patterns = function, patterns
        parameters = hints.parameters(function, {})
        self._parameters = [
            (name, _key_of(name), converters.converter(hint), default is REQUIRED)
            for name, hint, default in parameters
        ]
        self._keys = [key for _, key, _, _ in self._parameters if key != _PROCESS]
        self.result_hint = next((hint for name, hint, _ in parameters if name == RESULT), None)
        self._takes_rest = bool(inspect.unwrap(function).__code__.co_flags & inspect.CO_VARKEYWORDS)

    def reads(self, key: str) -> bool:
        """Return whether the function receives a key."""
        return self._takes_rest or key in self._keys

    def scan(self, entry: Entry) -> None:
        """Pass the entry's identifiers to the converters, without calling the function."""
        if entry.call is None or not by_name.is_dropped(entry.call, self.result_hint):
            self._arguments(entry)

    def steps(self, entry: Entry) -> list[tuple[StepPattern, ...]]:
        """Return the entry's consecutive steps, each as alternatives.  Raises: `ConfigError`."""
        call = entry.call
        if call is None:
            return self._apply(entry, self._arguments(entry))
        if by_name.is_dropped(call, self.result_hint):
            return []
        arguments = self._arguments(entry)
        if self.result_hint and self.result_hint.cls is bool and arguments.get(RESULT) is ANY:
            # The function probably branches on the result.
            outcomes = [self._apply(entry, arguments | {RESULT: value}) for value in (True, False)]
        else:
            outcomes = [self._apply(entry, arguments)]
        if any(len(steps) > 1 for steps in outcomes):
            problem = "returns several steps for a call, which takes effect at one point"
            raise self._invalid(entry, InvalidStepError(problem, "return one step, or `a | b`"))
        patterns = tuple(pattern for steps in outcomes for step in steps for pattern in step)
        if call.outcome is CallStatus.OPEN:
            patterns = tuple(pattern for pattern in patterns if pattern.action is not None)
        elif not all(outcomes) and patterns:
            # One of the possible results needs no step.
            patterns = (*patterns, StepPattern(None))
        return [patterns] if patterns else []

    def events(self, entry: Entry) -> list[tuple[StepPattern, ...]]:
        """Like `steps`, but a history's call may give several, or none for lack of a result."""
        if entry.is_jepsen and entry.outcome is CallStatus.RETURNED:
            return self._apply(entry, self._arguments(entry))
        return [] if entry.is_jepsen and self.result_hint else self.steps(entry)

    def _arguments(self, entry: Entry) -> dict[str, object]:
        values = entry.fields
        if entry.call is not None or by_name.ARGUMENTS in values:
            values = self._named_values(entry)
        arguments: dict[str, object] = {}
        key = ""
        try:
            for name, key, convert, is_required in self._parameters:
                if key in values:
                    arguments[name] = convert(values[key])
                elif key == _PROCESS:
                    arguments[name] = convert(entry.process)
                elif key == RESULT and entry.call is not None:
                    if is_required and self.result_hint is not None:
                        by_name.require_result(entry, self.result_hint)
                    arguments[name] = ANY
                elif is_required:
                    advice = f"rename the parameter `{name}`, or give it the default `ANY`"
                    raise by_name.missing_key(entry, key, advice)
        except MismatchError as error:
            advice = f"log a value of that type, or change the annotation at {self._place}"
            raise by_name.wrong_value(entry, key, error, advice) from None
        if self._takes_rest:
            taken = {*self._keys, *arguments}
            arguments |= {key: value for key, value in values.items() if key not in taken}
        return arguments

    def _named_values(self, entry: Entry) -> dict[str, PyObject]:
        has_all = all(key in entry.fields or key == RESULT for key in self._keys)
        values = entry.fields
        if not has_all or (entry.is_jepsen and len({*self._keys} - {RESULT, "key"}) > 1):
            values = by_name.named_values(entry, self._keys)
        if entry.call is None or self.result_hint is None:
            return values
        return by_name.with_result(values, entry, self.result_hint)

    def _apply(self, entry: Entry, arguments: dict[str, object]) -> list[tuple[StepPattern, ...]]:
        try:
            returned = self._function(**arguments)
            if inspect.isgenerator(returned):
                returned = [*returned]
        except (Exception, SystemExit) as error:  # noqa: BLE001  # user code
            raise self._raised(entry, error) from None
        try:
            if type(returned) is Step:
                patterns = self._patterns.build(returned)
                return [patterns] if patterns else []
            steps: PyObject = returned if type(returned) in {list, tuple} else [returned]
            if all(type(step) is Step or step is None for step in steps):
                return [*filter(None, map(self._patterns.build, filter(None, steps)))]
        except InvalidStepError as error:
            raise self._invalid(entry, error) from None
        advice = "return `step(...)`, `sees(...)`, a list of them, or `None`"
        raise self._invalid(entry, InvalidStepError(f"returns {show(returned)}", advice))

    def _invalid(self, entry: Entry, error: InvalidStepError) -> ConfigError:
        name, span = self._function.__name__, errors.entry_span(entry)
        return ConfigError(
            errors.InvalidStep(name, self._place, error.problem, error.advice, span=span)
        )

    def _raised(self, entry: Entry, error: BaseException) -> ConfigError:
        path = inspect.getfile(inspect.unwrap(self._function))
        frames = traceback.walk_tb(error.__traceback__)
        lines = [line for frame, line in frames if frame.f_code.co_filename == path]
        place = f"{self._path}:{lines[-1]}" if lines else self._place
        text = f"{type(error).__name__}: {error}" if str(error) else type(error).__name__
        name, span = self._function.__name__, errors.entry_span(entry)
        return ConfigError(errors.MappingRaised(name, f"`{text}`", place, span=span))


def _key_of(parameter: str) -> str:
    """Return the key that a parameter reads: `from_` reads `from`."""
    return parameter[:-1] if parameter.endswith("_") and iskeyword(parameter[:-1]) else parameter


def _check_signature(function: PyObject, span: Span) -> None:
    plain = inspect.unwrap(function)
    if not inspect.isfunction(plain) or inspect.iscoroutinefunction(plain):
        problem = f"`{getattr(plain, '__name__', plain)}` is not a plain function"
        raise ConfigError(errors.InvalidMapping(problem, "define it with `def`", span=span))
    if plain.__code__.co_posonlyargcount or plain.__code__.co_flags & inspect.CO_VARARGS:
        problem = f"`{plain.__name__}` has parameters that a key cannot name"
        raise ConfigError(errors.InvalidMapping(problem, "remove the `/` or the `*`", span=span))
    for name, annotation in raw_annotations(plain).items():
        evaluated = type_annotations.evaluate_annotation(annotation, plain.__globals__)
        if isinstance(evaluated, type_annotations.InvalidAnnotation) and name != "return":
            problem = f"cannot evaluate the annotation of `{name}`: {evaluated.reason}"
            advice = evaluated.hint or "import its names, outside `if TYPE_CHECKING`"
            raise ConfigError(errors.InvalidMapping(problem, advice, span=span))


# --- Resolve the steps that a mapping wrote to `StepPattern`s, checking them against the spec.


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
        bases = interface.cls.__mro__
        self._process_steps = [
            (it, [vars(base)[it.process] for base in bases if it.process in vars(base)])
            for it in interface.operations
            if it.process
        ]
        self._checked: set[object] = set()
        """The shapes of arguments, and the code of locations, that are known to be valid."""

    def find(self, action: PyObject) -> list[Operation]:
        """Return the operations that a name or a method may stand for.

        A name may omit a component's path or a label's process, and differ in case, `_` and `-`.
        """
        operations = self._interface.operations
        if steps := self.steps_of(action):
            return steps
        if not isinstance(action, str):
            name = getattr(action, "__name__", "")
            is_own = any(vars(base).get(name) is action for base in self._interface.cls.__mro__)
            return [
                it for it in operations if (it.name == name if is_own else it.function is action)
            ]
        folded = _folded(action)
        return (
            [operation for operation in operations if action in {operation.name, operation.path}]
            or [it for it in operations if folded in {_folded(it.name), _folded(it.path)}]
            or [it for it in operations if _folded(it.path).endswith(f".{folded}")]
        )

    def steps_of(self, process: PyObject) -> list[Operation]:
        """Return the steps of a process, given its name or its attribute of the spec's class."""
        return [
            operation
            for operation, attributes in self._process_steps
            if any(process is attribute for attribute in attributes)
            or (isinstance(process, str) and process == operation.process)
        ]

    def operation(self, action: PyObject) -> Operation:
        """Return the operation of a name or a method.  Raises: `InvalidStepError`."""
        found = self.find(action)
        if len(found) == 1:
            return found[0]
        name = action if isinstance(action, str) else getattr(action, "__name__", repr(action))
        names = [operation.name for operation in found or self._interface.operations]
        listed = ", ".join(f'"{known}"' for known in names)
        advice = (None if found else did_you_mean(name, names)) or f"name one of {listed}"
        which = "is ambiguous in" if found else "is not an action of"
        problem = f"names `{name}`, which {which} `{self._interface.cls.__name__}`"
        raise InvalidStepError(problem, advice)

    def build(self, step: Step[PyObject]) -> tuple[StepPattern, ...]:
        """Return a pattern for each alternative, or none if one of them requires nothing.

        Raises: `InvalidStepError`.
        """
        alternatives = step.alternatives
        if self._process_steps:  # a process stands for any of its steps
            alternatives = [
                alternative._replace(action=action)
                for alternative in alternatives
                for action in [it.name for it in self.steps_of(alternative.action)]
                or [alternative.action]
            ]
        patterns = tuple(map(self._pattern, alternatives))
        is_trivial = all(pattern.action is None for pattern in patterns) and not all(
            pattern.observations for pattern in patterns
        )
        return () if is_trivial else patterns

    def _pattern(self, alternative: Alternative) -> StepPattern:
        action, arguments, keywords, observations, result = alternative
        for observation in observations:
            if getattr(observation.location, "__code__", None) not in self._checked:
                self._check_location(observation)
        if action is None:
            if result is not ANY or any(observation.is_suffix for observation in observations):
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
                advice = "pass every argument of a sequential class's method"
                raise InvalidStepError(problem, advice)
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
        fields = [field.partition(".")[0] for field in interface.fields]
        if not interface.is_sequential:
            for name in vars(probe):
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
        names = ", ".join(parameter.name for parameter in operation.parameters)
        problem = f"passes the wrong arguments to `{operation.name}({names})`"
        raise InvalidStepError(problem, "pass each once, with `ANY` for one that was not logged")
    return (*arguments, *rest)


def _misfit(hint: TypeHint, value: PyObject) -> tuple[TypeHint, object] | None:
    """Return a part of a value that certainly has the wrong class, with its declared type."""
    cls = int if issubclass(hint.cls, Monotonic) else hint.cls
    if value is ANY:
        return None
    if hint.options:
        return (hint, value) if all(_misfit(option, value) for option in hint.options) else None
    is_record = hasattr(cls, "_fields") or hasattr(cls, "__dataclass_fields__")
    if not (is_record or cls in {int, bool, str, type(None)} or issubclass(cls, Sort | Enum)):
        return None
    if not isinstance(value, cls) or (cls is int and type(value) is bool):
        return hint, value
    parts = (_misfit(part, getattr(value, name, ANY)) for name, part in hint.attributes.items())
    return next(filter(None, parts), None) if is_record else None
