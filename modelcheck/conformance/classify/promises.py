"""Interpret `--promises`: the guarantees whose violation makes `mc classify` fail.

A promise may be spelt loosely, as `FIFO` for `fifo_order`.  It may also be an *alias* from the
vocabulary of message queues: `exactly_once` stands for `no_duplication` and `validity`.  The
verdicts on the promises decide the exit code:

    violated      the run broke it                       `SAFETY`
    vacuous       the log cannot decide it               `UNREACHED`
    outstanding   only further events could satisfy it   `HOLDS`
    holds         the run kept it                        `HOLDS`

A log has a `History`, with its verdicts, for each *kind* of events in it: broadcast or consensus.
An *output* is a delivery or a decision.

`fifo`, `causal` and `total` are short for the orders, and `-` may stand for `_`.

Tests: `tests/cli/test_classify_logs.py` and `tests/cli/test_classify_queues.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from modelcheck.conformance.classify import (
    broadcast,
    consensus,
)
from modelcheck.conformance.classify.errors import check_names
from modelcheck.conformance.classify.history import (
    History,
)
from modelcheck.conformance.classify.run import (
    EQUAL_MESSAGES,
    Run,
    Sequences,
    inputs_of,
)
from modelcheck.source.exit_codes import ExitCode

_JUDGES: Final = {"broadcast": broadcast.judge_broadcast, "consensus": consensus.judge_consensus}
_SHORT_NAMES: Final = {"fifo": "fifo_order", "causal": "causal_order", "total": "total_order"}
_ALIASES: Final = {
    "at_most_once": ("no_duplication",),
    "at_least_once": ("validity",),
    "exactly_once": ("no_duplication", "validity"),
}
_ALIASES_AFTER_CRASH: Final = _ALIASES | {
    "at_least_once": ("at_least_once",),
    "exactly_once": ("no_duplication", "at_least_once"),
}
"""Unlike `validity`, a queue's promise does not end when the sender crashes."""


def normalise(promises: Iterable[str]) -> tuple[str, ...]:
    """Return the promises in the spelling that the other functions here expect."""
    spelt = (name.lower().replace("-", "_") for name in promises)
    return tuple(_SHORT_NAMES.get(name, name) for name in spelt)


def forbid_duplicates(promises: Iterable[str]) -> bool:
    return "no_duplication" in expand_aliases(promises, _ALIASES)


def check_known(promises: Sequence[str], kinds: Sequence[str]) -> None:
    """Reject a promise that no abstraction in the log has."""
    # A judge returns a verdict for each of its guarantees, so judging an empty run lists them.
    guarantees = {name: None for kind in kinds or _JUDGES for name in _JUDGES[kind](Run({}))}
    aliases = [*_ALIASES] if "no_duplication" in guarantees else []
    check_names("--promises", promises, "guarantee", [*guarantees, *aliases])


def alias_meanings(
    promises: Iterable[str], sequences: Sequences, crashed: Iterable[str]
) -> Mapping[str, Sequence[str]]:
    """Return what each promised alias means, given each process's broadcasts and deliveries."""
    has_crashed_sender = any(inputs_of(sequences.get(process, ())) for process in crashed)
    meanings = _ALIASES_AFTER_CRASH if has_crashed_sender else _ALIASES
    return {name: meanings[name] for name in promises if name in meanings}


def expand_aliases(
    promises: Iterable[str], aliases: Mapping[str, Sequence[str]]
) -> tuple[str, ...]:
    names = (name for promise in promises for name in aliases.get(promise, (promise,)))
    return tuple(dict.fromkeys(names))


def exit_code(histories: Sequence[History], promises: Collection[str]) -> ExitCode:
    """Pass only a log that has an output, and no promise that is violated, vacuous or misread.

    An `outstanding` promise passes here.  `assumptions.undecided` makes it stop `--strict`.
    """
    promised = {
        history.guarantees[name].verdict
        for history in histories
        for name in history.guarantees.keys() & promises
    }
    if "violated" in promised:
        return ExitCode.SAFETY
    if any(each.misreading and each.guarantees.keys() & promises for each in histories):
        return ExitCode.UNREACHED
    has_output = any(_has_output(history) for history in histories)
    return ExitCode.HOLDS if has_output and "vacuous" not in promised else ExitCode.UNREACHED


def _has_output(history: History) -> bool:
    # This guarantee is vacuous if there is no delivery or no decision, but also if equal
    # messages were counted as distinct.  In that case there are outputs.
    once = history.guarantees["integrity" if history.kind == "consensus" else "no_duplication"]
    return once.verdict != "vacuous" or once.reason == EQUAL_MESSAGES
