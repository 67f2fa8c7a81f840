// NCCL over Unix sockets. An operation is a kernel in a stream, and waits for a lost peer until
// ncclCommAbort. With GPU_DOUBLE_REMOTE=1 a closed peer also gives ncclRemoteError, as over TCP.
#include "device.h"
#include <algorithm>
#include <atomic>
#include <cstring>
#include <deque>
#include <fcntl.h>
#include <memory>
#include <nccl.h>
#include <poll.h>
#include <random>
#include <set>
#include <sys/socket.h>
#include <sys/un.h>
#include <thread>
#include <unistd.h>

using namespace gpu;

enum Lane { HOST, KERNEL };

struct ncclComm {
    std::string id;
    int rank, size, device;
    bool blocks;
    std::vector<int> sockets[2];
    std::vector<std::string> hosts;              // by rank; empty without GPU_DOUBLE_LINKS
    std::set<std::tuple<int, bool, bool>> links; // which have been used
    std::atomic<ncclResult_t> state{ncclSuccess}, remote{ncclSuccess};
    std::atomic<bool> is_aborted{false}, is_freed{false};
    std::atomic<int> jobs{0};
    cudaEvent_t newest = nullptr;
};

namespace
{
struct Message {
    int peer;
    bool is_sent;
    char *bytes;
    size_t size;
    size_t done = 0, told_size = 0;
};

struct Operation {
    const char *name;
    ncclComm_t comm;
    cudaStream_t stream;
    std::vector<Access> accesses;
    std::vector<Message> messages;
    std::function<void()> finish;
    bool is_pairwise = false;
};

thread_local int depth;
thread_local std::vector<Operation> group;

bool goes_on(ncclComm_t comm)
{
    return !comm->is_aborted && !status();
}

bool hang(ncclComm_t comm)
{
    while (goes_on(comm))
        usleep(1000);
    return false;
}

// Moves some bytes of a message, which begins with its size. False: the peer has gone.
bool advance(int fd, Message &message)
{
    bool is_head = message.done < 8;
    if (message.is_sent)
        message.told_size = message.size;
    char *at =
        is_head ? (char *)&message.told_size + message.done : message.bytes + message.done - 8;
    size_t left = (is_head ? 8 : 8 + message.size) - message.done;
    ssize_t moved = message.is_sent ? send(fd, at, left, MSG_DONTWAIT | MSG_NOSIGNAL)
                                    : recv(fd, at, left, MSG_DONTWAIT);
    message.done += std::max<ssize_t>(moved, 0);
    return moved > 0 || (moved < 0 && (errno == EAGAIN || errno == EINTR));
}

// A transfer over a dead link never ends, and NCCL may or may not report an error.
bool is_cut(ncclComm_t comm, int peer)
{
    if (comm->hosts.empty())
        return false;
    auto ends = std::minmax(comm->hosts[comm->rank], comm->hosts[peer]);
    auto is = [&](std::string how) {
        return !access((getenv("GPU_DOUBLE_LINKS") + how + ends.first + "." + ends.second).c_str(),
                       F_OK);
    };
    if (is(".failing."))
        comm->remote = ncclRemoteError;
    return is(".failing.") || is(".silent.");
}

bool exchange(ncclComm_t comm, Lane lane, const std::vector<Message> &messages)
{
    std::vector<std::deque<Message>> queues(2 * comm->size);
    for (auto &each : messages)
        queues[2 * each.peer + each.is_sent].push_back(each);
    auto &in = queues[2 * comm->rank], &out = queues[2 * comm->rank + 1];
    for (; !in.empty() && !out.empty() && in[0].size == out[0].size;
         in.pop_front(), out.pop_front())
        memmove(in[0].bytes, out[0].bytes, in[0].size);
    while (goes_on(comm)) {
        std::vector<pollfd> waits;
        for (auto &queue : queues) {
            if (queue.empty())
                continue;
            Message &first = queue[0];
            int fd = comm->sockets[lane][first.peer];
            if (lane == KERNEL && is_cut(comm, first.peer)) {
                fd = -1;
            } else if (!advance(fd, first)) {
                fd = -1;
                if (setting("GPU_DOUBLE_REMOTE", 0))
                    comm->remote = ncclRemoteError;
            }
            if (first.done >= 8 && first.told_size != first.size) {
                report("MISMATCH: the ranks of NCCL make different calls");
                return hang(comm);
            }
            short events = first.is_sent ? POLLOUT : POLLIN;
            if (first.done == 8 + first.size)
                queue.pop_front();
            if (!queue.empty())
                waits.push_back({fd, events, 0});
        }
        if (waits.empty())
            return true;
        poll(waits.data(), waits.size(), 5);
    }
    for (auto &queue : queues) // An aborted kernel leaves rubbish.
        for (auto &each : queue)
            if (!each.is_sent)
                memset(each.bytes, 0xff, each.size);
    return false;
}

// The lab's hosts share no abstract sockets. They meet in the folder GPU_DOUBLE_SOCKETS.
int open_link(ncclComm_t comm, int peer, Lane lane)
{
    static const char *path = getenv("GPU_DOUBLE_SOCKETS");
    static const std::string folder =
        path ? "/proc/self/fd/" + std::to_string(open(path, O_PATH | O_CLOEXEC)) : "gpu-double";
    sockaddr_un address{AF_UNIX};
    snprintf(address.sun_path + !path, 100, "%s/%s.%d.%d.%d", folder.c_str(), comm->id.c_str(),
             std::min(peer, comm->rank), std::max(peer, comm->rank), lane);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), link = -1;
    if (peer < comm->rank) {
        while (goes_on(comm) && connect(fd, (sockaddr *)&address, sizeof address))
            usleep(1000);
        return fd;
    }
    if (bind(fd, (sockaddr *)&address, sizeof address) || listen(fd, 1))
        abort();
    while (goes_on(comm) && (link = accept4(fd, 0, 0, SOCK_CLOEXEC)) < 0)
        usleep(1000);
    close(fd);
    return link;
}

// NCCL asks NVML about all GPUs of the host at the first connecting of a process, and keeps the
// result.
bool is_off_bus()
{
    static const bool is_off = [] {
        char host[64] = "";
        gethostname(host, sizeof host - 1);
        const char *prefix = getenv("GPU_DOUBLE_OFF_BUS");
        return prefix && !access((prefix + std::string(".") + host).c_str(), F_OK);
    }();
    return is_off;
}

ncclResult_t connect_all(ncclComm_t comm)
{
    if (is_off_bus())
        return ncclSystemError;
    count("nccl_inits");
    for (long ms = setting("GPU_DOUBLE_INIT_MS", 0); ms > 0 && goes_on(comm); ms -= 10)
        usleep(10000);
    std::vector<size_t> gpus(comm->size);
    std::vector<Message> messages;
    size_t own = identity(comm->device);
    char host[64] = "";
    std::vector<char> hosts(sizeof host * comm->size);
    gethostname(host, sizeof host - 1);
    for (int peer = 0; peer < comm->size; peer++) {
        for (Lane lane : {HOST, KERNEL})
            comm->sockets[lane].push_back(peer == comm->rank ? -1 : open_link(comm, peer, lane));
        messages.push_back({peer, true, (char *)&own, sizeof own});
        messages.push_back({peer, false, (char *)&gpus[peer], sizeof own});
        messages.push_back({peer, true, host, sizeof host});
        messages.push_back({peer, false, &hosts[peer * sizeof host], sizeof host});
    }
    if (!exchange(comm, HOST, messages))
        return ncclInternalError;
    for (int peer = 0; peer < comm->size && getenv("GPU_DOUBLE_LINKS"); peer++)
        comm->hosts.push_back(&hosts[peer * sizeof host]);
    if (std::set(gpus.begin(), gpus.end()).size() == gpus.size())
        return ncclSuccess;
    report("NCCL: two ranks have one GPU");
    return ncclInvalidUsage;
}

// A communicator that does not block does the host's share of each call in a thread.
ncclResult_t on_host(ncclComm_t comm, std::function<ncclResult_t()> job)
{
    comm->jobs++;
    auto whole = [=] {
        ncclResult_t result = comm->state = job();
        comm->jobs--;
        return result;
    };
    if (comm->blocks)
        return whole();
    comm->state = ncclInProgress;
    std::thread([=] {
        cudaSetDevice(comm->device);
        whole();
    }).detach();
    return ncclInProgress;
}

// NCCL connects two ranks when they first need it. The host waits for the peer then.
bool link_up(ncclComm_t comm, const std::vector<Operation> &operations)
{
    std::vector<Message> greetings;
    char none;
    for (auto &operation : operations)
        for (int peer = 0; peer < comm->size; peer++)
            for (bool is_sent : {false, true}) {
                bool is_used = !operation.is_pairwise;
                for (auto &each : operation.messages)
                    is_used |= each.peer == peer && each.is_sent == is_sent;
                if (is_used && comm->links.insert({peer, is_sent, operation.is_pairwise}).second)
                    greetings.insert(greetings.end(),
                                     {{peer, true, &none, 0}, {peer, false, &none, 0}});
            }
    return exchange(comm, HOST, greetings);
}

ncclResult_t launch(const std::vector<Operation> &operations)
{
    Operation all{operations[0].name, operations[0].comm, operations[0].stream};
    if (!link_up(all.comm, operations))
        return status() ? ncclUnhandledCudaError : ncclInternalError;
    for (auto &each : operations) {
        all.accesses.insert(all.accesses.end(), each.accesses.begin(), each.accesses.end());
        all.messages.insert(all.messages.end(), each.messages.begin(), each.messages.end());
    }
    count("nccl_kernels");
    cudaStreamWaitEvent(all.stream, all.comm->newest, 0);
    note(all.stream, all.name, all.accesses);
    enqueue(all.stream, [=] {
        if (exchange(all.comm, KERNEL, all.messages))
            for (auto &each : operations)
                if (each.finish)
                    each.finish();
    });
    return cudaEventRecord(all.comm->newest, all.stream) ? ncclUnhandledCudaError : ncclSuccess;
}

bool is_valid(ncclComm_t comm, const char *name)
{
    if (comm && comm->is_freed)
        report(std::string("USE AFTER FREE: ") + name + " got an aborted communicator");
    return comm && !comm->is_freed;
}

ncclResult_t submit(Operation operation)
{
    if (!is_valid(operation.comm, operation.name) || operation.comm->state == ncclInProgress)
        return ncclInvalidArgument;
    if (operation.comm->remote)
        return operation.comm->remote;
    ncclGroupStart();
    group.push_back(std::move(operation));
    return ncclGroupEnd();
}

size_t width(ncclDataType_t type)
{
    return std::vector{1, 1, 4, 4, 8, 8, 2, 4, 8, 2, 1, 1}.at(type);
}

struct Bfloat {
    uint16_t bits;
    Bfloat(float value)
    {
        auto all = __builtin_bit_cast(uint32_t, value);
        bits = value != value ? 0x7fc0 : (all + 0x7fff + (all >> 16 & 1)) >> 16;
    }
    operator float() const
    {
        return __builtin_bit_cast(float, uint32_t(bits) << 16);
    }
};

template <class T> void reduce(char *to, const char *from, size_t length, int ranks, ncclRedOp_t op)
{
    for (size_t i = 0; i < length; i++) {
        T total = ((T *)from)[i];
        for (int rank = 1; rank < ranks; rank++) {
            T next = ((T *)from)[rank * length + i];
            total = op == ncclMax    ? std::max(total, next)
                    : op == ncclMin  ? std::min(total, next)
                    : op == ncclProd ? T(total * next)
                                     : T(total + next);
        }
        ((T *)to)[i] = op == ncclAvg ? T(total / ranks) : total;
    }
}

// Each peer gets `size` bytes from `from + peer * stride`, and its own go to `to + peer * size`.
Operation with_all(const char *name, const void *from, size_t stride, void *to, size_t size,
                   ncclComm_t comm, cudaStream_t stream)
{
    Operation operation{
        name,
        comm,
        stream,
        {{from, stride * (comm->size - 1) + size, false}, {to, size * comm->size, true}}};
    for (int peer = 0; peer < comm->size; peer++) {
        operation.messages.push_back({peer, true, bytes_of(from) + peer * stride, size});
        operation.messages.push_back({peer, false, bytes_of(to) + peer * size, size});
    }
    return operation;
}

ncclResult_t reduce_all(const char *name, const void *from, bool scatters, void *to, size_t length,
                        ncclDataType_t type, ncclRedOp_t op, ncclComm_t comm, cudaStream_t stream)
{
    static const std::vector<decltype(&reduce<float>)> kernels{
        reduce<int8_t>,   reduce<uint8_t>,  reduce<int32_t>, reduce<uint32_t>, reduce<int64_t>,
        reduce<uint64_t>, reduce<_Float16>, reduce<float>,   reduce<double>,   reduce<Bfloat>};
    size_t size = length * width(type);
    std::shared_ptr<char[]> room(new char[size * comm->size]);
    Operation operation = with_all(name, from, scatters * size, room.get(), size, comm, stream);
    operation.accesses[1] = {to, size, true};
    operation.finish = [=] { kernels.at(type)(bytes_of(to), room.get(), length, comm->size, op); };
    return submit(operation);
}
} // namespace

extern "C" {
ncclResult_t ncclGetUniqueId(ncclUniqueId *id)
{
    std::random_device random;
    *id = {};
    sprintf(id->internal, "%x%x", random(), random());
    return ncclSuccess;
}
ncclResult_t ncclCommInitRankConfig(ncclComm_t *made, int size, ncclUniqueId id, int rank,
                                    ncclConfig_t *config)
{
    ncclComm_t comm = *made =
        new ncclComm{id.internal, rank, size, 0, !config || config->blocking != 0};
    if (cudaGetDevice(&comm->device) || cudaEventCreate(&comm->newest))
        return ncclUnhandledCudaError;
    return on_host(comm, [=] { return connect_all(comm); });
}
ncclResult_t ncclCommInitRank(ncclComm_t *made, int size, ncclUniqueId id, int rank)
{
    return ncclCommInitRankConfig(made, size, id, rank, nullptr);
}
const char *ncclGetLastError(ncclComm_t)
{
    return is_off_bus() ? "nvmlDeviceGetHandleByIndex(3) failed: Unknown Error" : "";
}
ncclResult_t ncclCommGetAsyncError(ncclComm_t comm, ncclResult_t *error)
{
    if (!is_valid(comm, __func__))
        return ncclInvalidArgument;
    *error = comm->remote ? comm->remote : comm->state;
    return ncclSuccess;
}
ncclResult_t ncclCommFinalize(ncclComm_t comm)
{
    return is_valid(comm, __func__) ? ncclSuccess : ncclInvalidArgument;
}
ncclResult_t ncclCommDestroy(ncclComm_t comm)
{
    if (!is_valid(comm, __func__))
        return comm ? ncclInvalidArgument : ncclSuccess;
    while (comm->jobs || cudaEventQuery(comm->newest) == cudaErrorNotReady)
        usleep(1000);
    cudaGetLastError();
    usleep(1000 * setting("GPU_DOUBLE_ABORT_MS", 100));
    comm->is_freed = true;
    for (auto &lane : comm->sockets)
        for (int fd : lane)
            close(fd);
    return ncclSuccess; // The memory stays, so that a later use can be reported.
}
ncclResult_t ncclCommAbort(ncclComm_t comm)
{
    count("nccl_aborts");
    if (comm && comm->is_aborted.exchange(true)) {
        report("DOUBLE FREE: ncclCommAbort got one communicator twice");
        return ncclInvalidArgument;
    }
    return ncclCommDestroy(comm);
}
ncclResult_t ncclCommCount(ncclComm_t comm, int *size)
{
    *size = comm->size;
    return is_valid(comm, __func__) ? ncclSuccess : ncclInvalidArgument;
}
ncclResult_t ncclCommUserRank(ncclComm_t comm, int *rank)
{
    *rank = comm->rank;
    return is_valid(comm, __func__) ? ncclSuccess : ncclInvalidArgument;
}
ncclResult_t ncclGroupStart()
{
    depth++;
    return ncclSuccess;
}
ncclResult_t ncclGroupEnd()
{
    if (!depth)
        return ncclInvalidUsage;
    if (--depth || group.empty())
        return ncclSuccess;
    std::vector<Operation> operations;
    operations.swap(group);
    return on_host(operations[0].comm, [=] { return launch(operations); });
}
ncclResult_t ncclSend(const void *from, size_t length, ncclDataType_t type, int peer,
                      ncclComm_t comm, cudaStream_t stream)
{
    size_t size = length * width(type);
    count("nccl_sent_bytes", size);
    return submit({__func__,
                   comm,
                   stream,
                   {{from, size, false}},
                   {{peer, true, bytes_of(from), size}},
                   nullptr,
                   true});
}
ncclResult_t ncclRecv(void *to, size_t length, ncclDataType_t type, int peer, ncclComm_t comm,
                      cudaStream_t stream)
{
    size_t size = length * width(type);
    return submit({__func__,
                   comm,
                   stream,
                   {{to, size, true}},
                   {{peer, false, bytes_of(to), size}},
                   nullptr,
                   true});
}
ncclResult_t ncclBroadcast(const void *from, void *to, size_t length, ncclDataType_t type, int root,
                           ncclComm_t comm, cudaStream_t stream)
{
    size_t size = length * width(type);
    bool is_root = comm->rank == root;
    Operation operation{__func__,
                        comm,
                        stream,
                        {{from, is_root * size, false}, {to, size, !is_root || to != from}},
                        {{root, false, bytes_of(to), size}}};
    for (int peer = 0; is_root && peer < comm->size; peer++)
        operation.messages.push_back({peer, true, bytes_of(from), size});
    return submit(operation);
}
ncclResult_t ncclBcast(void *both, size_t length, ncclDataType_t type, int root, ncclComm_t comm,
                       cudaStream_t stream)
{
    return ncclBroadcast(both, both, length, type, root, comm, stream);
}
ncclResult_t ncclAllGather(const void *from, void *to, size_t length, ncclDataType_t type,
                           ncclComm_t comm, cudaStream_t stream)
{
    return submit(with_all(__func__, from, 0, to, length * width(type), comm, stream));
}
ncclResult_t ncclAlltoAll(const void *from, void *to, size_t length, ncclDataType_t type,
                          ncclComm_t comm, cudaStream_t stream)
{
    Operation operation =
        with_all(__func__, from, length * width(type), to, length * width(type), comm, stream);
    operation.is_pairwise = true;
    return submit(operation);
}
ncclResult_t ncclAllReduce(const void *from, void *to, size_t length, ncclDataType_t type,
                           ncclRedOp_t op, ncclComm_t comm, cudaStream_t stream)
{
    count("nccl_all_reduces");
    return reduce_all(__func__, from, false, to, length, type, op, comm, stream);
}
ncclResult_t ncclReduceScatter(const void *from, void *to, size_t length, ncclDataType_t type,
                               ncclRedOp_t op, ncclComm_t comm, cudaStream_t stream)
{
    return reduce_all(__func__, from, true, to, length, type, op, comm, stream);
}
}
