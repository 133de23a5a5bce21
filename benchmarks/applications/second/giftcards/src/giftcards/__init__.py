"""Redeem and top up gift cards held in a key-value store."""

import logging
from dataclasses import dataclass, replace
from typing import Protocol

from .locks import KeyedLock

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Card:
    code: str
    balance_cents: int
    orders: tuple[str, ...] = ()
    is_blocked: bool = False


class Store(Protocol):
    async def get(self, code: str) -> Card | None: ...

    async def put(self, card: Card) -> None: ...


class Declined(Exception):
    """The card cannot be used for this operation."""


class CardService:
    """The only writer of the store, which has no transactions."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._locks = KeyedLock()

    @property
    def busy_cards(self) -> int:
        return len(self._locks)

    async def issue(self, code: str, cents: int) -> None:
        _check_amount(cents)
        async with self._locks.hold(code):
            if await self._store.get(code) is not None:
                raise Declined("code in use")
            await self._store.put(Card(code, cents))

    async def redeem(self, code: str, order: str, cents: int) -> int:
        """Charge the card once per order, and return its balance."""
        _check_amount(cents)
        async with self._locks.hold(code):
            card = await self._load(code)
            if order in card.orders:
                return card.balance_cents
            if card.balance_cents < cents:
                raise Declined("insufficient balance")
            card = replace(
                card, balance_cents=card.balance_cents - cents, orders=(*card.orders, order)
            )
            await self._store.put(card)
        log.info("redeemed %d cents for %s", cents, order)
        return card.balance_cents

    async def top_up(self, code: str, cents: int) -> None:
        _check_amount(cents)
        async with self._locks.hold(code):
            card = await self._load(code)
            await self._store.put(replace(card, balance_cents=card.balance_cents + cents))

    async def block(self, code: str) -> None:
        async with self._locks.hold(code):
            await self._store.put(replace(await self._load(code), is_blocked=True))

    async def _load(self, code: str) -> Card:
        card = await self._store.get(code)
        if card is None or card.is_blocked:
            raise Declined("unknown or blocked card")
        return card


def _check_amount(cents: int) -> None:
    if cents <= 0:
        raise ValueError("the amount must be positive")
