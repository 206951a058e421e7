/* Clusters for tests: on loopback, on any free port, without multicast, apart from all others. */
#ifndef SEAFOAM_NODES_H
#define SEAFOAM_NODES_H

#include <unistd.h>

#include "check.h"

/* Longest that a test waits for what must happen, milliseconds. Ten times what it takes. */
#define DEADLINE 20000

/* Receives the error of a call. Each check frees it. */
static thread_local seafoam_error* error;

static inline void set_key(seafoam_config* config, const char* key, const char* value) {
  WORKS(seafoam_config_set(config, key, value, &error));
}

static inline bool is_named(const seafoam_node* node, const char* name) {
  return strcmp(seafoam_node_name(node), name) == 0;
}

static inline seafoam_config* test_config(const char* group, const char* name, const char* seed) {
  char cluster_name[80];
  snprintf(cluster_name, sizeof cluster_name, "test-%s-%ld", group, (long)getpid());
  const char* const pairs[][2] = {
      {SEAFOAM_KEY_CLUSTER_NAME, cluster_name},
      {SEAFOAM_KEY_LISTEN_PORT, "0"},
      {SEAFOAM_KEY_MULTICAST_ENABLED, "false"},
      {SEAFOAM_KEY_ARBITER, "none"}, /* in a container, most calls need the setting */
      {SEAFOAM_KEY_STORE_DIR, store_dir()},
      {SEAFOAM_KEY_HEARTBEAT_MILLIS, "100"},
      {SEAFOAM_KEY_SUSPICION_FLOOR_MILLIS, "300"},
      {SEAFOAM_KEY_LOG_LEVEL, "warn"},
      {SEAFOAM_KEY_NAME, name},
      {SEAFOAM_KEY_INITIAL_HOSTS, seed},
  };
  seafoam_config* config = seafoam_config_new();
  WORKS(seafoam_config_ignore_environment(config, &error));
  for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
    set_key(config, pairs[i][0], pairs[i][1]);
  }
  return config;
}

/* Starts a node and frees its configuration. Returns NULL if that fails, which fails the test. */
static inline seafoam_cluster* start_with(seafoam_config* config) {
  seafoam_cluster* cluster = NULL;
  WORKS(seafoam_cluster_start(config, &cluster, &error));
  seafoam_config_free(config);
  return cluster;
}

/* `seed` may be empty. */
static inline seafoam_cluster* start_node(const char* group, const char* name, const char* seed) {
  return start_with(test_config(group, name, seed));
}

/* Starts a node that can have no leader. */
static inline seafoam_cluster* start_leaderless(const char* group) {
  seafoam_config* config = test_config(group, "a", "");
  set_key(config, SEAFOAM_KEY_FALLBACK, "true");
  return start_with(config);
}

/* The caller frees the node. NULL fails the test. */
static inline seafoam_node* local_node(seafoam_cluster* cluster) {
  seafoam_node* node = NULL;
  WORKS(seafoam_cluster_local_node(cluster, &node, &error));
  return node;
}

static inline size_t healthy_count(seafoam_cluster* cluster) {
  seafoam_nodes* nodes = NULL;
  WORKS(seafoam_cluster_healthy_nodes(cluster, &nodes, &error));
  size_t count = seafoam_nodes_length(nodes);
  seafoam_nodes_free(nodes);
  return count;
}

/* Copies the address of a cluster's own node. */
static inline const char* address_of(seafoam_cluster* cluster, char* into, size_t size) {
  seafoam_node* node = local_node(cluster);
  snprintf(into, size, "%s", node == NULL ? "" : seafoam_node_address(node));
  seafoam_node_free(node);
  return into;
}

#endif
