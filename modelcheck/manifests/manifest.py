"""Manifest data model: a spec's models and their expected results.

The words are those of the manifests of TLA+'s examples, where they fit.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.manifests.parameters import RawParameters


class TimeClass(Enum):
    """How long a model takes: `fast` ones are run by every gate, `slow` ones by `--all`."""

    FAST = "fast"
    SLOW = "slow"


class ResultKind(Enum):
    """How a run ends."""

    SUCCESS = "success"
    SAFETY = "safety failure"
    DEADLOCK = "deadlock failure"
    LIVENESS = "liveness failure"
    ASSUMPTION = "assumption failure"
    EVALUATION = "evaluation failure"


class Mode(Enum):
    """How a model is looked at."""

    EXHAUSTIVE = "exhaustive search"


CoverDepths: TypeAlias = tuple[tuple[str, int], ...]
"""Names of covers, and the steps of the shortest run to each."""

LOOP: Final = "loop"

TraceLength: TypeAlias = int | Literal["loop"]
"""The steps of a shortest run; of one that goes on for ever, or stops for good, `LOOP`."""

ViolationLengths: TypeAlias = tuple[tuple[str, TraceLength | None], ...]
"""Names of claims, and the length of a run that breaks each; `None` of any length."""


@dataclass(frozen=True)
class Expectation:
    """What a run must give.

    `distinct`, `generated` and `depth` are those without symmetry, `orbits` the distinct states
    with it, `None` where nothing is symmetric.  A model that is brief has none of these.  `holds`
    names the claims that hold; it is `None` of a twin, which says itself what it breaks.
    `untested` names what no state puts to the test, `None` where the manifest does not say.
    `within` names the constraints that cut states off.  `places` has where its keys stand; "" is
    its table.
    """

    result: ResultKind
    distinct: int | None
    generated: int | None
    depth: int | None
    orbits: int | None
    holds: tuple[str, ...] | None
    violated: ViolationLengths
    covers: CoverDepths
    unreachable: tuple[str, ...]
    dead: tuple[str, ...]
    untested: tuple[str, ...] | None
    within: tuple[str, ...]
    places: Mapping[str, Span] = field(compare=False, repr=False)
    excused: frozenset[str] = frozenset()
    """The claims that a twin may break whatever is declared."""
    proved: tuple[str, ...] = ()
    """The claims that are inductive with the lemmas of the spec."""
    for_all: tuple[str, ...] = ()
    """The constants of which they are so whatever their values."""
    vacuous: tuple[str, ...] | None = None
    """The liveness claims that hold vacuously; `None` where the manifest does not opt in."""

    @property
    def is_brief(self) -> bool:
        """Whether only claims are declared; of a twin, those that it breaks."""
        return self.distinct is None

    @property
    def has_covers(self) -> bool:
        """Whether it says after how many steps covers are reached."""
        return not self.is_brief or "covers" in self.places

    def place(self, key: str, name: str | None = None) -> Span:
        """Give where `name` stands under `key`; where neither is written, the table."""
        inside = self.places.get(f"{key}.{name}")
        return inside or self.places.get(key) or self.places[""]


def expect_violations(breaks: tuple[str, ...], excused: frozenset[str], place: Span) -> Expectation:
    """Give what a twin must give of which only is known which claims it breaks."""
    violated = tuple((name, None) for name in breaks)
    return Expectation(
        *(ResultKind.SAFETY, None, None, None, None, None, violated, (), (), (), None, ()),
        {"": place},
        excused,
    )


@dataclass(frozen=True)
class Model:
    """A spec's parameters under a name, and what the spec and its twins must then give."""

    name: str
    time: TimeClass
    mode: Mode
    parameters: RawParameters
    expected: Expectation
    twins: tuple[tuple[str, Expectation], ...]


@dataclass(frozen=True)
class Manifest:
    """The models of a spec; one of them is `default`.

    `claims` is the digest of what the spec asks, `None` where the manifest has none; `place` is
    where it stands.  `floor` is how many of a hundred mutants the claims must notice.
    """

    path: str
    models: tuple[Model, ...]
    claims: str | None
    place: Span = field(compare=False, repr=False)
    floor: int | None = None
    floor_place: Span = field(default=NO_SPAN, compare=False, repr=False)
    is_short: bool = False
    """Whether its only model is written without a table."""
