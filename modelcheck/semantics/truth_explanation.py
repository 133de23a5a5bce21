"""Explain a claim's truth value as a tree of responsible subexpressions and witnesses.

For example, `all(x in s and f(x) for x in P)` is false because the helper `f` is false for `x =
P2`, which in turn is due to a comparison inside it.  Only responsible parts appear: the false
conjunct of an `and`, all disjuncts of an `or`.  Truth is explained dually, as `not` requires.
Formatting is left to the report.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import TypeAlias, TypeVar, assert_never, cast

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.stmt import Assign, For, Function, If, LocalPlace, Return, Stmt
from modelcheck.ir.traversal import (
    Node,
    children,
    find_nodes,
    free_names,
    free_variables,
    is_expr,
    reaches_node,
    replace_children,
)
from modelcheck.ir.types import BOOL, ListType, is_text
from modelcheck.ir.values import MapValue, Text, Value, canonical_key, format_value
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.evaluation import (
    Completion,
    Jump,
    callee_env,
    evaluate,
    evaluate_bool,
    execute,
    is_long_range,
    iterate,
)
from modelcheck.semantics.interpreter.transition_system import claim_env, claim_holds
from modelcheck.semantics.trace import Binding, State
from modelcheck.source.frozen import frozen

_KEY_LABEL = "its key"
"""Names the key of an element of `d.values()`, for which the user has no variable."""
MAX_SHOWN_ELEMENTS = 3
"""The maximum number of examples in `Elements.shown`."""


@frozen(slots=True)
class Fact:
    """A leaf: `expr` has the value `truth`, as `values` show.

    `values` are the operands of a comparison or of `in`, or else the value of `expr` itself; they
    are empty for a literal.  With a `selector`, such as `["a"]`, it is about that part of `expr`.
    """

    expr: Expr
    truth: bool
    values: tuple[tuple[Expr, Value], ...]
    selector: str = ""


@frozen(slots=True)
class AllOperands:
    """An `or` is false, or an `and` is true, because all its operands are."""

    expr: Expr
    truth: bool
    parts: tuple[Explanation, ...]


@frozen(slots=True)
class Witness:
    """One element decides `expr`: `body` explains the result under the binding `names`."""

    expr: Expr
    truth: bool
    names: Binding
    body: Explanation


@frozen(slots=True)
class ElementExplanation:
    """The explanation for one binding of a quantifier's variables."""

    names: Binding
    why: Explanation


@frozen(slots=True)
class Elements:
    """An `any` is false, or an `all` is true, because every element agrees.

    `shown` are the first few and `more` counts the rest.  If the filters reject every element, the
    rejected ones are shown with the filter that is false.
    """

    expr: Expr
    truth: bool
    shown: tuple[ElementExplanation, ...]
    more: int


@frozen(slots=True)
class Branch:
    """`tests` selected the result `expr`, which `taken` explains unless it is a literal.

    Used for conditional expressions and for `if` statements that return.
    """

    expr: Expr
    truth: bool
    tests: tuple[Explanation, ...]
    taken: Explanation | None


@frozen(slots=True)
class CallExplanation:
    """The helper call `expr` returns `truth` for `arguments`, as `body` explains."""

    expr: ex.Call
    truth: bool
    arguments: Binding
    body: Explanation


Explanation: TypeAlias = Fact | AllOperands | Witness | Elements | Branch | CallExplanation


def walk_explanation(explanation: Explanation) -> Iterator[Explanation]:
    """Yield an explanation and all its parts, in pre-order."""
    yield explanation
    match explanation:
        case Fact():
            return
        case AllOperands():
            parts = explanation.parts
        case Witness(body=body) | CallExplanation(body=body):
            parts = (body,)
        case Elements(shown=shown):
            parts = [element.why for element in shown]
        case Branch(tests=tests, taken=taken):
            parts = tests if taken is None else (*tests, taken)
        case _:
            assert_never(explanation)
    for part in parts:
        yield from walk_explanation(part)


def explain_expr(expr: Expr, env: Env) -> Explanation:
    """Explain why the Boolean `expr` is true or false in `env`.

    For a negation the operand is explained, so the result may have the opposite truth value.
    Requires: `expr` evaluates without error and does not depend on a choice.
    """
    if (tested := _truth_tested(expr)) is not expr:
        return Fact(tested, evaluate_bool(expr, env), ((tested, _shown_value(tested, env)),))
    if (query := _process_query(expr)) is not None:
        inner = walk_explanation(_explain_call(query, env))
        values = next((part.values for part in inner if isinstance(part, Fact)), ())
        return Fact(expr, evaluate_bool(expr, env), values)
    match expr := _as_connective(expr):
        case ex.Not(operand) | ex.Narrow(operand):
            return explain_expr(operand, env)
        case ex.And(operands) | ex.Or(operands):
            return _explain_connective(expr, operands, env)
        case ex.Conditional(test, then, otherwise):
            taken = then if evaluate_bool(test, env) else otherwise
            truth = evaluate_bool(taken, env)
            reason = None if isinstance(taken, ex.Literal) else explain_expr(taken, env)
            return Branch(taken, truth, (explain_expr(test, env),), reason)
        case ex.Quantified():
            return _explain_quantifier(expr, env)
        case ex.Call():
            return _explain_call(expr, env)
        case ex.Let(name, value, body):
            return explain_expr(body, env.with_local(name, evaluate(value, env)))
        case _:
            return _explain_leaf(expr, env)


def _as_connective(expr: Expr) -> Expr:
    """Return `a and b` for `all([a, b])`, and `a or b` for `any([a, b])`; else `expr`."""
    match expr:
        case ex.Quantified(quantifier, ex.Local() as body, (generator,)) if (
            isinstance(members := generator.iterable, ex.ListLiteral)
            and members.elements
            and members.span == body.span  # the variable is not the user's
            and all(member.type == BOOL for member in members.elements)
        ):
            connective = ex.Or if quantifier is ex.Quantifier.ANY else ex.And
            return connective(members.elements, span=expr.span)
        case _:
            return expr


def _process_query(expr: Expr) -> ex.Call | None:
    """Return the first generated call if `expr` is what the user wrote as `at` or `local`."""
    call = expr.operands[0] if isinstance(expr, ex.Or) and expr.operands else expr
    is_whole = call is expr or call.span.is_generated
    return (
        call if is_whole and isinstance(call, ex.Call) and call.function.span.is_generated else None
    )


def _truth_tested(expr: Expr) -> Expr:
    """Return `x` if `expr` is the lowered test of `if x:`, such as `len(x) > 0`; else `expr`.

    All the nodes of such a test have the span of `x`.
    """
    match expr:
        case ex.Compare(ex.Relation.GT, ex.Size(value), ex.Literal()) | ex.Compare(
            ex.Relation.NE, value, ex.Literal()
        ):
            return value if expr.span.line and value.span == expr.span else expr
        case ex.And((ex.Compare(ex.Relation.NE) as first, *_)) if first.span == expr.span:
            return expr if (value := _truth_tested(first)) is first else value
        case _:
            return expr


def _explain_leaf(expr: Expr, env: Env) -> Fact:
    truth = evaluate_bool(expr, env)
    match expr:
        case ex.Literal():
            operands: tuple[Expr, ...] = ()
        case ex.Compare(_, ex.SetBinary(_, left, right) as call) if (
            call.span.line and call.span == expr.span
        ):  # `left.isdisjoint(right)`
            expr, operands = call, (left, right)
        case ex.Compare(_, ex.Arith(span=span), ex.Arith(span=other)) if (
            span.line and span == other == expr.span
        ):  # a comparison of a quotient, multiplied out
            operands = ()
        case ex.Compare(_, ex.Slice(text, span=span), affix) if span.line and span == expr.span:
            operands = (text, affix)  # `text.startswith(affix)`
        case ex.Compare(_, left, right):
            operands = (left, right)
        case ex.Membership(element, container):
            operands = (element,) if is_long_range(container, env) else (element, container)
        case ex.IsInstance(operand):
            operands = (operand,)
        case _:
            operands = (expr,)
    return Fact(expr, truth, tuple((operand, _shown_value(operand, env)) for operand in operands))


def _shown_value(expr: Expr, env: Env) -> Value:
    """Evaluate `expr`; the interpreter itself computes a string as a tuple of characters."""
    value = evaluate(expr, env)
    return Text(cast("tuple[str, ...]", value)) if is_text(expr.type) else value


def _explain_connective(expr: ex.And | ex.Or, operands: tuple[Expr, ...], env: Env) -> Explanation:
    deciding_value = isinstance(expr, ex.Or)
    for operand in operands:
        if evaluate_bool(operand, env) is deciding_value:
            return explain_expr(operand, env)
    return AllOperands(
        expr, not deciding_value, tuple(explain_expr(operand, env) for operand in operands)
    )


def _explain_quantifier(expr: ex.Quantified, env: Env) -> Explanation:
    deciding_value = expr.quantifier is ex.Quantifier.ANY
    iterable = expr.generators[0].iterable
    # In `all(xs)`, the variable and the body are not the user's, and have the span of `xs`.
    is_implicit = bool(iterable.span.line) and expr.body.span == iterable.span
    if (
        is_implicit
        and isinstance(iterable, ex.ListComprehension | ex.SetComprehension)
        and iterable.element.type == BOOL
    ):
        inlined = replace(expr, body=iterable.element, generators=iterable.generators)
        return _explain_quantifier(inlined, env)

    def explain(names: Binding, clause: Expr, inner: Env, index: int) -> ElementExplanation:
        if not is_implicit:
            return ElementExplanation(names, explain_expr(clause, inner))
        variables = dict(names)
        key = variables.pop(_KEY_LABEL, None)
        *_, element = variables.values()
        # The operand in `counter.values()` is a conversion, which has the span of the call.
        if (
            len(names) > 1
            and isinstance(iterable, ex.MapValues)
            and iterable.operand.span != iterable.span
        ):
            whole, selector = iterable.operand, f"[{format_value(key)}]"
        else:
            is_list = isinstance(iterable.type, ListType)
            whole, selector = iterable, f"[{index}]" if is_list else " (an element)"
        values = ((whole, element),)
        return ElementExplanation((), Fact(whole, evaluate_bool(clause, inner), values, selector))

    accepted: list[tuple[Binding, Expr, Env]] = []
    rejected: list[tuple[Binding, Expr, Env]] = []
    for names, inner, condition in _iterations_with_rejections(expr.generators, env):
        if condition is not None:
            rejected.append((names, condition, inner))
        elif evaluate_bool(expr.body, inner) is deciding_value:
            witness = explain(names, expr.body, inner, len(accepted))
            return Witness(expr, deciding_value, witness.names, witness.why)
        else:
            accepted.append((names, expr.body, inner))
    examples = accepted or rejected
    shown = tuple(
        explain(*example, index) for index, example in enumerate(examples[:MAX_SHOWN_ELEMENTS])
    )
    return Elements(expr, not deciding_value, shown, len(examples) - len(shown))


def _iterations_with_rejections(
    generators: tuple[ex.Generator, ...], env: Env, outer: Binding = ()
) -> Iterator[tuple[Binding, Env, Expr | None]]:
    """Yield each iteration's variables and environment, with the filter that rejects it, if any."""
    first, *others = generators
    for key, element in _keyed_elements(first.iterable, env):
        inner = env.with_loop_targets(first.targets, element, unpack=first.unpack)
        names = (*outer, *_bound_values(first.targets, inner), *key)
        failed = next((test for test in first.conditions if not evaluate_bool(test, inner)), None)
        if failed is not None or not others:
            yield names, inner, failed
        else:
            yield from _iterations_with_rejections(tuple(others), inner, names)


def _keyed_elements(iterable: Expr, env: Env) -> Iterator[tuple[Binding, Value]]:
    """Yield the elements of `iterable`; those of `d.values()` come with their keys."""
    if isinstance(iterable, ex.MapValues) and isinstance(
        d := evaluate(iterable.operand, env), MapValue
    ):
        items = sorted(d.items, key=lambda item: canonical_key(item[1]))  # as `iterate` does
        return ((((_KEY_LABEL, key),), value) for key, value in items)
    return (((), element) for element in iterate(iterable, env))


def _bound_values(names: tuple[str, ...], env: Env) -> Binding:
    """Return the values of those `names` that are bound in `env`.

    A variable that the compiler has introduced, as for `map(f, xs)`, has a space in its name.
    """
    bound = (name for name in names if name in env.locals)
    return tuple(("element" if " " in name else name, env.locals[name]) for name in bound)


def explain_claim(
    module: Module, claim: Claim, binding: Binding, state: State, old: State | None = None
) -> Explanation:
    """Explain why `claim` is true or false in `state`; `old` is a step's pre-state.

    Raises: whatever `claim_holds` raises.
    """
    return _explain_function_result(claim.function, claim_env(module, binding, state, old))


@frozen(slots=True)
class ErrorExplanation:
    """The operation `expr` raises under the binding `names`, for the operands `values`."""

    expr: Expr
    names: Binding
    values: tuple[tuple[Expr, Value], ...]


def explain_error(
    module: Module, claim: Claim, binding: Binding, state: State, old: State | None = None
) -> ErrorExplanation | None:
    """Explain which operation of `claim` raises; the arguments are as for `explain_claim`.

    Returns `None` if nothing raises or the error is not an operation's, such as a `fail`.
    """
    try:
        claim_holds(module, claim, binding, state, old)
    except EvaluationError as error:
        return None if error.context is None else _explain_failed_operation(*error.context)
    return None


def _explain_failed_operation(expr: Expr, env: Env) -> ErrorExplanation:
    names = _bound_values(
        tuple(dict.fromkeys(variable.name for variable in free_variables(expr))), env
    )
    values: list[tuple[Expr, Value]] = []
    for operand in filter(is_expr, children(expr)):
        try:
            if not is_long_range(operand, env):
                values.append((operand, _shown_value(operand, env)))
        except EvaluationError:  # it uses a comprehension variable
            continue
    return ErrorExplanation(expr, names, tuple(values))


def _explain_call(call: ex.Call, env: Env) -> Explanation:
    arguments = tuple(_shown_value(argument, env) for argument in call.arguments)
    names = tuple(parameter.name for parameter in call.function.parameters)
    body = _explain_function_result(call.function, callee_env(call, arguments, env))
    return CallExplanation(call, body.truth, tuple(zip(names, arguments, strict=True)), body)


def _explain_function_result(function: Function, env: Env) -> Explanation:
    """Explain the Boolean result of a claim's or helper's body."""
    _, tests, end = _trace_block(function.body, env)
    if not isinstance(end, _Return):
        message = f"{function.name} ends without a value"
        raise EvaluationError(message, function.span)
    parts = tuple(test.why for test in tests if test.is_responsible(truth=end.truth))
    if parts:
        return Branch(end.expr, end.truth, parts, end.taken)
    return end.taken or Fact(end.expr, end.truth, ())


@frozen(slots=True)
class _BranchTest:
    """The test of an `if` that contains a `return`.

    `otherwise` is the branch not taken, or `None` if the body returned in the taken one.
    """

    why: Explanation
    otherwise: tuple[Stmt, ...] | None

    def is_responsible(self, *, truth: bool) -> bool:
        """Return whether the other outcome of the test might have changed the result."""
        return self.otherwise is None or _may_return(self.otherwise, not truth)


@frozen(slots=True)
class _Return:
    """The body returned `expr`; `taken` explains it, and is `None` for a literal."""

    expr: Expr
    truth: bool
    taken: Explanation | None


_TraceResult: TypeAlias = tuple[Env, tuple[_BranchTest, ...], "Completion | _Return"]


def _trace_block(body: tuple[Stmt, ...], env: Env) -> _TraceResult:
    """Execute `body`; return the environment, the tests on the path and how it ended."""
    tests: tuple[_BranchTest, ...] = ()
    while body:
        env, more, end = _trace_statement(body[0], env)
        tests += more
        if end is not Jump.NONE:
            return env, tests, end
        body = _with_quantifier_inlined(body[0], body[1:])
    return env, tests, Jump.NONE


def _with_quantifier_inlined(first: Stmt, rest: tuple[Stmt, ...]) -> tuple[Stmt, ...]:
    """After `ok = all(...)`, return `rest` with the definition in place of `ok`.

    The explanation then has a witness. Nothing is replaced if `rest` rebinds one of its variables.
    """
    match first:
        case Assign(LocalPlace(name, type_), value) if type_ == BOOL and reaches_node(
            ex.Quantified, value
        ):
            pass
        case _:
            return rest
    rebound = {node.name for node in find_nodes((LocalPlace, ex.Let), *rest)}
    rebound.update(*(loop.targets for loop in find_nodes((For, ex.Generator), *rest)))
    read = free_names(value)

    def inline(node: Node) -> Node:
        is_read = isinstance(node, ex.Local) and node.name == name
        return value if is_read else replace_children(node, inline)

    if name in read | rebound or read & rebound:
        return rest
    return tuple(replace_children(statement, inline) for statement in rest)


def _trace_statement(statement: Stmt, env: Env) -> _TraceResult:
    match statement:
        case Return(value) if value is not None:
            reason = None if isinstance(value, ex.Literal) else explain_expr(value, env)
            return env, (), _Return(value, evaluate_bool(value, env), reason)
        case If(test, then, otherwise) if _may_return((statement,), None):
            taken, untaken = (then, otherwise) if evaluate_bool(test, env) else (otherwise, then)
            reason = explain_expr(test, env)
            env, tests, end = _trace_block(taken, env)
            branch_test = _BranchTest(reason, None if isinstance(end, _Return) else untaken)
            return env, (branch_test, *tests), end
        case For() if _may_return((statement,), None):
            return _trace_loop(statement, env)
        case _:
            env, ending = execute((statement,), env)
            return env, (), ending


def _trace_loop(loop: For, env: Env) -> _TraceResult:
    tests: tuple[_BranchTest, ...] = ()
    for key, element in _keyed_elements(loop.iterable, env):
        env = env.with_loop_targets(loop.targets, element, unpack=loop.unpack)
        names = (*_bound_values(loop.targets, env), *key)
        env, more, end = _trace_block(loop.body, env)
        tests += tuple(replace(test, why=_wrap_in_witness(test.why, names)) for test in more)
        if isinstance(end, _Return):
            taken = None if end.taken is None else _wrap_in_witness(end.taken, names)
            return env, tests, replace(end, taken=taken)
        if end is Jump.BREAK:
            break
    return env, tests, Jump.NONE


def _wrap_in_witness(reason: Explanation, names: Binding) -> Explanation:
    return Witness(reason.expr, reason.truth, names, reason)


def _may_return(body: tuple[Stmt, ...], wanted: bool | None) -> bool:  # a value, not a flag
    """Return whether `body` may return `wanted`; `None` matches any return."""

    def may_return(statement: Stmt) -> bool:
        match statement:
            case Return(ex.Literal(value)):
                return wanted is None or value is wanted
            case If(_, then, otherwise):
                return _may_return((*then, *otherwise), wanted)
            case For(body=inner):
                return _may_return(inner, wanted)
            case _:
                return isinstance(statement, Return)

    return any(map(may_return, body))


# --- Explain why a claim is false in a state by the parts that stay false in the later states.
#
# `up and trusted` may be false now because of `up`, but for good only because of `trusted`.  The
# claim is evaluated in all the states side by side: `envs[0]` is the state that is explained.

_T = TypeVar("_T")


def explain_lasting(
    module: Module, claim: Claim, binding: Binding, states: Sequence[State]
) -> tuple[Explanation, bool]:
    """Explain why `claim` is false in `states[0]`, and return whether that is so in all `states`.

    Requires: the claim is false in each of them.
    """
    explainer = _Explainer()
    envs = [claim_env(module, binding, state) for state in states]
    why = explainer.body(claim.function.body, envs, truth=False) if states[1:] else None
    if why is None:
        return explain_claim(module, claim, binding, states[0]), not states[1:]
    return why, explainer.is_lasting


def _map_defined(function: Callable[[Env], _T], envs: Sequence[Env]) -> list[_T]:
    """Apply `function` where it has a value; return nothing if it has none in `envs[0]`."""
    results: list[_T] = []
    for env in envs:
        try:
            results.append(function(env))
        except Exception:  # noqa: BLE001  # without its guard, a part may not even be well typed
            if not results:
                break
    return results


def _stays(expr: Expr, envs: Sequence[Env], *, truth: bool) -> bool:
    return set(_map_defined(lambda env: evaluate_bool(expr, env), envs)) == {truth}


class _Explainer:
    is_lasting = True
    """False once a part that stays as it is has been explained by what may change."""

    def first(self, parts: Sequence[Expr], envs: list[Env], *, truth: bool) -> Explanation | None:
        """Explain the first of `parts` that has the value `truth` throughout, if there is one."""
        expr = next((part for part in parts if _stays(part, envs, truth=truth)), None)
        if expr is None:
            return None
        if _process_query(expr) is not None:
            return explain_expr(expr, envs[0])
        why = self._by_parts(expr, envs, truth=truth)
        if why is None:
            why = explain_expr(expr, envs[0])
            self.is_lasting &= isinstance(why, Fact) and not isinstance(expr, ex.And | ex.Or)
        return why

    def _by_parts(self, expr: Expr, envs: list[Env], *, truth: bool) -> Explanation | None:
        match expr := _as_connective(expr):
            case ex.Not(operand) | ex.Narrow(operand):
                return self.first([operand], envs, truth=truth != isinstance(expr, ex.Not))
            case ex.And(operands) | ex.Or(operands) if truth == isinstance(expr, ex.Or):
                return self.first(operands, envs, truth=truth)
            case ex.And(operands) | ex.Or(operands):
                parts = tuple(
                    filter(None, (self.first([part], envs, truth=truth) for part in operands))
                )
                return AllOperands(expr, truth, parts) if len(parts) == len(operands) else None
            case ex.Quantified():
                return self._quantifier(expr, envs, truth=truth)
            case ex.Let(name, value, body):
                inner = _map_defined(lambda env: env.with_local(name, evaluate(value, env)), envs)
                return self.first([body], inner, truth=truth)
            case ex.Call(function=function, arguments=arguments):
                inner = _map_defined(
                    lambda env: callee_env(expr, tuple(evaluate(x, env) for x in arguments), env),
                    envs,
                )
                why = self.body(function.body, inner, truth=truth)
                values = (
                    (parameter.name, inner[0].locals[parameter.name])
                    for parameter in function.parameters
                )
                return why and CallExplanation(expr, truth, tuple(values), why)
            case _:
                return None

    def _quantifier(
        self, expr: ex.Quantified, envs: list[Env], *, truth: bool
    ) -> Explanation | None:
        loop, *others = expr.generators
        body = replace(expr, generators=tuple(others)) if others else expr.body
        scopes = _map_defined(
            lambda env: {
                element: env.with_loop_targets(loop.targets, element, unpack=loop.unpack)
                for element in iterate(loop.iterable, env)
            },
            envs,
        )
        has_witness = truth == (expr.quantifier is ex.Quantifier.ANY)
        elements: list[ElementExplanation] = []
        for element, env in scopes[0].items():
            inner = [scope[element] for scope in scopes if element in scope]
            names = _bound_values(loop.targets, env)
            if not has_witness:
                why = self.first(loop.conditions, inner, truth=False)
                if why := why or self.first([body], inner, truth=truth):
                    elements.append(ElementExplanation(names, why))
            elif (
                len(inner) == len(scopes)
                and all(_stays(condition, inner, truth=True) for condition in loop.conditions)
                and (why := self.first([body], inner, truth=truth))
            ):
                return Witness(expr, truth, names, why)
        if has_witness or len(elements) < len({element for scope in scopes for element in scope}):
            return None
        shown = tuple(elements[:MAX_SHOWN_ELEMENTS])
        return Elements(expr, truth, shown, len(elements) - len(shown))

    def body(self, body: Sequence[Stmt], envs: list[Env], *, truth: bool) -> Explanation | None:
        """Explain a function that has only assignments and guards before its last `return`."""
        tests: list[Explanation] = []
        for statement in body:
            match statement:
                case Return(value) if value is not None and not isinstance(value, ex.Literal):
                    why = self.first([value], envs, truth=truth)
                    return Branch(value, truth, tuple(tests), why) if why and tests else why
                case If(test, (Return(ex.Literal(result) as value),), ()):
                    why = self.first([test], envs, truth=result is truth)
                    tests += [why] if why else []
                    if why and result is truth:
                        return Branch(value, truth, tuple(tests), None)
                case _:
                    ends = _map_defined(partial(execute, (statement,)), envs)
                    envs = [env for env, end in ends if end is Jump.NONE]
                    if not envs or len(envs) < len(ends):
                        break
        return None
