/* SPDX-License-Identifier: Apache-2.0 */
/* Made by `BLESS=1 cargo test -p seafoam-ffi --test header`; not to be edited. */

#ifndef SEAFOAM_FLAT_H
#define SEAFOAM_FLAT_H

#include "seafoam.h"

/* The functions that only the bindings call. They are not part of the ABI, and
 * src/flat_*.rs documents them. */

typedef struct seafoam_flat_cache seafoam_flat_cache;
typedef struct seafoam_flat_command seafoam_flat_command;
typedef struct seafoam_flat_driver seafoam_flat_driver;
typedef struct seafoam_flat_loan seafoam_flat_loan;
typedef struct seafoam_flat_log seafoam_flat_log;

seafoam_code seafoam_flat_cache_open(const seafoam_cluster *cluster,
                                     const char *name,
                                     seafoam_flat_cache **cache,
                                     seafoam_error **error);

seafoam_code seafoam_flat_cache_send(const seafoam_flat_cache *cache,
                                     bool has_key,
                                     const void *key,
                                     size_t length,
                                     seafoam_error **error);

seafoam_code seafoam_flat_cache_flush_async(const seafoam_flat_cache *cache,
                                            seafoam_call **call,
                                            seafoam_error **error);

seafoam_code seafoam_flat_cache_readable_async(const seafoam_flat_cache *cache,
                                               seafoam_call **call,
                                               seafoam_error **error);

seafoam_code seafoam_flat_cache_take(const seafoam_flat_cache *cache,
                                     bool *found,
                                     bool *has_key,
                                     seafoam_error **error);

const uint8_t *seafoam_flat_cache_key(const seafoam_flat_cache *cache, size_t *length);

void seafoam_flat_cache_free(seafoam_flat_cache *cache);

seafoam_code seafoam_flat_driver_prepare(const seafoam_config *config,
                                         bool is_borrowing,
                                         seafoam_cluster **cluster,
                                         seafoam_flat_driver **driver,
                                         seafoam_error **error);

seafoam_flat_command *seafoam_flat_driver_next(const seafoam_flat_driver *driver);

void seafoam_flat_driver_free(seafoam_flat_driver *driver);

const uint8_t *seafoam_flat_command_words(const seafoam_flat_command *command, size_t *length);

seafoam_code seafoam_flat_command_succeed(seafoam_flat_command *command,
                                          size_t columns,
                                          const char *const *values,
                                          size_t count,
                                          seafoam_error **error);

seafoam_code seafoam_flat_command_fail(seafoam_flat_command *command,
                                       const char *state,
                                       const char *message,
                                       seafoam_error **error);

seafoam_code seafoam_flat_borrow_events(seafoam_events *events,
                                        int64_t timeout_millis,
                                        size_t most,
                                        void *buffer,
                                        size_t capacity,
                                        seafoam_flat_loan **loan,
                                        seafoam_error **error);

void seafoam_flat_loan_free(seafoam_flat_loan *loan);

seafoam_code seafoam_flat_log_open(seafoam_flat_log **log, seafoam_error **error);

seafoam_code seafoam_flat_log_of_cluster(const seafoam_cluster *cluster,
                                         seafoam_flat_log **log,
                                         seafoam_error **error);

bool seafoam_flat_log_next(const seafoam_flat_log *log, seafoam_level *level, char **line);

bool seafoam_flat_log_next_of_cluster(const seafoam_flat_log *log,
                                      seafoam_level *level,
                                      char **cluster,
                                      char **node,
                                      char **line);

void seafoam_flat_log_free(seafoam_flat_log *log);

size_t seafoam_flat_read_node(const seafoam_node *node, void *buffer, size_t capacity);

size_t seafoam_flat_read_nodes(const seafoam_nodes *nodes, void *buffer, size_t capacity);

uint64_t seafoam_flat_table_revision(const seafoam_cluster *cluster);

uint64_t seafoam_flat_group_digest(const seafoam_group *group);

seafoam_code seafoam_flat_node_with_id(const seafoam_cluster *cluster,
                                       uint64_t id,
                                       seafoam_node **node,
                                       seafoam_error **error);

seafoam_code seafoam_flat_node_id(const seafoam_cluster *cluster,
                                  const char *name_or_address,
                                  uint64_t *id,
                                  uint64_t *age_millis,
                                  seafoam_error **error);

seafoam_code seafoam_flat_leader_id(const seafoam_cluster *cluster,
                                    uint64_t *id,
                                    uint64_t *age_millis,
                                    seafoam_error **error);

seafoam_code seafoam_flat_owner_id(const seafoam_cluster *cluster,
                                   const void *key,
                                   size_t key_length,
                                   const char *const *names,
                                   const char *const *values,
                                   size_t count,
                                   uint64_t *id,
                                   uint64_t *age_millis,
                                   seafoam_error **error);

seafoam_code seafoam_flat_group_owner_id(const seafoam_group *group,
                                         const void *key,
                                         size_t key_length,
                                         uint64_t *id,
                                         uint64_t *age_millis,
                                         seafoam_error **error);

seafoam_code seafoam_flat_serve_begin(const seafoam_group *group,
                                      uint64_t requests,
                                      uint64_t bytes,
                                      seafoam_events **overdue,
                                      seafoam_error **error);

seafoam_code seafoam_flat_serve_respond(const seafoam_group *group,
                                        uint64_t id,
                                        const void *bytes,
                                        size_t length,
                                        seafoam_error **error);

seafoam_code seafoam_flat_serve_headers(const seafoam_group *group,
                                        uint64_t id,
                                        const seafoam_message *message,
                                        seafoam_error **error);

seafoam_code seafoam_flat_serve_part(const seafoam_group *group,
                                     uint64_t id,
                                     const void *bytes,
                                     size_t length,
                                     bool *has_room,
                                     seafoam_error **error);

seafoam_code seafoam_flat_serve_room(const seafoam_group *group,
                                     uint64_t id,
                                     seafoam_error **error);

seafoam_code seafoam_flat_serve_is_cancelled(const seafoam_group *group,
                                             uint64_t id,
                                             bool *is_cancelled,
                                             seafoam_error **error);

seafoam_code seafoam_flat_serve_remaining(const seafoam_group *group,
                                          uint64_t id,
                                          double *millis,
                                          seafoam_error **error);

seafoam_code seafoam_flat_serve_decline(const seafoam_group *group,
                                        uint64_t id,
                                        const char *reason,
                                        seafoam_error **error);

seafoam_code seafoam_flat_serve_fail(const seafoam_group *group,
                                     const char *kind,
                                     const char *origin,
                                     uint64_t id,
                                     const char *reason,
                                     int32_t code,
                                     char **line,
                                     seafoam_error **error);

seafoam_code seafoam_flat_serve_log(const seafoam_group *group,
                                    const char *line,
                                    seafoam_error **error);

seafoam_code seafoam_flat_serve_reject(const seafoam_group *group,
                                       uint64_t id,
                                       seafoam_error **error);

seafoam_code seafoam_flat_serve_lagged(const seafoam_group *group,
                                       uint64_t missed,
                                       seafoam_error **error);

seafoam_code seafoam_flat_serve_cancel(const seafoam_group *group, seafoam_error **error);

seafoam_code seafoam_flat_serve_end(const seafoam_group *group,
                                    bool has_failed,
                                    seafoam_error **error);

seafoam_code seafoam_flat_shared_config(const seafoam_config *config, seafoam_error **error);

seafoam_code seafoam_flat_shared_check(const seafoam_cluster *cluster,
                                       const seafoam_config *config,
                                       seafoam_error **error);

seafoam_code seafoam_flat_readable_async(const seafoam_events *events,
                                         seafoam_call **call,
                                         seafoam_error **error);

seafoam_code seafoam_flat_events_fd(seafoam_events *events, int *fd, seafoam_error **error);

seafoam_code seafoam_flat_check_delivery(const seafoam_cluster *cluster, seafoam_error **error);

seafoam_code seafoam_flat_work_waits(const seafoam_cluster *cluster,
                                     const char *job,
                                     uint64_t term,
                                     seafoam_error **error);

void seafoam_flat_leave_unconfirmed(const seafoam_group *group, bool has_stopped);

bool seafoam_flat_is_node_running(const seafoam_cluster *cluster);

seafoam_code seafoam_flat_run_watch(const seafoam_run *run, seafoam_error **error);

void seafoam_flat_run_stop(const seafoam_run *run);

void seafoam_flat_run_note_stop(const seafoam_run *run);

void seafoam_flat_run_note_idle(const seafoam_run *run);

seafoam_code seafoam_flat_serve_room_async(const seafoam_group *group,
                                           uint64_t id,
                                           seafoam_call **call,
                                           seafoam_error **error);

seafoam_code seafoam_flat_run_watch_async(const seafoam_run *run,
                                          seafoam_call **call,
                                          seafoam_error **error);

#endif  /* SEAFOAM_FLAT_H */
