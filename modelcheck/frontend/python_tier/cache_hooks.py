"""An AST rewrite that routes the caching decorators of `functools` through a `CacheMonitor`.

@lru_cache(8)    ->    @__caches__.decorator(lru_cache)(8)
"""

from __future__ import annotations

import ast

from modelcheck.frontend.python_tier.effects import last_name
from modelcheck.frontend.python_tier.instrumentation import instrument, instrumentation
from modelcheck.frontend.syntax.canonical_iteration import Instrumentation
from modelcheck.runtime.caches import CACHE_NAMES, CacheMonitor
from modelcheck.runtime.control import StepControl


def instrumentation_with_caches(control: StepControl, caches: CacheMonitor) -> Instrumentation:
    """Return the Python tier's rewrite.  Outside the spec's folder, it changes only caches."""
    hooks = {"__caches__": caches}
    external = Instrumentation(_hook_caches, hooks)
    return Instrumentation(_instrument_all, {**instrumentation(control).globals, **hooks}, external)


def _instrument_all(tree: ast.Module) -> ast.Module:
    return _hook_caches(instrument(tree))


def _hook_caches(tree: ast.Module) -> ast.Module:
    nodes = list(ast.walk(tree))
    aliases = (e.asname for e in nodes if isinstance(e, ast.alias) and e.name in CACHE_NAMES)
    names = CACHE_NAMES.union(aliases)

    def hooked(node: ast.expr) -> ast.expr:
        if isinstance(node, ast.Call) or last_name(node) not in names:
            return node
        hook = ast.Attribute(ast.Name("__caches__", ast.Load()), "decorator", ast.Load())
        return ast.fix_missing_locations(ast.copy_location(ast.Call(hook, [node], []), node))

    for node in nodes:
        if isinstance(node, ast.Call):
            node.func = hooked(node.func)
        elif isinstance(node, ast.Assign):
            node.value = hooked(node.value)
        elif isinstance(node, ast.FunctionDef):
            node.decorator_list = [*map(hooked, node.decorator_list)]
    return tree
