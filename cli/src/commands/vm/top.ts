/** `keelson vm metrics list`: show current resource usage of VMs, busiest first. */
import type { VirtualMachine } from '@keelson/shared/api'
import { sleep } from '@keelson/shared/runtime'
import { listAll } from '../../noun/index.ts'
import { type Column, renderTable, size, type View } from '../../output/index.ts'
import {
  choice,
  defineVerb,
  listingFlags,
  liveOutput,
  type Session,
  streamEnd,
  text,
  toggle,
} from '../../verb/index.ts'
import { type CurrentVmUsage, fetchVmUsage } from './usage.ts'

/** The interval at which nodes sample VM usage. */
const PERIOD_MS = 15_000
/** To the upper left, and nothing below. */
const CLEAR = '\x1b[H\x1b[2J'

/** A VM with its resource usage. */
interface Row {
  readonly name: string
  readonly node: string
  readonly vcpus: number
  readonly memoryBytes: number
  /** Absent if not reported. */
  readonly use?: CurrentVmUsage
}

const ORDERS = {
  cpu: ({ cpus = -1 }) => cpus,
  memory: ({ memoryBytes = -1 }) => memoryBytes,
  disk: ({ diskReadBytesPerSecond: read = -1, diskWrittenBytesPerSecond: written = 0 }) =>
    read + written,
  network: ({ receivedBytesPerSecond: received = -1, sentBytesPerSecond: sent = 0 }) =>
    received + sent,
} as const satisfies Readonly<Record<string, (use: CurrentVmUsage) => number>>

type Order = keyof typeof ORDERS

/** `vm metrics list`. */
export const top = defineVerb({
  name: 'list',
  summary: 'show current resource usage of VMs, busiest first',
  description:
    'CPU is the number of busy vCPUs. Memory is the usage that the guest reports, excluding ' +
    'caches. Metrics are available for libvirt VMs 30 seconds after they start. Simulated ' +
    'nodes report synthetic values.',
  flags: {
    by: choice(Object.keys(ORDERS) as Order[], 'metric to sort by (default: cpu)'),
    node: text('name', 'filter by node', { complete: 'node' }),
    tenant: text('name', 'filter by tenant'),
    selector: listingFlags.selector,
    limit: listingFlags.limit,
    watch: toggle('refresh every 15 seconds', { short: 'w' }),
  },
  examples: [
    'vm metrics list',
    'vm metrics list --by disk --limit 10',
    'vm metrics list --watch',
    'vm metrics list -o json',
  ],
  async run({ flags: { by = 'cpu', limit, node, selector, tenant, watch }, session }) {
    const look = async () => {
      const filter = { labelSelector: selector, node, tenant }
      const { items } = await listAll<VirtualMachine>(session, 'VirtualMachine', filter)
      return busiest(await rowsOf(session, items), by).slice(0, limit)
    }

    if (!watch) {
      const rows = await look()
      await session.print(viewOf(rows))
      if (rows.length === 0 && session.format === 'table') session.progress.note('no VMs')
      return
    }

    await watchBusiest(session, look)
  },
})

/** Updates until interrupted: in place for users, or one document per update for programs. */
async function watchBusiest(session: Session, look: () => Promise<readonly Row[]>): Promise<void> {
  const { clock, signal, stdout } = session.terminal
  const isForPeople = session.format === 'table' || session.format === 'wide'
  const documents = liveOutput(session, columns)
  const end = AbortSignal.any([signal, streamEnd(session)])
  while (!end.aborted) {
    const view = viewOf(await look())
    if (isForPeople && stdout.isTTY) stdout.write(CLEAR)
    if (isForPeople) await session.print(view)
    else await documents.write([], view.json, view.names)

    await sleep(clock, PERIOD_MS, end).catch((error) => {
      if (!end.aborted) throw error
    })
  }
}

async function rowsOf(session: Session, vms: readonly VirtualMachine[]): Promise<Row[]> {
  const used = await fetchVmUsage(await session.client(), vms)
  return vms.map(({ meta, spec, status }) => {
    const use = used.get(meta?.name ?? '')
    return {
      name: meta?.name ?? '',
      node: status?.node ?? '',
      vcpus: spec?.compute?.vcpus ?? 0,
      memoryBytes: Number(spec?.compute?.memoryBytes ?? 0),
      ...(use && { use }),
    }
  })
}

function busiest(rows: readonly Row[], by: Order): readonly Row[] {
  const amount = ({ use = {} }: Row) => ORDERS[by](use)
  return rows.toSorted((a, b) => amount(b) - amount(a) || (a.name < b.name ? -1 : 1))
}

const rate = (bytes: number | undefined) =>
  bytes === undefined ? '' : `${size(Math.round(bytes))}/s`

const columns: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'CPU', cell: ({ use }) => use?.cpus?.toFixed(2) ?? '', right: true },
  { title: 'OF', cell: ({ vcpus }) => String(vcpus), right: true },
  { title: 'MEMORY', cell: ({ use }) => size(use?.memoryBytes), right: true },
  { title: 'OF', cell: ({ memoryBytes }) => size(memoryBytes), right: true },
  { title: 'READ', cell: ({ use }) => rate(use?.diskReadBytesPerSecond), right: true },
  { title: 'WRITTEN', cell: ({ use }) => rate(use?.diskWrittenBytesPerSecond), right: true },
  { title: 'RECEIVED', cell: ({ use }) => rate(use?.receivedBytesPerSecond), right: true },
  { title: 'SENT', cell: ({ use }) => rate(use?.sentBytesPerSecond), right: true },
]

const viewOf = (machines: readonly Row[]): View => ({
  json: { machines },
  names: machines.map(({ name }) => `vm/${name}`),
  human: (style) => renderTable(columns, machines, style),
})
