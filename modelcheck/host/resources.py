"""Memory and CPU limits of this process, from `/proc`, cgroups v1 and v2, or psutil.

A container, a service or a job runs in a control group, which may be inside of others: each of
them may have a limit, and the least counts.  The kernel tells all of it in files:

| file | says |
| --- | --- |
| `/proc/meminfo` | the memory of the machine, and what of it can be had |
| `/proc/self/statm` | the memory of this process |
| `/proc/self/cgroup`, `/proc/self/mountinfo` | in which groups it is, and where their files are |
| `memory.max`, `memory.current`, `cpu.max` | the limits of a group, version 2 |
| `memory.limit_in_bytes`, `cpu.cfs_quota_us`, ... | the same, version 1 |

What a group holds of files that were read or written (the page cache) is free: the kernel gives
it up where memory is asked for.  Where there is no `/proc`, `psutil` is asked.  On Linux it needs
`/proc` as well, which is missing where a folder was made the root: then Python tells a little.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final, TypeAlias

if TYPE_CHECKING:
    from pathlib import Path
    from types import ModuleType

_ROOT: Final = ""
"""What the paths of `proc` and of the folders of control groups begin with."""

_KIB: Final = 1024
_CACHED: Final = ("inactive_file", "active_file")
"""The lines of `memory.stat` that count the page cache."""

_Group: TypeAlias = tuple[str, bool]
"""The folder of a control group, and whether it is one of version 2."""


def total_bytes(root: Path | str = _ROOT) -> int:
    """Give the memory of the machine, or the least limit of a group."""
    return min([_meminfo(root, "MemTotal"), *(most for most, _ in _memory_limits(root))])


def available_bytes(root: Path | str = _ROOT) -> int:
    """Give how many bytes can be had."""
    left = [most - used for most, used in _memory_limits(root)]
    return max(0, min([_meminfo(root, "MemAvailable"), *left]))


def resident_bytes(root: Path | str = _ROOT) -> int:
    """Give how many bytes of memory this process has."""
    pages = _read(f"{root}/proc/self/statm").split()
    if len(pages) > 1:
        return int(pages[1]) * os.sysconf("SC_PAGE_SIZE")
    psutil = _psutil()
    try:
        return psutil.Process().memory_info().rss
    except psutil.Error:
        import resource  # only Linux comes here

        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * _KIB


def usable_cpus(root: Path | str = _ROOT) -> int:
    """Give how many processors this process can keep busy; part of one counts as one."""
    if hasattr(os, "sched_getaffinity"):
        allowed = len(os.sched_getaffinity(0))
    else:
        allowed = os.cpu_count() or 1
    shares = [-(-quota // period) for quota, period in _cpu_quotas(root)]
    return max(1, min([allowed, *shares]))


def _meminfo(root: Path | str, name: str) -> int:
    """Give a figure of the machine's memory, by its name in `/proc/meminfo`."""
    said = _read_counters(_read(f"{root}/proc/meminfo"))
    if name in said:
        return said[name] * _KIB
    try:
        memory = _psutil().virtual_memory()
    except OSError:  # nobody tells what is free: half of it may be
        total = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        return total if name == "MemTotal" else total // 2
    return memory.total if name == "MemTotal" else memory.available


def _memory_limits(root: Path | str) -> Iterator[tuple[int, int]]:
    """Give the limits on memory, and what is used of each, without the page cache."""
    for group, is_new in _cgroups(root, "memory"):
        most = _number(f"{group}/memory.{'max' if is_new else 'limit_in_bytes'}")
        used = _number(f"{group}/memory.{'current' if is_new else 'usage_in_bytes'}")
        if most is not None and used is not None:
            said = _read_counters(_read(f"{group}/memory.stat"))
            # Those of version 1 count the groups inside in lines of their own.
            cached = sum(said.get(f"total_{each}", said.get(each, 0)) for each in _CACHED)
            yield most, max(0, used - cached)


def _cpu_quotas(root: Path | str) -> Iterator[tuple[int, int]]:
    """Give the limits on processor time: so much of it in each period."""
    for group, is_new in _cgroups(root, "cpu"):
        if is_new:
            said = _read(f"{group}/cpu.max").split()
        else:
            said = [_read(f"{group}/cpu.cfs_{each}_us").strip() for each in ("quota", "period")]
        if len(said) == 2 and all(each.isdecimal() and int(each) for each in said):  # noqa: PLR2004
            yield int(said[0]), int(said[1])


def _cgroups(root: Path | str, controller: str) -> Iterator[_Group]:
    """Give the groups of this process that limit what `controller` counts, the inner ones first."""
    paths = _paths(_read(f"{root}/proc/self/cgroup").splitlines())
    for line in _read(f"{root}/proc/self/mountinfo").splitlines():
        place, _, kind = line.partition(" - cgroup")
        is_new = kind.startswith("2 ")
        path = paths.get("" if is_new else controller)
        if path is None or not (is_new or controller in kind.rpartition(" ")[2].split(",")):
            continue
        above, mounted = map(_unescaped, place.split()[3:5])
        # In a container, the folder may show only the groups below that of the container.
        above = above.rstrip("/")
        inside = f"{path}/".startswith(f"{above}/") and "/.." not in path
        inner = path[len(above) :].strip("/") if inside else ""
        while inner:
            yield f"{root}{mounted}/{inner}", is_new
            inner = inner.rpartition("/")[0]
        yield f"{root}{mounted}", is_new


def _paths(lines: Iterable[str]) -> dict[str, str]:
    """Give the group of this process by controller; that of version 2 by the empty name."""
    rows = (line.split(":", 2) for line in lines)
    return {name: row[2] for row in rows if len(row) == 3 for name in row[1].split(",")}  # noqa: PLR2004


def _unescaped(path: str) -> str:
    """Give a path of `mountinfo`, where blanks and backslashes are written as octal numbers."""
    return path.replace("\\040", " ").replace("\\134", "\\")


def _read_counters(text: str) -> dict[str, int]:
    """Read lines of a name and a number."""
    rows = (line.replace(":", " ").split() for line in text.splitlines())
    return {row[0]: int(row[1]) for row in rows if len(row) > 1 and row[1].isdecimal()}


def _number(path: str) -> int | None:
    """Read a number; `None` where there is none, as for `max`."""
    said = _read(path).strip()
    return int(said) if said.isdecimal() else None


def _read(path: str) -> str:
    """Read a file of the kernel; one that cannot be read says nothing."""
    try:
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123  # in a fifth of the time
            return file.readall().decode(errors="replace")
    except OSError:
        return ""


def _psutil() -> ModuleType:
    """Load `psutil`, which most systems can do without."""
    import psutil  # slow to load

    return psutil
