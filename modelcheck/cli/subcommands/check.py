"""`mc check`: exhaustive explicit-state model checking."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import click

from modelcheck.cli import options
from modelcheck.cli.output import print_note
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.report_writer import ReportWriter
from modelcheck.host.interrupts import sigterm_as_interrupt
from modelcheck.host.supervisor import can_fork
from modelcheck.runner.errors import ExclusiveOptions
from modelcheck.runner.request import Presentation
from modelcheck.source.diagnostic import ConfigError

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis             copy the example spec
  mc check specs/isis.py                     each spec in the file
  mc check specs/isis.py -p Receiver=3       with three receivers
  mc check specs/isis.py::WithoutTieBreak    a variant on its own
  mc check specs/isis.py --property done     the trace to a cover
  mc check specs/isis.py --variant all       the spec and all its variants
  mc check specs/isis.py --regardless        even if an assumption is false
  mc check specs/isis.py --model large       a model of specs/isis.toml
  mc check specs/isis.py --hunt --time 2     random searches for a deep bug
  mc check specs/isis.py --store states      on disk; resumes if run again
  mc check specs/isis.py --graph isis.dot    draw the state graph
  mc check specs --json                      one line of JSON per spec

Exit codes: 0 holds, 2 usage error, 10 assumption is false, 11 deadlock, 12 safety violation,
13 liveness violation, 14 cover unreached or variant not as declared, 20 inconclusive,
75 evaluation error, 150 invalid spec, 255 internal error.
"""


@click.command("check", cls=ReportCommand, option_groups=options.OPTION_GROUPS, epilog=_EPILOG)
@options.spec_argument
@options.parameter_option
@options.variant_option()
@click.option("--keep-going", is_flag=True, help="Continue the search after a violation.")
@options.drop_option(
    help="Drop each message that its receiver will always ignore, for far fewer states in quorum "
    "protocols.  A claim that could see such a message is inconclusive."
)
@options.properties_option()
@click.option(
    "--needs-fairness",
    is_flag=True,
    help="Report the fairness conditions that each liveness claim needs in order to hold.",
)
@click.option(
    "--all-advice",
    is_flag=True,
    help="Look for vacuity, hidden deadlocks, stuck instances and the simplest traces, whatever "
    "that costs.  By default they get a quarter of the work of a long search.",
)
@click.option(
    "--hunt/--no-hunt",
    default=None,
    help="Hunt for a deep violation by random searches, for --time or a minute, instead of "
    "visiting every state.  By default a long search gives a tenth of its effort to a hunt.",
)
@click.option(
    "--profile",
    is_flag=True,
    help="Show what makes the state space large: its states by depth, field and action.",
)
@options.seed_option
@options.within_option
@options.regardless_option
@options.model_option
@click.option(
    "--watch", is_flag=True, help="Check again whenever the spec or a module it imports is saved."
)
@click.option(
    "--graph",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="Also draw the state graph: as SVG to a `.svg` file, with Graphviz, or else as DOT.",
)
@options.limit_options
@click.option(
    "--restart/--no-restart",
    default=True,
    help="When memory is full, start again with compressed states (the default), or stop.",
)
@options.engine_options
@options.cross_check_option
@options.sharding_options
@options.report_options(*options.CHECK_FORMATS)
@options.full_option
@options.show_option
@options.color_option
def command(
    *,
    graph: Path | None,
    watch: bool,
    profile: bool,
    writer: ReportWriter,
    **flags: options.Flag,
) -> int:
    """Check the claims of SPEC in every reachable state.

    SPEC is `path.py`, `path.py::Class`, or a folder of specs.
    """
    from modelcheck.cli.result_printer import Reporter
    from modelcheck.commands.check.command import check

    presentation = Presentation(
        has_diagrams=writer.has_diagrams,
        lists_lemmas=writer.has_json,
        is_text=writer.is_text,
        has_profile=profile,
        has_short_profile="text" in {writer.stdout_format, writer.file_format}
        or writer.has_diagrams,
        has_graph=graph is not None,
        has_dot_report="dot" in {writer.stdout_format, writer.file_format},
    )
    request = options.parse_check_request(flags)
    request = replace(
        request, on_note=print_note, presentation=presentation, selects_each=graph is None
    )
    spec, engine = request.spec, request.engine_options
    if watch and not (invocation := click.get_current_context().obj).is_watched:
        from modelcheck.cli.watch_mode import watch_spec

        if engine.is_sharded:
            other = "--store" if engine.cluster is None else "--cluster"
            raise ConfigError(ExclusiveOptions("--watch", other, "a save would discard the search"))
        return watch_spec(spec, invocation.arguments)
    is_folder = Path(spec).is_dir()
    titled = is_folder or request.variant is not None
    writer.time_limit_s = request.limits.seconds
    reporter = Reporter(writer, brief=is_folder, titled=titled, locates_failures=watch)
    # A spawned child could not tell the watcher which files the spec imports.
    results = check(request, reporter.show_search_progress, in_process=watch and not can_fork())
    if graph is not None:
        from modelcheck.cli.graph_writer import check_graph_path, write_graphs

        check_graph_path(graph, spec)
        results = write_graphs(results, graph)
    with sigterm_as_interrupt() if request.may_have_store or engine.is_sharded else nullcontext():
        return reporter.report_results(results, has_result_line=True)
