"""`mc classify`: find out which standard guarantees a spec provides, or a logged run had."""

from __future__ import annotations

from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click
from click.core import ParameterSource

from modelcheck.cli import options
from modelcheck.cli.output import print_diagnostics, print_error
from modelcheck.cli.param_types import NonEmptyStringType
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.subcommands.conform import logs_in_folders
from modelcheck.conformance.request import ClassifyRequest, LogKeys, NamedPatterns
from modelcheck.formats import CLASSIFICATION, LOG_CLASSIFICATION
from modelcheck.source.diagnostic import ConfigError, Diagnostic

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.results.classification import Classification, Unclassified

_EPILOG = """\b
Promises for a log:
  at_least_once   no message is lost (needs --complete)
  at_most_once    no message is delivered twice
  exactly_once    both
  fifo            each sender's order is kept; a gap (a loss) violates it
  fifo_with_gaps  the same, but messages may be missing
  causal, total   causal order; one order at all receivers
  also no_creation, no_duplication, validity, agreement, uniform_agreement,
  pairwise_total_order, uniform_total_order and global_order; for consensus,
  validity, agreement, uniform_agreement, integrity and termination

\b
Typical commands for logs:
  mc classify logs --broadcast job_enqueued --deliver job_done \\
    --message-key job_id --senders web --group 'worker-*' \\
    --promises exactly_once --complete --strict
  mc classify app.log --broadcast 'sent order {message}' \\
    --deliver 'processed order {message} from partition {partition}' \\
    --process-key prefix --senders shop --split partition --promises fifo

\b
Examples:
  echo 'INFO processed order 7' > worker.log
  mc classify worker.log --deliver 'processed order {message}'
  mc init mine --from broadcast_layers      copy the example spec
  mc classify mine.py::Causal               the guarantees of one spec
  mc classify mine.py::Eager mine.py::Fifo  a matrix
  mc classify mine.py --variant all         with a row for each variant
  mc classify mine.py::Eager -p F=0..1      with a row for each value

A folder with both specs and logs stands for its specs, unless an option for logs is given.

Limits apply to each model.  The spec's own claims and its deadlocks are not checked.  The variants
in a folder affect the exit code only with --variant all.  Otherwise, without a limit, each gets 60
seconds of processor time, or 20 times as much as its spec if that is more.  Files run in parallel,
unless you give --workers.

Exit codes: 0 every guarantee was decided, 2 usage error, no history or unreadable log, 12 a log
violates a promise, 14 a history never records an event or a log is misread or fails --strict,
20 inconclusive, 75 evaluation error, 150 invalid spec, 255 internal error.
"""

_FOR_BOTH: Final = {"logs", "seconds", "memory_bytes", "form", "path", "as_json", "quiet", "color"}
_FOR_LOGS: Final = {"full", *(field.name for field in (*fields(ClassifyRequest), *fields(LogKeys)))}
"""The names of the options that apply to logs; those of the others apply to specs."""


def _split_names(_: click.Context, __: click.Parameter, texts: tuple[str, ...]) -> tuple[str, ...]:
    names = [name.strip() for text in texts for name in text.split(",")]
    if not all(names):  # An unset shell variable must not switch off a check.
        message = "a name is empty"
        raise click.BadParameter(message)
    return tuple(dict.fromkeys(names))


def _names_option(name: str, text: str) -> options.Decorator:
    return click.option(name, multiple=True, metavar="NAME,...", callback=_split_names, help=text)


def _split_lists(
    ctx: click.Context, param: click.Parameter, texts: tuple[str, ...]
) -> NamedPatterns:
    pairs = [text.split("=", 1) for text in texts]
    if not all(name.strip() and (rest or param.name == "groups") for name, *rest in pairs):
        message = f"expected {param.metavar}"
        raise click.BadParameter(message)
    return tuple((pair[0].strip(), _split_names(ctx, param, (pair[-1],))) for pair in pairs)


def _lists_option(flag: str, name: str, form: str, text: str) -> options.Decorator:
    return click.option(flag, name, multiple=True, metavar=form, callback=_split_lists, help=text)


def _key_option(name: str, text: str) -> options.Decorator:
    return click.option(name, metavar="KEY", callback=options.reject_blank, help=text)


def _keys_option(flag: str, name: str, text: str) -> options.Decorator:
    form = "KEY,..."
    return click.option(flag, name, multiple=True, metavar=form, callback=_split_names, help=text)


def _pattern_option(name: str, text: str) -> options.Decorator:
    return click.option(name, multiple=True, metavar="PATTERN", help=text)


def _given_options(ctx: click.Context) -> dict[str, str]:
    """Return the flags on the command line that apply only to logs or only to specs, by name."""
    return {
        str(parameter.name): parameter.opts[0]
        for parameter in ctx.command.params
        if parameter.name not in _FOR_BOTH
        and ctx.get_parameter_source(str(parameter.name)) is ParameterSource.COMMANDLINE
    }


def _argument_kinds(ctx: click.Context) -> dict[bool, str]:
    """Return an argument that is a log, under `True`, and one that is a spec, if there are any."""
    prefers_logs = not _FOR_LOGS.isdisjoint(_given_options(ctx))
    return {_is_log(path, prefers_logs=prefers_logs): path for path in ctx.params.get("logs") or ()}


def _implied_inputs(ctx: click.Context) -> Iterable[str]:
    return logs_in_folders(ctx) if ctx.params.get("path") and True in _argument_kinds(ctx) else ()


@click.command(
    "classify",
    cls=ReportCommand,
    option_groups=options.OPTION_GROUPS,
    renderers=CLASSIFICATION,
    implied_inputs=_implied_inputs,
    epilog=_EPILOG,
)
@click.argument(
    "logs", metavar="SPEC...|LOG...", type=NonEmptyStringType(), nargs=-1, required=True
)
@_pattern_option("--broadcast", "The event or log message for sending a message.  Repeatable.")
@_pattern_option(
    "--deliver",
    "The same for consuming one.  In both, `{message}` is the ID, `{message...}` one of several "
    "words, `{sender}` the process that numbered it, `{to}` its destination, and `*` any text.",
)
@_key_option(
    "--message-key",
    "The key of the ID, or several with commas (default: `message`; for consensus, `value`).",
)
@_names_option("--promises", "Exit with 12 if the log violates one of these (listed below).")
@click.option(
    "--complete",
    "is_complete",
    is_flag=True,
    help="The run has ended: what is outstanding is a violation.",
)
@click.option(
    "--strict",
    is_flag=True,
    help="For CI: exit with 14 if a promise is undecided or a pass would rest on an assumption.",
)
@_names_option(
    "--allow",
    "Accept these assumptions, which --strict names, such as `retries`.  Also `no-self-delivery` "
    "if a broadcast skips its sender, and `equal-messages` if distinct messages may be equal.",
)
@_names_option("--crashed", "These processes (or globs) of the log crashed.")
@_names_option(
    "--senders",
    "These processes (or globs) only send, like producers: they need not deliver or decide.",
)
@_names_option("--exclude", "These sources without events (or globs) are not processes.")
@_lists_option(
    "--group",
    "groups",
    "[NAME=]PROCESS,...",
    "These processes (or globs) share a queue: each message goes to one of them.",
)
@_key_option("--group-key", "The key that has the consumer group of a delivery.")
@_lists_option(
    "--subscribe",
    "subscriptions",
    "NAME=TOPIC,...",
    "This process or group owes only these topics.",
)
@_key_option("--sender-key", "The key of a delivery's sender, if each numbers its own messages.")
@_key_option("--topic-key", "The key that has the topic (default: `topic`, or that of --split).")
@options.map_option
@options.split_option
@click.option(
    "--skew",
    "skew_s",
    metavar="TIME",
    callback=options.parse_skew,
    help="The clocks of a group's members differ by at most this much (default: 0).",
)
@options.ignore_option
@_keys_option("--ignore-key", "ignored_keys", "The values of these keys (or globs) do not matter.")
@_keys_option("--attempt-key", "attempt_keys", "These keys differ between a message's retries.")
@options.key_options
@options.parameter_option
@options.variant_option(help="Also classify this variant, `all` (as in a folder) or `none`.")
@options.within_option
@options.model_option
@options.limit_options
@options.engine_options
@options.cross_check_option
@options.report_options(*LOG_CLASSIFICATION.choices)
@click.option(
    "--full", is_flag=True, help="Print more examples of what a log lacks, and long lists."
)
@options.color_option
def command(*, logs: tuple[str, ...], writer: ReportWriter, **flags: options.Flag) -> int:
    """Check every guarantee of the histories of each SPEC, promised or not, or of a logged run.

    SPEC is `path.py`, `path.py::Class`, or a folder of specs.  A parameter may take a range, as in
    `-p N=3..4` or `-p FIXED=false..true`.

    LOG is any other file, or a folder of logs: JSON lines, logfmt, CSV or plain text, as your
    program writes them.  For a log, say:

    \b
    1. Which lines send and consume: --broadcast and --deliver.  A PATTERN is
       an event name, such as 'order sent', or the text of a log message
       without the logger's prefix, such as 'sent order {message} to {topic}'.
       Each {name} becomes a key, and * is any text.  By default the events
       are `broadcast` and `deliver`, or `propose` and `decide`.
    2. Where the message's ID is: {message} in the pattern, or --message-key
       for a JSON key or a key=value pair.
    3. Who wrote a line.  Each file is a process: worker-1.log is `worker-1`.
       If processes share a file, give --process-key KEY, or for a prefix such
       as `INFO [node-3]`, --process-key prefix; or capture {process}.
    4. Who must get what.  Every process must deliver every message, except
       the producers in --senders.  Competing consumers are a --group.  If
       order holds only within a partition or key, give --split KEY.
    5. What to check: --promises, --complete if the run has ended, and in CI
       --strict.
    """  # noqa: D301  # click needs the character `\b`
    ctx = click.get_current_context()
    given, kinds = _given_options(ctx), _argument_kinds(ctx)
    if len(kinds) > 1:
        message = (
            f"`{kinds[False]}` is a spec, but `{kinds[True]}` is a log: classify them separately, "
            "or check the log against the spec with `mc conform`"
        )
        raise click.UsageError(message)
    is_log = True in kinds
    misplaced = [option for name, option in given.items() if (name in _FOR_LOGS) != is_log]
    if not is_log and {writer.stdout_format, writer.file_format} - CLASSIFICATION.results.keys():
        misplaced.append(f"--report {writer.file_format}")
    if misplaced:
        kind, other = ("log", "spec") if is_log else ("spec", "log")
        message = f"{misplaced[0]} applies only to {other}s, but `{logs[0]}` is a {kind}"
        raise click.UsageError(message)
    for_logs = {name: flags.pop(name) for name in _FOR_LOGS & flags.keys()}
    if is_log:
        return _classify_logs(ClassifyRequest(logs, **for_logs), writer)
    return _classify_specs(logs, writer, flags | {"limits": for_logs["limits"]})


def _is_log(argument: str, *, prefers_logs: bool) -> bool:
    """Return whether a path is a log.  A folder that also has specs is one if `prefers_logs`."""
    path = Path(argument)
    if "::" in argument or path.suffix.lower() in {".py", ".tla"}:
        return False
    from modelcheck.conformance.reading.files import (  # slow to load
        is_named_like_a_log,
        list_folder,
    )
    from modelcheck.loader.errors.loading import FolderWithoutSpecs
    from modelcheck.manifests.discovery import discover

    try:
        if not path.is_dir():
            return prefers_logs or path.exists() or is_named_like_a_log(path)
        if not any(map(is_named_like_a_log, list_folder(path))):
            sources = path.glob("*.py" if prefers_logs else "**/*.py")
            return (prefers_logs or len([*path.glob("*.*")]) > 1) and not any(sources)
        return prefers_logs or not discover(path)
    except ConfigError as error:
        return isinstance(error.diagnostics[0], FolderWithoutSpecs)
    except (OSError, ValueError):  # An unusable name is reported where it is read.
        return prefers_logs


def _classify_logs(request: ClassifyRequest, writer: ReportWriter) -> int:
    from modelcheck.commands.classify.logs import classify_logs

    writer.renderers = LOG_CLASSIFICATION
    result = classify_logs(request)
    writer.save(result)
    writer.write_stdout(writer.render(result))
    writer.conclude([result])
    return result.exit_code


def _classify_specs(
    specs: tuple[str, ...], writer: ReportWriter, flags: dict[str, options.Flag]
) -> int:
    from modelcheck.cli.result_printer import Reporter
    from modelcheck.commands.classify.command import classify

    reporter = Reporter(writer, brief=False)
    request = options.parse_check_request(
        {**flags, "spec": specs[0], "on_note": reporter.print_note_once}
    )
    result = classify(specs, request, reporter.show_search_progress)
    reporter.clear_progress()
    _print_errors(result)
    writer.save(result)
    writer.finish()
    if result.rows or result.is_interrupted or writer.stdout_format not in {"text", "summary"}:
        writer.write_stdout(writer.render(result))
    return result.exit_code


def _print_errors(result: Classification) -> None:
    """Print each distinct error once, followed by the points of the grid that have it."""
    from modelcheck.report.classification import model_label

    models: dict[tuple[Diagnostic, ...], list[Unclassified]] = {}
    for model in result.unclassified:
        models.setdefault(model.diagnostics, []).append(model)
    for diagnostics, where in models.items():
        print_diagnostics(diagnostics)
        if where[0].point:
            print_error(f"in {', '.join(map(model_label, where))}")
