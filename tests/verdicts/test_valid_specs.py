"""Valid specs are not rejected where an analysis has only an approximation."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.python_tier import PRELUDE, check, violations

from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

PROCESS = """\
@dataclass
class Store:
    size: int = 1
    def __getitem__(self, key):
        if key >= self.size:
            raise FileNotFoundError(key)
        return 1
class S(Spec):
    store: Store = Store()
    missed: bool = False
    def read(self):
        yield "read"
        {body}
    @process
    def reader(self):
        try:
            yield from self.read()
        except FileNotFoundError:
            self.missed = True
    @invariant
    def found(self):
        return not self.missed
"""

EVENTS = """\
A, B, Event = namedtuple("A", "a"), namedtuple("B", "b"), namedtuple("Event", "kind obj")
def number(kind, obj):
    return obj if kind == "int" else obj.count(1)
class S(Spec):
    event: Event = Event("a", A(1))
    n: int = 0
    @action
    def step(self):
        event = self.event
        {body}
    @invariant
    def small(self):
        return self.n < 2
"""


def notes(text: str):
    return select_tier(load_spec_file(Path("spec.py"), {}, text=PRELUDE + text), "S").reasons


@pytest.mark.thorough
@pytest.mark.parametrize("key", [0, 1])
@pytest.mark.parametrize(
    "body",
    [
        "if self.store[{}]: yield 'hit'",
        "while self.store[{}]: yield 'hit'",
        "return self.store[{}]",
        "match self.store[{}]:\n            case 1: yield 'hit'",
    ],
)
def test_a_process_catches_what_a_special_method_raises(body, key):
    result = check(PROCESS.format(body=body.format(key)))
    assert [*violations(result)] == (["found"] if key else [])


@pytest.mark.parametrize(
    "body",
    [
        "self.event = Event('b', B(event.obj.a if event.kind == 'a' else event.obj.b))",
        "self.n = number('int', self.n) * number('list', [self.n])",
    ],
)
def test_an_attribute_that_an_inferred_type_lacks_is_left_to_cpython(body):
    text = EVENTS.format(body=body)
    assert not any(note.rejects for note in notes(text))
    assert not violations(check(text))


def test_the_note_for_a_computed_method_name_quotes_it_and_has_a_rewrite():
    text = EVENTS + "    def on_a_1(self): self.n = 1\n"
    (note,) = notes(text.format(body="getattr(self, f'on_{event.kind}_{event.obj.a}')()"))
    assert "`getattr(self, f'on_" in note.message
    rewritten = note.help.split("`")[1] + "\n            case 'on_a_1': self.on_a_1()"
    assert not violations(check(text.format(body=rewritten)))
