"""Read log files, grow the spec to each log, and map its entries to search problems."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.conformance.growth import SequentialClass, load_subject
from modelcheck.commands.conformance.problems import build_problems
from modelcheck.explicit.conformance.sequential_model import SequentialModel
from modelcheck.frontend.loader.companion import execute_companion
from modelcheck.frontend.log_mapping.interface import sequential_interface, spec_interface
from modelcheck.frontend.log_mapping.mapper import Mapper, find_mapping
from modelcheck.logs.reading.files import find_logs, read_logs

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.commands.common.loader import PreparedSpec
    from modelcheck.commands.conformance.problems import MappedLog
    from modelcheck.commands.conformance.request import LogOptions
    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.frontend.log_mapping.interface import Interface
    from modelcheck.logs.entries import LogFile
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.source.span import SourceFile


@dataclass(frozen=True)
class RawLog:
    """The files that get one verdict together.

    `paths` are the arguments that select just this log.  `other_files` are in its folders, but are
    not logs.
    """

    paths: tuple[str, ...]
    files: tuple[LogFile, ...]
    other_files: tuple[str, ...] = ()


@dataclass(frozen=True)
class LoadedLog:
    """A log in terms of `subject`, the spec at the log's sizes or a sequential class."""

    subject: Program | SequentialModel
    mapped: MappedLog
    sizes: tuple[tuple[str, int], ...]
    """The number of identifiers of each sort whose elements the log names."""
    action_names: tuple[str, ...]
    sources: Mapping[str, SourceFile]


class LogLoader:
    """Loads a spec and its mapping once for each size that the logs need."""

    def __init__(self, spec: str, parameters: RawParameters, options: LogOptions) -> None:
        """Load them at the default sizes.  Raises: `SpecError` and `ConfigError`."""
        self._options = options
        self._source = source = load_subject(spec, parameters)
        self._loads: dict[RawParameters, tuple[Program, Mapper]] = {}
        if isinstance(source, SequentialClass):
            self.spec = source.spec
            self._mapper = self._make_mapper(sequential_interface(source.cls, source.file))
        else:
            self.spec = source.initial.spec
            _, self._mapper = self._load_spec(source.initial)

    def read(self, paths: Sequence[str], *, is_each_file_a_log: bool = False) -> list[RawLog]:
        """Return at least one log: each history, and the other files together.

        Raises: `ConfigError` if a file is unreadable.
        """
        found, other_files = find_logs(paths)
        files = read_logs(found, self._mapper.parser)
        alone = [each for each in files if is_each_file_a_log or each.is_history]
        if not alone:
            return [RawLog(tuple(paths), tuple(files), tuple(other_files))]
        groups: list[tuple[LogFile, ...]] = [(each,) for each in alone]
        if len(alone) < len(files):
            groups.append(tuple(each for each in files if not each.is_history))
        return [
            RawLog(tuple(each.path for each in group), group, () if index else tuple(other_files))
            for index, group in enumerate(groups)
        ]

    def load(self, log: RawLog) -> LoadedLog:
        """Map the entries of `log`.  Raises: `ConfigError` for a faulty entry or mapping."""
        source, mapper = self._source, self._mapper
        identifiers = mapper.count(log.files)
        subject: Program | SequentialModel
        sources: Mapping[str, SourceFile] = {}
        if isinstance(source, SequentialClass):
            subject = SequentialModel(source.cls)
        else:
            grown = source.grow(identifiers.sizes)
            (subject, mapper), sources = self._load_spec(grown), grown.loaded.sources
        mapped = build_problems(mapper, log.files, identifiers, skew_s=self._options.skew_s)
        names = tuple(each.name for each in mapper.interface.operations)
        return LoadedLog(subject, mapped, tuple(identifiers.sizes.items()), names, sources)

    def _load_spec(self, spec: PreparedSpec) -> tuple[Program, Mapper]:
        if spec.parameters not in self._loads:
            mapper = self._make_mapper(spec_interface(spec.loaded))
            self._loads[spec.parameters] = spec.program, mapper
        return self._loads[spec.parameters]

    def _make_mapper(self, interface: Interface) -> Mapper:
        options, mapping = self._options, None
        if options.mapping is not None:
            namespace = execute_companion(Path(options.mapping), interface.file)
            mapping = find_mapping(namespace, options.mapping)
        return Mapper(
            interface, mapping, hidden=options.hidden, ignore=options.ignored, split=options.split
        )
