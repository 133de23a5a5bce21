"""Translate a spec to a TLA+ module and its TLC configuration.

The configuration declares `Symmetry` unless the spec has temporal claims, because TLC can miss
liveness violations under symmetry reduction.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import field, replace
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call, Compare, Local, Relation
from modelcheck.ir.module import Bind, Claim, Clause, Guard, GuardedCommand, NormalModule, Typed
from modelcheck.ir.monotonic import has_monotonic_parameter
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import Node, walk
from modelcheck.passes.normal_form import function_as_expression, normalise
from modelcheck.passes.prefetched_generators import prefetched_choice
from modelcheck.source.frozen import frozen
from modelcheck.tla import claims, state_machine
from modelcheck.tla.constants import (
    Constant,
    constant_tables,
    symmetry_definition,
    type_definitions,
    used_constants,
)
from modelcheck.tla.definitions import (
    COLUMNS,
    Definition,
    ExportContext,
    boxed_comment,
    declaration_lines,
    dependency_closure,
    sort_by_dependency,
)
from modelcheck.tla.expressions.temporal import formula_expressions
from modelcheck.tla.expressions.translator import translate
from modelcheck.tla.fair_arguments import fair_ranges
from modelcheck.tla.notes import export_notes
from modelcheck.tla.prelude import BOUND_NAMES, DEFINITIONS, required_modules, with_dependencies
from modelcheck.tla.refinement import instance_name, mapped_fields, refinement_definitions
from modelcheck.tla.scope import TlaScope
from modelcheck.tla.syntax import fill_names, module_name, render_lines
from modelcheck.tla.total_maps import field_total_depths
from modelcheck.tla.union_representation import Encoding, choose_encoding
from modelcheck.tla.value_encoding import build_value_encoding, unsupported_error

GENERATED_MARKER: Final = "Written by `mc export`, which replaces this file."
"""Marks every generated file; in a module, it follows the closing line."""

_SEPARATOR: Final = "-" * COLUMNS


@frozen(slots=True)
class TlaModule:
    """A TLA+ module, its TLC configuration, and the abstract modules that it instantiates."""

    name: str
    about: str
    """The header comment, including the table of renamed identifiers."""
    body: str
    definitions: Mapping[str, str] = field(repr=False)
    """The text of each definition, by name."""
    config: TlcConfig
    abstract: tuple[TlaModule, ...] = ()
    notes: tuple[str, ...] = ()
    """What TLC cannot evaluate in this module, or in the abstract ones."""

    @property
    def text(self) -> str:
        """The contents of the `.tla` file."""
        title = f" MODULE {self.name} ".center(COLUMNS, "-")
        return "\n".join(
            [title, *boxed_comment(self.about), self.body, "=" * COLUMNS, GENERATED_MARKER, ""]
        )


def export_module(
    module: Typed,
    *,
    about: str = "",
    docs: Mapping[str, str] | None = None,
    false_assumptions: Iterable[str] = (),
    with_symmetry: bool = True,
    encoding: Encoding | None = None,
    is_strict: bool = False,
) -> TlaModule:
    """Translate a spec to TLA+.

    `about` is the header comment, and `docs` documents constants and fields. `false_assumptions`
    get no `ASSUME`. An abstract spec takes the `encoding` of the spec that refines it.
    With `is_strict`, TLC also evaluates the values that an action computes and does not use.
    Raises: `SpecError` (MC610) for a construct that TLA+ cannot express.
    """
    if choice := prefetched_choice(module):
        raise unsupported_error(choice.span, choice.what, choice.advice)
    encoding = encoding or choose_encoding(module)
    context = _create_context(module, docs or {}, frozenset(false_assumptions), encoding)
    if is_strict:
        actions = tuple(map(_with_forced_bindings, context.normal.actions))
        context = replace(context, normal=replace(context.normal, actions=actions))
    abstract = tuple(
        export_module(refinement.abstract, with_symmetry=False, encoding=encoding)
        for refinement in module.refinements
    )
    first, steps, last = _definition_sections(context, abstract)
    symmetric = symmetry_definition(context) if with_symmetry else None
    if symmetric is not None:
        last = [*last, symmetric]
    symbols = _referenced_symbols([*first, *steps, *last])
    tables = list(constant_tables(context, symbols))
    type_sets = sort_by_dependency(type_definitions(context), module.path)
    used = dependency_closure(symbols, [*tables, *type_sets])
    type_sets = [entry for entry in type_sets if entry.name in used]
    symbols = with_dependencies(symbols | _referenced_symbols([*tables, *type_sets]))
    library = [[text.strip("\n")] for name, text in DEFINITIONS.items() if name in symbols]
    parameters = used_constants(context, symbols)
    constants = declaration_lines("CONSTANTS", [(entry.name, entry.doc) for entry in parameters])
    declarations = [constants, *([table.text] for table in tables)]
    # TLA+ forbids shadowing, so the library comes first if it binds the name of a constant.
    is_shadowed = any(entry.name in BOUND_NAMES for entry in (*parameters, *tables))
    variables = [
        (context.name(field.name), context.docs.get(field.name, "")) for field in module.fields
    ]
    blocks = [
        [f"EXTENDS {', '.join(required_modules(symbols))}"],
        *(library + declarations if is_shadowed else declarations + library),
        *([set_.text] for set_ in type_sets),
        declaration_lines("VARIABLES", variables),
        *([entry.text] for entry in (*first, *steps)),
        [_SEPARATOR],
        *([entry.text] for entry in last),
    ]
    body = "\n\n".join("\n".join(block) for block in blocks if block) + "\n"
    notes = [f"{module.name}: {note}" for note in export_notes(context)]
    for instantiated in abstract:
        notes += instantiated.notes
    return TlaModule(
        module_name(module.name),
        _header_comment(about or module.doc, context),
        body,
        {entry.name: entry.text for entry in (*tables, *type_sets, *first, *steps, *last)},
        _build_tlc_config(context, tuple(parameters), {entry.name for entry in last}),
        abstract,
        tuple(notes),
    )


def _referenced_symbols(definitions: Iterable[Definition]) -> frozenset[str]:
    return frozenset(name for definition in definitions for name in definition.symbols)


def _create_context(
    module: Typed, docs: Mapping[str, str], false_assumptions: frozenset[str], encoding: Encoding
) -> ExportContext:
    normal = normalise(module, keep_calls=True)
    helpers = HelperNames(module, normal)
    others = [member.name for member in (*module.actions, *module.claims, *module.temporal)]
    others += [key for one in module.refinements for key in (instance_name(one, module), one.name)]
    if module.timeouts():
        others.append(state_machine.TIMEOUT_KEY)
    steps = (claims.step_formula_key(claim) for claim in module.invariants() if claim.over_steps)
    values = build_value_encoding(module, [*others, *helpers.names, *steps], encoding)
    scope = TlaScope(
        translate,
        values,
        lambda function: values.names[helpers.operator_name(function)],
        {step.name: step.parameters for step in normal.actions},
        field_total_depths(normal),
    )
    return ExportContext(
        module,
        normal,
        scope,
        helpers.non_claim_helpers,
        docs,
        false_assumptions,
        fair_ranges(module, values),
    )


def _with_forced_bindings(step: GuardedCommand) -> GuardedCommand:
    """Add `x = x` after each binding, which TLC would otherwise evaluate only when it is used."""
    clauses: list[Clause] = []
    for clause in step.clauses:
        clauses.append(clause)
        if isinstance(clause, Bind):
            local = Local(clause.name, clause.value.type)
            clauses.append(Guard(Compare(Relation.EQ, local, local)))
    return replace(step, clauses=tuple(clauses))


def _definition_sections(
    context: ExportContext, abstract: tuple[TlaModule, ...]
) -> tuple[list[Definition], list[Definition], list[Definition]]:
    """Return the definitions in three sections: state and `Init`, actions and `Spec`, claims."""
    init = state_machine.init_definition(context)
    action_definitions = list(state_machine.action_definitions(context))
    others = sort_by_dependency(
        [
            *claims.helper_definitions(context),
            *action_definitions,
            *claims.claim_definitions(context),
        ],
        context.module.init.span.path,
    )
    fair = list(claims.fairness_definitions(context))
    next_ = state_machine.next_relation(context)
    needed_by_spec = dependency_closure(_referenced_symbols([init, next_, *fair]), others)
    names = [context.name(field.name) for field in context.module.fields]
    variables = f"vars == <<{', '.join(names)}>>"
    if len(variables) > COLUMNS:
        lines = render_lines(fill_names(names), COLUMNS - 8)
        variables = "vars ==\n    <<" + "\n      ".join(lines) + ">>"
    spec = r"Spec == Init /\ [][Next]_vars" + (r" /\ Fairness" if fair else "")
    steps = [other for other in others if other.name in needed_by_spec]
    needed_by_init = dependency_closure(init.symbols, others)
    first = [Definition("vars", variables), state_machine.type_ok_definition(context)]
    first += [*(step for step in steps if step.name in needed_by_init), init]
    steps = [step for step in steps if step.name not in needed_by_init]
    steps += [next_, *fair, Definition("Spec", spec)]
    last = [other for other in others if other.name not in needed_by_spec]
    last += [*claims.deadlock_invariant(context), *claims.temporal_definitions(context)]
    for mapping, abstract_module in zip(context.module.refinements, abstract, strict=True):
        last += refinement_definitions(mapping, context, abstract_module.config.constants)
    return first, steps, last


def _header_comment(text: str, context: ExportContext) -> str:
    """Return the header comment, followed by the names that are spelled differently in TLA+."""
    values = context.scope.values
    names = [(context.module.name, module_name(context.module.name)), *values.names.items()]
    names += [
        (f"{type_name}.{name}", new)
        for (type_name, name), new in values.encoding.atoms.items()
        if new != name
    ]
    names += values.encoding.fields.items()
    changed = {name: new for name, new in names if new != name.lstrip(".").replace(".", "_")}
    if not changed:
        return text
    rows = [f"    {name} is {new}" for name, new in changed.items()]
    return "\n".join([text.strip(), "", "Names that differ in this module:", *rows])


def _build_tlc_config(
    context: ExportContext, constant_values: tuple[Constant, ...], defined: set[str]
) -> TlcConfig:
    module = context.module

    def names(claims: Iterable[Claim], *, over_steps: bool) -> list[str]:
        return [context.name(claim.name) for claim in claims if claim.over_steps == over_steps]

    constraints = module.claims_of_kind(ClaimKind.CONSTRAINT)
    step_constraints = names(constraints, over_steps=True)
    invariants, properties = ["TypeOK"], list[str]()
    if "NoDeadlock" in defined:  # see `deadlock_invariant`
        (properties if step_constraints else invariants).append("NoDeadlock")
    invariants += names(module.invariants(), over_steps=False)
    properties += names(module.invariants(), over_steps=True)
    checkable = (claim for claim in module.temporal if not has_monotonic_parameter(claim))
    properties += [context.name(claim.name) for claim in (*checkable, *module.refinements)]
    return TlcConfig(
        constant_values,
        tuple(invariants),
        tuple(properties),
        tuple(names(constraints, over_steps=False)),
        tuple(step_constraints),
        has_symmetry="Symmetry" in defined,
    )


def variant_module(variant: TlaModule, base: TlaModule) -> TlaModule:
    """Return a variant's module, with a header that lists how it differs from `base`.

    If only the values of constants differ, it simply extends `base`.
    """
    if variant.body == base.body:
        return replace(variant, body=f"EXTENDS {base.name}\n")
    changed = [
        name for name, text in variant.definitions.items() if base.definitions.get(name) != text
    ]
    removed = [name for name in base.definitions if name not in variant.definitions]
    difference = f"It differs from {base.name} in {', '.join(changed or removed)}."
    return replace(variant, about=f"{variant.about.strip()}\n\n{difference}")


class HelperNames:
    """The operator names of the helpers that are not inlined."""

    def __init__(self, module: Typed, normal: NormalModule) -> None:
        """Find and name the helpers that the exported definitions call."""
        self._claims = {claim.name: claim.function for claim in module.claims}
        self._predicates = {
            claim.name
            for claim in module.claims
            if not (claim.function.parameters or claim.over_steps)
        }
        self._named: dict[str, Function] = {}
        self._by_identity: dict[int, str] = {}
        self._kept: list[Function] = []
        taken = {member.name for member in (*module.actions, *module.fields, *module.temporal)}
        for function in _called_helpers(module, normal):
            self._assign_name(function, taken)

    @property
    def names(self) -> tuple[str, ...]:
        """The assigned names."""
        return tuple(self._named)

    def non_claim_helpers(self) -> Iterator[tuple[str, Function]]:
        """Yield (name, function) for the helpers that are not also claims."""
        for name, function in self._named.items():
            if self._claims.get(name) is None:
                yield name, function

    def operator_name(self, function: Function) -> str:
        """Return the operator name of a helper."""
        assigned = self._by_identity.get(id(function))
        if assigned is not None:
            return assigned
        return next(name for name, other in self._named.items() if other == function)

    def _assign_name(self, function: Function, taken: set[str]) -> None:
        if id(function) in self._by_identity:
            return
        self._kept.append(function)  # keeps it alive, so that its id is not reused
        name, number = function.name, 1
        while not self._can_use_name(name, function, taken):
            number += 1
            name = f"{function.name}_{number}"
        self._named.setdefault(name, function)
        self._by_identity[id(function)] = name

    def _can_use_name(self, name: str, function: Function, taken: set[str]) -> bool:
        if name in taken:
            return False
        claim = self._claims.get(name)
        if claim is not None:
            return name in self._predicates and claim.body == function.body
        return name not in self._named or self._named[name] == function


def _called_helpers(module: Typed, normal: NormalModule) -> Iterator[Function]:
    """Yield the transitive callees, callers first and with repeats."""
    roots: list[Node] = []
    for step in (normal.init, *normal.actions):
        roots += [*step.clauses, *(value for _, value in step.updates)]
        roots += [parameter.domain for parameter in step.parameters if parameter.domain is not None]
    roots += [claim.condition for claim in normal.claims]
    roots += [x for claim in module.temporal for x in formula_expressions(claim.formula, module)]
    roots += [function_as_expression(module, method.function) for method in module.fair]
    roots += [
        value for refinement in module.refinements for _, value in mapped_fields(refinement, module)
    ]
    seen: set[int] = set()
    pending = list(reversed(roots))
    while pending:
        for node in walk(pending.pop()):
            if isinstance(node, Call):
                yield node.function
                if id(node.function) not in seen:
                    seen.add(id(node.function))
                    pending.append(function_as_expression(module, node.function))


@frozen(slots=True)
class TlcConfig:
    """A TLC configuration: constants and claims, by their TLA+ names."""

    constants: tuple[Constant, ...]
    invariants: tuple[str, ...]
    properties: tuple[str, ...]
    constraints: tuple[str, ...] = ()
    step_constraints: tuple[str, ...] = ()
    has_symmetry: bool = False

    @property
    def text(self) -> str:
        """The contents of the `.cfg` file."""
        blocks = [
            ["SPECIFICATION Spec"],
            _format_section(
                "CONSTANTS", [f"{constant.name} = {constant.text}" for constant in self.constants]
            ),
            _format_section("INVARIANTS", self.invariants),
            _format_section("PROPERTIES", self.properties),
            _format_section("CONSTRAINTS", self.constraints),
            _format_section("ACTION_CONSTRAINTS", self.step_constraints),
        ]
        if "NoDeadlock" in (*self.invariants, *self.properties):
            blocks.insert(0, [r"\* Run TLC with -deadlock: NoDeadlock says where a run may end."])
        if self.has_symmetry and self.properties:
            warning = r"\* Only without the properties above: TLC may miss a run that breaks one."
            blocks.append([warning, r"\* SYMMETRY Symmetry"])
        elif self.has_symmetry:
            blocks.append(["SYMMETRY Symmetry"])
        blocks.append([rf"\* {GENERATED_MARKER}"])
        return "\n\n".join("\n".join(block) for block in blocks if block) + "\n"


def _format_section(keyword: str, entries: Iterable[str]) -> list[str]:
    lines = [f"    {entry}" for entry in entries]
    return [keyword, *lines] if lines else []
