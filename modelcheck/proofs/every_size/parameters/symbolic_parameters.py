"""Make `--for-all` parameters symbolic: integers, derived definitions and sorts of any size.

Nothing that depends on a symbolic parameter may keep its concrete value: a dependency that cannot
be followed is rejected.
"""

from __future__ import annotations

import ast
import collections
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from itertools import product
from typing import Final, is_typeddict

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.unordered_choices import ChoiceCheck
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.expr import Constant, Expr
from modelcheck.ir.module import (
    ArbitraryConstants,
    Bounds,
    IntBounds,
    MapBounds,
    Module,
    SymbolicParameters,
)
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.traversal import transitive_callees, walk
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import (
    NEVER,
    BagType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    is_dict_record,
)
from modelcheck.lang.marks import Role
from modelcheck.lang.processes import processes_of
from modelcheck.lang.sorts import Sort
from modelcheck.loader.declarations.annotations import normalise_annotations
from modelcheck.loader.declarations.classes import mark_of
from modelcheck.loader.errors import parametric
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.guard_domains import find_domains
from modelcheck.loader.syntax.leading_guards import MethodSite
from modelcheck.loader.syntax.parameters import Declarations, ParameterValue
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.processes.generators import has_yield
from modelcheck.loader.syntax.traversal import module_classes
from modelcheck.proofs.every_size.parameters.class_annotations import (
    field_annotations,
    record_annotations,
)
from modelcheck.proofs.every_size.parameters.constant_expressions import is_linear
from modelcheck.proofs.every_size.parameters.dependency_analysis import (
    QUOTIENT_HINT,
    Dependencies,
    analyse_dependencies,
    format_names,
    source_snippet,
)
from modelcheck.proofs.every_size.parameters.dropped_bounds import blank_bounds, dependent_bounds
from modelcheck.proofs.every_size.parameters.import_trace import (
    field_defaults,
    reject_precomputed_values,
)
from modelcheck.proofs.every_size.parameters.model_sizes import integer_parameters, quotas
from modelcheck.proofs.every_size.parameters.symbolic_bounds import field_bounds
from modelcheck.proofs.every_size.parameters.user_locations import user_location
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import NO_SPAN, SourceFile, Span

_OTHER_FILE_HINT: Final = (
    "prove the spec in the file that declares it, or declare the constant in this one"
)
_LOOP_HINT: Final = "use `while`, with a counter or a frozenset of the remaining elements"
_LOCAL_HINT: Final = "annotate it without bounds, as `int`"
_RECORD_HINT: Final = "keep the record in a field, or its parts in separate locals"
_FAIRNESS_HINT: Final = 'write `fair="weak"`, and exclude the other values with `@assume`'
_FAULT_CALLS: Final = {"cancels": "throw(Cancelled)", "crashes": "stop()", "restarts": "restart()"}
_FOLDED_HINT: Final = (
    "use it only in integer arithmetic, comparisons and `range`, not with floats or `math`, or in "
    "a string, a `maxlen`, a default factory, the length of a tuple, `has_claim` or a computed "
    "argument of a component"
)


def analyse_symbolic_parameters(spec: LoadedSpec, names: tuple[str, ...]) -> SymbolicParameters:
    """Return the definitions and field bounds of `spec` that depend on the parameters `names`.

    Raises: `ConfigError` with all diagnostics, if a name is not an integer parameter (MC340,
    MC341), a sort's size depends on one (MC342), a constant does so in an unsupported way (MC343),
    a field is not a counter (MC344), a parameter of an action or claim has symbolic bounds (MC345),
    or a constant of another file has the same name as one (MC346).
    """
    names = tuple(dict.fromkeys(names))
    dependencies = _analyse_file_dependencies(spec, names, {})
    diagnostics = [*dependencies.diagnostics, *_reject_saved_values(spec, dependencies)]
    bounds: list[tuple[str, Bounds]] = []
    annotations = _local_field_annotations(spec, dependencies)
    for field in spec.module.fields:
        try:
            annotation = annotations.get(field.name)
            bounds.append((field.name, field_bounds(spec, field, annotation, dependencies)))
        except LoweringError as error:
            diagnostics += filter(None, [error.diagnostic])
    diagnostics += _reject_container_options(spec.file, dependencies)
    diagnostics += _reject_components(spec, spec.file.source, annotations)
    if not any(isinstance(diagnostic, parametric.SymbolicSortSize) for diagnostic in diagnostics):
        diagnostics += _reject_symbolic_domains(spec, dependencies)
    _raise_if_rejected(spec, dependencies, names, diagnostics)
    return SymbolicParameters(names, dependencies.definitions, tuple(bounds))


def _raise_if_rejected(
    spec: LoadedSpec,
    dependencies: Dependencies,
    integers: tuple[str, ...],
    diagnostics: list[Diagnostic],
) -> None:
    """Run the checks that sorts and integers share; raise `ConfigError` with all diagnostics."""
    constants = {
        *integers,
        *dependencies.arbitrary,
        *(name for name, _ in dependencies.definitions),
    }
    diagnostics += _find_name_collisions(spec.module, constants)
    # A choice that has options in the loaded model may have none for another value.
    choices = ChoiceCheck(spec.module.transition_functions(), constants)
    for node in CallGraph().all_nodes(spec.module):
        diagnostics += choices.check(node)
    diagnostics = diagnostics or [*reject_precomputed_values(spec.file, spec.module, dependencies)]
    diagnostics = diagnostics or [*_reject_folded_constants(spec, dependencies)]
    if diagnostics:
        raise ConfigError(*dict.fromkeys(diagnostics))


def _reject_folded_constants(spec: LoadedSpec, dependencies: Dependencies) -> Iterator[Diagnostic]:
    """Yield MC343 where the compiler has used a value that depends on a symbolic parameter."""
    for name in dependencies.by_name:
        if name in spec.folded:
            span = user_location(spec.folded[name], spec)
            text = source_snippet(spec.sources.get(span.path), span)
            yield parametric.UnsupportedDependency(
                "a value that is computed at compile time",
                format_names(dependencies.by_name[name]),
                text,
                QUOTIENT_HINT if "/" in text.replace("//", "") else _FOLDED_HINT,
                span=span,
            )


def _analyse_file_dependencies(
    spec: LoadedSpec, names: tuple[str, ...], sorts: Mapping[str, SortType]
) -> Dependencies:
    """Analyse what in a file depends on the parameters `names`, which include `sorts`.

    Raises: `ConfigError` if one cannot be symbolic (MC340, MC341).
    """
    check = _ParameterNameCheck(spec.file, sorts)
    if diagnostics := [error for name in names if (error := check.error_for(name))]:
        raise ConfigError(*diagnostics)
    dependencies = analyse_dependencies(spec.file, names, sorts, field_defaults(spec.file, spec))
    domains = _reject_symbolic_claim_domains(spec.file, dependencies)
    used = {named.type.name for named in spec.module.named}
    diagnostics = (
        diagnostic
        for diagnostic in dependencies.diagnostics
        if not isinstance(diagnostic, parametric.SymbolicSortSize) or diagnostic.sort in used
    )
    return replace(dependencies, diagnostics=(*diagnostics, *domains))


def _reject_saved_values(spec: LoadedSpec, dependencies: Dependencies) -> list[Diagnostic]:
    saved = [*_reject_saved_bounds(spec, dependencies)]
    return saved or [*_reject_saved_records(spec, dependencies)]


def _reject_saved_bounds(spec: LoadedSpec, dependencies: Dependencies) -> Iterator[Diagnostic]:
    """Yield MC343 for each loop or annotation that gives a frame the bounds of the loaded model."""
    names = {name for x in processes_of(spec.spec_class) for name in (x.name, *x.helpers)}
    members = (member for cls in _own_classes(spec, dependencies) for member in cls.body)
    methods = [x for x in members if isinstance(x, ast.FunctionDef) and x.name in names]
    lines = {site.line for x in processes_of(spec.spec_class) for site in x.inlined}
    functions = (x for x in ast.walk(parse(spec.file.source)) if isinstance(x, ast.FunctionDef))
    methods += (x for x in functions if x.lineno in lines and x not in methods)
    for node in (node for method in methods for node in ast.walk(method)):
        match node:
            case ast.For(iter=part) if has_yield(node):
                what, hint, harmless = "a `for` that yields", _LOOP_HINT, ()
            case ast.AnnAssign(annotation=part) | ast.arg(annotation=part):
                what, hint = "the type of a local", _LOCAL_HINT
                harmless = dependencies.arithmetic.sorts
            case _:
                continue
        if part and (parameters := dependencies.parameters_in(part).difference(harmless)):
            yield parametric.UnsupportedDependency(
                what,
                format_names(parameters),
                ast.unparse(part),
                hint,
                span=spec.file.source.span(part),
            )


def _reject_saved_records(spec: LoadedSpec, dependencies: Dependencies) -> Iterator[Diagnostic]:
    """Yield MC343 for each dependent record class in a frame: inferred types keep its bounds."""
    types = {field.name: field.type for field in spec.module.fields}
    for layout in processes_of(spec.spec_class):
        records = [x for x in nested_types(types[layout.name]) if isinstance(x, RecordType)]
        names = {record.name.rpartition(".")[2] for record in records}
        has_dict = any(map(is_dict_record, records))  # its type does not name its class
        for name, node in dependencies.classes.items():
            uses = dependencies.by_name.get(name, frozenset())
            parameters = uses.difference(dependencies.arithmetic.sorts)
            if parameters and (
                name in names or (has_dict and is_typeddict(spec.file.namespace.get(name)))
            ):
                yield parametric.UnsupportedDependency(
                    "the type of a local",
                    format_names(parameters),
                    name,
                    _RECORD_HINT,
                    span=spec.file.source.line_span(node.lineno),
                )


class _ParameterNameCheck:
    """Says why a name in `--for-all` cannot be symbolic.  `sorts` are the sorts among the names."""

    def __init__(self, loaded: LoadedFile, sorts: Mapping[str, SortType]) -> None:
        self._loaded, self._sorts = loaded, sorts
        self._declared = loaded.declarations
        """What looks like a parameter in the source."""
        self._parameters = {parameter.name: parameter for parameter in loaded.parameters}
        """What is a parameter of the loaded model."""
        self._valid_names = [
            name for name, value in self._parameters.items() if _describe_non_integer(value) is None
        ]
        self._hint = "declare an integer constant: `N: Final[int] = 3`"
        if self._valid_names:
            self._hint = f"it may name {quote_names(self._valid_names)}"

    def error_for(self, name: str) -> Diagnostic | None:
        """Return the most specific error about `name`, or `None` if it can be symbolic."""
        # A computed sort, and a constant that only its `size=` reads, are not among the parameters.
        is_computed_sort = name in self._sorts and name in self._declared.computed
        if is_computed_sort or (self._sorts and name in integer_parameters(self._loaded)):
            return None
        if error := self._enum_error(name) or self._definition_error(name):
            return error
        if name not in self._parameters:
            return self._unknown_name_error(name)
        parameter = self._parameters[name]
        if (kind := _describe_non_integer(parameter)) is None:
            return None
        return parametric.NonIntegerSymbolicParameter(name, kind, self._hint, span=parameter.span)

    def _enum_error(self, name: str) -> Diagnostic | None:
        loaded, computed = self._loaded, self._declared.computed
        enum = loaded.namespace.get(name)
        if not (isinstance(enum, type) and issubclass(enum, Enum)):
            return None
        base = "Ordered" if issubclass(enum, int) else "Symmetric"
        advice = (
            f"declare it as a sort: `class {name}({base}, size={len(enum)}): ...`, with "
            f"`from modelcheck import {base}`; its elements have no names"
        )
        if base == "Symmetric":
            advice += f", but `one({name})` singles one out; for `<`, use `Ordered`"
        classes = (node for node in loaded.tree.body if isinstance(node, ast.ClassDef))
        spans = (loaded.source.line_span(cls.lineno) for cls in classes if cls.name == name)
        span = computed[name].span if name in computed else next(spans, NO_SPAN)
        return parametric.NonIntegerSymbolicParameter(
            name, "an enum has fixed members", advice, "number of elements", span=span
        )

    def _definition_error(self, name: str) -> Diagnostic | None:
        """Return the error for a name that is assigned twice, computed, or imported."""
        loaded, declared = self._loaded, self._declared
        value, declaration = loaded.namespace.get(name), declared.parameters.get(name)
        if name not in self._parameters and declaration and not declaration.is_implicit:
            later, advice = f"{name} = {value!r}", f"assign `{name}` only once"
            return parametric.UnsupportedDependency(
                "the spec", f"`{name}`", later, advice, span=declaration.span
            )
        if constant := declared.computed.get(name):
            expected, why = "integer", f"it is computed, as `{ast.unparse(constant.expression)}`"
            if isinstance(value, type):  # `error_for` has accepted the sorts that the spec uses.
                expected, why = "number of elements", "the spec does not use it"
            return parametric.NonIntegerSymbolicParameter(
                name, why, self._hint, expected, span=constant.span
            )
        if (module := _defining_module(name, loaded, declared)) is not None:
            why = f"`{module}` defines it, and this is `{loaded.name}`"
            return parametric.NonIntegerSymbolicParameter(name, why, _OTHER_FILE_HINT)
        return None

    def _unknown_name_error(self, name: str) -> Diagnostic:
        unread = self._declared.parameters.get(name)
        if unread and type(unread.default) is int:
            advice = f"no function reads it, so declare it as `{name}: Final = {unread.default}`"
            return parametric.NoSuchSymbolicParameter(name, advice, span=unread.span)
        advice = did_you_mean(name, self._valid_names) or self._hint
        return parametric.NoSuchSymbolicParameter(name, advice)


def _defining_module(name: str, loaded: LoadedFile, declared: Declarations) -> str | None:
    """Return the other user module that defines `name`, or `None`."""
    module = name.rpartition(".")[0] or declared.imported.get(name, "")
    return module if module != loaded.name and loaded.user_module(module) is not None else None


def _describe_non_integer(parameter: ParameterValue) -> str | None:
    """Describe a parameter that is neither an integer nor a sort, else return `None`."""
    match parameter:
        case ParameterValue(value=bool()):
            return "it is true or false"
        case ParameterValue(value=Enum() as member):
            return f"it is a member of `{type(member).__name__}`"
        case ParameterValue(value=str()):
            return "it is a string"
        case ParameterValue(value=tuple()):
            return "it is several integers"
        case _:
            return None


def _local_field_annotations(
    spec: LoadedSpec, dependencies: Dependencies
) -> Mapping[str, ast.expr]:
    """Return the annotations of the fields that class bodies in the spec's own file declare."""
    classes = _own_classes(spec, dependencies)
    return dict(pair for node in classes for pair in field_annotations(node))


def _own_classes(spec: LoadedSpec, dependencies: Dependencies) -> Iterator[ast.ClassDef]:
    """Yield the spec's classes that are defined in its file, bases first."""
    for cls in reversed(spec.spec_class.__mro__):
        if cls.__module__ == spec.file.name and cls.__name__ in dependencies.classes:
            yield dependencies.classes[cls.__name__]


def _reject_container_options(
    loaded: LoadedFile, dependencies: Dependencies
) -> Iterator[Diagnostic]:
    """Report a symbolic `maxlen` or default factory: the IR has only their concrete values."""
    for node in ast.walk(loaded.tree):
        if not isinstance(node, ast.Call):
            continue
        name = ast.unparse(node.func).rpartition(".")[2]
        callee = loaded.namespace.get(name, getattr(collections, name, None))
        if callee is not collections.deque and callee is not collections.defaultdict:
            continue
        arguments = node.args[1:] if callee is collections.deque else node.args
        for option in (*arguments, *node.keywords):
            if parameters := dependencies.parameters_in(option):
                what, span = f"this `{name}`", loaded.source.span(option)
                yield parametric.UnsupportedDependency(
                    what, format_names(parameters), ast.unparse(option), span=span
                )


def _reject_components(
    spec: LoadedSpec, source: SourceFile, annotations: Mapping[str, ast.expr]
) -> Iterator[Diagnostic]:
    for wiring in spec.components:
        reason = f"it is a `{wiring.cls.__name__}`, whose arguments cannot be symbolic"
        annotation = annotations.get(wiring.path.partition(".")[0])
        span = spec.module.span if annotation is None else source.span(annotation)
        yield parametric.NonCounterField(wiring.path, reason, span=span)


def _reject_symbolic_domains(spec: LoadedSpec, dependencies: Dependencies) -> Iterator[Diagnostic]:
    actions = {action.name for action in spec.module.actions}
    functions = {x.name: x.function for x in (*spec.module.actions, *spec.module.claims)}
    for node in _own_classes(spec, dependencies):
        for method in node.body:
            if not isinstance(method, ast.FunctionDef) or method.name not in functions:
                continue
            types = {x.name: x.type for x in functions[method.name].parameters}
            for arg in method.args.args:
                records = record_annotations(spec, types.get(arg.arg, NEVER), dependencies)
                if parameters := dependencies.parameters_in(arg, *records):
                    action_hint = "choose in the body: `k = oneof(range(N + 1))`"
                    claim_hint = "claim it of the state alone: not every value can be tried"
                    hint = action_hint if method.name in actions else claim_hint
                    span = spec.file.source.span(arg)
                    yield parametric.SymbolicDomainSize(
                        arg.arg, method.name, format_names(parameters), hint, span=span
                    )


def _find_name_collisions(module: Module, constants: set[str]) -> Iterator[Diagnostic]:
    """Report constants of other files whose IR names collide with symbolic constants."""
    bodies = [*module.transition_functions(), *(claim.function for claim in module.claims)]
    for body in (*bodies, *transitive_callees(bodies)):
        for node in walk(*body.body):
            if isinstance(node, Constant) and node.name in constants and node.path != module.path:
                yield parametric.ConstantNameCollision(node.name, module.path, span=node.span)


def _reject_symbolic_claim_domains(
    loaded: LoadedFile, dependencies: Dependencies
) -> Iterator[Diagnostic]:
    """Yield MC345 for each parameter of a claim whose guard depends on symbolic parameters.

    Such a domain becomes a type with concrete bounds, so a proof would cover only today's values.
    """
    for node in module_classes(loaded.tree):
        cls = loaded.namespace.get(node.name)
        if not isinstance(cls, type):
            continue
        site = MethodSite(cls, cls, loaded.tree, loaded.namespace)
        for method in (
            statement for statement in node.body if isinstance(statement, ast.FunctionDef)
        ):
            mark = mark_of(vars(cls).get(method.name))
            if mark is None or mark.role is Role.ACTION:
                continue
            domains = find_domains(method, site, mark.role)
            for arg in method.args.args:
                if arg.arg not in domains:
                    continue
                collection = domains[arg.arg].collection
                parameters = dependencies.parameters_in(collection)
                if parameters and not _is_sort(site.resolve(arg.annotation or collection)):
                    hint = f"quantify in the body: `all(... for {arg.arg} in range(...))`"
                    names, span = format_names(parameters), loaded.source.span(arg)
                    yield parametric.SymbolicDomainSize(
                        arg.arg, method.name, names, hint, span=span
                    )


def _is_sort(annotation: object) -> bool:
    return isinstance(annotation, type) and issubclass(annotation, Sort)


# --- Make sorts symbolic: find what depends on their sizes.
#
# A spec is lowered at concrete sizes, so anything that depends on them must be rejected. Constants
# are traced as for symbolic integers, and `uniformity` compares lowerings at different sizes.


@frozen
class UnboundedSorts:
    """The sorts of symbolic size, the symbolic integers, and the constants derived from them.

    `definitions` is in dependency order.  `counters` has the symbolic bounds of fields, by name,
    and `sizes` the computed sizes of sorts.
    """

    sorts: Mapping[str, SortType]
    integers: tuple[str, ...]
    definitions: tuple[tuple[str, Expr], ...]
    counters: Mapping[str, Bounds]
    arbitrary: ArbitraryConstants
    sizes: Mapping[str, Expr]
    dropped_bounds: tuple[str, ...]
    """The text of the bounds that the proof omits, except for `counters`."""
    source: SourceFile
    """The spec's text without those bounds."""

    @property
    def derived(self) -> tuple[str, ...]:
        """The names of the constants whose values vary with the parameters."""
        defined = (name for name, _ in self.definitions)
        return (*defined, *self.arbitrary.quotas, *self.arbitrary.integers)

    def describe_abstractions(self) -> Iterator[str]:
        """Yield a sentence for the report about each thing that is generalised or dropped."""
        arbitrary = self.arbitrary
        for name, size in self.sizes.items():
            yield f"`{name}` has `{show_expr(size)}` elements, wherever that is positive."
        for name, sort in arbitrary.quotas.items():
            yield f"`{name}` is any integer for each `{sort.name}`, not only the declared ones."
        facts = {name: f"no less than any value of `{quota}`" for name, quota in arbitrary.maxima}
        facts |= {name: f"no more than any value of `{quota}`" for name, quota in arbitrary.minima}
        for name in arbitrary.integers:
            fact = f" {facts[name]}" if name in facts else ""
            yield f"`{name}` is any integer{fact}; the proof does not use its definition."
        if self.dropped_bounds:
            exception = f", except for {quote_names(self.counters)}" if self.counters else ""
            yield (
                f"Size-dependent bounds are dropped{exception}: "
                f"{quote_names(self.dropped_bounds)}. `evaluation` does not show that they hold, "
                "and parameters range beyond them."
            )


def plain_int_hint(sort: str) -> str:
    """Return the rewrite for a type whose bounds depend on the size of `sort`."""
    return f"use plain `int`, and state the bound as an invariant or a guard with `len({sort})`"


def sorts_among(module: Module, names: tuple[str, ...]) -> Mapping[str, SortType]:
    """Return the spec's sorts that are among `names`."""
    sorts = {
        named.type.name: named.type for named in module.named if isinstance(named.type, SortType)
    }
    return {name: sorts[name] for name in names if name in sorts}


def is_first_order(module: Module, names: tuple[str, ...]) -> bool:
    """Return whether a proof for all values of `names` needs quantifiers.

    It does for a sort, and for collections of any size, as with a dict over `range(N)`.
    """
    types = (type_ for field in module.fields for type_ in nested_types(field.type))
    return bool(sorts_among(module, names) or (names and any(map(_has_any_size, types))))


def _has_any_size(type_: Type) -> bool:
    match type_:
        case SetType(key) | MapType(key) | BagType(key):
            return not is_bounded(key)
        case ListType(max_length=max_length):
            return max_length is None
        case _:
            return False


def analyse_unbounded_sorts(
    spec: LoadedSpec, names: tuple[str, ...], *, assumes_fairness: bool = False
) -> UnboundedSorts:
    """Analyse what depends on the parameters `names` in a first-order proof.

    Requires: `names` are closed under `ModelSizes.close`.
    Raises: `ConfigError` if one cannot be symbolic (MC340, MC341), has an unsupported dependant
    (MC342, MC343, MC345, MC347), or shares its name with another constant (MC346).
    """
    sorts = sorts_among(spec.module, names)
    dependencies = _analyse_file_dependencies(spec, names, sorts)
    diagnostics = [*dependencies.diagnostics]
    counters = dict(_plain_counters(spec, dependencies))
    annotations = _local_field_annotations(spec, dependencies)
    kept = {spec.file.source.span(annotations[name]) for name in counters}
    relaxed, remaining, bounds = spec, dependencies, list[ast.expr | ast.keyword]()
    if any(_reject_dependent_annotations(spec.file, dependencies, kept)):
        bounds = [*dependent_bounds(spec.file, dependencies)]
        # Analyse the new text too, so that whatever is still dependent is refused.
        source = blank_bounds(spec.file.source, bounds)
        relaxed = replace(spec, file=replace(spec.file, source=source, tree=parse(source)))
        remaining = _analyse_file_dependencies(relaxed, names, sorts)
        diagnostics += _reject_dependent_annotations(relaxed.file, remaining, kept)
    diagnostics += _reject_saved_values(relaxed, remaining)
    if assumes_fairness and not diagnostics:
        diagnostics += _reject_dependent_fairness(spec.file, dependencies)
    integers = tuple(name for name in names if name not in sorts)
    _raise_if_rejected(spec, dependencies, integers, diagnostics)
    return UnboundedSorts(
        sorts,
        integers,
        dependencies.definitions,
        counters,
        _arbitrary_constants(spec, dependencies),
        dependencies.sizes,
        tuple(dict.fromkeys(map(ast.unparse, sorted(bounds, key=spec.file.source.span)))),
        relaxed.file.source,
    )


def _reject_dependent_fairness(
    loaded: LoadedFile, dependencies: Dependencies
) -> Iterator[Diagnostic]:
    """Yield MC343 for a dependent `fair=`, which a safety proof allows in `@process(Sort, ...)`."""
    for _, option in _decorator_options(loaded):
        if option.arg == "fair" and (parameters := dependencies.parameters_in(option)):
            subject = "this fairness", format_names(parameters), ast.unparse(option)
            span = loaded.source.span(option)
            yield parametric.UnsupportedDependency(*subject, _FAIRNESS_HINT, span=span)


def reject_fault_budgets(loaded: LoadedFile, names: tuple[str, ...]) -> Iterator[Diagnostic]:
    """Yield MC343 for each option such as `crashes=F` that depends on the parameters `names`."""
    dependencies = analyse_dependencies(loaded, names, {}, set())
    for process, option in _decorator_options(loaded):
        call = _FAULT_CALLS.get(str(option.arg))
        if call and (parameters := dependencies.parameters_in(option)):
            counter = f"self.{option.arg}"
            advice = (
                f"replace the option with a field `{option.arg}: int = 0` and an "
                f"`@action(fault=True)`: `require({counter} < {ast.unparse(option.value)}); "
                f"{counter} += 1; self.{process}[p].{call}`, for a `p` that has not ended"
            )
            subject = "this fault budget", format_names(parameters), ast.unparse(option)
            span = loaded.source.span(option)
            yield parametric.UnsupportedDependency(*subject, advice, span=span)


def _decorator_options(loaded: LoadedFile) -> Iterator[tuple[str, ast.keyword]]:
    """Yield each keyword argument of a decorator, after the name of the decorated function."""
    for node in ast.walk(parse(loaded.source)):
        if isinstance(node, ast.FunctionDef):
            calls = (call for call in node.decorator_list if isinstance(call, ast.Call))
            yield from ((node.name, option) for call in calls for option in call.keywords)


def _arbitrary_constants(spec: LoadedSpec, dependencies: Dependencies) -> ArbitraryConstants:
    sorts = dependencies.arithmetic.sorts
    tables = {name: sorts[sort] for name, sort in quotas(spec.file).items() if sort in sorts}
    sources = {name: ast.unparse(value) for name, value in dependencies.arbitrary.items()}

    def extremes(function: str) -> tuple[tuple[str, str], ...]:
        pairs = product(sources, tables)
        is_builtin = function not in spec.file.namespace
        return tuple(
            (name, quota)
            for name, quota in pairs
            if is_builtin and sources[name] == f"{function}({quota}.values())"
        )

    integers = tuple(name for name in sources if name not in tables)
    return ArbitraryConstants(tables, integers, extremes("max"), extremes("min"))


def _plain_counters(spec: LoadedSpec, dependencies: Dependencies) -> Iterator[tuple[str, Bounds]]:
    """Yield the integers, and dicts of them, whose bounds are linear in the symbolic parameters."""
    inexact = {*dependencies.arbitrary}

    def is_exact(expression: Expr) -> bool:
        read = {node.name for node in walk(expression) if isinstance(node, Constant)}
        return inexact.isdisjoint(read) and is_linear(expression, dependencies.by_name.keys())

    def is_plain(bounds: Bounds) -> bool:
        match bounds:
            case IntBounds(low, high):
                return all(is_exact(end) for end in (low, high) if end is not None)
            case MapBounds(value):
                return is_plain(value)
            case _:
                return False

    for name, expression in dependencies.definitions:
        if not is_exact(expression):
            inexact.add(name)
    annotations = _local_field_annotations(spec, dependencies)
    dependent = {
        spec.file.source.span(x) for _, x in _dependent_annotations(spec.file, dependencies)
    }
    for field in spec.module.fields:
        annotation = annotations.get(field.name)
        if annotation is not None and spec.file.source.span(annotation) in dependent:
            with suppress(LoweringError):
                if is_plain(bounds := field_bounds(spec, field, annotation, dependencies)):
                    yield field.name, bounds


def _reject_dependent_annotations(
    loaded: LoadedFile, dependencies: Dependencies, kept: AbstractSet[Span]
) -> Iterator[Diagnostic]:
    """Yield MC343 or MC347 for each annotation with dependent bounds, except those at `kept`."""
    for name, annotation in _dependent_annotations(loaded, dependencies):
        if (span := loaded.source.span(annotation)) in kept:
            continue
        parameters = dependencies.parameters_in(annotation)
        subject = f"the type of `{name}`", format_names(parameters), ast.unparse(annotation)
        if parameters <= dependencies.arithmetic.sorts.keys():
            yield parametric.SizeDependentSpec(*subject, plain_int_hint(min(parameters)), span=span)
        else:
            yield parametric.UnsupportedDependency(*subject, span=span)


def _dependent_annotations(
    loaded: LoadedFile, dependencies: Dependencies
) -> Iterator[tuple[str, ast.expr]]:
    """Yield the names and annotations whose bounds depend on a parameter.

    A class is the same type whatever its methods read, so `dict[Process, Node]` is not dependent
    although `Node.on_vote` reads `F`.  The annotations within `Node` are yielded themselves,
    and `analyse_dependencies` checks its bases.  `Node.Count` and `Node[int]` may run any code.
    """
    tree, sorts = normalise_annotations(parse(loaded.source)), dependencies.arithmetic.sorts
    dependent_names = {
        name for name, parameters in dependencies.by_name.items() if parameters - sorts.keys()
    }
    dependent_names -= {*dependencies.classes, *dependencies.aliases}
    dependent_names |= {*dependencies.arbitrary, *(name for name, _ in dependencies.definitions)}

    def is_dependent(expression: ast.AST) -> bool:
        match expression:
            case ast.Name(name):
                return name in dependent_names
            case ast.Call():
                return bool(dependencies.parameters_in(expression))
            case ast.Attribute(owner) | ast.Subscript(owner) if (
                dependencies.parameters_in(owner) - sorts.keys()
            ):
                return True
            case _:
                return any(map(is_dependent, ast.iter_child_nodes(expression)))

    aliases = dict(dependencies.aliases)
    # An alias may quote a later one, so one pass is not enough.
    while found := [name for name, value in aliases.items() if is_dependent(value)]:
        dependent_names.add(found[0])
        del aliases[found[0]]
    for node in ast.walk(tree):
        match node:
            case ast.AnnAssign(target=target, annotation=annotation) if is_dependent(annotation):
                yield ast.unparse(target), annotation
            case ast.arg(arg=name, annotation=ast.expr() as annotation) if is_dependent(annotation):
                yield name, annotation
            case ast.Call(func=ast.Subscript(generic, arguments)) if is_dependent(arguments):
                yield ast.unparse(generic), arguments
            case _:
                pass
