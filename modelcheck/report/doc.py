"""What the page of a spec is a function of: its normal form, its texts, and its broken twins."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from modelcheck.ir.module import GuardedCommand, NormalModule
from modelcheck.ir.temporal import FairKind


@dataclass(frozen=True)
class VariantDoc:
    """A broken twin: what it breaks, the parameters of its own, and the steps that differ.

    `fairness` has the actions to which runs are fair in another way, or not at all.
    """

    name: str
    doc: str
    breaks: tuple[str, ...]
    parameters: tuple[tuple[str, str], ...]
    steps: tuple[GuardedCommand, ...]
    fairness: tuple[tuple[str, FairKind | None], ...]


@dataclass(frozen=True)
class SpecDoc:
    """A spec under its parameters, `spec` being the way to its file.

    `doc` is the docstring of the file; `texts` has what the author wrote below the constants and
    fields, by their names.
    """

    spec: str
    doc: str
    normal: NormalModule
    texts: Mapping[str, str]
    twins: tuple[VariantDoc, ...]
