"""Nested values, their bytes and their seeds."""
