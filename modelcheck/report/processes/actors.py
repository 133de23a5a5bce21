"""Infer which process takes each step of a trace."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.expr import Compare, Constant, Relation, SetLiteral
from modelcheck.ir.traversal import Node, children
from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, Record
from modelcheck.report.processes.lanes import NO_SORT, fault_fields
from modelcheck.report.processes.read_sets import step_read_set
from modelcheck.report.processes.state_items import StateItem, collection_items, scalar_entries

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import State, Step, Trace


def infer_actors(module: Module, trace: Trace) -> tuple[Atom | None, ...]:
    """Give the element that acts in each step, `None` where it is no one's.

    Where no parameter of the action is one, it is the only one that its body names, or else the
    receiver of a message among its arguments.  Who else acts, by the author's word, is an element
    of the sort `NO_SORT`.
    """
    found: list[Atom | None] = []
    put: dict[StateItem, Atom | None] = {}
    before, there = None, collection_items(module, None)
    for step in trace.steps:
        now = collection_items(module, step.state)
        come = now - there
        who = _named(module, step)
        if who is not None and who.type_name != NO_SORT and before is not None:
            who = None if _is_implicit_receiver_step(module, before, step, who, put) else who
        elif who is None:
            who = _receiver(module, step, {each: put[each] for each in there})
        found.append(who)
        put |= dict.fromkeys(come, who)
        before, there = step.state, now
    return tuple(found)


def _named(module: Module, step: Step) -> Atom | None:
    if step.action is None:
        return None
    action = module.action(step.action)
    if action.actor is not None:
        return Atom(NO_SORT, action.actor, 0)
    if action.by is None:
        named = {each for statement in action.function.body for each in _constants(statement)}
        return named.pop() if len(named) == 1 else None
    found = action.acting_value(step.arguments)
    return found if isinstance(found, Atom) else None


def _receiver(module: Module, step: Step, senders: Mapping[StateItem, Atom | None]) -> Atom | None:
    """Return the only process, other than its sender, that a message among the arguments names.

    `senders` has who sent each item of the state before. A fault step receives nothing.
    """
    if step.action is None or module.action(step.action).fault:
        return None
    process_sorts = {
        parameter.type.name
        for action in module.actions
        for parameter in action.function.parameters
        if parameter.name == action.by and isinstance(parameter.type, SortType)
    }
    arguments = [value for _, value in step.arguments]
    named = {
        each
        for item, sender in senders.items()
        if isinstance(item.value, Record) and item.value in arguments
        for each in item.value.values
        if isinstance(each, Atom) and each.type_name in process_sorts and each != sender
    }
    return named.pop() if len(named) == 1 else None


def _constants(node: Node) -> Iterator[Atom]:
    """Give the elements of sorts that `node` names, but to leave them out: `p != SENDER`."""
    match node:
        case Compare(Relation.NE) | SetLiteral():
            return
        case Constant(value=Atom() as value, type=SortType()):
            yield value
        case _:
            for each in children(node):
                yield from _constants(each)


def _is_implicit_receiver_step(
    module: Module, before: State, step: Step, who: Atom, put: Mapping[StateItem, Atom | None]
) -> bool:
    """Tell whether a step that names `who` is that of somebody without a name, who hears of it.

    It goes by records that are all from `who`, changes nothing that is kept for `who`, and sends
    no record: so a coordinator learns that `who` has prepared.  But who crashes does so itself.
    """
    old = {*collection_items(module, before), *scalar_entries(module, before)}
    new = {*collection_items(module, step.state), *scalar_entries(module, step.state)}
    marked = {module.fields[place].name for place, _, _ in fault_fields(module)}
    if any(who in item.path or item.field in marked for item in old ^ new):
        return False
    if any(isinstance(item.value, Record) for item in new - old):
        return False
    told = [item for item in step_read_set(module, before, step) if isinstance(item.value, Record)]
    return bool(told) and all(put.get(item) == who for item in told)
