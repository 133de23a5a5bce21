"""List the claims that a variant may break without declaring it: lemmas, refinement."""

from __future__ import annotations

from modelcheck.lang import Spec
from modelcheck.lang.marks import MARK, Mark, Role


def exempt_claims(cls: type[Spec]) -> frozenset[str]:
    """Return the names of the lemmas and refinement mappings of `cls`, inherited ones included.

    Lemmas only support proofs, and a changed protocol rarely still refines anything.  The lemmas of
    components are not included.
    """
    marks: dict[str, object] = {}
    for each in reversed(cls.__mro__):
        marks |= {name: getattr(member, MARK, None) for name, member in vars(each).items()}
    return frozenset(
        name
        for name, mark in marks.items()
        if isinstance(mark, Mark) and (mark.lemma or mark.role is Role.REFINES)
    )
