"""Expand the lists and counts whose size is a small number that no symbolic constant affects.

With `NODES = range(3)` and `QUORUM = 2`, a proof for every number of rounds encodes

    [Acceptor() for _ in NODES]     as a list of three items, where a stream would have no order
    len(answers) >= QUORUM          for a `set[int]`, as: some `a < b` are both in `answers`

A number is fixed if its encoding is a Python `int`: a symbolic constant or a size is a z3 term.

These forms would change the text of stored certificates.  So they apply only to a spec whose steps
have no encoding without them: see `Signature.expands_fixed_sizes`.
"""

from __future__ import annotations

from itertools import pairwise
from typing import Final

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr, Relation
from modelcheck.ir.module import Module
from modelcheck.ir.types import IntType, ListType, SetType
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.environment import FirstOrderEnv
from modelcheck.proofs.every_size.encoding.lists import Evaluator
from modelcheck.proofs.every_size.encoding.refusals import Unsupported
from modelcheck.proofs.every_size.encoding.signature import Signature, ValuePredicate, exists
from modelcheck.proofs.every_size.encoding.values import Value
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, z3

_MAX_LENGTH: Final = 16
_MAX_COUNT: Final = 5
"""A count binds as many variables, and a solver may try every tuple of terms for them."""


def may_help(error: EncodingError, module: Module) -> bool:
    """Return whether to encode the steps again with these forms, after `error`."""
    if error.kind is Unsupported.COUNT:
        # An error at a field is in the check of its bound, which stored proofs have left out.
        return all(error.span != field.span for field in module.fields)
    return error.kind is Unsupported.COMPUTED_LIST


def translate(expr: Expr, env: FirstOrderEnv, evaluate: Evaluator) -> Value | None:
    """Translate `expr` if it has one of these forms, and otherwise return `None`.

    An operand may then be evaluated again.  That only repeats its errors, and adds unused choices.
    """

    def number_of(operand: Expr) -> fo.Number:
        return fo.as_number(evaluate(operand, env))

    match expr:
        case _ if not env.signature.expands_fixed_sizes:
            return None
        case ex.ListComprehension(
            item,
            (ex.Generator((name,), False, ex.Range(start, stop, ex.Literal(value=1)), ()),),
            type=ListType(),
        ):
            low, high = number_of(start), number_of(stop)
            if not (type(low) is type(high) is int and high - low <= _MAX_LENGTH):
                return None
            return fo.make_list(
                [evaluate(item, env.with_local(name, fo.SymbolicInt(x))) for x in range(low, high)]
            )
        case ex.Compare(op, ex.Size(counted), other) if isinstance(counted.type, SetType):
            members, bound = evaluate(counted, env), evaluate(other, env)
            return _compare_count(op, members, bound, env)
        case ex.Compare(op, other, ex.Size(counted)) if isinstance(counted.type, SetType):
            # The left operand comes first: a choice without options must not hide its errors.
            bound, members = evaluate(other, env), evaluate(counted, env)
            return _compare_count(op.converse, members, bound, env)
        case _:
            return None


def _compare_count(op: Relation, members: Value, bound: Value, env: FirstOrderEnv) -> Value | None:
    """Encode `len(members) op bound` for a set of integers and a small fixed bound, else `None`."""
    match members, bound:
        case fo.SetPredicate(IntType(), contains), fo.SymbolicInt(int(limit)) if (
            limit <= _MAX_COUNT
        ):
            reaches = _has_at_least(limit, contains, env.signature)
            exceeds = _has_at_least(limit + 1, contains, env.signature)
        case _:
            return None
    formulas = {
        Relation.GE: reaches,
        Relation.GT: exceeds,
        Relation.EQ: smt.conj(reaches, smt.neg(exceeds)),
    }
    return fo.SymbolicBool(formulas[op] if op in formulas else smt.neg(formulas[op.negation]))


def _has_at_least(count: int, contains: ValuePredicate, signature: Signature) -> Formula:
    """Encode that some `count` integers in ascending order are all members."""
    terms = [signature.fresh_constant(z3.IntSort(), "member") for _ in range(count)]
    are_ascending = [lower < higher for lower, higher in pairwise(terms)]
    are_members = [contains(fo.SymbolicInt(term)) for term in terms]
    return exists(terms, *are_ascending, *are_members)
