"""Lets the gradients and updates in a CUDA graph count at each replay. A capture computes nothing."""
import functools
import weakref
from typing import Any, Callable, List, Optional

import torch

from .._variables import origins
from . import guard, place

Event = Callable[[], None]


class Graphs:
    """`before_kernels` is called before a capture, in which nothing may wait for the GPU, and before a replay
    that may write the weights."""

    def __init__(self, where: place.Place, before_kernels: Event) -> None:
        self.captured: Optional[List[Event]] = None  # what the running capture has met
        self._place, self._before_kernels = where, before_kernels
        self._events: Any = weakref.WeakKeyDictionary()  # of each graph
        self._writers: Any = weakref.WeakSet()
        self._graph: Any = None
        self._wrap("capture_begin", self._begin)
        self._wrap("capture_end", self._end)
        self._wrap("replay", self._replay)

    @staticmethod
    def _wrap(name: str, hook: Callable[..., Any]) -> None:
        plain = getattr(torch.cuda.CUDAGraph, name)

        @functools.wraps(plain)
        def call(graph: Any, *arguments: Any, **options: Any) -> Any:
            if not place.is_on():
                return plain(graph, *arguments, **options)
            return guard.SAVING.around(functools.partial(hook, graph),
                                       functools.partial(plain, graph, *arguments, **options))

        setattr(torch.cuda.CUDAGraph, name, call)

    @guard.SAVING.guarded
    def defer(self, event: Event, is_update: bool) -> None:
        """Call this in a capture. Each replay then ends with the event."""
        assert self.captured is not None
        self.captured.append(event)
        if is_update:
            self._writers.add(self._graph)

    def _begin(self, graph: Any, call: Callable[[], Any]) -> None:
        self._before_kernels()
        call()
        self._graph, self.captured = graph, []
        self._events[graph] = self.captured
        if len(self._place.stack) == 1:
            origins.made_outside_loops[id(graph)] = graph

    def _end(self, _graph: Any, call: Callable[[], Any]) -> None:
        self._graph = self.captured = None
        call()

    def _replay(self, graph: Any, call: Callable[[], Any]) -> None:
        if graph in self._writers:
            self._before_kernels()
        call()
        for event in self._events.get(graph, ()):
            event()
