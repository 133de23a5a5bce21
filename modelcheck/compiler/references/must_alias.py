"""The facts of the must-alias analysis: which place holds the object of each local.

In CPython, `job = self.jobs[k]` gives one object two names.  In compiled code it makes a copy.  So
`propagation.py` walks each function with an `Env` of facts, and replaces `job` by its *place*.
This module has those facts and their transfer functions, and `substitution.py` applies them:

    the source                  the result                  the fact about `job` afterwards
    job = self.jobs[k]          job = self.jobs[k]          Reference(self.jobs[k])
    job.runs += 1               self.jobs[k].runs += 1      the same; the local's copy is stale
                                job = self.jobs[k]
    del self.jobs[k]            del self.jobs[k]            none
    self.total += job.runs      self.total += job.runs

A write *invalidates* the facts whose place it may rebind.  Each such local is first *refreshed*, as
in the third line: it is assigned the current value of its object, so that later code can read the
local itself.  Here the object then leaves its container, so the refresh is a *move*: the local
becomes the only owner.  The functions that take `out` append these statements to it.

A write that is `in_place`, such as `append`, mutates the object at its place.  Any other write
*rebinds* the place to another object.

For a `TemporaryList` of objects, their keys are saved, and its *view* rebuilds it from those.

    due = [self.jobs[k] for k in ks]    the view is `[self.jobs[k] for k in keys]`
    due[0].runs += 1                    becomes `self.jobs[keys[0]].runs += 1`
    other = due                         refreshes `due` from its view; the list has now *escaped*
    other.pop()                         may change the escaped list, so the fact is dropped

Invariant: a fact is true on every path to its point, under CPython's semantics.  A wrong fact
redirects a write to another object.  A missing fact is safe: the local stays in the code, and the
alias analysis rejects the spec if it may read a stale copy.

Tests: `tests/differential/constructs/test_references.py`, where
`test_generated_actions_follow_cpython_or_are_not_compiled` compares the results with CPython's.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from enum import Enum
from typing import Final, TypeAlias

from modelcheck.compiler.lowering.core import access_paths
from modelcheck.compiler.references import key_lists, selection, variables
from modelcheck.compiler.references.inlining import Body
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import Node, find_nodes
from modelcheck.ir.type_relations import is_assignable, is_consistent
from modelcheck.ir.types import NONE, Type
from modelcheck.passes.expr_properties import used_local_names
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.source.frozen import frozen


class Status(Enum):
    """What is known of a local that has no place.

    The constants let `substitute` decide a later test, such as `if job is None`.
    `AMBIGUOUS` substitutes nothing.  It tells `propagation.py` that the local may get a place if
    the code after a join is duplicated for each path.
    """

    IS_NONE = "the local is `None`"
    IS_TRUE = "it is `True`"
    IS_FALSE = "it is `False`"
    AMBIGUOUS = "its place depends on the path"


CONSTANTS: Final[Mapping[Expr, Status]] = {
    ex.Literal(None, NONE): Status.IS_NONE,
    TRUE: Status.IS_TRUE,
    FALSE: Status.IS_FALSE,
}


@frozen
class Reference:
    """A local's object is the one at `place`, whose keys depend on locals only."""

    place: st.Place
    type: Type
    """The type of the object, which may be narrower than that of the place."""
    local: st.LocalPlace


@frozen
class TemporaryList:
    """A local is a temporary list of `items`, whose keys are in another local."""

    items: key_lists.KeyList
    local: st.LocalPlace
    has_escaped: bool = False
    """Whether the list itself may have an alias."""

    def may_be_changed_by(self, write: st.Assign) -> bool:
        """Return whether `write` may change the list, through its local or through an alias."""
        if access_paths.has_same_root(write.place, self.local):
            return True
        mutated = access_paths.mutated_place(write) if self.has_escaped else None
        return mutated is not None and is_consistent(mutated.type, self.local.type)

    def may_be_displaced_by(self, write: st.Assign) -> bool:
        """Return whether the saved keys may lead to other objects after `write`."""
        element = self.items.element  # such as `self.jobs[k]`
        # Assigning a local that the element uses as a key also makes it name another object.
        locals_ = map(access_paths.as_place, find_nodes(ex.Local, element))
        places = (*key_lists.places_of(element), *filter(None, locals_))
        return any(access_paths.may_rebind(write, place) for place in places)

    def refresh(self) -> Body:
        """Return the assignment that rebuilds the list from the current values of its objects.

        An escaped list gets none, since its aliases would still name the old list.
        """
        binding = st.Assign(self.local, self.items.view(), span=self.local.span)
        return () if self.has_escaped else (binding,)


Fact: TypeAlias = Reference | TemporaryList | Status
Env: TypeAlias = Mapping[str, Fact]
"""The facts by the name of their local.  An `Env` is never changed in place."""


def list_facts(env: Env) -> list[TemporaryList]:
    return [fact for fact in env.values() if isinstance(fact, TemporaryList)]


def without(env: Env, names: set[str]) -> Env:
    return {name: fact for name, fact in env.items() if name not in names}


# --- Transfer functions, in the order in which they apply to a substituted statement:
#
#     mark_escapes           any statement              emits refreshes
#     invalidate             an ordinary write          emits refreshes; the caller adds the write
#     emit_move              a write with `is_move`     emits refreshes, and then the write
#     redirect_references    after `place = local`      emits nothing
#
# A refresh reads the old place of its object, which is why it precedes the write.


def mark_escapes(node: Node, env: Env, out: list[Stmt]) -> Env:
    """Refresh each list whose local `node` reads, and record that it may have an alias now.

    Requires: `substitute` has replaced the harmless reads in `node` by views.
    """
    read = set(used_local_names(node))
    escaping = [
        fact for fact in list_facts(env) if fact.local.name in read and not fact.has_escaped
    ]
    out += (binding for fact in escaping for binding in fact.refresh())
    return {**env, **{fact.local.name: replace(fact, has_escaped=True) for fact in escaping}}


def _invalidate_lists(write: st.Assign, env: Env, out: list[Stmt]) -> Env:
    """Refresh and forget each list that `write` may change, or whose objects it may displace."""
    for fact in list_facts(env):
        if fact.may_be_changed_by(write) or fact.may_be_displaced_by(write):
            out += fact.refresh()
            env = without(env, {fact.local.name})
    return env


def read_as(place: st.Place, type_: Type) -> Expr:
    """Build the read of a place, narrowed to `type_` if the place has a wider type."""
    value = access_paths.read_place(place)
    return value if is_assignable(value.type, type_) else ex.Narrow(value, type_, span=value.span)


def refresh(reference: Reference, *, is_move: bool = False) -> st.Assign:
    """Return the assignment that gives a local the current value of its object."""
    value = read_as(reference.place, reference.type)
    return st.Assign(reference.local, value, is_move=is_move, span=reference.local.span)


def invalidate(write: st.Assign, env: Env, out: list[Stmt], *, may_move: bool = True) -> Env:
    """Return the facts that survive `write`, and refresh each local that loses its place.

    Turn off `may_move` for a write that may not happen, such as one inside a callee.
    """
    kept = dict(_invalidate_lists(write, env, out))
    rebound = None
    if isinstance(write.place, st.LocalPlace) and not write.in_place:
        rebound = write.place.name
        kept.pop(rebound, None)  # It gets a new value, so it needs no refresh.
    lost: dict[str, Reference] = {}
    for name, fact in references(kept):
        uses_rebound_local = rebound in variables.local_names([fact.place])
        # `may_rebind` errs towards yes, which only loses a fact.
        if uses_rebound_local or access_paths.may_rebind(write, fact.place):
            lost[name] = fact
            del kept[name]

    # If the write takes an object out of its container, a local that names it becomes its owner.
    # `releases` errs towards no, which only gives a copy instead of a move.
    owner = next((fact for fact in lost.values() if selection.releases(write, fact.place)), None)
    if not may_move or owner is None or owner.local.name in variables.local_names([write]):
        out += map(refresh, lost.values())
        return kept
    del lost[owner.local.name]
    return {**kept, **_transfer_ownership(owner, lost, out)}


def _transfer_ownership(owner: Reference, others: Mapping[str, Reference], out: list[Stmt]) -> Env:
    """Move an object into the local of `owner`; return those of `others` that can follow it.

    If `job` takes over `self.jobs[k]`, a reference to `self.jobs[k].log` becomes one to `job.log`.
    """
    kept: dict[str, Reference] = {}
    for name, fact in others.items():
        place = access_paths.rebase(fact.place, old=owner.place, new=owner.local)
        if place is None:  # The owner's place is not a prefix of this one.
            out.append(refresh(fact))
        else:  # It refers to the owner's object, or to a part of that.
            kept[name] = replace(fact, place=place)
    # This comes last, so that the others read their objects while this one is still in its place.
    out.append(refresh(owner, is_move=True))
    return kept


def references(env: Env) -> list[tuple[str, Reference]]:
    return [(name, fact) for name, fact in env.items() if isinstance(fact, Reference)]


def _rebinding(place: st.Place) -> st.Assign:
    """Return a write of an arbitrary value, to ask what depends on `place`.  It is not emitted."""
    return st.Assign(place, TRUE)


def emit_move(write: st.Assign, env: Env, out: list[Stmt]) -> Env:
    """Emit an assignment that moves an object, and return the facts after it.

    The alias analysis takes the old place as unshared now, so no reference may still lead through
    it.  Each one either follows the object to its new place, or is refreshed and forgotten.
    """
    source = access_paths.source_place(write.value)
    if source is not None:
        env = _invalidate_lists(_rebinding(source), env, out)
    after = dict(invalidate(write, env, out))
    for name, fact in references(after):
        if source is not None and access_paths.may_rebind(_rebinding(source), fact.place):
            place = access_paths.rebase(fact.place, old=source, new=write.place)
            if place is None:
                out.append(refresh(fact))
                del after[name]
            else:
                after[name] = replace(fact, place=place)
    out.append(write)
    return after


def redirect_references(local: st.LocalPlace, home: st.Place, env: Env) -> Env:
    """Return the facts with the references into `local` now leading through `home`.

    Call it after emitting the store of the local's object at `home`, as in `self.jobs[k] = job`.
    It emits nothing: a list that depends on `local` is forgotten without a refresh.
    That is safe like any missing fact, since the list's local still has its own assignment.
    """
    after = dict(_invalidate_lists(_rebinding(local), env, out=[]))
    for name, fact in references(after):
        redirected = access_paths.rebase(fact.place, old=local, new=home)
        after[name] = replace(fact, place=redirected or fact.place)
    return after


# --- Joins.


def is_same_fact(left: Fact | None, right: Fact | None) -> bool:
    if isinstance(left, Reference) and isinstance(right, Reference):
        is_same_type = is_assignable(left.type, right.type) and is_assignable(right.type, left.type)
        return is_same_type and access_paths.is_same_place(left.place, right.place)
    # Two `TemporaryList` facts agree only if both paths have inherited the same one unchanged.
    return left is right


def join(ends: list[Env | None]) -> Env | None:
    """Return the facts where paths meet.  `None` stands for a point that is not reached.

    A local keeps a fact on which all paths agree.  Otherwise it is `AMBIGUOUS` if some path knows
    more of it than a constant.
    """
    reached = [end for end in ends if end is not None]
    joined: dict[str, Fact] = {}
    for name in dict.fromkeys(name for facts in reached for name in facts):
        first, *others = (facts.get(name) for facts in reached)
        if first is not None and all(is_same_fact(first, other) for other in others):
            joined[name] = first
        elif any(fact not in {None, *CONSTANTS.values()} for fact in (first, *others)):
            joined[name] = Status.AMBIGUOUS
    return joined if reached else None
