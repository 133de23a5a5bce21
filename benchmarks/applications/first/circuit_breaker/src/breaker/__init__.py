"""A thread-safe circuit breaker."""

from .circuit import CircuitBreaker, CircuitOpen, Permit, State

__all__ = ["CircuitBreaker", "CircuitOpen", "Permit", "State"]
