"""Decide whether a condition is monotone in the messages of some networks.

A condition *flips only to* a truth value if further messages leave it as it is or give it that
value, and never make it raise.  `len(net) == 0` flips only to false.  So `len(net) > 0 or done`
flips only to true, and as an invariant it holds with dead messages if it holds without them.

A flip may make `and`, `or`, `all` or `any` evaluate operands that it has skipped before.  Those
must then be unable to raise.  Whatever is not listed here is taken to flip both ways.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import field, replace

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import Node, walk_with_callees
from modelcheck.passes.expr_properties import is_total
from modelcheck.source.frozen import frozen


@frozen
class Readers:
    """Analyses code that may read the fields `networks`."""

    networks: frozenset[str]
    parts: frozenset[str] = frozenset()
    """The locals that stand for a part of a network, as in `for inbox in net.values()`."""
    flags: Mapping[str, bool] = field(default_factory=dict[str, bool])
    """The Boolean locals that depend on the messages, each with the value to which it flips."""

    def reads(self, *code: Node) -> bool:
        """Return whether code may depend on the messages.  The keys of a dict are in the core."""
        count = 0
        for node in walk_with_callees(*code):
            match node:
                case ex.Happened() | ex.Possible():
                    return True
                case ex.Local(name) if name in self.flags:
                    return True
                case ex.FieldRead() | ex.Local():
                    count += self._is_root(node)
                case ex.Keys(operand) | ex.Membership(container=operand):
                    # The walk counts the root of this operand too.
                    count -= isinstance(operand.type, ty.MapType) and self.is_network(operand)
                case _:
                    pass
        return count > 0

    def _is_root(self, node: ex.FieldRead | ex.Local) -> bool:
        return node.name in (self.networks if isinstance(node, ex.FieldRead) else self.parts)

    def is_network(self, expr: Expr) -> bool:
        """Return whether an expression is a network or a part of one, such as `net[p][q]`."""
        match expr:
            case ex.Lookup(operand, key) | ex.Index(operand, key):
                return self.is_network(operand) and not self.reads(key)
            case ex.FieldRead() | ex.Local():
                return self._is_root(expr)
            case _:
                return False

    def is_message_set(self, expr: Expr) -> bool:
        """Return whether an expression is one of the sets of a network."""
        return isinstance(expr.type, ty.SetType) and self.is_network(expr)

    # Expressions

    def flips_only_to(self, test: Expr, truth: bool) -> bool:
        """Return whether further messages can only give a condition the value `truth`."""
        if not self.reads(test):
            return True
        match test:
            case ex.Local(name):
                return self.flags.get(name) is truth
            case ex.Not(operand):
                return self.flips_only_to(operand, not truth)
            case ex.And(operands) | ex.Or(operands):
                first = next(n for n, operand in enumerate(operands) if self.reads(operand))
                skips_more = truth is isinstance(test, ex.Or)
                is_safe = skips_more or all(map(is_total, operands[first + 1 :]))
                return is_safe and all(self.flips_only_to(each, truth) for each in operands)
            case ex.Conditional(condition, then, otherwise):
                branches = (st.Return(then),), (st.Return(otherwise),)
                return self.returns_only((st.If(condition, *branches),), truth)
            case ex.Membership(element, container):
                return truth and self._gains(container) and not self.reads(element)
            case ex.Compare(op, left, right):
                is_mirrored = self.reads(right)
                sides = (op.converse, right, left) if is_mirrored else (op, left, right)
                return self._flip_of_comparison(*sides) is truth
            case ex.Quantified():
                return self._quantifier_flips_only_to(test, truth)
            case ex.Call(function, arguments):
                return not self.reads(*arguments) and self.returns_only(function.body, truth)
            case _:
                return False

    def _flip_of_comparison(self, op: ex.Relation, size: Expr, bound: Expr) -> bool | None:
        """Return the value to which a comparison flips, if any.  Sets compare by inclusion."""
        is_empty_set = isinstance(bound, ex.SetLiteral) and not bound.elements
        if op in {ex.Relation.EQ, ex.Relation.NE}:
            is_zero = isinstance(bound, ex.Literal) and bound.value == 0 and self._grows(size)
            is_emptiness = is_zero or (is_empty_set and self._gains(size))
            return op is ex.Relation.NE if is_emptiness else None
        is_monotone = (self._grows(size) or self._gains(size)) and not self.reads(bound)
        return op in {ex.Relation.GT, ex.Relation.GE} if is_monotone else None

    def _gains(self, members: Expr) -> bool:
        """Return whether further messages can only add to a set, as to `PerfectLinks.pending()`."""
        match members:
            case ex.Call(st.Function(body=(st.Return(value),)), arguments) if value is not None:
                return not self.reads(*arguments) and self._gains(value)
            case ex.SetComprehension(element, (ex.Generator(_, _, source, tests),)) if tests:
                return (
                    not self.reads(element, source)
                    and is_total(element)
                    and self.flips_only_to(ex.And(tests), True)
                )
            case _:
                return self.is_message_set(members)

    def _grows(self, number: Expr) -> bool:
        """Return whether an expression counts messages, and so is never negative."""
        match number:
            case ex.Size(operand):
                return self._gains(operand)
            case ex.Arith(ex.ArithOp.ADD, left, right):
                return self._grows(left) and self._grows(right)
            case ex.Sum(ex.ListComprehension(element, generators)):
                inner, has_members = self._within(generators)
                return inner is not None and not has_members and inner._grows(element)  # noqa: SLF001
            case _:
                return False

    def _quantifier_flips_only_to(self, test: ex.Quantified, truth: bool) -> bool:
        inner, has_members = self._within(test.generators)
        if inner is None or not inner.flips_only_to(test.body, truth):
            return False
        skips_more = truth is (test.quantifier is ex.Quantifier.ANY)
        if skips_more and not has_members:
            return True
        # It now looks at further elements: those after one that has flipped, or new messages.
        first, *others = test.generators
        later = (test.body, *first.conditions, *(part for x in others for part in _parts(x)))
        return (skips_more or not has_members) and all(map(is_total, later))

    def _within(self, generators: Sequence[ex.Generator]) -> tuple[Readers | None, bool]:
        """Return the analysis inside `for` clauses, if any, and whether one goes over messages."""
        inner, has_members = self, False
        for generator in generators:
            match generator.iterable:
                case iterable if not inner.reads(iterable):
                    pass
                case iterable if inner.is_message_set(iterable):
                    has_members = True
                case ex.MapValues(operand) if inner.is_network(operand) and not generator.unpack:
                    inner = replace(inner, parts=inner.parts | {*generator.targets})
                case _:
                    return None, False
            if inner.reads(*generator.conditions):
                return None, False
        return inner, has_members

    # Bodies

    def returns_only(self, body: Sequence[st.Stmt], truth: bool) -> bool:
        """Like `flips_only_to`, for the result of a function."""
        inner = self
        for position, statement in enumerate(body):
            match statement:
                case _ if not inner.reads(statement):
                    continue
                case st.Assign(st.LocalPlace(name), value) if name not in inner.flags:
                    flips = [x for x in (False, True) if inner.flips_only_to(value, x)]
                    if not flips:
                        return False
                    inner = replace(inner, flags={**inner.flags, name: flips[0]})
                case _ if not inner._leaves_only_with(statement, body[position + 1 :], truth):  # noqa: SLF001
                    return False
                case _:
                    continue
        return True

    def _leaves_only_with(self, statement: st.Stmt, rest: Sequence[st.Stmt], truth: bool) -> bool:
        """Return whether a flip in a statement returns `truth`.  It must set no flag for `rest`."""
        match statement:
            case st.Return(value) if value is not None:
                return self.flips_only_to(value, truth)
            case st.If(test, then, otherwise):
                is_safe = not self.reads(test) or any(
                    _returns((*branch, *rest), truth) and self.flips_only_to(test, flip)
                    for flip, branch in ((True, then), (False, otherwise))
                )
                return is_safe and self._block_leaves_only_with((*then, *otherwise), truth)
            case st.For(iterable=iterable, body=block):
                return not self.reads(iterable) and self._block_leaves_only_with(block, truth)
            case _:
                return False

    def _block_leaves_only_with(self, block: Sequence[st.Stmt], truth: bool) -> bool:
        return all(self._leaves_only_with(x, (), truth) for x in block if self.reads(x))


def _parts(generator: ex.Generator) -> tuple[Expr, ...]:
    return generator.iterable, *generator.conditions


def _returns(body: Sequence[st.Stmt], truth: bool) -> bool:
    """Return whether a body begins with `return` of this literal."""
    match body:
        case [st.Return(ex.Literal(value)), *_]:
            return value is truth
        case _:
            return False
