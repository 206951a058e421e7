/* Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals. */
#include <stdio.h>

#include <seafoam.h>

/* Prints events until a broadcast arrives. */
static seafoam_code print_events(seafoam_events* events, seafoam_error** error) {
  const seafoam_event* event = NULL;
  seafoam_code code;
  while ((code = seafoam_events_next(events, -1, &event, error)) == SEAFOAM_OK) {
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_STATUS) {
      printf("%s is %s\n", seafoam_node_name(seafoam_event_node(event)),
             seafoam_status_name(seafoam_event_status(event)));
    } else if (seafoam_event_kind(event) == SEAFOAM_EVENT_BROADCAST) {
      size_t length = 0;
      const char* text = (const char*)seafoam_event_bytes(event, &length);
      printf("%s says %.*s\n", seafoam_node_name(seafoam_event_origin(event)), (int)length, text);
      break;
    }
  }
  return code;
}

int main(void) {
  seafoam_cluster* cluster = NULL;
  seafoam_events* events = NULL;
  seafoam_error* error = NULL;
  puts("waiting for another member");
  /* Each call returns SEAFOAM_OK, which is 0, or an error code. */
  bool failed = seafoam_cluster_start(NULL, &cluster, &error) || /* configured by SEAFOAM_... */
                seafoam_cluster_events(cluster, 0, 0, false, &events, &error) ||
                seafoam_cluster_ready(cluster, 2, false, 60000, &error) ||
                seafoam_cluster_broadcast_text(cluster, "hello", NULL, &error) ||
                print_events(events, &error) ||
                seafoam_cluster_leave(cluster, 5000, &error); /* the others see LEFT, not a crash */
  if (failed) {
    fprintf(stderr, "%s\n", seafoam_error_message(error));
  }
  seafoam_error_free(error);
  seafoam_events_free(events);
  seafoam_cluster_free(cluster);
  return failed;
}
