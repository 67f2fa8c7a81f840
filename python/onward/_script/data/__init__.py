"""Brings a script's data to their place: iterators, loaders, loading processes and threads."""
