"""Copy propagation of references: replace a local by the place that holds its object.

    job = self.jobs[self.current]             key = self.current
    job.runs += 1                    ->       job = self.jobs[key]
                                              self.jobs[key].runs += 1

Every rewrite preserves the meaning under CPython's reference semantics, and none is required: a
local whose place is unknown stays as it is.  The alias analysis then decides whether value
semantics gives the same result.  Where paths disagree on a local's place, the code after the join
is duplicated into them (tail duplication).

The second attempt, `_KeyPropagator`, also follows temporary lists, and compares keys at run time.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import Final, TypeGuard, cast

from modelcheck.compiler.checks.update_patterns import key_path
from modelcheck.compiler.lowering.core import access_paths, builders, effects
from modelcheck.compiler.lowering.statements.control_flow import replace_breaks
from modelcheck.compiler.references import identity, key_lists, must_alias, selection, variables
from modelcheck.compiler.references.inlining import Body, inline_call
from modelcheck.compiler.references.must_alias import (
    Env,
    Fact,
    Listed,
    Reference,
    invalidate,
    refresh,
)
from modelcheck.compiler.references.substitution import (
    as_view,
    substitute,
    substitute_assignment,
    substitute_target,
)
from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import expand_statements, replace_children, walk
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import NONE, IntType, ListKind, ListType, Type, is_mutable
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.source.frozen import memoised

_MAX_DUPLICATIONS: Final = 64
"""The most tail duplications in one function, which bounds its growth."""

_FORGOTTEN: Final = ex.Literal(None, NONE)
"""Assigned to a reference that is bound again before its next use; it emits nothing."""


@dataclass
class _LoopExits:
    breaks: list[Env] = field(default_factory=list[Env])
    continues: list[Env] = field(default_factory=list[Env])


def resolve_references(module: Typed, *, by_keys: bool = False) -> Typed:
    """Return a module with the same meaning in CPython, and as few aliases as possible."""
    return map_functions(module, _propagate_keys if by_keys else _propagate)


def _propagate_keys(function: st.Function) -> st.Function:
    propagator = _KeyPropagator(function)
    function = _propagate(function, propagator)
    views = [
        x for x in access_paths.writes(function.body) if (x.place, x.value) in propagator.views
    ]
    function = replace(function, body=_without_dead_copies(function.body, views))
    return map_body(function, lambda node: identity.resolve_identity_tests(node, propagator.names))


def _propagate(function: st.Function, propagator: _Propagator | None = None) -> st.Function:
    """Return `function` with its aliases replaced by places, where those are known."""
    assigns_field = any(
        isinstance(write.place, st.FieldPlace) for write in access_paths.writes(function.body)
    )
    if not assigns_field and not _mutates(function.body):
        return function
    tail = (st.Return(None, span=function.span),) if function.result is None else ()
    propagator = propagator or _Propagator(function)
    body, _ = propagator.block(function.body, {}, tail)
    return replace(function, body=_without_dead_copies(body, propagator.copies))


def _without_dead_copies(body: Body, copies: list[st.Assign]) -> Body:
    """Return `body` without those of `copies`, which cannot raise, whose local is never used."""
    nodes = [*walk(*body)] if copies else []
    used = {node.name for node in nodes if isinstance(node, ex.Local)}
    used.update(st.root_place(node).name for node in nodes if isinstance(node, st.KeyPlace))
    dead = {id(copy) for copy in copies if st.root_place(copy.place).name not in used}

    return expand_statements(body, lambda statement: [] if id(statement) in dead else [statement])


def _mutates(body: Body) -> bool:
    """Return whether the statements can tell an object from a copy."""
    return any(map(_statement_mutates, body))


@memoised
def _statement_mutates(statement: Stmt) -> bool:
    return any(
        isinstance(node, st.CallStmt)
        or effects.is_identity_test(node)
        or (isinstance(node, st.Assign) and (node.in_place or isinstance(node.place, st.KeyPlace)))
        for node in walk(statement)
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
        self._substitutions: dict[int, tuple[st.Assign, Env, st.Assign]] = {}
        """By identity, each assignment with the facts and the result of its last substitution."""

    def _substituted(self, write: st.Assign, env: Env) -> st.Assign:
        """Memoise `substitute_assignment`, which each possible expansion needs."""
        _, last_env, result = self._substitutions.get(id(write), (write, None, write))
        if last_env is not env:
            result = substitute_assignment(write, env)
            self._substitutions[id(write)] = write, env, result
        return result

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
            test = substitute(statement.test, env)
            if test in {TRUE, FALSE} and (statement.then or statement.otherwise):
                taken = statement.then if test == TRUE else statement.otherwise
                return taken or (st.If(TRUE, (), (), span=statement.span),)
        if not isinstance(statement, st.Assign) or statement.is_move:
            return None
        if rest and isinstance(rest[0], st.Assign):
            read = self._substituted(statement, env)
            later = variables.local_names(rest[:1])
            is_own = isinstance(read.place, st.LocalPlace) and read.place.name in later
            if not is_own and (
                moved := selection.as_move(read, self._substituted(rest[0], env), self.names)
            ):
                return moved
        is_needed = _mutates(rest if tail is None else tail) or tail is None
        return selection.split_selection(statement, self.names) if is_needed else None

    def _simple(self, statement: Stmt, env: Env, out: list[Stmt]) -> Env | None:
        match statement:
            case st.Assign():
                return self._assign(self._substituted(statement, env), statement, env, out)
            case st.CallStmt(call, place):
                target = place and substitute_target(place, env)
                rewritten = replace(statement, call=substitute(call, env), result=target)
                for write in access_paths.writes([rewritten]):
                    env = invalidate(write, env, out, may_move=False)
                out.append(rewritten)
                return env
            case st.Break():
                self.exits.breaks.append(env)
            case st.Continue():
                self.exits.continues.append(env)
            case _:
                pass
        statement = substitute(statement, env)
        out.append(statement)
        ends = isinstance(statement, st.Break | st.Continue | st.Return | st.Fail)
        return None if ends or statement == st.Require(FALSE) else env

    def _assign(self, write: st.Assign, original: st.Assign, env: Env, out: list[Stmt]) -> Env:
        place, value = write.place, write.value
        if write.is_move:
            return must_alias.emit_move(write, env, out)
        is_object = _holds_object(value.type)
        source = access_paths.as_place(value) if is_object and not write.in_place else None
        is_alias = isinstance(place, st.LocalPlace) or _is_reference(original.value, env)
        if source is not None and is_alias and access_paths.is_same_place(source, place):
            return env  # it stores an object where it is already
        if isinstance(place, st.LocalPlace) and not write.in_place:
            if source is not None and place.name not in variables.local_names([source]):
                source = self._capture_keys(source, out)
                env = invalidate(write, env, out)
                binding = replace(write, value=must_alias.read_as(source, value.type))
                out.append(binding)
                if _is_reference(original.value, env) and "." not in place.name:
                    self.copies.append(binding)  # a refinement mapping's result has a dot
                return {**env, place.name: Reference(source, value.type, place)}
            env = invalidate(write, env, out)
            out.append(write)
            constant = must_alias.CONSTANTS.get(value) if isinstance(value, ex.Literal) else None
            return env if constant is None else {**env, place.name: constant}
        stored = _stored_local(write, env)
        if stored is not None and not may_choose(write):
            write = replace(write, place=self._capture_keys(place, out))
        after = invalidate(write, env, out)
        out.append(write)
        if stored is None or not _has_stable_keys(write.place):
            return after
        home = write.place
        if write.in_place:
            home = st.KeyPlace(home, ex.Literal(-1, IntType(-1, -1)), stored.type, span=write.span)
        local = cast("st.LocalPlace", access_paths.as_place(stored))
        return {
            **must_alias.redirect_references(local, home, after),
            local.name: Reference(home, stored.type, local),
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
        ambiguous = {name for name, fact in (end or {}).items() if fact is Fact.AMBIGUOUS}
        ambiguous -= {name for name, fact in env.items() if fact is Fact.AMBIGUOUS}
        has_budget = self.duplications < _MAX_DUPLICATIONS
        if (
            has_budget
            and ambiguous  # or else there is no need to walk the rest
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
        test = substitute(statement.test, env)
        then, first = self.block(statement.then, env, tail)
        otherwise, second = self.block(statement.otherwise, env, tail)
        is_empty = test == TRUE and not then and not otherwise
        rewritten = () if is_empty else (st.If(test, then, otherwise, span=statement.span),)
        return rewritten, must_alias.join([first, second])

    def _loop(self, loop: st.For, env: Env) -> tuple[Body, Env | None]:
        loop = replace(loop, iterable=substitute(loop.iterable, env))
        if _mutates(loop.body):
            prelude: list[Stmt] = []
            captured = loop
            if (place := access_paths.as_place(loop.iterable)) and _holds_object(
                loop.iterable.type
            ):
                iterable = must_alias.read_as(
                    self._capture_keys(place, prelude), loop.iterable.type
                )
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
            head = invalidate(
                st.Assign(st.LocalPlace(name, NONE), ex.Literal(None, NONE)), head, []
            )
        while True:
            self.exits = _LoopExits()
            body, end = self.block(loop.body, head, None)
            ends = [facts for facts in (end, *self.exits.continues) if facts is not None]
            kept = {
                name: fact
                for name, fact in head.items()
                if all(must_alias.is_same_fact(fact, facts.get(name)) for facts in ends)
            }
            if len(kept) == len(head):
                break
            head = kept
        breaks, self.exits = self.exits.breaks, outer
        refreshed: list[Stmt] = [
            refresh(fact)
            for name, fact in env.items()
            if name not in head and isinstance(fact, Reference)
        ]
        for name, fact in env.items():
            if name not in head and isinstance(fact, Listed):
                refreshed += fact.refresh()
        return (*refreshed, replace(loop, body=body)), must_alias.join([head, *breaks])


class _KeyPropagator(_Propagator):
    """Also follows temporary lists, and references whose entry a write may replace or remove.

    A list's local is still assigned, so its fact can be dropped at any point: the alias analysis
    then judges the remaining uses.
    """

    def __init__(self, function: st.Function) -> None:
        super().__init__(function)
        self.views: list[tuple[st.Place, Expr]] = []
        """The temporary lists, each with the view that rebuilds it and cannot raise."""

    def _expand(self, statement: Stmt, rest: Body, env: Env, tail: Body | None) -> Body | None:
        expansion = self._hoist_call(statement)
        if not expansion and isinstance(statement, st.Assign):
            write = self._substituted(statement, env)
            references = {name: x for name, x in env.items() if isinstance(x, Reference)}
            live = variables.local_names(rest if tail is None else tail) if references else ()
            held = [x for name, x in references.items() if name in live]
            expansion = next(filter(None, (self._split_on_keys(write, x) for x in held)), None)
            if isinstance(write.place, st.LocalPlace) and not write.in_place:
                expansion = key_lists.select_by_key(write, self.names)
                source = access_paths.as_place(write.value)
                if source and any(_may_be_same(source, fact.place) for fact in held):
                    return None  # not a move yet: a removal that follows is split first
        return expansion or super()._expand(statement, rest, env, tail)

    def _hoist_call(self, statement: Stmt) -> Body | None:
        """Move a call that lists objects to a statement of its own, where it can be inlined."""
        if not isinstance(statement, st.For | st.Assign):
            return None
        value = statement.iterable if isinstance(statement, st.For) else statement.value
        call = key_lists.leading_call(value)
        if call is None or (call is value and isinstance(statement, st.Assign)):
            return None
        # `min` and `sorted` repeat their operand, but two calls in the source must remain two.
        is_repeated = any(node == call and node.span != call.span for node in walk(value))
        if is_repeated or variables.bound_names(value) & variables.local_names([call]):
            return None
        out: list[Stmt] = []
        rewritten = variables.replace_nodes(value, {call: self.names.save(call, "items", out)})
        return (*out, replace_children(statement, lambda x: rewritten if x is value else x))

    def _split_on_keys(self, write: st.Assign, held: Reference) -> Body | None:
        """Return `write`, with a test of whether it takes the object of `held` out of its place."""
        place, out = held.place, list[Stmt]()
        if not isinstance(place, st.KeyPlace) or not access_paths.may_rebind(write, place):
            return None
        if may_choose(write) or self.duplications >= _MAX_DUPLICATIONS:
            return None
        forget = st.Assign(held.local, _FORGOTTEN)
        index = identity.position(place, place.key)
        match write.value:
            case _ if not write.in_place:
                target = write.place
            case ex.Removed(_, key) | ex.Conditional(ex.Membership(), ex.Removed(_, key)):
                target = st.KeyPlace(write.place, key, place.type, span=write.span)
            case ex.Concat(items) if items == access_paths.read_place(place.base) and (
                access_paths.is_same_place(write.place, place.base)
            ):  # an append, which changes only what a negative index means
                place = replace(place, key=self.names.save(index, "key", out))
                return (*out, forget, write, refresh(replace(held, place=place)))
            case _:
                return None
        if not _may_be_same(place, target):
            return None
        self.duplications += 1
        if not write.in_place:
            write = replace(write, value=self.names.save(write.value, "new", out))
        saved = cast("st.KeyPlace", self._capture_keys(target, out))
        pairs = zip(*map(access_paths.key_places, (target, saved)), strict=True)
        value = variables.replace_nodes(write.value, {old.key: new.key for old, new in pairs})
        write = replace(write, place=saved.base if write.in_place else saved, value=value)
        is_same = identity.same_place_test(place, saved)
        if write.in_place and index is not place.key:  # the later items of a list move up
            is_later = builders.compare(index, ">", identity.position(place, saved.key))
            is_moved = ex.And((identity.same_place_test(place.base, saved.base), is_later))
            index = builders.arith(index, "-", builders.as_int(is_moved))
            place = replace(place, key=self.names.save(index, "key", out))
        taken = (forget, refresh(replace(held, place=saved)), write)
        kept = (forget, write, refresh(replace(held, place=place)))
        return (*out, st.If(is_same, taken, kept, span=write.span))

    def _simple(self, statement: Stmt, env: Env, out: list[Stmt]) -> Env | None:
        if isinstance(statement, st.Assign) and statement.value is _FORGOTTEN:
            return must_alias.without(env, {st.root_place(statement.place).name})
        if must_alias.list_facts(env):
            env = must_alias.mark_escapes(substitute(statement, env), env, out)
        if isinstance(statement, st.CallStmt) and any(
            effects.is_mutable_inside(argument.type) for argument in statement.call.arguments
        ):
            env = must_alias.without(
                env, {fact.local.name for fact in must_alias.list_facts(env) if fact.has_escaped}
            )
        return super()._simple(statement, env, out)

    def _assign(self, write: st.Assign, original: st.Assign, env: Env, out: list[Stmt]) -> Env:
        local = write.place
        if not _is_plain_list(local) or access_paths.as_place(write.value):
            return super()._assign(write, original, env, out)
        items = key_lists.as_key_list(write.value, self.names)
        if items is None or local.name in variables.local_names([items.element]):
            return super()._assign(write, original, env, out)
        keys = self.names.save(builders.as_list(items.keys), "keys", out)
        fact = Listed(replace(items, keys=keys), local)
        if write.in_place:
            before = env.get(local.name)
            fact = replace(fact, has_escaped=not isinstance(before, Listed) or before.has_escaped)
        write = replace(write, value=fact.items.view())
        if not fact.has_escaped:
            self.views.append((local, write.value))
        return {**super()._assign(write, write, env, out), local.name: fact}

    def _loop(self, loop: st.For, env: Env) -> tuple[Body, Env | None]:
        out: list[Stmt] = []
        iterable = substitute(loop.iterable, env)
        viewed = as_view(iterable, env)
        env = must_alias.mark_escapes(viewed, env, out)
        used = [fact for fact in must_alias.list_facts(env) if fact.items.keys in walk(viewed)]
        is_temporary = not isinstance(viewed, ex.MapValues) and not access_paths.as_place(viewed)
        keyed = selection.loop_over_key_list(replace(loop, iterable=viewed), self.names)
        if keyed and is_temporary:
            rewritten, end = self._iterate(keyed.loop, env)
            body = cast("st.For", rewritten[-1]).body
            if selection.keeps_elements(keyed, body) and all(_keeps_list(x, body) for x in used):
                return (*out, *rewritten), end
        out += (binding for fact in used for binding in fact.refresh())
        rewritten, end = super()._loop(
            loop, must_alias.without(env, {fact.local.name for fact in used})
        )
        return (*out, *rewritten), end


def _is_plain_list(local: st.Place) -> TypeGuard[st.LocalPlace]:
    is_list = isinstance(local.type, ListType) and local.type.kind is ListKind.LIST
    # A refinement mapping's result has a dot.
    return is_list and isinstance(local, st.LocalPlace) and "." not in local.name


def _may_be_same(left: st.Place, right: st.Place) -> bool:
    """Return whether only the values of their keys tell if two places are the same."""
    is_possible = identity.same_place_test(left, right) != FALSE
    return is_possible and not access_paths.is_same_place(left, right)


def _keeps_list(fact: Listed, body: Body) -> bool:
    """Return whether a loop's body leaves the list that it iterates over as it is."""
    writes = (write for write in access_paths.writes(body) if write not in fact.refresh())
    is_read = st.read_variable(fact.local) in walk(*body)
    return not is_read and not any(map(fact.may_be_changed_by, writes))


def _holds_object(type_: Type) -> bool:
    return any(map(is_mutable, union_members(type_)))


def _has_stable_keys(place: st.Place) -> bool:
    return all(variables.is_value_of_locals(key) for key in key_path(place))


def _is_reference(value: Expr, env: Env) -> bool:
    place = access_paths.as_place(value)
    return isinstance(place, st.LocalPlace) and isinstance(env.get(place.name), Reference)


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
