"""Turn an assignment to a parameter into one to a local copy, since IR parameters are constant.

def half(self, k):           def half(self, k):
    k = k // 2        ->         k_2 = k
    return k                     k_2 = k_2 // 2
                                 return k_2
"""

from __future__ import annotations

import ast
from copy import deepcopy

from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.lvalues import fresh_local_name
from modelcheck.ir.type_relations.bounds import erase_bounds


def copy_assigned_parameters(definition: ast.FunctionDef, scope: Scope) -> list[ast.stmt]:
    """Return the function's body, without assignments to parameters.

    Requires: the parameters are declared in `scope`.
    """
    body = definition.body
    for name in sorted(scope.parameters.intersection(block_locals(body))):
        start = next(index for index, each in enumerate(body) if name in block_locals([each]))
        local = fresh_local_name(name, scope)
        scope.local_names |= {local}
        scope.locals[local] = erase_bounds(scope.locals[name])
        copy = ast.Assign([ast.Name(local, ast.Store())], ast.Name(name, ast.Load()))
        ast.fix_missing_locations(ast.copy_location(copy, body[start]))
        rest = [_renamed(each, name, local) for each in body[start:]]
        body = [*body[:start], copy, *rest]
    return body


def _renamed(statement: ast.stmt, old: str, new: str) -> ast.stmt:
    result = deepcopy(statement)
    for each in ast.walk(result):
        match each:
            case ast.Name() if each.id == old:
                each.id = new
            case ast.arg() if each.arg == old:
                each.arg = new
            case ast.MatchAs() | ast.MatchStar() if each.name == old:
                each.name = new
            case _:
                pass
    return result
