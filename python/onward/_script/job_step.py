"""Gives a Python of a job step its name, and its member if it is a rank (doc/developers/job-steps.md).

Nobody can tell beforehand which Pythons train. So each one begins as a *candidate*: it is followed like a
rank, but has no member. A candidate that ends a training step reports to the launcher, and becomes a rank.
In later starts that process has the same name, knows itself by it, and gets its member before its first line.
"""
import atexit
import contextlib
import hashlib
import itertools
import json
import os
import re
import socket
import sys
import time
from typing import Any, Callable, ContextManager, Dict, List, NoReturn, Optional

from .._runtime import step_ranks, wire
from . import errors, files, guard, member

OPTION = "--job-step"
_PARENT, _PROCESS = "ONWARD_PARENT", "ONWARD_PROCESS"
_NAMED = "--named="
_ANSWER_BYTES = 1 << 17
# The launcher bounds the roll call, and ends the step if a member does not come.
_REPORT_S, _MEMBER_S, _KILL_S, _LOOK_S = 3600.0, 3600.0, 60.0, 0.01


def _number(name: Optional[str], otherwise: int = 0) -> int:
    text = os.environ.get(name or "", "")
    return int(text) if text.isdigit() else otherwise


def _read_command() -> List[str]:
    with open("/proc/self/cmdline", "rb") as file:
        return [os.fsdecode(each) for each in file.read().split(b"\0")[:-1]]


class Process:
    """`words` are what Python was to run, such as ["-m", "package.train", "--lr", "0.1"]."""

    def __init__(self, words: List[str]) -> None:
        self._folder = os.environ[step_ranks.FOLDER_VARIABLE]
        self.run = os.path.dirname(os.path.dirname(self._folder))
        with open(os.path.join(self._folder, "plan.json")) as file:
            self.plan: Dict[str, Any] = json.load(file)
        self.parent: Dict[str, Any] = json.loads(os.environ.get(_PARENT, "{}"))
        self.is_named = words[0].startswith(_NAMED)
        self.words = words[self.is_named:]
        self.is_spawned = self.words[0] == "-c"
        self.ordinal = _number(_PROCESS) if self.is_spawned else 0
        self.program: str = self.parent.get("program", "") if self.is_spawned else \
            self.words[self.words[0] == "-m"]
        self.name = words[0][len(_NAMED):] if self.is_named else self._claim_name()
        self.label = f"{self.parent['label']}+{self.name}" if self.parent else self.name
        self.known_rank = self.plan["ranks"].index(self.name) if self.name in self.plan["ranks"] else None

    def _describe(self) -> List[Any]:
        """Returns what is the same in each start. The values of options may name hosts, ports and dates."""
        if self.is_spawned:
            return [self.parent.get("name"), self.ordinal]
        options = {each.partition("=")[0] for each in self.words if re.match(r"--?[A-Za-z]", each)}
        options |= set(re.findall(r"-[\w-]*rank[= ]\d+", " ".join(self.words)))
        # A rendezvous of several nodes may order them differently in each start.
        task = None if _number("GROUP_WORLD_SIZE") > 1 else _number(self.plan["rank_variable"])
        return [os.path.basename(self.program), sorted(options), task, *map(_number, ("RANK", "LOCAL_RANK"))]

    def _claim_name(self) -> str:
        """Processes with the same description are counted, as when a shell runs one script twice."""
        for count in itertools.count():
            name = hashlib.blake2b(json.dumps([self._describe(), count]).encode(), digest_size=8).hexdigest()
            with contextlib.suppress(FileExistsError), open(os.path.join(self._folder, name), "x"):
                break
        return name

    def may_train(self) -> bool:
        """Any other process that a rank starts belongs to that rank, and its files are followed there."""
        return self.known_rank is not None or not self.parent.get("is_rank")

    def leave_parent(self) -> None:
        """Executes this process again, unless the files library already treats it as one of its own."""
        if not self.parent or self.is_named:
            return
        command = _read_command()
        command.insert(command.index(OPTION) + 1, _NAMED + self.name)
        with files.suspended():
            os.execv(os.readlink("/proc/self/exe"), command)

    def show_to_children(self, is_rank: bool) -> None:
        os.environ.pop(_PROCESS, None)
        os.environ[_PARENT] = json.dumps(
            {"name": self.name, "label": self.label, "program": self.program, "is_rank": is_rank})

    def guess_rank(self) -> int:
        """Until the process reports, only whether its rank is 0 matters."""
        return _number("RANK", _number(self.plan["rank_variable"]) + _number("LOCAL_RANK")) + self.ordinal

    def find_rank(self) -> List[int]:
        """Returns the rank and the number of ranks. Processes without a group count as the launcher's."""
        group = sys.modules.get("torch.distributed")
        if group and group.is_available() and group.is_initialized():
            return [group.get_rank(), group.get_world_size()]
        if "RANK" in os.environ and "WORLD_SIZE" in os.environ:
            return [_number("RANK"), _number("WORLD_SIZE", 1)]
        return [_number(self.plan["rank_variable"]), _number(self.plan["size_variable"], 1)]

    def call_launcher(self, limit_s: float, **fields: Any) -> Any:
        """All hosts have the same plan, and only this host's keeper can be reached."""
        for address in self.plan["keepers"]:
            with contextlib.suppress(OSError), contextlib.closing(wire.Link.connect(address)) as link:
                files.use_keeper(address)
                link.send(json.dumps({"job_step": self.plan["number"], **fields}).encode())
                return json.loads(link.receive_bytes(_ANSWER_BYTES, limit_s) or "{}").get("value")
        return None


class StepMember(member.Member):
    """The member of a process that the site's launcher has started. A candidate's calls do nothing."""

    def __init__(self, process: Process) -> None:
        super().__init__()
        self._process, self._pid = process, os.getpid()
        self._has_reported, self._exit_status, self._spawned = False, 0, 0
        self.facts.update(rank=process.guess_rank(), ranks=1, is_careful=False, is_unchecked=False,
                          drill=process.plan["drill"], rewound=process.plan["rewound"], name=process.name,
                          previous=process.plan["previous"], start=process.plan["number"])
        self.before_spawn: Callable[[], None] = lambda: None
        self.output_shown: Callable[[], ContextManager[None]] = contextlib.nullcontext
        if process.known_rank is None:
            self.facts["candidate"] = process.label
        elif not self._report(process.known_rank, len(process.plan["ranks"])):
            raise SystemExit(f"onward: rank {process.known_rank} cannot reach onward on "
                             f"{socket.gethostname()}: expected a container that shares the host's network")
        process.show_to_children(self.is_connected)
        guard.SAVING.after_import("multiprocessing.popen_spawn_posix", self._hook_spawn)
        guard.OUTPUT.after_import("subprocess", self._hook_commands)
        atexit.register(self._exit)

    def _hook_commands(self, module: Any) -> None:
        """A Python that a repeated setup starts may be a rank, which would stay muted for ever."""
        def execute_child(plain: Any, popen: Any, words: Any, *arguments: Any, **options: Any) -> None:
            is_python = isinstance(words, (list, tuple)) and words and \
                os.path.basename(os.fsdecode(words[0])).startswith("python")
            with self.output_shown() if is_python else contextlib.nullcontext():
                plain(popen, words, *arguments, **options)

        guard.OUTPUT.replace(module.Popen, "_execute_child", execute_child)

    def _hook_spawn(self, module: Any) -> None:
        """Loading processes are daemons. Any other process may be a rank, and is known by its number."""
        def launch(plain: Any, popen: Any, child: Any) -> None:
            if child.daemon or os.getpid() != self._pid:
                return plain(popen, child)
            self.before_spawn()
            os.environ[_PROCESS], self._spawned = str(self._spawned), self._spawned + 1
            try:
                with self.output_shown():
                    return plain(popen, child)
            finally:
                del os.environ[_PROCESS]

        guard.SAVING.replace(module.Popen, "_launch", launch)

    def _report(self, rank: int, ranks: int) -> bool:
        process, self._has_reported = self._process, True
        with files.suspended():
            step_ranks.mark_as_rank()
        address = process.call_launcher(
            _REPORT_S, kind="rank", rank=rank, ranks=ranks, name=process.name, python=sys.executable,
            parent=process.parent.get("name", ""), program=process.program.encode(errors="replace").decode())
        end_s = time.monotonic() + _MEMBER_S
        while address and not self.is_connected and time.monotonic() < end_s:
            try:
                self.connect(f"{address}/{rank}")
            except ConnectionRefusedError:
                time.sleep(_LOOK_S)
        # Only mpirun may have started again since, which is no start of this script.
        self.facts["start"] = process.plan["number"]
        if self.is_connected:
            with files.suspended():
                step_ranks.mark_training(True)
            self._end_on_exit()
            if process.is_spawned:
                self._show_error_on_exit()
        return self.is_connected

    def _end_on_exit(self) -> None:
        """The member cannot see an exit status, and would take os._exit(0) for a kill."""
        plain = os._exit

        def exit_at_once(status: int) -> NoReturn:
            if status == 0 and os.getpid() == self._pid:
                self.await_backlog()
                self.send(member.ENDS)
            plain(status)

        vars(os)["_exit"] = exit_at_once

    def _show_error_on_exit(self) -> None:
        """torch.multiprocessing leaves a rank's exception to the parent, which a restart kills too soon."""
        plain = sys.exit

        def exit_and_show(status: Any = None) -> NoReturn:
            error = sys.exc_info()[1]
            if status and isinstance(error, Exception) and os.getpid() == self._pid:
                errors.show(self._process.run, error)
            plain(status)

        vars(sys)["exit"] = exit_and_show

    def join(self) -> bool:
        known, found = self._process.known_rank, self._process.find_rank()
        if known is not None and found != [known, self.facts["ranks"]]:
            self.fail_restore(f"the process that was rank {known} of {self.facts['ranks']} is now rank "
                              f"{found[0]} of {found[1]}. The variable RANK would tell the ranks apart")
        if not self._has_reported and self._report(*found):
            files.become_rank(self._process.run, self.facts["start"], self.facts.pop("candidate"),
                              self.facts["rank"], self.facts["ranks"])
            self._process.show_to_children(True)
        return self.is_connected

    def say(self, kind: int, text: str, code: int = 0, a: int = 0, b: int = 0) -> None:
        if self.is_connected or kind != member.WARNING or self._has_reported:
            super().say(kind, text, code, a, b)
            return
        if os.getpid() != self._pid:
            text, code = (f"{self._process.program} trains in a process that it has forked, so onward saves "
                          "nothing. The start method \"spawn\" of multiprocessing avoids that"), 1
        self._process.call_launcher(0, kind="script", what="unsaved" if code else "warning",
                                    text=" ".join(text.encode(errors="replace").decode().split())[:900])

    def lose(self) -> None:
        """The keeper is about to kill the whole step. An exit would let a shell run its next command."""
        if self.is_connected and os.getpid() == self._pid:
            self.close()
            time.sleep(_KILL_S)
            os.kill(self._pid, 9)

    def end(self, exit_status: int) -> None:
        self._exit_status = exit_status
        if exit_status == 0:
            self.send(member.ENDS)
            with files.suspended():
                step_ranks.mark_training(False)
            self.close()

    def exit(self, exit_status: int) -> NoReturn:
        """The step's end would reach the launcher before the member's report, which has the cause."""
        if self.is_connected:
            self.await_end(_KILL_S)
        os._exit(exit_status)

    def _exit(self) -> None:
        """Runs last. A rank that has failed waits for its end, or a shell would run its next command."""
        if os.getpid() != self._pid:
            return
        if "candidate" in self.facts and not self._process.parent:
            files.forget_candidate(self._process.run, self.facts["start"], self.facts["candidate"])
        if self._exit_status and self.is_connected:
            for stream in (sys.stdout, sys.stderr):
                with contextlib.suppress(AttributeError, ValueError, OSError):
                    stream.flush()
            self.await_end(_KILL_S)
