"""Write a trace in the Informal Trace Format (ITF) of Apalache and Quint.

See https://apalache-mc.org/docs/adr/015adr-trace.html.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.trace_formats.itf_values import itf_type, itf_value

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.report.json_values import Json
    from modelcheck.report.trace_formats.selection import SelectedTrace
    from modelcheck.semantics.trace import Binding, Step

_FORMAT: Final[dict[str, Json]] = {
    "format": "ITF",
    "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
}


def itf(run: SelectedTrace) -> str:
    """Give the run as one line of JSON.

    A last step that has no state is told in `#meta`, as each state of the format has all fields.
    """
    steps, names = run.trace.steps, [each.name for each in run.module.fields]
    types = [each.type for each in run.module.fields]
    states: list[Json] = [
        {
            "#meta": {"index": number, **_step_metadata(step)},
            **dict(zip(names, map(itf_value, step.state, types), strict=True)),
        }
        for number, step in enumerate(steps)
        if step.state is not None
    ]
    about: dict[str, Json] = {
        "source": run.spec,
        "status": run.status,
        "property": run.name,
        "description": run.sentence,
        "binding": _binding(run.binding),
        "varTypes": {each.name: itf_type(each.type) for each in run.module.fields},
    }
    if steps[-1].state is None:
        about["failed"] = _step_metadata(steps[-1])
    # The last state is that after step `loop`, so what repeats begins with the one after it.
    loop: dict[str, Json] = {} if run.loop is None else {"loop": min(run.loop + 1, run.trace.depth)}
    return json_line({"#meta": _FORMAT | about, "vars": [*names], "states": states, **loop})


def itf_placeholder(about: Mapping[str, Json]) -> str:
    """Give a trace without states, whose `#meta` says why there are none."""
    return json_line({"#meta": {**_FORMAT, **about, "varTypes": {}}, "vars": [], "states": []})


def _step_metadata(step: Step) -> dict[str, Json]:
    """Give what led to a state; nothing but an error leads to the first."""
    taken: dict[str, Json] = (
        {}
        if step.action is None
        else {"action": step.action, "arguments": _binding(step.arguments)}
    )
    return taken if step.error is None else taken | {"error": step.error}


def _binding(binding: Binding) -> dict[str, Json]:
    return {name: itf_value(value) for name, value in binding}
