"""Templates for the fields and operations of specs in plain Python, grouped by feature.

A hole such as `<int>` stands for a random expression of that kind. `k` is an action's integer
parameter, and `p` its process. Only expressions of the kind `effect` change the state.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True)
class Feature:
    """Some fields, the declarations that they need, and the templates that use them."""

    fields: tuple[str, ...]
    expressions: Mapping[str, tuple[str, ...]]
    statements: tuple[str, ...]
    declarations: str = ""


TUPLES: Final = Feature(
    declarations="""
@dataclass(frozen=True, order=True)
class Append:
    term: int
    entries: tuple[int, ...] = ()
""",
    fields=(
        "path: tuple[int, ...] = (1, 0)",
        "paths: set[tuple[int, ...]] = {(), (1,)}",
        "appends: set[Append] = {Append(0, (2,))}",
    ),
    expressions={
        "tuple": (
            *("self.path", "self.path", "tuple(self.log)", "(*self.path, <key>)"),
            *("self.path[<key> :]", "self.path[::-1]", "(<tuple> + (<key>,))", "(self.path * k)"),
            "max(self.appends).entries",
        ),
        "int": ("len(<tuple>)", "self.path.count(<key>)", "sum(len(x) for x in self.paths)"),
        "bool": ("<tuple> in self.paths", "<tuple> < <tuple>", "self.path == (1, <key>)"),
    },
    statements=(
        "self.path = <tuple>[:3]",
        "self.paths ^= {<tuple>}",
        "self.appends.add(replace(min(self.appends), entries=<tuple>))",
        "match <tuple>:\n    case (first, *rest):\n        self.log = [*rest, first]",
    ),
)

DEQUES: Final = Feature(
    fields=(
        "queue: deque[int] = deque([2, 0, 1])",
        "window: deque[int] = deque([1], maxlen=2)",
        "inbox: dict[Proc, deque[int]] = {q: deque([0]) for q in Proc}",
    ),
    expressions={
        "deque": ("self.queue", "self.window", "self.inbox[p]"),
        "int": ("<deque>[-1]", "<deque>.count(<key>)", "self.window.maxlen - len(<deque>)"),
        "bool": ("<key> in <deque>", "<deque> == deque(self.log)"),
        "effect": ("<deque>.popleft()", "<deque>.pop()"),
    },
    statements=(
        "<deque>.append(<value>)\n<deque>.appendleft(<key>)",
        "<deque>.extend(self.log)\n<deque>.extendleft([<key>, 3])",
        "<deque>.rotate(<int> - 2)\n<deque>.reverse()",
        "box = <deque>\nwhile box and box[0] != k:\n    self.log.append(box.popleft())",
        "self.queue.insert(<key>, <int>)\n<deque>.remove(<key>)",
        "self.window = deque(<deque>, maxlen=2)",
    ),
)

DEFAULT_DICTS: Final = Feature(
    fields=(
        "hits: defaultdict[int, int] = defaultdict(int)",
        "acks: defaultdict[int, set[Proc]] = defaultdict(set)",
        "rows: dict[Proc, list[int]] = defaultdict(list)",
    ),
    expressions={
        "int": ("len(self.hits) + len(self.acks)", "self.hits.get(<key>, 3)"),
        "bool": ("<key> in self.hits", "p in self.rows"),
        "effect": ("self.hits[<key>]", "len(self.acks[<key>])", "self.hits.pop(<key>, 2)"),
    },
    statements=(
        "self.hits[<key>] += <value>",
        "self.acks[<key>].add(p)",
        "row = self.rows[p]\nif <bool>:\n    row.append(<value>)",
        "if <bool> or p in self.acks[<key>]:\n    self.hits.clear()",
        "require(self.hits[<key>] < 2)\ndel self.hits[k]",
    ),
)

ORDERED_DICTS: Final = Feature(
    fields=(
        "cache: OrderedDict[int, int] = OrderedDict({2: 0, 0: 1})",
        "backup: OrderedDict[int, int] = OrderedDict([(0, 1), (2, 0)])",
    ),
    expressions={
        "odict": ("self.cache", "self.cache", "self.backup"),
        "int": ("next(iter(<odict>))", "<odict>.get(<key>, 3)", "list(<odict>.values())[-1]"),
        "bool": ("self.cache == self.backup", "<key> in <odict>"),
        "effect": (
            *("<odict>.popitem(last=False)[0]", "<odict>.pop(<key>, 3)"),
            "<odict>.setdefault(<key>, <int>)",
        ),
    },
    statements=(
        "<odict>[<key>] = <value>",
        "<odict>.move_to_end(<key>)\n<odict>.move_to_end(<key>, last=False)",
        "<odict>.update({<key>: 1, k: <int>})\ndel <odict>[k]",
        "self.backup = self.cache.copy()\nself.cache[2] += 1",
        "for key, item in <odict>.items():\n    self.log.append(key - item)",
    ),
)

DICT_RECORDS: Final = Feature(
    declarations="""
class Lease(TypedDict):
    term: int
    holder: Proc | None


def recipient(letter):
    return letter["to"]
""",
    fields=(
        'lease: Lease = {"term": 0, "holder": None}',
        'node = {"phase": "idle", "votes": [1]}',
        'mail = [{"kind": "ask", "to": 0}, {"kind": "vote", "to": 1, "ok": True}]',
    ),
    expressions={
        "dict": ('{"kind": "ask", "to": <key>}', '{"kind": "vote", "to": k, "ok": <bool>}'),
        "letter": ("self.mail[0]", "self.mail[-1]", "self.mail[<key> - 1]"),
        "int": ('self.lease["term"]', "recipient(<letter>)", '<letter>.get("ttl", 3)'),
        "bool": (
            *('"ok" in <letter>', 'bool(<letter>.get("ok"))', "<letter> == <dict>"),
            *('self.lease["holder"] == p', 'self.node["phase"] == <word>'),
        ),
        "effect": ('self.mail.pop(0)["to"]',),
    },
    statements=(
        'self.lease["term"] += <value>\nself.node["votes"].append(<key>)',
        'self.lease = Lease(term=<int>, holder=p)\nself.node["phase"] = <word>',
        'self.mail.append({**<letter>, "to": <key>})\nself.lease = dict(self.lease, term=<key>)',
        "self.mail.insert(<key>, <dict>)",
        'match <letter>:\n    case {"ok": True, "to": to}:\n        self.n = to + 1',
    ),
)

PLAIN_CLASSES: Final = Feature(
    declarations="""
class Buffer:
    def __init__(self, rank, first=1):
        self.rank = rank
        self.items = [first]

    def __len__(self):
        return len(self.items)

    def __contains__(self, item):
        return item in self.items

    def __getitem__(self, index):
        return self.items[index]

    def __lt__(self, other):
        return self.rank > other.rank

    def put(self, item, /, *, step=1):
        self.items.append(item)
        self.rank += step
        return self.rank


class Switch:
    def __init__(self):
        self.level = 0

    def __bool__(self):
        return self.level % 2 == 1
""",
    fields=(
        "buffers = [Buffer(0), Buffer(1, first=2)]",
        "owned: dict[Proc, Buffer] = {q: Buffer(1) for q in Proc}",
        "switch = Switch()",
    ),
    expressions={
        "buffer": ("self.buffers[0]", "self.buffers[<key> - 1]", "self.owned[p]"),
        "int": ("len(<buffer>)", "<buffer>[-1]", "<buffer>.rank"),
        "bool": ("<key> in <buffer>", "<buffer> > <buffer>", "not <buffer>", "bool(self.switch)"),
        "effect": ("<buffer>.put(<key>, step=<key>)", "<buffer>.items.pop()"),
    },
    statements=(
        "buffer = <buffer>\nbuffer.put(<int>)\nself.switch.level += buffer.rank",
        "<buffer> = Buffer(<value>)",
        "for each in self.buffers:\n    each.rank += <key>",
        "clone = copy.deepcopy(<buffer>)\nclone.put(k)\nself.buffers.append(clone)",
    ),
)

DATACLASSES: Final = Feature(
    declarations="""
@dataclass
class Job:
    runs: int = 0
    workers: list[Proc] = field(default_factory=list)

    @property
    def cost(self):
        return self.runs + len(self.workers)


@dataclass
class Retry(Job):
    @property
    def cost(self):
        return 2 * self.runs
""",
    fields=("jobs: dict[int, Job] = {0: Job(), 1: Retry(1)}",),
    expressions={"int": ("self.jobs[<key> % 2].cost", "sum(x.runs for x in self.jobs.values())")},
    statements=(
        "job = self.jobs[<key>]\njob.runs += <value>\njob.workers.append(p)",
        "self.jobs[<key>] = Retry(<int>) if <bool> else Job()",
    ),
)

STRINGS: Final = Feature(
    declarations="""
class Level(IntEnum):
    LOW = 0
    HIGH = 2


class Role(StrEnum):
    IDLE = "idle"
    LEADER = "leader"
""",
    fields=(
        'mode: Literal["idle", "busy"] = "idle"',
        'store: dict[str, int] = {"idle": 1}',
        'text: str = "a"',
        "level: Level = Level.LOW",
        "role: Role = Role.IDLE",
    ),
    expressions={
        "word": ("self.mode", "self.role.value"),
        "int": ("self.store.get(<word>, 0)", "self.level + len(self.text)", "self.text.count('b')"),
        "bool": (
            *("self.role == <word>", "self.text.startswith('ab')", "<word>.upper() < 'C'"),
            "f'{self.mode}-{self.level.value}' == 'busy-2'",
        ),
    },
    statements=(
        "self.store[<word>] = <value>",
        "self.mode = 'busy' if <bool> else 'idle'\nself.level = Level(<key> // 2 * 2)",
        "self.role = Role.LEADER\nself.text += 'b' if <bool> else 'a'",
        "self.text = self.text[<key> :]",
    ),
)

TAGGED_TUPLES: Final = Feature(
    fields=('requests = [("get", 0), ("put", 1, 2)]', "tally: Counter[int] = Counter([0, 0, 1])"),
    expressions={
        "request": ("self.requests[0]", "self.requests[-1]"),
        "int": ("len(<request>)", "<request>[-1]", "self.tally.most_common(1)[0][1]"),
        "bool": ("<request>[:2] == ('put', <key>)", "('get', <key>) in self.requests"),
    },
    statements=(
        "self.requests.append(('get', <key>) if <bool> else ('put', k, <int>))",
        "kind, *operands = self.requests.pop(0)\nself.n = sum(operands) + len(kind)",
        "match <request>:\n    case ('put', key, _):\n        self.tally.update([key, k])",
    ),
)

LIBRARIES: Final = Feature(
    fields=("heap: list[int] = [0, 2, 1]", "grid: list[list[int]] = [[0] * N for _ in range(2)]"),
    expressions={
        "list": ("self.log", "self.heap", "self.grid[k % 2]", "STEPS", "[<int>, <key>]"),
        "int": (
            *("math.gcd(<int>, <int> - 4)", "math.prod(<list>)", "pow(<key>, 2).bit_count()"),
            *("bisect.bisect_right(<list>, <key>)", "sum(heapq.nlargest(<key>, <list>))"),
            "max(enumerate(<list>), key=operator.itemgetter(1))[0]",
            "sum(itertools.chain.from_iterable(self.grid))",
            "max(itertools.accumulate(itertools.islice(itertools.chain(<list>, [k]), 3)))",
            "sum(x - y for x, y in itertools.pairwise(<list>))",
            "sum(x < y for x, y in itertools.product(<list>, STEPS))",
            "sum(x < y for x, y in itertools.permutations(<list>, 2))",
            "sum(x - y for x, y in itertools.combinations(<list>, 2))",
            "sum(itertools.takewhile(lambda x: x != k, <list>))",
            "sum(itertools.dropwhile(lambda x: x < k, <list>))",
            "sum(itertools.filterfalse(lambda x: x == k, <list>))",
            "sum(x * y for x, y in itertools.combinations_with_replacement(<list>, 2))",
        ),
        "effect": ("heapq.heapreplace(self.heap, <key>)", "heapq.heappushpop(self.heap, <int>)"),
    },
    statements=(
        "self.grid[k % 2][<key>] = <value>",
        "rows = copy.deepcopy(self.grid)\nrows[0][k] += 1\nself.log = rows[0] + self.grid[0]",
        "bisect.insort_left(self.log, <int>)\nheapq.heappush(self.heap, <int>)",
        "heapq.heapify(self.log)\nself.n = heapq.heappop(self.log)",
    ),
)

CORE: Final = Feature(
    declarations="""
N = 3
STEPS = [1, 2]
COSTS = {"idle": 0, "busy": 2}
logger = logging.getLogger(__name__)


class Proc(Symmetric, size=2):
    pass


class Slot(NamedTuple):
    owner: Proc
    is_open: bool


def above(items, least):
    for item in items:
        if item > least:
            yield item
""",
    fields=("LIMIT: ClassVar[int] = 2", "n: int = 0", "log: list[int] = [1, 2]", "out = [0]"),
    expressions={
        "key": ("k", "k", "k", "0", "1", "2", "self.n % N", "(<int> % N)"),
        "word": ("'idle'", "'busy'", "('busy' if <bool> else 'idle')"),
        "int": (
            *("k", "self.n", "self.LIMIT", "len(self.log)", "COSTS.get(<word>, 1)"),
            *("<key> + <bool>", "sum(above(self.log, k))"),
        ),
        "bool": ("k == 1", "<int> < <int>", "<bool> and <bool>"),
        "effect": ("self.log.pop()", "(last := <int>) + last"),
        "value": ("<int>", "<int>", "<effect>"),
    },
    statements=(
        "self.n = previous = <value>\nself.log.append(previous)",
        "logger.debug('%s', <int>)",
        "try:\n    self.n = self.log[k]\nexcept IndexError:\n    self.n = <int>",
    ),
)
"""What every spec has."""

FEATURES: Final = (
    *(TUPLES, DEQUES, DEFAULT_DICTS, ORDERED_DICTS, DICT_RECORDS),
    *(PLAIN_CLASSES, DATACLASSES, STRINGS, TAGGED_TUPLES, LIBRARIES),
)
