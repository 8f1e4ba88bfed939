/** Finds the nodes with sustained CPU load, and the migrations that would be worth making. */
import { formatDuration, type Move, subjectName, type VirtualMachine } from '@keelson/shared/model'
import { cpuCapacityOf } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { incompatibleMigrationTargets } from '../../vms/vm/migratability.ts'
import { SETTINGS } from '../setting/settings.ts'
import type { AutomaticMove } from './decisions.ts'
import { mayMoveAutomatically, nodesLeftThisWeek } from './limits.ts'

/** The recent CPU usage of a VM. */
export interface VmLoadSeries {
  /** Millicores, one sample per minute, the newest first. Never empty. */
  readonly samples: readonly number[]
  /** How many samples were taken since the VM came to its node. */
  readonly samplesOnNode: number
}

/** The cluster's load over the time of `rebalance.sustained-for`. */
export interface LoadSurvey {
  /** The busiest first. */
  readonly overloadedNodes: readonly string[]
  /** Mean usage in millicores, by VM name. */
  readonly loads: Readonly<Record<string, number>>
  /** By VM name, the nodes to which a migration would be worthwhile. */
  worthwhileTargets(now: number): Readonly<Record<string, readonly string[]>>
  /** Adds an explanation to each planned move, and sorts the moves by gain, highest first. */
  rank(moves: readonly Move[]): readonly AutomaticMove[]
  describeNode(node: string): string
}

interface NodeLoad {
  readonly capacityMillis: number
  readonly totals: Float64Array
  meanMillis: number
  /** False if the node runs a VM whose usage is unknown. */
  isMeasured: boolean
}

/** The share of samples that must be above the threshold, so that a short dip does not count. */
const SUSTAINED_SHARE = 0.9
/** Each candidate is checked against every node, on the coordinator's main thread. */
const MAX_CANDIDATES = 64

/**
 * Finds the overloaded nodes from the last `sampleCount` CPU samples of each VM. The result also
 * has functions that select and rank the migrations that would relieve those nodes.
 *
 * All samples of a VM count toward the node that it is on now, even those taken on another node. A
 * migration therefore lowers the load of its source node at once.
 */
export function surveyLoad(
  state: StateView,
  seriesByUid: ReadonlyMap<string, VmLoadSeries>,
  sampleCount: number,
): LoadSurvey {
  const threshold = SETTINGS.rebalanceThresholdPercent.read(state)
  const minimumGain = SETTINGS.rebalanceMinimumGainPercent.read(state)
  const { loads: millicoresByVm, nodes } = sumByNode(state, seriesByUid, sampleCount)

  /** The node's mean CPU load in percent, after adding millicores (negative to remove them). */
  const loadPercentOf = (node: string, addedMillicores: number = 0): number => {
    const { capacityMillis, meanMillis } = nodes.get(node)!
    return (100 * (meanMillis + addedMillicores)) / capacityMillis
  }

  /** The percentage points by which moving a load lowers the peak load of the two nodes. */
  const gainOf = (millicores: number, from: string, to: string): number =>
    loadPercentOf(from) - Math.max(loadPercentOf(from, -millicores), loadPercentOf(to, millicores))

  const overloadedNodes = [...nodes.keys()]
    .filter((node) => isOverloaded(nodes.get(node)!, threshold))
    .sort((a, b) => loadPercentOf(b) - loadPercentOf(a))

  /** The node's VMs that may move, were measured there for long enough, and are worth moving. */
  function candidatesOn(node: string, now: number): readonly VirtualMachine[] {
    return [...state.nodeIndex.vmsOn(node)]
      .map((name) => state.virtualMachines.get(name)!)
      .filter(({ meta, status }) => {
        const hasEnoughSamples = (seriesByUid.get(meta.uid)?.samplesOnNode ?? 0) >= sampleCount
        const relief = loadPercentOf(node) - loadPercentOf(node, -(millicoresByVm[meta.name] ?? 0))

        // `vmsOn` also lists the VMs that migrate to the node, or have it as their failover node.
        return status.node === node && hasEnoughSamples && relief >= minimumGain
      })
      .filter((vm) => mayMoveAutomatically(state, vm, now))
  }

  /**
   * The nodes that can take the VM without being overloaded, and with at least the minimum gain.
   */
  function targetsOf(vm: VirtualMachine, now: number): readonly string[] {
    const millicores = millicoresByVm[vm.meta.name]!
    const incompatible = incompatibleMigrationTargets(state, vm)
    const recentlyLeft = nodesLeftThisWeek(state, vm, now)
    return [...nodes.keys()]
      .filter(
        (to) => nodes.get(to)!.isMeasured && !incompatible.has(to) && !recentlyLeft.includes(to),
      )
      .filter((to) => loadPercentOf(to, millicores) < threshold)
      .filter((to) => gainOf(millicores, vm.status.node, to) >= minimumGain)
  }

  function describeNode(node: string): string {
    const period = formatDuration(SETTINGS.rebalanceSustainedForMs.read(state))
    return `VMs used ${Math.round(loadPercentOf(node))}% of the CPU of ${node} over ${period}`
  }

  /** Adds a sentence to the move that gives the load of both nodes after the migration. */
  function explain({ fromNode, subject, toNode }: Move): AutomaticMove {
    const name = subjectName({ subject })
    const millicores = millicoresByVm[name]!
    const source = `${fromNode} at ${Math.round(loadPercentOf(fromNode, -millicores))}%`
    const target = `${toNode} at ${Math.round(loadPercentOf(toNode, millicores))}%`
    const effect = `${subject} (${(millicores / 1_000).toFixed(1)} CPUs) to ${toNode} leaves ${source} and ${target}`
    return { name, fromNode, toNode, explanation: `${describeNode(fromNode)}; migrating ${effect}` }
  }

  return {
    overloadedNodes,
    loads: millicoresByVm,
    describeNode,
    worthwhileTargets(now) {
      const entries = overloadedNodes
        .flatMap((node) => candidatesOn(node, now))
        .slice(0, MAX_CANDIDATES)
        .map((vm) => [vm.meta.name, targetsOf(vm, now)] as const)

      return Object.fromEntries(entries.filter(([, targets]) => targets.length > 0))
    },
    rank(moves) {
      const gain = (move: Move): number =>
        gainOf(millicoresByVm[subjectName(move)]!, move.fromNode, move.toNode)

      return moves.toSorted((a, b) => gain(b) - gain(a)).map(explain)
    },
  }
}

/**
 * Whether the node's CPU load reaches the threshold in at least `SUSTAINED_SHARE` of its samples.
 */
function isOverloaded({ capacityMillis, totals }: NodeLoad, thresholdPercent: number): boolean {
  const samplesAboveThreshold = totals.filter(
    (millicores) => 100 * millicores >= thresholdPercent * capacityMillis,
  )

  return samplesAboveThreshold.length >= SUSTAINED_SHARE * totals.length
}

/**
 * Adds up the CPU samples of the VMs on each node. Returns the mean millicores by VM name (`loads`)
 * and the sums by node name (`nodes`). A migrating VM counts toward its destination.
 */
function sumByNode(
  state: StateView,
  seriesByUid: ReadonlyMap<string, VmLoadSeries>,
  sampleCount: number,
): { readonly loads: Record<string, number>; readonly nodes: ReadonlyMap<string, NodeLoad> } {
  const nodes = new Map<string, NodeLoad>()
  for (const [name, capacityMillis] of cpuCapacityOf(state)) {
    // One sum of millicores per sample, the newest first.
    const totals = new Float64Array(sampleCount)
    nodes.set(name, { capacityMillis, totals, meanMillis: 0, isMeasured: true })
  }

  const loads: Record<string, number> = {}
  for (const { meta, status } of state.virtualMachines.values()) {
    const node = nodes.get(status.targetNode || status.node)
    if (!node) continue

    const samples = seriesByUid.get(meta.uid)?.samples
    if (!samples) {
      // A running VM without samples makes the load of its node unknown.
      if (status.phase === 'Running') node.isMeasured = false
      continue
    }

    for (const [age, millicores] of samples.entries()) node.totals[age]! += millicores
    const mean = samples.reduce((sum, millicores) => sum + millicores, 0) / samples.length
    loads[meta.name] = mean
    node.meanMillis += mean
  }

  return { loads, nodes }
}
