"""Dataflow check for reads of a `Counter` that may still hold zero-count keys.

CPython keeps a key whose count drops to 0; the IR's bags do not.  Such keys are removed between
steps, so the two differ only in `in`, `len` and iteration after a decrement in the same body.
Only the saved locals of a process and the objects of a library carry them into later steps.
Counts, `total()` and comparisons agree, and so do the loops of `zero_neutral_loops.py`.

Zero counts are dropped because `{x: 0}` and `{}` compare equal, and must be one state.  A spec that
fails this check (MC193) runs on the Python tier, where the step sees the zero as in CPython.  To
stay compiled, it can test `x in bag` before the decrement, or write `bag[x] > 0`.  A library was
not written for this rule, so `tier_runtime/library_counters.py` keeps the zeros that it may see.
States are then object graphs.

Rejected: a custom bag class is one more thing to learn.  Keeping zeros gives two states for one
value.
"""

from __future__ import annotations

import ast
import math
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import pairwise
from pathlib import Path
from typing import TypeAlias

from modelcheck.compiler.checks.call_graph import format_root
from modelcheck.compiler.checks.dataflow import ForwardAnalysis
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Field, Module
from modelcheck.ir.traversal import Node, children, find_nodes, is_expr, walk
from modelcheck.ir.type_relations import find_types, frame_types, union_members
from modelcheck.ir.types import Type
from modelcheck.loader.errors.checks import KeptZeroCountObserved, ZeroCountObserved
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.quoting import quote_names
from modelcheck.source.span import SourceFile, Span

DecrementSites: TypeAlias = Mapping[str, Span]
"""For each field (`self.c`) or local, where a count in its bag may have been decremented."""


def find_zero_counts(module: Module, libraries: Collection[SourceFile]) -> tuple[Diagnostic, ...]:
    """Report reads of a bag's keys that could observe a zero count (MC193)."""
    processes = {f"self.{field.name}" for field in module.fields if frame_types(field.type)}
    found = _find_reads(module, processes)
    kept = _find_kept_zeros(module, libraries) if libraries else []
    # A read that sees a zero in any case gets no advice about libraries.
    return tuple({read.span: read for read in (*kept, *found)}.values())


def find_library_reads(
    module: Module, libraries: Collection[SourceFile]
) -> list[ZeroCountObserved]:
    """Return the libraries' reads, neutral or not, that meet a zero from an earlier step.

    If there is one, the Python tier keeps those zeros, and has more states than compiled code.
    """
    paths = {source.path for source in libraries}
    # A field that is itself a bag is the spec's, whoever reads it.
    holders = [
        field
        for field in module.fields
        if _holds_bag(field.type) and not isinstance(field.type, ty.BagType)
    ]
    return [
        read for read in _find_kept_reads(module, holders, libraries) if read.span.path in paths
    ]


def _find_kept_zeros(module: Module, libraries: Collection[SourceFile]) -> list[ZeroCountObserved]:
    """Report the reads that may see a zero which a library has kept from an earlier step."""
    readers = sorted({Path(read.span.path).name for read in find_library_reads(module, libraries)})
    if not readers:
        return []
    from modelcheck.compiler.checks.zero_neutral_loops import hide_neutral_zeros  # start-up time

    module = hide_neutral_zeros(module, {source.path for source in libraries})
    # The Python tier keeps an object's zeros even for a neutral loop, and the spec then sees them.
    objects = [
        field
        for field in module.fields
        if any(map(_holds_bag, find_types(ty.RecordType, field.type)))
    ]
    reads = find_library_reads(module, libraries) + _find_kept_reads(module, objects, libraries)
    return [
        KeptZeroCountObserved(read.name, read.line, quote_names(readers), span=read.span)
        for read in reads
    ]


def _find_kept_reads(
    module: Module, holders: Iterable[Field], libraries: Collection[SourceFile]
) -> list[ZeroCountObserved]:
    cleaned = {span for source in libraries for span in _cleaned_decrements(source)}
    return _find_reads(module, {f"self.{field.name}" for field in holders}, cleaned)


def _cleaned_decrements(source: SourceFile) -> Iterator[Span]:
    """Yield each `c[k] -= n` that is followed at once by `if c[k] == 0: del c[k]`."""
    for block in source.find(ast.FunctionDef, ast.If, ast.For, ast.While):
        for pair in pairwise(block.body):
            match pair:
                case (
                    ast.AugAssign(ast.Subscript() as count) as decrement,
                    ast.If(
                        ast.UnaryOp(ast.Not(), tested)
                        | ast.Compare(tested, [ast.Eq() | ast.LtE()], [ast.Constant(0)]),
                        [ast.Delete([deleted]), *_],
                    ),
                ) if ast.unparse(count) == ast.unparse(tested) == ast.unparse(deleted):
                    # A call or a look-up could give another key the second time.
                    if {ast.Call, ast.Subscript}.isdisjoint(map(type, [*ast.walk(count)][1:])):
                        yield source.span(decrement)
                case _:
                    pass


def _find_reads(
    module: Module, kept: Collection[str], ignored: Collection[Span] = ()
) -> list[ZeroCountObserved]:
    """Report the reads that may see a zero, if the fields `kept` keep theirs between steps."""
    analysis = _ZeroCountAnalysis(ignored)
    saved: DecrementSites = {}
    while True:
        bodies = (function.body for function in module.transition_functions())
        ends = [analysis.analyse_function_body(body, saved) or {} for body in bodies]
        found = {name: span for end in ends for name, span in end.items() if name in kept}
        if found.keys() <= saved.keys():
            break
        saved = {**found, **saved}
    for claim in (*module.claims, *module.refinements):
        analysis.analyse_block(claim.function.body, saved)
    return analysis.diagnostics


class _ZeroCountAnalysis(ForwardAnalysis[DecrementSites]):
    def __init__(self, ignored: Collection[Span]) -> None:
        self._ignored = ignored
        """The decrements that leave no zero behind."""
        self.diagnostics: list[ZeroCountObserved] = []
        self._exits: dict[tuple[int, frozenset[tuple[str, Span]]], DecrementSites | None] = {}
        """The final states of callees, by their identity and entry state."""

    def join(self, left: DecrementSites, right: DecrementSites) -> DecrementSites:
        return {name: min(left.get(name, span), span) for name, span in {**left, **right}.items()}

    def visit_assign(self, statement: st.Assign, state: DecrementSites) -> DecrementSites:
        self._check_reads(statement.value, state)
        self._check_reads(statement.place, state)
        place, value = statement.place, statement.value
        name = format_root(place)
        decrements = self._may_decrement(place, value, state)
        source = self._decrement_site(value, state)
        if decrements and statement.span not in self._ignored:
            return {name: statement.span, **state}
        if source is not None:
            return {**state, name: source}
        if isinstance(place, st.FieldPlace | st.LocalPlace) and not statement.in_place:
            return {other: span for other, span in state.items() if other != name}
        return state

    def visit_expr(self, expr: Expr, state: DecrementSites) -> DecrementSites:
        self._check_reads(expr, state)
        return state

    def visit_call(self, statement: st.CallStmt, state: DecrementSites) -> DecrementSites | None:
        for argument in statement.call.arguments:
            self._check_reads(argument, state)
        after = self._analyse_callee(statement.call, state)
        if after is None:
            return None
        fields = _field_sites(after)
        caller_locals = {name: span for name, span in state.items() if not name.startswith("self.")}
        if statement.result is not None and "return" in after:
            caller_locals[format_root(statement.result)] = after["return"]
        return {**fields, **caller_locals}

    def visit_return(self, statement: st.Return, state: DecrementSites) -> DecrementSites:
        if statement.value is None:
            return state
        self._check_reads(statement.value, state)
        source = self._decrement_site(statement.value, state)
        return state if source is None else {**state, "return": source}

    def enter_loop(self, loop: st.For, state: DecrementSites) -> DecrementSites:
        self._check_reads(loop.iterable, state)
        self._check_key_observation(loop.iterable, state)
        return state

    def enter_iteration(self, loop: st.For, state: DecrementSites) -> DecrementSites:
        others = {name: span for name, span in state.items() if name not in loop.targets}
        site = self._decrement_site(loop.iterable, state)
        return others if site is None else others | dict.fromkeys(loop.targets, site)

    def _check_reads(self, node: Node, state: DecrementSites) -> None:
        """Report the operations in `node` that could observe a zero count."""
        state = self._with_bound_variables(node, state)
        for expr in walk(node):
            match expr:
                case ex.Convert(type=ty.BagType()):
                    pass  # a copy keeps the zeros, without showing them
                case (
                    ex.Membership(_, operand)
                    | ex.Size(operand)
                    | ex.Generator(iterable=operand)
                    | ex.Convert(operand)
                    | ex.Sorted(operand)
                    | ex.Sum(operand)
                    | ex.UniqueElement(operand)
                    | ex.Subsets(operand)
                    | ex.OneOf(operand)
                    | ex.MinMax(operand=operand)
                ):
                    self._check_key_observation(operand, state)
                case ex.Call():
                    self._analyse_callee(expr, state)
                case _:
                    pass

    def _check_key_observation(self, container: Expr, state: DecrementSites) -> None:
        if not isinstance(container.type, ty.BagType):
            return
        if (site := self._decrement_site(container, state)) is not None:
            name = _expr_root_name(container) or "Counter"
            self.diagnostics.append(ZeroCountObserved(name, site.line, span=container.span))

    def _with_bound_variables(self, node: Node, state: DecrementSites) -> DecrementSites:
        """Add the comprehension variables in `node` that run over decremented bags."""
        clauses = list(find_nodes(ex.Generator, node))
        while added := {
            name: site
            for clause in clauses
            if not isinstance(clause.iterable.type, ty.BagType)
            and (site := self._decrement_site(clause.iterable, state)) is not None
            for name in clause.targets
            if name not in state
        }:
            state = {**state, **added}
        return state

    def _callee_entry_state(self, call: ex.Call, state: DecrementSites) -> DecrementSites:
        """Return a callee's entry state: the caller's fields, and arguments as parameters."""
        fields = _field_sites(state)
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            source = self._decrement_site(argument, state)
            if source is not None:
                fields[parameter.name] = source
        return fields

    def _analyse_callee(self, call: ex.Call, state: DecrementSites) -> DecrementSites | None:
        """Return the state at the end of a callee, or `None` if it never returns."""
        entry = self._callee_entry_state(call, state)
        key = id(call.function), frozenset(entry.items())
        if key not in self._exits:
            self._exits[key] = self.analyse_function_body(call.function.body, entry)
        return self._exits[key]

    def _decrement_site(self, value: Expr, state: DecrementSites) -> Span | None:
        """Return a decrement that a bag in `value` may carry, as an alias or a copy."""
        if not _holds_bag(value.type):
            return None
        match value:
            case ex.FieldRead(name):
                return state.get(f"self.{name}")
            case ex.Local(name):
                return state.get(name)
            case ex.BagBinary(op) if op not in {ex.BagOp.SUM, ex.BagOp.UPDATE}:
                return None  # only `update` keeps the zeros of both operands
            case ex.Call():
                return (self._analyse_callee(value, state) or {}).get("return")
            case ex.ListComprehension(part) | ex.MapComprehension(_, part):
                return self._decrement_site(part, self._with_bound_variables(value, state))
            case _:
                parts = filter(is_expr, children(value))
                return next(
                    filter(None, (self._decrement_site(operand, state) for operand in parts)), None
                )

    def _may_decrement(self, place: st.Place, value: Expr, state: DecrementSites) -> bool:
        """Return whether an assignment may leave an element with a count that is not positive."""
        containers = union_members(place.base.type) if isinstance(place, st.KeyPlace) else ()
        if any(isinstance(container, ty.BagType) for container in containers):
            return self._lower_bound(value, state) <= 0
        match value:
            case ex.Store(_, _, count, type_) if isinstance(type_, ty.BagType):
                return self._lower_bound(count, state) <= 0 and count != ex.Literal(0, count.type)
            case _:
                return False

    def _lower_bound(self, count: Expr, state: DecrementSites) -> float:
        match count:
            case ex.Arith(ex.ArithOp.ADD, left, right):
                return self._lower_bound(left, state) + self._lower_bound(right, state)
            case ex.Conditional(_, then, otherwise):
                return min(self._lower_bound(then, state), self._lower_bound(otherwise, state))
            case ex.Literal(int(value)) | ex.Constant(value=int(value)):
                return value
            case ex.Local(type=ty.IntType(low=int(low))):
                return low  # a parameter; a field may leave its bounds within a step
            case ex.Size():
                return 0
            case ex.CountOf(bag) | ex.Total(bag) if self._decrement_site(bag, state) is None:
                return 0
            case _:
                return -math.inf


def _holds_bag(type_: Type) -> bool:
    return bool(find_types(ty.BagType, type_))


def _expr_root_name(container: Expr) -> str | None:
    """Return the field or local that is, or contains, the bag."""
    match container:
        case ex.FieldRead(name):
            return f"self.{name}"
        case ex.Local(name):
            return name
        case (
            ex.Narrow(operand)
            | ex.Lookup(operand)
            | ex.Index(operand)
            | ex.GetOr(operand)
            | ex.Attribute(operand)
        ):
            return _expr_root_name(operand)
        case _:
            return None


def _field_sites(sites: DecrementSites) -> dict[str, Span]:
    return {name: span for name, span in sites.items() if name.startswith("self.")}
