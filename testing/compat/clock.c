/* Replaces the wall clock of a process that loads this library with LD_PRELOAD.
 *
 * The time is CLOCK_MONOTONIC plus the seconds in the variable CLOCK_OFFSET, so all processes agree
 * on it, and today's date has no influence. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static time_t offset;

/* PostgreSQL overwrites its environment later, to show its state in `ps`. */
[[gnu::constructor]] static void read_offset(void) {
  offset = atoll(getenv("CLOCK_OFFSET"));
}

int clock_gettime(clockid_t clock, struct timespec* at) {
  if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE) {
    return (int)syscall(SYS_clock_gettime, clock, at);
  }
  int result = (int)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, at);
  at->tv_sec += offset;
  return result;
}

int gettimeofday(struct timeval* restrict at, void* restrict) {
  struct timespec now;
  int result = clock_gettime(CLOCK_REALTIME, &now);
  *at = (struct timeval){.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
  return result;
}

time_t time(time_t* copy) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (copy != NULL) {
    *copy = now.tv_sec;
  }
  return now.tv_sec;
}
