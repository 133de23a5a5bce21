"""Translate the bounds of an annotation to IR conditions, for `bound_checks.py`.

A *hint* (`TypeHint`) is an annotation in normal form.  These are the parts that matter here:

    Annotated[int, Le(3)]          limits == (("le", 3),), which are `number_limits`
    Annotated[set[A], MinLen(1)]   limits == (("min_length", 1),), which are `length_limits`
    Literal[1, 3]                  literals == (1, 3)
    dict[A, B]                     arguments == (A, B)
    A | B                          members == [A, B]; any other hint is its own only member
    tuple[A, B]                    attributes_of(tuple) == {"0": A, "1": B}
    a class C with `n: A`          attributes_of(C) == {"n": A}
    a `TypedDict` with `n: A`      items == {"n": A}
    Annotated[Counter[A], Le(3)]   counts is the hint of an integer in 0..3

A bound that the value's IR type implies gets no condition, since every engine checks types.

Invariant: a value passes these conditions exactly if `modelcheck/bounds.py`, which tests Python
objects, accepts it.  Otherwise a verdict depends on the engine, so add a new kind of bound to both,
and to their comparison in `tests/differential/constructs/test_bounds_matrix.py`.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from math import ceil, floor
from typing import Final

from modelcheck.bounds import is_within_bounds
from modelcheck.compiler.lowering.core.builders import arith, bind, compare, conjunction, size
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.values import is_tuple
from modelcheck.lang import Map
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

_ANY: Final = TypeHint()
"""The hint that admits every value."""
_SEQUENCE_CLASSES: Final = {cls.__name__: cls for cls in (list, tuple, deque, OrderedDict)}
"""The class that an IR list stands for, by the value of its `ListKind`."""
_FALSE: Final = ex.Literal(False, ty.BOOL)


class ConditionBuilder:
    """Translates hints to IR conditions, by recursion over a value's type and its hint.

    For `xs: list[Annotated[int, MultipleOf(2)]]`, the one condition is
    `all(item % 2 == 0 for item in xs)`.
    """

    def __init__(self, classes: Mapping[str, type], records: Mapping[type, TypeHint]) -> None:
        self.classes = classes
        """The Python class of each record and enum, by its name in the IR."""
        self._records = records
        """The bounds that record classes declare, which apply wherever an instance is stored."""

    def tests(self, value: Expr, hint: TypeHint, depth: int = 0) -> Iterator[Expr]:
        """Yield the conjuncts that `value` is within `hint`, except those that its type implies.

        `depth` counts the enclosing quantifiers, so that their variables get distinct names.
        """
        span = value.span
        if isinstance(value.type, ty.UnionType):
            for member in value.type.options:
                if tests := [*self.tests(ex.Narrow(value, member, span=span), hint, depth)]:
                    is_other = ex.Not(ex.IsInstance(value, (member,), span=span), span=span)
                    yield ex.Or((is_other, conjunction(tests, span)), span=span)
            return
        # Several members of a union hint may have this type.  The value must satisfy one of them.
        options = [option for option in hint.members if self._describes(option, value.type)]
        cases = [[*self._non_union_tests(value, option, depth)] for option in options or [_ANY]]
        if len(cases) == 1:
            yield from cases[0]
        elif all(cases):  # A member without tests admits every value.
            yield ex.Or(tuple(conjunction(tests, span) for tests in cases), span=span)

    def _describes(self, hint: TypeHint, type_: ty.Type) -> bool:
        """Return whether a member of a union is about the values of this type.

        `TypeHint.describes` takes an object, so this passes it a sample of the right class: with
        the right keys for a `TypedDict`, and of the right length for a tuple.
        """
        match type_:
            case ty.RecordType(_, fields) if ty.is_dict_record(type_):
                return hint.describes(dict(fields))
            case ty.RecordType(name, fields) if is_tuple(name):
                return hint.describes(fields)
            case ty.StrType() | ty.ListType(kind=ty.ListKind.STR):
                return hint.describes("")
            case ty.RecordType(name) | ty.EnumType(name):
                return hint.literals is None and issubclass(self.classes[name], hint.cls)
            case ty.IntType():
                return hint.describes(0)
            case ty.BoolType():
                return hint.describes(False)
            case ty.SetType(frozen=frozen):
                return hint.describes(frozenset() if frozen else set())
            case ty.MapType(frozen=frozen):
                return hint.describes(Map() if frozen else defaultdict())
            case ty.BagType():
                return hint.describes(Counter())
            case ty.ListType(kind=kind):
                return hint.describes(_SEQUENCE_CLASSES[kind.value]())
            case _:
                return False

    def _non_union_tests(self, value: Expr, hint: TypeHint, depth: int) -> Iterator[Expr]:
        """Yield the conjuncts of `tests` where neither the type nor the hint is a union."""
        match type_ := value.type:
            case ty.IntType(low, high):
                yield from _integer_tests(value, hint.number_limits, low, high)
                yield from _literal_tests(value, type_, hint)
            case ty.BoolType() | ty.StrType():  # A `StrType` is an `EnumType` without a class.
                yield from _exclusions(value, hint, enumerate_type(type_))
            case ty.EnumType(name):
                yield from _exclusions(value, hint, self.classes[name])
            case ty.RecordType():
                yield from self._record_tests(value, type_, hint, depth)
            case _:
                yield from self._collection_tests(value, hint, depth)

    def _record_tests(
        self, value: Expr, type_: ty.RecordType, hint: TypeHint, depth: int
    ) -> Iterator[Expr]:
        """Yield the tests of a dataclass, tuple or `TypedDict`, and of each of its fields."""
        # The length of a tuple or dict record is fixed, so a bound on it is decided here.
        # `fields` stands in for a value of that length.  A dataclass (`by_class`) has no length.
        has_length = ty.is_dict_record(type_) or not type_.by_class
        if has_length and not is_within_bounds(type_.fields, TypeHint(limits=hint.limits)):
            yield _FALSE
        cls = self.classes.get(type_.name, tuple)
        # Prefer the hint of the actual class, since `hint` may name only a base class, or none.
        record_hint = self._records.get(cls, hint)
        field_hints = record_hint.attributes_of(cls) | record_hint.items
        for name, field_type in type_.fields:
            field = ex.Attribute(value, name, field_type, span=value.span)
            yield from self.tests(field, field_hints.get(name, _ANY), depth)

    def _collection_tests(self, value: Expr, hint: TypeHint, depth: int) -> Iterator[Expr]:
        """Yield the tests of a collection's size and contents; none for any other value."""
        span, type_ = value.span, value.type
        # The elements of a dict are its keys.  A missing type argument admits everything.
        element_hint, value_hint, *_ = (*hint.arguments, _ANY, _ANY)

        def for_all(
            items: Expr, inner: TypeHint, select: Callable[[Expr], Expr] = lambda item: item
        ) -> Iterator[Expr]:
            """Yield the test that `select(item)` is within `inner` for all `items`."""
            item, generator = bind(f"the item {depth}", items)
            if tests := [*self.tests(select(item), inner, depth + 1)]:
                body = conjunction(tests, span)
                yield ex.Quantified(ex.Quantifier.ALL, body, (generator,), span=span)

        match type_:
            case ty.SetType():
                yield from _integer_tests(size(value), hint.length_limits, low=0, high=None)
                yield from for_all(value, element_hint)
            case ty.ListType(_, max_length, kind=kind):
                yield from _integer_tests(size(value), hint.length_limits, low=0, high=max_length)
                if kind is ty.ListKind.ORDERED_DICT:  # It is stored as a list of pairs.
                    element_hint = TypeHint(tuple, attributes={"0": element_hint, "1": value_hint})
                yield from for_all(value, element_hint)
            case ty.MapType(key, value=value_type):
                keys = ex.Keys(value, ty.IterableType(key, ordered=False), span=span)
                yield from _integer_tests(size(value), hint.length_limits, low=0, high=None)
                yield from for_all(keys, element_hint)
                yield from for_all(
                    keys, value_hint, lambda item: ex.Lookup(value, item, value_type, span=span)
                )
            case ty.BagType(element):
                # The length of a `Counter` is the number of its distinct elements.
                elements = ex.Convert(value, ty.SetType(element), span=span)
                yield from _integer_tests(size(elements), hint.length_limits, low=0, high=None)
                yield from for_all(value, element_hint)
                count_type = ty.IntType(1, type_.max_count)
                yield from for_all(
                    value, hint.counts, lambda item: ex.CountOf(value, item, count_type, span=span)
                )
            case _:
                pass


def _exclusions(value: Expr, hint: TypeHint, objects: PyObject) -> Iterator[Expr]:
    """Yield `value != c` for each Boolean, string or enum constant that `bounds.py` rejects.

    `objects` yields the Python object of each constant, in the order of `enumerate_type`.
    """
    for constant, obj in zip(enumerate_type(value.type), objects, strict=True):
        if not is_within_bounds(obj, hint):
            yield compare(value, "!=", ex.Literal(constant, value.type, span=value.span))


def _literal_tests(value: Expr, type_: ty.IntType, hint: TypeHint) -> Iterator[Expr]:
    """Yield `value in {1, 3}` for `Literal[1, 3]`, unless the integer type implies it."""
    if hint.literals is None or type_.is_literal:
        return
    numbers = frozenset(number for number in hint.literals if type(number) is int)
    low, high = type_.low, type_.high
    if low is None or high is None or not numbers.issuperset(range(low, high + 1)):
        allowed = ex.Literal(numbers, ty.SetType(ty.INT, frozen=True), span=value.span)
        yield ex.Membership(value, allowed, span=value.span)


def _integer_tests(
    value: Expr, limits: Iterable[tuple[str, PyObject]], low: int | None, high: int | None
) -> Iterator[Expr]:
    """Yield a test for each limit that the range from `low` to `high` does not imply.

    A limit has its name from `annotated_types`: `multiple_of`, a lower one (`ge`, `gt`,
    `min_length`) or an upper one (`le`, `lt`, `max_length`).  It need not be an integer: `gt` 0.5
    gives `value >= 1`.  An infinite one raises `OverflowError`, and the spec is not compiled.
    """
    for name, limit in limits:
        if name == "multiple_of":
            # `int` loses nothing: `HintAnalyser` drops a factor that is 0 or a fraction.
            yield compare(arith(value, "%", abs(int(limit))), "==", 0)
        elif name in {"ge", "gt", "min_length"}:
            least = floor(limit) + 1 if name == "gt" else ceil(limit)
            if low is None or low < least:
                yield compare(value, ">=", least)
        else:
            greatest = ceil(limit) - 1 if name == "lt" else floor(limit)
            if high is None or high > greatest:
                yield compare(value, "<=", greatest)
