"""Cross-check proofs for every size against an explicit-state search of the smallest models.

The search runs the spec's class in CPython, so it shares no code with the SMT encoding.  It comes
before the proof: then no limit can leave a proof that was not cross-checked.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.engines import explore
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.counterexample_replay import try_instantiate_spec
from modelcheck.explicit.options import Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import Limits, Reason, Violated
from modelcheck.source.diagnostic import InternalError
from modelcheck.symbolic.induction.k_induction import EVALUATION, ProofContext
from modelcheck.symbolic.induction.model_minimisation import smallest_values
from modelcheck.symbolic.smt.solver import Deadline
from modelcheck.symbolic.smt.terms import Formula, Term

_SIZES: Final = (1, 2, 3)
_MAX_STATES: Final = 200
_TIMEOUT_S: Final = 1.0
_TIME_FRACTION: Final = 0.05
"""The share of the remaining time that choosing or searching one model may take."""
_SEARCHED_KINDS: Final = frozenset({ClaimKind.INVARIANT, ClaimKind.STEP_INVARIANT, ClaimKind.COVER})
"""Covers are evaluated because `evaluation` says that they do not raise."""


@dataclass(frozen=True, slots=True)
class SmallModels:
    """The claims that are violated in a small model, each with the parameters of that model."""

    violated: Mapping[str, Mapping[str, int]]

    def check_not_violated(self, proved: Collection[str]) -> None:
        """Raise `InternalError` if one of the claims that were proved is violated."""
        for name, values in self.violated.items():
            if name in proved:
                model = " ".join(f"-p {each}={value}" for each, value in values.items())
                message = f"`{name}` was proved for every size, but is violated with {model}"
                raise InternalError(message)


NO_MODELS: Final = SmallModels({})


def search_small_counter_systems(spec: PreparedSpec, context: ProofContext) -> SmallModels:
    """Search the smallest models of a system whose symbolic parameters are all integers."""
    return search_small_models(
        spec, context.assumptions, {}, context.system.parameters, context.deadline
    )


def search_small_models(
    spec: PreparedSpec,
    assumed: Formula,
    sorts: Mapping[str, Term],
    integers: Mapping[str, Term],
    deadline: Deadline,
) -> SmallModels:
    """Search the smallest models whose sort sizes and `integers` satisfy `assumed`.

    Raises: `KeyboardInterrupt`; `CancelledError` if the deadline has passed.
    """
    claims = [each.name for each in spec.loaded.module.claims if each.kind in _SEARCHED_KINDS]
    properties = frozenset((*claims, EVALUATION))
    violated: dict[str, Mapping[str, int]] = {}
    for values in _smallest_parameters(assumed, sorts, integers, deadline):
        deadline.check_cancelled()
        model = try_instantiate_spec(spec, values)
        if model is None:
            continue
        limits = Limits(states=_MAX_STATES, seconds=_budget_s(deadline))
        options = Options(limits, keep_going=True, properties=properties, picks_best_traces=False)
        result = explore(model, options, EngineOptions(Engine.PYTHON))
        if result.stopped is Reason.INTERRUPTED:
            raise KeyboardInterrupt
        for each in result.properties:
            if isinstance(each.verdict, Violated):
                violated.setdefault(each.name, values)
                violated.setdefault(each.verdict.raising_claim or each.name, values)
    return SmallModels(violated)


def _smallest_parameters(
    assumed: Formula, sorts: Mapping[str, Term], integers: Mapping[str, Term], deadline: Deadline
) -> Iterator[Mapping[str, int]]:
    """Yield the least solutions with sorts of at least 1, 2 and 3, and integers of one less."""
    seen: list[Mapping[str, int]] = []
    for size in _SIZES:
        floors = {**dict.fromkeys(sorts, size), **dict.fromkeys(integers, size - 1)}
        short_deadline = Deadline.after(_budget_s(deadline), deadline.is_interrupted)
        values = smallest_values(assumed, {**sorts, **integers}, floors, short_deadline) or floors
        if values not in seen:
            seen.append(values)
            yield values


def _budget_s(deadline: Deadline) -> float:
    return min(_TIMEOUT_S, _TIME_FRACTION * deadline.remaining_s)
