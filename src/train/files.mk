# onward-train: the built-in trainers; include/onward.h, and store's reader and result writer. All
# but main() is a library, which the tests link. No contraction: every compiler makes the same bits.
# clang would warn of loops left scalar where optimization is low, as under the sanitizers.
libtrain_la_CPPFLAGS = -D_GNU_SOURCE $(includes) $(MPI_CFLAGS) \
	$(BLAS_CFLAGS) $(CYAML_CFLAGS) $(ZLIB_CFLAGS) $(JANSSON_CFLAGS)
libtrain_la_CFLAGS = $(AM_CFLAGS) -fopenmp-simd -ffp-contract=off -fno-math-errno -Wno-pass-failed
libtrain_la_LIBADD = libimport.la $(BLAS_LIBS) $(CYAML_LIBS) -lm
libtrain_la_SOURCES = \
	src/train/base/blas_core.h \
	src/train/base/config_steps.c \
	src/train/base/config_yaml.c \
	src/train/base/config_yaml.h \
	src/train/base/confusion.c \
	src/train/base/confusion.h \
	src/train/base/dataset.c \
	src/train/base/dataset.h \
	src/train/base/feature_map.c \
	src/train/base/feature_map.h \
	src/train/base/input_result.c \
	src/train/base/input_result.h \
	src/train/base/network.c \
	src/train/base/network.h \
	src/train/base/optimizer.c \
	src/train/base/optimizer.h \
	src/train/base/pairwise.c \
	src/train/base/pairwise.h \
	src/train/base/product.c \
	src/train/base/product.h \
	src/train/base/product_avx2.c \
	src/train/base/product_avx512.c \
	src/train/base/product_kernel.c \
	src/train/base/product_kernel.h \
	src/train/base/product_shape.h \
	src/train/base/random.c \
	src/train/base/random.h \
	src/train/base/same_data.c \
	src/train/base/same_data.h \
	src/train/base/step_error.h \
	src/train/base/train_config.c \
	src/train/base/train_config.h \
	src/train/mlp/evaluate.c \
	src/train/mlp/evaluate.h \
	src/train/mlp/gradient_thread.c \
	src/train/mlp/gradient_thread.h \
	src/train/mlp/mlp.c \
	src/train/mlp/mlp.h \
	src/train/mlp/mlp_gradient.c \
	src/train/mlp/mlp_result.c \
	src/train/mlp/mlp_state.c \
	src/train/mlp/mlp_state.h \
	src/train/mlp/samples.c \
	src/train/mlp/samples.h \
	src/train/mlp/shuffle.c \
	src/train/mlp/shuffle.h \
	src/train/predict/model.c \
	src/train/predict/model.h \
	src/train/predict/model_read.c \
	src/train/predict/predict.c \
	src/train/predict/predict.h \
	src/train/predict/predict_data.c \
	src/train/predict/predict_members.c \
	src/train/ridge/blocks.h \
	src/train/ridge/gram_kernel.c \
	src/train/ridge/gram_kernel.h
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
	src/train/ridge/ridge.c \
	src/train/ridge/ridge.h \
	src/train/ridge/ridge_batch.c \
	src/train/ridge/ridge_gram.c \
	src/train/ridge/ridge_result.c \
	src/train/ridge/ridge_score.c \
	src/train/ridge/ridge_solve.c \
	src/train/ridge/ridge_state.c \
	src/train/ridge/ridge_state.h
onward_train_CPPFLAGS = $(libtrain_la_CPPFLAGS)
onward_train_LDADD = $(ridge_libs) libtrain.la $(onward_parts) $(MPI_LIBS)
onward_train_SOURCES = src/train/main.c
# onward-predict: a trained model on new rows, alone or as a member of a task; or as an .onnx file.
onward_predict_CPPFLAGS = $(libtrain_la_CPPFLAGS)
onward_predict_LDADD = $(onnx_libs) libtrain.la $(onward_parts) $(MPI_LIBS)
onward_predict_SOURCES = src/train/predict/predict_main.c
if HAVE_ONNX
onnx_libs = libonnx.la
noinst_LTLIBRARIES += libonnx.la
onward_predict_CPPFLAGS += -DHAVE_ONNX
endif
# protoc-c makes the messages of the format out of its description, which the system has.
libonnx_la_CPPFLAGS = $(libtrain_la_CPPFLAGS) -Isrc/train $(PROTOBUF_C_CFLAGS)
libonnx_la_CFLAGS = $(libtrain_la_CFLAGS)
libonnx_la_LIBADD = $(PROTOBUF_C_LIBS) $(JANSSON_LIBS)
libonnx_la_SOURCES = \
	src/train/predict/onnx_graph.c \
	src/train/predict/onnx_graph.h \
	src/train/predict/onnx_model.c \
	src/train/predict/onnx_model.h
nodist_libonnx_la_SOURCES = src/train/onnx.pb-c.c
src/train/onnx.pb-c.c: $(ONNX_PROTO)
	$(AM_V_GEN)$(MKDIR_P) src/train && $(PROTOC_C) --proto_path="$$(dirname '$(ONNX_PROTO)')" --c_out=src/train '$(ONNX_PROTO)'
$(libonnx_la_OBJECTS): src/train/onnx.pb-c.c
CLEANFILES += src/train/onnx.pb-c.c src/train/onnx.pb-c.h
