"""Brings back the open writers of gzip, bz2 and lzma.

These formats allow several streams in one file. Each note ends the present stream, so that no compressor
holds anything that a restore would need.
"""
import contextlib
import inspect
import io
import struct
import weakref
from typing import Any, Dict, Iterator, List

from .. import guard
from .libfiles import library, surviving

CLASSES = {"gzip": "GzipFile", "bz2": "BZ2File", "lzma": "LZMAFile"}
_OPTIONS = ("compresslevel", "format", "check", "preset", "filters")
_GZIP_HEAD = b"\x1f\x8b\x08\0\0\0\0\0\0\xff"
_FINISH = 4  # of zlib
_writers: Any = weakref.WeakKeyDictionary()  # with their classes and options


class _Stream:
    """A compressor that writes nothing before its first data or its end."""

    def __init__(self, compressor: Any, head: bytes) -> None:
        self._compressor, self._head, self.is_begun = compressor, head, False

    def _take_head(self) -> bytes:
        head, self._head, self.is_begun = self._head, b"", True
        return head

    def compress(self, data: Any) -> bytes:
        return self._take_head() + bytes(self._compressor.compress(data))

    def flush(self, *mode: int) -> bytes:
        if not self.is_begun and mode not in ((), (_FINISH,)):
            return b""
        return self._take_head() + bytes(self._compressor.flush(*mode))


def _is_gzip(writer: Any) -> bool:
    return hasattr(writer, "crc")


def _field(writer: Any) -> str:
    return "compress" if _is_gzip(writer) else "_compressor"


def _file(writer: Any) -> Any:
    return writer.fileobj if _is_gzip(writer) else writer._fp


def hook(module: Any) -> None:
    kind = getattr(module, CLASSES[module.__name__])
    names = list(inspect.signature(kind.__init__).parameters)[1:]

    def begin(plain: Any, writer: Any, /, *arguments: Any, **options: Any) -> None:
        plain(writer, *arguments, **options)
        if writer.writable() and isinstance(_file(writer), (io.BufferedWriter, io.BufferedRandom, io.FileIO)):
            given: Dict[str, Any] = {**dict(zip(names, arguments)), **options}
            _writers[writer] = kind, {name: given[name] for name in _OPTIONS if name in given}
            _vouch(writer)

    guard.FILES.replace(kind, "__init__", begin)


def _vouch(writer: Any) -> None:
    library.onward_files_vouch(writer.fileno())


def _list_open() -> List[Any]:
    found = [each for each in list(_writers) if not each.closed and not _file(each).closed]
    for writer in found:
        if _is_gzip(writer) and hasattr(writer, "_buffer"):
            writer._buffer.flush()
    return found


def _renew(writer: Any) -> None:
    kind, options = _writers[writer]
    other = kind(mode="wb", **{"fileobj" if _is_gzip(writer) else "filename": io.BytesIO()}, **options)
    setattr(writer, _field(writer), _Stream(getattr(other, _field(other)), _GZIP_HEAD * _is_gzip(writer)))
    vars(other).update(fileobj=None, _fp=None, _mode=0)  # It counts as closed, and ends no stream.
    if _is_gzip(writer):
        writer.crc = writer.size = 0


def complete() -> None:
    for writer in _list_open():
        compressor, file = getattr(writer, _field(writer)), _file(writer)
        with surviving(str(file.name)):
            if getattr(compressor, "is_begun", True):
                file.write(compressor.flush())
                file.write(struct.pack("<II", writer.crc, writer.size % 2**32) if _is_gzip(writer) else b"")
                file.flush()
                _renew(writer)
            _vouch(writer)


@contextlib.contextmanager
def renewed() -> Iterator[None]:
    """The descriptors move to the real files within this block."""
    complete()
    yield
    complete()
