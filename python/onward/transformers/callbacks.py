"""Runs the callbacks that only report on the writer alone, and all others on every worker."""
import functools
import os
from typing import Any, Callable, Dict, List

import transformers
from transformers.integrations import TensorBoardCallback

from ..trainers import process, trackers
from ..trainers.attributes import replaced
from ..trainers.beginnings import Answer, Beginnings
from ..trainers.session import Session
from ..trainers.writer import writer

_WRITING_EVENTS = ("on_train_begin", "on_log", "on_save", "on_train_end")
_DECIDING_EVENTS = ("on_step_end", "on_epoch_end")
_DECISIONS = ("should_training_stop", "should_epoch_stop", "should_save", "should_evaluate", "should_log")
_REPORTING_MODULES = ("transformers.integrations", "transformers.utils.notebook")


def is_reporter(callback: Any) -> bool:
    """Whether it is a progress bar, or logs to TensorBoard or a service."""
    return (isinstance(callback, (transformers.ProgressCallback, transformers.PrinterCallback))
            or any(each.__module__.startswith(_REPORTING_MODULES) for each in type(callback).__mro__))


def share_log_directory(args: Any, callbacks: List[Any]) -> None:
    """TensorBoard's directory is named for the host and the time, and a later writer must find it."""
    for callback in callbacks:
        if isinstance(callback, TensorBoardCallback) and hasattr(callback, "logging_dir"):
            name = os.path.join(args.output_dir, "runs", os.environ.get("ONWARD_TASK", ""))
            callback.logging_dir = callback.logging_dir or (name if process.directory() else None)
        elif isinstance(callback, TensorBoardCallback):  # before transformers 5
            args.logging_dir = process.agree("logging_dir", args.logging_dir)


def _numbers_in(entry: Dict[str, Any]) -> Dict[str, Any]:
    return {name: each for name, each in entry.items() if type(each) in (int, float)}


class Events:
    """Takes the place of call_event() in a Trainer's handler of callbacks."""

    def __init__(self, handler: Any, session: Session, before_training: Callable[[], None]) -> None:
        self._handler, self._session, self._before_training = handler, session, before_training
        self._beginnings = Beginnings(session, [])
        self._is_training = self._has_begun = False

    def _call(self, callbacks: List[Any], event: str, args: Any, state: Any, control: Any,
              **more: Any) -> Any:
        state.is_world_process_zero = state.is_local_process_zero = self._session.is_writer
        with replaced(self._handler, callbacks=callbacks):
            return type(self._handler).call_event(self._handler, event, args, state, control, **more)

    def _begin(self, callback: Any, args: Any, state: Any, control: Any) -> Any:
        is_main = Answer(self._session.is_writer)
        with replaced(self._handler, callbacks=[callback]), \
                replaced(state, is_world_process_zero=is_main, is_local_process_zero=is_main):
            return type(self._handler).call_event(self._handler, "on_train_begin", args, state, control)

    def __call__(self, event: str, args: Any, state: Any, control: Any, **more: Any) -> Any:
        session, everyone = self._session, self._handler.callbacks
        reporters = [each for each in everyone if is_reporter(each)]
        others = [each for each in everyone if not is_reporter(each)]
        self._is_training |= event == "on_train_begin"

        def report() -> Any:
            if self._is_training and not self._has_begun:
                with trackers.continuing(session.trainings):
                    self._call(reporters, "on_train_begin", args, state, control)
            self._has_begun = self._is_training
            if event != "on_train_begin":
                self._call(reporters, event, args, state, control, **more)

        if event == "on_train_begin":
            self._before_training()
            self._beginnings = Beginnings(session, others)
            for each in others:
                hook = functools.partial(self._begin, each, args, state, control)
                control = self._beginnings.call(each, hook)
        else:
            self._beginnings.follow_role()
            control = self._call(others, event, args, state, control, **more)
        if reporters and event == "on_log" and writer.is_in_trainer and state.log_history:
            # A script may log more on its main process, and any worker's history may become a checkpoint's.
            entry = state.log_history[-1]
            entry.update(session.write(lambda: report() or _numbers_in(entry)) or {})
        elif reporters and event in _WRITING_EVENTS:
            session.write(report)
        elif session.is_writer:
            report()
        if event == "on_train_end":
            self._is_training = self._has_begun = False
            self._beginnings = Beginnings(session, [])
        # A callback of the user's may look at the clock, or at a file.
        if event in _DECIDING_EVENTS and any(not type(each).__module__.startswith("transformers.")
                                             for each in others):
            vars(control).update(session.decide(lambda: {name: vars(control)[name] for name in _DECISIONS}))
        return control
