"""`mc import`: translate a TLA+ module and a TLC configuration to a spec."""

from __future__ import annotations

import os
import re
from pathlib import Path
from textwrap import fill

import click

from modelcheck.cli import output
from modelcheck.runner.errors import OverwrittenFile
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import shell_quote

_EPILOG = """\b
Examples:
  echo "---- MODULE Bit ---- VARIABLE b I == b=0 N == b'=1 ====" > Bit.tla
  echo "INIT I NEXT N" > Bit.cfg
  mc import Bit.tla                               with Bit.cfg, to bit.py
  mc import Bit.tla --config Bit.cfg -o spec.py   name both files

Exit codes: 0 imported, 2 usage error, 20 the comparison with TLC found a difference or compared
nothing, 150 the model cannot be imported.
"""
_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)


@click.command("import", epilog=_EPILOG)
@click.argument("module", type=_FILE)
@click.option("--config", type=_FILE, help="TLC's configuration (default: MODULE's `.cfg` file).")
@click.option(
    "-o",
    "path",
    type=click.Path(path_type=Path, dir_okay=False),
    help="The spec to write (default: beside MODULE, in snake case).",
)
@click.option("--force", is_flag=True, help="Overwrite the spec if it exists.")
@click.option(
    "--skip",
    multiple=True,
    metavar="NAME",
    help="Leave out this entry of the configuration, such as a property.  Repeatable.",
)
@click.option(
    "--choose",
    type=click.Choice(["least"]),
    help="Let CHOOSE take the least candidate, not the first in TLC's order.",
)
@click.option(
    "--include",
    multiple=True,
    type=click.Path(path_type=Path, exists=True, file_okay=False),
    metavar="FOLDER",
    help="Also look for modules in this folder.  Repeatable.",
)
@click.option(
    "--tlc",
    "jar",
    type=_FILE,
    metavar="JAR",
    help="Compare the spec with TLC, run from this `tla2tools.jar`.",
)
def command(
    *,
    module: Path,
    config: Path | None,
    path: Path | None,
    force: bool,
    skip: tuple[str, ...],
    choose: str | None,
    include: tuple[Path, ...],
    jar: Path | None,
) -> int:
    """Translate the TLA+ file MODULE to a typed, editable spec."""
    from modelcheck.commands.import_ import ImportRequest, import_model
    from modelcheck.report.notes import PythonTierNote
    from modelcheck.runner.spec_loading import prepare_single_spec

    config = config or module.with_suffix(".cfg")
    if not config.exists():
        message = f"`{config}` does not exist; name TLC's configuration with `--config`"
        raise click.UsageError(message)
    words: list[str] = re.findall(r"[A-Z]+(?![a-z])\d*|[A-Z]?[^\W_A-Z]+", module.stem)
    path = path or module.with_name(f"{'_'.join(words).lower() or 'spec'}.py")
    _check_output(path, (module, config), force=force)
    imported = import_model(ImportRequest(module, config, skip, include, choose == "least", jar))
    output.make_folder(path.parent)
    output.write_file(path, imported.text())
    output.emit(f"Wrote {path}.")
    for note in imported.notes:
        _emit_wrapped(f"note: {note}")
    spec = prepare_single_spec(f"{path}::{imported.translation.class_name}", ())
    blockers = PythonTierNote.from_reasons(spec.loaded.reasons).blockers
    output.emit("Not compiled, so its check is slower:" if blockers else "It compiles.")
    for line in blockers:
        _emit_wrapped(f"  {line}")
    if comparison := imported.compare(spec):
        output.write_file(path, imported.text(comparison.summary))
        for line in (comparison.summary, *comparison.details):
            _emit_wrapped(line)
        if not comparison.agrees:
            return ExitCode.INCONCLUSIVE
    else:
        output.emit("It was not compared with TLC; `--tlc tla2tools.jar` does that.")
    output.emit(f"Next: mc check {shell_quote(str(path))}")
    return ExitCode.HOLDS


def _check_output(path: Path, inputs: tuple[Path, ...], *, force: bool) -> None:
    target = os.path.realpath(path)
    if path.suffix != ".py":
        message = "the name of a spec must end in `.py`"
        raise click.BadParameter(message, param_hint="'-o'")
    hint = "name another file after `-o`"
    # The suffix protects the modules that MODULE extends.
    if target in map(os.path.realpath, inputs) or not target.endswith(".py"):
        raise ConfigError(OverwrittenFile(str(path), "which is not a spec", hint))
    if os.path.lexists(path) and not force:
        raise ConfigError(OverwrittenFile(str(path), "which exists", f"add `--force`, or {hint}"))


def _emit_wrapped(line: str) -> None:
    width = output.terminal_options("never").width
    output.emit(
        fill(line, width, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False)
    )
