"""Generate specs whose mutable objects are read, moved, copied, replaced and removed."""

from __future__ import annotations

from random import Random
from typing import Final

_HEADER: Final = """
@dataclass
class Box:
    n: int = 0
    on: bool = False
    tags: list = field(default_factory=list)
class Shelf:
    def __init__(self, n):
        self.n, self.top, self.queue = n, Box(n), deque([Box()])
        self.mixed = {"box": Box(), "n": 0}
class S(Spec):
    @init
    def start(self):
        self.unread = self.out = 0
        self.row = [Box(oneof([0, 1])), Box(2, tags=[1])]
        self.named = {"b": Box(oneof([1, 2])), "a": Box(on=oneof([False, True]))}
        self.shelf = Shelf(oneof([0, 1]))
"""
_BOXES: Final = (
    *("self.row[0]", "self.row[-1]", "self.named['a']", "self.named['b']", "self.shelf.top"),
    *("self.shelf.queue[0]", "self.shelf.mixed['box']"),
)
_CONDITIONS: Final = (
    *("{a}.n == {n}", "{a}.on", "not {a}.tags", "{a} != {b}", "{a}.n <= {b}.n", "{a} in self.row"),
    *("len(self.row) > {n}", "'c' not in self.named", "hasattr({a}, 'extra')", "self.shelf.n"),
    *("any(box.on for box in self.named.values())", "'1' in repr({a})", "copy.copy({a}).n"),
    *("self.shelf.mixed['n'] == {n}", "[box.n for box in self.named.values()][0]"),
    "sum([self.named[key].n for key in {{'a', 'b'}}]) > {n}",
)
_STATEMENTS: Final = (
    *("{a}.n = ({b}.n + 1) % 3", "{a}.n = {n}", "{a}.on = not {a}.on", "{a}.extra = {n}"),
    *("{a}.tags = [{n}]", "{a}.tags.append({n})", "{a}.tags, {b}.tags = {b}.tags, {a}.tags"),
    *("{a}, {b} = {b}, {a}", "{a} = Box({n})", "{a} = copy.deepcopy({b})", "{a} = copy.copy({a})"),
    *("{a} = self.row.pop()", "box = {a}; {a} = Box(); self.row.append(box)", "del self.row[0]"),
    *("self.row.reverse()", "self.row.sort(key=lambda box: box.n)", "self.row.insert(0, Box())"),
    *("self.row = [box for box in self.row if box.n != {n}]", "oneof(self.row).n = {n}"),
    *("self.named['c'] = self.named.pop('a')", "self.named['a'] = self.named.pop('a', Box())"),
    *("self.named = dict(zip('ab', [self.named['b'], self.named['a']]))", "self.out = {a}.n"),
    *("self.shelf.queue.append(self.shelf.top); self.shelf.top = self.shelf.queue.popleft()",),
    *("self.shelf = Shelf({a}.n)", "self.shelf.mixed['n'] = {a}.n", "delattr({a}, 'n')"),
    *("self.shelf.queue, self.row = deque(self.row), list(self.shelf.queue)",),
    *("box = {a}; {a} = Box(); {b}.tags = [box]", "for key in {{'a', 'b'}}: self.named[key].n = 1"),
)


def random_object_spec(random: Random) -> str:
    """Return the text of a spec `S`, for `declared_program`.  Its steps and claims may raise."""

    def draw(forms: tuple[str, ...]) -> str:
        first, second = random.sample(_BOXES, 2)
        return random.choice(forms).format(a=first, b=second, n=random.randrange(3))

    lines: list[str] = []
    for number in range(5):
        lines += "@action", f"def step{number}(self):"
        if random.randrange(2):
            lines.append(f"    require({draw(_CONDITIONS)})")
        lines += (f"    {draw(_STATEMENTS)}" for _ in range(random.randint(1, 2)))
    for number in range(2):
        lines += "@invariant", f"def claim{number}(self):"
        lines.append(f"    return bool({draw(_CONDITIONS)} or {draw(_CONDITIONS)})")
    return _HEADER + "".join(f"    {line}\n" for line in lines)
