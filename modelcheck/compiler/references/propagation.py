"""Copy propagation of references: replace a local by the place that holds its object.

A *place* is a variable, or an attribute or item of a place.  Compiled code copies objects, so a
write through a local reaches the state only if it is redirected to the place:

    job = self.jobs[self.current]             key = self.current
    job.runs += 1                    ->       job = self.jobs[key]
                                              self.jobs[key].runs += 1

`Propagator` walks a function forwards with the facts of `must_alias.py`, such as "`job` is at
`self.jobs[key]`".  If two paths give a local different places, the code after their join is copied
into both (tail duplication).  `key_propagation.py` extends the pass for the specs that need more.

Every rewrite must preserve the meaning that the code has in CPython, but it is always safe to skip
one.  `value_semantics.py` runs the alias analysis on the result, and does not compile a spec in
which a copy could still be told from the original.

Temporaries are numbered in the order of their creation, including those of discarded rewrites.
Changing that order changes the IR, by whose digest stored results are found.

Algorithm: copy propagation and tail duplication.

Tests: `tests/differential/constructs/test_references.py`, where
`test_generated_actions_follow_cpython_or_are_not_compiled` compares the results with CPython's.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Final, NamedTuple, cast

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.lazy_generators import rebinds_late_read
from modelcheck.compiler.checks.update_patterns import key_path
from modelcheck.compiler.lowering.core import access_paths, effects
from modelcheck.compiler.lowering.statements.control_flow import replace_breaks
from modelcheck.compiler.references import must_alias, selection, variables
from modelcheck.compiler.references.inlining import (
    Body,
    Originals,
    inline_call,
    resolve_in_each_function,
)
from modelcheck.compiler.references.must_alias import (
    Env,
    Reference,
    Status,
    TemporaryList,
    invalidate,
    refresh,
)
from modelcheck.compiler.references.substitution import (
    substitute,
    substitute_assignment,
    substitute_target,
)
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import expand_statements, walk, walk_statements
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import NONE, IntType, Type, is_mutable
from modelcheck.ir.writes import callee_writes, direct_writes, writes
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.source.frozen import memoised

_MAX_DUPLICATIONS: Final = 64
"""The most duplications of code in one function, which bounds its growth."""


def resolve_references(module: Typed) -> Typed:
    """Return a module with the same meaning in CPython, and as few aliases as possible."""
    return resolve_in_each_function(module, _propagate)


def _propagate(function: st.Function, originals: Originals) -> st.Function:
    return Propagator(function, originals).run() if needs_propagation(function) else function


def needs_propagation(function: st.Function) -> bool:
    """Return whether a function assigns a field, or can tell an object from a copy."""
    assigns_field = any(isinstance(write.place, st.FieldPlace) for write in writes(function.body))
    return assigns_field or _observes_sharing(function.body)


class Rewritten(NamedTuple):
    """The result of rewriting some statements."""

    body: Body
    env: Env | None
    """The facts after them, or `None` if control never reaches their end."""


class _RewrittenLoop(NamedTuple):
    refreshes: list[Stmt]
    """Assignments that update each local whose fact does not survive the loop."""
    loop: st.For
    env: Env | None

    def preceded_by(self, prelude: list[Stmt]) -> Rewritten:
        return Rewritten((*prelude, *self.refreshes, self.loop), self.env)


class Continuation(NamedTuple):
    """The code that follows a statement.  It has not been rewritten yet."""

    rest: Body
    """The later statements of the same block."""
    tail: Body | None
    """All that runs after that block, or `None` inside a loop, which may repeat."""

    def until_return(self) -> Body | None:
        """Return all that runs after the statement, or `None` inside a loop."""
        return None if self.tail is None else (*self.rest, *self.tail)


@dataclass
class _LoopExits:
    """The facts at each `break` and `continue` found so far in the innermost loop."""

    breaks: list[Env] = field(default_factory=list[Env])
    continues: list[Env] = field(default_factory=list[Env])


class Propagator:
    """Rewrites one function.

    `_block` first offers each statement to `_expand`, and starts again on its replacement, if any.
    Otherwise the statement goes to `_branch`, to `_loop`, or to `_simple` and from there to
    `_assign`.  Of these, `key_propagation.py` overrides all but `_block` and `_branch`.

    In every method, `env` has the facts before the statement.  A method that takes `out` appends
    the statements that it emits to that list.
    """

    def __init__(self, function: st.Function, originals: Originals) -> None:
        self._function = function
        self.originals = originals
        self.names = variables.NameSupply(function)
        self.exits = _LoopExits()
        self.duplications = 0
        self.copies: list[st.Assign] = []
        """The emitted assignments of one reference to another."""
        # `_iterate` drops the facts that depend on the targets of a loop.
        simple = (x for x in walk_statements(function.body) if not isinstance(x, st.For))
        counts = Counter(
            write.place.name
            for write in chain.from_iterable(map(direct_writes, simple))
            if isinstance(write.place, st.LocalPlace)
        )
        self.reassigned = {name for name, count in counts.items() if count > 1}
        self._substitutions: dict[int, tuple[st.Assign, Env, st.Assign]] = {}
        """By identity, each assignment with the facts and the result of its last substitution."""

    def run(self) -> st.Function:
        """Return the function with its aliases replaced by places, where those are known."""
        function = self._function
        # A fact from before such a loop would replace the local in its generator, and so hide the
        # rebinding from the alias analysis.  A callee's loop may be inlined here.
        graph = CallGraph()
        loops = (node for node in graph.reachable_nodes(function) if isinstance(node, st.For))
        if any(rebinds_late_read(loop, graph) for loop in loops):
            return function
        tail = (st.Return(None, span=function.span),) if function.result is None else ()
        body = self._block(function.body, {}, tail).body
        return replace(function, body=without_dead_copies(body, self.copies))

    @property
    def _can_duplicate(self) -> bool:
        return self.duplications < _MAX_DUPLICATIONS

    def _substituted(self, write: st.Assign, env: Env) -> st.Assign:
        """Memoise `substitute_assignment`, which each possible expansion needs."""
        _, last_env, result = self._substitutions.get(id(write), (write, None, write))
        if last_env is not env:
            result = substitute_assignment(write, env)
            self._substitutions[id(write)] = write, env, result
        return result

    def _block(self, body: Body, env: Env, tail: Body | None) -> Rewritten:
        """Rewrite a block, and drop its unreachable end.  `tail` is as in `Continuation`."""
        out: list[Stmt] = []
        current: Env | None = env
        while body and current is not None:
            statement, body = body[0], body[1:]
            following = Continuation(body, tail)
            if expansion := self._expand(statement, current, following):
                body = (*expansion, *body)
            elif isinstance(statement, st.If | st.For):
                rewritten, body = self._compound(statement, current, following)
                out += rewritten.body
                current = rewritten.env
            else:
                current = self._simple(statement, current, out)
        return Rewritten(tuple(out), current)

    # --- Expansion into simpler statements.

    def _expand(self, statement: Stmt, env: Env, following: Continuation) -> Body | None:
        """Return simpler statements that mean `statement`, if there are any.

        They are expanded in turn, so a rule must not apply again to its own result.
        """
        later = following.until_return()
        if (inlined := inline_call(statement, self.names, later, self.originals)) is not None:
            return inlined or _no_op(statement)
        if isinstance(statement, st.If):
            test = substitute(statement.test, env)
            if test in {TRUE, FALSE} and (statement.then or statement.otherwise):
                taken = statement.then if test == TRUE else statement.otherwise
                return taken or _no_op(statement)
        if not isinstance(statement, st.Assign) or statement.is_move:
            return None
        if moved := self._as_move(statement, following.rest, env):
            return moved
        is_needed = later is None or _observes_sharing(later)
        return selection.split_selection(statement, self.names) if is_needed else None

    def _as_move(self, statement: st.Assign, rest: Body, env: Env) -> Body | None:
        """Mark `job = self.jobs[k]` as a move if the next statement is like `del self.jobs[k]`."""
        if not rest or not isinstance(rest[0], st.Assign):
            return None
        read = self._substituted(statement, env)
        used_next = variables.local_names(rest[:1])
        if isinstance(read.place, st.LocalPlace) and read.place.name in used_next:
            return None
        return selection.as_move(read, self._substituted(rest[0], env), self.names)

    # --- Statements without a block.

    def _simple(self, statement: Stmt, env: Env, out: list[Stmt]) -> Env | None:
        """Emit a statement; return the facts after it, or `None` if it never falls through."""
        match statement:
            case st.Assign():
                return self._assign(self._substituted(statement, env), statement, env, out)
            case st.CallStmt(call, place):
                target = place and substitute_target(place, after_call(call, env))
                rewritten = replace(statement, call=substitute(call, env), result=target)
                for write in writes([rewritten]):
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
        """Emit `write`, which is `original` after substitution, and return the facts after it."""
        place, value = write.place, write.value
        if write.is_move:
            return must_alias.emit_move(write, env, out)
        is_object = _holds_object(value.type)
        source = access_paths.as_place(value) if is_object and not write.in_place else None
        is_alias = isinstance(place, st.LocalPlace) or _is_reference(original.value, env)
        if source is not None and is_alias and access_paths.is_same_place(source, place):
            return env  # It stores an object where it is already.
        if not isinstance(place, st.LocalPlace) or write.in_place:
            return self._store(write, env, out)
        if source is None or place.name in variables.local_names([source]):
            return _bind_value(place, write, env, out)

        # The local becomes a reference, as in `job = self.jobs[k]`.
        source = self._capture_keys(source, out)
        env = invalidate(write, env, out)
        binding = replace(write, value=must_alias.read_as(source, value.type))
        out.append(binding)
        # This asks again, since the write may have invalidated the copied reference.
        if _is_reference(original.value, env) and not may_be_mapping_result(place):
            self.copies.append(binding)
        return {**env, place.name: Reference(source, value.type, place)}

    def _store(self, write: st.Assign, env: Env, out: list[Stmt]) -> Env:
        """Emit a write that does not rebind a local.

        If `job` owns its object, `self.jobs[k] = job` makes it a reference to `self.jobs[k]`, and
        `self.queue.append(job)` makes it one to `self.queue[-1]`.
        """
        stored = _stored_local(write, env)
        if stored is not None and not may_choose(write):
            write = replace(write, place=self._capture_keys(write.place, out))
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

    # --- Branches and loops.

    def _compound(
        self, statement: st.If | st.For, env: Env, following: Continuation
    ) -> tuple[Rewritten, Body]:
        """Rewrite an `if` or a loop, and redo it with tail duplication if that may help.

        Also return what is left of `following.rest`, which is nothing if it has moved into an `if`.
        """
        rest, later = following.rest, following.until_return()
        break_count, continue_count = len(self.exits.breaks), len(self.exits.continues)
        if isinstance(statement, st.If):
            rewritten = self._branch(statement, env, later)
        else:
            rewritten = self._loop(statement, env)
        ambiguous = _ambiguous_locals(rewritten.env or {}) - _ambiguous_locals(env)
        if not self._can_duplicate or not _needs_places(ambiguous, statement, rest):
            return rewritten, rest

        self.duplications += 1
        if isinstance(statement, st.If):
            # Forget the jumps that the discarded rewrite has recorded.
            del self.exits.breaks[break_count:], self.exits.continues[continue_count:]
            then, otherwise = (*statement.then, *rest), (*statement.otherwise, *rest)
            duplicated = replace(statement, then=then, otherwise=otherwise)
            return self._branch(duplicated, env, following.tail), ()
        if later is not None:
            # Each `break` becomes the rest of the function, so its path never joins the others.
            body = replace_breaks(statement.body, lambda _: later)
            rewritten = self._loop(replace(statement, body=body), env)
        return rewritten, rest

    def _branch(self, statement: st.If, env: Env, tail: Body | None) -> Rewritten:
        test = substitute(statement.test, env)
        then = self._block(statement.then, env, tail)
        otherwise = self._block(statement.otherwise, env, tail)
        is_no_op = test == TRUE and not then.body and not otherwise.body
        body = () if is_no_op else (st.If(test, then.body, otherwise.body, span=statement.span),)
        return Rewritten(body, must_alias.join([then.env, otherwise.env]))

    def _loop(self, loop: st.For, env: Env) -> Rewritten:
        """Rewrite a loop.  If possible, iterate over keys, which gives its variable a place."""
        iterable = substitute(loop.iterable, env)
        loop = replace(loop, iterable=iterable)
        if _observes_sharing(loop.body):
            prelude: list[Stmt] = []
            if (place := access_paths.as_place(iterable)) and _holds_object(iterable.type):
                iterable = must_alias.read_as(self._capture_keys(place, prelude), iterable.type)
            if keyed := selection.loop_over_keys(replace(loop, iterable=iterable), self.names):
                rewritten = self._iterate(keyed.loop, env)
                # Only the rewritten body shows which places the loop writes.
                if selection.keeps_elements(keyed, rewritten.loop.body):
                    return rewritten.preceded_by(prelude)
        return self._iterate(loop, env).preceded_by([])

    def _iterate(self, loop: st.For, env: Env) -> _RewrittenLoop:
        """Rewrite a loop's body with the facts that every iteration preserves.

        `head` starts with the facts before the loop.  Each round drops those that the body does not
        preserve, so it reaches a fixed point.
        """
        outer, head = self.exits, env
        for name in loop.targets:
            head = invalidate(
                st.Assign(st.LocalPlace(name, NONE), ex.Literal(None, NONE)), head, []
            )
        while True:
            self.exits = _LoopExits()
            body, end = self._block(loop.body, head, None)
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
            if name not in head and isinstance(fact, TemporaryList):
                refreshed += fact.refresh()
        after = must_alias.join([head, *breaks])
        return _RewrittenLoop(refreshed, replace(loop, body=body), after)


def _no_op(statement: Stmt) -> Body:
    """Return an expansion that `_branch` drops.  An empty one would mean "no expansion"."""
    return (st.If(TRUE, (), (), span=statement.span),)


def after_call(call: ex.Call, env: Env) -> Env:
    """Return the facts that hold when a call returns, which is when its target is evaluated."""
    for write in callee_writes(call):
        spared = {
            name: fact
            for name, fact in must_alias.references(env)
            if access_paths.spares_item(write, fact.place)
        }
        env = {**invalidate(write, env, [], may_move=False), **spared}
    return env


def _bind_value(local: st.LocalPlace, write: st.Assign, env: Env, out: list[Stmt]) -> Env:
    """Emit an assignment that gives `local` no place.  Remember a `None`, `True` or `False`."""
    env = invalidate(write, env, out)
    out.append(write)
    value = write.value
    constant = must_alias.CONSTANTS.get(value) if isinstance(value, ex.Literal) else None
    return env if constant is None else {**env, local.name: constant}


def _ambiguous_locals(env: Env) -> set[str]:
    return {name for name, fact in env.items() if fact is Status.AMBIGUOUS}


def _needs_places(names: set[str], statement: Stmt, rest: Body) -> bool:
    """Return whether `rest` uses one of these locals, and a copy of its object may not do."""
    if not names or names.isdisjoint(variables.local_names(rest)):
        return False
    return _observes_sharing((*rest, statement))


def may_be_mapping_result(local: st.LocalPlace) -> bool:
    """Return whether a local is named like a refinement mapping's result, which must be kept."""
    return "." in local.name


def without_dead_copies(body: Body, copies: list[st.Assign]) -> Body:
    """Return `body` without those of `copies`, which cannot raise, whose local is never used."""
    nodes = [*walk(*body)] if copies else []
    used = {node.name for node in nodes if isinstance(node, ex.Local)}
    used.update(st.root_place(node).name for node in nodes if isinstance(node, st.KeyPlace))
    dead = {id(copy) for copy in copies if st.root_place(copy.place).name not in used}

    return expand_statements(body, lambda statement: [] if id(statement) in dead else [statement])


def _observes_sharing(body: Body) -> bool:
    """Return whether the statements can tell an object from a copy."""
    return any(map(_statement_observes_sharing, body))


@memoised
def _statement_observes_sharing(statement: Stmt) -> bool:
    return any(
        isinstance(node, st.CallStmt)
        or effects.is_identity_test(node)
        or (isinstance(node, st.Assign) and (node.in_place or isinstance(node.place, st.KeyPlace)))
        for node in walk(statement)
    )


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
