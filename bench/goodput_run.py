"""One run of bench/goodput: starts a system on the lab's hosts, and strikes them by a fixed schedule.

The coordinators (onward's controller, torchft's lighthouse, torchrun's rendezvous) are on n0. So n0 never
goes down, but its worker is killed like any other. DIRECTORY/run.json gets the times of the faults.
"""
import argparse
import itertools
import json
import shlex
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Dict, List, Optional

HOSTS = ["n0", "n1", "n2", "n3"]
HEARTBEAT_LIMIT_S = 1
FIRST_FAULT_S = 5


def sleep_until(moment: float) -> None:
    time.sleep(max(0, moment - time.time()))


class Run:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.directory: Path = options.directory
        self.program = [str(Path(__file__).with_name("goodput_train.py")), options.system,
                        str(self.directory), str(options.step), str(options.start)]
        self.children: List["subprocess.Popen[bytes]"] = []
        self.booted = dict.fromkeys(HOSTS, 0.0)

    def lab(self, *words: str, check: bool = True) -> bool:
        return subprocess.run([self.options.lab, *words], check=check, timeout=60).returncode == 0

    def start(self, log: str, command: List[str]) -> None:
        with open(self.directory / f"{log}.log", "ab") as output:
            self.children.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output,
                                                  stderr=subprocess.STDOUT))

    def keep_running(self, host: str, log: str, command: List[str]) -> None:
        """Starts the command on the host again whenever it ends, as a cluster's scheduler would."""
        variables = "OMP_NUM_THREADS=1 GLOO_SOCKET_IFNAME=eth0 TORCHFT_LIGHTHOUSE=http://n0:29510"
        self.start(log, [self.options.lab, "sh", host,
                         f"while :; do {variables} {shlex.join(command)}; sleep 0.1; done"])

    def start_peer(self, host: str) -> None:
        """onward needs no such help: its launcher finds a host that is back."""
        if self.options.system == "torchft":
            self.keep_running(host, host, [sys.executable, *self.program])
        elif self.options.system == "torchrun":
            # In the store of the rendezvous, restarted workers would find their predecessors' addresses.
            self.keep_running(host, host, [
                "env", "TORCH_DISABLE_SHARE_RDZV_TCP_STORE=1", sys.executable, "-m", "torch.distributed.run",
                "--nnodes=3:4", "--nproc-per-node=1", "--max-restarts=1000", "--rdzv-backend=c10d",
                "--rdzv-endpoint=n0:29400", "--rdzv-id=goodput", *self.program])

    def start_all(self) -> None:
        if self.options.system == "onward":
            self.start("onward", [
                self.options.onward, "run", "--dir", str(self.directory), "--task", "task", "-n", "4",
                "--hosts", ",".join(HOSTS), "--agent", f"{self.options.lab} agent", "--max-restarts", "100",
                "--detect", str(HEARTBEAT_LIMIT_S), "--", sys.executable, *self.program])
        elif self.options.system == "torchft":
            # If a waiting worker's time runs out within a step, each quorum leaves out another worker.
            quorum_s = self.options.quorum or max(0.1, 2 * self.options.step)
            self.keep_running("n0", "lighthouse", [
                str(Path(sys.executable).with_name("torchft_lighthouse")), "--min_replicas=2",
                f"--join_timeout_ms={round(1000 * quorum_s)}",
                f"--heartbeat_timeout_ms={1000 * HEARTBEAT_LIMIT_S}"])
        for host in HOSTS:
            self.start_peer(host)

    def lines(self, host: str, kind: str) -> List[List[str]]:
        path = self.directory / f"{host}.steps"
        whole = path.read_text().split("\n")[:-1] if path.exists() else []
        return [line.split()[1:] for line in whole if line.startswith(kind)]

    def await_training(self) -> None:
        deadline = time.time() + 3 * self.options.start + 10 * self.options.step + 120
        while any(len(self.lines(host, "step")) < 5 for host in HOSTS):
            if time.time() > deadline or any(child.poll() is not None for child in self.children):
                sys.exit(f"goodput: {self.options.system} does not train on all hosts: see {self.directory}")
            time.sleep(0.2)

    def newest_program(self, host: str) -> Optional[str]:
        pids = [pid for begun, pid in self.lines(host, "start") if float(begun) > self.booted[host]]
        return pids[-1] if pids else None

    def boot(self, host: str) -> None:
        self.lab("boot", host)
        self.booted[host] = time.time()

    def strike(self, kind: str, host: str) -> Dict[str, Any]:
        """The fault takes effect between `begin` and `end`. A kill misses if no program runs on the host."""
        pid = self.newest_program(host)
        begin = time.time()
        if kind == "kill":
            hit = pid is not None and self.lab("sh", host, "kill", "-KILL", pid, check=False)
        else:
            hit = self.lab("crash" if kind == "crash" else "kill", host)
        fault = {"kind": kind, "host": host, "begin": begin, "end": time.time(), "hit": hit}
        if kind != "kill":
            sleep_until(begin + self.options.down)
            self.boot(host)
            self.start_peer(host)
        return fault

    def measure(self) -> Dict[str, Any]:
        workers, hosts = itertools.cycle(HOSTS[::-1]), itertools.cycle(HOSTS[1:])
        begin, faults = time.time(), []
        count = round(self.options.duration / self.options.interval)
        for number, kind in zip(range(count), itertools.cycle(self.options.faults)):
            sleep_until(begin + FIRST_FAULT_S + number * self.options.interval)
            faults.append(self.strike(kind, next(workers if kind == "kill" else hosts)))
        sleep_until(begin + self.options.duration)
        return {"system": self.options.system, "step_s": self.options.step, "begin": begin,
                "end": time.time(), "faults": faults}

    def end_all(self) -> None:
        """Leaves freshly booted hosts for the next run."""
        for child in self.children:
            child.terminate()
            try:
                child.wait(timeout=20)
            except subprocess.TimeoutExpired:
                child.kill()
        for host in HOSTS:
            self.lab("crash", host)
            self.boot(host)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("system", choices=["onward", "torchrun", "torchft"])
    parser.add_argument("directory", type=Path)
    parser.add_argument("--faults", nargs="+", choices=["kill", "crash", "power"], required=True)
    for name in "onward", "lab":
        parser.add_argument(f"--{name}", required=True, metavar="PATH")
    for name in "step", "start", "duration", "interval", "down", "quorum":
        parser.add_argument(f"--{name}", type=float, required=True, metavar="SECONDS")
    run = Run(parser.parse_args())
    try:
        run.start_all()
        run.await_training()
        (run.directory / "run.json").write_text(json.dumps(run.measure(), indent=1))
    finally:
        run.end_all()


if __name__ == "__main__":
    main()
