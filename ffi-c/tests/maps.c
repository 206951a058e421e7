/* Shared maps: NULL, asynchronous calls, and the life of handles. The scenarios have the rest. */
#include "nodes.h"

static seafoam_map* open_map(const seafoam_cluster* cluster) {
  seafoam_map* map = NULL;
  WORKS(seafoam_cluster_map(cluster, "m", 0, false, true, 0, DEADLINE, &map, &error));
  WORKS(seafoam_map_ready(map, DEADLINE, &error));
  return map;
}

static void results_outlive_the_map_and_the_map_its_cluster(void) {
  seafoam_cluster* cluster = start_node("map-life", "a", "");
  seafoam_map* map = open_map(cluster);
  seafoam_entries* entries = NULL;
  seafoam_entry* entry = NULL;
  seafoam_maps* maps = NULL;
  CHECK(seafoam_map_set(map, "k", NULL, 0, 0, SEAFOAM_ANY_VERSION, NULL, NULL) == SEAFOAM_OK);
  CHECK(seafoam_map_entries(map, "", &entries, NULL) == SEAFOAM_OK);
  CHECK(seafoam_map_delete(map, "k", SEAFOAM_ANY_VERSION, NULL, NULL) == SEAFOAM_OK);
  CHECK(seafoam_map_add(map, "k", 1, 0, NULL, NULL, NULL, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_map_set(map, "k", NULL, 1, 0, 0, NULL, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_map_get(map, "k", &entry, NULL) == SEAFOAM_OK && entry == NULL);
  CHECK(seafoam_map_get(map, "\xff", &entry, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_map_get(NULL, "k", &entry, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_cluster_maps(cluster, &maps, NULL) == SEAFOAM_OK);
  seafoam_cluster_free(cluster);
  CHECK(seafoam_map_peek(map, "k", &entry, NULL) == SEAFOAM_CLOSED);
  seafoam_map_free(map);
  REQUIRE(seafoam_entries_length(entries) == 1 && seafoam_maps_copies_length(maps, 0) == 1);
  CHECK(strcmp(seafoam_entry_key(seafoam_entries_get(entries, 0)), "k") == 0);
  CHECK(seafoam_entry_key(seafoam_entries_get(entries, 1)) == NULL);
  CHECK(strcmp(seafoam_maps_copy(maps, 0, 0), "a") == 0 && seafoam_maps_name(maps, 1) == NULL);
  seafoam_entries_free(entries);
  seafoam_maps_free(maps);
}

static void a_watch_continues_after_a_timeout(void) {
  seafoam_cluster* cluster = start_node("map-watch", "a", "");
  seafoam_map* map = open_map(cluster);
  seafoam_changes *first = NULL, *second = NULL;
  seafoam_call *watching = NULL, *adding = NULL;
  size_t length = 0;
  int64_t sum = 0;
  CHECK(seafoam_map_changes(map, "", "?", 1, DEADLINE, &first, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_map_changes(map, "", NULL, 0, DEADLINE, &first, NULL) == SEAFOAM_OK);
  CHECK(seafoam_changes_kind(first, 0) == SEAFOAM_MAP_SYNCED &&
        seafoam_changes_kind(first, 1) == -1);
  const uint8_t* cursor = seafoam_changes_cursor(first, &length);
  CHECK(seafoam_map_changes(map, "", cursor, length, 1, &second, NULL) == SEAFOAM_TIMEOUT);
  CHECK(seafoam_map_changes_async(map, "", cursor, length, &watching, NULL) == SEAFOAM_OK);
  CHECK(seafoam_map_add_async(map, "k", INT64_MIN, 0, &adding, NULL) == SEAFOAM_OK);
  seafoam_changes_free(first);
  seafoam_map_free(map);
  CHECK(seafoam_call_finish_counter(adding, &sum, NULL, NULL, NULL) == SEAFOAM_OK);
  REQUIRE(seafoam_call_poll(watching, DEADLINE));
  CHECK(seafoam_call_finish_changes(watching, &second, NULL) == SEAFOAM_OK);
  CHECK(sum == INT64_MIN && seafoam_changes_kind(second, 0) == SEAFOAM_MAP_SET);
  seafoam_changes_free(second);
  seafoam_call_free(watching);
  seafoam_call_free(adding);
  seafoam_cluster_free(cluster);
}

int main(void) {
  RUN(results_outlive_the_map_and_the_map_its_cluster);
  RUN(a_watch_continues_after_a_timeout);
  return REPORT();
}
