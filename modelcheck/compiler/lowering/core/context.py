"""Per-spec lowering state: the instance tree, the helper cache and diagnostics.

A component's state is part of the spec's, under dotted names: `self.net` in the component `links`
is the spec's field `links.net`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from itertools import dropwhile
from types import FunctionType
from typing import Any, NamedTuple, TypeAlias

from modelcheck.compiler.lowering.core.inference import Inference
from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.release_history import Fallback, ReleaseHistory
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Function, Stmt
from modelcheck.ir.types import Type, TypeDeclaration
from modelcheck.lang import Spec
from modelcheck.lang.components import Wiring
from modelcheck.loader.declarations.annotations import evaluated_annotations
from modelcheck.loader.declarations.classes import Method
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span
from modelcheck.tier_runtime.searches import Site

Block: TypeAlias = tuple[tuple[Stmt, ...], bool]
"""Lowered statements, and whether control can fall through them."""


@frozen(eq=False)
class Callback:
    """A bound method, or a lambda lifted to one, that is passed to a component's constructor."""

    instance: Instance
    name: str
    function: Callable[..., object]


@dataclass(eq=False)
class Instance:
    """The spec or one instantiation of a component; a class may have several instances."""

    cls: type
    wiring: Wiring | None = None
    """How the component is instantiated; `None` for the spec."""
    type_arguments: dict[object, Type] = field(default_factory=dict[object, Type])
    """Type arguments of a generic component."""
    inferred_variables: dict[object, str] = field(default_factory=dict[object, str])
    """The type variables that are inferred, each with its key in `Inference.fields`."""
    omitted_fields: set[str] = field(default_factory=set[str])
    """The fields that a component's `has_field` switches off."""
    fields: dict[str, Type] = field(default_factory=dict[str, Type])
    """The instance's own fields, by unqualified name."""
    inferred_fields: set[str] = field(default_factory=set[str])
    """The fields whose types are inferred, in part or in whole."""
    defaults: dict[str, tuple[type, ast.expr]] = field(
        default_factory=dict[str, tuple[type, ast.expr]]
    )
    """The default of each field that has one, with the class that gives it."""
    constants: set[str] = field(default_factory=set[str])
    """The class attributes that are not fields."""
    poisoned: set[str] = field(default_factory=set[str])
    """Members that already have a diagnostic; their uses are not reported again."""
    arguments: dict[str, object] = field(default_factory=dict[str, object])
    """Constructor arguments; a method is stored as a `Callback`."""
    initial_values: dict[str, object] = field(default_factory=dict[str, object])
    """The constructor arguments that only initialise a field, and so are not in `arguments`."""
    constant_names: dict[str, str] = field(default_factory=dict[str, str])
    """The name in the spec of each constant argument."""
    constant_files: dict[str, str] = field(default_factory=dict[str, str])
    """The file that defines each of those names."""
    components: dict[str, Instance] = field(default_factory=dict[str, "Instance"])
    assignment: ast.stmt | None = None
    """The statement that instantiates the component."""
    site: Span | None = None
    """The constructor's name in that statement."""
    declaring_class: type | None = None
    """The class that contains that statement."""

    @property
    def init_arguments(self) -> dict[str, object]:
        """The arguments that the body of the constructor can read."""
        return self.arguments | self.initial_values

    def root_field(self, name: str) -> str:
        """Return the field of the spec that is or contains the member `name`."""
        return self.qualified_name(name).partition(".")[0]

    def qualified_name(self, name: str) -> str:
        """Return the dotted name of the member `name`, relative to the spec."""
        return f"{self.wiring.path}.{name}" if self.wiring else name

    def has_attribute(self, name: str) -> bool:
        """Return whether `name` is a field, a constructor argument or a component."""
        return name in self.fields or name in self.arguments or name in self.components

    def descendants(self) -> Iterator[Instance]:
        """Yield all nested components in pre-order."""
        for component in self.components.values():
            yield component
            yield from component.descendants()


class LoweringError(Exception):
    """Aborts lowering of the current statement; lowering resumes at the next one."""

    def __init__(self, diagnostic: Diagnostic | None) -> None:
        """`diagnostic` is `None` if the cause was already reported (a poisoned name)."""
        super().__init__(diagnostic)
        self.diagnostic = diagnostic


class NeedsStatement(LoweringError):
    """Asks for `node` to be hoisted into an assignment; the diagnostic applies if it cannot be.

    `statement_visitor.lower_statement` catches it, rewrites the statement and lowers it again.  An
    `except LoweringError` in between also catches it, and so cancels the request.
    """

    def __init__(self, diagnostic: Diagnostic | None, node: ast.expr) -> None:
        super().__init__(diagnostic)
        self.node = node


class GeneratorCall(NeedsStatement):
    """Asks the statement around the call `node` of a generator to pass it a consumer.

    The consumer is the code to run at each `yield`: see `statements/generator_loops.py`.
    """


class SpecialisationKey(NamedTuple):
    """The cache key of a specialised helper; `depth` selects one level of a recursive one."""

    function: object
    instance: Instance
    parameters: tuple[tuple[str, Type], ...]
    reads_pre_state: bool
    allows_old: bool
    depth: int | None = None


@dataclass
class ActiveCalls:
    """The helpers being lowered, and the cycles of the call graph that have been found."""

    stack: list[tuple[object, int]] = field(default_factory=list[tuple[object, int]])
    """Each helper, outermost first, with the depth that is left for its recursive calls."""
    cycles: dict[object, set[object]] = field(default_factory=dict[object, set[object]])
    """The strongly connected component of each recursive helper."""
    results: dict[object, Type | None] = field(default_factory=dict[object, Type | None])
    """The result types of their shallowest levels."""

    @property
    def is_in_cycle(self) -> bool:
        return bool(self.stack) and self.stack[-1][0] in self.cycles

    def observe_call(self, callee: object) -> bool:
        """Record the cycle that a call closes; return whether `callee` is being lowered."""
        callers, known = [caller for caller, _ in self.stack], self.cycles.get(callee, [callee])
        path = dropwhile(lambda caller: caller not in known, callers)
        cycle = {member for caller in path for member in self.cycles.get(caller, [caller])}
        self.cycles |= dict.fromkeys(cycle, cycle)
        return callee in callers

    def continues_cycle(self, callee: object) -> bool:
        """Return whether `callee` is known to lead back to a helper that is being lowered."""
        return any(caller in self.cycles.get(callee, ()) for caller, _ in self.stack)


class Visitors(NamedTuple):
    """The visitors of expressions, blocks and `try`, injected to avoid an import cycle.

    `Any` stands for `Scope`, which depends on this module. Call them through `dispatch`.
    """

    expression: Callable[[ast.expr, Any, Type | None], Expr]
    block: Callable[[list[ast.stmt], Any], Block]
    user_try: Callable[[ast.Try, Mapping[ast.ExceptHandler, tuple[type, ...]], Any], Block]
    recover: Callable[[ast.stmt, Any], None] | None = None
    """Visits each failed statement, in a round whose IR is discarded: see `error_recovery`."""


@dataclass
class LoweringContext:
    """State shared by all function bodies while one spec class is lowered."""

    loaded: LoadedFile
    spec_class: type[Spec]
    root: Instance
    """The spec itself, at the root of the component tree."""
    visitors: Visitors
    options: CompileOptions
    inference: Inference = field(default_factory=Inference)
    releases: ReleaseHistory = field(default_factory=ReleaseHistory)
    named_types: dict[str, TypeDeclaration] = field(default_factory=dict[str, TypeDeclaration])
    classes: dict[str, type] = field(init=False)
    diagnostics: list[Diagnostic] = field(default_factory=list[Diagnostic])
    functions: dict[SpecialisationKey, Function] = field(
        default_factory=dict["SpecialisationKey", Function]
    )
    """Cache of lowered helpers."""
    calls: ActiveCalls = field(default_factory=ActiveCalls)
    specialised_methods: dict[object, FunctionType] = field(
        default_factory=dict[object, FunctionType]
    )
    higher_order_helpers: set[object] = field(default_factory=set[object])
    """The helpers that are called through a copy for their function arguments."""
    hierarchies: dict[type, list[type]] = field(default_factory=dict[type, list[type]])
    """The classes that each annotation has stood for in this round."""
    records_in_progress: tuple[type, ...] = ()
    has_all_bodies: bool = False
    has_defaultdicts: bool = False
    has_ordered_dicts: bool = False
    list_in_tuple: Diagnostic | None = None
    untyped_results: list[Diagnostic] = field(default_factory=list[Diagnostic])
    """The calls that only return `[]`, which are reported only if lowering fails."""
    has_new_types: bool = False
    """Whether a body or field has a type for which `admits_new_type` was asked."""
    resolved_aliases: tuple[Typed, tuple[Diagnostic, ...]] | None = None
    """This round's module without references, and the aliases left.  An accelerator reuses them."""
    differs_in_accelerator: bool = False
    """Whether an accelerator cannot share the bodies of this round."""
    may_need_bound_checks: bool = False
    """Whether an annotation may say more than its type: see `compiler.bound_checks`."""
    guarded_parameters: set[tuple[str, str]] = field(default_factory=set[tuple[str, str]])
    """The parameters whose values come from a guard, each after the name of its method."""
    has_monotonic_sorts: bool = False
    monotonic_calls: dict[str, Span] = field(default_factory=dict[str, Span])
    """The first call such as `Round(0)` of each monotonic sort, by its name."""
    raised: dict[Span, type] = field(default_factory=dict[Span, type])
    """The class of each `raise` statement."""
    caught: tuple[type, ...] = ()
    """The user's exceptions that the enclosing `try` statements catch, in any caller."""
    omitted_handlers: dict[Site, Span] = field(default_factory=dict[Site, Span])

    def __post_init__(self) -> None:
        self.classes = {**self.inference.classes}

    @property
    def needs_restart(self) -> bool:
        """Whether the attempt must start again, because a form has turned on a fallback late."""
        return self.releases.needs_restart(has_other_shapes=self.inference.shapes.has_candidates)

    def lowered_helpers(self) -> set[object]:
        """Return a new set of the Python functions that this round has lowered as helpers."""
        # A helper that takes functions is lowered only as copies, so `functions` lacks it.
        return {key.function for key in self.functions} | self.higher_order_helpers

    def admits_new_type(self) -> bool:
        """Return whether to compile a type that an earlier release lacks, and record its use.

        A constant that no body reads must not change the digest.
        """
        if not self.has_all_bodies:
            self.has_new_types = True
            self.releases.note_new_form()
        return self.releases.uses(Fallback.OBJECTS)

    @contextmanager
    def noting_new_facts(self) -> Generator[None]:
        """Call `note_new_form` if the block infers anything."""
        before = self.inference.unsettled
        yield
        if self.inference.unsettled is not before:
            self.releases.note_new_form()

    def annotations_of(self, owner: type | Callable[..., object]) -> Mapping[str, object]:
        """Return the annotations of a class or a function, evaluated once for all rounds."""
        evaluate = partial(evaluated_annotations, owner, self.loaded)
        return self.inference.memoised((evaluated_annotations, owner), evaluate)

    def is_for_accelerator(self) -> bool:
        """Return whether an accelerator is being lowered, and record that this matters."""
        self.differs_in_accelerator = True
        return self.options.defers_order_checks

    def is_retry(self) -> bool:
        """Return whether annotations may be ignored by now, and record that this matters."""
        self.releases.differs_in_retry = True
        return self.options.ignored_annotations is not None

    def instance_of(self, method: Method) -> Instance:
        """Return the spec or component that a method belongs to."""
        instance = self.root
        for name in filter(None, method.path.split(".")):
            instance = instance.components[name]
        return instance

    def report(self, diagnostic: Diagnostic) -> None:
        """Record a diagnostic, dropping duplicates from a body that is lowered twice."""
        if diagnostic not in self.diagnostics:
            self.releases.observe_diagnostic(diagnostic)
            self.diagnostics.append(diagnostic)

    def report_error(self, error: LoweringError) -> None:
        """Record the diagnostic of `error`, if it has one."""
        if error.diagnostic is not None:
            self.report(error.diagnostic)


def raise_first(diagnostics: Iterable[Diagnostic]) -> None:
    """Raise `LoweringError` for the first diagnostic, if there is one."""
    for diagnostic in diagnostics:
        raise LoweringError(diagnostic)
