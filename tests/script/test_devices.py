"""What libraries do around GPUs, as far as a CPU shows it. tests/gpu/habits.mpi has the rest."""
import subprocess
import sys

import pytest
import torch


@pytest.mark.skipif(not hasattr(torch._C, "_set_storage_data_ptr_access_error_msg"), reason="an old PyTorch")
def test_overwritten_outputs_of_a_graph_are_no_state(task):
    made = task("shapes_devices.overwritten_outputs")
    expected, first = made.run_plain(), made.start(saves=lambda step: step == 7)
    assert (first.result, first.warnings) == (expected, []), made.text("work.err")
    again = made.start(7)
    assert (again.difference, again.warnings) == (None, []), made.text("work.err")
    assert again.result["value"] == expected["value"]


def test_offload_to_nvme_is_refused_before_a_step(task, tmp_path, monkeypatch):
    folder = tmp_path / "site-packages" / "deepspeed" / "runtime" / "swap_tensor"
    folder.mkdir(parents=True)
    (folder.parents[1] / "__init__.py").touch()
    (folder / "optimizer_utils.py").write_text("class OptimizerSwapper:\n    pass\n")
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    made = task("shapes_devices.offload_to_nvme")
    assert made.run_plain()
    outcome = made.start()
    assert (outcome.steps, outcome.result) == ([], {}) and outcome.failure


@pytest.mark.skipif(not torch.version.cuda, reason="needs a PyTorch for CUDA")
def test_driver_is_guarded_within_the_import_that_brings_pytorch_in(tmp_path):
    (tmp_path / "asking_library.py").write_text(
        "import torch\nprint(torch._C._cuda_getDeviceCount.__name__, flush=True)\n")
    program = f"""
import socket, sys
from onward._script import preload
sys.path.append({str(tmp_path)!r})
preloader = preload._Preloader(".", {{"listener": socket.socket().detach(), "left_out": []}})
preloader.load({{"steps": ["asking_library"], "uses_gpus": True, "origins": {{}}}})
"""
    assert subprocess.check_output([sys.executable, "-c", program], timeout=600) == b"count_gpus\n"
