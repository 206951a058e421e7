/* What a program receives from the moment of its start. */
#include <stdlib.h>

#include "waiting.h"

static struct latch broadcasts = LATCH;

static void count(void* latch, const seafoam_node* origin, const uint8_t* bytes, size_t length) {
  CHECK(origin != NULL && length == 5 && memcmp(bytes, "early", length) == 0);
  latch_up(latch);
}

/* A message that waits in the stream already. */
static bool holds_message(seafoam_events* events, const char* text) {
  const seafoam_event* event = NULL;
  while (seafoam_events_next(events, 0, &event, NULL) == SEAFOAM_OK) {
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_MESSAGE) {
      return carries(event, text);
    }
  }
  return false;
}

static void acknowledged_payloads_wait_for_the_first_subscription(void) {
  seafoam_receipt* receipt = NULL;
  seafoam_callback* callback = NULL;
  struct pair pair = start_pair("early");
  REQUIRE(pair.b != NULL);
  WORKS(seafoam_cluster_send(pair.a, "b", "hello", 5, &error));
  WORKS(seafoam_cluster_broadcast_with_receipt(pair.a, "early", 5, DEADLINE, &receipt, &error));
  CHECK(seafoam_receipt_is_complete(receipt));
  WORKS(seafoam_cluster_on_broadcast(pair.b, count, &broadcasts, NULL, &callback, &error));
  CHECK(latch_wait(&broadcasts, 1));
  seafoam_events* events = open_events(pair.b, false);
  CHECK(holds_message(events, "hello"));
  seafoam_events_free(events);
  seafoam_callback_remove(callback);
  seafoam_receipt_free(receipt);
  free_pair(pair);
}

static void a_prepared_cluster_misses_nothing(void) {
  char address[80];
  seafoam_cluster* b = NULL;
  seafoam_node* node = NULL;
  seafoam_cluster* a = start_node("prepared", "a", "");
  REQUIRE(a != NULL);
  seafoam_config* config = test_config("prepared", "b", address_of(a, address, sizeof address));
  MUST_WORK(seafoam_cluster_prepare(config, &b, &error));
  seafoam_config_free(config);
  seafoam_events* events = open_events(b, false);
  CHECK(!seafoam_cluster_is_closed(b) && !seafoam_cluster_is_leader(b));
  FAILS(SEAFOAM_CLOSED, "seafoam_cluster_start_prepared",
        seafoam_cluster_local_node(b, &node, &error));
  WORKS(seafoam_cluster_start_prepared(b, &error));
  FAILS(SEAFOAM_BUSY, "started", seafoam_cluster_start_prepared(b, &error));
  CHECK(sees(events, "a", SEAFOAM_STATUS_ALIVE));
  seafoam_cluster_free(b);
  CHECK(next_of_kind(events, SEAFOAM_EVENT_CLOSED) != NULL);
  seafoam_events_free(events);
  seafoam_cluster_free(a);
}

static void a_stream_ends_with_a_cluster_that_never_starts(void) {
  seafoam_cluster* cluster = NULL;
  MUST_WORK(seafoam_cluster_prepare(NULL, &cluster, &error));
  seafoam_events* events = open_events(cluster, true);
  seafoam_cluster_free(cluster);
  CHECK(next_of_kind(events, SEAFOAM_EVENT_CLOSED) != NULL);
  seafoam_events_free(events);
}

static void without_a_configuration_the_environment_and_the_defaults_apply(void) {
  seafoam_cluster* cluster = NULL;
  char* name = NULL;
  CHECK(setenv(SEAFOAM_ENV_LISTEN_PORT, "0", 1) == 0);
  CHECK(setenv(SEAFOAM_ENV_MULTICAST_ENABLED, "false", 1) == 0);
  CHECK(setenv(SEAFOAM_ENV_NAME, "by-environment", 1) == 0);
  WORKS(seafoam_cluster_start(NULL, &cluster, &error));
  WORKS(seafoam_cluster_get(cluster, SEAFOAM_KEY_NAME, &name, &error));
  CHECK(name != NULL && strcmp(name, "by-environment") == 0);
  seafoam_string_free(name);
  seafoam_cluster_free(cluster);
}

static void a_node_starts_with_any_bytes_as_metadata(void) {
  static const uint8_t meta[] = {0xff, 0, ' '}, large[SEAFOAM_LIMIT_META_BYTES + 1] = {0};
  seafoam_config* config = test_config("meta", "a", "");
  WORKS(seafoam_config_set_meta(config, meta, sizeof meta, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "513",
        seafoam_config_set_meta(config, large, sizeof large, &error));
  seafoam_cluster* cluster = start_with(config);
  seafoam_node* node = local_node(cluster);
  size_t length = 0;
  const uint8_t* bytes = seafoam_node_meta(node, &length);
  CHECK(length == sizeof meta && memcmp(bytes, meta, length) == 0);
  FAILS(SEAFOAM_INVALID_CONFIG, "language", seafoam_set_language(NULL, &error));
  seafoam_node_free(node);
  seafoam_cluster_free(cluster);
}

int main(void) {
  RUN(acknowledged_payloads_wait_for_the_first_subscription);
  RUN(a_prepared_cluster_misses_nothing);
  RUN(a_stream_ends_with_a_cluster_that_never_starts);
  RUN(without_a_configuration_the_environment_and_the_defaults_apply);
  RUN(a_node_starts_with_any_bytes_as_metadata);
  return REPORT();
}
