"""PyTorch's private names, devices and process groups."""
