"""The arguments of FSDPStrategy, and modules that call fully_shard() in configure_model()."""
import copy
import functools
import os
import sys
import types
from typing import Any, Callable, Dict, Optional

import torch

from ..trainers import sharding
from ..trainers.session import Session
from . import metrics, refusals
from .private import fabric, pl

_RESHARDS = {"FULL_SHARD": True, "SHARD_GRAD_OP": False}
_USED = ("auto_wrap_policy", "activation_checkpointing_policy", "sharding_strategy", "mixed_precision")
_WITHOUT_EFFECT = ("state_dict_type", "use_orig_params", "limit_all_gathers", "forward_prefetch",
                   "backward_prefetch", "sync_module_states")
_REFUSED = ("cpu_offload", "device_mesh", "process_group", "ignored_modules", "ignored_states",
            "param_init_fn", "activation_checkpointing")
_ATTRIBUTE = "_onward_shards"


def take_options(settings: Dict[str, Any]) -> Dict[str, Any]:
    """Takes the arguments of FSDPStrategy out of `settings`. Any one of them asks for sharding."""
    options = {name: settings.pop(name) for name in (*_USED, *_WITHOUT_EFFECT, *_REFUSED) if name in settings}
    strategy = options.get("sharding_strategy") or "FULL_SHARD"
    name = str(getattr(strategy, "name", strategy)).upper()
    refusals.refuse({f"sharding_strategy={name}": name not in _RESHARDS}, " or ".join(_RESHARDS))
    refusals.refuse({each: getattr(options.get(each), "offload_params", options.get(each))
                     for each in _REFUSED}, "only " + ", ".join(_USED))
    return options and {**options, "reshards": _RESHARDS[name]}


def make_mesh(device: torch.device) -> Any:
    """For module.device_mesh. It leaves the task as it is, since configure_model() may shard nothing."""
    from ..sharded import private
    try:
        private.check()
    except RuntimeError:
        return None
    from ..sharded.fsdp import Mesh

    class NamedMesh(Mesh):
        def __getitem__(self, name: str) -> Any:
            return {"data_parallel": self, "tensor_parallel": types.SimpleNamespace(size=lambda: 1)}[name]

    return NamedMesh(device.type, 0, 1)


def has_units(module: torch.nn.Module) -> bool:
    """Whether fully_shard() was applied to it, or within it."""
    kind = getattr(sys.modules.get("torch.distributed.fsdp"), "FSDPModule", ())
    return any(isinstance(each, kind) for each in module.modules())


class _Root(torch.nn.Module):
    """The outermost unit. FSDP2 gathers a unit for forward(), and Lightning calls training_step()."""

    def __init__(self, module: pl.LightningModule) -> None:
        super().__init__()
        self.module, self._is_running = module, False
        self.state_dict, self.load_state_dict = module.state_dict, module.load_state_dict

    def forward(self, method: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        self._is_running = True
        try:
            return method(*arguments, **options)
        finally:
            self._is_running = False

    def run(self, method: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        return method(*arguments, **options) if self._is_running else self(method, *arguments, **options)


class Shards:
    """A sharded module has one of these. It stays with the module, for the test() of another Trainer."""

    def __init__(self, module: pl.LightningModule, session: Session, device: torch.device) -> None:
        self.session, self.model = session, module  # `model` is for task.keep()
        self._module, self._is_cut = module, False
        sharding.find_mesh(session.task, device)
        vars(module)[_ATTRIBUTE] = self
        # module.to() would make new parameters.
        for each in (*module.parameters(), *module.buffers()) if has_units(module) else ():
            if not each.is_meta and each.device != device:
                each.data = each.data.to(device)
        fabric.utilities.device_dtype_mixin._update_properties(module, device=device)

    @staticmethod
    def of(module: pl.LightningModule) -> Optional["Shards"]:
        """None if onward has not sharded the module."""
        return vars(module).get(_ATTRIBUTE)

    def prepare(self, options: Dict[str, Any], is_fit: bool) -> None:
        """Until fit(), each worker has the whole module, since a newcomer repeats those calls by itself."""
        module, task = self._module, self.session.task
        for metric in metrics.find(module).values():  # The end of fit() moves logged ones to the host.
            metric.to(module.device)
        if self._is_cut:
            return
        self._is_cut = is_fit and not self.session.is_past_next_training
        if not self._is_cut and not has_units(module):  # A newcomer loads the result of that fit().
            if not is_fit:
                module.to(module.device)
        elif not self._is_cut:
            refusals.refuse({"a module on the meta device before fit()": sharding.is_on_meta(module)},
                            "fit() first, or a module with values")
            task.keep(model=module)
            task.step_loop.shard().adopt()
        elif has_units(module):
            sharding.cut(task, module)
        else:
            self.model = _Root(module)
            units = sharding.select(module, options.get("auto_wrap_policy"))
            sharding.recompute(sharding.select(module, options.get("activation_checkpointing_policy")))
            sharding.shard(task, self.model, units, reshards=options["reshards"],
                           dtype=getattr(options.get("mixed_precision"), "param_dtype", None))
            module.forward = functools.partial(self.model.run, module.forward)

    def run(self, step: Callable[..., Any], *arguments: Any) -> Any:
        """Calls training_step() or the like, with the parameters of the outermost unit gathered."""
        return step(*arguments) if self.model is self._module else self.model.run(step, *arguments)


def write_checkpoint(checkpoint: Dict[str, Any], path: Any) -> None:
    """Lightning's own way makes the whole file in memory first."""
    files, partial = fabric.utilities.cloud_io.get_filesystem(path), f"{path}.partial"
    files.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with files.open(partial, "wb") as file:
        torch.save(checkpoint, file)
    files.mv(partial, str(path))


def map_checkpoint(path: Any, weights_only: Optional[bool]) -> Dict[str, Any]:
    """Each worker will read only its rows. The rest is copied, since the file may be deleted."""
    checkpoint = torch.load(path, map_location="cpu", weights_only=weights_only, mmap=True)
    return {name: each if name in ("state_dict", "optimizer_states") else copy.deepcopy(each)
            for name, each in checkpoint.items()}
