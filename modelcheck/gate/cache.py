"""Cache gate results, keyed by sources, parameters, expectations and tool versions.

Only finished checks are cached. The gate reruns a cached failure; only `--write` reuses it. The key
covers the source of the spec and its imports, the parameters, the expected result, and the versions
of the checker, Python and the packages they use. A spec that reads anything else at import time is
never cached: its modules must be hermetic, so that their source determines their definitions.

    QUORUM: Final = N // 2 + 1                       hermetic
    LIMIT: Final = int(os.environ["LIMIT"])          not hermetic

Code that runs on import may use literals, operators, names from the file and its local modules, and
pure calls: the language API, types, and functions such as `len`.  Anything else might depend on the
machine, the time or other files.

Any function of the file may run too, in the search or, like a property, on import.  We do not
follow calls.  Python reaches the outside only through an import, a builtin or reflection, so a
hermetic module names none of these anywhere, except those that are known to be pure.

So nothing is cached if a function has an `import`, or names `open`, `input`, `id`, `getattr` or
`__globals__`, whether or not it is called.  Nor is a spec cached that constructs a dataclass in a
field's default.
"""

from __future__ import annotations

import ast
import builtins
import pickle
import symtable
import sys
import warnings
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import replace
from functools import cache
from importlib.machinery import PathFinder
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, Final

from modelcheck import lang
from modelcheck.host.build_id import build_id, package_digest, store_for_build
from modelcheck.host.cache import cache_key, default_cache
from modelcheck.ir.collection_methods import VIEW_METHODS
from modelcheck.loader.declarations.annotations import normalise_annotations
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import of_type, walk
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.gate.job import Job
    from modelcheck.loader.spec_file import LoadedFile
    from modelcheck.results.gate import GateRow

_ALLOWED_PACKAGES: Final = frozenset({"annotated_types"})
"""Third-party packages that may be imported; the source does not fix their versions."""

_ALLOWED_MODULES: Final = _ALLOWED_PACKAGES | {
    "__future__",
    "collections",
    "collections.abc",
    "dataclasses",
    "enum",
    "modelcheck",
    "modelcheck.lang",
    "typing",
}
_ALLOWED_TYPES: Final = frozenset(
    {"bool", "dict", "float", "frozenset", "int", "list", "object", "set", "str", "tuple"}
)
_PURE_FUNCTIONS: Final = frozenset(
    {"abs", "all", "any", "divmod", "len", "max", "min", "pow", "range", "sorted", "sum", "tuple"}
)
_ALLOWED_DECORATORS: Final = frozenset({"classmethod", "property", "staticmethod"})

_PURE_BUILTINS: Final = frozenset(
    {
        *_PURE_FUNCTIONS,
        *_ALLOWED_TYPES,
        *_ALLOWED_DECORATORS,
        *("bin", "bytearray", "bytes", "callable", "chr", "complex", "enumerate", "filter"),
        *("format", "hasattr", "hex", "isinstance", "issubclass", "iter", "map", "memoryview"),
        *("next", "oct", "ord", "print", "repr", "reversed", "round", "slice", "super", "type"),
        *("zip", "__name__"),
    }
)
"""The builtins that a function may use, besides exceptions and constants, which are capitalised."""
_IMPURE_BUILTINS: Final = frozenset(filter(str.islower, dir(builtins))) - _PURE_BUILTINS

_PURE_SPECIAL_NAMES: Final = frozenset({"__all__", "__init__", "__name__", "__slots__"})
_REFLECTIVE_NAMES: Final = frozenset({*vars(FrameType), "ForwardRef", "get_type_hints"}) - {"clear"}
"""A generator's frame leads to the builtins, and these parts of `typing` evaluate strings."""

_PURE_NODES: Final = (
    *(ast.Constant, ast.Tuple, ast.List, ast.Dict, ast.Subscript, ast.Slice, ast.Starred),
    *(ast.BinOp, ast.UnaryOp, ast.BoolOp, ast.Compare, ast.IfExp, ast.keyword),
    *(ast.GeneratorExp, ast.ListComp, ast.DictComp, ast.comprehension),
    *(ast.operator, ast.unaryop, ast.boolop, ast.cmpop, ast.expr_context),
)
"""The nodes allowed in an expression.  Sets are not: their order differs between processes."""

_KEY_PACKAGES: Final = (*sorted(_ALLOWED_PACKAGES), "llvmlite")


def is_hermetic(modules: Iterable[UserModule]) -> bool:
    """Return whether the user modules' sources alone determine what they define.

    If so, they import no other user module under any parameters.  Bundled components are trusted.
    """
    all_modules = tuple(modules)
    own = [module for module in all_modules if not is_component_module(module.name)]
    local = {module.name for module in all_modules}
    return all(_HermeticityChecker(local).is_hermetic_module(module) for module in own)


def _defined_value_names(body: list[ast.stmt]) -> Iterator[str]:
    """Yield the names of classes and values; functions are left out, since they could be called."""
    for node in body:
        match node:
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                yield name
            case ast.ClassDef(name=name):
                yield name
                yield from _defined_value_names(node.body)
            case _:
                pass


def _is_reflective(node: ast.AST) -> bool:
    """Return whether a node may reach a module or builtin without naming it, as `f.__globals__`."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name) | ast.alias(name=name):
            is_internal = name.startswith("__") or name in _REFLECTIVE_NAMES
            return is_internal and name not in _PURE_SPECIAL_NAMES
        case _:
            return False


def _uses_impure_builtin(scope: symtable.SymbolTable) -> bool:
    """Return whether this scope or a nested one may read a builtin such as `open`."""
    for name in _IMPURE_BUILTINS.intersection(scope.get_identifiers()):
        symbol = scope.lookup(name)
        # In a class or module, a name means the builtin until it is assigned.
        is_shadowed = isinstance(scope, symtable.Function) and not symbol.is_global()
        if symbol.is_referenced() and not is_shadowed:
            return True
    return any(map(_uses_impure_builtin, scope.get_children()))


def _may_read_input(module: UserModule, tree: ast.Module) -> bool:
    """Return whether any code of a module uses reflection or an impure builtin."""
    # The loader has already reported the syntax warnings.
    with warnings.catch_warnings(action="ignore"):
        scope = symtable.symtable(module.source.text, module.source.path, "exec")
    return _uses_impure_builtin(scope) or any(map(_is_reflective, walk(tree)))


class _HermeticityChecker:
    """Checks one module; `local` names the modules that are checked along with it."""

    def __init__(self, local: AbstractSet[str]) -> None:
        self._local = local
        self._callable_names = {*_PURE_FUNCTIONS, "set"}
        """The names that may be called."""
        self._readable_names = {*_PURE_FUNCTIONS, *_ALLOWED_TYPES}

    def is_hermetic_module(self, module: UserModule) -> bool:
        """Return whether the module's source determines all of its definitions."""
        tree = normalise_annotations(parse(module.source))
        values = [*_defined_value_names(tree.body)]
        functions = {node.name for node in of_type(tree.body, ast.FunctionDef)}
        self._declare_values(values)
        self._callable_names -= functions
        for statement in tree.body:
            if not self._is_hermetic_statement(statement, is_component=False):
                return False
            # A field's default may construct a value, as in `Lease(0, 0)`.
            name = self._value_class_name(statement)
            if name is not None and values.count(name) == 1 and name not in functions:
                self._callable_names.add(name)
        return not _may_read_input(module, tree)

    def _value_class_name(self, node: ast.stmt) -> str | None:
        """Return the name of a named tuple or monotonic sort that has no code of its own."""
        match node:
            case ast.ClassDef(bases=[ast.Name(id="NamedTuple" | "Monotonic" as base)]):
                is_plain = all(isinstance(member, ast.Expr | ast.AnnAssign) for member in node.body)
                return node.name if is_plain and base in self._callable_names else None
            case _:
                return None

    def _declare_values(self, names: Iterable[str]) -> None:
        """Declare names that may be read but not called."""
        names = {*names}
        self._readable_names |= names - _IMPURE_BUILTINS
        self._callable_names -= names

    def _is_hermetic_block(self, body: list[ast.stmt], *, is_component: bool) -> bool:
        return all(
            self._is_hermetic_statement(statement, is_component=is_component) for statement in body
        )

    def _is_hermetic_statement(self, node: ast.stmt, *, is_component: bool) -> bool:
        match node:
            case ast.Pass() | ast.Expr(value=ast.Constant()):
                return True
            case ast.Import(names=names):
                self._declare_values(name.asname or name.name for name in names)
                return all(name.name in self._local for name in names)
            case ast.ImportFrom(module=str(module), level=0):
                names = {name.asname or name.name for name in node.names}
                self._declare_values(names)
                if module not in _ALLOWED_MODULES:
                    if is_component_module(module):  # A field's default may be a component.
                        self._callable_names |= {name for name in names if name[0].isupper()}
                    return module in self._local
                self._callable_names |= names
                public: Iterable[str] = getattr(sys.modules.get(module), "__all__", ())
                public = lang.PUBLIC_NAMES if module in {"modelcheck", lang.__name__} else public
                return {name.name for name in node.names} <= {*public}
            case ast.Assign(targets=[ast.Name()], value=value):
                return self._is_hermetic_expression(value)
            case ast.AnnAssign(target=ast.Name(), annotation=type_, value=value):
                return self._is_hermetic_expression(type_) and (
                    value is None or self._is_hermetic_expression(value)
                )
            case ast.ClassDef(bases=bases, keywords=keywords):
                is_component = any(
                    isinstance(base, ast.Name) and base.id == "Component" for base in bases
                )
                head = [*bases, *(keyword.value for keyword in keywords)]
                return (
                    all(keyword.arg != "metaclass" for keyword in keywords)
                    and all(map(self._is_hermetic_expression, head))
                    and all(map(self._is_hermetic_decorator, node.decorator_list))
                    and self._is_hermetic_block(node.body, is_component=is_component)
                )
            case ast.FunctionDef():
                return self._is_hermetic_signature(node, is_component=is_component)
            case _:
                return False

    def _is_hermetic_signature(self, node: ast.FunctionDef, *, is_component: bool) -> bool:
        """Check decorators, defaults and annotations, and that the body imports nothing."""
        is_special_method = node.name.startswith("_") and node.name.endswith("_")
        if is_special_method and not (is_component and node.name == "__init__"):
            return False  # Python may call it during the import.
        if any(isinstance(child, ast.Import | ast.ImportFrom) for child in walk(node)):
            return False
        defaults = [*node.args.defaults, *(default for default in node.args.kw_defaults if default)]
        types = [
            child.annotation
            for child in of_type(walk(node), ast.arg, ast.AnnAssign)
            if child.annotation is not None
        ]
        if node.returns is not None:
            types.append(node.returns)
        return all(map(self._is_hermetic_decorator, node.decorator_list)) and all(
            map(self._is_hermetic_expression, [*defaults, *types])
        )

    def _is_hermetic_decorator(self, node: ast.expr) -> bool:
        if isinstance(node, ast.Name):
            return node.id in self._callable_names | _ALLOWED_DECORATORS
        return self._is_hermetic_expression(node)

    def _is_hermetic_expression(self, root: ast.expr) -> bool:
        nodes = walk(root)
        names = of_type(nodes, ast.Name)
        bound = {name.id for name in names if isinstance(name.ctx, ast.Store)}
        return all(self._is_pure_node(node, bound) for node in nodes)

    def _is_pure_node(self, node: ast.AST, bound: AbstractSet[str]) -> bool:
        match node:
            case ast.Name(id=name):
                return name in self._readable_names or name in bound
            case ast.Attribute(attr=name):
                return not name.startswith("_")
            case ast.Call(func=ast.Name(id=name), args=arguments):
                # An empty set, as in a field's default, has no order.
                return name in self._callable_names and not (name == "set" and arguments)
            case ast.Call(func=ast.Attribute(value=ast.Name(), attr=name), args=[], keywords=[]):
                return name in VIEW_METHODS
            case _:
                return isinstance(node, _PURE_NODES)


def source_digest(file: LoadedFile) -> str | None:
    """Return the hash of the file and its imports, or `None` if it has other inputs."""
    return file.hash if is_hermetic(file.local_modules()) else None


def load_cached_row(job: Job, *, as_declared: bool = True) -> GateRow | None:
    """Return the cached result of `job`, if any.

    With `as_declared`, only a result that passed against the same expectation is returned.
    """
    key = _job_cache_key(job, as_declared=as_declared)
    entry = None if key is None else default_cache().load(key)
    if entry is None:
        return None
    row: GateRow = pickle.loads(entry)  # noqa: S301  # only this user can write it: see `Cache`
    return replace(row, is_cached=True)


def store_cached_row(job: Job, row: GateRow, source_hash: str) -> None:
    """Cache the result of a finished, hermetic job.

    `source_hash` identifies the source that was checked, which may have changed since the job was
    collected.
    """
    is_current = job.source_hash == source_hash
    if row.found is None or not is_current or job.cross_check is not None:
        return
    pickled = pickle.dumps(row)
    # `--write` may reuse any result, and the gate only one that passed.
    for as_declared in [False, *([True] if row.exit_code == ExitCode.HOLDS else [])]:
        key = _job_cache_key(job, as_declared=as_declared)
        if key is not None:
            store_for_build(default_cache(), key, pickled)


def _job_cache_key(job: Job, *, as_declared: bool) -> str | None:
    if job.source_hash is None or (job.diagnostics and as_declared):
        return None
    parts = [job.spec, job.model, repr(job.parameters), str(job.expected.orbits is None)]
    parts += map(str, (job.hunt_seed, job.expected.is_partial, job.counts_states))
    parts.append(str(job.drops_dead_messages))
    parts.append(str(job.counts_states or job.needs_released_budgets))
    if as_declared:
        expected = job.expected
        parts.append(repr(replace(expected, spans={}, exempt=frozenset())))
        parts.append(repr(sorted(expected.exempt)))
    else:
        # These determine where a search is given up.
        parts += map(str, (job.may_give_up, job.recorded_states))
    return cache_key(("verdict", *_environment_key(), job.source_hash, *parts))


@cache
def _environment_key() -> tuple[str, ...]:
    """Return the part of the key that identifies the checker, Python and the packages."""
    return build_id(), str(sys.flags.optimize), *map(_package_fingerprint, _KEY_PACKAGES)


def _package_fingerprint(name: str) -> str:
    module_spec = PathFinder.find_spec(name)
    if module_spec is None or module_spec.origin is None:
        return f"no {name}"
    return package_digest(Path(module_spec.origin).parent)
