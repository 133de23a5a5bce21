"""portalocker: two processes hold one TemporaryFileLock (wolph/portalocker#115).

The lock is an flock on a file that is removed on release. An flock belongs to the inode, not to
the path. Release unlocked first and removed the path second, so a waiter could lock an inode
that was about to lose its name. A newcomer then created a new file at the path and locked that.

The fix has two parts. Release removes the path while it still holds the lock. Acquire checks,
once it has the lock, that the path still names the locked inode, and otherwise starts again.

A process can also be killed while it holds the lock. The kernel then drops the lock, and the
file stays behind.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass

from modelcheck import Spec, Steps, Symmetric, invariant, oneof, process, require

INODES = 4  # one for each process, and one for the path
ROUNDS = 2
MAX_KILLS = 1


class Pid(Symmetric, size=3): ...


@dataclass
class Inode:
    open_count: int = 0
    locked_by: Pid | None = None


class TemporaryFileLock(Spec):
    inodes: list[Inode] = [Inode() for _ in range(INODES)]
    path: int | None = None  # the inode that the lock file's name points to
    descriptor: dict[Pid, int | None] = {pid: None for pid in Pid}
    holders: set[Pid] = set()
    kills: int = 0

    # System calls.

    def sys_open(self, pid: Pid) -> None:
        """Open the lock file with O_CREAT. Inode numbers are reused, as on a real disk."""
        if self.path is None:
            self.path = next(
                number for number, inode in enumerate(self.inodes) if inode.open_count == 0
            )
        self.inodes[self.path].open_count += 1
        self.descriptor[pid] = self.path

    def sys_flock(self, pid: Pid) -> None:
        inode = self.inodes[self.descriptor[pid]]
        require(inode.locked_by is None)
        inode.locked_by = pid

    def sys_close(self, pid: Pid) -> None:
        inode = self.inodes[self.descriptor[pid]]
        if inode.locked_by == pid:
            inode.locked_by = None
        inode.open_count -= 1
        self.descriptor[pid] = None

    def sys_unlink(self) -> None:
        self.path = None  # a missing file is ignored

    # The library.

    def acquire(self, pid: Pid) -> Steps:
        while True:
            self.sys_open(pid)
            yield "flock"
            self.sys_flock(pid)
            yield "compare_inodes"
            if self.path == self.descriptor[pid]:
                return
            yield "close_orphan"
            self.sys_close(pid)
            yield "reopen"

    def release(self, pid: Pid) -> Steps:
        # Only a holder may remove the path, so this must come before the unlock.
        self.sys_unlink()
        yield "unlock"
        self.sys_close(pid)

    # The application.

    @process(Pid)
    def run(self, me: Pid) -> Steps:
        for _ in range(ROUNDS):
            yield from self.acquire(me)
            self.holders.add(me)
            yield "critical_section"
            self.holders.remove(me)
            if self.kills < MAX_KILLS and oneof([False, True]):
                self.kills += 1
                self.sys_close(me)
                return
            yield from self.release(me)
            yield "idle"

    @invariant
    def mutual_exclusion(self) -> bool:
        return len(self.holders) <= 1

    @invariant
    def path_names_the_held_inode(self) -> bool:
        """Check that a newcomer would open the same file that the holder has locked."""
        return all(self.descriptor[pid] == self.path for pid in self.holders)

    @invariant
    def holders_have_the_kernel_lock(self) -> bool:
        for pid in self.holders:
            number = self.descriptor[pid]
            if number is None or self.inodes[number].locked_by != pid:
                return False
        return True

    @invariant
    def open_counts_match_descriptors(self) -> bool:
        descriptors = list(self.descriptor.values())
        return all(
            inode.open_count == descriptors.count(number)
            for number, inode in enumerate(self.inodes)
        )

    @invariant
    def closed_files_are_unlocked(self) -> bool:
        return all(inode.locked_by is None for inode in self.inodes if inode.open_count == 0)


class UnlockThenUnlink(TemporaryFileLock):
    """The reported bug. It should violate mutual_exclusion and path_names_the_held_inode.

    1. The first process holds the lock, and the second opens the same file.
    2. The first unlocks the file and removes it.
    3. The second locks the inode that it has open, which now has no name.
    4. The third creates a new file and locks it.
    """

    def acquire(self, pid: Pid) -> Steps:
        self.sys_open(pid)
        yield "flock"
        self.sys_flock(pid)

    def release(self, pid: Pid) -> Steps:
        self.sys_close(pid)
        yield "unlink"
        self.sys_unlink()
