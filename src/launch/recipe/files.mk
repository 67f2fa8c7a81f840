# src/launch/recipe: codes that have restart files of their own.
liblaunch_la_SOURCES += \
	src/launch/recipe/kept_files.c \
	src/launch/recipe/kept_files.h \
	src/launch/recipe/lammps_input.c \
	src/launch/recipe/lammps_input.h \
	src/launch/recipe/lammps_plan.c \
	src/launch/recipe/lammps_plan.h \
	src/launch/recipe/lammps_start.c \
	src/launch/recipe/lammps_start.h \
	src/launch/recipe/lammps_variables.c \
	src/launch/recipe/lammps_variables.h \
	src/launch/recipe/output_cut.c \
	src/launch/recipe/output_cut.h \
	src/launch/recipe/own_output.c \
	src/launch/recipe/own_output.h \
	src/launch/recipe/pattern.c \
	src/launch/recipe/pattern.h \
	src/launch/recipe/recipe_change.c \
	src/launch/recipe/recipe_change.h \
	src/launch/recipe/recipe_file.c \
	src/launch/recipe/recipe_file.h \
	src/launch/recipe/recipe_find.c \
	src/launch/recipe/recipe_find.h \
	src/launch/recipe/recipe_run.c \
	src/launch/recipe/recipe_run.h \
	src/launch/recipe/recipe_stop.c \
	src/launch/recipe/recipe_stop.h \
	src/launch/recipe/recipe_use.c \
	src/launch/recipe/recipe_use.h \
	src/launch/recipe/remade_input.c \
	src/launch/recipe/remade_input.h \
	src/launch/recipe/restart_note.c \
	src/launch/recipe/restart_note.h \
	src/launch/recipe/restart_set.c \
	src/launch/recipe/restart_set.h
