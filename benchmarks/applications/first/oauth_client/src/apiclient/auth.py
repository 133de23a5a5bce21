"""Storage and renewal of OAuth 2 tokens."""

import asyncio
import logging
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

logger = logging.getLogger(__name__)

EXPIRY_MARGIN_S = 30


@dataclass(frozen=True)
class Response:
    status: int
    body: dict[str, Any] = field(default_factory=dict)


class Transport(Protocol):
    async def get(self, path: str, headers: dict[str, str]) -> Response: ...

    async def post(self, path: str, form: dict[str, str]) -> Response: ...


@dataclass(frozen=True)
class Tokens:
    access: str
    refresh: str
    expires_at: float


class SignedOut(Exception):
    """The user must sign in again."""


class TokenManager:
    def __init__(
        self, transport: Transport, tokens: Tokens, clock: Callable[[], float] = time.time
    ) -> None:
        self._transport = transport
        self._tokens: Tokens | None = tokens
        self._clock = clock
        self._lock = asyncio.Lock()

    @property
    def is_signed_in(self) -> bool:
        return self._tokens is not None

    def _current(self) -> Tokens:
        if self._tokens is None:
            raise SignedOut()
        return self._tokens

    def _is_expiring(self) -> bool:
        return self._clock() >= self._current().expires_at - EXPIRY_MARGIN_S

    async def access_token(self) -> str:
        """Return an access token, renewing it first if it is about to expire."""
        if self._is_expiring():
            async with self._lock:
                if self._is_expiring():
                    await self._refresh()
        return self._current().access

    async def replace(self, rejected: str) -> str:
        """Return a replacement for an access token that the server has rejected."""
        if self._current().access == rejected:
            await self._refresh()
        return self._current().access

    async def _refresh(self) -> None:
        form = {"grant_type": "refresh_token", "refresh_token": self._current().refresh}
        response = await self._transport.post("/oauth/token", form)
        if response.body.get("error") == "invalid_grant":
            logger.warning("the refresh token was refused")
            self._tokens = None
            raise SignedOut()
        if response.status != 200:
            raise ConnectionError(f"the token endpoint returned {response.status}")
        self._tokens = Tokens(
            response.body["access_token"],
            response.body["refresh_token"],
            self._clock() + response.body["expires_in"],
        )
