"""Turn the searches of one job of the gate into its row: passed, failed or inconclusive.

`gate/runner.py` searches a model and then calls `judge`, which has three stages:

1. Remove from the manifest's expectation what this run cannot be held to, such as `orbits` (the
   number of states under symmetry reduction) on a machine without the native engine.
2. Compare the rest with the searches. The rules for each key are in `gate/comparison.py`.
3. If nothing differs, check `vacuityChecked` and prove the `proved` claims again.

Stage 1 may relax counts and lists of vacuous claims, but never `holds` or `violated`: otherwise the
gate could pass a broken spec.

The stages end in one `_Verdict`, whose fields say whether the row is inconclusive, whether
`mc gate --write` may record it, and whether it may be cached.

For example, a manifest has `distinctStates = 20`, `orbits = 6` and `proved = ["safe"]`, and the
native engine is unavailable. Stage 1 drops `orbits` with a note, stage 2 finds the 20 states, and
stage 3 proves `safe`. The row passes, but is not cached.

A *job* is one model of a spec, or of a *variant* (a deliberately broken subclass), with its entry
in the manifest. A spec that is not compiled runs on the *Python tier*: its `loaded.reasons` say
why, and `module.has_bodies` is false.

Tests: `test_gate.py`, `test_weakened_checks.py` and `test_unfinished_searches.py`, all in
`tests/cli/gate/`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck.engines.options import ALL_TRANSITIONS
from modelcheck.engines.symmetry_group import symmetry_group
from modelcheck.gate import comparison
from modelcheck.gate.job import Job
from modelcheck.gate.proof_check import check_proofs
from modelcheck.gate.tier_manifests import allow_for_python_tier
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.manifests.errors import IncompleteCheck, UnmetExpectation
from modelcheck.manifests.manifest import Expectation, ResultKind
from modelcheck.manifests.parser import CHECKED, VACUITY_CHECKED
from modelcheck.report.notes import (
    cross_check_gap_notes,
    cross_check_notes,
    python_tier_note,
    result_notes,
)
from modelcheck.report.phrases import claim_docstring, first_paragraph, reduction_text
from modelcheck.results.gate import GateRow
from modelcheck.results.outcome import Outcome, filter_outcome
from modelcheck.results.verdict import Limits, Reason, Result
from modelcheck.runner.spec_loading import PreparedSpec, skipped_base_notes
from modelcheck.source.decoding import TomlValue
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import quote_names

_NO_ORBITS: Final = "`orbits` is not compared: only a compiled search counts them"


class Searches(NamedTuple):
    """The searches of one job."""

    spec: PreparedSpec
    outcome: Outcome
    """The search from which the verdicts and counts are taken."""
    orbits: Result | None
    """The search with symmetry reduction, if there was one."""
    was_given_up: bool
    """Whether `search_with_budgets` gave up, so that only the violations are known."""
    is_reduced: bool = False
    """Whether there is no search without symmetry reduction, so that `outcome` is of `orbits`."""


class Judgement(NamedTuple):
    """The row of a job, whose `seconds` the caller fills in."""

    row: GateRow
    is_cacheable: bool
    """False if this machine or a limit prevented a check that a later run may be able to make.

    `test_vacuity_that_was_cut_short_is_not_written_compared_or_cached` checks one such case.  A
    failure for lack of z3 may be cached, since the gate reuses only rows that passed.
    """


class _Comparable(NamedTuple):
    """The result of stage 1: what the run is held to, with notes on what was relaxed."""

    expected: Expectation
    notes: tuple[str, ...] = ()
    is_cacheable: bool = True


class _Verdict(NamedTuple):
    """Why a job fails or is undecided.  It passes if it has neither kind of reason."""

    diagnostics: tuple[Diagnostic, ...]
    inconclusive_reason: Reason | None
    """What left a required check unfinished.  Giving up is no such reason."""
    is_recordable: bool
    """Whether `--write` may put the searches in the manifest."""
    is_cacheable: bool
    """False if a limit cut the vacuity checks or a proof, even if the row passes."""
    violations: Outcome | None = None
    """The counterexamples that the manifest does not expect."""
    notes: tuple[str, ...] = ()

    @property
    def exit_code(self) -> ExitCode:
        if self.inconclusive_reason is not None:
            return ExitCode.INCONCLUSIVE
        # Despite its name, `UNREACHED` is also the code for any mismatch with a manifest.
        return ExitCode.UNREACHED if self.diagnostics else ExitCode.HOLDS


def judge(job: Job, searches: Searches, limits: Limits, workers: int | None) -> Judgement:
    """Compare `searches` with the job's expectation.

    Cost: may search once more on the Python tier, and run the prover, each within `limits`.
    """
    return _Judge(job, searches, limits, workers).run()


def needs_orbits(job: Job, module: Module) -> bool:
    """Return whether the job calls for a search with symmetry reduction."""
    if job.expected.is_partial:  # The entry records only violations.
        return False
    is_expected = job.expected.orbits is not None
    return is_expected or (module.has_bodies and symmetry_group(module).order > 1)


class _Judge:
    """The stages of one judgement, each of which returns all that it finds.  No field changes."""

    def __init__(self, job: Job, searches: Searches, limits: Limits, workers: int | None) -> None:
        self._job, self._limits, self._workers = job, limits, workers
        self._searches = searches
        self._spec, self._outcome = searches.spec, searches.outcome
        self._actual = comparison.ActualResult(
            spec=job.spec,
            module=self._outcome.module,
            result=self._outcome.result,
            orbits=searches.orbits,
            command=job.command_for(self._outcome.result),
            was_given_up=searches.was_given_up,
            is_reduced=searches.is_reduced,
        )

    def run(self) -> Judgement:
        comparable = self._comparable_expectation()
        expected = comparable.expected
        verdict = self._compare(expected)
        if not verdict.diagnostics:
            verdict = self._check_requirements(expected, verdict)
        elif self._job.is_for_writing and verdict.is_recordable:
            verdict = self._with_failed_proofs(expected, verdict)
        notes = (
            *_search_notes(self._job, self._searches),
            *comparable.notes,
            *verdict.notes,
            *comparison.untested_notes(expected, self._outcome.result),
            *comparison.vacuity_notes(expected, self._outcome),
            *comparison.recovery_notes(expected, self._outcome),
        )
        is_cacheable = comparable.is_cacheable and verdict.is_cacheable
        # Other limits may allow the count that this job has abandoned.
        is_cacheable &= not (self._searches.is_reduced and self._job.counts_states)
        return Judgement(self._row(verdict, notes), is_cacheable)

    def _comparable_expectation(self) -> _Comparable:
        """Return the manifest's expectation, without what this run cannot be held to."""
        job, loaded, actual = self._job, self._spec.loaded, self._actual
        expected = job.expected.with_full_names(actual.module.claim_names().resolve)
        if loaded.reasons:  # The Python tier lacks some vacuity checks.
            expected = _without_unchecked_vacuity(expected, actual.result)
        expected, notes, is_cacheable = self._allow_for_missing_orbits(expected)
        if self._may_differ_by_upgrade():
            expected, differences = allow_for_python_tier(
                expected, self._spec, actual, self._limits, self._workers
            )
            notes = (*notes, *differences)
        return _Comparable(expected, notes, is_cacheable)

    def _may_differ_by_upgrade(self) -> bool:
        """Return whether other counts may be due to a new release, rather than to an edit.

        A release may compile a spec whose manifest was written on the Python tier, and then count
        its states differently.  `allow_for_python_tier` confirms that by a search on the tier.
        """
        has_claim_digest = self._job.claim_digest is not None
        is_edited = bool(self._job.diagnostics)  # They include a mismatch of that digest.
        is_edited |= self._job.drops_dead_messages  # The tier's counts predate that key.
        # Without a digest, only a spec that an older release is known not to compile is excused.
        return (has_claim_digest or self._spec.loaded.is_newly_compiled) and not is_edited

    def _allow_for_missing_orbits(self, expected: Expectation) -> _Comparable:
        """Compare `orbits` only if both the run and the manifest have it; else add a note."""
        job, actual = self._job, self._actual
        if actual.orbits is not None:
            if expected.orbits is None and expected.distinct is not None:
                note = f"the manifest of `{job.spec}` has no `orbits`; `mc gate --write` adds them"
                return _Comparable(expected, (note,))
            return _Comparable(expected)
        # In these cases no machine would have searched with symmetry, so nothing is missing.
        has_ended_early = actual.was_given_up or actual.result.cutoff is Reason.INTERRUPTED
        if has_ended_early or actual.result.dead_messages or not needs_orbits(job, actual.module):
            return _Comparable(expected)
        # A machine with the native engine must not find this row in the cache.
        return _Comparable(replace(expected, orbits=None), (_NO_ORBITS,), is_cacheable=False)

    def _compare(self, expected: Expectation) -> _Verdict:
        """Return the verdict on the searches alone."""
        job, actual = self._job, self._actual
        mismatches = comparison.find_mismatches(expected, actual)
        # This is the limit or state constraint that stopped a search, unless the spec or manifest
        # accepts the constraint.  Unfinished vacuity checks count if the manifest lists vacuity.
        reason = comparison.incomplete_reason(expected, actual)
        notes: tuple[str, ...] = ()
        has_accepted_constraints = actual.stop_reason is Reason.CONSTRAINT and reason is None
        if has_accepted_constraints:
            within = quote_names(actual.constraint_names)
            notes = (f"of `{job.spec}`, only the states within {within} were explored",)
        is_recordable = reason in {None, Reason.CONSTRAINT}  # `--write` accepts constraints.
        is_recordable |= actual.result.is_clean_search_by_paths and not job.is_variant
        is_recordable &= not (actual.was_given_up and actual.is_reduced)  # It would search again.
        verdict = _Verdict(
            diagnostics=(*job.diagnostics, *mismatches),
            inconclusive_reason=reason,
            is_recordable=is_recordable,
            is_cacheable=actual.vacuity_cutoff is None,
            notes=notes,
        )
        violated = comparison.unexpected_violations(expected, actual.result)
        if mismatches and violated:
            # `GateRow.violation_findings` takes the first n diagnostics for those of n violations.
            return verdict._replace(
                diagnostics=(*mismatches, *job.diagnostics),
                violations=filter_outcome(self._outcome, violated),
            )
        return verdict

    def _check_requirements(self, expected: Expectation, so_far: _Verdict) -> _Verdict:
        """Check the keys that ask for more than matching searches: `vacuityChecked`, `proved`."""
        obstacles = self._spec.loaded.reasons
        if expected.is_vacuity_checked and obstacles:
            error = _unchecked_vacuity_error(self._job, obstacles[0])
            return so_far._replace(diagnostics=(error,), inconclusive_reason=Reason.UNKNOWN)
        if not expected.proved:
            return so_far
        job = replace(self._job, expected=expected)
        proofs = check_proofs(job, self._spec, self._limits)
        return so_far._replace(
            diagnostics=proofs.diagnostics,
            inconclusive_reason=so_far.inconclusive_reason or proofs.cutoff,
            is_recordable=so_far.is_recordable and not proofs.stops_write,
            notes=so_far.notes + proofs.notes,
            is_cacheable=so_far.is_cacheable and proofs.cutoff is None,
        )

    def _with_failed_proofs(self, expected: Expectation, so_far: _Verdict) -> _Verdict:
        """Add the proofs that `--write` is to drop, although their claims still hold."""
        holding = {*comparison.holding_names(self._actual.result), ClaimKind.EVALUATION.value}
        proved = tuple(name for name in expected.proved if name in holding)
        if not proved or self._actual.was_given_up:
            return so_far
        job = replace(self._job, expected=replace(expected, proved=proved))
        proofs = check_proofs(job, self._spec, self._limits)
        failures = proofs.diagnostics
        if proofs.stops_write:
            return so_far._replace(
                diagnostics=failures,
                inconclusive_reason=proofs.cutoff,
                is_recordable=False,
                violations=None,
            )
        if errors := [x for x in failures if not isinstance(x, UnmetExpectation | IncompleteCheck)]:
            return so_far._replace(diagnostics=tuple(errors), is_recordable=False)
        return so_far._replace(diagnostics=(*so_far.diagnostics, *failures))

    def _row(self, verdict: _Verdict, notes: tuple[str, ...]) -> GateRow:
        job, actual = self._job, self._actual
        orbits = None if actual.was_given_up else actual.orbits
        if verdict.inconclusive_reason is not None:
            result = None
        elif actual.was_given_up and not actual.result.violated:
            result = ResultKind.NO_VIOLATION_FOUND.value
        else:
            result = comparison.result_kind(actual.result).value
        return GateRow(
            spec=job.spec,
            model=job.model,
            result=result,
            figures=None if actual.was_given_up or actual.is_reduced else actual.result.statistics,
            orbits=None if orbits is None else orbits.statistics.distinct,
            seconds=0.0,
            findings=verdict.diagnostics,
            exit_code=verdict.exit_code,
            stopped=verdict.inconclusive_reason,
            notes=notes,
            found=_manifest_entries(job, actual) if verdict.is_recordable else None,
            descriptions=tuple(_docstring_summaries(self._outcome)),
            lemmas=tuple(actual.module.lemma_names()),
            names=actual.module.claim_names(),
            violations=verdict.violations,
            is_partial=actual.was_given_up,
            has_path_states=actual.result.has_path_states,
            has_order_sites=actual.module.has_order_sites,
            dead_messages=actual.result.dead_messages,
        )


def _search_notes(job: Job, searches: Searches) -> Iterator[str]:
    """Yield the caveats about the searches, and then those about the spec's declarations."""
    outcome, spec = searches.outcome, searches.spec
    yield from result_notes(outcome)
    yield from cross_check_notes(outcome.result, None if searches.is_reduced else searches.orbits)
    if job.cross_check == ALL_TRANSITIONS and outcome.result.cross_check is not None:
        yield from cross_check_gap_notes(job.spec, outcome.result.cross_check)
    if job.is_variant:  # It would repeat the notes of its spec.
        return
    if (dropped := outcome.result.dead_messages) is not None:
        yield f"the counts of `{job.spec}` in the model `{job.model}` are {reduction_text(dropped)}"
    for note in skipped_base_notes(spec.loaded.file):
        yield f"{job.path}: {note}"
    for warning in spec.warnings:
        yield f"{warning.span.path}:{warning.span.line}: {warning.message} [{warning.code}]"
    if (tier_note := python_tier_note(outcome)) is not None:
        yield f"`{job.spec}` is {tier_note.text}"


def _unchecked_vacuity_error(job: Job, obstacle: Diagnostic) -> IncompleteCheck:
    """Return the error for vacuity checks that the manifest requires, but `obstacle` prevents."""
    why = f"`{VACUITY_CHECKED}` needs a compiled spec"
    hint = (
        f"make {obstacle.span.path}:{obstacle.span.line} compile [{obstacle.code}], "
        "or remove this key to accept fewer vacuity checks"
    )
    return IncompleteCheck(job.spec, why, hint, span=job.expected.key_span(VACUITY_CHECKED))


def _without_unchecked_vacuity(expected: Expectation, result: Result) -> Expectation:
    """Drop the declared vacuity that was not found, since its check may not have run.

    `untested` and `vacuous` both list claims that hold vacuously; the second is for liveness only.
    """
    found = {*comparison.untested_names(result), *comparison.vacuous_names(result)}
    untested, vacuous = (
        None if names is None else tuple(name for name in names if name in found)
        for names in (expected.untested, expected.vacuous)
    )
    return replace(expected, untested=untested, vacuous=vacuous)


def _docstring_summaries(outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield the docstrings of the class, under "", and of the claims that are not violated."""
    yield "", first_paragraph(outcome.module.doc)
    violated = outcome.result.violated
    for result in outcome.result.properties:
        if result.name not in violated:
            yield result.name, claim_docstring(outcome.module, result.name)


def _manifest_entries(job: Job, actual: comparison.ActualResult) -> dict[str, TomlValue]:
    """Return the manifest entries that describe `actual`, in the conventional key order."""
    result, figures = actual.result, actual.result.statistics
    if actual.was_given_up:
        return {"violated": {**comparison.violation_lengths(result)}}
    entries: dict[str, TomlValue] = {"result": comparison.result_kind(result).value}
    if result.is_clean_search_by_paths:
        return {**entries, CHECKED: [claim.name for claim in result.properties]}
    if not actual.is_reduced:
        entries["distinctStates"] = figures.distinct
        entries["totalStates"] = figures.generated
        entries["stateDepth"] = figures.depth
    if actual.orbits is not None:
        entries["orbits"] = actual.orbits.statistics.distinct
    if not job.is_variant:
        entries["holds"] = [*comparison.holding_names(result)]
    coverage = result.refinement_coverage
    missed = (f"{mapping.name}.{action}" for mapping in coverage for action in mapping.missed)
    optional: dict[str, TomlValue] = {
        "violated": {**comparison.violation_lengths(result)},
        "covers": {**result.cover_depths},
        "unreachable": [*result.unreached_covers, *missed],
        "dead": [action.name for action in result.actions if not action.taken],
    }
    # `result.within` has the constraints that the spec itself accepts.  Otherwise the manifest must
    # accept them, or the next run of the gate would be inconclusive.
    if actual.stop_reason is Reason.CONSTRAINT and not result.within:
        optional["within"] = list(actual.constraint_names)
    entries |= {key: value for key, value in optional.items() if value}
    if not job.is_variant:
        # These lists are written even if empty, since the gate compares only those that are there.
        entries["untested"] = list(comparison.untested_names(result))
        if actual.module.has_temporal_claims(None):
            entries["vacuous"] = list(comparison.vacuous_names(result))
        if actual.module.has_bodies and actual.vacuity_cutoff is None:
            entries[VACUITY_CHECKED] = True
    return entries
