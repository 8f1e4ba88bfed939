/** Installs the network components of `paas-full` on the test node. */
import { join } from 'node:path'
import type { KubeObject } from '@keelson/shared/bundles'
import { parse, stringify } from 'yaml'
import { addImage, type ImageSpec, NODE_NAME, type TestNode } from '../../node/index.ts'
import { partImage, renderComponent } from '../apps/bundled-operator.ts'
import { eventually } from '../apps/tenant.ts'
import { applyDocuments, fieldOf } from '../chart-installer.ts'
import { suppliedPart } from '../supplied-parts.ts'

/** The node's own bridge has the default pod CIDR. */
const SETTINGS = { 'ipv4-pod-cidr': '10.245.0.0/16', 'ipv4-pod-gateway': '10.245.0.1' }
/** The pinger probes external hosts, FRR is only for BGP, and `start-ovn` includes ovn-central. */
const OMITTED = /pinger|monitor|frr-k8s|ovn-central/

const KUBE_OVN: ImageSpec = {
  name: 'docker.io/kubeovn/kube-ovn:v1.15.10',
  suite: 'trixie',
  debian: [
    'ovn-central',
    'ovn-host',
    'openvswitch-switch',
    'bash',
    'coreutils',
    'grep',
    'sed',
    'gawk',
    'hostname',
    'iproute2',
    'iptables',
    'ipset',
    'ethtool',
    'procps',
  ],
  files: {
    '/kube-ovn': suppliedPart('kube-ovn'),
    '/kube-ovn/start-ovs.sh': join(import.meta.dirname, 'start-ovn'),
    '/loopback': '/usr/lib/cni/loopback',
    '/macvlan': '/usr/lib/cni/macvlan',
    '/portmap': '/usr/lib/cni/portmap',
  },
  script: `echo nobody:x:65534:65534::/:/bin/sh >>etc/passwd
    rm -rf var/run && ln -s ../run var/run
    ln -sf ../lib/openvswitch-switch/ovs-vswitchd usr/sbin
    for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-nft-multi usr/sbin/$name; done`,
  workingDirectory: '/kube-ovn',
}

const MULTUS: ImageSpec = {
  name: 'ghcr.io/cozystack/cozystack/multus-cni:v1.6.2',
  files: { '/usr/src/multus-cni/bin': suppliedPart('multus') },
  script: 'mkdir run var && ln -s ../run var/run',
}

/** Makes Multus and Kube-OVN the network of new pods. Running pods stay on the node's bridge. */
export async function installKubeOvn(node: TestNode): Promise<void> {
  const shell = (script: string): Promise<string> => node.exec('sh', '-ec', script)
  for (const image of [KUBE_OVN, MULTUS]) await addImage(node, image)
  await node.kubectl('label', 'node', NODE_NAME, 'node-role.kubernetes.io/control-plane=')
  await shell(`touch /etc/localtime
    mkdir -p /opt/cni/bin
    if ! mountpoint -q /usr/lib/cni; then
      cp /usr/lib/cni/* /opt/cni/bin
      mount --bind /opt/cni/bin /usr/lib/cni
    fi`)
  await install(node, 'kubeovn')

  // Multus expects the file in which Cilium chains itself to Kube-OVN.
  await shell('cd /etc/cni/net.d && cp 10-kube-ovn.conflist 05-cilium.conflist')
  await install(node, 'multus')
  await eventually(() => shell('cp /etc/cni/net.d/00-multus.conf /etc/kubernetes')).toEqual('')
}

/** Installs MetalLB without an address pool. */
export async function installMetalLb(node: TestNode): Promise<void> {
  for (const name of ['controller', 'speaker']) {
    const image = partImage(`quay.io/metallb/${name}:v0.16.1`, `metallb-${name}`)
    await addImage(node, { ...image, user: 0 })
  }

  await install(node, 'metallb')
}

async function install(node: TestNode, name: string): Promise<void> {
  const namespace = `cozy-${name}`
  const { items } = (await node.ask('GET', `/apis/apps/v1/namespaces/${namespace}/daemonsets`)).body
  if (items.length === 0) {
    const { cluster, documents } = await renderComponent(node, name, SETTINGS)
    const adapted = documents.flatMap(adapt)
    await applyDocuments(cluster, namespace, adapted)

    for (const document of adapted) {
      if (fieldOf(document, 'kind').endsWith('WebhookConfiguration')) {
        await eventually(() => node.apply(parse(document))).toEqual(undefined)
      }
    }
  }

  await node.kubectl('rollout', 'status', 'daemonset,deployment', '-n', namespace, '--timeout=10m')
}

function adapt(document: string): readonly string[] {
  if (!/^(DaemonSet|Deployment|\w+WebhookConfiguration)$/.test(fieldOf(document, 'kind'))) {
    return [document]
  }

  const object: KubeObject = parse(document)
  if (OMITTED.test(object.metadata.name)) return []

  const { containers = [], initContainers = [] } = object.spec?.template.spec ?? {}
  for (const container of [...initContainers, ...containers]) {
    container.image = container.image.split('@')[0]
    container.resources = {}
    container.livenessProbe = undefined

    // The node's API server has no WatchList.
    container.env = [
      ...(container.env ?? []),
      { name: 'KUBE_FEATURE_WatchListClient', value: 'false' },
    ]

    if (container.readinessProbe) container.readinessProbe.timeoutSeconds = 30

    if (container.name === 'openvswitch') {
      // The userspace datapath needs /dev/net/tun.
      container.securityContext = { privileged: true }
      container.readinessProbe = undefined
    }
  }

  return [stringify(object)]
}
