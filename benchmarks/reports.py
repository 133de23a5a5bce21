"""Write the pages of reports/ from the scripts that reports.toml lists.

A section's result is kept when it finishes, and is reused while the release, the machine, the
package's files and the section's command stay the same.  A section that fails is marked on its
page, makes the exit code 1, and runs again next time.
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
from comparison.markdown import format_table, parse_first_table
from comparison.peers import describe_missing_tools, find_tools

ROOT: Final = Path(__file__).resolve().parents[1]
GATE_PAGE, CHART_PAGE = "verification", "speed"
BUSY_PERCENT: Final = 25
LONG_TABLE: Final = re.compile(r"(^\|.*\n){36,}", re.MULTILINE)
TALLY: Final = re.compile(r"^(?:seed \d+|library): (\d.*)\n|(?:^ *[\d,]+ .*\n)+\Z", re.MULTILINE)


class Section(NamedTuple):
    """A script, its arguments at full and at tiny sizes, and the text above its output."""

    title: str
    script: str
    full: str = ""
    quick: str = ""
    method: str = ""


class Page(NamedTuple):
    """A page of reports/.  Unless it `is_timed`, two of its sections run at once."""

    name: str
    title: str
    summary: str
    sections: tuple[Section, ...]
    is_timed: bool = True


class Build(NamedTuple):
    """What all results on a page have in common."""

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
    source = (ROOT / "modelcheck" / "__init__.py").read_text("utf-8")
    (version,) = re.findall(r'__version__ = "(.*)"', source)
    return Build(version, describe_machine(), digest.hexdigest())


def run_section(page: Page, build: Build, options: argparse.Namespace, section: Section) -> Result:
    """Return the cached result of a section, or else run it.  Exits if the package has changed."""
    words = shlex.split(f"{section.script} {section.quick if options.quick else section.full}")
    paths = {"MODELS": options.models, "CORPUS": options.corpus}
    command = [str(paths[word].resolve()) if word in paths else word for word in words]
    name = re.sub(r"\W+", "-", f"{page.name} {section.title}").lower()
    kept = options.output / ".results" / f"{name}.json"
    key, log = {**build._asdict(), "command": command}, kept.with_suffix(".log")
    if kept.exists() and (saved := json.loads(kept.read_bytes()))["key"] == key:
        print(f"{name}: kept", flush=True)
        return Result(**saved["result"])
    print(f"{name}: running", flush=True)
    was_busy = page.is_timed and is_machine_busy()
    start = time.monotonic()
    result = Result(*_run_python(command, log), was_busy)
    if current_build() != build:
        sys.exit(f"{name}: FAILED: the package changed during the run")
    if result.exit_code:
        print(f"{name}: FAILED with exit code {result.exit_code}; see {log}", flush=True)
    else:
        unfinished = kept.with_suffix(".tmp")
        unfinished.write_text(json.dumps({"key": key, "result": result._asdict()}), "utf-8")
        unfinished.replace(kept)
        note = ", on a BUSY machine" if was_busy else ""
        print(f"{name}: done in {time.monotonic() - start:.0f} s{note}", flush=True)
    return result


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
    """Return a script's output as Markdown, with its tally as a table and long tables collapsed."""

    def tally_table(tally: re.Match[str]) -> str:
        items = re.split(r", (?=\d)|\n", (tally[1] or tally[0]).strip())
        pairs = (item.split(maxsplit=1) for item in items)
        rows = ((what, f"{int(count.replace(',', '')):,}") for count, what in pairs)
        return f"\n{format_table(('tally', 'count'), rows)}\n"

    if result.exit_code:
        return f"**FAILED with exit code {result.exit_code}.**\n\n```text\n{result.output}\n```"
    text = LONG_TABLE.sub(
        r"<details>\n<summary>Each row</summary>\n\n\g<0>\n</details>\n", result.output
    )
    note = "**Other work shared the machine.**\n\n" if result.was_busy else ""
    return note + TALLY.sub(tally_table, text)


def format_page(page: Page, results: Sequence[Result], build: Build, *, is_quick: bool) -> str:
    """Return a measured page.  What a generator omits is quoted from its script's docstring."""
    command = f"python benchmarks/reports.py {page.name}"
    command += " --models MODELS --corpus CORPUS" if _needs_corpus(page) else ""
    command += " --quick" if is_quick else ""
    parts = [f"# {page.title}", page.summary]
    parts.append(f"- Release: {build.version}\n- Machine: {build.machine}\n- Command: `{command}`")
    if page.name == CHART_PAGE:
        parts.append(f"![The ratios of the tables below, as bars]({CHART_PAGE}.svg)")
    for section, result in zip(page.sections, results, strict=True):
        parts += [f"## {section.title}", section.method, format_result(result)]
        docstring = ast.get_docstring(ast.parse((ROOT / section.script).read_bytes())) or ""
        gaps = (each for each in docstring.split("\n\n") if each.startswith("Not generated"))
        if re.search("--specs|--cases", section.full):
            parts += [each for each in gaps if each not in parts]
    return re.sub(r"\n{3,}", "\n\n", "\n\n".join(parts)).rstrip() + "\n"


def format_index(pages: Mapping[str, Page], folder: Path) -> str:
    """Return the index of the pages that `folder` has."""
    rows = [
        (f"[{page.title}]({name}.md)", page.summary)
        for name, page in pages.items()
        if (folder / f"{name}.md").exists()
    ]
    origin = "[`python benchmarks/reports.py`](../benchmarks/README.md) generates this folder."
    return f"# Reports\n\n{format_table(('page', 'contents'), rows)}\n\n{origin}\n"


def write_page(page: Page, options: argparse.Namespace) -> list[str]:
    """Run a page's sections, write it, and return the titles of those that failed."""
    build, path = current_build(), options.output / f"{page.name}.md"
    run = partial(run_section, page, build, options)
    with ThreadPoolExecutor(2) as pool:
        results = list((map if page.is_timed or options.quick else pool.map)(run, page.sections))
    if page.name == GATE_PAGE:  # Only checked: `mc gate --write` would also accept changed results.
        path.write_bytes((ROOT / "reports" / path.name).read_bytes())
    else:
        path.write_text(format_page(page, results, build, is_quick=options.quick), "utf-8")
    if page.name == CHART_PAGE:
        rows = [
            row for each in results if not each.exit_code for row in parse_first_table(each.output)
        ]
        chart = draw_chart(rows, f"modelcheck {build.version} on {build.machine.partition(',')[0]}")
        path.with_suffix(".svg").write_text(chart, "utf-8")
    pairs = zip(page.sections, results, strict=True)
    return [section.title for section, result in pairs if result.exit_code]


def _needs_corpus(page: Page) -> bool:
    return any("CORPUS" in section.full for section in page.sections)


def main(arguments: Sequence[str]) -> int:
    """Write the selected pages and the index, and return the exit code."""
    pages, reports = load_pages(), ROOT / "reports"
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pages", nargs="*", default=[*pages], metavar="PAGE", help=", ".join(pages))
    parser.add_argument("--quick", action="store_true", help="tiny sizes, to test the set-up")
    parser.add_argument(
        "--output", type=Path, default=reports, metavar="DIR", help="default: reports/"
    )
    parser.add_argument("--models", type=Path, help="the table of imported.py")
    parser.add_argument("--corpus", type=Path, help="a checkout of tlaplus/Examples")
    options = parser.parse_args(arguments)
    if not pages.keys() >= set(options.pages):
        parser.error(f"the pages are: {', '.join(pages)}")
    if options.quick and options.output.resolve() == reports:
        parser.error("--quick must not replace the real figures: add --output DIR")
    selected = [pages[name] for name in options.pages]
    has_corpus = all(path and path.exists() for path in (options.models, options.corpus))
    if any(map(_needs_corpus, selected)) and not has_corpus:
        parser.error("the imported models need --models FILE and --corpus DIR, which must exist")
    if CHART_PAGE in options.pages and (missing := describe_missing_tools(find_tools(None))):
        parser.error(f"not installed: {'; '.join(missing)}")
    failures: list[str] = []
    for page in selected:
        failures += [f"FAILED: {page.name}.md, {title}" for title in write_page(page, options)]
        (options.output / "README.md").write_text(format_index(pages, options.output), "utf-8")
    print("\n".join(failures) or f"written: {options.output}")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
