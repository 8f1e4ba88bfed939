/** Benchmarks the Kubernetes layer: scheduling, claims, and recovery after `kill -9`. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { DRIVER, NODE_SEGMENT, servePlugin } from '@keelson/shared/csi'
import {
  ControllerService,
  ControllerServiceCapability_RPC_Type as Rpc,
} from '@keelson/shared/csi-api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import { systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import type { Ask } from '../kubernetes/api.ts'
import { startContainer } from '../kubernetes/containers.ts'
import { type ControlPlane, startControlPlane } from '../kubernetes/control-plane.ts'
import { claimOf, podOf } from '../kubernetes/objects.ts'
import { kubernetesProgram } from '../kubernetes/programs.ts'
import { until } from '../programs/index.ts'
import { type BenchCluster, startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { inParallel, isServing, type Layer, question, startLayer } from './kubernetes-layer.ts'
import { median, rate } from './measure.ts'

const HOSTS = Number(process.env.BENCH_HOSTS ?? 1_000)
const VOLUMES = Math.min(5_000, Number(process.env.BENCH_VOLUMES ?? 5_000))
/** Pods and claims of one turn. */
const TURN = 200
const TURNS = 3
const LESS = { better: 'lower' } as const

interface Bench {
  readonly ask: Ask
  readonly cluster: BenchCluster
  readonly kubernetes: ControlPlane
  readonly note: Note
}

/** A coordinator, an API server and the layer between them, all with as many hosts. */
export async function benchKubernetes(note: Note): Promise<void> {
  const port = await freePort()
  await using cluster = await startCluster(HOSTS)
  await using kubernetes = await startControlPlane({
    kwok: true,
    schedulerExtender: `http://127.0.0.1:${port}`,
  })
  const bench: Bench = { ask: kubernetes.ask, cluster, kubernetes, note }
  const layer = await startLayer(cluster, kubernetes, port)
  try {
    await scheduling(bench, port)
    await claims(bench)
    await restart(bench, layer, port)
  } finally {
    await layer.current.stop()
  }
}

const claim = (name: string) => ({ name, mib: 16, storageClass: 'replicated' })

/** Pods a second with the layer's advice, beside the same scheduler without it. */
async function scheduling({ ask, kubernetes, note }: Bench, port: number): Promise<void> {
  const nodes = Array.from({ length: HOSTS }, (_, index) => `node-${index}`)
  const annotations = { 'kwok.x-k8s.io/node': 'fake' }
  await inParallel(nodes, (name) =>
    ask('POST', '/api/v1/nodes', {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, annotations },
    }),
  )

  const file = join(kubernetes.directory, 'scheduler.yaml')
  const withAdvice = JSON.parse(await readFile(file, 'utf8'))
  const seconds: [number[], number[]] = [[], []]
  for (let turn = 0; turn < 2 * TURNS; turn++) {
    const isAdvised = turn % 2
    const begin = await kubernetes.kill('kube-scheduler')
    await writeFile(file, JSON.stringify({ ...withAdvice, ...(!isAdvised && { extenders: [] }) }))

    const names = Array.from({ length: TURN }, (_, index) => `pod-${turn}-${index}`)
    await inParallel(names, (name) =>
      ask('POST', '/api/v1/namespaces/default/pods', podOf(name, [])),
    )
    begin()
    seconds[isAdvised]!.push(await timeBetween(() => countScheduled(ask, `pod-${turn}-`)))
  }

  const [peer, value] = seconds.map((all) => TURN / median(all))
  const name = `pods scheduled on ${HOSTS} nodes`
  note({ name, value: value!, peer: peer!, unit: '/s', better: 'higher', goal: 1 })

  const { p99Ms } = await rate(1, 3_000, () => question(port, nodes))
  note({ name: `advice on ${HOSTS} nodes, p99`, value: p99Ms, unit: 'ms', goal: 10, ...LESS })
}

/** Seconds from the first of a turn to the last. */
async function timeBetween(count: () => Promise<number>): Promise<number> {
  await until('the first', async () => (await count()) > 0 || undefined, 120_000)
  const began = performance.now()
  await until('the last', async () => (await count()) >= TURN || undefined, 300_000)
  return (performance.now() - began) / 1_000
}

async function countScheduled(ask: Ask, prefix: string): Promise<number> {
  const { body } = await ask('GET', '/api/v1/namespaces/default/pods?resourceVersion=0')
  return body.items.filter(
    // biome-ignore lint/suspicious/noExplicitAny: whatever the API server says.
    ({ metadata, spec }: any) => metadata.name.startsWith(prefix) && spec.nodeName,
  ).length
}

/** Claims bound with volumes of Keelson, beside a driver that does nothing. */
async function claims({ ask, kubernetes, note }: Bench): Promise<void> {
  // Nothing is provisioned for a cluster whose nodes have no driver.
  const name = 'with-driver'
  const drivers = [{ name: DRIVER, nodeID: name, topologyKeys: [NODE_SEGMENT] }]
  await kubernetes.apply(
    { apiVersion: 'v1', kind: 'Node', metadata: { name, labels: { [NODE_SEGMENT]: name } } },
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSINode',
      metadata: { name },
      spec: { drivers },
    },
  )

  const path = (name: string) => join(kubernetes.directory, name)
  const log = createLogger({ process: 'kubernetes', level: 'error' })
  const idle = await servePlugin({
    log,
    path: path('idle.sock'),
    rng: systemRng,
    version: '0',
    service: ControllerService,
    handlers: IDLE,
  })

  const seconds: [number[], number[]] = [[], []]
  for (let turn = 0; turn < 2 * TURNS; turn++) {
    const isReal = turn % 2
    const provisioner = startContainer({
      program: await kubernetesProgram('csi-provisioner'),
      args: [
        `--csi-address=${path(isReal ? 'csi.sock' : 'idle.sock')}`,
        `--kubeconfig=${kubernetes.kubeconfig}`,
        '--extra-create-metadata',
      ],
      environment: {},
      log: path('provisioner.log'),
    })

    const names = Array.from({ length: TURN }, (_, index) => `claim-${turn}-${index}`)
    const began = performance.now()
    await inParallel(names, (name) =>
      ask('POST', '/api/v1/namespaces/default/persistentvolumeclaims', claimOf(claim(name))),
    )
    await until(
      'the claims to be bound',
      async () => (await countBound(ask, `claim-${turn}-`)) >= TURN || undefined,
      120_000,
    )
    seconds[isReal]!.push((performance.now() - began) / 1_000)
    await provisioner.stop()
  }

  await idle.close(0)

  const [peer, value] = seconds.map(median)
  const what = `${TURN} claims until all are bound`
  note({ name: what, value: value!, peer: peer!, unit: 's', goal: 2, ...LESS })
}

/** A driver that says yes. */
const IDLE = {
  createVolume: async ({ capacityRange, name }) => ({
    volume: {
      volumeId: name,
      capacityBytes: capacityRange?.requiredBytes ?? 0n,
      accessibleTopology: [],
      contentSource: undefined,
      volumeContext: {},
    },
  }),
  controllerGetCapabilities: async () => ({
    capabilities: [{ type: { $case: 'rpc', value: { type: Rpc.CREATE_DELETE_VOLUME } } }],
  }),
} as Partial<ServiceHandlers<typeof ControllerService>> as ServiceHandlers<typeof ControllerService>

async function countBound(ask: Ask, prefix: string): Promise<number> {
  const all = '/api/v1/namespaces/default/persistentvolumeclaims?resourceVersion=0'
  const { body } = await ask('GET', all)
  return body.items.filter(
    // biome-ignore lint/suspicious/noExplicitAny: whatever the API server says.
    ({ metadata, status }: any) => metadata.name.startsWith(prefix) && status.phase === 'Bound',
  ).length
}

/** The layer with many volumes, killed and started again. */
async function restart({ cluster, note }: Bench, layer: Layer, port: number): Promise<void> {
  await cluster.fill(VOLUMES)
  await layer.current.stop('SIGKILL')

  const began = performance.now()
  layer.current = layer.run()
  await until('the layer to serve again', () => isServing(port))

  const value = performance.now() - began
  const name = `layer with ${VOLUMES} volumes`
  note({ name: `${name}, kill -9 to serving`, value, unit: 'ms', goal: 20_000, ...LESS })

  // Until its objects are compared, too.
  await new Promise((resolve) => setTimeout(resolve, 20_000))

  const memoryMib = (await layer.current.residentBytes()) / 2 ** 20
  note({ name: `${name}, memory`, value: memoryMib, unit: 'MiB', goal: 300, ...LESS })
}
