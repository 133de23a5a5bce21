"""The events of `mc classify LOG`.  It is loaded like a spec, so that a mapping can name them."""


class Events:
    """The steps that a mapping may return, as in `step("deliver", id)`."""

    def broadcast(self, message: object, to: object = None) -> None:
        """Send `message` to the processes in `to`, or else to all."""

    def deliver(self, message: object) -> None:
        """Hand `message` to the application."""

    def propose(self, value: object, instance: object = None) -> None:
        """Propose `value` in an instance of consensus."""

    def decide(self, value: object, instance: object = None) -> None:
        """Decide `value` in an instance of consensus."""
