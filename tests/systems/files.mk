# Debians as they are, each in a root directory of its own: builds there as a new user would, and loses a worker.
systems = bookworm trixie testing
check-systems:
	@for suite in $(systems); do $(srcdir)/tests/systems/check $(srcdir) $$suite || exit 1; done
	@case " $(systems) " in *" bookworm "*) $(srcdir)/tests/systems/check $(srcdir) bookworm --system-mpi ;; esac
EXTRA_DIST += tests/systems/check tests/systems/debian13.check tests/systems/inside

# Compiles for aarch64, and runs the unit tests under emulation.
check-aarch64:
	$(srcdir)/tests/systems/aarch64 $(srcdir) aarch64
.PHONY: check-aarch64
EXTRA_DIST += tests/systems/aarch64
