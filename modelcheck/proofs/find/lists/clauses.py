"""Candidate lemmas as universally quantified implications over IR expressions.

For example, a `Clause` with the premises `m in seq` and `for x in net` and the conclusion
`x.seq != seq[m]` prints as

    m not in self.seq or all(x.seq != self.seq[m] for x in self.net)

The free variable `m` becomes a parameter of the lemma.  The order of premises matters, since each
may keep the later ones from raising.

A clause stays in this form while `candidates` finds its premises in the samples.  `Candidates`
prints the survivors as methods, which are compiled and proved like a lemma that the user has
written.  So a wrong clause cannot give a wrong verdict.  But a clause is wasted if its source does
not compile, which is why the functions under "Terms and premises" leave out what the spec language
cannot say.

A *history* is a component that records events for a guarantee, such as `BroadcastHistory`.  The
state of a *process* is a union of records, which hold its locals at each *label* where it can wait.

Tests: tests/unit/proofs/test_candidate_clauses.py.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain
from typing import NamedTuple, TypeAlias

from modelcheck.compiler.lowering.core.builders import arith, bind, compare
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module
from modelcheck.ir.processes import local_class_name
from modelcheck.ir.traversal import Node, children, free_variables
from modelcheck.ir.type_relations import is_unassigned
from modelcheck.passes.simplify import disjunction, negation
from modelcheck.proofs.find.ic3.lemma_printer import print_candidate, unused_name
from modelcheck.proofs.process_queries import frames_by_label, label_tests
from modelcheck.results.proof import InferredLemma
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.domains import enumerate_type

Premise: TypeAlias = Expr | ex.Generator
"""A condition, or a loop without conditions of its own."""


class Clause(NamedTuple):
    """The premises imply the conclusion, for all values of the variables."""

    premises: tuple[Premise, ...]
    conclusion: Expr

    @property
    def condition(self) -> Expr:
        """The clause as one expression."""
        guards, loops = _nest(self.premises)
        body = ex.Quantified(ex.Quantifier.ALL, self.conclusion, loops)
        return disjunction((*map(negation, guards), body if loops else self.conclusion))

    @property
    def parameters(self) -> list[ex.Local]:
        """The free variables, in alphabetical order."""
        return sorted({*free_variables(self.condition)}, key=lambda local: local.name)


class Candidates:
    """Prints clauses as lemmas of a spec, each once and with a name of its own."""

    def __init__(self, spec: PreparedSpec) -> None:
        """Reserve the names that the spec uses."""
        loaded, self._module = spec.loaded, spec.loaded.module
        fields = (field.name for field in self._module.fields)
        self._taken = {*dir(loaded.spec_class), *loaded.file.namespace, *fields}
        self._by_condition: dict[str, InferredLemma] = {}
        """The lemmas so far, by the source of their conditions."""

    def add(
        self, title: str, summary: str, clause: Clause, free: Sequence[ex.Local]
    ) -> InferredLemma:
        """Return the clause's lemma, which is an earlier one if that has the same source.

        `title` is the stem of its name, `summary` its docstring, and `free` are its parameters, in
        the order of its signature.  Only those of a sort or an enum are declared, so the clause
        must have no other free variable.  A repeated clause uses up a name all the same.
        """
        stem = title.replace(".", "_").lstrip("_")  # It may name a field such as `links.sent`.
        name = unused_name(stem, self._taken)
        self._taken.add(name)
        lemma = print_candidate(name, summary, clause.condition, free, self._module)
        return self._by_condition.setdefault(lemma.condition, lemma)


def _nest(premises: Sequence[Premise]) -> tuple[list[Expr], tuple[ex.Generator, ...]]:
    """Return the conditions before the first loop, and each loop with those that follow it."""
    guards, loops = list[Expr](), list[ex.Generator]()
    for premise in premises:
        if isinstance(premise, ex.Generator):
            loops.append(premise)
        elif loops:
            loops[-1] = replace(loops[-1], conditions=(*loops[-1].conditions, premise))
        else:
            guards.append(premise)
    return guards, (*loops,)


def variables(*nodes: Node) -> tuple[str, ...]:
    """Return the distinct variables, free or bound, in order of appearance."""
    return (*dict.fromkeys(chain.from_iterable(map(_variables_in, nodes))),)


@lru_cache(maxsize=4096)  # The templates ask about the same terms for every combination.
def _variables_in(node: Node) -> tuple[str, ...]:
    if isinstance(node, ex.Local):
        return (node.name,)
    targets = node.targets if isinstance(node, ex.Generator) else ()
    return *targets, *variables(*children(node))


# --- Terms and premises


def loop(variable: ex.Local, items: Expr) -> ex.Generator:
    """Return `for variable in items`."""
    _, generator = bind(variable.name, items)
    return generator


def own_fields(module: Module) -> list[ex.FieldRead]:
    """Return the fields other than those of histories, which a lemma reads through methods."""
    hidden = {name for history in module.histories for name in history.fields}
    return [
        ex.FieldRead(field.name, old=False, type=field.type)
        for field in module.fields
        if field.name not in hidden
    ]


def equal(left: Expr, right: Expr) -> Expr:
    """Return `left == right`."""
    return ex.Compare(ex.Relation.EQ, left, right)


def plus(term: Expr, offset: int) -> Expr:
    """Return `term + offset` as one would write it."""
    return arith(term, "+" if offset > 0 else "-", abs(offset)) if offset else term


def upper_bounds(term: Expr, limit: Expr) -> tuple[Expr, Expr]:
    """Return the comparisons of a term with a limit, strongest first."""
    return compare(term, "<", limit), compare(term, "<=", limit)


def lookup(table: Expr, *keys: Expr) -> Expr:
    """Return `table[key]...[key]`, for dicts."""
    for key in keys:
        table = ex.Lookup(table, key, getattr(table.type, "value", table.type))
    return table


def attributes(term: Expr) -> list[Expr]:
    """Return `term.name` for each attribute of a record; none for another term."""
    fields = term.type.fields if isinstance(term.type, ty.RecordType) else ()
    return [ex.Attribute(term, name, type_) for name, type_ in fields]


def is_sequence(term: Expr) -> bool:
    """Return whether a term has positions: an `OrderedDict` is a list only in the IR."""
    return isinstance(term.type, ty.ListType) and term.type.kind is not ty.ListKind.ORDERED_DICT


def alternatives(term: Expr) -> Iterator[tuple[Expr, list[Expr]]]:
    """Yield a test for each class of a union or label of a process, and what it makes readable.

    For `x: Request | Ack`, the first is `isinstance(x, Request)`, with `x` narrowed to `Request`.
    """
    if frames_by_label(term.type):
        yield from label_tests(term)
    # No lemma can test whether a local is assigned.
    elif isinstance(term.type, ty.UnionType) and not any(map(is_unassigned, term.type.options)):
        present = [option for option in term.type.options if option != ty.NONE]
        names = [*map(local_class_name, present)]
        for option, name in zip(present, names, strict=True):
            # `isinstance` needs a name that denotes this option alone, and rejects a `TypedDict`.
            has_own_class = name != "object" and names.count(name) == 1
            if len(present) == 1:
                yield compare(term, "!=", ex.Literal(None, ty.NONE)), [ex.Narrow(term, option)]
            elif has_own_class and not ty.is_dict_record(option):
                yield ex.IsInstance(term, (option,)), [ex.Narrow(term, option)]


def value_tests(term: Expr) -> list[Expr]:
    """Return a condition for each value of a flag or an enum.

    Of the strings in a `Literal`, only those that look like tags count, such as `"idle"`.
    """
    if term.type == ty.BOOL:
        return [term, ex.Not(term)]
    values = enumerate_type(term.type) if isinstance(term.type, ty.EnumType) else ()
    tags = (value for value in values if not isinstance(value, str) or value.isidentifier())
    return [equal(term, ex.Literal(tag, term.type)) for tag in tags]
