// The calls of cuDNN that PyTorch makes before it reaches its operators for RNNs. gpu_double.py
// has those operators.
#include <cstddef>

#define SUCCEEDS(name)                                                                             \
    int name()                                                                                     \
    {                                                                                              \
        return 0;                                                                                  \
    }
#define CREATES(name)                                                                              \
    int name(const void **handle)                                                                  \
    {                                                                                              \
        *handle = #name;                                                                           \
        return 0;                                                                                  \
    }

extern "C" {
CREATES(cudnnCreate)
CREATES(cudnnCreateDropoutDescriptor)
CREATES(cudnnCreateRNNDescriptor)
CREATES(cudnnCreateTensorDescriptor)
SUCCEEDS(cudnnDestroy)
SUCCEEDS(cudnnDestroyDropoutDescriptor)
SUCCEEDS(cudnnDestroyRNNDescriptor)
SUCCEEDS(cudnnDestroyTensorDescriptor)
SUCCEEDS(cudnnSetDropoutDescriptor)
SUCCEEDS(cudnnSetRNNDescriptor_v8)
SUCCEEDS(cudnnSetStream)
SUCCEEDS(cudnnSetTensorNdDescriptor)

// No weights are so large, so PyTorch passes them one by one, and asks for no layout.
int cudnnGetRNNWeightSpaceSize(void *, void *, size_t *size)
{
    *size = size_t(1) << 40;
    return 0;
}
}
