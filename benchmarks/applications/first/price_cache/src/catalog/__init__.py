"""A product catalogue with cached prices."""

from .cache import LoadingCache
from .prices import PriceService, UnknownProduct

__all__ = ["LoadingCache", "PriceService", "UnknownProduct"]
