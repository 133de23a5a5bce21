"""Explain a false guard by evaluating its clauses again.

A guard is evaluated in the frame that it disabled.  This needs neither an IR nor a copy of the
state, so it serves both tiers and sequential classes, at any size.
"""

from __future__ import annotations

import ast
import inspect
import linecache
import re
import warnings
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import copy as shallow_copy
from functools import lru_cache, partial
from itertools import filterfalse, islice
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias, cast

from modelcheck.engines.python.choice_enumeration import ActionContext
from modelcheck.ir.processes import BUNDLED_COMPONENTS
from modelcheck.lang import Spec
from modelcheck.lang.intrinsics import Disabled, require
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.order import in_order, place_of
from modelcheck.logs.events import ANY, matches
from modelcheck.results.state_analysis import Clause, FalseGuard
from modelcheck.source.quoting import escape_controls
from modelcheck.source.span import SourceFile, is_generated, origin_of, text_at
from modelcheck.tier_runtime.profilers import profiling
from modelcheck.tier_runtime.searches import Search

if TYPE_CHECKING:
    from types import CodeType, FrameType, TracebackType

    from modelcheck.tier_runtime.structure import PyObject
    from modelcheck.traces.formatter import ObjectFormatter


_Parser: TypeAlias = Callable[[str], ast.Module]
"""Returns the tree that runs for a path, in which processes are expanded."""
_Scope: TypeAlias = dict[str, "PyObject"]

_MAX_CLAUSES: Final = 6
_MAX_CLAIM_CLAUSES: Final = 12
_MAX_CALL_DEPTH: Final = 3
_PURE_CALL: Final = re.compile(
    r"abs|all|any|bool|count|dict|divmod|endswith|enumerate|frozenset|get|getattr|index|int|items"
    r"|is(disjoint|instance|subset|superset)|join|keys|len|list|max|min|range|reversed|set|sorted"
    r"|startswith|str|sum|the|total|tuple|type|values|zip|[A-Z]\w*"
)
"""The builtins, methods of containers and constructors that change nothing."""
_GENERATED_NAME: Final = re.compile(r"\b_|__|_\d+\b")
_OPERATORS: Final[dict[type[ast.cmpop], str]] = {
    ast.Eq: "==",
    ast.NotEq: "!=",
    ast.Lt: "<",
    ast.LtE: "<=",
    ast.Gt: ">",
    ast.GtE: ">=",
    ast.Is: "is",
    ast.IsNot: "is not",
    ast.In: "in",
    ast.NotIn: "not in",
}


def explain_disabled(error: Disabled, show: ObjectFormatter, parse: _Parser) -> FalseGuard | None:
    """Return the guard that raised `error`.  Requires: its instance has not changed since."""
    entries = _spec_entries(error)
    if not entries:
        return None
    frame, call = entries[-1].tb_frame, _running_call(entries[-1], parse)
    path = frame.f_code.co_filename
    if call is None:
        return FalseGuard(path, entries[-1].tb_lineno, "", ())
    scope, clauses = {**frame.f_globals, **frame.f_locals}, list[Clause]()
    with suppress(Exception):  # a clause with a choice or an effect cannot be evaluated again
        if _evaluate(call.func, scope) is require and not _evaluate(call.args[0], scope):
            explainer = _ClauseExplainer(show, parse, path)
            clauses += islice(explainer.deciding_clauses(call.args[0], scope), _MAX_CLAUSES)
    if (origin := origin_of(call)) and not origin.path.startswith(BUNDLED_COMPONENTS):
        return FalseGuard(origin.path, origin.line, source_text(call, path), tuple(clauses))
    text = source_text(call, path)
    return FalseGuard(path, call.lineno, text, tuple(clauses), is_bundled=origin is not None)


def guard_receiver(error: Disabled, parse: _Parser) -> tuple[Spec, PyObject] | None:
    """Return the running spec, and the object whose inlined generator has raised `error`."""
    for entry in _spec_entries(error):
        frame = entry.tb_frame
        if not isinstance(spec := frame.f_locals.get("self"), Spec):
            continue
        # This is the guard, or the call of a plain method that has it.
        call = _running_call(entry, parse)
        for node in ast.walk(call) if call else ():
            if isinstance(node, ast.expr) and hasattr(node, "is_receiver"):
                with suppress(Exception):  # as in `explain_disabled`
                    return spec, _evaluate(node, {**frame.f_globals, **frame.f_locals})
    return None


def explain_assertion(
    error: AssertionError, show: ObjectFormatter, parse: _Parser
) -> FalseGuard | None:
    """Return the `assert` that raised `error`; it has no clauses if it may have had an effect."""
    entry = _spec_entries(error)[-1]
    frame, end = entry.tb_frame, _end_position(entry)
    path, scope = frame.f_code.co_filename, {**frame.f_globals, **frame.f_locals}
    functions = [x for x in ast.walk(parse(path)) if isinstance(x, ast.FunctionDef)]
    copies = [
        node
        for function in functions
        if function.name == frame.f_code.co_name
        for node in ast.walk(function)
        if isinstance(node, ast.Assert) and end in map(_node_end, ast.walk(node))
    ]
    if not copies:
        return None
    clauses: tuple[Clause, ...] = ()
    for copy in copies:  # Each inlined copy of a helper has its own names for the locals.
        with suppress(Exception):
            if _is_pure(copy, functions) and not _evaluate(copy.test, scope):
                found = _ClauseExplainer(show, parse, path).deciding_clauses(copy.test, scope)
                clauses = tuple(islice(found, _MAX_CLAUSES))
    text = source_text(copies[0].test, path)
    return FalseGuard(path, entry.tb_lineno, text, clauses) if text else None


def _is_pure(statement: ast.AST, functions: Sequence[ast.FunctionDef]) -> bool:
    """Return whether a statement, and the `functions` that it names, are known to only read."""
    pending: list[ast.AST] = [statement]
    for node in (node for root in pending for node in ast.walk(root)):
        if isinstance(node, ast.Call):
            name = ast.unparse(node.func).rpartition(".")[2]
            bodies = [part for x in functions if x.name == name for part in x.body]
            if not (bodies or _PURE_CALL.fullmatch(name)):
                return False
            pending += [part for part in bodies if part not in pending]
        elif isinstance(node, ast.NamedExpr | ast.AugAssign) or (
            isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load)
        ):
            return False
    return True


def _node_end(node: ast.AST) -> tuple[int | None, int | None]:
    return getattr(node, "end_lineno", 0), getattr(node, "end_col_offset", 0)


def _end_position(entry: TracebackType) -> tuple[int | None, int | None]:
    positions = entry.tb_frame.f_code.co_positions()
    _, line, _, column = next(islice(positions, entry.tb_lasti // 2, None))
    return line, column


def guard_progress(error: Disabled, parse: _Parser) -> tuple[int, ...]:
    """Return a key that is greater for a run of the same action that passed more of its guards."""
    entries, passed = _spec_entries(error), 0
    match entries and _running_call(entries[-1], parse):
        case ast.Call(args=[ast.BoolOp(ast.And(), conjuncts)]):
            frame = entries[-1].tb_frame
            scope = {**frame.f_globals, **frame.f_locals}
            with suppress(Exception):  # as in `explain_disabled`
                passed = next(
                    n for n, conjunct in enumerate(conjuncts) if not _evaluate(conjunct, scope)
                )
        case _:
            pass
    return *(entry.tb_lineno for entry in entries), passed


def _spec_entries(error: BaseException) -> list[TracebackType]:
    """Return the traceback without the frames of `require` and `oneof`, outermost first."""
    entry, entries = error.__traceback__, list["TracebackType"]()
    while entry is not None:
        if entry.tb_frame.f_globals is not require.__globals__:
            entries.append(entry)
        entry = entry.tb_next
    return entries


def _running_call(entry: TracebackType, parse: _Parser) -> ast.Call | None:
    code = entry.tb_frame.f_code
    line, column = _end_position(entry)
    index = _index(parse(code.co_filename))
    # Each inlined copy of a helper has its own names for the locals.
    for copy in index.copies.get((code.co_name, line, column), ()):
        with suppress(Exception):  # as in `explain_disabled`
            if not _evaluate(copy.args[0], {**entry.tb_frame.f_globals, **entry.tb_frame.f_locals}):
                return copy
    return index.calls.get((line, column))


class _Index(NamedTuple):
    """The calls of a file by where they end, and its functions by their first line.

    `copies` has the calls in each action of a process, by its name and where they end.
    """

    calls: dict[tuple[int | None, int | None], ast.Call]
    functions: dict[int, ast.FunctionDef]
    copies: dict[tuple[str, int | None, int | None], list[ast.Call]]


@lru_cache(maxsize=8)
def _index(module: ast.Module) -> _Index:
    index = _Index({}, {}, {})
    for node in ast.walk(module):
        if isinstance(node, ast.Call):
            index.calls.setdefault((node.end_lineno, node.end_col_offset), node)
        elif isinstance(node, ast.FunctionDef) and is_generated(node):
            for call in (part for part in ast.walk(node) if isinstance(part, ast.Call)):
                key = node.name, call.end_lineno, call.end_col_offset
                index.copies.setdefault(key, []).append(call)
        elif isinstance(node, ast.FunctionDef):
            index.functions[[*node.decorator_list, node][0].lineno] = node
    return index


class _ClauseExplainer:
    def __init__(self, show: ObjectFormatter, parse: _Parser, path: str, depth: int = 0) -> None:
        self._parse = parse
        self._show, self._path, self._depth = show, path, depth

    def deciding_clauses(self, node: ast.expr, scope: _Scope) -> Iterator[Clause]:
        """Yield the atomic clauses that decide the truth of `node`."""
        is_true = bool(_evaluate(node, scope))
        match node:
            case _ if not source_text(node, self._path):
                pass
            case ast.BoolOp(values=[ast.Call() as call, *_]) if _has_no_text(call):
                yield self._query_clause(node, call, scope)
            case ast.Call(function) if _has_no_text(function):
                yield self._query_clause(node, node, scope)
            case ast.BoolOp(op, operands):
                if is_true == isinstance(op, ast.Or):  # short circuit
                    operands = [
                        next(part for part in operands if bool(_evaluate(part, scope)) == is_true)
                    ]
                for child in operands:
                    yield from self.deciding_clauses(child, scope)
            case ast.Call(
                ast.Name("all" | "any" as name), [ast.List(members) | ast.Tuple(members)]
            ) if members and ast.Starred not in map(type, members):
                if is_true == (name == "any"):
                    members = [next(x for x in members if bool(_evaluate(x, scope)) == is_true)]
                for member in members:
                    yield from self.deciding_clauses(member, scope)
            case ast.UnaryOp(ast.Not(), operand):
                yield from self.deciding_clauses(operand, scope)
            case ast.IfExp(test, body, otherwise):
                yield from self.deciding_clauses(test, scope)
                yield from self.deciding_clauses(
                    body if _evaluate(test, scope) else otherwise, scope
                )
            case ast.Compare():
                limits = self._limits(node, scope, is_true=is_true)
                yield Clause(
                    source_text(node, self._path), is_true, self._comparison(node, scope), limits
                )
            case ast.Call(ast.Name("all" | "any" as name), [ast.GeneratorExp() as generator]) if (
                is_true == (name == "any")
            ):
                witness = _witness(generator, scope, is_true=is_true)
                values = ", ".join(f"{key} = {self._show(value)}" for key, value in witness.items())
                yield Clause(
                    source_text(node, self._path), is_true, f"for {values}", is_witness=True
                )
                yield from self.deciding_clauses(generator.elt, {**scope, **witness})
            case ast.Call():
                yield Clause(source_text(node, self._path), is_true, self._operands(node, scope))
                yield from self._helper_clauses(node, scope)
            case ast.Constant():
                pass
            case _:
                value = _evaluate(node, scope)
                values = self._operands(node, scope) if type(value) is bool else self._show(value)
                yield Clause(source_text(node, self._path), is_true, values)

    def _query_clause(self, node: ast.expr, call: ast.Call, scope: _Scope) -> Clause:
        """Return a process's `at` or `local`, which begins with the generated `call`."""
        text, values = source_text(node, self._path), ""
        match ast.parse(text, mode="eval").body:
            case ast.Call(ast.Attribute(ast.Subscript(frames), "at")):
                values = self._show(_evaluate(frames, scope)[_evaluate(call.args[0], scope)])
            case ast.Call(ast.Attribute(frame, "at")):
                values = self._show(_evaluate(frame, scope))
            case _:
                pass
        return Clause(text, bool(_evaluate(node, scope)), values)

    def _comparison(self, node: ast.Compare, scope: _Scope) -> str:
        """Return a comparison with values in place of its operands."""
        left = _evaluate(node.left, scope)
        parts = [self._show(left)]
        for operator, right in zip(node.ops, node.comparators, strict=True):
            value, is_membership = _evaluate(right, scope), type(operator) in {ast.In, ast.NotIn}
            text = self._show.members_like(left, value) if is_membership else self._show(value)
            parts += _OPERATORS[type(operator)], text
        return " ".join(parts)

    def _operands(self, node: ast.expr, scope: _Scope) -> str:
        """Return the values of the largest access paths inside `node`."""
        values: dict[str, str] = {}
        pending = [*ast.iter_child_nodes(node)]
        for child in pending:
            if isinstance(child, (ast.Name, ast.Attribute, ast.Subscript)):
                with suppress(Exception):  # it may have a variable of a comprehension
                    value = _evaluate(child, scope)
                    text = "" if _has_no_text(child) else source_text(child, self._path)
                    if text and not callable(value) and value is not scope.get("self", scope):
                        values[text] = self._show(value)
                        continue
            pending += ast.iter_child_nodes(child)
        return ", ".join(f"{name} = {value}" for name, value in values.items())

    def _helper_clauses(self, call: ast.Call, scope: _Scope) -> Iterator[Clause]:
        """Yield the deciding clauses of a helper that only returns an expression."""
        helper = _evaluate(call.func, scope)
        function = inspect.unwrap(getattr(helper, "__func__", helper))
        if self._depth == _MAX_CALL_DEPTH or not inspect.isfunction(function) or call.keywords:
            return
        code = function.__code__
        definition = _index(self._parse(code.co_filename)).functions.get(code.co_firstlineno)
        match definition and definition.body[ast.get_docstring(definition) is not None :]:
            case [ast.Return(ast.expr() as result)]:
                owner = [helper.__self__] if inspect.ismethod(helper) else []
                arguments = _evaluate(ast.Tuple(call.args, ast.Load()), scope)
                bound = signature_of(function).bind(*owner, *arguments)
                bound.apply_defaults()
                inner = _ClauseExplainer(self._show, self._parse, code.co_filename, self._depth + 1)
                inner_scope = {**function.__globals__, **bound.arguments}
                yield from inner.deciding_clauses(result, inner_scope)
            case _:
                pass

    def _limits(self, node: ast.Compare, scope: _Scope, *, is_true: bool) -> tuple[str, ...]:
        """Return the names, and those in their definitions, that bound a comparison from above."""
        sides: list[ast.AST] = []
        for left, operator, right in zip(
            [node.left, *node.comparators], node.ops, node.comparators, strict=False
        ):
            if bool(_evaluate(ast.Compare(left, [operator], [right]), scope)) != is_true:
                continue
            if isinstance(operator, (ast.Lt, ast.LtE)):
                sides.append(left if is_true else right)
            elif isinstance(operator, (ast.Gt, ast.GtE)):
                sides.append(right if is_true else left)
            elif isinstance(operator, ast.In) and isinstance(_evaluate(right, scope), range):
                sides += [] if is_true else [right]
        definitions = dict(_definitions(parse_file(self._path)))
        names: list[str] = []
        for side in sides:
            found = [part.id for part in ast.walk(side) if isinstance(part, ast.Name)]
            names += found
            sides += [definitions.pop(name) for name in found if name in definitions]
        return tuple(dict.fromkeys(names))


def explain_claim_call(
    method: Callable[..., object],
    arguments: Sequence[object],
    show: ObjectFormatter,
    parse: _Parser,
) -> tuple[Clause, ...]:
    """Call a claim; return the clauses that decide it, if they name an element.

    Raises: what the claim raises.
    """
    clauses = _ClaimExplainer(show, parse, "").call_clauses(method, partial(method, *arguments))
    found = tuple(islice(clauses, _MAX_CLAIM_CLAUSES))
    if not any(clause.is_witness for clause in found):
        return ()
    # The source is quoted anyway, so a quantifier needs only its element.
    return tuple(
        Clause(clause.values, is_true=False, values="") if clause.is_witness else clause
        for clause in found
    )


class _ClaimExplainer(_ClauseExplainer):
    """Also follows calls with several statements, since a claim has no effects.

    It runs the function, and explains the `return` that is reached, with the locals at that point.
    That evaluates expressions again, so one is left out if its variables may have changed since.
    """

    _locals: Mapping[str, ast.expr] = MappingProxyType({})
    """The expression that a local still stands for."""
    _only_reads: Callable[[ast.AST], bool] = bool
    """Whether a node leaves the function's variables as they are; by default, any node does."""

    def deciding_clauses(self, node: ast.expr, scope: _Scope) -> Iterator[Clause]:
        value = _evaluate(node, scope)
        match node:
            case ast.Name(name) if name in self._locals and value is _evaluate(
                self._locals[name], scope
            ):
                return self.deciding_clauses(self._locals[name], scope)
            case ast.Call(ast.Name("bool"), [operand]):
                return self.deciding_clauses(operand, scope)
            case ast.Call(ast.Name("all" | "any"), [ast.ListComp() | ast.SetComp() as members]):
                node = shallow_copy(node)
                node.args = [ast.GeneratorExp(members.elt, members.generators)]
            case ast.Call(ast.Name("all"), [truths]) if not value and (
                element := self._false_element(truths, scope)
            ):
                return iter([Clause("", is_true=False, values=element, is_witness=True)])
            case _:
                pass
        return super().deciding_clauses(node, scope)

    def _false_element(self, truths: ast.expr, scope: _Scope) -> str | None:
        """Name the first false item of an iterable by what it is derived from, if that is known."""
        match truths, _evaluate(truths, scope):
            case ast.Call(ast.Name("map"), [test, iterable]), _:
                elements = in_order(_evaluate(iterable, scope))
                element = next(filterfalse(_evaluate(test, scope), elements))
                return f"for element = {self._show(element)}"
            case ast.Call(ast.Attribute(mapping, "values"), []), _:
                table = _evaluate(mapping, scope)
                return f"for key = {self._show(next(filterfalse(table.get, in_order(table))))}"
            case ast.Name() | ast.Attribute() | ast.Call(), [*values]:
                return f"for index = {[*map(bool, values)].index(False)}"
            case _:
                return None

    def _helper_clauses(self, call: ast.Call, scope: _Scope) -> Iterator[Clause]:
        return self.call_clauses(_evaluate(call.func, scope), partial(_evaluate, call, scope))

    def call_clauses(self, callee: PyObject, call: Callable[[], object]) -> Iterator[Clause]:
        """Yield the clauses that decide `call`, which calls `callee`."""
        function = inspect.unwrap(getattr(callee, "__func__", callee))
        if self._depth > _MAX_CALL_DEPTH or not inspect.isfunction(function):
            return
        code = function.__code__
        functions = _index(self._parse(code.co_filename)).functions
        if (definition := functions.get(code.co_firstlineno)) is None:
            return
        line, variables = _run_to_return(code, call)
        if any(isinstance(value, Iterator) for value in variables.values()):
            return  # The run has consumed it.
        inner = _ClaimExplainer(self._show, self._parse, code.co_filename, self._depth + 1)
        # A claim cannot write to `self`, so only its other variables can have been changed.
        if not all(isinstance(variables[name], Hashable) for name in variables.keys() - {"self"}):
            inner._only_reads = partial(_is_pure, functions=[*functions.values()])
        inner._locals = dict(inner._lasting_definitions(definition))
        yield from inner._statement_clauses(definition, line, function.__globals__ | variables)

    def _lasting_definitions(self, function: ast.FunctionDef) -> Iterator[tuple[str, ast.expr]]:
        """Yield each local that is bound once, at the top level, from values that stay the same."""
        stores = Counter(_names(function, ast.Store))
        for index, statement in enumerate(function.body):
            rest = ast.Module(function.body[index + 1 :], [])
            for name, value in _definitions(ast.Module([statement], [])):
                is_rebound = {*_names(value, ast.Load)} & {*_names(rest, ast.Store)}
                if (
                    stores[name] == 1
                    and not is_rebound
                    and all(map(self._only_reads, (value, rest)))
                ):
                    yield name, value

    def _statement_clauses(self, node: ast.AST, line: int, scope: _Scope) -> Iterator[Clause]:
        """Yield the clauses of the `return` on `line`, after the loops and the test around it."""
        for child in ast.iter_child_nodes(node):
            if not isinstance(child, ast.stmt) or not child.lineno <= line <= (
                child.end_lineno or 0
            ):
                continue
            match child, node:
                case ast.Return(ast.Constant()), ast.If(test, body, otherwise):
                    # An earlier statement of the branch may have changed what the test read.
                    if child in body[:1] + otherwise[:1] and self._only_reads(test):
                        yield from self.deciding_clauses(test, scope)
                case ast.Return(ast.expr() as result), _ if self._only_reads(result):
                    yield from self.deciding_clauses(result, scope)
                case ast.For(target, _, body), _ if line <= (body[-1].end_lineno or 0):
                    name = ast.unparse(target)
                    value = self._show(_evaluate(ast.parse(name, mode="eval").body, scope))
                    yield Clause("", is_true=False, values=f"for {name} = {value}", is_witness=True)
                case _:
                    pass
            yield from self._statement_clauses(child, line, scope)


def _run_to_return(code: CodeType, call: Callable[[], object]) -> tuple[int, _Scope]:
    """Make a call; return the line at which its run of `code` returns, and the locals there.

    A loop over a set or dict may go on after a `return` (see `Search`), so the first one counts.
    """
    returns: list[tuple[FrameType, int, _Scope]] = []

    def record(frame: FrameType, event: str, _: object) -> None:
        if frame.f_code is Search.returning.__code__:
            frame = cast("FrameType", frame.f_back)
        if event == "return" and frame.f_code is code:
            returns.append((frame, frame.f_lineno, dict(frame.f_locals)))

    with profiling(record):
        call()
    outermost = returns[-1][0]
    return next((line, scope) for frame, line, scope in returns if frame is outermost)


def _names(root: ast.AST, context: type[ast.expr_context]) -> list[str]:
    """Return the variables that are read, or those that are bound, once for each occurrence."""
    nodes = (node for node in ast.walk(root) if isinstance(node, ast.Name))
    return [node.id for node in nodes if isinstance(node.ctx, context)]


def _has_no_text(node: ast.expr) -> bool:
    return is_generated(node) and origin_of(node) is None


def _definitions(module: ast.Module) -> Iterator[tuple[str, ast.expr]]:
    for statement in module.body:
        match statement:
            case ast.AnnAssign(ast.Name(name), _, value) if value is not None:
                yield name, value
            case ast.Assign([ast.Name(name)], value):
                yield name, value
            case _:
                pass


def _witness(generator: ast.GeneratorExp, scope: _Scope, *, is_true: bool) -> _Scope:
    """Return the variables for which the generator's element first has this truth."""
    targets = (node for clause in generator.generators for node in ast.walk(clause.target))
    names = [target.id for target in targets if isinstance(target, ast.Name)]
    ordered = [
        ast.comprehension(clause.target, _in_order(clause.iter, scope), clause.ifs, 0)
        for clause in generator.generators
    ]
    row = ast.Tuple([generator.elt, *(ast.Name(name, ast.Load()) for name in names)], ast.Load())
    rows = _evaluate(ast.GeneratorExp(row, ordered), scope)
    return dict(
        zip(names, next(rest for held, *rest in rows if bool(held) == is_true), strict=True)
    )


def _in_order(iterable: ast.expr, scope: _Scope) -> ast.expr:
    scope["__canonical__"] = in_order
    return ast.Call(ast.Name("__canonical__", ast.Load()), [iterable], [])


def _evaluate(node: ast.expr, scope: _Scope) -> PyObject:
    return eval(_compile(node), scope)  # noqa: S307  # the spec's own code, which has just run


@lru_cache(maxsize=1024)
def _compile(node: ast.expr) -> CodeType:
    return compile(ast.fix_missing_locations(ast.Expression(node)), "<guard>", "eval")


class LoggedChoices(ActionContext):
    """An execution context in which `oneof` takes the logged options, or else the first ones."""

    refusal = "old(...), happened(...) and possible(...) are for claims, not actions"

    def __init__(self, choices: Sequence[PyObject], *, is_silent: bool = True) -> None:
        self._choices = iter(choices)
        self.is_silent = is_silent
        """Whether `print` does nothing."""

    def choose(self, options: Sequence[object]) -> object:
        wanted, ordered = next(self._choices, ANY), sorted_options(options)
        return next((option for option in ordered if matches(wanted, option)), ordered[0])


def sorted_options(options: Sequence[object]) -> Sequence[object]:
    """Return the options of a choice in canonical order, if they have one."""
    try:
        return sorted(options, key=place_of)
    except TypeError:
        return options


# --- Find the syntax of running code, and describe an observed location such as `log[node-c]`.


def parse_file(path: str) -> ast.Module:
    """Return the syntax tree of a file, which is empty if the file is unreadable."""
    return _parse("".join(linecache.getlines(path)))


@lru_cache(maxsize=8)
def _parse(text: str) -> ast.Module:
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return ast.parse(text)
    return ast.Module([], [])


def source_text(node: ast.expr, path: str) -> str:
    """Return an expression of a file on one line, as it is written if it has only one."""
    if origin := origin_of(node):  # A bundled file's path starts at the package.
        lines = linecache.getlines(str(Path(__file__).parents[2] / origin.path))
        if len(lines) >= origin.end_line:
            text = text_at(SourceFile(origin.path, "".join(lines)), origin)
            return escape_controls(ast.unparse(ast.parse(f"({text})")) if "\n" in text else text)
    if is_generated(node):  # It may be inlined from outside the spec's folder.
        text = escape_controls(ast.unparse(node))
        return "" if _GENERATED_NAME.search(text) else text
    if node.lineno != node.end_lineno:  # The node itself may have generated parts.
        text = ast.get_source_segment("".join(linecache.getlines(path)), node)
        return escape_controls(ast.unparse(ast.parse(f"({text})")))
    line = linecache.getline(path, node.lineno).encode()
    return escape_controls(line[node.col_offset : node.end_col_offset].decode(errors="replace"))
