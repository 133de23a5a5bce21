"""An AST rewrite that routes set iteration and loops through a `StepControl`.

    for p in self.up:                 for p in __control__.loop(self.up):
        first = min(xs, key=f)            __control__.tick()
                                          first = __control__.callee(min)(xs, key=f)

The hooks leave every object other than a set unchanged, so the rewrite needs no types.
"""

from __future__ import annotations

import ast
from typing import Final, TypeVar

from modelcheck.frontend.python_tier.effects import EffectAnalysis
from modelcheck.frontend.syntax.canonical_iteration import INJECTED_GLOBALS, Instrumentation
from modelcheck.runtime.control import CONSUMER_NAMES, StepControl

_N = TypeVar("_N", bound=ast.AST)

_CONTROL: Final = "__control__"
_ORDER_INDEPENDENT: Final = frozenset({"all", "any", "set", "frozenset", "oneof", "the"})
_COMPARING: Final = frozenset({"sorted", "min", "max", "sum"})
_NEVER_SETS: Final = (ast.Constant, ast.List, ast.Tuple, ast.ListComp, ast.GeneratorExp)


def instrumentation(control: StepControl) -> Instrumentation:
    """Return the rewrite, with the globals that bind it to `control`."""
    return Instrumentation(instrument, {**INJECTED_GLOBALS, _CONTROL: control})


def instrument(tree: _N) -> _N:
    """Rewrite `tree` in place, preserving source positions."""
    nodes = list(ast.walk(tree))  # a parent precedes its children
    consumers = CONSUMER_NAMES | {
        each.asname
        for each in nodes
        if isinstance(each, ast.alias) and each.asname and each.name in CONSUMER_NAMES
    }
    annotations = {
        inner
        for each in nodes
        for annotation in (getattr(each, "annotation", None), getattr(each, "returns", None))
        if annotation is not None
        for inner in ast.walk(annotation)
    }
    effects = EffectAnalysis(nodes)
    pure = {
        each
        for each in nodes
        if isinstance(each, ast.ListComp | ast.SetComp | ast.GeneratorExp)
        and not effects.has_effect(each, set())
    }
    unordered: set[ast.expr] = set()
    for node in nodes:
        match node:
            case _ if node in annotations:
                pass
            case ast.For():
                node.iter = _ordered("loop", node.iter)
                node.body.insert(
                    0, ast.copy_location(ast.Expr(_hook("tick", node.iter)), node.iter)
                )
            case ast.While(test=test):
                both = ast.BoolOp(ast.And(), [_hook("tick", test), test])
                node.test = ast.copy_location(both, test)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                is_unordered = node in unordered or isinstance(node, ast.SetComp)
                hook = "any_order" if is_unordered and node in pure else "in_order"
                for each in node.generators:
                    each.iter = _ordered(hook, each.iter)
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)):
                is_keyed = any(each.arg in {"key", None} for each in node.keywords)
                if name in _ORDER_INDEPENDENT or (name in _COMPARING and not is_keyed):
                    unordered.update(node.args[:1])
                if name in consumers and not (name == "pop" and node.args):
                    node.func = _hook("callee", node.func, node.func)
            case (
                ast.Starred(ctx=ast.Load())
                | ast.YieldFrom()
                | ast.AugAssign(op=ast.Add())
                | ast.Assign(targets=[ast.Tuple() | ast.List() | ast.Subscript(slice=ast.Slice())])
            ):
                node.value = _ordered("in_order", node.value)
            case _:
                pass
    return tree


def _ordered(hook: str, iterable: ast.expr) -> ast.expr:
    return iterable if isinstance(iterable, _NEVER_SETS) else _hook(hook, iterable, iterable)


def _hook(name: str, location: ast.expr, *arguments: ast.expr) -> ast.expr:
    control = ast.copy_location(ast.Name(_CONTROL, ast.Load()), location)
    method = ast.copy_location(ast.Attribute(control, name, ast.Load()), location)
    return ast.copy_location(ast.Call(method, [*arguments], []), location)
