"""Convert evaluated type annotations to IR types."""

from __future__ import annotations

import ast
import types
import typing
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import (
    Collection,
    Generator,
    Iterable,
    Mapping,
    MutableMapping,
    MutableSequence,
    MutableSet,
    Sequence,
)
from collections.abc import Set as AbstractSet
from contextlib import contextmanager
from dataclasses import MISSING, fields, is_dataclass, replace
from enum import Enum, Flag
from functools import reduce
from inspect import cleandoc
from itertools import combinations
from keyword import iskeyword
from math import inf
from types import FunctionType
from typing import (
    Annotated,
    Any,
    Final,
    ForwardRef,
    TypeGuard,
    TypeVar,
    cast,
    get_args,
    get_origin,
    is_typeddict,
)

from modelcheck.compiler.lowering.core.context import LoweringContext, LoweringError
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.inference import Shape, typed_dict_shapes
from modelcheck.compiler.lowering.core.type_errors import overlap_error
from modelcheck.compiler.lowering.resolution import record_classes, special_types
from modelcheck.compiler.lowering.resolution.annotation_suggestions import (
    format_annotation,
    suggest_annotation,
    suggest_immutable_type,
    suggest_integer,
)
from modelcheck.compiler.lowering.resolution.initialisers import find_initialiser
from modelcheck.compiler.lowering.resolution.source_lookup import member_error
from modelcheck.ir import types as ty
from modelcheck.ir.named_bounds import without_bounds
from modelcheck.ir.type_relations import (
    assignable_join,
    erase_bounds,
    interval_join,
    is_overlapping,
    make_union,
    may_overlap,
    union_members,
    with_options,
)
from modelcheck.ir.types import Type
from modelcheck.ir.values import frame_label
from modelcheck.lang import Map, Ordered, Symmetric
from modelcheck.lang.lazy_annotations import raw_annotations, signature_of
from modelcheck.lang.monotonic import is_monotonic
from modelcheck.lang.order import field_names
from modelcheck.lang.sequential import Operation, Result, State
from modelcheck.loader.declarations import annotations as type_annotations
from modelcheck.loader.errors import typing as typing_errors
from modelcheck.loader.syntax.traversal import module_classes
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

_Named = TypeVar("_Named", ty.SortType, ty.EnumType, ty.RecordType)

MAX_COUNT: Final = 255
"""Default maximum count of an element in a `Counter`, chosen to fit in a byte."""

_INFINITIES: Final = ("math.inf", "-math.inf", "float('inf')", "float('-inf')", "-float('inf')")
_ARITY: Final[Mapping[object, int]] = {
    set: 1,
    frozenset: 1,
    list: 1,
    deque: 1,
    Counter: 1,
    dict: 2,
    OrderedDict: 2,
    Map: 2,
}
"""Number of type arguments of each collection, which Python does not check at run time."""

_CONCRETE_CLASSES: Final[Mapping[object, type]] = {
    **dict.fromkeys((Sequence, MutableSequence, Collection, Iterable), list),
    **dict.fromkeys((Mapping, MutableMapping, defaultdict), dict),
    MutableSet: set,
}
"""The class that an annotation stands for; a `defaultdict` gets its factory from its value."""

_FORBIDDEN_SPECIAL_METHODS: Final = (
    *("__eq__", "__ne__", "__hash__", "__lt__", "__le__", "__gt__", "__ge__"),
    *("__iter__", "__getattribute__", "__bool__", "__len__", "__setattr__"),
)
"""Special methods that would change comparison, unpacking or truthiness."""


def analyse_annotation(
    annotation: object,
    context: LoweringContext,
    span: Span,
    *,
    bounded: bool = False,
    variables: Mapping[object, Type] | None = None,
) -> Type:
    """Convert an evaluated annotation to an IR type.

    `bounded` requires a concrete type, as for fields and for parameters of actions and claims;
    locals and helpers may use `Sequence` and the like. `variables` binds the type variables of a
    generic helper. Records, enums and sorts are registered in `context`.
    Raises: `LoweringError` if the type is unsupported.
    """
    return _TypeAnalyser(context, span, variables or {}, bounded=bounded).analyse(annotation)


def erased_type(
    annotation: object,
    context: LoweringContext,
    span: Span,
    variables: Mapping[object, Type] | None,
) -> Type:
    """Return the type of an annotation without its bounds, as for a local or an argument."""
    return erase_bounds(analyse_annotation(annotation, context, span, variables=variables))


def analyse_record_class(cls: type, context: LoweringContext, span: Span) -> ty.RecordType:
    """Return the IR type of a record class that has instances.

    Raises: `LoweringError` if a field has an unsupported type.
    """
    record_classes.observe_construction(cls, context)
    return _TypeAnalyser(context, span, {}).analyse_record(cls)


def analyse_shape(shape: Shape, context: LoweringContext, span: Span) -> ty.RecordType:
    """Return the record type of the dicts that have the keys `shape`.

    Raises: `LoweringError` if a `TypedDict` gives a key an unsupported type.
    """
    return _TypeAnalyser(context, span, {}).analyse_shape(shape)


def tuple_with_list(
    items: tuple[Type, ...], context: LoweringContext, span: Span
) -> ty.RecordType | None:
    """Return the type of a result such as `(node, [message])`: an object, to the alias analysis."""
    lists = [*filter(is_mutable_inside, items)]
    is_flat = all(isinstance(x, ty.ListType) and not is_mutable_inside(x.element) for x in lists)
    if not lists or not is_flat:
        return None
    context.releases.note_new_form()
    found, role = ty.show_type(lists[0]), "an item of a tuple"
    context.list_in_tuple = typing_errors.NestedMutableType(found, role, "", span=span)
    return replace(ty.tuple_type(items), mutable=True)


def is_new_scalar(obj: object, context: LoweringContext) -> TypeGuard[typing.NewType]:
    """Return whether `obj` is a `NewType` of `int` or `str`, which can hide no bounds."""
    is_scalar = isinstance(obj, typing.NewType) and obj.__supertype__ in (int, str)
    return is_scalar and context.admits_new_type()


def is_record_class(obj: object) -> TypeGuard[type]:
    """Return whether `obj` is a named tuple class or a dataclass, or derives from one."""
    if not isinstance(obj, type):
        return False
    return is_dataclass(obj) or (tuple in obj.__mro__ and hasattr(obj, "_fields"))


def is_untyped_namedtuple(cls: type) -> bool:
    """Return whether `cls` comes from `collections.namedtuple`, so its field types are inferred."""
    bases = cls.__mro__ if issubclass(cls, tuple) else ()
    return any("_fields" in vars(base) and not raw_annotations(base) for base in bases)


def is_inferred_field(cls: type, name: str, context: LoweringContext) -> bool:
    """Return whether a field of an analysed record has a missing or open annotation."""
    return is_untyped_namedtuple(cls) or (cls, name) in context.inference.record_fields


def _dataclass_options(cls: type) -> Any:  # noqa: ANN401  # Python has no public type for it
    """Return the options of a dataclass, or `None` for another class."""
    return getattr(cls, "__dataclass_params__", None)


@frozen
class _TypeAnalyser:
    context: LoweringContext
    span: Span
    variables: Mapping[object, Type]
    bounded: bool = False
    class_arguments: tuple[tuple[object, Type], ...] = ()
    """The type arguments of a generic record, from which the inference of its fields starts."""

    def _unsupported(self, annotation: object, hint: str) -> LoweringError:
        return LoweringError(
            typing_errors.UnsupportedType(format_annotation(annotation), hint, span=self.span)
        )

    def _member_error(self, cls: type, name: str, hint: str) -> LoweringError:
        return member_error(cls, name, hint, self.context, self.span)

    def analyse(self, annotation: object) -> Type:
        if isinstance(annotation, str | ForwardRef):
            annotation = type_annotations.evaluate_annotation(
                annotation, self.context.loaded.namespace
            )
        if isinstance(annotation, type_annotations.InvalidAnnotation):
            diagnostic = typing_errors.UnevaluableAnnotation(annotation.reason, span=self.span)
            hint = annotation.hint
            raise LoweringError(replace(diagnostic, instead=hint) if hint else diagnostic)
        if get_origin(annotation) is Annotated:
            base, *metadata = get_args(annotation)
            return self._apply_bounds(base, metadata)
        return self._analyse_without_bounds(annotation)

    def _apply_bounds(self, base: object, metadata: list[object]) -> Type:
        result = self._analyse_without_bounds(base)
        limits = [limit for _, limit in type_annotations.read_metadata(metadata)]
        low = max(self._inclusive_bounds(limits, ge=0, gt=1), default=None)
        high = min(self._inclusive_bounds(limits, le=0, lt=-1), default=None)
        length = min(self._inclusive_bounds(limits, max_length=0), default=None)
        if not all(limit and _is_part_of_type(limit, result) for limit in limits):
            self.context.may_need_bound_checks = True
        if isinstance(result, ty.IntType) and (low is not None or high is not None):
            special_types.check_unbounded(result, self.span)
            if low is not None and high is not None and low > high:
                problem = f"the range from {low} to {high} is empty"
                raise LoweringError(typing_errors.InvalidBounds(problem, span=self.span))
            return ty.IntType(low, high)
        if result == ty.STR and length is not None:
            result = ty.TEXT
        if isinstance(result, ty.ListType) and length is not None:
            if length < 0:
                problem = f"the maximum length {length} is negative"
                raise LoweringError(typing_errors.InvalidBounds(problem, span=self.span))
            return replace(result, max_length=length)
        if isinstance(result, ty.BagType) and high is not None:
            if high < 1:
                problem = f"the maximum count {high} is too small"
                raise LoweringError(typing_errors.InvalidBounds(problem, span=self.span))
            return replace(result, max_count=high, is_count_declared=True)
        return result

    def _inclusive_bounds(self, limits: list[tuple[str, Any] | None], **offsets: int) -> list[int]:
        """Return the limits that have these names, made inclusive by their offsets.

        `True` and `1.0` count as the integers they equal: `typing` caches equal annotations, so
        this one may have been written in another file.
        """
        bounds: list[int] = []
        for name, bound in filter(None, limits):
            if name not in offsets:
                continue
            if bound in (inf, -inf):
                annotation = f"Annotated[..., {name}={bound}]"
                raise self._unsupported(annotation, "leave out the infinite bound")
            if not isinstance(bound, int | float) or bound != int(bound):
                problem = "the bounds of a type must be integers"
                raise LoweringError(typing_errors.InvalidBounds(problem, span=self.span))
            bounds.append(int(bound) + offsets[name])
        return bounds

    def _analyse_without_bounds(self, annotation: object) -> Type:
        if isinstance(annotation, TypeVar) and annotation in self.variables:
            return self.variables[annotation]
        if is_new_scalar(annotation, self.context):
            annotation = annotation.__supertype__
        if annotation is bool:
            return ty.BOOL
        if annotation is int:
            return ty.INT
        if annotation is str:
            return ty.STR
        if annotation is None or annotation is types.NoneType:
            return ty.NONE
        origin = get_origin(annotation)
        if origin is typing.Union or origin is types.UnionType:
            return self._make_union([self.analyse(option) for option in get_args(annotation)])
        if origin is typing.Literal:
            return self._analyse_literal(annotation)
        if origin is Annotated:
            return self.analyse(annotation)
        if origin in {State, Operation, Result}:
            record = self.analyse(get_args(annotation)[0])
            return special_types.derived_type(
                origin, record, self._analyse_at, self.context, self.span
            )
        if origin is not None:
            return self._analyse_generic(annotation, origin, get_args(annotation))
        if is_monotonic(annotation):
            return special_types.monotonic_type(annotation, self.context, self.span)
        if annotation is float and (infinity := self._find_infinity()):
            raise self._unsupported(annotation, f"{suggest_integer(infinity)}, and write `int`")
        if isinstance(annotation, type):
            return self._analyse_class(annotation)
        raise self._unsupported(annotation, suggest_annotation(annotation))

    def _find_infinity(self) -> str | None:
        """Return an infinite float in the spec's file, as it is written."""
        source = self.context.loaded.source
        for node in (
            source.find(ast.UnaryOp, ast.Attribute, ast.Call) if source.mentions("inf") else ()
        ):
            if ast.unparse(node) in _INFINITIES:
                return ast.get_source_segment(source.text, node)
        return None

    def _analyse_at(self, annotation: object, span: Span) -> Type:
        return analyse_annotation(annotation, self.context, span)

    def _analyse_generic(
        self, annotation: object, origin: object, arguments: tuple[object, ...]
    ) -> Type:
        origin = _CONCRETE_CLASSES.get(origin, origin)
        if len(arguments) != _ARITY.get(origin, len(arguments)):
            raise self._unsupported(annotation, suggest_annotation(origin))
        if origin is set or origin is frozenset or origin is AbstractSet:
            frozen = origin is frozenset or (origin is AbstractSet and not self.bounded)
            element = self._analyse_immutable(arguments[0], "a member of a set")
            return ty.SetType(element, frozen=frozen)
        if origin is dict or origin is Map or origin is OrderedDict:
            key = self._analyse_immutable(arguments[0], "a key")
            frozen = origin is Map
            if frozen:
                value = self._analyse_immutable(arguments[1], "a value of a Map")
            else:
                value = self.analyse(arguments[1])
            self.context.has_ordered_dicts |= origin is OrderedDict
            return ty.MapType(key, value, frozen=frozen, is_ordered=origin is OrderedDict)
        if origin is list or origin is deque:
            kind = ty.ListKind.LIST if origin is list else ty.ListKind.DEQUE
            return ty.ListType(self.analyse(arguments[0]), kind=kind)
        if origin is tuple and arguments[1:] == (...,):
            element = self._analyse_immutable(arguments[0], "an item of a tuple")
            return ty.ListType(element, kind=ty.ListKind.TUPLE)
        if origin is tuple and arguments and ... not in arguments:
            if list in map(get_origin, arguments) and not self.bounded:
                parts = tuple(map(self.analyse, arguments))
                if result := tuple_with_list(parts, self.context, self.span):
                    return result
            items = (self._analyse_immutable(item, "an item of a tuple") for item in arguments)
            return ty.tuple_type(tuple(items))
        if origin is Counter:
            element = self._analyse_immutable(arguments[0], "an element of a Counter")
            return ty.BagType(element, MAX_COUNT)
        is_record = is_record_class(origin) or record_classes.is_plain_class(origin, self.context)
        if is_record and not type_annotations.may_have_bounds(annotation):  # Inference drops them.
            return self._analyse_generic_record(cast("type", origin), arguments)
        raise self._unsupported(annotation, suggest_annotation(origin))

    def _analyse_generic_record(self, cls: type, arguments: tuple[object, ...]) -> Type:
        """Return the one record type that all instantiations of a generic class share."""
        self._require_new_form(cls)
        bound = zip(
            type_annotations.type_variables(cls), map(self.analyse, arguments), strict=False
        )
        analyser = _TypeAnalyser(self.context, self.span, {}, self.bounded, tuple(bound))
        return analyser.analyse(cls)

    def _require_new_form(self, cls: type) -> None:
        if not self.context.admits_new_type():
            raise self._unsupported(cls, "")

    def _free_variables(self, annotation: object) -> dict[object, Type]:
        """Return the unbound type variables of a field's annotation, with their first types."""
        # As a type argument, a bare class does not bring its own parameters.
        free = (
            type_annotations.variables_in(types.GenericAlias(list, (annotation,)))
            - self.variables.keys()
        )
        return {variable: dict(self.class_arguments).get(variable, ty.NEVER) for variable in free}

    def _analyse_immutable(self, annotation: object, role: str) -> Type:
        if get_origin(annotation) is Sequence:
            return self._analyse_generic(annotation, tuple, (*get_args(annotation), ...))
        result = self.analyse(annotation)
        mutable = [option for option in union_members(result) if ty.is_mutable(option)]
        if mutable:
            text, hint = format_annotation(annotation), suggest_immutable_type(mutable[0])
            is_hashed = role in typing_errors.HASHED_ROLES
            raise LoweringError(
                typing_errors.NestedMutableType(
                    text, role, hint, span=self.span, keeps_meaning=is_hashed
                )
            )
        return result

    def _analyse_literal(self, annotation: object) -> Type:
        """Return the union of the strings, the runs of consecutive integers, `bool` and `None`."""
        values: tuple[object, ...] = get_args(annotation)
        numbers = sorted(value for value in values if type(value) is int)
        options: list[Type] = [ty.literal_type([value]) for value in values if type(value) is str]
        lows = (number for number in numbers if number - 1 not in numbers)
        highs = (number for number in numbers if number + 1 not in numbers)
        options += (ty.IntType(*run, is_literal=True) for run in zip(lows, highs, strict=True))
        others = {value for value in values if type(value) not in {str, int}}
        if others - {None} not in (set[object](), {False, True}) or not values:
            hint = "list strings, integers and `None`, or name an enum or `bool`"
            raise self._unsupported(annotation, hint)
        options += [type_ for value, type_ in ((True, ty.BOOL), (None, ty.NONE)) if value in others]
        return self._make_union(options)

    def _make_union(self, options: list[Type]) -> Type:
        flat = [member for option in options for member in union_members(option)]
        strings = reduce(
            interval_join, (member for member in flat if isinstance(member, ty.StrType)), ty.NEVER
        )
        merged = (strings if isinstance(member, ty.StrType) else member for member in flat)
        members = tuple(dict.fromkeys(merged))
        special_types.check_union(members, self.span)
        for left, right in combinations(may_overlap(members), 2):
            if is_overlapping(left, right):
                raise LoweringError(overlap_error(left, right, self.span))
            if _are_same_length_tuples(left, right):
                text = f"{ty.show_type(left)} | {ty.show_type(right)}"
                hint = "its members have values in common"
                raise LoweringError(typing_errors.UnsupportedType(text, hint, span=self.span))
        return make_union(members)

    def _analyse_class(self, cls: type) -> Type:
        if is_typeddict(cls) and (shapes := typed_dict_shapes(cls)):
            return self._make_union([self.analyse_shape(shape) for shape in shapes])
        is_local = self.context.loaded.local_module(cls.__module__) is not None
        if (is_record_class(cls) or is_local) and (
            classes := record_classes.concrete_classes(cls, self.context)
        ):
            return self._make_union([self.analyse_record(concrete) for concrete in classes])
        self.context.releases.taint.depend_on(cls)
        if known := self._registered_type(cls):
            return known
        if is_record_class(cls):
            return self.analyse_record(cls)
        if issubclass(cls, Symmetric | Ordered) and cls not in {Symmetric, Ordered}:
            size = len(tuple(cast("Iterable[object]", cls)))
            return self._register_type(
                cls, ty.SortType(cls.__name__, size, issubclass(cls, Symmetric))
            )
        if issubclass(cls, Enum) and not issubclass(cls, Flag):
            members = tuple(cls.__members__)
            values = _mixin_values(cls)
            if members and len(members) == len(list(cls)) and values is not None:
                return self._register_type(cls, ty.EnumType(cls.__name__, members, values=values))
        raise self._unsupported(cls, suggest_annotation(cast("object", cls)))

    def _registered_type(self, cls: type) -> Type | None:
        """Return the type of `cls` if it is analysed already; another class may have its name."""
        declaration = self.context.named_types.get(cls.__name__)
        is_same_class = self.context.classes.get(cls.__name__) is cls
        return declaration.type if declaration and is_same_class else None

    @contextmanager
    def _analysing_fields(self, cls: type) -> Generator[None]:
        """Mark a record as in progress.  Raises: `LoweringError` if it contains itself."""
        outer = self.context.records_in_progress
        if cls in outer:
            raise LoweringError(typing_errors.RecursiveRecord(cls.__name__, span=self.span))
        self.context.records_in_progress = (*outer, cls)
        try:
            yield
        finally:
            self.context.records_in_progress = outer

    def _register_type(self, cls: type, result: _Named) -> _Named:
        if isinstance(result, ty.RecordType) and result.by_class:
            methods = sorted(record_classes.SPECIAL_METHODS)
            defined = (name for name in methods if _is_user_defined(getattr(cls, name, None)))
            result = replace(result, special_methods=tuple(defined))
        if isinstance(result, ty.RecordType) and (
            known := self.context.inference.attribute_options
        ):
            parts = ((x, with_options(t, known.get((cls, x), t))) for x, t in result.fields)
            result = replace(result, fields=tuple(parts))
        if unproved := self.context.options.unproved_bounds:
            result = cast("_Named", without_bounds(result, cls.__name__, unproved.__contains__))
        self._check_no_special_methods(cls, result)
        is_reserved = cls.__name__ == ty.STR.name or ty.is_dict_record(result) != issubclass(
            cls, dict
        )
        if self.context.classes.get(cls.__name__, cls) is not cls or is_reserved:
            hint = f"there is another `{cls.__name__}` in the spec: rename one of them"
            raise self._unsupported(cls, hint)
        doc = cleandoc(cls.__doc__ or "").split("\n")[0]
        if isinstance(result, ty.RecordType) and doc.startswith(f"{cls.__name__}("):
            doc = ""
        self.context.classes[cls.__name__] = self.context.inference.classes[cls.__name__] = cls
        self.context.named_types[cls.__name__] = ty.TypeDeclaration(result, doc)
        return result

    def _check_no_special_methods(self, cls: type, type_: Type) -> None:
        """Check that user code does not override how values compare.

        Raises: `LoweringError` if `cls` or a user-defined base defines such a special method.
        """
        if self.context.visitors.recover:
            return  # It is reported already, and would hide every method of the class.
        is_unordered = isinstance(type_, ty.RecordType) and type_.by_class and not type_.ordered
        for base in cls.__mro__:
            overridden = [
                name
                for name in _FORBIDDEN_SPECIAL_METHODS
                if name in vars(base)
                and not record_classes.is_standard_method(vars(base)[name])
                and not (name == "__hash__" and vars(base)[name] is None and ty.is_mutable(type_))
                and not (is_unordered and name in record_classes.SPECIAL_METHODS)
            ]
            overridden += sorted(
                name
                for name in record_classes.SPECIAL_METHODS
                if vars(base).get(name, True) is None
            )
            if overridden and not record_classes.is_predefined(base):
                raise self._member_error(cls, overridden[0], _special_method_hint(overridden[0]))

    def analyse_field(self, annotation: object, record: type) -> Type | None:
        """Return a record field's type; on error, report it and return `None` to go on."""
        try:
            if is_dataclass(record):
                return self.analyse(annotation)
            return self._analyse_immutable(annotation, f"a field of the record `{record.__name__}`")
        except LoweringError as error:
            self.context.report_error(error)
            return ty.NEVER if self.context.visitors.recover else None

    def field_type(self, annotation: object, record: type, name: str) -> Type | None:
        """Like `analyse_field`, with what has been inferred for the open parts of `annotation`."""
        ignored = self.context.options.ignored_annotations
        if ignored and frame_label(record.__name__):
            # `from __future__ import annotations` quotes it a second time.
            text = str(raw_annotations(record)[name]).strip("'")
            annotation = Any if text in ignored else annotation
        if free := self._free_variables(annotation):
            self._require_new_form(record)
        elif not type_annotations.is_open(annotation):
            return self.analyse_field(annotation, record)
        variables = {**self.variables, **free, type_annotations.UNKNOWN: ty.NEVER}
        declared = replace(self, variables=variables).analyse_field(
            type_annotations.fill_open_parts(annotation), record
        )
        if free and declared:  # It is inferred, and any bounds become checks.
            self.context.may_need_bound_checks = True
            declared = erase_bounds(declared)
        if declared is None or declared != erase_bounds(declared):  # inference drops bounds
            return declared and self.analyse_field(annotation, record)
        return self.context.inference.record_field(record, name, declared)

    def _field_annotation_spans(self, record: type) -> dict[str, Span]:
        """Return the spans of a user-defined record's field annotations."""
        module = self.context.loaded.local_module(record.__module__)
        classes = [*module_classes(module.tree)] if module else []
        return {
            field.target.id: module.source.span(field.annotation)
            for cls in classes
            if module and cls.name == record.__qualname__
            for field in cls.body
            if isinstance(field, ast.AnnAssign) and isinstance(field.target, ast.Name)
        }

    def analyse_record(self, cls: type) -> ty.RecordType:
        taint = self.context.releases.taint
        try:
            with taint.within(cls):
                return self._record_type(cls)
        finally:
            taint.depend_on(cls)

    def _record_type(self, cls: type) -> ty.RecordType:
        if isinstance(known := self._registered_type(cls), ty.RecordType):
            return known
        if record_classes.is_newly_compiled(cls):
            self.context.releases.note_newly_compiled()
        if record_classes.is_plain_class(cls, self.context):
            return self._analyse_plain_class(cls)
        if (fault := _unsupported_member(cls)) and not self.context.visitors.recover:
            raise self._member_error(cls, *fault)
        if is_dataclass(cls):
            self._check_post_init(cls)
        analysed: dict[str, Type | None] = {}
        with self._analysing_fields(cls):
            owners = [
                base
                for base in reversed(cls.__mro__)
                if {"_fields", "__dataclass_fields__"} & vars(base).keys()
            ]
            hints = {
                name: annotation
                for owner in owners
                for name, annotation in self.context.annotations_of(owner).items()
            }
            spans = self._field_annotation_spans(cls)
            for name in field_names(cls) or getattr(cls, "_fields", ()):
                if is_untyped_namedtuple(cls):
                    analysed[name] = self.context.inference.record_fields.get((cls, name), ty.NEVER)
                else:
                    analyser = replace(self, span=spans.get(name, self.span))
                    analysed[name] = analyser.field_type(hints.get(name), cls, name)
        field_types = tuple((name, type_) for name, type_ in analysed.items() if type_ is not None)
        if len(field_types) < len(analysed):
            raise LoweringError(None)
        result = ty.RecordType(cls.__name__, field_types)
        if (options := _dataclass_options(cls)) is not None:
            holds_objects = any(is_mutable_inside(type_) for _, type_ in field_types)
            mutable = holds_objects or not options.frozen
            result = replace(
                result,
                by_class=True,
                ordered=options.order,
                mutable=mutable,
                by_identity=not options.eq,
            )
        return self._register_type(cls, result)

    def _check_post_init(self, cls: Any) -> None:  # noqa: ANN401  # a dataclass
        """Check that a new instance has exactly the declared fields."""
        given = [
            x.name
            for x in fields(cls)
            if x.init or x.default is not MISSING or x.default_factory is not MISSING
        ]
        initialiser = find_initialiser(cls, "__post_init__", self.context, self.span, given)
        assigned, declared = initialiser.fields if initialiser else (), field_names(cls) or ()
        # With `init=False`, a default stays in the class: another state on the Python tier.
        for name in (x.name for x in fields(cls) if not x.init and x.default_factory is MISSING):
            if name not in assigned:
                raise self._member_error(cls, name, f"assign `{name}` in `__post_init__`")
        for name in assigned:
            if name not in declared or record_classes.is_frozen(cls):
                hint = f"declare `{name}` in the class, with its type and `= field(init=False)`"
                if record_classes.is_frozen(cls):
                    hint = f"it is frozen, so `{name}` cannot be assigned"
                raise self._member_error(cls, "__post_init__", hint)

    def analyse_shape(self, shape: Shape) -> ty.RecordType:
        shapes = self.context.inference.shapes
        owners = [
            type_annotations.evaluated_annotations(owner, self.context.loaded)
            for owner in shapes.declared.get(shape, ())
        ]
        hints = {key: [_without_requirement(owner[key]) for owner in owners] for key in shape}
        return self._analyse_mutable_record(shapes.class_of(shape), hints)

    def _analyse_plain_class(self, cls: type) -> ty.RecordType:
        if (method := record_classes.unsupported_method(cls)) and not self.context.visitors.recover:
            raise self._member_error(cls, method, _special_method_hint(method))
        hints: dict[str, list[object]] = {}
        if (initialiser := find_initialiser(cls, "__init__", self.context, self.span)) is None:
            return self._analyse_mutable_record(cls, hints)
        if initialiser.has_inlined_calls:
            self.context.releases.note_newly_compiled()
        # A bound may also be in the class body, a base class or a later assignment.
        # `compiler.bound_checks` knows which of them counts.
        self.context.may_need_bound_checks = True
        for name, nodes in initialiser.fields.items():
            if not record_classes.is_plain_attribute(cls, name):
                hint = f"`{name}` is no plain attribute: store it as `_{name.lstrip('_')}`"
                raise self._member_error(cls, name if hasattr(cls, name) else "__init__", hint)
            namespace = initialiser.unit.namespace
            declared = [
                type_annotations.evaluate_annotation(ast.unparse(x), namespace) for x in nodes
            ]
            hints[name] = declared[:1]
            if any(map(self._free_variables, declared)):
                self._require_new_form(cls)
                hints[name] = [*declared, Any]  # It is inferred, and any bounds become checks.
            is_inherited = initialiser.has_inlined_calls or cls.__bases__ != (object,)
            if is_inherited and any(map(type_annotations.may_have_bounds, declared)):
                hints[name] = []
        return self._analyse_mutable_record(cls, hints)

    def _analyse_mutable_record(
        self, cls: type, hints: Mapping[str, list[object]]
    ) -> ty.RecordType:
        """Return a record whose fields have the join of their annotations, or are inferred."""
        if isinstance(known := self._registered_type(cls), ty.RecordType):
            return known
        for declared in hints.values():  # A join and inference both drop bounds.
            is_inexact = len(declared) > 1 or any(map(type_annotations.is_open, declared))
            if is_inexact and any(map(type_annotations.may_have_bounds, declared)):
                self.context.may_need_bound_checks = True
        with self._analysing_fields(cls):
            parts = tuple(
                (name, reduce(assignable_join, map(self.analyse, annotations)))
                if annotations and not any(map(type_annotations.is_open, annotations))
                else (name, self.context.inference.record_field(cls, name, ty.NEVER))
                for name, annotations in hints.items()
            )
        is_plain = not issubclass(cls, dict)
        result = ty.RecordType(
            cls.__name__, parts, by_class=True, ordered=False, mutable=True, by_identity=is_plain
        )
        return self._register_type(cls, result)


def _without_requirement(annotation: object) -> object:
    is_wrapped = get_origin(annotation) in {typing.Required, typing.NotRequired}
    return get_args(annotation)[0] if is_wrapped else annotation


def _mixin_values(cls: type[Enum]) -> tuple[int, ...] | tuple[str, ...] | None:
    """Return the integers or strings that an enum's members equal; `None` if they act otherwise."""
    if not issubclass(cls, int | str):
        return ()
    base: type = int if issubclass(cls, int) else str
    operations = {*vars(base)} - {"__str__", "__repr__", "__format__", "__new__"}
    user_classes = (owner for owner in cls.__mro__ if owner.__module__ not in {"enum", "builtins"})
    if any(
        _is_user_defined(vars(owner).get(name)) for owner in user_classes for name in operations
    ):
        return None
    members: list[Any] = list(cast("Iterable[object]", cls))
    return tuple(map(int, members)) if base is int else tuple(map(str.__str__, members))


def _unsupported_member(cls: type) -> tuple[str, str] | None:
    """Return the member, with a hint, that makes a dataclass or named tuple more than a record."""
    for name in ("__init__", "__new__"):
        if _is_user_defined(getattr(cls, name)):
            return name, f"move what `{name}` does to a function that returns a `{cls.__name__}`"
    if not is_dataclass(cls):
        added = {
            x
            for base in cls.__mro__
            if "_fields" not in vars(base) and not record_classes.is_predefined(base)
            for x in vars(base)
        }
        hidden = sorted(
            added & {*getattr(cls, "_fields", ()), "__getitem__", "__contains__", "_replace"}
        )
        return (
            (hidden[0], f"rename `{hidden[0]}`, which hides that of the tuple") if hidden else None
        )
    options = _dataclass_options(cls)
    if not options.init or field_names(cls) is None:
        return "", "remove `init=False` from its decorator"
    if not options.eq and (options.frozen or cls.__eq__ is not object.__eq__):
        return "", "with `eq=False`, it must not be frozen or inherit `==`"
    if hasattr(cls, "__post_init__") and "__post_init__" not in cls.__init__.__code__.co_names:
        return "__post_init__", "remove `__post_init__`, which only a `@dataclass` calls"
    for field in fields(cls):
        name = field.name
        if record_classes.is_property(cls, name):
            return name, f"give the property `{name}` a name that no field has"
        if not field.compare:
            return name, f"`{name}` has `compare=False`: remove that, and compare the other fields"
        is_overridden = (
            field.default is not MISSING
            and not hasattr(cls, "__slots__")
            and getattr(cls, name, None) is not field.default
        )
        if not field.init and (options.frozen or is_overridden):
            return name, f"`{name}` has `init=False`: make it a `@property`"
    for name in [*signature_of(cls.__init__).parameters][1:]:
        if name not in (field_names(cls) or ()):
            return (
                name,
                f"`{name}` is an `InitVar`: pass it to a `@classmethod` that calls `cls(...)`",
            )
    return None


def _special_method_hint(name: str) -> str:
    if name == "__iter__":
        return "it defines `__iter__`: remove that, and loop over the underlying collection"
    plain = name.strip("_")
    if iskeyword(plain):  # `del`, `and`, `or`
        plain += "_"
    return f"it defines `{name}`: rename that to `{plain}`, and call it by name"


def _is_user_defined(method: object) -> bool:
    """Return whether a method has a source file; those that `dataclass` generates do not."""
    return isinstance(method, FunctionType) and not method.__code__.co_filename.startswith("<")


def _are_same_length_tuples(left: Type, right: Type) -> bool:
    """Return whether both are tuple types of the same length, and so share a name."""
    names = [side.name for side in (left, right) if isinstance(side, ty.RecordType)]
    return len(names) > 1 and names[0] == names[1]


def _is_part_of_type(limit: tuple[str, Any], type_: Type) -> bool:
    """Return whether `_apply_bounds` expresses a limit in `type_`, which has no bounds yet."""
    name, _ = limit
    if isinstance(type_, ty.BagType):
        return name in {"le", "lt"} or limit == ("ge", 0)
    if isinstance(type_, ty.ListType):
        return name == "max_length" and type_.max_length is None
    if type_ == ty.STR:
        return name == "max_length"
    return type_ == ty.INT and name in {"ge", "gt", "le", "lt"}
