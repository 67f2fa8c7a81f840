# ../with-double gives B, the folder of the build, and PACKAGES, that of PyTorch and NVIDIA's wheels. Changed sources
# get another B, so their times do not matter.
TORCH = $(PACKAGES)/torch
CXXFLAGS = -std=c++20 -O1 -fPIC -Wall -isystem $(PACKAGES)/nvidia/cu13/include -isystem $(PACKAGES)/nvidia/nccl/include
.DELETE_ON_ERROR:

all: $B/libcuda.so.1 $B/operators.so

$B/%.o: | %.cpp
	$(CXX) $(CXXFLAGS) -isystem $(TORCH)/include -c -o $@ $*.cpp

# Each other call that PyTorch can make names itself, and fails.
$B/lacking.c:
	{ echo 'int gpu_double_lacks(const char *);'; \
	  { nm -Du $(TORCH)/lib/lib*cuda.so $(TORCH)/lib/libtorch_python.so $(TORCH)/lib/libcaffe2_nvrtc.so; \
	    strings $(TORCH)/lib/libc10_cuda.so | sed -n 's/^nvml/ &/p'; } \
	  | grep -oE ' (cuda|cu|nccl|nvml|__cudaLaunch)[A-Z]\w+' | sort -u \
	  | grep -vE 'GetError(String|Name)|ncclGetVersion' \
	  | sed 's/.*/__attribute__((weak)) int &() { return gpu_double_lacks(__func__); }/'; } > $@

$B/libcuda.so.1: $B/runtime.o $B/nccl.o $B/cudnn.o $B/lacking.c
	$(CC) -shared -fPIC -Wl,-soname,libcuda.so.1 -o $@ $^ -lstdc++
	ln -sf libcuda.so.1 $B/libnvidia-ml.so.1

$B/operators.so: $B/operators.o
	$(CXX) -shared -o $@ $< -L$(TORCH)/lib -ltorch_cpu -ltorch_cuda -lc10 -lc10_cuda
