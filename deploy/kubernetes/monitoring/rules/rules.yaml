apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: keelson
spec:
  groups:
    - name: keelson
      rules:
        - alert: KeelsonNobodyLeads
          expr: sum(keelson_coordinator_leading) < 1 or absent(keelson_coordinator_leading)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: The cluster has no leader. Volumes stay usable, but no changes are possible.
            command: keelson cluster status --last-known
        - alert: KeelsonCoordinatorAway
          expr: up{job=~".*keelson.*"} == 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Coordinator {{ $labels.instance }} is not responding.
            command: keelson cluster status
        - alert: KeelsonCommitsSlow
          expr:
            histogram_quantile(0.99, sum by (le) (rate(keelson_commit_duration_seconds_bucket[10m]))) >
            0.5
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The 99th percentile of commit latency is {{ $value | humanizeDuration }}.
            command: keelson cluster status
        - alert: KeelsonControllerFails
          expr: max by (controller) (keelson_controller_failing) == 1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: Controller {{ $labels.controller }} is failing; see cluster status.
            command: keelson cluster status
        - alert: KeelsonStoreMemberUnwell
          expr: min by (endpoint) (keelson_store_member_healthy) == 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: etcd member {{ $labels.endpoint }} is unhealthy.
            command: keelson cluster status
        - alert: KeelsonStoreNearlyFull
          expr: min(keelson_store_free_bytes) < 2 ^ 30
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value | humanize1024 }}B are free for the store. A full store rejects changes."
            command: keelson cluster status
        - alert: KeelsonAuthorityEnds
          expr: min(keelson_authority_expiry_timestamp_seconds) - time() < 90 * 86400
          labels:
            severity: warning
          annotations:
            summary: The cluster CA certificate expires in {{ $value | humanizeDuration }}.
            command: keelson cluster status
        - alert: KeelsonBackupOld
          expr: max(keelson_findings{reason="BackupOld"}) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: The backup of the cluster state is missing, overdue or older than a week.
            command: keelson cluster backup create keelson.backup
        - alert: KeelsonNodeOffline
          expr: max by (node) (keelson_node_online) == 0 unless on ()
            keelson_findings{reason="HostOffline",urgency="soon"}
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Node {{ $labels.node }} has been offline for five minutes.
            command: keelson node show {{ $labels.node }}
        - alert: KeelsonBmcUnusable
          expr: min by (node) (keelson_node_bmc_usable) == 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: Node {{ $labels.node }} fails its fencing check, so its VMs may not fail over.
            command: keelson node power status {{ $labels.node }}
        - alert: KeelsonFencingFails
          expr: sum(increase(keelson_fencing_attempts_total{result="failed"}[5m])) > 0
          labels:
            severity: critical
          annotations:
            summary: An offline node could not be fenced. Its VMs and volumes may be waiting for it.
            command: keelson node power status
        - alert: KeelsonNodeJustLost
          expr: max by (node) (keelson_node_online) == 0 and max by (node)
            (max_over_time(keelson_node_online[90m])) == 1
          labels:
            severity: none
          annotations:
            summary: Node {{ $labels.node }} was lost within the last 90 minutes.
            command: keelson volume sync list
        - alert: KeelsonRackOffline
          expr: max by (rack) (keelson_node_online * on (node) group_left (rack) max by (node, rack)
            (keelson_node_info{rack!=""})) == 0 unless on ()
            keelson_findings{reason="HostOffline",urgency="soon"}
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: All nodes in rack {{ $labels.rack }} are offline.
            command: keelson node list --selector topology.kubernetes.io/rack={{ $labels.rack }}
        - alert: KeelsonClockNotInStep
          expr: min by (node) (keelson_node_clock_synchronized) == 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The clock of node {{ $labels.node }} is not synchronized.
            command: keelson node hardware show {{ $labels.node }} --metrics
        - alert: KeelsonDiskFails
          expr: sum by (node) (keelson_node_parts{part="disk",verdict=~"FAILING|FAILED"}) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} disks of node {{ $labels.node }} are failing or have failed."
            command: keelson disk list --troubled --node {{ $labels.node }}
        - alert: KeelsonDiskWornOut
          expr: max by (node, disk) (keelson_node_disk_wear_used_ratio) > 0.9
          for: 1h
          labels:
            severity: warning
          annotations:
            summary:
              Disk {{ $labels.disk }} of node {{ $labels.node }} has used {{ $value | humanizePercentage
              }} of its endurance.
            command: keelson disk list --troubled --node {{ $labels.node }}
        - alert: KeelsonHardwareFails
          expr: sum by (node, part) (keelson_node_parts{part!="disk",verdict=~"FAILING|FAILED"}) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Node {{ $labels.node }} has a failing {{ $labels.part }}.
            command: keelson node hardware show {{ $labels.node }} --section health
        - alert: KeelsonLinkUnsteady
          expr: max by (node, link) (increase(keelson_node_link_carrier_changes[1h])) > 6
          labels:
            severity: warning
          annotations:
            summary:
              Link {{ $labels.link }} of node {{ $labels.node }} changed carrier state {{ $value |
              humanize }} times within an hour.
            command: keelson node hardware show {{ $labels.node }} --section nics
        - alert: KeelsonVolumesFailed
          expr: max(keelson_findings{reason="VolumeFailed",urgency="now"}) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} volumes cannot be used."
            command: keelson volume list --sort-by phase
        - alert: KeelsonVolumesDegraded
          expr: sum(keelson_volumes{phase="Degraded"}) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} volumes are degraded."
            command: keelson volume list --sort-by phase
        - alert: KeelsonSoleCopyOffline
          expr: max(keelson_findings{reason="SoleCopyOffline",urgency="now"}) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} volumes wait for the offline node that has their latest writes."
            command: keelson cluster status
        - alert: KeelsonResyncStandsStill
          expr: sum(keelson_resyncs{state="Running"}) > 0 and on ()
            max(deriv(keelson_resync_remaining_bytes[10m])) >= 0
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} resyncs have made no progress for 30 minutes."
            command: keelson volume sync list
        - alert: KeelsonPoolNotReady
          expr: min by (node, pool) (keelson_pool_ready) == 0 unless on (node) keelson_node_online == 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Pool {{ $labels.node }}/{{ $labels.pool }} cannot be used.
            command: keelson pool show {{ $labels.node }}/{{ $labels.pool }}
        - alert: KeelsonPoolNearlyFull
          expr: max by (node, pool) (keelson_pool_free_bytes / (keelson_pool_size_bytes > 0)) < 0.1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: Pool {{ $labels.node }}/{{ $labels.pool }} has {{ $value | humanizePercentage }} left.
            command: keelson pool show {{ $labels.node }}/{{ $labels.pool }}
        - alert: KeelsonNoRoomForLostHost
          expr:
            max by (pool) (keelson_pool_size_bytes) > sum by (pool) (keelson_pool_free_bytes) and count by
            (pool) (keelson_pool_size_bytes) > 1
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: The replicas of a failed node would not fit into the other pools named {{ $labels.pool }}.
            command: keelson pool list --sort-by free
        - alert: KeelsonBackupMissing
          expr: max(keelson_findings{reason="BackupMissing"}) > 0
          for: 1h
          labels:
            severity: info
          annotations:
            summary: "{{ $value }} VMs and volumes have no backup."
            command: keelson backup status --at-risk
        - alert: KeelsonBackupOverdue
          expr: max(keelson_findings{reason="BackupOverdue"}) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} VMs and volumes have an overdue backup."
            command: keelson backup status --at-risk
        - alert: KeelsonBackupDamaged
          expr: max(keelson_findings{reason="BackupDamaged"}) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} backups are damaged and cannot be restored."
            command: keelson backup list --where status.damaged=true
        - alert: KeelsonBackupTargetFailed
          expr: max(keelson_findings{reason="BackupTargetFailed"}) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} backup targets have failed their check."
            command: keelson backup-target list
        - alert: KeelsonScheduleFailed
          expr: max(keelson_findings{reason="ScheduleFailed"}) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} schedules failed in their last run."
            command: keelson schedule list
        - alert: KeelsonMachinesFailed
          expr: sum(keelson_virtual_machines{phase="Failed"}) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} VMs have failed."
            command: keelson vm list --sort-by phase
        - alert: KeelsonMachinesNotReady
          expr: max(keelson_findings{reason="MachineNotReady",urgency="now"}) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} VMs should be running, but are not ready."
            command: keelson cluster status
        - alert: KeelsonQuotaNearlyUsed
          expr: max by (tenant, resource) (keelson_tenant_used_in_tree) / (max by (tenant, resource)
            (keelson_tenant_quota) > 0) > 0.9
          for: 1h
          labels:
            severity: info
          annotations:
            summary: Tenant {{ $labels.tenant }} uses {{ $value | humanizePercentage }} of its {{
              $labels.resource }}.
            command: keelson tenant show {{ $labels.tenant }}
        - alert: KeelsonNeedsPerson
          expr: max by (reason)
            (keelson_findings{reason!~"ControllerFails|StoreMemberUnwell|AuthorityEnds|HostOffline|HostUnsound|BmcUnusable|PoolUnsound|PoolFull|VolumeFailed|VolumeDegraded|SoleCopyOffline|MachineFailed|MachineNotReady|PoolNotReady|QuotaNearlyUsed|BackupMissing|BackupOverdue|BackupDamaged|BackupTargetFailed|ScheduleFailed"})
            > 0 unless on (reason) keelson_finding_cause_info{cause!=""}
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.reason }} affects {{ $value }} resources; see cluster status."
            command: keelson cluster status
