# OpenSearch, run by its own operator.
kind: OpenSearch
plural: opensearches
prefix: opensearch-
description: An OpenSearch cluster with optional dashboards.
testStatus: Simulated

spec:
  replicas: { type: integer, minimum: 1, maximum: 32, default: 3, description: Number of replicas. }
  version: { type: string, enum: [v3, v2, v1], default: v2, description: Major version. }
  size: { is: size, default: 10Gi, description: Volume size per replica. }
  storageClass: { is: storageClass }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: c1.large }
  external: { is: external }
  vmAccess: { is: vmAccess }
  topologySpreadPolicy:
    {
      type: string,
      enum: [soft, hard],
      default: soft,
      description: Whether spreading replicas across nodes and zones is preferred or required.,
    }
  images:
    description: Custom container images.
    properties:
      opensearch:
        {
          type: string,
          maxLength: 1000,
          default: "",
          description: OpenSearch image; empty uses the official image.,
        }
  nodeRoles:
    description: Roles of the OpenSearch nodes.
    properties:
      master:
        { type: boolean, default: true, description: Make the nodes eligible as cluster manager. }
      data: { type: boolean, default: true, description: Enable the data role. }
      ingest: { type: boolean, default: true, description: Enable the ingest role. }
      ml: { type: boolean, default: false, description: Enable the machine learning role. }
    x-kubernetes-validations:
      - { rule: self.master, message: the master role is required to elect a cluster manager }
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, maxLength: 1000, default: "", description: The user's password. }
        roles:
          is: names
          default: [readall]
          description: The user's roles such as readall or all_access.
    x-kubernetes-validations:
      - rule: "!('admin' in self) && !('kibanaserver' in self)"
        message: the users admin and kibanaserver belong to the platform
  dashboards:
    description: OpenSearch Dashboards settings.
    properties:
      enabled: { type: boolean, default: false, description: Enable this feature. }
      replicas:
        { type: integer, minimum: 1, maximum: 16, default: 1, description: Number of replicas. }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: c1.small }

values:
  releases: { v3: 3.0.0, v2: 2.11.1, v1: 1.3.20 }
  sizes: ${sizing(spec.resources, spec.resourcesPreset)}
  unsatisfiable: '${spec.topologySpreadPolicy == "hard" ? "DoNotSchedule" : "ScheduleAnyway"}'
  passwords: >-
    ${spec.users.map(user, given(spec.users[user].password).orValue(password(user)))}
  checksum: ${sha256(password("-sum") + json(passwords))}
  # The operator reports no observedGeneration, but copies annotations to its StatefulSet.
  podSettings: >-
    ${sha256(json([sizes, spec.nodeRoles, spec.version, spec.images, unsatisfiable,
    spec.users.map(user, user)]))}
  host: ${name}.${tenant}.svc.${platform.?clusterDomain.orValue("cluster.local")}
  # The operator refuses other version changes, but says so only in its log and a Normal event.
  running: ${live.?cluster.?status.?version.orValue(releases[spec.version])}
  major: ${int(running.split(".")[0])}
  isVersionRefused: ${!(int(spec.version.substring(1)) - major in [0, 1])}

  # Servers make the hashes themselves, from what is in their environment.
  accounts:
    _meta: { type: internalusers, config_version: 2 }
    admin: { hash: "$${envbc.ADMIN_PASSWORD}", reserved: true, backend_roles: [admin] }
    kibanaserver: { hash: "$${envbc.DASHBOARDS_PASSWORD}", reserved: true }
    $for user, settings in spec.users:
      ${user}:
        hash: $${envbc.USER_${sha256(user)}}
        opendistro_security_roles: ${settings.roles}

reads:
  servers: { apiVersion: apps/v1, kind: StatefulSet, metadata: { name: "${name}-nodes" } }
  $for at in range(32):
    disk-${at}:
      {
        apiVersion: v1,
        kind: PersistentVolumeClaim,
        metadata: { name: "data-${name}-nodes-${at}" },
      }

objects:
  admin:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-admin-credentials" }
    stringData: { username: admin, password: '${password("admin")}' }
  dashboards:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-dashboards-credentials" }
    stringData: { username: kibanaserver, password: '${password("kibanaserver")}' }
  credentials:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-credentials" }
    stringData:
      username: admin
      password: ${password("admin")}
      host: ${host}
      port: "9200"
      uri: https://admin:${password("admin")}@${host}:9200

  $for user, settings in spec.users:
    user-${user}:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-user-${kebab(user)}" }
      type: kubernetes.io/basic-auth
      stringData:
        username: ${user}
        password: ${given(settings.password).orValue(password(user))}

  security:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-security-config" }
    stringData:
      config.yml: |
        _meta: { type: config, config_version: 2 }
        config:
          dynamic:
            http: { anonymous_auth_enabled: false }
            authc:
              basic_internal_auth_domain:
                http_enabled: true
                transport_enabled: true
                order: 0
                http_authenticator: { type: basic, challenge: true }
                authentication_backend: { type: internal }
      internal_users.yml: ${json(accounts)}
      roles_mapping.yml: |
        _meta: { type: rolesmapping, config_version: 2 }
        all_access: { reserved: false, backend_roles: [admin] }
        kibana_server: { reserved: true, users: [kibanaserver] }
      roles.yml: "_meta: { type: roles, config_version: 2 }"
      action_groups.yml: "_meta: { type: actiongroups, config_version: 2 }"
      tenants.yml: "_meta: { type: tenants, config_version: 2 }"

  cluster:
    apiVersion: opensearch.opster.io/v1
    kind: OpenSearchCluster
    metadata: { name: "${name}" }
    spec:
      general:
        serviceName: ${name}
        version: ${releases[spec.version]}
        image: ${given(spec.images.opensearch)}
        httpPort: 9200
        # It needs a privileged container. Nodes set vm.max_map_count instead.
        setVMMaxMapCount: false
        drainDataNodes: true
      bootstrap: { resources: "${sizes}" }
      security:
        tls: { transport: { generate: true, perNode: true }, http: { generate: true } }
        config:
          securityConfigSecret: { name: "${name}-security-config" }
          adminCredentialsSecret: { name: "${name}-admin-credentials" }
      nodePools:
        - component: nodes
          replicas: ${spec.replicas}
          diskSize: ${spec.size}
          persistence:
            pvc: { accessModes: [ReadWriteOnce], storageClass: "${given(spec.storageClass)}" }
          resources: ${sizes}
          labels: ${labels}
          # Passwords are read when a server starts. No user's name begins with "-"; what is made for
          # it keeps them from being guessed by the sum.
          annotations: { checksum/passwords: "${checksum}", checksum/settings: "${podSettings}" }
          roles:
            - cluster_manager
            - $if spec.nodeRoles.data: [data]
            - $if spec.nodeRoles.ingest: [ingest]
            - $if spec.nodeRoles.ml: [ml]
          pdb: { enable: true, maxUnavailable: 1 }
          env:
            - name: ADMIN_PASSWORD
              valueFrom: { secretKeyRef: { name: "${name}-admin-credentials", key: password } }
            - name: DASHBOARDS_PASSWORD
              valueFrom: { secretKeyRef: { name: "${name}-dashboards-credentials", key: password } }
            - $for user in spec.users:
                name: USER_${sha256(user)}
                valueFrom: { secretKeyRef: { name: "${name}-user-${kebab(user)}", key: password } }
          topologySpreadConstraints:
            - $for place in ["kubernetes.io/hostname", "topology.kubernetes.io/zone"]:
                maxSkew: 1
                topologyKey: ${place}
                whenUnsatisfiable: ${unsatisfiable}
                labelSelector: { matchLabels: { opster.io/opensearch-cluster: "${name}" } }
      $if spec.dashboards.enabled:
        dashboards:
          enable: true
          version: ${releases[spec.version]}
          replicas: ${spec.dashboards.replicas}
          tls: { enable: true, generate: true }
          resources: ${sizing(spec.dashboards.resources, spec.dashboards.resourcesPreset)}
          opensearchCredentialsSecret: { name: "${name}-dashboards-credentials" }

  # Disks that the operator makes would stay when the app goes, and the next of its name would begin
  # with them: here they become the app's. Those of servers that went may have what others lack.
  $for at in range(32):
    $if "disk-" + string(at) in live:
      disk-${at}:
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: "data-${name}-nodes-${at}" }

  $if spec.external:
    external:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-external" }
      spec:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
        selector: { opster.io/opensearch-cluster: "${name}", opster.io/opensearch-nodepool: nodes }
        ports: [{ name: https, port: 9200 }]
  $if spec.external && spec.dashboards.enabled:
    external-dashboards:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-dashboards-external" }
      spec:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
        selector: { opensearch.cluster.dashboards: "${name}" }
        ports: [{ name: https, port: 5601 }]

  # The operator's own monitoring downloads a plugin from GitHub whenever a server starts.
  $if platform.?monitoring.orValue(false):
    exporter:
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: "${name}-exporter", annotations: { apps.keelson.io/optional: "true" } }
      spec:
        replicas: 1
        selector: &exporter { matchLabels: { app: "${name}-exporter" } }
        template:
          metadata: { labels: '${merged(labels, {"app": name + "-exporter"})}' }
          spec:
            automountServiceAccountToken: false
            containers:
              - name: exporter
                image: quay.io/prometheuscommunity/elasticsearch-exporter:v1.9.0
                args: ["--es.uri=https://${name}:9200", --es.ca=/tls/ca.crt, --es.all]
                env:
                  - { name: ES_USERNAME, value: admin }
                  - name: ES_PASSWORD
                    valueFrom:
                      secretKeyRef: { name: "${name}-admin-credentials", key: password }
                ports: [{ name: metrics, containerPort: 9114 }]
                resources: ${sizing({}, "t1.nano")}
                volumeMounts: [{ name: tls, mountPath: /tls, readOnly: true }]
            volumes:
              - name: tls
                secret: { secretName: "${name}-http-cert", items: [{ key: ca.crt, path: ca.crt }] }
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: *exporter, podMetricsEndpoints: [{ port: metrics }] }

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: { opster.io/opensearch-cluster: "${name}", opster.io/opensearch-nodepool: nodes }
        ports: [{ name: https, port: 9200 }]

ready: >-
  !isVersionRefused && live.cluster.status.phase == "RUNNING" &&
  live.cluster.status.availableNodes >= spec.replicas &&
  live.servers.spec.replicas == spec.replicas &&
  live.servers.spec.template.metadata.annotations["checksum/settings"] == podSettings &&
  live.servers.spec.template.metadata.annotations["checksum/passwords"] == checksum
progress: >-
  ${live.?cluster.?status.?availableNodes.orValue(0)} of ${spec.replicas} servers are ready${
  isVersionRefused ? "; the operator cannot downgrade " + running +
  " or skip a major version: set version to v" + string(major) : ""}

monitoring:
  job: ${tenant}/${name}
  alerts:
    Unreachable:
      expr: absent(elasticsearch_cluster_health_status{$app})
      summary: the cluster does not report its health
      for: 10m
      severity: critical
    HealthRed:
      expr: elasticsearch_cluster_health_status{$app,color="red"} == 1
      summary: primary shards are unassigned
      severity: critical
    DiskFull:
      expr: >-
        elasticsearch_filesystem_data_available_bytes{$app} <
        0.15 * elasticsearch_filesystem_data_size_bytes{$app}
      summary: a volume is more than 85% full and gets no new shards
  panels:
    Nodes:
      expr: max(elasticsearch_cluster_health_number_of_nodes{$app})
    Searches:
      expr: sum by (name) (rate(elasticsearch_indices_search_query_total{$app}[5m]))
      unit: ops
    Heap:
      expr: sum by (name) (elasticsearch_jvm_memory_used_bytes{$app,area="heap"})
      unit: bytes

show:
  version: ${releases[spec.version]}
  storage: ${spec.replicas} × ${spec.size}
  secrets:
    - ${name}-credentials
    - $for user in spec.users: ["${name}-user-${kebab(user)}"]
  services:
    - ${name}
    - $if spec.external: ${name}-external
    - $if spec.dashboards.enabled: ${name}-dashboards
    - $if spec.external && spec.dashboards.enabled: ${name}-dashboards-external
    - $if spec.?vmAccess.orValue(false): ${name}-vms

example:
  replicas: 3
  size: 50Gi
  resourcesPreset: s1.large
  external: true
  topologySpreadPolicy: hard
  nodeRoles: { ml: true }
  users: { ann: { roles: [all_access] }, bob: { password: "correct horse" } }
  dashboards: { enabled: true, replicas: 2 }
