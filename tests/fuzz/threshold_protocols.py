"""Made-up protocols that count, for every number `N` of processes, of which `F` are faulty.

Processes go from one phase to another, some only once enough others have: more than `F`, most, or
all but `F`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.specs import HEADER, MadeUp

_DECLARED: Final = '''
N: Final[int] = 2
F: Final[int] = 0


class Phase(Enum):
    IDLE = 0
    BUSY = 1
    DONE = 2
    GONE = 3


class Made(Spec):
    """Made up."""

    at: dict[Phase, Annotated[int, Interval(ge=0, le=N)]]
    votes: Annotated[int, Interval(ge=0, le=N)]

    @assume
    def sizes(self) -> bool:
        return N >= 1 and F >= 0 and F <= N

'''

_PHASES: Final = ("IDLE", "BUSY", "DONE", "GONE")
_ENOUGH: Final = (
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
    """An action by which a process goes to another phase, where there are enough of something."""

    source: str
    target: str
    condition: str
    votes: bool
    """Whether it votes as well."""


def counted(pen: Pen) -> MadeUp:
    """Make a protocol up; `N` and `F` may be any numbers that its assumption allows."""
    first = pen.pick(("N", "N", "N - F"))
    starts = {"IDLE": first, "BUSY": "0", "DONE": "0", "GONE": "0" if first == "N" else "F"}
    listed = ", ".join(f"Phase.{name}: {many}" for name, many in starts.items())
    moves = [_move(pen, "IDLE", "BUSY"), _move(pen, pen.pick(("IDLE", "BUSY")), "DONE")]
    moves += [_move(pen, pen.pick(("IDLE", "BUSY", "DONE")), "GONE")] if pen.one_in(3) else []
    start = [
        "@init",
        "def start(self) -> None:",
        f"    self.at = {{{listed}}}",
        "    self.votes = 0",
    ]
    parts = [
        start,
        *(_action(pen, number, each) for number, each in enumerate(moves)),
        *(_claim(pen, number, moves) for number in range(_CLAIMS)),
    ]
    text = "\n\n".join("\n".join(indented(each)) for each in parts)
    return MadeUp(f"{HEADER}{_DECLARED}{text}\n", "Made")


def _amount(pen: Pen) -> str:
    """Give how many processes are in a phase, or in two, or have voted."""
    if pen.one_in(3):
        return "self.votes"
    one, other = pen.some(_PHASES, 2, 2)
    both = f"(self.at[Phase.{one}] + self.at[Phase.{other}])"
    return both if pen.one_in(3) else f"self.at[Phase.{one}]"


def _move(pen: Pen, source: str, target: str) -> _Move:
    condition = "True" if target == "BUSY" else pen.pick(_ENOUGH).format(_amount(pen))
    return _Move(source, target, condition, votes=pen.one_in(2))


def _action(pen: Pen, number: int, move: _Move) -> Lines:
    body = [f"require(self.at[Phase.{move.source}] > 0 and {move.condition})"]
    body += [f"self.at[Phase.{move.source}] -= 1", f"self.at[Phase.{move.target}] += 1"]
    if move.votes:
        body += ["require(self.votes < N)"] if pen.mostly() else []
        body += ["self.votes += 1"]
    return ["@action", f"def act_{number}(self) -> None:", *indented(body)]


def _claim(pen: Pen, number: int, moves: list[_Move]) -> Lines:
    """Give a claim: mostly that nobody is in a phase but after enough of something."""
    move = pen.pick(moves)
    match pen.number(1, 4):
        case 1:
            said = f"sum(self.at.values()) {pen.pick(('==', '<=', '>='))} {pen.pick(('N', 'F'))}"
        case 2:
            said = f"{_amount(pen)} == 0 or {pen.pick(_ENOUGH).format(_amount(pen))}"
        case _:
            said = f"self.at[Phase.{move.target}] == 0 or {move.condition}"
    kind = "@invariant(lemma=True)" if pen.one_in(4) else "@invariant"
    return [kind, f"def claim_{number}(self) -> bool:", f"    return {said}"]
