# src/launch/detect: heartbeats: heard, judged, acted on.
liblaunch_la_SOURCES += \
	src/launch/detect/beats.c \
	src/launch/detect/beats.h \
	src/launch/detect/beats_state.h \
	src/launch/detect/detector.c \
	src/launch/detect/detector.h \
	src/launch/detect/exits.c \
	src/launch/detect/exits.h \
	src/launch/detect/finding_text.c \
	src/launch/detect/finding_text.h \
	src/launch/detect/hangs.c \
	src/launch/detect/link_watch.c \
	src/launch/detect/link_watch.h \
	src/launch/detect/listen.c \
	src/launch/detect/listen.h \
	src/launch/detect/stacks.c \
	src/launch/detect/stacks.h \
	src/launch/detect/unheard.c \
	src/launch/detect/unheard.h
