/* Tries the C library: `meet one` and `meet two` at the same time.
 *
 * They find each other and exchange a broadcast. Then `two` kills itself, and `one` notices. */
#include <stdio.h>
#include <string.h>
#ifdef _WIN32
#include <windows.h>
#else
#include <signal.h>
#endif

#include <seafoam.h>

static void die(void) {
#ifdef _WIN32
  TerminateProcess(GetCurrentProcess(), 9);
#else
  raise(SIGKILL);
#endif
}

int main(int count, char** words) {
  const bool first = count < 2 || strcmp(words[1], "one") == 0;
  seafoam_cluster* cluster = NULL;
  seafoam_events* events = NULL;
  seafoam_error* error = NULL;
  const seafoam_event* event = NULL;
  uint64_t heard = 0;
  seafoam_config* config = seafoam_config_new();

  seafoam_config_set(config, SEAFOAM_KEY_NAME, first ? "one" : "two", NULL);
  seafoam_config_set(config, SEAFOAM_KEY_LISTEN_PORT, first ? "9101" : "9102", NULL);
  seafoam_config_set(config, SEAFOAM_KEY_MULTICAST_ENABLED, "false", NULL);
  if (!first)
    seafoam_config_set(config, SEAFOAM_KEY_INITIAL_HOSTS, "127.0.0.1:9101", NULL);
  if (seafoam_cluster_start(config, &cluster, &error) != SEAFOAM_OK ||
      seafoam_cluster_events(cluster, 0, 0, false, &events, &error) != SEAFOAM_OK ||
      (!first && seafoam_cluster_ready(cluster, 2, false, 60000, &error) != SEAFOAM_OK)) {
    fprintf(stderr, "%s\n", seafoam_error_message(error));
    return 1;
  }
  if (!first)
    seafoam_cluster_broadcast_text(cluster, "hello", NULL, NULL);

  while (seafoam_events_next(events, 60000, &event, NULL) == SEAFOAM_OK) {
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_BROADCAST) {
      size_t length = 0;
      const void* bytes = seafoam_event_bytes(event, &length);
      printf("%s heard %.*s from %s\n", first ? "one" : "two", (int)length, (const char*)bytes,
             seafoam_node_name(seafoam_event_origin(event)));
      fflush(stdout);
      if (!first)
        die();
      heard = seafoam_now_millis();
      seafoam_cluster_broadcast_text(cluster, "goodbye", NULL, NULL);
    } else if (seafoam_event_kind(event) == SEAFOAM_EVENT_STATUS &&
               seafoam_event_status(event) == SEAFOAM_STATUS_DEAD) {
      printf("noticed the kill after %.1f s\n", (double)(seafoam_now_millis() - heard) / 1000);
      seafoam_events_free(events);
      seafoam_cluster_free(cluster);
      seafoam_config_free(config);
      return 0;
    }
  }
  fprintf(stderr, "no event for a minute\n");
  return 1;
}
