"""Fuzz processes against real generators: `compare_processes.py --seed K --specs N`.

A seed gives the same programs on every machine. Each one that is rejected or disagrees is printed,
followed by a tally. The exit code is 1 if there was one, unless it only met one of
`DOCUMENTED_LIMITS`. With `--unwinding`, the programs have exceptions, `with` and faults, and
`--reduce NUMBER` minimises one that fails.

Not generated: temporal claims, strong fairness, `unfair=`, `Event`, `Condition`, `@contextmanager`,
and generator helpers that recurse, take a generator or come from another file. No program is proved
or exported.
"""

from __future__ import annotations

import argparse
import gc
import re
import sys
from collections import Counter
from contextlib import nullcontext
from functools import partial
from typing import Final
from unittest.mock import patch

from fuzz.processes import random_process_program
from fuzz.reduction import reduce_source
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.unwinding import CATCH_ALL, random_unwinding_program
from support.oracles.generator_tree import compare_engine, compare_expansion
from support.oracles.process_comparison import compare_with_generators

from modelcheck.loader.syntax.processes import steps
from modelcheck.source.diagnostic import SpecError

PYTHON_TIER_INTERVAL: Final = 7
NATIVE_INTERVAL: Final = 10
"""One program in so many also runs on the Python tier, or natively."""
ENGINE_INTERVAL: Final = 20
CHECKED_INTERVAL: Final = 40
"""With `--unwinding`, one in so many runs on an engine, or is also cross-checked."""
MAX_ENGINE_LINES: Final = 90
"""A longer program can take many seconds to load."""
GC_THRESHOLD: Final = 100_000
DOCUMENTED_LIMITS: Final = re.compile(
    "has a `finally` cannot be left by a jump here|expands to more than 30,000 statements"
    "|cannot evaluate this annotation: (.*by zero|tuple index out of range)"
)
"""The refusals of `docs/errors/MC380.md` and `MC208.md` that the generator cannot foresee."""


def failure_kind(error: Exception) -> str:
    if not isinstance(error, SpecError):
        return "different"
    is_expected = all(DOCUMENTED_LIMITS.search(each.message) for each in error.diagnostics)
    return "beyond a documented limit" if is_expected else "rejected"


def compare_unwinding(text: str, number: int) -> Counter[str]:
    """Compare a program as its number says; every third one is expanded into dispatch loops."""
    with patch.object(steps, "_COPY_BUDGET", 0) if number % 3 == 2 else nullcontext():
        return _compare_unwinding(text, number)


def _compare_unwinding(text: str, number: int) -> Counter[str]:
    if number % ENGINE_INTERVAL or text.count("\n") > MAX_ENGINE_LINES:
        return compare_expansion(text)
    return compare_engine(text, is_checked=number % CHECKED_INTERVAL == 0)


def reduce_failure(text: str, number: int) -> str:
    """Return a smaller program whose failure begins with the same words, and that failure."""

    def failure(candidate: str) -> str:
        try:
            compare_unwinding(candidate, number)
        except Exception as error:  # noqa: BLE001  # any exception is a failure
            return f"{type(error).__name__}: {error}"
        return ""

    def kind(candidate: str) -> list[str]:
        return re.findall("[A-Za-z]+", failure(candidate))[:4]

    # The oracle assumes that a process begins at "start", and that its last handler stays.
    needed = (
        r"-> Steps:\s+(try:\s+)?x = ",
        r"def timer.*\s+require|\A(?![\s\S]*def timer)",
        rf"except .*\s+{CATCH_ALL}",
    )
    patterns, expected = [each for each in needed if re.search(each, text)], kind(text)
    text = reduce_source(
        text, lambda new: all(re.search(each, new) for each in patterns) and kind(new) == expected
    )
    return f"{text}# {failure(text)}\n"


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare processes with real generators.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the program generator")
    parser.add_argument("--specs", type=int, default=1000, help="number of specs (default: 1000)")
    parser.add_argument("--unwinding", action="store_true", help="generate exceptions and faults")
    parser.add_argument("--reduce", type=int, metavar="NUMBER", help="minimise this such program")
    options = parser.parse_args(arguments)
    gc.set_threshold(GC_THRESHOLD)
    if options.reduce is not None:
        text = random_unwinding_program(RandomSource(seeded_randint(options.seed, options.reduce)))
        sys.stdout.write(reduce_failure(text, options.reduce))
        return 1
    tally: Counter[str] = Counter()
    for number in range(options.specs):
        draw = RandomSource(seeded_randint(options.seed, number))
        if options.unwinding:
            text = random_unwinding_program(draw)
            compare = partial(compare_unwinding, text, number)
        else:
            text = (program := random_process_program(draw)).text
            compare = partial(
                compare_with_generators,
                program,
                on_python_tier=number % PYTHON_TIER_INTERVAL == 0,
                natively=number % NATIVE_INTERVAL == 0,
            )
        try:
            tally += compare()
        except Exception as error:  # noqa: BLE001  # any exception is a failure to report
            tally[failure_kind(error)] += 1
            sys.stdout.write(f"{text}\nseed {options.seed}, spec {number}: {error!r}\n\n")
            sys.stdout.flush()
    summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
    sys.stdout.write(f"seed {options.seed}: {summary}\n")
    return 1 if tally["different"] or tally["rejected"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
