"""The tensors of PyTorch in a packed state: where each is stored, and how it is loaded in place."""
