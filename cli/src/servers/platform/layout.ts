/** The paths, ports and units of Kubernetes on a server. */

/** Holds the downloaded programs. */
export const PROGRAMS = '/opt/keelson-kubernetes'
/** Generated settings. */
export const CONFIG = '/etc/keelson-kubernetes'
/** The confirmed plan. */
export const PLATFORM_RECORD = '/etc/keelson/platform.json'
/** Exists once kubeadm has finished on this server. */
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
/** The directory of systemd units. */
export const UNITS = '/etc/systemd/system'
/** The drop-in with which the agent serves the CSI node plugin. */
export const AGENT_CSI_DROP_IN = `${UNITS}/keelson-agent.service.d/csi.conf`
/** The bridge of a node's pods. */
export const POD_BRIDGE = 'kube-bridge'

/** TCP ports of every node. */
export const WORKER_PORTS = {
  bgp: 179,
  apiProxy: 7445,
  kubeletHealth: 10_248,
  proxyMetrics: 10_249,
  kubelet: 10_250,
  proxyHealth: 10_256,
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
  'containerd.service',
  'keelson-kubernetes-proxy.service',
  'keelson-kubernetes-firewall.service',
]
/** Further units of a control plane node. */
export const CONTROL_UNITS: readonly string[] = [
  'keelson-kubernetes.service',
  'keelson-kubernetes-etcd.service',
  'keelson-kubernetes-certificates.timer',
  'keelson-kubernetes-certificates.service',
]
