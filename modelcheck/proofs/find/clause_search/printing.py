"""Print cubes as lemmas that a user can read and paste into the spec.

    @invariant(lemma=True)
    def echo_implies_echoed(self, node: Node, src: Node, value: Value) -> bool:
        if Echo(src=src, value=value) in self.inbox[node] and src not in self.faulty:
            return self.peers[src].echoed == value
        return True

The conclusion is the most specific negative literal, and the others are premises.  A variable of a
sort is a parameter.  An integer cannot be one, so it comes from a loop over the collection that a
premise is about: `all(... for msg in self.network if ...)`.

`python_syntax.py` has the Boolean expressions of Python, and their layout.
"""

from __future__ import annotations

import ast
import builtins
import re
from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from itertools import chain, count
from keyword import kwlist
from typing import Final, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import find_nodes, has_node, walk_with_callees
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.find.clause_search import python_syntax as syntax
from modelcheck.proofs.find.clause_search.cubes import Cube
from modelcheck.proofs.find.clause_search.formulas import Kind, Node
from modelcheck.proofs.find.clause_search.predicates import (
    ITEM,
    MEMBER,
    Count,
    Equality,
    Fact,
    Index,
    Key,
    Literal,
    Predicate,
    Projection,
    Step,
    fact_of,
)
from modelcheck.proofs.find.clause_search.problem import Problem
from modelcheck.proofs.find.clause_search.python_syntax import Clause, Loop, fill
from modelcheck.proofs.find.clause_search.thresholds import Threshold
from modelcheck.proofs.find.ic3.lemma_printer import unused_name
from modelcheck.results.proof import InferredLemma

_Terms: TypeAlias = list[ast.expr | None]
"""The source of each argument; `None` for one that a loop has yet to bind."""

_MAX_NAME_WORDS: Final = 2


def print_cube(cube: Cube, claim: str, problem: Problem, taken: Collection[str]) -> InferredLemma:
    """Return the lemma, which `claim` needs, under a name that is not `taken`."""
    return _Printer(cube, problem, taken).lemma(claim)


class _Printer:
    def __init__(self, cube: Cube, problem: Problem, taken: Collection[str]) -> None:
        self._cube, self._taken, self._sorts = cube, taken, problem.reader.sorts
        module = problem.module
        self._names = {*kwlist, *vars(builtins), "self", "the", *dict(module.parameters)}
        self._names |= {*self._sorts, *(constant.name for constant in module.constants)}
        self._constants = {
            problem.reader.read(value.value): name
            for name, value in problem.system.constants.items()
            if isinstance(value, fo.SymbolicInt)
        }
        """The spec's own names for terms such as `(len(Node) - 1) // 3`."""
        self._fixed_limits = _fixed_limits(module, problem.system.constants)

    def lemma(self, claim: str) -> InferredLemma:
        cube, remaining = self._cube, [*self._cube.literals]
        terms: dict[int, ast.expr] = {}
        parameters: dict[str, str] = {}
        for variable in cube.variables:
            if (kind := cube.kinds[variable]).sort and not self._is_alias(variable):
                terms[variable] = name = self._new_name(kind, self._field_names(variable))
                parameters[name.id] = kind.sort
        clauses: list[Clause] = []
        while unbound := {*cube.variables} - terms.keys():
            binders = [x for x in remaining if unbound & x.bound_variables()]
            # A loop over the contents of a box has to wait for a loop that gives the box.
            boxes = {variable for variable in unbound if cube.kinds[variable].is_box}
            binders = [x for x in binders if boxes & x.bound_variables()] or binders
            literal = min(binders, key=lambda x: (x.predicate.weight, -len(x.arguments)))
            own, is_tested = self._bind(literal, terms)
            clauses += own
            if is_tested:
                remaining.remove(literal)
        constraints = [
            fill(f"left {operator} right", {"left": terms[left], "right": terms[right]})
            for operator, left, right in cube.constraints
        ]
        remaining.sort(key=_specificity)
        tests = [self._literal(x, [terms[at] for at in x.arguments]) for x in remaining]
        conclusions = [literal for literal in remaining if not literal.is_positive]
        named_after = conclusions[-1] if conclusions else None
        if constraints and all(map(_is_bare_set, conclusions)):
            # "They are the same value" reads better than "that node is faulty".
            named_after, tests = None, [*tests, *constraints]
        else:
            tests = [*constraints, *tests]
        *premises, last = tests or [ast.Constant(True)]
        premises, conclusion = syntax.implication([*clauses, *premises], syntax.negate(last))
        name = unused_name(self._stem(named_after), self._taken)
        method = syntax.format_lemma(name, parameters, premises, conclusion)
        loops = [Loop(ast.Name(x), ast.Name(sort)) for x, sort in parameters.items()]
        condition = ast.unparse(syntax.for_all([*loops, *premises], conclusion))
        return InferredLemma(name, method, condition, claim, None)

    def _is_alias(self, variable: int) -> bool:
        """Return whether the variable is only the value of one field, and is compared."""
        uses = [x for x in self._cube.literals if variable in x.arguments]
        fact, arguments, is_positive = uses[0]
        return (
            isinstance(fact, Fact)
            and isinstance(fact.path[-1], Equality)
            and is_positive
            and sum(x.arguments.count(variable) for x in uses) == 1
            and arguments.index(variable) in fact.positions(fact.path[-1])
        )

    # --- Names

    def _field_names(self, variable: int) -> Iterator[str]:
        """Yield the fields of messages in which the variable occurs, such as `src`."""
        for predicate, arguments, _ in self._cube.literals:
            if isinstance(predicate, Fact) and variable in arguments:
                yield from _fields_with(predicate.holes[arguments.index(variable)], predicate.path)

    def _new_name(self, kind: Kind | None, preferred: Iterable[str] = ()) -> ast.Name:
        stem = _snake_case(kind.sort) if kind else "i"
        numbered = (f"{stem}{number}" for number in count(2))
        candidates = chain(preferred, (stem, f"other_{stem}" if kind else "j"), numbered)
        name = next(name for name in candidates if name not in self._names)
        self._names.add(name)
        return ast.Name(name)

    def _stem(self, conclusion: Literal | None) -> str:
        premises = [x for x in self._cube.literals if x.is_positive and x is not conclusion]
        words = [*filter(None, dict.fromkeys(_keyword(x.predicate) for x in premises))]
        premise = "_and_".join(words[:_MAX_NAME_WORDS])
        if conclusion:
            stem = "_implies_".join(filter(None, (premise, _keyword(conclusion.predicate))))
        elif self._cube.constraints:
            stem = f"{premise}_agree" if len(words) > 1 else f"unique_{premise}"
        else:
            stem = f"never_{premise}"
        return re.sub(r"\W+", "_", stem).strip("_").lstrip("_0123456789") or "lemma"

    # --- Predicates

    def _bind(self, literal: Literal, terms: dict[int, ast.expr]) -> tuple[list[Clause], bool]:
        """Return the clauses of a premise, and add the variables that they bind to `terms`.

        Also return whether they test all of it.  `self.log[i] < j` binds `i`, but its comparison
        has to wait until another premise has bound `j`.
        """
        own: _Terms = [*map(terms.get, literal.arguments)]
        clauses = self._clauses(literal.predicate, own)
        is_tested = all(own)
        if not is_tested:
            clauses.pop()
        for variable, term in zip(literal.arguments, own, strict=True):
            if term and terms.setdefault(variable, term) is not term:  # It occurs twice.
                clauses.append(ast.Compare(terms[variable], [ast.Eq()], [term]))
        return clauses, is_tested

    def _literal(self, literal: Literal, terms: Sequence[ast.expr]) -> ast.expr:
        outer_names = {*self._names}
        test = syntax.exists(self._clauses(literal.predicate, [*terms]))
        self._names = outer_names  # The variables of its loops are free again.
        return test if literal.is_positive else syntax.negate(test)

    def _clauses(self, predicate: Predicate, terms: _Terms) -> list[Clause]:
        """Return loops and tests that make `predicate` true, and fill in the missing `terms`."""
        match predicate:
            case Fact():
                pairs = zip(predicate.holes, terms, strict=True)
                values = {hole: term for hole, term in pairs if term}
                values |= {hole: ast.Name(name) for hole, name in predicate.named_holes.items()}
                clauses = [
                    x for step in predicate.path for x in self._step(predicate, step, values)
                ]
                terms[:] = map(values.get, predicate.holes)
                return clauses
            case Projection(fact, hidden):
                wide: _Terms = predicate.widen(terms, [None] * len(hidden))
                clauses = self._clauses(fact, wide)
                terms[:] = map(wide.__getitem__, predicate.shown)
                return clauses
            case _:
                return [self._count(predicate, [*filter(None, terms)])]

    def _step(self, fact: Fact, step: Step, values: dict[str, ast.expr]) -> Iterator[Clause]:
        """Yield the clauses for one step of a path, and add the holes that it binds to `values`."""
        kinds = dict(zip(fact.holes, fact.kinds, strict=True))
        unbound = [hole for hole in step.holes if hole not in values]
        match step:
            case Equality(text, (hole,)) if unbound:
                values[hole] = fill(text, values)
            case Equality(text, (hole,)):
                yield fill(f"{text} == {hole}", values)
            case Index(text, (hole,)) if unbound:
                values[hole] = self._new_name(None)
                yield Loop(values[hole], fill(f"range(len({text}))", values))
            case Index(text, (hole,)):
                yield fill(f"0 <= {hole} < len({text})", values)
            case Key(text, _, pattern) if not all(kinds[hole].sort for hole in unbound):
                values[ITEM] = self._new_name(None, ["msg", "item"] if pattern.parts else [])
                yield Loop(values[ITEM], fill(text, values))
                for test in pattern.matching:
                    yield from self._step(fact, test, values)
            case _:
                for hole in unbound:
                    values[hole] = self._new_name(kinds[hole], _fields_with(hole, [step]))
                    yield Loop(values[hole], ast.Name(kinds[hole].sort))
                if not isinstance(step, Key):
                    yield fill(step.text, values)
                # A dict that has every key of `range(3)` still lacks the other integers.
                elif step.is_partial or any(kinds[x].is_integer for x in step.holes if x in kinds):
                    yield fill(f"{step.pattern.text} in {step.text}", values)

    def _count(self, count: Count, terms: Sequence[ast.expr]) -> ast.expr:
        if count.kind.sort:
            member = self._new_name(count.kind, [count.kind.sort[0].lower()])
            loops: list[Clause] = [Loop(member, ast.Name(count.kind.sort))]
            parts = count.parts
        else:
            loops, member = self._draw_integer(count.parts[0], terms)
            parts = count.parts if isinstance(count.parts[0].predicate, Count) else count.parts[1:]

        def test(literal: Literal) -> ast.expr:
            return self._literal(literal, [(*terms, member)[at] for at in literal.arguments])

        tests = [syntax.conjunction(map(test, parts)), *map(test, count.exemptions)]
        if count.threshold is None:
            return syntax.exists([*loops, *tests])
        size = syntax.count(member, count.kind.sort, syntax.disjunction(tests))
        return self._threshold(count.threshold, size)

    def _draw_integer(
        self, literal: Literal, terms: Sequence[ast.expr]
    ) -> tuple[list[Clause], ast.expr]:
        """Return loops over the values of `MEMBER` that can satisfy `literal`, and that value."""
        predicate, arguments, _ = literal
        own: _Terms = [(*terms, None)[at] for at in arguments]
        position = arguments.index(MEMBER)
        if isinstance(predicate, Count):  # A quorum has some member.
            predicate, inner, _ = predicate.parts[0]
            own, position = [(*own, None)[at] for at in inner], inner.index(position)
        loops = self._clauses(predicate, own)
        return loops, [*filter(None, own)][position]

    def _threshold(self, threshold: Threshold, size: ast.expr) -> ast.expr:
        operator, (left, right) = threshold.comparison.operator, threshold.comparison.operands
        if threshold.is_exceeded and operator == ">=" and left is threshold.count:
            operator = ">"
        elif threshold.is_exceeded:
            size = fill("size - 1", {"size": size})
        bound = self._arithmetic(right)
        # The encoder writes `len(s) <= 1` without a count, which no counting argument could use.
        if right.operator == "numeral" and self._fixed_limits:
            nearest = min(self._fixed_limits, key=lambda value: abs(value - int(right.name)))
            excess = int(right.name) - nearest
            bound = f"{self._fixed_limits[nearest]} {'-' if excess < 0 else '+'} {abs(excess)}"
        text = f"{self._arithmetic(left)} {operator} {bound}"
        return syntax.simplify(fill(text, {ITEM: size}))

    def _arithmetic(self, node: Node) -> str:
        operands = [*map(self._arithmetic, node.operands)]
        if node in self._constants:
            return self._constants[node]
        match node.operator:
            case "variable":
                return ITEM
            case "numeral" | "parameter":
                return f"len({node.name})" if node.name in self._sorts else f"({node.name})"
            case "if":
                return f"({operands[1]} if {operands[0]} else {operands[2]})"
            case "negative" | "not":
                return f"({'not' if node.operator == 'not' else '-'} {operands[0]})"
            case operator:
                return f"({f' {operator} '.join(operands)})"


def _fixed_limits(module: Module, symbolic: Container[str]) -> dict[int, str]:
    """Return by value the constants with which an action, or `@init`, compares a size."""
    functions = (module.init, *(action.function for action in module.actions))
    nodes = walk_with_callees(*(statement for function in functions for statement in function.body))
    tests = (x for x in nodes if isinstance(x, ex.Compare | ex.Subsets))
    return {
        constant.value: constant.name
        for test in tests
        if has_node((ex.Size, ex.Sum, ex.Subsets), test)
        for constant in find_nodes(ex.Constant, test)
        if type(constant.value) is int and constant.name not in symbolic
    }


def _is_bare_set(literal: Literal) -> bool:
    """Return whether it is like `node in self.faulty`, which mostly excuses an element."""
    fact = literal.predicate
    return isinstance(fact, Fact) and len(fact.path) == 1 and len(fact.kinds) <= 1


def _specificity(literal: Literal) -> tuple[bool, int, bool, int]:
    predicate, arguments, is_positive = literal
    return not is_positive, predicate.weight, not _is_bare_set(literal), len(arguments)


def _fields_with(hole: str, path: Iterable[Step]) -> Iterator[str]:
    for step in path:
        for test in step.pattern.matching if isinstance(step, Key) else ():
            match ast.parse(test.text, mode="eval").body:
                case ast.Attribute(attr=name) if hole in test.holes:
                    yield name
                case _:
                    pass


def _keyword(predicate: Predicate) -> str:
    """Return a word for a lemma's name: the message, enum member or field that is tested."""
    if isinstance(predicate, Count):
        prefix = "enough" if predicate.threshold else "some"
        if predicate.threshold and predicate.threshold.is_exceeded:
            prefix = "too_many"
        return f"{prefix}_{_keyword(predicate.parts[0].predicate)}"
    step = fact_of(predicate).path[-1]
    texts = [step.pattern.text, step.text] if isinstance(step, Key) else [step.text]
    return _snake_case(next(filter(None, map(syntax.last_word, texts)), ""))


def _snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()
