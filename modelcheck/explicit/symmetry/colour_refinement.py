"""Emit colour refinement: hash each element's occurrences into an invariant signature.

Elements that have not been distinguished yet share a colour. An element's signature hashes the
positions in the state where it occurs and the colours of the elements next to it, so a
colour-preserving permutation of the state permutes the signatures with the elements. Different
signatures distinguish elements; equal ones prove nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.encoding import bits_of_rank
from modelcheck.explicit.symmetry.group import sorts_in
from modelcheck.explicit.symmetry.packed_access import (
    BitAddress,
    PackedAccess,
    record_field_addresses,
)
from modelcheck.ir.bit_width import bit_width, cardinality
from modelcheck.ir.types import (
    BagType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)

_FACTOR: Final = 0x9E3779B97F4A7C15 - (1 << 64)
_SEED: Final = 0x632BE59BD9B4E019
_HALF: Final = 32


class ColourRefinementEmitter(PackedAccess):
    """Emits the signature computation over packed values."""

    def __init__(
        self, emitter: FunctionEmitter, bases: Mapping[str, int], colours: Value, signatures: Value
    ) -> None:
        """`bases` has the offset of each permuted sort in the arrays of colours and signatures."""
        super().__init__(emitter)
        self._bases = bases
        self._colours = colours
        self._marks = signatures

    def mix(self, *parts: Value) -> Value:
        """Emit an order-sensitive hash of some words."""
        builder, constant = self.builder, self.emitter.number
        mixed = constant(_SEED)
        for part in parts:
            product = builder.mul(builder.xor(mixed, part), constant(_FACTOR))
            mixed = builder.xor(product, builder.lshr(product, constant(_HALF)))
        return mixed

    # Hashes that are invariant under renaming

    def look(self, type_: Type, address: BitAddress) -> Value:
        """Emit a hash of a packed value that is invariant under colour-preserving permutations."""
        if self._is_free(type_):
            return self.mix(*(self.read(*each) for each in self.chunks(address, bit_width(type_))))
        match type_:
            case SortType():
                return self._colour(self.read(address, bit_width(type_)), type_)
            case RecordType():
                parts = list(record_field_addresses(address, type_))
                hashes = [self.look(part, part_address) for part_address, part in parts]
                elements = [
                    (self.read(part_address, bit_width(part)), part)
                    for part_address, part in parts
                    if isinstance(part, SortType)
                ]
                return self.mix(*hashes, *self._equalities(elements))
            case UnionType():
                result = self.emitter.variable(I64)

                def option(index: int, part_address: BitAddress, option: Type) -> None:
                    hashed = self.mix(self.emitter.number(index), self.look(option, part_address))
                    self.builder.store(hashed, result)

                self.builder.store(self.emitter.number(0), result)
                self.where_tagged(address, type_, option)
                return self.builder.load(result)
            case SetType(element=element):
                total = self._total()
                self.each_one(
                    address,
                    cardinality(element),
                    lambda n: self._count(total, self.mix(self.look_of(n, element))),
                )
                return self.builder.load(total)
            case MapType(key=key, value=value):
                total = self._total()

                def item(rank: Value) -> None:
                    part_address = self._item(address, type_, rank)
                    self._count(
                        total, self.mix(self.look_of(rank, key), self.look(value, part_address))
                    )

                self.each_one(address, cardinality(key), item)
                return self.builder.load(total)
            case ListType(element=element):
                total = self._total()

                def position(offset: Value, part_address: BitAddress) -> None:
                    self._count(total, self.mix(offset, self.look(element, part_address)))

                self._each_position(address, type_, position)
                return self.builder.load(total)
            case BagType(element=element):
                total = self._total()
                self._each_counted(
                    address,
                    type_,
                    lambda n, count: self._count(total, self.mix(self.look_of(n, element), count)),
                )
                return self.builder.load(total)
            case _:
                raise Unsupported(type_)

    def look_of(self, rank: Value, type_: Type) -> Value:
        """Like `hash_value`, for the value that has this rank."""
        if self._is_free(type_):
            return rank
        match type_:
            case SortType():
                return self._colour(rank, type_)
            case RecordType():
                digits = list(self.digits(rank, type_))
                hashes = [self.look_of(digit, part) for digit, part, _ in digits]
                elements = [(n, part) for n, part, _ in digits if isinstance(part, SortType)]
                return self.mix(*hashes, *self._equalities(elements))
            case UnionType():
                result = self.emitter.variable(I64)

                def option(index: int, inner: Value, option: Type, _: int) -> None:
                    hashed = self.mix(self.emitter.number(index), self.look_of(inner, option))
                    self.builder.store(hashed, result)

                self.builder.store(self.emitter.number(0), result)
                self.where_option(rank, type_, option)
                return self.builder.load(result)
            case _:
                return self.look(type_, self.boxed(bits_of_rank(self.emitter, rank, type_)))

    def _equalities(self, elements: list[tuple[Value, SortType]]) -> list[Value]:
        """Emit the pairwise equalities among a record's sort elements."""
        return [
            self.builder.zext(self.builder.icmp_unsigned("==", a, b), I64)
            for index, (a, sort) in enumerate(elements)
            for b, other in elements[:index]
            if sort.name == other.name and sort.name in self._bases
        ]

    # Signatures

    def mark(self, type_: Type, address: BitAddress, context: Value) -> None:
        """Add a value's occurrences of elements to their signatures; `context` hashes its path."""
        if self._is_free(type_):
            return
        match type_:
            case SortType():
                self._mark_element(self.read(address, bit_width(type_)), type_, context)
            case RecordType():
                for index, (part_address, part) in enumerate(
                    record_field_addresses(address, type_)
                ):
                    if not self._is_free(part):
                        self.mark(part, part_address, self.mix(context, self.emitter.number(index)))
            case UnionType():

                def option(index: int, part_address: BitAddress, option: Type) -> None:
                    self.mark(option, part_address, self.mix(context, self.emitter.number(index)))

                self.where_tagged(address, type_, option)
            case SetType(element=element):

                def member(rank: Value) -> None:
                    inside = self.mix(context, self.look_of(rank, element))
                    self.mark_of(rank, element, inside)

                self.each_one(address, cardinality(element), member)
            case MapType():
                self._mark_map(type_, address, context)
            case ListType(element=element):

                def position(offset: Value, part_address: BitAddress) -> None:
                    self.mark(
                        element,
                        part_address,
                        self.mix(context, offset, self.look(element, part_address)),
                    )

                self._each_position(address, type_, position)
            case BagType(element=element):

                def counted(rank: Value, count: Value) -> None:
                    inside = self.mix(context, self.look_of(rank, element), count)
                    self.mark_of(rank, element, inside)

                self._each_counted(address, type_, counted)
            case _:
                raise Unsupported(type_)

    def _mark_map(self, type_: MapType, address: BitAddress, context: Value) -> None:
        key, value = type_.key, type_.value

        def item(rank: Value) -> None:
            part_address = self._item(address, type_, rank)
            inside = self.mix(context, self.look_of(rank, key), self.look(value, part_address))
            self.mark_of(rank, key, inside)
            if not self._is_free(value):
                self.mark(value, part_address, self.mix(inside))

        self.each_one(address, cardinality(key), item)

    def mark_of(self, rank: Value, type_: Type, context: Value) -> None:
        """Like `add_signatures`, for the value that has this rank."""
        if self._is_free(type_):
            return
        match type_:
            case SortType():
                self._mark_element(rank, type_, context)
            case RecordType():
                for index, (digit, part, _) in enumerate(list(self.digits(rank, type_))):
                    if not self._is_free(part):
                        self.mark_of(digit, part, self.mix(context, self.emitter.number(index)))
            case UnionType():

                def option(index: int, inner: Value, option: Type, _: int) -> None:
                    self.mark_of(inner, option, self.mix(context, self.emitter.number(index)))

                self.where_option(rank, type_, option)
            case _:
                self.mark(type_, self.boxed(bits_of_rank(self.emitter, rank, type_)), context)

    def _mark_element(self, rank: Value, sort: SortType, context: Value) -> None:
        offset = self.builder.add(rank, self.emitter.number(self._bases[sort.name]))
        before = self.word(self._marks, offset)
        self.put_word(self._marks, offset, self.builder.add(before, self.mix(context)))

    # Helpers

    def _item(self, address: BitAddress, type_: MapType, key: Value) -> BitAddress:
        return self.moved(address.after(cardinality(type_.key)), key, bit_width(type_.value))

    def _each_position(
        self, address: BitAddress, type_: ListType, body: Callable[[Value, BitAddress], None]
    ) -> None:
        start, width = (type_.max_length or 0).bit_length(), bit_width(type_.element)
        self.emitter.count_up(
            self.read(address, start),
            lambda offset: body(offset, self.moved(address.after(start), offset, width)),
        )

    def _each_counted(
        self, address: BitAddress, type_: BagType, body: Callable[[Value, Value], None]
    ) -> None:
        width = (type_.max_count or 0).bit_length()

        def visit(rank: Value) -> None:
            count = self.read(self.moved(address, rank, width), width)
            with self.emitter.where(
                self.builder.icmp_unsigned("!=", count, self.emitter.number(0))
            ):
                body(rank, count)

        self.emitter.count_up(self.emitter.number(cardinality(type_.element)), visit)

    def _total(self) -> Value:
        total = self.emitter.variable(I64)
        self.builder.store(self.emitter.number(0), total)
        return total

    def _count(self, total: Value, addend: Value) -> None:
        self.builder.store(self.builder.add(self.builder.load(total), addend), total)

    def _colour(self, rank: Value, sort: SortType) -> Value:
        offset = self.builder.add(rank, self.emitter.number(self._bases[sort.name]))
        return self.word(self._colours, offset)

    def _is_free(self, type_: Type) -> bool:
        return all(sort.name not in self._bases for sort in sorts_in(type_))
