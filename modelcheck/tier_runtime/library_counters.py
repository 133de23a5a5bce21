"""Distinguish a library's `Counter`s, which keep zero counts, from a spec's bags.

A spec's `Counter` is a bag, so its zero counts are dropped after each step.  Code that was not
written for the checker may rely on them, and dropping them could then hide a violation.  The Python
tier calls `LibraryCounters.find` when a state has a zero count, to learn which must stay.

A *library* is a module that is not Python's own and does not import `modelcheck`.  A `Counter` is a
library's if one of its objects or closures holds it, directly or through collections.  The
exception is an attribute in which no library could see a zero: keeping it would only add states.

For example, a library's class has `self.users = Counter()`.  If libraries only use
`self.users[key]`, a zero looks like a missing key, and is dropped.  If one also has
`len(self.users)`, it is kept.

When in doubt, the analysis must keep the zeros.  So attributes are identified by name alone, and
reflection or a class without known source may see anything.  The cross-check also uses `find`, so
it cannot notice a mistake here.

There are two stages.  `_analyse_libraries` reads the source once, and `LibraryCounters.find` then
walks the objects of each state.  The analysis looks for three ways to see a zero:

1. The source uses the attribute itself, as in `len(self.users)`: see `_find_accesses`.
2. It passes the object to code that we cannot read, as in `vars(self)`: see `_external_names`.
3. A generated `__eq__` compares the attribute with a plain dict: see `_dict_receivers`.

The tests are `test_library_counters.py` and `test_library_state.py` in `tests/verdicts/`.
"""

from __future__ import annotations

import ast
import builtins
import gc
import re
import sys
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from functools import cached_property
from types import FrameType, FunctionType, ModuleType
from typing import Final, NamedTuple

from modelcheck.lang import Component, Spec
from modelcheck.lang.order import class_of, is_a, is_standard
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, decompose, leaf_key

_COUNT_METHODS: Final = frozenset({"total", "update", "subtract"})
"""The methods of a `Counter` that treat a zero count like a missing key."""
# fmt: off
_NON_REFLECTIVE: Final = frozenset({
    # Modules, with all their members.
    "__future__", "abc", "annotated_types", "bisect", "collections", "contextlib", "copy",
    "dataclasses", "datetime", "decimal", "enum", "fractions", "functools", "hashlib", "heapq",
    "itertools", "math", "numbers", "queue", "random", "re", "threading", "time", "typing", "uuid",
    # Builtins.
    "abs", "all", "any", "bin", "bool", "bytearray", "bytes", "callable", "chr", "classmethod",
    "dict", "divmod", "enumerate", "filter", "float", "frozenset", "hasattr", "hash", "hex", "id",
    "int", "isinstance", "issubclass", "iter", "len", "list", "map", "max", "min", "next", "object",
    "ord", "pow", "property", "range", "reversed", "round", "set", "setattr", "slice", "sorted",
    "staticmethod", "sum", "super", "tuple", "type", "zip",
    # Special attributes.
    "__class__", "__init__", "__name__", "__new__", "__post_init__", "__setattr__",
})
"""The external code that is known to reveal no attribute of its arguments.

Every other import, builtin and special attribute counts as reflection.  A missing name only adds
states, but a wrong one can hide a violation.
"""
# fmt: on
_FORMATTING: Final = frozenset({"ascii", "format", "logging", "print", "repr", "str", "warnings"})
"""The builtins and modules that reveal attributes only by calling `__repr__`.

That method may be generated, as it is for a dataclass, and then has no source to analyse.
"""
_REFLECTIVE_MEMBERS: Final = frozenset(
    {"*", "asdict", "astuple", "attrgetter", "format_map", "getattr", "replace", "vars"}
)
"""The members that count as reflection even if they come from a non-reflective module or type.

`dataclasses.replace` is one because it passes every field to `__init__`.
"""
_PLAIN_DECORATORS: Final = frozenset({"dataclass", "final", "total_ordering"})
"""The decorators that neither call nor keep their class."""
_INDIRECT_WRITERS: Final = frozenset(
    {"__class__", "__init__", "__setattr__", "classmethod", "cls", "setattr", "type"}
)
"""The names by which code may set an attribute without naming either it or its class."""
_BUILTINS: Final = frozenset(filter(str.islower, [*vars(builtins), "__builtins__"]))
"""The builtins other than exceptions and constants."""


# --- Stage 1: the analysis of the source


def _external_names(node: ast.AST, package: str) -> set[str]:
    """Return the names of the code that `node`, in the top-level `package`, may pass objects to.

    Syntax is named after the builtin that does the same: an f-string gives `format`.
    """
    match node:
        case ast.Import(aliases):
            return {alias.name.partition(".")[0] for alias in aliases}
        case ast.ImportFrom(module, level=level):
            return {package if level else str(module).partition(".")[0]}
        case ast.Name(name, ast.Load()):
            return {name} & _BUILTINS
        case ast.Attribute(ast.Constant(str(template)), "format") if "." not in template:
            return {"format"}
        # A pattern, or a template such as "{0.users}", may read any attribute.
        case ast.MatchClass() | ast.Attribute(attr="format"):
            return {"getattr"}
        case ast.Attribute(attr=name) | ast.alias(name):
            return {name} if name.endswith("__") else {name} & _REFLECTIVE_MEMBERS
        case ast.BinOp(right=ast.Constant()):  # `x % 2` formats no object.
            return set()
        case ast.FormattedValue() | ast.BinOp(op=ast.Mod()) | ast.AugAssign(op=ast.Mod()):
            return {"format"}
        case _:
            return set()


def _name_or_kind(node: ast.AST) -> str:
    """Return the name that a node uses, or else the node's kind.

    A renamed import uses the old name.  An unknown decorator uses its class, which it may keep
    under another name.
    """
    match node:
        case ast.ClassDef(name) if _decorator_names(node) - _PLAIN_DECORATORS:
            return name
        case ast.alias(name, asname=str()):
            return name
        case _:
            return getattr(node, "id", getattr(node, "attr", type(node).__name__))


def _decorator_names(node: ast.ClassDef) -> set[str]:
    return {
        _name_or_kind(getattr(decorator, "func", decorator)) for decorator in node.decorator_list
    }


def _harmless_nodes(node: ast.AST) -> Iterable[ast.AST]:
    """Return the parts of `node` that only look like reflection, such as `str` in `name: str`."""
    match node:
        # This is a method of a string or a date: `dataclasses.replace` has one positional argument.
        case ast.Call(ast.Attribute(attr="replace") as method, [] | [_, _, *_]):
            return [method]
        case (
            ast.AnnAssign(annotation=hint)
            | ast.arg(annotation=hint)
            | ast.FunctionDef(returns=hint)
            | ast.Call(ast.Name("isinstance"), [_, ast.Name() as hint])
        ) if hint is not None:
            return ast.walk(hint)
        case _:
            return ()


def _may_redefine_counter(node: ast.AST) -> bool:
    """Return whether `node` has the name `Counter`, other than to read or to import it."""
    match node:
        case ast.Name(ctx=ast.Load()) | ast.Attribute(ctx=ast.Load()) | ast.alias(asname=None):
            return False
        case _:
            return any(value == "Counter" for _, value in ast.iter_fields(node))


def _nodes_given_no_dict(node: ast.AST) -> Iterable[ast.AST]:
    """Return the targets and classes in `node` that certainly receive no plain dict from it."""
    match node:
        case (
            ast.Assign([target], ast.Call(maker))
            | ast.AnnAssign(
                target, value=ast.Call(_, [], [ast.keyword("default_factory", maker), *_])
            )
            | ast.AnnAssign(target, value=ast.Call(maker))
        ) if _name_or_kind(maker) == "Counter":
            return [target]
        case (
            ast.AnnAssign(name, value=None | ast.Constant())
            | ast.Call(name, [], [])
            | ast.keyword("default_factory", name)
        ):
            return [name]
        case _:
            return ()


class _Accesses(NamedTuple):
    """The attribute reads and subscripts in the libraries' source, as syntax nodes."""

    reads: dict[ast.AST, str]
    """Each read of an attribute, such as `self.users`, with the name of the attribute."""
    count_only: set[ast.AST]
    """The expressions of which only counts are used: `x` in `x[key]` or in `x.total()`."""
    generic_callees: set[ast.AST]
    """The expressions that are subscripted and then called: `Pool` in `Pool[str]()`."""


def _find_accesses(nodes: Iterable[ast.AST]) -> _Accesses:
    accesses = _Accesses(reads={}, count_only=set(), generic_callees=set())
    for node in nodes:
        match node:
            case ast.Call(ast.Subscript(value)):
                accesses.generic_callees.add(value)
            case ast.Subscript(value):
                accesses.count_only.add(value)
            case ast.Attribute(value, name, ast.Load()):
                accesses.reads[node] = name
                if name in _COUNT_METHODS:
                    accesses.count_only.add(value)
            case _:
                pass
    return accesses


def _dict_receivers(
    nodes: Collection[ast.AST], names: Mapping[ast.AST, str], accesses: _Accesses
) -> set[str]:
    """Return the attributes, classes and functions that may get a plain dict.

    Two `Counter`s are equal whatever their zeros, but a `Counter` and a plain dict are not.  Any
    object may be compared, since `match` and the ordering of tuples call `__eq__` too.  Any value
    may be such a dict, as `**kwargs` is.  So each of the `names` is assumed to get one, by an
    assignment or as an argument, unless its syntax rules it out.

    A dict that the spec itself stores, or a class that it passes to a library, is not noticed.
    """
    if any(map(_may_redefine_counter, nodes)):
        return set(names.values())
    ruled_out = set[ast.AST]()
    for node in nodes:
        ruled_out.update(_nodes_given_no_dict(node))
    # `self.users[key] = 1` does not replace `users`, but `Pool[str]({})` does call `Pool`.
    ruled_out |= (accesses.count_only & accesses.reads.keys()) - accesses.generic_callees
    return {names[node] for node in names.keys() - ruled_out}


class _AttributeUses(NamedTuple):
    """The names of the attributes that any library mentions, and what may read the others."""

    read: set[str]
    """Those that are read at all."""
    inspected: set[str]
    """Those that are used other than by a subscript or one of `_COUNT_METHODS`."""
    external: set[str]
    """The code without known source that libraries use, other than `_NON_REFLECTIVE`."""
    dict_receivers: set[str]
    """The names by which an attribute may get a plain dict that an `__eq__` then compares."""


def _analyse_libraries(libraries: Mapping[str, ast.Module]) -> _AttributeUses:
    """Return how the libraries, taken together, use attributes.  The keys are module names."""
    nodes: list[ast.AST] = []
    harmless: set[ast.AST] = set()
    names: dict[ast.AST, str] = {}  # for the nodes that are not harmless
    external: set[str] = set()
    packages: set[str] = set()
    for module, tree in libraries.items():
        package = module.partition(".")[0]
        packages.add(package)
        for node in ast.walk(tree):  # A parent comes first, so it can mark its children harmless.
            nodes.append(node)
            harmless.update(_harmless_nodes(node))
            if node not in harmless:
                external |= _external_names(node, package)
                names[node] = _name_or_kind(node)
    # A package stays external if it has a part without source, such as a C extension.
    packages -= {name.partition(".")[0] for name in sys.modules.keys() - libraries.keys()}
    accesses = _find_accesses(nodes)
    return _AttributeUses(
        read=set(accesses.reads.values()),
        inspected={accesses.reads[node] for node in accesses.reads.keys() - accesses.count_only},
        external=external - packages - _NON_REFLECTIVE,
        dict_receivers=_dict_receivers(nodes, names, accesses),
    )


# --- Stage 2: the walk over the objects of a state


def _owning_modules(definitions: Iterable[PyObject]) -> set[str]:
    """Return the modules of classes or functions, apart from Python's own and the checker's."""
    modules = {str(each.__module__) for each in definitions if not is_standard(each)}
    return {module for module in modules if module.partition(".")[0] != "modelcheck"}


class LibraryCounters:
    """Finds the libraries' `Counter`s in a state.

    `own` has the names of the spec's own modules, and `libraries` the syntax tree of each library
    whose source is known.
    """

    def __init__(self, own: Collection[str], libraries: Mapping[str, ast.Module]) -> None:
        self._own, self._libraries = own, libraries
        self.has_libraries = bool(libraries)

    def __getstate__(self) -> dict[str, object]:
        """Pickle the analysis without the trees.

        If no state has needed it, the copy knows no library's source, and so keeps their zeros.
        """
        names = self._libraries if "_uses" in vars(self) else ()
        return {**vars(self), "_libraries": dict.fromkeys(names)}

    @cached_property
    def _uses(self) -> _AttributeUses:
        return _analyse_libraries(self._libraries)

    def _may_see_zeros(self, cls: type, modules: set[str], name: str, value: PyObject) -> bool:
        """Return whether a library could see a zero count within `value`.

        That is the attribute `name` of an instance of `cls`.  `modules` define it and its bases.
        """
        harmless = _FORMATTING if cls.__repr__ is object.__repr__ else frozenset[str]()
        is_analysable = modules <= self._libraries.keys() and self._uses.external <= harmless
        if not is_analysable:
            return True
        # The source spells the private attribute `_Class__x` as `__x`.  The name of the class may
        # have underscores too, so take every suffix that starts with two.
        unmangled = re.findall(r"(?=(__.+))", name)
        writers = {name, *unmangled, cls.__name__, *_INDIRECT_WRITERS}
        if cls.__eq__ is not object.__eq__ and not writers.isdisjoint(self._uses.dict_receivers):
            return True
        # A subscript of any other container may yield a whole `Counter`, so each read counts.
        revealing = self._uses.inspected if type(value) is Counter else self._uses.read
        return not revealing.isdisjoint({name, *unmangled})

    def find(self, roots: Iterable[PyObject]) -> set[int]:
        """Return the `id`s of the libraries' `Counter`s that `roots` reach.

        `roots` are the objects in the fields of a state, including the fields of components: the
        search does not enter a spec or a component.  The `id`s are valid only while those objects
        live.
        """
        counter_ids, seen = set[int](), set[tuple[int, bool]]()
        # The search is breadth first.  `is_held` says whether a library can see the object through
        # its holder.  An object with holders of both kinds is visited once for each.
        pending = [(root, False) for root in roots]
        for obj, is_held in pending:  # grows during iteration
            is_boundary = (
                is_a(obj, (Spec, Component, ModuleType, FrameType)) or leaf_key(obj) is not None
            )
            if is_boundary or (id(obj), is_held) in seen:
                continue
            seen.add((id(obj), is_held))
            definitions = [obj] if type(obj) is FunctionType else class_of(obj).__mro__
            modules = {str(definition.__module__) for definition in definitions}
            if "logging" in modules:  # A logger leads to everything.
                continue
            modules = _owning_modules(definitions)
            libraries = modules.difference(self._own)
            # A standard container belongs to a library if its holder does.  Any other object does
            # if a library defines it, its class or one of its bases.
            is_library = bool(libraries) if modules else is_held
            if is_a(obj, Counter) and (is_library or is_held):
                counter_ids.add(id(obj))
            try:
                shape, children = decompose(obj, keeps_zeros=True, keeps_caches=True)
                names = shape.names if libraries else ()
            except UnsupportedObject:  # Only the garbage collector sees into an object of C code.
                names, children = (), gc.get_referents(obj)
            # `children` has the items first, and then one value for each of `names`.  The items
            # inherit from the object.  A library's attributes are judged one by one.
            item_count = len(children) - len(names)
            pending += [(child, is_library) for child in children[:item_count]]
            for name, child in zip(names, children[item_count:], strict=True):
                pending.append((child, self._may_see_zeros(class_of(obj), libraries, name, child)))
        return counter_ids
