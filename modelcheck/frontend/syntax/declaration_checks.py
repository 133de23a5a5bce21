"""Validate decorator arguments and sort declarations on the AST."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from typing import Final

from modelcheck.frontend.errors.loading import InvalidDecoratorArguments, SortWithoutSize
from modelcheck.frontend.syntax.api_names import ApiImports, find_api_imports
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile

_SORTS: Final = ("Symmetric", "Ordered")
_NO_ARGUMENT_DECORATORS: Final = (
    "init",
    "step_invariant",
    "temporal",
    "cover",
    "final",
    "assume",
)
_ALLOWED_KEYWORDS: Final[Mapping[str, tuple[str, ...]]] = {
    "action": ("fair", "by", "fault", "hears"),
    "invariant": ("lemma",),
    "constraint": ("within",),
    "variant": ("breaks", "parameters", "of"),
}
_LITERAL: Final = {
    ("invariant", "lemma"): bool,
    ("action", "fault"): bool,
    ("action", "hears"): str,
    ("constraint", "within"): bool,
}
"""What is said by a literal, for all to see, and of which type."""
_NO_KIND: Final = "`@fair` does not say how runs are fair"
_EXAMPLES: Final[Mapping[str, str]] = {
    "action": (
        'write `@action`, `@action(fair="weak")`, `@action(by="p")`, `@action(fault=True)` '
        'or `@action(hears="a traitor")`'
    ),
    "invariant": "write `@invariant`, or `@invariant(lemma=True)` for a help of proofs",
    "constraint": "write `@constraint`, or `@constraint(within=True)` for a part of the question",
    "fair": 'write `@fair("weak")` or `@fair("strong")`',
    "refines": "write `@refines(Counters)`, with the name of a spec that this one refines",
    "variant": 'write `@variant(breaks="claim")`, with the name of what the twin breaks',
}


def check_declarations(tree: ast.Module, source: SourceFile) -> list[Diagnostic]:
    """Find sorts without a size (MC281), and marks with arguments that they do not take (MC282).

    Without these findings the file's execution would raise, or a sort would have no element.
    """
    words = find_api_imports(tree)
    findings: list[Diagnostic] = []
    for node in walk(tree):
        if isinstance(node, ast.ClassDef):
            findings += _missing_size(node, words, source)
        if isinstance(node, ast.ClassDef | ast.FunctionDef):
            for decorator in node.decorator_list:
                findings += _misuse(decorator, words, source)
    return findings


def _missing_size(
    node: ast.ClassDef, words: ApiImports, source: SourceFile
) -> Iterator[Diagnostic]:
    kinds = [word for base in node.bases if (word := words.resolve(base)) in _SORTS]
    if kinds and not any(each.arg in {None, "size"} for each in node.keywords):
        yield SortWithoutSize(node.name, str(kinds[0]), span=source.name_span(node))


def _misuse(decorator: ast.expr, words: ApiImports, source: SourceFile) -> Iterator[Diagnostic]:
    span = source.span(decorator)
    match decorator:
        case ast.Call(func=function, args=args, keywords=keywords):
            word = words.resolve(function)
            if word == "refines":
                if len(args) != 1 or not isinstance(args[0], ast.Name) or not _is_fair(keywords):
                    problem = "`@refines` takes the name of one spec"
                    yield InvalidDecoratorArguments(problem, _EXAMPLES["refines"], span=span)
            elif word == "fair":
                if keywords or len(args) != 1:
                    problem = "`@fair` takes how runs are fair, and nothing else"
                    if not keywords and not args:
                        problem = _NO_KIND
                    yield InvalidDecoratorArguments(problem, _EXAMPLES["fair"], span=span)
            elif word in _NO_ARGUMENT_DECORATORS:
                yield InvalidDecoratorArguments(
                    f"`@{word}` takes no arguments", f"write `@{word}`", span=span
                )
            elif word is not None and word in _ALLOWED_KEYWORDS:
                given = {each.arg for each in keywords}
                strange = [each for each in keywords if not _accepts_keyword(each, word)]
                if args or strange:
                    problem = f"`@{word}` does not take `{ast.unparse((*args, *strange)[0])}`"
                    yield InvalidDecoratorArguments(problem, _EXAMPLES[word], span=span)
                elif word == "variant" and not given & {None, "breaks"}:
                    problem = "`@variant` does not say what the twin breaks"
                    yield InvalidDecoratorArguments(problem, _EXAMPLES[word], span=span)
        case _ if words.resolve(decorator) == "refines":
            problem = "`@refines` does not say which spec is refined"
            yield InvalidDecoratorArguments(problem, _EXAMPLES["refines"], span=span)
        case _ if words.resolve(decorator) == "fair":
            yield InvalidDecoratorArguments(_NO_KIND, _EXAMPLES["fair"], span=span)
        case _ if words.resolve(decorator) == "variant":
            problem = "`@variant` does not say what the twin breaks"
            yield InvalidDecoratorArguments(problem, _EXAMPLES["variant"], span=span)
        case _:
            pass


def _is_fair(keywords: list[ast.keyword]) -> bool:
    """Tell whether there is at most `fair`, said by a literal, for all to see."""
    match keywords:
        case []:
            return True
        case [ast.keyword(arg="fair", value=ast.Constant(value=bool()))]:
            return True
        case _:
            return False


def _accepts_keyword(keyword: ast.keyword, word: str) -> bool:
    """Tell whether `word` takes the keyword, and a literal where that is asked for."""
    wanted = _LITERAL.get((word, keyword.arg or ""))
    if wanted is not None:
        value = keyword.value
        return isinstance(value, ast.Constant) and type(value.value) is wanted and value.value != ""
    return keyword.arg in {None, *_ALLOWED_KEYWORDS[word]}
