"""Linearizability (Herlihy and Wing, 1990) and sequential consistency (Lamport, 1979)."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Concatenate, Final, Generic, Literal, ParamSpec, TypeAlias, TypeVar

from modelcheck.guarantees.history import History
from modelcheck.lang import Elements, Ghost, Map, cover, fail, invariant
from modelcheck.lang.sequential import (
    Operation,
    Result,
    State,
    apply,
    initial_state,
    make_operation,
    make_result,
)

P = TypeVar("P")
S = TypeVar("S")
A = ParamSpec("A")

CallGuarantee: TypeAlias = Literal["linearizable", "sequentially_consistent"]

_NEEDED_BY: Final[dict[str, CallGuarantee]] = {
    "configurations": "linearizable",
    "completed": "sequentially_consistent",
    "is_inconsistent": "sequentially_consistent",
}


class CallHistory(History, Generic[P, S]):
    """Records `call` and `respond` events, and claims that a sequential object explains them.

    After every event, some order of the calls must be *legal*: made on a new instance of the class
    `sequential`, they return the recorded results.  The order has every completed call, and any of
    the pending ones.  So the call of a crashed process may or may not take effect, and there is no
    `is_correct`.  A process has at most one pending call.  The covers are `some_call` and
    `some_response`.

    `linearizable` (Herlihy and Wing) puts each call after all that returned before it started.  It
    stores no completed calls, so a protocol can make any number of them if the object has finitely
    many states.

    `sequentially_consistent` stores every call, so their number needs a bound.  It is checked for
    every prefix, which is stricter than Lamport's definition: a later call cannot explain an
    earlier one.  `mc classify` checks it only if linearizability, which implies it, is violated.

    **The sequential class** is a dataclass or a plain class whose constructor needs no arguments.
    A method may be tried in any state that some order reaches, and an exception is an evaluation
    error.  So start a blocking method with `require`.  Results are compared by value, and lists,
    deques and tuples with the same items are equal.  Fields must not share a mutable object.

    The methods and the constructor may use `oneof`, and an order is then legal if *some* choices
    give the results.  A write that may be lost is `self.value = oneof((self.value, value))`.  Any
    other nondeterminism is an error, such as `random` or a dependence on the order of a plain dict.
    Only two orders of a dict are tried, so such a dependence can be missed.

    The spec is compiled if all of this is true:

    - The fields are immutable, or are lists, sets, dicts or unbounded deques of immutable values.
    - The public methods annotate their results, and their parameters, which are immutable.
    - `require` comes first in a method, and the class makes no choice.
    - `call` names its method directly.
    """

    processes: Elements[P]
    sequential: type[S]

    pending: Ghost[dict[P, Operation[S]]]
    has_response: Ghost[bool]
    configurations: Ghost[set[tuple[State[S], Map[P, Result[S]]]]]
    """The final state of each linearization, and the results of the pending calls in it."""
    completed: Ghost[dict[P, list[tuple[Operation[S], Result[S]]]]]
    """The calls of each process with their results, until sequential consistency is violated."""
    is_inconsistent: Ghost[bool]

    def __init__(
        self,
        processes: Elements[P],
        sequential: type[S],
        promises: Collection[CallGuarantee] | tuple[CallGuarantee, ...] = (),
    ) -> None:
        """Start with no events, and with the object `sequential()`."""
        self.processes = processes
        self.sequential = sequential
        self.promises = promises
        self.pending = {}
        self.has_response = False
        if self.has_claim("linearizable"):
            self.configurations = {(initial_state(self.sequential), Map({}))}
        if self.has_claim("sequentially_consistent"):
            self.completed = {p: [] for p in processes}
            self.is_inconsistent = False

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover the events without which they are vacuous."""
        is_added = not hasattr(CallHistory, name)  # by a subclass
        return is_added or name in {"some_call", "some_response"} or self.is_promised(name)

    def has_field(self, name: str) -> bool:
        """Store only what the promised guarantees need."""
        return name not in _NEEDED_BY or self.has_claim(_NEEDED_BY[name])

    def call(
        self,
        process: P,
        method: Callable[Concatenate[S, A], object],
        /,
        *arguments: A.args,
        **keywords: A.kwargs,
    ) -> None:
        """Record that `process` calls a method, as in `call(p, Register.write, 1)`."""
        self._record_call(process, make_operation(self.sequential, method, arguments, keywords))

    def respond(self, process: P, result: object = None) -> None:
        """Record that the pending call of `process` returns `result`."""
        self._record_response(process, make_result(result))

    def _record_call(self, process: P, operation: Operation[S]) -> None:
        if process not in self.processes:
            fail("the caller is not one of the history's processes")
        if process in self.pending:
            fail("this process already has a pending call: `respond` to it first")
        self.pending[process] = operation
        if self.has_claim("linearizable"):
            self._linearize_pending_calls()

    def _record_response(self, process: P, result: Result[S]) -> None:
        if process not in self.pending:
            fail("this process has no pending call: record its `call` first")
        self.has_response = True
        if self.has_claim("linearizable"):
            self.configurations = {
                (
                    state,
                    Map({p: results[p] for p in self.processes if p in results and p != process}),
                )
                for state, results in self.configurations
                if process in results and results[process] == result
            }
        if self.has_claim("sequentially_consistent"):
            self._complete(process, result)
        del self.pending[process]

    def _complete(self, process: P, result: Result[S]) -> None:
        if not self.is_inconsistent and result in self._sequential_results(process):
            self.completed[process].append((self.pending[process], result))
        else:
            self.is_inconsistent = True

    def _linearize_pending_calls(self) -> None:
        """Extend each configuration by every sequence of the pending calls that it lacks."""
        frontier = set(self.configurations)
        for _ in range(len(self.pending)):
            successors: set[tuple[State[S], Map[P, Result[S]]]] = set()
            for state, results in frontier:
                for p in self.processes:
                    if p in self.pending and p not in results:
                        for outcome in apply(self.sequential, state, self.pending[p]):
                            successors.add((outcome[0], results | {p: outcome[1]}))
            frontier = successors - self.configurations
            self.configurations |= frontier

    def _sequential_results(self, process: P) -> set[Result[S]]:
        """Return the results of a pending call in the legal interleavings of all completed calls.

        The search is breadth-first. A node is a state, the number of completed calls that each
        process has made, and the results of the pending calls that have taken effect.
        """
        found: set[Result[S]] = set()
        start = Map(dict.fromkeys(self.processes, 0))
        end = Map({p: len(self.completed[p]) for p in self.processes})
        frontier: set[tuple[State[S], Map[P, int], Map[P, Result[S]]]] = set()
        frontier.add((initial_state(self.sequential), start, Map({})))
        for _ in range(sum(end.values()) + len(self.pending)):
            successors: set[tuple[State[S], Map[P, int], Map[P, Result[S]]]] = set()
            for state, counts, results in frontier:
                for p in self.processes:
                    if counts[p] < end[p]:
                        operation, expected = self.completed[p][counts[p]]
                        for outcome in apply(self.sequential, state, operation):
                            if outcome[1] == expected:
                                successors.add((outcome[0], counts | {p: counts[p] + 1}, results))
                    elif p in self.pending and p not in results:
                        for outcome in apply(self.sequential, state, self.pending[p]):
                            successors.add((outcome[0], counts, results | {p: outcome[1]}))
            frontier = set(successors)
            found |= {r[process] for _, n, r in frontier if n == end and process in r}
        return found

    def allowed_results(self, process: P, guarantee: CallGuarantee) -> set[Result[S]]:
        """Return the results of a pending call that would keep a promised guarantee."""
        if guarantee == "sequentially_consistent":
            return self._sequential_results(process)
        return {results[process] for _, results in self.configurations if process in results}

    @invariant
    def linearizable(self) -> bool:
        """Each call seems to take effect at one instant between its `call` and its response."""
        return len(self.configurations) > 0

    @invariant
    def sequentially_consistent(self) -> bool:
        """The calls so far seem to take effect in one order that respects that of each process."""
        return not self.is_inconsistent

    @cover
    def some_call(self) -> bool:
        """Some process calls a method."""
        return self.has_response or len(self.pending) > 0

    @cover
    def some_response(self) -> bool:
        """Some call returns."""
        return self.has_response
