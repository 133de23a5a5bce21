"""IR pass that identifies states whose monotonic values differ by a multiple of the period.

    self.round += 1        ->        self.round += 1
                                     shift = self.round - self.round % period
                                     self.round -= shift
                                     self.<shift> = shift

The result is an ordinary spec, so every search applies to it.  A state records the shift of the
step that entered it, and `old(self)` is lowered by that amount.
`engines.python.choice_enumeration` does the same for the spec's class.

The front end ensures that a shift by a multiple of the period commutes with every action and claim,
and that the least value never falls.  Therefore:

- Behaviours correspond one to one.  A toggle bit keeps a pure shift from being taken for
  stuttering.  Adding up the shifts gives the real trace, which the unchanged class replays.  Step
  claims and refinements see both states at one offset.
- Fairness follows the real value.  A cycle without a shift keeps each fairness set the same.  Any
  other rises forever, so a set whose arguments hold a value of the sort is eventually disabled.
  Every step out of a state that a shift entered therefore counts as taking such a set.
- A claim's parameter is a prophecy variable (`parameter_tracking.py`), whose margin comes from the
  claim's constants.  Some behaviour fixes each integer or an equivalent one, and only such
  behaviours are checked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import fields, is_dataclass, replace
from typing import Any, Final, TypeVar, cast, get_args

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Action, Field, Module, TrackedParameter, Typed
from modelcheck.ir.monotonic import monotonic_sorts, sorts_in
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.type_relations import same_erased_type, union_members
from modelcheck.ir.types import Type
from modelcheck.passes.effects import with_epilogue
from modelcheck.passes.parameter_tracking import IS_FIXED, TRACKED_VALUE
from modelcheck.source.span import Span

ZERO: Final = ex.Literal(0, ty.INT)
ONE: Final = ex.Literal(1, ty.INT)
_T = TypeVar("_T")
_FALSE: Final = ex.Literal(False, ty.BOOL)
_TRUE: Final = ex.Literal(True, ty.BOOL)
_LEAVES: Final = (*get_args(Type), Span, ex.Literal, ex.Constant)


def shifted(
    expr: Expr,
    declared: Type,
    op: ex.ArithOp,
    amounts: Mapping[ty.MonotonicSort, Expr],
    depth: int = 0,
) -> Expr:
    """Return `expr` with `amounts` added to, or subtracted from, its monotonic parts.

    Only the `declared` type says reliably which integers are monotonic.
    `expr` is evaluated several times.  `depth` keeps the names of nested variables apart.
    """
    if amounts.keys().isdisjoint(sorts_in(declared)):
        return expr

    def inner(part: Expr, type_: Type) -> Expr:
        return shifted(part, type_, op, amounts, depth + 1)

    if isinstance(expr.type, ty.UnionType) or isinstance(declared, ty.UnionType):
        result = expr
        for test, narrowed in _union_cases(expr, declared):
            result = ex.Conditional(test, inner(narrowed, narrowed.type), result, expr.type)
        return result
    name, other = f"shift.{depth}", f"shift.{depth}.value"
    match declared:
        case ty.IntType(sort=sort) if sort is not None:
            return ex.Arith(op, expr, amounts[sort])
        case ty.RecordType(fields=fields):
            parts = (inner(ex.Attribute(expr, field, type_), type_) for field, type_ in fields)
            return ex.MakeRecord(tuple(parts), declared)
        case ty.MapType(key, value):
            items = ex.Items(expr, ty.IterableType(ty.TupleType((key, value)), ordered=False))
            pair = inner(ex.Local(name, key), key), inner(ex.Local(other, value), value)
            return ex.MapComprehension(
                *pair, (ex.Generator((name, other), True, items, ()),), declared
            )
        case ty.SetType(element) | ty.ListType(element) | ty.BagType(element):
            member, members = ex.Local(name, element), ex.Generator((name,), False, expr, ())
            moved = inner(member, element)
            if isinstance(declared, ty.SetType):
                return ex.SetComprehension(moved, (members,), declared)
            if isinstance(declared, ty.ListType):
                return ex.ListComprehension(moved, (members,), declared)
            generators = (
                members,
                ex.Generator((other,), False, _range(ex.CountOf(expr, member)), ()),
            )
            type_ = ty.IterableType(element, ordered=False)
            return ex.Convert(ex.ListComprehension(moved, generators, type_), declared)
        case _:
            return expr


def _for_each_counter(
    expr: Expr, sort: ty.MonotonicSort, body: Callable[[Expr], Stmt], name: str
) -> tuple[Stmt, ...]:
    """Return statements that run `body` on each value of `sort` in `expr`, of a declared type.

    The names of the loop variables start with `name`.
    """

    def inner(part: Expr, suffix: object) -> tuple[Stmt, ...]:
        return _for_each_counter(part, sort, body, f"{name}.{suffix}")

    def loop(iterable: Expr, element: Type, suffix: str) -> tuple[Stmt, ...]:
        variable = ex.Local(f"{name}.{suffix}", element)
        statements = inner(variable, suffix)
        return (st.For((variable.name,), False, iterable, statements),) if statements else ()

    if sort not in sorts_in(expr.type):
        return ()
    match expr.type:
        case ty.UnionType():
            cases = enumerate(_union_cases(expr, expr.type))
            return tuple(st.If(test, inner(part, n), ()) for n, (test, part) in cases)
        case ty.RecordType(fields=fields):
            parts = (inner(ex.Attribute(expr, field, type_), field) for field, type_ in fields)
            return tuple(statement for part in parts for statement in part)
        case ty.MapType(key, value):
            keys = loop(ex.Keys(expr, ty.IterableType(key, ordered=False)), key, "key")
            values = ex.MapValues(expr, ty.IterableType(value, ordered=False))
            return *keys, *loop(values, value, "value")
        case ty.SetType(element) | ty.ListType(element) | ty.BagType(element):
            return loop(expr, element, "element")
        case _:
            return (body(expr),)


def _union_cases(expr: Expr, declared: Type) -> Iterator[tuple[Expr, Expr]]:
    """Yield a test and a cast for each option with monotonic parts that `expr` may have."""
    for option in union_members(declared):
        if sorts_in(option) and any(
            same_erased_type(own, option) for own in union_members(expr.type)
        ):
            yield ex.IsInstance(expr, (option,)), ex.Narrow(expr, option)


def shift_fields(sort: ty.MonotonicSort) -> tuple[Field, Field]:
    """Return the hidden fields of a sort: the last step's shift, and a toggle.

    The toggle alternates while successive steps have the same positive shift; thus a step that
    only shifts the state is not a self-loop.
    """
    return (
        Field(f"modelcheck_shift_{sort.name}", ty.INT),
        Field(f"modelcheck_toggle_{sort.name}", ty.BOOL),
    )


def is_hidden(field: Field) -> bool:
    """Return whether `normalise_shifts` has added the field."""
    return field.name.startswith("modelcheck_")


def can_normalise(module: Module, names: AbstractSet[str] | None = None) -> bool:
    """Return whether the spec has monotonic values, and the named claims allow their shift.

    The fairness of an abstract spec with such values is not checked modulo shifts.
    """
    return bool(monotonic_sorts(module)) and not any(
        refinement.compares_fairness and monotonic_sorts(refinement.abstract)
        for refinement in module.refinements
        if names is None or refinement.name in names
    )


def normalise_shifts(module: Typed) -> Typed:
    """Return the spec in whose states the least value of each monotonic sort is below its period.

    The hidden fields follow the spec's own.  Requires: `can_normalise`.
    """
    sorts = monotonic_sorts(module)
    hidden = [field for sort in sorts for field in shift_fields(sort)]
    if module.tracked:
        hidden += TRACKED_VALUE, IS_FIXED
    rewriter, restorer = _Rewriter(module), _Rewriter(module, restores=True)
    refinements = (
        replace(refinement, restoring=restorer.rewrite(refinement.function))
        if monotonic_sorts(refinement.abstract)
        else refinement
        for refinement in module.refinements
    )
    actions = (
        replace(action, function=_normalise_action(module, action.function), expiry=_expiry(action))
        for action in module.actions
    )
    return Typed(
        replace(
            module,
            fields=(*module.fields, *hidden),
            init=_normalise_init(module),
            actions=tuple(actions),
            claims=rewriter.rewrite(module.claims),
            temporal=rewriter.rewrite(module.temporal),
            fair=rewriter.rewrite(module.fair),
            refinements=tuple(refinements),
            normalised=sorts,
        )
    )


def _read(field: Field, *, old: bool = False) -> ex.FieldRead:
    return ex.FieldRead(field.name, old, field.type)


def _write(field: Field, value: Expr) -> st.Assign:
    return st.Assign(st.FieldPlace(field.name, field.type), value)


def _store(local: ex.Local, value: Expr) -> st.Assign:
    return st.Assign(st.LocalPlace(local.name, local.type), value)


def _differs(left: Expr, right: Expr = ZERO) -> Expr:
    return ex.Compare(ex.Relation.NE, left, right)


def _any(tests: Iterable[Expr]) -> Expr:
    operands = tuple(tests)
    return ex.Or(operands) if len(operands) > 1 else next(iter(operands), _FALSE)


def _range(stop: Expr) -> ex.Range:
    return ex.Range(ZERO, stop, ONE, ty.IterableType(ty.INT, ordered=True))


def _arith(left: Expr | int, op: str, right: Expr | int) -> Expr:
    one, other = (
        ex.Literal(side, ty.INT) if isinstance(side, int) else side for side in (left, right)
    )
    return ex.Arith(ex.ArithOp(op), one, other)


def _find_extremum(
    module: Module, sort: ty.MonotonicSort, order: ex.Relation
) -> tuple[ex.Local, list[Stmt]]:
    """Return a local for the first value of `sort` in `order`, or 0, and code that computes it."""
    name = f"{sort.name}.{order.name}"
    best, is_set = ex.Local(name, ty.INT), ex.Local(f"{name}.is_set", ty.BOOL)

    def visit(counter: Expr) -> Stmt:
        is_better = ex.Or((ex.Not(is_set), ex.Compare(order, counter, best)))
        return st.If(is_better, (_store(best, counter), _store(is_set, _TRUE)), ())

    code: list[Stmt] = [_store(best, ZERO), _store(is_set, _FALSE)]
    for field in module.fields:
        code += _for_each_counter(_read(field), sort, visit, f"{name}.in.{field.name}")
    return best, code


def _find_shift(module: Module, sort: ty.MonotonicSort) -> tuple[ex.Local, list[Stmt]]:
    """Return a local for the shift that normalises the state, and code that computes it."""
    least, code = _find_extremum(module, sort, ex.Relation.LT)
    shift = ex.Local(f"{sort.name}.by", ty.INT)
    multiple = _arith(_arith(least, "//", sort.period), "*", sort.period)
    return shift, [*code, _store(shift, multiple)]


def _subtract(module: Module, sort: ty.MonotonicSort, shift: ex.Local) -> Stmt:
    code: list[Stmt] = [
        _write(field, shifted(_read(field), field.type, ex.ArithOp.SUB, {sort: shift}))
        for field in module.fields
        if sort in sorts_in(field.type)
    ]
    return st.If(_differs(shift), tuple(code), ())


def _follow(module: Module, tracked: TrackedParameter, shift: Expr) -> list[Stmt]:
    """Return code that shifts the tracked parameter, and may fix it if the state has come near."""
    value, period, floor = _read(TRACKED_VALUE), tracked.sort.period, tracked.floor
    is_low = ex.Compare(ex.Relation.LT, value, ex.Literal(floor, ty.INT))
    clamped = ex.Conditional(is_low, _arith(_arith(value, "%", period), "+", floor), value, ty.INT)
    greatest, search = _find_extremum(module, tracked.sort, ex.Relation.GT)
    gap = _arith(_arith(greatest, "+", tracked.margin), "-", value)
    periods, choice = ex.Local("tracked.periods", ty.INT), ex.Local("tracked.choice", ty.INT)
    rise = ex.Conditional(_read(IS_FIXED), choice, periods, ty.INT)
    choose = (
        _store(choice, ex.OneOf(_range(_arith(periods, "+", 2)), ty.INT)),
        _write(IS_FIXED, ex.Compare(ex.Relation.LE, choice, periods)),
        _write(TRACKED_VALUE, _arith(value, "+", _arith(rise, "*", period))),
    )
    approach = (
        *search,
        _store(periods, _arith(_arith(gap, "//", period), "+", 1)),
        st.If(ex.Compare(ex.Relation.GT, periods, ZERO), choose, ()),
    )
    return [
        st.If(_differs(shift), (_write(TRACKED_VALUE, _arith(clamped, "-", shift)),), ()),
        st.If(_read(IS_FIXED), (), approach),
    ]


def _normalise_init(module: Module) -> st.Function:
    epilogue: list[Stmt] = []
    for sort in monotonic_sorts(module):
        (shift, search), (amount, toggle) = _find_shift(module, sort), shift_fields(sort)
        epilogue += [*search, _subtract(module, sort, shift)]
        epilogue += [_write(amount, shift), _write(toggle, _FALSE)]
        if (tracked := module.tracked) is not None and tracked.sort == sort:
            residues = _range(ex.Literal(sort.period, ty.INT))
            first = (
                _arith(ex.OneOf(residues, ty.INT), "+", tracked.floor)
                if tracked.value is None
                else _arith(tracked.value, "-", shift)
            )
            is_fixed = ex.Literal(tracked.value is not None, ty.BOOL)
            epilogue += [_write(TRACKED_VALUE, first), _write(IS_FIXED, is_fixed)]
            epilogue += _follow(module, tracked, ZERO)
    return replace(module.init, body=with_epilogue(module.init.body, epilogue))


def _normalise_action(module: Module, function: st.Function) -> st.Function:
    nodes = walk_with_callees(*function.body)
    names = {node.name for node in nodes if isinstance(node, st.FieldPlace)}
    saved = {
        field: ex.Local(f"before.{field.name}", field.type)
        for field in module.fields
        if field.name in names
    }
    if not saved:
        return function
    searches: list[Stmt] = []
    updates: list[Stmt] = []
    tracking: list[Stmt] = []
    shifts: list[ex.Local] = []
    for sort in monotonic_sorts(module):
        amount, toggle = shift_fields(sort)
        if not any(sort in sorts_in(field.type) for field in saved):  # it stays normalised
            updates += [_write(toggle, _FALSE), _write(amount, ZERO)]
            continue
        shift, search = _find_shift(module, sort)
        repeats = (
            _differs(shift),
            ex.Compare(ex.Relation.EQ, shift, _read(amount)),
            ex.Not(_read(toggle)),
        )
        searches += search
        updates += [_write(toggle, ex.And(repeats)), _write(amount, shift)]
        updates.append(_subtract(module, sort, shift))
        shifts.append(shift)
        if module.tracked is not None and module.tracked.sort == sort:
            tracking = _follow(module, module.tracked, shift)
    # A step that changes nothing must leave the hidden fields alone too.
    was_shifted = _any(_differs(_read(shift_fields(sort)[0])) for sort in monotonic_sorts(module))
    has_changed = _any(_differs(local, _read(field)) for field, local in saved.items())
    must_update = _any((*map(_differs, shifts), ex.And((was_shifted, has_changed))))
    body = with_epilogue(
        function.body, (*searches, st.If(must_update, tuple(updates), ()), *tracking)
    )
    # The leading guards stay first, so a disabled step saves nothing.
    guards = next(n for n, statement in enumerate(body) if not isinstance(statement, st.Require))
    saves = (_store(local, _read(field)) for field, local in saved.items())
    return replace(function, body=(*body[:guards], *saves, *body[guards:]))


def _expiry(action: Action) -> Expr | None:
    """Return `Action.expiry`: the source was entered by shifting a sort that the arguments hold."""
    tests: list[Expr] = []
    for parameter in action.function.parameters:
        argument = ex.Local(parameter.name, parameter.type)
        for sort in sorts_in(parameter.type):
            moved = shifted(argument, parameter.type, ex.ArithOp.ADD, {sort: ONE})
            has_counter = _differs(moved, argument)
            tests.append(ex.And((_differs(_read(shift_fields(sort)[0], old=True)), has_counter)))
    return _any(tests) if tests else None


def _step_shift(sort: ty.MonotonicSort) -> Expr:
    """Return the shift of the current step; stuttering has none, whatever the state records."""
    hidden = shift_fields(sort)
    is_new = _any(_differs(_read(field, old=True), _read(field)) for field in hidden)
    return ex.Conditional(is_new, _read(hidden[0]), ZERO, ty.INT)


class _Rewriter:
    """Makes claims see the pre-state, and name its values, as shifted along with the post-state.

    With `restores`, it makes code see the current state as it was before it was normalised instead.
    """

    def __init__(self, module: Module, *, restores: bool = False) -> None:
        self._module, self._restores = module, restores
        self._types = {field.name: field.type for field in module.fields}
        self._amounts = {sort: _step_shift(sort) for sort in monotonic_sorts(module)}
        self._cache: dict[tuple[int, bool], tuple[object, object]] = {}

    def rewrite(self, node: _T, *, is_old: bool = False) -> _T:
        """Rewrite any part of a claim; with `is_old`, as if `self` were the pre-state."""
        key = id(node), is_old
        if key not in self._cache:  # a shared helper stays shared
            # The entry keeps `node` alive, so that its id is not reused.
            self._cache[key] = node, self._rewrite(node, is_old=is_old)
        return cast("_T", self._cache[key][1])

    def _rewrite(self, node: object, *, is_old: bool) -> object:
        match node:
            case tuple():
                return tuple(
                    self.rewrite(item, is_old=is_old) for item in cast("tuple[object]", node)
                )
            case ex.FieldRead(name) if self._restores:
                amounts = {sort: _read(shift_fields(sort)[0]) for sort in self._amounts}
                return shifted(node, self._types[name], ex.ArithOp.ADD, amounts)
            case ex.FieldRead(name, old) if old or is_old:
                read = replace(node, old=True)
                lowered = shifted(read, self._types[name], ex.ArithOp.SUB, self._amounts)
                return replace(lowered, span=node.span)
            case ex.Call(function, arguments, old):
                return replace(
                    node,
                    function=self.rewrite(function, is_old=old or is_old),
                    arguments=self.rewrite(arguments, is_old=is_old),
                    old=False,
                )
            case ex.Happened(action, arguments) if action is not None:
                return replace(node, arguments=self._raised(action, arguments, is_old=is_old))
            case ex.Possible(action, arguments, old) if old or is_old:
                return _possible_before(node, self._raised(action, arguments, is_old=is_old))
            case _ if is_dataclass(node) and not isinstance(node, _LEAVES):
                parts = {
                    field.name: self.rewrite(getattr(node, field.name), is_old=is_old)
                    for field in fields(node)
                }
                return replace(cast("Any", node), **parts)
            case _:
                return node

    def _raised(
        self, action: str, arguments: tuple[Expr, ...], *, is_old: bool
    ) -> tuple[Expr, ...]:
        """Return an action's arguments as the pre-state has them."""
        parameters = self._module.action(action).function.parameters
        pairs = zip(self.rewrite(arguments, is_old=is_old), parameters, strict=False)
        return tuple(shifted(value, p.type, ex.ArithOp.ADD, self._amounts) for value, p in pairs)


def _possible_before(possible: ex.Possible, arguments: tuple[Expr, ...]) -> ex.Call:
    """Return `possible` for the pre-state, which compiled code reaches only through a call."""
    parameters = tuple(
        st.Parameter(f"argument.{n}", argument.type) for n, argument in enumerate(arguments)
    )
    inner = ex.Possible(
        possible.action, tuple(ex.Local(parameter.name, parameter.type) for parameter in parameters)
    )
    function = st.Function(f"possible.{possible.action}", parameters, (st.Return(inner),), ty.BOOL)
    return ex.Call(function, arguments, True, ty.BOOL, span=possible.span)
