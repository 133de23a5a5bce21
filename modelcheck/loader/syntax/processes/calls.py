"""Resolve the calls that a process inlines, and bind their arguments."""

from __future__ import annotations

import ast
from collections.abc import Collection
from contextlib import suppress
from itertools import takewhile
from typing import NamedTuple

from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes.generators import Class, Function, free_names, has_yield
from modelcheck.loader.syntax.processes.objects import COLLECTION_METHODS, Objects, Sources
from modelcheck.loader.syntax.processes.program import Definition
from modelcheck.loader.syntax.traversal import (
    attribute_chain,
    is_name,
    located,
    unqualified_name,
    walk,
)
from modelcheck.loader.user_modules import is_component_file
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names


class Callee(NamedTuple):
    """A function; for a method, also its object and the class of that."""

    function: Function
    receiver: ast.expr | None = None
    cls: Class | None = None


@frozen
class CallResolver:
    """Finds callees in a process whose locals have these `sources`."""

    objects: Objects
    sources: Sources

    def candidates(self, node: ast.expr, caller: Callee) -> list[Callee]:
        """Return the functions that an expression in `caller` may name."""
        program = self.objects.program
        root = next(iter(attribute_chain(node)), "self")
        is_global = root != "self" and root not in self.sources
        match node, program.resolve(node, program.host) if is_global else None:
            case _, Definition(editor, ast.FunctionDef() as definition):
                return [Callee(Function(definition, editor))]
            case ast.Attribute(receiver, name), _ if self.is_super(receiver) and caller.cls:
                method = caller.cls.method(name, after=caller.function.owner)
                return [caller._replace(function=method)] if method else []
            case ast.Attribute(receiver, name), _:
                methods = self.objects.methods(receiver, name, self.sources)
                return [Callee(method, receiver, cls) for method, cls in methods.items()]
            case _:
                return []

    def is_super(self, node: ast.expr) -> bool:
        program = self.objects.program
        if not isinstance(node, ast.Call) or node.args:
            return False
        return program.resolve(node.func, program.host) == "builtins.super"

    def generator(self, node: ast.YieldFrom, caller: Callee) -> tuple[Callee, ast.Call]:
        """Return what a `yield from` calls.

        Raises: `SpecError` (MC380) unless that is one function without a decorator.
        """
        editor, call = self.objects.program.host, node.value
        match call:
            case ast.Call(ast.Lambda(signature, body), [], []) if not walk(signature)[1:]:
                call = body
            case _:
                pass
        if not isinstance(call, ast.Call):
            hint = "write the call here: `yield from self.helper(...)`"
            editor.reject(node, "`yield from` must call a method or a function", hint)
        name, found = unqualified_name(call.func), self.candidates(call.func, caller)
        receiver = call.func.value if isinstance(call.func, ast.Attribute) else None
        is_own = receiver is not None and (is_name(receiver, "self") or self.is_super(receiver))
        if receiver is not None and not found and not is_own:
            methods = self.objects.functions.get(name, ())
            found = [Callee(x, receiver, x.owner) for x in methods if x.owner]
        found = [x for x in found if has_yield(x.function.node)] or found
        if not found and is_own:
            hint = f"define it in the class: `def {name}(self) -> Steps:`"
            editor.reject(call, f"`{self.objects.cls.node.name}` has no generator `{name}`", hint)
        if not found:
            hint = "call a generator function or method by its name; choose between two with `if`"
            editor.reject(call, "cannot find the generator that this calls", hint)
        if found[1:]:
            classes = quote_names([x.cls.node.name for x in found if x.cls])
            hint = "give the object one class, and annotate it; or keep each class in its own field"
            editor.reject(call, f"`{name}` could be the method of any of {classes}", hint)
        if found[0].function.node.decorator_list:
            hint = "move the steps to a method without a decorator, and call that"
            editor.reject(call, f"the generator helper `{name}` has a decorator", hint)
        return found[0], call

    def plain(self, call: ast.Call, caller: Callee) -> Callee | None:
        """Return the callee of an ordinary call, if it is certain and could be inlined."""
        name, found = unqualified_name(call.func), self.candidates(call.func, caller)
        if len(found) != 1 or self.objects.is_assigned(name):
            return None
        function, receiver, _ = found[0]
        if receiver is not None and not is_name(receiver, "self"):
            rivals = self.objects.functions.get(name, ())
            others = (x for x in rivals if x != function and x.owner not in self.objects.cls.mro)
            if name in COLLECTION_METHODS or any(others):
                return None
        has_closure = any(generators.lasting_closures(function.node))
        if function.node.decorator_list or has_yield(function.node) or has_closure:
            return None
        checks = (generators.unsupported_forms, generators.private_names)
        is_supported = not any(x for check in checks for x in check(function, self.objects.cls))
        return found[0] if is_supported and self.arguments(call, function) is not None else None

    def check_is_no_generator(self, call: ast.Call, caller: Callee) -> None:
        """Raise `SpecError` (MC380) for a call that lacks its `yield from`."""
        name = unqualified_name(call.func)
        # The guess does not tell a collection from its items, but `dict.get` needs a key.
        if name in COLLECTION_METHODS and (name != "get" or call.args):
            return
        found = [x.function.node for x in self.candidates(call.func, caller)]
        if found and all(generators.returns_steps(x) and has_yield(x) for x in found):
            problem = f"`{name}` is a generator, so calling it does nothing"
            owner = "self." * is_name(getattr(call.func, "value", call), "self")
            form = f"`yield from {owner}{name}(...)`" if owner else "`yield from` before the call"
            hint = f"write {form}, in a `@process`"
            self.objects.program.host.reject(call.func, problem, hint)

    def check_is_acquired(self, manager: ast.expr, caller: Callee) -> None:
        """Raise `SpecError` (MC380) for `with lock:` on a bundled lock, which only releases."""
        if isinstance(manager, ast.Call):
            self.check_is_no_generator(manager, caller)
        if any(map(has_yield, [manager, *self.sources.get(getattr(manager, "id", ""), ())])):
            return
        methods = self.objects.methods(manager, "__enter__", self.sources)
        if methods and all(is_component_file(x.editor.path) for x in methods):
            hint = f"write `with (yield from {ast.unparse(manager)}.acquire()):`"
            self.objects.program.host.reject(
                manager, "`with` alone does not wait for the lock", hint
            )

    def arguments(self, call: ast.Call, function: Function) -> dict[ast.arg, ast.expr] | None:
        """Return the argument of each parameter in the order of evaluation, if they match."""
        signature, program = function.node.args, self.objects.program
        positional = [*signature.posonlyargs, *signature.args][bool(function.owner) :]
        declared = [*positional, *signature.kwonlyargs]
        by_name = {x.arg: x for x in declared if x not in signature.posonlyargs}
        values, keywords = _spread(call)
        given, surplus = dict(zip(positional, values, strict=False)), values[len(positional) :]
        if all(isinstance(x.value, ast.Constant | ast.Name) for x in keywords):  # in any order
            keywords.sort(key=lambda x: x.arg not in by_name)
        named = [*takewhile(lambda x: x.arg in by_name, keywords)]
        others = keywords[len(named) :]
        if (
            any(isinstance(value, ast.Starred) for value in values)
            or len({x.arg for x in (*given, *keywords)}) < len(given) + len(keywords)
            or (surplus and not signature.vararg)
            or any(not signature.kwarg or x.arg in {None, *by_name} for x in others)
        ):
            return None
        if signature.vararg:
            given[signature.vararg] = located(ast.Tuple(surplus, ast.Load()), call)
        given |= {by_name[str(x.arg)]: x.value for x in named}
        if signature.kwarg:
            display = ast.Dict([ast.Constant(x.arg) for x in others], [x.value for x in others])
            given[signature.kwarg] = located(display, call)
        for parameter, default in (
            *zip(positional[::-1], signature.defaults[::-1], strict=False),
            *zip(signature.kwonlyargs, signature.kw_defaults, strict=True),
        ):
            if parameter not in given and default and self._is_repeatable(default, function):
                given[parameter] = program.adopt(default, function.editor, call.lineno)
        return given if given.keys() >= {*declared} else None

    def _is_repeatable(self, default: ast.expr, function: Function) -> bool:
        """Return whether a default, which Python evaluates once, may be evaluated at each call."""
        if names := attribute_chain(default):
            hidden: Collection[str] = function.owner.members if function.owner else ()
            bindings = function.editor.symbols.names.get(names[0], ())
            last_change = self.objects.program.rebound(function.editor).get(names[0], 0)
            is_settled = len(bindings) == 1 and last_change < function.node.lineno
            return is_settled and names[0] not in {*hidden, *self.sources}
        value = default.operand if isinstance(default, ast.UnaryOp) else default
        return isinstance(value, ast.Constant)

    def annotation(self, node: ast.expr | None, function: Function, line: int) -> ast.expr | None:
        """Return the type of a local for the host, unless it depends on a type variable."""
        if isinstance(node, ast.Subscript) and unqualified_name(node.value) == "Final":
            node = node.slice
        if node is None or unqualified_name(node) == "Final":
            return None
        program, home, parsed = self.objects.program, function.editor, node
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            with suppress(SyntaxError):
                parsed = ast.parse(node.value, mode="eval").body
        for name in free_names(parsed):
            match program.resolve(name, home):
                case Definition(_, ast.Call(callee)) if unqualified_name(callee) == "TypeVar":
                    return None
                case None | "typing.Self" if function.owner not in self.objects.cls.mro:
                    return None
                case _:
                    pass
        return node if home is program.host else program.adopt(parsed, home, line)


def _spread(call: ast.Call) -> tuple[list[ast.expr], list[ast.keyword]]:
    """Return the arguments, with the items of a display in place of its `*` or `**`."""
    values, keywords = list[ast.expr](), list[ast.keyword]()
    for argument in (*call.args, *call.keywords):
        match argument:
            case ast.Starred(ast.Tuple(items)):
                values += items
            case ast.keyword(None, ast.Dict(keys, items)) if all(
                type(x) is ast.Constant for x in keys
            ):
                keywords += map(ast.keyword, (vars(key)["value"] for key in keys), items)
            case ast.keyword():
                keywords.append(argument)
            case _:
                values.append(argument)
    return values, keywords


def has_star(call: ast.Call) -> bool:
    return any(isinstance(argument, ast.Starred) for argument in call.args)


def returns_receiver(function: ast.FunctionDef) -> bool:
    """Return whether a method can only return `self`."""
    last = function.body[-1]
    leaves = (x for it in getattr(last, "body", ()) for x in generators.escapes(it))
    is_endless = generators.is_endless(last) and not any(type(x) is ast.Break for x in leaves)
    returns = (x.value for x in walk(function) if isinstance(x, ast.Return))
    return (is_endless or type(last) is ast.Return) and all(
        x and is_name(x, "self") for x in returns
    )
