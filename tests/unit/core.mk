unit_tests += \
	tests/unit/core/test_cadence \
	tests/unit/core/test_controller \
	tests/unit/core/test_copyset \
	tests/unit/core/test_lineup \
	tests/unit/core/test_links \
	tests/unit/core/test_parts \
	tests/unit/apps/farm/schedule/test_queue \
	tests/unit/core/test_roll \
	tests/unit/core/test_salvage \
	tests/unit/core/test_shards \
	tests/unit/core/test_storage \
	tests/unit/core/test_sumplan \
	tests/unit/core/test_blame \
	tests/unit/core/test_verdict
unit_tests += tests/unit/core/supervisor/test_budget tests/unit/core/supervisor/test_refill tests/unit/core/supervisor/test_demand
unit_tests += tests/unit/core/supervisor/test_election tests/unit/core/supervisor/test_figure tests/unit/core/supervisor/test_supervisor
