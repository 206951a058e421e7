/* Workers that share feeds: each feed is polled by one of them. docs/reference/work.md explains it.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <seafoam.h>

static void poll_feed(const char* feed, const char* name) {
  printf("%s polls %s\n", name, feed);
  fflush(stdout);
}

int main(void) {
  char feeds[24][16];
  for (int number = 0; number < 24; number++) {
    snprintf(feeds[number], sizeof feeds[number], "feed-%d", number);
  }
  seafoam_cluster* cluster = NULL;
  seafoam_node* self = NULL;
  const char *tag = "role", *value = "worker";
  seafoam_config* config = seafoam_config_new(); /* SEAFOAM_... variables count */
  seafoam_config_set(config, SEAFOAM_KEY_TAGS, "role=worker", NULL);
  seafoam_error* error = NULL;
  if (seafoam_cluster_start(config, &cluster, &error) != SEAFOAM_OK ||
      seafoam_cluster_local_node(cluster, &self, &error) != SEAFOAM_OK ||
      seafoam_cluster_ready(cluster, 3, false, 10000, &error) != SEAFOAM_OK) {
    /* After a timeout, the loop goes on with the members that are there. */
    fprintf(stderr, "%s\n", seafoam_error_message(error));
    seafoam_error_free(error);
  }
  while (self != NULL && !seafoam_cluster_is_closed(cluster)) {
    for (int at = 0; at < 24; at++) {
      seafoam_node* owner = NULL;
      seafoam_cluster_owner(cluster, feeds[at], strlen(feeds[at]), &tag, &value, 1, &owner, NULL);
      if (owner != NULL && strcmp(seafoam_node_name(owner), seafoam_node_name(self)) == 0) {
        poll_feed(feeds[at], seafoam_node_name(self));
      }
      seafoam_node_free(owner);
    }
    sleep(1);
  }
  seafoam_node_free(self);
  seafoam_cluster_free(cluster);
  seafoam_config_free(config);
  return 1;
}
