"""Frozen weights, loading in place, and the choice of a GPU."""
import copy
import os

import pytest

torch = pytest.importorskip("torch")
from onward._runtime import failure  # noqa: E402
from onward._state import fingerprint  # noqa: E402
from onward._torch import gpu_choice, store  # noqa: E402
from onward._values import digests  # noqa: E402


@pytest.mark.parametrize("change", [
    lambda each: each.add_(1), lambda each: each.data[-1, -1:].add_(1e-3), lambda each: each.data.neg_(),
    lambda each: each.numpy().fill(0), lambda each: setattr(each, "data", each.data.flip(0))])
@pytest.mark.parametrize("dtype", [torch.float16, torch.float64])
def test_any_change_of_a_frozen_weight_is_seen(change, dtype):
    weight, names = torch.nn.Parameter(torch.rand(301, 999).to(dtype), False), fingerprint.Fingerprints()
    first = names.of(weight)
    assert first == fingerprint.compute(weight.T.contiguous().T)
    change(weight)
    assert first != names.of(weight) == fingerprint.compute(weight)


def test_a_change_through_an_older_array_is_seen():
    weight, names = torch.ones(5000), fingerprint.Fingerprints()
    array = weight.numpy()
    first, array[7] = names.of(weight), 2
    assert names.of(weight) != first


@pytest.mark.skipif(not hasattr(torch, "_lazy_clone"), reason="needs PyTorch 2.3")
def test_a_weight_that_was_only_read_is_not_hashed_again(monkeypatch):
    layer, names = torch.nn.Linear(300, 300).requires_grad_(False), fingerprint.Fingerprints()
    first = names.of(layer.weight)
    layer(torch.ones(2, 300, requires_grad=True)).sum().backward()
    layer.load_state_dict(layer.state_dict())
    monkeypatch.delattr(fingerprint, "compute")
    assert names.of(layer.state_dict()["weight"]) == first


def test_a_value_that_began_as_an_alias_of_the_model_leaves_that_alone(alike):
    class Best:
        def state_dict(self):
            return vars(self)

        def load_state_dict(self, state):
            vars(self).update(state)

    def program(task):
        torch.manual_seed(0)
        model, best = torch.nn.Linear(40, 40), Best()
        optimizer, best.weights = torch.optim.SGD(model.parameters(), 0.1, 0.9), model.state_dict()
        task.keep(model=model, optimizer=optimizer, best=best)
        for step in task.steps(range(3)):
            best.weights = copy.deepcopy(model.state_dict()) if step == 0 else best.weights
            for x in task.split(torch.ones(4, 40)):
                model(x).square().mean().backward()
            optimizer.step()
        return model.weight.tolist(), best.weights["weight"].tolist()

    alike(program)


def test_the_digest_of_a_tall_tensor_needs_no_list_of_its_rows(monkeypatch):
    tall = torch.arange(3e6) % 1000
    monkeypatch.setattr(torch.Tensor, "tolist", None)
    assert digests.differ(digests.digest(tall), digests.digest(tall.flip(0)))
    assert not digests.differ(digests.digest(tall), digests.digest(tall.double()))


@pytest.mark.parametrize("is_amd, before, after", [
    (False, {}, {"CUDA": "1"}),
    (False, {"CUDA": "GPU-a,GPU-b", "ROCR": "0,1"}, {"CUDA": "GPU-b", "ROCR": "0,1"}),
    (True, {"ROCR": "4,5", "CUDA": "4,5"}, {"ROCR": "5", "CUDA": "0"}),
    (True, {"ROCR": "4,5,6", "HIP": "0,2"}, {"ROCR": "6", "HIP": "0", "CUDA": "0"})])
def test_the_second_gpu_alone_is_shown(monkeypatch, is_amd, before, after):
    with monkeypatch.context() as patch:
        patch.setattr(os, "environ",
                      found := {f"{name}_VISIBLE_DEVICES": each for name, each in before.items()})
        gpu_choice.show_only(1, is_amd)
    assert {name.partition("_")[0]: each for name, each in found.items()} == after


def test_only_faults_of_the_hardware_blame_the_gpu():
    assert failure.is_of_gpu(RuntimeError("CUDA error: uncorrectable NVLink error detected"))
    assert not failure.is_of_gpu(RuntimeError("CUDA error: device-side assert triggered"))


def test_a_reader_makes_the_folder_of_its_store(tmp_path):
    """NFS would otherwise remember that the folder is missing."""
    with pytest.raises(RuntimeError, match="a worker was lost"):
        store.Store(str(tmp_path / "group"), 1, lambda: False).get("key")
    assert (tmp_path / "group").is_dir()


@pytest.mark.skipif(not torch.distributed.is_nccl_available(), reason="needs PyTorch with NCCL")
def test_the_real_nccl_is_found():
    from onward._torch import nccl
    assert nccl.functions()["GetErrorString"](7) == b"NCCL operation in progress"
