# promtool test rules deploy/prometheus/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy broker is silent, also while a target of another job is down
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x60}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x60}
      - {series: 'fitz_start_time_seconds{job="brokers", instance="a"}', values: 100x60}
      - {series: 'up{job="node", instance="a"}', values: 0x60}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: []

  - name: a dead broker pages for as long as it is dead
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 0x110}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples: []
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}
      - expr: *firing
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}

  - name: a short-lived certificate from the secret store is silent until its renewal fails
    interval: 1m
    input_series:
      - {series: 'fitz_tls_certificate_expiry_timestamp_seconds{job="brokers", instance="a", listener="tcp"}', values: 14400x200}
      - {series: 'fitz_vault_certificate_lifetime_seconds{job="brokers", instance="a", listener="tcp"}', values: 14400x200}
      - {series: 'fitz_vault_failing{job="brokers", instance="a", source="sign-in"}', values: 0x120 1x80}
    promql_expr_test:
      - expr: *firing
        eval_time: 119m
        exp_samples: []
      - expr: *firing
        eval_time: 130m
        exp_samples:
          - {labels: '{alertname="FitzVaultFails"}', value: 1}
      - expr: *firing
        eval_time: 185m
        exp_samples:
          - {labels: '{alertname="FitzVaultFails"}', value: 1}
          - {labels: '{alertname="FitzVaultCertificateEnds"}', value: 1}

  - name: a state that lasts alerts until it ends
    interval: 1m
    input_series:
      - {series: 'fitz_reload_rejected{job="brokers", instance="a", kind="admin_tokens"}', values: 1x180 0x20}
      - {series: 'fitz_connect_reload_rejected{job="fitz-connect", instance="r", endpoint="e"}', values: 1x180 0x20}
      - {series: 'fitz_family_frozen_with_data{job="brokers", instance="a", family="1"}', values: 1x180 0x20}
      - {series: 'fitz_family_frozen{job="brokers", instance="a", family="1"}', values: 1x200}
      - {series: 'fitz_storage_exports_waiting{job="brokers", instance="a"}', values: 1x180 0x20}
      - {series: 'fitz_auth_second_secret{job="brokers", instance="a"}', values: 1x1500}
    promql_expr_test:
      - expr: *firing
        eval_time: 180m
        exp_samples:
          - {labels: '{alertname="FitzReloadFailed"}', value: 1}
          - {labels: '{alertname="FitzConnectReloadFailed"}', value: 1}
          - {labels: '{alertname="FitzFamilyFrozen"}', value: 1}
          - {labels: '{alertname="FitzExportWaits"}', value: 1}
      - expr: *firing
        eval_time: 185m
        exp_samples: []
      - expr: *firing
        eval_time: 1450m
        exp_samples:
          - {labels: '{alertname="FitzRotationUnfinished"}', value: 1}

  - name: one finding of corruption pages until the broker is restarted
    interval: 1m
    input_series:
      - {series: 'fitz_storage_corruptions_total{job="brokers", instance="a"}', values: 0x5 1x60 0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="FitzStorageCorrupt"}', value: 1}
      - expr: *firing
        eval_time: 70m
        exp_samples: []

  - name: a broker that never started pages if its job is named for Fitz
    interval: 1m
    input_series:
      - {series: 'up{job="fitz", instance="a"}', values: 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}

  - name: only a tenant that stays full is reported
    interval: 1m
    input_series:
      - {series: 'fitz_family_storage_full{job="fitz", instance="a", family="1"}', values: 0x7 1x3}
      - {series: 'fitz_family_storage_full{job="fitz", instance="a", family="2"}', values: 1x10}
      - {series: 'up{job="fitz", instance="a"}', values: 1x10}
      - {series: 'fitz_ready{job="fitz", instance="a"}', values: 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FitzFamilyStorageFull"}', value: 1}

  - name: a job without targets pages
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 stale}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzTargetsGone"}', value: 1}

  - name: a broker that is replaced under another address is silent
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 stale}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale}
      - {series: 'up{job="brokers", instance="b"}', values: _x11 1x30}
      - {series: 'fitz_ready{job="brokers", instance="b"}', values: _x11 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: a restart after a long outage is reported
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 0x14 1x30}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale _x14 1x30}
      - {series: 'fitz_start_time_seconds{job="brokers", instance="a"}', values: 100x10 stale _x14 1600x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}
      - expr: *firing
        eval_time: 28m
        exp_samples:
          - {labels: '{alertname="FitzRestarted"}', value: 1}
      - expr: *firing
        eval_time: 45m
        exp_samples: []

  - name: a crash loop pages although scrapes succeed
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x20}
      - {series: 'fitz_start_time_seconds{job="brokers", instance="a"}', values: 0+60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FitzRestarted"}', value: 1}
          - {labels: '{alertname="FitzRestartsRepeatedly"}', value: 1}

  - name: a broker that stays unready pages
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x20}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="FitzNotReady"}', value: 1}

  - name: a cluster is silent through one failover and the restart of the old leader
    interval: 1m
    input_series:
      - {series: 'fitz_cluster_has_leader{job="c", instance="b"}', values: 1x5 0 1x40}
      - {series: 'fitz_cluster_is_leader{job="c", instance="b"}', values: 0x6 1x40}
      - {series: 'fitz_cluster_voters{job="c", instance="b"}', values: 3x47}
      - {series: 'fitz_cluster_voters_reachable{job="c", instance="b"}', values: 3x5 2x3 3x37}
      - {series: 'fitz_cluster_lag_entries{job="c", instance="b", node="a"}', values: 0x6 20000x3 5x36}
      - {series: 'fitz_cluster_leader_changes_total{job="c", instance="b"}', values: 1x6 2x40}
      - {series: 'fitz_cluster_free_bytes{job="c", instance="b"}', values: 300x47}
      - {series: 'fitz_storage_reserve_bytes{job="c", instance="b"}', values: 100x47}
    promql_expr_test:
      - expr: count(count_over_time(ALERTS{alertstate="firing"}[45m]))
        eval_time: 45m
        exp_samples: []

  - name: one of five nodes down is a ticket, and two page
    interval: 1m
    input_series:
      - {series: 'fitz_cluster_is_leader{job="c", instance="a"}', values: 1x40}
      - {series: 'fitz_cluster_voters{job="c", instance="a"}', values: 5x40}
      - {series: 'fitz_cluster_voters_reachable{job="c", instance="a"}', values: 4x20 3x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzClusterNodeUnreachable"}', value: 1}
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="FitzClusterNodeUnreachable"}', value: 1}
          - {labels: '{alertname="FitzClusterQuorumAtRisk"}', value: 1}

  - name: a node without a leader pages, and what it saw as the leader does not count
    interval: 1m
    input_series:
      - {series: 'fitz_cluster_has_leader{job="c", instance="a"}', values: 0x20}
      - {series: 'fitz_cluster_is_leader{job="c", instance="a"}', values: 0x20}
      - {series: 'fitz_cluster_voters{job="c", instance="a"}', values: 3x20}
      - {series: 'fitz_cluster_voters_reachable{job="c", instance="a"}', values: 1x20}
      - {series: 'fitz_cluster_lag_entries{job="c", instance="a", node="b"}', values: 20000x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzClusterNoLeader"}', value: 1}

  - name: lasting lag, missing files, flapping, rejected links and a follower's full disk are reported
    interval: 1m
    input_series:
      - {series: 'fitz_cluster_is_leader{job="c", instance="a"}', values: 1x40}
      - {series: 'fitz_cluster_lag_entries{job="c", instance="a", node="b"}', values: 0+1000x40}
      - {series: 'fitz_cluster_missing_files{job="c", instance="b"}', values: 1x40}
      - {series: 'fitz_cluster_leader_changes_total{job="c", instance="b"}', values: 0+1x40}
      - {series: 'fitz_cluster_link_refusals_total{job="c", instance="b"}', values: 0+1x40}
      - {series: 'fitz_storage_reserve_bytes{job="c", instance="a"}', values: 100x40}
      - {series: 'fitz_cluster_free_bytes{job="c", instance="b"}', values: 150x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="FitzClusterNodeLags"}', value: 1}
          - {labels: '{alertname="FitzClusterNodeLacksFiles"}', value: 1}
          - {labels: '{alertname="FitzClusterLeaderFlaps"}', value: 1}
          - {labels: '{alertname="FitzClusterLinksRejected"}', value: 1}
          - {labels: '{alertname="FitzClusterNodeLowOnSpace"}', value: 1}

  - name: a wrong clock is reported soon, and a different setting only when it outlasts a rolling change
    interval: 1m
    input_series:
      - {series: 'fitz_cluster_differences{job="brokers", instance="a", node="c", group="clock", setting="wall_clock"}', values: 1x5 stale}
      - {series: 'fitz_cluster_differences{job="brokers", instance="a", node="a", group="retention", setting="stream_retention"}', values: 1x20}
      - {series: 'fitz_cluster_retention_paused{job="brokers", instance="a"}', values: 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="FitzClusterClockDiffers"}', value: 1}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="FitzClusterSettingDiffers"}', value: 1}
          - {labels: '{alertname="FitzClusterRetentionPaused"}', value: 1}

  - name: a queue whose attempts keep failing is reported until it recovers, and a brief outage is not
    interval: 1m
    input_series:
      - {series: 'fitz_queue_failing{job="brokers", instance="a"}', values: 0 1x3 0x4 1x10 0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="FitzQueueFailing"}', value: 1}
      - expr: *firing
        eval_time: 22m
        exp_samples: []

  - name: a lasting stall is reported by its cause, and a rate limit is not
    interval: 1m
    input_series:
      - {series: 'fitz_queue_stalled{job="brokers", instance="a", cause="group"}', values: 1x10 0x20}
      - {series: 'fitz_queue_stalled{job="brokers", instance="a", cause="no_worker"}', values: 0x10 1x9 0x10}
      - {series: 'fitz_queue_stalled{job="brokers", instance="a", cause="cancelled_job"}', values: 0x20 1x9}
      - {series: 'fitz_queue_stalled{job="brokers", instance="a", cause="rate"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FitzQueueGroupStuck"}', value: 1}
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="FitzQueueWithoutWorker"}', value: 1}
      - expr: *firing
        eval_time: 29m
        exp_samples:
          - {labels: '{alertname="FitzQueueSlotHeld"}', value: 1}

  - name: a job without progress is reported while that lasts
    interval: 1m
    input_series:
      - {series: 'fitz_queue_jobs_without_progress{job="brokers", instance="a"}', values: 1x10 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FitzJobWithoutProgress"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  - name: diverged flows are reported if they outlast a rolling deploy
    interval: 1m
    input_series:
      - {series: 'fitz_queue_diverged_jobs{job="brokers", instance="a"}', values: 3x15 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples: []
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="FitzFlowDiverged"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a divergence names both steps of each selected queue of its broker, as text
    interval: 1m
    input_series:
      - {series: 'fitz_queue_diverged_jobs{job="brokers", instance="a"}', values: 4x15}
      - series: >-
          fitz_queue_route_diverged_jobs{job="brokers", instance="a", family="1", route="queue://r/a/mails",
          difference="an earlier run called step \"{{ $value }} %s\", and this run ended without calling it"}
        values: 1x15
      - series: >-
          fitz_queue_route_diverged_jobs{job="brokers", instance="a", family="2", route="queue://r/a/orders",
          difference="an earlier run called step \"charge\", and this run called step \"pay\" instead"}
        values: 3x15
      - {series: 'fitz_queue_diverged_jobs{job="brokers", instance="b"}', values: 1x15}
    alert_rule_test:
      - alertname: FitzFlowDiverged
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: ticket, job: brokers, instance: a}
            exp_annotations:
              summary: Flows have diverged from their journals at a
              description: >-
                The deployed code does not repeat the calls of their earlier runs, so they cannot continue.
                In "queue://r/a/orders" of tenant 2, an earlier run called step "charge", and this run called step "pay" instead.
                In "queue://r/a/mails" of tenant 1, an earlier run called step "{{ $value }} %s", and this run ended without calling it.
                fitz status names a job and both steps. Roll back the change, or say what it means with patched, added or removed.
                The jobs then continue.
          - exp_labels: {severity: ticket, job: brokers, instance: b}
            exp_annotations:
              summary: Flows have diverged from their journals at b
              description: >-
                The deployed code does not repeat the calls of their earlier runs, so they cannot continue.
                This alert names the steps only for queues that queue_metrics selects.
                fitz status names a job and both steps. Roll back the change, or say what it means with patched, added or removed.
                The jobs then continue.

  - name: results that are deleted early are reported
    interval: 1m
    input_series:
      - {series: 'fitz_queue_results_evicted_total{job="brokers", instance="a"}', values: 0x5 9x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FitzJobResultsEvicted"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: the budget of the index is reported before it is full, unless there is none
    interval: 1m
    input_series:
      - {series: 'fitz_queue_index_bytes{job="brokers", instance="a"}', values: 50x10 65x9 0x10}
      - {series: 'fitz_queue_index_limit_bytes{job="brokers", instance="a"}', values: 100x30}
      - {series: 'fitz_queue_index_bytes{job="brokers", instance="b"}', values: 50x30}
      - {series: 'fitz_queue_index_limit_bytes{job="brokers", instance="b"}', values: 0x30}
      - {series: 'fitz_queue_stalled{job="brokers", instance="a", cause="room"}', values: 0x20 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="FitzQueueIndexNearLimit"}', value: 1}
      - expr: *firing
        eval_time: 29m
        exp_samples:
          - {labels: '{alertname="FitzJobsWaitForRoom"}', value: 1}

  - name: a wait for room names the limit and the largest flow of each tenant of its broker
    interval: 1m
    input_series:
      - {series: 'fitz_queue_stalled{job="brokers", instance="a", cause="room"}', values: 1x10}
      - {series: 'fitz_queue_room_wait_info{job="brokers", instance="a", family="2", limit="storage_quota", flow="7"}', values: 1x10}
      - {series: 'fitz_queue_stalled{job="brokers", instance="b", cause="room"}', values: 1x10}
      - {series: 'fitz_queue_room_wait_info{job="brokers", instance="b", family="1", limit="queue_bytes_max"}', values: 1x10}
    alert_rule_test:
      - alertname: FitzJobsWaitForRoom
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: ticket, job: brokers, instance: a, cause: room}
            exp_annotations:
              summary: Flows at a have no room for their next step or their result
              description: >-
                Tenant 2 is at the limit storage_quota, and the flow of job 7 holds most.
                fitz status names the queues. To make room, let the largest flow end or cancel it, drop dead letters, purge a queue, or
                raise the limit. At storage_reserve_bytes, give the disk more space.
          - exp_labels: {severity: ticket, job: brokers, instance: b, cause: room}
            exp_annotations:
              summary: Flows at b have no room for their next step or their result
              description: >-
                Tenant 1 is at the limit queue_bytes_max.
                fitz status names the queues. To make room, let the largest flow end or cancel it, drop dead letters, purge a queue, or
                raise the limit. At storage_reserve_bytes, give the disk more space.

  - name: a pause is reported only when it lasts, and evicted records at once
    interval: 1m
    input_series:
      - {series: 'fitz_queue_paused{job="brokers", instance="a"}', values: 1x400}
      - {series: 'fitz_queue_records_evicted_total{job="brokers", instance="a"}', values: 0x55 9x345}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="FitzJobRecordsEvicted"}', value: 1}
      - expr: *firing
        eval_time: 6h10m
        exp_samples:
          - {labels: '{alertname="FitzQueuePaused"}', value: 1}

  - name: a gap in a stream of endings is reported at once
    interval: 1m
    input_series:
      - {series: 'fitz_queue_ending_gaps_total{job="brokers", instance="a"}', values: 0x55 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="FitzJobEndingsMissing"}', value: 1}

  - name: a connector that moves to another runner, with its counts and a shrinking lag, is silent
    interval: 1m
    input_series:
      - {series: 'fitz_connect_running{job="fitz-connect", instance="a", connector="in"}', values: 1x20 stale}
      - {series: 'fitz_connect_running{job="fitz-connect", instance="b", connector="in"}', values: _x22 0 1x40}
      - {series: 'fitz_connect_dead_total{job="fitz-connect", instance="a", connector="in"}', values: 7x20 stale}
      - {series: 'fitz_connect_dead_total{job="fitz-connect", instance="b", connector="in"}', values: _x22 7x41}
      - {series: 'fitz_connect_lag_messages{job="fitz-connect", instance="a", connector="in"}', values: 0x20 stale}
      - {series: 'fitz_connect_lag_messages{job="fitz-connect", instance="b", connector="in"}', values: _x22 9000-100x41}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[1h])
        eval_time: 60m
        exp_samples: []

  - name: the last runner dies, which is not reported as a dead broker or a failing connector
    interval: 1m
    input_series:
      - {series: 'up{job="fitz-connect", instance="a"}', values: 1x10 0x110}
      - {series: 'fitz_connect_running{job="fitz-connect", instance="a", connector="in"}', values: 1x10 stale}
      - {series: 'fitz_connect_running{job="fitz-connect-other", instance="b", connector="in"}', values: 1x120}
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples: []
      - expr: *firing
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="FitzConnectRunnerDown"}', value: 1}
          - {labels: '{alertname="FitzConnectorHasNoRunner"}', value: 1}

  - name: connectors that stay down or fail in a loop page until they recover, and a short outage does not
    interval: 1m
    input_series:
      - {series: 'fitz_connect_running{job="fitz-connect", instance="a", connector="down"}', values: 1x5 0x14 1x10}
      - {series: 'fitz_connect_running{job="fitz-connect", instance="a", connector="loop"}', values: 1x5 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1x10}
      - {series: 'fitz_connect_running{job="fitz-connect", instance="a", connector="short"}', values: 1x14 0 0 0 1x13}
    promql_expr_test:
      - expr: &connectors count by (alertname, connector) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzConnectorNotRunning", connector="down"}', value: 1}
          - {labels: '{alertname="FitzConnectorNotRunning", connector="loop"}', value: 1}
      - expr: *firing
        eval_time: 28m
        exp_samples: []

  - name: a lag is reported when it grows or stays at a sink's limit
    interval: 1m
    input_series:
      - {series: 'fitz_connect_lag_messages{job="fitz-connect", instance="a", connector="grows"}', values: 0+50x40}
      - {series: 'fitz_connect_lag_messages{job="fitz-connect", instance="a", connector="limit"}', values: 0 10000x40}
      - {series: 'fitz_connect_lag_messages{job="fitz-connect", instance="a", connector="idle"}', values: 0x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 25m
        exp_samples: []
      - expr: *connectors
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="FitzConnectorLagGrows", connector="grows"}', value: 1}
          - {labels: '{alertname="FitzConnectorLagGrows", connector="limit"}', value: 1}

  - name: one dead letter of a connector is reported for an hour
    interval: 1m
    input_series:
      - {series: 'fitz_connect_dead_total{job="fitz-connect", instance="a", connector="in"}', values: 0x5 1x70}
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="FitzConnectorDeadLetters"}', value: 1}
      - expr: *firing
        eval_time: 70m
        exp_samples: []

  - name: rejected webhooks are reported while they continue, and one burst is not
    interval: 1m
    input_series:
      - {series: 'fitz_connect_rejected_total{job="fitz-connect", instance="a", connector="secret"}', values: 0+1x20 20x20}
      - {series: 'fitz_connect_rejected_total{job="fitz-connect", instance="a", connector="stray"}', values: 0 50x40}
    promql_expr_test:
      - expr: *connectors
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="FitzConnectorRejectsWebhooks", connector="secret"}', value: 1}
      - expr: *firing
        eval_time: 35m
        exp_samples: []

  - name: a stream consumer without workers is reported before retention takes its records after an hour
    interval: 1m
    input_series:
      - {series: 'fitz_stream_consumer_stopped_seconds{job="brokers", instance="a", family="1"}', values: 0+60x70}
      - {series: 'fitz_stream_consumer_retention_ratio{job="brokers", instance="a", family="1"}', values: 0+0.0167x59 1x10}
      - {series: 'fitz_stream_consumer_removed_total{job="brokers", instance="a"}', values: 0x60 5+5x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="FitzConsumerStopped"}', value: 1}
      - expr: *firing
        eval_time: 47m
        exp_samples:
          - {labels: '{alertname="FitzConsumerStopped"}', value: 1}
          - {labels: '{alertname="FitzConsumerNearRetention"}', value: 1}
      - expr: *firing
        eval_time: 63m
        exp_samples:
          - {labels: '{alertname="FitzConsumerStopped"}', value: 1}
          - {labels: '{alertname="FitzConsumerNearRetention"}', value: 1}
          - {labels: '{alertname="FitzConsumerMissedRecords"}', value: 1}
