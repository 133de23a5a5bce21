"""Markdown output, rendered by a CommonMark parser with GitHub's tables and strikethrough."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from markdown_it import MarkdownIt

from modelcheck.cli.main import run
from modelcheck.report.ci.markdown import join_markdown_sections, markdown_error_section
from modelcheck.report.errors import NoResult
from modelcheck.report.markdown import (
    code_block,
    code_span,
    escape,
    escaped_paragraphs,
    markdown_table,
)
from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason
from modelcheck.report.text.gate import gate_markdown
from modelcheck.results.gate import GateResult, GateRow

PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
GITHUB_LIMIT = 65_536
TEXT = r"2*x*y stays below __init__ and queue[i](j), <b>a|b</b> &amp; ~~c~~ \* ![d](e)"

SPEC = '''
r"""TEXT

TEXT
"""
from typing import Annotated, Final
from annotated_types import Interval
from modelcheck.lang import Spec, action, init, invariant, variant

N: Final[int] = 2
r"""TEXT"""

class Count(Spec):
    r"""TEXT"""

    x: Annotated[int, Interval(ge=0, le=N)]
    r"""TEXT"""

    @init
    def start(self) -> None:
        self.x = 0

    @action
    def up(self) -> None:
        r"""TEXT"""
        self.x = (self.x + 1) % 2

    @invariant
    def small(self) -> bool:
        r"""TEXT"""
        return self.x <= 1

@variant(breaks="small")
class Further(Count):
    r"""TEXT"""

    @action
    def up(self) -> None:
        self.x = (self.x + 1) % 3
'''


def rendered(source: str) -> list[str]:
    """Return the text of each paragraph, heading and cell; fail on any markup but code."""
    blocks = [each.children or [] for each in PARSER.parse(source) if each.type == "inline"]
    kinds = {each.type for block in blocks for each in block}
    assert kinds <= {"text", "code_inline", "softbreak", "hardbreak"}
    return ["".join("\n" if "break" in e.type else e.content for e in block) for block in blocks]


@pytest.fixture
def spec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("count.py").write_text(SPEC.replace("TEXT", TEXT), encoding="utf-8")
    return Path("count.py")


@pytest.mark.thorough
def test_a_report_shows_a_docstring_as_written(
    spec: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    spec.write_text(spec.read_text().replace("% 2", "% 3"))
    spec.rename("a|b`.py")
    run(["check", "a|b`.py", "--report", "markdown"])
    assert rendered(capsys.readouterr().out) == [
        "a|b`.py::Count: violated",
        f"small is violated after 2 steps: {TEXT}",
    ]


def test_mc_doc_shows_docstrings_as_written(spec: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["doc", str(spec)]) == 0
    # The title, the module, the constant, the field, the action, the claim and the variant.
    assert rendered(capsys.readouterr().out).count(TEXT) == 7


@pytest.mark.thorough
def test_a_summary_page_shows_docstrings_as_written(spec: Path) -> None:
    Path("modelcheck.toml").write_text('[folder]\npages = "holds"\n')
    assert run(["gate", ".", "--write", "--yes"]) == 0
    blocks = rendered(Path("holds.md").read_text(encoding="utf-8"))
    assert f"{Path.cwd().name}/{spec}: {TEXT}" in blocks
    assert blocks.count(TEXT) == 2


PUNCTUATION = st.text("a1 \n*_[]()<>&#;\\|~!-+=:.$", max_size=12)


@pytest.mark.thorough
@settings(deadline=None)
@given(PUNCTUATION)
@example("a\n===")
@example("a | b\n- | -")
@example("1. a\n3) b\n- c")
@example("[a]: b")
@example("# a #")
def test_escaped_text_renders_as_itself(text: str) -> None:
    line = " ".join(text.split())
    if line:
        assert rendered(f"# {escape(line)}\n\n- {escape(line)}") == [line, line]
        assert rendered(markdown_table(["x", "y"], [[escape(line), code_span(line)]]))[2:] == [
            line,
            line,
        ]
    if "\n\n" not in text.replace(" ", ""):
        assert (
            " ".join(rendered("\n\n".join(escaped_paragraphs(text.strip())))).split()
            == text.split()
        )


@pytest.mark.thorough
@settings(deadline=None)
@given(st.text("a `|\\", min_size=1, max_size=8))
def test_code_renders_as_itself(text: str) -> None:
    assert rendered(f"({code_span(text)})") == [f"({text})"]
    (fence,) = PARSER.parse(code_block(f"a\n{text}"))
    assert fence.content == f"a\n{text}\n"


def test_a_docstring_keeps_its_code_and_its_links() -> None:
    text = "Use `a *\nb`, see https://a.org/~b.\n\n    x = *y\n\n```py\n*z*\n\n<w>\n```\n\nA ` b."
    assert PARSER.render("\n\n".join(escaped_paragraphs(text))) == (
        '<p>Use <code>a * b</code>, see <a href="https://a.org/~b">https://a.org/~b</a>.</p>\n'
        '<pre><code class="language-text">x = *y\n</code></pre>\n'
        '<pre><code class="language-py">*z*\n\n&lt;w&gt;\n</code></pre>\n'
        "<p>A ` b.</p>\n"
    )


@pytest.mark.thorough
@pytest.mark.parametrize("others", ["passing", "refused"])
def test_a_violation_survives_the_size_limit(
    others: str, spec: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    run(["check", str(spec), "--report", "markdown"])
    passing = capsys.readouterr().out.rstrip()
    refused = NoVerdict("a.py", NoVerdictReason.REFUSED, 2, (NoResult("error", "fix it"),))
    other = passing if others == "passing" else markdown_error_section(refused, {})
    spec.write_text(spec.read_text().replace("% 2", "% 3"))
    run(["check", str(spec), "--report", "markdown"])
    violated = capsys.readouterr().out.rstrip()
    report = join_markdown_sections([*[other] * 5000, violated])
    assert len(report) <= GITHUB_LIMIT
    assert report.startswith(violated)
    shown = report.count(other.partition("\n")[0])
    assert f"{5000 - shown:,} more" in rendered(report)[-1]


@pytest.mark.thorough
def test_a_violation_that_is_over_the_limit_by_itself_is_shortened(
    spec: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    spec.write_text(SPEC.replace("TEXT", "a long text " * 6000).replace("% 2", "% 3"))
    run(["check", str(spec), "--report", "markdown"])
    report = capsys.readouterr().out
    assert len(report) <= GITHUB_LIMIT
    assert rendered(report)[1].startswith("small is violated after 2 steps: a long text")
    assert report.endswith("</details>\n")


@pytest.mark.thorough
def test_a_gate_over_the_limit_lists_its_failures_first() -> None:
    green = GateRow("specs/lease.py::Lease", "default", "holds", None, None, 0.0, (), 0)
    red = replace(green, spec="broken.py::Lease", findings=(NoResult(TEXT * 2000, ""),))
    report = gate_markdown(GateResult("specs", (*[green] * 3000, red), 0.0, 14))
    assert len(report) <= GITHUB_LIMIT
    blocks = rendered(report)
    assert blocks[6].startswith("broken.py::Lease")
    assert blocks[10].startswith(f"there is no result: {TEXT}")
    assert f"{3000 - report.count('specs/lease.py'):,} more runs are not shown" in blocks[-1]
    assert blocks[0] == "The gate did not pass: 3,001 runs, 1 not as declared"
