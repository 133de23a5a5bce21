"""`mc dump`: print an intermediate representation of a spec."""

from __future__ import annotations

import click

from modelcheck.cli import options
from modelcheck.cli.output import emit
from modelcheck.manifests.parameters import RawParameters
from modelcheck.source.exit_codes import ExitCode

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis          copy the example spec
  mc dump specs/isis.py                   guards and parallel assignments
  mc dump specs/isis.py --stage typed     the typed IR
  mc dump specs/isis.py --stage layout    the bit layout of a state
  mc dump specs/isis.py --stage llvm      unoptimised LLVM IR
  mc dump specs/isis.py --stage smt       the SMT-LIB 2 encoding
  mc dump specs/isis.py --stage tla       the module that `mc export` writes
"""


@click.command("dump", epilog=_EPILOG)
@options.spec_argument
@click.option(
    "--stage",
    type=click.Choice(["typed", "normal", "layout", "llvm", "smt", "tla"]),
    default="normal",
    show_default=True,
)
@options.parameter_option
def command(*, spec: str, stage: str, parameters: RawParameters) -> int:
    """Print an intermediate representation of SPEC."""
    from modelcheck.commands.dump import render_stage
    from modelcheck.runner.spec_loading import load_target, resolve_single_target
    from modelcheck.runner.speculation import prepare_compiled

    target = resolve_single_target(spec)
    file, (cls,) = load_target(target, parameters)
    prepared = prepare_compiled(target, parameters, file, cls, "`mc dump`")
    if stage == "smt":
        options.require_z3()
    emit(render_stage(prepared, stage).rstrip("\n"))
    return ExitCode.HOLDS
