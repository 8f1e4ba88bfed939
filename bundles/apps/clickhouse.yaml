# ClickHouse, run by Altinity's operator.
kind: ClickHouse
plural: clickhouses
prefix: clickhouse-
description: A sharded and replicated ClickHouse database.
testStatus: Simulated

spec:
  shards: { type: integer, minimum: 1, maximum: 64, default: 1, description: Number of shards. }
  replicas:
    {
      type: integer,
      minimum: 1,
      maximum: 16,
      default: 2,
      description: Number of replicas per shard.,
    }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  logStorageSize: { is: size, default: 2Gi, description: Log volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.small }
  logTTL:
    {
      type: integer,
      minimum: 1,
      maximum: 3650,
      default: 15,
      description: Retention of system.query_log and system.query_thread_log in days.,
    }
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
        readonly: { type: boolean, default: false, description: Give the user read-only access. }
    x-kubernetes-validations:
      - { rule: "!('backup' in self)", message: the user backup belongs to the platform }
      - rule: self.all(name, name.matches('^[A-Za-z]'))
        message: names must start with a letter
  clickhouseKeeper:
    description: ClickHouse Keeper settings for coordinating replication.
    properties:
      enabled: { type: boolean, default: true, description: Enable this feature. }
      replicas:
        {
          type: integer,
          minimum: 1,
          maximum: 7,
          default: 3,
          description: Number of replicas; a majority must be running.,
        }
      size: { is: size, default: 1Gi, description: Volume size per replica. }
      resourcesPreset: { is: preset, default: t1.micro }
  backup:
    description: Backups to an S3 bucket; the last 30 are kept.
    old: [useSystemBucket, endpointCA, s3CredentialsSecret, cleanupStrategy, resticPassword]
    properties:
      enabled: { type: boolean, default: false, description: Enable backups. }
      schedule:
        {
          type: string,
          maxLength: 100,
          default: 0 2 * * *,
          description: Backup schedule in cron format.,
        }
      endpoint:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: S3 endpoint; empty uses Amazon S3.,
        }
      s3Bucket:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: Bucket name or host and bucket (s3.example.org/bucket).,
        }
      s3PathOverride:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: Path in the bucket; empty uses the app's name.,
        }
      s3Region: { type: string, maxLength: 100, default: us-east-1, description: S3 region. }
      s3AccessKey: { type: string, maxLength: 1000, default: "", description: S3 access key. }
      s3SecretKey: { type: string, maxLength: 1000, default: "", description: S3 secret key. }
rules:
  - rule: self.clickhouseKeeper.enabled || self.replicas == 1
    message: several replicas need clickhouseKeeper
  - rule: "!self.backup.enabled || self.backup.s3Bucket != ''"
    message: backup.s3Bucket is missing

values:
  release: 24.9.3.128
  domain: '%s.svc.${platform.?clusterDomain.orValue("cluster.local")}'
  keeper: ${name}-keeper
  # As the operator names them: each is a StatefulSet, and a service of the same name.
  servers: >-
    ${range(spec.shards * spec.replicas).map(i, "chi-" + name + "-clickhouse-"
    + string(i / spec.replicas) + "-" + string(i % spec.replicas))}
  keepers: >-
    ${range(spec.clickhouseKeeper.enabled ? spec.clickhouseKeeper.replicas : 0)
    .map(i, "chk-" + keeper + "-cluster1-0-" + string(i))}
  allKeepers: ${range(7).map(i, "chk-" + keeper + "-cluster1-0-" + string(i))}
  # Keepers that were removed before the app owned their claims.
  formerKeepers: >-
    ${allKeepers.filter(one, !(one in keepers) &&
    !live[?"disk-" + one].?metadata.?ownerReferences.hasValue())}
  readyServers: ${servers.filter(one, live[?one].?status.?readyReplicas.orValue(0) == 1).size()}
  readyKeepers: ${keepers.filter(one, live[?one].?status.?readyReplicas.orValue(0) == 1).size()}
  # The operator reports no observedGeneration, but lists the tasks that it has completed. The
  # password keeps those in the spec from being guessed from the checksum.
  task: ${sha256(json([password("backup"), spec, platform.?monitoring.orValue(false)]))}
  keeperSizes: ${sizing({}, spec.clickhouseKeeper.resourcesPreset)}
  areUp: ${readyServers == servers.size() && readyKeepers == keepers.size()}
  isApplied: >-
    ${live.?installation.?status.?status.orValue("") == "Completed" &&
    live.installation.status.?taskIDsCompleted[?0].orValue("") == task &&
    keepers.all(one, live.?keeper.?status.?status.orValue("") == "Completed" &&
    live[?one].?spec.?template.?spec.?containers.orValue([]).exists(c, hasLimits(c, keeperSizes)))}
  bucket: '${spec.backup.s3Bucket.split("/", 2)}'
  hasServer: ${spec.backup.endpoint == "" && bucket.size() == 2}
  logTable: >-
    <database>system</database><engine>ENGINE = MergeTree PARTITION BY event_date ORDER BY event_time
    TTL event_date + INTERVAL ${spec.logTTL} DAY DELETE</engine>

reads:
  $for one in servers + keepers:
    ${one}: { apiVersion: apps/v1, kind: StatefulSet, metadata: { name: "${one}" } }
  $for one in servers:
    disk-${one}:
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: "data-volume-template-${one}-0" }
  $for one in allKeepers:
    disk-${one}:
      { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "default-${one}-0" } }

objects:
  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials" }
    stringData:
      backup: ${password("backup")}
      $for user, settings in spec.users:
        ${user}: ${given(settings.password).orValue(password(user))}

  installation:
    apiVersion: clickhouse.altinity.com/v1
    kind: ClickHouseInstallation
    metadata: { name: "${name}" }
    spec:
      taskID: ${task}
      namespaceDomainPattern: ${domain}
      defaults:
        templates:
          podTemplate: clickhouse-per-host
          dataVolumeClaimTemplate: data-volume-template
          serviceTemplate: svc-template
      configuration:
        profiles: { readonly/readonly: "1" }
        users:
          backup/password_sha256_hex: ${sha256(password("backup"))}
          backup/profile: default
          backup/networks/ip: ["::/0"]
          $for user, settings in spec.users:
            ${user}/password_sha256_hex: >-
              ${sha256(given(settings.password).orValue(password(user)))}
            ${user}/profile: '${settings.readonly ? "readonly" : "default"}'
            ${user}/networks/ip: ["::/0"]
        settings:
          # Two logs share the volume, and the operator allows each eleven files of 1000 MB.
          logger/size: ${string(bytesOf(spec.logStorageSize) / 10)}
          logger/count: "3"
          $if platform.?monitoring.orValue(false):
            prometheus/endpoint: /metrics
            prometheus/port: "9363"
            prometheus/metrics: "true"
            prometheus/events: "true"
            prometheus/asynchronous_metrics: "true"
        files:
          # The operator has logs of its own with a time that cannot be set.
          config.d/query_log_ttl.xml: >-
            <clickhouse><query_log replace="1">${logTable}</query_log>
            <query_thread_log replace="1">${logTable}</query_thread_log></clickhouse>
        $if spec.clickhouseKeeper.enabled:
          zookeeper:
            nodes:
              - $for one in keepers: { host: "${one}", port: 2181 }
        clusters:
          - name: clickhouse
            layout: { shardsCount: "${spec.shards}", replicasCount: "${spec.replicas}" }
      templates:
        serviceTemplates:
          - name: svc-template
            generateName: chendpoint-{chi}
            spec:
              # Without a type, the operator recreates the Service on every change.
              type: ClusterIP
              ports: [{ name: http, port: 8123 }, { name: tcp, port: 9000 }]
        volumeClaimTemplates:
          - name: data-volume-template
            # A shard that goes has what no other has.
            reclaimPolicy: Retain
            spec: &disk
              accessModes: [ReadWriteOnce]
              storageClassName: ${given(spec.storageClass)}
              resources: { requests: { storage: "${spec.size}" } }
          - name: log-volume-template
            spec: { <<: *disk, resources: { requests: { storage: "${spec.logStorageSize}" } } }
        podTemplates:
          - name: clickhouse-per-host
            metadata: { labels: "${labels}" }
            spec:
              securityContext: &clickhouse { runAsUser: 101, runAsGroup: 101, fsGroup: 101 }
              affinity:
                podAntiAffinity:
                  preferredDuringSchedulingIgnoredDuringExecution:
                    - weight: 100
                      podAffinityTerm:
                        topologyKey: kubernetes.io/hostname
                        labelSelector: { matchLabels: { clickhouse.altinity.com/chi: "${name}" } }
              containers:
                - name: clickhouse
                  image: docker.io/clickhouse/clickhouse-server:${release}
                  resources: ${sizing(spec.resources, spec.resourcesPreset)}
                  $if platform.?monitoring.orValue(false):
                    ports: [{ name: metrics, containerPort: 9363 }]
                  volumeMounts:
                    - &data { name: data-volume-template, mountPath: /var/lib/clickhouse }
                    - { name: log-volume-template, mountPath: /var/log/clickhouse-server }
                # It copies files, so it has to sit beside the server; the job below tells it when.
                - $if spec.backup.enabled:
                    name: clickhouse-backup
                    image: docker.io/altinity/clickhouse-backup:2.7.4
                    args: [server]
                    envFrom: [{ secretRef: { name: "${name}-backup-s3" } }]
                    resources: ${sizing({}, "t1.small")}
                    volumeMounts: [*data]

  # Disks that the operator keeps become the app's, and go with it.
  $for one in servers + keepers + formerKeepers:
    $if "disk-" + one in live:
      disk-${one}:
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: '${live["disk-" + one].metadata.name}' }

  $if spec.clickhouseKeeper.enabled:
    keeper:
      apiVersion: clickhouse-keeper.altinity.com/v1
      kind: ClickHouseKeeperInstallation
      metadata: { name: "${keeper}" }
      spec:
        namespaceDomainPattern: ${domain}
        defaults: { templates: { podTemplate: default, dataVolumeClaimTemplate: default } }
        configuration:
          clusters:
            - name: cluster1
              layout: { replicasCount: "${spec.clickhouseKeeper.replicas}" }
          settings:
            prometheus/endpoint: /metrics
            prometheus/port: "7000"
            prometheus/metrics: "true"
            prometheus/asynchronous_metrics: "true"
        templates:
          volumeClaimTemplates:
            - name: default
              spec:
                <<: *disk
                resources: { requests: { storage: "${spec.clickhouseKeeper.size}" } }
          podTemplates:
            - name: default
              metadata: { labels: "${labels}" }
              spec:
                securityContext: *clickhouse
                affinity:
                  podAntiAffinity:
                    preferredDuringSchedulingIgnoredDuringExecution:
                      - weight: 100
                        podAffinityTerm:
                          topologyKey: kubernetes.io/hostname
                          labelSelector: &keepers
                            matchLabels: { clickhouse-keeper.altinity.com/chk: "${keeper}" }
                containers:
                  - name: clickhouse-keeper
                    image: docker.io/clickhouse/clickhouse-keeper:24.9.2.42
                    ports: [{ name: metrics, containerPort: 7000 }]
                    resources: ${keeperSizes}
    $if platform.?monitoring.orValue(false):
      keeper-metrics:
        apiVersion: operator.victoriametrics.com/v1beta1
        kind: VMPodScrape
        metadata: { name: "${keeper}" }
        spec: { selector: *keepers, podMetricsEndpoints: [{ port: metrics }] }

  $if spec.backup.enabled:
    s3:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-backup-s3" }
      stringData:
        CLICKHOUSE_USERNAME: backup
        CLICKHOUSE_PASSWORD: >-
          ${given(spec.users.?backup.?password.orValue("")).orValue(password("backup"))}
        # Tables of the server through which clients start backups.
        API_CREATE_INTEGRATION_TABLES: "true"
        ALLOW_EMPTY_BACKUPS: "true"
        BACKUPS_TO_KEEP_LOCAL: "-1"
        BACKUPS_TO_KEEP_REMOTE: "30"
        REMOTE_STORAGE: s3
        S3_ENDPOINT: '${given(hasServer ? "https://" + bucket[0] : spec.backup.endpoint)}'
        S3_FORCE_PATH_STYLE: '${string(hasServer || spec.backup.endpoint != "")}'
        S3_BUCKET: "${hasServer ? bucket[1] : spec.backup.s3Bucket}"
        S3_PATH: ${given(spec.backup.s3PathOverride).orValue(name)}/shard-{shard}
        S3_REGION: ${spec.backup.s3Region}
        S3_ACCESS_KEY: ${spec.backup.s3AccessKey}
        S3_SECRET_KEY: ${spec.backup.s3SecretKey}
  $if spec.backup.enabled && spec.backup.schedule != "":
    backup:
      apiVersion: batch/v1
      kind: CronJob
      metadata: { name: "${name}-backup" }
      spec:
        schedule: ${spec.backup.schedule}
        concurrencyPolicy: Forbid
        jobTemplate:
          spec:
            backoffLimit: 2
            template:
              metadata: { labels: "${labels}" }
              spec:
                restartPolicy: Never
                automountServiceAccountToken: false
                securityContext: *clickhouse
                containers:
                  - name: backup
                    image: docker.io/clickhouse/clickhouse-server:${release}
                    resources: ${sizing({}, "t1.small")}
                    env:
                      - name: CLICKHOUSE_PASSWORD
                        valueFrom: { secretKeyRef: { name: "${name}-credentials", key: backup } }
                      # One server of each shard has all of its data.
                      - name: SERVERS
                        value: >-
                          ${range(spec.shards).map(i, "chi-" + name + "-clickhouse-" + string(i) + "-0")
                          .join(" ")}
                    command: [bash, -euc]
                    args:
                      - |
                        ask() {
                          clickhouse-client --host "$server" --user backup \
                            --password "$CLICKHOUSE_PASSWORD" --query "$1"
                        }
                        for server in $SERVERS; do
                          command="create_remote $server-$(date +%Y%m%d-%H%M%S)"
                          state="SELECT status FROM system.backup_actions WHERE command = '$command'"
                          ask "INSERT INTO system.backup_actions (command) VALUES ('$command')"
                          while [ "$(ask "$state")" = "in progress" ]; do sleep 10; done
                          [ "$(ask "$state")" = success ]
                        done

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: { clickhouse.altinity.com/chi: "${name}" } }
        podMetricsEndpoints: [{ port: metrics }]

# "Completed" stays when servers fail later.
ready: isApplied && areUp
progress: >-
  ${readyServers} of ${servers.size()} servers${readyKeepers == keepers.size() ? ""
  : " and " + string(readyKeepers) + " of " + string(keepers.size()) + " keepers"} are ready${
  areUp && !isApplied ? ", but the operator has not finished the change" : ""}

warnings:
  - $if live.?installation.?status.?status.orValue("") == "Aborted": >-
      the operator has aborted the change: ${live.installation.status.?error.orValue("see its log")}

# The operator leaves the claims of logs if their StatefulSets are deleted first.
cleanup:
  - { apiVersion: v1, kind: PersistentVolumeClaim, labels: "${labels}" }

monitoring:
  job: ${tenant}/${name}
  alerts:
    ReadOnlyReplica:
      expr: ClickHouseMetrics_ReadonlyReplica{$app} > 0
      summary: replicated tables are read-only
      severity: critical
    ReplicationLag:
      expr: ClickHouseAsyncMetrics_ReplicasMaxAbsoluteDelay{$app} > 300
      summary: a replica is more than 5 minutes behind
  panels:
    Queries:
      expr: sum by (pod) (rate(ClickHouseProfileEvents_Query{$app}[5m]))
      unit: ops
    Inserted rows:
      expr: sum by (pod) (rate(ClickHouseProfileEvents_InsertedRows{$app}[5m]))
      unit: ops
    Memory:
      expr: sum by (pod) (ClickHouseMetrics_MemoryTracking{$app})
      unit: bytes

backups:
  $if spec.backup.enabled:
    schedule: ${spec.backup.schedule}
    failure: ${failedRun(live.?backup.orValue({}))}

show:
  version: ${release}
  storage: ${spec.shards * spec.replicas} × ${spec.size}
  lastBackup: ${live.?backup.?status.?lastSuccessfulTime.orValue("")}
  secrets: ["${name}-credentials"]
  services: ["chendpoint-${name}"]

example:
  shards: 2
  replicas: 2
  size: 50Gi
  resourcesPreset: s1.medium
  logTTL: 30
  users: { ann: {}, bob: { password: "correct horse", readonly: true } }
  clickhouseKeeper: { replicas: 3, size: 2Gi }
  backup: { enabled: true, s3Bucket: s3.example.org/backups, s3AccessKey: key, s3SecretKey: secret }
