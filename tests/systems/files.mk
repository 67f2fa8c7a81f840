# Debians as they are, each in a root directory of its own: builds there as a new user would, and loses a worker.
systems = bookworm trixie testing
check-systems:
	@for suite in $(systems); do $(srcdir)/tests/systems/check $(srcdir) $$suite || exit 1; done
EXTRA_DIST += tests/systems/check tests/systems/inside
