"""Choose the networks of a spec, by looking for ignored messages on random walks in CPython.

A set of nodes may pass the static test too, and would keep the real network from passing beside it.
So the fields are ranked by the number of different messages that are seen to be ignored.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from random import Random
from typing import Final, NamedTuple

from modelcheck.engines.model import target_states
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.values import MapValue, Value, sorted_canonically
from modelcheck.runner.dead_messages.networks import Unfit, candidates, consumers

_MAX_STATES: Final = 240
_WALK_LENGTH: Final = 60
_MAX_RUNS: Final = 64
"""The most bindings and choices of one action, or of `@init`, that are tried in a state."""


class Networks(NamedTuple):
    """The fields whose dead messages are to be dropped, and the actions that take those."""

    fields: tuple[str, ...]
    consumers: frozenset[int]
    ignored_share: float
    """The part of the sampled messages that were ignored."""


def choose_networks(program: Program) -> Networks:
    """Return the networks in which a message is seen to be ignored.  Raises: `Unfit`."""
    module, random = program.module, Random(0)  # noqa: S311  # reproducible
    fields, system = candidates(module), TransitionSystem(program)
    ignored, tests = defaultdict[str, list[Value]](list), 0
    with use_context(system.context):
        for state in islice(_random_states(system, random), _MAX_STATES):
            for name, actions in fields.items():
                index = module.field_names().index(name)
                network = system.instances.field_value(index, state[index])
                if singles := [*_with_one_message(network)]:
                    single, tests = random.choice(singles), tests + 1
                    if _is_ignored(system, state, index, single, actions):
                        ignored[name].append(single)
    chosen: list[str] = []
    taking = frozenset[int]()
    for name in sorted(ignored, key=lambda name: -len({*ignored[name]})):
        with suppress(Unfit):  # An action would take from two networks.
            taking = consumers(module, [*chosen, name])
            chosen.append(name)
    if not chosen:
        reason = "no message was ignored in a first part of the search"
        raise Unfit(reason)
    return Networks(tuple(chosen), taking, sum(len(ignored[name]) for name in chosen) / tests)


def _random_states(system: TransitionSystem, random: Random) -> Iterator[InternedState]:
    starts = [*target_states(islice(system.initial_transitions(), _MAX_RUNS))]
    while choices := starts:
        for _ in range(_WALK_LENGTH):
            yield (state := random.choice(choices))
            choices = [*target_states(system.sample_successors(state, _MAX_RUNS, random)[0])]
            if not choices:
                break


def _is_ignored(
    system: TransitionSystem,
    state: InternedState,
    index: int,
    single: Value,
    actions: frozenset[int],
) -> bool:
    """Return whether the `actions` only empty the field `index`, if that has the value `single`."""
    before, after = (
        (*state[:index], system.instances.intern_field(index, value), *state[index + 1 :])
        for value in (single, _emptied(single))
    )
    steps = (step for action in actions for step in system.action_successors(action, before))
    return {step.target for step in islice(steps, _MAX_RUNS)} - {before} == {after}


def count_members(value: Value) -> int:
    """Return the size of a set, or the sum of those in a dict or list."""
    match value:
        case MapValue(items):
            return sum(count_members(part) for _, part in items)
        case tuple():
            return sum(map(count_members, value))
        case _:
            return len(value) if isinstance(value, frozenset) else 0


def _emptied(network: Value) -> Value:
    match network:
        case MapValue(items):
            return MapValue((key, _emptied(part)) for key, part in items)
        case tuple():
            return tuple(map(_emptied, network))
        case _:
            return frozenset[Value]()


def _with_one_message(network: Value) -> Iterator[Value]:
    """Yield, for each message of a network, the network that has it alone."""
    match network:
        case MapValue(items):
            empty = [(key, _emptied(part)) for key, part in items]
            for key, part in items:
                yield from (MapValue([*empty, (key, one)]) for one in _with_one_message(part))
        case tuple():
            parts = tuple(map(_emptied, network))
            for n, part in enumerate(network):
                yield from ((*parts[:n], one, *parts[n + 1 :]) for one in _with_one_message(part))
        case frozenset():
            yield from (frozenset({message}) for message in sorted_canonically(network))
        case _:
            return
