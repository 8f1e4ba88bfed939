/**
 * Adds the growth of port counters to tenants' usage. The counters are stored in the same
 * transaction as the usage, so a new leader neither repeats nor skips any traffic.
 */
import type { ObjectMeta, PortReading } from '@keelson/shared/model'
import { addAmounts, createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { addToUsage } from './usage.ts'

type Bytes = Pick<PortReading, 'receivedBytes' | 'sentBytes'>

/** The counter of a port on one node. After a migration, the port has a new counter. */
interface Counter extends Bytes {
  readonly id: string
  readonly node: string
}

/** The port counters of a VM or router, as last added to its tenant's usage. */
export interface TrafficCounters {
  readonly countedAt: number
  readonly counters: readonly Counter[]
}

/** New counters of a VM or router. `source` is absent if the VM or router has been deleted. */
export interface TrafficSample {
  readonly uid: string
  readonly source?: Source
  readonly counters: readonly Counter[]
}

interface Source {
  readonly meta: ObjectMeta
  /** The usage keys that each port adds to, by port ID. */
  readonly ports: Readonly<Record<string, readonly UsageKeys[]>>
}

type UsageKeys = Readonly<Record<keyof Bytes, string>>

const TOTAL: UsageKeys = { sentBytes: 'sentBytes', receivedBytes: 'receivedBytes' }
const EXTERNAL: UsageKeys = {
  sentBytes: 'externalSentBytes',
  receivedBytes: 'externalReceivedBytes',
}

const ZERO: Bytes = { sentBytes: 0, receivedBytes: 0 }

/** Traffic below `BUSY_BYTES` is recorded only this often, so that idle VMs cause few writes. */
const IDLE_PERIOD_MS = 300_000
const BUSY_BYTES = 64 * 2 ** 20
/**
 * The first counters of a VM or router older than this are not billed, because they can include
 * traffic from before an upgrade.
 */
const NEW_SOURCE_MS = 3_600_000

function* sourcesOf(state: StateView): Generator<Source> {
  for (const { meta, status } of state.virtualMachines.values()) {
    if (meta.tenant === undefined) continue

    const ports = status.interfaces.map(({ name, outside }) => [
      `${meta.uid}-${name}`,
      outside ? [TOTAL, EXTERNAL] : [TOTAL],
    ])

    yield { meta, ports: Object.fromEntries(ports) }
  }

  for (const { meta } of state.table('router').values()) {
    if (meta.tenant !== undefined) yield { meta, ports: { [`${meta.uid}/gateway`]: [EXTERNAL] } }
  }
}

/** The samples that are worth a write now. */
export function dueTrafficSamples(
  state: StateView,
  portsOn: (node: string) => readonly PortReading[],
  now: number,
): TrafficSample[] {
  const reported = state.nodes.sortedIds().flatMap((node) =>
    portsOn(node)
      // Open vSwitch shows no statistics while it attaches a port, which is not a reset.
      .filter(({ receivedBytes, sentBytes }) => receivedBytes + sentBytes > 0)
      .map(({ id, receivedBytes, sentBytes }): Counter => ({ id, node, receivedBytes, sentBytes })),
  )

  const byPort = Map.groupBy(reported, ({ id }) => id)
  const table = state.table('trafficCounters')
  const deleted = new Set(table.sortedIds())
  const samples: TrafficSample[] = []
  for (const source of sourcesOf(state)) {
    const { uid } = source.meta
    deleted.delete(uid)
    const counters = Object.keys(source.ports).flatMap((id) => byPort.get(id) ?? [])
    if (isDue(table.get(uid), counters, now)) samples.push({ uid, source, counters })
  }

  return [...samples, ...[...deleted].map((uid) => ({ uid, counters: [] }))]
}

function isDue(
  stored: TrafficCounters | undefined,
  counters: readonly Counter[],
  now: number,
): boolean {
  const bytes = counters
    .map((counter) => growthOf(stored, counter))
    .reduce((sum, { receivedBytes, sentBytes }) => sum + receivedBytes + sentBytes, 0)

  const hasWaited = !stored || Math.abs(now - stored.countedAt) >= IDLE_PERIOD_MS
  return bytes >= (hasWaited ? 1 : BUSY_BYTES)
}

const isSameCounter = (a: Counter, b: Counter): boolean => a.id === b.id && a.node === b.node

/** The traffic since the stored counter. A lower value means a reset, as by a restart of the VM. */
function growthOf(stored: TrafficCounters | undefined, counter: Counter): Bytes {
  const before = stored?.counters.find((previous) => isSameCounter(previous, counter)) ?? ZERO
  const sentBytes = counter.sentBytes - before.sentBytes
  const receivedBytes = counter.receivedBytes - before.receivedBytes
  return sentBytes < 0 || receivedBytes < 0 ? counter : { sentBytes, receivedBytes }
}

/** Adds the samples' traffic to the tenants' usage. Repeating a sample adds nothing. */
export function decideRecordTraffic(
  state: StateView,
  { samples, stamp }: CommandOf<'RecordTraffic'>,
): Decision {
  const draft = createDraft(state, stamp)
  const byTenant = new Map<string, Map<string, number>>()
  for (const { counters, source, uid } of samples) {
    const stored = state.table('trafficCounters').get(uid)
    if (!source) {
      if (stored) draft.remove('trafficCounters', uid)
      continue
    }

    const { createdAt, tenant = '' } = source.meta
    const unreported = (stored?.counters ?? []).filter(
      (previous) =>
        previous.id in source.ports &&
        !counters.some((current) => isSameCounter(previous, current)),
    )

    draft.put('trafficCounters', uid, {
      countedAt: stamp.now,
      counters: [...unreported, ...counters],
    })

    if (!stored && stamp.now - createdAt > NEW_SOURCE_MS) continue

    const sums = byTenant.get(tenant) ?? new Map<string, number>()
    byTenant.set(tenant, sums)

    for (const counter of counters) {
      addGrowth(sums, source.ports[counter.id]!, growthOf(stored, counter))
    }
  }

  for (const [tenant, sums] of byTenant) addToUsage(draft, tenant, sums)
  return draft.decision({ name: '' })
}

function addGrowth(sums: Map<string, number>, keys: readonly UsageKeys[], growth: Bytes): void {
  const amounts = keys.flatMap(({ receivedBytes, sentBytes }): [string, number][] => [
    [sentBytes, growth.sentBytes],
    [receivedBytes, growth.receivedBytes],
  ])

  addAmounts(sums, new Map(amounts), 1)
}
