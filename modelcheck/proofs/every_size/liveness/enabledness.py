"""Encode that a fair action can change the state, like TLA+'s `ENABLED`, for sorts of every size.

`rule` checks a claim in the *resting states*, where no fair action is enabled.  For each action,
`ActionEncoder.enabledness` gives it a formula, and *side axioms* that define the auxiliary terms in
that formula.  If `work(p)` requires `p in ready` and adds `p` to `done`, the formula is:

    exists p: p in ready and done | {p} != done

With the hint that `work` never stutters, which `rule` proves, the second conjunct is left out.

A choice, as in `done.add(oneof(peers[p]))`, has two encodings.  Usually it is *bound* like a
parameter, and needs no axiom.  The action is then enabled if some option changes the state:

    exists p, q: q in peers[p] and done | {q} != done

Otherwise it is *arbitrary*: a new function `c` of the variables that are bound around it.  A proof
must work for every `c`, so in effect every option must change the state.

    axiom      forall p: peers[p] is empty or c(p) in peers[p]
    formula    (forall p: peers[p] is not empty) and exists p: done | {c(p)} != done

Without its first conjunct, a meaningless `c(p)` could enable the action.  That conjunct asks for
more than is needed, since it is about all `p` that pass the earlier guards.

This module is trusted.  Since the formula is assumed to be false, it may miss steps, but must not
have extra ones: the opposite of what a safety proof needs.  To raise `EncodingError` is always
sound, for the action then counts as unfair.

Tests: `test_a_trap_is_not_proved` in tests/cli/test_prove_liveness.py has false claims that an
extra step would prove.  "Trap" below names its cases.  The cross-check also compares the formula
with the Python class, and tests/crosscheck/test_liveness_proofs.py shows that it finds faults here.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import module as ir
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.traversal import map_parts, walk, walk_with_callees
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.values import is_tuple
from modelcheck.proofs.every_size.encoding import expressions
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.environment import (
    CardinalityDefinition,
    FirstOrderEnv,
    SideConditions,
)
from modelcheck.proofs.every_size.encoding.signature import exists
from modelcheck.proofs.every_size.encoding.transition_system import (
    FirstOrderSystem,
    encode_clauses,
)
from modelcheck.proofs.every_size.parameters.dropped_bounds import WidenedParameters
from modelcheck.proofs.every_size.proof_form.pipeline import ProofForm
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula
from modelcheck.results.proof import LivenessHints
from modelcheck.source.frozen import frozen

_STRICT: Final = (tuple, ex.SetBinary, ex.SetLiteral, ex.Store, ex.MakeRecord, ex.MakeTuple)
"""Nodes that evaluate each operand exactly once, and bind nothing."""


@frozen(eq=False)
class ActionEncoder:
    """Encodes what the actions can do in the pre-state of `system`."""

    system: FirstOrderSystem
    """The encoding of `form`."""
    form: ProofForm
    original: ir.Module
    """The spec with all its bounds, and with its loops whole."""
    widened: WidenedParameters
    """The parameters of fair actions from which the proof has dropped a bound, such as `le=N`."""

    def environment(self, side: SideConditions) -> FirstOrderEnv:
        """Return the environment of the pre-state."""
        return FirstOrderEnv(self.system.signature, self.system.constants, self.system.fields, side)

    def is_unchanged(self, after: Mapping[str, fo.Value]) -> Formula:
        """Encode that these fields are as in the pre-state.

        The *ghosts* do not count: the spec lacks these fields, which `proof_form` adds for loops.
        Two other kinds of added field may safely count:

        - The counters for a list change only if the list does.
        - A *history* of `modelcheck.guarantees` records events, here as a relation and in the class
          as a list.  A step that changes only the relation is no step for the class.  Append such
          steps to the behaviour: no claim can tell, and `rule` proves that they come to an end.
        """
        return smt.conj_all(
            self.system.signature.equal(self.system.fields[name], value)
            for name, value in after.items()
            if value is not self.system.fields[name] and name not in self.form.ghosts
        )

    def enabledness(
        self, name: str, hints: LivenessHints, cardinalities: dict[str, CardinalityDefinition]
    ) -> tuple[Formula, Formula]:
        """Return side axioms, and the formula that the fair action `name` is enabled.

        `cardinalities` gains the definitions of the sizes of sets in these formulas.
        The caller must prove `hints.never_stutter`, which is taken on trust here.
        Raises: `EncodingError` if no such formula is known.

        An auxiliary term, such as a minimum or a cardinality, adds no step: a query must be
        unsatisfiable for all its interpretations, and one is the real value.  The same goes for
        constants.  The order of iteration matters only to errors, which `rule` proves absent.
        """
        command = next(each for each in self.system.normal.actions if each.name == name)
        if why := self._obstacle(command):
            raise EncodingError(why)
        never_stutters = name in hints.never_stutter
        command = _prepare_command(command, never_stutters=never_stutters)
        binds_choices = never_stutters or not self._may_idle(name)

        # A *case* is an environment with variables (`bound`) and the guards on them (`path`).
        # Evaluation in any of them records in `side` what arbitrary choices need.
        side = SideConditions(cardinalities=cardinalities)
        cases = [self.environment(side).with_choices_as_axioms()]
        for part in (*command.parameters, *command.clauses):
            cases = [inner for env in cases for inner in _cases(part, env, binds_choices)]

        enabled: list[Formula] = []
        for env in cases:
            after = {target: expressions.evaluate(value, env) for target, value in command.updates}
            changes_state = never_stutters or smt.neg(self.is_unchanged(after))  # Trap: `stutter`.
            enabled.append(exists(env.bound, env.path, changes_state))
        axioms = smt.conj_all(side.definitions)
        choices_have_options = side.possible  # Trap: `no_nested_option`.
        return axioms, smt.conj(*choices_have_options, smt.disj_all(enabled))

    def _may_idle(self, name: str) -> bool:
        """Return whether a step of the action may satisfy fairness, yet change no encoded field.

        That is a `@process` that resumes and comes back to the same state (a spin), or a delivery
        that only a history's list records.  A fair behaviour could take such an option forever.  So
        it is not enough that another option changes the state, and choices must stay arbitrary.
        Trap: `spin`.
        """
        return self.original.action(name).may_spin or bool(self.original.histories)

    def _obstacle(self, command: ir.GuardedCommand) -> str | None:
        """Return why the encoding of an action may be enabled where the action is not.

        Traps: `timeout`, `guard_after_loop`, `choice_after_loop`, and those named `dropped_*`.
        """
        action = self.original.action(command.name)
        if action.timeout:
            return "the implicit guard of a timeout"
        if self._may_block_after_first_fragment(action.name):
            return "a `require` or a choice in or after a loop"
        for parameter in command.parameters:
            # Without its bound, a parameter could enable the action by a value that the spec lacks.
            widening = self.widened.get((action.name, parameter.name))
            if widening is None:
                continue
            # A stored instance of a class is within its bounds, or else `mc check` has an error.
            if not (widening.is_only_in_classes and _ranges_over_stored_values(parameter)):
                return f"the parameter `{parameter.name}`, of which the proof drops a bound"
        return None  # A body ranges over no type but a sort or an enum, and these have no bounds.

    def _may_block_after_first_fragment(self, name: str) -> bool:
        """Return whether the spec has a guard or a choice in or after a split loop of the action.

        Such an action is a sequence of steps, its *fragments*, of which only the first is encoded
        here.  That suffices if no later one can block.  `rule` proves that every action ends, and
        that the state changes finitely often.  So the later fragments complete, and do not undo the
        change that the first makes, or else the action could be repeated forever.
        """
        split_loops = self.form.cuts.get(name, ())
        later = [statement for loop in split_loops for statement in loop.statements]
        has_own_guard = any(
            isinstance(node, st.Require) and not self.form.is_added_guard(name, node)
            for node in walk_with_callees(*later)
        )
        return has_own_guard or _has_choice(*later)


def _prepare_command(command: ir.GuardedCommand, *, never_stutters: bool) -> ir.GuardedCommand:
    """Name the command's choices, and drop what cannot affect whether it is enabled."""
    clauses = [part for clause in command.clauses for part in _with_choices_bound(clause)]
    new_values = [value for _, value in command.updates]
    if never_stutters and not _has_choice(*clauses, *new_values):
        # The guards alone decide, so drop all that follows the last, for a far smaller formula.
        # A choice could not be dropped, since one without options disables the action.
        while clauses and not isinstance(clauses[-1], ir.Guard):
            clauses.pop()
        return replace(command, clauses=tuple(clauses), updates=())
    return replace(command, clauses=tuple(clauses))


def _cases(
    part: st.Parameter | ir.Clause, env: FirstOrderEnv, binds_choices: bool
) -> Iterator[FirstOrderEnv]:
    """Yield the environments after a parameter or clause, with a binder for what it leaves open.

    A parameter of the type `Request | Ack` gives two: each binds the attributes of one class.  With
    `binds_choices`, a `oneof` is treated alike, unless it picks a subset, which is not first-order.
    """
    match part:
        case st.Parameter(name, type_, domain=domain):
            elements = env.signature.all_values(type_)
        case ir.Bind(name, ex.OneOf(options)) if binds_choices and not isinstance(
            options, ex.Subsets
        ):
            iterable, domain = expressions.evaluate_iterable(options, env), None
            elements = expressions.quantified_elements(iterable, env.signature)
        case _:
            yield encode_clauses([part], env)
            return
    for element in elements:
        inner = env.with_binders(element.bound).assuming(element.guard)
        if domain is not None:
            inner = inner.assuming(expressions.evaluate_membership(element.value, domain, inner))
        yield inner.with_local(name, element.value)


def _has_choice(*nodes: ex.Expr | st.Stmt | ir.Clause) -> bool:
    return any(isinstance(node, ex.OneOf) for node in walk_with_callees(*nodes))


def _ranges_over_stored_values(parameter: st.Parameter) -> bool:
    """Return whether a parameter takes the instances of its classes only from the state.

    Its *domain* is the collection that it ranges over, as in `require(m in self.network)`.
    """

    def classes(type_: ty.Type) -> set[str]:
        names = (part.name for part in nested_types(type_) if isinstance(part, ty.RecordType))
        return {name for name in names if not is_tuple(name)}

    def may_create_instance(node: object) -> bool:
        creators = ex.MakeRecord | ex.Literal | ex.Constant | ex.Domain
        return isinstance(node, creators) and bool(classes(parameter.type) & classes(node.type))  # pyright: ignore[reportAttributeAccessIssue]

    if parameter.domain is None:
        return False
    return not any(may_create_instance(node) for node in walk(parameter.domain))


def _with_choices_bound(clause: ir.Clause) -> list[ir.Clause]:
    """Bind each choice that is always made to a name of its own, as in `s | {oneof(t)}`.

    `_cases` can quantify only over a choice that is a whole binding.  The new names recur in each
    clause, which is harmless, since no later clause reads them.
    """
    bindings: list[ir.Clause] = []

    def visit(part: object) -> object:
        if isinstance(part, ex.OneOf):
            bindings.append(ir.Bind(name := f"choice {len(bindings)}", part))
            return ex.Local(name, part.type)
        return map_parts(part, visit) if isinstance(part, _STRICT) else part

    rest = cast("ir.Clause", map_parts(clause, visit))
    return [*bindings, rest]
