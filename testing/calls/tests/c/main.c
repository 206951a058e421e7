/* One sequence of careless calls in C. */
#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "driver.h"
#include "report.h"

enum { CALLERS = 4, POLL_MICROS = 20000 };
static const char THREADS[] = "/proc/self/task", DESCRIPTORS[] = "/proc/self/fd";

/* Waits without a limit, because the judge has the deadlines. */
static void wait_for_zero(atomic_int* count) {
  while (*count > 0) {
    usleep(POLL_MICROS);
  }
}

static Context quiet_context(Context* seeded) {
  Context context = fork_context(seeded, MAX_DEPTH);
  context.node = start_node();
  seafoam_cluster_ready(context.node->cluster, 2, false, -1, NULL);
  return context;
}

static atomic_int is_starting = 1, is_stuck = 1;

static void stuck(void*, const seafoam_event*) {
  is_starting = 0;
  wait_for_zero(&is_stuck);
}

static void time_removal(seafoam_callback* callback, const char* bound, const char* name) {
  Stopwatch stopwatch = start_stopwatch();
  seafoam_callback_remove(callback);
  report_time(&stopwatch, bound, name);
}

/* Measures each bound once on a quiet node, so that no seed depends on chance for that. */
static void measure_bounds(Context* seeded) {
  Context context = quiet_context(seeded);
  begin("read_events", &context);
  begin("serve", &context);
  attempt("cancel_a_wait", &context);
  attempt("close", &context);
  wait_for_zero(&waits);

  context = quiet_context(seeded);
  context.node->has_callbacks = true;
  seafoam_cluster* cluster = context.node->cluster;
  seafoam_callback* callback = NULL;
  uint32_t messages = SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_MESSAGE);
  seafoam_cluster_on_event_with(cluster, messages, false, stuck, NULL, NULL, &callback, NULL);
  time_removal(callback, "removal", "an idle callback");
  seafoam_cluster_on_event_with(cluster, 0, true, stuck, NULL, NULL, &callback, NULL);
  wait_for_zero(&is_starting);
  time_removal(callback, "removal of a running callback", "a stuck callback");
  attempt("close", &context);
  is_stuck = 0;
}

/* Is the control: keeps a descriptor and a lock. The first `close` of a control is slow. */
static void commit_faults(Context* seeded) {
  open("/dev/null", O_RDONLY);
  Context context = quiet_context(seeded);
  seafoam_run* run = NULL;
  seafoam_cluster_lock(context.node->cluster, "leaked", 0, 0, LONG_LEASE_MILLIS, -1, &run, NULL);
  expect_free_lock("leaked", context.node);
  seafoam_run_free(run);
  attempt("close", &context);
}

/* Starts a node, uses each feature, closes it and frees it. */
static void cycle(Context* seeded) {
  static const char* const NAMES[] = {"add_callback", "send_message",  "send_to_group",
                                      "use_map",      "cancel_a_wait", "lock"};
  Context context = quiet_context(seeded);
  for (int place = 0; place < NODES; place++) {
    nodes[place] = context.node;
  }
  for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
    attempt(NAMES[i], &context);
  }
  if (!one_in(&context, 3)) {
    attempt("leave", &context);
  }
  attempt("close", &context);
  wait_for_zero(&undropped);
  free_nodes();
}

static void report_memory(void) {
  long pages = 0;
  FILE* file = fopen("/proc/self/statm", "re");
  if (fscanf(file, "%*s %ld", &pages) != 1) {
    abort();
  }
  fclose(file);
  emit("MEMORY\t%ld", pages * sysconf(_SC_PAGESIZE) / 1024);
}

static void* caller(void* seeded) {
  for (int step = 0; step < option("CALLS_STEPS"); step++) {
    Context context = fork_context(seeded, 0);
    context.node = nodes[below(seeded, NODES)];
    random_call(&context);
    usleep(below(seeded, 40000));
  }
  return NULL;
}

static void close_everything(Context* context) {
  is_ending = true;
  for (context->node = latest_node; context->node; context->node = context->node->earlier) {
    attempt("close", context);
  }
  emit("CLOSED");
  wait_for_zero(&waits);
  emit("WAIT\tdrop\tthe calls of drop");
  wait_for_zero(&undropped);
  emit("END\tdrop\tthe calls of drop\tok");
  free_nodes();
  seafoam_cluster_free(observer);
}

static int count_entries(const char* path) {
  int count = 0;
  DIR* directory = opendir(path);
  while (readdir(directory)) {
    count++;
  }
  closedir(directory);
  return count;
}

static void expect_at_most(int before, const char* path, const char* kind, int within_millis) {
  double deadline_s = now_s() + within_millis / 1e3;
  for (int now; (now = count_entries(path)) > before; usleep(POLL_MICROS)) {
    if (now_s() > deadline_s) {
      emit("VIOLATION\t%s remain: %d more than at the start", kind, now - before);
      return;
    }
  }
}

int main(void) {
  Context seeded = {.random = option("CALLS_SEED"), .depth = MAX_DEPTH};
  /* The first cluster creates the threads and descriptors that stay for the life of the process. */
  seafoam_cluster_free(start_observer());
  usleep(300000);
  int threads = count_entries(THREADS), descriptors = count_entries(DESCRIPTORS);
  observer = start_observer();
  for (int place = 0; place < NODES; place++) {
    nodes[place] = quiet_context(&seeded).node;
  }
  (option("CALLS_CONTROL") ? commit_faults : measure_bounds)(&seeded);

  for (int number = 1; number <= option("CALLS_CYCLES"); number++) {
    cycle(&seeded);
    if (number % 50 == 0) {
      report_memory();
    }
  }
  for (int place = 0; place < NODES && option("CALLS_CYCLES") > 0; place++) {
    nodes[place] = quiet_context(&seeded).node;
  }

  pthread_t callers[CALLERS];
  static Context contexts[CALLERS]; /* they outlive `main` */
  for (int i = 0; i < CALLERS; i++) {
    contexts[i] = fork_context(&seeded, 0);
    pthread_create(&callers[i], NULL, caller, &contexts[i]);
  }
  if (option_is("CALLS_ENDING", "close")) {
    for (int i = 0; i < CALLERS; i++) {
      pthread_join(callers[i], NULL);
    }
    close_everything(&seeded);
    expect_at_most(threads, THREADS, "threads", 25000);
    expect_at_most(descriptors, DESCRIPTORS, "descriptors", option("CALLS_PATIENCE_MILLIS"));
  } else {
    /* The library handles no signal, so both other endings return amid the calls. */
    usleep(option("CALLS_EXIT_AFTER_MILLIS") * 1000);
  }
  emit("DONE");
  return 0;
}
