"""Reading and updating prices, in cents."""

from typing import Protocol

from .cache import LoadingCache


class PriceStore(Protocol):
    async def read(self, sku: str) -> int | None: ...

    async def write(self, sku: str, cents: int) -> None: ...


class UnknownProduct(LookupError):
    """The product has no price."""


class PriceService:
    def __init__(self, store: PriceStore, ttl_s: float = 300) -> None:
        self._store = store
        self._cache = LoadingCache(store.read, ttl_s)

    async def price(self, sku: str) -> int:
        cents = await self._cache.get(sku)
        if cents is None:
            raise UnknownProduct(sku)
        return cents

    async def total(self, basket: dict[str, int]) -> int:
        """Return the cost of a basket, which maps each product to its quantity."""
        cents = 0
        for sku, quantity in basket.items():
            cents += quantity * await self.price(sku)
        return cents

    async def set_price(self, sku: str, cents: int) -> None:
        """Change a price. Every lookup that starts afterwards sees the change."""
        if cents < 0:
            raise ValueError("a price cannot be negative")
        try:
            await self._store.write(sku, cents)
        finally:
            self._cache.invalidate(sku)
