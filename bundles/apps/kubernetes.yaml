# A Kubernetes cluster: Kamaji runs its control plane in pods, Cluster API its nodes in KubeVirt.
kind: Kubernetes
plural: kuberneteses
prefix: kubernetes-
shortNames: [k8s]
description: A managed Kubernetes cluster for the tenant.
testStatus: Tested

spec:
  version:
    type: string
    enum: [v1.35, v1.34, v1.33, v1.32, v1.31]
    default: v1.35
    description: Kubernetes version.
    x-kubernetes-validations:
      - rule: int(self.substring(3)) >= int(oldSelf.substring(3))
        message: never goes down
  host:
    type: string
    default: ""
    maxLength: 253
    pattern: ^[a-z0-9.-]*$
    description: Host name of the API server; empty uses a subdomain of the tenant's host.
  storageClass:
    {
      is: storageClass,
      default: replicated,
      description: StorageClass for the cluster's volumes and node disks.,
    }
  nodeGroups:
    is: byName
    description: Groups of worker nodes by name. Each node is a VM.
    maxProperties: 20
    default:
      md0:
        minReplicas: 0
        maxReplicas: 10
        instanceType: u1.medium
        diskSize: 20Gi
        roles: [ingress-nginx]
        gpus: []
        resources: {}
        kubelet: {}
        storageClass: ""
        logSerialConsole: false
    additionalProperties:
      x-kubernetes-validations:
        - rule: self.minReplicas <= self.maxReplicas
          message: minReplicas is above maxReplicas
      properties:
        minReplicas:
          {
            type: integer,
            minimum: 0,
            maximum: 500,
            default: 0,
            description: Minimum number of nodes.,
          }
        maxReplicas:
          {
            type: integer,
            minimum: 0,
            maximum: 500,
            default: 10,
            description: Maximum number of nodes.,
          }
        instanceType:
          type: string
          default: u1.medium
          maxLength: 63
          description: VM instance type of the nodes.
        resources:
          is: resources
          description: CPU and memory per node; overrides the instance type.
          x-kubernetes-validations:
            - rule: >-
                (has(self.cpu) && string(self.cpu) != '') ==
                (has(self.memory) && string(self.memory) != '')
              message: cpu and memory must be set together
            - rule: "!has(self.cpu) || string(self.cpu).matches('^([1-9][0-9]{0,2})?$')"
              message: cpu has to be a whole number of CPUs
        diskSize:
          {
            is: quantity,
            default: 20Gi,
            description: Disk size for the operating system and container images.,
          }
        ephemeralStorage: { is: quantity, description: Deprecated name of diskSize. }
        storageClass:
          type: string
          default: ""
          maxLength: 253
          description: StorageClass of the node disks; empty uses the cluster's.
        roles:
          is: names
          maxItems: 10
          description: Node roles, applied as labels such as node-role.kubernetes.io/web.
        gpus:
          description: GPUs of each node.
          maxItems: 16
          items:
            required: [name]
            properties:
              name:
                {
                  type: string,
                  maxLength: 253,
                  description: GPU resource name such as nvidia.com/AD102GL.,
                }
        kubelet:
          description: Kubelet resource reservations and eviction thresholds.
          properties:
            evictionHardMemory: &free
              type: string
              maxLength: 16
              pattern: "^[0-9.]+(%|[KMGT]i?)?$"
              description: Hard eviction threshold for available memory, such as 7% or 200Mi.
            evictionSoftMemory:
              { <<: *free, description: Soft eviction threshold for available memory. }
            kubeReservedCpu: &cpu
              type: string
              maxLength: 16
              pattern: "^[0-9.]+m?$"
              description: CPU reserved for the kubelet and container runtime.
            kubeReservedMemory:
              { <<: *free, description: Memory reserved for the kubelet and container runtime. }
            systemReservedCpu: { <<: *cpu, description: CPU reserved for system daemons. }
            systemReservedMemory: { <<: *free, description: Memory reserved for system daemons. }
        logSerialConsole:
          type: boolean
          default: false
          description: Log the serial console of each node.
        maxUnhealthy: &unhealthy
          type: string
          maxLength: 4
          pattern: "^[0-9]{1,3}%?$"
          description: Stop replacing nodes when more than this many are unhealthy.
        nodeStartupTimeout: &time
          type: string
          maxLength: 16
          pattern: "^([0-9]+[hms])+$"
          description: Timeout for a node to start.
      old: [podCpuLimit, podCpuRequest]
  nodeHealthCheck:
    description: Health checks that trigger node replacement.
    properties:
      maxUnhealthy: { <<: *unhealthy, default: 50% }
      nodeStartupTimeout: { <<: *time, default: 20m }
      readyUnknownTimeout:
        {
          <<: *time,
          default: 5m,
          description: Replace a node whose Ready condition is Unknown for this long.,
        }
      readyFalseTimeout:
        {
          <<: *time,
          default: 10m,
          description: Replace a node whose Ready condition is False for this long.,
        }
  maxNodeProvisionTime:
    { <<: *time, default: 30m, description: Timeout for a new node to join the cluster. }
  controlPlane:
    description: Control plane settings.
    properties:
      replicas:
        {
          type: integer,
          minimum: 1,
          maximum: 9,
          default: 2,
          description: Number of control plane replicas.,
        }
      apiServer:
        description: kube-apiserver settings.
        old: [extraVolumes, extraVolumeMounts]
        properties:
          resources: { is: resources }
          resourcesPreset: { is: preset, default: c1.medium }
          extraArgs:
            description: Additional flags such as --profiling=false.
            maxItems: 50
            items: { type: string, maxLength: 1000, pattern: ^--. }
            x-kubernetes-validations:
              - rule: "!self.exists(flag, flag.startsWith('--etcd'))"
                message: where the cluster keeps its state is not for tenants
      controllerManager:
        description: kube-controller-manager settings.
        properties: &server
          resources: { is: resources }
          resourcesPreset: { is: preset, default: t1.micro }
      scheduler: { description: kube-scheduler settings., properties: *server }
      konnectivity:
        description: Konnectivity tunnel from the API server to the nodes.
        properties: { server: { description: Konnectivity server settings., properties: *server } }
  addons:
    description: Add-ons to install in the cluster.
    old: [coredns, fluxcd, ouroboros]
    properties:
      cilium:
        description: Cilium CNI plugin.
        properties:
          valuesOverride: &values
            type: object
            x-kubernetes-preserve-unknown-fields: true
            description: Overrides for the add-on's Helm values.
      verticalPodAutoscaler:
        description: Vertical Pod Autoscaler.
        properties: { valuesOverride: *values }
      certManager:
        description: cert-manager for issuing certificates.
        properties: &addon
          enabled: { type: boolean, default: false, description: Install the add-on. }
          valuesOverride: *values
      ingressNginx:
        description: ingress-nginx controller.
        properties:
          <<: *addon
          exposeMethod:
            type: string
            enum: [Proxied, LoadBalancer]
            default: Proxied
            description: Expose the controller through the tenant's ingress or its own load balancer.
          hosts:
            description: Host names that the tenant's ingress forwards to this cluster.
            maxItems: 100
            items: { type: string, maxLength: 253, pattern: '^(\*\.)?[a-z0-9.-]+$' }
      gatewayAPI:
        description: Gateway API CRDs.
        properties:
          enabled: { type: boolean, default: false, description: Install the CRDs. }
      gpuOperator: { description: NVIDIA GPU Operator., properties: *addon }
      hami: { description: HAMi for sharing GPUs between pods., properties: *addon }
      monitoringAgents:
        description: Agents that send metrics and logs to the tenant's monitoring.
        properties:
          enabled: { type: boolean, default: false, description: Install the add-on. }
          valuesOverride:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            description: Overrides for Helm values by chart name.
      velero: { description: Velero for cluster backups., properties: *addon }
old: [talos, images, oidc]
rules:
  - rule: "!self.addons.hami.enabled || self.addons.gpuOperator.enabled"
    message: addons.hami needs addons.gpuOperator

values:
  releases: { v1.35: 1.35.8, v1.34: 1.34.11, v1.33: 1.33.13, v1.32: 1.32.13, v1.31: 1.31.14 }
  # It goes up one version at a time, as soon as the control plane has the last one.
  runs: ${live.?controlPlane.?status.?version.orValue("").split(".")}
  wanted: ${int(spec.version.substring(3))}
  minor: "${runs.size() < 2 ? wanted : min(wanted, max(31, int(runs[1]) + 1))}"
  release: ${releases["v1." + string(minor)]}
  packages: https://pkgs.k8s.io/core:/stable:/v1.${minor}/deb
  # KubeVirt publishes its CSI driver only as `latest`.
  driverImage: ghcr.io/cozystack/cozystack/kubevirt-csi-driver:v1.6.2
  sidecars:
    # The kubelet applies a pod's fsGroup only to volumes with a file system type.
    provisioner: { version: v5.2.0, args: [--default-fstype=ext4] }
    attacher: { version: v4.8.1, args: [] }
    resizer: { version: v1.13.2, args: [--handle-volume-inuse-error=false] }
    snapshotter: { version: v8.3.0, args: [] }
  ingress: ${platform.?tenant.?ingress.orValue("")}
  domain: ${platform.?tenant.?host.orValue("")}
  # Who shares an Ingress with others publishes names below the tenant's only.
  hosts: >-
    ${([spec.host] + spec.addons.ingressNginx.hosts).filter(one,
    one != "" && (ingress == tenant || one == domain || one.endsWith("." + domain)))}
  host: '${spec.host in hosts ? spec.host : domain == "" ? "" : name + "." + domain}'
  pages: ${spec.addons.ingressNginx.hosts.filter(one, one in hosts)}
  address: ${name}.${tenant}.svc
  # A cluster stays on the etcd that has its data, even if the Tenant changes.
  dataStore: >-
    ${live.?currentControlPlane.?spec.?dataStoreName.or(platform.?tenant.?etcd).orValue("")}
  # Kamaji's default schema is the same for cluster kubernetes-b of tenant a and cluster b of its
  # child a-kubernetes. An existing control plane keeps the one that has its data.
  hasOwnSchema: >-
    ${"currentControlPlane" in live
    ? live.currentControlPlane.spec.?dataStoreSchema.orValue("") == tenant + "." + name
    : name.contains("-kubernetes-")}
  isProxied: ${ingress != "" && host != ""}
  kubeconfig: { secretRef: { name: "${name}-admin-kubeconfig", key: super-admin.svc } }
  # Each group's templates; their names change with them, as nobody may change a template.
  groups:
    $for group, own in spec.nodeGroups:
      ${group}:
        id: ${name}-${kebab(group)}
        labels:
          cluster.x-k8s.io/cluster-name: ${name}
          cluster.x-k8s.io/deployment-name: ${name}-${kebab(group)}
          $for role in own.roles:
            node-role.kubernetes.io/${role}: ""
        machine:
          virtualMachineBootstrapCheck: { checkStrategy: none }
          virtualMachineTemplate:
            metadata:
              namespace: ${tenant}
              labels: { cluster.x-k8s.io/cluster-name: "${name}" }
            spec:
              runStrategy: Always
              $if own.resources.?cpu.orValue("") == "":
                instancetype:
                  { kind: VirtualMachineClusterInstancetype, name: "${own.instanceType}" }
              dataVolumeTemplates:
                - metadata: { name: system }
                  spec:
                    source:
                      registry: { url: "docker://quay.io/containerdisks/ubuntu:24.04" }
                    storage:
                      storageClassName: ${given(own.storageClass).or(given(spec.storageClass))}
                      resources:
                        requests: { storage: "${own.?ephemeralStorage.orValue(own.diskSize)}" }
              template:
                metadata:
                  annotations: { kubevirt.io/allow-pod-bridge-network-live-migration: "true" }
                  labels:
                    $for key, value in labels:
                      ${key}: ${value}
                    cluster.x-k8s.io/cluster-name: ${name}
                    cluster.x-k8s.io/deployment-name: ${name}-${kebab(group)}
                    $for role in own.roles:
                      node-role.kubernetes.io/${role}: ""
                spec:
                  # With External, Cluster API would delete the VM during its live migration.
                  evictionStrategy: LiveMigrateIfPossible
                  topologySpreadConstraints:
                    - maxSkew: 1
                      topologyKey: kubernetes.io/hostname
                      whenUnsatisfiable: ScheduleAnyway
                      labelSelector:
                        matchLabels: { cluster.x-k8s.io/deployment-name: "${name}-${kebab(group)}" }
                  networks: [{ name: default, pod: {} }]
                  volumes: [{ name: system, dataVolume: { name: system } }]
                  domain:
                    $if own.resources.?cpu.orValue("") != "":
                      cpu: { cores: "${int(own.resources.cpu)}", sockets: 1, threads: 1 }
                      memory: { guest: "${own.resources.memory}" }
                    devices:
                      logSerialConsole: ${own.logSerialConsole}
                      disks: [{ name: system, disk: { bus: virtio } }]
                      interfaces: [{ name: default, bridge: {} }]
                      gpus:
                        - $for at in range(own.gpus.size()):
                            { name: "gpu${at}", deviceName: "${own.gpus[at].name}" }
        node:
          files:
            - path: /etc/modules-load.d/kubernetes.conf
              content: "overlay\nbr_netfilter\n"
            - path: /etc/sysctl.d/kubernetes.conf
              content: |
                net.ipv4.ip_forward = 1
                net.ipv6.conf.all.forwarding = 1
                net.bridge.bridge-nf-call-iptables = 1
                fs.inotify.max_user_instances = 8192
                fs.inotify.max_user_watches = 524288
          preKubeadmCommands:
            - modprobe -a overlay br_netfilter
            - sysctl --system
            - install -d /etc/apt/keyrings /etc/containerd
            - >-
              curl -fsSL --retry 10 --retry-all-errors ${packages}/Release.key |
              gpg --dearmor --yes -o /etc/apt/keyrings/kubernetes.gpg
            - >-
              echo "deb [signed-by=/etc/apt/keyrings/kubernetes.gpg] ${packages}/ /"
              > /etc/apt/sources.list.d/kubernetes.list
            - apt-get update
            - >-
              apt-get install -y containerd conntrack socat ethtool
              kubelet='${release}-*' kubeadm='${release}-*'
            - apt-mark hold kubelet kubeadm
            - >-
              containerd config default | sed 's/SystemdCgroup = false/SystemdCgroup = true/'
              > /etc/containerd/config.toml
            - systemctl restart containerd
          joinConfiguration:
            discovery: { bootstrapToken: { apiServerEndpoint: "${address}:6443" } }
            nodeRegistration:
              kubeletExtraArgs:
                # One that is named replaces all that kubelets have by themselves.
                eviction-hard: >-
                  ${"nodefs.available<10%,imagefs.available<15%,memory.available<"
                  + own.kubelet.?evictionHardMemory.orValue("7%")}
                eviction-soft: memory.available<${own.kubelet.?evictionSoftMemory.orValue("10%")}
                eviction-soft-grace-period: memory.available=90s
                $for owner in ["kube", "system"]:
                  ${owner}-reserved: >-
                    ${given(["Cpu", "Memory"]
                    .filter(one, owner + "Reserved" + one in dyn(own.kubelet))
                    .map(one, one.lowerAscii() + "=" + dyn(own.kubelet)[owner + "Reserved" + one])
                    .join(","))}
  # What may be done in the tenant's namespace, by who does it for the cluster.
  rights:
    cloud:
      - { apiGroups: [""], resources: [pods], verbs: [get, list, watch] }
      - { apiGroups: [""], resources: [services], verbs: ["*"] }
      - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: ["*"] }
      - apiGroups: [kubevirt.io]
        resources: [virtualmachines, virtualmachineinstances]
        verbs: [get, list, watch, update]
    volumes:
      - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, patch] }
      - apiGroups: [cdi.kubevirt.io]
        resources: [datavolumes]
        verbs: [get, list, create, delete]
      - apiGroups: [kubevirt.io]
        resources: [virtualmachines, virtualmachineinstances]
        verbs: [get, list]
      - apiGroups: [subresources.kubevirt.io]
        resources:
          - virtualmachines/addvolume
          - virtualmachines/removevolume
          - virtualmachineinstances/addvolume
          - virtualmachineinstances/removevolume
        verbs: [update]
      - apiGroups: [snapshot.storage.k8s.io]
        resources: [volumesnapshots]
        verbs: [get, list, create, delete]
    autoscaler:
      - apiGroups: [cluster.x-k8s.io]
        resources:
          [machinedeployments, machinedeployments/scale, machines, machinesets, machinepools]
        verbs: [get, list, watch, update]
      - { apiGroups: [cluster.x-k8s.io], resources: [machinedeployments/scale], verbs: [patch] }
      - apiGroups: [infrastructure.cluster.x-k8s.io]
        resources: [kubevirtmachinetemplates]
        verbs: [get, list, watch]
  # Pods that work for the cluster beside its control plane.
  helpers:
    cloud:
      - name: cloud
        # Upstream's 0.6.0 crashes on an endpoint without a node name.
        image: ghcr.io/cozystack/cozystack/kubevirt-cloud-provider:v1.6.2
        command: [/bin/kubevirt-cloud-controller-manager]
        args:
          - --cloud-provider=kubevirt
          - --cloud-config=/etc/cloud/cloud-config
          - --kubeconfig=/etc/cluster/super-admin.svc
          - --cluster-name=${name}
          # The lookup reads a ConfigMap in the management cluster's kube-system.
          - --authentication-skip-lookup=true
        volumeMounts:
          - { name: kubeconfig, mountPath: /etc/cluster, readOnly: true }
          - { name: config, mountPath: /etc/cloud, readOnly: true }
    autoscaler:
      - name: autoscaler
        image: registry.k8s.io/autoscaling/cluster-autoscaler:v1.${minor}.0
        command: [/cluster-autoscaler]
        args:
          - --cloud-provider=clusterapi
          - --clusterapi-cloud-config-authoritative
          - --node-group-auto-discovery=clusterapi:namespace=${tenant},clusterName=${name}
          - --kubeconfig=/etc/cluster/super-admin.svc
          - --enforce-node-group-min-size=true
          - --ignore-daemonsets-utilization=true
          - --max-node-provision-time=${spec.maxNodeProvisionTime}
        volumeMounts: [{ name: kubeconfig, mountPath: /etc/cluster, readOnly: true }]
    volumes:
      - name: driver
        image: ${driverImage}
        args:
          - --endpoint=unix:///csi/csi.sock
          - --infra-cluster-namespace=${tenant}
          - --infra-cluster-labels=cluster.x-k8s.io/cluster-name=${name}
          - --tenant-cluster-kubeconfig=/etc/cluster/super-admin.svc
          - --run-node-service=false
          - --run-controller-service=true
        volumeMounts: &sockets
          - { name: kubeconfig, mountPath: /etc/cluster, readOnly: true }
          - { name: socket, mountPath: /csi }
      - $for part, sidecar in sidecars:
          name: ${part}
          image: registry.k8s.io/sig-storage/csi-${part}:${sidecar.version}
          args:
            - --csi-address=/csi/csi.sock
            - --kubeconfig=/etc/cluster/super-admin.svc
            - --timeout=3m
            - $for flag in sidecar.args: ${flag}
          volumeMounts: *sockets
  monitoring: >-
    ${spec.addons.monitoringAgents.enabled ? platform.?tenant.?monitoring.orValue("") : ""}
  streams: cluster,kubernetes_namespace_name,kubernetes_pod_name,kubernetes_container_name
  # Both clusters may be called cluster.local, so the agents resolve this name with their node's DNS
  # server, which is the management cluster's (dnsPolicy Default).
  outside: ${monitoring}.svc.${platform.?clusterDomain.orValue("cluster.local")}
  scraping:
    global: { scrape_interval: 30s, external_labels: { cluster: "${name}", tenant: "${tenant}" } }
    scrape_configs:
      - $for path in ["/metrics", "/metrics/cadvisor"]:
          job_name: kubelet${path}
          metrics_path: ${path}
          scheme: https
          tls_config: { insecure_skip_verify: true }
          bearer_token_file: /var/run/secrets/kubernetes.io/serviceaccount/token
          kubernetes_sd_configs: [{ role: node }]
          relabel_configs:
            - { source_labels: [__meta_kubernetes_node_name], target_label: node }
      - job_name: services
        kubernetes_sd_configs: [{ role: endpoints }]
        relabel_configs:
          - source_labels: [__meta_kubernetes_service_annotation_prometheus_io_scrape]
            action: keep
            regex: "true"
          - { source_labels: [__meta_kubernetes_namespace], target_label: namespace }
          - { source_labels: [__meta_kubernetes_service_name], target_label: job }
          - { source_labels: [__meta_kubernetes_pod_name], target_label: pod }
          - { source_labels: [__meta_kubernetes_pod_node_name], target_label: node }
  # Objects that Cluster API puts into the cluster.
  guests:
    driver:
      apiVersion: storage.k8s.io/v1
      kind: CSIDriver
      metadata: { name: csi.kubevirt.io }
      spec: { attachRequired: true, podInfoOnMount: true, fsGroupPolicy: ReadWriteOnceWithFSType }
    class:
      apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata:
        name: kubevirt
        annotations: { storageclass.kubernetes.io/is-default-class: "true" }
      provisioner: csi.kubevirt.io
      allowVolumeExpansion: true
      parameters: { bus: scsi, infraStorageClassName: "${given(spec.storageClass)}" }
    account:
      apiVersion: v1
      kind: ServiceAccount
      metadata: { name: kubevirt-csi, namespace: kube-system }
    role:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: kubevirt-csi }
      rules:
        - apiGroups: [""]
          resources: [nodes, persistentvolumes, persistentvolumeclaims]
          verbs: [get, list, watch]
        - apiGroups: [storage.k8s.io]
          resources: [storageclasses, csinodes, volumeattachments]
          verbs: [get, list, watch]
    grant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata: { name: kubevirt-csi }
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kubevirt-csi }
      subjects: [{ kind: ServiceAccount, name: kubevirt-csi, namespace: kube-system }]
    nodes:
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: { name: kubevirt-csi, namespace: kube-system }
      spec:
        # The plugin has no probe, so a pod that crashes during startup would count as available.
        minReadySeconds: 30
        selector: { matchLabels: { app: kubevirt-csi } }
        template:
          metadata: { labels: { app: kubevirt-csi } }
          spec:
            serviceAccountName: kubevirt-csi
            priorityClassName: system-node-critical
            tolerations: [{ operator: Exists }]
            containers:
              - name: driver
                image: ${driverImage}
                args:
                  - --endpoint=unix:///csi/csi.sock
                  - --node-name=$(NODE)
                  - --run-node-service=true
                  - --run-controller-service=false
                env: [{ name: NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }]
                securityContext: { privileged: true }
                volumeMounts:
                  - { name: csi, mountPath: /csi }
                  - { name: dev, mountPath: /dev }
                  - { name: udev, mountPath: /run/udev }
                  - name: kubelet
                    mountPath: /var/lib/kubelet
                    mountPropagation: Bidirectional
              - name: registrar
                image: registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.13.0
                args:
                  - --csi-address=/csi/csi.sock
                  - --kubelet-registration-path=/var/lib/kubelet/plugins/csi.kubevirt.io/csi.sock
                volumeMounts:
                  - { name: csi, mountPath: /csi }
                  - { name: registration, mountPath: /registration }
            volumes:
              - { name: dev, hostPath: { path: /dev } }
              - { name: udev, hostPath: { path: /run/udev } }
              - { name: kubelet, hostPath: { path: /var/lib/kubelet } }
              - { name: registration, hostPath: { path: /var/lib/kubelet/plugins_registry } }
              - name: csi
                hostPath:
                  { path: /var/lib/kubelet/plugins/csi.kubevirt.io, type: DirectoryOrCreate }
    $if monitoring != "":
      agentAccount:
        apiVersion: v1
        kind: ServiceAccount
        metadata: { name: vmagent, namespace: kube-system }
      agentRole:
        apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRole
        metadata: { name: vmagent }
        rules:
          - apiGroups: [""]
            resources: [nodes, nodes/metrics, services, endpoints, pods]
            verbs: [get, list, watch]
      agentGrant:
        apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRoleBinding
        metadata: { name: vmagent }
        roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: vmagent }
        subjects: [{ kind: ServiceAccount, name: vmagent, namespace: kube-system }]
      agentConfig:
        apiVersion: v1
        kind: ConfigMap
        metadata: { name: vmagent, namespace: kube-system }
        # JSON is YAML.
        data: { scrape.yaml: "${json(scraping)}" }
      agent:
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: vmagent, namespace: kube-system }
        spec:
          selector: { matchLabels: { app: vmagent } }
          template:
            metadata: { labels: { app: vmagent } }
            spec:
              serviceAccountName: vmagent
              dnsPolicy: Default
              containers:
                - name: vmagent
                  image: docker.io/victoriametrics/vmagent:v1.122.0
                  args:
                    - -promscrape.config=/config/scrape.yaml
                    - -promscrape.streamParse=true
                    - -remoteWrite.url=http://vminsert-shortterm.${outside}:8480/insert/0/prometheus
                    - -remoteWrite.tmpDataPath=/tmp/waiting
                  resources: ${sizing({}, "t1.small")}
                  volumeMounts: [{ name: config, mountPath: /config }]
              volumes: [{ name: config, configMap: { name: vmagent } }]
  # Helm charts in the cluster. The user's `own` values override `defaults`, but not `values`.
  charts:
    cilium:
      repository: https://helm.cilium.io
      version: 1.19.7
      own: ${spec.addons.cilium.valuesOverride}
      # Two replicas need two nodes.
      defaults: { operator: { replicas: 1 } }
      values:
        k8sServiceHost: ${address}
        k8sServicePort: 6443
        kubeProxyReplacement: true
        ipam: { mode: kubernetes }
        gatewayAPI: { enabled: "${spec.addons.gatewayAPI.enabled}" }
    metrics-server:
      repository: https://kubernetes-sigs.github.io/metrics-server
      version: 3.12.2
      own: {}
      values: { args: [--kubelet-insecure-tls] }
    snapshot-controller:
      repository: https://piraeus.io/helm-charts
      version: 3.0.6
      own: {}
      values:
        webhook: { enabled: false }
        controller:
          volumeSnapshotClasses:
            - name: kubevirt
              driver: csi.kubevirt.io
              deletionPolicy: Delete
              annotations: { snapshot.storage.kubernetes.io/is-default-class: "true" }
              labels: { velero.io/csi-volumesnapshot-class: "true" }
    vertical-pod-autoscaler:
      repository: https://cowboysysop.github.io/charts
      version: 11.1.1
      own: ${spec.addons.verticalPodAutoscaler.valuesOverride}
      values: {}
    $if spec.addons.certManager.enabled:
      cert-manager:
        repository: https://charts.jetstack.io
        version: v1.20.3
        own: ${spec.addons.certManager.valuesOverride}
        values: { crds: { enabled: true } }
    $if spec.addons.ingressNginx.enabled:
      ingress-nginx:
        repository: https://kubernetes.github.io/ingress-nginx
        version: 4.15.1
        own: ${spec.addons.ingressNginx.valuesOverride}
        values:
          $if spec.addons.ingressNginx.exposeMethod == "Proxied":
            controller:
              kind: DaemonSet
              hostNetwork: true
              dnsPolicy: ClusterFirstWithHostNet
              nodeSelector: { node-role.kubernetes.io/ingress-nginx: "" }
              service: { enabled: false }
    $if spec.addons.gpuOperator.enabled:
      gpu-operator:
        repository: https://helm.ngc.nvidia.com/nvidia
        version: v26.3.3
        own: ${spec.addons.gpuOperator.valuesOverride}
        values: {}
    $if spec.addons.hami.enabled:
      hami:
        repository: https://project-hami.github.io/HAMi
        version: 2.9.0
        own: ${spec.addons.hami.valuesOverride}
        values: {}
    $if spec.addons.velero.enabled:
      velero:
        repository: https://vmware-tanzu.github.io/helm-charts
        version: 12.0.3
        own: ${spec.addons.velero.valuesOverride}
        defaults:
          # Flux upgrades the CRDs.
          upgradeCRDs: false
          # The chart's default locations have no provider, which the API server refuses.
          configuration:
            { features: EnableCSI, backupStorageLocation: [], volumeSnapshotLocation: [] }
        values: {}
    $if monitoring != "":
      kube-state-metrics:
        repository: https://prometheus-community.github.io/helm-charts
        version: 5.30.1
        own: ${spec.addons.monitoringAgents.valuesOverride[?"kube-state-metrics"].orValue({})}
        values: {}
      prometheus-node-exporter:
        repository: https://prometheus-community.github.io/helm-charts
        version: 4.44.1
        own: ${spec.addons.monitoringAgents.valuesOverride[?"prometheus-node-exporter"].orValue({})}
        values: {}
      fluent-bit:
        repository: https://fluent.github.io/helm-charts
        version: 0.48.10
        own: ${spec.addons.monitoringAgents.valuesOverride[?"fluent-bit"].orValue({})}
        values:
          dnsPolicy: Default
          config:
            filters: |
              [FILTER]
                  Name kubernetes
                  Match kube.*
                  Kube_URL https://${address}:6443
                  Merge_Log On
                  Keep_Log On
              [FILTER]
                  Name nest
                  Match kube.*
                  Operation lift
                  Nested_under kubernetes
                  Add_prefix kubernetes_
              [FILTER]
                  Name modify
                  Match kube.*
                  Add cluster ${name}
                  Add tenant ${tenant}
            outputs: |
              [OUTPUT]
                  Name http
                  Match kube.*
                  Host vlinsert-generic.${outside}
                  Port 9481
                  URI /insert/jsonline?_msg_field=log&_time_field=date&_stream_fields=${streams}
                  Format json_lines
                  Json_date_format iso8601
                  Compress gzip
  hasWorkers: ${spec.nodeGroups.exists(group, spec.nodeGroups[group].maxReplicas > 0)}
  nodes:
    $for group, own in spec.nodeGroups:
      $for deployment in [live[?("group-" + group)].orValue({})]:
        ${group}:
          ready: ${deployment.?status.?readyReplicas.orValue(0)}
          replicas: ${deployment.?spec.?replicas.orValue(0)}
          isUpdated: >-
            ${deployment.?status.?observedGeneration.orValue(0)
            == deployment.?metadata.?generation.orValue(1)
            && deployment.?status.?updatedReplicas.orValue(0)
            == deployment.?status.?replicas.orValue(0)}
  # Workloads in the cluster's kube-system, whose health Cluster API does not report.
  checks:
    # Without nodes, a DaemonSet counts as rolled out, and the check would stay ready for a minute.
    $if nodes.exists(group, nodes[group].ready > 0):
      csi-check: { title: the CSI node plugin, workload: daemonset/kubevirt-csi }
      $if monitoring != "":
        vmagent-check: { title: vmagent, workload: deployment/vmagent }
  helperNames: { cloud: load balancer controller, autoscaler: autoscaler, volumes: CSI controller }
  controlPlaneProgress: >-
    ${live.?controlPlane.?status.?readyReplicas.orValue(0)} of ${spec.controlPlane.replicas}
    control plane replicas are ready
  vmProblems:
    - $for machine in live.?machines.?items.orValue([]):
        - $for condition in machine.?status.?conditions.orValue([]):
            - $if condition.type == "VMProvisioned" && condition.?message.orValue("") != "": "; VM ${machine.metadata.name}: ${condition.message}"
  # Why the cluster is not ready, in the order in which it comes up.
  pending:
    - $if dataStore == "": "no Etcd serves this tenant: set etcd: true in its Tenant"
    - $for condition in live.?controlPlane.?status.?conditions.orValue([]):
        - $if condition.status == "False":
            - $if condition.type == "TenantControlPlaneCreated": ${condition.message}
            - $if condition.type == "TenantControlPlaneAddressReady" && !isProxied: the API server's LoadBalancer Service ${name} has no address yet
    - $if !live.?controlPlane.?status.?ready.orValue(false): ${controlPlaneProgress}
    - $if live.?cluster.?status.?phase.orValue("") != "Provisioned": Cluster API has not provisioned the cluster
    - $if runs.size() < 2 || int(runs[1]) < wanted: the control plane is being upgraded to ${release}
    - $if !("kubeconfig" in live): Kamaji has not issued the kubeconfig
    - $for part, title in helperNames:
        - $if live[?part].?status.?availableReplicas.orValue(0) == 0: the ${title} (Deployment ${name}-${part}) is not available
    - $for group, own in spec.nodeGroups:
        - $if own.resources.?cpu.orValue("") == "" && !(("type-" + group) in live): instance type "${own.instanceType}" of node group ${group} does not exist
        - $if nodes[group].ready < own.minReplicas: ${nodes[group].ready} of at least ${own.minReplicas} nodes of group ${group} are ready
        - $if !nodes[group].isUpdated: node group ${group} is being updated
    - $if hasWorkers:
        - $if nodes.all(group, nodes[group].ready == 0): no node is ready
        - $for conditions in [live.?guestSet.?status.?conditions.orValue([])]:
            - $if !conditions.exists(one, one.type == "ResourcesApplied" && one.status == "True"): the CSI node plugin is not installed (ClusterResourceSet ${name})
        - $for chart, its in charts:
            - $for helm in [live[?("chart-" + chart)].orValue({})]:
                - $for ready in [helm.?status.?conditions.orValue([]).filter(one, one.type == "Ready")]:
                    - $if !ready.exists(one, one.status == "True" && one.?observedGeneration.orValue(0) == helm.metadata.generation): add-on ${chart} is not ready${ready.map(one, " (" + one.message + ")").join("")}
    - $for id, check in checks:
        - $if live[?id].?status.?availableReplicas.orValue(0) == 0: ${check.title} is not ready (${check.workload} in the cluster's kube-system)
    - $if spec.addons.monitoringAgents.enabled && monitoring == "": "no Monitoring receives the metrics: set monitoring: true in the Tenant"

reads:
  kubeconfig: { apiVersion: v1, kind: Secret, metadata: { name: "${name}-admin-kubeconfig" } }
  currentControlPlane:
    apiVersion: controlplane.cluster.x-k8s.io/v1alpha1
    kind: KamajiControlPlane
    metadata: { name: "${name}" }
  machines:
    apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
    kind: KubevirtMachine
    metadata: { labels: { cluster.x-k8s.io/cluster-name: "${name}" } }
  $for group, own in spec.nodeGroups:
    group-${group}:
      apiVersion: cluster.x-k8s.io/v1beta1
      kind: MachineDeployment
      metadata: { name: "${groups[group].id}" }
    # A group without nodes grows only if it is known what a node would have.
    $if own.resources.?cpu.orValue("") == "":
      type-${group}:
        apiVersion: instancetype.kubevirt.io/v1beta1
        kind: VirtualMachineClusterInstancetype
        metadata: { name: "${own.instanceType}" }

objects:
  cluster:
    apiVersion: cluster.x-k8s.io/v1beta1
    kind: Cluster
    metadata: { name: "${name}", labels: { cluster.x-k8s.io/cluster-name: "${name}" } }
    spec:
      clusterNetwork:
        pods: { cidrBlocks: [10.243.0.0/16] }
        services: { cidrBlocks: [10.95.0.0/16] }
      controlPlaneRef:
        apiVersion: controlplane.cluster.x-k8s.io/v1alpha1
        kind: KamajiControlPlane
        name: ${name}
      infrastructureRef:
        apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
        kind: KubevirtCluster
        name: ${name}

  infrastructure:
    apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
    kind: KubevirtCluster
    metadata:
      name: ${name}
      annotations:
        # Kamaji says where the API server is.
        cluster.x-k8s.io/managed-by: kamaji
        # Cluster API refuses an object that has another controller.
        apps.keelson.io/adopted: "true"
    spec: {}

  $if dataStore != "":
    controlPlane:
      apiVersion: controlplane.cluster.x-k8s.io/v1alpha1
      kind: KamajiControlPlane
      metadata:
        name: ${name}
        annotations:
          # A name that holds inside of this cluster, and rights that no RBAC takes away.
          kamaji.clastix.io/kubeconfig-secret-key: super-admin.svc
          # The provider takes the first owner for the Cluster.
          apps.keelson.io/adopted: "true"
      spec:
        version: ${release}
        replicas: ${spec.controlPlane.replicas}
        dataStoreName: ${dataStore}
        $if hasOwnSchema:
          dataStoreSchema: ${tenant}.${name}
          dataStoreUsername: ${tenant}.${name}
        kubelet: { cgroupfs: systemd, preferredAddressTypes: [InternalIP, ExternalIP] }
        network:
          serviceType: '${isProxied ? "ClusterIP" : "LoadBalancer"}'
          $if isProxied:
            ingress:
              className: ${ingress}
              hostname: ${host}:443
              extraAnnotations: { nginx.ingress.kubernetes.io/ssl-passthrough: "true" }
        addons:
          coreDNS: { dnsServiceIPs: [10.95.0.10] }
          konnectivity:
            server:
              port: 8132
              resources: >-
                ${sizing(spec.controlPlane.konnectivity.server.resources,
                spec.controlPlane.konnectivity.server.resourcesPreset)}
        apiServer:
          extraArgs: ${spec.controlPlane.apiServer.extraArgs}
          resources: >-
            ${sizing(spec.controlPlane.apiServer.resources,
            spec.controlPlane.apiServer.resourcesPreset)}
        controllerManager:
          resources: >-
            ${sizing(spec.controlPlane.controllerManager.resources,
            spec.controlPlane.controllerManager.resourcesPreset)}
        scheduler:
          resources: >-
            ${sizing(spec.controlPlane.scheduler.resources,
            spec.controlPlane.scheduler.resourcesPreset)}
        deployment:
          podAdditionalMetadata:
            labels:
              $for key, value in labels:
                ${key}: ${value}
              policy.cozystack.io/allow-to-etcd: "true"
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: { kamaji.clastix.io/name: "${name}" } }

  $for group, own in spec.nodeGroups:
    bootstrap-${group}:
      apiVersion: bootstrap.cluster.x-k8s.io/v1beta1
      kind: KubeadmConfigTemplate
      metadata: { name: "${groups[group].id}-${sha256(json(groups[group].node)).substring(0, 6)}" }
      spec: { template: { spec: "${groups[group].node}" } }
    machine-${group}:
      apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
      kind: KubevirtMachineTemplate
      metadata:
        name: ${groups[group].id}-${sha256(json(groups[group].machine)).substring(0, 6)}
      spec: { template: { spec: "${groups[group].machine}" } }
    nodes-${group}:
      apiVersion: cluster.x-k8s.io/v1beta1
      kind: MachineDeployment
      metadata:
        name: ${groups[group].id}
        annotations:
          cluster.x-k8s.io/cluster-api-autoscaler-node-group-min-size: ${string(own.minReplicas)}
          cluster.x-k8s.io/cluster-api-autoscaler-node-group-max-size: ${string(own.maxReplicas)}
          $if own.resources.?cpu.orValue("") != "":
            capacity.cluster-autoscaler.kubernetes.io/cpu: ${own.resources.cpu}
            capacity.cluster-autoscaler.kubernetes.io/memory: ${own.resources.memory}
          $if own.resources.?cpu.orValue("") == "":
            capacity.cluster-autoscaler.kubernetes.io/cpu: >-
              ${string(live["type-" + group].spec.cpu.guest)}
            capacity.cluster-autoscaler.kubernetes.io/memory: >-
              ${live["type-" + group].spec.memory.guest}
          $if own.gpus.size() > 0:
            capacity.cluster-autoscaler.kubernetes.io/gpu-type: nvidia.com/gpu
            capacity.cluster-autoscaler.kubernetes.io/gpu-count: ${string(own.gpus.size())}
      # The autoscaler says how many there are.
      spec:
        clusterName: ${name}
        selector:
          matchLabels:
            cluster.x-k8s.io/cluster-name: ${name}
            cluster.x-k8s.io/deployment-name: ${groups[group].id}
        strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
        template:
          metadata: { labels: "${groups[group].labels}" }
          spec:
            clusterName: ${name}
            version: v${release}
            bootstrap:
              configRef:
                apiVersion: bootstrap.cluster.x-k8s.io/v1beta1
                kind: KubeadmConfigTemplate
                name: ${groups[group].id}-${sha256(json(groups[group].node)).substring(0, 6)}
            infrastructureRef:
              apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
              kind: KubevirtMachineTemplate
              name: ${groups[group].id}-${sha256(json(groups[group].machine)).substring(0, 6)}
    health-${group}:
      apiVersion: cluster.x-k8s.io/v1beta1
      kind: MachineHealthCheck
      metadata: { name: "${groups[group].id}" }
      spec:
        clusterName: ${name}
        selector:
          matchLabels:
            cluster.x-k8s.io/cluster-name: ${name}
            cluster.x-k8s.io/deployment-name: ${groups[group].id}
        $for most in [own.?maxUnhealthy.orValue(spec.nodeHealthCheck.maxUnhealthy)]:
          # A number in quotes would not be taken for one.
          maxUnhealthy: '${most.endsWith("%") ? dyn(most) : dyn(int(most))}'
        nodeStartupTimeout: >-
          ${own.?nodeStartupTimeout.orValue(spec.nodeHealthCheck.nodeStartupTimeout)}
        unhealthyConditions:
          - type: Ready
            status: Unknown
            timeout: ${spec.nodeHealthCheck.readyUnknownTimeout}
          - type: Ready
            status: "False"
            timeout: ${spec.nodeHealthCheck.readyFalseTimeout}

  cloudConfig:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-cloud-config" }
    data:
      cloud-config: >-
        ${json({"namespace": tenant, "loadBalancer": {"enabled": true, "enableEPSController": true,
        "creationPollInterval": 5, "creationPollTimeout": 60},
        "instancesV2": {"enabled": true, "zoneAndRegionEnabled": false}})}
  $for part, containers in helpers:
    ${part}-account:
      apiVersion: v1
      kind: ServiceAccount
      metadata: { name: "${name}-${part}" }
    ${part}-role:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: { name: "${name}-${part}" }
      rules: ${rights[part]}
    ${part}-grant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: { name: "${name}-${part}" }
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "${name}-${part}" }
      subjects: [{ kind: ServiceAccount, name: "${name}-${part}", namespace: "${tenant}" }]
    ${part}:
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: "${name}-${part}" }
      spec:
        replicas: 1
        strategy: { type: Recreate }
        selector: { matchLabels: { app: "${name}-${part}" } }
        template:
          metadata:
            labels:
              $for key, value in labels:
                ${key}: ${value}
              app: ${name}-${part}
              policy.cozystack.io/allow-to-apiserver: "true"
          spec:
            serviceAccountName: ${name}-${part}
            enableServiceLinks: false
            containers:
              - $for container in containers:
                  $for key, value in container:
                    ${key}: ${value}
                  resources: '${sizing({}, part == "volumes" ? "t1.nano" : "t1.micro")}'
            volumes:
              # The pods wait for Kamaji's Secret, or their mount errors would hide why it is late.
              - { name: kubeconfig, secret: { secretName: "${live.kubeconfig.metadata.name}" } }
              - { name: config, configMap: { name: "${name}-cloud-config" } }
              - { name: socket, emptyDir: {} }

  # Volumes are in no namespace; the driver looks at those of its claims.
  volumesClusterRole:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata: { name: "${name}-${tenant}-volumes" }
    rules: [{ apiGroups: [""], resources: [persistentvolumes], verbs: [get] }]
  volumesClusterGrant:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata: { name: "${name}-${tenant}-volumes" }
    roleRef:
      apiGroup: rbac.authorization.k8s.io
      kind: ClusterRole
      name: ${name}-${tenant}-volumes
    subjects: [{ kind: ServiceAccount, name: "${name}-volumes", namespace: "${tenant}" }]

  guests:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-guests" }
    data:
      $for id, object in guests:
        ${id}.yaml: ${json(object)}
  guestSet:
    apiVersion: addons.cluster.x-k8s.io/v1beta1
    kind: ClusterResourceSet
    metadata: { name: "${name}" }
    spec:
      strategy: Reconcile
      clusterSelector: { matchLabels: { cluster.x-k8s.io/cluster-name: "${name}" } }
      resources: [{ kind: ConfigMap, name: "${name}-guests" }]

  # Each pod is ready while its workload in the cluster is rolled out and available.
  $for id, check in checks:
    ${id}:
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: "${name}-${id}" }
      spec:
        replicas: 1
        strategy: { type: Recreate }
        selector: { matchLabels: { app: "${name}-${id}" } }
        template:
          metadata: { labels: '${merged(labels, {"app": name + "-" + id})}' }
          spec:
            automountServiceAccountToken: false
            enableServiceLinks: false
            terminationGracePeriodSeconds: 1
            containers:
              - name: check
                image: registry.k8s.io/kubectl:v${release}
                # The image has no sleep. This idles on loopback and rejects every request.
                command: [kubectl, proxy, --reject-paths=.*]
                env: [{ name: KUBECONFIG, value: /etc/cluster/super-admin.svc }]
                readinessProbe:
                  exec:
                    command:
                      [
                        kubectl,
                        rollout,
                        status,
                        "${check.workload}",
                        --namespace=kube-system,
                        --timeout=5s,
                      ]
                  periodSeconds: 20
                  timeoutSeconds: 15
                resources: ${sizing({}, "t1.nano")}
                volumeMounts: [{ name: kubeconfig, mountPath: /etc/cluster, readOnly: true }]
            volumes:
              - { name: kubeconfig, secret: { secretName: "${live.kubeconfig.metadata.name}" } }

  $for chart, its in charts:
    repository-${chart}:
      apiVersion: source.toolkit.fluxcd.io/v1
      kind: HelmRepository
      metadata: { name: "${name}-${chart}" }
      spec: { url: "${its.repository}", interval: 12h }
    chart-${chart}:
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: { name: "${name}-${chart}" }
      spec:
        interval: 5m
        releaseName: ${chart}
        targetNamespace: cozy-${chart}
        storageNamespace: cozy-${chart}
        kubeConfig: ${kubeconfig}
        chart:
          spec:
            chart: ${chart}
            version: ${its.version}
            sourceRef: { kind: HelmRepository, name: "${name}-${chart}" }
        # The first node can take longer than Flux waits, which must not uninstall the CNI plugin.
        install:
          createNamespace: true
          crds: CreateReplace
          strategy: { name: RetryOnFailure, retryInterval: 1m }
        upgrade: { crds: CreateReplace, remediation: { retries: -1 } }
        # Older manifests have them below the chart's name.
        values: >-
          ${merged(merged(its.?defaults.orValue({}), its.own[?chart].orValue(its.own)), its.values)}

  $if spec.addons.gatewayAPI.enabled:
    gatewaySource:
      apiVersion: source.toolkit.fluxcd.io/v1
      kind: GitRepository
      metadata: { name: "${name}-gateway-api" }
      spec:
        url: https://github.com/kubernetes-sigs/gateway-api
        interval: 12h
        ref: { tag: v1.5.1 }
    gatewayKinds:
      apiVersion: kustomize.toolkit.fluxcd.io/v1
      kind: Kustomization
      metadata: { name: "${name}-gateway-api" }
      spec:
        interval: 1h
        path: ./config/crd/experimental
        prune: false
        kubeConfig: ${kubeconfig}
        sourceRef: { kind: GitRepository, name: "${name}-gateway-api" }

  $if spec.addons.ingressNginx.enabled && spec.addons.ingressNginx.exposeMethod == "Proxied":
    web:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-ingress-nginx" }
      spec:
        selector:
          cluster.x-k8s.io/cluster-name: ${name}
          node-role.kubernetes.io/ingress-nginx: ""
        ports: [{ name: http, port: 80 }, { name: https, port: 443 }]
    $if ingress != "" && pages.size() > 0:
      webIngress:
        apiVersion: networking.k8s.io/v1
        kind: Ingress
        metadata:
          name: ${name}-ingress-nginx
          annotations:
            nginx.ingress.kubernetes.io/ssl-passthrough: "true"
            nginx.ingress.kubernetes.io/force-ssl-redirect: "true"
        spec:
          ingressClassName: ${ingress}
          rules:
            - $for one in pages:
                host: ${one}
                http:
                  paths:
                    - path: /
                      pathType: Prefix
                      backend: { service: { name: "${name}-ingress-nginx", port: { name: https } } }

# The autoscaler does not shrink a busy group to a lowered maximum, and ignores a maximum of 0.
patches:
  - $for group, own in spec.nodeGroups:
      - $if nodes[group].replicas > own.maxReplicas:
          apiVersion: cluster.x-k8s.io/v1beta1
          kind: MachineDeployment
          metadata: { name: "${groups[group].id}" }
          spec: { replicas: "${own.maxReplicas}" }
      # A raised minimum takes effect without the autoscaler too.
      - $if live[?("group-" + group)].?spec.?replicas.orValue(own.minReplicas) < own.minReplicas:
          apiVersion: cluster.x-k8s.io/v1beta1
          kind: MachineDeployment
          metadata: { name: "${groups[group].id}" }
          spec: { replicas: "${own.minReplicas}" }

cleanup:
  # The app stays until its VMs and its data in etcd are gone: a deleted tenant removes its Etcd
  # next, and a new cluster may take the name.
  - apiVersion: cluster.x-k8s.io/v1beta1
    kind: Cluster
    labels: { cluster.x-k8s.io/cluster-name: "${name}" }
  - apiVersion: kamaji.clastix.io/v1alpha1
    kind: TenantControlPlane
    labels: { cluster.x-k8s.io/cluster-name: "${name}" }
  # The KubeVirt provider does not wait for the VMs that it deletes.
  - apiVersion: kubevirt.io/v1
    kind: VirtualMachine
    labels: { cluster.x-k8s.io/cluster-name: "${name}" }
  # The CSI driver and the load balancer controller create these without an owner.
  - apiVersion: v1
    kind: Service
    labels: { cluster.x-k8s.io/cluster-name: "${name}" }
  - apiVersion: snapshot.storage.k8s.io/v1
    kind: VolumeSnapshot
    labels: { cluster.x-k8s.io/cluster-name: "${name}" }
  - apiVersion: cdi.kubevirt.io/v1beta1
    kind: DataVolume
    labels: { cluster.x-k8s.io/cluster-name: "${name}" }

ready: pending.size() == 0
progress: >-
  ${pending.size() > 0 ? pending[0] : controlPlaneProgress}${vmProblems[?0].orValue("")}${
  spec.host == "" || spec.host == host ? "" : "; its host is not below the tenant's"}

warnings:
  - $if spec.addons.ingressNginx.enabled: >-
      the add-on ingressNginx is retired, and gets no security fixes: install another ingress
      controller in the cluster, with a LoadBalancer Service

show:
  version: ${live.?controlPlane.?status.?version.orValue("")}
  secrets: ["${name}-admin-kubeconfig"]
  services:
    - ${name}
    - $if spec.addons.ingressNginx.enabled && spec.addons.ingressNginx.exposeMethod == "Proxied":
        - ${name}-ingress-nginx

example:
  version: v1.34
  host: shop.example.org
  nodeGroups:
    web: { minReplicas: 2, maxReplicas: 5, instanceType: u1.large, roles: [ingress-nginx] }
    gpu:
      resources: { cpu: 8, memory: 32Gi }
      diskSize: 100Gi
      gpus: [{ name: nvidia.com/AD102GL_L40S }]
      kubelet: { evictionHardMemory: 500Mi, kubeReservedCpu: 100m, kubeReservedMemory: 1Gi }
  controlPlane: { replicas: 3, apiServer: { extraArgs: [--profiling=false] } }
  addons:
    cilium: { valuesOverride: { hubble: { enabled: true } } }
    certManager: { enabled: true }
    gatewayAPI: { enabled: true }
    gpuOperator: { enabled: true }
    monitoringAgents: { enabled: true }
    ingressNginx: { enabled: true, hosts: [shop.example.org] }
