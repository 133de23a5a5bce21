"""Find the constants, types and classes that depend on symbolic parameters.

The analysis is conservative and by name; a dependency that it cannot follow is a diagnostic.
Function bodies are skipped, since constants keep their names in the IR.
"""

from __future__ import annotations

import ast
import gc
import inspect
import re
import sys
import typing
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import field, replace
from types import CodeType, FrameType, UnionType
from typing import Final, ForwardRef, TypeAlias, cast

from modelcheck.compiler.lowering.expressions.operators import ARITH_OPS
from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Compare,
    Conditional,
    Constant,
    Domain,
    Expr,
    Literal,
    Negate,
    Relation,
    Size,
)
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import INT, IntType, IterableType, SortType
from modelcheck.lang import Component, Spec, one
from modelcheck.lang.lazy_annotations import is_annotate_function, raw_annotations
from modelcheck.lang.sorts import SortMeta
from modelcheck.loader.declarations import annotations as type_annotations
from modelcheck.loader.declarations.component_defaults import default_stores
from modelcheck.loader.errors.parametric import SymbolicSortSize, UnsupportedDependency
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.base_classes import statement_names
from modelcheck.loader.syntax.canonical_iteration import CANONICAL_ITERATION
from modelcheck.loader.syntax.language_imports import ApiImports, find_api_imports
from modelcheck.loader.syntax.parameters import find_parameters
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import module_classes, named_assignments
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names
from modelcheck.source.span import SourceFile, Span

DependencyMap: TypeAlias = Mapping[str, frozenset[str]]
"""The symbolic parameters that each module-level name may depend on."""

_Node: TypeAlias = ast.expr | ast.stmt | ast.keyword

_REFLECTION: Final = ("eval", "exec", "globals", "importlib", "inspect", "locals", "sys", "vars")
"""Names through which a file can read any constant."""

_MAX_SNIPPET_LENGTH: Final = 60

_HINT: Final = "compute it in the body of the function that uses it"
_ARGUMENT_HINT: Final = f"pass the value in each call, or {_HINT}"
_DEFAULT_HINT: Final = (
    f"pass the value to the constructor, or {_HINT}; "
    "a field of a dataclass may have `field(default_factory=lambda: ...)`"
)
_QUOTED_HINT: Final = "write the type without quotes, at the top level of the file"
_EACH_HINT: Final = (
    "give it a tuple of integer literals, or make it a field whose values `@init` chooses: "
    "`self.quota = {p: oneof([0, 1, 2]) for p in Process}`"
)
QUOTIENT_HINT: Final = (
    "compare the quotient itself with an integer, as in `votes > N / 2`, or use `//`: "
    "`N // 2` rounds down, and `(N + 1) // 2` rounds up"
)
_AGGREGATES: Final = frozenset({"abs", "len", "max", "min", "sum"})
_BUILTIN_TYPES: Final = {"bool", "dict", "frozenset", "int", "list", "set", "str", "tuple"}
_EXTREMA: Final = {"max": Relation.GE, "min": Relation.LE}
"""How the result of each builtin compares with its other argument."""
_SIZE_READERS: Final = (SortMeta.__len__.__code__, SortMeta.__iter__.__code__)


@frozen
class Dependencies:
    """How the constants, types and classes of a file depend on symbolic parameters.

    `definitions` has the dependent constants in source order, and `arithmetic` lowers expressions
    over them. `aliases` has the dependent type aliases, and `classes` the top-level classes.
    `arbitrary` has the source of the constants that stand for any value, and `sizes` the computed
    sizes of symbolic sorts.
    """

    by_name: DependencyMap
    definitions: tuple[tuple[str, Expr], ...]
    arithmetic: ConstantExprLowerer
    aliases: Mapping[str, ast.expr]
    classes: Mapping[str, ast.ClassDef]
    diagnostics: tuple[Diagnostic, ...]
    arbitrary: Mapping[str, ast.expr]
    sizes: Mapping[str, Expr]

    def parameters_in(self, *nodes: ast.AST) -> frozenset[str]:
        """Return the symbolic parameters that `nodes` may depend on."""
        return frozenset[str]().union(*(_symbolic_dependencies(x, self.by_name) for x in nodes))


def _symbolic_dependencies(node: ast.AST, by_name: DependencyMap) -> frozenset[str]:
    """Return the symbolic parameters that the names read in `node` may depend on."""
    names = [child for child in ast.walk(node) if isinstance(child, ast.Name)]
    read = (name.id for name in names if isinstance(name.ctx, ast.Load))
    return frozenset[str]().union(*(by_name.get(name, frozenset()) for name in read))


def analyse_dependencies(
    file: LoadedFile,
    symbolic: tuple[str, ...],
    sorts: Mapping[str, SortType],
    defaults: AbstractSet[Span],
) -> Dependencies:
    """Find what depends on the `symbolic` parameters in `file`.

    `sorts` has those that are sorts. `defaults` locates the defaults that are compiled as
    assignments in `@init`, and so are skipped like function bodies.
    """
    tree = type_annotations.normalise_annotations(parse(file.source))
    by_name = transitive_dependencies(tree, symbolic)
    visitor = _DependencyVisitor(file.source, tree, by_name, symbolic, file, sorts, defaults)
    return visitor.analyse({name: x for name, x in file.namespace.items() if type(x) is int})


def evaluate_in(file: LoadedFile, node: ast.expr) -> object:
    """Return the value of a part of an annotation, or an `InvalidAnnotation`."""
    return type_annotations.evaluate_annotation(ast.unparse(node), file.namespace)


def transitive_dependencies(tree: ast.Module, symbolic: tuple[str, ...]) -> DependencyMap:
    """Return which of the `symbolic` parameters each module-level name may depend on."""
    by_name = {name: frozenset({name}) for name in symbolic}
    by_name |= dict.fromkeys(_REFLECTION, frozenset(symbolic))
    previous: dict[str, frozenset[str]] = {}
    while previous != by_name:
        previous = dict(by_name)
        for statement in tree.body:
            if isinstance(statement, ast.ClassDef) and statement.name in symbolic:
                continue  # it has every size, whatever its `size=` reads
            value = statement.value if isinstance(statement, ast.AnnAssign) else statement
            for name in _changed_names(statement):
                if value is not None and (parameters := _symbolic_dependencies(value, by_name)):
                    by_name[name] = by_name.get(name, frozenset()) | parameters
    return by_name


def _changed_names(statement: ast.stmt) -> list[str]:
    """Return the names that a top-level statement binds or deletes."""
    nodes = () if isinstance(statement, ast.FunctionDef | ast.ClassDef) else ast.walk(statement)
    deleted = [x.id for x in nodes if isinstance(x, ast.Name) and isinstance(x.ctx, ast.Del)]
    return [*statement_names(statement), *deleted]


@frozen
class _DependencyVisitor:
    source: SourceFile
    tree: ast.Module
    by_name: DependencyMap
    symbolic: tuple[str, ...]
    file: LoadedFile
    sorts: Mapping[str, SortType]
    defaults: AbstractSet[Span]

    def analyse(self, integers: Mapping[str, int]) -> Dependencies:
        api = find_api_imports(self.tree)
        values = {n: v for n, v in integers.items() if n not in self.by_name or n in self.symbolic}
        arithmetic = ConstantExprLowerer(self.source, values, self.by_name.keys(), self.sorts)
        with_extrema = replace(arithmetic, extrema=self._builtin_extrema())
        diagnostics = [*self._check_rebinding()]
        definitions: list[tuple[str, Expr]] = []
        aliases: dict[str, ast.expr] = {}
        arbitrary: dict[str, ast.expr] = {}
        sizes: dict[str, Expr] = {}
        declared = find_parameters(self.tree, self.source)
        quotas = {name for name, x in declared.parameters.items() if x.sort in self.sorts}
        for statement in self.tree.body:
            match statement:
                case (
                    ast.AnnAssign(target=ast.Name(id=name), value=value)
                    | ast.Assign(targets=[ast.Name(id=name)], value=value)
                ) if value is not None:
                    if name in self.symbolic or not _symbolic_dependencies(value, self.by_name):
                        continue
                    if self._is_sort_element(value, api):
                        continue
                    expression, definition = arithmetic.lower(value), with_extrema.lower(value)
                    may_be_alias = _may_be_alias(statement, self.file.namespace.get(name))
                    if may_be_alias and self._is_type(value, aliases):
                        aliases[name] = value
                    elif name in quotas:
                        arbitrary[name] = value
                    elif name in integers and self._is_arbitrary(value, expression, arbitrary):
                        arbitrary[name], values[name] = value, integers[name]
                    elif definition is None or name not in integers:
                        diagnostic = self._unsupported_dependency(f"`{name}`", value)
                        if any(isinstance(node, ast.Div) for node in ast.walk(value)):
                            diagnostic = replace(diagnostic, advice=QUOTIENT_HINT)
                        elif name not in integers:
                            diagnostic = replace(diagnostic, advice=_constant_hint(value, api))
                        diagnostics.append(diagnostic)
                    else:
                        definitions.append((name, definition))
                        values[name] = integers[name]
                case ast.ClassDef(name=name):
                    if name in self.sorts and name in declared.computed:
                        size = arithmetic.lower(declared.computed[name].expression)
                        if size is not None and self._is_linear(size):
                            sizes[name] = size
                    diagnostics += self._check_class(statement, api, is_sized=name in sizes)
                case ast.FunctionDef():
                    nodes = _definition_time_nodes(statement)
                    subject = "a default or decorator"
                    diagnostics += self._check_import_time_code(subject, nodes, _ARGUMENT_HINT)
                case _ if _symbolic_dependencies(statement, self.by_name):
                    diagnostics.append(self._unsupported_dependency("this statement", statement))
                case _:
                    pass
        diagnostics += self._check_quoted_aliases(aliases)
        return Dependencies(
            self.by_name,
            tuple(definitions),
            arithmetic,
            aliases,
            {cls.name: cls for cls in module_classes(self.tree)},
            tuple(diagnostics),
            arbitrary,
            sizes,
        )

    def _builtin_extrema(self) -> AbstractSet[str]:
        """Return which of `max` and `min` may define a constant, in a proof over sorts."""
        return _EXTREMA.keys() - self.file.namespace.keys() if self.sorts else frozenset()

    def _check_quoted_aliases(self, aliases: Mapping[str, ast.expr]) -> Iterator[Diagnostic]:
        """Report `Count = "Literal[0, N]"`: `typing` evaluates it, but its names are hidden."""
        # A string may be computed, so values are parsed, and not their source.  If the source is
        # dependent itself, as that of a `TypeAlias` is, the other checks see it.
        hidden = {
            name: quoted
            for name, source, value in self._defined_values()
            if not _symbolic_dependencies(source, self.by_name)
            for quoted in _quoted_types(value, place=source)
            if self._is_dependent_type(quoted, aliases)
        }
        # A string that is used as a type is no mere text, so it must have a form known to be safe.
        for name, quoted in self._strings_used_as_types(aliases):
            if self._is_dependent_type(quoted, aliases) or not self._is_type(quoted, aliases):
                hidden.setdefault(name, quoted)
        for name, quoted in hidden.items():
            diagnostic = self._unsupported_dependency(f"`{name}`", quoted)
            yield replace(diagnostic, advice=_QUOTED_HINT)

    def _strings_used_as_types(
        self, aliases: Mapping[str, ast.expr]
    ) -> Iterator[tuple[str, ast.expr]]:
        """Yield each string that an annotation or alias leads to, parsed, after a name for it."""
        namespace = self.file.namespace
        for annotation in (*_annotations_in(self.tree), *aliases.values()):
            yield from self._strings_behind(annotation, namespace, set())
        for cls in module_classes(self.tree):  # An annotation may read a constant of its class.
            scope = {**namespace, **getattr(namespace.get(cls.name), "__dict__", {})}
            for annotation in _annotations_in(cls):
                yield from self._strings_behind(annotation, scope, set())
        for name, source, value in self._defined_values():
            for unwritten in self._unwritten_annotations(value):
                for quoted in _quoted_types(unwritten, place=source):
                    yield name, quoted
                    yield from self._strings_behind(quoted, namespace, set())

    def _unwritten_annotations(self, value: object) -> Iterator[object]:
        """Yield the annotations that a class has from a call, as `NamedTuple("R", [...])`."""
        if not isinstance(value, type):
            return
        namespace = self.file.namespace
        written = [namespace.get(cls.name) for cls in module_classes(self.tree)]
        for cls in value.__mro__:
            is_nested = cls.__qualname__ != cls.__name__  # only a `class` statement does that
            if cls.__module__ == namespace["__name__"] and not is_nested and cls not in written:
                yield from raw_annotations(cls).values()

    def _defined_values(self) -> Iterator[tuple[str, ast.AST, object]]:
        """Yield the name, source and value of what the module and its classes define."""
        scopes = [(self.tree.body, self.file.namespace)]
        for cls in module_classes(self.tree):
            attributes = getattr(self.file.namespace.get(cls.name), "__dict__", {})
            scopes.append((cls.body, attributes))
        for body, namespace in scopes:
            for statement in body:
                source = getattr(statement, "value", None) or statement
                for name in statement_names(statement):
                    yield name, source, namespace.get(name)

    def _strings_behind(
        self, node: ast.AST, scope: Mapping[str, object], seen: set[str]
    ) -> Iterator[tuple[str, ast.expr]]:
        """Yield each string to which a part of a type evaluates, parsed, after that part's text.

        Like `typing`, this goes on into the strings: `Count = "TYPES[0]"` may lead to another.
        `seen` has the parts so far, since a type may be recursive.
        """
        if not isinstance(node, ast.expr) or (text := ast.unparse(node)) in seen:
            return
        seen.add(text)
        # The strings that are left in a normalised type are values, as in `Literal["a"]`.
        if not (isinstance(node, ast.Constant) or _symbolic_dependencies(node, self.by_name)):
            with suppress(Exception):  # It may name a local.  Then its parts are tried.
                for quoted in _quoted_types(eval(text, {**scope}), node):  # noqa: S307
                    yield text, quoted
                    yield from self._strings_behind(quoted, scope, seen)
                if not isinstance(node, ast.Tuple):
                    return
        for child in ast.iter_child_nodes(node):
            yield from self._strings_behind(child, scope, seen)

    def _is_dependent_type(self, quoted: ast.expr, aliases: Mapping[str, ast.expr]) -> bool:
        """Return whether a parsed string has a dependent subscript, or names a bounded alias.

        So `PREPARE = "P"` is only a string, and so is `VOTE = "Vote"` if `Vote = tuple[P, int]`.
        """
        if self._is_plain_container(quoted):
            return False
        for node in ast.walk(quoted):
            match node:
                case ast.Subscript() if _symbolic_dependencies(node, self.by_name):
                    return True
                case ast.Name(name) if name in aliases and self._may_have_bound(aliases[name]):
                    return True
                case _:
                    pass
        return False

    def _is_plain_container(self, node: ast.expr) -> bool:
        """Return whether a type has only classes in builtin containers, as `dict[P, int]`."""
        namespace = self.file.namespace
        match node:
            case ast.Name(name):
                if name in namespace:  # The bounds within a class are checked at the class.
                    return isinstance(namespace[name], type) and name not in _BUILTIN_TYPES
                return name in _BUILTIN_TYPES
            case ast.Constant(value):
                return value in {None, ...}
            case ast.Subscript(ast.Name(name) as head, arguments) if name in _BUILTIN_TYPES:
                parts = [head, arguments]
            case ast.BinOp(left, ast.BitOr(), right):
                parts = [left, right]
            case ast.Tuple(items):
                parts = items
            case _:
                return False
        return all(self._is_plain_container(part) for part in parts)

    def _may_have_bound(self, alias: ast.expr) -> bool:
        """Return whether a type has a call, as in `len(P)`, or a dependent name besides sorts."""
        others = {name: self.by_name[name] for name in self.by_name.keys() - self.sorts.keys()}
        has_call = any(isinstance(node, ast.Call) for node in ast.walk(alias))
        return has_call or bool(_symbolic_dependencies(alias, others))

    def _is_type(self, node: ast.expr, aliases: Mapping[str, ast.expr]) -> bool:
        """Return whether `node` is the same type at every size, apart from what constrains it."""
        match node:
            case _ if not _symbolic_dependencies(node, self.by_name):
                return True
            case ast.Name(name):
                return name in aliases or isinstance(self.file.namespace.get(name), type)
            case ast.BinOp(left, ast.BitOr(), right):
                parts = [left, right]
            case ast.Tuple(items) | ast.List(items):
                parts = items
            case ast.Subscript(head, arguments):
                generic, parts = evaluate_in(self.file, head), [head, arguments]
                if generic is typing.Annotated and isinstance(arguments, ast.Tuple):
                    parts = [head, arguments.elts[0]]
                elif generic is typing.Literal:
                    parts = [head]
                elif typing.get_origin(evaluate_in(self.file, node)) is None:
                    return False
            case _:
                return False
        return all(self._is_type(part, aliases) for part in parts)

    def _is_arbitrary(
        self, value: ast.expr, lowered: Expr | None, arbitrary: Mapping[str, ast.expr]
    ) -> bool:
        """Return whether an integer constant is a product of unknowns, or an aggregate of a quota.

        A proof for sorts of every size holds for any value of it, and so for the real one.  Nothing
        follows what the computation does besides, so it may call only a few builtins.
        """
        if lowered is not None:
            return bool(self.sorts) and not self._is_linear(lowered)
        nodes = [*ast.walk(value)]
        callees = {ast.unparse(node.func) for node in nodes if isinstance(node, ast.Call)}
        callees -= _AGGREGATES - _definition_names(self.tree)
        callees -= {f"{name}.values" for name in arbitrary}
        has_effects = any(isinstance(node, ast.NamedExpr | ast.keyword) for node in nodes)
        reads_quota = any(isinstance(node, ast.Name) and node.id in arbitrary for node in nodes)
        return reads_quota and not (callees or has_effects)

    def _is_linear(self, expression: Expr) -> bool:
        return is_linear(expression, self.by_name.keys())

    def _is_sort_element(self, value: ast.expr, api: ApiImports) -> bool:
        """Return whether `value` is `one(Sort)`, which exists at every size of the sort."""
        match value:
            case ast.Call(func=function, args=[ast.Name(id=name)], keywords=[]):
                return api.resolve(function) == "one" and name in self.sorts
            case _:
                return False

    def _check_rebinding(self) -> Iterator[Diagnostic]:
        """Report dependent names that are bound more than once."""
        seen: set[str] = set()
        for statement in self.tree.body:
            names = _changed_names(statement)
            if isinstance(statement, ast.ImportFrom) and names == ["*"]:
                module = self.file.imported.get(statement.module or "")
                names = [*module.namespace] if module else []
            for name in names:
                if name in seen and name in self.by_name and name not in _REFLECTION:
                    yield self._unsupported_dependency(f"`{name}`", statement, self.by_name[name])
            seen |= {*names}

    def _check_class(
        self, node: ast.ClassDef, api: ApiImports, *, is_sized: bool
    ) -> Iterator[Diagnostic]:
        """Check a class; `is_sized` if it is a sort whose size the proof takes as a fact."""
        check, subject = self._check_import_time_code, f"the class `{node.name}`"
        if any(api.resolve(base) in {"Symmetric", "Ordered"} for base in node.bases):
            for keyword in node.keywords:
                if not is_sized and _symbolic_dependencies(keyword, self.by_name):
                    text, span = ast.unparse(keyword.value), self.source.span(keyword.value)
                    yield SymbolicSortSize(node.name, text, span=span)
        else:
            yield from check(subject, [*node.bases, *node.keywords])
        yield from check(subject, node.decorator_list)
        for statement in node.body:
            match statement:
                case ast.FunctionDef(name=name):
                    nodes = _definition_time_nodes(statement)
                    nodes = (x for x in nodes if not self._is_process_over_sort(x, api))
                    yield from check(f"a default or decorator of `{name}`", nodes, _ARGUMENT_HINT)
                case ast.AnnAssign(value=value) | ast.Assign(value=value) if (
                    value is not None and self.source.span(value) in self.defaults
                ):
                    pass
                case ast.AnnAssign(target=target, value=value):
                    if value is not None:
                        default = f"the default of `{ast.unparse(target)}`"
                        yield from check(default, self._uncompiled_parts(value), _DEFAULT_HINT)
                case _:
                    yield from check(subject, [statement])

    def _uncompiled_parts(self, default: ast.expr) -> list[ast.expr]:
        """Return what to check of a default.  A factory's body is compiled into each call."""
        match default:
            case ast.Call(function, [], [ast.keyword("default_factory", ast.Lambda(args))]) if (
                evaluate_in(self.file, function) is field and not ast.unparse(args)
            ):
                return []
            case _:
                return [default]

    def _is_process_over_sort(self, decorator: ast.expr, api: ApiImports) -> bool:
        match decorator:
            case ast.Call(function, [ast.Name(name)]):
                return api.resolve(function) == "process" and name in self.sorts
            case _:
                return False

    def _check_import_time_code(
        self, description: str, nodes: Iterable[_Node], hint: str = _HINT
    ) -> Iterator[Diagnostic]:
        """Report dependencies in code that runs at import time.

        A dependent class or function may be mentioned there, but not called.
        """
        definitions = _definition_names(self.tree)
        values = {name: uses for name, uses in self.by_name.items() if name not in definitions}
        for node in nodes:
            calls = [child.func for child in ast.walk(node) if isinstance(child, ast.Call)]
            parameters = _symbolic_dependencies(node, values).union(
                *(_symbolic_dependencies(call, self.by_name) for call in calls)
            )
            if parameters:
                diagnostic = self._unsupported_dependency(description, node, parameters)
                yield replace(diagnostic, advice=hint)

    def _unsupported_dependency(
        self, description: str, node: _Node, parameters: frozenset[str] | None = None
    ) -> UnsupportedDependency:
        snippet = _shorten(ast.unparse(node).partition("\n")[0])
        if isinstance(node, ast.Subscript):  # its strings were parsed as forward references
            snippet = source_snippet(self.source, self.source.span(node))
        names = format_names(
            _symbolic_dependencies(node, self.by_name) if parameters is None else parameters
        )
        return UnsupportedDependency(description, names, snippet, span=self.source.span(node))


def _annotations_in(root: ast.AST) -> Iterator[ast.expr]:
    """Yield the annotations of variables, parameters and results."""
    for node in ast.walk(root):
        yield from filter(None, (getattr(node, name, None) for name in ("annotation", "returns")))


def _quoted_types(value: object, place: ast.AST) -> Iterator[ast.expr]:
    """Yield, parsed, the strings that `typing` would evaluate if `value` were an annotation."""
    text = value.__forward_arg__ if isinstance(value, ForwardRef) else value
    if isinstance(text, str):
        constant = ast.copy_location(ast.Constant(text), place)
        yield type_annotations.parse_forward_references(constant)
    elif typing.get_origin(value) is typing.Annotated:
        yield from _quoted_types(typing.get_args(value)[0], place)
    elif typing.get_origin(value) is not typing.Literal:
        for argument in typing.get_args(value):
            yield from _quoted_types(argument, place)


def _constant_hint(value: ast.expr, api: ApiImports) -> str:
    """Return the rewrite for a constant that is not an integer."""
    is_table = isinstance(value, ast.Call) and api.resolve(value.func) == "each"
    return _EACH_HINT if is_table else _HINT


def _definition_names(tree: ast.Module) -> set[str]:
    return {node.name for node in tree.body if isinstance(node, ast.FunctionDef | ast.ClassDef)}


def source_snippet(source: SourceFile | None, span: Span) -> str:
    """Return the start of the text at `span`, for a message."""
    if source is None or not span.line:
        return "..."
    end = span.end_column - 1 if span.end_line == span.line else None
    return _shorten(source.line(span.line)[span.column - 1 : end])


def _shorten(text: str) -> str:
    return text if len(text) <= _MAX_SNIPPET_LENGTH else f"{text[:_MAX_SNIPPET_LENGTH]}..."


def format_names(names: frozenset[str]) -> str:
    """Format names as a sorted, comma-separated list."""
    return quote_names(sorted(names))


def _may_be_alias(statement: ast.AnnAssign | ast.Assign, value: object) -> bool:
    if isinstance(statement, ast.AnnAssign):
        return "TypeAlias" in ast.unparse(statement.annotation)
    if isinstance(statement.value, ast.BinOp):
        return typing.get_origin(value) in {UnionType, typing.Union}
    return isinstance(statement.value, ast.Subscript)


def _definition_time_nodes(function: ast.FunctionDef) -> Iterator[ast.expr]:
    """Yield the expressions that are evaluated when a function is defined."""
    yield from function.decorator_list
    yield from function.args.defaults
    yield from (default for default in function.args.kw_defaults if default is not None)


# --- Lower integer constant expressions, such as `(N + T) // 2 + 1`, to IR.


def is_linear(expression: Expr, symbolic: AbstractSet[str]) -> bool:
    """Return whether no product has a size or a `symbolic` constant in both factors."""

    def is_symbolic(factor: Expr) -> bool:
        return any(
            isinstance(node, Size) or (isinstance(node, Constant) and node.name in symbolic)
            for node in walk(factor)
        )

    products = (x for x in walk(expression) if isinstance(x, Arith) and x.op is ArithOp.MUL)
    return not any(is_symbolic(product.left) and is_symbolic(product.right) for product in products)


def synthetic_literal(value: int) -> Literal:
    """Return an integer literal without a source location."""
    return Literal(value, IntType(value, value))


@frozen
class ConstantExprLowerer:
    """Lowers arithmetic over a file's integer constants, whose values are in `integers`.

    `symbolic` names those that may be 0 and so cannot be divisors; `sorts` has the sorts of
    symbolic size.
    """

    source: SourceFile
    integers: Mapping[str, int]
    symbolic: AbstractSet[str]
    sorts: Mapping[str, SortType] = field(default_factory=dict[str, SortType])
    extrema: AbstractSet[str] = frozenset()
    """Which of `max` and `min` to lower.  Neither in a bound: certificates have it dropped."""

    def lower(self, node: ast.expr) -> Expr | None:
        """Lower `node`, or return `None` if it is not plain integer arithmetic."""
        span = self.source.span(node)
        match node:
            case ast.Constant(value=int(value)) if not isinstance(value, bool):
                return Literal(value, IntType(value, value), span=span)
            case ast.Name(id=name) if name in self.integers:
                return Constant(name, self.integers[name], INT, span=span)
            case ast.Call(func=ast.Name(id="len"), args=[ast.Name(id=name)], keywords=[]) if (
                name in self.sorts
            ):
                sort = self.sorts[name]
                elements = Domain(sort, IterableType(sort, ordered=not sort.symmetric), span=span)
                return Size(elements, span=span)
            case ast.Call(ast.Name(name), [first, second], []) if name in self.extrema:
                return self._lower_extremum(_EXTREMA[name], first, second, span)
            case ast.UnaryOp(op=ast.USub(), operand=inner):
                operand = self.lower(inner)
                return None if operand is None else Negate(operand, span=span)
            case ast.BinOp(left=left_node, op=operator, right=right_node) if (
                type(operator) in ARITH_OPS
            ):
                op = ARITH_OPS[type(operator)]
                left, right = self.lower(left_node), self.lower(right_node)
                if left is None or right is None or not self._has_nonzero_divisor(op, right):
                    return None
                return Arith(op, left, right, span=span)
            case _:
                return None

    def _lower_extremum(
        self, relation: Relation, first: ast.expr, second: ast.expr, span: Span
    ) -> Expr | None:
        left, right = self.lower(first), self.lower(second)
        if left is None or right is None:
            return None
        return Conditional(Compare(relation, left, right, span=span), left, right, INT, span=span)

    def _has_nonzero_divisor(self, op: ArithOp, right: Expr) -> bool:
        if op not in {ArithOp.FLOORDIV, ArithOp.MOD}:
            return True
        match right:
            case Literal(value=value):
                return value != 0
            case Constant(name, value):
                return name not in self.symbolic and value != 0
            case _:
                return False


# --- Find the values that are computed from a symbolic parameter while the file is imported.
#
# They become literals in the IR. Comparing two lowerings would miss one that is equal at the sizes
# tried, such as `len(P) // 10`, and an analysis by name would miss an alias or a callback. So the
# file is executed again under a profiler, which sees every call, whatever leads to it.


_Position: TypeAlias = tuple[int | None, ...]
"""The first line, last line, first column and last column of an instruction."""


def reject_precomputed_values(
    loaded: LoadedFile, module: Module, dependencies: Dependencies
) -> Iterator[Diagnostic]:
    """Yield MC343 for each such value, unless the proof takes it from its source instead."""
    followed = {*_compiled_defaults(loaded, module), *_tracked_sizes(loaded, dependencies)}
    for _, target, value in named_assignments(loaded.tree.body):
        if value is not None and target.id in dependencies.arbitrary:
            followed.add(value)
    rejected: dict[ast.expr | ast.stmt, frozenset[str]] = {}
    by_line: dict[int | None, list[ast.expr | ast.stmt]] = {}
    for node in ast.walk(loaded.tree):
        if isinstance(node, ast.expr | ast.stmt):
            for line in range(node.lineno, (node.end_lineno or 0) + 1):
                by_line.setdefault(line, []).append(node)
    for position, parameters in _trace_import(loaded, dependencies).items():
        nodes = by_line.get(position[0], []) if position else []
        nodes = [node for node in nodes if _encloses(node, position)] or [loaded.tree.body[0]]
        if followed.isdisjoint(nodes):
            outermost = next((node for node in nodes if isinstance(node, ast.expr)), nodes[-1])
            rejected[outermost] = rejected.get(outermost, frozenset()) | parameters
    for node, parameters in rejected.items():
        span = loaded.source.span(node)
        text = source_snippet(loaded.source, span)
        yield UnsupportedDependency("this value", format_names(parameters), text, _HINT, span=span)


def _trace_import(
    loaded: LoadedFile, dependencies: Dependencies
) -> dict[_Position, frozenset[str]]:
    """Return where a module or class body uses symbolic parameters through a call.

    That is a call that counts or iterates over a sort, or of a function that reads a constant.
    """
    path, uses = loaded.namespace["__file__"], dict[_Position, frozenset[str]]()
    by_name, definitions = dependencies.by_name, _definition_names(loaded.tree)

    def record(callee: FrameType, event: str, _: object) -> None:
        if event != "call":
            return
        code = callee.f_code
        names: list[frozenset[str]] = []
        if code in _SIZE_READERS:
            names = [by_name.get(callee.f_locals["cls"].__name__, frozenset())]
        elif code.co_filename == path and _is_function(code):
            names = [by_name[name] for name in (by_name.keys() & code.co_names) - definitions]
        frame = callee if any(names) else None
        while frame is not None and frame.f_code is not one.__code__:
            if frame.f_code.co_filename == path and not _is_function(frame.f_code):
                position = tuple(inspect.getframeinfo(frame, 0).positions or ())
                uses[position] = uses.get(position, frozenset()).union(*names)
                break
            frame = frame.f_back

    previous = sys.getprofile()
    sys.setprofile(record)
    try:
        executed = loaded.executed.run_instrumented(CANONICAL_ITERATION)
        if sys.version_info >= (3, 14):
            # Annotations are lazy, but unlike strings they can read an alias in their class.  Each
            # function refers to its globals, so this finds them behind any decorator.
            for function in filter(is_annotate_function, gc.get_referrers(executed.namespace)):
                raw_annotations(type("Owner", (), {"__annotate__": function}))
    finally:
        sys.setprofile(previous)
    return uses


def _is_function(code: CodeType) -> bool:
    """Return whether `code` is not the body of a module or class, nor its deferred annotations."""
    return bool(code.co_flags & inspect.CO_OPTIMIZED) and code.co_name != "__annotate__"


def _encloses(node: ast.expr | ast.stmt, position: _Position) -> bool:
    match position:
        case int(line), int(end_line), int(column), int(end_column):
            first, last = (line, column), (end_line, end_column)
            end = node.end_lineno or 0, node.end_col_offset or 0
            return (node.lineno, node.col_offset) <= first and last <= end
        case _:
            return False


def _compiled_defaults(loaded: LoadedFile, module: Module) -> Iterator[ast.expr]:
    """Yield the defaults of fields, unless the value in the class may be read as a constant."""
    fields = {declared.name.rpartition(".")[2] for declared in module.fields}
    constants = {*_class_attribute_reads(loaded)}
    for node in _classes_with_fields(loaded):
        components = default_stores(cast("type", loaded.namespace[node.name]), loaded)
        for statement in node.body:
            match statement:
                case ast.AnnAssign(ast.Name(name), annotation, ast.expr() as value):
                    declared = evaluate_in(loaded, annotation)
                    is_known = not isinstance(declared, type_annotations.InvalidAnnotation)
                    is_field = is_known and not type_annotations.is_constant_annotation(declared)
                case ast.Assign([ast.Name(name)], value):
                    is_field = name in fields or name in components
                case _:
                    continue
            if is_field and name not in constants:
                yield value


def field_defaults(loaded: LoadedFile, spec: LoadedSpec) -> set[Span]:
    """Return the locations of the defaults whose only use is their assignment in `@init`."""
    fields = {declared.name for declared in spec.module.fields}
    fields |= {wiring.path for wiring in spec.components}
    compiled = {*_compiled_defaults(loaded, spec.module)}
    defaults: set[Span] = set()
    for node in _classes_with_fields(loaded):
        cls = cast("type", loaded.namespace[node.name])
        prefixes = [f"{x.path}." for x in spec.components if issubclass(x.cls, cls)]
        if issubclass(spec.spec_class, cls):
            prefixes.append("")
        for _, target, value in named_assignments(node.body):
            # A constant that shares its name with a field is computed at import.
            is_field = all(f"{prefix}{target.id}" in fields for prefix in prefixes)
            if value is not None and value in compiled and is_field:
                defaults.add(loaded.source.span(value))
    return defaults


def _classes_with_fields(loaded: LoadedFile) -> list[ast.ClassDef]:
    classes = ((x, loaded.namespace.get(x.name)) for x in module_classes(loaded.tree))
    return [x for x, cls in classes if isinstance(cls, type) and issubclass(cls, Spec | Component)]


def _class_attribute_reads(loaded: LoadedFile) -> Iterator[str]:
    """Yield the names that are read in the scope of a class, or as attributes of a spec's."""
    classes = {"cls", "type", "super", "__class__", *(x.name for x in _classes_with_fields(loaded))}
    for node in ast.walk(loaded.tree):
        if isinstance(node, ast.Attribute):
            if classes.intersection(re.findall(r"\w+", ast.unparse(node.value))):
                yield node.attr
        elif isinstance(node, ast.ClassDef):
            parts = (x.args if isinstance(x, ast.FunctionDef) else x for x in node.body)
            names = (x for part in parts for x in ast.walk(part) if isinstance(x, ast.Name))
            yield from (name.id for name in names if isinstance(name.ctx, ast.Load))


def _tracked_sizes(loaded: LoadedFile, dependencies: Dependencies) -> Iterator[ast.expr]:
    """Yield each `len(Sort)` in a definition, size or annotation, where it is followed by name."""
    roots: list[ast.AST] = [
        x for x in loaded.tree.body if isinstance(x, ast.Assign | ast.AnnAssign)
    ]
    sorts = (x for x in module_classes(loaded.tree) if x.name in dependencies.sizes)
    roots += (keyword for sort in sorts for keyword in sort.keywords)
    roots += _annotations_in(loaded.tree)
    for node in (child for root in roots for child in ast.walk(root)):
        match node:
            case ast.Call(ast.Name("len"), [ast.Name(name)]) if name in loaded.namespace:
                yield node
            case _:
                pass
