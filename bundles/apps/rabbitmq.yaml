# RabbitMQ, run by its cluster operator and its messaging topology operator.
kind: RabbitMQ
plural: rabbitmqs
prefix: rabbitmq-
description: A RabbitMQ cluster with managed users and virtual hosts.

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
      description: Version; upgrade one version at a time.,
    }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.small }
  external: { is: external }
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
  vhosts:
    description: Virtual hosts by name.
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
  releases: { v4.2: "4.2.4", v4.1: "4.1.8", v4.0: "4.0.9", v3.13: "3.13.7" }

  # Those that are there stay, such as Cozystack's.
  passwords:
    $for user, settings in spec.users:
      ${user}: >-
        ${given(base64(settings.password)).or(live[?"secret-" + user].?data.?password)
        .orValue(base64(password(user)))}

reads:
  servers: { apiVersion: apps/v1, kind: StatefulSet, metadata: { name: "${name}-server" } }

objects:
  cluster:
    apiVersion: rabbitmq.com/v1beta1
    kind: RabbitmqCluster
    metadata: { name: "${name}" }
    spec:
      replicas: ${spec.replicas}
      image: docker.io/library/rabbitmq:${releases[spec.version]}-management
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
              metadata: { labels: { policy.cozystack.io/allow-to-apiserver: "true" } }
              spec: { containers: [] }
        $if spec.external:
          service:
            spec: { externalTrafficPolicy: Local, allocateLoadBalancerNodePorts: false }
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
      data: { username: "${base64(user)}", password: "${passwords[user]}" }
    user-${user}:
      apiVersion: rabbitmq.com/v1beta1
      kind: User
      metadata:
        name: ${name}-${kebab(user)}
        # The operator reads the Secret again only when the User changes. No user's name begins
        # with "-"; what is made for it keeps the password from being guessed.
        annotations:
          config: ${sha256(password("-sum") + passwords[user])}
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

ready: live.cluster.status.conditions.exists(c, c.type == "AllReplicasReady" && c.status == "True")
progress: >-
  ${live.?cluster.?status.?conditions.orValue([]).filter(c, c.type == "AllReplicasReady")
  .map(c, has(c.message) ? c.message : "").join()}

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
  version: ${releases[spec.version]}
  storage: ${spec.replicas} × ${spec.size}
  secrets:
    - ${name}-default-user
    - $for user in spec.users: ["${name}-${kebab(user)}-credentials"]
  services: ["${name}"]

example:
  replicas: 5
  version: v4.1
  size: 20Gi
  external: true
  users: { ann: {}, bob: { password: "correct horse" } }
  vhosts: { orders: { roles: { admin: [ann], readonly: [bob] } } }
