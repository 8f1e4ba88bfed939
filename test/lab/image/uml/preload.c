/*
 * Preloaded into all programs of a User Mode Linux node, where reading the clock is a slow system
 * call and fork() remaps every page. With -DCALIBRATE, a program that prints NS_PER_TICK instead.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000L

static long kernel_ns(clockid_t clock) {
  struct timespec time;
  syscall(SYS_clock_gettime, clock, &time);
  return time.tv_sec * SECOND + time.tv_nsec;
}

#ifdef CALIBRATE

/* Errs on the slow side, so that the clocks below never run ahead of the kernel's. */
int main(void) {
  long ticks = __builtin_ia32_rdtsc();
  long ns = kernel_ns(CLOCK_MONOTONIC);
  sleep(1);
  ns = kernel_ns(CLOCK_MONOTONIC) - ns;
  printf("%.9f\n", 0.999 * ns / (__builtin_ia32_rdtsc() - ticks));
}

#else

static long counter_ns(void) { return __builtin_ia32_rdtsc() * NS_PER_TICK; }

/* Asks the kernel five times a second, and uses the CPU's time stamp counter in between. */
int clock_gettime(clockid_t clock, struct timespec *time) {
  static atomic_long offsets[2], due[2];
  if (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC)
    return syscall(SYS_clock_gettime, clock, time);
  long before = counter_ns();
  if (before > due[clock]) {
    long known = offsets[clock];
    long now = kernel_ns(clock);
    long offset = now - counter_ns();
    int was_set_back = clock == CLOCK_REALTIME && now < before + known - SECOND;
    if (known == 0 || offset > known || was_set_back)
      atomic_compare_exchange_strong(&offsets[clock], &known, offset);
    due[clock] = before + SECOND / 5;
  }
  long ns = counter_ns() + offsets[clock];
  *time = (struct timespec){ns / SECOND, ns % SECOND};
  return 0;
}

int gettimeofday(struct timeval *time, void *zone) {
  if (zone) return syscall(SYS_gettimeofday, time, zone);
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  TIMESPEC_TO_TIMEVAL(time, &now);
  return 0;
}

/* libuv's child replaces `environ` before it executes a program, so the parent restores it. */
__attribute__((naked)) static void vfork_for_libuv(void) {
  asm("pop %rdi; mov environ@GOTPCREL(%rip), %rsi; mov (%rsi), %rdx;"
      "mov $58, %eax; syscall;"
      "mov %rdx, (%rsi); push %rdi; ret");
}

extern void uv_spawn(void) __attribute__((weak));

__attribute__((used)) static void *choose_fork(void) {
  static void *chosen;
  if (!chosen) chosen = uv_spawn ? vfork_for_libuv : dlsym(RTLD_NEXT, "fork");
  return chosen;
}

/* Jumps instead of calling, because the child of vfork() would overwrite this stack frame. */
__attribute__((naked)) pid_t fork(void) { asm("push %rax; call choose_fork; pop %rdi; jmp *%rax"); }

#endif
