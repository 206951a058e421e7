/* Two nodes under one key: a second one is installed, rotated to, and the first retired. */
#include "waiting.h"
#include <stdlib.h>

static void keys_are_rotated(void) {
  char* keys[2] = {NULL, NULL};
  char* ids[2] = {NULL, NULL};
  char* first_id = NULL;
  char seed[64] = "";
  seafoam_cluster* nodes[2] = {NULL, NULL};
  seafoam_key_report* report = NULL;
  seafoam_keys* list = NULL;
  CHECK(seafoam_generate_key(&keys[0], NULL) == SEAFOAM_OK);
  CHECK(seafoam_generate_key(&keys[1], NULL) == SEAFOAM_OK);
  for (int i = 0; i < 2; i++) {
    seafoam_config* config = test_config("c-keys", i == 0 ? "keys-1" : "keys-2", seed);
    set_key(config, "keys", keys[0]);
    nodes[i] = start_with(config);
    address_of(nodes[0], seed, sizeof seed);
  }
  CHECK(seafoam_cluster_ready(nodes[0], 2, false, 20000, NULL) == SEAFOAM_OK);
  CHECK(seafoam_cluster_keyring_install(nodes[0], keys[1], &ids[0], NULL) == SEAFOAM_OK);
  FAILS(SEAFOAM_TIMEOUT, "nothing was changed",
        seafoam_cluster_keyring_rotate(nodes[0], ids[0], 500, &report, &error));
  CHECK(report == NULL);
  CHECK(seafoam_cluster_keyring_install(nodes[1], keys[1], &ids[1], NULL) == SEAFOAM_OK);
  CHECK(strcmp(ids[0], ids[1]) == 0);
  WORKS(seafoam_cluster_keyring_rotate(nodes[0], ids[0], 20000, &report, &error));
  CHECK(seafoam_key_report_length(report) == 2 && seafoam_key_report_name(report, 2) == NULL);
  for (size_t i = 0; i < 2; i++) {
    const seafoam_keys* found = seafoam_key_report_keys(report, i);
    CHECK(seafoam_key_report_answered(report, i) && seafoam_keys_length(found) == 2);
    CHECK(strcmp(seafoam_keys_id(found, 0), ids[0]) == 0);
    CHECK(seafoam_keys_seals(found, 0) && !seafoam_keys_seals(found, 1));
  }
  seafoam_key_report_free(report);
  CHECK(seafoam_cluster_keyring_list(nodes[1], &list, NULL) == SEAFOAM_OK);
  first_id = strdup(seafoam_keys_id(list, 1));
  seafoam_keys_free(list);
  CHECK(seafoam_cluster_keyring_use(nodes[1], first_id, NULL) == SEAFOAM_OK);
  CHECK(seafoam_cluster_keyring_use(nodes[1], ids[0], NULL) == SEAFOAM_OK);
  CHECK(seafoam_cluster_keyring_report(nodes[1], 20000, &report, NULL) == SEAFOAM_OK);
  CHECK(seafoam_key_report_length(report) == 2);
  seafoam_key_report_free(report);
  FAILS(SEAFOAM_INVALID_CONFIG, "keys_file is not set",
        seafoam_cluster_keyring_reload(nodes[0], NULL, &error));
  for (int i = 0; i < 2; i++) {
    CHECK(seafoam_cluster_keyring_retire(nodes[i], first_id, NULL) == SEAFOAM_OK);
    seafoam_cluster_free(nodes[i]);
    seafoam_string_free(keys[i]);
    seafoam_string_free(ids[i]);
  }
  free(first_id);
}

int main(void) {
  RUN(keys_are_rotated);
  return REPORT();
}
