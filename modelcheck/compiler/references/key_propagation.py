"""Copy propagation of references that also saves and compares keys at run time.

This extends `propagation.py`, and has the same contract.  It runs only if that pass leaves an
alias, or for `frames.py`, so other specs keep their simpler IR.  It adds four things:

1. A temporary list of objects is followed by saving their keys (`key_lists.py`).
2. An `is` between two places becomes a comparison of their keys (`identity.py`).
3. A write that may remove or replace the object of a reference is split into two cases:

       job = self.jobs[a]                job = self.jobs[a]
       del self.jobs[b]         ->       if a == b:
       job.runs += 1                         job = self.jobs[b]; del self.jobs[b]
                                         else:
                                             del self.jobs[b]; job = self.jobs[a]
                                         job.runs += 1

   The basic rules do the rest.  `job` owns its object after the first branch and is a reference
   after the second, so tail duplication gives each branch its own `job.runs += 1`.
4. In `job.ticket = self.rotate()`, a callee that may replace the object of `job` is inlined.

Tests: `tests/differential/constructs/test_references.py`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final, TypeGuard, cast

from modelcheck.compiler.lowering.core import access_paths, builders, effects
from modelcheck.compiler.references import identity, key_lists, must_alias, selection, variables
from modelcheck.compiler.references.inlining import (
    Body,
    Originals,
    inlinable,
    inline_body,
    resolve_in_each_function,
)
from modelcheck.compiler.references.must_alias import (
    Env,
    Reference,
    TemporaryList,
    refresh,
)
from modelcheck.compiler.references.propagation import (
    Continuation,
    Propagator,
    Rewritten,
    after_call,
    may_be_mapping_result,
    needs_propagation,
    without_dead_copies,
)
from modelcheck.compiler.references.substitution import (
    as_view,
    substitute,
    substitute_target,
)
from modelcheck.compiler.rewrites.function_map import map_body
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import replace_children, walk
from modelcheck.ir.types import NONE, ListKind, ListType
from modelcheck.ir.writes import writes
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import FALSE

_FORGOTTEN: Final = ex.Literal(None, NONE)
"""The value that marks a statement of `_forget`.  It is recognised by identity."""


def resolve_references_by_keys(module: Typed) -> Typed:
    """Return a module with the same meaning in CPython, and as few aliases as possible."""
    return resolve_in_each_function(module, _propagate)


def _propagate(function: st.Function, originals: Originals) -> st.Function:
    propagator = _KeyPropagator(function, originals)
    if needs_propagation(function):
        function = propagator.run()
    views = [
        write for write in writes(function.body) if (write.place, write.value) in propagator.views
    ]
    function = replace(function, body=without_dead_copies(function.body, views))
    return map_body(function, lambda node: identity.resolve_identity_tests(node, propagator.names))


class _KeyPropagator(Propagator):
    """Also follows temporary lists, and references whose entry a write may replace or remove.

    A list's local is still assigned, so its fact can be dropped at any point: the alias analysis
    then judges the remaining uses.
    """

    def __init__(self, function: st.Function, originals: Originals) -> None:
        super().__init__(function, originals)
        self.views: list[tuple[st.Place, Expr]] = []
        """The temporary lists, each with the view that rebuilds it and cannot raise."""

    def _expand(self, statement: Stmt, env: Env, following: Continuation) -> Body | None:
        expansion = self._hoist_call(statement)
        if isinstance(statement, st.CallStmt) and _may_displace_target(statement, env):
            # The callee's writes become direct, so that the reference can follow its object.
            later = following.until_return()
            call = inlinable(statement.call, self.originals)
            expansion = inline_body(call, statement.result, self.names, later)
        if not expansion and isinstance(statement, st.Assign):
            write = self._substituted(statement, env)
            live = _live_references(env, following)
            if isinstance(write.place, st.LocalPlace) and not write.in_place:
                expansion = key_lists.select_by_key(write, self.names)
                source = access_paths.as_place(write.value)
                if source and any(_may_be_same(source, held.place) for held in live):
                    # Another local may name the same object, so this must not become a move.  If
                    # a removal follows, it is split into cases first.
                    return None
            else:
                # Split for one reference.  The others get their turn when the result is expanded.
                splits = (self._split_on_keys(write, held) for held in live)
                expansion = next(filter(None, splits), None)
        return expansion or super()._expand(statement, env, following)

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

    # --- Writes that may displace the object of a reference.

    def _split_on_keys(self, write: st.Assign, held: Reference) -> Body | None:
        """Return `write`, with statements that keep track of the object of `held`, if needed."""
        place = held.place
        if not isinstance(place, st.KeyPlace) or not access_paths.may_rebind(write, place):
            return None
        if may_choose(write) or not self._can_duplicate:
            return None
        match write.value:
            case _ if not write.in_place:
                target = write.place
            case ex.Removed(_, key) | ex.Conditional(ex.Membership(), ex.Removed(_, key)):
                target = st.KeyPlace(write.place, key, place.type, span=write.span)
            case ex.Concat(items) if items == access_paths.read_place(place.base) and (
                access_paths.is_same_place(write.place, place.base)
            ):
                return self._append(write, held, place)
            case _:
                return None
        return self._case_split(write, target, held, place) if _may_be_same(place, target) else None

    def _append(self, write: st.Assign, held: Reference, place: st.KeyPlace) -> Body:
        """Make the index of `place` non-negative, so that the append `write` cannot shift it."""
        out: list[Stmt] = []
        index = self.names.save(identity.position(place, place.key), "key", out)
        return (*out, _forget(held), write, _rebind(held, replace(place, key=index)))

    def _case_split(
        self, write: st.Assign, target: st.Place, held: Reference, place: st.KeyPlace
    ) -> Body:
        """Branch on whether `target`, which `write` removes or replaces, is the place of `held`."""
        self.duplications += 1
        out: list[Stmt] = []
        is_removal = write.in_place
        if not is_removal:  # CPython evaluates the value before the keys of the target.
            write = replace(write, value=self.names.save(write.value, "new", out))
        saved = cast("st.KeyPlace", self._capture_keys(target, out))
        pairs = zip(*map(access_paths.key_places, (target, saved)), strict=True)
        value = variables.replace_nodes(write.value, {old.key: new.key for old, new in pairs})
        write = replace(write, place=saved.base if is_removal else saved, value=value)
        is_same = identity.same_place_test(place, saved)
        index = identity.position(place, place.key)
        is_list_item = index is not place.key  # `position` returns any other key unchanged.
        if is_removal and is_list_item:  # Removing an earlier item lowers the index by one.
            is_later = builders.compare(index, ">", identity.position(place, saved.key))
            is_moved = ex.And((identity.same_place_test(place.base, saved.base), is_later))
            index = builders.arith(index, "-", builders.as_int(is_moved))
            place = replace(place, key=self.names.save(index, "key", out))
        taken = (_forget(held), _rebind(held, saved), write)
        kept = (_forget(held), write, _rebind(held, place))
        return (*out, st.If(is_same, taken, kept, span=write.span))

    # --- Temporary lists.

    def _simple(self, statement: Stmt, env: Env, out: list[Stmt]) -> Env | None:
        if isinstance(statement, st.Assign) and statement.value is _FORGOTTEN:
            return must_alias.without(env, {st.root_place(statement.place).name})
        if must_alias.list_facts(env):
            env = must_alias.mark_escapes(substitute(statement, env), env, out)
        if isinstance(statement, st.CallStmt) and any(
            effects.is_mutable_inside(argument.type) for argument in statement.call.arguments
        ):
            # The callee may change an escaped list through its argument.
            env = must_alias.without(
                env, {fact.local.name for fact in must_alias.list_facts(env) if fact.has_escaped}
            )
        return super()._simple(statement, env, out)

    def _assign(self, write: st.Assign, original: st.Assign, env: Env, out: list[Stmt]) -> Env:
        """Emit an assignment.  If it builds a list of objects, save their keys first."""
        local = write.place
        if not _is_plain_list(local) or access_paths.as_place(write.value):
            return super()._assign(write, original, env, out)
        items = key_lists.as_key_list(write.value, self.names)
        if items is None or local.name in variables.local_names([items.element]):
            return super()._assign(write, original, env, out)
        keys = self.names.save(builders.as_list(items.keys), "keys", out)
        fact = TemporaryList(replace(items, keys=keys), local)
        if write.in_place:
            before = env.get(local.name)
            fact = replace(
                fact, has_escaped=not isinstance(before, TemporaryList) or before.has_escaped
            )
        write = replace(write, value=fact.items.view())
        if not fact.has_escaped:
            self.views.append((local, write.value))
        return {**super()._assign(write, write, env, out), local.name: fact}

    def _loop(self, loop: st.For, env: Env) -> Rewritten:
        """Iterate over the keys of a temporary list, or else refresh and forget the lists used."""
        out: list[Stmt] = []
        iterable = substitute(loop.iterable, env)
        viewed = as_view(iterable, env)
        env = must_alias.mark_escapes(viewed, env, out)
        used = [fact for fact in must_alias.list_facts(env) if fact.items.keys in walk(viewed)]
        is_temporary = not isinstance(viewed, ex.MapValues) and not access_paths.as_place(viewed)
        keyed = selection.loop_over_key_list(replace(loop, iterable=viewed), self.names)
        if keyed and is_temporary:
            rewritten = self._iterate(keyed.loop, env)
            body = rewritten.loop.body
            if selection.keeps_elements(keyed, body) and all(
                _keeps_list(fact, body) for fact in used
            ):
                return rewritten.preceded_by(out)
        out += (binding for fact in used for binding in fact.refresh())
        plain = super()._loop(loop, must_alias.without(env, {fact.local.name for fact in used}))
        return Rewritten((*out, *plain.body), plain.env)


def _live_references(env: Env, following: Continuation) -> list[Reference]:
    """Return the references that later code mentions.  In a loop, only the same block counts."""
    references = {name: fact for name, fact in env.items() if isinstance(fact, Reference)}
    if not references:
        return []
    used = variables.local_names(following.until_return() or following.rest)
    return [fact for name, fact in references.items() if name in used]


def _forget(held: Reference) -> st.Assign:
    """Return a marker at which `_simple` drops the fact `held`, and emits nothing.

    The local is not refreshed, so a `_rebind` must come before its next use.
    """
    return st.Assign(held.local, _FORGOTTEN)


def _rebind(held: Reference, place: st.Place) -> st.Assign:
    """Return the assignment that makes the local of `held` a reference to `place`."""
    return refresh(replace(held, place=place))


def _is_plain_list(local: st.Place) -> TypeGuard[st.LocalPlace]:
    is_list = isinstance(local.type, ListType) and local.type.kind is ListKind.LIST
    return is_list and isinstance(local, st.LocalPlace) and not may_be_mapping_result(local)


def _may_displace_target(statement: st.CallStmt, env: Env) -> bool:
    """Return whether the callee may replace an object that the target of its result refers to."""
    place = statement.result
    return isinstance(place, st.KeyPlace) and (
        substitute_target(place, env) != substitute_target(place, after_call(statement.call, env))
    )


def _may_be_same(left: st.Place, right: st.Place) -> bool:
    """Return whether only the values of their keys tell if two places are the same."""
    is_possible = identity.same_place_test(left, right) != FALSE
    return is_possible and not access_paths.is_same_place(left, right)


def _keeps_list(fact: TemporaryList, body: Body) -> bool:
    """Return whether a loop's body leaves the list that it iterates over as it is."""
    written = (write for write in writes(body) if write not in fact.refresh())
    is_read = st.read_variable(fact.local) in walk(*body)
    return not is_read and not any(map(fact.may_be_changed_by, written))
