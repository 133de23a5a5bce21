"""Map a log in two passes: count its identifiers, then translate its entries to step patterns.

The spec is loaded at the sizes that the first pass finds, and reports use the log's names.  That
pass goes by the annotations.  So annotate everything that holds an identifier, with a record or a
`TypedDict` if it is nested.

**An element that no entry names is not counted.**  If a silent process matters, as in a quorum, set
the size with `-p`, or list every identifier: `Log(Spec, order={Node: ["a", "b", "c"]})`.  A sort
that the log never names keeps its size.

A size such as `size=N - F` is set through its first parameter that enlarges it, here `N`.  Sorts
that share a parameter get the size that the largest needs.  `-p` takes precedence, and may exceed
the limit of 4,096 elements that `mc check` has.

The elements of an `Ordered` sort are in natural order: `node-2` precedes `node-10`.  If the
implementation compares them otherwise, list them from the least, or give a key function:
`order={Node: str}` compares them as text.  If the log names only some, they must be listed.

If a constant such as `one(Node)` or `each(Node, (2, 1))` distinguishes the elements of a
`Symmetric` sort, list the identifiers in the elements' order; `one` is the first.  The elements'
own names, such as `Node1`, need no list.  If any order will do, write `order={Node: str}`.
"""

from __future__ import annotations

import inspect
import re
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, fields, is_dataclass
from fnmatch import fnmatchcase
from typing import Final, NamedTuple, TypeAlias

from modelcheck.conformance.mapping import by_function
from modelcheck.conformance.mapping.by_name import (
    RuleByName,
    is_dropped,
    missing_key,
    unchecked_value,
)
from modelcheck.conformance.mapping.conversion import Converters, MismatchError, show
from modelcheck.conformance.mapping.interface import Hints, Interface, Operation
from modelcheck.conformance.reading.keys import find_key
from modelcheck.conformance.reading.ordering import MappedEntry
from modelcheck.conformance.request import LogKeys
from modelcheck.ir.graph_search import depth_first
from modelcheck.lang import Ordered
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.sorts import Sort
from modelcheck.logs import errors
from modelcheck.logs.entries import CallStatus, Entry, LogFile, match_event
from modelcheck.logs.events import ANY, StepPattern
from modelcheck.logs.mapping import Log, Order
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

_DIGITS: Final = re.compile(r"(^-[0-9]{1,100}$|[0-9]{1,100})")


@frozen
class Identifiers:
    """The identifiers in a log, by the name of their sort, in a deterministic order."""

    by_sort: dict[str, dict[str, None]] = field(default_factory=dict[str, dict[str, None]])
    doubtful_actors: list[InferredActor] = field(default_factory=list["InferredActor"])
    """The parameters whose identifiers are the names of processes, perhaps wrongly."""

    @property
    def sizes(self) -> dict[str, int]:
        """The size of each sort that the log names."""
        return {sort: len(names) for sort, names in self.by_sort.items() if names}

    def declare(self, order: Mapping[type[Sort], Order]) -> None:
        """Add the identifiers that a mapping lists."""
        for sort, listed in order.items():
            if not callable(listed):
                self.by_sort[sort.__name__] = dict.fromkeys(map(str, listed))

    def recorder(self, sort: type[Sort], *, is_listed: bool) -> Callable[[str], object]:
        """Return a function that adds an identifier, or else checks that it is listed."""
        names = self.by_sort.setdefault(sort.__name__, {})

        def check(name: str) -> None:
            if name not in names:
                raise MismatchError(name, f"one that `order=` lists for {sort.__name__}")

        return check if is_listed else names.setdefault

    def assign(
        self,
        sort: type[Sort],
        order: Order | None,
        span: Span,
        constants: Iterable[tuple[str, object]] = (),
    ) -> dict[str, Sort]:
        """Return the element of each identifier.  `span` is that of the mapping, if there is one.

        Raises: `ConfigError` if the sort is too small, or the log does not determine the positions.
        """
        title, elements = sort.__name__, [*sort]
        names = [*self.by_sort.get(title, ())]
        problem = f"`{title}` has size {len(elements)}, but the log names {len(names)}"
        if len(names) > len(elements):
            advice = f"declare `{title}` in the spec's file, where its size can be set"
            raise ConfigError(errors.UnplacedIdentifiers(problem, advice))
        is_ordered = issubclass(sort, Ordered)
        if order is None and names and names[0].startswith(title):
            own = {repr(element): element for element in elements}
            if own.keys() >= set(names):
                return {name: own[name] for name in names}
        is_partial = 0 < len(names) < len(elements)
        may_be_guess = not is_ordered and names and (order is None or is_partial)
        if may_be_guess and (constant := _asymmetric_constant(elements, constants)):
            problem = f"`{constant}` distinguishes the elements of `{title}`, but the log does not"
            advice = (
                f"list them all in the mapping, from `{title}1` on, as in "
                f"`Log(..., order={{{title}: [{show(names[0])}, ...]}})`"
            )
            raise ConfigError(errors.UnplacedIdentifiers(problem, advice))
        if is_ordered and is_partial:
            advice = (
                "the positions of the others matter, so list them all in the mapping, as in "
                f"`Log(..., order={{{title}: [{show(names[0])}, ...]}})`"
            )
            raise ConfigError(errors.UnplacedIdentifiers(problem, advice))
        if callable(order):
            try:
                names.sort(key=order)
            except Exception as error:  # a key function is user code
                problem = f"the order of `{title}` raised {type(error).__name__}: {error}"
                advice = "pass a key function that accepts every identifier, as a string"
                raise ConfigError(errors.InvalidMapping(problem, advice, span=span)) from error
        elif order is None and is_ordered:
            names.sort(key=natural_key)
        return dict(zip(names, elements, strict=False))


def _asymmetric_constant(
    elements: list[Sort], constants: Iterable[tuple[str, object]]
) -> str | None:
    """Return a constant that some permutation changes.  A swap and a rotation generate them all."""
    swap = dict(zip(elements[:2], elements[1::-1], strict=True))
    rotation = dict(zip(elements, elements[1:] + elements[:1], strict=True))
    for name, value in constants:
        if not name.startswith("__"):
            original = _permuted(value, {})
            if any(_permuted(value, images) != original for images in (swap, rotation)):
                return name
    return None


def _permuted(value: PyObject, images: Mapping[Sort, Sort]) -> Hashable:
    """Return a hashable form of a constant, with each element replaced by its image."""
    if is_a(value, (set, frozenset, Mapping)):
        items = value.items() if is_a(value, Mapping) else value
        return frozenset(_permuted(item, images) for item in items)
    if is_a(value, (tuple, list)):
        return tuple(_permuted(item, images) for item in value)
    if is_dataclass(type(value)):
        return tuple(_permuted(getattr(value, part.name, None), images) for part in fields(value))
    return images.get(value, value) if is_a(value, (Sort, int, str, range)) else id(value)


def natural_key(name: str) -> tuple[list[str | int], str]:
    """Return a key that compares runs of digits as numbers: `node-2` precedes `node-10`."""
    return [int(it) if n % 2 else it for n, it in enumerate(_DIGITS.split(name))], name


class InferredActor(NamedTuple):
    """A parameter that an event omits, and that mapping by name takes for the process.

    The actor of an action is by default its first parameter of a sort, which may be a message.
    """

    action: str
    parameter: str
    sort: str


def doubtful_actors(
    inferred: Mapping[InferredActor, Collection[str]],
    logged: Mapping[str, Collection[str]],
    processes: set[str],
    actor_sorts: set[str],
) -> Iterator[InferredActor]:
    """Yield the actors that need not be the processes that were taken for them.

    `logged` has the identifiers that the log states, by sort.  The sort of an actor is certain if
    the processes can be of no other, or if the log gives it to a process and to no rival sort.

    A sort is ruled out for the processes if the log names elements of it, and none is a process.
    """
    stated = {sort: processes.intersection(names) for sort, names in logged.items()}
    candidates = {sort for sort in actor_sorts if not logged.get(sort) or stated[sort]}
    # Equal numbers may be a coincidence.
    candidates |= {sort for sort, names in stated.items() if not all(map(str.isdecimal, names))}
    for actor, names in inferred.items():
        rivals, own = candidates - {actor.sort}, stated.get(actor.sort, set[str]())
        taken = {name for sort in rivals for name in stated.get(sort, ())}
        taken.update(name for other in inferred if other.sort in rivals for name in inferred[other])
        is_confirmed = bool(own) and taken.isdisjoint(own.union(names))
        if actor.sort not in candidates or (rivals and not is_confirmed):
            yield actor


_Rule: TypeAlias = RuleByName | by_function.RuleByFunction
_Inferred: TypeAlias = dict[InferredActor, dict[str, None]]
"""The processes that were taken for each actor."""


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


def find_mapping(namespace: Mapping[str, object], path: str, spec: str = "MySpec") -> MappingFile:
    """Return the mapping in a file's globals.  Raises: `ConfigError` unless it has exactly one."""
    logs = {id(log): log for log in namespace.values() if isinstance(log, Log)}
    span = Span(path, 1, 1, 1, 1)
    if len(logs) != 1:
        problem = f"the mapping file creates {len(logs) or 'no'} `Log` objects"
        advice = f"create exactly one: `from modelcheck.logs import Log`, then `log = Log({spec})`"
        raise ConfigError(errors.InvalidMapping(problem, advice, span=span))
    return MappingFile(*logs.values(), namespace=namespace, span=span)


@frozen
class Translation:
    """The entries that became steps, by their key, which is `None` unless the log is split."""

    entries: dict[str | None, list[MappedEntry]] = field(default_factory=dict)
    names: dict[object, str] = field(default_factory=dict)
    """The log's name of each element that it names."""
    ignored: Counter[str] = field(default_factory=Counter)
    unused_keys: Counter[str] = field(default_factory=Counter)
    failed_booleans: list[Entry] = field(default_factory=list)
    """The failed calls that `--strict-fail` would read as the result false."""
    ignored_returns: list[Entry] = field(default_factory=list)
    """The calls that returned, but became no step."""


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
        strict_fail: bool = False,
    ) -> None:
        """Combine a mapping file with the options of the command line."""
        self.interface = interface
        mapping = mapping or MappingFile(Log(interface.cls), dict[str, object](), NO_SPAN)
        self._mapping, self._log, self._span = mapping, mapping.log, mapping.span
        self._hints = Hints(interface.file, mapping.namespace)
        self._patterns = by_function.PatternBuilder(interface)
        self._check_declarations()
        self._ignore = (*self._log.ignore, *ignore)
        self.parser = self._log.parse
        self.split = split or self._log.split
        self.strict_fail = strict_fail or self._log.strict_fail
        declared = self._indexes(self._log.hidden, "`hidden=`", self._span)
        given = self._indexes(hidden, "`--hidden`", NO_SPAN)
        self.hidden = tuple(sorted({*declared, *given}))
        orders = self._log.order.items()
        self.listed_sorts = frozenset(
            sort.__name__ for sort, order in orders if not callable(order)
        )

    def keys(self, given: LogKeys) -> LogKeys:
        """Return the `given` keys, and for the others those of the mapping file."""
        return given.with_defaults(self._log)

    def used_keys(self) -> Iterator[str]:
        """Yield the keys that some event may have as an argument, a result or a field."""
        yield from (*self.interface.fields, "result", self.split or "")
        for operation in self.interface.operations:
            yield from (parameter.name for parameter in operation.parameters)
        for function in (self._log.calls | self._log.events).values():
            yield from (name.rstrip("_") for name in signature_of(function).parameters)

    def maps(self, event: str) -> bool:
        """Return whether an event has a function or names an action."""
        functions = self._log.events
        return match_event(event, functions) in functions or bool(self._patterns.find(event))

    def unlisted_sorts(self, hints: Iterable[TypeHint]) -> tuple[str, ...]:
        """Return the sorts within these types whose elements the mapping does not list."""
        nested = depth_first(
            hints, lambda hint: (*hint.options, *hint.arguments, *hint.attributes.values())
        )
        names = {hint.cls.__name__ for hint in nested if issubclass(hint.cls, Sort)}
        return tuple(sorted(names - self.listed_sorts))

    def count(self, files: Sequence[LogFile]) -> Identifiers:
        """Return the identifiers that the files name.  The sizes of the sorts do not matter."""
        identifiers, order = Identifiers(), self._log.order
        identifiers.declare(order)

        def recorder(sort: type[Sort]) -> Callable[[str], object]:
            return identifiers.recorder(sort, is_listed=not callable(order.get(sort, str)))

        converters, inferred = Converters(recorder, constructs=False), _Inferred()
        for entry, rule in self._rules(files, converters, Counter(), inferred):
            if rule is not None and not self._had_no_effect(entry):
                rule.scan(entry)
        if inferred := {actor: names for actor, names in inferred.items() if names}:
            processes = {entry.process for file in files for entry in file.entries}
            actor_sorts = (operation.actor_sort for operation in self.interface.operations)
            sorts = {sort.__name__ for sort in actor_sorts if sort}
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
        for entry, rule in self._rules(files, Converters(elements), result.unused_keys):
            steps = None if rule is None or self._had_no_effect(entry) else rule.steps(entry)
            if "process" in entry.fields and isinstance(rule, RuleByName):
                rule.check_process(entry, identifiers.by_sort)
            if steps:
                key = None if self.split is None else _split_key(entry, self.split)
                result.entries.setdefault(key, []).append((entry, steps))
            else:
                outcome = CallStatus.RETURNED if entry.call is None else entry.call.outcome
                is_plain = rule is None or outcome is CallStatus.RETURNED
                result.ignored[entry.name if is_plain else f"{entry.name} ({outcome.value})"] += 1
                if entry.call and outcome is CallStatus.RETURNED:
                    result.ignored_returns.append(entry)
                elif (
                    rule
                    and self._had_no_effect(entry)
                    and not is_dropped(entry.call, rule.result_hint)
                ):
                    result.failed_booleans.append(entry)
        if result.failed_booleans and not result.entries:
            result.entries[None] = []  # The empty trace still needs an initial state.
        return result

    def _had_no_effect(self, entry: Entry) -> bool:
        """Return whether a call ended in `:fail`, which says nothing about the reason."""
        call = entry.call
        return call is not None and call.outcome is CallStatus.FAILED and not self.strict_fail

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
                    rule = self._rule(entry, file, converters, unused, len(files), inferred)
                    rules[entry.name] = rule
                    if rule is not None and self.split != "key" and not rule.reads("key"):
                        _reject_key(entry)
                yield entry, rules[entry.name]

    def _rule(
        self,
        entry: Entry,
        file: LogFile,
        converters: Converters,
        unused: Counter[str],
        file_count: int,
        inferred: _Inferred | None,
    ) -> _Rule | None:
        log, name = self._log, entry.name
        if name in self._ignore:
            return None
        functions = log.calls | log.events if entry.call is None else log.events | log.calls
        if name not in functions and any(fnmatchcase(name, it) for it in self._ignore):
            return None
        if (name := match_event(name, functions)) in functions:
            span = self._mapping.span_of(functions[name])
            return by_function.RuleByFunction(
                functions[name], span, self._hints, converters, self._patterns
            )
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
        names = [operation.name for operation in found or self.interface.operations]
        if found:
            suggestion = f"log its full name, such as `{names[0]}`, "
        else:
            close = did_you_mean(name, [*names, *functions])
            suggestion = f"{close} Otherwise " if close else ""
            if not close and (key := file.inferred_event_key) not in {None, "event"}:
                suggestion = f"if `{key}` is not the event, give `--event-key`. Otherwise "
        spec, span = self.interface.cls.__name__, errors.entry_span(entry)
        raise ConfigError(errors.UnknownEvent(name, spec, suggestion, span=span))

    def _actor_recorder(
        self, operation: Operation, inferred: _Inferred
    ) -> Callable[[str], object] | None:
        """Return `None` if the spec or the mapping says that the processes are the actors."""
        sort = operation.actor_sort
        if sort is None or operation.is_actor_declared or sort.__name__ in self.listed_sorts:
            return None
        actor = InferredActor(operation.name, operation.actor or "", sort.__name__)
        return inferred.setdefault(actor, {}).setdefault

    def _indexes(self, actions: Iterable[object], source: str, span: Span) -> Iterator[int]:
        for action in actions:
            steps = [operation.index for operation in self._patterns.steps_of(action)]
            yield from steps or [self._index(action, source, span)]

    def _index(self, action: object, source: str, span: Span) -> int:
        try:
            operation = self._patterns.operation(action)
        except by_function.InvalidStepError as error:
            problem = f"{source} {error.problem}"
            raise ConfigError(errors.InvalidMapping(problem, error.advice, span=span)) from None
        if self.interface.is_sequential and operation.parameters:
            problem = f"{source} names `{operation.name}`, whose arguments cannot be enumerated"
            advice = "hide only methods without parameters, or write the class as a `Spec`"
            raise ConfigError(errors.InvalidMapping(problem, advice, span=span))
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
            raise ConfigError(errors.InvalidMapping(problem, advice, span=self._span))
        order: Mapping[PyObject, PyObject] = log.order
        for sort, listed in order.items():
            if not (isinstance(sort, type) and issubclass(sort, Sort)):  # pyright: ignore[reportUnnecessaryIsInstance]
                problem = f"`order=` has the key {sort!r}, which is not a sort"
            elif not (callable(listed) or _are_identifiers(listed)):
                problem = f"the order of `{sort.__name__}` is not a list of distinct identifiers"
        if problem is not None:
            advice = 'write `order={Node: ["b", "a"]}`, or `order={Node: str}` for a key function'
            raise ConfigError(errors.InvalidMapping(problem, advice, span=self._span))


def _are_identifiers(listed: PyObject) -> bool:
    return (
        type(listed) in {list, tuple, range}
        and all(type(name) in {str, int} for name in listed)
        and len(set(map(str, listed))) == len(listed) > 0
    )


def _reject_key(entry: Entry) -> None:
    """Keep Jepsen's operations on different objects from being checked against one object."""
    if entry.is_jepsen and "key" in entry.fields:
        problem = "it has a key, but there is no parameter `key`"
        raise unchecked_value(entry, problem, "check each key separately, with `--split key`")


def _split_key(entry: Entry, split: str) -> str:
    if found := find_key(entry.fields, split):
        owner, name = found
        return str(owner[name])
    if split == "process":
        return entry.process
    raise missing_key(entry, split, "split by a key that every event has, or ignore this event")


def omitted_hints(operations: Sequence[Operation], steps: Iterable[StepPattern]) -> set[TypeHint]:
    """Return the types of the wildcards in the arguments of `steps`."""
    hints = [[parameter.hint for parameter in operation.parameters] for operation in operations]
    found: set[TypeHint] = set()
    for action, arguments, _, _ in steps:
        if action is not None:
            for hint, argument in zip(hints[action], arguments, strict=False):
                _collect(hint, argument, found)
    return found


def _collect(hint: TypeHint, value: PyObject, found: set[TypeHint]) -> None:
    if value is ANY:
        found.add(hint)
    elif hint.options:
        for option in hint.options:
            if option.options or is_a(value, option.cls) or class_of(value) is tuple:
                _collect(option, value, found)
    elif not (hint.attributes or hint.arguments):
        return
    elif is_a(value, (tuple, list)):
        parts = hint.attributes.values() or hint.arguments[:1] * len(value)
        for part, item in zip(parts, value, strict=False):
            if item is ANY or part.attributes or part.options or part.arguments:
                _collect(part, item, found)
    elif is_dataclass(class_of(value)):
        for name, part in hint.attributes.items():
            _collect(part, getattr(value, name, None), found)
