r"""Name resolution: turn syntax into first-order nodes, with a copy of an operator for each call.

`model` asks for the definitions that the configuration names, and the resolver follows their uses
through the symbol tables of `scopes`, applying the configuration's overrides.

- A definition without parameters is resolved once, and its uses are `ref`s to one `Binding`.
- An operator is resolved again for each call, with its parameters bound to the arguments.  So each
  call gets types of its own, and an operator that is passed as an argument is simply substituted.
  With `Twice(F(_), a) == F(F(a))`, the body of `Twice(Inc, 0)` has two calls of `Inc`, and no `F`.
- A call of an operator that is already being expanded (`Scope.calls`) becomes a `recur`, which ends
  the expansion.  `MAX_NODES` limits its size.
- A function `f[x \in S] == e` that is recursive, or whose domain is infinite, is *lazy*: `f[k]` is
  a call of an operator that first tests `k \in S`.

Derived forms are reduced here: CASE to nested IFs, `Head(s)` to `s[1]`, and an EXCEPT with several
clauses to nested ones.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Final

from modelcheck.source.span import Span
from modelcheck.tla_import.errors import refuse, reject_config, reject_module
from modelcheck.tla_import.frontend import scopes
from modelcheck.tla_import.frontend.scopes import Modules, Scope, Symbol, definitions, substitute
from modelcheck.tla_import.frontend.syntax import MAX_DEPTH, Syntax
from modelcheck.tla_import.tree import Binding, Node

_PLAIN: Final = {
    "finite_set_literal": "set",
    "tuple_literal": "tuple",
    "if_then_else": "if",
    "set_of_functions": "function_set",
    "step_expr_or_stutter": "[A]_v",
    "step_expr_no_stutter": "<<A>>_v",
    "string_set": "STRING",
}
_BASES: Final = {"nat_number": 10, "binary_number": 2, "octal_number": 8, "hex_number": 16}
_MAX_DIGITS: Final = 1000
_BOUNDED_CHOOSE_PARTS: Final = 3  # the name, the set and the condition
_INFIX_OPERANDS: Final = 2
_OVERRIDE: Final = "override the definition that uses it in the cfg, as in `Name <- Other`"


class Resolver:
    """Resolves expressions on demand.  Its methods raise `SpecError`."""

    def __init__(self, modules: Modules) -> None:
        self.modules = modules
        self.overrides: dict[Hashable, Symbol | Binding] = {}
        """By the key of a symbol, or by its syntax and `None` for all its copies."""
        self._shared: dict[Hashable, Binding | None] = {}  # `None` while it is being resolved
        self._instances: dict[Hashable, tuple[Scope, dict[str, Symbol]]] = {}
        self._recursive: set[Binding] = set()
        self._bodies: dict[Binding, Scope] = {}
        self._depth = 0

    def resolve(self, syntax: Syntax, scope: Scope) -> Node:
        """Return the node of an expression."""
        self.modules.count(syntax.span)
        if self._depth > MAX_DEPTH:
            refuse(syntax.span, "an expression that is nested so deeply", "simplify it")
        self._depth += 1
        try:
            node = self._expression(syntax, scope)
        finally:
            self._depth -= 1
        return replace(node, comment=syntax.comment) if syntax.comment else node

    def _all(self, items: Sequence[Syntax], scope: Scope) -> tuple[Node, ...]:
        return tuple(self.resolve(item, scope) for item in items)

    def _expression(self, syntax: Syntax, scope: Scope) -> Node:
        span, children = syntax.span, syntax.children
        match kind := syntax.kind:
            case "name" | "path":
                return _marked(self.use(*self._find(syntax, scope), syntax, scope), syntax, scope)
            case _ if kind in _PLAIN:
                return Node(_PLAIN[kind], span, self._all(children, scope))
            case _ if kind in _BASES and len(syntax.text) <= _MAX_DIGITS:
                digits = syntax.text if kind == "nat_number" else syntax.text[2:]
                return Node("literal", span, value=int(digits, _BASES[kind]))
            case "string":
                return Node("literal", span, value=syntax.text)
            case "boolean":
                return Node("literal", span, value=syntax.text == "TRUE")
            case "boolean_set":
                values = (Node("literal", span, value=value) for value in (False, True))
                return Node("set", span, tuple(values))
            case "parentheses" | "label":
                return self.resolve(children[-1], scope)
            case "let_in":
                inner = scope.child()
                for unit in children[:-1]:
                    self.modules.declare(unit, inner)
                return self.resolve(children[-1], inner)
            case "fairness":
                return _enabling(syntax.text, span, self._all(children[::-1], scope), scope)
            case "record_literal" | "set_of_records":
                fields = tuple(name.text for name in children[::2])
                if len(set(fields)) < len(fields):
                    reject_module(span, "a field occurs twice", "remove or rename one")
                op = "record" if kind == "record_literal" else "record_set"
                return Node(op, span, self._all(children[1::2], scope), fields=fields)
            case "case" if len(children) <= MAX_DEPTH:
                message = "no arm of the CASE applies"
                if scopes.is_library(span):  # There, CASE states a precondition.
                    message = f"an operator of {scope.module.text} is undefined for its arguments"
                node = Node("fail", span, value=message)
                for arm in reversed(children):
                    args = self._all(arm.children, scope)
                    # The arm OTHER has only a value.
                    node = Node("if", arm.span, (*args, node)) if len(args) > 1 else args[0]  # pyright: ignore[reportGeneralTypeIssues]
                return node
            case "bounded_quantification":
                return self._quantify(children[0].kind, span, children[1:-1], children[-1], scope)
            case "set_map":
                return self._quantify("map", span, children[1:], children[0], scope)
            case "set_filter" | "function_literal":
                op = "filter" if kind == "set_filter" else "function"
                return self._quantify(op, span, children[:-1], children[-1], scope)
            case "choose" if len(children) >= _BOUNDED_CHOOSE_PARTS:
                bound = replace(syntax, children=children[:2])
                return self._quantify("choose", span, [bound], children[2], scope)
            case "choose":
                fix = "override its definition by a model value in the cfg: `CONSTANT Name = Name`"
                return refuse(span, "CHOOSE without a set", fix)
            case "unbounded_quantification" if children[0].kind.startswith("temporal"):
                return refuse(
                    span, r"`\EE` or `\AA`", "give the hidden variables a refinement mapping"
                )
            case "unbounded_quantification":
                return refuse(
                    span, "a quantifier without a set", r"give it one, as in `\A x \in S`"
                )
            case "function_evaluation":
                return self._apply(children, span, scope)
            case "except" if len(children) <= MAX_DEPTH:
                node = self.resolve(children[0], scope)
                for path, value in (clause.children for clause in children[1:]):
                    keys = [self._key(step.children, scope) for step in path.children]
                    inner = scope.child()
                    old = inner.names["@"] = Binding("@", "bound", path.span)
                    node = Node("except", span, (node, self.resolve(value, inner), *keys), (old,))
                return node
            case "real_number":
                return refuse(span, "a real number", "scale it to an integer")
            case _:
                return refuse(span, f"this {kind.replace('_', ' ')}", "write a simpler expression")

    def _apply(self, children: Sequence[Syntax], span: Span, scope: Scope) -> Node:
        head, key = children[0], self._key(children[1:], scope)
        if head.kind not in {"name", "path"}:
            return Node("apply", span, (self.resolve(head, scope), key))
        found, args, caller = self._find(head, scope)
        if isinstance(found, Symbol) and not args and self._is_lazy_function(found):
            return self._call_function(found, key, span, caller)
        function = _marked(self.use(found, args, caller, head, scope), head, scope)
        return Node("apply", span, (function, key))

    def _key(self, items: Sequence[Syntax], scope: Scope) -> Node:
        keys = self._all(items, scope)
        return Node("tuple", keys[0].span, keys) if len(keys) > 1 else keys[0]  # pyright: ignore[reportGeneralTypeIssues]

    def _quantify(
        self, op: str, span: Span, bounds: Sequence[Syntax], body: Syntax, scope: Scope
    ) -> Node:
        patterns, domains = _split_bounds(bounds)
        inner, sets = scope.child(), self._all(domains, scope)
        binders = tuple(_bind(pattern, inner) for pattern in patterns)
        if op == "function" and len(binders) > 1:  # a function of one tuple
            binders = (Binding("key", "bound", span, parts=binders),)
            sets = (Node("product", span, sets),)
        return Node(op, span, (*sets, self.resolve(body, inner)), binders)

    def _find(
        self, syntax: Syntax, scope: Scope
    ) -> tuple[Symbol | Binding, Sequence[Syntax], Scope]:
        """Return what a name denotes, its arguments, and the scope that named it directly."""
        if syntax.kind not in {"name", "path"}:
            reject_module(syntax.span, "an operator is expected here", "pass a name or a LAMBDA")
        name, *rest = syntax.children if syntax.kind == "path" else (syntax,)
        found, args = scope.lookup(name), name.children
        for step in rest:
            if isinstance(found, Symbol) and found.kind == "instance":
                found, args = self._member(found, args, step, scope), step.children
            else:
                found = _subexpression(found, step)
        if isinstance(found, Binding):
            return found, args, scope
        if found.kind == "alias":
            found, extra, scope = self._find(found.syntax, found.scope)
            if extra:
                reject_module(extra[0].span, "an operator is expected here", "omit the arguments")
            return found, args, scope
        return self.overridden(found), args, scope if found.name else found.scope

    def overridden(self, symbol: Symbol) -> Symbol | Binding:
        """Return what the configuration puts in the place of a symbol, or else the symbol."""
        found = self.overrides.get(symbol.key) or self.overrides.get((symbol.syntax, None))
        instance, root = symbol.scope.instance, self.modules.root.instance
        while isinstance(found, Symbol) and instance.outer:
            # TLC would apply these substitutions to the replacement as well.
            for declared in instance.declarations:
                if declared.scope.module in root.scopes and declared.name in instance.substitutions:
                    what = f"an override of `{symbol.syntax.text}` under `WITH {declared.name} <-`"
                    refuse(symbol.syntax.span, what, "change the definition itself")
            instance = instance.outer.instance
        return found or symbol

    def _member(self, symbol: Symbol, args: Sequence[Syntax], name: Syntax, scope: Scope) -> Symbol:
        """Return the definition `name` of a named instance, as in `I(args)!name`."""
        _check_arity(symbol, len(args), name.span)
        *parameters, statement = symbol.syntax.children
        outer = symbol.scope.child(scope.calls) if args else symbol.scope
        for parameter, arg in zip(parameters, args, strict=True):
            arity = len(parameter.children)
            outer.names[parameter.text] = substitute(parameter.text, arg, scope, arity)
        if (statement, outer) not in self._instances:
            inner = self.modules.instantiate(statement, outer, f"{symbol.name}_")
            self._instances[statement, outer] = inner, definitions(inner, copies_all=True)
        inner, members = self._instances[statement, outer]
        if name.text not in members and scopes.is_library(inner.module.span):
            found = inner.lookup(name)  # Some releases export it, or else it is missing.
            if isinstance(found, Symbol):
                return found
        if name.text not in members:
            problem = f"the module `{inner.module.text}` does not export `{name.text}`"
            reject_module(name.span, problem, "name one of its definitions that is not LOCAL")
        return members[name.text]

    def use(
        self,
        found: Symbol | Binding,
        args: Sequence[Syntax],
        caller: Scope,
        at: Syntax,
        scope: Scope,
    ) -> Node:
        """Return `found`, which `caller` named, applied to `args`, which are in `scope`."""
        span = at.span
        _check_arity(found, len(args), span)
        if isinstance(found, Binding):
            return Node("ref", span, target=found)
        match found.kind:
            case "variable":
                return Node("variable", span, value=found.name)
            case "built-in":
                return self._built_in(found.name, args, span, scope)
            case "refused":
                refuse(span, f"`{at.spelling or found.name}`", _OVERRIDE)
            case "instance":
                fix = f"name one of its definitions, as in `{found.name}!Spec`"
                reject_module(span, f"the instance `{found.name}` is not an expression", fix)
            case "constant" if found.syntax.kind == "name":
                fix = f"add `CONSTANT {found.name} {'<-' if args else '='} ...` to the cfg"
                reject_config(found.syntax.span, f"the constant `{found.name}` has no value", fix)
            case _ if args:
                return self._call_operator(found, args, span, caller, scope)
            case _:
                pass
        if self._is_lazy_function(found):
            patterns, domains = _split_bounds(found.syntax.children[:-1])
            name = patterns[0].text if len(patterns) == 1 else ""
            key = Binding(name or "key", "bound", span)
            sets = self._all(domains, found.scope)
            domain = Node("product", span, sets) if len(sets) > 1 else sets[0]  # pyright: ignore[reportGeneralTypeIssues]
            body = self._call_function(found, Node("ref", span, target=key), span, caller)
            return Node("function", span, (domain, body), (key,))
        return Node("ref", span, target=self._binding(found, span))

    def _binding(self, symbol: Symbol, span: Span) -> Binding:
        """Return the binding of a definition without parameters, resolved at its first use."""
        syntax, scope = identity = symbol.syntax, symbol.scope
        if identity in self._shared:
            what = f"`{symbol.name}`, which depends on itself"
            return self._shared[identity] or refuse(span, what, "use a recursive operator")
        body = syntax.children[-1]
        if syntax.kind == "function_definition":
            body = Syntax("function_literal", syntax.span, syntax.children)
        self._shared[identity] = None
        try:
            value = self.resolve(body, scope)
        finally:
            del self._shared[identity]
        kind = "definition" if scope.is_closed else "let"
        kind = "constant" if symbol.kind == "constant" else kind
        binding = Binding(symbol.name, kind, syntax.span, value, comment=syntax.comment)
        # Each use of an empty collection may have another type.
        elements = value.args[0] if value.op == "function" else value
        if elements.args or elements.op not in {"set", "tuple"}:
            self._shared[identity] = binding
        return binding

    def _call_operator(
        self, symbol: Symbol, args: Sequence[Syntax], span: Span, caller: Scope, scope: Scope
    ) -> Node:
        """Return a `call` with a new copy of the body, or a `recur` from inside that body."""
        *declared, body = symbol.syntax.children
        is_first_order = not any(parameter.children for parameter in declared)
        if target := caller.calls.get((symbol.syntax, symbol.scope)):
            values = []
            for name, arg in zip(declared, args, strict=True):
                given = self._bodies[target].names[name.text]
                if not name.children:
                    values.append(arg)
                elif not _denotes(arg, scope, given):
                    what = "recursion that changes an operator argument"
                    refuse(arg.span, what, f"pass `{name.text}` on, and what changes as a value")
            self._recursive.add(target)
            return Node("recur", span, self._all(values, scope), target=target)
        target, inner = _enter(symbol, caller, is_first_order)
        self._bodies[target] = inner
        parameters = []
        for name, arg in zip(declared, args, strict=True):
            if name.children:
                inner.names[name.text] = substitute(name.text, arg, scope, len(name.children))
            else:
                parameter = Binding(name.text, "parameter", name.span, self.resolve(arg, scope))
                parameters.append(_introduce(parameter, inner))
        return self._call(target, parameters, self.resolve(body, inner), span)

    def _call(self, target: Binding, parameters: list[Binding], body: Node, span: Span) -> Node:
        """Return a `call`.  In a recursion, the arguments are only the parameters' first values."""
        if target in self._recursive:
            for parameter in parameters:
                parameter.initial, parameter.value = parameter.value, None
        return Node("call", span, (body,), tuple(parameters), target=target)

    def _is_lazy_function(self, symbol: Symbol) -> bool:
        """Check for a function definition that is recursive, or has an infinite domain."""
        if symbol.syntax.kind != "function_definition":
            return False
        *bounds, body = symbol.syntax.children
        if any(node.kind == "name" and node.text == symbol.syntax.text for node in body.walk()):
            return True
        return any(
            _is_infinite(self.resolve(bound.children[-1], symbol.scope), set()) for bound in bounds
        )

    def _call_function(self, symbol: Symbol, key: Node, span: Span, caller: Scope) -> Node:
        """Return the application of a lazy function as a `call` or a `recur`."""
        patterns, domains = _split_bounds(symbol.syntax.children[:-1])
        args = _components(key, len(patterns)) if len(patterns) > 1 else (key,)
        if target := caller.calls.get((symbol.syntax, symbol.scope)):
            self._recursive.add(target)
            return Node("recur", span, args, target=target)
        target, inner = _enter(symbol, caller, True)
        parameters, tests = list[Binding](), list[Node]()
        for pattern, domain, arg in zip(patterns, domains, args, strict=True):
            parameters.append(Binding(pattern.text or "key", "parameter", pattern.span, arg))
            ref = Node("ref", pattern.span, target=parameters[-1])
            tests.append(Node("in", domain.span, (ref, self.resolve(domain, symbol.scope))))
            if not (parts := pattern.children):
                _introduce(parameters[-1], inner)
            for part, value in zip(parts, _components(ref, len(parts)), strict=True):
                _introduce(Binding(part.text, "let", part.span, value), inner)
        test = Node("and", target.span, tuple(tests)) if len(tests) > 1 else tests[0]
        outside = Node("fail", target.span, value=f"{symbol.name} is applied outside its domain")
        body = self.resolve(symbol.syntax.children[-1], inner)
        return self._call(target, parameters, Node("if", target.span, (test, body, outside)), span)

    def _built_in(self, op: str, args: Sequence[Syntax], span: Span, scope: Scope) -> Node:
        true = Node("literal", span, value=True)
        match op:
            case "PrintT":
                return true
            case "Print" | "TLCEval":
                return self.resolve(args[-1], scope)
            case "Assert":
                message = args[-1].text if args[-1].kind == "string" else "an assertion failed"
                node = Node("fail", span, value=message)
                return Node("if", span, (self.resolve(args[0], scope), true, node))
            case "SelectSeq":
                body, binders = self._apply_to_bound(args[1], ["item"], scope)
                return Node(op, span, (self.resolve(args[0], scope), body), binders)
            case "fold":
                body, binders = self._apply_to_bound(args[0], ["result", "item"], scope)
                return Node(op, span, (*self._all([args[2], args[1]], scope), body), binders)
            case _:
                operands = self._all(args, scope)
        match op, operands:  # pyright: ignore[reportMatchNotExhaustive]
            case r"\neq" | r"\notin", _:
                return Node("not", span, (Node("=" if op == r"\neq" else "in", span, operands),))
            case "ENABLED", _:
                return _enabling(op, span, operands, scope)
            case "Head", _:
                return Node("apply", span, (*operands, Node("literal", span, value=1)))
            case "negate", [Node(op="literal", value=number)] if type(number) is int:
                return Node("literal", span, value=-number)
        return Node(op, span, operands)

    def _apply_to_bound(
        self, operator: Syntax, names: list[str], scope: Scope
    ) -> tuple[Node, tuple[Binding, ...]]:
        """Return an operator applied to new bound names, and those names."""
        inner = scope.child()
        args = tuple(Syntax("name", operator.span, text=name) for name in names)
        if operator.kind == "lambda" and len(operator.children) == len(names) + 1:
            args, body = operator.children[:-1], operator.children[-1]
        else:
            inner.names["operator"] = substitute("operator", operator, scope, len(args))
            body = Syntax("name", operator.span, args, "operator")
        binders = tuple(_bind(arg, inner) for arg in args)
        return self.resolve(body, inner), binders


def _enabling(op: str, span: Span, args: tuple[Node, ...], scope: Scope) -> Node:
    """Return an ENABLED, WF or SF node, whose meaning depends on where it is written."""
    variables, declarations = tuple(scope.instance.variables), set[Span]()
    while scope.parent and scope is not scope.instance.scopes.get(scope.module):
        for found in scope.names.values():
            declarations.add(found.span if isinstance(found, Binding) else found.syntax.span)
        scope = scope.parent
    return Node(op, span, args, fields=variables, outer_names=frozenset(declarations))


def _marked(node: Node, name: Syntax, scope: Scope) -> Node:
    """Return the node of a name, with the variables of instances that the name denotes."""
    found = scope.lookup(name) if name.kind == "name" else None
    if not isinstance(found, Symbol):
        return node
    if found.kind == "alias":
        node = _marked(node, found.syntax, found.scope)
    if not found.stands_for:
        return node
    return replace(node, stands_for=(found.stands_for, *node.stands_for))


def _check_arity(found: Symbol | Binding, count: int, span: Span) -> None:
    arity = found.arity if isinstance(found, Symbol) else 0
    if arity not in {None, count}:
        noun = "argument" if arity == 1 else "arguments"
        problem = f"`{found.name or 'LAMBDA'}` takes {arity} {noun}"
        reject_module(span, f"{problem}, not {count}", "pass one argument for each parameter")


def _denotes(arg: Syntax, scope: Scope, operator: Symbol | Binding) -> bool:
    """Check that an argument names this operator, directly or through other parameters."""
    found = scope.lookup(arg) if arg.kind == "name" and not arg.children else None
    if found is not operator and isinstance(found, Symbol) and found.kind == "alias":
        return _denotes(found.syntax, found.scope, operator)
    return found is operator


def _enter(symbol: Symbol, caller: Scope, is_first_order: bool) -> tuple[Binding, Scope]:
    """Return the binding for one call of an operator, and the scope of its body."""
    syntax, scope = identity = symbol.syntax, symbol.scope
    origin = identity if is_first_order and scope.is_closed and symbol.name else None
    target = Binding(symbol.name, "operator", syntax.span, comment=syntax.comment, origin=origin)
    return target, scope.child({**caller.calls, identity: target})


def _split_bounds(bounds: Sequence[Syntax]) -> tuple[list[Syntax], list[Syntax]]:
    """Return each bound name or tuple, and the set of each."""
    patterns = [pattern for bound in bounds for pattern in bound.children[:-1]]
    return patterns, [bound.children[-1] for bound in bounds for _ in bound.children[:-1]]


def _introduce(binding: Binding, scope: Scope) -> Binding:
    if scope.names.setdefault(binding.name, binding) is not binding:
        reject_module(binding.span, f"`{binding.name}` is bound twice", "rename one of the two")
    return binding


def _bind(pattern: Syntax, scope: Scope) -> Binding:
    if parts := tuple(_bind(part, scope) for part in pattern.children):
        return Binding("key", "bound", pattern.span, parts=parts)
    return _introduce(Binding(pattern.text, "bound", pattern.span), scope)


def _components(key: Node, count: int) -> tuple[Node, ...]:
    """Return the items of a key that must be a tuple of `count` items."""
    span = key.span
    if key.op == "tuple":
        if len(key.args) != count:
            reject_module(span, f"the function takes {count} arguments", "pass that many")
        return key.args
    whole = key.target if key.op == "ref" else Binding("key", "let", span, key)
    return tuple(
        Node("apply", span, (Node("ref", span, target=whole), Node("literal", span, value=index)))
        for index in range(1, count + 1)
    )


def _is_infinite(node: Node, seen: set[Node]) -> bool:
    if node in seen:
        return False
    seen.add(node)
    match node.op:
        case "ref" if node.target and node.target.value:
            return _is_infinite(node.target.value, seen)
        case "call" | "difference" | "filter":
            return _is_infinite(node.args[0], seen)
        case "union" | "product" | "SUBSET" | "function_set" | "record_set":
            return any(_is_infinite(arg, seen) for arg in node.args)
        case _:
            return node.op in {"Nat", "Int", "STRING", "Seq"}


def _subexpression(found: Symbol | Binding, step: Syntax) -> Symbol:
    """Return `Def!1`, `Def!label` or `Def!:`, unless it is below a binder or a LET."""
    if isinstance(found, Symbol) and found.kind == "definition" and not step.children:
        *parameters, body = found.syntax.children
        while body.kind == "parentheses":
            body = body.children[0]
        operands = body.children if body.kind in {"name", *_PLAIN} else ()
        if body.spelling and len(operands) > _INFIX_OPERANDS:
            operands = ()  # A chain of one infix operator was flattened.
        choices = {":": body} | {str(index): part for index, part in enumerate(operands, 1)}
        stack = [body]
        while stack:
            if (node := stack.pop()).kind == "label":
                choices[node.text] = node.children[-1]
            elif node.kind in {"name", "parentheses", *_PLAIN}:
                stack += node.children
        if step.text in choices and found.syntax.kind != "function_definition":
            syntax = replace(found.syntax, children=(*parameters, choices[step.text]), comment="")
            name = f"{found.name}_{step.text}".removesuffix("_:")
            return replace(found, name=name, syntax=syntax, key=None)
    return refuse(step.span, "this name of a subexpression", "give it a definition of its own")
