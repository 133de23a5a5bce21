"""Reload a spec so that its histories store the order of deliveries as a relation.

The explorer keeps a list for each process, which has no first-order encoding and no declared bound.
Byzantine broadcast has no list, but records the processes that disagree, which makes its proof far
smaller.  The forms are equivalent if the bundled code that differs is intact, and the user's code
is the same in both.  The cross-check walks both.

For example, the list `[a, b]` of a process becomes the facts that it has delivered `a` and `b`, and
`a` before `b`.  `form_for_proof` reloads the spec with `History.order=relation`, unless it finds an
*obstacle*: user code that reads the list, writes the history's records, overrides a method on which
the equivalence rests, or compiles differently in the two forms.  An obstacle is an error if the
proof cannot do without the relation; otherwise the spec is proved as it is written.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from dataclasses import replace
from typing import Final, cast

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.histories import classes_by_path
from modelcheck.ir.expr import Constant, FieldRead, Literal
from modelcheck.ir.module import History
from modelcheck.ir.stmt import FieldPlace
from modelcheck.lang import Component
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.marks import MARK
from modelcheck.loader.errors.loading import ImportTimeout
from modelcheck.loader.parameter_overrides import ORDER_PARAMETER
from modelcheck.loader.user_modules import is_component_module
from modelcheck.proofs.every_size.parameters.recompilation import recompile_for_proof
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.prove.errors import NotEncodable
from modelcheck.proofs.prove.explicit.counterexamples import confirm_violation, instantiate_spec
from modelcheck.results.verdict import Result
from modelcheck.runner.spec_loading import PreparedSpec, reload_spec
from modelcheck.semantics.history_vocabulary import PROOF_ONLY_FIELDS
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.span import NO_SPAN, Span

_ORDER_VOCABULARY: Final = frozenset({"has_delivered", "has_duplicate", "delivered_before"})
_ORDERED_KINDS: Final = frozenset({"BroadcastHistory", "MulticastHistory"})
_REPLACED_FIELDS: Final = ("log", "delivered", "has_delivery", "duplicated_at", *PROOF_ONLY_FIELDS)
"""The fields that exist in only one of the two forms, under some promises."""
_OVERRIDABLE: Final = frozenset(
    {"broadcast", "submit", "deliver", "multicast", "submit_to", "has_claim", "is_promised"}
    | {"was_broadcast", "was_broadcast_by", "sender", "broadcast_before", "may_have_caused"}
    | {"__init__", *_ORDER_VOCABULARY}
)
"""The methods, besides the claims, that both forms of a history call in the same way."""


def form_for_proof(
    spec: PreparedSpec, for_all: tuple[str, ...], *, find: bool = False, liveness: bool = False
) -> PreparedSpec:
    """Return the relational form of `spec` if the proof needs it and it exists, or else `spec`.

    In either form, the quotients of the parameters `for_all` stay symbolic.  With `liveness`,
    the two forms must also agree on temporal claims and fairness.

    Raises: `ConfigError` (MC356) if a proof for sorts of every size needs it, and there is none.
    """
    spec = recompile_for_proof(spec, for_all)
    module = spec.loaded.module
    is_needed = is_first_order(module, for_all)
    # A history does not list the members that a subclass redeclares.
    members = {*(field.name for field in module.fields), *module.evaluated_claims()}
    ordered, byzantine = (
        [x for x in module.histories if x.kind in kinds and f"{x.path}.{name}" in members]
        for name, kinds in (("log", _ORDERED_KINDS), ("consistency", {"ByzantineBroadcastHistory"}))
    )
    is_useful = bool(ordered or (is_needed and byzantine))
    if not (is_useful and module.has_bodies) or ORDER_PARAMETER in dict(spec.parameters):
        return spec
    if not (is_needed or _helps_at_fixed_size(spec, find)):
        return spec
    # The parameter changes every history, also one for which it is not needed.
    obstacles = [error for history in ordered + byzantine for error in _obstacles(spec, history)]
    obstacles += _field_tests(spec)
    parameters = (*spec.parameters, (ORDER_PARAMETER, "relation"))
    relational = None if obstacles else _reload(spec, parameters)
    if relational is not None:
        if differences := _user_code(spec, liveness) ^ _user_code(relational, liveness):
            obstacles.append(_form_dependence(spec, min(span for span, _ in differences)))
        obstacles += (x for history in ordered + byzantine for x in _overrides(relational, history))
    if obstacles and is_needed and ordered:
        raise ConfigError(obstacles[0])
    return spec if obstacles or relational is None else relational


def selects_liveness(spec: PreparedSpec, names: tuple[str, ...]) -> bool:
    """Return whether one of `names`, which may be aliases, selects a temporal claim."""
    module = spec.loaded.module
    selected = module.claim_names().resolve_all(names)
    return any(claim.name in selected for claim in module.temporal)


def list_form(spec: PreparedSpec) -> PreparedSpec | None:
    """Return a spec in relational form as `mc check` loads it; `None` for any other spec."""
    parameters = tuple(pair for pair in spec.parameters if pair[0] != ORDER_PARAMETER)
    return None if parameters == spec.parameters else _reload(spec, parameters)


def _reload(spec: PreparedSpec, parameters: tuple[tuple[str, str], ...]) -> PreparedSpec | None:
    """Load the other form; return `None` if the spec reads a field that this form lacks."""
    try:
        other = reload_spec(spec, parameters)
    except SpecError as error:
        if any(isinstance(cause, ImportTimeout) for cause in error.diagnostics):
            raise
        return None
    return other if other.loaded.module.has_bodies else None


def _form_dependence(spec: PreparedSpec, span: Span) -> NotEncodable:
    why = "code that depends on whether a history keeps its order as a list or as a relation"
    advice = "use the history's events and vocabulary, and test a promise with `has_claim`"
    return NotEncodable(why, spec.spec, advice, span=span)


def _bundled_paths(spec: PreparedSpec) -> set[str]:
    modules = spec.loaded.file.imported.values()
    return {each.source.path for each in modules if each.name.startswith("modelcheck.")}


def _user_code(spec: PreparedSpec, liveness: bool) -> set[tuple[Span, object]]:
    """Return the places in the user's files that are compiled, with constants and fairness."""
    module, graph, skipped = spec.loaded.module, CallGraph(), {*_bundled_paths(spec), NO_SPAN.path}
    conditions = (body for claim in module.temporal if liveness for body in claim.bodies)
    functions = graph.reachable(*graph.all_functions(module), *conditions)
    nodes = (node for function in functions for node in graph.nodes(function))
    fairness: set[tuple[Span, object]] = {
        (action.function.span, action.fair) for action in module.actions if liveness and action.fair
    }
    return fairness | {
        (node.span, node.value if isinstance(node, Literal | Constant) else None)
        for node in (*nodes, *module.fields)
        if getattr(node, "span", NO_SPAN).path not in skipped
    }


def _overrides(spec: PreparedSpec, history: History) -> Iterator[NotEncodable]:
    """Yield the history's methods that a subclass or an assignment replaces, but must not."""
    classes = classes_by_path(spec.loaded)[history.path].__mro__
    bundled = {cls for cls in classes if cls.__module__.startswith("modelcheck.guarantees.")}
    members = [(cls, name, member) for cls in classes for name, member in vars(cls).items()]
    methods = {name: x for cls, name, x in members if cls in bundled and inspect.isfunction(x)}
    fixed = {name for name, x in methods.items() if not hasattr(x, MARK)} - _OVERRIDABLE
    if _has_usual_fields(spec, history, next(cls for cls in classes if cls in bundled)):
        fixed.discard("has_field")
    for cls, name, member in members:
        is_original = getattr(member, "__qualname__", "") == f"{cls.__name__}.{name}"
        if name in fixed and not (cls.__module__.startswith("modelcheck.") and is_original):
            why = f"the override `{cls.__name__}.{name}`, with which the relation that a proof "
            why += f"needs may differ from the list `{history.path}.log`"
            advice = "remove it; a subclass may override events, guarantees and `has_claim`"
            code, span = getattr(member, "__code__", None), spec.loaded.module.span
            if code and (module := spec.loaded.file.user_module(member.__module__)):
                span = module.source.line_span(code.co_firstlineno)
            yield NotEncodable(why, spec.spec, advice, span=span)


def _has_usual_fields(spec: PreparedSpec, history: History, base: type) -> bool:
    """Return whether a history has those of `_REPLACED_FIELDS` that its bundled `base` would."""
    module, prefix = spec.loaded.module, f"{history.path}."
    claims = {x.removeprefix(prefix) for x in module.evaluated_claims() if x.startswith(prefix)}
    plain = object.__new__(cast("type[Component]", base))
    vars(plain)["has_claim"] = claims.__contains__
    declared = {name for cls in base.__mro__ for name in raw_annotations(cls)}
    fields = {field.name for field in module.fields}
    return all(plain.has_field(x) == (prefix + x in fields) for x in declared & {*_REPLACED_FIELDS})


def global_order_errors(spec: PreparedSpec) -> dict[str, NotEncodable]:
    """Return for each promise of `global_order` why it has no proof for sorts of every size."""
    why = "`global_order`, which no first-order formula can state"
    advice = "promise `pairwise_total_order` or `total_order`, or prove it at a fixed size"
    return {
        name: NotEncodable(why, spec.spec, advice, span=span)
        for history in spec.loaded.module.histories
        for name, span in history.promises
        if name == f"{history.path}.global_order"
    }


def _helps_at_fixed_size(spec: PreparedSpec, find: bool) -> bool:
    """Return whether lemmas may be about the relation; other proofs keep the list."""
    if global_order_errors(spec):
        return False  # its certificates are about the list
    return find or any(
        isinstance(node, ast.Attribute) and node.attr in _ORDER_VOCABULARY
        for module in spec.loaded.file.local_modules()
        for node in ast.walk(module.tree)
    )


def _obstacles(spec: PreparedSpec, history: History) -> Iterator[NotEncodable]:
    """Yield the reasons why a relation cannot stand for the list of `history`."""
    path, graph = history.path, CallGraph()
    yield from _overrides(spec, history)
    bundled = _bundled_paths(spec)
    for field in spec.loaded.module.fields:
        if field.name == f"{path}.log" and field.span.path not in bundled:  # with a bound to check
            advice = "remove this declaration: the proof needs no bound on it"
            yield NotEncodable(f"the list `{field.name}`", spec.spec, advice, span=field.span)
    # The relation relies on these sets, so it equals the list only if nothing else changes them.
    recorded = {f"{path}.{name}" for name in ("log", "delivered", "duplicated_at")}
    for function in graph.all_functions(spec.loaded.module):
        for node in graph.nodes(function):
            match node:
                case FieldRead(name) if name == f"{path}.log" and node.span.path not in bundled:
                    advice = f"ask `{path}.has_delivered(p, m)` or `.delivered_before(p, a, b)`"
                    yield NotEncodable(f"the list `{name}`", spec.spec, advice, span=node.span)
                case FieldPlace(name) if name in recorded and node.span.path not in bundled:
                    advice = f"record each delivery with `{path}.deliver(p, m)`"
                    yield NotEncodable(f"a change of `{name}`", spec.spec, advice, span=node.span)
                case _:
                    pass


def _field_tests(spec: PreparedSpec) -> Iterator[NotEncodable]:
    """Yield the user's questions to a history whose answer may depend on the form."""
    for module in spec.loaded.file.local_modules():
        if is_component_module(module.name):
            continue
        for node in ast.walk(module.tree):
            match node:
                case ast.Call(ast.Attribute(attr="has_field"), [ast.Constant(str(name))]) if (
                    name in _REPLACED_FIELDS
                ):
                    why = f"a test of whether the field `{name}` exists"
                    advice = "test the promise with `has_claim` instead"
                    yield NotEncodable(why, spec.spec, advice, span=module.span(node))
                case ast.Attribute(attr="may_use_relation"):
                    yield _form_dependence(spec, module.span(node))
                case _:
                    pass


def confirm_on_ordinary_form(ordinary: PreparedSpec, result: Result) -> None:
    """Replay the violations that were found in the relational form on the spec as it is written.

    Raises: `InternalError` if one is not a violation there.
    """
    sizes = {proof.name: dict(proof.values) for proof in result.proofs}
    for claim, verdict in result.violations:
        if claim.kind.spans_states:
            continue  # a lasso need not close in the list form, which records duplicates too
        spec = instantiate_spec(ordinary, cast("dict[str, int]", sizes.get(claim.name, {})))
        steps = tuple(replace(step, state=None) for step in verdict.trace.steps)
        confirm_violation(spec, claim.name, Trace(steps))
