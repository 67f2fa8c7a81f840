"""Long containers of records cost a copy only what has changed, and each late change comes back."""
import pytest
import torch
from test_shapes import comes_back

from onward._variables import memory


@pytest.mark.parametrize("shape", ["late_changes", "shared_records", "shuffled_and_filtered",
                                   "chosen_by_the_model", "columns_of_an_array"])
def test_comes_back(task, shape):
    comes_back(task, f"shapes_tables.{shape}", apart=99, early=(2, 11, 27))


def test_comes_back_twice(task):
    made = task("shapes_tables.shuffled_and_filtered")
    assert made.start(KILL="16").status != 0
    assert made.start(15, KILL="14").status != 0
    assert made.start(max(made.snapshots)).result["value"] == made.run_plain()["value"]


def test_constants_take_little_memory(task):
    """The records have 24 MB, and the array has 80 MB. The baseline grows with other tests' imports."""
    made = task("shapes_tables.constants")
    baseline_bytes = made.start(RECORDS="40").result["items"]
    assert made.start().result["items"] - baseline_bytes < 6e6
    assert max(map(len, made.snapshots.values())) < 200_000


def test_shuffle_takes_four_bytes_for_each_record(task):
    made = task("shapes_tables.shuffled_and_filtered")
    made.start(saves=lambda step: step == 11, RECORDS="50000")
    assert len(made.snapshots[11]) < 4 * 50000 + 250_000


def test_other_records_are_refused(task):
    made = task("shapes_tables.late_changes")
    made.start(saves=lambda step: step == 11)
    assert "records, and had" in made.start(11, RECORDS="1001").difference


@pytest.mark.parametrize("size", [0, 5, 4092, 3 * 256 * 4092, 3_000_001])
def test_checksum_is_that_of_earlier_releases(size):
    """Files of unchanged weights are named by it."""
    data = torch.randint(256, (size,), dtype=torch.uint8)
    whole = size // 4092 * 4092
    rows = data[:whole].view(torch.int32).view(-1, 1023)
    parts = [rows.sum(each, dtype=torch.int32).view(torch.uint8) for each in (0, 1) if whole]
    assert torch.equal(memory.sums(data), torch.cat([*parts, data[whole:]]))
