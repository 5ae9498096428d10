// The instructions of each processor that concern the tracer.
#ifdef __x86_64__
#include <cpuid.h>
#include <x86intrin.h>

static long counter(void) { return __rdtsc(); }
static long ordered_counter(void) { return __rdtscp(&(unsigned){0}); }
static void relax(void) { _mm_pause(); }

static int shows_random_instruction(void) {
    unsigned a, b, c, d;
    __cpuid(1, a, b, c, d);
    // ARCH_SET_CPUID succeeds only on a processor that can hide a feature.
    return (c & bit_RDRND) && syscall(SYS_arch_prctl, 0x1012, 1) == 0;
}
#else
// In nanoseconds.
static long counter(void) {
    long ticks, frequency;
    __asm__ volatile("mrs %0, cntvct_el0; mrs %1, cntfrq_el0" : "=r"(ticks), "=r"(frequency));
    return ticks * (1e9 / frequency);
}

static void relax(void) { __asm__ volatile("isb"); }
static long ordered_counter(void) { return relax(), counter(); }
static int shows_random_instruction(void) { return !!(getauxval(AT_HWCAP2) & HWCAP2_RNG); }
#endif
