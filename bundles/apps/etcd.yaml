# The tenant's etcd, where Kamaji keeps the state of Kubernetes clusters.
kind: Etcd
plural: etcds
prefix: ""
description: An etcd cluster for the control planes of the tenant's Kubernetes clusters.
testStatus: Tested

spec:
  version:
    type: string
    default: 3.6.14
    maxLength: 16
    pattern: '^[0-9]+\.[0-9]+\.[0-9]+$'
    description: etcd version.
  size: { is: size, default: 4Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  replicas:
    type: integer
    minimum: 1
    maximum: 7
    default: 3
    description: Number of members; a majority must be running.
    x-kubernetes-validations:
      - rule: self % 2 == 1
        message: has to be odd, since an even member count adds no fault tolerance
  resources: { is: resources }

values:
  sizes: ${sizing(spec.resources, "t1.small")}
  hasStore: >-
    ${labels.all(key, live.?dataStore.?metadata.?labels[?key].orValue("") == labels[key])}
  members: ${live.?members.?items.orValue([])}
  # The operator gives a new version, size or resources only to new members.
  outdated: >-
    ${members.filter(one, one.spec.version != spec.version || !hasLimits(one.spec, sizes) ||
    bytesOf(one.spec.storage.size) != bytesOf(spec.size))}
  oldest: "${outdated.size() > 0 ? outdated[0].spec : dyn({})}"
  voters: >-
    ${members.filter(one, !has(one.metadata.deletionTimestamp) &&
    one.?status.?isVoter.orValue(false)).size()}
  # The operator also counts learners, which neither vote nor take writes.
  readyMembers: ${min(live.?cluster.?status.?readyMembers.orValue(0), voters)}
  isSettled: ${readyMembers == spec.replicas && members.size() == spec.replicas}
  nextStep: >-
    ${outdated.size() == 0 || !isSettled ? "" : spec.replicas == 1
    ? ": set replicas to 3, so that the member can be replaced"
    : ": replace one with kubectl delete etcdmember " + outdated[0].metadata.name}

reads:
  dataStore:
    { apiVersion: kamaji.clastix.io/v1alpha1, kind: DataStore, metadata: { name: "${tenant}" } }
  members:
    apiVersion: etcd-operator.cozystack.io/v1alpha2
    kind: EtcdMember
    metadata: { labels: { etcd-operator.cozystack.io/cluster: "${name}" } }
  # What was there before, such as Cozystack's.
  before:
    apiVersion: etcd-operator.cozystack.io/v1alpha2
    kind: EtcdCluster
    metadata: { name: "${name}" }

objects:
  # Kamaji signs a certificate for each cluster, so it needs an authority of its own.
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
      usages: [cert sign, signing, key encipherment]
      issuerRef: { kind: Issuer, name: "${name}-root" }
  issuer:
    apiVersion: cert-manager.io/v1
    kind: Issuer
    metadata: { name: "${name}-ca" }
    spec: { ca: { secretName: "${name}-ca-tls" } }
  client:
    apiVersion: cert-manager.io/v1
    kind: Certificate
    metadata: { name: "${name}-kamaji" }
    spec:
      commonName: root
      secretName: ${name}-kamaji-tls
      duration: 87600h
      usages: [client auth, signing, key encipherment]
      issuerRef: { kind: Issuer, name: "${name}-ca" }

  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-root" }
    type: kubernetes.io/basic-auth
    stringData: { username: root, password: '${password("root")}' }

  cluster:
    apiVersion: etcd-operator.cozystack.io/v1alpha2
    kind: EtcdCluster
    metadata: { name: "${name}" }
    spec:
      version: ${spec.version}
      replicas: ${spec.replicas}
      storage: { size: "${spec.size}", storageClassName: "${given(spec.storageClass)}" }
      resources: ${sizes}
      # A first start that misses its deadline never recovers. Later, the default deadline is what
      # lets a corrected spec replace one that is stuck.
      $if live.?before.?status.?clusterID.orValue("") == "":
        progressDeadlineSeconds: 31536000
      additionalMetadata:
        labels:
          $for key, value in labels:
            ${key}: ${value}
          # Tenants below may reach it, too.
          cozystack.io/service: etcd
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { etcd-operator.cozystack.io/cluster: "${name}" } }
      options:
        autoCompactionMode: periodic
        autoCompactionRetention: 5m
        quotaBackendBytes: ${bytesOf(spec.size) * 9 / 10}
      # Neither can change later, so those of a cluster that was there before stay.
      $if "before" in live:
        tls: ${live.before.?spec.?tls}
        auth: ${live.before.?spec.?auth}
      $if !("before" in live):
        tls:
          peer: { certManager: { issuerRef: { kind: Issuer, name: "${name}-ca" } } }
          client:
            certManager:
              serverIssuerRef: { kind: Issuer, name: "${name}-ca" }
              operatorClientIssuerRef: { kind: Issuer, name: "${name}-ca" }
        # Kamaji gives each cluster a user with rights of its own, which count only with this.
        auth: { enabled: true, rootCredentialsSecretRef: { name: "${name}-root" } }

  # Clusters find it by the namespace of the etcd that serves them, and go on using it when the
  # tenant turns its etcd off.
  $if platform.?tenant.?etcd.orValue("") == tenant || hasStore:
    store:
      apiVersion: kamaji.clastix.io/v1alpha1
      kind: DataStore
      metadata: { name: "${tenant}" }
      spec:
        driver: etcd
        endpoints: ["${name}-client.${tenant}.svc:2379"]
        tlsConfig:
          certificateAuthority:
            certificate:
              secretReference: { namespace: "${tenant}", name: "${name}-ca-tls", keyPath: tls.crt }
            privateKey:
              secretReference: { namespace: "${tenant}", name: "${name}-ca-tls", keyPath: tls.key }
          clientCertificate:
            certificate:
              secretReference:
                { namespace: "${tenant}", name: "${name}-kamaji-tls", keyPath: tls.crt }
            privateKey:
              secretReference:
                { namespace: "${tenant}", name: "${name}-kamaji-tls", keyPath: tls.key }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: "${labels}" }
        podMetricsEndpoints: [{ port: metrics }]

ready: isSettled && outdated.size() == 0
progress: >-
  ${readyMembers} of ${spec.replicas} servers are ready${outdated.size() == 0 ? ""
  : ", " + string(outdated.size()) + " with an earlier version, size or resources"}${nextStep}

warnings:
  - $for condition in live.?cluster.?status.?conditions.orValue([]).filter(c, c.type == "Progressing"):
      - $if condition.reason in ["BootstrapFailed", "DeadlineExceeded"]:
          - "the operator has given up: ${condition.message}"

cleanup:
  - { apiVersion: v1, kind: PersistentVolumeClaim, labels: "${labels}" }

monitoring:
  job: ${tenant}/${name}
  alerts:
    NoLeader:
      expr: etcd_server_has_leader{$app} == 0
      summary: a member has no leader
      severity: critical
    DatabaseFull:
      expr: etcd_mvcc_db_total_size_in_bytes{$app} > 0.9 * etcd_server_quota_backend_bytes{$app}
      summary: the database has reached 90% of its quota
  panels:
    Database size:
      expr: sum by (pod) (etcd_mvcc_db_total_size_in_bytes{$app})
      unit: bytes
    Proposals:
      expr: sum by (pod) (rate(etcd_server_proposals_committed_total{$app}[5m]))
      unit: ops
    WAL fsync, 99th percentile:
      expr: >-
        histogram_quantile(0.99, sum by (pod, le)
        (rate(etcd_disk_wal_fsync_duration_seconds_bucket{$app}[5m])))
      unit: s

show:
  version: ${oldest.?version.orValue(spec.version)}
  storage: ${spec.replicas} × ${oldest.?storage.?size.orValue(spec.size)}
  neededBy: '${hasStore ? live.dataStore.?status.?usedBy.orValue([]).join(", ") : ""}'
  services: ["${name}-client"]

example:
  size: 20Gi
  replicas: 5
  resources: { cpu: 2, memory: 4Gi }
