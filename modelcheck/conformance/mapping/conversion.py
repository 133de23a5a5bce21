"""Convert logged values to the types that annotations declare.

| annotation | JSON |
|---|---|
| `int`, a monotonic sort | an integer, which keeps its value; not `true`, `1.0` or `"1"` |
| `bool`, `str`, `float`, `None`, `Literal` | a value of that type |
| a sort | a string or an integer; `7` and `"7"` are the same identifier |
| an `Enum` | a member's value, or its name in any case |
| a `NamedTuple`, dataclass or `TypedDict` | an object, or an array of all fields |
| `list`, `tuple`, `set`, `frozenset`, `deque` | an array |
| `dict`, `Map` | an object, or an array of pairs |
| `Counter` | an object, or an array of its elements |
| none | the value as it is |

The object for a record may have other keys if no field is missing.  A union takes the option that
fits: an enum before a string, and a string before a sort.  Among records, it takes the one that the
key `type` names, or else the one with the closest keys.

logfmt and CSV have only text, so there the annotation also decides how to parse it:

| annotation | text |
|---|---|
| `str`, a sort | as it is: `007` stays `"007"` |
| `int`, `float`, `bool` | a number; `true` or `false` in any case |
| `None` in a union | `null`, `none`, `nil` or `<nil>` in any case, or an empty value of logfmt |
| a collection or a record | JSON, such as `[1, 2]` |
| a union of `int` and `str` | a number is ambiguous, and an error |
| none | the value that the text spells, unless that loses digits, as for `007` |
"""

from __future__ import annotations

import json
from collections import Counter, OrderedDict, deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import MISSING, fields, is_dataclass
from enum import Enum
from types import NoneType
from typing import Final, TypeAlias, is_typeddict

from modelcheck.lang import Map, Monotonic
from modelcheck.lang.sorts import Sort
from modelcheck.logs.entries import Text
from modelcheck.logs.events import ANY
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

Converter: TypeAlias = Callable[["PyObject"], "PyObject"]

TAG: Final = "type"
"""The key that names the class of a record in a union."""

NOT_REQUIRED: Final = ("is_required", False)
"""Among the limits of a hint, marks an optional key of a `TypedDict`."""

_MAX_SHOWN: Final = 60
_SCALARS: Final[Mapping[type, tuple[type, ...]]] = {
    NoneType: (NoneType,),
    bool: (bool,),
    int: (int,),
    float: (float, int),
    str: (str,),
}
_ARRAYS: Final = (list, tuple, set, frozenset)
"""What a reader or a user's parser may give for a JSON array."""


class MismatchError(Exception):
    """A logged value is not of the declared type; `path` leads to it from the converted value."""

    def __init__(self, value: object, expected: str) -> None:
        super().__init__(expected)
        self.value, self.expected, self.path = value, expected, ""


class Converters:
    """Builds converters, which raise `MismatchError`, by composing one closure per type.

    `elements` gives the function from identifiers, as text, to a sort's elements.  Unless
    `constructs`, records are checked but not built.  Unless `admits_untyped`, only numbers,
    Booleans and null may have no declared type, since only they have one meaning.  Unless
    `admits_pairs`, a dict must be an object.
    """

    def __init__(
        self,
        elements: Callable[[type[Sort]], Callable[[str], object]],
        *,
        constructs: bool = True,
        admits_untyped: bool = True,
        admits_pairs: bool = True,
    ) -> None:
        self._elements = elements
        self._constructs = constructs
        self._admits_untyped = admits_untyped
        self._admits_pairs = admits_pairs

    def converter(self, hint: TypeHint, *, is_partial: bool = False) -> Converter:
        """Return the converter to a type.  With `is_partial`, a record's missing keys are `ANY`."""
        cls = hint.cls
        if hint.options:
            return self._union(hint, is_partial=is_partial)
        if hint.literals is not None or issubclass(cls, Enum):
            return _constant_converter(hint)
        if issubclass(cls, Sort):
            return _identifier_converter(cls, self._elements(cls))
        if cls in _SCALARS or issubclass(cls, Monotonic):
            return _scalar_converter(_SCALARS.get(cls, (int,)), describe(hint))
        if _is_record(hint):
            return self._record(hint, is_partial=is_partial)
        return self._untyped() if cls is object else self._collection(hint)

    def trial(self, *, admits_pairs: bool = True) -> Converters:
        """Return converters that only check, and neither count nor look up identifiers."""
        return Converters(
            lambda _: str,
            constructs=False,
            admits_untyped=self._admits_untyped,
            admits_pairs=admits_pairs and self._admits_pairs,
        )

    def without_untyped(self) -> Converters:
        """Return converters for values that are compared with the spec's own."""
        return Converters(self._elements, constructs=self._constructs, admits_untyped=False)

    def _untyped(self) -> Converter:
        if self._admits_untyped:
            return _without_type
        expected = "a number, which is all that can be read without an annotation in the spec"
        return _scalar_converter((NoneType, bool, int, float), expected)

    def _collection(self, hint: TypeHint) -> Converter:
        cls = hint.cls
        first, second, *_ = *hint.arguments, TypeHint(), TypeHint()
        if issubclass(cls, Mapping):
            return self._mapping(hint, first, TypeHint(int) if cls is Counter else second)
        build: Converter = (
            set if cls is AbstractSet else list if cls in {Sequence, Iterable} else cls
        )
        if build not in {*_ARRAYS, deque}:
            return _scalar_converter((cls,), describe(hint))  # only a parser can supply one
        item = self.converter(first)
        if not self._constructs:
            build = tuple

        def convert(value: PyObject) -> PyObject:
            value = decoded(value)
            if type(value) not in _ARRAYS:
                raise MismatchError(value, f"an array, for {describe(hint)}")
            try:
                return build(map(item, value))
            except MismatchError:  # Convert again, to raise it with the index in its path.
                return [_part(item, element, f"[{n}]") for n, element in enumerate(value)]
            except TypeError:
                raise MismatchError(value, "an array of strings or numbers, for a set") from None

        return convert

    def _mapping(self, hint: TypeHint, key_hint: TypeHint, item_hint: TypeHint) -> Converter:
        key, item = self.converter(key_hint), self.converter(item_hint)
        build: Converter = hint.cls if hint.cls in {Map, Counter, OrderedDict} else dict

        def convert_key(text: PyObject) -> PyObject:
            try:
                return key(text)
            except MismatchError as error:  # JSON has only strings as keys
                try:
                    return key(json.loads(text))
                except (ValueError, TypeError):
                    raise error from None

        def convert(value: PyObject) -> PyObject:
            value = decoded(value)
            if hint.cls is Counter and type(value) in _ARRAYS:
                return Counter(map(key, value))
            is_pairs = _is_array(value) and all(_is_array(pair, 2) for pair in value)
            if not ((is_pairs and self._admits_pairs) or is_object(value)):
                raise MismatchError(value, f"an object, for {describe(hint)}")
            pairs = value if is_pairs else value.items()
            return build({convert_key(k): _part(item, v, f"[{k}]") for k, v in pairs})

        return convert

    def _record(self, hint: TypeHint, *, is_partial: bool) -> Converter:
        """Convert an array of all fields, or an object that lacks keys or has others, not both."""
        cls, names = hint.cls, _field_names(hint)
        optional = _optional_fields(hint)
        parts: dict[str, Converter] = {}

        def convert(value: PyObject) -> PyObject:
            if not parts:  # on first use, since a record may contain itself
                for name in names:
                    part = hint.attributes.get(name) or TypeHint()
                    parts[name] = self.converter(part, is_partial=is_partial)
            value = decoded(value)
            if _is_array(value, len(names)):
                value = dict(zip(names, value, strict=True))
            elif cls is tuple or not is_object(value):
                raise MismatchError(value, _describe_record(hint))
            missing = [name for name in names if name not in value]
            may_lack = (
                is_partial and not is_typeddict(cls) and all(k in parts or k == TAG for k in value)
            )
            if not (may_lack or optional.issuperset(missing)):
                raise MismatchError(value, _describe_record(hint))
            items = {k: _part(part, value[k], f".{k}") for k, part in parts.items() if k in value}
            if not self._constructs:
                return None
            if cls is tuple:
                return tuple(items.values())
            return _construct(cls, items | dict.fromkeys(missing if may_lack else (), ANY))  # pyright: ignore[reportArgumentType]

        return convert

    def _union(self, hint: TypeHint, *, is_partial: bool) -> Converter:
        """Convert to the option that fits best."""
        trial = self.trial()
        options = _flattened(hint)
        trials = [trial.converter(option, is_partial=is_partial) for option in options]
        converters = [self.converter(option, is_partial=is_partial) for option in options]

        def convert(value: PyObject) -> PyObject:
            # A real conversion would count the identifiers in an option that is then not chosen.
            ranks = {
                n: _fit(options[n], value) for n, test in enumerate(trials) if fits(test, value)
            }
            if not ranks:
                raise MismatchError(value, describe(hint))
            best = max(ranks.values())
            chosen = [n for n, rank in ranks.items() if rank == best]
            if len(chosen) > 1:
                names = " and ".join(describe(options[n]) for n in chosen)
                raise MismatchError(value, f"a value of only one of {names}")
            return converters[chosen[0]](value)

        return convert


def decoded(value: PyObject) -> PyObject:
    """Return the JSON value that untyped text spells; any other value stays as it is."""
    return value.decoded() if type(value) is Text else value


def _without_type(value: PyObject) -> PyObject:
    """Decode text only if that loses nothing, as it would for `007` or `1.10`."""
    typed = decoded(value)
    is_lossy = type(value) is Text and type(typed) in {int, float} and str(typed) != value
    return str(value) if is_lossy else typed


def is_untyped(hint: TypeHint) -> bool:
    """Return whether a hint admits every object, as that of a missing annotation does."""
    return hint.cls is object and not hint.options and hint.literals is None


def describe(hint: TypeHint) -> str:
    """Format a type like its annotation, without bounds."""
    if hint.options:
        return " | ".join(map(describe, hint.options))
    if hint.literals is not None:
        return " | ".join(map(show, hint.literals))
    items = hint.attributes.values() if hint.cls is tuple and hint.attributes else hint.arguments
    name = "None" if hint.cls is NoneType else hint.cls.__name__
    return f"{name}[{', '.join(map(describe, items))}]" if items else name


def show(value: object) -> str:
    """Format a logged value as JSON, shortened to fit a message."""
    try:
        text = json.dumps(value, ensure_ascii=False)
    except (TypeError, ValueError, RecursionError):
        text = repr(value)
    return text if len(text) <= _MAX_SHOWN else f"{text[: _MAX_SHOWN - 3]}..."


def _part(convert: Converter, value: object, path: str) -> PyObject:
    try:
        return convert(value)
    except MismatchError as error:
        error.path = path + error.path
        raise


def is_object(value: object) -> bool:
    return isinstance(value, Mapping)


def _is_array(value: PyObject, length: int | None = None) -> bool:
    return type(value) in {list, tuple} and length in {None, len(value)}


def fits(convert: Converter, value: object) -> bool:
    try:
        convert(value)
    except MismatchError:
        return False
    return True


def _fit(hint: TypeHint, value: PyObject) -> tuple[int, ...]:
    """Rank an option of a union that accepts a value: a more specific one is greater."""
    if type(value) is Text and hint.cls is NoneType:
        return 2, 1  # `null` is not a string.
    if _is_record(hint) and is_object(value := decoded(value)):
        is_named = str(value.get(TAG)).casefold() == hint.cls.__name__.casefold()
        return 3, is_named, -len(value.keys() ^ set(_field_names(hint)))
    if hint.literals is not None or issubclass(hint.cls, Enum):
        return (3,)
    return (0 if hint.cls is object else 1 if issubclass(hint.cls, Sort | float) else 2,)


def _flattened(hint: TypeHint) -> list[TypeHint]:
    return [it for option in hint.options for it in _flattened(option)] if hint.options else [hint]


def _scalar_converter(classes: tuple[type, ...], expected: str) -> Converter:
    def convert(value: PyObject) -> PyObject:
        if type(value) in classes:
            return value
        if type(value) is Text:
            typed = str(value) if str in classes else value.decoded()
            if type(typed) in classes:
                return typed
        raise MismatchError(value, expected)

    return convert


def _identifier_converter(sort: type[Sort], element: Callable[[str], object]) -> Converter:
    def convert(value: PyObject) -> PyObject:
        if type(value) is str:
            return element(value)
        if type(value) in {int, Text}:
            return element(str(value))
        raise MismatchError(value, f"a string or an integer that names a {sort.__name__}")

    return convert


def _constant_converter(hint: TypeHint) -> Converter:
    """Convert to a literal, or to an enum's member by its value, or else its name in any case."""
    cls: PyObject = hint.cls
    constants: list[object] = [*(cls if hint.literals is None else hint.literals)]
    values: list[object] = [getattr(constant, "value", constant) for constant in constants]
    names = {
        str(member.name).casefold(): member for member in constants if isinstance(member, Enum)
    }
    expected = f"one of {', '.join(map(show, values))}"

    def convert(value: PyObject) -> PyObject:
        for logged, constant in zip(values, constants, strict=True):
            if type(logged) is type(value) and logged == value:
                return constant
        if type(value) is str and value.casefold() in names:
            return names[value.casefold()]
        if type(value) is Text:
            return convert(str(value) if fits(convert, str(value)) else value.decoded())
        raise MismatchError(value, expected)

    return convert


def _is_record(hint: TypeHint) -> bool:
    cls = hint.cls
    is_tuple = hasattr(cls, "_fields") or (cls is tuple and bool(hint.attributes))
    return is_tuple or is_dataclass(cls) or is_typeddict(cls)


def _field_names(hint: TypeHint) -> tuple[str, ...]:
    if is_dataclass(hint.cls):
        return tuple(field.name for field in fields(hint.cls) if field.init)
    return getattr(hint.cls, "_fields", None) or tuple(hint.attributes)


def _optional_fields(hint: TypeHint) -> frozenset[str]:
    cls = hint.cls
    if is_dataclass(cls):
        return frozenset(
            field.name
            for field in fields(cls)
            if field.default is not MISSING or field.default_factory is not MISSING
        )
    # `__optional_keys__` misses the qualifiers in quoted annotations.
    marked = [name for name, part in hint.attributes.items() if NOT_REQUIRED in part.limits]
    declared = getattr(cls, "_field_defaults", None) or getattr(cls, "__optional_keys__", ())
    return frozenset((*marked, *declared))


def _describe_record(hint: TypeHint) -> str:
    if hint.cls is tuple:
        return f"an array of {len(hint.attributes)} items, for {describe(hint)}"
    return f"an object with the keys {', '.join(_field_names(hint))}, for {hint.cls.__name__}"


def _construct(cls: type, items: dict[str, object]) -> object:
    try:
        return cls(**items)
    except Exception as error:  # a constructor is user code
        raise MismatchError(items, f"what {cls.__name__} accepts ({error})") from error
