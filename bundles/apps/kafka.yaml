# Kafka with KRaft, run by Strimzi. Apps from before Keelson 0.5.0 keep their ZooKeeper.
kind: Kafka
plural: kafkas
prefix: kafka-
description: A Kafka cluster with managed topics.
testStatus: Tested

spec:
  external: { is: external }
  vmAccess: { is: vmAccess }
  allowAnonymous:
    type: boolean
    description: >-
      Let external clients connect without a password. Off by default, except in apps that were
      exposed before Keelson 0.4.0.
  users:
    is: byName
    description: >-
      External users by name, with full access. Each logs in with SCRAM-SHA-512 as
      kafka-APP-user-NAME, which is also the name of its Secret. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
  tls:
    description: TLS for external clients. TLS is always available inside the cluster.
    properties:
      enabled: { type: boolean, description: Enable TLS; on by default. }
  kafka:
    description: Kafka broker settings.
    properties:
      replicas:
        { type: integer, minimum: 1, maximum: 32, default: 3, description: Number of replicas. }
      size: { is: size, default: 10Gi, description: Volume size per replica. }
      storageClass: { is: storageClass }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: c1.small }
  zookeeper:
    description: Settings of the KRaft controllers, or of ZooKeeper in an app that still has it.
    properties:
      replicas:
        {
          type: integer,
          minimum: 1,
          maximum: 7,
          default: 3,
          description: Number of replicas; a majority must be running. Cannot change with KRaft.,
        }
      size: { is: size, default: 5Gi, description: Volume size per replica. }
      storageClass: { is: storageClass }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: c1.small }
  topics:
    description: Topics. Removing a topic from this list deletes it and its messages.
    maxItems: 500
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [name]
    items:
      type: object
      required: [name]
      properties:
        name:
          type: string
          maxLength: 200
          pattern: "^[A-Za-z0-9._-]*[A-Za-z0-9]$"
          description: Name.
        partitions:
          type: integer
          minimum: 1
          maximum: 10000
          description: Number of partitions; can only increase.
          x-kubernetes-validations:
            - { rule: self >= oldSelf, message: Kafka cannot remove partitions from a topic }
        replicas:
          type: integer
          minimum: 1
          maximum: 32
          description: Replication factor; cannot change.
          x-kubernetes-validations:
            - rule: self == oldSelf
              message: >-
                the replication factor of a topic cannot change; create a new topic, or omit the
                field to keep the current factor
        config:
          {
            type: object,
            description: Kafka topic settings such as retention.ms.,
            x-kubernetes-preserve-unknown-fields: true,
          }
rules:
  - rule: self.topics.all(topic, !has(topic.replicas) || topic.replicas <= self.kafka.replicas)
    message: a topic cannot have more replicas than there are in kafka.replicas

values:
  copies: ${min(spec.kafka.replicas, 3)}
  inSync: ${min(spec.kafka.replicas, 2)}
  before: ${live.?running.or(live.?runningBeta).orValue({})}
  # Brokers that lose their ZooKeeper delete all topics as strays, so a cluster never changes its
  # mode. ZooKeeper's claim counts too, because it can outlive Strimzi's Kafka object.
  hasZooKeeperData: >-
    ${"zooKeeperClaim" in live && !has(live.zooKeeperClaim.metadata.deletionTimestamp)}
  usesKRaft: >-
    ${before.size() == 0 ? !hasZooKeeperData
    : before.?metadata.?annotations[?"apps.keelson.io/controllers"].orValue("") == "own"}
  api: >-
    ${usesKRaft && live.?definition.?spec.?versions.orValue([]).exists(one, one.name == "v1")
    ? "v1" : "v1beta2"}
  group: kafka.strimzi.io/${api}
  state: ${live.?cluster.?status.orValue({})}
  # An upgrade must not lock out the clients of a listener that an earlier release left open.
  wasOpen: >-
    ${!("apps.keelson.io/auth" in before.?metadata.?annotations.orValue({})) &&
    before.?spec.?kafka.?listeners.orValue([])
    .exists(one, one.name == "external" && !has(one.authentication))}
  isOpen: ${spec.external && spec.?allowAnonymous.orValue(wasOpen)}
  # A pod is named after the cluster and its pool, in at most 63 characters.
  poolPrefix: '${name.size() <= 24 ? name : "p" + sha256(name).substring(0, 6)}'
  # KRaft's voters are fixed. With more or fewer, a majority could lack the cluster's metadata.
  metadataNodes: >-
    ${live.?controllers.or(live.?controllersBeta).?spec.?replicas.orValue(spec.zookeeper.replicas)}
  pools:
    $if usesKRaft:
      brokers: { role: broker, own: "${spec.kafka}", replicas: "${spec.kafka.replicas}" }
      controllers: { role: controller, own: "${spec.zookeeper}", replicas: "${metadataNodes}" }
  # The Kafka stays Ready for minutes after its servers have failed, so their pods count too.
  podSets:
    brokers: '${name}-${usesKRaft ? poolPrefix + "-brokers" : "kafka"}'
    metadata: '${name}-${usesKRaft ? poolPrefix + "-controllers" : "zookeeper"}'
  readyBrokers: ${live[?(api + "/" + podSets.brokers)].?status.?readyPods.orValue(0)}
  readyMetadata: ${live[?(api + "/" + podSets.metadata)].?status.?readyPods.orValue(0)}
  hasVmAccess: ${spec.?vmAccess.orValue(false)}
  needsVmLogin: ${hasVmAccess && !spec.?allowAnonymous.orValue(false)}
  needsLogin: ${needsVmLogin || (spec.external && !isOpen)}
  # Clients connect to each broker, at the address that it advertises. A pod's name ends in its ID.
  vmBrokers:
    $if hasVmAccess:
      $for pod in live[?(api + "/" + podSets.brokers)].?spec.?pods.orValue([]):
        ${pod.metadata.name.substring(podSets.brokers.size() + 1)}: ${pod.metadata.name}
  vmAddresses:
    - $for id in vmBrokers:
        - $for one in live[?("vms-" + id)].?status.?loadBalancer.?ingress.orValue([]):
            - { broker: "${int(id)}", advertisedHost: "${one.ip}" }
  problems: ${state.?conditions.orValue([]).filter(c, c.type == "NotReady" && has(c.message))}

reads:
  $for role, podSet in podSets:
    ${api}/${podSet}:
      apiVersion: core.strimzi.io/${api}
      kind: StrimziPodSet
      metadata: { name: "${podSet}" }
  definition:
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: { name: kafkas.kafka.strimzi.io }
  running: { apiVersion: kafka.strimzi.io/v1, kind: Kafka, metadata: { name: "${name}" } }
  runningBeta: { apiVersion: kafka.strimzi.io/v1beta2, kind: Kafka, metadata: { name: "${name}" } }
  controllers: &controllers
    apiVersion: kafka.strimzi.io/v1
    kind: KafkaNodePool
    metadata: { name: "${poolPrefix}-controllers" }
  controllersBeta: { <<: *controllers, apiVersion: kafka.strimzi.io/v1beta2 }
  zooKeeperClaim:
    { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "data-${name}-zookeeper-0" } }

objects:
  metrics:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-metrics" }
    data:
      config.yml: |
        lowercaseOutputName: true
        rules:
          - pattern: kafka.server<type=(.+), name=(.+)PerSec\w*, topic=(.+)><>Count
            name: kafka_server_$1_$2_total
            type: COUNTER
            labels: { topic: "$3" }
          - pattern: kafka.(\w+)<type=(.+), name=(.+)><>(Count|Value)
            name: kafka_$1_$2_$3
          - pattern: org.apache.ZooKeeperService<name0=\w+, name1=replica.(\d+)><>(\w+)
            name: zookeeper_$2
            labels: { replica: "$1" }

  $for pool, its in pools:
    pool-${pool}:
      apiVersion: ${group}
      kind: KafkaNodePool
      metadata: { name: "${poolPrefix}-${pool}", labels: { strimzi.io/cluster: "${name}" } }
      spec:
        roles: ["${its.role}"]
        replicas: ${its.replicas}
        resources: ${sizing(its.own.resources, its.own.resourcesPreset)}
        storage:
          type: jbod
          volumes:
            - id: 0
              type: persistent-claim
              size: ${its.own.size}
              class: ${given(its.own.storageClass)}
              deleteClaim: true
              kraftMetadata: shared
        template:
          pod:
            metadata: { labels: "${labels}" }
            affinity:
              podAntiAffinity:
                preferredDuringSchedulingIgnoredDuringExecution:
                  - weight: 100
                    podAffinityTerm:
                      topologyKey: kubernetes.io/hostname
                      labelSelector:
                        { matchLabels: { strimzi.io/pool-name: "${poolPrefix}-${pool}" } }

  cluster:
    apiVersion: ${group}
    kind: Kafka
    metadata:
      name: ${name}
      annotations:
        $if usesKRaft:
          apps.keelson.io/controllers: own
          strimzi.io/kraft: enabled
          strimzi.io/node-pools: enabled
        $if spec.?allowAnonymous.orValue(false): { apps.keelson.io/auth: anonymous }
    spec:
      kafka:
        $if !usesKRaft:
          replicas: ${spec.kafka.replicas}
          resources: ${sizing(spec.kafka.resources, spec.kafka.resourcesPreset)}
          storage:
            type: jbod
            volumes:
              - id: 0
                type: persistent-claim
                size: ${spec.kafka.size}
                class: ${given(spec.kafka.storageClass)}
                deleteClaim: true
          template:
            pod:
              metadata: { labels: "${labels}" }
              affinity:
                podAntiAffinity:
                  preferredDuringSchedulingIgnoredDuringExecution:
                    - weight: 100
                      podAffinityTerm:
                        topologyKey: kubernetes.io/hostname
                        labelSelector: { matchLabels: { strimzi.io/name: "${name}-kafka" } }
        listeners:
          - { name: plain, port: 9092, type: internal, tls: false }
          - { name: tls, port: 9093, type: internal, tls: true }
          - $if spec.external:
              name: external
              port: 9094
              type: loadbalancer
              tls: ${spec.tls.?enabled.orValue(true)}
              $if !isOpen:
                authentication: { type: scram-sha-512 }
              configuration: { externalTrafficPolicy: Local, allocateLoadBalancerNodePorts: false }
          # Strimzi would undo the source ranges of its own load balancers, so the app has the Services.
          - $if hasVmAccess:
              name: vms
              port: 9095
              type: internal
              tls: ${spec.tls.?enabled.orValue(true)}
              $if needsVmLogin:
                authentication: { type: scram-sha-512 }
              $if vmAddresses.size() > 0:
                configuration: { brokers: "${vmAddresses}" }
        config:
          default.replication.factor: ${copies}
          min.insync.replicas: ${inSync}
          offsets.topic.replication.factor: ${copies}
          transaction.state.log.replication.factor: ${copies}
          transaction.state.log.min.isr: ${inSync}
          # Ends the open connections of a removed user.
          $if needsLogin: { connections.max.reauth.ms: 3600000 }
        metricsConfig: &exporter
          type: jmxPrometheusExporter
          valueFrom: { configMapKeyRef: { name: "${name}-metrics", key: config.yml } }
      $if !usesKRaft:
        zookeeper:
          replicas: ${spec.zookeeper.replicas}
          resources: ${sizing(spec.zookeeper.resources, spec.zookeeper.resourcesPreset)}
          storage:
            type: persistent-claim
            size: ${spec.zookeeper.size}
            class: ${given(spec.zookeeper.storageClass)}
            deleteClaim: true
          template:
            pod:
              metadata: { labels: "${labels}" }
              affinity:
                podAntiAffinity:
                  preferredDuringSchedulingIgnoredDuringExecution:
                    - weight: 100
                      podAffinityTerm:
                        topologyKey: kubernetes.io/hostname
                        labelSelector: { matchLabels: { strimzi.io/name: "${name}-zookeeper" } }
          metricsConfig: *exporter
      entityOperator:
        topicOperator: { resources: '${sizing({}, "t1.small")}' }
        userOperator: { resources: '${sizing({}, "t1.small")}' }
        template:
          pod:
            metadata:
              labels: { policy.cozystack.io/allow-to-apiserver: "true" }
              # Only the user operator's periodic pass retries the removal of a user, and a broker
              # outage ends that pass until the operator restarts.
              $if spec.users.size() > 0:
                annotations:
                  checksum/users: ${sha256(spec.users.map(user, user).join(" "))}

  $for id, pod in vmBrokers:
    vms-${id}:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms-${id}", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: { strimzi.io/cluster: "${name}", statefulset.kubernetes.io/pod-name: "${pod}" }
        ports: [{ name: kafka, port: 9095 }]

  $if spec.users.size() > 0:
    credentials:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-credentials" }
      stringData:
        $for user, settings in spec.users:
          ${user}: ${given(settings.password).orValue(password(user))}
  $for user, settings in spec.users:
    user-${user}:
      apiVersion: ${group}
      kind: KafkaUser
      metadata:
        name: ${name}-user-${kebab(user)}
        labels: { strimzi.io/cluster: "${name}" }
        annotations:
          apps.keelson.io/wait-for: Ready
          # The operator does not watch the Secret.
          checksum/password: ${sha256(password("-sum") + settings.password)}
      spec:
        authentication:
          type: scram-sha-512
          password: { valueFrom: { secretKeyRef: { name: "${name}-credentials", key: "${user}" } } }

  $for topic in spec.topics:
    topic-${topic.name}:
      apiVersion: ${group}
      kind: KafkaTopic
      metadata:
        name: ${name}-${kebab(topic.name)}
        annotations: { apps.keelson.io/wait-for: Ready }
        labels: { strimzi.io/cluster: "${name}" }
      spec:
        topicName: ${topic.name}
        partitions: ${topic.?partitions}
        replicas: ${topic.?replicas}
        # Server-side apply turns a map that loses its last key into null, which the CRD refuses.
        $if topic.?config.orValue({}).size() > 0: { config: "${topic.config}" }

  $if platform.?monitoring.orValue(false):
    scrape:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: { strimzi.io/cluster: "${name}" } }
        podMetricsEndpoints: [{ port: tcp-prometheus }]

ready: >-
  state.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "True") &&
  readyBrokers >= spec.kafka.replicas && readyMetadata >= metadataNodes
progress: >-
  ${readyBrokers} of ${spec.kafka.replicas} brokers and ${readyMetadata} of
  ${metadataNodes} metadata nodes are ready${problems.map(c, ": " + c.message).join()}

warnings:
  - $if !usesKRaft: >-
      ZooKeeper is retired in Kafka: copy the topics to a new Kafka app, which uses KRaft
  - $if metadataNodes != spec.zookeeper.replicas: >-
      the number of KRaft controllers cannot change: set zookeeper.replicas back to ${metadataNodes}
  - $if isOpen: >-
      exposed without authentication: add users, then set allowAnonymous to false
  - $if needsLogin && spec.users.size() == 0: >-
      no external client can log in: add users, or set allowAnonymous
  # Strimzi skips such changes and stays Ready.
  - $for condition in state.?conditions.orValue([]):
      - $if condition.?reason.orValue("").matches("^((Kafka|ZooKeeper)Storage|PvcResizing|ScaleDown)"):
          - ${condition.message}

# The topic operator is deleted with the brokers, so it cannot release the topics.
cleanup:
  - $for version in ["v1", "v1beta2"]:
      apiVersion: kafka.strimzi.io/${version}
      kind: KafkaTopic
      labels: ${labels}
      finalizers: [strimzi.io/topic-operator]

monitoring:
  job: ${tenant}/${name}
  alerts:
    OfflinePartitions:
      expr: kafka_controller_kafkacontroller_offlinepartitionscount{$app} > 0
      summary: partitions have no leader
      severity: critical
    UnderReplicated:
      expr: kafka_server_replicamanager_underreplicatedpartitions{$app} > 0
      summary: partitions lack in-sync replicas
  panels:
    Messages received:
      expr: sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{$app}[5m]))
      unit: ops
    Bytes received:
      expr: sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesin_total{$app}[5m]))
      unit: Bps
    Partitions:
      expr: sum by (pod) (kafka_server_replicamanager_partitioncount{$app})

show:
  version: ${state.?kafkaVersion.orValue("")}
  storage: ${spec.kafka.replicas} × ${spec.kafka.size}
  secrets:
    - ${name}-cluster-ca-cert
    - ${name}-clients-ca-cert
    - $for user in spec.users: ["${name}-user-${kebab(user)}"]
  services:
    - ${name}-kafka-bootstrap
    - $if spec.external: ${name}-kafka-external-bootstrap
    - $for id in vmBrokers: ["${name}-vms-${id}"]

example:
  external: true
  users: { ann: {} }
  tls: { enabled: true }
  kafka: { replicas: 5, size: 100Gi, resourcesPreset: s1.medium }
  zookeeper: { replicas: 3, size: 10Gi }
  topics:
    - { name: orders, partitions: 12, replicas: 3, config: { retention.ms: 86400000 } }
    - { name: testResults, partitions: 1, replicas: 2 }
