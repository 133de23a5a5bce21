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

\b
Notation of the normal form:
  action, fault         an action without and with fault=True
  (m: Message in net)   a parameter and the source of its values
  when c                a guard
  fail "why" if c       an evaluation error if c is true
  let x = e             a name for e, whose choices are made once
  then x' = e           an update; e reads the state before the step
  if c: x'[k] = e       an update if c; x' in e is x after the lines above
  {**f, k: v}           the dict f with k mapped to v
  updated(f, i, v)      the list or bag f with v at i
  removed(f, k)         the collection f without k, which must be present
  fold n = 0 over p in P with n + 1
                        a loop: n starts at 0 and becomes n + 1 for each p
  until c               in a fold, an early exit
  loop.status           running, broken (by break) or disabled (by a guard)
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
    """Print an intermediate representation of SPEC.

    Use it to see how the checker interprets each action. The default stage is the normal form, from
    which proofs and exports start. It has only guards and simultaneous updates: no helpers, loop
    statements or early returns.
    """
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
