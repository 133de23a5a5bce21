"""Check statically that a module is hermetic: its source determines its definitions.

    QUORUM: Final = N // 2 + 1                       it does
    LIMIT: Final = int(os.environ["LIMIT"])          it does not

What runs when the file is read may be made of literals, of names of this file and of its local
modules, of operators, and of calls that give the same for the same: words of the language, types,
and functions such as `len`.  Whatever else stands there may depend on the machine, the time, other
files or packages, and is not looked into.  Bodies do not run then, and in the language they read
nothing that the file does not define; types that they write out are looked at.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from typing import Final

from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.loader.user_modules import is_library
from modelcheck.frontend.syntax.forward_references import normalise_annotations
from modelcheck.frontend.syntax.parser import parse
from modelcheck.frontend.syntax.traversal import walk

ALLOWED_PACKAGES: Final = frozenset({"annotated_types"})
"""The packages whose names may be used; which release is installed is not in any text."""

_MODULES: Final = ALLOWED_PACKAGES | {
    "__future__",
    "collections",
    "collections.abc",
    "enum",
    "modelcheck",
    "modelcheck.lang",
    "typing",
}
_TYPES: Final = frozenset({"bool", "dict", "frozenset", "int", "list", "object", "set", "tuple"})
_FUNCTIONS: Final = frozenset(
    {"abs", "all", "any", "divmod", "len", "max", "min", "pow", "range", "sorted", "sum", "tuple"}
)
_DECORATORS: Final = frozenset({"classmethod", "property", "staticmethod"})
_METHODS: Final = frozenset({"items", "keys", "values"})

_PURE_NODES: Final = (
    *(ast.Constant, ast.Tuple, ast.List, ast.Dict, ast.Subscript, ast.Slice, ast.Starred),
    *(ast.BinOp, ast.UnaryOp, ast.BoolOp, ast.Compare, ast.IfExp, ast.keyword),
    *(ast.GeneratorExp, ast.ListComp, ast.comprehension),
    *(ast.operator, ast.unaryop, ast.boolop, ast.cmpop, ast.expr_context),
)
"""What an expression may be made of.  No sets: their order is another in each process."""


def is_hermetic(modules: Iterable[UserModule]) -> bool:
    """Tell whether what the author's modules define follows from their texts, wherever they stand.

    They import no others, under any parameters.  Components are those of the checker.
    """
    found = tuple(modules)
    own = [each for each in found if not is_library(each.name)]
    local = {each.name for each in found}
    return all(_HermeticityChecker(local).is_closed(each) for each in own)


def _defined(body: list[ast.stmt]) -> Iterator[str]:
    """Give the names of classes and values.  Functions are called, or handed to what calls them."""
    for node in body:
        match node:
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                yield name
            case ast.ClassDef(name=name):
                yield name
                yield from _defined(node.body)
            case _:
                pass


class _HermeticityChecker:
    """Looks at one file; `local` are the names of the modules that are looked at as well."""

    def __init__(self, local: AbstractSet[str]) -> None:
        self._local = local
        self._called = set(_FUNCTIONS)
        """The names of what may be called."""
        self._named = {*_FUNCTIONS, *_TYPES}

    def is_closed(self, module: UserModule) -> bool:
        """Tell whether all that the file defines follows from its text."""
        tree = normalise_annotations(parse(module.source))
        self._know(_defined(tree.body))
        self._called -= {each.name for each in tree.body if isinstance(each, ast.FunctionDef)}
        return self._run(tree.body)

    def _know(self, names: Iterable[str]) -> None:
        """Take names for those of values, that are not to be called."""
        names = {*names}
        self._named |= names
        self._called -= names

    def _run(self, body: list[ast.stmt], *, is_component: bool = False) -> bool:
        """Look at statements that run when the file is read."""
        return all(self._statement(each, is_component=is_component) for each in body)

    def _statement(self, node: ast.stmt, *, is_component: bool) -> bool:
        match node:
            case ast.Pass() | ast.Expr(value=ast.Constant()):
                return True
            case ast.Import(names=names):
                self._know(each.asname or each.name for each in names)
                return all(each.name in self._local for each in names)
            case ast.ImportFrom(module=str(module), level=0):
                names = {each.asname or each.name for each in node.names}
                self._know(names)
                if module not in _MODULES:
                    return module in self._local
                self._called |= names
                public: Iterable[str] = getattr(sys.modules.get(module), "__all__", ())
                return {each.name for each in node.names} <= {*public}
            case ast.Assign(targets=[ast.Name()], value=value):
                return self._is_known(value)
            case ast.AnnAssign(target=ast.Name(), annotation=type_, value=value):
                return self._is_known(type_) and (value is None or self._is_known(value))
            case ast.ClassDef(bases=bases, keywords=keywords):
                is_component = any(
                    isinstance(each, ast.Name) and each.id == "Component" for each in bases
                )
                head = [*bases, *(each.value for each in keywords)]
                return (
                    all(each.arg != "metaclass" for each in keywords)
                    and all(map(self._is_known, head))
                    and all(map(self._is_mark, node.decorator_list))
                    and self._run(node.body, is_component=is_component)
                )
            case ast.FunctionDef():
                return self._function(node, is_component=is_component)
            case _:
                return False

    def _function(self, node: ast.FunctionDef, *, is_component: bool) -> bool:
        """Look at the head of a function, and at the types in it."""
        by_python = node.name.startswith("_") and node.name.endswith("_")
        if by_python and not (is_component and node.name == "__init__"):
            return False  # Python may call it while the file is read
        defaults = [*node.args.defaults, *(each for each in node.args.kw_defaults if each)]
        types = [
            each.annotation
            for each in walk(node)
            if isinstance(each, ast.arg | ast.AnnAssign) and each.annotation is not None
        ]
        if node.returns is not None:
            types.append(node.returns)
        return all(map(self._is_mark, node.decorator_list)) and all(
            map(self._is_known, [*defaults, *types])
        )

    def _is_mark(self, node: ast.expr) -> bool:
        """Tell whether a decorator is known: it is called."""
        if isinstance(node, ast.Name):
            return node.id in self._called | _DECORATORS
        return self._is_known(node)

    def _is_known(self, root: ast.expr) -> bool:
        """Tell whether the value of an expression follows from the text."""
        nodes = walk(root)
        names = [each for each in nodes if isinstance(each, ast.Name)]
        inner = {each.id for each in names if isinstance(each.ctx, ast.Store)}
        return all(self._is_plain(each, inner) for each in nodes)

    def _is_plain(self, node: ast.AST, inner: AbstractSet[str]) -> bool:
        match node:
            case ast.Name(id=name):
                return name in self._named or name in inner
            case ast.Attribute(attr=name):
                return not name.startswith("_")
            case ast.Call(func=ast.Name(id=name)):
                return name in self._called
            case ast.Call(func=ast.Attribute(value=ast.Name(), attr=name), args=[], keywords=[]):
                return name in _METHODS
            case _:
                return isinstance(node, _PURE_NODES)
