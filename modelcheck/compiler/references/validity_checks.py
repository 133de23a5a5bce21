"""Test at run time that no step leaves a process with a dangling reference.

A *frame* holds the locals of a process that is suspended at a `yield`.  Where CPython's frame would
hold an object, `frames.py` saves a *reference*: the keys of the object's place, such as `k` for
`self.carts[k]`.  That is only right while the object stays there.  After `self.carts[k] = Cart()`,
CPython's process still has the old cart, but the reference names the new one: it *dangles*.

`compiler/value_semantics.py` therefore has this pass instrument the actions.  A new local, `lost`,
holds the instances of a process whose frames may dangle.  For a process `p`:

    the action                      with its tests
                                    lost = {}
                                    lost |= {i for i in self.p if self.p[i] refers to carts[k]}
    self.carts[k] = Cart()          self.carts[k] = Cart()
    self.p[j].restart()             self.p[j] = at_start()
                                    lost -= {j}
                                    presume(not lost)

If only instance `j` held that cart, its new frame has no stale reference and the test passes.  If
another instance holds it, the *presumption* fails: the IR has an evaluation error that CPython does
not have, and `runner/speculation.py` starts again without presuming this.

Invariant: `lost` includes every instance with a dangling reference, and it is tested before a saved
reference is read and wherever the action ends.  So no stored state has a dangling reference.  If
`lost` has an extra instance, as after a `sort` that moves nothing, the check is only slower.  If it
misses one, a process can resume with the wrong object, which can give a false `holds`.

Tests: `tests/differential/constructs/test_saved_references.py`.  Its `assert_agrees` detects a
missed instance ("the IR misses a dangling reference").  Add a new kind of write to its `CHANGES`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from modelcheck.compiler.lowering.core import access_paths, builders
from modelcheck.compiler.references import frame_slots
from modelcheck.compiler.references.inlining import inline_body
from modelcheck.compiler.references.variables import NameSupply
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.module import Field, Typed
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.type_relations import frame_types
from modelcheck.ir.writes import writes
from modelcheck.passes.expr_properties import is_total
from modelcheck.passes.simplify import disjunction
from modelcheck.source.span import Span


def with_presumptions(module: Typed, keyed: frame_slots.KeyedFrames) -> Typed:
    """Return `module` with tests in the actions that may rebind a place which a frame names.

    Requires: both arguments come from `frames.with_references`, and `without_marks` has run.
    No expression may write a field (`writes_in_expressions`), since writes in the test of an `if`
    or the iterable of a loop are not tracked.
    """
    actions = module.actions
    for field in module.fields:
        if frame_types(field.type):
            actions = tuple(
                replace(action, function=_Instrumenter(keyed, field, action.function).run())
                for action in actions
            )
    return Typed(replace(module, actions=actions))


class _Instrumenter:
    """Decides where one action updates and tests the `lost` of one process."""

    def __init__(self, keyed: frame_slots.KeyedFrames, process: Field, action: st.Function) -> None:
        self.action = action
        self.names = NameSupply(action)
        self.frames = _ProcessFrames(keyed, process, self.names.fresh("holder"), action.span)
        self.lost_type = self.frames.set_type
        self.lost = st.LocalPlace(self.names.fresh("lost"), self.lost_type, span=action.span)

    def run(self) -> st.Function:
        """Return the action with its tests, or as it is if it cannot invalidate a reference."""
        body, span = self.action.body, self.action.span
        if not any(map(self.frames.dangling_conditions, writes(body))):
            return self.action
        start = st.Assign(self.lost, ex.SetLiteral((), self.lost_type, span=span), span=span)
        end = [] if isinstance(body[-1], st.Return) else [self._presume_none_lost()]
        return replace(self.action, body=(start, *self._instrument_block(body), *end))

    def _presume_none_lost(self) -> st.Stmt:
        """Build `presume(not lost)`.  The IR has no expression statement, so it is assigned."""
        is_valid = builders.compare(builders.size(st.read_variable(self.lost)), "==", 0)
        test = builders.true_or_recompile(is_valid)
        return st.Assign(st.LocalPlace(self.names.fresh("valid"), ty.BOOL), test, span=test.span)

    def _instrument_block(self, body: tuple[st.Stmt, ...]) -> tuple[st.Stmt, ...]:
        """Return a block that keeps `lost` up to date, and tests it before each load or exit."""
        result: list[st.Stmt] = []
        for statement in body:
            # `header` is the part of the statement that is outside its nested blocks.
            match statement:
                case st.If(header, then, otherwise):
                    then = self._instrument_block(then)
                    otherwise = self._instrument_block(otherwise)
                    code = [st.If(header, then, otherwise, span=statement.span)]
                case st.For(iterable=header):
                    code = [replace(statement, body=self._instrument_block(statement.body))]
                case _:
                    header = statement
                    code = [*self._track_writes(statement)]
            if isinstance(statement, st.Return) or self.frames.may_load_reference(header):
                result.append(self._presume_none_lost())
            result += code
        return tuple(result)

    def _update_lost(self, op: ex.SetOp, instances: ex.Expr) -> st.Stmt:
        span = instances.span
        value = ex.SetBinary(op, st.read_variable(self.lost), instances, self.lost_type, span=span)
        return st.Assign(self.lost, value, span=span)

    def _track_writes(self, statement: st.Stmt) -> Iterator[st.Stmt]:
        """Yield a statement that has no block, with the updates of `lost` around it."""
        written = [*writes([statement])]  # its own, and its callees' writes to fields
        writes_process = any(
            access_paths.has_same_root(write.place, self.frames.field) for write in written
        )
        # The keys of a write inside a callee name the callee's locals, which do not exist here.
        is_direct = written == [statement]
        conditions: list[ex.Expr] = []
        for write in written:
            conditions += self.frames.dangling_conditions(write, compares_keys=is_direct)

        if isinstance(statement, st.CallStmt) and (conditions or writes_process):
            # Inlining makes the callee's writes direct.  It fails for a `return` in a loop, and
            # then any key counts as written.
            body = inline_body(statement.call, statement.result, self.names, tail=None)
            if body is not None:
                yield from self._instrument_block(body)
                return
        if conditions:  # They come first, since the write may change the value of its own keys.
            holders = self.frames.instances_where(conditions, statement.span)
            yield self._update_lost(ex.SetOp.UNION, holders)
        yield statement
        replaces_frame = is_direct and writes_process and bool(frame_types(written[0].place.type))
        if replaces_frame:  # The references of the old frame are gone.
            # Only generated code writes a frame.  Its key is a parameter, which the write cannot
            # change, so the key can be evaluated afterwards.
            renewed = self.frames.instance_at(written[0].place, statement.span)
            yield self._update_lost(ex.SetOp.DIFFERENCE, renewed)


class _ProcessFrames:
    """Builds the queries on the frames of one process, and so decides which references may dangle.

    The field of a process holds a dict from the identifiers of its instances to their frames, or
    just one frame.  In the second case, the only instance has the identifier 0.
    """

    def __init__(
        self, keyed: frame_slots.KeyedFrames, process: Field, variable: str, span: Span
    ) -> None:
        """`variable` is an unused name for the `i` of `{i for i in self.p if ...}`."""
        self.keyed = keyed
        self.field = st.FieldPlace(process.name, process.type, span=span)
        self._sole_identifier = builders.integer(0, span)

        stored = st.read_variable(self.field)
        if isinstance(process.type, ty.MapType):
            keys = ex.Keys(stored, ty.IterableType(process.type.key, ordered=False), span=span)
            instance, clause = builders.bind(variable, keys)
            frame = ex.Lookup(stored, instance, process.type.value, span=span)
        else:
            instance, clause = builders.bind(variable, builders.singleton(self._sole_identifier))
            frame = stored
        self._instance = instance  # `i`
        self._for_each_instance = clause  # `for i in self.p`
        self._frame = frame  # `self.p[i]`
        self.set_type = ty.SetType(instance.type, frozen=True)
        """The type of a set of instances."""

    def instances_where(self, conditions: list[ex.Expr], span: Span) -> ex.Expr:
        """Build `{i for i in self.p if any(conditions)}`, given some `dangling_conditions`."""
        clause = replace(self._for_each_instance, conditions=(disjunction(tuple(conditions)),))
        return ex.SetComprehension(self._instance, (clause,), self.set_type, span=span)

    def instance_at(self, frame: st.Place, span: Span) -> ex.Expr:
        """Build the set `{j}` for the frame at `self.p[j]`."""
        identifier = frame.key if isinstance(frame, st.KeyPlace) else self._sole_identifier
        return ex.SetLiteral((identifier,), self.set_type, span=span)

    def may_load_reference(self, code: st.Stmt | ex.Expr) -> bool:
        """Return whether `code` may take a reference from the field of the process.

        That can happen in the middle of an action, as in `self.p[i].throw(...)` or `.local(...)`.
        Such code reads the field, and then copies a whole frame or reads a slot with references.
        A needless "yes" only adds a test.
        """
        nodes = [*walk_with_callees(code)]
        if st.read_variable(self.field) not in nodes:
            return False
        if isinstance(code, st.Assign) and frame_types(code.value.type):
            # A copy of a frame takes its references along.  A constructor saves new ones.
            return not isinstance(code.value, ex.MakeRecord)
        return any(frame_slots.slot_read(node) in self.keyed.paths for node in nodes)

    def dangling_conditions(
        self, write: st.Assign, *, compares_keys: bool = False
    ) -> list[ex.Expr]:
        """Return conditions, one of which holds if `write` invalidates a reference in `self.p[i]`.

        Each says: the process is at this `yield`, this slot of its frame refers to this access
        path and, with `compares_keys`, the saved keys are the written ones.
        """
        span = write.span
        conditions: list[ex.Expr] = []
        for frame_type in frame_types(self.field.type):
            frame = frame_slots.narrowed(self._frame, frame_type)
            for name, slot_type in frame_type.fields:
                saved = ex.Attribute(frame, name, slot_type, span=span)
                for path in self.keyed.paths_of(frame_slots.Slot(frame_type.name, name)):
                    # A local path names another slot of the same frame, and no place in a field.
                    if path.is_local or not may_invalidate(write, self.keyed.place_in(saved, path)):
                        continue
                    reference_type = self.keyed.records[path]
                    tests: list[ex.Expr] = [ex.IsInstance(self._frame, (frame_type,), span=span)]
                    if slot_type != reference_type:  # The slot may hold `None` or another path.
                        tests.append(ex.IsInstance(saved, (reference_type,), span=span))
                    if compares_keys:
                        tests += _key_tests(write, frame_slots.saved_keys(saved, reference_type))
                    conditions.append(builders.conjunction(tests, span))
        return conditions


def may_invalidate(write: st.Assign, place: st.Place) -> bool:
    """Return whether the saved `place` may hold another object, or none, after `write`.

    A saved index is never negative, so it survives an `append`.  `may_rebind` errs towards yes.
    """
    return not _only_appends(write) and access_paths.may_rebind(write, place)


def _only_appends(write: st.Assign) -> bool:
    """Recognise `xs = xs + ys` in place, the IR of `append` and `extend`.  A miss is safe."""
    if not (write.in_place and isinstance(write.value, ex.Concat)):
        return False
    items = write.value.left
    may_drop_items = getattr(items.type, "maxlen", None) is not None  # a bounded deque
    source = access_paths.as_place(items)
    is_same_list = source is not None and access_paths.is_same_place(source, write.place)
    return is_same_list and not may_drop_items


class _WrittenKey(NamedTuple):
    value: ex.Expr
    is_list_index: bool


def _key_tests(write: st.Assign, saved_keys: list[ex.Expr]) -> Iterator[ex.Expr]:
    """Yield conditions that all hold if `write` affects the place with `saved_keys`.

    It is safe to leave a condition out, since that only makes `lost` larger.
    """
    steps = frame_slots.keyed_steps(write.place)
    written = [_WrittenKey(step.key, frame_slots.is_list_item(step)) for step in steps]
    match write.value:
        # `del table[key]` and `table.pop(key, None)` assign the whole dict, but affect one entry.
        # Any other shape counts as a write of every entry.
        case (
            ex.Removed(table, key)
            | ex.Conditional(test=ex.Membership(), then=ex.Removed(table, key))
        ) if write.in_place and isinstance(table.type, ty.MapType):
            written.append(_WrittenKey(key, is_list_index=False))
        case _:
            pass
    # A write to an enclosing container has fewer keys than the saved place.
    for (key, is_list_index), saved in zip(written, saved_keys, strict=False):
        if not is_total(key):  # The test evaluates the key again, so it must not raise or choose.
            continue
        is_same = builders.compare(saved, "==", key)
        if is_list_index:  # A negative index may name any item.
            yield disjunction((is_same, builders.compare(key, "<", 0)))
        else:
            yield is_same
