// Calls seafoam from C.
#include <pthread.h>
#include <stdatomic.h>

#include <seafoam.h>

#include "protocol.h"

enum { WAIT_MILLIS = 60'000 };

static seafoam_cluster* cluster;
static seafoam_group* group;
static seafoam_map* map;
static seafoam_error* error;
static atomic_long received;

static void must(seafoam_code code) {
  if (code != SEAFOAM_OK) {
    expect(false, seafoam_error_message(error));
  }
}

static void ready(long) {
  if (!cluster) {
    must(seafoam_cluster_start(nullptr, &cluster, &error));
  }
  must(seafoam_cluster_ready(cluster, size, false, WAIT_MILLIS, &error));
}

static void members(long number) {
  seafoam_nodes* nodes;
  must(seafoam_cluster_healthy_nodes(cluster, &nodes, &error));
  expect(seafoam_nodes_length(nodes) == size, "a member is missing");
  expect(*seafoam_node_name(seafoam_nodes_get(nodes, number & 1)), "no name");
  seafoam_nodes_free(nodes);
}

static void take_node(seafoam_node* node) {
  expect(node && *seafoam_node_name(node), "no node");
  seafoam_node_free(node);
}

static void node(long) {
  seafoam_node* found;
  must(seafoam_cluster_node(cluster, "b", &found, &error));
  take_node(found);
}

static void leader(long) {
  seafoam_node* found;
  must(seafoam_cluster_leader(cluster, &found, &error));
  take_node(found);
}

static void owner(long number) {
  const char* key = keys[number % KEY_COUNT];
  seafoam_node* found;
  must(seafoam_cluster_owner(cluster, key, strlen(key), nullptr, nullptr, 0, &found, &error));
  take_node(found);
}

static void handle(void*, const seafoam_event* event, seafoam_outcome* outcome) {
  if (seafoam_event_kind(event) == SEAFOAM_EVENT_MESSAGE) {
    received++;
  } else if (seafoam_event_kind(event) == SEAFOAM_EVENT_REQUEST) {
    size_t length;
    const void* bytes = seafoam_event_bytes(event, &length);
    const long count = received;
    seafoam_outcome_respond(outcome, length ? bytes : &count, length ? length : sizeof count);
  }
}

static void* serve(void*) {
  must(seafoam_group_serve(group, handle, nullptr, true, &error));
  return nullptr;
}

static void join_group(long) {
  must(seafoam_cluster_group(cluster, "wide", false, &group, &(seafoam_events*){}, &error));
  expect(pthread_create(&(pthread_t){}, nullptr, serve, nullptr) == 0, "no thread");
  must(seafoam_group_ready(group, size, WAIT_MILLIS, &error));
}

static void request(long) {
  seafoam_event* response;
  must(seafoam_group_request(group, "b", payload, size, WAIT_MILLIS, &response, &error));
  size_t length;
  const void* bytes = seafoam_event_bytes(response, &length);
  expect(is_payload(bytes, length), "wrong response");
  seafoam_event_free(response);
}

static void post(long) {
  static long sent;
  for (int index = 0; index < BURST; index++, sent++) {
    must(seafoam_group_post(group, payload, size, &error));
  }
  seafoam_event* response;
  for (long count = 0; count != sent; seafoam_event_free(response)) {
    must(seafoam_group_request(group, "b", "", 0, WAIT_MILLIS, &response, &error));
    memcpy(&count, seafoam_event_bytes(response, &(size_t){}), sizeof count);
  }
}

static void open_map(long) {
  must(seafoam_cluster_map(cluster, "wide", 0, false, true, 0, 0, &map, &error));
  must(seafoam_map_ready(map, WAIT_MILLIS, &error));
}

static void set(long number) {
  const char* key = keys[number % MAP_KEYS];
  must(seafoam_map_set(map, key, payload, size, 0, SEAFOAM_ANY_VERSION, nullptr, &error));
}

static void get(long number) {
  seafoam_entry* entry;
  must(seafoam_map_get(map, keys[number % MAP_KEYS], &entry, &error));
  expect(entry, "no entry");
  size_t length;
  const void* value = seafoam_entry_value(entry, &length);
  expect(is_payload(value, length), "wrong value");
  seafoam_entry_free(entry);
}

static void lock(long number) {
  seafoam_run* run;
  must(seafoam_cluster_lock(cluster, name_of(number), 0, 0, 0, WAIT_MILLIS, &run, &error));
  must(seafoam_run_unlock(run, &error));
  seafoam_run_free(run);
}

static void claim(long number) {
  bool has_won;
  must(seafoam_cluster_claim(cluster, name_of(number), 3'600'000, WAIT_MILLIS, &has_won, &error));
  expect(has_won, "not won");
}

static void task(long number) {
  seafoam_run* run;
  must(seafoam_cluster_run_task(cluster, keys[0], number, 0, 0, nullptr, &run, &error));
  bool has_started;
  must(seafoam_run_next(run, &has_started, &error));
  expect(has_started, "not run");
  must(seafoam_run_end(run, nullptr, &error));
  must(seafoam_run_next(run, &has_started, &error));
  expect(!has_started, "run twice");
  seafoam_run_free(run);
}

int main() {
  obey((Operation[]){
      {"ready", ready},
      {"members", members},
      {"node", node},
      {"leader", leader},
      {"owner", owner},
      {"group.join", join_group},
      {"request", request},
      {"post", post},
      {"map.open", open_map},
      {"map.set", set},
      {"map.get", get},
      {"lock", lock},
      {"claim", claim},
      {"task", task},
      {},
  });
}
