"""The terms that a lemma about lists can name, and their values in sampled states.

Such a lemma is often about every item of a collection, as in `all(... for x in self.net)`.  A
`Scope` is the inside of zero, one or two such loops.  It tells `candidates` which terms exist
there, and in which samples a condition is true.  Inside `for x in self.net`, the terms may be

    x.index, x.value, self.log, self.copy[x.to], self.copy[p]

Here `p` is a parameter of the lemma.  The *guards* of a term are the conditions under which it has
a value, such as `p in self.copy`.  A *row* is a sampled state with values for the parameters and
the loops' variables, and a set of rows is a bit mask.

`outermost_scope` samples the spec, and gives each type of dict key two parameters, such as `p` and
`q`.  `Scope.nested` then enters a loop over each collection.  A row with two packets in `self.net`
becomes two rows of the inner scope, one for each `x`.  If `x.index > 0` is true in only the second,
`where` gives `0b10` for it.  Each condition is evaluated once, so that `candidates` can try many
conjunctions of premises by `&`.

Every row is a reachable state that satisfies the loops of its scope, so a clause that is false in a
row is no invariant.  Rows may be dropped, which only lets more false candidates reach the solver.
Bit `n` of a mask stands for `rows[n]`, so masks of different scopes must not be combined.

Tests: tests/unit/proofs/test_list_lemmas.py.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from functools import cached_property, partial
from itertools import product
from random import Random
from typing import Final, NamedTuple

from modelcheck.compiler.lowering.core.builders import indexes, item_at
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import set_bits
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import clause_expression
from modelcheck.ir.traversal import children, free_variables, is_expr, walk
from modelcheck.ir.type_relations import is_unassigned, nested_types, union_members
from modelcheck.ir.values import Atom, Value
from modelcheck.limits import Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.find.ic3.samples import BitSlice, Varying
from modelcheck.proofs.find.lists import clauses as cl
from modelcheck.proofs.find.lists.clauses import Premise, loop, variables
from modelcheck.proofs.find.lists.samples import ModelSamples
from modelcheck.proofs.find.state_sampling import walk_states
from modelcheck.proofs.process_queries import frames_by_label
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.trace import State
from modelcheck.source.frozen import frozen

_PARAMETERS: Final = (("p", "q"), ("r", "s"), ("u", "v"))
"""Two variables for each type of key, to compare two nodes.  A fourth type gets none.

Rows identify variables by name, so these must differ from the names in the next three constants.
"""
POSITIONS: Final = (ex.Local("i", ty.INT), ex.Local("j", ty.INT))
"""The index variable of a loop over a list, by depth.  Scopes are nested at most this deep."""
ITEM_NAMES: Final = ("x", "y")
"""The name of a loop's item, by depth.

A loop over a set, bag or dict binds this name.  A loop over a list binds only the position, and
`candidates` names the item when it prints the lemma.
"""
SPARE_POSITION: Final = ex.Local("k", ty.INT)
"""A variable that no scope binds, for use within a template."""
_ROWS_PER_STEP: Final = 1.5
"""Each variable multiplies the rows, so a scope keeps only this many for each sampled step."""
_KEPT_ROWS: Final = 200
"""The first rows are preferred: they are near the initial state, which the walks seldom revisit."""


class _Row(NamedTuple):
    state: State
    variables: Mapping[str, Value]


@frozen(eq=False)
class Scope:
    """The inside of some nested loops, with the rows that reach it.

    A scope never changes.  Its caches depend only on its fields, so the methods may be called in
    any order.  `replace` copies none of them, so an inner scope starts with empty ones.
    """

    rows: list[_Row]
    max_rows: int
    """The limit on the rows of this scope, and of each inner one."""
    make_samples: Callable[[Sequence[State]], ModelSamples]
    parameters: Sequence[ex.Local]
    """The variables that range over the keys of dicts."""
    roots: Sequence[Expr]
    """The parameters, constants and fields."""
    loops: tuple[Premise, ...] = ()
    """The loops, outermost first, each after the guards of its collection."""
    bound: tuple[Expr, ...] = ()
    """The variables of the loops and the items that they select, such as `i` and `self.log[i]`."""
    variable: ex.Local | None = None
    """The variable of the innermost loop."""
    _guards: dict[Expr, tuple[Expr, ...]] = field(default_factory=dict, init=False)
    """The cache of `_guards_of`."""

    @cached_property
    def _samples(self) -> ModelSamples:
        return self.make_samples([row.state for row in self.rows])

    @cached_property
    def _locals(self) -> dict[str, Varying]:
        """For each variable, the rows in which it has each value."""
        locals_ = {name: Varying({}) for name in variables(*self.parameters, *self.bound)}
        for at, row in enumerate(self.rows):
            for name, value in row.variables.items():
                locals_[name].add(value, 1 << at)
        return locals_

    def where(self, *conditions: Expr) -> BitSlice:
        """Return the rows in which all the conditions are true.

        A row in which one raises is left out, so `~where(test)` is not `where(Not(test))`.  The
        conditions may have only this scope's variables free.
        """
        rows = self._samples.all_ones
        for condition in conditions:
            rows &= self._samples.evaluate(condition, self._locals).get(True, 0)
        return rows

    def holds_in(self, rows: BitSlice, premises: Sequence[Premise]) -> bool:
        """Return whether premises, which may come from another scope, are true in all `rows`."""
        rest = [premise for premise in premises if premise not in self.loops]
        own = (*self.parameters, *self.bound)
        is_visible = all(local in own for premise in rest for local in free_variables(premise))
        # A loop that this scope lacks cannot be evaluated in its rows, so it counts as false.
        return is_visible and all(is_expr(test) and not rows & ~self.where(test) for test in rest)

    def uses_innermost_variable(self, *terms: Expr) -> bool:
        """Return whether the terms use the variable of the innermost loop, or there is no loop."""
        return self.variable is None or self.variable.name in variables(*terms)

    def is_canonical(self, *terms: Expr) -> bool:
        """Return whether this scope should propose clauses about these terms.

        The answer is no if the same clauses arise elsewhere.  Terms that do not use the innermost
        variable belong to an outer scope.  Terms that use `q` before `p` are a renaming of others.

        Raises: `CancelledError`.  The templates rely on this to check the deadline in their loops.
        """
        self._samples.check_cancelled()
        order = variables(*self.loops, *terms)
        are_in_order = all(
            first in order[: order.index(second)]
            for first, second in _PARAMETERS
            if second in order
        )
        return are_in_order and self.uses_innermost_variable(*terms)

    def guards(self, *terms: Expr) -> tuple[Expr, ...]:
        """Return the conditions, beyond `loops`, under which all the terms have values."""
        return (*dict.fromkeys(guard for term in terms for guard in self._guards_of(term)),)

    def _guards_of(self, term: Expr) -> tuple[Expr, ...]:
        """Return the guards of the operands, and then the term's own test of a class or a key.

        An index of a list gets no guard.  The loops keep their positions in range, and a template
        that computes an index must test it itself.
        """
        if (guards := self._guards.get(term)) is None:
            guards = self.guards(*filter(is_expr, children(term)))
            if isinstance(term, ex.Narrow):
                # The term reads a union as one class.  `alternatives` pairs the test for each
                # class, such as `isinstance(x, Ack)`, with the terms that exist if it passes.
                for test, parts in cl.alternatives(term.operand):
                    if term in walk(*parts) and test not in self.loops:
                        guards += (test,)
            elif isinstance(term, ex.Lookup):
                has_key = ex.Membership(term.key, term.operand)
                if self.where(*guards) & ~self.where(has_key):  # only if some row lacks the key
                    guards += (has_key,)
            self._guards[term] = guards
        return guards

    @cached_property
    def keys(self) -> list[Expr]:
        """The terms with which dicts can be indexed, such as `p`, `x.to` and `self.leader`."""
        types = [parameter.type for parameter in self.parameters]
        return [part for part in parts_of((*self.bound, *self.roots)) if part.type in types]

    @cached_property
    def terms(self) -> list[Expr]:
        """The parts of the state and of the current items that exist in some row."""
        parts = dict.fromkeys(parts_of((*self.bound, *self.roots), self.keys))
        return [part for part in parts if self.where(*self.guards(part))]

    def nested(self, depth: int = 0) -> Iterator[Scope]:
        """Yield this scope, which has `depth` loops, and all within it, outer ones first."""
        yield self
        if depth == len(POSITIONS):
            return
        position, member_name = POSITIONS[depth], ITEM_NAMES[depth]
        # Only the outermost scope has no `bound`.  An inner loop ranges over a part of an item.
        for term in parts_of(self.bound or self.roots, self.parameters):
            used = [*free_variables(term)]
            repeats_variable = len(used) > len({*used})
            # `queue[p][q]` covers `queue[p][p]` and `queue[q][p]`.
            if repeats_variable or not self.is_canonical(term):
                continue
            match term.type:
                case ty.ListType() if cl.is_sequence(term):
                    inner = self._enter(position, indexes(ex.Size(term)), item_at(term, position))
                case ty.SetType(key) | ty.BagType(key) | ty.MapType(key):
                    if keys_of_type(key, self.parameters) and not isinstance(key, ty.UnionType):
                        continue  # the parameters already range over these members
                    member = ex.Local(member_name, key)
                    values = [cl.lookup(term, member)] if isinstance(term.type, ty.MapType) else []
                    inner = self._enter(member, term, *values)
                case _:
                    continue
            yield from inner.nested(depth + 1)

    def _enter(self, variable: ex.Local, items: Expr, *bound: Expr) -> Scope:
        """Return the inside of `for variable in items`, in which the terms `bound` exist too."""
        guards, generator = self.guards(items), loop(variable, items)
        members = self._members_by_row(generator, guards)
        rows = _bind(self.rows, variable.name, members, self.max_rows)
        loops, bound = (*self.loops, *guards, generator), (*self.bound, variable, *bound)
        return replace(self, rows=rows, loops=loops, bound=bound, variable=variable)

    def _members_by_row(self, generator: ex.Generator, guards: Sequence[Expr]) -> list[list[Value]]:
        """Return what a loop ranges over in each row; nothing where a guard is false."""
        members: list[list[Value]] = [[] for _ in self.rows]
        # Each binding is one iteration in all rows at once.  `slices` maps each value of the
        # loop's variable to the rows in which it has that value.
        for (target,), _ in self._samples.bindings(generator, self._locals):
            for member, mask in target.slices.items():
                for at in set_bits(mask & self.where(*guards)):
                    members[at].append(member)
        return members


def parts_of(terms: Iterable[Expr], keys: Sequence[Expr] = ()) -> Iterator[Expr]:
    """Yield each term, its attributes and alternatives, and its values for `keys`, recursively.

    With the key `p`, the term `nodes` gives `nodes`, `nodes[p]`, `nodes[p].log` and so on.
    """
    for term in terms:
        if any(map(is_unassigned, union_members(term.type))):
            continue  # no lemma can test whether a local is assigned
        # A lemma cannot name the state of a process, or a value that contains one.  It can only
        # test the label, and read the locals that the process has there.
        is_process = bool(frames_by_label(term.type))
        inner: list[Expr] = [] if is_process else cl.attributes(term)
        for test, parts in cl.alternatives(term):
            inner += [test, *parts] if is_process else parts
        if isinstance(term.type, ty.MapType):
            inner += (cl.lookup(term, key) for key in keys_of_type(term.type.key, keys))
        if not any(map(frames_by_label, nested_types(term.type))):
            yield term
        yield from parts_of(inner, keys)


def keys_of_type(type_: ty.Type, keys: Sequence[Expr]) -> list[Expr]:
    """Return the `keys` of this type, or the records of this type that consist of them."""
    if isinstance(type_, ty.UnionType):
        return [value for option in type_.options for value in keys_of_type(option, keys)]
    if not isinstance(type_, ty.RecordType):
        return [key for key in keys if key.type == type_]
    choices = product(*(keys_of_type(part, keys) for _, part in type_.fields))
    return [ex.MakeRecord(parts, type_) for parts in choices]


def outermost_scope(spec: PreparedSpec, steps: int, deadline: Deadline) -> Scope:
    """Walk `steps` steps, and return the scope without loops.  Raises: `CancelledError`."""
    fields, constants = cl.own_fields(spec.loaded.module), _constants_in_actions(spec)
    key_types = dict.fromkeys(key for read in fields for key in _key_types(read.type))
    parameters = [
        ex.Local(name, key_type)
        for key_type, names in zip(key_types, _PARAMETERS, strict=False)
        for name in names
    ]
    rows = [_Row(state, {}) for state in walk_states(spec.program, steps, deadline.check_cancelled)]
    max_rows = int(_ROWS_PER_STEP * steps)
    for parameter in parameters:
        rows = _bind(rows, parameter.name, [enumerate_type(parameter.type)] * len(rows), max_rows)
    make_samples = partial(ModelSamples, spec, deadline=deadline)
    return Scope(rows, max_rows, make_samples, parameters, roots=[*parameters, *fields, *constants])


def _constants_in_actions(spec: PreparedSpec) -> list[ex.Constant]:
    """Return the scalars, such as a capacity or a leader, that actions use and a lemma can name."""
    actions, namespace = normalise(spec.loaded.module).actions, spec.loaded.file.namespace
    code = [clause_expression(clause) for action in actions for clause in action.clauses]
    code += (value for action in actions for _, value in action.updates)
    named = {
        node.name: node
        for node in walk(*code)
        if isinstance(node, ex.Constant) and node.name in namespace
    }
    return [constant for constant in named.values() if isinstance(constant.value, Atom | int)]


def _key_types(type_: ty.Type) -> Iterator[ty.Type]:
    """Yield the sorts and enums that index a dict or the dicts in its values."""
    if isinstance(type_, ty.MapType):
        key = type_.key
        parts = dict(key.fields).values() if isinstance(key, ty.RecordType) else [key]
        yield from (part for part in parts if isinstance(part, ty.SortType | ty.EnumType))
        yield from _key_types(type_.value)


def _bind(
    rows: list[_Row], name: str, values: Sequence[Sequence[Value]], max_rows: int
) -> list[_Row]:
    """Return a copy of `rows[n]` for each of `values[n]`, with that as the variable `name`.

    If there are too many, the selection is random, but the same in every run.
    """
    pairs = [(row, value) for row, own in zip(rows, values, strict=True) for value in own]
    early, later = pairs[:_KEPT_ROWS], pairs[_KEPT_ROWS:]
    shuffled = Random(0).sample(later, len(later))  # noqa: S311
    selected = (early + shuffled)[:max_rows]
    return [_Row(row.state, {**row.variables, name: value}) for row, value in selected]
