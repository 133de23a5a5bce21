"""The local symbol table of a function: the names that it binds, and their current types."""

from __future__ import annotations

import ast
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import Enum
from functools import lru_cache
from itertools import starmap
from types import FunctionType
from typing import Final, NamedTuple, TypeGuard

from modelcheck.compiler.lowering.core.access_paths import may_read_item
from modelcheck.compiler.lowering.core.context import Instance, LoweringContext
from modelcheck.compiler.lowering.core.inference import LocalFacts
from modelcheck.compiler.lowering.core.narrowing import TypeMap, referenced_variables
from modelcheck.ir.expr import Expr, Local
from modelcheck.ir.stmt import Place, Stmt
from modelcheck.ir.types import Type
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.traversal import child_nodes, walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import HasLocation, Span, is_generated

_CACHE_SIZE: Final = 512
"""Number of functions cached. A function is lowered again for each spec that inherits it."""
COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_NESTED_SCOPES: Final = (
    *COMPREHENSIONS,
    *(ast.Lambda, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef),
)


class FunctionKind(Enum):
    """The role of a function body. The values appear in diagnostics."""

    INIT = "@init"
    STEP = "an action"
    CLAIM = "this claim"
    STEP_CLAIM = "a step claim"
    HELPER = "a helper"


class RefinementTarget(NamedTuple):
    """The abstract state that a refinement mapping assigns through its parameter `name`."""

    name: str
    spec: str
    fields: Mapping[str, Type]

    def local_name(self, field_name: str) -> str:
        """Return the local that represents an abstract field. The dot avoids name clashes."""
        return f"{self.name}.{field_name}"


@dataclass
class Scope:
    """The symbol table and flow state of the function body being lowered."""

    context: LoweringContext
    instance: Instance
    """The instance that `self` refers to."""
    unit: UserModule
    function_kind: FunctionKind
    owner: type | None
    """The class that defines the method; `None` for a module-level function."""
    self_name: str | None
    reads_pre_state: bool = False
    """Whether field reads refer to the pre-state."""
    allows_old: bool = False
    """Whether `old(self)` is allowed."""
    return_type: Type | None = None
    """The declared return type; `None` if the function returns nothing."""
    vacuous_result: bool | None = None
    """In a claim with parameters, its result for the arguments that a `require` excludes."""
    parameters: frozenset[str] = frozenset()
    local_names: frozenset[str] = frozenset()
    """Names assigned anywhere in the body, which Python treats as local throughout."""
    statements: Sequence[ast.stmt] = ()
    locals: dict[str, Type] = field(default_factory=dict[str, Type])
    assigned: set[str] = field(default_factory=set[str])
    poisoned: set[str] = field(default_factory=set[str])
    narrowed: TypeMap = field(default_factory=dict[Expr, Type])
    unnarrowed_types: dict[str, Type] = field(default_factory=dict[str, Type])
    """The unnarrowed type of each local initialised from a narrowed value. Type checkers may not
    track the narrowing and require the test again.
    """
    receiver: Local | None = None
    """In a method of a record, its `self`."""
    overwritten: set[Expr] = field(default_factory=set[Expr])
    """The references whose narrowed types a mutation has invalidated so far."""
    breaks: list[set[str]] = field(default_factory=list[set[str]])
    """The locals that are assigned at each `break` of the innermost loop so far."""
    false_flags: set[str] = field(default_factory=set[str])
    """The locals that only an omitted handler would set."""
    exceptions: dict[str, type] = field(default_factory=dict[str, type])
    """The locals that hold a caught exception, which is not built: `e.status` is a local."""
    reraise: tuple[Stmt, ...] = ()
    """What a bare `raise` does in the current handler."""
    facts: LocalFacts = field(default_factory=LocalFacts)
    origins: dict[str, tuple[ast.expr, Scope]] = field(
        default_factory=dict[str, tuple[ast.expr, "Scope"]]
    )
    """What each local or parameter was last bound to: a store into it extends that type too."""
    infers_result: bool = False
    """Whether `return_type` is the join of the results so far, not a declaration."""
    closures: dict[str, ast.FunctionDef] = field(default_factory=dict[str, ast.FunctionDef])
    """The nested functions that are defined at this point."""
    call_stack: tuple[str, ...] = ()
    """The helpers being lowered, outermost first."""
    init_arguments: Mapping[str, object] = field(default_factory=dict[str, object])
    """In a component's `__init__`, the values of its parameters."""
    refinement_target: RefinementTarget | None = None
    """In a refinement mapping, the abstract state that it assigns."""

    def span(self, node: HasLocation) -> Span:
        return self.unit.span(node)

    def attribute_span(self, node: ast.Attribute) -> Span:
        """Return the span of the name after the dot."""
        span = self.unit.span(node)
        start = max(1, span.end_column - len(node.attr))
        return Span(span.path, span.end_line, start, span.end_line, span.end_column)

    def nodes(self) -> list[ast.AST]:
        """Return all the syntax nodes of the function's body."""
        return walk(*self.statements)

    def all_local_names(self) -> set[str]:
        """Return the locals declared so far, and those that are assigned anywhere in the body."""
        return {*self.locals, *self.local_names}

    def report(self, diagnostic: Diagnostic) -> None:
        self.context.report(diagnostic)

    def is_self(self, node: ast.expr) -> bool:
        return isinstance(node, ast.Name) and node.id == self.self_name

    def is_exception(self, name: str | None) -> TypeGuard[str]:
        """Return whether `name` is bound to an exception, which is not a value in the IR."""
        return name in self.exceptions and name not in self.locals

    def is_abstract_state(self, node: ast.expr) -> bool:
        target = self.refinement_target
        return isinstance(node, ast.Name) and target is not None and node.id == target.name

    def declare(self, name: str, type_: Type) -> None:
        """Declare a local and mark it as assigned."""
        self.locals[name] = type_
        self.assigned.add(name)
        self.poisoned.discard(name)

    def narrow(self, types: TypeMap) -> None:
        """Add narrowed types.  The map is replaced, never changed: callers keep earlier ones."""
        self.narrowed = {**self.narrowed, **types}

    def discard_narrowing(self, is_written: Callable[[str, str], bool]) -> None:
        """Discard narrowed types that depend on a variable for which `is_written(kind, name)`."""
        self.narrowed = {
            reference: type_
            for reference, type_ in self.narrowed.items()
            if not any(starmap(is_written, referenced_variables(reference)))
        }

    def invalidate_narrowing(self, kind: str, name: str) -> None:
        """Discard narrowed types that depend on the given field or local."""
        self.discard_narrowing(lambda *variable: variable == (kind, name))

    def invalidate_contents(self, container: Place | None, name: str | None = None) -> None:
        """Discard the narrowed types of a container's items, also as seen through an alias.

        `name` selects one field of a record.  Without a `container`, any may have changed.
        """
        lost = {place for place in self.narrowed if may_read_item(place, container, name)}
        self.overwritten |= lost
        self.narrowed = {
            place: type_ for place, type_ in self.narrowed.items() if place not in lost
        }

    def invalidate_field_narrowing(self) -> None:
        """Discard narrowed types that depend on the state, which a helper may have mutated."""
        self.invalidate_contents(None)
        self.discard_narrowing(lambda kind, _: kind == "field")

    def resolve_instance(self, node: ast.expr) -> Instance | None:
        """Return the instance that `node` refers to: `self`, or a component like `self.links`."""
        if self.is_self(node):
            return self.instance
        if isinstance(node, ast.Attribute) and (owner := self.resolve_instance(node.value)):
            return owner.components.get(node.attr)
        return None

    def writable_instance(self, node: ast.expr) -> Instance | None:
        """Return the instance for `self`, or for the path that replaces it in an inlined method."""
        instance = self.resolve_instance(node)
        return instance if instance and (self.is_self(node) or is_generated(node)) else None

    def is_helper_receiver(self, node: ast.expr) -> bool:
        """Return whether `node` is an instance or `super()`, whose methods are helpers."""
        match node:
            case ast.Call(func=ast.Name(id="super")):
                return True
            case _:
                return self.resolve_instance(node) is not None

    def is_bound_helper(self, node: ast.AST) -> bool:
        """Return whether `node` is a method of an instance, such as `self.send`."""
        if isinstance(node, ast.Attribute) and (instance := self.resolve_instance(node.value)):
            return isinstance(getattr(instance.cls, node.attr, None), FunctionType)
        return False

    def callee_scope(
        self,
        instance: Instance,
        unit: UserModule,
        definition: ast.FunctionDef,
        owner: type | None,
        *,
        old: bool,
        call: str,
    ) -> Scope:
        """Return a fresh scope for the body of a helper called from this scope."""
        return Scope(
            self.context,
            instance,
            unit,
            FunctionKind.HELPER,
            owner,
            definition.args.args[0].arg if owner is not None else None,
            reads_pre_state=old,
            allows_old=self.allows_old,
            call_stack=(*self.call_stack, call),
        )

    @contextmanager
    def temporarily_poisoned(self, names: Iterable[str]) -> Generator[None]:
        """Poison those of `names` that are unassigned.  Afterwards, restore all the bindings."""
        with self.nested_bindings({}):
            self.poisoned |= set(names) - self.assigned
            yield

    @contextmanager
    def nested_bindings(
        self, names: dict[str, Type], narrowed: TypeMap | None = None
    ) -> Generator[None]:
        """Temporarily bind comprehension variables or add narrowed types."""
        outer = (self.locals, self.assigned, self.poisoned, self.narrowed, self.parameters)
        self.locals = {**self.locals, **names}
        self.assigned = self.assigned | names.keys()
        self.poisoned = self.poisoned - names.keys()
        self.discard_narrowing(lambda kind, name: kind == "local" and name in names)
        self.narrow(narrowed or {})
        try:
            yield
        finally:
            self.locals, self.assigned, self.poisoned, self.narrowed, self.parameters = outer


def assigned_names(node: ast.AST) -> list[str]:
    """Return the names that a statement binds, including in nested statements."""
    names: list[str] = []
    for child in walk(node):
        match child:
            case ast.Name(id=name, ctx=ast.Store()) | ast.MatchAs(name=str(name)):
                names.append(name)
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                names.append(child.name)
            case ast.Global(names=declared) | ast.Nonlocal(names=declared):
                names += declared
            case ast.alias(name=name, asname=asname):
                names.append(asname or name.partition(".")[0])
            case _:
                pass
    return names


@lru_cache(maxsize=_CACHE_SIZE)
def function_locals(definition: ast.FunctionDef) -> frozenset[str]:
    """Return the names that a function's body assigns, excluding nested scopes."""
    return frozenset(block_locals(definition.body))


def block_locals(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Yield the names that statements assign, excluding nested scopes such as comprehensions."""
    pending = [*nodes]
    for node in pending:  # grows during iteration
        if isinstance(node, _NESTED_SCOPES):
            continue
        match node:
            case (
                ast.Name(id=name, ctx=ast.Store())
                | ast.MatchAs(name=str(name))
                | ast.MatchStar(str(name))
                | ast.MatchMapping(rest=str(name))
            ):
                yield name
            case _:
                pass
        pending += child_nodes(node)
