from collections import OrderedDict

from modelcheck import Spec, action, invariant, require

KEYS = ["k1", "k2", "k3"]
CACHE_SIZE = 2


class CacheAside(Spec):
    """A reader fills an LRU cache while a writer invalidates it."""

    db: dict = {k: 0 for k in KEYS}
    cache: OrderedDict = OrderedDict()
    fill: tuple = None
    dirty: set = set()

    @action
    def read(self, key: str):
        require(key in KEYS and self.fill is None)
        if key in self.cache:
            self.cache.move_to_end(key)
        else:
            self.fill = (key, self.db[key])

    @action
    def populate(self):
        require(self.fill is not None)
        key, value = self.fill
        self.cache[key] = value
        if len(self.cache) > CACHE_SIZE:
            self.cache.popitem(last=False)
        self.fill = None

    @action
    def write(self, key: str):
        require(key in KEYS and self.db[key] < 1)
        self.db[key] += 1
        self.dirty.add(key)

    @action
    def invalidate(self, key: str):
        require(key in self.dirty)
        self.dirty.remove(key)
        self.cache.pop(key, None)

    @invariant
    def never_stale(self):
        return all(v == self.db[k] or k in self.dirty for k, v in self.cache.items())
