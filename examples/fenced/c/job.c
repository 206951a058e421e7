/* A job that runs in one process of many, and whose late writes a database refuses. Configuration:
 * SEAFOAM_* for the cluster, PG* for the database, JOB for the row. ../README.md says what it
 * prints, and what PAUSE_BEFORE is for. */
#include <inttypes.h>
#include <libpq-fe.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <seafoam.h>

static void say(const char* event, uint64_t term) {
  printf("{\"event\":\"%s\",\"term\":%" PRIu64 "}\n", event, term);
  fflush(stdout);
}

static void fail(const char* what, const char* why) {
  fprintf(stderr, "job: %s: %s\n", what, why);
  exit(1);
}

/* Runs a statement with the term as $1, the job's name as $2 and, if it is not NULL, a number as
 * $3. */
static PGresult* run(PGconn* database, const char* sql, uint64_t term, const int64_t* number) {
  char terms[24];
  char numbers[24] = "";
  snprintf(terms, sizeof terms, "%" PRIu64, term);
  if (number != NULL) {
    snprintf(numbers, sizeof numbers, "%" PRId64, *number);
  }
  const char* const values[] = {terms, getenv("JOB"), numbers};
  const int count = number == NULL ? 2 : 3;
  PGresult* done = PQexecParams(database, sql, count, NULL, values, NULL, NULL, 0);
  const ExecStatusType status = PQresultStatus(done);
  if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
    fail("database", PQerrorMessage(database));
  }
  return done;
}

/* Writes the term into the row, then reads what the row holds. From here on the database refuses
 * writes of earlier terms. A row that was read before could still be changed by the last leader.
 * Returns false if a later term is there. */
static bool begin(PGconn* database, uint64_t term, int64_t* runs) {
  PGresult* row =
      run(database, "UPDATE job SET fence = $1 WHERE name = $2 AND fence <= $1 RETURNING runs",
          term, NULL);
  const bool taken = PQntuples(row) == 1;
  if (taken) {
    *runs = strtoll(PQgetvalue(row, 0, 0), NULL, 10);
  }
  PQclear(row);
  return taken;
}

/* Writes the result of one turn. Returns whether the row still has the term of this tenure. */
static bool write_fenced(PGconn* database, uint64_t term, int64_t runs) {
  PGresult* done =
      run(database, "UPDATE job SET runs = $3 WHERE name = $2 AND fence = $1", term, &runs);
  const bool taken = strcmp(PQcmdTuples(done), "1") == 0;
  PQclear(done);
  return taken;
}

/* Counts turns in the row for as long as this process leads. */
static void lead(const seafoam_cluster* cluster, uint64_t term, PGconn* database) {
  const char* pause_before = getenv("PAUSE_BEFORE");
  int64_t runs = 0;
  say("leads", term);
  bool taken = begin(database, term, &runs);
  /* This wait stands for the work of one turn. */
  for (int writes = 1;
       taken && seafoam_cluster_leadership_lost(cluster, term, 50, NULL) == SEAFOAM_TIMEOUT;
       writes++) {
    if (pause_before != NULL && writes == atoi(pause_before)) {
      /* A full disk, a debugger or a busy host can stop the process at any moment, also here. */
      raise(SIGSTOP);
    }
    taken = write_fenced(database, term, runs + writes);
    say(taken ? "wrote" : "refused", term);
  }
  say("ends", term);
}

int main(void) {
  seafoam_config* config = seafoam_config_new();
  seafoam_cluster* cluster = NULL;
  seafoam_error* error = NULL;
  PGconn* database = PQconnectdb("");
  uint64_t term = 0;
  if (PQstatus(database) != CONNECTION_OK) {
    fail("database", PQerrorMessage(database));
  }
  if (seafoam_cluster_start(config, &cluster, &error) != SEAFOAM_OK) {
    fail("start", seafoam_error_message(error));
  }
  seafoam_config_free(config);
  while (seafoam_cluster_leadership(cluster, term, -1, &term, NULL, NULL, &error) == SEAFOAM_OK) {
    lead(cluster, term, database); /* until seafoam_cluster_leadership_lost(cluster, term, ...) */
    seafoam_cluster_leadership_resign(cluster, term, NULL);
  }
  fail("leadership", seafoam_error_message(error));
}
