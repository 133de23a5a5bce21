"""Without a mapping file, an event names an action, and its keys name parameters and fields.

- `event` is the action.  Case, `_` and `-` do not matter, and a component's path may be left out if
  the rest is unique.  The step of a `@process` from a label is `increment.swap`, `increment_swap`
  or, if that is unique, `swap`.  An unknown event is an error, unless `--ignore` names it.
- A key with a parameter's name is the argument.  A missing argument is searched for, as is a
  missing field of a record.
- `args` is an array of the arguments in order, with or without the actor.
- The process is the actor of the action, unless a key gives that.  A file's name counts as the
  process only if the log has several files.
- A key with a field's name is the value of the whole field after the step.  For a dict by the
  actor's sort, a value that fits one entry is the actor's entry, and `{}` matches either.
- Any other key is not checked.  The report lists it, since it may be a misspelt parameter.  `time`
  and `clock` only order events, even if the spec has such fields.

**Actors.**  The default actor is the first parameter of a sort, which may be a message.  If an
event omits it, the process is taken for it all the same.  A log that then differs is
`inconclusive`, unless the processes are known to be of that sort.  To settle it, log the actor,
declare it as in `@action(by="w")`, or list the sort's identifiers in `Log(order=...)`.

**Parameters without a domain.**  A parameter needs no finite domain if the log gives its argument.
It must have an immutable type, such as `int`, `str` or a record of these.  With `str`, the spec is
not compiled.  If an event omits the argument, or the action is hidden or may be in the lost end of
a log, the result is `inconclusive` unless a trace is found without it.  A spec with a timeout,
`possible` or `happened(action)` needs its domains, and so does every other command.

**Calls.**  The operations of a sequential class are its public methods.  They may use `oneof`, and
must keep their state in the instance.  Every argument without a default must be logged, and
`result` is compared with what the method returns.  The actions of a spec return nothing, so there
`result` is the argument of the parameter `result`, which a guard can compare with the state.

**Jepsen.**  `:value` holds the arguments, and a method without parameters ignores it.  The
annotated result type gives a completion its meaning:

| result type | `:ok` | `:fail` without an error, under `--strict-fail` |
|---|---|---|
| `None` | the call took effect | it did not |
| `bool` | it returned `True`, unless `:value` is a Boolean | it returned `False` |
| any other | it returned `:value` | it did not take effect |
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from enum import Enum
from operator import attrgetter
from types import NoneType
from typing import Final

from modelcheck.conformance.mapping import conversion
from modelcheck.conformance.mapping.interface import REQUIRED, Interface, Operation
from modelcheck.lang.sequential import make_result
from modelcheck.logs.entries import NO_RESULT, RESERVED_KEYS, Call, CallStatus, Entry
from modelcheck.logs.errors import MissingKey, UncheckedValue, WrongValue, entry_span
from modelcheck.logs.events import ANY, Observation, StepPattern
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import quote_names
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

_ADVICE: Final = "log a value of that type, or convert it in a mapping file (`--map`)"
ARGUMENTS: Final = "args"
"""The key of an array of positional arguments."""
RESULT: Final = "result"


class _AmbiguousValueError(Exception):
    """A logged value fits both a dict and one of its entries."""


class _Absent(Enum):
    NO_ENTRY = "no entry"


class RuleByName:
    """Maps the entries of one event to steps of the operation of the same name.

    With `is_per_process`, each file is a process.  `unused` counts the keys that nothing checks.
    `record_actor`, if given, replaces the converter for an actor that is taken from the process.
    """

    def __init__(
        self,
        operation: Operation,
        interface: Interface,
        converters: conversion.Converters,
        *,
        split: str | None,
        is_per_process: bool,
        unused: Counter[str],
        record_actor: Callable[[str], object] | None = None,
    ) -> None:
        self._record_actor = record_actor
        self._operation, self._interface, self._converters = operation, interface, converters
        self._is_per_process, self._unused = is_per_process, unused
        self._hints = {parameter.name: parameter.hint for parameter in operation.parameters}
        self._names = [*self._hints]
        self._parameters = [
            (name, converters.converter(hint, is_partial=not interface.is_sequential), default)
            for name, hint, default in operation.parameters
        ]
        self._result = converters.converter(operation.result)
        self.result_hint = operation.result if interface.is_sequential else self._hints.get(RESULT)
        self._actor, *self._actor_path = (operation.actor or "").split(".")
        self._other_processes = {
            other.process.casefold()
            for other in interface.operations
            if other.process and operation.process not in {None, other.process}
            if other.actor_sort is None or other.actor_sort is not operation.actor_sort
        }
        # These keys look as if they were checked, so they must be reported as unchecked.
        misleading = {*interface.fields, *(() if interface.is_sequential else (RESULT,))}
        self._known = {"event", *(RESERVED_KEYS - misleading), *self._names, split}
        self._observers: dict[str, Callable[[object, object], Observation]] = {}

    def reads(self, key: str) -> bool:
        """Return whether a key is an argument."""
        return key in self._hints

    def check_process(self, entry: Entry, identifiers: Mapping[str, Collection[str]]) -> None:
        """Raise `ConfigError` if the key `process` names another process than takes the step.

        An undeclared actor may be the step's object, and an unknown name may be that of a host.
        """
        operation, sort = self._operation, self._operation.actor_sort
        owner, advice = entry.process, "log the process that takes the step"
        if entry.process.casefold() in self._other_processes:
            owner = operation.process
        elif (
            sort
            and (operation.is_actor_declared or operation.process)
            and entry.process in identifiers.get(sort.__name__, ())
        ):
            owner = str(named_values(entry, self._names, self._actor).get(self._actor, owner))
            advice += f", or give `--process-key {self._actor}`"
        if owner != entry.process:
            problem = f"its process is `{entry.process}`, but it is a step of `{owner}`"
            raise unchecked_value(entry, problem, advice)

    def scan(self, entry: Entry) -> None:
        """Pass the entry's identifiers to the converters."""
        self.steps(entry)

    def steps(self, entry: Entry) -> list[tuple[StepPattern, ...]]:
        """Return the entry's step, unless it is a call that failed.  Raises: `ConfigError`."""
        if entry.call is not None:
            self._check_call(entry, entry.call)
            if is_dropped(entry.call, self.result_hint):
                return []
        values = self._values(entry)
        key = ""
        try:
            arguments: list[object] = []
            for key, convert, default in self._parameters:
                is_logged = key in values
                arguments.append(
                    convert(values[key]) if is_logged else self._missing(entry, key, default)
                )
            observations: list[Observation] = []
            if not self._known.issuperset(values):
                for key in values:
                    if key in self._known:
                        continue
                    if key in self._interface.fields and key not in RESERVED_KEYS:
                        actor = arguments[self._names.index(self._actor)] if self._actor else ANY
                        observations.append(self._observation(key, values[key], actor))
                    else:
                        self._unused[key] += 1
            if entry.call is None and self.result_hint is None and RESULT in values:
                self._unused[RESULT] += RESULT in self._known
            if _ignores_value(entry, self._names) and self._has_unchecked_value(entry):
                self._unused["value"] += 1
            key = RESULT
            choices = self._choices(entry) if self._interface.is_sequential else None
        except conversion.MismatchError as error:
            raise wrong_value(entry, key, error, _ADVICE) from None
        except _AmbiguousValueError:
            problem = f"its `{key}` could be the whole field or the actor's entry"
            advice = f"say which in a mapping file, as in `.gives(lambda s: s.{key}[who], {key})`"
            raise unchecked_value(entry, problem, advice) from None
        index = self._operation.index
        return [(StepPattern(index, tuple(arguments), choices, tuple(observations)),)]

    def _has_unchecked_value(self, entry: Entry) -> bool:
        """Return whether an invocation has a value that is not checked as its result either."""
        value, hint = entry.fields.get("value"), self.result_hint
        return value is not None and (hint is None or logged_result(entry, hint) != value)

    def _names_process(self, entry: Entry) -> bool:
        return self._is_per_process or entry.is_jepsen or "process" in entry.fields

    def _values(self, entry: Entry) -> dict[str, PyObject]:
        """Return the entry's keys, with the process as the actor and the result of a call."""
        call, actor = entry.call, self._actor
        is_named = self._names_process(entry)
        values = named_values(entry, self._names, actor if is_named else None)
        if call is not None and RESULT in self._hints:
            values = with_result(values, entry, self._hints[RESULT])
        if actor and is_named and (self._actor_path or actor not in values):
            if self._record_actor is not None:
                return values
            return _with_default(values, [actor, *self._actor_path], entry.process)
        return values

    def _missing(self, entry: Entry, key: str, default: object) -> object:
        if self._record_actor is not None and key == self._actor and self._names_process(entry):
            return self._record_actor(entry.process)
        if not self._interface.is_sequential:
            return ANY
        if default is REQUIRED:
            advice = f"log every argument of `{self._operation.name}`, or give `{key}` a default"
            raise missing_key(entry, key, advice)
        return default

    def _choices(self, entry: Entry) -> tuple[object] | None:
        hint = self._operation.result
        result = logged_result(entry, hint)
        if result is NO_RESULT:
            return None
        plain = conversion.decoded(result)
        if hint.cls is NoneType and plain is not None:
            self._unused[RESULT] += 1
            return None
        if conversion.is_untyped(hint) and (type(plain) is list or conversion.is_object(plain)):
            problem = (
                f"its result {conversion.show(result)} could stand for values of several types"
            )
            advice = f"annotate the result of `{self._operation.name}`, as in `-> set[int]`"
            raise unchecked_value(entry, problem, advice)
        return (make_result(self._result(result)),)

    def _check_call(self, entry: Entry, call: Call) -> None:
        """Reject a call whose result would be lost, which could change the verdict."""
        name = self._operation.name
        # Jepsen completes an update with its own argument, which is no result.
        is_echo = call.is_jepsen and call.result == entry.fields.get("value") is not None
        hint = self.result_hint
        if hint is not None and not conversion.is_untyped(hint):
            require_result(entry, hint)
        if hint is None:
            is_read = call.is_jepsen and entry.fields.get("value") is None and not self._names
            result = conversion.decoded(call.result)
            is_empty = result is NO_RESULT or (result is None and not is_read)
            is_argument = is_echo and not _ignores_value(entry, self._names)
            if call.outcome is not CallStatus.RETURNED or is_argument or is_empty:
                return
            problem = f"it returned {conversion.show(call.result)}, but an action has no result"
            advice = f"give `{name}` a parameter `result`, or map the call with `@log.call`"
        elif (is_echo or call.outcome is CallStatus.FAILED) and conversion.is_untyped(hint):
            problem = f"its outcome has no meaning without the result type of `{name}`"
            advice = "annotate it: `-> None`, or `-> bool` if it can fail like compare-and-set"
        else:
            return
        raise unchecked_value(entry, problem, advice)

    def _observation(self, field: str, value: object, actor: object) -> Observation:
        if field not in self._observers:
            self._observers[field] = self._observer(field)
        return self._observers[field](value, actor)

    def _observer(self, field: str) -> Callable[[object, object], Observation]:
        """Observe the actor's entry of a dict if the value fits it, or else the whole field."""
        hint, whole = self._interface.fields[field], attrgetter(field)
        converters = self._converters.without_untyped()
        convert = converters.converter(hint)
        actor_hint = None if self._actor_path else self._hints.get(self._actor)
        key, *items = hint.arguments or (None,)
        if not (key and items and actor_hint and key.cls is actor_hint.cls):
            return lambda value, _: Observation(whole, convert(value))
        try_item, try_whole = map(converters.trial().converter, (items[0], hint))
        try_objects = converters.trial(admits_pairs=False).converter(hint)
        convert_item = converters.converter(items[0])

        def observe(value: object, actor: object) -> Observation:
            is_item = conversion.fits(try_item, value)
            if actor is ANY or (not is_item and conversion.fits(try_whole, value)):
                return Observation(whole, convert(value))
            may_be_whole = is_item and conversion.fits(try_objects, value)
            if may_be_whole and value:
                raise _AmbiguousValueError
            item = convert_item(value)

            def location(state: object) -> object:
                try:
                    return whole(state)[actor]
                except KeyError:  # Then `{}` can only stand for the whole dict.
                    return item if may_be_whole and not whole(state) else _Absent.NO_ENTRY

            return Observation(location, item)

        return observe


def _with_default(values: PyObject, path: list[str], default: str) -> PyObject:
    """Return a copy of nested objects that has a value at `path`."""
    if not conversion.is_object(values):
        return values
    key, *rest = path
    inner = _with_default(values.get(key, {}), rest, default) if rest else values.get(key, default)
    return {**values, key: inner}


# --- Find the logged value of each parameter of an action or a mapping's function in an entry.


def named_values(
    entry: Entry, names: Sequence[str], actor: str | None = None
) -> dict[str, PyObject]:
    """Return an entry's keys, with its positional arguments under the parameters' `names`.

    They are in `args`, or in Jepsen's `value`.  They start after `actor` if one is lacking.
    Raises: `ConfigError` if their number is wrong.
    """
    values, is_jepsen = entry.fields, entry.is_jepsen
    key = "value" if is_jepsen else ARGUMENTS
    if key not in values or (key in names and not is_jepsen):
        return values
    values = dict(values)
    given = values.pop(key)
    if _ignores_value(entry, names):
        return values  # A completed history copies the result of a read into its invocation.
    unbound = [name for name in names if name not in values and name != RESULT]
    others = [name for name in unbound if name != actor]
    if is_jepsen and type(given) is dict and len(unbound) > 1 and given.keys() <= set(unbound):
        return values | given
    for targets in (unbound, others):
        if is_jepsen and given is None and not others:
            return values
        if is_jepsen and len(targets) == 1:
            return values | {targets[0]: given}
        if type(given) in {list, tuple} and len(given) == len(targets):  # pyright: ignore[reportArgumentType]
            return values | dict(zip(targets, given, strict=True))  # pyright: ignore[reportArgumentType, reportCallIssue, reportReturnType]
    expected = f"an array of {', '.join(others)}" if others else "absent"
    advice = "declare one parameter for each logged argument"
    problem = WrongValue(
        entry.name, key, conversion.show(given), expected, advice, span=entry_span(entry)
    )
    raise ConfigError(problem)


def _ignores_value(entry: Entry, names: Sequence[str]) -> bool:
    """Return whether none of the parameters `names` is left for the value of a Jepsen call."""
    return entry.is_jepsen and all(
        name == RESULT or (name == "key" and name in entry.fields) for name in names
    )


def is_dropped(call: Call | None, result: TypeHint | None) -> bool:
    """Return whether a call failed without effect and without a result to check."""
    is_boolean = result is not None and result.cls is bool
    return call is not None and call.outcome is CallStatus.FAILED and not is_boolean


def logged_result(entry: Entry, hint: TypeHint) -> object:
    """Return the result of an entry, for an operation of the result type `hint`, or `NO_RESULT`.

    In Jepsen's formats the outcome is the result of a Boolean operation, such as compare-and-set.
    """
    call = entry.call
    if call is None:
        return entry.fields.get(RESULT, NO_RESULT)
    if call.outcome is CallStatus.OPEN or (call.is_jepsen and hint.cls is NoneType):
        return NO_RESULT
    if call.outcome is CallStatus.FAILED:
        return False
    if call.is_jepsen and hint.cls is bool and type(call.result) is not bool:
        return True
    return call.result


def with_result(values: dict[str, PyObject], entry: Entry, hint: TypeHint) -> dict[str, PyObject]:
    """Return `values` with the call's result, if it has one, in place of a key `result`."""
    values = {key: value for key, value in values.items() if key != RESULT}
    result = logged_result(entry, hint)
    return values if result is NO_RESULT else values | {RESULT: result}


def require_result(entry: Entry, hint: TypeHint) -> None:
    """Reject a return that lacks the declared result, since any result would then conform."""
    call = entry.call
    if call is None or call.returned is None or call.outcome is not CallStatus.RETURNED:
        return
    if hint.cls is not NoneType and logged_result(entry, hint) is NO_RESULT:
        problem = "its return has no key `result`"
        advice = "log the result under that key, or rename it with `@log.parser`"
        span = entry_span(call.returned)
        raise ConfigError(UncheckedValue(entry.name, problem, advice, span=span))


def wrong_value(
    entry: Entry, key: str, error: conversion.MismatchError, advice: str
) -> ConfigError:
    """Return the error for a key of an entry that cannot be converted."""
    returned = entry.call.returned if key == RESULT and entry.call else None
    span = entry_span(returned or entry)
    value = conversion.show(error.value)
    return ConfigError(
        WrongValue(entry.name, key + error.path, value, error.expected, advice, span=span)
    )


def missing_key(entry: Entry, key: str, advice: str) -> ConfigError:
    present = quote_names(entry.fields) or "none"
    return ConfigError(MissingKey(entry.name, key, present, advice, span=entry_span(entry)))


def unchecked_value(entry: Entry, problem: str, advice: str) -> ConfigError:
    return ConfigError(UncheckedValue(entry.name, problem, advice, span=entry_span(entry)))
