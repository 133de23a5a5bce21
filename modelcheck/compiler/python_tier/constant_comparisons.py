"""Find the comparisons in claims whose operands have no values in common, by declared types.

The compiler rejects `self.node.term != "2"` if `term` is an `int` (MC212).  On the Python tier it
may have stopped before that expression, or may doubt its own types, and the claim holds vacuously.
So this pass does not depend on lowering.  It is an abstract interpretation that ignores control
flow: it follows each claim into the user's helpers, and gives every expression a `TypeHint`, from
annotations and constants.  Where an operand has neither, it takes the types that the compiler has
inferred.

CPython does not enforce annotations, so the result is a warning that names the types it rests on.
Invariant: what is not understood is `_UNKNOWN`, which may equal anything.

Tests: `tests/cli/test_constant_comparisons.py`.
"""

from __future__ import annotations

import ast
from abc import ABCMeta
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import replace
from enum import Enum, EnumType
from functools import partial
from inspect import getattr_static, unwrap
from itertools import chain, pairwise, repeat
from numbers import Number
from operator import attrgetter
from types import FunctionType, MethodType, ModuleType, NoneType
from typing import Any, Final, cast

from modelcheck.compiler.lowering.resolution.record_classes import is_standard_method
from modelcheck.compiler.python_tier.type_hints import HintAnalyser
from modelcheck.lang import old
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.sorts import SortMeta
from modelcheck.loader.declarations.classes import Method
from modelcheck.loader.errors.typing import (
    ConstantComparison,
    NonOverlappingComparison,
    TypeMismatch,
)
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.traversal import (
    bound_names,
    has_starred,
    of_type,
    unqualified_name,
    walk,
)
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span
from modelcheck.tier_runtime.description import ObjectDescription, TypeHint
from modelcheck.tier_runtime.structure import PyObject

_UNKNOWN: Final = TypeHint()
_FAMILIES: Final = (Number, str, (bytes, bytearray), AbstractSet, list, tuple, dict, NoneType)
"""The standard classes that compare by value.  Those of two families are never equal."""
_TRUTH: Final[Mapping[type, str]] = {
    **dict.fromkeys((ast.Eq, ast.Is, ast.In), "never"),
    **dict.fromkeys((ast.NotEq, ast.IsNot, ast.NotIn), "always"),
}
_DISPLAYS: Final[Mapping[type, type]] = {
    ast.JoinedStr: str,
    ast.Tuple: tuple,
    **dict.fromkeys((ast.List, ast.ListComp), list),
    **dict.fromkeys((ast.Set, ast.SetComp), set),
    **dict.fromkeys((ast.Dict, ast.DictComp), dict),
}
_INDEXABLE: Final = (list, tuple, deque, dict, defaultdict)
_CONTAINERS: Final = (*_INDEXABLE, set, frozenset, Counter)


def find_constant_comparisons(
    file: LoadedFile,
    root: ObjectDescription,
    claims: Iterable[Method],
    limits: Sequence[Diagnostic],
) -> list[ConstantComparison]:
    """Return a warning for each such comparison, with the `claims` that use it.

    `limits` are the reasons why the spec is not compiled.  No code of the user runs, except for
    quoted annotations.
    """
    analysis = _Analysis(file, limits)
    warnings: dict[Span, ConstantComparison] = {}
    for claim in claims:
        for span, found in analysis.check_claim(claim, root).items():
            known = warnings.get(span, found)
            warnings[span] = replace(known, claims=(*known.claims, claim.qualified_name))
    return sorted(warnings.values(), key=attrgetter("span"))


class _Analysis:
    """The calls that one claim makes, and what the compiler knows about the spec."""

    def __init__(self, file: LoadedFile, limits: Sequence[Diagnostic]) -> None:
        self._file = file
        self._analyser = HintAnalyser.for_file(file)  # Analysing a union changes shared hints.
        self._inferred = {
            limit.span: limit
            for limit in limits
            if isinstance(limit, NonOverlappingComparison) and limit.is_suspect
        }
        mismatches = [limit for limit in limits if isinstance(limit, TypeMismatch)]
        self._mistyped = {*_stored_attributes(file, mismatches)}
        """The attributes that the compiler has seen to hold more than their declared types."""
        self._skipped = {*_stored_attributes(file, limits)}
        """The attributes whose inferred types may be incomplete."""
        self._calls: set[Hashable] = set()
        self._findings: dict[Span, ConstantComparison] = {}

    def check_claim(self, claim: Method, root: ObjectDescription) -> dict[Span, ConstantComparison]:
        """Return the comparisons that are constant in some call, as the compiler would find."""
        self._calls.clear()
        self._findings.clear()
        with suppress(Exception):  # Odd classes or deep calls must not cost a spec its verdict.
            self.call(unwrap(claim.function), [_object_hint(root, claim.path)])
        return self._findings.copy()

    def call(self, callee: PyObject, arguments: Sequence[TypeHint]) -> TypeHint:
        """Check a function of the user, once for each kind of call, and return its result."""
        function = getattr_static(callee, "__wrapped__", callee)  # as with `@cache`
        found = _definition(function, self._file)
        if found is None:
            return _UNKNOWN
        module, definition = found

        def declared(name: str) -> TypeHint:
            annotation = raw_annotations(function).get(name, Any)
            return self._analyser.analyse(annotation, module.namespace, {})

        call = definition, *map(_describe, arguments)
        if call not in self._calls:
            self._calls.add(call)
            frame = _Frame(self, module, definition)
            frame.locals.update(dict.fromkeys(function.__code__.co_freevars, _UNKNOWN))
            parameters = definition.args.posonlyargs + definition.args.args
            padded = chain(arguments, repeat(_UNKNOWN))
            for parameter, given in zip(parameters, padded, strict=False):
                # The annotation may be wrong, or may be wider for the sake of other callers.
                hints = given, declared(parameter.arg)
                frame.parameters[parameter] = _union(filter(_is_known, hints))
            for node in of_type(walk(*definition.body), ast.Compare, ast.Call, ast.Attribute):
                frame.evaluate(node)
        return declared("return")

    def compare(self, test: ast.Compare, left: TypeHint, right: TypeHint, span: Span) -> None:
        """Record `test`, which has one operator, if it is constant."""
        attributes = {*map(unqualified_name, of_type(walk(test), ast.Attribute))}
        if _is_known(_union([left, right])):
            if not _are_disjoint(left, right) or attributes & self._mistyped:
                return
            types = "declared", _describe(left), _describe(right)
        elif span in self._inferred and attributes.isdisjoint(self._skipped):
            types = "inferred", self._inferred[span].left, self._inferred[span].right
        else:
            return
        truth = _TRUTH[type(test.ops[0])]
        self._findings[span] = ConstantComparison(ast.unparse(test), truth, *types, span=span)


class _Frame:
    """A function, as called with certain arguments."""

    def __init__(
        self, analysis: _Analysis, module: UserModule, definition: ast.FunctionDef
    ) -> None:
        self._analysis, self._module = analysis, module
        self._sources = _local_sources(definition)
        self.parameters: dict[ast.AST, TypeHint] = {}
        self.locals: dict[str, TypeHint] = {}
        """The hints of the variables that have been looked up."""

    def evaluate(self, node: ast.AST) -> TypeHint:
        """Return the hint of an expression or parameter; `*items` stands for any of the items."""
        match node:
            case ast.Constant(value):
                return _constant(value)
            case ast.arg():
                return self.parameters.get(node, _UNKNOWN)
            case ast.Name(name, ast.Load()):
                return self._variable(name)
            case ast.Attribute(owner, name):
                return self._map(partial(self._attribute, name), owner)
            case ast.Subscript(container, index) if not isinstance(index, ast.Slice):
                return self._map(_item, container)
            case ast.Starred(ast.Call(ast.Attribute(mapping, "values"))):
                return self._map(_item, mapping)
            case ast.Starred(ast.Set(items) | ast.List(items) | ast.Tuple(items)):
                return _union(map(self.evaluate, items))
            case ast.Starred(container):
                return self._map(_element, container)
            case ast.Call(callee, arguments):
                hints = [] if has_starred(arguments) else [*map(self.evaluate, arguments)]
                return self._map(partial(self._result, hints), callee)
            case ast.Compare():
                self._compare(node)
                return _UNKNOWN
            case _:
                return TypeHint(_DISPLAYS.get(type(node), object))

    def _map(self, operation: Callable[[TypeHint], TypeHint], operand: ast.expr) -> TypeHint:
        """Apply an operation, which would fail on `None`, to each other member of a union."""
        members = self.evaluate(operand).members
        return _union(operation(member) for member in members if member.cls is not NoneType)

    def _compare(self, node: ast.Compare) -> None:
        span = self._module.source.span(node)
        operands = pairwise([node.left, *node.comparators])
        for op, (left, right) in zip(node.ops, operands, strict=True):
            other = ast.Starred(right) if isinstance(op, ast.In | ast.NotIn) else right
            if type(op) in _TRUTH:
                test = ast.Compare(left, [op], [right])
                self._analysis.compare(test, self.evaluate(left), self.evaluate(other), span)

    def _variable(self, name: str) -> TypeHint:
        if name in self._sources and name not in self.locals:
            self.locals[name] = _UNKNOWN  # for `row = row[0]`
            self.locals[name] = _union(map(self.evaluate, self._sources[name]))
        return self.locals.get(name, _lookup(self._module.namespace, name))

    def _attribute(self, name: str, owner: TypeHint) -> TypeHint:
        match owner.literals, getattr_static(owner.cls, name, None):
            case [ModuleType() as module], _:
                return _lookup(vars(module), name)
            case [EnumType() as enum], _:
                return _lookup(cast("type[Enum]", enum).__members__, name)
            case _, property(fget=getter):
                return self._analysis.call(getter, [owner])
            case _, FunctionType() as method:
                return TypeHint(MethodType, literals=(method,), arguments=(owner,))
            case _, staticmethod(__func__=function):
                return _constant(function)
            case _:
                return owner.attributes.get(name, _UNKNOWN)

    def _result(self, arguments: list[TypeHint], callee: TypeHint) -> TypeHint:
        function, *_ = callee.literals or (None,)
        if function is old:
            return _union(arguments)
        return self._analysis.call(function, [*callee.arguments, *arguments])


# --- Read the source.


def _definition(function: PyObject, file: LoadedFile) -> tuple[UserModule, ast.FunctionDef] | None:
    """Return the source of a function in the spec's folder."""
    if type(function) is not FunctionType:
        return None
    module, code = file.local_module(function.__module__), function.__code__
    if module is None or is_component_module(module.name):
        return None
    for definition in module.source.find(ast.FunctionDef):
        first_line = [*definition.decorator_list, definition][0].lineno
        if (definition.name, first_line) == (code.co_name, code.co_firstlineno):
            return module, definition
    return None


def _local_sources(definition: ast.FunctionDef) -> dict[str, list[ast.AST]]:
    """Return the values of each local.  A binding that is not understood stands for itself."""
    values: dict[ast.AST, ast.AST] = {}
    sources: dict[str, list[ast.AST]] = defaultdict(list)
    for node in walk(definition.args, *definition.body):  # A statement precedes its targets.
        match node:
            case ast.Assign([target], value) | ast.AnnAssign(target, _, value) if value:
                values[target] = value
            case ast.For(target, items) | ast.comprehension(target, items):
                values[target] = ast.Starred(items)
            case ast.Call(ast.Name("isinstance"), [ast.Name(name), _]):
                sources[name].append(node)  # It is meant to have several types.
            case _:
                for name in bound_names([node]):
                    sources[name].append(values.get(node, node))
    return sources


def _stored_attributes(file: LoadedFile, limits: Sequence[Diagnostic]) -> Iterator[str]:
    """Yield the attributes that the statements with these limits may change."""
    sources = file.sources_by_path()
    for limit in limits:
        source = sources.get(limit.span.path, file.source)
        for statement in source.find(ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Expr):
            if statement.lineno <= limit.span.line <= source.span(statement).end_line:
                # The first child is the target, or a call such as `self.items.append(...)`.
                target = next(ast.iter_child_nodes(statement))
                yield unqualified_name(target)  # a field's default
                parts = of_type(walk(target), ast.Attribute)
                assigned = [part for part in parts if isinstance(part.ctx, ast.Store)]
                yield from map(unqualified_name, assigned or parts)


# --- Build and compare hints.


def _object_hint(description: ObjectDescription, path: str = "") -> TypeHint:
    """Return the hint of the spec, or of its component at the dotted `path`."""
    if path:
        first, _, rest = path.partition(".")
        return _object_hint(description.components[first], rest)
    components = {name: _object_hint(part) for name, part in description.components.items()}
    return TypeHint(description.cls, attributes={**description.fields, **components})


def _constant(value: object) -> TypeHint:
    return TypeHint(type(value), literals=(value,))


def _lookup(namespace: Mapping[str, object], name: str) -> TypeHint:
    return _constant(namespace[name]) if name in namespace else _UNKNOWN


def _union(hints: Iterable[TypeHint]) -> TypeHint:
    """Return the hint that admits all of these; with none, nothing is known."""
    return TypeHint(options=tuple(dict.fromkeys(hints)))


def _element(container: TypeHint) -> TypeHint:
    """Return the hint of what `for` yields, and `in` looks for."""
    match container.literals:
        case [EnumType() | SortMeta() as cls]:
            return TypeHint(cls)
        case [values] if type(values) in _CONTAINERS:
            return _union(map(TypeHint, dict.fromkeys(map(type, values))))
        case _:
            return _union(container.arguments[:1]) if container.cls in _CONTAINERS else _UNKNOWN


def _item(container: TypeHint) -> TypeHint:
    """Return the hint of `container[index]`."""
    return _union(container.arguments[-1:]) if container.cls in _INDEXABLE else _UNKNOWN


def _classes(hint: TypeHint) -> list[type]:
    classes: list[type] = []
    for member in hint.members:
        classes += map(type, member.literals) if member.literals else [member.cls]
    return [*dict.fromkeys(classes)]


def _is_known(hint: TypeHint) -> bool:
    return object not in _classes(hint)


def _describe(hint: TypeHint) -> str:
    names: Iterable[str] = map(attrgetter("__name__"), _classes(hint))
    return " | ".join(names).replace("NoneType", "None")


def _are_disjoint(left: TypeHint, right: TypeHint) -> bool:
    """Return whether `==` is false for all values; a defensive test for `None` does not count."""
    first, second = {*map(_family, _classes(left))}, {*map(_family, _classes(right))}
    is_none_test = {NoneType} in (first, second)
    return None not in first | second and not is_none_test and first.isdisjoint(second)


def _family(cls: type) -> Hashable | None:
    """Return a key that `cls` shares with all classes that it may equal; `None` if unknown."""
    equality = getattr_static(cls, "__eq__")
    if not is_standard_method(equality):
        return None
    for family in _FAMILIES:
        if issubclass(cls, family):  # also `bool`, an `IntEnum` or a named tuple
            return family
    # An instance may be of a subclass with another `__eq__`, or of a registered class.
    is_final = not type.__subclasses__(cls) and not isinstance(cls, ABCMeta)
    is_nominal = equality is object.__eq__ or "__dataclass_fields__" in vars(cls)
    return cls if is_final and is_nominal else None
