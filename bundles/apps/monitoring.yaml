# Metrics and logs of a tenant in VictoriaMetrics, pages about them in Grafana, and alerts.
kind: Monitoring
plural: monitorings
prefix: ""
description: Metrics, logs and alerts for a tenant and its descendants.
testStatus: Tested

spec:
  host:
    type: string
    default: ""
    maxLength: 253
    pattern: ^[a-z0-9.-]*$
    description: Parent domain of Grafana; empty uses the tenant's host.
  metricsStorages:
    description: Metrics stores, each with its own retention and resolution.
    minItems: 1
    maxItems: 8
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [name]
    default:
      - name: shortterm
        retentionPeriod: 3d
        deduplicationInterval: 15s
        storage: 10Gi
        storageClassName: ""
      - name: longterm
        retentionPeriod: 14d
        deduplicationInterval: 5m
        storage: 10Gi
        storageClassName: ""
    items:
      required: [name]
      properties:
        name: &name
          type: string
          maxLength: 40
          pattern: "^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"
          description: Name.
        retentionPeriod: &retention
          type: string
          default: 14d
          maxLength: 16
          pattern: "^[0-9]+[hdwy]?$"
          description: Retention period such as 36h, 14d, 2y or a number of months.
          x-kubernetes-validations:
            - rule: "!self.matches('^0*(0[dwy]?|(1?[0-9]|2[0-3])h)$')"
              message: must be at least one day
        deduplicationInterval:
          type: string
          default: 15s
          maxLength: 16
          pattern: "^([0-9]+(ms|[smhd]))+$"
          description: Keep only the last sample in each interval of this length.
        storage:
          &disk { is: size, default: 10Gi, description: Volume size for each of the two replicas. }
        storageClassName: { is: storageClass }
        vminsert: &room
          description: Resources of vminsert, which ingests metrics.
          properties:
            minAllowed:
              description: Resource requests per replica.
              properties:
                cpu: { is: quantity, default: 100m, description: CPUs. }
                memory: { is: quantity, default: 256Mi, description: Memory. }
            maxAllowed:
              description: Resource limits per replica.
              properties:
                cpu: { is: quantity, default: "1", description: CPUs. }
                memory: { is: quantity, default: 1Gi, description: Memory. }
        vmselect: { <<: *room, description: "Resources of vmselect, which serves queries." }
        vmstorage: { <<: *room, description: "Resources of vmstorage, which stores metrics." }
  logsStorages:
    description: Log stores.
    maxItems: 8
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [name]
    default: [{ name: generic, retentionPeriod: "1", storage: 10Gi, storageClassName: replicated }]
    items:
      required: [name]
      properties:
        name: *name
        retentionPeriod: { <<: *retention, default: "1" }
        storage: *disk
        storageClassName: { is: storageClass, default: replicated }
  vmagent:
    description: Settings of the vmagent metrics scraper.
    properties:
      externalLabels:
        description: Labels added to all metrics.
        maxProperties: 20
        default: { cluster: main }
        additionalProperties: { type: string, maxLength: 200 }
      remoteWrite:
        description: Remote write targets.
        properties:
          urls:
            description: Remote write URLs; empty uses all metricsStorages.
            maxItems: 16
            items: { type: string, maxLength: 500, pattern: "^https?://" }
  alerta:
    description: Alerting settings.
    old: [storage, storageClassName, resources]
    properties:
      alerts:
        description: Notification channels.
        properties:
          telegram:
            description: Telegram notifications.
            properties:
              token: { type: string, default: "", maxLength: 200, description: Telegram bot token. }
              chatID:
                type: string
                default: ""
                maxLength: 500
                pattern: "^(-?[0-9]+(, *-?[0-9]+)*)?$"
                description: Comma-separated chat IDs.
              disabledSeverity: &quiet
                x-kubernetes-preserve-unknown-fields: true
                default: []
                description: List of severities that send no notification.
          slack:
            description: Slack notifications.
            properties:
              url:
                type: string
                default: ""
                maxLength: 500
                pattern: "^(https?://[^ /][^ ]*)?$"
                description: Slack webhook URL.
              disabledSeverity: *quiet
  grafana:
    description: Grafana settings.
    properties:
      db:
        description: Grafana's database.
        properties: { size: { is: size, default: 10Gi, description: Volume size per replica. } }
      resources:
        description: CPU and memory per replica.
        properties:
          requests:
            description: Resource requests.
            properties:
              cpu: { is: quantity, default: 100m, description: CPUs. }
              memory: { is: quantity, default: 256Mi, description: Memory. }
          limits:
            description: Resource limits.
            properties:
              cpu: { is: quantity, default: "1", description: CPUs. }
              memory: { is: quantity, default: 1Gi, description: Memory. }
old: [oidc]

values:
  isEnabled: ${platform.?tenant.?monitoring.orValue("") == tenant}
  apiClientLabels: '${merged(labels, {"policy.cozystack.io/allow-to-apiserver": "true"})}'
  above: ${platform.?tenant.?host.orValue("")}
  # Who shares an Ingress with others publishes names below the tenant's only.
  domain: >-
    ${spec.host != "" && (platform.?tenant.?ingress.orValue("") == tenant
    || spec.host.endsWith("." + above)) ? spec.host : above}
  host: '${domain == "" ? "" : "grafana." + domain}'
  # Severities can be a list, or one text with commas.
  quiet:
    telegram: >-
      ${type(spec.alerta.alerts.telegram.disabledSeverity) == string
      ? spec.alerta.alerts.telegram.disabledSeverity.split(",")
      : spec.alerta.alerts.telegram.disabledSeverity}
    slack: >-
      ${type(spec.alerta.alerts.slack.disabledSeverity) == string
      ? spec.alerta.alerts.slack.disabledSeverity.split(",")
      : spec.alerta.alerts.slack.disabledSeverity}
  receivers:
    - $if spec.alerta.alerts.telegram.token != "" && spec.alerta.alerts.telegram.chatID != "":
        name: telegram
        telegram_configs:
          - $for chat in spec.alerta.alerts.telegram.chatID.split(","):
              bot_token: ${spec.alerta.alerts.telegram.token}
              chat_id: ${int(chat.trim())}
    - $if spec.alerta.alerts.slack.url != "":
        name: slack
        slack_configs:
          - api_url: ${spec.alerta.alerts.slack.url}
            send_resolved: true
            # The default message has only labels.
            text: "{{ range .Alerts }}{{ .Annotations.summary }}\n{{ end }}"
  # The tenant at the top looks after the platform, whose namespaces are no tenant's.
  isTop: ${tenant == "tenant-root"}
  ours: { matchLabels: { namespace.cozystack.io/monitoring: "${tenant}" } }
  select: http://vmselect-${spec.metricsStorages[0].name}.${tenant}.svc:8481/select/0/prometheus
  insert: http://vminsert-${spec.metricsStorages[0].name}.${tenant}.svc:8480/insert/0/prometheus
  databaseKeys: { NAME: dbname, USER: username, PASSWORD: password }
  loginKeys: { USER: user, PASSWORD: password }
  # Pages of grafana.com by number.
  pages: { hosts: 1860, cluster: 15757, namespaces: 15758, pods: 15760, databases: 20417 }

  alerting:
    route:
      receiver: nobody
      group_by: [alertname, namespace, cluster]
      group_wait: 15s
      repeat_interval: 4h
      routes:
        - $for one in receivers:
            receiver: ${one.name}
            continue: true
            matchers:
              - >-
                severity!~"${(["none"] + quiet[one.name].map(x, string(x).trim())
                .filter(x, x != "").map(x, word(x))).join("|")}"
    receivers: '${[{"name": "nobody"}] + receivers}'
  claims:
    - $if isEnabled:
        - $for at in range(2):
            - $for store in spec.metricsStorages: vmstorage-db-vmstorage-${store.name}-${at}
            - $for store in spec.logsStorages: vlstorage-db-vlstorage-${store.name}-${at}
  stores:
    $for store in spec.metricsStorages:
      metrics-${store.name}:
        apiVersion: operator.victoriametrics.com/v1beta1
        kind: VMCluster
        metadata: { name: "${store.name}" }
    $for store in spec.logsStorages:
      logs-${store.name}:
        apiVersion: operator.victoriametrics.com/v1
        kind: VLCluster
        metadata: { name: "${store.name}" }
  pending:
    - $for id in stores.map(id, id) + ["agent", "alertmanager", "rules"]:
        - $if live[?id].?status.?updateStatus.orValue("") != "operational": ["${id}"]
    # Its operator reports success before any pod runs.
    - $if live.?grafanaPods.?status.?availableReplicas.orValue(0) == 0: [grafana]

reads:
  grafanaPods: { apiVersion: apps/v1, kind: Deployment, metadata: { name: "${name}-deployment" } }
  $for id, store in stores:
    current-${id}: ${store}
  $for claim in claims:
    ${claim}: { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "${claim}" } }

# A second app would take over the store's volumes, and delete them with itself.
refusals:
  - $for id, store in stores:
      - $for owner in live[?"current-" + id].?metadata.?ownerReferences.orValue([]):
          - $if owner.name != name && name != "monitoring":
              - >-
                spec.${id.split("-")[0]}Storages: ${store.metadata.name} belongs to
                ${owner.kind} ${owner.name}; choose another name

objects:
  # The operator leaves its claims behind. Owned by the app, they are deleted with it.
  $for claim in claims:
    $if claim in live:
      ${claim}: { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: "${claim}" } }

  # Others send to the stores by name, so these names are as short as users wrote them.
  $if isEnabled:
    $for store in spec.metricsStorages:
      metrics-${store.name}:
        apiVersion: operator.victoriametrics.com/v1beta1
        kind: VMCluster
        metadata: { name: "${store.name}" }
        spec:
          managedMetadata: { labels: "${labels}" }
          replicationFactor: 2
          retentionPeriod: ${store.retentionPeriod}
          $for part in ["vminsert", "vmselect", "vmstorage"]:
            ${part}:
              replicaCount: 2
              podMetadata: { labels: "${labels}" }
              podDisruptionBudget: { maxUnavailable: 1 }
              topologySpreadConstraints:
                - maxSkew: 1
                  topologyKey: kubernetes.io/hostname
                  whenUnsatisfiable: ScheduleAnyway
                  labelSelector:
                    matchLabels:
                      app.kubernetes.io/name: ${part}
                      app.kubernetes.io/instance: ${store.name}
              resources:
                requests: ${dyn(store)[part].minAllowed}
                limits: ${dyn(store)[part].maxAllowed}
              extraArgs:
                $if part == "vminsert":
                  # Machines have more labels than the 40 that are usual.
                  maxLabelsPerTimeseries: "60"
                $if part != "vminsert":
                  dedup.minScrapeInterval: ${store.deduplicationInterval}
              $if part == "vmstorage":
                storageDataPath: /vm-data
                storage:
                  volumeClaimTemplate:
                    spec:
                      storageClassName: ${given(store.storageClassName)}
                      resources: { requests: { storage: "${store.storage}" } }
    $for store in spec.logsStorages:
      logs-${store.name}:
        apiVersion: operator.victoriametrics.com/v1
        kind: VLCluster
        metadata: { name: "${store.name}" }
        spec:
          managedMetadata: { labels: "${labels}" }
          $for part in ["vlinsert", "vlselect", "vlstorage"]:
            ${part}:
              replicaCount: 2
              topologySpreadConstraints:
                - maxSkew: 1
                  topologyKey: kubernetes.io/hostname
                  whenUnsatisfiable: ScheduleAnyway
                  labelSelector:
                    matchLabels:
                      app.kubernetes.io/name: ${part}
                      app.kubernetes.io/instance: ${store.name}
              podMetadata:
                labels:
                  $for key, value in labels:
                    ${key}: ${value}
                  $if part == "vlinsert": { cozystack.io/service: monitoring }
              # Descendants reach vlinsert to send logs. By default it would also answer their queries.
              $if part == "vlinsert":
                extraArgs: { select.disable: "true" }
              $if part == "vlstorage":
                retentionPeriod: ${store.retentionPeriod}
                storage:
                  volumeClaimTemplate:
                    spec:
                      storageClassName: ${given(store.storageClassName)}
                      resources: { requests: { storage: "${store.storage}" } }

  agent:
    apiVersion: operator.victoriametrics.com/v1beta1
    kind: VMAgent
    metadata: { name: "${name}" }
    spec:
      managedMetadata: { labels: "${labels}" }
      podMetadata: { labels: "${apiClientLabels}" }
      scrapeInterval: 30s
      externalLabels:
        $for key, value in spec.vmagent.externalLabels:
          ${key}: ${value}
        tenant: ${tenant}
      extraArgs: { promscrape.maxScrapeSize: 32MB, promscrape.streamParse: "true" }
      selectAllByDefault: ${isTop}
      $if !isTop:
        podScrapeNamespaceSelector: ${ours}
        serviceScrapeNamespaceSelector: ${ours}
      remoteWrite:
        - $for url in spec.vmagent.remoteWrite.urls:
            url: ${url}
        - $if spec.vmagent.remoteWrite.urls.size() == 0:
            - $for store in spec.metricsStorages:
                url: http://vminsert-${store.name}.${tenant}.svc:8480/insert/0/prometheus

  alertConfig:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-alerts" }
    # JSON is YAML.
    stringData: { alertmanager.yaml: "${json(alerting)}" }
  alertmanager:
    apiVersion: operator.victoriametrics.com/v1beta1
    kind: VMAlertmanager
    metadata: { name: "${name}" }
    spec:
      managedMetadata: { labels: "${labels}" }
      podMetadata: { labels: "${apiClientLabels}" }
      replicaCount: 2
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: vmalertmanager
              app.kubernetes.io/instance: ${name}
      configSecret: ${name}-alerts
  rules:
    apiVersion: operator.victoriametrics.com/v1beta1
    kind: VMAlert
    metadata: { name: "${name}" }
    spec:
      managedMetadata: { labels: "${labels}" }
      podMetadata: { labels: "${apiClientLabels}" }
      evaluationInterval: 15s
      datasource: { url: "${select}" }
      remoteRead: { url: "${select}" }
      remoteWrite: { url: "${insert}" }
      # Alertmanagers share silences and notifications, but not alerts.
      notifiers:
        - $for at in range(2):
            url: http://vmalertmanager-${name}-${at}.vmalertmanager-${name}.${tenant}.svc:9093
      selectAllByDefault: ${isTop}
      $if !isTop:
        ruleNamespaceSelector: ${ours}

  database:
    apiVersion: postgresql.cnpg.io/v1
    kind: Cluster
    metadata: { name: "${name}-grafana" }
    spec:
      instances: 2
      storage: { size: "${spec.grafana.db.size}" }
      resources: ${sizing({}, "t1.small")}
      affinity:
        {
          enablePodAntiAffinity: true,
          podAntiAffinityType: preferred,
          topologyKey: kubernetes.io/hostname,
        }
      inheritedMetadata: { labels: "${apiClientLabels}" }
      monitoring: { enablePodMonitor: "${platform.?monitoring.orValue(false)}" }
  login:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-grafana" }
    stringData: { user: admin, password: '${password("admin")}' }
  grafana:
    apiVersion: grafana.integreatly.org/v1beta1
    kind: Grafana
    metadata:
      name: ${name}
      labels:
        grafana: ${name}
        # Selected by the dashboards of apps, and by Keelson's own.
        keelson.io/monitoring: ${tenant}
        $if isTop: { dashboards: grafana }
    spec:
      config:
        log: { mode: console }
        database: { type: postgres }
        $if host != "":
          server: { root_url: "https://${host}" }
      deployment:
        spec:
          replicas: 2
          template:
            metadata: { labels: "${labels}" }
            spec:
              topologySpreadConstraints:
                - maxSkew: 1
                  topologyKey: kubernetes.io/hostname
                  whenUnsatisfiable: ScheduleAnyway
                  labelSelector: { matchLabels: "${labels}" }
              containers:
                - name: grafana
                  resources: ${spec.grafana.resources}
                  env:
                    - { name: GF_DATABASE_HOST, value: "${name}-grafana-rw:5432" }
                    - $for setting, key in databaseKeys:
                        name: GF_DATABASE_${setting}
                        valueFrom: { secretKeyRef: { name: "${name}-grafana-app", key: "${key}" } }
                    - $for setting, key in loginKeys:
                        name: GF_SECURITY_ADMIN_${setting}
                        valueFrom: { secretKeyRef: { name: "${name}-grafana", key: "${key}" } }
      $if host != "" && platform.?tenant.?ingress.orValue("") != "":
        ingress:
          metadata:
            annotations:
              cert-manager.io/cluster-issuer: ${platform.?clusterIssuer.orValue("letsencrypt-prod")}
              acme.cert-manager.io/http01-ingress-ingressclassname: ${platform.tenant.ingress}
          spec:
            ingressClassName: ${platform.tenant.ingress}
            tls: [{ hosts: ["${host}"], secretName: "${name}-grafana-tls" }]
            rules:
              - host: ${host}
                http:
                  paths:
                    - path: /
                      pathType: Prefix
                      backend: { service: { name: "${name}-service", port: { number: 3000 } } }

  $for store in spec.metricsStorages:
    metricsSource-${store.name}:
      apiVersion: grafana.integreatly.org/v1beta1
      kind: GrafanaDatasource
      metadata: { name: "${name}-metrics-${store.name}" }
      spec:
        instanceSelector: { matchLabels: { grafana: "${name}" } }
        datasource:
          name: ${store.name}
          type: prometheus
          access: proxy
          isDefault: ${store.name == spec.metricsStorages[0].name}
          url: http://vmselect-${store.name}.${tenant}.svc:8481/select/0/prometheus
          jsonData: { timeInterval: 30s }
  $for store in spec.logsStorages:
    logsSource-${store.name}:
      apiVersion: grafana.integreatly.org/v1beta1
      kind: GrafanaDatasource
      metadata: { name: "${name}-logs-${store.name}" }
      spec:
        instanceSelector: { matchLabels: { grafana: "${name}" } }
        plugins: [{ name: victoriametrics-logs-datasource, version: 0.29.0 }]
        datasource:
          name: logs-${store.name}
          type: victoriametrics-logs-datasource
          access: proxy
          url: http://vlselect-${store.name}.${tenant}.svc:9471
  $for page, id in pages:
    page-${page}:
      apiVersion: grafana.integreatly.org/v1beta1
      kind: GrafanaDashboard
      metadata: { name: "${name}-${page}" }
      spec:
        instanceSelector: { matchLabels: { grafana: "${name}" } }
        grafanaCom: { id: "${id}" }

ready: pending.size() == 0 && live.grafana.status.stageStatus == "success"
progress: >-
  ${!isEnabled ? "the stores do not run until the Tenant has monitoring: true"
  : pending.size() > 0 ? "waiting for " + pending.join(", ")
  : given(live.?grafana.?status.?lastMessage.orValue("")).orValue("all servers are ready")}

warnings:
  - $if spec.logsStorages.size() > 0 && !("logs-generic" in stores):
      - logsStorages has no store named generic, so the logs of pods are not collected
  - $for id, object in live:
      - $if object.?status.?updateStatus.orValue("") == "failed" && !id.startsWith("current-"):
          - 'the operator cannot apply ${id}: ${object.status.?reason.orValue("see its log")}'

show:
  secrets: ["${name}-grafana"]
  services: ["${name}-service", "vmalertmanager-${name}"]

example:
  host: shop.example.org
  metricsStorages:
    - name: shortterm
      retentionPeriod: 7d
      storage: 50Gi
      storageClassName: local
      vmstorage: { minAllowed: { cpu: 1, memory: 2Gi }, maxAllowed: { cpu: 4, memory: 8Gi } }
  logsStorages: [{ name: generic, retentionPeriod: 30d, storage: 100Gi }]
  vmagent: { externalLabels: { cluster: paris } }
  alerta:
    alerts:
      telegram: { token: "123:abc", chatID: "-1001, 42", disabledSeverity: [informational] }
      slack: { url: "https://hooks.slack.com/services/x", disabledSeverity: "warning,info" }
  grafana: { db: { size: 20Gi }, resources: { limits: { memory: 2Gi } } }
