"""Read log files, grow the spec to each log, and map its entries to search problems."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from modelcheck.conformance import growth
from modelcheck.conformance.mapping import mapper as mappers
from modelcheck.conformance.mapping.interface import Interface, sequential_interface, spec_interface
from modelcheck.conformance.reading.assembly import unpack_independent_keys
from modelcheck.conformance.reading.files import find_logs, looks_like_a_history, read_logs
from modelcheck.conformance.reading.ordering import find_time_unit, order_events
from modelcheck.conformance.reading.pids import reject_shared_pid
from modelcheck.conformance.request import LogOptions
from modelcheck.conformance.search.problem import Problem
from modelcheck.conformance.search.sequential_model import SequentialModel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.logs.entries import (
    CallStatus,
    LogFile,
    Skip,
    copied_keys,
)
from modelcheck.manifests.parameters import RawParameters
from modelcheck.runner.errors import UnknownProperty
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import SourceFile


@frozen
class RawLog:
    """The files that get one verdict together.

    `paths` are the arguments that select just this log.  `other_files` are in its folders, but are
    not logs.
    """

    paths: tuple[str, ...]
    files: tuple[LogFile, ...]
    other_files: tuple[str, ...] = ()


@frozen
class RefusedLog:
    """A log of a batch that cannot be read."""

    paths: tuple[str, ...]
    error: ConfigError


@frozen
class LoadedLog:
    """A log in terms of `subject`, the spec at the log's sizes or a sequential class."""

    subject: Program | SequentialModel
    mapped: MappedLog
    sizes: tuple[tuple[str, int], ...]
    """The number of identifiers of each sort whose elements the log names."""
    action_names: tuple[str, ...]
    sources: Mapping[str, SourceFile]
    spec_sizes: tuple[tuple[str, int], ...] = ()
    """The sizes that the spec declares, where the log has made them smaller."""
    open_sorts: tuple[str, ...] = ()
    """The sorts that could have further elements, which events omit."""
    larger_sizes: tuple[tuple[str, int], ...] = ()
    """Other sizes that fit the log as well, and under which it might not differ."""
    not_compiled: tuple[Diagnostic, ...] = ()
    """Why the spec is on the Python tier, if it is."""
    prepared: PreparedSpec | None = None
    """The spec of which `subject` is the program."""


class LogLoader:
    """Loads a spec and its mapping once for each size that the logs need."""

    def __init__(self, spec: str, parameters: RawParameters, options: LogOptions) -> None:
        """Load them at the default sizes.  Raises: `SpecError` and `ConfigError`."""
        self._options = options
        self._source = source = growth.load_subject(spec, parameters)
        self._loads: dict[RawParameters, tuple[Program, mappers.Mapper]] = {}
        if isinstance(source, growth.SequentialClass):
            self.spec = source.spec
            self._mapper = self._make_mapper(sequential_interface(source.cls, source.file))
        else:
            self.spec = source.initial.spec
            _, self._mapper = self._load_spec(source.initial)

    def resolve_claim_names(self, names: tuple[str, ...]) -> tuple[str, ...]:
        """Return the full names.  Raises: `ConfigError` unless one trace can violate each claim."""
        known: list[str] = []
        if not isinstance(self._source, growth.SequentialClass):
            module = self._source.initial.loaded.module
            names = module.claim_names().resolve_all(names)
            known += [claim.name for claim in (*module.invariants(), *module.refinements)]
        for name in names:
            if name not in known:
                present = quote_names(known) or "none"
                scope = "only invariants and refinements apply to one trace"
                fix = did_you_mean(name, known) or scope
                raise ConfigError(UnknownProperty(self.spec, name, present, fix))
        return names

    def read(self, paths: Sequence[str], *, is_each_file_a_log: bool = False) -> list[RawLog]:
        """Return at least one log: each history, and the other files together.

        Raises: `ConfigError` if a file is unreadable.
        """
        found, other_files = find_logs(paths)
        keys = self._mapper.keys(self._options.keys)
        used = frozenset(self._mapper.used_keys())
        files = read_logs(
            found,
            self._mapper.parser,
            keys,
            joins_rotated=not is_each_file_a_log,
            used_keys=used,
            flags=used,
        )
        if any(file.entries and not file.inferred_event_key for file in files):
            files = list(map(self._without_foreign_messages, files))
        if not (is_each_file_a_log or keys.process_key or keys.process_by_file):
            reject_shared_pid(files)
        for file in files:
            if file.is_history and self._mapper.split == "key":
                unpack_independent_keys(file.entries, is_declared=True)
            if file.is_history and not self._mapper.strict_fail and _has_failed_call(file):
                file.infer("`:fail` means no effect; for the result false, give --strict-fail")
        alone = [file for file in files if is_each_file_a_log or file.is_history]
        if not alone:
            return [RawLog(tuple(paths), tuple(files), tuple(other_files))]
        groups: list[tuple[LogFile, ...]] = [(file,) for file in alone]
        if len(alone) < len(files):
            groups.append(tuple(file for file in files if not file.is_history))
        return [
            RawLog(
                tuple(path for file in group for path in file.paths),
                group,
                () if index else tuple(other_files),
            )
            for index, group in enumerate(groups)
        ]

    def read_batch(
        self, paths: Sequence[str], *, is_each_file_a_log: bool = False
    ) -> list[RawLog | RefusedLog]:
        """Return what `read` does, but with an unreadable file refusing only its own log.

        A file that is not evidently a history may be a process of the other files' log, so that log
        gets no verdict without it.  Raises: `ConfigError` if there is only one log.
        """
        try:
            return [*self.read(paths, is_each_file_a_log=is_each_file_a_log)]
        except ConfigError as error:
            failure = error
        found, other_files = find_logs(paths)
        alone = [path for path in found if is_each_file_a_log or looks_like_a_history(path)]
        groups: list[tuple[str, ...]] = [(path,) for path in alone]
        if rest := tuple(path for path in found if path not in alone):
            groups.append(rest)
        if len(groups) == 1:
            raise failure
        logs: list[RawLog | RefusedLog] = []
        for group in groups:
            try:
                first, *others = self.read(group, is_each_file_a_log=is_each_file_a_log)
            except ConfigError as error:
                logs.append(RefusedLog(group, error))
                continue
            is_process = any(file.entries and not file.is_history for file in first.files)
            if is_process and group != rest and not is_each_file_a_log:
                raise failure  # It only looked like a history, and belongs with the other files.
            logs += (replace(first, other_files=tuple(other_files)), *others)
            other_files.clear()
        return logs

    def _without_foreign_messages(self, file: LogFile) -> LogFile:
        """Empty a file of which no message is an event, such as a server's own log."""
        if not file.inferred_event_key or any(
            map(self._mapper.maps, {e.name for e in file.entries})
        ):
            return file
        for entry in file.entries:
            file.skip(Skip.NO_EVENT, entry.line, entry.path)
        return replace(file.without_entries(), inferred={}, is_truncated=False)

    def load(self, log: RawLog, sizes: Sequence[tuple[str, int]] = ()) -> LoadedLog:
        """Map the entries of `log`; `sizes` replace those that it implies.

        Raises: `ConfigError` for a faulty entry or mapping.
        """
        source, mapper = self._source, self._mapper
        identifiers = mapper.count(log.files)
        subject: Program | SequentialModel
        sources: Mapping[str, SourceFile] = {}
        grown: PreparedSpec | None = None
        if isinstance(source, growth.SequentialClass):
            subject = SequentialModel(source.cls)
        else:
            grown = source.grow(identifiers.sizes | dict(sizes))
            (subject, mapper), sources = self._load_spec(grown), grown.loaded.sources
        mapped = build_problems(mapper, log.files, identifiers, skew_s=self._options.skew_s)
        names = tuple(operation.name for operation in mapper.interface.operations)
        loaded = LoadedLog(subject, mapped, tuple(identifiers.sizes.items()), names, sources)
        if grown is None or isinstance(source, growth.SequentialClass):
            return loaded
        loaded = replace(loaded, not_compiled=grown.loaded.reasons, prepared=grown)
        return _with_other_sizes(loaded, source)

    def _load_spec(self, spec: PreparedSpec) -> tuple[Program, mappers.Mapper]:
        if spec.parameters not in self._loads:
            mapper = self._make_mapper(spec_interface(spec.loaded))
            self._loads[spec.parameters] = spec.program, mapper
        return self._loads[spec.parameters]

    def _make_mapper(self, interface: Interface) -> mappers.Mapper:
        options, mapping = self._options, None
        if options.mapping is not None:
            namespace = growth.execute_companion(Path(options.mapping), interface.file)
            mapping = mappers.find_mapping(namespace, options.mapping)
        return mappers.Mapper(
            interface,
            mapping,
            hidden=options.hidden,
            ignore=options.ignored,
            split=options.split,
            strict_fail=options.strict_fail,
        )


def _has_failed_call(file: LogFile) -> bool:
    return any(entry.outcome is CallStatus.FAILED for entry in file.entries)


def _with_other_sizes(loaded: LoadedLog, spec: growth.GrowableSpec) -> LoadedLog:
    """Add the sizes that the log leaves in doubt, since it need not name every element."""
    mapped, named = loaded.mapped, dict(loaded.sizes)
    omitted = (*mapped.partly_named, *mapped.hidden_sorts)
    shapes = {
        sort: spec.sort_shape(sort)
        for sort in (*named, *omitted)
        if sort not in mapped.listed_sorts
    }
    own = {sort: shape.size for sort, shape in shapes.items() if shape.is_resizable}
    shrunk = {sort: size for sort, size in own.items() if named.get(sort, size) < size}
    larger = {sort: named.get(sort, own[sort]) + 1 for sort in omitted if sort in own} | shrunk
    return replace(
        loaded,
        spec_sizes=tuple(shrunk.items()),
        open_sorts=tuple(sort for sort in mapped.partly_named if sort in own),
        # The log does not say where further elements of an ordered sort would lie.
        larger_sizes=tuple(
            (sort, size)
            for sort, size in larger.items()
            if sort not in named or not shapes[sort].is_ordered
        ),
    )


@frozen
class MappedLog:
    """A log in terms of one load of a spec."""

    problems: tuple[tuple[str | None, Problem], ...]
    """The problem of each key, which is `None` unless the log is split.  Empty without events."""
    names: Mapping[object, str]
    """The log's name of each element that it names."""
    events: int
    order: str
    """What orders the events."""
    ignored: Mapping[str, int]
    """The entries that became no step, by their event."""
    hidden: tuple[str, ...]
    unseen: tuple[str, ...]
    """The actions that are neither hidden nor named by an event."""
    split: str | None
    unused_keys: Mapping[str, int]
    """The keys of events that are mapped by name, and that name no parameter or field."""
    partly_named: tuple[str, ...]
    """The sorts of the values that some event omits, unless the mapping lists their elements."""
    hidden_sorts: tuple[str, ...]
    """Likewise, the sorts of the arguments of hidden actions."""
    listed_sorts: frozenset[str]
    doubtful_actors: tuple[mappers.InferredActor, ...]
    """The omitted arguments for which the process was taken, perhaps wrongly."""
    inferred: tuple[str, ...] = ()
    """What was taken for granted in ordering the events."""
    may_have_no_events: bool = False
    """Whether the log gets a verdict even so: a Boolean call failed, and no return is ignored."""


def build_problems(
    mapper: mappers.Mapper,
    files: Sequence[LogFile],
    identifiers: mappers.Identifiers,
    *,
    skew_s: float | None = None,
) -> MappedLog:
    """Map the files of one log, whose `identifiers` fit the sorts of the mapper's spec.

    Raises: `ConfigError` for an entry that cannot be mapped or ordered.
    """
    translation = mapper.translate(files, identifiers)
    truncated = {file.path for file in files if file.is_truncated}
    kept = [entry for entries in translation.entries.values() for entry, _ in entries]
    has_times = skew_s is not None or any(entry.call for entry in kept)
    unit = find_time_unit(kept if has_times else ())
    unused = sum((file.unread_keys for file in files), Counter(translation.unused_keys))
    copied = copied_keys(files)
    orders = {
        key: order_events(entries, skew_s=skew_s, truncated=truncated, unit=unit)
        for key, entries in translation.entries.items()
    }
    chains = [chain for order in orders.values() for chain in order.chains]
    patterns = [pattern for chain in chains for event in chain for pattern in event.patterns]
    seen = {*mapper.hidden, *(pattern.action for pattern in patterns)}
    operations = mapper.interface.operations
    return MappedLog(
        problems=tuple(
            (key, Problem(order.chains, mapper.hidden, order.truncated))
            for key, order in orders.items()
        ),
        names=translation.names,
        events=sum(map(len, chains)),
        order=next((order.basis for order in orders.values()), "lines"),
        ignored=dict(translation.ignored),
        hidden=tuple(operations[index].name for index in mapper.hidden),
        unseen=tuple(operation.name for operation in operations if operation.index not in seen),
        split=mapper.split,
        unused_keys={key: count for key, count in unused.items() if key not in copied},
        partly_named=mapper.unlisted_sorts(mappers.omitted_hints(operations, patterns)),
        hidden_sorts=mapper.unlisted_sorts(
            parameter.hint for index in mapper.hidden for parameter in operations[index].parameters
        ),
        listed_sorts=mapper.listed_sorts,
        doubtful_actors=tuple(identifiers.doubtful_actors),
        may_have_no_events=bool(translation.failed_booleans) and not translation.ignored_returns,
        inferred=(unit.description,)
        if unit.description and (unit.is_doubtful or skew_s is not None)
        else (),
    )
