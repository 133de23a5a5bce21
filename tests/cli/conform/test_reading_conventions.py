"""PIDs in `process`, Jepsen's meaning of a history, and batches with a bad file."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors

REGISTER = """
class Register:
    def __init__(self) -> None:
        self.value = 0

    def read(self) -> int:
        return self.value

    def write(self, value: int) -> None:
        self.value = value

    def cas(self, old: int, new: int) -> bool:
        if self.value != old:
            return False
        self.value = new
        return True
"""
ONCE = "classify logs --promises at_most_once"
LOGGING = {"levelname": "INFO"}
STRUCTLOG = {"level": "info"}


@pytest.fixture(autouse=True)
def output_of(tmp_path, monkeypatch, mc, write):
    monkeypatch.chdir(tmp_path)
    Path("logs").mkdir()
    write("register.py", REGISTER)

    def command(arguments: str, code: int, *, has_stderr: bool = True) -> str:
        done = mc(*arguments.split())
        assert done.code == code, done.text
        return done.flat if has_stderr else done.out

    return command


def log(name: str, event: str, steps: list[tuple[object, str]], keys: dict[str, object]) -> None:
    records = ({"event": event, "process": who, "message": what, **keys} for who, what in steps)
    with Path("logs", f"{name}.log").open("a") as file:
        file.writelines(f"{json.dumps(record)}\n" for record in records)


def restart(pids: tuple[object, ...], keys: dict[str, object], files: str = "shop worker") -> None:
    """Log a worker that delivers `a` again under its second PID."""
    (shop, worker), (sender, first, second) = files.split(), pids
    log(shop, "broadcast", [(sender, "a"), (sender, "b")], keys)
    log(worker, "deliver", [(first, "a"), (second, "a"), (second, "b")], keys)


@pytest.mark.parametrize(
    ("pids", "keys"),
    [
        ((510, 520, 530), LOGGING),
        (("510", "520", "530"), LOGGING),
        ((1, 7, 20), {"levelno": 20}),
        ((5100, 5200, 5300), STRUCTLOG),
        (({"pid": 51}, {"pid": 52}, {"pid": 53}), {}),
        (({"id": 51, "name": "Main"}, {"id": 52, "name": "Main"}, {"id": 53, "name": "Main"}), {}),
    ],
)
def test_a_restarted_worker_is_one_process(output_of, pids, keys):
    restart(pids, keys)
    text = output_of(f"{ONCE} --senders shop --crashed worker", 12)
    assert "`process` is a PID" in text
    assert "worker restarts at logs/worker.log:2" in text
    output_of(f"{ONCE} --process-key process", 0)


@pytest.mark.parametrize(
    ("pids", "keys", "files"),
    [
        ((510, 520, 530), LOGGING, "all all"),
        ((7, 7, 8), LOGGING, "shop worker"),
        ((6, 7, 23), STRUCTLOG, "shop worker"),
        ((5100, 5200, 5300), {}, "shop worker"),
    ],
)
def test_numbers_that_may_be_a_restart_are_refused_with_both_options(output_of, pids, keys, files):
    restart(pids, keys, files)
    assert "looks like a PID" in output_of(ONCE, 2)
    output_of(f"{ONCE} --process-by-file", 12)


@pytest.mark.parametrize(
    ("pids", "keys", "files"),
    [
        ((0, 1, 2), LOGGING, "shop worker"),
        ((1, 2, 3), STRUCTLOG, "shop worker"),
        (("s", "v", "w"), LOGGING, "shop worker"),
        ((8000, 8001, 8002), {}, "all all"),
        ((8000, 8001, 8002), {**LOGGING, "sender": 8000}, "shop worker"),
    ],
)
def test_names_in_the_key_process_keep_their_meaning(output_of, pids, keys, files):
    restart(pids, keys, files)
    assert "PID" not in output_of(f"{ONCE} --senders {pids[0]}", 0)


def test_a_pid_after_the_prefix_of_a_logger_is_recognised(output_of):
    Path("logs/shop.log").write_text("INFO process=5100 event=broadcast message=a\n")
    lines = (f"INFO process={pid} event=deliver message=a\n" for pid in (5200, 5300))
    Path("logs/worker.log").write_text("".join(lines))
    output_of(f"{ONCE} --senders shop", 12)


def test_workers_that_append_to_one_file_stay_apart(output_of):
    log("shop", "broadcast", [(510, "a"), (510, "b")], LOGGING)
    log("workers", "deliver", [(520, "a"), (530, "a"), (520, "b"), (530, "b")], LOGGING)
    assert "is a process of its own" in output_of(f"{ONCE} --senders shop --crashed 520", 0)


def test_containers_with_pid_1_are_refused_until_they_are_named_by_file(output_of):
    restart((1, 1, 1), LOGGING)
    Path("by_file.py").write_text(
        "from modelcheck.logs import Log\nlog = Log(process_by_file=True)"
    )
    assert "--process-by-file" in output_of(ONCE, 2)
    assert "--process-by-file" in output_of("conform register.py logs", 2)
    output_of(f"{ONCE} --senders shop --process-by-file", 12)
    output_of(f"{ONCE} --senders shop --map by_file.py", 12)
    assert "cannot be both" in output_of(f"{ONCE} --process-by-file --process-key process", 2)


def test_the_prefix_names_containers_that_share_a_pid(output_of):
    record = {"process": 1, "message": "a", **LOGGING}
    steps = {"shop-1": "broadcast", "worker-1": "deliver", "worker-2": "deliver"}
    lines = (f"{name} | {json.dumps({'event': it, **record})}\n" for name, it in steps.items())
    Path("logs/all.log").write_text("".join(lines))
    output_of(f"{ONCE} --senders shop-1", 0)


def history(*calls: tuple[str, str, str, str]) -> str:
    """Format calls, each with its function, its two values and its completion."""
    return "".join(
        f"{{:process 0, :type :{kind}, :f :{name}, :value {value}}}\n"
        for name, before, after, end in calls
        for kind, value in (("invoke", before), (end, after))
    )


WRITE = ("write", "1", "1", "ok")
GOOD = history(WRITE, ("read", "nil", "1", "ok"))
STALE = history(WRITE, ("read", "nil", "0", "ok"))


def test_a_failed_call_had_no_effect_unless_failures_are_strict(output_of):
    failed = ("cas", "[1 2]", "[1 2]", "fail")
    Path("a.edn").write_text(history(WRITE, failed, ("read", "nil", "1", "ok")))
    Path("b.edn").write_text(history(WRITE, failed, ("read", "nil", "2", "ok")))
    Path("strict.py").write_text("from modelcheck.logs import Log\nlog = Log(strict_fail=True)")
    assert "give --strict-fail" in output_of("conform register.py a.edn", 0)
    assert "--log a.edn --strict-fail" in output_of("conform register.py a.edn --strict-fail", 12)
    output_of("conform register.py a.edn --map strict.py", 12)
    assert "b.edn:5 read" in output_of("conform register.py b.edn", 12)


@pytest.mark.parametrize(("before", "after", "code"), [(1, 1, 0), (5, 1, 0), (5, 5, 12)])
def test_a_read_ignores_the_value_of_its_invocation(output_of, before, after, code):
    Path("a.edn").write_text(history(WRITE, ("read", before, after, "ok")))
    output_of("conform register.py a.edn", code)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (", ", ",\n"),
        (" ", "\n"),
        (", ", "\n\n; a comment }\n"),
        ("}\n{", "\n} {\n"),
        ("}\n", "}\n; {:type :ok}\n#jepsen.history.Op\n"),
    ],
)
def test_the_layout_of_edn_has_no_meaning(output_of, old, new):
    for text, code, count in ((GOOD, 0, "explains 2 events"), (STALE, 12, "1 of 2 events")):
        Path("a.edn").write_text(f"[{text.strip().replace(old, new)}]\n")
        assert count in output_of("conform register.py a.edn", code)


def test_a_cut_map_does_not_swallow_the_next_operations(output_of):
    cut = "{:process 1, :type :invoke, :f :read, :value\n"
    Path("a.edn").write_text(f"{GOOD}{cut}{STALE}:time 7}}\n")
    assert "a.edn:5:1" in output_of("conform register.py a.edn", 2)


@pytest.mark.thorough
@pytest.mark.parametrize("bad", [f"{{:process 0, :ty\n{GOOD}", history(("swap", "1", "1", "ok"))])
def test_a_bad_history_does_not_stop_the_batch(output_of, bad):
    for name, text in {"a": bad, "b": GOOD, "c": STALE}.items():
        Path("logs", f"{name}.edn").write_text(text)
    text = output_of("conform register.py logs --report html -o report.html", 2)
    assert "refused logs/a.edn no verdict (MC8" in text
    assert all(f"logs/{name}.edn" in Path("report.html").read_text() for name in "abc")
    assert "3 logs: 1 conforms, 1 differs, 1 refused" in output_of("conform register.py logs", 2)
    lines = output_of("conform register.py logs --json", 2, has_stderr=False).splitlines()
    reports = [json.loads(line) for line in lines]
    assert [(it.get("conform") or it["log"], it["verdict"]) for it in reports] == [
        ("logs/a.edn", None),
        ("logs/b.edn", "conforms"),
        ("logs/c.edn", "differs"),
    ]
    assert not any(map(schema_errors, reports))


def test_a_log_gets_no_verdict_without_one_of_its_files(output_of):
    Path("logs/a.edn").write_text(GOOD)
    Path("logs/b.jsonl").write_text('{"event": "write", "value": 1}\n')
    Path("logs/c.jsonl").write_text('{"event": "wri\n{"event": "read"}\n')
    assert "2 logs: 1 conforms, 1 refused" in output_of("conform register.py logs", 2)
    assert "3 logs: 2 conform, 1 refused" in output_of("conform register.py logs --each", 2)
    Path("logs/a.edn").write_text('{"event": "write", "value": 2}\n')
    assert "conforms" not in output_of("conform register.py logs", 2)


@pytest.mark.parametrize("keys", [LOGGING, STRUCTLOG])
def test_a_restart_that_overlaps_its_predecessor_does_not_pass(output_of, keys):
    log("shop", "broadcast", [(5100, message) for message in "abcde"], keys)
    pids = (5200, 5200, 5300, 5200, 5300, 5300)
    log("worker", "deliver", [*zip(pids, "abccde", strict=True)], keys)
    assert "5300 could be another process, or 5200 after a restart" in output_of(ONCE, 2)
    output_of(f"{ONCE} --process-by-file", 12)


@pytest.mark.parametrize(
    ("pids", "files"), [((10, 20, 30), "shop workers"), ((11, 12, 25), "all all")]
)
def test_small_names_in_sequence_are_accepted_beside_the_keys_of_a_logger(output_of, pids, files):
    restart(pids, STRUCTLOG, files)
    output_of(ONCE, 0)


def test_a_consumer_that_follows_its_producer_in_one_file_is_no_restart(output_of):
    log("all", "broadcast", [(510, "a"), (510, "b")], LOGGING)
    log("all", "deliver", [(520, "a"), (520, "b")], LOGGING)
    output_of(f"{ONCE} --senders 510", 0)


def test_the_report_mentions_small_numbers_that_may_be_a_restart(output_of):
    restart((6, 7, 23), {})
    assert "if they are the PIDs of one, give --process-by-file" in output_of(ONCE, 0)


def test_a_history_of_failed_compare_and_sets_conforms_with_a_warning(output_of):
    failed = history(("cas", "[1 2]", "[1 2]", "fail"), ("read", "nil", "nil", "fail"))
    Path("a.edn").write_text(failed + history(("write", "1", "1", "info")))
    assert "warning no call succeeded, so nothing was tested" in output_of(
        "conform register.py a.edn", 0
    )
    Path("a.edn").write_text(failed)
    output_of("conform register.py a.edn --claims", 0)
    output_of("conform register.py a.edn --ignore cas", 14)
    Path("a.edn").write_text(failed + STALE)
    assert "warning" not in output_of("conform register.py a.edn --ignore read", 0)
    output_of("conform register.py a.edn --ignore read --ignore write", 14)
