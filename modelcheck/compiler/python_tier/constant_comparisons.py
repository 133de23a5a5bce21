"""Find the comparisons in claims whose operands have no values in common, by declared types.

The compiler rejects `self.node.term != "2"` if `term` is an `int` (MC212).  On the Python tier it
may have stopped before that expression, or may doubt its own types, and the claim holds vacuously.
So this pass does not depend on lowering.  It follows each claim into the user's helpers, and gives
every expression a `TypeHint`, from annotations and constants.  Where an operand has neither, it
takes the types that the compiler has inferred.

CPython does not enforce annotations, so the result is a warning that names the types it rests on.
Invariant: what is not understood is `_UNKNOWN`, which may equal anything.

Tests: `tests/cli/test_constant_comparisons.py`.
"""

from __future__ import annotations

import ast
import builtins
from abc import ABCMeta
from collections import Counter, deque
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import Enum, EnumType
from inspect import getattr_static
from numbers import Number
from types import FunctionType, ModuleType, NoneType
from typing import Final, cast

from modelcheck.compiler.lowering.resolution.record_classes import is_standard_method
from modelcheck.compiler.python_tier.type_hints import HintAnalyser
from modelcheck.lang import old
from modelcheck.lang.sorts import SortMeta
from modelcheck.loader.declarations.classes import Method
from modelcheck.loader.errors.typing import (
    ConstantComparison,
    NonOverlappingComparison,
    TypeMismatch,
)
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.traversal import bound_names, of_type, walk
from modelcheck.loader.user_modules import is_component_module
from modelcheck.runtime.description import ObjectDescription, TypeHint
from modelcheck.runtime.structure import PyObject
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span

_UNKNOWN: Final = TypeHint()
_FAMILIES: Final = (Number, str, (bytes, bytearray), AbstractSet, list, tuple, dict)
"""The standard classes that compare by value.  Those of two families are never equal."""
_TRUTH: Final[Mapping[type, str]] = {
    **dict.fromkeys((ast.Eq, ast.Is, ast.In), "never"),
    **dict.fromkeys((ast.NotEq, ast.IsNot, ast.NotIn), "always"),
}
_SEQUENCES: Final = (list, tuple, deque)
_CONTAINERS: Final = (*_SEQUENCES, set, frozenset, dict, Counter)


def find_constant_comparisons(
    file: LoadedFile,
    root: ObjectDescription,
    claims: Iterable[Method],
    limits: Sequence[Diagnostic],
) -> list[ConstantComparison]:
    """Return a warning for each such comparison, with the `claims` that use it.

    `limits` are the reasons why the spec is not compiled.  No code of the user runs, except for
    annotations.
    """
    analysis = _Analysis(file, limits)
    warnings: dict[Span, ConstantComparison] = {}
    for claim in claims:
        owner = _object_hint(root, claim.path)
        for found in analysis.check_claim(claim.function, owner):
            known = warnings.get(found.span, found)
            warnings[found.span] = replace(known, claims=(*known.claims, claim.qualified_name))
    return [warnings[span] for span in sorted(warnings)]


@dataclass
class _Scope:
    """A function, as called with certain arguments."""

    module: UserModule
    sources: dict[str, list[ast.expr]]
    """The expressions that each local may be bound to.  A star stands for an element of one."""
    hints: dict[str, TypeHint] = field(default_factory=dict[str, TypeHint])
    """The hints of the parameters, and of the locals that have been looked up."""


class _Analysis:
    """An abstract interpretation that ignores control flow, with one visit per kind of call."""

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
        self._findings: dict[Span, list[ConstantComparison | None]] = {}
        """The result of each visit to a comparison."""

    def check_claim(self, function: object, owner: TypeHint) -> list[ConstantComparison]:
        """Return the comparisons that are constant in every call that a claim makes."""
        self._calls.clear()
        self._findings.clear()
        with suppress(Exception):  # Odd classes or deep calls must not cost a spec its verdict.
            self._call(function, [owner])
        return [visits[0] for visits in self._findings.values() if visits[0] and all(visits)]

    def _call(self, callee: PyObject, arguments: Sequence[TypeHint]) -> TypeHint:
        """Check a function of the user, and return the hint of its result."""
        found = _definition(callee, self._file)
        if found is None:
            return _UNKNOWN
        module, definition = found
        call = definition, *(_describe(_union([x, _element(x)])) for x in arguments)
        if call not in self._calls:
            self._calls.add(call)
            nodes = walk(*definition.body)
            scope = _Scope(module, _local_sources(definition))
            parameters = definition.args.posonlyargs + definition.args.args
            given = dict(zip(parameters, arguments, strict=False))
            for parameter in parameters + definition.args.kwonlyargs:
                # The annotation may be wrong, or may be wider for the sake of other callers.
                hints = given.get(parameter, _UNKNOWN), self._declared(parameter.annotation, module)
                if parameter.arg not in bound_names(nodes):
                    scope.hints[parameter.arg] = _union(x for x in hints if x is not _UNKNOWN)
            for node in nodes:
                self._visit(node, scope)
        return self._declared(definition.returns, module)

    def _declared(self, annotation: ast.expr | None, module: UserModule) -> TypeHint:
        if annotation is None:
            return _UNKNOWN
        return self._analyser.analyse(ast.unparse(annotation), module.namespace, {})

    def _visit(self, node: ast.AST, scope: _Scope) -> None:
        match node:
            case ast.Compare(left, [op], [right]) if type(op) in _TRUTH:
                self._compare(node, left, op, right, scope)
            case ast.Match(subject, cases):
                for pattern in _value_patterns(case.pattern for case in cases):
                    self._compare(pattern, subject, ast.Eq(), pattern.value, scope)
            case ast.Call() | ast.Attribute():
                self._hint(node, scope)  # This visits a helper or a property.
            case _:
                pass

    def _compare(
        self,
        node: ast.Compare | ast.MatchValue,
        left: ast.expr,
        op: ast.cmpop,
        right: ast.expr,
        scope: _Scope,
    ) -> None:
        span = scope.module.source.span(node)
        first, second = self._hint(left, scope), self._hint(right, scope)
        if isinstance(op, ast.In | ast.NotIn):
            second = _element(second)
        attributes = {part.attr for part in of_type(walk(left, right), ast.Attribute)}
        is_open = object in _classes(_union([first, second]))
        types, finding = None, None
        if _are_disjoint(first, second) and attributes.isdisjoint(self._mistyped):
            types = "declared", _describe(first), _describe(second)
        elif is_open and span in self._inferred and attributes.isdisjoint(self._skipped):
            types = "inferred", self._inferred[span].left, self._inferred[span].right
        if types:
            text = ast.unparse(ast.Compare(left, [op], [right]))
            finding = ConstantComparison(text, _TRUTH[type(op)], *types, span=span)
        self._findings.setdefault(span, []).append(finding)

    def _hint(self, node: ast.expr, scope: _Scope) -> TypeHint:
        match node:
            case ast.Constant(value):
                return _constant(value)
            case ast.Name(name):
                return self._variable(name, scope)
            case ast.Attribute(owner, name):
                return _union(self._attribute(x, name) for x in self._hint(owner, scope).members)
            case ast.Subscript(container, index) if not isinstance(index, ast.Slice):
                return _item(self._hint(container, scope))
            case ast.Starred(container):
                return _element(self._hint(container, scope))
            case ast.Set(items) | ast.List(items) | ast.Tuple(items):
                cls = getattr(builtins, type(node).__name__.lower())
                return TypeHint(cls, arguments=(_union(self._hint(x, scope) for x in items),))
            case ast.Call():
                return self._result(node, scope)
            case _:
                return _UNKNOWN

    def _variable(self, name: str, scope: _Scope) -> TypeHint:
        if name not in scope.sources:
            return _lookup(scope.module.namespace, name)
        if name not in scope.hints:
            scope.hints[name] = _UNKNOWN  # for `row = row[0]`
            scope.hints[name] = _union(self._hint(x, scope) for x in scope.sources[name])
        return scope.hints[name]

    def _attribute(self, owner: TypeHint, name: str) -> TypeHint:
        match owner.literals, getattr_static(owner.cls, name, None):
            case [ModuleType() as module], _:
                return _lookup(vars(module), name)
            case [EnumType() as enum], _:
                return _lookup(cast("type[Enum]", enum).__members__, name)
            case _, property(fget=getter):
                return self._call(getter, [owner])
            case _:
                return owner.attributes.get(name, _UNKNOWN)

    def _result(self, call: ast.Call, scope: _Scope) -> TypeHint:
        arguments = [self._hint(argument, scope) for argument in call.args]
        if of_type(call.args, ast.Starred):
            arguments.clear()  # Their positions are unknown.
        if isinstance(call.func, ast.Attribute):
            name, owners = call.func.attr, self._hint(call.func.value, scope).members
            return _union(self._method_result(owner, name, arguments) for owner in owners)
        return self._function_result(self._hint(call.func, scope), arguments)

    def _function_result(self, callee: TypeHint, arguments: list[TypeHint]) -> TypeHint:
        function, *_ = callee.literals or (None,)
        return _union(arguments) if function is old else self._call(function, arguments)

    def _method_result(self, owner: TypeHint, name: str, arguments: list[TypeHint]) -> TypeHint:
        if owner.cls is ModuleType:
            return self._function_result(self._attribute(owner, name), arguments)
        if name == "values" and owner.cls is dict:
            return TypeHint(deque, arguments=(_item(owner),))  # Like a view, it has no family.
        method = getattr_static(owner.cls, name, None)
        # A static or class method has no `self`, so only its annotations count.
        return self._call(method, [owner, *arguments] if type(method) is FunctionType else [])


# --- Read the source.


def _definition(callee: PyObject, file: LoadedFile) -> tuple[UserModule, ast.FunctionDef] | None:
    """Return the source of a function in the spec's folder, without its decorators."""
    while (wrapped := getattr_static(callee, "__wrapped__", None)) is not None:
        callee = getattr(callee, "__func__", wrapped)
    if type(callee) is not FunctionType or is_component_module(callee.__module__ or ""):
        return None
    module, code = file.local_module(callee.__module__), callee.__code__
    if module is None or code.co_freevars not in {(), ("__class__",)}:
        return None
    for definition in module.source.find(ast.FunctionDef):
        first_line = [*definition.decorator_list, definition][0].lineno
        if (definition.name, first_line) == (code.co_name, code.co_firstlineno):
            return module, definition
    return None


def _local_sources(definition: ast.FunctionDef) -> dict[str, list[ast.expr]]:
    """Return the values of each local; none if one of its bindings is not understood."""
    nodes = walk(definition.args, *definition.body)
    counts = Counter(bound_names(nodes))
    sources: dict[str, list[ast.expr]] = {name: [] for name in counts}
    for node in nodes:
        match node:
            case ast.Assign([ast.Name(name)], value):
                sources[name].append(value)
            case ast.For(ast.Name(name), items) | ast.comprehension(ast.Name(name), items):
                sources[name].append(ast.Starred(items))
            case _:
                pass
    return {name: found if len(found) == counts[name] else [] for name, found in sources.items()}


def _value_patterns(patterns: Iterable[ast.pattern]) -> Iterator[ast.MatchValue]:
    """Yield the patterns that are compared with the whole subject."""
    for pattern in patterns:
        yield from of_type([pattern], ast.MatchValue)
        if isinstance(pattern, ast.MatchOr):
            yield from _value_patterns(pattern.patterns)


def _stored_attributes(file: LoadedFile, limits: Sequence[Diagnostic]) -> Iterator[str]:
    """Yield the attributes that the statements with these limits may change."""
    sources = file.sources_by_path()
    for limit in limits:
        source = sources.get(limit.span.path, file.source)
        for statement in source.find(ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Expr):
            if statement.lineno <= limit.span.line <= source.span(statement).end_line:
                # The first child is the target, or a call such as `self.items.append(...)`.
                target = next(ast.iter_child_nodes(statement))
                yield getattr(target, "id", "")  # a field's default
                parts = of_type(walk(target), ast.Attribute)
                assigned = [part for part in parts if isinstance(part.ctx, ast.Store)]
                yield from (part.attr for part in assigned or parts)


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
    options = tuple(dict.fromkeys(hints)) or (_UNKNOWN,)
    return options[0] if len(options) == 1 else TypeHint(options=options)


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
    return _union(container.arguments[-1:]) if container.cls in {*_SEQUENCES, dict} else _UNKNOWN


def _classes(hint: TypeHint) -> list[type]:
    classes: list[type] = []
    for member in hint.members:
        classes += map(type, member.literals) if member.literals else [member.cls]
    return [*dict.fromkeys(classes)]


def _describe(hint: TypeHint) -> str:
    return " | ".join(cls.__name__ for cls in _classes(hint)).replace("NoneType", "None")


def _are_disjoint(left: TypeHint, right: TypeHint) -> bool:
    """Return whether `==` is false for all values; a defensive test for `None` does not count."""
    sides = _classes(left), _classes(right)
    families = [{*map(_family, classes)} for classes in sides]
    is_known = None not in families[0] | families[1]
    return is_known and [NoneType] not in sides and families[0].isdisjoint(families[1])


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
