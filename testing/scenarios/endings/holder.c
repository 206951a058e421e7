/* The holder in C. README.md of the parent directory describes the arguments. */

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <seafoam.h>

static seafoam_cluster* cluster;
static const char *kind, *ending, *cue;
static uint64_t scheduled_millis, lease_millis;
static atomic_int runs;

static void must(seafoam_code code) {
  if (code != SEAFOAM_OK) {
    fprintf(stderr, "a call failed with the code %d\n", (int)code);
    exit(1);
  }
}

static bool is(const char* word, const char* other) {
  return strcmp(word, other) == 0;
}

static void await_cue(void) {
  while (access(cue, F_OK) != 0) {
    nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
  }
}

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

/* Returns the handle of a task or job. */
static seafoam_run* ask(void) {
  seafoam_run* run = NULL;
  if (is(kind, "task")) {
    must(seafoam_cluster_run_task_with_lease(cluster, "work", scheduled_millis, 0, 2, NULL,
                                             lease_millis, &run, NULL));
  } else {
    must(
        seafoam_cluster_run_as_leader(cluster, "work", is(kind, "watched") ? 2000 : 0, &run, NULL));
  }
  return run;
}

/* Returns whether the last run and all calls have succeeded. */
static bool drive(const seafoam_run* run) {
  if (is(kind, "lock")) {
    const char* failure = work(run);
    return seafoam_run_unlock(run, NULL) == SEAFOAM_OK && failure == NULL;
  }
  for (bool has_succeeded = true;;) {
    bool started = false;
    if (seafoam_run_next(run, &started, NULL) != SEAFOAM_OK) {
      return false;
    }
    if (!started) {
      return has_succeeded;
    }
    const char* failure = work(run);
    has_succeeded = seafoam_run_end(run, failure, NULL) == SEAFOAM_OK && failure == NULL;
  }
}

struct call {
  pthread_t thread;
  seafoam_run* run;
  bool has_succeeded;
};

static void finish(void* argument) {
  struct call* call = argument;
  seafoam_run_free(call->run);
  puts(call->has_succeeded ? "returned" : "raised");
}

static void* make_call(void* argument) {
  struct call* call = argument;
  if (is(kind, "lock")) {
    must(seafoam_cluster_lock(cluster, "work", 0, 0, lease_millis, -1, &call->run, NULL));
  } else {
    call->run = ask();
  }
  pthread_cleanup_push(finish, call);
  call->has_succeeded = drive(call->run);
  pthread_cleanup_pop(1);
  return NULL;
}

/* Starts an asynchronous call, and never takes its result. */
static void ask_and_hang(void) {
  seafoam_call* call = NULL;
  if (is(kind, "lock")) {
    must(seafoam_cluster_lock_async(cluster, "work", 0, 0, lease_millis, -1, &call, NULL));
  } else {
    must(seafoam_run_next_async(ask(), &call, NULL));
  }
  puts("asked");
  hang();
}

int main(int count, char** arguments) {
  if (count != 6) {
    return 2;
  }
  kind = arguments[1], ending = arguments[2], cue = arguments[3];
  scheduled_millis = strtoull(arguments[4], NULL, 10);
  lease_millis = strtoull(arguments[5], NULL, 10);
  setvbuf(stdout, NULL, _IOLBF, 0);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, NULL);

  must(seafoam_cluster_start(NULL, &cluster, NULL));
  if (is(ending, "never")) {
    ask_and_hang();
  }
  static struct call calls[2];
  const int call_count = is(kind, "twins") ? 2 : 1;
  for (int index = 0; index < call_count; index++) {
    pthread_create(&calls[index].thread, NULL, make_call, &calls[index]);
  }
  sigwait(&signals, &(int){0});
  puts("leaving");
  must(seafoam_cluster_leave(cluster, 5000, NULL));
  must(seafoam_cluster_close(cluster, NULL));
  puts("closed");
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
