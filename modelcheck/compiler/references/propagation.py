"""Must-alias analysis and copy propagation: replace a local by the place that holds its object.

    job = self.jobs[self.current]             key = self.current
    job.runs += 1                    ->       job = self.jobs[key]
                                              self.jobs[key].runs += 1

Every rewrite preserves the meaning under CPython's reference semantics, and none is required: a
local whose place is unknown stays as it is.  The alias analysis then decides whether value
semantics gives the same result.  Where paths disagree on a local's place, the code after the join
is duplicated into them (tail duplication).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Final, TypeAlias, TypeVar, cast

from modelcheck.compiler.lowering.core import access_paths
from modelcheck.compiler.lowering.statements.control_flow import replace_breaks
from modelcheck.compiler.references import selection, variables
from modelcheck.compiler.references.inlining import Body, inline_call
from modelcheck.compiler.rewrites.function_map import map_functions
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import Node, expand_statements, is_expr, replace_children, walk
from modelcheck.ir.type_relations import is_assignable, is_consistent, union_members
from modelcheck.ir.types import BOOL, NONE, IntType, Type, is_mutable
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import FALSE, TRUE, simplify_root
from modelcheck.source.frozen import frozen

_N = TypeVar("_N", bound=Node)

_MAX_DUPLICATIONS: Final = 64
"""The most tail duplications in one function, which bounds its growth."""


class _Fact(Enum):
    IS_NONE = "the local is `None`"
    IS_TRUE = "it is `True`"
    IS_FALSE = "it is `False`"
    AMBIGUOUS = "its place depends on the path"


_CONSTANTS: Final[Mapping[Expr, _Fact]] = {
    ex.Literal(None, NONE): _Fact.IS_NONE,
    TRUE: _Fact.IS_TRUE,
    FALSE: _Fact.IS_FALSE,
}


@frozen
class _Reference:
    """A local's object is the one at `place`, whose keys depend on locals only."""

    place: st.Place
    type: Type
    """The type of the object, which may be narrower than that of the place."""
    local: st.LocalPlace


Env: TypeAlias = Mapping[str, _Reference | _Fact]


@dataclass
class _LoopExits:
    breaks: list[Env] = field(default_factory=list[Env])
    continues: list[Env] = field(default_factory=list[Env])


def resolve_references(module: Typed) -> Typed:
    """Return a module with the same meaning in CPython, and as few aliases as possible."""
    return map_functions(module, _propagate)


def _propagate(function: st.Function) -> st.Function:
    """Return `function` with its aliases replaced by places, where those are known."""
    assigns_field = any(
        isinstance(write.place, st.FieldPlace) for write in access_paths.writes(function.body)
    )
    if not assigns_field and not _mutates(function.body):
        return function
    tail = (st.Return(None, span=function.span),) if function.result is None else ()
    propagator = _Propagator(function)
    body, _ = propagator.block(function.body, {}, tail)
    return replace(function, body=_without_dead_copies(body, propagator.copies))


def _without_dead_copies(body: Body, copies: list[st.Assign]) -> Body:
    """Return `body` without those of `copies`, which cannot raise, whose local is never used."""
    nodes = [*walk(*body)]
    used = {node.name for node in nodes if isinstance(node, ex.Local)}
    used.update(st.root_place(node).name for node in nodes if isinstance(node, st.KeyPlace))
    dead = {id(copy) for copy in copies if st.root_place(copy.place).name not in used}

    return expand_statements(body, lambda statement: [] if id(statement) in dead else [statement])


def _mutates(body: Body) -> bool:
    return any(
        isinstance(node, st.CallStmt)
        or (isinstance(node, st.Assign) and (node.in_place or isinstance(node.place, st.KeyPlace)))
        for node in walk(*body)
    )


class _Propagator:
    def __init__(self, function: st.Function) -> None:
        self.names = variables.NameSupply(function)
        self.exits = _LoopExits()
        self.duplications = 0
        self.copies: list[st.Assign] = []
        """The emitted assignments of one reference to another."""
        counts = Counter(
            write.place.name
            for write in access_paths.writes(function.body)
            if isinstance(write.place, st.LocalPlace)
        )
        self.reassigned = {name for name, count in counts.items() if count > 1}

    def block(self, body: Body, env: Env, tail: Body | None) -> tuple[Body, Env | None]:
        """Return the rewritten statements, and the facts after them if they can fall through.

        `tail` is all that runs after them, up to a `return`; `None` inside a loop.
        """
        result: list[Stmt] = []
        current: Env | None = env
        while body and current is not None:
            statement, body = body[0], body[1:]
            after = None if tail is None else (*body, *tail)
            if expansion := self._expand(statement, body, current, after):
                body = (*expansion, *body)
            elif isinstance(statement, st.If | st.For):
                current, body = self._compound(statement, body, current, tail, result)
            else:
                current = self._simple(statement, current, result)
        return tuple(result), current

    def _expand(self, statement: Stmt, rest: Body, env: Env, tail: Body | None) -> Body | None:
        """Return simpler statements that mean `statement`, if there are any."""
        if (inlined := inline_call(statement, self.names, tail)) is not None:
            # An empty result would mean "no expansion", so an empty `if` stands for it.
            return inlined or (st.If(TRUE, (), (), span=statement.span),)
        if isinstance(statement, st.If):
            test = _substitute(statement.test, env)
            if test in {TRUE, FALSE} and (statement.then or statement.otherwise):
                taken = statement.then if test == TRUE else statement.otherwise
                return taken or (st.If(TRUE, (), (), span=statement.span),)
        if not isinstance(statement, st.Assign) or statement.is_move:
            return None
        if rest and isinstance(rest[0], st.Assign):
            read = _substitute_assignment(statement, env)
            later = variables.local_names(rest[:1])
            is_own = isinstance(read.place, st.LocalPlace) and read.place.name in later
            if not is_own and (
                moved := selection.as_move(read, _substitute_assignment(rest[0], env), self.names)
            ):
                return moved
        is_needed = _mutates(rest if tail is None else tail) or tail is None
        return selection.split_selection(statement, self.names) if is_needed else None

    def _simple(self, statement: Stmt, env: Env, out: list[Stmt]) -> Env | None:
        match statement:
            case st.Assign():
                return self._assign(_substitute_assignment(statement, env), statement, env, out)
            case st.CallStmt(call, place):
                target = place and _substitute_target(place, env)
                rewritten = replace(statement, call=_substitute(call, env), result=target)
                for write in access_paths.writes([rewritten]):
                    env = _invalidate(write, env, out, may_move=False)
                out.append(rewritten)
                return env
            case st.Break():
                self.exits.breaks.append(env)
            case st.Continue():
                self.exits.continues.append(env)
            case _:
                pass
        statement = _substitute(statement, env)
        out.append(statement)
        ends = isinstance(statement, st.Break | st.Continue | st.Return | st.Fail)
        return None if ends or statement == st.Require(FALSE) else env

    def _assign(self, write: st.Assign, original: st.Assign, env: Env, out: list[Stmt]) -> Env:
        place, value = write.place, write.value
        if write.is_move:
            return _move(write, env, out)
        is_object = _holds_object(value.type)
        source = access_paths.as_place(value) if is_object and not write.in_place else None
        is_alias = isinstance(place, st.LocalPlace) or _is_reference(original.value, env)
        if source is not None and is_alias and access_paths.is_same_place(source, place):
            return env  # it stores an object where it is already
        if isinstance(place, st.LocalPlace) and not write.in_place:
            if source is not None and place.name not in variables.local_names([source]):
                source = self._capture_keys(source, out)
                env = _invalidate(write, env, out)
                binding = replace(write, value=_read(source, value.type))
                out.append(binding)
                if _is_reference(original.value, env) and "." not in place.name:
                    self.copies.append(binding)  # a refinement mapping's result has a dot
                return {**env, place.name: _Reference(source, value.type, place)}
            env = _invalidate(write, env, out)
            out.append(write)
            constant = _CONSTANTS.get(value) if isinstance(value, ex.Literal) else None
            return env if constant is None else {**env, place.name: constant}
        stored = _stored_local(write, env)
        if stored is not None and not may_choose(write):
            write = replace(write, place=self._capture_keys(place, out))
        after = _invalidate(write, env, out)
        out.append(write)
        if stored is None or not _has_stable_keys(write.place):
            return after
        home = write.place
        if write.in_place:
            home = st.KeyPlace(home, ex.Literal(-1, IntType(-1, -1)), stored.type, span=write.span)
        local = cast("st.LocalPlace", access_paths.as_place(stored))
        return {
            **_move_references(local, home, after),
            local.name: _Reference(home, stored.type, local),
        }

    def _capture_keys(self, place: st.Place, out: list[Stmt]) -> st.Place:
        """Return `place` with the keys that could change saved in temporaries."""
        if not isinstance(place, st.KeyPlace):
            return place
        base, key = self._capture_keys(place.base, out), place.key
        if not variables.is_value_of_locals(key) or variables.local_names([key]) & self.reassigned:
            if may_choose(key) and isinstance(base, st.KeyPlace):
                # A missing key raises before the choice.
                self.names.save(access_paths.read_place(base), "held", out)
            key = self.names.save(key, "key", out)
        return replace(place, base=base, key=key)

    def _compound(
        self, statement: st.If | st.For, rest: Body, env: Env, tail: Body | None, out: list[Stmt]
    ) -> tuple[Env | None, Body]:
        """Rewrite an `if` or a loop; return the facts after it and the statements still to do."""
        after = None if tail is None else (*rest, *tail)
        exits = len(self.exits.breaks), len(self.exits.continues)
        if isinstance(statement, st.If):
            rewritten, end = self._branch(statement, env, after)
        else:
            rewritten, end = self._loop(statement, env)
        ambiguous = {name for name, fact in (end or {}).items() if fact is _Fact.AMBIGUOUS}
        ambiguous -= {name for name, fact in env.items() if fact is _Fact.AMBIGUOUS}
        has_budget = self.duplications < _MAX_DUPLICATIONS
        if (
            has_budget
            and ambiguous & variables.local_names(rest)
            and (_mutates(rest) or _mutates((statement,)))
        ):
            self.duplications += 1
            if isinstance(statement, st.If):
                # The first attempt has recorded the jumps of these branches already.
                del self.exits.breaks[exits[0] :], self.exits.continues[exits[1] :]
                then, otherwise = (*statement.then, *rest), (*statement.otherwise, *rest)
                duplicated = replace(statement, then=then, otherwise=otherwise)
                (rewritten, end), rest = self._branch(duplicated, env, tail), ()
            elif after is not None:
                body = replace_breaks(statement.body, lambda _: after)
                rewritten, end = self._loop(replace(statement, body=body), env)
        out += rewritten
        return end, rest

    def _branch(self, statement: st.If, env: Env, tail: Body | None) -> tuple[Body, Env | None]:
        test = _substitute(statement.test, env)
        then, first = self.block(statement.then, env, tail)
        otherwise, second = self.block(statement.otherwise, env, tail)
        is_empty = test == TRUE and not then and not otherwise
        rewritten = () if is_empty else (st.If(test, then, otherwise, span=statement.span),)
        return rewritten, _join([first, second])

    def _loop(self, loop: st.For, env: Env) -> tuple[Body, Env | None]:
        loop = replace(loop, iterable=_substitute(loop.iterable, env))
        if _mutates(loop.body):
            prelude: list[Stmt] = []
            captured = loop
            if (place := access_paths.as_place(loop.iterable)) and _holds_object(
                loop.iterable.type
            ):
                iterable = _read(self._capture_keys(place, prelude), loop.iterable.type)
                captured = replace(loop, iterable=iterable)
            if keyed := selection.loop_over_keys(captured, self.names):
                rewritten, end = self._iterate(keyed.loop, env)
                if selection.keeps_elements(keyed, cast("st.For", rewritten[-1]).body):
                    return (*prelude, *rewritten), end
        return self._iterate(loop, env)

    def _iterate(self, loop: st.For, env: Env) -> tuple[Body, Env | None]:
        """Rewrite a loop's body with the facts that every iteration preserves."""
        outer, head = self.exits, env
        for name in loop.targets:
            head = _invalidate(
                st.Assign(st.LocalPlace(name, NONE), ex.Literal(None, NONE)), head, []
            )
        while True:
            self.exits = _LoopExits()
            body, end = self.block(loop.body, head, None)
            ends = [facts for facts in (end, *self.exits.continues) if facts is not None]
            kept = {
                name: fact
                for name, fact in head.items()
                if all(_is_same_fact(fact, facts.get(name)) for facts in ends)
            }
            if len(kept) == len(head):
                break
            head = kept
        breaks, self.exits = self.exits.breaks, outer
        refreshed = [
            _refresh(fact)
            for name, fact in env.items()
            if name not in head and isinstance(fact, _Reference)
        ]
        return (*refreshed, replace(loop, body=body)), _join([head, *breaks])


def _holds_object(type_: Type) -> bool:
    return any(map(is_mutable, union_members(type_)))


def _has_stable_keys(place: st.Place) -> bool:
    return all(
        variables.is_value_of_locals(node.key)
        for node in walk(place)
        if isinstance(node, st.KeyPlace)
    )


def _is_reference(value: Expr, env: Env) -> bool:
    place = access_paths.as_place(value)
    return isinstance(place, st.LocalPlace) and isinstance(env.get(place.name), _Reference)


def _stored_local(write: st.Assign, env: Env) -> Expr | None:
    """Return the local whose own object an assignment stores in a place, or appends to it."""
    match write:
        case st.Assign(value=ex.Concat(_, ex.ListLiteral((value,))), in_place=True):
            if getattr(write.place.type, "maxlen", None) is not None:
                return None
        case st.Assign(value=value, in_place=False):
            pass
        case _:
            return None
    local = access_paths.as_place(value)
    is_own = isinstance(local, st.LocalPlace) and local.name not in env
    is_elsewhere = local is not None and not access_paths.has_same_root(local, write.place)
    return value if is_own and is_elsewhere and _holds_object(value.type) else None


def _read(place: st.Place, type_: Type) -> Expr:
    value = access_paths.read_place(place)
    return value if is_assignable(value.type, type_) else ex.Narrow(value, type_, span=value.span)


def _refresh(reference: _Reference, *, is_move: bool = False) -> st.Assign:
    """Return the assignment that gives a local the current value of its object."""
    value = _read(reference.place, reference.type)
    return st.Assign(reference.local, value, is_move=is_move, span=reference.local.span)


def _invalidate(write: st.Assign, env: Env, out: list[Stmt], *, may_move: bool = True) -> Env:
    """Return the facts that survive `write`, and refresh each local that loses its place."""
    name = (
        write.place.name if isinstance(write.place, st.LocalPlace) and not write.in_place else None
    )
    lost = {
        key: fact
        for key, fact in env.items()
        if isinstance(fact, _Reference)
        and key != name
        and (
            access_paths.may_rebind(write, fact.place)
            or name in variables.local_names([fact.place])
        )
    }
    kept = {key: fact for key, fact in env.items() if key != name and key not in lost}
    owner = next(
        (x for x in lost.values() if may_move and selection.releases(write, x.place)), None
    )
    if owner is not None and owner.local.name not in variables.local_names([write]):
        del lost[owner.local.name]
        for key, fact in [*lost.items()]:
            if (place := access_paths.rebase(fact.place, owner.place, owner.local)) is not None:
                kept[key] = replace(lost.pop(key), place=place)
        # The others read their objects while the owner's is still in its place.
        out += [*map(_refresh, lost.values()), _refresh(owner, is_move=True)]
    else:
        out += map(_refresh, lost.values())
    return kept


def _move(write: st.Assign, env: Env, out: list[Stmt]) -> Env:
    """Emit a move.  No reference may still lead through the old place, which seems unshared now."""
    source = access_paths.source_place(write.value)
    after = dict(_invalidate(write, env, out))
    for name, fact in [*after.items()]:
        if (
            source
            and isinstance(fact, _Reference)
            and access_paths.may_rebind(st.Assign(source, TRUE), fact.place)
        ):
            place = access_paths.rebase(fact.place, source, write.place)
            if place is None:
                out.append(_refresh(fact))
                del after[name]
            else:
                after[name] = replace(fact, place=place)
    out.append(write)
    return after


def _move_references(local: st.LocalPlace, home: st.Place, env: Env) -> Env:
    """Return the facts with the references into `local` now leading through `home`."""
    return {
        name: replace(fact, place=access_paths.rebase(fact.place, local, home) or fact.place)
        if isinstance(fact, _Reference)
        else fact
        for name, fact in env.items()
    }


def _is_same_fact(left: _Reference | _Fact | None, right: _Reference | _Fact | None) -> bool:
    if isinstance(left, _Reference) and isinstance(right, _Reference):
        is_same_type = is_assignable(left.type, right.type) and is_assignable(right.type, left.type)
        return is_same_type and access_paths.is_same_place(left.place, right.place)
    return left is right


def _join(ends: list[Env | None]) -> Env | None:
    reached = [end for end in ends if end is not None]
    joined: dict[str, _Reference | _Fact] = {}
    for name in dict.fromkeys(name for facts in reached for name in facts):
        first, *others = (facts.get(name) for facts in reached)
        if first is not None and all(_is_same_fact(first, other) for other in others):
            joined[name] = first
        elif any(fact not in {None, *_CONSTANTS.values()} for fact in (first, *others)):
            joined[name] = _Fact.AMBIGUOUS
    return joined if reached else None


def _substitute_assignment(write: st.Assign, env: Env) -> st.Assign:
    place = _substitute_target(write.place, env, in_place=write.in_place)
    return replace(write, place=place, value=_substitute(write.value, env))


def _substitute_target(place: st.Place, env: Env, *, in_place: bool = False) -> st.Place:
    match place:
        case st.KeyPlace(base, key):
            base = _substitute_target(base, env, in_place=True)
            return replace(place, base=base, key=_substitute(key, env))
        case st.LocalPlace(name) if in_place and isinstance(fact := env.get(name), _Reference):
            return replace(fact.place, span=place.span)
        case _:
            return place


def _substitute(node: _N, env: Env) -> _N:
    """Return `node` with locals replaced by their places, and decided tests folded."""
    shadowed = variables.bound_names(node)

    def known_type(expr: Expr) -> Type:
        is_none = isinstance(expr, ex.Local) and env.get(expr.name) is _Fact.IS_NONE
        return NONE if is_none and expr.name not in shadowed else expr.type

    def visit(original: Node) -> Node:
        result = replace_children(original, visit)
        match result:
            case ex.Local(name) if isinstance(fact := env.get(name), _Reference):
                if shadowed & {name, *variables.local_names([fact.place])}:
                    return result
                return replace(_read(fact.place, fact.type), span=result.span)
            case ex.Local(name) if env.get(name) in {_Fact.IS_TRUE, _Fact.IS_FALSE}:
                is_true = env[name] is _Fact.IS_TRUE
                return result if name in shadowed else ex.Literal(is_true, BOOL, span=result.span)
            case ex.Narrow(operand, type_) if result is not original and is_assignable(
                operand.type, type_
            ):
                return operand
            case ex.Compare(ex.Relation.EQ | ex.Relation.NE as op, operand, ex.Literal(None)) if (
                _is_local(original)
            ):
                type_ = known_type(operand)
                if type_ == NONE or NONE not in union_members(type_):
                    return ex.Literal(
                        (type_ == NONE) == (op is ex.Relation.EQ), BOOL, span=result.span
                    )
            case ex.IsInstance(operand, options) if _is_local(original):
                members = union_members(known_type(operand))
                matching = [x for x in members if any(is_consistent(x, y) for y in options)]
                if len(matching) in {0, len(members)}:
                    return ex.Literal(bool(matching), BOOL, span=result.span)
                return replace(result, options=tuple(matching))
            case _:
                pass
        is_condition = result is not original and is_expr(result) and result.type == BOOL
        return simplify_root(cast("Expr", result)) if is_condition else result

    return cast("_N", visit(node)) if env else node


def _is_local(test: Node) -> bool:
    """Return whether a test is about a local, whose evaluation can be dropped."""
    operand = test.left if isinstance(test, ex.Compare) else cast("ex.IsInstance", test).operand
    return isinstance(access_paths.as_place(operand), st.LocalPlace)
