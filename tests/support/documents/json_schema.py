"""Validate JSON reports against `docs/modelcheck-1.schema.json`, and document the schema."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final

FILE: Final = Path(__file__).parents[3] / "docs" / "modelcheck-1.schema.json"


@cache
def load_schema() -> dict[str, Any]:  # Any: JSON
    document: dict[str, Any] = json.loads(FILE.read_text(encoding="utf-8"))
    return document


@cache
def strict_validator() -> Any:  # Any: the package is optional
    """Return a validator that also rejects undocumented keys."""
    from jsonschema import Draft202012Validator

    return Draft202012Validator(_forbid_extra_keys(load_schema()))


def schema_errors(report: object) -> list[str]:
    """Return a report's schema violations, each with its JSON path."""
    errors = sorted(strict_validator().iter_errors(report), key=lambda each: str(each.json_path))
    return [f"{each.json_path}: {each.message[:300]}" for each in errors]


def _forbid_extra_keys(subschema: Any) -> Any:
    if isinstance(subschema, list):
        return [_forbid_extra_keys(each) for each in subschema]
    if not isinstance(subschema, dict):
        return subschema
    inner = {key: _forbid_extra_keys(value) for key, value in subschema.items()}
    is_object = subschema.get("type") in ("object", ["object", "null"])
    if is_object and isinstance(subschema.get("properties"), dict):
        return {"additionalProperties": False, **inner}
    return inner


_HEAD: Final = """# JSON reports

<!-- `pytest tests/docs/test_schema.py --update-golden`
generates this page from the schema. -->

`--json` prints one UTF-8 JSON object per line, for each spec or variant. `--report json -o
run.json` writes the same to a file. Keys may be added in later versions, but are never renamed.
[modelcheck-1.schema.json](../modelcheck-1.schema.json) describes the format as a
[JSON Schema](https://json-schema.org).

Keys in *italics* are optional.
"""


def render_schema_page() -> str:
    """Render the reference page, with one section per object type."""
    parts = [_HEAD]
    for name, subschema in load_schema()["$defs"].items():
        parts.append(f"## {_format_title(name)}\n\n{subschema['description']}\n")
        if "properties" in subschema:
            rows = "\n".join(_key_rows(subschema))
            parts.append(f"| key | type | description |\n|---|---|---|\n{rows}\n")
    return "\n".join(parts)


def _format_title(name: str) -> str:
    return name.replace("_", " ").capitalize()


def _key_rows(subschema: dict[str, Any], prefix: str = "") -> Iterator[str]:
    """Yield a table row per key; keys of anonymous objects follow their parent's row."""
    for key, value in subschema["properties"].items():
        label = f"`{prefix}{key}`" if key in subschema["required"] else f"*`{prefix}{key}`*"
        yield f"| {label} | {_describe_type(value)} | {value['description']} |"
        inner = value.get("items", value)
        if isinstance(inner, dict) and "properties" in inner:
            yield from _key_rows(inner, f"{prefix}{key}.")


def _describe_type(subschema: Any) -> str:
    """Describe the values that a subschema allows."""
    match subschema:
        case {"$ref": str(to)}:
            name = to.rpartition("/")[2]
            return f"[{_format_title(name).lower()}](#{name.replace('_', '-')})"
        case {"const": constant}:
            return f"`{json.dumps(constant)}`"
        case {"enum": words}:
            return ", ".join(f"`{json.dumps(each)}`" for each in words)
        case {"anyOf": parts}:
            return " or ".join(map(_describe_type, parts))
        case {"type": [*kinds]}:
            return " or ".join(_describe_type({**subschema, "type": each}) for each in kinds)
        case {"type": "array", "prefixItems": _}:
            return "pairs"
        case {"type": "array", "items": items}:
            return (
                f"list of {_describe_type(items)}"
                if "properties" not in items
                else "list of objects"
            )
        case {"type": "object", "additionalProperties": {} as inner} if inner:
            return f"map from names to {_describe_type(inner)}"
        case {"type": str(kind)}:
            return _TYPE_NAMES[kind]
        case _:
            return "anything"


_TYPE_NAMES: Final = {
    "array": "list",
    "boolean": "`true` or `false`",
    "integer": "integer",
    "null": "`null`",
    "number": "number",
    "object": "object",
    "string": "string",
}
