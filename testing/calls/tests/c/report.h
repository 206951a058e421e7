/* The lines that `judge.py` reads. */
#pragma once

enum { MAX_THREADS = 512 };

typedef struct {
  int count;
  long threads[MAX_THREADS];
  double waited_s[MAX_THREADS];
} ProcessorWaits;

typedef struct {
  ProcessorWaits before;
  double began_s;
} Stopwatch;

/* Prints one line with one system call, so that the lines of different threads do not mix. */
[[gnu::format(printf, 1, 2)]] void emit(const char* format, ...);
void violation(const char* kind, const char* detail);

double now_s(void);
Stopwatch start_stopwatch(void);
void report_time(const Stopwatch* stopwatch, const char* bound, const char* name);
