unit_tests += \
	tests/unit/base/process/test_child \
	tests/unit/base/test_beat \
	tests/unit/base/test_inject \
	tests/unit/base/test_memory \
	tests/unit/base/test_nan \
	tests/unit/base/test_path_traits \
	tests/unit/base/test_spawned
script_tests += tests/unit/build_resume.sh tests/unit/check_layers.sh tests/unit/check_resume.sh tests/unit/recipes.sh tests/unit/goodput_report.sh
script_tests += tests/unit/fortran_names.sh
