"""A parser for the batches of spans that the OpenTelemetry Collector's file exporter writes."""

import json
from collections.abc import Iterator
from typing import Any

from jobs import Jobs

from modelcheck.logs import Log

log = Log(Jobs)


def attributes(owner: dict[str, Any]) -> dict[str, object]:
    pairs = ((item["key"], *item["value"].popitem()) for item in owner.get("attributes", []))
    return {key: int(value) if kind == "intValue" else value for key, kind, value in pairs}


@log.parser
def parse(document: str) -> Iterator[dict[str, object]]:
    for batch in json.loads(document)["resourceSpans"]:
        process = attributes(batch["resource"])["service.instance.id"]
        spans = [span for scope in batch["scopeSpans"] for span in scope["spans"]]
        for span in sorted(spans, key=lambda span: int(span["endTimeUnixNano"])):
            entry = {"event": span["name"], "process": process, "time": span["endTimeUnixNano"]}
            yield attributes(span) | entry
