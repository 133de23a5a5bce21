"""`mc prove`: prove claims by induction, and write or recheck proof certificates."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import click
from click.core import ParameterSource

from modelcheck.cli import options
from modelcheck.cli.output import check_writable, emit, print_note, write_report
from modelcheck.cli.overwrite_guard import check_safe_to_overwrite
from modelcheck.cli.param_types import NameListType, NonEmptyStringType
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.report_writer import ReportWriter
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.report.text.prove import recheck_report
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Limits
from modelcheck.runner.errors import ExclusiveOptions
from modelcheck.runner.spec_loading import resolve_single_target
from modelcheck.runner.spec_runner import SpecResult
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode

_RECHECK_OPTIONS = frozenset({"spec", "recheck", "seconds", "quiet", "color"})
"""The options that can be combined with `--recheck`."""

_OPTION_GROUPS = options.OPTION_GROUPS | {
    "Proof": f"{options.OPTION_GROUPS['Proof']} --seed",
    "Search": "",
}
"""Here the seed is that of `--find`, and not of a hunt."""

_EPILOG = """\b
Examples:
  mc init specs/bracha --from all_n/bracha        copy the example spec
  mc prove specs/bracha.py                        at the default size
  mc prove specs/bracha.py --for-all N,T,F        for every N, T and F
  mc prove specs/bracha.py --property agreement   one claim
  mc prove specs/bracha.py --k 5 --time 60        k-induction up to k=5
  mc prove specs/bracha.py --certificate p.json   also write a certificate
  mc prove --recheck p.json                       verify the certificate
  mc init specs/german --from german              a spec without lemmas
  mc prove specs/german.py --find                 infer the lemmas it needs
  mc init lock --from all_n/lock_service          a spec with a sort
  mc prove lock.py --for-all Client --find        infer lemmas for every size

A claim is proved if it holds initially and every step preserves it, assuming the lemmas proved
before it.  A claim can be true without being inductive: then the exit code is 20, and the report
shows a counterexample to induction.

Exit codes: 0 proved, 2 usage error, 10 assumption is false, 12 safety violation, 13 liveness
violation, 20 inconclusive, 75 evaluation error, 150 invalid spec, 255 internal error.
"""


def _write_certificates(
    checked: Iterator[SpecResult], path: Path, *, silent: bool
) -> Iterator[SpecResult]:
    """Pass `checked` through, writing each result's certificate to `path`.

    Raises: `ConfigError` (MC306) if it cannot be written.
    """
    for result in checked:
        yield result
        if isinstance(result, Outcome) and result.result.certificate is not None:
            write_report(path, serialize_certificate(result.result.certificate))
            if not silent:
                emit(f"certificate in {path}")


def _join_names(
    _context: click.Context, _option: click.Parameter, lists: tuple[tuple[str, ...], ...]
) -> tuple[str, ...]:
    return tuple(dict.fromkeys(name for names in lists for name in names))


def _run_recheck(
    context: click.Context, path: Path, spec: str | None, limits: Limits, writer: ReportWriter
) -> int:
    """Verify a certificate, print the report and return the exit code.

    Raises: `ConfigError` for options that conflict with `--recheck` (MC312), and as `recheck` does.
    """
    for parameter in context.command.params:
        name = str(parameter.name)
        is_set = context.get_parameter_source(name) is ParameterSource.COMMANDLINE
        if is_set and name not in _RECHECK_OPTIONS:
            reason = "the certificate determines the claims and the parameters"
            raise ConfigError(ExclusiveOptions(max(parameter.opts, key=len), "--recheck", reason))
    from modelcheck.commands.prove.inference import propose_lemmas
    from modelcheck.proofs.prove.stored.recheck import recheck_certificate  # loads z3

    result = recheck_certificate(path, spec, limits.seconds, propose_lemmas)
    emit(recheck_report(result, writer.render_options, brief=writer.stdout_format == "summary"))
    return ExitCode.HOLDS if result.undecided is None else ExitCode.INCONCLUSIVE


@click.command("prove", cls=ReportCommand, option_groups=_OPTION_GROUPS, epilog=_EPILOG)
@click.argument("spec", metavar="[SPEC]", type=NonEmptyStringType(), required=False)
@options.parameter_option
@options.properties_option(help="Prove this claim only.  Repeatable.")
@options.model_option
@click.option(
    "--for-all",
    type=NameListType(),
    multiple=True,
    callback=_join_names,
    metavar="NAMES",
    help="Prove the claims for every size of these sorts and every value of these constants.",
)
@click.option(
    "--k",
    type=click.IntRange(min=1),
    default=3,
    show_default=True,
    metavar="N",
    help="Maximum depth of k-induction.",
)
@options.resource_limit_options
@click.option(
    "--find",
    is_flag=True,
    help="Infer the lemmas that a proof needs, or else use a small model's reachable states.",
)
@click.option(
    "--seed",
    type=int,
    default=0,
    metavar="N",
    help="The seed of `--find` (default: 0).  Another seed may find other lemmas.",
)
@click.option(
    "--liveness",
    is_flag=True,
    help="Also prove the temporal claims.  `--for-all` must name a sort.",
)
@click.option(
    "--certificate",
    type=click.Path(path_type=Path),
    metavar="PATH",
    help="Write a proof certificate, for `--recheck` or other solvers.",
)
@click.option(
    "--recheck",
    type=click.Path(path_type=Path),
    metavar="PATH",
    help="Verify this certificate against SPEC, or against the spec that it names.",
)
@options.sampled_cross_check_option
@options.report_options(*options.CHECK_FORMATS)
@click.option("--full", is_flag=True, help="Print every step, field and inferred lemma.")
@options.show_option
@options.color_option
@click.pass_context
def command(
    context: click.Context,
    *,
    spec: str | None,
    certificate: Path | None,
    recheck: Path | None,
    writer: ReportWriter,
    **flags: options.Flag,
) -> int:
    """Prove the claims of SPEC by induction, with its lemmas."""
    options.require_z3()
    from modelcheck.cli.result_printer import Reporter
    from modelcheck.commands.prove.command import prove_all
    from modelcheck.proofs.prove.request import ProveRequest

    if recheck is not None:
        return _run_recheck(context, recheck, spec, flags["limits"], writer)
    if spec is None:
        raise click.MissingParameter(ctx=context, param_hint="'SPEC'", param_type="argument")
    request = ProveRequest(
        spec, **flags, wants_certificate=certificate is not None, on_note=print_note
    )
    reporter = Reporter(writer, brief=Path(spec).is_dir(), titled=Path(spec).is_dir())
    checked = prove_all(request, reporter.show_stage_progress)
    if certificate is not None:
        resolve_single_target(spec)
        check_safe_to_overwrite(certificate, [spec])
        check_writable(certificate)
        checked = _write_certificates(checked, certificate, silent=writer.stdout_format == "json")
    return reporter.report_results(checked, has_result_line=True)
