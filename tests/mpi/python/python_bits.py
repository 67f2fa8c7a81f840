"""Lets a scenario compare what two tasks have kept. Their checkpoints also have facts of their processes."""
import hashlib
import pathlib

import torch


def _plain(value):
    if isinstance(value, torch.Generator):
        return value.get_state().tolist()
    if hasattr(value, "state_dict"):
        return _plain(value.state_dict())
    if isinstance(value, dict):
        return sorted((str(key), _plain(each)) for key, each in value.items() if not callable(each))
    if isinstance(value, (list, tuple)):
        return list(map(_plain, value))
    return value.tolist() if hasattr(value, "tolist") else value


def write_bits(task, *kept):
    """Writes a digest to the file `bits' of the run directory."""
    digest = hashlib.sha256(repr(_plain(kept)).encode()).hexdigest()
    task.once(lambda: pathlib.Path(task.directory, "bits").write_text(digest))
