"""Process supervisor: run work in child processes, and survive their crashes.

A spec is a program, so it can change or end the process that it runs in.  Each piece of work
therefore gets a child of its own, which sends pickled results through a pipe.  A child that exits
without a result has crashed, whatever its exit code.  One that overruns a limit is killed
(`overrun.py`).  No child outlives its parent, nor on Linux the thread that started it.

Children are forked on Linux while the parent has a single thread, and spawned otherwise, so the
work must be picklable.

Each command gets a child, as does each file of a folder, job of a gate, cell of a sweep and batch
of mutants.  A spec that calls `os._exit(0)` therefore gets no result (MC374), and a child that is
killed never leaves a `holds`.  Only a rejection is passed on from a child that exits without
reporting.  A spec's threads and exit handlers end with its child, and a process that its module
forks ends where the module does.  Outside Linux, a child that is inside a builtin ends only when
that returns.  None of this is a security boundary.
"""

from __future__ import annotations

import ctypes
import faulthandler
import os
import pickle
import re
import signal
import subprocess
import sys
import sysconfig
import time
import traceback
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from contextvars import ContextVar
from functools import partial
from itertools import takewhile
from multiprocessing.connection import Pipe, wait
from pathlib import Path
from queue import SimpleQueue
from typing import IO, Any, Final, Generic, NamedTuple, NoReturn, Self, TypeAlias, TypeVar

from modelcheck.host import interrupts
from modelcheck.host.heartbeat import Heartbeat
from modelcheck.host.installation import PACKAGE_FOLDERS
from modelcheck.host.overrun import SUPERVISION, Overrun, OverrunDetector, Supervision, exempt
from modelcheck.host.resources import tune_runtime
from modelcheck.host.watchdog import start_daemon_thread

_T = TypeVar("_T")

ProgressCallback: TypeAlias = Callable[..., None]
Work: TypeAlias = Callable[[ProgressCallback], Iterable[_T]]
"""Runs in the child.  Calls of the callback that it is given are repeated in the parent."""

_Connection: TypeAlias = Any  # The class differs between POSIX and Windows.

_POLL_INTERVAL_S: Final = 0.05
_PR_SET_PDEATHSIG: Final = 1
_DUMP_SIGNAL: Final[int | None] = getattr(signal, "SIGUSR1", None)  # Not on Windows.
_DUMP_WAIT_S: Final = 0.5
_DUMP_PAUSE_S: Final = 0.02
_FRAME: Final = re.compile(r'^  File "(.*)", line (\d+) in (.*)$', re.MULTILINE)
_OVERRUNS: Final = {
    Overrun.TIME: "did not stop at the time limit",
    Overrun.MEMORY: "did not stop at the memory limit",
    Overrun.INTERRUPTED: "did not stop after Ctrl-C",
}

_START_ENVIRONMENT: Final = ContextVar[Mapping[str, str]]("start_environment")

_BOOTSTRAP: Final = """
import sys
from multiprocessing import connection
parent = getattr(connection, "PipeConnection", connection.Connection)(int(sys.argv[1]))
sys.path[:], sys.argv[:] = parent.recv()
from modelcheck.host.supervisor import spawned_main
spawned_main(parent)
"""


class ChildCrash(Exception):
    """A child exited before its work was done; a negative `exit_code` is a signal."""

    def __init__(self, exit_code: int) -> None:
        super().__init__(exit_code)
        self.exit_code = exit_code

    def __str__(self) -> str:
        code = self.exit_code
        if code >= 0:
            return f"its process exited with code {code} before there was a result"
        names = {number.value: number.name for number in signal.Signals}
        return f"its process was killed by {names.get(-code, f'signal {-code}')}"


class Frame(NamedTuple):
    """A frame of a stack dump.  Characters beyond ASCII are escaped."""

    path: str
    line: int
    function: str


def parse_stack(dump: str) -> list[Frame]:
    """Return the frames that `faulthandler` has printed, innermost first."""
    return [Frame(path, int(line), function) for path, line, function in _FRAME.findall(dump)]


class ChildOverrun(ChildCrash):
    """A child was killed because it overran a limit.

    `kept` has what it passed to `keep` since its last result.
    """

    advice: Final = "make sure that each step is short, and builds no huge value"

    def __init__(self, limit: Overrun, stack: Sequence[Frame], kept: Sequence[object]) -> None:
        """Keep the arguments, also for pickling."""
        super().__init__(1)
        self.limit, self.stack, self.kept = self.args = limit, stack, kept

    def __str__(self) -> str:
        """Name the limit, and the innermost function of the user's, or else of the checker's."""
        paths = [sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")]
        paths += [f"{folder}{os.sep}" for folder in PACKAGE_FOLDERS]
        libraries = ("<", *(path.encode("ascii", "backslashreplace").decode() for path in paths))
        # A forked child also has the frames of its parent.
        own = takewhile(lambda frame: frame.function != _child_main.__name__, self.stack)
        frame = next((frame for frame in own if not frame.path.startswith(libraries)), None)
        running = "the checker"
        if frame is not None:
            name = "the import" if frame.function == "<module>" else f"`{frame.function}`"
            running = f"{name} ({Path(frame.path).name}:{frame.line})"
        elif self.stack:
            running += f", in `{self.stack[0].function}`,"
        return f"{running} {_OVERRUNS[self.limit]}, so its process was killed"


def keep(partial_result: object) -> None:
    """Leave a part of the next result with the parent, in case this child overruns a limit."""
    if (supervision := SUPERVISION.get()) is not None:
        supervision.send("kept", partial_result)


class Service(Generic[_T]):
    """Work that reads an endless stream of requests from `Child.send`; its child is spawned."""

    def __init__(self, serve: Callable[[Iterator[Any]], Iterable[_T]]) -> None:
        self.serve = serve


class Child(Generic[_T]):
    """A child process that runs `work`.  Leaving the `with` block kills it."""

    def __init__(
        self,
        work: Work[_T] | Service[_T],
        *,
        is_interruptible: bool = True,
        output: IO[bytes] | None = None,
        environment: Mapping[str, str] | None = None,
        allowed_interrupts: int = 0,
    ) -> None:
        """Start the child.

        An interruptible child receives the parent's Ctrl-C, so that it can send a partial result.
        Any other ignores it, and the parent raises `KeyboardInterrupt` as usual.
        With `output`, the child is always spawned, has no standard input, and prints to that file.
        It then has the `environment`, by default this process's.
        Raises: `KeyboardInterrupt` if Ctrl-C has come more often than `allowed_interrupts`;
        `OSError` if no process can start.
        """
        interrupts.current_latch().raise_if_interrupted(allowed_interrupts)
        self._is_interruptible = is_interruptible
        self._message: tuple[str, Any] | None = None
        """The next message for `results`, once it has been received."""
        self.kept: list[object] = []
        """What the child has passed to `keep` since its last result."""
        self.connection: _Connection
        with interrupts.current_latch().critical_section():
            self.connection, child_end = Pipe()
        self._process: _ForkedProcess | subprocess.Popen[bytes]
        _flush_streams()
        with child_end:
            if output is None and not isinstance(work, Service) and can_fork():
                self._process = _ForkedProcess(partial(self._forked_main, child_end, work))
            else:
                task = pickle.dumps((work, is_interruptible))
                self._process = _spawn(child_end, output, environment)
                with suppress(OSError):  # `results` reports a child that is dead already.
                    self.connection.send((sys.path, sys.argv))
                    self.connection.send((os.getpid(), task))
        self._detector = OverrunDetector(self.pid)
        self._heartbeat = Heartbeat()

    def _forked_main(self, parent: _Connection, work: Work[_T]) -> NoReturn:
        self.connection.close()
        _child_main(parent, work, self._is_interruptible)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def kill(self) -> None:
        """Kill and reap the child, whatever threads and handlers a spec has left in it."""
        self._process.kill()
        self._process.wait()
        self.connection.close()

    @property
    def pid(self) -> int:
        return self._process.pid

    def send(self, request: object) -> None:
        """Send a request to a `Service`."""
        with suppress(OSError):  # `results` reports a child that is dead.
            self.connection.send(request)

    def send_signal(self, number: int) -> None:
        """Signal the child, except on Windows, where the console signals all of its processes."""
        if sys.platform != "win32":
            self._process.send_signal(number)

    def is_ready(self) -> bool:
        """Return whether `results` would not wait.  Call it often: it enforces the limits."""
        # Ask before reading, since a child may send its last message and exit in between.
        has_exited = self._process.poll() is not None
        try:
            while self._message is None and self.connection.poll():
                match self.connection.recv():
                    case "allowance", allowance:
                        self._detector.allowance = allowance
                    case "noticed", _:
                        self._detector.is_interrupt_noticed = True
                    case "status", status:
                        self._heartbeat.status = status
                    case "kept", part:
                        self.kept.append(part)
                    case message:
                        self._message = message
        except InterruptedError:  # See `_wait_briefly`.  A message may still be unread.
            return False
        except (EOFError, OSError):
            has_exited = True
        # End of file is not enough: a process that the spec forked may hold the pipe open.
        if self._message is None and has_exited:
            self._message = "exit", None
        self._heartbeat.poll()
        # A child that only reports progress may be overrunning too.
        is_working = self._message is None or self._message[0] == "progress"
        if is_working and (limit := self._detector.poll()) is not None:
            self._message = "error", ChildOverrun(limit, self.stack(), self.kept)
            self._process.kill()
        return self._message is not None

    def stack(self) -> list[Frame]:
        """Return what the child's main thread is running, if it can tell.

        The dump arrives as plain text among the messages, so only `kill` may follow.
        """
        if _DUMP_SIGNAL is None:
            return []
        self.send_signal(_DUMP_SIGNAL)
        deadline, text = time.monotonic() + _DUMP_WAIT_S, b""
        while time.monotonic() < deadline:
            if self.connection.poll(_DUMP_PAUSE_S):
                with suppress(OSError):
                    text += os.read(self.connection.fileno(), 1 << 16)
            elif b'  File "' in text:  # It has no end marker.
                break
        return parse_stack(text.decode(errors="replace"))

    def results(self, on_progress: ProgressCallback | None = None) -> Generator[_T]:
        """Yield what the work yields.

        Raises: what the work raises, with the child's traceback as a note; `ChildCrash`, which
        may be a `ChildOverrun`.
        """
        while True:
            match self._next_message():
                case "result", result:
                    self.kept = []
                    yield result
                case "progress", arguments:
                    if on_progress is not None:
                        on_progress(*arguments)
                case "error", error:
                    raise error
                case _:
                    return

    def _next_message(self) -> tuple[str, Any]:
        if not self._is_interruptible:
            return self._wait_for_message(None)
        # If this process has a supervisor too, that must leave the killing to the nearer one.
        with interrupts.latch_interrupts() as latch, latch.deferred(), exempt():
            return self._wait_for_message(latch)

    def _wait_for_message(self, latch: interrupts.InterruptLatch | None) -> tuple[str, Any]:
        while not self.is_ready():
            if latch is not None and latch.is_set and latch.count > self._detector.interrupts:
                self._detector.interrupts = latch.count
                is_ignored = interrupts.is_sigint_ignored()
                self.send_signal(signal.SIGTERM if is_ignored else signal.SIGINT)
            _wait_briefly([self.connection])
        message, self._message = self._message, None
        if message is not None and message[0] != "exit":
            return message
        exit_code = self._process.wait()
        if latch is not None:
            latch.raise_if_interrupted()  # Ctrl-C kills a child that is still starting.
        raise ChildCrash(exit_code)


def _wait_briefly(connections: Sequence[_Connection]) -> None:
    """Wait for a message, for at most the poll interval."""
    # On Windows, Ctrl-C ends the wait with this error if the signal handler raises nothing.
    with suppress(InterruptedError):
        wait(connections, _POLL_INTERVAL_S)


def stream_from_child(work: Work[_T], on_progress: ProgressCallback | None = None) -> Generator[_T]:
    """Run `work` in an interruptible child and yield its results; see `Child.results`."""
    with Child(work) as child:
        yield from child.results(on_progress)


def call_in_child(function: Callable[..., _T], *arguments: object) -> _T:
    """Call `function` in an interruptible child and return its result; see `Child.results`."""
    with closing(stream_from_child(single_call(function, *arguments))) as results:
        return next(results)


def run_in_parallel(
    function: Callable[..., _T],
    tasks: Mapping[int, tuple[object, ...]],
    processes: int,
    kept: dict[int, Sequence[object]] | None = None,
    on_poll: Callable[[], None] = lambda: None,
) -> Generator[tuple[int, _T | ChildCrash]]:
    """Call `function` with each task's arguments, in a child each, `processes` at a time.

    Yields keys and results in order of completion.  Closing the generator kills the children.
    `kept` receives what each task passes to `keep`, and so has it after Ctrl-C too.
    `on_poll` is called whenever it may have grown.
    Raises: what `function` raises.
    """
    pending = [*tasks][::-1]
    running: dict[Child[_T], int] = {}
    try:
        while pending or running:
            while pending and len(running) < processes:
                key = pending.pop()
                child = Child(single_call(function, *tasks[key]), is_interruptible=False)
                running[child] = key
                if kept is not None:
                    kept[key] = child.kept
            _wait_briefly([child.connection for child in running])
            with interrupts.current_latch().critical_section():  # Never read half a message.
                ready = [worker for worker in running if worker.is_ready()]
            on_poll()
            for child in ready:
                key = running.pop(child)
                result: _T | ChildCrash
                try:
                    with child:
                        result = next(child.results())
                except ChildCrash as crash:
                    result = crash
                yield key, result
    finally:
        for child in running:
            with child:  # Read what it has kept, and kill it.
                child.is_ready()


def single_call(function: Callable[..., _T], *arguments: object) -> Work[_T]:
    """Return work whose only result is `function(*arguments)`."""
    return partial(_yield_result, function, arguments)


def _yield_result(
    function: Callable[..., _T], arguments: tuple[object, ...], _: ProgressCallback
) -> Iterator[_T]:
    yield function(*arguments)


def start_environment() -> Mapping[str, str]:
    """Return the environment with which this child began; in any other process, the current one."""
    return _START_ENVIRONMENT.get(None) or dict(os.environ)


def can_fork() -> bool:
    """Return whether forking is safe: another thread might hold a lock that the child needs."""
    # `threading` does not know about threads from `start_daemon_thread`.
    return sys.platform == "linux" and len(sys._current_frames()) == 1  # noqa: SLF001


def flush_and_exit(code: int) -> NoReturn:
    """Exit without waiting for the threads, or running the exit handlers, that a spec has left."""
    _flush_streams()
    os._exit(code)


def _flush_streams() -> None:
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError, AttributeError):  # Full, closed or `None`.
            stream.flush()


def _die_with_parent(parent_pid: int) -> None:
    """Have Linux kill this process with its parent; a thread that did so would need the GIL."""
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    if os.getppid() != parent_pid:
        os._exit(1)


class _ForkedProcess:
    """A fork that runs `main`, with the methods of `subprocess.Popen` that `Child` uses."""

    def __init__(self, main: Callable[[], NoReturn]) -> None:
        parent = os.getpid()
        self._exit_code: int | None = None
        self.pid = -1
        try:
            # An at-fork handler would swallow the interrupt, and that of `logging` keep its lock.
            with interrupts.current_latch().critical_section():
                self.pid = os.fork()
            if self.pid == 0:
                _die_with_parent(parent)
                main()
        except KeyboardInterrupt:
            if self.pid > 0:
                self.kill()
                self.wait()
            raise
        finally:
            if os.getpid() != parent:
                os._exit(1)

    def poll(self) -> int | None:
        return self._reap(os.WNOHANG)

    def wait(self) -> int:
        return self._reap(0) or 0

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    def _reap(self, options: int) -> int | None:
        if self._exit_code is None:
            try:
                pid, status = os.waitpid(self.pid, options)
            except ChildProcessError:  # With SIGCHLD ignored, the status is lost.
                pid, status = self.pid, 0
            if pid:
                self._exit_code = os.waitstatus_to_exitcode(status)
        return self._exit_code


def _spawn(
    connection: _Connection, output: IO[bytes] | None, environment: Mapping[str, str] | None
) -> subprocess.Popen[bytes]:
    """Start a new interpreter; unlike `multiprocessing`, do not run the caller's script in it."""
    handle = connection.fileno()
    options: dict[str, Any] = {"pass_fds": [handle], "env": environment}
    python = sys.executable
    if sys.platform == "win32":
        os.set_handle_inheritable(handle, True)
        startup = subprocess.STARTUPINFO(lpAttributeList={"handle_list": [handle]})
        options = {"startupinfo": startup, "stdin": 0, "stdout": 1, "stderr": 2}
        python, options["env"] = without_launcher(environment)
    if output is not None:
        options |= {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
    # With -P, no file in the working directory shadows a standard module.
    command = [python, "-P", "-c", _BOOTSTRAP, str(handle)]
    return subprocess.Popen(command, **options)  # pyright: ignore[reportReturnType]  # noqa: S603  # our own code


def without_launcher(
    environment: Mapping[str, str] | None = None,
) -> tuple[str, Mapping[str, str] | None]:
    """Return the real interpreter, and the variables that keep it in this virtual environment.

    On Windows, the environment's `python.exe` starts the interpreter as another process, whose
    memory we would not see.  `multiprocessing` bypasses it in the same way (bpo-35797).
    """
    base = getattr(sys, "_base_executable", sys.executable)
    if base == sys.executable:
        return base, environment
    return base, {**(environment or os.environ), "__PYVENV_LAUNCHER__": sys.executable}


def spawned_main(parent: _Connection) -> NoReturn:
    """Entry point of a spawned child."""
    parent_pid, task = parent.recv()
    if sys.platform == "linux":
        _die_with_parent(parent_pid)
    work, is_interruptible = pickle.loads(task)  # noqa: S301  # from our parent
    inbox: SimpleQueue[bytes] = SimpleQueue()
    if isinstance(work, Service) or sys.platform != "linux":  # With a thread, it cannot fork.
        start_daemon_thread(_receive_until_parent_exits(parent, inbox))
    if isinstance(work, Service):
        work = partial(_serve, work, inbox)
    _child_main(parent, work, is_interruptible)


def _serve(service: Service[_T], inbox: SimpleQueue[bytes], _: ProgressCallback) -> Iterable[_T]:
    return service.serve(map(pickle.loads, iter(inbox.get, None)))


def _receive_until_parent_exits(parent: _Connection, inbox: SimpleQueue[bytes]) -> Generator[None]:
    with suppress(EOFError, OSError):
        while True:
            inbox.put(parent.recv_bytes())
    os._exit(1)
    yield  # `start_daemon_thread` needs a generator.


def _child_main(parent: _Connection, work: Work[object], is_interruptible: bool) -> NoReturn:
    is_ignored = not is_interruptible or interrupts.is_sigint_ignored()
    latch = interrupts.InterruptLatch(interrupts.DUPLICATE_SIGNAL_S)

    def send(kind: str, payload: object) -> None:
        with latch.critical_section():  # Never send half a message.
            # The parent may print in response to any other message.
            if kind not in {"allowance", "noticed", "status"}:
                _flush_streams()
            parent.send((kind, payload))

    def send_progress(*arguments: object) -> None:
        send("progress", arguments)

    try:
        signal.signal(signal.SIGINT, signal.SIG_IGN if is_ignored else latch)
        SUPERVISION.set(Supervision(send))
        _START_ENVIRONMENT.set(start_environment())
        if _DUMP_SIGNAL is not None:
            faulthandler.register(_DUMP_SIGNAL, parent.fileno(), all_threads=False)
        tune_runtime()
        for result in work(send_progress):
            send("result", result)
        send("done", None)
    except BaseException as error:  # noqa: BLE001  # The parent raises it.
        send("error", _picklable_error(error))
    finally:
        os._exit(0)


def _picklable_error(error: BaseException) -> BaseException:
    """Return a copy of `error` with its traceback as a note, or else a `RuntimeError`."""
    if isinstance(error, SystemExit):  # It must not end the parent.
        return ChildCrash(error.code if isinstance(error.code, int) else 0)
    if isinstance(error.__cause__, KeyboardInterrupt):  # Wrapped while a class was being created.
        return KeyboardInterrupt()
    try:
        copy: BaseException = pickle.loads(pickle.dumps(error))  # noqa: S301  # made just here
    except Exception:  # noqa: BLE001  # Pickling can raise anything.
        copy = RuntimeError(f"{type(error).__name__}: {error}")
    copy.add_note(f"In a child process:\n{''.join(traceback.format_exception(error))}")
    return copy
