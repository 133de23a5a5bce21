"""Compile and load the routines, once for states of one word and once for all wider states."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.jit.compiler import load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import compile_cached
from modelcheck.engines.native.llvm.binding import LLVMObject
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.options import OptLevel
from modelcheck.engines.sharded.visited import hash_set, sorted_sets
from modelcheck.engines.sharded.visited.states import States
from modelcheck.host.cache import default_cache
from modelcheck.source.frozen import frozen

_DEFINITIONS: Final[dict[str, tuple[Callable[..., None], tuple[int, ...]]]] = {
    "route": (hash_set.emit_route, (64, 0, 0, 64, 0, 64)),
    "insert": (hash_set.emit_insert, (64, 0, 64, 0, 64, 0)),
    "extract": (hash_set.emit_extract, (64, 0, 64)),
    "sort": (hash_set.emit_sort, (64, 0, 64, 64, 64)),
    "gather": (hash_set.emit_gather, (64, 0, 64, 64)),
    "encode": (sorted_sets.emit_encode, (64, 0, 8)),
    "decode": (sorted_sets.emit_decode, (8, 0, 0, 64)),
    "merge": (sorted_sets.emit_merge, (64, 0, 64, 0, 64, 0, 64)),
    "fill_filter": (sorted_sets.emit_fill_filter, (64, 0, 64, 0)),
    "mark": (sorted_sets.emit_mark, (64, 0, 64, 0, 64, 0, 8)),
    "select": (sorted_sets.emit_select, (64, 0, 8, 0, 64)),
    "find_blocks": (sorted_sets.emit_find_blocks, (64, 0, 0, 64, 0, 64)),
}
"""The emitter of each routine, and its arguments after the width, as in `define_function`."""


@frozen(slots=True, eq=False)
class Routines:
    """The routines for states of `words` words; see their emitters. Calls release the GIL."""

    words: int
    state_bytes: int
    route: Callable[..., int]
    insert: Callable[..., int]
    extract: Callable[..., int]
    sort: Callable[..., int]
    gather: Callable[..., int]
    encode: Callable[..., int]
    decode: Callable[..., int]
    merge: Callable[..., int]
    fill_filter: Callable[..., int]
    mark: Callable[..., int]
    select: Callable[..., int]
    find_blocks: Callable[..., int]


def load_routines(words: int) -> Routines:
    engine = _load_engine(is_one_word=words == 1)
    bound: dict[str, Callable[..., int]] = {}
    for name, (_, arguments) in _DEFINITIONS.items():
        function = load_function(engine, f"shards.{name}", 1 + len(arguments), is_signed=False)
        bound[name] = partial(function, words)
    return Routines(words, 8 * words, **bound)


@cache
def _load_engine(*, is_one_word: bool) -> LLVMObject:
    def emit_body(
        emit: Callable[..., None], code: FunctionBuilder, words: U64, *arguments: Array | U64
    ) -> None:
        emit(States(code, code.u64(1) if is_one_word else words, is_one_word), *arguments)

    module = llvm.Module("shards")
    for name, (emit, arguments) in _DEFINITIONS.items():
        body = partial(emit_body, emit)
        define_function(module, f"shards.{name}", (0, *arguments), body, is_public=True)
    return load_objects([compile_cached(str(module), OptLevel.FULL, default_cache())])
