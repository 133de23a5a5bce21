"""Messages numbered by their senders, Maelstrom's histories, and keys with dots."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.fixtures import Mc

NUMBERED = "--broadcast 'b {message}' --deliver 'd {sender} {message}'"
RELIABLE = "--promises no_creation,no_duplication,validity,agreement --complete --strict"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_outputs(name: str, *outputs: str) -> str:
    paths = [name.format(number + 1) for number in range(len(outputs))]
    for path, output in zip(paths, outputs, strict=True):
        Path(path).write_text(output.replace(", ", "\n") + "\n")
    return " ".join(paths)


def write_history(calls: str, path: str = "history.edn") -> None:
    """Write calls such as `0 ok read [1]`, one after the other, and an operation of the nemesis."""
    operations = [(":nemesis", "info", "start-partition", "nil", False)]
    for call in calls.split(", "):
        process, outcome, name, value = call.split(" ", 3)
        argument = "nil" if name in {"read", "poll"} else value
        operations.append((process, "invoke", name, argument, False))
        operations.append((process, outcome, name, value, outcome != "ok"))
    with Path(path).open("w") as file:
        for index, (process, kind, name, value, has_error) in enumerate(operations):
            if path.endswith(".edn"):
                error = ", :error :net-timeout" if has_error else ""
                keys = f":type :{kind}, :process {process}, :f :{name}, :value {value}{error}"
                print(f"{{:index {index}, :time {index}000, {keys}}}", file=file)
            else:
                error = "\t:net-timeout" if has_error else ""
                print(f"{process}\t:{kind}\t:{name}\t{value}{error}", file=file)


@pytest.mark.parametrize("name", ["{}.output", "proc0{}.output"])
@pytest.mark.parametrize(
    ("second", "code", "text"),
    [
        ("d 1 1, d 1 2", 0, "holds fifo_order"),
        ("d 1 2, d 1 1", 12, "violated fifo_order"),
        ("d 1 1", 12, "violated validity"),
        ("d 1 1, d 1 2, d 2 1", 12, "violated no_duplication"),
        ("d 1 1, d 1 2, d 2 2", 12, "violated no_creation"),
        ("d 1 1, d 1 2, d 9 1", 12, "violated no_creation"),
    ],
)
def test_a_sender_and_a_number_name_a_message(
    name: str, second: str, code: int, text: str, mc: Mc
) -> None:
    paths = write_outputs(name, "b 1, b 2, d 1 1, d 1 2, d 2 1", f"b 1, d 2 1, {second}")
    done = mc(f"classify {paths} {NUMBERED} {RELIABLE} --promises fifo")
    assert (done.code, text in done.flat) == (code, True), done.flat


def test_a_sender_that_may_be_a_relay_stops_a_strict_run(mc: Mc) -> None:
    paths = write_outputs("{}.log", "b 1, b 2, d 1 1, d 1 2", "d 1 1, d 2 2")
    command = f"classify {paths} {NUMBERED} --promises validity --complete"
    assert mc(command).code == 0
    done = mc(f"{command} --strict")
    assert done.code == 14
    assert "--sender-key sender" in done.flat
    assert mc(f"{command} --strict --sender-key sender").code == 12
    assert "--ignore-key sender" in done.flat
    assert mc(f"{command} --strict --ignore-key sender").code == 0
    assert "MC822" in mc(f"{command} --sender-key origin").flat


@pytest.mark.parametrize("path", ["history.edn", "history.txt"])
@pytest.mark.parametrize(
    ("calls", "code", "text"),
    [
        ("1 ok read [1], 1 ok read [2 1], 0 ok read [1 2]", 0, "holds validity"),
        ("1 ok read [2], 0 ok read [1 2]", 12, "violated validity"),
        ("1 ok read nil, 0 ok read [1 2]", 12, "violated validity"),
        ("1 ok read [1 2], 1 ok read [2], 0 ok read [1 2]", 12, "violated validity"),
        ("1 ok read [1 1], 1 ok read [1 2], 0 ok read [1 2]", 12, "violated no_duplication"),
        ("1 ok read [1 9], 1 ok read [1 2], 0 ok read [1 2]", 12, "violated no_creation"),
        ("0 info broadcast 3, 1 ok read [1 2], 2 ok read [1 2]", 14, "processes 0, 1"),
        ("0 info broadcast 3, 1 ok read [1 2 3], 2 ok read [1 2]", 12, "violated agreement"),
        ("0 info broadcast 3, 1 ok read [2], 2 ok read [2]", 12, "violated validity"),
        ("0 fail broadcast 3, 1 ok read [1 2 3], 0 ok read [1 2 3]", 12, "violated no_creation"),
        ("1 ok read [1 2], 0 ok read [1 2], 2 fail read nil", 14, "client 2 has no final read"),
        ("1 ok read [1 2], 0 ok broadcast 3, 0 ok read [1 2 3]", 14, "client 1 has no final read"),
        ("1 ok read 1", 2, "--map"),
    ],
)
def test_a_history_of_maelstrom_decides_reliability(
    path: str, calls: str, code: int, text: str, mc: Mc
) -> None:
    write_history(f"0 ok broadcast 1, 1 ok broadcast 2, {calls}", path)
    done = mc(f"classify {path} {RELIABLE}")
    assert (done.code, text in done.flat) == (code, True), done.flat


@pytest.mark.parametrize("order", ["fifo", "fifo_with_gaps", "causal", "total", "global_order"])
@pytest.mark.parametrize("result", ["[1 2]", "[2 1]"])
def test_reads_of_sets_decide_no_order(order: str, result: str, mc: Mc) -> None:
    write_history(f"0 ok broadcast 1, 0 ok broadcast 2, 0 ok read [1 2], 1 ok read {result}")
    assert mc(f"classify history.edn --promises {order}").code == 14


def test_renumbered_clients_and_ignored_reads_are_as_declared(mc: Mc) -> None:
    write_history("0 info broadcast 1, 1 ok read [1], 2 ok read [1]")
    command = f"classify history.edn {RELIABLE}"
    assert "--allow renaming" in mc(command).flat
    assert mc(f"{command} --allow renaming").code == 0
    write_history("0 ok broadcast 1, 1 ok read [1], 0 ok read [1], 2 fail read nil")
    assert mc(f"{command} --crashed '2*'").code == 0
    assert mc(f"{command} --crashed 2 --ignore read").code == 14
    write_history("1 ok broadcast 1, 0 ok read [], 0 info read nil, 1 ok read [1]")
    assert mc(f"{command} --allow renaming").code == 12


def test_a_history_stays_a_history_under_a_pattern(mc: Mc) -> None:
    write_history("0 ok add 1, 0 ok read [1], 1 ok read [1]")
    command = f"classify history.edn {RELIABLE} --broadcast add --message-key value --deliver"
    assert mc(f"{command} read").code == 0
    assert "MC832" in mc(f"{command} reed").flat


def test_a_history_is_classified_alone(mc: Mc) -> None:
    for path in ("history.edn", "history.txt"):
        write_history("0 ok broadcast 1, 0 ok read [1]", path)
    assert "`history.edn` is a whole run" in mc("classify .").flat


def test_batches_are_not_taken_for_sets(mc: Mc) -> None:
    write_history("0 ok broadcast 1, 0 ok poll [1], 0 ok poll [1]")
    done = mc("classify history.edn --deliver poll --promises no_duplication")
    assert (done.code, "--map" in done.flat) == (2, True)


@pytest.mark.parametrize(("last", "code"), [("[3]", 0), ("[2 3]", 12)])
def test_a_mapped_call_may_give_several_events(last: str, code: int, mc: Mc) -> None:
    sends = "0 ok send 1, 0 ok send 2, 0 info send 3, 2 fail send 4, 2 info send 5"
    write_history(f"{sends}, 1 ok poll [1 2], 1 ok poll {last}, 1 info poll nil")
    Path("calls.py").write_text(
        "from modelcheck.logs import Log, step\nlog = Log()\n"
        "@log.call\ndef send(value: int):\n    return step('broadcast', value)\n"
        "@log.call\ndef poll(result: list[int]):\n"
        "    return [step('deliver', message) for message in result]\n"
    )
    options = "--map calls.py --senders 0,2 --promises exactly_once,no_creation,fifo --complete"
    done = mc(f"classify history.edn {options}")
    assert done.code == code, done.flat
    assert "does not apply" in mc(f"classify history.edn {options} --sender-key from").flat


def test_split_key_declares_that_the_values_of_a_history_are_pairs(mc: Mc) -> None:
    write_history("0 ok write [0 4], 0 ok write [1 5]")
    Path("cell.py").write_text(
        "class Cell:\n    def __init__(self) -> None:\n        self.held = 0\n"
        "    def write(self, value: int) -> None:\n        self.held = value\n"
    )
    assert mc("conform cell.py history.edn --split key").code == 0
    assert mc("conform cell.py history.edn").code == 2
    Path("a.jsonl").write_text('{"event": "write", "value": 1, "attributes": {"db.key": 1}}\n')
    assert mc("conform cell.py a.jsonl --split attributes.db.key").code == 0


@pytest.mark.parametrize("message_key", ["span.attributes.message.id", "id"])
def test_every_option_finds_a_key_with_dots(message_key: str, mc: Mc) -> None:
    with Path("a.jsonl").open("w") as file:
        for event, service in (("broadcast", "shop"), ("deliver", "billing")):
            for part in (0, 1):
                attributes = {"message.id": "m", "service.name": service, "partition.id": part}
                record = {"event": event, "id": "m", "span.attributes": attributes}
                print(json.dumps(record), file=file)
    command = (
        f"classify a.jsonl --message-key {message_key} --process-key span.attributes.service.name "
        "--split span.attributes.partition.id --senders shop --promises exactly_once --complete"
    )
    assert mc(command).code == 0


def test_the_order_of_keys_in_a_message_of_a_history_does_not_matter(mc: Mc) -> None:
    one, other = "{:a 1 :b 2}", "{:b 2 :a 1}"
    write_history(f"0 ok read [], 1 info broadcast {one}, 0 ok read [{other}]")
    assert mc("classify history.edn --crashed 1 --promises no_creation").code == 0
    write_history(
        f"0 ok broadcast {one}, 0 ok read [{one}], 1 ok read [{one} {other}], 1 ok read [{one}]"
    )
    assert mc(f"classify history.edn {RELIABLE}").code == 12
