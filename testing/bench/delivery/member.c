/* A member whose instructions tools/gate.py counts. The environment has its settings.
 *
 * `member receive` prints its address, and then an empty line for each message whose first byte
 * is 1. `member send` reads numbers. For each, it posts that many messages, and marks the last one.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <seafoam.h>

static seafoam_error* error;

static void must(seafoam_code code) {
  if (code != SEAFOAM_OK) {
    fprintf(stderr, "%s\n", seafoam_error_message(error));
    exit(1);
  }
}

static void on_event(void*, const seafoam_event* event, seafoam_outcome*) {
  size_t length = 0;
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  if (length > 0 && bytes[0] == 1)
    putchar('\n');
}

int main(int argc, char** argv) {
  seafoam_cluster* cluster = NULL;
  seafoam_group* group = NULL;
  seafoam_events* events = NULL;
  setvbuf(stdout, NULL, _IOLBF, 0);
  must(seafoam_cluster_start(seafoam_config_new(), &cluster, &error));
  must(seafoam_cluster_group(cluster, "gate", false, &group, &events, &error));
  if (argc > 1 && strcmp(argv[1], "receive") == 0) {
    seafoam_node* node = NULL;
    must(seafoam_cluster_local_node(cluster, &node, &error));
    puts(seafoam_node_address(node));
    must(seafoam_group_serve(group, on_event, NULL, true, &error));
    return 0;
  }
  must(seafoam_group_ready(group, 2, -1, &error));
  uint8_t payload[100] = {0};
  char line[16];
  while (fgets(line, sizeof line, stdin) != NULL) {
    for (int left = atoi(line); left > 0; left--) {
      payload[0] = left == 1;
      must(seafoam_group_post(group, payload, sizeof payload, &error));
    }
  }
  return 0;
}
