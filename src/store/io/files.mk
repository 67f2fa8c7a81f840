# src/store/io: files, checksums, HDF5 images; the only code that calls HDF5.
libstore_la_SOURCES += \
	src/store/io/fence.h \
	src/store/io/file.c \
	src/store/io/file.h \
	src/store/io/file_system.c \
	src/store/io/file_system.h \
	src/store/io/h5.c \
	src/store/io/h5.h \
	src/store/io/h5_driver.c \
	src/store/io/h5_driver.h \
	src/store/io/h5_late.c \
	src/store/io/h5_late.h \
	src/store/io/hash.h \
	src/store/io/image.c \
	src/store/io/image.h \
	src/store/io/image_place.h \
	src/store/io/record.h \
	src/store/io/record_read.c \
	src/store/io/record_write.c \
	src/store/io/summed_file.c \
	src/store/io/summed_file.h
