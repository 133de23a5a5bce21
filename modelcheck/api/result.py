"""Public, immutable result types returned by `check()`."""

from __future__ import annotations

import pickle
from dataclasses import dataclass, field
from html import escape
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from modelcheck.api.reports import report
from modelcheck.lang.values import Map

if TYPE_CHECKING:
    from collections.abc import Collection

    from modelcheck.report.results.outcome import Outcome

Verdict: TypeAlias = Literal["holds", "holds within", "violated", "inconclusive"]
Form: TypeAlias = Literal["text", "json", "html", "itf", "mermaid", "dot"]

Value: TypeAlias = (
    "None | bool | int | str | tuple[Value, ...] | frozenset[Value] | Map[Value, Value] | Record"
)
"""A value of a spec: an element of a sort or enum is its name, a list a tuple, a dict a `Map`.

A `Counter` is a `Map` from its elements to how often each is there.
"""

_IFRAME_TEMPLATE: Final = (
    '<iframe srcdoc="{}" sandbox="allow-scripts" title="{}" '
    'style="width: 100%; height: {}px; border: 0"></iframe>'
)
_HEADER_HEIGHT_PX: Final = 420
"""How high a page is without the steps of its first run, in pixels."""
_ROW_HEIGHT_PX: Final = 44
_MAX_HEIGHT_PX: Final = 900


@dataclass(frozen=True)
class Record:
    """A record of a spec: the name of its class, and its fields."""

    kind: str
    fields: Map[str, Value]

    def __getitem__(self, name: str) -> Value:
        """Give the field `name`."""
        return self.fields[name]


@dataclass(frozen=True)
class Step:
    """A step of a run, and the state that it leads to.

    The first has no `action`: its state is the initial one.  A step that raises has an `error`, and
    maybe no state.
    """

    action: str | None
    arguments: Map[str, Value]
    choices: tuple[Value, ...]
    state: Map[str, Value] | None
    error: str | None = None


@dataclass(frozen=True)
class Run:
    """A run from an initial state.

    Of one that goes on for ever, the steps after number `loop` are taken again and again; of one
    that ends, `loop` is the number of its last step.  Other runs have none.
    """

    steps: tuple[Step, ...]
    loop: int | None = None

    @property
    def depth(self) -> int:
        """How many steps it has after the initial state."""
        return len(self.steps) - 1


@dataclass(frozen=True)
class Claim:
    """A claim, and what is known of it.

    If it is violated, `run` breaks it, for the values in `binding` of its parameters; `message`
    is there if something was raised.  If it is inconclusive, `reason` says why.
    """

    name: str
    kind: str
    verdict: Verdict
    reason: str | None = None
    binding: Map[str, Value] = field(default=Map())
    run: Run | None = None
    message: str | None = None


@dataclass(frozen=True)
class Cover:
    """A cover, and the shortest run to it; `None` if none was found."""

    name: str
    binding: Map[str, Value]
    run: Run | None

    @property
    def reached(self) -> bool:
        """Whether there is a run to it."""
        return self.run is not None


@dataclass(frozen=True)
class Figures:
    """How much was seen: distinct and generated states, and the steps to the farthest one."""

    distinct: int
    generated: int
    depth: int


@dataclass(frozen=True)
class CheckResult:
    """A spec, checked.  It is true if all is well: then `mc check` ends with 0 as well.

    `claims` and `covers` are found by their names.  `reason` says why the verdict is inconclusive,
    or why `holds` is not enough.  Of a broken twin that was checked as declared, `breaks` has the
    claims that it declares.  `complete` says whether every reachable state was seen, and `untested`
    of which claims none of them says anything.  `vacuous` has those lines of `untested` that are
    about fairness: no fair behaviour exercises the claim, or fairness forces a fault.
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

    def __bool__(self) -> bool:
        """Tell whether all is well, with the spec and the twins that were checked beside it."""
        return self.exit_code == 0 and all(self.twins)

    def must_hold(self) -> None:
        """Raise an `AssertionError` with the report, unless all is well."""
        __tracebackhide__ = True  # pytest then shows the report alone
        bad = [each for each in (self, *self.twins) if each.exit_code]
        if bad:
            raise AssertionError("\n\n".join(f"{each.spec}\n{each.report()}" for each in bad))

    def report(self, form: Form = "text", *, only: Collection[str] | None = None) -> str:
        """Give the report in a form of `mc check --report`, without twins.

        `only` names the claims and covers that it is to have.
        """
        return report(self._read(), form, only)

    def _read(self) -> Outcome:

        outcome: Outcome = pickle.loads(self._outcome)  # noqa: S301  # our own process made it
        return outcome

    def __repr__(self) -> str:
        """Say the verdict in a line."""
        broken = ", ".join(each.name for each in self.claims.values() if each.verdict == "violated")
        word, why = self.verdict, self.reason or broken
        if self.breaks is not None and self.exit_code == 0:
            word, why = "as declared", ", ".join(self.breaks)
        count = len(self.twins)
        beside = f", and {count} twin{'' if count == 1 else 's'}" if count else ""
        return f"<{self.spec}: {word}{f' ({why})' if why else ''}{beside}>"

    def _repr_html_(self) -> str:
        """Give the report with its diagram, for a notebook."""
        runs = [each.run for each in (*self.claims.values(), *self.covers.values()) if each.run]
        height = min(
            _HEADER_HEIGHT_PX + _ROW_HEIGHT_PX * max((each.depth for each in runs), default=0),
            _MAX_HEIGHT_PX,
        )
        return _IFRAME_TEMPLATE.format(escape(self.report("html")), escape(self.spec), height)
