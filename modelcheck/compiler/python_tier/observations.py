"""Find which dict orders and object identities a spec can observe: a backward dataflow analysis.

The analysis is flow-insensitive, needs no types, and identifies attributes and functions by name.
Each variable and attribute has an order mask, whose bit `d` says that the insertion order of a dict
at nesting depth `d` may be observed.  A use that is not known to ignore order sets every bit.
"""

from __future__ import annotations

import ast
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from enum import Enum
from functools import partial
from types import FunctionType
from typing import Final, NamedTuple, TypeAlias

from modelcheck.compiler.python_tier import source_analyses
from modelcheck.compiler.python_tier.effects import (
    COPIES,
    IGNORE_ARGUMENTS,
    IGNORE_ORDER,
    PURE_FUNCTIONS,
    EffectAnalysis,
    find_searches,
    has_default_dicts,
    last_name,
)
from modelcheck.compiler.python_tier.installed_sources import has_namesake, imported_packages
from modelcheck.compiler.python_tier.late_sources import computed_imports, late_modules
from modelcheck.ir import collection_methods as methods
from modelcheck.ir.collection_methods import Effect, Result, methods_returning, methods_with
from modelcheck.lang import Spec
from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.iterator_locals import inline_iterators
from modelcheck.loader.syntax.traversal import (
    has_starred,
    keyword_values,
    of_type,
    walk,
)
from modelcheck.source.span import Span
from modelcheck.tier_runtime.control import CONTROL_NAME
from modelcheck.tier_runtime.description import OUTPUT_PACKAGES, ObjectDescription, Observations
from modelcheck.tier_runtime.library_counters import LibraryCounters
from modelcheck.tier_runtime.slow_modes import SlowMode
from modelcheck.tier_runtime.structure import EXCEPTION_LINKS

_ALL: Final = -1
_MAX_DEPTH: Final = 6
"""Deeper bits are merged, so that the fixpoint is reached."""

_Variable: TypeAlias = tuple[object, str]
"""A scope and a name.  The scope is an outermost `def`, or one of the following."""
_ATTRIBUTE, _RESULT = "attribute", "result"

_LOOKUPS: Final = methods_returning(Result.ITEM)
_QUERIES: Final = methods_returning(Result.INT) | (
    methods_with(Effect.REMOVES_ONE, Effect.CLEARS) & methods_returning(Result.NONE)
)
_STORES: Final = (methods.INSERTING_METHODS | methods_with(Effect.ADDS_MANY)) - {"extendleft"}
_DICT_METHODS: Final = frozenset({*dir(Counter), *dir(OrderedDict)})
KNOWN_PACKAGES: Final = (
    *("modelcheck", "annotated_types", "typing_extensions", "pytest", "hypothesis"),
    *("attr", "attrs", "sortedcontainers", *OUTPUT_PACKAGES),
)
"""Like the standard library, they neither compare identities nor change frozen objects."""
_LIBRARY: Final = "modelcheck.components."
PLAIN_MODULES: Final = (
    *("__future__", "abc", "array", "bisect", "collections", "contextlib", "copy", "dataclasses"),
    *("datetime", "decimal", "enum", "fractions", "functools", "hashlib", "heapq", "io", "json"),
    *("itertools", "math", "numbers", "operator", "os", "pathlib", "queue", "random", "re", "sys"),
    *("statistics", "string", "struct", "threading", "time", "types", "typing", "uuid", "warnings"),
    *("base64", "binascii", "calendar", "cmath", "codecs", "colorsys", "difflib", "errno"),
    *("fnmatch", "graphlib", "hmac", "html", "http", "ipaddress", "keyword", "secrets", "shlex"),
    *("stat", "textwrap", "unicodedata", "urllib", "zlib", "zoneinfo"),
)
"""These reach the attributes of an argument only by name or by copying, except `_RAW_FUNCTIONS`."""
_RAW_FUNCTIONS: Final = ("delattr", "__delattr__", "dir", "update_wrapper")
_EXTRACTORS: Final = ("__self__", "cell_contents", "getclosurevars")
_SEE_SHARING: Final = frozenset({"possible", "cached_property", "__eq__"})
"""They detect a stutter; store an object in a frozen record; are skipped for the same object."""
_ACCESS_HOOKS: Final = ("__getattr__", "__getattribute__", "__setattr__", "__getstate__")
_ORDER_FREE_MODULES: Final = frozenset(
    f"modelcheck.guarantees.{name}"
    for name in ("history", "broadcast", "multicast", "byzantine", "consensus")
)
"""These histories never observe a dict's order.  Since attributes are identified by name, analysing
them would add states to a spec that also has a field `sent`, and would vary between releases."""
_HISTORY_MASKS: Final = {"processes": _ALL, "log": _ALL << 2} | dict.fromkeys(
    ("delivered", "fifo_violated_at", "deciders", "proposed"), _ALL << 1
)
"""What analysing them once gave, which keeps the state counts in users' manifests valid."""


def find_observations(
    local: Sequence[UserModule],
    external: Sequence[UserModule],
    installed: Sequence[UserModule],
    root: ObjectDescription,
    *,
    reads_late_imports: bool,
) -> Observations:
    """Analyse the modules of a spec together.

    The order of dicts is traced only through the `local` ones; what reaches other code keeps it.
    """
    if reads_late_imports:
        external = (*external, *late_modules((*local, *external)))
    modules = (*local, *external)
    trees = [inline_iterators(module.tree, module.namespace) for module in local]
    all_trees = [*trees, *(module.tree for module in external)]
    effects = EffectAnalysis(walk(*all_trees))
    nodes = effects.nodes
    computed = computed_imports(nodes) if reads_late_imports else []
    imports = unknown_imports(nodes, modules, STANDARD_PACKAGES) + computed
    library = _library_effects(nodes, modules, installed, has_computed_import=bool(computed))
    analysis = _analyse_orders(local, trees, nodes)
    masks = {name: mask for (scope, name), mask in analysis.masks.items() if scope == _ATTRIBUTE}
    inspections = source_analyses.inspections(nodes)
    inspecting = frozenset(inspections.values())
    is_reflective = "" in inspecting or analysis.is_reflective()
    exposure = _find_exposure(analysis, local, external, installed, root)
    reflections: list[ast.AST] = []
    if is_reflective and exposure is not _Exposure.NONE:
        reflections += [*inspections, *_raw_uses(nodes, root)]
    opaque = unknown_imports(nodes, modules, PLAIN_MODULES) + computed

    def may_be_given_away() -> bool:
        """Return whether the code behind an opaque import may be given the spec."""
        if not opaque or exposure is _Exposure.NONE:
            return False
        return is_reflective or exposure is _Exposure.EXTRACTED or _may_escape(nodes, root)

    def may_be_read_raw() -> bool:
        """Return whether that code may do more with the spec than look up its attributes."""
        everything = [*nodes, *walk(*(module.tree for module in installed))]
        return bool(
            library.bypasses_attribute_lookup
            or any(_raw_uses(everything, root))
            or unknown_imports(everything, [*modules, *installed], PLAIN_MODULES)
        )

    receivers: list[ast.AST] = []  # the imports of code that may be given the spec
    if _has_method_from(opaque, nodes, root) or (may_be_given_away() and may_be_read_raw()):
        receivers = opaque
    causes = {
        SlowMode.REFLECTION: reflections,
        SlowMode.OPAQUE_MODULE: receivers,
        SlowMode.IDENTITY: source_analyses.identity_tests(nodes, local, external),
        SlowMode.FROZEN_WRITES: source_analyses.frozen_writes(nodes),
        SlowMode.PACKAGE: imports
        if library.compares_identities or library.writes_frozen_objects
        else [],
    }
    raw_accesses = [*filter(source_analyses.bypasses_attribute_lookup, nodes)]
    if not (reflections or receivers):  # which cost more, and may name the same line
        causes[SlowMode.RAW_ACCESS] = raw_accesses
    slow_modes = _locate_causes(causes, modules, all_trees)
    may_presume_values = (
        not (opaque or raw_accesses or inspecting)
        and _are_instrumented(causes[SlowMode.IDENTITY], local, trees)
        and not _may_see_sharing(nodes, root)
    )
    attributes = {*map(source_analyses.attribute_name, nodes)}
    return Observations(
        masks,
        is_reflective=is_reflective,
        slow_modes=slow_modes,
        compares_identities=library.compares_identities or SlowMode.IDENTITY in slow_modes,
        may_presume_values=may_presume_values,
        inspecting_classes=inspecting,
        writes_frozen_objects=bool(
            library.writes_frozen_objects or inspecting or causes[SlowMode.FROZEN_WRITES]
        ),
        bypasses_attribute_lookup=library.bypasses_attribute_lookup
        or "" in inspecting
        or bool(raw_accesses),
        reads_decimal_flags=bool(imports) or "flags" in attributes,
        has_default_dicts=analysis.has_default_dicts,
        lookup_tables=source_analyses.find_lookup_tables(all_trees, effects)
        | source_analyses.find_constant_tables(all_trees, effects),
        exception_links=frozenset(EXCEPTION_LINKS) & attributes,
        library_counters=_library_counters(modules, installed, root),
    )


def assume_observations(
    local: Sequence[UserModule],
    external: Sequence[UserModule],
    installed: Sequence[UserModule],
    root: ObjectDescription,
) -> Observations:
    """Assume that the spec observes everything.  That costs nothing if no state is stored."""
    modules = (*local, *external)
    return Observations(
        {},
        is_reflective=True,
        slow_modes={},
        compares_identities=True,
        may_presume_values=False,
        inspecting_classes=frozenset({""}),
        writes_frozen_objects=True,
        bypasses_attribute_lookup=True,
        reads_decimal_flags=True,
        has_default_dicts=True,
        lookup_tables=frozenset(),
        exception_links=frozenset(EXCEPTION_LINKS),
        library_counters=_library_counters((*modules, *late_modules(modules)), installed, root),
    )


def _analyse_orders(
    local: Sequence[UserModule], trees: Sequence[ast.Module], all_nodes: Sequence[ast.AST]
) -> _OrderAnalysis:
    """Return the solved order analysis of the `local` modules, whose syntax is `trees`."""
    analysis = _OrderAnalysis(trees, all_nodes)
    for module, tree in zip(local, trees, strict=True):
        if module.name in _ORDER_FREE_MODULES:
            analysis.order_free.update(walk(tree))
            analysis.masks |= {(_ATTRIBUTE, name): mask for name, mask in _HISTORY_MASKS.items()}
    analysis.solve()
    return analysis


class _Exposure(Enum):
    """Whether reflective or opaque code may get the spec object."""

    NONE = "only plain methods of the local modules have it"
    POSSIBLE = "that is not ruled out"
    EXTRACTED = "code may take it out of a bound method, a closure or `locals()`"


def _find_exposure(
    analysis: _OrderAnalysis,
    local: Sequence[UserModule],
    external: Sequence[UserModule],
    installed: Sequence[UserModule],
    root: ObjectDescription,
) -> _Exposure:
    if _may_be_extracted(analysis.nodes, (*local, *external, *installed)):
        return _Exposure.EXTRACTED
    # What a package does with its own objects says nothing about how the spec's fields are read.
    if not external or analysis.is_reflective() or _is_exposed(analysis.nodes, local, root):
        return _Exposure.POSSIBLE
    return _Exposure.NONE


def _has_method_from(
    imports: Sequence[ast.AST], nodes: Sequence[ast.AST], root: ObjectDescription
) -> bool:
    """Return whether a decorator or mixin from one of `imports` gets `self` without a mention."""
    packages = {*map(imported_packages(nodes).get, imports)} - STANDARD_PACKAGES
    return any(
        str(member.__globals__.get("__name__")).partition(".")[0] in packages
        for member in _members(root)
        if isinstance(member, FunctionType)
    )


def _locate_causes(
    causes: Mapping[SlowMode, Sequence[ast.AST]],
    modules: Sequence[UserModule],
    trees: Sequence[ast.Module],
) -> dict[SlowMode, Span]:
    """Return for each mode the first line that causes it, in the last module that has one."""
    return {
        mode: module.source.line_span(min(getattr(node, "lineno", 1) for node in own))
        for mode, nodes in causes.items()
        for module, tree in zip(modules, trees, strict=True)
        if nodes and (own := {*nodes}.intersection(walk(tree)))
    }


def _are_instrumented(
    identity_tests: Sequence[ast.AST], local: Sequence[UserModule], trees: Sequence[ast.Module]
) -> bool:
    """Return whether there are identity tests, and each is an `is` in an instrumented module."""
    if not identity_tests:
        return False
    remaining = set(identity_tests)
    for module, tree in zip(local, trees, strict=True):
        if CONTROL_NAME in module.namespace:
            remaining -= set(of_type(walk(tree), ast.Compare))
    return not remaining


def _library_counters(
    modules: Sequence[UserModule], installed: Sequence[UserModule], root: ObjectDescription
) -> LibraryCounters:
    own, libraries = set[str](), {module.name: module.tree for module in installed}
    for module in modules:
        name = str(module.namespace.get("__name__"))
        if name == root.cls.__module__ or not module.origin.keeps_zero_counts:
            own.add(name)
        else:
            libraries[name] = module.tree
    return LibraryCounters(own, libraries)


class _LibraryEffects(NamedTuple):
    """The fields of `Observations` that installed packages can set."""

    compares_identities: bool
    writes_frozen_objects: bool
    bypasses_attribute_lookup: bool


def _library_effects(
    own: Sequence[ast.AST],
    modules: Sequence[UserModule],
    installed: Sequence[UserModule],
    *,
    has_computed_import: bool,
) -> _LibraryEffects:
    """Analyse the `installed` modules; a package that is not among them may do anything."""
    nodes = walk(*(module.tree for module in installed))
    is_partial = has_computed_import or bool(
        unknown_imports([*own, *nodes], [*modules, *installed], STANDARD_PACKAGES)
        or {"import_module", "__import__", "entry_points"}.intersection(map(last_name, nodes))
    )
    is_raw = is_partial or bool(source_analyses.inspections(nodes))
    return _LibraryEffects(
        is_partial or bool(source_analyses.identity_tests(nodes, (), installed)),
        is_raw or bool(source_analyses.frozen_writes(nodes)),
        is_raw or any(map(source_analyses.bypasses_attribute_lookup, nodes)),
    )


def _may_see_sharing(nodes: Sequence[ast.AST], root: ObjectDescription) -> bool:
    """Return whether anything but an identity test may reveal that equal records are one object."""
    names = (x.name if isinstance(x, ast.alias | ast.FunctionDef) else last_name(x) for x in nodes)
    if not _SEE_SHARING.isdisjoint(names):
        return True
    # Two bound methods are equal only if they have the same object.
    own = {cls.__name__ for cls in root.cls.__mro__}
    classes = (x for x in nodes if isinstance(x, ast.ClassDef) and x.name not in own)
    functions = (x for cls in classes for x in cls.body if isinstance(x, ast.FunctionDef))
    methods = {x.name for x in functions if "property" not in map(last_name, x.decorator_list)}
    called = {x.func for x in nodes if isinstance(x, ast.Call)}
    fetched = {x.attr for x in nodes if isinstance(x, ast.Attribute) and x not in called}
    literals = {x.value for x in nodes if isinstance(x, ast.Constant)}
    return not methods.isdisjoint(fetched | literals)


def _may_escape(nodes: Sequence[ast.AST], owner: ObjectDescription) -> bool:
    """Return whether `self` or a component is used other than to reach one of its attributes."""
    receivers = {node.value for node in nodes if isinstance(node, ast.Attribute)}
    names = {"self", *owner.components}
    uses = (x for x in nodes if isinstance(x, ast.Name | ast.Attribute) and last_name(x) in names)
    if any(isinstance(use.ctx, ast.Load) and use not in receivers for use in uses):
        return True
    return any(_may_escape(nodes, component) for component in owner.components.values())


def _members(root: ObjectDescription) -> list[object]:
    classes = {*root.cls.__mro__} - {*Spec.__mro__}
    return [member for cls in classes for member in vars(cls).values()]


def _is_exposed(
    nodes: Sequence[ast.AST], local: Sequence[UserModule], root: ObjectDescription
) -> bool:
    """Return whether code other than plain methods of the `local` modules may get the spec."""
    homes = {id(module.namespace) for module in local}
    for member in _members(root):
        if isinstance(member, FunctionType):
            if id(member.__globals__) not in homes or member.__code__.co_varnames[:1] != ("self",):
                return True
        elif hasattr(type(member), "__get__"):
            return True
    return bool(root.components or source_analyses.inspections(nodes)) or _may_escape(nodes, root)


def _may_be_extracted(own: Sequence[ast.AST], modules: Sequence[UserModule]) -> bool:
    """Return whether code may take the spec out of a method, `super()`, a closure or `locals()`."""
    if "locals" in map(last_name, own):
        return True
    nodes = walk(*(module.tree for module in modules))
    return any(source_analyses.attribute_name(node) in _EXTRACTORS for node in nodes)


def _raw_uses(nodes: Sequence[ast.AST], owner: ObjectDescription) -> Iterator[ast.AST]:
    """Yield what, besides `vars`, may tell that the spec or a component thaws fields on demand."""
    classes = {x.__name__ for x in owner.cls.__mro__ if not x.__module__.startswith(_LIBRARY)}
    names = {*owner.fields, *owner.hidden, *owner.components}
    for node in nodes:
        if isinstance(node, ast.ClassDef) and node.name in classes:
            yield from (x for x in node.body if getattr(x, "name", "") in _ACCESS_HOOKS)
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Del):
            if node.attr in names or node.attr.startswith("__"):  # A private name is mangled.
                yield node
        elif _names_raw_access(node) or source_analyses.bypasses_attribute_lookup(node):
            yield node
    for component in owner.components.values():
        yield from _raw_uses(nodes, component)


def _names_raw_access(node: ast.AST) -> bool:
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return ".__dict__" in node.value  # a path for `attrgetter` or `format`
    return (node.name if isinstance(node, ast.alias) else last_name(node)) in _RAW_FUNCTIONS


def unknown_imports(
    nodes: Sequence[ast.AST], modules: Sequence[UserModule], trusted: Iterable[str]
) -> list[ast.AST]:
    """Return the imports of code that is not analysed, `trusted` or a known package."""
    packages = imported_packages(nodes)
    shadowed = filter(has_namesake, STANDARD_PACKAGES.intersection(packages.values()))
    known = {*trusted, *KNOWN_PACKAGES}.difference(shadowed)
    known.update(module.name.partition(".")[0] for module in modules)
    return [node for node, name in packages.items() if name not in known]


class _OrderAnalysis(EffectAnalysis):
    def __init__(self, trees: Sequence[ast.Module], all_nodes: Sequence[ast.AST]) -> None:
        super().__init__(walk(*trees))
        self.trees = trees
        self.masks: dict[_Variable, int] = {}
        self.order_free: set[ast.AST] = set()
        self.scope: ast.AST | None = None
        self.scopes: dict[ast.FunctionDef, ast.AST] = {}
        self.function = ""
        self.set_holders = _holders(self.nodes, _mentions_set)
        ordered = {"list", "deque", "bytearray"} | {
            node.name for node in all_nodes if isinstance(node, ast.ClassDef) and _is_ordered(node)
        }
        self.object_holders = _holders(self.nodes, partial(_mentions_objects, classes=ordered))
        """Those that may hold mutable objects that `<` compares: equal ones are still distinct."""
        self.has_ties = any(map(_suggests_ties, all_nodes))
        self.has_floats = any(map(_suggests_floats, all_nodes))
        self.has_default_dicts = has_default_dicts(all_nodes)
        self.has_ordered_dicts = "OrderedDict" in map(last_name, all_nodes)
        self.searches = {
            inner
            for tree in trees
            for search, looks_up in find_searches(EffectAnalysis(walk(tree))).items()
            if not (looks_up and self.has_default_dicts)
            for inner in (
                search,
                *of_type(walk(search), ast.For),
            )
        }

    def solve(self) -> None:
        previous = None
        while previous != self.masks:
            previous = dict(self.masks)
            for tree in self.trees:
                self.visit(tree)

    def is_reflective(self) -> bool:
        """Return whether an object escapes as a whole, or Python passes one to a special method."""
        for definition, scope in self.scopes.items():
            names = [arg.arg for arg in definition.args.args]
            is_special = definition.name.startswith("__") and "init__" not in definition.name
            exposed = names if is_special else [name for name in names[:1] if name == "self"]
            if any(self.masks.get((scope, parameter)) for parameter in exposed):
                return True
        return any(
            isinstance(node, ast.Attribute)
            and (node.attr == "__dict__" or isinstance(node.ctx, ast.Del))
            for node in self.nodes
        )

    def add(self, variable: _Variable, mask: int) -> None:
        if mask >> _MAX_DEPTH:
            mask |= _ALL << _MAX_DEPTH
        if mask:
            self.masks[variable] = self.masks.get(variable, 0) | mask

    def visit(self, node: ast.AST) -> None:
        match node:
            case ast.FunctionDef(name=name):
                self.use_all((*node.args.defaults, *node.args.kw_defaults), _ALL)
                outer = self.scope, self.function
                self.scope, self.function = self.scope or node, name
                self.scopes[node] = self.scope
                if name in self.rebound or name.startswith("__"):
                    self.add((_RESULT, name), _ALL)
                if node not in self.order_free:
                    for statement in node.body:
                        self.visit(statement)
                self.scope, self.function = outer
            case ast.Return(value=ast.expr() as value):
                self.use(value, self.masks.get((_RESULT, self.function), 0))
            case ast.Assign(targets=targets, value=value):
                self.assign(targets, value)
            case ast.AnnAssign(target=target, value=value):
                if value is not None:
                    self.assign([target], value)
            case ast.AugAssign(target=target, op=operator, value=value):
                # These operators mutate a local's object, which another name may refer to.
                is_aliased = isinstance(target, ast.Name) and isinstance(
                    operator, ast.Add | ast.BitOr
                )
                mask = self.target_mask(target) | isinstance(operator, ast.Add)
                mask |= self.merges_in_order(operator)
                self.use(value, _ALL if is_aliased else mask)
            case ast.For(target=target, iter=iterable):
                self.use(iterable, self.target_mask(target) << 1 | (node not in self.searches))
                for statement in (*node.body, *node.orelse):
                    self.visit(statement)
            case ast.If(test=test) | ast.While(test=test):
                self.use(test, 0)
                for statement in (*node.body, *node.orelse):
                    self.visit(statement)
            case ast.Expr(value=value) | ast.Assert(test=value):
                self.use(value, 0)
            case ast.Delete(targets=targets):
                self.use_all(targets, 0)
            case ast.expr():
                self.use(node, _ALL)
            case _:
                for part in ast.iter_child_nodes(node):
                    self.visit(part)

    def assign(self, targets: list[ast.expr], value: ast.expr) -> None:
        mask = 0
        for target in targets:
            mask |= self.target_mask(target)
        self.use(value, mask)
        # The targets and the value are aliases now: a store through one is read through another.
        for target in targets:
            if not isinstance(target, ast.Name | ast.Tuple | ast.List):
                self.use(target, (mask | self.local_mask(value)) & ~1)

    def local_mask(self, node: ast.expr) -> int:
        return self.masks.get((self.scope, node.id), 0) if isinstance(node, ast.Name) else 0

    def target_mask(self, target: ast.expr) -> int:
        """Return the mask of what is stored in `target`."""
        match target:
            case ast.Name(id=name):
                return self.masks.get((self.scope, name), 0)
            case ast.Attribute(value=owner, attr=name):
                self.use(owner, 0)
                is_plain = last_name(owner) == "self" and name not in self.functions
                return self.masks.get((_ATTRIBUTE, name), 0) if is_plain else _ALL
            case ast.Subscript(value=container, slice=index) if not isinstance(index, ast.Slice):
                self.use(container, 0)
                self.use(index, 0)
                return _ALL if isinstance(container, ast.Name) else self.target_mask(container) >> 1
            case ast.Tuple(elts=items) | ast.List(elts=items):
                mask = 1
                for node in items:
                    mask |= self.target_mask(node) << 1
                return mask
            case _:
                self.use(target, _ALL)
                return _ALL

    def use_all(self, nodes: Iterable[ast.expr | None], mask: int) -> None:
        for node in nodes:
            if node is not None:
                self.use(node, mask)

    def use(self, node: ast.expr, mask: int) -> None:
        """Record that the value of `node` is used with this mask."""
        match node:
            case ast.Name(id=name):
                self.add((self.scope, name), mask)
                self.add((_RESULT, name), _ALL if name in self.functions else 0)
            case ast.Attribute(value=owner, attr=name):
                self.add((_ATTRIBUTE, name), mask)
                definitions = self.functions.get(name, ())
                is_property = all(
                    "property" in map(last_name, x.decorator_list) for x in definitions
                )
                self.add((_RESULT, name), mask if is_property else _ALL)
                is_method = name in _DICT_METHODS and last_name(owner) != "self"
                self.use(owner, _ALL if is_method else 0)
            case ast.Subscript(value=container, slice=index):
                self.use(container, mask if isinstance(index, ast.Slice) else mask << 1)
                self.use(index, 0)
            case ast.Compare(left, operators, others):
                # A guard may be where a parameter takes its value from.
                bound = 0
                for child in (left, *others):
                    bound |= self.local_mask(child)
                is_member = isinstance(operators[0], ast.In | ast.NotIn)
                self.use(left, 0 if is_member else bound)
                self.use_all(others, self.local_mask(left) << 1 if is_member else bound)
            case ast.BoolOp(values=values):
                self.use_all(values, mask)
            case ast.IfExp(test, body, orelse):
                self.use(test, 0)
                self.use_all((body, orelse), mask)
            case ast.UnaryOp(op=operator, operand=operand):
                self.use(operand, 0 if isinstance(operator, ast.Not) else mask)
            case ast.BinOp(left, operator, right):
                mask |= self.merges_in_order(operator)
                self.use(left, mask)
                self.use(right, _ALL if isinstance(operator, ast.Mod) else mask)
            case ast.NamedExpr(target=target, value=value):
                self.use(value, mask | self.target_mask(target))
            case ast.List(elts=items) | ast.Tuple(elts=items) | ast.Set(elts=items):
                for child in items:
                    is_starred = isinstance(child, ast.Starred)
                    self.use(
                        child.value if is_starred else child, mask | 1 if is_starred else mask >> 1
                    )
            case ast.Dict(keys=keys, values=values):
                for key, value in zip(keys, values, strict=True):
                    self.use_all((key, value), mask if key is None else mask >> 1)
            case ast.ListComp() | ast.GeneratorExp() | ast.SetComp() | ast.DictComp():
                self.use_comprehension(
                    node, mask, is_ordered=self.has_ties or not isinstance(node, ast.SetComp)
                )
            case ast.Lambda(body=body):
                self.use(body, _ALL)
                self.visit(node.args)
            case ast.Call():
                self.use_call(node, mask)
            case _:
                for part in ast.iter_child_nodes(node):
                    self.visit(part)

    def merges_in_order(self, operator: ast.operator) -> bool:
        """Return whether an operator may put a dict's items where `==` compares their order."""
        return self.has_ordered_dicts and isinstance(operator, ast.BitOr)

    def use_comprehension(
        self,
        node: ast.ListComp | ast.GeneratorExp | ast.SetComp | ast.DictComp,
        mask: int,
        *,
        is_ordered: bool,
        is_exhausted: bool = False,
    ) -> None:
        if isinstance(node, ast.DictComp) and not node.value:  # `{**row for row in rows}`
            is_ordered = True
            self.use(node.key, mask)
        elif isinstance(node, ast.DictComp):
            is_ordered = bool(mask & 1) or not _has_distinct_keys(node.key, node.generators)
            self.use_all((node.key, node.value), mask >> 1)
        else:
            self.use(node.elt, mask >> 1)
        is_ordered = is_ordered or self.has_effect(node, set())
        for generator in node.generators:
            items = self.target_mask(generator.target) << 1
            if is_exhausted and not is_ordered:
                self.use_stream(generator.iter, items)
            else:
                self.use(generator.iter, items | is_ordered)
            self.use_all(generator.ifs, 0)

    def is_stream(self, node: ast.expr) -> bool:
        """Return whether `node` is a comprehension or a call of `itertools.chain`."""
        is_chain = isinstance(node, ast.Call) and ast.unparse(node.func).removeprefix(
            "itertools."
        ) in {"chain", "chain.from_iterable"}
        is_shadowed = "chain" in self.rebound | self.classes or "chain" in self.functions
        return isinstance(node, ast.GeneratorExp | ast.ListComp) or (is_chain and not is_shadowed)

    def use_stream(self, node: ast.expr, mask: int) -> None:
        """Record that `node` is iterated to its end, and that the order of its items is ignored."""
        match node:
            case ast.GeneratorExp() | ast.ListComp():
                self.use_comprehension(node, mask, is_ordered=False, is_exhausted=True)
            case ast.Call(args=sources) if self.is_stream(node):
                for source in sources:
                    self.use_stream(source, mask if last_name(node) == "chain" else mask << 1)
            case _:
                self.use(node, mask)

    def use_call(self, call: ast.Call, mask: int) -> None:
        name, function = last_name(call), call.func
        arguments = [*call.args, *keyword_values(call)]
        is_defined = name in self.functions
        if is_defined:
            self.use_user_call(call, mask)
        if isinstance(function, ast.Attribute) and name not in {"deepcopy", "replace"}:
            if last_name(function.value) == "self" and isinstance(function.value, ast.Name):
                self.use_all(arguments, 0 if is_defined else _ALL)
            else:
                self.use_method(function.value, name, arguments, mask)
        elif name in self.rebound or name in self.classes or not name:
            self.use_all((function, *arguments), _ALL)
        elif is_defined and name not in PURE_FUNCTIONS:
            pass
        elif name in IGNORE_ARGUMENTS:
            self.use_all(
                (argument for argument in arguments if not isinstance(argument, ast.JoinedStr)), 0
            )
        elif name in COPIES and len(call.args) == 1:
            # `dict` of pairs moves the values up one level, and the last of equal keys wins.
            is_pairs = name == "dict" and not isinstance(
                call.args[0], ast.Attribute | ast.Subscript
            )
            self.use(call.args[0], _ALL if is_pairs else mask)
            self.use_all(arguments[1:], _ALL)
        elif self.ignores_order(call):
            first, inner = call.args[0], mask << 1 if name in {"oneof", "the"} else mask & ~1
            inner |= mask << 1 if name in {"min", "max"} else 0
            if name not in {"all", "any"} and self.is_stream(first):
                self.use_stream(first, inner)
            elif isinstance(first, ast.GeneratorExp | ast.ListComp):
                stops_early = name in {"all", "any"} and isinstance(first, ast.GeneratorExp)
                is_ordered = stops_early and call not in self.searches
                self.use_comprehension(first, inner, is_ordered=is_ordered)
            else:
                self.use(first, inner)
            self.use_all(arguments[1:], mask)
        else:
            self.use_all(arguments, _ALL)

    def ignores_order(self, call: ast.Call) -> bool:
        name = last_name(call)
        if name == "Map" and call.args and _may_repeat_keys(call.args[0]):
            return False
        return (
            name in IGNORE_ORDER
            and len(call.args) == 1
            and not any(keyword.arg in {"key", "start", None} for keyword in call.keywords)
            and not (name in {"sorted", "min", "max"} and self.may_tie(call.args[0]))
            and not (name == "sum" and self.has_floats)
            and not (name not in {"all", "any", "sum"} and self.has_ties)
        )

    def may_tie(self, iterable: ast.expr) -> bool:
        """Return whether distinct items are likely to tie; the engine detects other ties."""
        match iterable:
            case ast.GeneratorExp(item, [loop]) | ast.ListComp(item, [loop]):
                is_whole = isinstance(item, ast.Subscript) or (
                    isinstance(item, ast.Name) and last_name(loop.iter) in {"values", "items"}
                )
            case _:
                is_whole = last_name(iterable) == "values"
        names = map(last_name, walk(iterable))
        has_objects = is_whole and not self.object_holders.isdisjoint(names)
        return has_objects or self.may_yield_sets(iterable)

    def may_yield_sets(self, iterable: ast.expr) -> bool:
        """Return whether the items may be sets, which `<` orders only partially."""
        if isinstance(iterable, ast.GeneratorExp | ast.ListComp):
            if isinstance(iterable.elt, ast.Compare) or last_name(iterable.elt) in {"len", "sum"}:
                return False
        elif last_name(iterable) not in {"values", "chain", "from_iterable"}:
            return False
        names = set(map(last_name, walk(iterable)))
        return _mentions_set(iterable) or not names.isdisjoint(self.set_holders)

    def use_method(self, owner: ast.expr, name: str, arguments: list[ast.expr], mask: int) -> None:
        if name in _LOOKUPS:
            self.use(owner, mask << 1)
            self.use_all(arguments[:1], 0)
            self.use_all(arguments[1:], _ALL if name == "setdefault" else mask)
        elif name in {"keys", "values", "copy"} and not arguments:
            self.use(owner, mask)
        elif name == "items":
            # A pair adds a level: bit 2 of the items is bit 1 of the dict, and bit 0 stays.
            self.use(owner, mask >> 2 << 1 | mask & 1)
        else:
            is_known = name in self.functions and name not in _DICT_METHODS
            is_blind = name in _QUERIES or name in _STORES
            self.use(owner, 0 if is_known or is_blind else _ALL)
            is_modelled = name in _QUERIES or (is_known and name not in methods.MUTATING_METHODS)
            self.use_all(arguments, 0 if is_modelled else _ALL)

    def use_user_call(self, call: ast.Call, mask: int) -> None:
        """Pass masks from the parameters of every function of this name to the arguments."""
        name = last_name(call)
        self.add((_RESULT, name), mask)
        self.use_all(keyword_values(call), _ALL)
        for definition in self.functions[name]:
            scope = self.scopes.get(definition)
            masks = [self.masks.get((scope, arg.arg), 0) for arg in definition.args.args]
            is_plain = not (definition.args.vararg or definition.args.posonlyargs)
            for index, arg in enumerate(call.args):
                # A method call may or may not pass `self`.
                here = masks[index : index + 1 + isinstance(call.func, ast.Attribute)]
                is_known = here and is_plain and name not in self.rebound
                self.use(arg, here[0] | here[-1] if is_known else _ALL)
            if has_starred(call.args):
                self.use_all(call.args, _ALL)


def _holders(nodes: Sequence[ast.AST], is_relevant: Callable[[ast.AST], bool]) -> set[str]:
    """Return the variables and attributes that have a relevant declaration or assignment."""
    return {
        last_name(holder)
        for node in nodes
        if isinstance(node, ast.Assign | ast.AnnAssign) and is_relevant(node)
        for target in (node.targets if isinstance(node, ast.Assign) else [node.target])
        for holder in [target.value if isinstance(target, ast.Subscript) else target]
        if isinstance(holder, ast.Attribute | ast.Name)
    }


def _is_ordered(definition: ast.ClassDef) -> bool:
    """Return whether a dataclass is ordered, and is mutable or may have a list among its fields."""
    calls = (
        decorator for decorator in definition.decorator_list if isinstance(decorator, ast.Call)
    )
    options = {keyword.arg for call in calls for keyword in call.keywords}
    return "order" in options and (
        "frozen" not in options or "list" in map(last_name, walk(definition))
    )


def _mentions_objects(node: ast.AST, classes: set[str]) -> bool:
    return any(
        isinstance(child, ast.List | ast.ListComp) or last_name(child) in classes
        for child in walk(node)
    )


def _mentions_set(node: ast.AST) -> bool:
    return any(
        isinstance(child, ast.Set | ast.SetComp) or last_name(child) in {"set", "frozenset"}
        for child in walk(node)
    )


def _suggests_ties(node: ast.AST) -> bool:
    """Return whether a node may make distinct values compare equal; then the first one wins."""
    if isinstance(node, ast.FunctionDef):
        return node.name in {"__eq__", "__lt__", "__gt__"}
    return isinstance(node, ast.keyword) and node.arg == "compare"


def _suggests_floats(node: ast.AST) -> bool:
    """Return whether a node may produce a float, whose sums depend on the order."""
    is_literal = isinstance(node, ast.Constant) and isinstance(node.value, float)
    return is_literal or isinstance(node, ast.Div) or last_name(node) in {"float", "math"}


def _may_repeat_keys(items: ast.expr) -> bool:
    """Return whether the argument of `Map` may be pairs from a dict, of which the last wins."""
    match items:
        case ast.ListComp(ast.Tuple([key, _]), generators):
            return not _has_distinct_keys(key, generators)
        case _:
            return isinstance(items, ast.ListComp | ast.GeneratorExp | ast.Call)


def _has_distinct_keys(element: ast.expr, generators: list[ast.comprehension]) -> bool:
    match element, generators:
        case ast.Name(id=key), [ast.comprehension(ast.Name(id=name), iterable)]:
            return key == name and last_name(iterable) != "values"
        case ast.Name(id=key), [ast.comprehension(ast.Tuple([ast.Name(id=name), _]), iterable)]:
            return key == name and last_name(iterable) == "items"
        case _:
            return False
