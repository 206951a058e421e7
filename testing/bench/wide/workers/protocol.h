// The loop of the workers in C and C++. team.py describes the protocol.
#pragma once

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { KEY_COUNT = 1024, MAP_KEYS = 16, BURST = 100 };

typedef struct {
  const char* name;
  void (*step)(long number);
} Operation;

static char operation[64];
static char keys[KEY_COUNT][64];
static size_t size;
// Has `size` bytes.
static char* payload;

static void expect(bool is_right, const char* problem) {
  if (!is_right) {
    fprintf(stderr, "%s: %s\n", operation, problem);
    _Exit(1);
  }
}

// Returns a name that only this worker uses, which is valid until the next call.
static const char* name_of(long number) {
  static char name[96];
  snprintf(name, sizeof name, "%s-%ld", keys[0], number);
  return name;
}

static inline bool is_payload(const void* bytes, size_t length) {
  return length == size && memcmp(bytes, payload, size) == 0;
}

static long nanoseconds() {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1'000'000'000 + now.tv_nsec;
}

// Runs the commands of standard input. The last entry of `operations` is empty.
[[noreturn]] static void obey(const Operation* operations) {
  for (int index = 0; index < KEY_COUNT; index++) {
    snprintf(keys[index], sizeof *keys, "%s:%d", getenv("WIDE_KEY"), index);
  }
  size_t filled = 0;
  for (long first, count; scanf("%63s %zu %ld %ld", operation, &size, &first, &count) == 4;) {
    const Operation* chosen = operations;
    while (chosen->name && strcmp(chosen->name, operation) != 0) {
      chosen++;
    }
    expect(chosen->name, "unknown operation");
    if (size >= filled) {
      filled = size + 1;
      payload = (char*)memset(realloc(payload, filled), 'x', filled);
    }
    const long start = nanoseconds();
    for (long number = first; number < first + count; number++) {
      chosen->step(number);
    }
    printf("done %ld\n", nanoseconds() - start);
    fflush(stdout);
  }
  _Exit(0);
}
