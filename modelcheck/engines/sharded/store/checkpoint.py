"""The checkpoint, layout and identity of a sharded search, in JSON that any release can decode."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Collection, Mapping
from dataclasses import fields, replace
from typing import Any, Final

from modelcheck.engines.native.abi.claim_bits import abstract_actions, assign_claim_bits
from modelcheck.engines.native.abi.state_layout import WORD_BITS, FieldSlot, Layout
from modelcheck.engines.native.capacities.bounded_module import Extents
from modelcheck.engines.python.loaded_spec import StoredForms
from modelcheck.host.build_id import source_digest
from modelcheck.ir import bit_width as bit_widths
from modelcheck.ir import types as ty
from modelcheck.ir.digest import module_digest
from modelcheck.ir.expr import FieldRead, Index, Local
from modelcheck.ir.module import Field, Module
from modelcheck.ir.stmt import For, KeyPlace, root_place
from modelcheck.ir.traversal import children, walk_with_callees
from modelcheck.ir.types import Type
from modelcheck.ir.values import format_value
from modelcheck.ir.writes import repeating_statements, writes
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.passes.expr_properties import is_generator_expression
from modelcheck.semantics.interpreter.environment import Presumptions
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names

_SPARSE_CLASSES: Final[Mapping[type, type[bit_widths.SparseType]]] = {
    ty.SetType: bit_widths.SparseSetType,
    ty.MapType: bit_widths.SparseMapType,
    ty.BagType: bit_widths.SparseBagType,
    ty.ListType: bit_widths.SparseListType,
}


@frozen
class Checkpoint:
    """Everything that a search needs to continue, except the states, which are in `files`."""

    extents: Extents
    """What the capacities were chosen for; later widenings start from it."""
    layout: Layout
    """The layout of every stored state, including those in `search`."""
    shard_count: int
    depth: int
    """The deepest level that the search has begun to fill."""
    search: Mapping[str, Any]
    """The counts, hits and phase of the search, as JSON values."""
    shards: Mapping[int, Any]
    """The runs of each shard, as JSON values."""
    files: Collection[str]
    """The segment files in use."""
    is_from_this_build: bool = True
    """If not, the stored states may be other representatives of their orbits than this build's."""


def checkpoint_to_json(checkpoint: Checkpoint, file_sizes: Mapping[str, int]) -> dict[str, Any]:
    """Return the checkpoint in JSON, with the current size of each of its files.

    `checkpoint` has these keys:

    - `build`: a digest of the checker's source.
    - `depth`: the deepest level that the search has begun to fill.
    - `layout`: the layout of every stored state.
    - `extents`: the integer `ranges`, list `lengths` and collection `sizes` seen so far, from which
      capacities are chosen.
    - `files`: the size in bytes of each segment.
    - `search`: the counts and hits.
    - `shards`: a list with the runs of each shard.
    """
    extents = checkpoint.extents
    return {
        "build": source_digest(),
        "depth": checkpoint.depth,
        "layout": layout_to_json(checkpoint.layout),
        "extents": {"ranges": extents.ranges, "lengths": extents.lengths, "sizes": extents.sizes},
        "files": dict(file_sizes),
        "search": dict(checkpoint.search),
        "shards": [checkpoint.shards[shard] for shard in range(checkpoint.shard_count)],
    }


def checkpoint_from_json(stored: Mapping[str, Any], declared: tuple[Field, ...]) -> Checkpoint:
    """Return the checkpoint of a spec with these fields.

    Raises: `ValueError`, `LookupError`, `TypeError` or `AttributeError` if `stored` is malformed.
    """
    extents = stored["extents"]
    ranges = {place: (low, high) for place, (low, high) in extents["ranges"].items()}
    return Checkpoint(
        extents=Extents(ranges, dict(extents["lengths"]), dict(extents["sizes"])),
        layout=layout_from_json(stored["layout"], declared),
        shard_count=len(stored["shards"]),
        depth=int(stored["depth"]),
        search=stored["search"],
        shards=dict(enumerate(stored["shards"])),
        files=frozenset(stored["files"]),
        is_from_this_build=stored["build"] == source_digest(),
    )


# --- Describe a state layout in JSON, so that any release can decode the stored states.


def layout_to_json(layout: Layout) -> dict[str, Any]:
    """Return every position, type, bound and capacity on which `abi.state_layout` depends.

    `layout` has the number of 64-bit `words`, and the `name`, bit `offset`, bit `width` and `type`
    of each of the `fields`. With `excluded_bit`, the last bit marks the target of a step that a
    step constraint rejects. All other bits are 0.
    """
    return {
        "words": layout.words,
        "excluded_bit": layout.has_excluded_bit,
        "fields": [
            {
                "name": slot.field.name,
                "offset": slot.offset,
                "width": slot.width,
                "type": _type_to_json(slot.field.type),
            }
            for slot in layout.slots
        ],
    }


def layout_from_json(stored: Mapping[str, Any], declared: tuple[Field, ...]) -> Layout:
    """Return the layout that `stored` describes, of the fields that a spec declares.

    The declarations supply what does not affect the encoding, such as whether a set is frozen.
    Raises: `ValueError`, `LookupError` or `TypeError` if it is not a layout of these fields.
    """
    slots = tuple(
        FieldSlot(
            replace(field, type=_type_from_json(slot["type"], field.type)),
            slot["offset"],
            slot["width"],
        )
        for slot, field in zip(stored["fields"], declared, strict=True)
    )
    layout = Layout(slots, stored["words"], stored["excluded_bit"])
    end = layout.words * WORD_BITS - layout.has_excluded_bit
    if layout_to_json(layout) != stored or not all(
        slot.width == bit_widths.bit_width(slot.field.type) and 0 <= slot.offset <= end - slot.width
        for slot in slots
    ):
        message = "the layout does not match the fields of the spec"
        raise ValueError(message)
    return layout


def _type_to_json(type_: Type) -> dict[str, Any]:
    """Return the description of a type, which determines the encoding of its values.

    | `kind` of type | other keys | encoding, from the lowest bit |
    |---|---|---|
    | `none`, `never` | | nothing |
    | `bool` | | 0 or 1 |
    | `int` | `low`, `high` | the value minus `low` |
    | `str` | `members` | the position of the value |
    | `enum` | `name`, `members` | the position of the value |
    | `sort` | `name`, `size` | the position of the value |
    | `record` | `name`, `fields` | each field in turn |
    | `union` | `members` | the position of the member in canonical order, then its value |
    | `set` | `element` | a bit for each possible element, by rank |
    | `map` | `key`, `value` | a presence bit for each possible key, then a value for each |
    | `list` | `element`, `max_length` | the length, then `max_length` elements |
    | `bag` | `element`, `max_count` | a count for each possible element |

    A number takes as few bits as its range allows. A collection with a `capacity` is instead a list
    of at most that many entries. An entry is an element, or a record of a key and its value or
    count. The entries are in canonical order, unless the collection is a list.

    The rank of a value is its position among all values of its type, in canonical order. First come
    `None`, Booleans and integers. Strings and the members of enums and sorts follow, by the name of
    their type. Then come records by name, lists, sets and maps. Records compare field by field.
    Sets and maps compare by size, and then by their sorted entries.
    """
    capacity = {"capacity": type_.capacity} if isinstance(type_, bit_widths.SparseType) else {}
    match type_:
        case ty.BoolType():
            return {"kind": "bool"}
        case ty.NoneType():
            return {"kind": "none"}
        case ty.NeverType():
            return {"kind": "never"}
        case ty.IntType(low=low, high=high):
            return {"kind": "int", "low": low, "high": high}
        case ty.StrType(members=members):
            return {"kind": "str", "members": [*members]}
        case ty.EnumType(name=name, members=members):
            return {"kind": "enum", "name": name, "members": [*members]}
        case ty.SortType(name=name, size=size):
            return {"kind": "sort", "name": name, "size": size}
        case ty.RecordType(name=name, fields=parts):
            described = [[field, _type_to_json(part)] for field, part in parts]
            return {"kind": "record", "name": name, "fields": described}
        case ty.UnionType(options=options):
            return {"kind": "union", "members": [_type_to_json(option) for option in options]}
        case ty.SetType(element=element):
            return {"kind": "set", "element": _type_to_json(element), **capacity}
        case ty.MapType(key=key, value=value):
            pair = {"key": _type_to_json(key), "value": _type_to_json(value)}
            return {"kind": "map", **pair, **capacity}
        case ty.ListType(element=element, max_length=length):
            item = _type_to_json(element)
            return {"kind": "list", "element": item, "max_length": length, **capacity}
        case ty.BagType(element=element, max_count=count):
            item = _type_to_json(element)
            return {"kind": "bag", "element": item, "max_count": count, **capacity}
        case _:
            message = f"a state cannot hold the type {type_!r}"
            raise InternalError(message)


def _type_from_json(stored: Mapping[str, Any], declared: Type) -> Type:
    """Return `declared` with the bounds and capacities of `stored`."""
    match declared:
        case ty.IntType():
            return ty.IntType(stored["low"], stored["high"])
        case ty.RecordType(fields=parts):
            pairs = zip(stored["fields"], parts, strict=True)
            bounded = ((name, _type_from_json(item, part)) for (_, item), (name, part) in pairs)
            return replace(declared, fields=tuple(bounded))
        case ty.UnionType(options=options):
            members = zip(stored["members"], options, strict=True)
            return ty.UnionType(tuple(_type_from_json(*member) for member in members))
        case ty.SetType(element=element):
            dense = replace(declared, element=_type_from_json(stored["element"], element))
        case ty.MapType(key=key, value=value):
            key = _type_from_json(stored["key"], key)
            dense = replace(declared, key=key, value=_type_from_json(stored["value"], value))
        case ty.ListType(element=element):
            element = _type_from_json(stored["element"], element)
            dense = replace(declared, element=element, max_length=stored["max_length"])
        case ty.BagType(element=element):
            element = _type_from_json(stored["element"], element)
            dense = replace(declared, element=element, max_count=stored["max_count"])
        case _:
            return declared
    if "capacity" not in stored:
        return dense
    attributes: dict[str, Any] = {field.name: getattr(dense, field.name) for field in fields(dense)}
    return _SPARSE_CLASSES[type(dense)](**attributes, capacity=stored["capacity"])


@frozen
class StoreIdentity:
    """What a search explores and checks.  Limits, threads and nodes are not part of it."""

    module: Module
    properties: frozenset[str] | None
    is_symmetric: bool
    presumptions: Presumptions = Presumptions()  # immutable
    stored_forms: StoredForms = lambda _: ()
    is_speculative: bool = False
    """If so, CPython takes steps that the IR does not describe, so `syntax` must stay the same."""
    syntax: Callable[[], list[str]] = list

    def _syntax_digests(self) -> list[str]:
        return [hashlib.sha256(key.encode()).hexdigest() for key in self.syntax()]

    def other_form(self, stored: Mapping[str, Any]) -> tuple[Module, Presumptions | None] | None:
        """Return the one of `stored_forms` that has the stored digest, unless `module` has it."""
        digest = stored["digest"]
        if digest == module_digest(self.module):
            return None
        recorded = None
        if "presumptions" in stored:
            recorded = _presumptions_from_json(stored["presumptions"])
        for module, presumptions in self.stored_forms(recorded):
            if digest == module_digest(module):
                return module, presumptions
        return None

    def to_json(self) -> dict[str, Any]:
        """Return the index's `identity`.

        `identity` says which search the store holds:

        - `spec`, `parameters`: the name of the spec, and the values of its parameters.
        - `digest`: a digest of the spec's IR.
        - `properties`: the selected claims, or `null` for all.
        - `symmetry`: whether symmetry reduction was requested.
        - `presumptions`: the compiler's guesses. `integers` lists the integers in its tables of
          strings; it is empty after a failure that no table fixes, and `null` without guesses.
          `needs_handlers` says whether a search needs exception handlers that were omitted, and
          `omits_handlers` whether they are omitted in any case.
        - `syntax`: a digest of the spec's files without comments, docstrings and layout. It is
          `null` unless CPython may take steps for which a guess is wrong.
        - `snapshots`: always `true`. Releases up to 0.5.0 omit it.
        """
        return {
            "spec": self.module.name,
            "digest": module_digest(self.module),
            "parameters": {name: format_value(value) for name, value in self.module.parameters},
            "properties": None if self.properties is None else sorted(self.properties),
            "symmetry": self.is_symmetric,
            "presumptions": _presumptions_to_json(self.presumptions),
            "syntax": self._syntax_digests()[0] if self.is_speculative else None,
            "snapshots": True,
        }

    def was_miscompiled(self, stored: Mapping[str, Any]) -> bool:
        """Return whether the release that stored this search may have run a loop wrongly.

        Up to 0.5.0, native code took no snapshot of what a loop's generator reads.  The IR was
        right, so the digest does not tell.
        """
        module = self.module
        temporal = (body for claim in module.temporal for body in claim.bodies)
        functions = (*module.transition_functions(), *module.evaluated_claims().values(), *temporal)
        code = (statement for function in functions for statement in function.body)
        loops = (node for node in walk_with_callees(*code) if isinstance(node, For))
        return "snapshots" not in stored and any(map(_needs_snapshot, loops))

    def numbering(self) -> dict[str, list[str]]:
        """Return the names behind the bit positions and indexes in a checkpoint.

        `numbering` has the names of the `actions`, `state_claims`, `step_claims` and coverage
        `probes`, in the order of their indexes and bits.
        """
        module, bits = self.module, assign_claim_bits(self.module)
        clauses = [clause.claim for clause in instrument_claims(module).clauses]
        return {
            "actions": [action.name for action in module.actions],
            "state_claims": [state.name for state in bits.states],
            "step_claims": [step.name for step in bits.steps],
            "probes": clauses + [".".join(action) for action in abstract_actions(module)],
        }

    def difference(self, stored: Mapping[str, Any]) -> tuple[str, str] | None:
        """Return how the identity `stored` differs and how to resume it, or `None` if it is equal.

        The digest covers the name and the parameters, which only serve to explain a difference.
        """
        own = self.to_json()
        is_same_model = stored["digest"] == own["digest"]
        if stored.get("syntax") is not None:
            is_same_model &= stored["syntax"] in self._syntax_digests()
        if stored["spec"] != own["spec"]:
            spec = stored["spec"]
            return f"it is of `{spec}`, not `{own['spec']}`", f"check `{spec}` to resume it"
        before, now = stored["parameters"], own["parameters"]
        changed = [name for name, value in before.items() if now.get(name, value) != value]
        if changed and not is_same_model:
            old, new = (", ".join(f"{n}={values[n]}" for n in changed) for values in (before, now))
            return f"it has `{old}`, not `{new}`", "use the same parameters to resume it"
        if (names := stored["properties"]) != own["properties"]:
            if names is None:
                return "it checks every claim", "omit `--property` to resume it"
            listed = quote_names(names) or "safety claims"
            return f"it checks only {listed}", "select the same claims to resume it"
        if not is_same_model:
            why = f"`{own['spec']}` has changed since it was saved"
            if "snapshots" not in stored:  # Up to 0.5.0, some specs had a wrong IR.
                why += ", or the release that saved it compiled it differently"
            return why, "undo the change to resume it"
        if stored["symmetry"] != own["symmetry"]:
            if stored["symmetry"]:
                return "it uses symmetry reduction", "omit `--symmetry off` to resume it"
            return "it uses no symmetry reduction", "add `--symmetry off` to resume it"
        return None


def _needs_snapshot(loop: For) -> bool:
    """Return whether a loop writes a variable in an operand of a call like `zip(xs, ys)`."""
    reads: list[FieldRead | Local] = []
    indexed: set[int] = set()
    items = loop.iterable
    while is_generator_expression(items):
        if items.operands is not None:
            code = walk_with_callees(items.element, *items.generators[1:])
            reads += (node for node in code if isinstance(node, FieldRead | Local))
            indexed |= {id(x.operand) for x in children(items.element) if isinstance(x, Index)}
        items = items.generators[0].iterable
    for write in writes(repeating_statements(loop.body)):
        # A store into the operand itself compiles only if no later iteration sees it.
        is_item = isinstance(write.place, KeyPlace)
        names = {read.name for read in reads if not (is_item and id(read) in indexed)}
        if root_place(write.place).name in names:
            return True
    return False


def _presumptions_to_json(presumptions: Presumptions) -> dict[str, Any]:
    integers = presumptions.presumed_integers
    return {
        "integers": None if integers is None else sorted(integers),
        "needs_handlers": presumptions.needs_handlers,
        "omits_handlers": presumptions.omits_handlers,
    }


def _presumptions_from_json(stored: Mapping[str, Any]) -> Presumptions:
    integers = None if stored["integers"] is None else frozenset(map(int, stored["integers"]))
    return Presumptions(integers, bool(stored["needs_handlers"]), bool(stored["omits_handlers"]))


def store_identity(
    module: Module, properties: frozenset[str] | None, *, is_symmetric: bool
) -> StoreIdentity:
    """Return the identity of a search of `module`, as declared, with the requested symmetry."""
    return StoreIdentity(module, properties, is_symmetric)
