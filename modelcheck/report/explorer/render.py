"""Render the explorer's static document, and the fragments that its script swaps in."""

from __future__ import annotations

from base64 import b64encode
from dataclasses import replace
from hashlib import sha256
from typing import TYPE_CHECKING, Final, NamedTuple

from markupsafe import Markup

from modelcheck.report.html.render import read_resource, render_template

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.explorer.view_model import ModelView, StatusView, StepListView
    from modelcheck.report.html.view_model import TraceView

_LABEL_WIDTH: Final = 28


class Document(NamedTuple):
    """A page and its Content-Security-Policy, which admits only the page's own script."""

    html: str
    policy: str


def explorer_document(title: str) -> Document:
    """Return the page without any data from the spec, which its script requests."""
    script = "\n\n".join(map(read_resource, ("trace.js", "explorer/explorer.js")))
    style = "\n\n".join(map(read_resource, ("page.css", "explorer/explorer.css")))
    html = render_template(
        "explorer/document.html",
        title=title,
        style=Markup(style),  # noqa: S704  # trusted
        script=Markup(script),  # noqa: S704  # trusted
    )
    digest = b64encode(sha256(script.encode()).digest()).decode()
    policy = (
        f"default-src 'none'; script-src 'sha256-{digest}'; style-src 'unsafe-inline'; "
        "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'"
    )
    return Document(html, policy)


def state_fragments(
    status: StatusView, steps: StepListView, at: int, later: Sequence[str]
) -> dict[str, str]:
    """Return the fragments that depend on the selected state, by element id.

    `at` is the number of the selected step, and `later` has the keys of the trace's steps after it.
    """
    return {
        "status": render_template("explorer/status.html", status=status),
        "steps": render_template("explorer/steps.html", steps=steps, at=at, later=later),
    }


def trace_fragments(model: ModelView, trace: TraceView | None) -> dict[str, str]:
    """Return the other fragments; `trace` is `None` until an initial state is chosen."""
    return {
        "model": render_template("explorer/model.html", model=model),
        "target": render_template("explorer/targets.html", model=model),
        "trace": render_template("explorer/trace.html", trace=trace and _with_short_labels(trace)),
    }


def _with_short_labels(trace: TraceView) -> TraceView:
    """Drop the changes that do not fit beside the diagram; the state table has them in full."""
    steps = tuple(
        replace(each, other_changes=tuple(x for x in each.other_changes if len(x) <= _LABEL_WIDTH))
        for each in trace.steps
    )
    return replace(trace, steps=steps)
