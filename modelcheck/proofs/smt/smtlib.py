"""Serialise formulas, with or without quantifiers, as deterministic SMT-LIB 2 scripts.

The text does not depend on which terms were created earlier: constants are declared in order of
occurrence and named as in the spec.

Source: C. Barrett, P. Fontaine and C. Tinelli, "The SMT-LIB standard: version 2.6", 2017.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from modelcheck.limits import Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.solver import SolverAnswer, Unknown, check_with_deadline
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.results.verdict import Reason

_SAFE_SYMBOL: Final = re.compile(r"[A-Z][A-Z0-9_]*|.*@\d+", re.DOTALL)
"""Names that no theory reserves: upper-case parameters and time-framed state variables."""
_LOGIC_OPERATORS: Final = frozenset(
    {
        z3.Z3_OP_UNINTERPRETED,
        z3.Z3_OP_ANUM,
        z3.Z3_OP_MUL,
        z3.Z3_OP_IDIV,
        z3.Z3_OP_MOD,
    }
)
"""The operators, including constants and numerals, that determine a formula's logic."""
_RESERVED: Final = frozenset({"BINARY", "DECIMAL", "HEXADECIMAL", "NUMERAL", "STRING"})

_OPERATORS: Final = {
    z3.Z3_OP_TRUE: "true",
    z3.Z3_OP_FALSE: "false",
    z3.Z3_OP_NOT: "not",
    z3.Z3_OP_AND: "and",
    z3.Z3_OP_OR: "or",
    z3.Z3_OP_XOR: "xor",
    z3.Z3_OP_IMPLIES: "=>",
    z3.Z3_OP_EQ: "=",
    z3.Z3_OP_DISTINCT: "distinct",
    z3.Z3_OP_ITE: "ite",
    z3.Z3_OP_LE: "<=",
    z3.Z3_OP_LT: "<",
    z3.Z3_OP_GE: ">=",
    z3.Z3_OP_GT: ">",
    z3.Z3_OP_ADD: "+",
    z3.Z3_OP_SUB: "-",
    z3.Z3_OP_UMINUS: "-",
    z3.Z3_OP_MUL: "*",
    z3.Z3_OP_IDIV: "div",
    z3.Z3_OP_MOD: "mod",
}
_ASSOCIATIVE: Final = frozenset({"and", "or", "+", "*"})


def to_smtlib(formulas: Iterable[Formula], comment: str) -> str:
    """Return a script that asks whether the formulas are jointly satisfiable.

    With sorts of a fixed size, the logic is `QF_BV` if all constants are concrete.  Otherwise it is
    `QF_LIA`, or `QF_NIA` if variables are multiplied.  The symbols are named after the spec:

    - `|echoed[ONE]@0|` and `|echoed[ONE]@1|` are a state variable before and after the first step.
    - `N` is a symbolic constant.
    - `deliver.value@0` is the argument of the first step, if its action is `deliver`.
    - `|quotient 1@|` is the result of an integer division, which linear arithmetic cannot express
      directly.
    """
    terms = [smt.as_term(formula) for formula in formulas if formula is not True]
    nodes = [*smt.subterms_with_op(_LOGIC_OPERATORS, terms)]
    quotients = [node for node in nodes if smt.is_division_by_constant(node)]
    named = [(division, z3.Int(f"quotient {n}@")) for n, division in enumerate(quotients, start=1)]
    pairs = [*_symbol_renamings(nodes), *named]
    solver = z3.Solver()
    solver.add(*(_substitute(term, pairs) for term in terms))
    # Linear arithmetic has no division, so define each quotient by two inequalities.
    for division, quotient in named:
        dividend, divisor = _substitute(division.arg(0), pairs), division.arg(1)
        product = divisor * quotient
        solver.add(product <= dividend, dividend < product + divisor)
    return f"; {comment}\n(set-logic {_infer_logic(nodes)})\n{solver.sexpr()}(check-sat)\n"


def check_script(text: str, deadline: Deadline, context: Term, **options: int) -> SolverAnswer:
    """Check a script with a new solver in `context`, which must be isolated from the encoder's.

    Raises: `ValueError` if the text does not parse.
    """
    solver = z3.Solver(ctx=context)
    solver.set(**options)
    try:
        solver.from_string(text)
    except smt.Z3Error as error:
        raise ValueError(str(error)) from error
    return check_with_deadline(solver, deadline)


def sanitise_symbols(terms: list[Term]) -> list[Term]:
    """Rename the constants whose names are reserved or illegal in SMT-LIB."""
    pairs = _symbol_renamings(smt.subterms_with_op({z3.Z3_OP_UNINTERPRETED}, terms))
    return [_substitute(term, pairs) for term in terms]


def _symbol_renamings(nodes: Iterable[Term]) -> list[tuple[Term, Term]]:
    """Return each constant that needs renaming, paired with its replacement."""
    pairs: list[tuple[Term, Term]] = []
    names: set[str] = set()
    for node in nodes:
        if not z3.is_const(node) or node.decl().kind() != z3.Z3_OP_UNINTERPRETED:
            continue
        name = node.decl().name()
        renamed = _sanitise_name(name)
        if renamed in names:
            message = f"two constants would both be named {renamed}"
            raise ValueError(message)
        names.add(renamed)
        if renamed != name:
            pairs.append((node, z3.Const(renamed, node.sort())))
    return pairs


def _substitute(term: Term, pairs: list[tuple[Term, Term]]) -> Term:
    return z3.substitute(term, *pairs) if pairs else term


def _sanitise_name(name: str) -> str:
    """Return a name that no theory reserves and that is legal in a quoted symbol."""
    if not _SAFE_SYMBOL.fullmatch(name) or name in _RESERVED:
        name = f"{name}@"
    if '"' in name:  # it has a spec's string, and different strings must keep different names
        return re.sub(r"[%|\\]", lambda match: f"%{ord(match[0]):02X}", name)
    return name.replace("|", "/").replace("\\", "/")


def _infer_logic(nodes: list[Term]) -> str:
    """Return the smallest SMT-LIB logic for these terms, once quotients are eliminated."""
    integers = [node for node in nodes if z3.is_int(node)]
    if not integers:
        return "QF_BV"
    return "QF_LIA" if all(map(_is_linear, integers)) else "QF_NIA"


def _is_linear(node: Term) -> bool:
    if z3.is_mul(node):
        return sum(not z3.is_int_value(factor) for factor in node.children()) <= 1
    return not (z3.is_idiv(node) or z3.is_mod(node)) or smt.is_division_by_constant(node)


# --- Serialise formulas with quantifiers and uninterpreted sorts as SMT-LIB 2 scripts.
#
# z3's own printer cannot rename sorts and functions, whose names may be reserved in SMT-LIB, and
# it writes terms that a strict parser rejects, such as a sum of one operand.


def to_quantified_smtlib(formulas: Iterable[Formula], comment: str) -> str:
    """Return a script that asks whether the formulas are jointly satisfiable.

    With sorts of any size, a script has quantifiers.  Its logic is `UFLIA`, or `UFNIA` if variables
    are multiplied or divided.  Its text depends only on the structure of the formulas and on the
    names of their symbols.
    """
    printer = _Printer()
    terms = [smt.as_term(formula) for formula in formulas if formula is not True]
    assertions = [f"(assert {printer.print_with_lets(term, 0)})" for term in terms]
    logic = f"(set-logic {'UFLIA' if printer.is_linear else 'UFNIA'})"
    return "\n".join((f"; {comment}", logic, *printer.declarations, *assertions, "(check-sat)\n"))


def check_quantified_script(text: str, deadline: Deadline, context: Term) -> SolverAnswer:
    """Answer a script as `check_script` does, with restarts, since it may be undecidable.

    The time that quantifier instantiation takes varies by orders of magnitude with the seed, and
    with whether E-matching is on.  With a deadline, a last attempt has the time that is left.
    """
    for seed, seconds in enumerate(budgets.RESTARTS_S):
        attempt_deadline = deadline.with_processor_budget(seconds)
        answer = check_script(
            text, attempt_deadline, context, random_seed=seed, ematching=seed % 2 == 0
        )
        if not isinstance(answer, Unknown) or deadline.has_expired:
            return answer
    if deadline.expires_at is None:
        return Unknown(Reason.UNKNOWN, f"after {len(budgets.RESTARTS_S)} attempts")
    return check_script(text, deadline, context)


@dataclass(eq=False)
class _Printer:
    declarations: dict[str, None] = field(default_factory=dict[str, None])
    is_linear: bool = True

    def print_with_lets(self, root: Term, depth: int) -> str:
        """Print a term under `depth` bound variables, with a `let` for each shared subterm."""
        uses: Counter[int] = Counter()
        order: list[Term] = []

        def visit(term: Term) -> None:
            uses[term.get_id()] += 1
            if uses[term.get_id()] == 1:
                for operand in _operands(term):
                    visit(operand)
                order.append(term)

        visit(root)
        texts: dict[int, str] = {}
        lets: list[str] = []
        for term in order:
            text = self._print_node(
                term, [texts[operand.get_id()] for operand in _operands(term)], depth
            )
            if uses[term.get_id()] > 1 and text.startswith("("):
                name = f"?t{depth}_{len(lets)}"
                lets.append(f"(let (({name} {text})) ")
                text = name
            texts[term.get_id()] = text
        return f"{''.join(lets)}{texts[root.get_id()]}{')' * len(lets)}"

    def _print_node(self, term: Term, operands: list[str], depth: int) -> str:
        if z3.is_var(term):
            return f"?x{depth - 1 - z3.get_var_index(term)}"
        if z3.is_quantifier(term):
            sorts = [self._print_sort(term.var_sort(index)) for index in range(term.num_vars())]
            bound = " ".join(f"(?x{depth + index} {sort})" for index, sort in enumerate(sorts))
            body = self.print_with_lets(term.body(), depth + len(sorts))
            return f"({'forall' if term.is_forall() else 'exists'} ({bound}) {body})"
        if z3.is_int_value(term):
            value = term.as_long()
            return str(value) if value >= 0 else f"(- {-value})"
        head = self._print_function_symbol(term)
        if head in _ASSOCIATIVE and len(operands) == 1:
            return operands[0]
        return f"({head} {' '.join(operands)})" if operands else head

    def _print_function_symbol(self, term: Term) -> str:
        function = term.decl()
        if function.kind() == z3.Z3_OP_UNINTERPRETED:
            name = f"|{_sanitise_name(function.name())}|"
            domain = " ".join(
                self._print_sort(function.domain(index)) for index in range(function.arity())
            )
            result = self._print_sort(function.range())
            self.declarations[f"(declare-fun {name} ({domain}) {result})"] = None
            return name
        operator = _OPERATORS[function.kind()]
        self.is_linear &= operator not in {"div", "mod"} and (operator != "*" or _is_linear(term))
        return operator

    def _print_sort(self, sort: Term) -> str:
        if sort.kind() != z3.Z3_UNINTERPRETED_SORT:
            return str(sort.name())
        name = f"|{_sanitise_name(sort.name())}|"
        self.declarations[f"(declare-sort {name} 0)"] = None
        return name


def _operands(term: Term) -> list[Term]:
    """Return the subterms in the same scope of bound variables."""
    return list(term.children()) if z3.is_app(term) else []
