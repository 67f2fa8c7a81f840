// What the doubles of the runtime, of NCCL and of the operators share.
#pragma once
#include <cuda_runtime_api.h>
#include <functional>
#include <string>
#include <vector>

namespace gpu
{
// A device address is unreadable. Its bytes lie SPAN further on.
constexpr size_t SPAN = size_t(64) << 30;
bool is_device(const void *address);
char *bytes_of(const void *address);

struct Access {
    const void *address;
    size_t size;
    bool writes;
};

bool is_idle(cudaStream_t stream);
// Notes a kernel, and reports it if nothing orders it after a conflicting one of another stream.
void note(cudaStream_t stream, const char *name, const std::vector<Access> &accesses);
// The stream's thread runs `work` after all earlier work.
void enqueue(cudaStream_t stream, std::function<void()> work);

cudaError_t status();
int physical(int device);
size_t identity(int device); // differs between hosts, too
long setting(const char *name, long otherwise);
void report(const std::string &text); // each text once
void count(const char *name, long amount = 1);
} // namespace gpu

extern "C" void gpu_double_fail(int error);
