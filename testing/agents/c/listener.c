/* The role `listener`. */
#include <stdio.h>
#include <string.h>

#include "agent.h"

#define BIT(kind) SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_##kind)

static const char* way;

static bool is_one_of(const char* ways) {
  return strstr(ways, way) != NULL;
}

static const char* state_of(const seafoam_node* node) {
  const char* state = seafoam_node_tag(node, "state");
  return state == NULL ? "-" : state;
}

static void block_if_asked(const char* word) {
  if (is(word, "block")) {
    puts("blocked");
    (void)getchar();
  }
}

static void report(void) {
  seafoam_nodes* nodes = NULL;
  must(seafoam_cluster_healthy_nodes(cluster, &nodes, NULL));
  flockfile(stdout);
  printf("healthy");
  for (size_t index = 0; index < seafoam_nodes_length(nodes); index++) {
    const seafoam_node* node = seafoam_nodes_get(nodes, index);
    printf(" %s=%s", seafoam_node_name(node), state_of(node));
  }
  printf("\n");
  funlockfile(stdout);
  seafoam_nodes_free(nodes);
}

static void on_broadcast(void*, const seafoam_node*, const uint8_t* bytes, size_t length) {
  char text[64];
  snprintf(text, sizeof text, "%.*s", (int)length, (const char*)bytes);
  block_if_asked(text);
  printf("broadcast %s\n", text);
  if (is(text, "report")) {
    report();
  }
}

static void on_event(void* unused, const seafoam_event* event) {
  const seafoam_node* node = seafoam_event_node(event);
  if (seafoam_event_kind(event) == SEAFOAM_EVENT_STATUS) {
    const seafoam_status status = seafoam_event_status(event);
    const bool is_in = status == SEAFOAM_STATUS_ALIVE || status == SEAFOAM_STATUS_SUSPECTED;
    printf("%s %s %s\n", is_in ? "in" : "out", seafoam_node_name(node), state_of(node));
  } else if (seafoam_event_kind(event) == SEAFOAM_EVENT_NODE) {
    block_if_asked(state_of(node));
    printf("changed %s %s\n", seafoam_node_name(node), state_of(node));
  } else if (seafoam_event_kind(event) == SEAFOAM_EVENT_BROADCAST) {
    size_t length = 0;
    const uint8_t* bytes = seafoam_event_bytes(event, &length);
    on_broadcast(unused, seafoam_event_origin(event), bytes, length);
  } else if (seafoam_event_kind(event) == SEAFOAM_EVENT_LAGGED) {
    puts("lagged");
  }
}

/* Each callback also gets `lagged`, which only the one that has selected it may report. */
static void on_state(void* unused, const seafoam_event* event) {
  if (seafoam_event_kind(event) != SEAFOAM_EVENT_LAGGED) {
    on_event(unused, event);
  }
}

static void install(void) {
  if (is_one_of("single")) {
    must(seafoam_cluster_on_event_with(cluster, 0, true, on_event, NULL, NULL, NULL, NULL));
  } else if (!is_one_of("stream")) {
    must(seafoam_cluster_on_broadcast(cluster, on_broadcast, NULL, NULL, NULL, NULL));
  }
  if (is_one_of("callbacks early unheard")) {
    must(seafoam_cluster_on_event_with(cluster, BIT(STATUS), true, on_state, NULL, NULL, NULL,
                                       NULL));
    must(seafoam_cluster_on_event(cluster, BIT(NODE), on_state, NULL, NULL, NULL, NULL));
  }
  if (is_one_of("callbacks early")) {
    must(seafoam_cluster_on_event(cluster, BIT(LAGGED), on_event, NULL, NULL, NULL, NULL));
  }
}

int run_listener(const char* chosen_way) {
  way = chosen_way;
  must(seafoam_cluster_prepare(NULL, &cluster, NULL));
  if (is_one_of("early")) {
    install();
  }
  must(seafoam_cluster_start_prepared(cluster, NULL));
  if (!is_one_of("early")) {
    install();
  }
  const uint32_t states = BIT(STATUS) | BIT(NODE) | BIT(LAGGED);
  const uint32_t kinds = is_one_of("stream") ? 0 : is_one_of("filtered") ? states : BIT(CLOSED);
  seafoam_events* events = NULL;
  const seafoam_event* event = NULL;
  must(seafoam_cluster_events(cluster, kinds, 0, true, &events, NULL));
  while (seafoam_events_next(events, -1, &event, NULL) == SEAFOAM_OK) {
    on_event(NULL, event);
  }
  return 1;
}
