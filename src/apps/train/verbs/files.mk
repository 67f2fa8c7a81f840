# src/apps/train/verbs: onward train, import and predict. They are built without BLAS, too.
libcli_la_SOURCES += \
	src/apps/train/verbs/verb_import.c \
	src/apps/train/verbs/verb_predict.c \
	src/apps/train/verbs/verb_train.c
