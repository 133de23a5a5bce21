"""Specs whose traces have long names, wide records, many changes and many messages."""

from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from modelcheck import Ordered, Spec, action, init, invariant, oneof, require


class Warehouse(Ordered, size=8): ...


class Status(Enum):
    ACCEPTING_DELIVERIES = auto()
    OVERLOADED = auto()


class Order(NamedTuple):
    number: int
    product: str
    quantity: int
    is_urgent: bool


class ReplenishmentAuthorisationRequested(NamedTuple):
    src: Warehouse
    dst: Warehouse
    order: Order


@dataclass
class Stock:
    status: Status = Status.ACCEPTING_DELIVERIES
    pallets: int = 0
    orders: list[Order] = field(default_factory=list)
    suppliers: set[Warehouse] = field(default_factory=set)


WAREHOUSES = list(Warehouse)


class Depots(Spec):
    closed: Warehouse
    stock: dict[Warehouse, Stock]
    network: set[ReplenishmentAuthorisationRequested]

    @init
    def start(self) -> None:
        self.closed = oneof([WAREHOUSES[3]])
        self.stock = {w: Stock() for w in Warehouse if w != self.closed}
        self.network = set()

    @action
    def request(self, me: Warehouse) -> None:
        require(me == WAREHOUSES[0] and not self.stock[me].orders)
        order = Order(7, "flour -> bread", 1200, True)
        self.stock[me].orders.append(order)
        for other in WAREHOUSES[1:3]:
            self.network.add(ReplenishmentAuthorisationRequested(me, other, order))
        self.network.add(ReplenishmentAuthorisationRequested(me, WAREHOUSES[7], order))

    @action
    def receive(self, message: ReplenishmentAuthorisationRequested) -> None:
        require(message in self.network and message.dst != WAREHOUSES[2])
        self.network.remove(message)
        mine = self.stock[message.dst]
        mine.orders.append(message.order)
        mine.suppliers.add(message.src)
        mine.status = Status.OVERLOADED

    @action(fault=True)
    def recount(self) -> None:
        require(len(self.network) == 1 and not self.stock[WAREHOUSES[0]].pallets)
        for number, warehouse in enumerate(WAREHOUSES):
            if warehouse in self.stock:
                self.stock[warehouse].pallets = number + 1
                self.stock[warehouse].suppliers.add(warehouse)
                self.stock[warehouse].status = Status.OVERLOADED

    @invariant
    def has_room(self) -> bool:
        return any(x.status is Status.ACCEPTING_DELIVERIES for x in self.stock.values())
