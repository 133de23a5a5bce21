"""Choose a spec's tier: compiled, run by the Python engine, or rejected with all its errors.

A spec is rejected if its meaning is unclear, as with an undefined name, a missing decorator or a
comparison that is never true.  One run reports all static errors, except that type errors wait
until the file can be imported.

A spec that is not compiled gets a note on standard error, before the search.  It lists the
statements that stop the compiler, whose bodies may hide further ones.  Iteration orders come last,
since they may cost only symmetry reduction; with a symmetric sort, every such place is listed.  A
rewrite is proposed only if it keeps the verdicts, or corrects code that raises.  A type in a note
is the inferred one, which may include values that never occur.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.compiler.checks.driver import ORDER_DIAGNOSTICS
from modelcheck.compiler.loaded_spec import Compiled, Failure, Limited, Rejected
from modelcheck.compiler.lowering.declarations.unused import unused_method_warnings
from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.compiler.pipeline import LoadedSpec, try_lower
from modelcheck.compiler.processes import with_written_names, with_written_queries
from modelcheck.lang.monotonic import is_monotonic
from modelcheck.lang.processes import processes_of
from modelcheck.loader.errors import checks, typing
from modelcheck.loader.errors.checks import (
    MonotonicNotCompiled,
    OrderDependentList,
    SharedObjectChanged,
)
from modelcheck.loader.errors.classes import (
    ComponentNotInstantiated,
    DecoratorOutsideClass,
    DuplicateName,
    NestedSpec,
    NoActions,
    NoInit,
    SourceNotFound,
    UncalledMethod,
)
from modelcheck.loader.errors.expressions import (
    GlobalStatement,
    UnknownField,
    UnknownMethod,
    UnknownName,
)
from modelcheck.loader.errors.loading import CompiledSpecRequired, CompilerFailure
from modelcheck.loader.redefinitions import find_hidden_claims
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.loader.syntax import language_imports
from modelcheck.loader.syntax.parsed_module import cached_ast
from modelcheck.loader.syntax.parser import read_source, reporting_deep_nesting
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.diagnostic import (
    ConfigError,
    Diagnostic,
    ModelcheckError,
    NotCompilable,
    SpecError,
)
from modelcheck.source.frozen import memoised
from modelcheck.source.span import SourceFile, Span

if TYPE_CHECKING:
    from modelcheck.loader.lints.source_index import SpecSource

_FAILED_LOOKUPS: Final = (typing.NotIndexable, typing.UnknownAttribute, UnknownMethod)
_RELY_ON_DECLARED_TYPES: Final = (typing.NonOverlappingComparison, *_FAILED_LOOKUPS)
_MAX_LINES_LISTED: Final = 5


def select_tier(
    file: LoadedFile, name: str, options: CompileOptions = DEFAULT_OPTIONS
) -> LoadedSpec:
    """Lower the spec `name`; if it is outside the compiled subset, only declare it.

    Raises: `SpecError` with all errors, and without the compiler's limits; `ConfigError` if there
    is no such class.
    """
    with reporting_deep_nesting(file.source):
        mixins = file.check_installed_bases(name)
        result = _lower_once(file, name, options)
        spec = (
            result.spec
            if isinstance(result, Compiled)
            else _declare_or_reject(result, name, options)
        )
        unused = _with_imports(
            unused_method_warnings(file, name, is_compiled=not spec.reasons), file
        )
        hidden = find_hidden_claims(file.get_spec(name).cls, file.local_modules())
        spec = replace(spec, warnings=(*spec.warnings, *mixins, *unused, *hidden))
        if any(field.ghost for field in spec.module.fields) and _may_catch(file):
            from modelcheck.compiler.checks.ghost_taint import ghost_warnings  # start-up time

            spec = replace(spec, warnings=(*spec.warnings, *ghost_warnings(file, name)))
        return spec


def _may_catch(file: LoadedFile) -> bool:
    modules = (module for module in file.local_modules() if not is_component_module(module.name))
    # Most files have neither word, and need not be parsed again.
    sources = (it.source for it in modules if re.search(r"\btry\s*:|suppress", it.source.text))
    return any(it.find(ast.Try, ast.TryStar) or it.mentions("suppress") for it in sources)


@memoised
def _known_failures(_: LoadedFile) -> dict[tuple[str, CompileOptions], Limited | Rejected]:
    """Return the failed lowerings of a file, since a search that restarts redeclares its spec."""
    return {}


def _lower_once(
    file: LoadedFile, name: str, options: CompileOptions
) -> Compiled | Limited | Rejected:
    """Like `try_lower`, but repeat no failure, and turn a crash of the compiler into a limit."""
    failures = _known_failures(file)
    key = name, replace(options, presumes_any_order=False)  # Lowering does not read that option.
    if key in failures:
        return failures[key]
    try:
        result = try_lower(file, name, options, may_ignore_annotations=True)
    except (ConfigError, MemoryError):
        raise
    except RecursionError:
        return Limited((CompilerFailure(name, span=file.get_spec(name).span),), file, options)
    except Exception as error:  # noqa: BLE001  # CPython can still run the spec.
        cause = f"internal error ({type(error).__name__}: {error})"
        hint = "this is a bug in modelcheck; please report it with the spec"
        crash = CompilerFailure(name, cause, hint, is_crash=True, span=file.get_spec(name).span)
        return Limited((crash,), file, options)
    if isinstance(result, Failure):
        failures[key] = result
    return result


def _declare_or_reject(failure: Failure, name: str, options: CompileOptions) -> LoadedSpec:
    """Return the spec for the Python tier, or raise `SpecError` with all its errors."""
    # Imported here so that a compiled spec does not pay for them.
    from modelcheck.compiler.checks.ghost_taint import check_ghost_flow, may_have_ghosts
    from modelcheck.compiler.libraries import uncompiled_libraries
    from modelcheck.compiler.python_tier.declare import declare
    from modelcheck.loader.lints.driver import index_spec, lint_spec

    file = failure.file
    source = index_spec(file, name)
    diagnostics = _without_doubtful_mistakes(failure.diagnostics, source, file)
    ghost_reads = (
        check_ghost_flow(file, name, with_abstract_specs=True) if may_have_ghosts(file) else ()
    )
    errors = _merge_errors(diagnostics, (*lint_spec(source), *ghost_reads))
    limits = sorted((x for x in diagnostics if not x.rejects), key=lambda limit: limit.span)
    # An error in generated code repeats one in what it was made from.
    errors = [x for x in errors if not x.span.is_generated] or errors
    errors, limits = (
        [with_written_names(with_written_queries(x, file), file) for x in found]
        for found in (errors, limits)
    )
    limits = without_generated_names([_in_process_terms(x, file, name) for x in limits], file)
    # Only the compiler checks shift invariance, so such a spec cannot fall back.
    if limits and (sort := _monotonic_sort(file)):
        span = file.get_spec(name).span
        errors = errors or [*limits, MonotonicNotCompiled(sort, name, _lines(limits), span=span)]
    elif limits:
        try:
            # Even if there are errors already: the user gets all of them in one run.
            declared = declare(file, name, _with_imports(limits, file), options)
        except SpecError as error:
            if any(isinstance(x, ComponentNotInstantiated) for x in error.diagnostics):
                # The component may be what calls the method.
                errors = [known for known in errors if not isinstance(known, UncalledMethod)]
            lines = {_line(known) for known in errors}
            errors += [
                diagnostic
                for diagnostic in error.diagnostics
                if _line(diagnostic) not in lines
                and not (lines and isinstance(diagnostic, SourceNotFound))
            ]
        else:
            if not errors:
                if all(isinstance(limit, ORDER_DIAGNOSTICS) for limit in limits):
                    order_limits = Limited(tuple(limits), file, failure.options, failure.draft)
                    return replace(declared, order_limits=order_limits)
                return replace(declared, libraries=uncompiled_libraries(file, limits))
    raise SpecError(*_with_imports(errors, file))


def without_generated_names(limits: Sequence[Diagnostic], file: LoadedFile) -> list[Diagnostic]:
    """Give each limit the names of the source; drop one that has none if its lines have another."""
    from modelcheck.loader.errors import written_names  # start-up time

    sources = file.sources_by_path()
    limits = written_names.without_unwritten_none(limits, sources)
    limits = [written_names.as_written(limit, sources) for limit in limits]
    plain = [limit for limit in limits if not getattr(limit, "generated_names", ())]

    def is_repeated(span: Span) -> bool:
        lines = product([span.path], range(span.line, span.end_line + 1))
        return not {*map(_line, plain)}.isdisjoint(lines)

    return [x for x in dict.fromkeys(limits) if x in plain or not is_repeated(x.span)]


def _in_process_terms(limit: Diagnostic, file: LoadedFile, name: str) -> Diagnostic:
    """Name the `for` or `with` behind a limit, of which the expansion leaves no trace in the IR."""
    if isinstance(limit, OrderDependentList) and not limit.collection.is_sortable:
        layouts = processes_of(file.get_spec(name).cls)
        slots = (slot for layout in layouts for place in layout.locations for slot in place.slots)
        if limit.span.line in {slot.loop.line for slot in slots if slot.loop}:
            return replace(limit, instead=checks.EVERY_ORDER_HELP)
    if not isinstance(limit, SharedObjectChanged | checks.SharedFields):
        return limit
    source = file.sources_by_path().get(limit.span.path, file.source)
    blocks: Sequence[ast.stmt] = [x for x in source.find(ast.FunctionDef) if x.name == "__exit__"]
    if isinstance(limit, checks.SharedFields):
        # The name is that of the process if none of its locals has the object.
        is_unnamed = limit.is_saved and limit.name.startswith("self.")
        blocks = source.find(ast.With) if blocks and is_unnamed else []
    if any(span.line <= limit.span.line <= span.end_line for span in map(source.span, blocks)):
        return checks.GuardHoldsObject("", limit.other, 0, span=limit.span)
    return limit


def _monotonic_sort(file: LoadedFile) -> str | None:
    """Return the name of a monotonic sort that the file or one of its local imports defines."""
    objects = (value for module in file.local_modules() for value in module.namespace.values())
    return next((obj.__name__ for obj in objects if is_monotonic(obj)), None)


def _with_imports(diagnostics: Iterable[Diagnostic], file: LoadedFile) -> tuple[Diagnostic, ...]:
    namespaces = {module.source.path: module.namespace for module in file.local_modules()}
    return tuple(
        language_imports.with_missing_imports(
            diagnostic, namespaces.get(diagnostic.span.path, file.namespace)
        )
        for diagnostic in diagnostics
    )


def require_compiled(spec: LoadedSpec, what: str) -> None:
    """Check that `spec` has an IR, which the command or option `what` needs.

    Raises: `SpecError` with the lines that are outside the compiled subset, and MC299.
    """
    if not spec.reasons:
        return
    refusal = CompiledSpecRequired(
        what,
        spec.module.name,
        _lines(spec.reasons),
        is_order_dependent=spec.order_limits is not None,
        has_misspeculated=spec.options.has_misspeculated,
        span=spec.module.span,
    )
    raise SpecError(*spec.reasons, refusal)


def _lines(diagnostics: Iterable[Diagnostic]) -> str:
    numbers = [*dict.fromkeys(str(diagnostic.span.line) for diagnostic in diagnostics)]
    if len(numbers) > _MAX_LINES_LISTED:
        return f"these {len(numbers)} lines"
    return f"line{'s' if len(numbers) > 1 else ''} {', '.join(numbers)}"


def has_undefined_name(error: SpecError) -> bool:
    """Return whether an undefined name may hide further errors from `select_tier`."""
    return any(isinstance(x, UnknownName | typing.UnevaluableAnnotation) for x in error.diagnostics)


def with_remaining_errors(
    error: SpecError, path: Path, parameters: Mapping[str, str], name: str | None
) -> SpecError:
    """Return an error about `path`, with the errors that would follow once it is fixed.

    `name` is the requested class.  Types are checked only if the file can be executed, at least
    with the imports that the helps suggest.
    """
    return SpecError(*_with_later_errors(error.diagnostics, path, parameters, name, text=None))


def _with_later_errors(
    first: Sequence[Diagnostic],
    path: Path,
    parameters: Mapping[str, str],
    name: str | None,
    text: str | None,
) -> list[Diagnostic]:
    """Complete the errors from loading `path`; `text` is its content with the missing imports."""
    from modelcheck.loader.lints.driver import lint_file

    errors = [*first]
    with suppress(ModelcheckError, RecursionError):
        if all(isinstance(x, DuplicateName | NestedSpec | DecoratorOutsideClass) for x in first):
            file = load_spec_file(path, parameters, text=text, checks_definitions=False)
            later = (x for x in _spec_errors(file, name) if not isinstance(x, NoInit | NoActions))
            return _merge_errors(first, later)
        if not all(error.span.line for error in first):
            return errors
        source = read_source(path, str(path)) if text is None else SourceFile(str(path), text)
        linted = lint_file(source, cached_ast(source))
        errors = _merge_errors(first, linted)
        undefined = [lint.name for lint in linted if isinstance(lint, UnknownName)]
        repaired = language_imports.text_with_imports(source, cached_ast(source), undefined)
        if text is None and repaired is not None:
            try:
                later = _spec_errors(load_spec_file(path, parameters, text=repaired), name)
            except SpecError as following:
                later = _with_later_errors(following.diagnostics, path, parameters, name, repaired)
            # An error that an import fixes must not hide one at the same place.
            hints = {language_imports.import_hint(missing) for missing in undefined}
            fixed = [error for error in errors if error.help in hints]
            errors = fixed + _merge_errors([x for x in errors if x not in fixed], later)
    return errors


def _spec_errors(file: LoadedFile, name: str | None) -> Sequence[Diagnostic]:
    """Return the errors of the spec `name`, or by default of the main spec."""
    name = name or file.main_spec().name
    try:
        select_tier(file, name)
    except SpecError as error:
        return error.diagnostics
    return ()


def _without_doubtful_mistakes(
    diagnostics: Sequence[Diagnostic], source: SpecSource, file: LoadedFile
) -> list[Diagnostic]:
    """Turn errors into limits where the declarations, which they rely on, are incomplete.

    A value may be known not to have its declared type, a field may only be initialised, and a
    helper's annotations, which nothing else needs, may be for type checkers only.  A variadic or
    untyped helper is compiled for each call, including the branches that are meant for other calls.
    """
    variadic: set[tuple[str, int]] = set()
    untyped: set[tuple[str, int]] = set()
    for path, module_source in file.sources_by_path().items():
        for function in module_source.find(ast.FunctionDef):
            numbers = range(function.body[0].lineno, module_source.span(function).end_line + 1)
            body, signature = {*product([path], numbers)}, function.args
            if signature.vararg or signature.kwarg:
                variadic |= body
            parameters = signature.args + signature.kwonlyargs
            if any(each.arg != "self" and not each.annotation for each in parameters):
                untyped |= body
    # In library code these count only if they run, as they do outside the spec's folder.
    libraries = {
        each.source.path for each in file.imported.values() if each.origin.may_have_unreached_errors
    }
    libraries -= {home.source.path for home, _ in source.classes}
    diagnostics = [
        CompilerFailure(source.node.name, each.message, each.help, span=each.span)
        if isinstance(each, UnknownName) and each.span.path in libraries
        else each
        for each in diagnostics
    ]
    are_types_wrong = any(
        isinstance(diagnostic, typing.TypeMismatch | typing.LocalChangesType)
        and not diagnostic.rejects
        for diagnostic in diagnostics
    )
    return [
        diagnostic.as_note()
        if (isinstance(diagnostic, _RELY_ON_DECLARED_TYPES) and are_types_wrong)
        or (isinstance(diagnostic, NotCompilable) and _line(diagnostic) in variadic)
        or (isinstance(diagnostic, GlobalStatement) and diagnostic.span.path in libraries)
        or (isinstance(diagnostic, _FAILED_LOOKUPS) and _line(diagnostic) in untyped)
        or (
            isinstance(diagnostic, UnknownField)
            and diagnostic.name in source.initialised_attributes
        )
        or (
            isinstance(diagnostic, typing.UnevaluableAnnotation)
            and source.is_in_helper(diagnostic.span)
        )
        else diagnostic
        for diagnostic in diagnostics
    ]


def _merge_errors(first: Iterable[Diagnostic], later: Iterable[Diagnostic]) -> list[Diagnostic]:
    """Return the errors among `first`, and those in `later` that have another cause.

    Where both report the same thing, the wording of `first` is kept: it knows the types.
    """
    known = {(_line(earlier), earlier.code): earlier for earlier in first}
    errors = [earlier for earlier in first if earlier.rejects]
    for diagnostic in later:
        if not any(_has_same_cause(error, diagnostic) for error in errors):
            duplicate = known.get((_line(diagnostic), diagnostic.code))
            if isinstance(duplicate, NotCompilable) and not duplicate.rejects:
                errors.append(replace(duplicate, is_mistake=True))
            else:
                errors.append(diagnostic)
    return errors


def _has_same_cause(error: Diagnostic, other: Diagnostic) -> bool:
    if isinstance(other, UncalledMethod) and isinstance(error, NoInit | NoActions):
        return True
    if isinstance(other, UnknownName) and f"`{other.name}`" in error.message.replace("'", "`"):
        return True  # One import or definition fixes every use.
    if _line(error) != _line(other):
        return False
    if error.code == other.code:
        return not isinstance(other, UnknownName)
    return error.span.column < other.span.end_column and other.span.column < error.span.end_column


def _line(diagnostic: Diagnostic) -> tuple[str, int]:
    return diagnostic.span.path, diagnostic.span.line
