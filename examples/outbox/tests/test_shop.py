"""Tests of the shop: one written by hand, and one in which the spec takes every transition."""

from __future__ import annotations

import sqlite3
from collections import Counter
from contextlib import closing

from payments import Order, Payments
from shop import Shop

from modelcheck.testing import Drives, drive, refuses


def test_an_order_is_paid() -> None:
    with closing(Shop(":memory:")) as shop:
        shop.order("a book")
        shop.relay()
        shop.till()
        assert shop.rows("payments") == ["a book"]
        assert shop.rows("outbox") == shop.rows("queue") == []


class Driver(Drives[Payments]):
    """Performs each action of the spec on a shop."""

    def start(self) -> None:
        self.shop = Shop(":memory:")

    def stop(self) -> None:
        self.shop.close()

    @refuses(sqlite3.IntegrityError)
    def order(self, o: Order) -> None:
        self.shop.order(str(o))

    def send(self, o: Order) -> None:
        self.shop.send(str(o))

    def delete(self, o: Order) -> None:
        self.shop.delete(str(o))

    def pay(self, o: Order) -> None:
        self.shop.pay(str(o))

    def confirm(self, o: Order) -> None:
        self.shop.confirm(str(o))

    def state(self) -> dict[str, object]:
        return {
            "orders": self.shop.rows("orders"),
            "outbox": self.shop.rows("outbox"),
            "queue": self.shop.rows("queue"),
            "remembered": self.shop.rows("remembered"),
            "payments": Counter(self.shop.rows("payments")),
        }


test_the_shop_does_what_the_spec_says = drive(Driver)
