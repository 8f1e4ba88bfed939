# Qdrant, from its own image.
kind: Qdrant
plural: qdrants
prefix: qdrant-
description: A Qdrant vector database.
testStatus: Untested

spec:
  replicas: { type: integer, minimum: 1, maximum: 32, default: 1, description: Number of replicas. }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.small }
  external: { is: external }
  vmAccess: { is: vmAccess }
  tls:
    description: TLS with certificates from cert-manager.
    properties:
      enabled: { type: boolean, description: Enable TLS; defaults to the value of external. }

values:
  domain: ${tenant}.svc.${platform.?clusterDomain.orValue("cluster.local")}
  hasTls: ${spec.tls.?enabled.orValue(spec.external)}
  scheme: '${hasTls ? "HTTPS" : "HTTP"}'
  url: '${hasTls ? "https" : "http"}://${name}'

reads:
  certificate: { apiVersion: v1, kind: Secret, metadata: { name: "${name}-tls" } }
  $for at in range(32):
    $if at >= spec.replicas:
      disk-${at}:
        {
          apiVersion: v1,
          kind: PersistentVolumeClaim,
          metadata: { name: "${name}-storage-${name}-${at}" },
        }

objects:
  key:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-apikey" }
    stringData: { api-key: '${password("key")}' }

  # A StatefulSet takes disks that are there by their names; those it makes could not grow. Disks of
  # servers that went stay: they may have what others lack.
  $for at in range(32):
    $if at < spec.replicas || "disk-" + string(at) in live:
      disk-${at}:
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: "${name}-storage-${name}-${at}" }
        spec:
          accessModes: [ReadWriteOnce]
          storageClassName: ${given(spec.storageClass)}
          resources: { requests: { storage: "${spec.size}" } }

  servers:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: "${name}" }
    spec:
      replicas: ${spec.replicas}
      serviceName: ${name}-headless
      podManagementPolicy: Parallel
      selector: { matchLabels: "${labels}" }
      template:
        metadata: { labels: "${labels}" }
        spec:
          automountServiceAccountToken: false
          securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: "${labels}" }
          containers:
            - name: qdrant
              image: docker.io/qdrant/qdrant:v1.16.3-unprivileged
              command: [bash, -euc]
              # The first makes the cluster, the others join it through the first.
              args:
                - |
                  uri="--uri ${url}-$${HOSTNAME##*-}.${name}-headless:6335"
                  [ "$${HOSTNAME##*-}" = 0 ] || uri="$uri --bootstrap ${url}-0.${name}-headless:6335"
                  exec ./entrypoint.sh $uri
              env:
                - name: QDRANT__SERVICE__API_KEY
                  valueFrom: { secretKeyRef: { name: "${name}-apikey", key: api-key } }
                - { name: QDRANT__CLUSTER__ENABLED, value: "true" }
                - { name: QDRANT_INIT_FILE_PATH, value: /tmp/initialized }
                # As large as the data, so on the same disk.
                - { name: QDRANT__STORAGE__SNAPSHOTS_PATH, value: /qdrant/storage/snapshots }
                - $if hasTls:
                    - { name: QDRANT__SERVICE__ENABLE_TLS, value: "true" }
                    - { name: QDRANT__CLUSTER__P2P__ENABLE_TLS, value: "true" }
                    - { name: QDRANT__TLS__CERT, value: /tls/tls.crt }
                    - { name: QDRANT__TLS__KEY, value: /tls/tls.key }
                    - { name: QDRANT__TLS__CA_CERT, value: /tls/ca.crt }
              ports:
                - { name: http, containerPort: 6333 }
                - { name: grpc, containerPort: 6334 }
                - { name: p2p, containerPort: 6335 }
              resources: ${sizing(spec.resources, spec.resourcesPreset)}
              startupProbe:
                httpGet: { path: /livez, port: http, scheme: "${scheme}" }
                failureThreshold: 180
              readinessProbe: { httpGet: { path: /readyz, port: http, scheme: "${scheme}" } }
              livenessProbe:
                httpGet: { path: /livez, port: http, scheme: "${scheme}" }
                periodSeconds: 30
                timeoutSeconds: 5
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              volumeMounts:
                - { name: "${name}-storage", mountPath: /qdrant/storage }
                - $if hasTls: { name: tls, mountPath: /tls, readOnly: true }
          volumes:
            - $if hasTls: { name: tls, secret: { secretName: "${name}-tls" } }
      volumeClaimTemplates:
        - metadata: { name: "${name}-storage" }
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
        - { name: http, port: 6333 }
        - { name: grpc, port: 6334 }
        - { name: p2p, port: 6335 }

  service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}" }
    spec:
      $if spec.external:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
      selector: ${labels}
      ports: [{ name: http, port: 6333 }, { name: grpc, port: 6334 }]

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec:
        selector: { matchLabels: "${labels}" }
        podMetricsEndpoints:
          - port: http
            authorization: { credentials: { name: "${name}-apikey", key: api-key } }
            $if hasTls:
              scheme: https
              tlsConfig:
                ca: { secret: { name: "${name}.tenant-ca", key: ca.crt } }
                serverName: ${name}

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

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: ${labels}
        ports: [{ name: http, port: 6333 }, { name: grpc, port: 6334 }]

ready: live.servers.status.readyReplicas == spec.replicas
progress: ${live.?servers.?status.?readyReplicas.orValue(0)} of ${spec.replicas} servers are ready

monitoring:
  job: ${tenant}/${name}
  alerts:
    RecoveryMode:
      expr: app_status_recovery_mode{$app} == 1
      summary: a server runs in recovery mode
      severity: critical
  panels:
    Collections:
      expr: sum by (pod) (collections_total{$app})
    REST responses:
      expr: sum by (status) (rate(rest_responses_total{$app}[5m]))
      unit: reqps
    Pending cluster operations:
      expr: sum by (pod) (cluster_pending_operations_total{$app})

show:
  storage: ${spec.replicas} × ${spec.size}
  secrets:
    - ${name}-apikey
    - $if hasTls: ${name}.tenant-ca
  services:
    - ${name}
    - ${name}-headless
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 3
  size: 50Gi
  resources: { cpu: 2, memory: 8Gi }
  external: true
  tls: { enabled: true }
