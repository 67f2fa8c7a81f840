EXTRA_DIST += tests/packages/use tests/packages/check tests/packages/ways
