"""Run the jobs of a hunt in compiled code, on several threads, as if one after the other.

Workers run ahead of the lowest unfinished job, but their tallies are added in order.  The layout
affects a job, through the hashes of states.  So it is widened only for the lowest job, which then
runs again with all later ones, and each job sees the layout that a single worker would give it.

The spec's Python code runs only on the calling thread, where Ctrl-C and the watchdog can reach it.
A kernel that has a question waits for the answer.
"""

from __future__ import annotations

import ctypes
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from queue import Empty, SimpleQueue
from random import Random
from threading import get_ident
from typing import TYPE_CHECKING, Final

from modelcheck.engines.hunt import jobs
from modelcheck.engines.hunt.jobs import Job, Path, Tally, Targets
from modelcheck.engines.model import ModelState, Transition
from modelcheck.engines.native.abi import hunt_structs
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.hunt_structs import EntryField, JobField, NodeField, Question
from modelcheck.engines.native.abi.kernel_structs import MASK_BITS
from modelcheck.engines.native.abi.monitor import FACT_WORDS, monitored_claims
from modelcheck.engines.native.capacities.widening import Capacities, LayoutOverflow
from modelcheck.engines.native.jit.compiler import Future, Tier
from modelcheck.engines.native.jit.tiered_compilation import SharedCode, compile_spec, load_hunt
from modelcheck.engines.native.search.memory import max_budget_bytes
from modelcheck.engines.native.search.python_fallback import SlowPathLog
from modelcheck.engines.native.search.state_store import WORD_BYTES, U64Array
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP
from modelcheck.host.watchdog import POLL_INTERVAL_S
from modelcheck.ir.claims import ClaimKind
from modelcheck.passes.liveness_to_safety import obligations
from modelcheck.runner.drivers.native_simulation import NativeStepper
from modelcheck.runner.hunt.stuttering import FairStuttering
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from modelcheck.engines.native.abi.state_layout import Layout
    from modelcheck.engines.options import EngineOptions
    from modelcheck.engines.python.loaded_spec import Program
    from modelcheck.results.slowdown import Slowdown
    from modelcheck.semantics.trace import State

_NODE_WORDS: Final = 1 << 20
_MIN_NODES: Final = 256
_FILTER_WORDS: Final = 1 << 17
_MIN_FILTER_WORDS: Final = 1 << 12
"""These bound the memory of a worker to about 10 MiB, unless it meets very many successors."""
_MAX_SUCCESSORS: Final = 1 << 16
_BUFFER_WORDS: Final = 1 << 20
"""Of a state with more successors, or with more words in them, a job sees only the first."""
_MAX_INITIAL_STATES: Final = 1 << 24
_INITIAL_WORDS: Final = 1 << 17
"""A hunt enumerates that many initial states, and keeps a random sample of this size."""

_MIN_ARCHIVE_BUDGET: Final = 1 << 15
_SUSPECT_INTERVAL: Final = 1 << 16
"""After a path that violates no temporal claim, a job generates this much before it asks again."""
_REFINED_INITIAL_STATES: Final = 1000
"""Compiled code does not compare initial states with an abstract spec, so Python does for these."""
_NEVER: Final = (1 << MASK_BITS) - 1
_ASK: Final = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_uint64, ctypes.c_uint64)


class NativeJobs:
    """Runs the jobs of one hunt, on a spec that it compiles or whose code it borrows."""

    engine = "native"
    strategies: Sequence[jobs.Strategy] = tuple(jobs.Strategy)
    first_budget, max_budget = 1 << 12, 1 << 22

    def __init__(
        self,
        program: Program,
        names: frozenset[str] | None,
        temporal: frozenset[str],
        native: EngineOptions,
        shared: SharedCode | None = None,
    ) -> None:
        """Compile the spec for the claims in `names`, of which `temporal` are the temporal ones.

        With the `shared` code of a search, compile nothing until `follow` allows it; a walk then
        ends at a value that does not fit.
        Raises: `Unsupported` if the spec cannot be compiled, or an initial state is an error.
        """
        self.model, self.workers = spec_model(program), native.threads
        self._log = SlowPathLog()
        self._may_compile = shared is None
        self._names, self._temporal, self._native = names, temporal, native
        self._capacities: Capacities | None = None
        self._can_widen = True
        self._hunt = load_hunt(native.cache)
        self.stuttering = FairStuttering(self.model.system, temporal)
        with self.model.activate():
            self._spec = self._compile() if shared is None else self._load(shared)

    @property
    def slowdowns(self) -> tuple[Slowdown, ...]:
        return self._log.slowdowns

    @property
    def has_all_initial_states(self) -> bool:
        return self._spec.has_all_initial_states

    def follow(self, shared: SharedCode | None, *, may_compile: bool) -> None:
        """Switch to the search's newer code, unless the hunt has its own by now."""
        self._may_compile |= may_compile
        if self._capacities is None and shared is not None and shared is not self._spec.shared:
            with self.model.activate():
                self._spec = self._load(shared)

    def _load(self, shared: SharedCode) -> _LoadedSpec:
        log = self._log if self._may_compile else None  # Finding the cause of a bailout compiles.
        system = self.model.system
        stepper = NativeStepper(system, self._names, self._native, shared.module, log, shared.code)
        return _LoadedSpec(self, shared, stepper, self._names, self._temporal)

    def _compile(
        self, overflow: LayoutOverflow | None = None, state: State | None = None
    ) -> _LoadedSpec:
        """Compile the spec, with room for an overflow and for what may follow its `state`."""
        program, native = self.model.system.program, self._native
        self._capacities = capacities = self._capacities or Capacities(program)
        monitored = monitored_claims(program.module, TRIVIAL_GROUP, self._temporal)
        while True:
            if overflow is not None:
                capacities.widen(overflow, () if state is None else [state])
            module, max_bytes = capacities.module, max_budget_bytes(None)
            code = compile_spec(
                module,
                TRIVIAL_GROUP,
                native.cache,
                max_bytes,
                native.opt_level,
                monitored=monitored,
                has_labels=True,
            )
            code.kernel.skip_claims(code.bits.masks(self._names).unselected)
            try:
                spec = self._load(SharedCode(program.module, module, code, monitored))
            except LayoutOverflow as in_initial_state:
                overflow = in_initial_state
            else:
                if code.compile_optimised is not None:
                    spec.next_tier = Tier(code.tier_up_after_s, code.compile_optimised)
                return spec

    def run(
        self, todo: Iterable[Job], targets: Targets, total: Tally, poll: Callable[[], None]
    ) -> int:
        """Run the jobs up to the first that finds a goal; return how many came before that.

        Their tallies are added to `total`, in order.  If `poll`, which is called often, raises, so
        are those of the unfinished jobs.
        """
        todo, finished = iter(todo), 0
        repeated, active = deque[Job](), deque[_Run]()
        events = SimpleQueue[Callable[[], None]]()
        with self.model.activate():
            try:
                if self._spec.check_initial_states(targets, total):
                    return 0
                while True:
                    while sum(not run.is_over for run in active) < self.workers:
                        # No job above one with a goal or an overflow can count.
                        if any(run.is_cut_short for run in active):
                            break
                        job = repeated.popleft() if repeated else next(todo, None)
                        if job is None:
                            break
                        active.append(self._start(job, targets, events))
                    if not active:
                        return finished
                    poll()
                    with suppress(Empty):
                        events.get(timeout=POLL_INTERVAL_S)()
                    while active and active[0].is_over:
                        if active[0].overflow is not None:
                            repeated.extendleft(run.job for run in reversed(active))
                            self._widen(active)
                            break
                        tally = active.popleft().tally
                        total.add(tally)
                        if tally.has_goal:
                            return finished
                        finished, targets = finished + 1, targets.without(tally.findings)
            except BaseException:
                for run in active:  # A violation in a later job is better than none.
                    total.add(run.counted())
                raise
            finally:
                for run in active:
                    run.halt()

    def _start(self, job: Job, targets: Targets, events: SimpleQueue[Callable[[], None]]) -> _Run:
        spec = self._spec
        if spec.next_tier is not None and spec.cpu_seconds > spec.next_tier.after_s:
            spec.kernel = Future(spec.next_tier.compile).result()
            spec.kernel.skip_claims(spec.masks.unselected)
            spec.next_tier = spec.kernel.next_tier
            spec.addresses = spec.function_addresses()
        run = _Run(spec, job, targets, widens=self._may_compile and self._can_widen)
        run.start(self._hunt, events)
        return run

    def _widen(self, active: deque[_Run]) -> None:
        """Abandon the active jobs, and make room for the overflow of the first."""
        first = active[0]
        while active:
            active.pop().halt()
        try:
            self._spec = self._compile(first.overflow, first.overflow_state)
        except Unsupported:  # No layout holds the value, so walks end before it.
            self._can_widen = False


class _LoadedSpec:
    """The code of one layout, and the tables that all its jobs read."""

    def __init__(
        self,
        owner: NativeJobs,
        shared: SharedCode,
        stepper: NativeStepper,
        names: frozenset[str] | None,
        temporal: frozenset[str],
    ) -> None:
        """Read the initial states.  Raises: `LayoutOverflow` or `Unsupported`, for one of them."""
        code, module = shared.code, shared.module
        self.model, self.stuttering = owner.model, owner.stuttering
        self.shared, self.stepper, self.kernel = shared, stepper, code.kernel
        self.bits, self.masks, self.words = code.bits, code.bits.masks(names), code.layout.words
        self.temporal = temporal
        self.obligations = [part.claim.name for part in obligations(module, shared.monitored)]
        self.next_tier: Tier | None = None
        self.cpu_seconds = 0.0
        self.addresses = self.function_addresses()
        self.idle_memory: list[_Memory] = []
        self.initial_states = stepper.enumerate_initial_states()
        self._read_initial_states()
        self._refines = any(names is None or x.name in names for x in module.refinements)
        may_be_fair = (
            bool(action.fair or (module.fair and not action.fault)) for action in module.actions
        )
        fairness = [
            hunt_structs.FAIR if is_fair else hunt_structs.MAYBE_FAIR if maybe else 0
            for is_fair, maybe in zip(self.stuttering.is_fair, may_be_fair, strict=True)
        ]
        self._tables = {
            JobField.INITIAL: (ctypes.c_char * len(self._initial)).from_buffer(self._initial),
            JobField.FAIRNESS: (ctypes.c_uint64 * len(fairness))(*fairness),
            JobField.SLOTS: (ctypes.c_uint64 * len(slots := _slot_table(code.layout)))(*slots),
        }
        self.constants = {
            **{name: ctypes.addressof(table) for name, table in self._tables.items()},
            JobField.WORDS: self.words,
            JobField.ACTION_COUNT: len(module.actions),
            JobField.INITIAL_COUNT: len(self._initial) // (self.words * WORD_BYTES),
            JobField.SLOT_COUNT: len(slots) // len(hunt_structs.SlotField),
            JobField.EXCLUDED_MASK: self.masks.excluded,
            JobField.EXCLUDED_STEP_MASK: stepper.step_constraint_mask,
            JobField.FINAL_MASK: self.masks.final,
        }

    def _read_initial_states(self) -> None:
        """Enumerate the initial states, and again for a sample if they are too many to keep."""
        size, kept = self.words * WORD_BYTES, max(_MIN_NODES, _INITIAL_WORDS // self.words)
        count, self._initial, self.has_all_initial_states = 0, bytearray(), True
        for batch in self.initial_states.batches():
            if count < kept:
                self._initial += batch
            count += len(batch) // size
            is_slow = self.initial_states.fallback_reason is not None
            if count >= (jobs.MAX_INTERPRETED_INITIAL_STATES if is_slow else _MAX_INITIAL_STATES):
                self.has_all_initial_states = False
                break
        self.initial_indexes: Sequence[int] = range(count)
        if len(self._initial) < count * size:
            self.initial_indexes = sorted(Random(0).sample(range(count), kept))  # noqa: S311
            self._initial = _select_states(
                self.initial_states.batches(), size, self.initial_indexes
            )
            self.has_all_initial_states = False

    def function_addresses(self) -> dict[JobField, int]:
        """Return the spec's functions.  LLVM is asked on another thread, as in `compile_spec`."""
        names = [name for name in JobField if name < JobField.ASK]
        address_of = self.kernel.engine.get_function_address
        return Future(lambda: {name: address_of(name.name.lower()) for name in names}).result()

    def claim_masks(self, targets: Targets) -> dict[JobField, int]:
        """Return the masks that make a kernel ask about the bits of these targets."""
        masks = self.bits.masks(targets.names)
        states, steps = masks.violations, masks.steps
        for name in targets.names:  # for the covers
            state_bit, step_bit = self.bits.named(name)
            states, steps = states | state_bit, steps | step_bit
        return {JobField.STATE_MASK: states, JobField.STEP_MASK: steps}

    def question_fields(self, targets: Targets) -> dict[JobField, int]:
        """Return the fields that make a kernel ask about the targets, and about nothing else."""
        names = targets.names
        stuck = (1 << bit for bit, name in enumerate(self.obligations) if name in names)
        is_sampled = bool((self.temporal & names).difference(self.obligations))
        return self.claim_masks(targets) | {
            JobField.STUCK_MASK: sum(stuck),
            JobField.NEXT_SAMPLE: 0 if is_sampled else _NEVER,
            JobField.CHECKS_DEAD_ENDS: ClaimKind.DEADLOCK.value in names,
        }

    def check_initial_states(self, targets: Targets, total: Tally) -> bool:
        """Check the refinements in the first initial states; return whether a goal is found."""
        if self._refines:
            claims, tally = self.model.claims(frozenset(targets.names)), Tally()
            indexes = self.initial_indexes[:_REFINED_INITIAL_STATES]
            for transition in [*self.initial_states.transitions_at(indexes)]:
                path = jobs.KnownPath(self.model, [transition])
                targets.record(claims.check_initial_state(transition.target), path, tally)
            total.add(tally)
            self._refines = tally.has_goal
        return self._refines


def _select_states(batches: Iterator[bytes], size: int, indexes: Sequence[int]) -> bytearray:
    """Concatenate the states, of `size` bytes each, that have these ascending indexes."""
    selected, batch, first = bytearray(), b"", 0
    for index in indexes:
        while (offset := (index - first) * size) >= len(batch):
            first, batch = first + len(batch) // size, next(batches)
        selected += batch[offset : offset + size]
    return selected


def _slot_table(layout: Layout) -> list[int]:
    """Return the `SlotField`s of each field.  A state without bits counts as one field."""
    table: list[int] = []
    spans = [(slot.offset, slot.offset + slot.width - 1) for slot in layout.slots if slot.width]
    for first, last in spans or [(0, 0)]:
        low, high = _NEVER << first % MASK_BITS & _NEVER, (2 << last % MASK_BITS) - 1
        table += first // MASK_BITS, last // MASK_BITS, low, high
    return table


class _Memory:
    """The arrays of one worker.  A page takes memory only once it is written."""

    def __init__(self, spec: _LoadedSpec) -> None:
        words, actions = spec.words, spec.constants[JobField.ACTION_COUNT] + 1
        self.node_count = max(_MIN_NODES, _NODE_WORDS // (words + NodeField.STATE))
        self.min_filter_words = max(
            _MIN_FILTER_WORDS, spec.constants[JobField.SLOT_COUNT] * len(EntryField)
        )
        self.capacity = max(_MIN_NODES, min(_MAX_SUCCESSORS, _BUFFER_WORDS // words))
        self.arrays = {
            JobField.NODES: U64Array((self.node_count + 1) * (words + NodeField.STATE)),
            JobField.FILTER: U64Array(max(_FILTER_WORDS, self.min_filter_words)),
            JobField.SCORES: U64Array(actions),
            JobField.FACTS: U64Array(FACT_WORDS),
            JobField.SUCCESSORS: U64Array(self.capacity * words),
            JobField.ACTIONS: U64Array(self.capacity),
            JobField.LABELS: U64Array(self.capacity),
            JobField.MOVES: U64Array(self.capacity),
        }

    def fields(self) -> dict[JobField, int]:
        addresses = {name: array.address for name, array in self.arrays.items()}
        return addresses | {JobField.CAPACITY: self.capacity, JobField.NODE_COUNT: self.node_count}


class _Run:
    """A job on a thread, and the answers to its kernel's questions."""

    def __init__(self, spec: _LoadedSpec, job: Job, targets: Targets, *, widens: bool) -> None:
        self.job, self.tally, self.is_over = job, Tally(), False
        self.overflow: LayoutOverflow | None = None
        self.overflow_state: State | None = None
        self._spec, self._targets, self._widens = spec, targets, widens
        self._kernel = spec.kernel  # It owns the code, which must outlive the thread.
        self._memory = memory = spec.idle_memory.pop() if spec.idle_memory else _Memory(spec)
        self._answers = SimpleQueue[int]()
        self._action_counts = U64Array(spec.constants[JobField.ACTION_COUNT] + 1)
        self._bit_counts = U64Array(2 * MASK_BITS)
        self._draws = U64Array(hunt_structs.DRAW_COUNT)
        self._fields = U64Array(len(JobField))
        filter_words = max(memory.min_filter_words, min(_FILTER_WORDS, job.budget // 4))
        is_sizes = job.strategy is jobs.Strategy.SIZES
        tables = hunt_structs.SIZE_TABLES if is_sizes else spec.constants[JobField.SLOT_COUNT]
        # A level costs its width times the branching factor, and all levels stay in memory.
        widest = min(job.budget >> 9, memory.node_count // min(job.max_depth + 1, 100))
        own = {
            JobField.STRATEGY: job.strategy,
            JobField.BUDGET: job.budget,
            JobField.MAX_DEPTH: job.max_depth,
            JobField.RANDOM: job.seed,
            JobField.BEAM_WIDTH: max(1, widest >> job.seed % 3),
            JobField.FILTER_WORDS: filter_words,
            JobField.ARCHIVE_BUDGET: max(_MIN_ARCHIVE_BUDGET, job.budget >> job.seed % 5),
            JobField.TABLE_COUNT: tables,
            JobField.ENTRIES_PER_TABLE: filter_words // len(EntryField) // tables,
            JobField.DRAWS: self._draws.address,
            JobField.ACTION_COUNTS: self._action_counts.address,
            JobField.BIT_COUNTS: self._bit_counts.address,
        }
        self._set(spec.constants | spec.addresses | spec.question_fields(targets) | own)
        self._set(memory.fields())
        if job.strategy not in {jobs.Strategy.DELAYS, jobs.Strategy.SIZES}:
            self._fields[JobField.EXPAND_LABELLED] = 0  # Labels take time.

    def _set(self, values: dict[JobField, int]) -> None:
        for name, value in values.items():
            self._fields[name] = value

    @property
    def is_cut_short(self) -> bool:
        return self.tally.has_goal or self.overflow is not None

    def start(self, hunt: Callable[[int], int], events: SimpleQueue[Callable[[], None]]) -> None:
        """Start the kernel.  The caller must run each call that appears in `events`."""
        caller = get_ident()

        def ask(question: int, node: int) -> int:
            if self._fields[JobField.HALT]:
                return 0
            if get_ident() == caller:  # No thread could be started.
                return self._answer(Question(question), node)
            events.put(lambda: self._answers.put(self._answer(Question(question), node)))
            return self._answers.get()

        def work() -> None:
            callback, began = _ASK(ask), time.thread_time()
            self._fields[JobField.ASK] = ctypes.cast(callback, ctypes.c_void_p).value or 0
            hunt(self._fields.address)
            events.put(partial(self._finish, time.thread_time() - began))

        if (future := Future(work)).wait(0):
            future.result()

    def halt(self) -> None:
        """End the job soon, also if it waits for an answer."""
        self._fields[JobField.HALT] = 1
        self._answers.put(0)

    def _finish(self, cpu_seconds: float) -> None:
        self.tally, self.is_over = self.counted(), True
        self._spec.cpu_seconds += cpu_seconds
        self._spec.idle_memory.append(self._memory)

    def counted(self) -> Tally:
        """Return the tally, with the kernel's counts so far."""
        if self.is_over:
            return self.tally
        fields, bits = self._fields, self._spec.bits
        successors = fields[JobField.GENERATED] - fields[JobField.OVERHEAD]
        tally = Tally(successors, fields[JobField.DEEPEST], has_goal=self.tally.has_goal)
        for action in range(fields[JobField.ACTION_COUNT]):
            tally.actions[action] = self._action_counts[action]
        for bit, claim in (*enumerate(bits.states), *enumerate(bits.steps, MASK_BITS)):
            if claim.kind is ClaimKind.COVER:
                tally.covers[claim.name] = self._bit_counts[bit]
        tally.add(self.tally)
        return tally

    def _answer(self, question: Question, node: int) -> int:
        if self._fields[JobField.HALT]:
            return 0
        path, answer = _NodePath(self._spec, self._memory.arrays[JobField.NODES], node), 0
        try:
            answer = self._examine(question, path)
        except LayoutOverflow as overflow:
            if self._widens:
                self.overflow = overflow.with_traceback(None)
                self.overflow_state = self._spec.model.system.instances.to_values(path.states()[-1])
        if self.is_cut_short:
            self._fields[JobField.HALT] = 1
        return answer

    def _examine(self, question: Question, path: _NodePath) -> int:
        stepper, record = (
            self._spec.stepper,
            partial(self._targets.record, path=path, tally=self.tally),
        )
        state = path.packed(path.node)
        match question:
            case Question.SUCCESSORS:
                return self._expand(state, path)
            case Question.CLAIMS:
                parent = path.field(path.node, NodeField.PARENT)
                before = None if parent == hunt_structs.NO_PARENT else path.packed(parent)
                hits, is_excluded = stepper.check_step(before, state)
                record(hits)
                self._set(self._spec.claim_masks(self._targets.without(self.tally.findings)))
                return int(not is_excluded)
            case Question.DEAD_END:
                record(stepper.check_deadlock(state))
            case Question.STUCK | Question.SAMPLE:
                pause = JobField.NEXT_STUCK if question is Question.STUCK else JobField.NEXT_SAMPLE
                self._fields[pause] = self._fields[JobField.GENERATED] + _SUSPECT_INTERVAL
                record(self._spec.stuttering.hits(path.states()))
        return 0

    def _expand(self, state: bytes, path: _NodePath) -> int:
        """Put the successors that the Python engine finds in the buffers; return their number."""
        memory = self._memory
        successors = self._spec.stepper.successors(state)
        for counter in (JobField.GENERATED, JobField.OVERHEAD):
            self._fields[counter] += len(successors) * hunt_structs.SLOW_PATH_COST
        completed = [(action, after) for action, after in successors if isinstance(after, bytes)]
        if not successors:
            self._targets.record(self._spec.stepper.check_deadlock(state), path, self.tally)
        elif len(completed) < len(successors):
            self._targets.record([jobs.FAILED_STEP], path, self.tally)
        del completed[memory.capacity :]
        data = b"".join(after for _, after in completed)
        ids = (ctypes.c_uint16 * len(completed))(*(action for action, _ in completed))
        ctypes.memmove(memory.arrays[JobField.SUCCESSORS].address, data, len(data))
        ctypes.memmove(memory.arrays[JobField.ACTIONS].address, ids, ctypes.sizeof(ids))
        ctypes.memset(memory.arrays[JobField.LABELS].address, 0, len(completed) * WORD_BYTES)
        return len(completed)


class _NodePath(Path):
    """The path to a node of a kernel that is waiting."""

    def __init__(self, spec: _LoadedSpec, nodes: U64Array, node: int) -> None:
        self.model, self.node = spec.model, node
        self._spec, self._nodes, self._stride = spec, nodes, spec.words + NodeField.STATE

    def field(self, node: int, name: NodeField) -> int:
        return self._nodes[node * self._stride + name]

    def packed(self, node: int) -> bytes:
        address = self._nodes.address + (node * self._stride + NodeField.STATE) * WORD_BYTES
        return ctypes.string_at(address, self._spec.words * WORD_BYTES)

    def _ancestry(self) -> list[int]:
        nodes = [self.node]
        while (parent := self.field(nodes[-1], NodeField.PARENT)) != hunt_structs.NO_PARENT:
            nodes.append(parent)
        return nodes[::-1]

    def states(self) -> Sequence[ModelState]:
        return [self._spec.stepper.to_interned(self.packed(node)) for node in self._ancestry()]

    def transitions(self) -> Sequence[Transition]:
        """Have the class take each step.  Raises: `InternalError` if it cannot."""
        index, *actions = (self.field(node, NodeField.ACTION) for node in self._ancestry())
        path = [*self._spec.initial_states.transitions_at([self._spec.initial_indexes[index]])]
        for action, state in zip(actions, self.states()[1:], strict=True):
            steps = self.model.action_successors(action, path[-1].target)
            step = next((step for step in steps if step.target == state), None)
            if step is None:
                message = f"CPython does not take step {len(path)} of a hunt's trace"
                raise InternalError(message)
            path.append(step)
        return path
