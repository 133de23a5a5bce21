"""Fuzz the prover for unsound proofs: `compare_proofs.py --seed K --specs N`.

Every claim of a generated spec (`tests/fuzz`), true or false, is attempted by 1-induction alone.
Explicit search then looks for counterexamples at the size of the proof, or at all small sizes for a
parameterised proof. For some specs, lemmas are first inferred and pasted into the class. A seed
gives the same specs on every machine.

`--for-all` compares only parameterised proofs. `--collections` compares proofs about lists, queues,
bags and unions, at one size and for all. `--kept FILE` checkpoints the results, so that an
interrupted run can resume. Each failure is printed with its spec, followed by a table and a tally.
The exit code is 1 if a proof is refuted; an internal error counts as a refutation.

Not generated: processes, components, histories, `Monotonic` sorts, `@refines`, temporal claims,
dataclasses, `TypedDict`s and list fields without `MaxLen`. Recursion, `least`, and lists and bags
in proofs for all sizes occur only with `--collections`, which infers no lemmas.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections import Counter
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import indent
from typing import Final

from fuzz import partial_operations, protocols, ranked_protocols, threshold_protocols
from fuzz.source import specs
from fuzz.source.draw import RandomSource, seeded_randint
from support.first_search import without_first_search
from support.oracles import method_comparison
from tabulate import tabulate

from modelcheck.commands.check.command import check
from modelcheck.commands.prove.command import prove_all
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Engine, EngineOptions, SearchFlags
from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.claims import ClaimKind
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.manifests.parameters import RawParameters
from modelcheck.proofs.every_size.solving import induction
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Limits, Result, Violated
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError, SpecError

MAX_STATES: Final = 500
"""The state limit of the explicit search, per size."""
LEMMA_SEARCH_INTERVAL: Final = 3
"""Lemmas are inferred for one spec in this many."""
_TIMEOUT_S: Final = 3600.0
_CLAIMS: Final = {ClaimKind.INVARIANT, ClaimKind.STEP_INVARIANT}


@dataclass(frozen=True)
class Family:
    """A spec generator and its sizes. `for_all` names the parameters left symbolic in proofs."""

    name: str
    make: Callable[[RandomSource], specs.GeneratedSpec]
    sizes: tuple[RawParameters, ...]
    for_all: tuple[str, ...] = ()
    finds_for_all: bool = True
    """Whether lemma inference is parameterised too, or uses the spec's default size."""


def _generate_small_spec(rng: RandomSource) -> specs.GeneratedSpec:
    """Generate specs from the whole language until one is valid and has a small state."""
    while True:
        generated = specs.random_spec(rng)
        with TemporaryDirectory() as folder:
            path = Path(folder) / "generated.py"
            path.write_text(generated.text, encoding="utf-8")
            try:
                fields = lower(load_spec_file(path, {}), generated.name).module.fields
            except SpecError:
                continue
        if sum(bit_width(each.type) for each in fields) <= method_comparison.MAX_STATE_BITS:
            return generated


FAMILIES: Final = (
    Family(
        "process protocols",
        protocols.random_protocol,
        tuple((("Proc", size),) for size in ("2", "1", "3")),
    ),
    Family(
        "threshold protocols, for all N and F",
        threshold_protocols.random_threshold_protocol,
        tuple((("N", str(n)), ("F", str(f))) for n in range(1, 4) for f in range(n + 1)),
        ("N", "F"),
    ),
    Family("whole language", _generate_small_spec, ((),)),
    Family(
        "ranked protocols, for all sizes",
        ranked_protocols.random_ranked_protocol,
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
        "partial operations, for all sizes",
        partial_operations.random_partial_protocol,
        tuple((("Proc", str(size)),) for size in range(1, 4)),
        ("Proc",),
        finds_for_all=False,
    ),
)


@dataclass(frozen=True)
class Suite:
    """A mix of families."""

    rotation: tuple[int, ...]
    """The indexes of the families that specs are drawn from, in turn."""
    finds_lemmas: bool
    families: tuple[Family, ...] = FAMILIES

    def family(self, number: int) -> Family:
        """Return the family of the spec with this number."""
        return self.families[self.rotation[number % len(self.rotation)]]

    @property
    def names(self) -> list[str]:
        """The names of its families."""
        return [self.families[at].name for at in sorted(set(self.rotation))]


MIXED: Final = Suite((1, 0, 2, 3, 0), finds_lemmas=True)
FOR_ALL: Final = Suite((*[4] * 47, 1, 1, 3), finds_lemmas=False)
_COLLECTIONS: Final = Family(
    "collections",
    partial(partial_operations.random_partial_protocol, with_collections=True),
    tuple((("Proc", str(size)),) for size in range(1, 4)),
)
COLLECTIONS: Final = Suite(
    (0, 1, 1),
    finds_lemmas=False,
    families=(
        _COLLECTIONS,
        replace(_COLLECTIONS, name="collections, for all sizes", for_all=("Proc",)),
    ),
)


def check_proof_soundness(
    suite: Suite, generated: specs.GeneratedSpec, folder: Path, number: int
) -> Counter[str]:
    """Prove a spec's claims, search for counterexamples to them, and return a tally.

    Raises: `AssertionError` if a proved claim is violated.
    """
    family, path = suite.family(number), folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    spec = f"{path}::{generated.name}"
    size = () if family.for_all else family.sizes[number // len(suite.rotation) % len(family.sizes)]
    tally, proved_with_lemmas = Counter({"specs": 1}), frozenset[str]()
    if suite.finds_lemmas and number % LEMMA_SEARCH_INTERVAL == 1:
        symbolic = family.for_all if family.finds_for_all else ()
        with without_first_search():
            (outcome,) = prove_all(ProveRequest(spec, size, for_all=symbolic, find=True))
        if isinstance(outcome, Outcome):
            lemmas = [*_lemma_methods(outcome)]
            path.write_text(
                "\n\n".join([generated.text.rstrip("\n"), *lemmas, ""]), encoding="utf-8"
            )
            tally["lemmas inferred"] += len(lemmas)
            proved_with_lemmas = (
                _proved_claims(outcome) if symbolic == family.for_all else frozenset()
            )
            tally["claims proved from inferred lemmas"] += sum(
                bool(each.inferred_invariant)
                for each in outcome.result.proofs
                if each.name in proved_with_lemmas
            )
    sizes = family.sizes if family.for_all else (size,)
    results = {each: result for each in sizes if (result := _explore_in_python(spec, each))}
    tally["sizes explored"] = len(results)
    tally["states"] = sum(each.statistics.distinct for each in results.values())
    claims = [
        x for result in [*results.values()][:1] for x in result.properties if x.kind in _CLAIMS
    ]
    names = {*(each.name for each in claims), EVALUATION}
    try:
        proved = (
            proved_with_lemmas
            | reprove(
                prepare_single_spec(spec, size), sorted(names), _TIMEOUT_S, family.for_all
            ).proved
        )
    except ConfigError as error:
        if [each.code for each in error.diagnostics] != ["MC356"]:
            raise
        return tally + Counter(["specs not encodable"])
    violated = {name: size for size, result in results.items() for name in _violated_claims(result)}
    if rejected := [each for each in sizes if each not in results]:
        violated[EVALUATION] = rejected[0]
    for name in proved & violated.keys():
        message = f"{name} is proved, but violated with {violated[name]}"
        raise AssertionError(message)
    tally["claims"] = len(names)
    tally["claims proved"] = len(proved)
    tally["step invariants proved"] = sum(
        each.name in proved for each in claims if each.kind is ClaimKind.STEP_INVARIANT
    )
    tally["claims violated"] = len(violated.keys() & names)
    tally["claims neither proved nor violated"] = len(names - proved - violated.keys())
    return tally


def _proved_claims(outcome: Outcome) -> frozenset[str]:
    properties = outcome.result.properties
    return frozenset(each.name for each in properties if isinstance(each.verdict, Holds))


def _lemma_methods(outcome: Outcome) -> Iterator[str]:
    """Yield the source of a method for each inferred lemma.

    For threshold specs the prover reports bare conditions, which are wrapped here.
    """
    if outcome.result.lemmas:
        yield from (indent(each.method, "    ") for each in outcome.result.lemmas)
        return
    lines = dict.fromkeys(
        line for each in outcome.result.proofs for line in each.inferred_invariant
    )
    for number, line in enumerate(lines):
        head = f"    @invariant(lemma=True)\n    def found_{number}(self) -> bool:\n"
        yield f"{head}        return {line}"


def _explore_in_python(spec: str, size: RawParameters) -> Result | None:
    """Return `None` if the order of a dict or set hides an error (MC409)."""
    engine = EngineOptions(Engine.PYTHON)  # faster than compiling, for so few states
    limits = Limits(states=MAX_STATES)
    (outcome,) = check(
        CheckRequest(spec, size, limits, flags=SearchFlags(keep_going=True), engine_options=engine)
    )
    if not isinstance(outcome, Outcome):
        assert [each.code for each in outcome.error.diagnostics] == ["MC409"], outcome.error
        return None
    return outcome.result


def _violated_claims(result: Result) -> frozenset[str]:
    properties = result.properties
    return frozenset(each.name for each in properties if isinstance(each.verdict, Violated))


# The report


def render_report(suite: Suite, tallies: Mapping[str, Counter[str]]) -> str:
    """Render the report from the tallies, which are keyed by family name."""
    total = sum(tallies.values(), Counter[str]())
    names = suite.names
    rows = [
        (what, *(f"{tallies[name][what]:,}" for name in names), f"{total[what]:,}")
        for what in _ROW_LABELS
        if suite.finds_lemmas or "lemmas" not in what
    ]
    table = tabulate(rows, ("", *names, "all"), "github", disable_numparse=True)
    return f"{table}\n"


REFUTED: Final = "proofs refuted"
_ROW_LABELS: Final = (
    "specs",
    "specs not encodable",
    "sizes explored",
    "states",
    "claims",
    "claims proved",
    "step invariants proved",
    "claims violated",
    "claims neither proved nor violated",
    "lemmas inferred",
    "claims proved from inferred lemmas",
    REFUTED,
)


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Fuzz the prover against explicit search.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the spec generator")
    parser.add_argument("--specs", type=int, default=2000, help="number of specs (default: 2000)")
    parser.add_argument("--kept", type=Path, help="checkpoint file to resume from and append to")
    mix = parser.add_mutually_exclusive_group()
    mix.add_argument("--collections", action="store_true", help="lists, queues, bags and unions")
    mix.add_argument("--for-all", action="store_true", help="only proofs for every size")
    options = parser.parse_args(arguments)
    suite = FOR_ALL if options.for_all else COLLECTIONS if options.collections else MIXED
    tallies = compare_all(options.seed, options.specs, options.kept, suite)
    sys.stdout.write(render_report(suite, tallies))
    return 1 if any(each[REFUTED] for each in tallies.values()) else 0


def compare_all(
    seed: int, count: int, checkpoint: Path | None = None, suite: Suite = MIXED
) -> dict[str, Counter[str]]:
    """Compare `count` specs, and return a tally per family."""
    tallies = {name: Counter[str]() for name in suite.names}
    finished = _load_checkpoint(checkpoint)
    with method_comparison.limited_z3(), _reduced_proof_budget(), TemporaryDirectory() as folder:
        for number in range(count):
            tally = finished.get(number)
            if tally is None:
                tally = compare_one_spec(seed, number, Path(folder), suite)
                if checkpoint is not None:
                    with checkpoint.open("a", encoding="utf-8") as file:
                        file.write(f"{json.dumps([number, tally])}\n")
            tallies[suite.family(number).name] += tally
    return tallies


@contextmanager
def _reduced_proof_budget() -> Generator[None]:
    """Shrink the deterministic resource budget of parameterised proofs."""
    before = induction._UNSPLIT_SCHEDULE, induction._RESTART_SCHEDULE  # noqa: SLF001  # no public setting
    induction._UNSPLIT_SCHEDULE, induction._RESTART_SCHEDULE = (30,), (30, 30)  # noqa: SLF001
    try:
        yield
    finally:
        induction._UNSPLIT_SCHEDULE, induction._RESTART_SCHEDULE = before  # noqa: SLF001


def _load_checkpoint(checkpoint: Path | None) -> dict[int, Counter[str]]:
    if checkpoint is None or not checkpoint.exists():
        return {}
    lines = checkpoint.read_text(encoding="utf-8").splitlines()
    return {number: Counter(tally) for number, tally in map(json.loads, lines)}


def compare_one_spec(seed: int, number: int, folder: Path, suite: Suite = MIXED) -> Counter[str]:
    """Generate and compare one spec, printing it if the comparison fails."""
    generated = suite.family(number).make(RandomSource(seeded_randint(seed, number), is_brief=True))
    try:
        return check_proof_soundness(suite, generated, folder, number)
    except Exception as error:  # noqa: BLE001  # any exception is a failure to report
        sys.stdout.write(f"{generated.text}\nseed {seed}, spec {number}: {error!r}\n\n")
        return Counter({"specs": 1, REFUTED: 1})


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
