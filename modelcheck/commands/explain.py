"""Registry of all diagnostics, and lookup of their explanation pages."""

from __future__ import annotations

from importlib.resources import files
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.classification.errors import CLASSIFY_DIAGNOSTICS
from modelcheck.commands.common.errors import SWEEP_DIAGNOSTICS, USAGE_DIAGNOSTICS, UnknownCode
from modelcheck.commands.exploration.server_errors import EXPLORER_DIAGNOSTICS
from modelcheck.commands.mutants.errors import MUTATION_DIAGNOSTICS
from modelcheck.commands.proofs.errors import (
    CERTIFICATE_DIAGNOSTICS,
    INFERENCE_DIAGNOSTICS,
    PROOF_DIAGNOSTICS,
)
from modelcheck.explicit.checkpoints.errors import STORE_DIAGNOSTICS
from modelcheck.explicit.cluster.errors import CLUSTER_DIAGNOSTICS
from modelcheck.explicit.graph.errors import GRAPH_DIAGNOSTICS
from modelcheck.explicit.python_tier.errors import RUN_TIME_DIAGNOSTICS
from modelcheck.export.tla.errors import EXPORT_DIAGNOSTICS
from modelcheck.frontend.errors.calls import CALL_DIAGNOSTICS
from modelcheck.frontend.errors.checks import STATIC_CHECK_DIAGNOSTICS
from modelcheck.frontend.errors.classes import CLASS_DIAGNOSTICS
from modelcheck.frontend.errors.components import COMPONENT_DIAGNOSTICS
from modelcheck.frontend.errors.effects import EFFECT_DIAGNOSTICS
from modelcheck.frontend.errors.expressions import EXPRESSION_DIAGNOSTICS
from modelcheck.frontend.errors.growth import GROWTH_DIAGNOSTICS
from modelcheck.frontend.errors.loading import LOADING_DIAGNOSTICS
from modelcheck.frontend.errors.monotonic import MONOTONIC_DIAGNOSTICS
from modelcheck.frontend.errors.parametric import PARAMETRIC_DIAGNOSTICS
from modelcheck.frontend.errors.refinements import REFINEMENT_DIAGNOSTICS
from modelcheck.frontend.errors.statements import STATEMENT_DIAGNOSTICS
from modelcheck.frontend.errors.temporal import TEMPORAL_DIAGNOSTICS
from modelcheck.frontend.errors.tiers import TIER_DIAGNOSTICS
from modelcheck.frontend.errors.typing import TYPE_DIAGNOSTICS
from modelcheck.frontend.log_mapping.errors import MAPPING_DIAGNOSTICS
from modelcheck.logs.errors import READING_DIAGNOSTICS
from modelcheck.manifests.errors import MANIFEST_DIAGNOSTICS
from modelcheck.report.saved_traces.errors import REPORT_DIAGNOSTICS
from modelcheck.source.diagnostic import ConfigError, Diagnostic

if TYPE_CHECKING:
    from importlib.resources.abc import Traversable

ALL_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    *LOADING_DIAGNOSTICS,
    *STATEMENT_DIAGNOSTICS,
    *EXPRESSION_DIAGNOSTICS,
    *CALL_DIAGNOSTICS,
    *CLASS_DIAGNOSTICS,
    *COMPONENT_DIAGNOSTICS,
    *REFINEMENT_DIAGNOSTICS,
    *TEMPORAL_DIAGNOSTICS,
    *STATIC_CHECK_DIAGNOSTICS,
    *TYPE_DIAGNOSTICS,
    *EFFECT_DIAGNOSTICS,
    *TIER_DIAGNOSTICS,
    *MONOTONIC_DIAGNOSTICS,
    *PARAMETRIC_DIAGNOSTICS,
    *USAGE_DIAGNOSTICS,
    *MANIFEST_DIAGNOSTICS,
    *SWEEP_DIAGNOSTICS,
    *CLASSIFY_DIAGNOSTICS,
    *MUTATION_DIAGNOSTICS,
    *PROOF_DIAGNOSTICS,
    *CERTIFICATE_DIAGNOSTICS,
    *INFERENCE_DIAGNOSTICS,
    *REPORT_DIAGNOSTICS,
    *RUN_TIME_DIAGNOSTICS,
    *EXPORT_DIAGNOSTICS,
    *CLUSTER_DIAGNOSTICS,
    *STORE_DIAGNOSTICS,
    *READING_DIAGNOSTICS,
    *MAPPING_DIAGNOSTICS,
    *GROWTH_DIAGNOSTICS,
    *GRAPH_DIAGNOSTICS,
    *EXPLORER_DIAGNOSTICS,
)

RETIRED_CODES: tuple[str, ...] = (
    "MC107",
    "MC121",
    "MC131",
    "MC144",
    "MC157",
    "MC197",
    "MC201",
    "MC202",
    "MC209",
    "MC271",
    "MC276",
    "MC283",
)
"""Codes that only earlier versions report.  They keep a page, and are never reused."""


def explanation_page(code: str) -> str:
    """Return the Markdown page for `code`: a failing example, its diagnostic and the fix.

    Raises: `ConfigError` (MC308) if there is no such code.
    """
    codes = sorted(each.code for each in ALL_DIAGNOSTICS)
    normalised = code.upper()
    if normalised not in codes and normalised not in RETIRED_CODES:
        raise ConfigError(UnknownCode(code, codes[0], codes[-1]))
    return (_error_pages_folder() / f"{normalised}.md").read_text(encoding="utf-8")


def _error_pages_folder() -> Traversable:
    """Return the folder of error pages, in the installed package or the source checkout."""
    installed = files("modelcheck") / "pages"
    if installed.is_dir():
        return installed
    return Path(__file__).parents[2] / "docs" / "errors"
