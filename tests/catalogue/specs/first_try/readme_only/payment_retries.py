"""At-least-once delivery; the dedup cache is too small, so a card is charged twice."""
from collections import Counter, deque

from modelcheck import Spec, action, final, invariant, require

PAYMENTS = [f"pay-{n}" for n in range(1, 4)]
MAX_SENDS = 2


class Payments(Spec):
    network: Counter[str] = Counter()
    sends: Counter[str] = Counter()
    charged: Counter[str] = Counter()
    recent: deque[str] = deque(maxlen=2)

    @action
    def send(self, key: str):
        require(key in PAYMENTS)
        require(self.sends[key] < MAX_SENDS)
        self.sends[key] += 1
        self.network[key] += 1

    @action
    def handle(self, key: str):
        require(key in self.network)
        self.network -= Counter([key])
        if key not in self.recent:
            self.recent.append(key)
            self.charged.update([key])

    @invariant
    def charged_once(self):
        return max(self.charged.values(), default=0) <= 1

    @invariant
    def nothing_from_nowhere(self):
        return self.charged.total() + self.network.total() <= self.sends.total()

    @final
    def quiet(self):
        return not self.network
