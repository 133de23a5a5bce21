"""Flatten a `match` that yields or jumps, if a handler may catch an exception in one of its guards.

No real `try` can surround such a statement.  So a *trial* comes first: the same `match` without its
bodies, which saves the number of its case.  A second `match` then runs the body of that case.

    match key:                            _case = -1
        case k if self.table[k]:          Protected(KeyError):
            yield "found"            ->       match key:
                                                  case k if self.table[k]: _case = 0
                                          match key:
                                              case k if _case == 0: Suspend('found')

The patterns are repeated because they tell the compiler the type of the subject in each case.  If a
guard may change what they match, the second `match` is on the number alone, and each case copies
its captures from the trial.  No new name is live at a `yield`, so frames keep their fields.

Code that does not compile has more ways to change the subject, such as an alias of a method.  So
only the compiler reads repeated patterns.  For CPython, `protect_guards` makes the second `match`
test the number alone, and the names that the trial has captured keep their values.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import replace

from modelcheck.loader.syntax.processes.context import Flattener, Scope
from modelcheck.loader.syntax.processes.generators import Member, is_irrefutable
from modelcheck.loader.syntax.processes.templates import clone, edited
from modelcheck.loader.syntax.traversal import attribute_chain, bound_names, of_type, walk


def split_off_trial(
    process: Flattener, node: ast.Match, scope: Scope
) -> tuple[list[ast.stmt], ast.Match]:
    """Return the flattened trial, and the `match` that follows it, which is not flattened yet."""
    module, line = process.module, node.lineno
    number, subject = module.fresh("_case"), node.subject
    before = module.statements(line, f"{number} = -1")
    repeats_patterns = _can_repeat_patterns(process, node)
    if repeats_patterns and not _is_fixed_path(process, subject, node):
        name = module.fresh("_subject")
        before += module.statements(line, f"{name} = $0", subject)
        subject = module.expression(line, name)
    trials: list[ast.match_case] = []
    cases: list[ast.match_case] = []
    for index, case in enumerate(node.cases):
        saves = module.statements(case.pattern.lineno, f"{number} = {index}")
        if repeats_patterns:
            cases.append(_with_numbered_guard(process, case, f"{number} == {index}"))
        else:
            cases.append(_with_numbered_pattern(process, case, index, saves))
        trials.append(edited(case, pattern=clone(case.pattern), body=saves))
    trial = edited(node, subject=clone(subject), cases=trials)
    code = process.protect(trial, process.block([trial], replace(scope, kept="loop")), scope)
    subject = subject if repeats_patterns else module.expression(line, number)
    return [*before, *code], edited(node, subject=subject, cases=cases, case_number=number)


def _can_repeat_patterns(process: Flattener, node: ast.Match) -> bool:
    """Return whether each pattern, if compiled, matches and captures the same after the trial."""
    guards = [case.guard for case in node.cases if case.guard]
    parts = walk(*(case.pattern for case in node.cases))
    attributes = {name for pattern in of_type(parts, ast.MatchClass) for name in pattern.kwd_attrs}
    attributes |= {value.attr for value in of_type(parts, ast.Attribute)}
    # Reading a `defaultdict` may add a key.
    may_add_key = any(module.source.mentions("defaultdict") for module in process.program.modules)
    return (
        attributes.isdisjoint(process.objects.functions)
        and {name.id for name in of_type(parts, ast.Name)}.isdisjoint(bound_names(parts))
        and not (may_add_key and _sees_added_key(process, node))
        and not of_type(walk(*guards), ast.NamedExpr)
        and process.exceptions.assigns_nothing(guards)
    )


def _sees_added_key(process: Flattener, node: ast.Match) -> bool:
    """Return whether a pattern may match differently once a guard has added a key to a dict.

    A mapping pattern that has matched still does, so only those before the last guard count.  It
    captures the same, since neither `**rest` nor alternatives with captures compile.  A value that
    was equal may no longer be, so there the last guarded case counts too.
    """
    last_guard = max(index for index, case in enumerate(node.cases) if case.guard)
    patterns = [case.pattern for case in node.cases]
    values = of_type(walk(*patterns[: last_guard + 1]), ast.MatchValue)
    has_mapping = bool(of_type(walk(*patterns[:last_guard]), ast.MatchMapping))
    return has_mapping or any(_may_hold_dict(process, pattern.value) for pattern in values)


def _may_hold_dict(process: Flattener, value: ast.expr) -> bool:
    """Return `False` for a literal, a member of an enum, and a literal that a class names."""
    if not isinstance(value, ast.Attribute):
        return False
    if any(name.id in process.slots for name in of_type(walk(value), ast.Name)):
        return True  # a local may hide a class
    owner = process.program.find_class(value.value, process.program.current)
    match owner and owner.lookup(value.attr):
        case Member(_, ast.Assign(value=ast.Constant()) | ast.AnnAssign(value=ast.Constant())):
            return False
        case _:
            return not (owner and owner.is_enum)


def _is_fixed_path(process: Flattener, value: ast.expr, node: ast.Match) -> bool:
    """Return whether `value` is like `a.b`, where no name is a property or captured by `node`."""
    captured = bound_names(walk(*(case.pattern for case in node.cases)))
    names = {*attribute_chain(value)}
    return bool(names) and names.isdisjoint({*captured, *process.objects.functions})


def _with_numbered_guard(process: Flattener, case: ast.match_case, test: str) -> ast.match_case:
    """Return `case` with `test` in place of its guard, except for the tests of types."""
    if case.guard is None:
        return case
    guard = process.module.expression(case.pattern.lineno, test)
    for type_test in _type_tests(process, case.guard):
        guard = process.module.expression(case.pattern.lineno, "$0 and $1", guard, clone(type_test))
    return edited(case, guard=guard)


def _type_tests(process: Flattener, guard: ast.expr) -> Iterator[ast.expr]:
    """Yield the parts of a true guard that are still true, and tell the compiler a type."""
    match guard:
        case ast.BoolOp(ast.And(), parts):
            for part in parts:
                yield from _type_tests(process, part)
        case (
            ast.Compare(value, [ast.IsNot()], [ast.Constant()])
            | ast.Call(ast.Name("isinstance"), [value, _])
            | value
        ) if (names := attribute_chain(value)) and process.objects.functions.keys().isdisjoint(
            names
        ):
            yield guard
        case _:
            pass


def _with_numbered_pattern(
    process: Flattener, case: ast.match_case, index: int, saves: list[ast.stmt]
) -> ast.match_case:
    """Return `case` for a `match` on its number; add the saving of its captures to `saves`."""
    module, line = process.module, case.pattern.lineno
    restores: list[ast.stmt] = []
    for name in dict.fromkeys(bound_names(walk(case.pattern))):
        copy = module.fresh("_captured")
        saves += module.statements(line, f"{copy} = {name}")
        restores += module.statements(line, f"{name} = {copy}")
    is_default = case.guard is None and is_irrefutable(case.pattern)
    pattern = ast.MatchAs() if is_default else ast.MatchValue(module.expression(line, str(index)))
    pattern = ast.copy_location(pattern, case.pattern)
    return edited(case, pattern=pattern, guard=None, body=[*restores, *case.body])
