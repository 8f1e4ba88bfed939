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

/**
 * Yields each VM and router that belongs to a tenant, with a map from its port IDs to the usage
 * totals that the port's traffic adds to. Every VM port adds to the total traffic. VM ports on an
 * external network and router gateways add to the external traffic.
 */
function* sourcesOf(state: StateView): Generator<Source> {
  for (const { meta, status } of state.virtualMachines.values()) {
    if (meta.tenant === undefined) continue

    const ports = status.interfaces.map(({ name, outside: isExternal }) => [
      `${meta.uid}-${name}`,
      isExternal ? [TOTAL, EXTERNAL] : [TOTAL],
    ])

    yield { meta, ports: Object.fromEntries(ports) }
  }

  for (const { meta } of state.table('router').values()) {
    if (meta.tenant !== undefined) yield { meta, ports: { [`${meta.uid}/gateway`]: [EXTERNAL] } }
  }
}

/**
 * Collects the port counters that nodes report, and returns a sample for each VM or router whose
 * new traffic is due to be recorded. Also returns an empty sample for each deleted VM or router,
 * which causes its stored counters to be removed.
 */
export function dueTrafficSamples(
  state: StateView,
  portsOn: (node: string) => readonly PortReading[],
  now: number,
): TrafficSample[] {
  const reported = state.nodes.sortedIds().flatMap((node) =>
    portsOn(node)
      // Open vSwitch reports zeros while it attaches a port. Skip them, or they would look like a
      // counter reset.
      .filter(({ receivedBytes, sentBytes }) => receivedBytes + sentBytes > 0)
      .map(({ id, receivedBytes, sentBytes }): Counter => ({ id, node, receivedBytes, sentBytes })),
  )

  const byPort = Map.groupBy(reported, ({ id }) => id)
  const table = state.table('trafficCounters')

  // Start with all UIDs that have stored counters, and strike out those that still exist.
  const deletedUids = new Set(table.sortedIds())
  const samples: TrafficSample[] = []
  for (const source of sourcesOf(state)) {
    const { uid } = source.meta
    deletedUids.delete(uid)
    const counters = Object.keys(source.ports).flatMap((id) => byPort.get(id) ?? [])
    if (isDue(table.get(uid), counters, now)) samples.push({ uid, source, counters })
  }

  return [...samples, ...[...deletedUids].map((uid) => ({ uid, counters: [] }))]
}

/**
 * Whether the traffic since the stored counters should be recorded now. At least `BUSY_BYTES` are
 * recorded at once. Smaller amounts wait for `IDLE_PERIOD_MS`, so that idle VMs cause few writes.
 */
function isDue(
  stored: TrafficCounters | undefined,
  counters: readonly Counter[],
  now: number,
): boolean {
  const newBytes = counters
    .map((counter) => growthOf(stored, counter))
    .reduce((sum, { receivedBytes, sentBytes }) => sum + receivedBytes + sentBytes, 0)

  const hasWaited = !stored || Math.abs(now - stored.countedAt) >= IDLE_PERIOD_MS
  const minimumBytes = hasWaited ? 1 : BUSY_BYTES
  return newBytes >= minimumBytes
}

const isSameCounter = (a: Counter, b: Counter): boolean => a.id === b.id && a.node === b.node

/**
 * The bytes that a port has sent and received since its counter was last stored. If the counter has
 * decreased, it was reset, for example by a restart of the VM, and its whole value is new traffic.
 */
function growthOf(stored: TrafficCounters | undefined, counter: Counter): Bytes {
  const before = stored?.counters.find((previous) => isSameCounter(previous, counter)) ?? ZERO
  const sentBytes = counter.sentBytes - before.sentBytes
  const receivedBytes = counter.receivedBytes - before.receivedBytes
  return sentBytes < 0 || receivedBytes < 0 ? counter : { sentBytes, receivedBytes }
}

/**
 * Adds the growth of each sample's port counters to its tenant's usage, and stores the counters as
 * the new baseline. Repeating a sample therefore adds nothing.
 */
export function decideRecordTraffic(
  state: StateView,
  { samples, stamp }: CommandOf<'RecordTraffic'>,
): Decision {
  const draft = createDraft(state, stamp)
  const byTenant = new Map<string, Map<string, number>>()
  for (const { counters, source, uid } of samples) {
    const stored = state.table('trafficCounters').get(uid)

    // A sample without a source means that its VM or router has been deleted.
    if (!source) {
      if (stored) draft.remove('trafficCounters', uid)
      continue
    }

    const { createdAt, tenant = '' } = source.meta

    draft.put('trafficCounters', uid, {
      countedAt: stamp.now,
      counters: nextBaseline(stored?.counters ?? [], counters, source),
    })

    // The first counters of an older VM or router only set the baseline, because they may include
    // traffic from before the upgrade that introduced metering.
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

/**
 * The port counters to store for a VM or router. A port that still exists but was not reported
 * keeps its stored counter; otherwise its traffic would be billed again at its next report.
 */
function nextBaseline(
  stored: readonly Counter[],
  reported: readonly Counter[],
  { ports: existingPorts }: Source,
): readonly Counter[] {
  const isReported = (counter: Counter) => reported.some((other) => isSameCounter(counter, other))
  const unreported = stored.filter((counter) => counter.id in existingPorts && !isReported(counter))
  return [...unreported, ...reported]
}

/**
 * Adds a port's new traffic to a tenant's usage `sums`. Each entry of `keys` names two totals to
 * add to, such as "externalSentBytes" and "externalReceivedBytes".
 */
function addGrowth(sums: Map<string, number>, keys: readonly UsageKeys[], growth: Bytes): void {
  const bytesByTotal = new Map<string, number>()
  for (const { receivedBytes: receivedKey, sentBytes: sentKey } of keys) {
    bytesByTotal.set(sentKey, growth.sentBytes)
    bytesByTotal.set(receivedKey, growth.receivedBytes)
  }

  // A sign of 1 adds to `sums` in place, whereas -1 would subtract.
  const sign = 1
  addAmounts(sums, bytesByTotal, sign)
}
