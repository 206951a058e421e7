#include "load.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent.h"

enum { SLOW_CAPACITY = 64, READY_MILLIS = 5000, RECEIPT_MILLIS = 3000, ROTATE_MILLIS = 20000 };
static const uint64_t slow_nanos = 200000000;

/* One thread reads, and another may print the counts. */
static seafoam_events *fast, *slow; /* NULL without LAB_WORK */
static uint64_t slow_at;            /* when the slow reader took its last event */
static atomic_ulong heard, got, lagged, taken, missed;

static void tell_status(const seafoam_event* event) {
  const seafoam_node* node = seafoam_event_node(event);
  printf("{\"event\":\"status\",\"at\":%" PRIu64
         ",\"node\":\"%s\",\"generation\":%llu,\"status\":\"%s\"}\n",
         now(), seafoam_node_name(node), (unsigned long long)seafoam_node_generation(node),
         seafoam_status_name(seafoam_node_status(node)));
}

void load_open(void) {
  if (getenv("LAB_WORK") != NULL) {
    must(seafoam_cluster_events(cluster, 0, 0, true, &fast, NULL));
    must(seafoam_cluster_events(cluster, 0, SLOW_CAPACITY, false, &slow, NULL));
  }
}

void load_look(uint64_t at) {
  const seafoam_event* event = NULL;
  while (fast != NULL && seafoam_events_next(fast, 0, &event, NULL) == SEAFOAM_OK) {
    switch (seafoam_event_kind(event)) {
    case SEAFOAM_EVENT_STATUS:
    case SEAFOAM_EVENT_NODE: /* a new instance, or other tags */
      tell_status(event);
      break;
    case SEAFOAM_EVENT_BROADCAST:
      atomic_fetch_add(&heard, 1);
      break;
    case SEAFOAM_EVENT_MESSAGE:
      atomic_fetch_add(&got, 1);
      break;
    case SEAFOAM_EVENT_LAGGED:
      atomic_fetch_add(&lagged, seafoam_event_missed(event));
      break;
    default:
      break;
    }
  }
  if (slow != NULL && at - slow_at > slow_nanos &&
      seafoam_events_next(slow, 0, &event, NULL) == SEAFOAM_OK) {
    slow_at = at;
    atomic_fetch_add(&taken, 1);
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_LAGGED) {
      atomic_fetch_add(&missed, seafoam_event_missed(event));
    }
  }
}

static seafoam_code broadcast(int count, seafoam_error** error) {
  seafoam_code code = SEAFOAM_OK;
  for (int number = 0; number < count && code == SEAFOAM_OK; number++) {
    code = seafoam_cluster_broadcast_text(cluster, "of the soak", NULL, error);
  }
  return code;
}

static seafoam_code receipt(char* text, size_t size, seafoam_error** error) {
  static const char payload[] = "with a receipt";
  seafoam_receipt* receipt = NULL;
  seafoam_code code = seafoam_cluster_broadcast_with_receipt(cluster, payload, sizeof payload,
                                                             RECEIPT_MILLIS, &receipt, error);
  snprintf(text, size, "%zu %zu", seafoam_receipt_confirmed_length(receipt),
           seafoam_receipt_missing_length(receipt));
  seafoam_receipt_free(receipt);
  return code;
}

/* Starts a second cluster, reads one event, and closes it. */
static seafoam_code cycle(seafoam_error** error) {
  static const char* const settings[][2] = {
      {"cluster_name", "cycle"}, {"listen_ip", "127.0.0.1"}, {"listen_port", "0"}, {"name", ""},
      {"lighthouses", ""},       {"is_lighthouse", "false"}, {"state_dir", ""},
  };
  seafoam_config* config = seafoam_config_new();
  seafoam_cluster* alone = NULL;
  seafoam_events* events = NULL;
  const seafoam_event* event = NULL;
  seafoam_code code = SEAFOAM_OK;
  for (size_t at = 0; at < sizeof settings / sizeof *settings && code == SEAFOAM_OK; at++) {
    code = seafoam_config_set(config, settings[at][0], settings[at][1], error);
  }
  if (code == SEAFOAM_OK) {
    code = seafoam_cluster_start(config, &alone, error);
  }
  if (code == SEAFOAM_OK) {
    code = seafoam_cluster_events(alone, 0, 0, true, &events, error);
  }
  if (code == SEAFOAM_OK) {
    code = seafoam_cluster_ready(alone, 1, false, READY_MILLIS, error);
  }
  if (code == SEAFOAM_OK) {
    code = seafoam_events_next(events, READY_MILLIS, &event, error);
  }
  if (code == SEAFOAM_OK) {
    code = seafoam_cluster_close(alone, error);
  }
  seafoam_events_free(events);
  seafoam_cluster_free(alone);
  seafoam_config_free(config);
  return code;
}

static seafoam_code cycles(int count, seafoam_error** error) {
  seafoam_code code = SEAFOAM_OK;
  for (int number = 0; number < count && code == SEAFOAM_OK; number++) {
    code = cycle(error);
  }
  return code;
}

static seafoam_code rotate(const char* id, seafoam_error** error) {
  seafoam_key_report* report = NULL;
  seafoam_code code = seafoam_cluster_keyring_rotate(cluster, id, ROTATE_MILLIS, &report, error);
  seafoam_key_report_free(report);
  return code;
}

static seafoam_code install(const char* key, char* text, size_t size, seafoam_error** error) {
  char* id = NULL;
  seafoam_code code = seafoam_cluster_keyring_install(cluster, key, &id, error);
  snprintf(text, size, "%s", id == NULL ? "" : id);
  seafoam_string_free(id);
  return code;
}

static seafoam_code tags(const char* value, seafoam_error** error) {
  const char* names[] = {"round"};
  return seafoam_cluster_set_tags(cluster, names, &value, 1, error);
}

static seafoam_code state(seafoam_error** error) {
  seafoam_stats* stats = NULL;
  seafoam_code code = seafoam_cluster_stats(cluster, &stats, error);
  flockfile(stdout);
  printf("{\"event\":\"state\",\"at\":%" PRIu64
         ",\"heard\":%lu,\"got\":%lu,\"lagged\":%lu,\"taken\":%lu,\"missed\":%lu,\"stats\":{",
         now(), heard, got, lagged, taken, missed);
  for (size_t at = 0; at < seafoam_stats_length(stats); at++) {
    printf("%s\"%s\":%" PRIu64, at == 0 ? "" : ",", seafoam_stats_name(stats, at),
           seafoam_stats_value(stats, at));
  }
  printf("}}\n");
  funlockfile(stdout);
  seafoam_stats_free(stats);
  return code;
}

void load_obey(const char* command, const char* argument) {
  char text[512] = "";
  seafoam_error* error = NULL;
  seafoam_code code;
  if (is(command, "resign")) {
    code = seafoam_cluster_resign(cluster, &error);
  } else if (is(command, "transfer")) {
    code = seafoam_cluster_transfer_leadership(cluster, argument, &error);
  } else if (is(command, "broadcast")) {
    code = broadcast(atoi(argument), &error);
  } else if (is(command, "receipt")) {
    code = receipt(text, sizeof text, &error);
  } else if (is(command, "send")) {
    code = seafoam_cluster_send(cluster, argument, "hello", 5, &error);
  } else if (is(command, "tags")) {
    code = tags(argument, &error);
  } else if (is(command, "install")) {
    code = install(argument, text, sizeof text, &error);
  } else if (is(command, "rotate")) {
    code = rotate(argument, &error);
  } else if (is(command, "use")) {
    code = seafoam_cluster_keyring_use(cluster, argument, &error);
  } else if (is(command, "retire")) {
    code = seafoam_cluster_keyring_retire(cluster, argument, &error);
  } else if (is(command, "cycle")) {
    code = cycles(atoi(argument), &error);
  } else if (is(command, "state")) {
    code = state(&error);
  } else {
    fprintf(stderr, "%s is not a command\n", command);
    exit(1);
  }
  if (code != SEAFOAM_OK) {
    snprintf(text, sizeof text, "%s", error == NULL ? "" : seafoam_error_message(error));
    seafoam_error_free(error);
  }
  for (char* at = text; *at != '\0'; at++) {
    *at = *at == '"' || *at == '\\' ? '\'' : *at;
  }
  printf("{\"event\":\"did\",\"what\":\"%s\",\"ok\":%s,\"text\":\"%s\"}\n", command,
         code == SEAFOAM_OK ? "true" : "false", text);
}

void load_close(void) {
  seafoam_events_free(slow);
  seafoam_events_free(fast);
}
