"""Lets a run of pytest take a sample of its cases. tests/suites.py sets the two variables."""
import os


def pytest_collection_modifyitems(config, items):
    """With ONWARD_TEST_STRIDE=N, each Nth case runs. ONWARD_TEST_SAMPLE says which. Without it all run."""
    if "ONWARD_TEST_SAMPLE" in os.environ:
        stride = int(os.environ.get("ONWARD_TEST_STRIDE", 1))
        first = int(os.environ["ONWARD_TEST_SAMPLE"]) % stride
        config.hook.pytest_deselected(items=[each for at, each in enumerate(items) if at % stride != first])
        items[:] = items[first::stride]
