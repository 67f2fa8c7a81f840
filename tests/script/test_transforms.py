"""A training with torch.func is saved, and no step ends within a transform."""
import pytest
from test_shapes import begun, comes_back


@pytest.mark.parametrize("shape", ["meta_learning", "functional", "forward_mode",
                                   "clipped_for_each_sample", "ensemble"])
def test_comes_back(task, shape):
    comes_back(task, f"shapes_transforms.{shape}")


def test_function_that_outlives_its_transform_is_never_read_again(task):
    comes_back(task, "shapes_transforms.pulled_back")


def test_inner_loop_of_a_transform_has_no_steps(task):
    assert begun(task, "shapes_transforms.meta_learning")[2].steps == list(range(1, 25))
