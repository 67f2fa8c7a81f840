"""How a rank finds onward's module."""
import pathlib
import shutil
import subprocess
import sys

import onward


def test_module_of_pip_is_found_from_another_python(tmp_path):
    package = pathlib.Path(onward.__file__).parent
    site, packages = tmp_path / "share" / "onward" / "site", tmp_path / "lib" / "python3.9" / "site-packages"
    shutil.copytree(package / "_site", site)
    packages.mkdir(parents=True)
    (packages / "onward").symlink_to(package)
    command = [sys.executable, "-IB", site / "onward_script.py", "--translate", "-", "0", "accelerate", "env"]
    assert "expected launch" in subprocess.run(command, capture_output=True, text=True, timeout=600).stderr


def test_children_of_a_rank_obey_terminate():
    program = """
import multiprocessing, signal, subprocess, time
from onward._script.signals import Signals
signal.signal(signal.SIGTERM, signal.SIG_IGN)  # as a rank begins
signals, began = Signals(), multiprocessing.Event()
command = subprocess.Popen(["sleep", "100"])
process = multiprocessing.get_context("fork").Process(target=lambda: (began.set(), time.sleep(100)))
process.start()
began.wait()
signal.raise_signal(signal.SIGTERM)
command.terminate(), process.terminate(), process.join()
print(command.wait(), process.exitcode)
"""
    assert subprocess.check_output([sys.executable, "-c", program], timeout=600) == b"-15 -15\n"
