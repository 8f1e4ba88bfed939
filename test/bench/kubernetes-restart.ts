/** Benchmarks how fast the Kubernetes layer reconciles all tenants and VMs after `kill -9`. */
import { freePort } from '@keelson/shared/testing'
import type { Ask } from '../kubernetes/api.ts'
import { startControlPlane } from '../kubernetes/control-plane.ts'
import { until } from '../programs/index.ts'
import { startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { inParallel, startLayer } from './kubernetes-layer.ts'

const HOSTS = Math.min(100, Number(process.env.BENCH_HOSTS ?? 100))
/** Half of them are tenants, and each tenant has a machine. */
const OBJECTS = Number(process.env.BENCH_OBJECTS ?? 5_000)
const GROUP = '/apis/apps.cozystack.io/v1alpha1'
const ROOT = 'tenant-root'
const LESS = { better: 'lower' } as const

interface App {
  readonly kind: string
  readonly plural: string
  readonly namespace: string
  readonly name: string
  readonly spec: object
}

/** Creates the objects, lets the layer reconcile them, and restarts the layer. */
export async function benchRestart(note: Note): Promise<void> {
  const port = await freePort()
  await using cluster = await startCluster(HOSTS)
  await using kubernetes = await startControlPlane()
  const { ask } = kubernetes
  const layer = await startLayer(cluster, kubernetes, port)
  try {
    // The layer looks at objects in the order of their names: the last one ends a round.
    const names = Array.from({ length: OBJECTS / 2 }, (_, at) => `t${String(at).padStart(5, '0')}`)
    const last = names.at(-1)!
    await until('the kinds', async () => (await isThere(ask, `${GROUP}/tenants`)) || undefined)
    await until('the root', async () => (await isThere(ask, pathOf(tenantOf('root')))) || undefined)
    await inParallel(names, (name) => make(ask, tenantOf(name)))
    await inParallel(names, async (name) => {
      const namespace = `/api/v1/namespaces/tenant-${name}`
      await until(namespace, async () => (await isThere(ask, namespace)) || undefined, 3_600_000)
      await make(ask, machineOf(name))
    })

    for (const one of [tenantOf(last), machineOf(last)]) {
      await until(`${one.kind} ${last}`, () => isSeen(ask, one), 600_000)
    }

    await layer.current.stop('SIGKILL')

    const changes = [
      { ...tenantOf(last), spec: { resourceQuotas: { pods: 50 } } },
      { ...machineOf(last), spec: { runStrategy: 'Halted' } },
    ]

    for (const { spec, ...one } of changes) await ask('PATCH', pathOf(one), { spec })
    const began = performance.now()
    layer.current = layer.run()
    await Promise.all(changes.map((one) => until(one.kind, () => isSeen(ask, one), 600_000)))

    const seconds = (performance.now() - began) / 1_000
    const name = `layer with ${OBJECTS} tenants and machines`
    note({ name: `${name}, kill -9 to all seen`, value: seconds, unit: 's', goal: 30, ...LESS })

    const cpuSeconds = await layer.current.cpuSeconds()
    note({ name: `${name}, its processor time for that`, value: cpuSeconds, unit: 's', ...LESS })

    const memoryMib = (await layer.current.residentBytes()) / 2 ** 20
    note({ name: `${name}, memory`, value: memoryMib, unit: 'MiB', goal: 300, ...LESS })
  } finally {
    await layer.current.stop()
  }
}

function tenantOf(name: string): App {
  const spec = { resourceQuotas: { cpu: 8, memory: '16Gi', storage: '100Gi' } }
  return { kind: 'Tenant', plural: 'tenants', namespace: ROOT, name, spec }
}

function machineOf(tenant: string): App {
  const spec = { instanceType: 'u1.nano' }
  const place = { plural: 'vminstances', namespace: `tenant-${tenant}` }
  return { kind: 'VMInstance', ...place, name: 'web', spec }
}

function pathOf({ name, namespace, plural }: Omit<App, 'spec'>): string {
  return `${GROUP}/namespaces/${namespace}/${plural}/${name}`
}

async function isThere(ask: Ask, path: string): Promise<boolean> {
  return (await ask('GET', path)).status === 200
}

/** A tenant's namespace may be there before all that lets machines be made in it. */
async function make(ask: Ask, { kind, name, namespace, plural, spec }: App): Promise<void> {
  const object = { apiVersion: GROUP.slice(6), kind, metadata: { name, namespace }, spec }
  await until(`${kind} ${namespace}/${name}`, async () => {
    const { status } = await ask('POST', `${GROUP}/namespaces/${namespace}/${plural}`, object)
    return status === 201 || undefined
  })
}

/** Whether the layer has acted upon the newest version of an object. */
async function isSeen(ask: Ask, app: Omit<App, 'spec'>): Promise<true | undefined> {
  const { metadata, status } = (await ask('GET', pathOf(app))).body
  const { observedGeneration } = status ?? {}
  return (observedGeneration && observedGeneration === metadata.generation) || undefined
}
