/** The paths, ports and units of Kubernetes on a server. */

/** Holds the downloaded programs. */
export const PROGRAMS = '/opt/keelson-kubernetes'
/** Generated settings. */
export const CONFIG = '/etc/keelson-kubernetes'
/** The confirmed plan. */
export const PLATFORM_RECORD = '/etc/keelson/platform.json'
/** Exists once kubeadm has made this server a control plane node. */
export const CONTROL_MARK = `${CONFIG}/control-plane`
/** Contains the version with which kubeadm has last finished on this server. */
export const JOINED_MARK = `${CONFIG}/joined`
/** Certificates and settings of the etcd that stores Kubernetes' objects. */
export const STORE_CONFIG = `${CONFIG}/etcd`
/** Its data directory. */
export const STORE_DATA = '/var/lib/keelson-kubernetes-etcd'
/** kubeadm's certificates. */
export const PKI = '/etc/kubernetes/pki'
/** kubeadm's kubeconfig for administrators. */
export const ADMIN_KUBECONFIG = '/etc/kubernetes/admin.conf'
/** Runs kubectl on a control plane node. */
export const KUBECTL = `${PROGRAMS}/bin/kubectl --kubeconfig ${ADMIN_KUBECONFIG} --cache-dir /run/keelson-kubectl`
/** Runs containerd's client. */
export const CTR = `${PROGRAMS}/bin/ctr --namespace k8s.io`
/** Has the operator's registry mirrors and their CAs. */
export const REGISTRY_HOSTS = '/etc/containerd/certs.d'
/** The directory of systemd units. */
export const UNITS = '/etc/systemd/system'
/** The drop-in with which the agent serves the CSI node plugin. */
export const AGENT_CSI_DROP_IN = `${UNITS}/keelson-agent.service.d/csi.conf`
/** The interfaces of a node's pods, as an nftables pattern. */
export const POD_INTERFACES = { 'kube-router': 'kube-bridge', cilium: 'lxc*' } as const
/** Has the snapshots of etcd. */
export const KUBERNETES_BACKUPS = '/var/backups/keelson-kubernetes'

/** TCP ports of every node. */
export const WORKER_PORTS = {
  bgp: 179,
  apiProxy: 7445,
  speakerMetrics: 9120,
  kubeletHealth: 10_248,
  proxyMetrics: 10_249,
  kubelet: 10_250,
  proxyHealth: 10_256,
  speakerHealth: 17_472,
  speakers: 17_946,
  routerHealth: 20_244,
} as const
/** Further TCP ports of a control plane node. */
export const CONTROL_PORTS = {
  etcd: 2479,
  etcdPeer: 2480,
  api: 6443,
  controllers: 10_257,
  scheduler: 10_259,
} as const

/** Units of every node, in `deploy/systemd/kubernetes`. */
export const WORKER_UNITS: readonly string[] = [
  'kubelet.service',
  'keelson-kubernetes-pods.service',
  'containerd.service',
  'keelson-kubernetes-proxy.service',
  'keelson-kubernetes-firewall.service',
]
/** Further units of a control plane node. */
export const CONTROL_UNITS: readonly string[] = [
  'keelson-kubernetes.service',
  'keelson-kubernetes-backup.service',
  'keelson-kubernetes-etcd.service',
  'keelson-kubernetes-certificates.timer',
  'keelson-kubernetes-certificates.service',
]

/** Each API server uses only its own node's etcd member, so its health is that of both. */
export const LOCAL_STORE = `https://127.0.0.1:${CONTROL_PORTS.etcd}`
/** Runs etcdctl against that member. */
export const STORE_CLIENT = `${CONFIG}/etcdctl`
