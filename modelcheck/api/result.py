"""Public, immutable result types returned by `check()`."""

from __future__ import annotations

import pickle
import sys
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from html import escape
from typing import TYPE_CHECKING, Final, Literal, TypeAlias, TypeVar

from modelcheck.api.errors import Finding
from modelcheck.formats import OUTCOME
from modelcheck.lang.values import Map
from modelcheck.source.quoting import did_you_mean

if TYPE_CHECKING:
    from modelcheck.ir.claims import ClaimNames
    from modelcheck.report.results.outcome import Outcome

_V = TypeVar("_V")

Verdict: TypeAlias = Literal["holds", "holds within", "violated", "inconclusive"]
Form: TypeAlias = Literal[
    "text", "json", "html", "itf", "mermaid", "dot", "junit", "sarif", "github", "markdown"
]

Value: TypeAlias = (
    "None | bool | int | str | tuple[Value, ...] | frozenset[Value] | Map[Value, Value] | Record"
)
"""A value in a state: sort elements and enum members are names, lists tuples, dicts `Map`s.

A `Counter` is a `Map` from elements to their counts.
"""

_IFRAME_TEMPLATE: Final = (
    '<iframe srcdoc="{}" sandbox="allow-scripts" title="{}" '
    'style="width: 100%; height: {}px; border: 0"></iframe>'
)
_HEADER_HEIGHT_PX: Final = 420
"""The height of the HTML report without any trace steps."""
_ROW_HEIGHT_PX: Final = 44
_MAX_HEIGHT_PX: Final = 900


class ClaimMap(Map[str, _V]):
    """A `Map` from the full names of claims, in which a short name or an alias finds them too."""

    def __init__(self, items: Iterable[tuple[str, _V]], names: ClaimNames) -> None:
        """Copy `items`."""
        super().__init__(items)
        self._names = names

    def __contains__(self, key: object) -> bool:
        """Return whether `key` selects an entry."""
        return isinstance(key, str) and self._names.resolve(key) in self._items

    def __getitem__(self, key: str) -> _V:
        """Return the entry that `key` selects.  Raises: `KeyError` if unknown or ambiguous."""
        try:
            return self._items[self._names.resolve(key)]
        except KeyError as error:
            error.add_note(did_you_mean(str(key), [*self]) or f"the names are {[*self]}")
            raise


@dataclass(frozen=True)
class Record:
    """A record value: its class name and its fields."""

    kind: str
    fields: Map[str, Value]

    def __getitem__(self, name: str) -> Value:
        """Return the field `name`."""
        return self.fields[name]


@dataclass(frozen=True)
class Event:
    """A call such as `deliver` on the history in the field `history`, during step number `step`."""

    step: int
    history: str
    name: str
    process: Value
    arguments: tuple[Value, ...]


@dataclass(frozen=True)
class Step:
    """One step of a trace, and the resulting state.

    The first step has no `action` and holds the initial state.  A step that raises has an `error`,
    and may have no state.  `events` has its calls on the spec's histories.
    """

    action: str | None
    arguments: Map[str, Value]
    choices: tuple[Value, ...]
    state: Map[str, Value] | None
    error: str | None = None
    events: tuple[Event, ...] = ()


@dataclass(frozen=True)
class Run:
    """A trace from an initial state.

    In a lasso, the steps after index `loop` repeat forever; if the behaviour terminates instead,
    `loop` is the index of the last step.  For a finite trace it is `None`.
    """

    steps: tuple[Step, ...]
    loop: int | None = None

    @property
    def depth(self) -> int:
        """The number of steps after the initial state."""
        return len(self.steps) - 1


@dataclass(frozen=True)
class Claim:
    """The verdict on one claim.

    If it is violated, `run` is the counterexample, `binding` holds the claim's arguments, and
    `message` describes the exception, if there was one.  If it is inconclusive, `reason` says why.
    For a violated guarantee of a history, `explanation` is a sentence about `events`.
    `is_hunted` means that a hunt has found `run`, so that a shorter one may exist.
    """

    name: str
    kind: str
    verdict: Verdict
    reason: str | None = None
    binding: Map[str, Value] = field(default=Map())
    run: Run | None = None
    message: str | None = None
    explanation: str | None = None
    events: tuple[Event, ...] = ()
    is_hunted: bool = False


@dataclass(frozen=True)
class Cover:
    """A cover, and a trace that reaches it, if one was found: a shortest one, except in a hunt.

    `hits` is the number of times that a hunt has reached it.
    """

    name: str
    binding: Map[str, Value]
    run: Run | None
    hits: int | None = None

    @property
    def reached(self) -> bool:
        """Whether a trace reaches the cover."""
        return self.run is not None


@dataclass(frozen=True)
class Figures:
    """Search statistics: distinct states, generated states and the depth reached."""

    distinct: int
    generated: int
    depth: int


@dataclass(frozen=True)
class Slowdown:
    """A reason why part of a check ran in the Python engine, or without symmetry reduction.

    The attributes are those of an entry of `slowdowns` in the JSON report.
    """

    effects: tuple[str, ...]
    reason: str
    help: str | None
    path: str | None
    line: int | None
    steps: int


@dataclass(frozen=True)
class CheckResult:
    """The result of a check; true exactly when `mc check` would exit with 0.

    `claims` and `covers` are keyed by full name, and also find a short name or an alias.  `reason`
    explains an inconclusive verdict, or a `holds` that still fails.  For a variant, `breaks` lists
    the claims that it is declared to violate.  `complete` means that every reachable state was
    explored.  `untested` describes the claims that hold vacuously, and `vacuous` is the part of it
    that concerns liveness: no fair behaviour, a forced fault, or a stuck instance of a process.
    `mistyped` is the part that concerns comparisons of unrelated types (MC233).
    `not_compiled` lists the lines that are outside the compiled subset; if there are any, `note`
    says what that means for the check.  `slowdowns` lists whatever else left compiled code or
    turned symmetry reduction off, and `slow_path_share` is the fraction of the generated steps that
    took the slow path.
    """

    spec: str
    parameters: Map[str, Value]
    verdict: Verdict
    reason: str | None
    exit_code: int
    claims: Map[str, Claim]
    covers: Map[str, Cover]
    actions: Map[str, int]
    figures: Figures
    complete: bool
    engine: str
    note: str | None
    untested: tuple[str, ...]
    breaks: tuple[str, ...] | None
    twins: tuple[CheckResult, ...]
    seconds: float = field(compare=False)
    _outcome: bytes = field(compare=False, repr=False)
    vacuous: tuple[str, ...] = ()
    not_compiled: tuple[Finding, ...] = ()
    slowdowns: tuple[Slowdown, ...] = ()
    slow_path_share: float = 0.0
    mistyped: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        """Return whether the spec and all checked variants passed."""
        return self.exit_code == 0 and all(self.twins)

    def must_hold(self) -> None:
        """Raise an `AssertionError` with the report, unless the check passed."""
        __tracebackhide__ = True  # pytest shows only the report.
        failed = [result for result in (self, *self.twins) if result.exit_code]
        if failed:
            raise AssertionError(
                "\n\n".join(f"{result.spec}\n{result.report()}" for result in failed)
            )

    def report(self, form: Form = "text", *, only: Collection[str] | None = None) -> str:
        """Return the report, without variants, in a format of `mc check --report`.

        `only` restricts it to the named claims and covers.
        """
        outcome: Outcome = pickle.loads(self._outcome)  # noqa: S301  # from our own child
        return render_report(outcome, form, only)

    def __repr__(self) -> str:
        """Summarise the verdict in one line."""
        violated = ", ".join(
            claim.name for claim in self.claims.values() if claim.verdict == "violated"
        )
        verdict, detail = self.verdict, self.reason or violated
        if self.breaks is not None and self.exit_code == 0:
            verdict, detail = "as declared", ", ".join(self.breaks)
        count = len(self.twins)
        variants = f", and {count} variant{'' if count == 1 else 's'}" if count else ""
        return f"<{self.spec}: {verdict}{f' ({detail})' if detail else ''}{variants}>"

    def _repr_html_(self) -> str:
        """Return the HTML report in an iframe, for notebooks."""
        runs = [item.run for item in (*self.claims.values(), *self.covers.values()) if item.run]
        depth = max((run.depth for run in runs), default=0)
        return notebook_frame(self.report("html"), self.spec, depth)


def notebook_frame(document: str, title: str, depth: int) -> str:
    """Return an iframe with an HTML document whose longest trace has `depth` steps."""
    height = min(_HEADER_HEIGHT_PX + _ROW_HEIGHT_PX * depth, _MAX_HEIGHT_PX)
    return _IFRAME_TEMPLATE.format(escape(document), escape(title), height)


def render_report(outcome: Outcome, form: str, names: Collection[str] | None = None) -> str:
    """Render `outcome` as a report file; `names` selects claims and covers."""
    from modelcheck.report.results.outcome import filter_outcome  # A verdict needs no IR.
    from modelcheck.report.terminal import RenderOptions

    selected = outcome if names is None else filter_outcome(outcome, names)
    max_digits = sys.get_int_max_str_digits()
    sys.set_int_max_str_digits(0)  # as in the process that ran the check
    try:
        return OUTCOME.join([OUTCOME.render(selected, form, RenderOptions())], form, outcome.spec)
    finally:
        sys.set_int_max_str_digits(max_digits)
