// The CUDA runtime, and a little of the driver and of NVML, on host memory and threads.
#include "device.h"
#include <atomic>
#include <condition_variable>
#include <cstring>
#include <cuda.h>
#include <deque>
#include <dlfcn.h>
#include <map>
#include <mutex>
#include <set>
#include <sstream>
#include <sys/mman.h>
#include <thread>
#include <unistd.h>

using namespace gpu;
using Lock = std::unique_lock<std::mutex>;
using Clock =
    std::map<cudaStream_t, long>; // so many kernels of each stream are known to be earlier

struct Record {
    Access access;
    long tick;
    const char *name;
};

// The captured work of all streams, in the order of the calls.
struct CUgraph_st {
    unsigned long long id;
    std::vector<std::function<void()>> work;
    std::vector<Access> accesses;
};
struct CUgraphExec_st : CUgraph_st {
};

struct CUstream_st {
    int device;
    cudaGraph_t capture = nullptr;
    bool has_thread = false;
    long queued = 0, done = 0;
    std::deque<std::function<void()>> work;
    Clock clock;
    std::deque<Record> history;
};

struct CUevent_st {
    cudaStream_t stream = nullptr;
    long queued = 0;
    Clock clock;
    cudaGraph_t capture = nullptr;
};

namespace
{
struct Block {
    size_t size;
    int device;
}; // device -1: pinned memory of the host

struct Process {
    std::mutex mutex, texts_mutex;
    std::condition_variable changed;
    std::once_flag once;
    pid_t pid = 0;
    std::vector<int> visible;
    std::vector<cudaStream_t> streams; // the default streams come first
    std::map<const char *, Block> blocks;
    std::map<std::string, long> counts;
    std::set<std::string> reported;
    Clock host;
    char *base = nullptr;
    size_t top = 0, used[64] = {};
    std::atomic<bool> has_context[64] = {};
    std::atomic<cudaError_t> sticky{cudaSuccess};
} &the = *new Process; // Threads outlive the destructors.

thread_local int current;
thread_local std::vector<int> pushed; // the devices below the current context
thread_local cudaError_t last_error;

size_t capacity()
{
    return setting("GPU_DOUBLE_MB", 4096) << 20;
}
cudaError_t fail(cudaError_t error)
{
    return last_error = error;
}

// Like the driver, this reads CUDA_VISIBLE_DEVICES once, and does not survive a fork.
cudaError_t start()
{
    std::call_once(the.once, [] {
        int total = setting("GPU_DOUBLE_DEVICES", 4);
        const char *names = getenv("CUDA_VISIBLE_DEVICES");
        std::istringstream list(names ? names : "");
        for (int i; list >> i && i >= 0 && i < total; list.ignore())
            the.visible.push_back(i);
        for (int i = 0; !names && i < total; i++)
            the.visible.push_back(i);
        for (size_t i = 0; i < the.visible.size(); i++)
            the.streams.push_back(new CUstream_st{int(i)});
        the.base = (char *)mmap(0, 2 * SPAN, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
                                -1, 0);
        madvise(the.base, 2 * SPAN, MADV_DONTFORK);
        madvise(the.base, 2 * SPAN, MADV_DONTDUMP);
        the.pid = getpid();
    });
    return the.pid != getpid()   ? cudaErrorInitializationError
           : the.visible.empty() ? cudaErrorNoDevice
                                 : cudaSuccess;
}

// A file of this name makes a GPU unusable for new processes.
bool is_broken(int device)
{
    const char *prefix = getenv("GPU_DOUBLE_BROKEN");
    return prefix && !access((prefix + std::to_string(physical(device))).c_str(), F_OK);
}

cudaError_t make_context(int device)
{
    if (!the.has_context[device] && is_broken(device))
        return cudaErrorDevicesUnavailable;
    if (!the.has_context[device].exchange(true))
        count("contexts");
    return cudaSuccess;
}

cudaStream_t find(cudaStream_t stream)
{
    return size_t(stream) > 2 ? stream : the.streams[current];
}

void join(Clock &clock, const Clock &other)
{
    for (auto [stream, tick] : other)
        clock[stream] = std::max(clock[stream], tick);
}

CUevent_st mark(cudaStream_t stream)
{
    Lock lock(the.mutex);
    stream = find(stream);
    return {stream, stream->queued, stream->clock, stream->capture};
}

bool has_passed(const CUevent_st &event)
{
    return !event.stream || event.stream->done >= event.queued;
}

cudaError_t observe(const CUevent_st &event, bool waits)
{
    if (event.capture)
        return cudaErrorStreamCaptureUnsupported;
    Lock lock(the.mutex);
    the.changed.wait(lock, [&] { return !waits || the.sticky || has_passed(event); });
    if (the.sticky)
        return fail(the.sticky);
    if (!has_passed(event))
        return cudaErrorNotReady;
    join(the.host, event.clock);
    return cudaSuccess;
}

void serve(cudaStream_t stream)
{
    pthread_setname_np(pthread_self(), "gpu-stream");
    for (Lock lock(the.mutex);; stream->done++, the.changed.notify_all()) {
        the.changed.wait(lock, [&] { return !stream->work.empty(); });
        auto work = std::move(stream->work.front());
        stream->work.pop_front();
        lock.unlock();
        if (!the.sticky)
            work();
        work = nullptr;
        lock.lock();
    }
}

void run(cudaStream_t stream, std::function<void()> work)
{
    is_idle(stream) ? work() : enqueue(stream, work);
}

int owner(const void *address) // -2: pageable memory
{
    Lock lock(the.mutex);
    auto at = the.blocks.upper_bound((const char *)address);
    if (at == the.blocks.begin())
        return -2;
    --at;
    return address < at->first + at->second.size ? at->second.device : -2;
}
} // namespace

long gpu::setting(const char *name, long otherwise)
{
    return getenv(name) ? atol(getenv(name)) : otherwise;
}
bool gpu::is_device(const void *address)
{
    return the.base && size_t((char *)address - the.base) < SPAN;
}
char *gpu::bytes_of(const void *address)
{
    return (char *)address + (is_device(address) ? SPAN : 0);
}
int gpu::physical(int device)
{
    return the.visible.at(device);
}
size_t gpu::identity(int device)
{
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    return std::hash<std::string>()(host) + physical(device);
}

cudaError_t gpu::status()
{
    cudaError_t error = start();
    return error ? error : the.sticky.load();
}

void gpu::report(const std::string &text)
{
    Lock lock(the.texts_mutex);
    if (the.reported.insert(text).second)
        fprintf(stderr, "gpu double [%d]: %s\n", getpid(), text.c_str());
}

void gpu::count(const char *name, long amount)
{
    Lock lock(the.texts_mutex);
    the.counts[name] += amount;
}

bool gpu::is_idle(cudaStream_t stream)
{
    Lock lock(the.mutex);
    return !find(stream)->capture && find(stream)->done == find(stream)->queued;
}

void gpu::note(cudaStream_t stream, const char *name, const std::vector<Access> &accesses)
{
    Lock lock(the.mutex);
    stream = find(stream);
    if (auto graph = stream->capture)
        return (void)graph->accesses.insert(graph->accesses.end(), accesses.begin(),
                                            accesses.end());
    join(stream->clock, the.host);
    for (auto other : the.streams) {
        auto &history = other->history;
        while (!history.empty() && history.front().tick <= the.host[other])
            history.pop_front();
        for (auto old = history.rbegin(); old != history.rend() && old->tick > stream->clock[other];
             ++old)
            for (auto &each : accesses)
                if (each.size && (each.writes || old->access.writes) &&
                    each.address < (char *)old->access.address + old->access.size &&
                    old->access.address < (char *)each.address + each.size) {
                    count("races");
                    report(std::string("RACE: ") + name + (each.writes ? " writes" : " reads") +
                           " what " + old->name + (old->access.writes ? " writes" : " reads") +
                           " on another stream");
                }
    }
    long tick = ++stream->clock[stream];
    for (auto &each : accesses)
        if (each.size && is_device(each.address))
            stream->history.push_back({each, tick, name});
}

void gpu::enqueue(cudaStream_t stream, std::function<void()> work)
{
    Lock lock(the.mutex);
    stream = find(stream);
    if (stream->capture)
        return stream->capture->work.push_back(std::move(work));
    if (!stream->has_thread)
        std::thread(serve, stream).detach();
    stream->has_thread = true;
    stream->work.push_back(std::move(work));
    stream->queued++;
    the.changed.notify_all();
}

#define TRY(call)                                                                                  \
    do {                                                                                           \
        if (cudaError_t error = (call))                                                            \
            return fail(error);                                                                    \
    } while (0)
#define IN_CONTEXT()                                                                               \
    do {                                                                                           \
        TRY(status());                                                                             \
        TRY(make_context(current));                                                                \
    } while (0)
// A call that needs a healthy context, and does nothing but `effect`.
#define SIMPLE(name, parameters, effect)                                                           \
    cudaError_t name parameters                                                                    \
    {                                                                                              \
        TRY(status());                                                                             \
        effect;                                                                                    \
        return cudaSuccess;                                                                        \
    }

extern "C" {
// ---- for tests
void gpu_double_fail(int error)
{
    Lock lock(the.mutex);
    the.sticky = cudaError_t(error);
    the.changed.notify_all();
}
void gpu_double_stall(cudaStream_t stream, int ms)
{
    enqueue(stream, [=] { std::this_thread::sleep_for(std::chrono::milliseconds(ms)); });
}
long gpu_double_count(const char *name)
{
    Lock lock(the.texts_mutex);
    return the.counts[name];
}
int gpu_double_is_started()
{
    return the.pid != 0;
}
int gpu_double_lacks(const char *name)
{
    report(std::string("lacks ") + name);
    return fail(cudaErrorNotSupported);
}

// ---- devices
cudaError_t cudaPeekAtLastError()
{
    return the.sticky ? the.sticky.load() : last_error;
}
cudaError_t cudaGetLastError()
{
    cudaError_t error = cudaPeekAtLastError();
    last_error = cudaSuccess;
    return error;
}
cudaError_t cudaDriverGetVersion(int *version)
{
    *version = 13020;
    return cudaSuccess;
}
cudaError_t cudaRuntimeGetVersion(int *version)
{
    return cudaDriverGetVersion(version);
}
cudaError_t cudaGetDeviceCount(int *number)
{
    TRY(start());
    *number = the.visible.size();
    return cudaSuccess;
}
cudaError_t cudaGetDevice(int *device)
{
    TRY(start());
    *device = current;
    return cudaSuccess;
}
cudaError_t cudaSetDevice(int device)
{
    TRY(start());
    TRY(size_t(device) < the.visible.size() ? make_context(device) : cudaErrorInvalidDevice);
    current = device;
    return cudaSuccess;
}
cudaError_t cudaGetDeviceProperties(cudaDeviceProp *all, int device)
{
    TRY(start());
    *all = {};
    strcpy(all->name, "GPU double");
    size_t uuid = identity(device);
    memcpy(all->uuid.bytes, &uuid, sizeof uuid);
    all->pciBusID = physical(device);
    all->totalGlobalMem = capacity();
    all->major = 8;
    all->multiProcessorCount = 4;
    all->warpSize = 32;
    all->maxThreadsPerBlock = all->maxThreadsPerMultiProcessor = 1024;
    return cudaSuccess;
}
SIMPLE(cudaDeviceGetAttribute, (int *value, cudaDeviceAttr, int), *value = 0)
SIMPLE(cudaDeviceCanAccessPeer, (int *can, int, int), *can = 0)
SIMPLE(cudaDeviceGetPCIBusId, (char *id, int size, int device),
       snprintf(id, size, "0000:%02x:00.0", physical(device)))
SIMPLE(cudaDeviceGetStreamPriorityRange, (int *least, int *most), (*least = 0, *most = -5))
cudaError_t cudaDeviceSynchronize()
{
    IN_CONTEXT();
    count("device_syncs");
    auto streams = (Lock(the.mutex), std::vector(the.streams));
    std::vector<CUevent_st> marks;
    for (auto each : streams)
        if (each->device == current)
            marks.push_back(mark(each));
    for (auto &each : marks)
        TRY(observe(each, true));
    return cudaSuccess;
}

// ---- memory
cudaError_t cudaMalloc(void **address, size_t size)
{
    IN_CONTEXT();
    Lock lock(the.mutex);
    size = (size + 4095) / 4096 * 4096;
    if (the.used[current] + size > capacity() || the.top + size > SPAN)
        return fail(cudaErrorMemoryAllocation);
    *address = the.base + the.top;
    the.top += size + 4096;
    the.used[current] += size;
    the.blocks[(char *)*address] = {size, current};
    mprotect(bytes_of(*address), size, PROT_READ | PROT_WRITE);
    memset(bytes_of(*address), 0xff, size); // NaN, so that a read before the first write shows
    return cudaSuccess;
}
cudaError_t cudaFree(void *address)
{
    IN_CONTEXT();
    if (!address)
        return cudaSuccess;
    TRY(cudaDeviceSynchronize()); // as the real one does
    Lock lock(the.mutex);
    Block block = the.blocks.extract((char *)address).mapped();
    the.used[block.device] -= block.size;
    madvise(bytes_of(address), block.size, MADV_DONTNEED);
    mprotect(bytes_of(address), block.size, PROT_NONE);
    return cudaSuccess;
}
SIMPLE(cudaMemGetInfo, (size_t * left, size_t *total),
       *left = (*total = capacity()) - the.used[current])
SIMPLE(cudaHostRegister, (void *address, size_t size, unsigned),
       TRY(setting("GPU_DOUBLE_UNPINNED", 0) ? cudaErrorInvalidValue : cudaSuccess);
       (Lock(the.mutex), the.blocks[(char *)address] = {size, -1}))
SIMPLE(cudaHostUnregister, (void *address), (Lock(the.mutex), the.blocks.erase((char *)address)))
cudaError_t cudaHostAlloc(void **address, size_t size, unsigned)
{
    IN_CONTEXT();
    Lock lock(the.mutex);
    the.blocks[(char *)(*address = valloc(size))] = {size, -1};
    return cudaSuccess;
}
SIMPLE(cudaFreeHost, (void *address), (cudaHostUnregister(address), free(address)))
cudaError_t cudaPointerGetAttributes(cudaPointerAttributes *all, const void *address)
{
    TRY(status());
    int device = owner(address);
    *all = {device >= 0    ? cudaMemoryTypeDevice
            : device == -1 ? cudaMemoryTypeHost
                           : cudaMemoryTypeUnregistered,
            std::max(device, 0), (void *)address, (void *)address};
    return cudaSuccess;
}
cudaError_t cudaMemcpyAsync(void *to, const void *from, size_t size, cudaMemcpyKind,
                            cudaStream_t stream)
{
    IN_CONTEXT();
    if (is_device(to) != is_device(from)) {
        count(is_device(to) ? "uploads" : "downloads");
        count(is_device(to) ? "upload_bytes" : "download_bytes", size);
        count("pageable_bytes", owner(to) == -2 || owner(from) == -2 ? size : 0);
    }
    count("pageable_downloads", owner(to) == -2);
    note(stream, "memcpy", {{to, size, true}, {from, size, false}});
    if (owner(from) == -2 && !is_idle(stream)) // Pageable memory is read before the call returns,
        enqueue(stream, [to, staged = std::string((char *)from, size)] {
            staged.copy(bytes_of(to), staged.size());
        });
    else
        run(stream, [=] { memmove(bytes_of(to), bytes_of(from), size); });
    return owner(to) == -2 ? observe(mark(stream), true) : cudaSuccess; // and written, too.
}
cudaError_t cudaMemcpy(void *to, const void *from, size_t size, cudaMemcpyKind kind)
{
    TRY(cudaMemcpyAsync(to, from, size, kind, 0));
    return cudaStreamSynchronize(0);
}
cudaError_t cudaMemsetAsync(void *to, int value, size_t size, cudaStream_t stream)
{
    IN_CONTEXT();
    note(stream, "memset", {{to, size, true}});
    run(stream, [=] { memset(bytes_of(to), value, size); });
    return cudaSuccess;
}

// ---- streams and events
cudaError_t cudaStreamCreateWithPriority(cudaStream_t *stream, unsigned, int)
{
    IN_CONTEXT();
    Lock lock(the.mutex);
    the.streams.push_back(*stream = new CUstream_st{current});
    return cudaSuccess;
}
cudaError_t cudaStreamCreateWithFlags(cudaStream_t *stream, unsigned)
{
    return cudaStreamCreateWithPriority(stream, 0, 0);
}
SIMPLE(cudaStreamDestroy, (cudaStream_t), )
SIMPLE(cudaStreamGetPriority, (cudaStream_t, int *priority), *priority = 0)
cudaError_t cudaStreamGetCaptureInfo(cudaStream_t stream, cudaStreamCaptureStatus *is,
                                     unsigned long long *id, cudaGraph_t *graph,
                                     const cudaGraphNode_t **, const cudaGraphEdgeData **,
                                     size_t *count)
{
    IN_CONTEXT();
    cudaGraph_t capture = (Lock(the.mutex), find(stream)->capture);
    *is = capture ? cudaStreamCaptureStatusActive : cudaStreamCaptureStatusNone;
    if (id && capture)
        *id = capture->id;
    if (graph)
        *graph = capture;
    if (count)
        *count = 0;
    return cudaSuccess;
}
cudaError_t cudaStreamIsCapturing(cudaStream_t stream, cudaStreamCaptureStatus *is)
{
    return cudaStreamGetCaptureInfo(stream, is, nullptr, nullptr, nullptr, nullptr, nullptr);
}
cudaError_t cudaThreadExchangeStreamCaptureMode(cudaStreamCaptureMode *)
{
    return cudaSuccess;
}
SIMPLE(cudaStreamQuery, (cudaStream_t stream), TRY(observe(mark(stream), false)))
SIMPLE(cudaStreamSynchronize, (cudaStream_t stream), count("syncs");
       TRY(observe(mark(stream), true)))
SIMPLE(cudaEventCreateWithFlags, (cudaEvent_t * event, unsigned), *event = new CUevent_st)
SIMPLE(cudaEventCreate, (cudaEvent_t * event), *event = new CUevent_st)
SIMPLE(cudaEventDestroy, (cudaEvent_t event), delete event)
SIMPLE(cudaEventRecord, (cudaEvent_t event, cudaStream_t stream), auto now = mark(stream);
       Lock lock(the.mutex); *event = now)
SIMPLE(cudaEventRecordWithFlags, (cudaEvent_t event, cudaStream_t stream, unsigned),
       cudaEventRecord(event, stream))
SIMPLE(cudaEventQuery, (cudaEvent_t event), TRY(observe(*event, false)))
SIMPLE(cudaEventSynchronize, (cudaEvent_t event), count("syncs"); TRY(observe(*event, true)))
SIMPLE(cudaEventElapsedTime, (float *ms, cudaEvent_t, cudaEvent_t), *ms = 1)
cudaError_t cudaStreamWaitEvent(cudaStream_t stream, cudaEvent_t event, unsigned)
{
    TRY(status());
    Lock lock(the.mutex);
    if (event->capture) { // The stream joins the capture.
        find(stream)->capture = event->capture;
        return cudaSuccess;
    }
    join(find(stream)->clock, event->clock);
    if (has_passed(*event))
        return cudaSuccess;
    CUevent_st awaited = *event;
    lock.unlock();
    enqueue(stream, [awaited] {
        Lock lock(the.mutex);
        the.changed.wait(lock, [&] { return has_passed(awaited); });
    });
    return cudaSuccess;
}

// ---- graphs
cudaError_t cudaStreamBeginCapture(cudaStream_t stream, cudaStreamCaptureMode)
{
    static unsigned long long last_id;
    IN_CONTEXT();
    TRY(size_t(stream) > 2 ? cudaSuccess : cudaErrorStreamCaptureUnsupported);
    Lock lock(the.mutex);
    stream->capture = new CUgraph_st{++last_id};
    return cudaSuccess;
}
cudaError_t cudaStreamEndCapture(cudaStream_t stream, cudaGraph_t *graph)
{
    TRY(status());
    Lock lock(the.mutex);
    *graph = find(stream)->capture;
    for (auto each : the.streams)
        each->capture = each->capture == *graph ? nullptr : each->capture;
    return *graph ? cudaSuccess : fail(cudaErrorIllegalState);
}
SIMPLE(cudaGraphGetNodes, (cudaGraph_t graph, cudaGraphNode_t *, size_t *count),
       *count = graph->work.size())
SIMPLE(cudaGraphInstantiate, (cudaGraphExec_t * ready, cudaGraph_t graph, unsigned long long),
       *ready = new CUgraphExec_st{*graph})
SIMPLE(cudaGraphInstantiateWithFlags,
       (cudaGraphExec_t * ready, cudaGraph_t graph, unsigned long long),
       *ready = new CUgraphExec_st{*graph})
SIMPLE(cudaGraphDestroy, (cudaGraph_t graph), delete graph)
SIMPLE(cudaGraphExecDestroy, (cudaGraphExec_t ready), delete ready)
cudaError_t cudaGraphLaunch(cudaGraphExec_t ready, cudaStream_t stream)
{
    IN_CONTEXT();
    note(stream, "a graph", ready->accesses);
    for (auto &each : ready->work)
        enqueue(stream, each);
    return cudaSuccess;
}

// ---- the driver
cudaError_t cudaGetDriverEntryPointByVersion(const char *name, void **function, unsigned,
                                             unsigned long long,
                                             cudaDriverEntryPointQueryResult *result)
{
    *function = dlsym(dlopen("libcuda.so.1", RTLD_LAZY), name);
    if (!*function)
        *function = (void *)+[] { return CUDA_ERROR_NOT_SUPPORTED; };
    if (result)
        *result = cudaDriverEntryPointSuccess;
    return cudaSuccess;
}
CUresult cuInit(unsigned)
{
    return CUresult(start());
}
CUresult cuDevicePrimaryCtxGetState(CUdevice device, unsigned *flags, int *is_active)
{
    *flags = 0;
    *is_active = the.has_context[device];
    return CUDA_SUCCESS;
}
CUresult cuCtxGetCurrent(CUcontext *context)
{
    *context = the.has_context[current] ? CUcontext(&the.used[current]) : nullptr;
    return CUDA_SUCCESS;
}
CUresult cuCtxPushCurrent(CUcontext context)
{
    pushed.push_back(current);
    current = (size_t *)context - the.used;
    return CUDA_SUCCESS;
}
CUresult cuCtxPopCurrent(CUcontext *context)
{
    if (pushed.empty())
        return CUDA_ERROR_INVALID_CONTEXT;
    cuCtxGetCurrent(context);
    current = pushed.back();
    pushed.pop_back();
    return CUDA_SUCCESS;
}
CUresult cuCtxSynchronize()
{
    return CUresult(cudaDeviceSynchronize());
}
CUresult cuMemcpy(CUdeviceptr to, CUdeviceptr from, size_t size)
{
    return CUresult(cudaMemcpy((void *)to, (void *)from, size, cudaMemcpyDefault));
}
// An address that CUDA does not know is no error, and gets zeros.
CUresult cuPointerGetAttributes(unsigned count, CUpointer_attribute *attributes, void **values,
                                CUdeviceptr address)
{
    if (!the.pid)
        return CUDA_ERROR_NOT_INITIALIZED;
    int device = owner((void *)address);
    for (unsigned i = 0; i < count; i++)
        if (attributes[i] == CU_POINTER_ATTRIBUTE_CONTEXT)
            *(CUcontext *)values[i] = device >= 0 ? CUcontext(&the.used[device]) : nullptr;
        else if (attributes[i] == CU_POINTER_ATTRIBUTE_MEMORY_TYPE)
            *(unsigned *)values[i] = device >= 0    ? CU_MEMORYTYPE_DEVICE
                                     : device == -1 ? CU_MEMORYTYPE_HOST
                                                    : 0;
        else
            return CUresult(gpu_double_lacks("an attribute of cuPointerGetAttributes"));
    return CUDA_SUCCESS;
}
CUresult cuDeviceGetAttribute(int *value, CUdevice_attribute, CUdevice)
{
    *value = 0;
    return CUDA_SUCCESS;
}
CUresult cuGetErrorString(CUresult, const char **text)
{
    *text = "an error of the double";
    return CUDA_SUCCESS;
}

// ---- NVML, which sees all GPUs and does not start the driver
int nvmlInit()
{
    return 0;
}
int nvmlInit_v2()
{
    return 0;
}
int nvmlDeviceGetCount_v2(int *number)
{
    *number = setting("GPU_DOUBLE_DEVICES", 4);
    return 0;
}
int nvmlDeviceGetHandleByPciBusId_v2(const char *, void **)
{
    return 0;
}
int nvmlDeviceGetComputeRunningProcesses(void *, unsigned *number, void *)
{
    return *number = 0;
}
}
