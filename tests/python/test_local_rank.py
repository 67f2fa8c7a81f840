"""The choice of a GPU after a failure, where a job's numbers are not the host's."""
import json
import socket

import pytest

from onward._runtime import local_rank


@pytest.mark.parametrize("given, index, number", [("4,5", 1, 5), ("0,1", 0, 0), ("3,4", 0, 3)])
def test_a_quarantine_follows_the_hosts_number(monkeypatch, tmp_path, given, index, number):
    suspect = {"host": socket.gethostname(), "gpu": 4, "quarantined": True, "score": 100}
    (tmp_path / "health.json").write_text(json.dumps({"suspects": [suspect]}))
    monkeypatch.setenv("SLURM_STEP_GPUS", given)
    monkeypatch.setattr(local_rank, "gpus", 2)
    monkeypatch.setattr(local_rank, "_claims", {})
    assert local_rank.claim(str(tmp_path)) == index
    assert local_rank.describe_gpu() == {"gpu": number, "gpus": 2}
    local_rank._release()
