/* The role `holder`. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "holds.h"

static atomic_int runs;

static void await_close(void) {
  seafoam_events* events = NULL;
  const seafoam_event* event = NULL;
  const uint32_t kinds = SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_CLOSED);
  must(seafoam_cluster_events(cluster, kinds, 0, false, &events, NULL));
  while (seafoam_events_next(events, -1, &event, NULL) == SEAFOAM_OK) {
  }
  seafoam_events_free(events);
}

static void hang(void) {
  for (;;) {
    pause();
  }
}

/* Returns the failure, or NULL. */
static const char* work(const seafoam_run* run) {
  puts("begin");
  if (atomic_fetch_add(&runs, 1) > 0) {
    puts("done");
    return NULL;
  }
  if (is(ending, "heed")) {
    must(seafoam_run_lost(run, -1, NULL));
  } else if (is(ending, "listen")) {
    await_close();
  } else if (is(ending, "hang")) {
    hang();
  } else {
    await_cue();
  }
  puts(strstr("fail exit heed", ending) ? "quit" : "done");
  if (is(ending, "exit")) {
    pthread_exit(NULL);
  }
  return is(ending, "fail") ? "broken" : NULL;
}

/* Returns whether the last run and all calls have succeeded. */
static bool drive(const struct hold* hold) {
  if (is(hold->kind, "lock")) {
    return end_run(hold, work(hold->run));
  }
  for (bool has_succeeded = true;;) {
    bool started = false;
    if (seafoam_run_next(hold->run, &started, NULL) != SEAFOAM_OK) {
      return false;
    }
    if (!started) {
      return has_succeeded;
    }
    has_succeeded = end_run(hold, work(hold->run));
  }
}

struct call {
  pthread_t thread;
  struct hold hold;
  bool has_succeeded;
};

static void finish(void* argument) {
  struct call* call = argument;
  seafoam_run_free(call->hold.run);
  puts(call->has_succeeded ? "returned" : "raised");
}

static void* make_call(void* argument) {
  struct call* call = argument;
  open_hold(&call->hold);
  pthread_cleanup_push(finish, call);
  call->has_succeeded = drive(&call->hold);
  pthread_cleanup_pop(1);
  return NULL;
}

/* Starts an asynchronous call, and never takes its result. */
static void ask_and_hang(struct hold hold) {
  seafoam_call* call = NULL;
  if (is(hold.kind, "lock")) {
    must(seafoam_cluster_lock_async(cluster, hold.name, 0, 0, hold.lease_millis, -1, &call, NULL));
  } else {
    open_hold(&hold);
    must(seafoam_run_next_async(hold.run, &call, NULL));
  }
  puts("asked");
  hang();
}

int run_holder(char** arguments) {
  start_application(arguments);
  const struct hold hold = parse_hold("work", &arguments[3]);
  if (is(ending, "never")) {
    ask_and_hang(hold);
  }
  static struct call calls[2];
  const int call_count = is(hold.kind, "twins") ? 2 : 1;
  for (int index = 0; index < call_count; index++) {
    calls[index].hold = hold;
    pthread_create(&calls[index].thread, NULL, make_call, &calls[index]);
  }
  shut_down_at_sigterm();
  if (is(ending, "hang")) {
    await_cue();
    return 0;
  }
  for (int index = 0; index < call_count; index++) {
    pthread_join(calls[index].thread, NULL);
  }
  seafoam_cluster_free(cluster);
  return 0;
}
