"""Faults that are seeded in logs of ISIS are reported at their lines."""

from __future__ import annotations

import json
import random
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from support.fuzzing import example_count

from modelcheck.commands.conform import search_log
from modelcheck.conformance.blame.investigation import Investigation
from modelcheck.conformance.explanation import explain
from modelcheck.conformance.log_loader import LogLoader
from modelcheck.conformance.request import LogOptions
from modelcheck.conformance.search.problem import SearchStatus
from modelcheck.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.results.conformance import Divergence

ROOT = Path(__file__).parents[3]
NODES = ("node-a", "node-b", "node-c")
Logs = dict[str, list[dict[str, Any]]]


def seeded(seed: int) -> random.Random:
    return random.Random(seed)  # noqa: S311  # test data


def run_isis(rng: random.Random, messages: int) -> Logs:
    """Simulate the protocol without the spec, delivering packets in random order."""
    logs: Logs = {each: [] for each in NODES}
    largest = dict.fromkeys(NODES, 0)
    queues: dict[str, dict[str, tuple[int, str, bool]]] = {each: {} for each in NODES}
    answers: dict[str, list[tuple[int, str]]] = {}
    senders = {f"m{number}": rng.choice(NODES) for number in range(messages)}
    packets = [("multicast", node, message, 0, "") for message, node in senders.items()]
    while packets:
        event, node, message, seq, proposer = packets.pop(rng.randrange(len(packets)))
        entry: dict[str, Any] = {"event": event, "id": message}
        if event == "multicast":
            packets += [("propose", each, message, 0, "") for each in NODES]
        elif event == "propose":
            entry["seq"] = largest[node] = largest[node] + 1
            queues[node][message] = largest[node], node, False
            packets.append(("collect", senders[message], message, largest[node], node))
        elif event == "collect":
            entry |= {"seq": seq, "proposer": proposer}
            answers.setdefault(message, []).append((seq, proposer))
            if len(answers[message]) == len(NODES):
                packets += [("learn", each, message, *max(answers[message])) for each in NODES]
        else:
            entry |= {"seq": seq, "proposer": proposer, "delivered": []}
            largest[node], queue = max(largest[node], seq), queues[node]
            queue[message] = seq, proposer, True
            while queue and queue[head := min(queue, key=queue.__getitem__)][2]:
                entry["delivered"].append(head)
                del queue[head]
        logs[node].append(entry)
    return logs


def seed_fault(rng: random.Random, logs: Logs, event: str, fault: str) -> tuple[str, int]:
    """Corrupt one entry, and return the file and line that are then wrong."""
    node, index = rng.choice(
        [
            (node, index)
            for node in NODES
            for index, each in enumerate(logs[node])
            if each["event"] == event and (fault != "delivered" or each["delivered"])
        ]
    )
    entry = logs[node][index]
    match fault:
        case "seq":
            entry["seq"] += 1
        case "proposer":
            entry["proposer"] = NODES[NODES.index(entry["proposer"]) - 1]
        case "delivered":
            entry["delivered"].pop()
        case _:
            index += 1
            logs[node].insert(index, entry)
    return f"{node}.jsonl", index + 1


def load_isis(*hidden: str) -> LogLoader:
    mapping = str(ROOT / "examples/isis/isis_log.py")
    return LogLoader(str(ROOT / "specs/isis.py"), (), LogOptions(mapping, hidden=hidden))


@pytest.fixture(scope="module")
def loader() -> LogLoader:
    return load_isis()


def check(
    loader: LogLoader, logs: Logs, folder: Path, max_states: int | None = None
) -> tuple[SearchStatus, Divergence]:
    for node, entries in logs.items():
        (folder / f"{node}.jsonl").write_text("".join(f"{json.dumps(e)}\n" for e in entries))
    loaded = loader.load(*loader.read([str(folder)]))
    (result,), ((_, problem),) = search_log(loaded, Limits(max_states)), loaded.mapped.problems
    assert result.status is not SearchStatus.FOUND
    case = Investigation(loaded.subject, problem, result, loaded.mapped.names)
    return result.status, explain(case)


FAULTS = [
    *(("propose", each) for each in ("seq", "repeated")),
    *(("collect", each) for each in ("seq", "proposer", "repeated")),
    *(("learn", each) for each in ("seq", "proposer", "delivered", "repeated")),
    ("multicast", "repeated"),
]


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(example_count(20, 200)))
def test_a_seeded_fault_is_blamed_on_its_line(loader: LogLoader, tmp_path: Path, seed: int) -> None:
    rng = seeded(seed)
    logs = run_isis(rng, 10)
    name, line = seed_fault(rng, logs, *FAULTS[seed % len(FAULTS)])
    status, divergence = check(loader, logs, tmp_path)
    assert status is SearchStatus.EXHAUSTED
    file, blamed = logs[Path(name).stem], divergence.blamed
    assert Path(blamed.path).name == name
    # A corrupted line may equal a later one.  Then it is a valid step, and that one repeats it.
    assert blamed.line == max(n for n, each in enumerate(file, 1) if each == file[line - 1])


@pytest.mark.thorough
def test_a_wrong_argument_is_shown_beside_the_right_one(loader: LogLoader, tmp_path: Path) -> None:
    rng = seeded(1)
    logs = run_isis(rng, 10)
    name, line = seed_fault(rng, logs, "learn", "seq")
    seq = logs[Path(name).stem][line - 1]["seq"]
    blamed = check(loader, logs, tmp_path)[1].blamed
    assert (blamed.location, blamed.logged) == ("news.priority.number", str(seq))
    assert blamed.expected == str(seq - 1)
    assert "  news in self.network is false" in blamed.because
    assert not any("Message" in each or "Receiver" in each for each in blamed.because)


@pytest.mark.thorough
def test_a_lost_line_is_named_as_the_step_that_would_help(
    loader: LogLoader, tmp_path: Path
) -> None:
    logs = run_isis(seeded(4), 10)
    lost = next(each for each in logs["node-b"] if each["event"] == "collect")
    logs["node-b"].remove(lost)
    message, priority = lost["id"], f"Priority({lost['seq']}, {lost['proposer']})"
    (hint,) = check(loader, logs, tmp_path)[1].hints
    assert f"after collect({message}, Proposal({message}, {priority}))." in hint


def without(logs: Logs, event: str) -> Logs:
    return {node: [e for e in entries if e["event"] != event] for node, entries in logs.items()}


def test_an_action_that_is_never_logged_is_offered_as_hidden(
    loader: LogLoader, tmp_path: Path
) -> None:
    _, divergence = check(loader, without(run_isis(seeded(2), 10), "collect"), tmp_path)
    assert divergence.blamed.event == "learn"
    assert divergence.hints[0].endswith("pass --hidden collect.")


@pytest.mark.thorough
def test_a_wrong_value_is_found_behind_hidden_steps(tmp_path: Path) -> None:
    rng = seeded(3)
    logs = without(run_isis(rng, 10), "collect")
    expected = seed_fault(rng, logs, "learn", "delivered")
    status, divergence = check(load_isis("collect"), logs, tmp_path, max_states=2000)
    blamed = divergence.blamed
    assert (Path(blamed.path).name, blamed.line) == expected
    assert blamed.location == f"log[{Path(blamed.path).stem}]"
    assert (status is SearchStatus.LIMIT) == any(
        "Log the action collect" in e for e in divergence.hints
    )
