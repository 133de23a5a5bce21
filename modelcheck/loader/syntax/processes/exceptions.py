"""Exception analysis: the class of a `raise`, what code may raise, and what a handler catches.

The handlers of a process are edges of its graph, so they must be chosen before anything runs.
`unwinding` asks for the classes of each `raise` and `except`, and `Flattener.protect` asks
`to_catch` which classes a real `try` around a statement must turn into jumps.

The user's exception classes do not exist yet. Each is represented by a *stand-in*, an empty class
with the same bases, so that `issubclass` decides as it will at run time. What we take a name to
mean is recorded in `assumed`, which the loader checks once the file has run.

What code may raise is the union of what its syntax suggests (`_effects`) and what its callees may
raise (`_closure`). The call graph goes by name: `a.put()` may call every function named `put`. Each
name is visited once, so the closure ends. For example, `self.table[0]` may raise `KeyError` or
`IndexError`. Within `try: ... except LookupError:`, `to_catch` returns `(LookupError,)`; within
`except ValueError:` it returns nothing, and the statement needs no real `try`.

A class too many costs a handler that is never reached. An exception that the analysis misses is
caught by nothing, and so is reported as an evaluation error.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from pkgutil import resolve_name
from types import new_class
from typing import Final, NamedTuple, NoReturn, TypeAlias

from modelcheck.ir.collection_methods import SAFE_METHODS
from modelcheck.lang.intrinsics import Failure
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes.generators import Class
from modelcheck.loader.syntax.processes.objects import COLLECTION_METHODS, CONSTRUCTORS, Objects
from modelcheck.loader.syntax.processes.program import Definition
from modelcheck.loader.syntax.processes.templates import SourceModule
from modelcheck.loader.syntax.traversal import (
    all_names,
    attribute_chain,
    bound_names,
    has_starred,
    is_name,
    of_type,
    unqualified_name,
    walk,
)

Error: TypeAlias = type[BaseException]

_SAFE_FUNCTIONS: Final = frozenset(
    {"abs", "all", "any", "bool", "dict", "enumerate", "frozenset", "isinstance", "len", "list"}
    | {"print", "range", "reversed", "set", "sorted", "str", "sum", "super", "tuple", "type"}
    | {"Counter", "copy", "deepcopy", "deque", "expect_method", "oneof", "require"}
    | {"iteration_keys"}
)
_SAFE_METHODS: Final = SAFE_METHODS.union(
    {"setdefault", "update"}, {"_replace", "at", "restart", "stop", "throw"}
)
_READERS: Final = _SAFE_FUNCTIONS.union(
    {"max", "min"}, {"at", "count", "get", "index", "items", "keys", "values"}
)
"""The library's functions and methods that assign nothing."""
_DIVISIONS: Final = (ast.Div, ast.FloorDiv, ast.Mod, ast.Pow)
_TRACEBACK_WORDS: Final = frozenset(
    {"__cause__", "__context__", "__traceback__", "exc_info", "exception", "format_exc"}
)
_CALLBACKS: Final = "<callbacks>"
"""In the call graph, all functions that are passed as values."""


_MAX_STARRED: Final = 6
"""No exception of the standard library treats a longer list of arguments specially."""


class _Opaque:
    """An argument that a constructor can only store."""

    def _refuse(self, *_arguments: object) -> NoReturn:
        raise TypeError

    __bool__ = __eq__ = __getattribute__ = __hash__ = __repr__ = _refuse


class _LibraryError(Exception):
    """Stands for any `Exception` that the user has not defined."""


class _UnknownError(Exception):
    """Stands for any exception."""


class _OperandError(TypeError):
    """An operand of the wrong type, which nearly every statement could have."""


class Clause(NamedTuple):
    """An `except` clause. One that only cleans up and raises again does not `handle` anything."""

    classes: tuple[Error, ...]
    handles: bool


class TryBlock(NamedTuple):
    """What a `try` catches.

    `nested` has the classes of the clauses inside its handlers. `catches_operand_errors` says
    whether the `TypeError` of a wrong operand counts; `unwinding` sets it if a clause names that
    class or the `try` has no `yield`. `raises_again` says whether a handler may pass its exception
    on to clauses that distinguish more classes.
    """

    clauses: tuple[Clause, ...]
    nested: tuple[Error, ...] = ()
    catches_operand_errors: bool = False
    raises_again: bool = False


def is_caught(error: Error, blocks: Sequence[TryBlock]) -> bool:
    """Return whether one of the enclosing blocks handles `error`."""
    return any(
        next((x.handles for x in block.clauses if issubclass(error, x.classes)), False)
        for block in blocks
    )


def named_classes(blocks: Sequence[TryBlock]) -> list[Error]:
    """Return the classes in the clauses of the blocks, and in those within their handlers."""
    named = [x for block in blocks[::-1] for clause in block.clauses for x in clause.classes]
    return named + [error for block in blocks for error in block.nested]


def _matching_clauses(error: Error, blocks: Sequence[TryBlock]) -> list[int]:
    """Return the index of the first matching clause of each block, innermost first.

    A class never sorts after one of its bases, since it matches whatever they do.
    """
    indexes: list[int] = []
    for block in reversed(blocks):
        matches = (n for n, clause in enumerate(block.clauses) if issubclass(error, clause.classes))
        indexes.append(next(matches, len(block.clauses)))
    return indexes


def _joins_unrelated(error: Error, classes: Sequence[Error]) -> bool:
    """Return whether `error` has ancestors among `classes` for which no single one can stand."""
    bases = [base for base in error.__mro__ if base in classes]
    return any(not issubclass(bases[0], base) for base in bases)


def only_cleans_up(handler: ast.ExceptHandler) -> bool:
    """Return whether a bare `raise` at its end is the only way out of a handler."""
    raises = of_type(walk(handler), ast.Raise)
    has_other_exit = any(statement.exc for statement in raises) or any(generators.escapes(handler))
    return handler.body[-1] in raises and not has_other_exit


class _Effects(NamedTuple):
    """The classes that code raises with and without `raise`, and the names that it may call."""

    explicit: set[Error]
    implicit: set[Error]
    callees: set[str]


class Exceptions:
    """The exception classes of one spec, and a call graph by name."""

    def __init__(self, objects: Objects) -> None:
        self.objects, self.program = objects, objects.program
        self._stand_ins: dict[Class, Error | None] = {}
        self._definitions: dict[Error, Class] = {}
        self._by_name: dict[str, _Effects] = {}
        self.assumed: dict[tuple[str, str], tuple[Error, ...]] = {}
        """The classes of each global or thrown call, by file and text. The loader checks them."""

    # --- Classes.

    def resolve(self, node: ast.expr, module: SourceModule) -> Error | None:
        """Return the class of `C` or `C(...)`, if `C` is certainly an exception class."""
        if isinstance(node, ast.Call):
            error = self.resolve(node.func, module) if type(node.func) is not ast.Call else None
            # `OSError(errno, text)` and a `__new__` may create an instance of a subclass.
            has_errno = len(node.args) > 1 or has_starred(node.args)
            owners = self._definitions[error].mro if error in self._definitions else ()
            is_factory = any("__new__" in owner.members for owner in owners)
            return None if is_factory or (error is OSError and has_errno) else error
        if error := self._named_class(node, module):
            self._assume(node, module, (error,))
        return error

    def _assume(
        self, node: ast.AST | None, module: SourceModule, classes: tuple[Error, ...]
    ) -> None:
        """Record the classes that a global is taken to mean, for the loader to check."""
        if isinstance(node, ast.Name):
            self.assumed[str(module.path), node.id] = classes
        elif isinstance(node, ast.Attribute):
            owner = self.program.resolve(node.value, module)
            if file := getattr(owner, "file", None):
                self.assumed[str(file), node.attr] = classes

    def _named_class(self, node: ast.expr, module: SourceModule) -> Error | None:
        if isinstance(name := self.program.resolve(node, module), str):
            with suppress(ImportError, AttributeError, ValueError):
                cls = resolve_name(":".join(name.rsplit(".", 1)))
                return cls if isinstance(cls, type) and issubclass(cls, BaseException) else None
        definition = self.program.find_class(node, module)
        return None if definition is None else self._stand_in(definition)

    def _stand_in(self, cls: Class) -> Error | None:
        """Return the stand-in for a user's class, or `None` unless all its bases are exceptions."""
        if cls not in self._stand_ins:
            self._stand_ins[cls] = None
            bases = [self.resolve(base, cls.module) for base in cls.node.bases]
            if bases and all(bases):
                with suppress(TypeError):  # executing the file reports it
                    error = new_class(cls.node.name, tuple(bases))
                    self._stand_ins[cls], self._definitions[error] = error, cls
        return self._stand_ins[cls]

    def caught_by(self, node: ast.expr | None, module: SourceModule) -> tuple[Error, ...] | None:
        """Return the classes of `except node:`, or `None` if only running the code would tell."""
        match node, node and self.program.resolve(node, module):
            case None, _:
                return (BaseException,)
            case _, Definition(home, ast.Tuple(parts)):
                pass
            case ast.Name(name), None if parts := _tuple_parts(name, module.tree):
                home = module
            case ast.Tuple(items), _:
                found = [self.caught_by(item, module) for item in items]
                if None in found:
                    return None
                return tuple(error for classes in found for error in classes or ())
            case ast.Name() | ast.Attribute() as name, _:
                return (error := self.resolve(name, module)) and (error,)
            case _:
                return None
        if (members := self.caught_by(ast.Tuple(parts), home)) is not None:
            self._assume(node, module, members)
        return members

    def reference(self, error: Error) -> str:
        """Return the template that names a class in the current module."""
        cls = self._definitions.get(error)
        return self.program.reference(error.__name__, cls.module if cls else error.__module__)

    def has_constructor(self, error: Error) -> bool:
        """Return whether creating an instance runs the user's code, which must not be skipped."""
        owners = self._definitions[error].mro if error in self._definitions else ()
        return any(
            owner.node.decorator_list or owner.node.keywords or owner.members.keys() & CONSTRUCTORS
            for owner in owners
        )

    def accepts(self, error: Error, arguments: Sequence[ast.expr]) -> bool:
        """Return whether the library's constructor of a class takes these positional arguments.

        It is tried, with a value that allows no operation in place of each that is not a literal.
        """
        values = [arg.value if isinstance(arg, ast.Constant) else _Opaque() for arg in arguments]
        trials = [values]
        if has_starred(arguments):
            trials = [[_Opaque()] * count for count in range(_MAX_STARRED)]
        try:
            return all(isinstance(error(*trial), error) for trial in trials)
        except Exception:  # noqa: BLE001  # a constructor may raise anything
            return False

    # --- What code may raise.

    def raises_caught(
        self, code: Sequence[ast.AST], module: SourceModule, blocks: Sequence[TryBlock]
    ) -> bool:
        """Return whether a handler may catch a `raise` in some code or in its callees."""
        explicit = self._closure(self._effects((module, node) for node in code)).explicit
        return any(is_caught(error, blocks) for error in explicit)

    def may_raise(self, node: ast.AST, error: Error) -> bool:
        """Return whether some code or its callees are known to raise `error` or a subclass."""
        effects = self._closure(self._effects([(self.program.current, node)]))
        return any(issubclass(raised, error) for raised in effects.explicit | effects.implicit)

    def assigns_nothing(self, code: Sequence[ast.AST]) -> bool:
        """Return whether some code and its callees have no assignment and no call that may mutate.

        This misses a read of a `defaultdict`, and forms that do not compile, such as `key=xs.pop`.
        """
        callees = self._closure(self._effects((self.program.current, x) for x in code)).callees
        called = [function for name in callees for _, function in self._functions(name)]
        known = _READERS | (self.objects.functions.keys() - COLLECTION_METHODS)
        for node in walk(*code, *called):
            match node:
                case ast.Call(function) if unqualified_name(function) not in known:
                    return False
                case ast.Attribute(ctx=ast.Store()) | ast.Subscript(ctx=ast.Store()):
                    return False
                case ast.AugAssign() | ast.Delete() | ast.Global() | ast.Nonlocal():
                    return False
                case _:
                    pass
        return True

    def check_is_self_contained(self, code: Sequence[ast.stmt | ast.ExceptHandler]) -> None:
        """Raise `SpecError` (MC380) if cleanup code could ask CPython for the current exception.

        After a jump there is none, so only the bare `raise` of a handler itself is supported.
        """
        current = self.program.current
        for node in code:
            callees = self._closure(self._effects([(current, node)])).callees
            called = [function for name in sorted(callees) for function in self._functions(name)]
            for module, body in [(current, node), *called]:
                if type(body) is ast.ExceptHandler:
                    continue
                for again in generators.bare_raises(body):
                    problem = (
                        "in a process, a bare `raise` must be in an `except` of its own function"
                    )
                    module.reject(again, problem, "move it there, or raise the name after `as`")
        for module, word in self._traceback_uses:
            problem = f"a process does not keep the `{unqualified_name(word)}` of an exception"
            module.reject(word, problem, "catch it with `as`, and pass a cause as an argument")

    @cached_property
    def _traceback_uses(self) -> list[tuple[SourceModule, ast.expr]]:
        return [
            (module, node)
            for module, node in self.objects.code
            if isinstance(node, ast.Name | ast.Attribute)
            and (name := unqualified_name(node)) in _TRACEBACK_WORDS
            and (
                name.startswith("__")
                or self.program.resolve(node, module) in (f"sys.{name}", f"traceback.{name}")
            )
        ]

    def _functions(self, name: str) -> list[tuple[SourceModule, ast.stmt]]:
        return [(x.module, x.node) for x in self.objects.functions.get(name, ())]

    def to_catch(
        self, node: ast.AST, blocks: Sequence[TryBlock], also: Iterable[Error]
    ) -> tuple[Error, ...]:
        """Return the classes that a real `try` around code must distinguish, subclasses first.

        Each becomes an `except` that jumps to one handler, so it must stand for exceptions that the
        enclosing `blocks` treat alike. The candidates are therefore the classes that the clauses
        name. Each exception that the code may raise, or that is in `also`, selects the first
        candidate that covers it, provided that some block handles it.
        """
        if not any(clause.handles for block in blocks for clause in block.clauses):
            return ()
        effects = self._closure(self._effects([(self.program.current, node)]))
        raised = effects.explicit.union(effects.implicit, also)
        if not any(block.catches_operand_errors for block in blocks):
            raised.discard(_OperandError)
        named = named_classes(blocks)
        if _UnknownError in raised:
            raised.update(cls for cls in self._mentioned_classes if _joins_unrelated(cls, named))
        # No named class may stand for one with two bases. `BaseException` would catch Ctrl-C.
        for error in sorted(raised, key=lambda cls: cls.__name__):
            has_several_bases = any(len(cls.__bases__) > 1 for cls in error.__mro__)
            if not issubclass(error, Exception) or has_several_bases:
                named.append(error)
        # An exception of unknown class may be any candidate; one from a library may be any
        # `Exception` among them that the user has not defined.
        classes = [*dict.fromkeys(Exception if cls is BaseException else cls for cls in named)]
        if _UnknownError in raised:
            raised.update(classes)
        if _LibraryError in raised:
            raised.update(
                x for x in classes if issubclass(x, Exception) and x not in self._definitions
            )
        caught = [x for x in raised if is_caught(x, blocks) and issubclass(x, tuple(classes))]
        classes.sort(key=lambda cls: -len(cls.__mro__))
        if not raised.isdisjoint((_UnknownError, _LibraryError)):
            # An unseen class may derive from any two, and takes the first clause that matches.
            classes.sort(key=lambda cls: _matching_clauses(cls, blocks))
        needed = tuple(next(cls for cls in classes if issubclass(error, cls)) for error in caught)
        # A subclass is listed even if it is not expected, lest it take its base's handler.
        return tuple(cls for cls in classes if issubclass(cls, needed))

    @cached_property
    def _mentioned_classes(self) -> set[Error]:
        """The exception classes that any code names."""
        names = {(module, attribute_chain(node)): node for module, node in self.objects.code}
        found = (
            self.resolve(node, module)
            for (module, chain), node in names.items()
            if chain and isinstance(node, ast.expr)
        )
        return {error for error in found if error}

    def _closure(self, effects: _Effects) -> _Effects:
        """Add the effects of all direct and indirect callees to `effects`, and return it."""
        names = [*effects.callees, *self._operators]
        for name in names:  # grows during iteration
            if name not in self._by_name:
                self._by_name[name] = self._effects(self._bodies(name))
            explicit, implicit, callees = self._by_name[name]
            effects.explicit.update(explicit)
            effects.implicit.update(implicit)
            names += callees.difference(names)
        effects.callees.update(names)
        return effects

    @cached_property
    def _operators(self) -> set[str]:
        """The special methods, which any statement may call."""
        special = {x for x in self.objects.functions if x.startswith("__") and x.endswith("__")}
        return special - {*CONSTRUCTORS, "__enter__", "__exit__"}

    def _bodies(self, name: str) -> Iterator[tuple[SourceModule, ast.AST]]:
        """Yield the code that a name of the call graph stands for."""
        objects = self.objects
        for module, node in self._functions(name):
            if not generators.process_decorator(node, module):
                yield module, node
        for module, node in objects.code if name == _CALLBACKS else ():
            is_function = type(node) is ast.Lambda or unqualified_name(node) in objects.functions
            if is_function and getattr(objects.parents[node], "func", None) is not node:
                yield module, node

    def _effects(self, code: Iterable[tuple[SourceModule, ast.AST]]) -> _Effects:
        """Return what some code raises and calls itself, without looking into its callees."""
        explicit, implicit, callees = effects = _Effects(set(), set(), set())
        for module, root in code:
            for node in _evaluated_nodes(root):
                found = self.objects.functions.get(name := unqualified_name(node), ())
                # `table.get(key)` does not run the generator of a queue.
                if not all(generators.returns_steps(function.node) for function in found):
                    callees.add(name)
                match node:
                    case ast.Raise(ast.expr() as value, cause):
                        if cause:
                            implicit.add(_OperandError)
                        explicit.add(self.resolve(value, module) or _UnknownError)
                    case ast.YieldFrom(ast.Call(callee)):
                        callees.add(unqualified_name(callee))
                    case ast.Assert():
                        implicit.add(AssertionError)
                    case ast.Subscript():
                        implicit.update((KeyError, IndexError, _OperandError))
                    case ast.BinOp(_, operator, right) | ast.AugAssign(_, operator, right):
                        is_nonzero = isinstance(right, ast.Constant) and right.value
                        if isinstance(operator, _DIVISIONS) and not is_nonzero:
                            implicit.add(ZeroDivisionError)
                    case ast.LShift() | ast.RShift() | ast.FormattedValue(format_spec=ast.expr()):
                        implicit.update((ValueError, _OperandError))
                    case ast.operator() | ast.Lt() | ast.LtE() | ast.Gt() | ast.GtE() | ast.USub():
                        implicit.add(_OperandError)
                    case ast.Tuple(ctx=ast.Store()) | ast.List(ctx=ast.Store()):
                        implicit.update((ValueError, _OperandError))
                    case ast.For() | ast.comprehension():  # a dict may change its size
                        implicit.update((RuntimeError, _OperandError))
                    case ast.Attribute(value) if not is_name(value, "self"):
                        if not (
                            self.program.resolve(value, module) or self.objects.is_fixed(value)
                        ):
                            implicit.add(AttributeError)
                    case ast.With():
                        callees.update(("__enter__", "__exit__"))
                    case ast.Call():
                        self._add_call(node, module, effects)
                    case _:
                        pass
        return effects

    def _add_call(self, call: ast.Call, module: SourceModule, effects: _Effects) -> None:
        """Add the effects of a call. An unknown callee may raise, and may call any callback."""
        _, implicit, callees = effects
        name = unqualified_name(call.func)
        implicit.add(_OperandError)
        match self.program.resolve(call.func, module):
            case "dataclasses.replace":
                callees.update(CONSTRUCTORS)
            case "builtins.next":
                if len(call.args) <= 1:  # no default
                    implicit.add(StopIteration)
            case "modelcheck.lang.fail":
                implicit.add(Failure)
            case str(full) if full.rpartition(".")[2] in _SAFE_FUNCTIONS or self.resolve(
                call, module
            ):
                pass
            case str(full) if full.startswith("builtins."):
                implicit.update((ValueError, ZeroDivisionError, AttributeError))
            case Definition(home, ast.FunctionDef(defined)) if home in self.program.modules:
                callees.add(defined)
            case Definition(home, ast.ClassDef() as node) if home in self.program.modules:
                cls = self.program.class_of(node, home)
                callees.update(x for owner in cls.mro for x in CONSTRUCTORS if x in owner.members)
                if cls.is_enum:
                    implicit.add(ValueError)
            case None if name in _SAFE_METHODS:
                pass
            case None if name in COLLECTION_METHODS:
                implicit.update((KeyError, IndexError, ValueError))
            case None if name in self.objects.functions:
                pass
            case _:
                implicit.add(_LibraryError)
                callees.add(_CALLBACKS)


def _tuple_parts(name: str, tree: ast.Module) -> list[ast.expr]:
    """Return the displays in `name = (...)` and each `name += (...)`, if nothing else binds it."""
    parts: list[ast.expr] = []
    for statement in tree.body:
        match statement:
            case ast.Assign([target], value) | ast.AnnAssign(target, _, value) if not parts:
                pass
            case ast.AugAssign(target, ast.Add(), value) if parts:
                pass
            case _:
                continue
        if is_name(target, name) and isinstance(value, ast.Tuple) and name not in all_names(value):
            parts.append(value)
    return parts if parts and [*bound_names(walk(tree))].count(name) == len(parts) else []


def _evaluated_nodes(root: ast.AST) -> list[ast.AST]:
    """Return the nodes of some code, or of the body of a function, without annotations."""
    parts = root.body if isinstance(root, ast.FunctionDef) else [root]
    nodes = walk(*parts)
    annotations = (node.annotation for node in of_type(nodes, ast.AnnAssign))
    skipped = set(walk(*annotations))
    return [node for node in nodes if node not in skipped]
