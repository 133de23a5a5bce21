"""Find and erase the annotations of helpers and locals that may keep code from compiling.

CPython ignores these annotations, so one without bounds is only a hint for type inference:

    def peers(self) -> Iterable[Node]:      the compiler takes this for a list,
        return self.up - self.busy          so this line fails, but compiles without it

When lowering fails, `compiler/tiers.py` calls `next_ignored` with the errors. Here the error is on
the line of a `return`, which depends on `Iterable[Node]`, so that annotation becomes a *suspect*.
The next attempt infers the result type instead, and succeeds. The set of ignored annotations only
grows, and the attempts end at the latest when it stays the same.

An annotation that restricts values, such as an integer with bounds, must never be a suspect: a
process that saves a local outside its bound would then pass. Ignoring any other one leaves the
meaning unchanged, so the search for suspects may be rough. It matches errors by line, and calls by
name. An annotation that cannot be evaluated counts as having no bounds.

This module erases only the annotations of locals. Lowering itself consults the set for helpers
(`helper_calls.py`) and for *frames*, the records of a process's saved locals (`type_analysis.py`).

Tests: `tests/unit/compiler/test_attempts.py`, `tests/differential/constructs/test_class_forms.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterable, Iterator
from copy import copy
from typing import TypeAlias, TypeVar

from modelcheck.loader.declarations.annotations import evaluate_annotation, restricts_values
from modelcheck.loader.errors import expressions, typing
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.traversal import of_type, walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile, Span, is_generated

_AnnotationKey: TypeAlias = Span | str
"""Identifies an annotation: by its span, or by its text in the code generated for a process."""
_Node = TypeVar("_Node", bound=ast.AST)


def next_ignored(
    file: LoadedFile, diagnostics: Collection[Diagnostic]
) -> frozenset[_AnnotationKey] | None:
    """Return the file's `ignored_annotations`, plus the suspects for the errors of an attempt.

    They are unchanged if the spec has a real mistake, which no further attempt should hide. `None`
    stands for the first attempt, so it differs from an empty set: even that causes a retry, in
    which `compiler/attempts.py` starts with its most general lowerings.
    """
    ignored = file.ignored_annotations
    # An error that `rejects` bars the spec from every engine; any other only from the compiler.
    mistakes = {type(error) for error in diagnostics if error.rejects}
    # A value that does not have its declared type may have members that this type lacks.
    if {typing.TypeMismatch, typing.ImpossibleClassTest} & {*map(type, diagnostics)}:
        mistakes -= {typing.NotIndexable, typing.UnknownAttribute, expressions.UnknownMethod}
    # The names in a helper's annotation may be imported for type checkers only.
    if mistakes - {typing.UnevaluableAnnotation}:
        return ignored
    spans = [error.span for error in diagnostics if _may_follow_from_annotation(error)]
    for module in file.local_modules():
        if failures := {span for span in spans if _is_in_function(span, module)}:
            suspects = _suspect_annotations(module, failures)
            ignored = suspects.difference(_bounded_namesakes(file, suspects)).union(ignored or ())
    return ignored


def _bounded_namesakes(file: LoadedFile, keys: frozenset[_AnnotationKey]) -> Iterator[str]:
    """Yield the texts among `keys` that some module uses for an annotation with bounds.

    A text applies to the processes of all modules, and each may have its own alias `Count`.
    """
    for module in file.all_modules():
        for annotation, _ in _annotation_uses(module):
            text = ast.unparse(annotation)
            matches = {text, text.strip("'")} & keys  # A frame takes `'Count'` for `Count`.
            if matches and restricts_values(evaluate_annotation(text, module.namespace)):
                yield from matches


def _may_follow_from_annotation(error: Diagnostic) -> bool:
    """Return whether this is a type error, or another that a wrong declared type can cause."""
    others = expressions.MissingReturn, expressions.UnexpectedReturnValue, expressions.UnknownMethod
    return type(error).__module__ == typing.__name__ or isinstance(error, others)


def _suspect_annotations(module: UserModule, failures: set[Span]) -> frozenset[_AnnotationKey]:
    """Return the annotations without bounds that give a type to something at `failures`.

    If an annotation itself has failed, the suspects are that one and its copies.  Most of those are
    in helpers that lowering has not reached, and each would cost another attempt.
    """
    source = module.source
    uses = dict(_annotation_uses(module))
    texts = {source.span(annotation): ast.unparse(annotation) for annotation in uses}
    failed_texts = {*map(texts.get, failures)}
    failed_lines = {span.line for span in failures - texts.keys()}
    functions = source.find(ast.FunctionDef)
    process_lines = _lines(
        function for function in functions if of_type(walk(function), ast.Yield, ast.YieldFrom)
    )
    suspects: set[_AnnotationKey] = set()
    for annotation, dependents in uses.items():
        span, text = source.span(annotation), ast.unparse(annotation)
        is_involved = text in failed_texts or not failed_lines.isdisjoint(_lines(dependents))
        if is_involved and not restricts_values(evaluate_annotation(text, module.namespace)):
            suspects.add(span)
            # The frames and steps of a process have copies of it, which have only the text.
            if span.line in process_lines:
                suspects.add(text)
    return frozenset(suspects)


def _is_in_function(span: Span, module: UserModule) -> bool:
    """Return whether `span` starts on a line of one of the module's functions."""
    functions = module.source.find(ast.FunctionDef)
    return span.path == module.source.path and span.line in _lines(functions)


def _annotation_uses(module: UserModule) -> Iterator[tuple[ast.expr, list[ast.AST]]]:
    """Yield each annotation with the code that depends on it.  Calls are matched by name."""
    calls: dict[str, list[ast.AST]] = {}
    for call in module.source.find(ast.Call):
        calls.setdefault(ast.unparse(call.func).rpartition(".")[2], []).append(call)
    # A call of any class counts as a call of every constructor.
    for cls in module.source.find(ast.ClassDef):
        calls.setdefault("__init__", []).extend(calls.get(cls.name, []))
    for function in module.source.find(ast.FunctionDef):
        nodes, callers = [*ast.walk(function)], calls.get(function.name, [])
        for node in nodes:
            match node:
                case ast.FunctionDef(returns=ast.expr() as annotation):
                    returns = of_type(nodes, ast.Return)
                    yield annotation, [annotation, *returns, *callers]
                case ast.arg(name, ast.expr() as annotation):
                    yield annotation, [node, *_occurrences(name, nodes), *callers]
                case ast.AnnAssign(ast.Name(name), annotation):
                    yield annotation, [node, *_occurrences(name, nodes)]
                case _:
                    pass


def _occurrences(name: str, nodes: Iterable[ast.AST]) -> list[ast.AST]:
    return [node for node in nodes if getattr(node, "id", None) == name]


def _lines(nodes: Iterable[ast.AST]) -> set[int]:
    """Return the numbers of all lines that the nodes span."""
    positions = map(vars, nodes)
    return {
        line
        for position in positions
        for line in range(position["lineno"], position["end_lineno"] + 1)
    }


def erase_local_annotations(
    node: _Node, source: SourceFile, ignored: Collection[_AnnotationKey]
) -> _Node:
    """Return a compound statement with `x = value` in place of each ignored `x: T = value`.

    `node` is not modified. Only the statements around an erased annotation are copied, since
    lowering knows some of the others by identity.
    """

    def key(declaration: ast.AnnAssign) -> _AnnotationKey:
        annotation = declaration.annotation
        return ast.unparse(annotation) if is_generated(declaration) else source.span(annotation)

    def erase(child: ast.AST) -> ast.AST:
        if isinstance(child, ast.AnnAssign) and key(child) in ignored:
            plain = ast.Assign([child.target], child.value) if child.value else ast.Pass()
            return ast.copy_location(plain, child)
        return erase_local_annotations(child, source, ignored)

    for block in sorted({"body", "orelse", "finalbody", "handlers", "cases"} & {*node._fields}):
        if (erased := [*map(erase, getattr(node, block))]) != getattr(node, block):
            node = copy(node)
            setattr(node, block, erased)
    return node
