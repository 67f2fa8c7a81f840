/* device_memory.c - see device_memory.h. The driver's interface is used, because nvcc links the
 * runtime statically, which hides its functions. */
#include "fixed_ranks/world/device_memory.h"

#include <dlfcn.h>
#include <link.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/say.h"

/* These are the values of cuda.h. */
enum { CUDA_NOT_INITIALIZED = 3, CUDA_STUB_LIBRARY = 34, CUDA_NO_DEVICE = 100 };
enum { ATTRIBUTE_CONTEXT = 1, ATTRIBUTE_MEMORY_TYPE = 2, MEMORY_TYPE_DEVICE = 2 };

static struct {
    bool is_found;
    int (*get_attributes)(unsigned count, int *attributes, void **values, uint64_t address);
    int (*push_context)(void *context);
    int (*pop_context)(void **context);
    int (*synchronize)(void);
    int (*copy)(uint64_t to, uint64_t from, size_t size);
} driver;

/* A block may have many items, and a failing dlopen searches the file system. The
 * driver is therefore sought only if the process has loaded another library since. */
static int count_libraries(struct dl_phdr_info *library, size_t size, void *count)
{
    (void)size;
    *(unsigned long long *)count = library->dlpi_adds;
    return 1;
}

static bool find_driver(void)
{
    static unsigned long long sought_at;
    unsigned long long count = 0;
    dl_iterate_phdr(count_libraries, &count);
    if (driver.is_found || count == sought_at)
        return driver.is_found;
    sought_at = count;
    void *library = dlopen("libcuda.so.1", RTLD_LAZY | RTLD_NOLOAD);
    driver.is_found =
        library && (*(void **)&driver.get_attributes = dlsym(library, "cuPointerGetAttributes")) &&
        (*(void **)&driver.push_context = dlsym(library, "cuCtxPushCurrent_v2")) &&
        (*(void **)&driver.pop_context = dlsym(library, "cuCtxPopCurrent_v2")) &&
        (*(void **)&driver.synchronize = dlsym(library, "cuCtxSynchronize")) &&
        (*(void **)&driver.copy = dlsym(library, "cuMemcpy"));
    return driver.is_found;
}

static void check(int code, const char *call)
{
    if (code == 0)
        return;
    say("ONWARD_STATE: %s has failed with CUDA's error %d, expected a working GPU", call, code);
    raise(SIGKILL);
}

/* Managed memory counts as the device's. Memory from a pool has no context. */
static bool is_on_device(const void *data, void **context)
{
    unsigned type = 0;
    int attributes[] = {ATTRIBUTE_CONTEXT, ATTRIBUTE_MEMORY_TYPE};
    void *values[] = {context, &type};
    if (!find_driver())
        return false;
    int code = driver.get_attributes(2, attributes, values, (uintptr_t)data);
    if (code != CUDA_NOT_INITIALIZED && code != CUDA_STUB_LIBRARY && code != CUDA_NO_DEVICE)
        check(code, "cuPointerGetAttributes");
    return code == 0 && type == MEMORY_TYPE_DEVICE;
}

/* Neither a copy nor the program's next kernel waits for streams that do not block. */
static void copy(void *context, void *to, const void *from, size_t size)
{
    if (context)
        check(driver.push_context(context), "cuCtxPushCurrent");
    check(driver.synchronize(), "cuCtxSynchronize");
    check(driver.copy((uintptr_t)to, (uintptr_t)from, size), "cuMemcpy");
    check(driver.synchronize(), "cuCtxSynchronize");
    if (context)
        check(driver.pop_context(&context), "cuCtxPopCurrent");
}

void *device_memory_open(void *data, size_t size, bool reads)
{
    void *context = NULL;
    if (size == 0 || !is_on_device(data, &context))
        return data;
    void *stand_in = malloc(size);
    if (stand_in && reads)
        copy(context, stand_in, data, size);
    return stand_in;
}

void device_memory_close(void *data, void *stand_in, size_t size, bool writes)
{
    void *context = NULL;
    if (stand_in == data)
        return;
    if (writes && is_on_device(data, &context))
        copy(context, data, stand_in, size);
    free(stand_in);
}
