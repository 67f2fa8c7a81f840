"""How a copy holds the objects that stand for open files.

The bytes of a file with a name are in no copy: they follow the state (_script/files), and that room also
moves the objects of a repeated setup to the real files. So a state only says how to open the file again, and
where the object stands in it. The state of a closed object is None.
"""
import contextlib
import importlib
import io
import os
import stat
import weakref
from typing import Any, Dict, Optional, Tuple

from .rows import Calls

_MOST_COPIED = 64 << 20  # bytes of a file or mapping that has no name
_COMPRESSORS = ("gzip", "bz2", "lzma")


def _module(name: str) -> Any:
    return importlib.import_module(name)


def _is_compressed(file: Any) -> bool:
    return any(each.__module__ in _COMPRESSORS for each in type(file).__mro__)


def _tell(file: Any) -> Optional[int]:
    """A file that is read by next() cannot tell its position, and counts as an iterator."""
    try:
        return int(file.tell())
    except OSError:
        return None


def _read_nameless(file: Any) -> Optional[bytes]:
    """Returns the bytes of a file such as tempfile.TemporaryFile makes."""
    with contextlib.suppress(OSError):
        status = os.fstat(file.fileno())
        if stat.S_ISREG(status.st_mode) and status.st_nlink == 0 and file.readable() and file.writable():
            file.flush()
            return os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0)
    return None


def _name_file(file: Any) -> Any:
    """Returns the path, the compressed file below a text, or None."""
    if isinstance(file, io.TextIOWrapper) and _is_compressed(file.buffer):
        return file.buffer
    name = getattr(file, "name", None)
    return os.fsdecode(name) if isinstance(name, (str, bytes, os.PathLike)) else None


def _list_below(file: Any) -> Tuple[Any]:
    """A second compressor over the same file would end its stream in the middle of the first one's data."""
    if _is_compressed(file):
        return getattr(file, "fileobj", None) or getattr(file, "_fp", None),
    return file.buffer if isinstance(file, io.TextIOWrapper) else None,


def _get_file(file: Any) -> Any:
    with contextlib.suppress(ValueError):  # A detached wrapper cannot even say that it is closed.
        if not file.closed:
            name = _name_file(file)
            data = None if name else _read_nameless(file)
            if file.writable() and _is_compressed(name):
                file.flush()
            position = _tell(file) if data is not None or name and not file.writable() else None
            return name, getattr(file, "mode", "r"), getattr(file, "encoding", None), position, data
    return None


def _put_file(file: Any, state: Any) -> None:
    if not state or file.closed:
        return
    if len(state) > 4 and state[4] is not None:
        file.seek(0)
        file.truncate()
        os.pwrite(file.fileno(), state[4], 0)
    if state[3] is not None:
        file.seek(state[3])


def _fits_file(file: Any, state: Any) -> bool:
    return not state or state[0] is None or (_name_file(file), getattr(file, "mode", "r")) == tuple(state[:2])


def _open_again(name: str, mode: str, encoding: Optional[str]) -> Any:
    """Opens a file without emptying it. A file that was opened with "w" may still seek back and write."""
    if "w" not in mode and "x" not in mode:
        return open(name, mode, encoding=encoding)
    file = open(name, mode.replace("x", "w"), encoding=encoding,
                opener=lambda path, flags: os.open(path, flags & ~os.O_TRUNC, 0o666))
    file.seek(0, os.SEEK_END)
    return file


def _make_file(kind: Any, state: Any) -> Any:
    if not state:
        closed = open(os.devnull, "r" if kind is io.TextIOWrapper else "rb")
        closed.close()
        return closed
    name, mode, encoding = state[:3]
    if _is_compressed(name):
        return io.TextIOWrapper(name, encoding)
    if name is None and state[4] is None:
        raise LookupError("a pipe or an inherited descriptor")
    return _open_again(name, mode, encoding) if name else _module("tempfile").TemporaryFile(
        "w+" if encoding else "w+b", encoding=encoding)


def _get_compressed(file: Any) -> Any:
    if file.closed:
        return None
    below, = _list_below(file)
    return below, file.writable(), file.tell(), getattr(file, "myfileobj", None) is below or getattr(
        file, "_closefp", False)


def _put_compressed(file: Any, state: Any) -> None:
    if state and not file.closed and state[1]:
        setattr(file, "offset" if hasattr(file, "offset") else "_pos", state[2])
    elif state and not file.closed:
        file.seek(0)  # The restore has moved the file below.
        getattr(file._buffer.raw, "_rewind")()
        file._buffer = io.BufferedReader(file._buffer.detach())
        file.seek(state[2])


def _make_compressed(kind: Any, state: Any) -> Any:
    below, writes, _, owns = state or (io.BytesIO(), False, 0, False)
    is_gzip = hasattr(kind, "myfileobj")
    file = kind(mode="ab" if writes else "rb", **{"fileobj" if is_gzip else "filename": below})
    vars(file).update({"myfileobj": below if owns else None} if is_gzip else {"_closefp": owns})
    if not state:
        file.close()
    return file


def _fits_compressed(file: Any, state: Any) -> bool:
    return not state or _get_compressed(file)[0] is state[0]


# ---- mappings

def _get_mapping(mapping: Any) -> Any:
    if mapping.closed:
        return None
    origin = getattr(mapping, "onward_origin", None)
    is_in_file = origin and origin[2] != _module("mmap").ACCESS_COPY and not origin[0].startswith("/dev/")
    with memoryview(mapping) as view:
        data = None if is_in_file or view.readonly or len(mapping) > _MOST_COPIED else bytearray(view)
    return origin, len(mapping), mapping.tell(), data


def is_too_large(mapping: Any) -> bool:
    """Whether only memory has its bytes, and a copy leaves them out."""
    if mapping.closed or len(mapping) <= _MOST_COPIED:
        return False
    origin = getattr(mapping, "onward_origin", None)
    with memoryview(mapping) as view:
        return not view.readonly and (
            not origin or origin[2] == _module("mmap").ACCESS_COPY or origin[0].startswith("/dev/"))


def _put_mapping(mapping: Any, state: Any) -> None:
    if state and not mapping.closed:
        if len(mapping) != state[1]:
            mapping.resize(state[1])
        if state[3] is not None:
            mapping[:] = state[3]
        mapping.seek(state[2])


def _make_mapping(_: Any, state: Any) -> Any:
    mmap = _module("mmap")
    if not state or not state[0]:
        mapping = mmap.mmap(-1, state[1] if state else 1)
        return mapping if state else mapping.close() or mapping
    path, offset, access = state[0]
    with open(path, "r+b" if access == mmap.ACCESS_WRITE else "rb") as file:
        return mmap.mmap(file.fileno(), state[1], access=access, offset=offset)


def _fits_mapping(mapping: Any, state: Any) -> bool:
    """A segment of shared memory may have another name in each start."""
    origin = getattr(mapping, "onward_origin", None)
    return not state or len(mapping) == state[1] and (origin == state[0] or all(
        each and each[0].startswith("/dev/shm/psm_") for each in (origin, state[0])))


def _locate_array(array: Any) -> Any:
    """Returns the mapping, and the array's form in it. A sum of such arrays has no mapping."""
    numpy, mapping = _module("numpy"), getattr(array, "_mmap", None)
    if mapping is None or mapping.closed:
        return None
    offset = array.ctypes.data - numpy.frombuffer(mapping, "u1").ctypes.data
    return mapping, array.shape, numpy.lib.format.dtype_to_descr(array.dtype), offset, array.strides


def _get_array(array: Any) -> Any:
    if getattr(array, "_mmap", None) is None:
        return None, _module("numpy").array(array)
    return _locate_array(array), (array.filename and os.fspath(array.filename), array.offset, array.mode)


def _put_array(array: Any, state: Any) -> None:
    if not state[0] and getattr(array, "_mmap", None) is None:
        array[...] = state[1]


def _make_array(kind: Any, state: Any) -> Any:
    numpy = _module("numpy")
    if not state[0]:
        return numpy.array(state[1]).view(kind)
    mapping, shape, dtype, offset, strides = state[0]
    dtype = numpy.lib.format.descr_to_dtype(dtype)
    array = numpy.ndarray.__new__(kind, shape, dtype, mapping, offset, strides)
    array._mmap, (array.filename, array.offset, array.mode) = mapping, state[1]
    return array


# ---- h5py

def _get_hdf5(each: Any) -> Any:
    h5py = _module("h5py")
    if not each._id:
        return None
    file = h5py.File(h5py.h5i.get_file_id(each._id))
    return file.filename, file.mode, os.fsdecode(h5py.h5i.get_name(each._id) or b"")


def _put_hdf5(each: Any, state: Any) -> None:
    if not state and isinstance(each, _module("h5py").File):
        each.close()


def _make_hdf5(kind: Any, state: Any) -> Any:
    """Objects of one file share its identifier, since closing the file has to close them all."""
    h5py = _module("h5py")
    if not state:
        closed = kind.__new__(kind)
        closed._id = h5py.File(io.BytesIO(), "w").id
        closed._id.close()
        return closed
    known = [each for each in map(h5py.File, h5py.h5f.get_obj_ids(types=h5py.h5f.OBJ_FILE))
             if (each.filename, each.mode) == tuple(state[:2])]
    file = known[0] if known else h5py.File(*state[:2])
    if issubclass(kind, h5py.File):
        return file
    return file[state[2]].attrs if issubclass(kind, h5py.AttributeManager) else file[state[2]]


# ---- SQLite

def _link(connection: Any) -> Any:
    """_script/files/sqlite.py gives one to each connection of a file."""
    return getattr(connection, "onward_link", None)


def _get_connection(connection: Any) -> Any:
    sqlite3, link = _module("sqlite3"), _link(connection)
    with contextlib.suppress(sqlite3.ProgrammingError):  # It is closed, or another thread's.
        data = None
        if not link and not sqlite3.Cursor(connection).execute("PRAGMA database_list").fetchall()[0][2]:
            has_pages = sqlite3.Cursor(connection).execute("PRAGMA page_count").fetchall()[0][0]
            data = bytearray(connection.serialize()) if has_pages and hasattr(connection, "serialize") \
                else "\n".join(connection.iterdump())
        rows = "Row" if connection.row_factory is sqlite3.Row else connection.row_factory
        return link and link.path, link and link.options, connection.isolation_level, rows, \
            connection.in_transaction, data
    return None


def _put_connection(connection: Any, state: Any) -> None:
    sqlite3, link = _module("sqlite3"), _link(connection)
    if not state or link and not link.is_own:
        return
    _, _, level, rows, is_in_transaction, data = state
    with contextlib.suppress(sqlite3.ProgrammingError):
        if data is not None:
            connection.rollback()
            with contextlib.closing(sqlite3.Connection(":memory:")) as source:
                (source.executescript if isinstance(data, str) else source.deserialize)(data)
                source.backup(connection)
        if connection.isolation_level != level:
            connection.isolation_level = level
        connection.row_factory = sqlite3.Row if rows == "Row" else rows
        if is_in_transaction and not connection.in_transaction:
            connection.execute("BEGIN")


def _make_connection(_: Any, state: Any) -> Any:
    connection = _module("sqlite3").connect(state and state[0] or ":memory:", **(state and state[1] or {}))
    return connection if state else connection.close() or connection


def _fits_connection(connection: Any, state: Any) -> bool:
    now = _get_connection(connection)
    return bool(now and state and now[0] == state[0])


def _get_cursor(cursor: Any) -> Tuple[Any, Any]:
    place = getattr(cursor, "onward_place", None)
    return cursor.connection, place and tuple(place)


def _put_cursor(cursor: Any, state: Any) -> None:
    with contextlib.suppress(_module("sqlite3").Error):
        if state[1] and state[1] != _get_cursor(cursor)[1]:
            cursor.execute(*state[1][:2])
            for _ in range(state[1][2]):
                cursor.fetchone()


def _make_cursor(_: Any, state: Any) -> Any:
    with contextlib.suppress(_module("sqlite3").ProgrammingError):
        return state[0].cursor()
    return _module("sqlite3").Connection(":memory:").cursor()  # Its connection is closed.


# ---- tempfile

def _get_folder(folder: Any) -> Any:
    return folder.name, folder._finalizer.alive and getattr(folder, "_delete", True)


def _make_folder(kind: Any, state: Any) -> Any:
    folder = kind.__new__(kind)
    folder.name, folder._ignore_cleanup_errors, folder._delete = state[0], False, True
    folder._finalizer = weakref.finalize(folder, _module("shutil").rmtree, state[0], True)
    if not state[1]:
        folder._finalizer.detach()
    return folder


def _get_temporary(wrapper: Any) -> Any:
    return wrapper.name, wrapper._closer.delete, None if wrapper.file.closed else (
        wrapper.file.mode, getattr(wrapper.file, "encoding", None))


def _make_temporary(kind: Any, state: Any) -> Any:
    name, deletes, opened = state
    if not opened:
        return kind(_make_file(io.FileIO, None), name, False)
    file = open(name, opened[0], encoding=opened[1],
                opener=lambda path, _: os.open(path, os.O_RDWR | os.O_CREAT))
    file.seek(0, os.SEEK_END)
    return kind(file, name, deletes)


def _leave(*_: Any) -> None:
    pass


ROWS: Dict[Any, Calls] = {
    **dict.fromkeys((io.TextIOWrapper, io.BufferedReader, io.BufferedWriter, io.BufferedRandom, io.FileIO),
                    Calls(_get_file, _put_file, _make_file, _fits_file, _list_below)),
    **dict.fromkeys(("gzip.GzipFile", "bz2.BZ2File", "lzma.LZMAFile"),
                    Calls(_get_compressed, _put_compressed, _make_compressed, _fits_compressed, _list_below)),
    "mmap.mmap": Calls(_get_mapping, _put_mapping, _make_mapping, _fits_mapping),
    "numpy.memmap": Calls(_get_array, _put_array, _make_array,
                          lambda array, state: bool(state[0]) and _locate_array(array) == state[0]),
    **dict.fromkeys(("h5py.HLObject", "h5py.AttributeManager"),
                    Calls(_get_hdf5, _put_hdf5, _make_hdf5, lambda each, state: _get_hdf5(each) == state)),
    "sqlite3.Connection": Calls(_get_connection, _put_connection, _make_connection, _fits_connection),
    "sqlite3.Cursor": Calls(_get_cursor, _put_cursor, _make_cursor,
                            lambda cursor, state: cursor.connection is state[0]),
    "tempfile.TemporaryDirectory": Calls(_get_folder, _leave, _make_folder,
                                         lambda folder, state: folder.name == state[0]),
    "tempfile._TemporaryFileWrapper": Calls(_get_temporary, _leave, _make_temporary,
                                            lambda wrapper, state: wrapper.name == state[0]),
}
