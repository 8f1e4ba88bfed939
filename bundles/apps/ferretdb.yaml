# FerretDB, which speaks MongoDB's protocol, in front of PostgreSQL run by CloudNativePG.
kind: FerretDB
plural: ferretdbs
prefix: ferretdb-
description: A MongoDB-compatible database backed by PostgreSQL.
testStatus: Tested

spec:
  replicas:
    {
      type: integer,
      minimum: 1,
      maximum: 16,
      default: 2,
      description: Number of replicas including the primary.,
    }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: micro }
  external: { is: external }
  vmAccess: { is: vmAccess }
  quorum:
    description: Synchronous replication settings.
    properties:
      minSyncReplicas:
        {
          type: integer,
          minimum: 0,
          default: 0,
          description: Minimum number of synchronous replicas.,
        }
      maxSyncReplicas:
        {
          type: integer,
          minimum: 0,
          default: 0,
          description: Maximum number of synchronous replicas.,
        }
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
    x-kubernetes-validations:
      - { rule: "!('postgres' in self)", message: the user postgres belongs to the platform }
  backup:
    description: Backups to an S3 bucket.
    old: [s3Region, s3Bucket, cleanupStrategy, resticPassword]
    properties:
      enabled: { type: boolean, default: false, description: Enable backups. }
      schedule:
        {
          type: string,
          maxLength: 100,
          default: 0 2 * * *,
          description: Backup schedule in cron format.,
        }
      retentionPolicy:
        { type: string, maxLength: 20, default: 30d, description: Backup retention period. }
      destinationPath:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: Backup destination such as s3://bucket/path.,
        }
      endpointURL:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: S3 endpoint; empty uses Amazon S3.,
        }
      s3AccessKey: { type: string, maxLength: 1000, default: "", description: S3 access key. }
      s3SecretKey: { type: string, maxLength: 1000, default: "", description: S3 secret key. }
  bootstrap:
    description: Restore from the backups of another FerretDB app.
    properties:
      enabled: { type: boolean, default: false, description: Enable this feature. }
      oldName:
        {
          type: string,
          maxLength: 200,
          default: "",
          description: "Name of the source app's database, such as ferretdb-shop-postgres, or one of its archives.",
        }
      recoveryTime:
        {
          type: string,
          maxLength: 100,
          default: "",
          description: "Point-in-time recovery target, such as 2030-01-31 12:00:00+00; empty uses the latest.",
        }
rules:
  - rule: self.quorum.maxSyncReplicas < self.replicas
    message: quorum.maxSyncReplicas has to be below replicas
  - rule: self.quorum.minSyncReplicas <= self.quorum.maxSyncReplicas
    message: quorum.minSyncReplicas cannot be above quorum.maxSyncReplicas
  - rule: >-
      !(self.backup.enabled || self.bootstrap.enabled) ||
      self.backup.destinationPath.startsWith('s3://')
    message: backup.destinationPath has to be such as s3://bucket/path
  - rule: "!self.bootstrap.enabled || self.bootstrap.oldName != ''"
    message: bootstrap.oldName is missing

values:
  release: 2.4.0
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  quorum: ${spec.quorum.minSyncReplicas}-${spec.quorum.maxSyncReplicas}
  instances: ${live.?database.?status.?instanceNames.orValue([])}
  # The operator reports no observedGeneration, so its pods show whether a change is in effect.
  outdated: >-
    ${instances.filter(one, !(("pod-" + one) in live) || ![live["pod-" + one]].all(pod,
    pod.?status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "True")
    && pod.spec.containers.exists(c, c.name == "postgres" && hasLimits(c, sizes))
    && pod.metadata.?annotations[?"apps.keelson.io/quorum"].orValue("") == quorum
    && (!spec.backup.enabled
    || pod.spec.?initContainers.orValue([]).exists(c, c.name == "plugin-barman-cloud"))))}
  growing: >-
    ${instances.filter(one,
    bytesOf(live[?"claim-" + one].?status.?capacity.?storage.orValue(spec.size)) < bytesOf(spec.size))}
  isServing: >-
    ${live.?database.?status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "True")
    && live.database.status.?readyInstances.orValue(0) == spec.replicas && outdated.size() == 0}
  hasStore: ${spec.backup.enabled || spec.bootstrap.enabled}
  existing: ${live.?existing.orValue({})}
  archive: ${archiveName(existing, name + "-postgres", 17, uid)}
  window: ${live.?store.?status.?serverRecoveryWindow[?archive].orValue({})}
  bucket:
    destinationPath: ${spec.backup.destinationPath}
    endpointURL: ${given(spec.backup.endpointURL)}
    s3Credentials:
      accessKeyId: { name: "${name}-s3-creds", key: AWS_ACCESS_KEY_ID }
      secretAccessKey: { name: "${name}-s3-creds", key: AWS_SECRET_ACCESS_KEY }
  isSearching: ${spec.bootstrap.enabled && !("existing" in live)}
  # A pod of an earlier request must not answer this one.
  searchLabels:
    apps.keelson.io/search: ${sha256(json([uid, spec.bootstrap, bucket])).substring(0, 32)}
  search:
    name: ${name}-search
    labels: ${merged(labels, searchLabels)}
    resources: ${sizing({}, "t1.micro")}
    store: ${bucket}
    oldName: ${spec.bootstrap.oldName}
    recoveryTime: ${spec.bootstrap.recoveryTime}
  # The operator refuses reserved role names.
  lockedUsers: >-
    ${formerUsers.filter(user,
    !user.matches("^(pg_.*|cnpg_.*|postgres|streaming_replica|public|none|.{64,})$"))}
  pendingUsers: >-
    ${spec.users.filter(user, live[?"user-" + user].?metadata.?resourceVersion.orValue("none") !=
    live.?database.?status.?managedRolesStatus.?passwordStatus[?user].?resourceVersion.orValue(""))}

reads:
  $for one in instances:
    pod-${one}: { apiVersion: v1, kind: Pod, metadata: { name: "${one}" } }
    claim-${one}: { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "${one}" } }
  existing:
    { apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: { name: "${name}-postgres" } }
  $if isSearching:
    searches: { apiVersion: v1, kind: Pod, metadata: { labels: "${searchLabels}" } }

objects:
  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials" }
    stringData:
      $for user, settings in spec.users:
        ${user}: ${given(settings.password).orValue(password(user))}

  $for user, settings in spec.users:
    user-${user}:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-user-${kebab(user)}", labels: { cnpg.io/reload: "true" } }
      type: kubernetes.io/basic-auth
      stringData:
        username: ${user}
        password: ${given(settings.password).orValue(password(user))}

  $if isSearching:
    search: ${archiveSearch(search)}

  database:
    apiVersion: postgresql.cnpg.io/v1
    kind: Cluster
    metadata: { name: "${name}-postgres" }
    spec:
      instances: ${spec.replicas}
      imageName: ghcr.io/ferretdb/postgres-documentdb:17-0.105.0-ferretdb-${release}
      postgresUID: 999
      postgresGID: 999
      enableSuperuserAccess: true
      minSyncReplicas: ${spec.quorum.minSyncReplicas}
      maxSyncReplicas: ${spec.quorum.maxSyncReplicas}
      storage: { size: "${spec.size}", storageClass: "${given(spec.storageClass)}" }
      resources: ${sizes}
      affinity:
        {
          enablePodAntiAffinity: true,
          podAntiAffinityType: preferred,
          topologyKey: kubernetes.io/hostname,
        }
      inheritedMetadata:
        annotations: { apps.keelson.io/quorum: "${quorum}" }
        labels: '${merged(labels, {"policy.cozystack.io/allow-to-apiserver": "true"})}'
      monitoring: { enablePodMonitor: true }
      postgresql:
        shared_preload_libraries: [pg_cron, pg_documentdb_core, pg_documentdb]
        parameters: { cron.database_name: postgres }
        # The extension builds indexes through connections of its own.
        pg_hba:
          - host postgres postgres 127.0.0.1/32 trust
          - host postgres postgres ::1/128 trust
      managed:
        roles:
          - $for user in spec.users:
              name: ${user}
              ensure: present
              login: true
              inRoles: [documentdb_admin_role]
              passwordSecret: { name: "${name}-user-${kebab(user)}" }
          # Dropping a role would fail while it owns objects.
          - $for user in lockedUsers:
              { name: "${user}", ensure: present, login: false, disablePassword: true }
      bootstrap:
        $if !spec.bootstrap.enabled:
          initdb: { postInitSQL: [CREATE EXTENSION IF NOT EXISTS documentdb CASCADE] }
        $if spec.bootstrap.enabled:
          recovery:
            source: ${spec.bootstrap.oldName}
            $if spec.bootstrap.recoveryTime != "":
              recoveryTarget: { targetTime: "${spec.bootstrap.recoveryTime}" }
      $if spec.bootstrap.enabled:
        externalClusters:
          - name: ${spec.bootstrap.oldName}
            plugin:
              name: barman-cloud.cloudnative-pg.io
              parameters:
                barmanObjectName: ${name}
                serverName: >-
                  ${isSearching ? searchResult(live.searches).archive : existing.spec.?externalClusters[?0]
                  .?plugin.?parameters.?serverName.orValue(spec.bootstrap.oldName)}
      $if spec.backup.enabled:
        plugins:
          - name: barman-cloud.cloudnative-pg.io
            isWALArchiver: true
            parameters: { barmanObjectName: "${name}", serverName: "${archive}" }

  gateways:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}" }
    spec:
      replicas: ${spec.replicas}
      selector: { matchLabels: { app: "${name}" } }
      template:
        metadata:
          labels: '${merged(labels, {"app": name})}'
          # A restart closes the open sessions of removed users.
          annotations: { checksum/removed-users: "${sha256(json(lockedUsers))}" }
        spec:
          automountServiceAccountToken: false
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: { app: "${name}" } }
          containers:
            - name: ferretdb
              image: ghcr.io/ferretdb/ferretdb:${release}
              ports: [{ name: mongodb, containerPort: 27017 }]
              readinessProbe: { tcpSocket: { port: mongodb } }
              resources: ${sizing({}, "t1.micro")}
              env:
                - { name: FERRETDB_TELEMETRY, value: disable }
                - name: POSTGRESQL_PASSWORD
                  valueFrom:
                    secretKeyRef: { name: "${name}-postgres-superuser", key: password }
                - name: FERRETDB_POSTGRESQL_URL
                  value: postgres://postgres:$(POSTGRESQL_PASSWORD)@${name}-postgres-rw:5432/postgres

  service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}" }
    spec:
      $if spec.external:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
      selector: { app: "${name}" }
      ports: [{ name: mongodb, port: 27017, targetPort: mongodb }]

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: { app: "${name}" }
        ports: [{ name: mongodb, port: 27017, targetPort: mongodb }]

  $if hasStore:
    s3:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-s3-creds" }
      stringData:
        AWS_ACCESS_KEY_ID: ${spec.backup.s3AccessKey}
        AWS_SECRET_ACCESS_KEY: ${spec.backup.s3SecretKey}
    store:
      apiVersion: barmancloud.cnpg.io/v1
      kind: ObjectStore
      metadata: { name: "${name}" }
      spec:
        retentionPolicy: ${spec.backup.retentionPolicy}
        # Some S3 services refuse the checksums that boto3 sends by default.
        instanceSidecarConfiguration:
          env:
            - { name: AWS_REQUEST_CHECKSUM_CALCULATION, value: when_required }
            - { name: AWS_RESPONSE_CHECKSUM_VALIDATION, value: when_required }
        configuration: ${bucket}

  $if spec.backup.enabled && spec.backup.schedule != "":
    schedule:
      apiVersion: postgresql.cnpg.io/v1
      kind: ScheduledBackup
      metadata: { name: "${name}" }
      spec:
        # Its lines begin with seconds; with five fields it would take hours for minutes.
        schedule: '${(spec.backup.schedule.split(" ").size() == 5 ? "0 " : "") + spec.backup.schedule}'
        cluster: { name: "${name}-postgres" }
        backupOwnerReference: cluster
        method: plugin
        pluginConfiguration: { name: barman-cloud.cloudnative-pg.io }

  # Nothing can be restored without a base backup.
  $if spec.backup.enabled && isServing && !("lastSuccessfulBackupTime" in window):
    firstBackup:
      apiVersion: postgresql.cnpg.io/v1
      kind: Backup
      metadata: { name: "${archive}-first" }
      spec:
        cluster: { name: "${name}-postgres" }
        method: plugin
        pluginConfiguration: { name: barman-cloud.cloudnative-pg.io }

ready: >-
  isServing && growing.size() == 0 && pendingUsers.size() == 0 &&
  live.gateways.status.readyReplicas == spec.replicas
progress: >-
  ${live.?database.?status.?readyInstances.orValue(0)} of ${spec.replicas} databases and
  ${live.?gateways.?status.?readyReplicas.orValue(0)} of ${spec.replicas} servers are ready${
  isSearching ? "; searching the backups of " + spec.bootstrap.oldName
  : outdated.size() > 0 ? "; waiting for pod " + outdated[0]
  : growing.size() > 0 ? "; volume " + growing[0] + " is growing" : ""}

backups:
  $if spec.backup.enabled:
    schedule: ${spec.backup.schedule}
    failure: ${archiveFailure(existing)}

monitoring:
  job: ${tenant}/${name}-postgres
  alerts:
    ReplicationLag:
      expr: cnpg_pg_replication_lag{$app} > 300
      summary: a replica is more than 5 minutes behind
    ArchivingFails:
      expr: >-
        cnpg_pg_stat_archiver_last_failed_time{$app} >
        cnpg_pg_stat_archiver_last_archived_time{$app}
      summary: WAL archiving fails, so backups are incomplete and the volume fills up
      severity: critical
    ConnectionsHigh:
      expr: >-
        sum by (pod) (cnpg_backends_total{$app}) > 0.9 * max by (pod)
        (cnpg_pg_settings_setting{$app,name="max_connections"})
      summary: more than 90% of max_connections are in use
  panels:
    Connections:
      expr: sum by (pod) (cnpg_backends_total{$app})
    Commits:
      expr: sum by (datname) (rate(cnpg_pg_stat_database_xact_commit{$app}[5m]))
      unit: ops
    Database size:
      expr: max by (datname) (cnpg_pg_database_size_bytes{$app})
      unit: bytes
    Replication lag:
      expr: max by (pod) (cnpg_pg_replication_lag{$app})
      unit: s

show:
  version: ${release}
  storage: ${spec.replicas} × ${spec.size}
  $if spec.backup.enabled:
    archive: ${archive}
    lastBackup: ${window.?lastSuccessfulBackupTime.orValue("")}
    recoverableSince: ${window.?firstRecoverabilityPoint.orValue("")}
  secrets: ["${name}-credentials"]
  services:
    - ${name}
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 3
  size: 20Gi
  resourcesPreset: t1.small
  external: true
  quorum: { minSyncReplicas: 1, maxSyncReplicas: 1 }
  users: { ann: {}, bob: { password: "correct horse" } }
  backup:
    {
      enabled: true,
      destinationPath: "s3://backups/shop",
      endpointURL: "https://s3.example.org",
      s3AccessKey: key,
      s3SecretKey: secret,
    }
