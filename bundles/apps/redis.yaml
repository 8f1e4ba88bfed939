# Redis with Sentinel, run by redis-operator.
kind: Redis
plural: redises
prefix: redis-
description: Redis with automatic failover through Sentinel.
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
  version: { type: string, enum: [v8, v7], default: v8, description: Major version. }
  size:
    x-kubernetes-int-or-string: true
    anyOf: [{ type: integer }, { type: string }]
    maxLength: 32
    default: 1Gi
    description: Volume size per replica; empty disables persistence.
    x-kubernetes-validations:
      - rule: type(self) == int || self == '' || isQuantity(self)
        message: must be a quantity such as 10Gi, or empty
      - rule: >-
          string(self) == string(oldSelf) || (string(self) != '' && string(oldSelf) != '' &&
          quantity(string(self)).compareTo(quantity(string(oldSelf))) >= 0)
        message: >-
          a disk can only grow, and cannot be added or removed; create a new app and copy the data
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.nano }
  external: { is: external }
  vmAccess: { is: vmAccess }
  authEnabled:
    type: boolean
    default: true
    description: Require a password; cannot change. If false, any client that can connect has full access.
    x-kubernetes-validations:
      - rule: self == oldSelf
        message: the operator cannot change this on running servers; create a new app and copy the data

values:
  releases: { v8: "8.4.8", v7: "7.4.12" }
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  pods: &pods
    app.kubernetes.io/part-of: redis-failover
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: ${name}
  # Earlier releases accepted a change of authEnabled, which locks the operator out of these pods.
  stuck: >-
    ${live.?running.?items.orValue([]).filter(pod, spec.authEnabled != pod.spec.containers.exists(c,
    c.?env.orValue([]).exists(variable, variable.name == "REDIS_PASSWORD")))
    .map(pod, pod.metadata.name)}
  primaries: >-
    ${live.?running.?items.orValue([])
    .filter(pod, pod.metadata.?labels[?"redisfailovers-role"].orValue("") == "master")}
  # The operator could promote an empty server, which would erase the restored one.
  isSeeding: >-
    ${isFromBackup && live.?servers.?spec.?replicas.orValue(1) == 1
    && live.?servers.?status.?readyReplicas.orValue(0) == 0}

reads:
  running: { apiVersion: v1, kind: Pod, metadata: { labels: "${pods}" } }
  servers: { apiVersion: apps/v1, kind: StatefulSet, metadata: { name: "rfr-${name}" } }
  sentinels: { apiVersion: apps/v1, kind: Deployment, metadata: { name: "rfs-${name}" } }

objects:
  $if spec.authEnabled:
    auth:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-auth" }
      # One that is there stays, such as Cozystack's.
      data: { password: '${live.?auth.?data.?password.orValue(base64(password("redis")))}' }

  failover:
    apiVersion: databases.spotahome.com/v1
    kind: RedisFailover
    metadata:
      name: ${name}
      # The operator looks at no others.
      labels: { redis-failover.freshworks.com/operator-group: cozystack }
    spec:
      sentinel:
        replicas: 3
        image: docker.io/library/redis:${releases[spec.version]}-alpine
        resources: ${sizing({}, "t1.nano")}
      redis:
        replicas: "${isSeeding ? 1 : spec.replicas}"
        image: docker.io/library/redis:${releases[spec.version]}-alpine
        resources: ${sizes}
        exporter: { enabled: true }
        customConfig:
          # Full is an error that clients see; more than its memory would end the server.
          - maxmemory ${bytesOf(sizes.limits.memory) / 4 * 3}
          - $if string(spec.size) == "": [appendonly no, save ""]
          # A backup has only what is on the volume, which the operator lets lag by 15 minutes.
          - $if string(spec.size) != "": save 60 1
        $if string(spec.size) != "":
          storage:
            persistentVolumeClaim:
              metadata: { name: redisfailover-persistent-data, labels: "${labels}" }
              spec:
                accessModes: [ReadWriteOnce]
                storageClassName: ${given(spec.storageClass)}
                resources: { requests: { storage: "${spec.size}" } }
      $if spec.authEnabled:
        auth: { secretPath: "${name}-auth" }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: { matchLabels: "${pods}" }, podMetricsEndpoints: [{ port: metrics }] }

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: { <<: *pods, redisfailovers-role: master }
        ports: [{ name: redis, port: 6379, targetPort: redis }]

  $if spec.external:
    external:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-external-lb" }
      spec:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
        selector: { <<: *pods, redisfailovers-role: master }
        ports: [{ name: redis, port: 6379, targetPort: redis }]

ready: >-
  live.servers.status.readyReplicas == spec.replicas && live.sentinels.status.readyReplicas == 3 &&
  live.servers.spec.template.spec.containers.exists(c,
  c.image.contains(releases[spec.version]) && hasLimits(c, sizes) &&
  c.?env.orValue([]).exists(variable, variable.name == "REDIS_PASSWORD") == spec.authEnabled)
progress: ${live.?servers.?status.?readyReplicas.orValue(0)} of ${spec.replicas} servers are ready

warnings:
  - $if spec.external && !spec.authEnabled: >-
      exposed without authentication: set external to false, or move to an app with authEnabled
  - $if stuck.size() > 0: >-
      authEnabled is not in effect until you delete the pods ${stuck.join(", ")}, which loses data
      that is not on a volume

data:
  stateless: ${string(spec.size) == ""}
  $if string(spec.size) != "":
    claim: '${primaries.size() == 1 ? "redisfailover-persistent-data-" + primaries[0].metadata.name : ""}'
  $if live.?auth.?data.?password.hasValue():
    passwords: { redis: "${fromBase64(live.auth.data.password)}" }

restoredClaim: { name: "redisfailover-persistent-data-rfr-${name}-0" }

monitoring:
  job: ${tenant}/${name}
  alerts:
    Unreachable:
      expr: redis_up{$app} == 0
      summary: a server accepts no connections
      severity: critical
    MemoryFull:
      expr: redis_memory_used_bytes{$app} > 0.9 * (redis_memory_max_bytes{$app} > 0)
      summary: more than 90% of maxmemory is in use
  panels:
    Clients:
      expr: sum by (pod) (redis_connected_clients{$app})
    Commands:
      expr: sum by (pod) (rate(redis_commands_total{$app}[5m]))
      unit: ops
    Memory:
      expr: sum by (pod) (redis_memory_used_bytes{$app})
      unit: bytes

show:
  version: ${releases[spec.version]}
  storage: '${string(spec.size) == "" ? "" : string(spec.replicas) + " × " + spec.size}'
  secrets:
    - $if spec.authEnabled: ${name}-auth
  services:
    - rfs-${name}
    - rfrm-${name}
    - rfrs-${name}
    - $if spec.external: ${name}-external-lb
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 3
  version: v7
  size: 5Gi
  resources: { cpu: 500m, memory: 1Gi }
  external: true
