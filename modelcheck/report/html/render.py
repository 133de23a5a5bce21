"""Render the HTML report from Jinja templates, escaping all text."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from hashlib import sha256
from importlib.resources import files
from typing import TYPE_CHECKING, Any, Final

from jinja2 import Environment, FunctionLoader, StrictUndefined
from markupsafe import Markup

from modelcheck.report.html.diagram_footer import footer_rows
from modelcheck.report.html.lane_filter import MAX_UNFILTERED_LANES
from modelcheck.report.html.sequence_diagram import layout_diagram, step_y
from modelcheck.report.html.sweep_grid import sweep_grids
from modelcheck.report.html.truncation import step_arguments_label, step_change_labels
from modelcheck.report.markdown.summary_page import INTRODUCTION, TITLE, holds_in_text, totals_text
from modelcheck.report.text.sweep import legend_lines
from modelcheck.source.quoting import escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.html.view_model import Cell, Run, SpecView, StepView
    from modelcheck.report.json_values import Json
    from modelcheck.report.markdown.summary_page import SpecSummary
    from modelcheck.report.results.sweep import Sweep


_BREAK: Final = re.compile(r"(?<=[a-z])(?=[A-Z]|\d+\b)|(?<=[._])(?=\w)")


def section(chapter: SpecView) -> str:
    """Give the part of the page that is about a spec."""
    return _template("chapter.html").render(
        chapter=chapter,
        drawing=layout_diagram,
        level=step_y,
        beside=step_arguments_label,
        told_in=step_change_labels,
        feet=footer_rows,
        many=MAX_UNFILTERED_LANES,
        data=_trace_json,
        parts=_split_at_word_breaks,
        who=_actor_name,
    )


def sweep_section(sweep: Sweep, text: str) -> str:
    """Give the part of the page that is a map; `text` is the report of the sweep as text."""
    # The map has words for the marks of the text.
    lines = [each.removeprefix("* ") for each in legend_lines(sweep) if not each.startswith("-")]
    template = _template("sweep.html")
    return template.render(spec=sweep.spec, grids=sweep_grids(sweep), lines=lines, text=text)


def summary_document(specs: Sequence[SpecSummary]) -> str:
    """Give the whole file that says what holds of the specs of a folder."""
    template = _template("verified.html")
    return template.render(
        title=TITLE,
        about=INTRODUCTION,
        counted=totals_text(specs),
        specs=specs,
        where=holds_in_text,
    )


def text_section(title: str, text: str) -> str:
    """Give a part of the page that is a text with a title, as where there is no verdict."""
    return _template("text.html").render(title=title, text=text)


def document(title: str, sections: Sequence[str]) -> str:
    """Give the whole file, without an end of line at its end.

    Requires: `sections` come from the other functions here.
    """
    script = _text("page.js")
    return _template("page.html").render(
        title=title,
        sections=[Markup(each) for each in sections],  # noqa: S704  # escaped when it was made
        style=Markup(_text("page.css")),  # noqa: S704  # our own
        script=Markup(script),  # noqa: S704  # our own
        digest=b64encode(sha256(script.encode()).digest()).decode(),
    )


def _template(name: str) -> Any:  # noqa: ANN401  # jinja2 does not say
    environment = Environment(
        autoescape=True,
        finalize=_escape_invisible,
        loader=FunctionLoader(_text),
        trim_blocks=True,
        lstrip_blocks=True,
        undefined=StrictUndefined,
    )
    return environment.get_template(name)


def _split_at_word_breaks(name: str) -> list[str]:
    """Give the parts of a name between which it may break where there is no room."""
    return _BREAK.split(name)


def _text(name: str) -> str:
    return files("modelcheck.report.html").joinpath(name).read_text(encoding="utf-8").rstrip("\n")


def _escape_invisible(value: object) -> object:
    """Write out what cannot be seen in a text, and what would turn its direction."""
    return escape_controls_multiline(value) if type(value) is str else value


def _trace_json(run: Run) -> Markup:
    """Give what the script shows of a run, as JSON that ends no element of HTML."""
    states = [each.cells for each in run.moments]
    steps: list[Json] = [
        {
            "who": _actor_name(run, each),
            "action": each.action,
            "given": each.given,
            "says": each.says,
            "error": each.error,
            "ran": [[number, list(lines)] for number, lines in each.ran],
            "set": _changed(before, each.cells),
        }
        for before, each in zip([(), *states], run.moments, strict=False)
    ]
    data: dict[str, Json] = {
        "places": [
            [each.field, each.row, each.column, each.sort, each.empty, each.is_read]
            for each in run.places
        ],
        "steps": steps,
        "truths": [[each.name, list(each.held), each.is_condition] for each in run.truths],
        "extracts": [
            [each.place, [[number, text] for number, text in each.lines]] for each in run.extracts
        ],
        "loop": run.loop,
        "broken": list(run.broken),
    }
    text = json.dumps(_visible(data), separators=(",", ":"), ensure_ascii=False)
    safe = text.replace("&", "\\u0026").replace("<", "\\u003c").replace(">", "\\u003e")
    return Markup(safe)  # noqa: S704  # no character of it means anything in HTML


def _actor_name(run: Run, moment: StepView) -> str:
    """Give the name of who acts, which is empty for a step of nobody."""
    lane = None if moment.lane is None else run.lanes[moment.lane]
    return "" if lane is None or lane.sort is None else lane.name


def _changed(before: tuple[Cell, ...], after: tuple[Cell, ...]) -> dict[str, Json]:
    """Give the cells that a step changed, by their numbers; all of them of the first."""
    return {
        str(number): each if isinstance(each, str) else list(each)
        for number, each in enumerate(after)
        if not before or before[number] != each
    }


def _visible(json: Json) -> Json:
    match json:
        case str():
            return escape_controls_multiline(json)
        case list():
            return [_visible(each) for each in json]
        case dict():
            return {key: _visible(each) for key, each in json.items()}
        case _:
            return json
