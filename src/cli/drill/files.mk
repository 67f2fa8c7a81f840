# src/cli/drill: rehearsed faults.
libcli_la_SOURCES += \
	src/cli/drill/draw.c \
	src/cli/drill/draw.h \
	src/cli/drill/drill.c \
	src/cli/drill/drill.h \
	src/cli/drill/drill_costs.c \
	src/cli/drill/drill_costs.h \
	src/cli/drill/drill_options.c \
	src/cli/drill/drill_options.h \
	src/cli/drill/drill_story.c \
	src/cli/drill/drill_story.h \
	src/cli/drill/loop_drill.c \
	src/cli/drill/loop_drill.h \
	src/cli/drill/masked_text.c \
	src/cli/drill/masked_text.h \
	src/cli/drill/output_files.c \
	src/cli/drill/output_files.h \
	src/cli/drill/recipe_drill.c \
	src/cli/drill/recipe_drill.h \
	src/cli/drill/recipe_results.c \
	src/cli/drill/recipe_results.h \
	src/cli/drill/restore_drill.c \
	src/cli/drill/restore_drill.h \
	src/cli/drill/sandbox.c \
	src/cli/drill/sandbox.h \
	src/cli/drill/sandbox_run.c \
	src/cli/drill/sandbox_run.h \
	src/cli/drill/script_drill.c \
	src/cli/drill/script_drill.h \
	src/cli/drill/strike.c \
	src/cli/drill/strike.h \
	src/cli/drill/verb_drill.c
