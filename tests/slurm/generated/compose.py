"""A job script with people's habits, and what befalls it, from a seed. `python3 compose.py SEED` prints both.

A requeue repeats the script's own commands, and onward cannot undo those. So only the commands after the last
line append to a file that nothing empties. A script moves old files aside to `attic`, which is not compared.
"""
import random
import sys
from dataclasses import dataclass, field

TIME_LIMIT, PREEMPTION, LOST_NODE = "time limit", "preemption", "lost node"


@dataclass(frozen=True)
class Strike:
    kind: str
    lines: str  # Each letter names a line that runs at that moment.
    steps: int  # since the lines' start, or since the strike before
    node: int = 0  # among those of the job


@dataclass(frozen=True)
class Job:
    script: str
    strikes: list[Strike]


@dataclass(frozen=True)
class Shape:
    nodes: int
    ranks: int  # of each line
    directives: str
    steps: tuple[str, ...] = ("",)  # srun's options for the size of a line
    side_by_side: bool = False
    has_fixed_nodes: bool = True  # Otherwise the script cannot know which nodes' disks a line sees.


SHAPES = {  # with their weights
    Shape(1, 1, "-c 2", ("", "-n 1", "-N 1 -n 1 -c 2", "--exclusive -n 1")): 6,
    Shape(1, 2, "-n 2", ("", "-n 2", "--ntasks-per-node=2")): 2,
    Shape(2, 2, "--ntasks-per-node=1 -c 2", ("", "--nodes=$SLURM_NNODES --ntasks=2", "-m cyclic")): 4,
    Shape(3, 2, "--ntasks-per-node=1 -c 2", ('-N 2 -n 2 -w "$two"',)): 2,
    Shape(3, 2, "--ntasks-per-node=1 -c 2", ("-N 2 -n 2 -r 0", "-N 2 -n 2"), has_fixed_nodes=False): 2,
    Shape(1, 1, "-n 2", ("--exact -n 1", "--exclusive -n 1", "--overlap -n 1"), True): 2,
    Shape(2, 1, "-n 2 -c 2", ("-N 1 -n 1", "--exclusive -N 1 -n 1"), True, has_fixed_nodes=False): 2,
}
DIRECTIVES = {  # with their shares
    "--open-mode=append": 0.7, "--no-kill": 0.4, "--requeue": 0.2, "--qos=scavenger": 0.3, "--exclusive": 0.1,
    "--mem-per-cpu=2G": 0.2, "--error=slurm.err": 0.2, "--export=ALL": 0.1, "--job-name=my.run": 0.3,
}
OPTIONS = ("--cpu-bind=cores", "--label", "--unbuffered", "--kill-on-bad-exit=1", "--wait=60", "--export=ALL",
           "--job-name=train", "--mem-per-cpu=900M", "--input=none", "--quiet", "--mem-bind=local")
EMPTYING = ("> {}", "> {} 2>&1", "&> {}", "| tee {}", "2>&1 | tee {}", "| tee {} > /dev/null")
APPENDING = (">> {}", ">> {} 2>&1", "2>&1 | tee -a {}")


@dataclass
class Line:
    name: str
    before: list[str] = field(default_factory=list)
    command: str = ""
    after: list[str] = field(default_factory=list)

    @property
    def folder(self) -> str:
        return f"$out_{self.name}"


class Composer:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.program = "python3 $PROGRAMS/{}/work.py" if seed % 10 == 0 else "$PROGRAMS/{}/work"
        self.shape = self.random.choices(list(SHAPES), list(SHAPES.values()))[0]
        self.requeues_itself = not self.shape.side_by_side and self.chance(0.1)
        self.has_gpus = self.chance(0.4)
        self.top: list[str] = []

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def pick(self, *choices: str) -> str:
        return self.random.choice(choices)

    def head(self) -> list[str]:
        directives = [f"-N {self.shape.nodes} {self.shape.directives}", "--output=slurm.out"]
        directives += [directive for directive, share in DIRECTIVES.items() if self.chance(share)]
        directives += ["--gres=gpu:2"] * self.has_gpus
        head = ["#!/bin/bash", *(f"#SBATCH {directive}" for directive in directives)]
        head += [self.pick("", "set -e", "set -euo pipefail", "set -x"), "home=$SLURM_SUBMIT_DIR"]
        if self.shape.ranks > 1:
            head += ["export MASTER_ADDR=$(scontrol show hostnames | sed -n 1p)",
                     "export MASTER_PORT=" + self.pick("29500", "$((20000 + RANDOM % 9999))")]
        if self.shape.nodes == 3:
            head += ["two=$(scontrol show hostnames | sed -n 1,2p | paste -sd,)"]
        return head

    def stage_data(self) -> str:
        everywhere = "srun -N $SLURM_NNODES -n $SLURM_NNODES --ntasks-per-node=1"
        working = 'srun -N 2 -n 2 -w "$two"' if self.shape.has_fixed_nodes else everywhere
        where = {1: "", 2: everywhere, 3: self.pick(everywhere, working)}[self.shape.nodes]
        command, data = self.random.choice([
            ("", "$home/data"),
            ("", "$home/data"),
            ("seq 7 99 > prepared", "$home/prepared"),
            ("rm -rf inputs; mkdir inputs; cp data inputs", "$home/inputs/data"),
            ("sbcast -f data /tmp/data", "/tmp/data"),
            (f"{where} cp data /tmp/data-$SLURM_JOB_ID", "/tmp/data-$SLURM_JOB_ID"),
            (f"{where} cp -p data /dev/shm", "/dev/shm/data"),
        ])
        self.top.append(command)
        return data

    def make_shared_folder(self, line: Line) -> None:
        folder = line.folder
        name = self.pick("out", "out", "runs/job-$SLURM_JOB_ID")
        cleaning = "" if self.requeues_itself else self.pick(
            "", f"rm -rf {folder}", f"rm -f {folder}/model-*", f"rm -f {folder}/*",
            f"mkdir -p {folder}; truncate -s 0 {folder}/rank-0.csv",
            f"mkdir -p attic; if [ -d {folder} ]; then mv {folder} $(mktemp -d -p attic); fi")
        place = self.top if self.chance(0.5) else line.before
        place += [f"out_{line.name}=$home/{name}-{line.name}", cleaning, f"mkdir -p {folder}"]

    def make_dated_folder(self, line: Line) -> None:
        stamp = self.pick("%Y%m%d-%H%M%S", "%F_%H-%M-%S", "%s")
        line.before += [f"out_{line.name}=$home/{line.name}-at-$(date +{stamp})", f"mkdir -p {line.folder}",
                        self.pick("", f"cp data {line.folder}/config")]

    def make_local_folder(self, line: Line) -> None:
        folder, target = line.folder, f"$home/fetched-{line.name}"
        name = self.pick(f"/tmp/{line.name}", f"$TMPDIR/$USER-$SLURM_JOB_ID-{line.name}",
                         f"/tmp/job-$SLURM_JOB_ID-{line.name}", "$(mktemp -d)")
        line.before += [f"out_{line.name}={name}", f"mkdir -p {folder} {target}"]
        copy = f"cp -r {folder}/. {target}"
        if line.name == "a" and self.chance(0.3):
            line.before.append(f"trap '{copy}; rm -rf {folder}' EXIT")
        else:
            line.after.append(self.pick(f"srun {copy}" if self.shape.nodes == 2 else copy,
                                        f"mv {folder}/* {target}", f"tar -cC {folder} . | tar -xC {target}"))

    def redirect(self, line: Line, may_be_in_folder: bool) -> str:
        log = f"{line.folder if may_be_in_folder and self.chance(0.4) else '$home'}/{line.name}.log"
        if self.chance(0.25):
            return ""
        if not self.shape.side_by_side and self.chance(0.15):
            self.top.append(self.pick("", ": > all.log"))
            return self.pick(*APPENDING).format("$home/all.log")
        line.after.insert(0, self.pick("", f"grep -c 'step {line.name} ' {log} > count-{line.name}"))
        if self.chance(0.6):
            return self.pick(*EMPTYING).format(log)
        line.before.append(self.pick("", f"rm -f {log}", f"echo heading > {log}"))
        return self.pick(*APPENDING).format(log)

    def launcher(self) -> str:
        if self.shape.nodes == self.shape.ranks == 1 and self.chance(0.25):
            return "${ONWARD:+onward exec}"
        options = [self.pick(*self.shape.steps), *self.random.sample(OPTIONS, self.random.randint(0, 3))]
        if self.has_gpus:
            options.append("--gres=gpu:1" if self.shape.side_by_side else self.pick("", "--gpu-bind=none"))
        return " ".join(filter(None, ["$ONWARD srun", *options]))

    def line(self, name: str, data: str) -> Line:
        line = Line(name)
        folder, launcher = line.folder, self.launcher()
        makers = [self.make_shared_folder] * 3
        if not self.requeues_itself:
            makers += [self.make_dated_folder] + [self.make_local_folder] * 2 * self.shape.has_fixed_nodes
        make_folder = self.random.choice(makers)
        make_folder(line)
        on_all_nodes = make_folder != self.make_local_folder or self.shape.nodes == 1
        if make_folder != self.make_local_folder:
            line.after.append(self.pick("", f"rm {folder}/model-?0", f"mv {folder}/best best-{name}",
                                        f"gzip -nf {folder}/rank-0.csv", f"ls {folder} > listing-{name}"))
        line.after.insert(0, f"cp {folder}/result result-{name}")
        told = self.pick("argument", "argument", "variable", "directory" if on_all_nodes else "argument")
        mode = "r" if self.requeues_itself else self.pick("w", "a")
        program = f"{self.program.format(name)} {name} {data} {mode}" + f" {folder}" * (told == "argument")
        within = self.chance(0.3)
        redirection = self.redirect(line, on_all_nodes or not within)
        if not redirection and "srun" in launcher and self.chance(0.4):
            launcher += f" --output=$home/{name}{self.pick('', '-job-%j', '-%t')}.log"
        if within and self.shape.ranks > 1:  # Ranks that empty one log would race.
            redirection = redirection.replace(".log", r".log\${SLURM_PROCID#0}")
        program = f"{program} {redirection}".strip()
        command = f'{launcher} bash -c "{program}"' if within else f"{launcher} {program}"
        line.command = {"argument": command, "variable": f"OUT={folder} {command}",
                        "directory": f"(cd {folder} && {command})"}[told]
        return line

    def stage(self, names: str, data: str) -> list[str]:
        lines = [self.line(name, data) for name in names]
        commands = [command for line in lines for command in line.before]
        if len(lines) > 1 or self.chance(0.1):
            commands += [f"{line.command} &" for line in lines] + ["wait"]
        else:
            commands.append(lines[0].command)
        if self.requeues_itself:
            ending = self.pick("exit", "sleep 600")
            commands.append(f"[ -e $out_a/result ] || {{ scontrol requeue $SLURM_JOB_ID; {ending}; }}")
        return commands + [command for line in lines for command in line.after]

    def strikes(self, stages: list[str]) -> list[Strike]:
        if self.chance(0.1):
            return []
        kinds = [self.pick(TIME_LIMIT, PREEMPTION, PREEMPTION, LOST_NODE, LOST_NODE)]
        kinds += [self.pick(PREEMPTION, LOST_NODE)] * self.chance(0.2)
        places = sorted(self.pick(*stages, stages[-1]) for _ in kinds)
        return [Strike(kind, lines, self.random.randint(10, 30), self.random.randrange(self.shape.nodes))
                for kind, lines in zip(kinds, places)]

    def job(self) -> Job:
        plans = ("ab", "ab", "a bc", "ab c") if self.shape.side_by_side else ("a", "a", "a b", "a b", "a b c")
        stages = ["a"] if self.requeues_itself else self.pick(*plans).split()
        head, data, body = self.head(), self.stage_data(), []
        for names in stages:
            body += self.stage(names, data)
            data = self.pick(data, f"$home/result-{names[0]}")
        ending = ["cat result-? >> table", self.pick("", "", "", "srun -N 1 -n 1 cp table copy", "exit 3")]
        commands = head + self.top + body + ending
        return Job("".join(f"{command.strip()}\n" for command in commands if command), self.strikes(stages))


if __name__ == "__main__":
    job = Composer(int(sys.argv[1])).job()
    print(job.script, *(f"# {strike}\n" for strike in job.strikes), sep="", end="")
