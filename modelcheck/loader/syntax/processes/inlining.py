"""Inline a function into a process: bind its arguments, and rename its locals.

Flattening calls `inline_body` for the process itself, and `inline_call` for each `yield from`, each
call of a `@contextmanager`, and each plain call that `Flattener.raising_callee` selects.

    n = 1                                      n = 1
    got = yield from self.double(n)            n_2 = n
                                         ->    Inlined(result=got):
    def double(self, n):                           Suspend('ask')
        yield "ask"                                return n_2 * 2
        return n * 2

Each call gets its own copy of the body and its own locals, so a location stands for a whole call
stack and no state needs one. Recursion is unrolled to `_MAX_RECURSION` calls; a deeper call raises
when it is reached.

A parameter normally becomes a local. But a frame cannot hold a generator or a function, and should
not hold an object that is also in a field. Such a parameter gets an *alias*: each use is replaced
by the argument, with its variable parts pinned (see `hoisting`). So `self` in the body of
`self.lock.acquire()` becomes `self.lock`.

Later passes need some facts about the code as it was written. These are extra attributes of its
nodes, which `clone` preserves: `site`, `text` and `written_name` (`_mark_sites`), `is_server`
(`_mark_servers`), `earlier_reads` (see `hoisting`), `is_receiver` (a use of an alias) and
`is_guard` (a generated check, which no handler may catch).
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Final, cast

from modelcheck.lang.processes import Site
from modelcheck.loader.errors.processes import InvalidProcessUse
from modelcheck.loader.syntax.processes import generators, nested_functions
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.calls import Callee, has_star, signature_hint
from modelcheck.loader.syntax.processes.context import (
    Flattener,
    ManagedBlock,
    Scope,
    UnsavedVariable,
)
from modelcheck.loader.syntax.processes.exceptions import is_caught
from modelcheck.loader.syntax.processes.generators import Function, free_names, has_yield, own_nodes
from modelcheck.loader.syntax.processes.hoisting import Hoister, is_text
from modelcheck.loader.syntax.processes.templates import clone, edited
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    defaults,
    is_name,
    of_type,
    scope_blocks,
    substitute,
    walk,
)
from modelcheck.loader.syntax.variadics import is_only_read, spread

_MAX_CALLS: Final = 200
_MAX_RECURSION: Final = 5
"""The most calls of one generator that can be active in an instance."""


def inline_body(
    process: Flattener,
    names: dict[str, str],
    line: int,
    scope: Scope,
    aliases: Mapping[str, ast.expr],
) -> list[ast.stmt]:
    """Return the flattened body of the innermost function of `scope`.

    `names` has the local that stands for each parameter, and `aliases` the expression that replaces
    each of the others. `line` is that of the call, where code from another file is placed.
    """
    function, module = scope.callers[-1].function, process.module
    for problem in generators.unsupported_forms(function, process.cls):
        with module.recovering():
            function.module.reject(*problem)
    code, annotations = _without_annotations(process, function, line)
    if not generators.is_nested(function):  # which was marked with the function around it
        file = "" if function.module is process.function.module else str(function.module.path)
        _mark_sites(code, function.node.name, file)
    if not scope.managed:  # the `yield` of a `@contextmanager` is no location
        _record_labels(process, code, names)
    if len(scope.callers) == 1:
        _mark_servers(code.body)
    assigned = generators.assigned_names(function.node)
    code = process.program.adopt(code, function.module, line, {"self", *assigned, *names, *aliases})
    # Give each local a name that is unique in the process, and substitute the aliases.
    nested = {x.name for x in of_type(own_nodes(code), ast.FunctionDef)} - names.keys()
    own = {name: process.declare(name, scope) for name in assigned if name not in {*names, *nested}}
    renamed = names | own | {name: process.unique(name, function) for name in sorted(nested)}
    variables = [*free_names(code)]
    uses = (name for name in variables if name.id in aliases)
    substitute(code, {use: _in_place_of(process, use, aliases[use.id]) for use in uses})
    for name in variables:
        name.id = renamed.get(name.id, name.id)
    # Rename the other bindings, and record what the analyses need to know about each local.
    captures = [*_rename_bindings(code, renamed)]
    stores = [*bound_names([*variables, *captures]), *names.values()]
    process.single_stores |= {name for name in renamed.values() if stores.count(name) == 1}
    for local, annotation in annotations.items():
        process.annotations.setdefault(renamed[local], annotation)
        process.sources[renamed[local]].append(annotation)
    _record_sources(process, code)
    # No frame has these variables, but for `local` they still hide a caller's of the same name.
    unsaved = {"self", process.identifier, *_forward_paths(process, code, scope)}
    replaced = (*aliases, *(name for name in renamed if renamed[name] in unsaved))
    hiding = (UnsavedVariable(name, len(scope.chain)) for name in replaced)
    scope = replace(scope, unsaved=(*scope.unsaved, *hiding))
    _guard_own_ends(process, code)
    with module.recovering():
        nested_functions.extract(process, code)
    # A `StopIteration` that leaves a real generator becomes a `RuntimeError` (PEP 479).
    if function.node in process.generators and _may_see_stop_iteration(process, code, scope):
        convert = "except $StopIteration: raise $RuntimeError('generator raised StopIteration')"
        code.body = [edited(module.statement(line, f"try: pass\n{convert}"), body=code.body)]
    elif (
        scope.managed
        and _may_see_stop_iteration(process, code, scope)
        and process.exceptions.may_raise(code, StopIteration)
    ):
        problem = "a `@contextmanager` in a process cannot raise `StopIteration`"
        function.module.reject(function.node, problem, "give `next` a default")
    end = (function.module is module and function.node.end_lineno) or line
    body = [*code.body, module.statement(end, "return")]
    # A call starts with unassigned locals, whatever an earlier call has left.
    return [flat.Unbind(line, (*own.values(),)), *process.block(body, replace(scope, body=body))]


def _record_labels(process: Flattener, code: ast.AST, names: Mapping[str, str]) -> None:
    """Add the labels of `code` to the process, with parameters replaced by their known strings."""
    for node in own_nodes(code):
        if isinstance(node, ast.Yield):
            if isinstance(node.value, ast.Name):
                text = process.texts.get(names.get(node.value.id, ""))
                vars(node)["text"] = text or vars(node)["text"]
            process.labels[vars(node)["text"]] = None


def _mark_sites(code: ast.AST, function: str, file: str) -> None:
    """Record positions, and what messages and labels quote, before the names change."""
    for node in own_nodes(code)[1:]:
        if isinstance(node, ast.Yield | ast.YieldFrom | ast.For):
            vars(node)["site"] = Site(function, node.lineno, node.col_offset, file)
        if isinstance(node, ast.For):
            vars(node)["text"] = ast.unparse(node.iter)
        elif isinstance(node, ast.Yield):
            vars(node)["text"] = _template(node.value) if node.value else f"line {node.lineno}"
        elif isinstance(node, ast.FunctionDef):
            vars(node)["written_name"] = node.name
            _mark_sites(node, node.name, file)


def _rename_bindings(code: ast.AST, renamed: Mapping[str, str]) -> Iterator[ast.AST]:
    """Rename the variables where no `ast.Name` stands for them; yield the captures among those."""
    for node in own_nodes(code)[1:]:
        if isinstance(node, ast.Nonlocal):
            node.names = [renamed.get(name, name) for name in node.names]
        elif isinstance(node, ast.FunctionDef):
            hidden = {*bound_names(walk(node.args)), *generators.assigned_names(node)}
            node.name = renamed.get(node.name, node.name)
            yield from _rename_bindings(node, {x: renamed[x] for x in renamed.keys() - hidden})
        elif isinstance(node, generators.CAPTURES):
            attribute = "rest" if isinstance(node, ast.MatchMapping) else "name"
            if (name := getattr(node, attribute)) in renamed:
                setattr(node, attribute, renamed[name])
                yield node


def _may_see_stop_iteration(process: Flattener, code: ast.AST, scope: Scope) -> bool:
    """Return whether a caller could notice that a generator converts it, as PEP 479 says."""
    if not any(is_caught(error, scope.blocks) for error in (StopIteration, RuntimeError)):
        return False
    clauses = (clause for block in scope.blocks for clause in block.clauses)
    is_named = any(StopIteration in clause.classes for clause in clauses)
    return is_named or process.exceptions.may_raise(code, StopIteration)


def _without_annotations(
    process: Flattener, function: Function, line: int
) -> tuple[ast.Module, dict[str, ast.expr]]:
    """Return a copy of a function's body without annotations, and the types of its locals."""
    annotations: dict[str, ast.expr] = {}
    code, plain = ast.Module(clone(function.node.body), []), dict[ast.AST, ast.AST]()
    declarations = of_type(walk(code), ast.AnnAssign)
    own = {*own_nodes(code)}
    for node in sorted(declarations, key=lambda node: (node.lineno, node.col_offset)):
        # A nested function keeps its annotations, unless their names are another file's.
        if node not in own and function.module is process.module:
            continue
        annotation = process.resolver.annotation(node.annotation, function, line)
        if isinstance(node.target, ast.Name) and annotation and node in own:
            annotations.setdefault(node.target.id, annotation)
        statement = ast.Assign([node.target], node.value) if node.value else ast.Pass()
        if node not in own and not node.value:  # it makes the name a local of its function
            statement = process.module.statement(line, "$0: $object", node.target)
        plain[node] = ast.copy_location(statement, node)
    substitute(code, plain)
    return code, annotations


def _in_place_of(process: Flattener, name: ast.Name, receiver: ast.expr) -> ast.expr:
    """Return a copy of an alias to replace one use of `name`; a path remembers where that was."""
    if isinstance(receiver, ast.Lambda | ast.Call):
        return clone(receiver)
    process.module.place(copy := clone(receiver), name.lineno)
    vars(copy).update(origin=process.module.source.span(name), is_receiver=True)
    return copy


def _receivers(code: ast.AST) -> set[str]:
    """Return the names through which some code finds the generators that it calls."""
    calls = (node.value for node in of_type(walk(code), ast.YieldFrom))
    roots = [x.func.value for x in calls if type(x) is ast.Call and type(x.func) is ast.Attribute]
    for root in roots:  # grows during iteration
        roots += [root.value] if isinstance(root, ast.Attribute | ast.Subscript) else []
    return {root.id for root in of_type(roots, ast.Name)}


def _forward_paths(process: Flattener, code: ast.Module, scope: Scope) -> list[str]:
    """Replace locals such as `lock = self.locks[k]` by their paths, and return their names.

    Such a local is a second reference to an object, which does not compile. It is replaced if a
    `yield from` calls a method through it, it is assigned once and before all its uses, its path
    always names the same object, and no `local` query reads it.
    """
    forwarded: list[str] = []
    receivers = _receivers(code) & process.single_stores
    for _, query in process.objects.code if receivers else ():
        match query:
            case ast.Call(ast.Attribute(attr="local"), [ast.Constant(queried), _]):
                receivers -= {x for x, slot in process.slots.items() if slot.name == queried}
            case _:
                pass
    for block in [*scope_blocks(code.body)] if receivers else ():
        for node in [*block]:
            match node:
                case ast.Assign([ast.Name(name) as target], path) if name in receivers:
                    uses = {use for use in free_names(code) if use.id == name} - {target}
                    following = block[block.index(node) + 1 :]
                    later = set(walk(*following))
                    if uses <= later and process.is_fixed(path):
                        hoister = process.hoister(node.lineno, {*bound_names(walk(code))}, scope)
                        path = hoister.pin(path, is_owner=True)
                        paths = {use: _in_place_of(process, use, path) for use in uses}
                        substitute(code, {**paths, node: hoister.code})
                        forwarded.append(name)
                case _:
                    pass
    return forwarded


def _record_sources(process: Flattener, code: ast.AST) -> None:
    """Add the value of each assignment to the `sources` of its targets."""
    for node in own_nodes(code):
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
    module, me, nodes = process.module, process.identifier, walk(code)
    statements = {node.value: node for node in of_type(nodes, ast.Expr)}
    for node in of_type(nodes, ast.Call):
        if not (
            (call := generators.handle_call(node)) and generators.is_own_end(call, process.name)
        ):
            continue
        problem = f"a process cannot {generators.INTERRUPTIONS[call.operation]} itself"
        if me and call.identifier and not is_name(call.identifier, me) and node in statements:
            other = module.fresh("_other")
            template = f"{other} = $0\nif {other} == {me}: raise $RuntimeError({problem!r})"
            check = module.statements(node.lineno, template, call.identifier)
            vars(check[-1])["is_guard"] = True
            substitute(node, {call.identifier: module.expression(node.lineno, other)})
            substitute(code, {statements[node]: [*check, statements[node]]})
            continue
        hints = {"stop": "write `return`", "throw": "write `raise`"}
        hint = hints.get(call.operation, "loop with `while True:`")
        with module.recovering():
            module.reject(node, problem, hint, InvalidProcessUse)


def inline_call(
    process: Flattener,
    node: ast.expr,
    target: ast.expr | None,
    scope: Scope,
    managed: ManagedBlock | None = None,
) -> list[ast.stmt]:
    """Inline a `yield from`, a plain call that raises, or the call of a `@contextmanager`."""
    module, line, chain = process.module, node.lineno, scope.chain
    if isinstance(node, ast.YieldFrom):
        callee, call = process.resolver.generator(node, scope.callers[-1])
        chain = (*chain, vars(node)["site"])
        process.generators.add(callee.function.node)
        generators.check_is_generator(callee.function)
    else:
        call = cast("ast.Call", node)
        (callee,) = process.resolver.candidates(call.func, scope.callers[-1])
    function = callee.function
    if sum(caller.function == function for caller in scope.callers) >= _MAX_RECURSION:
        message = f"`{function.node.name}` recurses beyond {_MAX_RECURSION} calls: write a loop"
        return module.statements(line, f"raise $RuntimeError({message!r})")  # no handler sees it
    process.helpers[function] = None
    process.calls += 1
    if process.calls > _MAX_CALLS:
        problem = f"`{process.name}` has more than {_MAX_CALLS} calls once they are inlined"
        hint = "write repeated or recursive calls as a loop"
        process.function.module.reject(process.function.node, problem, hint)
    after: list[ast.stmt] = []
    if target is not None and not isinstance(target, ast.Name):
        # A `return` can only assign a local. A target such as `self.x` is assigned after the call.
        result = module.fresh("result")
        after = process.block(module.statements(line, f"$0 = {result}", target), scope)
        target = module.statement(line, f"{result} = None").targets[0]
    # An alias must not have a name that changes during the call, or that a comprehension captures.
    parts = (*function.node.body, managed.node if managed else call)
    assigned = {*bound_names(walk(*parts))}
    hoister = process.hoister(line, assigned, scope)
    aliases: dict[str, ast.expr] = {}
    if callee.receiver is not None and not is_name(callee.receiver, "self"):
        aliases["self"] = hoister.pin(callee.receiver, is_owner=True)
        callee = callee._replace(receiver=aliases["self"])
    code, hoister.code = process.block(hoister.code, scope), list[ast.stmt]()
    # The generators of the spec itself are removed from its class.
    is_removed = function.owner in process.cls.mro and chain != scope.chain
    owner = call.func.value if isinstance(call.func, ast.Attribute) else None
    if owner is not None and not process.resolver.is_super(owner) and not is_removed:
        code += expect_method(process, callee, line)
    callers = (*scope.callers, callee)
    inner = replace(scope, callers=callers, chain=chain, handled=None, managed=managed)
    names = _bind_arguments(process, call, hoister, inner, aliases)
    code += process.block(hoister.code, scope)
    body = inline_body(process, names, line, inner, aliases)
    return [*code, flat.Inlined(line, function, body, target, hoister.earlier_reads(node)), *after]


def _bind_arguments(
    process: Flattener, call: ast.Call, hoister: Hoister, scope: Scope, aliases: dict[str, ast.expr]
) -> dict[str, str]:
    """Evaluate the arguments; return the local of each parameter that is not added to `aliases`."""
    function, line, names = scope.callers[-1].function, call.lineno, dict[str, str]()
    rebound = {*bound_names(walk(*function.node.body))}
    for parameter, value in _arguments(process, spread(call), function, hoister):
        name, same = parameter.arg, value.id if isinstance(value, ast.Name) else ""
        if same in {"self", process.identifier} and rebound.isdisjoint((same, name)):
            # Every action has `self` and the identifier, so no frame needs a copy of them.
            names[name] = same
        elif name not in rebound and (alias := _alias(process, name, value, hoister, scope)):
            aliases[name] = alias
        else:
            local = names[name] = process.declare(name, scope)
            annotation = process.resolver.annotation(parameter.annotation, function, line)
            process.sources[local].append(value)
            is_variadic = parameter in {function.node.args.vararg, function.node.args.kwarg}
            if annotation is not None and function.node in process.generators and not is_variadic:
                process.annotations[local] = annotation
            if name not in rebound and _stays_empty(function.node, parameter, value):
                # Saved traces have it in their frames, so it stays there, with an arbitrary type.
                process.empty_dicts.append(local)
                process.annotations[local] = process.module.expression(line, "$dict[$str, $int]")
            text = value.value if isinstance(value, ast.Constant) else process.texts.get(same)
            if isinstance(text, str) and name not in rebound:
                process.texts[local] = text
            hoister.code += process.module.statements(line, f"{local} = $0", value)
    return names


def _stays_empty(function: ast.FunctionDef, parameter: ast.arg, value: ast.expr) -> bool:
    """Return whether a `**` parameter is empty, and no use can modify it or pass it on."""
    is_empty = parameter is function.args.kwarg and isinstance(value, ast.Dict) and not value.keys
    return is_empty and is_only_read(function, parameter.arg, {})


def _arguments(
    process: Flattener, call: ast.Call, function: Function, hoister: Hoister
) -> Iterator[tuple[ast.arg, ast.expr]]:
    """Yield the argument of each parameter, which the caller evaluates before it takes the next.

    Raises: `SpecError` (MC380) if they cannot match.
    """
    module, name = process.module, function.node.name
    if (arguments := process.resolver.arguments(call, function)) is not None:
        yield from arguments.items()
        return
    process.resolver.check_keywords(call, function)
    if not has_star(call) and all(keyword.arg for keyword in call.keywords):
        problem = f"the arguments do not match the parameters of `{name}`"
        module.reject(call, problem, signature_hint(function))
    yield from _unpacked_arguments(process, call, function, hoister)


def _unpacked_arguments(
    process: Flattener, call: ast.Call, function: Function, hoister: Hoister
) -> Iterator[tuple[ast.arg, ast.expr]]:
    """Yield the argument of each parameter for a call with `*` or `**`.

    Only the step knows the arguments. A generated function with the same signature binds them and
    returns them as a tuple, or raises the same `TypeError` as the callee would. Those before the
    first `*` bypass it, since they may be generators.
    """
    module, line, name = process.module, call.lineno, function.node.name
    old = function.node.args
    positional = [*old.posonlyargs, *old.args][1 if function.owner else 0 :]
    leading = takewhile(lambda argument: not isinstance(argument, ast.Starred), call.args)
    known = dict(zip(positional, leading, strict=False))
    yield from known.items()
    others = [
        x for x in (*positional, old.vararg, *old.kwonlyargs, old.kwarg) if x and x not in known
    ]
    result = "".join(f"{parameter.arg}, " for parameter in others)
    binder = module.statement(line, f"def {module.fresh(name)}(): return ({result})")
    binder.args = signature = clone(old)
    owner = f"{function.owner.node.name}." if function.owner else ""
    vars(binder)["written_name"] = getattr(function.node, "written_name", owner + name)
    module.place(signature, line)
    for (parameter, default), (_, copy) in zip(defaults(old), defaults(signature), strict=True):
        if (value := process.resolver.default(default, function, line)) is None:
            problem = f"the default of `{parameter.arg}` is neither a literal nor a global"
            module.reject(call, problem, "give the default a name at the top level of its file")
        substitute(signature, {copy: value})
    for parameter in of_type(walk(signature), ast.arg):
        parameter.annotation = None
    nested_functions.register(process, binder)
    placeholders = "0, " * (len(known) + (1 if function.owner else 0))  # `self` counts too
    binding = module.expression(line, f"{binder.name}({placeholders})")
    values = [*vars(binding)["args"], *call.args[len(known) :]]
    bound = hoister.save(edited(binding, args=values, keywords=call.keywords))
    for index, parameter in enumerate(others):
        yield parameter, module.expression(line, f"$0[{index}]", bound)


def _alias(
    process: Flattener, parameter: str, value: ast.expr, hoister: Hoister, scope: Scope
) -> ast.expr | None:
    """Return the expression that replaces a parameter, or `None` if it must be a local.

    An alias is for a nested function, or for a parameter that occurs in a `yield from`. The cases
    at the end match these arguments, in order:

        a tuple, a dict            the values of `*args` or `**kwargs`, which are passed on
        lambda: self.fetch(k)      a function that returns a generator
        self.fetch(k)              a generator, which is run once
        self.fetch                 a generator method
        self.lock                  an object whose generator method is called
    """
    function = scope.callers[-1].function.node

    def is_generator(callee: ast.expr) -> bool:
        found = process.resolver.candidates(callee, scope.callers[-2])
        return bool(found) and all(has_yield(callee.function.node) for callee in found)

    def pinned(callee: ast.expr) -> ast.expr:
        if isinstance(callee, ast.Attribute):
            return edited(callee, value=hoister.pin(callee.value, is_owner=True))
        return callee

    def deferred(node: ast.expr) -> ast.expr:
        if not (isinstance(node, ast.Call) and is_generator(node.func)):
            return hoister.pin(node)
        callee, arguments = pinned(node.func), [*map(deferred, node.args)]
        keywords = [edited(keyword, value=deferred(keyword.value)) for keyword in node.keywords]
        return edited(node, func=callee, args=arguments, keywords=keywords)

    # A generator object runs only once, but each `yield from` of its alias would restart it.
    nodes = walk(function)
    # A name in a loop is counted again for that loop, so a count of 1 means one use, in no loop.
    repeated = all_names(function, *of_type(nodes, ast.For, ast.While))
    delegated = [node.value for node in of_type(nodes, ast.YieldFrom)]
    runs_once = repeated.count(parameter) == 1 and any(is_name(x, parameter) for x in delegated)
    if isinstance(value, ast.Name) and value.id in process.nested:
        is_hidden = value.id in bound_names(walk(*function.body))
        return None if is_hidden else value
    if parameter not in all_names(*delegated) or "super" in all_names(value):
        return None
    variadic = {arg.arg for arg in (function.args.vararg, function.args.kwarg) if arg}
    unpacked = [node.value for node in of_type(nodes, ast.keyword) if node.arg is None]
    is_only_unpacked = all(node in unpacked for node in nodes if is_name(node, parameter))
    match value:
        case ast.Tuple(items) if parameter in variadic:
            return edited(value, elts=[*map(hoister.pin, items)])
        case ast.Dict(_, items) if parameter in variadic and is_only_unpacked:
            return edited(value, values=[*map(hoister.pin, items)])
        case ast.Lambda(signature, ast.Call(callee)) if not walk(signature)[1:]:
            return value if is_generator(callee) else None
        case ast.Call(callee) if runs_once and is_generator(callee):
            return deferred(value)
        case ast.Name() | ast.Attribute() if is_generator(value):
            return pinned(value)
        case _ if parameter in _receivers(function) and process.is_fixed(value):
            return hoister.pin(value, is_owner=True)
        case _:
            return None


def expect_method(process: Flattener, callee: Callee, line: int) -> list[ast.stmt]:
    """Return the run-time check that an object has the method that was found for it."""
    (node, home, owner), receiver, _ = callee
    if owner is None or receiver is None:
        return []
    cls = process.program.reference(owner.node.name, home)
    check = process.module.statement(line, f"$expect_method($0, {cls}, {node.name!r})", receiver)
    vars(check)["is_guard"] = True
    return [check]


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
    """Mark each top-level `while True:`, also within a `try` or a `with`.

    A loop with further steps after it in its block is a retry loop, and is not marked.
    """
    for index, node in enumerate(body, 1):
        later = body[index:]
        if generators.is_endless(node) and not of_type(walk(*later), ast.Yield, ast.YieldFrom):
            vars(node)["is_server"] = True
        elif isinstance(node, ast.Try | ast.With):
            _mark_servers(node.body)
