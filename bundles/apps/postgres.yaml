# PostgreSQL, run by CloudNativePG.
kind: Postgres
plural: postgreses
prefix: postgres-
shortNames: [pg]
description: A replicated PostgreSQL database with backups.

spec:
  replicas:
    {
      type: integer,
      minimum: 1,
      maximum: 16,
      default: 2,
      description: Number of replicas including the primary.,
    }
  version:
    {
      type: string,
      enum: [v18, v17, v16, v15, v14, v13],
      default: v18,
      description: Major version.,
    }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.micro }
  external: { is: external }
  postgresql:
    description: PostgreSQL server settings.
    properties:
      parameters:
        description: Parameters for postgresql.conf.
        additionalProperties: { x-kubernetes-int-or-string: true, maxLength: 1000 }
        default: { max_connections: "100" }
        maxProperties: 200
        x-kubernetes-validations:
          - rule: >-
              !self.exists(key, key.endsWith('_command') || key.endsWith('_preload_libraries') ||
              key == 'dynamic_library_path')
            message: settings that run programs are not for tenants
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
    description: Users by name. Omitted passwords are generated.
    maxProperties: 200
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, description: The user's password. }
        replication:
          { type: boolean, default: false, description: Grant the REPLICATION attribute. }
    x-kubernetes-validations:
      - { rule: "!('postgres' in self)", message: the user postgres belongs to the platform }
  databases:
    description: Databases by name.
    maxProperties: 100
    additionalProperties:
      properties:
        roles:
          description: User permissions by role.
          properties:
            admin: { is: names, description: Users that own the database. }
            readonly: { is: names, description: Users with read-only access. }
        extensions: { is: names, description: Extensions to create. }
  backup:
    description: Backups to an S3 bucket.
    old: [useSystemBucket, s3Region, s3Bucket, cleanupStrategy, resticPassword]
    properties:
      enabled: { type: boolean, default: false, description: Enable backups. }
      schedule:
        {
          type: string,
          default: 0 0 2 * * *,
          maxLength: 100,
          description: Backup schedule in cron format with optional seconds; empty disables scheduled backups.,
        }
      retentionPolicy: { type: string, default: 30d, description: Backup retention period. }
      destinationPath:
        { type: string, default: "", description: Backup destination such as s3://bucket/path. }
      endpointURL: { type: string, default: "", description: S3 endpoint; empty uses Amazon S3. }
      s3AccessKey: { type: string, default: "", description: S3 access key. }
      s3SecretKey: { type: string, default: "", description: S3 secret key. }
      s3CredentialsSecret:
        description: Secret to use instead of s3AccessKey and s3SecretKey.
        properties:
          name: { type: string, default: "", maxLength: 253, description: Name. }
          accessKeyIDKey:
            {
              type: string,
              default: "",
              description: Key in the Secret that holds the access key ID.,
            }
          secretAccessKeyKey:
            {
              type: string,
              default: "",
              description: Key in the Secret that holds the secret access key.,
            }
      endpointCA:
        description: Secret with the CA certificate of the S3 endpoint.
        properties:
          name: { type: string, default: "", maxLength: 253, description: Name. }
          key:
            {
              type: string,
              default: "",
              description: Key in the Secret that holds the certificate.,
            }
  bootstrap:
    description: Restore from the backups of another Postgres app in backup.destinationPath.
    properties:
      enabled: { type: boolean, default: false, description: Enable this feature. }
      oldName:
        {
          type: string,
          maxLength: 200,
          default: "",
          description: Full name of the source app such as postgres-shop.,
        }
      serverName:
        {
          type: string,
          maxLength: 200,
          default: "",
          description: Backup directory of the source app if it differs from oldName.,
        }
      recoveryTime:
        {
          type: string,
          maxLength: 100,
          default: "",
          description: "Point-in-time recovery target, such as 2030-01-31 12:00:00+00; empty uses the latest.",
        }
old: [tls]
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
  releases: { v18: "18.1", v17: "17.7", v16: "16.11", v15: "15.15", v14: "14.20", v13: "13.22" }
  phase: ${live.?cluster.?status.?phase.orValue("")}
  old: ${spec.bootstrap.oldName}
  keys: ${given(spec.backup.s3CredentialsSecret.name).orValue(name + "-s3-creds")}

reads:
  operatorCa: { apiVersion: v1, kind: Secret, metadata: { name: "${name}-ca" } }

objects:
  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials" }
    stringData:
      $for user, settings in spec.users:
        ${user}: ${settings.?password.orValue(password(user))}

  $for user, settings in spec.users:
    user-${user}:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-user-${kebab(user)}", labels: { cnpg.io/reload: "true" } }
      type: kubernetes.io/basic-auth
      stringData:
        username: ${user}
        password: ${settings.?password.orValue(password(user))}

  cluster:
    apiVersion: postgresql.cnpg.io/v1
    kind: Cluster
    metadata: { name: "${name}" }
    spec:
      instances: ${spec.replicas}
      imageName: ghcr.io/cloudnative-pg/postgresql:${releases[spec.version]}
      enableSuperuserAccess: true
      minSyncReplicas: ${spec.quorum.minSyncReplicas}
      maxSyncReplicas: ${spec.quorum.maxSyncReplicas}
      storage: { size: "${spec.size}", storageClass: "${given(spec.storageClass)}" }
      resources: ${sizing(spec.resources, spec.resourcesPreset)}
      affinity:
        {
          enablePodAntiAffinity: true,
          podAntiAffinityType: preferred,
          topologyKey: kubernetes.io/hostname,
        }
      inheritedMetadata:
        # Servers ask the API server who leads.
        labels: '${merged(labels, {"policy.cozystack.io/allow-to-apiserver": "true"})}'
      monitoring: { enablePodMonitor: true }
      postgresql: { parameters: "${spec.postgresql.parameters}" }
      managed:
        roles:
          - $for database in spec.databases:
              - { name: "${database}_admin", ensure: present, login: false }
              - {
                  name: "${database}_readonly",
                  ensure: present,
                  login: false,
                  inRoles: [pg_read_all_data],
                }
          - $for user, settings in spec.users:
              name: ${user}
              ensure: present
              login: true
              replication: ${settings.replication}
              passwordSecret: { name: "${name}-user-${kebab(user)}" }
              inRoles: >-
                ${spec.databases.filter(d, user in spec.databases[d].roles.admin).map(d, d + "_admin")
                + spec.databases.filter(d, user in spec.databases[d].roles.readonly).map(d, d + "_readonly")}
      $if spec.bootstrap.enabled:
        bootstrap:
          recovery:
            source: ${old}
            $if spec.bootstrap.recoveryTime != "":
              recoveryTarget: { targetTime: "${spec.bootstrap.recoveryTime}" }
        externalClusters:
          - name: ${old}
            plugin:
              name: barman-cloud.cloudnative-pg.io
              parameters:
                barmanObjectName: ${name}
                serverName: ${given(spec.bootstrap.serverName).orValue(old)}
      $if spec.backup.enabled:
        plugins:
          - name: barman-cloud.cloudnative-pg.io
            isWALArchiver: true
            parameters: { barmanObjectName: "${name}" }

  # The operator's own Secret has the private key, too.
  ca:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}.tenant-ca" }
    data: { ca.crt: '${live.operatorCa.data["ca.crt"]}' }

  $for database, settings in spec.databases:
    database-${database}:
      apiVersion: postgresql.cnpg.io/v1
      kind: Database
      metadata: { name: "${name}-${kebab(database)}" }
      spec:
        cluster: { name: "${name}" }
        name: ${database}
        owner: ${database}_admin
        extensions:
          - $for extension in settings.extensions: { name: "${extension}", ensure: present }

  $if spec.external:
    external:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-external-write" }
      spec:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
        selector: { cnpg.io/cluster: "${name}", cnpg.io/instanceRole: primary }
        ports: [{ name: postgres, port: 5432 }]

  $if spec.backup.enabled || spec.bootstrap.enabled:
    $if spec.backup.s3CredentialsSecret.name == "":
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
        configuration:
          destinationPath: ${spec.backup.destinationPath}
          endpointURL: ${given(spec.backup.endpointURL)}
          $if spec.backup.endpointCA.name != "":
            endpointCA:
              name: ${spec.backup.endpointCA.name}
              key: ${given(spec.backup.endpointCA.key).orValue("ca.crt")}
          s3Credentials:
            accessKeyId:
              name: ${keys}
              key: >-
                ${given(spec.backup.s3CredentialsSecret.accessKeyIDKey).orValue("AWS_ACCESS_KEY_ID")}
            secretAccessKey:
              name: ${keys}
              key: >-
                ${given(spec.backup.s3CredentialsSecret.secretAccessKeyKey)
                .orValue("AWS_SECRET_ACCESS_KEY")}

  $if spec.backup.enabled && spec.backup.schedule != "":
    schedule:
      apiVersion: postgresql.cnpg.io/v1
      kind: ScheduledBackup
      metadata: { name: "${name}" }
      spec:
        # The operator's lines begin with seconds, those of older manifests do not.
        schedule: '${(spec.backup.schedule.split(" ").size() == 5 ? "0 " : "") + spec.backup.schedule}'
        cluster: { name: "${name}" }
        method: plugin
        pluginConfiguration: { name: barman-cloud.cloudnative-pg.io }

ready: live.cluster.status.conditions.exists(c, c.type == "Ready" && c.status == "True")
progress: >-
  ${live.?cluster.?status.?readyInstances.orValue(0)} of ${spec.replicas} servers are ready${
  phase in ["", "Cluster in healthy state"] ? "" : ": " + phase}

show:
  version: '${live.?cluster.?status.?image.orValue(":").split(":")[1]}'
  storage: ${spec.replicas} × ${spec.size}
  lastBackup: >-
    ${live.?store.?status.?serverRecoveryWindow[?name].?lastSuccessfulBackupTime.orValue("")}
  secrets: ["${name}-credentials", "${name}.tenant-ca"]
  services:
    - ${name}-r
    - ${name}-ro
    - ${name}-rw
    - $if spec.external: ${name}-external-write

example:
  replicas: 3
  version: v17
  size: 20Gi
  external: true
  postgresql: { parameters: { max_connections: 200 } }
  quorum: { minSyncReplicas: 1, maxSyncReplicas: 1 }
  users: { ann: {}, bob: { password: "correct horse" }, eve: {} }
  databases:
    shop: { roles: { admin: [ann], readonly: [eve] }, extensions: [hstore] }
  backup:
    { enabled: true, destinationPath: "s3://backups/shop", s3AccessKey: key, s3SecretKey: secret }
