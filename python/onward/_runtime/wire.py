"""The messages to the keeper and the relay of a resident program, and the memory shared with the relay.

src/host/programs/wire.h describes the messages.
"""
import array
import ctypes as C
import mmap
import os
import select
import socket
import struct
import weakref
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Tuple

VERSION = 3
LEAVES = 2  # KEPT_LEAVES of src/runtime/state/kept.h
READY, NEEDS_MPI, RELAY, REFUSED = range(1, 5)
SUM_BEGIN, SUM_ADD, BUSY, GIVE_UP, SAVED, WARN, OFFERED, WRITTEN = range(32, 40)
NEXT, SUM_BUFFER, SUM_END = range(48, 51)
# 51 was a message that has been removed. The gap keeps the other numbers, and so WIRE_VERSION of wire.h.
OK, POLL, WAITING, DISCARD, KEEP, TOTAL, ONCE, GO_BACK = range(52, 60)
END, SAVE, OFFER, WRITE = range(64, 68)
HEAD = struct.Struct("=iiqqq")
ROLE = struct.Struct("=8q")
MOST_BYTES, MOST_QUEUED = 65536, 1024
PAGE_BYTES = 65536  # the largest that Linux has
_FD_ROOM = socket.CMSG_SPACE(4)
_CLOSE_ON_EXEC = int(socket.MSG_CMSG_CLOEXEC)
_NO_SIGNAL = int(socket.MSG_NOSIGNAL)

# os.memfd_create is missing in a Python that was built for old systems, and mmap.mmap holds a descriptor.
_libc = C.CDLL(None, use_errno=True)
_libc.mmap.restype = C.c_ssize_t
_libc.mmap.argtypes = [C.c_void_p, C.c_size_t, C.c_int, C.c_int, C.c_int, C.c_int64]
_libc.munmap.argtypes = [C.c_void_p, C.c_size_t]
_libc.madvise.argtypes = [C.c_void_p, C.c_size_t, C.c_int]


def _checked(result: int, what: str) -> int:
    if result == -1:
        raise OSError(C.get_errno(), f"{what}: {os.strerror(C.get_errno())}")
    return result


class Message(NamedTuple):
    """struct wire_head, and what came with it."""

    kind: int
    code: int
    a: int
    serial: int
    content: bytes
    fd: int


class Exchange(C.Structure):
    """struct wire_exchange."""

    busy_until_s: float
    queued: int
    kept_place: int
    total_place: int
    queue: Any
    _fields_ = [("busy_until_s", C.c_double), ("queued", C.c_int64), ("kept_place", C.c_int64),
                ("total_place", C.c_int64), ("queue", C.c_ubyte * (HEAD.size * MOST_QUEUED))]


class Place(C.Structure):
    """struct kept_place of src/runtime/state/kept.h."""

    _fields_ = [*((name, C.c_int64) for name in ("round", "step", "step_round", "is_finished", "has_turn",
                                                 "lineup", "result_lineup", "result_bytes")),
                ("result", C.c_ubyte * 65000), ("has_shards", C.c_int64), ("least_workers", C.c_int64),
                *((name, C.c_int64) for name in ("shares_saving", "saver_rank", "saver_count", "rejoins",
                                                 "meeting_round"))]


def connect_to_own_user(connection: socket.socket, address: str) -> None:
    """Any user can take an abstract address that is free, so this checks who listens."""
    connection.connect("\0" + address)
    _, user, _ = struct.unpack("=iII", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    if user != os.geteuid():
        raise PermissionError(f"onward's socket {address} belongs to user {user}, expected {os.geteuid()}")


class Link:
    """One end of a connection. A forked child, such as a process of a DataLoader, does not hold it."""

    def __init__(self, end: socket.socket) -> None:
        end.setblocking(True)  # whatever socket.setdefaulttimeout() says
        self._socket = end
        _links.add(self)

    @classmethod
    def connect(cls, address: str) -> "Link":
        """Connects to an abstract address, at which a process of this user has to listen."""
        link = cls(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET))
        connect_to_own_user(link._socket, address)
        return link

    def send(self, message: bytes, fds: Sequence[int] = ()) -> None:
        """Sends, unless the peer is gone. receive() tells that, after the peer's last messages."""
        rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", fds))] if fds else []
        try:
            self._socket.sendmsg([message], rights, _NO_SIGNAL)
        except (BrokenPipeError, ConnectionResetError):
            pass

    def receive(self) -> Optional[Message]:
        """Waits for a message. None: the peer is gone."""
        try:
            content, rights, _, _ = self._socket.recvmsg(HEAD.size + MOST_BYTES, _FD_ROOM, _CLOSE_ON_EXEC)
        except ConnectionResetError:  # comes once, if the peer has left messages unread
            return self.receive()
        if not content:
            return None
        kind, code, a, _, serial = HEAD.unpack_from(content)
        fd = struct.unpack("=i", rights[0][2][:4])[0] if rights else -1
        return Message(kind, code, a, serial, content[HEAD.size:], fd)

    def receive_bytes(self, most_bytes: int, limit_s: float) -> Optional[bytes]:
        """A message without a head. None: none came within limit_s. Empty: the peer is gone."""
        poller = select.poll()
        poller.register(self._socket, select.POLLIN)
        return self._socket.recv(most_bytes) if poller.poll(limit_s * 1e3) else None

    def close(self) -> None:
        """Closes this process's end."""
        self._socket.close()


def _close_links() -> None:
    for link in _links:
        link.close()


_links: "weakref.WeakSet[Link]" = weakref.WeakSet()
os.register_at_fork(after_in_child=_close_links)


class Window:
    """A part of a file, mapped until close() is called."""

    def __init__(self, fd: int, size: int, place: int = 0) -> None:
        self.size, self.place = size, place
        self.address = _checked(_libc.mmap(None, size, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, fd,
                                           place), f"{size} bytes of shared memory")

    def keep_from_children(self) -> "Window":
        """A forked child would keep the memory of a dead relay in use."""
        _libc.madvise(self.address, self.size, mmap.MADV_DONTFORK)
        return self

    def free(self) -> None:
        """Gives the memory back to the system. The window then reads as zeros."""
        _libc.madvise(self.address, self.size, mmap.MADV_REMOVE)

    def close(self) -> None:
        """No address of the window may be used any more."""
        _libc.munmap(self.address, self.size)


class Memory:
    """A file in memory that grows by windows."""

    def __init__(self) -> None:
        self.fd = _checked(_libc.memfd_create(b"onward", 1), "shared memory")  # MFD_CLOEXEC
        self.windows: List[Window] = []
        self._size = 0
        self._free: Dict[int, List[Window]] = {}  # by their size
        self._lent: Dict[int, Window] = {}  # by their address

    def grow(self, size: int) -> Window:
        """A new window of zeros. Only the pages that are used take memory."""
        size = max(1, -(-size // PAGE_BYTES)) * PAGE_BYTES
        os.ftruncate(self.fd, self._size + size)
        self.windows.append(Window(self.fd, size, self._size))
        self._size += size
        return self.windows[-1]

    def lend(self, size: int) -> Any:
        """A buffer of undefined bytes, whose window is used again when nothing refers to the buffer."""
        room = max(PAGE_BYTES, 1 << (size - 1).bit_length())
        free = self._free.setdefault(room, [])
        window = free.pop() if free else self.grow(room)
        self._lent[window.address] = window
        buffer = (C.c_char * size).from_address(window.address)
        weakref.finalize(buffer, free.append, window).atexit = False
        return buffer

    def find(self, address: int) -> Optional[int]:
        """The place in the file of a buffer of lend(), or None for any other address."""
        return self._lent[address].place if address in self._lent else None

    def close(self) -> None:
        """Closes all windows and the file."""
        for window in self.windows:
            window.close()
        os.close(self.fd)


def identify(fd: int) -> Tuple[int, int]:
    """The inode and the size of a file."""
    status = os.fstat(fd)
    return status.st_ino, status.st_size
