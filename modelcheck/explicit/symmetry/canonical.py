"""Emit `@canonical`, which replaces a state with the representative of its orbit.

    void @canonical(i64* state)

puts the canonical state in the place of any state of its orbit.  It is found in two parts,
which touch different bits of the state.

1. Sorts with columns (see `columns`): the columns of each class come in order.
2. The other sorts, jointly: see `search`.  Of the states that it arrives at, the first in the
   order of their words, as unsigned numbers, the first word counting most.

Both depend on nothing but the orbit; nothing is decided by a hash.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from modelcheck.explicit.abi.layout import Layout
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, LLVMObject
from modelcheck.explicit.codegen.state_access import is_excluded, set_excluded_if
from modelcheck.explicit.symmetry.canonical_labelling import emit_canonical_labelling
from modelcheck.explicit.symmetry.column_sort import ColumnSortEmitter
from modelcheck.explicit.symmetry.columns import StridedBits, columns_of
from modelcheck.explicit.symmetry.permutations import SortPartition, SymmetryGroup

_LARGEST_TABLE: Final = 4096
"""How many parts of columns are written out at most."""


@dataclass(frozen=True, slots=True)
class CanonicalisationPlan:
    """How the sorts of a group are treated: those with columns, with these; the others."""

    columns: tuple[tuple[SortPartition, tuple[StridedBits, ...]], ...]
    entangled: SymmetryGroup


def plan_canonicalisation(group: SymmetryGroup, layout: Layout) -> CanonicalisationPlan:
    """Tell how the canonical states of a spec are found."""
    columns: list[tuple[SortPartition, tuple[StridedBits, ...]]] = []
    others: list[SortPartition] = []
    for classes in group.sorts:
        runs = columns_of(classes.sort, group, layout)
        if runs is None or len(runs) * classes.sort.size > _LARGEST_TABLE:
            others.append(classes)
        elif runs:
            columns.append((classes, runs))
    return CanonicalisationPlan(tuple(columns), SymmetryGroup(tuple(others)))


def emit_canonical(module: LLVMObject, layout: Layout, group: SymmetryGroup) -> None:
    """Add `@canonical` to a module of LLVM IR: it does nothing where the group is trivial.

    Raises: `Unsupported` when a field has no bits.
    """
    planned = plan_canonicalisation(group, layout)
    search = (
        emit_canonical_labelling(module, layout, planned.entangled)
        if planned.entangled.sorts
        else None
    )
    signature = llvm.FunctionType(llvm.VOID, (I64.as_pointer(),))
    function = llvm.Function(module, signature, "canonical")
    (state,) = function.arguments
    entry = function.block("entry")
    start = function.block("start")
    builder = llvm.IRBuilder(start)
    emitter = FunctionEmitter(builder, entry, start, start)
    sorting = ColumnSortEmitter(emitter)
    mark = is_excluded(emitter, layout, state) if layout.is_marked else None
    for classes, runs in planned.columns:
        sorting.sort_columns(state, runs, classes.classes)
    if search is not None:
        builder.call(search, [state])
        if mark is not None:  # what is permuted are the fields
            set_excluded_if(emitter, layout, mark, state)
    builder.ret_void()
    llvm.IRBuilder(entry).branch(start)
