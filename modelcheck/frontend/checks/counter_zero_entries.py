"""Dataflow check for reads of a `Counter` that may still hold zero-count keys.

CPython keeps a key whose count drops to 0; the IR's bags do not.  Such keys are removed between
steps, so the two differ only in `in`, `len` and iteration after a decrement in the same body.
Counts, `total()` and comparisons agree.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from modelcheck.frontend.checks.call_graph import transition_functions
from modelcheck.frontend.checks.dataflow import ForwardAnalysis
from modelcheck.frontend.errors.checks import ZeroCountObserved
from modelcheck.frontend.lowering.core.effects import is_mutable_inside
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Attribute,
    BagBinary,
    BagOp,
    Call,
    Conditional,
    Constant,
    Convert,
    Expr,
    FieldRead,
    Generator,
    GetOr,
    Index,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    Membership,
    MinMax,
    Narrow,
    OneOf,
    Size,
    Sorted,
    Store,
    Subsets,
    Sum,
    UniqueElement,
)
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import (
    Assign,
    CallStmt,
    FieldPlace,
    For,
    KeyPlace,
    LocalPlace,
    Place,
    Return,
)
from modelcheck.ir.traversal import Node, walk
from modelcheck.ir.types import BagType, IntType
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span

DecrementSites: TypeAlias = Mapping[str, Span]
"""For each field (`self.c`) or local, where a count in its bag may have been decremented."""


def find_zero_counts(module: Module) -> tuple[Diagnostic, ...]:
    """Report reads of a bag's keys that could observe a zero count (MC193)."""
    analysis = _ZeroCountAnalysis()
    for function in transition_functions(module):
        analysis.analyse_block(function.body, {})
    for claim in module.claims:
        analysis.analyse_block(claim.function.body, {})
    return tuple(dict.fromkeys(analysis.diagnostics))


class _ZeroCountAnalysis(ForwardAnalysis[DecrementSites]):
    def __init__(self) -> None:
        self.diagnostics: list[Diagnostic] = []

    def join(self, left: DecrementSites, right: DecrementSites) -> DecrementSites:
        return {name: min(left.get(name, span), span) for name, span in {**left, **right}.items()}

    def visit_assign(self, statement: Assign, state: DecrementSites) -> DecrementSites:
        self._check_reads(statement.value, state)
        self._check_reads(statement.place, state)
        place, value = statement.place, statement.value
        name = _place_root_name(place)
        decrements = _may_decrement(place, value)
        source = _decrement_site(value, state)
        if decrements:
            return {**state, name: statement.span}
        if source is not None:
            return {**state, name: source}
        if isinstance(place, FieldPlace | LocalPlace) and not statement.in_place:
            return {each: span for each, span in state.items() if each != name}
        return state

    def visit_expr(self, expr: Expr, state: DecrementSites) -> DecrementSites:
        self._check_reads(expr, state)
        return state

    def visit_call(self, statement: CallStmt, state: DecrementSites) -> DecrementSites | None:
        for argument in statement.call.arguments:
            self._check_reads(argument, state)
        after = self.analyse_function_body(
            statement.call.function.body, _callee_entry_state(statement.call, state)
        )
        if after is None:
            return None
        fields = {name: span for name, span in after.items() if name.startswith("self.")}
        caller_locals = {name: span for name, span in state.items() if not name.startswith("self.")}
        if statement.result is not None and "return" in after:
            caller_locals[_place_root_name(statement.result)] = after["return"]
        return {**fields, **caller_locals}

    def visit_return(self, statement: Return, state: DecrementSites) -> DecrementSites:
        if statement.value is None:
            return state
        self._check_reads(statement.value, state)
        source = _decrement_site(statement.value, state)
        return state if source is None else {**state, "return": source}

    def enter_loop(self, loop: For, state: DecrementSites) -> DecrementSites:
        self._check_reads(loop.iterable, state)
        self._check_key_observation(loop.iterable, state)
        return state

    def enter_iteration(self, loop: For, state: DecrementSites) -> DecrementSites:
        others = {name: span for name, span in state.items() if name not in loop.targets}
        site = _decrement_site(loop.iterable, state)
        return others if site is None else others | dict.fromkeys(loop.targets, site)

    def _check_reads(self, node: Node, state: DecrementSites) -> None:
        """Report the operations in `node` that could observe a zero count."""
        if not state:
            return
        for each in walk(node):
            match each:
                case Membership(_, container) | Size(container) | Generator(iterable=container):
                    self._check_key_observation(container, state)
                case Convert(operand, type_) if not isinstance(type_, BagType):
                    self._check_key_observation(operand, state)
                case (
                    Sorted(operand)
                    | Sum(operand)
                    | UniqueElement(operand)
                    | Subsets(operand)
                    | OneOf(operand)
                    | MinMax(operand=operand)
                ):
                    self._check_key_observation(operand, state)
                case Call(function):
                    self.analyse_block(function.body, _callee_entry_state(each, state))
                case _:
                    pass

    def _check_key_observation(self, container: Expr, state: DecrementSites) -> None:
        if not isinstance(container.type, BagType):
            return
        if (site := _decrement_site(container, state)) is not None:
            name = _expr_root_name(container) or "Counter"
            self.diagnostics.append(ZeroCountObserved(name, site.line, span=container.span))


def _callee_entry_state(call: Call, state: DecrementSites) -> DecrementSites:
    """Return a callee's entry state: the caller's fields, and arguments as parameters."""
    fields = {name: span for name, span in state.items() if name.startswith("self.")}
    for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
        source = _decrement_site(argument, state)
        if source is not None:
            fields[parameter.name] = source
    return fields


def _may_decrement(place: Place, value: Expr) -> bool:
    """Return whether an assignment may leave an element with count 0."""
    if isinstance(place, KeyPlace) and isinstance(place.base.type, BagType):
        return not _is_known_positive(value)
    match value:
        case Store(_, _, count, type_) if isinstance(type_, BagType):
            return not (_is_known_positive(count) or count == Literal(0, count.type))
        case _:
            return False


def _is_known_positive(count: Expr) -> bool:
    match count:
        case Arith(ArithOp.ADD, left, right):
            return _is_known_positive(left) or _is_known_positive(right)
        case Literal(int(value)) | Constant(value=int(value)):
            return value > 0
        case Local(type=IntType(low=int(low))):
            return low > 0  # a parameter; a field may leave its bounds within a step
        case _:
            return False


def _decrement_site(value: Expr, state: DecrementSites) -> Span | None:
    """Return the decrement that `value`, an alias or copy of a bag, may carry."""
    match value:
        case Conditional(_, then, otherwise):
            first = _decrement_site(then, state)
            return _decrement_site(otherwise, state) if first is None else first
        case Convert(operand, BagType()) if isinstance(operand.type, BagType):
            return _decrement_site(operand, state)
        case BagBinary(BagOp.SUM | BagOp.UPDATE, left, right):  # `update` keeps zeros of both
            first = _decrement_site(left, state)
            return _decrement_site(right, state) if first is None else first
        case ListLiteral(parts) | MakeRecord(parts) | Call(_, parts) if is_mutable_inside(
            value.type
        ):
            return next(filter(None, (_decrement_site(each, state) for each in parts)), None)
        case _:
            name = _expr_root_name(value)
            return None if name is None else state.get(name)


def _expr_root_name(container: Expr) -> str | None:
    """Return the field or local that is, or contains, the bag."""
    match container:
        case FieldRead(name):
            return f"self.{name}"
        case Local(name):
            return name
        case (
            Narrow(operand) | Lookup(operand) | Index(operand) | GetOr(operand) | Attribute(operand)
        ):
            return _expr_root_name(operand)
        case _:
            return None


def _place_root_name(place: Place) -> str:
    match place:
        case FieldPlace(name):
            return f"self.{name}"
        case LocalPlace(name):
            return name
        case KeyPlace(base):
            return _place_root_name(base)
