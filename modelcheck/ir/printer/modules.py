"""Pretty-print typed and normal-form modules for `mc dump`.

    action pour(j: Jug)
      Pour one jug into the other.
      when  holds[j] > 0
      let   poured = min(holds[j], CAPACITY - holds[other])
      then  holds'[j] = holds[j] - poured

Deterministic; lines are wrapped near 100 columns; spans are never shown.

All updates of an action are simultaneous, and read the state before the step. Only in a conditional
update, `if c: x'[k] = e`, may `e` read `x'`: the value of `x` after the preceding lines. A `let` is
evaluated where it stands, so its choices are made once. The typed stage also prints temporal
formulas, such as `always(f)`, with their conditions written without `lambda`.

`mc dump --help` has the legend for users.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir import module as ir
from modelcheck.ir import stmt as st
from modelcheck.ir import temporal
from modelcheck.ir.expr import Expr
from modelcheck.ir.printer import document
from modelcheck.ir.printer.document import Doc
from modelcheck.ir.printer.expressions import (
    EMPTY_CONTEXT,
    NameContext,
    comprehension_doc,
    expr_doc,
    format_targets,
)
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import rewrite, transitive_callees
from modelcheck.ir.types import EnumType, MapType, RecordType, SortType, TypeDeclaration, show_type
from modelcheck.ir.values import format_value

WIDTH = 100
_INDENT = 2
_KEYWORD_WIDTH = 6
"""The width of the keyword column: `when`, `let`, `fail`, `then`, `holds`."""

_TEMPORAL_OPERATORS = {ex.Quantifier.ALL: "always", ex.Quantifier.ANY: "eventually"}
_CONNECTIVES = {ex.Quantifier.ALL: "all_of", ex.Quantifier.ANY: "any_of"}


def show_typed(module: ir.Typed) -> str:
    """Format the typed IR, with in-place mutations shown as assignments."""
    init = replace(module.init, name=module.init_label())
    blocks = [_header_lines(module), function_lines("init", init)]
    blocks += [function_lines(_action_title(action), action.function) for action in module.actions]
    blocks += [function_lines(_claim_title(claim), claim.function) for claim in module.claims]
    blocks += [temporal_lines(claim) for claim in module.temporal]
    blocks += [function_lines(f"{fair.kind}ly fair", fair.function) for fair in module.fair]
    bodies = [*module.transition_functions(), *module.claim_functions()]
    bodies += [body for claim in module.temporal for body in claim.bodies]
    bodies += [fair.function for fair in module.fair]
    for refinement in module.refinements:
        blocks.append(_refinement_lines(refinement, refinement.function))
        bodies.append(refinement.function)
    blocks += [function_lines("helper", callee) for callee in transitive_callees(bodies)]
    return _join_blocks(blocks)


def show_normal(normal: ir.NormalModule) -> str:
    """Format the normal form: actions as guarded commands, claims as expressions."""
    module = normal.module
    init = replace(normal.init, name=module.init_label())
    blocks = [_header_lines(module), _titled_command_lines(init, "init", module.init)]
    for action, step in zip(module.actions, normal.actions, strict=True):
        blocks.append(_titled_command_lines(step, _action_title(action), action.function))
    for claim, condition in zip(module.claims, normal.claims, strict=True):
        title, doc = _claim_title(condition), claim.function.doc
        heading = _heading_lines(title, condition.name, condition.parameters, doc)
        blocks.append(heading + _condition_lines(condition))
    return _join_blocks(blocks)


def show_step(step: ir.GuardedCommand) -> str:
    """Format a guarded command without its signature."""
    return "\n".join(_command_lines(step))


def show_normal_claim(claim: ir.NormalClaim) -> str:
    """Format a normal-form claim without its signature."""
    return "\n".join(_condition_lines(claim))


def show_mapping(refinement: ir.Refinement) -> str:
    """Format a refinement mapping without its docstring."""
    return "\n".join(_refinement_lines(refinement, replace(refinement.function, doc="")))


def show_temporal(claim: temporal.Temporal) -> str:
    """Format a claim's formula and the helpers that it calls."""
    return _format_with_helpers(_formula_lines(claim), claim.bodies)


def show_fairness(constraint: temporal.FairnessConstraint) -> str:
    """Format a fairness constraint, without its docstring, and the helpers that it calls."""
    function = replace(constraint.function, doc="")
    return _format_with_helpers(function_lines(f"{constraint.kind}ly fair", function), (function,))


def _format_with_helpers(lines: list[str], bodies: Iterable[st.Function]) -> str:
    helpers = [function_lines("helper", callee) for callee in transitive_callees(bodies)]
    return _join_blocks([lines, *helpers]).rstrip("\n")


def _refinement_lines(refinement: ir.Refinement, function: st.Function) -> list[str]:
    return function_lines(f"refines {refinement.abstract.name} by", function)


def show_signature(name: str, parameters: tuple[st.Parameter, ...]) -> str:
    """Format a name and its typed parameters on one line."""
    return document.render_flat((name, "(", _parameters_doc(parameters), ")"))


def _join_blocks(blocks: list[list[str]]) -> str:
    return "\n\n".join("\n".join(block) for block in blocks) + "\n"


def _header_lines(module: ir.Module) -> list[str]:
    lines = [f"spec {module.name}", *_summary_lines(module.doc)]
    if module.parameters:
        assignments = ", ".join(
            f"{name} = {format_value(value)}" for name, value in module.parameters
        )
        lines += document.render(f"  parameters  {assignments}", WIDTH)
    rows = [_type_declaration_row(named) for named in module.named]
    sizes = {named.type.name for named in module.named if isinstance(named.type, SortType)}
    rows += [
        ("constant", constant.name, f"= {format_value(constant.value)}")
        for constant in module.constants
        if constant.name not in sizes
    ]
    rows += [
        ("ghost" if field.ghost else "field", field.name, show_type(field.type))
        for field in module.fields
    ]
    name_width = max((len(name) for _, name, _ in rows), default=0)
    table = [f"  {kind:<8}  {name:<{name_width}}  {text}" for kind, name, text in rows]
    return [*lines, "", *table] if table else lines


def _type_declaration_row(declaration: TypeDeclaration) -> tuple[str, str, str]:
    match declaration.type:
        case SortType(name, size, symmetric):
            elements = "1 element" if size == 1 else f"{size} elements"
            return "sort", name, f"{elements}, {'symmetric' if symmetric else 'ordered'}"
        case EnumType(name, members):
            return "enum", name, ", ".join(members)
        case RecordType(name, fields):
            typed = (f"{field}: {show_type(type_)}" for field, type_ in fields)
            return "record", name, ", ".join(typed)
        case _:
            assert_never(declaration.type)


def _action_title(action: ir.Action) -> str:
    title = "fault" if action.fault else "action"
    title = f"timeout {title}" if action.timeout else title
    return title if action.fair is None else f"{action.fair}ly fair {title}"


def _claim_title(claim: ir.Claim | ir.NormalClaim) -> str:
    return "lemma" if claim.lemma else claim.kind.value.replace("_", " ")


def _heading_lines(
    title: str, name: str, parameters: Iterable[st.Parameter], doc: str, result: str = ""
) -> list[str]:
    """Format a signature, and the summary of its docstring."""
    head = (f"{title} {name}(", _parameters_doc(parameters), f"){result}")
    return [*document.render(head, WIDTH), *_summary_lines(doc)]


def _titled_command_lines(step: ir.GuardedCommand, title: str, function: st.Function) -> list[str]:
    return _heading_lines(title, step.name, step.parameters, function.doc) + _command_lines(step)


def _condition_lines(claim: ir.NormalClaim) -> list[str]:
    rows: list[tuple[str, Doc]] = []
    naming, body = EMPTY_CONTEXT, claim.condition
    while isinstance(body, ex.Let):
        rows.append(("let", (f"{body.name} = ", expr_doc(body.value, naming))))
        naming, body = naming.with_binding(body.name, body.value), body.body
    rows.append(("holds", expr_doc(body, naming)))
    return _keyword_table_lines(rows)


def _command_lines(step: ir.GuardedCommand) -> list[str]:
    naming = EMPTY_CONTEXT
    rows: list[tuple[str, Doc]] = []
    for clause in step.clauses:
        match clause:
            case ir.Bind(name, value):
                rows.append(("let", (f"{name} = ", expr_doc(value, naming))))
                naming = naming.with_binding(name, value)
            case ir.Guard(test):
                rows.append(("when", expr_doc(test, naming)))
            case ir.FailIf(test, why):
                rows.append(("fail", (f'"{why}" if ', expr_doc(test, naming))))
            case _:
                assert_never(clause)
    for name, value in step.updates:
        rows += [("then", doc) for doc in _update_docs(name, value, naming)]
    if not step.updates:
        rows.append(("then", "nothing changes"))
    return _keyword_table_lines(rows)


def _keyword_table_lines(rows: list[tuple[str, Doc]]) -> list[str]:
    """Lay out `(keyword, doc)` rows, omitting a keyword that repeats the previous one."""
    lines: list[str] = []
    previous = ""
    for keyword, doc in rows:
        label = "" if keyword == previous else keyword
        first, *others = document.render(doc, WIDTH, column=2 + _KEYWORD_WIDTH)
        lines.append(f"  {label:<{_KEYWORD_WIDTH}}{first}")
        lines += [" " * (2 + _KEYWORD_WIDTH) + line for line in others]
        previous = keyword
    return lines


def _summary_lines(doc: str) -> list[str]:
    return [f"  {line}" for line in doc.strip().splitlines()[:1]]


# --- Temporal claims, such as `always(implies(c in waiting, eventually(holder == c)))`.


def temporal_lines(claim: temporal.Temporal) -> list[str]:
    """Format a claim's signature, docstring summary and formula."""
    heading = _heading_lines("temporal", claim.name, claim.parameters, claim.doc)
    return heading + _formula_lines(claim)


def _formula_lines(claim: temporal.Temporal) -> list[str]:
    return [f"  {line}" for line in document.render(_formula_doc(claim.formula), WIDTH, column=2)]


def _formula_doc(formula: temporal.Formula) -> Doc:
    """Format a formula in the syntax of `modelcheck.lang`."""
    match formula:
        case temporal.StatePredicate(condition=condition):
            return expr_doc(condition)
        case temporal.TemporalOp(quantifier=quantifier, of=of):
            return document.bracket(f"{_TEMPORAL_OPERATORS[quantifier]}(", _formula_doc(of), ")")
        case temporal.Implies(first=first, then=then):
            parts = document.comma_separated([_formula_doc(first), _formula_doc(then)])
            return document.bracket("implies(", parts, ")")
        case temporal.Junction(quantifier=quantifier, of=parts):
            operands = document.comma_separated([_formula_doc(part) for part in parts])
            return document.bracket(f"{_CONNECTIVES[quantifier]}(", operands, ")")
        case temporal.QuantifiedFormula(quantifier=quantifier, generators=generators, of=of):
            inner = comprehension_doc(_formula_doc(of), generators)
            return document.bracket(f"{_CONNECTIVES[quantifier]}(", inner, ")")
        case temporal.FormulaCall(parameters=parameters, arguments=arguments, of=of):
            bindings: list[Doc] = [
                (f"{parameter.name} = ", expr_doc(value))
                for parameter, value in zip(parameters, arguments, strict=True)
                if not (isinstance(value, ex.Local) and value.name == parameter.name)
            ]
            if not bindings:
                return _formula_doc(of)
            return document.Group(
                (_formula_doc(of), document.LINE, "where ", document.join(bindings, ", "))
            )
        case _:
            assert_never(formula)


# --- Next-state updates as primed assignments, one for each changed key.


def _update_docs(name: str, value: Expr, naming: NameContext = EMPTY_CONTEXT) -> list[Doc]:
    """Format the update of field `name`: one line per changed key, or one for the field.

    The lines apply from top to bottom.  They read the pre-state, except that `name'` is the field's
    value after the preceding lines.
    """
    field_read = ex.FieldRead(name, old=False, type=value.type)
    lines = _update_lines(field_read, value, f"{name}'", naming)
    return lines or [(f"{name}' = ", expr_doc(value, naming))]


def _update_lines(before: Expr, after: Expr, place: str, naming: NameContext) -> list[Doc] | None:
    """Return the possibly conditional assignments that turn `before` into `after`."""
    if not isinstance(after, ex.Conditional):
        return _keyed_updates(before, after, place, naming)
    if _is_same_place(before, after.otherwise):
        return _conditional_lines(before, after, place, naming)
    first = _update_lines(before, after.otherwise, place, naming)
    if first is None or isinstance(after.otherwise, ex.Conditional):
        return None
    updated = ex.FieldRead(place, old=False, type=after.type)
    then = rewrite(after.then, lambda part: updated if part == after.otherwise else part)
    last = _update_lines(updated, replace(after, then=then, otherwise=updated), place, naming)
    # With several lines, later ones would read what earlier ones have written.
    return None if last is None or len(last) > 1 else [*first, *last]


def _conditional_lines(
    before: Expr, after: ex.Conditional, place: str, naming: NameContext
) -> list[Doc] | None:
    tests: list[Expr] = []
    then: Expr = after
    while isinstance(then, ex.Conditional) and _is_same_place(before, then.otherwise):
        tests.append(then.test)
        then = then.then
    changes = _keyed_updates(before, then, place, naming)
    if changes is None:
        return None
    test = tests[0] if len(tests) == 1 else ex.And(tuple(tests))
    head: Doc = ("if ", expr_doc(test, naming), ":")
    return [document.Group((head, document.Nest(4, (document.LINE, change)))) for change in changes]


def _keyed_updates(before: Expr, after: Expr, place: Doc, naming: NameContext) -> list[Doc] | None:
    """Return the assignments from `before` to `after`, or `None` unless all are keyed."""
    match after:
        case ex.Store(operand, key, value):
            first = _preceding_updates(before, operand, place, naming)
            if first is None:
                return None
            subscripted = (place, "[", expr_doc(key, naming), "]")
            inner = None
            if _is_same_place(before, operand):
                inner = _nested_updates(before, key, value, subscripted, naming)
            return [*first, *(inner or [(subscripted, " = ", expr_doc(value, naming))])]
        case ex.Removed(operand, key) if isinstance(operand.type, MapType):
            first = _preceding_updates(before, operand, place, naming)
            if first is None:
                return None
            return [*first, ("del ", place, "[", expr_doc(key, naming), "]")]
        case _:
            return None


def _preceding_updates(
    before: Expr, operand: Expr, place: Doc, naming: NameContext
) -> list[Doc] | None:
    return [] if _is_same_place(before, operand) else _keyed_updates(before, operand, place, naming)


def _nested_updates(
    before: Expr, key: Expr, value: Expr, place: Doc, naming: NameContext
) -> list[Doc] | None:
    """Return the assignments to the parts of `before[key]`, if `value` is an update of that."""
    base = value
    while isinstance(base, ex.Store | ex.Removed):
        base = base.operand
    match base:
        case ex.Lookup(operand, subscript) | ex.Index(operand, subscript) if subscript == key:
            is_own = _is_same_place(before, operand)
            return _keyed_updates(base, value, place, naming) if is_own else None
        case _:
            return None


def _is_same_place(left: Expr, right: Expr) -> bool:
    """Return whether both denote the same place, ignoring the types of field reads."""
    if isinstance(left, ex.FieldRead) and isinstance(right, ex.FieldRead):
        return left.name == right.name and left.old == right.old
    return left == right


# --- Statements and functions.


def _parameters_doc(parameters: Iterable[st.Parameter]) -> Doc:
    """Format typed parameters; one with a domain reads `m: Vote in network`."""
    parts: list[Doc] = []
    for parameter in parameters:
        domain: Doc = () if parameter.domain is None else (" in ", expr_doc(parameter.domain))
        parts.append((f"{parameter.name}: {show_type(parameter.type)}", domain))
    return document.join(parts, ", ")


def function_lines(title: str, function: st.Function) -> list[str]:
    """Format a function's signature, docstring summary and body."""
    result = "" if function.result is None else f" -> {show_type(function.result)}"
    heading = _heading_lines(title, function.name, function.parameters, function.doc, result)
    declared = set(function.parameter_names)
    return heading + _StatementPrinter(declared).format_block(function.body, _INDENT)


class _StatementPrinter:
    """Prints statements, annotating each local with its type at its first assignment."""

    def __init__(self, declared: set[str]) -> None:
        self._declared = declared

    def format_block(self, body: tuple[Stmt, ...], indent: int) -> list[str]:
        lines = [line for statement in body for line in self.format_statement(statement, indent)]
        return lines or [" " * indent + "pass"]

    def format_statement(self, statement: Stmt, indent: int) -> list[str]:
        match statement:
            case st.Assign(place, value):
                return self.render_indented(
                    (self.format_place(place), " = ", expr_doc(value)), indent
                )
            case st.Require(test):
                return self.render_indented(
                    document.bracket("require(", expr_doc(test), ")"), indent
                )
            case st.Fail(why):
                return self.render_indented(f'fail("{why}")', indent)
            case st.If(test, then, otherwise):
                lines = self.render_indented(("if ", expr_doc(test), ":"), indent)
                lines += self.format_block(then, indent + _INDENT)
                if otherwise:
                    lines += self.render_indented("else:", indent)
                    lines += self.format_block(otherwise, indent + _INDENT)
                return lines
            case st.For(targets, unpack, iterable, body):
                self._declared |= set(targets)
                names = format_targets(targets, unpack=unpack)
                head = self.render_indented((f"for {names} in ", expr_doc(iterable), ":"), indent)
                return head + self.format_block(body, indent + _INDENT)
            case st.Break():
                return self.render_indented("break", indent)
            case st.Continue():
                return self.render_indented("continue", indent)
            case st.Return(value):
                value_doc: Doc = (
                    () if value is None else (" ", document.Nest(_INDENT, expr_doc(value)))
                )
                return self.render_indented(("return", value_doc), indent)
            case st.CallStmt(call, result):
                place_doc: Doc = () if result is None else (self.format_place(result), " = ")
                return self.render_indented((place_doc, expr_doc(call)), indent)
            case _:
                assert_never(statement)

    def render_indented(self, doc: Doc, indent: int) -> list[str]:
        return [" " * indent + line for line in document.render(doc, WIDTH, column=indent)]

    def format_place(self, place: st.Place) -> Doc:
        """Format an assignment target, with its type if it declares a local."""
        match place:
            case st.FieldPlace(name):
                return name
            case st.LocalPlace(name) if name in self._declared:
                return name
            case st.LocalPlace(name, type_):
                self._declared.add(name)
                return f"{name}: {show_type(type_)}"
            case st.KeyPlace(base, key):
                return (self.format_place(base), "[", expr_doc(key), "]")
            case _:
                assert_never(place)
