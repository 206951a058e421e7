/* The commands of `member.c` for claims and jobs.
 *
 *   claim PREFIX COUNT    claims PREFIX0, PREFIX1, ...; the result has one character for each name:
 *                         1 if it was won, 0 if it was lost, and ? if the call failed
 *   lead [JOB]            waits for the lead of the cluster or of a job, again after each tenure;
 *                         the `leads` events are then about that job */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "member.h"

static const uint64_t remember_millis = 3600000;
static char job[LINE_BYTES];
static atomic_bool has_job;

static void elected(void*, uint64_t, uint64_t, seafoam_quality) {}

static void lost(void*, uint64_t) {}

static seafoam_code lead(const seafoam_cluster* cluster, const char* name, seafoam_error** error) {
  if (*name == '\0') {
    return seafoam_cluster_on_leadership(cluster, elected, lost, NULL, NULL, NULL, error);
  }
  snprintf(job, sizeof job, "%s", name);
  atomic_store(&has_job, true);
  return seafoam_cluster_job_on_leadership(cluster, job, elected, lost, NULL, NULL, NULL, error);
}

static void claim(const seafoam_cluster* cluster, char* argument, char* result) {
  char* count = strrchr(argument, ' ');
  *count++ = '\0';
  for (int at = 0; at < atoi(count) && at < LINE_BYTES - 1; at++) {
    char name[LINE_BYTES];
    bool won = false;
    snprintf(name, sizeof name, "%s%d", argument, at);
    seafoam_code code =
        seafoam_cluster_claim(cluster, name, remember_millis, ANSWER_MILLIS, &won, NULL);
    result[at] = code != SEAFOAM_OK ? '?' : won ? '1' : '0';
  }
}

bool obey_claims(const seafoam_cluster* cluster, const char* command, char* argument, char* result,
                 seafoam_code* code, seafoam_error** error) {
  if (strcmp(command, "claim") == 0) {
    claim(cluster, argument, result);
    *code = SEAFOAM_OK;
  } else if (strcmp(command, "lead") == 0) {
    *code = lead(cluster, argument, error);
  } else {
    return false;
  }
  return true;
}

bool job_term(const seafoam_cluster* cluster, uint64_t* term) {
  bool held = false;
  uint64_t remaining = 0;
  seafoam_quality quality = 0;
  if (!atomic_load(&has_job)) {
    return false;
  }
  if (seafoam_cluster_job_lease(cluster, job, &held, term, &remaining, &quality, NULL) !=
          SEAFOAM_OK ||
      !held) {
    *term = 0;
  }
  return true;
}
