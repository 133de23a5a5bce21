"""Lower the declared bounds that IR types cannot express to ordinary statements.

An IR type has integer ranges, `Literal`s and the maximum length of a list, and every engine checks
those.  An annotation can say more, such as `MultipleOf`, `MinLen` or the size of a set.  For such a
spec, `pipeline._link` runs this pass last, so that no back end has to know these bounds:

    offset: Annotated[int, MultipleOf(4)]

    def seek(self, by: Annotated[Small, MultipleOf(2)]):        require(by % 2 == 0)
        self.offset += by                                 ->    was_valid = offset % 4 == 0
                                                                offset = offset + by
                                                                if was_valid and offset % 4 != 0:
                                                                    fail(...)

A bound on a parameter selects arguments, and a bound on a field is an assertion.  With `offset` at
0, `seek(1)` is disabled, `seek(4)` is a step, and `seek(2)` is an evaluation error.

`was_valid` is true in every reachable state, since `@init` is checked unconditionally.  A proof by
induction also starts from unreachable states, and there `was_valid` is its hypothesis: to prove
that no evaluation error occurs, it only has to show that steps keep the bounds.

The bounds come from *hints* (`TypeHint`), the normal form of annotations on the Python tier.  The
spec's class has none of these statements, so the Python engine tests the same hints with
`modelcheck/bounds.py`.

This module decides where the tests go, and `bound_conditions.py` builds them.

Tests: in `tests/differential/constructs/test_bounds_matrix.py`, a bound that an engine loses fails
`test_exactly_the_steps_that_leave_a_bound_fail` or `test_a_bound_restricts_a_parameter`.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck.compiler.bound_conditions import ConditionBuilder
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.lowering.core.builders import bind, conjunction
from modelcheck.compiler.lowering.core.context import LoweringContext
from modelcheck.compiler.python_tier.members import MemberCollector
from modelcheck.compiler.python_tier.type_hints import HintAnalyser
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import temporal
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Field, Refinement, Typed
from modelcheck.passes.effects import block_effects, read_set, with_epilogue
from modelcheck.passes.expr_properties import is_total
from modelcheck.tier_runtime.description import TypeHint

_ANY: Final = TypeHint()
"""The hint that admits every value."""
_FALSE: Final = ex.Literal(False, ty.BOOL)


def with_bound_checks(spec: LoadedSpec, context: LoweringContext) -> LoadedSpec:
    """Return the spec with the checks in its IR.

    The result also has the hints that the Python engine must test in place of those checks, and a
    warning for each annotation that no engine enforces.

    `context` must be the one in which `spec` was lowered.  To save time, `pipeline._link` skips the
    pass unless an abstract spec has checks or `context.may_need_bound_checks` is set.  Lowering
    must set that wherever an annotation may say more than its type.
    """
    module = spec.module
    members = MemberCollector(
        spec.file, HintAnalyser.for_file(spec.file), spec.options.opens_groups
    )
    members.collect(spec.spec_class, module.span)
    # The bounds in a record class apply even where no annotation names it, as in a bare `list`.
    builder = ConditionBuilder(spec.classes, members.hints.bounded_classes)
    tests: dict[Field, Expr] = {}
    # Only a proof sets these two.  It lowers the spec again without the bounds that it could not
    # prove, or with unbounded types for counters, and must not get those bounds back as checks.
    proof_drops_bounds = bool(spec.options.unproved_bounds)
    symbolic_counters = context.options.field_types.keys()
    if not proof_drops_bounds:
        tests = _field_tests(module.fields, members, builder, symbolic_counters)
    guards = _ParameterGuards(members, builder, context.guarded_parameters)

    initial_checks = [_check(field, test) for field, test in tests.items()]
    module = replace(
        module,
        init=replace(module.init, body=with_epilogue(module.init.body, initial_checks)),
        actions=tuple(
            replace(action, function=guards.add_to(_checked_step(action.function, tests)))
            for action in module.actions
        ),
        claims=tuple(
            replace(claim, function=guards.add_to(claim.function)) for claim in module.claims
        ),
        fair=tuple(replace(fair, function=guards.add_to(fair.function)) for fair in module.fair),
        temporal=tuple(map(guards.add_to_formula, module.temporal)),
        refinements=tuple(
            _checked_mapping(mapping, spec.abstract[mapping.name]) for mapping in module.refinements
        ),
    )
    # `guards.argument_hints` is complete only now that every function has its guard.
    return replace(
        spec,
        module=Typed(module),
        field_hints={field.name: members.field_hints.get(field.name, _ANY) for field in tests},
        argument_hints=guards.argument_hints,
        warnings=members.warnings(),
    )


class _Restriction(NamedTuple):
    """What the bounds on the parameters of one function amount to."""

    parameters: tuple[st.Parameter, ...]
    """The parameters, each with a domain that is safe to evaluate before `test`."""
    test: Expr
    """Whether all arguments are within their bounds."""
    hints: dict[int, TypeHint]
    """The same test for the Python engine, by the position of the parameter."""


class _ParameterGuards:
    """Makes actions and claims skip the arguments that are outside their parameters' bounds."""

    def __init__(
        self,
        members: MemberCollector,
        builder: ConditionBuilder,
        guarded_parameters: Container[tuple[str, str]],
    ) -> None:
        self._members = members
        self._builder = builder
        self._guarded_parameters = guarded_parameters
        """The names of a function and of a parameter whose values come from a guard."""
        self._methods = {method.qualified_name: method for method in members.methods}
        self.argument_hints: dict[str, dict[int, TypeHint]] = {}
        """The hint of each parameter that has got a test so far, by function and position."""

    def add_to(self, function: st.Function) -> st.Function:
        """Return a function that starts by testing its arguments."""
        restriction = self._restriction(function)
        if restriction is None:
            return function
        self._record_hints(function, restriction)
        test = restriction.test
        vacuous_result = self._methods[function.name].traits.vacuous_result
        if vacuous_result is None:
            guard = st.Require(test, span=test.span)
        else:
            # A claim cannot be disabled, so it returns the result that has no consequence: true for
            # an invariant, and false for a cover.
            guard = _unless(test, st.Return(ex.Literal(vacuous_result, ty.BOOL), span=test.span))
        return replace(function, parameters=restriction.parameters, body=(guard, *function.body))

    def add_to_formula(self, claim: temporal.Temporal) -> temporal.Temporal:
        """Return the claim that valid arguments imply the formula."""
        restriction = self._restriction(claim.head)
        if restriction is None:
            return claim
        self._record_hints(claim.head, restriction)
        # The parameters of a temporal claim range over their types, so no domain needs a guard.
        # As with an `if` in the claim, the formula is built only for arguments that pass.
        premise = temporal.StatePredicate(restriction.test, is_branch_test=True)
        return replace(claim, formula=temporal.Implies(premise, claim.formula))

    def _record_hints(self, function: st.Function, restriction: _Restriction) -> None:
        self.argument_hints.setdefault(function.name, {}).update(restriction.hints)

    def _restriction(self, function: st.Function) -> _Restriction | None:
        """Return the test of a function's arguments, or `None` if their types imply all bounds."""
        method = self._methods[function.name]
        # The IR has the method's parameters in source order, without `self`.
        declarations = method.definition.args.args[1:]
        hints: dict[int, TypeHint] = {}
        conjuncts: list[Expr] = []
        parameters: list[st.Parameter] = []
        for position, parameter in enumerate(function.parameters):
            parameters.append(_with_guarded_domain(parameter, conjuncts))
            hint = self._members.parameter_hint(method, declarations[position])
            if (function.name, parameter.name) in self._guarded_parameters:
                # Its values come from a guard, as in `require(m in self.network)`.  A bound on an
                # attribute of `m` must not hide a message that is really there.
                hint = hint.outermost
                builder = ConditionBuilder(self._builder.classes, records={})
            else:
                # The Python engine gets only the hint, so attach the bounds of record classes.
                hint = self._members.hints.with_records(hint)
                builder = self._builder
            value = ex.Local(parameter.name, parameter.type, span=parameter.span)
            if tests := [*builder.tests(value, hint)]:
                hints[position] = hint
                conjuncts += tests
        if not conjuncts:
            return None
        return _Restriction(tuple(parameters), conjunction(conjuncts, function.span), hints)


def _field_tests(
    fields: Iterable[Field],
    members: MemberCollector,
    builder: ConditionBuilder,
    symbolic_counters: Container[str],
) -> dict[Field, Expr]:
    """Return the condition that a field is within its bounds, where its type does not imply it."""
    tests: dict[Field, Expr] = {}
    for field in fields:
        value = ex.FieldRead(field.name, old=False, type=field.type, span=field.span)
        # A field without an annotation may still hold records whose classes declare bounds.
        hint = members.field_hints.get(field.name, _ANY)
        if field.name in symbolic_counters:
            hint = _without_range(hint)
        if conjuncts := [*builder.tests(value, hint)]:
            tests[field] = conjunction(conjuncts, field.span)
    return tests


def _without_range(hint: TypeHint) -> TypeHint:
    """Drop the range of a counter, or of a dict of them, which a proof has made symbolic.

    A record keeps the ranges of its attributes as checks.  That is sound, since the proof removes
    size-dependent bounds from the source, and refuses a module that differs between sizes.
    """
    if hint.cls is int:
        kept = tuple((name, limit) for name, limit in hint.limits if name == "multiple_of")
        return replace(hint, limits=kept)
    key_hints, value_hints = hint.arguments[:1], hint.arguments[1:]
    return replace(hint, arguments=(*key_hints, *map(_without_range, value_hints)))


def _unless(test: Expr, statement: st.Stmt) -> st.Stmt:
    return st.If(ex.Not(test, span=test.span), (statement,), (), span=test.span)


def _check(field: Field, test: Expr) -> st.Stmt:
    return _unless(test, st.Fail(f"{field.name} is outside its declared bounds", span=field.span))


def _checked_step(function: st.Function, tests: Mapping[Field, Expr]) -> st.Function:
    """Return an action that ends by checking the fields that it may write."""
    body, span = function.body, function.span
    written = block_effects(body).fields
    checks = tuple(_check(field, test) for field, test in tests.items() if field.name in written)
    if not checks:
        return function
    # The hypothesis also covers the fields that are only read: `a = b` needs the bounds of `b`.
    used = {*written, *read_set(function)}
    hypothesis = conjunction([test for field, test in tests.items() if field.name in used], span)
    # A generated name has a space, so that it cannot collide with a local of the user.
    was_valid = st.LocalPlace("was valid", ty.BOOL, span=span)
    # Most calls end at a guard, so the hypothesis waits for the first write.
    first_write = next(
        index for index, statement in enumerate(body) if block_effects([statement]).fields
    )
    rest = with_epilogue(
        body[first_write:], [st.If(st.read_variable(was_valid), checks, (), span=span)]
    )
    assignment = st.Assign(was_valid, hypothesis, span=span)
    return replace(function, body=(*body[:first_write], assignment, *rest))


def _checked_mapping(mapping: Refinement, abstract: LoadedSpec) -> Refinement:
    """Return a mapping that ends by checking the abstract state."""
    function = mapping.function
    checks: list[st.Stmt] = []
    for field in abstract.module.fields:
        hint = abstract.field_hints.get(field.name, _ANY)
        # A lowered mapping keeps each field of the abstract state in a local.
        value = ex.Local(f"{mapping.mapped}.{field.name}", field.type, span=function.span)
        # `hint.records` has the bounds that the record classes of the abstract spec declare.
        tests = ConditionBuilder(abstract.classes, hint.records).tests(value, hint)
        checks += (_check(field, test) for test in tests)
    return replace(mapping, function=replace(function, body=with_epilogue(function.body, checks)))


def _with_guarded_domain(parameter: st.Parameter, tests: Sequence[Expr]) -> st.Parameter:
    """Keep a domain from raising for the earlier arguments that `tests` exclude.

    A parameter's *domain*, such as `self.inbox[n]`, is the collection of its arguments.  It is
    evaluated before the body, where the test of `n` is.  So it becomes
    `{member for _ in [False] if tests for member in domain}`, which is empty for such an `n`.
    """
    if not tests or parameter.domain is None or is_total(parameter.domain):
        return parameter
    once = ex.ListLiteral((_FALSE,), ty.ListType(ty.BOOL))
    member, generator = bind("the member", parameter.domain)
    guard = ex.Generator(("the guard",), unpack=False, iterable=once, conditions=tuple(tests))
    generators = (guard, generator)
    type_ = ty.SetType(member.type, frozen=True)
    return replace(parameter, domain=ex.SetComprehension(member, generators, type_))
