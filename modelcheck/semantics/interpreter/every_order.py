"""Run steps and claims in every order of their sites (`ir/any_order.py`), and compare the results.

Each sequence of a step's own choices is run again for each sequence of orders.  The runs agree if
they are offered the same options, and all reach the same state, are all disabled, or all raise.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.any_order import MAX_ORDERS, chooser, order_sites
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.values import MapValue, Record, Value, sorted_canonically
from modelcheck.semantics.interpreter import evaluation
from modelcheck.semantics.interpreter.environment import (
    ActionDisabled,
    ChoiceSequence,
    Env,
    EvaluationError,
)
from modelcheck.semantics.interpreter.transition_system import (
    DomainError,
    claim_env,
    enumerate_bindings,
    first_ordinary_step,
)
from modelcheck.semantics.trace import Binding, State
from modelcheck.source.span import Span

_MAX_REORDERED_RUNS: Final = 3000


class OrderDependence(NamedTuple):
    """A call of a step or claim whose result may depend on the order of the site at `span`."""

    function: st.Function
    binding: Binding
    span: Span
    is_certain: bool
    """Whether two orders have differed.  Otherwise some order could not be run."""


def new_budget() -> Iterator[int]:
    """Return a supply of runs in another order than the first, which lasts for about a second."""
    return iter(range(_MAX_REORDERED_RUNS))


def find_order_dependences(
    module: Module,
    budget: Iterator[int],
    state: State | None,
    before: State | None = None,
    *,
    is_lenient: bool = False,
) -> Iterator[OrderDependence]:
    """Yield those of the actions and claims in `state`, or of `@init` for `None`.

    Claims about steps are run only with the state `before`.  With `is_lenient`, two things do not
    count as a difference, since a valid spec may do them.  Equal collections have one order
    throughout a run, as an unchanged set has in CPython.  And a stored list may have any order,
    since it may never be read.
    """
    env, functions = Env({}, {}), [module.init]
    if state is not None:
        env = claim_env(module, (), state, before)
        may_time_out = bool(module.timeouts()) and first_ordinary_step(module, env.fields) is None
        functions = [x.function for x in module.actions if may_time_out or not x.timeout]
        functions += [x.function for x in module.claims if before is not None or not x.over_steps]
    for function in filter(order_sites, functions):
        for binding in enumerate_bindings(function.parameters, env):
            if not isinstance(binding, DomainError):  # A domain has no site.
                yield from _compare_orders(function, binding, env, budget, is_lenient=is_lenient)


class _Orders:
    """Gives the sites of one run their orders, from a sequence of choices."""

    def __init__(self, forced: tuple[int, ...], *, is_lenient: bool) -> None:
        self.choices = ChoiceSequence(forced)
        self._known: dict[Value, Value] = {}
        self._is_lenient = is_lenient
        self.reordered: list[Span] = []
        """The sites that have not got the canonical order."""

    def __call__(self, site: ex.Call, items: Value) -> Value:
        if not (self._is_lenient and items in self._known):
            shuffle = ex.Call(
                chooser(site.function), (ex.Literal(items, site.type),), False, site.type
            )
            self._known[items] = evaluation.evaluate(shuffle, Env({}, {}, choices=self.choices))
        if self._known[items] != items:
            self.reordered.append(site.span)
        return self._known[items]


def _compare_orders(
    function: st.Function, binding: Binding, env: Env, budget: Iterator[int], *, is_lenient: bool
) -> Iterator[OrderDependence]:
    """Yield at most one dependence, for one binding of a function."""
    env = replace(env, locals=dict(binding))
    forced: tuple[int, ...] | None = ()
    while forced is not None:
        outcomes, choices = list[object](), ChoiceSequence()
        forced_orders: tuple[int, ...] | None = ()
        while forced_orders is not None:
            choices = ChoiceSequence(forced)
            orders = _Orders(forced_orders, is_lenient=is_lenient)
            outcomes.append(
                _outcome(function, replace(env, permute=orders), choices, is_lenient=is_lenient)
            )
            is_known = None not in outcomes and len(outcomes) <= MAX_ORDERS
            is_known &= not forced_orders or next(budget, None) is not None
            if not is_known or outcomes[-1] != outcomes[0]:
                span = orders.reordered[-1] if orders.reordered else function.span
                yield OrderDependence(function, binding, span, is_certain=is_known)
                return
            forced_orders = orders.choices.next_sequence()
        forced = choices.next_sequence()


def _outcome(
    function: st.Function, env: Env, choices: ChoiceSequence, *, is_lenient: bool
) -> object:
    """Return what one run does, for comparison; `None` if CPython may do something else."""
    try:
        end, completion = evaluation.execute(function.body, replace(env, choices=choices))
        fields = {name: _sort_lists(x) if is_lenient else x for name, x in end.fields.items()}
        result: object = fields, getattr(completion, "value", None)
    except ActionDisabled:
        result = "disabled"
    except IndexError:  # A forced choice has fewer options than in the canonical order.
        result = "no such option"
    except EvaluationError:
        if any(map(_is_limit, walk_with_callees(*function.body))):
            return None
        result = "raised"
    return result, [tuple(options) for _, options in choices.offers]


def _sort_lists(value: Value) -> Value:
    match value:
        case Record(values=values):
            return replace(value, values=tuple(map(_sort_lists, values)))
        case MapValue():
            return MapValue((key, _sort_lists(item)) for key, item in value.items)
        case frozenset():
            return frozenset(map(_sort_lists, value))
        case tuple():
            return tuple(sorted_canonically(map(_sort_lists, value)))
        case _:
            return value


def _is_limit(node: object) -> bool:
    """Return whether the IR may have an error here that CPython does not have."""
    if isinstance(node, ex.Lookup):
        return node.is_tabulated
    return isinstance(node, st.Fail) and node.is_limit
