"""Build the declarations-only `Module` of a spec class, and its description for the engine."""

from __future__ import annotations

import ast
import dis
import inspect
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext, suppress
from copy import deepcopy
from dataclasses import replace
from enum import Enum
from functools import cache, partial
from types import CodeType, FunctionType, ModuleType

from modelcheck.compiler.history_erasure import erase_histories
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.lowering.core import context as contexts
from modelcheck.compiler.lowering.declarations.unused import analyse_parameter_usage
from modelcheck.compiler.lowering.expression_visitor import lower_expression
from modelcheck.compiler.lowering.resolution import constants
from modelcheck.compiler.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.compiler.lowering.statement_visitor import lower_block
from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.compiler.python_tier.constant_comparisons import find_constant_comparisons
from modelcheck.compiler.python_tier.finite_values import finite_values
from modelcheck.compiler.python_tier.input_guard import InputGuard
from modelcheck.compiler.python_tier.input_sources import may_reach_source
from modelcheck.compiler.python_tier.installed_sources import installed_modules
from modelcheck.compiler.python_tier.instrumentation import instrument, instrumentation
from modelcheck.compiler.python_tier.members import MemberCollector
from modelcheck.compiler.python_tier.observations import (
    KNOWN_PACKAGES,
    assume_observations,
    find_observations,
)
from modelcheck.compiler.python_tier.thread_guard import guard_threads
from modelcheck.compiler.python_tier.type_hints import (
    HintAnalyser,
    is_compound,
    is_immutable,
)
from modelcheck.compiler.record_styles import record_styles
from modelcheck.compiler.release_history import Imitation
from modelcheck.compiler.user_exceptions import lower_user_try
from modelcheck.ir.claims import PREDICATE_KINDS, Purpose
from modelcheck.ir.expr import Quantifier
from modelcheck.ir.module import NO_BODY, OPAQUE, Action, Claim, Module, Refinement, Typed
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.ir.temporal import FairnessConstraint, Junction, Temporal
from modelcheck.ir.types import SortType, Type
from modelcheck.ir.values import Value
from modelcheck.lang import Symmetric, happened, old
from modelcheck.lang.defaults import MemberSharing
from modelcheck.lang.history_arguments import with_history_arguments
from modelcheck.lang.marks import Role
from modelcheck.lang.sorts import Sort
from modelcheck.loader.declarations import rules
from modelcheck.loader.declarations.annotations import type_variables
from modelcheck.loader.declarations.classes import Method, with_role
from modelcheck.loader.errors.classes import NoActions, NoInit, UnboundedParameter, WrongSignature
from modelcheck.loader.errors.typing import UncheckedBound
from modelcheck.loader.execution import UserModule
from modelcheck.loader.lints.driver import index_spec
from modelcheck.loader.lints.effects import library_inputs
from modelcheck.loader.spec_file import LoadedFile, find_spec_classes
from modelcheck.loader.syntax import guard_domains
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.diagnostic import Diagnostic, NotCompilable, SpecError
from modelcheck.tier_runtime.caches import CacheMonitor
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.description import (
    MethodDescription,
    Observations,
    ParameterDomain,
    SpecDescription,
    TypeHint,
)
from modelcheck.tier_runtime.domains import MEMBERS, UnknownMembers, domain_functions
from modelcheck.tier_runtime.structure import PyObject


def declare(
    loaded: LoadedFile,
    name: str,
    reasons: tuple[Diagnostic, ...] = (),
    options: CompileOptions = DEFAULT_OPTIONS,
) -> LoadedSpec:
    """Describe the spec class `name` for the Python tier; `reasons` say why it is not lowered.

    The file is executed again, instrumented, so the result has its own classes.  No method runs.
    Raises: `SpecError` with all diagnostics; `ConfigError` if there is no such class.
    """
    reads_packages = Imitation.UNREAD_PACKAGES not in options.imitations
    reads_late_imports = Imitation.UNREAD_LATE_IMPORTS not in options.imitations
    caches = CacheMonitor(StepControl())
    external = [*filter(None, map(loaded.user_module, loaded.executed.external))]
    modules = [*loaded.local_modules(), *external]
    modules = [module for module in modules if not is_component_module(module.name)]
    installed = installed_modules(modules, KNOWN_PACKAGES) if reads_packages else []
    with _guard_inputs(loaded, name, modules + installed, external + installed, caches.control):
        executed = loaded.executed.run_instrumented(instrumentation(caches))
    guard_threads(modules, caches.control, by_paths=options.path_cause is not None)
    file = replace(
        loaded,
        namespace=executed.namespace,
        specs=find_spec_classes(loaded.tree, loaded.source, executed.namespace, loaded.name),
        imported=executed.imported,
        executed=executed,
    )
    observe = partial(find_observations, installed=installed, reads_late_imports=reads_late_imports)
    if options.path_cause is not None:
        observe = partial(assume_observations, installed=installed)
    return _Declarer(file, name, options, caches, observe, reasons).declare(loaded)


def _guard_inputs(
    loaded: LoadedFile,
    name: str,
    modules: list[UserModule],
    libraries: list[UserModule],
    control: StepControl,
) -> AbstractContextManager[None]:
    """Have `control` watch for clocks and randomness, if the spec's `modules` may reach any.

    Return the context in which to import the spec again.  The `libraries` may not run again.
    """
    files = {module.source.path: str(module.namespace.get("__file__")) for module in modules}
    errors = library_inputs(index_spec(loaded, name)) if len(modules) > 1 else ()
    deferred = {(files[error.span.path], error.span.line): error for error in errors}
    if deferred or may_reach_source(modules):
        guard = InputGuard(loaded.get_spec(name).cls, modules, deferred, control)
        control.call, control.watch_default = guard.call, guard.watch_default
        return guard.watch_import(libraries)
    return nullcontext()


class _Declarer:
    def __init__(
        self,
        loaded: LoadedFile,
        name: str,
        options: CompileOptions,
        caches: CacheMonitor,
        observe: Callable[..., Observations],
        reasons: tuple[Diagnostic, ...],
    ) -> None:
        self.loaded, self.caches, self.reasons = loaded, caches, reasons
        self.options, self.observe = options, observe
        self.spec = loaded.get_spec(name)
        self.members = MemberCollector(loaded, HintAnalyser.for_file(loaded), options.opens_groups)
        self.root = self.members.collect(self.spec.cls, self.spec.span)
        # The same list: `_report_open_type` asks whether anything has been reported yet.
        self.diagnostics = self.members.diagnostics
        self.warnings: list[Diagnostic] = []
        self.descriptions: dict[str, MethodDescription] = {}
        self.abstract: dict[str, LoadedSpec] = {}
        self.modules = loaded.local_modules()

    def declare(self, original: LoadedFile) -> LoadedSpec:
        """Return the spec.  The values of the parameters are those in `original`."""
        spec, methods, is_refined = self.spec, self.members.methods, self.options.is_refined
        init = self._init()
        actions = tuple(map(self._action, with_role(methods, Role.ACTION)))
        claims = tuple(self._claim(method) for method in methods if method.traits.has_decorator)
        temporal = tuple(map(self._temporal, with_role(methods, Role.TEMPORAL)))
        fair = tuple(map(self._fairness, with_role(methods, Role.FAIR)))
        mappings = () if is_refined else with_role(methods, Role.REFINES)
        refinements = tuple(filter(None, map(self._refinement, mappings)))
        if not actions and not self.diagnostics:
            self.diagnostics.append(NoActions(spec.name, span=spec.span))
        self.diagnostics += rules.check_breaks(spec, methods, self.loaded.source)
        if self.diagnostics:
            raise SpecError(*map(_as_error, dict.fromkeys(self.diagnostics)))
        module = Module(
            name=spec.name,
            path=self.loaded.path,
            doc=ast.get_docstring(spec.node) or "",
            named=(),
            constants=(),
            parameters=(),
            fields=tuple(self.members.fields),
            init=init,
            actions=actions,
            claims=claims,
            refinements=refinements,
            temporal=temporal,
            fair=fair,
            aliases=spec.aliases,
            record_styles=record_styles(self.loaded.executed),
            span=spec.span,
            has_bodies=False,
        )
        external, control = self.loaded.executed.external, self.caches.control
        elsewhere = [*filter(None, map(self.loaded.user_module, external))]
        observations = self.observe(self.modules, elsewhere, root=self.root)
        copied, sharing = self.options.copied_fields, None
        # A refinement compares the states of two specs, so both must have copies.
        if copied is not None and not (is_refined or refinements):
            sharing = MemberSharing(copied, observations.compares_identities)
        start = self.descriptions[init.name]
        function = with_history_arguments(start.function, self.members.history_arguments)
        description = SpecDescription(
            self.root,
            replace(start, function=function),
            tuple(self.descriptions[action.name] for action in actions),
            self.descriptions,
            observations,
            control,
            self.caches,
            (*(file.namespace for file in self.modules), *external.values()),
            self.loaded.executed.import_scope,
            {str(file.namespace.get("__file__")): file.source for file in self.modules},
            {
                file.namespace.get("__name__")
                for file in (*self.modules, *elsewhere)
                if not file.origin.may_fill_caches
            },
            is_abstract=is_refined,
            graph_cause=None if is_refined else self.options.graph_cause,
            member_sharing=sharing,
            has_reordered_constants=control.saw_set_order or control.saw_map_order,
        )
        judged = (method for method in methods if method.traits.purpose is not Purpose.EXECUTE)
        self.warnings += find_constant_comparisons(self.loaded, self.root, judged, self.reasons)
        return LoadedSpec(
            Typed(_with_constants(module, original, self.options)),
            spec.cls,
            {enum.__name__: enum for enum in _sorts_and_enums(self.loaded)},
            {},
            (),
            {file.source.path: file.source for file in self.modules},
            self.loaded.hash,
            self.loaded,
            self.options,
            self.abstract,
            reasons=self.reasons,
            description=description,
            warnings=(*self.members.warnings(), *dict.fromkeys(self.warnings)),
        )

    def _init(self) -> Function:
        spec, inits = self.spec, with_role(self.members.methods, Role.INIT)
        self.diagnostics += rules.check_inits(spec, inits)
        if inits:
            return self._function(inits[0])
        constructor = spec.cls.__init__
        fields = (*self.root.fields, *self.root.components)
        unset = {field for field in fields if not hasattr(spec.cls, field)}
        # Without `@init` or a constructor, the defaults of the fields are the initial state.
        if constructor is object.__init__ and unset:
            self.diagnostics.append(NoInit.for_fields(spec.name, unset, spec.span))
        is_free = constructor is object.__init__ and not hasattr(spec.cls, "start")
        name = "start" if is_free else "__init__"
        self.descriptions[name] = MethodDescription(name, "", constructor, (), spec.span)
        return Function(name, (), NO_BODY, None, span=spec.span)

    def _action(self, method: Method) -> Action:
        function = self._function(method)
        self.diagnostics += rules.check_fairness(method)
        return rules.build_action(method, function)

    def _claim(self, method: Method) -> Claim:
        kind, mark = PREDICATE_KINDS[method.options.role.value], method.options
        over_steps = kind.is_always_over_steps or (
            not kind.is_single_state and _reads_step(method.function, method.site.cls, set())
        )
        return Claim(kind, self._function(method), over_steps, mark.lemma, mark.within)

    def _temporal(self, method: Method) -> Temporal:
        head, formula = self._function(method), Junction(Quantifier.ALL, NO_BODY)
        return Temporal(head.name, head.parameters, formula, NO_BODY, doc=head.doc, span=head.span)

    def _fairness(self, method: Method) -> FairnessConstraint:
        self.diagnostics += rules.check_fairness(method)
        return FairnessConstraint(method.options.fair or "weak", self._function(method))

    def _refinement(self, method: Method) -> Refinement | None:
        refined = rules.load_refined_spec(method, self.loaded, self.diagnostics.append)
        if refined is None:
            return None
        file, cls = refined
        options = self.options.for_abstract_spec(is_in_same_file=file is self.loaded)
        declarer = _Declarer(file, cls.__name__, options, self.caches, self.observe, self.reasons)
        declarer.modules = self.modules
        abstract = declarer.declare(file)
        abstract = erase_histories(abstract, rules.refines_argument_span(method))
        self.abstract[method.name] = abstract
        function, parameters = self._function(method), method.definition.args.args[1:]
        if not parameters:  # `_function` has reported it
            return None
        is_fair = method.options.compares_fairness
        return Refinement(function, abstract.module, parameters[0].arg, is_fair)

    def _function(self, method: Method) -> Function:
        """Return the header of a method, and record its description."""
        name, role, definition = method.qualified_name, method.options.role, method.definition
        self.diagnostics += rules.check_signature(method)
        if inspect.isgeneratorfunction(inspect.unwrap(method.function)):
            problem = f"`{method.name}` is a generator, so its body never runs"
            hint = "remove the `yield`: a claim returns its value, and `@init` is one step"
            if role is Role.ACTION:
                hint = 'remove the `yield`, or write `@process` with `yield "label"` between steps'
            self.diagnostics.append(WrongSignature(problem, hint, span=method.span))
        arguments = definition.args.args[1 : 1 if role is Role.REFINES else None]
        domains = tuple(self._domain(method, argument) for argument in arguments)
        self.descriptions[name] = MethodDescription(
            name, method.path, method.function, domains, method.span
        )
        parameters = tuple(
            Parameter(
                argument.arg, _parameter_type(domain.hint), span=method.module.source.span(argument)
            )
            for argument, domain in zip(arguments, domains, strict=True)
        )
        doc = ast.get_docstring(definition) or ""
        return Function(name, parameters, NO_BODY, None, doc=doc, span=method.span)

    def _domain(self, method: Method, argument: ast.arg) -> ParameterDomain:
        """Return the values of a scalar annotation, else of a guard, else of a finite record."""
        role, definition = method.options.role, method.definition
        text = "object" if argument.annotation is None else ast.unparse(argument.annotation)
        hint = self.members.parameter_hint(method, argument)
        values = None if is_compound(hint) else finite_values(hint)
        if values is None:
            find = partial(
                guard_domains.find_domains, definition, method.site, role, is_untyped=True
            )
            guard = find().get(argument.arg)
            is_open = self.options.has_logged_arguments or self.options.is_grown
            if guard is None and not is_open and finite_values(hint) is None:
                guard = find(follows_getters=True).get(argument.arg)
            if guard is not None and (guard.is_constant or not method.traits.spans_states):
                first = _compile_domain(method, argument, guard.guarded)
                domain = _with_fallbacks(first, method, argument, hint)
                if method.is_wrapped and (values := finite_values(hint)) is not None:
                    return ParameterDomain(partial(_with_values, domain, values), hint)
                if method.is_wrapped:
                    self.warnings.append(_wrapped_guard_warning(method, argument))
                return ParameterDomain(domain, hint, field=_drawn_from(guard.guarded))
            values = finite_values(hint)
        is_logged = role is Role.ACTION and self.options.has_logged_arguments and is_immutable(hint)
        # A grown parameter had few enough values at the default sizes.
        if values is None and (is_logged or self.options.is_grown):
            return ParameterDomain((), hint, is_listed=False)
        if values is None and is_component_module(method.module.name):
            self._report_open_type(method, argument.arg, text)
        elif values is None and method.traits.takes_parameters:
            help_ = guard_domains.domain_hint(definition, argument.arg, method.site, role)
            span = method.module.source.span(argument)
            self.diagnostics.append(UnboundedParameter(argument.arg, text, help_, span=span))
        return ParameterDomain(tuple(values or ()), hint)

    def _report_open_type(self, method: Method, parameter: str, type_name: str) -> None:
        """Blame the user's declaration for an unbounded parameter in the package."""
        if not self.diagnostics:  # or else one of the component's arguments may be the cause
            name = method.path.partition(".")[0]
            cls = self.root.components[name].cls
            variables = ", ".join(
                getattr(variable, "__name__", "") for variable in type_variables(cls)
            )
            hint = f"declare it with sorts as its types: `{name}: {cls.__name__}[{variables}]`"
            span = self.members.declarations[name]
            self.diagnostics.append(UnboundedParameter(parameter, type_name, hint, span=span))


def _as_error(diagnostic: Diagnostic) -> Diagnostic:
    """Make a diagnostic reject the spec: there is no further tier to fall back to."""
    is_note = isinstance(diagnostic, NotCompilable)
    return replace(diagnostic, is_mistake=True) if is_note else diagnostic


def _parameter_type(hint: TypeHint) -> Type:
    cls = hint.cls
    is_sort = issubclass(cls, Sort) and len(cls) > 0
    return SortType(cls.__name__, len(cls), issubclass(cls, Symmetric)) if is_sort else OPAQUE  # pyright: ignore[reportArgumentType]


def _compile_domain(method: Method, argument: ast.arg, collection: ast.expr) -> PyObject:
    """Compile a collection to a function of `self` and the arguments before `argument`."""
    arguments = method.definition.args.args
    earlier = [ast.arg(parameter.arg) for parameter in arguments[: arguments.index(argument)]]
    body = guard_domains.without_hashing(collection)
    function = ast.Lambda(ast.arguments([], earlier, None, [], [], None, []), body)
    tree = ast.fix_missing_locations(ast.Expression(ast.copy_location(function, argument)))
    file = str(method.module.namespace.get("__file__"))
    namespace = {**method.site.namespace, **domain_functions({file: method.module.source.text})}
    if "__control__" in namespace:
        instrument(tree)
    return eval(compile(tree, file, "eval"), namespace)  # noqa: S307  # the user's own expression


def _drawn_from(collection: ast.expr) -> str | None:
    """Return the attribute of `self` whose members a domain is, if it is nothing else."""
    match collection:
        case ast.Call(ast.Name(name), [ast.Attribute(ast.Name("self"), attr)]) if name == MEMBERS:
            return attr
        case _:
            return None


def _with_fallbacks(
    first: Callable[..., PyObject], method: Method, argument: ast.arg, hint: TypeHint
) -> Callable[..., PyObject]:
    """Return a domain that tries the other guards, then the type, if members cannot be listed."""
    role, listed = method.options.role, cache(partial(finite_values, hint))

    @cache
    def fallbacks() -> list[Callable[..., PyObject]]:
        others = guard_domains.other_domains(method.definition, method.site, role, argument.arg)
        usable = (other for other in others if other.is_constant or not method.traits.spans_states)
        return [_compile_domain(method, argument, other.guarded) for other in usable]

    def domain(*earlier: PyObject) -> PyObject:
        try:
            return first(*earlier)
        except UnknownMembers as error:
            (container,) = error.args
        for fallback in fallbacks():
            with suppress(UnknownMembers):
                return fallback(*earlier)
        if (values := listed()) is not None:
            return deepcopy(values)
        name, text = argument.arg, ast.unparse(argument.annotation or ast.Name("object"))
        help_ = (
            f"add `require({name} in ...)` with a range, list or set: "
            f"the code of `{container}` decides what it contains"
        )
        span = method.module.source.span(argument)
        raise SpecError(UnboundedParameter(name, text, help_, span=span, is_mistake=True))

    return domain


def _wrapped_guard_warning(method: Method, argument: ast.arg) -> Diagnostic:
    return UncheckedBound(
        f"`{argument.arg}` outside its guard",
        "a decorator runs before the guard, and might act on other values",
        f"give `{argument.arg}` a finite type, or move the decorator's code into the method",
        span=method.module.source.span(argument),
    )


def _with_values(domain: PyObject, values: Iterable[object], *earlier: object) -> list[object]:
    """Return a guard's members and the other `values`, which a wrapper sees before the guard."""
    members = [*domain(*earlier)]
    return members + deepcopy([value for value in values if value not in members])


def _reads_step(function: object, cls: type, seen: set[object]) -> bool:
    """Return whether a function, or one that it names, uses `old` or `happened`."""
    function = getattr(function, "fget", None) or getattr(function, "__func__", function)
    if function is old or function is happened:
        return True
    if callable(function) and not isinstance(function, FunctionType):
        function = inspect.unwrap(function)
    if not isinstance(function, FunctionType) or function in seen:
        return False
    seen.add(function)
    callees = (vars(function).get("__wrapped__"), *_named(function.__code__, function, cls))
    return any(_reads_step(callee, cls, seen) for callee in callees)


def _named(code: CodeType, function: FunctionType, cls: type) -> Iterator[object]:
    """Yield the globals, their members if they are modules, and the methods that code names."""
    previous: object = None
    for instruction in dis.get_instructions(code):
        if isinstance(instruction.argval, CodeType):
            yield from _named(instruction.argval, function, cls)
        elif instruction.opname == "LOAD_GLOBAL":
            yield (previous := function.__globals__.get(instruction.argval))
        elif instruction.opname in {"LOAD_ATTR", "LOAD_METHOD", "LOAD_SUPER_ATTR"}:
            owners = (previous,) if isinstance(previous, ModuleType) else cls.__mro__
            yield from (vars(owner).get(instruction.argval) for owner in owners)
            previous = None


def _sorts_and_enums(loaded: LoadedFile) -> list[type]:
    return [
        value
        for module in loaded.local_modules()
        for value in module.namespace.values()
        if isinstance(value, type) and issubclass(value, Sort | Enum) and len(value)
    ]


def _with_constants(module: Module, loaded: LoadedFile, options: CompileOptions) -> Module:
    """Add the sorts, enums, constants and parameters that the IR can represent."""
    cls = loaded.get_spec(module.name).cls
    context = contexts.LoweringContext(
        loaded,
        cls,
        contexts.Instance(cls),
        contexts.Visitors(lower_expression, lower_block, lower_user_try),
        options,
    )
    for enum in _sorts_and_enums(loaded):
        with suppress(contexts.LoweringError):
            analyse_annotation(enum, context, module.span, bounded=False)

    def convert(bindings: list[tuple[str, object]]) -> tuple[tuple[str, Value], ...]:
        converted: list[tuple[str, Value]] = []
        for binding in bindings:
            with suppress(contexts.LoweringError, SpecError):
                converted += constants.convert_named_constants([binding], context)
        return tuple(converted)

    with suppress(contexts.LoweringError, SpecError):  # see `Inference.check_growth`
        module = replace(module, constants=constants.declared_constants(context))
    usage = analyse_parameter_usage(loaded, cls, module.fields)
    return replace(
        module,
        parameters=convert([(p.name, p.value) for p in (*loaded.parameters, *usage.imported)]),
        unused_parameters=usage.unused,
        fixed=convert([*usage.fixed]),
        named=tuple(context.named_types.values()),
    )
