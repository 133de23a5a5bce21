"""Alias analysis: reject mutation where reference and value semantics would differ.

    head = self.holdback[r]        # an alias of the dict in the field
    self.holdback[r][m] = entry    # mutates that dict
    self.count[r] = len(head)      # CPython: counts the new entry; values: does not

Aliasing is allowed as long as the object is not mutated.  After a mutation, its other aliases must
be dead or rebound before they are read.  Fields are always live, so they must not alias it.

The *precise* analysis also tells the fields of a record apart, and knows more moves.  The coarse
one comes first, because its result decides the IR of the specs that it accepts.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import combinations
from operator import attrgetter
from typing import Final, NamedTuple, TypeAlias

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.dataflow import ForwardAnalysis
from modelcheck.compiler.checks.lazy_generators import (
    check_lazy_loop,
    late_reads,
    lazy_reads,
    sort_key_reads,
)
from modelcheck.compiler.checks.loop_commutativity import distinct_loop_variables
from modelcheck.compiler.checks.points_to import (
    EMPTY_SHAPE,
    ITEM,
    Level,
    Path,
    Region,
    Shape,
    ShapeEnv,
    age_allocations,
    allocated_at,
    container_shape,
    element_shape,
    entry_shape,
    is_repeated_up_to,
    is_within,
    join,
    mark_repeats_across_levels,
    mutable_depth,
    points_to_shape,
    shape_after_store,
    shared_paths,
    target_shape,
)
from modelcheck.compiler.checks.update_patterns import key_path
from modelcheck.compiler.lowering.core.access_paths import (
    as_place,
    has_same_root,
    may_overlap,
    selected_field,
    selector_name,
    source_place,
    steps,
)
from modelcheck.compiler.lowering.core.effects import is_identity_test
from modelcheck.compiler.lowering.core.method_rewrites import DEEP_COPY
from modelcheck.compiler.lowering.primitives.counters import as_live_view
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Call, Expr, FieldRead, Items, Keys, Local
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import return_in_loop
from modelcheck.ir.types import BagType, ListType
from modelcheck.ir.writes import writes
from modelcheck.loader.errors import checks
from modelcheck.loader.errors.expressions import IdentityTest
from modelcheck.passes.effects import may_recurse
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span


class Root(NamedTuple):
    """A heap root: a field, or a local or loop iterator in the call stack `frame`."""

    kind: str
    """`field`, `local`, `loop`, or `captured` for what a variable held when a lazy loop began."""
    name: str
    """As written in the source: `self.log`, `seen`."""
    frame: tuple[int, ...] = ()


@frozen(slots=True)
class Mutation:
    """An in-place mutation through `name`, and the level at which an alias sees it."""

    name: str
    span: Span
    level: int
    keeps_size: bool
    """Whether the alias itself surely keeps its size, as it does if `level` is above 0.

    A root remembers one mutation, and prefers one that may resize it: that changes how often a loop
    runs, even if its targets are never read.
    """


@frozen(slots=True)
class PointsTo:
    """A root's shape, where it was bound, and any later mutation through an alias."""

    shape: Shape
    bound_at: Span
    stale: Mutation | None = None


AliasState: TypeAlias = Mapping[Root, PointsTo]

ALIAS_DIAGNOSTICS = (
    IdentityTest,
    checks.ChangedWhileIterated,
    checks.SharedEntries,
    checks.SharedFields,
    checks.SharedObjectChanged,
    checks.StaleAlias,
)

_LAZY_ARGUMENT_HINT: Final = "a generator reads it while it is being changed"
_SORT_KEY_HINT: Final = "a list is empty while `sort` calls the key"

_PERMUTATIONS: Final = {"heapify", "heappop", "heappush", "heappushpop", "heapreplace", "insort"}
"""The library functions that rearrange the items of a list, and perhaps their second argument."""

_MAX_MOVED_REGIONS: Final = 256
"""A larger move counts as an alias: in a recursion, each one adds regions to every holder."""
_NO_REGIONS: Final = frozenset[Region]()
_RESULT = Root("result", "return")
"""Holds the current helper's return values on the paths that have returned."""


def check_aliasing(
    module: Module, call_graph: CallGraph, *, is_precise: bool = False
) -> tuple[Diagnostic, ...]:
    """Report mutations of aliased objects (MC180 to MC184).

    Cost: each body is analysed once per call path, and to a fixpoint in loops.
    """
    analysis = _AliasAnalysis(call_graph, is_precise=is_precise)
    exit_states: list[AliasState] = []
    entry_state = {
        Root("field", f"self.{field.name}"): PointsTo(
            entry_shape(field.type, f"self.{field.name}", is_precise=is_precise), NO_SPAN
        )
        for field in module.fields
    }
    for function in module.transition_functions():
        end = analysis.analyse_function_body(
            function.body, {} if function is module.init else entry_state
        )
        if end is not None:
            exit_states.append(end)
    for claim in module.claims:
        analysis.analyse_function_body(claim.function.body, entry_state)
    _propagate_mutations(exit_states, analysis.mutations, is_precise=is_precise)
    reported = {_aliased_names(diagnostic) for diagnostic in analysis.diagnostics}
    for end in exit_states:
        at_exit = _check_field_aliases(end, analysis.mutations)
        analysis.diagnostics.extend(
            diagnostic for diagnostic in at_exit if _aliased_names(diagnostic) not in reported
        )
    return tuple(dict.fromkeys(analysis.diagnostics))


def _propagate_mutations(
    exit_states: list[AliasState], mutations: _FieldMutations, *, is_precise: bool
) -> None:
    """Charge a field's mutations to the fields from which a step can hand it the objects."""
    transfers = [
        (root.name, path, region)
        for end in exit_states
        for root, points_to in end.items()
        if root.kind == "field"
        for path, contents in points_to.shape.items()
        for region in contents.objects
        if region.owner and (is_precise or region.owner != root.name)
    ]
    is_changed = True
    while is_changed:
        is_changed = False
        for name, path, region in transfers:
            span = mutations.get(name, {}).get(path)
            if span is not None and region.path not in mutations.setdefault(region.owner, {}):
                mutations[region.owner][region.path] = span
                is_changed = True


def _untouched_iterable(loop: st.For) -> st.Place | None:
    """Return the record field that a loop iterates over, if its body writes no part of it."""
    iterable = loop.iterable
    place = as_place(iterable.operand if isinstance(iterable, Keys | Items) else iterable)
    if place is None or not any(map(selected_field, steps(place))):
        return None
    return None if any(may_overlap(write.place, place) for write in writes(loop.body)) else place


def _aliased_names(diagnostic: Diagnostic) -> frozenset[str]:
    """Return the names that a diagnostic reports as aliases."""
    match diagnostic:
        case checks.SharedObjectChanged(name, other) | checks.SharedFields(name, other):
            return frozenset({name, other})
        case checks.SharedEntries(name):
            return frozenset({name})
        case _:
            return frozenset()


_FieldMutations: TypeAlias = dict[str, dict[Path, Span]]
"""For each field, the levels that some body mutates in place, and where."""


class _AliasAnalysis(ForwardAnalysis[AliasState]):
    def __init__(self, call_graph: CallGraph, *, is_precise: bool) -> None:
        self.is_precise = is_precise
        self.call_graph = call_graph
        self.diagnostics: list[Diagnostic] = []
        self.mutations: _FieldMutations = {}
        self.frame: tuple[int, ...] = ()
        self.keys: dict[Root, tuple[str, ...]] = {}
        """The variables that hold the current key of each loop over a dict or bag."""
        self.untouched: dict[Root, Root] = {}
        """The variable through which a root is not mutated.

        That of a loop over a record's field, if the loop writes only other fields; and that of a
        `captured` root, since `check_lazy_loop` judges the writes to it.
        """
        self.capturing_fields: set[Root] | None = None
        """Within a recursion, the fields in which it stores objects that have another holder."""
        self.is_recursive: dict[int, bool] = {}

    def join(self, left: AliasState, right: AliasState) -> AliasState:
        joined = dict(left)
        for root, points_to in right.items():
            joined[root] = _join_points_to(left[root], points_to) if root in left else points_to
        return joined

    def visit_assign(self, statement: st.Assign, state: AliasState) -> AliasState:
        if statement.in_place:
            self._check_lazy_argument(statement, state)
        match statement.value:
            case Call(function, arguments) if (
                self.is_precise and statement.in_place and function.name in _PERMUTATIONS
            ):
                items, *added = (self._evaluate_shape(argument, state) for argument in arguments)
                shape = container_shape(items, element_shape(items), *added)
            case value:
                shape = self._evaluate_shape(value, state)
        if statement.is_move:
            shape, state = self._move(statement, shape, state)
        return self._store(statement, statement.place, shape, state)

    def _move(
        self, statement: st.Assign, shape: Shape, state: AliasState
    ) -> tuple[Shape, AliasState]:
        """Allocate fresh regions for an object that leaves its container, as if it were new."""
        source = source_place(statement.value)
        root = source and self._place_root(source)
        regions = _all_regions(shape)
        site = (*self.frame, id(statement))
        if root not in state or (self.is_precise and len(regions) > _MAX_MOVED_REGIONS):
            return shape, state
        if self.is_precise:
            moved = {path: _moved_level(level, path, site) for path, level in shape.items()}
        elif _has_repeats(state[root].shape) or _read_only_roots(regions):  # pyright: ignore[reportArgumentType]
            return shape, state
        else:
            # Its origin is forgotten, so the origin must not share it with another field.
            self._record_mutation(regions, statement.span)
            moved = allocated_at(statement.value.type, site, is_precise=False)

        def with_moved(level: Level) -> Level:
            added = (moved[path].objects for path in shared_paths(shape, level.objects))
            return replace(level, objects=level.objects.union(*added))

        return moved, {
            other: points_to
            if other == root or not shared_paths(points_to.shape, regions)
            else replace(points_to, shape={at: with_moved(x) for at, x in points_to.shape.items()})
            for other, points_to in state.items()
        }

    def _record_mutation(self, objects: frozenset[Region], span: Span) -> None:
        for obj in objects:
            self.mutations.setdefault(obj.owner, {}).setdefault(obj.path, span)

    def visit_expr(self, expr: Expr, state: AliasState) -> AliasState:
        self._evaluate_shape(expr, state)
        return state

    def visit_call(self, statement: st.CallStmt, state: AliasState) -> AliasState | None:
        arguments = tuple(
            self._evaluate_shape(argument, state) for argument in statement.call.arguments
        )
        start, helper, span = len(self.diagnostics), statement.call.function, statement.call.span
        after, result = self._analyse_call(statement.call, arguments, state)
        for index, note in enumerate(self.diagnostics[start:], start):
            if type(note) is not checks.SharedObjectChanged or note.line != span.line:
                continue
            is_in_loop = any(root.kind == "loop" for root in state)  # see `inline_body`
            if is_in_loop and (exit_ := return_in_loop(helper.body)):
                cause = checks.HelperNotInlined(helper.name, note.other, exit_.span.line, span=span)
                self.diagnostics[index] = cause
        if after is None or statement.result is None:
            return after
        return self._store(statement, statement.result, result, after)

    def visit_return(self, statement: st.Return, state: AliasState) -> AliasState:
        if statement.value is None:
            return state
        shape = self._evaluate_shape(statement.value, state)
        return {**state, _RESULT: PointsTo(shape, statement.span)}

    def enter_loop(self, loop: st.For, state: AliasState) -> AliasState:
        self.diagnostics += check_lazy_loop(loop, self.call_graph)
        iterable = as_live_view(loop.iterable)
        if (place := _untouched_iterable(replace(loop, iterable=iterable))) is not None:
            self.untouched[self._loop_root(loop)] = self._place_root(place)
        if isinstance(loop.iterable, Keys | Items) or isinstance(loop.iterable.type, BagType):
            self.keys[self._loop_root(loop)] = distinct_loop_variables(loop)
        captured = self._captured_roots(loop)
        self.untouched |= captured
        return {
            **state,
            **{root: state[variable] for root, variable in captured.items() if variable in state},
            self._loop_root(loop): PointsTo(self._evaluate_shape(iterable, state), loop.span),
        }

    def enter_iteration(self, loop: st.For, state: AliasState) -> AliasState:
        points_to = state[self._loop_root(loop)]
        change = points_to.stale
        if change is not None and change.level == 0:
            diagnostic = checks.ChangedWhileIterated(change.name, loop.span.line, span=change.span)
            self.diagnostics.append(diagnostic)
            change = None
        captured = self._captured_roots(loop)
        for root in (*captured.values(), *captured):  # It may have changed through an alias.
            if root in state and (stale := state[root].stale) is not None:
                self._report_stale(root.name, stale, loop.iterable.span)
        element = PointsTo(target_shape(loop, points_to.shape), loop.span, change)
        targets = {self._local_root(name): element for name in loop.targets}
        # What an earlier iteration allocated must not alias what this one allocates there.
        return {
            root: replace(held, shape=age_allocations(held.shape, self.frame))
            for root, held in {**state, **targets}.items()
        }

    def exit_loop(self, loop: st.For, state: AliasState) -> AliasState:
        own = {self._loop_root(loop), *self._captured_roots(loop)}
        return {root: points_to for root, points_to in state.items() if root not in own}

    def _captured_roots(self, loop: st.For) -> dict[Root, Root]:
        """Map a new root for each variable that the loop's generator reads to the variable's root.

        It keeps the original object, which `enumerate` goes on reading if the variable is rebound.
        """
        variables = (self._place_root(read.place) for read in late_reads(loop, self.call_graph))
        return {Root("captured", root.name, (*self.frame, id(loop))): root for root in variables}

    def _local_root(self, name: str) -> Root:
        return Root("local", name, self.frame)

    def _loop_root(self, loop: st.For) -> Root:
        return Root("loop", str(id(loop)), self.frame)

    def _place_root(self, place: st.Place) -> Root:
        root = st.root_place(place)
        if isinstance(root, st.FieldPlace):
            return Root("field", f"self.{root.name}")
        return self._local_root(root.name)

    def _path(self, place: st.Place) -> Path:
        return tuple((self.is_precise and selector_name(key)) or ITEM for key in key_path(place))

    def _store(
        self, statement: st.Assign | st.CallStmt, place: st.Place, shape: Shape, state: AliasState
    ) -> AliasState:
        """Return the state after a value of this shape is stored in `place`."""
        root, keys = self._place_root(place), key_path(place)
        for key in keys:
            self._evaluate_shape(key, state)
        points_to = state.get(root, PointsTo(EMPTY_SHAPE, statement.span))
        path, before = self._path(place), points_to.shape
        if self.capturing_fields is not None and root.kind == "field":
            is_update = isinstance(statement, st.Assign) and statement.in_place
            stored = _all_regions(element_shape(shape) if is_update else shape)
            held = (_all_regions(x.shape) for other, x in state.items() if other != root)
            if _read_only_roots(stored) or any(stored & regions for regions in held):
                self.capturing_fields.add(root)
        if self.is_precise and ITEM not in path:  # a single place, so the update is strong
            before = {at: level for at, level in before.items() if not is_within(at, path)}
        if isinstance(statement, st.Assign) and statement.in_place and mutable_depth(place.type):
            state = self._apply_mutation(root, path, statement.span, state)
            shape = {**shape, (): points_to.shape.get(path, Level())}
            after = shape_after_store(before, path, shape, is_added=False)
        elif keys:
            if points_to.stale is not None:
                self._report_stale(root.name, points_to.stale, st.root_place(place).span)
            added = shape
            if self.is_precise and isinstance(statement, st.Assign) and not may_choose(statement):
                # What the value takes from the place that it overwrites gains no owner.
                added = self._evaluate_shape(statement.value, state, ignored=place)
            state = self._apply_mutation(root, path[:-1], statement.span, state, place)
            after = shape_after_store(before, path, added, is_added=True)
            after = shape_after_store(after, path, shape, is_added=False)
        else:
            return {**state, root: PointsTo(mark_repeats_across_levels(shape), statement.span)}
        after = mark_repeats_across_levels(after)
        gained = _all_regions(shape) - _all_regions(points_to.shape)
        shared = gained and any(
            shared_paths(other.shape, gained) for holder, other in state.items() if holder != root
        )
        is_newly_repeated = _has_repeats(after) and not _has_repeats(points_to.shape)
        bound_at = statement.span if shared or is_newly_repeated else points_to.bound_at
        return {**state, root: PointsTo(after, bound_at, points_to.stale)}

    def _apply_mutation(
        self, root: Root, path: Path, span: Span, state: AliasState, entry: st.Place | None = None
    ) -> AliasState:
        """Return the state after mutating the object that `root` holds at `path`.

        If `entry` is given, only it is stored, which does not invalidate a loop that is currently
        at its key.
        """
        key = entry.key if isinstance(entry, st.KeyPlace) else None
        # Other steps may leave this field aliased, so the mutation is recorded in any case.
        if root.kind == "field":
            self.mutations.setdefault(root.name, {}).setdefault(path, span)
        if root not in state or path not in state[root].shape:
            return state
        points_to = state[root]
        if is_repeated_up_to(points_to.shape, path):
            shared = checks.SharedEntries(root.name, _attributes(path), span.line, span=span)
            self.diagnostics.append(shared)
        objects = points_to.shape[path].objects
        self._record_mutation(objects, span)
        sharing = {
            other: len(paths[0])
            for other, held in state.items()
            if root not in {other, self.untouched.get(other)}
            and (paths := shared_paths(held.shape, objects))
            and not (paths[0] == () and self._is_current_loop_key(other, key))
        }
        others = [(owner, points_to.bound_at) for owner in sorted(_read_only_roots(objects))]
        for other in sharing:
            if other.kind == "field":
                late = points_to.bound_at if root.kind == "local" else state[other].bound_at
                others.append((other.name, max(late, points_to.bound_at)))
        for name, since in others:
            diagnostic = checks.SharedObjectChanged(root.name, name, since.line, span=span)
            self.diagnostics.append(diagnostic)
        if others:  # one diagnostic is enough
            return state
        is_list_item = isinstance(entry, st.KeyPlace) and isinstance(entry.base.type, ListType)
        after = dict(state)
        for other, level in sharing.items():
            new = Mutation(root.name, span, level, keeps_size=level > 0 or is_list_item)
            old = state[other].stale
            if old is None or (old.keeps_size and not new.keeps_size):
                after[other] = replace(state[other], stale=new)
        return after

    def _is_current_loop_key(self, loop: Root, key: Expr | None) -> bool:
        same_frame = loop.frame == self.frame
        return same_frame and isinstance(key, Local) and key.name in self.keys.get(loop, ())

    def _report_stale(self, name: str, stale: Mutation, span: Span) -> None:
        self.diagnostics.append(checks.StaleAlias(name, stale.name, stale.span.line, span=span))

    def _evaluate_shape(
        self, expr: Expr, state: AliasState, ignored: st.Place | None = None
    ) -> Shape:
        """Return the shape of `expr`, and report reads of stale aliases in it."""

        def local_shape(read: Local) -> Shape:
            points_to = state.get(self._local_root(read.name))
            if points_to is None:
                return EMPTY_SHAPE
            if points_to.stale is not None:
                self._report_stale(read.name, points_to.stale, read.span)
            return points_to.shape

        def field_shape(read: FieldRead) -> Shape:
            if read.old:
                return entry_shape(read.type, f"old(self).{read.name}", is_precise=self.is_precise)
            root = Root("field", f"self.{read.name}")
            return _shape_of(root, state)

        def call_shape(call: Call, arguments: tuple[Shape, ...]) -> Shape:
            return self._analyse_call(call, arguments, state, in_expression=True)[1]

        env = ShapeEnv(
            self.frame, field_shape, local_shape, call_shape, {}, self.is_precise, ignored
        )
        return points_to_shape(expr, env)

    def _analyse_call(
        self,
        call: Call,
        arguments: tuple[Shape, ...],
        state: AliasState,
        *,
        in_expression: bool = False,
    ) -> tuple[AliasState | None, Shape]:
        """Return the state after a call, and the shape of its result.

        Inside an expression, a callee that mutates an argument through an alias is reported.
        """
        if call.function.name == DEEP_COPY:
            self._require_unshared_parts(arguments[0], call.span)
        if is_identity_test(call):
            self._check_identity_test(call, *arguments[:2])
        outer = self.frame
        self.frame = (*outer, id(call))
        names = (self._local_root(parameter.name) for parameter in call.function.parameters)
        parameters = {
            root: PointsTo(shape, call.span) for root, shape in zip(names, arguments, strict=True)
        }
        start = _switch_to_pre_state(state) if call.old else state
        end = self._analyse_callee(call.function, parameters, start)
        self.frame = outer
        if end is None:
            return None, EMPTY_SHAPE
        shared = parameters if in_expression else ()
        for root in shared:
            change = end[root].stale
            if change is not None:
                since = end.get(root._replace(name=change.name), end[root]).bound_at
                self.diagnostics.append(
                    checks.SharedObjectChanged(change.name, root.name, since.line, span=change.span)
                )
        result = _shape_of(_RESULT, end)
        inner = len(outer) + 1
        caller_state = {
            root: points_to
            for root, points_to in end.items()
            if root != _RESULT and root.frame[:inner] != (*outer, id(call))
        }
        return caller_state, result

    def _analyse_callee(
        self, function: st.Function, parameters: AliasState, state: AliasState
    ) -> AliasState | None:
        """Return the state at the end of a helper.

        CPython may recurse deeper than the IR, and each level may pass an object on.  So in a
        recursion, every parameter and capturing field may hold the objects of all of them.
        """
        state = {**state, **parameters}
        if not self._calls_itself(function):
            return self.analyse_function_body(function.body, state)
        outer = self.capturing_fields
        self.capturing_fields = fields = set[Root]() if outer is None else outer
        while True:
            count = len(fields)
            end = self.analyse_function_body(function.body, _pool(state, {*parameters, *fields}))
            if len(fields) == count:
                self.capturing_fields = outer
                return None if end is None else _pool(end, fields)

    def _calls_itself(self, function: st.Function) -> bool:
        if id(function) not in self.is_recursive:
            callees = (x for x in self.call_graph.reachable(function) if x is not function)
            has_namesake = any(callee.name == function.name for callee in callees)
            self.is_recursive[id(function)] = has_namesake and may_recurse(function)
        return self.is_recursive[id(function)]

    def _check_identity_test(self, test: Call, *shapes: Shape) -> None:
        """Check that the operands of `is` are one object only if they are in one place."""
        first, second, *answer = map(as_place, test.arguments)
        left, right = (shape.get((), Level()) for shape in shapes)
        objects = left.objects | right.objects
        self._record_mutation(objects, test.span)  # so no step may leave them shared
        is_shared = left.repeated or right.repeated or _read_only_roots(objects)
        is_one_tree = first and second and has_same_root(first, second)
        if not answer or is_shared or (left.objects & right.objects and not is_one_tree):
            self.diagnostics.append(IdentityTest(span=test.span))

    def _require_unshared_parts(self, shape: Shape, span: Span) -> None:
        """Treat the operand of a deep copy as mutated: CPython's copy would keep any sharing."""
        if _has_repeats(mark_repeats_across_levels(shape)):
            self.diagnostics.append(checks.SharedEntries("the original", span=span))
        for region in _all_regions(element_shape(shape)):
            owner = region.owner.replace("old(self)", "self")
            self.mutations.setdefault(owner, {}).setdefault(region.path, span)

    def _check_lazy_argument(self, statement: st.Assign, state: AliasState) -> None:
        """Report a generator or a sort key that reads the collection which its method changes."""
        place = statement.place
        root, path = self._place_root(place), self._path(place)
        shape = _shape_of(root, state)
        objects = shape.get(path, Level()).objects
        hints = {
            **dict.fromkeys(lazy_reads(statement, self.call_graph), _LAZY_ARGUMENT_HINT),
            **dict.fromkeys(sort_key_reads(statement, self.call_graph), _SORT_KEY_HINT),
        }
        for read, hint in hints.items():
            other = self._place_root(read)
            is_alias = other in state and shared_paths(state[other].shape, objects)
            if may_overlap(read, place) if other == root else is_alias:
                span = statement.span
                self.diagnostics.append(
                    checks.ChangedWhileIterated(root.name, span.line, hint, span=span)
                )


def _pool(state: AliasState, roots: set[Root]) -> AliasState:
    """Return the state in which each of `roots` may hold, at any level, the objects of them all."""
    holders = {root: held for root, held in state.items() if root in roots}
    objects = _NO_REGIONS.union(*(_all_regions(held.shape) for held in holders.values()))
    pooled = {
        root: replace(held, shape={path: Level(objects, bool(path)) for path in held.shape})
        for root, held in holders.items()
    }
    return {**state, **pooled}


def _join_points_to(left: PointsTo, right: PointsTo) -> PointsTo:
    if left is right:  # most variables are the same on both paths
        return left
    stale = [mutation for mutation in (left.stale, right.stale) if mutation is not None]
    return PointsTo(
        join(left.shape, right.shape),
        max(left.bound_at, right.bound_at),
        min(stale, key=attrgetter("keeps_size", "span", "name"), default=None),
    )


def _moved_level(level: Level, path: Path, site: tuple[int, ...]) -> Level:
    """Return new regions for unshared objects.  A mutation is still charged to their origin."""
    if level.repeated or _read_only_roots(level.objects):
        return level
    origins = ((obj.owner, obj.path if obj.owner else path) for obj in level.objects)
    return Level(frozenset(Region(*origin, site, recent=True) for origin in origins))


def _has_repeats(shape: Shape) -> bool:
    return any(level.repeated for level in shape.values())


def _all_regions(shape: Shape) -> frozenset[Region]:
    return _NO_REGIONS.union(*(level.objects for level in shape.values()))


def _read_only_roots(objects: frozenset[Region]) -> set[str]:
    """Return the constants and pre-state fields that own one of the objects."""
    return {obj.owner for obj in objects if obj.owner and not obj.owner.startswith("self.")}


def _switch_to_pre_state(state: AliasState) -> AliasState:
    """Return the entry state for a helper that is called on the pre-state."""
    return {
        root: replace(points_to, shape=_pre_state_shape(root.name, points_to.shape))
        if root.kind == "field"
        else points_to
        for root, points_to in state.items()
    }


def _pre_state_shape(name: str, shape: Shape) -> Shape:
    owner = f"old({name.split('.', maxsplit=1)[0]}).{name.split('.')[1]}"
    return {path: Level(frozenset({Region(owner, path)})) for path in shape}


def _check_field_aliases(end: AliasState, mutations: _FieldMutations) -> Iterator[Diagnostic]:
    """Report fields that alias at the end of a step, if some body mutates the object."""
    fields = {root: points_to for root, points_to in end.items() if root.kind == "field"}
    for root, points_to in fields.items():
        span, is_reported = points_to.bound_at, False
        for path, contents in points_to.shape.items():
            if (mutated := _mutation_at_or_below(mutations, root, path)) is None:
                continue
            if contents.repeated and not is_reported:
                is_reported = True
                yield checks.SharedEntries(root.name, _attributes(path), mutated.line, span=span)
            for owner in sorted(_read_only_roots(contents.objects)):
                yield checks.SharedFields(root.name, owner, mutated.line, span=span)
    for first, second in _sharing_pairs(fields):
        one, other = fields[first], fields[second]
        pairs = (
            (path, other_path)
            for path, contents in one.shape.items()
            for other_path in shared_paths(other.shape, contents.objects)
        )
        for path, other_path in pairs:
            mutated = _mutation_at_or_below(mutations, first, path)
            if mutated := mutated or _mutation_at_or_below(mutations, second, other_path):
                late, early = (first, second) if one.bound_at > other.bound_at else (second, first)
                span = fields[late].bound_at
                yield checks.SharedFields(late.name, early.name, mutated.line, span=span)
                break


def _attributes(path: Path) -> str:
    """Return the words that name the last attribute on a path, without the prefix of a frame."""
    names = [name.rpartition("__")[2] for name in path if name.isidentifier()]
    return f", in `{names[-1]}`" if names else ""


def _sharing_pairs(fields: Mapping[Root, PointsTo]) -> list[tuple[Root, Root]]:
    """Return the pairs of fields that may have an object in common, in the order of `fields`."""
    roots = [*fields]
    holders: dict[Region, list[int]] = {}
    for index, points_to in enumerate(fields.values()):
        for region in _all_regions(points_to.shape):
            holders.setdefault(region, []).append(index)
    pairs = {pair for indexes in holders.values() for pair in combinations(indexes, 2)}
    return [(roots[first], roots[second]) for first, second in sorted(pairs)]


def _mutation_at_or_below(mutations: _FieldMutations, root: Root, path: Path) -> Span | None:
    """Return the location of a mutation of a field at `path` or deeper, if there is one."""
    changed = sorted(mutations.get(root.name, {}).items())
    return next((span for inner, span in changed if is_within(inner, path)), None)


def _shape_of(root: Root, state: AliasState) -> Shape:
    return state[root].shape if root in state else EMPTY_SHAPE
