"""Resolve paths, class names and parameters to loaded specs."""

from __future__ import annotations

import time
import warnings
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field, replace
from functools import lru_cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar, cast

from modelcheck.compiler.histories import with_histories
from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.compiler.processes import with_processes
from modelcheck.compiler.release_history import EQUIVALENT_IMITATIONS, outdated_lowerings
from modelcheck.compiler.tiers import (
    has_undefined_name,
    select_tier,
    with_remaining_errors,
)
from modelcheck.engines.python.loaded_spec import Program, restricted
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.loader.declarations.history_arguments import (
    InferredArguments,
    infer_history_arguments,
)
from modelcheck.loader.declarations.rules import check_variant_parameters
from modelcheck.loader.errors.checks import ExternalInput
from modelcheck.loader.errors.loading import RepeatedParameter
from modelcheck.loader.parameter_overrides import format_override, index_overrides
from modelcheck.loader.redefinitions import called_classes, check_value_classes
from modelcheck.loader.spec_file import LoadedFile, SpecClass, load_spec_file
from modelcheck.loader.syntax.parsed_module import running_tree
from modelcheck.loader.syntax.parser import read_source
from modelcheck.loader.syntax.syntax_key import syntax_keys
from modelcheck.loader.user_modules import is_component_module
from modelcheck.manifests.parameters import RawParameters
from modelcheck.runner import errors
from modelcheck.runner.exit_status import exit_code_for_error
from modelcheck.runner.request import NoteCallback, ignore_note
from modelcheck.semantics.interpreter.environment import Presumptions, UntestedOrder
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import SourceFile, Span

if TYPE_CHECKING:
    from modelcheck.engines.python.paths.model import PathModel
    from modelcheck.semantics.trace import State
    from modelcheck.tier_runtime.description import ActionGuards, SpecDescription

_T = TypeVar("_T")


@frozen
class Target:
    """A spec file and optionally a class; a file from a folder may define several specs."""

    path: Path
    class_name: str | None
    is_from_folder: bool = False
    selects_each: bool = False
    """Whether a file without a class stands for each of its main specs, and not the only one."""
    defaults: RawParameters = ()
    """The parameters that apply in place of a model's, if the request names none."""
    text: str | None = field(default=None, repr=False)
    """The source to load in place of the file's content."""

    @property
    def name(self) -> str:
        """The target in command-line syntax."""
        return str(self.path) if self.class_name is None else f"{self.path}::{self.class_name}"


@frozen
class Enumerations:
    """What the proofs of one command have searched or loaded.  Copies and reloads share it."""

    states: dict[object, tuple[int, list[State] | None]] = field(default_factory=dict)
    """For each model, the limit of its search, and all its states if they are within it."""
    narrowed: set[object] = field(default_factory=set)
    """The models whose encodings have fallen back to the bounds of those states."""
    is_preferred: bool = True
    """Whether to search as soon as a list seems to have no inductive bound."""
    load: Callable[..., PreparedSpec] = field(default_factory=lambda: lru_cache(8)(_load_for_proof))
    """Remembers the last few reloads, since several phases of a proof ask for the same model."""


@frozen
class PreparedSpec:
    """A lowered spec with its `path::Class` name, its overrides and the time taken to load it."""

    spec: str
    loaded: LoadedSpec = field(repr=False)
    parameters: RawParameters
    seconds: float
    is_variant: bool = False
    omits_lemmas: bool = False
    transformed: Program | None = field(default=None, repr=False)
    """The program to search in place of the spec's own."""
    enumerations: Enumerations = field(default_factory=Enumerations, repr=False, compare=False)

    @property
    def program(self) -> Program:
        """The program for the Python engine."""
        return self.transformed or build_program(self.loaded)

    @property
    def has_path_states(self) -> bool:
        """Whether its states cannot be copied, so that only `path_model` can run it."""
        return self.loaded.options.path_cause is not None

    @property
    def warnings(self) -> tuple[Diagnostic, ...]:
        """The warnings of the front end, and those of the Python tier so far."""
        description = self.loaded.description
        return *self.loaded.warnings, *(description.warnings.values() if description else ())

    def for_reloads_with(self, options: CompileOptions) -> PreparedSpec:
        """Return the spec as it is, but with other options for `reload_spec`."""
        return replace(self, loaded=replace(self.loaded, options=options))

    def with_lemmas(self, names: Collection[str]) -> PreparedSpec:
        """Return the spec without any lemma that is not in `names`."""
        module = self.loaded.module
        names = module.claim_names().resolve_all(names)
        claims = tuple(claim for claim in module.claims if not claim.lemma or claim.name in names)
        loaded = replace(self.loaded, module=Typed(replace(module, claims=claims)))
        return replace(self, loaded=loaded, omits_lemmas=len(claims) < len(module.claims))


def build_program(loaded: LoadedSpec) -> Program:
    """Build the Python engine's program for a spec."""
    runtime = None
    if loaded.description is not None and loaded.options.path_cause is None:
        from modelcheck.engines.python.tier.system import python_tier

        runtime = python_tier(loaded.description, loaded.module)
    return Program(
        loaded.module,
        loaded.spec_class,
        loaded.classes,
        {
            (action, name): restricted(domain, loaded.argument_hints.get(action), is_domain=True)
            for (action, name), domain in loaded.domains.items()
        },
        loaded.components,
        {name: build_program(abstract) for name, abstract in loaded.abstract.items()},
        runtime,
        path_cause=loaded.options.path_cause,
        guards=partial(_action_guards, loaded),
        searches={site: partial(_order_error, loaded, *at) for site, at in loaded.searches.items()},
        omitted_handlers=loaded.omitted_handlers,
        parse=running_tree,
        is_speculative=loaded.is_speculative,
        presumptions=loaded.options.presumptions,
        stored_forms=partial(_stored_forms, loaded),
        syntax=partial(_user_syntax, loaded.file),
        field_hints=loaded.field_hints,
        argument_hints=loaded.argument_hints,
        history_arguments=inferred_arguments(loaded).histories,
    )


def inferred_arguments(loaded: LoadedSpec) -> InferredArguments:
    """Return what is inferred for the histories of a spec, as it has been compiled."""
    opens_groups = loaded.options.opens_groups
    return infer_history_arguments(loaded.spec_class, loaded.file, opens_groups=opens_groups)


def path_model(spec: PreparedSpec) -> PathModel:
    """Return the model of a spec that `has_path_states`."""
    from modelcheck.engines.python.paths.model import PathModel  # seldom needed

    return PathModel(spec.program, cast("SpecDescription", spec.loaded.description))


def _user_syntax(file: LoadedFile) -> list[str]:
    """Return the `syntax_keys` of the user's code."""
    modules = (module for module in file.local_modules() if not is_component_module(module.name))
    return syntax_keys([module.source for module in modules])


def _stored_forms(
    loaded: LoadedSpec, recorded: Presumptions | None
) -> Iterator[tuple[Typed, Presumptions | None]]:
    """See `StoredForms`."""
    # A release that records nothing has presumed nothing, except in a gate with `proved`.
    released = [Presumptions(), Presumptions(omits_handlers=True)]
    for presumptions in released if recorded is None else [recorded]:
        options = loaded.options.presuming(presumptions)
        for imitation in EQUIVALENT_IMITATIONS:
            other = replace(options, imitations=options.imitations | imitation)
            with suppress(SpecError):
                form = lower(loaded.file, loaded.module.name, other, may_ignore_annotations=True)
                yield with_processes(with_histories(form)).module, presumptions
        for form in outdated_forms(replace(loaded, options=options)):
            yield form.module, None


def outdated_forms(loaded: LoadedSpec) -> Iterator[LoadedSpec]:
    """Yield the spec as earlier releases lowered it: see `compiler/release_history.py`.

    The forms identify the stores and certificates of those releases, and never decide a verdict.
    """
    for file, imitations in outdated_lowerings(loaded.file):
        options = loaded.options if file is loaded.file else loaded.options.for_reload()
        options = replace(options, imitations=options.imitations | imitations)
        with suppress(SpecError):
            yield with_processes(with_histories(lower(file, loaded.module.name, options)))


def _order_error(
    loaded: LoadedSpec, function: str, span: Span, collection: str, error: BaseException
) -> BaseException:
    if loaded.module.has_order_sites:  # The accelerator may know the order of this collection.
        return UntestedOrder()
    from modelcheck.engines.python.tier.state.errors import DictOrderDependence
    from modelcheck.engines.python.value_conversion import format_exception  # start-up time

    step = f"{function}()"
    return SpecError(DictOrderDependence(collection, step, format_exception(error), span=span))


def _action_guards(loaded: LoadedSpec, action: str) -> ActionGuards:
    from modelcheck.compiler.argument_sources import action_guards  # only logs need it

    return action_guards(loaded, action)


def read_diagnostic_sources(diagnostics: tuple[Diagnostic, ...]) -> dict[str, SourceFile]:
    """Read the source files that the diagnostics point into, skipping unreadable ones."""
    sources: dict[str, SourceFile] = {}
    for path in sorted({error.span.path for error in diagnostics if error.span.line}):
        with suppress(ConfigError, SpecError, OSError):
            if path.endswith(".toml"):
                from modelcheck.manifests.parser import read_manifest_source  # seldom needed

                sources[path] = read_manifest_source(Path(path)) or SourceFile(path, "")
            elif path.endswith((".tla", ".cfg")):
                sources[path] = SourceFile(path, Path(path).read_text("utf-8-sig", "replace"))
            else:
                sources[path] = read_source(Path(path), path)
    return sources


def resolve_targets(spec: str, on_note: NoteCallback = ignore_note) -> list[Target]:
    """Resolve `path.py`, `path.py::Class` or a folder to spec files.

    Raises: `ConfigError` if a folder has no spec (MC102) or an invalid manifest.
    """
    path, separator, name = spec.rpartition("::")
    if separator:
        return [Target(Path(path), name)]
    if Path(spec).is_dir():
        from modelcheck.manifests.discovery import discover  # seldom needed

        folder = discover(Path(spec))
        for note in folder.notes:
            on_note(note)
        return [Target(file, None, is_from_folder=True) for file in folder.specs]
    return [Target(Path(spec), None)]


def resolve_single_target(spec: str) -> Target:
    """Resolve `path.py` or `path.py::Class`.  Raises: `ConfigError` (MC311) for a folder."""
    if Path(spec).is_dir():
        raise ConfigError(errors.ExpectedSingleSpec(spec))
    return resolve_targets(spec)[0]


def load_target(
    target: Target, overrides: RawParameters, command_line: RawParameters | None = None
) -> tuple[LoadedFile, tuple[SpecClass, ...]]:
    """Load the file of `target`, and return it with the selected spec classes.

    For a file from a folder, those are all specs that are not variants.  If `overrides` merges
    several sources, `command_line` is the part that comes from the command line.
    Raises: `SpecError` and `ConfigError` as `load_spec_file` does, and MC117 if one parameter is
    set under two names.
    """
    file = load_file(target, overrides, command_line)
    if target.class_name is not None:
        return file, (file.get_spec(target.class_name),)
    if target.selects_each:
        return file, file.main_specs()
    specs = tuple(spec for spec in file.specs if spec.variant is None)
    return file, specs if target.is_from_folder and specs else (file.main_spec(),)


def load_file(
    target: Target,
    overrides: RawParameters,
    command_line: RawParameters | None = None,
    *,
    requires_spec: bool = True,
) -> LoadedFile:
    """Load the file of `target`, as `load_target` does, without selecting a class."""
    parameters = index_overrides(overrides)
    try:
        file = load_spec_file(
            target.path, parameters, text=target.text, requires_spec=requires_spec
        )
    except SpecError as error:
        raise with_remaining_errors(error, target.path, parameters, target.class_name) from None
    _check_no_parameter_set_twice(file, overrides if command_line is None else command_line)
    return file


def _check_no_parameter_set_twice(file: LoadedFile, overrides: RawParameters) -> None:
    """Check that no parameter is set twice, as both `N` and `switches.N`."""
    seen: dict[str, str] = {}
    for name, text in overrides:
        parameter, assignment = file.resolved_names.get(name, name), f"{name}={text}"
        if seen.setdefault(parameter, assignment) != assignment:
            raise ConfigError(RepeatedParameter(parameter, seen[parameter], assignment))


def prepare_spec(
    target: Target,
    overrides: RawParameters,
    file: LoadedFile,
    spec: SpecClass,
    options: CompileOptions = DEFAULT_OPTIONS,
) -> PreparedSpec:
    """Lower the class `spec`, or declare it for the Python engine if it cannot be compiled.

    For a variant with its own parameters, the file is reloaded first.

    Raises: `SpecError` if the spec is invalid; `ConfigError` (MC339) if `overrides` contradicts a
    parameter that the variant sets.
    """
    start = time.perf_counter()
    own = variant_parameters(spec)
    if own:
        diagnostics = [
            errors.ParameterFixedByVariant(spec.name, name, own[name], text)
            for name, text in overrides
            if own.get(name, text) != text
        ]
        if diagnostics:
            raise ConfigError(*diagnostics)
        overrides = tuple({**dict(overrides), **own}.items())
        # Parameters are substituted as a file is executed, so `file` has the wrong values.
        file = load_spec_file(target.path, dict(overrides), text=target.text)
    histories = infer_history_arguments(file.get_spec(spec.name).cls, file).histories
    if options.opens_groups is None and any(history.open_group for history in histories):
        from modelcheck.runner.open_groups import needs_open_groups  # seldom needed

        options = replace(options, opens_groups=needs_open_groups(file, spec.name, options))
    try:
        loaded = with_processes(with_histories(select_tier(file, spec.name, options)))
    except SpecError as error:
        if not has_undefined_name(error):
            raise
        raise with_remaining_errors(error, target.path, dict(overrides), spec.name) from None
    modules, classes = loaded.file.local_modules(), [*loaded.classes.values()]
    if loaded.description is not None:  # The Python tier does not list its records.
        classes += called_classes(modules)
    if ignored := [
        *check_value_classes(loaded.spec_class, classes, modules),
        *check_variant_parameters(file.get_spec(spec.name), file),
    ]:
        raise SpecError(*ignored)
    for part in () if options.path_cause else (loaded, *loaded.abstract.values()):
        if part.description is not None and part.module.claims_of_kind(ClaimKind.ASSUME):
            from modelcheck.runner.assumed_defaults import check_assumed_defaults  # start-up time

            check_assumed_defaults(build_program(part))
    loaded = with_presumed_orders(loaded)
    name, seconds = f"{target.path}::{spec.name}", time.perf_counter() - start
    return PreparedSpec(name, loaded, overrides, seconds, is_variant=spec.variant is not None)


def with_presumed_orders(loaded: LoadedSpec) -> LoadedSpec:
    """Compile a spec that only its iteration orders keep on the tier, if its options allow that."""
    if loaded.order_limits is None or not loaded.options.presumes_any_order:
        return loaded
    from modelcheck.compiler.order_presumption import presume_any_order  # seldom needed

    return presume_any_order(loaded)


def reload_spec(
    spec: PreparedSpec, parameters: RawParameters, text: str | None = None
) -> PreparedSpec:
    """Load the spec's text, or else `text`, for a proof with `parameters` and the same options.

    Raises: `SpecError` and `ConfigError`.
    """
    path, _, name = spec.spec.rpartition("::")
    target = Target(Path(path), name, text=text or spec.loaded.file.source.text)
    reloaded = spec.enumerations.load(target, parameters, spec.loaded.options.for_reload())
    return replace(reloaded, enumerations=spec.enumerations)


def _load_for_proof(
    target: Target, parameters: RawParameters, options: CompileOptions
) -> PreparedSpec:
    file, (spec_class,) = load_target(target, parameters)
    return prepare_spec(target, parameters, file, spec_class, replace(options, omits_handlers=True))


def restarted(options: CompileOptions, error: SpecError) -> CompileOptions:
    """Return the options with which to start again after the rejection in `error`.

    They copy the fields whose members a step has changed, or else store object graphs, or
    else take paths for states.  Every command that runs the Python tier decides it here.  It has to
    start from the initial states, because trees have lost the sharing in the states so far.
    Raises: `error` if no other options would help.
    """
    from modelcheck.engines.python.tier.state import errors as tier_errors  # start-up time

    if options.path_cause is not None:
        raise error
    has_event_loop = isinstance(error, tier_errors.EventLoopRejection)
    if has_event_loop:
        # The rejected step has abandoned its tasks, and they may be collected at any later time.
        warnings.filterwarnings("ignore", "coroutine .* was never awaited", RuntimeWarning)
    cause, copied = error.diagnostics[0], options.copied_fields or frozenset[str]()
    if isinstance(cause, tier_errors.GlobalMutation) and not cause.sharing_fields <= copied:
        # Only the sharing may have needed graphs.
        return replace(options, copied_fields=copied | cause.sharing_fields, graph_cause=None)
    may_try_graphs = options.graph_cause is None and not tier_errors.needs_paths(error)
    if may_try_graphs and tier_errors.graph_may_help(cause):
        return replace(options, graph_cause=cause)
    # Despite a clock or randomness, a violation is real if its replay repeats it.
    if tier_errors.paths_may_help(error) or (has_event_loop and isinstance(cause, ExternalInput)):
        return replace(options, path_cause=cause, copied_fields=None)
    raise error


def prepare_again(spec: PreparedSpec, options: CompileOptions) -> PreparedSpec:
    """Return the spec, with the same lemmas, from the same file with other options."""
    path, _, name = spec.spec.rpartition("::")
    file = spec.loaded.file
    target = Target(Path(path), name, text=file.source.text)
    again = prepare_spec(target, spec.parameters, file, file.get_spec(name), options)
    return again.with_lemmas([claim.name for claim in spec.loaded.module.claims])


def with_restarts(
    spec: PreparedSpec, work: Callable[[PreparedSpec], _T]
) -> tuple[PreparedSpec, _T]:
    """Return the spec in the first mode that does not reject `work`, and the result of that."""
    while True:
        try:
            return spec, work(spec)
        except SpecError as error:
            spec = prepare_again(spec, restarted(spec.loaded.options, error))


def with_copied_members(spec: PreparedSpec) -> PreparedSpec:
    """Return the spec for a command that cannot start again if a step changes a shared member."""
    if not sharing_fields(spec):
        return spec
    return prepare_again(spec, replace(spec.loaded.options, copied_fields=None))


def sharing_fields(spec: PreparedSpec) -> list[str]:
    """Return the fields that share members of their defaults with the globals or each other."""
    description = spec.loaded.description
    return sorted(description.shared_members) if description else []


def relevant_lemmas(spec: SpecClass) -> tuple[str, ...] | None:
    """Return the lemmas to check in a search that stops at the first violation; `None` is all.

    A variant usually violates a lemma before the more informative claim that it declares.
    """
    return None if spec.variant is None else spec.breaks


def variant_parameters(spec: SpecClass) -> dict[str, str]:
    """Return the parameters that a variant sets itself, in `-p` syntax."""
    own = () if spec.variant is None else spec.variant.parameters
    return {name: format_override(value) for name, value in own}


def applicable_parameters(
    overrides: RawParameters, spec: SpecClass, command_line: RawParameters = ()
) -> RawParameters:
    """Drop the overrides that a variant sets itself, unless they are in `command_line`.

    The parameters of a model or of the base spec thus never undo a variant's own.
    """
    own, explicit = variant_parameters(spec), dict(command_line)
    return tuple((name, text) for name, text in overrides if name not in own or name in explicit)


def merge_model_parameters(
    target: Target, command_line: RawParameters, model: str | None
) -> RawParameters:
    """Return the parameters of a manifest's model, overridden by `command_line`.

    Raises: `ConfigError` for an invalid manifest or an unknown model (MC305, MC313 to MC317).
    """
    base = target.defaults
    if model is not None:
        from modelcheck.manifests.parser import get_model, read_manifest  # seldom needed

        base = get_model(read_manifest(target.path), model).parameters
    elif not base:
        return command_line
    return tuple({**dict(base), **index_overrides(command_line)}.items())


def prepare_single_spec(spec: str, overrides: RawParameters) -> PreparedSpec:
    """Load and lower the one spec that `path.py` or `path.py::Class` names, without restarts.

    Raises: `SpecError` and `ConfigError`.
    """
    target = resolve_single_target(spec)
    start = time.perf_counter()
    file, (spec_class,) = load_target(target, overrides)
    seconds = time.perf_counter() - start
    prepared = prepare_spec(target, overrides, file, spec_class, CompileOptions(copied_fields=None))
    return replace(prepared, seconds=prepared.seconds + seconds)


def prepare_with_model(
    spec: str, parameters: RawParameters, model: str | None
) -> tuple[PreparedSpec, SpecClass]:
    """Like `prepare_single_spec`, but the manifest's `model` supplies the other parameters."""
    target = resolve_single_target(spec)
    merged = merge_model_parameters(target, parameters, model)
    file, (spec_class,) = load_target(target, merged, parameters)
    overrides = applicable_parameters(merged, spec_class, parameters)
    return prepare_spec(target, overrides, file, spec_class), spec_class


def find_variants(file: LoadedFile, base: SpecClass) -> Iterator[SpecClass]:
    """Yield the variants of `base` in `file`, in source order."""
    for spec in file.specs:
        if spec.variant is None:
            continue
        of = spec.variant.of
        if of is base.cls or (of is None and issubclass(spec.cls, base.cls)):
            yield spec


def variant_owners(file: LoadedFile, specs: Sequence[SpecClass]) -> dict[str, SpecClass]:
    """Map the name of each variant of the main `specs` to the one that it is checked with.

    That is the most derived spec that it is a variant of, and the first for an incomplete base.
    A base with stubs is skipped together with its own variants, which released manifests omit.
    """
    bases = (spec for spec in file.specs if file.incomplete_bases.get(spec.cls) == ())
    orphans = (variant for base in bases for variant in find_variants(file, base))
    # In source order, a subclass comes after its bases.
    owners = {variant.name: spec for spec in specs for variant in find_variants(file, spec)}
    return {variant.name: specs[0] for variant in orphans} | owners


def skipped_base_notes(file: LoadedFile) -> Iterator[str]:
    """Yield a note for each incomplete base, with the variants that are skipped along with it."""
    for base in (spec for spec in file.specs if spec.cls in file.incomplete_bases):
        owners = variant_owners(file, file.main_specs())
        variants = (variant.name for variant in find_variants(file, base))
        skipped = [base.name, *(name for name in variants if name not in owners)]
        why = "incomplete without a subclass"
        if stubs := file.incomplete_bases[base.cls]:
            why = f"`{base.name}` leaves {quote_names(stubs)} to a subclass"
        yield f"skipped {quote_names(skipped)}: {why}"


def select_variants(
    path: Path, file: LoadedFile, base: SpecClass, wanted: str | None
) -> list[SpecClass]:
    """Return the variants of `base` that `wanted` selects: none, one by name, or `all`.

    Raises: `ConfigError` for an unknown variant (MC302), or if `base` is a variant itself (MC338).
    """
    if wanted is None:
        return []
    if base.variant is not None:
        raise ConfigError(errors.VariantOfVariant(str(path), base.name))
    variants = {variant.name: variant for variant in find_variants(file, base)}
    if wanted == "all":
        return list(variants.values())
    if wanted not in variants:
        present = quote_names(variants) or "none"
        hint = did_you_mean(wanted, [*variants]) or "name one of these, or `all`"
        if not variants:
            hint = f"`{base.name}` declares no variant: declare a subclass with @variant"
        raise ConfigError(errors.UnknownVariant(base.name, wanted, present, hint))
    return [variants[wanted]]


@frozen
class RejectedSpec:
    """A spec that could not be checked, because it or the arguments are invalid."""

    spec: str
    error: SpecError | ConfigError
    is_variant: bool = False
    """Whether only a variant was rejected, and its spec was checked."""

    @property
    def exit_code(self) -> ExitCode:
        return exit_code_for_error(self.error)

    @property
    def sources(self) -> Mapping[str, SourceFile]:
        """The readable source files that the diagnostics refer to."""
        return read_diagnostic_sources(self.error.diagnostics)
