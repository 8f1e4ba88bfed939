description: "A full platform on your own servers: networking, VMs, databases, tenant clusters."
# Oldest versions that all of it works with.
needs: { kubernetes: v1.31, talos: v1.10 }

settings:
  root-host: { description: Base domain of the platform and its tenants. }
  keelson-registry:
    description: Registry with Keelson's images and chart, such as registry.example/keelson. Installs Keelson.
    default: ""
    pattern: (https?://|oci://)?[A-Za-z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*
  keelson-addresses:
    description: Node addresses at which clients reach Keelson's API, on port 30443.
    default: ""
    pattern: "[A-Za-z0-9.:-]+(,[A-Za-z0-9.:-]+)*"
  keelson-openvswitch:
    description: Run Open vSwitch for Keelson's bridges. Leave it off with Kube-OVN, which has its own.
    default: "false"
    pattern: (true|false)
  default-storage-class:
    description: Keelson StorageClass that becomes the default if the cluster has none.
    default: replicated
    pattern: "[a-z0-9.-]+"
  cluster-domain: { description: Domain of services within the cluster., default: cluster.local }
  ipv4-pod-cidr: { description: Pod CIDR., default: 10.244.0.0/16 }
  ipv4-pod-gateway: { description: Gateway of pods., default: 10.244.0.1 }
  ipv4-svc-cidr: { description: Service CIDR., default: 10.96.0.0/16 }
  ipv4-join-cidr:
    { description: CIDR of the subnet that joins nodes and pods., default: 100.64.0.0/16 }
  api-server-endpoint:
    description: API server address as seen from each node. Talos provides it locally.
    default: https://localhost:7445
  expose-ingress:
    { description: Tenant whose ingress serves the platform itself., default: tenant-root }
  expose-services:
    { description: "Platform services to expose: vm-exportproxy, cdi-uploadproxy.", default: "" }

components:
  # Flux needs a network, so `first` are installed by helm. Flux takes them over.
  cilium:
    first: true
    network: true
    apis: [cilium.io]
    address: https://helm.cilium.io
    chart: cilium
    # The version of Cozystack's patched image, below.
    version: 1.19.5
    namespace: cozy-cilium
    privileged: true
    values:
      kubeProxyReplacement: true
      k8sServiceHost: ${settings["api-server-endpoint"].split("/")[2].split(":")[0]}
      k8sServicePort: ${settings["api-server-endpoint"].split("/")[2].split(":")[1]}
      cgroup: { autoMount: { enabled: false }, hostRoot: /sys/fs/cgroup }
      securityContext:
        # Talos lets nobody load modules.
        capabilities:
          ciliumAgent:
            - CHOWN
            - KILL
            - NET_ADMIN
            - NET_RAW
            - IPC_LOCK
            - SYS_ADMIN
            - SYS_RESOURCE
            - DAC_OVERRIDE
            - FOWNER
            - SETGID
            - SETUID
          cleanCiliumState: [NET_ADMIN, SYS_ADMIN, SYS_RESOURCE]
      ipam: { mode: kubernetes }
      gatewayAPI: { enabled: true }
      hubble: { enabled: false }
      loadBalancer: { algorithm: maglev, serviceTopology: true }
      operator: { replicas: 1 }
      rollOutCiliumPods: true
      $if "cilium-networkpolicy" in chosen:
        hostFirewall: { enabled: true }
        # With the host firewall on an IPv4 cluster, Cilium's own image drops the nodes' IPv6 traffic.
        image:
          repository: ghcr.io/cozystack/cozystack/cilium
          tag: v1.6.2
          digest: sha256:136a7dfff4d6adcd448424c2354144160028a8e96eb6558b917fd3ee6d7b39fe
      $if "kubeovn" in chosen:
        # Kube-OVN connects pods. Policies and services stay with Cilium.
        cni:
          {
            chainingMode: generic-veth,
            chainingTarget: kube-ovn,
            customConf: true,
            configMap: cni-configuration,
          }
        routingMode: native
        autoDirectNodeRoutes: false
        bpf: { masquerade: false }
        enableIPv4Masquerade: false
        enableIPv6Masquerade: false
        enableIdentityMark: false
        devices: ovn0 genev_sys_6081
        # Adds the nodes' NICs to `devices`.
        forceDeviceDetection: true
        # VMs that route send packets with other source addresses.
        daemon: { enableSourceIPVerification: false }
        sctp: { enabled: true }
    objects:
      - apiVersion: v1
        kind: ConfigMap
        metadata: { name: cni-configuration }
        data:
          cni-config: |
            { "name": "generic-veth", "cniVersion": "0.3.1", "plugins": [
              { "type": "kube-ovn", "server_socket": "/run/openvswitch/kube-ovn-daemon.sock",
                "ipam": { "type": "kube-ovn", "server_socket": "/run/openvswitch/kube-ovn-daemon.sock" } },
              { "type": "portmap", "snat": true, "capabilities": { "portMappings": true } },
              { "type": "cilium-cni" } ] }
  kubeovn:
    first: true
    network: true
    apis: [kubeovn.io]
    address: https://kubeovn.github.io/kube-ovn
    chart: kube-ovn
    version: v1.15.24
    namespace: cozy-kubeovn
    privileged: true
    dependsOn: [cilium]
    values:
      namespace: cozy-kubeovn
      MASTER_NODES_LABEL: node-role.kubernetes.io/control-plane
      func: { ENABLE_NP: false, ENABLE_LB: false }
      networking: { ENABLE_SSL: true }
      ipv4:
        POD_CIDR: ${settings["ipv4-pod-cidr"]}
        POD_GATEWAY: ${settings["ipv4-pod-gateway"]}
        SVC_CIDR: ${settings["ipv4-svc-cidr"]}
        JOIN_CIDR: ${settings["ipv4-join-cidr"]}
      cni_conf: { CNI_CONFIG_PRIORITY: "10", MOUNT_LOCAL_BIN_DIR: false }
      # Hosts keep these directories over a restart, Talos too.
      OPENVSWITCH_DIR: /var/lib/openvswitch
      OVN_DIR: /var/lib/ovn
      DISABLE_MODULES_MANAGEMENT: true
  fluxcd-operator:
    first: true
    apis: [fluxcd.controlplane.io]
    address: oci://ghcr.io/controlplaneio-fluxcd/charts
    chart: flux-operator
    version: 0.50.0
    namespace: cozy-fluxcd
    privileged: true
    dependsOn: [cilium, kubeovn]
    # The status page has no login by default, and its NetworkPolicy admits every namespace.
    values: { web: { enabled: false } }
  fluxcd:
    first: true
    apis: [helm.toolkit.fluxcd.io, kustomize.toolkit.fluxcd.io, source.toolkit.fluxcd.io]
    address: oci://ghcr.io/controlplaneio-fluxcd/charts
    chart: flux-instance
    version: 0.50.0
    namespace: cozy-fluxcd
    dependsOn: [fluxcd-operator]
    values:
      instance:
        cluster: { domain: '${settings["cluster-domain"]}' }
        components:
          [source-controller, kustomize-controller, helm-controller, notification-controller]
        # Uses the manifests in the operator's image. The default is a download that ignores mirrors.
        distribution: { version: 2.8.x, artifact: "" }
    patches:
      # The chart renders an empty artifact as null, which server-side apply rejects.
      - $if values.instance.distribution.artifact == "":
          - target: { kind: FluxInstance }
            patch: |
              - { op: add, path: /spec/distribution/artifact, value: "" }
              - { op: remove, path: /spec/distribution/artifact }
  cilium-networkpolicy:
    <<: &cozystack { address: "https://github.com/cozystack/cozystack.git", version: v1.6.2 }
    when: '"cilium" in chosen'
    chart: packages/system/cilium-networkpolicy
    namespace: cozy-cilium
    dependsOn: [cilium]
  kubeovn-webhook:
    <<: *cozystack
    when: '"kubeovn" in chosen'
    chart: packages/system/kubeovn-webhook
    namespace: cozy-kubeovn
    dependsOn: [kubeovn, cert-manager]
  cozy-proxy:
    <<: *cozystack
    when: '"kubeovn" in chosen'
    chart: packages/system/cozy-proxy
    namespace: cozy-system
    privileged: true
    dependsOn: [kubeovn]
  # Gives machines and pods interfaces in networks of their tenant.
  multus:
    <<: *cozystack
    when: '"kubeovn" in chosen'
    apis: [k8s.cni.cncf.io]
    chart: packages/system/multus
    namespace: cozy-multus
    privileged: true
    dependsOn: [kubeovn]
  metallb:
    apis: [metallb.io]
    address: https://metallb.github.io/metallb
    chart: metallb
    version: 0.16.1
    namespace: cozy-metallb
    privileged: true
    dependsOn: [cilium, kubeovn]

  cert-manager:
    apis: [cert-manager.io]
    address: https://charts.jetstack.io
    chart: cert-manager
    version: v1.20.3
    namespace: cozy-cert-manager
    dependsOn: [cilium, kubeovn]
    values: { crds: { enabled: true, keep: true } }
  cert-manager-issuers:
    <<: *cozystack
    chart: packages/system/cert-manager-issuers
    namespace: cozy-cert-manager
    dependsOn: [cert-manager]
    values: { _cluster: { expose-ingress: '${settings["expose-ingress"]}' } }

  metrics-server:
    apis: [metrics.k8s.io]
    address: https://kubernetes-sigs.github.io/metrics-server
    chart: metrics-server
    version: 3.12.2
    namespace: cozy-monitoring
    dependsOn: [cilium, kubeovn]
    # Kubelets have self-signed certificates by default.
    values: { args: [--kubelet-insecure-tls] }
  prometheus-operator-crds:
    apis: [monitoring.coreos.com]
    address: https://prometheus-community.github.io/helm-charts
    chart: prometheus-operator-crds
    version: 25.0.1
    namespace: cozy-victoria-metrics-operator
  victoria-metrics-operator:
    apis: [operator.victoriametrics.com]
    address: https://victoriametrics.github.io/helm-charts
    chart: victoria-metrics-operator
    version: 0.61.1
    namespace: cozy-victoria-metrics-operator
    dependsOn: [cert-manager, prometheus-operator-crds]
    values:
      fullnameOverride: victoria-metrics-operator
      # Deletes a converted scrape together with its PodMonitor or ServiceMonitor.
      operator: { enable_converter_ownership: true }
  grafana-operator:
    apis: [grafana.integreatly.org]
    address: oci://ghcr.io/grafana/helm-charts
    chart: grafana-operator
    version: v5.13.0
    namespace: cozy-grafana-operator
    dependsOn: [cilium, kubeovn]
  monitoring-agents:
    <<: *cozystack
    chart: packages/system/monitoring-agents
    namespace: cozy-monitoring
    privileged: true
    dependsOn: [victoria-metrics-operator, vertical-pod-autoscaler-crds]
    values:
      global: { target: tenant-root }
      fluent-bit:
        args: [--workdir=/fluent-bit/etc, --config=/fluent-bit/etc/conf/main.conf]
        config:
          extraFiles:
            main.conf: |
              @INCLUDE /fluent-bit/etc/conf/fluent-bit.conf
              @INCLUDE /fluent-bit/outputs/*.conf
        hotReload: { enabled: true, extraWatchVolumes: [outputs] }
        extraVolumeMounts: [{ name: outputs, mountPath: /fluent-bit/outputs }]
        extraVolumes:
          - name: outputs
            projected:
              sources:
                - configMap: { name: platform-log-outputs }
                # Written by the Kubernetes layer.
                - configMap: { name: tenant-log-outputs, optional: true }
    objects:
      - apiVersion: v1
        kind: ConfigMap
        metadata: { name: platform-log-outputs }
        data:
          empty.conf: "# The include pattern must match at least one file.\n"
          $if "loki" in chosen:
            loki.conf: |
              [OUTPUT]
                  Name loki
                  Match kube.*
                  Host loki.cozy-monitoring.svc
                  Port 3100
                  Labels namespace=$kubernetes_namespace_name, container=$kubernetes_container_name
    patches:
      # The root tenant's vmagent scrapes the whole cluster. A second one would duplicate each series.
      - $if !("vmagent" in values) && values.global.target == "tenant-root":
          - target: { kind: VMAgent, name: vmagent }
            patch: &delete "{ $patch: delete, apiVersion: v1, kind: Any, metadata: { name: any } }"
          - target: { kind: VerticalPodAutoscaler, name: vpa-vmagent }
            patch: *delete
  loki:
    optional: true
    address: https://grafana.github.io/helm-charts
    chart: loki
    version: 6.55.0
    namespace: cozy-monitoring
    dependsOn: [cilium, kubeovn]
    values:
      deploymentMode: SingleBinary
      loki:
        auth_enabled: false
        commonConfig: { replication_factor: 1 }
        storage: { type: filesystem }
        schemaConfig:
          configs:
            - {
                from: "2026-01-01",
                store: tsdb,
                object_store: filesystem,
                schema: v13,
                index: { prefix: index_, period: 24h },
              }
      singleBinary: { replicas: 1, persistence: { size: 50Gi } }
      read: { replicas: 0 }
      write: { replicas: 0 }
      backend: { replicas: 0 }
      chunksCache: { enabled: false }
      resultsCache: { enabled: false }
      lokiCanary: { enabled: false }
      test: { enabled: false }
  goldpinger:
    address: https://bloomberg.github.io/goldpinger
    chart: goldpinger
    version: 1.0.1
    namespace: cozy-goldpinger
    privileged: true
    dependsOn: [monitoring-agents, prometheus-operator-crds]
    values: { serviceMonitor: { enabled: true } }
  vertical-pod-autoscaler-crds:
    <<: *cozystack
    apis: [autoscaling.k8s.io]
    chart: packages/system/vertical-pod-autoscaler-crds
    namespace: cozy-vertical-pod-autoscaler
    dependsOn: [cilium, kubeovn]
  vertical-pod-autoscaler:
    address: https://cowboysysop.github.io/charts
    chart: vertical-pod-autoscaler
    version: 11.1.1
    namespace: cozy-vertical-pod-autoscaler
    privileged: true
    dependsOn: [metrics-server, monitoring-agents, vertical-pod-autoscaler-crds]
    values: { crds: { enabled: false } }

  kubevirt-operator:
    <<: *cozystack
    apis: [kubevirt.io]
    chart: packages/system/kubevirt-operator
    namespace: cozy-kubevirt
    dependsOn: [cilium, kubeovn, prometheus-operator-crds, victoria-metrics-operator]
  kubevirt:
    <<: *cozystack
    chart: packages/system/kubevirt
    namespace: cozy-kubevirt
    privileged: true
    dependsOn: [kubevirt-operator]
    values: &published
      _cluster:
        root-host: ${settings["root-host"]}
        expose-ingress: ${settings["expose-ingress"]}
        expose-services: ${settings["expose-services"]}
  kubevirt-instancetypes:
    <<: *cozystack
    chart: packages/system/kubevirt-instancetypes
    namespace: cozy-kubevirt
    dependsOn: [kubevirt-operator, kubevirt]
  kubevirt-cdi-operator:
    <<: *cozystack
    apis: [cdi.kubevirt.io]
    chart: packages/system/kubevirt-cdi-operator
    namespace: cozy-kubevirt-cdi
    dependsOn: [cilium, kubeovn]
  kubevirt-cdi:
    <<: *cozystack
    chart: packages/system/kubevirt-cdi
    namespace: cozy-kubevirt-cdi
    dependsOn: [kubevirt-cdi-operator]
    values: *published
    # Holds the golden images. The chart lets all service accounts clone from it.
    objects: [{ apiVersion: v1, kind: Namespace, metadata: { name: cozy-public } }]
  gpu-operator:
    optional: true
    apis: [nvidia.com]
    address: https://helm.ngc.nvidia.com/nvidia
    chart: gpu-operator
    version: v26.3.3
    namespace: cozy-gpu-operator
    privileged: true
    dependsOn: [cilium, kubeovn]
    # Whole devices for machines.
    values:
      sandboxWorkloads: { enabled: true, defaultWorkload: vm-passthrough }
      driver: { enabled: false }
      devicePlugin: { enabled: false }

  postgres-operator:
    apis: [postgresql.cnpg.io]
    address: https://cloudnative-pg.github.io/charts
    chart: cloudnative-pg
    version: 0.29.0
    namespace: cozy-postgres-operator
    dependsOn: [cert-manager]
  postgres-backups:
    apis: [barmancloud.cnpg.io]
    address: https://cloudnative-pg.github.io/charts
    chart: plugin-barman-cloud
    version: 0.7.0
    namespace: cozy-postgres-operator
    dependsOn: [postgres-operator]
  mariadb-operator:
    apis: [k8s.mariadb.com]
    address: https://mariadb-operator.github.io/mariadb-operator
    chart: mariadb-operator
    version: 25.10.4
    namespace: cozy-mariadb-operator
    dependsOn: [cert-manager, prometheus-operator-crds, victoria-metrics-operator]
    values:
      clusterName: ${settings["cluster-domain"]}
      crds: { enabled: true }
      metrics: { enabled: true }
      webhook: { cert: { certManager: { enabled: true } } }
  kafka-operator:
    apis: [kafka.strimzi.io]
    address: oci://quay.io/strimzi-helm
    chart: strimzi-kafka-operator
    # The last release that also runs the ZooKeeper of apps from before Keelson 0.5.0.
    version: 0.45.2
    namespace: cozy-kafka-operator
    dependsOn: [victoria-metrics-operator]
    values:
      watchAnyNamespace: true
      generateNetworkPolicy: false
      kubernetesServiceDnsDomain: ${settings["cluster-domain"]}
  clickhouse-operator:
    apis: [clickhouse.altinity.com, clickhouse-keeper.altinity.com]
    address: https://docs.altinity.com/clickhouse-operator
    chart: altinity-clickhouse-operator
    version: 0.25.6
    namespace: cozy-clickhouse-operator
    dependsOn: [victoria-metrics-operator]
    values:
      configs:
        files:
          config.yaml:
            watch: { namespaces: [".*"] }
            # Otherwise the reason for an aborted change is only in the operator's log.
            status: { fields: { error: true } }
            clickhouse:
              configuration:
                network:
                  # Servers accept each other's distributed queries by these names.
                  hostRegexpTemplate: >-
                    (chi-{chi}-[^.]+\d+-\d+|clickhouse\-{chi})\.{namespace}\.svc\.${
                    settings["cluster-domain"].split(".").join("[.]")}$
  rabbitmq-operator:
    <<: *cozystack
    apis: [rabbitmq.com]
    chart: packages/system/rabbitmq-operator
    namespace: cozy-rabbitmq-operator
    dependsOn: [cert-manager]
  redis-operator:
    <<: *cozystack
    apis: [databases.spotahome.com]
    chart: packages/system/redis-operator
    namespace: cozy-redis-operator
    dependsOn: [cilium, kubeovn]
    # The maintained fork of the chart's operator. Its CRD adds only fields that apps do not use.
    values:
      redis-operator:
        image: { repository: ghcr.io/freshworks-oss/redis-operator, tag: v3.3.5 }
    patches:
      - target: { kind: Deployment }
        patch: |
          - op: add
            path: /spec/template/spec/containers/0/env
            value: [{ name: OPERATOR_GROUP_ID, value: cozystack }]
  mongodb-operator:
    apis: [psmdb.percona.com]
    address: https://percona.github.io/percona-helm-charts
    chart: psmdb-operator
    version: 1.22.0
    namespace: cozy-mongodb-operator
    dependsOn: [cilium, kubeovn]
    values: { watchAllNamespaces: true }
  opensearch-operator:
    apis: [opensearch.opster.io]
    address: https://opensearch-project.github.io/opensearch-k8s-operator
    chart: opensearch-operator
    # Later 2.8 charts install an alpha of the operator's version 3.
    version: 2.8.2
    namespace: cozy-opensearch-operator
    dependsOn: [cilium, kubeovn]
    values:
      manager: { dnsBase: '${settings["cluster-domain"]}' }
      # The chart's default image was withdrawn from gcr.io.
      kubeRbacProxy: { image: { repository: quay.io/brancz/kube-rbac-proxy } }
  etcd-operator-crds:
    <<: *cozystack
    apis: [etcd-operator.cozystack.io]
    chart: packages/system/etcd-operator-crds
    namespace: cozy-etcd-operator
    dependsOn: [cilium, kubeovn]
  etcd-operator:
    <<: *cozystack
    chart: packages/system/etcd-operator
    namespace: cozy-etcd-operator
    dependsOn:
      [cert-manager, etcd-operator-crds, vertical-pod-autoscaler-crds, victoria-metrics-operator]
    values: { clusterDomain: '${settings["cluster-domain"]}' }
  objectstorage-controller:
    <<: *cozystack
    apis: [objectstorage.k8s.io]
    chart: packages/system/objectstorage-controller
    namespace: cozy-objectstorage-controller
    dependsOn: [cilium, kubeovn]
  seaweedfs:
    # Tenants order their own; this one is for the platform's backups.
    optional: true
    address: https://seaweedfs.github.io/seaweedfs/helm
    chart: seaweedfs
    version: 4.31.0
    namespace: cozy-seaweedfs
    # The chart stores its data in host directories by default.
    privileged: true
    dependsOn: [cilium, kubeovn]
    values: { s3: { enabled: true }, filer: { s3: { enabled: false } } }
  haproxy-ingress:
    optional: true
    address: https://haproxytech.github.io/helm-charts
    chart: kubernetes-ingress
    version: 1.54.3
    namespace: cozy-haproxy-ingress
    dependsOn: [cilium, kubeovn]

  kamaji:
    <<: *cozystack
    apis: [kamaji.clastix.io]
    chart: packages/system/kamaji
    # It excludes every folder named hack, and the subchart kamaji-crds reads its schemas from one.
    ignore: [.helmignore]
    namespace: cozy-kamaji
    dependsOn: [cert-manager]
  capi-operator:
    apis: [operator.cluster.x-k8s.io]
    address: https://kubernetes-sigs.github.io/cluster-api-operator
    chart: cluster-api-operator
    version: 0.19.0
    namespace: cozy-cluster-api
    privileged: true
    dependsOn: [cert-manager]
  capi-providers-core:
    <<:
      &provider {
        address: "https://github.com/cozystack/cozystack.git",
        version: v1.6.2,
        namespace: cozy-cluster-api,
        privileged: true,
        dependsOn: [capi-operator],
      }
    apis: [cluster.x-k8s.io, addons.cluster.x-k8s.io]
    chart: packages/system/capi-providers-core
  capi-providers-bootstrap:
    <<: *provider
    apis: [bootstrap.cluster.x-k8s.io]
    chart: packages/system/capi-providers-bootstrap
  capi-providers-cpprovider:
    <<: *provider
    apis: [controlplane.cluster.x-k8s.io]
    chart: packages/system/capi-providers-cpprovider
  capi-providers-infraprovider:
    <<: *provider
    apis: [infrastructure.cluster.x-k8s.io]
    chart: packages/system/capi-providers-infraprovider

  snapshot-controller:
    apis: [snapshot.storage.k8s.io]
    address: https://piraeus.io/helm-charts
    chart: snapshot-controller
    version: 3.0.5
    namespace: cozy-snapshot-controller
    dependsOn: [cilium, kubeovn]
    # Matches Keelson's csi-snapshotter.
    values: { controller: { image: { tag: v8.6.0 } }, webhook: { enabled: false } }
  keelson:
    when: settings["keelson-registry"] != ""
    apis: [keelson.io]
    registry: keelson-registry
    chart: keelson
    version: 0.6.0
    namespace: keelson
    stateful: true
    dependsOn: [cilium, kubeovn, snapshot-controller]
    values:
      image:
        registry: >-
          ${settings["keelson-registry"].contains("://")
          ? settings["keelson-registry"].split("://")[1] : settings["keelson-registry"]}
      $if settings["keelson-addresses"] != "":
        coordinator: { addresses: '${settings["keelson-addresses"].split(",")}' }
      $if settings["keelson-openvswitch"] == "true" && !("kubeovn" in chosen):
        agent: { openvswitch: true }
      settings:
        rootHost: ${settings["root-host"]}
        clusterDomain: ${settings["cluster-domain"]}
        defaultStorageClass: ${settings["default-storage-class"]}
  # For those who have LINSTOR. Volumes of Keelson need neither.
  piraeus-operator-crds:
    <<: *cozystack
    optional: true
    apis: [piraeus.io]
    chart: packages/system/piraeus-operator-crds
    namespace: cozy-linstor
  piraeus-operator:
    <<: *cozystack
    optional: true
    chart: packages/system/piraeus-operator
    namespace: cozy-linstor
    dependsOn: [piraeus-operator-crds, cert-manager, victoria-metrics-operator]
  linstor:
    <<: *cozystack
    optional: true
    chart: packages/system/linstor
    namespace: cozy-linstor
    privileged: true
    dependsOn: [piraeus-operator, cert-manager, snapshot-controller]
  nfs-driver:
    optional: true
    address: https://raw.githubusercontent.com/kubernetes-csi/csi-driver-nfs/master/charts
    chart: csi-driver-nfs
    version: 4.13.4
    namespace: cozy-nfs-driver
    privileged: true
    dependsOn: [cilium, kubeovn]
  velero:
    optional: true
    apis: [velero.io]
    address: https://vmware-tanzu.github.io/helm-charts
    chart: velero
    version: 12.0.3
    namespace: cozy-velero
    privileged: true
    dependsOn: [monitoring-agents]
    values:
      deployNodeAgent: true
      configuration: { features: EnableCSI, backupStorageLocation: [], volumeSnapshotLocation: [] }

  reloader:
    address: https://stakater.github.io/stakater-charts
    chart: reloader
    version: 2.0.0
    namespace: cozy-reloader
  external-dns:
    optional: true
    address: https://kubernetes-sigs.github.io/external-dns
    chart: external-dns
    version: 1.20.0
    namespace: cozy-external-dns
    dependsOn: [cilium, kubeovn]
  external-secrets-operator:
    optional: true
    apis: [external-secrets.io]
    address: https://charts.external-secrets.io
    chart: external-secrets
    version: 0.10.7
    namespace: cozy-external-secrets-operator
    dependsOn: [cilium, kubeovn]
  telepresence:
    <<: *cozystack
    optional: true
    chart: packages/system/telepresence
    release: traffic-manager
    namespace: cozy-telepresence
    dependsOn: [cilium, kubeovn]
  bootbox:
    <<: *cozystack
    optional: true
    chart: packages/system/bootbox
    namespace: cozy-bootbox
    privileged: true
    dependsOn: [cilium, kubeovn]
    # This release needs a chart that only Cozystack's own operator publishes.
    patches: [{ target: { kind: HelmRelease, name: bootbox }, patch: *delete }]
