"""The sum of the gradients of all parts."""
