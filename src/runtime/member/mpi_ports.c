/* mpi_ports.c - makes Open MPI's TCP transport listen on the loopback address, if that is the only
 * one that its peers are told (base/loopback.h). The program's own ports stay as they are. */
#define _GNU_SOURCE 1 /* dladdr */
#include "base/loopback.h"
#include "runtime/member/libc_wrapper.h"

/* The transport is a part of libopen-pal, or a plugin that only its own handle can search. */
static bool is_in_transport(const void *code)
{
    Dl_info caller, owner;
    void *library =
        dladdr(code, &caller) ? dlopen(caller.dli_fname, RTLD_LAZY | RTLD_NOLOAD) : NULL;
    const void *component = library ? dlsym(library, "mca_btl_tcp_component") : NULL;
    bool is_in = component && dladdr(component, &owner) && owner.dli_fbase == caller.dli_fbase;
    if (library)
        dlclose(library);
    return is_in;
}

LIBC_WRAPPER(int, bind, int fd, const struct sockaddr *address, socklen_t size)
{
    bool is_inet = address && (address->sa_family == AF_INET || address->sa_family == AF_INET6);
    return is_inet && loopback_is_chosen() && is_in_transport(__builtin_return_address(0))
               ? loopback_bind(LIBC(bind), fd, address, size)
               : LIBC(bind)(fd, address, size);
}
