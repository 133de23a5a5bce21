"""Find the statements that a finished search never ran, from the flags of the line probes.

A claim may hold only because the interesting code is unreachable. So `commands/check/steps.py`
calls `with_dead_code`, and the report lists such code under "never ran". Each statement sets a flag
when CPython runs it (`loader/syntax/line_probes.py`). After a native search, CPython first has to
expand the *witnesses*: the states in which compiled code first took each branch.

Most unset flags are of no interest, such as those of an unused library function. So a `_Walk` goes
from the actions along a `CallGraph`, in which a name refers to every definition of that name. In
each block it reports the *dead end*: the final statements that never ran.

    @action
    def receive(self):
        if FIXED:                   # `FIXED` is false, so this block is switched off,
            self.repair()           # and is not reported
        if self.term > 3:           # never true
            self.step_down()        # a dead end, but implied by the next finding

    def step_down(self): ...        # reported as a whole

A statement that some reachable state runs must never be reported. An unset flag shows that it did
not run, except in three cases, in which nothing is reported:

- The expansion of a process has moved or dropped the probe: `Exemptions.may_lack_probe`.
- Compiled code evaluates a construct differently, so it may lack a witness: `_Walk._is_inexact`.
- Such a construct or a claim calls the function, in a native search: `_Finder._unwitnessed`.

A finding is *implied* if another finding, or the report's row "never taken", explains it. It stays
in the result, but the row "never ran" leaves it out. No verdict depends on this module.

Tests: in `tests/verdicts/test_dead_code.py`, mark lines with `# dead` in a new entry of `CASES`.
`test_exactly_the_dead_lines_are_reported` then checks it on each engine.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.ir.stmt import Require
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.limits import RESOURCE_LIMITS, Deadline
from modelcheck.loader.syntax.line_probes import read_probes
from modelcheck.loader.syntax.traversal import (
    of_type,
    unqualified_name,
    walk,
)
from modelcheck.passes.expr_properties import may_choose
from modelcheck.results.verdict import Advice, DeadCode, Limits, Result
from modelcheck.runner.cross_check.comparison import silenced
from modelcheck.runner.dead_code.call_graph import (
    CallGraph,
    Definition,
    line_range,
    mentioned_names,
)
from modelcheck.runner.dead_code.exemptions import Exemptions, Switches, is_assertion
from modelcheck.runner.drivers.searched import Searched

_GUARDS: Final = frozenset({"require", "oneof"})
_INEXACT_CALLS: Final = frozenset({"any", "all", "next", "print", "debug", "info", "warning"})
"""Compiled code evaluates their arguments in another order, or not at all.

A name too many only loses findings, so add one in doubt.
"""


def with_dead_code(spec: LoadedSpec, result: Result, searched: Searched, limits: Limits) -> Result:
    """Add the dead code to the result of a finished search, if it can be known.

    The flags are in the namespaces of the spec's modules, so `spec` must be the very load that was
    searched. Call this after the cross-check, which sets many flags, and before `searched.close`.
    Requires: the search has finished without a violation. Otherwise an unset flag shows nothing.
    """
    if any(entry.reason in RESOURCE_LIMITS for entry in result.cut_short):
        return result  # The limit may have left the engine in the middle of an update.

    def find() -> tuple[DeadCode, ...]:
        finder = _Finder(spec, result, _lines_of_choosing_guards(searched))
        dead = finder.find()
        if dead and result.engine == "native":  # Often the cross-check has run every line.
            # Expanding sets more flags, and may stop as soon as no dead code is left.
            has_witnesses = searched.expand_witnesses(lambda: not finder.find())
            return finder.find() if has_witnesses else ()
        return dead

    deadline = Deadline.start(limits)
    # A bug here must not lose the verdicts.  It gives no findings, which fails the tests; call
    # `find()` outside this block to see its traceback.
    with suppress(Exception), silenced():
        result = replace(result, dead_code=deadline.advise(Advice.DEAD_CODE, find) or ())
    if deadline.advice.stopped is not None:
        return result.without_advice(Advice.DEAD_CODE, deadline.advice.stopped)
    return result


def _lines_of_choosing_guards(searched: Searched) -> set[int]:
    """Return the first line of each compiled guard that makes a choice, in whichever file."""
    if searched.native is None:
        return set()
    module = searched.native.fallback.compiled
    nodes = (node for action in module.actions for node in walk_with_callees(*action.function.body))
    return {node.span.line for node in nodes if isinstance(node, Require) and may_choose(node)}


class _DeadEnd(NamedTuple):
    """A finding, before it is known whether another one implies it."""

    code: DeadCode
    function: ast.stmt
    callees: set[str]
    """The names in the dead code, if that is a single statement."""


class _Coverage:
    """A snapshot of the flags of all probes."""

    def __init__(self, spec: LoadedSpec) -> None:
        self._by_path = defaultdict[str, dict[int, bool]](dict)
        for module in spec.file.local_modules():
            for path, line, has_run in read_probes(module.namespace, module.source.path):
                # A line that a process inlines has a probe in each module.
                flags = self._by_path[path]
                flags[line] = has_run or flags.get(line, False)
        self.is_complete = all(all(flags.values()) for flags in self._by_path.values())
        """Whether every probe has run, so that nothing can be dead."""

    def flags(self, definition: Definition, node: ast.stmt) -> Iterator[bool]:
        """Yield whether each line of `node` has run, for the lines that have a probe."""
        flags = self._by_path.get(definition.file.source.path, {})
        return (flags[line] for line in line_range(node) if line in flags)

    def has_run(self, definition: Definition, node: ast.stmt) -> bool:
        return any(self.flags(definition, node))


class _Finder:
    """Finds the dead code of one search, repeatedly, as the witnesses set more flags."""

    def __init__(self, spec: LoadedSpec, result: Result, choosing_lines: set[int]) -> None:
        self._spec, self._graph = spec, CallGraph(spec, result)
        self._exemptions = Exemptions(self._graph, spec, result)
        self._unwitnessed = set(self._graph.entry_points)
        """The names of code that may run natively without leaving a witness.  It only grows."""
        self._choosing_lines = choosing_lines

    def find(self) -> tuple[DeadCode, ...]:
        """Return the code that has not run so far, in source order."""
        graph, coverage = self._graph, _Coverage(self._spec)
        if coverage.is_complete:
            return ()
        walker = _Walk(graph, self._exemptions, coverage, self._choosing_lines)
        walker.visit_reachable()
        self._unwitnessed |= walker.inexact_names
        uncertain = graph.closure(self._unwitnessed if graph.is_native else ())
        findings = walker.findings(uncertain)
        return tuple(sorted(findings, key=lambda dead: (dead.source.path, dead.line)))


class _Walk:
    """Collects the dead ends that the actions can reach, for one snapshot of the flags.

    A dead end is *whole* if it is the entire body of its function.  It is implied in three cases:

    1. It is in an action that was never taken.
    2. It is whole, and the function is named only by code whose own finding explains it.
    3. It is a single statement that names a function that is dead as a whole.
    """

    def __init__(
        self,
        graph: CallGraph,
        exemptions: Exemptions,
        coverage: _Coverage,
        choosing_lines: set[int],
    ) -> None:
        self._graph, self._exemptions, self._coverage = graph, exemptions, coverage
        self._choosing_lines = choosing_lines
        self._dead: list[_DeadEnd] = []
        self._pending = [*graph.roots]
        self._named: set[str] = set()
        """The names whose definitions have been added to `_pending`."""
        self._reportable: set[str] = set()
        """Those to which case 2 does not apply: live code names them, or a dead end within it."""
        self.inexact_names: set[str] = set()
        """The names within the nodes for which `_is_inexact` holds."""

    def visit_reachable(self) -> None:
        """Visit the actions, the callbacks of components, and all that they name, transitively."""
        exemptions = self._exemptions
        self._follow(self._graph.callbacks, reports_callees=True)
        for definition in self._pending:  # `_follow` extends it
            if not isinstance(function := definition.node, ast.FunctionDef):
                self._follow(definition.names, reports_callees=True)  # perhaps a table of handlers
            elif self._coverage.has_run(definition, function) or exemptions.is_in_model(definition):
                self._visit(definition, exemptions.switches(definition), function.body)

    def findings(self, uncertain: set[ast.stmt]) -> Iterator[DeadCode]:
        """Yield the dead ends outside `uncertain` functions; mark those that another explains."""
        certain = [end for end in self._dead if end.function not in uncertain]
        dead_functions = {end.code.function for end in certain if end.code.is_whole}
        for end in certain:
            if end.code.is_whole:
                is_implied = end.code.function not in self._reportable  # case 2
            else:
                is_implied = bool(end.callees & dead_functions)  # case 3
            yield replace(end.code, is_implied=end.code.is_implied or is_implied)

    def _follow(self, names: set[str], *, reports_callees: bool) -> None:
        """Queue the definitions of the names that the walk meets for the first time.

        `reports_callees` says that such a function, if it is dead, is a finding in its own right.
        """
        for name in names - self._named:
            self._pending += self._graph.definitions.get(name, ())
        self._named |= names
        if reports_callees:
            self._reportable |= names

    def _visit(self, function: Definition, switches: Switches, block: list[ast.stmt]) -> None:
        """Report the dead end of a block that is not itself within one, and follow its calls."""
        statements = switches.enabled(block)
        start = self._first_dead(function, statements)
        live, dead_end = statements[:start], statements[start:]
        reports_callees = False
        if dead_end and not is_assertion(dead_end[0]):
            is_whole = not live and block is vars(function.node)["body"]
            dead = self._add_dead_end(function, dead_end, is_whole=is_whole)
            # A dead function or an untaken action already explains why its callees are dead.
            reports_callees = not (dead.is_whole or dead.is_implied)
        for statement in live:
            nodes = [*switches.walk(statement)]
            callees = self._graph.possible_callees(nodes)
            has_run = self._coverage.has_run(function, statement)
            self._follow(callees, reports_callees=has_run or reports_callees)
            inexact = [node for node in nodes if self._is_inexact(function, node)]
            self.inexact_names |= mentioned_names(walk(*inexact))
            if statement not in inexact:
                for inner in switches.blocks(statement):
                    self._visit(function, switches, inner)
        self._follow_dead_end(switches, dead_end, reports_callees=reports_callees)

    def _follow_dead_end(
        self, switches: Switches, statements: list[ast.stmt], *, reports_callees: bool
    ) -> None:
        """Follow the calls of dead statements, to find the functions that only they call."""
        for statement in statements:
            callees = self._graph.possible_callees([*switches.walk(statement)])
            self._follow(callees, reports_callees=reports_callees)
            for inner in switches.blocks(statement):
                self._follow_dead_end(switches, switches.enabled(inner), reports_callees=False)

    def _add_dead_end(
        self, function: Definition, statements: list[ast.stmt], *, is_whole: bool
    ) -> DeadCode:
        first, last = statements[0], statements[-1]
        dead = DeadCode(
            source=function.file.source,
            function=function.name,
            line=function.node.lineno if is_whole else first.lineno,
            end_line=last.end_lineno or 0,
            is_whole=is_whole,
            is_implied=self._exemptions.has_untaken_action(function),  # case 1
        )
        callees = mentioned_names(walk(first)) if first is last else set[str]()
        self._dead.append(_DeadEnd(dead, function.node, callees))
        return dead

    def _is_inexact(self, definition: Definition, node: ast.AST) -> bool:
        """Return whether CPython may run a part of `node` in some state, but in no witness."""
        if not self._graph.is_native:
            return False
        if isinstance(node, ast.For):  # What precedes an early exit depends on the order.
            exits = of_type(walk(node), ast.Return, ast.Break, ast.Raise)
            has_exited = any(self._coverage.has_run(definition, statement) for statement in exits)
            return has_exited or "require" in mentioned_names(walk(node))
        if isinstance(node, ast.expr) and node.lineno in self._choosing_lines:
            return True  # Compiled code may skip some of the guard's choices.
        is_call = isinstance(node, ast.Call) and unqualified_name(node.func) in _INEXACT_CALLS
        return is_call or isinstance(node, ast.Raise | ast.FunctionDef)

    def _first_dead(self, definition: Definition, statements: list[ast.stmt]) -> int:
        """Return the index from which the statements of a block are known not to have run.

        It is `len(statements)` if there is no dead end. Only a statement with a reliable, unset
        flag can start one, but those after it need no flag, since control has to pass through it.
        """
        start = len(statements)
        for index, statement in reversed([*enumerate(statements)]):
            if self._coverage.has_run(definition, statement):
                break
            # The engines hoist an action's guards, and evaluate them apart to find its arguments.
            guards = mentioned_names(walk(statement)) & _GUARDS
            if guards and self._exemptions.has_untaken_action(definition):
                break
            has_unset_flag = False in self._coverage.flags(definition, statement)
            if has_unset_flag and not self._exemptions.may_lack_probe(definition, statement):
                start = index
        return start
