/* The accessors of `why`, for a process that was killed. */
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "waiting.h"

/* A member in a process of its own, forked before this one has threads: the one that is killed. */
static pid_t victim;
static int victim_address;

static int be_the_victim(int address) {
  char text[80] = "";
  seafoam_cluster* cluster = start_node("lifecycle-victim", "victim", "");
  if (cluster == NULL || write(address, address_of(cluster, text, sizeof text), sizeof text) < 0) {
    return 1;
  }
  alarm(100); /* ends even where nobody kills it */
  for (;;) {
    pause();
  }
}

static bool start_victim(void) {
  int ends[2];
  if (pipe(ends) != 0 || (victim = fork()) < 0) {
    return false;
  }
  if (victim == 0) {
    close(ends[0]);
    _exit(be_the_victim(ends[1]));
  }
  close(ends[1]);
  victim_address = ends[0];
  return true;
}

static void explain(seafoam_cluster* cluster, const char* name) {
  seafoam_why* why = NULL;
  MUST_WORK(seafoam_cluster_why(cluster, name, &why, &error));
  CHECK(is_named(seafoam_why_node(why), name));
  CHECK(seafoam_why_source(why) != NULL && seafoam_why_since_millis(why) < 2 * DEADLINE);
  CHECK(seafoam_why_own_health(why) >= 0 && seafoam_why_own_health(why) <= 8);
  size_t witnesses = seafoam_why_witnesses_length(why);
  CHECK(seafoam_why_witness(why, witnesses) == NULL);
  CHECK(witnesses > 0);
  bool gone = false;
  for (size_t i = 0; i < witnesses; i++) {
    CHECK(seafoam_why_witness(why, i) != NULL);
    CHECK(seafoam_why_witness_millis(why, i) <= seafoam_why_suspected_millis(why));
    gone = gone || seafoam_why_witness_hint(why, i) == SEAFOAM_HINT_GONE;
  }
  CHECK(gone && seafoam_why_witness_hint(why, witnesses) == -1);
  CHECK(seafoam_why_witness_millis(why, witnesses) == 0);
  CHECK(seafoam_why_accuser(why) != NULL && seafoam_why_accuser(why)[0] != '\0');
  CHECK(seafoam_why_suspected_millis(why) >= seafoam_why_since_millis(why));
  CHECK(seafoam_why_heard_millis(why) >= seafoam_why_suspected_millis(why));
  CHECK(seafoam_why_own_hint(why) >= SEAFOAM_HINT_NONE);
  CHECK(seafoam_why_own_hint(why) <= SEAFOAM_HINT_GONE);
  size_t failed = seafoam_why_helpers_failed_length(why);
  size_t silent = seafoam_why_helpers_silent_length(why);
  CHECK(failed + silent <= 3);
  CHECK(seafoam_why_helpers_failed(why, failed) == NULL);
  CHECK(seafoam_why_helpers_silent(why, silent) == NULL);
  CHECK(seafoam_why_stuck_groups_length(why) == 0 && seafoam_why_stuck_groups(why, 0) == NULL);
  seafoam_why_free(why);
}

static void why_explains_a_killed_process(void) {
  char address[80] = "";
  char group[80];
  REQUIRE(read(victim_address, address, sizeof address) > 0);
  /* Its cluster is named by its own process. */
  snprintf(group, sizeof group, "test-lifecycle-victim-%ld", (long)victim);
  seafoam_config* config = test_config("lifecycle-victim", "witness", address);
  set_key(config, SEAFOAM_KEY_CLUSTER_NAME, group);
  seafoam_cluster* witness = start_with(config);
  REQUIRE(witness != NULL);
  seafoam_events* events = open_events(witness, true);
  CHECK(sees(events, "victim", SEAFOAM_STATUS_ALIVE));
  double millis = -7;
  WORKS(seafoam_cluster_ping_node(witness, "victim", &millis, &error));
  CHECK(millis >= 0 && millis < DEADLINE);
  kill(victim, SIGKILL);
  waitpid(victim, NULL, 0);
  victim = 0;
  CHECK(sees(events, "victim", SEAFOAM_STATUS_DEAD));
  explain(witness, "victim");
  CHECK(healthy_count(witness) == 1);
  seafoam_events_free(events);
  seafoam_cluster_free(witness);
}

int main(void) {
  if (!start_victim()) {
    return 1;
  }
  RUN(why_explains_a_killed_process);
  if (victim > 0) {
    kill(victim, SIGKILL);
    waitpid(victim, NULL, 0);
  }
  return REPORT();
}
