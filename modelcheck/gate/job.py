"""A gate job: one spec or variant, one model and the expected result."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.manifests.parameters import RawParameters
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.quoting import shell_quote

if TYPE_CHECKING:
    from modelcheck.manifests.manifest import Expectation


@dataclass(frozen=True)
class Job:
    """A spec or a twin under the parameters of a model, and what that must give.

    `findings` say what is not as declared before anything is run; `claims` is the digest
    that the manifest has for what the spec asks; `text` names all that its file defines, if that is
    known.  One that `is_slow` is run if all are asked for.
    """

    path: Path
    class_name: str
    model: str
    parameters: RawParameters
    expected: Expectation
    claims: str | None = None
    findings: tuple[Diagnostic, ...] = ()
    text: str | None = None
    is_slow: bool = False

    @property
    def is_twin(self) -> bool:
        """Whether it is a broken twin of the spec."""
        return self.expected.holds is None

    @property
    def spec(self) -> str:
        """The class, as a person types it."""
        return f"{self.path}::{self.class_name}"

    @property
    def look(self) -> str:
        """The call that shows a person what this job finds."""
        model = f" --model {self.model}" if self.parameters else ""  # there may be no manifest
        return f"mc check {shell_quote(self.spec)}{model} --keep-going"
