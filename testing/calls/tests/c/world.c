#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "report.h"

seafoam_cluster* observer;
_Atomic(Node*) nodes[NODES];
_Atomic(Node*) latest_node;
atomic_bool is_ending;

int option(const char* name) {
  return atoi(getenv(name));
}

bool option_is(const char* name, const char* value) {
  return strcmp(getenv(name), value) == 0;
}

int unique_number(void) {
  static atomic_int count;
  return count++;
}

static seafoam_cluster* start_cluster(const char* name, const char* port) {
  seafoam_config* config = seafoam_config_new();
  seafoam_cluster* cluster = NULL;
  seafoam_error* error = NULL;
  if (seafoam_config_set(config, SEAFOAM_KEY_NAME, name, &error) ||
      seafoam_config_set(config, SEAFOAM_KEY_LISTEN_PORT, port, &error) ||
      seafoam_cluster_start(config, &cluster, &error)) {
    violation("a node does not start", seafoam_error_message(error));
    _Exit(1);
  }
  seafoam_config_free(config);
  return cluster;
}

seafoam_cluster* start_observer(void) {
  return start_cluster("observer", getenv("CALLS_OBSERVER_PORT"));
}

Node* start_node(void) {
  Node* node = calloc(1, sizeof *node);
  snprintf(node->name, sizeof node->name, "n%d", unique_number());
  node->cluster = start_cluster(node->name, "0");
  seafoam_cluster_group(node->cluster, "group", false, &node->group, &node->group_events, NULL);
  node->earlier = atomic_exchange(&latest_node, node);
  return node;
}

void free_nodes(void) {
  for (Node* node = atomic_exchange(&latest_node, NULL); node;) {
    bool is_cluster_first = unique_number() % 2;
    if (is_cluster_first) {
      seafoam_cluster_free(node->cluster);
    }
    seafoam_callback_remove(node->callback);
    seafoam_group_free(node->group);
    seafoam_events_free(node->group_events);
    if (!is_cluster_first) {
      seafoam_cluster_free(node->cluster);
    }
    Node* earlier = node->earlier;
    free(node);
    node = earlier;
  }
}
