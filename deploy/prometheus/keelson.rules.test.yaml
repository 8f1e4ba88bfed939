# promtool test rules keelson.rules.test.yaml
rule_files: [keelson.rules.yaml]
evaluation_interval: 1m
tests:
  - name: fencing
    interval: 1m
    input_series:
      - { series: 'keelson_node_bmc_usable{node="n1"}', values: "0x20" }
      - { series: 'keelson_node_bmc_usable{node="n2"}', values: "1x20" }
      - { series: 'keelson_fencing_attempts_total{result="succeeded"}', values: "0+1x20" }
      - { series: 'keelson_fencing_attempts_total{result="failed"}', values: "0x10 1+1x9" }
    alert_rule_test:
      - { eval_time: 9m, alertname: KeelsonBmcUnusable }
      - { eval_time: 9m, alertname: KeelsonFencingFails }
      - eval_time: 12m
        alertname: KeelsonBmcUnusable
        exp_alerts:
          - exp_labels: { severity: warning, node: n1 }
            exp_annotations:
              summary: Node n1 fails its fencing check, so its VMs may not fail over.
              command: keelson node power status n1
      - eval_time: 12m
        alertname: KeelsonFencingFails
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: An offline node could not be fenced. Its VMs and volumes may be waiting for it.
              command: keelson node power status
  - name: coordinators
    interval: 1m
    input_series:
      - { series: 'keelson_coordinator_leading{instance="a"}', values: "1x5 0x20" }
      - { series: 'keelson_coordinator_leading{instance="b"}', values: "0x25" }
      - { series: 'up{job="keelson",instance="a"}', values: "1x25" }
      - { series: 'up{job="keelson",instance="b"}', values: "0x25" }
      - { series: 'up{job="other",instance="c"}', values: "0x25" }
      - { series: 'keelson_store_free_bytes{instance="a"}', values: "536870912x25" }
      - { series: 'keelson_controller_failing{instance="a",controller="healing"}', values: "1x25" }
      - { series: 'keelson_store_member_healthy{endpoint="etcd-1:2379"}', values: "0x25" }
    alert_rule_test:
      - { eval_time: 4m, alertname: KeelsonNobodyLeads }
      - eval_time: 10m
        alertname: KeelsonNobodyLeads
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The cluster has no leader. Volumes stay usable, but no changes are possible.
              command: keelson cluster status --last-known
      - eval_time: 10m
        alertname: KeelsonCoordinatorAway
        exp_alerts:
          - exp_labels: { severity: warning, job: keelson, instance: b }
            exp_annotations:
              summary: Coordinator b is not responding.
              command: keelson cluster status
      - eval_time: 10m
        alertname: KeelsonStoreNearlyFull
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 512MiB are free for the store. A full store rejects changes.
              command: keelson cluster status
      - eval_time: 15m
        alertname: KeelsonControllerFails
        exp_alerts:
          - exp_labels: { severity: warning, controller: healing }
            exp_annotations:
              summary: Controller healing is failing; see cluster status.
              command: keelson cluster status
      - eval_time: 10m
        alertname: KeelsonStoreMemberUnwell
        exp_alerts:
          - exp_labels: { severity: warning, endpoint: "etcd-1:2379" }
            exp_annotations:
              summary: etcd member etcd-1:2379 is unhealthy.
              command: keelson cluster status

  - name: hosts and their hardware
    interval: 1m
    input_series:
      - { series: 'keelson_node_online{node="n1"}', values: "1x150" }
      - { series: 'keelson_node_online{node="n2"}', values: "1x2 0x150" }
      - { series: 'keelson_node_info{node="n1",rack="a"}', values: "1x150" }
      - { series: 'keelson_node_info{node="n2",rack="b"}', values: "1x150" }
      - { series: 'keelson_node_parts{node="n1",part="disk",verdict="OK"}', values: "3x150" }
      - { series: 'keelson_node_parts{node="n1",part="disk",verdict="FAILING"}', values: "2x150" }
      - { series: 'keelson_node_parts{node="n1",part="bmc",verdict="FAILED"}', values: "1x150" }
      - { series: 'keelson_node_disk_wear_used_ratio{node="n1",disk="S1"}', values: "0.89x150" }
      - { series: 'keelson_node_disk_wear_used_ratio{node="n1",disk="S2"}', values: "0.95x150" }
      - { series: 'keelson_node_link_carrier_changes{node="n1",link="eth0"}', values: "0+1x150" }
      - { series: 'keelson_node_link_carrier_changes{node="n1",link="eth1"}', values: "2x150" }
    alert_rule_test:
      - { eval_time: 6m, alertname: KeelsonNodeOffline }
      - eval_time: 10m
        alertname: KeelsonNodeOffline
        exp_alerts:
          - exp_labels: { severity: warning, node: n2 }
            exp_annotations:
              summary: Node n2 has been offline for five minutes.
              command: keelson node show n2
      - eval_time: 10m
        alertname: KeelsonRackOffline
        exp_alerts:
          - exp_labels: { severity: critical, rack: b }
            exp_annotations:
              summary: All nodes in rack b are offline.
              command: keelson node list --selector topology.kubernetes.io/rack=b
      - eval_time: 60m
        alertname: KeelsonNodeJustLost
        exp_alerts:
          - exp_labels: { severity: none, node: n2 }
            exp_annotations:
              summary: Node n2 was lost within the last 90 minutes.
              command: keelson volume sync list
      - { eval_time: 100m, alertname: KeelsonNodeJustLost }
      - eval_time: 10m
        alertname: KeelsonDiskFails
        exp_alerts:
          - exp_labels: { severity: warning, node: n1 }
            exp_annotations:
              summary: 2 disks of node n1 are failing or have failed.
              command: keelson disk list --troubled --node n1
      - eval_time: 10m
        alertname: KeelsonHardwareFails
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, part: bmc }
            exp_annotations:
              summary: Node n1 has a failing bmc.
              command: keelson node hardware show n1 --section health
      - eval_time: 70m
        alertname: KeelsonDiskWornOut
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, disk: S2 }
            exp_annotations:
              summary: Disk S2 of node n1 has used 95% of its endurance.
              command: keelson disk list --troubled --node n1
      - eval_time: 70m
        alertname: KeelsonLinkUnsteady
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, link: eth0 }
            exp_annotations:
              summary: Link eth0 of node n1 changed carrier state 60 times within an hour.
              command: keelson node hardware show n1 --section nics

  - name: data and its room
    interval: 1m
    input_series:
      - { series: 'keelson_pool_size_bytes{node="n1",pool="fast"}', values: "100x80" }
      - { series: 'keelson_pool_free_bytes{node="n1",pool="fast"}', values: "5x80" }
      - { series: 'keelson_pool_size_bytes{node="n2",pool="fast"}', values: "100x80" }
      - { series: 'keelson_pool_free_bytes{node="n2",pool="fast"}', values: "90x80" }
      - { series: 'keelson_pool_size_bytes{node="n1",pool="slow"}', values: "100x80" }
      - { series: 'keelson_pool_free_bytes{node="n1",pool="slow"}', values: "50x80" }
      - { series: 'keelson_pool_size_bytes{node="n2",pool="slow"}', values: "100x80" }
      - { series: 'keelson_pool_free_bytes{node="n2",pool="slow"}', values: "60x80" }
      - { series: 'keelson_pool_ready{node="n1",pool="slow"}', values: "0x80" }
      - { series: 'keelson_volumes{phase="Degraded"}', values: "4x80" }
      - { series: 'keelson_resyncs{state="Running"}', values: "3x80" }
      # It comes to a halt after ten minutes.
      - { series: "keelson_resync_remaining_bytes", values: "9000-100x10 8000x70" }
    alert_rule_test:
      - eval_time: 15m
        alertname: KeelsonPoolNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, pool: fast }
            exp_annotations:
              summary: Pool n1/fast has 5% left.
              command: keelson pool show n1/fast
      - eval_time: 15m
        alertname: KeelsonPoolNotReady
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, pool: slow }
            exp_annotations:
              summary: Pool n1/slow cannot be used.
              command: keelson pool show n1/slow
      # 95 are used on n1, and 90 are free on n2.
      - eval_time: 40m
        alertname: KeelsonNoRoomForLostHost
        exp_alerts:
          - exp_labels: { severity: warning, pool: fast }
            exp_annotations:
              summary: The replicas of a failed node would not fit into the other pools named fast.
              command: keelson pool list --sort-by free
      - { eval_time: 45m, alertname: KeelsonResyncStandsStill }
      - eval_time: 55m
        alertname: KeelsonResyncStandsStill
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 3 resyncs have made no progress for 30 minutes.
              command: keelson volume sync list
      - eval_time: 20m
        alertname: KeelsonVolumesDegraded
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 4 volumes are degraded.
              command: keelson volume list --sort-by phase

  - name: sole copies
    interval: 1m
    input_series:
      - { series: 'keelson_findings{reason="SoleCopyOffline",urgency="now"}', values: "2x10" }
    alert_rule_test:
      - eval_time: 2m
        alertname: KeelsonSoleCopyOffline
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 2 volumes wait for the offline node that has their latest writes.
              command: keelson cluster status

  - name: tenants
    interval: 1m
    input_series:
      - { series: 'keelson_tenant_quota{tenant="shop",resource="cpuMillis"}', values: "1000x80" }
      - {
          series: 'keelson_tenant_used_in_tree{tenant="shop",resource="cpuMillis"}',
          values: "950x80",
        }
      - { series: 'keelson_tenant_quota{tenant="lab",resource="cpuMillis"}', values: "1000x80" }
      - {
          series: 'keelson_tenant_used_in_tree{tenant="lab",resource="cpuMillis"}',
          values: "500x80",
        }
    alert_rule_test:
      - eval_time: 70m
        alertname: KeelsonQuotaNearlyUsed
        exp_alerts:
          - exp_labels: { severity: info, tenant: shop, resource: cpuMillis }
            exp_annotations:
              summary: Tenant shop uses 95% of its cpuMillis.
              command: keelson tenant show shop

  - name: what else needs a person
    interval: 1m
    input_series:
      - { series: 'keelson_findings{reason="OneSwitch",urgency="Soon"}', values: "2x30" }
      - { series: 'keelson_findings{reason="HostOffline",urgency="Now"}', values: "1x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: KeelsonNeedsPerson
        exp_alerts:
          - exp_labels: { severity: warning, reason: OneSwitch }
            exp_annotations:
              summary: "OneSwitch affects 2 resources; see cluster status."
              command: keelson cluster status
  - name: planned work and consequences are silent, and outages are not
    interval: 1m
    input_series:
      - { series: 'keelson_node_online{node="n1"}', values: "0x30" }
      - { series: 'keelson_findings{reason="HostOffline",urgency="soon"}', values: "1x30" }
      - { series: 'keelson_findings{reason="CoordinatorDown",urgency="soon"}', values: "1x30" }
      - {
          series: 'keelson_finding_cause_info{reason="CoordinatorDown",cause="HostOffline"}',
          values: "1x30",
        }
      - { series: 'keelson_findings{reason="MachineNotReady",urgency="now"}', values: "2x30" }
    alert_rule_test:
      - { eval_time: 20m, alertname: KeelsonNodeOffline, exp_alerts: [] }
      - { eval_time: 20m, alertname: KeelsonNeedsPerson, exp_alerts: [] }
      - eval_time: 20m
        alertname: KeelsonMachinesNotReady
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 2 VMs should be running, but are not ready.
              command: keelson cluster status
  - name: backups
    interval: 1m
    input_series:
      - { series: 'keelson_findings{reason="BackupMissing"}', values: "2x70" }
      - { series: 'keelson_findings{reason="BackupOverdue"}', values: "3x70" }
      - { series: 'keelson_findings{reason="BackupDamaged"}', values: "4x70" }
      - { series: 'keelson_findings{reason="BackupTargetFailed"}', values: "5x70" }
      - { series: 'keelson_findings{reason="ScheduleFailed"}', values: "6x70" }
    alert_rule_test:
      - { eval_time: 65m, alertname: KeelsonNeedsPerson }
      - eval_time: 65m
        alertname: KeelsonBackupMissing
        exp_alerts:
          - exp_labels: { severity: info }
            exp_annotations:
              summary: 2 VMs and volumes have no backup.
              command: keelson backup status --at-risk
      - eval_time: 65m
        alertname: KeelsonBackupOverdue
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 3 VMs and volumes have an overdue backup.
              command: keelson backup status --at-risk
      - eval_time: 65m
        alertname: KeelsonBackupDamaged
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 4 backups are damaged and cannot be restored.
              command: keelson backup list --where status.damaged=true
      - eval_time: 65m
        alertname: KeelsonBackupTargetFailed
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 5 backup targets have failed their check.
              command: keelson backup-target list
      - eval_time: 65m
        alertname: KeelsonScheduleFailed
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 6 schedules failed in their last run.
              command: keelson schedule list
