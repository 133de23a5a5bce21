"""Inline a function into a process: bind its arguments, and rename its locals."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, cast

from modelcheck.lang.processes import Site
from modelcheck.loader.errors.processes import InvalidProcessUse
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.calls import Callee
from modelcheck.loader.syntax.processes.context import Flattener, Scope, known_text
from modelcheck.loader.syntax.processes.exceptions import is_caught
from modelcheck.loader.syntax.processes.generators import Function, free_names, has_yield
from modelcheck.loader.syntax.processes.hoisting import is_text
from modelcheck.loader.syntax.processes.templates import clone, edited, substitute
from modelcheck.loader.syntax.traversal import bound_names, is_name, walk

_MAX_CALLS: Final = 200


def inline_body(
    process: Flattener, names: dict[str, str], line: int, scope: Scope
) -> list[ast.stmt]:
    """Return the body of the innermost caller, whose parameters are called `names`."""
    (function, receiver, _), editor = scope.callers[-1], process.editor
    for problem in generators.unsupported_forms(function, process.cls):
        with editor.recovering():
            function.editor.reject(*problem)
    code, annotations = _without_annotations(process, function, line)
    for node in walk(code):
        if isinstance(node, ast.Yield | ast.YieldFrom | ast.For):
            file = "" if function.editor is process.function.editor else str(function.editor.path)
            vars(node)["site"] = Site(function.node.name, node.lineno, node.col_offset, file)
            # Messages and labels quote the code before its names change.
            part = node.iter if isinstance(node, ast.For) else node.value
            vars(node)["text"] = part and (_template if type(node) is ast.Yield else ast.unparse)(
                part
            )
    if not scope.callers[1:]:
        _mark_servers(code.body)
    assigned = generators.assigned_names(function.node)
    code = process.program.adopt(code, function.editor, line, {"self", *assigned, *names})
    own = {x: process.declare(x, len(scope.chain), function) for x in assigned if x not in names}
    renamed, variables = names | own, [*free_names(code)]
    if receiver is not None and not is_name(receiver, "self"):
        substitute(
            code, {x: _in_place_of(process, x, receiver) for x in variables if x.id == "self"}
        )
    for name in variables:
        name.id = renamed.get(name.id, name.id)
    captures = [node for node in walk(code) if isinstance(node, generators.CAPTURES)]
    for node in captures:
        attribute = "rest" if isinstance(node, ast.MatchMapping) else "name"
        setattr(node, attribute, renamed.get(getattr(node, attribute)))
    stores = [*bound_names([*variables, *captures]), *names.values()]
    process.single_stores |= {name for name in stores if stores.count(name) == 1}
    for local, annotation in annotations.items():
        process.annotations.setdefault(renamed[local], annotation)
        process.sources[renamed[local]].append(annotation)
    _record_sources(process, code)
    _guard_own_ends(process, code)
    if scope.callers[1:] and has_yield(code) and _may_see_stop_iteration(process, code, scope):
        convert = "except $StopIteration: raise $RuntimeError('generator raised StopIteration')"
        code.body = [edited(editor.statement(line, f"try: pass\n{convert}"), body=code.body)]
    end = (function.editor is editor and function.node.end_lineno) or line
    body = [*code.body, editor.statement(end, "return")]
    # A call starts with unassigned locals, whatever an earlier call has left.
    return [flat.Unbind(line, (*own.values(),)), *process.block(body, replace(scope, body=body))]


def _may_see_stop_iteration(process: Flattener, code: ast.AST, scope: Scope) -> bool:
    """Return whether a caller could notice that a generator converts it, as PEP 479 says."""
    if not any(is_caught(x, scope.blocks) for x in (StopIteration, RuntimeError)):
        return False
    is_named = any(StopIteration in x.classes for it in scope.blocks for x in it.clauses)
    return is_named or process.exceptions.may_raise(code, StopIteration)


def _without_annotations(
    process: Flattener, function: Function, line: int
) -> tuple[ast.Module, dict[str, ast.expr]]:
    """Return a copy of a function's body without annotations, and the types of its locals."""
    annotations: dict[str, ast.expr] = {}
    code, plain = ast.Module(clone(function.node.body), []), dict[ast.AST, ast.AST]()
    declarations = (x for x in walk(code) if isinstance(x, ast.AnnAssign))
    for node in sorted(declarations, key=lambda x: (x.lineno, x.col_offset)):
        annotation = process.resolver.annotation(node.annotation, function, line)
        if isinstance(node.target, ast.Name) and annotation:
            annotations.setdefault(node.target.id, annotation)
        statement = ast.Assign([node.target], node.value) if node.value else ast.Pass()
        plain[node] = ast.copy_location(statement, node)
    substitute(code, plain)
    return code, annotations


def _in_place_of(process: Flattener, name: ast.Name, receiver: ast.expr) -> ast.expr:
    process.editor.place(copy := clone(receiver), name.lineno)
    vars(copy).update(origin=process.editor.source.span(name), is_receiver=True)
    return copy


def _record_sources(process: Flattener, code: ast.AST) -> None:
    for node in walk(code):
        match node:
            case (
                ast.Assign([ast.Name() | ast.Tuple() as target, *_], value)
                | ast.NamedExpr(target, value)
                | ast.For(target, value)
                | ast.withitem(value, target)
            ) if target:
                for name in bound_names(walk(target)):
                    process.sources[name].append(value)
            case _:
                pass


def _guard_own_ends(process: Flattener, code: ast.AST) -> None:
    """Keep an instance from stopping itself: at run time, if it computes the identifier."""
    editor, me, nodes = process.editor, process.identifier, walk(code)
    statements = {x.value: x for x in nodes if isinstance(x, ast.Expr)}
    for node in (x for x in nodes if isinstance(x, ast.Call)):
        if not (
            (call := generators.handle_call(node)) and generators.is_own_end(call, process.name)
        ):
            continue
        problem = f"a process cannot {generators.INTERRUPTIONS[call.operation]} itself"
        if me and call.identifier and not is_name(call.identifier, me) and node in statements:
            other = editor.fresh("_other")
            template = f"{other} = $0\nif {other} == {me}: raise $RuntimeError({problem!r})"
            check = editor.statements(node.lineno, template, call.identifier)
            process.flattened[check[-1], None] = check[-1:]  # no handler may hide it
            substitute(node, {call.identifier: editor.expression(node.lineno, other)})
            substitute(code, {statements[node]: [*check, statements[node]]})
            continue
        hints = {"stop": "write `return`", "throw": "write `raise`"}
        hint = hints.get(call.operation, "loop with `while True:`")
        with editor.recovering():
            editor.reject(node, problem, hint, InvalidProcessUse)


def inline_call(
    process: Flattener, node: ast.expr, target: ast.expr | None, scope: Scope
) -> list[ast.stmt]:
    """Inline a `yield from`, or a plain call that raises."""
    editor, line, chain = process.editor, node.lineno, scope.chain
    if isinstance(node, ast.YieldFrom):
        callee, call = process.resolver.generator(node, scope.callers[-1])
        chain = (*chain, vars(node)["site"])
        process.generators.add(callee.function.node)
        generators.check_is_generator(callee.function)
    else:
        call = cast("ast.Call", node)
        callee = cast("Callee", process.raising_callee(call, scope))
    function, name = callee.function, callee.function.node.name
    if any(x.function == function for x in scope.callers):
        editor.reject(call, f"`{name}` is recursive", "write it as a `while` loop")
    process.helpers[function] = None
    process.calls += 1
    if process.calls > _MAX_CALLS:
        problem = f"`{process.name}` has more than {_MAX_CALLS} calls once they are inlined"
        process.function.editor.reject(
            process.function.node, problem, "write repeated calls as a loop"
        )
    if (arguments := process.resolver.arguments(call, function)) is None:
        problem = f"the arguments do not match the parameters of `{name}`"
        editor.reject(call, problem, "pass each one, without `*`")
    after: list[ast.stmt] = []
    if target is not None and not isinstance(target, ast.Name):
        result = editor.fresh("result")
        after = process.block(editor.statements(line, f"$0 = {result}", target), scope)
        target = editor.statement(line, f"{result} = None").targets[0]
    rebound = {*bound_names(x for statement in function.node.body for x in walk(statement))}
    hoister = process.hoister(line, {*rebound, *bound_names(walk(call))}, scope)
    if callee.receiver is not None:
        callee = callee._replace(receiver=hoister.pin(callee.receiver, is_owner=True))
    code = process.block(hoister.code, scope)
    # The generators of the spec itself are removed from its class.
    is_removed = function.owner in process.cls.mro and chain != scope.chain
    if isinstance(call.func, ast.Attribute) and not process.resolver.is_super(call.func.value):
        code += [] if is_removed else expect_method(process, callee, line)
    names, texts = dict[str, str](), dict[str, str]()
    for parameter, value in arguments.items():
        same = value.id if isinstance(value, ast.Name) else ""
        if same in {"self", process.identifier} and rebound.isdisjoint((same, parameter.arg)):
            names[parameter.arg] = same
            continue
        local = names[parameter.arg] = process.declare(parameter.arg, len(chain), function)
        annotation = process.resolver.annotation(parameter.annotation, function, line)
        process.sources[local].append(value)
        if annotation is not None and chain != scope.chain:
            process.annotations[local] = annotation
        if (text := known_text(value, scope)) is not None and parameter.arg not in rebound:
            texts[local] = text
        code += process.block(editor.statements(line, f"{local} = $0", value), scope)
    inner = replace(scope, callers=(*scope.callers, callee), chain=chain, texts=texts, handled=None)
    body = inline_body(process, names, line, inner)
    return [*code, flat.Inlined(line, function, body, target), *after]


def expect_method(process: Flattener, callee: Callee, line: int) -> list[ast.stmt]:
    """Return the run-time check that an object has the method that was found for it."""
    (node, home, owner), receiver, _ = callee
    if owner is None or receiver is None:
        return []
    cls = process.program.reference(owner.node.name, home)
    return process.editor.statements(line, f"$expect_method($0, {cls}, {node.name!r})", receiver)


def _template(label: ast.expr) -> str:
    """Return a label with its computed parts in braces, as in an f-string."""
    match label:
        case ast.Constant(str(text)):
            return text
        case ast.JoinedStr(parts):
            return "".join(map(_template, parts))
        case ast.BinOp(left, ast.Add(), right) if is_text(label):
            return _template(left) + _template(right)
        case ast.FormattedValue(value) | value:
            return f"{{{ast.unparse(value)}}}"


def _mark_servers(body: Sequence[ast.stmt]) -> None:
    """Mark each top-level `while True:`, also within a `try` or a `with`."""
    for node in body:
        if generators.is_endless(node):
            vars(node)["is_server"] = True
        elif isinstance(node, ast.Try | ast.With):
            _mark_servers(node.body)
