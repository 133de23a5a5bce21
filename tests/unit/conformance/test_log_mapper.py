"""Entries map to step patterns by name or by a mapping file, and faults name their line."""

from __future__ import annotations

import json
from dataclasses import dataclass
from functools import cache
from textwrap import dedent
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from modelcheck.conformance.growth import GrowableSpec, execute_companion, load_subject
from modelcheck.conformance.log_loader import MappedLog, build_problems
from modelcheck.conformance.mapping.interface import sequential_interface, spec_interface
from modelcheck.conformance.mapping.mapper import Mapper, find_mapping
from modelcheck.conformance.reading.files import read_logs
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.conformance.mapping.interface import Interface
    from modelcheck.logs.events import StepPattern

CHAT = """
from __future__ import annotations
from typing import NamedTuple
from modelcheck.components import PerfectLinks
from modelcheck.lang import Ordered, Spec, Symmetric, action, init, require

class Node(Ordered, size=2): ...
class Text(Symmetric, size=1): ...

class Note(NamedTuple):
    author: Node
    text: Text

class Chat(Spec):
    links: PerfectLinks[Node, Note]
    sent: dict[Node, int]
    total: int

    @init
    def start(self) -> None:
        self.links = PerfectLinks(Node, deliver=self.delivered)
        self.sent = {n: 0 for n in Node}
        self.total = 0

    def delivered(self, target: Node, source: Node, note: Note) -> None:
        self.total += 1

    @action
    def post_text(self, n: Node, target: Node, text: Text) -> None:
        self.links.send(n, target, Note(n, text))
        self.sent[n] += 1

    @action(by="note.author")
    def edit(self, note: Note) -> None:
        pass

    @action
    def reset(self) -> None:
        self.total = 0

    @action
    def empty(self, result: bool) -> None:
        require(result == (self.total == 0))
"""
REGISTER = """
class Register:
    value: int | None = None
    def read(self) -> int | None: return self.value
    def write(self, value: int, delay: int = 0) -> None: self.value = value
    def cas(self, old: int, new: int) -> bool: return self.value == old
    def swap(self, old, new): return self.value == old
"""
SOURCES = {
    "chat": CHAT,
    "untyped": CHAT.replace("self.total = 0", "self.total, self.tag = 0, {1.5}", 1),
    "register": REGISTER,
}
IMPORTS = "from {} import *\nfrom modelcheck.logs import *\n"


@dataclass
class Mapped:
    log: MappedLog
    interface: Interface
    sizes: dict[str, int]

    @property
    def patterns(self) -> list[tuple[StepPattern, ...]]:
        events = [it for _, each in self.log.problems for chain in each.chains for it in chain]
        return [each.patterns for each in sorted(events, key=lambda each: each.origin)]

    @property
    def steps(self) -> list[str]:
        return [" | ".join(map(self._format, each)) for each in self.patterns]

    def _format(self, pattern: StepPattern) -> str:
        name = "sees" if pattern.action is None else self.interface.operations[pattern.action].name
        text = f"{name}({', '.join(map(repr, pattern.arguments))})"
        text += "".join(f" -> {each}" for each in pattern.choices or ())
        text += "".join(f" = {each.value}" for each in pattern.observations)
        for element, logged in self.log.names.items():
            text = text.replace(repr(element), logged)
        return text


class Folder:
    """Holds the specs, each loaded once."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.load = cache(lambda name: load_subject(str(path / f"{name}.py"), ()))
        for name, source in SOURCES.items():
            (path / f"{name}.py").write_text(source)

    def map(self, spec: str, *files: list[object], mapping: str = "", **options: object) -> Mapped:
        """Map the files `p.log`, `q.log`, whose lines are objects or text."""
        paths = [self.path / f"{name}.log" for name in "pq"[: len(files)]]
        for path, lines in zip(paths, files, strict=True):
            path.write_text(
                "".join(f"{it if type(it) is str else json.dumps(it)}\n" for it in lines)
            )
        source = self.path / "mapping.py"
        source.write_text(IMPORTS.format(spec) + dedent(mapping))

        def make(interface: Interface) -> Mapper:
            names = execute_companion(source, interface.file)
            return Mapper(
                interface, find_mapping(names, source.name) if mapping else None, **options
            )

        subject = self.load(spec)
        if isinstance(subject, GrowableSpec):
            mapper = make(spec_interface(subject.initial.loaded))
        else:
            mapper = make(sequential_interface(subject.cls, subject.file))
        read = read_logs([*map(str, paths)], mapper.parser)
        identifiers = mapper.count(read)
        if isinstance(subject, GrowableSpec):
            mapper = make(spec_interface(subject.grow(identifiers.sizes).loaded))
        log = build_problems(mapper, read, identifiers)
        return Mapped(log, mapper.interface, identifiers.sizes)

    def error(self, spec: str, *files: list[object], **options: object) -> tuple[str, int, str]:
        with pytest.raises(ConfigError) as raised:
            self.map(spec, *files, **options)
        (error,) = raised.value.diagnostics
        return error.code, error.span.line, f"{error.message}: {error.help}"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Folder:
    return Folder(tmp_path_factory.mktemp("mapping"))


def jepsen(*operations: str) -> list[object]:
    """Return a history of `process type function value` lines."""
    rows = (each.split(maxsplit=3) for each in operations)
    return [f"{{:process {p}, :type :{t}, :f :{f}, :value {v}}}" for p, t, f, v in rows]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("spec", ["chat", "untyped"])
def test_keys_name_parameters_and_each_file_is_an_actor(folder: Folder, spec: str) -> None:
    mapped = folder.map(
        spec,
        [{"event": "PostText", "target": "q", "level": 1}, {"event": "edit"}],
        [{"event": "receive", "message": {"text": 5}}, {"event": "post_text", "args": ["p", 5]}],
    )
    assert mapped.steps == [
        "post_text(p, q, ANY)",
        "edit(Note(author=p, text=ANY))",
        "links.receive(q, ANY, Note(author=ANY, text=5))",
        "post_text(q, p, 5)",
    ]
    assert mapped.sizes == {"Node": 2, "Text": 1}
    assert mapped.log.unused_keys == {"level": 1}
    assert mapped.log.unseen == ("reset", "empty")
    assert (folder.load(spec).initial.loaded.description is None) == (spec == "chat")


def test_the_only_file_is_not_an_actor_but_a_logged_process_is(folder: Folder) -> None:
    lines = [{"event": "post_text"}, {"event": "post_text", "process": "x", "target": "y"}]
    assert folder.map("chat", lines).steps == ["post_text(ANY, ANY, ANY)", "post_text(x, y, ANY)"]


def test_a_counted_sort_that_an_event_leaves_unnamed_may_be_too_small(folder: Folder) -> None:
    named = {"event": "post_text", "args": ["x", "y", "t"]}
    assert folder.map("chat", [named]).log.partly_named == ()
    log = folder.map("chat", [named, {"event": "post_text", "n": "x", "target": "y"}]).log
    assert log.partly_named == ("Text",)


def test_a_logged_field_is_observed_whole_or_for_the_actor(folder: Folder) -> None:
    lines = [{"event": "post_text", "sent": 3, "total": 4}]
    mapped = folder.map("chat", lines, [{"event": "post_text", "sent": [["p", 3], ["q", 0]]}])
    assert mapped.steps == [
        "post_text(p, ANY, ANY) = 3 = 4",
        "post_text(q, ANY, ANY) = {p: 3, q: 0}",
    ]
    p, q = mapped.log.names
    state = SimpleNamespace(sent={p: 1, q: 2}, total=5)
    located = [it.location(state) for (each,) in mapped.patterns for it in each.observations]
    assert located == [1, 5, state.sent]


@pytest.mark.thorough
def test_a_field_without_an_annotation_is_not_compared_with_json(folder: Folder) -> None:
    assert folder.error("untyped", [{"event": "reset", "tag": [1.5]}])[:2] == ("MC821", 1)


def test_ignored_events_and_hidden_actions_are_reported(folder: Folder) -> None:
    lines = [{"event": "gc.start"}, {"event": "reset"}, {"event": "gc.start"}]
    log = folder.map("chat", lines, ignore=["gc.*"], hidden=["receive"]).log
    assert (log.events, log.ignored, log.hidden) == (1, {"gc.start": 2}, ("links.receive",))
    assert log.problems[0][1].hidden == (4,)
    assert folder.map("chat", lines, ignore=["*"]).log.problems == ()


def test_jepsen_outcomes_become_results(folder: Folder) -> None:
    history = jepsen(
        *("0 invoke read nil", "0 ok read nil", "0 invoke write [1 0]", "0 ok write [1 0]"),
        *("0 invoke cas [1 2]", "0 ok cas [1 2]", "0 invoke cas [1 3]", "0 fail cas [1 3]"),
        *("0 invoke write 4", "0 fail write 4", "0 invoke cas [2 5]", "0 info cas :timed-out"),
    )
    assert folder.map("register", history).log.ignored == {"cas (failed)": 1, "write (failed)": 1}
    mapped = folder.map("register", history, strict_fail=True)
    expected = ["read() -> None", "write(1, 0)", "cas(1, 2) -> 1", "cas(1, 3) -> 0", "cas(2, 5)"]
    assert mapped.steps == expected
    assert mapped.log.ignored == {"write (failed)": 1}


def test_the_result_of_a_call_is_the_parameter_result_of_an_action(folder: Folder) -> None:
    lines = [{"call": "empty"}, {"return": "empty", "result": False}, {"call": "empty"}]
    assert folder.map("chat", lines).steps == ["empty(False)", "empty(ANY)"]


def test_a_log_is_split_by_the_values_of_a_key(folder: Folder) -> None:
    lines = [{"event": "write", "value": n, "row": n % 2} for n in range(3)]
    log = folder.map("register", lines, split="row").log
    assert [(key, len(each.chains[0])) for key, each in log.problems] == [("0", 2), ("1", 1)]
    assert log.unused_keys == {}


@pytest.mark.parametrize(
    ("spec", "lines", "code", "line", "text"),
    [
        ("chat", [{"event": "reset"}, {"event": "rest"}], "MC820", 2, "did you mean `reset`?"),
        ("chat", [{"event": "\x1b[2J"}], "MC820", 1, r"`\x1b[2J`"),
        ("chat", [{"event": "edit", "note": {"text": []}}], "MC821", 1, "`note.text` of `edit`"),
        ("chat", [{"event": "reset", "total": True}], "MC821", 1, "is true, but must be int"),
        ("chat", [{"event": "reset", "args": [1]}], "MC821", 1, "must be absent"),
        ("chat", [{"call": "reset"}, {"return": "reset", "result": 1}], "MC827", 1, "returned 1"),
        ("chat", jepsen("0 invoke reset nil", "0 ok reset 3"), "MC827", 1, "returned 3"),
        ("register", [{"call": "read"}, {"return": "read", "value": 1}], "MC827", 2, "`result`"),
        ("register", [{"event": "write"}], "MC822", 1, "no key `value`"),
        ("register", jepsen("0 invoke read nil", '0 ok read "1"'), "MC821", 2, "`result`"),
        ("register", jepsen("0 invoke swap [1 2]", "0 ok swap [1 2]"), "MC827", 1, "-> bool"),
        ("register", jepsen("0 invoke read nil, :key 1"), "MC827", 1, "--split key"),
    ],
)
def test_a_faulty_entry_is_reported_at_its_line(
    folder: Folder, spec: str, lines: list[object], code: str, line: int, text: str
) -> None:
    error = folder.error(spec, lines)
    assert error[:2] == (code, line)
    assert text in error[2]


def test_a_function_returns_alternatives_several_steps_or_nothing(folder: Folder) -> None:
    mapping = """
        log = Log(Chat, hidden=Chat.edit, order={Node: ["z", "p", "silent"]})

        @log.event("tx", "resend")
        def send(who: Node, from_: Text, to: Node = ANY, **rest):
            if "dry" not in rest:
                posted = step(Chat.post_text, who, text=from_, target=to) | step("reset")
                return [posted.gives(lambda s: s.total, 1), sees(lambda s: s.total, 2)]
    """
    lines = [{"event": "tx", "from": "t"}, {"event": "resend", "from": "t", "dry": 1}]
    mapped = folder.map("chat", [*lines, {"event": "reset"}], mapping=mapping)
    assert mapped.steps == ["post_text(p, ANY, t) = 1 | reset() = 1", "sees() = 2", "reset()"]
    assert [name for it, name in mapped.log.names.items() if "Node" in repr(it)] == [
        "z",
        "p",
        "silent",
    ]
    assert (mapped.log.ignored, mapped.log.hidden) == ({"resend": 1}, ("edit",))


def test_an_open_call_is_mapped_for_both_boolean_results(folder: Folder) -> None:
    mapping = """
        log = Log(Register)

        @log.call
        def cas(old: int, new: int, result: bool):
            return step(Register.write, new) if result else step(Register.read).returns(old + 1)

        @log.call
        def read(result: int | None):
            return sees(lambda s: s.value, result)
    """
    history = jepsen(
        "0 invoke cas [1 5]", "1 invoke cas [2 6]", "1 fail cas [2 6]", "1 invoke read nil"
    )
    mapped = folder.map("register", history, mapping=mapping, strict_fail=True)
    assert mapped.steps == ["write(5, 0) | read() -> 2", "read() -> 3"]


def test_a_parser_reads_another_format(folder: Folder) -> None:
    mapping = """
        log = Log(Register)

        @log.parser
        def parse(line):
            name, _, value = line.partition("=")
            return {"event": name, "value": int(value)} if value else None
    """
    assert folder.map("register", ["hello", "write=3"], mapping=mapping).steps == ["write(3, 0)"]


@pytest.mark.parametrize(
    ("parameters", "body", "code", "text"),
    [
        ("", "1 / 0", "MC823", "mapping.py:6"),
        ("", "Chat.reset", "MC824", "returns <function"),
        ("", "step(Chat.delivered)", "MC824", "`delivered`, which is not an action"),
        ("", "step(Chat.edit)", "MC824", "wrong arguments to `edit(note)`"),
        ("t: str", "step(Chat.edit, Note(ANY, t))", "MC824", "passes str for Text in `note`"),
        ("", "sees(lambda s: s.totl, 1)", "MC824", "did you mean `total`?"),
        ("", "sees(3, 1)", "MC824", "as a location"),
        ("", "sees(lambda s: s.total, 1).appends(lambda s: s.sent, [])", "MC824", "not a step"),
        ("", "step(Chat.reset).returns(1)", "MC824", "`gives`"),
        ("t: int", "None", "MC821", '`t` of `go` is "x", but must be int'),
        ("u: int", "None", "MC822", "no key `u`; it has `event`, `t`"),
    ],
)
def test_a_faulty_function_is_reported_at_the_entry(
    folder: Folder, parameters: str, body: str, code: str, text: str
) -> None:
    mapping = f"log = Log(Chat)\n@log.event\ndef go({parameters}):\n    return {body}\n"
    error = folder.error("chat", [{"event": "reset"}, {"event": "go", "t": "x"}], mapping=mapping)
    assert error[:2] == (code, 2)
    assert text in error[2]


@pytest.mark.parametrize(
    ("mapping", "code", "text"),
    [
        ("x = 1", "MC825", "no `Log`"),
        ("log = Log(Note)", "MC825", "is for `Note`"),
        ("log = Log(Chat, hidden=['rest'])", "MC825", "did you mean `reset`?"),
        ("log = Log(Chat, order={Node: ['a', 'a']})", "MC825", "distinct"),
        ("log = Log(Chat, order={Node: int})", "MC825", "raised ValueError"),
        ("log = Log(Chat, order={Node: ['a', 'b']})", "MC821", "`order=` lists"),
        ("log = Log(Chat, split='row')", "MC822", "no key `row`"),
        ("log = Log(Chat)\n@log.event\ndef post_text(n: 'Nod'): ...", "MC825", "`Node`?"),
    ],
)
def test_faulty_declarations_are_reported(
    folder: Folder, mapping: str, code: str, text: str
) -> None:
    error = folder.error("chat", [{"event": "post_text", "n": "a", "target": "c"}], mapping=mapping)
    assert error[0] == code
    assert text in error[2]
