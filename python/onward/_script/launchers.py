"""Turns a line of `accelerate launch` or `deepspeed` into one of `onward torchrun`, by their own parsers."""
import os
import subprocess
import sys
from typing import Any, Dict, List, Mapping, NoReturn, Optional

_OF_RANK = ("RANK", "LOCAL_RANK", "WORLD_SIZE", "LOCAL_WORLD_SIZE", "MASTER_ADDR", "MASTER_PORT")


class _Line:
    def __init__(self, onward: str, own: List[str]) -> None:
        self.own, self._onward, self._environment = own, onward, dict(os.environ)

    def execute(
        self, options: List[str], command: List[str], variables: Mapping[str, Optional[str]]
    ) -> NoReturn:
        """The variables become options, so that a resume has them too. None removes one."""
        changed = [f"--env={name}" if value is None else f"--env={name}={value}"
                   for name, value in sorted(variables.items())
                   if value is None or self._environment.get(name) != value]
        sys.stdout.flush()
        os.execve(
            self._onward,
            [self._onward, "torchrun", *self.own, *changed, *options, *command],
            self._environment,
        )


def _accelerate(line: _Line, words: List[str]) -> None:
    if words[0] != "launch":
        sys.exit(f"onward: accelerate {words[0]}: expected launch, behind onward's own options")
    import torch.distributed.run as torchrun
    from accelerate.commands import launch

    def run(given: Any) -> None:
        options = []
        for action in torchrun.get_args_parser()._actions:
            value = getattr(given, action.dest, None)
            if action.option_strings and value is not None and str(value) != str(action.default) \
                    and action.dest not in ("help", "monitor_interval", "rdzv_conf"):
                name = next(each for each in action.option_strings if each.startswith("--"))
                options += [f"{name}={value}"] if action.nargs != 0 else [name] if value else []
        line.execute(options, [given.training_script, *given.training_script_args], os.environ)

    def start(process: Any, command: Any, *more: Any, **options: Any) -> None:
        if arguments.training_script not in command:
            plain_start(process, command, *more, **options)
            return
        if command[0] != sys.executable and not arguments.no_python:
            sys.exit(f"onward: accelerate would start {command[0]}; expected its standard launcher, as with "
                     "--deepspeed_multinode_launcher standard")
        variables = {**(options.get("env") or os.environ), **dict.fromkeys(_OF_RANK)}
        line.execute(["--no-python"], command, variables)

    parser = launch.launch_command_parser()
    arguments = parser.parse_args(words[1:])
    torchrun.run = run
    plain_start = subprocess.Popen.__init__
    setattr(subprocess.Popen, "__init__", start)
    launch.launch_command(arguments)
    sys.exit("onward: accelerate has started no ranks on this machine; expected a line for CPUs or GPUs")


def _find_devices(given: Any, runner: Any, accelerator: Any) -> Dict[str, List[Any]]:
    pool = runner.fetch_hostfile(given.hostfile) if os.path.exists(given.hostfile) else None
    visible = os.environ.get(accelerator.visible_devices_envs()[0])
    if not pool and visible and not (given.include or given.exclude or given.num_gpus > 0):
        return {"localhost": visible.split(",")}
    slots = pool or {"localhost": max(accelerator.device_count(), given.num_gpus, *(
        int(each) + 1 for each in given.include.partition(":")[2].split(",") if each.isdigit()))}
    active = runner.parse_inclusion_exclusion(slots, given.include, given.exclude)
    return {
        host: list(range(given.num_gpus)) if given.num_gpus > 0 else each for host, each in active.items()
    }


def _deepspeed(line: _Line, words: List[str]) -> None:
    from deepspeed.accelerator import get_accelerator
    from deepspeed.launcher import runner
    for index, word in enumerate(line.own):  # The file's slots are DeepSpeed's to read.
        if word.partition("=")[0] == "--hostfile":
            end = index + (1 if "=" in word else 2)
            words, line.own[index:end] = line.own[index:end] + words, []
    given = runner.parse_args(words)
    for name in ("autotuning", "elastic_training", "bind_cores_to_rank", "no_ssh"):
        if getattr(given, name, None):
            sys.exit(f"onward: deepspeed --{name}: onward lacks this option; expected a command without it")
    devices = _find_devices(given, runner, get_accelerator())
    first = next(iter(devices.values()))
    if not first or any(each != first for each in devices.values()):
        sys.exit(
            f"onward: deepspeed: the hosts have the devices {devices}; expected the same on each, and some"
        )
    options = [
        f"--nproc-per-node={len(first)}",
        *([f"--nnodes={given.num_nodes}"] if given.num_nodes > 0 else []),
    ]
    options += ["--hosts=" + ",".join(devices)] if list(devices) != ["localhost"] else []
    options += ["--module"] * given.module + ["--no-python"] * given.no_python
    variables = {
        "LOCAL_SIZE": str(len(first)),
        "CROSS_RANK": "${group_rank}",
        "CROSS_SIZE": "${group_world_size}",
    }
    if given.include or given.exclude:
        variables.update(dict.fromkeys(get_accelerator().visible_devices_envs(), ",".join(map(str, first))))
    for folder in runner.DEEPSPEED_ENVIRONMENT_PATHS if len(devices) > 1 else ():
        if os.path.isfile(path := os.path.join(folder, runner.DEEPSPEED_ENVIRONMENT_NAME)):
            with open(path) as file:
                variables.update(each.strip().partition("=")[::2] for each in file if "=" in each)
    local_rank = [] if given.no_local_rank else ["--local_rank=${local_rank}"]
    line.execute(options, [given.user_script, *local_rank, *given.user_args], variables)


def main(words: List[str]) -> None:
    """The words are onward's path, the number of its own options, the launcher's name, and all arguments."""
    onward, count, name, *rest = words
    os.environ.setdefault("PYTHON_EXEC", sys.executable)
    (_accelerate if name == "accelerate" else _deepspeed)(_Line(onward, rest[:int(count)]), rest[int(count):])
