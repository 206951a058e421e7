#include "report.h"

#include <dirent.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

void emit(const char* format, ...) {
  char line[256];
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(line, sizeof line, format, arguments);
  va_end(arguments);
  dprintf(1, "%s\n", line);
}

void violation(const char* kind, const char* detail) {
  emit("VIOLATION\t%s: %s", kind, detail);
}

double now_s(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

/* Reads how long each thread has waited for a processor: the second field of `schedstat`. */
static ProcessorWaits processor_waits(void) {
  ProcessorWaits waits = {0};
  DIR* directory = opendir("/proc/self/task");
  for (struct dirent* entry; waits.count < MAX_THREADS && (entry = readdir(directory));) {
    long thread = atol(entry->d_name);
    char path[64];
    snprintf(path, sizeof path, "/proc/self/task/%ld/schedstat", thread);
    FILE* file = fopen(path, "re");
    if (!file) {
      continue; /* "." or "..", or the thread has exited */
    }
    double nanos;
    if (fscanf(file, "%*s %lf", &nanos) == 1) {
      waits.threads[waits.count] = thread;
      waits.waited_s[waits.count++] = nanos / 1e9;
    }
    fclose(file);
  }
  closedir(directory);
  return waits;
}

static double waited_s(const ProcessorWaits* waits, long thread) {
  for (int i = 0; i < waits->count; i++) {
    if (waits->threads[i] == thread) {
      return waits->waited_s[i];
    }
  }
  return 0;
}

Stopwatch start_stopwatch(void) {
  Stopwatch stopwatch = {.before = processor_waits()};
  stopwatch.began_s = now_s();
  return stopwatch;
}

void report_time(const Stopwatch* stopwatch, const char* bound, const char* name) {
  double took_s = now_s() - stopwatch->began_s, sum_s = 0;
  ProcessorWaits after = processor_waits();
  for (int i = 0; i < after.count; i++) {
    sum_s += after.waited_s[i] - waited_s(&stopwatch->before, after.threads[i]);
  }
  emit("TIME\t%s\t%s\t%.3f\t%.3f", bound, name, took_s, sum_s);
}
