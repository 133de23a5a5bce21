"""Typed access to TOML tables, collecting a diagnostic for each invalid value."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, TypeGuard, TypeVar

from modelcheck.manifests.errors import InvalidManifestValue, MissingKey, UnknownKey
from modelcheck.manifests.manifest import LOOP
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from modelcheck.manifests.manifest import CoverDepths, TraceLength, ViolationLengths
    from modelcheck.manifests.toml_spans import KeySpans
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import Span
    from modelcheck.source.toml import TomlValue

_EnumT = TypeVar("_EnumT", bound=Enum)
_ValueT = TypeVar("_ValueT")

_COUNT = "a non-negative integer"


@dataclass(frozen=True)
class Table:
    """A TOML table with validating accessors.

    An accessor that meets a missing or invalid value records a diagnostic, and returns `None` or an
    empty result.
    """

    title: str
    entries: Mapping[str, TomlValue]
    path: tuple[str, ...]
    spans: KeySpans
    diagnostics: list[Diagnostic]

    def span(self, *subkeys: str) -> Span:
        """Return the span of the table, or of a key nested in it."""
        return self.spans.span(*self.path, *subkeys)

    def reject_unknown_keys(self, known: tuple[str, ...]) -> None:
        """Report each key that is not in `known`."""
        for key in self.entries:
            if key not in known:
                hint = did_you_mean(key, list(known)) or "remove it"
                listed = ", ".join(known)
                self.diagnostics.append(
                    UnknownKey(key, self.title, listed, hint, span=self.span(key))
                )

    def report_missing_key(self, key: str, example: str) -> None:
        self.diagnostics.append(MissingKey(self.title, key, example, span=self.span()))

    def report_invalid_value(
        self, key: str, value: TomlValue, requirement: str, example: str, *subkeys: str
    ) -> None:
        """Report that the value of `key`, or of an entry nested in it, is invalid."""
        name, span = ".".join((key, *subkeys)), self.span(key, *subkeys)
        self.diagnostics.append(
            InvalidManifestValue(name, _describe_value(value), requirement, example, span=span)
        )

    def get_table(self, key: str, example: str | None = None) -> Table | None:
        if key not in self.entries:
            self.report_missing_key(key, example or key)
            return None
        value = self.entries[key]
        path = (*self.path, key)
        title = f"[{'.'.join(path)}]"
        if not isinstance(value, dict):
            self.report_invalid_value(key, value, "a table", title)
            return None
        return Table(title, value, path, self.spans, self.diagnostics)

    def get_optional_table(self, key: str) -> Table | None:
        return self.get_table(key) if key in self.entries else None

    def get_enum(
        self, key: str, enum_type: type[_EnumT], default: _EnumT | None = None
    ) -> _EnumT | None:
        """Return the enum member that `key` names; required unless there is a default."""
        members = {str(each.value): each for each in enum_type}
        first = next(iter(members))
        if key not in self.entries:
            if default is None:
                self.report_missing_key(key, f'{key} = "{first}"')
            return default
        value = self.entries[key]
        if isinstance(value, str) and value in members:
            return members[value]
        requirement = " or ".join(f'"{each}"' for each in members)
        self.report_invalid_value(key, value, requirement, f'{key} = "{first}"')
        return None

    def get_string(self, key: str) -> str | None:
        value = self.entries[key]
        if isinstance(value, str):
            return value
        self.report_invalid_value(key, value, "a string", f'{key} = ""')
        return None

    def get_count(self, key: str, *, minimum: int = 0) -> int | None:
        """Return the required integer under `key`, checking its lower bound."""
        if key not in self.entries:
            self.report_missing_key(key, f"{key} = 1")
            return None
        value = self.entries[key]
        if _is_count(value) and value >= minimum:
            return value
        self.report_invalid_value(
            key, value, "a positive integer" if minimum else _COUNT, f"{key} = 1"
        )
        return None

    def get_cover_depths(self, key: str) -> CoverDepths:
        return tuple(self._validated_items(key, _is_count, _COUNT))

    def get_trace_lengths(self, key: str) -> ViolationLengths:
        """Return the table under `key` that maps names to a step count or "loop"."""
        return tuple(self._validated_items(key, _is_trace_length, f'{_COUNT}, or "{LOOP}"'))

    def _validated_items(
        self, key: str, is_valid: Callable[[TomlValue], TypeGuard[_ValueT]], requirement: str
    ) -> Iterator[tuple[str, _ValueT]]:
        value = self.entries.get(key, {})
        example = f"{key} = {{ name = 3 }}"
        if not isinstance(value, dict):
            self.report_invalid_value(key, value, "a table of names and step counts", example)
            return
        for name, entry in value.items():
            if is_valid(entry):
                yield name, entry
            else:
                self.report_invalid_value(key, entry, requirement, example, name)

    def get_string_list(self, key: str) -> tuple[str, ...]:
        value = self.entries.get(key, [])
        if isinstance(value, list):
            names = tuple(each for each in value if isinstance(each, str))
            if len(names) == len(value):
                return names
        self.report_invalid_value(key, value, "a list of names", f'{key} = ["name"]')
        return ()


def _is_count(value: TomlValue) -> TypeGuard[int]:
    return type(value) is int and value >= 0


def _is_trace_length(value: TomlValue) -> TypeGuard[TraceLength]:
    return _is_count(value) or value == LOOP


def _describe_value(value: TomlValue) -> str:
    match value:
        case bool():
            return "true" if value else "false"
        case str():
            return f'"{value}"'
        case dict():
            return "a table"
        case list():
            return "a list"
        case _:
            return str(value)
