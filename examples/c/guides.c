/* The passages that the guides show. */
#include <stdio.h>

#include <seafoam.h>

/* The functions of an application. */
void send_mails(uint64_t term);
void send_invoices(void);
bool send_report(const seafoam_run* run);
bool migrate_one_step(uint64_t token);

/* snippet group */
static void on_message(void* user_data, const seafoam_event* event, seafoam_outcome* outcome) {
  if (seafoam_event_kind(event) != SEAFOAM_EVENT_MESSAGE)
    return;
  size_t length;
  const char* text = (const char*)seafoam_event_bytes(event, &length);
  printf("%s %.*s\n", seafoam_node_name(seafoam_event_sender(event)), (int)length, text);
}

seafoam_code greet(const seafoam_cluster* cluster, seafoam_error** error) {
  seafoam_group* group = NULL;
  seafoam_events* events = NULL;
  seafoam_code code = seafoam_cluster_group(cluster, "greeters", false, &group, &events, error);
  if (code == SEAFOAM_OK)
    code = seafoam_group_settled(group, 30000, error);
  if (code == SEAFOAM_OK)
    code = seafoam_group_post(group, "hello", 5, error);
  if (code == SEAFOAM_OK)
    code = seafoam_group_serve(group, on_message, NULL, false, error);
  seafoam_events_free(events);
  seafoam_group_free(group);
  return code;
}
/* end */

/* snippet subject */
static void on_subject(void* user_data, const seafoam_event* event, seafoam_outcome* outcome) {
  if (seafoam_event_kind(event) != SEAFOAM_EVENT_SUBJECT_MESSAGE)
    return;
  size_t length;
  const char* text = (const char*)seafoam_event_bytes(event, &length);
  printf("%s %.*s\n", seafoam_event_subject(event), (int)length, text);
}

seafoam_code chat(const seafoam_group* group, seafoam_error** error) {
  seafoam_code code = seafoam_group_subscribe(group, "room.*", error);
  if (code == SEAFOAM_OK)
    code = seafoam_group_post_subject(group, "room.lobby", "hello", 5, error);
  if (code == SEAFOAM_OK)
    code = seafoam_group_serve(group, on_subject, NULL, false, error);
  return code;
}
/* end */

/* snippet share */
static void on_work(void* user_data, const seafoam_event* event, seafoam_outcome* outcome) {
  if (seafoam_event_kind(event) != SEAFOAM_EVENT_WORK)
    return;
  for (size_t i = 0; i < seafoam_event_removed_length(event); i++) {
    printf("stop %s\n", seafoam_event_removed(event, i));
  }
  for (size_t i = 0; i < seafoam_event_added_length(event); i++) {
    printf("start %s\n", seafoam_event_added(event, i));
  }
}

seafoam_code share(const seafoam_group* group, seafoam_error** error) {
  const char* keys[] = {"news", "sports", "weather"};
  seafoam_code code = seafoam_group_share(group, keys, 3, 1, error);
  if (code == SEAFOAM_OK)
    code = seafoam_group_serve(group, on_work, NULL, false, error);
  return code;
}
/* end */

void lead(const seafoam_cluster* cluster, seafoam_error** error) {
  /* snippet job */
  uint64_t term = 0;
  while (seafoam_cluster_job_leadership(cluster, "mailer", term, -1, &term, NULL, NULL, error) ==
         SEAFOAM_OK) {
    send_mails(term); /* until seafoam_cluster_job_leadership_lost(cluster, "mailer", term, ...) */
    seafoam_cluster_job_leadership_resign(cluster, "mailer", term, NULL);
  }
  /* end */
}

seafoam_code claim(const seafoam_cluster* cluster, seafoam_error** error) {
  /* snippet claim */
  bool won = false;
  seafoam_code code = seafoam_cluster_claim(cluster, "send invoices 2026-12",
                                            SEAFOAM_REMEMBER_FOREVER, 30000, &won, error);
  if (code == SEAFOAM_OK && won)
    send_invoices();
  /* end */
  return code;
}

seafoam_code report(const seafoam_cluster* cluster, uint64_t scheduled_millis,
                    seafoam_error** error) {
  /* snippet task */
  seafoam_run* run = NULL;
  seafoam_code code =
      seafoam_cluster_run_task(cluster, "report", scheduled_millis, 0, 2, NULL, &run, error);
  while (code == SEAFOAM_OK) {
    bool started = false;
    code = seafoam_run_next(run, &started, error);
    if (code != SEAFOAM_OK || !started)
      break;
    code = seafoam_run_end(run, send_report(run) ? NULL : "the report was not sent", error);
  }
  seafoam_run_free(run);
  /* end */
  return code;
}

seafoam_code upgrade(const seafoam_cluster* cluster, seafoam_error** error) {
  /* snippet lock */
  seafoam_run* lock = NULL;
  seafoam_code code = seafoam_cluster_lock(cluster, "migrate", 0, 0, 0, -1, &lock, error);
  if (code == SEAFOAM_OK) {
    bool is_done = false;
    while (!is_done && seafoam_run_is_held(lock))
      is_done = migrate_one_step(seafoam_run_token(lock));
    code = seafoam_run_unlock(lock, error); /* fails if the lock was lost */
  }
  seafoam_run_free(lock);
  /* end */
  return code;
}
