"""Find the histories of a loaded spec, on either tier."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.loader.promises_parameter import HISTORY_MODULE
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.frontend.pipeline import LoadedSpec
    from modelcheck.runtime.description import ObjectDescription

_PACKAGE: Final = "modelcheck.guarantees."


@dataclass(frozen=True)
class HistoryField:
    """A history's dotted path, its kind (see `Row`), and its claims in the order of definition."""

    path: str
    kind: str
    guarantees: tuple[str, ...]
    covers: tuple[str, ...]

    def qualified(self, name: str) -> str:
        """Return the name that the spec has for one of the history's claims."""
        return f"{self.path}.{name}"


def find_histories(spec: LoadedSpec) -> Iterator[HistoryField]:
    """Yield the histories of a spec, including those inside its components."""
    module = spec.module
    covers = {each.name for each in module.claims_of_kind(ClaimKind.COVER)}
    claims = {each.name for each in module.claims if each.kind.has_counterexamples}
    claims |= {each.name for each in module.temporal}
    components = [(each.path, each.cls) for each in spec.components]
    if spec.description is not None:
        components = [*_described_components(spec.description.root)]
    for path, cls in components:
        # Each load executes the package again, so its classes are recognised by name.
        if all(each.__module__ != HISTORY_MODULE for each in cls.__mro__):
            continue
        bundled = (each for each in cls.__mro__ if each.__module__.startswith(_PACKAGE))
        members = dict.fromkeys(name for each in reversed(cls.__mro__) for name in vars(each))
        yield HistoryField(
            path,
            next((each for each in bundled if each.__module__ != HISTORY_MODULE), cls).__name__,
            tuple(name for name in members if f"{path}.{name}" in claims),
            tuple(name for name in members if f"{path}.{name}" in covers),
        )


def _described_components(owner: ObjectDescription) -> Iterator[tuple[str, type]]:
    for each in owner.components.values():
        yield each.path, each.cls
        yield from _described_components(each)
