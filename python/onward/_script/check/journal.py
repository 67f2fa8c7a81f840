"""Keeps the fingerprints of a rank's steps in the run directory, which outlives the host.

A *history* is a series of steps that follow from each other. The start that began it gives it its number.
A restore goes on with the history of its copy for as long as the repeated steps have the same bits. Records
of another history are not compared: the restored state never led to them.
"""
import os
import struct
from typing import Optional

from .fingerprints import Fingerprint

_RECORD, _EARLIER_RECORD = struct.Struct("<qddIIqqIii?3x"), struct.Struct("<qddIIqq")
_RING_STEPS = 1 << 17


def _read(descriptor: int, record: struct.Struct, step: int) -> Optional[Fingerprint]:
    data = os.pread(descriptor, record.size, step % _RING_STEPS * record.size)
    found = Fingerprint(*record.unpack(data)) if len(data) == record.size else None
    return found if found and found.step == step else None


class Journal:
    """A ring of records. An earlier release has written the one at `earlier_path`, with history 0."""

    def __init__(self, path: str, earlier_path: str) -> None:
        self._descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o666)
        self._earlier = os.open(earlier_path, os.O_RDONLY) if os.path.exists(earlier_path) else None

    def read(self, step: int) -> Optional[Fingerprint]:
        found = _read(self._descriptor, _RECORD, step)
        return found if found or self._earlier is None else _read(self._earlier, _EARLIER_RECORD, step)

    def write(self, fingerprint: Fingerprint) -> None:
        try:
            os.pwrite(
                self._descriptor, _RECORD.pack(*fingerprint), fingerprint.step % _RING_STEPS * _RECORD.size
            )
        except OSError:  # A full disk only leaves fewer steps to compare.
            pass
