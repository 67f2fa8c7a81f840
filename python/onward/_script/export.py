"""Joins the pieces of a model in a checkpoint of `onward torchrun` into a .safetensors file."""
import json
import mmap
import os
import struct
import sys
import zipfile
from typing import Any, Dict, List, Optional, Tuple

import torch

from .._variables import memory
from . import model, snapshot

_TYPES = {"float64": "F64", "float32": "F32", "float16": "F16", "bfloat16": "BF16", "int64": "I64",
          "int32": "I32", "int16": "I16", "int8": "I8", "uint8": "U8", "bool": "BOOL",
          "float8_e4m3fn": "F8_E4M3", "float8_e5m2": "F8_E5M2", "complex64": "C64"}


def _map_array(path: str) -> Tuple[mmap.mmap, int, int]:
    """Returns an .npz file with one array of bytes that is not compressed, and where those begin and end."""
    with open(path, "rb") as file:
        with zipfile.ZipFile(file) as archive:
            entry = archive.getinfo("ranks.bytes.npy")
        mapped = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)
    begin = entry.header_offset + 30 + sum(struct.unpack_from("<HH", mapped, entry.header_offset + 26))
    length = struct.Struct("<H" if mapped[begin + 6] == 1 else "<I")
    return mapped, begin + 8 + length.size + length.unpack_from(mapped, begin + 8)[0], begin + entry.file_size


class _Ranks:
    def __init__(self, path: str, run: str) -> None:
        self._mapped, start, end = _map_array(path)
        self._run = run
        self._tables: List[List[Tuple[bytes, int, int]]] = []
        while start < end:
            size, table = snapshot.read_table(self._mapped, start)
            self._tables.append(
                [(digest, offset and start + offset, length) for digest, offset, length in table]
            )
            start += size
        self._stored = {digest: offset for table in self._tables for digest, offset, _ in table if offset}
        self._manifests = [json.loads(bytes(memory.as_buffer(self._blob(rank, snapshot.MANIFEST))))
                           for rank in range(len(self._tables))]
        self.models = [each["model"] for each in self._manifests]

    def names(self, kind: str) -> List[str]:
        """Returns the variables of the "trained" or the "untrained" models."""
        return sorted({name for each in self._manifests for name in each.get(kind, ())})

    def choose(self, variable: Optional[str]) -> str:
        """Returns the prefix of that model's weights. The only trained model has none."""
        if variable in self.names("untrained"):
            self.models = [each["other_model"] for each in self._manifests]
        elif not variable or [variable] == self.names("trained"):
            return ""
        return f"{variable}."

    def _blob(self, rank: int, index: int) -> Any:
        digest, offset, size = self._tables[rank][index]
        return (
            torch.frombuffer(
                self._mapped, dtype=torch.uint8, offset=offset or self._stored[digest], count=size
            )
            if size
            else torch.empty(0, dtype=torch.uint8)
        )

    def piece(self, rank: int, name: str) -> Any:
        found = self.models[rank][name]
        data = found and (model.read_frozen(self._run, found[0]) if isinstance(found[0], str)
                          else self._blob(rank, snapshot.FIRST_DATA + found[0]))
        if data is None:
            raise ValueError(f"{name} of rank {rank} is not in the checkpoint, or is no ordinary tensor")
        return data.clone().view(_dtype(found[1])).as_strided(found[3], found[4], found[2])

    def whole(self, name: str) -> Any:
        ranks = [rank for rank, tensors in enumerate(self.models) if name in tensors]
        first = self.piece(ranks[0], name)
        shape, place, is_buffer = self.models[ranks[0]][name][5:]
        if place == "flat":
            return torch.cat([self.piece(rank, name) for rank in ranks])[: torch.Size(shape).numel()].view(
                shape
            )
        if place is None:
            if not is_buffer and any(not _has_same_bits(first, self.piece(rank, name)) for rank in ranks[1:]):
                raise ValueError(
                    f"the ranks have different values of {name}, and nothing says how they join; "
                    "expected replicas, DTensors or ZeRO"
                )
            return first
        whole = torch.zeros(shape, dtype=first.dtype)
        for rank in ranks:
            piece = self.piece(rank, name)
            begins = self.models[rank][name][6]
            if piece.numel():
                whole[tuple(slice(begin, begin + size) for begin, size in zip(begins, piece.shape))] = piece
        return whole


def _dtype(name: str) -> Any:
    kind = name.rpartition(".")[2]
    if kind not in _TYPES:
        raise ValueError(f"a weight has the type {name}, which safetensors lacks")
    return getattr(torch, kind)


def _as_bytes(tensor: Any) -> Any:
    return tensor.contiguous().view(-1).view(torch.uint8)


def _has_same_bits(one: Any, other: Any) -> bool:
    return one.shape == other.shape and torch.equal(_as_bytes(one), _as_bytes(other))


def _write(ranks: _Ranks, variable: Optional[str], path: str) -> None:
    prefix = ranks.choose(variable)
    found = {name: each for tensors in ranks.models for name, each in tensors.items()}
    names = [name for name in found if name.startswith(prefix)]
    if not names:
        known = ranks.names("trained") + ranks.names("untrained") \
            or sorted({name.partition(".")[0] for name in found})
        raise ValueError(f"the checkpoint has no {f'model {variable}' if variable else 'trained model'}"
                         + (f": expected --model with one of: {', '.join(known)}" if known else ""))
    header: Dict[str, Any] = {"__metadata__": {"format": "pt"}}
    end = 0
    for name in sorted(names, key=lambda each: -_dtype(found[each][1]).itemsize if found[each] else 0):
        if not found[name]:
            raise ValueError(f"{name} is no ordinary tensor")
        size = torch.Size(found[name][5]).numel() * _dtype(found[name][1]).itemsize
        header[name[len(prefix):]] = {
            "dtype": _TYPES[found[name][1].rpartition(".")[2]],
            "shape": found[name][5],
            "data_offsets": [end, end + size],
        }
        end += size
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    with open(path, "wb") as file:
        file.write(struct.pack("<Q", len(text)) + text)
        for name in list(header)[1:]:
            data = _as_bytes(ranks.whole(prefix + name))
            file.write(memory.as_buffer(data))
        file.flush()
        os.fsync(file.fileno())


def main(words: List[str]) -> None:
    """The words are the run directory, the checkpoint as .npz, the new file, and a model's variable."""
    run, source, path, *variable = words
    unfinished = f"{source}.safetensors"
    try:
        ranks = _Ranks(source, run)
        _write(ranks, variable[0] if variable else None, unfinished)
        os.replace(unfinished, path)
        if not variable and ranks.names("untrained"):
            print(f"note: the export leaves out {', '.join(ranks.names('untrained'))}, "
                  "which no optimizer trains: --model NAME exports such a model")
    except (OSError, ValueError, KeyError) as error:
        if os.path.exists(unfinished):
            os.remove(unfinished)
        sys.exit(f"export: {error}")
