/* The role `caller`. */
#include "agent.h"

#include <stdio.h>
#include <string.h>

static int report(const seafoam_error* error) {
  if (error == NULL) {
    puts("end ok");
  } else {
    printf("end %s %d\n", seafoam_code_name(seafoam_error_code(error)),
           seafoam_error_is_member_gone(error));
  }
  return 0;
}

int run_caller(const char* name, const char* call, const char* payload) {
  seafoam_group* group = NULL;
  seafoam_events *events = NULL, *responses = NULL;
  seafoam_error* error = NULL;
  start_node();
  must(seafoam_cluster_group(cluster, name, false, &group, &events, NULL));
  must(seafoam_group_ready(group, 2, -1, NULL));
  if (is(call, "request")) {
    seafoam_event* response = NULL;
    seafoam_group_request(group, "callee", payload, strlen(payload), -1, &response, &error);
    return report(error);
  }
  must(is(call, "stream")
           ? seafoam_group_stream(group, "callee", payload, strlen(payload), -1, &responses, NULL)
           : seafoam_group_ask(group, payload, strlen(payload), -1, &responses, NULL));
  for (const seafoam_event* event = NULL;;) {
    must(seafoam_events_next(responses, -1, &event, NULL));
    if (seafoam_event_error(event) != NULL || seafoam_event_kind(event) == SEAFOAM_EVENT_CLOSED) {
      return report(seafoam_event_error(event));
    }
    if (is(call, "stream")) {
      puts("part");
    }
  }
}
