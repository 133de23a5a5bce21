"""`mc init`: create a starter spec and its manifest."""

from __future__ import annotations

import os
import shlex

import click

from modelcheck.cli.output import emit, make_folder, write_file
from modelcheck.source.exit_codes import ExitCode

_EPILOG = """\b
Examples:
  mc init lease               writes lease.py and lease.toml
  mc init specs/lease         in a folder, created if necessary
"""


@click.command("init", epilog=_EPILOG)
@click.argument("name", metavar="NAME")
def command(*, name: str) -> int:
    """Create a working starter spec, with a variant and a manifest."""
    from modelcheck.commands.init import starter_files  # slow to load

    try:
        texts = starter_files(name)
    except ValueError as error:
        raise click.UsageError(str(error)) from error
    for path in texts:
        if os.path.lexists(path):
            message = f"`{path}` already exists: choose another name, or remove it first"
            raise click.UsageError(message)
    spec, manifest = texts
    make_folder(spec.parent)
    for path in (manifest, spec):  # longer name first, so a too-long name leaves no file
        write_file(path, texts[path])
    emit(f"wrote {spec}\nwrote {manifest}")
    argument = f"./{spec}" if str(spec).startswith("-") else str(spec)
    emit(f"now: mc check {shlex.quote(argument)} --variant all")
    return ExitCode.HOLDS
