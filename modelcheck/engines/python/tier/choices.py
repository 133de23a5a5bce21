"""The context in which the Python tier runs spec code: its choices, output and source lines.

`Options` turns a collection into an `Offer`: the options of a `oneof` or of a parameter, without
duplicates and in canonical order, so that transitions do not depend on hashes.  Each option has an
object, which the spec gets, and a *label*, which the transition keeps.  A plain immutable value is
its own label.  A mutable object belongs to one run, so its label is an `Option`, with its node.

`StepChooser` enumerates the choices of a step by stateless depth-first search.  A Python call
cannot be forked, so `runs.py` runs it again for each sequence of choices.  A run follows the
*script* of the choices so far, and beyond its end takes the first option and extends it.  `advance`
then drops the exhausted choices at the end, and moves the last remaining one to its next option.
For `oneof([1, 2]); oneof([3, 4])` the runs choose 1 3, 1 4, 2 3 and 2 4.  Each sequence is run
once, provided that the same choices lead to the same offers.  `MAX_CHOICES` bounds the depth.

`OutputLimiter` keeps the spec's `print` calls out of the report, and `Locator` finds the line of
the spec that a diagnostic should name.
"""

from __future__ import annotations

import io
import sys
from collections import Counter
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from itertools import count
from types import FrameType
from typing import Final, NamedTuple, TextIO

from modelcheck.bounds import is_within_bounds
from modelcheck.engines.model import StepError
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import ActionContext
from modelcheck.engines.python.tier.instances import PythonTierInstances, StateWasRead
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.heap import Heap, Node
from modelcheck.engines.python.value_conversion import Labelled, format_exception, to_value
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.lang.intrinsics import SetMembers
from modelcheck.lang.order import is_a
from modelcheck.semantics.interpreter.environment import HeldReference
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import SourceFile, Span, runs_generated_code
from modelcheck.tier_runtime.control import (
    MAX_ITERATIONS,
    IterationLimit,
    NeedsThread,
    SkippedError,
)
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

_LINES_TESTED_IN_TURN: Final = 32
"""A shorter step is repeated only once, to find the line to blame."""
MAX_CHOICES: Final = 500
"""The number of choices in one step after which it is taken not to end."""
_MAX_CACHED_OFFERS: Final = 1 << 16

_MAX_OUTPUT_LINES: Final = 20
_PACKAGE: Final = "modelcheck/"
_HISTORIES: Final = "modelcheck/guarantees/"


class ChoiceLimit(BaseException):
    """A step made more than `MAX_CHOICES` choices."""


class Option(Labelled):
    """Stands in a transition for an object that is mutable, or that `to_value` cannot convert.

    `occurrence` numbers distinct mutable objects with equal contents.
    """

    def __init__(self, heap: Heap, node: Node, occurrence: int) -> None:
        self._heap, self.node, self.occurrence = heap, node, occurrence

    @property
    def contents(self) -> Value:
        return self._heap.value(self.node)

    @property
    def value(self) -> Value:
        value, number = self.contents, self.occurrence + 1
        return Atom("object", f"{format_value(value)} #{number}", number) if number > 1 else value

    def thaw(self) -> PyObject:
        return self._heap.thawers[self.node]()

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Option):
            return (self.node, self.occurrence) == (other.node, other.occurrence)
        return bool(self.thaw() == other)

    def __hash__(self) -> int:
        return self.node


class Offer(NamedTuple):
    """Options in canonical order.  Another run can use the objects only if all are immutable."""

    labels: list[PyObject]
    objects: list[PyObject]
    is_reusable: bool


class Options:
    """Puts the members of collections in canonical order, without duplicates."""

    def __init__(self, instances: PythonTierInstances) -> None:
        self.heap, self.copy, self._nodes = instances.heap, instances.copy, instances.option_nodes
        self._labels: dict[Node, PyObject] = {}
        self._cache: dict[tuple[object, ...], Offer] = {}

    def ordered(self, members: Iterable[PyObject], hint: TypeHint | None = None) -> Offer:
        """Return the members that `hint` admits.  Raises: `Unfreezable`."""
        heap, objects = self.heap, [*iter(self.heap.control.by_position(members))]
        nodes: list[PyObject] = [*map(heap.by_id.get, map(id, objects))]
        if None in nodes:
            nodes = self._nodes(objects)
        # Only offers of immutable members are cached, as their nodes determine the objects.
        key = (hint, *nodes)
        cached = self._cache.get(key)
        if cached is not None:
            return cached
        if is_a(members, (set, frozenset, SetMembers)) and len({*nodes}) < len(nodes):
            # Some have equal contents, and their addresses must not decide which is which.
            return self.ordered(heap.control.by_place(objects), hint)
        if hint is not None:
            objects = [*map(hint.as_argument, objects)]
            if any(member.limits for member in hint.members):
                objects = [obj for obj in objects if is_within_bounds(obj, hint.outermost)]
            nodes = self._nodes(objects)
        # Equal immutable members are one option; equal mutable ones differ by identity. The `id` is
        # negated so that it is never a node.
        distinct = {
            node if node in heap.immutable else -id(obj): (node, heap.immutable.get(node, obj))
            for node, obj in zip(nodes, objects, strict=True)
            if hint is None or hint.matches_shape(obj)
        }
        pairs = sorted(distinct.values(), key=lambda pair: (heap.key(pair[0]), pair[0]))
        objects, counts = [obj for _, obj in pairs], Counter[Node]()
        labels: list[PyObject] = []
        for node, _ in pairs:
            is_immutable = node in heap.immutable
            labels.append(self._label(node) if is_immutable else Option(heap, node, counts[node]))
            counts[node] += 1
        offer = Offer(labels, objects, all(node in heap.immutable for node in counts))
        if offer.is_reusable:
            if len(self._cache) >= _MAX_CACHED_OFFERS:
                self._cache.clear()
            self._cache[key] = offer
        return offer

    def _label(self, node: Node) -> PyObject:
        """Return the label of an immutable node: its object, if a trace shows that correctly."""
        if node not in self._labels:
            obj = self.heap.immutable[node]
            try:
                is_plain = to_value(obj) == self.heap.value(node)
            except TypeError:
                is_plain = False
            self._labels[node] = obj if is_plain else Option(self.heap, node, 0)
        return self._labels[node]


class StepChooser(ActionContext):
    """The context of a step, which enumerates its choices depth first by running it again."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self.script: list[tuple[Offer, int]] = []
        """The options of each choice, and the index of the chosen one."""
        self.position = 0
        """The number of choices that the current run has made.  The caller resets it."""
        self.has_diverged = False
        """Whether a run offered other options than an earlier one with the same choices."""

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        position = self.position
        self.position += 1
        if position < len(self.script):
            offer, chosen = self.script[position]
            if not offer.is_reusable:  # Its objects are those of an earlier run's instance.
                labels, offer = offer.labels, self._options.ordered(options)
                self.has_diverged |= offer.labels != labels
            # A run that has diverged may offer fewer options; the spec is then rejected.
            return offer.objects[chosen % len(offer.objects)]
        offer = self._options.ordered(options)
        # A choice with only one option does not count towards the limit.
        is_long = position >= MAX_CHOICES and len(offer.labels) > 1
        if is_long and sum(len(made.labels) > 1 for made, _ in self.script) >= MAX_CHOICES:
            raise ChoiceLimit
        # The script must not keep alive what the step drops: `__del__` or a weak reference tells.
        self.script.append((offer if offer.is_reusable else offer._replace(objects=[]), 0))
        return offer.objects[0]

    @property
    def choices(self) -> tuple[PyObject, ...]:
        """The labels of the last run's choices."""
        labels: list[PyObject] = []
        for offer, chosen in self.script:
            labels.append(offer.labels[chosen])  # a comprehension would cost a frame
        return tuple(labels)

    def advance(self) -> bool:
        """Backtrack to the next sequence of choices; return whether there is one."""
        script = self.script
        while script:
            offer, chosen = script.pop()
            if chosen + 1 < len(offer.labels):
                script.append((offer, chosen + 1))
                return True
        return False


# --- Watch spec code while it runs: limit its output, and find the line at which it misbehaves.

REJECTING_EXCEPTIONS: Final = (
    IterationLimit,
    ChoiceLimit,
    RecursionError,
    SkippedError,
    NeedsThread,
)
"""They reject the spec, through `Locator.rejection`."""
STOPPING_EXCEPTIONS: Final = (
    KeyboardInterrupt,
    LimitExceeded,
    MemoryError,
    SpecError,
    HeldReference,
)
"""They end or restart the search, and pass through unchanged."""
CHECKER_EXCEPTIONS: Final = (
    *REJECTING_EXCEPTIONS,
    *STOPPING_EXCEPTIONS,
    StateWasRead,
    errors.Unfreezable,
)
"""Every other exception from spec code is an evaluation error."""


class OutputLimiter(io.TextIOBase):
    """A context that sends the first lines that spec code prints to standard error."""

    def __init__(self) -> None:
        self.is_muted = False
        """Set while code runs again for a check, so that its output is not repeated."""
        self._lines = 0
        self._saved: list[tuple[TextIO, TextIO]] = []

    def __enter__(self) -> OutputLimiter:  # noqa: PYI034  # not meant for subclasses
        self._saved.append((sys.stdout, sys.stderr))
        sys.stdout = sys.stderr = self
        return self

    def __exit__(self, *_: object, **__: object) -> None:
        sys.stdout, sys.stderr = self._saved.pop()

    def write(self, text: str, /) -> int:
        if self._saved and not self.is_muted and self._lines < _MAX_OUTPUT_LINES:
            self._lines += text.count("\n")
            is_last = self._lines >= _MAX_OUTPUT_LINES
            note = "note: further output of the spec is not shown\n" if is_last else ""
            self._saved[0][1].write(text + note)
        return len(text)


class Attempt(NamedTuple):
    """A repetition of some code from its start, and the condition that it will make true."""

    run: Callable[[], object]
    has_happened: Callable[[], object]


class Locator:
    """Maps frames to lines of the user's files."""

    def __init__(self, sources: Mapping[str, SourceFile], spec_path: str) -> None:
        self._spec_path = spec_path
        # What goes wrong in a history is caused by its caller.
        self._sources = {
            name: source
            for name, source in sources.items()
            if not source.path.startswith(_HISTORIES)
        }

    def _span(self, frame: FrameType, line: int) -> Span | None:
        source = self._sources.get(frame.f_code.co_filename)
        return None if source is None or line < 1 else source.line_span(line)

    def raised_at(self, error: BaseException, path: str | None = None) -> Span | None:
        """Return the innermost line of an exception's traceback, in the file `path` or in any."""
        span, traceback = None, error.__traceback__
        while traceback is not None:
            here = self._span(traceback.tb_frame, traceback.tb_lineno)
            if here is not None and path in {None, here.path}:
                # Generated code has no line of its own, so prefer that of its caller.
                span = span if span and runs_generated_code(traceback) else here
            traceback = traceback.tb_next
        return span

    def describe(self, error: BaseException, path: str) -> str:
        """Format an evaluation error, with its line in the file `path`.

        For a method of the package, it is the line of the callback in the spec's file.
        """
        span = self.raised_at(error, self._spec_path if path.startswith(_PACKAGE) else path)
        text = format_exception(error)
        key = error.args[0] if isinstance(error, KeyError) and len(error.args) == 1 else None
        if is_a(key, (float, bytes)):  # `format_exception` shows only the values of the language
            text = f"KeyError: there is no key {key!r}"
        return f"{text} (line {span.line})" if span else text

    def step_error(self, error: BaseException, path: str) -> StepError:
        """Return the outcome of a method in the file `path` that has raised `error`."""
        return StepError(self.describe(error, path), None, stack=call_stack(error))

    def rejection(self, error: BaseException, step: str, default: Span) -> SpecError:
        """Return the rejection for one of `REJECTING_EXCEPTIONS`."""
        if isinstance(error, SkippedError) and (cause := error.__cause__) is not None:
            span = self.raised_at(cause) or default
            text = format_exception(cause)
            return SpecError(errors.DictOrderDependence(error.args[0], step, text, span=span))
        if isinstance(error, NeedsThread):
            problem, hint, span = error.args
            return SpecError(errors.ThreadDependence(step, problem, hint, span=span or default))
        limit = f"{MAX_ITERATIONS:,} loop iterations"
        if isinstance(error, ChoiceLimit):
            limit = f"{MAX_CHOICES} choices"
        elif isinstance(error, RecursionError):
            limit = errors.RECURSION_LIMIT
        return SpecError(errors.EndlessStep(step, limit, span=self.raised_at(error) or default))

    def bisect_line(self, prepare: Callable[[], Attempt | None]) -> Span | None:
        """Like `first_line`, for a condition that is costly, such as one that reads the state.

        Only the first lines are all tested.  The rest are bisected, with a new attempt from
        `prepare` for each test.  That returns `None` if the code cannot run again.
        """

        def search(tested: Container[int]) -> tuple[Span | None, int]:
            """Test after the lines with these indexes; also return the number of lines."""
            if (attempt := prepare()) is None:
                return None, 0
            indexes = count()
            span = self.first_line(
                attempt.run, lambda: next(indexes) in tested and attempt.has_happened()
            )
            return span, next(indexes)

        span, line_count = search(range(_LINES_TESTED_IN_TURN))
        # The last line comes next: if the condition is false there, no line is to blame.
        low, high, middle = _LINES_TESTED_IN_TURN, line_count, line_count - 1
        while low < high:
            found, _ = search({middle})
            if found:
                span, high = found, middle
            else:
                low = middle + 1
            middle = (low + high) // 2
        return span

    def first_line(
        self, run: Callable[[], object], has_happened: Callable[[], object]
    ) -> Span | None:
        """Call `run` under a tracer, and return the line that makes `has_happened` true.

        The tracer is called before each line, so the line to blame is `last`, the one that was
        running until then.  When a function returns, that is the caller's line again.
        """
        lines: dict[FrameType, Span | None] = {}
        found: list[Span | None] = []
        last: Span | None = None

        def trace(frame: FrameType, event: str, _: object) -> PyObject:
            nonlocal last
            if found or frame.f_code.co_filename not in self._sources:
                return None
            if last is not None and has_happened():
                found.append(last)
            if event == "return":
                last = lines.get(frame.f_back or frame, last)
            elif event == "line":
                last = lines[frame] = self._span(frame, frame.f_lineno)
            return trace

        previous = sys.gettrace()
        sys.settrace(trace)
        try:
            run()
        except (KeyboardInterrupt, LimitExceeded):
            raise
        except BaseException:  # noqa: BLE001, S110  # only the line is of interest
            pass
        finally:
            sys.settrace(previous)
        return found[0] if found else None
