"""The static test of a network: no step may depend on a message that it does not take.

A step may use a network only in these ways:

- It takes one message, by `require(m in net)` or `m = oneof(net)`, on every path.  The action is
  then a consumer.  It may remove that message but no other, and has no other guard on a network,
  so that it acts on the core in the same way beside any other messages.
- It changes a set member by member: it adds, removes, filters, or loses any subset.
- It has a guard that further messages can only make false, such as `len(net) < 3`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import count
from typing import TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.monotonic import monotonic_sorts
from modelcheck.ir.traversal import (
    Node,
    free_names,
    has_node,
    reaches_node,
    rename,
    walk,
    walk_with_callees,
)
from modelcheck.passes.expr_properties import is_total, may_choose, strip_narrowing
from modelcheck.runner.dead_messages.monotonicity import Readers
from modelcheck.source.span import NO_SPAN, Span

_Path: TypeAlias = tuple[str, tuple[Expr, ...]]
"""A field, and the keys that lead to a part of it."""
_Values: TypeAlias = dict[str, Expr]
"""The value of each local, in terms of the action's parameters and of unique unknowns."""


class Unfit(Exception):  # control flow, not an error
    """Why dead messages cannot be dropped, as a clause."""

    def __init__(self, reason: str, span: Span = NO_SPAN) -> None:
        place = "" if span is NO_SPAN else f" ({span.path.rpartition('/')[2]}:{span.line})"
        super().__init__(reason + place)


def candidates(module: Module) -> dict[str, frozenset[int]]:
    """Return each field that is a network by itself, with its consumers.  Raises: `Unfit`."""
    obstacles = {
        "it is not compiled": not module.has_bodies,
        # Sending a dropped message again changes the state, and so would disable a timeout.
        "it has a `timeout` action": module.timeouts(),
        "it has a step constraint": any(
            claim.over_steps for claim in module.claims_of_kind(ClaimKind.CONSTRAINT)
        ),
        "it has a monotonic sort": module.has_bodies and monotonic_sorts(module),
    }
    for reason, applies in obstacles.items():
        if applies:
            raise Unfit(reason)
    found: dict[str, frozenset[int]] = {}
    reasons: list[str] = []
    for field in module.fields:
        if _holds_sets(field.type) and not field.ghost:
            try:
                found[field.name] = consumers(module, [field.name])
            except Unfit as unfit:
                reasons += [f"`{field.name}` {unfit}"] if _is_guarded(module, field.name) else []
    found = {name: actions for name, actions in found.items() if actions}
    if not found:
        raise Unfit(
            "; ".join(reasons) or "no action takes a member of a set, as `require(m in net)` does"
        )
    return found


def _holds_sets(type_: ty.Type) -> bool:
    match type_:
        case ty.MapType(value=part) | ty.ListType(element=part):
            return _holds_sets(part)
        case _:
            return isinstance(type_, ty.SetType)


def _is_guarded(module: Module, name: str) -> bool:
    """Return whether a field looks like a network, so that its obstacle is worth a mention."""
    readers = Readers(frozenset({name}))
    code = walk_with_callees(*(line for action in module.actions for line in action.function.body))
    guards = walk(*(node for node in code if isinstance(node, st.Require)))
    return any(isinstance(x, ex.Membership) and readers.is_message_set(x.container) for x in guards)


def consumers(module: Module, networks: Iterable[str]) -> frozenset[int]:
    """Return the indexes of the actions that take a message.  Raises: `Unfit`."""
    readers = Readers(frozenset(networks))
    for claim in module.claims_of_kind(ClaimKind.CONSTRAINT):
        if readers.reads(*claim.function.domains, *claim.function.body):
            reason = f"is read by the constraint `{claim.name}`"
            raise Unfit(reason, claim.function.span)
    actions = enumerate(module.actions)
    return frozenset(n for n, action in actions if _Step(readers, action.function).is_consumer())


def is_decided(claim: Claim, networks: Iterable[str]) -> bool:
    """Return whether a state invariant or cover has the same verdict without dead messages."""
    readers, function = Readers(frozenset(networks)), claim.function
    is_invariant = claim.kind is not ClaimKind.COVER
    return not readers.reads(*function.domains) and readers.returns_only(
        function.body, is_invariant
    )


class _Step:
    """A walk through the statements of one action, and of the helpers that it calls."""

    def __init__(self, readers: Readers, action: st.Function) -> None:
        self._readers, self._action = readers, action
        self._unknowns = count()
        self._taken: tuple[_Path, Expr] | None = None
        """The set from which the step takes a message, and that message."""
        self._obstacle: Unfit | None = None
        """A use that is harmless only if the step takes no message."""

    def is_consumer(self) -> bool:
        """Return whether the action takes a message.  Raises: `Unfit`."""
        self._block(self._action.body, {}, is_certain=True)
        for parameter in self._action.parameters:
            if (domain := parameter.domain) is not None and self._readers.reads(domain):
                is_set = self._readers.is_message_set(domain)
                message = self._taken and self._taken[1]
                if not (
                    is_set and isinstance(message, ex.Local) and message.name == parameter.name
                ):
                    raise self._unfit(domain, "has a parameter that depends on it")
        if self._taken is not None and self._obstacle is not None:
            raise self._obstacle
        return self._taken is not None

    def _unfit(self, node: ex.Located, use: str) -> Unfit:
        return Unfit(f"is no network, as `{self._action.name}` {use}", node.span)

    def _touches(self, node: Node) -> bool:
        places = (x for x in walk_with_callees(node) if isinstance(x, st.FieldPlace))
        return self._readers.reads(node) or any(x.name in self._readers.networks for x in places)

    # Statements

    def _block(self, body: Sequence[st.Stmt], values: _Values, *, is_certain: bool) -> None:
        """Walk statements.  `is_certain` means that each path to a later statement runs them."""
        for statement in body:
            after = self._forgetting(statement, values)
            match statement:
                case st.Assign(st.LocalPlace(name), ex.OneOf(options)) if self._is_set(options):
                    self._take(options, after[name], values, is_certain=is_certain)
                case st.Assign(st.LocalPlace(name), value) if not self._touches(statement):
                    after[name] = self._resolve(value, values)
                case st.For(iterable=iterable) if not self._readers.reads(iterable):
                    self._block(statement.body, after.copy(), is_certain=False)
                case _ if self._touches(statement):
                    self._statement(statement, values, is_certain=is_certain)
                case _:
                    pass
            values, is_certain = after, is_certain and not has_node(st.Return, statement)

    def _statement(self, statement: st.Stmt, values: _Values, *, is_certain: bool) -> None:
        reads = self._readers.reads
        match statement:
            case st.Require(test):
                self._guard(test, values, is_certain=is_certain)
            case st.If(test, then, otherwise) if not reads(test):
                self._block(then, values, is_certain=False)
                self._block(otherwise, values, is_certain=False)
            case st.CallStmt(call, result) if not any(
                map(self._touches, (*call.arguments, *filter(None, [result])))
            ):
                arguments = (self._resolve(argument, values) for argument in call.arguments)
                inner = values | dict(zip(call.function.parameter_names, arguments, strict=True))
                self._block(call.function.body, inner, is_certain=is_certain)
            case st.Assign(st.LocalPlace(name), value) if self._is_unused_alias(name, value):
                pass
            case st.Assign(place, value) if self._is_network_place(place):
                if not self._keeps(value, _path_of_place(place), values):
                    self._obstacle = self._unfit(statement, "takes one message and removes others")
            case _:
                raise self._unfit(statement, "reads it as a whole")

    def _guard(self, test: Expr, values: _Values, *, is_certain: bool) -> None:
        match test:
            case ex.And(operands):
                for operand in filter(self._readers.reads, operands):
                    self._guard(operand, values, is_certain=is_certain)
            case ex.Membership(element, container) if self._is_set(
                container
            ) and not self._readers.reads(element):
                message = self._resolve(element, values)
                self._take(container, message, values, is_certain=is_certain)
            case _ if self._readers.flips_only_to(test, False) and not may_choose(test):
                self._obstacle = self._unfit(test, "takes a message and has another guard on it")
            case _:
                raise self._unfit(test, "has a guard that depends on other messages")

    def _take(self, source: Expr, message: Expr, values: _Values, *, is_certain: bool) -> None:
        if self._taken is not None or not is_certain:
            raise self._unfit(source, "does not take exactly one message")
        self._taken = self._resolve_path(_path_of(source), values), message

    def _is_set(self, expr: Expr) -> bool:
        return self._readers.is_message_set(expr)

    def _is_network_place(self, place: st.Place) -> bool:
        root = st.root_place(place)
        is_network = isinstance(root, st.FieldPlace) and root.name in self._readers.networks
        return is_network and not self._readers.reads(place) and not may_choose(place)

    def _is_unused_alias(self, name: str, value: Expr) -> bool:
        """Recognise `inbox = net[p]`, if the compiler has put `net[p]` for each `inbox`."""
        code = walk_with_callees(*self._action.body)
        is_used = any(isinstance(node, ex.Local) and node.name == name for node in code)
        return self._readers.is_network(value) and not is_used

    # Updates

    def _keeps(self, value: Expr, path: _Path, values: _Values) -> bool:
        """Return whether the new value of `path` has all its messages but the one that is taken.

        Raises: `Unfit` unless it treats each of them by itself.
        """
        reads = self._readers.reads

        def is_own(expr: Expr) -> bool:
            return self._readers.is_network(expr) and _path_of(expr) == path

        def is_taken(message: Expr) -> bool:
            return self._taken == (self._resolve_path(path, values), self._resolve(message, values))

        match value:
            case _ if is_own(value) or not reads(value):
                return is_own(value)
            case ex.Convert(operand, ty.SetType()):
                return self._keeps(operand, path, values)
            case ex.SetBinary(ex.SetOp.UNION, left, right):
                return self._keeps(left, path, values) | self._keeps(right, path, values)
            case ex.SetBinary(ex.SetOp.DIFFERENCE, left, right) if not reads(right):
                is_only_taken = isinstance(right, ex.SetLiteral) and all(
                    map(is_taken, right.elements)
                )
                return self._keeps(left, path, values) and is_only_taken
            case ex.SetBinary(
                ex.SetOp.DIFFERENCE, left, ex.OneOf(ex.Subsets(right, ex.Literal(0), None))
            ) if is_own(left) and is_own(right):
                return False
            case ex.Removed(operand, key) if is_own(operand) and is_taken(key):
                return True  # Any other message may be there only because it is not dropped.
            case ex.SetComprehension(
                ex.Local(name), (ex.Generator(targets, False, source, tests),)
            ) if (
                targets == (name,)
                and is_own(source)
                and not reads(*tests)
                and all(map(is_total, tests))
            ):
                return False
            case ex.MapComprehension(ex.Local() as key, item, (generator,)) if not reads(
                generator
            ) and free_names(*path[1]).isdisjoint(generator.targets):
                inner = values | {x: self._unknown() for x in generator.targets}
                return self._keeps(item, (path[0], (*path[1], key)), inner)
            case ex.Conditional(test, then, otherwise) if not reads(test):
                return self._keeps(then, path, values) & self._keeps(otherwise, path, values)
            case _:
                raise self._unfit(value, "does not change it one message at a time")

    # Values of locals

    def _unknown(self) -> Expr:
        """Return a value that equals no other.  No identifier of a spec has its name."""
        return ex.Local(f"<{next(self._unknowns)}>", ty.NEVER)

    def _forgetting(self, statement: st.Stmt, values: _Values) -> _Values:
        """Return the values with an unknown one for each local that the statement may assign."""
        nodes = [*walk_with_callees(statement)]
        names = [node.name for node in nodes if isinstance(node, st.LocalPlace)]
        names += [name for node in nodes if isinstance(node, st.For) for name in node.targets]
        return values | {name: self._unknown() for name in names}

    def _resolve(self, expr: Expr, values: _Values) -> Expr:
        """Return an expression that is equal to another only if their values are."""
        if reaches_node((ex.FieldRead, ex.OneOf, ex.Call, ex.Generator, ex.Let), expr):
            return self._unknown()
        return strip_narrowing(rename(expr, {}, values))

    def _resolve_path(self, path: _Path, values: _Values) -> _Path:
        return path[0], tuple(self._resolve(key, values) for key in path[1])


def _path_of(expr: Expr) -> _Path:
    """Return the path that an expression reads.  Requires: it is a part of a network."""
    match expr:
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            name, keys = _path_of(operand)
            return name, (*keys, key)
        case _:
            return getattr(expr, "name", ""), ()


def _path_of_place(place: st.Place) -> _Path:
    if not isinstance(place, st.KeyPlace):
        return place.name, ()
    name, keys = _path_of_place(place.base)
    return name, (*keys, place.key)
