"""The ranks of `onward torchrun` begin here, and so does each Python of a job step. See _script/entry.py.

A job step may have a Python of any age, so this file has no annotations.
"""
import glob
import os
import sys

# These programs never train in their own process. Following them would only cost time.
_TOOLS = ("torchrun torch.distributed.run torch.distributed.launch accelerate accelerate-launch deepspeed "
          "deepspeed.launcher.launch pip pip3 conda mamba poetry venv tensorboard").split()


def _run_as_it_is():  # type: () -> None
    """Executes the user's own command again. libonward-entry then leaves the process alone."""
    with open("/proc/self/cmdline", "rb") as file:
        command = file.read().split(b"\0")[:-1]
    at = command.index(b"--job-step")
    os.environ["LD_PRELOAD"] = os.environ.get("LD_PRELOAD", "").rpartition(":")[0]
    os.environ["ONWARD_AS_IT_IS"] = str(os.getpid())
    os.environ.pop("ONWARD_PROCESS", None)
    if os.environ.get("PYTHONHASHSEED") == "20261":
        del os.environ["PYTHONHASHSEED"]
    os.execv(os.readlink("/proc/self/exe"), command[:at - 1] + command[at + 1:])


def _is_other_program(words):  # type: (list[str]) -> bool
    """Python itself words the error for a script that is missing."""
    if words[0] == "-c" and "spawn_main" not in words[1]:  # multiprocessing starts its helpers so, too.
        return True
    run = os.path.dirname(os.path.dirname(os.environ.get("ONWARD_JOB_STEP", "")))
    was_removed = os.path.isfile(os.path.join(run, "first-versions/tree" + os.path.realpath(words[0])))
    is_source = was_removed or words[0].startswith("-") or os.path.isdir(words[0]) \
        or os.path.isfile(words[0]) and os.access(words[0], os.R_OK) \
        and not words[0].endswith((".pyc", ".pyz", ".pex", ".zip"))
    return sys.version_info < (3, 9) or os.path.basename(words[words[0] == "-m"]) in _TOOLS or not is_source


if __name__ == "__main__":
    if sys.argv[1:2] == ["--job-step"] and _is_other_program(sys.argv[2:]):
        _run_as_it_is()
    _here = os.path.dirname(os.path.realpath(__file__))
    # The module lies two folders up in a source tree, and in python/ beside an installed site/.
    _places = [each for each in (os.path.dirname(os.path.dirname(_here)), os.path.join(_here, "..", "python"))
               if os.path.isdir(os.path.join(each, "onward", "_script"))]
    _given = [each for each in sys.path if os.path.realpath(each) != _here]
    # pip installs the module for one Python, and torchrun may run another.
    # That folder is in sys.path for this import alone, so the script sees none of its other packages.
    _of_pip = glob.glob(os.path.join(glob.escape(_here), "..", "..", "..", "lib*", "python*", "*-packages"))
    sys.path[:] = _places[:1] + _given + _of_pip
    try:
        from onward._script import entry
    except Exception as _error:
        if sys.argv[1:2] != ["--job-step"]:
            raise
        sys.stderr.write("onward: warning: nothing is saved, since onward cannot be imported in %s: %r\n"
                         % (sys.executable, _error))
        _run_as_it_is()
    sys.path[:] = _given + [os.path.normpath(each) for each in _places[:1] if each not in _given]
    entry.main(sys.argv[1:], _run_as_it_is)
