"""Lower the declared bounds that IR types cannot express to ordinary statements.

    offset: Annotated[int, MultipleOf(4)]

    def seek(self, by: Annotated[Small, MultipleOf(2)]):        require(by % 2 == 0)
        self.offset += by                                 ->    was_valid = offset % 4 == 0
                                                                offset = offset + by
                                                                if was_valid and offset % 4 != 0:
                                                                    fail(...)

`was_valid` is true in every reachable state, since `@init` is checked unconditionally.  It is the
induction hypothesis: with it, a proof of `evaluation` only has to show that steps keep the bounds.

The bounds come from the Python tier's hints, so the tiers agree on what is declared.  The class has
none of these statements: the Python engine tests the same hints with `bounds.py`.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import ceil, floor
from typing import Final

from modelcheck.bounds import is_within_bounds
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.lowering.core.builders import arith, bind, compare, conjunction, size
from modelcheck.compiler.lowering.core.context import LoweringContext
from modelcheck.compiler.python_tier.members import MemberCollector
from modelcheck.compiler.python_tier.type_hints import HintAnalyser
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import temporal
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Field, Refinement, Typed
from modelcheck.ir.values import is_tuple
from modelcheck.lang import Map
from modelcheck.passes.effects import block_effects, read_set, with_epilogue
from modelcheck.passes.expr_properties import is_total
from modelcheck.runtime.description import TypeHint
from modelcheck.runtime.structure import PyObject
from modelcheck.semantics.interpreter.domains import enumerate_type

_ANY: Final = TypeHint()
_SEQUENCE_CLASSES: Final = {cls.__name__: cls for cls in (list, tuple, deque, OrderedDict)}
_FALSE: Final = ex.Literal(False, ty.BOOL)


def with_bound_checks(spec: LoadedSpec, context: LoweringContext) -> LoadedSpec:
    """Return the spec with the checks in its IR, their hints, and the warnings about the rest."""
    members = MemberCollector(spec.file, HintAnalyser.for_file(spec.file))
    members.collect(spec.spec_class, spec.module.span)
    module, builder = spec.module, _TestBuilder(spec.classes, members.hints.bounded_classes)
    tests: dict[Field, Expr] = {}
    # A proof that goes on without some bounds must not get them back as checks.
    for field in () if spec.file.unproved_bounds else module.fields:
        value = ex.FieldRead(field.name, False, field.type, span=field.span)
        hint = members.field_hints.setdefault(field.name, _ANY)
        if field.name in context.field_types:
            hint = _without_range(hint)
        if conjuncts := [*builder.tests(value, hint)]:
            tests[field] = conjunction(conjuncts, field.span)
    methods = {method.qualified_name: method for method in members.methods}
    argument_hints: dict[str, dict[int, TypeHint]] = {}

    def restrict(function: st.Function) -> tuple[st.Function, Expr | None]:
        """Return the function with guarded domains, and the test of its arguments, if any."""
        method, conjuncts, parameters = methods[function.name], list[Expr](), list[st.Parameter]()
        for position, parameter in enumerate(function.parameters):
            parameters.append(_with_guarded_domain(parameter, conjuncts))
            hint = members.parameter_hint(method, method.definition.args.args[position + 1])
            value = ex.Local(parameter.name, parameter.type, span=parameter.span)
            if (function.name, parameter.name) in context.guarded_parameters:
                hint = hint.outermost
                own = [*_TestBuilder(spec.classes, {}).tests(value, hint)]
            else:
                hint = members.hints.with_records(hint)
                own = [*builder.tests(value, hint)]
            if own:
                argument_hints.setdefault(function.name, {})[position] = hint
                conjuncts += own
        test = conjunction(conjuncts, function.span) if conjuncts else None
        return replace(function, parameters=tuple(parameters)), test

    def guarded(function: st.Function) -> st.Function:
        function, test = restrict(function)
        if test is None:
            return function
        guard: st.Stmt = st.Require(test, span=test.span)
        if (result := methods[function.name].traits.vacuous_result) is not None:
            guard = _unless(test, st.Return(ex.Literal(result, ty.BOOL), span=test.span))
        return replace(function, body=(guard, *function.body))

    def guarded_formula(claim: temporal.Temporal) -> temporal.Temporal:
        if (test := restrict(claim.head)[1]) is None:
            return claim
        premise = temporal.StatePredicate(test, is_branch_test=True)
        return replace(claim, formula=temporal.Implies(premise, claim.formula))

    initial_checks = [_check(field, test) for field, test in tests.items()]
    module = replace(
        module,
        init=replace(module.init, body=with_epilogue(module.init.body, initial_checks)),
        actions=tuple(
            replace(action, function=guarded(_checked_step(action.function, tests)))
            for action in module.actions
        ),
        claims=tuple(replace(claim, function=guarded(claim.function)) for claim in module.claims),
        fair=tuple(replace(fair, function=guarded(fair.function)) for fair in module.fair),
        temporal=tuple(map(guarded_formula, module.temporal)),
        refinements=tuple(
            _checked_mapping(mapping, spec.abstract[mapping.name]) for mapping in module.refinements
        ),
    )
    return replace(
        spec,
        module=Typed(module),
        field_hints={field.name: members.field_hints[field.name] for field in tests},
        argument_hints=argument_hints,
        warnings=members.warnings(),
    )


def _without_range(hint: TypeHint) -> TypeHint:
    """Drop the range of a counter, or of a dict of them, which a proof has made symbolic."""
    if hint.cls is int:
        return replace(hint, limits=tuple(x for x in hint.limits if x[0] == "multiple_of"))
    return replace(hint, arguments=(*hint.arguments[:1], *map(_without_range, hint.arguments[1:])))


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
    used = {*written, *read_set(function)}
    hypothesis = conjunction([test for field, test in tests.items() if field.name in used], span)
    was_valid = st.LocalPlace("was valid", ty.BOOL, span=span)
    # Most calls end at a guard, so the hypothesis waits for the first write.
    first = next(n for n, statement in enumerate(body) if block_effects([statement]).fields)
    rest = with_epilogue(body[first:], [st.If(st.read_variable(was_valid), checks, (), span=span)])
    assignment = st.Assign(was_valid, hypothesis, span=span)
    return replace(function, body=(*body[:first], assignment, *rest))


def _checked_mapping(mapping: Refinement, abstract: LoadedSpec) -> Refinement:
    """Return a mapping that ends by checking the abstract state."""
    function, checks = mapping.function, list[st.Stmt]()
    for field in abstract.module.fields:
        hint = abstract.field_hints.get(field.name, _ANY)
        value = ex.Local(f"{mapping.mapped}.{field.name}", field.type, span=function.span)
        tests = _TestBuilder(abstract.classes, hint.records).tests(value, hint)
        checks += (_check(field, test) for test in tests)
    return replace(mapping, function=replace(function, body=with_epilogue(function.body, checks)))


def _with_guarded_domain(parameter: st.Parameter, tests: Sequence[Expr]) -> st.Parameter:
    """Keep a domain from raising for the earlier arguments that `tests` exclude."""
    if not tests or parameter.domain is None or is_total(parameter.domain):
        return parameter
    once = ex.ListLiteral((_FALSE,), ty.ListType(ty.BOOL))
    member, generator = bind("the member", parameter.domain)
    generators = (ex.Generator(("the guard",), False, once, tuple(tests)), generator)
    type_ = ty.SetType(member.type, frozen=True)
    return replace(parameter, domain=ex.SetComprehension(member, generators, type_))


class _TestBuilder:
    """Translates hints to conditions.  `records` has the hints that a class declares itself."""

    def __init__(self, classes: Mapping[str, type], records: Mapping[type, TypeHint]) -> None:
        self._classes, self._records = classes, records

    def tests(self, value: Expr, hint: TypeHint, depth: int = 0) -> Iterator[Expr]:
        """Yield the conjuncts that `value` is within `hint`, except those that its type implies."""
        span = value.span
        if isinstance(value.type, ty.UnionType):
            for member in value.type.options:
                if tests := [*self.tests(ex.Narrow(value, member, span=span), hint, depth)]:
                    is_other = ex.Not(ex.IsInstance(value, (member,), span=span), span=span)
                    yield ex.Or((is_other, conjunction(tests, span)), span=span)
            return
        options = [option for option in hint.members if self._describes(option, value.type)]
        cases = [[*self._own_tests(value, option, depth)] for option in options or [_ANY]]
        if len(cases) == 1:
            yield from cases[0]
        elif all(cases):
            yield ex.Or(tuple(conjunction(tests, span) for tests in cases), span=span)

    def _describes(self, hint: TypeHint, type_: ty.Type) -> bool:
        """Return whether a member of a union is about the values of this type."""
        match type_:
            case ty.RecordType(_, fields) if ty.is_dict_record(type_):
                return hint.describes(dict(fields))
            case ty.RecordType(name, fields) if is_tuple(name):
                return hint.describes(fields)
            case ty.StrType() | ty.ListType(kind=ty.ListKind.STR):
                return hint.describes("")
            case ty.RecordType(name) | ty.EnumType(name):
                return hint.literals is None and issubclass(self._classes[name], hint.cls)
            case ty.IntType():
                return hint.describes(0)
            case ty.BoolType():
                return hint.describes(False)
            case ty.SetType(frozen=frozen):
                return hint.describes(frozenset() if frozen else set())
            case ty.MapType(frozen=frozen):
                return hint.describes(Map() if frozen else defaultdict())
            case ty.BagType():
                return hint.describes(Counter())
            case ty.ListType(kind=kind):
                return hint.describes(_SEQUENCE_CLASSES[kind.value]())
            case _:
                return False

    def _own_tests(self, value: Expr, hint: TypeHint, depth: int) -> Iterator[Expr]:
        span, type_ = value.span, value.type
        match type_:
            case ty.IntType(low, high):
                yield from _integer_tests(value, hint.number_limits, low, high)
                if hint.literals is not None and not type_.is_literal:
                    numbers = frozenset(n for n in hint.literals if type(n) is int)
                    if low is None or high is None or not numbers.issuperset(range(low, high + 1)):
                        allowed = ex.Literal(numbers, ty.SetType(ty.INT, frozen=True), span=span)
                        yield ex.Membership(value, allowed, span=span)
            case ty.BoolType() | ty.EnumType():
                constants = enumerate_type(type_)
                objects: PyObject = constants
                if type(type_) is ty.EnumType:
                    objects = self._classes[type_.name]
                for constant, obj in zip(constants, objects, strict=True):
                    if not is_within_bounds(obj, hint):
                        yield compare(value, "!=", ex.Literal(constant, type_, span=span))
            case ty.RecordType(name, fields):
                has_length = ty.is_dict_record(type_) or not type_.by_class
                if has_length and not is_within_bounds(fields, TypeHint(limits=hint.limits)):
                    yield _FALSE
                cls = self._classes.get(name, tuple)
                own = self._records.get(cls, hint)
                for key, part in fields:
                    inner = (own.attributes_of(cls) | own.items).get(key, _ANY)
                    yield from self.tests(ex.Attribute(value, key, part, span=span), inner, depth)
            case _:
                yield from self._collection_tests(value, hint, depth)

    def _collection_tests(self, value: Expr, hint: TypeHint, depth: int) -> Iterator[Expr]:
        span, type_ = value.span, value.type
        first, second, *_ = (*hint.arguments, _ANY, _ANY)

        def for_all(items: Expr, inner: TypeHint, *, of_values: bool = False) -> Iterator[Expr]:
            item, generator = bind(f"the item {depth}", items)
            part: Expr = item
            if of_values and isinstance(type_, ty.MapType):
                part = ex.Lookup(value, item, type_.value, span=span)
            elif of_values and isinstance(type_, ty.BagType):
                part = ex.CountOf(value, item, ty.IntType(1, type_.max_count), span=span)
            if tests := [*self.tests(part, inner, depth + 1)]:
                body = conjunction(tests, span)
                yield ex.Quantified(ex.Quantifier.ALL, body, (generator,), span=span)

        match type_:
            case ty.SetType():
                yield from _integer_tests(size(value), hint.length_limits, 0, None)
                yield from for_all(value, first)
            case ty.ListType(_, max_length, kind=kind):
                yield from _integer_tests(size(value), hint.length_limits, 0, max_length)
                if kind is ty.ListKind.ORDERED_DICT:
                    first = TypeHint(tuple, attributes={"0": first, "1": second})
                yield from for_all(value, first)
            case ty.MapType(key):
                keys = ex.Keys(value, ty.IterableType(key, ordered=False), span=span)
                yield from _integer_tests(size(value), hint.length_limits, 0, None)
                yield from for_all(keys, first)
                yield from for_all(keys, second, of_values=True)
            case ty.BagType(element):
                elements = ex.Convert(value, ty.SetType(element), span=span)
                yield from _integer_tests(size(elements), hint.length_limits, 0, None)
                yield from for_all(value, first)
                yield from for_all(value, hint.counts, of_values=True)
            case _:
                pass


def _integer_tests(
    value: Expr, limits: Iterable[tuple[str, PyObject]], low: int | None, high: int | None
) -> Iterator[Expr]:
    """Yield a test for each limit that the range from `low` to `high` does not imply."""
    for name, limit in limits:
        if name == "multiple_of":
            yield compare(arith(value, "%", abs(int(limit))), "==", 0)
        elif name in {"ge", "gt", "min_length"}:
            least = floor(limit) + 1 if name == "gt" else ceil(limit)
            if low is None or low < least:
                yield compare(value, ">=", least)
        else:
            greatest = ceil(limit) - 1 if name == "lt" else floor(limit)
            if high is None or high > greatest:
                yield compare(value, "<=", greatest)
