"""cached_mount.py SOURCE TARGET [bucket]: shows SOURCE at TARGET with the caches of one NFS client.

A missing name stays missing for 30 s, unless this host opens or changes its directory. Attributes, and so the
size of an open file, are 3 s old at most, and fresh after an open. Every call hangs while the host's cable is
out. Locks stay on the host, as with the option nolock, and there are no hard links. While
SOURCE/evicting.HOST exists, this host's calls for a lease hang, as Lustre holds them until it has evicted a
dead client. A bucket writes only new files.
"""
import errno
import fcntl
import os
import socket
import struct
import sys
import time

import fusepy

NAMES_S, ATTRIBUTES_S = 30, 3
SIOCGIFFLAGS, IFF_RUNNING = 0x8913, 0x40
FIELDS = "st_mode st_ino st_nlink st_uid st_gid st_size st_atime st_mtime st_ctime".split()
CHANGES = {"create", "mkdir", "rmdir", "unlink", "rename", "symlink"}


class Client(fusepy.Operations):
    def __init__(self, source):
        self.source, self.missing, self.attributes = source, {}, {}
        self.socket = socket.socket(type=socket.SOCK_DGRAM)

    def has_cable(self):
        answer = fcntl.ioctl(self.socket, SIOCGIFFLAGS, struct.pack("40s", b"eth0"))
        return struct.unpack_from("H", answer, 16)[0] & IFF_RUNNING

    def __call__(self, call, path, *rest):
        evicting = f"{self.source}/evicting.{socket.gethostname()}"
        while not self.has_cable() or "/lease/" in (path or "") and os.path.exists(evicting):
            time.sleep(0.1)
        paths = [os.path.normpath(self.source + (path or "/"))]
        if call == "rename":
            paths, rest = paths + [self.source + rest[0]], ()
        for each in paths if call not in ("getattr", "read", "access") else ():
            self.attributes.pop(each, None)
            self.missing.pop(os.path.dirname(each) if call in CHANGES else each, None)
        if call not in ("open", "create"):
            rest = [getattr(each, "fh", each) for each in rest]
        return super().__call__(call, *paths, *rest)

    def getattr(self, path, fd=None):
        now, missing = time.monotonic(), self.missing.setdefault(os.path.dirname(path), {})
        if fd is None and missing.get(path, 0) > now:
            raise fusepy.FuseOSError(errno.ENOENT)
        try:
            if (known := self.attributes.get(path, (0,)))[0] < now:
                status = os.lstat(path) if fd is None else os.fstat(fd)
                known = self.attributes[path] = now + ATTRIBUTES_S, status
        except FileNotFoundError:
            missing[path] = now + NAMES_S
            raise
        return {field: getattr(known[1], field) for field in FIELDS}

    def open(self, path, file, mode=0):
        if sys.argv[3:] == ["bucket"] and file.flags & os.O_ACCMODE and not file.flags & os.O_CREAT:
            raise fusepy.FuseOSError(errno.EPERM)
        file.fh = os.open(path, file.flags & ~os.O_DIRECT, mode)
        file.direct_io = ".h5" not in path  # Checkpoints are mapped, and never change.
        self.getattr(path, file.fh)

    def create(self, path, mode, file):
        self.open(path, file, mode)

    def read(self, path, size, offset, fd):
        return os.pread(fd, max(0, min(size, self.getattr(path, fd)["st_size"] - offset)), offset)

    def write(self, path, data, offset, fd):
        return os.pwrite(fd, data, offset)

    def truncate(self, path, size, fd=None):
        os.truncate(path if fd is None else fd, size)

    def release(self, path, fd):
        os.close(fd)

    def readdir(self, path, fd):
        return [".", "..", *os.listdir(path)]

    def link(self, new, old):
        raise fusepy.FuseOSError(errno.EPERM)

    def statfs(self, path):
        status = os.statvfs(path)
        return {field: getattr(status, field) for field in ("f_bsize", "f_frsize", "f_blocks", "f_bavail")}

    mkdir, rmdir, unlink, rename = os.mkdir, os.rmdir, os.unlink, os.rename
    chmod, utimens = os.chmod, os.utime


# onward knows that the locks of this subtype stay on their host.
fusepy.FUSE(Client(sys.argv[1]), sys.argv[2], use_ino=True, raw_fi=True, subtype="sshfs", attr_timeout=0,
            entry_timeout=0)
