"""Must-alias analysis and copy propagation: replace a local by the place that holds its object.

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
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Final, TypeAlias, TypeGuard, TypeVar, cast

from modelcheck.compiler.lowering.core import access_paths, builders, effects
from modelcheck.compiler.lowering.statements.control_flow import replace_breaks
from modelcheck.compiler.references import identity, key_lists, selection, variables
from modelcheck.compiler.references.inlining import Body, inline_call
from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import Node, expand_statements, is_expr, replace_children, walk
from modelcheck.ir.type_relations import is_assignable, is_consistent, union_members
from modelcheck.ir.types import BOOL, NONE, IntType, ListKind, ListType, Type, is_mutable
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import FALSE, TRUE, simplify_root
from modelcheck.source.frozen import frozen

_N = TypeVar("_N", bound=Node)

_MAX_DUPLICATIONS: Final = 64
"""The most tail duplications in one function, which bounds its growth."""

_FORGOTTEN: Final = ex.Literal(None, NONE)
"""Assigned to a reference that is bound again before its next use; it emits nothing."""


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


@frozen
class _Listed:
    """A local is a temporary list of `items`, whose keys are in another local."""

    items: key_lists.KeyList
    local: st.LocalPlace
    has_escaped: bool = False
    """Whether the list itself may have an alias."""

    def may_be_changed_by(self, write: st.Assign) -> bool:
        containers = access_paths.steps(write.place)[: None if write.in_place else -1]
        may_be_alias = any(is_consistent(last.type, self.local.type) for last in containers[-1:])
        return access_paths.has_same_root(write.place, self.local) or (
            self.has_escaped and may_be_alias
        )

    def refresh(self) -> Body:
        """Return what gives the local the current values, unless that would cut off an alias."""
        binding = st.Assign(self.local, self.items.view(), span=self.local.span)
        return () if self.has_escaped else (binding,)


_Known: TypeAlias = _Reference | _Listed | _Fact
Env: TypeAlias = Mapping[str, _Known]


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
    nodes = [*walk(*body)]
    used = {node.name for node in nodes if isinstance(node, ex.Local)}
    used.update(st.root_place(node).name for node in nodes if isinstance(node, st.KeyPlace))
    dead = {id(copy) for copy in copies if st.root_place(copy.place).name not in used}

    return expand_statements(body, lambda statement: [] if id(statement) in dead else [statement])


def _mutates(body: Body) -> bool:
    """Return whether the statements can tell an object from a copy."""
    return any(
        isinstance(node, st.CallStmt)
        or effects.is_identity_test(node)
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
        refreshed: list[Stmt] = [
            _refresh(fact)
            for name, fact in env.items()
            if name not in head and isinstance(fact, _Reference)
        ]
        for name, fact in env.items():
            if name not in head and isinstance(fact, _Listed):
                refreshed += fact.refresh()
        return (*refreshed, replace(loop, body=body)), _join([head, *breaks])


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
            write = _substitute_assignment(statement, env)
            references = {name: x for name, x in env.items() if isinstance(x, _Reference)}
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
        """Give a call that lists objects a statement of its own, in which it can be inlined."""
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

    def _split_on_keys(self, write: st.Assign, held: _Reference) -> Body | None:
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
                return (*out, forget, write, _refresh(replace(held, place=place)))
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
        taken = (forget, _refresh(replace(held, place=saved)), write)
        kept = (forget, write, _refresh(replace(held, place=place)))
        return (*out, st.If(is_same, taken, kept, span=write.span))

    def _simple(self, statement: Stmt, env: Env, out: list[Stmt]) -> Env | None:
        if isinstance(statement, st.Assign) and statement.value is _FORGOTTEN:
            return _without(env, {st.root_place(statement.place).name})
        env = _mark_escapes(_substitute(statement, env), env, out)
        if isinstance(statement, st.CallStmt) and any(
            effects.is_mutable_inside(argument.type) for argument in statement.call.arguments
        ):
            env = _without(env, {fact.local.name for fact in _lists(env) if fact.has_escaped})
        return super()._simple(statement, env, out)

    def _assign(self, write: st.Assign, original: st.Assign, env: Env, out: list[Stmt]) -> Env:
        local = write.place
        if not _is_plain_list(local) or access_paths.as_place(write.value):
            return super()._assign(write, original, env, out)
        items = key_lists.as_key_list(write.value, self.names)
        if items is None or local.name in variables.local_names([items.element]):
            return super()._assign(write, original, env, out)
        keys = self.names.save(builders.as_list(items.keys), "keys", out)
        fact = _Listed(replace(items, keys=keys), local)
        if write.in_place:
            before = env.get(local.name)
            fact = replace(fact, has_escaped=not isinstance(before, _Listed) or before.has_escaped)
        write = replace(write, value=fact.items.view())
        if not fact.has_escaped:
            self.views.append((local, write.value))
        return {**super()._assign(write, write, env, out), local.name: fact}

    def _loop(self, loop: st.For, env: Env) -> tuple[Body, Env | None]:
        out: list[Stmt] = []
        iterable = _substitute(loop.iterable, env)
        viewed = _as_view(iterable, env)
        env = _mark_escapes(viewed, env, out)
        used = [fact for fact in _lists(env) if fact.items.keys in walk(viewed)]
        is_temporary = not isinstance(viewed, ex.MapValues) and not access_paths.as_place(viewed)
        keyed = selection.loop_over_key_list(replace(loop, iterable=viewed), self.names)
        if keyed and is_temporary:
            rewritten, end = self._iterate(keyed.loop, env)
            body = cast("st.For", rewritten[-1]).body
            if selection.keeps_elements(keyed, body) and all(_keeps_list(x, body) for x in used):
                return (*out, *rewritten), end
        out += (binding for fact in used for binding in fact.refresh())
        rewritten, end = super()._loop(loop, _without(env, {fact.local.name for fact in used}))
        return (*out, *rewritten), end


def _is_plain_list(local: st.Place) -> TypeGuard[st.LocalPlace]:
    is_list = isinstance(local.type, ListType) and local.type.kind is ListKind.LIST
    # A refinement mapping's result has a dot.
    return is_list and isinstance(local, st.LocalPlace) and "." not in local.name


def _may_be_same(left: st.Place, right: st.Place) -> bool:
    """Return whether only the values of their keys tell if two places are the same."""
    is_possible = identity.same_place_test(left, right) != FALSE
    return is_possible and not access_paths.is_same_place(left, right)


def _lists(env: Env) -> list[_Listed]:
    return [fact for fact in env.values() if isinstance(fact, _Listed)]


def _without(env: Env, names: set[str]) -> Env:
    return {name: fact for name, fact in env.items() if name not in names}


def _keeps_list(fact: _Listed, body: Body) -> bool:
    """Return whether a loop's body leaves the list that it iterates over as it is."""
    writes = (write for write in access_paths.writes(body) if write not in fact.refresh())
    is_read = st.read_variable(fact.local) in walk(*body)
    return not is_read and not any(map(fact.may_be_changed_by, writes))


def _mark_escapes(node: Node, env: Env, out: list[Stmt]) -> Env:
    """Return the facts after `node`, which may keep each list that it does not read as a view."""
    read = {child.name for child in walk(node) if isinstance(child, ex.Local)}
    escaping = [fact for fact in _lists(env) if fact.local.name in read and not fact.has_escaped]
    out += (binding for fact in escaping for binding in fact.refresh())
    return {**env, **{fact.local.name: replace(fact, has_escaped=True) for fact in escaping}}


def _invalidate_lists(write: st.Assign, env: Env, out: list[Stmt]) -> Env:
    for fact in _lists(env):
        element = fact.items.element
        locals_ = (access_paths.as_place(x) for x in walk(element) if isinstance(x, ex.Local))
        places = (*key_lists.places_of(element), *filter(None, locals_))
        if fact.may_be_changed_by(write) or any(access_paths.may_rebind(write, x) for x in places):
            out += fact.refresh()
            env = _without(env, {fact.local.name})
    return env


def _as_view(node: _N, env: Env) -> _N | Expr:
    fact = env.get(node.name) if isinstance(node, ex.Local) else None
    return fact.items.view() if isinstance(fact, _Listed) else node


def _read_lists(node: Node, env: Env) -> Node:
    """Return `node` with views in place of those operands that it does not keep."""
    match node:
        case ex.Index(ex.Local(name), index) if isinstance(fact := env.get(name), _Listed):
            if access_paths.as_place(fact.items.element) and not may_choose(index):
                return fact.items.at(builders.item_at(fact.items.keys, index))
        case ex.Size(ex.Local(name)) if isinstance(fact := env.get(name), _Listed):
            return replace(node, operand=fact.items.keys)
        case ex.Call(function) if not effects.is_mutable_inside(node.type):
            if effects.may_mutate(function):
                return node
        case (
            ex.Generator()
            | ex.Slice()
            | ex.Convert()
            | ex.Concat()
            | ex.Removed()
            | ex.Reversed()
            | ex.Compare()
        ):
            pass
        case _:
            return node
    return replace_children(node, lambda operand: _as_view(operand, env))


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
    env = _invalidate_lists(write, env, out)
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
    if source is not None:
        env = _invalidate_lists(st.Assign(source, TRUE), env, out)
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
    env = _invalidate_lists(st.Assign(local, TRUE), env, [])
    return {
        name: replace(fact, place=access_paths.rebase(fact.place, local, home) or fact.place)
        if isinstance(fact, _Reference)
        else fact
        for name, fact in env.items()
    }


def _is_same_fact(left: _Known | None, right: _Known | None) -> bool:
    if isinstance(left, _Reference) and isinstance(right, _Reference):
        is_same_type = is_assignable(left.type, right.type) and is_assignable(right.type, left.type)
        return is_same_type and access_paths.is_same_place(left.place, right.place)
    return left is right


def _join(ends: list[Env | None]) -> Env | None:
    reached = [end for end in ends if end is not None]
    joined: dict[str, _Known] = {}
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
            place = replace(place, base=base, key=_substitute(key, env))
            if (
                in_place
                and isinstance(base, st.LocalPlace)
                and isinstance(env.get(base.name), _Listed)
            ):
                item = cast("Expr", _read_lists(access_paths.read_place(place), env))
                return access_paths.as_place(item) or place
            return place
        case st.LocalPlace(name) if in_place and isinstance(fact := env.get(name), _Reference):
            return replace(fact.place, span=place.span)
        case _:
            return place


def _substitute(node: _N, env: Env) -> _N:
    """Return `node` with locals replaced by their places, and decided tests folded."""
    if not env:
        return node
    shadowed = variables.bound_names(node)
    lists = {
        fact.local.name: fact
        for fact in _lists(env)
        if shadowed.isdisjoint(variables.local_names([fact.local, fact.items.at(TRUE)]))
    }

    def known_type(expr: Expr) -> Type:
        is_none = isinstance(expr, ex.Local) and env.get(expr.name) is _Fact.IS_NONE
        return NONE if is_none and expr.name not in shadowed else expr.type

    def visit(original: Node) -> Node:
        result = replace_children(original, visit)
        if lists:
            result = _read_lists(result, lists)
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

    return cast("_N", visit(node))


def _is_local(test: Node) -> bool:
    """Return whether a test is about a local, whose evaluation can be dropped."""
    operand = test.left if isinstance(test, ex.Compare) else cast("ex.IsInstance", test).operand
    return isinstance(access_paths.as_place(operand), st.LocalPlace)
