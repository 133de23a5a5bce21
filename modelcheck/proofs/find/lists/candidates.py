"""Turn guesses about lists into lemmas, each under the weakest premises that samples allow.

`search` calls `ListLemmas.mine` once in each round.  `templates` supplies guessed conclusions, and
`terms` the tests that can be premises.  `scopes` says in which *rows* (sampled states, with values
for the variables) each is true.  All guesses are tried under no premise, then under one, and so on.
A clause is kept if:

1. it is *true*: its conclusion holds in every row that satisfies its premises;
2. it is *nontrivial*: one of those rows also satisfies the guess's `witnesses`; and
3. it is not *subsumed*: no clause that was kept before gives that conclusion in all those rows.

`_Miner` checks the first two conditions, and `_SubsumptionIndex` the third.

For example, a guess compares `len(copy[p])` with `len(log)`, first by `<` and then by `<=`.  The
initial state refutes `<`.  `<=` holds without premises, and its witness `len(copy[p]) > 0` is true
in some row, so it is kept.  It then subsumes the same conclusion under the premise `p in up`.  But
if the solver finds that it is not inductive, a later round bans it, and that weaker clause appears.

A clause also has its scope's loops as premises, and the *guards* that keep its terms from raising,
such as `p in copy`.  Only the tests count towards `max_premises` and `premise_count`.

The lemmas are only candidates, which the solver checks.  But `search` refers to them by name, so a
clause must keep its name from round to round.

A change to the order or the pruning can lose a proof, but not make a false one.  To find out, run
`test_replication_is_proved_for_every_size` in tests/unit/proofs/test_list_lemmas.py.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from functools import partial
from itertools import combinations, islice, product, starmap
from typing import Any, Final, NamedTuple

from modelcheck.compiler.lowering.core.builders import item_at
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import is_expr, rename, replace_children
from modelcheck.ir.type_relations import element_type
from modelcheck.limits import Deadline
from modelcheck.passes.simplify import conjunction
from modelcheck.proofs.find.ic3.lemma_printer import ENUMERATE, quote
from modelcheck.proofs.find.ic3.samples import BitSlice
from modelcheck.proofs.find.lists import clauses as cl
from modelcheck.proofs.find.lists.clauses import Clause, Premise, loop, variables
from modelcheck.proofs.find.lists.scopes import (
    ITEM_NAMES,
    POSITIONS,
    Scope,
    keys_of_type,
    outermost_scope,
)
from modelcheck.proofs.find.lists.templates import Guess, Pattern, Templates, indexed_list
from modelcheck.proofs.find.lists.terms import (
    ScopeTerms,
    last_identifier,
    variable_relation,
)
from modelcheck.proofs.process_queries import frames_by_label
from modelcheck.results.proof import InferredLemma
from modelcheck.runner.spec_loading import PreparedSpec

_MAX_LEMMAS: Final = 250
"""The most clauses in one round, since each is compiled, encoded and assumed."""
_COSTLY: Final = (Pattern.DISTINCT, Pattern.NOT_MEMBER, Pattern.SORTED)
"""Lemmas about two positions slow the solver, so a round with `max_premises` 0 omits them."""


class _Region(NamedTuple):
    """A conjunction of tests, after their guards, and the rows that satisfy it."""

    premises: tuple[Expr, ...]
    rows: BitSlice


class _Candidate(NamedTuple):
    """A true and nontrivial clause, and the rows of its scope that satisfy its premises."""

    scope: Scope
    guess: Guess
    clause: Clause
    rows: BitSlice
    relates_two_tests: bool
    """Whether it says that one test implies another."""


class ListLemmas:
    """The lemmas that hold in the samples of one model.  They may be false."""

    def __init__(self, spec: PreparedSpec, steps: int, deadline: Deadline) -> None:
        """Sample `spec` by walks of `steps` steps in all.  Raises: `CancelledError`."""
        self._scopes = [*outermost_scope(spec, steps, deadline).nested()]
        self._miners = [_Miner(scope, deadline) for scope in self._scopes]
        self._printer = _LemmaPrinter(spec)

    def mine(self, max_premises: int, failed: Container[str]) -> list[InferredLemma]:
        """Return the lemmas, simplest first, with weaker ones in place of those named `failed`.

        Raises: `CancelledError`.
        """
        banned = self._printer.clauses_named(failed)
        # A costly clause is left out only here, so that its weaker forms do not take its place.
        affordable = (
            (candidate.guess, candidate.clause)
            for candidate in self._irredundant_candidates(max_premises, banned)
            if max_premises > 0 or candidate.guess.pattern not in _COSTLY
        )
        clauses = [*islice(affordable, _MAX_LEMMAS)]
        # Different clauses may print as the same lemma.
        return [*dict.fromkeys(starmap(self._printer.lemma_for, clauses))]

    def _irredundant_candidates(
        self, max_premises: int, banned: Container[Clause]
    ) -> Iterator[_Candidate]:
        """Yield the candidates of all scopes that are neither banned nor subsumed.

        Each suppresses only later ones, so the general ones come first: those with fewer premises,
        and among them those of outer scopes.
        """
        kept = _SubsumptionIndex(self._scopes)
        for premise_count, miner in product(range(max_premises + 1), self._miners):
            for candidate in miner.candidates(premise_count):
                if candidate.clause in banned or kept.subsumes(candidate):
                    continue
                kept.add(candidate)
                yield candidate


class _LemmaPrinter:
    """Prints clauses as lemmas, and remembers them, since `search` refers to a lemma by name."""

    def __init__(self, spec: PreparedSpec) -> None:
        self._candidates = cl.Candidates(spec)
        self._quote = partial(quote, module=spec.loaded.module)
        self._printed: dict[Clause, InferredLemma] = {}
        """The lemmas of all rounds so far."""

    def clauses_named(self, names: Container[str]) -> set[Clause]:
        """Return the clauses that have been printed under any of these names."""
        return {clause for clause, lemma in self._printed.items() if lemma.name in names}

    def lemma_for(self, guess: Guess, clause: Clause) -> InferredLemma:
        """Return the clause as a method, which keeps its name in later rounds."""
        if clause not in self._printed:
            title = guess.pattern.title.format(*map(last_identifier, guess.terms))
            summary = guess.pattern.summary.format(*map(self._quote, guess.terms))
            if tests := tuple(filter(is_expr, clause.premises)):
                summary += f" if `{self._quote(conjunction(tests))}`"
            printable = _printable_form(clause)
            lemma = self._candidates.add(title, f"{summary}.", printable, printable.parameters)
            self._printed[clause] = lemma
        return self._printed[clause]


def _printable_form(clause: Clause) -> Clause:
    """Name the items of each list for printing, since `isinstance` narrows only a variable.

    `log[i]` becomes `x`.  The loop `for i in range(len(log))` becomes `for x in log`, or if the
    clause needs both variables, `for i, x in enumerate(log)`.
    """
    if not clause.premises:
        return clause
    first, body = clause.premises[0], Clause(clause.premises[1:], clause.conclusion)
    if items := indexed_list(first):
        index = ex.Local(variables(first)[0], ty.INT)
        item = ex.Local(ITEM_NAMES[POSITIONS.index(index)], element_type(items.type))

        def name_item(node: Any) -> Any:  # noqa: ANN401  # keeps the kind of node
            return item if node == item_at(items, index) else replace_children(node, name_item)

        body = Clause(tuple(map(name_item, body.premises)), name_item(body.conclusion))
        if index not in body.parameters:
            first = loop(item, items)
        elif item in body.parameters:
            # The IR has no `enumerate`.  This call is only printed, so its type is a placeholder.
            pairs = ex.Call(ENUMERATE, (items,), old=False, type=ty.NEVER)
            first = ex.Generator(variables(index, item), unpack=True, iterable=pairs, conditions=())
    premises, conclusion = _printable_form(body)
    return Clause((first, *premises), conclusion)


def _narrows_twice(clause: Clause) -> bool:
    """Return whether a clause tests the class of a term again, which does not compile."""
    subjects: list[Expr] = []
    for test in (*clause.premises, clause.conclusion):
        match test.operand if isinstance(test, ex.Not) else test:
            case ex.IsInstance(term) | ex.Compare(_, term, ex.Literal(None)):
                if not frames_by_label(term.type):  # The test of a process prints as `at(...)`.
                    subjects.append(term)
            case _:
                pass
    return len({*subjects}) < len(subjects)


class _Miner:
    """Finds the premises for the guesses of one scope.  Only its cache changes."""

    def __init__(self, scope: Scope, deadline: Deadline) -> None:
        self._scope, self._deadline = scope, deadline
        self._loop_variables = frozenset(variables(*scope.loops))
        self._known_regions: dict[tuple[frozenset[str], int], list[_Region]] = {}
        """The cache of `_regions`."""
        terms = ScopeTerms(scope)
        templates = Templates(terms, deadline)
        self._tests = terms.tests
        parameters = {*variables(*scope.parameters)}

        def parameter_count(guess: Guess) -> int:
            return len(parameters.intersection(variables(*guess.terms)))

        # A guess about `copy[p]` comes before its instance about `copy[leader]`.
        self._guesses = sorted(templates.guesses(), key=parameter_count, reverse=True)

    def candidates(self, premise_count: int) -> Iterator[_Candidate]:
        """Yield the candidates with so many tests as premises, in the order of the guesses."""
        for guess in self._guesses:
            self._deadline.check_cancelled()
            # A guess that a test holds has that test as its only term.
            relates_two_tests = premise_count == 1 and guess.terms[0] in self._tests
            for clause, rows in self._true_clauses(guess, premise_count):
                if clause.conclusion not in clause.premises and not _narrows_twice(clause):
                    yield _Candidate(self._scope, guess, clause, rows, relates_two_tests)

    def _true_clauses(self, guess: Guess, premise_count: int) -> Iterator[tuple[Clause, BitSlice]]:
        """Yield the true and nontrivial clauses, each with the rows of its premises."""
        scope = self._scope
        guards = scope.guards(*guess.terms)
        # `where` returns the rows in which all its arguments are true, as a bit mask.
        defined = scope.where(*guards)
        nontrivial = scope.where(*guards, *guess.witnesses)
        if not nontrivial:
            return
        regions = self._regions(self._loop_variables.union(variables(*guess.terms)), premise_count)
        for conclusion in guess.conclusions:
            refuting = defined & ~scope.where(conclusion)
            for premises, rows in regions:
                if not rows & refuting and rows & nontrivial:
                    given = tuple(dict.fromkeys((*scope.loops, *guards, *premises)))
                    yield Clause(given, conclusion), rows & defined

    def _regions(self, names: frozenset[str], count: int) -> list[_Region]:
        """Return the conjunctions of `count` tests of the variables `names`, weakest first."""
        if (names, count) not in self._known_regions:
            # The premise `p == leader` is not needed: there is a guess about `leader` itself.
            tests = [
                test
                for test in self._tests
                if names.issuperset(variables(test))
                and variable_relation(test) is not ex.Relation.EQ
            ]
            regions: list[_Region] = []
            for chosen in combinations(tests, count):
                premises = (*self._scope.guards(*chosen), *chosen)
                if rows := self._scope.where(*premises):
                    regions.append(_Region(premises, rows))
            regions.sort(key=lambda region: region.rows.bit_count(), reverse=True)
            self._known_regions[names, count] = regions
        return self._known_regions[names, count]


class _SubsumptionIndex:
    """The clauses that one round has kept, indexed by what they conclude."""

    def __init__(self, scopes: Sequence[Scope]) -> None:
        self._scopes = scopes
        self._premises: defaultdict[Expr, list[tuple[Premise, ...]]] = defaultdict(list)
        """For each conclusion, the premises from which it is known to follow.

        Conclusions are compared by syntax.  A missed match only leaves a redundant lemma.
        """
        self._inner_scopes: dict[Scope, list[Scope]] = {}
        """The cache of `_scopes_within`."""

    def subsumes(self, candidate: _Candidate) -> bool:
        """Return whether a kept clause gives the candidate's conclusion in all of its rows."""
        given, conclusion = candidate.clause
        sufficient = (conclusion, *candidate.guess.subsumed_by)
        earlier = [premises for fact in sufficient for premises in self._premises.get(fact, ())]
        # Given `B implies C`, `A implies C` is subsumed if `A` implies `B` in the rows.  The
        # solver then needs `A implies B` as a lemma.  So a clause between two tests is dropped only
        # if it literally has all the premises of the earlier one.
        if candidate.relates_two_tests:
            earlier = [premises for premises in earlier if {*premises} <= {*given}]
        # Does an earlier clause apply in every row in which this one does?
        return any(candidate.scope.holds_in(candidate.rows, premises) for premises in earlier)

    def add(self, candidate: _Candidate) -> None:
        """Keep a candidate: record each fact that follows from it, with its premises.

        Facts are looked up by syntax.  So one about `copy[p]` is also recorded for `copy[q]`, and
        for the `copy[x.to]` of an inner scope.
        """
        guess, (given, conclusion) = candidate.guess, candidate.clause
        # The conclusions are alternatives, best first, so this one suppresses the later ones.
        this_and_worse = guess.conclusions[guess.conclusions.index(conclusion) :]
        # A corollary is a weaker guess, as `low <= high + 1` is for `low <= high`.
        facts = (*this_and_worse, *guess.corollaries)
        free = {*variables(*given, *facts)} - {*variables(*candidate.scope.loops)}
        for terms in self._substitutions(candidate.scope, free):
            premises = tuple(rename(premise, {}, terms) for premise in given)
            for fact in facts:
                self._premises[rename(fact, {}, terms)].append(premises)

    def _substitutions(self, outer: Scope, names: Container[str]) -> Iterator[dict[str, Expr]]:
        """Yield each way to replace the parameters among `names` by the keys of one inner scope.

        A *key* is a term that can index a dict, such as `q`, `leader` or `x.to`.
        """
        used = [parameter for parameter in outer.parameters if parameter.name in names]
        choices: list[tuple[Expr, ...]] = []
        for scope in self._scopes_within(outer):
            choices += product(*(keys_of_type(parameter.type, scope.keys) for parameter in used))
        for keys in dict.fromkeys(choices):
            yield dict(zip(variables(*used), keys, strict=True))

    def _scopes_within(self, outer: Scope) -> list[Scope]:
        """Return `outer` and the scopes nested in it.  Its clauses apply in all of them."""
        if outer not in self._inner_scopes:
            loops = {*outer.loops}
            self._inner_scopes[outer] = [scope for scope in self._scopes if loops <= {*scope.loops}]
        return self._inner_scopes[outer]
