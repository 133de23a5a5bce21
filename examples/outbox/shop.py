"""A shop that charges each order exactly once, although messages may be duplicated.

An order and its message are saved in one transaction; the message waits in the outbox table. The
relay sends it to a queue and then deletes it. The till, an idempotent consumer, takes the payment
and records the order in one transaction, and then acknowledges the message.

Each method is a transaction or a call to the queue. A process that crashes between two of them
retries. `specs/payments.py` shows that this is safe.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable

_TABLES = """
CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY);
CREATE TABLE IF NOT EXISTS outbox (id TEXT PRIMARY KEY);
CREATE TABLE IF NOT EXISTS queue (id TEXT PRIMARY KEY);
CREATE TABLE IF NOT EXISTS remembered (id TEXT PRIMARY KEY);
CREATE TABLE IF NOT EXISTS payments (id TEXT);
"""


class Shop:
    """The shop, its relay and its till, sharing one database.

    The queue is a table here. In production it is a separate service that loses no messages.
    """

    def __init__(self, path: str) -> None:
        """Open the database, and create any missing tables."""
        self._database = sqlite3.connect(path)
        self._database.executescript(_TABLES)

    def close(self) -> None:
        """Close the database."""
        self._database.close()

    def order(self, order: str) -> None:
        """Save an order and its outbox message."""
        with self._database as db:
            db.execute("INSERT INTO orders VALUES (?)", (order,))
            db.execute("INSERT INTO outbox VALUES (?)", (order,))

    def send(self, order: str) -> None:
        """Send a message to the queue, which may already contain it."""
        with self._database as db:
            db.execute("INSERT OR IGNORE INTO queue VALUES (?)", (order,))

    def delete(self, order: str) -> None:
        """Delete a message that was sent."""
        with self._database as db:
            db.execute("DELETE FROM outbox WHERE id = ?", (order,))

    def pay(self, order: str) -> None:
        """Take the payment for an order, unless it was already taken."""
        with self._database as db:
            inserted = db.execute("INSERT OR IGNORE INTO remembered VALUES (?)", (order,))
            if inserted.rowcount:
                db.execute("INSERT INTO payments VALUES (?)", (order,))

    def confirm(self, order: str) -> None:
        """Acknowledge a message, which removes it from the queue."""
        with self._database as db:
            db.execute("DELETE FROM queue WHERE id = ?", (order,))

    def relay(self) -> None:
        """Send all messages in the outbox."""
        for order in self.rows("outbox"):
            self.send(order)
            self.delete(order)

    def till(self) -> None:
        """Process all messages in the queue."""
        for order in self.rows("queue"):
            self.pay(order)
            self.confirm(order)

    def rows(self, table: str) -> list[str]:
        """Return the order ids in a table, sorted and with duplicates."""
        cursor: Iterable[tuple[str]] = self._database.execute(f"SELECT id FROM {table} ORDER BY id")  # noqa: S608  # trusted names
        return [order for (order,) in cursor]
