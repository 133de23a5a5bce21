"""Find the threads of a spec that are plain integers, strings or enum members.

A sort declares that its elements are identities.  An `int` may be a thread or an amount, so this is
a heuristic.  It only affects how steps are presented.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from modelcheck.ir.expr import FieldRead, GetOr, Index, Local, Lookup
from modelcheck.ir.module import Action, Module, OpaqueType
from modelcheck.ir.stmt import FieldPlace, KeyPlace, Parameter
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import EnumType, IntType, StrType
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.semantics.trace import process_name
from modelcheck.source.quoting import escape_controls

_THREAD_NAME: Final = re.compile(
    r"(t|p|i|me|who|tid|pid|proc|process|thread|task|worker|actor|agent|node|peer|replica|client"
    r"|server|reader|writer|producer|consumer|philosopher|user|player|cpu|core)(_?id)?",
    re.IGNORECASE,
)
"""The conventional names of a parameter, or an enum, that identifies a thread."""

DATA_NAME: Final = re.compile(r"k|key|v|x|n|val|value|item|index|slot|m|msg|message|amount")
"""The conventional names of a parameter that indexes a field, but is not a thread."""

_MAX_ABBREVIATION: Final = 3
_PROCESS: Final = "process "


class Thread(NamedTuple):
    """A thread; `kind` is the prefix of its name, if it is a number."""

    kind: str
    value: Value


class Threads:
    """The actions that are taken by a thread, and the names of these threads.

    The thread of an action without an actor is its first parameter, if that has a conventional
    name, or is the first parameter of several actions and indexes a field (which is assumed if the
    module has no bodies).  Parameters of different names are threads of different kinds, such as
    producers and consumers, unless they index the same field or `by` declares them.
    """

    def __init__(self, module: Module) -> None:
        self._is_history = bool(module.histories)
        self._module = module
        self._families = {process.name: process for process in module.processes}
        declared = {action.by for action in module.actions}
        firsts = [(a, p) for a in module.actions if (p := _candidate_parameter(a)) is not None]
        uses = Counter(parameter.name for _, parameter in firsts)
        indexed: dict[str, set[str]] = {parameter.name: set() for _, parameter in firsts}
        if module.has_bodies:
            for action, first in firsts:
                indexed[first.name].update(_indexed_fields(action, first.name))
        repeated = {
            name
            for name, count in uses.items()
            if count > 1
            and (indexed[name] or not module.has_bodies)
            and not DATA_NAME.fullmatch(name)
        }
        self._parameters = {
            action.name: parameter
            for action, parameter in firsts
            if parameter.name in declared
            or parameter.name in repeated
            or _has_thread_name(parameter)
        }
        self._kinds: dict[str, str] = {}
        self._field_kinds: dict[str, str] = {}
        names = dict.fromkeys(parameter.name for parameter in self._parameters.values())
        for name in sorted(names, key=lambda name: name not in declared):
            own = f"{name} " if len(name) > _MAX_ABBREVIATION else f"{name}="
            shared = (self._field_kinds[x] for x in sorted(indexed[name]) if x in self._field_kinds)
            kind = _PROCESS if name in declared or self._is_history else next(shared, own)
            families = [each.name for each in module.processes if each.parameter == name]
            self._kinds[name] = kind = families[0] if len(families) == 1 else kind
            self._field_kinds = dict.fromkeys(indexed[name], kind) | self._field_kinds

    def parameter(self, action: Action) -> Parameter | None:
        """Return the parameter that identifies the thread of `action`, if there is one."""
        return self._parameters.get(action.name)

    def kind(self, parameter: Parameter) -> str:
        """Return the kind of the threads that a result of `parameter` identifies."""
        return self._kinds[parameter.name]

    def thread(self, action: Action, arguments: Iterable[tuple[str, Value]]) -> Thread | None:
        """Return the thread that takes a step, or `None` if it has no plain thread."""
        instance = self._module.acting_instance(action.name, arguments)
        if instance is not None:
            return Thread(instance.process.name, instance.identifier)
        parameter = self.parameter(action)
        if parameter is None:  # `by` may still name a field of a parameter.
            value = action.acting_value(arguments)
            return Thread(_PROCESS, value) if isinstance(value, (int, str)) else None
        value = dict(arguments).get(parameter.name)
        is_plain = isinstance(value, (int, str, Atom)) and not isinstance(value, bool)
        return Thread(self._kinds[parameter.name], value) if is_plain else None

    def name(self, action: Action, arguments: Iterable[tuple[str, Value]]) -> str | None:
        """Return the name of the thread that takes a step, or `None` if it has no plain thread."""
        thread = self.thread(action, arguments)
        return None if thread is None else self.format(thread)

    def indexing_kind(self, field: str) -> str | None:
        """Return the kind of the threads by which actions index a field, if any."""
        return field if field in self._families else self._field_kinds.get(field)

    def format(self, thread: Thread) -> str:
        """Return a name such as `t=0`, `reader 1`, `alice` or, for a `@process`, `worker[0]`."""
        kind, value = thread
        if process := self._families.get(kind):
            is_named = self._is_history or isinstance(value, Atom)
            if process.parameter is None or process.shares_identifiers or not is_named:
                return process.instance_name(value)
        if self._is_history or isinstance(value, Atom):  # It must match the lane of its events.
            return process_name(value)
        if isinstance(value, str) and value.strip():
            return escape_controls(value)
        return kind + format_value(value)


def plain_values(parameter: Parameter, limit: int) -> tuple[Value, ...]:
    """Return the values that a thread parameter declares; none if there are more than `limit`."""
    match parameter.type:
        case IntType(int() as low, int() as high) if high - low < limit:
            return tuple(range(low, high + 1))
        case StrType(members=members, is_literal=is_literal):
            return members if is_literal and len(members) <= limit else ()
        case EnumType(name, members) if len(members) <= limit:
            return tuple(Atom(name, member, index) for index, member in enumerate(members))
        case _:
            return ()


def _candidate_parameter(action: Action) -> Parameter | None:
    """Return the parameter that `by` names, or else the first, if its type may be plain."""
    parameters = action.function.parameters
    named = parameters[:1] if action.by is None else [x for x in parameters if x.name == action.by]
    plain = (
        parameter
        for parameter in named
        if isinstance(parameter.type, (IntType, EnumType, OpaqueType))
    )
    return next(plain, None) if action.actor is None else None


def _has_thread_name(parameter: Parameter) -> bool:
    type_name = parameter.type.name if isinstance(parameter.type, EnumType) else ""
    return any(map(_THREAD_NAME.fullmatch, (parameter.name, type_name)))


def _indexed_fields(action: Action, parameter: str) -> Iterator[str]:
    """Yield each field of which the action reads or writes `field[parameter]`."""
    for node in walk(*action.function.body):
        match node:
            case (
                Lookup(FieldRead(field), Local(key))
                | Index(FieldRead(field), Local(key))
                | GetOr(FieldRead(field), Local(key))
                | KeyPlace(FieldPlace(field), Local(key))
            ) if key == parameter:
                yield field
            case _:
                pass
