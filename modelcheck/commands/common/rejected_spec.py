"""The result for a spec that failed to load or was given invalid arguments."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.commands.common.exit_status import exit_code_for_error
from modelcheck.commands.common.loader import read_diagnostic_sources
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.source.span import SourceFile


@dataclass(frozen=True)
class RejectedSpec:
    """A spec that could not be checked, because it or the arguments are invalid."""

    spec: str
    error: SpecError | ConfigError
    is_variant: bool = False
    """Whether only a variant was rejected, and its spec was checked."""

    @property
    def exit_code(self) -> ExitCode:
        return exit_code_for_error(self.error)

    @property
    def sources(self) -> Mapping[str, SourceFile]:
        """The readable source files that the diagnostics refer to."""
        return read_diagnostic_sources(self.error.diagnostics)
