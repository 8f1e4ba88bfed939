# MongoDB, run by Percona's operator.
kind: MongoDB
plural: mongodbs
prefix: mongodb-
description: A replicated MongoDB database with optional sharding.
testStatus: Simulated

spec:
  replicas:
    {
      type: integer,
      minimum: 1,
      maximum: 50,
      default: 3,
      description: Number of replicas including the primary.,
    }
  version: { type: string, enum: [v8, v7, v6], default: v8, description: Major version. }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.small }
  external: { is: external }
  vmAccess: { is: vmAccess }
  sharding:
    {
      type: boolean,
      default: false,
      description: Enable sharding; shardingConfig then overrides replicas and size.,
    }
  shardingConfig:
    description: Settings for a sharded cluster.
    properties:
      configServers:
        {
          type: integer,
          minimum: 1,
          maximum: 50,
          default: 3,
          description: Number of config servers.,
        }
      configServerSize: { is: size, default: 3Gi, description: Volume size per replica. }
      mongos:
        {
          type: integer,
          minimum: 1,
          maximum: 50,
          default: 2,
          description: Number of mongos routers.,
        }
      shards:
        description: Shards by name.
        maxItems: 32
        default: [{ name: rs0, replicas: 3, size: 10Gi }]
        x-kubernetes-list-type: map
        x-kubernetes-list-map-keys: [name]
        items:
          type: object
          required: [name, replicas, size]
          properties:
            name:
              type: string
              maxLength: 40
              pattern: "^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"
              description: Name.
            replicas: { type: integer, minimum: 1, maximum: 50, description: Number of replicas. }
            size: { is: size, description: Volume size per replica. }
  users:
    is: byName
    description: Users by name, each with a role in a database. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
  databases:
    description: Databases by name.
    maxProperties: 100
    additionalProperties:
      properties:
        roles:
          description: User permissions by role.
          properties:
            admin: { is: names, description: Users that can write data and manage collections. }
            readonly: { is: names, description: Users with read-only access. }
  backup:
    description: Backups to an S3 bucket.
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
        {
          type: string,
          pattern: "^[0-9]{1,4}d?$",
          default: 30d,
          description: Number of backups to keep; 30d keeps 30.,
        }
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
      insecureSkipTLSVerify:
        {
          type: boolean,
          default: false,
          description: Skip verification of the S3 endpoint's TLS certificate.,
        }
      s3AccessKey: { type: string, maxLength: 1000, default: "", description: S3 access key. }
      s3SecretKey: { type: string, maxLength: 1000, default: "", description: S3 secret key. }
  bootstrap:
    description: Restore from an existing backup.
    properties:
      enabled: { type: boolean, default: false, description: Enable this feature. }
      backupName:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: Source directory in backup.destinationPath.,
        }
      recoveryTime:
        {
          type: string,
          maxLength: 100,
          default: "",
          description: "Point-in-time recovery target, such as 2030-01-31 12:00:00; empty uses the latest.",
        }
rules:
  - rule: >-
      !(self.backup.enabled || self.bootstrap.enabled) ||
      self.backup.destinationPath.startsWith('s3://')
    message: backup.destinationPath has to be such as s3://bucket/path
  - rule: "!self.bootstrap.enabled || self.bootstrap.backupName != ''"
    message: bootstrap.backupName is missing

values:
  releases: { v8: 8.0.29-13, v7: 7.0.39-21, v6: 6.0.29-23 }
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  single: [{ name: rs0, replicas: "${spec.replicas}", size: "${spec.size}" }]
  sets: "${spec.sharding ? dyn(spec.shardingConfig.shards) : dyn(single)}"
  hasStore: ${spec.backup.enabled || spec.bootstrap.enabled}
  folder: '${spec.backup.destinationPath + (spec.backup.destinationPath.endsWith("/") ? "" : "/")}'
  path: '${folder.split("/", 4)}'
  domain: svc.${platform.?clusterDomain.orValue("cluster.local")}
  host: '${name}-${spec.sharding ? "mongos" : "rs0"}.${tenant}.${domain}'
  # The operator never drops a user. A removed one gets a password that no client knows.
  lockedUsers: >-
    ${formerUsers.filter(user, !(user in ["username", "password", "host", "port", "uri"]))}
  lockedSecret: ${name}-locked-${sha256(json(lockedUsers)).substring(0, 8)}
  # The operator skips a user without roles, who would keep the previous ones.
  noAccess: { name: read, db: keelson-no-access }
  members: >-
    ${spec.users.filter(user, spec.databases.exists(database,
    user in spec.databases[database].roles.admin
    || user in spec.databases[database].roles.readonly))}
  failure: ${live.?cluster.?status.?message.orValue("")}
  servers: ${live.?cluster.?status.?replsets.?rs0.?members.orValue({})}
  primaries: ${servers.filter(pod, servers[pod].?stateStr.orValue("") == "PRIMARY")}
  sidecars:
    - $if platform.?monitoring.orValue(false):
        name: metrics
        image: docker.io/percona/mongodb_exporter:0.47.2
        args: ["--mongodb.uri=mongodb://127.0.0.1:27017", --collector.diagnosticdata]
        env:
          - $for key in ["USER", "PASSWORD"]:
              name: MONGODB_${key}
              valueFrom:
                secretKeyRef:
                  { name: "internal-${name}-users", key: "MONGODB_CLUSTER_MONITOR_${key}" }
        ports: [{ name: metrics, containerPort: 9216 }]
        resources: ${sizing({}, "t1.nano")}

objects:
  # The operator adds its other users.
  system:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-percona-server-mongodb-users" }
    stringData:
      MONGODB_DATABASE_ADMIN_USER: databaseAdmin
      MONGODB_DATABASE_ADMIN_PASSWORD: ${password("-admin")}

  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials" }
    stringData:
      username: databaseAdmin
      password: ${password("-admin")}
      host: ${host}
      port: "27017"
      uri: >-
        mongodb://databaseAdmin:${password("-admin")}@${host}:27017/admin${spec.sharding ? ""
        : "?replicaSet=rs0"}

  $for user, settings in spec.users:
    user-${user}:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-user-${kebab(user)}" }
      stringData:
        username: ${user}
        password: ${given(settings.password).orValue(password(user))}

  $if lockedUsers.size() > 0:
    locked:
      apiVersion: v1
      kind: Secret
      # The operator notes on the Secret whose password it has set, so each list gets a new one.
      metadata: { name: "${lockedSecret}" }
      stringData: { password: '${password("-locked")}' }

  cluster:
    apiVersion: psmdb.percona.com/v1
    kind: PerconaServerMongoDB
    metadata:
      name: ${name}
      finalizers: [percona.com/delete-psmdb-pods-in-order, percona.com/delete-psmdb-pvc]
    spec:
      crVersion: 1.22.0
      image: docker.io/percona/percona-server-mongodb:${releases[spec.version]}
      clusterServiceDNSSuffix: ${domain}
      secrets: { users: "${name}-percona-server-mongodb-users" }
      # Whoever wants fewer servers than are safe gets them.
      unsafeFlags: { replsetSize: true, mongosSize: true }
      upgradeOptions: { apply: disabled }
      storageScaling: { enableVolumeScaling: true }
      replsets:
        - $for set in sets:
            name: ${set.name}
            size: ${set.replicas}
            resources: ${sizes}
            labels: ${labels}
            sidecars: ${given(sidecars)}
            affinity:
              advanced:
                podAntiAffinity:
                  preferredDuringSchedulingIgnoredDuringExecution:
                    - weight: 100
                      podAffinityTerm:
                        topologyKey: kubernetes.io/hostname
                        labelSelector:
                          matchLabels:
                            app.kubernetes.io/instance: ${name}
                            app.kubernetes.io/replset: ${set.name}
            podDisruptionBudget: { maxUnavailable: 1 }
            volumeSpec:
              persistentVolumeClaim:
                accessModes: [ReadWriteOnce]
                storageClassName: ${given(spec.storageClass)}
                resources: { requests: { storage: "${set.size}" } }
            # Clients have to reach each server to find the one that takes writes.
            $if spec.external && !spec.sharding:
              expose: { enabled: true, type: LoadBalancer, externalTrafficPolicy: Local }
      $if spec.sharding:
        sharding:
          enabled: true
          configsvrReplSet:
            size: ${spec.shardingConfig.configServers}
            resources: ${sizes}
            labels: ${labels}
            sidecars: ${given(sidecars)}
            affinity:
              advanced:
                podAntiAffinity:
                  preferredDuringSchedulingIgnoredDuringExecution:
                    - weight: 100
                      podAffinityTerm:
                        topologyKey: kubernetes.io/hostname
                        labelSelector:
                          matchLabels:
                            app.kubernetes.io/instance: ${name}
                            app.kubernetes.io/component: cfg
            podDisruptionBudget: { maxUnavailable: 1 }
            volumeSpec:
              persistentVolumeClaim:
                accessModes: [ReadWriteOnce]
                storageClassName: ${given(spec.storageClass)}
                resources: { requests: { storage: "${spec.shardingConfig.configServerSize}" } }
          mongos:
            size: ${spec.shardingConfig.mongos}
            resources: ${sizes}
            labels: ${labels}
            sidecars: ${given(sidecars)}
            affinity:
              advanced:
                podAntiAffinity:
                  preferredDuringSchedulingIgnoredDuringExecution:
                    - weight: 100
                      podAffinityTerm:
                        topologyKey: kubernetes.io/hostname
                        labelSelector:
                          matchLabels: &mongos
                            app.kubernetes.io/instance: ${name}
                            app.kubernetes.io/component: mongos
            podDisruptionBudget: { maxUnavailable: 1 }
      users:
        - $for user in spec.users:
            name: ${user}
            db: admin
            passwordSecretRef: { name: "${name}-user-${kebab(user)}", key: password }
            roles:
              - $for database, settings in spec.databases:
                  - $if user in settings.roles.admin:
                      - { name: readWrite, db: "${database}" }
                      - { name: dbAdmin, db: "${database}" }
                  - $if user in settings.roles.readonly: { name: read, db: "${database}" }
              - $if !(user in members): ${noAccess}
        - $for user in lockedUsers:
            name: ${user}
            db: admin
            passwordSecretRef: { name: "${lockedSecret}", key: password }
            roles: ["${noAccess}"]
      backup:
        enabled: ${hasStore}
        image: docker.io/percona/percona-backup-mongodb:2.12.0
        resources: ${sizing({}, "t1.small")}
        $if hasStore:
          storages:
            s3-storage:
              type: s3
              s3: &s3
                endpointUrl: ${given(spec.backup.endpointURL)}
                credentialsSecret: ${name}-s3-creds
                insecureSkipTLSVerify: ${spec.backup.insecureSkipTLSVerify}
                forcePathStyle: '${spec.backup.endpointURL != ""}'
                bucket: ${path[2]}
                prefix: '${given(path.size() > 3 ? path[3] : "")}'
        $if spec.backup.enabled:
          pitr: { enabled: true }
          tasks:
            - name: daily-backup
              enabled: true
              type: logical
              schedule: ${spec.backup.schedule}
              storageName: s3-storage
              retention:
                type: count
                count: ${int(spec.backup.retentionPolicy.split("d")[0])}
                deleteFromStorage: true

  $if hasStore:
    s3:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-s3-creds" }
      stringData:
        AWS_ACCESS_KEY_ID: ${spec.backup.s3AccessKey}
        AWS_SECRET_ACCESS_KEY: ${spec.backup.s3SecretKey}

  $if spec.bootstrap.enabled:
    restore:
      apiVersion: psmdb.percona.com/v1
      kind: PerconaServerMongoDBRestore
      metadata: { name: "${name}-restore" }
      spec:
        clusterName: ${name}
        backupSource:
          type: logical
          destination: ${folder}${spec.bootstrap.backupName}
          s3: *s3
        $if spec.bootstrap.recoveryTime != "":
          pitr: { type: date, date: "${spec.bootstrap.recoveryTime}" }

  $if spec.external && spec.sharding:
    external:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-external" }
      spec:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
        selector: *mongos
        ports: [{ name: mongodb, port: 27017 }]

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        $if spec.sharding: { selector: *mongos }
        # Without a primary it selects no pod, and keeps its address.
        $if !spec.sharding:
          selector:
            app.kubernetes.io/instance: ${name}
            statefulset.kubernetes.io/pod-name: '${primaries.size() > 0 ? primaries[0] : "none"}'
        ports: [{ name: mongodb, port: 27017 }]

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: { matchLabels: "${labels}" }, podMetricsEndpoints: [{ port: metrics }] }

ready: >-
  live.cluster.status.state == "ready" &&
  (!spec.bootstrap.enabled || live.restore.status.state == "ready")
progress: >-
  ${live.?cluster.?status.?ready.orValue(0)} of ${live.?cluster.?status.?size.orValue(0)}
  servers are ready${spec.bootstrap.enabled ? "; restore: " + live.?restore.?status.?error
  .orValue(live.?restore.?status.?state.orValue("pending")) : ""}${
  failure == "" ? "" : "; the operator reports: " + failure}

monitoring:
  job: ${tenant}/${name}
  alerts:
    Unreachable:
      expr: mongodb_up{$app} == 0
      summary: a server accepts no connections
      severity: critical
    NoPrimary:
      expr: max by (rs_nm) (mongodb_ss_repl_isWritablePrimary{$app}) == 0
      summary: a replica set has no primary and accepts no writes
      severity: critical
  panels:
    Connections:
      expr: sum by (pod) (mongodb_ss_connections{$app,conn_type="current"})
    Operations:
      expr: sum by (legacy_op_type) (rate(mongodb_ss_opcounters{$app}[5m]))
      unit: ops
    Memory:
      expr: sum by (pod) (mongodb_ss_mem_resident{$app})
      unit: mbytes

show:
  version: ${live.?cluster.?status.?mongoVersion.orValue("")}
  storage: ${sets.map(set, string(set.replicas) + " × " + string(set.size)).join(" + ")}
  secrets:
    - ${name}-credentials
    - $for user in spec.users: ["${name}-user-${kebab(user)}"]
  services:
    - $if !spec.sharding: ${name}-rs0
    - $if spec.sharding: ${name}-mongos
    - $if spec.sharding && spec.external: ${name}-external
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  version: v7
  resourcesPreset: s1.medium
  external: true
  sharding: true
  shardingConfig:
    configServerSize: 5Gi
    mongos: 3
    shards: [{ name: rs0, replicas: 3, size: 50Gi }, { name: rs1, replicas: 3, size: 50Gi }]
  users: { ann: {}, bob: { password: "correct horse" } }
  databases: { shop: { roles: { admin: [ann], readonly: [bob] } } }
  backup:
    {
      enabled: true,
      destinationPath: "s3://backups/shop",
      endpointURL: "https://s3.example.org",
      s3AccessKey: key,
      s3SecretKey: secret,
    }
