/* peak.c - the most samples a second that any trainer of 784-256-128-10 can reach on one core.
 *
 *     bench-peak      prints "peak SAMPLES_PER_SECOND", or nothing on other processors than x86-64
 *
 * The loop does as many fused multiply-adds as the matrix products of the samples need. It uses the
 * widest vectors of the processor, and touches no memory. */
#include <stdio.h>

#include "bench.h"

#ifdef __x86_64__
#include <immintrin.h>

/* Each weight takes part in three products. The first layer needs no gradient of its input. */
enum { SAMPLE_OPERATIONS = 2 * 784 * 256 + 3 * 256 * 128 + 3 * 128 * 10 };

/* Twelve independent sums hide the latency of two multipliers. */
enum { SUMS = 12, ROUNDS = 200000000 };

static volatile float seed = 0.5F;

__attribute__((target("avx512f"))) static int run_avx512(void)
{
    __m512 sums[SUMS], factor = _mm512_set1_ps(seed);
    for (int i = 0; i < SUMS; i++)
        sums[i] = _mm512_set1_ps(seed);
    for (int round = 0; round < ROUNDS; round++)
#pragma GCC unroll 12
        for (int i = 0; i < SUMS; i++)
            sums[i] = _mm512_fmadd_ps(sums[i], factor, factor);
    for (int i = 0; i < SUMS; i++)
        seed = sums[i][0];
    return sizeof factor / sizeof(float);
}

__attribute__((target("fma"))) static int run_avx(void)
{
    __m256 sums[SUMS], factor = _mm256_set1_ps(seed);
    for (int i = 0; i < SUMS; i++)
        sums[i] = _mm256_set1_ps(seed);
    for (int round = 0; round < ROUNDS; round++)
#pragma GCC unroll 12
        for (int i = 0; i < SUMS; i++)
            sums[i] = _mm256_fmadd_ps(sums[i], factor, factor);
    for (int i = 0; i < SUMS; i++)
        seed = sums[i][0];
    return sizeof factor / sizeof(float);
}
#endif

int main(void)
{
#ifdef __x86_64__
    if (!__builtin_cpu_supports("fma"))
        return 0;
    double begin_s = bench_now_s();
    int lanes = __builtin_cpu_supports("avx512f") ? run_avx512() : run_avx();
    double samples = (double)ROUNDS * SUMS * lanes / SAMPLE_OPERATIONS;
    printf("peak %.0f\n", samples / (bench_now_s() - begin_s));
#endif
    return 0;
}
