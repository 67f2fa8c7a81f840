include src/apps/train/import/files.mk
include src/apps/train/data/files.mk
include src/apps/train/verbs/files.mk
# onward-train: the built-in trainers; include/onward.h, and the result writer of src/store. All
# but main() is a library, which the tests link. No contraction: every compiler makes the same bits.
# clang would warn of loops left scalar where optimization is low, as under the sanitizers.
libtrain_la_CPPFLAGS = -D_GNU_SOURCE $(includes) $(MPI_CFLAGS) \
	$(BLAS_CFLAGS) $(ZLIB_CFLAGS) $(JANSSON_CFLAGS)
libtrain_la_CFLAGS = $(AM_CFLAGS) -fopenmp-simd -ffp-contract=off -fno-math-errno -Wno-pass-failed
libtrain_la_LIBADD = libimport.la $(BLAS_LIBS) -lm
libtrain_la_SOURCES = \
	src/apps/train/base/blas_core.h \
	src/apps/train/base/config_keys.c \
	src/apps/train/base/config_keys.h \
	src/apps/train/base/config_steps.c \
	src/apps/train/base/config_yaml.c \
	src/apps/train/base/config_yaml.h \
	src/apps/train/base/confusion.c \
	src/apps/train/base/confusion.h \
	src/apps/train/base/dataset.c \
	src/apps/train/base/dataset.h \
	src/apps/train/base/feature_map.c \
	src/apps/train/base/feature_map.h \
	src/apps/train/base/input_result.c \
	src/apps/train/base/input_result.h \
	src/apps/train/base/network.c \
	src/apps/train/base/network.h \
	src/apps/train/base/optimizer.c \
	src/apps/train/base/optimizer.h \
	src/apps/train/base/pairwise.c \
	src/apps/train/base/pairwise.h \
	src/apps/train/base/product.c \
	src/apps/train/base/product.h \
	src/apps/train/base/product_avx2.c \
	src/apps/train/base/product_kernel.c \
	src/apps/train/base/product_kernel.h \
	src/apps/train/base/product_shape.h \
	src/apps/train/base/random.c \
	src/apps/train/base/random.h \
	src/apps/train/base/step_error.h \
	src/apps/train/base/train_config.c \
	src/apps/train/base/train_config.h \
	src/apps/train/base/train_inputs.c \
	src/apps/train/base/train_inputs.h \
	src/apps/train/base/train_kind.h \
	src/apps/train/base/train_size.c \
	src/apps/train/base/train_size.h \
	src/apps/train/mlp/evaluate.c \
	src/apps/train/mlp/evaluate.h \
	src/apps/train/mlp/gradient_thread.c \
	src/apps/train/mlp/gradient_thread.h \
	src/apps/train/mlp/mlp.c \
	src/apps/train/mlp/mlp.h \
	src/apps/train/mlp/mlp_gradient.c \
	src/apps/train/mlp/mlp_result.c \
	src/apps/train/mlp/mlp_state.c \
	src/apps/train/mlp/mlp_state.h \
	src/apps/train/mlp/samples.c \
	src/apps/train/mlp/samples.h \
	src/apps/train/mlp/shuffle.c \
	src/apps/train/mlp/shuffle.h \
	src/apps/train/predict/model.c \
	src/apps/train/predict/model.h \
	src/apps/train/predict/model_read.c \
	src/apps/train/predict/predict.c \
	src/apps/train/predict/predict.h \
	src/apps/train/predict/predict_data.c \
	src/apps/train/predict/predict_members.c \
	src/apps/train/ridge/blocks.h
libridge_la_CPPFLAGS = $(libtrain_la_CPPFLAGS)
libridge_la_CFLAGS = $(libtrain_la_CFLAGS)
libridge_la_LIBADD = $(SCALAPACK_LIBS) $(BLAS_LIBS) $(MPI_LIBS)
libridge_la_SOURCES = \
	src/mpi/grid.c \
	src/mpi/grid.h \
	src/mpi/grid_guard.c \
	src/mpi/grid_guard.h \
	src/mpi/grid_pair.c \
	src/mpi/grid_pair.h \
	src/apps/train/ridge/ridge.c \
	src/apps/train/ridge/ridge.h \
	src/apps/train/ridge/ridge_batch.c \
	src/apps/train/ridge/ridge_gram.c \
	src/apps/train/ridge/ridge_result.c \
	src/apps/train/ridge/ridge_score.c \
	src/apps/train/ridge/ridge_solve.c \
	src/apps/train/ridge/ridge_state.c \
	src/apps/train/ridge/ridge_state.h
onward_train_CPPFLAGS = $(libtrain_la_CPPFLAGS)
onward_train_LDADD = $(ridge_libs) libtrain.la $(onward_parts) $(MPI_LIBS)
onward_train_SOURCES = src/apps/train/main.c
# onward-predict: a trained model on new rows, alone or as a member of a task; or as an .onnx file.
onward_predict_CPPFLAGS = $(libtrain_la_CPPFLAGS)
onward_predict_LDADD = $(onnx_libs) libtrain.la $(onward_parts) $(MPI_LIBS)
onward_predict_SOURCES = src/apps/train/predict/predict_main.c
if HAVE_ONNX
onnx_libs = libonnx.la
noinst_LTLIBRARIES += libonnx.la
onward_predict_CPPFLAGS += -DHAVE_ONNX
endif
# protoc-c makes the messages of the format out of its description, which the system has.
libonnx_la_CPPFLAGS = $(libtrain_la_CPPFLAGS) -Isrc/apps/train $(PROTOBUF_C_CFLAGS)
libonnx_la_CFLAGS = $(libtrain_la_CFLAGS)
libonnx_la_LIBADD = $(PROTOBUF_C_LIBS) $(JANSSON_LIBS)
libonnx_la_SOURCES = \
	src/apps/train/predict/onnx_model.c \
	src/apps/train/predict/onnx_model.h
nodist_libonnx_la_SOURCES = src/apps/train/onnx.pb-c.c
src/apps/train/onnx.pb-c.c: $(ONNX_PROTO)
	$(AM_V_GEN)$(MKDIR_P) src/apps/train && $(PROTOC_C) --proto_path="$$(dirname '$(ONNX_PROTO)')" --c_out=src/apps/train '$(ONNX_PROTO)'
$(libonnx_la_OBJECTS): src/apps/train/onnx.pb-c.c
CLEANFILES += src/apps/train/onnx.pb-c.c src/apps/train/onnx.pb-c.h
