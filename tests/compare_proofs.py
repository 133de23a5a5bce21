"""Look for proofs that the explorer refutes: `python tests/compare_proofs.py --seed K --specs N`.

Each spec is made up (`tests/made_up`).  Its claims are proved by induction over one step, false
ones as well: the explorer has no say in that.  Then it looks for runs that break them, at the size
that the proof is about, or at all small ones where it is about every size.  Of some specs lemmas
are found first, and pasted into the class.  The same seed gives the same specs on every machine.

With `--for-all`, only proofs for every size are compared; they have a record of their own.
With `--kept FILE`, what is found is kept there, and a call that was ended goes on where it was.
With `--write`, the record in `reports/` is written.  The exit code is 1 if a proof is refuted.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections import Counter
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import indent
from typing import Final

from fuzz import partial_operations, protocols, ranked_protocols, threshold_protocols
from fuzz.source import specs
from fuzz.source.draw import Pen, roll_of
from support.oracles import method_comparison as methods
from tabulate import tabulate

from modelcheck.commands.check import check
from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.loader import prepare_single_spec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.commands.proofs.manifest_proofs import reprove_claims
from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import lower
from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.claims import ClaimKind
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import Holds, Limits, Result, Violated
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.symbolic.first_order import induction
from modelcheck.symbolic.induction.k_induction import EVALUATION

REPORTS: Final = Path(__file__).parents[1] / "reports"
STATES: Final = 500
"""How many states the explorer looks at, of each size."""
FOUND: Final = 3
"""Of one spec in so many lemmas are found."""
_NO_HURRY: Final = 3600.0
_CLAIMS: Final = {ClaimKind.INVARIANT, ClaimKind.STEP_INVARIANT}


@dataclass(frozen=True)
class Family:
    """Specs that are made up in one way; `for_all` names the constants of which proofs are."""

    name: str
    make: Callable[[Pen], specs.MadeUp]
    sizes: tuple[RawParameters, ...]
    for_all: tuple[str, ...] = ()
    finds_for_all: bool = True
    """Whether lemmas are found for every size as well, or at the size that the text says."""


def _of_everything(pen: Pen) -> specs.MadeUp:
    """Make a spec up with anything that the language has, and more claims than others have."""
    while True:
        made = specs.written(pen)
        with TemporaryDirectory() as folder:
            path = Path(folder) / "made_up.py"
            path.write_text(made.text, encoding="utf-8")
            try:
                fields = lower(load_spec_file(path, {}), made.name).module.fields
            except SpecError:
                continue
        if sum(bit_width(each.type) for each in fields) <= methods.SMALL:
            return made


FAMILIES: Final = (
    Family(
        "protocols of single processes",
        protocols.protocol,
        tuple((("Proc", size),) for size in ("2", "1", "3")),
    ),
    Family(
        "protocols that count, proved for every N and F",
        threshold_protocols.counted,
        tuple((("N", str(n)), ("F", str(f))) for n in range(1, 4) for f in range(n + 1)),
        ("N", "F"),
    ),
    Family("anything that the language has", _of_everything, ((),)),
    Family(
        "protocols of processes and ranks, proved for every number of them",
        ranked_protocols.ranked,
        tuple(
            (("Proc", str(processes)), ("Rank", str(count)), ("QUORUM", str(quorum)))
            for processes in range(1, 4)
            for count in range(1, 4)
            for quorum in range(processes // 2 + 1, processes + 1)
        ),
        ("Proc", "Rank", "QUORUM"),
        finds_for_all=False,
    ),
    Family(
        "protocols with partial operations, proved for every number of processes",
        partial_operations.partial_protocol,
        tuple((("Proc", str(size)),) for size in range(1, 4)),
        ("Proc",),
        finds_for_all=False,
    ),
)


@dataclass(frozen=True)
class Suite:
    """A mix of families, and the page of `reports/` that records its results."""

    turns: tuple[int, ...]
    """The indexes of the families that specs are drawn from, in turn."""
    page: str
    title: str
    option: str
    notes: str
    finds_lemmas: bool

    def family(self, number: int) -> Family:
        """Return the family of the spec with this number."""
        return FAMILIES[self.turns[number % len(self.turns)]]

    @property
    def names(self) -> list[str]:
        """The names of its families."""
        return [FAMILIES[at].name for at in sorted(set(self.turns))]


MIXED: Final = Suite(
    (1, 0, 2, 3, 0),
    "proof_fuzzing.md",
    "Proofs of made-up specs, and what the explorer says of them",
    "",
    f"""\
- Of one spec in {FOUND} lemmas are searched for, as `mc prove --find` does, and pasted into the
  class. Every claim is then proved again from the text.

In made-up protocols a step mostly asks for what another one has done, so that many claims are true
only because of what was so before. Their fields are sets, dicts, records, lists, counters and
options; some steps choose, and some raise or leave a bound. `tests/made_up` makes them.
""",
    finds_lemmas=True,
)
FOR_ALL: Final = Suite(
    (*[4] * 47, 1, 1, 3),
    "for_all_proofs.md",
    "`mc prove --for-all` against the explorer, on generated specs",
    " --for-all",
    """\
- An internal error, such as a failed cross-check, counts as a refuted proof.

Protocols with partial operations have nested and emptied dicts, optional records, records beyond
their bounds, and choices inside short circuits. `tests/fuzz/partial_operations.py` generates them.
""",
    finds_lemmas=False,
)


def compared(suite: Suite, made: specs.MadeUp, folder: Path, number: int) -> Counter[str]:
    """Prove the claims of a spec, and look for runs that break them; count what came of it.

    Raises: `AssertionError` where a run breaks what is proved.
    """
    family, path = suite.family(number), folder / "made_up.py"
    path.write_text(made.text, encoding="utf-8")
    spec = f"{path}::{made.name}"
    size = () if family.for_all else family.sizes[number // len(suite.turns) % len(family.sizes)]
    told, found = Counter({"specs": 1}), frozenset[str]()
    if suite.finds_lemmas and number % FOUND == 1:
        of = family.for_all if family.finds_for_all else ()
        (outcome,) = prove_all(ProveRequest(spec, size, for_all=of, find=True))
        if isinstance(outcome, Outcome):
            lemmas = [*_methods(outcome)]
            path.write_text("\n\n".join([made.text.rstrip("\n"), *lemmas, ""]), encoding="utf-8")
            told["lemmas found"] += len(lemmas)
            found = _holding(outcome) if of == family.for_all else frozenset()
            told["claims proved from lemmas that were found"] += sum(
                bool(each.found) for each in outcome.result.proofs if each.name in found
            )
    results = {
        size: _explored(spec, size) for size in (family.sizes if family.for_all else (size,))
    }
    told["sizes explored"] = len(results)
    told["states"] = sum(each.figures.distinct for each in results.values())
    claims = [each for each in next(iter(results.values())).properties if each.kind in _CLAIMS]
    names = {*(each.name for each in claims), EVALUATION}
    try:
        shown = found | reprove_claims(
            prepare_single_spec(spec, size), sorted(names), _NO_HURRY, family.for_all
        )
    except ConfigError as error:
        if [each.code for each in error.diagnostics] != ["MC356"]:
            raise
        return told + Counter(["specs without formulas"])
    broken = {name: size for size, result in results.items() for name in _broken(result)}
    for name in shown & broken.keys():
        message = f"{name} is proved, and a run breaks it with {broken[name]}"
        raise AssertionError(message)
    told["claims"] = len(names)
    told["claims proved"] = len(shown)
    told["claims proved of steps"] = sum(
        each.name in shown for each in claims if each.kind is ClaimKind.STEP_INVARIANT
    )
    told["claims broken by a run"] = len(broken.keys() & names)
    told["claims neither proved nor broken"] = len(names - shown - broken.keys())
    return told


def _holding(outcome: Outcome) -> frozenset[str]:
    """Give the names of what is proved."""
    every = outcome.result.properties
    return frozenset(each.name for each in every if isinstance(each.verdict, Holds))


def _methods(outcome: Outcome) -> Iterator[str]:
    """Give what was found as methods to paste; of counted specs it is found as conditions."""
    if outcome.result.lemmas:
        yield from (indent(each.method, "    ") for each in outcome.result.lemmas)
        return
    lines = dict.fromkeys(line for each in outcome.result.proofs for line in each.found)
    for number, line in enumerate(lines):
        head = f"    @invariant(lemma=True)\n    def found_{number}(self) -> bool:\n"
        yield f"{head}        return {line}"


def _explored(spec: str, size: RawParameters) -> Result:
    """Look at the states of a spec, as the class in CPython has them."""
    by = EngineOptions(Engine.PYTHON)  # to compile takes longer than so few states
    limits = Limits(states=STATES)
    (outcome,) = check(CheckRequest(spec, size, limits, keep_going=True, means=by))
    assert isinstance(outcome, Outcome), outcome.error
    return outcome.result


def _broken(result: Result) -> frozenset[str]:
    every = result.properties
    return frozenset(each.name for each in every if isinstance(each.verdict, Violated))


# The record


def record(suite: Suite, seed: int, tallies: Mapping[str, Counter[str]]) -> str:
    """Give the record of all that was compared, by the names of the families."""
    total = sum(tallies.values(), Counter[str]())
    names = suite.names
    rows = [
        (what, *(f"{tallies[name][what]:,}" for name in names), f"{total[what]:,}")
        for what in _TOLD
        if suite.finds_lemmas or "lemmas" not in what
    ]
    table = tabulate(rows, ("", *names, "all"), "github", disable_numparse=True)
    return _RECORD.format(
        suite=suite,
        seed=seed,
        count=total["specs"],
        specs=f"{total['specs']:,}",
        proved=f"{total['claims proved']:,}",
        refuted=f"{total[WRONG]:,}" if total[WRONG] else "none",
        states=f"{STATES:,}",
        table=table,
    )


WRONG: Final = "proofs that the explorer refutes"
_TOLD: Final = (
    "specs",
    "specs without formulas",
    "sizes explored",
    "states",
    "claims",
    "claims proved",
    "claims proved of steps",
    "claims broken by a run",
    "claims neither proved nor broken",
    "lemmas found",
    "claims proved from lemmas that were found",
    WRONG,
)
_RECORD: Final = """\
# {suite.title}

```console
$ python tests/compare_proofs.py --seed {seed} --specs {count}{suite.option} --write
```

**{specs} made-up specs, {proved} claims proved: of these the explorer refutes {refuted}.**

{table}

- Claims are proved by induction over one step, with the lemmas of the spec. False claims are
  asked about as well, and the explorer has no say in a proof.
- The explorer runs the class in CPython, and looks at up to {states} states of a size. What is
  proved for every N and F is looked at for N up to 3, with every F; what is proved for every
  number of processes and ranks, for up to 3 of each, with every quorum.
{suite.notes}"""


def main(arguments: list[str]) -> int:
    """Compare, and say what was compared; give the exit code."""
    parser = argparse.ArgumentParser(description="Look for proofs that the explorer refutes.")
    parser.add_argument("--seed", type=int, required=True, help="which specs to make up")
    parser.add_argument("--specs", type=int, default=2000, help="how many (default: 2000)")
    parser.add_argument("--kept", type=Path, help="a file to go on from, and to keep what is found")
    parser.add_argument("--write", action="store_true", help="write the record in reports/")
    parser.add_argument("--for-all", action="store_true", help="only proofs for every size")
    given = parser.parse_args(arguments)
    suite = FOR_ALL if given.for_all else MIXED
    tallies = compare_all(given.seed, given.specs, given.kept, suite)
    text = record(suite, given.seed, tallies)
    sys.stdout.write(text)
    if given.write:
        (REPORTS / suite.page).write_text(text, encoding="utf-8")
    return 1 if any(each[WRONG] for each in tallies.values()) else 0


def compare_all(
    seed: int, count: int, kept: Path | None = None, suite: Suite = MIXED
) -> dict[str, Counter[str]]:
    """Compare so many specs; give what came of each family."""
    tallies = {name: Counter[str]() for name in suite.names}
    known = _known(kept)
    with methods.limited_z3(), _short_searches(), TemporaryDirectory() as folder:
        for number in range(count):
            told = known.get(number)
            if told is None:
                told = told_of(seed, number, Path(folder), suite)
                if kept is not None:
                    with kept.open("a", encoding="utf-8") as file:
                        file.write(f"{json.dumps([number, told])}\n")
            tallies[suite.family(number).name] += told
    return tallies


@contextmanager
def _short_searches() -> Generator[None]:
    """Let a proof for every size that takes long be given up, after the same work everywhere."""
    before = induction._SHORT, induction._RESTART_SCHEDULE  # noqa: SLF001  # nobody else sets them
    induction._SHORT, induction._RESTART_SCHEDULE = (30,), (30, 30)  # noqa: SLF001
    try:
        yield
    finally:
        induction._SHORT, induction._RESTART_SCHEDULE = before  # noqa: SLF001


def _known(kept: Path | None) -> dict[int, Counter[str]]:
    if kept is None or not kept.exists():
        return {}
    lines = kept.read_text(encoding="utf-8").splitlines()
    return {number: Counter(told) for number, told in map(json.loads, lines)}


def told_of(seed: int, number: int, folder: Path, suite: Suite = MIXED) -> Counter[str]:
    """Compare one spec; one that differs is printed."""
    made = suite.family(number).make(Pen(roll_of(seed, number), is_brief=True))
    try:
        return compared(suite, made, folder, number)
    except Exception as error:  # noqa: BLE001  # whatever it is, it is to be looked at
        sys.stdout.write(f"{made.text}\nseed {seed}, spec {number}: {error!r}\n\n")
        return Counter({"specs": 1, WRONG: 1})


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
