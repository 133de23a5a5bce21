"""Code that the compiler accepts, and code just beyond each of its limits.

`tests/docs/test_compiled_subset.py` compiles each case, and `compiled_subset_page.py` shows it.
"""

from __future__ import annotations

import re
from textwrap import indent
from typing import Final, NamedTuple

IMPORTS: Final = """
import bisect, copy, enum, itertools, math, operator
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Generic, Literal, NamedTuple, NewType, TypedDict, TypeVar
from modelcheck import Map, Spec, Symmetric, action, fail, least, one, oneof, require
"""
CLASSES: Final = """\
class Node(Symmetric, size=2): ...


@dataclass
class Job:
    runs: int = 0
"""
SPEC: Final = """\
class Example(Spec):
    n: int = 0
    text: str = "a"
    log: list[int] = [0, 1]
    seen: set[int] = {0, 1}
    votes: dict[int, int] = {}
    window: deque[int] = deque([0], maxlen=3)
    backlog: deque[int] = deque([0])
    queue: list[Job] = [Job(), Job()]
    jobs: dict[int, Job] = {0: Job(), 1: Job()}
    links: dict[Node, list[int]] = {peer: [] for peer in Node}

    @action
    def step(self, node: Node):
"""
_CHOICE: Final = re.compile(r"<<(.*?)\|(.*?)>>", re.DOTALL)


class Case(NamedTuple):
    """A statement about the compiler, with the body of an action and the definitions that show it.

    In the code, `<<outside|inside>>` is a part beyond a limit, and its nearest form within it.
    """

    statement: str
    body: str
    definitions: str = ""
    fields: str = ""

    @property
    def is_limit(self) -> bool:
        return self.inside() != self.outside()

    def inside(self) -> Case:
        return self._choose(r"\2")

    def outside(self) -> Case:
        return self._choose(r"\1")

    def source(self) -> str:
        spec = SPEC + indent(self.body, " " * 8)
        return "\n".join((IMPORTS, CLASSES, self.definitions, spec, indent(self.fields, " " * 4)))

    def _choose(self, group: str) -> Case:
        parts = (self.body, self.definitions, self.fields)
        return Case(self.statement, *(_CHOICE.sub(group, code) for code in parts))


_TYPES: Final = (
    Case(
        "A field may be a `bool`, an `int`, a `str`, a `NewType` of `int` or `str`, a `Literal`, "
        "an enum, a sort, a record, or a union of disjoint types. Without bounds, compiled code "
        "makes room for the values that occur. CPython takes over if an integer needs more than "
        "60 bits, or a collection outgrows 4,096 elements or more.",
        "self.owner = node",
        "Term = NewType('Term', int)",
        "term: Term = Term(0)\nphase: Literal['idle', 'busy'] = 'idle'\nowner: Node | None = None",
    ),
    Case(
        "It may also be a `set`, `list`, `dict`, `deque`, `defaultdict`, `OrderedDict` or "
        "`Counter` of these. A member of a set, or a key, may be a `frozenset`, `tuple` or `Map`.",
        "self.views.add(Map({peer: 0 for peer in Node}))",
        fields="views: set[Map[Node, int]] = set()\n"
        "quorums: dict[frozenset[Node], tuple[int, ...]] = {}",
    ),
    Case(
        "Every assignment to a deque field gives it the same constant `maxlen`, or none.",
        "self.window = deque([], maxlen=<<2|3>>)",
    ),
    Case(
        "A `defaultdict` has a constant default. Its annotation may also say `dict`.",
        "self.retries[node] += 1",
        fields="retries: dict[Node, int] = defaultdict(int)",
    ),
    Case(
        "An `OrderedDict`'s `move_to_end`, and the result of its `popitem`, need immutable values.",
        "self.cache[0] = <<Job()|1>>\nkey, value = self.cache.popitem()",
        fields="cache: OrderedDict[int, <<Job|int>>] = OrderedDict()",
    ),
    Case(
        "An enum has its usual attributes, lookups, methods and properties. A `Flag` does not "
        "compile.",
        "self.n = oneof([Mode.R, Mode.W]).value",
        "class Mode(enum.<<Flag|Enum>>):\n R = 1\n W = 2",
    ),
)
_STATEMENTS: Final = (
    Case(
        "Assignments may be annotated, chained, augmented or unpacking.",
        "low: int = 0\nlow = high = self.n\nhigh += 1\nlow, high = high, low\ndel self.votes[low]",
    ),
    Case(
        "Loops may have `break`, `continue` and `else`. A collection, a number or an optional "
        "value may be a condition.",
        "while self.log:\n if self.log.pop(): break\nelse:\n assert self.n",
    ),
    Case(
        "`is` may test for `None`, a Boolean or an enum member.",
        "if self.votes.get(0) is None or (self.n > 0) is True: raise ValueError",
    ),
    Case(
        "`match` takes records, tuples, lists, dicts, enums, strings, `None` and integers, with "
        "captures, alternatives and guards.",
        "match self.log:\n case [0 | 1, last] if last > 0: self.n = last\n case _: pass",
    ),
    Case(
        "A `try` may catch `KeyError`, `IndexError`, `LookupError` or `ValueError` from "
        "subscripts, `pop`, `remove` and `index`. So may `with suppress(...)`.",
        "with suppress(KeyError): self.n = self.votes[0]",
    ),
    Case(
        "The body of such a `try` has no loop.",
        "try:\n <<for i in range(2): |>>self.log.pop()\nexcept IndexError: pass",
    ),
    Case(
        "The body of such a `try` calls no helper.",
        "try: self.n = <<head(self.log)|self.log[0]>>\nexcept IndexError: pass",
        "def head(log): return log[0]",
    ),
    Case(
        "A `try` that catches only your own exception classes may contain any code. But a helper "
        "that raises one has no `return` in a loop.",
        "try: self.n = find(self.log)\nexcept Missing: pass",
        "class Missing(Exception): ...\n"
        "def find(log):\n <<for i in log|if log>>:\n  if log[0]: return 1\n raise Missing",
    ),
    Case(
        "A handler may log your exception. It may read its `str()` and stored arguments, unless it "
        "was raised in a loop.",
        "try:\n <<for i in self.log|if self.log>>: raise Busy(2)\n"
        "except Busy as error: self.n = error.delay",
        "class Busy(Exception):\n def __init__(self, delay: int): self.delay = delay",
    ),
    Case(
        "`print` and logging compile, unless they show an object with its own `__repr__`, "
        "`__str__` or `__format__`.",
        "print(Shown(self.n))",
        "@dataclass\nclass Shown:\n n: int\n def <<__repr__|name>>(self): return 'a'",
    ),
    Case(
        "`:=`, `pop`, `popleft`, `setdefault` and helpers with side effects may be part of an "
        "expression, but not of a lambda or a comprehension. Such calls do compile in a list "
        "comprehension with one `for`.",
        "self.seen = <<{|set([>>self.log.pop() for i in range(2)<<}|])>>",
    ),
    Case(
        "`fail` may be an operand.",
        "self.n = self.votes.get(0) or fail('no vote')",
    ),
    Case(
        "A local may hold an iterator, if the next statement has its only use, and evaluates only "
        "names and literals before it.",
        "pairs = zip(self.log, self.log)\n<<self.log.pop()|>>\nself.n = sum(a for a, b in pairs)",
    ),
)
_NUMBERS: Final = (
    Case(
        "Integers have all their operators except `/`, and a condition counts as 0 or 1.",
        "self.n = (self.n >> 1) + (~self.n & 3 ^ 1) + 2 ** self.n // 3 % 5 + (self.n > 0)\n"
        "self.n = self.n.bit_length() + self.n.bit_count()",
    ),
    Case("An `int` cannot store `True`.", "self.n = <<True|1>>"),
    Case("`math.gcd` takes two numbers.", "self.n = math.gcd(self.n, 4<<, 6|>>)"),
    Case(
        "An integer may be computed from constants with floats, `math` and `round`. The lengths of "
        "constants and sorts count as constants.",
        "self.n = math.comb(4, 2) + round(0.6 * <<self.n|len(Node)>>)",
    ),
    Case(
        "An integer may be compared with a constant float.",
        "if self.n > len(Node) / 2 or self.n <= 2.5: self.n = 0",
    ),
    Case(
        "A quotient may be compared, or rounded by `floor` or `ceil`, if the divisor is a constant "
        "whole number.",
        "self.n = math.ceil(self.n / <<len(self.log)|3>>)",
    ),
)
_STRINGS: Final = (
    Case(
        "Any string may be compared, searched, measured, indexed, iterated or converted by `int`.",
        "if self.text.upper().startswith('A') and 'a' in self.text: self.n = len(self.text)",
    ),
    Case(
        "`+`, `*`, `%`, `str` and f-strings compile if their operands have at most 1,024 "
        "combinations. Constants, `Literal` types, enums, bounded integers, elements of an "
        "`Ordered` sort and loop variables over constants have few values.",
        "for i in range(3): self.text = f'job{i}'",
    ),
    Case(
        "A field, or a value of a dict field, may grow by `+=`. It then supports comparison, `+`, "
        "`len`, indexing, slices, iteration, `startswith` and `endswith`, and `in` and `count` "
        "with one character.",
        "self.text += 'b'\nself.n = self.text.count('b')",
    ),
    Case(
        "`join` needs a constant separator, and parts that have an order.",
        "self.text = <<self.text|','>>.join(['a', 'b'])",
    ),
    Case(
        "A `str` field cannot hold a member of a `StrEnum`.",
        "self.text = Mode.R<<|.value>>",
        "class Mode(enum.StrEnum):\n R = 'r'",
    ),
)
_COLLECTIONS: Final = (
    Case(
        "Sets, dicts and `Counter`s have their operators, also on `keys()`.",
        "self.seen = (self.seen | {2}) - (self.votes.keys() & {1}) ^ {3}\n"
        "self.votes = {**self.votes, 0: 1} | dict.fromkeys(range(2), 0)\n"
        "self.n = int(self.votes.items() <= self.votes.items())\n"
        "self.n = (Counter(self.log) + Counter(self.seen) - Counter([1]))[0]",
    ),
    Case(
        "A `Map` has `|`, `get`, `keys`, `values`, `items` and `copy`. An item of a dict is a "
        "`tuple`, if its value is immutable.",
        "table = Map({0: self.n}) | Map({1: 2})\nself.n = table.copy().get(0, 1)\n"
        "self.seen = set(table.keys()) | set(table.values()) | {max(table.items())[1]}",
    ),
    Case(
        "`union` and the like need at least one argument. `set().union(*sets)` and "
        "`set.intersection(*sets)` compile too.",
        "self.seen = self.seen.union(<<|{2}>>)",
    ),
    Case(
        "Lists, tuples and deques have `+`, `*`, `<` and unpacking. A list's slice may be assigned "
        "or deleted.",
        "if self.log * 2 < [*self.log, 1] + [2]: del self.log[:1]\nself.log[1:] = [3]",
    ),
    Case(
        "`Counter.subtract`, `chain.from_iterable` and `zip(*rows)` compile too.",
        "self.bag.subtract(self.log)\nrows = [(1, 2), (3, self.n)]\n"
        "self.log = list(itertools.chain.from_iterable(zip(*rows)))",
        fields="bag: Counter[int] = Counter([0, 1])",
    ),
    Case(
        "`deepcopy` needs a value in which no parts are shared.",
        "job = Job()\nself.queue = copy.deepcopy([job, <<job|Job()>>])\nself.queue[0].runs = 1",
    ),
    Case("A slice has a literal step.", "self.log = self.log[::<<self.n + 1|2>>]"),
    Case("`index` takes no start or stop.", "self.n = self.log.index(1<<, 1|>>)"),
    Case("A deque with a `maxlen` has no `insert`.", "self.<<window|backlog>>.insert(0, 1)"),
    Case(
        "Lists, tuples and deques are never equal, so one cannot take the place of another.",
        "self.log = <<tuple|list>>(self.backlog)",
    ),
    Case(
        "`combinations`, `permutations` and `product` need a constant length.",
        "self.n = len(list(itertools.combinations(self.log, <<self.n|2>>)))",
    ),
    Case(
        "`bisect` and `insort` compile like their `_right` forms. Keywords do not compile.",
        "bisect.insort(self.log, 1<<, lo=1|>>)",
    ),
    Case(
        "A function argument such as `key=` is a lambda, a helper, a builtin, or a getter or "
        "operator from `operator`.",
        "self.n = max(enumerate(self.log), key=operator.itemgetter(1))[0]",
    ),
    Case(
        "The key of `sort` must not read that list, which CPython empties during the sort.",
        "self.log.sort(key=lambda i: i + len(self.<<log|seen>>))",
    ),
    Case(
        "`least` cannot choose among `Counter`s.",
        "self.n = len(least([<<Counter|frozenset>>(self.log)]))",
    ),
    Case(
        "`least` cannot choose among `OrderedDict`s.",
        "self.n = len(least([<<OrderedDict|dict>>({0: self.n})]))",
    ),
)
_RECORDS: Final = (
    Case(
        "Records have `replace` or `_replace`, class constants and `type(x).__name__`. A tuple may "
        "be unpacked into one.",
        "pair = (1, 2)\nballot = Ballot(*pair)._replace(owner=0)\n"
        "self.text = type(ballot).__name__",
        "class Ballot(NamedTuple):\n number: int\n owner: int",
    ),
    Case(
        "A tuple's index may vary if all its items have one type.",
        "pair = (1, <<'a'|2>>)\nself.n = pair[self.n]",
    ),
    Case(
        "Tuples with optional items may be compared by `<`. A fixed tuple converts to "
        "`tuple[T, ...]`, which has `count` and `index`.",
        "if (0, self.votes.get(0)) < (1, self.votes.get(1)): self.path = (1, 2)\n"
        "self.n = self.path.count(1) + self.path.index(1)",
        fields="path: tuple[int, ...] = (1,)",
    ),
    Case(
        "One collection may hold tuples of several lengths. An operation that does not fit the "
        "value is an evaluation error.",
        "message = oneof([('ping',), ('ack', 1)])\nif len(message) == 2: self.n = message[1]",
    ),
    Case(
        "A tuple may hold a list, unless it is stored in a field or another value.",
        "self.n, self.log = handle(self.n)",
        "def handle(n): return n + 1, [n]",
    ),
    Case(
        "The fields of a frozen record have immutable types. A dataclass that is not frozen may "
        "hold collections, but cannot be in a set, a key or an action's parameter.",
        "self.sent.add(Batch(<<[1]|(1,)>>))",
        "@dataclass(frozen=True)\nclass Batch:\n items: <<list[int]|tuple[int, ...]>>",
        "sent: set[Batch] = set()",
    ),
    Case(
        "A dataclass may have defaults, `__post_init__` and subclasses. Unless it is frozen, it "
        "may have `eq=False`, and a `field(init=False)` that a factory or `__post_init__` sets. It "
        "has no `InitVar`, `compare=False` or `__init__` of its own.",
        "self.n = Lease(1).term",
        "@dataclass\nclass Lease:\n term: int = field(default=0<<, compare=False|>>)",
    ),
    Case(
        "`replace` needs a dataclass without `__post_init__`.",
        "self.n = replace(Lease(1), term=2).term",
        "@dataclass\nclass Lease:\n term: int\n"
        " def <<__post_init__|advance>>(self): self.term += 1",
    ),
    Case(
        "A plain class is a mutable record, if `__init__` assigns its fields on every path, itself "
        "or through methods in the same file. `__init__` must not pass `self` on, and the only "
        "base from a library is `ABC`. Instances cannot be compared or hashed.",
        "self.n = int(<<Lease(1) == Lease(self.n)|Lease(1).term == self.n>>)",
        "class Lease:\n def __init__(self, term: int): self.term = term",
    ),
    Case(
        "A `TypedDict`, or a dict with literal string keys, is a record. It has subscripts, `get` "
        "and `in`, also with a computed key, and `update`, `{**m, 'k': v}`, `dict(m, k=v)` and "
        "mapping patterns. Its keys cannot be added, deleted or iterated. It can be an action's "
        "parameter if its values are immutable and are never assigned.",
        "<<del self.row['term']|self.row['term'] += 1>>",
        "class Row(TypedDict):\n term: int\n owner: str",
        "row: Row = {'term': 0, 'owner': 'a'}",
    ),
    Case(
        "A record class may be `Generic`, if its type arguments have no bounds. All its instances "
        "share one inferred type, and a subclass of `Box[Bit]` has the bounds of `Bit`.",
        "self.box.item += 1",
        "T = TypeVar('T')\n@dataclass\nclass Box(Generic[T]):\n item: T",
        "box: Box[int] = Box(0)",
    ),
    Case(
        "A record class may have properties, static and class methods, and may be nested. A call "
        "dispatches on the actual class. A class may be a constant of the spec, a helper's "
        "argument, or a pattern such as `case Base():`.",
        "for voter in self.voters: self.n += voter.vote()",
        "@dataclass\nclass Voter:\n choice: int = 1\n def vote(self): return self.choice\n"
        "class Liar(Voter):\n def vote(self): return 0",
        "voters: list[Voter] = [Voter(), Liar()]",
    ),
    Case(
        "A record may define `__int__` and `+ - * | & ^`, without their reflected and in-place "
        "forms. Plain classes and unordered dataclasses may also define `__len__`, `__bool__`, "
        "`__contains__`, `__getitem__` and the ordering operators.",
        "self.clock = self.clock + Clock(1)",
        "@dataclass(frozen=True)\nclass Clock:\n ticks: int\n"
        " def __add__(self, other): return Clock(self.ticks + other.ticks)",
        "clock: Clock = Clock(0)",
    ),
)
_HELPERS: Final = (
    Case(
        "Methods, properties, static methods, functions and named lambdas compile. So does a "
        "nested function, unless it both has a side effect and receives or captures a mutable "
        "object.",
        "def run(job):\n <<job.runs += 1|pass>>\n return job.runs\nself.n = run(self.queue[0])",
    ),
    Case(
        "A helper may call or pass on a callback. That is a bound method or, within one file, a "
        "lambda or a global function.",
        "announce(self.log.append)",
        "def announce(send): send(1)",
    ),
    Case(
        "`getattr`, or a local dict of bound methods, may select a method. A default is a method, "
        "or `None` if the next statement tests for it.",
        "worker = Worker()\nhandler = getattr(worker, 'on_' + self.text, None)\n"
        "if handler is not None: self.n = handler()",
        "@dataclass\nclass Worker:\n n: int = 0\n def on_a(self): return 1",
    ),
    Case(
        "A generator compiles if it only yields from nested `for` and `if` statements.",
        "self.n = int(any(i > 1 for i in positive(self.log)))",
        "def positive(log):\n for i in log:\n  if i > 0: yield i",
    ),
    Case(
        "Any other generator must have no `yield` in a `try`, and be consumed at once. A `for` in "
        "the same file does that, if it has no `break`, `return` or `else`, and assigns no local "
        "that is used outside. So do `extend`, a set's `update`, `yield from`, `list`, `tuple`, "
        "`set`, `frozenset`, `sorted` and `sum`.",
        "for i in drain(self.log):\n self.n = i\n if i: <<break|pass>>",
        "def drain(log):\n while log:\n  yield log.pop()",
    ),
    Case(
        "A helper may have keyword-only and positional-only parameters.",
        "self.n = scaled(self.n, by=2)",
        "def scaled(n, /, *, by): return n * by",
    ),
    Case(
        "A helper may have `*args` or `**kwargs`, and may forward them, unless it assigns to that "
        "parameter.",
        "self.n = total(1, self.n)",
        "def total(*items):\n <<items = items[1:]|pass>>\n return sum(items)",
    ),
    Case(
        "A call may unpack a tuple of fixed length, or a local dict with literal keys.",
        "self.n = add(*<<self.log|(1, self.n)>>)",
        "def add(a, b): return a + b",
    ),
    Case(
        "A constant is an integer, a Boolean, a string, an enum member, `one(...)`, `each(...)`, a "
        "`range` or a record, or any nesting of tuples, lists, sets and dicts of these.",
        "self.n = len(LIMITS['a'])",
        "LIMITS = {'a': [(1, <<2.5|2>>)]}",
    ),
)
_INFERENCE: Final = (
    Case(
        "A local or a field without an annotation has the union of the types that are stored in "
        "it. A test such as `is not None` or `isinstance` narrows a union.",
        "best = None\nfound = []\nfor i in self.log:\n best = i\n found.append(i)\n"
        "if best is not None: self.n = best + len(found)",
    ),
    Case(
        "A helper's parameter has the type of its argument at each call. An annotation that does "
        "not compile or fit is ignored, unless it has bounds or a `Literal`.",
        "self.n = count(self.log) + count(self.seen)",
        "def count(items: Iterator[int]): return sum(1 for item in items)",
    ),
    Case(
        "An action's parameter without an annotation gets its type from the collection in its "
        "guard.",
        "self.seen.add(2)",
        fields="@action\ndef drop(self, item):\n require(item in self.seen)\n"
        " self.seen.remove(item)",
    ),
    Case(
        "An attribute takes its `maxlen`, default factory or order from the value that it is "
        "constructed with.",
        "self.peer.retries[0] += 1",
        "class Peer:\n def __init__(self): self.retries: dict[int, int] = defaultdict(int)",
        "peer: Peer = Peer()",
    ),
    Case(
        "The default of `get` may be an empty collection of another class, if the result is only "
        "iterated, measured or searched.",
        "self.n = len(self.links.get(node, ()))",
    ),
)
_ORDER: Final = (
    Case(
        "A list that is built from a set or a dict cannot be stored.",
        "self.log = <<list|sorted>>(self.seen)",
    ),
    Case(
        "A local may hold such a list, if it is only tested, counted, sorted, chosen from, added "
        "to a set or iterated without order.",
        "odd = [i for i in self.seen if i % 2]\nself.n = <<odd[0]|len(odd)>>",
    ),
    Case(
        "A loop over a set or a dict has no `break`.",
        "for i in self.seen:\n self.n += i\n <<break|pass>>",
    ),
    Case(
        "It may return one literal, if it writes no field.",
        "self.n = find(self.seen)",
        "def find(seen):\n for i in seen:\n  if i > 0: return <<i|1>>\n return 0",
    ),
    Case(
        "It may write under its own key in a dict. A list index is no such key, since it may be "
        "negative.",
        "for i in self.seen: self.<<log|votes>>[i] = i",
    ),
    Case(
        "Messages may be appended to one list for each target, if those for one target have a "
        "defined order. Each holds its target in the same position.",
        "out = [(node, 0)] + [(<<node|peer>>, len(self.links[peer])) for peer in Node]\n"
        "for target, message in out: self.links[target].append(message)",
    ),
    Case(
        "Over a set or a dict, the keys of `sorted`, `min` and `max` must not tie. A key cannot "
        "tie if it holds the whole item, its negation, or an enum's value.",
        "self.log = sorted(self.seen, key=lambda i: <<i % 2|(i % 2, i)>>)",
    ),
    Case(
        "A test on the pairs of a set must be symmetric: swapping them only reorders the operands "
        "of `and`, `or`, `==`, `!=`, `+`, `*` or a set operation.",
        "self.n = int(all(a <<<|!=>> b for a, b in itertools.combinations(self.seen, 2)))",
    ),
    Case(
        "A set's `pop()` and `next(iter(...))` need a test that there is one element.",
        "if len(self.seen) <<>=|==>> 1: self.n = self.seen.pop()",
    ),
    Case(
        "`most_common` needs a `Counter` that is built there from ordered items, unless only the "
        "count is read.",
        "self.n = Counter(self.seen).most_common(1)[0][<<0|1>>]",
    ),
    Case(
        "A dict field has an order if it is built from constant ascending keys, and no step can "
        "add or remove one.",
        "<<self.jobs[self.n] = Job()|>>\nself.log = list(self.jobs)",
    ),
    Case(
        "A method cannot name an element of a symmetric sort. Use a constant from `one`.",
        "self.n = int(node == <<list(Node)[0]|FIRST>>)",
        "FIRST = one(Node)",
    ),
)
_ALIASING: Final = (
    Case(
        "You may change an object through a local, a loop variable, a helper's argument or result, "
        "or the result of `get`, `setdefault`, `next`, `min` or `max`. A temporary list of objects "
        "may be filtered, sliced and sorted.",
        "idle = [job for job in self.queue if job.runs < 2]\n"
        "min(idle, key=lambda job: job.runs).runs += 1",
    ),
    Case(
        "An object that you change must not come from `oneof`.",
        "job = <<oneof(self.queue)|self.queue[oneof([0, 1])]>>\njob.runs = 1",
    ),
    Case(
        "It must not come from a copy of a dict.",
        "jobs = self.jobs<<.copy()|>>\njobs[0].runs = 1",
    ),
    Case(
        "It may come from a `zip`, whose other operands are variables, constants or ranges.",
        "for job, n in zip(self.queue, <<[n + 1 for n in self.log]|range(2)>>): job.runs = n",
    ),
    Case(
        "It must not come from a list that was built by `append`.",
        "jobs = <<[]\nfor job in self.queue: jobs.append(job)|[job for job in self.queue]>>\n"
        "for job in jobs: job.runs = 1",
    ),
    Case(
        "It must not come from a list that was built by `+`.",
        "for job in self.queue<< + [self.jobs[0]]|>>: job.runs = 1",
    ),
    Case(
        "Two such objects cannot be swapped.",
        "<<self.jobs[0], self.jobs[1] = self.jobs[1], self.jobs[0]|>>\nself.jobs[0].runs = 1",
    ),
    Case(
        "Its container must not be rearranged while a local refers to it.",
        "job = self.queue[0]\n<<self.queue.reverse()|>>\njob.runs += 1",
    ),
    Case(
        "Two fields or entries must not share an object that changes.",
        "self.jobs[0] = <<self.queue[0]|Job()>>\nself.jobs[0].runs = 1",
    ),
)
CASES: Final = {
    "Types": _TYPES,
    "Statements and expressions": _STATEMENTS,
    "Numbers and quotients": _NUMBERS,
    "Strings": _STRINGS,
    "Collections": _COLLECTIONS,
    "Records and tuples": _RECORDS,
    "Helpers and constants": _HELPERS,
    "Type inference": _INFERENCE,
    "Iteration order": _ORDER,
    "Aliasing": _ALIASING,
}
"""The cases, by their heading on the page."""
