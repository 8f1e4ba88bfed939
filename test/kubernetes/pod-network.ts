/**
 * A Kubernetes node in a network namespace, with the firewall of `platform install` and the real
 * kube-router. A pod is an object in the API server, and a namespace on the node's bridge.
 */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { createNamespace, type Namespace } from '../../agent/src/networks/ovn/testing/namespaces.ts'
import { renderFirewall, renderFirewallGuard } from '../../cli/src/servers/platform/firewall.ts'
import type { PlatformNode, PlatformPlan } from '../../cli/src/servers/platform/survey.ts'
import type { ControlPlane } from './control-plane.ts'
import { suppliedPart } from './operators/supplied-parts.ts'
import { operatorProgram } from './programs.ts'

/** The node's address. */
export const NODE = '192.168.77.11'
/** A second node, which has the API server. It is an address of the stand-in for the LAN. */
export const CONTROL_NODE = '192.168.77.12'
export const POD_SUBNET = '10.244.0.0/16'

const NAME = 'worker'
const ROUTER = '192.168.77.1'
const PLAN = { podNetwork: 'kube-router', podSubnet: POD_SUBNET, serviceSubnet: '10.96.0.0/16' }
/** Built unless the shipped release is supplied. Newer ones need a newer Go. */
const KUBE_ROUTER = 'github.com/cloudnativelabs/kube-router/v2@v2.1.0'

/** A pod's network namespace. */
export interface Pod extends Namespace {
  readonly address: string
}

export interface PodNetwork extends AsyncDisposable {
  readonly node: Namespace
  /** The node's router, which also stands in for every host behind it. */
  readonly lan: Namespace
  startPod(namespace: string, name: string, labels?: object): Promise<Pod>
}

/** Answers each TCP connection with the client's address and port. */
export function listen(host: Namespace, ...ports: readonly number[]): void {
  for (const port of ports) {
    const answer = 'SYSTEM:echo $SOCAT_PEERADDR $SOCAT_PEERPORT'
    host.serve('socat', `TCP4-LISTEN:${port},fork,reuseaddr`, answer)
  }
}

/** What `listen` answers at "address:port"; empty if the connection fails. */
export function ask(client: Namespace, target: string, ...options: string[]): Promise<string> {
  const address = [`TCP4:${target}`, 'connect-timeout=2', ...options].join()
  return client.run('socat', '-T5', '-u', address, '-').then(
    (answer) => answer.trim(),
    () => '',
  )
}

/** Sets the node up, and registers it. `lanAddresses` are further addresses of `lan`. */
export async function startPodNetwork(
  kubernetes: ControlPlane,
  lanAddresses: readonly string[],
): Promise<PodNetwork> {
  await using started = new AsyncDisposableStack()
  const namespaces: Namespace[] = [await createNamespace(), await createNamespace()]
  started.defer(async () => void (await Promise.all(namespaces.map((one) => one.stop()))))
  const [node, lan] = namespaces as [Namespace, Namespace]

  await node.run(
    'sh',
    '-ec',
    `ip link add eth0 up type veth peer name eth0 netns ${lan.pid}
    ip address add ${NODE}/24 dev eth0
    ip route add default via ${ROUTER}
    ip link add kube-bridge address 02:00:00:00:00:01 up type bridge
    ip address add 10.244.0.1/24 dev kube-bridge
    echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/bridge/bridge-nf-call-iptables`,
  )
  await lan.run(
    'sh',
    '-ec',
    `ip link set eth0 up
    for one in ${ROUTER}/24 ${CONTROL_NODE} ${lanAddresses.join(' ')}; do
      ip address add $one dev eth0
    done`,
  )

  await loadFirewall(node, kubernetes.directory)
  await startKubeRouter(node, kubernetes, started)

  const all = started.move()
  return {
    node,
    lan,
    async startPod(namespace, name, labels = {}) {
      const pod = await createNamespace()
      const index = namespaces.push(pod)
      const address = `10.244.0.${index}`
      await node.run(
        'sh',
        '-ec',
        `ip link add pod${index} up master kube-bridge type veth peer name eth0 netns ${pod.pid}`,
      )
      await pod.run(
        'sh',
        '-ec',
        `ip link set eth0 up; ip address add ${address}/24 dev eth0; ip route add default via 10.244.0.1`,
      )

      await registerPod(kubernetes, { name, namespace, labels }, address)
      return { ...pod, address }
    },
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  }
}

async function loadFirewall(node: Namespace, directory: string): Promise<void> {
  const plan = PLAN as PlatformPlan
  const nodes = [NODE, CONTROL_NODE].map((address) => ({
    survey: { links: [{ name: 'eth0', addresses: [`${address}/24`] }] },
  })) as unknown as PlatformNode[]

  const [rules, guard] = [join(directory, 'firewall.nft'), join(directory, 'guard.nft')]
  await writeFile(rules, renderFirewall(plan, nodes))
  // Without an owner, the table outlasts the process that loads it.
  await writeFile(guard, renderFirewallGuard(plan).replace('flags owner', ''))
  for (const file of [rules, guard]) await node.run('nft', '-f', file)
}

async function startKubeRouter(
  node: Namespace,
  { apply, directory, kubeconfig, kubectl, server }: ControlPlane,
  started: AsyncDisposableStack,
): Promise<void> {
  await apply({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: NAME },
    spec: { podCIDR: '10.244.0.0/24' },
  })

  const status = JSON.stringify({ status: { addresses: [{ type: 'InternalIP', address: NODE }] } })
  await kubectl('patch', 'node', NAME, '--subresource=status', '--patch', status)

  // The API server listens on the loopback interface of another namespace.
  const port = Number(new URL(server).port)
  const socket = join(directory, 'api.sock')
  const relay = createServer((inner) => {
    const outer = connect(port, '127.0.0.1')
    for (const end of [inner, outer]) {
      end.on('error', () => [inner, outer].map((one) => one.destroy()))
    }

    inner.pipe(outer).pipe(inner)
  }).listen(socket)

  started.defer(() => void relay.close())
  node.serve('socat', `TCP4-LISTEN:${port},bind=127.0.0.1,fork`, `UNIX-CONNECT:${socket}`)

  const supplied = process.env.KEELSON_PARTS && suppliedPart('kube-router')
  node.serve(
    'sh',
    '-c',
    'exec "$@" 2>"$0"',
    join(directory, 'kube-router.log'),
    supplied && existsSync(supplied)
      ? supplied
      : await operatorProgram(KUBE_ROUTER, 'cmd/kube-router'),
    `--kubeconfig=${kubeconfig}`,
    `--hostname-override=${NAME}`,
    `--service-cluster-ip-range=${PLAN.serviceSubnet}`,
    '--run-router=false',
    '--run-service-proxy=false',
    '--disable-source-dest-check=false',
  )
}

/** Does what a scheduler and a kubelet would. */
async function registerPod(
  { apply, kubectl }: ControlPlane,
  metadata: { readonly name: string; readonly namespace: string; readonly labels: object },
  address: string,
): Promise<void> {
  const { name, namespace } = metadata
  await kubectl('wait', '--for=create', 'serviceaccount/default', '-n', namespace, '--timeout=4m')

  const containers = [{ name: 'app', image: 'app' }]
  const spec = { nodeName: NAME, containers, tolerations: [{ operator: 'Exists' }] }
  await apply({ apiVersion: 'v1', kind: 'Pod', metadata, spec })

  const status = { phase: 'Running', hostIP: NODE, podIP: address, podIPs: [{ ip: address }] }
  const patch = JSON.stringify({ status })
  await kubectl('patch', 'pod', name, '-n', namespace, '--subresource=status', '--patch', patch)
}
