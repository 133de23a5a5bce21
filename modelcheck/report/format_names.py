"""Names of the report formats, apart from their renderers so that `mc --help` loads none."""

from __future__ import annotations

from typing import Final

TRACE_FORMATS: Final = ("itf", "mermaid", "dot")
"""Formats that contain a single trace per spec."""

DIAGRAM_FORMATS: Final = frozenset({"html", *TRACE_FORMATS})
"""Formats that show the traces to covers when no claim is violated."""

CI_FORMATS: Final = ("junit", "sarif", "github", "markdown")
"""Formats for dashboards, code scanning and pull requests."""

SINGLE_DOCUMENT_FORMATS: Final = frozenset({"html", "mermaid", *CI_FORMATS})
"""Formats in which the reports of several specs must be merged, not concatenated."""
