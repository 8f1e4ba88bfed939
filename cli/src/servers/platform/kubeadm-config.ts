/** Builds kubeadm's configuration. */
import type { RemoteFile } from '../host/index.ts'
import { CONFIG, CONTROL_PORTS, LOCAL_STORE, STORE_CONFIG, WORKER_PORTS } from './layout.ts'
import type { PlatformMember, PlatformPlan } from './survey.ts'

/** With which a node proves that it may join, and recognizes the cluster. */
export interface JoinSecret {
  readonly token: string
  readonly caCertHashes: readonly string[]
}

/** The file for kubeadm's --config. */
export const KUBEADM_CONFIG = `${CONFIG}/kubeadm.yaml`
/** The API server's address on every node. */
export const LOCAL_ENDPOINT = `127.0.0.1:${WORKER_PORTS.apiProxy}`
/** kubeadm's --config for making a joined node a control plane node. */
export const PROMOTION_CONFIG = `${CONFIG}/promotion.yaml`
/** The directory for kubeadm's --patches. */
export const PATCHES = `${CONFIG}/patches`
/** The label of the Kubernetes nodes that Keelson has joined. */
export const MANAGED_NODE = 'platform.keelson.io/managed=true'

const apiVersion = 'kubeadm.k8s.io/v1beta4'
const ADMISSION_FILE = `${CONFIG}/admission.yaml`

const ADMISSION = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AdmissionConfiguration',
  plugins: [
    {
      name: 'PodSecurity',
      configuration: {
        apiVersion: 'pod-security.admission.config.k8s.io/v1',
        kind: 'PodSecurityConfiguration',
        defaults: { enforce: 'baseline' },
        exemptions: { namespaces: ['kube-system'] },
      },
    },
  ],
}

/** kubeadm requests no memory for the control plane, so both schedulers would give it away. */
const API_SERVER_PATCH = {
  spec: { containers: [{ name: 'kube-apiserver', resources: { requests: { memory: '2Gi' } } }] },
}

const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  // Debian has swap by default. Pods still get none.
  failSwapOn: false,
  systemReserved: { memory: '1Gi' },
}

const KUBE_PROXY = {
  apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
  kind: 'KubeProxyConfiguration',
  // Zero keeps the node's settings, on which the connections of VMs depend.
  conntrack: { maxPerCore: 0, tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '0s' },
  iptables: { localhostNodePorts: false },
}

/** The files for `kubeadm init`, or with a secret for `kubeadm join`. */
export function kubeadmFiles(
  plan: PlatformPlan,
  node: PlatformMember,
  secret?: JoinSecret,
): RemoteFile[] {
  const endpoint = {
    localAPIEndpoint: { advertiseAddress: node.address, bindPort: CONTROL_PORTS.api },
  }

  const common = {
    apiVersion,
    patches: { directory: PATCHES },
    nodeRegistration: {
      name: node.name,
      criSocket: 'unix:///run/containerd/containerd.sock',
      // Control plane nodes run apps too.
      taints: [],
      kubeletExtraArgs: [
        { name: 'node-ip', value: node.address },
        { name: 'node-labels', value: MANAGED_NODE },
      ],
    },
  }

  const init = { ...common, ...endpoint, kind: 'InitConfiguration' }
  const join = {
    ...common,
    kind: 'JoinConfiguration',
    discovery: { bootstrapToken: { ...secret, apiServerEndpoint: LOCAL_ENDPOINT } },
  }

  return [
    yamlFile(ADMISSION_FILE, [ADMISSION]),
    yamlFile(`${PATCHES}/kube-apiserver.yaml`, [API_SERVER_PATCH]),
    yamlFile(
      KUBEADM_CONFIG,
      secret ? [join] : [init, clusterConfiguration(plan), KUBELET, KUBE_PROXY],
    ),
    yamlFile(PROMOTION_CONFIG, [{ ...join, controlPlane: endpoint }]),
    // Certificates must also be renewable while the API server is down.
    yamlFile(`${CONFIG}/cluster.yaml`, [init, clusterConfiguration(plan)]),
  ]
}

function clusterConfiguration({ podSubnet, serviceSubnet, version }: PlatformPlan): object {
  return {
    apiVersion,
    kind: 'ClusterConfiguration',
    kubernetesVersion: version,
    controlPlaneEndpoint: LOCAL_ENDPOINT,
    encryptionAlgorithm: 'ECDSA-P256',
    networking: { podSubnet, serviceSubnet },
    etcd: {
      external: {
        endpoints: [LOCAL_STORE],
        caFile: `${STORE_CONFIG}/ca.pem`,
        certFile: `${STORE_CONFIG}/member.pem`,
        keyFile: `${STORE_CONFIG}/member.key`,
      },
    },
    apiServer: {
      certSANs: ['localhost'],
      extraArgs: [{ name: 'admission-control-config-file', value: ADMISSION_FILE }],
      extraVolumes: [
        {
          name: 'admission',
          hostPath: ADMISSION_FILE,
          mountPath: ADMISSION_FILE,
          pathType: 'File',
          readOnly: true,
        },
      ],
    },
  }
}

function yamlFile(path: string, documents: readonly object[]): RemoteFile {
  const content = documents.map((one) => `---\n${JSON.stringify(one, null, 2)}\n`).join('')
  return { path, content, mode: '600' }
}
