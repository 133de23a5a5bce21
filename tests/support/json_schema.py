"""The schema of reports in JSON: `docs/modelcheck-1.schema.json`, and a stricter one for tests."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final

FILE: Final = Path(__file__).parents[2] / "docs" / "modelcheck-1.schema.json"


@cache
def schema() -> dict[str, Any]:  # Any: JSON
    """Give the schema as it is."""
    found: dict[str, Any] = json.loads(FILE.read_text(encoding="utf-8"))
    return found


@cache
def validator() -> Any:  # Any: the package is not installed everywhere
    """Give a validator for which a key that is not described is wrong."""
    from jsonschema import Draft202012Validator

    return Draft202012Validator(_closed(schema()))


def faults(report: object) -> list[str]:
    """Give what is wrong with a report, each with its place."""
    found = sorted(validator().iter_errors(report), key=lambda each: str(each.json_path))
    return [f"{each.json_path}: {each.message[:300]}" for each in found]


def _closed(part: Any) -> Any:
    if isinstance(part, list):
        return [_closed(each) for each in part]
    if not isinstance(part, dict):
        return part
    inner = {key: _closed(value) for key, value in part.items()}
    if part.get("type") == "object" and isinstance(part.get("properties"), dict):
        return {"additionalProperties": False, **inner}
    return inner


_HEAD: Final = """# JSON reports

`--json` prints one UTF-8 JSON object per line, for each spec or variant. `--report json -o
run.json` writes the same to a file. Keys may be added in later versions, but are never renamed.
[modelcheck-1.schema.json](modelcheck-1.schema.json) describes the format as a
[JSON Schema](https://json-schema.org).

Keys in *italics* are optional. This page is generated from the schema by
`pytest tests/docs/test_schema.py --update-golden`.
"""


def page() -> str:
    """Give the page that explains every key, by the kind of object that has it."""
    parts = [_HEAD]
    for name, part in schema()["$defs"].items():
        parts.append(f"## {_title(name)}\n\n{part['description']}\n")
        if "properties" in part:
            rows = "\n".join(_rows(part))
            parts.append(f"| key | type | description |\n|---|---|---|\n{rows}\n")
    return "\n".join(parts)


def _title(name: str) -> str:
    return name.replace("_", " ").capitalize()


def _rows(part: dict[str, Any], before: str = "") -> Iterator[str]:
    """Give a row for each key, those of objects that have no name below the key that has them."""
    for key, value in part["properties"].items():
        shown = f"`{before}{key}`" if key in part["required"] else f"*`{before}{key}`*"
        yield f"| {shown} | {_kind(value)} | {value['description']} |"
        inner = value.get("items", value)
        if isinstance(inner, dict) and "properties" in inner:
            yield from _rows(inner, f"{before}{key}.")


def _kind(part: Any) -> str:
    """Say in a few words which values there may be."""
    match part:
        case {"$ref": str(to)}:
            name = to.rpartition("/")[2]
            return f"[{_title(name).lower()}](#{name.replace('_', '-')})"
        case {"const": constant}:
            return f"`{json.dumps(constant)}`"
        case {"enum": words}:
            return ", ".join(f"`{json.dumps(each)}`" for each in words)
        case {"anyOf": parts}:
            return " or ".join(map(_kind, parts))
        case {"type": [*kinds]}:
            return " or ".join(_kind({**part, "type": each}) for each in kinds)
        case {"type": "array", "prefixItems": _}:
            return "pairs"
        case {"type": "array", "items": items}:
            return f"list of {_kind(items)}" if "properties" not in items else "list of objects"
        case {"type": "object", "additionalProperties": {} as inner} if inner:
            return f"map from names to {_kind(inner)}"
        case {"type": str(kind)}:
            return _WORDS[kind]
        case _:
            return "anything"


_WORDS: Final = {
    "array": "list",
    "boolean": "`true` or `false`",
    "integer": "integer",
    "null": "`null`",
    "number": "number",
    "object": "object",
    "string": "string",
}
