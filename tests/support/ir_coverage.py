"""Which kinds of nodes, operators and types of the IR a spec uses."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
from typing import Final, cast, get_args

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import (
    ArithOp,
    BagOp,
    CoverageProbe,
    Expr,
    Extremum,
    Fold,
    Generator,
    Happened,
    Let,
    MakeTuple,
    Possible,
    Quantifier,
    Relation,
    SetOp,
    TupleItem,
)
from modelcheck.ir.module import Clause, Module, NormalModule
from modelcheck.ir.stmt import Place, Stmt
from modelcheck.ir.types import Type
from modelcheck.passes.coverage_instrumentation import instrument_claims

MADE_BY_PASSES: Final = frozenset(
    each.__name__ for each in (Let, Fold, MakeTuple, TupleItem, *get_args(Clause))
)
"""Nodes that are never written: they are seen in normal forms only."""

ABOUT_RUNS: Final = frozenset(each.__name__ for each in (Happened, Possible))
"""What is asked by claims about whole runs, which only `made_up.endless` makes up."""

_OPERATORS: Final = (ArithOp, BagOp, Extremum, Quantifier, Relation, SetOp)
_KINDS: Final = frozenset(
    (
        *get_args(Expr),
        *get_args(Stmt),
        *get_args(Place),
        *get_args(Type),
        *get_args(Clause),
        Generator,
    )
)
EVERYTHING: Final = (
    (frozenset(kind.__name__ for kind in _KINDS) - ABOUT_RUNS)
    | frozenset(
        f"{operators.__name__}.{each.name}" for operators in _OPERATORS for each in operators
    )
    | frozenset(f"{ClaimKind.__name__}.{each.name}" for each in ClaimKind if each.has_decorator)
)
"""The names of all kinds of nodes and types, and of all operators and kinds of claims."""


def seen_in_module(module: Module) -> set[str]:
    """Give what a spec as written uses, by name, and whether its claims have marks."""
    return set(_names(module)) | (
        set(_names(instrument_claims(module).claims)) & {CoverageProbe.__name__}
    )


def seen_in_normal(normal: NormalModule) -> set[str]:
    """Give what the normal form of a spec has that is never written."""
    found = set(_names((normal.init, normal.actions, normal.claims)))
    return found & MADE_BY_PASSES


def _names(root: object) -> Iterator[str]:
    pending, done = [root], set[int]()
    while pending:
        thing = pending.pop()
        if isinstance(thing, tuple):
            pending.extend(cast("tuple[object, ...]", thing))
        elif isinstance(thing, Enum):
            yield f"{type(thing).__name__}.{thing.name}"
        elif (parts := _parts(type(thing))) is not None and id(thing) not in done:
            done.add(id(thing))
            yield type(thing).__name__
            pending.extend(getattr(thing, each) for each in parts)


@cache
def _parts(kind: type) -> tuple[str, ...] | None:
    """Give the names of the fields, if values of this kind have some."""
    return tuple(each.name for each in fields(kind)) if is_dataclass(kind) else None
