"""The TLC `.cfg` file: constants, invariants, properties and constraints."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.export.tla.constants import Constant

GENERATED_MARKER: Final = "Written by `mc export`, which replaces this file."
"""Marks every generated file; in a module, it follows the closing line."""


@dataclass(frozen=True, slots=True)
class TlcConfig:
    """A TLC configuration: constants and claims, by their TLA+ names."""

    constants: tuple[Constant, ...]
    invariants: tuple[str, ...]
    properties: tuple[str, ...]
    constraints: tuple[str, ...] = ()
    step_constraints: tuple[str, ...] = ()
    has_symmetry: bool = False

    def restricted_to(self, claims: Collection[str]) -> TlcConfig:
        """Return a copy that checks only `claims`."""
        return replace(
            self,
            invariants=tuple(each for each in self.invariants if each in claims),
            properties=tuple(each for each in self.properties if each in claims),
        )

    @property
    def text(self) -> str:
        """The contents of the `.cfg` file."""
        blocks = [
            ["SPECIFICATION Spec"],
            _format_section("CONSTANTS", [f"{each.name} = {each.text}" for each in self.constants]),
            _format_section("INVARIANTS", self.invariants),
            _format_section("PROPERTIES", self.properties),
            _format_section("CONSTRAINTS", self.constraints),
            _format_section("ACTION_CONSTRAINTS", self.step_constraints),
        ]
        if "NoDeadlock" in (*self.invariants, *self.properties):
            blocks.insert(0, [r"\* Run TLC with -deadlock: NoDeadlock says where a run may end."])
        if self.has_symmetry and self.properties:
            warning = r"\* Only without the properties above: TLC may miss a run that breaks one."
            blocks.append([warning, r"\* SYMMETRY Symmetry"])
        elif self.has_symmetry:
            blocks.append(["SYMMETRY Symmetry"])
        blocks.append([rf"\* {GENERATED_MARKER}"])
        return "\n\n".join("\n".join(block) for block in blocks if block) + "\n"


def _format_section(keyword: str, entries: Iterable[str]) -> list[str]:
    lines = [f"    {each}" for each in entries]
    return [keyword, *lines] if lines else []
