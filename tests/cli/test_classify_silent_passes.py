"""`mc classify LOG` on logs that could pass a broken promise.  Expectations follow the manual."""

from __future__ import annotations

import json
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.fixtures import Mc, Write

from modelcheck.commands.classify.logs import classify_logs
from modelcheck.conformance.request import ClassifyRequest

if TYPE_CHECKING:
    from collections.abc import Callable

    Classify = Callable[[str, str], tuple[int, str]]

EVENTS = {"!": "broadcast message", "?": "propose value", "=": "decide value"}


def line(word: str) -> str:
    """Return logfmt for `!x,p=1`: a sign of `EVENTS` or none to deliver, a value, and more text."""
    text = word.lstrip("".join(EVENTS)).replace(",", " ")
    return f"event={EVENTS.get(word[0], 'deliver message')}={text}\n"


@pytest.fixture
def mc_classify(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Classify:
    monkeypatch.chdir(tmp_path)
    Path("logs").mkdir()

    def call(log: str, options: str) -> tuple[int, str]:
        for name, *words in map(str.split, log.split(";")):
            write(f"logs/{name}.log", "".join(map(line, words)))
        senders = ["--senders", "s*"] if log.startswith("s") else []
        done = mc("classify logs", *senders, "--promises", *options.split())
        return done.code, done.flat

    return call


KILLED = "at_least_once --complete --crashed s"
CRASHES = [
    ("s !1 !2 !3 !4 !5; a 1 4", KILLED, 12, "at_least_once promised, 2 messages"),
    ("s !1 !2 !3; a 1 3", KILLED, 12, "holds validity"),
    ("s !1 !2 !3; a 1 3", "exactly_once --complete --crashed s", 12, "exactly_once is broken"),
    ("s !1 !2 !3; a 1 3", "validity --complete --crashed s", 0, ""),
    ("s !1 !2 !3; a 1 3", "at_least_once --crashed s", 0, "at_least_once is undecided"),
    ("s !1 !2 !3; a 1", KILLED, 0, "at_least_once is kept"),
    ("s !1 !2 !3; a 1", f"{KILLED} --quiet", 0, "--crashed excuses 2 undelivered messages"),
    ("s !1 !2 !3; a 1", f"{KILLED} --json", 0, '"excused":'),
    ("s !1; a 1; b", KILLED, 12, "b has not"),
    ("s !1 !2 !3; a 1; b 2", f"{KILLED},b --group a,b", 0, "excuses 1 undelivered message"),
    ("s !1 !2 !3; a 1; b 3", f"{KILLED},b --group a,b", 12, 'broadcast "2"'),
    ("s !1 !2 !1; a 1", KILLED, 0, "excuses 1"),
    ("s !1 !2 !1; a 2", KILLED, 12, 'broadcast "1"'),
    ("s !1,p=0 !1,p=1; a 1,p=1", f"{KILLED} --split p", 12, "with p"),
    ("s !1 !2 !3; a 2,p=1", f"{KILLED} --split p", 12, "excuses 1"),
    ("s !1,topic=u !2,topic=t; a 2", f"{KILLED} --subscribe a=t", 0, "is kept"),
]
DESTINATIONS = [
    ("s !1,to=x !2,to=y; a 2 1", "fifo_order", 12, "`to` is not read as destinations"),
    ("s !1,to=x !2,to=y; a 1 2", "exactly_once,fifo_order --complete", 0, "is kept"),
    ("s !1,to=x !2,to=y; a 1", "at_least_once --complete", 12, "a has not"),
    ('s !1,to={"name":"x"}; a 1', "at_least_once --complete", 0, "is kept"),
    ("s !1,to=x; a 1", "no_creation", 14, "`to`"),
    ("s !1,to=a !2,to=x; a 1", "at_least_once --complete", 12, "x has not"),
    ("s !1,to=g !2,to=h; a 1,q=g; b 2,q=h", "validity --complete --group-key q", 0, ""),
    ("s !1,to=a !2,to=b !3,to=a; a 1 2 3; b 1 2", "at_least_once --complete", 14, "--map"),
    # The destination has no log, and another process may have got its messages.
    ("s !1,to=b !2,to=b; a 1 2", "at_least_once --complete", 14, "an empty file"),
    ("s !1,to=b !2,to=b; a 2 1", "fifo_order", 12, '"2" before "1"'),
    ("s !1,to=b !2,to=b; a 1 2; b", "at_least_once --complete", 12, "b has not"),
    ('s !1,to=["b","c"]; a 1', "at_least_once --complete", 14, "an empty file"),
    ("s !1,to=w2 !2,to=w3; w1 1 2", "at_least_once --complete", 12, "w2 has not"),
    ("s !1,to=b !2; a 2", "at_least_once --complete", 12, "an empty file"),
    ("s !1,to=b !2; a 2", "at_least_once --complete --crashed b", 0, "is kept"),
    ("s !1,to=b !2,to=c; a 1 2", "validity --complete --crashed b", 12, "c has not"),
    ("s !1,to=None !2,to=None; a 1 2", "no_creation,validity --complete", 0, ""),
    # The payload is often the name of the consumer, which skips 2.
    ("s !1,to=a !2,to=x !3,to=a !4,to=a !5,to=y; a 1 3 4 5", "fifo_order", 14, "--map"),
]
PARTITIONS = [
    ("s !1 !2 !3; a 2,p=1 1,p=0 3,p=0", "exactly_once,fifo_order --complete", 0, "is kept"),
    ("s !1,p=null !2,p=-1; a 2,p=1 1,p=0", "exactly_once,fifo_order --complete", 0, "is kept"),
    ("s !1 !1,p=0 !2 !2,p=1; a 2,p=1 1,p=0", "exactly_once --complete", 0, "is kept"),
    ("s !1 !2; a 2,p=0 1,p=0", "fifo_order", 12, '"2" before "1"'),
    ("s !1 !2; a 2,p=0", "at_least_once --complete", 12, "a has not"),
    ("s !1 !2; a 2,p=0", "fifo_order --complete", 14, "has no `p`"),
    ("s !1 !2; a 2,p=0", "causal_order", 14, "has no `p`"),
    ("s !1 !2 !3; a 2,p=0 3,p=0", "at_most_once,fifo_with_gaps", 0, ""),
    ("s !1 !2 !3; a 1,p=0 2,p=0", "fifo_order", 0, ""),
    ("s !1; a 1,p=0 1,p=1", "at_most_once", 12, "twice"),
    ("s !1; a 1,p=0; b 1,p=1", "at_most_once --group a,b", 12, "twice"),
    ("s !1 !2; a 1,p=0 2,p=0; b 2,p=1 1,p=1", "fifo_with_gaps", 12, "b delivered"),
    ("s !x !y !z; a x,p=0 z,p=0 b'y',p=0", "fifo_with_gaps", 14, "--map"),
    ("s !1,topic=t !2,topic=t; a 1,p=0", "validity --complete --subscribe a=t", 12, "a has not"),
    ("s !1; a 1,p=0", "validity --subscribe a=0", 2, "--topic-key"),
    ("s !1,p=0; a 1", "validity", 2, "MC822"),
]
UNQUOTED = [
    ("a ?set,x=1 =set,x=1; b ?set,x=2 =set,x=2", "agreement", 14, "quote"),
    ("a ?set,timeout=1 =set,timeout=1; b =set,timeout=2", "agreement", 14, "quote"),
    ("a ?yes,id=a =yes,id=a; b ?yes,id=b =yes,id=b", "agreement", 0, ""),
    ("a =set,x=1; b =set,x=2", "agreement", 14, "quote"),
    ("a ?set,x=1 =set,x=1; b ?set,y=1 =set,y=1", "agreement", 14, "quote"),
    ("a ?set,x=1 =set,x=2; b =set,x=2", "validity", 14, "quote"),
    ("a ?set,x=1 =set,x=1; b ?set,x=2 =set,x=1", "agreement,validity", 0, ""),
    ('a ?"set",x=1 ="set",x=1; b ="set",x=2', "agreement", 0, ""),
    ("a ?yes,node=1 =yes,node=1; b ?yes,node=2 =yes,node=2", "agreement", 0, ""),
    ("a ?yes =yes,votes=2; b ?yes =yes,votes=3", "agreement", 0, ""),
    ("a x,first x,again", "at_most_once", 14, "quote"),
    ("s !x,sent; a x,first x,again", "at_most_once", 14, "quote"),
    ("s !x,first !x,again; a x,first x,again", "at_most_once", 14, "quote"),
    ("s !buy,tea !buy,jam; a buy,tea buy,jam", "exactly_once --complete", 0, ""),
    ("a order,1 order,2", "at_most_once", 0, ""),
    ("a ?noop =set,x=1; b =set,x=2", "agreement", 14, "quote"),
    ("s !hello,lamport=1; a hello,lamport=2; b hello,lamport=5", "exactly_once --complete", 0, ""),
    ("s !tea,redelivered=0; a tea,redelivered=0 tea,redelivered=1", "at_least_once", 0, ""),
]
BY_USER = "exactly_once --complete --message-key user"
ORDERS = "s !1,user=u,n=1 !1,user=u,n=2; a 1,user=u,n=2"
OTHERS = [
    (ORDERS, BY_USER, 14, "--message-key n"),
    (ORDERS, f"{BY_USER} --attempt-key n", 0, "is kept"),
    (ORDERS.replace("n=", "attempt="), BY_USER, 0, "is kept"),
    ("s !1,id=7,offset=1 !1,id=7,offset=2; a 1,id=7,offset=2", "validity --message-key id", 0, ""),
    ("s1 !1; s2 !2; a1 1; a2 2", "exactly_once --complete --group a*", 0, "s2 (sender)"),
    ("s !1; a 1; b1; b2", "validity --complete --crashed b?", 0, "b2 (crashed)"),
    ("s !1; a 1", "validity --crashed b*", 2, "MC832"),
    ("s !1; a[1] 1; a1", "validity --complete --crashed a[1]", 12, "a1 has not"),
    ("s !1; a[1] 1; a1", "validity --complete --group g=a[1]", 12, "a1 has not"),
    ("s !1,topic=t !2,topic=u; a[1] 1; a1 1", "validity --complete --subscribe a[1]=t", 12, "a1"),
    ("s !1 !2; a 1; b 2", "fifo_order --group a,b", 0, "between the members of a group"),
]


@pytest.mark.parametrize(
    ("log", "options", "code", "text"),
    [
        *CRASHES,
        *DESTINATIONS,
        *((log, f"{options} --split p", code, text) for log, options, code, text in PARTITIONS),
        *UNQUOTED,
        *OTHERS,
    ],
)
def test_a_promise_has_its_exit_code_and_cause(
    log: str, options: str, code: int, text: str, mc_classify: Classify
) -> None:
    found, printed = mc_classify(log, options)
    assert found == code, printed
    assert text in printed


@pytest.mark.parametrize(
    ("identifier", "key", "code"),
    [
        *(("order", key, 0) for key in ("timestamp", "sentAt", "ts_ms", "attempt", "redelivered")),
        *(("order", key, 0) for key in ("offset", "trace_id", "traceparent", "stream_seq")),
        ("order_id", "request_id", 0),
        ("user", "request_id", 14),
        ("user_id", "order_id", 14),
        ("user", "format", 14),
    ],
)
@pytest.mark.parametrize("value", ["7", "tea"])
def test_a_retry_may_differ_only_in_the_keys_of_a_transmission(
    identifier: str, key: str, code: int, value: str, mc_classify: Classify
) -> None:
    first, second = (f"0,{identifier}={value},{key}={number}" for number in (1, 2))
    log = f"s !{first} !{second}; a {first} {second}"
    assert mc_classify(log, f"at_least_once --complete --message-key {identifier}")[0] == code


def test_json_counts_the_excused_messages(mc_classify: Classify) -> None:
    _, printed = mc_classify("s !1 !2 !3 !4; a 2", f"{KILLED} --json")
    [history] = json.loads(printed)["histories"]
    assert (history["guarantees"]["at_least_once"]["missing"], history["excused"]) == (1, 2)


@pytest.mark.parametrize(("key", "code"), [("n", 14), ("attempt", 0)])
def test_a_mapping_does_not_turn_distinct_messages_into_retries(
    key: str, code: int, mc_classify: Classify
) -> None:
    Path("by_user.py").write_text(
        "from modelcheck.logs import Log, step\nlog = Log()\n"
        "@log.event\ndef broadcast(user):\n    return step('broadcast', user)\n"
        "@log.event\ndef deliver(user):\n    return step('deliver', user)\n"
    )
    log = ORDERS.replace("n=", f"{key}=")
    assert mc_classify(log, "exactly_once --complete --map by_user.py")[0] == code


# From docs/reference/guarantee-definitions.md, each from the strongest to the weakest.
CHAINS = [
    ("causal_order", "fifo_order", "fifo_with_gaps"),
    ("total_order", "pairwise_total_order"),
    ("global_order", "pairwise_total_order"),
    ("uniform_total_order", "pairwise_total_order"),
    ("uniform_agreement", "agreement"),
    ("at_least_once", "validity"),
]


@st.composite
def logs_with_options(draw: st.DrawFn) -> tuple[list[dict[str, object]], dict[str, object]]:
    process, topic = st.sampled_from("abcs"), st.sampled_from("tu")
    to = draw(st.sampled_from([st.none(), st.lists(process, min_size=1), st.just("account")]))
    lines: list[dict[str, object]] = [{"process": name, "event": "start"} for name in "abcs"]
    deliveries: list[dict[str, object]] = []
    for message in range(draw(st.integers(2, 4))):
        keys = {"message": message, "topic": draw(topic), "part": draw(st.integers(0, 1))}
        sent = {"process": draw(st.sampled_from("ssa")), "event": "broadcast", "to": draw(to)}
        unknown = {"part": None} if draw(st.booleans()) else {}
        lines += [sent | keys | unknown] * draw(st.sampled_from([1, 1, 1, 2, 0]))
        takers = draw(st.lists(st.sampled_from("abc"), max_size=4))
        deliveries += ({"process": name, "event": "deliver"} | keys for name in takers)
    for delivery in draw(st.permutations(deliveries)):
        lines.insert(len(lines) - draw(st.integers(0, 2)), delivery)
    choices = {
        "promises": [(), ("exactly_once",), ("causal_order", "total_order")],
        "is_complete": [True, False],
        "crashed": [(), ("s",), ("a",), ("[bs]",)],
        "senders": [("s",), ()],
        "split": [None, "part", "topic"],
        "groups": [(), (("g", ("a", "b")),)],
        "subscriptions": [(), (("c", ("t",)),), (("[ab]", ("u",)),)],
    }
    return lines, {name: draw(st.sampled_from(values)) for name, values in choices.items()}


@pytest.mark.thorough
def test_no_guarantee_holds_while_one_that_it_implies_is_violated() -> None:
    @settings(max_examples=600, derandomize=True, deadline=None, database=None)
    @given(logs_with_options())
    def check(example) -> None:
        lines, options = example
        with TemporaryDirectory() as folder:
            path = Path(folder, "run.jsonl")
            path.write_text("".join(f"{json.dumps(each)}\n" for each in lines))
            result = classify_logs(ClassifyRequest((str(path),), **options))
        for history in result.histories:
            for chain in CHAINS:
                found = [history.guarantees[it].verdict for it in chain if it in history.guarantees]
                if "holds" in found:
                    assert "violated" not in found[found.index("holds") :], chain

    check()


@pytest.mark.parametrize(
    "form",
    [
        'INFO got %d {"is": %s}',
        'INFO got %d {"n": 1} %s',
        'INFO got %d is=%s x="a',
        "INFO got %d [%s] n=1",
        "INFO got %d is=%s is=done",
        'INFO got %d {"is": "%s", "is": "done"}',
        '{"msg": "got %d is=%s", "is": "done"}',
    ],
)
def test_strict_compares_the_arguments_that_no_key_keeps(
    form: str, tmp_path: Path, mc: Mc, write: Write
) -> None:
    def exit_code(second: str, *options: str) -> int:
        write("w.log", f"{form % (1, 'stored')}\n{form % (2, second)}\n")
        patterns = "--broadcast", "sent {message}", "--deliver", "got {message}"
        command = "classify --senders p --complete --strict --promises exactly_once"
        return mc(command, str(tmp_path), *patterns, *options).code

    write("p.log", "INFO sent 1\nINFO sent 2\n")
    assert exit_code("stored") == 0
    assert exit_code("dropped") == 14
    assert exit_code("dropped", "--ignore-key", "other-text") == 0
    assert exit_code("dropped", "--ignore", "other-text=*dropped*") == 12


@pytest.mark.parametrize(
    ("first", "second", "quoted"),
    [
        ("[billing.card]", "[billing.bank]", "`[billing.card]` (1), `[billing.bank]` (1)"),
        ("", "[dropped]", "(none) (1), `[dropped]` (1)"),
        ("[billing]", "[billing]", None),
    ],
)
def test_strict_quotes_both_tags_that_differ(first, second, quoted, tmp_path, mc, write):
    write("p.log", "INFO sent 1\nINFO sent 2\n")
    write("w.log", f"INFO got 1 {first} currency=EUR\nINFO got 2 {second} currency=EUR\n")
    patterns = "--broadcast", "sent {message}", "--deliver", "got {message}"
    command = "classify --senders p --complete --strict --promises exactly_once"
    done = mc(command, str(tmp_path), *patterns)
    assert done.code == (14 if quoted else 0)
    assert not quoted or f"despite the text {quoted}" in done.flat


def test_each_file_may_name_its_own_logger_before_the_arguments(tmp_path, mc, write):
    write("p.log", "INFO sent 1\nINFO sent 2\n")
    for name in "ab":
        write(f"{name}.log", f"INFO got 1 [app.{name}] n=1\nINFO got 2 [app.{name}] n=1\n")
    patterns = "--broadcast", "sent {message}", "--deliver", "got {message}"
    command = "classify --senders p --complete --strict --promises exactly_once"
    assert mc(command, tmp_path, *patterns).code == 0
