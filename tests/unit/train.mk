if HAVE_BLAS
unit_tests += \
	tests/unit/apps/train/test_config \
	tests/unit/apps/train/test_dataset \
	tests/unit/apps/train/test_features \
	tests/unit/apps/train/test_mlp \
	tests/unit/apps/train/test_network \
	tests/unit/apps/train/test_optimizer \
	tests/unit/apps/train/test_product \
	tests/unit/apps/train/test_random \
	tests/unit/apps/train/test_samples
endif
tests_unit_apps_train_test_config_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_config_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_dataset_SOURCES = tests/unit/apps/train/test_dataset.c tests/unit/apps/train/test_train_reader.h
tests_unit_apps_train_test_dataset_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_dataset_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_features_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_features_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_mlp_SOURCES = tests/unit/apps/train/test_mlp.c tests/unit/apps/train/test_train_reader.h \
	tests/unit/apps/train/fake_onward.c tests/unit/apps/train/fake_onward.h
tests_unit_apps_train_test_mlp_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_mlp_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_network_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_network_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_optimizer_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_optimizer_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_product_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_product_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_random_CPPFLAGS = $(train_test_cppflags)
tests_unit_apps_train_test_random_LDADD = $(train_test_ldadd)
tests_unit_apps_train_test_samples_CPPFLAGS = $(train_test_cppflags) $(store_cflags)
tests_unit_apps_train_test_samples_LDADD = $(train_test_ldadd) $(HDF5_LIBS)
