"""Resolve paths, class names and parameters to loaded specs."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from modelcheck.commands.common.errors import (
    ExpectedSingleSpec,
    ParameterFixedByVariant,
    UnknownVariant,
    VariantOfVariant,
)
from modelcheck.commands.common.request import NoteCallback, ignore_note
from modelcheck.explicit.cpython.program import Program
from modelcheck.frontend.errors.loading import RepeatedParameter
from modelcheck.frontend.loader.loader import LoadedFile, SpecClass, load_spec_file
from modelcheck.frontend.loader.parameter_overrides import format_override, index_overrides
from modelcheck.frontend.pipeline import LoadedSpec, lower
from modelcheck.frontend.syntax.parser import read_source
from modelcheck.ir.module import Typed
from modelcheck.manifests.discovery import discover
from modelcheck.manifests.parameters import RawParameters
from modelcheck.manifests.parser import get_model, manifest_source, read_manifest
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.span import SourceFile
from modelcheck.source.spelling import did_you_mean


@dataclass(frozen=True)
class Target:
    """A file, the class in it that is meant, and whether any number of specs will do."""

    path: Path
    class_name: str | None
    of_folder: bool = False


@dataclass(frozen=True)
class PreparedSpec:
    """A spec that can be run, the way to it, and the seconds that it took to get it."""

    spec: str
    loaded: LoadedSpec = field(repr=False)
    given: RawParameters
    seconds: float

    @property
    def program(self) -> Program:
        """What the reference engine runs."""
        return program_of(self.loaded)

    def with_lemmas(self, names: Collection[str]) -> PreparedSpec:
        """Give the spec as one that has no lemmas but these."""
        module = self.loaded.module
        claims = tuple(each for each in module.claims if not each.lemma or each.name in names)
        module = Typed(replace(module, claims=claims))
        return replace(self, loaded=replace(self.loaded, module=module))


def program_of(loaded: LoadedSpec) -> Program:
    """Give what the reference engine runs of a spec."""
    return Program(
        loaded.module,
        loaded.spec_class,
        loaded.classes,
        loaded.domains,
        loaded.components,
        {name: program_of(each) for name, each in loaded.abstract.items()},
    )


def sources_of(diagnostics: tuple[Diagnostic, ...]) -> dict[str, SourceFile]:
    """Read the files that the findings point into; one that cannot be read is left out."""
    found: dict[str, SourceFile] = {}
    for path in sorted({each.span.path for each in diagnostics if each.span.line}):
        try:
            if path.endswith(".toml"):
                found[path] = manifest_source(Path(path)) or SourceFile(path, "")
            else:
                found[path] = read_source(Path(path), path)
        except (ConfigError, SpecError):
            continue
    return found


def targets(spec: str, tell: NoteCallback = ignore_note) -> list[Target]:
    """Give what `path.py`, `path.py::Class` or a folder means.

    Raises: `ConfigError` when a folder has no spec (MC102), or its manifest is wrong.
    """
    path, separator, name = spec.rpartition("::")
    if separator:
        return [Target(Path(path), name)]
    if Path(spec).is_dir():
        folder = discover(Path(spec))
        for note in folder.notes:
            tell(note)
        return [Target(each, None, of_folder=True) for each in folder.specs]
    return [Target(Path(spec), None)]


def one_target(spec: str) -> Target:
    """Give what `path.py` or `path.py::Class` means, where a folder will not do (MC311)."""
    if Path(spec).is_dir():
        raise ConfigError(ExpectedSingleSpec(spec))
    return targets(spec)[0]


def load_target(
    target: Target, given: RawParameters, called: RawParameters | None = None
) -> tuple[LoadedFile, tuple[SpecClass, ...]]:
    """Execute the file of `target`, and give the classes that are meant.

    Of a file in a folder, that is every spec that is not a variant.  Where not all that is `given`
    stands in one place, `called` has what the call says, over the rest.
    Raises: `SpecError` and `ConfigError`, as `load_spec_file` does; also where one parameter is set
    by two names (MC117).
    """
    file = load_spec_file(target.path, index_overrides(given))
    _check_names(file, given if called is None else called)
    if target.class_name is not None:
        return file, (file.named(target.class_name),)
    specs = tuple(each for each in file.specs if each.variant is None)
    return file, specs if target.of_folder and specs else (file.main(),)


def _check_names(file: LoadedFile, given: RawParameters) -> None:
    """Make sure that no parameter is set twice, as `N` and as `switches.N`."""
    known: dict[str, str] = {}
    for name, text in given:
        meant, here = file.given.get(name, name), f"{name}={text}"
        if known.setdefault(meant, here) != here:
            raise ConfigError(RepeatedParameter(meant, known[meant], here))


def prepare_spec(
    target: Target, given: RawParameters, file: LoadedFile, spec: SpecClass
) -> PreparedSpec:
    """Give the class `spec` of `file`, typed; a variant under the parameters of its own.

    Raises: `SpecError` when it is outside of the language; `ConfigError` (MC339) when `given`
    has another value for a parameter that a variant sets itself.
    """
    start = time.perf_counter()
    own = own_parameters(spec)
    if own:
        findings = [
            ParameterFixedByVariant(spec.name, name, own[name], text)
            for name, text in given
            if own.get(name, text) != text
        ]
        if findings:
            raise ConfigError(*findings)
        given = tuple({**dict(given), **own}.items())
        file = load_spec_file(target.path, dict(given))
    loaded = lower(file, spec.name)
    return PreparedSpec(f"{target.path}::{spec.name}", loaded, given, time.perf_counter() - start)


def lemmas_shown_first(spec: SpecClass) -> tuple[str, ...] | None:
    """Name the lemmas that matter to a search which ends with the first violation; `None` is all.

    A twin mostly breaks a lemma of the protocol before the claim that it is there to break, which
    says more.
    """
    return None if spec.variant is None else spec.breaks


def own_parameters(spec: SpecClass) -> dict[str, str]:
    """Give the parameters that a variant sets itself, as they are typed."""
    own = () if spec.variant is None else spec.variant.parameters
    return {name: format_override(value) for name, value in own}


def applicable_parameters(
    given: RawParameters, spec: SpecClass, called: RawParameters = ()
) -> RawParameters:
    """Give the parameters without those that a variant sets itself, but for `called` ones.

    So those of a model, or of the spec beside it, leave a variant what makes it one.
    """
    own, kept = own_parameters(spec), dict(called)
    return tuple((name, text) for name, text in given if name not in own or name in kept)


def with_model(target: Target, called: RawParameters, model: str | None) -> RawParameters:
    """Give the parameters of a model of the manifest, and over them those of the call.

    Raises: `ConfigError` when the manifest has faults, or no such model (MC305, MC313 to MC317).
    """
    if model is None:
        return called

    named = get_model(read_manifest(target.path), model)
    return tuple({**dict(named.parameters), **index_overrides(called)}.items())


def prepare_single_spec(spec: str, given: RawParameters) -> PreparedSpec:
    """Give the one spec that `path.py` or `path.py::Class` means, ready to be run.

    Raises: `SpecError` and `ConfigError`.
    """
    target = one_target(spec)
    start = time.perf_counter()
    file, (found,) = load_target(target, given)
    seconds = time.perf_counter() - start
    made = prepare_spec(target, given, file, found)
    return PreparedSpec(made.spec, made.loaded, made.given, made.seconds + seconds)


def twins(file: LoadedFile, base: SpecClass) -> Iterator[SpecClass]:
    """Give the variants of `base` in `file`, in the order of the source."""
    for each in file.specs:
        if each.variant is None:
            continue
        of = each.variant.of
        if of is base.cls or (of is None and issubclass(each.cls, base.cls)):
            yield each


def select_variants(
    path: Path, file: LoadedFile, base: SpecClass, wanted: str | None
) -> list[SpecClass]:
    """Give the variants of `base` that are `wanted` beside it: none, one by its name, or `all`.

    Raises: `ConfigError` when there is no such twin (MC302), or the spec is one (MC338).
    """
    if wanted is None:
        return []
    if base.variant is not None:
        raise ConfigError(VariantOfVariant(str(path), base.name))
    known = {each.name: each for each in twins(file, base)}
    if wanted == "all":
        return list(known.values())
    if wanted not in known:
        present = ", ".join(f"`{name}`" for name in known) or "none"
        advice = did_you_mean(wanted, [*known]) or "name one of these, or `all`"
        if not known:
            advice = f"`{base.name}` declares no variant: a twin is a subclass with @variant"
        raise ConfigError(UnknownVariant(base.name, wanted, present, advice))
    return [known[wanted]]
