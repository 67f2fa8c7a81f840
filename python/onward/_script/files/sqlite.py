"""Brings back the script's SQLite databases, row by row, since other tasks may share them.

Each changed row goes to a log (sqlite_log.py), and a restore undoes the rows after its note. On the way back
and after a stop, a connection works on a *copy* of its database. The databases of trackers, and those
that a library keeps in a cache, are not followed: they get a copy only after a stop.
"""
import contextlib
import functools
import hashlib
import os
import re
import sys
import threading
import urllib.parse
import weakref
from typing import Any, Callable, Dict, Iterator, List, Optional, Set

from ..._variables.ownership import is_own_file
from .. import guard
from . import sqlite_changes, sqlite_log
from .libfiles import doubt, library, path_of, surviving, suspended
from .sqlite_changes import Change, run

_CARRIERS = ("sqlite3", "sqlalchemy", "sqlmodel", "pandas", "peewee", "dataset", "sqlite_utils", "contextlib")
# These cannot take a value back (trackers.py), or write from threads and processes of their own.
_TRACKERS = ("mlflow", "wandb", "aim", "swanlab", "trackio", "clearml", "comet_ml", "neptune", "coverage",
             "IPython", "filelock")
_SETTERS = ("create_function", "create_aggregate", "create_collation", "create_window_function",
            "set_authorizer", "set_progress_handler", "set_trace_callback", "enable_load_extension",
            "load_extension")
_ATTRIBUTES = ("row_factory", "text_factory", "isolation_level")
_VERB = re.compile(r"(?:\s|--[^\n]*|/\*.*?\*/)*(\w*)", re.S)
_WRITES = re.compile(r"\b(insert|update|delete|replace)\b|(journal_mode|user_version)\s*[=(]", re.I)
_UNFOLLOWED = re.compile(r"\s*(attach|alter|create\s+(virtual|temp))", re.I)


class _Task:
    log: Any = None
    folder = ""  # of the copies
    phase = "real"  # or "setup" and "way" of a restoring start, or "witness"
    has_setup_ended = False
    waypoint = 0  # that the way repeats, with copies of its own
    waypoint_note: Dict[str, Any] = {}
    rewound: Set[str] = set()  # the databases from which this rank has taken its rows since that waypoint
    owed: Dict[str, List[Change]] = {}  # of the transactions that were open at the restored note
    begun: Dict[str, int] = {}  # the offset in the log of each transaction that is still owed


_links: Any = weakref.WeakSet()
paths: Dict[str, bool] = {}  # of all databases that the script has opened, and whether each is followed


class _Link:
    """Keeps one connection on the right file, and logs its changes."""

    def __init__(self, connection: Any, path: str, is_own: bool, open_at: Callable[[Any, str], None]) -> None:
        self._connection, self._open_at = weakref.ref(connection), open_at
        self.path, self.is_own = path, is_own
        self.options: Dict[str, Any] = {}  # of sqlite3.connect, for _variables/open_files.py
        self.settings: List[Callable[[Any], Any]] = []  # to repeat on another file
        self.begun: Optional[int] = None  # the offset in the log of the open transaction
        self.place, self.thread, self.is_closed = "", threading.get_ident(), False
        self._triggers: Any = None
        self._versions: Any = None

    def is_in_transaction(self) -> bool:
        connection = self._connection()
        return bool(connection and not self.is_closed and connection.in_transaction)

    def find_place(self, writes: bool) -> str:
        if _Task.phase == "real" or not (self.is_own or _Task.phase == "witness"):
            return self.path
        copy = _name_copy(self.path)
        later = _take_later_changes(self.path)
        if not os.path.exists(copy) and not (writes or later):
            return self.path
        if not os.path.exists(copy):
            _make_copy(self.path, copy, self._release())
        if later:
            with suspended(), sqlite_log.connect(copy) as connection:
                sqlite_changes.undo(connection, later, lambda _: None)
        return copy

    def _release(self) -> List[Change]:
        """Ends the open transaction, and returns what it has changed in the real file."""
        is_open = bool(self.place) and self.is_in_transaction()
        changes = _Task.log.since(self.path, _Task.log.start, self.begun) \
            if is_open and self.begun is not None else []
        if is_open:
            sys.modules["sqlite3"].Connection.rollback(self._connection())
        self.begun = None
        return list(changes)

    def move(self, writes: bool) -> None:
        connection: Any = self._connection()
        was_open, place = bool(self.place) and self.is_in_transaction(), self.find_place(writes)
        if place != self.place:
            kept = {name: getattr(connection, name) for name in _ATTRIBUTES if self.place}
            self._release()
            fields = dict(vars(connection))  # A second __init__ clears them.
            with suspended():
                self._open_at(connection, place)
            vars(connection).update(fields)
            self.place, self._triggers, self._versions = place, None, None
            for name, value in kept.items():
                setattr(connection, name, value)
            for repeat in self.settings:
                repeat(connection)
            if was_open and _Task.phase != "real" and not connection.in_transaction:
                run(connection, "BEGIN")
        if self.is_own and _Task.phase == "real" and self.path in _Task.owed:
            with surviving(self.path):
                self._pay(connection)

    def _pay(self, connection: Any) -> None:
        self._watch(connection)
        del _Task.begun[self.path]
        if not connection.in_transaction:
            run(connection, "BEGIN")
        for change in _Task.owed.pop(self.path):
            if sqlite_changes.apply(connection, change, is_owed=True) and change[0] == "schema":
                self._take(change)
                self._triggers.renew(connection)

    def _take(self, change: Change) -> None:
        if _Task.phase == "real":
            self.begun = _Task.log.size() if self.begun is None else self.begun
            _Task.log.add(self.path, change)

    def _watch(self, connection: Any) -> None:
        """A read in a transaction could keep it from writing, so the schema is compared outside of one."""
        if connection.in_transaction and self._versions:
            return
        self.begun = self.begun if connection.in_transaction else None
        versions = [run(connection, f"PRAGMA {name}.schema_version") for name in ("main", "temp")]
        if versions != self._versions:
            take = weakref.WeakMethod(self._take)
            self._triggers = self._triggers or sqlite_changes.Triggers(
                connection, lambda change: take()(change))  # type: ignore[misc]
            self._triggers.renew(connection)
            self._versions = [versions[0], run(connection, "PRAGMA temp.schema_version")]

    def end_transaction(self) -> None:
        self.begun = None

    @contextlib.contextmanager
    def _changing_schema(self, connection: Any, sql: str) -> Iterator[None]:
        before, rows = sqlite_changes.read_schema(connection), {}
        sqlite_changes.drop_triggers(connection)
        self._versions = None
        if _VERB.match(sql)[1].lower() == "drop":  # type: ignore[index]
            rows = {name: list(sqlite_changes.read_rows(connection, name, made[1]))
                    for name, made in before.items()
                    if made[0] == "table" and re.search(rf"\b{re.escape(name)}\W*$", sql, re.I)}
        yield
        after = sqlite_changes.read_schema(connection)
        for name in (name for name in reversed(before) if name not in after):
            for row in rows.get(name, ()):
                self._take(["row", name, row, None])
            self._take(["schema", name, before[name], None])
        for name, made in ((name, made) for name, made in after.items() if name not in before):
            self._take(["schema", name, None, made])
            for row in sqlite_changes.read_rows(connection, name, made[1]) if made[0] == "table" else ():
                self._take(["row", name, None, row])

    def prepare(self, sql: str) -> Any:
        """Returns the context in which to execute a statement."""
        connection, verb = self._connection(), _VERB.match(sql)[1].lower()  # type: ignore[index]
        writes = verb not in ("select", "explain", "") and (
            verb not in ("with", "pragma") or bool(_WRITES.search(sql)))
        if self.is_closed:
            return contextlib.nullcontext()
        self.move(writes)
        if verb == "attach" or verb == "pragma" and "=" in sql and "user_version" not in sql.lower():
            self.settings.append(lambda other: run(other, sql) if "?" not in sql else None)
        if not writes or not self.is_own or _Task.phase != "real" or verb == "pragma":
            return contextlib.nullcontext()
        if _UNFOLLOWED.match(sql) and (_Task.has_setup_ended or verb != "alter"):
            doubt(self.path, f"a restart does not put back what depends on \"{sql.strip()[:40]}\"", True)
        if verb == "alter":
            sqlite_changes.drop_triggers(connection)
        else:
            with surviving(self.path):
                self._watch(connection)
        if verb in ("alter", "rollback"):
            self._versions = None
        if verb in ("create", "drop"):
            return self._changing_schema(connection, sql)
        return contextlib.nullcontext()


def _name_copy(path: str) -> str:
    name = hashlib.blake2b(os.fsencode(path), digest_size=8).hexdigest()
    return os.path.join(_Task.folder, f"{name}.{'witness' if _Task.phase == 'witness' else _Task.waypoint}")


def _take_later_changes(path: str) -> List[Change]:
    """Returns this rank's changes since the repeated waypoint, at the first call for a database."""
    if _Task.phase != "way" or not _Task.waypoint or path in _Task.rewound:
        return []
    _Task.rewound.add(path)
    return list(_Task.log.since(path, _Task.waypoint_note["start"], _Task.waypoint_note["offset"]))


def _make_copy(path: str, copy: str, uncommitted: List[Change]) -> None:
    """A repeated setup gets the database as the first one found it. All ranks share the copy."""
    part = f"{copy}.{os.urandom(4).hex()}"
    is_visible = _Task.phase == "way" and _Task.waypoint or os.path.exists(path) and os.path.getsize(path) > 0
    os.makedirs(_Task.folder, exist_ok=True)
    with suspended(), sqlite_log.connect(part) as target:
        if is_visible and os.path.exists(path):
            with sqlite_log.connect(path) as source:
                source.backup(target)
        run(target, "PRAGMA synchronous = OFF")
        if is_visible and _Task.phase == "setup":
            sqlite_changes.undo(target, _Task.log.of_task(path), lambda _: None)
        for change in uncommitted:
            sqlite_changes.apply(target, change)
    with contextlib.suppress(FileExistsError):
        os.link(part, copy)
    os.remove(part)


def _split(script: str) -> Iterator[str]:
    statement = ""
    for piece in script.split(";"):
        statement += piece + ";"
        if sys.modules["sqlite3"].complete_statement(statement):
            yield statement
            statement = ""
    if statement:
        yield statement[:-1]


class _Cursor:
    """`onward_place` has the last query, its values and the fetched rows, for _variables/open_files.py."""
    onward_place: Any = None
    connection: Any

    def _run(self, plain: Any, sql: str, values: Any) -> Any:
        with self.connection.onward_link.prepare(sql):
            return plain(sql, values)

    def execute(self, sql: str, values: Any = (), /) -> Any:
        guard.FILES.around(self._run, super().execute, sql, values)  # type: ignore[misc]
        self.onward_place = [sql, values, 0] if sql.lstrip()[:6].lower() == "select" else None
        return self

    def executemany(self, sql: str, values: Any, /) -> Any:
        self.onward_place = None
        return guard.FILES.around(self._run, super().executemany, sql, values)  # type: ignore[misc]

    def executescript(self, script: str, /) -> Any:
        connection, level = self.connection, self.connection.isolation_level
        if getattr(connection, "autocommit", -1) == -1:
            connection.commit()
        connection.isolation_level = None
        try:
            for statement in _split(script):
                self.execute(statement).fetchall()
        finally:
            if level is not None:
                connection.isolation_level = level
        return self

    def _count(self, rows: Any, count: int) -> Any:
        if self.onward_place:
            self.onward_place[2] += count
        return rows

    def __next__(self) -> Any:
        return self._count(super().__next__(), 1)  # type: ignore[misc]

    def fetchone(self) -> Any:
        return self._count(super().fetchone(), 1)  # type: ignore[misc]

    def fetchmany(self, *arguments: Any, **options: Any) -> Any:
        rows = super().fetchmany(*arguments, **options)  # type: ignore[misc]
        return self._count(rows, len(rows))

    def fetchall(self) -> Any:
        self.onward_place = None
        return super().fetchall()  # type: ignore[misc]


class _Connection:
    onward_link: _Link

    def cursor(self, factory: Any = None) -> Any:
        kind = factory or sys.modules["sqlite3"].Cursor
        return super().cursor(_mix(_Cursor, kind) if isinstance(kind, type) else kind)  # type: ignore[misc]

    def execute(self, *arguments: Any) -> Any:
        return self.cursor().execute(*arguments)

    def executemany(self, *arguments: Any) -> Any:
        return self.cursor().executemany(*arguments)

    def executescript(self, script: str) -> Any:
        return self.cursor().executescript(script)

    def _end(self, name: str, *arguments: Any) -> Any:
        def end(plain: Any) -> Any:
            if not self.onward_link.is_closed:
                self.onward_link.move(self.onward_link.is_in_transaction())
            result = plain()
            self.onward_link.end_transaction()
            return result

        return guard.FILES.around(end, functools.partial(getattr(super(), name), *arguments))

    commit = functools.partialmethod(_end, "commit")
    rollback = functools.partialmethod(_end, "rollback")
    __exit__ = functools.partialmethod(_end, "__exit__")

    def close(self) -> None:
        super().close()  # type: ignore[misc]
        self.onward_link.is_closed = True

    def _set(self, setter: str, /, *arguments: Any, **options: Any) -> Any:
        def call(connection: Any) -> Any:
            return getattr(super(_Connection, connection), setter)(*arguments, **options)

        result = call(self)
        self.onward_link.settings.append(call)
        return result


for _name in _SETTERS:
    setattr(_Connection, _name, functools.partialmethod(_Connection._set, _name))


@functools.lru_cache(maxsize=None)
def _mix(own: type, kind: type) -> Any:
    names = {"__module__": kind.__module__, "__qualname__": kind.__qualname__}
    return type(kind.__name__, (own, kind), names)


def _is_followed(path: str) -> bool:
    """The first connection decides, so that one from a restore or from a pool's thread is treated alike."""
    frame: Any = sys._getframe(4)  # above connect() and its guard
    packages = set()
    while frame and not is_own_file(frame.f_code.co_filename):
        packages.add(frame.f_globals.get("__name__", "").partition(".")[0])
        frame = frame.f_back
    if frame and packages.issubset(_CARRIERS):
        paths.setdefault(path, True)
        return True
    return paths.setdefault(path, packages.isdisjoint(_TRACKERS) and bool(
        library.onward_files_follows(os.fsencode(os.path.dirname(path)))))


def _create(path: str) -> bool:
    """libonward-files hides a database from a repeated setup if it has seen its creation."""
    with contextlib.suppress(OSError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644))
        if _Task.phase == "real":
            _Task.log.add(path, sqlite_log.CREATED)
        else:  # The script may have removed its database, or has made it behind a waypoint.
            _Task.rewound.add(path)
            os.makedirs(_Task.folder, exist_ok=True)
            with contextlib.suppress(FileNotFoundError):
                os.remove(_name_copy(path))
            open(_name_copy(path), "ab").close()
    return os.path.exists(path)


def _resolve(name: str) -> str:
    """A folder may have an alias, which only libonward-files knows."""
    with contextlib.suppress(OSError):
        folder = os.open(os.path.dirname(name) or ".", os.O_RDONLY)
        try:
            return os.path.realpath(os.path.join(path_of(folder), os.path.basename(name)))
        finally:
            os.close(folder)
    return os.path.abspath(name)


def hook(sqlite3: Any) -> None:
    def connect(plain: Any, /, database: Any, *arguments: Any, **options: Any) -> Any:
        names = ("timeout", "detect_types", "isolation_level", "check_same_thread", "factory",
                 "cached_statements", "uri")
        given = {**dict(zip(names, arguments)), **options}
        kind, name, query = given.pop("factory", sqlite3.Connection), os.fsdecode(database), ""
        is_uri = given.get("uri") and name.startswith("file:")
        if is_uri:
            parts = urllib.parse.urlsplit(name)
            name, query = urllib.parse.unquote(parts.path), parts.query
        if not _Task.log or name in ("", ":memory:") or "mode=memory" in query or not isinstance(kind, type):
            return plain(database, *arguments, **options)
        path = _resolve(name)
        is_own = _is_followed(path)
        if is_own and not (os.path.exists(path) if re.search("mode=r[ow]($|&)", query) else _create(path)):
            return plain(database, *arguments, **options)  # It raises the error that the script expects.

        def open_at(connection: Any, place: str) -> None:
            address = f"file:{urllib.parse.quote(place)}?{query}" if is_uri else place
            base: Any = sqlite3.Connection if connection.onward_link.place else kind
            base.__init__(connection, address, **given)

        connection = sqlite3.Connection.__new__(_mix(_Connection, kind))
        link = connection.onward_link = _Link(connection, path, is_own, open_at)
        link.options = {name: value for name, value in given.items() if name != "uri"}
        with suspended():
            is_real = os.path.exists(path)
        link.move(_Task.phase != "real" and (not is_real or is_own and _Task.phase == "setup" and (
            os.path.getsize(path) == 0 or bool(_Task.log.of_task(path)))))
        _links.add(link)
        return connection

    guard.FILES.replace(sqlite3, "connect", connect)
    sqlite3.dbapi2.connect = sqlite3.connect


def begin(run_directory: str, rank: str, start: int, noted: Optional[Dict[str, Any]], restores: bool,
          goes_back: bool) -> None:
    log = _Task.log = sqlite_log.Log(run_directory, rank, start)
    _Task.folder = os.path.join(run_directory, "files", str(start), "databases")
    _Task.phase, _Task.owed, _Task.begun = "setup" if restores else "real", {}, {}
    if noted:
        _Task.owed = log.roll_back(noted["start"], noted["offset"], noted["begun"])
    elif goes_back:
        log.roll_back(-1, 0, {})
    elif not restores:
        log.forget()


def end_setup() -> None:
    _Task.has_setup_ended, _Task.phase = True, "way" if _Task.phase == "setup" else _Task.phase


def repeat_waypoint(number: int, noted: Dict[str, Any]) -> None:
    _Task.waypoint, _Task.waypoint_note, _Task.rewound = number, noted, set()


def arrive() -> None:
    """Another thread's connection moves at its next use. Until then the log has its open transaction."""
    _Task.phase = "real"
    for path, changes in _Task.owed.items():
        _Task.begun[path] = _Task.log.size()
        for change in changes:
            _Task.log.add(path, change)
    for link in sorted(_links, key=lambda each: not each.is_in_transaction()):
        if link.thread == threading.get_ident() and not link.is_closed:
            with surviving(link.path):
                link.move(False)


def note() -> Dict[str, Any]:
    begun = {link.path: link.begun for link in list(_links)
             if link.begun is not None and link.is_in_transaction()}
    return {"start": _Task.log.start, "offset": _Task.log.size(), "begun": {**_Task.begun, **begun}}


def detach() -> None:
    _Task.phase = "witness"
