"""Simulate a platform without Linux-specific APIs, for `modelcheck`'s own code only.

With this folder on PYTHONPATH, Python runs this file at the start of every process, including the
workers of `mc gate`. The standard library and third-party packages still see the real platform.
"""

from __future__ import annotations

import builtins
import os
import signal
import sys
from types import ModuleType

MISSING_NAMES = {
    "ctypes": "CDLL",  # libc's functions are not portable
    "fcntl": None,
    "grp": None,
    "mmap": "MADV_HUGEPAGE MAP_ANON MAP_ANONYMOUS MAP_NORESERVE MAP_PRIVATE MAP_SHARED PROT_READ",
    "os": "O_CLOEXEC O_DIRECTORY O_NOFOLLOW O_NONBLOCK WNOHANG chown fchmod fork forkpty getegid"
    " geteuid getgid getloadavg getpgid getuid killpg mkfifo nice posix_fallocate posix_spawn"
    " pread pwrite register_at_fork sched_getaffinity sched_yield set_blocking setsid statvfs"
    " sysconf uname wait3 wait4",
    "posix": None,
    "pwd": None,
    "resource": None,
    "select": "epoll poll",
    "signal": "SIGALRM SIGCHLD SIGHUP SIGKILL SIGPIPE SIGQUIT SIGUSR1 alarm getitimer pause"
    " pthread_kill pthread_sigmask setitimer siginterrupt sigwait",
    "termios": None,
}
"""Names missing on macOS or Windows, by module; `None` if the whole module is missing."""


class RestrictedModule(ModuleType):
    """A proxy that hides some attributes of a module and forwards assignments to it."""

    def __init__(self, module: ModuleType, lacking: str) -> None:
        own = {"module": module, "lacking": frozenset(lacking.split())}
        object.__getattribute__(self, "__dict__").update(own)

    def __getattribute__(self, name: str) -> object:
        own = object.__getattribute__(self, "__dict__")
        if name in own["lacking"]:
            message = f"this system has no {name}"
            raise AttributeError(message)
        return own.get(f"instead_of_{name}") or getattr(own["module"], name)

    def __setattr__(self, name: str, value: object) -> None:
        setattr(object.__getattribute__(self, "__dict__")["module"], name, value)


def is_modelcheck_module(module: object) -> bool:
    return str(module).partition(".")[0] == "modelcheck"


def restricted_import(name: str, globals=None, locals=None, fromlist=(), level=0):  # noqa: A002
    if level or name not in MODULES or not is_modelcheck_module((globals or {}).get("__name__")):
        return import_any(name, globals, locals, fromlist, level)
    if MODULES[name] is None:
        raise ModuleNotFoundError(name)
    return MODULES[name]


def restricted_open(file, *others, **named):
    caller = sys._getframe(1).f_globals  # noqa: SLF001  # the only way to identify the caller
    if str(file).startswith("/proc") and is_modelcheck_module(caller.get("__name__")):
        raise FileNotFoundError(file)
    return open_any(file, *others, **named)


def set_wakeup_fd(number: int, **named: object) -> int:
    """Accept a blocking descriptor, as `signal.set_wakeup_fd` does on Windows."""
    if number >= 0 and hasattr(os, "set_blocking"):
        os.set_blocking(number, False)
    return signal.set_wakeup_fd(number, **named)


import_any, open_any = builtins.__import__, builtins.open
MODULES = {
    name: None if lacking is None else RestrictedModule(import_any(name), lacking)
    for name, lacking in MISSING_NAMES.items()
}
MODULES["sys"] = RestrictedModule(sys, "")
object.__getattribute__(MODULES["sys"], "__dict__")["instead_of_platform"] = "elsewhere"
object.__getattribute__(MODULES["signal"], "__dict__")["instead_of_set_wakeup_fd"] = set_wakeup_fd
builtins.__import__, builtins.open = restricted_import, restricted_open
