import bisect
from typing import Dict, Final, List

from modelcheck import Spec, action, invariant, require

RING: Final = 12
TOKENS: Final = (1, 5, 9)
KEYS: Final = (0, 4, 7, 10)


class HashRing(Spec):
    """Nodes join and leave a ring; keys are handed over in the background."""

    ring: List[int] = [TOKENS[0]]
    data: Dict[int, List[int]] = {TOKENS[0]: list(KEYS)}

    def owner(self, key: int) -> int:
        i = bisect.bisect_left(self.ring, key % RING)
        return self.ring[i % len(self.ring)]

    @action
    def join(self, token: int) -> None:
        require(token in TOKENS and token not in self.ring)
        bisect.insort(self.ring, token)
        self.data.setdefault(token, [])

    @action
    def leave(self, token: int) -> None:
        require(token in self.ring and len(self.ring) > 1)
        self.ring = [t for t in self.ring if t != token]

    @action
    def hand_over(self, token: int) -> None:
        require(token in self.data)
        misplaced = list(filter(lambda k: self.owner(k) != token, self.data[token]))
        require(misplaced)
        key, *_ = misplaced
        self.data[token].remove(key)
        target = self.data[self.owner(key)]
        target.append(key)
        target.sort()

    @action
    def shut_down(self, token: int) -> None:
        require(token in self.data and token not in self.ring)
        require(not self.data[token])
        self.data.pop(token)

    @invariant
    def no_key_lost(self) -> bool:
        return sorted(sum(self.data.values(), [])) == list(KEYS)
