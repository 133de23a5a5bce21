"""Infer the arguments `is_quiet` and `open_group` of the histories in a spec's own fields.

    a `..._when_quiet` promise, and one `@final` method    ->    is_quiet=self.quiet
    a step that calls `self.history.submit`                ->    open_group=True

Each spec class is inferred on its own, so a subclass may override the `@final` or add the call.

Invariant: an argument is inferred only if the bundled code that needs it would otherwise fail.  So
a written argument stands, and so does a subclass of a history that overrides any of that code.
Whether a `submit` ever runs is not visible here: see `runner/open_groups.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from inspect import getattr_static
from typing import Final, NamedTuple

from modelcheck.lang.components import is_data
from modelcheck.lang.history_arguments import HistoryArguments
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.marks import Role
from modelcheck.lang.processes import ALL_ENDED
from modelcheck.loader.declarations import classes
from modelcheck.loader.declarations.component_defaults import SELF, default_stores, initialiser
from modelcheck.loader.errors.classes import InvalidComponentArgument
from modelcheck.loader.parameter_overrides import HISTORY_MODULE
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.component_arguments import (
    as_factory,
    class_constants,
    evaluate_argument,
)
from modelcheck.loader.syntax.leading_guards import MethodSite
from modelcheck.loader.syntax.traversal import has_starred, of_type, walk, without_subscript
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.quoting import quote_names

_QUIET_PROMISES: Final = ("validity_when_quiet", "agreement_when_quiet", "totality_when_quiet")
_SUBMITTING_METHODS: Final = ("submit", "submit_to")


class InferredArguments(NamedTuple):
    """What is inferred for a spec, and the errors for what cannot be."""

    histories: tuple[HistoryArguments, ...]
    errors: Mapping[str | None, InvalidComponentArgument]
    """By the claim that fails without the argument, or `None` for `@init`.

    Report one only if that has failed: a command that does not run it needs no argument.
    """


class _Construction(NamedTuple):
    """The statement that constructs a component, and the arguments that it leaves out."""

    store: classes.Store
    call: ast.Call
    cls: type
    missing: Collection[str]
    promises: object

    def needs(self, argument: str, members: Iterable[str]) -> bool:
        """Return whether `argument` is missing, and one of `members` fails without it."""
        is_bundled = self._is_bundled
        is_plain = is_bundled("__init__") and is_bundled("has_claim")
        return argument in self.missing and is_plain and any(map(is_bundled, members))

    def _is_bundled(self, member: str) -> bool:
        return is_component_module(getattr(getattr(self.cls, member, None), "__module__", ""))

    def error(self, argument: str, value: str, reason: str) -> InvalidComponentArgument:
        """Return an error whose help is the statement with `argument=value`."""
        keywords = [*self.call.keywords, ast.keyword(argument, ast.Name(value))]
        call = ast.unparse(ast.Call(self.call.func, self.call.args, keywords))
        is_default = self.store.method.args.args[0].arg == SELF
        hint = f"{'in `@init`, ' if is_default else ''}write `self.{self.store.name} = {call}`"
        span = self.store.body.module.span(self.call)
        problem = f"is missing, and {reason}"
        return InvalidComponentArgument(argument, self.cls.__name__, problem, hint, span=span)


def infer_history_arguments(
    spec: type, loaded: LoadedFile, *, opens_groups: bool | None = None
) -> InferredArguments:
    """Return the arguments that the histories of `spec` need, and are not given.

    `opens_groups` is the compiler's option of that name.
    """
    if HISTORY_MODULE not in loaded.imported:
        return InferredArguments((), {})
    bodies = [*filter(None, (classes.find_class_body(base, loaded) for base in spec.__mro__))]
    init, marks = initialiser(spec, bodies), classes.marks_of(spec)
    stores = [*default_stores(spec, loaded).values()]
    stores += classes.initial_stores(init, bodies) if init else ()
    finals = [x for x, mark in marks.items() if mark.role is Role.FINAL and x != ALL_ENDED]
    may_open = opens_groups is not False and not _reads_open_group(loaded)
    histories: list[HistoryArguments] = []
    errors: dict[str | None, InvalidComponentArgument] = {}
    for history in _constructions(spec, stores):
        name, is_quiet = history.store.name, None
        is_open = may_open and history.needs("open_group", _submissions(name, marks, bodies))
        # On CPython the group is opened only after `@init`.
        if is_open and init and any(_submissions(name, [init.name], bodies, calls_only=True)):
            is_open = False
            errors[None] = history.error("open_group", "True", "`@init` submits a message")
        promises = history.promises if isinstance(history.promises, Collection) else ()
        claims = [x for x in _QUIET_PROMISES if x in promises and history.needs("is_quiet", [x])]
        if claims and len(finals) == 1:
            is_quiet = finals[0]
        else:
            errors |= {f"{name}.{claim}": _quiet_error(history, finals) for claim in claims}
        if is_quiet or is_open:
            histories.append(HistoryArguments(name, is_quiet, is_open))
    return InferredArguments(tuple(histories), errors)


def _quiet_error(history: _Construction, finals: Sequence[str]) -> InvalidComponentArgument:
    if not finals:
        return history.error("is_quiet", "self.<method>", "no `@final` says when all is quiet")
    reason = f"several methods are `@final`: {quote_names(finals)}"
    return history.error("is_quiet", f"self.{finals[0]}", reason)


def _reads_open_group(loaded: LoadedFile) -> bool:
    """Return whether the user's code may ask if a group is open, and so act on the inference."""
    modules = (module for module in loaded.local_modules() if not is_component_module(module.name))
    nodes = (node for module in modules for node in module.source.find(ast.Attribute, ast.Constant))
    return any("open_group" in vars(node).values() for node in nodes)


def _constructions(spec: type, stores: Sequence[classes.Store]) -> Iterator[_Construction]:
    """Yield each component that only one of the `stores` assigns."""
    names = [store.name for store in stores]
    constants = [name for name in dir(spec) if is_data(getattr_static(spec, name))]
    for store in stores:
        if (call := store.call) is None or names.count(store.name) > 1:
            continue
        module = store.body.module
        site = MethodSite(spec, store.body.cls, module.tree, module.namespace)
        if (factory := as_factory(site.resolve(without_subscript(call.func)))) is None:
            continue
        signature = signature_of(factory.cls.__init__)
        keywords = {**factory.keywords, **{str(x.arg): x.value for x in call.keywords}}
        with suppress(TypeError):  # Constructing it reports that, or `**` hides the arguments.
            given = signature.bind(None, *call.args, **keywords).arguments
            if isinstance(promises := given.get("promises"), ast.expr):
                known = {store.method.args.args[0].arg: class_constants(spec, constants)}
                promises = evaluate_argument(
                    promises, store.method, module.namespace, known, is_prediction=True
                )
            missing = () if has_starred(call.args) else signature.parameters.keys() - given.keys()
            yield _Construction(store, call, factory.cls, missing, promises)


def _submissions(
    field: str,
    roots: Iterable[str],
    bodies: Sequence[classes.ClassBody],
    *,
    calls_only: bool = False,
) -> Iterator[str]:
    """Yield each `self.field.submit` or the like that the methods named `roots` can reach.

    With `calls_only`, a method that is merely passed on as a callback is not reached.
    """

    def lookup(name: str, start: int) -> list[tuple[int, ast.FunctionDef]]:
        owners = enumerate(bodies[start:], start)
        return [(n, body.definitions[name]) for n, body in owners if name in body.definitions][:1]

    reached = [found for name in roots for found in lookup(name, 0)]
    for owner, method in reached:  # grows during iteration
        self_name, nodes = getattr(next(iter(method.args.args), None), "arg", None), walk(method)
        for node in (call.func for call in of_type(nodes, ast.Call)) if calls_only else nodes:
            match node:
                case ast.Attribute(ast.Attribute(ast.Name(receiver), name), member) if (
                    receiver == self_name and name == field and member in _SUBMITTING_METHODS
                ):
                    yield member
                case ast.Attribute(ast.Name(receiver), name) if receiver == self_name:
                    reached += [found for found in lookup(name, 0) if found not in reached]
                case ast.Attribute(ast.Call(ast.Name("super")), name):
                    reached += [found for found in lookup(name, owner + 1) if found not in reached]
                case _:
                    pass
