# The module onward: Python alone, below the directory where Python looks for modules.
python_files = \
	python/onward/__init__.py \
	python/onward/alone.py \
	python/onward/buffers.py \
	python/onward/checkpoint.py \
	python/onward/connection.py \
	python/onward/cutting.py \
	python/onward/data.py \
	python/onward/ddp.py \
	python/onward/digests.py \
	python/onward/endings.py \
	python/onward/failure.py \
	python/onward/gradients.py \
	python/onward/group.py \
	python/onward/group_sum.py \
	python/onward/handover.py \
	python/onward/kept.py \
	python/onward/leftovers.py \
	python/onward/library.py \
	python/onward/loaders.py \
	python/onward/loop.py \
	python/onward/meetings.py \
	python/onward/member.py \
	python/onward/misuse.py \
	python/onward/notes.py \
	python/onward/packing.py \
	python/onward/parcels.py \
	python/onward/parts.py \
	python/onward/places.py \
	python/onward/py.typed \
	python/onward/pytree_sum.py \
	python/onward/rehearsal.py \
	python/onward/relay.py \
	python/onward/seeds.py \
	python/onward/shared_map.py \
	python/onward/slices.py \
	python/onward/sources.py \
	python/onward/state.py \
	python/onward/steps.py \
	python/onward/store.py \
	python/onward/summand.py \
	python/onward/task.py \
	python/onward/torch_model.py \
	python/onward/torch_private.py \
	python/onward/torch_sum.py \
	python/onward/tree.py \
	python/onward/wire.py
python_trainers_files = \
	python/onward/trainers/__init__.py \
	python/onward/trainers/attributes.py \
	python/onward/trainers/gathering.py \
	python/onward/trainers/lookahead.py \
	python/onward/trainers/process.py \
	python/onward/trainers/session.py \
	python/onward/trainers/sharding.py
python_sharded_files = \
	python/onward/sharded/__init__.py \
	python/onward/sharded/collectives.py \
	python/onward/sharded/cut.py \
	python/onward/sharded/first_values.py \
	python/onward/sharded/fsdp.py \
	python/onward/sharded/gradient_sum.py \
	python/onward/sharded/journal.py \
	python/onward/sharded/kernels.py \
	python/onward/sharded/memory.py \
	python/onward/sharded/mirroring.py \
	python/onward/sharded/operations.py \
	python/onward/sharded/optimizer.py \
	python/onward/sharded/private.py \
	python/onward/sharded/recut.py \
	python/onward/sharded/state.py \
	python/onward/sharded/tensor.py \
	python/onward/sharded/transfer.py \
	python/onward/sharded/verifier.py
python_lightning_files = \
	python/onward/lightning/__init__.py \
	python/onward/lightning/effects.py \
	python/onward/lightning/fetching.py \
	python/onward/lightning/fsdp.py \
	python/onward/lightning/manual.py \
	python/onward/lightning/metrics.py \
	python/onward/lightning/progress.py \
	python/onward/lightning/refusals.py \
	python/onward/lightning/strategy.py \
	python/onward/lightning/writing.py
python_transformers_files = \
	python/onward/transformers/__init__.py \
	python/onward/transformers/batches.py \
	python/onward/transformers/callbacks.py \
	python/onward/transformers/fsdp.py \
	python/onward/transformers/progress.py \
	python/onward/transformers/trainer.py
if HAVE_PYTHON
onwardpythondir = $(pythondir)/onward
onwardpython_DATA = $(python_files)
onwardtrainersdir = $(onwardpythondir)/trainers
onwardtrainers_DATA = $(python_trainers_files)
onwardshardeddir = $(onwardpythondir)/sharded
onwardsharded_DATA = $(python_sharded_files)
onwardlightningdir = $(onwardpythondir)/lightning
onwardlightning_DATA = $(python_lightning_files)
onwardtransformersdir = $(onwardpythondir)/transformers
onwardtransformers_DATA = $(python_transformers_files)
# A folder with nothing but this module, which onward can show to any Python (src/launch/programs/python_use.c).
install-data-hook:
	$(MKDIR_P) '$(DESTDIR)$(pkgdatadir)/python'
	ln -sfnr '$(DESTDIR)$(onwardpythondir)' '$(DESTDIR)$(pkgdatadir)/python/onward'
uninstall-hook:
	rm -f '$(DESTDIR)$(pkgdatadir)/python/onward'
endif
EXTRA_DIST += $(python_sharded_files) $(python_trainers_files) $(python_lightning_files) $(python_transformers_files)
EXTRA_DIST += $(python_files) python/pyproject.toml python/setup.cfg
