"""Check that a variant violates exactly the claims listed in its `breaks`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.commands.common.exit_status import to_declare
from modelcheck.manifests.errors import VariantViolationMismatch

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from modelcheck.manifests.manifest import Expectation
    from modelcheck.source.diagnostic import Diagnostic


def breaks_mismatches(
    name: str, violated: Collection[str], declared: Expectation, look: str
) -> Iterator[Diagnostic]:
    """Find that a twin breaks other claims than it declares; `declared` has no more than those."""
    breaks = tuple(each for each, _ in declared.violated)
    found = to_declare(violated, breaks, declared.excused)
    if set(found) != set(breaks):
        place = declared.place("")
        line = f"breaks={_breaks_literal(found)}"
        yield VariantViolationMismatch(
            name, format_claim_names(found), format_claim_names(breaks), look, line, span=place
        )


def format_claim_names(claims: tuple[str, ...]) -> str:
    """Name claims in a sentence."""
    return ", ".join(f"`{each}`" for each in claims) or "nothing"


def _breaks_literal(claims: tuple[str, ...]) -> str:
    """Give what stands after `breaks=` in the spec."""
    listed = ", ".join(f'"{each}"' for each in claims)
    return listed if len(claims) == 1 else f"({listed})"
