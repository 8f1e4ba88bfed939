# PostgreSQL, run by CloudNativePG.
kind: Postgres
plural: postgreses
prefix: postgres-
shortNames: [pg]
description: A replicated PostgreSQL database with backups.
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
  version:
    {
      type: string,
      enum: [v18, v17, v16, v15, v14, v13],
      default: v18,
      description: Major version.,
    }
  baseImage:
    type: string
    enum: ["", trixie]
    default: ""
    description: >-
      Moves an app from before Keelson 0.6.0 to Debian 13, and rebuilds the indexes whose sort order
      may change. New apps always get Debian 13.
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.micro }
  external: { is: external }
  vmAccess: { is: vmAccess }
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
      - rule: self.all(name, name.matches('^[A-Za-z0-9_.-]{1,63}$'))
        message: user names have at most 63 letters, digits, '.', '_' and '-'
  databases:
    description: Databases by name. Removing an entry revokes access but keeps the data.
    x-kubernetes-validations:
      - rule: self.all(name, name.size() <= 54)
        message: database names have at most 54 characters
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
          description: Archive to restore; empty chooses among those of oldName by recoveryTime.,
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
  existing: ${live.?existing.orValue({})}
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  quorum: ${spec.quorum.minSyncReplicas}-${spec.quorum.maxSyncReplicas}
  instances: ${live.?cluster.?status.?instanceNames.orValue([])}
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
  releases:
    trixie: { v18: "18.7", v17: "17.12", v16: "16.16", v15: "15.19", v14: "14.24", v13: "13.22" }
    # The last builds for Debian 11.
    bullseye: { v18: "18.6", v17: "17.11", v16: "16.15", v15: "15.19", v14: "14.24", v13: "13.22" }
  # Another Debian release sorts text differently, so a database changes it only on request.
  isOnBullseye: ${!existing.?spec.?imageName.orValue("-trixie").contains("-trixie")}
  base: '${isOnBullseye && spec.baseImage != "trixie" ? "bullseye" : "trixie"}'
  hasBullseyePods: >-
    ${instances.exists(one, live[?"pod-" + one].?spec.?containers.orValue([]).exists(c,
    c.name == "postgres" && !c.?image.orValue("").contains("-trixie")))}
  phase: ${live.?cluster.?status.?phase.orValue("")}

  # The major versions of the spec, of the Cluster's image and of its data.
  wanted: ${int(spec.version.substring(1))}
  applied: "${imageMajor(existing) > 0 ? imageMajor(existing) : wanted}"
  stored: ${int(existing.?status.?pgDataImageInfo.?majorVersion.orValue(applied))}
  # Going back deletes the failed Job, so the annotation keeps the upgrade from starting again.
  hasUpgradeFailed: >-
    ${wanted > stored
    && (existing.?metadata.?annotations[?"apps.keelson.io/failed-upgrade"].orValue("") == spec.version
    || live.?upgrades.?items.orValue([]).exists(job, job.?status.?failed.orValue(0) > 0))}
  # The servers are backed up and then stopped, so that the old archive gets their last WAL.
  isPreparing: ${wanted > applied && spec.backup.enabled && !hasUpgradeFailed}
  upgradeBackup: ${live.?earlierBackup.?status.orValue({})}
  isBackedUp: ${isPreparing && upgradeBackup.?phase.orValue("") == "completed"}
  isStopped: >-
    ${isBackedUp && existing.status.conditions.exists(c,
    c.type == "cnpg.io/hibernation" && c.status == "True")}
  major: "${hasUpgradeFailed ? stored : isPreparing && !isStopped ? applied : wanted}"
  image: ghcr.io/cloudnative-pg/postgresql:${releases[base]["v" + string(major)]}-standard-${base}

  archive: ${archiveName(existing, name, major, uid)}
  window: ${live.?store.?status.?serverRecoveryWindow[?archive].orValue({})}
  keys: ${given(spec.backup.s3CredentialsSecret.name).orValue(name + "-s3-creds")}
  bucket:
    destinationPath: ${spec.backup.destinationPath}
    endpointURL: ${given(spec.backup.endpointURL)}
    $if spec.backup.endpointCA.name != "":
      endpointCA:
        name: ${spec.backup.endpointCA.name}
        key: ${given(spec.backup.endpointCA.key).orValue("ca.crt")}
    s3Credentials:
      accessKeyId:
        name: ${keys}
        key: ${given(spec.backup.s3CredentialsSecret.accessKeyIDKey).orValue("AWS_ACCESS_KEY_ID")}
      secretAccessKey:
        name: ${keys}
        key: >-
          ${given(spec.backup.s3CredentialsSecret.secretAccessKeyKey).orValue("AWS_SECRET_ACCESS_KEY")}
  backupSpec:
    cluster: { name: "${name}" }
    method: plugin
    pluginConfiguration: { name: barman-cloud.cloudnative-pg.io }
  old: ${spec.bootstrap.oldName}
  isSearching: ${spec.bootstrap.enabled && spec.bootstrap.serverName == "" && !("existing" in live)}
  # A pod of an earlier request must not answer this one.
  searchLabels:
    apps.keelson.io/search: ${sha256(json([uid, spec.bootstrap, spec.version, bucket])).substring(0, 32)}
  search:
    name: ${name}-search
    labels: ${merged(labels, searchLabels)}
    resources: ${sizing({}, "t1.micro")}
    store: ${bucket}
    oldName: ${old}
    recoveryTime: ${spec.bootstrap.recoveryTime}
    version: ${spec.version}

  groups: ${spec.databases.map(d, d + "_admin") + spec.databases.map(d, d + "_readonly")}
  # The operator refuses reserved and duplicate role names.
  lockedUsers: >-
    ${formerUsers.filter(user, !(user in groups) &&
    !user.matches("^(pg_.*|cnpg_.*|postgres|streaming_replica|public|none|.{64,})$"))}
  memberships:
    $for user in spec.users:
      ${user}: >-
        ${spec.databases.filter(d, user in spec.databases[d].roles.admin).map(d, d + "_admin")
        + spec.databases.filter(d, user in spec.databases[d].roles.readonly).map(d, d + "_readonly")}
  pendingUsers: >-
    ${spec.users.filter(user, live[?"user-" + user].?metadata.?resourceVersion.orValue("none") !=
    live.?cluster.?status.?managedRolesStatus.?passwordStatus[?user].?resourceVersion.orValue(""))}
  pendingDatabases: >-
    ${spec.databases.filter(d, !live[?"database-" + d].?status.?applied.orValue(false))}
  # The plugin can take half an hour to record a backup in the ObjectStore.
  firstBackupEnd: >-
    ${live.?firstBackup.?status.?phase.orValue("") == "completed"
    ? live.firstBackup.status.?stoppedAt.orValue("") : ""}
  isServing: >-
    ${live.?cluster.?status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "True")
    && live.cluster.status.?readyInstances.orValue(0) == spec.replicas
    && live.cluster.status.?image.orValue(image) == image && outdated.size() == 0}

  # CloudNativePG manages roles but not privileges, so a Job grants them after each change.
  grantFiles:
    databases: ${lines(spec.databases.map(d, base64(d)))}
    desired.json: >-
      ${json({"users": memberships, "locked": lockedUsers, "databases": spec.databases.map(d, d),
      "parameters": spec.postgresql.parameters})}
    run.sh: |
      cd /grants
      sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@"; }
      for attempt in $(seq 30); do
        pending=$(sql -f pending.sql 2>&1) && [ -z "$pending" ] && break
        sleep 2
      done
      # First, because open transactions of removed users would block the grants.
      sql -f disconnect.sql >/dev/null
      failed=
      for encoded in $(cat databases); do
        PGDATABASE=$(echo "$encoded" | base64 -d) sql -f grant.sql >/dev/null || failed=yes
      done
      replicas=$(sql -c "SELECT client_addr FROM pg_stat_replication WHERE usename = 'streaming_replica'")
      for host in "$PGHOST" $replicas; do sql -h "$host" -f disconnect.sql >/dev/null; done
      sh -eu reindex.sh || failed=yes
      [ -z "$pending" ] || echo "the operator has not applied $pending"
      [ -z "$pending$failed" ]
    pending.sql: |
      \set desired `cat desired.json`
      SELECT 'user ' || key FROM jsonb_each(:'desired'::jsonb -> 'users')
      LEFT JOIN pg_roles u ON rolname = key AND rolcanlogin,
      LATERAL (SELECT coalesce(jsonb_agg(pg_get_userbyid(roleid)), '[]') AS actual
        FROM pg_auth_members WHERE member = u.oid) m
      WHERE u.oid IS NULL OR NOT (actual @> value AND value @> actual);
      SELECT 'database ' || name FROM jsonb_array_elements_text(:'desired'::jsonb -> 'databases') name
      WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = name);
      SELECT 'the removal of user ' || rolname FROM pg_roles
      WHERE rolcanlogin AND :'desired'::jsonb -> 'locked' ? rolname;
      SELECT 'parameter ' || key FROM jsonb_each_text(:'desired'::jsonb -> 'parameters')
      WHERE NOT EXISTS (SELECT FROM pg_file_settings
        WHERE lower(name) = lower(key) AND setting = value AND error IS NULL);
    grant.sql: |
      \set desired `cat desired.json`
      SELECT set_config('keelson.desired', :'desired', false);
      DO $body$
      DECLARE
        desired jsonb := current_setting('keelson.desired');
        db pg_database := (SELECT d FROM pg_database d WHERE datname = current_database());
        admins text := db.datname || '_admin';
        readers text := db.datname || '_readonly';
        item record;
        owned name[];
        other name;
      BEGIN
        -- Roles with privileges that were granted by hand keep their access.
        IF has_database_privilege('public', db.oid, 'CONNECT') THEN
          FOR item IN SELECT DISTINCT refobjid::regrole AS role FROM pg_shdepend
            WHERE dbid = db.oid AND deptype = 'a'
            AND NOT pg_has_role(refobjid, admins, 'MEMBER')
            AND NOT pg_has_role(refobjid, readers, 'MEMBER')
          LOOP
            EXECUTE format('GRANT CONNECT ON DATABASE %I TO %s', db.datname, item.role);
          END LOOP;
        END IF;
        EXECUTE format('REVOKE CONNECT ON DATABASE %I FROM PUBLIC', db.datname);
        EXECUTE format('GRANT CONNECT ON DATABASE %I TO %I, pg_monitor', db.datname, readers);
        -- Before version 15, every user may create tables in this schema.
        IF EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND nspowner = 'postgres'::regrole) THEN
          EXECUTE format('ALTER SCHEMA public OWNER TO %I', admins);
          REVOKE CREATE ON SCHEMA public FROM PUBLIC;
        END IF;

        FOR item IN SELECT u.oid, rolname, rolreplication,
            pg_has_role(u.oid, admins, 'MEMBER') AS is_admin,
            EXISTS (SELECT FROM pg_default_acl, aclexplode(defaclacl)
              WHERE defaclrole = u.oid AND pg_get_userbyid(grantee) = admins) AS was_admin
          FROM pg_roles u
          WHERE desired -> 'users' ? rolname OR desired -> 'locked' ? rolname OR rolname = admins
        LOOP
          IF item.is_admin THEN
            FOREACH other IN ARRAY ARRAY['TABLES', 'SEQUENCES', 'SCHEMAS'] LOOP
              EXECUTE format('ALTER DEFAULT PRIVILEGES FOR ROLE %I GRANT ALL ON %s TO %I',
                item.rolname, other, admins);
              EXECUTE format('ALTER DEFAULT PRIVILEGES FOR ROLE %I GRANT %s ON %s TO %I', item.rolname,
                CASE other WHEN 'SCHEMAS' THEN 'USAGE' ELSE 'SELECT' END, other, readers);
            END LOOP;
          END IF;
          CONTINUE WHEN item.rolname = admins
            OR NOT (item.is_admin OR item.was_admin OR desired -> 'locked' ? item.rolname);

          -- REASSIGN OWNED also takes the user's other databases, so those are given back.
          owned := ARRAY(SELECT datname FROM pg_database WHERE datdba = item.oid AND oid <> db.oid);
          EXECUTE format('REASSIGN OWNED BY %I TO %I', item.rolname, admins);
          FOREACH other IN ARRAY owned LOOP
            EXECUTE format('ALTER DATABASE %I OWNER TO %I', other, item.rolname);
          END LOOP;

          -- Admins act as the admin role, which then owns their tables. SET ROLE would take away
          -- the REPLICATION attribute, and changes the meaning of "$user" in the search path.
          IF item.is_admin AND NOT item.rolreplication
            AND NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = item.rolname)
          THEN
            EXECUTE format('ALTER ROLE %I IN DATABASE %I SET role = %L', item.rolname, db.datname, admins);
          ELSE
            EXECUTE format('ALTER ROLE %I IN DATABASE %I RESET role', item.rolname, db.datname);
          END IF;
          -- The open sessions of a demoted admin still act as the admin role.
          IF NOT item.is_admin THEN
            PERFORM pg_terminate_backend(pid) FROM pg_stat_activity
              WHERE usesysid = item.oid AND datid = db.oid;
            FOREACH other IN ARRAY ARRAY['TABLES', 'SEQUENCES', 'SCHEMAS'] LOOP
              EXECUTE format('ALTER DEFAULT PRIVILEGES FOR ROLE %I REVOKE ALL ON %s FROM %I, %I',
                item.rolname, other, admins, readers);
            END LOOP;
          END IF;
        END LOOP;

        FOR item IN SELECT nspname FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$)' LOOP
          EXECUTE format('GRANT USAGE ON SCHEMA %I TO %I', item.nspname, readers);
          EXECUTE format('GRANT SELECT ON ALL TABLES IN SCHEMA %I TO %I', item.nspname, readers);
          EXECUTE format('GRANT SELECT ON ALL SEQUENCES IN SCHEMA %I TO %I', item.nspname, readers);
        END LOOP;
      END $body$;
    # A move to another base image, or a restore of a backup from one, changes glibc and ICU.
    reindex.sh: |
      databases=$(psql -XAt -c "SELECT translate(encode(convert_to(datname, 'UTF8'), 'base64'), chr(10), '')
        FROM pg_database WHERE datallowconn")
      status=0
      for encoded in $databases; do
        PGDATABASE=$(echo "$encoded" | base64 -d) psql -Xq -v ON_ERROR_STOP=1 -f reindex.sql || status=1
      done
      exit $status
    reindex.sql: |
      -- initdb records the libraries' versions with every collation, whether it is used or not.
      SELECT count(*) > 0 AS has_changed FROM pg_collation
      WHERE collversion <> pg_collation_actual_version(oid)
      AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding())) \gset
      \if :has_changed
        SELECT datcollate NOT IN ('C', 'POSIX') OR datctype NOT IN ('C', 'POSIX')
          OR coalesce(to_jsonb(d) ->> 'datlocprovider', 'c') = 'i' AS has_locale
        FROM pg_database d WHERE datname = current_database() \gset

        -- The collations C and POSIX are built in, so no index has a dependency on them.
        SELECT format('REINDEX INDEX %s', indexrelid::regclass)
        FROM pg_index JOIN pg_class i ON i.oid = indexrelid
        WHERE indisvalid AND relkind = 'i' AND relpersistence <> 't'
        AND relnamespace NOT IN ('pg_catalog'::regnamespace, 'pg_toast'::regnamespace)
        AND (:'has_locale' OR EXISTS (SELECT FROM pg_depend
            WHERE classid = 'pg_class'::regclass AND objid IN (indexrelid, indrelid)
            AND refclassid = 'pg_collation'::regclass)
          OR EXISTS (SELECT FROM pg_collation WHERE oid = ANY (indcollation)
            AND collname NOT IN ('default', 'C', 'POSIX'))) \gexec

        -- Last, so that a run that fails is repeated.
        SET client_min_messages = warning;
        SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname) FROM pg_database d
        WHERE datname = current_database() AND to_jsonb(d) ->> 'datcollversion' IS NOT NULL \gexec
        SELECT format('ALTER COLLATION %s.%I REFRESH VERSION', collnamespace::regnamespace, collname)
        FROM pg_collation WHERE collversion <> pg_collation_actual_version(oid)
        AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding())) \gexec
      \endif
    disconnect.sql: |
      SELECT pg_terminate_backend(pid) FROM pg_stat_activity JOIN pg_roles u ON u.oid = usesysid
      WHERE backend_type IN ('client backend', 'walsender')
      AND NOT (rolcanlogin AND coalesce(has_database_privilege(u.oid, datid, 'CONNECT'), true));

reads:
  $for one in instances:
    pod-${one}: { apiVersion: v1, kind: Pod, metadata: { name: "${one}" } }
    claim-${one}: { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "${one}" } }
  operatorCa: { apiVersion: v1, kind: Secret, metadata: { name: "${name}-ca" } }
  earlierGrants: { apiVersion: batch/v1, kind: Job, metadata: { name: "${name}-grants" } }
  existing: { apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: { name: "${name}" } }
  $if applied > stored:
    upgrades:
      apiVersion: batch/v1
      kind: Job
      metadata: { labels: { cnpg.io/cluster: "${name}", cnpg.io/jobRole: major-upgrade } }
  $if isPreparing:
    earlierBackup:
      apiVersion: postgresql.cnpg.io/v1
      kind: Backup
      metadata: { name: "${name}-before-${spec.version}" }
  $if isSearching:
    searches: { apiVersion: v1, kind: Pod, metadata: { labels: "${searchLabels}" } }

refusals:
  - $if wanted < stored: >-
      the data is from PostgreSQL ${stored}, and cannot be downgraded: set version to v${stored}
  - $if wanted > stored && wanted < 16: a major upgrade needs the version v16 or later
  - $if wanted > stored && isOnBullseye && base == "trixie": >-
      version and baseImage cannot change together: set one of them back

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

  $if isSearching:
    search: ${archiveSearch(search)}

  cluster:
    apiVersion: postgresql.cnpg.io/v1
    kind: Cluster
    metadata:
      name: ${name}
      annotations:
        $if isBackedUp && !isStopped: { cnpg.io/hibernation: "on" }
        $if hasUpgradeFailed: { apps.keelson.io/failed-upgrade: "${spec.version}" }
    spec:
      instances: ${spec.replicas}
      imageName: ${image}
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
        # Servers ask the API server who leads.
        labels: '${merged(labels, {"policy.cozystack.io/allow-to-apiserver": "true"})}'
      monitoring: { enablePodMonitor: true }
      postgresql: { parameters: "${spec.postgresql.parameters}" }
      managed:
        roles:
          - $for database in spec.databases:
              - { name: "${database}_admin", ensure: present, login: false }
              - { name: "${database}_readonly", ensure: present, login: false }
          - $for user, settings in spec.users:
              name: ${user}
              ensure: present
              login: true
              replication: ${settings.replication}
              passwordSecret: { name: "${name}-user-${kebab(user)}" }
              inRoles: ${memberships[user]}
          # Dropping a role would fail while it owns objects.
          - $for user in lockedUsers:
              { name: "${user}", ensure: present, login: false, disablePassword: true }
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
                serverName: >-
                  ${isSearching ? searchResult(live.searches).archive : given(spec.bootstrap.serverName)
                  .or(existing.?spec.?externalClusters[?0].?plugin.?parameters.?serverName).orValue(old)}
      $if spec.backup.enabled:
        plugins:
          - name: barman-cloud.cloudnative-pg.io
            isWALArchiver: true
            parameters: { barmanObjectName: "${name}", serverName: "${archive}" }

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

  grantScripts:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-grants" }
    data: ${grantFiles}
  $if "earlierGrants" in live || (isServing && pendingDatabases.size() == 0):
    grants:
      apiVersion: batch/v1
      kind: Job
      metadata: { name: "${name}-grants", annotations: { apps.keelson.io/update: replace } }
      spec:
        backoffLimit: 1000000
        template:
          metadata:
            labels: ${labels}
            annotations:
              checksum/grants: >-
                ${sha256(json([grantFiles, spec.users.filter(user, spec.users[user].replication),
                hasBullseyePods]))}
          spec:
            restartPolicy: OnFailure
            terminationGracePeriodSeconds: 1
            automountServiceAccountToken: false
            securityContext:
              { runAsNonRoot: true, runAsUser: 26, seccompProfile: { type: RuntimeDefault } }
            containers:
              - name: grants
                image: ${image}
                command: [sh, -eu, /grants/run.sh]
                env:
                  - { name: PGHOST, value: "${name}-rw" }
                  - { name: PGUSER, value: postgres }
                  - { name: PGCONNECT_TIMEOUT, value: "10" }
                  - name: PGPASSWORD
                    valueFrom: { secretKeyRef: { name: "${name}-superuser", key: password } }
                  # Overrides the settings that a database's owner can change.
                  - name: PGOPTIONS
                    value: >-
                      -c search_path=pg_catalog -c role=postgres -c lock_timeout=5s
                      -c statement_timeout=0 -c default_transaction_read_only=off
                terminationMessagePolicy: FallbackToLogsOnError
                resources: '${sizing({"memory": "64Mi"}, "t1.nano")}'
                securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
                volumeMounts: [{ name: scripts, mountPath: /grants, readOnly: true }]
            volumes: [{ name: scripts, configMap: { name: "${name}-grants" } }]

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: { cnpg.io/cluster: "${name}", cnpg.io/instanceRole: primary }
        ports: [{ name: postgres, port: 5432 }]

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
        # The operator's lines begin with seconds, those of older manifests do not.
        schedule: '${(spec.backup.schedule.split(" ").size() == 5 ? "0 " : "") + spec.backup.schedule}'
        cluster: { name: "${name}" }
        backupOwnerReference: cluster
        method: plugin
        pluginConfiguration: { name: barman-cloud.cloudnative-pg.io }

  # Nothing can be restored without a base backup. One that starts before the servers restart with
  # the plugin fails.
  $if spec.backup.enabled && isServing && !("lastSuccessfulBackupTime" in window):
    firstBackup:
      apiVersion: postgresql.cnpg.io/v1
      kind: Backup
      metadata: { name: "${archive}-first" }
      spec: ${backupSpec}
  $if isPreparing && (isServing || "earlierBackup" in live):
    upgradeBackup:
      apiVersion: postgresql.cnpg.io/v1
      kind: Backup
      metadata: { name: "${name}-before-${spec.version}" }
      spec: ${backupSpec}

ready: >-
  isServing && major == wanted && growing.size() == 0 && pendingUsers.size() == 0
  && pendingDatabases.size() == 0
progress: >-
  ${live.?cluster.?status.?readyInstances.orValue(0)} of ${spec.replicas} servers are ready${
  phase in ["", "Cluster in healthy state"] ? "" : ": " + phase}${
  isSearching ? "; searching the backups of " + old
  : hasUpgradeFailed ? "; the upgrade has failed, and the data stays on v" + string(stored)
  + ": set version back, and raise it again once the cause is fixed"
  : isBackedUp ? "; stopping the servers for the upgrade"
  : isPreparing && "error" in upgradeBackup ? "; the backup before the upgrade has failed: "
  + upgradeBackup.error + "; set version back, and raise it again once backups work"
  : isPreparing ? "; taking a backup before the upgrade"
  : outdated.size() > 0 ? "; waiting for pod " + outdated[0]
  : !isServing ? ""
  : growing.size() > 0 ? "; volume " + growing[0] + " is growing"
  : pendingDatabases.size() > 0 ? "; database " + pendingDatabases[0] + ": "
  + live[?"database-" + pendingDatabases[0]].?status.?message.orValue("being created")
  : pendingUsers.size() > 0 ? "; user " + pendingUsers[0] + " is being updated" : ""}

warnings:
  - $if base == "bullseye":
      - "its base image, Debian 11, gets no more updates: set baseImage to trixie"
  - $if (spec.baseImage != "" || spec.bootstrap.enabled) && "earlierGrants" in live:
      - $if live.earlierGrants.?status.?succeeded.orValue(0) == 0:
          - "the Job ${name}-grants, which rebuilds indexes after a change of the base image, has not finished"

backups:
  $if spec.backup.enabled:
    schedule: ${spec.backup.schedule}
    failure: ${archiveFailure(existing)}

data:
  claim: ${existing.?status.?currentPrimary.orValue("")}
  # A restored app starts from this data, whatever the original started from or was to become.
  spec: { bootstrap: {}, version: "v${stored}" }

# CloudNativePG adopts a claim that has no owner, and starts its first server on it.
restoredClaim:
  name: ${name}-1
  labels:
    cnpg.io/cluster: ${name}
    cnpg.io/instanceName: ${name}-1
    cnpg.io/instanceRole: primary
    cnpg.io/pvcRole: PG_DATA
  annotations: { cnpg.io/nodeSerial: "1", apps.keelson.io/adopted: "true" }

monitoring:
  job: ${tenant}/${name}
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
  version: '${live.?cluster.?status.?image.orValue(":").split(":")[1].split("-")[0]}'
  storage: ${spec.replicas} × ${spec.size}
  $if spec.backup.enabled:
    archive: ${archive}
    lastBackup: ${window.?lastSuccessfulBackupTime.orValue(firstBackupEnd)}
    recoverableSince: ${window.?firstRecoverabilityPoint.orValue(firstBackupEnd)}
  secrets: ["${name}-credentials", "${name}.tenant-ca"]
  services:
    - ${name}-r
    - ${name}-ro
    - ${name}-rw
    - $if spec.external: ${name}-external-write
    - $if spec.?vmAccess.orValue(false): ${name}-vms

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
