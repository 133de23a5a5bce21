"""The context in which a body is lowered: its symbol table, temporaries and assigned variables."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import field, replace
from typing import TypeAlias

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.codegen.lowering.choice_pruning import ChoicePruner
from modelcheck.engines.native.codegen.lowering.memoisation import Memoiser
from modelcheck.engines.native.codegen.values.array_runtime import with_temporary_arrays
from modelcheck.engines.native.codegen.values.ssa_values import ReadOnlyVariable, TypedValue
from modelcheck.engines.native.llvm.emitter import Block, FunctionEmitter, Value
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.expr import (
    And,
    Expr,
    Happened,
    ListLiteral,
    MapLiteral,
    Or,
    Possible,
    SetLiteral,
)
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations import nested_types, string_types
from modelcheck.ir.types import BoolType, IntType, Type
from modelcheck.passes.expr_properties import used_local_names
from modelcheck.passes.range_analysis import infer_bounds
from modelcheck.source.frozen import frozen


@frozen
class EmitScope:
    """The symbol table and jump targets of a body.

    `fields` and `locals` are stack variables. `before` has the pre-state's fields in a step claim,
    and `bound` the values of comprehension variables. `returned` is the result variable,
    `return_block` the target of `return`, and `loop` the targets of `continue` and `break`.
    """

    fields: Mapping[str, TypedValue]
    before: Mapping[str, TypedValue] | None = None
    locals: dict[str, TypedValue] = field(default_factory=dict[str, TypedValue])
    bound: Mapping[str, TypedValue] = field(default_factory=dict[str, TypedValue])
    returned: TypedValue | None = None
    return_block: Block = None
    loop: tuple[Block, Block] | None = None

    def with_bindings(self, names: Mapping[str, TypedValue]) -> EmitScope:
        """Return a scope extended with comprehension variables."""
        return replace(self, bound={**self.bound, **names})

    def read(self, emitter: FunctionEmitter, name: str) -> TypedValue:
        """Emit the value of a comprehension variable or local."""
        return self.bound[name] if name in self.bound else self.locals[name].load(emitter)

    def is_single_assignment(self, name: str) -> bool:
        """Return whether a local has no stack memory: its one assignment binds it in `locals`."""
        return isinstance(self.locals[name], ReadOnlyVariable)

    def inferred_type(self, expr: Expr) -> Type:
        """Return a type that contains every value of `expr`, according to range analysis."""
        variables = {**self.locals, **self.bound}
        used = variables.keys() & used_local_names(expr)
        return infer_bounds(expr, {name: variables[name].type for name in used})

    def storage_type(self, expr: Expr) -> Type:
        """Return the type of a new collection: its static one if bounded, else the inferred one."""
        type_ = expr.type
        is_tight = is_bounded(type_) and all(string.is_literal for string in string_types(type_))
        return type_ if is_tight and not _has_bounds_of_one_item(expr) else self.inferred_type(expr)


def _has_bounds_of_one_item(expr: Expr) -> bool:
    """Check for a static type that is too narrow, since its join kept one item's inner bounds."""
    columns: list[tuple[Expr, ...]] = []
    for node in walk(expr):
        if isinstance(node, SetLiteral | ListLiteral):
            columns.append(node.elements)
        elif isinstance(node, MapLiteral):
            columns += zip(*node.items, strict=True)
    return any(
        len({item.type for item in column if nested_types(item.type)[1:]}) > 1 for column in columns
    ) or any(isinstance(x, IntType) and x.low == x.high for x in nested_types(expr.type))


ExprEmitter: TypeAlias = Callable[["LoweringContext", Expr, EmitScope], TypedValue]


@frozen
class LoweringContext:
    """The function emitter and the callbacks that lowering needs.

    `evaluate` is `expressions.emit_expr`. Expressions, loops and statements are mutually recursive,
    and this callback avoids an import cycle. `emit_action_predicate` lowers `happened` and
    `possible`; it and `memoiser` are set only within claims. `choices` is the address of the choice
    vector, if choices are allowed. `is_thorough` disables short-circuiting over unordered
    collections, so that whether an element raises does not depend on how symmetric values are named
    (see `passes/fallible_searches.py`).
    """

    emitter: FunctionEmitter
    evaluate: ExprEmitter
    choices: Value = None
    is_thorough: bool = False
    emit_action_predicate: (
        Callable[[LoweringContext, Happened | Possible, EmitScope], Value] | None
    ) = None
    memoiser: Memoiser | None = None
    pruner: ChoicePruner | None = None
    """Set in an action that has a closed guard."""
    orders: Value = None
    """The address of the choice vector for order sites: see `codegen/every_order.py`."""

    def emit_value(self, expr: Expr, scope: EmitScope) -> TypedValue:
        """Emit an expression. Raises `Unsupported` if it cannot be compiled."""
        outer = self.emitter.locate(expr.span)
        try:
            if isinstance(expr.type, BoolType | IntType):
                return with_temporary_arrays(self.emitter, lambda: self.evaluate(self, expr, scope))
            return self.evaluate(self, expr, scope)
        except Unsupported as unsupported:
            unsupported.set_span(expr.span)
            raise
        finally:
            self.emitter.span = outer

    def emit_condition(self, expr: Expr, scope: EmitScope) -> Value:
        """Emit a condition as an `i1`."""
        return self.emit_value(expr, scope).only

    def emit_guard(self, expr: Expr, scope: EmitScope) -> Value:
        """Emit a condition without which a step is disabled, and probe its failure."""
        condition = self.emit_condition(expr, scope)
        # Most bindings fail the first guard, so a probe there would slow the search by up to 30%.
        if self.emitter.has_guard:
            self.emitter.probe_failure(condition)
        self.emitter.has_guard = True
        return condition

    def emit_test(self, expr: Expr, scope: EmitScope) -> Value:
        """Emit a condition that decides which of the user's code runs, and probe its outcome."""
        condition = self.emit_condition(expr, scope)
        if not isinstance(expr, And | Or):  # whose operands have probes
            self.emitter.probe_outcome(condition)
        return condition
