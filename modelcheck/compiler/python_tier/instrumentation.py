"""An AST rewrite that routes set iteration, loops, entries and caches through the checker.

    @lru_cache(8)                     @__caches__.decorator(lru_cache)(8)
    for p in self.up:                 for p in __control__.loop(self.up):
        first = min(xs, key=f)            __control__.tick()
                                          first = __control__.callee(min)(xs, key=f)
    k in self.f                       k in (__control__.view_of_field(self, "f") if ... else self.f)

The hooks leave every other object unchanged, so the rewrite needs no types.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Mapping, Sequence
from typing import Final, TypeVar

from modelcheck.compiler.python_tier.branch_probes import add_probes, find_branching_nodes
from modelcheck.compiler.python_tier.effects import EffectAnalysis, find_searches, last_name
from modelcheck.lang.lazy_choices import defer_subsets
from modelcheck.loader.syntax import canonical_iteration
from modelcheck.loader.syntax.line_probes import add_line_probes
from modelcheck.loader.syntax.traversal import (
    has_starred,
    is_name,
    module_classes,
    named_assignments,
    of_type,
    walk,
)
from modelcheck.tier_runtime.caches import CACHE_NAMES, CacheMonitor
from modelcheck.tier_runtime.control import CONSUMER_NAMES, CONTROL_NAME, Unpacking
from modelcheck.tier_runtime.structure import PyObject

_N = TypeVar("_N", bound=ast.AST)

_CACHES: Final = "__caches__"
_ORDER_INDEPENDENT: Final = frozenset({"all", "any", "set", "frozenset", "oneof", "the"})
_COMPARING: Final = frozenset({"sorted", "min", "max", "sum"})
_NEVER_SETS: Final = (ast.Constant, ast.List, ast.Tuple, ast.ListComp, ast.GeneratorExp)
_SEQUENCE_MAKERS: Final = frozenset({"range", "list", "tuple", "sorted", "enumerate", "zip"})
_TUPLE_YIELDERS: Final = frozenset({"items", "enumerate", "zip", "product", "combinations"})
_VALUE: Final = "__value__"
_VIEW_METHODS: Final = {
    **dict.fromkeys(("add", "update", "discard", "remove", "append"), 1),
    **dict.fromkeys(("get", "pop"), 2),
}
"""The methods that a view may record, each with its greatest number of arguments."""


def instrumentation(caches: CacheMonitor) -> canonical_iteration.Instrumentation:
    """Return the rewrite and its globals.  Outside the spec's folder, it changes only caches."""
    hooks = {**canonical_iteration.INJECTED_GLOBALS, CONTROL_NAME: caches.control, _CACHES: caches}
    external = canonical_iteration.Instrumentation(_hook_caches, {_CACHES: caches})
    return canonical_iteration.Instrumentation(_instrument_all, hooks, external)


def _instrument_all(tree: ast.Module) -> ast.Module:
    # The other rewrites must not see the probes, and their own conditions need none.
    branching = [*find_branching_nodes(tree)]
    add_line_probes(_hook_caches(instrument(tree)))
    add_probes(branching)
    _watch_defaults(tree)
    return tree


def _watch_defaults(tree: ast.Module) -> None:
    """Put class-level assignments, and those of the globals in them, under `watch_default`."""
    owners: dict[str, list[str]] = {}
    for cls in module_classes(tree):
        for index, statement in enumerate(cls.body):
            if isinstance(statement, ast.Assign | ast.AnnAssign) and statement.value:
                for node in walk(statement.value):
                    owners.setdefault(last_name(node), []).append(cls.name)
                cls.body[index] = _watched(statement, [cls.name])
    for statement, target, _ in [*named_assignments(tree.body)]:
        if target.id in owners and statement in tree.body:
            tree.body[tree.body.index(statement)] = _watched(statement, owners[target.id])


def _watched(statement: ast.stmt, owners: list[str]) -> ast.stmt:
    if not of_type(walk(statement), ast.Call):
        return statement
    (block,) = _template(f"with {CONTROL_NAME}.watch_default({owners!r}): pass", statement)
    block.body = [statement]
    return block


def _with_aliases(names: Collection[str], nodes: Sequence[ast.AST]) -> set[str]:
    imports = (node for node in nodes if isinstance(node, ast.alias) and node.name in names)
    return {*names, *(alias.asname for alias in imports if alias.asname)}


def _hook_caches(tree: ast.Module) -> ast.Module:
    nodes = walk(tree)
    names = _with_aliases(CACHE_NAMES, nodes)

    def hooked(node: ast.expr) -> ast.expr:
        if isinstance(node, ast.Call) or last_name(node) not in names:
            return node
        hook = ast.Attribute(ast.Name(_CACHES, ast.Load()), "decorator", ast.Load())
        return ast.fix_missing_locations(ast.copy_location(ast.Call(hook, [node], []), node))

    for node in nodes:
        if isinstance(node, ast.Call):
            node.func = hooked(node.func)
            if last_name(node.func) == "partial":
                node.args[:1] = map(hooked, node.args[:1])
        elif isinstance(node, ast.Assign):
            node.value = hooked(node.value)
        elif isinstance(node, ast.FunctionDef):
            node.decorator_list = [*map(hooked, node.decorator_list)]
    return tree


def instrument(tree: _N) -> _N:
    """Rewrite `tree` in place, preserving source positions."""
    nodes = walk(tree)
    consumers = _with_aliases(CONSUMER_NAMES, nodes)
    annotated = (getattr(x, part, None) for x in nodes for part in ("annotation", "returns"))
    annotations = set(walk(*filter(None, annotated)))
    effects = EffectAnalysis(nodes)
    pure = {
        comprehension
        for comprehension in nodes
        if isinstance(comprehension, ast.ListComp | ast.SetComp | ast.GeneratorExp)
        and not effects.has_effect(comprehension, set())
    }
    _rewrite_searches(find_searches(effects), nodes)
    unordered: set[ast.expr] = set()
    for node in walk(tree):  # a parent precedes its children
        defer_subsets(node)
        match node:
            case ast.Compare(ops=operators, comparators=operands):
                for index, right in enumerate(operands):
                    is_identity_test = isinstance(operators[index], ast.Is | ast.IsNot)
                    if is_identity_test and not isinstance(right, ast.Constant):
                        operands[index] = _hook("identity_operand", right, right)
            case _ if node in annotations:
                pass
            case ast.For():
                node.iter = _iterable("loop", node)
                node.body.insert(
                    0, ast.copy_location(ast.Expr(_hook("tick", node.iter)), node.iter)
                )
            case ast.While(test=test):
                both = ast.BoolOp(ast.And(), [_hook("tick", test), test])
                node.test = ast.copy_location(both, test)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                is_unordered = node in unordered or isinstance(node, ast.SetComp)
                hook = "any_order" if is_unordered and node in pure else "in_order"
                for generator in node.generators:
                    generator.iter = _iterable(hook, generator)
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)):
                is_keyed = any(keyword.arg in {"key", None} for keyword in node.keywords)
                if name in _ORDER_INDEPENDENT or (name in _COMPARING and not is_keyed):
                    unordered.update(node.args[:1])
                if name in consumers and not (name == "pop" and node.args):
                    node.func = _hook("callee", node.func, node.func)
            case ast.Starred(ctx=ast.Load()) | ast.YieldFrom() | ast.AugAssign(op=ast.Add()):
                node.value = _ordered("in_order", node.value)
            case _:
                pass
    _StatementRewriter().visit(tree)
    for node in walk(tree):
        if node not in annotations:
            _offer_view(node)
    return tree


def _offer_view(node: ast.AST) -> None:
    """Let a view replace the container that `node` consumes at once, so that none can escape."""
    match node:
        case ast.Subscript():
            node.value = _viewed(node.value)
        case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[container]):
            node.comparators = [_viewed(container)]
        case ast.Call(func=ast.Name(id="len"), args=[container], keywords=[]):
            node.args = [_viewed(container, f" and len is {CONTROL_NAME}.len")]
        case ast.Call(func=method, args=[_, *_] as args, keywords=[]):
            if (
                isinstance(method, ast.Call)
                and ast.unparse(method.func) == f"{CONTROL_NAME}.callee"
            ):
                (method,) = method.args
            is_plain = not has_starred(args)
            if is_plain and isinstance(method, ast.Attribute):
                is_listed = len(args) <= _VIEW_METHODS.get(method.attr, 0)
                method.value = _viewed(method.value) if is_listed else method.value
        case _:
            pass


def _viewed(node: ast.expr, condition: str = "") -> ast.expr:
    """Return an expression for a view of `self.f` or `self.part.f`; leave any other as it is."""
    if not isinstance(node, ast.Attribute) or node.attr.startswith("__"):  # It may be mangled.
        return node
    root = node.value
    while isinstance(root, ast.Attribute):
        root = root.value
    if not is_name(root, "self"):
        return node
    hook, owner = f"{CONTROL_NAME}.view_of_field", ast.unparse(node.value)
    choice = _template(f"{hook}({owner}, {node.attr!r}) if {hook}{condition} else 0", node)[0].value
    choice.orelse = node
    return choice


def _rewrite_searches(searches: Mapping[ast.AST, bool], nodes: Sequence[ast.AST]) -> None:
    """Route the searches among `nodes`, and the loops in those, through `StepControl.search`."""
    inner = {x: v for k, v in searches.items() for x in of_type(walk(k), ast.For)}
    looks_up = {**searches, **inner}
    # `rewrite_search` needs inner searches first.
    for node in reversed(nodes):
        if node in looks_up and any(map(_may_be_unordered, canonical_iteration.own_loops(node))):
            hook = f"{CONTROL_NAME}.search(ITERABLE, {looks_up[node]})"
            canonical_iteration.rewrite_search(node, lambda _, hook=hook: hook)


class _StatementRewriter(ast.NodeTransformer):
    """Orders the sets that are unpacked."""

    def visit_Assign(self, node: ast.Assign) -> ast.AST | list[ast.stmt]:
        self.generic_visit(node)
        if len(node.targets) == 1:
            node.value = _assigned(node.targets[0], node.value)
            return node
        if not any(isinstance(part, ast.Tuple | ast.List) for part in node.targets):
            return node
        statements = _template(f"{_VALUE} = {_VALUE}\n" * (len(node.targets) + 1), node)
        statements[0].value = node.value
        for statement, target in zip(statements[1:], node.targets, strict=True):
            statement.targets, statement.value = [target], _assigned(target, statement.value)
        return statements


def _may_be_unordered(loop: ast.For | ast.comprehension) -> bool:
    match loop.iter:
        case ast.Call(func=ast.Name(id=name)):
            return name not in _SEQUENCE_MAKERS
        case _:
            return not isinstance(loop.iter, _NEVER_SETS)


def _iterable(hook: str, loop: ast.For | ast.comprehension) -> ast.expr:
    """Return the iterable of a loop in order, with the items ordered that its target unpacks."""
    source, unpacking = loop.iter, _unpacking(loop.target)
    result = _ordered(hook, source)
    has_tuples = isinstance(source, ast.Call) and last_name(source) in _TUPLE_YIELDERS
    if unpacking is None or (has_tuples and not unpacking):
        return result
    return _hook("unpack_each", source, result, _constant(unpacking, source))


def _assigned(target: ast.expr, value: ast.expr) -> ast.expr:
    unpacking = _unpacking(target)
    if unpacking:
        return _hook("unpack", value, value, _constant(unpacking, value))
    is_slice = isinstance(target, ast.Subscript) and isinstance(target.slice, ast.Slice)
    return _ordered("in_order", value) if is_slice or unpacking is not None else value


def _unpacking(target: ast.expr) -> Unpacking | None:
    """Return the nested targets of a target, or `None` if it does not unpack."""
    if not isinstance(target, ast.Tuple | ast.List):
        return None
    items = target.elts
    star = next((n for n, item in enumerate(items) if isinstance(item, ast.Starred)), len(items))
    return tuple(
        (n if n < star else n - len(items), inner)
        for n, item in enumerate(items)
        if (inner := _unpacking(item)) is not None
    )


def _constant(value: object, location: ast.AST) -> ast.expr:
    return _template(repr(value), location)[0].value


def _template(text: str, location: ast.AST) -> list[PyObject]:
    """Parse statements, and put all their nodes at `location`."""
    module = ast.parse(text)
    for node in walk(module):
        ast.copy_location(node, location)
    return module.body


def _ordered(hook: str, iterable: ast.expr) -> ast.expr:
    return iterable if isinstance(iterable, _NEVER_SETS) else _hook(hook, iterable, iterable)


def _hook(name: str, location: ast.expr, *arguments: ast.expr) -> ast.expr:
    control = ast.copy_location(ast.Name(CONTROL_NAME, ast.Load()), location)
    method = ast.copy_location(ast.Attribute(control, name, ast.Load()), location)
    return ast.copy_location(ast.Call(method, [*arguments], []), location)
