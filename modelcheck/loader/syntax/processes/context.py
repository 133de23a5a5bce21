"""The state that the parts of the flattening pass share.

`Flattener` has the tables of one process, which grow as its code is inlined. `Scope` is immutable,
and says what surrounds one statement. `inlining`, `loops` and `unwinding` take both, and recurse
through the abstract `Flattener.block`. `flattening.FlatProcess` implements that, so that they need
not import it.

All inlined functions share one namespace, so a local has up to three names. If a process and its
helper both have a local `n`, that of the helper is:

    n            as the user wrote it       `Slot.name`
    n_2          in the generated code      the key in `slots`, `sources` and `annotations`
    call1__n     as a field of a frame      `Slot.attribute`; 1 is the depth of the call

A name in the generated code is unique in the process, and hides no global that inlined code reads.
"""

from __future__ import annotations

import ast
import itertools
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Final, Literal, NamedTuple, cast

from modelcheck.lang.processes import Cancelled, Site, Slot
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.calls import Callee, CallResolver
from modelcheck.loader.syntax.processes.exceptions import (
    Clause,
    Error,
    Exceptions,
    TryBlock,
    named_classes,
)
from modelcheck.loader.syntax.processes.generators import Function, free_names, has_yield
from modelcheck.loader.syntax.processes.hoisting import Hoister
from modelcheck.loader.syntax.traversal import bound_names, walk
from modelcheck.source.frozen import frozen

STOPS_IF_CANCELLED: Final = TryBlock((Clause((Cancelled,), handles=True),))
"""The block around the body of a process."""


class ManagedBlock(NamedTuple):
    """A `with` over a `@contextmanager`; `flatten` takes the value and the scope of its `yield`."""

    node: ast.With
    flatten: Callable[[ast.expr | None, Scope], list[ast.stmt]]


class UnsavedVariable(NamedTuple):
    """A variable of the call at `depth` that was replaced by its value, and so is in no frame."""

    name: str
    depth: int


@frozen
class Scope:
    """The calls and the `try`s around a statement."""

    callers: tuple[Callee, ...]
    """The stack of inlined functions: first the process, last the one that has the statement."""
    chain: tuple[Site, ...]
    """The `yield from`s that lead here. An inlined plain call adds none."""
    blocks: tuple[TryBlock, ...]
    """The enclosing `try`s, outermost first, including those of the callers."""
    body: Sequence[ast.stmt] = ()
    """The body of the innermost function."""
    handled: str | None = None
    """The local for the exception that a bare `raise` raises."""
    managed: ManagedBlock | None = None
    """In a `@contextmanager`, what runs in place of its `yield`."""
    kept: Literal["loop", "try"] | None = None
    """`None` outside kept statements, "try" within a kept `try` or `with`, and otherwise "loop".

    Within a kept `try` or `with`, a `raise` must stay a real one, which that statement can catch.
    """
    loops: tuple[Slot, ...] = ()
    """The positions of the enclosing `for`s."""
    unsaved: tuple[UnsavedVariable, ...] = ()
    """Those of the enclosing functions."""

    def hides(self, slot: Slot) -> bool:
        """Return whether an inner variable, which a frame may lack, has the name of `slot`."""
        if slot.loop:
            innermost = {loop.name: loop for loop in self.loops}.get(slot.name, slot)
            return (innermost.loop, innermost.depth) != (slot.loop, slot.depth)
        return any(name == slot.name and 0 < slot.depth < depth for name, depth in self.unsaved)


class Flattener(ABC):
    """The tables of the process `name`, which grow while it is flattened."""

    def __init__(self, exceptions: Exceptions, name: str, unassigned: Collection[str] = ()) -> None:
        self.unassigned = unassigned
        """The locals, as the user names them, whose reads may raise `UnboundLocalError`."""
        self.exceptions, self.objects, self.program = (
            exceptions,
            exceptions.objects,
            exceptions.program,
        )
        self.cls, self.name, self.module = self.objects.cls, name, self.program.current
        owner, definition = self.cls.processes[name]
        self.function = Function(cast("ast.FunctionDef", definition), owner.module, owner)
        self.line = definition.lineno if owner.module is self.module else self.cls.node.lineno
        self.scopes: dict[tuple[Site, ...], Scope] = {}
        """The scope of each `yield`, by its chain."""
        self.helpers: dict[Function, None] = {}
        """The functions that the expansion depends on, as an ordered set."""
        self.generators: set[ast.FunctionDef] = set()
        """The helpers that a `yield from` calls."""
        self.options = {x.arg for x in generators.decorator_call(definition, owner.module).keywords}
        self.labels: dict[str, None] = {}
        self.texts: dict[str, str] = {}
        """The parameters that are known strings, which can be labels."""
        self.slots: dict[str, Slot] = {}
        """The variables that a frame may save, by their unique names."""
        self.stable_names: dict[str, str] = {}
        """For each local that the user wrote, a name that is the same in every flattening.

        `unassigned` has these names. Locals of different helpers may share one.
        """
        self.annotations: dict[str, ast.expr] = {}
        """The types that the user gave to locals."""
        self.bounds: dict[str, ast.expr] = {}
        """The types that are generated for the state and the targets of loops."""
        self.decisions: list[object] = []
        """The answers of the analyses. A subclass that gets others needs its own expansion."""
        self.sources = defaultdict[str, list[ast.expr]](list)
        """The values and annotations of each local, from which its class is guessed."""
        self.nested: dict[str, Function] = {}
        """The nested functions, by their unique names."""
        self.nonlocals: set[str] = set()
        """The locals that a call of one of those may assign."""
        self.empty_dicts: list[str] = []
        """The `**` parameters that are always empty, so that a step need not read them."""
        self.resolver = CallResolver(self.objects, self.sources, self.nested)
        self._taken = {"self", *self._global_names()}
        self.single_stores: set[str] = set()
        """The locals that are bound in only one place."""
        self.flattened: dict[tuple[ast.stmt, str | None], list[ast.stmt]] = {}
        """The results of `block`, by statement and `Scope.kept`."""
        self.calls = 0
        """The number of calls that have been inlined."""
        self.parameters = {
            x.arg: self.local(x.arg) for x in generators.parameters(self.function.node)
        }
        self.identifier = next(iter(self.parameters.values()), None)

    @abstractmethod
    def block(self, block: Sequence[ast.stmt], scope: Scope) -> list[ast.stmt]:
        """Return flattened statements, without changing those of `block`."""

    def _global_names(self) -> Iterator[str]:
        """Yield the globals that inlined code may read, which no local may hide."""
        has_raise = any(isinstance(node, ast.Raise) for _, node in self.objects.code)
        for function, home, _ in itertools.chain.from_iterable(self.objects.functions.values()):
            if home is self.module and (has_raise or has_yield(function)):
                used = {name.id for statement in function.body for name in free_names(statement)}
                own = (*generators.assigned_names(function), *bound_names(walk(function.args)))
                yield from used.difference(own)
                defaults = filter(None, (*function.args.defaults, *function.args.kw_defaults))
                outside = (*function.decorator_list, *defaults)
                yield from (name.id for part in outside for name in free_names(part))

    def local(self, name: str) -> str:
        """Reserve and return `name`, or a numbered form of it if it is taken."""
        unique = self.module.fresh(name) if name in self._taken else name
        self._taken.add(unique)
        self.module.names.add(unique)
        self.sources[unique] = []
        return unique

    def unique(self, name: str, function: Function) -> str:
        """Return a name for a local of `function` that nothing else in the process has."""
        if function.module is not self.module:  # it could hide any name that generated code reads
            self._taken.add(name)
            self.module.names.add(name)
        return self.local(name)

    def declare(self, name: str, scope: Scope) -> str:
        """Return the unique name of a local of the innermost caller, which frames may save."""
        unique, depth = self.unique(name, scope.callers[-1].function), len(scope.chain)
        self.stable_names[unique] = name
        self.slots[unique] = Slot(f"call{depth}__{name}" if depth else name, name, depth)
        if scope.managed:  # its frame is not in the chain of `yield from`s
            self.slots[unique] = Slot(f"temp{len(self.slots)}__{name}", name, 0, "temporary")
            self.stable_names[unique] = f"{scope.callers[-1].function.node.name}.{name}"
        return unique

    def temporary(self, *sources: ast.expr) -> str:
        """Declare a generated local that frames may save, for one of the values `sources`."""
        name = self.module.fresh(f"_temp{len(self.slots)}")
        self.slots[name] = Slot(f"temp{len(self.slots)}__value", "value", 0, "temporary")
        self.sources[name] = [*sources]
        return name

    def with_captured(self, names: Iterable[str]) -> set[str]:
        """Return `names`, and all that the nested functions among them can read or assign."""
        found = [*names]
        for name in found:  # grows during iteration
            if name in self.nested:
                node = self.nested[name].node
                used = {use.id for use in free_names(node)} | generators.nonlocal_names(node)
                found += used.difference(found)
        return {*found}

    def functions_used(self, code: ast.AST) -> list[ast.FunctionDef]:
        """Return the nested functions that some code may run."""
        names = self.with_captured(name.id for name in free_names(code)) if self.nested else ()
        return [function.node for name, function in self.nested.items() if name in names]

    def is_fixed(self, path: ast.expr) -> bool:
        """Return `Objects.is_fixed(path)`, and record that the expansion depends on it."""
        self.decisions.append(is_fixed := self.objects.is_fixed(path))
        return is_fixed

    def hoister(self, line: int, assigned: Collection[str], scope: Scope) -> Hoister:
        """Return a new `Hoister` for a statement that may change the locals `assigned`."""
        return Hoister(
            self.objects,
            line,
            {*assigned, *self.nonlocals},
            self.temporary,
            self.is_fixed,
            lambda call: self.raising_callee(call, scope) is not None,
            lambda value: not scope.kept and bool(self._to_catch(value, scope)),
            self._may_be_unassigned,
        )

    def _may_be_unassigned(self, name: str) -> bool:
        return self.stable_names.get(name) in self.unassigned

    def evaluate(self, message: ast.expr, hoister: Hoister) -> ast.expr:
        """Return `hoister.evaluate(message)`, after a read of each global that may not exist."""
        rest = hoister.evaluate(message)
        for name in free_names(rest):
            is_local = name.id == "self" or name.id in self.slots or name.id in self.sources
            if not is_local and self.program.resolve(name, self.module) is None:
                hoister.save(name)
        return rest

    def raising_callee(self, call: ast.Call, scope: Scope) -> Callee | None:
        """Return the callee of a plain call that is inlined.

        That is a nested function, or one with a `raise` that a handler may catch.
        """
        is_nested = isinstance(call.func, ast.Name) and call.func.id in self.nested
        if scope.kept or not (scope.blocks or is_nested):
            return None
        callee = self.resolver.plain(call, scope.callers[-1])
        if callee is None or any(caller.function == callee.function for caller in scope.callers):
            return None
        node, home, _ = callee.function
        is_inlined = is_nested or self.exceptions.raises_caught([node], home, scope.blocks)
        return callee if is_inlined else None

    def _to_catch(self, code: ast.AST, scope: Scope) -> tuple[Error, ...]:
        """Return the classes that `code` may raise and a real `try` around it must catch."""
        if functions := self.functions_used(code):  # the analysis knows only their written names
            code = ast.Module([code, *functions], [])  # pyright: ignore[reportArgumentType]  # pyrefly: ignore[bad-argument-type]
        names = generators.read_names(code) & self.slots.keys() if self.unassigned else ()
        # A variable that only shares the name counts too, as in the frames of saved traces.
        unbound = [
            UnboundLocalError
            for name in names
            if self._may_be_unassigned(name) or self.slots[name].name in self.unassigned
        ]
        return self.exceptions.to_catch(code, scope.blocks, unbound)

    def protect(self, node: ast.stmt, code: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
        """Return the `code` of a statement, in a real `try` if a handler may be needed."""
        if scope.kept or not scope.blocks:
            return code
        if any(x and x.operation == "throw" for x in map(generators.handle_call, walk(node))):
            return code  # what leaves the other process is an evaluation error
        errors = self._to_catch(ast.Module(code, []), scope)
        self.decisions.append([error.__name__ for error in errors])
        if errors and any(block.raises_again for block in scope.blocks):
            classes = {error.__name__ for error in (*errors, *named_classes(scope.blocks))}
            for statement in code:  # `protect_guards` adds a test for a class that joins two
                vars(statement)["handled_classes"] = tuple(sorted(classes))
        return [flat.Protected(node.lineno, code, errors)] if errors else code
