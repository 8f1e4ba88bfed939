# RabbitMQ, run by its cluster operator and its messaging topology operator.
kind: RabbitMQ
plural: rabbitmqs
prefix: rabbitmq-
description: A RabbitMQ cluster with managed users and virtual hosts.
testStatus: Tested

spec:
  replicas:
    type: integer
    minimum: 1
    maximum: 9
    default: 3
    description: Number of replicas. Queues stay available while a majority is running.
    x-kubernetes-validations:
      - rule: self >= oldSelf
        message: "servers can only be added: queues may be on those that would go"
  version:
    {
      type: string,
      enum: [v4.2, v4.1, v4.0, v3.13],
      default: v4.2,
      description: Version; upgrade one version at a time. Downgrades are not supported.,
    }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.small }
  external: { is: external }
  vmAccess: { is: vmAccess }
  allowAnonymous:
    type: boolean
    description: >-
      Also expose the metrics port 15692, which needs no password. Off by default, except in apps
      that were exposed before Keelson 0.4.0.
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
  vhosts:
    description: Virtual hosts by name. Removing one deletes its queues and messages.
    maxProperties: 100
    additionalProperties:
      properties:
        roles:
          description: User permissions by role.
          properties:
            admin: { is: names, description: Users with full access. }
            readonly: { is: names, description: Users with read-only access. }
    x-kubernetes-validations:
      - rule: self.all(name, name.matches('[A-Za-z0-9]$'))
        message: names must end with a letter or a digit

values:
  releases: { v4.2: "4.2.9", v4.1: "4.1.8", v4.0: "4.0.9", v3.13: "3.13.7" }
  # An older server does not start on the data of a newer one. An unfinished upgrade can be undone.
  newer: >-
    ${live.?servers.?status.?currentRevision.orValue("") !=
    live.?servers.?status.?updateRevision.orValue("") ? []
    : releases.filter(one, one > spec.version && live.?servers.?spec.?template.?spec.?containers
    .orValue([]).exists(c, c.image.contains("rabbitmq:" + one.substring(1) + ".")))}
  release: ${releases[newer[?0].orValue(spec.version)]}

  # Those that are there stay, such as Cozystack's.
  passwords:
    $for user, settings in spec.users:
      ${user}: >-
        ${given(base64(settings.password)).or(live[?"secret-" + user].?data.?password)
        .orValue(base64(password(user)))}
  # The topology operator imports a password once, and then sets the one in its own copy.
  inEffect:
    $for user in spec.users:
      ${user}: >-
        ${live[?"copy-" + user].?data.?username.orValue("") == base64(user)
        ? live["copy-" + user].data.password : passwords[user]}
  outdated: ${spec.users.filter(user, inEffect[user] != passwords[user])}
  # Changes made under an earlier release never took effect, so clients still use the old password.
  changed: >-
    ${spec.users.filter(user,
    live[?"secret-" + user].?data.?password.orValue(passwords[user]) != passwords[user] ||
    "apps.keelson.io/changed" in live[?"secret-" + user].?metadata.?annotations.orValue({}))}
  rotating: ${outdated.filter(user, user in changed)}

  wasOpen: >-
    ${live.?service.?spec.?type.orValue("") == "LoadBalancer" &&
    !("apps.keelson.io/auth" in live.?cluster.?metadata.?annotations.orValue({}))}
  isOpen: ${spec.external && spec.?allowAnonymous.orValue(wasOpen)}
  # New labels in the pod template would restart the servers of an earlier release.
  hasPodLabels: >-
    ${!("before" in live) || labels.all(key, key in
    live.before.spec.?override.?statefulSet.?spec.?template.?metadata.?labels.orValue({}))}
  conditions: ${live.?cluster.?status.?conditions.orValue([])}
  refusals: ${conditions.filter(c, c.type == "ReconcileSuccess" && c.status == "False")}

reads:
  before: { apiVersion: rabbitmq.com/v1beta1, kind: RabbitmqCluster, metadata: { name: "${name}" } }
  servers: { apiVersion: apps/v1, kind: StatefulSet, metadata: { name: "${name}-server" } }
  service: { apiVersion: v1, kind: Service, metadata: { name: "${name}" } }
  $for user in spec.users:
    copy-${user}:
      {
        apiVersion: v1,
        kind: Secret,
        metadata: { name: "${name}-${kebab(user)}-user-credentials" },
      }

objects:
  cluster:
    apiVersion: rabbitmq.com/v1beta1
    kind: RabbitmqCluster
    metadata:
      name: ${name}
      $if spec.external && (!wasOpen || has(spec.allowAnonymous)):
        annotations: { apps.keelson.io/auth: '${isOpen ? "anonymous" : "required"}' }
    spec:
      # By default, publishers are blocked while less than 2 GB is free.
      $if bytesOf(spec.size) <= bytesOf("2Gi"):
        rabbitmq: { additionalConfig: "disk_free_limit.absolute = ${bytesOf(spec.size) / 4}" }
      replicas: ${spec.replicas}
      image: docker.io/library/rabbitmq:${release}-management
      resources: ${sizing(spec.resources, spec.resourcesPreset)}
      persistence: { storage: "${spec.size}", storageClassName: "${given(spec.storageClass)}" }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app.kubernetes.io/name: "${name}" } }
      override:
        statefulSet:
          spec:
            template:
              metadata:
                labels:
                  policy.cozystack.io/allow-to-apiserver: "true"
                  $if hasPodLabels:
                    $for key, value in labels:
                      ${key}: ${value}
              spec: { containers: [] }
        $if spec.external:
          service:
            spec:
              externalTrafficPolicy: Local
              allocateLoadBalancerNodePorts: false
              # An override cannot remove a port, but a port that no pod has gets no endpoints.
              $if !isOpen:
                ports: [{ name: prometheus, protocol: TCP, port: 15692, targetPort: closed }]
      $if spec.external:
        service: { type: LoadBalancer }

  spare:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}" }
    spec: { maxUnavailable: 1, selector: { matchLabels: { app.kubernetes.io/name: "${name}" } } }

  $for user, settings in spec.users:
    secret-${user}:
      apiVersion: v1
      kind: Secret
      metadata:
        name: ${name}-${kebab(user)}-credentials
        labels: { apps.cozystack.io/user-secret: "true" }
        $if user in changed:
          annotations: { apps.keelson.io/changed: "true" }
      data: { username: "${base64(user)}", password: "${passwords[user]}" }
    user-${user}:
      apiVersion: rabbitmq.com/v1beta1
      kind: User
      metadata:
        name: ${name}-${kebab(user)}
        # The operator reads its copy again only when the User changes. No user's name begins
        # with "-"; what is made for it keeps the password from being guessed.
        annotations:
          config: ${sha256(password("-sum") + inEffect[user])}
          apps.keelson.io/wait-for: Ready
      spec:
        rabbitmqClusterReference: &cluster { name: "${name}" }
        importCredentialsSecret: { name: "${name}-${kebab(user)}-credentials" }

  $for vhost, settings in spec.vhosts:
    vhost-${vhost}:
      apiVersion: rabbitmq.com/v1beta1
      kind: Vhost
      metadata:
        name: ${name}-${kebab(vhost)}
        annotations: { apps.keelson.io/wait-for: Ready }
      spec: { name: "${vhost}", rabbitmqClusterReference: *cluster }
    $for user in settings.roles.readonly.filter(user, !(user in formerUsers)):
      permission-${vhost}-${user}: &permission
        apiVersion: rabbitmq.com/v1beta1
        kind: Permission
        metadata:
          name: ${name}-${kebab(vhost)}-${kebab(user)}
          annotations:
            $if user in spec.users: { apps.keelson.io/wait-for: Ready }
        spec: &rights
          rabbitmqClusterReference: *cluster
          vhost: ${vhost}
          user: ${user}
          permissions: { read: ".*" }
    $for user in settings.roles.admin.filter(user, !(user in formerUsers)):
      permission-${vhost}-${user}:
        <<: *permission
        spec: { <<: *rights, permissions: { configure: ".*", write: ".*", read: ".*" } }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: { app.kubernetes.io/name: "${name}" } }
        podMetricsEndpoints: [{ port: prometheus }]

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: { app.kubernetes.io/name: "${name}" }
        ports: [{ name: amqp, port: 5672 }, { name: management, port: 15672 }]

patches:
  - $for user in rotating:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-${kebab(user)}-user-credentials" }
      data: { password: "${passwords[user]}" }

ready: >-
  conditions.exists(c, c.type == "AllReplicasReady" && c.status == "True") &&
  refusals.size() == 0 && rotating.size() == 0 && newer.size() == 0
progress: >-
  ${newer.size() > 0 ? "RabbitMQ cannot be downgraded: set version to " + newer[0]
  : rotating.size() > 0 ? "the password of " + rotating[0] + " is being changed"
  : (refusals.size() > 0 ? refusals : conditions.filter(c, c.type == "AllReplicasReady"))
  .map(c, c.?message.orValue("")).join()}

warnings:
  - $if isOpen: >-
      the metrics port is exposed without authentication: set allowAnonymous to false
  - $for user in outdated.filter(user, !(user in changed)): >-
      ${user} still logs in with an earlier password: set users.${user}.password to that or a new one
  - $if spec.replicas == 2: >-
      2 servers cannot lose one, and with a quorum queue a pod waits a week before it stops: set
      replicas to 3
  - $if bytesOf(spec.size) > bytesOf("2Gi") && bytesOf(spec.size) < bytesOf("4Gi"): >-
      publishers are blocked while less than 2 GB is free: set size to 4Gi or more

monitoring:
  job: ${tenant}/${name}
  alerts:
    MemoryAlarm:
      expr: rabbitmq_alarms_memory_used_watermark{$app} == 1
      summary: publishers are blocked because memory is low
      severity: critical
    DiskAlarm:
      expr: rabbitmq_alarms_free_disk_space_watermark{$app} == 1
      summary: publishers are blocked because disk space is low
      severity: critical
  panels:
    Connections:
      expr: sum by (pod) (rabbitmq_connections{$app})
    Queued messages:
      expr: sum by (pod) (rabbitmq_queue_messages_ready{$app})
    Messages received:
      expr: sum by (pod) (rate(rabbitmq_global_messages_received_total{$app}[5m]))
      unit: ops

show:
  version: ${release}
  storage: ${spec.replicas} × ${spec.size}
  secrets:
    - ${name}-default-user
    - $for user in spec.users: ["${name}-${kebab(user)}-credentials"]
  services:
    - ${name}
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 5
  version: v4.1
  size: 20Gi
  external: true
  users: { ann: {}, bob: { password: "correct horse" } }
  vhosts: { orders: { roles: { admin: [ann], readonly: [bob] } } }
