"""Decide whether the key `process` names the processes of a log, or is a logger's PID.

A PID changes when its process restarts, so one consumer would become two, and a duplicate delivery
would go unnoticed.  The evidence is the keys beside `process`, the size of its values, and their
pattern in a file: 41 41 77 77 is a restart, while 41 77 41 77 are two workers that share the file.
A file is renamed only as a whole.  A succession that may be either is refused, as is one with a
short overlap, which a graceful restart leaves: 41 41 77 41 77 77.

A number in `process` is taken for a PID in two cases:

- It stands beside one of `PID_MARKERS`, such as `levelname`, or is the `pid` or `id` of an object
  `process`.
- The lines have a prefix or one of `_LOGGER_KEYS`, some number is at least 1,000, and in some file
  one number takes over from another.

Numbers that count from 0 or 1 are never PIDs, nor are those that one of `_REFERENCE_KEYS` refers
to.  The pattern of the PIDs in a file then says what its process is:

    one, or one after another    the file's name; the report gives the line of the first restart
    interleaved                  the PID, so a restarted worker is a new process
    one that another file has    the PID, unless all files have it and an option names a file

A succession is refused in a log's only file, if its `processName`s differ, or if another file has
one of its PIDs.  It is also refused if the evidence is weaker: a logger's keys alone, or large
numbers in a log of several files.  Containers that all log PID 1 are refused too.

Beside a logger's keys alone, numbers below 1,000 are names if the log is one file, or if all are
multiples of ten.  In a log of one file, numbers that share no event name, such as a producer and
its consumer, are separate processes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from functools import cached_property
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Any, Final, NamedTuple

from modelcheck.conformance.reading.keys import PID_MARKERS, PREFIX, TIME_KEYS
from modelcheck.logs.entries import (
    Assumption,
    Entry,
    LogFile,
    all_keys,
)
from modelcheck.logs.errors import UnknownKey, entry_span
from modelcheck.source.diagnostic import ConfigError

_LOGGER_KEYS: Final = frozenset(
    {"level", "severity", "logger", "lineno", "module", PREFIX, *TIME_KEYS}
)
"""Keys that show a logging library, but not that it wrote `process`."""
_REFERENCE_KEYS: Final = frozenset(
    {"clock", "to", "destinations", "from", "sender", "receiver", "src", "dst", "peer", "leader"}
)
_LARGE: Final = 1000
"""Processes are rarely numbered this high, and PIDs outside containers are rarely lower."""
_MAX_DIGITS: Final = 7
"""Linux's PIDs end at 2**22."""
_ADVICE: Final = (
    "if each file is one process, give `--process-by-file`; if each number is, give "
    "`--process-key process`"
)


class _NumberedFile:
    """A file in which every `process` is a number."""

    def __init__(self, file: LogFile, runs: list[Entry], *, is_only_file: bool) -> None:
        self.file = file
        self.runs = runs
        """See `_numbered_runs`."""
        self.is_only_file = is_only_file
        self.pids = {run.process for run in runs}
        self.is_interleaved = len(self.pids) < len(runs)

    @cached_property
    def successor(self) -> Entry | None:
        """The first entry after what may be a restart."""
        return _successor(self.file, is_only_file=self.is_only_file) if len(self.runs) > 1 else None

    def has_one_title(self) -> bool:
        """Return whether the logger has the same name, or none, for all the processes."""
        titles = {
            str(run.fields.get("processName", run.fields.get("process_name"))) for run in self.runs
        }
        return len(titles) == 1


class _Evidence(NamedTuple):
    """How strongly the log as a whole suggests PIDs.  The strongest degree is the first."""

    is_pid: bool
    """Enough to rename a file's process."""
    may_be_pid: bool
    """Enough to refuse a succession of numbers."""
    is_doubtful: bool
    """Enough to stop a strict run."""
    has_logger: bool


def name_by_file(file: LogFile) -> None:
    """Make the file's name the process of all its entries."""
    for entry in file.entries:
        entry.process = entry.fields["process"] = file.process


def replace_pid(file: LogFile) -> None:
    """Name a file's process by the file, and report that in place of any contrary inference."""
    name_by_file(file)
    file.inferred.pop(_kept_numbers_phrase(file), None)
    file.infer("`process` is a PID, so each file's name is its process")


def replace_pids(files: Sequence[LogFile]) -> None:
    """Name the processes of one log by their files where `process` is evidently a PID.

    Raises: `ConfigError` if successive numbers in a file may be one process or several.
    """
    is_only_file = len(files) == 1
    numbered = [
        _NumberedFile(file, runs, is_only_file=is_only_file)
        for file in files
        if (runs := _numbered_runs(file))
    ]
    file_counts = Counter(pid for each in numbered for pid in each.pids)
    evidence = _weigh_evidence(files, numbered, file_counts)
    if evidence is None:
        return
    for each in numbered:
        if len(each.pids) > 1 and evidence.is_doubtful:
            each.file.assume(
                Assumption("the order of `process` numbers shows any restart", _ADVICE)
            )
        is_own_file = not is_only_file and all(file_counts[pid] == 1 for pid in each.pids)
        _decide(each, evidence, is_own_file=is_own_file)


def _weigh_evidence(
    files: Sequence[LogFile], numbered: list[_NumberedFile], numbers: Collection[str]
) -> _Evidence | None:
    """Return `None` if the `numbers` evidently are the system's own names for its processes."""
    keys = all_keys(each.file for each in numbered)
    is_marked = bool(keys & PID_MARKERS)
    largest = max(map(int, numbers), default=0)
    # Processes that are numbered from 1 leave gaps if some are silent.
    is_enumeration = "0" in numbers or largest <= len(numbers) * (1 if is_marked else 2)
    if is_enumeration or any(_refers_to(file, numbers) for file in files):
        return None
    has_logger = bool(keys & _LOGGER_KEYS) or any(each.file.inferred_event_key for each in numbered)
    is_large = largest >= _LARGE
    is_pid = is_marked or (has_logger and is_large and any(each.successor for each in numbered))
    is_round = all(number.endswith("0") for number in numbers)
    # One file must distinguish its processes somehow, so numbers are no surprise there.
    may_be_pid = is_pid or (len(files) > 1 and (is_large or (has_logger and not is_round)))
    return _Evidence(is_pid, may_be_pid, is_large or has_logger or is_marked, has_logger)


def _decide(numbered: _NumberedFile, evidence: _Evidence, *, is_own_file: bool) -> None:
    """Rename a file's process, refuse the file, or keep its numbers.

    `is_own_file` says that the log has other files, and that none of them has these numbers.
    """
    file, successor = numbered.file, numbered.successor
    is_one_program = evidence.is_pid and numbered.has_one_title()
    if is_one_program and is_own_file and not numbered.is_interleaved:
        replace_pid(file)
        if successor:
            file.infer(
                f"{file.process} restarts at {successor.path}:{successor.line}; "
                "if each PID is another process, give --process-key process"
            )
    # Workers overlap too, so an overlap needs the stronger evidence.
    elif successor and (is_one_program if numbered.is_interleaved else evidence.may_be_pid):
        problem = (
            f"`process` looks like a PID, so {successor.process} could be another process, "
            f"or {numbered.runs[0].process} after a restart"
        )
        raise ConfigError(UnknownKey(problem, _ADVICE, span=entry_span(successor)))
    elif (
        (not numbered.is_only_file and (evidence.is_pid or successor))
        or (evidence.has_logger and successor)
        or ((evidence.may_be_pid or evidence.has_logger) and numbered.is_interleaved)
    ):
        file.infer(_kept_numbers_phrase(file))


def _kept_numbers_phrase(file: LogFile) -> str:
    return (
        f"each number in `process` of {file.path} is a process of its own; "
        "if they are the PIDs of one, give --process-by-file"
    )


def reject_shared_pid(files: Sequence[LogFile]) -> None:
    """Raise `ConfigError` if several files log PID 1, as containers do."""
    marked = (file for file in files if file.keys & PID_MARKERS and not file.is_history)
    firsts = [runs[0] for runs in map(_numbered_runs, marked) if len(runs) == 1]
    containers = [entry for entry in firsts if entry.process == "1"]
    if len(containers) > 1:
        problem = f"`process` is PID 1 both here and in `{containers[0].path}`"
        raise ConfigError(UnknownKey(problem, _ADVICE, span=entry_span(containers[1])))


def _numbered_runs(file: LogFile) -> list[Entry]:
    """Return the first entry of each run of equal `process`, or none unless all are numbers."""
    if "process" not in file.keys or file.format in {"jepsen", "custom"}:
        return []
    if not any(map(str.isdecimal, file.processes())):  # Keep the file packed.
        return []
    named = (entry for entry in file.entries if "process" in entry.fields)
    runs: list[Entry] = []
    for process, entries in groupby(named, attrgetter("process")):
        if not process.isdecimal() or len(process) > _MAX_DIGITS:
            return []
        runs.append(next(entries))
    return runs


def _successor(file: LogFile, *, is_only_file: bool) -> Entry | None:
    """Return the first entry of the second process, if each takes over from the one before it.

    In the only file of a log, processes that share no event name have different roles instead.
    """
    lifetimes: dict[str, list[Entry]] = {}
    for entry in file.entries:
        if "process" in entry.fields:
            lifetimes.setdefault(entry.process, []).append(entry)
    pairs = [*pairwise(lifetimes.values())]
    if not all(_takes_over(old, new) for old, new in pairs):
        return None
    names = [name for entries in lifetimes.values() for name in {it.name for it in entries}]
    if is_only_file and len(set(names)) == len(names):
        return None
    _, second = pairs[0]
    return second[0]


def _takes_over(old: Sequence[Entry], new: Sequence[Entry]) -> bool:
    """Return whether `new` outlives `old`, and most of their entries lie outside the overlap."""
    before = sum(entry.position < new[0].position for entry in old)
    after = sum(entry.position > old[-1].position for entry in new)
    return after > 0 and 2 * (before + after) > len(old) + len(new)


def _refers_to(file: LogFile, processes: Collection[str]) -> bool:
    """Return whether a key such as `to` has only `processes`, which are then the system's names."""
    for key in file.keys & _REFERENCE_KEYS:
        values: list[Any] = [it.fields[key] for it in file.entries if it.fields.get(key)]
        groups = (value if type(value) in {list, dict} else [value] for value in values)
        if values and all(str(name) in processes for group in groups for name in group):
            return True
    return False
