"""Turn a `for` that yields into a `while` whose position is an ordinary local.

A frame cannot hold an iterator, so flattening calls `flatten_for` where `needs_while` says so.

    for i in range(3):            _next = 0
        yield "send"              while _next < 3:
        self.count += i     ->        i = _next
                                      _next = _next + 1
                                      Suspend('send')
                                      self.count += i

The position determines the remaining items. Its form depends on the iterable:

- `range(stop)` or `range(start, stop)` with a constant `stop`: the *next* value.
- Another constant: an *index*. The expression is evaluated again in each step.
- A snapshot, such as `list(self.jobs)` or a slice, which no other code can change: the *rest* of
  the items, as a tuple.
- Anything else, such as `self.jobs`, is a live collection, which another process may change while
  the loop waits: an *index* into its current items, as in CPython's iterator of a list. A dict, set
  or deque must not change, so its keys are saved and compared after each iteration.

An iterator cannot be read a second time. So in the last case, a generator expression and a call of
a generator or of a library's function are rejected. An iterator in a variable is not seen here.

If a dict, set or deque has another size at the next iteration, the loop raises `RuntimeError`, as
in CPython. Other members at the same size, or in another class, are an evaluation error. A change
that has been undone by then is not noticed. It is also an evaluation error to loop over an
iterator, or over an object whose `__iter__` changes it or raises after the first item.

`reversed(xs)`, also within `enumerate`, starts at the last index of a list and sees its changes.
Any change to the members of a reversed dict or deque is an evaluation error.
"""

from __future__ import annotations

import ast
from collections.abc import Collection
from dataclasses import replace
from typing import Final, Literal

from modelcheck.ir.collection_methods import VIEW_METHODS
from modelcheck.lang.processes import Slot
from modelcheck.loader.syntax.processes import unwinding
from modelcheck.loader.syntax.processes.calls import has_star
from modelcheck.loader.syntax.processes.context import Flattener, Scope
from modelcheck.loader.syntax.processes.generators import free_names, has_yield
from modelcheck.loader.syntax.processes.hoisting import Hoister, eager_nodes
from modelcheck.loader.syntax.processes.objects import Objects, Sources
from modelcheck.loader.syntax.processes.templates import clone, edited
from modelcheck.loader.syntax.traversal import (
    attribute_chain,
    bound_names,
    child_nodes,
    is_name,
    of_type,
    substitute,
    unqualified_name,
    walk,
    without_subscript,
)
from modelcheck.source.frozen import frozen

_SNAPSHOTS: Final = ("range", "tuple", "list", "sorted")
_ADAPTERS: Final = ("zip", "enumerate", "reversed")
_VIEWS: Final = VIEW_METHODS
_PURE: Final = (*_SNAPSHOTS, *_ADAPTERS, "len", "min", "max")
_COPIERS: Final = frozenset({*_SNAPSHOTS, "set", "frozenset", "len", "min", "max", "isinstance"})
_OPERATORS: Final = {"mult": "mul", "div": "truediv", "matmult": "matmul"}
_DISPLAYS: Final = (ast.List, ast.Set, ast.Dict, ast.ListComp, ast.SetComp, ast.DictComp)
_READS: Final = (ast.Attribute, ast.Subscript, ast.BinOp, ast.Compare, ast.comprehension, ast.List)


@frozen
class _Reversal:
    """A loop backwards over `items`; `template` formats its target's value from an item."""

    items: ast.expr
    template: str


def needs_while(process: Flattener, node: ast.For, scope: Scope) -> bool:
    """Return whether a `for` yields, or has a `try` or a call that can then be flattened."""
    if has_yield(edited(node, iter=None)):
        return True
    if scope.kept or not _Iterables(process.objects, process.sources).is_snapshot(node.iter):
        return False
    nodes = (part for statement in node.body for part in eager_nodes(statement))
    parts = of_type(nodes, ast.Try, ast.Call)
    return any(unwinding.has_jump(process, part, scope) for part in parts)


def flatten_for(process: Flattener, node: ast.For, scope: Scope) -> list[ast.stmt]:
    """Return a `while` that saves the position of a `for` in a hidden local."""
    module, line, items = process.module, node.lineno, node.iter
    iterables = _Iterables(process.objects, process.sources)
    hoister = process.hoister(line, {*bound_names(walk(node))}, scope)
    # Each case gives four templates: the setup, the test, the start of an iteration, and all
    # possible positions (only for a constant). In them, `#` is the position, `$0` and `$1` are the
    # `parts`, and `$2` is the target. `values` are the items, if they are constant.
    checks: list[ast.stmt] = []
    kind: Literal["next", "index", "rest"]
    values: ast.expr | None = items if iterables.is_constant(items) else None
    match items:
        case _ if not iterables.is_snapshot(items) and (backwards := iterables.reversal(items)):
            view, collection = _live_items(process, node, backwards.items, hoister, scope)
            # CPython starts at the last index, and stops as soon as its index is beyond the list.
            size = hoister.save(module.expression(line, "$len($list($reversed($0)))", view))
            checks = _change_checks(process, collection, hoister, scope, is_reversed=True)
            item = backwards.template.format("$list($0)[$1 - 1 - #]")
            kind, parts, values = "index", (view, size), None
            templates = "# = 0", "0 < $1 - # <= $len($0)", f"$2 = {item}; # = # + 1", ""
        case _ if not iterables.is_snapshot(items):
            view, collection = _live_items(process, node, items, hoister, scope)
            checks = _change_checks(process, collection, hoister, scope)
            kind, parts, values = "index", (view, collection), None
            templates = "# = 0", "# < $iteration_length($1)", "$2 = $list($0)[#]; # = # + 1", ""
        case ast.Call(ast.Name("range"), [*start, stop]) if (
            len(start) <= 1 and iterables.is_constant(stop) and not has_star(items)
        ):
            first = start[0] if start else module.expression(line, "0")
            kind, parts = "next", (first, stop)
            templates = "# = $0", "# < $1", "$2 = #; # = # + 1", "$range($0, $1 + 1)"
        case _ if values is not None:
            listed = ast.copy_location(module.expression(line, "$list($0)", items), items)
            is_list = isinstance(items, ast.Call) and is_name(items.func, "sorted")
            kind, parts = "index", (items if is_list else listed, items)
            templates = "# = 0", "# < $len($0)", "$2 = $0[#]; # = # + 1", "$range($len($0) + 1)"
            if isinstance(items, ast.Call) and iterables.is_builtin(items.func, _ADAPTERS):
                values = listed  # an iterator has no element type
        case _:
            if isinstance(items, ast.Tuple):  # its length must not be part of its type
                items = ast.copy_location(ast.List(items.elts, ast.Load()), items)
            saved = ast.copy_location(module.expression(line, "$tuple($0)", items), items)
            kind, parts = "rest", (saved, items)
            templates = "# = $0", "$len(#) > 0", "$2 = #[0]; # = #[1:]", ""
    state, target = _declare_position(process, node, kind, scope), getattr(node.target, "id", "")
    setup, test, advance, positions = (text.replace("#", state) for text in templates)
    if values is not None:
        # Finite types for the position and the target keep the frame small when it is compiled.
        process.bounds[state] = module.expression(line, f"$element_type({positions})", *parts)
        if target in process.single_stores:
            process.bounds[target] = module.expression(line, "$element_type($0)", values)
    loop = module.statement(line, f"while {test}: {advance}", *parts, node.target)
    if not isinstance(node.target, ast.Name):  # unpacking may raise
        loop.body[:1] = process.block(loop.body[:1], scope)
    inner = replace(scope, loops=(*scope.loops, process.slots[state]))
    loop.body += process.block(node.body, inner)
    loop.orelse = process.block(node.orelse, scope)
    # `ProcessGraph._loop` runs these after each iteration, even one that ends in `continue`.
    vars(loop)["checks"] = checks
    return [*process.block([*hoister.code, *module.statements(line, setup, *parts)], scope), loop]


def _declare_position(
    process: Flattener, node: ast.For, kind: Literal["next", "index", "rest"], scope: Scope
) -> str:
    """Declare the local for the position of a loop, and return its name."""
    state, target = process.module.fresh(f"_{kind}"), getattr(node.target, "id", "")
    name = process.slots[target].name if target in process.slots else "item"
    number = sum(slot.loop is not None for slot in process.slots.values())
    attribute, depth = f"{kind}{number}__{name}", len(scope.chain)
    process.slots[state] = Slot(attribute, name, depth, kind, vars(node)["site"])
    return state


def _live_items(
    process: Flattener, node: ast.For, iterable: ast.expr, hoister: Hoister, scope: Scope
) -> tuple[ast.expr, ast.expr]:
    """Return `iterable` with its collection pinned, and that collection.

    Like CPython's iterator of a list, the loop keeps only the collection and an index.
    """
    iterables, root = _Iterables(process.objects, process.sources), ast.Expr(clone(iterable))
    # Look through `enumerate(...)` and then through `.items()` and the like, to the collection.
    inner = root.value
    match inner:
        case ast.Call(
            callee, [items] | [items, ast.Constant()], [] | [ast.keyword(_, ast.Constant())]
        ) if iterables.is_builtin(callee, ["enumerate"]):
            inner = items
        case _:
            pass
    match inner:
        case ast.Call(ast.Attribute(table, name) as method, []) if (
            name in _VIEWS and not process.resolver.candidates(method, scope.callers[-1])
        ):
            inner = table
        case _:
            pass
    is_lazy = isinstance(inner, ast.GeneratorExp)
    if isinstance(inner, ast.Call):
        found = process.resolver.candidates(inner.func, scope.callers[-1])
        is_library = isinstance(process.program.resolve(inner.func, process.module), str)
        is_lazy = is_library or any(has_yield(callee.function.node) for callee in found)
    if is_lazy:
        text = vars(node)["text"]
        problem = f"a `for` that yields needs a collection, and `{text}` may be an iterator"
        process.module.reject(node.iter, problem, f"iterate over `tuple({text})`")
    collection = hoister.pin(hoister.value(inner), is_owner=True)
    substitute(root, {inner: collection})
    return root.value, collection


def _returns_copy(method: ast.FunctionDef, objects: Objects) -> bool:
    """Return whether the result of an operator certainly shares no container with an operand."""
    operands = {parameter.arg for parameter in method.args.args}
    for node in walk(*method.body):
        chain = attribute_chain(node)
        if (chain and chain[0] in operands) or isinstance(node, ast.GeneratorExp):
            parent = objects.parents[node]
            is_copied = isinstance(parent, ast.Call) and unqualified_name(parent.func) in _COPIERS
            if not (is_copied or isinstance(parent, _READS)):
                return False
    return not has_yield(method)


def _change_checks(
    process: Flattener,
    collection: ast.expr,
    hoister: Hoister,
    scope: Scope,
    *,
    is_reversed: bool = False,
) -> list[ast.stmt]:
    """Return the code that raises if a dict, set or deque has changed since the loop began."""
    module, line = process.module, collection.lineno
    members = "$iteration_keys($0)"
    before = hoister.save(module.expression(line, members, collection))
    resized, replaced = module.statements(
        line,
        f"if $len({members}) != $len($1): raise $RuntimeError('changed size during iteration')\n"
        f"if {members} != $1: raise $RuntimeError('changed during iteration: loop over a copy')",
        collection,
        before,
    )
    if is_reversed:  # whether CPython raises at the end depends on the class
        return [replaced]
    # What CPython does at the same size depends on how it was changed, so no handler sees that.
    return [*process.block([resized], scope), replaced]


@frozen
class _Iterables:
    """Questions about expressions in a process whose locals have these `sources`."""

    objects: Objects
    sources: Sources

    def is_constant(self, node: ast.expr) -> bool:
        """Return whether evaluating `node` again gives items that no code can distinguish."""
        nodes = walk(node)
        displays = (part for part in nodes if isinstance(part, (ast.Tuple, *_DISPLAYS)))
        items = (child for display in displays for child in child_nodes(display))
        return (
            all(name.id not in {"self", *self.sources} for name in free_names(node))
            and all(self.is_builtin(x.func, _PURE) for x in of_type(nodes, ast.Call))
            and all(_is_flat(item) for item in of_type(items, ast.expr))
        )

    def is_builtin(self, node: ast.expr, names: Collection[str]) -> bool:
        program = self.objects.program
        is_global = isinstance(node, ast.Name) and node.id not in self.sources
        dotted = [f"builtins.{name}" for name in names]
        return is_global and program.resolve(node, program.current) in dotted

    def is_snapshot(self, items: ast.expr) -> bool:
        """Return whether a collection cannot change while the loop waits."""
        match items:
            case ast.Subscript(owner, ast.Slice()):
                return self._copies(owner, "getitem")
            case ast.BinOp(left, operator, right):
                name = type(operator).__name__.lower().removeprefix("bit")
                name = _OPERATORS.get(name, name)
                return self._copies(left, name) and self._copies(right, f"r{name}")
            case ast.Call(ast.Attribute(attr="copy"), []):
                return "copy" not in self.objects.functions
            case ast.Call(callee, arguments) if self.is_builtin(callee, _ADAPTERS):
                # `zip(strict=True)` raises only after the last pair, so it cannot be copied first.
                is_strict = any(keyword.arg != "start" for keyword in items.keywords)
                return not is_strict and all(map(self.is_snapshot, arguments))
            case ast.Call(ast.Attribute(table, name), []) if name in _VIEWS:
                return self._is_part_of_constant(table) or isinstance(table, ast.Dict)
            case ast.Call(callee):
                return self.is_builtin(callee, (*_SNAPSHOTS, "set", "frozenset", "dict"))
            case ast.IfExp(_, left, right):
                return self.is_snapshot(left) and self.is_snapshot(right)
            case _:
                is_new = isinstance(items, (ast.Tuple, *_DISPLAYS))
                return is_new or self._is_part_of_constant(items)

    def reversal(self, items: ast.expr) -> _Reversal | None:
        """Return the parts of `reversed(xs)` or `enumerate(reversed(xs))`."""
        template = "{}"
        match items:
            case ast.Call(callee, [inner, *start], keywords) if self.is_builtin(
                callee, ["enumerate"]
            ):
                start += (keyword.value for keyword in keywords)
                if not all(type(x) is ast.Constant and type(x.value) is int for x in start):
                    return None
                items, template = inner, f"(# + {ast.unparse(start[0]) if start else 0}, {{}})"
            case _:
                pass
        match items:
            case ast.Call(callee, [inner], []) if self.is_builtin(callee, ["reversed"]):
                # With these, a class could visit other items than its `__iter__` does.
                is_plain = self.objects.functions.keys().isdisjoint(("__reversed__", "__getitem__"))
                return _Reversal(inner, template) if is_plain else None
            case _:
                return None

    def _copies(self, operand: ast.expr, operator: str) -> bool:
        """Return whether each of the user's methods for an operator on `operand` returns a copy."""
        methods = self.objects.methods(operand, f"__{operator}__", self.sources)
        return all(_returns_copy(method.node, self.objects) for method in methods)

    def _is_part_of_constant(self, node: ast.expr) -> bool:
        # An item of a display or of a snapshot may be shared with a field.
        match node:
            case ast.Attribute(owner, name) if is_name(owner, "self"):
                # The `__iter__` of a constant may still raise, after some of its items.
                is_lazy = bool(self.objects.methods(node, "__iter__", self.sources))
                return self._is_class_constant(name) and not is_lazy
            case ast.Attribute(owner) | ast.Subscript(owner):
                return self._is_part_of_constant(owner)
            case _:
                is_simple = isinstance(node, ast.Name | ast.Constant | ast.Tuple)
                return is_simple and self.is_constant(node)

    def _is_class_constant(self, name: str) -> bool:
        """Return whether `self.name` is declared `Final` or `ClassVar`, and no code assigns it."""
        members = (owner.members.get(name) for owner in self.objects.cls.mro)
        annotation = next((x.annotation for x in of_type(members, ast.AnnAssign)), None)
        if annotation is None:
            return False
        is_declared = unqualified_name(without_subscript(annotation)) in {"Final", "ClassVar"}
        return is_declared and not self.objects.is_assigned(name)


def _is_flat(node: ast.expr) -> bool:
    """Return whether an expression certainly creates no mutable object."""
    match node:
        case ast.BinOp(ast.Constant(), ast.Add() | ast.Sub()) | ast.BinOp(
            _, ast.Add() | ast.Sub(), ast.Constant()
        ):
            return True
        case ast.Subscript(value, key):
            return not isinstance(key, ast.Slice) and _is_flat(value)
        case _:  # the caller looks into a tuple
            return isinstance(
                node, ast.Constant | ast.Name | ast.Attribute | ast.UnaryOp | ast.Tuple
            )
