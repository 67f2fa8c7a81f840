EXTRA_DIST += tests/packages/use tests/packages/check tests/packages/ways tests/packages/wheel tests/packages/wheel_user tests/packages/ddp.py \
	tests/slurm/wheel.slurm
