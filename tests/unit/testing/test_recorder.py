"""`Recorder` gives the verdicts and explanations of `mc classify`, at the lines of its callers."""

from __future__ import annotations

import json
import random
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from uuid import UUID

import pytest
from support.documents.doc_examples import DOCS, code_blocks

from modelcheck import CheckError
from modelcheck.cli.main import run as mc
from modelcheck.testing import Recorder, UnreachedWarning


def queue(*deliveries, **options):
    """Return a run in which `shop` sends 1 and 2, and each pair is a worker and its message."""
    run = Recorder(["w1", "w2"], senders="shop", **options)
    run.broadcast("shop", 1)
    run.broadcast("shop", 2)
    for worker, message in deliveries:
        run.deliver(worker, message)
    return run


def test_a_consumer_group_keeps_a_promise_together():
    queue(("w1", 1), ("w2", 2), groups={"mail": "w*"}).assert_promises("exactly_once")
    with pytest.raises(AssertionError, match="group mail delivered 1 twice"):
        queue(("w1", 1), ("w2", 1), groups={"mail": "w*"}).assert_promises("at_most_once")


def test_a_receiver_that_records_nothing_has_lost_its_messages_unless_it_crashed():
    run = queue(("w1", 1), ("w1", 2))
    with pytest.raises(AssertionError, match="shop broadcast 1, but w2 has not delivered it"):
        run.assert_promises("at_least_once")
    run.assert_promises("at_least_once", crashed="w2")


def test_a_run_can_be_checked_before_it_ends_and_then_go_on():
    run = queue(("w1", 1), ("w2", 1))
    with pytest.warns(UnreachedWarning, match="validity cannot fail") as caught:
        run.assert_promises("exactly_once", complete=False)
    assert caught[0].filename == __file__
    run.deliver("w1", 2)
    run.deliver("w2", 2)
    run.assert_promises("exactly_once", "fifo_order")


def test_a_run_that_tests_nothing_fails():
    run = Recorder("ann")
    with pytest.raises(AssertionError, match="nothing was recorded"):
        run.assert_promises("at_most_once")
    run.deliver("ann", 1)
    with pytest.raises(AssertionError, match="vacuous"):
        run.assert_promises("fifo_order")
    with pytest.raises(AssertionError, match="vacuous"):
        queue().assert_promises("at_most_once")
    with pytest.raises(AssertionError, match="seems misread"):
        queue(("w1", b"1"), ("w2", 1)).assert_promises("at_most_once")


def test_an_explanation_points_at_the_calls():
    run = Recorder(range(2))
    run.deliver(0, "first call")
    run.deliver(0, "first call")
    lines = run.classify().histories[0].lines["no_duplication"]
    source = Path(__file__).read_text(encoding="utf-8").splitlines()
    first = source.index('    run.deliver(0, "first call")') + 1
    assert [(Path(path).resolve(), line) for path, line in lines] == [
        (Path(__file__).resolve(), line) for line in (first, first + 1)
    ]


def test_a_message_is_copied_and_may_have_bytes_or_a_uuid():
    run, message = Recorder("ann"), {"id": UUID(int=1), "body": b"x"}
    run.broadcast("ann", message)
    run.deliver("ann", message)
    message["id"] = UUID(int=2)
    run.broadcast("ann", message)
    assert run.classify("at_least_once").exit_code == 12


@pytest.mark.parametrize(("process", "message"), [("w1", object()), (None, 1), ("w1", {(1,): 1})])
def test_an_invalid_event_fails_the_test_even_if_its_exception_is_swallowed(process, message):
    run = queue(("w1", 1), ("w2", 1))
    with pytest.raises(ValueError, match=r"test_recorder.py:\d+: cannot record `deliver`"):
        run.deliver(process, message)
    with pytest.raises(ValueError, match="cannot record `deliver`"):
        run.assert_promises("at_most_once")


@pytest.mark.parametrize(
    "arguments",
    [{"processes": []}, {"senders": [None]}, {"groups": ["w*"]}, {"subscriptions": {"w1": []}}],
)
def test_an_invalid_argument_is_named(arguments):
    with pytest.raises(ValueError, match=f"`{next(iter(arguments))}` is"):
        Recorder(**{"processes": "w1"} | arguments)


def test_an_unknown_name_is_an_error():
    with pytest.raises(CheckError, match="did you mean `exactly_once`"):
        queue(("w1", 1)).assert_promises("exactly_one")
    with pytest.raises(CheckError, match="`w3`"):
        queue(("w1", 1)).assert_promises("exactly_once", crashed="w3")


@pytest.mark.thorough
def test_threads_may_record_while_another_checks():
    run = Recorder(range(4))

    def work(process):
        for number in range(200):
            run.broadcast(process, (process, number), to=process)
            run.deliver(process, (process, number))
        assert run.classify("exactly_once", complete=False)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    run.assert_promises("exactly_once", "fifo_order")
    assert "1,600 events" in run.classify().report()


def random_run(rng):
    """Return a recorder's arguments, the same as options, and events with some faults."""
    workers, arguments, options = ["w1", "w2", "w3"], {}, []
    has_partitions, has_topics, has_destinations, has_group_key, has_shop, has_group = (
        rng.random() < 0.3 for _ in range(6)
    )
    if has_shop:
        arguments["senders"] = "shop"
        options.append("--senders=shop")
    if has_group and not has_group_key:
        arguments["groups"] = {"mail": "w[12]"}
        options.append("--group=mail=w[12]")
    if has_topics:
        arguments["subscriptions"] = {"w3": ["a*"]}
        options.append("--subscribe=w3=a*")
    events = []
    for message in range(rng.randint(1, 4)):
        both = {"message": message} | ({"partition": message % 2} if has_partitions else {})
        sent = {"topic": rng.choice(["a1", "b"])} if has_topics else {}
        sent |= {"to": rng.sample(workers, 2)} if has_destinations else {}
        events.append(("shop" if has_shop else rng.choice(workers), "broadcast", both | sent))
        for worker in sent.get("to", workers) if rng.random() < 0.8 else workers:
            taken = {"group": "x" if worker == "w1" else "y"} if has_group_key else {}
            for _ in range(rng.choices([0, 1, 2], [3, 12, 1])[0]):
                position = len(events) if rng.random() < 0.8 else rng.randint(0, len(events))
                events.insert(position, (worker, "deliver", both | taken))
    if has_partitions:
        options.append("--split=partition")
    if any("group" in fields for _, _, fields in events):
        options.append("--group-key=group")
    return arguments, options, events


def without_places(report):
    """Return the verdicts and explanations of a JSON report."""
    histories = json.loads(report)["histories"]
    for history in histories:
        notes = (note for note in history["notes"] if not note.startswith("no event of"))
        place_or_file_advice = r"^\S+:\d+: |; [^;]*--(map|\w+-key).*"
        history["notes"] = [re.sub(place_or_file_advice, "", note) for note in notes]
        for guarantee in history["guarantees"].values():
            for witness in guarantee["witnesses"]:  # Repeated calls share one source line.
                witness["lines"] = {line["event"] for line in witness["lines"]}
    return histories


@pytest.mark.thorough
@pytest.mark.parametrize("runs", [15, pytest.param(300, marks=pytest.mark.thorough)])
def test_it_agrees_with_mc_classify_on_generated_runs(runs, tmp_path, capsys):
    exit_codes = set()
    for seed in range(runs):
        rng, folder = random.Random(seed), tmp_path / str(seed)  # noqa: S311  # test data
        arguments, options, events = random_run(rng)
        logs = {"w1": "", "w2": "", "w3": ""}
        run = Recorder(list(logs), **arguments)
        for process, event, fields in events:
            getattr(run, event)(process, **fields)
            logs[process] = logs.get(process, "") + json.dumps({"event": event} | fields) + "\n"
        folder.mkdir()
        for process, text in logs.items():
            (folder / f"{process}.jsonl").write_text(text, encoding="utf-8")
        promise = rng.choice(["at_most_once", "exactly_once", "causal_order", "total_order"])
        complete, crashed = rng.random() < 0.5, rng.sample(sorted(logs), rng.randint(0, 1))
        options += [f"--promises={promise}", *(f"--crashed={name}" for name in crashed)]
        options += ["--message-key=message", "--topic-key=topic"]
        options += ["--complete"] if complete else []
        code = mc(["classify", str(folder), "--json", *options])
        result = run.classify(promise, complete=complete, crashed=crashed)
        report = capsys.readouterr().out
        if "not at a destination" in report:  # Only in a file may `to` be part of the payload.
            assert result.histories[0].verdicts["no_creation"] == "violated", seed
            continue
        assert result.exit_code == code, seed
        assert without_places(result.report("json")) == without_places(report)
        exit_codes.add(code)
    assert exit_codes >= {0, 12}


@pytest.mark.thorough
def test_importing_the_package_does_not_import_the_recorder():
    script = "import sys, modelcheck.testing; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", script], text=True).split()
    assert not [name for name in modules if re.match(r"modelcheck.*(recorder|conformance)", name)]


@pytest.fixture
def load_example(tmp_path, monkeypatch):
    """Return a function that imports the titled example of a page, with a replacement."""
    monkeypatch.chdir(tmp_path)

    def load(page, old="", new=""):
        text = page.read_text(encoding="utf-8")
        name, source = re.search(r'```python title="(.+?)"\n(.*?)```', text, re.DOTALL).groups()
        path = tmp_path / name
        path.write_text(source.replace(old, new), encoding="utf-8")
        module = module_from_spec(spec := spec_from_file_location(path.stem, path))
        monkeypatch.setitem(sys.modules, path.stem, module)
        spec.loader.exec_module(module)
        return module

    return load


def test_the_page_on_the_recorder_shows_what_its_test_prints(load_example):
    page = DOCS / "how-to" / "classify-logs.md"
    with pytest.raises(AssertionError) as caught:
        load_example(page).test_orders_are_billed_once_and_in_order()
    assert code_blocks(page, "text")[0] in str(caught.value)


def test_destinations_that_record_nothing_have_lost_their_messages():
    run = Recorder("w1", senders="shop")
    run.broadcast("shop", 1, to="audit")
    run.deliver("w1", 1)
    verdicts = run.classify().histories[0].verdicts
    assert (verdicts["validity"], verdicts["no_creation"]) == ("violated", "violated")
    assert "misread" not in run.classify().report()


@pytest.mark.parametrize("deliveries", [[("w1", 1)], [("w1", "1")], [("w1", 7), ("w2", 8)]])
def test_a_report_has_no_advice_for_files(deliveries):
    alone = Recorder("w1")
    alone.deliver("w1", 1)
    for run in (queue(*deliveries), alone):
        assert not re.search(r"--map|--\w+-key", run.classify("total_order").report())


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [({"message": None}, "`message`"), ({"to": b"w1"}, "`to`"), ({"topic": None}, "`topic`")],
)
def test_an_unusable_broadcast_is_rejected_where_it_is_made(arguments, problem):
    run = Recorder("w1", subscriptions={"w1": "a"})
    with pytest.raises(ValueError, match=problem):
        run.broadcast("w1", **{"message": 1, "topic": "a"} | arguments)


def test_two_senders_of_one_message_are_told_how_to_distinguish_it():
    run = queue(("w1", 1))
    run.broadcast("w2", 1)
    with pytest.raises(ValueError, match=r"already broadcast at .*make the sender"):
        run.classify()


def test_a_sender_may_send_nothing():
    run = Recorder("w1", senders=["shop-*", "admin"])
    run.broadcast("shop-1", 1)
    run.deliver("w1", 1)
    run.assert_promises("exactly_once")


def test_a_crashed_producer_is_excused_only_after_its_last_delivery_in_any_partition():
    run = Recorder("w1", senders="shop-*")
    for message in (1, 2, 3, 4):
        run.broadcast("shop-1", message)
    run.deliver("w1", 1, partition=0)
    run.deliver("w1", 3, partition=1)
    with pytest.raises(AssertionError, match="shop-1 broadcast 2") as caught:
        run.assert_promises("at_least_once", crashed="shop-*")
    assert max(map(len, str(caught.value).splitlines()[:8])) <= 70  # pytest adds a margin.
    run.deliver("w1", 2, partition=0)
    with pytest.warns(UnreachedWarning, match="excuses 1 undelivered message"):
        run.assert_promises("exactly_once", crashed="shop-*")


def test_messages_are_compared_as_json_values():
    run, messages = Recorder("w1", senders="shop"), [1, True, "1", b"1", [1], {"id": [1]}]
    for message in messages:
        run.broadcast("shop", message)
        run.deliver("w1", message)
    run.assert_promises("exactly_once", "fifo_order")
    run.deliver("w1", 1.0)
    assert run.classify("at_most_once").exit_code == 12
