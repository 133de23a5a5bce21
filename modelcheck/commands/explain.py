"""Registry of all diagnostics, and lookup of their explanation pages."""

from __future__ import annotations

from importlib.resources import files
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.common.errors import SWEEP_DIAGNOSTICS, USAGE_DIAGNOSTICS, UnknownCode
from modelcheck.commands.mutants.errors import MUTATION
from modelcheck.commands.proofs.errors import (
    CERTIFICATE_DIAGNOSTICS,
    INFERENCE_DIAGNOSTICS,
    PROVING,
)
from modelcheck.export.tla.errors import EXPORT_DIAGNOSTICS
from modelcheck.frontend.errors.calls import CALLS
from modelcheck.frontend.errors.checks import CHECKS
from modelcheck.frontend.errors.classes import CLASSES
from modelcheck.frontend.errors.components import COMPONENTS
from modelcheck.frontend.errors.expressions import EXPRESSIONS
from modelcheck.frontend.errors.loading import LOADING
from modelcheck.frontend.errors.parametric import PARAMETRIC
from modelcheck.frontend.errors.refinements import REFINEMENTS
from modelcheck.frontend.errors.statements import STATEMENTS
from modelcheck.frontend.errors.temporal import TEMPORAL
from modelcheck.frontend.errors.typing import TYPING
from modelcheck.manifests.errors import MANIFEST
from modelcheck.report.saved_traces.errors import REPORT_DIAGNOSTICS
from modelcheck.source.diagnostic import ConfigError, Diagnostic

if TYPE_CHECKING:
    from importlib.resources.abc import Traversable

ALL_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    *LOADING,
    *STATEMENTS,
    *EXPRESSIONS,
    *CALLS,
    *CLASSES,
    *COMPONENTS,
    *REFINEMENTS,
    *TEMPORAL,
    *CHECKS,
    *TYPING,
    *PARAMETRIC,
    *USAGE_DIAGNOSTICS,
    *MANIFEST,
    *SWEEP_DIAGNOSTICS,
    *MUTATION,
    *PROVING,
    *CERTIFICATE_DIAGNOSTICS,
    *INFERENCE_DIAGNOSTICS,
    *REPORT_DIAGNOSTICS,
    *EXPORT_DIAGNOSTICS,
)

RETIRED_CODES: tuple[str, ...] = ("MC107", "MC271", "MC276")
"""Codes that only earlier versions report.  They keep a page, and are never reused."""


def explanation_page(code: str) -> str:
    """Return the Markdown page for `code`: a failing example, its diagnostic and the fix.

    Raises: `ConfigError` (MC308) if there is no such code.
    """
    codes = sorted(each.code for each in ALL_DIAGNOSTICS)
    normalised = code.upper()
    if normalised not in codes and normalised not in RETIRED_CODES:
        raise ConfigError(UnknownCode(code, codes[0], codes[-1]))
    return (_folder() / f"{normalised}.md").read_text(encoding="utf-8")


def _folder() -> Traversable:
    """Return the folder of error pages, in the installed package or the source checkout."""
    installed = files("modelcheck") / "pages"
    if installed.is_dir():
        return installed
    return Path(__file__).parents[2] / "docs" / "errors"
