"""`mc classify` on IDs of several keys or words, on transcripts, and its advice on them."""

from __future__ import annotations

import pytest

TOPICS = (
    "--broadcast 'sent {message} to {topic}' --deliver 'got {message} from {sender} at {topic}' "
    "--senders a --subscribe b=b --subscribe c=c --promises causal"
)
OVERTAKEN = {
    "a": "sent 1 to c;sent 1 to b",
    "b": "got 1 from a at b;sent 1 to c",
    "c": "got 1 from b at c;got 1 from a at c",
}
ONCE = "--senders p --promises exactly_once"
PLAIN = f"--broadcast 'sent {{message}}' --deliver 'got {{message}}' {ONCE}"


@pytest.fixture
def mc_classify(tmp_path, monkeypatch, mc, write):
    monkeypatch.chdir(tmp_path)

    def classify(options: str, **files: str) -> tuple[int, str]:
        for name, lines in files.items():
            write(f"{name}.log", lines.replace(";", "\n") + "\n")
        done = mc(f"classify . --complete --strict {options}")
        return done.code, done.flat

    return classify


def test_the_advice_on_numbers_per_channel_keeps_the_causal_check(mc_classify):
    assert "--message-key message,topic" in mc_classify(TOPICS, **OVERTAKEN)[1]
    options = f"{TOPICS} --message-key message,topic"
    assert mc_classify(options)[0] == 12
    assert mc_classify(options, c="got 1 from a at c;got 1 from b at c")[0] == 0


def test_a_split_keeps_the_sender_and_says_what_it_does_not_compare(mc_classify):
    assert (
        "judged only within each `topic`" in mc_classify(f"{TOPICS} --split topic", **OVERTAKEN)[1]
    )


def test_the_advice_on_a_repeated_id_names_the_destination(mc_classify):
    output = mc_classify(PLAIN, p="sent 1 to=a;sent 1 to=b", a="got 1", b="got 1")[1]
    assert "--message-key message,to" in output
    assert mc_classify(f"{PLAIN} --message-key message,to")[0] == 0


@pytest.mark.parametrize(
    ("got", "code"), [("a:b/c", 0), ("a/b:c", 12), ("a:b/c;got a:b twice/c", 2)]
)
def test_the_parts_of_an_id_stay_apart_and_are_single_words(mc_classify, got, code):
    options = f"--broadcast 'sent {{x}}/{{y}}' --deliver 'got {{x}}/{{y}}' {ONCE} --message-key x,y"
    assert mc_classify(options, p="sent a:b/c", a=f"got {got}")[0] == code


def test_a_remark_after_a_part_of_an_id_does_not_hide_a_duplicate(mc_classify):
    options, got = f"{ONCE} --message-key x,y", "event=deliver x=1 y=2"
    assert mc_classify(options, p="event=broadcast x=1 y=2", a=got)[0] == 0
    assert mc_classify(options, a=f"{got};{got} again")[0] == 2


def test_messages_without_an_id_are_counted_per_channel(mc_classify):
    options = f"--broadcast 'serve {{to}}' --deliver 'token of {{sender}}' {ONCE}"
    advice = "--message-key sender,to --allow equal-messages"
    assert advice in mc_classify(options, p="serve a;serve a", a="token of p")[1]
    assert mc_classify(f"{options} {advice}")[0] == 12
    assert mc_classify(f"{options} {advice}", a="token of p;token of p")[0] == 0


@pytest.mark.parametrize("capture", ["[{message}]", "[{message...}]", "{message...}"])
def test_a_delimited_id_may_have_several_words(mc_classify, capture):
    options = f"--broadcast 'sent {capture} to q' --deliver 'got {capture}' {ONCE}"
    assert (
        mc_classify(options, p="sent [a b] to q;sent [a c] to q", a="got [a b];got [a c]")[0] == 0
    )
    assert mc_classify(options, a="got [a b]")[0] == 12


def test_an_own_line_of_a_transcript_is_a_broadcast_and_a_delivery(mc_classify):
    line, chat = "'<{sender}> {message...}'", "<a> who is it;<b> me"
    options = f"--broadcast {line} --deliver {line} --promises exactly_once,causal"
    assert mc_classify(options, a=chat, b=chat, c=chat)[0] == 0
    assert mc_classify(options, c="<b> me;<a> who is it")[0] == 12
    assert mc_classify(options, c="<a> who is it")[0] == 12
    assert mc_classify(options, c=f"{chat};<cyd> lost")[0] == 2


def test_one_glob_dismisses_near_misses_that_differ_in_their_payload(mc_classify):
    options = PLAIN.replace("sent {message}", "sent {message} to q")
    others = ";".join(f"sent {word} to r" for word in "abcdefghijk")
    assert mc_classify(options, p=f"sent 1 to q;{others}", a="got 1")[1].endswith(
        ": --ignore 'sent*to r'"
    )
    assert mc_classify(f"{options} --ignore 'sent*to r'")[0] == 0


def test_the_differing_numbers_of_a_pattern_are_one_warning(mc_classify):
    output = mc_classify(PLAIN, p="sent 1;sent 2", a="got 1 x 1 y 2;got 2 x 3 y 4")[1]
    assert output.count("warning") == 1
    assert output.endswith("--ignore-key x,y")


def test_a_violation_in_a_misread_log_is_conditional(mc_classify):
    assert (
        "seems misread; if it is not: not best-effort"
        in mc_classify(PLAIN, p="sent 1", a="got x")[1]
    )


def test_sends_to_one_process_get_a_hint(mc_classify):
    assert "`{to}`" in mc_classify(PLAIN, p="sent 1;sent 2", a="got 1", b="got 2")[1]


@pytest.mark.parametrize(("got", "code"), [("from=a:b message=c", 0), ("from=a message=b:c", 12)])
def test_a_colon_in_a_sender_does_not_join_it_to_the_message(mc_classify, got, code):
    lines = f"event=broadcast process=a:b message=c;event=deliver process=w {got}"
    options = "--sender-key from --senders a:b --promises validity"
    assert mc_classify(options, all=lines)[0] == code
