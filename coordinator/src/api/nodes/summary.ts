/** Summarizes nodes by failure domain, for cluster overviews. */
import type { NodeServiceService } from '@keelson/shared/api'
import { domainSummaryCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  type BmcSensor,
  byName,
  type DomainSummary,
  type HardwareReadings,
  type Node,
  type NodeSummary,
  type NodeUse,
  parseSelector,
  RACK_LABEL,
} from '@keelson/shared/model'
import { diskHealthOf, disksOf } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { type NodeFindingReason, worstFindingByNode } from '../../telemetry/findings/index.ts'
import { requireReadAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

/** Labels that identify a rack; the first that any node has is used. */
const RACKS = [RACK_LABEL, 'rack']

/** The handler of NodeService that sums nodes up. */
export function summaryHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof NodeServiceService>, 'summarizeNodes'> {
  return {
    async summarizeNodes({ domains, failureDomain, labelSelector, withNodes }, context) {
      requireReadAccess(context)
      const { dispatcher, pipeline } = current(context)
      const { state } = pipeline
      const isSelected = parseSelector(labelSelector)
      const nodes = [...state.nodes.values()].filter(({ meta }) => isSelected(meta.labels))
      const label =
        failureDomain || RACKS.find((one) => nodes.some((node) => one in node.meta.labels))

      const byDomain = Map.groupBy(nodes, ({ meta }) => (label && meta.labels[label]) || '')
      const names = [...byDomain.keys()].filter(
        (name) => domains.length === 0 || domains.includes(name),
      )

      const findings = worstFindingByNode(state)
      const summaries = names.sort(namelessLast).map((domain) => {
        const inside = byDomain.get(domain)!.map((node) => {
          const presence = dispatcher.presence(node.meta.name)
          const metrics = presence?.connected ? presence.readings : undefined
          return summaryOf(state, node, metrics, findings.get(node.meta.name))
        })

        return domainSummaryCodec.write(together(domain, inside, withNodes))
      })

      await pipeline.settled()
      return { domains: summaries }
    },
  }
}

function namelessLast(a: string, b: string): number {
  if (a === '' || b === '') return a === '' ? 1 : -1
  return a < b ? -1 : 1
}

/** A node's summary with the absolute amounts behind its ratios, which are summed per domain. */
interface Summed extends NodeSummary {
  readonly amounts: Amounts
}

interface Amounts {
  readonly cpuMillis: number
  readonly cpuTakenMillis: number
  readonly memoryBytes: number
  readonly memoryTakenBytes: number
  readonly poolBytes: number
  readonly writtenBytes: number
  readonly promisableBytes: number
  readonly promisedBytes: number
}

function together(domain: string, nodes: readonly Summed[], withNodes: boolean): DomainSummary {
  const watts = nodes.flatMap(({ powerWatts }) => powerWatts ?? [])
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
  const keys = Object.keys(nodes[0]?.amounts ?? {}) as (keyof Amounts)[]
  const total = Object.fromEntries(
    keys.map((key) => [key, sum(nodes.map(({ amounts }) => amounts[key]))]),
  )

  return {
    domain,
    nodeCount: nodes.length,
    offlineCount: nodes.filter(({ phase }) => phase !== 'Online').length,
    troubledCount: nodes.filter(({ trouble }) => trouble !== '').length,
    use: useOf(total as unknown as Amounts),
    ...(watts.length > 0 && { powerWatts: sum(watts) }),
    nodes: withNodes ? nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1)) : [],
  }
}

function useOf(amounts: Amounts): NodeUse {
  const { memoryBytes, poolBytes, promisableBytes } = amounts
  const part = (taken: number, all: number) => (all > 0 ? taken / all : 0)
  return {
    memory: part(amounts.memoryTakenBytes, memoryBytes),
    cpu: part(amounts.cpuTakenMillis, amounts.cpuMillis),
    poolWritten: part(amounts.writtenBytes, poolBytes),
    poolPromised: part(amounts.promisedBytes, promisableBytes),
    memoryBytes,
    poolBytes,
    promisableBytes,
  }
}

function summaryOf(
  state: StateView,
  node: Node,
  metrics: HardwareReadings | undefined,
  finding: NodeFindingReason | undefined,
): Summed {
  const { name } = node.meta
  const amounts = amountsOf(state, node)
  const wear = metrics?.disks.flatMap(({ wearUsedPercent }) => wearUsedPercent ?? []) ?? []
  const sensors = metrics?.bmc?.sensors ?? []
  const inlet = sensors.find(isInlet)?.value
  const power = sensors.find(isPower)?.value
  return {
    name,
    phase: node.status.phase,
    schedulable: node.spec.schedulable,
    ...(node.status.maintenanceUntil !== undefined && { inMaintenance: true }),
    trouble: finding?.reason ?? '',
    message: finding?.message ?? '',
    amounts,
    use: useOf(amounts),
    machineCount: state.nodeIndex.vmsOn(name).size,
    replicaCount: state.nodeIndex.volumesOn(name).size,
    ...(wear.length > 0 && { wearPercent: Math.max(...wear) }),
    ...(inlet !== undefined && { inletCelsius: inlet }),
    ...(power !== undefined && { powerWatts: power }),
    bays: baysOf(state, name),
  }
}

/** Makers call it "Inlet Temp" or "Ambient", or say only where the sensor is. */
function isInlet({ name, part, unit }: BmcSensor): boolean {
  return unit === 'degrees C' && /inlet|ambient/i.test(`${name} ${part}`)
}

function isPower({ name, part = '', unit }: BmcSensor): boolean {
  return unit === 'Watts' && !/supply/.test(part) && /system|pwr consumption|total/i.test(name)
}

function amountsOf(state: StateView, { meta, status }: Node): Amounts {
  const { name } = meta
  const there = status.allocatable ?? status.capacity
  let { cpuMillis: cpuTakenMillis = 0, memoryBytes: memoryTakenBytes = 0 } = status.podUse ?? {}
  for (const id of state.nodeIndex.vmsOn(name)) {
    const vm = state.virtualMachines.get(id)
    const { node, reserved, targetNode, targetReserved } = vm?.status ?? {}
    for (const one of [node === name && reserved, targetNode === name && targetReserved]) {
      if (!one) continue

      cpuTakenMillis += one.cpuMillis
      memoryTakenBytes += one.memoryBytes + one.hugepageBytes
    }
  }

  const pools = [...state.nodeIndex.poolsOn(name)].flatMap(
    (id) => state.nodeIndex.candidate(id) ?? [],
  )

  const sum = (value: (pool: (typeof pools)[number]) => number) =>
    pools.reduce((total, pool) => total + value(pool), 0)

  return {
    cpuMillis: there?.cpuMillis ?? 0,
    cpuTakenMillis,
    memoryBytes: there?.memoryBytes ?? 0,
    memoryTakenBytes,
    poolBytes: sum(({ totalBytes }) => totalBytes),
    writtenBytes: sum(({ freeBytes, totalBytes }) => totalBytes - freeBytes),
    promisableBytes: sum(({ overcommitPercent, thin, totalBytes }) =>
      thin ? (totalBytes * overcommitPercent) / 100 : totalBytes,
    ),
    promisedBytes: sum(({ promisedBytes }) => promisedBytes),
  }
}

/** By the two sections that bays are made of, which are rarely others. */
const BAYS = new WeakMap<object, readonly [health: unknown, bays: NodeSummary['bays']]>()

function baysOf(state: StateView, node: string): NodeSummary['bays'] {
  const [disks, health] = ['disks', 'health'].map((one) => state.inventory.get(`${node}/${one}`))
  const [of, known] = (disks && BAYS.get(disks)) ?? []
  if (known && of === health) return known

  const bays = readBays(state, node)
  if (disks) BAYS.set(disks, [health, bays])
  return bays
}

function readBays(state: StateView, node: string): NodeSummary['bays'] {
  const health = diskHealthOf(state, node)
  const bays = (disksOf(state, node) ?? []).map(({ bay, uid }) => ({
    slot: bay?.slot ?? '',
    failing: /^FAIL/.test(health.get(uid)?.verdict ?? ''),
  }))

  return bays.sort((a, b) => byName(a.slot, b.slot))
}
