"""Public, immutable result types returned by `check()`."""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from html import escape
from typing import TYPE_CHECKING, Final, Literal, TypeAlias, TypeVar

from modelcheck.api.errors import Finding
from modelcheck.api.old_pickles import load_outcome
from modelcheck.formats import OUTCOME
from modelcheck.lang.values import Map
from modelcheck.source.quoting import did_you_mean

if TYPE_CHECKING:
    from modelcheck.ir.claims import ClaimNames
    from modelcheck.results.outcome import Outcome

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
_ROW_HEIGHT_PX: Final = 60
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

    Values are converted as follows:

    | in the spec | in a trace |
    |---|---|
    | an element of a sort, or a member of an enum | its name: `"Order1"` |
    | a float or bytes | its text: `"1.5"` |
    | a set | a `frozenset` |
    | a list or tuple | a `tuple` |
    | a dict | a `Map`, which is an immutable dict |
    | a `Counter` | a `Map` from each element to its count |
    | a record | a `Record`: `entry["priority"]` is a field, and `entry.kind` is the class name |
    """

    action: str | None
    """The name of the action."""
    arguments: Map[str, Value]
    """Its arguments, by name."""
    choices: tuple[Value, ...]
    """The results of its `oneof` calls."""
    state: Map[str, Value] | None
    """The fields after the step. A step that raises may have none."""
    error: str | None = None
    """The exception, if the step raises."""
    events: tuple[Event, ...] = ()
    """The step's calls on the spec's histories, such as `deliver`."""
    stack: tuple[str, ...] = field(default=(), repr=False)
    """The calls that have led to `error`, outermost first, such as `"Seats.book (seats.py:14)"`.

    It is empty if the spec's method has raised it directly.
    """


@dataclass(frozen=True)
class Run:
    """A trace from an initial state.

    ```pycon
    >>> result = check("specs/outbox.py::WithoutMemory", claims="charged_at_most_once")
    >>> run = result.claims["charged_at_most_once"].run
    >>> for step in run.steps[1:]:
    ...     print(step.action, step.arguments["o"], step.state["charged"]["Order1"])
    save Order1 0
    forward Order1 0
    consume_and_stop Order1 1
    consume Order1 2
    ```
    """

    steps: tuple[Step, ...]
    """Each `Step`. The first has no `action`, and holds the initial state."""
    loop: int | None = None
    """In a lasso, the steps after this index repeat forever.

    If the behaviour terminates instead, it is the index of the last step. For a finite trace it is
    `None`.
    """

    @property
    def depth(self) -> int:
        """The number of steps after the initial state."""
        return len(self.steps) - 1


@dataclass(frozen=True)
class Claim:
    """The verdict on one claim."""

    name: str
    """The full name."""
    kind: str
    """The kind of claim, as in the JSON report."""
    verdict: Verdict
    """One of the verdicts of a `CheckResult`.

    If some step raises, the states after it are not searched, and this may still be `"holds"`. Test
    the whole result too.
    """
    reason: str | None = None
    """Why the claim is inconclusive."""
    binding: Map[str, Value] = field(default=Map())
    """The arguments for which it is violated."""
    run: Run | None = None
    """The counterexample, as a `Run`."""
    message: str | None = None
    """The exception, if there was one."""
    explanation: str | None = None
    """For a violated guarantee of a history, a sentence that explains the violation."""
    events: tuple[Event, ...] = ()
    """The events that `explanation` mentions."""
    is_hunted: bool = False
    """Whether a hunt found `run`, so that a shorter one may exist."""
    stack: tuple[str, ...] = field(default=(), repr=False)
    """The calls that have led to the exception, as in a `Step`."""


@dataclass(frozen=True)
class Cover:
    """A cover, and whether it was reached."""

    name: str
    binding: Map[str, Value]
    run: Run | None
    """A trace that reaches the cover, or `None`.

    It is a shortest one, except in a hunt, or if dead messages were dropped.
    """
    hits: int | None = None
    """How often a hunt reached the cover."""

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
class DeadMessages:
    """How a search dropped dead messages, as in `dead_messages` of the JSON report."""

    networks: tuple[str, ...]
    rounds: int
    symmetry_lost: bool


@dataclass(frozen=True)
class CheckResult:
    """The result of a check, which is true exactly when `mc check` would exit with 0.

    It is immutable, can be pickled and compared, and holds no open files or processes. A notebook
    displays it as the HTML report. Later versions may add fields, but never rename one.
    """

    spec: str
    """The file and the class, as `path.py::Class`."""
    parameters: Map[str, Value]
    """The values of the parameters."""
    verdict: Verdict
    """`"holds"`, `"holds within"`, `"violated"` or `"inconclusive"`."""
    reason: str | None
    """Why the verdict is inconclusive, or why a `holds` still fails."""
    exit_code: int
    """The exit code of `mc check`."""
    claims: Map[str, Claim]
    """Each `Claim` by its full name. A lookup also accepts a short name or an alias."""
    covers: Map[str, Cover]
    """Each `Cover`, by name in the same way."""
    actions: Map[str, int]
    """The count for each action, as in the JSON report."""
    figures: Figures
    """The statistics of the search: `distinct`, `generated` and `depth`."""
    complete: bool
    """Whether every reachable state was explored."""
    engine: str
    """The engine that searched, as in the JSON report."""
    note: str | None
    """The notes that `mc check` prints, joined."""
    untested: tuple[str, ...]
    """A message for each claim that was never exercised."""
    breaks: tuple[str, ...] | None
    """For a variant, the claims that it is declared to violate."""
    twins: tuple[CheckResult, ...]
    """With `variant=`, the results of the variants."""
    seconds: float = field(compare=False)
    """The duration of the search."""
    _outcome: bytes = field(compare=False, repr=False)
    vacuous: tuple[str, ...] = ()
    """The messages in `untested` about vacuous liveness, stuck instances or recovery by a fault."""
    not_compiled: tuple[Finding, ...] = ()
    """A `Finding` for each line that kept the spec from being compiled.

    It is empty if machine code searched the spec all the same.
    """
    slowdowns: tuple[Slowdown, ...] = ()
    """Whatever else left compiled code, or turned symmetry reduction off.

    Each has the attributes of an entry of `slowdowns` in the JSON report.
    """
    slow_path_share: float = 0.0
    """The fraction of the generated steps that left compiled code."""
    mistyped: tuple[str, ...] = ()
    """The messages in `untested` about a comparison of unrelated types (MC233)."""
    no_violation_found: bool = False
    """Whether the check passed without a violation, or did as well as it can for asyncio code.

    For such code, the search must have ended by itself, checked every claim and reached every
    cover. No states may have been seen to merge wrongly, and any constraint must have
    `within=True`. The verdict stays `"inconclusive"`. Variants do not count.
    """
    atomic_calls: tuple[str, ...] = ()
    """The message in `untested`, if any, that code which is written for threads ran on one."""
    dead_messages: DeadMessages | None = None
    """`None` unless the search dropped dead messages.

    If it did, `figures` are reduced, and a trace may not be a shortest one. The attributes
    `networks`, `rounds` and `symmetry_lost` are those of the JSON report. If
    `drop_dead_messages=True` had no effect, `note` says why.
    """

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
        return render_report(load_outcome(self._outcome), form, only)

    def __setstate__(self, state: dict[str, object]) -> None:
        """Restore a pickled result.  One from before 0.7.0 lacks `no_violation_found`."""
        is_clean = state["exit_code"] == 0 and state["verdict"] != "violated"
        vars(self).update({"no_violation_found": is_clean} | state)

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
    from modelcheck.report.terminal import RenderOptions
    from modelcheck.results.outcome import filter_outcome  # A verdict needs no IR.

    selected = outcome if names is None else filter_outcome(outcome, names)
    max_digits = sys.get_int_max_str_digits()
    sys.set_int_max_str_digits(0)  # as in the process that ran the check
    try:
        return OUTCOME.join([OUTCOME.render(selected, form, RenderOptions())], form, outcome.spec)
    finally:
        sys.set_int_max_str_digits(max_digits)
