"""The oracle: the text of a batch under `exec`, with stand-ins for the language.

It runs no code of the product.  It only expresses its results as values of the IR.
"""

from __future__ import annotations

import ast
from collections import Counter, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import Enum
from functools import lru_cache
from itertools import product
from types import CodeType
from typing import Any, Final, NamedTuple, NoReturn, TypeAlias

from fuzz.batch.batches import SPEC_NAME, Batch, StateText
from modelcheck.ir.values import (
    Atom,
    BagValue,
    MapValue,
    Record,
    Value,
    canonical_key,
    make_tuple_value,
)
from modelcheck.semantics.trace import Binding, State

LANGUAGE: Final = (
    *("Ordered", "Spec", "action", "fail", "init", "invariant"),
    *("old", "oneof", "require", "step_invariant"),
)
"""The names of `modelcheck` that have a stand-in."""
RAISES: Final = "raises"
_MAX_RUNS: Final = 40
"""The most sequences of choices for one state and binding."""

Outcome: TypeAlias = State | bool | str
"""The state after an action, the value of a claim, or `RAISES`."""
Outcomes: TypeAlias = Mapping[Binding, frozenset[Outcome]]


class Sample(NamedTuple):
    """What CPython does with a case in one state.  States have only the fields of that case."""

    number: int
    """The index of the state in the batch."""
    state: State
    old: State
    """The state before, which only a step invariant reads."""
    expected: Outcomes
    """For every binding; one that is disabled has no outcomes."""


class _Disabled(BaseException):
    """A guard is false.  A spec's `except Exception` must not catch this."""


class _TooManyRuns(BaseException):
    pass


class _Sort(type):
    size: int

    def __iter__(cls) -> Iterator[Any]:
        return map(cls, range(cls.size))

    def __len__(cls) -> int:
        return cls.size


class _Ordered(int, metaclass=_Sort):
    def __init_subclass__(cls, size: int) -> None:
        cls.size = size


def _require(condition: object) -> None:
    if not condition:
        raise _Disabled


def _fail(why: str) -> NoReturn:
    raise AssertionError(why)


class Oracle:
    """Runs the cases of one batch."""

    def __init__(self, batch: Batch) -> None:
        self._batch = batch
        self._forced: list[int] = []
        self._choices: list[tuple[int, int]] = []
        """The index and the number of options of each choice in this run."""
        self._old: object = None
        self._globals: dict[str, Any] = {
            "__name__": __name__,
            **dict.fromkeys(("action", "init", "invariant", "step_invariant"), lambda f: f),
            "Ordered": _Ordered,
            "Spec": object,
            "fail": _fail,
            "old": lambda _: self._old,
            "oneof": self._oneof,
            "require": _require,
        }
        code = compile(batch.text(), "<batch>", "exec", dont_inherit=True)
        exec(code, self._globals)  # noqa: S102  # generated text
        fields = batch.fields()
        self.states = [
            {name: to_value(self._evaluate(state[name])) for name in fields}
            for state in batch.states
        ]
        """The value of each field of the batch, in each of its states."""

    def samples(self, name: str) -> list[Sample]:
        """Return a sample of the case for each state in which it has few enough choices."""
        fields, bindings = self._batch.only([name]).fields(), self._bindings(name)
        states = [tuple(values[field] for field in fields) for values in self.states]
        samples = []
        for number, state in enumerate(states):
            try:
                expected = {
                    binding: frozenset(self._outcomes(name, fields, number, arguments))
                    for binding, arguments in bindings.items()
                }
            except _TooManyRuns:
                continue
            samples.append(Sample(number, state, states[number - 1], expected))
        return samples

    def states_with_unsorted(self, field: str) -> list[int]:
        """Return the indexes of the states in which the keys of a dict do not ascend."""
        keys = (map(to_value, self._evaluate(state[field])) for state in self._batch.states)
        ranks = ([*map(canonical_key, each)] for each in keys)
        return [number for number, each in enumerate(ranks) if each != sorted(each)]

    def changes_keys(self, field: str) -> bool:
        """Return whether a sampled step of any case adds a key to a dict, or removes one."""
        for name in self._batch.cases:
            fields = self._batch.only([name]).fields()
            for sample in self.samples(name) if field in fields else ():
                outcomes = frozenset().union(*sample.expected.values())
                states = [sample.state, *(x for x in outcomes if isinstance(x, tuple))]
                if len({frozenset(state[fields.index(field)]) for state in states}) > 1:
                    return True
        return False

    def _bindings(self, name: str) -> dict[Binding, Sequence[object]]:
        """Return the arguments for each binding of a case's parameters."""
        signature = self._batch.cases[name].splitlines()[1]
        _, *parameters = ast.parse(f"{signature} ...").body[0].args.args
        names = [parameter.arg for parameter in parameters]
        domains = (self._batch.grammar.arguments[ast.unparse(x.annotation)] for x in parameters)
        return {
            tuple(zip(names, map(to_value, arguments), strict=True)): arguments
            for arguments in product(*map(self._evaluate, domains))
        }

    def _outcomes(
        self, name: str, fields: Sequence[str], number: int, arguments: Sequence[object]
    ) -> Iterator[Outcome]:
        """Yield the outcome of each sequence of choices, depth first."""
        text, states = self._batch.cases[name], self._batch.states
        if text.startswith("@step_invariant"):
            self._old = self._instance(states[number - 1], fields)
        self._forced = []
        for _ in range(_MAX_RUNS):
            self._choices = []
            instance = self._instance(states[number], fields)
            try:
                result = getattr(instance, name)(*arguments)
                self._check_bounds(instance, fields)
            except _Disabled:
                pass
            except Exception:  # noqa: BLE001  # any exception is an evaluation error
                yield RAISES
            else:
                is_action = text.startswith("@action")
                yield tuple(to_value(getattr(instance, x)) for x in fields) if is_action else result
            while self._choices and self._choices[-1][0] + 1 == self._choices[-1][1]:
                self._choices.pop()
            if not self._choices:
                return
            self._forced = [index for index, _ in self._choices]
            self._forced[-1] += 1
        raise _TooManyRuns

    def _check_bounds(self, instance: object, fields: Sequence[str]) -> None:
        for name in fields:
            is_within = self._evaluate(f"lambda value: {self._batch.grammar.fields[name].bounds}")
            if not is_within(getattr(instance, name)):
                _fail(f"{name} is outside its bounds")

    def _oneof(self, options: Iterable[object]) -> object:
        listed = [False, True] if options is bool else list(options)
        if not listed:
            raise _Disabled
        depth = len(self._choices)
        index = self._forced[depth] if depth < len(self._forced) else 0
        self._choices.append((index, len(listed)))
        return listed[index]

    def _instance(self, state: StateText, fields: Sequence[str]) -> object:
        instance = self._globals[SPEC_NAME]()
        for name in fields:
            setattr(instance, name, self._evaluate(state[name]))
        return instance

    def _evaluate(self, expression: str) -> Any:
        return eval(_compiled(expression), self._globals)  # noqa: S307  # generated text


@lru_cache(maxsize=4096)
def _compiled(expression: str) -> CodeType:
    return compile(expression, "<value>", "eval")


def to_value(item: Any) -> Value:
    """Return the IR's value for a Python object."""
    kind = type(item)
    if item is None or kind in {int, bool, str}:
        return item
    if isinstance(item, _Ordered):
        return Atom(kind.__name__, f"{kind.__name__}{item + 1}", int(item))
    if isinstance(item, Enum):
        return Atom(kind.__name__, item.name, list(kind).index(item))
    if kind in {set, frozenset}:
        return frozenset(map(to_value, item))
    if kind in {list, deque}:
        return tuple(map(to_value, item))
    if kind is tuple:
        return make_tuple_value(tuple(map(to_value, item)))
    if isinstance(item, dict):
        entries = [(to_value(key), to_value(value)) for key, value in item.items()]
        return BagValue(entries) if kind is Counter else MapValue(entries)
    parts = item._asdict() if isinstance(item, tuple) else vars(item)
    return Record(kind.__name__, tuple(parts), tuple(map(to_value, parts.values())))
