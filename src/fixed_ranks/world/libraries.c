/* libraries.c - see libraries.h. */
#include "fixed_ranks/world/libraries.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>

#include "fixed_ranks/world/units.h"
#include "preload/files/call.h"
#include "preload/files/follow.h"

/* The addresses are NULL unless the program has the library, shared or static. */
extern int nc_close(int id) __attribute__((weak));
extern int ncmpi_close(int id) __attribute__((weak));
extern int H5close(void) __attribute__((weak));
extern void *_ZSt4cout __attribute__((weak));
extern void *_ZNSo5flushEv(void *stream) __attribute__((weak)); /* std::ostream::flush */

enum {
    STREAMBUF_BYTES = 8 * sizeof(void *), /* A filebuf has its lock behind this base class. */
    SYNC_SLOT = 6,                        /* of streambuf's virtual functions */
    MOST_NETCDF_FILES = 256,
    NETCDF_ID_SHIFT = 16
};

/* libstdc++ has no list of its streams, so the wrappers below keep one. They rely on the layout of
 * std::basic_filebuf, which the library's ABI has fixed since GCC 3.4. */
static struct {
    pthread_mutex_t mutex;
    char **at;
    size_t count, room;
} filebufs = {.mutex = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP};

static void add_filebuf(char *filebuf)
{
    pthread_mutex_lock(&filebufs.mutex);
    if (filebufs.count == filebufs.room) {
        filebufs.room = 2 * filebufs.room + 16;
        if (!(filebufs.at = realloc(filebufs.at, filebufs.room * sizeof *filebufs.at)))
            abort(); /* A constructor has no other way to fail, and a lost buffer is a hole. */
    }
    filebufs.at[filebufs.count++] = filebuf;
    pthread_mutex_unlock(&filebufs.mutex);
}

/* A module that the program loads may bring libstdc++, where RTLD_NEXT does not look. */
static void *in_libstdcxx(void *_Atomic *cache, const char *name)
{
    void *library =
        call_next(cache, name) ? NULL : dlopen("libstdc++.so.6", RTLD_NOW | RTLD_NOLOAD);
    if (library)
        *cache = dlsym(library, name);
    return *cache;
}

#define NEXT_CXX(name) (*(__typeof__(&wrap_##name))in_libstdcxx(&next_##name, #name))

/* std::__basic_file<char>::__basic_file(lock), which the constructor of each filebuf calls. */
WRAPPER(void, _ZNSt12__basic_fileIcEC1EP15pthread_mutex_t, void *file, char *lock)
{
    NEXT_CXX(_ZNSt12__basic_fileIcEC1EP15pthread_mutex_t)(file, lock);
    if (lock && lock + sizeof(pthread_mutex_t) == file)
        add_filebuf(lock - STREAMBUF_BYTES);
}

/* std::filebuf::basic_filebuf(std::filebuf &&), which does not. */
WRAPPER(void, _ZNSt13basic_filebufIcSt11char_traitsIcEEC1EOS2_, char *filebuf, void *other)
{
    NEXT_CXX(_ZNSt13basic_filebufIcSt11char_traitsIcEEC1EOS2_)(filebuf, other);
    add_filebuf(filebuf);
}

/* std::__basic_file<char>::~__basic_file(), which the destructor of each filebuf calls. */
WRAPPER(void, _ZNSt12__basic_fileIcED1Ev, char *file)
{
    pthread_mutex_lock(&filebufs.mutex);
    for (size_t i = filebufs.count; i-- > 0;)
        if (filebufs.at[i] + STREAMBUF_BYTES + sizeof(pthread_mutex_t) == file) {
            filebufs.at[i] = filebufs.at[--filebufs.count];
            break;
        }
    pthread_mutex_unlock(&filebufs.mutex);
    NEXT_CXX(_ZNSt12__basic_fileIcED1Ev)(file);
}

/* A static libstdc++ replaces the wrappers, and libc++ has other names. */
static bool has_unknown_streams(void)
{
    static int answer = -1;
    Dl_info used, own;
    if (answer < 0)
        answer = dlsym(RTLD_DEFAULT, "_ZNSt3__14coutE") ||
                 (dladdr(dlsym(RTLD_DEFAULT, "_ZNSt12__basic_fileIcED1Ev"), &used) &&
                  dladdr(&filebufs, &own) && used.dli_fbase != own.dli_fbase && filebufs.room == 0);
    return answer;
}

void libraries_flush(void)
{
    for (int fd = 0; fd < follow_descriptor_end() && has_unknown_streams(); fd++)
        if (follow_stream(fd))
            follow_warn(fd,
                        "may lack lines after a restart, unless the block flushes it: onward "
                        "can flush the streams of a shared libstdc++ only",
                        false);
    pthread_mutex_lock(&filebufs.mutex);
    for (size_t i = 0; i < filebufs.count; i++) {
        int (**functions)(void *) = *(int (***)(void *))(void *)filebufs.at[i];
        (void)functions[SYNC_SLOT](filebufs.at[i]); /* The program's next write fails too. */
    }
    pthread_mutex_unlock(&filebufs.mutex);
    units_flush();
    fflush(NULL);
}

/* std::cout has no table of functions before it is constructed. */
void libraries_flush_output(void)
{
    if (_ZNSo5flushEv && &_ZSt4cout && _ZSt4cout)
        _ZNSo5flushEv(&_ZSt4cout);
    units_flush_output();
    if (__fpending(stdout) > 0)
        fflush(stdout);
}

/* Neither library of netCDF lists its files, but each refuses an ID that is not in use. */
void libraries_close(void)
{
    for (int i = 0; nc_close && i < MOST_NETCDF_FILES; i++)
        (void)nc_close(i << NETCDF_ID_SHIFT);
    for (int i = 0; ncmpi_close && i < MOST_NETCDF_FILES; i++)
        (void)ncmpi_close(i);
    if (H5close)
        (void)H5close();
}
