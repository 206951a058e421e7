/* Greets the other members every two seconds. Start it in two terminals. */
#include <stdio.h>
#include <unistd.h>

#include <seafoam.h>

static void print(void* stream, const seafoam_node* origin, const uint8_t* bytes, size_t length) {
  fprintf(stream, "%s says %.*s\n", seafoam_node_name(origin), (int)length, (const char*)bytes);
  fflush(stream);
}

int main(void) {
  seafoam_cluster* cluster = NULL;
  seafoam_callback* callback = NULL;
  seafoam_error* error = NULL;
  if (seafoam_cluster_start(NULL, &cluster, &error) == SEAFOAM_OK &&
      seafoam_cluster_on_broadcast(cluster, print, stdout, NULL, &callback, &error) == SEAFOAM_OK &&
      seafoam_cluster_settled(cluster, 30000, &error) == SEAFOAM_OK) {
    puts("ready");
    while (seafoam_cluster_broadcast_text(cluster, "hello", NULL, &error) == SEAFOAM_OK) {
      sleep(2);
    }
  }
  fprintf(stderr, "%s\n", seafoam_error_message(error));
  return 1;
}
