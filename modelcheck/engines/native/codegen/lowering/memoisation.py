"""Memoise the loop-invariant parts of claims, in tables on the stack that last for one state.

    def priorities_differ(self, r, other, first, second):
        ... self.priorities(r, first) & self.priorities(other, second) ...

Here `priorities` runs once for each pair of arguments, not twice for each binding. A table is
filled on demand, where the expression stands. So nothing is evaluated that otherwise would not be,
and evaluation errors and coverage probes are unaffected.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from math import ceil, prod
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.codegen.values import array_runtime, cells, ssa_values
from modelcheck.engines.native.codegen.values.conversions import assign, convert
from modelcheck.engines.native.codegen.values.encoding import rank
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue
from modelcheck.engines.native.llvm.emitter import I64, Block, FunctionEmitter, Value
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Expr, Generator
from modelcheck.ir.sparse import has_boxed_part, is_boxed, is_rankable
from modelcheck.ir.stmt import For, Function
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.types import Type
from modelcheck.source.frozen import frozen

_MAX_KEYS: Final = 512
_MAX_TABLES: Final = 32
_MAX_TABLE_WORDS: Final = 2048
"""With `_MAX_TABLES`, this bounds the stack that the tables take by the size of an arena."""


class Memoiser:
    """The memo tables of one function that evaluates claims."""

    def __init__(self, emitter: FunctionEmitter, states: Sequence[object]) -> None:
        """`states` are the fields of the states that the function receives, which never change."""
        self._emitter, self._states = emitter, (None, *states)
        self._tables: dict[Hashable, _Table] = {}

    def emit(
        self,
        code: Expr | Function,
        states: Sequence[object],
        inputs: Mapping[str, TypedValue],
        compute: Callable[[], TypedValue],
    ) -> TypedValue:
        """Emit `compute`, through a table if it has a loop and may repeat with equal inputs.

        Requires: `compute` emits `code`, which reads only `states` and the variables `inputs`.
        """
        types = tuple((name, value.type) for name, value in inputs.items())
        keys = prod(cardinality(type_) if is_rankable(type_) else 0 for _, type_ in types)
        if (
            not 0 < keys <= _MAX_KEYS
            or not {*map(id, states)} <= {*map(id, self._states)}
            or not _has_loop(code)
        ):
            return compute()
        identity = (code, tuple(map(id, states)), types)
        if identity not in self._tables:
            if keys >= self._emitter.repetitions or len(self._tables) == _MAX_TABLES:
                return compute()
            self._tables[identity] = _Table(self._emitter, keys)
        return self._tables[identity].emit([*inputs.values()], compute)


def _has_loop(code: Expr | Function) -> bool:
    roots = code.body if isinstance(code, Function) else (code,)
    return any(isinstance(node, Generator | For) for node in walk_with_callees(*roots))


@frozen
class _Rows:
    """The results in a table. A row is a cell, followed by the entries of a boxed collection."""

    type: Type
    address: Value
    words: int


class _Table:
    """A direct-address table, with a bitmap of the rows that are filled."""

    def __init__(self, emitter: FunctionEmitter, keys: int) -> None:
        self._emitter, self._keys = emitter, keys
        self._rows: _Rows | None = None
        words, entry = ceil(keys / I64.width), llvm.IRBuilder(emitter.entry)
        self._bitmap = entry.alloca(I64, words)
        for word in map(emitter.constant, range(words)):
            entry.store(emitter.constant(0), entry.gep(self._bitmap, [word]))

    def emit(self, inputs: Sequence[TypedValue], compute: Callable[[], TypedValue]) -> TypedValue:
        """Emit a lookup, and `compute` for a miss."""
        emitter, builder, constant = self._emitter, self._emitter.builder, self._emitter.constant
        key = constant(0)
        for value in inputs:
            digit, radix = rank(emitter, value), constant(cardinality(value.type))
            # A value outside its type would select the row of other inputs.
            emitter.bail_out_unless(builder.icmp_unsigned("<", digit, radix))
            key = builder.add(builder.mul(key, radix), digit)
        word = emitter.element(self._bitmap, builder.udiv(key, constant(I64.width)))
        bit = builder.shl(constant(1), builder.urem(key, constant(I64.width)))
        hit, miss, done = map(emitter.new_block, ("memoised", "computed", "known"))
        builder.cbranch(emitter.equals(builder.and_(builder.load(word), bit), 0), miss, hit)

        builder.position_at_end(miss)
        with emitter.repeating(min(emitter.repetitions, self._keys)):
            value = compute()
        result = ssa_values.new_variable(emitter, value)
        self._rows = rows = self._rows or self._allocate(value.type)
        if rows is not None:
            self._store(rows, key, convert(emitter, value, rows.type), done)
            builder.store(builder.or_(builder.load(word), bit), word)
        builder.branch(done)

        builder.position_at_end(hit)
        if rows is not None:
            assign(emitter, result, cells.load_cell(emitter, self._row(rows, key), rows.type))
        emitter.continue_in(done)
        return result.load(emitter)

    def _allocate(self, type_: Type) -> _Rows | None:
        """Return the rows for results of this type, or `None` if they cannot be stored."""
        room, words = _MAX_TABLE_WORDS // self._keys, cells.cell_words(type_)
        contents = cells.entry_cell_type(type_) if is_boxed(type_) else type_
        if words > room or has_boxed_part(contents):
            return None
        words = room if is_boxed(type_) else words
        return _Rows(type_, self._emitter.builder.alloca(I64, max(1, self._keys * words)), words)

    def _row(self, rows: _Rows, key: Value) -> Value:
        emitter, builder = self._emitter, self._emitter.builder
        offset = builder.mul(key, emitter.constant(rows.words))
        return builder.ptrtoint(emitter.element(rows.address, offset), I64)

    def _store(self, rows: _Rows, key: Value, value: TypedValue, too_large: Block) -> None:
        emitter, builder, row = self._emitter, self._emitter.builder, self._row(rows, key)
        if is_boxed(rows.type):
            # The entries are copied, because the arena is freed after each binding.
            (length, array), header = value.parts, cells.cell_words(rows.type)
            words = builder.mul(length, emitter.constant(cells.entry_stride(rows.type)))
            room = emitter.constant(rows.words - header)
            emitter.jump_if(builder.icmp_unsigned(">", words, room), too_large)
            copy = cells.word_address(emitter, row, header)
            array_runtime.call_routine(emitter, array_runtime.copy, copy, array, words)
            value = TypedValue(rows.type, (length, copy))
        cells.store_cell(emitter, value, row)
