"""The rules that the decorated methods of a spec obey on both tiers.

Each check yields its diagnostics.  The Python tier rejects a spec for any of them; to the compiler,
one that is not a mistake is a limit, which hands the spec to the Python tier and so ends the same.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from difflib import get_close_matches
from typing import Final

from modelcheck.ir.claims import IMPLICIT_CLAIMS, ROLES, ClaimKind, ClaimNames, Purpose
from modelcheck.ir.module import Action
from modelcheck.ir.stmt import Function
from modelcheck.ir.types import SortType
from modelcheck.lang import Spec
from modelcheck.lang.marks import VARIANT, Mark, Role
from modelcheck.lang.order import is_a
from modelcheck.lang.processes import own_layouts, processes_of
from modelcheck.loader.abstract_spec import check_parameters_match, load_abstract_module
from modelcheck.loader.declarations.classes import Method, mark_of, with_role
from modelcheck.loader.errors import classes
from modelcheck.loader.errors.loading import InvalidDecoratorArguments
from modelcheck.loader.errors.temporal import InvalidRefinementTarget
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile, SpecClass
from modelcheck.loader.syntax.language_imports import decorator_callee
from modelcheck.loader.syntax.parameters import ParameterDeclaration
from modelcheck.loader.syntax.traversal import of_type, returned_values, walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import SourceFile, Span

ACTION_DECORATOR: Final = "`@action`"

_SIMILARITY: Final = 0.75
"""From this similarity on, the `by` of an action is taken for a misspelled parameter."""


def check_role(method: Method) -> Iterator[Diagnostic]:
    """Report a method whose role, or that of the method it overrides, would be lost silently."""
    name, module, decorators = method.name, method.module, method.definition.decorator_list
    roles = [node for node in decorators if module.api.resolve(decorator_callee(node)) in ROLES]
    # An alias, such as `lemma = invariant(lemma=True)`, shows only in the marks that it leaves.
    if (mark := method.mark) and mark.previous not in (None, Mark(mark.role)):
        if method.function.__qualname__ == f"{method.owner.__qualname__}.{name}":
            roles = roles if len(roles) > 1 else decorators
    elif any(mark_of(getattr(method.function, x, None)) for x in ("fget", "func", "__func__")):
        roles = roles or decorators[-1:]
    if len(roles) > 1:
        problem = f"`{name}` has {len(roles)} decorators"
        hint = "write one method for each decorator"
        yield classes.WrongSignature(problem, hint, span=module.span(roles[1]))
    elif method.mark is not None:
        return
    elif roles and len(decorators) == 1:
        yield replaced_method_error(method.definition, module)
    elif roles:
        outer, role = (ast.unparse(decorator_callee(node)) for node in (decorators[0], roles[0]))
        yield classes.UnknownDecorator(
            outer, f"put `@{role}` above the other decorators", span=method.span
        )
    elif (overridden := method.overridden) and overridden.mark:
        role = overridden.mark.role.value
        what = "the action" if overridden.mark.role is Role.ACTION else f"the @{role}"
        yield classes.UndecoratedOverride(
            name, what, overridden.owner.__name__, role, span=method.span
        )


def replaced_method_error(definition: ast.FunctionDef, module: UserModule) -> Diagnostic:
    problem = f"`{definition.name}` is replaced or deleted after its class was created"
    hint = "define the method in the class body, and do not modify the class afterwards"
    return classes.WrongSignature(problem, hint, span=module.source.name_span(definition))


def check_signature(method: Method) -> Iterator[Diagnostic]:
    """Check the name and the parameters of a decorated method against its role."""
    name, definition, role = method.name, method.definition, method.options.role
    if method.qualified_name in IMPLICIT_CLAIMS and isinstance(method.traits, ClaimKind):
        # Results identify claims by name.
        problem = "the name of a built-in check"
        yield classes.ReservedMethod(name, problem, "rename the claim", span=method.span)
    if error := special_parameter_error(definition, method.module):
        yield error
    elif not definition.args.args or is_a(method.function, (staticmethod, classmethod)):
        yield missing_self_error(definition, method.module)
    elif role is Role.REFINES:
        if len(definition.args.args[1:]) != 1:
            yield mapping_signature_error(method)
    elif definition.args.args[1:] and not method.traits.takes_parameters:
        article = "an" if role.value[0] in "aeiou" else "a"
        problem = f"`{name}` is {article} `@{role.value}`, which cannot take parameters"
        hint = "quantify in its body: `all(... for p in Process)`"
        if role is Role.INIT:
            hint = "choose in its body: `x = oneof(...)`"
        yield classes.WrongSignature(problem, hint, span=method.span)


def special_parameter_error(definition: ast.FunctionDef, module: UserModule) -> Diagnostic | None:
    """Return the diagnostic for a function that has other than plain parameters."""
    parameters = definition.args
    special = [node for node in (parameters.vararg, parameters.kwarg) if node is not None]
    special += [*parameters.kwonlyargs, *parameters.posonlyargs]
    if not special:
        return None
    problem = f"`{definition.name}` has variadic, keyword-only or positional-only parameters"
    hint = "write plain parameters: `name: Type`"
    return classes.WrongSignature(problem, hint, span=module.span(special[0]), is_mistake=False)


def missing_self_error(definition: ast.FunctionDef, module: UserModule) -> Diagnostic:
    name, parameters = definition.name, map(ast.unparse, definition.args.args)
    hint = f"write `def {name}({', '.join(['self', *parameters])})`"
    span = module.source.name_span(definition)
    return classes.WrongSignature(f"`{name}` does not take `self`", hint, span=span)


def mapping_signature_error(method: Method) -> Diagnostic:
    abstract = getattr(method.options.abstract, "__name__", "")
    problem = f"`{method.name}` must take `self` and a state of `{abstract}`"
    hint = f"write `def {method.name}(self, abstract: {abstract}) -> None:`"
    return classes.WrongSignature(problem, hint, span=method.span)


def check_fairness(method: Method) -> Iterator[Diagnostic]:
    """Report an invalid kind of fairness, since the user may not run a type checker."""
    kind, is_action = method.options.fair, method.options.role is Role.ACTION
    if kind not in {"weak", "strong"} and not (is_action and kind is None):
        hint = 'write `@fair("weak")` or `@fair("strong")`'
        if is_action:
            hint = 'write `fair="weak"` or `fair="strong"`, or remove the argument'
        problem, span = f"unknown kind of fairness `{kind}`", option_span(method, str(kind))
        yield InvalidDecoratorArguments(problem, hint, span=span)


def check_inits(spec: SpecClass, methods: Sequence[Method]) -> Iterator[Diagnostic]:
    """Report a second `@init`."""
    if len(inits := with_role(methods, Role.INIT)) > 1:
        names = ", ".join(f"`{init.qualified_name}`" for init in inits)
        yield classes.SeveralInits(spec.name, names, span=inits[1].span)


def check_breaks(
    spec: SpecClass, methods: Sequence[Method], source: SourceFile
) -> Iterator[Diagnostic]:
    """Report each name in the `breaks` of a variant that is not one of its claims.

    The targets of the class's own `@aliases` are checked too.  Inherited ones are not, since a
    subclass may promise less.
    """
    declared = [x for x in methods if x.mark and x.traits.purpose is not Purpose.EXECUTE]
    names = ClaimNames(tuple(x.qualified_name for x in declared), spec.aliases)
    targets = [x.qualified_name for x in declared if x.traits.is_selectable]
    for alias, name in spec.aliases:
        span = _literal_span(spec.node, name, source)
        if span and names._replace(aliases=()).resolve(name) not in targets:
            hint = did_you_mean(name, targets) or f"name a claim or a cover, or remove `{alias}`"
            yield classes.UnknownClaim(name, spec.name, hint, span=span)
    claims = [x.qualified_name for x in declared if x.traits.has_counterexamples]
    for name in spec.breaks:
        if names.resolve(name) not in {*claims, *IMPLICIT_CLAIMS}:
            listed = quote_names([*claims, *IMPLICIT_CLAIMS])
            hint = did_you_mean(name, claims, any_case=False)
            hint = hint or f"`breaks` takes the names of claims: {listed}"
            span = _literal_span(spec.node, name, source) or spec.span
            yield classes.UnknownClaim(name, spec.name, hint, span=span)


def check_variant_parameters(spec: SpecClass, loaded: LoadedFile) -> Iterator[Diagnostic]:
    """Report a class constant in a variant's `parameters` that loses to a variant's literal."""
    own = dict(spec.variant.parameters if spec.variant else ())
    for name, value in ((x.name, x.value) for x in loaded.class_parameters if x.name in own):
        if getattr(spec.cls, name, value) == value:
            continue
        owner = next(base for base in spec.cls.__mro__ if name in vars(base))
        qualified = f"{owner.__name__}.{name}"
        declared = loaded.declarations.class_constants.get(qualified)
        is_literal = VARIANT in vars(owner) and isinstance(declared, ParameterDeclaration)
        if is_literal and qualified not in loaded.resolved_names:
            problem = f"`parameters` sets `{name}`, but `{owner.__name__}` keeps its own value"
            span = _literal_span(spec.node, name, loaded.source) or spec.span
            yield InvalidDecoratorArguments(problem, f'write `"{qualified}"`', span=span)


def load_refined_spec(
    method: Method, loaded: LoadedFile, report: Callable[[Diagnostic], None]
) -> tuple[LoadedFile, type[Spec]] | None:
    """Return the spec that `@refines` names, with its file, or report why it cannot be refined."""
    cls, span = method.options.abstract, refines_argument_span(method)
    if not isinstance(cls, type) or not issubclass(cls, Spec) or cls is Spec:
        name = method.module.source.line(span.line)[span.column - 1 : span.end_column - 1]
        report(InvalidRefinementTarget(name, "not a class that derives from `Spec`", span=span))
        return None
    module = loaded.local_module(cls.__module__)
    if module is None:
        problem, hint = "defined outside the spec's folder", "move its file into this folder"
        report(InvalidRefinementTarget(cls.__name__, problem, hint, span=span))
        return None
    if processes_of(cls):
        problem = "a spec with processes, whose locations a mapping cannot assign"
        hint = "write the abstract spec with actions"
        report(InvalidRefinementTarget(cls.__name__, problem, hint, span=span))
        return None
    file = load_abstract_module(loaded, module)
    mismatches = [*check_parameters_match(loaded, file, cls.__name__, span)]
    for mismatch in mismatches:
        report(mismatch)
    return None if mismatches else (file, cls)


_RECIPIENT: Final = r"(\w+_)?(to|dst|dest|destination|target|victim|recipient|addressee)(_\w+)?"
"""The conventional names of a parameter for the one to whom a step is done."""
_RECEIVES: Final = r"receive|recv|rcv|deliver|consume|handle|accept|arrive|on_"
"""How the name of an action that its recipient does take conventionally begins."""


def build_action(method: Method, function: Function) -> Action:
    """Return the action of a method; its actor is `by`, or else its first parameter of a sort."""
    mark, names = method.options, [parameter.name for parameter in function.parameters]
    actor = mark.by
    if actor is not None and not names_actor(actor, names) and actor.split(".")[0] in names:
        actor = None
    sorts = (x.name for x in function.parameters if isinstance(x.type, SortType))
    parameter = None if actor else mark.by or next(sorts, None)
    action = Action(function, mark.fair, parameter, mark.fault, actor, mark.hears, mark.timeout)
    is_by_recipient = bool(
        mark.by is None
        and re.fullmatch(_RECIPIENT, parameter or "")
        and not re.match(_RECEIVES, method.name)
    )
    return replace(
        action,
        may_spin=_may_spin(method),
        is_by_declared=mark.by is not None,
        is_by_recipient=is_by_recipient,
    )


def _may_spin(method: Method) -> bool:
    """Return whether an action resumes a process, and does not evidently leave its label."""
    for layout in own_layouts(method.owner):
        stays = {x.frame.__name__: x.action == method.name for x in layout.locations}
        if any(stays.values()):
            # Each path through the action ends with `self.process = Frame(...); return`.
            nodes = walk(method.definition)
            callees = (node.func for node in of_type(nodes, ast.Call))
            ends = [stays[x.id] for x in of_type(callees, ast.Name) if x.id in stays]
            return (
                any(ends)
                or not ends
                or len(ends) != sum(isinstance(node, ast.Return) for node in nodes)
            )
    return False


def names_actor(by: str, parameters: Iterable[str]) -> bool:
    """Return whether `by` is the name of an actor, not a parameter or a near miss of one."""
    if " " in by:
        return True
    names = [name.lower() for name in parameters]
    is_variable = "." in by or len(by) <= (1 if names else 0)
    return not is_variable and not get_close_matches(by.lower(), names, cutoff=_SIMILARITY)


def refines_argument_span(method: Method) -> Span:
    """Return the span of the argument of `@refines`."""
    match method.definition.decorator_list:
        case [ast.Call(args=[argument])]:
            return method.module.span(argument)
        case _:
            return method.span


def option_span(method: Method, text: str) -> Span:
    """Return the span of the string literal `text` in a method's decorators, or of its name."""
    return _literal_span(method.definition, text, method.module.source) or method.span


def _literal_span(
    definition: ast.FunctionDef | ast.ClassDef, text: str, source: SourceFile
) -> Span | None:
    nodes = (node for decorator in definition.decorator_list for node in ast.walk(decorator))
    literals = (node for node in of_type(nodes, ast.Constant) if node.value == text)
    return next(map(source.span, literals), None)


def suggested_decorators(definition: ast.FunctionDef | ast.AsyncFunctionDef) -> str | None:
    """Guess the missing decorator from what a method returns; `None` if none would fit."""
    returns = definition.returns
    if returns is not None and re.match(r"[\w.']*\bSteps\b", ast.unparse(returns)):
        is_generator = any(isinstance(x, ast.Yield | ast.YieldFrom) for x in ast.walk(definition))
        return "`@process`" if is_generator else None
    results = returned_values(definition)
    shapes = set(map(_result_shape, results)) if returns is None else {ast.unparse(returns)}
    if "bool" in shapes:
        return "`@invariant`, `@cover`, `@final`, ..."
    if "Formula" in shapes:
        return "`@temporal`"
    return ACTION_DECORATOR if shapes <= {"None"} else None


def _result_shape(result: ast.expr) -> str:
    match result:
        case ast.Compare() | ast.BoolOp() | ast.UnaryOp(op=ast.Not()) | ast.Constant(value=bool()):
            return "bool"
        case ast.Call(func=ast.Name(id="all" | "any")):
            return "bool"
        case ast.Call(func=ast.Name(id="always" | "eventually" | "leads_to")):
            return "Formula"
        case _:
            return "value"
