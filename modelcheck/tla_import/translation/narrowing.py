r"""Flow-sensitive type narrowing: insert the checks that only a type checker needs.

Python raises for `m.term` if the record `m` has no such field, and for most uses of `None`, as TLC
does.  So the other modules emit such a use as it is, and record it as an `Operand`.  When the
copies of each helper have been merged, this pass wraps the operand in a call that raises for the
same values, as in `as_ask(m).term` or `not_none(n) + 1`.  That never changes a result.

No call is needed under a *fact*, a test by which type checkers narrow the type themselves.  They do
not narrow by `require`, so an `assert` repeats such a guard:

    m.kind = "ask" => m.term > 0          m.kind != "ask" or m.term > 0

    m.kind = "ask" /\ best' = m.term      require(m.kind == "ask")
                                          assert m.kind == "ask"
                                          self.best = m.term

An assignment does not end a fact.  At worst a call is then missing, and Python raises by itself.
"""

from __future__ import annotations

import ast
from typing import Any

from modelcheck.tla_import.translation import syntax as py
from modelcheck.tla_import.translation.declarations import Declarations
from modelcheck.tla_import.translation.inference import Shape, of_kind
from modelcheck.tla_import.translation.output import Operand, Output


def insert_checks(output: Output, types: Declarations) -> None:
    """Replace the body of each definition by one in which all operands are narrowed."""
    for definition in output.used():
        definition.body = _Narrowing(output, types).block(definition.body, [])


def _facts(test: ast.expr, *, outcome: bool) -> list[ast.expr]:
    """Return the conjuncts that are true if the test has this outcome."""
    if isinstance(test, ast.UnaryOp):
        return _facts(test.operand, outcome=not outcome)
    if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And) == outcome:
        return [fact for operand in test.values for fact in _facts(operand, outcome=outcome)]
    return [test if outcome else py.negation(test)]


def _is_path(node: ast.expr) -> bool:
    """Check for a name or a chain of attributes: type checkers narrow little else."""
    return _is_path(node.value) if isinstance(node, ast.Attribute) else isinstance(node, ast.Name)


class _Narrowing:
    """It builds new trees, since one node may stand in several places, under different facts."""

    def __init__(self, output: Output, types: Declarations) -> None:
        self._operands, self._types = output.operands, types
        self._used_facts: set[ast.expr] = set()

    def block(self, body: list[ast.stmt], facts: list[ast.expr]) -> list[ast.stmt]:
        lines: list[tuple[ast.stmt, list[ast.expr]]] = []
        for line in body:
            new, guards = self._visit(line, facts), list[ast.expr]()
            match new:
                case ast.Expr(ast.Call(ast.Name("require"), [test])):
                    guards = _facts(test, outcome=True)
                case ast.If(test, [*_, ast.Return()]):
                    facts = facts + _facts(test, outcome=False)
                case ast.AugAssign(target, op, value):  # the target may have got a check
                    place = py.unwrapped(target, "not_none")
                    if place is not target:
                        new = py.stmt("_0 = _1", place, ast.BinOp(target, op, value))
                case _:
                    pass
            lines.append((new, guards))
            facts = facts + guards
        result: list[ast.stmt] = []
        for line, guards in lines:
            result += (
                line,
                *(py.stmt("assert _0", fact) for fact in guards if fact in self._used_facts),
            )
        return result

    def _visit(self, node: Any, facts: list[ast.expr]) -> Any:  # noqa: ANN401  # any field of a tree
        new: ast.AST
        match node:
            case [ast.stmt(), *_]:
                return self.block(node, facts)  # pyright: ignore[reportArgumentType]
            case list():
                items: list[object] = node
                return [self._visit(item, facts) for item in items]
            case ast.BoolOp(op, operands):
                values: list[ast.expr] = []
                for operand in operands:
                    values.append(self._visit(operand, facts))
                    facts = facts + _facts(values[-1], outcome=isinstance(op, ast.And))
                new = ast.BoolOp(op, values)
            case ast.If(test, yes, no) | ast.IfExp(test, yes, no):
                test = self._visit(test, facts)
                yes = self._visit(yes, facts + _facts(test, outcome=True))
                new = type(node)(test, yes, self._visit(no, facts + _facts(test, outcome=False)))
            case ast.AST():
                new = type(node)(
                    **{name: self._visit(child, facts) for name, child in ast.iter_fields(node)}
                )
            case _:
                return node
        return self._checked(new, self._operands[node], facts) if node in self._operands else new

    def _checked(self, value: Any, operand: Operand, facts: list[ast.expr]) -> ast.expr:  # noqa: ANN401  # as `_visit` builds it
        types, accepted = self._types, self._types.classes(operand.accepted)
        rejected = [shape for shape in operand.type_ if types.class_of(shape) not in accepted]
        evidence = [
            next((fact for fact in facts if self._excludes(fact, value, shape)), None)
            for shape in rejected
        ]
        if all(evidence) or len(rejected) == len(operand.type_):  # a check would leave no type
            self._used_facts.update(filter(None, evidence))
            return value
        if operand.field and of_kind(rejected, "record"):
            return py.call(types.field_check(operand), value)
        return py.call("not_none", value)

    def _excludes(self, fact: ast.expr, value: ast.expr, shape: Shape) -> bool:
        """Check that a type checker concludes from the fact that the value has another shape."""
        match fact:
            case ast.Compare(subject, [ast.IsNot()]):
                is_excluded = self._types.class_of(shape) == "None"
            case ast.Compare(ast.Attribute(subject, attribute), [ast.Eq()], [tag]):
                is_excluded = self._types.lacks_tag(shape, attribute, tag)
            case _:
                return False
        return is_excluded and _is_path(value) and py.is_same(subject, value)
