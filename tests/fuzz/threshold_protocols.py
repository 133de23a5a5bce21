"""Generate threshold-guarded protocols for `N` processes, of which `F` are faulty.

Processes move between phases, some only after a threshold of others have: more than `F`, a
majority, or all but `F`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.specs import HEADER, GeneratedSpec

_DECLARED: Final = '''
N: Final[int] = 2
F: Final[int] = 0


class Phase(Enum):
    IDLE = 0
    BUSY = 1
    DONE = 2
    GONE = 3


class Made(Spec):
    """Generated."""

    at: dict[Phase, Annotated[int, Interval(ge=0, le=N)]]
    votes: Annotated[int, Interval(ge=0, le=N)]

    @assume
    def sizes(self) -> bool:
        return N >= 1 and F >= 0 and F <= N

'''

_PHASES: Final = ("IDLE", "BUSY", "DONE", "GONE")
_THRESHOLDS: Final = (
    "{} > 0",
    "{} > F",
    "{} * 2 > N",
    "{} + F >= N",
    "{} == N",
    "{} * 2 >= N + F",
    "{} <= F",
)
_CLAIMS: Final = 4


@dataclass(frozen=True)
class _Move:
    """A threshold-guarded transition of one process between two phases."""

    source: str
    target: str
    condition: str
    votes: bool
    """Whether it also casts a vote."""


def random_threshold_protocol(rng: RandomSource) -> GeneratedSpec:
    """Generate a protocol for any `N` and `F` that its assumption allows."""
    first = rng.pick(("N", "N", "N - F"))
    starts = {"IDLE": first, "BUSY": "0", "DONE": "0", "GONE": "0" if first == "N" else "F"}
    listed = ", ".join(f"Phase.{name}: {count}" for name, count in starts.items())
    moves = [
        _random_move(rng, "IDLE", "BUSY"),
        _random_move(rng, rng.pick(("IDLE", "BUSY")), "DONE"),
    ]
    moves += (
        [_random_move(rng, rng.pick(("IDLE", "BUSY", "DONE")), "GONE")] if rng.one_in(3) else []
    )
    start = [
        "@init",
        "def start(self) -> None:",
        f"    self.at = {{{listed}}}",
        "    self.votes = 0",
    ]
    parts = [
        start,
        *(_render_action(rng, number, each) for number, each in enumerate(moves)),
        *(_random_invariant(rng, number, moves) for number in range(_CLAIMS)),
    ]
    text = "\n\n".join("\n".join(indented(each)) for each in parts)
    return GeneratedSpec(f"{HEADER}{_DECLARED}{text}\n", "Made")


def _random_count_expr(rng: RandomSource) -> str:
    """Generate a count of the processes in one or two phases, or of the votes."""
    if rng.one_in(3):
        return "self.votes"
    one, other = rng.sample(_PHASES, 2, 2)
    both = f"(self.at[Phase.{one}] + self.at[Phase.{other}])"
    return both if rng.one_in(3) else f"self.at[Phase.{one}]"


def _random_move(rng: RandomSource, source: str, target: str) -> _Move:
    condition = (
        "True" if target == "BUSY" else rng.pick(_THRESHOLDS).format(_random_count_expr(rng))
    )
    return _Move(source, target, condition, votes=rng.one_in(2))


def _render_action(rng: RandomSource, number: int, move: _Move) -> Lines:
    body = [f"require(self.at[Phase.{move.source}] > 0 and {move.condition})"]
    body += [f"self.at[Phase.{move.source}] -= 1", f"self.at[Phase.{move.target}] += 1"]
    if move.votes:
        body += ["require(self.votes < N)"] if rng.with_high_probability() else []
        body += ["self.votes += 1"]
    return ["@action", f"def act_{number}(self) -> None:", *indented(body)]


def _random_invariant(rng: RandomSource, number: int, moves: list[_Move]) -> Lines:
    """Generate an invariant, usually that an occupied phase implies its threshold guard."""
    move = rng.pick(moves)
    match rng.number(1, 4):
        case 1:
            condition = (
                f"sum(self.at.values()) {rng.pick(('==', '<=', '>='))} {rng.pick(('N', 'F'))}"
            )
        case 2:
            condition = (
                f"{_random_count_expr(rng)} == 0 or "
                f"{rng.pick(_THRESHOLDS).format(_random_count_expr(rng))}"
            )
        case _:
            condition = f"self.at[Phase.{move.target}] == 0 or {move.condition}"
    kind = "@invariant(lemma=True)" if rng.one_in(4) else "@invariant"
    return [kind, f"def claim_{number}(self) -> bool:", f"    return {condition}"]
