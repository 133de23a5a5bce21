"""Find the keys that `mc classify` does not read, but that may change what an event means.

The judges see only who sent and delivered which ID.  In this log they see two deliveries:

    event=deliver message=1 success=true
    event=deliver message=2 success=false

`unread_keys` notices that `success` varies, and yields the `Assumption` that each `deliver` counts
all the same.  The user *declares* it with `--ignore-key success`, or corrects the reading with
`--ignore success=false`.  Until then, `--strict` does not pass the log.

`retries` does the same for a broadcast that repeats an ID: a key that differs between the two lines
may mean that they are distinct messages.

Both go by structure.  They must not excuse a key because its name looks harmless, or a strict pass
would depend on a list of English words.  They need the *entries* of the files, one for each parsed
line.  The `Extractor` is only asked which event a name stands for, and which keys that event reads.

An *input* is a broadcast or a proposal, and an *output* a delivery or a decision.  A file may be
*packed*: stored by column.  Reading `file.entries` unpacks it for good, so code that runs on every
log uses `names` and `column`.

Times, durations with a unit, and hexadecimal IDs of 16 or more characters need no declaration.
Other numbers do: `took=3` beside `took=9` looks like `status=200` beside `status=500`.  A key is
also suspect if only some events have it, or if it is `false` in every delivery.

Tests: `tests/cli/test_classify_strict.py` and `tests/cli/test_classify_seeded_faults.py`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from itertools import compress
from typing import TypeAlias

from modelcheck.conformance.classify.consumers import matching
from modelcheck.conformance.classify.extraction import Extractor
from modelcheck.conformance.reading import shapes
from modelcheck.conformance.reading.ignore_options import (
    OUTPUTS,
    about_keys,
    ignore_keys_option,
    is_pair_glob,
    skipping_glob,
)
from modelcheck.conformance.reading.keys import leaves, prefix_fields
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    ABSENT,
    Assumption,
    LogFile,
    copied_keys,
)
from modelcheck.logs.errors import excerpt
from modelcheck.source.quoting import shell_quote

_ValueCounts: TypeAlias = dict[str, Counter[str]]
"""For each key, how many events have each value.  Those without the key count as `absent`."""
_Attempts: TypeAlias = list[dict[str, str]]
"""The fields of each line in which one process broadcasts one ID."""


def drop_ignored(files: Sequence[LogFile], request: ClassifyRequest) -> None:
    """Apply `--ignore KEY=VALUE`, by renaming each event that it matches to the glob itself.

    The extractor reads no event of that name, and the report counts it under the glob.
    """
    globs = [*filter(is_pair_glob, request.ignored)]
    if not globs:  # Keep the files packed.
        return
    for file in files:
        for entry in file.entries:
            pairs = leaves(prefix_fields(file, entry) | entry.fields)
            entry.name = skipping_glob(globs, entry.name, pairs) or entry.name


def unread_keys(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest
) -> Iterator[Assumption]:
    """Yield, for each kind of event, the unread keys that may say whether it took effect."""
    # Reading the files may already have raised a doubt about some keys.
    reported = {key for file in files for assumed in file.assumptions for key in assumed.keys}
    spellings: defaultdict[str, set[str]] = defaultdict(set)  # Such as `deliver` and `DELIVER`.
    for file in files:
        for name in set(file.names()):
            spellings[extractor.event_of(name)].add(name)
    spellings.pop("", None)  # These names are not read as events.

    for event, names in sorted(spellings.items()):
        settled = {*_read_keys(files, request), *extractor.used_keys(event), *reported}
        counts = _count_values(files, names, settled)
        # A function of `--map` may return any event.
        may_be_output = event in (*OUTPUTS, *extractor.log.events)
        suspects = _suspect_keys(counts, settled, request, may_be_output=may_be_output)
        if suspects:
            yield _each_event_counts(event, suspects)


def _suspect_keys(
    counts: _ValueCounts, settled: set[str | None], request: ClassifyRequest, *, may_be_output: bool
) -> dict[str, dict[str, int]]:
    """Return the undeclared keys that may report a failure, with the counts of their *outcomes*.

    An outcome is a value with its times, durations and UUIDs masked, so `3ms` and `9ms` are one.
    Without `--strict`, a key with many values and no dominant one is skipped, to save time.
    """
    suspects: dict[str, dict[str, int]] = {}
    for key in sorted(counts.keys() - settled - matching(request.ignored_keys, counts)):
        outcomes = shapes.count_outcomes(counts[key], is_thorough=request.strict)
        # `ok=false` is suspect even in every line, unless the user gave `--ignore ok=true`.
        is_false = "false" in outcomes and f"{key}=true" not in map(str.lower, request.ignored)
        if len(outcomes) > 1 or (is_false and may_be_output):
            suspects[key] = outcomes
    return suspects


def _each_event_counts(event: str, suspects: Mapping[str, dict[str, int]]) -> Assumption:
    """Word the assumption about some keys, whose outcomes are listed with the commonest first."""
    listings: list[str] = []
    how_to_skip = ""
    for key, outcomes in suspects.items():
        if len(outcomes) > shapes.FEW:
            listings.append(f"{key}: {len(outcomes):,} values")
            continue
        counted = (f"{excerpt(text)} ({count:,})" for text, count in outcomes.items())
        listings.append(f"{key}: {', '.join(counted)}")
        if event in OUTPUTS:  # Skipping an input would hide its loss.
            rarest = next(text for text in reversed(outcomes) if text != "absent")
            how_to_skip = f"; if so, skip it, as in --ignore {shell_quote(f'{key}={rarest}')}"
    claim = f"each `{event}` counts, despite {'; '.join(listings)}"
    option = ignore_keys_option(suspects)
    fix = f"does one of these values mean a failure? If not, give {option}{how_to_skip}"
    return about_keys(Assumption(claim, fix), suspects)


def _read_keys(files: Sequence[LogFile], request: ClassifyRequest) -> set[str]:
    """Return the keys whose meaning is known in every kind of event.

    The `copied_keys` are those that were taken as the process or the time, such as `ts`.
    """
    return {"event", "process", "time", *request.attempt_keys, *copied_keys(files)}


def _count_values(
    files: Sequence[LogFile], names: set[str], settled: set[str | None]
) -> _ValueCounts:
    """Count the values in the entries with these `names`, by column, so that files stay packed.

    A key that always repeats the name of its file, as `node=a` in `a.log`, is left out.
    """
    counts: _ValueCounts = defaultdict(Counter)
    echoes = Counter[str]()  # For each key, the entries in which it repeats the file's name.
    total = 0
    for file in files:
        is_selected = [name in names for name in file.names()]
        if not any(is_selected):
            continue
        total += sum(is_selected)
        if file.prefixes:  # The logger's text before a record counts as `level` and `tags`.
            for entry in compress(file.entries, is_selected):
                for key, text in prefix_fields(file, entry).items():
                    counts[key][text] += 1
        own_name = ABSENT if file.process.isdecimal() else file.process  # `rc=1` may be in 1.log.
        for key in file.keys - settled:
            column = compress(file.column(key), is_selected)
            values = [value for value in column if value is not ABSENT]
            if dict in map(type, values):
                pairs = Counter(pair for value in values for pair in leaves({key: value}))
                for (leaf, text), count in pairs.items():
                    counts[leaf][text] += count
                    if text == own_name:
                        echoes[leaf] += count
            elif values and values.count(values[0]) == len(values):  # Most keys are constant.
                counts[key][str(values[0])] += len(values)
                if values[0] == own_name:
                    echoes[key] += len(values)
            else:
                counts[key].update(map(str, values))
    return {
        key: present + Counter(absent=total - present.total())
        for key, present in counts.items()
        if echoes[key] < total
    }


def retries(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest
) -> Assumption | None:
    """Return what a pass assumes if a broadcast is repeated, which the caller finds out later.

    It assumes nothing if the keys of `--attempt-key`, and no others, distinguish all attempts.
    """
    claim = "a repeated ID is a retry"
    if not (request.strict or request.attempt_keys):  # The text report would not show the advice.
        return Assumption(claim, allowance="retries")
    by_message: defaultdict[Hashable, _Attempts] = defaultdict(list)
    for message, entry in extractor.messages(files, "broadcast", "multicast"):
        fields = dict(leaves(entry.fields))
        part = fields.get(extractor.split or "")  # Each part of `--split` has its own IDs.
        by_message[entry.process, message, part].append(fields)
    repeated = [attempts for attempts in by_message.values() if len(attempts) > 1]

    differing: set[str] = set()
    for first, *later in repeated:
        for attempt in later:
            differing.update(key for key, _ in first.items() ^ attempt.items())
    differing -= _read_keys(files, request) | matching(request.ignored_keys, differing)
    compared = [*differing, *request.attempt_keys]
    if not repeated or not all(_are_distinct(attempts, compared) for attempts in repeated):
        return Assumption(claim, "name a unique ID with --message-key", allowance="retries")
    if not differing:
        return None
    keys = ",".join(sorted(differing))
    unique = shell_quote(f"{request.message_field},{keys}")
    fix = (
        f"for distinct messages, give --message-key {unique}; "
        f"for retries, give --attempt-key {shell_quote(keys)}"
    )
    return Assumption(claim, fix, allowance="retries")


def _are_distinct(attempts: _Attempts, keys: Sequence[str]) -> bool:
    return len({tuple(map(attempt.get, keys)) for attempt in attempts}) == len(attempts)
