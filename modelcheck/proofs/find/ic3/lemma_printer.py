"""Print inferred clauses as `@invariant(lemma=True)` methods.

The search hands `print_lemmas` its clauses, each stored as the cube that it negates.  The cube
`r in prepared, rm[r] == WORKING` becomes:

    @invariant(lemma=True)
    def never_prepared_and_working(self, r: ResourceManager) -> bool:
        \"\"\"It never happens that r is in prepared and rm[r] is WORKING.

        If this were not so, `tm_commit` could break `tc_consistent`.
        \"\"\"
        return not (r in self.prepared and self.rm[r] == Participant.WORKING)

The variables are named after the spec's own parameters, and the literals are negated to give the
disjuncts.  A disjunct that reads as a negation is a *premise*, and any other is a *conclusion*.
This split decides the form of the condition, the name (`never_a_and_b`, `a_only_if_b`) and the
English sentence, each of which has a section below.

The lemmas of `find/lists/` bring their own names and sentences, and call `print_candidate`.

The text must be valid in the user's class, and mean what the clause does.  So names are qualified,
and the fields of processes and histories are read through their public methods.
"""

from __future__ import annotations

import builtins
import re
from collections import Counter
from collections.abc import Container, Iterable, Sequence
from dataclasses import replace
from itertools import compress, count, filterfalse, starmap
from keyword import kwlist
from textwrap import indent, wrap
from typing import Final, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.printer.document import bracket, render
from modelcheck.ir.printer.expressions import expr_doc, show_expr
from modelcheck.ir.processes import label_identifier, local_class_name
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.traversal import rename, rewrite, walk
from modelcheck.ir.values import Atom, is_tuple, sorted_canonically
from modelcheck.proofs.find.ic3.predicate_templates import (
    Template,
    bound_names,
    is_variable_equality,
)
from modelcheck.proofs.find.ic3.separation import OpenLiteral
from modelcheck.proofs.process_queries import query_subject, with_queries
from modelcheck.results.proof import InferredLemma
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import string_literal

VariableType: TypeAlias = ty.SortType | ty.EnumType | ty.IntType

_Variable: TypeAlias = tuple[str, VariableType]
"""The name and type of a quantified variable."""

_SortVariable: TypeAlias = tuple[str, ty.SortType | ty.EnumType]
"""A variable whose type has a name in the spec, so that it can be a parameter of the method."""

ENUMERATE: Final = Function("enumerate", (), (), ty.NEVER)
"""The builtin, for which the IR has no node.  A call of it can only be printed."""

_LINE_WIDTH: Final = 76
"""Leaves room for class indentation within 80 columns."""
_BODY_WIDTH: Final = _LINE_WIDTH - 4
_MAX_NAME_WORDS: Final = 2
"""The number of words on each side of an implication that go into a lemma's name."""
_EQUALITY: Final = {ex.Relation.EQ, ex.Relation.NE}

_BROADCAST_VOCABULARY: Final = {
    "delivered": ("has_delivered", True),
    "duplicated_at": ("has_duplicate", True),
    "sent": ("was_broadcast_by", True),
    "sent_before": ("broadcast_before", False),
    "causes": ("may_have_caused", False),
}
HISTORY_METHODS: Final = {
    "BroadcastHistory": _BROADCAST_VOCABULARY,
    "MulticastHistory": _BROADCAST_VOCABULARY,
    "ConsensusHistory": {
        "decided": ("has_decided_value", True),
        "deciders": ("has_decided", True),
        "proposed": ("was_proposed", True),
    },
}
"""By history and field: the method that tests membership, and whether it takes the key first."""

_RELATION_PHRASES: Final = {
    ex.Relation.EQ: "is",
    ex.Relation.NE: "is not",
    ex.Relation.LT: "is less than",
    ex.Relation.LE: "is at most",
    ex.Relation.GT: "is more than",
    ex.Relation.GE: "is at least",
}


@frozen(slots=True)
class Lemma:
    """A universally quantified clause, stored as the cube that it negates.

    Without it, a step of `action`, or a state if that is `None`, could violate `claim`.  That is
    the name of a claim, or the `key` of an earlier lemma.
    """

    key: str
    claim: str
    action: str | None
    variables: tuple[VariableType, ...] = ()
    literals: tuple[OpenLiteral, ...] = ()


def print_lemmas(
    lemmas: Sequence[Lemma], templates: Sequence[Template], module: Module, reserved: Iterable[str]
) -> tuple[InferredLemma, ...]:
    """Print the lemmas as methods, with names that are neither the module's nor `reserved`."""
    taken = _member_names(module)
    taken.update(reserved, kwlist)
    names: dict[str, str] = {}  # the method name of each goal that is printed
    sources: list[InferredLemma] = []
    for clause in lemmas:
        bound = bound_names(*(templates[atom.template].condition for atom, _ in clause.literals))
        all_variables = _name_variables(clause.variables, module, bound)
        operands = _clause_disjuncts(clause, all_variables, templates)
        names[clause.key] = name = _derive_lemma_name(operands, taken)
        operands = _in_vocabulary(with_queries(operands, module), module)
        condition = _quantify_over_unnamed_types(_disjunction(operands), all_variables)
        variables = _parameters(all_variables)
        taken.add(name)
        claim = names.get(clause.claim, clause.claim)
        # Escaped for use in a docstring, without the quotes.
        action = clause.action and string_literal(module.action_title(clause.action))[1:-1]
        cause = f"`{action}` could break" if action else "a state could break"
        numbers = [name for name, type_ in all_variables if isinstance(type_, ty.IntType)]
        summary = _describe_clause(*_split_implication(operands), numbers)
        docstring = _format_docstring(summary, f"If this were not so, {cause} `{claim}`.")
        method = _format_method(name, docstring, condition, variables)
        lemma = InferredLemma(
            name, method, _format_closed_expression(condition, variables), claim, clause.action
        )
        sources.append(lemma)
    return tuple(sources)


def lemma_as_claim(name: str, clause: Lemma, templates: Sequence[Template]) -> Claim:
    """Return the clause as IR, which needs none of the names and constructors of its text."""
    variables = [(f"#{at}", type_) for at, type_ in enumerate(clause.variables)]
    condition = _disjunction(_clause_disjuncts(clause, variables, templates))
    function = Function(name, (*starmap(Parameter, variables),), (Return(condition),), ty.BOOL)
    return Claim(ClaimKind.INVARIANT, function, over_steps=False, lemma=True)


def print_candidate(
    name: str, summary: str, condition: Expr, free: Sequence[ex.Local], module: Module
) -> InferredLemma:
    """Print the lemma that `condition` holds for all values of `free`, in sorts and enums."""
    variables = [(x.name, x.type) for x in free if isinstance(x.type, ty.SortType | ty.EnumType)]
    if isinstance(condition, ex.Or) and isinstance(last := condition.operands[-1], ex.And):
        condition = ex.Or((*condition.operands[:-1], ex.And((last,))))  # prints in parentheses
    (condition,) = with_queries([_quantify_over_unnamed_types(condition, variables)], module)
    parameters = _parameters(variables)
    lines = wrap(f'"""{summary}"""', _BODY_WIDTH, break_long_words=False)
    method = _format_method(name, "\n".join(lines), condition, parameters)
    return InferredLemma(name, method, _format_closed_expression(condition, parameters), "", None)


def quote(term: Expr, module: Module) -> str:
    """Return the source of a term for a docstring, which shows fields without `self.`."""
    (term,) = with_queries([term], module)
    qualified = rewrite(term, lambda x: x if isinstance(x, ex.FieldRead) else _as_source(x))
    return show_expr(qualified)


def print_conjuncts(conjuncts: Iterable[str], module: Module) -> list[str]:
    """Print closed Python expressions as lemma methods, with names that the spec does not use."""
    taken = _member_names(module)
    names = (name for number in count(1) if (name := f"inferred_{number}") not in taken)
    return [
        f"@invariant(lemma=True)\ndef {next(names)}(self) -> bool:\n    return {conjunct}"
        for conjunct in conjuncts
    ]


def _member_names(module: Module) -> set[str]:
    return {member.name for member in (*module.claims, *module.actions, *module.fields)}


def _parameters(variables: Sequence[_Variable]) -> list[_SortVariable]:
    return [(x, type_) for x, type_ in variables if not isinstance(type_, ty.IntType | ty.StrType)]


def _format_method(
    name: str, docstring: str, condition: Expr, variables: Sequence[_SortVariable]
) -> str:
    parameters = ", ".join(["self", *(f"{each}: {type_.name}" for each, type_ in variables)])
    head = [f"def {name}({parameters}) -> bool:"]
    if len(head[0]) > _LINE_WIDTH:
        head = [f"def {name}(", f"    {parameters}", ") -> bool:"]
    doc = expr_doc(rewrite(condition, _as_source))
    body = render(("return ", doc), _BODY_WIDTH)
    operand = condition.operand if isinstance(condition, ex.Not) else None
    has_brackets = isinstance(operand or condition, ex.Quantified) or isinstance(operand, ex.And)
    if len(body) > 1 and not has_brackets:
        body = render(bracket("return (", doc, ")"), _BODY_WIDTH)
    indented = (indent(text, "    ") for text in (docstring, *body))
    return "\n".join(["@invariant(lemma=True)", *head, *indented])


def _format_docstring(summary: str, why: str) -> str:
    """Format a wrapped docstring."""
    first, *others = wrap(
        summary, _LINE_WIDTH - len('"""'), break_long_words=False, break_on_hyphens=False
    )
    reason = wrap(why, _LINE_WIDTH, break_long_words=False, break_on_hyphens=False)
    return "\n".join([f'"""{first}', *others, "", *reason, '"""'])


def _quantify_over_unnamed_types(condition: Expr, variables: Sequence[_Variable]) -> Expr:
    """Wrap `condition` in `all(...)` over its integer and string variables."""
    unnamed = (variable for variable in variables if variable not in _parameters(variables))
    loops = tuple(ex.Generator((name,), False, domain_of(type_), ()) for name, type_ in unnamed)
    return ex.Quantified(ex.Quantifier.ALL, condition, loops) if loops else condition


def domain_of(type_: ty.SortType | ty.EnumType | ty.IntType) -> Expr:
    """Return the values of a variable's type, as a lemma loops over them."""
    if isinstance(type_, ty.IntType):
        start, stop, step = (ex.Literal(at, ty.INT) for at in (type_.low, (type_.high or 0) + 1, 1))
        return ex.Range(start, stop, step, ty.IterableType(ty.INT, ordered=True))
    if isinstance(type_, ty.StrType):
        return ex.Literal(type_.members, ty.ListType(type_))
    return ex.Domain(type_, ty.IterableType(type_, ordered=False))


def _format_closed_expression(condition: Expr, variables: Sequence[_SortVariable]) -> str:
    """Format `condition` as one closed expression, quantified over `variables`."""
    text = show_expr(rewrite(condition, _as_source))
    generators = "".join(f" for {variable} in {type_.name}" for variable, type_ in variables)
    return f"all({text}{generators})" if generators else text


def _name_variables(
    kinds: Sequence[VariableType], module: Module, taken: Iterable[str]
) -> list[_Variable]:
    """Name the variables after the spec's commonest parameter names that no field has."""
    functions = [member.function for member in (*module.claims, *module.actions)]
    used = Counter(
        (parameter.type, parameter.name)
        for function in functions
        for parameter in function.parameters
        if "." not in parameter.name
    )
    variables: list[_Variable] = []
    # A docstring shows fields without `self.`, and a variable would hide a parameter or function.
    names = {*taken, *(part for field in module.fields for part in field.name.split("."))}
    names |= {*dict(module.parameters), *vars(builtins), "the"}
    for kind in kinds:
        preferred = [name for (type_, name), _ in used.most_common() if type_ == kind]
        initial = "n" if isinstance(kind, ty.IntType) else kind.name[0].lower()
        numbered = (f"{initial}{number}" for number in range(1, len(kinds) + len(names) + 2))
        name = next(
            candidate for candidate in (*preferred, initial, *numbered) if candidate not in names
        )
        names.add(name)
        variables.append((name, kind))
    return variables


# The condition


def _clause_disjuncts(
    clause: Lemma, variables: Sequence[_Variable], templates: Sequence[Template]
) -> tuple[Expr, ...]:
    """Return the clause's disjuncts: rigid literals, then premises, then conclusions."""

    def to_disjunct(literal: OpenLiteral) -> Expr:
        atom, polarity = literal
        template = templates[atom.template]
        arguments = zip(template.parameters, atom.variables, strict=True)
        names = {parameter.name: variables[index][0] for parameter, index in arguments}
        condition = rename(template.condition, names)
        return _negate(condition) if polarity else condition

    ordered_ = sorted(
        clause.literals,
        key=lambda literal: (not templates[literal[0].template].is_rigid, not literal[1]),
    )
    operands = tuple(map(to_disjunct, ordered_))
    return tuple(
        part
        for operand in operands
        for part in (operand.operands if isinstance(operand, ex.Or) else (operand,))
    )


def _in_vocabulary(disjuncts: tuple[Expr, ...], module: Module) -> tuple[Expr, ...]:
    """Replace reads of the histories' fields by their public methods, where those are the same."""
    methods = {
        f"{history.path}.{field}": (f"{history.path}.{method}", is_key_first)
        for history in module.histories
        for field, (method, is_key_first) in HISTORY_METHODS.get(history.kind, {}).items()
    }
    # A call such as `has_delivered(p, m)` tests its key itself, so `p in delivered` beside it can
    # go.  This has that test for each call that was made.
    key_tests: dict[Expr, ex.Membership] = {}

    def call(field: str, *arguments: Expr) -> Expr:
        method, is_key_first = methods[field]
        arguments = arguments if is_key_first else arguments[::-1]
        return ex.Call(Function(method, (), (), ty.BOOL), arguments, old=False, type=ty.BOOL)

    def needed(conjuncts: Sequence[Expr]) -> list[bool]:
        """Return which conjuncts are more than a test of a key that a call makes anyway."""
        tests = [key_tests[conjunct] for conjunct in conjuncts if conjunct in key_tests]
        nodes = [*walk(*(conjunct for conjunct in conjuncts if conjunct not in tests))]
        # The test stays if another conjunct still reads the dict.
        return [
            all(conjunct != test or test.container in nodes for test in tests)
            for conjunct in conjuncts
        ]

    def to_call(expr: Expr) -> Expr:
        match expr:
            case ex.Membership(element, ex.Lookup(ex.FieldRead(name) as field, key)) if (
                name in methods
            ):
                key_tests[call(name, key, element)] = ex.Membership(key, field)
                return call(name, key, element)
            case ex.Membership(element, ex.FieldRead(name, _, ty.SetType())) if name in methods:
                return call(name, element)
            case ex.And(operands):
                first, *others = compress(operands, needed(operands))
                return ex.And((first, *others)) if others else first
            case _:
                return expr

    disjuncts = tuple(rewrite(disjunct, to_call) for disjunct in disjuncts)
    return tuple(compress(disjuncts, needed([*map(_negate, disjuncts)])))


def _disjunction(operands: tuple[Expr, ...]) -> Expr:
    """Join the disjuncts, as `not (a and b)` if all of them are negative."""
    if len(operands) == 1:
        return operands[0]
    premises, conclusions = _split_implication(operands)
    return ex.Or(operands) if conclusions else ex.Not(ex.And(tuple(premises)))


def _split_implication(operands: Sequence[Expr]) -> tuple[list[Expr], list[Expr]]:
    """Split disjuncts into premises (the negative ones, negated) and conclusions."""
    premises = [*map(_negate, filter(_is_negative_literal, operands))]
    return premises, [*filterfalse(_is_negative_literal, operands)]


def _negate(condition: Expr) -> Expr:
    """Negate `condition` in its most readable form."""
    match condition:
        case ex.Not(operand):
            return operand
        # Sets are only partially ordered: `not a <= b` is not `a > b`.
        case ex.Compare(op, left, right) if (
            not isinstance(left.type, ty.SetType) or op in _EQUALITY
        ):
            return ex.Compare(op.negation, left, right)
        case ex.And(operands):
            return ex.Or(tuple(map(_negate, operands)))
        case _:
            return ex.Not(condition)


def _as_source(expr: Expr) -> Expr:
    """Make a node print as Python source: `self.tm`, `Coordinator.INIT`, `packet["to"]`."""
    match expr:
        case ex.FieldRead(name, old, type_):
            return ex.FieldRead(f"self.{name}", old, type_)
        case ex.Attribute(record, name, type_) if ty.is_dict_record(record.type):
            return ex.Lookup(record, ex.Literal(name, ty.STR), type_)
        case ex.IsInstance(operand, options) if "object" not in map(local_class_name, options):
            classes = (ty.RecordType(local_class_name(option), ()) for option in options)
            return ex.IsInstance(operand, (*classes,))
        case ex.And(
            (ex.Compare(ex.Relation.LE) as low, ex.Compare(ex.Relation.LT) as high, *rest)
        ) if low.right == high.left:  # the chain `0 <= i < n`
            return ex.And((replace(high, left=ex.Local(show_expr(low), ty.INT)), *rest))
        case ex.Call(function) if function is not ENUMERATE:
            return replace(expr, function=replace(function, name=f"self.{function.name}"))
        case ex.Literal(Atom(of, name, _) as value, type_):
            return ex.Constant(f"{of}.{name}", value, type_)
        case ex.Literal(frozenset() as values, ty.SetType(element) as type_) if values:
            members = (ex.Literal(member, element) for member in sorted_canonically(values))
            return ex.SetLiteral(tuple(map(_as_source, members)), type_)
        case _:
            return expr


# The name


def _derive_lemma_name(operands: Sequence[Expr], taken: set[str]) -> str:
    """Derive an unused method name, such as `never_committed_and_working`."""
    premises = _name_words(filter(_is_negative_literal, operands), "_and_")
    conclusions = _name_words(filterfalse(_is_negative_literal, operands), "_or_")
    if premises and conclusions:
        name = f"{premises}_only_if_{conclusions}"
    elif conclusions:
        name = conclusions
    elif premises and any(map(is_variable_equality, operands)):
        name = f"only_one_{premises}"
    else:
        name = f"never_{premises}"
    name = re.sub(r"\W+", "_", name).lstrip("_0123456789") or "lemma"  # a word may be any string
    return unused_name(name, taken)


def unused_name(stem: str, taken: Container[str]) -> str:
    """Return the first of `stem`, `stem_2` and so on that is not taken."""
    names = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
    return next(name for name in names if name not in taken)


def _name_words(operands: Iterable[Expr], separator: str) -> str:
    """Join the first distinct keywords of these disjuncts."""
    words = dict.fromkeys(word for word in map(_name_keyword, operands) if word)
    return separator.join([*words][:_MAX_NAME_WORDS])


def _is_negative_literal(condition: Expr) -> bool:
    """Return whether `condition` reads best as a negated premise.

    This includes upper bounds, such as `len(log) < 2`, and order constraints on elements.
    """
    match condition:
        case ex.Not() | ex.Compare(ex.Relation.NE):
            return True
        case ex.Compare(ex.Relation.EQ):
            return False
        case ex.Compare(left=left) if isinstance(left.type, ty.SetType):
            return False
        case ex.Compare(op, ex.Local(), ex.Local() | ex.Constant()):
            return True
        case ex.Compare(op):
            return op in {ex.Relation.LT, ex.Relation.LE}
        case _:
            return False


def _name_keyword(condition: Expr) -> str:
    """Return the label, enum member, record or else field in `condition`, in snake case."""
    nodes = [*walk(condition)]
    values = [node.value for node in nodes if isinstance(node, ex.Literal)]
    records = [node.type.name for node in nodes if isinstance(node, ex.MakeRecord)]
    named = [
        *(label_identifier(word) for node in reversed(nodes) for word in query_subject(node)),
        *(value.name for value in values if isinstance(value, Atom)),
        *(name for name in records if not is_tuple(name)),
        *(node.name.rpartition(".")[2] for node in nodes if isinstance(node, ex.FieldRead)),
    ]
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", named[0]).lower() if named else ""


# --- Render a lemma as an English sentence.
#
# rm[r] != COMMITTED or tm == COMMITTED   If rm[r] is COMMITTED, then tm is COMMITTED.
# not (r in prepared and tm == INIT)      It never happens that r is in prepared and tm is INIT.


def _describe_clause(
    premises: Sequence[Expr], conclusions: Sequence[Expr], int_variables: Iterable[str]
) -> str:
    """Describe the implication from all `premises` to some of the `conclusions`.

    `int_variables` are its universally quantified integer variables.
    """
    if not conclusions:
        text = f"It never happens that {_join_literals(premises, 'and')}."
    elif not premises:
        text = f"Always, {_join_literals(conclusions, 'or')}."
    else:
        text = f"If {_join_literals(premises, 'and')}, then {_join_literals(conclusions, 'or')}."
    quantified = " and ".join(int_variables)
    return f"For every {quantified}: {text[0].lower()}{text[1:]}" if quantified else text


def _join_literals(conditions: Iterable[Expr], word: str) -> str:
    return f" {word} ".join(map(_describe_literal, conditions))


def _describe_literal(condition: Expr) -> str:
    """Describe a literal in English, falling back to its Python source."""
    match condition:
        case ex.Compare(op, left, right) if op in _EQUALITY or isinstance(left.type, ty.IntType):
            return f"{show_expr(left)} {_RELATION_PHRASES[op]} {show_expr(right)}"
        case ex.Membership(element, container):
            return f"{show_expr(element)} is in {show_expr(container)}"
        case ex.Not(ex.Membership(element, container)):
            return f"{show_expr(element)} is not in {show_expr(container)}"
        case ex.Attribute(instance, call) if call.startswith("at("):
            return f"{show_expr(instance)} is at {call.removeprefix('at(')[:-1]}"
        case ex.FieldRead() | ex.Lookup() | ex.Attribute() | ex.Local():
            return f"{show_expr(condition)} is true"
        case ex.Not(ex.FieldRead() | ex.Lookup() | ex.Attribute() | ex.Local() as operand):
            return f"{show_expr(operand)} is false"
        case _:
            return show_expr(condition)
