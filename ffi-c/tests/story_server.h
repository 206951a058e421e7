/* The handler of the step `serve` (testing/scenarios/README.md), on a thread of its own. */
#ifndef SEAFOAM_STORY_SERVER_H
#define SEAFOAM_STORY_SERVER_H

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "scenarios_table.h"

enum script { WAIT, HOLD, DRIP, BREAK, FLOOD, REJECT, TIME, ECHO };

struct server {
  const seafoam_group* group; /* NULL unless it serves */
  pthread_t thread;
  atomic_bool is_released;
  _Atomic(const char*) states[ECHO + 1];
};

static enum script script_of(const void* payload, size_t length) {
  static const char* const words[] = {"wait", "hold", "drip", "break", "flood", "reject", "time"};
  enum script script = WAIT;
  while (script < ECHO &&
         (strlen(words[script]) != length || memcmp(words[script], payload, length) != 0)) {
    script++;
  }
  return script;
}

static void await_release(struct server* server) {
  while (!server->is_released) {
    poll(NULL, 0, 2);
  }
}

static bool send_text(seafoam_outcome* outcome, const char* text) {
  return seafoam_outcome_send_part(outcome, text, strlen(text), NULL) == SEAFOAM_OK;
}

/* Returns false if the request was cancelled. */
static bool follow(struct server* server, enum script script, seafoam_outcome* outcome) {
  static const char large[16384];
  switch (script) {
  case WAIT:
    return !seafoam_outcome_wait_cancelled(outcome, DEADLINE_MILLIS);
  case HOLD:
    await_release(server);
    seafoam_outcome_respond(outcome, "held", 4);
    return true;
  case DRIP:
    send_text(outcome, "1");
    await_release(server);
    seafoam_outcome_respond(outcome, "3", 1);
    return send_text(outcome, "");
  case BREAK:
    seafoam_outcome_fail(outcome, "broken");
    return send_text(outcome, "1");
  case FLOOD:
    for (int i = 0; i < 4096; i++) {
      if (seafoam_outcome_send_part(outcome, large, sizeof large, NULL) != SEAFOAM_OK) {
        return !seafoam_outcome_wait_cancelled(outcome, 0);
      }
    }
    seafoam_outcome_respond(outcome, "", 0);
    return true;
  case REJECT:
    seafoam_outcome_reject(outcome, -404, "no such order");
    return true;
  case TIME: {
    const double millis = seafoam_outcome_remaining_millis(outcome);
    const char* response = millis > 3e6 && millis <= 3.6e6 ? "hour" : "other";
    seafoam_outcome_respond(outcome, response, strlen(response));
    return true;
  }
  default:
    return true;
  }
}

static void handle_request(void* data, const seafoam_event* event, seafoam_outcome* outcome) {
  if (seafoam_event_kind(event) != SEAFOAM_EVENT_REQUEST) {
    return;
  }
  const char* headers[8];
  size_t count = 0;
  for (; count < 4 && count < seafoam_event_headers_length(event); count++) {
    headers[2 * count] = seafoam_event_header_name(event, count);
    headers[2 * count + 1] = seafoam_event_header_value(event, count);
  }
  seafoam_outcome_set_headers(outcome, headers, count, NULL);
  struct server* server = data;
  size_t length = 0;
  const uint8_t* payload = seafoam_event_bytes(event, &length);
  const enum script script = script_of(payload, length);
  server->states[script] = "begun";
  seafoam_outcome_respond(outcome, payload, length);
  server->states[script] = follow(server, script, outcome) ? "ended" : "stopped";
}

static void* serve_requests(void* data) {
  struct server* server = data;
  if (seafoam_group_serve(server->group, handle_request, server, false, NULL) != SEAFOAM_OK) {
    abort();
  }
  return NULL;
}

static void start_server(struct server* server, const seafoam_group* group) {
  server->group = group;
  if (pthread_create(&server->thread, NULL, serve_requests, server) != 0) {
    abort();
  }
}

/* Waits for the end of `serve`, after its cluster was closed. */
static void stop_server(struct server* server) {
  if (server->group != NULL) {
    server->is_released = true;
    pthread_join(server->thread, NULL);
  }
}

/* Returns whether the handler reaches the state of the step in time. */
static bool reaches_state(struct server* server, const struct step* step) {
  const enum script script = script_of(step->payload, step->payload_length);
  for (uint64_t end = seafoam_now_millis() + DEADLINE_MILLIS; seafoam_now_millis() < end;) {
    const char* state = server->states[script];
    if (strcmp(state == NULL ? "none" : state, step->value) == 0) {
      return true;
    }
    poll(NULL, 0, 2);
  }
  return false;
}

#endif
