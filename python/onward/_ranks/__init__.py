"""The ranks of torchrun, as workers play them. See doc/developers/ranks.md."""
