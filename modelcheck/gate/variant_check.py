"""Check that a variant violates exactly the claims listed in its `breaks`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.commands.common.exit_status import required_breaks
from modelcheck.manifests.errors import VariantViolationMismatch

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from modelcheck.manifests.manifest import Expectation
    from modelcheck.source.diagnostic import Diagnostic


def breaks_mismatches(
    name: str, violated: Collection[str], declared: Expectation, command: str
) -> Iterator[Diagnostic]:
    """Yield a diagnostic if `violated` differs from the claims that the variant must violate."""
    breaks = tuple(each for each, _ in declared.violated)
    actual = required_breaks(violated, breaks, declared.exempt)
    if set(actual) != set(breaks):
        span = declared.key_span("")
        line = f"breaks={_breaks_literal(actual)}"
        yield VariantViolationMismatch(
            name, format_claim_names(actual), format_claim_names(breaks), command, line, span=span
        )


def format_claim_names(claims: tuple[str, ...]) -> str:
    return ", ".join(f"`{each}`" for each in claims) or "nothing"


def _breaks_literal(claims: tuple[str, ...]) -> str:
    """Format `claims` as the source text of a `breaks=` argument."""
    listed = ", ".join(f'"{each}"' for each in claims)
    return listed if len(claims) == 1 else f"({listed})"
