"""Slow and hung disks for any server, including a static executable or a JVM.

A seccomp filter suspends the server's disk calls, and a thread of this process decides when each continues. Other
system calls and other processes are not affected. This needs no privileges, and Linux 5.19 on x86-64 or AArch64.
"""
import collections
import concurrent.futures
import contextlib
import ctypes
import fcntl
import math
import os
import platform
import select
import struct
import threading
import time
from typing import Callable, Optional, Sequence, TypeVar

SYNCS = ("fsync", "fdatasync")
FILE_CALLS = (*SYNCS, "pwrite64", "ftruncate", "fallocate")  # their first argument is a file descriptor
ALL_CALLS = (*FILE_CALLS, "rename", "renameat", "renameat2", "unlink", "unlinkat")
NUMBERS = {
    "x86_64": dict(seccomp=317, fsync=74, fdatasync=75, pwrite64=18, ftruncate=77, fallocate=285, rename=82,
                   renameat=264, renameat2=316, unlink=87, unlinkat=263),
    "aarch64": dict(seccomp=277, fsync=82, fdatasync=83, pwrite64=68, ftruncate=46, fallocate=47, renameat=38,
                    renameat2=276, unlinkat=35),
}.get(platform.machine(), {})
BUSY_FILES = ("log.", "zklua.mark")  # ordinary writes change these files
POLL_MS = 5  # while a call is suspended

# From <linux/prctl.h>, <linux/filter.h> and <linux/seccomp.h>.
PR_SET_NO_NEW_PRIVS, SET_MODE_FILTER, NEW_LISTENER, WAIT_KILLABLE_RECV = 38, 1, 8, 32
LOAD, JUMP_IF_EQUAL, RETURN, ALLOW, USER_NOTIF = 0x20, 0x15, 0x06, 0x7FFF0000, 0x7FC00000
NOTIF_RECV, NOTIF_SEND, FLAG_CONTINUE = 0xC0502100, 0xC0182101, 1
NOTIFICATION = struct.Struct("=QI4xi12xQ40x")  # id, thread, system call, first argument

Process = TypeVar("Process")


def install_filter(calls: Sequence[str]) -> int:
    """Filters the calling thread and the processes that it starts. Returns the descriptor that reports their calls."""
    if not NUMBERS:
        raise OSError(f"disk faults are not supported on {platform.machine()}")
    numbers = [NUMBERS[name] for name in calls if name in NUMBERS]
    code = [(LOAD, 0, 0, 0), *((JUMP_IF_EQUAL, len(numbers) - at, 0, number) for at, number in enumerate(numbers)),
            (RETURN, 0, 0, ALLOW), (RETURN, 0, 0, USER_NOTIF)]
    instructions = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in code))
    program = struct.pack("HP", len(code), ctypes.addressof(instructions))
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(*map(ctypes.c_ulong, (PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)))
    # With WAIT_KILLABLE_RECV only a fatal signal interrupts a suspended call, as on a real disk.
    listener: int = libc.syscall(
        *map(ctypes.c_long, (NUMBERS["seccomp"], SET_MODE_FILTER, NEW_LISTENER | WAIT_KILLABLE_RECV)), program)
    if listener < 0:
        raise OSError(ctypes.get_errno(), "cannot install a seccomp filter; disk faults need Linux 5.19")
    return listener


def is_step(thread: int, call: int, argument: int) -> bool:
    """Whether a call is other than the logging of ordinary writes."""
    if call not in [NUMBERS[name] for name in FILE_CALLS]:
        return True
    try:
        return not os.path.basename(os.readlink(f"/proc/{thread}/fd/{argument}")).startswith(BUSY_FILES)
    except OSError:  # the process was killed
        return False


class Disk:
    """The disk of one server. Each of its `calls` is suspended until it has waited for `delay_s`."""

    def __init__(self, calls: Sequence[str] = ALL_CALLS) -> None:
        self.calls, self.delay_s, self.steps_left = calls, 0.0, 0
        self.on_hang: Optional[Callable[[], object]] = None
        self.lock = threading.Lock()

    def attach(self, start: Callable[[], Process]) -> Process:
        """Calls `start`, which starts the server's process, in a thread that has the filter."""
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            listener = thread.submit(install_filter, self.calls).result()
            threading.Thread(target=self.supervise, args=[listener], daemon=True).start()
            return thread.submit(start).result()

    def slow(self, seconds: float) -> None:
        self.delay_s = seconds

    def hang(self) -> None:
        self.delay_s = math.inf

    def hang_at_step(self, number: int, on_hang: Callable[[], object]) -> None:
        """Hangs before that step (see `is_step`), counted from 1, and then calls `on_hang` in another thread."""
        with self.lock:
            self.steps_left, self.on_hang = number, on_hang

    def heal(self) -> None:
        with self.lock:
            self.delay_s, self.on_hang = 0, None

    def count_step(self, thread: int, call: int, argument: int) -> None:
        with self.lock:
            if self.on_hang and is_step(thread, call, argument):
                self.steps_left -= 1
                if self.steps_left == 0:
                    self.hang()
                    self.on_hang()

    def supervise(self, listener: int) -> None:
        """Runs until the server has exited. At most one call for each of its threads is suspended."""
        suspended: collections.deque[tuple[float, int]] = collections.deque()
        poll = select.poll()
        poll.register(listener, select.POLLIN)
        while True:
            for _, events in poll.poll(POLL_MS if suspended else None):
                if events & select.POLLHUP:
                    return os.close(listener)
                with contextlib.suppress(FileNotFoundError, InterruptedError):  # a signal has cancelled the call
                    identifier, *call = NOTIFICATION.unpack(fcntl.ioctl(listener, NOTIF_RECV, bytes(NOTIFICATION.size)))
                    suspended.append((time.monotonic(), identifier))
                    self.count_step(*call)
            while suspended and time.monotonic() >= suspended[0][0] + self.delay_s:
                with contextlib.suppress(FileNotFoundError):
                    fcntl.ioctl(listener, NOTIF_SEND, struct.pack("=QqiI", suspended.popleft()[1], 0, 0, FLAG_CONTINUE))
