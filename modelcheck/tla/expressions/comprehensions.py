r"""Translate comprehensions to set constructors, functions and quantifiers.

all(p in voted for p in Process)            \A p \in Process : p \in voted
{m.sender for m in network if m.late}       {m.sender : m \in {m \in network : m.late}}
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations import element_type, target_types, union_members
from modelcheck.ir.types import Type
from modelcheck.passes.expr_properties import strip_narrowing, uses_any_local
from modelcheck.passes.range_analysis import infer_bounds
from modelcheck.passes.simplify import substitute
from modelcheck.source.frozen import frozen
from modelcheck.tla.expressions.ordering import comparator
from modelcheck.tla.syntax import (
    Precedence,
    Term,
    apply_function,
    apply_operator,
    binder,
    braces,
    compare,
    concat,
    domain_of,
    group,
    hanging_indent,
    if_then_else,
    implication,
    infix_operation,
    junction,
    let_in,
    prefix_operation,
    ranging_over,
    sequence_literal,
    set_literal,
)
from modelcheck.tla.total_maps import total_depth

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.tla.scope import TlaScope
    from modelcheck.tla.syntax import Doc


Comprehension: TypeAlias = (
    ex.SetComprehension | ex.ListComprehension | ex.MapComprehension | ex.Quantified
)


@frozen(slots=True)
class BoundVariable:
    """A variable that ranges over a set, and the scope in which it is bound."""

    name: str
    domain: Term
    conditions: tuple[Expr, ...]
    scope: TlaScope
    target: str | None = None
    """The generator target that the variable represents, if any."""

    @property
    def filtered_domain(self) -> Term:
        r"""The domain filtered by the conditions: `{x \in S : condition}`."""
        if not self.conditions:
            return self.domain
        return set_filter(self.name, self.domain, junction("/\\", map(self.scope, self.conditions)))

    @property
    def head(self) -> Doc:
        r"""The binding `x \in S`."""
        return ranging_over(self.name, self.filtered_domain)

    def translate(self, expr: Expr) -> Term:
        """Translate `expr` for a value of the variable that passes the conditions."""
        return self.scope.assuming(*self.conditions)(expr)


def set_filter(name: str, domain: Term, test: Term) -> Term:
    r"""Return `{name \in domain : test}`."""
    return braces(group(ranging_over(name, domain, " :"), test.text, indent=2))


def set_map(value: Term, *heads: Doc) -> Term:
    r"""Return `{value : name \in domain}`."""
    # `{x \in S : y \in T}` would be read as a subset of S.
    return braces(hanging_indent(value.as_operand(), concat(": ", *_with_commas(heads)), indent=1))


def union_over(sets: Term, head: Doc) -> Term:
    return prefix_operation("UNION ", set_map(sets, head))


def _with_commas(heads: tuple[Doc, ...]) -> list[Doc]:
    return [concat(", " if number else "", head) for number, head in enumerate(heads)]


def bind_generator(
    generator: ex.Generator, scope: TlaScope, *, keep_duplicates: bool = False
) -> BoundVariable:
    """Bind a generator's variable, with the bounds of its targets; see `_generator_variable`."""
    generator = _fuse_filter(generator)
    variable = _generator_variable(generator, scope, keep_duplicates=keep_duplicates)
    item_type = element_type(infer_bounds(generator.iterable, scope.bounds))
    inner_scope = variable.scope
    for name, type_ in target_types(generator.targets, item_type, unpack=generator.unpack).items():
        inner_scope = inner_scope.with_bounds(name, type_)
    return replace(variable, scope=inner_scope)


def _fuse_filter(generator: ex.Generator) -> ex.Generator:
    """Fuse a generator over `{x for x in s if c}` into one over `s` with more conditions."""
    match generator.iterable:
        case ex.SetComprehension(
            ex.Local(element), (ex.Generator((inner,), False) as inner_generator,)
        ) if element == inner and not generator.unpack:
            (target,) = generator.targets
            renaming: dict[str, Expr] = {
                inner: ex.Local(target, element_type(inner_generator.iterable.type))
            }
            tests = tuple(substitute(test, renaming) for test in inner_generator.conditions)
            conditions = (*tests, *generator.conditions)
            return _fuse_filter(
                replace(generator, iterable=inner_generator.iterable, conditions=conditions)
            )
        case _:
            return generator


def _generator_variable(
    generator: ex.Generator, scope: TlaScope, *, keep_duplicates: bool
) -> BoundVariable:
    """Return the bound variable for a generator.

    With `keep_duplicates`, it ranges over indexes or keys, so that equal elements stay distinct.
    """
    iterable = strip_collection_narrowing(generator.iterable)
    if isinstance(iterable, ex.Items) and generator.unpack:
        key, value = generator.targets
        name, inner_scope = scope.bind_variable(key)
        inner_scope = inner_scope.with_alias(
            value, _deferred_lookup(partial(scope.translator, iterable.operand), name), scope
        )
        return BoundVariable(
            name, domain_of(scope(iterable.operand)), generator.conditions, inner_scope, key
        )
    if keep_duplicates and isinstance(iterable, ex.MapValues):
        name, inner_scope = scope.fresh_name("k")
        entry = _deferred_lookup(partial(scope.translator, iterable.operand), name)
        inner_scope = bind_targets(generator, entry, inner_scope)
        return BoundVariable(
            name, domain_of(scope(iterable.operand)), generator.conditions, inner_scope
        )
    if keep_duplicates and not is_duplicate_free(iterable):
        name, inner_scope = scope.fresh_name("i")
        inner_scope = bind_targets(
            generator, _deferred_lookup(partial(as_sequence, iterable), name), inner_scope
        )
        indexes = domain_of(as_sequence(iterable, scope))
        return BoundVariable(name, indexes, generator.conditions, inner_scope)
    name, inner_scope = bind_element(generator, scope)
    target = None if generator.unpack else generator.targets[0]
    return BoundVariable(name, as_set(iterable, scope), generator.conditions, inner_scope, target)


def strip_collection_narrowing(collection: Expr) -> Expr:
    """Return `collection` without the `Narrow`s that do not say which kind of collection it is."""
    while isinstance(collection, ex.Narrow) and not isinstance(
        collection.operand.type, ty.UnionType
    ):
        collection = collection.operand
    return collection


def _deferred_lookup(
    translate_container: Callable[[TlaScope], Term], key: str
) -> Callable[[TlaScope], Term]:
    return lambda scope: apply_function(translate_container(scope), Term(key))


def bind_element(generator: ex.Generator, scope: TlaScope) -> tuple[str, TlaScope]:
    """Return a variable for the elements of `generator`, and a scope with its targets."""
    if not generator.unpack:
        return scope.bind_variable(generator.targets[0])
    name, inner_scope = scope.fresh_name("_".join(generator.targets))
    return name, bind_targets(generator, lambda _: Term(name), inner_scope)


def bind_targets(
    generator: ex.Generator, element: Callable[[TlaScope], Term], scope: TlaScope
) -> TlaScope:
    """Return the scope in which the targets stand for an element, or for its components."""
    if not generator.unpack:
        return scope.with_alias(generator.targets[0], element, scope)

    def component(field: str, use_scope: TlaScope) -> Term:
        return scope.values.attribute(element(use_scope), field)

    type_, inner_scope = element_type(generator.iterable.type), scope
    for index, target in enumerate(generator.targets):
        field = type_.fields[index][0] if isinstance(type_, ty.RecordType) else str(index)
        inner_scope = inner_scope.with_alias(target, partial(component, field), scope)
    return inner_scope


def is_duplicate_free(iterable: Expr) -> bool:
    """Check whether `iterable` evidently yields no element twice."""
    match strip_collection_narrowing(iterable):
        case ex.Domain() | ex.Keys() | ex.Items() | ex.Range() | ex.Subsets():
            return True
        case ex.Convert(operand, ty.ListType()) | ex.Reversed(operand) | ex.Sorted(operand):
            return is_duplicate_free(operand)
        case ex.ListComprehension(ex.Local(name), (ex.Generator((target,), False, source),)):
            return name == target and is_duplicate_free(source)
        case _:
            return not _is_sequence(iterable.type)


def _is_sequence(type_: Type) -> bool:
    return any(isinstance(member, ty.ListType | ty.IterableType) for member in union_members(type_))


def as_sequence(iterable: Expr, scope: TlaScope) -> Term:
    """Return the elements of `iterable` as a sequence.

    Unordered ones come in any order: the front end rejects a spec that could observe it.
    """
    iterable = strip_collection_narrowing(iterable)
    match iterable:
        case ex.Convert(operand, ty.ListType()):
            return as_sequence(operand, scope)
        case ex.Domain(ty.EnumType(name, members)):
            return sequence_literal([scope.values.member(name, member) for member in members])
        case ex.Domain(ty.SortType(symmetric=False) as sort):
            order = comparator(sort, scope, iterable.span)
            return apply_operator("Ascending", as_set(iterable, scope), order)
        case ex.Range(start, stop, step):
            return apply_operator("Stepped", scope(start), scope(stop), scope(step))
        case ex.Reversed(operand):
            return apply_operator("Reverse", as_sequence(operand, scope))
        case ex.ListComprehension():
            return _translate_list_comprehension(iterable, scope)
        case ex.MapValues(operand):
            keys, inner_scope = scope.fresh_name("keys")
            name, inner_scope = inner_scope.fresh_name("i")
            value = apply_function(inner_scope(operand), apply_function(Term(keys), Term(name)))
            listed_ = apply_operator("AnyOrder", domain_of(scope(operand)))
            values = function_constructor(rf"{name} \in DOMAIN {keys}", value)
            return let_in([hanging_indent(f"{keys} ==", listed_.text)], values)
        case _ if isinstance(
            iterable, ex.Domain | ex.Keys | ex.Items | ex.Subsets
        ) or not _is_sequence(iterable.type):
            return apply_operator("AnyOrder", as_set(iterable, scope))
        case _:
            return scope(iterable)


def as_set(iterable: Expr, scope: TlaScope) -> Term:
    """Translate any iterable to the set of its elements."""
    iterable = strip_collection_narrowing(iterable)
    match iterable:
        case ex.Keys(operand) | ex.Reversed(operand) | ex.Sorted(operand):
            return as_set(operand, scope)
        case ex.Convert(operand, ty.SetType() | ty.ListType()):
            return as_set(operand, scope)
        case ex.Domain(of):
            return scope.values.reference(of.name)
        case ex.Concat(left, right):
            sets = as_set(left, scope), as_set(right, scope)
            return infix_operation(sets[0], r"\union", sets[1], Precedence.SET, chains=True)
        case ex.MapValues(operand):
            return apply_operator("Range", scope(operand))
        case ex.Items(operand):
            name, inner_scope = scope.fresh_name("k")
            pair = concat(
                f"<<{name}, ", apply_function(inner_scope(operand), Term(name)).text, ">>"
            )
            return set_map(Term(pair), concat(rf"{name} \in ", domain_of(scope(operand)).text))
        case ex.ListLiteral((ex.Literal(True), ex.Literal(False))):
            return Term("BOOLEAN")
        case ex.ListLiteral(items) | ex.SetLiteral(items):
            return set_literal([scope(item) for item in items])
        case ex.ListComprehension(element, generators) | ex.SetComprehension(element, generators):
            return _translate_set_comprehension(element, generators, scope)
        case ex.Range(start, stop, ex.Literal(1)):
            return infix_operation(
                scope(start), "..", scope(add_constant(stop, -1)), Precedence.RANGE
            )
        case ex.Subsets():
            return _translate_subsets(iterable, scope)
        case ex.Conditional(test, then, otherwise):
            return if_then_else(scope(test), as_set(then, scope), as_set(otherwise, scope))
        case _:
            pass
    # A name that is assigned on some paths only has the type `T | None`.
    match next((member for member in union_members(iterable.type) if member != ty.NONE), ty.NONE):
        case ty.MapType():
            return domain_of(scope(iterable))
        case ty.ListType() | ty.IterableType():
            return apply_operator("Range", as_sequence(iterable, scope))
        case ty.BagType():
            return apply_operator("BagToSet", scope(iterable))
        case _:
            return scope(iterable)


def add_constant(expr: Expr, offset: int) -> Expr:
    """Return `expr + offset`, folding constants."""
    match expr:
        case ex.Literal(int() as value):
            return ex.Literal(value + offset, expr.type, span=expr.span)
        case ex.Arith(ex.ArithOp.ADD, left, ex.Literal(int() as value)):
            total = value + offset
        case ex.Arith(ex.ArithOp.SUB, left, ex.Literal(int() as value)):
            total = offset - value
        case _:
            left, total = expr, offset
    if total == 0:
        return left
    op = ex.ArithOp.ADD if total > 0 else ex.ArithOp.SUB
    return ex.Arith(op, left, ex.Literal(abs(total), expr.type), span=expr.span)


def one_based_index(operand: Expr, index: Expr, scope: TlaScope) -> Term:
    """Convert a Python list index, possibly negative, to a TLA+ sequence index."""
    match index:
        case ex.IndexOf(searched, element):
            return apply_operator("Position", scope(searched), scope(element))
        case _ if scope.is_at_least(0, index):
            return scope(add_constant(index, 1))
        case _:
            return apply_operator("FromStart", scope(operand), scope(index))


def _translate_subsets(expr: ex.Subsets, scope: TlaScope) -> Term:
    powerset = prefix_operation("SUBSET ", as_set(expr.operand, scope))
    name, inner_scope = scope.fresh_name("s")
    size = apply_operator("Cardinality", Term(name))
    minimum, maximum = expr.minimum, expr.maximum
    if minimum == maximum:
        return set_filter(name, powerset, compare(size, "=", inner_scope(minimum)))
    tests: list[Term] = []
    if minimum != ex.Literal(0, minimum.type):
        tests.append(compare(size, ">=", inner_scope(minimum)))
    if maximum is not None:
        tests.append(compare(size, "<=", inner_scope(maximum)))
    return set_filter(name, powerset, junction("/\\", tests)) if tests else powerset


def _translate_set_comprehension(
    element: Expr, generators: tuple[ex.Generator, ...], scope: TlaScope
) -> Term:
    first, *rest = generators
    variable = bind_generator(first, scope)
    if not rest:
        if _is_loop_variable(strip_narrowing(element), first):
            return variable.filtered_domain
        return set_map(variable.translate(element), variable.head)
    # In `{e : x \in S, y \in T}`, `T` may not mention `x`.
    if not any(
        uses_any_local(later.iterable, other.targets) for later in rest for other in generators
    ):
        variables = [variable]
        for generator in rest:
            variables.append(bind_generator(generator, variables[-1].scope))
        if not any(other.conditions for other in variables[1:]):
            return set_map(variables[-1].scope(element), *(bound.head for bound in variables))
    inner = _translate_set_comprehension(
        element, tuple(rest), variable.scope.assuming(*variable.conditions)
    )
    return union_over(inner, variable.head)


def _is_loop_variable(element: Expr, generator: ex.Generator) -> bool:
    return (
        isinstance(element, ex.Local)
        and (element.name,) == generator.targets
        and not generator.unpack
    )


def translate_comprehension(expr: Comprehension, scope: TlaScope) -> Term:
    match expr:
        case ex.SetComprehension(element, generators):
            return _translate_set_comprehension(element, generators, scope)
        case ex.ListComprehension():
            return _translate_list_comprehension(expr, scope)
        case ex.MapComprehension():
            return _translate_dict_comprehension(expr, scope)
        case ex.Quantified(quantifier, body, generators):
            return translate_quantifier(quantifier, body, generators, scope)


def translate_quantifier(
    quantifier: ex.Quantifier, body: Expr, generators: tuple[ex.Generator, ...], scope: TlaScope
) -> Term:
    r"""Translate `all` to `\A` and `any` to `\E`."""
    operator = r"\A" if quantifier is ex.Quantifier.ALL else r"\E"
    variables: list[BoundVariable] = []
    rest, conditions, targets = generators, tuple[Expr, ...](), set[str]()
    # A filter, or a domain that depends on an earlier variable, starts a nested quantifier.
    while rest and not conditions and not uses_any_local(rest[0].iterable, targets):
        generator, rest = rest[0], rest[1:]
        variables.append(bind_generator(generator, scope))
        scope, conditions = variables[-1].scope, generator.conditions
        targets.update(generator.targets)
    inner_scope = scope.assuming(*conditions)
    inner = translate_quantifier(quantifier, body, rest, inner_scope) if rest else inner_scope(body)
    if tests := [scope(test) for test in conditions]:
        is_all = quantifier is ex.Quantifier.ALL
        inner = implication(tests, inner) if is_all else junction("/\\", [*tests, inner])
    heads = tuple(ranging_over(variable.name, variable.domain) for variable in variables)
    return binder(concat(f"{operator} ", *_with_commas(heads), " :"), inner)


def _translate_dict_comprehension(expr: ex.MapComprehension, scope: TlaScope) -> Term:
    r"""Translate a dict comprehension to `[x \in S |-> value]`."""
    variable = bind_generator(expr.generators[0], scope)
    if (
        len(expr.generators) == 1
        and isinstance(expr.key, ex.Local)
        and expr.key.name == variable.target
    ):
        value = variable.translate(expr.value)
        if isinstance(expr.value.type, ty.MapType | ty.ListType) and _is_computed(expr.value):
            # TLC may leave either function unevaluated, and then fails on `EXCEPT ![x][y]`.
            inner = _force_function(value, expr.value, scope)
            return apply_operator("TLCEval", function_constructor(variable.head, inner))
        return function_constructor(variable.head, value)
    pair = ex.MakeTuple((expr.key, expr.value), ty.TupleType((expr.key.type, expr.value.type)))
    pairs = ex.ListComprehension(pair, expr.generators, ty.ListType(pair.type), span=expr.span)
    return apply_operator("FromPairs", _translate_list_comprehension(pairs, scope))


def forced_value(value: Expr, scope: TlaScope) -> Term:
    """Force a function: TLC fails if two values share an `EXCEPT` of an unevaluated one.

    Even a field may be unevaluated, under a refinement mapping.
    """
    is_literal = isinstance(value, ex.Literal | ex.ListLiteral)
    if isinstance(value.type, ty.MapType | ty.ListType) and not is_literal:
        return _force_function(scope(value), value, scope)
    return scope(value)


def _force_function(term: Term, value: Expr, scope: TlaScope) -> Term:
    """Return `term`, which translates the list or dict `value`, in a form that TLC evaluates.

    `TLCEval` turns a tuple into a function on an interval, on which the symmetry reduction of
    TLC 2.15 throws a `NullPointerException`.  Lists and the empty dict are tuples.
    """
    empty = Term("<<>>")
    if isinstance(value.type, ty.ListType):
        return infix_operation(term, r"\o", empty, Precedence.PRODUCT, chains=True)
    if total_depth(value, scope.total_depths):
        return apply_operator("TLCEval", term)
    return infix_operation(term, "@@", empty, Precedence.MERGE)


def _is_computed(value: Expr) -> bool:
    """Return whether `value` may construct a function from the state."""
    kinds = set(map(type, walk(value)))
    constructs = not kinds.isdisjoint({ex.MapComprehension, ex.ListComprehension})
    return ex.Call in kinds or (constructs and ex.FieldRead in kinds)


def function_constructor(head: Doc, value: Term) -> Term:
    """Return `[head |-> value]`."""
    return Term(concat("[", hanging_indent(concat(head, " |->"), value.text), "]"))


def _first_item(expr: ex.ListComprehension, scope: TlaScope) -> Term:
    """Return a sequence of at most the first item, without evaluating those after it."""
    generator, *others = expr.generators
    operator, scope = scope.with_old_value(None).fresh_name("first")
    rest, inner_scope = scope.fresh_name("rest")
    found, inner_scope = inner_scope.fresh_name("found")
    inner_scope = bind_targets(generator, lambda _: apply_operator("Head", Term(rest)), inner_scope)
    empty = sequence_literal([])
    if others:
        items = _first_item(replace(expr, generators=tuple(others)), inner_scope)
    else:
        items = sequence_literal([inner_scope(expr.element)])
    for condition in reversed(generator.conditions):
        items = if_then_else(inner_scope(condition), items, empty)
    later = apply_operator(operator, apply_operator("Tail", Term(rest)))
    step = let_in(
        [group(f"{found} ==", items.text, indent=4)],
        if_then_else(compare(Term(found), "=", empty), later, Term(found)),
    )
    body = if_then_else(compare(Term(rest), "=", empty), empty, step)
    definition = group(f"{operator}({rest}) ==", body.text, indent=4)
    declared = group(f"RECURSIVE {operator}(_)", definition, always=True)
    return let_in([declared], apply_operator(operator, as_sequence(generator.iterable, scope)))


def _translate_list_comprehension(expr: ex.ListComprehension, scope: TlaScope) -> Term:
    if expr.first_only:
        return _first_item(expr, scope)
    generator, *rest = expr.generators
    if rest:
        inner = replace(expr, generators=tuple(rest))
        nested = replace(expr, element=inner, generators=(generator,))
        return apply_operator("Flatten", _translate_list_comprehension(nested, scope))
    match generator:
        case ex.Generator((target,), False, ex.Range(ex.Literal(0), stop, ex.Literal(1)), ()):
            name, inner_scope = scope.fresh_name(target)
            shifted = inner_scope.with_term(target, Term(f"{name} - 1", Precedence.SUM))
            length = scope(stop)
            if not scope.is_at_least(0, stop):  # TLC may fail to make a sequence of `1..-1`.
                length = apply_operator("Max", set_literal([Term("0"), length]))
            head = concat(rf"{name} \in 1..", length.parenthesized_for(Precedence.RANGE))
            return function_constructor(head, shifted(expr.element))
        case _:
            pass
    items = as_sequence(generator.iterable, scope)
    if generator.conditions:
        name, inner_scope = bind_element(generator, scope)
        test = junction("/\\", map(inner_scope, generator.conditions))
        items = apply_operator("SelectSeq", items, binder(f"LAMBDA {name} :", test))
    if _is_loop_variable(expr.element, generator):
        return items
    is_named = not generator.conditions and isinstance(generator.iterable, ex.FieldRead)
    items_name, inner_scope = scope.fresh_name("kept")
    name, inner_scope = inner_scope.fresh_name("i")
    source = (
        items if is_named and isinstance(generator.iterable.type, ty.ListType) else Term(items_name)
    )
    inner_scope = bind_targets(generator, lambda _: apply_function(source, Term(name)), inner_scope)
    result = function_constructor(
        concat(rf"{name} \in DOMAIN ", source.parenthesized_for(Precedence.APPLIED)),
        inner_scope(expr.element),
    )
    if source is items:
        return result
    return let_in([group(f"{items_name} ==", items.text, indent=4)], result)


def index_set(expr: ex.ListComprehension, scope: TlaScope) -> Term | None:
    """Return a set with the list's length as cardinality; `None` for several generators."""
    if len(expr.generators) != 1:
        return None
    return bind_generator(expr.generators[0], scope, keep_duplicates=True).filtered_domain


def translate_sum(operand: Expr, scope: TlaScope) -> Term:
    match operand:
        case ex.MapValues(inner):
            return apply_operator("Sum", scope(inner))
        case ex.ListComprehension(ex.Literal(1), (_,)) if (
            counted := index_set(operand, scope)
        ) is not None:
            return apply_operator("Cardinality", counted)
        case ex.ListComprehension(element, (generator,)):
            variable = bind_generator(generator, scope, keep_duplicates=True)
            value = variable.translate(element)
            return apply_operator("Sum", function_constructor(variable.head, value))
        case ex.ListComprehension(element, (first, *rest)):
            variable = bind_generator(first, scope, keep_duplicates=True)
            inner = ex.ListComprehension(element, tuple(rest), operand.type, span=operand.span)
            return apply_operator(
                "Sum", function_constructor(variable.head, translate_sum(inner, variable.scope))
            )
        case ex.ListLiteral(items) if items:
            total = scope(items[0])
            for expr in items[1:]:
                total = infix_operation(total, "+", scope(expr), Precedence.SUM, chains=True)
            return total
        case _ if not is_duplicate_free(operand):
            return apply_operator("Sum", as_sequence(operand, scope))
        case _:
            name, _ = scope.fresh_name("x")
            head = concat(rf"{name} \in ", as_set(operand, scope).text)
            return apply_operator("Sum", function_constructor(head, Term(name)))
