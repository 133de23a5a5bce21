"""Render a position as the fragments of the explorer's page."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from modelcheck.commands.exploration.goals import list_goals
from modelcheck.commands.exploration.trace_document import claim_timelines
from modelcheck.ir.claims import ClaimKind
from modelcheck.report.docstring_summaries import claim_docstring, first_paragraph
from modelcheck.report.explanations.violations import (
    Line,
    explain_violation_unwrapped,
    format_binding,
)
from modelcheck.report.explorer.render import state_fragments, trace_fragments
from modelcheck.report.explorer.step_list import StepPager
from modelcheck.report.explorer.view_model import ModelView, StatusView, ViolationView
from modelcheck.report.html.trace_view import plain_trace_view
from modelcheck.report.phrases import parameters_text
from modelcheck.report.processes.step_facts import StepAnalyser
from modelcheck.semantics.results.verdict import PropertyResult, Violated

if TYPE_CHECKING:
    from modelcheck.commands.exploration.position import Position
    from modelcheck.commands.exploration.stepper import Stepper
    from modelcheck.commands.exploration.temporal_violation import TemporalViolation
    from modelcheck.report.html.view_model import TraceView
    from modelcheck.semantics.results.state_analysis import ClaimValue


class PageRenderer:
    """Renders the positions of one load of a spec."""

    def __init__(self, stepper: Stepper) -> None:
        """Prepare to render without running the spec."""
        self._stepper, self._module = stepper, stepper.module
        self._sources = stepper.spec.loaded.sources
        self._pager = StepPager(stepper.module)
        self._analyser = StepAnalyser(stepper.module)

    def render(
        self,
        position: Position,
        at: int | None = None,
        query: str = "",
        page: int = 0,
        *,
        with_trace: bool = True,
        violation: TemporalViolation | None = None,
    ) -> dict[str, str]:
        """Return HTML by element id for the trace to `position`, with step `at` selected.

        `at` defaults to the last step. `query` and `page` select among the steps after it.
        `violation` is what the whole trace shows.
        """
        path = position.path
        selected = position if at is None or not path else path[max(0, min(at, position.depth))]
        steps = self._pager.page(selected.state, selected.steps, selected.disabled, query, page)
        later = position.keys[selected.depth + 1 :]
        status = self._status(selected)
        if violation is not None:
            status = replace(status, violations=(self._temporal(violation), *status.violations))
        fragments = state_fragments(status, steps, selected.depth, later)
        if with_trace:
            loop = None if violation is None else violation.loop
            trace = self._trace(position, loop) if path else None
            fragments |= trace_fragments(self._model, trace)
        return fragments

    @cached_property
    def _model(self) -> ModelView:
        goals = list_goals(self._stepper.spec)
        return ModelView(
            name=self._module.name,
            description=first_paragraph(self._module.doc),
            parameters=parameters_text(self._module),
            false_assumptions=self._stepper.false_assumptions,
            covers=tuple(each.name for each in goals if each.kind is ClaimKind.COVER),
            claims=tuple(each.name for each in goals if each.kind is not ClaimKind.COVER),
        )

    def _trace(self, position: Position, loop: int | None) -> TraceView:
        module = self._module
        lemmas = {each.name for each in module.claims if each.lemma}
        timelines = tuple(
            replace(each, name=f"{each.name} (cover)") if each.name in self._model.covers else each
            for each in claim_timelines(position)
            if each.name not in lemmas or False in each.held
        )
        claims = tuple(
            each.function for each in module.claims if each.kind.is_safety and not each.lemma
        )
        trace = position.trace_with_events
        return plain_trace_view(
            module,
            self._sources,
            trace,
            timelines,
            analyser=self._analyser,
            claims=claims,
            loop=loop,
        )

    def _temporal(self, violation: TemporalViolation) -> ViolationView:
        text = "by the whole trace" if violation.loop is None else "by the trace and its loop"
        if violation.binding:
            text += f", with {format_binding(violation.binding)}"
        description = claim_docstring(self._module, violation.name)
        return ViolationView(violation.name, description, (Line(0, text),), raises=False)

    def _status(self, position: Position) -> StatusView:
        claims = position.claims
        return StatusView(
            status=position.status,
            violations=tuple(
                ViolationView(
                    each.name,
                    claim_docstring(self._module, each.name),
                    self._because(position, each),
                    raises=each.error is not None,
                )
                for each in claims
                if each.is_violated or each.error is not None
            ),
            reached=tuple(each.name for each in claims if each.is_reached),
            excluded_by=tuple(
                each.name
                for each in claims
                if each.kind is ClaimKind.CONSTRAINT and each.value is False
            ),
            error=position.error,
        )

    def _because(self, position: Position, claim: ClaimValue) -> tuple[Line, ...]:
        if claim.error is not None:
            binding = f"with {format_binding(claim.binding)}: " if claim.binding else ""
            return (Line(0, binding + claim.error),)
        result = PropertyResult(claim.name, claim.kind, Violated(position.trace, claim.binding))
        return tuple(explain_violation_unwrapped(self._module, self._sources, result))
