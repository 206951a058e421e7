/* Lines of text: what a stream told, and how scenarios compare it (testing/scenarios/README.md). */
#ifndef SEAFOAM_LINES_H
#define SEAFOAM_LINES_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "seafoam.h"

struct lines {
  char** all;
  size_t count;
};

/* Takes a text on the heap. */
static inline void add_line(struct lines* lines, char* line) {
  char** grown = line == NULL ? NULL : realloc(lines->all, (lines->count + 1) * sizeof *grown);
  if (grown == NULL) {
    abort(); /* no memory */
  }
  lines->all = grown;
  lines->all[lines->count++] = line;
}

static inline void free_lines(struct lines* lines) {
  for (size_t i = 0; i < lines->count; i++) {
    free(lines->all[i]);
  }
  free(lines->all);
  *lines = (struct lines){NULL, 0};
}

static inline bool begins_with(const char* text, const char* start) {
  return strncmp(text, start, strlen(start)) == 0;
}

enum { LONGEST = 1024 }; /* bytes of a payload that are written in full */

/* Returns a text on the heap: `before`, a blank, the payload and `after`. */
static inline char* around_payload(const char* before, const uint8_t* bytes, size_t length,
                                   const char* after) {
  char digits[2 * LONGEST + 1] = "-", *line = NULL;
  if (length > LONGEST) {
    snprintf(digits, sizeof digits, "%zu bytes", length);
  } else {
    for (size_t i = 0; i < length; i++) {
      snprintf(digits + 2 * i, 3, "%02x", bytes[i]);
    }
  }
  return asprintf(&line, "%s %s%s", before, digits, after) < 0 ? NULL : line;
}

static inline char* payload_line(const char* kind, const seafoam_node* node,
                                 const seafoam_event* event) {
  size_t length = 0;
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  const char* subject = seafoam_event_subject(event);
  char words[1024];
  snprintf(words, sizeof words, "%s %s%s%s", kind, node == NULL ? "-" : seafoam_node_name(node),
           subject == NULL ? "" : " ", subject == NULL ? "" : subject);
  return around_payload(words, bytes, length, "");
}

static inline char* presence_line(const seafoam_event* event) {
  size_t length = 0;
  const uint8_t* value = seafoam_event_value(event, &length);
  char words[1024];
  snprintf(words, sizeof words, "presence %s %s %s", seafoam_event_key(event),
           seafoam_event_subject(event), seafoam_node_name(seafoam_event_node(event)));
  return around_payload(words, value, length, seafoam_event_joined(event) ? " joined" : " gone");
}

static inline char* entry_line(const seafoam_presence* list, size_t index) {
  size_t length = 0;
  const uint8_t* value = seafoam_presence_value(list, index, &length);
  char words[1024];
  snprintf(words, sizeof words, "%s %s %s", seafoam_presence_key(list, index),
           seafoam_presence_subject(list, index),
           seafoam_node_name(seafoam_presence_node(list, index)));
  return around_payload(words, value, length, "");
}

static inline void tags_line(char* line, size_t size, const seafoam_node* node) {
  size_t used = (size_t)snprintf(line, size, "node %s ", seafoam_node_name(node));
  size_t count = seafoam_node_tags_length(node);
  for (size_t i = 0; i < count && used < size; i++) {
    used += (size_t)snprintf(line + used, size - used, "%s%s=%s", i == 0 ? "" : ",",
                             seafoam_node_tag_name(node, i), seafoam_node_tag_value(node, i));
  }
  if (count == 0) {
    snprintf(line + used, size - used, "-");
  }
}

static inline void validity_line(char* line, size_t size, const seafoam_validity* validity) {
  seafoam_state state = seafoam_validity_state(validity);
  size_t used = (size_t)snprintf(line, size, "validity %s %s %u",
                                 seafoam_validity_basis_name(seafoam_validity_basis(validity)),
                                 seafoam_validity_state_name(state),
                                 (unsigned)seafoam_validity_needed(validity));
  if (state != SEAFOAM_VALIDITY_INVALID) {
    return;
  }
  for (size_t i = 0; i < seafoam_validity_seen_length(validity) && used < size; i++) {
    used += (size_t)snprintf(line + used, size - used, "%s%s", i == 0 ? " " : ",",
                             seafoam_validity_seen(validity, i));
  }
  for (size_t i = 0; i < seafoam_validity_missing_length(validity) && used < size; i++) {
    used += (size_t)snprintf(line + used, size - used, "%s%s", i == 0 ? " " : ",",
                             seafoam_validity_missing(validity, i));
  }
}

/* The event as a line on the heap; NULL for kinds that scenarios leave out. */
static inline char* line_of(const seafoam_event* event) {
  char line[1024];
  const seafoam_node* node = seafoam_event_node(event);
  const seafoam_error* error = seafoam_event_error(event);
  switch (seafoam_event_kind(event)) {
  case SEAFOAM_EVENT_STATUS:
    snprintf(line, sizeof line, "status %s %s>%s", seafoam_node_name(node),
             seafoam_status_name(seafoam_event_previous(event)),
             seafoam_status_name(seafoam_event_status(event)));
    break;
  case SEAFOAM_EVENT_BROADCAST:
    return payload_line("broadcast", seafoam_event_origin(event), event);
  case SEAFOAM_EVENT_MESSAGE:
    return payload_line("message", seafoam_event_sender(event), event);
  case SEAFOAM_EVENT_REQUEST:
    return payload_line("request", seafoam_event_sender(event), event);
  case SEAFOAM_EVENT_SUBJECT_MESSAGE:
    return payload_line("subject_message", seafoam_event_sender(event), event);
  case SEAFOAM_EVENT_SUBJECT_REQUEST:
    return payload_line("subject_request", seafoam_event_sender(event), event);
  case SEAFOAM_EVENT_PRESENCE:
    return presence_line(event);
  case SEAFOAM_EVENT_STATE:
    return payload_line("state", node, event);
  case SEAFOAM_EVENT_ANSWER:
    if (error == NULL) {
      return payload_line("answer", node, event);
    }
    snprintf(line, sizeof line, "answer %s %s", seafoam_node_name(node),
             seafoam_code_name(seafoam_error_code(error)));
    break;
  case SEAFOAM_EVENT_MEMBER:
    snprintf(line, sizeof line, "member %s %s", seafoam_node_name(node),
             seafoam_event_joined(event) ? "joined" : "gone");
    break;
  case SEAFOAM_EVENT_NODE:
    tags_line(line, sizeof line, node);
    break;
  case SEAFOAM_EVENT_CONFLICT:
    snprintf(line, sizeof line, "conflict %s", seafoam_node_name(node));
    break;
  case SEAFOAM_EVENT_DATACENTER:
    snprintf(line, sizeof line, "datacenter %d %s", seafoam_event_number(event),
             seafoam_event_lost(event) ? "lost" : "back");
    break;
  case SEAFOAM_EVENT_VALIDITY:
    validity_line(line, sizeof line, seafoam_event_validity(event));
    break;
  case SEAFOAM_EVENT_LEADER:
    node = seafoam_event_leader(event);
    snprintf(line, sizeof line, "leader %s", node == NULL ? "-" : seafoam_node_name(node));
    break;
  case SEAFOAM_EVENT_LAGGED:
    snprintf(line, sizeof line, "lagged %llu", (unsigned long long)seafoam_event_missed(event));
    break;
  case SEAFOAM_EVENT_CLOSED:
    snprintf(line, sizeof line, "closed%s%s", error == NULL ? "" : " ",
             error == NULL ? "" : seafoam_code_name(seafoam_error_code(error)));
    break;
  default:
    return NULL;
  }
  return strdup(line);
}

/* Appends the end of a line: the headers, or the sender in `lagged`. */
static inline void add_ending(char* line, size_t size, const seafoam_event* event) {
  const seafoam_node* sender = seafoam_event_sender(event);
  if (seafoam_event_kind(event) == SEAFOAM_EVENT_LAGGED && sender != NULL) {
    snprintf(line + strlen(line), size - strlen(line), " %s", seafoam_node_name(sender));
  }
  for (size_t i = 0; seafoam_event_header_name(event, i) != NULL; i++) {
    const char* name = seafoam_event_header_name(event, i);
    snprintf(line + strlen(line), size - strlen(line), "%c%s=%s", i == 0 ? ' ' : ',', name,
             seafoam_event_header(event, name));
  }
}

/* Adds the line of an event, or one for each key of work. */
static inline void add_event(struct lines* lines, const seafoam_event* event) {
  char line[1100];
  for (size_t i = 0; i < seafoam_event_added_length(event); i++) {
    snprintf(line, sizeof line, "work %s added", seafoam_event_added(event, i));
    add_line(lines, strdup(line));
  }
  for (size_t i = 0; i < seafoam_event_removed_length(event); i++) {
    snprintf(line, sizeof line, "work %s removed", seafoam_event_removed(event, i));
    add_line(lines, strdup(line));
  }
  char* other = line_of(event);
  if (other != NULL) {
    const size_t size = strlen(other) + 256;
    char* whole = realloc(other, size);
    if (whole == NULL) {
      abort();
    }
    add_ending(whole, size, event);
    add_line(lines, whole);
  }
}

/* Whom a line is about: `lagged` sorts before all names, `closed` behind them. */
static inline const char* subject_of(const char* line, char* into, size_t size) {
  const char* space = strchr(line, ' ');
  if (begins_with(line, "lagged") || begins_with(line, "closed") || space == NULL) {
    snprintf(into, size, "%s", begins_with(line, "lagged") ? "!" : "~");
  } else {
    snprintf(into, size, "%.*s", (int)strcspn(space + 1, " "), space + 1);
  }
  return into;
}

struct change {
  char name[80], previous[16], now[16];
};

static inline bool parse_status(const char* line, struct change* change) {
  return sscanf(line, "status %79s %15[^>]>%15s", change->name, change->previous, change->now) == 3;
}

/* What a node was before it was suspected, from the lines in front of `end`; `change` is the step
 * that ends the suspicion. Where it began unseen, what the step itself says. */
static inline void before_suspicion(const struct lines* lines, size_t end, struct change* change) {
  while (strcmp(change->previous, "suspected") == 0 && end-- > 0) {
    struct change earlier;
    if (parse_status(lines->all[end], &earlier) && strcmp(earlier.name, change->name) == 0) {
      if (strcmp(earlier.now, "suspected") != 0) {
        return;
      }
      snprintf(change->previous, sizeof change->previous, "%s", earlier.previous);
    }
  }
}

/* Puts the lines of one subject together, in the order of subjects; those of one stay in order. */
static inline void sort_lines(struct lines* lines) {
  char left[96], right[96];
  for (size_t i = 1; i < lines->count; i++) {
    char* line = lines->all[i];
    size_t at = i;
    for (; at > 0 && strcmp(subject_of(lines->all[at - 1], left, sizeof left),
                            subject_of(line, right, sizeof right)) > 0;
         at--) {
      lines->all[at] = lines->all[at - 1];
    }
    lines->all[at] = line;
  }
}

static inline struct lines normalised(const struct lines* lines) {
  struct lines kept = {NULL, 0};
  for (size_t i = 0; i < lines->count; i++) {
    struct change change;
    char line[160];
    if (begins_with(lines->all[i], "validity ") || begins_with(lines->all[i], "leader ")) {
      continue;
    }
    if (!parse_status(lines->all[i], &change)) {
      add_line(&kept, strdup(lines->all[i]));
      continue;
    }
    before_suspicion(lines, i, &change);
    if (strcmp(change.now, "suspected") != 0 && strcmp(change.now, change.previous) != 0) {
      snprintf(line, sizeof line, "status %s %s>%s", change.name, change.previous, change.now);
      add_line(&kept, strdup(line));
    }
  }
  sort_lines(&kept);
  return kept;
}

static inline struct lines lines_of(const char* const* texts) {
  struct lines lines = {NULL, 0};
  for (; texts != NULL && *texts != NULL; texts++) {
    add_line(&lines, strdup(*texts));
  }
  return lines;
}

static inline bool same_lines(const struct lines* left, const struct lines* right) {
  bool same = left->count == right->count;
  for (size_t i = 0; same && i < left->count; i++) {
    same = strcmp(left->all[i], right->all[i]) == 0;
  }
  return same;
}

/* All lines in one text, for reports. */
static inline const char* joined(const struct lines* lines, char* into, size_t size) {
  size_t used = 0;
  into[0] = '\0';
  for (size_t i = 0; i < lines->count && used < size; i++) {
    used += (size_t)snprintf(into + used, size - used, "%s%s", i == 0 ? "" : ", ", lines->all[i]);
  }
  return into;
}

#endif
