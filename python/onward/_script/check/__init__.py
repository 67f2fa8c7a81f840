"""Compares what a restored script computes with what it has computed before (doc/developers/check.md)."""
