# NATS with JetStream, from its own image.
kind: NATS
plural: natses
prefix: nats-
description: A NATS messaging cluster with JetStream persistence.
testStatus: Tested

spec:
  replicas: { type: integer, minimum: 1, maximum: 16, default: 2, description: Number of replicas. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.nano }
  external: { is: external }
  vmAccess: { is: vmAccess }
  allowAnonymous:
    type: boolean
    description: >-
      Expose the app even while authentication is off. Off by default, except in apps that were
      exposed before Keelson 0.4.0.
  tls:
    description: TLS with certificates from cert-manager.
    properties:
      enabled: { type: boolean, description: Enable TLS; defaults to the value of external. }
  users:
    is: byName
    description: Users by name. Omitted passwords are generated. Authentication is off until the first user is added.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
  jetstream:
    description: JetStream persistence settings.
    properties:
      enabled: { type: boolean, default: true, description: Enable JetStream. }
      size: { is: size, default: 10Gi, description: Volume size per replica. }
  config:
    description: Additional NATS configuration.
    old: [resolver]
    properties:
      merge:
        type: object
        description: Settings merged over the generated nats.conf; sizes are in bytes.
        x-kubernetes-preserve-unknown-fields: true
        default: {}

rules:
  - rule: self.jetstream.enabled == oldSelf.jetstream.enabled
    message: jetstream.enabled is immutable; create a new app and copy the data
  - rule: "!oldSelf.jetstream.enabled || (self.replicas > 1) == (oldSelf.replicas > 1)"
    message: cannot switch between one server and a cluster; create a new app and copy the data

values:
  release: 2.11.17
  domain: ${tenant}.svc.${platform.?clusterDomain.orValue("cluster.local")}
  hasTls: ${spec.tls.?enabled.orValue(spec.external)}
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  memory: ${bytesOf(sizes.limits.memory)}
  # Removing the last user must not open the server to everybody.
  hasAuth: >-
    ${spec.users.size() > 0 || "apps.keelson.io/auth" in live.?config.?metadata.?annotations.orValue({})}
  config:
    port: 4222
    http_port: 8222
    pid_file: /run/nats/nats.pid
    lame_duck_grace_period: 10s
    lame_duck_duration: 30s
    # One server would wait for others before it keeps anything.
    $if spec.replicas > 1:
      cluster:
        name: ${name}
        port: 6222
        no_advertise: true
        routes:
          - $for at in range(spec.replicas): ["nats://${name}-${at}.${name}-headless:6222"]
        $if hasTls:
          tls: { cert_file: /tls/tls.crt, key_file: /tls/tls.key, ca_file: /tls/ca.crt }
    $if hasTls:
      tls: { cert_file: /tls/tls.crt, key_file: /tls/tls.key }
    $if spec.jetstream.enabled:
      jetstream:
        store_dir: /data
        # The file system needs some of the disk for itself.
        max_file_store: ${bytesOf(spec.jetstream.size) / 10 * 9}
        max_memory_store: ${memory / 4}
    $if hasAuth:
      accounts:
        A:
          jetstream: ${spec.jetstream.enabled}
          users:
            - $for user, settings in spec.users:
                user: ${user}
                password: ${given(settings.password).orValue(password(user))}
            - $if spec.users.size() == 0: { user: "-locked", password: '${password("-locked")}' }
  file: ${json(merged(config, spec.config.merge))}
  custom: ${spec.config.merge}
  needsLogin: >-
    ${hasAuth || "operator" in custom ||
    ["user", "users", "token"].exists(key, key in custom.?authorization.orValue({})) ||
    ["verify", "verify_and_map"].exists(key, custom.?tls[?key].orValue(false) == true) ||
    custom.?accounts.orValue({}).exists(account, "users" in custom.accounts[account])}
  appliedAuth: ${live.?servers.?metadata.?annotations[?"apps.keelson.io/auth"].orValue("")}
  hasAddress: ${live.?service.?spec.?type.orValue("") == "LoadBalancer"}
  # An upgrade must not cut off the clients of an app that an earlier release exposed.
  mayBeOpen: ${spec.?allowAnonymous.orValue(hasAddress && appliedAuth == "")}
  rollout: ${live.?servers.?status.orValue({})}
  hasOpenPods: >-
    ${"servers" in live && (appliedAuth != "required" ||
    rollout.?observedGeneration.orValue(0) < live.servers.metadata.?generation.orValue(0) ||
    rollout.?currentRevision.orValue("") != rollout.?updateRevision.orValue(""))}
  isExposed: ${spec.external && (mayBeOpen || needsLogin && (hasAddress || !hasOpenPods))}

reads:
  certificate: { apiVersion: v1, kind: Secret, metadata: { name: "${name}-tls" } }
  $for at in range(16):
    $if at >= spec.replicas:
      disk-${at}:
        {
          apiVersion: v1,
          kind: PersistentVolumeClaim,
          metadata: { name: "${name}-js-${name}-${at}" },
        }

objects:
  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials" }
    stringData:
      $for user, settings in spec.users:
        ${user}: ${given(settings.password).orValue(password(user))}

  config:
    apiVersion: v1
    kind: Secret
    metadata:
      name: ${name}-config
      $if hasAuth:
        annotations: { apps.keelson.io/auth: required }
    stringData: { nats.conf: "${file}" }

  $if spec.jetstream.enabled:
    # A StatefulSet takes disks that are there by their names; those it makes could not grow. Disks of
    # servers that went stay: they may have what others lack.
    $for at in range(16):
      $if at < spec.replicas || "disk-" + string(at) in live:
        disk-${at}:
          apiVersion: v1
          kind: PersistentVolumeClaim
          metadata: { name: "${name}-js-${name}-${at}" }
          spec:
            accessModes: [ReadWriteOnce]
            storageClassName: ${given(spec.storageClass)}
            resources: { requests: { storage: "${spec.jetstream.size}" } }

  servers:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata:
      name: ${name}
      $if needsLogin || has(spec.allowAnonymous):
        annotations: { apps.keelson.io/auth: '${needsLogin ? "required" : "anonymous"}' }
    spec:
      replicas: ${spec.replicas}
      serviceName: ${name}-headless
      podManagementPolicy: Parallel
      # Time to elect JetStream leaders before the app is ready or the next server restarts.
      minReadySeconds: 15
      selector: { matchLabels: "${labels}" }
      template:
        metadata:
          labels: ${labels}
          # No user's name begins with "-"; what is made for it keeps passwords from being guessed by
          # the sum.
          annotations: { checksum/config: '${sha256(password("-sum") + file)}' }
        spec:
          automountServiceAccountToken: false
          terminationGracePeriodSeconds: 60
          securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: "${labels}" }
          containers:
            - name: nats
              image: docker.io/library/nats:${release}-alpine
              args: [--config, /config/nats.conf, --name, $(POD_NAME)]
              env:
                - name: POD_NAME
                  valueFrom: { fieldRef: { fieldPath: metadata.name } }
                - { name: GOMEMLIMIT, value: "${string(memory / 10 * 9)}" }
              ports:
                - { name: nats, containerPort: 4222 }
                - { name: cluster, containerPort: 6222 }
                - { name: monitor, containerPort: 8222 }
              resources: ${sizes}
              # Clients are sent to the others before it ends.
              lifecycle:
                preStop: { exec: { command: [nats-server, "-sl=ldm=/run/nats/nats.pid"] } }
              startupProbe:
                httpGet: { path: "/healthz?js-enabled-only=true", port: monitor }
                periodSeconds: 5
                failureThreshold: 180
              readinessProbe:
                httpGet: { path: "/healthz?js-server-only=true", port: monitor }
              livenessProbe:
                httpGet: { path: "/healthz?js-enabled-only=true", port: monitor }
                periodSeconds: 30
                timeoutSeconds: 5
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: config, mountPath: /config, readOnly: true }
                - { name: run, mountPath: /run/nats }
                - $if spec.jetstream.enabled: { name: "${name}-js", mountPath: /data }
                - $if hasTls: { name: tls, mountPath: /tls, readOnly: true }
            - $if platform.?monitoring.orValue(false):
                name: exporter
                image: docker.io/natsio/prometheus-nats-exporter:0.17.3
                args: [-port=7777, -prefix=nats, -varz, "http://127.0.0.1:8222"]
                ports: [{ name: metrics, containerPort: 7777 }]
                resources: '${sizing({"cpu": "100m", "memory": "64Mi"}, "t1.nano")}'
                securityContext:
                  allowPrivilegeEscalation: false
                  readOnlyRootFilesystem: true
                  capabilities: { drop: [ALL] }
          volumes:
            - { name: config, secret: { secretName: "${name}-config" } }
            - { name: run, emptyDir: {} }
            - $if hasTls: { name: tls, secret: { secretName: "${name}-tls" } }
      $if spec.jetstream.enabled:
        volumeClaimTemplates:
          - metadata: { name: "${name}-js" }
            spec:
              accessModes: [ReadWriteOnce]
              resources: { requests: { storage: 1Gi } }

  spare:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}" }
    spec: { maxUnavailable: 1, selector: { matchLabels: "${labels}" } }

  headless:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-headless" }
    spec:
      clusterIP: None
      # Servers find each other before they are ready.
      publishNotReadyAddresses: true
      selector: ${labels}
      ports:
        - { name: nats, port: 4222 }
        - { name: cluster, port: 6222 }
        - { name: monitor, port: 8222 }

  service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}" }
    spec:
      $if isExposed:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
      selector: ${labels}
      ports: [{ name: nats, port: 4222 }]

  $if hasTls:
    issuer-self:
      apiVersion: cert-manager.io/v1
      kind: Issuer
      metadata: { name: "${name}-selfsigned" }
      spec: { selfSigned: {} }
    authority:
      apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: { name: "${name}-ca" }
      spec:
        isCA: true
        commonName: ${name}-ca
        secretName: ${name}-ca
        duration: 43800h
        privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
        issuerRef: { kind: Issuer, name: "${name}-selfsigned" }
    issuer:
      apiVersion: cert-manager.io/v1
      kind: Issuer
      metadata: { name: "${name}-ca" }
      spec: { ca: { secretName: "${name}-ca" } }
    certificate:
      apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: { name: "${name}-tls" }
      spec:
        secretName: ${name}-tls
        duration: 8760h
        privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
        usages: [digital signature, key encipherment, server auth, client auth]
        issuerRef: { kind: Issuer, name: "${name}-ca" }
        dnsNames:
          - ${name}
          - ${name}.${tenant}.svc
          - ${name}.${domain}
          - "*.${name}-headless"
          - "*.${name}-headless.${domain}"
    # Its Secret has the private key, too.
    ca:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}.tenant-ca" }
      data: { ca.crt: '${live.certificate.data["ca.crt"]}' }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: "${labels}" }
        podMetricsEndpoints: [{ port: metrics }]

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: ${labels}
        ports: [{ name: nats, port: 4222 }]

ready: live.servers.status.readyReplicas == spec.replicas && hasAddress == spec.external
progress: >-
  ${rollout.?readyReplicas.orValue(0)} of ${spec.replicas} servers are ready${
  spec.external && !needsLogin && !mayBeOpen ? "; external needs users, or allowAnonymous" : ""}

warnings:
  - $if isExposed && (!needsLogin || "no_auth_user" in custom): >-
      exposed without authentication: add users, or set external to false
  - $if spec.jetstream.enabled && spec.replicas == 2: >-
      JetStream loses quorum when one of 2 servers is down, as during an update or a node drain:
      set replicas to 3
  - $if hasAuth && spec.users.size() == 0: "no client can log in: add a user"

monitoring:
  job: ${tenant}/${name}
  alerts:
    SlowConsumers:
      expr: delta(nats_varz_slow_consumers{$app}[10m]) > 0
      summary: clients are disconnected because they read too slowly
    StorageFull:
      expr: >-
        nats_varz_jetstream_stats_storage{$app} > 0.9 *
        nats_varz_jetstream_config_max_storage{$app}
      summary: JetStream storage is more than 90% full
  panels:
    Connections:
      expr: sum by (pod) (nats_varz_connections{$app})
    Messages received:
      expr: sum by (pod) (rate(nats_varz_in_msgs{$app}[5m]))
      unit: ops
    JetStream storage:
      expr: sum by (pod) (nats_varz_jetstream_stats_storage{$app})
      unit: bytes

show:
  version: ${release}
  storage: '${spec.jetstream.enabled ? string(spec.replicas) + " × " + spec.jetstream.size : ""}'
  secrets:
    - ${name}-credentials
    - $if hasTls: ${name}.tenant-ca
  services:
    - ${name}
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 3
  external: true
  tls: { enabled: true }
  users: { ann: {}, bob: { password: "correct horse" } }
  jetstream: { enabled: true, size: 20Gi }
  config: { merge: { max_payload: 4194304, jetstream: { max_memory_store: 0 } } }
