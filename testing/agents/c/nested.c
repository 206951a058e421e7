/* The role `nested`. */
#include <pthread.h>
#include <stdio.h>

#include "holds.h"

/* Returns the failure, or NULL. */
typedef const char* (*function)(void);

static struct hold outer, inner;
static const char* target;

/* Runs the function once under a hold. Returns whether that has succeeded. */
static bool run_once(struct hold* hold, function work) {
  bool started = true, has_succeeded = false;
  open_hold(hold);
  if (!is(hold->kind, "lock")) {
    must(seafoam_run_next(hold->run, &started, NULL));
  }
  if (started) {
    printf("%s-begin\n", hold->name);
    const char* failure = work();
    printf("%s-end\n", hold->name);
    has_succeeded = end_run(hold, failure);
  }
  seafoam_run_free(hold->run);
  return has_succeeded;
}

static const char* inner_work(void) {
  await_cue();
  if (is(ending, "check") && !(seafoam_run_is_held(inner.run) && seafoam_run_is_held(outer.run))) {
    return "stopped";
  }
  puts("commit");
  return NULL;
}

static const char* outer_work(void) {
  run_once(&inner, inner_work);
  if (is(ending, "check") &&
      seafoam_run_lost(outer.run, is(target, "inner") ? 2000 : -1, NULL) == SEAFOAM_OK) {
    puts("told");
  }
  return NULL;
}

static void* outer_call(void* unused) {
  puts(run_once(&outer, outer_work) ? "returned" : "raised");
  return unused;
}

int run_nested(char** arguments) {
  start_application(arguments);
  outer = parse_hold("outer", &arguments[3]);
  inner = parse_hold("inner", &arguments[5]);
  target = arguments[8];
  pthread_t caller;
  pthread_create(&caller, NULL, outer_call, NULL);
  shut_down_at_sigterm();
  pthread_join(caller, NULL);
  seafoam_cluster_free(cluster);
  return 0;
}
