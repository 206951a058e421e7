/* One cluster handle: its life, its readings, its settings, and what it answers once it is closed.
 */
#include "waiting.h"
#include <stdlib.h>

static seafoam_cluster* cluster; /* started by main, closed by the last tests */

static void local_node_is_as_configured(void) {
  seafoam_node* node = NULL;
  MUST_WORK(seafoam_cluster_local_node(cluster, &node, &error));
  CHECK(is_named(node, "solo"));
  CHECK(strcmp(seafoam_node_ip(node), "127.0.0.1") == 0);
  CHECK(seafoam_node_port(node) != 0);
  char address[40];
  snprintf(address, sizeof address, "127.0.0.1:%u", (unsigned)seafoam_node_port(node));
  CHECK(strcmp(seafoam_node_address(node), address) == 0);
  CHECK(seafoam_node_address(node) == seafoam_node_address(node)); /* made once */
  CHECK(seafoam_node_status(node) == SEAFOAM_STATUS_ALIVE && seafoam_node_is_healthy(node));
  CHECK(seafoam_node_rank(node) == SEAFOAM_RANK_NORMAL && !seafoam_node_is_lighthouse(node));
  CHECK(seafoam_node_datacenter(node) == SEAFOAM_DATACENTER_NONE);
  CHECK(seafoam_node_generation(node) > 0 && seafoam_node_age_millis(node) == 0);
  CHECK(seafoam_node_tags_length(node) == 0 && seafoam_node_tag_name(node, 0) == NULL);
  seafoam_node* copy = seafoam_node_clone(node);
  seafoam_node_free(node);
  CHECK(is_named(copy, "solo"));
  seafoam_node_free(copy);
}

static void lists_hold_the_local_node(void) {
  seafoam_nodes* nodes = NULL;
  seafoam_node* node = NULL;
  MUST_WORK(seafoam_cluster_all_nodes(cluster, &nodes, &error));
  CHECK(seafoam_nodes_length(nodes) == 1 && seafoam_nodes_get(nodes, 1) == NULL);
  CHECK(is_named(seafoam_nodes_get(nodes, 0), "solo"));
  seafoam_nodes_free(nodes);
  CHECK(healthy_count(cluster) == 1);
  WORKS(seafoam_cluster_node(cluster, "nobody", &node, &error));
  CHECK(node == NULL);
  WORKS(seafoam_cluster_node(cluster, "solo", &node, &error));
  CHECK(node != NULL);
  seafoam_node_free(node);
}

static void owner_and_owners_check_their_arguments(void) {
  seafoam_node* owner = NULL;
  seafoam_nodes* owners = NULL;
  const char* const names[] = {"role"};
  const char* const values[] = {"cache"};
  WORKS(seafoam_cluster_owners(cluster, NULL, 0, 3, NULL, NULL, 0, &owners, &error));
  CHECK(seafoam_nodes_length(owners) == 1);
  seafoam_nodes_free(owners);
  FAILS(SEAFOAM_INVALID_CONFIG, "key is NULL with length 1",
        seafoam_cluster_owner(cluster, NULL, 1, NULL, NULL, 0, &owner, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "values is NULL",
        seafoam_cluster_owner(cluster, "k", 1, names, NULL, 1, &owner, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "count",
        seafoam_cluster_owner(cluster, "k", 1, names, values, SIZE_MAX, &owner, &error));
}

static void expect_setting(const char* key, const char* wanted) {
  char* value = NULL;
  MUST_WORK(seafoam_cluster_get(cluster, key, &value, &error));
  CHECK(strcmp(value, wanted) == 0);
  seafoam_string_free(value);
}

static void settings_are_read_and_changed(void) {
  char* value = (char*)(uintptr_t)1;
  expect_setting(SEAFOAM_KEY_NAME, "solo");
  expect_setting(SEAFOAM_KEY_EVENT_CAPACITY, SEAFOAM_DEFAULT_EVENT_CAPACITY);
  WORKS(seafoam_cluster_set(cluster, SEAFOAM_KEY_HEARTBEAT_MILLIS, "200", &error));
  expect_setting(SEAFOAM_KEY_HEARTBEAT_MILLIS, "200");
  FAILS(SEAFOAM_INVALID_CONFIG, "\"heart\" is not a configuration key",
        seafoam_cluster_get(cluster, "heart", &value, &error));
  CHECK(value == NULL);
  FAILS(SEAFOAM_INVALID_CONFIG, "fixed when the cluster starts",
        seafoam_cluster_set(cluster, SEAFOAM_KEY_LISTEN_PORT, "1", &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "from 10 to 60000",
        seafoam_cluster_set(cluster, SEAFOAM_KEY_HEARTBEAT_MILLIS, "5", &error));
  expect_setting(SEAFOAM_KEY_HEARTBEAT_MILLIS, "200");
}

static void each_live_key_has_a_setter(void) {
  WORKS(seafoam_cluster_set_heartbeat_millis(cluster, 100, &error));
  expect_setting(SEAFOAM_KEY_HEARTBEAT_MILLIS, "100");
  WORKS(seafoam_cluster_set_max_broadcast_bytes(cluster, 300, &error));
  expect_setting(SEAFOAM_KEY_MAX_BROADCAST_BYTES, "300");
  WORKS(seafoam_cluster_set_multicast_announce_interval_seconds(cluster, 0, &error));
  expect_setting(SEAFOAM_KEY_MULTICAST_ANNOUNCE_INTERVAL_SECONDS, "0");
  WORKS(seafoam_cluster_set_ping_history_frontload_millis(cluster, 250, &error));
  expect_setting(SEAFOAM_KEY_PING_HISTORY_FRONTLOAD_MILLIS, "250");
  WORKS(seafoam_cluster_set_min_ping_time_millis(cluster, 151, &error));
  expect_setting(SEAFOAM_KEY_MIN_PING_TIME_MILLIS, "151");
  WORKS(seafoam_cluster_set_leader_eligible(cluster, true, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "from 0 to 255",
        seafoam_cluster_set_leader_priority(cluster, 300, &error));
  WORKS(seafoam_cluster_set_log_level(cluster, SEAFOAM_LOG_ERROR, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "value = 8", seafoam_cluster_set_log_level(cluster, 8, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "heartbeat_millis",
        seafoam_cluster_set_heartbeat_millis(cluster, 0, &error));
}

static void statistics_are_read_by_name_and_by_row(void) {
  seafoam_stats* stats = NULL;
  uint64_t members = 0;
  MUST_WORK(seafoam_cluster_stats(cluster, &stats, &error));
  CHECK(worked(seafoam_stats_get(stats, "members", &members, &error), &error) && members == 1);
  FAILS(SEAFOAM_INVALID_CONFIG, "members_alive",
        seafoam_stats_get(stats, "membres", &members, &error));
  CHECK(members == 0);
  size_t rows = seafoam_stats_length(stats), counters = 0;
  for (size_t i = 0; i < rows; i++) {
    uint64_t value = 0;
    counters += seafoam_stats_is_counter(stats, i);
    CHECK(strlen(seafoam_stats_doc(stats, i)) > 5);
    WORKS(seafoam_stats_get(stats, seafoam_stats_name(stats, i), &value, &error));
    CHECK(value == seafoam_stats_value(stats, i));
  }
  CHECK(rows > 40 && counters > 20 && counters < rows);
  CHECK(seafoam_stats_name(stats, rows) == NULL && seafoam_stats_doc(stats, rows) == NULL);
  CHECK(seafoam_stats_value(stats, rows) == 0 && !seafoam_stats_is_counter(stats, SIZE_MAX));
  seafoam_stats_free(stats);
}

static void add_node_and_remove_node_have_optional_results(void) {
  seafoam_node* node = NULL;
  MUST_WORK(seafoam_cluster_add_node(cluster, "127.0.0.1:1", &node, &error));
  CHECK(seafoam_node_status(node) == SEAFOAM_STATUS_UNKNOWN);
  CHECK(is_named(node, "127.0.0.1:1"));
  seafoam_node_free(node);
  WORKS(seafoam_cluster_touch_node(cluster, "solo", &error));
  WORKS(seafoam_cluster_remove_node(cluster, "127.0.0.1:1", &node, &error));
  CHECK(node != NULL);
  seafoam_node_free(node);
  WORKS(seafoam_cluster_add_node(cluster, "127.0.0.1:1", NULL, &error));
  WORKS(seafoam_cluster_remove_node(cluster, "127.0.0.1:1", NULL, &error));
  node = (seafoam_node*)(uintptr_t)1;
  FAILS(SEAFOAM_INVALID_ADDRESS, "not an address",
        seafoam_cluster_add_node(cluster, "not an address", &node, &error));
  CHECK(node == NULL);
}

static void touch_node_and_why_refuse_unknown_nodes(void) {
  seafoam_why* why = (seafoam_why*)(uintptr_t)1;
#define UNKNOWN(call) FAILS(SEAFOAM_UNKNOWN_NODE, "nobody", call)
  UNKNOWN(seafoam_cluster_touch_node(cluster, "nobody", &error));
  UNKNOWN(seafoam_cluster_why(cluster, "nobody", &why, &error));
  CHECK(why == NULL);
}

static void update_node_status_refuses_numbers_out_of_range(void) {
#define REFUSED(status, rank, datacenter, fragment)                                                \
  FAILS(SEAFOAM_INVALID_CONFIG, fragment,                                                          \
        seafoam_cluster_update_node_status(cluster, "x", status, rank, datacenter, &error))
  REFUSED(4, -1, -1, "status = 4 is none of 0, 1, 2, 3, 5");
  REFUSED(257, -1, -1, "status = 257");
  REFUSED(SEAFOAM_STATUS_DEAD, 3, -1, "rank = 3");
  REFUSED(SEAFOAM_STATUS_DEAD, -2, -1, "rank = -2");
  REFUSED(SEAFOAM_STATUS_DEAD, -1, 256, "datacenter = 256");
  REFUSED(SEAFOAM_STATUS_DEAD, SEAFOAM_RANK_LEADER, -1, "own claims");
  REFUSED(SEAFOAM_STATUS_DEAD, -1, 7, "own claims");
}

static void results_are_empty_without_a_leader(void) {
  seafoam_node* leader = (seafoam_node*)(uintptr_t)1;
  seafoam_validity* validity = NULL;
  bool held = true;
  CHECK(worked(seafoam_cluster_leader(cluster, &leader, &error), &error) && leader == NULL);
  CHECK(!seafoam_cluster_is_leader(cluster) && !seafoam_cluster_is_valid(cluster));
  CHECK(worked(seafoam_cluster_lease(cluster, &held, NULL, NULL, NULL, &error), &error) && !held);
  FAILS(SEAFOAM_NOT_LEADER, "lead", seafoam_cluster_resign(cluster, &error));
  FAILS(SEAFOAM_NOT_LEADER, "lead", seafoam_cluster_transfer_leadership(cluster, "x", &error));
  MUST_WORK(seafoam_cluster_validity(cluster, &validity, &error));
  CHECK(seafoam_validity_state(validity) == SEAFOAM_VALIDITY_FALLBACK);
  CHECK(seafoam_validity_basis(validity) == SEAFOAM_BASIS_LISTED);
  CHECK(seafoam_validity_needed(validity) == 0 && seafoam_validity_seen_length(validity) == 0);
  CHECK(seafoam_validity_missing_length(validity) == 0);
  CHECK(seafoam_validity_seen(validity, 0) == NULL &&
        seafoam_validity_missing(validity, 0) == NULL);
  seafoam_validity_free(validity);
}

static void a_plain_cluster_has_no_keys(void) {
  seafoam_keys* keys = NULL;
  char* key = NULL;
  char* id = NULL;
  CHECK(seafoam_generate_key(&key, NULL) == SEAFOAM_OK && strlen(key) == 44);
  CHECK(seafoam_cluster_keyring_list(cluster, &keys, NULL) == SEAFOAM_OK);
  CHECK(seafoam_keys_length(keys) == 0 && seafoam_keys_id(keys, 0) == NULL);
  CHECK(!seafoam_keys_seals(keys, 0));
  seafoam_keys_free(keys);
#define BAD_KEY(call, text) FAILS(SEAFOAM_BAD_KEY, text, call)
  BAD_KEY(seafoam_cluster_keyring_install(cluster, "x", &id, &error), "32 bytes in base64");
  BAD_KEY(seafoam_cluster_keyring_install(cluster, key, &id, &error), "is unencrypted");
  BAD_KEY(seafoam_cluster_keyring_use(cluster, "x", &error), "four hexadecimal digits");
  BAD_KEY(seafoam_cluster_keyring_retire(cluster, "beef", &error), "is unencrypted");
  CHECK(id == NULL);
  seafoam_string_free(key);
}

static void a_tag_is_found_by_its_name(void) {
  const char* const names[] = {"empty", "role", "roles"};
  const char* const values[] = {"", "cache", "2"};
  WORKS(seafoam_cluster_set_tags(cluster, names, values, 3, &error));
  WORKS(seafoam_cluster_set_meta(cluster, "meta", 4, &error));
  seafoam_node* node = local_node(cluster);
  for (size_t i = 0; i < 3; i++) {
    const char* value = seafoam_node_tag(node, names[i]);
    CHECK(value != NULL && strcmp(value, values[i]) == 0);
  }
  CHECK(seafoam_node_tag(node, "rol") == NULL && seafoam_node_tag(node, "") == NULL);
  CHECK(seafoam_node_tag(node, NULL) == NULL && seafoam_node_tag(node, "\xff") == NULL);
  CHECK(seafoam_node_tag(node, "=") == NULL); /* the engine keeps the metadata under this name */
  seafoam_node_free(node);
  WORKS(seafoam_cluster_set_meta(cluster, "", 0, &error));
}

static void tags_metadata_and_messages_check_their_arguments(void) {
  static const char bytes[SEAFOAM_LIMIT_MESSAGE_BYTES + 1];
  const char* const names[] = {"role"};
  const char* const values[] = {"cache"};
  WORKS(seafoam_cluster_set_tags(cluster, names, values, 1, &error));
  WORKS(seafoam_cluster_set_tag(cluster, "zone", "a", &error));
  char* tags = NULL;
  WORKS(seafoam_cluster_get(cluster, "tags", &tags, &error));
  CHECK(strcmp(tags, "role=cache,zone=a") == 0);
  seafoam_string_free(tags);
  WORKS(seafoam_cluster_remove_tag(cluster, "zone", &error));
  static const char meta[SEAFOAM_LIMIT_META_BYTES + 1] = "{\"a\":0}";
  WORKS(seafoam_cluster_set_meta(cluster, meta, 9, &error)); /* with the NUL */
  seafoam_node* node = local_node(cluster);
  size_t length = 0;
  CHECK(memcmp(seafoam_node_meta(node, &length), meta, 9) == 0 && length == 9);
  seafoam_node_free(node);
  CHECK(seafoam_node_meta(NULL, &length) == NULL && length == 0);
  FAILS(SEAFOAM_PAYLOAD_TOO_LARGE, "513",
        seafoam_cluster_set_meta(cluster, meta, sizeof meta, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "role=a,b",
        seafoam_cluster_set_tag(cluster, "role", "a,b", &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "value", seafoam_cluster_set_tag(cluster, "role", NULL, &error));
  WORKS(seafoam_cluster_send(cluster, "solo", "x", 1, &error));
  FAILS(SEAFOAM_PAYLOAD_TOO_LARGE, "65537",
        seafoam_cluster_send(cluster, "solo", bytes, sizeof bytes, &error));
  FAILS(SEAFOAM_UNKNOWN_NODE, "nobody", seafoam_cluster_send(cluster, "nobody", "x", 1, &error));
}

static void the_accessors_of_a_join_check_their_index(void) {
  seafoam_joined* joined = NULL;
  seafoam_node* node = local_node(cluster);
  const char* const addresses[] = {seafoam_node_address(node), "127.0.0.1:1"};
  WORKS(seafoam_cluster_join(cluster, addresses, 2, DEADLINE, &joined, &error));
  CHECK(seafoam_joined_members_length(joined) == 0); // the address of this node is left out
  CHECK(seafoam_joined_members(joined, 0) == NULL);
  CHECK(seafoam_joined_failures_length(joined) == 1);
  CHECK(strcmp(seafoam_joined_failure_address(joined, 0), "127.0.0.1:1") == 0);
  CHECK(seafoam_joined_failure_reason(joined, 0) == SEAFOAM_JOIN_REFUSED);
  CHECK(strstr(seafoam_joined_failure_message(joined, 0), "no node listens") != NULL);
  CHECK(seafoam_joined_failure_address(joined, 1) == NULL);
  CHECK(seafoam_joined_failure_message(joined, 1) == NULL);
  CHECK(seafoam_joined_failure_reason(joined, 1) == -1);
  seafoam_joined_free(joined);
  seafoam_node_free(node);
  const char* const wrong[] = {"no address"};
  FAILS(SEAFOAM_INVALID_ADDRESS, "no address",
        seafoam_cluster_join(cluster, wrong, 1, DEADLINE, &joined, &error));
  CHECK(joined == NULL && seafoam_joined_failures_length(NULL) == 0);
}

static void broadcasts_check_their_pointers_and_lengths(void) {
  static const char bytes[SEAFOAM_LIMIT_BROADCAST_BYTES + 1];
  char* label = (char*)(uintptr_t)1;
  FAILS(SEAFOAM_PAYLOAD_TOO_LARGE, "1025",
        seafoam_cluster_broadcast(cluster, bytes, sizeof bytes, &label, &error));
  CHECK(label == NULL);
  FAILS(SEAFOAM_INVALID_CONFIG, "bytes is NULL with length 1",
        seafoam_cluster_broadcast(cluster, NULL, 1, &label, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "length",
        seafoam_cluster_broadcast(cluster, bytes, SIZE_MAX, &label, &error));
  WORKS(seafoam_cluster_broadcast(cluster, NULL, 0, NULL, &error));
  seafoam_receipt* receipt = (seafoam_receipt*)(uintptr_t)1;
#define RECEIPT_INTO(into, bytes, length)                                                          \
  seafoam_cluster_broadcast_with_receipt(cluster, bytes, length, DEADLINE, into, &error)
#define RECEIPT(bytes, length) RECEIPT_INTO(&receipt, bytes, length)
  FAILS(SEAFOAM_PAYLOAD_TOO_LARGE, "1025", RECEIPT(bytes, sizeof bytes));
  CHECK(receipt == NULL);
  FAILS(SEAFOAM_INVALID_CONFIG, "NULL with length 1", RECEIPT(NULL, 1));
  FAILS(SEAFOAM_INVALID_CONFIG, "receipt is NULL", RECEIPT_INTO(NULL, "x", 1));
  CHECK(worked(RECEIPT("to nobody", 9), &error) && seafoam_receipt_is_complete(receipt));
  CHECK(seafoam_receipt_confirmed_length(receipt) == 0);
  CHECK(seafoam_receipt_missing(receipt, SIZE_MAX) == NULL);
  seafoam_receipt_free(receipt);
  MUST_WORK(seafoam_cluster_broadcast_text(cluster, "\xc3\xa4", &label, &error));
  CHECK(strncmp(label, "127.0.0.1:", 10) == 0);
  seafoam_string_free(label);
}

static void a_port_in_use_is_reported(void) {
  char address[80];
  seafoam_cluster* second = (seafoam_cluster*)(uintptr_t)1;
  seafoam_config* config = test_config("cluster", "second", "");
  const char* port = strrchr(address_of(cluster, address, sizeof address), ':') + 1;
  set_key(config, SEAFOAM_KEY_LISTEN_PORT, port);
  FAILS(SEAFOAM_ADDRESS_IN_USE, address, seafoam_cluster_start(config, &second, &error));
  CHECK(second == NULL);
  seafoam_config_free(config);
}

static atomic_bool goes_on = true;

/* Calls whatever can be called until the cluster is closed under its feet. */
static void* hammer(void* nothing) {
  while (goes_on) {
    seafoam_nodes* nodes = NULL;
    seafoam_stats* stats = NULL;
    seafoam_events* events = NULL;
    seafoam_error* error = NULL;
    seafoam_code code = seafoam_cluster_all_nodes(cluster, &nodes, &error);
    CHECK(code == SEAFOAM_OK || code == SEAFOAM_CLOSED);
    CHECK((code == SEAFOAM_OK) == (nodes != NULL) && (code == SEAFOAM_OK) == (error == NULL));
    seafoam_cluster_stats(cluster, &stats, NULL);
    seafoam_cluster_events(cluster, 0, 0, true, &events, NULL);
    seafoam_cluster_broadcast_text(cluster, "x", NULL, NULL);
    seafoam_events_next(events, 0, (const seafoam_event*[]){NULL}, NULL);
    seafoam_error_free(error);
    seafoam_nodes_free(nodes);
    seafoam_stats_free(stats);
    seafoam_events_free(events);
  }
  return nothing;
}

static void close_is_safe_while_threads_make_calls(void) {
  pthread_t threads[4];
  for (int i = 0; i < 4; i++) {
    REQUIRE(pthread_create(&threads[i], NULL, hammer, NULL) == 0);
  }
  WORKS(seafoam_cluster_leave(cluster, DEADLINE, &error));
  WORKS(seafoam_cluster_close(cluster, &error)); /* the calls end only after it has returned */
  goes_on = false;
  for (int i = 0; i < 4; i++) {
    pthread_join(threads[i], NULL);
  }
}

static void a_closed_handle_fails_and_clears_the_results(void) {
  seafoam_node* node = (seafoam_node*)(uintptr_t)1;
  seafoam_keys* keys = NULL;
  seafoam_nodes* nodes = NULL;
  seafoam_stats* stats = NULL;
  seafoam_events* events = NULL;
  seafoam_validity* validity = NULL;
  seafoam_why* why = NULL;
  seafoam_receipt* receipt = (seafoam_receipt*)(uintptr_t)1;
  char* value = NULL;
  bool held = true;
#define CLOSED(call) FAILS(SEAFOAM_CLOSED, "closed", call)
  CHECK(seafoam_cluster_is_closed(cluster));
  CHECK(!seafoam_cluster_is_leader(cluster) && !seafoam_cluster_is_valid(cluster));
  CLOSED(seafoam_cluster_local_node(cluster, &node, &error));
  CHECK(node == NULL);
  CLOSED(seafoam_cluster_all_nodes(cluster, &nodes, &error));
  CLOSED(seafoam_cluster_healthy_nodes(cluster, &nodes, &error));
  CLOSED(seafoam_cluster_node(cluster, "solo", &node, &error));
  CLOSED(seafoam_cluster_add_node(cluster, "127.0.0.1:1", &node, &error));
  CLOSED(seafoam_cluster_remove_node(cluster, "x", &node, &error));
  CLOSED(seafoam_cluster_touch_node(cluster, "x", &error));
  CLOSED(seafoam_cluster_why(cluster, "x", &why, &error));
  CLOSED(seafoam_cluster_update_node_status(cluster, "x", SEAFOAM_STATUS_DEAD, -1, -1, &error));
  CLOSED(seafoam_cluster_ping_node(cluster, "x", NULL, &error));
  CLOSED(seafoam_cluster_broadcast(cluster, "x", 1, &value, &error));
  CLOSED(seafoam_cluster_broadcast_text(cluster, "x", &value, &error));
  CLOSED(seafoam_cluster_broadcast_with_receipt(cluster, "x", 1, DEADLINE, &receipt, &error));
  CHECK(receipt == NULL);
  CLOSED(seafoam_cluster_send(cluster, "x", "x", 1, &error));
  CLOSED(seafoam_cluster_set_tags(cluster, NULL, NULL, 0, &error));
  CLOSED(seafoam_cluster_set_tag(cluster, "a", "b", &error));
  CLOSED(seafoam_cluster_remove_tag(cluster, "a", &error));
  CLOSED(seafoam_cluster_set_meta(cluster, "a", 1, &error));
  seafoam_joined* joined = (seafoam_joined*)(uintptr_t)1;
  CLOSED(seafoam_cluster_join(cluster, NULL, 0, DEADLINE, &joined, &error));
  CHECK(joined == NULL);
  CLOSED(seafoam_cluster_keyring_list(cluster, &keys, &error));
  CHECK(keys == NULL);
  CLOSED(seafoam_cluster_stats(cluster, &stats, &error));
  CLOSED(seafoam_cluster_validity(cluster, &validity, &error));
  CLOSED(seafoam_cluster_leader(cluster, &node, &error));
  CLOSED(seafoam_cluster_lease(cluster, &held, NULL, NULL, NULL, &error));
  CLOSED(seafoam_cluster_resign(cluster, &error));
  CLOSED(seafoam_cluster_get(cluster, "name", &value, &error));
  CLOSED(seafoam_cluster_set(cluster, "heartbeat_millis", "100", &error));
  CLOSED(seafoam_cluster_set_heartbeat_millis(cluster, 100, &error));
  CLOSED(seafoam_cluster_owner(cluster, "k", 1, NULL, NULL, 0, &node, &error));
  CLOSED(seafoam_cluster_events(cluster, 0, 0, true, &events, &error));
  CLOSED(seafoam_cluster_ready(cluster, 1, false, 0, &error));
  CHECK(events == NULL && stats == NULL && value == NULL && !held);
}

static void a_member_that_has_left_can_be_forgotten(void) {
  struct pair pair = start_pair("forget");
  seafoam_events* events = open_events(pair.a, false);
  seafoam_node* node = NULL;
  FAILS(SEAFOAM_INVALID_CONFIG, "b", seafoam_cluster_forget(pair.a, "b", &node, &error));
  WORKS(seafoam_cluster_leave(pair.b, DEADLINE, &error));
  CHECK(sees(events, "b", SEAFOAM_STATUS_LEFT));
  WORKS(seafoam_cluster_forget(pair.a, "b", &node, &error));
  CHECK(seafoam_node_status(node) == SEAFOAM_STATUS_LEFT);
  seafoam_node_free(node);
  FAILS(SEAFOAM_UNKNOWN_NODE, "b", seafoam_cluster_forget(pair.a, "b", NULL, &error));
  seafoam_events_free(events);
  free_pair(pair);
}

int main(void) {
  cluster = start_node("cluster", "solo", "");
  RUN(local_node_is_as_configured);
  RUN(lists_hold_the_local_node);
  RUN(owner_and_owners_check_their_arguments);
  RUN(settings_are_read_and_changed);
  RUN(each_live_key_has_a_setter);
  RUN(statistics_are_read_by_name_and_by_row);
  RUN(add_node_and_remove_node_have_optional_results);
  RUN(touch_node_and_why_refuse_unknown_nodes);
  RUN(update_node_status_refuses_numbers_out_of_range);
  RUN(results_are_empty_without_a_leader);
  RUN(a_plain_cluster_has_no_keys);
  RUN(a_tag_is_found_by_its_name);
  RUN(tags_metadata_and_messages_check_their_arguments);
  RUN(the_accessors_of_a_join_check_their_index);
  RUN(broadcasts_check_their_pointers_and_lengths);
  RUN(a_port_in_use_is_reported);
  RUN(close_is_safe_while_threads_make_calls);
  RUN(a_closed_handle_fails_and_clears_the_results);
  seafoam_cluster_free(cluster);
  RUN(a_member_that_has_left_can_be_forgotten);
  return REPORT();
}
