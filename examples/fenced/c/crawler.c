/* A crawler: its processes share feeds, and each feed is polled by one of them. Configuration:
 * SEAFOAM_* for the cluster, PG* for the database. ../README.md explains the program. */
#include <errno.h>
#include <inttypes.h>
#include <libpq-fe.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <seafoam.h>

enum { MILLIS = 200 /* between two polls of a feed */, MOST_BYTES = 4096 /* of a feed */ };
/* This writes the token before it reads. From then on, the row refuses earlier processes. */
#define TAKE "UPDATE feed SET token = $1 WHERE name = $2 AND token <= $1 RETURNING polls + 1"
#define WRITE "UPDATE feed SET polls = $3, content = $4 WHERE name = $2 AND token = $1"

static volatile sig_atomic_t is_ending = 0;

static void end(int) {
  is_ending = 1;
}

static void must(seafoam_code code, seafoam_error* error) {
  if (code != SEAFOAM_OK) {
    fprintf(stderr, "crawler: %s\n", seafoam_error_message(error));
    exit(1);
  }
}

static PGresult* run(PGconn* database, const char* sql, int count, const char* const* values) {
  PGresult* done = PQexecParams(database, sql, count, NULL, values, NULL, NULL, 0);
  const ExecStatusType status = PQresultStatus(done);
  if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
    fprintf(stderr, "crawler: %s", PQerrorMessage(database));
    exit(1);
  }
  return done;
}

/* Reads what a feed contains, or why that is unknown. A real crawler sends an HTTP request. */
static void fetch(const char* feed, char content[MOST_BYTES]) {
  FILE* file = fopen(feed, "r");
  if (file == NULL) {
    snprintf(content, MOST_BYTES, "%s", strerror(errno));
    return;
  }
  content[fread(content, 1, MOST_BYTES - 1, file)] = '\0';
  fclose(file);
}

/* Polls a feed once. Each write carries the fencing token of this process. */
static void poll_feed(PGconn* database, const char* feed, uint64_t number) {
  char token[24];
  char content[MOST_BYTES];
  snprintf(token, sizeof token, "%" PRIu64, number);
  const char* values[] = {token, feed, NULL, content};
  PGresult* row = run(database, TAKE, 2, values);
  if (PQntuples(row) == 1) {
    values[2] = PQgetvalue(row, 0, 0);
    fetch(feed, content);
    PGresult* done = run(database, WRITE, 4, values);
    const bool is_written = strcmp(PQcmdTuples(done), "1") == 0;
    printf(is_written ? "%s: poll %s\n" : "%s: too late\n", feed, values[2]);
    fflush(stdout);
    PQclear(done);
  }
  PQclear(row);
}

/* Polls the feeds of this process in turns until it should end. */
static void crawl(const seafoam_group* group, seafoam_events* events, PGconn* database,
                  const char* const* feeds, int count) {
  seafoam_error* error = NULL;
  while (!is_ending) {
    const seafoam_event* event = NULL;
    const seafoam_code code = seafoam_events_next(events, MILLIS, &event, &error);
    if (code == SEAFOAM_OK && seafoam_event_kind(event) == SEAFOAM_EVENT_WORK) {
      /* This thread polls nothing now, so other processes can have the removed feeds. */
      must(seafoam_group_reply(group, seafoam_event_id(event), NULL, 0, &error), error);
    } else if (code == SEAFOAM_TIMEOUT) {
      seafoam_error_free(error);
      for (int at = 0; at < count; at++) {
        uint64_t number = 0; /* remains 0 for the feeds of other processes */
        must(seafoam_group_token(group, feeds[at], &number, &error), error);
        if (number != 0) {
          poll_feed(database, feeds[at], number);
        }
      }
    } else {
      must(code, error);
    }
  }
}

/* Leaves the group, and confirms that the work has ended, so that others get the feeds at once. */
static void finish(const seafoam_group* group, seafoam_events* events) {
  seafoam_error* error = NULL;
  const seafoam_event* event = NULL;
  seafoam_group_leave(group);
  do {
    must(seafoam_events_next(events, 10000, &event, &error), error);
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_WORK) {
      must(seafoam_group_reply(group, seafoam_event_id(event), NULL, 0, &error), error);
    }
  } while (seafoam_event_kind(event) != SEAFOAM_EVENT_CLOSED);
}

int main(void) {
  signal(SIGTERM, end);
  signal(SIGINT, end);
  PGconn* database = PQconnectdb("");
  PGresult* rows = run(database, "SELECT name FROM feed", 0, NULL);
  const int count = PQntuples(rows);
  const char** feeds = calloc((size_t)count + 1, sizeof *feeds);
  for (int at = 0; feeds != NULL && at < count; at++) {
    feeds[at] = PQgetvalue(rows, at, 0);
  }
  seafoam_config* config = seafoam_config_new();
  seafoam_cluster* cluster = NULL;
  seafoam_group* group = NULL;
  seafoam_events* events = NULL;
  seafoam_error* error = NULL;
  must(seafoam_cluster_start(config, &cluster, &error), error);
  must(seafoam_cluster_group(cluster, "crawler", false, &group, &events, &error), error);
  must(seafoam_group_share_exclusively(group, feeds, (size_t)count, 1, &error), error);
  crawl(group, events, database, feeds, count);
  finish(group, events);
  must(seafoam_cluster_leave(cluster, 5000, &error), error);
  seafoam_events_free(events);
  seafoam_group_free(group);
  seafoam_cluster_free(cluster);
  seafoam_config_free(config);
  free(feeds);
  PQclear(rows);
  PQfinish(database);
  return 0;
}
