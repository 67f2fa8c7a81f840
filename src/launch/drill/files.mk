# src/launch/drill: rehearsed faults.
liblaunch_la_SOURCES += \
	src/launch/drill/draw.c \
	src/launch/drill/draw.h \
	src/launch/drill/drill.c \
	src/launch/drill/drill.h \
	src/launch/drill/drill_costs.c \
	src/launch/drill/drill_costs.h \
	src/launch/drill/drill_options.c \
	src/launch/drill/drill_options.h \
	src/launch/drill/drill_story.c \
	src/launch/drill/drill_story.h \
	src/launch/drill/strike.c \
	src/launch/drill/strike.h \
	src/launch/drill/verb_drill.c
