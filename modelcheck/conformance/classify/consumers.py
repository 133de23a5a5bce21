"""Decide which sources of a log are processes, and resolve their groups and subscriptions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from modelcheck.conformance.classify.errors import (
    AmbiguousGroup,
    UnknownName,
    name_one_of,
    unknown_name,
)
from modelcheck.conformance.classify.extraction import Extractor, process_patterns
from modelcheck.conformance.classify.run import Group, Parts, Run, Sequences
from modelcheck.conformance.reading.files import try_read
from modelcheck.conformance.reading.ignore_options import list_argument
from modelcheck.conformance.reading.keys import PID_MARKERS, leaves
from modelcheck.conformance.reading.pids import replace_pid
from modelcheck.conformance.reading.prefixes import CRASH
from modelcheck.conformance.reading.templates import EventNamer
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    Assumption,
    LogFile,
    all_entries,
    nonempty_files,
)
from modelcheck.logs.events import Origin
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import quote_names, shell_quote


def matching(patterns: Collection[str], names: Iterable[str]) -> set[str]:
    """Return the names that equal or match one of the glob patterns."""
    return {name for name in names for it in patterns if name == it or fnmatchcase(name, it)}


def unmatched(patterns: Iterable[str], names: Collection[str]) -> list[str]:
    """Return the patterns that match none of the names."""
    return [pattern for pattern in patterns if not matching([pattern], names)]


def select_processes(
    option: str, patterns: Iterable[str], names: Collection[str]
) -> tuple[str, ...]:
    """Return the processes that an option names.  Raises: `ConfigError` if a glob matches none."""
    selected = (name for pattern in patterns for name in sorted(_select(option, pattern, names)))
    return tuple(dict.fromkeys(selected))


def _select(option: str, pattern: str, names: Collection[str]) -> set[str]:
    if pattern in names:  # The process `app[1]` is not also a pattern for `app1`.
        return {pattern}
    if not (found := matching([pattern], names)):
        raise unknown_name(option, pattern, "process", sorted(names))
    return found


def prefer_named_files(files: Sequence[LogFile], request: ClassifyRequest) -> None:
    """Name the processes by file if the options do, and all files have one logger's PID.

    A test that runs its producers and consumers in one program writes such files.
    """
    logged = nonempty_files(files)
    pids = {process for file in logged for process in file.processes()}
    is_shared_pid = len(pids) == 1 and all(map(str.isdecimal, pids))
    if len(logged) == 1 or not is_shared_pid or not all(it.keys & PID_MARKERS for it in logged):
        return
    patterns = process_patterns(request)
    if matching(patterns, (file.process for file in logged)) and not matching(patterns, pids):
        for file in logged:
            replace_pid(file)


def note_unread_files(
    paths: Iterable[str], log: LogFile, namer: EventNamer | None, request: ClassifyRequest
) -> None:
    """Record in `log` each file or folder that was passed over, apart from Python's."""
    for path in (Path(it) for it in paths if not it.endswith((".py", "__pycache__"))):
        searches = namer.searches if namer and not matching(request.exclude, [path.name]) else []
        is_small = path.is_file() and path.stat().st_size < 2**20
        lines = try_read(path) if searches or is_small else []
        numbers = (n for n, line in enumerate(lines, 1) for search in searches if search(line))
        if number := next(numbers, None):  # It may be a log, but also a backup or a README.
            claim, origin = f"`{path.name}` is not a log", Origin(str(path), number)
            fix = f"if it is, add the argument {shell_quote(str(path))}; "
            fix += f"if not, give --exclude {list_argument([path.name])}"
            log.assume(Assumption(claim, fix, "a pattern matches", origin, is_warning=True))
        if not number or CRASH.search(lines[0]) or matching(process_patterns(request), [path.name]):
            log.sources[path.name] = next(filter(None, lines), "")


def admit_sources(files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest) -> None:
    """Apply `--exclude`, make processes of sources that only crashed, and warn of all idle ones.

    A *source* is a container, a pod, a prefix or a file.  Naming one in `--group`, `--senders` or
    `--crashed` makes it a process.  Otherwise a source without events is a process that delivered
    nothing in these cases:

    - It starts with a traceback or a panic, unless its container or prefix then starts to log
      times.
    - It logs in the format of the events.
    - It is a log file, even an empty one.  The exception is other output with another suffix,
      beside a file of several processes.

    A source that prints only other text, as a database's container does, is no process.  Nor is a
    file of the folder that is not read as a log.

    The warning stops `--strict`, and leaves out Python files.  `--exclude` never removes a source
    that has events.  The lines of an excluded source need no `--allow skipped-lines`.
    """
    idle = dict.fromkeys(extractor.authors, "")
    idle |= {name: line for file in files for name, line in file.sources.items()}
    idle = {name: line for name, line in idle.items() if name not in extractor.homes}
    for pattern in unmatched(request.exclude, idle):
        if matching([pattern], extractor.homes):
            advice = "it has events, so it is a process; see --senders and --crashed"
            raise ConfigError(UnknownName("--exclude", pattern, "silent source", advice))
    excluded = matching(request.exclude, idle)
    patterns = process_patterns(request)
    named = matching(unmatched(patterns, extractor.authors), idle)
    # `worker.err` is the output of `worker`, not another process.
    crashed = {it for it in idle if CRASH.search(idle[it]) and Path(it).stem not in extractor.homes}
    extractor.authors = (extractor.authors | named | crashed) - excluded
    extractor.processes = (extractor.processes - excluded) | extractor.authors
    doubtful = idle.keys() - excluded - matching(patterns, extractor.authors) - {*extractor.groups}
    counted = doubtful & extractor.processes
    for role, sources in (("are processes", counted), ("are not processes", doubtful - counted)):
        if names := sorted(sources):
            option = list_argument(names)
            fix = f"give --exclude {option} or name a process in --group, --senders or --crashed"
            claim = f"sources without events {role}: {quote_names(names)}"
            files[0].assume(Assumption(claim, fix, is_warning=True, option=f"--exclude {option}"))
    # A glob does not say that a process has no events: they may be logged in another form.
    globs = [*request.senders, *request.members]
    silent = matching(globs, idle.keys() & extractor.authors) - matching(request.crashed, idle)
    if names := sorted(silent.difference(globs)):
        files[0].assume(Assumption(f"{quote_names(names)} did nothing", allowance="idle"))
    if len(extractor.homes) == 1 and files[0].labels and not request.keys.process_by_file:
        fix = "give --process-key prefix, or if they are, --process-by-file"
        files[0].assume(Assumption("all prefixes are one process", fix, is_warning=True))


def check_process_key(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest
) -> None:
    """Raise `ConfigError` if an option names no process, but a prefix or the value of a key."""
    options = {
        "--senders": request.senders,
        "--crashed": request.crashed,
        "--group": request.members,
    }
    for option, patterns in options.items():
        for pattern in unmatched(patterns, extractor.authors):
            values: defaultdict[str, set[str]] = defaultdict(set)
            labels = {label for file in files for label in file.labels}
            values["prefix"] = labels.union(*map(str.split, labels))
            for entry in all_entries(files):
                for key, value in leaves(entry.fields):
                    values[key].add(value)
            # A destination is a process even if it logs nothing.
            if not values.keys().isdisjoint(["to", "destinations"]):
                return
            values.pop("event", None)
            keys = [key for key, names in values.items() if matching([pattern], names)]
            if keys and any(extractor.find_messages(files, "broadcast", "deliver")):
                fixes = " or ".join(f"--process-key {key}" for key in keys)
                advice = f"the lines have that name; to read it as their process, give {fixes}"
                advice += f"; or {name_one_of(sorted(extractor.authors))}"
                raise ConfigError(UnknownName(option, pattern, "process", advice))


def with_consumers(run: Run, extractor: Extractor, request: ClassifyRequest) -> tuple[Run, Parts]:
    """Return `run`, which has no events yet, with groups and subscriptions; and the events for it.

    In these events, a process `p` that is in several groups has become `a/p`, `b/p` and so on.
    Raises: `ConfigError` for an unknown name, or a process whose group is ambiguous.
    """
    memberships = {name: {*extractor.groups.get(name, ())} for name in sorted(extractor.processes)}
    for group, patterns in request.groups:
        for process in select_processes("--group", patterns, memberships):
            memberships[process].add(group)
    # A destination that logs nothing and has the name of a group is that group.
    for group in set[str]().union(*memberships.values()) - extractor.authors:
        memberships.pop(group, None)
    parts = {key: dict(part) for key, part in extractor.parts["broadcast"].items()}
    groups: dict[Hashable, Group] = {}
    named: defaultdict[str, set[str]] = defaultdict(set)
    for process, names in memberships.items():
        members = dict.fromkeys(names, process)
        if len(names) > 1:
            members = _separate(process, sorted(names), parts)
        named[process].update(members.values() or [process])
        for group, member in members.items():
            groups[member] = Group(group)
            named[group].add(member)
    topics: dict[str, list[str]] = {}
    for pattern, patterns in request.subscriptions:
        for name in _select("--subscribe", pattern, named):
            for process in named[name]:
                topics.setdefault(process, []).extend(patterns)
    processes = sorted(set[str]().union(*named.values()))
    senders = set(request.senders) - extractor.consumers

    @cache
    def route(to: frozenset[Hashable] | None, topic: str | None) -> frozenset[Hashable] | None:
        if to is None and not topics:
            return None
        names = {*processes} - senders if to is None else {p for it in to for p in named[str(it)]}
        return frozenset(
            name
            for name in names
            if name not in topics or (topic is not None and matching(topics[name], [topic]))
        )

    crashed = {
        name for it in request.crashed for name in named[it] if name == it or name not in named
    }
    sequences: Sequences = {process: [] for process in processes}
    run = replace(run, skips_sender="no-self-delivery" in request.allow)
    return replace(run, sequences=sequences, crashed=crashed, groups=groups, route=route), parts


def _separate(process: str, groups: list[str], parts: Parts) -> dict[str, str]:
    """Make a process one member of each group that its deliveries name; return these by group."""
    members = {group: f"{group}/{process}" for group in groups}
    for part in parts.values():
        for event in part.pop(process, ()):
            if event.group is None:
                raise ConfigError(AmbiguousGroup(process, quote_names(groups)))
            member = members[event.group]
            part.setdefault(member, []).append(replace(event, process=member))
    return members
