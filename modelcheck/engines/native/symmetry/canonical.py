"""Emit `@canonical`, which replaces a state with the representative of its orbit.

`void @canonical(i64* state)` works in place, in two phases that touch disjoint bits. First, for
each sort that has columns (see `columns`), it sorts the columns of each class. Then it labels the
other sorts jointly (see `canonical_labelling`), and keeps the lexicographically least candidate,
comparing unsigned words from the first.

Both results depend only on the orbit; no hash decides anything.
"""

from __future__ import annotations

from itertools import product
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.state_layout import Layout
from modelcheck.engines.native.codegen import state_access
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject
from modelcheck.engines.native.symmetry import column_sort
from modelcheck.engines.native.symmetry.canonical_labelling import emit_canonical_labelling
from modelcheck.engines.symmetry_group import SortPartition, SymmetryGroup
from modelcheck.source.frozen import frozen

_MAX_COLUMN_SEGMENTS: Final = 4096
"""The most column segments of a sort for which code is emitted."""


@frozen(slots=True)
class CanonicalisationPlan:
    """The sorts whose columns are sorted, with those columns, and the sorts that need labelling."""

    columns: tuple[tuple[SortPartition, tuple[column_sort.StridedBits, ...]], ...]
    entangled: SymmetryGroup


def plan_canonicalisation(group: SymmetryGroup, layout: Layout) -> CanonicalisationPlan:
    """Decide for each sort between column sorting and canonical labelling."""
    columns: list[tuple[SortPartition, tuple[column_sort.StridedBits, ...]]] = []
    others: list[SortPartition] = []
    for classes in group.sorts:
        segments = column_sort.find_columns(classes.sort, group, layout)
        if segments is None or len(segments) * classes.sort.size > _MAX_COLUMN_SEGMENTS:
            others.append(classes)
        elif segments:
            columns.append((classes, segments))
    return CanonicalisationPlan(tuple(columns), SymmetryGroup(tuple(others)))


def emit_canonical(
    module: LLVMObject, layout: Layout, group: SymmetryGroup, *, returns_permutation: bool = False
) -> None:
    """Add `@canonical` to a module. It does nothing if the group is trivial.

    With `returns_permutation`, a second parameter receives the image of each element. The elements
    of the group's sorts are numbered consecutively.

    Raises: `Unsupported` if a field has no bit encoding.
    """
    plan = plan_canonicalisation(group, layout)
    search = (
        emit_canonical_labelling(module, layout, plan.entangled, returns_images=returns_permutation)
        if plan.entangled.sorts
        else None
    )
    signature = llvm.FunctionType(llvm.VOID, (I64.as_pointer(),) * (1 + returns_permutation))
    function = llvm.Function(module, signature, "canonical")
    state, *outputs = function.arguments
    entry = function.append_block("entry")
    start = function.append_block("start")
    builder = llvm.IRBuilder(start)
    emitter = FunctionEmitter(builder, entry, start, start)
    sorting = column_sort.ColumnSortEmitter(emitter)
    excluded = state_access.is_excluded(emitter, layout, state) if layout.has_excluded_bit else None
    elements, labelled = _number_elements(group), _number_elements(plan.entangled)
    for images, element in product(outputs, elements.values()):
        sorting.store_word(images, element, emitter.constant(element))
    for classes, segments in plan.columns:
        output = (outputs[0], elements[classes.sort.name, 0]) if outputs else None
        sorting.sort_columns(state, segments, classes.classes, output)
    if search is not None:
        if excluded is not None:  # the state is compared with images, which have only the fields
            state_access.clear_excluded(emitter, layout, state)
        indexes = [sorting.alloca_buffer(len(labelled)) for _ in outputs]
        builder.call(search, [state, *indexes])
        for images, (sort, index) in product(outputs, labelled):
            image = sorting.load_word(indexes[0], labelled[sort, index])
            image = builder.add(image, emitter.constant(elements[sort, 0]))
            sorting.store_word(images, elements[sort, index], image)
        if excluded is not None:
            state_access.set_excluded_if(emitter, layout, excluded, state)
    builder.ret_void()
    llvm.IRBuilder(entry).branch(start)


def _number_elements(group: SymmetryGroup) -> dict[tuple[str, int], int]:
    elements = ((part.sort.name, index) for part in group.sorts for index in range(part.sort.size))
    return {element: number for number, element in enumerate(elements)}
