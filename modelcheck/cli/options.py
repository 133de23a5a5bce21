"""Command-line options shared by several subcommands, and their conversion to a request.

An option's value is named after the field that receives it, so that nothing has to copy it.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import fields, replace
from functools import partial, wraps
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeAlias, TypeVar

import click

from modelcheck.cli.output import is_stdout, print_note
from modelcheck.cli.param_types import DurationType, NonEmptyStringType, ParameterType, SizeType
from modelcheck.conformance.request import LogKeys, LogOptions
from modelcheck.engines.options import (
    ALL_TRANSITIONS,
    Engine,
    EngineOptions,
    SearchFlags,
    max_workers,
)
from modelcheck.formats import OUTCOME
from modelcheck.results.verdict import Limits
from modelcheck.runner.errors import SymmetryUnsupported
from modelcheck.runner.request import CheckRequest
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


Flag: TypeAlias = Any
"""The value of an option, which click has converted to the type of its field."""
_Callback: TypeAlias = Callable[..., Any]
Decorator: TypeAlias = Callable[[_Callback], _Callback]
_Fields = TypeVar("_Fields", bound="DataclassInstance")

OPTION_GROUPS: Final = {
    "Log events": "--broadcast --deliver --message-key --attempt-key --event-key --time-key "
    "--sender-key --map --ignore --ignore-key",
    "Log processes": "--process-key --process-by-file --senders --crashed --group --group-key "
    "--exclude --subscribe --topic-key --skew",
    "Log guarantees": "--promises --complete --strict --allow --split",
    "Model and claims": "-p --model --variant --property --within --regardless",
    "Proof": "--for-all --k --find --liveness --certificate --recheck",
    "Search": "--keep-going --drop-dead-messages --hunt --seed --watch",
    "Limits": "--max-states --max-depth --memory --restart --time",
    "Engine": "--engine --symmetry --workers --cross-check --store --cluster",
    "Analysis": "--needs-fairness --all-advice --profile --graph",
    "Output": "--report -o --json --quiet --full --show --color",
}
"""The headings in the help of `check`, `prove` and `classify`, each with its flags."""
CHECK_FORMATS: Final = OUTCOME.choices
"""The report formats of the commands that check a spec."""

_UNITS_S: Final = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0}
_SKEW: Final = re.compile(r"((?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?) ?([a-z]*)")


def parse_check_request(flags: dict[str, Flag]) -> CheckRequest:
    """Put each flag in the field of its name: of the request, `EngineOptions` or `SearchFlags`.

    Raises: `ConfigError` as `pop_engine_options` does; `TypeError` for a flag without a field.
    """
    request, engine = _pop_fields(CheckRequest, flags), pop_engine_options(flags)
    return replace(request, engine_options=engine, flags=SearchFlags(**flags))


def pop_engine_options(flags: dict[str, Flag]) -> EngineOptions:
    """Remove the flags that belong to `EngineOptions`, and validate them.

    Raises: `ConfigError` (MC304) if symmetry reduction is requested of the Python engine.
    """
    engine, symmetry = Engine(flags.pop("engine", "auto")), flags.pop("symmetry", None)
    if engine is Engine.PYTHON and symmetry == "on":
        raise ConfigError(SymmetryUnsupported())
    if flags.get("cluster") is None:  # A cluster's nodes may be larger than this machine.
        flags["workers"] = _limit_workers(flags.get("workers"))
    if flags.get("store") is not None:
        flags["store"] = Path(flags["store"])
    return replace(
        _pop_fields(EngineOptions, flags), engine=engine, uses_symmetry=symmetry != "off"
    )


def _limit_workers(workers: int | None) -> int | None:
    if workers is None or workers <= (limit := max_workers()):
        return workers
    print_note(f"using at most {limit} workers, not {workers}: more would only wait for a CPU")
    return limit


def _parse_processes(_: click.Context, __: click.Parameter, count: int | None) -> int | None:
    return _limit_workers(count)


def _pop_fields(kind: type[_Fields], flags: dict[str, Flag]) -> _Fields:
    """Build the dataclass `kind` from the flags that are named after its fields, removing them."""
    names = [field.name for field in fields(kind) if field.name in flags]
    return kind(**{name: flags.pop(name) for name in names})


def _passed_as(name: str, kind: type[DataclassInstance]) -> Decorator:
    """Return a decorator by which a command gets one argument `name` for the fields of `kind`."""

    def decorate(function: _Callback) -> _Callback:
        # `wraps` also carries over the options that click has attached to `function`.
        @wraps(function)
        def call(*arguments: object, **flags: Flag) -> object:
            flags[name] = _pop_fields(kind, flags)
            return function(*arguments, **flags)

        return call

    return decorate


def _option_group(*decorators: Decorator) -> Decorator:
    """Return one decorator for several, given in the order of `--help`."""

    def decorate(function: _Callback) -> _Callback:
        for decorator in reversed(decorators):
            function = decorator(function)
        return function

    return decorate


def require_z3() -> None:
    """Raise a usage error unless z3 can be imported, and has what proofs need."""
    try:
        import_module("modelcheck.proofs.smt.context")
    except ImportError as error:
        message = f"z3 cannot be used here ({error}): install z3-solver, or use `mc check`"
        raise click.UsageError(message) from error


def _parse_cross_check(
    _: click.Context, __: click.Parameter, text: str | None, *, has_all: bool = False
) -> int | None:
    if text is None or text == "off":
        return None if text is None else 0
    if text == "all" and has_all:
        return ALL_TRANSITIONS
    with suppress(ValueError):
        if (steps := int(text)) > 0:
            return steps
    message = f"expected {'`all`, ' * has_all}a positive number of steps or `off`, not `{text}`"
    raise click.BadParameter(message)


def _join_parts(_: click.Context, __: click.Parameter, parts: tuple[str, ...]) -> str | None:
    return ",".join(parts) if parts else None


def reject_blank(_: click.Context, __: click.Parameter, text: str | None) -> str | None:
    """Reject what an unset shell variable expands to."""
    if text is not None and not text.strip():
        message = "it is empty"
        raise click.BadParameter(message)
    return text


def parse_output_path(_: click.Context, __: click.Parameter, path: Path | None) -> Path | None:
    """Return the path after `-o`, or `None` if it is `-` or another name for stdout."""
    return None if path is None or path == Path("-") or is_stdout(path) else path


spec_argument: Final = click.argument("spec", metavar="SPEC", type=NonEmptyStringType())
parameter_option: Final = click.option(
    "-p",
    "parameters",
    type=ParameterType(),
    multiple=True,
    help="Set a parameter: the size of a sort or the value of a constant.  Repeatable.",
)
model_option: Final = click.option(
    "--model", metavar="NAME", help="Use the parameters of this model in the manifest."
)
within_option: Final = click.option(
    "--within",
    multiple=True,
    metavar="NAME",
    help="Accept this @constraint as a bound: report `holds within`, not `inconclusive`.  "
    "Repeatable.",
)
regardless_option: Final = click.option(
    "--regardless", is_flag=True, help="Check even if an @assume is false."
)
seed_option: Final = click.option(
    "--seed",
    type=int,
    default=0,
    metavar="N",
    help="The seed of the hunt (default: 0).  It gives the same trace with any number of workers.",
)
hunt_option: Final = click.option(
    "--hunt", is_flag=True, help="Find the trace as `mc check --hunt` does."
)
drop_option: Final = partial(
    click.option,
    "--drop-dead-messages",
    "drops_dead_messages",
    is_flag=True,
    help="Find the trace as `mc check` does with this option.",
)
trace_name_option: Final = click.option(
    "--property", "name", metavar="NAME", help="Use the trace of this claim or cover."
)

# Each command that calls one of these may give it its own `help`.
variant_option: Final = partial(
    click.option,
    "--variant",
    metavar="NAME|all",
    help="Also check that this variant, or all variants, violate the claims they declare.",
)
properties_option: Final = partial(
    click.option,
    "--property",
    "properties",
    multiple=True,
    metavar="NAME",
    help="Check only this claim, cover or `deadlock`; for a cover, print its trace.  Repeatable.",
)
max_states_option: Final = partial(
    click.option, "--max-states", "states", type=click.IntRange(min=1), metavar="N"
)
max_depth_option: Final = partial(
    click.option, "--max-depth", "depth", type=click.IntRange(min=0), metavar="N"
)

time_option: Final = click.option(
    "--time",
    "seconds",
    type=DurationType(),
    help="Time limit, e.g. 90, 5m or 2h.  The result is inconclusive if it is exceeded.",
)
memory_option: Final = click.option(
    "--memory",
    "memory_bytes",
    type=SizeType(),
    help="Memory limit, e.g. 512M or 2G.  The result is inconclusive if it is exceeded.",
)
pass_limits: Final = _passed_as("limits", Limits)
resource_limit_options: Final = _option_group(memory_option, time_option, pass_limits)
limit_options: Final = _option_group(
    max_states_option(
        help="Limit on distinct states.  The result is inconclusive if it is reached."
    ),
    max_depth_option(help="Limit the search depth to N steps."),
    resource_limit_options,
)

processes_option: Final = click.option(
    "--workers",
    "processes",
    type=click.IntRange(min=1),
    metavar="N",
    callback=_parse_processes,
    help="Number of worker processes (default: one for each CPU, within memory).",
)
engine_options: Final = _option_group(
    click.option(
        "--engine",
        type=click.Choice(["auto", "native", "python"]),
        default="auto",
        help="`native` fails unless the spec is compiled, `python` compiles nothing, and `auto` "
        "compiles if it can.",
    ),
    click.option(
        "--symmetry",
        type=click.Choice(["on", "off"]),
        help="Enable or disable symmetry reduction (default: on).",
    ),
    click.option(
        "--workers",
        type=click.IntRange(min=1),
        metavar="N",
        help="Number of threads of a compiled search, within memory (default: one for each CPU; "
        "at most 8, except in a hunt).",
    ),
)
cross_check_option: Final = click.option(
    "--cross-check",
    metavar="STEPS|all|off",
    callback=partial(_parse_cross_check, has_all=True),
    help="Compare this many steps, or all transitions, with plain CPython before a green result "
    "(default: automatic).",
)
sampled_cross_check_option: Final = click.option(
    "--cross-check",
    metavar="STEPS|off",
    callback=_parse_cross_check,
    help="Compare this many steps with plain CPython before a green result (default: automatic).",
)
sharding_options: Final = _option_group(
    click.option(
        "--store",
        type=click.Path(readable=False),
        metavar="FOLDER",
        callback=reject_blank,
        help="Keep checkpoints, and the states that exceed --memory, in this folder.  "
        "The same command resumes the search.",
    ),
    click.option(
        "--cluster",
        metavar="ADDRESS",
        callback=reject_blank,
        help="Search on a Ray cluster: `HOST:PORT`, `local`, or `local:N` for N nodes.",
    ),
)

full_option: Final = click.option("--full", is_flag=True, help="Print every step of a long trace.")
show_option: Final = click.option(
    "--show",
    multiple=True,
    metavar="FIELD,...",
    callback=_join_parts,
    help="Show only these fields, parts such as `nodes[Node1].role`, or Python expressions such as "
    "`len(self.network)`, in text traces and graphs.",
)
color_option: Final = click.option(
    "--color",
    type=click.Choice(["auto", "always", "never"]),
    default="auto",
    help="Colour the report (default: only on a terminal).",
)


def report_options(*formats: str) -> Decorator:
    """Return a decorator that adds `--report`, `-o`, `--json` and `--quiet`."""
    return _option_group(
        click.option(
            "--report", "form", type=click.Choice(formats), help="Report format (default: text)."
        ),
        click.option(
            "-o",
            "path",
            type=click.Path(path_type=Path),
            metavar="PATH",
            callback=parse_output_path,
            help="Write the report to a file; `-` is standard output.",
        ),
        click.option("--json", "as_json", is_flag=True, help="Print only the JSON report."),
        click.option("--quiet", is_flag=True, help="Print only the verdicts, one per line."),
    )


def parse_skew(_: click.Context, __: click.Parameter, text: str | None) -> float | None:
    """Parse a duration that may be zero; a bare number is in seconds, as for `--time`."""
    if text is None:
        return None
    match = _SKEW.fullmatch(text.strip().lower())
    unit_s = None if match is None else _UNITS_S.get(match[2] or "s")
    if match is None or unit_s is None or not math.isfinite(float(match[1])):
        message = f"{text!r} is not a time (e.g. 0, 200us, 50ms or 2s)"
        raise click.BadParameter(message)
    return float(match[1]) * unit_s


key_options: Final = _option_group(
    *(
        click.option(f"--{role}-key", metavar="KEY", callback=reject_blank, help=text)
        for role, text in {
            "event": "The key or column that names the event (default: event, msg or the like).",
            "process": "The key that names the process; it may be nested, as in record.extra.node.",
            "time": "The key that has the time (default: time, timestamp, ts or the like).",
        }.items()
    ),
    click.option(
        "--process-by-file",
        is_flag=True,
        help="Each file is one process, named after it, whatever the key `process` says.",
    ),
    _passed_as("keys", LogKeys),
)

map_option: Final = click.option(
    "--map",
    "mapping",
    type=click.Path(readable=False),
    metavar="FILE",
    callback=reject_blank,
    help="A Python file that maps events to steps (default: by name).",
)
split_option: Final = click.option(
    "--split",
    metavar="KEY",
    callback=reject_blank,
    help="Check the entries for each value of this key separately.",
)
ignore_option: Final = click.option(
    "--ignore",
    "ignored",
    multiple=True,
    metavar="EVENT",
    help="Skip this event, or in `mc classify`, deliveries with KEY=VALUE.  Repeatable.",
)
log_options: Final = _option_group(
    map_option,
    split_option,
    click.option(
        "--skew",
        "skew_s",
        metavar="TIME",
        callback=parse_skew,
        help="Order events by their times, which are off by at most this much, e.g. 50ms.",
    ),
    click.option(
        "--hidden",
        multiple=True,
        metavar="ACTION",
        help="This action is not logged, and may occur at any time.  Repeatable.",
    ),
    ignore_option,
    key_options,
    click.option(
        "--strict-fail",
        is_flag=True,
        help="Jepsen's :fail without an error means that a Boolean operation returned false.",
    ),
    _passed_as("options", LogOptions),
)
