/* One node of a cluster that mixes versions. The tests compile this program once, against the
 * header of the last release, and run it with the library of that release and with today's.
 *
 * The SEAFOAM_* variables configure the node. Each line of standard output is one event:
 *
 *   started NAME ADDRESS        the node listens
 *   status NAME STATUS          a member has another status
 *   broadcast ORIGIN TEXT       a broadcast arrived
 *   message SENDER TEXT         a message arrived; of a long one, TEXT is the length
 *   leads TERM FROM TO          is_leader() was true at both times (CLOCK_MONOTONIC, milliseconds)
 *   log LEVEL TEXT              a line of the library's log
 *   done COMMAND RESULT         a command succeeded
 *   failed COMMAND CODE TEXT    a command failed
 *
 * Each line of standard input is one command: broadcast TEXT, receipt TEXT, send NAME TEXT, long
 * NAME, lighthouses LIST, get KEY, missing, unreadable, install KEY, rotate ID, and those of
 * `groups.c` and `claims.c`. The node leaves at the end of the input. */
#define _POSIX_C_SOURCE 200809L
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "member.h"

enum { SAMPLE_MILLIS = 10, LEAVE_MILLIS = 3000 };
static const uint64_t report_millis = 100;

uint64_t now(void) {
  struct timespec at;
  clock_gettime(CLOCK_MONOTONIC, &at);
  return (uint64_t)at.tv_sec * 1000u + (uint64_t)at.tv_nsec / 1000000u;
}

static void log_line(void*, seafoam_level level, const char* line) {
  printf("log %s %s\n", seafoam_log_level_name(level), line);
  fflush(stdout);
}

void must(seafoam_code code, seafoam_error* error, const char* what) {
  if (code != SEAFOAM_OK) {
    printf("failed %s %s %s\n", what, seafoam_code_name(code), seafoam_error_message(error));
    exit(1);
  }
}

static void payload(const char* kind, const seafoam_node* from, const seafoam_event* event) {
  size_t length = 0;
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  if (length > LINE_BYTES) {
    printf("%s %s %zu\n", kind, seafoam_node_name(from), length);
  } else {
    printf("%s %s %.*s\n", kind, seafoam_node_name(from), (int)length, (const char*)bytes);
  }
}

static void report(const seafoam_event* event) {
  switch (seafoam_event_kind(event)) {
  case SEAFOAM_EVENT_STATUS:
    printf("status %s %s\n", seafoam_node_name(seafoam_event_node(event)),
           seafoam_status_name(seafoam_event_status(event)));
    break;
  case SEAFOAM_EVENT_BROADCAST:
    payload("broadcast", seafoam_event_origin(event), event);
    break;
  case SEAFOAM_EVENT_MESSAGE:
    payload("message", seafoam_event_sender(event), event);
    break;
  default:
    break;
  }
}

/* The time for which this node is known to lead in one term. */
struct tenure {
  uint64_t term, from, to, reported;
};

static void report_tenure(struct tenure* tenure) {
  printf("leads %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", tenure->term, tenure->from, tenure->to);
  tenure->reported = tenure->to;
}

/* Returns the term in which this node leads the cluster or its job, or 0. */
static uint64_t held_term(const seafoam_cluster* cluster) {
  bool held = false;
  uint64_t term = 0, remaining = 0;
  seafoam_quality quality = 0;
  if (job_term(cluster, &term)) {
    return term;
  }
  if (!seafoam_cluster_is_leader(cluster) ||
      seafoam_cluster_lease(cluster, &held, &term, &remaining, &quality, NULL) != SEAFOAM_OK ||
      !held) {
    return 0;
  }
  return term;
}

static void sample(const seafoam_cluster* cluster, struct tenure* tenure) {
  uint64_t before = now(), term = held_term(cluster);
  if (tenure->term != 0 && tenure->term != term) {
    report_tenure(tenure);
    tenure->term = 0;
  }
  if (term == 0) {
    return;
  }
  if (tenure->term == 0) {
    *tenure = (struct tenure){.term = term, .from = now()};
  }
  tenure->to = before > tenure->from ? before : tenure->from;
  if (tenure->reported == 0 || tenure->to - tenure->reported >= report_millis) {
    report_tenure(tenure);
  }
}

/* Writes the names of the lighthouses that are missing, separated by spaces. */
static seafoam_code missing(const seafoam_cluster* cluster, char* text, seafoam_error** error) {
  seafoam_validity* validity = NULL;
  seafoam_code code = seafoam_cluster_validity(cluster, &validity, error);
  size_t length = code == SEAFOAM_OK ? seafoam_validity_missing_length(validity) : 0;
  for (size_t at = 0; at < length; at++) {
    size_t used = strlen(text);
    snprintf(text + used, LINE_BYTES - used, "%s%s", at == 0 ? "" : " ",
             seafoam_validity_missing(validity, at));
  }
  seafoam_validity_free(validity);
  return code;
}

/* Writes the counters of packets that this version cannot read, except those that are 0. */
static seafoam_code unreadable(const seafoam_cluster* cluster, char* text, seafoam_error** error) {
  static const char* const names[] = {"dropped_malformed", "dropped_version",
                                      "dropped_unknown_kind", "dropped_oversized"};
  seafoam_stats* stats = NULL;
  seafoam_code code = seafoam_cluster_stats(cluster, &stats, error);
  for (size_t at = 0; code == SEAFOAM_OK && at < sizeof names / sizeof *names; at++) {
    uint64_t count = 0;
    size_t used = strlen(text);
    code = seafoam_stats_get(stats, names[at], &count, error);
    if (count > 0) {
      snprintf(text + used, LINE_BYTES - used, " %s=%" PRIu64, names[at], count);
    }
  }
  seafoam_stats_free(stats);
  return code;
}

/* Writes how many members confirmed a broadcast, and how many did not. */
static seafoam_code receipt(const seafoam_cluster* cluster, const char* bytes, char* text,
                            seafoam_error** error) {
  seafoam_receipt* receipt = NULL;
  seafoam_code code = seafoam_cluster_broadcast_with_receipt(cluster, bytes, strlen(bytes),
                                                             ANSWER_MILLIS, &receipt, error);
  if (code == SEAFOAM_OK) {
    snprintf(text, LINE_BYTES, "%zu %zu", seafoam_receipt_confirmed_length(receipt),
             seafoam_receipt_missing_length(receipt));
  }
  seafoam_receipt_free(receipt);
  return code;
}

/* Takes over a text of the library. */
static void keep(char* from, char* text) {
  if (from != NULL) {
    snprintf(text, LINE_BYTES, "%s", from);
    seafoam_string_free(from);
  }
}

static void obey(const seafoam_cluster* cluster, const char* command, char* argument) {
  char text[LINE_BYTES] = "";
  char* result = NULL;
  seafoam_error* error = NULL;
  seafoam_code code = SEAFOAM_INVALID_CONFIG;
  if (strcmp(command, "broadcast") == 0) {
    code = seafoam_cluster_broadcast_text(cluster, argument, &result, &error);
  } else if (strcmp(command, "send") == 0) {
    char* bytes = argument + strcspn(argument, " ");
    *bytes++ = '\0';
    code = seafoam_cluster_send(cluster, argument, (const uint8_t*)bytes, strlen(bytes), &error);
  } else if (strcmp(command, "long") == 0) {
    static const uint8_t bytes[SEAFOAM_LIMIT_MESSAGE_BYTES];
    code = seafoam_cluster_send(cluster, argument, bytes, sizeof bytes, &error);
  } else if (strcmp(command, "receipt") == 0) {
    code = receipt(cluster, argument, text, &error);
  } else if (strcmp(command, "lighthouses") == 0) {
    code = seafoam_cluster_set_lighthouses(cluster, argument, &error);
  } else if (strcmp(command, "get") == 0) {
    code = seafoam_cluster_get(cluster, argument, &result, &error);
  } else if (strcmp(command, "missing") == 0) {
    code = missing(cluster, text, &error);
  } else if (strcmp(command, "unreadable") == 0) {
    code = unreadable(cluster, text, &error);
  } else if (strcmp(command, "install") == 0) {
    code = seafoam_cluster_keyring_install(cluster, argument, &result, &error);
  } else if (strcmp(command, "rotate") == 0) {
    seafoam_key_report* answers = NULL;
    code = seafoam_cluster_keyring_rotate(cluster, argument, ANSWER_MILLIS, &answers, &error);
    seafoam_key_report_free(answers);
  } else if (!obey_claims(cluster, command, argument, text, &code, &error)) {
    code = obey_group(cluster, command, argument, text, &error);
  }
  keep(result, text);
  if (code == SEAFOAM_OK) {
    printf("done %s %s\n", command, text);
  } else {
    printf("failed %s %s %s\n", command, seafoam_code_name(code),
           error == NULL ? "" : seafoam_error_message(error));
  }
  fflush(stdout);
  seafoam_error_free(error);
}

static atomic_bool ended;

static void* obey_all(void* cluster) {
  char line[LINE_BYTES];
  while (fgets(line, sizeof line, stdin) != NULL) {
    line[strcspn(line, "\n")] = '\0';
    char* argument = line + strcspn(line, " ");
    if (*argument != '\0') {
      *argument++ = '\0';
    }
    obey(cluster, line, argument);
  }
  atomic_store(&ended, true);
  return NULL;
}

int main(void) {
  seafoam_error* error = NULL;
  seafoam_cluster* cluster = NULL;
  seafoam_events* events = NULL;
  seafoam_node* node = NULL;
  must(seafoam_set_logger(log_line, NULL, NULL, &error), error, "set_logger");
  seafoam_config* config = seafoam_config_new();
  must(seafoam_cluster_start(config, &cluster, &error), error, "start");
  seafoam_config_free(config);
  must(seafoam_cluster_events(cluster, 0, 0, true, &events, &error), error, "events");
  must(seafoam_cluster_local_node(cluster, &node, &error), error, "local_node");
  printf("started %s %s\n", seafoam_node_name(node), seafoam_node_address(node));
  seafoam_node_free(node);
  pthread_t thread;
  if (pthread_create(&thread, NULL, obey_all, cluster) != 0) {
    return 1;
  }
  struct tenure tenure = {0};
  while (!atomic_load(&ended)) {
    const seafoam_event* event = NULL;
    seafoam_code code = seafoam_events_next(events, SAMPLE_MILLIS, &event, &error);
    if (code == SEAFOAM_OK) {
      report(event);
    } else if (code != SEAFOAM_TIMEOUT) {
      must(code, error, "events");
    }
    sample(cluster, &tenure);
    fflush(stdout);
  }
  pthread_join(thread, NULL);
  seafoam_cluster_leave(cluster, LEAVE_MILLIS, NULL);
  seafoam_events_free(events);
  seafoam_cluster_free(cluster);
  return 0;
}
