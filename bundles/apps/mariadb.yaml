# MariaDB, run by mariadb-operator. mysql.yaml is the same under its former name.
kind: MariaDB
plural: mariadbs
prefix: mariadb-
description: A replicated MariaDB database with backups.
testStatus: Tested

spec:
  replicas:
    type: integer
    minimum: 1
    maximum: 16
    default: 2
    description: Number of replicas including the primary. A single server cannot gain replicas.
    x-kubernetes-validations:
      - rule: oldSelf > 1 || self == 1
        message: >-
          replicas added to a single server would not get its data; create a new app and copy the data
  version:
    {
      type: string,
      enum: [v11.8, v11.4, v10.11, v10.6],
      default: v11.8,
      description: Version; downgrades are not supported.,
    }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.nano }
  external: { is: external }
  vmAccess: { is: vmAccess }
  binlogRetentionHours:
    type: integer
    minimum: 1
    maximum: 2376
    description: >-
      How long binary logs are kept for replicas: 72 by default, and unlimited in apps created before
      Keelson 0.4.0. From v11.4, they are also limited to a quarter of size. A change restarts the
      servers.
  allowRootPasswordChange:
    type: boolean
    description: Accept a change of users.root.password that you have already made with ALTER USER.
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
        maxUserConnections:
          {
            type: integer,
            minimum: 0,
            maximum: 100000,
            default: 0,
            description: Maximum concurrent connections; 0 means unlimited.,
          }
  databases:
    is: byName
    description: Databases by name. Removing an entry does not drop the database.
    maxProperties: 100
    additionalProperties:
      properties:
        roles:
          description: User permissions by role.
          properties:
            admin: { is: names, description: Users with full access. }
            readonly: { is: names, description: Users with read-only access. }
  backup:
    description: Backups to an S3 bucket, each kept for 30 days.
    old: [cleanupStrategy, resticPassword]
    properties:
      enabled: { type: boolean, default: false, description: Enable backups. }
      schedule:
        {
          type: string,
          maxLength: 100,
          default: 0 2 * * *,
          description: Backup schedule in cron format.,
        }
      s3Bucket:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: Backup destination such as s3.example.org/bucket/path.,
        }
      s3Region: { type: string, maxLength: 100, default: us-east-1, description: S3 region. }
      s3AccessKey: { type: string, maxLength: 1000, default: "", description: S3 access key. }
      s3SecretKey: { type: string, maxLength: 1000, default: "", description: S3 secret key. }
  bootstrap:
    description: >-
      Restore a backup into this new app, with backup.s3AccessKey and backup.s3SecretKey. Cannot change.
    properties:
      enabled: { type: boolean, default: false, description: Restore a backup. }
      s3Bucket:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: backup.s3Bucket of the source app.,
        }
      s3Region: { type: string, maxLength: 100, default: us-east-1, description: S3 region. }
      recoveryTime:
        type: string
        maxLength: 20
        pattern: ^([0-9]{4}(-[0-9]{2}){2}T[0-9]{2}(:[0-9]{2}){2}Z)?$
        default: ""
        description: >-
          Selects the backup nearest to this time, before or after, such as 2030-01-31T02:00:00Z;
          empty selects the latest.
rules:
  - rule: "!self.bootstrap.enabled || self.bootstrap.s3Bucket.matches('^(https?://)?[^/]+/[^/]+')"
    message: bootstrap.s3Bucket has to name a server and a bucket, such as s3.example.org/bucket
  - rule: self.bootstrap == oldSelf.bootstrap
    message: bootstrap cannot change, since a restore overwrites data; restore into a new app
  - rule: "!self.backup.enabled || self.backup.s3Bucket.matches('^(https?://)?[^/]+/[^/]+')"
    message: backup.s3Bucket has to name a server and a bucket, such as s3.example.org/bucket
  - rule: >-
      has(self.allowRootPasswordChange) && self.allowRootPasswordChange ||
      ('root' in self.users ? self.users['root'].password : '') ==
      ('root' in oldSelf.users ? oldSelf.users['root'].password : '')
    message: >-
      changing users.root.password would lock the operator out; change it with ALTER USER first, and
      set allowRootPasswordChange

values:
  releases: { v11.8: "11.8.10", v11.4: "11.4.14", v10.11: "10.11.20", v10.6: "10.6.28" }
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  # The server itself needs some 60 MiB; connections and joins need their part of the rest.
  bufferPool: ${max(bytesOf(sizes.limits.memory) / 5 * 3 - 62914560, 8388608)}
  paths:
    $for use in ["backup", "bootstrap"]:
      ${use}: '${spec[use].s3Bucket.split("://")[?1].orValue(spec[use].s3Bucket).split("/", 3)}'
  stores:
    $for use, path in paths:
      ${use}:
        endpoint: ${path[0]}
        bucket: ${path[?1]}
        prefix: ${given(path[?2].orValue(""))}
        region: ${spec[use].s3Region}
        tls: { enabled: '${!spec[use].s3Bucket.startsWith("http://")}' }
        accessKeyIdSecretKeyRef: { name: "${name}-backup-s3", key: accessKey }
        secretAccessKeySecretKeyRef: { name: "${name}-backup-s3", key: secretKey }
  # A Job holds the whole dump and its compressed copy on the node, and is evicted above this limit.
  dumpSizes:
    requests: ${sizing({}, "t1.small").requests}
    limits: >-
      ${merged(sizing({}, "t1.small").limits,
      {"ephemeral-storage": string(max(bytesOf(spec.size) * 3, bytesOf("2Gi")))})}
  outside:
    { type: LoadBalancer, externalTrafficPolicy: Local, allocateLoadBalancerNodePorts: false }
  conditions: ${live.?cluster.?status.?conditions.orValue([])}
  # A new setting restarts the servers, which an upgrade of Keelson must not do.
  expiresLogs: >-
    ${spec.replicas > 1 && (has(spec.binlogRetentionHours) || !("cluster" in live) ||
    "apps.keelson.io/binlogs" in live.cluster.?metadata.?annotations.orValue({}))}
  # From 11.4, a server without replicas of its own keeps all logs by default.
  logSettings: |
    binlog_expire_logs_seconds=${spec.?binlogRetentionHours.orValue(72) * 3600}
    max_binlog_size=64M
    loose_max_binlog_total_size=${bytesOf(spec.size) / 4}
    loose_slave_connections_needed_for_purge=0
  # The claims of removed replicas, if the operator refuses to add replicas because of them.
  staleClaims: >-
    ${range(spec.replicas).filter(at, at >= live.?servers.?spec.?replicas.orValue(16) &&
    "disk-" + string(at) in live &&
    conditions.exists(c, c.?message.orValue("").contains("PVCs already exist")))
    .map(at, "storage-" + name + "-" + string(at))}
  stuckGrants: >-
    ${live.?grants.?items.orValue([])
    .filter(one, has(one.metadata.deletionTimestamp) && "ALL PRIVILEGES" in one.spec.privileges)}
  isRestored: >-
    ${"restoreDone" in live || conditions.exists(c, c.type == "BackupRestored" && c.status == "True")}
  awaitsRestore: ${spec.bootstrap.enabled && !isRestored}
  isRunning: ${conditions.exists(c, c.type == "Ready" && c.status == "True")}
  # Changes during which the operator goes on reporting "Running".
  pending: >-
    ${awaitsRestore ? "the backup is being restored"
    : live.?servers.?spec.?replicas.orValue(0) != spec.replicas
    ? "the number of servers is changing to " + string(spec.replicas)
    : live.servers.spec.?template.?spec.?containers.orValue([]).exists(c,
    c.image.endsWith(releases[spec.version]) && hasLimits(c, sizes)) ? ""
    : "the servers are being updated"}
  # The operator would apply users and grants just before the restore overwrites them.
  databases: "${awaitsRestore ? dyn({}) : spec.databases}"
  # If the operator's object is deleted, its replacement must not restore over the volumes again.
  hasRestoreSource: >-
    ${spec.bootstrap.enabled &&
    (!isRestored || "apps.keelson.io/restore" in live.?cluster.?metadata.?annotations.orValue({}))}
  # A dump replaces all accounts, but the operator and replicas need this app's passwords. Listed
  # users lose the rights that they had; their names are hashed because this goes through a shell.
  restoreScript: >-
    CREATE TABLE IF NOT EXISTS mysql.keelson_accounts AS SELECT * FROM mysql.global_priv;
    source /dev/stdin;
    REPLACE INTO mysql.global_priv SELECT * FROM mysql.keelson_accounts;
    DELETE FROM mysql.db WHERE SHA2(User, 256) IN ('${spec.users.map(user, sha256(user)).join("','")}');
    DROP TABLE mysql.keelson_accounts;
    FLUSH PRIVILEGES

reads:
  $if spec.bootstrap.enabled:
    restoreDone: { apiVersion: v1, kind: ConfigMap, metadata: { name: "${name}-restored" } }
  grants: { apiVersion: k8s.mariadb.com/v1alpha1, kind: Grant, metadata: { labels: "${labels}" } }
  servers: { apiVersion: apps/v1, kind: StatefulSet, metadata: { name: "${name}" } }
  # The operator makes it for the Backup.
  backupRuns: { apiVersion: batch/v1, kind: CronJob, metadata: { name: "${name}" } }
  $for at in range(16):
    disk-${at}:
      { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "storage-${name}-${at}" } }

objects:
  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials", labels: { k8s.mariadb.com/watch: "" } }
    stringData:
      root: ${password("root")}
      $for user, settings in spec.users:
        ${user}: ${given(settings.password).orValue(password(user))}

  cluster:
    apiVersion: k8s.mariadb.com/v1alpha1
    kind: MariaDB
    metadata:
      name: ${name}
      annotations:
        $if expiresLogs: { apps.keelson.io/binlogs: expire }
        $if hasRestoreSource: { apps.keelson.io/restore: "true" }
    spec:
      $if hasRestoreSource:
        bootstrapFrom:
          s3: ${stores.bootstrap}
          targetRecoveryTime: ${given(spec.bootstrap.recoveryTime)}
          restoreJob:
            resources: ${dumpSizes}
            args:
              - --max-allowed-packet=1G
              - --abort-source-on-error
              - --execute="${restoreScript}"
      replicas: ${spec.replicas}
      replicasAllowEvenNumber: true
      image: docker.io/library/mariadb:${releases[spec.version]}
      rootPasswordSecretKeyRef: { name: "${name}-credentials", key: root }
      storage:
        size: ${spec.size}
        storageClassName: ${given(spec.storageClass)}
        resizeInUseVolumes: true
      resources: ${sizes}
      myCnf: |-
        [mariadb]
        innodb_buffer_pool_size=${bufferPool}
        innodb_flush_method=O_DIRECT
        max_allowed_packet=64M
        ${expiresLogs ? logSettings : ""}
      # Whoever is killed while it makes its first files never gets a root password.
      startupProbe: { failureThreshold: 60, periodSeconds: 10 }
      inheritMetadata: { labels: "${labels}" }
      podMetadata: { labels: { policy.cozystack.io/allow-to-apiserver: "true" } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    { app.kubernetes.io/name: mariadb, app.kubernetes.io/instance: "${name}" }
      $if platform.?monitoring.orValue(false):
        metrics: { enabled: true }
      $if spec.replicas > 1:
        replication:
          enabled: true
          replica: { bootstrapFrom: { physicalBackupTemplateRef: { name: "${name}-copy" } } }
      $if spec.external && spec.replicas == 1:
        service: ${outside}
      $if spec.external && spec.replicas > 1:
        primaryService: ${outside}

  $if spec.bootstrap.enabled && isRestored:
    restored: { apiVersion: v1, kind: ConfigMap, metadata: { name: "${name}-restored" } }

  # Disks that the operator makes would stay when the app goes, and the next of its name would begin
  # with them: here they become the app's. Those of servers that went may have what others lack:
  # they stay as spare disks.
  $for at in range(16):
    $if "disk-" + string(at) in live:
      $if at < spec.replicas || !("ownerReferences" in live["disk-" + string(at)].metadata):
        disk-${at}:
          apiVersion: v1
          kind: PersistentVolumeClaim
          metadata: { name: "storage-${name}-${at}" }

  # How a new server gets its data; nothing is made before one is added.
  copy:
    apiVersion: k8s.mariadb.com/v1alpha1
    kind: PhysicalBackup
    metadata:
      name: ${name}-copy
      annotations: { apps.keelson.io/update: replace }
    spec:
      mariaDbRef: { name: "${name}", waitForIt: false }
      schedule: { suspend: true }
      resources: ${sizing({}, "t1.small")}
      storage:
        persistentVolumeClaim:
          accessModes: [ReadWriteOnce]
          storageClassName: ${given(spec.storageClass)}
          resources: { requests: { storage: "${spec.size}" } }

  $for user, settings in spec.users:
    $if user != "root" && !awaitsRestore:
      user-${user}:
        apiVersion: k8s.mariadb.com/v1alpha1
        kind: User
        metadata:
          name: ${name}-${kebab(user)}
          annotations: { apps.keelson.io/wait-for: Ready }
        spec:
          name: ${user}
          mariaDbRef: { name: "${name}" }
          passwordSecretKeyRef: { name: "${name}-credentials", key: "${user}" }
          maxUserConnections: ${settings.maxUserConnections}

  $for database, settings in databases:
    database-${database}:
      apiVersion: k8s.mariadb.com/v1alpha1
      kind: Database
      metadata:
        name: ${name}-${kebab(database)}
        annotations: { apps.keelson.io/wait-for: Ready }
      spec:
        name: ${database}
        mariaDbRef: { name: "${name}" }
        characterSet: utf8mb4
        collate: utf8mb4_general_ci
        cleanupPolicy: Skip
    $for user in settings.roles.readonly.filter(user, user == "root" || !(user in formerUsers)):
      grant-${database}-${user}: &grant
        apiVersion: k8s.mariadb.com/v1alpha1
        kind: Grant
        metadata:
          name: ${name}-${kebab(database)}-${kebab(user)}
          annotations:
            apps.keelson.io/update: replace
            $if user in spec.users: { apps.keelson.io/wait-for: Ready }
        spec: &rights
          mariaDbRef: { name: "${name}" }
          username: ${user}
          # In GRANT, "_" matches any character.
          database: ${database.split("_").join("\\_")}
          table: "*"
          privileges: [SELECT]
    $for user in settings.roles.admin.filter(user, user == "root" || !(user in formerUsers)):
      grant-${database}-${user}:
        <<: *grant
        spec: { <<: *rights, privileges: [ALL PRIVILEGES], grantOption: true }

  $if spec.backup.enabled || spec.bootstrap.enabled:
    s3:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-backup-s3" }
      stringData:
        accessKey: ${spec.backup.s3AccessKey}
        secretKey: ${spec.backup.s3SecretKey}
  $if spec.backup.enabled && !awaitsRestore:
    backup:
      apiVersion: k8s.mariadb.com/v1alpha1
      kind: Backup
      metadata:
        name: ${name}
        annotations: { apps.keelson.io/update: replace }
      spec:
        mariaDbRef: { name: "${name}" }
        schedule: { cron: "${spec.backup.schedule}" }
        maxRetention: 720h
        resources: ${dumpSizes}
        compression: gzip
        storage: { s3: "${stores.backup}" }

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector:
          app.kubernetes.io/instance: ${name}
          statefulset.kubernetes.io/pod-name: ${live.cluster.status.currentPrimary}
        ports: [{ name: mariadb, port: 3306 }]

# The operator ends an admin's Grant with "REVOKE ALL PRIVILEGES, GRANT OPTION ON", a syntax error.
# With the privileges listed one by one, the statement is valid.
patches:
  - $for grant in stuckGrants:
      apiVersion: k8s.mariadb.com/v1alpha1
      kind: Grant
      metadata: { name: "${grant.metadata.name}", uid: "${grant.metadata.uid}" }
      spec:
        privileges:
          - ALTER
          - ALTER ROUTINE
          - CREATE
          - CREATE ROUTINE
          - CREATE TEMPORARY TABLES
          - CREATE VIEW
          - DELETE
          - DELETE HISTORY
          - DROP
          - EVENT
          - EXECUTE
          - INDEX
          - INSERT
          - LOCK TABLES
          - REFERENCES
          - SELECT
          - SHOW VIEW
          - TRIGGER
          - UPDATE
          - $if !spec.version.startsWith("v10."): SHOW CREATE ROUTINE

ready: isRunning && pending == ""
progress: >-
  ${staleClaims.size() > 0
  ? "new replicas need empty volumes: kubectl delete pvc " + staleClaims.join(" ")
  : isRunning && pending != "" ? pending
  : conditions.filter(c, c.type == "Ready").map(c, c.?message.orValue("")).join()}

warnings:
  - $for user, settings in spec.users:
      - $if user != "root" && settings.password.matches("['\\\\]"): >-
          the operator cannot set a password with ' or a backslash: change users.${user}.password
  - $if spec.replicas > 1 && !expiresLogs: >-
      binary logs never expire and will fill the volumes: set binlogRetentionHours, which restarts
      the servers

monitoring:
  job: ${name}-metrics
  alerts:
    Unreachable:
      expr: mysql_up{$app} == 0
      summary: a server accepts no connections
      severity: critical
    ReplicationLag:
      expr: mysql_slave_status_seconds_behind_master{$app} > 300
      summary: a replica is more than 5 minutes behind
    ConnectionsHigh:
      expr: >-
        mysql_global_status_threads_connected{$app} > 0.9 *
        mysql_global_variables_max_connections{$app}
      summary: more than 90% of max_connections are in use
  panels:
    Connections:
      expr: sum by (instance) (mysql_global_status_threads_connected{$app})
    Queries:
      expr: sum by (instance) (rate(mysql_global_status_queries{$app}[5m]))
      unit: ops
    Slow queries:
      expr: sum by (instance) (rate(mysql_global_status_slow_queries{$app}[5m]))
      unit: ops

backups:
  $if spec.backup.enabled:
    schedule: ${spec.backup.schedule}
    failure: ${failedRun(live.?backupRuns.orValue({}))}

show:
  version: ${releases[spec.version]}
  storage: ${spec.replicas} × ${spec.size}
  lastBackup: ${live.?backupRuns.?status.?lastSuccessfulTime.orValue("")}
  secrets: ["${name}-credentials"]
  services:
    - ${name}
    - $if spec.replicas > 1: ["${name}-primary", "${name}-secondary"]
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 3
  version: v11.4
  size: 20Gi
  external: true
  users: { ann: { maxUserConnections: 100 }, bob_smith: { password: "correct horse" } }
  databases: { shop: { roles: { admin: [ann], readonly: [bob_smith] } } }
  backup:
    { enabled: true, s3Bucket: s3.example.org/backups/shop, s3AccessKey: key, s3SecretKey: secret }
