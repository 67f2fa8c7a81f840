"""Trainings that do on a CPU what libraries do around GPUs: python shapes_devices.py NAME."""
import torch

from shapes import begin, main, update


def overwritten_outputs():
    """torch.compile with mode="reduce-overhead" invalidates the outputs of a CUDA graph's earlier run so."""
    def invalidate(tensor):
        storage = tensor.untyped_storage()._cdata
        torch._C._set_storage_access_error_msg(tensor, "overwritten by a later run")
        torch._C._set_storage_data_ptr_access_error_msg(storage, "overwritten by a later run")

    model, optimizer = begin()
    losses = []
    for _ in range(14):
        output = model(torch.randn(4, 4))
        loss = output.square().mean()
        loss.backward()
        optimizer.step()
        optimizer.zero_grad()
        losses.append(loss.item())
        alias = output.detach()
        invalidate(output)  # An evaluation has run the graph again.
        invalidate(loss)
    return losses, alias.shape


def offload_to_nvme():
    from deepspeed.runtime.swap_tensor.optimizer_utils import OptimizerSwapper

    model, optimizer = begin()
    swapper = type("PartitionedOptimizerSwapper", (OptimizerSwapper,), {})()
    for _ in range(4):
        update(model, optimizer, torch.randn(4, 4))
    return bool(swapper)


if __name__ == "__main__":
    main(globals())
