"""Find parameter declarations in the AST and substitute their values.

`F: Final[int] = 1`, `MODE: Final = Mode.FAST`, `K: Final = each(P, (2, 1))` and `class P(Symmetric,
size=3)` declare the parameters `F`, `MODE`, `K` and `P`. A computed constant such as `QUORUM: Final
= N // 2 + 1` depends on them and cannot be set. `Final` may be left out if the name is bound once.

A literal constant in the body of a spec class is a *class parameter*.  `Retry.LIMIT` names one
definition.  `LIMIT` also sets the overrides in subclasses, except those that are the point of the
subclass: that of a variant, and one such as `LIMIT = Retry.LIMIT + 1`.

If the module has a `LIMIT` too, that one keeps the short name. After
`from switches import Process`, the parameter `Process` is the size of that sort, or the `N` in its
`size=N`.

A constant without `Final` that no function reads, such as one used only in a default or a bound, is
listed under `parameters` in a JSON report only if it is set.

For each model, the loader substitutes the values, keeps the source positions and executes the
module again.  Sizes of sorts and bounds of types are evaluated at import time, so changing `N`
later would not affect them.  The price is that a parameter must be a literal, and that the top
level of a file must be cheap to execute (MC119).

Rejected: a `Parameter(3)` object is not an `int` to type checkers, and sizes need its value at
once.  Globals that are set before execution are overwritten by the module's own assignments.
"""

from __future__ import annotations

import ast
import os
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import field, replace
from pathlib import Path
from typing import Literal, TypeAlias

from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.loader.syntax import traversal
from modelcheck.loader.syntax.language_imports import ApiImports, find_api_imports
from modelcheck.source.frozen import frozen
from modelcheck.source.span import SourceFile, Span


@frozen
class EnumLiteral:
    """An enum member, by name, since the module has not been executed yet."""

    enum: str
    name: str


@frozen
class RecordLiteral:
    """A record inside a tuple literal, by class name."""

    record: str
    parts: tuple[LiteralValue, ...]


LiteralValue: TypeAlias = (
    "int | bool | str | EnumLiteral | RecordLiteral | tuple[LiteralValue, ...]"
)

EnumMembers: TypeAlias = Mapping[str, tuple[str, ...] | None]
"""Maps each class in a file to its members if it is an enum, else to `None`."""

ParameterKind: TypeAlias = Literal["sort", "constant", "each"]


@frozen
class ParameterDeclaration:
    """A parameter declaration. `node` is the literal that an override replaces.

    For `each(...)`, `sort` is its sort and `line` the line of the call. A string, or a constant
    without `Final`, that no function reads `is_implicit`: it is a parameter only if overridden.
    """

    name: str
    default: LiteralValue
    kind: ParameterKind
    node: ast.expr
    span: Span
    sort: str | None = None
    line: int = 0
    is_implicit: bool = False


@frozen
class ComputedDeclaration:
    """A constant or a size that is not a literal."""

    name: str
    expression: ast.expr
    span: Span


@frozen
class Declarations:
    """The parameters of a file, and the names that a user might mistake for parameters.

    `imported` maps each imported name to its module. `plain` lists all names assigned at the top
    level, with or without `Final`. `class_constants` is kept apart from `parameters`, which are
    globals: proofs for all values and refinements follow only those.
    """

    parameters: Mapping[str, ParameterDeclaration]
    computed: Mapping[str, ComputedDeclaration]
    enums: EnumMembers
    imported: Mapping[str, str]
    plain: frozenset[str]
    class_constants: Mapping[str, ParameterDeclaration | ComputedDeclaration] = field(
        default_factory=dict[str, "ParameterDeclaration | ComputedDeclaration"]
    )

    def short_name(self, qualified: str) -> str:
        """Return `NAME` for the class constant `Class.NAME`, if `-p NAME` sets it."""
        name = qualified.rpartition(".")[2]
        return name if name in self.class_constants else qualified

    def with_class_constants(self) -> Declarations:
        """Return all that `-p` can name.  A parameter of a module keeps its name."""
        parameters, computed = dict(self.parameters), dict(self.computed)
        for name, declared in self.class_constants.items():
            if isinstance(declared, ParameterDeclaration):
                parameters.setdefault(name, declared)
            else:
                computed.setdefault(name, declared)
        return replace(self, parameters=parameters, computed=computed)


@frozen
class ParameterValue:
    """A parameter's current and default value. `span` is that of its literal."""

    name: str
    value: object
    default: object
    of: ParameterKind
    span: Span


def find_parameters(tree: ast.Module, source: SourceFile) -> Declarations:
    """Return the top-level declarations of `tree`, in source order."""
    api = find_api_imports(tree)
    enums = {
        node.name: _enum_member_names(node) if any(map(_is_enum_base, node.bases)) else None
        for node in traversal.of_type(tree.body, ast.ClassDef)
    }
    parameters: dict[str, ParameterDeclaration] = {}
    computed: dict[str, ComputedDeclaration] = {}
    plain = _plain_constants(tree)
    for node in tree.body:
        declaration = _parse_declaration(node, api, enums, source)
        if node in plain:
            name, value = plain[node]
            declaration = _parse_constant(name, value, api, enums, source)
        if isinstance(declaration, ParameterDeclaration):
            if node in plain or isinstance(declaration.default, str):
                is_read = declaration.name in traversal.names_in_functions(tree)
                declaration = replace(declaration, is_implicit=not is_read)
            parameters[declaration.name] = declaration
        elif declaration is not None:
            computed[declaration.name] = declaration
    imported = _imported_names(tree)
    assigned = frozenset(name.id for _, name, _ in traversal.named_assignments(tree.body))
    taken = {*parameters, *imported, *assigned}
    return Declarations(
        parameters,
        {name: constant for name, constant in computed.items() if name not in parameters},
        enums,
        imported,
        assigned,
        {x.name: x for x in _class_constants(tree, api, enums, source) if x.name not in taken},
    )


def substitute_parameters(
    tree: ast.Module, source: SourceFile, values: Mapping[str, LiteralValue]
) -> ast.Module:
    """Replace parameter literals in `tree` with `values`, in place, preserving positions.

    Requires: `tree` was parsed from `source` and is not shared.
    """
    declared = find_parameters(tree, source).parameters
    literals = {id(declared[name].node): values[name] for name in values.keys() & declared.keys()}
    if of_classes := {name: value for name, value in values.items() if name not in declared}:
        literals.update(_class_literals(tree, source, of_classes))
    substituter = _LiteralSubstituter(literals)
    for statement in traversal.scope_statements(tree.body):
        substituter.visit(statement)
    return tree


def _class_literals(
    tree: ast.Module, source: SourceFile, values: Mapping[str, LiteralValue]
) -> Iterator[tuple[int, LiteralValue]]:
    """Yield the `id` of each expression that the class parameters `values` set, and its value."""
    api = find_api_imports(tree)
    of_specs: set[str] = set()  # the names that the classes so far define, variants excepted
    specs = _spec_classes(tree, api, source)
    # The override `LIMIT = config.LIMIT` does not follow `-p LIMIT`, unlike `LIMIT = Retry.LIMIT`.
    foreign = {cls.name for cls in traversal.module_classes(tree) if cls not in specs}
    imports = traversal.of_type(traversal.walk(tree), ast.alias)
    foreign.update(alias.asname or alias.name.partition(".")[0] for alias in imports)
    for cls in specs:
        is_variant = "variant" in api.decorators(cls)
        for _, target, node in traversal.named_assignments(cls.body):
            name = target.id
            unrelated = foreign if name in of_specs else ()
            if not is_variant:
                of_specs.add(name)
            if node is None:
                continue
            reads = (x for x in traversal.walk(node) if traversal.unqualified_name(x) == name)
            is_derived = any(ast.unparse(read).partition(".")[0] not in unrelated for read in reads)
            if (qualified := f"{cls.name}.{name}") in values:
                yield id(node), values[qualified]
            elif name in values and not is_derived and not (is_variant and name in of_specs):
                yield id(node), values[name]


def substitute_matching(
    tree: ast.Module, source: SourceFile, values: Mapping[str, LiteralValue]
) -> ast.Module:
    """Like `substitute_parameters`, but skip values without a parameter of the same type."""
    declared = find_parameters(tree, source).parameters
    matching = {
        name: value
        for name, value in values.items()
        if name in declared and _literal_type(declared[name].default) == _literal_type(value)
    }
    return substitute_parameters(tree, source, matching)


def _literal_type(value: LiteralValue) -> type | str:
    return value.enum if isinstance(value, EnumLiteral) else type(value)


class _LiteralSubstituter(ast.NodeTransformer):
    """Replaces expression nodes, identified by `id`, with literals."""

    def __init__(self, values: Mapping[int, LiteralValue]) -> None:
        self.values = values

    def visit(self, node: ast.AST) -> ast.AST:
        if id(node) in self.values and isinstance(node, ast.expr):
            literal = _literal_to_ast(self.values[id(node)])
            return ast.fix_missing_locations(ast.copy_location(literal, node))
        if isinstance(node, ast.Assign | ast.AnnAssign | ast.ClassDef | ast.Call | ast.keyword):
            return self.generic_visit(node)
        return node  # nothing deeper declares a parameter


def _literal_to_ast(value: LiteralValue) -> ast.expr:
    match value:
        case EnumLiteral(enum, name):
            return ast.Attribute(ast.Name(enum, ast.Load()), name, ast.Load())
        case RecordLiteral(record, parts):
            return ast.Call(
                ast.Name(record, ast.Load()), [_literal_to_ast(part) for part in parts], []
            )
        case tuple():
            return ast.Tuple([_literal_to_ast(item) for item in value], ast.Load())
        case _:
            return ast.Constant(value)


def _plain_constants(tree: ast.Module) -> dict[ast.stmt, tuple[str, ast.expr]]:
    """Map each declaration without `Final` to its name and value, if the name is bound once."""
    declared = {
        node: (name.id, value)
        for node, name, value in traversal.named_assignments(tree.body)
        if value and not (isinstance(node, ast.AnnAssign) and _is_final_annotation(node.annotation))
    }
    bindings = Counter[str]()
    pending: list[ast.AST] = [tree]
    for node in pending:  # grows during iteration
        if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load):
            bindings[node.id] += 1
        elif not isinstance(node, ast.FunctionDef | ast.ClassDef | ast.comprehension):
            pending += traversal.child_nodes(node)
    return {node: binding for node, binding in declared.items() if bindings[binding[0]] == 1}


def may_be_user_module(name: str, importer: SourceFile) -> bool:
    """Return whether an import may find user code: a `sched.py` beside the file hides Python's."""
    package = name.partition(".")[0]
    if package not in STANDARD_PACKAGES:
        return package not in {"modelcheck", "annotated_types"}
    path = Path(importer.location or importer.path)
    files = {path.parent / f"{package}.py", path.parent / package / "__init__.py"}
    return any(map(os.path.isfile, files - {path}))


def _spec_classes(tree: ast.Module, api: ApiImports, source: SourceFile) -> list[ast.ClassDef]:
    """Return the classes that evidently are specs, and their bases in the file, in source order."""
    classes = traversal.module_classes(tree)
    # A class that the user imports from a file of their own may be a spec.
    imported = dict(_imported_names(tree))
    for alias in (alias for x in traversal.of_type(tree.body, ast.Import) for alias in x.names):
        imported[alias.asname or alias.name.partition(".")[0]] = alias.name
    specs = {name for name, it in imported.items() if may_be_user_module(it, source)}
    bases = {cls: traversal.possible_bases(cls, tree) for cls in classes}
    for cls in classes:
        roots = (ast.unparse(base).partition(".")[0] for base in bases[cls])  # as in `base.Retry`
        if "Spec" in map(api.resolve, bases[cls]) or not specs.isdisjoint(roots):
            specs.add(cls.name)
    for cls in reversed(classes):
        if cls.name in specs:
            specs.update(map(ast.unparse, bases[cls]))
    return [cls for cls in classes if cls.name in specs]


def _class_constants(
    tree: ast.Module, api: ApiImports, enums: EnumMembers, source: SourceFile
) -> Iterator[ParameterDeclaration | ComputedDeclaration]:
    """Yield each constant of a spec class as `Class.NAME`, and as `NAME` if it has one type."""
    classes = _spec_classes(tree, api, source)
    definitions: dict[str, list[tuple[str, ast.expr]]] = {}
    fields: set[str] = set()
    for cls in classes:
        for statement, target, value in traversal.named_assignments(cls.body):
            if isinstance(statement, ast.AnnAssign) and not _declares_constant(statement):
                fields.add(target.id)
            elif value is not None and not target.id.startswith("__"):
                definitions.setdefault(target.id, []).append((cls.name, value))
    if definitions:
        fields.update(_rebound_attributes(tree, classes))
    for name in (name for name in definitions if name not in fields):
        literals: list[ParameterDeclaration] = []
        for owner, value in definitions[name]:
            literal, span = _parse_literal(value, enums), source.span(value)
            if literal is None:
                yield ComputedDeclaration(f"{owner}.{name}", value, span)
            else:
                literals.append(
                    ParameterDeclaration(f"{owner}.{name}", literal, "constant", value, span)
                )
        yield from literals
        if not literals:
            _, value = definitions[name][0]
            yield ComputedDeclaration(name, value, source.span(value))
        elif len({_literal_type(declared.default) for declared in literals}) == 1:
            yield replace(literals[0], name=name)


def _declares_constant(statement: ast.AnnAssign) -> bool:
    """Return whether an annotated attribute is meant as a constant, as `LIMIT: int = 2` is."""
    annotation = statement.annotation
    qualifier = traversal.without_subscript(annotation)
    is_qualified = traversal.unqualified_name(qualifier) in {"Final", "ClassVar"}
    return is_qualified or ast.unparse(statement.target).isupper()


def _rebound_attributes(tree: ast.Module, classes: list[ast.ClassDef]) -> Iterator[str]:
    """Yield the attributes of `classes` that may be bound by anything but `name = value`."""
    for cls in classes:
        plain = {statement for statement, _, _ in traversal.named_assignments(cls.body)}
        for statement in (statement for statement in cls.body if statement not in plain):
            if isinstance(statement, ast.FunctionDef | ast.ClassDef):
                yield statement.name
            else:
                names = traversal.of_type(traversal.walk(statement), ast.Name)
                yield from (name.id for name in names if not isinstance(name.ctx, ast.Load))
    for statement in tree.body:
        is_other_class = isinstance(statement, ast.ClassDef) and statement not in classes
        for node in traversal.walk(statement):
            if not isinstance(node, ast.Attribute) or isinstance(node.ctx, ast.Load):
                continue
            if not (is_other_class and ast.unparse(node.value) == "self"):
                yield node.attr


def _parse_declaration(
    node: ast.stmt, api: ApiImports, enums: EnumMembers, source: SourceFile
) -> ParameterDeclaration | ComputedDeclaration | None:
    match node:
        case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation, value=ast.expr() as it):
            is_final = _is_final_annotation(annotation)
            return _parse_constant(name, it, api, enums, source) if is_final else None
        case ast.ClassDef(name=name, bases=bases, keywords=keywords):
            sizes = [keyword.value for keyword in keywords if keyword.arg == "size"]
            if not sizes or all(
                api.resolve(base) not in ("Symmetric", "Ordered") for base in bases
            ):
                return None
            size = _parse_literal(sizes[0], {})
            if type(size) is int:
                return ParameterDeclaration(name, size, "sort", sizes[0], source.span(sizes[0]))
            return ComputedDeclaration(name, sizes[0], source.span(sizes[0]))
        case _:
            return None


def _parse_constant(
    name: str,
    value: ast.expr,
    api: ApiImports,
    enums: EnumMembers,
    source: SourceFile,
) -> ParameterDeclaration | ComputedDeclaration:
    literal = _parse_literal(value, enums)
    if literal is not None:
        return ParameterDeclaration(name, literal, "constant", value, source.span(value))
    match value:
        case ast.Call(lineno=line, func=func, args=[ast.Name(id=sort), ast.expr() as values]) if (
            api.resolve(func) == "each"
        ):
            literal = _parse_literal(values, {})
            if isinstance(literal, tuple) and all(type(item) is int for item in literal):
                return ParameterDeclaration(
                    name, literal, "each", values, source.span(values), sort, line
                )
        case _:
            pass
    return ComputedDeclaration(name, value, source.span(value))


def _parse_literal(node: ast.expr, enums: EnumMembers) -> LiteralValue | None:
    match node:
        case ast.Constant(value=bool() | int() | str() as value):
            return value
        case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int() as value)):
            return None if isinstance(value, bool) else -value
        case ast.Attribute(value=ast.Name(id=enum), attr=name) if name in (enums.get(enum) or ()):
            return EnumLiteral(enum, name)
        case ast.Tuple(elts=parts):
            elements = _parse_tuple_elements(parts, enums) or ()
            return elements if len({literal_shape(element) for element in elements}) == 1 else None
        case _:
            return None


def _parse_tuple_element(node: ast.expr, enums: EnumMembers) -> LiteralValue | None:
    """Parse an element of a tuple literal, where records and mixed tuples are allowed."""
    match node:
        case ast.Tuple(elts=[_, *_] as parts):
            return _parse_tuple_elements(parts, enums)
        case ast.Call(func=ast.Name(id=name), args=[_, *_] as parts, keywords=[]) if (
            enums.get(name, ()) is None
        ):
            elements = _parse_tuple_elements(parts, enums)
            return None if elements is None else RecordLiteral(name, elements)
        case _:
            return _parse_literal(node, enums)


def _parse_tuple_elements(
    nodes: list[ast.expr], enums: EnumMembers
) -> tuple[LiteralValue, ...] | None:
    values = [_parse_tuple_element(node, enums) for node in nodes]
    literals = tuple(value for value in values if value is not None)
    return literals if len(literals) == len(values) else None


def literal_shape(value: LiteralValue) -> object:
    """Return the structural type of `value`, which all elements of a tuple must share."""
    match value:
        case tuple():
            return tuple(map(literal_shape, value))
        case RecordLiteral(record):
            return record
        case _:
            return _literal_type(value)


def _is_final_annotation(annotation: ast.expr) -> bool:
    if isinstance(annotation, ast.Subscript):
        return _is_final_annotation(annotation.value)
    return traversal.unqualified_name(annotation) == "Final"


def _is_enum_base(base: ast.expr) -> bool:
    return traversal.unqualified_name(base) in {"Enum", "IntEnum", "StrEnum"}


def _enum_member_names(node: ast.ClassDef) -> tuple[str, ...]:
    return tuple(
        target.id
        for statement in traversal.of_type(node.body, ast.Assign)
        for target in traversal.of_type(statement.targets, ast.Name)
        if not target.id.startswith("_")
    )


def _imported_names(tree: ast.Module) -> dict[str, str]:
    return {
        alias.asname or alias.name: f"{'.' * node.level}{node.module or ''}"
        for node in traversal.of_type(tree.body, ast.ImportFrom)
        for alias in node.names
    }
