"""Check and evaluate the Python expressions of `--show`.

An expression sees `self`, the globals of the spec's file, and the elements of sorts by the names
that reports print. CPython evaluates it after the search, whichever engine found the trace. Each
evaluation has its own copy of the state, so one that raises or writes affects no other value.

Tests: `tests/cli/reports/test_shown_expressions.py`.
"""

from __future__ import annotations

import ast
import builtins
import symtable
from collections.abc import Callable, ItemsView, Iterator, KeysView, Sequence, ValuesView
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, NoReturn, TypeVar, cast

from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.ir.values import Atom, Value
from modelcheck.lang.sorts import Sort
from modelcheck.limits import STOP_EXCEPTIONS, Deadline
from modelcheck.loader.parameter_overrides import format_override
from modelcheck.report.traces.projection import InvalidShow, split_show
from modelcheck.results.verdict import Result
from modelcheck.runner.histories import EXPLANATION_LIMITS
from modelcheck.runner.spec_loading import PreparedSpec, reload_spec
from modelcheck.runner.trace_probes import state_copier
from modelcheck.semantics.trace import Binding, State, Trace
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import did_you_mean, escape_controls, quote_names
from modelcheck.traces.debugger_setup import DebugCall, prepare_state
from modelcheck.traces.formatter import ObjectFormatter

if TYPE_CHECKING:
    from modelcheck.tier_runtime.structure import PyObject

_T = TypeVar("_T")

_FILENAME: Final = "<--show>"
_SYNTAX_ADVICE: Final = "write a Python expression, as in `--show 'len(self.network)'`"


def check_expression(spec: PreparedSpec, text: str) -> None:
    """Raise `ConfigError` (MC921) for a syntax error, an unknown name or an unknown field."""

    def reject(why: str, column: int | None, advice: str) -> NoReturn:
        raise ConfigError(InvalidShow(text, f"{why}, at column {column or len(text)}", advice))

    try:
        compile(text, _FILENAME, "eval")
    except SyntaxError as error:
        reject(error.msg, error.offset, _SYNTAX_ADVICE)
    fields = {name.partition(".")[0] for name in spec.loaded.module.field_names()}
    members, names = {*fields, *dir(spec.loaded.spec_class)}, {*_globals(spec), *dir(builtins)}
    unknown = {*_global_names(symtable.symtable(text, _FILENAME, "eval"))} - {*names, "self"}
    for node in ast.walk(ast.parse(text, mode="eval")):
        match node:
            case ast.Name(name) if name in unknown:
                advice = did_you_mean(name, sorted(names)) or "use `self` and the file's globals"
                advice = f"write `self.{name}`" if name in members else advice
                reject(f"there is no name `{name}`", node.col_offset + 1, advice)
            case ast.Attribute(ast.Name("self"), name) if name not in members:
                advice = did_you_mean(name, sorted(members))
                advice = advice or f"name one of {quote_names(sorted(fields))}"
                reject(f"there is no field or method `{name}`", node.col_offset + 1, advice)
            case _:
                pass


def _global_names(scope: symtable.SymbolTable) -> Iterator[str]:
    """Yield the names that a scope reads, but does not bind."""
    for symbol in scope.get_symbols():
        if symbol.is_global() and not symbol.is_assigned():
            yield symbol.get_name()
    for inner in scope.get_children():
        yield from _global_names(inner)


def _globals(spec: PreparedSpec) -> dict[str, PyObject]:
    namespace: dict[str, PyObject] = {**spec.loaded.classes, **spec.loaded.file.namespace}
    sorts: list[PyObject] = [
        cls for cls in namespace.values() if isinstance(cls, type) and issubclass(cls, Sort)
    ]
    elements: dict[str, PyObject] = {}
    for sort in sorts:
        with suppress(Exception):  # `Symmetric` itself has no elements.
            elements |= {repr(element): element for element in sort}
    return elements | namespace


def _remark(text: str) -> Value:
    """Return a value that is printed as `text`, and equals only the same remark."""
    return Atom(text, text, 0)


class _Evaluator:
    def __init__(self, spec: PreparedSpec, texts: Sequence[str]) -> None:
        runtime = spec.program.runtime
        self._to_value = to_value if runtime is None else runtime.value
        self._globals = _globals(spec)
        self._codes = [compile(text, _FILENAME, "eval") for text in texts]

    def values(self, copy_state: Callable[[], DebugCall]) -> tuple[Value, ...]:
        """Return the value of each expression, or a remark on why it has none."""
        return tuple(self._value(code, copy_state()) for code in self._codes)

    def _value(self, code: PyObject, call: DebugCall) -> Value:
        value = _remark("<not evaluated>")

        def evaluate() -> None:
            nonlocal value
            before = call.state()
            try:
                obj = eval(code, self._globals | {"self": call.instance})  # noqa: S307  # the user's
                result = self._convert(obj)
            except (Exception, SystemExit) as error:  # noqa: BLE001  # it may raise anything
                result = _remark(f"<raises {type(error).__name__}>")
            value = _remark("<changes the state>")  # Reading a damaged state may raise.
            if call.state() == before:
                value = result

        replace(call, method=evaluate).run_quietly()
        return value

    def _convert(self, obj: PyObject) -> Value:
        if isinstance(obj, (Iterator, KeysView, ValuesView, ItemsView)):
            obj = [*obj]
        with suppress(Exception):
            return self._to_value(obj)
        return _remark(ObjectFormatter({})(obj))


def state_evaluator(
    spec: PreparedSpec, texts: Sequence[str]
) -> Callable[[State], tuple[Value, ...]]:
    """Return the function from a state to the values of `texts`.  Requires: states are no paths."""
    program, evaluator = spec.program, _Evaluator(spec, texts)
    instances = TransitionSystem(program).instances
    return lambda state: evaluator.values(partial(prepare_state, program, instances, state))


class ShownExpressions:
    """Fills in `Step.shown`.  All traces share one time limit, after which values are left out."""

    def __init__(self, spec: PreparedSpec, show: str | None) -> None:
        self._spec, self._texts = spec, split_show(show or "").expressions
        self._deadline = Deadline.start(EXPLANATION_LIMITS)

    def in_trace(self, trace: Trace, parameters: Binding = ()) -> Trace:
        """Return `trace` with the values.  A proof's trace may be for other `parameters`."""
        if not self._texts:
            return trace
        rows: list[tuple[Value, ...]] = []

        def evaluate() -> None:
            spec = self._spec
            if parameters:
                overrides = {name: format_override(value) for name, value in parameters}
                spec = reload_spec(spec, tuple((dict(spec.parameters) | overrides).items()))
            evaluator = _Evaluator(spec, self._texts)
            with state_copier(spec, trace) as copy_state:
                for number in range(len(trace.states)):
                    values = evaluator.values(partial(copy_state, number))
                    rows.append(values)  # The rows so far survive a limit.

        with suppress(Exception, *STOP_EXCEPTIONS):  # The trace stands without them.
            self._deadline.run_with_limits(evaluate)
        rows += [(_remark("<not evaluated>"),) * len(self._texts)] * len(trace.steps)
        steps = (
            replace(step, shown=tuple(zip(map(escape_controls, self._texts), row, strict=True)))
            for step, row in zip(trace.steps, rows, strict=False)
        )
        return Trace(tuple(steps))

    def in_result(self, result: Result) -> Result:
        """Return `result` with the values in each trace that a text report may print."""
        if not self._texts:
            return result
        sizes = {proof.name: proof.values for proof in result.proofs}
        properties = (
            replace(
                claim, verdict=self._in_field(claim.verdict, "trace", sizes.get(claim.name, ()))
            )
            for claim in result.properties
        )
        proofs = (
            replace(proof, counterexample_to_induction=self._in_field(cti, "trace", cti.values))
            if (cti := proof.counterexample_to_induction)
            else proof
            for proof in result.proofs
        )
        return replace(
            result,
            properties=tuple(properties),
            proofs=tuple(proofs),
            untested=tuple(
                replace(entry, cause=self._in_field(entry.cause, "trace"))
                for entry in result.untested
            ),
            walks=tuple(map(self.in_trace, result.walks)),
            covers=tuple(self._in_field(cover, "witness") for cover in result.covers),
        )

    def _in_field(self, owner: _T, name: str, parameters: Binding = ()) -> _T:
        """Return a frozen `owner` with the values in its trace `name`, if it has one."""
        trace = getattr(owner, name, None)
        if trace is None:
            return owner
        return replace(cast("PyObject", owner), **{name: self.in_trace(trace, parameters)})
