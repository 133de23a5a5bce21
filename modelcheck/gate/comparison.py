"""Compare actual results with a manifest's expectations and report each mismatch."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.ir.module import Module
from modelcheck.lang import Spec
from modelcheck.lang.marks import Role
from modelcheck.loader.declarations.classes import marks_of
from modelcheck.manifests import errors
from modelcheck.manifests.manifest import (
    LOOP,
    Expectation,
    ResultKind,
    TraceLength,
    ViolationLengths,
)
from modelcheck.manifests.parser import DROP_DEAD_MESSAGES
from modelcheck.manifests.toml_editor import inline_toml
from modelcheck.report.explanations.vacuity import untested_message, vacuity_line
from modelcheck.results.outcome import Outcome
from modelcheck.results.vacuity import (
    AtomicCalls,
    LivenessVacuityCause,
    MistypedComparison,
    RecoveryByFault,
)
from modelcheck.results.verdict import Advice, Holds, Inconclusive, Reason, Result
from modelcheck.runner.exit_status import required_breaks, spec_status
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean, quote_names, shell_quote
from modelcheck.source.span import Span

_RESULT_KINDS = {
    ExitCode.SAFETY: ResultKind.SAFETY,
    ExitCode.DEADLOCK: ResultKind.DEADLOCK,
    ExitCode.LIVENESS: ResultKind.LIVENESS,
    ExitCode.EVALUATION: ResultKind.EVALUATION,
}


@frozen
class ActualResult:
    """The results of checking a class without and, if applicable, with symmetry reduction.

    `result` is without it, unless it `is_reduced`; then it is `orbits` too. `command` is the
    command line that reproduces the check. For `was_given_up`, see `search_with_budgets`.
    """

    spec: str
    module: Module
    result: Result
    orbits: Result | None
    command: str
    was_given_up: bool = False
    is_reduced: bool = False

    @property
    def result_command(self) -> str:
        """The command line that reproduces `result`."""
        off = "" if self.is_reduced else " --symmetry off"
        if self.was_given_up:
            return f"{self.command}{off} --max-states {self.result.statistics.distinct}"
        return self.command if self.orbits is None else self.command + off

    @property
    def stop_reason(self) -> Reason | None:
        """The reason why either search was incomplete, unless it was given up."""
        if self.was_given_up:
            return None
        results = [result for result in (self.result, self.orbits) if result is not None]
        reasons = [reason for result in results if (reason := result.cutoff or result.stopped)]
        # A constraint may be accepted, so any other reason takes precedence.
        return min(reasons, key=lambda reason: reason is Reason.CONSTRAINT, default=None)

    @property
    def vacuity_cutoff(self) -> Reason | None:
        """The limit that left `untested` or `vacuous` incomplete in either search, if any."""
        for entry in (*self.result.cut_short, *(self.orbits or self.result).cut_short):
            is_limit = entry.reason is not Reason.DROPPED and not self.was_given_up
            if entry.advice in {Advice.VACUITY, Advice.HIDDEN_DEADLOCK} and is_limit:
                return entry.reason or Reason.UNKNOWN
        return None

    @property
    def constraint_names(self) -> tuple[str, ...]:
        return tuple(self.module.names_of_kind(ClaimKind.CONSTRAINT))


def result_kind(result: Result) -> ResultKind:
    """Classify a finished check. A violation takes precedence over a false assumption."""
    kind = _RESULT_KINDS.get(spec_status(result).exit_code)
    if kind is not None:
        return kind
    if result.is_clean_search_by_paths:
        return ResultKind.NO_VIOLATION_FOUND
    assumed = all(assumption.holds for assumption in result.assumptions)
    return ResultKind.SUCCESS if assumed else ResultKind.ASSUMPTION


def incomplete_reason(expected: Expectation, actual: ActualResult) -> Reason | None:
    """Return why the check is incomplete, if it is. Accepted constraints do not count."""
    if expected.result is ResultKind.NO_VIOLATION_FOUND and actual.result.is_clean_search_by_paths:
        return None
    stopped = actual.stop_reason
    lists_vacuity = expected.untested is not None or expected.vacuous is not None
    if lists_vacuity and stopped in {None, Reason.CONSTRAINT}:
        stopped = actual.vacuity_cutoff or stopped
    if stopped is not Reason.CONSTRAINT:
        return stopped
    # The spec itself may accept its constraints, and violations do not depend on them.
    is_accepted = bool(actual.result.within) or expected.is_partial
    return None if is_accepted or {*actual.constraint_names} == {*expected.within} else stopped


def find_mismatches(expected: Expectation, actual: ActualResult) -> tuple[Diagnostic, ...]:
    """Return a diagnostic for each difference between the expected and the actual result.

    Unknown names suppress all other diagnostics.  An unexpected violation comes first, and
    suppresses the counts, which it explains.  An incomplete search suppresses all but that.
    """
    unknown = tuple(_check_names_exist(expected, actual.module))
    if unknown:
        return unknown
    command, lengths = actual.result_command, violation_lengths(actual.result)
    main = _Comparison(expected, actual.result, command)
    violated = unexpected_violations(expected, actual.result)
    first = tuple(main.violation(name, lengths[name]) for name in violated)
    has_only_breaks = expected.is_brief and expected.holds is None  # a variant
    reason = incomplete_reason(expected, actual)
    if reason is not None:
        incomplete = _incomplete_diagnostic(expected, actual, reason)
        if has_only_breaks:  # The declared violations may be yet to come.
            possible = dict(expected.violated) | lengths
            first = breaks_mismatches(actual.module.name, possible, expected, command)
        return (*first, incomplete)
    if expected.is_partial:
        return first or tuple(main.length_mismatches("violated", expected.violated, lengths))
    mismatches: list[Diagnostic] = []
    if has_only_breaks:
        for result in (actual.result, actual.orbits or actual.result):
            mismatches += breaks_mismatches(actual.module.name, result.violated, expected, command)
        return tuple(dict.fromkeys(mismatches))
    if actual.was_given_up:
        key, count = "distinctStates", expected.distinct
        if count is None:
            key, count = "orbits", expected.orbits
        found, span = f"at least {actual.result.statistics.distinct}", expected.key_span(key)
        return first or (errors.ValueMismatch(key, str(count), found, "", command, span=span),)
    if expected.result is ResultKind.NO_VIOLATION_FOUND:
        return first or tuple(main.path_search_mismatches())
    mismatches += _count_mismatches(expected, actual)
    mismatches += main.claim_mismatches()
    mismatches += replace(main, command=actual.command).dead_action_mismatches()
    if actual.stop_reason is None:
        what = "it excludes no state"
        mismatches += (main.unmet("within", name, what) for name in expected.within)
    if actual.orbits is not None:
        # A diagnostic includes its command, so `same` tells which have been reported already.
        reported = set(mismatches)
        same = _Comparison(expected, actual.orbits, command).claim_mismatches()
        own = _Comparison(expected, actual.orbits, actual.command).claim_mismatches()
        pairs = zip(same, own, strict=True)
        mismatches += [_mention_symmetry(new) for old, new in pairs if old not in reported]
    if first:
        mismatches = [kept for kept in mismatches if not isinstance(kept, errors.ValueMismatch)]
    return tuple(dict.fromkeys((*first, *mismatches)))


def unexpected_violations(expected: Expectation, result: Result) -> list[str]:
    """Return the violated claims that are neither expected to be violated, nor exempt."""
    return [name for name in result.violated if not expected.allows_violation(name)]


def _check_names_exist(expected: Expectation, module: Module) -> Iterator[Diagnostic]:
    claims = [name for name, kind in module.claim_kinds().items() if kind.has_counterexamples]
    covers = module.names_of_kind(ClaimKind.COVER)
    finals = module.names_of_kind(ClaimKind.FINAL)
    fair = [method.name for method in module.fair]
    constraints = module.names_of_kind(ClaimKind.CONSTRAINT)
    abstract = ((mapping.name, mapping.abstract.actions) for mapping in module.refinements)
    mapped = [f"{name}.{action.name}" for name, actions in abstract for action in actions]
    references = (
        ("holds", "claim", expected.holds or (), claims),
        ("checked", "claim", expected.checked or (), claims),
        ("violated", "claim", [name for name, _ in expected.violated], [*claims, *IMPLICIT_CLAIMS]),
        ("covers", "cover", [name for name, _ in expected.covers], covers),
        ("unreachable", "cover", expected.unreachable, [*covers, *mapped]),
        ("dead", "action", expected.dead, [action.name for action in module.actions]),
        ("untested", "claim", expected.untested or (), [*claims, *finals, *fair, "deadlock"]),
        ("vacuous", "claim", expected.vacuous or (), claims),
        ("within", "constraint", expected.within, constraints),
        ("proved", "claim", expected.proved, [*claims, ClaimKind.EVALUATION.value]),
    )
    for key, kind, names, defined in references:
        for name in names:
            if name not in defined:
                span = expected.key_span(key, name)
                yield unknown_name_diagnostic(module.name, kind, name, defined, span)


def unknown_name_diagnostic(
    spec: str, kind: str, name: str, known: list[str], span: Span
) -> errors.UnknownName:
    """Return the diagnostic for a name that the manifest uses but the spec does not define."""
    present = quote_names(known) or "none"
    hint = did_you_mean(name, known) or "choose one of these, or remove it"
    return errors.UnknownName(spec, kind, name, present, hint, span=span)


def _incomplete_diagnostic(
    expected: Expectation, actual: ActualResult, reason: Reason
) -> Diagnostic:
    hint = "raise the limit, or make the model smaller"
    if reason is Reason.CONSTRAINT:
        names = ", ".join(f'"{name}"' for name in actual.constraint_names)
        hint = f"to accept the constraint as a bound, add `within = [{names}]`"
    elif reason is Reason.CROSS_CHECK:
        hint = f"to see where the checker and CPython differ, run `{actual.command}`"
    elif reason is Reason.DROPPED:
        claims = (x.name for x in actual.result.properties if x.could_see_dropped_message)
        hint = f"{quote_names(claims)} could see a dropped message; remove `{DROP_DEAD_MESSAGES}`"
    why = f"reason {reason.value}"
    if reason is Reason.MERGED and actual.result.path_gaps:
        why += f"; no violation was found, but {actual.result.path_gaps[0]}"
        hint = f"the gate needs a search without that gap; for details, run `{actual.command}`"
    elif reason is Reason.MERGED and expected.holds is None:
        hint = f"no path violates the claims in the variant's `breaks`; run `{actual.command}`"
    elif reason is Reason.MERGED:
        write = f"mc gate {shell_quote(actual.spec.partition('::')[0])} --write"
        hint = f"nothing holds with suspended code; to expect no violation instead, run `{write}`"
    if unconfirmed := actual.result.unconfirmed:
        why += f", while replaying a violation of {quote_names(unconfirmed)}"
    elif reason is not actual.stop_reason:
        why += ", in the vacuity checks"
    return errors.IncompleteCheck(actual.spec, why, hint, span=expected.key_span(""))


def _count_mismatches(expected: Expectation, actual: ActualResult) -> Iterator[Diagnostic]:
    figures = actual.result.statistics
    if expected.is_brief and result_kind(actual.result) is not ResultKind.ASSUMPTION:
        return
    pairs = [("result", f'"{expected.result.value}"', f'"{result_kind(actual.result).value}"')]
    if expected.distinct is not None and actual.is_reduced:
        pairs.append(("distinctStates", str(expected.distinct), "too many to count"))
    elif expected.distinct is not None:
        pairs += [
            ("distinctStates", str(expected.distinct), str(figures.distinct)),
            ("totalStates", str(expected.generated), str(figures.generated)),
            ("stateDepth", str(expected.depth), str(figures.depth)),
        ]
    if expected.orbits is not None:  # An earlier release may not have compiled the spec.
        orbits = actual.orbits and actual.orbits.statistics.distinct
        why = "dead messages are dropped" if actual.result.dead_messages else "no sort is symmetric"
        pairs.append(("orbits", str(expected.orbits), str(orbits or f"none ({why})")))
    for key, declared, value in pairs:
        if declared != value:
            span, command = expected.key_span(key), actual.result_command
            shown = actual.command if key == "orbits" else command
            yield errors.ValueMismatch(key, declared, value, "", shown, span=span)


def violation_lengths(result: Result) -> dict[str, TraceLength]:
    """Return the steps of each counterexample, or `LOOP` for a lasso, whose length means little."""
    return {
        name: verdict.trace.depth if verdict.loop is None else LOOP
        for name, verdict in result.violated.items()
    }


def holding_names(result: Result) -> list[str]:
    """Return what a manifest lists under `holds`."""
    # This verdict only gets here if the manifest accepts the constraints, so it counts as holding.
    within = Inconclusive(Reason.CONSTRAINT)
    verdicts = ((claim.name, claim.verdict) for claim in result.properties)
    return [name for name, verdict in verdicts if isinstance(verdict, Holds) or verdict == within]


@frozen
class _Comparison:
    """One search and what is expected of it; `command` reproduces the search."""

    expected: Expectation
    result: Result
    command: str

    def unmet(self, key: str, name: str, what: str) -> Diagnostic:
        """Return the diagnostic for a name that is listed under `key`, and should not be."""
        span = self.expected.key_span(key, name)
        return errors.UnmetExpectation(key, name, what, self.command, span=span)

    def unlisted(
        self, key: str, name: str, what: str, steps: TraceLength | None = None
    ) -> Diagnostic:
        """Return the diagnostic for a name that `key` lacks; a table lists it with its `steps`."""
        entry = f'["{name}"]' if steps is None else inline_toml({name: steps})
        addition = f"`{key} = {entry}`"
        if key in self.expected.spans:  # TOML forbids a second line with this key.
            addition = f"`{entry.strip('[]{} ')}` to `{key}`"
        span = self.expected.key_span(key)
        return errors.UnexpectedResult(what, addition, self.command, key, span=span)

    def violation(self, name: str, length: TraceLength) -> Diagnostic:
        violated = f"is violated {_format_when_reached(length)}"
        if name in (self.expected.holds or ()):
            return self.unmet("holds", name, f"it {violated}")
        return self.unlisted("violated", name, f"the claim `{name}` {violated}", length)

    def claim_mismatches(self) -> Iterator[Diagnostic]:
        """Yield the mismatches in verdicts, covers, trace lengths and vacuity."""
        expected, result = self.expected, self.result
        violated, declared = violation_lengths(result), dict(expected.violated)
        if expected.holds is not None:
            yield from self._holds_mismatches(expected.holds, violated)
        exempt = expected.exempt.union(expected.holds or ()).difference(declared)
        reported = {name: length for name, length in violated.items() if name not in exempt}
        yield from self.length_mismatches("violated", expected.violated, reported)  # pyright: ignore[reportArgumentType]
        if expected.has_covers:
            yield from self.length_mismatches("covers", expected.covers, result.cover_depths)
        yield from self._unreachable_mismatches()
        yield from self._vacuity_mismatches()

    def path_search_mismatches(self) -> Iterator[Diagnostic]:
        """Yield the mismatches of a search in which no violation was to be found, and none is."""
        expected, found = self.expected, result_kind(self.result)
        if found is not expected.result:
            old, new, span = expected.result.value, found.value, expected.key_span("result")
            yield errors.ValueMismatch(
                "result", f'"{old}"', f'"{new}"', "", self.command, span=span
            )
        elif expected.checked is not None:
            for name in (claim.name for claim in self.result.properties):
                if name not in expected.checked:
                    yield self.unlisted("checked", name, f"the claim `{name}` is checked")

    def _holds_mismatches(
        self, listed: Collection[str], violated: Mapping[str, TraceLength]
    ) -> Iterator[Diagnostic]:
        holding = holding_names(self.result)
        for name in listed:
            if name in violated:
                yield self.violation(name, violated[name])
            elif name not in holding:
                yield self.unmet("holds", name, "it raises")
        for name in holding:
            if name not in listed:
                yield self.unlisted("holds", name, f"the claim `{name}` holds")

    def length_mismatches(
        self, key: str, declared: ViolationLengths, found: Mapping[str, TraceLength]
    ) -> Iterator[Diagnostic]:
        is_claim = key == "violated"
        absence = "it holds" if is_claim else "it is not reached"
        if self.expected.is_partial and not self.result.complete:
            absence = f"the first {self.result.statistics.distinct:,} states do not violate it"
        for name, steps in declared:  # Two aliases may give one claim two lengths.
            if name not in found:
                yield self.unmet(key, name, absence)
            elif steps is not None and found[name] != steps:
                old, new = _format_trace_length(steps), _format_trace_length(found[name])
                span = self.expected.key_span(key, name)
                yield errors.ValueMismatch(f"{key}.{name}", old, new, "", self.command, span=span)
        for name, steps in found.items():
            if name not in dict(declared) and (is_claim or name not in self.expected.unreachable):
                what = f"claim `{name}` is violated" if is_claim else f"cover `{name}` is reached"
                yield self.unlisted(key, name, f"the {what} {_format_when_reached(steps)}", steps)

    def _unreachable_mismatches(self) -> Iterator[Diagnostic]:
        """Check that each cover and abstract action is reached, unless listed as unreachable."""
        key, listed = "unreachable", self.expected.unreachable
        for cover in self.result.covers:
            name = cover.name
            if cover.witness is None and name not in (*listed, *dict(self.expected.covers)):
                yield self.unlisted(key, name, f"the cover `{name}` is not reached")
            elif cover.witness is not None and name in listed:
                length = _format_trace_length(cover.witness.depth)
                yield self.unmet(key, name, f"it is reached after {length}")
        for matched in self.result.refinement_coverage:
            for action in matched.missed:
                if (name := f"{matched.name}.{action}") not in listed:
                    what = f"the action `{action}` of `{matched.abstract}` is never taken"
                    yield self.unlisted(key, name, what)
            for action in matched.taken:
                if (name := f"{matched.name}.{action}") in listed:
                    yield self.unmet(key, name, "it is taken")

    def _vacuity_mismatches(self) -> Iterator[Diagnostic]:
        """Compare `untested` and `vacuous`, each only if the manifest has that key."""
        expected, result = self.expected, self.result
        untested, vacuous = untested_names(result), vacuous_names(result)
        if expected.untested is not None:
            for name in untested:
                if name not in expected.untested:
                    yield self.unlisted("untested", name, f"no state exercises `{name}`")
            for name in expected.untested:
                if name not in (*untested, *vacuous):
                    yield self.unmet("untested", name, "it is exercised")
        if expected.vacuous is not None:
            for name in _undeclared_vacuous(expected, result):
                yield self.unlisted("vacuous", name, f"the claim `{name}` holds vacuously")
            for name in expected.vacuous:
                if name not in vacuous:
                    yield self.unmet("vacuous", name, "it is exercised")

    def dead_action_mismatches(self) -> Iterator[Diagnostic]:
        for action in self.result.actions:
            name, is_listed = action.name, action.name in self.expected.dead
            if not action.taken and not is_listed:
                yield self.unlisted("dead", name, f"the action `{name}` is never taken")
            elif action.taken and is_listed:
                yield self.unmet("dead", name, f"it is taken {action.taken:,} times")


def has_same_counts(expected: Expectation, actual: ActualResult) -> bool:
    """Return whether the manifest has counts, and they all match."""
    return expected.distinct is not None and not any(_count_mismatches(expected, actual))


def untested_names(result: Result) -> tuple[str, ...]:
    """Return what a manifest lists under `untested`, each name once."""
    unlisted = LivenessVacuityCause | MistypedComparison | AtomicCalls
    names = (entry.name for entry in result.untested if not isinstance(entry.cause, unlisted))
    return tuple(dict.fromkeys(names))


def vacuous_names(result: Result) -> tuple[str, ...]:
    """Return what a manifest lists under `vacuous`."""
    listed = (entry for entry in result.untested if not isinstance(entry.cause, RecoveryByFault))
    return tuple(entry.name for entry in listed if entry.is_vacuous_liveness)


def _undeclared_vacuous(expected: Expectation, result: Result) -> list[str]:
    # Reports label these lines `untested`, so that key declares them too.
    declared = (*(expected.vacuous or ()), *(expected.untested or ()))
    return [name for name in vacuous_names(result) if name not in declared]


def vacuity_notes(expected: Expectation, actual: Outcome) -> tuple[str, ...]:
    """Return a note for each vacuous liveness claim of a model that does not opt in."""
    names = _undeclared_vacuous(expected, actual.result)
    if expected.vacuous is not None or expected.holds is None:
        return ()
    listed = ", ".join(f'"{name}"' for name in names)
    hint = f"if this is intended, add `vacuous = [{listed}]` to {expected.key_span('').path}"
    return tuple(
        f"{untested_message(entry, actual.module, actual.sources)}: {hint}"
        for entry in actual.result.untested
        if entry.name in names
    )


def recovery_notes(expected: Expectation, actual: Outcome) -> tuple[str, ...]:
    """Return a note for each claim that recovers only by a fault. Variants get none."""
    return tuple(
        f"in `{actual.spec}`, {vacuity_line(entry, actual.module, actual.sources)}"
        for entry in actual.result.untested
        if isinstance(entry.cause, RecoveryByFault) and expected.holds is not None
    )


def untested_notes(expected: Expectation, result: Result) -> tuple[str, ...]:
    """Return a note on vacuous claims if the model omits `untested`. Variants get none."""
    names = untested_names(result)
    if expected.untested is not None or expected.holds is None or not names:
        return ()
    quoted, listed = quote_names(names), ", ".join(f'"{n}"' for n in names)
    hint = f"if this is intended, add `untested = [{listed}]` to {expected.key_span('').path}"
    return (f"no state exercises {quoted}: {hint}",)


def _mention_symmetry(diagnostic: Diagnostic) -> Diagnostic:
    match diagnostic:
        case errors.ValueMismatch():
            return replace(diagnostic, how=" with symmetry")
        case errors.UnexpectedResult() | errors.UnmetExpectation():
            return replace(diagnostic, what=f"{diagnostic.what} with symmetry")
        case _:
            return diagnostic


def _format_when_reached(length: TraceLength) -> str:
    return "by a loop" if length == LOOP else f"after {_format_trace_length(length)}"


def _format_trace_length(length: TraceLength) -> str:
    if length == LOOP:
        return "a loop"
    return "1 step" if length == 1 else f"{length} steps"


def breaks_mismatches(
    name: str, violated: Collection[str], declared: Expectation, command: str
) -> Iterator[Diagnostic]:
    """Yield a diagnostic if `violated` differs from the claims that the variant must violate."""
    breaks = tuple(claim for claim, _ in declared.violated)
    actual = required_breaks(violated, breaks, declared.exempt)
    if set(actual) != set(breaks):
        span = declared.key_span("")
        line = f"breaks={_breaks_literal(actual)}"
        yield errors.VariantViolationMismatch(
            name, format_claim_names(actual), format_claim_names(breaks), command, line, span=span
        )


def format_claim_names(claims: tuple[str, ...]) -> str:
    return quote_names(claims) or "nothing"


def _breaks_literal(claims: tuple[str, ...]) -> str:
    """Format `claims` as the source text of a `breaks=` argument."""
    listed = ", ".join(f'"{claim}"' for claim in claims)
    return listed if len(claims) == 1 else f"({listed})"


def exempt_claims(cls: type[Spec]) -> frozenset[str]:
    """Return the names of the lemmas and refinement mappings of `cls`, inherited ones included.

    Lemmas only support proofs, and a changed protocol rarely still refines anything.  The lemmas of
    components are not included.
    """
    marks = marks_of(cls).items()
    return frozenset(name for name, mark in marks if mark.lemma or mark.role is Role.REFINES)
