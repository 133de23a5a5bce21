"""Translate a spec to a TLA+ module and its TLC configuration."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from modelcheck.export.tla import claims, state_machine
from modelcheck.export.tla.constants import (
    Constant,
    constant_tables,
    constants,
    symmetry,
    type_definitions,
)
from modelcheck.export.tla.definitions import (
    COLUMNS,
    Definition,
    ExportContext,
    boxed_comment,
    declaration_lines,
    dependency_closure,
    sort_by_dependency,
)
from modelcheck.export.tla.encoding import Encoding, encoding_of
from modelcheck.export.tla.expressions.translator import translate
from modelcheck.export.tla.helper_names import HelperNames
from modelcheck.export.tla.refinement import instance_name, refinement
from modelcheck.export.tla.scope import Scope
from modelcheck.export.tla.syntax.identifiers import module_name
from modelcheck.export.tla.syntax.prelude import (
    BOUND_NAMES,
    DEFINITIONS,
    required_modules,
    with_dependencies,
)
from modelcheck.export.tla.syntax.pretty_printer import filled, render_lines
from modelcheck.export.tla.tlc_config import GENERATED_MARKER, TlcConfig
from modelcheck.export.tla.total_maps import field_total_depths
from modelcheck.export.tla.value_encoding import build_encoding
from modelcheck.ir.claims import ClaimKind
from modelcheck.passes.normal_form import normalise

if TYPE_CHECKING:
    from modelcheck.ir.module import Typed

_SEPARATOR: Final = "-" * COLUMNS


@dataclass(frozen=True, slots=True)
class TlaModule:
    """A module of TLA+, its configuration, and the modules that it has instances of."""

    name: str
    about: str
    """What is said at the top, and what names have become."""
    body: str
    definitions: Mapping[str, str] = field(repr=False)
    """What is defined, by name."""
    config: TlcConfig
    abstract: tuple[TlaModule, ...] = ()

    @property
    def text(self) -> str:
        """The module."""
        title = f" MODULE {self.name} ".center(COLUMNS, "-")
        return "\n".join(
            [title, *boxed_comment(self.about), self.body, "=" * COLUMNS, GENERATED_MARKER, ""]
        )


def export(
    module: Typed,
    *,
    about: str = "",
    texts: Mapping[str, str] | None = None,
    false: Iterable[str] = (),
    with_symmetry: bool = True,
    encoding: Encoding | None = None,
) -> TlaModule:
    """Give a spec as TLA+.

    `about` heads it, `texts` say what constants and fields are; the assumptions `false` are not
    made.  An abstract spec takes the `encoding` of the spec that refines it.
    Raises: `SpecError` (MC610) for what TLA+ cannot say.
    """
    encoding = encoding or encoding_of(module)
    source = _source(module, texts or {}, frozenset(false), encoding)
    abstract = tuple(
        export(each.abstract, with_symmetry=False, encoding=encoding) for each in module.refinements
    )
    first, steps, last = _parts(source, abstract)
    symmetric = symmetry(source) if with_symmetry else None
    if symmetric is not None:
        last = [*last, symmetric]
    symbols = _symbols([*first, *steps, *last])
    given, kinds = (
        list(constant_tables(source)),
        sort_by_dependency(type_definitions(source), module.path),
    )
    used = dependency_closure(symbols, [*given, *kinds])
    given, kinds = ([each for each in some if each.name in used] for some in (given, kinds))
    symbols = with_dependencies(symbols | _symbols([*given, *kinds]))
    library = [[text.strip("\n")] for name, text in DEFINITIONS.items() if name in symbols]
    open_ = constants(source, symbols)
    declarations = [
        declaration_lines("CONSTANTS", [(each.name, each.doc) for each in open_]),
        *([each.text] for each in given),
    ]
    is_shadowed = any(each.name in BOUND_NAMES for each in (*open_, *given))
    variables = [
        (source.name(each.name), source.texts.get(each.name, "")) for each in module.fields
    ]
    blocks = [
        [f"EXTENDS {', '.join(required_modules(symbols))}"],
        *(library + declarations if is_shadowed else declarations + library),
        *([each.text] for each in kinds),
        declaration_lines("VARIABLES", variables),
        *([each.text] for each in (*first, *steps)),
        [_SEPARATOR],
        *([each.text] for each in last),
    ]
    body = "\n\n".join("\n".join(block) for block in blocks if block) + "\n"
    return TlaModule(
        module_name(module.name),
        _header_comment(about or module.doc, source),
        body,
        {each.name: each.text for each in (*given, *kinds, *first, *steps, *last)},
        _configuration(source, tuple(open_), {each.name for each in last}),
        abstract,
    )


def _symbols(definitions: Iterable[Definition]) -> frozenset[str]:
    return frozenset(name for each in definitions for name in each.symbols)


def _source(
    module: Typed, texts: Mapping[str, str], false: frozenset[str], encoding: Encoding
) -> ExportContext:
    normal = normalise(module, keeps=True)
    helpers = HelperNames(module, normal)
    others = [each.name for each in (*module.actions, *module.claims, *module.temporal)]
    others += [
        each for one in module.refinements for each in (instance_name(one, module), one.name)
    ]
    steps = map(claims.step_name, module.of_kind(ClaimKind.STEP_INVARIANT))
    world = build_encoding(module, [*others, *helpers.names, *steps], encoding)
    scope = Scope(
        translate,
        world,
        lambda each: world.names[helpers.name_of(each)],
        {each.name: each.function.parameters for each in module.actions},
        field_total_depths(normal),
    )
    return ExportContext(module, normal, scope, helpers.own, texts, false)


def _parts(
    source: ExportContext, abstract: tuple[TlaModule, ...]
) -> tuple[list[Definition], list[Definition], list[Definition]]:
    """Give the definitions: of the state, of the steps with what they need, and the claims."""
    init = state_machine.init(source)
    of_steps = list(state_machine.actions(source))
    others = sort_by_dependency(
        [*claims.helpers(source), *of_steps, *claims.claims(source)], source.module.init.span.path
    )
    fair = list(claims.fairness(source))
    next_ = state_machine.next_relation(source)
    early = dependency_closure(_symbols([init, next_, *fair]), others)
    names = [source.name(each.name) for each in source.module.fields]
    variables = f"vars == <<{', '.join(names)}>>"
    if len(variables) > COLUMNS:
        variables = "vars ==\n    <<" + _wrapped(names) + ">>"
    spec = r"Spec == Init /\ [][Next]_vars" + (r" /\ Fairness" if fair else "")
    steps = [each for each in others if each.name in early]
    before = dependency_closure(init.symbols, others)
    first = [Definition("vars", variables), state_machine.type_ok(source)]
    first += [*(each for each in steps if each.name in before), init]
    steps = [each for each in steps if each.name not in before]
    steps += [next_, *fair, Definition("Spec", spec)]
    last = [each for each in others if each.name not in early]
    last += [*claims.deadlock_invariant(source), *claims.temporal_definitions(source)]
    for mapping, of in zip(source.module.refinements, abstract, strict=True):
        last += refinement(mapping, source, of.config.constants)
    return first, steps, last


def _wrapped(names: list[str]) -> str:

    words = [*(f"{each}," for each in names[:-1]), names[-1]]
    return "\n      ".join(render_lines(filled(words), COLUMNS - 8))


def _header_comment(text: str, source: ExportContext) -> str:
    """Give the heading: what the spec is, and which of its names are others here."""
    world = source.scope.world
    names = [(source.module.name, module_name(source.module.name)), *world.names.items()]
    names += [
        (f"{of}.{name}", new) for (of, name), new in world.encoding.atoms.items() if new != name
    ]
    names += world.encoding.fields.items()
    changed = {name: new for name, new in names if new != name.lstrip(".").replace(".", "_")}
    if not changed:
        return text
    rows = [f"    {name} is {new}" for name, new in changed.items()]
    return "\n".join([text.strip(), "", "Names that are others here:", *rows])


def _configuration(
    source: ExportContext, given: tuple[Constant, ...], defined: set[str]
) -> TlcConfig:
    module = source.module
    bounds = module.of_kind(ClaimKind.CONSTRAINT)
    invariants, properties = ["TypeOK"], list[str]()
    if "NoDeadlock" in defined:
        (properties if any(each.over_steps for each in bounds) else invariants).append("NoDeadlock")
    invariants += [source.name(each.name) for each in module.of_kind(ClaimKind.INVARIANT)]
    of_runs = [each.name for each in (*module.of_kind(ClaimKind.STEP_INVARIANT), *module.temporal)]
    of_runs += [each.name for each in module.refinements]
    return TlcConfig(
        given,
        tuple(invariants),
        (*properties, *map(source.name, of_runs)),
        tuple(source.name(each.name) for each in bounds if not each.over_steps),
        tuple(source.name(each.name) for each in bounds if each.over_steps),
        has_symmetry="Symmetry" in defined,
    )


def variant_module(twin: TlaModule, base: TlaModule) -> TlaModule:
    """Give the module of a broken twin, which says how it differs from that of the spec.

    It extends that one where only the constants have other values.
    """
    if twin.body == base.body:
        return replace(twin, body=f"EXTENDS {base.name}\n")
    changed = [
        name for name, text in twin.definitions.items() if base.definitions.get(name) != text
    ]
    less = [name for name in base.definitions if name not in twin.definitions]
    lines = [
        twin.about.strip(),
        "",
        f"It differs from {base.name} in {', '.join(changed or less)}.",
    ]
    return replace(twin, about="\n".join(lines))
