#include "holds.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

const char* ending;
static const char* cue;
static uint64_t scheduled_millis;
static sigset_t signals;

void start_application(char** arguments) {
  ending = arguments[0], cue = arguments[1];
  scheduled_millis = strtoull(arguments[2], NULL, 10);
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, NULL);
  start_node();
}

struct hold parse_hold(const char* name, char** arguments) {
  return (struct hold){name, arguments[0], strtoull(arguments[1], NULL, 10), NULL};
}

void open_hold(struct hold* hold) {
  if (is(hold->kind, "lock")) {
    must(seafoam_cluster_lock(cluster, hold->name, 0, 0, hold->lease_millis, -1, &hold->run, NULL));
  } else if (is(hold->kind, "task")) {
    must(seafoam_cluster_run_task_with_lease(cluster, hold->name, scheduled_millis, 0, 2, NULL,
                                             hold->lease_millis, &hold->run, NULL));
  } else {
    const uint64_t timeout_millis = is(hold->kind, "watched") ? 2000 : 0;
    must(seafoam_cluster_run_as_leader(cluster, hold->name, timeout_millis, &hold->run, NULL));
  }
}

bool end_run(const struct hold* hold, const char* failure) {
  const seafoam_code code = is(hold->kind, "lock") ? seafoam_run_unlock(hold->run, NULL)
                                                   : seafoam_run_end(hold->run, failure, NULL);
  return code == SEAFOAM_OK && failure == NULL;
}

void await_cue(void) {
  while (access(cue, F_OK) != 0) {
    nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
  }
}

void shut_down_at_sigterm(void) {
  sigwait(&signals, &(int){0});
  puts("leaving");
  must(seafoam_cluster_leave(cluster, 5000, NULL));
  must(seafoam_cluster_close(cluster, NULL));
  puts("closed");
}
