"""Find the method that a call on an object runs, and whether any code can replace that object.

Both analyses read the source of the whole program, and ignore the order of its statements.
`expansion` makes one `Objects` for each spec class.

`methods` guesses the class of a receiver from annotations, assigned values and constructor calls.
It does not tell a container from its items: with `locks: dict[Key, Lock]`, the guesses for both
`self.locks` and `self.locks[k]` include `Lock`. The inlined code begins with `expect_method`, which
raises if the guess was wrong. A call through `super()` gets no such check, and neither does one of
the spec's own generators, which are removed from its class.

`is_fixed` decides whether a path names the same object in every step. If so, the steps of `yield
from self.locks[k].acquire()` can evaluate the path again, and the frame saves only `k`. Otherwise
the frame must hold the object itself. Nothing checks this answer at run time, so the analysis
assumes the worst. It goes by attribute name: `self.locks[k]` is fixed if each use of any attribute
called `locks` is a known kind of read, such as `len(self.locks)`, or is in a constructor. One
`self.locks[k] = Lock()` in an action, or any reflection such as `setattr`, makes it false.

It also assumes the worst of the standard library's less common modules. But it reads only the
spec's files, so it does not see an installed package assign an attribute of an argument.
"""

from __future__ import annotations

import ast
from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Final, TypeAlias

from modelcheck.loader.syntax.processes.generators import Class, Function
from modelcheck.loader.syntax.processes.program import Definition, Program
from modelcheck.loader.syntax.processes.templates import SourceModule
from modelcheck.loader.syntax.traversal import (
    all_names,
    child_nodes,
    is_name,
    returned_values,
    unqualified_name,
    walk,
)
from modelcheck.loader.user_modules import is_component_file

Sources: TypeAlias = Mapping[str, Sequence[ast.expr]]
"""The annotations and the assigned values of each local."""
_Seen: TypeAlias = dict[tuple[ast.AST, Class], list[Class]]

COLLECTION_METHODS: Final = frozenset(
    name for cls in (list, set, Counter, deque) for name in dir(cls)
)
CONSTRUCTORS: Final = ("__new__", "__init__", "__post_init__")
_REFLECTION: Final = frozenset({"setattr", "delattr", "getattr", "vars", "__dict__", "__setattr__"})
_LIBRARY_REFLECTION: Final = ("eval", "exec", "methodcaller", "patch")
_HARMLESS_LIBRARIES: Final = frozenset(
    {"bisect", "builtins", "collections", "contextlib", "copy", "dataclasses", "decimal", "enum"}
    | {"fractions", "functools", "heapq", "itertools", "json", "logging", "math", "modelcheck"}
    | {"re", "statistics", "typing"}
)
"""The packages whose functions assign no attribute of an argument."""
_HARMLESS_SPECIALS: Final = frozenset(
    {"__class__", "__doc__", "__members__", "__module__", "__name__", "__qualname__"}
    | {"__enter__", "__exit__", "__eq__", "__hash__", "__lt__", "__repr__", "__str__"}
    | {"__contains__", "__getitem__", "__iter__", "__len__", *CONSTRUCTORS}
)
"""The special attributes that cannot replace a field; constructors have a rule of their own."""
_GETTERS: Final = ("__get__", "__getattr__", "__getattribute__")
_READERS: Final = ("len", "sorted", "list", "tuple", "set", "enumerate", "oneof")


class Objects:
    """The code that can run in the spec `cls`: all of the program, except for other specs."""

    def __init__(self, program: Program, cls: Class) -> None:
        self.program, self.cls = program, cls

    @cached_property
    def code(self) -> list[tuple[SourceModule, ast.AST]]:
        """Every node, with its module."""
        return [
            (module, node)
            for module in dict.fromkeys([*self.program.modules, *(x.module for x in self.cls.mro)])
            for statement in module.tree.body
            if not self._is_other_spec(statement, module)
            for node in walk(statement)
        ]

    def _is_other_spec(self, node: ast.stmt, module: SourceModule) -> bool:
        cls = self.program.class_of(node, module) if isinstance(node, ast.ClassDef) else None
        return cls is not None and bool(cls.processes) and cls not in self.cls.mro

    @cached_property
    def functions(self) -> dict[str, list[Function]]:
        """The functions and methods of each name."""
        functions = defaultdict[str, list[Function]](list)
        for module, node in self.code:
            if isinstance(node, ast.FunctionDef):
                parent = self.parents.get(node)
                is_method = isinstance(parent, ast.ClassDef)
                owner = self.program.class_of(parent, module) if is_method else None
                functions[node.name].append(Function(node, module, owner))
        return dict(functions)

    @cached_property
    def parents(self) -> dict[ast.AST, ast.AST]:
        return {child: node for _, node in self.code for child in child_nodes(node)}

    @cached_property
    def _uses(self) -> defaultdict[str, list[ast.Attribute]]:
        uses = defaultdict[str, list[ast.Attribute]](list)
        for _, node in self.code:
            if isinstance(node, ast.Attribute):
                uses[node.attr].append(node)
        return uses

    # --- Classes.

    def methods(self, receiver: ast.expr, name: str, sources: Sources) -> dict[Function, Class]:
        """Return the methods that `receiver.name` may be, each with the class of the object."""
        if name not in self.functions:
            return {}
        classes = self._classes(receiver, self.program.current, self.cls, sources, {})
        return {method: cls for cls in classes if (method := cls.method(name))}

    def _classes(
        self, node: ast.AST, module: SourceModule, cls: Class, sources: Sources, seen: _Seen
    ) -> list[Class]:
        """Return the classes of a value or an annotation in a method of `cls`, and of its items."""
        if (node, cls) not in seen:
            seen[node, cls] = []  # for a value that depends on itself
            seen[node, cls] = self._guess(node, module, cls, sources, seen)
        return seen[node, cls]

    def _guess(
        self, node: ast.AST, module: SourceModule, cls: Class, sources: Sources, seen: _Seen
    ) -> list[Class]:
        """Compute `_classes`. By default, an expression has the classes of all its parts."""
        parts: Iterable[ast.AST] = ()
        match node, self.program.resolve(node, module):
            case ast.Name("self" | "Self"), _:
                return [cls]
            case ast.Name(name), _ if name in sources:
                parts = sources[name]
            case _, Definition(home, ast.ClassDef() as definition):
                return [self.program.class_of(definition, home)]
            case _, Definition(home, definition):
                return self._classes(definition, home, cls, {}, seen)
            case ast.Attribute(value, name), _:
                owners = self._classes(value, module, cls, sources, seen)
                found = [x for owner in owners for x in self._member_classes(owner, name, seen)]
                return [*dict.fromkeys(found or (owners if name in COLLECTION_METHODS else ()))]
            case ast.Call(callee), _ if made := self.program.find_class(callee, module):
                return [made]
            case ast.Constant(str(text)), _:
                # A string may be a quoted annotation.
                with suppress(SyntaxError, ValueError):
                    parts = [ast.parse(text, mode="eval")] if text[:1].isalpha() else ()
            case ast.BinOp(op=op), _ if not isinstance(op, ast.BitOr):
                pass  # only `A | B` is searched, which keeps the recursion shallow
            case ast.FunctionDef(returns=returns) as function, _:
                parts = filter(None, [returns, *returned_values(function)])
            case _:
                parts = child_nodes(node)
        found = [x for part in parts for x in self._classes(part, module, cls, sources, seen)]
        return [*dict.fromkeys(found)]

    def _member_classes(self, cls: Class, name: str, seen: _Seen) -> list[Class]:
        """Return the classes that the most derived declaration of an attribute names."""
        for owner in cls.mro:
            member = owner.members.get(name)
            stores = (use for use in self._uses[name] if isinstance(use.ctx, ast.Store))
            own = (self.parents[store] for store in stores if owner.node in self.ancestors(store))
            statements = [*filter(None, [member]), *own]
            values = [getattr(statement, "value", statement) for statement in statements]
            annotations = [getattr(statement, "annotation", None) for statement in statements]
            made = self._all_classes(values, owner.module, cls, seen)
            declared = self._all_classes(annotations, owner.module, cls, seen)
            # In `lock: Lock = FairLock()`, the value is the better guess.
            others = [base for base in declared if not any(base in guess.mro for guess in made)]
            if found := made + others:
                return found
        return []

    def _all_classes(
        self, nodes: Iterable[ast.AST | None], module: SourceModule, cls: Class, seen: _Seen
    ) -> list[Class]:
        present = filter(None, nodes)
        return [guess for node in present for guess in self._classes(node, module, cls, {}, seen)]

    def ancestors(self, node: ast.AST) -> Iterator[ast.AST]:
        """Yield the nodes that enclose `node`, innermost first."""
        while node in self.parents:
            yield (node := self.parents[node])

    # --- Replacement.

    def is_assigned(self, name: str) -> bool:
        """Return whether any code, even a constructor, assigns or deletes an attribute `name`."""
        return any(not isinstance(use.ctx, ast.Load) for use in self._uses[name])

    def is_fixed(self, path: ast.expr) -> bool:
        """Return whether a path such as `self.locks[k]` always has one object for given keys."""
        depth = 0
        # Strip the subscripts: `self.grid[i][j]` is the attribute `self.grid` at depth 2.
        while isinstance(path, ast.Subscript) and not isinstance(path.slice, ast.Slice):
            path, depth = path.value, depth + 1
        if not isinstance(path, ast.Attribute):
            return is_name(path, "self") and not depth
        is_property = any(x.node.decorator_list for x in self.functions.get(path.attr, ()))
        uses = self._uses[path.attr]
        if is_name(path.value, "self"):
            uses = [use for use in uses if not self._is_bundled(use)]
            if path.attr in self.cls.processes:
                return True
            is_property = self.cls.method(path.attr) is not None
        elif self._repeats_constructor:  # that of a dataclass has no source
            return False
        if is_property or self._has_reflection or (depth and self._has_hidden_items(path)):
            return False
        return self.is_fixed(path.value) and all(self._keeps(use, depth) for use in uses)

    def _is_bundled(self, use: ast.Attribute) -> bool:
        """Return whether `use` is `self.name` in a bundled class, which no spec derives from."""
        classes = (
            self.program.classes.get(x) for x in self.ancestors(use) if type(x) is ast.ClassDef
        )
        return is_name(use.value, "self") and any(
            cls and is_component_file(cls.module.path) for cls in classes
        )

    @cached_property
    def _has_reflection(self) -> bool:
        """Whether the user's code may read or assign an attribute in a way that we cannot see."""
        uses = (module for module, node in self.code if self._is_reflection(node, module))
        callees = {unqualified_name(x.func) for _, x in self.code if isinstance(x, ast.Call)}
        has_descriptors = "property" in callees or not self.functions.keys().isdisjoint(_GETTERS)
        return has_descriptors or not all(is_component_file(module.path) for module in uses)

    def _is_reflection(self, node: ast.AST, module: SourceModule) -> bool:
        """Return whether `node` names a way to reach an attribute without naming that."""
        if isinstance(node, ast.Call) and self._is_opaque_library(node.func, module):
            arguments = [*node.args, *(keyword.value for keyword in node.keywords)]
            is_in_function = any(isinstance(x, ast.FunctionDef) for x in self.ancestors(node))
            return is_in_function and bool(all_names(*arguments))
        name = node.name if isinstance(node, ast.alias) else unqualified_name(node)
        if isinstance(node, ast.Attribute) and name.startswith("__") and name.endswith("__"):
            has_source = name in self.functions and name not in _REFLECTION
            return not (has_source or name in _HARMLESS_SPECIALS)
        if name in _LIBRARY_REFLECTION:  # a spec may have a `patch` or an `exec` of its own
            return isinstance(node, ast.alias) or isinstance(
                self.program.resolve(node, module), str
            )
        return name in _REFLECTION

    def _is_opaque_library(self, callee: ast.expr, module: SourceModule) -> bool:
        """Return whether `callee` belongs to, or was made by, a library that may do anything."""
        match self.program.resolve(callee, module), callee:
            case str(name), _:
                return name.partition(".")[0] not in _HARMLESS_LIBRARIES
            case Definition(home, ast.Call(ast.Name() | ast.Attribute() as maker)), _:
                is_library = isinstance(self.program.resolve(maker, home), str)
                return is_library and self._is_opaque_library(maker, home)
            case None, ast.Attribute(inner) | ast.Call(inner):
                return self._is_opaque_library(inner, module)
            case _:
                return False

    @cached_property
    def _repeats_constructor(self) -> bool:
        """Whether some code may call `__init__` on an object that exists already."""
        for use in self._uses["__init__"]:
            scopes = (x for x in self.ancestors(use) if isinstance(x, ast.FunctionDef | ast.Lambda))
            is_in_constructor = getattr(next(scopes, None), "name", "") in CONSTRUCTORS
            match self.parents[use]:
                case ast.Call(ast.Attribute(ast.Call(ast.Name("super")))) if is_in_constructor:
                    pass
                case ast.Call(ast.Attribute(ast.Name(base)), [ast.Name("self"), *_]) if (
                    is_in_constructor and base[0].isupper()
                ):
                    pass
                case _:
                    return True
        return False

    def _has_hidden_items(self, container: ast.Attribute) -> bool:
        """Return whether code may reach the items of a container without naming the attribute."""
        patterns = [node for _, node in self.code if isinstance(node, ast.MatchClass)]
        if "__getitem__" in self.functions or any(container.attr in x.kwd_attrs for x in patterns):
            return True
        has_tuples = any(unqualified_name(node).lower() == "namedtuple" for _, node in self.code)
        return not is_name(container.value, "self") and (has_tuples or bool(patterns))

    def _keeps(self, use: ast.Attribute, depth: int) -> bool:
        """Return whether a use leaves the attribute as it is, and its items down to `depth`.

        It climbs from the use through the subscripts around it. A read that hands out items, such
        as `.values()`, is safe only at the last level: above that, the items are containers that
        the reader could change. Any other use is safe only in a constructor.
        """
        node: ast.Attribute | ast.Subscript = use
        while isinstance(node.ctx, ast.Load):
            match self.parents[node]:
                case _ if not depth:
                    return True
                case ast.Subscript(value, key) as item if (
                    value is node and type(key) is not ast.Slice
                ):
                    node, depth = item, depth - 1
                case ast.Compare() | ast.Call(ast.Name("len")) | ast.Attribute(attr="keys"):
                    return True
                case (
                    ast.For() | ast.comprehension() | ast.Attribute(attr="values" | "items" | "get")
                ):
                    return depth == 1
                case ast.Call(ast.Name(name)) if name in _READERS:
                    return depth == 1
                case _:
                    break
        return is_name(use.value, "self") and self._is_in_constructor(use)

    def _is_in_constructor(self, node: ast.AST) -> bool:
        """Return whether `node` is in a constructor or an `@init` that no other method calls."""
        scopes = (x for x in self.ancestors(node) if isinstance(x, ast.FunctionDef | ast.Lambda))
        if not isinstance(scope := next(scopes, None), ast.FunctionDef):
            return False
        is_init = "init" in map(unqualified_name, scope.decorator_list)
        if scope.name not in CONSTRUCTORS and not is_init:
            return False
        # A step could call it again, as a crash that resets the state does.
        return all(
            any(getattr(outer, "name", None) == scope.name for outer in self.ancestors(use))
            for use in self._uses[scope.name]
        )
