"""Add lemmas to a spec as source text, exactly as a user would paste them into its class.

A lemma may come from a certificate, which is not trusted.  So before anything is executed it must
fit a closed list of syntax, names and calls, and afterwards the rest of the spec must be unchanged.

`add_lemmas` does both, for `--find` and for `--recheck`.  It accepts, for example:

    @invariant(lemma=True)
    def not_free(self, c: Client) -> bool:
        return not (self.free and c in self.holders)

It refuses `self.holders.pop()`, since `pop` is not in `_METHODS`, and a lemma named `grant` if the
class has that member.  An accepted lemma may still be false: it is proved like any claim.
`instantiate_spec` keeps the lemmas at other sizes.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterable, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import dataclass, field, replace
from textwrap import indent, shorten
from typing import Final

from modelcheck.ir.claims import IMPLICIT_CLAIMS
from modelcheck.ir.collection_methods import PURE_METHODS, Result, methods_returning
from modelcheck.ir.stmt import Fail
from modelcheck.ir.traversal import map_parts
from modelcheck.ir.types import EnumType, RecordType
from modelcheck.lang import invariant, the
from modelcheck.loader.errors.loading import CompilerFailure
from modelcheck.results.proof import InferredLemma
from modelcheck.runner.spec_loading import PreparedSpec, reload_spec
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.explanation_faults import report_internal_error

_DECORATOR: Final = "invariant(lemma=True)"
_LANGUAGE: Final = {"invariant": invariant, "the": the}
_FUNCTIONS: Final = frozenset(
    {"abs", "all", "any", "bool", "frozenset", "isinstance", "len", "list", "max", "min", "range"}
    | {"enumerate", "reversed", "set", "sorted", "sum", "tuple"}
)
"""The builtins that a lemma may call."""
_KEYWORDS: Final = ("default", "instance", "reverse")
"""The keyword arguments that it may pass, besides the names of fields."""
_METHODS: Final = frozenset(
    (PURE_METHODS - methods_returning(Result.NEW))
    | {"is_correct", "was_broadcast", "was_broadcast_by", "sender", "broadcast_before"}
    | {"may_have_caused", "has_delivered", "has_duplicate", "delivered_before", "was_proposed"}
    | {"has_decided", "has_decided_value", "at", "local"}
)
"""The methods of containers, histories and processes that only read."""
_LOCAL_CLASSES: Final = frozenset({"dict", "int", "object", "str"})
"""Further classes that `local` may take.  A lemma cannot call them."""
_SYNTAX: Final = (
    *(ast.BoolOp, ast.boolop, ast.UnaryOp, ast.Not, ast.USub, ast.Compare, ast.cmpop, ast.IfExp),
    *(ast.BinOp, ast.Add, ast.Sub, ast.Mult, ast.FloorDiv, ast.Mod, ast.BitAnd, ast.BitOr),
    *(ast.Constant, ast.Tuple, ast.List, ast.Set, ast.Dict, ast.Subscript, ast.Slice),
    ast.Load,
)
"""The nodes that are harmless if their children are."""
_MAX_QUOTE_WIDTH: Final = 60


class InvalidLemmaError(Exception):
    """A lemma cannot be added to a spec; the message says why."""


def add_inferred_lemmas(spec: PreparedSpec, lemmas: Iterable[InferredLemma]) -> PreparedSpec:
    """Return the spec with the methods of these lemmas.  Raises: as `add_lemmas` does."""
    return add_lemmas(spec, [lemma.method for lemma in lemmas])


def add_lemmas(spec: PreparedSpec, methods: Sequence[str]) -> PreparedSpec:
    """Load the spec again with `methods` at the end of its class, and with their imports.

    A certificate from `--find` carries the source of the inferred lemmas.  A recheck adds them to
    the spec in memory, and changes no file.  Each has obligations like any invariant, and is
    assumed only once it is in an induction.  Before anything is executed, each must pass these
    checks (MC357):

    - It is one `@invariant(lemma=True)` method, and its parameters are of the spec's types.
    - Its body is a single `return`, or `if premise: return conclusion` followed by `return True`.
    - Its name is used neither in the class nor in the file.
    - It reads only its parameters and the spec's fields, types and constants, with operators,
      literals and comprehensions.
    - It calls only record constructors, `the`, builtins such as `len`, `all` and `max`, methods
      that read a container, a process's `at` and `local`, and the histories' methods for lemmas.

    With the lemmas added, the spec must compile to the same fields, actions, assumptions and claims
    as before, and must have an encoding.

    Raises: `InvalidLemmaError`.
    """
    if not methods:
        return spec
    try:
        extended = reload_spec(spec, spec.parameters, _paste(spec, methods))
    except (SpecError, ConfigError) as error:
        raise InvalidLemmaError(error.diagnostics[0].message) from error
    except RecursionError as error:
        message = "a lemma is nested too deeply"
        raise InvalidLemmaError(message) from error
    if extended.loaded.reasons:
        reason = extended.loaded.reasons[0]
        if isinstance(reason, CompilerFailure) and reason.is_crash:
            report_internal_error("some lemmas", RuntimeError(reason.message))
        raise InvalidLemmaError(reason.message)
    old, new = spec.loaded.module, extended.loaded.module
    names = {*map(lemma_name, methods)}
    # Apart from one new claim for each method, the IR must be as it was.
    kept = tuple(claim for claim in new.claims if claim.name not in names)
    before = old.fields, old.init, old.actions, old.claims
    after = new.fields, new.init, new.actions, kept
    is_same = before == after or _without_limit_messages(before) == _without_limit_messages(after)
    if not is_same or len(new.claims) != len(kept) + len(methods):
        message = "the lemmas change the rest of the spec"
        raise InvalidLemmaError(message)
    return extended


def _without_limit_messages(node: object) -> object:
    """Erase the message of each iteration limit: it names a line, which lemmas may move."""
    if isinstance(node, Fail) and node.is_limit:
        return replace(node, why="")
    return map_parts(node, _without_limit_messages)


def reserved_names(spec: PreparedSpec) -> set[str]:
    """Return the names that no lemma may have: its name is also visible in later signatures."""
    module, namespace = spec.loaded.module, spec.loaded.file.namespace
    members = {*dir(spec.loaded.spec_class), *(field.name.split(".")[0] for field in module.fields)}
    types = (named.type.name for named in module.named)
    return {*members, *types, *namespace, *vars(builtins), *_LANGUAGE, *IMPLICIT_CLAIMS}


def lemma_name(method: str) -> str:
    """Return the name that `method` defines.  Raises: `InvalidLemmaError`."""
    return _parse(method).name


def required_imports(spec: PreparedSpec, methods: Sequence[str]) -> tuple[str, ...]:
    """Return the import statements that the spec's file lacks for these lemmas.

    Raises: `InvalidLemmaError` for a method that is not a lemma in the accepted subset of Python.
    """
    file = spec.loaded.file
    imports: set[str] = set()
    for method in methods:
        for name in _check_lemma(spec, _parse(method)) - file.namespace.keys():
            modules = (x for x, module in file.imported.items() if name in module.namespace)
            origin = "modelcheck" if name in _LANGUAGE else next(modules, None)
            if origin is None:
                message = f"`{name}` cannot be imported"
                raise InvalidLemmaError(message)
            imports.add(f"from {origin} import {name}")
    return tuple(sorted(imports))


def _paste(spec: PreparedSpec, methods: Sequence[str]) -> str:
    """Return the text of the spec's file with the lemmas and their imports."""
    file = spec.loaded.file
    node, lines = file.get_spec(spec.loaded.module.name).node, [*file.source.lines]
    margin = lines[node.lineno - 1][: node.col_offset]
    imports = [margin + statement for statement in required_imports(spec, methods)]
    first, end = node.body[0], node.end_lineno or node.lineno
    line = lines[first.lineno - 1].encode()  # `col_offset` counts bytes of UTF-8
    padding, body = line[: first.col_offset].decode(), line[first.col_offset :].decode()
    if padding.strip():  # `class Small(Base): ...`
        lines[first.lineno - 1] = f"{padding}\n{margin}    {body}"
        padding = f"{margin}    "
    lines[end:end] = (f"\n{indent(method, padding)}" for method in methods)
    start = min(part.lineno for part in (node, *node.decorator_list)) - 1
    if imports and start > 0 and not lines[start - 1].strip():
        # On the blank line above the class, they leave the line numbers in reports as they are.
        lines[start - 1] = margin + "; ".join(statement.strip() for statement in imports)
    else:
        lines[start:start] = imports
    return "\n".join([*lines, ""])


def _parse(method: str) -> ast.FunctionDef:
    """Parse one method without running it.  Raises: `InvalidLemmaError`."""
    # A control character, such as a form feed, could end the indentation of the class.
    if method.replace("\n", "").isprintable():
        with suppress(SyntaxError, RecursionError, MemoryError, ValueError):
            statements = ast.parse(method).body
            if len(statements) == 1 and isinstance(function := statements[0], ast.FunctionDef):
                ast.unparse(function)  # fails if it is nested too deeply, or has a huge integer
                return function
    message = "a lemma is not the source of one method"
    raise InvalidLemmaError(message)


def _check_lemma(spec: PreparedSpec, function: ast.FunctionDef) -> set[str]:
    """Check a lemma's name, signature and body; return the globals it reads, less `_FUNCTIONS`."""
    module, namespace, name = spec.loaded.module, spec.loaded.file.namespace, function.name
    types = {named.type.name: named.type for named in module.named}
    fields = [field.name.split(".") for field in module.fields]
    members = {*dir(spec.loaded.spec_class), *(path[0] for path in fields)}
    if name.startswith("_") or name in reserved_names(spec):
        message = f"the name of the lemma `{name}` is taken"
        raise InvalidLemmaError(message)
    # A parameter without an annotation gets its own name as one, and so fails the first test below.
    parameters = {x.arg: ast.unparse(x.annotation or x) for x in function.args.args[1:]}
    signature = "".join(f", {parameter}: {type_}" for parameter, type_ in parameters.items())
    statements = function.body if ast.get_docstring(function) is None else function.body[1:]
    # 1. Comparing the text rules out other decorators, defaults and `*args`, which could run code
    #    or hide names.
    # 2. Each annotation is `bool` or a type of the spec.  Annotations and the decorator are
    #    evaluated in the body of the class, so no member may hide their names.
    # 3. After a docstring, there is only a `return`, or an implication written with `if`.
    if not (
        ast.unparse(function).startswith(f"@{_DECORATOR}\ndef {name}(self{signature}) -> bool:\n")
        and {"invariant", *parameters.values()} <= {"invariant", "bool", *types} - members
        and (parts := _returned_parts(statements))
    ):
        body_form = "a single `return` or an implication"
        message = f"`{name}` is not a `@{_DECORATOR}` over the spec's types with {body_form}"
        raise InvalidLemmaError(message)
    records = {x: type_ for x, type_ in types.items() if isinstance(type_, RecordType)}
    enums = (type_ for type_ in types.values() if isinstance(type_, EnumType))
    functions = {*_FUNCTIONS, "the", *records}
    body = _BodyChecker(
        name,
        {*functions, *types, *(x.name for x in module.constants), *dict(module.parameters)},
        functions,
        records.keys() - _FUNCTIONS,
        {
            *(part for path in fields for part in path),
            *(field for record in records.values() for field, _ in record.fields),
            *(member for enum in enums for member in enum.members),
        },
    )
    bound = {"self"}.union(*(body.bind(ast.Name(x)) for x in parameters))
    for part in parts:
        body.check(part, bound)
    used = {"invariant", *parameters.values(), *body.used}
    for identifier in used & {*_FUNCTIONS, *_LANGUAGE} & namespace.keys():
        if namespace[identifier] is not _LANGUAGE.get(identifier):
            message = f"the lemma `{name}` needs `{identifier}`, which the spec's file redefines"
            raise InvalidLemmaError(message)
    return used - _FUNCTIONS


def _returned_parts(statements: Sequence[ast.stmt]) -> list[ast.expr]:
    """Return all expressions of a lemma's body; none if it has another form."""
    match statements:
        case [ast.Return(ast.expr() as condition)]:
            return [condition]
        case [
            ast.If(premise, [ast.Return(ast.expr() as conclusion)], []),
            ast.Return(ast.Constant(True)),
        ]:
            return [premise, conclusion]
        case _:
            return []


@dataclass
class _BodyChecker:
    """Accepts only the listed syntax, globals, functions and attributes; collects the globals."""

    lemma: str
    globals: AbstractSet[str]
    functions: AbstractSet[str]
    records: AbstractSet[str]
    attributes: AbstractSet[str]
    used: set[str] = field(default_factory=set[str])

    def check(self, node: ast.AST, bound: AbstractSet[str]) -> None:
        """Raise `InvalidLemmaError` unless `node` is accepted, with the variables `bound`."""
        children: Iterable[ast.AST] = ()
        match node:
            case ast.Name(name) if name in bound:
                pass
            case ast.Name(name) if name in self.globals:
                self.used.add(name)
            case ast.Attribute(value, name) if name in self.attributes:
                children = [value]
            case ast.Call(ast.Name("isinstance") as function, [value, ast.Name("int" | "str")], []):
                children = [function, value]
            # A record's field may be named `key`.  The keyword of `**fields` is `None`.
            case ast.Call(ast.Name(name) as record, [], keywords) if name in self.records and all(
                keyword.arg in self.attributes for keyword in keywords
            ):
                children = [record, *(keyword.value for keyword in keywords)]
            case ast.Call(ast.Name(name)) if name in self.functions:
                children = ast.iter_child_nodes(node)
            # As in `self.add[t].local("seen", int)`.  In this case and the next, a method of `self`
            # would be the spec's own code, which may do anything whatever its name.
            case ast.Call(ast.Attribute(value, "local"), [ast.Constant(), ast.Name(name)], []) if (
                name in _LOCAL_CLASSES and ast.unparse(value) != "self"
            ):
                children = [value]
            case ast.Call(ast.Attribute(value, name), arguments, keywords) if (
                name in _METHODS and ast.unparse(value) != "self"
            ):
                children = [value, *arguments, *keywords]
            # `key=` is refused even if a field has that name, since `sorted` would call its value.
            case ast.keyword(name, value) if name in {*_KEYWORDS, *self.attributes} - {"key"}:
                children = [value]
            case ast.GeneratorExp() | ast.SetComp() | ast.ListComp():
                for generator in node.generators:
                    self.check(generator.iter, bound)
                    bound = {*bound, *self.bind(generator.target)}
                    for condition in generator.ifs:
                        self.check(condition, bound)
                children = [node.elt]
            case _ if isinstance(node, _SYNTAX):
                children = ast.iter_child_nodes(node)
            case _:
                raise self._refusal(node)
        for child in children:
            self.check(child, bound)

    def bind(self, target: ast.expr) -> set[str]:
        """Return the variables of `target`, none of which may hide a function."""
        match target:
            case ast.Name(name) if name != "self" and name not in self.functions:
                return {name}
            case ast.Tuple(parts):
                return {name for part in parts for name in self.bind(part)}
            case _:
                raise self._refusal(target)

    def _refusal(self, node: ast.AST) -> InvalidLemmaError:
        text = shorten(ast.unparse(node), _MAX_QUOTE_WIDTH) or type(node).__name__
        return InvalidLemmaError(f"the lemma `{self.lemma}` may not use `{text}`")
