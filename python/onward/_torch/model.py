"""The kept objects of PyTorch, and the state of theirs that no state_dict() has."""
import contextlib
import functools
import operator
import os
from typing import Any, Callable, Dict, Iterable, Iterator, List

import torch

from . import torch_private

_UNSHARDED = (torch.Tensor, torch.nn.Parameter)
_TRAITS = operator.attrgetter("requires_grad", "dtype", "device", "shape")


def use_one_thread() -> None:
    """Without OMP_NUM_THREADS each worker would take all cores, and the bits would depend on the host."""
    if "OMP_NUM_THREADS" not in os.environ and torch.get_num_threads() != 1:
        torch.set_num_threads(1)


def _unique(values: Iterable[Any]) -> List[Any]:
    return list({id(each): each for each in values}.values())


class Model:
    """All modules, optimizers and parameters among some objects, in the same order on every worker.

    The same Model serves from step to step while is_of() holds, so callers keep what they derive from it.
    """

    def __init__(self, objects: List[Any]) -> None:
        self.modules = _unique(module for each in objects if isinstance(each, torch.nn.Module)
                               for module in each.modules())
        self.optimizers = [each for each in objects if hasattr(each, "param_groups")]
        self.scalers = [each for each in objects if hasattr(each, "unscale_")]
        self.optimized = [parameter for each in self.optimizers for group in each.param_groups
                          for parameter in group["params"]]
        tensors = [each for each in objects if isinstance(each, torch.nn.Parameter)
                   or isinstance(each, torch.Tensor) and each.requires_grad and each.is_leaf]
        named = _unique([*(parameter for module in self.modules
                           for parameter in torch_private.own_parameters(module)), *tensors])
        self.parameters = _unique([*named, *self.optimized])
        self._loose = self.parameters[len(named):]  # Only an optimizer has these, as of a loss's own head.
        self._held, self._traits = self._list_held(objects), self._list_traits()

    def _list_held(self, objects: List[Any]) -> List[Any]:
        held = [each for each in objects if isinstance(each, torch.nn.Module) or hasattr(each, "param_groups")
                or hasattr(each, "unscale_") or isinstance(each, torch.nn.Parameter)
                or isinstance(each, torch.Tensor) and each.requires_grad and each.is_leaf]
        for each in self.optimizers:
            for group in each.param_groups:
                held += group["params"]
        return held + torch_private.list_tables(self.modules)

    def _list_traits(self) -> Any:
        try:
            return list(map(_TRAITS, self.parameters))
        except RuntimeError:  # A lazy parameter has no shape yet.
            return object()

    def is_of(self, objects: List[Any]) -> bool:
        """Whether a new Model would have the same objects, and parameters of the same kind."""
        held = self._list_held(objects)
        return len(held) == len(self._held) and all(map(operator.is_, held, self._held)) \
            and self._list_traits() == self._traits

    @functools.cached_property
    def devices(self) -> List[torch.device]:
        """Of the parameters."""
        return list(dict.fromkeys(each.device for each in self.parameters))

    @functools.cached_property
    def trained_numbers(self) -> int:
        """In the parameters that need a gradient."""
        return sum(each.numel() for each in self.parameters if each.requires_grad)

    def count_changes(self) -> List[int]:
        """Of each trained weight. An optimizer may also have frozen ones, which a step may move."""
        return [torch_private.version(each) for each in self.optimized if each.requires_grad]

    def modes(self) -> List[bool]:
        """Whether each module is in training."""
        return list(map(operator.attrgetter("training"), self.modules))

    def set_modes(self, modes: List[bool]) -> None:
        """The reverse of modes(). train() would set the modules within, too."""
        for module, mode in zip(self.modules, modes):
            module.training = mode

    @contextlib.contextmanager
    def sparing_batch_norm(self, tell: Callable[[], None]) -> Iterator[None]:
        """Lets a BatchNorm that gets one value for each channel use its running statistics, and not fail."""
        def look(module: Any, inputs: Any) -> None:
            module.training = not inputs or inputs[0].numel() > module.num_features
            if not module.training:
                tell()

        kinds = torch.nn.BatchNorm1d, torch.nn.BatchNorm2d, torch.nn.BatchNorm3d
        with contextlib.ExitStack() as stack:
            for each in self.modules:
                if isinstance(each, kinds) and each.training:
                    stack.enter_context(each.register_forward_pre_hook(look))
                    stack.callback(each.train)
            yield

    def dump_trained(self) -> List[Any]:
        """Whether each parameter is trained, and the parameters in each group of each optimizer."""
        numbers = {id(each): i for i, each in enumerate(self.parameters)}
        return [[each.requires_grad for each in self.parameters],
                [[[numbers[id(parameter)] for parameter in group["params"]] for group in each.param_groups]
                 for each in self.optimizers]]

    def load_trained(self, state: List[Any]) -> None:
        """The reverse of dump_trained()."""
        for parameter, is_trained in zip(self.parameters, state[0]):
            parameter.requires_grad_(is_trained)
        for optimizer, groups in zip(self.optimizers, state[1]):
            for group in groups[len(optimizer.param_groups):]:
                optimizer.add_param_group({"params": [self.parameters[i] for i in group]})

    def dump(self) -> Dict[str, Any]:
        """That, the modes, and the gradients, which the program may be accumulating."""
        return {"modes": self.modes(), "trained": self.dump_trained(),
                "loose": [each.detach() for each in self._loose if type(each) in _UNSHARDED],
                "gradients": [each.grad for each in self.parameters]}

    def load(self, state: Dict[str, Any], is_whole: bool) -> None:
        """The reverse of dump(). Unless `is_whole`, the program may not have made all its objects yet."""
        counts = len(state["gradients"]), len(state["modes"])
        if counts == (len(self.parameters), len(self.modules)):
            self.set_modes(state["modes"])
            self.load_trained(state["trained"])
            for parameter, gradient in zip(self.parameters, state["gradients"]):
                parameter.grad = gradient
            for parameter, value in zip((each for each in self._loose if type(each) in _UNSHARDED),
                                        state.get("loose", ())):
                parameter.detach().copy_(value)
        elif is_whole:
            raise ValueError(f"the task keeps {counts[0]} parameters in {counts[1]} modules, and this "
                             f"program {len(self.parameters)} in {len(self.modules)}; expected one model")
