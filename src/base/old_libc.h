/* old_libc.h - lets a preloaded library run in a container whose C library is older than the
 * host's, back to glibc 2.27. The build puts this header before each source of such a library.
 *
 * glibc 2.34 has moved libdl and libpthread into libc, and 2.38 has renamed the functions that read
 * numbers. A reference without a version finds the function in any release. scripts/check-exports
 * finds a newer reference that is missing here. */
#ifndef BASE_OLD_LIBC_H
#define BASE_OLD_LIBC_H

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#if __GLIBC_PREREQ(2, 33) && defined SYS_newfstatat
#define OLD_LIBC_MAY_LACK_STAT 1
#define fstat(fd, status) ((int)syscall(SYS_fstat, fd, status))

__asm__(".symver dladdr,dladdr@\n"
        ".symver dlerror,dlerror@\n"
        ".symver dlsym,dlsym@\n"
        ".symver pthread_create,pthread_create@\n"
        ".symver pthread_detach,pthread_detach@\n"
        ".symver pthread_sigmask,pthread_sigmask@\n"
        ".symver __isoc23_sscanf,sscanf@\n"
        ".symver __isoc23_strtol,strtol@\n"
        ".symver __isoc23_strtoll,strtoll@\n"
        ".symver __isoc23_strtoul,strtoul@\n"
        ".symver __isoc23_strtoull,strtoull@\n");
#endif

#endif
