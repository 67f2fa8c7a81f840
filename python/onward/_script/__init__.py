"""Brings an unchanged script back to its place, for `onward torchrun` (doc/developers/scripts.md)."""
