"""The result for a spec that failed to load or was given invalid arguments."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.commands.common.exit_status import exit_of
from modelcheck.commands.common.loader import sources_of
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.source.span import SourceFile


@dataclass(frozen=True)
class RejectedSpec:
    """A spec that cannot be run, or a call that does not fit it."""

    spec: str
    error: SpecError | ConfigError
    twin: bool = False
    """The error is that of a broken twin alone: its spec was run."""

    @property
    def exit_code(self) -> ExitCode:
        """What the rejection means to whoever asked."""
        return exit_of(self.error)

    @property
    def sources(self) -> Mapping[str, SourceFile]:
        """The files that the findings point into, as far as they can be read."""
        return sources_of(self.error.diagnostics)
