"""Authenticated requests to the invoice API."""

from typing import Any

from .auth import TokenManager, Transport


class ApiError(Exception):
    def __init__(self, status: int) -> None:
        super().__init__(f"the API returned {status}")
        self.status = status


class Client:
    def __init__(self, transport: Transport, tokens: TokenManager) -> None:
        self._transport = transport
        self._tokens = tokens

    async def get(self, path: str) -> dict[str, Any]:
        """Return the body of a resource. A 401 is retried once with a new token."""
        token = await self._tokens.access_token()
        response = await self._transport.get(path, _headers(token))
        if response.status == 401:
            token = await self._tokens.replace(token)
            response = await self._transport.get(path, _headers(token))
        if response.status != 200:
            raise ApiError(response.status)
        return response.body

    async def invoice(self, number: int) -> dict[str, Any]:
        return await self.get(f"/invoices/{number}")


def _headers(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}
