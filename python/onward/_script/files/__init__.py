"""Lets the script's files follow its state, by libonward-files (doc/developers/files.md).

That library sees bytes. The modules of this folder add what only Python's objects know.
"""
import _imp
import builtins
import contextlib
import ctypes
import functools
import glob
import io
import json
import os
import sys
import weakref
from typing import Any, Dict, List, Optional, Sequence, Set, Tuple

from ..._runtime import first_versions
from .. import guard
from ..unbound import Unbound
from . import compressed, foreign, hdf5, libfiles, mapped, sqlite, temporary
from .libfiles import check, fetch, library, place_of

suspended, warnings = libfiles.suspended, libfiles.warnings
_GO_BACK, _HIDE_PREPARED, _FIRST_VERSIONS = 1, 2, 4
_OWN_PART = b"\0" * 64 + b"of the script:"  # of a record. The library takes the zeros for a torn entry.
_Waypoint = ctypes.c_int64 * 4  # struct onward_files_waypoint
_buffered: Any = weakref.WeakSet()
_plain_loaders = vars(ctypes)["_dlopen"], _imp.create_dynamic


def watch(holder: Any) -> None:
    """Calls holder.flush() before each copy, for as long as the holder lives."""
    _buffered.add(holder)


def _open_watched(plain: Any, *arguments: Any, **options: Any) -> Any:
    file = plain(*arguments, **options)
    with guard.FILES:
        if file.writable():
            watch(file)
    return file


def _hook_safetensors(module: Any) -> None:
    """safetensors renames its file by a system call of its own, which the library would not see."""
    plain = module.serialize_file

    @functools.wraps(plain)
    def serialize_file(data: Any, filename: Any, *arguments: Any, **options: Any) -> Any:
        unfinished = f"{os.fspath(filename)}.{os.urandom(4).hex()}"
        file = open(unfinished, "xb")
        real = place_of(file.fileno())  # A repeated setup writes elsewhere.
        try:
            with suspended():
                file.close()  # If the library saw this, it would take the later bytes for somebody else's.
                plain(data, real, *arguments, **options)
            os.replace(unfinished, filename)
        except BaseException:
            os.remove(unfinished)
            raise

    module.serialize_file = serialize_file


def _hook_compressor(module: Any) -> None:
    compressed.hook(module)
    module.open = functools.update_wrapper(functools.partial(_open_watched, module.open), module.open)


def watch_writers() -> None:
    """Call this before any library is imported."""
    after_import = guard.FILES.after_import
    for name in ("safetensors.torch", "safetensors.numpy"):
        after_import(name, _hook_safetensors)
    for name in compressed.CLASSES:
        after_import(name, _hook_compressor)
    after_import("h5py", hdf5.hook)
    after_import("mmap", mapped.hook)
    after_import("sqlite3", sqlite.hook)
    after_import("tempfile", temporary.hook)
    watched = functools.update_wrapper(Unbound(_open_watched, io.open), io.open)
    vars(builtins)["open"] = vars(io)["open"] = watched


@guard.FILES.guarded
def _find_library(path: Any) -> Any:
    """The dynamic linker opens files past the wrappers. So it would miss a first version, and a file in the
    scratch tree."""
    if isinstance(path, str) and "/" in path \
            and library.onward_files_follows(os.fsencode(os.path.abspath(path))):
        with contextlib.suppress(OSError), first_versions.ReadingCode(), open(path, "rb") as file:
            with suspended():
                is_same = os.path.exists(path) and os.path.samefile(path, file.fileno())
            return path if is_same else place_of(file.fileno())
    return path


def _create_dynamic(spec: Any, *rest: Any) -> Any:
    spec.origin = _find_library(spec.origin) or spec.origin
    return _plain_loaders[1](spec, *rest)


def _load_libraries_by_wrappers() -> None:
    vars(ctypes)["_dlopen"] = lambda path, *rest: _plain_loaders[0](_find_library(path) or path, *rest)
    vars(sys.modules["_imp"])["create_dynamic"] = _create_dynamic


def flush() -> None:
    for holder in list(_buffered):
        with contextlib.suppress(ValueError, RuntimeError, BrokenPipeError):  # It is closed.
            holder.flush()


def list_foreign() -> Dict[str, int]:
    """Returns the size of each file that compiled code keeps open, and that no module here puts back."""
    databases = tuple(sqlite.paths)
    return {path: size for path, size in foreign.list_sizes(list(_buffered)).items()
            if not path.startswith(databases)}


def list_open() -> Set[str]:
    """Returns the paths of the files that Python has open for writing."""
    found = set()
    for holder in list(_buffered):
        with contextlib.suppress(AttributeError, ValueError, OSError):
            found.add(libfiles.path_of(holder.fileno()))
    return found


def use_keeper(address: str) -> None:
    library.onward_files_use_keeper(address.encode())


def begin(run: str, rank: int, ranks: int, start: int, record: Optional[bytes], *, seed: int = 0,
          name: str = "", candidate: str = "", goes_back: bool = False, is_careful: bool = False) -> None:
    """Without a record the files stay as they are, unless `goes_back` asks for the task's beginning.

    `seed` is the same in each start. If `is_careful`, a repeated setup prepares its data again. `name` stands
    for the rank in the names of files. `candidate` is the label of a process that may become a rank.
    """
    of_library, _, own = (record or b"").partition(_OWN_PART)
    noted = json.loads(own or "{}")
    name = name or str(rank)
    check(library.onward_files_label_candidate(candidate.encode()))
    sqlite.begin(run, name, start, noted.get("sqlite"), record is not None, goes_back)
    check(library.onward_files_begin_script(
        os.fsencode(run), rank, max(ranks, rank + 1), ctypes.c_int64(start), record and of_library,
        ctypes.c_size_t(len(of_library)),
        goes_back * _GO_BACK | is_careful * _HIDE_PREPARED | _FIRST_VERSIONS))
    hdf5.mark_closed(noted.get("hdf5", ()))
    temporary.begin(f"{seed} {name}", noted.get("temporary"))
    _load_libraries_by_wrappers()


def _list_candidates(run: str, start: int) -> List[Tuple[str, List[str]]]:
    """Returns each journal of a candidate, with the names of its process and of that one's parents."""
    paths = glob.glob(os.path.join(glob.escape(run), "files", str(start), "candidate.*"))
    return [(path, os.path.basename(path).split(".")[1].split("+")) for path in paths]


def become_rank(run: str, start: int, label: str, rank: int, ranks: int) -> None:
    """Makes the journals of this candidate and of its children count. A child that is a rank itself takes
    its own journals back."""
    name = label.rpartition("+")[2]
    check(library.onward_files_become_rank(rank, ranks))
    with suspended():
        folder = os.path.join(run, "files", str(start))
        taken = glob.glob(os.path.join(glob.escape(folder), f"journal.*.candidate.*{name}.*"))
        for path in [path for path, names in _list_candidates(run, start) if name in names] + taken:
            own = "candidate." + os.path.basename(path).partition("candidate.")[2]
            with contextlib.suppress(FileNotFoundError):  # The parent or the child has been quicker.
                os.rename(path, os.path.join(folder, f"journal.{rank}.{own}"))


def forget_candidate(run: str, start: int, label: str) -> None:
    """The process was no rank, so nothing that it has done is ever undone."""
    with suspended(), contextlib.suppress(OSError):
        blobs = glob.glob(os.path.join(glob.escape(run), "files", "kept", f"*.{label}.*"))
        for path in [path for path, names in _list_candidates(run, start) if names == [label]] + blobs:
            os.remove(path)


def has_prepared() -> bool:
    return bool(library.onward_files_has_prepared())


def end_setup() -> None:
    flush()
    check(library.onward_files_end_setup())
    sqlite.end_setup()
    temporary.end_setup()


def pass_waypoint(number: int) -> Dict[str, Any]:
    """A restoring start may run the script again from here. All ranks give the same positive number."""
    waypoint = _Waypoint(number)
    check(library.onward_files_pass_waypoint(waypoint))
    return {"files": list(waypoint), "sqlite": sqlite.note()}


def drop_waypoints(needed: Sequence[Dict[str, Any]]) -> None:
    """No later note needs a waypoint that the script has passed after these."""
    last = max((each["files"] for each in needed), key=lambda each: (each[1], each[3]), default=())
    check(library.onward_files_drop_waypoints(_Waypoint(*last)))


def repeat_waypoint(waypoint: Optional[Dict[str, Any]]) -> None:
    """Shows the files as they were at that waypoint. None shows those of the restored step again."""
    check(library.onward_files_repeat_waypoint(ctypes.c_int64(waypoint["files"][0] if waypoint else 0)))
    if waypoint:
        sqlite.repeat_waypoint(waypoint["files"][0], waypoint["sqlite"])


def arrive() -> None:
    flush()
    with compressed.renewed(), hdf5.reopened():
        check(library.onward_files_arrive())
    mapped.arrive()
    sqlite.arrive()


def note(step: int, waypoints: Sequence[Dict[str, Any]] = ()) -> bytes:
    """`waypoints` lie on the way back to this step."""
    for each in waypoints:
        check(library.onward_files_keep_waypoint(_Waypoint(*each["files"])))
    flush()
    compressed.complete()
    own = {"hdf5": hdf5.complete(), "sqlite": sqlite.note(), "temporary": temporary.note()}
    return fetch(library.onward_files_note, ctypes.c_int64(step)) + _OWN_PART + json.dumps(own).encode()


def fail_restore() -> None:
    library.onward_files_fail_restore()


def end() -> None:
    with contextlib.suppress(OSError):  # A full disk is the script's to find.
        flush()
    library.onward_files_end()


def detach() -> None:
    """From now on no write of this rank reaches the user's files. The rank still sees its own writes."""
    flush()
    hdf5.mark_closed(hdf5.complete())
    sqlite.detach()
    check(library.onward_files_detach())


def written() -> Dict[str, int]:
    """Returns the files that this rank has changed since the last call, and where their new bytes begin.

    Databases are left out, and so are open HDF5 and compressed files: their bytes depend on the copies.
    """
    flush()
    pairs = (each.split(b" ", 1) for each in fetch(library.onward_files_written).split(b"\0")[:-1])
    return {os.fsdecode(path): int(offset) for offset, path in pairs
            if os.fsdecode(path) not in sqlite.paths}
