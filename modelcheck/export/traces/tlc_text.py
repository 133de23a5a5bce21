r"""Parse the trace that TLC prints, with or without `-tool`.

State 2: <multicast line 120, col 5 to line 126, col 70 of module Isis>
/\ phase = (Message1 :> "ASKED" @@ Message2 :> "IDLE")
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from modelcheck.export.traces.raw_trace import RawTrace, TraceParseError
from modelcheck.export.traces.tla_values import parse_value

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.export.traces.raw_trace import RawValue

_ANSI_COLOR: Final = re.compile(r"\x1b\[[\d;]*m")
_TOOL_MARKER: Final = re.compile(r"^@!@!@(?:START|END)MSG .*$", re.MULTILINE)
_HEADER: Final = re.compile(
    r"""^(?: State\ (?P<number>\d{1,9}):
           | (?P<tool_number>\d{1,9}):(?=\ <|\ Stuttering|\ Back\ to\ state|$)
           | (?=Back\ to\ state)
         )\ ?(?P<label>.*)$""",
    re.MULTILINE | re.VERBOSE,
)
_HEADER_WORDS: Final = re.compile(r"\bState \d+:|Back to state")
_BACK_TO_STATE: Final = re.compile(r"Back to state:? ?(\d{1,9})?")
_INITIAL_STATE_VIOLATION: Final = re.compile(r"is violated by the initial state:$", re.MULTILINE)
_VARIABLE: Final = re.compile(r"^(?:/\\ )?(\w+) = ", re.MULTILINE)
_ACTION: Final = re.compile(r"<(\w+)(?:\(.*\))? line ")


def parse_tlc_text(output: str) -> RawTrace | None:
    """Return the first trace in TLC's output, or `None` if the text is not from TLC.

    Raises: `TraceParseError` if it is from TLC, and has no well-formed trace.
    """
    lines = [" ".join(line.split()) for line in _ANSI_COLOR.sub("", output).split("\n")]
    text = _TOOL_MARKER.sub("", "\n".join(lines))
    headers = list(_HEADER.finditer(text))
    if not headers:
        if initial := _INITIAL_STATE_VIOLATION.search(text):
            return RawTrace((_parse_state(text[initial.end() :], 1),), (None,))
        if _TOOL_MARKER.search(output) or "TLC2 Version" in output:
            message = "this output of TLC has no trace"
            raise TraceParseError(message)
        return None
    for line_number, line in enumerate(lines, 1):
        # Skipping such a line would silently shorten the trace.
        if _HEADER_WORDS.search(line) and not _HEADER.match(line):
            message = f"line {line_number} has text before `State` or `Back to state`"
            raise TraceParseError(message)
    states: list[Mapping[str, RawValue]] = []
    actions: list[str | None] = []
    ends = [*(each.start() for each in headers[1:]), len(text)]
    for header, end in zip(headers, ends, strict=True):
        label = header["label"]
        action = action_match[1] if (action_match := _ACTION.search(label)) else None
        if back := _BACK_TO_STATE.match(label):
            # With `-tool`, the target comes first: "2: Back to state: <...>".
            target = back[1] or header["tool_number"]
            if target is None:
                message = "`Back to state` has no number"
                raise TraceParseError(message)
            return RawTrace(tuple(states), tuple(actions), int(target) - 1, action)
        number = int(header["number"] or header["tool_number"])
        if number == 1 and states:  # With `-continue`, the next trace starts here.
            break
        if number != len(states) + 1:
            message = f"state {number} stands where state {len(states) + 1} is expected"
            raise TraceParseError(message)
        if "Stuttering" in label.partition(" line ")[0] and action is None:
            break
        states.append(_parse_state(text[header.end() : end], number))
        actions.append(action)
    return RawTrace(tuple(states), tuple(actions))


def _parse_state(text: str, number: int) -> Mapping[str, RawValue]:
    """Return the variables in the first paragraph of `text`."""
    before, *parts = _VARIABLE.split(text.lstrip("\n").partition("\n\n")[0])
    names, values = parts[::2], parts[1::2]
    if before or not names:
        message = f"state {number} does not start with `variable = value`"
        raise TraceParseError(message)
    if len(set(names)) < len(names):
        message = f"state {number} has a variable twice"
        raise TraceParseError(message)
    try:
        return dict(zip(names, map(parse_value, values), strict=True))
    except TraceParseError as error:
        message = f"in state {number}, {error}"
        raise TraceParseError(message) from error
