"""The hint of a generic record gives each attribute the type argument that is meant for it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Generic, Literal, TypedDict, TypeVar

from modelcheck.compiler.python_tier.type_hints import HintAnalyser, is_immutable
from modelcheck.tier_runtime.description import TypeHint

T = TypeVar("T")
Bit = Literal[0, 1]


@dataclass(frozen=True)
class Box(Generic[T]):
    item: T


@dataclass(frozen=True)
class Tagged(Box[Literal[0, 1, 2]], Generic[T]):
    tag: T


class Message(TypedDict, Generic[T]):
    body: T


class Vote(Message[Bit], Generic[T]):
    term: T


def hint_of(annotation: object) -> TypeHint:
    return HintAnalyser(lambda _: globals()).analyse(annotation, globals(), {})


def test_a_base_class_has_its_own_type_arguments() -> None:
    attributes = hint_of(Tagged[Bit]).attributes
    assert (attributes["item"].literals, attributes["tag"].literals) == ((0, 1, 2), (0, 1))


def test_a_record_within_its_own_class_is_as_mutable_as_its_arguments() -> None:
    assert is_immutable(hint_of(Box[Box[Bit]]))
    assert not is_immutable(hint_of(Box[Box[list[Bit]]]))


def test_an_inherited_item_has_the_type_argument_of_its_base() -> None:
    items = hint_of(Vote[Literal[1, 2]]).items
    assert (items["body"].literals, items["term"].literals) == ((0, 1), (1, 2))


def test_a_bare_base_class_takes_no_type_argument() -> None:
    class Labelled(Box, Generic[T]):
        label: T

    attributes = hint_of(Labelled[Bit]).attributes
    assert (attributes["item"].literals, attributes["label"].literals) == (None, (0, 1))


def test_a_typed_dict_without_type_parameters_inherits_bounds() -> None:
    class Flag(Message[Bit]): ...

    assert hint_of(Flag).items["body"].literals == (0, 1)
