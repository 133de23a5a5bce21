"""Diagnostics of `mc mutate`."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class FailingBaseline(Diagnostic):
    """The spec fails before any mutation, so a mutation score would be meaningless."""

    code: ClassVar[str] = "MC395"
    message_template: ClassVar[str] = "the spec itself {failure}, so its mutants would fail too"
    help_template: ClassVar[str] = "fix the spec first; `mc check {spec}` shows the failure"

    spec: str
    failure: str


MUTATION_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (FailingBaseline,)
