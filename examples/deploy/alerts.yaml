# Rules for Prometheus. `for` is longer than what a restart or an election takes.
# If a node has a key and Prometheus sends no token, the names in labels are pseudonyms.
groups:
  - name: seafoam
    rules:
      - alert: SeafoamMemberDead
        expr: max by (job) (seafoam_members_dead) > 0
        for: 5m
        annotations:
          summary: "{{ $value }} members of {{ $labels.job }} have been dead for 5 minutes"
          description: "`seafoam why NAME` or the live page explains the death as a node sees it."
      - alert: SeafoamNoQuorum
        expr: seafoam_valid == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} reaches too few lighthouses, or no leader of its arbiter"
      - alert: SeafoamNoLeader
        expr: sum by (job) (seafoam_leader) == 0
        for: 1m
        annotations:
          summary: "{{ $labels.job }} has had no leader for a minute"
      - alert: SeafoamArbiterFailing
        expr: seafoam_arbiter_failing > 0
        for: 1m
        annotations:
          summary: "the requests of {{ $labels.instance }} to the arbiter fail"
          description: "`seafoam status` and the log give the store's reason."
      - alert: SeafoamArbiterLoginFailing
        expr: seafoam_arbiter_login_failing > 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} cannot log in to the arbiter again, and works only until its connection ends"
          description: "`seafoam status` and the log give the reason, such as an outdated password or certificate."
      - alert: SeafoamVoterCannotVote
        expr: max by (job, voter, state) (seafoam_voter_unable) > 0
        for: 2m
        annotations:
          summary: "the voter {{ $labels.voter }} of {{ $labels.job }} cannot vote: {{ $labels.state }}"
          description: "`seafoam doctor` names the cause and the fix."
      - alert: SeafoamVoterListsDiffer
        expr: max by (job, own, other) (seafoam_voter_list_differs) > 0
        for: 1m
        annotations:
          summary: "members of {{ $labels.job }} have the voter lists {{ $labels.own }} and {{ $labels.other }}"
          description: "Give all nodes the same `lighthouses`. `seafoam status` names the members."
      - alert: SeafoamTableNearlyFull
        expr: max by (job, table) (seafoam_table_fill_ratio) >= 0.8
        for: 5m
        annotations:
          summary: "the {{ $labels.table }} of {{ $labels.job }} is {{ $value | humanizePercentage }} full"
          description: "At the limit, it rejects new entries. `seafoam status` names the remedy."
      - alert: SeafoamMapUnavailable
        expr: min by (job, map) (seafoam_map_available) == 0
        for: 2m
        annotations:
          summary: "calls of the map {{ $labels.map }} of {{ $labels.job }} fail"
          description: "`seafoam status` and the log give the reason."
      # The cause is `behind`, `busy` (no free handler) or `unread` (the group was joined, and never served).
      - alert: SeafoamGroupBacklog
        expr: max by (job, instance, group, cause) (seafoam_group_trouble) > 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the group {{ $labels.group }}: {{ $labels.cause }}"
          description: "`seafoam status` names the remedy, and seafoam_group_oldest_unread_seconds has the delay."
      - alert: SeafoamKeysWithoutWorker
        expr: max by (job, group) (seafoam_keys_idle) > 0
        for: 2m
        annotations:
          summary: "{{ $value }} keys of the group {{ $labels.group }} have no worker"
          description: "`seafoam work` or the live page lists them, with the reason."
      - alert: SeafoamJobWithoutWorker
        expr: max by (job, name) (seafoam_job_idle) > 0
        for: 1m
        annotations:
          summary: "the job {{ $labels.name }} has had no worker for a minute"
          description: "`seafoam work` or the live page gives the reason."
      # The name is empty for the function of the cluster's leader. The range bridges the moves between replicas.
      - alert: SeafoamJobFailing
        expr: max by (job, name) (max_over_time(seafoam_job_failing[1m])) > 0
        for: 3m
        annotations:
          summary: 'the job {{ or $labels.name "of the leader" }} keeps failing, hangs or does not start'
          description: "`seafoam work` or the live page names the members and the error."
      # A new leader has no record of a job without candidates, so this rule uses the history instead.
      # It also fires for an hour after you have ended a job on purpose, and with pseudonyms after a key rotation.
      - alert: SeafoamJobVanished
        expr: >-
          max by (job, name) (max_over_time(seafoam_job_held[1h])) > 0
          unless on (job, name) (seafoam_job_held > 0 or seafoam_job_idle)
        for: 2m
        annotations:
          summary: "no process that reaches the leader wants the job {{ $labels.name }}"
      - alert: SeafoamLockHeldLong
        expr: max by (job, lock, holder) (seafoam_lock_age_seconds) > 3600
        annotations:
          summary: "{{ $labels.holder }} has held the lock {{ $labels.lock }} for {{ $value | humanizeDuration }}"
          description: "`seafoam locks` shows it, and `seafoam locks --release NAME` frees it."
      - alert: SeafoamTaskFailing
        expr: >-
          max by (job, task) (seafoam_task_last_failure_timestamp_seconds)
          > max by (job, task) (seafoam_task_last_success_timestamp_seconds)
          or max by (job, task) (seafoam_task_last_missed_timestamp_seconds)
          > max by (job, task) (seafoam_task_last_success_timestamp_seconds)
        for: 2m
        annotations:
          summary: "the task {{ $labels.task }} has failed or was missed since its last success"
          description: "`seafoam tasks` or the live page shows its last run and host."
      # This suits daily tasks. Copy the rule with a `task` label for those with other schedules.
      - alert: SeafoamTaskNotRunning
        expr: time() - max by (job, task) (seafoam_task_last_start_timestamp_seconds) > 26 * 3600
        annotations:
          summary: "the task {{ $labels.task }} has not started for {{ $value | humanizeDuration }}"
      - alert: SeafoamCertificateFailing
        expr: seafoam_certificate_files_failing > 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} cannot use its certificate, its authorities or a list of identities"
          description: "The log names the file and the cause."
      - alert: SeafoamNameConflict
        expr: increase(seafoam_conflicts_total[10m]) > 0
        annotations:
          summary: "another running process uses the name of {{ $labels.instance }}"
      - alert: SeafoamWrongConfiguration
        expr: >-
          rate(seafoam_dropped_foreign_cluster_total[5m])
          + rate(seafoam_dropped_sealed_total[5m])
          + rate(seafoam_dropped_unsealed_total[5m]) > 0.1
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} receives packets with another cluster name or key"
      - alert: SeafoamForgedPackets
        expr: increase(seafoam_dropped_forged_total[5m]) > 0
        annotations:
          summary: "{{ $labels.instance }} receives packets that name a key but were not encrypted with it"
      - alert: SeafoamUnhealthyNode
        expr: min_over_time(seafoam_health[5m]) > 2
        annotations:
          summary: "{{ $labels.instance }} has problems of its own, in its machine or its network"
      - alert: SeafoamStalls
        expr: increase(seafoam_stalls_total[10m]) > 10
        annotations:
          summary: "{{ $labels.instance }} is paused or has too little processor time"
