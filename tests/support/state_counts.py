"""The numbers of whole state spaces, as each engine finds them.

What compiled code finds of a model in a manifest, `mc gate specs` compares with that: here it is
read there, but with `FUZZ_SPECS` (see `depth`).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from modelcheck.commands.check import check
from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.engines import explore
from modelcheck.commands.common.loader import PreparedSpec, prepare_single_spec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.explicit.options import Options
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.manifests.manifest import Expectation, TimeClass
from modelcheck.manifests.parser import read_manifest
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import Holds, Violated
from support.spec_library import SPECS, main, opened
from support.thoroughness import IS_FULL

ROOT = Path(__file__).parents[2]


@dataclass(frozen=True)
class Numbers:
    """Counts of the whole state space; how many steps each violation and each cover takes.

    Lemmas, which are there for proofs, are left aside, and runs without end, which have no length.
    """

    distinct: int
    generated: int
    depth: int
    violated: dict[str, int] = field(default_factory=dict[str, int])
    covers: dict[str, int | None] = field(default_factory=dict[str, int | None])


EVERY_STATE = EngineOptions(Engine.NATIVE, is_symmetric=False)
ORBITS = EngineOptions(Engine.NATIVE)
BY_CLASS = EngineOptions(Engine.PYTHON)
MANY = 2_600 if IS_FULL else 600
"""States, for which the class takes long."""
NUMBERED = {Role.INVARIANT, Role.STEP_INVARIANT, Role.COVER, Role.REFINES}


def outcomes(
    spec: str, given: str = "", variant: str | None = None, asked: tuple[str, ...] = ()
) -> list[Outcome]:
    """Check a spec, and with `variant` its twins, to the end; `given` is as in `N=3 F=1`.

    `asked` names claims and covers; none of them means all.
    """
    pairs = _pairs(given)
    request = CheckRequest(
        str(ROOT / spec), pairs, keep_going=True, properties=asked, variant=variant
    )
    return [each for each in check(request) if isinstance(each, Outcome)]


def numbers(spec: str, given: str) -> Numbers:
    """Give the numbers that both engines find, or compiled code alone where there are many.

    Of what `test_native_agrees` compares, `numbers_by` gives them.
    """
    native = numbers_by(spec, given, EVERY_STATE)
    assert native.distinct > MANY or numbers_by(spec, given, BY_CLASS) == native
    return native


def declared(spec: str, given: str) -> Expectation | None:
    """Give what `mc gate specs` finds of a spec under these parameters, if it looks at that."""
    file, _, name = spec.partition("::")
    path = ROOT / file
    if IS_FULL or path not in SPECS:
        return None
    usual = {(each.name, str(each.default)) for each in opened(path).parameters}
    wanted = {(each, value.lower()) for each, value in {*_pairs(given)} - usual}
    for model in read_manifest(path).models:
        if model.time is TimeClass.FAST and {*model.parameters} == wanted:
            return {main(path): model.expected, **dict(model.twins)}.get(name or main(path))
    return None


def _numbers_of(spec: str, expected: Expectation, distinct: int) -> Numbers:
    marks = _marks(spec)
    lemmas = {name for name, mark in marks.items() if mark.lemma}
    covers = {name for name, mark in marks.items() if mark.role is Role.COVER}
    return Numbers(
        distinct,
        expected.generated,
        expected.depth,
        {
            claim: length
            for claim, length in expected.violated
            if isinstance(length, int) and claim not in lemmas
        },
        {**dict(expected.covers), **dict.fromkeys(covers & {*expected.unreachable})},
    )


def numbers_by(spec: str, given: str, means: EngineOptions) -> Numbers:
    """Give the numbers that one engine finds."""
    expected = declared(spec, given) if means.engine is Engine.NATIVE else None
    if expected is not None:
        orbits = expected.orbits or expected.distinct
        return _numbers_of(spec, expected, orbits if means.is_symmetric else expected.distinct)
    # Claims about whole runs have none, and most of the time would be theirs.
    asked = frozenset(_with_numbers(spec))
    options = Options(keep_going=True, properties=asked, is_read=False)
    result = explore(_ready(spec, given), options, means)
    assert result.complete
    assert result.engine == means.engine.value
    lemmas = {name for name, mark in _marks(spec).items() if mark.lemma}
    return Numbers(
        result.figures.distinct,
        result.figures.generated,
        result.figures.depth,
        {
            each.name: each.verdict.trace.depth
            for each in result.properties
            if isinstance(each.verdict, Violated) and each.name not in lemmas
        },
        {each.name: each.witness.depth if each.witness else None for each in result.covers},
    )


@lru_cache(maxsize=1)
def _ready(spec: str, given: str) -> PreparedSpec:
    """Give a spec under these parameters, which one engine explores after the other."""
    return prepare_single_spec(str(ROOT / spec), _pairs(given))


def whole_runs(spec: str, given: str) -> tuple[set[str], set[str]]:
    """Give the claims about whole runs that hold, and those that are violated."""
    expected = declared(spec, given)
    if expected is not None:
        asked = {name for name, mark in _marks(spec).items() if mark.role is Role.TEMPORAL}
        violated = asked & {*dict(expected.violated)}
        return asked - violated, violated
    (outcome,) = outcomes(spec, given)
    found = [each for each in outcome.result.properties if each.kind is ClaimKind.TEMPORAL]
    return (
        {each.name for each in found if isinstance(each.verdict, Holds)},
        {each.name for each in found if isinstance(each.verdict, Violated)},
    )


def _with_numbers(spec: str) -> tuple[str, ...]:
    """Name the claims and covers whose runs have an end, and so a length."""
    return (
        *IMPLICIT_CLAIMS,
        *(name for name, mark in _marks(spec).items() if mark.role in NUMBERED),
    )


def _marks(spec: str) -> dict[str, Mark]:
    """Give what the methods of a spec are marked with, by their names."""
    file, _, name = spec.partition("::")
    wanted = name or main(ROOT / file)
    (cls,) = (each.cls for each in opened(ROOT / file).specs if each.name == wanted)
    marks = {each: getattr(getattr(cls, each), MARK, None) for each in dir(cls)}
    return {each: mark for each, mark in marks.items() if isinstance(mark, Mark)}


def _pairs(given: str) -> tuple[tuple[str, str], ...]:
    return tuple((name, value) for name, _, value in (p.partition("=") for p in given.split()))
