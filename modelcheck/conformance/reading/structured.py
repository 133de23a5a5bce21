"""Apply the patterns of `--broadcast` and `--deliver` to records of JSON, logfmt or CSV.

This is the counterpart of `plain_text.py` for structured logs.  A record keeps its message under
some key, and `templates.EventNamer` decides whether that message is an event.  With
`--deliver 'got {message}'`, the records are rewritten like this:

    {"msg": "got 7 n=2"}    {"n": "2", "message": "7", "event": "deliver"}
    {"msg": "waited 3"}     {"event": "waited *"}

Afterwards the name of the event is under `event`, whatever `--event-key` says.

Tests: `tests/cli/test_classify_patterns.py`.
"""

from __future__ import annotations

from contextlib import suppress

from modelcheck.conformance.reading.keys import OTHER_EVENT_KEYS, Record
from modelcheck.conformance.reading.match_checks import line_error
from modelcheck.conformance.reading.prefixes import COLOUR
from modelcheck.conformance.reading.templates import EventNamer
from modelcheck.logs.entries import LogFile
from modelcheck.logs.events import Origin


class RecordRewriter:
    """Sets the `event` of the records of one file.  `event_key` is the value of `--event-key`."""

    def __init__(self, namer: EventNamer, file: LogFile, event_key: str | None) -> None:
        self._namer, self._file, self._event_key = namer, file, event_key
        self._first_keys: dict[str, str] = {}
        """For each event, the key in which it was first found."""

    def rewrite(self, record: Record, number: int) -> None:
        """Replace the message in the record of line `number` by its event, in place.

        The message is under `event_key` if the record has that, and otherwise under a usual key.
        Raises: `ConfigError` if a match is ambiguous.
        """
        namer, file, key = self._namer, self._file, self._event_key
        if key == "MESSAGE" and isinstance(record.get(key), list):
            # `journalctl -o json` writes coloured text as an array of bytes.
            with suppress(TypeError, ValueError):
                record[key] = bytes(record[key]).decode(errors="surrogateescape")
        possible_keys = [key] if key in record else ["event", *OTHER_EVENT_KEYS]
        text_keys = [name for name in possible_keys if name and isinstance(record.get(name), str)]
        if not text_keys:
            record.pop("event", None)  # Elastic Common Schema has an object there.
            return

        # One of these keys is removed below, so the file must remember that they were logged.
        file.keys.update(text_keys)
        preferred_key = text_keys[0]
        if preferred_key != "event":
            file.inferred_event_key = preferred_key

        for candidate in text_keys:
            text = COLOUR.sub("", record[candidate])
            if matched := namer.match(text, start=0, number=number, file=file, record=record):
                event = matched.captures["event"]
                if candidate != preferred_key and namer.uses_default_pattern(event):
                    # In `event=failed action=deliver`, `deliver` is an argument of another event.
                    continue
                self._check_one_key(event, candidate, number)
                del record[candidate]
                matched.merge_into(record)
                return
        record["event"] = namer.other_event(record.pop(preferred_key))

    def _check_one_key(self, event: str, key: str, number: int) -> None:
        """Raise `ConfigError` if an earlier record had `event` in another key."""
        first_key = self._first_keys.setdefault(event, key)
        if first_key != key:
            problem = f"`--{event}` matches both the key `{first_key}` and `{key}`"
            advice = f"say which is the event, as in `--event-key {first_key}`"
            raise line_error(problem, advice, Origin(self._file.path, number))
