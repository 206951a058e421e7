/* Nested holds in C. README.md of the parent directory has the arguments. */

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <seafoam.h>

struct hold {
  const char *name, *kind;
  uint64_t lease_millis;
  seafoam_run* run;
};

/* Returns the failure, or NULL. */
typedef const char* (*function)(void);

static seafoam_cluster* cluster;
static struct hold outer, inner;
static const char *ending, *target, *cue;
static uint64_t scheduled_millis;

static void must(seafoam_code code) {
  if (code != SEAFOAM_OK) {
    fprintf(stderr, "a call failed with the code %d\n", (int)code);
    exit(1);
  }
}

static bool is(const char* word, const char* other) {
  return strcmp(word, other) == 0;
}

static const char* run_first(const struct hold* hold, function work) {
  printf("%s-begin\n", hold->name);
  const char* failure = work();
  printf("%s-end\n", hold->name);
  return failure;
}

/* Runs the function once under a hold. Returns whether that has succeeded. */
static bool run_once(struct hold* hold, function work) {
  bool has_succeeded = false;
  if (is(hold->kind, "lock")) {
    must(seafoam_cluster_lock(cluster, hold->name, 0, 0, hold->lease_millis, -1, &hold->run, NULL));
    const char* failure = run_first(hold, work);
    has_succeeded = seafoam_run_unlock(hold->run, NULL) == SEAFOAM_OK && failure == NULL;
  } else {
    if (is(hold->kind, "task")) {
      must(seafoam_cluster_run_task_with_lease(cluster, hold->name, scheduled_millis, 0, 2, NULL,
                                               hold->lease_millis, &hold->run, NULL));
    } else {
      must(seafoam_cluster_run_as_leader(cluster, hold->name, 0, &hold->run, NULL));
    }
    bool started = false;
    must(seafoam_run_next(hold->run, &started, NULL));
    if (started) {
      const char* failure = run_first(hold, work);
      has_succeeded = seafoam_run_end(hold->run, failure, NULL) == SEAFOAM_OK && failure == NULL;
    }
  }
  seafoam_run_free(hold->run);
  return has_succeeded;
}

static const char* inner_work(void) {
  while (access(cue, F_OK) != 0) {
    nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
  }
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

int main(int count, char** arguments) {
  if (count != 10) {
    return 2;
  }
  outer = (struct hold){"outer", arguments[1], strtoull(arguments[8], NULL, 10), NULL};
  inner = (struct hold){"inner", arguments[2], strtoull(arguments[9], NULL, 10), NULL};
  ending = arguments[3], target = arguments[5], cue = arguments[6];
  scheduled_millis = strtoull(arguments[7], NULL, 10);
  setvbuf(stdout, NULL, _IOLBF, 0);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, NULL);

  must(seafoam_cluster_start(NULL, &cluster, NULL));
  pthread_t caller;
  pthread_create(&caller, NULL, outer_call, NULL);
  sigwait(&signals, &(int){0});
  must(seafoam_cluster_leave(cluster, 5000, NULL));
  must(seafoam_cluster_close(cluster, NULL));
  puts("closed");
  pthread_join(caller, NULL);
  seafoam_cluster_free(cluster);
  return 0;
}
