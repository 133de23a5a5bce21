"""The top-level click group: lazy subcommand loading and exception handling."""

from __future__ import annotations

import os
import sys
import traceback
from contextlib import suppress
from importlib import import_module
from io import TextIOWrapper
from typing import TYPE_CHECKING, Final

import click
from click.shell_completion import CompletionItem

from modelcheck import __version__
from modelcheck.cli.output import print_diagnostics, print_error

if TYPE_CHECKING:
    from collections.abc import Sequence

_COMMANDS: Final = {
    "init": "Begin a new spec.",
    "check": "Visit every reachable state, and judge the claims.",
    "prove": "Prove the claims by induction.",
    "bmc": "Look at the runs of up to so many steps, by z3.",
    "sweep": "Check a spec over a grid of parameters.",
    "mutate": "Change a protocol, and see if its claims notice.",
    "gate": "Hold all models to what their manifests declare.",
    "simulate": "Take random runs.",
    "replay": "Take a saved run again.",
    "why": "Explain a run that breaks a claim.",
    "debug": "Open the debugger inside a step of a run.",
    "explain": "Explain an error code.",
    "dump": "Print a stage of the translation.",
    "doc": "Write the page of a spec.",
    "export": "Write a spec as a TLA+ module.",
    "completion": "Teach a shell to complete calls of `mc`.",
}
"""The commands and what they do, in the order in which people need them."""

_COMPLETE_ENV_VAR: Final = "_MC_COMPLETE"
"""The variable with which a shell asks how a line may go on: see `completing`."""
_USAGE = 2


class _LazyGroup(click.Group):
    """The commands, each loaded from the module of its name when it is asked for."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # click's signature
        """Give the names."""
        return list(_COMMANDS)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Say what each command does; none is loaded for that, nor below."""
        with formatter.section("Commands"):
            formatter.write_dl(list(_COMMANDS.items()))

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Give the commands, or options, that a word may go on to."""
        options = click.Command.shell_complete(self, ctx, incomplete)
        names = (each for each in _COMMANDS if each.startswith(incomplete))
        return [*map(CompletionItem, names), *options]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Load a command."""
        if cmd_name not in _COMMANDS:
            return None
        command: object = import_module(f"modelcheck.cli.subcommands.{cmd_name}").command
        return command if isinstance(command, click.Command) else None


@click.group(
    cls=_LazyGroup,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog="`mc COMMAND --help` shows examples.",
)
@click.version_option(__version__, prog_name="mc")
def mc_group() -> None:
    """Check designs of distributed protocols, written as typed Python classes."""


def dispatch(arguments: Sequence[str]) -> int:
    """Run the command that `arguments` name, and give the exit code; no exception leaves it."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")
    try:
        if _COMPLETE_ENV_VAR in os.environ:
            from modelcheck.cli.shell_completion import print_completions  # only a shell asks

            print_completions(mc_group)
            return 0
        if not arguments:
            print_error(
                mc_group.get_help(
                    click.Context(mc_group, info_name="mc", **mc_group.context_settings)
                )
            )
            return _USAGE
        with mc_group.make_context("mc", list(arguments)) as context:
            code: object = mc_group.invoke(context)
            return code if isinstance(code, int) else 0
    except click.exceptions.Exit as done:
        return done.exit_code
    except BrokenPipeError:  # of standard output, by what click writes
        return 0
    except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001  # what is not known is a bug of ours
        return _report_exception(error, arguments)


def _report_exception(error: BaseException, arguments: Sequence[str]) -> int:
    """Say on standard error what ended the run, and give the exit code."""
    from modelcheck.cli.error_handling import classify_exception
    from modelcheck.report.no_verdict import NoVerdictReason

    ending = classify_exception(error)
    if isinstance(error, click.ClickException):
        with suppress(OSError):
            error.show()
    elif ending.why is NoVerdictReason.INTERRUPTED:
        print_error("interrupted: nothing was established")
    elif ending.why is NoVerdictReason.BUG:
        _report_bug(arguments)
    else:
        print_diagnostics(ending.findings)
    return ending.exit_code


def _report_bug(arguments: Sequence[str]) -> None:
    called = " ".join(["mc", *arguments])
    versions = f"modelcheck {__version__} under Python {sys.version.split()[0]}"
    print_error(
        f"{traceback.format_exc()}\n"
        f"This is a bug of {versions}, not of your spec.\n"
        f"Please report it with the lines above, the spec, and the call: {called}"
    )
