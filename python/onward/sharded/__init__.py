"""State that no worker holds whole: models under FSDP2, and the sharded state of optimizers.

doc/developers/sharding.md defines the words, and says why no step is lost.
"""
