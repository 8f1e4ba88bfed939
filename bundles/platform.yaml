description: What platform install adds to its Kubernetes, with optional operators.
from: paas-full
unsupported:
  Etcd: &other use the bundle paas-full, on Talos
  Kubernetes: *other
  Monitoring: scrape the apps with a Prometheus of your own
  VirtualPrivateCloud: use Keelson's networks, with "keelson network create"
  VirtualMachine: &libvirt run the VM on libvirt, with "keelson vm create"
  VMInstance: *libvirt
  VMDisk: use "keelson volume create"
components:
  cilium:
    optional: true
    # kube-proxy and the nodes' nftables rules stay, so packets must take the kernel's own path.
    values:
      routingMode: native
      autoDirectNodeRoutes: true
      endpointRoutes: { enabled: true }
      enableIPv4Masquerade: false
      ipam: { mode: kubernetes }
      cni: { binPath: /opt/keelson-kubernetes/cni }
      hubble: { enabled: false }
      operator: { replicas: 1 }
    objects: []
  fluxcd-operator: {}
  fluxcd:
    # All components here are HelmReleases, so the other controllers would only take memory.
    apis: [helm.toolkit.fluxcd.io, source.toolkit.fluxcd.io]
    values:
      instance:
        components: [source-controller, helm-controller]
        distribution: { version: 2.8.x, artifact: "" }
        # The proxy and CAs of a node, which the installer copies. Go reads that directory too.
        kustomize:
          patches:
            - target: { kind: Deployment, name: source-controller }
              patch: |
                - op: add
                  path: /spec/template/spec/containers/0/envFrom
                  value: [{ secretRef: { name: keelson-proxy, optional: true } }]
                - op: add
                  path: /spec/template/spec/containers/0/volumeMounts/-
                  value: { name: authorities, mountPath: /etc/pki/tls/certs, readOnly: true }
                - op: add
                  path: /spec/template/spec/volumes/-
                  value: { name: authorities, secret: { secretName: keelson-authorities, optional: true } }
  metallb:
    optional: true
    values:
      # kube-router has the BGP port.
      frrk8s: { enabled: false }
      speaker:
        # Control plane nodes run apps too.
        ignoreExcludeLB: true
        # The default is among DRBD's ports.
        memberlist: { mlBindPort: 17946 }
  postgres-operator: { dependsOn: [] }
  postgres-backups: { optional: true, dependsOn: [cert-manager, postgres-operator] }
  cert-manager: &optional { optional: true }
  cert-manager-issuers: *optional
  prometheus-operator-crds: *optional
  victoria-metrics-operator: *optional
  mariadb-operator: *optional
  kafka-operator: *optional
  clickhouse-operator: *optional
  rabbitmq-operator: *optional
  redis-operator: *optional
  mongodb-operator: *optional
  opensearch-operator: *optional
  objectstorage-controller: *optional
