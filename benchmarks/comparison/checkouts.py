"""Time whole `mc check` commands in this checkout and in a baseline, and compare their results."""

from __future__ import annotations

import argparse
import compileall
import json
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple, Protocol, TypeVar

from comparison.jobs import find_mc
from comparison.machine import describe_machine
from comparison.measure import Command, CommandFailedError, Measurement, OutOfTimeError, measure

ROOT: Final = Path(__file__).resolve().parents[2]
TIME_LIMIT_S: Final = 300


class Model(NamedTuple):
    """A row of a table: a spec relative to the checkout, and options of `mc check`."""

    name: str
    spec: str
    options: tuple[str, ...] = ()


class Row(Protocol):
    """The runs of a model in the baseline and in this checkout."""

    def differences(self) -> list[str]:
        """Describe each verdict or count that differs."""
        ...


_Row = TypeVar("_Row", bound=Row)
_Run = TypeVar("_Run")


def measure_check(model: Model, checkout: Path) -> tuple[Measurement, list[dict[str, Any]]]:
    """Run `mc check` with the package of `checkout` and an empty cache; return its reports too.

    Raises: `CommandFailedError` unless each class has a verdict, `OutOfTimeError`.
    """
    with TemporaryDirectory(prefix="checkouts-") as folder:
        command = Command(
            (find_mc(), "check", str(ROOT / model.spec), *model.options, "--json"),
            (("PYTHONPATH", str(checkout)), ("MODELCHECK_CACHE", str(Path(folder, "cache")))),
            exit_code=None,
        )
        measurement = measure((command,), Path(folder), TIME_LIMIT_S)
    # The output also has the notes of standard error.
    reports = [*map(json.loads, re.findall(r"^\{.*", measurement.output, re.MULTILINE))]
    if not reports or any(report["verdict"] is None for report in reports):
        message = f"no verdict from {checkout}: {measurement.output[-300:]}"
        raise CommandFailedError(message)
    return measurement, reports


def fastest_runs(
    run_both: Callable[[], tuple[_Run, _Run]], turns: int, seconds: Callable[[_Run], float]
) -> tuple[_Run, _Run]:
    """Return the fastest run of each side.  They alternate, so that a drift affects both."""
    first, second = zip(*(run_both() for _ in range(turns)), strict=True)
    return min(first, key=seconds), min(second, key=seconds)


def run_groups(
    description: str | None,
    groups: Mapping[str, Sequence[Model]],
    compare: Callable[[Model, Path, int], _Row],
    format_group: Callable[[str, Sequence[_Row]], str],
    *,
    needs_other: bool,
) -> int:
    """Print a table for each group that the command line selects, and return the exit code.

    `compare` gets a model, the baseline's checkout and the number of turns.  Without `--against`,
    that checkout is `ROOT`.
    """
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument(
        "--against", type=Path, required=needs_other, metavar="CHECKOUT", help="the other checkout"
    )
    parser.add_argument("--groups", nargs="+", choices=groups, default=[*groups])
    parser.add_argument("--only", default="", metavar="REGEX", help="models such as 'etcd|isis'")
    parser.add_argument("--turns", type=int, default=1, metavar="N", help="the fastest of N runs")
    options = parser.parse_args()
    other = (options.against or ROOT).resolve()
    if not (other / "modelcheck" / "__init__.py").is_file():
        parser.error(f"--against needs a checkout, but {other} has no package `modelcheck`")
    selected = {
        group: [model for model in groups[group] if re.search(options.only, model.name)]
        for group in options.groups
    }
    if not any(selected.values()):
        parser.error("--only matches no model of these groups")
    for checkout in {other, ROOT}:  # An installed package has bytecode.
        compileall.compile_dir(checkout / "modelcheck", quiet=1)
    print(f"Machine: {describe_machine()}\n")
    faults: list[str] = []
    for group, models in selected.items():
        rows: list[_Row] = []
        for model in models:
            try:
                rows.append(compare(model, other, options.turns))
            except (CommandFailedError, OutOfTimeError) as error:
                faults.append(f"{group}, {model.name}: {error}")
        faults += [f"{group}, {difference}" for row in rows for difference in row.differences()]
        if rows:
            print(format_group(group, rows), flush=True)
    for fault in faults:
        print(f"- **FAILED**: {fault}")
    return int(bool(faults))
