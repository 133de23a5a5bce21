"""A trace shows the fields of a live instance without anything that depends on an address."""

import pytest

from modelcheck import Symmetric
from modelcheck.engines.python.paths.display import Display
from modelcheck.ir.values import format_value


class Node(Symmetric, size=2):
    pass


class Box:
    def __init__(self, item):
        self.item = item


def shown(**fields):
    return [*map(format_value, Display(object(), fields).state())]


@pytest.mark.parametrize(
    ("obj", "text"),
    [(None, "None"), (next(iter(Node)), "Node1"), (0.5, "0.5"), ((1, "a"), '(1, "a")')],
)
def test_a_value_is_written_out_wherever_it_occurs(obj, text):
    assert shown(a=obj, b=Box(obj)) == [text, f"Box({text})"]


def test_a_shared_or_cyclic_object_is_written_out_once():
    box = Box([])
    box.item.append(box)
    assert shown(a=[box], b=box) == ["[<self.b>]", "Box([<self.b>])"]


def test_a_reference_into_a_set_does_not_depend_on_its_order():
    boxes = [Box(0), Box(1)]
    assert shown(a={*boxes}, b=[boxes]) == [
        "{Box(0), Box(1)}",
        "[[<self.a.<member>>, <self.a.<member>>]]",
    ]
