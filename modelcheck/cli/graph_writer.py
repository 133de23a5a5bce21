"""Write the state graph of `mc check --graph` as DOT, or as SVG through Graphviz."""

from __future__ import annotations

import shutil
import subprocess
from typing import TYPE_CHECKING, Final

from modelcheck.cli.output import check_writable, print_note, write_file
from modelcheck.cli.overwrite_guard import check_safe_to_overwrite
from modelcheck.commands.check.graph_builder import CannotDrawGraph
from modelcheck.host.programs import run_program
from modelcheck.report.trace_formats.dot import graph_summary, render_state_graph
from modelcheck.results.outcome import Outcome
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import shell_quote

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from modelcheck.runner.spec_runner import SpecResult

_OTHER_FORMATS: Final = frozenset({".png", ".pdf", ".jpg", ".jpeg", ".gif", ".html"})
_LAYOUT_TIMEOUT_S: Final = 60


def check_graph_path(path: Path, spec: str) -> None:
    """Check before the search that a graph can be written to `path`.

    Raises: `ConfigError` (MC306, MC373 or MC922).
    """
    check_safe_to_overwrite(path, [spec])
    check_writable(path)
    suffix = path.suffix.lower()
    if suffix in _OTHER_FORMATS:
        advice = f"use `--graph {_with_suffix(path, '.svg')}`, or a `.dot` file for Graphviz"
        raise ConfigError(CannotDrawGraph(str(path), "only DOT and SVG are written", advice))
    if suffix == ".svg" and shutil.which("dot") is None:
        advice = f"install Graphviz, or use `--graph {_with_suffix(path, '.dot')}`"
        raise ConfigError(CannotDrawGraph(str(path), "Graphviz's `dot` is not on the PATH", advice))


def write_graphs(results: Iterable[SpecResult], path: Path) -> Iterator[SpecResult]:
    """Yield the results, and write the graph of each after it has been reported.

    Raises: `ConfigError` (MC306 or MC922).
    """
    for result in results:
        yield result
        if not isinstance(result, Outcome):
            continue
        if result.graph is None:
            print_note(f"no graph was written to {path}, because nothing was searched")
            continue
        source = f"{render_state_graph(result, result.graph)}\n"
        write_file(path, _lay_out(source, path) if path.suffix.lower() == ".svg" else source)
        print_note(f"graph in {path}: {graph_summary(result.graph)}")


def _lay_out(source: str, path: Path) -> str:
    try:
        command = [shutil.which("dot") or "dot", "-Tsvg"]
        done = run_program(command, source.encode("utf-8", "replace"), timeout_s=_LAYOUT_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        why = f"Graphviz did not finish within {_LAYOUT_TIMEOUT_S} s"
    except OSError as error:
        why = f"Graphviz cannot be run ({error.strerror})"
    else:
        if done.returncode == 0:
            return done.stdout.decode("utf-8", "replace")
        first_line = done.stderr.decode("utf-8", "replace").strip().partition("\n")[0]
        why = f"Graphviz failed ({first_line or f'exit code {done.returncode}'})"
    advice = f"show fewer fields with `--show`, or use `--graph {_with_suffix(path, '.dot')}`"
    raise ConfigError(CannotDrawGraph(str(path), why, advice))


def _with_suffix(path: Path, suffix: str) -> str:
    return shell_quote(str(path.with_suffix(suffix)))
