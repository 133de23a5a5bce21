"""The compiler's driver: lower a spec class to typed IR, check it, and link it with the class.

`try_lower` is the entry point, and `lower` is its form that raises.  There are two kinds of
diagnostic.  One whose `rejects` is true is an error in the spec.  Any other is a *limit*: valid
code that does not compile.  If there are only limits, `hidden_limits.py` completes their list, and
`tiers.py` shows them as notes and runs the spec on CPython (the Python tier).

A *round* has three steps, which share a new `LoweringContext`:

1. `_lower_bodies` translates the methods, and gives a `Draft`.
2. `_check_draft` replaces references by values, and runs the static checks (`value_semantics.py`).
3. `_link` builds the `LoadedSpec`.

An *attempt* repeats rounds with the same options until one infers nothing new, and only that one
counts.  For example, the first round learns from `self.log.append(1)` that `self.log = []` holds
integers, and the second lowers all methods with that type.  Only the `Inference` and the
`ReleaseHistory` pass from one round to the next.  If an attempt fails, `retries.py` chooses the
options of another.

A spec that may observe the iteration order of a set or dict also runs on the Python tier.  If that
is its only limit, it can still get compiled code, called an *accelerator*.  `lower_for_accelerator`
skips the checks of those orders, and `accelerator.py` runs them after its own rewrites.

Invariant: a module that `lower` returns has passed the static checks, so it means what the class
does.

Passes that few specs need are imported where they are used, to save start-up time.
Tests: `tests/unit/compiler/test_attempts.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence
from copy import copy
from dataclasses import replace
from functools import partial

from modelcheck.compiler.checks.driver import ORDER_DIAGNOSTICS
from modelcheck.compiler.history_erasure import erase_histories
from modelcheck.compiler.loaded_spec import Compiled, Draft, Failure, Limited, LoadedSpec, Rejected
from modelcheck.compiler.lowering.core.context import (
    Instance,
    LoweringContext,
    LoweringError,
    Visitors,
)
from modelcheck.compiler.lowering.declarations import spec_class as spec_classes
from modelcheck.compiler.lowering.declarations import unused
from modelcheck.compiler.lowering.expression_visitor import lower_expression
from modelcheck.compiler.lowering.expressions.records import check_inferred_fields
from modelcheck.compiler.lowering.reported_diagnostics import at_users_lines, root_causes
from modelcheck.compiler.lowering.resolution import constants
from modelcheck.compiler.lowering.resolution.class_members import collect_members
from modelcheck.compiler.lowering.statement_visitor import lower_block
from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.compiler.record_styles import record_styles
from modelcheck.compiler.release_history import Fallback, Imitation
from modelcheck.compiler.retries import (
    Aborted,
    Attempt,
    next_options,
    reported_failure,
    starting_point,
)
from modelcheck.compiler.search_sites import find_search_sites
from modelcheck.compiler.user_exceptions import lower_user_try
from modelcheck.compiler.value_semantics import (
    check_module,
    drops_library_zeros,
    with_all_claim_bodies,
)
from modelcheck.ir.module import Module, Refinement, Typed
from modelcheck.ir.stmt import Function
from modelcheck.ir.string_pool import resolve_strings, string_pool
from modelcheck.lang.marks import NO_INIT, Role
from modelcheck.loader.declarations.classes import Method, with_role
from modelcheck.loader.declarations.rules import (
    check_breaks,
    load_refined_spec,
    refines_argument_span,
)
from modelcheck.loader.parameter_overrides import HISTORY_MODULE
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.searches import Site


def lower(
    file: LoadedFile,
    name: str,
    options: CompileOptions = DEFAULT_OPTIONS,
    *,
    may_ignore_annotations: bool = False,
) -> LoadedSpec:
    """Like `try_lower`, but return the spec, or raise `SpecError` with all diagnostics."""
    result = try_lower(file, name, options, may_ignore_annotations=may_ignore_annotations)
    if isinstance(result, Failure):
        raise SpecError(*result.diagnostics)
    return result.spec


def try_lower(
    file: LoadedFile, name: str, options: CompileOptions, *, may_ignore_annotations: bool
) -> Compiled | Limited | Rejected:
    """Lower the spec class `name` of a loaded file to typed IR, without running any method.

    With `may_ignore_annotations`, infer the types whose annotations keep a helper or a local from
    compiling.  That changes no spec that compiles with them, and rejects none.
    Raises: `ConfigError` if there is no such class.
    """
    if options.repeats_attempt:
        successful = replace(options, repeats_attempt=False)
        options = successful.for_reload()
        if successful != options:  # Otherwise it is the first attempt in any case.
            repeated = attempt(file, name, successful).result
            if isinstance(repeated, Compiled):
                return repeated
    attempts: list[Attempt] = []
    pending: CompileOptions | None = options.for_first_attempt()
    while pending is not None:
        attempts.append(attempt(file, name, pending, attempts))
        if isinstance(result := attempts[-1].result, Compiled):
            return result
        pending = next_options(attempts, may_ignore_annotations=may_ignore_annotations)
    failure = reported_failure(attempts)
    if isinstance(failure, Rejected):
        return failure
    from modelcheck.compiler.hidden_limits import with_hidden_limits  # start-up time

    return with_hidden_limits(failure, partial(_lower_and_check, name))


def lower_for_accelerator(limited: Limited, name: str) -> LoadedSpec:
    """Like `lower` for a spec that has failed, but accept any dependence on an iteration order.

    It reuses the bodies of the failure, unless they differ for an accelerator.
    """
    options, draft = replace(limited.options, defers_order_checks=True), limited.draft
    if draft is not None and not (draft.is_partial or draft.context.differs_in_accelerator):
        # The draft may be used again, so the copy gets its own flags.  They share their tables.
        context = copy(draft.context)
        context.options = options
        context.inference, context.releases = copy(context.inference), copy(context.releases)
        checked = _check_draft(draft._replace(context=context))
        if isinstance(checked, Failure):
            raise SpecError(*checked.diagnostics)
        spec = _link(checked)
        # Linking asks for another round if it finds strings that the lowered tables lack.
        if context.inference.unsettled is None:
            return spec
    return lower(limited.file, name, options)


# --- One attempt.


def attempt(
    file: LoadedFile, name: str, options: CompileOptions, earlier: Sequence[Attempt] = ()
) -> Attempt:
    """Run rounds with `options` until the types are inferred.

    Raises: `RecursionError` if no workaround is left for that.
    """
    actual, inference, releases = starting_point(file, options, earlier)
    cls = file.get_spec(name).cls
    # The modules of `lowering/` recurse through these, since importing them would be circular.
    visitors = Visitors(lower_expression, lower_block, lower_user_try)

    def finished(result: Compiled | Limited | Rejected | Aborted) -> Attempt:
        return Attempt(options, inference, releases, result)

    while True:
        context = LoweringContext(file, cls, Instance(cls), visitors, actual, inference, releases)
        try:
            result = _run_round(name, context)
            is_final = inference.finish_round()
        except SpecError as error:  # The types clash, or the rounds have run out.
            return finished(_classify(_failure(error.diagnostics, context), name, context))
        except RecursionError:
            if actual.groups_chains:
                raise
            return finished(Aborted.STACK_OVERFLOW)
        if context.needs_restart:
            return finished(Aborted.LATE_FALLBACK)
        if is_final:
            return finished(
                result if isinstance(result, Compiled) else _classify(result, name, context)
            )


def _run_round(name: str, context: LoweringContext) -> Compiled | Failure:
    try:
        checked = _lower_and_check(name, context)
        return checked if isinstance(checked, Failure) else Compiled(_link(checked))
    except SpecError as error:
        return _failure(error.diagnostics, context)


def _lower_and_check(name: str, context: LoweringContext) -> Draft | Failure:
    """Run steps 1 and 2.  Raises: `SpecError` for a diagnostic that ends a step at once."""
    draft = _lower_bodies(name, context)
    return draft if isinstance(draft, Failure) else _check_draft(draft)


def _failure(
    diagnostics: Iterable[Diagnostic], context: LoweringContext, draft: Draft | None = None
) -> Failure:
    return Failure(tuple(diagnostics), context.loaded, context.options, draft)


def _classify(
    failure: Failure, name: str, context: LoweringContext
) -> Limited | Rejected | Aborted:
    """Return the result of an attempt whose last round has failed."""
    if context.inference.has_undeclared_components and _has_error(failure.diagnostics):
        return Aborted.UNDECLARED_COMPONENT
    has_dict_records = bool(context.inference.shapes.classes)
    diagnostics = tuple(
        context.releases.with_released_severity(diagnostic, name, has_dict_records=has_dict_records)
        for diagnostic in failure.diagnostics
    )
    if _has_error(diagnostics):
        return Rejected(diagnostics, failure.file, failure.options)
    return Limited(diagnostics, failure.file, failure.options, failure.draft)


def _has_error(diagnostics: Iterable[Diagnostic]) -> bool:
    return any(diagnostic.rejects for diagnostic in diagnostics)


# --- Step 1: lower the bodies.


def _lower_bodies(name: str, context: LoweringContext) -> Draft | Failure:
    """Type-check and lower the members of a spec.

    Add a new kind of member after the others.  Their order decides the order within inferred
    unions, and so the digest by which stores and certificates identify the spec.
    """
    loaded = context.loaded
    spec = loaded.get_spec(name)
    members, inference = collect_members(context), context.inference
    init = spec_classes.lower_spec_init(members, spec, context)
    actions, domains = spec_classes.lower_actions(members, spec, context)
    is_first_round = inference.rounds == 0
    if is_first_round and inference.unsettled and _claims_can_wait(context):
        return _failure([inference.unsettled], context)  # Another round follows in any case.
    claims = spec_classes.lower_claims(members, context)
    temporal, fair = spec_classes.lower_temporal_claims(members, context)
    # A `poisoned` member, which has failed to compile, may be the claim that a variant breaks.
    if not any(instance.poisoned for instance in (context.root, *context.root.descendants())):
        for diagnostic in check_breaks(spec, members.methods, loaded.source):
            context.report(diagnostic)
    mappings = () if context.options.is_refined else with_role(members.methods, Role.REFINES)
    refined = spec_classes.lower_each(mappings, _lower_refinement, context)
    spec_classes.check_unused_helpers(members, context)
    check_inferred_fields(context, spec.span)
    uncalled = unused.find_unused_methods(members, context)
    module = Typed(
        Module(
            name=name,
            path=loaded.path,
            doc=ast.get_docstring(spec.node) or "",
            named=tuple(context.named_types.values()),
            constants=(),
            parameters=(),
            fields=members.fields,
            init=init or Function(NO_INIT, (), (), None, span=spec.span),
            actions=actions,
            claims=claims,
            refinements=tuple(refinement for refinement, _ in refined),
            temporal=temporal,
            fair=fair,
            aliases=spec.aliases,
            record_styles=record_styles(loaded.executed),
            has_old_normal_form=Imitation.OLD_NORMAL_FORM in context.options.imitations,
            span=spec.span,
        )
    )
    if context.diagnostics or init is None:
        causes = at_users_lines(root_causes(context), context)
        draft = Draft(module, context, domains, refined, uncalled, is_partial=True)
        return _failure([*causes, *uncalled], context, draft)
    return Draft(_with_constants(module, context), context, domains, refined, uncalled)


def _with_constants(module: Typed, context: LoweringContext) -> Typed:
    """Add the constants and parameters to a module whose bodies are all lowered."""
    loaded = context.loaded
    context.has_all_bodies = True  # The type of an unread constant must not turn on a fallback.
    usage = unused.analyse_parameter_usage(loaded, context.spec_class, module.fields)
    parameters = [
        (parameter.name, parameter.value) for parameter in (*loaded.parameters, *usage.imported)
    ]
    return replace(
        module,
        constants=constants.declared_constants(context),
        parameters=constants.convert_named_constants(parameters, context),
        unused_parameters=usage.unused,
        fixed=constants.convert_named_constants(usage.fixed, context),
    )


def _claims_can_wait(context: LoweringContext) -> bool:
    """Return whether a round that will be repeated may skip the claims.  False only costs time.

    It may if it has inferred nothing but the types of the senders in open groups.  The claims then
    see the same types in this round as in the next, so skipping them leaves the digest as it is.

    An *open group* is a `BroadcastHistory` whose messages may come from outside its processes.  It
    keeps their senders in the field `submitted`, whose annotation leaves their type open.
    """
    inference = context.inference
    has_local_facts = any(facts.types or facts.unbound for facts in inference.functions.values())
    if has_local_facts or inference.record_fields or inference.growing_fields:
        return False
    senders = {
        part.qualified_name("submitted")
        for part in context.root.descendants()
        if any(base.__module__ == HISTORY_MODULE for base in part.cls.__mro__)
    }
    return bool(inference.fields) and senders.issuperset(inference.fields)


def _lower_refinement(method: Method, context: LoweringContext) -> tuple[Refinement, LoadedSpec]:
    """Lower a refinement mapping and its abstract spec, under the same parameters."""
    refined = load_refined_spec(method, context.loaded, context.report)
    if refined is None:
        raise LoweringError(None)
    file, cls = refined
    options = context.options.for_abstract_spec(is_in_same_file=file is context.loaded)
    lower_abstract = partial(lower, file, cls.__name__, options)
    abstract = context.inference.memoised((_lower_refinement, method.span, cls), lower_abstract)
    abstract = erase_histories(abstract, refines_argument_span(method))
    return spec_classes.lower_refinement_mapping(method, cls, abstract.module, context), abstract


# --- Step 2: check them.


def _check_draft(draft: Draft) -> Draft | Failure:
    """Return the draft with value semantics: copying an object no longer changes its meaning."""
    context = draft.context
    if context.needs_restart:
        return _failure([], context)  # The attempt is aborted in any case.
    module, violations = check_module(draft.module, context)
    if any(variable.ghost for variable in module.fields):
        from modelcheck.compiler.checks.ghost_taint import check_ghost_flow  # start-up time

        violations = (*violations, *check_ghost_flow(context.loaded, module.name))
        violations = tuple(sorted(violations, key=lambda error: (error.span, error.code)))
    diagnostics = [*at_users_lines(violations, context), *draft.uncalled]
    if not diagnostics:
        return draft._replace(module=module)
    is_reusable = all(isinstance(diagnostic, ORDER_DIAGNOSTICS) for diagnostic in diagnostics)
    return _failure(diagnostics, context, draft if is_reusable else None)


# --- Step 3: link the module with its class.


def _link(draft: Draft) -> LoadedSpec:
    """Resolve the strings of a checked draft, and join it with its class and abstract specs."""
    module, context, refined = draft.module, draft.context, draft.refined
    loaded = context.loaded
    searches: dict[Site, tuple[str, Span]] = {}
    if not context.options.defers_order_checks:  # An accelerator never runs the class's methods.
        searches = find_search_sites(with_all_claim_bodies(module), loaded.local_modules())
    pool = string_pool([module])
    context.inference.observe_pool(pool)  # A new string may call for another round.
    module = resolve_strings(module, pool)
    # Speculative code tests at run time what the compiler has only presumed.
    is_speculative = context.inference.is_speculative
    if is_speculative:  # a mapping may store a presumed value in the abstract state
        refined = [(mapping, replace(target, is_speculative=True)) for mapping, target in refined]
    # Whether the spec needs a lowering that release 0.3.0 lacks.
    is_newly_compiled = (
        context.releases.is_newly_compiled
        or context.releases.fallback >= Fallback.OBJECTS
        or any(target.is_newly_compiled for _, target in refined)
    )
    parts = context.root.descendants()
    result = LoadedSpec(
        module=module,
        spec_class=context.spec_class,
        classes=context.classes,
        domains=draft.domains,
        components=tuple(part.wiring for part in parts if part.wiring is not None),
        sources=loaded.sources_by_path(),
        hash=loaded.hash,
        file=loaded,
        options=context.options,
        abstract={refinement.name: abstract for refinement, abstract in refined},
        folded=context.inference.folded,
        searches=searches,
        omitted_handlers=context.omitted_handlers,
        is_speculative=is_speculative,
        is_newly_compiled=is_newly_compiled,
        drops_library_zeros=drops_library_zeros(context),
    )
    # Lowering sets the flag at an annotation that may say more than its type, like `MultipleOf`.
    needs_checks = context.may_need_bound_checks or any(target.field_hints for _, target in refined)
    if needs_checks and Imitation.UNCHECKED_BOUNDS not in context.options.imitations:
        from modelcheck.compiler.bound_checks import with_bound_checks  # start-up time

        return with_bound_checks(result, context)
    return result
