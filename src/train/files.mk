# onward-train: the built-in trainers; include/onward.h, and store's reader and result writer. All
# but main() is a library, which the tests link. No contraction: every compiler makes the same bits.
# clang would warn of loops left scalar where optimization is low, as under the sanitizers.
libtrain_la_CPPFLAGS = -D_GNU_SOURCE $(all_includes) -I$(srcdir)/src/train $(MPI_CFLAGS) \
	$(BLAS_CFLAGS) $(CYAML_CFLAGS) $(ZLIB_CFLAGS) $(JANSSON_CFLAGS)
libtrain_la_CFLAGS = $(AM_CFLAGS) -fopenmp-simd -ffp-contract=off -fno-math-errno -Wno-pass-failed
libtrain_la_LIBADD = libimport.la $(BLAS_LIBS) $(CYAML_LIBS) -lm
libtrain_la_SOURCES = \
	src/train/blocks.h \
	src/train/config_steps.c \
	src/train/config_yaml.c \
	src/train/config_yaml.h \
	src/train/confusion.c \
	src/train/confusion.h \
	src/train/dataset.c \
	src/train/dataset.h \
	src/train/evaluate.c \
	src/train/evaluate.h \
	src/train/feature_map.c \
	src/train/feature_map.h \
	src/train/gradient_thread.c \
	src/train/gradient_thread.h \
	src/train/input_result.c \
	src/train/input_result.h \
	src/train/mlp.c \
	src/train/mlp.h \
	src/train/mlp_gradient.c \
	src/train/mlp_result.c \
	src/train/mlp_state.c \
	src/train/mlp_state.h \
	src/train/model.c \
	src/train/model.h \
	src/train/model_read.c \
	src/train/network.c \
	src/train/network.h \
	src/train/optimizer.c \
	src/train/optimizer.h \
	src/train/predict.c \
	src/train/predict.h \
	src/train/predict_data.c \
	src/train/predict_members.c \
	src/train/random.c \
	src/train/random.h \
	src/train/same_data.c \
	src/train/same_data.h \
	src/train/samples.c \
	src/train/samples.h \
	src/train/shuffle.c \
	src/train/shuffle.h \
	src/train/step_error.h \
	src/train/train_config.c \
	src/train/train_config.h
libridge_la_CPPFLAGS = $(libtrain_la_CPPFLAGS) -I$(srcdir)/src/mpi
libridge_la_CFLAGS = $(libtrain_la_CFLAGS)
libridge_la_LIBADD = $(SCALAPACK_LIBS) $(BLAS_LIBS) $(MPI_LIBS)
libridge_la_SOURCES = \
	src/mpi/grid.c \
	src/mpi/grid.h \
	src/mpi/grid_guard.c \
	src/mpi/grid_guard.h \
	src/train/ridge.c \
	src/train/ridge.h \
	src/train/ridge_gram.c \
	src/train/ridge_result.c \
	src/train/ridge_score.c \
	src/train/ridge_solve.c \
	src/train/ridge_state.c \
	src/train/ridge_state.h
onward_train_CPPFLAGS = $(libtrain_la_CPPFLAGS)
onward_train_LDADD = $(ridge_libs) libtrain.la $(onward_parts) $(MPI_LIBS)
onward_train_SOURCES = src/train/main.c
# onward-predict: a trained model on new rows, alone or as a member of a task; or as an .onnx file.
onward_predict_CPPFLAGS = $(libtrain_la_CPPFLAGS)
onward_predict_LDADD = $(onnx_libs) libtrain.la $(onward_parts) $(MPI_LIBS)
onward_predict_SOURCES = src/train/predict_main.c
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
	src/train/onnx_graph.c \
	src/train/onnx_graph.h \
	src/train/onnx_model.c \
	src/train/onnx_model.h
nodist_libonnx_la_SOURCES = src/train/onnx.pb-c.c
src/train/onnx.pb-c.c: $(ONNX_PROTO)
	$(AM_V_GEN)$(MKDIR_P) src/train && $(PROTOC_C) --proto_path="$$(dirname '$(ONNX_PROTO)')" --c_out=src/train '$(ONNX_PROTO)'
$(libonnx_la_OBJECTS): src/train/onnx.pb-c.c
CLEANFILES += src/train/onnx.pb-c.c src/train/onnx.pb-c.h
