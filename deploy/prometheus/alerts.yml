# Alerting rules for brokers and connectors. Each says why it matters and what to look at first. promtool check rules deploy/prometheus/alerts.yml
# Labels of severity: page is for now, ticket is for this week.
groups:
  - name: fitz
    rules:
      # A dead broker exports nothing, so its target is recognised by its job name or by what it exported in the last week.
      - alert: FitzDown
        expr: up{job=~".*fitz.*", job!~".*fitz.connect.*"} == 0 or (up == 0 and on (job, instance) last_over_time(fitz_ready[7d]))
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          description: >-
            The broker has exited or hangs, or Prometheus cannot reach its admin listener or has the wrong admin token. Look at the end of
            the broker's log. After exit status 2, systemd does not restart it. A broker that waits for its secret store answers only probes.

      - alert: FitzTargetsGone
        expr: count by (job) (last_over_time(fitz_ready[1d])) unless count by (job) (up)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "job {{ $labels.job }} has no broker left to scrape"
          description: >-
            Service discovery has dropped every broker of this job, so no other alert can fire for them. Check the deployment. If the job
            was retired on purpose, this alert resolves after a day.

      - alert: FitzRestartsRepeatedly
        expr: changes(fitz_start_time_seconds[30m]) >= 3
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} restarted at least 3 times in 30 minutes"
          description: >-
            Every restart ends all leases and sessions. Look at the log before each start for a failed disk, and at the kernel log for
            out-of-memory kills.

      - alert: FitzExpiryLate
        expr: histogram_quantile(0.99, sum by (le, job, instance) (rate(fitz_lease_expiry_lag_seconds_bucket[5m]))) > 0.05
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} ends leases late"
          description: >-
            One in a hundred leases outlives its deadline by more than lease_expiry_lag_ms. Waiters get their turn late; who checks fencing
            tokens stays safe. Look at CPU, at garbage collection and at unfinished fan-outs.

      - alert: FitzRestarted
        expr: changes(fitz_start_time_seconds[10m]) > 0 or fitz_start_time_seconds != last_over_time(fitz_start_time_seconds[1d] offset 10m)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} began a new lifetime"
          description: >-
            Every lease, waiter and registration of the old one is gone, and fencing tokens start anew. Clients see it by the lifetime id. If nobody
            restarted it, look at the end of its log.

      - alert: FitzNotReady
        expr: fitz_ready == 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} takes no new sessions"
          description: >-
            Look at fitz status. A broker that is starting waits for an issuer or a listen address, which its log names, or opens its store. One
            that is draining waits for sessions until drain_grace_ms is over; a second signal ends the wait. A cluster node gives its reason at
            /readyz and in its log.

      - alert: FitzConnectionsNearLimit
        expr: fitz_connections / fitz_connections_limit > 0.9
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has few places left for connections"
          description: >-
            At connections_max nobody is refused: further connections wait in the backlog of the system and time out there. Raise the setting together with
            the limit of descriptors, or find who opens so many.

      - alert: FitzAcceptFails
        expr: increase(fitz_accept_failures_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot accept at {{ $labels.listener }}"
          description: The system gives it no connection, mostly for want of file descriptors. The log names the error.

      - alert: FitzPreauthEvictions
        expr: rate(fitz_preauth_evictions_total[10m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} drops connections before their first record"
          description: >-
            More connections than {{ $labels.bound }} allows say nothing for seconds. That is a flood, a port scan, or a load balancer whose health check only connects. Lines of
            the log with the reason connect_timeout name the addresses.

      - alert: FitzLogDropped
        expr: increase(fitz_log_dropped_lines_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} drops lines of its log"
          description: >-
            Nobody reads its standard error, or not fast enough. The broker goes on, but what it has to say is lost. Look at the program that takes the log, and at the
            disk behind it.

      - alert: FitzSlowConsumers
        expr: sum by (job, instance) (rate(fitz_session_closes_total{reason=~"slow_consumer|write_timeout"}[10m])) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} closes sessions that do not read"
          description: >-
            A closed session loses its leases, and nobody else gets them before its client must have noticed. Look at the clients whose addresses the log names: a consumer that blocks, a starved process, a network that
            loses packets.

      - alert: FitzNotificationsDropped
        expr: rate(fitz_lease_notify_dropped_total[10m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} drops notifications"
          description: >-
            Readers are slower than changes. Their registrations end openly and their observers list again, which costs more than it saves; ask for narrower selectors.

      - alert: FitzListingsRefused
        expr: rate(fitz_lease_list_refused_total[10m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses listings: {{ $labels.bound }}"
          description: >-
            More listings than that are kept between two pages, so that new ones wait. Look for clients that take the first page of many listings and leave
            the rest; raise the setting if all of them are read on.

      - alert: FitzOutboundQueuesNearLimit
        expr: fitz_outbound_queue_bytes / fitz_outbound_queue_limit_bytes > 0.8
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is about to close its slowest sessions"
          description: >-
            Beyond outbound_total_bytes_max registrations end with their queued notifications, and then the sessions with the largest queues are closed, with their
            leases. See the largest queue and the read pauses.

      - alert: FitzReceiveBuffersNearLimit
        expr: fitz_receive_buffer_bytes / fitz_receive_buffer_limit_bytes > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} holds many half messages"
          description: Large messages wait for room soon. Peers that begin messages and do not end them are closed after session_read_timeout_ms.

      - alert: FitzRequestsWait
        expr: fitz_lease_mailbox_commands > 100
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has more requests than turns"
          description: >-
            Requests wait for their tenant and are refused as busy beyond domain_mailbox_max. Look for wide fan-outs and for listings of everything; more tenants
            are served side by side.

      - alert: FitzFanoutBehind
        expr: fitz_lease_fanout_jobs > 100
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is behind with notifications"
          description: Changes come faster than they can be told. Beyond lease_fanout_jobs_max the tenant takes no request until it has caught up.

      - alert: FitzWrongFencingTokens
        expr: rate(fitz_lease_fence_rejects_total[10m]) > 0.1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses holders with old fencing tokens"
          description: Somebody goes on with a lease that was lost. Requests fail as they should; the resource behind the lease must compare tokens, too.

      - alert: FitzTokensRefused
        expr: sum by (job, instance, reason) (rate(fitz_auth_refusals_total[10m])) > 0.1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses tokens: {{ $labels.reason }}"
          description: A client with an old token, a wrong audience, a key that was rotated on one side only, or an attacker. The log names addresses.

      - alert: FitzKeySetNotRefreshed
        expr: increase(fitz_jwks_refreshes_total{result="failed"}[30m]) > 0 and on (job, instance) (increase(fitz_jwks_refreshes_total{result="ok"}[30m]) == 0)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot refresh a key set"
          description: The keys that it has stay in service. After a rotation at the issuer new tokens are refused.

      - alert: FitzReloadFailed
        expr: fitz_reload_rejected > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} did not take a changed {{ $labels.kind }}"
          description: >-
            The previous content stays in service until the file is fixed, including any token, key or principal that the change removes.
            The log and fitz overview say what is wrong; a restart would fail.

      - alert: FitzRotationUnfinished
        expr: fitz_auth_second_secret > 0
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has accepted two HMAC secrets for a day"
          description: The old secret still signs valid JWTs. Once every client has a new JWT, rename the second secret's file over the first.

      - alert: FitzCertificateEnds
        expr: >-
          fitz_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400 and fitz_tls_certificate_expiry_timestamp_seconds > 0
          unless fitz_vault_certificate_lifetime_seconds
        for: 1h
        labels: {severity: page}
        annotations:
          summary: "The certificate of {{ $labels.listener }} at {{ $labels.instance }} ends within a week"
          description: Clients refuse the listener afterwards. Replace the files; they are read again within ten seconds without a restart.

      - alert: FitzVaultFails
        expr: fitz_vault_failing > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot renew {{ $labels.source }}"
          description: The secret store is unreachable, sealed or rejects the broker; the log says which. The last content stays in service, but a restart would wait.

      - alert: FitzVaultCertificateEnds
        expr: fitz_tls_certificate_expiry_timestamp_seconds - time() < fitz_vault_certificate_lifetime_seconds / 4
        labels: {severity: page}
        annotations:
          summary: "The certificate of {{ $labels.listener }} at {{ $labels.instance }} is overdue for renewal"
          description: The secret store should have replaced it halfway through its lifetime, and only a quarter is left. The log says why it has not.

      - alert: FitzTLSHandshakesFail
        expr: sum by (job, instance, reason) (rate(fitz_tls_handshake_failures_total{reason!="closed"}[10m])) > 0.5
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} fails TLS handshakes: {{ $labels.reason }}"
          description: certificate is a trust problem of one side, protocol a client that is too old or speaks no TLS, timeout a peer that connects and says nothing.

      - alert: FitzCallsWait
        expr: fitz_rpc_waiting_calls > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Calls at {{ $labels.instance }} wait for credit"
          description: Their workers are all busy, stuck or gone. /v1/rpc/workers?family=N&pattern=rpc://** shows whose credit is used up; add workers or raise their concurrency.

      - alert: FitzStoreNotOpen
        expr: fitz_storage_open == 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses KV, queues, streams and schedules"
          description: >-
            It has found no directory that it can write, or is still reading its data. /v1/status has the reason. A broker that is meant for leases, notices and calls
            alone runs with --storage memory.

      - alert: FitzStorageCorrupt
        expr: fitz_storage_corruptions_total > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data"
          description: >-
            Requests that need this data fail, and so do backups. Everything else is served. The log and /v1/status name the file. Check the disk, stop the broker,
            and copy what is intact with fitzd salvage or restore a backup.

      - alert: FitzStorageReserveReached
        expr: fitz_storage_free_bytes < fitz_storage_reserve_bytes
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} takes no more data"
          description: >-
            Whatever adds data is refused; reading and removing go on. Enlarge the file system, or purge queues, drop records and delete keys. An old snapshot keeps
            what was removed. Never remove a file of the data directory. A cluster continues while a majority of its nodes has room.

      - alert: FitzStorageNearReserve
        expr: fitz_storage_free_bytes < 2 * fitz_storage_reserve_bytes
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has little room left for data"
          description: >-
            At storage_reserve_bytes it refuses whatever adds data. Look for streams without retention, queues without consumers and other users of the file system.

      - alert: FitzFamilyStorageFull
        expr: fitz_family_storage_full == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Tenant {{ $labels.family }} at {{ $labels.instance }} cannot add data"
          description: >-
            It has reached its storage_quota, or the remaining space is reserved for other tenants; /v1/status says which. It can still read and delete.
            Have it delete data, raise its quota or enlarge the file system.

      - alert: FitzFamilyFrozen
        expr: fitz_family_frozen_with_data > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Tenant {{ $labels.family }} at {{ $labels.instance }} turns its clients away"
          description: >-
            A move or an import has not finished. If the tenant serves elsewhere, remove this copy with fitz family drop. Otherwise
            finish the move, or abandon it with fitz family thaw. Never thaw both copies.

      - alert: FitzExportWaits
        expr: fitz_storage_exports_waiting > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "An export at {{ $labels.instance }} waits for a backup or another export"
          description: A tenant that is being moved is down meanwhile. Stop the running fitz backup to let the export begin, and repeat the backup afterwards.

      - alert: FitzFlushSlow
        expr: histogram_quantile(0.99, sum by (le, job, instance) (rate(fitz_storage_flush_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} flushes slowly"
          description: >-
            One in a hundred flushes takes more than 100 ms. Every durable write waits that long, and storage_flush_ms no longer holds. Look at the load and the
            throughput limit of the disk.

      - alert: FitzDiskHangs
        expr: fitz_storage_writing_seconds > 10
        labels: {severity: page}
        annotations:
          summary: "A write of {{ $labels.instance }} does not return"
          description: >-
            No change is answered meanwhile, and requests end at their deadlines with an unknown outcome. Leases, notices and calls go on. Look at the log of the
            kernel, and at the connection to the volume.

      - alert: FitzWriteStalls
        expr: increase(fitz_storage_write_stalls_total[10m]) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Writes of {{ $labels.instance }} wait for compactions"
          description: >-
            Data comes faster than the disk can sort it. A larger storage_memtable_bytes takes up bursts; a lasting load needs a faster disk.

      - alert: FitzQueueMessageOld
        expr: fitz_queue_oldest_seconds > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A message at {{ $labels.instance }} has waited for a quarter of an hour"
          description: >-
            Its consumers are gone or too few, or it fails again and again. /v1/queues?family=N&selector=queue://** has the age for each queue; queue_attempts_max sets
            failing messages aside. fitz queue info shows whether a limit holds it back. Paused queues are left out.

      # One of several tenants is rejected from about 70% on, because the others keep their shares.
      - alert: FitzQueueIndexNearLimit
        expr: fitz_queue_index_bytes / (fitz_queue_index_limit_bytes > 0) > 0.6
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The backlog of jobs at {{ $labels.instance }} is about to fill its memory"
          description: >-
            At queue_index_total_bytes_max sends are rejected, and new flows wait. fitz overview names the tenant.
            Start or add workers, drop dead letters, or give every node more memory.

      - alert: FitzJobsWaitForRoom
        expr: fitz_queue_stalled{cause="room"} > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Flows at {{ $labels.instance }} have no room for their next step or their result"
          description: >-
            {{ range printf "fitz_queue_room_wait_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            Tenant {{ .Labels.family }} is at the limit {{ .Labels.limit }}
            {{- with .Labels.flow }}, and the flow of job {{ . }} holds most{{ end -}}.
            {{ end -}}
            fitz status names the queues. To make room, let the largest flow end or cancel it, drop dead letters, purge a queue, or
            raise the limit. At storage_reserve_bytes, give the disk more space.

      - alert: FitzQueueGroupStuck
        expr: fitz_queue_stalled{cause=~"group|unique_key|dead_letter"} > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Jobs are stuck behind an earlier one at {{ $labels.instance }}"
          description: >-
            The first job of a group or unique key fails or does not finish. fitz overview names the queue and the job,
            and fitz queue get shows its error. Fix or cancel it, or set max_attempts. Retry or drop a dead letter
            that holds its group. A suspended job holds its group too; fitz queue steps shows what it waits for.

      - alert: FitzQueueWithoutWorker
        expr: fitz_queue_stalled{cause=~"no_worker|stranded"} > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Ready jobs have no worker at {{ $labels.instance }}"
          description: >-
            No consumer is connected, or none can take their large bodies or attachments. fitz overview names the queue.

      - alert: FitzQueueSlotHeld
        expr: fitz_queue_stalled{cause=~"cancelled_job|lost_session"} > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A cancelled job or a lost worker holds a slot at {{ $labels.instance }}"
          description: >-
            It stays held until the reservation expires. fitz overview names the job. If its worker is dead,
            fitz queue cancel --free-slot removes the job and frees the slot.

      - alert: FitzJobWithoutProgress
        expr: fitz_queue_jobs_without_progress > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A job runs without progress at {{ $labels.instance }}"
          description: >-
            fitz overview names the job, and the broker's log its worker. If the handler hangs, restart the worker and give it
            a timeout. If the job only takes long, let it report progress, or raise queue_stall_ms.

      - alert: FitzFlowDiverged
        expr: fitz_queue_diverged_jobs > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Flows have diverged from their journals at {{ $labels.instance }}"
          description: >-
            The deployed code does not repeat the calls of their earlier runs, so they cannot continue.
            {{ range printf "topk(5, fitz_queue_route_diverged_jobs{job=%q,instance=%q})" $labels.job $labels.instance | query -}}
            In {{ printf "%q" .Labels.route }} of tenant {{ .Labels.family }}, {{ .Labels.difference }}.
            {{ else -}}
            This alert names the steps only for queues that queue_metrics selects.
            {{ end -}}
            fitz status names a job and both steps. Roll back the change, or say what it means with patched, added or removed.
            The jobs then continue.

      - alert: FitzQueuePaused
        expr: fitz_queue_paused > 0
        for: 6h
        labels: {severity: ticket}
        annotations:
          summary: "A queue at {{ $labels.instance }} has been paused for six hours"
          description: >-
            It delivers nothing, while its jobs pile up and expire. fitz queue ls names it, and fitz queue resume ends the pause.

      - alert: FitzJobRecordsEvicted
        expr: increase(fitz_queue_records_evicted_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} deletes the records of finished jobs early"
          description: >-
            A tenant has reached queue_records_max, so clients lose the states and results of jobs. Shorten keep_finished, or raise the limit.

      - alert: FitzJobResultsEvicted
        expr: increase(fitz_queue_results_evicted_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} deletes the results of jobs before their day is over"
          description: >-
            Reading such a result fails with queue.result_dropped. The broker's log names the tenant and the limit. Raise it,
            or send jobs whose results nobody reads with a keep_finished of 0.

      - alert: FitzJobEndingsMissing
        expr: increase(fitz_queue_ending_gaps_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} could not append the endings of jobs to their stream"
          description: >-
            The jobs have ended, but readers of that stream will not learn of it. The log names the queue and the cause.

      - alert: FitzQueueFailing
        expr: fitz_queue_failing > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Every attempt fails in a queue at {{ $labels.instance }}"
          description: >-
            Its last five attempts or more have failed, and no job has succeeded since. fitz overview names the queue,
            and fitz queue peek --json shows the errors.

      - alert: FitzDeadLetters
        expr: fitz_queue_messages{state="dead"} > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has dead letters"
          description: >-
            Messages were rejected, have expired or have used their last attempt; fitz queue dead ls shows why.
            They stay, and count for the bounds of their queue, until an operator returns or drops them with fitz queue dead.

      - alert: FitzSchedulesLate
        expr: histogram_quantile(0.99, sum by (le, job, instance) (rate(fitz_schedule_lag_seconds_bucket[10m]))) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} delivers schedules late"
          description: >-
            A minute takes more than a second to deliver. It is claimed on the disk first, so look at the time of a flush, then at CPU and at how many definitions share
            the minute.

      - alert: FitzRetentionBehind
        expr: min_over_time(fitz_stream_retention_backlog[30m]) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Retention at {{ $labels.instance }} does not catch up"
          description: >-
            Streams have held more than their rules allow for half an hour, and the disk fills. Look at write stalls, and at /v1/streams?family=N&selector=stream://** for
            the streams that grow.

      - alert: FitzConsumerNearRetention
        expr: fitz_stream_consumer_retention_ratio >= 0.75
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "A stream consumer of tenant {{ $labels.family }} at {{ $labels.instance }} is about to miss records"
          description: >-
            Records that it has not read take three quarters of their stream's age or size limit, and retention removes them when they reach it.
            fitz stream consumer ls names the consumer. Start or repair its workers, raise its window, or raise the retention.

      - alert: FitzConsumerMissedRecords
        expr: increase(fitz_stream_consumer_removed_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A stream consumer at {{ $labels.instance }} may have missed records"
          description: >-
            Retention or a deletion removed up to {{ $value | humanize }} records before they became jobs; some may not have matched
            the consumer's selector or filter. The log and fitz stream consumer ls name the consumer.

      - alert: FitzConsumerStopped
        expr: fitz_stream_consumer_stopped_seconds >= 300
        labels: {severity: ticket}
        annotations:
          summary: "A stream consumer of tenant {{ $labels.family }} at {{ $labels.instance }} has stopped"
          description: >-
            It has made no job for five minutes although records wait: no job of its window finishes, its queue or the disk is full, or a record is corrupt.
            fitz stream consumer ls shows the reason, and fitz queue info the stream whose first job keeps failing.

  # Only the nodes of a cluster export these metrics. Give each cluster a scrape job of its own.
  - name: fitz-cluster
    rules:
      - alert: FitzClusterNoLeader
        expr: fitz_cluster_has_leader == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: >-
            This node serves no clients. If the other nodes report the same, the majority is lost: start the missing nodes. Otherwise this
            node is cut off. fitz cluster status shows which nodes it reaches.

      - alert: FitzClusterQuorumAtRisk
        expr: fitz_cluster_voters_reachable <= floor(fitz_cluster_voters / 2) + 1 and fitz_cluster_is_leader == 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "The cluster of {{ $labels.instance }} stops if one more node fails"
          description: >-
            The leader reaches only a bare majority of the voters. Start the missing nodes, with an empty data directory if their disk is
            lost, and restart no other node until they vote.

      - alert: FitzClusterNodeUnreachable
        expr: fitz_cluster_voters_reachable < fitz_cluster_voters and fitz_cluster_is_leader == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The leader {{ $labels.instance }} does not reach every voter"
          description: >-
            fitz cluster status names the node. If its process runs, check the network and the cluster port, and its log for a rejected
            certificate.

      - alert: FitzClusterNodeLags
        expr: fitz_cluster_lag_entries > 10000 and on (job, instance) fitz_cluster_is_leader == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.node }} lags behind the leader {{ $labels.instance }}"
          description: >-
            It cannot take over, and writes would wait for it if another node failed. Check its disk, its free space and its link to the leader.
            A node that is receiving a snapshot lags until that is complete.

      - alert: FitzClusterClockDiffers
        expr: max by (job, node) (fitz_cluster_differences{group="clock"}) == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of node {{ $labels.node }} differs from the others'"
          description: >-
            Check the time synchronization of all nodes; fitz cluster status shows the difference. The node does not lead while another
            can. If only two nodes run, data expires by the earlier clock.

      - alert: FitzClusterSettingDiffers
        expr: max by (job, node, setting) (fitz_cluster_differences{group!="clock"}) == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.node }} has a different {{ $labels.setting }}"
          description: >-
            The leader's settings apply to all clients, so the next failover can change how the cluster behaves. Give all nodes the same
            value, one node after the other.

      - alert: FitzClusterRetentionPaused
        expr: fitz_cluster_retention_paused == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Stream retention is paused on the leader {{ $labels.instance }}"
          description: >-
            No majority of the nodes has the leader's stream_retention, so streams keep all records and grow. Give all nodes the same
            rules, or hand over to a node that has the majority's.

      - alert: FitzClusterNodeLacksFiles
        expr: fitz_cluster_missing_files > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} lacks attachment files"
          description: >-
            These files have fewer copies than the other data. If the number does not fall, the node's log says why: it has no space, or no
            reachable node has the file.

      - alert: FitzClusterLeaderFlaps
        expr: max by (job) (increase(fitz_cluster_leader_changes_total[30m])) > 5
        labels: {severity: page}
        annotations:
          summary: "The cluster of job {{ $labels.job }} keeps changing its leader"
          description: >-
            Every change ends all leases and sessions. Look for packet loss between the nodes, CPU starvation, and disk writes that take
            longer than cluster_disk_write_ms.

      - alert: FitzClusterLinksRejected
        expr: increase(fitz_cluster_link_refusals_total[5m]) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting connections on its cluster port"
          description: >-
            The log gives the peer and the reason: a node of another cluster, a duplicate name, a wrong or expired certificate,
            or listeners that differ between the nodes.

      - alert: FitzClusterNodeLowOnSpace
        expr: (fitz_cluster_free_bytes > 0) < on (job) group_left () 2 * max by (job) (fitz_storage_reserve_bytes)
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has little room left for data"
          description: >-
            Below half of storage_reserve_bytes a node stops replicating, which leaves the cluster without its spare. Enlarge its file
            system or delete data.

  # Runners of fitz-connect export these metrics. Give the runners of each tenant a scrape job of their own, with
  # fitz-connect in its name. A connector moves between runners, so its rules ignore the instance.
  - name: fitz-connect
    rules:
      - alert: FitzConnectRunnerDown
        expr: up{job=~".*fitz.connect.*"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The runner {{ $labels.instance }} does not answer scrapes"
          description: >-
            Its connectors have moved to another runner, if there is one. Look at the end of its log, and at the metrics
            address in its file.

      - alert: FitzConnectorHasNoRunner
        expr: count by (job, connector) (last_over_time(fitz_connect_running[1d])) unless count by (job, connector) (fitz_connect_running)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No runner has the connector {{ $labels.connector }}"
          description: >-
            The runners are down or cannot reach the broker; look at their logs. If the connector was removed on purpose,
            silence this alert, which resolves after a day.

      # The average also catches a connector that connects and fails in a loop.
      - alert: FitzConnectorNotRunning
        expr: >-
          max by (job, connector) (avg_over_time(fitz_connect_running[5m]) and fitz_connect_running) < 0.5
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The connector {{ $labels.connector }} is not running"
          description: >-
            fitz-connect ls shows its state and the reason. A retrying connector resumes when its server or queue recovers.
            A stopped one needs a change to its definition or to the runner's file.

      # A sink stops counting at a limit, so a lag that stays level counts as growing.
      - alert: FitzConnectorLagGrows
        expr: max by (job, connector) (fitz_connect_lag_messages) >= max by (job, connector) (fitz_connect_lag_messages offset 15m > 0)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The connector {{ $labels.connector }} has not reduced its lag for half an hour"
          description: >-
            Messages arrive faster than it moves them, and a source's server may drop the oldest. Look for retries in
            fitz-connect ls. If there are none, raise limits.in_flight.

      - alert: FitzConnectorDeadLetters
        expr: sum by (job, connector) (increase(fitz_connect_dead_total[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "The connector {{ $labels.connector }} made dead letters in the last hour"
          description: >-
            fitz queue dead ls shows why. They are in a sink's own queue, or in queue://fitz-connect/dead/NAME, and stay
            there after this alert resolves.

      # A public port gets stray requests, so only rejections that continue count.
      - alert: FitzConnectorRejectsWebhooks
        expr: sum by (job, connector) (increase(fitz_connect_rejected_total[10m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The connector {{ $labels.connector }} keeps rejecting webhooks"
          description: >-
            The runner's log gives the reason, such as a secret that changed on one side only, or a wrong clock. Some senders
            never retry, so ask them to redeliver afterwards.

      - alert: FitzConnectReloadFailed
        expr: fitz_connect_reload_rejected > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "The runner {{ $labels.instance }} did not take a changed file of {{ $labels.endpoint }}"
          description: The endpoint keeps its previous secrets and certificates until the file is fixed. The runner's log says what is wrong.
