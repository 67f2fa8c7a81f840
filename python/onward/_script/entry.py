"""Runs a script as `python SCRIPT` or `python -m MODULE` would, with its loops followed.

    onward_script.py ADDRESS RUN [-m] SCRIPT [ARGUMENT...]    one rank; its member listens at ADDRESS
    onward_script.py --job-step [-m] SCRIPT [ARGUMENT...]     any Python of a job step; see job_step.py
    onward_script.py --preload RUN LIBRARY                    see preload.py
    onward_script.py --translate ...                          see launchers.py
    onward_script.py --export ...                             see export.py
"""
import builtins
import contextlib
import importlib
import importlib.machinery
import os
import runpy
import sys
import types
from typing import Any, Callable, List, Tuple

from . import errors, files, guard, job_step, member, preload, rewriting, submitted
from .start import Start

_HELPERS = {"--translate": "launchers", "--export": "export"}


def _find_main(words: List[str], module: types.ModuleType) -> Tuple[str, bytes]:
    """Sets sys.argv, sys.path and the names of the main module, and returns its path and source."""
    is_module = words[0] == "-m"
    given_path = list(sys.path)
    if words[0] == "-c":
        sys.argv = ["-c", *words[2:]]
        sys.path.insert(0, "")
        return "<string>", os.fsencode(words[1])
    if is_module or os.path.isdir(words[0]):
        sys.argv = words[is_module:]
        sys.path.insert(0, os.getcwd() if is_module else os.path.abspath(words[0]))
        if not is_module:
            del sys.modules["__main__"]  # Otherwise this module would be found, in place of the folder's.
        try:
            _, spec, _ = vars(runpy)["_get_module_details"](words[1] if is_module else "__main__")
        finally:
            sys.modules["__main__"] = module
        sys.argv[0] = spec.origin if is_module else words[0]
        vars(module).update(__spec__=spec, __loader__=spec.loader, __package__=spec.parent)
        path = spec.origin
    else:
        sys.argv, path = words, os.path.join(os.getcwd(), words[0])
        sys.path.insert(0, os.path.dirname(os.path.realpath(path)))
        vars(module).update(__loader__=importlib.machinery.SourceFileLoader("__main__", path))
    vars(module).update(__file__=path, __cached__=None, __builtins__=builtins)
    if sys.version_info < (3, 14):  # Later ones compute a module's annotations on demand.
        vars(module).update(__annotations__={})
    if (sys.flags.isolated or getattr(sys.flags, "safe_path", False)) and not os.path.isdir(words[0]):
        sys.path[:] = given_path
    with open(path, "rb") as file:
        return path, file.read()


def _without_own_frames(traceback: Any) -> Any:
    here = os.path.dirname(__file__)
    while traceback and traceback.tb_next and traceback.tb_frame.f_code.co_filename.startswith(here):
        traceback = traceback.tb_next
    return traceback


def _run(start: Start, words: List[str]) -> None:
    module = sys.modules["__main__"]
    try:
        path, source = _find_main(words, module)
        if b"torch" in source:  # The imports are a part of the setup, and may take minutes.
            start.mark("may_train")
        start.mark("begun")
        start.outermost_frame = sys._getframe()
        exec(rewriting.compile_followed(source, path, *rewriting.learned_functions(path)), vars(module))
    except SystemExit as end:
        start.end(end.code % 256 if isinstance(end.code, int) else int(end.code is not None))
        raise
    except BaseException as error:
        start.end(1)
        error.__traceback__ = _without_own_frames(error.__traceback__)
        errors.show(start.run, error)
        sys.exit(1)
    start.end(0)


def _run_rank(address: str, run: str, words: List[str]) -> None:
    own_member = member.Member()
    own_member.connect(address)
    if hasattr(sys, "orig_argv"):
        sys.orig_argv = [*sys.orig_argv[:2], *words]
    _run(Start(own_member, run), words)


def _enter_job_step(words: List[str], run_as_it_is: Callable[[], None]) -> job_step.Process:
    """Returns only in a process that may train."""
    try:
        process = job_step.Process(words)
    except Exception as error:
        print(f"onward: warning: nothing of {words[words[0] == '-m']} can be saved: {error}", file=sys.stderr)
        run_as_it_is()
        raise
    if not process.may_train():
        run_as_it_is()
    process.leave_parent()
    return process


def _follow_parents_script() -> None:
    """A spawned process runs its parent's script by runpy, which no import hook sees."""
    plain = vars(runpy)["_get_code_from_file"]

    def get_code(*arguments: str) -> Any:
        found, path = plain(*arguments), os.path.abspath(arguments[-1])
        vars(runpy)["_get_code_from_file"] = plain
        with guard.LOOPS, open(path, "rb") as file:
            code = rewriting.compile_followed(file.read(), path, *rewriting.learned_functions(path))
            return (code, found[1]) if isinstance(found, tuple) else code
        return found

    vars(runpy)["_get_code_from_file"] = get_code


def _run_in_job_step(process: job_step.Process) -> None:
    preload.hide_own_variables()
    files.watch_writers()
    if hasattr(sys, "orig_argv"):
        sys.orig_argv = [*sys.orig_argv[:sys.orig_argv.index(job_step.OPTION) - 1], *process.words]
    if process.is_spawned:
        _follow_parents_script()
    # A new start does not print the steps again that it repeats, so a kill must not lose their lines.
    with contextlib.suppress(AttributeError):
        vars(sys)["stdout"].reconfigure(line_buffering=True)
    own_member = job_step.StepMember(process)
    start = Start(own_member, process.run)
    own_member.before_spawn, own_member.output_shown = start.prepare_spawn, start.output.shown
    submitted.follow(start, process.words)
    _run(start, process.words)


def main(words: List[str], run_as_it_is: Callable[[], None] = lambda: None) -> None:
    if words[0] in _HELPERS:
        importlib.import_module(f"{__package__}.{_HELPERS[words[0]]}").main(words[1:])
        return
    process = _enter_job_step(words[1:], run_as_it_is) if words[0] == job_step.OPTION else None
    vars(builtins)["__onward_on__"] = bool
    # A preloaded library may hold on to the main module, so the script's own exists before any import.
    sys.modules["__main__"] = types.ModuleType("__main__")
    # multiprocessing has given that second name to onward's main module. Spawned processes pickle by it, and
    # Python finalizes the module of that name before `os`.
    sys.modules["__mp_main__"] = sys.modules["__main__"]
    rewriting.install()
    if process:
        _run_in_job_step(process)
        return
    words = preload.serve(*words[1:]) if words[0] == "--preload" else preload.ask(words)
    _run_rank(words[0], words[1], words[2:])
