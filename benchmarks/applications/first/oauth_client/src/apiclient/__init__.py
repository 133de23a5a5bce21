"""An API client that authenticates with OAuth 2 and rotating refresh tokens."""

from .auth import Response, SignedOut, TokenManager, Tokens
from .client import ApiError, Client

__all__ = ["ApiError", "Client", "Response", "SignedOut", "TokenManager", "Tokens"]
