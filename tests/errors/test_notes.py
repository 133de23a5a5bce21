"""A note names what the user wrote, and its helps lead to native code with symmetry reduction."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

SPECS = Path(__file__).parent / "specs"
LOOPS = """\
from typing import Iterable
from modelcheck import Spec, Symmetric, action, oneof
class Node(Symmetric, size=3): ...
class S(Spec):
    up: set[Node] = set()
    last: Node | None = None
    def down(self) -> Iterable[Node]: return set(Node) - self.up
    @action
    def start(self):
        for x in Node:
            if len(self.down()) > 1: self.up.add(x)
    @action
    def visit(self):
        for x in Node:
            self.last = x
"""


def load(stem: str, name: str):
    return select_tier(load_spec_file(SPECS / f"{stem}.py", {}), name)


@pytest.fixture
def check(tmp_path: Path, capfd: pytest.CaptureFixture[str]):
    def output(text: str) -> str:
        (path := tmp_path / "spec.py").write_text(text, encoding="utf-8")
        assert run(["check", str(path)]) == 0
        return " ".join("".join(capfd.readouterr()).split())

    return output


@pytest.mark.parametrize(
    ("stem", "name"),
    [
        ("invented_name_in_help", "Tickets"),
        ("one_line_loses_the_compiler", "Annotation"),
        ("one_line_loses_the_compiler", "Parameterised"),
    ],
)
def test_annotations_and_constructors_compile(stem: str, name: str) -> None:
    spec = load(stem, name)
    assert (spec.reasons, spec.is_newly_compiled) == ((), True)


@pytest.mark.parametrize("name", ["Star", "Merge", "Total"])
def test_a_note_has_a_help_and_no_operator_from_a_rewrite(name: str) -> None:
    (reason,) = load("one_line_loses_the_compiler", name).reasons
    assert reason.advice
    assert "`|`" not in reason.message


@pytest.mark.thorough
@pytest.mark.usefixtures("without_order_presumption")
def test_the_help_for_symmetric_keys_does_not_sort_them(check) -> None:
    text = (SPECS / "sorted_help_on_symmetric.py").read_text(encoding="utf-8")
    output = check(text)
    assert "sorted(" not in output
    assert "the loop over `counts.items()`" in output
    assert "`the(matches)`" in output
    loop = text[text.index("for candidate") : text.index("return candidate")]
    fix = "matches = {c for c, n in counts.items() if n >= 2}\n        if matches: "
    fixed = text.replace(loop, f"{fix}candidate = the(matches); ").replace(
        ", require", ", require, the"
    )
    assert "symmetry reduction over Node" in check(fixed)


@pytest.mark.thorough
def test_an_accelerated_check_lists_every_place_and_a_way_back_to_symmetry(check) -> None:
    output = check(LOOPS)
    assert "may matter at spec.py:7 [MC188], spec.py:15 [MC187]" in output
    assert "`x = oneof(todo)`" in output
    loop = "todo = frozenset(Node)\n        while todo:\n            x = oneof(todo); todo -= {x}"
    assert "symmetry reduction over Node" in check(LOOPS.replace("for x in Node:", loop))


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("header", ["", "from __future__ import annotations"])
def test_an_annotation_of_a_saved_local_is_only_a_hint(header: str) -> None:
    text = f"""{header}
from typing import Hashable, Iterable
from modelcheck import Spec, process
class S(Spec):
    n: int = 0
    def echo(self, k: Hashable):
        yield "b"
        return k
    @process
    def run(self):
        items: Iterable[int] = frozenset((1, 2))
        yield "a"
        self.n = yield from self.echo(len(items))
"""
    assert not select_tier(load_spec_file(Path("spec.py"), {}, text=text), "S").reasons


@pytest.mark.thorough
def test_the_first_note_on_dicts_that_serve_as_records_asks_for_dataclasses() -> None:
    first, *_ = load("kubelet_stale_list", "Cluster").reasons
    assert "a dict whose values have several types" in first.message
    assert "`@dataclass" in first.help


def test_a_note_lists_the_limits_behind_a_dispatch_on_any_object() -> None:
    text = """
from modelcheck import Spec, action
class Server:
    def __init__(self): self.n = 0
    def do_put(self, k):
        self.n = int(complex(1).real)
        return [k]
class S(Spec):
    server: Server = Server()
    verb: str = "put"
    @action
    def step(self):
        for _ in getattr(self.server, "do_" + self.verb)(1): pass
"""
    reasons = select_tier(load_spec_file(Path("spec.py"), {}, text=text), "S").reasons
    assert [reason.span.line for reason in reasons] == [6, 13]


@pytest.mark.thorough
def test_the_notes_of_an_accelerated_search_fit_the_terminal(tmp_path, capfd, monkeypatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.chdir(tmp_path)
    Path("spec.py").write_text(LOOPS, encoding="utf-8")
    assert run(["check", "spec.py"]) == 0
    notes = capfd.readouterr().err
    assert "note: no symmetry reduction" in notes
    assert max(map(len, notes.splitlines())) <= 80


def test_a_note_attributes_a_type_to_the_compiler_and_shows_no_placeholder() -> None:
    text = """
from modelcheck import Spec, action
class S(Spec):
    table: dict[int, set[int]] = {}
    @action
    def step(self): self.table[1] = {n for n in self.table.pop(0, ())}
"""
    (reason,) = select_tier(load_spec_file(Path("spec.py"), {}, text=text), "S").reasons
    assert reason.message.startswith("the compiler infers set[int] | tuple here")
