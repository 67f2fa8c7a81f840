# src/core/slots: the life of a host's resident programs, and their pairing with relays.
libcore_la_SOURCES += \
	src/core/slots/internal.h \
	src/core/slots/slot_pairing.c \
	src/core/slots/slot_states.c \
	src/core/slots/slots.h
