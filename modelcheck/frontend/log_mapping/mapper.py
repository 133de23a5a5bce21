"""Map a log in two passes: count its identifiers, then translate its entries to step patterns."""

from __future__ import annotations

import inspect
from collections import Counter
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from modelcheck.frontend.log_mapping.actors import InferredActor, doubtful_actors
from modelcheck.frontend.log_mapping.binding import missing_key
from modelcheck.frontend.log_mapping.by_function import RuleByFunction
from modelcheck.frontend.log_mapping.by_name import RuleByName
from modelcheck.frontend.log_mapping.conversion import Converters
from modelcheck.frontend.log_mapping.errors import (
    InvalidMapping,
    UncheckedValue,
    UnknownEvent,
    entry_span,
)
from modelcheck.frontend.log_mapping.identifiers import Identifiers
from modelcheck.frontend.log_mapping.interface import Hints
from modelcheck.frontend.log_mapping.omissions import nested_hints
from modelcheck.frontend.log_mapping.patterns import InvalidStepError, PatternBuilder
from modelcheck.lang.sorts import Sort
from modelcheck.logs.entries import Outcome
from modelcheck.logs.mapping import Log
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from modelcheck.frontend.log_mapping.interface import Interface, Operation
    from modelcheck.logs.entries import Entry, LogFile
    from modelcheck.logs.events import StepPattern
    from modelcheck.runtime.description import TypeHint
    from modelcheck.runtime.structure import PyObject

_Rule: TypeAlias = RuleByName | RuleByFunction
_Inferred: TypeAlias = dict[InferredActor, dict[str, None]]
"""The processes that were taken for each actor."""
MappedEntry: TypeAlias = "tuple[Entry, list[tuple[StepPattern, ...]]]"
"""An entry with its consecutive steps, each a tuple of alternatives."""


class MappingFile(NamedTuple):
    """An executed mapping file."""

    log: Log[PyObject]
    namespace: Mapping[str, object]
    span: Span

    def span_of(self, function: PyObject) -> Span:
        """Return the first line of a function, with the path that the user gave."""
        code = getattr(inspect.unwrap(function), "__code__", None)
        if code is None:
            return self.span
        is_own = code.co_filename == self.namespace.get("__file__")
        path = self.span.path if is_own else code.co_filename
        return Span(path, code.co_firstlineno, 1, code.co_firstlineno, 1)


def find_mapping(namespace: Mapping[str, object], path: str) -> MappingFile:
    """Return the mapping in a file's globals.  Raises: `ConfigError` unless it has exactly one."""
    logs = {id(each): each for each in namespace.values() if isinstance(each, Log)}
    span = Span(path, 1, 1, 1, 1)
    if len(logs) != 1:
        problem = f"the mapping file creates {len(logs) or 'no'} `Log` objects"
        advice = "create exactly one, as in `log = Log(MySpec)`"
        raise ConfigError(InvalidMapping(problem, advice, span=span))
    return MappingFile(*logs.values(), namespace=namespace, span=span)


@dataclass(frozen=True)
class Translation:
    """The entries that became steps, by their key, which is `None` unless the log is split."""

    entries: dict[str | None, list[MappedEntry]] = field(default_factory=dict)
    names: dict[object, str] = field(default_factory=dict)
    """The log's name of each element that it names."""
    ignored: Counter[str] = field(default_factory=Counter)
    unused_keys: Counter[str] = field(default_factory=Counter)


class Mapper:
    """Maps logs to one load of a spec.  Its methods raise `ConfigError`."""

    def __init__(
        self,
        interface: Interface,
        mapping: MappingFile | None = None,
        *,
        hidden: Sequence[str] = (),
        ignore: Sequence[str] = (),
        split: str | None = None,
    ) -> None:
        """Combine a mapping file with the options of the command line."""
        self.interface = interface
        mapping = mapping or MappingFile(Log(interface.cls), dict[str, object](), NO_SPAN)
        self._mapping, self._log, self._span = mapping, mapping.log, mapping.span
        self._hints = Hints(interface.file, mapping.namespace)
        self._patterns = PatternBuilder(interface)
        self._check_declarations()
        self._ignore = (*self._log.ignore, *ignore)
        self.parser = self._log.parse
        self.split = split or self._log.split
        declared = [self._index(each, "`hidden=`", self._span) for each in self._log.hidden]
        given = [self._index(each, "`--hidden`", NO_SPAN) for each in hidden]
        self.hidden = tuple(sorted({*declared, *given}))
        orders = self._log.order.items()
        self.listed_sorts = frozenset(sort.__name__ for sort, each in orders if not callable(each))

    def unlisted_sorts(self, hints: Iterable[TypeHint]) -> tuple[str, ...]:
        """Return the sorts within these types whose elements the mapping does not list."""
        names = {each.cls.__name__ for each in nested_hints(hints) if issubclass(each.cls, Sort)}
        return tuple(sorted(names - self.listed_sorts))

    def count(self, files: Sequence[LogFile]) -> Identifiers:
        """Return the identifiers that the files name.  The sizes of the sorts do not matter."""
        identifiers, order = Identifiers(), self._log.order
        identifiers.declare(order)

        def recorder(sort: type[Sort]) -> Callable[[str], object]:
            return identifiers.recorder(sort, is_listed=not callable(order.get(sort, str)))

        converters, inferred = Converters(recorder, constructs=False), _Inferred()
        for entry, rule in self._rules(files, converters, Counter(), inferred):
            if rule is not None:
                rule.scan(entry)
        if inferred := {actor: names for actor, names in inferred.items() if names}:
            processes = {entry.process for file in files for entry in file.entries}
            sorts = {it.__name__ for e in self.interface.operations if (it := e.actor_sort)}
            doubtful = doubtful_actors(inferred, identifiers.by_sort, processes, sorts)
            identifiers.doubtful_actors.extend(doubtful)
            for actor, names in inferred.items():
                identifiers.by_sort[actor.sort].update(names)
        return identifiers

    def translate(self, files: Sequence[LogFile], identifiers: Identifiers) -> Translation:
        """Return the steps of the files, given what `count` returned for them."""
        result = Translation()
        tables: dict[type[Sort], dict[str, Sort]] = {}
        constants = self.interface.constants()

        def elements(sort: type[Sort]) -> Callable[[str], object]:
            if sort not in tables:
                order = self._log.order.get(sort)
                tables[sort] = table = identifiers.assign(sort, order, self._span, constants)
                result.names.update(zip(table.values(), table, strict=True))
            return tables[sort].__getitem__

        for sort in self._log.order:
            elements(sort)
        kept = result.entries
        for entry, rule in self._rules(files, Converters(elements), result.unused_keys):
            steps = rule.steps(entry) if rule is not None else None
            if steps:
                key = None if self.split is None else _split_key(entry, self.split)
                if key not in kept:
                    kept[key] = []
                kept[key].append((entry, steps))
            else:
                outcome = Outcome.RETURNED if entry.call is None else entry.call.outcome
                is_plain = rule is None or outcome is Outcome.RETURNED
                result.ignored[entry.name if is_plain else f"{entry.name} ({outcome.value})"] += 1
        return result

    def _rules(
        self,
        files: Sequence[LogFile],
        converters: Converters,
        unused: Counter[str],
        inferred: _Inferred | None = None,
    ) -> Iterator[tuple[Entry, _Rule | None]]:
        """Yield each entry with its rule, which is `None` if it is ignored."""
        events: dict[str, _Rule | None] = {}
        calls: dict[str, _Rule | None] = {}
        for file in files:
            for entry in file.entries:
                rules = events if entry.call is None else calls
                if entry.name not in rules:
                    rule = self._rule(entry, converters, unused, len(files), inferred)
                    rules[entry.name] = rule
                    if rule is not None and self.split != "key" and not rule.reads("key"):
                        _reject_key(entry)
                yield entry, rules[entry.name]

    def _rule(
        self,
        entry: Entry,
        converters: Converters,
        unused: Counter[str],
        file_count: int,
        inferred: _Inferred | None,
    ) -> _Rule | None:
        log, name = self._log, entry.name
        if name in self._ignore:
            return None
        functions = log.calls | log.events if entry.call is None else log.events | log.calls
        if name in functions:
            span = self._mapping.span_of(functions[name])
            return RuleByFunction(functions[name], span, self._hints, converters, self._patterns)
        if any(fnmatchcase(name, each) for each in self._ignore):
            return None
        found = self._patterns.find(name)
        if len(found) == 1:
            return RuleByName(
                found[0],
                self.interface,
                converters,
                split=self.split,
                is_per_process=file_count > 1,
                unused=unused,
                record_actor=None if inferred is None else self._actor_recorder(found[0], inferred),
            )
        names = [each.name for each in found or self.interface.operations]
        if found:
            suggestion = f"log its full name, such as `{names[0]}`, "
        else:
            close = did_you_mean(name, [*names, *functions])
            suggestion = f"{close} Otherwise " if close else ""
        spec = self.interface.cls.__name__
        raise ConfigError(UnknownEvent(name, spec, suggestion, span=entry_span(entry)))

    def _actor_recorder(
        self, operation: Operation, inferred: _Inferred
    ) -> Callable[[str], object] | None:
        """Return `None` if the spec or the mapping says that the processes are the actors."""
        sort = operation.actor_sort
        if sort is None or operation.is_actor_declared or sort.__name__ in self.listed_sorts:
            return None
        actor = InferredActor(operation.name, operation.actor or "", sort.__name__)
        return inferred.setdefault(actor, {}).setdefault

    def _index(self, action: object, source: str, span: Span) -> int:
        try:
            operation = self._patterns.operation(action)
        except InvalidStepError as error:
            problem = f"{source} {error.problem}"
            raise ConfigError(InvalidMapping(problem, error.advice, span=span)) from None
        if self.interface.is_sequential and operation.parameters:
            problem = f"{source} names `{operation.name}`, whose arguments cannot be enumerated"
            advice = "hide only methods without parameters, or write the class as a `Spec`"
            raise ConfigError(InvalidMapping(problem, advice, span=span))
        return operation.index

    def _check_declarations(self) -> None:
        log, cls = self._log, self.interface.cls
        problem = None
        if log.spec not in cls.__mro__:
            name = getattr(log.spec, "__name__", repr(log.spec))
            problem = f"the mapping is for `{name}`, which is not the checked `{cls.__name__}`"
            advice = (
                f"import `{cls.__name__}` from the checked file, and write `Log({cls.__name__})`"
            )
            raise ConfigError(InvalidMapping(problem, advice, span=self._span))
        order: Mapping[PyObject, PyObject] = log.order
        for sort, listed in order.items():
            if not (isinstance(sort, type) and issubclass(sort, Sort)):
                problem = f"`order=` has the key {sort!r}, which is not a sort"
            elif not (callable(listed) or _are_identifiers(listed)):
                problem = f"the order of `{sort.__name__}` is not a list of distinct identifiers"
        if problem is not None:
            advice = 'write `order={Node: ["b", "a"]}`, or `order={Node: str}` for a key function'
            raise ConfigError(InvalidMapping(problem, advice, span=self._span))


def _are_identifiers(listed: PyObject) -> bool:
    return (
        type(listed) in {list, tuple, range}
        and all(type(each) in {str, int} for each in listed)
        and len(set(map(str, listed))) == len(listed) > 0
    )


def _reject_key(entry: Entry) -> None:
    """Keep Jepsen's operations on different objects from being checked against one object."""
    if entry.call is not None and entry.call.is_jepsen and "key" in entry.fields:
        problem = "it has a key, but there is no parameter `key`"
        advice = "check each key separately, with `--split key`"
        raise ConfigError(UncheckedValue(entry.name, problem, advice, span=entry_span(entry)))


def _split_key(entry: Entry, split: str) -> str:
    if split in entry.fields:
        return str(entry.fields[split])
    if split == "process":
        return entry.process
    raise missing_key(entry, split, "split by a key that every event has, or ignore this event")
