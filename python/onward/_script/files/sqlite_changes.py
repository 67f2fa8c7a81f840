"""Sees and applies single changes of an SQLite database.

A *change* is ["row", TABLE, OLD, NEW], where a row is a dictionary by columns, or ["schema", NAME, OLD, NEW],
where OLD and NEW are a type and the SQL that creates it. None stands for nothing. A change is applied only
where the database has OLD. So undoing one that was never committed does nothing, and the rows of others stay.
"""
import re
import sys
from typing import Any, Callable, Dict, Iterator, List, Optional

from .. import guard

Change = List[Any]
_TRIGGER = "onward_trigger_"
_MOST_ARGUMENTS = 100


def run(connection: Any, sql: str, values: Any = ()) -> Any:
    """Executes a statement past the script's own classes and row factory."""
    cursor = sys.modules["sqlite3"].Cursor(connection)
    cursor.row_factory, kept, connection.text_factory = None, connection.text_factory, str
    try:
        cursor.execute(sql, values)
        return cursor.fetchall() if cursor.description else cursor.rowcount
    finally:
        connection.text_factory = kept


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def read_schema(connection: Any) -> Dict[str, List[str]]:
    """Tables come first. A virtual table is left out, with the tables that hold its data."""
    rows = run(connection, "SELECT name, type, sql FROM main.sqlite_master WHERE sql NOT NULL "
                           "AND name NOT LIKE 'sqlite!_%' ESCAPE '!' ORDER BY type != 'table'")
    virtual = tuple(f"{name}_" for name, _, sql in rows if sql.upper().startswith("CREATE VIRTUAL"))
    return {name: [kind, sql] for name, kind, sql in rows if not f"{name}_".startswith(virtual)}


def _list_columns(connection: Any, table: str, sql: str) -> List[str]:
    names = [row[1] for row in run(connection, f"PRAGMA main.table_info({_quote(table)})")]
    return names if re.search(r"\)[^)]*WITHOUT\s+ROWID[^)]*$", sql, re.I) else ["_rowid_", *names]


def read_rows(connection: Any, table: str, sql: str) -> Iterator[Dict[str, Any]]:
    names = _list_columns(connection, table, sql)
    for row in run(connection, f"SELECT {', '.join(map(_quote, names))} FROM main.{_quote(table)}"):
        yield dict(zip(names, row))


def drop_triggers(connection: Any) -> None:
    for name, in run(connection, f"SELECT name FROM sqlite_temp_master WHERE name LIKE '{_TRIGGER}%'"):
        run(connection, f"DROP TRIGGER IF EXISTS temp.{name}")


class Triggers:
    """Temporary triggers, which only one connection has, and which tell `take` of each changed row."""

    def __init__(self, connection: Any, take: Callable[[Change], None]) -> None:
        self._take = take
        self._tables: List[Any] = []
        self._values: List[Any] = []
        create = sys.modules["sqlite3"].Connection.create_function
        create(connection, "onward_values", -1, lambda *values: self._values.extend(values))
        create(connection, "onward_row", 3, self._end_row)

    @guard.FILES.guarded  # SQLite calls this, and would fail the script's statement.
    def _end_row(self, number: int, has_old: int, has_new: int) -> None:
        (table, names), values, self._values = self._tables[number], self._values, []
        self._take(["row", table, dict(zip(names, values)) if has_old else None,
                    dict(zip(names, values[-len(names):])) if has_new else None])

    def renew(self, connection: Any) -> None:
        drop_triggers(connection)
        schema = read_schema(connection)
        self._tables = [(name, _list_columns(connection, name, sql))
                        for name, (kind, sql) in schema.items() if kind == "table"]
        if all(kind != "trigger" for kind, _ in schema.values()):
            run(connection, "PRAGMA recursive_triggers = ON")  # Otherwise REPLACE deletes its row unseen.
        for number, (table, names) in enumerate(self._tables):
            for event, sides in (("INSERT", ["new"]), ("UPDATE", ["old", "new"]), ("DELETE", ["old"])):
                values = [f"{side}.{_quote(name)}" for side in sides for name in names]
                calls = "".join(f"SELECT onward_values({', '.join(values[at:at + _MOST_ARGUMENTS])}); "
                                for at in range(0, len(values), _MOST_ARGUMENTS))
                calls += f"SELECT onward_row({number}, {int('old' in sides)}, {int('new' in sides)});"
                run(connection, f"CREATE TEMP TRIGGER {_TRIGGER}{number}_{event} AFTER {event} "
                                f"ON main.{_quote(table)} BEGIN {calls} END")


def reverse(change: Change) -> Change:
    return [*change[:2], change[3], change[2]]


def _apply_schema(connection: Any, name: str, old: Any, new: Any) -> bool:
    if read_schema(connection).get(name) != old:
        return False
    if old and old[0] == "table" and run(connection, f"SELECT 1 FROM main.{_quote(name)} LIMIT 1"):
        return False  # These rows are another task's.
    run(connection, new[1] if new else f"DROP {old[0]} main.{_quote(name)}")
    return True


def _insert(connection: Any, table: str, row: Dict[str, Any]) -> bool:
    return bool(run(connection, f"INSERT OR IGNORE INTO main.{_quote(table)} ({', '.join(map(_quote, row))}) "
                                f"VALUES ({', '.join('?' * len(row))})", list(row.values())))


def _apply_row(connection: Any, table: str, old: Optional[Dict[str, Any]], new: Any, is_owed: bool) -> bool:
    if old is None:  # Another task may have taken the number of a row that was never committed.
        return _insert(connection, table, new) or is_owed and "_rowid_" in new and _insert(
            connection, table, {name: value for name, value in new.items() if name not in (
                "_rowid_", *(row[1] for row in run(connection, f"PRAGMA main.table_info({_quote(table)})")
                             if row[5] and row[2].upper() == "INTEGER"))})
    where = " AND ".join(f"{_quote(name)} IS ?" for name in old)
    if new:
        return bool(run(connection, f"UPDATE OR IGNORE main.{_quote(table)} SET "
                                    f"{', '.join(f'{_quote(name)} = ?' for name in new)} WHERE {where}",
                        [*new.values(), *old.values()]))
    return bool(run(connection, f"DELETE FROM main.{_quote(table)} WHERE {where}", list(old.values())))


def apply(connection: Any, change: Change, is_owed: bool = False) -> bool:
    """Returns whether the database has changed. A row that `is_owed` may get another number."""
    kind, name, old, new = change
    if kind == "schema":
        return _apply_schema(connection, name, old, new)
    if not run(connection, "SELECT 1 FROM main.sqlite_master WHERE name = ?", [name]):
        return False
    return _apply_row(connection, name, old, new, is_owed)


def undo(connection: Any, changes: List[Change], take: Callable[[Change], None]) -> None:
    """Undoes the changes in one transaction, from the last on. `take` gets what that has changed."""
    run(connection, "BEGIN IMMEDIATE")
    triggers = {name: sql for name, (kind, sql) in read_schema(connection).items() if kind == "trigger"}
    for name in triggers:  # The changes include the work of the script's triggers.
        run(connection, f"DROP TRIGGER main.{_quote(name)}")
    counts = run(connection, "SELECT 1 FROM main.sqlite_master WHERE name = 'sqlite_sequence'")
    for change in map(reverse, reversed(changes)):
        kind, name, old, new = change
        if kind == "schema" and (old or new)[0] == "trigger":
            triggers[name] = new and new[1]
        elif not apply(connection, change):
            continue
        elif counts and kind == "row" and not new:  # AUTOINCREMENT gives the same number again.
            run(connection, "UPDATE main.sqlite_sequence SET seq = seq - 1 WHERE name = ? AND seq = ?",
                [name, old.get("_rowid_")])
        take(change)
    for sql in filter(None, triggers.values()):
        run(connection, sql)
    run(connection, "COMMIT")
