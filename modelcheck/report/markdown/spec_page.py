"""Markdown documentation page for a spec: its state, actions, claims and variants.

All of it is taken from the spec: its docstrings, and its normal form.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import GuardedCommand, Module, NormalClaim, NormalModule
from modelcheck.ir.printer.modules import (
    show_fairness,
    show_mapping,
    show_normal_claim,
    show_signature,
    show_step,
    show_temporal,
)
from modelcheck.ir.stmt import CallStmt, Function
from modelcheck.ir.temporal import FairKind, Temporal
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import EnumType, RecordType, SortType, TypeDeclaration, show_type
from modelcheck.ir.values import format_value
from modelcheck.report.markdown.escaping import code_block, code_span, escape, paragraphs, table


@dataclass(frozen=True)
class VariantDoc:
    """A broken twin: what it breaks, the parameters of its own, and the steps that differ.

    `fairness` has the actions to which runs are fair in another way, or not at all.
    """

    name: str
    doc: str
    breaks: tuple[str, ...]
    parameters: tuple[tuple[str, str], ...]
    steps: tuple[GuardedCommand, ...]
    fairness: tuple[tuple[str, FairKind | None], ...]


@dataclass(frozen=True)
class SpecDoc:
    """A spec under its parameters, `spec` being the way to its file.

    `doc` is the docstring of the file; `texts` has what the author wrote below the constants and
    fields, by their names.
    """

    spec: str
    doc: str
    normal: NormalModule
    texts: Mapping[str, str]
    twins: tuple[VariantDoc, ...]


GENERATED_MARKER: Final = "made by `mc doc`"
"""What each page says, and hardly any other."""

_LABEL = re.compile(r"(Source|Sources|Assumption|Assumptions): ")


def spec_page(spec: SpecDoc) -> str:
    """Give the page of a spec; the same spec gives the same text."""
    module = spec.normal.module
    title, _, rest = (spec.doc or module.name).partition("\n\n")
    blocks = [f"# {_line(title.strip().removesuffix('.'))}"]
    blocks += [
        each if each.startswith("```") else _LABEL.sub(r"**\1**: ", each, count=1)
        for each in paragraphs(rest)
    ]
    blocks.append(
        f"The spec is {code_span(spec.spec)}, from which this page is {GENERATED_MARKER}."
    )
    blocks += _section("Parameters", _table(("name", "value", "what it is"), _parameters(spec)))
    blocks += _section("Types", _table(("name", "values", "what it is"), _types(spec)))
    blocks += _section("State", _table(("field", "type", "what it is"), _fields(spec)))
    blocks += _section("Steps", [*_step(spec, spec.normal.init, is_init=True)])
    for step in spec.normal.actions:
        blocks += _step(spec, step)
    for kind in ClaimKind:
        claims = [each for each in spec.normal.claims if each.kind is kind and not each.lemma]
        blocks += _section(kind.title or "", [line for x in claims for line in _claim(spec, x)])
    blocks += _section(
        "Claims on whole runs", [x for each in module.temporal for x in _temporal_claim(each)]
    )
    blocks += _section("What runs are fair to", [*_fairness(module)] if module.temporal else [])
    lemmas = [each for each in spec.normal.claims if each.lemma]
    blocks += _section("Lemmas for proofs", [x for each in lemmas for x in _claim(spec, each)])
    blocks += _section("What it refines", [*_mappings(spec)])
    blocks += _section("Broken twins", [line for twin in spec.twins for line in _variant(twin)])
    return "\n\n".join(blocks) + "\n"


def error_page(spec: str, findings: str) -> str:
    """Give what stands in place of the page of a spec that is refused."""
    told = f"Its page is {GENERATED_MARKER} once this is mended:"
    return f"# {code_span(spec)} is refused\n\n{told}\n\n{code_block(findings)}\n"


def _section(title: str, blocks: list[str]) -> list[str]:
    return [f"## {title}", *blocks] if blocks else []


def _table(head: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> list[str]:
    """Give a table without the columns in which nothing stands."""
    found = list(rows)
    used = [number for number, _ in enumerate(head) if any(row[number] for row in found)]
    if not found:
        return []
    cells = [[row[number] for number in used] for row in found]
    return [table([head[number] for number in used], cells)]


def _parameters(spec: SpecDoc) -> Iterator[tuple[str, str, str]]:
    module = spec.normal.module
    docs = {each.type.name: each.doc for each in module.named}
    for name, value in module.parameters:
        yield (
            f"`{name}`",
            code_span(format_value(value)),
            _line(spec.texts.get(name) or docs.get(name, "")),
        )


def _types(spec: SpecDoc) -> Iterator[tuple[str, str, str]]:
    for named in spec.normal.module.named:
        yield f"`{named.type.name}`", _values(named), _line(named.doc)


def _values(named: TypeDeclaration) -> str:
    match named.type:
        case SortType(_, size, symmetric):
            kind = "interchangeable" if symmetric else "ordered"
            return f"{size} {kind} element{'' if size == 1 else 's'}"
        case EnumType(_, members):
            return ", ".join(f"`{member}`" for member in members)
        case RecordType(_, fields):
            return ", ".join(f"`{name}: {show_type(type_)}`" for name, type_ in fields)


def _fields(spec: SpecDoc) -> Iterator[tuple[str, str, str]]:
    for each in spec.normal.module.fields:
        ghost = "only claims read it" if each.ghost else ""
        text = "; ".join(filter(None, (_line(spec.texts.get(each.name, "")), ghost)))
        yield f"`{each.name}`", f"`{show_type(each.type)}`", text


def _step(spec: SpecDoc, step: GuardedCommand, *, is_init: bool = False) -> Iterator[str]:
    module = spec.normal.module
    function = module.init if is_init else module.action(step.name).function
    yield f"### `{show_signature(step.name, step.parameters)}`"
    yield from paragraphs(function.doc)
    if "." in step.name:  # of a component: what it does to the spec, its indications tell
        for each in _called_procedures(function):
            yield from paragraphs(f"`{each.name}`: {each.doc.strip()}")
    yield code_block(show_step(step))


def _called_procedures(function: Function) -> Iterator[Function]:
    """Give the helpers with a text that a body runs for what they do, not for a value."""
    for statement in function.body:
        for node in walk(statement):
            if isinstance(node, CallStmt) and node.call.function.doc:
                yield node.call.function


def _claim(spec: SpecDoc, claim: NormalClaim) -> Iterator[str]:
    functions = {each.name: each.function for each in spec.normal.module.claims}
    yield f"### `{show_signature(claim.name, claim.parameters)}`"
    yield from paragraphs(functions[claim.name].doc)
    yield code_block(show_normal_claim(claim))


def _temporal_claim(claim: Temporal) -> Iterator[str]:
    yield f"### `{show_signature(claim.name, claim.parameters)}`"
    yield from paragraphs(claim.doc)
    yield code_block(show_temporal(claim))


def _fairness(module: Module) -> Iterator[str]:
    """Give the fair actions, and the sets of steps that methods tell."""
    actions = [
        (show_signature(each.name, each.function.parameters), each.fair) for each in module.actions
    ]
    rows = [(f"`{head}`", kind) for head, kind in actions if kind is not None]
    yield from _table(("action", "fairness"), rows)
    for each in module.fair:
        yield f"### `{show_signature(each.name, each.function.parameters)}`"
        yield from paragraphs(each.function.doc)
        yield code_block(show_fairness(each))


def _mappings(spec: SpecDoc) -> Iterator[str]:
    for each in spec.normal.module.refinements:
        yield f"### `{each.name}()`"
        yield from paragraphs(each.function.doc)
        abstract = f"`{each.abstract.name}` in {code_span(each.abstract.path)}"
        yield f"So seen, every step is a step of {abstract}, or changes nothing there."
        yield code_block(show_mapping(each))


def _variant(twin: VariantDoc) -> Iterator[str]:
    yield f"### `{twin.name}`"
    yield from paragraphs(twin.doc)
    broken = ", ".join(f"`{name}`" for name in twin.breaks)
    own = escape(", ".join(f"{name}={text}" for name, text in twin.parameters))
    yield f"It breaks {broken}{f', under {own}' if own else ''}."
    for step in twin.steps:
        yield code_block(f"{show_signature(step.name, step.parameters)}\n{show_step(step)}")
    for name, kind in twin.fairness:
        yield f"`{name}` is {'not' if kind is None else f'{kind}ly'} fair."


def _line(text: str) -> str:
    """Give a text on one line, as a table needs it."""
    return escape(" ".join(text.split()))
