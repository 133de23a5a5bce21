"""Findings about searches for invariants."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class InferenceUnsupported(Diagnostic):
    """A search for invariants is asked for of a spec whose state is not of integers."""

    code: ClassVar[str] = "MC364"
    says: ClassVar[str] = "`--find` finds no invariant of `{spec}`: {why}"
    advises: ClassVar[str] = "leave `--find` out, and write lemmas: `@invariant(lemma=True)`"

    spec: str
    why: str


INFERENCE_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (InferenceUnsupported,)
"""All findings of this file."""
