"""`mc explain`: print the explanation of an error code."""

from __future__ import annotations

import click

from modelcheck.cli.output import emit
from modelcheck.commands.explain import explanation_page
from modelcheck.source.exit_codes import ExitCode

_EPILOG = """\b
Examples:
  mc explain MC120        why `while` is refused, and what to write
"""


@click.command("explain", epilog=_EPILOG)
@click.argument("code", metavar="CODE")
def command(*, code: str) -> int:
    """Explain the error CODE: a bad example, what is printed for it, and the mended one."""
    emit(explanation_page(code).rstrip("\n"))
    return ExitCode.HOLDS
