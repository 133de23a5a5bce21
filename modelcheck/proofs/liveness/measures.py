"""Termination measures: the well-founded orders of which a lexicographic ranking consists.

A *measure* is a part of the state, together with a direction.  In this package,
`field_measures.py` derives all of them from the types of the fields, `ranking_search.py` picks
some, and `rule.py` proves that the steps respect those.  For one step, `Measure.relate` gives two
formulas: that the step keeps the measure, and that it is monotone, which means that it keeps the
measure or moves it in its direction.

For example, the field `tries: dict[Node, int]` has four measures:

    `tries` loses Node              `tries[Node]` falls to a bound
    `tries` gains Node              `tries[Node]` rises to a bound

A step keeps the last one if `tries'[n] == tries[n]` for all `n`.  It is monotone if for all `n`
either that holds, or `tries'[n] > tries[n]` and `tries[n] <= limit`.  So `tries[p] += 1` is
monotone under the guard `tries[p] < MAX`, and is not monotone without a guard.  The *limit* is one
symbolic integer, far above all constants of the model: see `limit_axiom`.

Every member of a set or bag is called a *message* here.  Its *shape* is what remains if elements of
sorts and integers are replaced by variables, as in `Request(Node, int)`.

This module is trusted.  Every measure must guarantee that, in any infinite sequence of monotone
steps of one model, all but finitely many steps keep it.  Otherwise a protocol that cycles could be
proved to terminate.  A missing measure only costs a proof.

Tests: tests/unit/proofs/test_termination_measures.py pairs protocols that end with ones that cycle.
Certificates store the names and formulas of their measures.  tests/golden/test_released_proofs.py
rechecks some for each of the three kinds, and fails if their wording or formulas change.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple, NewType

from modelcheck.ir import types as ty
from modelcheck.proofs.first_order import values as fo
from modelcheck.proofs.first_order.signature import Signature, exists, forall, sort_size_constant
from modelcheck.proofs.first_order.transition_system import (
    FirstOrderSystem,
    Transition,
)
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.source.frozen import frozen

_LIMIT: Final = "a bound on all constants"
"""The name of the limit's symbol.  Each `z3.Int(_LIMIT)` is the same constant."""
_LIMIT_FACTOR: Final = 64
"""The limit is at least this multiple of each constant, so that it exceeds a bound like `3 * N`."""
_MIN_LIMIT: Final = 2**32
"""It is also at least this number, so that it exceeds the usual bounds that are literals."""
_lexicographic_pair: Final = partial(fo.Struct, "lexicographic", ("major", "minor"))
"""Makes a value that `Signature.less` compares by its first part, and then by its second."""


class Movement(NamedTuple):
    """What one step does to a measure.  Neither formula implies the other."""

    shows_no_progress: Formula
    """The step *keeps* the measure: it gets no credit here, and later measures must account for it.

    It is always sound to make this true of more steps, even of some that change the field.
    """
    is_monotone: Formula
    """The step does not move the measure the wrong way.  It is sound to make this true of fewer."""


_UNTOUCHED: Final = Movement(shows_no_progress=True, is_monotone=True)


@frozen(eq=False)
class Measure(ABC):
    """A part of the state, with a direction in which it can move only finitely often."""

    description: str
    """Its text in reports, such as "`done` gains Node".

    Certificates name it by this too.  If several have the same, the later ones get primes there.
    """

    @abstractmethod
    def relate(self, system: FirstOrderSystem, step: Transition) -> Movement:
        """Encode how `step` moves the measure from the pre-state of `system`."""


def limit_axiom(system: FirstOrderSystem) -> Formula:
    """Encode that the limit far exceeds all sizes and constants, also those in a dict over a sort.

    Any limit is sound, and every model has such a one.  A larger one only proves more.
    """
    limit, signature = z3.Int(_LIMIT), system.signature

    def is_small(value: fo.Value) -> Formula:
        match value:
            case fo.SymbolicInt(number):
                return z3.And(limit >= _LIMIT_FACTOR * number, limit >= -_LIMIT_FACTOR * number)
            case fo.MapFunction(ty.SortType() as sort, value_at=value_at):
                return signature.forall_values((sort,), lambda key: is_small(value_at(key)))
            case _:
                return True

    sizes = (fo.SymbolicInt(sort_size_constant(name)) for name in signature.open_sorts)
    return smt.conj(limit >= _MIN_LIMIT, *map(is_small, (*sizes, *system.constants.values())))


# --- The three kinds of measure


@frozen(eq=False)
class PointwiseMeasure(Measure):
    """A flag or a number for each value of `keys`, all of which may move in only one direction.

    The sets and dicts of a real state are finite, so only finitely many flags are true, and numbers
    not 0.  Sorts are finite too, so finitely many keys are *small*: with all integers in the limit.

        move              allowed if                       ends because
        a flag falls      always                           finitely many are true
        a flag rises      its key is small                 each such flag rises once
        a number rises    key small, and old <= limit      each such number passes the limit
        a number falls    old > 0                          finitely many are positive
                          or key small, and old >= -limit  each such number passes -limit
    """

    field: str
    keys: tuple[Term, ...]
    """The variables that select one flag or number, as `n` does in `tries[n]`."""
    read: Callable[[fo.Value], Term]
    """Returns that flag or number, given a value of the field."""
    is_number: bool
    rises: bool
    """The direction.  A flag rises when it becomes true."""
    message: fo.Value | None
    """The member of a set or bag whose copies it counts, in terms of `keys`, if it counts any."""

    def relate(self, system: FirstOrderSystem, step: Transition) -> Movement:
        """Encode that `step` keeps every flag or number, and that it moves none the wrong way."""
        before, after = system.fields[self.field], step.after.fields[self.field]
        if before is after:  # A step shares the values of the fields that it does not write.
            return _UNTOUCHED
        old, new, limit = self.read(before), self.read(after), z3.Int(_LIMIT)
        # Without this, a `set[int]` could gain 0, 1, 2 and so on forever.
        has_small_keys = smt.conj_all(
            z3.And(-limit <= key, key <= limit) for key in self.keys if z3.is_int(key)
        )
        if not self.is_number:
            may_move = smt.conj(new, has_small_keys) if self.rises else old
        elif self.rises:
            may_move = smt.conj(new > old, old <= limit, has_small_keys)
        else:
            may_move = smt.conj(
                new < old, smt.disj(old > 0, smt.conj(old >= -limit, has_small_keys))
            )
        is_same = old == new if self.is_number else smt.iff(old, new)
        return Movement(
            shows_no_progress=self._for_all_keys(is_same),
            is_monotone=self._for_all_keys(smt.disj(is_same, may_move)),
        )

    def _for_all_keys(self, formula: Formula) -> Formula:
        return forall(self.keys, premise=True, formula=formula)


@frozen(eq=False)
class QueueMeasure(Measure):
    """The number of items of one shape, such as `Request(Node)`, in some lists.  It falls.

    The formulas cannot count, so they recognise only a removal at the head as progress:

        before            after             monotone    progress
        [Request, Ack]    [Ack]             yes         yes
        [Ack, Request]    [Request]         yes         no
        [Ack, Request]    [Ack]             yes         no, although the number falls
        [Ack]             [Ack, Request]    no          no
    """

    field: str
    keys: tuple[Term, ...]
    """The variables that select one list, as `n` does in `inbox[n]`."""
    index: Term
    """The variable for a position in the list.  It is free in the result of `has_item`."""
    has_item: Callable[[fo.Value], Formula]
    """Returns whether that list has such an item at `index`, given a value of the field."""

    def relate(self, system: FirstOrderSystem, step: Transition) -> Movement:
        """Encode that no list loses such an item at its head, and that none gains one."""
        old = self.has_item(system.fields[self.field])
        new = self.has_item(step.after.fields[self.field])
        if smt.as_term(old).eq(smt.as_term(new)):
            return _UNTOUCHED
        index = self.index
        was_at_head, was_one_later = (
            smt.Substitution([(index, position)])(old) for position in (z3.IntVal(0), index + 1)
        )
        # The items stay in place, or all shift towards the head.  Either way they map one-to-one to
        # old ones, so their number cannot rise.  It falls if one is shifted out at the head.
        stays = forall([index], premise=new, formula=old)
        shifts = forall([index], premise=new, formula=was_one_later)
        return Movement(
            shows_no_progress=forall(self.keys, premise=was_at_head, formula=smt.neg(shifts)),
            is_monotone=forall(self.keys, premise=True, formula=smt.disj(stays, shifts)),
        )


class _LevelledMessages(NamedTuple):
    """The messages of one shape in a set or bag, and the level of each in terms of its keys."""

    copies: PointwiseMeasure
    level: fo.Value


class _Change(NamedTuple):
    """For the values of `keys` with which it `happens`, a message of this rank comes or goes."""

    keys: Sequence[Term]
    happens: Formula
    rank: fo.Value


@frozen(eq=False)
class MultisetMeasure(Measure):
    """Messages in the multiset order (Dershowitz and Manna): one may give way to many later ones.

    For example, a node consumes `Flood(ttl=3)` and sends `Flood(ttl=2)` to all its neighbours.  The
    *level* of such a message is `-ttl`.  A message is later than another if its level is greater,
    or if the levels are equal and it comes further on in `shapes`.  No chain of ever later messages
    is infinite, since sorts are finite and `_levels` caps integers at the limit.
    """

    shapes: Sequence[_LevelledMessages]

    def relate(self, system: FirstOrderSystem, step: Transition) -> Movement:
        """Encode that no message comes or goes, and that each new one replaces an earlier one."""
        kept: list[Formula] = []
        gains: list[_Change] = []
        losses: list[_Change] = []
        for position, (copies, level) in enumerate(self.shapes):
            old = copies.read(system.fields[copies.field])
            new = copies.read(step.after.fields[copies.field])
            if not copies.is_number:  # A set is a bag with at most one copy.
                old, new = fo.ite_number(old, 1, 0), fo.ite_number(new, 1, 0)
            # A count in a `Counter` may fall below 0 forever, so that must not justify a gain.
            is_lost = smt.conj(new < old, old > 0)
            rank = _lexicographic_pair((level, fo.SymbolicInt(position)))
            kept.append(forall(copies.keys, premise=smt.disj(new > old, is_lost), formula=False))
            gains.append(_Change(copies.keys, new > old, rank))
            # A loss is quantified inside a gain, so it needs variables of its own.
            lost_keys = [z3.Const(f"the lost {key}", key.sort()) for key in copies.keys]
            rename = smt.Substitution([*zip(copies.keys, lost_keys, strict=True)])
            losses.append(_Change(lost_keys, rename.folded(is_lost), fo.substitute(rank, rename)))
        justified: list[Formula] = []
        for gain in gains:
            replaces_earlier = smt.disj_all(
                exists(loss.keys, loss.happens, system.signature.less(loss.rank, gain.rank))
                for loss in losses
            )
            justified.append(forall(gain.keys, premise=gain.happens, formula=replaces_earlier))
        return Movement(shows_no_progress=smt.conj_all(kept), is_monotone=smt.conj_all(justified))


_LevelKind = NewType("_LevelKind", str)
"""Such as "a lower `ttl`, within a bound".  Levels of one kind have one type, to be comparable."""


def multiset_measures(measures: Sequence[Measure], signature: Signature) -> list[MultisetMeasure]:
    """Return for each kind of level a measure of all shapes that have it, and one of each alone."""
    groups: dict[_LevelKind, list[_LevelledMessages]] = {}
    for copies in measures:
        # The rising measure of a shape reads the same copies as the falling one.
        if isinstance(copies, PointwiseMeasure) and not copies.rises:
            # "value" names a message that is not a record.  A `message` of `None` has no levels.
            for kind, level in _levels("value", copies.message, siblings={}, signature=signature):
                groups.setdefault(kind, []).append(_LevelledMessages(copies, level))
    together, alone = list[MultisetMeasure](), list[MultisetMeasure]()
    for kind, group in groups.items():
        description = f"messages give way to ones with {kind}"
        together.append(MultisetMeasure(description, group))
        if len(group) > 1:
            alone += (MultisetMeasure(description, [shape]) for shape in group)
    return together + alone  # The first with a description has it as its name, without primes.


def _levels(
    name: str, part: fo.Value | None, siblings: Mapping[str, fo.Value], signature: Signature
) -> Iterator[tuple[_LevelKind, fo.Value]]:
    """Yield the kind and value of each level that the attribute `name` of a message may give.

    `part` is its value, and `siblings` are all attributes of the same record.
    """
    if isinstance(part, fo.Struct):  # a record or tuple
        attributes = dict(zip(part.names, part.parts, strict=True))
        for attribute, value in attributes.items():
            yield from _levels(attribute, value, attributes, signature)
    elif isinstance(part, fo.SymbolicInt):
        for way, level in (("higher", part.value), ("lower", -part.value)):
            capped = fo.ite_number(level < z3.Int(_LIMIT), level, z3.Int(_LIMIT))
            yield _LevelKind(f"a {way} `{name}`, within a bound"), fo.SymbolicInt(capped)
    elif isinstance(part, fo.SortElement):
        sort = signature.open_sorts[str(part.term.sort())]
        if sort.symmetric:  # It has no order.
            return
        # On a ring of 1 to 4, a message that ends at 2 visits 3, 4, 1 and 2.  Its levels are then
        # (False, 3), (False, 4), (True, 1) and (True, 2).  If the end is the attribute itself, the
        # flag is always true, which leaves the plain order of the sort.
        for end_name, end in (siblings or {name: part}).items():
            if isinstance(end, fo.SortElement) and end.term.sort() == part.term.sort():
                has_wrapped = fo.SymbolicBool(smt.neg(signature.less(end, part)))
                way = "" if end is part else f", on the ring towards `{end_name}`"
                kind = _LevelKind(f"a later {sort.name} as `{name}`{way}")
                yield kind, _lexicographic_pair((has_wrapped, part))
