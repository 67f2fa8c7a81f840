"""Keeps a process on each host that has imported the script's libraries, and forks the ranks of a new start.

    rank 0, first start    notes its imports until the first step, in RUN/script/imports.json
    the preloader          is started by the keeper, outlives mpirun, and repeats those imports
    a rank, later          asks the preloader for a fork, and stands in for it until it ends

A package is left out if importing it touches a GPU, starts a thread, or reads a variable that differs between
ranks or starts. A rank whose environment would have led to other imports starts by itself.
"""
import atexit
import contextlib
import ctypes
import gc
import glob
import hashlib
import importlib
import json
import os
import select
import signal
import socket
import struct
import sys
import threading
import time
import warnings
from typing import Any, Callable, Dict, List, NoReturn, Optional, Set

from .._ranks.imports import after_import
from .._runtime import free_memory
from .._variables.ownership import is_own_file
from . import files, guard, rewriting

_OF_RANK = ("RANK", "LOCAL_RANK", "GROUP_RANK", "ROLE_RANK", "MASTER_ADDR", "MASTER_PORT", "ONWARD_",
            "CROSS_RANK", "TORCHELASTIC_RESTART_COUNT", "TORCHELASTIC_ERROR_FILE")
# The member adds these to the keeper's environment.
_OF_TASK = ("WORLD_SIZE", "LOCAL_WORLD_SIZE", "GROUP_WORLD_SIZE", "ROLE_", "TORCHELASTIC_",
            "TORCH_NCCL_ASYNC_", "OMP_NUM_THREADS", "PYTHONHASHSEED", "ACCELERATE_", "FSDP_", "KMP_",
            "LOCAL_SIZE", "CROSS_SIZE")
_NATIVE = ("OMP_", "MKL_", "OPENBLAS_", "KMP_", "GOMP_", "ATEN_", "TORCH_", "PYTORCH_", "PYTHON", "MALLOC_",
           "LD_PRELOAD")
_OWN_HASH_SEED = "20261"
_ANSWER_S, _LOOK_S, _MOST_TRIES = 600.0, 1.0, 16
_NEEDED_BYTES = 768 << 20  # The libraries of a large training take about so much.
_PLAN, _SET_DEATH_SIGNAL = "ONWARD_PRELOAD", 1
_NUMBER = struct.Struct("i")
_FORWARDED = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT)


def _address(run: str) -> str:
    return (
        "\0onward-preloader/"
        + hashlib.blake2b(os.fsencode(os.path.realpath(run)), digest_size=16).hexdigest()
    )


def _is_own_user(connection: socket.socket) -> bool:
    credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, struct.calcsize("3i"))
    return bool(struct.unpack("3i", credentials)[1] == os.getuid())


def hide_own_variables() -> None:
    """The script and its children get the environment of torchrun."""
    preloaded = os.environ.pop("LD_PRELOAD", "").rpartition(":")[0]
    if preloaded:
        os.environ["LD_PRELOAD"] = preloaded
    if os.environ.get("PYTHONHASHSEED") == _OWN_HASH_SEED:
        del os.environ["PYTHONHASHSEED"]


def _is_importing_library() -> bool:
    specs = [module.__spec__ for module in list(sys.modules.values()) if type(module) is type(sys)]
    return any(getattr(spec, "_initializing", False) and not is_own_file(spec.origin or "<")
               for spec in specs if spec)


class Recorder:
    """Notes the modules of libraries as they are first looked for, and how the script has changed the
    environment by then."""

    def __init__(self) -> None:
        self._environment = dict(os.environ)
        self._known = dict(vars(os.environ)["_data"])
        self._steps: List[Any] = []  # a module's name, or the variables that have changed
        sys.meta_path.insert(0, self)

    @guard.PRELOAD.guarded
    def find_spec(self, name: str, _path: Any = None, _target: Any = None) -> None:
        if vars(os.environ)["_data"] != self._known:
            now = dict(vars(os.environ)["_data"])
            if not _is_importing_library():
                self._steps.append({os.fsdecode(key): os.fsdecode(value) for key, value in now.items()
                                    if self._known.get(key) != value})
            self._known = now
        self._steps.append(name)

    @guard.PRELOAD.guarded
    def end(self, run: str, rank: int) -> None:
        with contextlib.suppress(ValueError):
            sys.meta_path.remove(self)
        path = os.path.join(run, "script", "imports.json")
        if rank > 0 or os.path.exists(path):
            return
        origins = {
            name: getattr(module, "__dict__", {}).get("__file__")
            for name, module in sys.modules.copy().items()
        }
        steps = [each for each in self._steps if isinstance(each, dict) or origins.get(each) and not any(
            is_own_file(origins.get(name) or "<") for name in (each, each.partition(".")[0]))]
        variables = {name: value for name, value in self._environment.items()
                     if name.startswith(_OF_TASK) and not name.startswith(_OF_RANK)}
        packages = {name: origins[name] for name in steps if isinstance(name, str) and "." not in name}
        uses_gpus = sys.modules["torch"].cuda.is_initialized()
        imports = {"steps": steps, "variables": variables, "uses_gpus": uses_gpus, "origins": packages}
        # The script may have put a secret into its environment.
        with contextlib.suppress(OSError):
            with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
                json.dump(imports, file)
            os.replace(path + ".new", path)


# ---- the rank's side

def _stand_in(connection: socket.socket, child: int) -> NoReturn:
    for number in _FORWARDED:
        signal.signal(number, lambda received, _: os.killpg(child, received))
    data = connection.recv(_NUMBER.size)
    status = _NUMBER.unpack(data)[0] if len(data) == _NUMBER.size else signal.SIGKILL
    if os.WIFSIGNALED(status):
        if os.WTERMSIG(status) != signal.SIGKILL:
            signal.signal(os.WTERMSIG(status), signal.SIG_DFL)
        importlib.import_module("resource").setrlimit(importlib.import_module("resource").RLIMIT_CORE, (0, 0))
        os.kill(os.getpid(), os.WTERMSIG(status))
    os._exit(os.WEXITSTATUS(status))


def _is_careful(run: str) -> bool:
    """A restore that has failed is tried again without the preloader, which may have been the cause."""
    if glob.glob(os.path.join(glob.escape(run), "script", "failed.*")):
        return True
    try:
        with open(os.path.join(run, "retries.json")) as file:
            return bool(json.load(file)["attempt"])
    except (OSError, ValueError, KeyError):
        return False


def ask(words: List[str]) -> List[str]:
    """Returns the words if this process has to run the script itself."""
    run = words[1]
    if os.path.exists(os.path.join(run, "script", "imports.json")) and not _is_careful(run):
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection, contextlib.suppress(OSError):
            connection.settimeout(_ANSWER_S)
            connection.connect(_address(run))
            request = json.dumps({"words": words, "environment": dict(os.environ), "directory": os.getcwd(),
                                  "cores": list(os.sched_getaffinity(0))}).encode()
            if _is_own_user(connection):
                socket.send_fds(connection, [_NUMBER.pack(len(request))], [0, 1, 2])
                connection.sendall(request)
                answer = connection.recv(_NUMBER.size)
                if len(answer) == _NUMBER.size:
                    connection.settimeout(None)
                    _stand_in(connection, _NUMBER.unpack(answer)[0])
    hide_own_variables()
    files.watch_writers()
    return words


# ---- the preloader

class _Unfit(BaseException):
    """An import does something that a rank has to do itself."""


class _Preloader:
    def __init__(self, run: str, plan: Dict[str, Any]) -> None:
        self._run, self._plan = run, plan
        self._listener = socket.socket(fileno=plan["listener"])
        self._environment = dict(os.environ)
        self._read: Set[str] = set()
        self._written: Dict[str, str] = {}  # by the libraries
        self._unguard: Optional[Callable[[], None]] = None
        self._is_unfit = self._has_gpus = False

    def _refuse(self, *_: Any) -> NoReturn:
        self._is_unfit = True
        raise _Unfit

    def _guard_driver(self, _torch: Any) -> None:
        """A process that has called the driver of CUDA cannot fork ranks that use a GPU. The library that
        brings PyTorch in may do so before its own import ends."""
        from .._torch import torch_private
        self._unguard = torch_private.guard_driver(self._refuse)

    def _import(self, name: str) -> None:
        with contextlib.suppress(Exception, _Unfit):
            importlib.import_module(name)
        torch = sys.modules.get("torch")
        # A package whose import has failed leaves its modules behind, and those spoil a rank's own import.
        package = name.partition(".")[0]
        has_remains = package not in sys.modules \
            and any(each.startswith(f"{package}.") for each in list(sys.modules))
        if self._is_unfit or has_remains or threading.active_count() > 1 \
                or torch and torch.cuda.is_initialized():
            self._plan["left_out"].append(package)
            _execute(self._plan, self._environment)

    def load(self, imports: Dict[str, Any]) -> None:
        kind: Any = type(os.environ)
        plain_get, plain_set, plain_iter = kind.__getitem__, kind.__setitem__, kind.__iter__
        listed: List[Any] = []  # the names that a copy of all variables has yet to read, the next one last

        def list_names(environment: Any) -> Any:
            listed[:] = list(plain_iter(environment))[::-1]
            return plain_iter(environment)

        def get(environment: Any, name: Any) -> Any:
            if listed[-1:] == [name]:  # Such a copy is for a subprocess, or to undo a change.
                listed.pop()
            else:
                self._read.add(os.fsdecode(name))
                if os.fsdecode(name).startswith(_OF_RANK):
                    self._refuse()
            return plain_get(environment, name)

        def put(environment: Any, name: Any, value: Any) -> None:
            self._written[os.fsdecode(name)] = os.fsdecode(value)
            plain_set(environment, name, value)

        self._has_gpus = imports["uses_gpus"] or bool(glob.glob("/dev/nvidia[0-9]*") or glob.glob("/dev/kfd"))
        kind.__getitem__, kind.__setitem__, kind.__iter__ = get, put, list_names
        if self._has_gpus:
            after_import("torch", self._guard_driver)
        for step in imports["steps"]:
            if isinstance(step, dict):
                for name, value in step.items():
                    plain_set(os.environ, name, value)
            elif step.partition(".")[0] not in self._plan["left_out"]:
                self._import(step)
        kind.__getitem__, kind.__setitem__, kind.__iter__ = plain_get, plain_set, plain_iter
        if self._unguard:
            self._unguard()
        if any(
            getattr(sys.modules.get(name), "__file__", origin) != origin
            for name, origin in imports["origins"].items()
        ):
            self._listener.close()  # The script finds other modules, by a sys.path of its own.
            _rest()

    def _fits(self, environment: Dict[str, str]) -> bool:
        names = self._read | {name for name in (*environment, *self._environment) if name.startswith(_NATIVE)}
        if rewriting.read_learned(self._run) - rewriting.learned:
            return False
        return all(
            environment.get(name) == self._environment.get(name)
            for name in names - {"PATH", "LD_LIBRARY_PATH"}
        )

    def serve(self) -> List[str]:
        """Returns only in a rank."""
        while True:
            connection = self._listener.accept()[0]
            with warnings.catch_warnings():
                # Libraries of C have idle threads, which they renew in a fork.
                warnings.simplefilter("ignore")
                first = os.fork() if _is_own_user(connection) else -1
            if first == 0:
                self._listener.close()
                if os.fork():  # The keeper adopts the rank's parent, and kills it with each mpirun.
                    os._exit(0)
                return self._become_parent(connection)
            connection.close()
            if first > 0:
                os.waitpid(first, 0)

    def _become_parent(self, connection: socket.socket) -> List[str]:
        try:
            connection.settimeout(_ANSWER_S)
            size, streams, _, _ = socket.recv_fds(connection, _NUMBER.size, 3)
            with connection.makefile("rb") as file:
                request = json.loads(file.read(_NUMBER.unpack(size)[0]))
        except (OSError, ValueError, struct.error):
            os._exit(1)
        if not self._fits(request["environment"]):
            os._exit(0)
        ended, alive = os.pipe()
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
        child = os.fork()
        if child == 0:
            connection.close()
            return self._become_rank(request, streams, (ended, alive))
        _watch(connection, child, (ended, alive))

    def _become_rank(self, request: Dict[str, Any], streams: List[int], unused: Any) -> List[str]:
        os.setpgid(0, 0)
        ctypes.CDLL(None).prctl(_SET_DEATH_SIGNAL, int(signal.SIGKILL), 0, 0, 0)
        signal.pthread_sigmask(signal.SIG_SETMASK, [])
        for number, stream in enumerate(streams):
            os.dup2(stream, number)
        for each in (*streams, *unused):
            os.close(each)
        os.chdir(request["directory"])
        os.sched_setaffinity(0, request["cores"])
        os.environ.clear()
        os.environ.update({**request["environment"], **self._written})
        hide_own_variables()
        return list(request["words"])


def _watch(connection: socket.socket, child: int, pipe: Any) -> NoReturn:
    """Tells the stand-in how the rank has ended, and kills the rank if the stand-in goes first."""
    os.set_blocking(pipe[1], False)
    signal.set_wakeup_fd(pipe[1])
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
    with contextlib.suppress(OSError):
        os.setpgid(child, child)
        connection.sendall(_NUMBER.pack(child))
    ended, status = os.waitpid(child, os.WNOHANG)
    while not ended and connection not in select.select([connection, pipe[0]], [], [])[0]:
        os.read(pipe[0], 64)
        ended, status = os.waitpid(child, os.WNOHANG)
    with contextlib.suppress(OSError):
        os.killpg(child, signal.SIGKILL)
    with contextlib.suppress(OSError):
        connection.sendall(_NUMBER.pack(status))
    os._exit(0)


def _rest() -> NoReturn:
    """The keeper would replace a preloader that ends."""
    while True:
        signal.pause()


def _execute(plan: Dict[str, Any], environment: Dict[str, str]) -> NoReturn:
    if len(plan["left_out"]) > _MOST_TRIES or "torch" in plan["left_out"]:
        os.close(plan["listener"])
        _rest()
    os.execve(
        sys.executable, [sys.executable, "-u", *plan["command"]], {**environment, _PLAN: json.dumps(plan)}
    )


def _await_imports(run: str) -> Dict[str, Any]:
    path = os.path.join(run, "script", "imports.json")
    while True:
        with contextlib.suppress(OSError, ValueError), open(path) as file:
            return dict(json.load(file))
        time.sleep(_LOOK_S)


def _has_room(run: str) -> bool:
    """A faster restart is not worth a kill for memory. src/runtime/state/host_room.h describes the note."""
    peak_bytes = 0
    with contextlib.suppress(OSError, ValueError), open(os.path.join(run, "script", "memory")) as file:
        peak_bytes = int(file.read())
    return free_memory.free_bytes(peak_bytes) >= _NEEDED_BYTES + peak_bytes // 10


def _freeze_objects() -> None:
    """A rank's collections would otherwise walk, and so copy, all pages of the libraries."""
    gc.collect()
    gc.freeze()
    atexit.register(gc.unfreeze)  # Python finalizes no frozen cycle, and nanobind reports those as leaks.


def serve(run: str, library: str) -> List[str]:
    """Returns only in a rank, with the words of its command."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2])
    plan: Optional[Dict[str, Any]] = json.loads(os.environ.pop(_PLAN, "null"))
    imports = _await_imports(run)
    if plan is None and not _has_room(run):
        _rest()
    if plan is None:  # Libraries of C read their variables as a process starts.
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        listener.bind(_address(run))
        listener.listen(socket.SOMAXCONN)
        listener.set_inheritable(True)
        preloaded = ":".join(filter(None, (os.environ.get("LD_PRELOAD"), library)))
        _execute(
            {"listener": listener.fileno(), "left_out": [], "command": sys.argv},
            {"PYTHONHASHSEED": _OWN_HASH_SEED, **os.environ, **imports["variables"], "LD_PRELOAD": preloaded},
        )
    preloader = _Preloader(run, plan)
    hide_own_variables()
    files.watch_writers()
    rewriting.learned.update(rewriting.read_learned(run))
    preloader.load(imports)
    _freeze_objects()
    return preloader.serve()
