"""Choose the steps to compare: a transition tour, or tree paths, random walks and witnesses.

A transition tour takes every transition of a graph.  This one is greedy, since a live instance can
only go forward: it replays the path to a state with transitions left, and takes new ones from there
until it is stuck.

A model that is too large for a tour is sampled, and a sample misses what few states do.  So the
search records witnesses for each branch of each action: the first state that takes it, and a few
later ones.  The walks count the branches that they compare, and then go to those that are rare.

A sample walks the search tree's paths to a deepest state, to states of evenly spread depths, and to
witnesses.  Seeded random walks are always added, and are all that a store or a cluster gets, since
it keeps no tree.  If the other walks have missed a branch, one more goes to its first witness,
takes the step, and continues for two steps, or eight of a process.  A large model also gets walks
to further witnesses of the branches that were compared fewer than three times.

With 50 actions or more, the states on tree paths and beyond witnesses get guessed arguments only
for their enabled actions and for a random 20. Tours, random walks, witnesses and dead ends get them
for all.

What a branch is depends on the engine: see `engines/native/abi/branches.py` and
`compiler/python_tier/branch_probes.py`.  A compiled spec under `--engine python` has one for each
action.  A state that compiled code hands to the Python engine shows none.  A few such states are
walked to, and each counts as a branch that was not compared.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Generator, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import count
from math import inf
from random import Random
from typing import Final, NamedTuple, NoReturn, TypeAlias

from modelcheck.crosscheck import fair_cycles
from modelcheck.crosscheck.instance import Move, Undecidable
from modelcheck.crosscheck.interface import (
    Branch,
    Difference,
    Engine,
    EngineStep,
    Finding,
    Key,
    State,
    Verdicts,
    VisitedSet,
    Witness,
)
from modelcheck.crosscheck.lockstep import CrossChecker, Found, Walk

_GUESSES: Final = 2
"""The arguments that are guessed for each action in each state of a walk."""
_TOUR_GUESSES: Final = 8
"""A tour inspects each state only once, so it guesses more arguments than a walk."""
_TOUR_SLACK: Final = 20
"""A walk of a tour ends this far beyond twice its replayed path, since a retry replays it all."""
_MAX_VISITS: Final = 3
"""A random walk may return to a state, with other hidden contents, but should not linger there."""
_LOOKUP_BATCH: Final = 5000
_PATH_STEPS_PER_STEP: Final = 10
"""A path of the search tree may be this many times as long as the budget."""
_STEPS_BEYOND: Final = 8
"""A fault in a branch may show only later, so a walk goes on this far after a witness."""
_COMMON_COMPARISONS: Final = 3
"""A branch that the walks have compared less often is rare."""
_FIRST_ALLOWANCE: Final = 30
_LATER_ALLOWANCE: Final = 4
"""The multiples of the budget for paths to witnesses: of missed steps, and for each other kind."""
_STATES_PER_WITNESS: Final = 400
_MAX_SKIPPED: Final = 4
"""So many further witnesses are compared without a path.  Each costs as much as three steps."""
_MAX_DELIVERIES: Final = 4
"""The dropped messages that are delivered at the end of a walk."""
_MAX_TRACED_STEPS: Final = 256
"""A walk does not ask for the branches of a state with more steps, unless it goes to a witness."""

_Route: TypeAlias = tuple[State | None, tuple[EngineStep, ...]]
"""A state, and a shortest path to it."""


class Budget(NamedTuple):
    """The work of a cross-check.

    A model of up to `transitions` is toured; in a larger one, paths of the search tree take about
    half of `steps`.  Random walks of up to `length` take the rest, and at least `random_steps`.
    """

    steps: int
    random_steps: int
    length: int
    transitions: float


class _Confirmed(Exception):
    def __init__(self, finding: Finding) -> None:
        self.finding = finding


class Sampler:
    """Drives a `CrossChecker`.  The same arguments give the same sample.

    `visited` is `None` unless the search was exhaustive.  `on_step` is called after each step.
    """

    def __init__(
        self,
        checker: CrossChecker,
        visited: VisitedSet | None,
        on_step: Callable[[], None],
    ) -> None:
        self._checker, self._visited, self._on_step = checker, visited, on_step
        self._engine: Engine = checker.engine
        self._verdicts: Verdicts = checker.verdicts
        self._random = Random(0)  # noqa: S311  # for reproducible samples
        self._taken = Counter[object]()
        self._proposed: set[tuple[State | None, Move]] = set()
        self._inspected: set[State | None] = set()
        self._looked_up: set[Key] = set()
        self._unchecked: dict[Key, tuple[Sequence[Move], Move]] = {}
        """The states to look up, each with the moves to its parent and the move from there."""
        self._graph, self._left = fair_cycles.Graph(), dict[State | None, list[int]]()
        self._sources: set[State | None] | None = None
        """The states whose transitions the tour takes, unless it takes all."""
        self.toured = self.discovered = 0
        """The transitions that the tour has taken, and those that it knows of."""
        self.delivered = 0
        """The number of dropped messages whose delivery has changed nothing."""
        self.is_complete = self.is_reduced = False
        """Whether the tour took every transition; whether only from one state of each orbit."""
        self.liveness: list[str] = []
        """The temporal and recoverable claims that were decided again."""
        self.branches = Counter[Branch]()
        """Without a tour: how often each branch that the search took has been compared."""
        self._wanted: set[Branch] = set()
        """The branches that are still rare."""
        self._max_traced_steps: float = _MAX_TRACED_STEPS
        self._is_brief = False
        """Whether the states on tree paths and beyond witnesses get only a brief inspection."""
        self.is_confirming = False
        """Whether a finding is being confirmed, so that a limit must not end in a green result."""

    @property
    def looked_up(self) -> int:
        """The number of states that were found in the visited set."""
        return len(self._looked_up)

    def run(self, budget: Budget, generated: int) -> Finding | None:
        """Compare a search that `generated` so many transitions; return the first finding."""
        checker, visited = self._checker, self._visited
        try:
            if visited is not None and generated <= budget.transitions:
                self._tour(visited, budget.transitions)
            if visited is not None and not self.is_complete:
                self._wanted = {x for witness in visited.witnesses for x in witness.branches}
                self.branches.update(dict.fromkeys(self._wanted, 0))
                self._is_brief = generated > budget.transitions
                self._follow_tree(visited, budget)
            self._walk_randomly(max(budget.steps - checker.steps, budget.random_steps), budget)
            skipped = [] if visited is None else self._follow_witnesses(visited, budget)
            if difference := checker.compare_stored_states(skipped):
                return difference
            self.look_up()
        except _Confirmed as confirmed:
            return confirmed.finding
        return None

    @contextmanager
    def _walk(self) -> Generator[Walk]:
        """Start a walk, which ends where the instance cannot say.  Raises: `_Confirmed`."""
        try:
            yield self._checker.start()
        except Undecidable:
            pass
        except Found as found:
            self.is_confirming = True
            if finding := self._checker.confirm(found.finding.moves):
                raise _Confirmed(finding) from None
            self.is_confirming = False

    def _take(self, walk: Walk, move: Move) -> EngineStep:
        """Make a move, compare it in full, and note the states to look up."""
        moves, source = tuple(walk.live.moves), walk.state
        step = self._checker.take(walk, move)
        self._count_branches(source, step.move)
        if (visited := self._visited) is not None and not walk.is_over:
            # Only a walk shows whether a constraint excludes a state.
            for other in [step] if visited.has_excluded_states else self._engine.steps(source)[0]:
                if (
                    other.error is None
                    and (key := visited.key(other.target)) not in self._looked_up
                ):
                    self._unchecked.setdefault(key, (moves, other.move))
            if len(self._unchecked) >= _LOOKUP_BATCH:
                self.look_up()
        self._on_step()
        return step

    def look_up(self) -> None:
        """Look up the noted states.  A missing one ends `run`, so call this only from within it."""
        if self._visited is None or not self._unchecked:
            return
        if missing := self._visited.find_missing([*self._unchecked]):
            ends = (end for key, end in self._unchecked.items() if key in missing)
            moves, last = min(ends, key=lambda end: len(end[0]))
            sides = "not in the visited set", "reachable"
            self._refute_visited_set(
                Difference(last.action, "the last state", *sides, (*moves, last))
            )
        self._looked_up.update(self._unchecked)
        self._unchecked.clear()

    def _refute_visited_set(self, difference: Difference) -> NoReturn:
        """Report a wrong visited set, or else its cause, such as a wrong representative."""
        self.is_confirming = True
        raise _Confirmed(self._checker.compare_stored_states() or difference)

    def _inspect_once(self, walk: Walk, guesses: int) -> None:
        if (state := self._unshifted(walk.state)) not in self._inspected:
            self._inspected.add(state)
            self._inspect(walk, guesses, is_brief=self._is_brief)

    def _inspect(self, walk: Walk, guesses: int, *, is_brief: bool = False) -> None:
        self._checker.inspect(walk, guesses, is_brief=is_brief)
        self._count_branches(walk.state, None)

    def _count_branches(self, state: State | None, move: Move | None) -> None:
        """Count the branches of a compared step, or for `None` those of an inspected state."""
        for branch in self._wanted_branches(state, move):
            self.branches[branch] += 1
            if self.branches[branch] == _COMMON_COMPARISONS:
                self._wanted.remove(branch)

    def _wanted_branches(self, state: State | None, move: Move | None) -> set[Branch]:
        if self._visited is None or state is None or not self._wanted:
            return set()
        if len(self._engine.steps(state)[0]) > self._max_traced_steps:
            return set()
        return self._wanted.intersection(self._visited.branches(state).get(move, ()))

    def _unshifted(self, state: State | None) -> State | None:
        return None if state is None else self._engine.unshifted(state)

    # The transition tour

    def _tour(self, visited: VisitedSet, limit: float) -> None:
        """Take every transition, or else those of one state of each orbit, if at most `limit`."""
        routes: Iterable[_Route] = self._breadth_first(visited, self._engine.unshifted)
        if limit < inf and not (routes := self._list_if_small(routes, limit)):
            routes = self._list_if_small(self._breadth_first(visited, visited.key), limit)
            self._sources = {self._unshifted(state) for state, _ in routes}
            self.is_reduced = True
        orbits, is_whole = set[Key](), bool(routes)
        for state, path in routes:
            is_whole &= self._exhaust(state, path) and not self._engine.steps(state)[1]
            orbits |= {visited.key(state)} if path else set[Key]()
        if not is_whole:
            return
        self.is_complete = True
        self.look_up()
        if len(orbits) != visited.size:
            sides = f"{visited.size} are stored", f"{len(orbits)} are reachable"
            self._refute_visited_set(Difference(None, "the number of states", *sides))
        # With shifts, the graph is a quotient of an infinite one.
        if not self.is_reduced and all(s == self._unshifted(s) for s in self._graph.paths):
            self._decide_liveness()

    def _breadth_first(
        self, visited: VisitedSet, identify: Callable[[State], Hashable]
    ) -> Iterator[_Route]:
        """Yield `None`, and then a reachable state for each value of `identify`, with a path."""
        engine, pending, seen = self._engine, deque[_Route]([(None, ())]), set[Hashable]()
        while pending:
            source, path = pending.popleft()
            yield source, path
            for step in engine.steps(source)[0]:
                if step.error is not None or (key := identify(step.target)) in seen:
                    continue
                if not (visited.has_excluded_states and engine.excludes(source, step.target)):
                    seen.add(key)
                    pending.append((step.target, (*path, step)))

    def _list_if_small(self, routes: Iterable[_Route], limit: float) -> list[_Route]:
        """Return the routes; none if their states have more than `limit` transitions."""
        listed: list[_Route] = []
        for route in routes:
            steps, partial = self._engine.steps(route[0])
            limit -= len(steps)
            if limit < 0 or partial:
                return []
            listed.append(route)
        return listed

    def _exhaust(self, state: State | None, path: Sequence[EngineStep]) -> bool:
        """Take the transitions that a state has left; return whether all of them were followed."""
        source = self._unshifted(state)
        left = self._transitions_left(state)
        while left or source not in self._inspected:
            before = len(left), source in self._inspected
            with self._walk() as walk:
                for step in path:
                    self._checker.repeat(walk, step)
                    self._on_step()
                self._take_new_transitions(walk, len(path) + _TOUR_SLACK)
            if before == (len(left), source in self._inspected):  # the path cannot be followed
                return False
        return len(self._graph.edges.get(source, ())) == len(self._engine.steps(state)[0])

    def _transitions_left(self, state: State | None) -> list[int]:
        """Return the indexes of the steps that the tour has yet to take; the caller pops them."""
        if (source := self._unshifted(state)) not in self._left:
            is_toured = self._sources is None or source in self._sources
            self._left[source] = [*range(len(self._engine.steps(state)[0]) if is_toured else 0)]
            self._graph.edges[source] = []
            self.discovered += len(self._left[source])
        return self._left[source]

    def _take_new_transitions(self, walk: Walk, length: int) -> None:
        graph = self._graph
        for _ in range(length):
            source, left = self._unshifted(walk.state), self._transitions_left(walk.state)
            self._inspect_once(walk, _TOUR_GUESSES)
            if not left:
                return
            step = self._engine.steps(walk.state)[0][left.pop()]
            if self._take(walk, step.move).target != step.target or step.error is not None:
                return
            self.toured += 1
            graph.edges[source].append(fair_cycles.Edge(step.move, step.target, walk.is_over))
            moves = walk.live.moves
            if step.target not in graph.paths or len(moves) < len(graph.paths[step.target]):
                graph.paths[step.target] = tuple(moves)
            if walk.is_over:
                return

    def _decide_liveness(self) -> None:
        checker = fair_cycles.LivenessChecker(
            self._checker.module, self._engine, self._graph, self._on_step
        )
        for name, is_violated in self._verdicts.liveness.items():
            try:
                witness = checker.find_violation(name)
            except Undecidable:
                continue
            if (witness is not None) != is_violated:
                sides = ("violated", "holds") if witness is None else ("holds", witness)
                raise _Confirmed(Difference(name, name, *sides))
            self.liveness.append(name)

    # Paths of the search tree

    def _follow_tree(self, visited: VisitedSet, budget: Budget) -> None:
        """Replay the paths to a deepest state, and then to states of evenly spread depths."""
        deepest = min(visited.depth, _PATH_STEPS_PER_STEP * budget.steps)
        # A path has a step for each level, so a few take up their share of the budget.
        paths = 1 + budget.steps // (deepest + 1)
        for depth in (deepest - n * deepest // paths for n in range(paths)):
            if depth == deepest or self._checker.steps < budget.steps // 2:
                self._follow_path(visited, visited.path_to_depth(depth, self._random))

    def _follow_path(self, visited: VisitedSet, path: Sequence[Key]) -> None:
        """Compare the steps through the orbits of stored states."""
        if not path:
            return
        with self._walk() as walk:
            for key in path:
                step = visited.step_to(walk.state, key)
                if self._unshifted(step.target) in self._inspected:
                    self._checker.repeat(walk, step)
                else:
                    self._take(walk, step.move)
                if walk.is_over:
                    return
                self._inspect_once(walk, _GUESSES)
            self._deliver_dropped(walk)

    def _deliver_dropped(self, walk: Walk) -> None:
        """Deliver some messages that the search has dropped, and see that nothing else changes.

        A walk has kept them for as long as it could, which gives them time to revive.
        """
        visited = self._visited
        for _ in range(_MAX_DELIVERIES):
            if visited is None or walk.is_over or walk.state is None:
                return
            if not (steps := visited.dropped_deliveries(walk.state)):
                return
            key, move = visited.key(walk.state), self._random.choice(steps).move
            step = self._take(walk, move)
            if step.error is not None or visited.key(step.target) != key:
                sides = "changes nothing", "has an effect"
                subject, moves = "the delivery of a dropped message", tuple(walk.live.moves)
                self._refute_visited_set(Difference(move.action, subject, *sides, moves))
            self.delivered += 1

    # Witnesses

    def _follow_witnesses(self, visited: VisitedSet, budget: Budget) -> list[Key]:
        """Walk to the witnesses of rare branches; return some others, to compare without a path."""
        self._max_traced_steps = inf
        rare, left = {*self._wanted}, [*(visited.witnesses if self._wanted else ())]

        def follow(is_due: Callable[[Witness], object], allowance: int) -> None:
            for witness in [*left]:
                if is_due(witness) and witness.length <= allowance:
                    left.remove(witness)
                    walks = self._walk_to_witness(visited, witness, rare)
                    allowance -= walks * (witness.length + _STEPS_BEYOND)

        def uncompared(witness: Witness) -> list[Branch]:
            return [branch for branch in witness.branches if self.branches[branch] == 0]

        def comparisons(witness: Witness) -> int:
            return min(self.branches[branch] for branch in witness.branches & rare)

        steps = budget.steps
        follow(lambda x: any(branch.is_taken for branch in uncompared(x)), _FIRST_ALLOWANCE * steps)
        follow(uncompared, _LATER_ALLOWANCE * steps)
        # A fault may need particular values too.  More witnesses pay off only in a large model.
        more = [witness for witness in left if not rare.isdisjoint(witness.branches)]
        more.sort(key=comparisons)
        left = more[: min(steps, visited.size // _STATES_PER_WITNESS)]
        left += (witness for witness in more[len(left) : steps] if uncompared(witness))
        follow(bool, _LATER_ALLOWANCE * steps)
        skipped = (x for n, x in enumerate(left) if n < _MAX_SKIPPED or uncompared(x))
        return [key for witness in skipped for key in witness.path()[-1:]]

    def _walk_to_witness(self, visited: VisitedSet, witness: Witness, rare: set[Branch]) -> int:
        """Take the witness's steps that have rare branches, and go on; return how many walks."""
        pending, path = witness.branches & rare, witness.path()
        for walks in count(1):
            before = len(pending)
            with self._walk() as walk:
                for key in path:
                    self._checker.repeat(walk, visited.step_to(walk.state, key))
                    self._on_step()
                self._inspect(walk, _TOUR_GUESSES)
                branches = visited.branches(walk.state)
                pending = {branch for branch in pending if branch.is_taken}
                moves = (move for move, own in branches.items() if not pending.isdisjoint(own))
                if (move := next(moves, None)) is not None:
                    pending -= branches[move]
                    self._take(walk, move)
                if move is not None or (pending and walks == 1):  # No step is known to take it.
                    self._walk_beyond(walk)
            is_stuck = len(pending) == before
            if is_stuck or all(self.branches[branch] for branch in pending):
                break
        return walks  # pyright: ignore[reportPossiblyUnboundVariable]

    def _walk_beyond(self, walk: Walk) -> None:
        """Go on with the process that has moved, and let other steps come between its own."""
        if not self._checker.module.spec.layouts:
            # Without frames, hardly anything is hidden from the comparison of the fields.
            for _ in range(2):
                if not walk.is_over and (offered := self._engine.steps(walk.state)[0]):
                    self._checker.take(walk, self._random.choice(offered).move)
            return
        steps = _STEPS_BEYOND
        while steps and not walk.is_over:
            self._inspect(walk, _GUESSES, is_brief=self._is_brief)
            if not self._engine.steps(walk.state)[0]:
                return
            own = self._next_move_of_process(walk)
            if own is None or not self._random.getrandbits(1):
                steps -= 1
                self._take(walk, own or self._select(walk.state))
            else:
                self._take(walk, self._select(walk.state))

    def _move_to_new_branch(self, state: State | None) -> Move | None:
        """Return a step with an uncompared branch; only once, since it may not be replayable."""
        for step in self._engine.steps(state)[0] if self._wanted else ():
            is_new = any(self.branches[x] == 0 for x in self._wanted_branches(state, step.move))
            if is_new and (state, step.move) not in self._proposed:
                self._proposed.add((state, step.move))
                return step.move
        return None

    def _next_move_of_process(self, walk: Walk) -> Move | None:
        """Return a step of the process that was the last to move, or else of any, if there is one.

        A frame keeps what a wrong translation has done to it until the process runs again.
        """
        layouts = self._checker.module.spec.layouts
        owners = {spot.action: layout.name for layout in layouts for spot in layout.locations}
        by_instance = defaultdict[object, list[Move]](list)
        for step in self._engine.steps(walk.state)[0]:
            if step.move.action and step.move.action in owners and step.target != walk.state:
                by_instance[owners[step.move.action], step.move.arguments].append(step.move)
        recent = ((owners.get(move.action), move.arguments) for move in reversed(walk.live.moves))
        instance = next((key for key in (*recent, *by_instance) if key in by_instance), None)
        return None if instance is None else self._random.choice(by_instance[instance])

    # Random walks

    def _walk_randomly(self, steps: int, budget: Budget) -> None:
        checker, tries = self._checker, 0
        while tries < steps:
            length = min(self._random.randint(budget.length // 2, budget.length) + 1, steps - tries)
            start, visits = checker.steps, Counter[State]()
            with self._walk() as walk:
                for _ in range(length):
                    self._inspect(walk, _GUESSES)
                    if not self._engine.steps(walk.state)[0]:
                        break
                    self._take(walk, self._select(walk.state))
                    visits[walk.state] += 1
                    if walk.is_over or visits[walk.state] > _MAX_VISITS:
                        break
                self._deliver_dropped(walk)
            tries += max(1, checker.steps - start)

    def _select(self, state: State | None) -> Move:
        """Prefer new branches, then actions, then arguments: new at all, or in this state."""
        if move := self._move_to_new_branch(state):
            return move
        taken, (steps, partial) = self._taken, self._engine.steps(state)
        for size in (1, 2):
            keys = [*dict.fromkeys(step.move[:size] for step in steps)]
            weights = [(1 if taken[k] else 10) / (1 + taken[state, k]) for k in keys]
            (chosen,) = self._random.choices(keys, weights)
            taken.update([chosen, (state, chosen)])
            steps = [step for step in steps if step.move[:size] == chosen]
        move = self._random.choice(steps).move
        # Its own choices show the options that the engine lacks, and the engine's the reverse.
        chooses = move.action not in partial and self._random.getrandbits(1)
        return move._replace(picks=()) if chooses else move
