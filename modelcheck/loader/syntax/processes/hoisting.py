"""Hoist `:=` and inlined calls out of a statement, keeping CPython's order of evaluation.

A call can be replaced by its body only if it is a whole statement, `f()` or `name = f()`.
Flattening offers each statement to `Hoister.rewrite`, which splits the others:

    self.total += yield from self.price(3)        _temp0 = self.total
                                             ->   _temp1 = yield from self.price(3)
                                                  _temp0 += _temp1
                                                  self.total = _temp0

The invariant is that whatever CPython evaluates before a hoisted call is still evaluated before it.
Above, another process may change `self.total` while `price` waits, and the update must be lost here
as it is in CPython. So each earlier operand is *pinned*: saved in a temporary, unless its value
cannot change. Later operands stay in place. A hoisted call has the attribute `earlier_reads`, with
the names before it that needed no temporary, since reading one of them may raise.

A short-circuit operator becomes an `if`, so that a call runs only when it would have. A test `if a
and b:` is split into two nested `if`s. Both have the same statement objects as their `else`, and
later passes recognise those by identity, so that a `yield` in them remains one location.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Final, TypeVar

from modelcheck.loader.syntax.processes.objects import Objects
from modelcheck.loader.syntax.processes.templates import clone, edited
from modelcheck.loader.syntax.traversal import all_names, child_nodes, of_type, substitute, walk

_N = TypeVar("_N", bound=ast.AST)

_COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)


def eager_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes that run in the frame of the enclosing function."""
    yield node
    if isinstance(node, _COMPREHENSIONS):
        yield from eager_nodes(node.generators[0].iter)
    elif not isinstance(node, ast.Lambda):
        for child in child_nodes(node):
            yield from eager_nodes(child)


class Hoister:
    """Appends simpler statements on `line` to `code`. They may need hoisting in their turn.

    `temporary` declares a local for a value. `is_fixed` selects the paths that need none,
    `is_inlined` the plain calls to hoist, and `may_raise` the values that need a statement of their
    own. `assigned` has the locals that may change before the last use of a value, and
    `may_be_unassigned` selects those whose read may raise.
    """

    def __init__(
        self,
        objects: Objects,
        line: int,
        assigned: Collection[str],
        temporary: Callable[[ast.expr], str],
        is_fixed: Callable[[ast.expr], bool],
        is_inlined: Callable[[ast.Call], bool],
        may_raise: Callable[[ast.expr], bool],
        may_be_unassigned: Callable[[str], bool],
    ) -> None:
        self._objects, self._module, self._line = objects, objects.program.current, line
        self._assigned, self._temporary, self._is_fixed = assigned, temporary, is_fixed
        self._is_inlined, self._may_raise = is_inlined, may_raise
        self._may_be_unassigned = may_be_unassigned
        self.code: list[ast.stmt] = []
        self._deferred_reads: set[str] = set()
        """The names that CPython has read by now, but that are left in place to be read later."""

    def is_call(self, node: ast.AST) -> bool:
        """Return whether `node` is a call that gets inlined."""
        return type(node) is ast.YieldFrom or (type(node) is ast.Call and self._is_inlined(node))

    def needs(self, *nodes: ast.AST) -> bool:
        """Return whether the nodes contain anything to hoist."""
        inner = (part for node in nodes for part in eager_nodes(node))
        return any(isinstance(part, ast.NamedExpr) or self.is_call(part) for part in inner)

    def _is_complex(self, node: ast.expr) -> bool:
        # If a special method raises, `may_raise` holds of anything, even of what `rewrite` leaves.
        if isinstance(node, ast.Constant) or hasattr(node, "is_evaluated"):
            return False
        return self.needs(node) or self._may_raise(node)

    def _evaluated(self, node: ast.expr) -> ast.expr:
        """Save the operand of an `if`, `match` or `return`, which is then not hoisted again."""
        name = self.save(node)
        vars(name)["is_evaluated"] = True
        return name

    def _new(self, template: str, *parts: ast.AST) -> list[ast.stmt]:
        code = self._module.statements(self._line, template, *parts)
        # If a call never returns, only this mark shows that the names were read.
        for call in of_type(walk(*code), ast.Call, ast.YieldFrom):
            vars(call)["earlier_reads"] = self.earlier_reads(call)
        return code

    def earlier_reads(self, node: ast.AST) -> frozenset[str]:
        """Return the names that are left in place, although CPython reads them before `node`."""
        return frozenset({*vars(node).get("earlier_reads", ()), *self._deferred_reads})

    def _name(self, name: str) -> ast.expr:
        return self._module.expression(self._line, name)

    # --- Statements.

    def rewrite(self, node: ast.stmt) -> bool:
        """Append the equivalent of a statement to `code`, unless it is simple already."""
        match node:
            case ast.If(test, body, orelse) if self._is_complex(test):
                self._branch(node, test, body, orelse)
            case ast.While(test, body, orelse) if self._is_complex(test):
                # The test may become statements, so it moves into the body of a `while True:`.
                leave, (loop,) = self._new("break"), self._new("while True: pass")
                after: list[ast.stmt] = []
                if orelse:  # its jumps belong to the enclosing loop
                    flag = self._temporary(ast.Constant(None))
                    self.code += self._new(f"{flag} = False")
                    leave = self._new(f"{flag} = True; break")
                    after = [self._if(self._name(flag), orelse, [])]
                self.code += [edited(loop, body=[self._if(test, body, leave)]), *after]
            case ast.Match(subject) if self._is_complex(subject):
                self._append(node, subject=self._evaluated(subject))
            case ast.Return(ast.expr() as value) if self._is_complex(value):
                self._append(node, value=self._evaluated(value))
            case ast.For(iter=items) if self.needs(items):
                self._append(node, iter=self.value(items))
            case _ if isinstance(node, ast.Match) or hasattr(node, "body") or not self.needs(node):
                return False
            case ast.Expr(value) | ast.Assign([_], value) if self.is_call(value):
                # The call is a whole statement already; only its operands may need hoisting.
                if not self.needs(*child_nodes(getattr(value, "value", value))):
                    return False
                self._append(node, value=self._with_operands(value))
            case ast.Assign(targets, value) if self.needs(*targets):
                value = self.save(value)
                for target in targets:
                    self._assign(target, value)
            case ast.Assign(value=value):
                self._append(node, value=self.value(value))
            case ast.AugAssign(target, _, value):
                # CPython evaluates the target's parts once, and loads it before the value.
                target = self._pinned_parts(self._with_operands(target))
                old = self.save(edited(target, ctx=ast.Load()))
                self._append(node, target=edited(old, ctx=ast.Store()), value=self.value(value))
                self.code += self._new("$0 = $1", target, old)
            # The message is evaluated only if the test fails.
            case ast.Assert(test, ast.expr() as message) if self.needs(message):
                self.code.append(
                    self._if(test, [], self._new("raise $AssertionError($0)", message))
                )
            case ast.Assert(test):
                self._append(node, test=self.value(test))
            case ast.Delete([_, _, *_] as targets):
                self.code += (edited(node, targets=[target]) for target in targets)
            case _:
                simple = self._with_operands(node)
                if not (isinstance(simple, ast.Expr) and isinstance(simple.value, ast.Name)):
                    self.code.append(simple)
        return True

    def _append(self, node: ast.stmt, **fields: object) -> None:
        self.code.append(edited(node, **fields))

    def _assign(self, target: ast.expr, value: ast.expr) -> None:
        """Append `target = value`. A tuple is unpacked first, and then assigned item by item."""
        if not isinstance(target, ast.Tuple | ast.List):
            target = self._with_operands(target)
            self.code += self._new("$0 = $1", target, value)
            return
        names = {item: self._temporary(value) for item in target.elts}
        items = "".join(
            f"*{name}," if isinstance(item, ast.Starred) else f"{name},"
            for item, name in names.items()
        )
        self.code += self._new(f"({items}) = $0", value)
        for item, name in names.items():
            self._assign(item.value if isinstance(item, ast.Starred) else item, self._name(name))

    def _if(self, test: ast.expr, body: list[ast.stmt], orelse: list[ast.stmt]) -> ast.stmt:
        (choice,) = self._new("if $0: pass", test)
        return edited(choice, body=body or self._new("pass"), orelse=orelse)

    def _branch(
        self, node: ast.If, test: ast.expr, body: list[ast.stmt], orelse: list[ast.stmt]
    ) -> None:
        """Append the `if` statement `node`, with the outermost operator of its test taken apart."""
        match test:
            case ast.UnaryOp(ast.Not(), operand):
                self.code.append(self._if(operand, orelse, body))
            case ast.BoolOp(operator, [first, *others]) if self.needs(test):
                remainder = edited(test, values=others) if len(others) > 1 else others[0]
                rest = [self._if(remainder, body, orelse)]
                arms = (rest, orelse) if isinstance(operator, ast.And) else (body, rest)
                self.code.append(self._if(first, *arms))
            case _ if self.needs(test):
                self._append(node, test=self.value(test))
            case _:
                # The test may raise, as may its `__bool__`. An assignment can get a `try` of its
                # own.
                truth = self._module.expression(self._line, "True if $0 else False", test)
                self._append(node, test=self._evaluated(truth))

    # --- Expressions.

    def value(self, node: ast.expr) -> ast.expr:
        """Return what remains of an expression, to be evaluated right after `code`."""
        match node:
            case _ if not self.needs(node):
                return node
            case _ if self.is_call(node):
                return self.save(node)
            case ast.NamedExpr(target, value):
                self.code += self._new("$0 = $1", target, value)
                return edited(target, ctx=ast.Load())
            case ast.BoolOp(operator, [first, *others]):
                name = self._temporary(node)
                negation = "not " if isinstance(operator, ast.Or) else ""
                rest = edited(node, values=others) if len(others) > 1 else others[0]
                self.code += self._new(
                    f"{name} = $0\nif {negation}{name}: {name} = $1", first, rest
                )
                return self._name(name)
            case ast.IfExp(test, body, orelse):
                name = self._temporary(node)
                self.code += self._new(f"if $0: {name} = $1\nelse: {name} = $2", test, body, orelse)
                return self._name(name)
            case ast.Compare(left, [first, *operators], [middle, *others]) if others:
                # `a < b < c` is `a < b and b < c`, with `b` evaluated once.
                left, middle = (self.pin(self.value(side)) for side in (left, middle))
                head = edited(node, left=left, ops=[first], comparators=[middle])
                tail = edited(node, left=middle, ops=operators, comparators=others)
                return self.value(self._module.expression(self._line, "$0 and $1", head, tail))
            case _:
                return self._with_operands(node)

    def save(self, node: ast.expr) -> ast.expr:
        """Evaluate an expression now, and return its temporary."""
        name = self._temporary(node)
        self.code += self._new(f"{name} = $0", node)
        return self._name(name)

    def pin(self, node: ast.expr, *, is_owner: bool = False) -> ast.expr:
        """Return an expression that keeps the value which `node` has now.

        That is usually a temporary. If `is_owner`, the value is only used to reach a method, an
        attribute or an item. A path such as `self.locks[k]` that always names the same object then
        stays a path, with its key pinned, so that no frame has to hold the object.
        """
        match node:
            case ast.Name(name) if name in self._assigned:
                return self.save(node)
            case ast.Name(name) if self._may_be_unassigned(name):
                # It raises here. A temporary would renumber those in stored frames.
                self.code += self._new(f"{self._module.fresh('_read')} = $0", node)
                return node
            case ast.Constant() | ast.Name() | ast.Call(ast.Name("super"), []):
                self._deferred_reads.update(all_names(node))
                return node
            case ast.Slice():
                return self._pinned_parts(node)
            case ast.FormattedValue():
                text = self.save(ast.copy_location(ast.JoinedStr([node]), node))
                return edited(node, value=text, conversion=-1, format_spec=None)
            case ast.Starred(items):
                items = self._module.expression(self._line, "$tuple($0)", items)
                return edited(node, value=self.save(items))
            case ast.Attribute(ast.Name(alias)) if alias in self._objects.program.aliases:
                return node
            case _ if is_owner and self._is_fixed(node):
                path = self._pinned_parts(node)
                if isinstance(path, ast.Subscript) and not self._is_handle(path):
                    self.save(path)  # a missing key raises here
                return path
            case _:
                return self.save(node)

    def _is_handle(self, node: ast.Subscript) -> bool:
        return getattr(node.value, "attr", None) in self._objects.cls.processes

    def _pinned_parts(self, node: ast.expr) -> ast.expr:
        """Return a slice, an attribute or a subscript with each of its operands pinned."""
        parts = {name: part for name, part in ast.iter_fields(node) if isinstance(part, ast.expr)}
        return edited(
            node, **{name: self.pin(part, is_owner=name == "value") for name, part in parts.items()}
        )

    def _with_operands(self, node: _N) -> _N:
        """Return `node` with its operands hoisted; those before the last such one are pinned."""
        node = clone(node)
        operands = _operands(node)
        last = max((n for n, operand in enumerate(operands) if self.needs(operand)), default=-1)
        unpacked = _unpacked_dicts(node)
        results: dict[ast.AST, ast.AST] = {}
        for index, operand in enumerate(operands[: last + 1]):
            value = self.value(operand)
            if index < last and operand in unpacked:
                value = self._module.expression(self._line, "{**$0}", value)
            is_owner = index == 0 and isinstance(node, ast.Call | ast.YieldFrom | ast.Subscript)
            results[operand] = self.pin(value, is_owner=is_owner) if index < last else value
        substitute(node, results)
        return node

    def evaluate(self, node: ast.expr) -> ast.expr:
        """Evaluate the parts of a label or a message that may have an effect; return the rest.

        The rest consists of constants and names, so the caller may evaluate it later or never.
        """
        match node:
            case ast.Name(name) if self._may_be_unassigned(name):
                self.save(node)  # it raises before the later parts have an effect
                return node
            case ast.Constant() | ast.Name():
                self._deferred_reads.update(all_names(node))
                return node
            case ast.JoinedStr(parts):
                return edited(node, values=[*map(self.evaluate, parts)])
            case ast.FormattedValue(value, format_spec=None):
                return edited(node, value=self.evaluate(value))
            case ast.FormattedValue() | ast.Starred():
                return self.pin(node)
            case _:
                return self.save(node)


def is_text(node: ast.expr) -> bool:
    """Return whether the syntax shows that an expression is a string."""
    match node:
        case ast.BinOp(left, _, right) | ast.IfExp(_, left, right):
            return is_text(left) or is_text(right)
        case ast.Call(ast.Attribute(text, "format" | "join")):
            return is_text(text)
        case _:
            return isinstance(node, ast.JoinedStr) or isinstance(getattr(node, "value", 0), str)


def _operands(node: ast.AST) -> Sequence[ast.expr]:
    """Return the operands in the order of their evaluation; for a method, its object."""
    match node:
        case ast.YieldFrom(ast.Call() as call):
            return _operands(call)
        case ast.Call(callee, arguments, keywords):
            first = callee.value if isinstance(callee, ast.Attribute) else callee
            return [first, *arguments, *(keyword.value for keyword in keywords)]
        case ast.Dict(keys, values):
            return [part for pair in zip(keys, values, strict=True) for part in pair if part]
        case _ if isinstance(node, _COMPREHENSIONS):
            return [node.generators[0].iter]
        case _:
            return of_type(child_nodes(node), ast.expr)


def _unpacked_dicts(node: ast.AST) -> list[ast.expr]:
    if isinstance(node, ast.Dict):
        return [value for key, value in zip(node.keys, node.values, strict=True) if key is None]
    return [x.value for x in node.keywords if x.arg is None] if isinstance(node, ast.Call) else []
