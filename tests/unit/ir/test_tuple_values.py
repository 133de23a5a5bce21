"""Only a type turns a string into a list of characters, and only a `Text` turns back."""

from __future__ import annotations

import pytest

from modelcheck.ir import types as ty
from modelcheck.ir.tuple_values import as_declared, with_plain_strings
from modelcheck.ir.values import BagValue, MapValue, Text, make_tuple_value


def in_every_container(value):
    parts = frozenset({value}), MapValue([(value, value)]), BagValue([(value, 2)])
    return make_tuple_value((value, parts))


@pytest.mark.parametrize("string", ["", "a", "ab"])
def test_a_text_becomes_a_string_in_every_container(string):
    assert with_plain_strings(in_every_container(Text(string))) == in_every_container(string)


@pytest.mark.parametrize("characters", [(), ("a",), ("a", "b")])
def test_the_type_tells_a_string_from_a_list_of_characters(characters):
    assert with_plain_strings(as_declared(characters, ty.TEXT)) == "".join(characters)
    assert with_plain_strings(as_declared(characters, ty.ListType(ty.STR))) == characters
