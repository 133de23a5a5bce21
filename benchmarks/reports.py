"""Write the pages of reports/ from the scripts that reports.toml lists.

A section's result is kept when it finishes, and is reused while the release, the machine, the
package's files and the section's command stay the same.  A section that fails or prints an
impossible figure is marked on its page, makes the exit code 1, and runs again next time.  A section
that is not selected keeps its text, which names the release that it was measured with.
"""

from __future__ import annotations

import argparse
import ast
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
import tomllib
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import psutil
from comparison.chart import draw_chart
from comparison.machine import describe_machine
from comparison.markdown import TABLE, format_table, parse_first_table, table_to_csv
from comparison.peers import PEERS, describe_missing_tools, find_tools
from comparison.report import ratio_column

ROOT: Final = Path(__file__).resolve().parents[1]
GATE_PAGE, EXAMPLE_PAGE, CHART_PAGE = "verification", "counterexample", "speed"
BUSY_PERCENT: Final = 25
MACHINE: Final = re.compile(r"^- Machine: (.*)$", re.MULTILINE)
ORIGIN: Final = re.compile(r"^\*Measured with (.*?)(?: on (.*))?\.\*$", re.MULTILINE)
NEGATIVE: Final = re.compile(r"(?<!\S)-\d[\d,.]*(?: (?:[mnµ]?s|min)\b|(?= *\|))")
SPEED_UP_COLUMN: Final = re.compile(r"speed-up, (\d+) (?:workers|cores)")
TALLY: Final = re.compile(r"^(?:seed \d+|library): (\d.*)\n|(?:^ *[\d,]+ .*\n)+\Z", re.MULTILINE)


class Section(NamedTuple):
    """A script, its arguments at full and at tiny sizes, and the text above its output."""

    title: str
    script: str
    full: str = ""
    quick: str = ""
    method: str = ""
    exit_code: int = 0
    has_csv: bool = False
    needs_peers: bool = False

    @property
    def anchor(self) -> str:
        """The section's name in links and on the command line."""
        return re.sub(r"[^\w -]", "", self.title.lower()).replace(" ", "-")


class Page(NamedTuple):
    """A page of reports/.  Unless it `is_timed`, two of its sections run at once.

    A page without sections is not generated, and is only listed in the index.
    """

    name: str
    title: str
    summary: str
    sections: tuple[Section, ...]
    is_timed: bool = True


class Build(NamedTuple):
    """What all results of one run have in common."""

    version: str
    machine: str
    digest: str


class Result(NamedTuple):
    """A finished section, and whether other work was running when its timing began."""

    exit_code: int
    output: str
    was_busy: bool


def load_pages() -> dict[str, Page]:
    """Return the pages by name, in running order."""
    table = tomllib.loads((ROOT / "benchmarks" / "reports.toml").read_text("utf-8"))
    return {
        name: Page(name, sections=tuple(Section(**each) for each in page.pop("sections")), **page)
        for name, page in table.items()
    }


def current_build() -> Build:
    """Identify this machine, and this checkout's package with its library."""
    digest = hashlib.sha256()
    for path in sorted([*ROOT.glob("modelcheck/**/*"), *ROOT.glob("specs/**/*")]):
        name = path.relative_to(ROOT)
        if path.is_file() and not any(part.startswith((".", "__pycache__")) for part in name.parts):
            digest.update(bytes(name) + hashlib.sha256(path.read_bytes()).digest())
    return Build(describe_version(), describe_machine(), digest.hexdigest())


def describe_version() -> str:
    """Return the package's version, qualified if the changelog lists changes since its release."""
    source = (ROOT / "modelcheck" / "__init__.py").read_text("utf-8")
    (version,) = re.findall(r'__version__ = "(.*)"', source)
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
    later, heading, _ = changelog.partition(f"## [{version}]")
    has_changed = heading and later.partition("## [Unreleased]")[2].strip()
    return f"a development version after {version}" if has_changed else version


def run_section(page: Page, build: Build, options: argparse.Namespace, section: Section) -> Result:
    """Return the cached result of a section, or else run it.  Exits if the package has changed."""
    words = shlex.split(f"{section.script} {section.quick if options.quick else section.full}")
    paths = {"MODELS": options.models, "CORPUS": options.corpus}
    command = [str(paths[word].resolve()) if word in paths else word for word in words]
    name = f"{page.name}-{section.anchor}"
    kept = options.output / ".results" / f"{name}.json"
    key, log = {**build._asdict(), "command": command}, kept.with_suffix(".log")
    if kept.exists() and (saved := json.loads(kept.read_bytes()))["key"] == key:
        print(f"{name}: kept", flush=True)
        return Result(**saved["result"])
    print(f"{name}: running", flush=True)
    was_busy = page.is_timed and is_machine_busy()
    start = time.monotonic()
    exit_code, output = _run_python(command, log)
    if section.exit_code:  # A violation is expected, and anything else is a failure.
        exit_code = int(exit_code != section.exit_code)
    result = Result(exit_code, output, was_busy)
    if current_build() != build:
        sys.exit(f"{name}: FAILED: the package changed during the run")
    if page.is_timed and not result.exit_code and (figures := impossible_figures(result.output)):
        result = Result(1, f"impossible figures: {'; '.join(figures)}", was_busy)
        print(f"{name}: FAILED with {result.output}; see {log}", flush=True)
    elif result.exit_code:
        print(f"{name}: FAILED with exit code {result.exit_code}; see {log}", flush=True)
    else:
        unfinished = kept.with_suffix(".tmp")
        unfinished.write_text(json.dumps({"key": key, "result": result._asdict()}), "utf-8")
        unfinished.replace(kept)
        note = ", on a BUSY machine" if was_busy else ""
        print(f"{name}: done in {time.monotonic() - start:.0f} s{note}", flush=True)
    return result


def impossible_figures(text: str) -> list[str]:
    """Describe each negative time or cell, and each speed-up above its column's workers."""
    figures = [f"{figure} is negative" for figure in NEGATIVE.findall(text)]
    rows = (row for table in TABLE.findall(text) for row in parse_first_table(table))
    for row in rows:
        for column, cell in row.items():
            workers = SPEED_UP_COLUMN.search(column)
            if workers and cell and float(cell) > int(workers[1]):
                figures.append(f"a speed-up of {cell} on {workers[1]} workers")
    return figures


def is_machine_busy() -> bool:
    """Return whether the processors are in use in each of three seconds."""
    return all(psutil.cpu_percent(1) > BUSY_PERCENT for _ in range(3))


def _run_python(arguments: Sequence[str], log: Path) -> tuple[int, str]:
    """Return the exit code and standard output; `log` gets that output after standard error."""
    environment = {
        "PYTHONPATH": f"{ROOT}{os.pathsep}{ROOT / 'tests'}",
        "PYTHONDONTWRITEBYTECODE": "",
    }
    log.parent.mkdir(parents=True, exist_ok=True)
    with log.open("w", encoding="utf-8") as file:
        done = subprocess.run(  # noqa: S603  # our own scripts
            [sys.executable, *arguments],
            cwd=ROOT,
            env=os.environ | environment,
            stdout=subprocess.PIPE,
            stderr=file,
            encoding="utf-8",
            check=False,
        )
        file.write(done.stdout)
    return done.returncode, done.stdout


def format_result(result: Result) -> str:
    """Return a script's output as Markdown, with its tally as a table."""

    def tally_table(tally: re.Match[str]) -> str:
        items = re.split(r", (?=\d)|\n", (tally[1] or tally[0]).strip())
        pairs = (item.split(maxsplit=1) for item in items)
        rows = ((what, f"{int(count.replace(',', '')):,}") for count, what in pairs)
        return f"\n{format_table(('tally', 'count'), rows)}\n"

    if result.exit_code:
        return f"**FAILED with exit code {result.exit_code}.**\n\n```text\n{result.output}\n```"
    note = "**Other work shared the machine.**\n\n" if result.was_busy else ""
    return note + TALLY.sub(tally_table, result.output)


def write_csv(result: Result, folder: Path, name: str) -> Result:
    """Move the last table of a result to a CSV file, and return the rest with a link to it."""
    path = folder / "data" / f"{name}.csv"
    tables = TABLE.findall(result.output)
    if result.exit_code or not tables:
        path.unlink(missing_ok=True)
        return result
    path.parent.mkdir(exist_ok=True)
    path.write_text(table_to_csv(tables[-1]), "utf-8")
    before, _, after = result.output.rpartition(tables[-1])
    return result._replace(output=f"{before}{after}\n\nAll rows: [{path.name}](data/{path.name}).")


def format_section(section: Section, result: Result, origin: str, earlier_text: str) -> str:
    """Return the text below a heading.  What a generator omits is quoted once a page."""
    parts = [section.method, format_result(result)]
    if re.search("--specs|--cases", section.full):
        docstring = ast.get_docstring(ast.parse((ROOT / section.script).read_bytes())) or ""
        gaps = (each for each in docstring.split("\n\n") if each.startswith("Not generated"))
        parts += [each for each in gaps if each not in earlier_text]
    return "\n\n".join([*parts, f"*Measured with {origin}.*"])


def parse_sections(text: str) -> dict[str, str]:
    """Return the text below each heading of a page, by title."""
    _, *parts = re.split(r"^## (.*)\n", text, flags=re.MULTILINE)
    return dict(zip(parts[::2], parts[1::2], strict=True))


def format_page(page: Page, texts: Mapping[str, str], machine: str, *, is_quick: bool) -> str:
    """Return a page with the sections in `texts`; `machine` is that of those that name none."""
    command = f"python benchmarks/reports.py {page.name}"
    command += " --models MODELS --corpus CORPUS" if _needs_corpus(page.sections) else ""
    command += " --quick" if is_quick else ""
    parts = [f"# {page.title}", page.summary]
    parts.append(
        f"- Machine: {machine}\n- Command: `{command}`\n"
        "- Each section ends with its release, and with its machine if that differs."
    )
    if page.name == CHART_PAGE:
        parts.append(f"![The ratios of the tables below, as bars]({CHART_PAGE}.svg)")
    parts += [f"## {title}\n\n{text}" for title, text in texts.items()]
    return re.sub(r"\n{3,}", "\n\n", "\n\n".join(parts)).rstrip() + "\n"


def format_example(page: Page, result: Result) -> str:
    """Return a page that shows one command of `mc` and its output."""
    (section,) = page.sections
    command = f"The rest of this page is the output of:\n\n```sh\nmc {section.full}\n```"
    return "\n\n".join([f"# {section.title}", section.method, command, format_result(result)])


def format_chart(page_text: str) -> str:
    """Return the chart of a page.  Its caption has the releases and machines behind its bars."""
    (page_machine,) = MACHINE.findall(page_text)
    rows, origins = list[dict[str, str]](), list[str]()
    for text in parse_sections(page_text).values():
        if "**FAILED" not in text and any(ratio_column(peer) in text for peer in PEERS):
            rows += parse_first_table(text)
            ((version, machine),) = ORIGIN.findall(text)
            origins.append(f"{version} on {(machine or page_machine).partition(',')[0]}")
    return draw_chart(rows, f"modelcheck {'; '.join(dict.fromkeys(origins))}")


def format_index(pages: Mapping[str, Page], folder: Path) -> str:
    """Return the index of the pages that `folder` has."""
    rows = [
        (f"[{page.title}]({name}.md)", page.summary)
        for name, page in pages.items()
        if (folder / f"{name}.md").exists()
    ]
    origin = "[`python benchmarks/reports.py`](../benchmarks/README.md) repeats the measurements."
    return f"# Reports\n\n{format_table(('page', 'contents'), rows)}\n\n{origin}\n"


def write_page(
    page: Page, results: Mapping[Section, Result], build: Build, options: argparse.Namespace
) -> None:
    """Write a page with these results, and with the present text of its other sections."""
    path = options.output / f"{page.name}.md"
    # The gate's page is only checked: `mc gate --write` would also accept changed results.
    if page.name == GATE_PAGE or not page.sections:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes((ROOT / "reports" / path.name).read_bytes())
        return
    if page.name == EXAMPLE_PAGE:
        path.write_text(format_example(page, *results.values()), "utf-8")
        return
    kept, machine = dict[str, str](), build.machine
    if path.exists() and len(results) < len(page.sections):
        present = path.read_text("utf-8")
        kept, (machine,) = parse_sections(present), MACHINE.findall(present)
    origin = build.version if build.machine == machine else f"{build.version} on {build.machine}"
    texts: dict[str, str] = {}
    for section in page.sections:
        if result := results.get(section):
            if section.has_csv:
                result = write_csv(result, options.output, f"{page.name}-{section.anchor}")
            texts[section.title] = format_section(section, result, origin, "".join(texts.values()))
        elif section.title in kept:
            texts[section.title] = kept[section.title]
    text = format_page(page, texts, machine, is_quick=options.quick)
    path.write_text(text, "utf-8")
    if page.name == CHART_PAGE:
        path.with_suffix(".svg").write_text(format_chart(text), "utf-8")


def update_page(page: Page, sections: Sequence[Section], options: argparse.Namespace) -> list[str]:
    """Run some sections of a page, write it, and return the titles of those that failed."""
    build = current_build()
    run = partial(run_section, page, build, options)
    with ThreadPoolExecutor(2) as pool:
        finished = (map if page.is_timed or options.quick else pool.map)(run, sections)
        results = dict(zip(sections, finished, strict=True))
    write_page(page, results, build, options)
    return [section.title for section, result in results.items() if result.exit_code]


def select_sections(pages: Mapping[str, Page], names: Sequence[str]) -> dict[Page, list[Section]]:
    """Return the sections that `PAGE` and `PAGE:SECTION` name.  Raises: `LookupError`."""
    selected: dict[Page, list[Section]] = {}
    for name in names:
        page_name, colon, anchor = name.partition(":")
        if page_name not in pages:
            message = f"the pages are: {', '.join(pages)}"
            raise LookupError(message)
        page = pages[page_name]
        anchors = {section.anchor: section for section in page.sections}
        if colon and anchor not in anchors:
            message = f"the sections of {page_name} are: {', '.join(anchors)}"
            raise LookupError(message)
        named = [anchors[anchor]] if colon else page.sections
        sections = selected.setdefault(page, [])
        sections += [section for section in named if section not in sections]
    return selected


def _needs_corpus(sections: Sequence[Section]) -> bool:
    return any("CORPUS" in section.full for section in sections)


def main(arguments: Sequence[str]) -> int:
    """Write the selected pages and the index, and return the exit code."""
    pages, reports = load_pages(), ROOT / "reports"
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "pages",
        nargs="*",
        default=[*pages],
        metavar="PAGE[:SECTION]",
        help=f"{', '.join(pages)}; a section is named as in a link: speed:safety",
    )
    parser.add_argument("--quick", action="store_true", help="tiny sizes, to test the set-up")
    parser.add_argument(
        "--output", type=Path, default=reports, metavar="DIR", help="default: reports/"
    )
    parser.add_argument("--models", type=Path, help="the table of imported.py")
    parser.add_argument("--corpus", type=Path, help="a checkout of tlaplus/Examples")
    options = parser.parse_args(arguments)
    try:
        selected = select_sections(pages, options.pages)
    except LookupError as error:
        parser.error(str(error))
    if options.quick and options.output.resolve() == reports:
        parser.error("--quick must not replace the real figures: add --output DIR")
    has_corpus = all(path and path.exists() for path in (options.models, options.corpus))
    if any(map(_needs_corpus, selected.values())) and not has_corpus:
        parser.error("the imported models need --models FILE and --corpus DIR, which must exist")
    needs_peers = any(each.needs_peers for sections in selected.values() for each in sections)
    if needs_peers and (missing := describe_missing_tools(find_tools(None))):
        parser.error(f"not installed: {'; '.join(missing)}")
    failures: list[str] = []
    for page, sections in selected.items():
        failed = update_page(page, sections, options)
        failures += [f"FAILED: {page.name}.md, {title}" for title in failed]
        (options.output / "README.md").write_text(format_index(pages, options.output), "utf-8")
    print("\n".join(failures) or f"written: {options.output}")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
