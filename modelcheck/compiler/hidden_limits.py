"""List all the reasons why a spec does not compile, including those that the first ones hide.

A *limit* is a diagnostic about valid code that the compiler cannot translate.  A failed lowering
finds only some of them, so a user who removed those would then meet more.  Two kinds are hidden:

- The static checks have not run.  `_limits_from_checks` runs them on the statements that compiled.
- Lowering has skipped code, such as the block of a `with` that does not compile.
  `_limits_from_recovery` lowers the spec again with `lowering/error_recovery.py`, which visits it.

That is slow, so `pipeline.try_lower` does it only for the failure that it reports.

Invariant: this module only adds notes to a spec that is already known not to compile.  It runs
passes on incomplete code, where they may crash.  Such a crash loses just the notes of that pass.

Tests: `test_hidden_limits_are_found_once_despite_a_retry` checks that the work is not repeated.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from modelcheck.compiler.loaded_spec import Draft, Failure, Limited
from modelcheck.compiler.lowering.core.context import Instance, LoweringContext
from modelcheck.compiler.lowering.reported_diagnostics import at_users_lines
from modelcheck.compiler.release_history import Fallback
from modelcheck.compiler.value_semantics import check_module
from modelcheck.loader.errors.checks import FieldReadBeforeSet, FieldsUnset, OrderDependentList
from modelcheck.loader.errors.expressions import StringValue
from modelcheck.loader.errors.typing import RecursiveRecord
from modelcheck.source.diagnostic import Diagnostic, SpecError


def with_hidden_limits(limited: Limited, rerun: Callable[[LoweringContext], object]) -> Limited:
    """Return the failure with all its limits.  `rerun` lowers and checks the spec in a new context.

    Requires: all attempts have ended, since this changes the facts of the failure's draft.
    """
    if limited.draft is None or not limited.draft.is_partial:
        return limited
    context = limited.draft.context
    context.releases.requested = max(Fallback)  # Report nothing that a fallback would remove.
    from_checks = _limits_from_checks(limited.draft)
    context.inference.renew_round_budget()  # Recovery reaches more code, and infers more.
    from_recovery = _limits_from_recovery(context, rerun)
    diagnostics = (*limited.diagnostics, *from_checks, *from_recovery)
    return replace(limited, diagnostics=diagnostics, draft=None)


def _limits_from_checks(draft: Draft) -> list[Diagnostic]:
    """Return the limits that the static checks find in a partly lowered module."""
    try:
        violations = check_module(draft.module, draft.context).violations
    except Exception:  # noqa: BLE001  # The checks may rely on a statement that is missing.
        return []
    # A missing statement may be the one that assigns a field.
    return [
        violation
        for violation in at_users_lines(violations, draft.context)
        if not violation.rejects and not isinstance(violation, FieldsUnset | FieldReadBeforeSet)
    ]


def _limits_from_recovery(
    original: LoweringContext, rerun: Callable[[LoweringContext], object]
) -> list[Diagnostic]:
    """Lower a spec again with error recovery; return the limits on lines that had none."""
    from modelcheck.compiler.lowering.error_recovery import ErrorRecovery  # start-up time

    cls, inference = original.spec_class, original.inference
    options = replace(original.options, is_refined=True, field_types={})
    known_lines = {(limit.span.path, limit.span.line) for limit in original.diagnostics}
    # Only recovery gives such a record a type, so nothing else has seen the code that uses it.
    has_recursive_record = any(isinstance(limit, RecursiveRecord) for limit in original.diagnostics)
    other_kinds = (StringValue, OrderDependentList) if has_recursive_record else ()

    def is_new_limit(limit: Diagnostic) -> bool:
        return not limit.rejects and (limit.span.path, limit.span.line) not in known_lines

    with suppress(Exception):  # Lowering may rely on a type that is missing.
        while True:  # `finish_round` raises if the rounds run out.
            recovery = ErrorRecovery()
            visitors = original.visitors._replace(
                expression=recovery.lower_expression, recover=recovery.visit_failed
            )
            context = LoweringContext(
                original.loaded, cls, Instance(cls), visitors, options, inference, original.releases
            )
            failure = None
            with suppress(SpecError):  # It fails again, as expected.
                failure = rerun(context)
            if inference.finish_round():
                limits = recovery.find_limits(context, other_kinds)
                if has_recursive_record and isinstance(failure, Failure) and failure.draft:
                    limits += _limits_from_checks(failure.draft)
                return list(filter(is_new_limit, limits))
    return []
