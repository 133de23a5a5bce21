"""An asyncio pool of database connections."""

from .pool import Pool, PoolClosed, PoolStats, PoolTimeout

__all__ = ["Pool", "PoolClosed", "PoolStats", "PoolTimeout"]
