"""The read/write lock recipe of kazoo, on ephemeral sequential znodes with one-shot watches.

Bug (python-zk/kazoo#649): a reader takes any writer as its predecessor, even one that queued
after it. That writer watches the reader, so the two deadlock.
Fix (python-zk/kazoo#650): consider only contenders with a lower sequence number.
"""

from modelcheck import Spec, invariant, leads_to, process, require, temporal

CLIENTS = ("scheduler", "web", "executor")


class KazooException(Exception):
    pass


class NoNodeError(KazooException):
    pass


class ZNode:
    def __init__(self, owner):
        self.owner = owner
        self.watchers = set()


class ZooKeeper:
    """The children of the lock path, and the watch events that sessions have yet to read."""

    def __init__(self):
        self.children = {}
        self.cversion = 0
        self.events = {session: [] for session in CLIENTS}

    def create(self, session, prefix):
        name = "%s%010d" % (prefix, self.cversion)
        self.cversion += 1
        self.children[name] = ZNode(session)
        return name

    def get_children(self):
        return list(self.children)

    def watch(self, session, name):
        if name not in self.children:
            raise NoNodeError(name)
        self.children[name].watchers.add(session)

    def delete(self, name):
        try:
            node = self.children.pop(name)
        except KeyError:
            raise NoNodeError(name) from None
        for session in node.watchers:
            self.events[session].append(name)


def sequence(name):
    return int(name[-10:])


class BaseLock:
    MARKER = None
    CONFLICTS = ()

    def __init__(self, session, earlier_only=False):
        self.session = session
        self.earlier_only = earlier_only
        self.node = None
        self.is_acquired = False

    def predecessor(self, children):
        """Return the znode to wait for, or None if the lock is ours."""
        contenders = []
        for child in sorted(children, key=sequence):
            if not any(marker in child for marker in self.CONFLICTS):
                continue
            # A reader's own znode was skipped above, so a reader never stops here.
            if child == self.node:
                break
            contenders.append(child)
        if self.earlier_only:
            contenders = [c for c in contenders if sequence(c) < sequence(self.node)]
        return contenders[-1] if contenders else None

    def acquire(self, zk):
        self.node = zk.create(self.session, self.session + self.MARKER)
        while True:
            yield "get children"
            predecessor = self.predecessor(zk.get_children())
            if predecessor is None:
                self.is_acquired = True
                return
            yield "set watch"
            try:
                zk.watch(self.session, predecessor)
            except NoNodeError:
                continue
            yield "wait"
            require(predecessor in zk.events[self.session])
            zk.events[self.session].clear()

    def release(self, zk):
        if not self.is_acquired:
            return False
        try:
            zk.delete(self.node)
        except NoNodeError:
            pass
        self.is_acquired = False
        self.node = None
        return True


class WriteLock(BaseLock):
    MARKER = "__lock__"
    CONFLICTS = ("__lock__", "__rlock__")


class ReadLock(BaseLock):
    MARKER = "__rlock__"
    CONFLICTS = ("__lock__",)


def make_locks(**options):
    return {
        "scheduler": WriteLock("scheduler", **options),
        "web": ReadLock("web", **options),
        "executor": WriteLock("executor", **options),
    }


class ReadWriteLock(Spec):
    zk = ZooKeeper()
    locks = make_locks()

    @process(CLIENTS, fair="weak")
    def client(self, name):
        lock = self.locks[name]
        yield from lock.acquire(self.zk)
        try:
            yield "critical section"
        finally:
            lock.release(self.zk)

    @invariant
    def writer_is_alone(self):
        held = [lock for lock in self.locks.values() if lock.is_acquired]
        return len(held) <= 1 or all(isinstance(lock, ReadLock) for lock in held)

    @invariant
    def no_mutual_watch(self):
        nodes = self.zk.children.values()
        return not any(
            a.owner in b.watchers and b.owner in a.watchers for a in nodes for b in nodes
        )

    @temporal
    def queue_drains(self):
        return leads_to(lambda: len(self.zk.children) > 0, lambda: not self.zk.children)


class ReadWriteLockFixed(ReadWriteLock):
    locks = make_locks(earlier_only=True)
