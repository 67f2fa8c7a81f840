"""One run of bench/goodput: starts a system on the lab's hosts, and strikes them by a fixed schedule.

The coordinators (onward's launcher and controller, torchft's lighthouse, torchrun's rendezvous) begin on n0.
DIRECTORY/run.json gets the times of the faults.
"""
import argparse
import json
import shlex
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Dict, List

HOSTS = ["n0", "n1", "n2", "n3"]
VICTIMS = {"kill": "n3", "error": "n2", "crash": "n3", "hang": "n1", "power": "n2", "link": "n3",
           "first": "n0", "wrong": "n3"}
SILENCE_S = 2  # Each system waits so long for a silent host, or for a worker that hangs.
WRONG_STEPS = 250
FIRST_FAULT_S = 3
SYSTEMS = ("onward", "onward-torchrun", "torchft", "torchrun", "ddp")  # The last one is the floor.


def sleep_until(moment: float) -> None:
    time.sleep(max(0, moment - time.time()))


class Run:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.directory: Path = options.directory
        self.program = [str(Path(__file__).with_name("goodput_train.py")), options.system,
                        *map(str, (self.directory, options.step, options.start, SILENCE_S))]

    def lab(self, *words: str, tool: str = "lab") -> None:
        subprocess.run([Path(self.options.lab).with_name(tool), *words], check=True, timeout=60)

    def start(self, host: str, log: str, line: str) -> None:
        """The process ends with the lab."""
        variables = ["OMP_NUM_THREADS=1", "GLOO_SOCKET_IFNAME=eth0", "TORCHFT_LIGHTHOUSE=http://n0:29510",
                     f"PYTHONPATH={Path(__file__).parents[1]}/python", "PYTHONDONTWRITEBYTECODE=1"]
        with open(self.directory / f"{log}.log", "ab") as output:
            subprocess.Popen([self.options.lab, "sh", host, f"export {shlex.join(variables)}; {line}"],
                             stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)

    def keep_running(self, host: str, log: str, command: List[str]) -> None:
        """Starts the command on the host again whenever it ends, as a cluster's scheduler would."""
        self.start(host, log, f"while :; do {shlex.join(command)}; sleep 0.1; done")

    def start_peer(self, host: str) -> None:
        """onward needs no such help: its launcher finds a host that is back."""
        if self.options.system == "torchft":
            if host == "n0":
                # If a waiting worker's time runs out within a step, each quorum leaves out another worker.
                self.keep_running(host, "lighthouse", [
                    str(Path(sys.executable).with_name("torchft_lighthouse")), "--min_replicas=2",
                    f"--join_timeout_ms={max(100, round(2000 * self.options.step))}",
                    f"--heartbeat_timeout_ms={1000 * SILENCE_S}"])
            self.keep_running(host, host, [sys.executable, *self.program])
        elif self.options.system in ("torchrun", "ddp"):
            # In the store of the rendezvous, restarted workers would find their predecessors' addresses.
            # All hosts return soon, so waiting for the fourth is cheaper than two restarts.
            self.keep_running(host, host, [
                "env", "TORCH_DISABLE_SHARE_RDZV_TCP_STORE=1", sys.executable, "-m", "torch.distributed.run",
                "--nnodes=4", "--nproc-per-node=1", "--max-restarts=1000", "--rdzv-backend=c10d",
                f"--rdzv-conf=keep_alive_interval={SILENCE_S}", "--rdzv-endpoint=n0:29400",
                "--rdzv-id=goodput", *self.program])

    def start_all(self) -> None:
        if self.options.system.startswith("onward"):
            verb, command = (
                ("run", ["--", sys.executable]) if self.options.system == "onward" else ("torchrun", [])
            )
            # A restore would take back the notes and the faults, unless their folder counts as a cache.
            self.start("n0", "onward", shlex.join([
                "env", f"PYTHON_EXEC={sys.executable}", f"XDG_CACHE_HOME={self.directory}",
                self.options.onward, verb, "--dir", str(self.directory), "--task", "task",
                "--hosts", "n[0-3]:1", "--agent", self.options.agent, "--max-restarts", "100",
                "--detect", str(SILENCE_S), "--hang", str(SILENCE_S if command else 0),
                *command, *self.program]))
        for host in HOSTS:
            self.start_peer(host)

    def await_training(self) -> None:
        deadline = time.time() + 3 * self.options.start + 10 * self.options.step + 180
        for log in (self.directory / f"{host}.steps" for host in HOSTS):
            while not log.exists() or log.read_text().count("step") < 5:
                if time.time() > deadline:
                    sys.exit(f"goodput: a host does not train: see {log}")
                time.sleep(0.2)

    def strike(self, kind: str, host: str) -> None:
        if kind == "link":
            self.lab("dead", host, "n2", tool="link")
        elif kind in ("crash", "power", "first"):
            self.lab("crash" if kind == "crash" else "kill", host)
        else:
            (self.directory / f"{host}.fault").symlink_to(kind)

    def repair(self, kind: str, host: str) -> None:
        if kind == "link":
            self.lab("mend", host, tool="link")
        elif kind in ("crash", "power", "first"):
            self.lab("boot", host)
            self.lab("sh", host, "mkdir /run/sshd; /usr/sbin/sshd -f", shlex.quote(self.options.sshd_config))
            self.start_peer(host)
        elif kind == "wrong":
            (self.directory / f"{host}.fault").unlink()
        # onward keeps such a host in quarantine until it is told of the repair.
        if self.options.system.startswith("onward") and kind in ("link", "wrong"):
            for each in "n2", host:
                subprocess.run([self.options.onward, "undrain", "--no-wait", "--dir", self.directory, "task",
                                each], stdout=subprocess.DEVNULL, check=False, timeout=60)

    def measure(self) -> Dict[str, Any]:
        options = self.options
        faults: List[Dict[str, Any]] = []
        begin = time.time()
        moment = begin + FIRST_FAULT_S
        if options.system == "ddp":
            moment += options.interval
        for kind in options.faults if options.system != "ddp" else ():
            sleep_until(moment)
            faults.append({"kind": kind, "time": time.time()})
            self.strike(kind, VICTIMS[kind])
            sleep_until(moment + (WRONG_STEPS * options.step if kind == "wrong" else options.down))
            is_process = kind in ("kill", "error", "hang")
            faults[-1].update(host=VICTIMS[kind], back=faults[-1]["time"] if is_process else time.time())
            self.repair(kind, VICTIMS[kind])
            moment += options.interval
        sleep_until(moment)
        return {"system": options.system, "step_s": options.step, "begin": begin, "end": time.time(),
                "start_s": options.start, "faults": faults}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--faults", nargs="+", choices=VICTIMS, required=True)
    for name in "onward", "lab", "agent", "sshd-config":
        parser.add_argument(f"--{name}", required=True, metavar="PATH")
    for name in "step", "start", "interval", "down":
        parser.add_argument(f"--{name}", type=float, required=True, metavar="SECONDS")
    run = Run(parser.parse_args())
    run.start_all()
    run.await_training()
    (run.directory / "run.json").write_text(json.dumps(run.measure(), indent=1))


if __name__ == "__main__":
    main()
