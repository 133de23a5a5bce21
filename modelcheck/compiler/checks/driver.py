"""Run the static checks on the IR; check purity, definite assignment and binding counts."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from math import prod
from typing import Final, TypeAlias

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.comparisons import check_identity, check_type_overlap
from modelcheck.compiler.checks.counter_zero_entries import find_zero_counts
from modelcheck.compiler.checks.dataflow import ForwardAnalysis
from modelcheck.compiler.checks.iteration_order import check_order_independence
from modelcheck.compiler.checks.loop_commutativity import find_symmetry_breaks
from modelcheck.compiler.lowering.core.enumerable import MAX_BINDINGS
from modelcheck.ir import stmt as st
from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call, Expr, FieldRead, OneOf, Possible
from modelcheck.ir.module import Claim, Module, Typed
from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.traversal import Node, walk
from modelcheck.loader.errors import checks
from modelcheck.loader.errors.temporal import MisplacedActionPredicate
from modelcheck.loader.errors.typing import TooManyBindings
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile, Span

ORDER_DIAGNOSTICS: Final = (
    *(checks.ChoiceInUnordered, checks.CollidingKeys, checks.OrderDependentList),
    *(checks.SymmetricLoopRead, checks.SymmetricLoopWrite, checks.UnorderedLoopEarlyExit),
)
"""The diagnostics about dependence on an iteration order."""


def run_checks(
    module: Typed,
    call_graph: CallGraph,
    aliases: Iterable[Diagnostic],
    *,
    limits_bindings: bool = True,
    lists_actions: bool = True,
    libraries: Collection[SourceFile] = (),
) -> tuple[Diagnostic, ...]:
    """Return the diagnostics of all static checks, in source order.

    The codes are MC180 to MC199 except MC192, MC205, MC206 and, with `limits_bindings`, MC229,
    from which actions are exempt without `lists_actions`.  `aliases` are the diagnostics of
    `check_aliasing`, which the caller needs first, to decide whether to rewrite the module.
    Cost: each body is analysed once per call path, and to a fixpoint in loops.
    """
    diagnostics = (
        *_check_definite_assignment(module),
        *_check_purity(module, call_graph),
        *(_check_binding_limit(module, lists_actions=lists_actions) if limits_bindings else ()),
        *check_order_independence(module, call_graph),
        *find_symmetry_breaks(module, call_graph),
        *find_zero_counts(module, libraries),
        *check_type_overlap(module, call_graph),
        *check_identity(module, call_graph),
        *aliases,
    )
    return _in_source_order(diagnostics)


def check_orders(module: Typed, *, tracks_lists: bool = False) -> tuple[Diagnostic, ...]:
    """Return only the `ORDER_DIAGNOSTICS` of `run_checks`; fewer with `tracks_lists`."""
    orders = None
    if tracks_lists:
        from modelcheck.compiler.checks.list_orders import ListOrders  # start-up time

        orders = ListOrders(module)
    graph = CallGraph()
    found = (
        *check_order_independence(module, graph, orders),
        *find_symmetry_breaks(module, graph, orders),
    )
    return _in_source_order(error for error in found if isinstance(error, ORDER_DIAGNOSTICS))


def _in_source_order(diagnostics: Iterable[Diagnostic]) -> tuple[Diagnostic, ...]:
    ordered = sorted(diagnostics, key=lambda error: (error.span, error.code, error.message))
    # A helper is analysed once for each caller, so it may repeat a diagnostic.
    return tuple(dict.fromkeys(ordered))


def _check_binding_limit(module: Module, *, lists_actions: bool) -> Iterator[Diagnostic]:
    """Report actions and claims with too many bindings to enumerate (MC229)."""
    # An atomic proposition is evaluated only for its claim's bindings, so it is exempt.
    bodies = {id(body) for claim in module.temporal for body in claim.bodies}
    functions = [action.function for action in module.actions if lists_actions]
    functions += [claim.function for claim in module.claims if id(claim.function) not in bodies]
    functions += [temporal.head for temporal in module.temporal]
    for function in functions:
        listed = (parameter.type for parameter in function.parameters if parameter.domain is None)
        count = prod(cardinality(type_) for type_ in listed if not sorts_in(type_))
        if count > MAX_BINDINGS:
            shown = f"{count:,}" if count < SATURATION_LIMIT else f"more than {SATURATION_LIMIT:,}"
            yield TooManyBindings(function.name, shown, f"{MAX_BINDINGS:,}", span=function.span)


def _check_purity(module: Module, call_graph: CallGraph) -> Iterator[Diagnostic]:
    """Report impure claims (MC196, MC198, MC199)."""
    for function in module.transition_functions():
        yield from _possible_calls_in_action(function, call_graph)
    for claim in module.claims:
        yield from _check_claim(claim, call_graph)


def _possible_calls_in_action(function: st.Function, call_graph: CallGraph) -> Iterator[Diagnostic]:
    """Report an action's calls of helpers that use `possible` (MC244)."""
    for node in call_graph.nodes(function):
        if isinstance(node, Call) and any(
            isinstance(inner, Possible) for inner in call_graph.reachable_nodes(node.function)
        ):
            hint = "only claims may use it; repeat the other action's guard here"
            where = f"a helper that `{function.name}` calls"
            yield MisplacedActionPredicate(
                "possible", where, hint, span=node.span, is_mistake=False
            )


def _check_claim(claim: Claim, call_graph: CallGraph) -> Iterator[Diagnostic]:
    """Report impure operations in a claim; those in helpers are located at the call."""
    for node in call_graph.nodes(claim.function):
        if isinstance(node, Call):
            for inner in call_graph.reachable_nodes(node.function):
                yield from _check_claim_node(claim, inner, node)
        else:
            yield from _check_claim_node(claim, node, node)


def _check_claim_node(claim: Claim, node: Node, location: Node) -> Iterator[Diagnostic]:
    span = location.span
    match node:
        case st.Assign(place) | st.CallStmt(_, place) if place is not None:
            root = st.root_place(place)
            if isinstance(root, st.FieldPlace):
                yield checks.ClaimChangesState(claim.name, root.name, span=span)
        case st.Require():
            hint = "return the condition, as `return not (...) or ...`"
            # With parameters, a false `require` skips the binding instead of raising.
            raises = not claim.function.parameters
            yield checks.ActionIntrinsicInClaim(
                "require", claim.name, hint, span=span, keeps_meaning=raises
            )
        case OneOf():
            hint = "write `any(... for x in ...)`, or `all`"
            yield checks.ActionIntrinsicInClaim("oneof", claim.name, hint, span=span)
        case FieldRead(name) if claim.kind is ClaimKind.ASSUME:
            yield checks.AssumptionReadsState(claim.name, name, span=span)
        case Possible() if claim.kind is ClaimKind.ASSUME:
            context, hint = "an `@assume`, which has no state", "use it in an `@invariant`"
            yield MisplacedActionPredicate("possible", context, hint, span=span)
        case _:
            pass


# --- Definite assignment analysis of the fields in `@init`.

AssignedFields: TypeAlias = frozenset[str]
"""The fields that are assigned on every path."""


def _check_definite_assignment(module: Module) -> Iterator[Diagnostic]:
    """Report fields that `@init` may leave unassigned (MC194) or read too early (MC195)."""
    init, analysis = module.init, _DefiniteAssignment()
    end = analysis.analyse_function_body(init.body, frozenset())
    yield from analysis.diagnostics
    if end is not None and (unset := [x.name for x in module.fields if x.name not in end]):
        names = ", ".join(f"`self.{name}`" for name in unset)
        yield checks.FieldsUnset(init.name, names, span=init.span)


class _DefiniteAssignment(ForwardAnalysis[AssignedFields]):
    def __init__(self) -> None:
        self.diagnostics: list[Diagnostic] = []

    def join(self, left: AssignedFields, right: AssignedFields) -> AssignedFields:
        return left & right

    def visit_assign(self, statement: st.Assign, state: AssignedFields) -> AssignedFields:
        self._check_reads(statement.value, state)
        return self._record_write(statement.place, state)

    def visit_expr(self, expr: Expr, state: AssignedFields) -> AssignedFields:
        self._check_reads(expr, state)
        return state

    def visit_call(self, statement: st.CallStmt, state: AssignedFields) -> AssignedFields | None:
        for argument in statement.call.arguments:
            self._check_reads(argument, state)
        after = self.analyse_function_body(statement.call.function.body, state)
        if after is None or statement.result is None:
            return after
        return self._record_write(statement.result, after)

    def _record_write(self, place: st.Place, state: AssignedFields) -> AssignedFields:
        root = st.root_place(place)
        if isinstance(place, st.KeyPlace):
            self._check_reads(place, state)
            if isinstance(root, st.FieldPlace):
                self._require_assigned(root.name, root.span, state)
            return state
        return state | {root.name} if isinstance(root, st.FieldPlace) else state

    def _check_reads(self, node: Node, state: AssignedFields) -> None:
        for expr in walk(node):
            match expr:
                case FieldRead(name, _, span=span):
                    self._require_assigned(name, span, state)
                case Call(function):
                    self.analyse_block(function.body, state)
                case _:
                    pass

    def _require_assigned(self, name: str, span: Span, state: AssignedFields) -> None:
        if name not in state:
            self.diagnostics.append(checks.FieldReadBeforeSet(name, span=span))
