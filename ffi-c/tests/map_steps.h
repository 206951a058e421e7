/* The steps of the scenarios that use a map. Each call writes its result as lines. */
#ifndef SEAFOAM_MAP_STEPS_H
#define SEAFOAM_MAP_STEPS_H

#include <inttypes.h>

#include "lines.h"
#include "scenario.h"

struct map {
  const char* name;
  seafoam_map* handle;
  seafoam_changes* changes; /* the last ones of its watch */
  size_t taken;
};

struct map_result {
  struct lines lines;
  uint64_t version; /* or 0 */
};

static inline uint64_t hours_of(uint64_t millis) {
  return (millis + 3599999) / 3600000;
}

static inline void add_entry(struct map_result* result, const seafoam_entry* entry) {
  char hours[32];
  size_t length = 0;
  const uint8_t* value = seafoam_entry_value(entry, &length);
  snprintf(hours, sizeof hours, " %" PRIu64, hours_of(seafoam_entry_ttl_millis(entry)));
  add_line(&result->lines, around_payload(seafoam_entry_key(entry), value, length, hours));
  result->version = seafoam_entry_version(entry);
}

static inline seafoam_code read_map(const seafoam_map* map, const struct step* step,
                                    uint64_t if_version, struct map_result* result,
                                    seafoam_error** error) {
  seafoam_entry* entry = NULL;
  seafoam_entries* entries = NULL;
  seafoam_code code =
      step->action == DO_MAP_GET    ? seafoam_map_get(map, step->text, &entry, error)
      : step->action == DO_MAP_PEEK ? seafoam_map_peek(map, step->text, &entry, error)
      : step->action == DO_MAP_SCAN ? seafoam_map_scan(map, step->text, &entries, error)
      : step->action == DO_MAP_ENTRIES
          ? seafoam_map_entries(map, step->text, &entries, error)
          : seafoam_map_delete(map, step->text, if_version, &entry, error);
  if (entry != NULL) {
    add_entry(result, entry);
  }
  for (size_t i = 0; i < seafoam_entries_length(entries); i++) {
    add_entry(result, seafoam_entries_get(entries, i));
  }
  seafoam_entry_free(entry);
  seafoam_entries_free(entries);
  return code;
}

static inline seafoam_code write_map(const seafoam_map* map, const struct step* step,
                                     uint64_t if_version, struct map_result* result,
                                     seafoam_error** error) {
  char line[64] = "written";
  seafoam_code code;
  if (step->action == DO_MAP_SET) {
    code = seafoam_map_set(map, step->text, step->payload, step->payload_length, step->ttl_millis,
                           if_version, &result->version, error);
  } else if (step->action == DO_MAP_TOUCH) {
    code = seafoam_map_touch(map, step->text, step->ttl_millis, &result->version, error);
  } else {
    int64_t sum = 0;
    uint64_t remaining = 0;
    code = seafoam_map_add(map, step->text, step->number, step->ttl_millis, &sum, &result->version,
                           &remaining, error);
    snprintf(line, sizeof line, "%" PRId64 " %" PRIu64, sum, hours_of(remaining));
  }
  if (result->version != 0) {
    add_line(&result->lines, strdup(line));
  }
  return code;
}

static inline seafoam_code next_change(struct map* map, const char* prefix, int64_t timeout_millis,
                                       struct lines* lines, seafoam_error** error) {
  size_t length = 0;
  if (map->taken == seafoam_changes_length(map->changes)) {
    const uint8_t* cursor = seafoam_changes_cursor(map->changes, &length);
    seafoam_changes* later = NULL;
    seafoam_code code =
        seafoam_map_changes(map->handle, prefix, cursor, length, timeout_millis, &later, error);
    if (code != SEAFOAM_OK) {
      return code;
    }
    seafoam_changes_free(map->changes);
    map->changes = later;
    map->taken = 0;
  }
  const char* kind = seafoam_map_event_kind_name(seafoam_changes_kind(map->changes, map->taken));
  const seafoam_entry* entry = seafoam_changes_entry(map->changes, map->taken++);
  if (entry == NULL) {
    add_line(lines, strdup(kind));
  } else {
    char before[96];
    const uint8_t* value = seafoam_entry_value(entry, &length);
    snprintf(before, sizeof before, "%s %s", kind, seafoam_entry_key(entry));
    add_line(lines, around_payload(before, value, length, ""));
  }
  return SEAFOAM_OK;
}

static inline seafoam_code list_maps(const seafoam_cluster* cluster, struct lines* lines,
                                     seafoam_error** error) {
  seafoam_maps* maps = NULL;
  seafoam_code code = seafoam_cluster_maps(cluster, &maps, error);
  free_lines(lines);
  for (size_t i = 0; i < seafoam_maps_length(maps); i++) {
    char line[256];
    snprintf(line, sizeof line, "%s %" PRIu64 " %" PRIu64 " %" PRIu64 " %zu %s %" PRIu64 " %s",
             seafoam_maps_name(maps, i), seafoam_maps_entries(maps, i), seafoam_maps_bytes(maps, i),
             seafoam_maps_max_bytes(maps, i), seafoam_maps_copies_length(maps, i),
             seafoam_maps_has_copy(maps, i) ? "true" : "false", seafoam_maps_resets(maps, i),
             seafoam_maps_problem(maps, i) != NULL ? "true" : "false");
    add_line(lines, strdup(line));
  }
  seafoam_maps_free(maps);
  return code;
}

#endif
