image:
  # Required: where keelson-coordinator and keelson-agent are, such as registry.example/keelson.
  registry: ""
  # Default: the chart's version.
  tag: ""
  # Where the CSI sidecars are.
  sidecarRegistry: registry.k8s.io/sig-storage
  # Names of Secrets that exist in each of keelson, keelson-agent and keelson-csi.
  pullSecrets: []

coordinator:
  # The 1, 3 or 5 nodes that store the cluster state, by their label kubernetes.io/hostname. Default: three
  # nodes, control plane first, or one in a smaller cluster. It cannot change after installation.
  nodes: []
  # Node addresses or DNS names at which clients outside Kubernetes reach the API, on node port 30443.
  addresses: []
  extraArgs: []

agent:
  kubeletDir: /var/lib/kubelet
  # Directories for backup targets, such as /mnt/backups. Every node must mount the same share there.
  backupDirs: []
  # Runs Open vSwitch on each node, for Keelson's bridges. Leave it off if the nodes or Kube-OVN run one.
  openvswitch: false
  extraArgs: []

layer:
  replicas: 2
  extraArgs: []

# "prometheus" or "victoria-metrics": adds the scrape configuration and alert rules for that operator.
monitoring: ""

# Platform settings, stored in the ConfigMap keelson-csi/keelson-apps.
settings: {}
