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
import { createTiebreakerChooser } from './tiebreaker.ts'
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
 * Explains an existing volume's placement as if it were placed last, or where a hypothetical volume
 * would go. Raises NOT_FOUND if `whyNotNode` does not exist.
 */
export function explainVolume(
  state: StateView,
  subject: VolumeSubject,
  { full, whyNotNode }: ExplainOptions,
): Explanation {
  const view = fleetView(state)
  const whyNotRows = candidateRows(view, whyNotNode, (node) => view.fleet.poolsOf(node))
  const existing = 'volume' in subject ? subject.volume : undefined
  const meta = existing?.meta ?? HYPOTHETICAL_META
  const demand = 'volume' in subject ? demandOfVolume(subject.volume) : subject.demand
  const { fleet } = view

  // Take an existing volume out of the model, so that its own space counts as free.
  return withoutVolume(fleet, existing?.meta.name, () => {
    const volume = compileVolume(view, meta, demand)
    const bestRowsNow =
      volume.contradictions.length > 0
        ? null
        : view.chooser(volume.policy.weights).chooseVolume(volume.request, volume.seed)

    // Report on the current pools, if any, and remark on pools that would be chosen instead today.
    const currentRows = existing ? poolRowsOf(view, existing) : []
    const reportedRows = currentRows.length > 0 ? currentRows : (bestRowsNow ?? [])
    const betterRows = (bestRowsNow ?? []).filter((row) => !reportedRows.includes(row))
    const betterPools = betterRows.map((row) => poolName(fleet, row))
    const tiebreaker = existing
      ? describeTiebreaker(existing)
      : createTiebreakerChooser(view).choose(demand, volume.seed, nodesOf(fleet, reportedRows))
          .remark

    const changeRemark =
      existing && describeIfPlacedNow(bestRowsNow !== null, betterPools, currentRows.length > 0)

    const remark = [reportedRows.length > 0 ? tiebreaker : '', changeRemark ?? '']
      .filter(Boolean)
      .join('; ')

    const options = { explain: true, full }
    const report = volumeReport(view, fleet, volume, reportedRows, options, {
      also: whyNotRows,
      remark,
    })
    if (whyNotNode === '') return { report }
    return {
      report,
      whyNot: whyNot(createPoolEvaluator(fleet, volume), report, whyNotNode, whyNotRows),
    }
  })
}

/**
 * Explains an existing VM's placement as if it were placed last, or where a hypothetical VM and its
 * new volumes would go. Raises NOT_FOUND if `whyNotNode`, the node to explain in detail, does not
 * exist.
 */
export function explainVm(
  state: StateView,
  subject: VmSubject,
  { full, whyNotNode }: ExplainOptions,
): Explanation {
  const view = fleetView(state)
  const whyNotRows = candidateRows(view, whyNotNode, (node) => [node])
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

    // Report on the VM's current node or, if it has none (-1), on the best placement.
    const node = fleet.nodeRow(existing?.status.node ?? '')
    const reportedChoice: PlacementChoice | null =
      node < 0 ? best : { node, failoverNode: -1, pools: [], cost: 0 }

    const betterNodes = best && best.node !== node ? [fleet.nodes[best.node]!.name] : []
    const isPlaced = node >= 0
    const remark =
      existing &&
      (isPlaced
        ? describeIfPlacedNow(best !== null, betterNodes, isPlaced)
        : 'it is not placed yet')

    const options = { explain: true, full }
    const extra = { also: whyNotRows, remark }
    const report = vmReport(view, fleet, vm, demand.compute, reportedChoice, options, extra)
    if (whyNotNode === '') return { report }
    return {
      report,
      whyNot: whyNot(createNodeEvaluator(fleet, vm), report, whyNotNode, whyNotRows),
    }
  })
}

/** Describes how the placement would differ if it were made now. */
function describeIfPlacedNow(
  fits: boolean,
  betterLocations: readonly string[],
  isPlaced: boolean,
): string | undefined {
  if (!isPlaced) return undefined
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

/** Describes a volume's current tiebreaker for an explanation. */
function describeTiebreaker({ status }: Volume): string {
  const tiebreaker = status.replicas.find(({ role }) => role === 'TieBreaker')
  return tiebreaker ? `tie-breaker on ${tiebreaker.node}` : ''
}

function nodesOf({ poolNode }: Fleet, rows: readonly number[]): number[] {
  return rows.map((row) => poolNode[row]!)
}

/** The indexes of the pools that hold a volume's diskful replicas. Unknown pools are left out. */
function poolRowsOf(view: FleetView, { status }: Volume): number[] {
  return status.replicas.flatMap(({ node, pool, role }) => {
    const row = view.poolRow(poolId(node, pool))
    return role === 'Diskful' && row >= 0 ? [row] : []
  })
}

function poolName({ nodes, pools }: Fleet, row: number): string {
  const { node, name } = pools[row]!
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
