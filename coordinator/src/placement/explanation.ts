/** Explains the placement of an existing or hypothetical VM or volume. */
import { KeelsonError } from '@keelson/shared/errors'
import type {
  PlacementReport,
  VirtualMachine,
  VirtualMachineDemand,
  Volume,
  VolumeDemand,
} from '@keelson/shared/model'
import { poolId, type StateView } from '../state/index.ts'
import { chooseWithinGuarantees } from './enforce-guarantees.ts'
import {
  createNodeEvaluator,
  createPoolEvaluator,
  vmReport,
  volumeReport,
  type WhyNot,
  whyNot,
} from './explain/index.ts'
import type { Fleet, PlacementChoice } from './fleet/index.ts'
import { compileVm, compileVolume } from './rules/index.ts'
import { demandOfVm, demandOfVolume, type FleetView, fleetView } from './view/index.ts'

export interface ExplainOptions {
  /** Node to explain in detail; empty for none. */
  readonly whyNotNode: string
  /** Report every candidate, not only those that passed the most checks. */
  readonly full: boolean
}

export interface Explanation {
  readonly report: PlacementReport
  /** Details for the requested node; absent if none was requested. */
  readonly whyNot?: WhyNot
}

/** An existing volume, or the demand of a hypothetical one. */
export type VolumeSubject = { readonly volume: Volume } | { readonly demand: VolumeDemand }
/** An existing VM, or the demand of a hypothetical one. */
export type VmSubject = { readonly vm: VirtualMachine } | { readonly demand: VirtualMachineDemand }

/** The identity given to a hypothetical VM or volume. */
const HYPOTHETICAL_META = { name: 'supposed', uid: 'supposed' }

/**
 * Explains where a hypothetical volume would go. For an existing volume, explains its current
 * pools, and whether the scheduler would choose them again today. `whyNotNode` names a node to
 * explain in detail, or is empty. Raises NOT_FOUND if that node does not exist.
 */
export function explainVolume(
  state: StateView,
  subject: VolumeSubject,
  { full, whyNotNode }: ExplainOptions,
): Explanation {
  const view = fleetView(state)
  const whyNotCandidates = candidateRows(view, whyNotNode, (node) => view.fleet.poolsOf(node))
  const existing = 'volume' in subject ? subject.volume : undefined
  const meta = existing?.meta ?? HYPOTHETICAL_META
  const demand = 'volume' in subject ? demandOfVolume(subject.volume) : subject.demand
  const { fleet } = view

  // Take an existing volume out of the model, so that its own space counts as free.
  return withoutVolume(fleet, existing?.meta.name, () => {
    const volume = compileVolume(view, meta, demand)
    const bestPoolsNow =
      volume.contradictions.length > 0
        ? null
        : view.chooser(volume.policy.weights).chooseVolume(volume.request, volume.seed)

    // Report on the current pools, if any, and remark on pools that would be chosen instead today.
    const currentPools = existing ? poolRowsOf(view, existing) : []
    const isPlaced = currentPools.length > 0
    const reportedPools = isPlaced ? currentPools : (bestPoolsNow ?? [])
    const remark = isPlaced ? compareWithBestPools(fleet, currentPools, bestPoolsNow) : ''

    const options = { explain: true, full }
    const report = volumeReport(view, fleet, volume, reportedPools, options, {
      also: whyNotCandidates,
      remark,
    })
    if (whyNotNode === '') return { report }
    return {
      report,
      whyNot: whyNot(createPoolEvaluator(fleet, volume), report, whyNotNode, whyNotCandidates),
    }
  })
}

/**
 * Explains where a hypothetical VM and its new volumes would go. For an existing VM, explains its
 * current node, and whether the scheduler would choose that node again today. `whyNotNode` names a
 * node to explain in detail, or is empty. Raises NOT_FOUND if that node does not exist.
 */
export function explainVm(
  state: StateView,
  subject: VmSubject,
  { full, whyNotNode }: ExplainOptions,
): Explanation {
  const view = fleetView(state)
  const whyNotCandidates = candidateRows(view, whyNotNode, (node) => [node])
  const existing = 'vm' in subject ? subject.vm : undefined
  const meta = existing?.meta ?? HYPOTHETICAL_META
  const demand = 'vm' in subject ? demandOfVm(subject.vm) : subject.demand
  const { fleet } = view

  // Take an existing VM out of the model, so that its own reservation counts as free.
  return withoutVm(fleet, existing?.meta.name, () => {
    const volumeNames = demand.newVolumes.map((_, index) => `${meta.name}-${index}`)
    const vm = compileVm(view, meta, demand, volumeNames)
    const chooser = view.chooser(vm.policy.weights)
    const { choice: best } = chooseWithinGuarantees(view, fleet, chooser, vm)

    // Report on the VM's current node if it has one, and otherwise on the best placement.
    const currentNode = fleet.nodeRow(existing?.status.node ?? '')
    const isPlaced = currentNode >= 0
    const reportedChoice = isPlaced ? nodeOnlyChoice(currentNode) : best
    const remark = existing && compareWithBestNode(fleet, currentNode, best)

    const options = { explain: true, full }
    const extra = { also: whyNotCandidates, remark }
    const report = vmReport(view, fleet, vm, demand.compute, reportedChoice, options, extra)
    if (whyNotNode === '') return { report }
    return {
      report,
      whyNot: whyNot(createNodeEvaluator(fleet, vm), report, whyNotNode, whyNotCandidates),
    }
  })
}

/** A placement on `node` with no failover node, new volumes or cost. */
function nodeOnlyChoice(node: number): PlacementChoice {
  return { node, failoverNode: -1, pools: [], cost: 0 }
}

/**
 * Remarks on how the `best` placement today differs from a VM's current node, such as "if placed
 * now it would go to n2". Undefined if they agree.
 */
function compareWithBestNode(
  fleet: Fleet,
  currentNode: number,
  best: PlacementChoice | null,
): string | undefined {
  const isPlaced = currentNode >= 0
  if (!isPlaced) return 'it is not placed yet'

  const fitsNow = best !== null
  const betterNodes = best && best.node !== currentNode ? [fleet.nodes[best.node]!.name] : []
  return describeIfPlacedNow(fitsNow, betterNodes)
}

/**
 * Remarks on how the best pools today (null if the volume would not fit) differ from a volume's
 * current pools. Undefined if it already uses them all.
 */
function compareWithBestPools(
  fleet: Fleet,
  currentPools: readonly number[],
  bestPools: readonly number[] | null,
): string | undefined {
  const fitsNow = bestPools !== null
  const betterPools = (bestPools ?? []).filter((pool) => !currentPools.includes(pool))
  const betterPoolNames = betterPools.map((pool) => poolName(fleet, pool))
  return describeIfPlacedNow(fitsNow, betterPoolNames)
}

/** Describes how the placement would differ if it were made now; undefined if it would not. */
function describeIfPlacedNow(
  fits: boolean,
  betterLocations: readonly string[],
): string | undefined {
  if (!fits) return 'it would not fit if placed now'
  return betterLocations.length > 0
    ? `if placed now it would go to ${betterLocations.join(', ')}`
    : undefined
}

/**
 * The indexes of the placement candidates on the named node, as `rowsOnNode` selects them: the node
 * itself or its pools. Empty if no node is named. Raises NOT_FOUND for an unknown node.
 */
function candidateRows(
  view: FleetView,
  node: string,
  rowsOnNode: (nodeRow: number) => readonly number[],
): readonly number[] {
  if (node === '') return []

  const nodeRow = view.fleet.nodeRow(node)
  if (nodeRow < 0) throw new KeelsonError('NOT_FOUND', `node "${node}" does not exist`)
  return rowsOnNode(nodeRow)
}

/** The indexes of the pools that hold a volume's diskful replicas. Unknown pools are left out. */
function poolRowsOf(view: FleetView, { status }: Volume): number[] {
  return status.replicas.flatMap(({ node, pool, role }) => {
    const row = view.poolRow(poolId(node, pool))
    return role === 'Diskful' && row >= 0 ? [row] : []
  })
}

function poolName({ nodes, pools }: Fleet, pool: number): string {
  const { node, name } = pools[pool]!
  return `${nodes[node]!.name}/${name}`
}

/** Runs a function on the fleet with a VM removed, and always restores the VM. */
function withoutVm<T>(fleet: Fleet, name: string | undefined, run: () => T): T {
  const placed = name === undefined ? undefined : fleet.vms.get(name)
  if (!placed) return run()

  fleet.removeVm(placed.name)

  try {
    return run()
  } finally {
    fleet.putVm(placed)
  }
}

/** Runs a function with the named volume, if any, removed from the fleet, and then restores it. */
function withoutVolume<T>(fleet: Fleet, name: string | undefined, run: () => T): T {
  const placed = name === undefined ? undefined : fleet.volumes.get(name)
  if (!placed) return run()

  fleet.removeVolume(placed.name)

  try {
    return run()
  } finally {
    fleet.putVolume(placed)
  }
}
