"""Vacuity of guarantees: what the optional covers of a history say about a model.

Those covers exist only under `History.promises`, so they change nothing in a spec's own model.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.loader.parameter_overrides import HISTORY_MODULE, PROMISES_PARAMETER
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.compiler.pipeline import LoadedSpec
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.tier_runtime.description import ObjectDescription

_PACKAGE: Final = "modelcheck.guarantees."

_TOTAL_ORDERS: Final = ("pairwise_total_order", "total_order", "uniform_total_order")
_FIFO_ORDERS: Final = ("fifo_order", "fifo_with_gaps")
_ORDERS: Final = (*_FIFO_ORDERS, "causal_order", *_TOTAL_ORDERS, "global_order")

RECOVERY: Final = "some_recovery"
"""The cover of a step in which `is_correct` becomes true, in a history without `recovers`."""

RESTART: Final = "some_restart"
"""The same in a broadcast with `recovers`."""

_SOME_CORRECT: Final = "some_correct"
"""The cover that must hold initially, or no process is correct throughout."""

_TRIVIAL_UNLESS_REACHED: Final[Mapping[str, tuple[tuple[str, ...] | None, str]]] = {
    _SOME_CORRECT: (None, "`is_correct` is false for every process at the start"),
    "correct_broadcast": (("validity", "integrity"), "no correct process broadcasts"),
    "two_deliveries": (_ORDERS, "no process delivers two messages"),
    "two_broadcasts": (_FIFO_ORDERS, "no process broadcasts two messages"),
    "some_reply": (("causal_order",), "no process broadcasts after it delivers another's message"),
    "two_from_one_sender": (
        (*_FIFO_ORDERS, "causal_order"),
        "no correct process delivers two messages of one sender",
    ),
    "two_receivers": (
        ("pairwise_total_order", "total_order"),
        "no two correct processes deliver the same two messages",
    ),
    "beyond_fifo": (
        (*_TOTAL_ORDERS, "global_order"),
        "it follows from FIFO order, since only one process broadcasts",
    ),
    "some_failure": (
        ("uniform_agreement", "uniform_total_order", "consistency", "totality"),
        "no process fails",
    ),
    "two_orders": (
        ("uniform_total_order", "global_order"),
        "only one process delivers two messages",
    ),
    "two_deciders": (("agreement", "uniform_agreement"), "no two processes decide"),
    "two_correct_deciders": (("agreement",), "no two correct processes decide"),
    "two_values": (("agreement", "uniform_agreement"), "only one value is proposed"),
}
"""For each optional cover, the guarantees that are not tested without it (`None`: all), and why."""


def with_promises(parameters: RawParameters, value: str) -> RawParameters:
    """Return `parameters` with this value for `History.promises`."""
    return tuple({**dict(parameters), PROMISES_PARAMETER: value}.items())


def recovery_text(history: HistoryField) -> str:
    """Return the note on a history whose cover `RECOVERY` is reached."""
    advice = "for crash-recovery, give it `recovers=True`"
    if history.kind == "ByzantineBroadcastHistory":
        advice = "keep `is_correct` false once it is false"
    return (
        f"`is_correct` becomes true again for a process, but `{history.path}` takes a failure to be"
        f" permanent and excuses that process; {advice}"
    )


def restart_notes(
    history: HistoryField, holding: Collection[str], reached: Collection[str]
) -> Iterator[str]:
    """Yield a note if `validity` may hold only because it excuses a sender that has recovered."""
    # A history does not see crashes, so it cannot tell whether such a process broadcasts.
    is_checked = "validity_when_quiet" in history.guarantees
    if RESTART in reached and "validity" in holding and not is_checked:
        yield (
            f"{history.qualified('validity')} does not check what a process broadcasts after a"
            " recovery; to bind every sender that is up, promise `validity_when_quiet` and pass"
            " `is_quiet`"
        )


@frozen
class HistoryField:
    """A history's dotted path, its kind (see `Row`), and its claims in the order of definition."""

    path: str
    kind: str
    guarantees: tuple[str, ...]
    covers: tuple[str, ...]

    def qualified(self, name: str) -> str:
        """Return the name that the spec has for one of the history's claims."""
        return f"{self.path}.{name}"

    def reached(self, depths: Mapping[str, int]) -> set[str]:
        """Return the covers that count as reached, given the depth of each reached cover."""
        reached = {cover for cover in self.covers if self.qualified(cover) in depths}
        # Only a history without `recovers` has the cover, and excuses a failed process forever.
        if RECOVERY in self.covers and depths.get(self.qualified(_SOME_CORRECT)):
            reached.remove(_SOME_CORRECT)
        return reached

    def missing_events(self, reached: Collection[str]) -> list[str]:
        """Return the unreached covers without which every guarantee is vacuous."""
        ignored = {*reached, *_TRIVIAL_UNLESS_REACHED, RECOVERY, RESTART}
        return [cover for cover in self.covers if cover not in ignored]

    def trivial_reasons(self, guarantee: str, reached: Collection[str]) -> Iterator[str]:
        """Yield why a guarantee is not tested, if an exhaustive search reaches just `reached`."""
        for cover in self.covers_that_test(guarantee):
            if cover not in reached:
                reason = _TRIVIAL_UNLESS_REACHED[cover][1]
                is_partial = (guarantee, cover) == ("causal_order", "two_from_one_sender")
                yield f"its FIFO part is not tested: {reason}" if is_partial else reason

    def covers_that_test(self, guarantee: str) -> Iterator[str]:
        """Yield the optional covers without which a guarantee holds trivially."""
        for cover, (guarantees, _) in _TRIVIAL_UNLESS_REACHED.items():
            if cover in self.covers and (guarantees is None or guarantee in guarantees):
                yield cover


def find_histories(spec: LoadedSpec) -> Iterator[HistoryField]:
    """Yield the histories of a spec, including those inside its components."""
    module = spec.module
    covers = set(module.names_of_kind(ClaimKind.COVER))
    claims = {claim.name for claim in module.claims if claim.kind.has_counterexamples}
    claims |= {claim.name for claim in module.temporal}
    components = [(component.path, component.cls) for component in spec.components]
    if spec.description is not None:
        components = [*_described_components(spec.description.root)]
    for path, cls in components:
        # Each load executes the package again, so its classes are recognised by name.
        if all(base.__module__ != HISTORY_MODULE for base in cls.__mro__):
            continue
        bundled = (base for base in cls.__mro__ if base.__module__.startswith(_PACKAGE))
        members = dict.fromkeys(name for base in reversed(cls.__mro__) for name in vars(base))
        yield HistoryField(
            path,
            next((base for base in bundled if base.__module__ != HISTORY_MODULE), cls).__name__,
            tuple(name for name in members if f"{path}.{name}" in claims),
            tuple(name for name in members if f"{path}.{name}" in covers),
        )


def _described_components(owner: ObjectDescription) -> Iterator[tuple[str, type]]:
    for description in owner.components.values():
        yield description.path, description.cls
        yield from _described_components(description)
