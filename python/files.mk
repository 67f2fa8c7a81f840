# The module onward: Python alone, below the directory where Python looks for modules.
python_files = \
	python/onward/__init__.py \
	python/onward/_batches/__init__.py \
	python/onward/_batches/buffers.py \
	python/onward/_batches/data.py \
	python/onward/_batches/ddp.py \
	python/onward/_batches/endings.py \
	python/onward/_batches/gradients.py \
	python/onward/_batches/group.py \
	python/onward/_batches/leftovers.py \
	python/onward/_batches/loop.py \
	python/onward/_batches/misuse.py \
	python/onward/_batches/state.py \
	python/onward/_data/__init__.py \
	python/onward/_data/loaders.py \
	python/onward/_data/ranks.py \
	python/onward/_data/sources.py \
	python/onward/_ranks/__init__.py \
	python/onward/_ranks/deferred.py \
	python/onward/_ranks/distributed.py \
	python/onward/_ranks/exchange.py \
	python/onward/_ranks/imports.py \
	python/onward/_ranks/left_group.py \
	python/onward/_ranks/world.py \
	python/onward/_runtime/__init__.py \
	python/onward/_runtime/alone.py \
	python/onward/_runtime/detour.py \
	python/onward/_runtime/evidence.py \
	python/onward/_runtime/failure.py \
	python/onward/_runtime/injected.py \
	python/onward/_runtime/library.py \
	python/onward/_runtime/local_rank.py \
	python/onward/_runtime/loss_watch.py \
	python/onward/_runtime/member.py \
	python/onward/_runtime/metrics.py \
	python/onward/_runtime/relay.py \
	python/onward/_runtime/runtime.py \
	python/onward/_runtime/signals.py \
	python/onward/_runtime/stack_dump.py \
	python/onward/_runtime/wire.py \
	python/onward/_site/sitecustomize.py \
	python/onward/_state/__init__.py \
	python/onward/_state/fingerprint.py \
	python/onward/_state/frozen.py \
	python/onward/_state/in_place.py \
	python/onward/_state/saving.py \
	python/onward/_state/tail.py \
	python/onward/_steps/__init__.py \
	python/onward/_steps/audit.py \
	python/onward/_steps/doubts.py \
	python/onward/_steps/loop.py \
	python/onward/_steps/notes.py \
	python/onward/_steps/parcels.py \
	python/onward/_steps/parts.py \
	python/onward/_steps/playing.py \
	python/onward/_steps/results.py \
	python/onward/_steps/rollback.py \
	python/onward/_steps/shared_map.py \
	python/onward/_steps/step_start.py \
	python/onward/_steps/steps.py \
	python/onward/_steps/vote.py \
	python/onward/_sums/__init__.py \
	python/onward/_sums/deferred_sum.py \
	python/onward/_sums/group_sum.py \
	python/onward/_sums/handover.py \
	python/onward/_sums/link_probe.py \
	python/onward/_sums/partial_sums.py \
	python/onward/_sums/process_group.py \
	python/onward/_sums/pytree_sum.py \
	python/onward/_sums/summand.py \
	python/onward/_sums/torch_sum.py \
	python/onward/_sums/watched_group.py \
	python/onward/_torch/__init__.py \
	python/onward/_torch/change_watch.py \
	python/onward/_torch/connection.py \
	python/onward/_torch/followers.py \
	python/onward/_torch/gloo.py \
	python/onward/_torch/gpu_choice.py \
	python/onward/_torch/memory.py \
	python/onward/_torch/model.py \
	python/onward/_torch/nccl.py \
	python/onward/_torch/store.py \
	python/onward/_torch/sum_plan.py \
	python/onward/_torch/torch_private.py \
	python/onward/_torch/transfer.py \
	python/onward/_torch/tree_sum.py \
	python/onward/_values/__init__.py \
	python/onward/_values/copies.py \
	python/onward/_values/cutting.py \
	python/onward/_values/digests.py \
	python/onward/_values/frozen_file.py \
	python/onward/_values/kept.py \
	python/onward/_values/packing.py \
	python/onward/_values/seeds.py \
	python/onward/_values/tensor_pieces.py \
	python/onward/_values/tree.py \
	python/onward/checkpoint.py \
	python/onward/lightning/__init__.py \
	python/onward/lightning/choice.py \
	python/onward/lightning/effects.py \
	python/onward/lightning/fetching.py \
	python/onward/lightning/fsdp.py \
	python/onward/lightning/hooks.py \
	python/onward/lightning/manual.py \
	python/onward/lightning/metrics.py \
	python/onward/lightning/private.py \
	python/onward/lightning/progress.py \
	python/onward/lightning/rank_loaders.py \
	python/onward/lightning/refusals.py \
	python/onward/lightning/steps.py \
	python/onward/lightning/strategy.py \
	python/onward/lightning/ways.py \
	python/onward/lightning/writing.py \
	python/onward/py.typed \
	python/onward/pytorch_lightning.py \
	python/onward/rehearsal/__init__.py \
	python/onward/rehearsal/__main__.py \
	python/onward/rehearsal/training.py \
	python/onward/rehearsal/trials.py \
	python/onward/sharded/__init__.py \
	python/onward/sharded/collectives.py \
	python/onward/sharded/cut.py \
	python/onward/sharded/first_values.py \
	python/onward/sharded/fsdp.py \
	python/onward/sharded/gradient_sum.py \
	python/onward/sharded/journal.py \
	python/onward/sharded/kernels.py \
	python/onward/sharded/mirroring.py \
	python/onward/sharded/operations.py \
	python/onward/sharded/optimizer.py \
	python/onward/sharded/private.py \
	python/onward/sharded/recut.py \
	python/onward/sharded/state.py \
	python/onward/sharded/tensor.py \
	python/onward/sharded/verifier.py \
	python/onward/sharded/views.py \
	python/onward/task.py \
	python/onward/trainers/__init__.py \
	python/onward/trainers/accelerate_state.py \
	python/onward/trainers/attributes.py \
	python/onward/trainers/changes.py \
	python/onward/trainers/finished.py \
	python/onward/trainers/gathering.py \
	python/onward/trainers/lookahead.py \
	python/onward/trainers/private_names.py \
	python/onward/trainers/process.py \
	python/onward/trainers/session.py \
	python/onward/trainers/sharding.py \
	python/onward/trainers/trackers.py \
	python/onward/trainers/trial.py \
	python/onward/trainers/writer.py \
	python/onward/transformers/__init__.py \
	python/onward/transformers/batches.py \
	python/onward/transformers/callbacks.py \
	python/onward/transformers/effects.py \
	python/onward/transformers/fsdp.py \
	python/onward/transformers/parts.py \
	python/onward/transformers/private.py \
	python/onward/transformers/progress.py \
	python/onward/transformers/rank_loaders.py \
	python/onward/transformers/ranks.py \
	python/onward/transformers/trainer.py \
	python/onward/unchanged.py
if HAVE_PYTHON
onwardpythondir = $(pythondir)/onward
# Automake would need a list for each folder. The link lies in a folder with nothing but this module, which
# onward can show to any Python (src/launch/programs/python_use.c).
install-data-hook:
	for file in $(python_files); do target='$(DESTDIR)$(pythondir)'/$${file#python/}; \
	    $(MKDIR_P) "$${target%/*}" && $(INSTALL_DATA) "$(srcdir)/$$file" "$$target" || exit; done
	$(MKDIR_P) '$(DESTDIR)$(pkgdatadir)/python'
	ln -sfnr '$(DESTDIR)$(onwardpythondir)' '$(DESTDIR)$(pkgdatadir)/python/onward'
uninstall-hook:
	for file in $(python_files); do rm -f '$(DESTDIR)$(pythondir)'/"$${file#python/}"; done
	rm -f '$(DESTDIR)$(pkgdatadir)/python/onward'
endif
# For --ranks. A wheel has this folder, too, wherever pip puts the module.
onwardsitedir = $(pkgdatadir)/site
onwardsite_DATA = python/onward/_site/sitecustomize.py
EXTRA_DIST += $(python_files) python/pyproject.toml python/setup.cfg
