"""`mc export`: translate a spec to a TLA+ module and a TLC configuration."""

from __future__ import annotations

from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

import click

from modelcheck.cli import output
from modelcheck.cli.options import model_option, parameter_option, spec_argument, variant_option
from modelcheck.cli.output import case_folded_key
from modelcheck.cli.overwrite_guard import GeneratedFileKind, check_generated
from modelcheck.runner.errors import OverwrittenFile
from modelcheck.runner.exit_status import worst_exit_code
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.tla.module import TlaModule

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis                 copy the example spec
  mc export specs/isis.py                        print the module
  mc export specs/isis.py -o tla                 tla/Isis.tla and tla/Isis.cfg
  mc export specs/isis.py -o tla --variant all   also one module per variant
  mc export specs/isis.py -o tla -p Receiver=3   with three receivers

If two different modules have the same name, ignoring case, the later one goes into a subfolder
named after its source file.  Only files that `mc export` generated are replaced.

To check it with TLC: java -cp tla2tools.jar tlc2.TLC -deadlock Isis
"""


@click.command("export", epilog=_EPILOG)
@spec_argument
@click.option(
    "--to", type=click.Choice(["tla"]), default="tla", expose_value=False, help="Target language."
)
@click.option(
    "-o",
    "folder",
    type=click.Path(path_type=Path, file_okay=False),
    metavar="FOLDER",
    help="Write the modules and their configurations into this folder.",
)
@variant_option(help="Also export this variant, or all variants.")
@model_option
@click.option(
    "--symmetry",
    type=click.Choice(["on", "off"]),
    default="on",
    help="Enable or disable symmetry reduction in the TLC configuration (default: on).",
)
@parameter_option
def command(
    *,
    spec: str,
    folder: Path | None,
    variant: str | None,
    model: str | None,
    symmetry: str,
    parameters: RawParameters,
) -> int:
    """Export SPEC as a readable, editable TLA+ module."""
    from modelcheck.commands.export import ExportRequest, export_specs

    if folder is not None:
        output.make_folder(folder)
    request = ExportRequest(spec, parameters, model, variant, with_symmetry=symmetry == "on")
    codes: list[int] = []
    written: dict[str, str] = {}
    for result in export_specs(request, output.print_note):
        if isinstance(result, RejectedSpec):
            output.print_diagnostics(result.error.diagnostics, result.sources)
            codes.append(result.exit_code)
            continue
        source, module = result
        for note in module.notes:
            output.print_note(note)
        if folder is None:
            output.emit(module.text.rstrip("\n"))
        else:
            destination = _write_tla_module(module, folder, source.stem, written)
            output.emit(f"module in {destination / module.name}.tla")
    return worst_exit_code(codes)


def _write_tla_module(
    module: TlaModule, folder: Path, subfolder: str, written: dict[str, str]
) -> Path:
    """Write a module and its dependencies, and return their folder.

    TLC requires a file to be named after its module, so a name clash is resolved by a `subfolder`.
    `written` has the texts written so far, by folded path, and is updated.
    Raises: `ConfigError` as `write_file` does, and if two dependencies have one name (MC373).
    """
    modules = list(_with_dependencies(module))
    required = [(f"{part.name}.tla", part.text) for part in modules]
    required.append((f"{module.name}.cfg", module.config.text))
    texts: dict[str, str] = {}
    for name, text in required:
        if texts.setdefault(case_folded_key(name), text) != text:
            reason = f"as `{module.name}` needs two modules of that name"
            hint = "rename one of the two classes"
            raise ConfigError(OverwrittenFile(str(folder / name), reason, hint))
    destination = next(
        place
        for place in chain([folder], (folder / name for name in output.numbered_names(subfolder)))
        if all(written.get(case_folded_key(place / name), text) == text for name, text in required)
    )
    # TLC does not read the configuration of a dependency, so any earlier one will do.
    optional = [(f"{part.name}.cfg", part.config.text) for part in modules]
    files = {destination / name: text for name, text in (*optional, *required)}
    files = {path: text for path, text in files.items() if case_folded_key(path) not in written}
    for path in files:
        check_generated(path, GeneratedFileKind.EXPORT)
    output.make_folder(destination)
    for path, text in files.items():
        output.write_file(path, text, GeneratedFileKind.EXPORT)
        written[case_folded_key(path)] = text
    return destination


def _with_dependencies(module: TlaModule) -> Iterator[TlaModule]:
    yield module
    for tla_module in module.abstract:
        yield from _with_dependencies(tla_module)
