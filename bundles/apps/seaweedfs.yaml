# The tenant's SeaweedFS, which has the buckets of the tenant and of those below.
kind: SeaweedFS
plural: seaweedfses
prefix: ""
description: A SeaweedFS object store that backs Bucket apps.
testStatus: Tested

spec:
  host:
    type: string
    default: ""
    maxLength: 253
    pattern: "^[a-z0-9.-]*$"
    description: Host name of the S3 endpoint; empty uses the s3 subdomain of the tenant's host.
  topology:
    type: string
    enum: [Simple, MultiZone]
    default: Simple
    description: Whether to replicate across nodes or across zones.
  replicationFactor:
    {
      type: integer,
      minimum: 1,
      maximum: 9,
      default: 2,
      description: Total number of copies of each object.,
    }
  db:
    description: Database for object metadata.
    properties:
      replicas:
        { type: integer, minimum: 1, maximum: 9, default: 2, description: Number of replicas. }
      size: { is: size, default: 10Gi, description: Volume size per replica. }
      storageClass: { is: storageClass }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.small }
  master:
    description: SeaweedFS master settings.
    properties:
      replicas:
        type: integer
        minimum: 1
        maximum: 7
        default: 3
        description: Number of members; a majority must be running.
        x-kubernetes-validations: [{ rule: self % 2 == 1, message: has to be odd }]
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.small }
  filer:
    description: SeaweedFS filer settings.
    old: [grpcHost, grpcPort, whitelist]
    properties:
      replicas:
        { type: integer, minimum: 1, maximum: 16, default: 2, description: Number of replicas. }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.small }
  s3:
    description: S3 gateway settings.
    properties:
      replicas:
        { type: integer, minimum: 1, maximum: 16, default: 2, description: Number of replicas. }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.small }
  replicas:
    type: integer
    minimum: 1
    maximum: 64
    description: Deprecated name of volume.replicas.
  size: { is: size, description: Deprecated name of volume.size. }
  storageClass: { is: storageClass, description: Deprecated name of volume.storageClass. }
  volume:
    description: SeaweedFS volume server settings.
    properties:
      pools: &pools
        is: byName
        description: Additional disk pools by name, which buckets select with storagePool.
        maxProperties: 8
        x-kubernetes-validations:
          - {
              rule: "!('lock' in self)",
              message: the name lock is reserved for buckets with object lock,
            }
        additionalProperties:
          required: [diskType]
          properties:
            diskType: &kind
              type: string
              maxLength: 16
              pattern: ^[a-z0-9]+$
              description: Disk type tag such as ssd.
            replicas: &disks
              type: integer
              minimum: 1
              maximum: 64
              description: Number of volume servers.
              x-kubernetes-validations:
                - rule: self >= oldSelf
                  message: cannot shrink, because objects on the removed disks would be lost
            size: { is: size, description: Disk size per volume server. }
            storageClass: { is: storageClass }
            resources: { is: resources }
            resourcesPreset: { is: preset }
      zones:
        is: byName
        description: Zones by name for the MultiZone topology.
        maxProperties: 8
        additionalProperties:
          properties:
            dataCenter:
              type: string
              maxLength: 63
              pattern: ^[A-Za-z0-9_.-]+$
              description: SeaweedFS data center name of the zone.
            nodeSelector:
              type: string
              maxLength: 1000
              description: "Node labels of the zone, one per line, such as rack: a."
            replicas: *disks
            size: { is: size, description: Disk size per volume server. }
            storageClass: { is: storageClass }
            pools: *pools
      replicas: { <<: *disks, default: 2 }
      size: { is: size, default: 10Gi, description: Disk size per volume server. }
      storageClass: { is: storageClass }
      diskType: { <<: *kind, default: "", pattern: "^[a-z0-9]*$" }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.small }
rules:
  - rule: >-
      self.replicationFactor <= (self.topology == 'MultiZone' ? self.volume.zones.size() :
      has(self.replicas) ? self.replicas : self.volume.replicas)
    message: each copy needs a server of its own in volume.replicas, or a zone in volume.zones
  - rule: self.topology == 'Simple' || self.volume.pools.size() == 0
    message: with MultiZone, pools belong to the zones

reads:
  allBuckets: { apiVersion: objectstorage.k8s.io/v1alpha1, kind: Bucket, metadata: { labels: {} } }

values:
  # A bucket stays here even after the Tenant turns the service off.
  buckets:
    - $for bucket in live.?allBuckets.?items.orValue([]):
        - $if name == "seaweedfs" && bucket.spec.driverName.startsWith(tenant + ".seaweedfs."):
            - $if !has(bucket.metadata.deletionTimestamp):
                - >-
                  ${bucket.spec.bucketClaim[?"namespace"].orValue(tenant)}/${
                  bucket.spec.bucketClaim.?name.orValue(bucket.metadata.name)}
  replicas: ${spec.?replicas.orValue(spec.volume.replicas)}
  size: ${spec.?size.orValue(spec.volume.size)}
  storageClass: ${given(spec.storageClass).orValue(spec.volume.storageClass)}
  copies: ${string(spec.replicationFactor - 1)}
  placement: '${spec.topology == "MultiZone" ? copies + "00" : "00" + copies}'
  masters: >-
    ${range(spec.master.replicas).map(at,
    name + "-master-" + string(at) + "." + name + "-master." + tenant + ":9333").join(",")}
  domain: ${platform.?tenant.?host.orValue("")}
  # Who shares an Ingress with others publishes names below the tenant's only.
  host: >-
    ${spec.host != "" && (platform.?tenant.?ingress.orValue("") == tenant
    || spec.host.endsWith("." + domain)) ? spec.host : domain == "" ? "" : "s3." + domain}
  isPublished: ${host != "" && platform.?tenant.?ingress.orValue("") != ""}
  # Servers that are alike: their name, and what differs from spec.volume.
  groups:
    - $if spec.topology == "Simple":
        - { id: volume, own: {}, zone: {}, replicas: "${replicas}" }
        - $for pool, own in spec.volume.pools:
            id: volume-${kebab(pool)}
            own: ${own}
            zone: {}
            replicas: ${own.?replicas.orValue(replicas)}
    - $if spec.topology == "MultiZone":
        - $for place, zone in spec.volume.zones:
            - id: volume-${kebab(place)}
              own: {}
              zone: ${zone}
              place: ${place}
              replicas: ${zone.?replicas.orValue(replicas)}
            - $for pool, own in zone.pools:
                id: volume-${kebab(place)}-${kebab(pool)}
                own: ${own}
                zone: ${zone}
                place: ${place}
                replicas: >-
                  ${own.?replicas.orValue(zone.?replicas.orValue(replicas))}
  # What names of BucketClasses begin with, and the disks that it stands for.
  classes:
    "": {}
    $for pool, own in spec.volume.pools:
      ${kebab(pool)}.: { disk: "${own.diskType}" }
    $for place, zone in spec.volume.zones:
      $for pool, own in zone.pools:
        ${kebab(pool)}.: { disk: "${own.diskType}" }
  # PostgreSQL takes 100 of all of them together.
  connections: ${string(80 / spec.filer.replicas)}
  accesses: { "": readwrite, readonly.: readonly }
  databaseKeys: { HOSTNAME: host, DATABASE: dbname, USERNAME: username, PASSWORD: password }
  # All that a server needs beside its arguments.
  image: docker.io/chrislusf/seaweedfs:4.31
  user: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
  locked: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
  mounts:
    - name: security
      mountPath: /etc/seaweedfs/security.toml
      subPath: security.toml
      readOnly: true
    - { name: certificate, mountPath: /certificate, readOnly: true }
  files:
    - { name: security, secret: { secretName: "${name}-security" } }
    - { name: certificate, secret: { secretName: "${name}-tls" } }
  podName: { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
  podAddress: { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  # The driver edits identity.json without a lock, while SeaweedFS moves each user from there to its
  # own file. Removals therefore have no effect, and simultaneous grants can lose a key. This script
  # deletes the users, named ba-UID, whose BucketAccess is gone, and restores lost keys.
  revoker: |
    trap exit TERM
    account=/var/run/secrets/kubernetes.io/serviceaccount
    cosi=apis/objectstorage.k8s.io/v1alpha1
    get() {
      echo "Authorization: Bearer $(cat $account/token)" |
        curl -sSf --max-time 60 --cacert $account/ca.crt --header @- \
          "https://kubernetes.default.svc/$1?pretty=false"
    }
    accesses() { get $cosi/bucketaccesses; }
    filer() { echo "$*" | timeout 120 weed shell -master="$MASTERS"; }
    # Prints the last value of a JSON field. Fails unless it is safe to use in a command.
    field() { sed -nE 's|.*"'$1'":"([^"]*)".*|\1|p' | grep -xE '[A-Za-z0-9+/=._-]+'; }

    # Succeeds only if there was nothing to revoke, because weed shell exits with 0 after errors.
    revoke() {
      # In this order, a user that is created in between is not revoked.
      users=$(filer fs.ls -l /etc/iam/identities/) && list=$(accesses) || return
      echo "$users" | grep -q 'total [0-9]' || return
      status=0
      for uid in $(echo "$users" | sed -nE 's|.*/ba-([0-9a-f-]{36})[.]json$|\1|p'); do
        case $list in *"$uid"*) continue ;; esac
        echo "revoking ba-$uid"
        filer fs.rm "/etc/iam/identities/ba-$uid.json"
        status=1
      done
      return $status
    }

    # Takes a BucketAccess and SeaweedFS's users. Succeeds only if there was nothing to restore.
    restore_key() {
      case $1 in
        *'"deletionTimestamp"'*) return 0 ;;
        *'"accessGranted":true'*) ;;
        *) return 0 ;;
      esac
      case $(echo "$1" | field bucketAccessClassName) in
        "$TENANT") actions=Read,Write,List,Tagging ;;
        "readonly.$TENANT") actions=Read,List ;;
        *) return 0 ;;
      esac

      user=$(echo "$1" | field accountID) &&
        namespace=$(echo "$1" | field namespace) &&
        claim=$(echo "$1" | field bucketClaimName) &&
        secret=$(echo "$1" | field credentialsSecretName) || return
      info=$(get api/v1/namespaces/$namespace/secrets/$secret | field BucketInfo | base64 -d)
      key_id=$(echo "$info" | field accessKeyID) &&
        key=$(echo "$info" | field accessSecretKey) || return
      case $2 in *"\"$key_id\""*) return 0 ;; esac

      # By now, the Secret may belong to a new BucketAccess with fewer rights.
      [ "$(echo "$info" | field name | sed s/^bc-/ba-/)" = "$user" ] || return
      # The Secret names the bucket too, but editing it must not grant access to another.
      bucket=$(get $cosi/namespaces/$namespace/bucketclaims/$claim | field bucketName) || return

      echo "restoring the key of $user"
      # The output contains the key.
      filer s3.configure -user=$user -buckets=$bucket -actions=$actions \
        -access_key=$key_id -secret_key=$key -apply >/dev/null
      return 1
    }
    restore() {
      list=$(accesses) && users=$(filer s3.configure) || return
      # One BucketAccess per line. Some shells' echo would interpret the backslashes.
      printf '%s\n' "$list" | sed 's/\\./?/g; s/"kind":"BucketAccess","metadata":{/\n/g' | {
        status=0
        while read -r access; do restore_key "$access" "$users" || status=1; done
        exit $status
      }
    }

    while sleep 10; do
      # A grant adds the UID once more, as part of the user's name.
      current=$(accesses | grep -oE '[0-9a-f-]{36}' | md5sum)
      if [ "$current" != "$previous" ]; then previous=$current clean_passes=0; fi

      # SeaweedFS may still be moving users during the first pass.
      [ $clean_passes -ge 2 ] && continue
      if revoke && restore; then clean_passes=$((clean_passes + 1)); else clean_passes=0; fi
    done

objects:
  # Servers know each other by certificates of an authority that signs for nobody else.
  root:
    apiVersion: cert-manager.io/v1
    kind: Issuer
    metadata: { name: "${name}-root" }
    spec: { selfSigned: {} }
  authority:
    apiVersion: cert-manager.io/v1
    kind: Certificate
    metadata: { name: "${name}-ca" }
    spec:
      isCA: true
      commonName: ${name}-ca
      secretName: ${name}-ca-tls
      duration: 87600h
      privateKey: { rotationPolicy: Never }
      issuerRef: { kind: Issuer, name: "${name}-root" }
  issuer:
    apiVersion: cert-manager.io/v1
    kind: Issuer
    metadata: { name: "${name}-ca" }
    spec: { ca: { secretName: "${name}-ca-tls" } }
  certificate:
    apiVersion: cert-manager.io/v1
    kind: Certificate
    metadata: { name: "${name}-tls" }
    spec:
      commonName: ${name}
      dnsNames: ["${name}", "*.${tenant}", "*.${tenant}.svc"]
      secretName: ${name}-tls
      duration: 87600h
      usages: [server auth, client auth, signing, key encipherment]
      issuerRef: { kind: Issuer, name: "${name}-ca" }
  security:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-security" }
    stringData:
      security.toml: |
        [jwt.signing]
        key = "${password("disks")}"
        [jwt.filer_signing]
        key = "${password("filer")}"
        [jwt.signing.read]
        key = "${password("disks-read")}"
        [jwt.filer_signing.read]
        key = "${password("filer-read")}"
        [grpc]
        ca = "/certificate/ca.crt"
        [grpc.master]
        cert = "/certificate/tls.crt"
        key = "/certificate/tls.key"
        [grpc.volume]
        cert = "/certificate/tls.crt"
        key = "/certificate/tls.key"
        [grpc.filer]
        cert = "/certificate/tls.crt"
        key = "/certificate/tls.key"
        [grpc.s3]
        cert = "/certificate/tls.crt"
        key = "/certificate/tls.key"
        [grpc.client]
        cert = "/certificate/tls.crt"
        key = "/certificate/tls.key"

  database:
    apiVersion: postgresql.cnpg.io/v1
    kind: Cluster
    metadata: { name: "${name}-db" }
    spec:
      instances: ${spec.db.replicas}
      storage: { size: "${spec.db.size}", storageClass: "${given(spec.db.storageClass)}" }
      resources: ${sizing(spec.db.resources, spec.db.resourcesPreset)}
      affinity:
        {
          enablePodAntiAffinity: true,
          podAntiAffinityType: preferred,
          topologyKey: kubernetes.io/hostname,
        }
      inheritedMetadata:
        labels:
          $for key, value in labels:
            ${key}: ${value}
          policy.cozystack.io/allow-to-apiserver: "true"
      monitoring: { enablePodMonitor: "${platform.?monitoring.orValue(false)}" }

  masterNames:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-master" }
    spec:
      clusterIP: None
      # They have to find each other before one of them can be ready.
      publishNotReadyAddresses: true
      selector: { seaweedfs: master, app.kubernetes.io/instance: "${name}" }
      ports: [{ name: http, port: 9333 }, { name: grpc, port: 19333 }]
  masters:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: "${name}-master" }
    spec:
      replicas: ${spec.master.replicas}
      serviceName: ${name}-master
      podManagementPolicy: Parallel
      selector: { matchLabels: { seaweedfs: master, app.kubernetes.io/instance: "${name}" } }
      template:
        metadata:
          labels:
            $for key, value in labels:
              ${key}: ${value}
            app.kubernetes.io/instance: ${name}
            seaweedfs: master
        spec:
          automountServiceAccountToken: false
          securityContext: ${user}
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector:
                { matchLabels: { seaweedfs: master, app.kubernetes.io/instance: "${name}" } }
          containers:
            - name: master
              image: ${image}
              command: [weed]
              args:
                - -logtostderr=true
                - master
                - -port=9333
                - -metricsPort=9327
                - -mdir=/data
                - -telemetry=false
                - -ip.bind=0.0.0.0
                - -ip=$(POD_NAME).${name}-master.${tenant}
                - -peers=${masters}
                - -defaultReplication=${placement}
                # Small ones, so that many buckets fit onto small disks.
                - -volumeSizeLimitMB=1000
              env:
                - ${podName}
                # By default a bucket takes up to 7 volumes at once, which is most of a 10 GiB disk.
                - $for count in [1, 2, 3]:
                    { name: "WEED_MASTER_VOLUME_GROWTH_COPY_${count}", value: "1" }
              ports:
                - { name: http, containerPort: 9333 }
                - { name: grpc, containerPort: 19333 }
                - { name: metrics, containerPort: 9327 }
              readinessProbe: { tcpSocket: { port: http } }
              resources: ${sizing(spec.master.resources, spec.master.resourcesPreset)}
              securityContext: ${locked}
              volumeMounts: "${mounts + [{'name': 'data', 'mountPath': '/data'}]}"
          volumes: "${files + [{'name': 'data', 'emptyDir': {}}]}"

  diskNames:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-volume" }
    spec:
      clusterIP: None
      publishNotReadyAddresses: true
      selector: { seaweedfs: volume, app.kubernetes.io/instance: "${name}" }
      ports: [{ name: http, port: 8080 }, { name: grpc, port: 18080 }]
  $for group in groups:
    # A StatefulSet takes disks that are there by their names; those it makes could not grow.
    $for at in range(group.replicas):
      disk-${group.id}-${at}:
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: "${name}-data-${name}-${group.id}-${at}" }
        spec:
          accessModes: [ReadWriteOnce]
          storageClassName: >-
            ${given(group.own.?storageClass.orValue(""))
            .or(given(group.zone.?storageClass.orValue(""))).or(given(storageClass))}
          resources:
            requests:
              storage: ${group.own.?size.orValue(group.zone.?size.orValue(size))}
    ${group.id}:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: "${name}-${group.id}" }
      spec:
        replicas: ${group.replicas}
        serviceName: ${name}-volume
        podManagementPolicy: Parallel
        selector: { matchLabels: { group: "${group.id}", app.kubernetes.io/instance: "${name}" } }
        template:
          metadata:
            labels:
              $for key, value in labels:
                ${key}: ${value}
              app.kubernetes.io/instance: ${name}
              seaweedfs: volume
              group: ${group.id}
          spec:
            automountServiceAccountToken: false
            securityContext: ${user}
            $if group.?place.hasValue():
              nodeSelector:
                $if group.zone.?nodeSelector.orValue("") == "":
                  topology.kubernetes.io/zone: ${group.place}
                $for line in group.zone.?nodeSelector.orValue("").split("\n"):
                  $if line.contains(":"):
                    ${line.split(":")[0].trim()}: ${line.split(":")[1].trim()}
            topologySpreadConstraints:
              - maxSkew: 1
                topologyKey: kubernetes.io/hostname
                whenUnsatisfiable: ScheduleAnyway
                labelSelector:
                  { matchLabels: { group: "${group.id}", app.kubernetes.io/instance: "${name}" } }
            containers:
              - name: volume
                image: ${image}
                command: [weed]
                args:
                  - -logtostderr=true
                  - volume
                  - -port=8080
                  - -metricsPort=9327
                  - -dir=/data
                  - -max=0
                  - -minFreeSpacePercent=5
                  - -ip.bind=0.0.0.0
                  - -ip=$(POD_NAME).${name}-volume.${tenant}
                  - -master=${masters}
                  - -disk=${group.own.?diskType.orValue(spec.volume.diskType)}
                  - $if group.?place.hasValue():
                      - -dataCenter=${group.zone.?dataCenter.orValue(group.place)}
                env: ["${podName}"]
                ports:
                  - { name: http, containerPort: 8080 }
                  - { name: grpc, containerPort: 18080 }
                  - { name: metrics, containerPort: 9327 }
                readinessProbe: { tcpSocket: { port: http } }
                resources: >-
                  ${sizing(given(group.own.?resources.orValue({})).orValue(spec.volume.resources),
                  group.own.?resourcesPreset.orValue(spec.volume.resourcesPreset))}
                securityContext: ${locked}
                volumeMounts: "${mounts + [{'name': name + '-data', 'mountPath': '/data'}]}"
            volumes: ${files}
        volumeClaimTemplates:
          - metadata: { name: "${name}-data" }
            spec:
              accessModes: [ReadWriteOnce]
              resources: { requests: { storage: 1Gi } }

  filer:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}-filer" }
    spec:
      replicas: ${spec.filer.replicas}
      selector: { matchLabels: { seaweedfs: filer, app.kubernetes.io/instance: "${name}" } }
      template:
        metadata:
          labels:
            $for key, value in labels:
              ${key}: ${value}
            app.kubernetes.io/instance: ${name}
            seaweedfs: filer
        spec:
          # weed would read S3_PORT, from a Service named s3, as its flag -s3.port.
          enableServiceLinks: false
          automountServiceAccountToken: false
          securityContext: ${user}
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector:
                { matchLabels: { seaweedfs: filer, app.kubernetes.io/instance: "${name}" } }
          containers:
            - name: filer
              image: ${image}
              command: [weed]
              args:
                - -logtostderr=true
                - filer
                - -port=8888
                - -metricsPort=9327
                - -ip.bind=0.0.0.0
                - -ip=$(POD_IP)
                - -master=${masters}
                - -defaultReplicaPlacement=${placement}
              workingDir: /data
              env:
                - ${podAddress}
                - { name: WEED_LEVELDB2_ENABLED, value: "false" }
                - { name: WEED_POSTGRES2_ENABLED, value: "true" }
                # Without spare connections, each look-up would open one.
                - { name: WEED_POSTGRES2_CONNECTION_MAX_IDLE, value: "${connections}" }
                - { name: WEED_POSTGRES2_CONNECTION_MAX_OPEN, value: "${connections}" }
                - name: WEED_POSTGRES2_CREATETABLE
                  value: >-
                    CREATE TABLE IF NOT EXISTS "%s" (dirhash BIGINT, name VARCHAR(65535),
                    directory VARCHAR(65535), meta bytea, PRIMARY KEY (dirhash, name));
                - $for setting, key in databaseKeys:
                    name: WEED_POSTGRES2_${setting}
                    valueFrom: { secretKeyRef: { name: "${name}-db-app", key: "${key}" } }
              ports:
                - { name: http, containerPort: 8888 }
                - { name: grpc, containerPort: 18888 }
                - { name: metrics, containerPort: 9327 }
              readinessProbe: { tcpSocket: { port: http } }
              resources: ${sizing(spec.filer.resources, spec.filer.resourcesPreset)}
              securityContext: ${locked}
              volumeMounts: "${mounts + [{'name': 'data', 'mountPath': '/data'}]}"
          volumes: "${files + [{'name': 'data', 'emptyDir': {}}]}"
  filerService:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-filer" }
    spec:
      selector: { seaweedfs: filer, app.kubernetes.io/instance: "${name}" }
      ports: [{ name: http, port: 8888 }, { name: grpc, port: 18888 }]

  # As long as S3 has no user at all, it takes everybody for one.
  admin:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-admin" }
    stringData:
      AWS_ACCESS_KEY_ID: ${password("admin")}
      AWS_SECRET_ACCESS_KEY: ${password("admin-key")}
  s3:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}-s3" }
    spec:
      replicas: ${spec.s3.replicas}
      selector: { matchLabels: { seaweedfs: s3, app.kubernetes.io/instance: "${name}" } }
      template:
        metadata:
          labels:
            $for key, value in labels:
              ${key}: ${value}
            app.kubernetes.io/instance: ${name}
            seaweedfs: s3
            # Tenants below may reach it, too.
            cozystack.io/service: seaweedfs
        spec:
          automountServiceAccountToken: false
          securityContext: ${user}
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector:
                { matchLabels: { seaweedfs: s3, app.kubernetes.io/instance: "${name}" } }
          containers:
            - name: s3
              image: ${image}
              command: [weed]
              args:
                - -logtostderr=true
                - s3
                - -port=8333
                - -port.iceberg=0
                - -metricsPort=9327
                - -ip.bind=0.0.0.0
                - -filer=${name}-filer.${tenant}:8888
              envFrom: [{ secretRef: { name: "${name}-admin" } }]
              ports: [{ name: http, containerPort: 8333 }, { name: metrics, containerPort: 9327 }]
              readinessProbe: { tcpSocket: { port: http } }
              resources: ${sizing(spec.s3.resources, spec.s3.resourcesPreset)}
              securityContext: ${locked}
              volumeMounts: ${mounts}
          volumes: ${files}
  s3Service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-s3" }
    spec:
      selector: { seaweedfs: s3, app.kubernetes.io/instance: "${name}" }
      ports: [{ name: http, port: 8333 }]

  $for part in ["master", "volume", "filer", "s3"]:
    spare-${part}:
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: { name: "${name}-${part}" }
      spec:
        maxUnavailable: 1
        selector: { matchLabels: { seaweedfs: "${part}", app.kubernetes.io/instance: "${name}" } }

  $if isPublished:
    ingress:
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata:
        name: ${name}-s3
        annotations:
          cert-manager.io/cluster-issuer: ${platform.?clusterIssuer.orValue("letsencrypt-prod")}
          acme.cert-manager.io/http01-ingress-ingressclassname: ${platform.tenant.ingress}
          # Larger objects have to come in parts.
          nginx.ingress.kubernetes.io/proxy-body-size: 5g
          nginx.ingress.kubernetes.io/proxy-buffering: "off"
          nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
          nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
          nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
      spec:
        ingressClassName: ${platform.tenant.ingress}
        tls: [{ hosts: ["${host}"], secretName: "${name}-s3-tls" }]
        rules:
          - host: ${host}
            http:
              paths:
                - path: /
                  pathType: Prefix
                  backend: { service: { name: "${name}-s3", port: { name: http } } }

  # Makes the buckets of the kind Bucket. Each of them lets it write that bucket's Secrets only.
  # Only the Tenant's own app runs the driver: a second one would answer for the same buckets.
  $if platform.?tenant.?seaweedfs.orValue("") == tenant && name == "seaweedfs":
    account:
      apiVersion: v1
      kind: ServiceAccount
      metadata: { name: "${name}-buckets" }
    lease:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: { name: "${name}-buckets" }
      rules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, list, watch, create, update, delete]
    leaseGrant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: { name: "${name}-buckets" }
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "${name}-buckets" }
      subjects: [{ kind: ServiceAccount, name: "${name}-buckets", namespace: "${tenant}" }]
    role:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: "${tenant}-${name}-buckets" }
      rules:
        - apiGroups: [objectstorage.k8s.io]
          resources:
            - $for kind in ["buckets", "bucketaccesses", "bucketclaims", "bucketaccessclasses"]:
                - ${kind}
                - ${kind}/status
          verbs: [get, list, watch, create, update, delete]
    grant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata: { name: "${tenant}-${name}-buckets" }
      roleRef:
        apiGroup: rbac.authorization.k8s.io
        kind: ClusterRole
        name: ${tenant}-${name}-buckets
      subjects: [{ kind: ServiceAccount, name: "${name}-buckets", namespace: "${tenant}" }]
    buckets:
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: "${name}-buckets" }
      spec:
        # Two would overwrite what the other says of users.
        replicas: 1
        strategy: { type: Recreate }
        selector: { matchLabels: { seaweedfs: buckets, app.kubernetes.io/instance: "${name}" } }
        template:
          metadata:
            labels:
              $for key, value in labels:
                ${key}: ${value}
              app.kubernetes.io/instance: ${name}
              seaweedfs: buckets
              policy.cozystack.io/allow-to-apiserver: "true"
          spec:
            serviceAccountName: ${name}-buckets
            containers:
              - name: driver
                image: ghcr.io/seaweedfs/seaweedfs-cosi-driver:v0.3.1
                env:
                  - { name: DRIVERNAME, value: "${tenant}.seaweedfs.objectstorage.k8s.io" }
                  - name: ENDPOINT
                    value: >-
                      ${isPublished ? "https://" + host
                      : "http://" + name + "-s3." + tenant + ".svc:8333"}
                  - { name: SEAWEEDFS_FILER, value: "${name}-filer:18888" }
                  - { name: WEED_GRPC_CA, value: /certificate/ca.crt }
                  - { name: WEED_GRPC_CLIENT_CERT, value: /certificate/tls.crt }
                  - { name: WEED_GRPC_CLIENT_KEY, value: /certificate/tls.key }
                resources: ${sizing({}, "t1.nano")}
                volumeMounts: "${mounts + [{'name': 'socket', 'mountPath': '/var/lib/cosi'}]}"
              - name: sidecar
                image: gcr.io/k8s-staging-sig-storage/objectstorage-sidecar:v0.2.2
                env:
                  - name: POD_NAMESPACE
                    valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
                resources: ${sizing({}, "t1.nano")}
                volumeMounts: [{ name: socket, mountPath: /var/lib/cosi }]
              - name: revoker
                image: ${image}
                command: [sh, -c, "${revoker}"]
                env: [{ name: MASTERS, value: "${masters}" }, { name: TENANT, value: "${tenant}" }]
                resources: '${sizing({"memory": "256Mi"}, "t1.nano")}'
                securityContext: ${locked}
                volumeMounts: ${mounts}
            volumes: "${files + [{'name': 'socket', 'emptyDir': {}}]}"

    # No tenant's name has a dot, so none is taken by another's pool.
    $for pool, disks in classes:
      class-${pool}:
        apiVersion: objectstorage.k8s.io/v1alpha1
        kind: BucketClass
        metadata: { name: "${pool}${tenant}" }
        driverName: ${tenant}.seaweedfs.objectstorage.k8s.io
        deletionPolicy: Delete
        parameters: ${disks}
      locking-${pool}:
        apiVersion: objectstorage.k8s.io/v1alpha1
        kind: BucketClass
        metadata: { name: "${pool}lock.${tenant}" }
        driverName: ${tenant}.seaweedfs.objectstorage.k8s.io
        deletionPolicy: Retain
        parameters:
          $for key, value in disks:
            ${key}: ${value}
          objectLockEnabled: "true"
          objectLockRetentionMode: COMPLIANCE
          objectLockRetentionDays: "365"
    $for prefix, access in accesses:
      access-${access}:
        apiVersion: objectstorage.k8s.io/v1alpha1
        kind: BucketAccessClass
        metadata: { name: "${prefix}${tenant}" }
        driverName: ${tenant}.seaweedfs.objectstorage.k8s.io
        authenticationType: KEY
        parameters: { accessPolicy: "${access}" }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: { app.kubernetes.io/instance: "${name}" } }
        podMetricsEndpoints: [{ port: metrics }]

ready: >-
  live.database.status.readyInstances == spec.db.replicas &&
  live.masters.status.readyReplicas == spec.master.replicas &&
  live.filer.status.readyReplicas == spec.filer.replicas &&
  live.s3.status.readyReplicas == spec.s3.replicas &&
  groups.all(group, live[group.id].status.readyReplicas == group.replicas)
progress: >-
  ${live.?masters.?status.?readyReplicas.orValue(0)} of ${spec.master.replicas} masters,
  ${live.?database.?status.?readyInstances.orValue(0)} of ${spec.db.replicas} database servers,
  ${groups.filter(group, live[?group.id].?status.?readyReplicas.orValue(0) == group.replicas).size()}
  of ${groups.size()} volume pools,
  ${live.?filer.?status.?readyReplicas.orValue(0)} of ${spec.filer.replicas} filers and
  ${live.?s3.?status.?readyReplicas.orValue(0)} of ${spec.s3.replicas} servers of S3 are ready

monitoring:
  job: ${tenant}/${name}
  alerts:
    NoLeader:
      expr: max(SeaweedFS_master_is_leader{$app}) == 0
      summary: the masters have no leader
      severity: critical
    DiskFull:
      expr: >-
        SeaweedFS_volumeServer_resource{$app,type="used"} > ignoring (type) 0.9 *
        SeaweedFS_volumeServer_resource{$app,type="all"}
      summary: a volume server is more than 90% full
  panels:
    S3 requests:
      expr: sum by (code) (rate(SeaweedFS_s3_request_total{$app}[5m]))
      unit: reqps
    Disk space used:
      expr: sum by (pod) (SeaweedFS_volumeServer_resource{$app,type="used"})
      unit: bytes
    Volumes:
      expr: sum by (pod) (SeaweedFS_volumeServer_volumes{$app})

show:
  neededBy: ${buckets.join(", ")}
  secrets: ["${name}-admin"]
  services: ["${name}-s3"]

example:
  host: s3.example.org
  topology: MultiZone
  db: { replicas: 3, size: 20Gi, resourcesPreset: u1.small }
  volume:
    size: 500Gi
    diskType: hdd
    zones:
      paris: { replicas: 3, pools: { fast: { diskType: ssd, size: 100Gi, replicas: 2 } } }
      rome: { dataCenter: roma, nodeSelector: "site: rome", size: 1Ti }
