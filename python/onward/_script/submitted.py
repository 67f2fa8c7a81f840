"""Follows the function of a job of submitit.

submitit pickles the functions of the submitting script as bytecode, which no import hook sees. Each gets the
rewritten code of its source here, if that source compiles to the very bytecode of the pickle.
"""
import contextlib
import dis
import functools
import hashlib
import os
import sys
import types
from typing import Any, Dict, Iterator, List, Optional, Tuple

from . import files, guard, rewriting
from .start import Start

Codes = List[types.CodeType]


def _walk(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for each in code.co_consts:
        if isinstance(each, types.CodeType):
            yield from _walk(each)


@functools.lru_cache(maxsize=None)
def _compile(start: Start, path: str) -> Tuple[Codes, Codes]:
    """Returns the plain and the rewritten functions. People edit a script for their next job, so the task
    keeps the source of its first start."""
    kept = start.own_file("submitted." + hashlib.blake2b(os.fsencode(path), digest_size=8).hexdigest())
    with files.suspended(), contextlib.suppress(OSError, SyntaxError, ValueError):
        with open(kept if os.path.exists(kept) else path, "rb") as file:
            source = file.read()
        with open(kept + ".new", "wb") as copy:
            copy.write(source)
        os.replace(kept + ".new", kept)
        return (list(_walk(compile(source, path, "exec", dont_inherit=True))),
                list(_walk(rewriting.compile_followed(source, path, *rewriting.learned_functions(path)))))
    return [], []


def _find_followed(start: Start, path: str, code: types.CodeType) -> Optional[types.CodeType]:
    plain, followed = _compile(start, path)
    place = code.co_name, code.co_firstlineno, code.co_freevars
    return next((each for each in followed if (each.co_name, each.co_firstlineno, each.co_freevars) == place),
                None) if code in plain else None


def _follow_functions(start: Start, utils: Any) -> None:
    pickler: Any = sys.modules["cloudpickle.cloudpickle"]
    if not hasattr(pickler, "_make_function"):
        start.warn("cloudpickle is too old for onward to follow a pickled function; expected 2.1 or later")
        return
    make_plain, load_plain = pickler._make_function, utils.pickle_load

    def make_function(code: types.CodeType, names: Dict[str, Any], *others: Any) -> Any:
        path = str(names.get("__file__", code.co_filename))  # A new cloudpickle drops the code's own.
        if names.get("__name__") == "__main__":  # Only the globals of a module are saved.
            vars(sys.modules["__main__"]).update(names)
            names = vars(sys.modules["__main__"])
        with guard.LOOPS:
            is_written = code.co_name != "<lambda>" and rewriting.can_learn(path)
            followed = _find_followed(start, path, code) if is_written else code
            if not followed and any(each.opname == "FOR_ITER" for each in dis.get_instructions(code)):
                start.warn(f"{path} is gone or has changed since the job was submitted, so onward cannot "
                           f"follow the loops of {code.co_name}")
            code = followed or code
        return make_plain(code, names, *others)

    def load_job(path: Any) -> Any:
        pickler._make_function, utils.pickle_load = make_function, load_plain
        try:
            return load_plain(path)
        finally:
            pickler._make_function = make_plain

    utils.pickle_load = load_job


def _withhold_errors(start: Start, utils: Any) -> None:
    """A rank also raises when its peer's node dies. The submitter would take that for the job's result."""
    dump_plain = utils.cloudpickle_dump

    def dump(value: Any, path: Any) -> None:
        if start.member.is_connected and isinstance(value, tuple) and value[:1] == ("error",):
            raise RuntimeError("onward, which may start the job's function again")
        dump_plain(value, path)

    utils.cloudpickle_dump = dump


def follow(start: Start, words: List[str]) -> None:
    if words[:2] == ["-m", "submitit.core._submit"]:
        for hook in (_follow_functions, _withhold_errors):
            guard.LOOPS.after_import("submitit.core.utils", functools.partial(hook, start))
