"""Packing the entries of a log changes no result, and ordinary logs stay packed."""

from __future__ import annotations

import gc
import json
import random
from dataclasses import astuple, replace
from typing import TYPE_CHECKING, Any

import pytest

from modelcheck.commands.classify.logs import classify_files, classify_logs
from modelcheck.conformance.classify.extraction import Extractor
from modelcheck.conformance.classify.identifiers import form_identifiers
from modelcheck.conformance.reading.files import read_logs
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import PackedEntries
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from pathlib import Path

PROCESSES = ("p0", "p1", "p2", "p3")
LABELS: dict[str, list[object]] = {
    "to": [["p1", "p2"], ["p2", "p3"], "p1,p3", None],
    "topic": ["a", "b"],
    "partition": [1, "1", True, 2],
    "meta": [{"partition": 0}, {"partition": 1}],
    "instance": [1, 2, "2", None, [1]],
    "group": ["g", "h"],
}


def generate(seed: int, folder: Path) -> ClassifyRequest:
    """Write a log whose labels vary between lines, and return a request that reads some."""
    rng = random.Random(seed)  # noqa: S311  # test data
    keys = [key for key in LABELS if rng.random() < 0.3]
    key, sends, takes = rng.choice(
        [("message", "broadcast", "deliver")] * 3 + [("value", "propose", "decide")]
    )
    senders, receivers = rng.choice([(PROCESSES, PROCESSES), (PROCESSES[:2], PROCESSES[2:])])
    lines: dict[str, list[dict[str, Any]]] = {process: [] for process in PROCESSES}
    fault_rate = rng.choice([0, 0.03, 0.2])
    for number in range(rng.randint(1, 8)):
        fields = {name: rng.choice(LABELS[name]) for name in keys}
        fields |= {key: rng.choice([number, f"m{number}", [number]]), "ts": 1.7e9 + number}
        takers = rng.choice([receivers, receivers, [rng.choice(receivers)]])
        for event, process in [(sends, rng.choice(senders)), *((takes, it) for it in takers)]:
            line, own = {**fields, "event": event}, lines[process]
            fault = rng.randrange(6) if rng.random() < fault_rate else None
            if fault == 0:
                own.insert(rng.randint(0, len(own)), line)
            elif fault == 1:
                own += [line, line]
            elif fault == 2:
                del line[rng.choice([key, *keys])]
                own.append(line)
            elif fault == 3:
                own.append({**line, "event": "noise"})
            elif fault != 4:
                own.append(line)
    is_logfmt = rng.random() < 0.2
    for process, own in lines.items():
        texts = (
            " ".join(f"{name}={json.dumps(it, separators=(',', ':'))}" for name, it in line.items())
            if is_logfmt
            else json.dumps(line)
            for line in own
        )
        (folder / f"{process}.log").write_text("".join(f"{text}\n" for text in texts))
    return ClassifyRequest(
        tuple(str(folder / f"{process}.log") for process in PROCESSES),
        promises=rng.choice([(), ("exactly_once", "fifo_order")]) if key == "message" else (),
        is_complete=rng.random() < 0.5,
        crashed=tuple(process for process in PROCESSES if rng.random() < 0.15),
        senders=tuple(process for process in senders if process not in receivers),
        split="partition" if "partition" in keys else "meta.partition" if "meta" in keys else None,
        groups=rng.choice([(), (("workers", ("p2", "p3")),)]),
        group_key="group" if "group" in keys and rng.random() < 0.5 else None,
        subscriptions=(("p3", ("a",)),) if "topic" in keys else (),
    )


def outcome(request: ClassifyRequest, *, packs: bool) -> object:
    try:
        result = classify_files(read_logs(request.logs, packs=packs), request, Extractor(request))
    except ConfigError as error:
        return [found.message for found in error.diagnostics]
    return replace(result, seconds=0)


def test_packed_files_have_the_same_entries_and_verdicts(tmp_path: Path) -> None:
    for seed in range(40):
        request = generate(seed, tmp_path)
        packed, plain = (
            [astuple(entry) for file in read_logs(request.logs, packs=it) for entry in file.entries]
            for it in (True, False)
        )
        assert repr(packed) == repr(plain), seed
        assert outcome(request, packs=True) == outcome(request, packs=False), seed


def test_a_later_line_keeps_its_own_process_group_and_topic(tmp_path: Path) -> None:
    first = {"event": "deliver", "message": 1, "process": "p", "team": "g", "queue": "a"}
    changes = (first, {"process": "q"}, {"team": "h"}, {"queue": "b"})
    log = tmp_path / "workers.log"
    log.write_text("".join(f"{json.dumps(first | change)}\n" for change in changes))
    request = ClassifyRequest((str(log),), group_key="team", topic_key="queue")
    files, extractor = read_logs(request.logs, packs=True), Extractor(request)
    extractor.prepare(files)
    form_identifiers(files, extractor)
    assert files[0].packed
    extractor.extract(files)
    labels = {
        process: [(event.group, event.topic) for event in events]
        for process, events in extractor.sequences["broadcast"].items()
    }
    assert labels == {"p": [("g", "a"), ("h", "a"), ("g", "b")], "q": [("g", "a")]}


def test_a_queue_builds_an_entry_only_for_the_first_line_of_each_kind(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for process, event in (("shop", "broadcast"), ("worker", "deliver")):
        lines = (json.dumps({"event": event, "message": n, "process": process}) for n in range(50))
        (tmp_path / f"{process}.jsonl").write_text("".join(f"{line}\n" for line in lines))
    built: list[int] = []
    entry = PackedEntries.entry

    def counted(packed: PackedEntries, index: int) -> object:
        built.append(index)
        return entry(packed, index)

    monkeypatch.setattr(PackedEntries, "entry", counted)
    request = ClassifyRequest((str(tmp_path),), ("exactly_once",), senders=("shop",))
    assert classify_logs(request).exit_code == 0
    assert built == [0, 0]


CYCLIC_PARSER = """\
import json
import weakref

from modelcheck.logs import Log

log = Log()
alive = weakref.WeakSet()


class Node:
    def __init__(self):
        self.parent = self


@log.parser
def parse(line):
    alive.add(Node())
    assert len(alive) < 2000, "the garbage piles up"
    return json.loads(line)
"""


def test_the_cyclic_garbage_of_a_parser_is_collected(tmp_path: Path) -> None:
    log, mapping = tmp_path / "worker.log", tmp_path / "mapping.py"
    log.write_text("".join(f'{{"event": "deliver", "message": {n}}}\n' for n in range(2500)))
    mapping.write_text(CYCLIC_PARSER)
    request = ClassifyRequest((str(log),), ("no_duplication",), mapping=str(mapping))
    thresholds = gc.get_threshold()
    gc.set_threshold(700)  # The tests run with a far larger one.
    try:
        assert classify_logs(request).exit_code == 0
    finally:
        gc.set_threshold(*thresholds)


def test_the_collector_is_restored_after_an_error(tmp_path: Path) -> None:
    (tmp_path / "worker.log").write_text('{"event": "deliver", "message": null}\n')
    thresholds = gc.get_threshold()
    with pytest.raises(ConfigError):
        classify_logs(ClassifyRequest((str(tmp_path),)))
    assert gc.get_threshold() == thresholds
    assert thresholds[0] > 0
