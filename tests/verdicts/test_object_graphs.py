"""States that are object graphs behave as the same objects do in plain CPython."""

from __future__ import annotations

from itertools import product
from pathlib import Path
from random import Random
from typing import Any, Final

import pytest
from support.python_tier import PRELUDE, depths, spec_with

from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.tier.graph import state_checks
from modelcheck.engines.python.tier.graph.codec import GraphCodec, ShortCuts
from modelcheck.engines.python.tier.graph.numbering import Numbering
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.results.verdict import Limits, Result
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.runner.speculation import Speculation
from modelcheck.source.diagnostic import Diagnostic, SpecError

TOP: Final = """\
import array, datetime, decimal, io, logging, queue, re, struct, threading, uuid, weakref
class Box:
    def __init__(self): self.n, self.me = 0, self
    def bump(self, by=1):
        self.n += by
        return self.n
class Leaf: pass
class Slotted: __slots__ = ("n", "me")
class Stack(list):
    def append(self, item): raise TypeError
class Keyed:
    def __init__(self, key): self.key = [key]
    def __hash__(self): return self.key[0]
    def __eq__(self, other): return self.key == other.key
class Hooked:
    def __init__(self): self.n, self.read = 0, lambda: self.n
class Closing:
    def __init__(self): self.n = 0
    def __del__(self): self.n
class Lease:
    def __init__(self, box): self.box = box
    def __del__(self): self.box.n = 1
def counter():
    n = 0
    def bump():
        nonlocal n
        n += 1
        return n
    return bump
@functools.cache
def cached(): return []
TICKETS = itertools.count()
"""


def load(text: str) -> LoadedFile:
    return load_spec_file(Path("spec.py"), {}, text=PRELUDE + TOP + text)


def graph_program(text: str) -> Program:
    return build_program(declare(load(text), "S", (), CompileOptions(graph_cause=Diagnostic())))


def check(text: str) -> tuple[Result, list[str]]:
    """Return the result, after any restart, and the messages of the engine's warnings."""
    file = load(text)

    def search(options: CompileOptions) -> tuple[Result, list[str]]:
        spec = declare(file, "S", (), options)
        result = explore(build_program(spec), Options(Limits(states=200)))
        assert spec.description is not None
        return result, [warning.message for warning in spec.description.warnings.values()]

    return Speculation().run(search)


# Each is the statements that make `o.x`, and an expression that uses it.
HOLDINGS: Final = [
    ("o.x = deque([o], 2)", "o.x.append(1), o in o.x"),
    ("o.x = defaultdict(counter())", "o.x[len(o.x)]"),
    ("o.x = OrderedDict(a=o, b=1)", "o.x.move_to_end(next(iter(o.x))), [*o.x]"),
    ("o.x = o.y = bytearray()", "o.x.append(1), bytes(o.y)"),
    ("o.x = io.BytesIO(b'abc'); o.y = io.StringIO('abc')", "o.x.read(1), o.y.read(1)"),
    ("o.x = array.array('i')", "o.x.append(1), len(o.x)"),
    ("o.x = functools.partial(Box.bump, o, by=2)", "o.x(), o.n"),
    ("o.x = itertools.count(3, 2)", "next(o.x)"),
    (
        "o.x = queue.Queue(); o.y = queue.SimpleQueue()",
        "o.x.put(1), o.y.put(o), o.x.qsize(), o.y.qsize()",
    ),
    ("o.x = threading.Event()", "o.x.is_set(), o.x.set()"),
    ("o.x = threading.Condition()", "o.x.acquire(), o.x.notify(), o.x.release()"),
    ("o.x = threading.local(); o.x.box = Box()", "o.x.box.bump()"),
    ("o.x = weakref.ref(o); o.y = weakref.proxy(o)", "o.x().bump(), o.y.bump(), o.n"),
    ("o.x = weakref.WeakMethod(o.bump)", "o.x()(), o.n"),
    ("o.y = [Leaf(), Leaf(), Leaf()]; o.x = weakref.WeakSet(o.y)", "not o.y.pop(), len(o.x)"),
    ("o.y = [Leaf()]; o.x = weakref.WeakValueDictionary(a=o.y[0])", "len(o.x), o.y.clear()"),
    ("o.y = [Leaf()]; o.x = weakref.WeakKeyDictionary({o.y[0]: 1})", "len(o.x), o.y.clear()"),
    ("o.y = Stack(); o.x = super(Stack, o.y).append", "o.x(o), len(o.y)"),
    (
        "o.y = {}; o.x = types.MappingProxyType(o.y), o.y.keys()",
        "o.y.setdefault(o.bump()), *map(len, o.x)",
    ),
    ("o.x = Slotted(); o.x.me = o.x; o.x.n = o", "o.x.me.n.bump(), o.n"),
    ("o.x = KeyError(o); o.x.me = o.x", "o.x.me.args[0].bump(), o.n"),
    ("o.x = Keyed(1); o.x.all = frozenset([o.x]), {o.x: 1}", "[o.x in c for c in o.x.all]"),
    ("o.x = re.compile('a'), decimal.Decimal('1.0'), uuid.UUID(int=1), datetime.UTC", "o.x"),
    ("o.x = datetime.date(2000, 1, 1), logging.getLogger('a'), slice(1), ...", "o.x"),
    ("o.x = struct.Struct('B').pack", "o.x(o.bump())"),
    ("o.y = io.StringIO(); o.x = logging.StreamHandler(o.y)", "o.x.stream.write('a'), o.y.tell()"),
    (
        "o.y = [Leaf()]; a, b = (weakref.ref(o.y[0], o.y.append) for _ in 'ab'); o.x = b, a",
        "not o.y.pop(), [r is o.x[0] for r in o.y]",
    ),
    ("o.x = Closing()", "o.x.n"),
]


def assert_agrees_with_cpython(source: str, actions: int, length: int) -> None:
    """Compare what `use(world, n)` returns on every path, with one run that copies nothing."""
    step = f"self.seen = repr(use(self.world, oneof(range({actions}))))"
    text = source + spec_with("self.seen = '';; self.world = make()", step)
    system, plain = TransitionSystem(graph_program(text)), dict[str, Any]()
    exec(PRELUDE + TOP + source, plain)  # noqa: S102
    seen = [field.name for field in system.program.module.fields].index("seen")
    (initial,) = system.initial_transitions()
    successors: dict[object, list[Any]] = {}
    for path in product(range(actions), repeat=length):
        state: Any = initial.target
        world = plain["make"]()
        for action in path:
            if state not in successors:
                successors[state] = [step.target for step in system.successors(state)]
            state = successors[state][action]
            assert system.instances.to_values(state)[seen] == repr(plain["use"](world, action))


def test_what_objects_commonly_hold_behaves_as_in_cpython() -> None:
    making = "".join(f"    world.append(o := Box()); {make}\n" for make, _ in HOLDINGS)
    uses = "".join(f"    o = world[{n}]; yield {use}\n" for n, (_, use) in enumerate(HOLDINGS))
    source = f"def make():\n    world = []\n{making}    return world\ndef uses(world):\n{uses}"
    assert_agrees_with_cpython(source + "def use(world, _): return [*uses(world)]\n", 1, 3)


# Each is a way to hold the box `b`, and the expression that finds it in the holder `h`.
EDGES: Final = [
    ("b", "h"),
    ("[b]", "h[0]"),
    ("(1, (b,))", "h[1][0]"),
    ("{'k': b}", "h['k']"),
    ("{b: 1}", "[*h][0]"),
    ("{b}", "[*h][0]"),
    ("frozenset([(b,)])", "[*h][0][0]"),
    ("deque([b])", "h[0]"),
    ("Stack([b])", "h[0]"),
    ("b.bump", "h.__self__"),
    ("lambda: b", "h()"),
    ("lambda b=b: b", "h()"),
    ("functools.partial(getattr, b, 'me')", "h()"),
    ("[b].copy", "h()[0]"),
    ("ValueError(b)", "h.args[0]"),
]
GRAPH_CODE: Final = f"""\
HOLD = ({", ".join(f"lambda b: {hold}" for hold, _ in EDGES)})
FIND = ({", ".join(f"lambda h: {find}" for _, find in EDGES)})
def edge(kind, box): return [kind, HOLD[kind](box)]
def at(box, *path):
    for side in path: box = FIND[box.edges[side][0]](box.edges[side][1])
    return box
def new(kind, left):
    box = Box()
    box.edges, box.group = [edge(kind, left or box), edge(kind, box)], set()
    return box
def observe(root):
    boxes = [at(root, *path) for n in range(4) for path in itertools.product((0, 1), repeat=n)]
    return [(boxes.index(b), b.n, b in root.group, sorted(m.n for m in b.group)) for b in boxes]
"""


def random_statement(random: Random) -> str:
    first, second = (f"at(root, *{random.choices((0, 1), k=random.randrange(4))})" for _ in "ab")
    kind, side = random.randrange(len(EDGES)), random.randrange(2)
    return random.choice(
        [
            f"{first}.bump()",
            f"{first}.edges[{side}] = edge({kind}, new({kind}, {second}))",
            f"{first}.edges[{side}] = edge({kind}, new({kind}, {first}))",
            f"{first}.edges[{side}][:] = edge({kind}, {second})",
            f"{first}.edges[{side}] = {second}.edges[0]",
            f"{first}.group ^= {{{second}, new({kind}, None)}}",
            f"{first}.group = {second}.group",
        ]
    )


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(4))
def test_generated_graphs_behave_as_in_cpython(seed: int) -> None:
    random = Random(seed)  # noqa: S311
    making = "".join(f"    {random_statement(random)}\n" for _ in range(14))
    uses = "".join(f"    if n == {n // 2}: {random_statement(random)}\n" for n in range(6))
    source = f"def make():\n    root = new(0, None)\n{making}    return root\n"
    source += f"def use(root, n):\n{uses}    return observe(root)\n"
    assert_agrees_with_cpython(GRAPH_CODE + source, 3, 3)


@pytest.mark.thorough
def test_isomorphic_graphs_are_one_state() -> None:
    result, _ = check(spec_with("self.s = {Box(), Box(), Box()}", "oneof(self.s).n ^= 1"))
    assert result.statistics.distinct == 4


def test_sharing_is_checked_with_one_warning() -> None:
    claim = "@invariant;;def c(self): return len(self.b) < 2"
    result, warnings = check(spec_with("self.a = self.b = []", "self.a.append(1)", claim))
    assert depths(result) == {"c": 2}
    assert warnings == ["`self.a` and `self.b` are one object, so a change shows in both"]


@pytest.mark.thorough
def test_a_saved_local_may_change_an_object_that_two_fields_share() -> None:
    process = "@process;;def p(self):;;     a = self.y = self.x;;     yield;;     a.append(1)"
    claim = "@invariant;;def c(self): return not (self.x and self.y)"
    result, _ = check(spec_with("self.x, self.y = [], []", "pass", f"{process};;{claim}"))
    assert depths(result) == {"c": 2}


def test_a_closure_in_a_default_refers_to_the_copy() -> None:
    extra = "x: Hooked = Hooked();;@invariant;;def c(self): return self.x.read() == 0"
    assert depths(check(spec_with("pass", "self.x.n = 1", extra))[0]) == {"c": 1}


def test_what_a_claim_changes_is_undone_with_a_warning() -> None:
    claim = "@invariant;;def c(self): return self.x.bump() == 1"
    result, warnings = check(spec_with("self.x = Box()", "pass", claim))
    assert (depths(result), warnings) == ({}, ["the claim `c` modifies `x`; the change is undone"])


def test_a_chosen_object_dies_with_its_last_strong_reference() -> None:
    init = "self.x = [Leaf()];; self.weak = weakref.WeakSet(self.x)"
    claim = "@invariant;;def c(self): return len(self.weak) == 1"
    assert depths(check(spec_with(init, "self.x.remove(oneof(self.x))", claim))[0]) == {"c": 1}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("holder", "leases", "step"),
    [
        ("Box", "{Lease(self.b)}", "self.x.clear()"),
        ("Box", "[Lease(self.b)]", "self.x.remove(oneof(self.x))"),
        ("Leaf", "[Lease(self.b)]", "self.x.clear()"),
    ],
)
def test_a_finaliser_runs_in_the_step_that_drops_its_object(
    holder: str, leases: str, step: str
) -> None:
    init = f"self.b = {holder}();; self.b.n, self.x = 0, {leases}"
    claim = "@invariant;;def c(self): return self.b.n == 0"
    assert depths(check(spec_with(init, step, claim))[0]) == {"c": 1}


def test_no_binding_of_a_claim_sees_what_another_has_changed() -> None:
    claim = "@invariant;;def c(self, least: Literal[1, 2]): return self.x.bump() >= least"
    assert depths(check(spec_with("self.x = Box()", "pass", claim))[0]) == {"c": 0}


def test_long_regular_expressions_stay_apart() -> None:
    claim = "@invariant;;def c(self): return len(self.x.pattern) == 300"
    text = spec_with("self.x = re.compile('a' * 300)", "self.x = re.compile('a' * 301)", claim)
    assert depths(check(text)[0]) == {"c": 1}


def test_a_seeded_generator_continues_its_sequence() -> None:
    source = "import random\ndef make(): return random.Random(1)\n"
    assert_agrees_with_cpython(source + "def use(rng, _): return rng.gauss(0, 1)\n", 1, 3)


@pytest.mark.parametrize("owner", ["random", "random.Random()"])
def test_an_unseeded_generator_is_refused(owner: str) -> None:
    text = spec_with(f"self.f = {owner}.choice", "self.x = self.f([0, 0])", top="import random")
    with pytest.raises(SpecError) as raised:
        check(text.replace("self.f =", "self.x = self.f ="))
    assert raised.value.diagnostics[0].code == "MC297"


def test_the_owner_of_a_method_is_named_as_in_python() -> None:
    init = "self.x = Leaf();; self.x.n, self.f = 0, types.MethodType(Box.bump, self.x)"
    assert "`self.f.__self__`" in check(spec_with(init, "self.x.n = 1"))[1][0]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("init", "step", "message"),
    [
        ("[[0]] * 2", "self.x[0][0] = 1", "shared by `self.x[0]` and `self.x[1]`"),
        ("Box()", "self.x.n = {'a': (n for n in ())}", '`self.x.n["a"]` holds a `generator`'),
        ("[threading.RLock()]", "self.x[0].acquire()", "`self.x[0]` is a lock that is still held"),
        ("Box()", "self.x.n = id(self.x)", "`self.x.n` holds the `id` of `self.x`"),
        ("Box()", "self.x.n = vars(self.x)", "`self.x` shares its `__dict__`"),
        ("Leaf(), Leaf(), Box()", "self.x[0].__dict__ = vars(self.x[1])", "shares its `__dict__`"),
        ("Box(), cached()", "self.x[1].append(1)", "modifies `cached(...)`"),
        ("Box(), TICKETS", "next(self.x[1])", "modifies `TICKETS`"),
        ("Box()", "for _ in range(101): self.x = [self.x]", "`self.x` is nested too deeply"),
        ("Box()", "self.x = [[] for _ in range(200)]", "more than 200 objects"),
    ],
)
def test_a_refusal_names_the_place(
    init: str, step: str, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(state_checks, "MAX_OBJECTS", 200)
    with pytest.raises(SpecError) as raised:
        check(spec_with(f"self.x = {init}", step))
    assert message in raised.value.diagnostics[0].message


def test_short_cuts_give_the_same_tables(monkeypatch: pytest.MonkeyPatch) -> None:
    def no_short_cuts(_: GraphCodec) -> ShortCuts:
        short_cuts = ShortCuts()
        short_cuts.mutable_classes.clear()
        return short_cuts

    objects = "[Box().bump, {1: Hooked()}, {Keyed(1)}, (1, 2), (), ([],), counter, counter(), len]"
    text = spec_with(f"self.x = {objects}", "self.x[0] is self.x[1]")
    system = TransitionSystem(graph_program(text))
    (initial,) = system.initial_transitions()
    instances: Any = system.instances
    codec, roots = instances._codec, instances.instance_over(initial.target).x  # noqa: SLF001
    assert codec.short_cuts.plain_classes
    assert codec.short_cuts.tuple_shapes
    fast = Numbering(codec, [], roots)

    monkeypatch.setattr(GraphCodec, "short_cuts", property(no_short_cuts), raising=False)
    for obj, row in zip(fast.objects, fast.table, strict=True):
        shape, children = codec.decompose(obj)
        references = [codec.node(child) or fast.references[id(child)] for child in children]
        assert (row.shape, [*row.references]) == (shape, references)


SINK: Final = """\
import codecs, sys
class Sink(Box):
    def write(self, text):
        self.n = 1
        return ""
    filter = format = write
    def fileno(self): return 2
"""


@pytest.mark.parametrize(
    "setup",
    [
        "o.x = logging.StreamHandler(o)",
        "o.x = logging.StreamHandler(types.SimpleNamespace(write=o.write))",
        "o.x = logging.StreamHandler(); o.x.addFilter(o)",
        "o.x = logging.StreamHandler(); o.x.setFormatter(o)",
        "o.x = logging.StreamHandler(sys.__stderr__)",
        "o.x = logging.StreamHandler(codecs.getwriter('utf8')(sys.__stderr__.buffer))",
    ],
)
def test_a_log_handler_reaches_the_objects_of_its_own_state(setup: str) -> None:
    source = (
        f"{SINK}RECORD = lambda: types.SimpleNamespace(getMessage=str, exc_info=0, exc_text=0, "
        "stack_info=0)\n"
        f"def make(): o = Sink(); {setup}; o.x.terminator = ''; return o\n"
        "def use(o, n): o.x.handle(RECORD()); return o.n\n"
    )
    assert_agrees_with_cpython(source, actions=1, length=2)


def test_copying_a_partial_runs_no_method_of_its_subclass() -> None:
    source = (
        "class Call(functools.partial):\n def __setstate__(self, state): pass\n"
        "def make(): return Call(max, 5)\n"
        "def use(call, n): return call(n)\n"
    )
    assert_agrees_with_cpython(source, actions=1, length=1)
