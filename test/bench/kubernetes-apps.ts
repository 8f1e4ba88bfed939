/** Benchmarks the Kubernetes layer on many apps: bulk creation, and recovery after `kill -9`. */
import { freePort } from '@keelson/shared/testing'
import type { Ask } from '../kubernetes/api.ts'
import { startControlPlane } from '../kubernetes/control-plane.ts'
import { installCrds, lacksCrds } from '../kubernetes/published-kinds.ts'
import { until } from '../programs/index.ts'
import { startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { inParallel, startLayer } from './kubernetes-layer.ts'

const APPS = Number(process.env.BENCH_APPS ?? 1_000)
const AT_ONCE = Math.min(300, APPS)
const SPACE = 'tenant-bench'
const PATH = `/apis/apps.cozystack.io/v1alpha1/namespaces/${SPACE}/postgreses`
const LONGEST_MS = 3_600_000
const LESS = { better: 'lower' } as const

interface Order {
  readonly metadata: { readonly generation: number }
  readonly status?: { readonly observedGeneration?: number; readonly objects?: readonly object[] }
}

/** Creates database apps, lets the layer create their objects, and restarts the layer. */
export async function benchOrders(note: Note): Promise<void> {
  if (lacksCrds('the app benchmark', 'postgresql.cnpg.io')) return

  const port = await freePort()
  await using cluster = await startCluster(1)
  await using kubernetes = await startControlPlane()
  const { ask, kubectl } = kubernetes
  await installCrds(kubernetes, 'postgresql.cnpg.io')
  await kubectl('create', 'namespace', SPACE)

  const layer = await startLayer(cluster, kubernetes, port)
  try {
    await until('the kind', async () => (await ask('GET', PATH)).status === 200 || undefined)

    // The layer looks at them in the order of their names: the last one ends a round.
    const names = Array.from({ length: APPS }, (_, at) => `a${String(at).padStart(5, '0')}`)
    const ordered = performance.now()
    await inParallel(names.slice(0, AT_ONCE), (name) => order(ask, name))
    await until('the first', () => areMade(ask, AT_ONCE), LONGEST_MS)

    const settled = (performance.now() - ordered) / 1_000
    note({
      name: `${AT_ONCE} apps ordered at once, to all made`,
      value: settled,
      unit: 's',
      ...LESS,
    })
    await inParallel(names.slice(AT_ONCE), (name) => order(ask, name))
    await until('all', () => areMade(ask, APPS), LONGEST_MS)

    await layer.current.stop('SIGKILL')

    const last = `${PATH}/${names.at(-1)}`
    await ask('PATCH', last, { spec: { replicas: 3 } })

    const began = performance.now()
    layer.current = layer.run()
    await until('the last', async () => isSeen((await ask('GET', last)).body) || undefined, 600_000)

    const seconds = (performance.now() - began) / 1_000
    const name = `layer with ${APPS} apps`
    note({ name: `${name}, kill -9 to all seen`, value: seconds, unit: 's', goal: 20, ...LESS })

    const cpuSeconds = await layer.current.cpuSeconds()
    note({ name: `${name}, its processor time for that`, value: cpuSeconds, unit: 's', ...LESS })
  } finally {
    await layer.current.stop()
  }
}

async function order(ask: Ask, name: string): Promise<void> {
  const spec = {
    replicas: 2,
    users: { ann: {} },
    databases: { shop: { roles: { admin: ['ann'] } } },
  }

  const object = { apiVersion: 'apps.cozystack.io/v1alpha1', kind: 'Postgres', metadata: { name } }
  const { body, status } = await ask('POST', PATH, { ...object, spec })
  if (status !== 201) throw new Error(`${name} is refused: ${JSON.stringify(body)}`)
}

async function areMade(ask: Ask, count: number): Promise<true | undefined> {
  const { items } = (await ask('GET', PATH)).body as { readonly items: readonly Order[] }
  return items.filter(isSeen).length === count || undefined
}

/** Whether the layer has acted upon the newest version of an order. */
function isSeen({ metadata, status }: Order): boolean {
  return status?.observedGeneration === metadata.generation && (status.objects?.length ?? 0) > 0
}
