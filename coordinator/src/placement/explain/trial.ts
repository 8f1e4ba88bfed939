/** Tests a fix for a failed placement before the report suggests it. */
import { formatBitRate } from '@keelson/shared/bit-rate'
import { formatSize } from '@keelson/shared/model'
import { createChooser } from '../choose/index.ts'
import {
  type Fleet,
  LINK_COLUMN,
  type PlacedVm,
  type PlacedVolume,
  type VolumeRequest,
} from '../fleet/index.ts'
import { type CompiledVm, type CompiledVolume, compileVm, compileVolume } from '../rules/index.ts'
import { demandOfVm, demandOfVolume, type FleetView } from '../view/index.ts'
import type { CandidateEvaluator } from './evaluate.ts'

/** Maximum VMs or volumes for which a move is simulated. */
const MAX_TRIALS = 8

/** Each trial runs only once, so caching its costs would not pay off. */
function uncachedChooser(fleet: Fleet, weights: CompiledVolume['policy']['weights']) {
  return createChooser(fleet, weights, { shapes: 0 })
}

export function volumeFits(fleet: Fleet, volume: CompiledVolume, request: VolumeRequest): boolean {
  return uncachedChooser(fleet, volume.policy.weights).chooseVolume(request, volume.seed) !== null
}

/** Whether a VM can be placed on the nodes that the mask allows. */
export function vmFits(fleet: Fleet, vm: CompiledVm, nodes: Uint8Array): boolean {
  const { policy, request } = vm
  return uncachedChooser(fleet, policy.weights).choose({ ...request, nodes }) !== null
}

/**
 * Simulates waiving the rule `waivedRule` for the node or pool at index `row`. Returns a copy of
 * `mask` (1 for each allowed candidate) that also allows that candidate, or undefined if another
 * rule would still reject it.
 */
export function maskWithRowAllowed(
  mask: Uint8Array,
  evaluator: CandidateEvaluator,
  row: number,
  waivedRule: string,
) {
  for (let step = 0; step < evaluator.ruleCount; step++) {
    const isWaived = evaluator.steps[step] === waivedRule
    if (!isWaived && evaluator.reason(row, step) !== null) return undefined
  }

  const relaxedMask = mask.slice()
  relaxedMask[row] = 1
  return relaxedMask
}

/**
 * Suggests moving an existing volume out of `sourcePool`, which lacks `missingBytes` for
 * `newVolume`. Simulates moving the smallest volumes that would free enough, and describes the
 * first move after which the new volume fits. Returns an empty string if none helps.
 */
export function volumeToMove(
  view: FleetView,
  fleet: Fleet,
  newVolume: CompiledVolume,
  sourcePool: number,
  missingBytes: number,
): string {
  const movable = fleet.volumes
    .byName(
      ({ pinned, pools, sizeBytes }) =>
        sizeBytes >= missingBytes && !pinned && pools.includes(sourcePool),
    )
    .sort((a, b) => a.sizeBytes - b.sizeBytes)
  if (movable.length === 0) return ''

  const trial = fleet.clone()
  for (const existingVolume of movable.slice(0, MAX_TRIALS)) {
    const targetPool = findOtherPool(view, trial, existingVolume, sourcePool)
    if (targetPool < 0) continue

    trial.putVolume({
      ...existingVolume,
      pools: existingVolume.pools.map((pool) => (pool === sourcePool ? targetPool : pool)),
    })

    const fits = volumeFits(trial, newVolume, newVolume.request)
    trial.putVolume(existingVolume) // Undo the move.
    if (!fits) continue

    const from = fleet.nodes[fleet.poolNode[sourcePool]!]!.name
    const freed = formatSize(existingVolume.sizeBytes)
    return `moving volume/${existingVolume.name} away from ${from} frees ${freed}`
  }

  return ''
}

/**
 * Finds a pool to which a volume's replica in `sourcePool` could move: allowed by the volume's
 * rules, with enough space, and on a node without another replica. Returns its index, or -1.
 */
function findOtherPool(
  view: FleetView,
  fleet: Fleet,
  placed: PlacedVolume,
  sourcePool: number,
): number {
  const record = view.state.volumes.get(placed.name)
  if (!record) return -1

  const { request } = compileVolume(view, record.meta, demandOfVolume(record))
  const { poolCapacity, poolNode, poolProvisioned } = fleet
  const otherReplicaNodes = placed.pools
    .filter((pool) => pool !== sourcePool)
    .map((pool) => poolNode[pool]!)

  for (let pool = 0; pool < fleet.poolCount; pool++) {
    const node = poolNode[pool]!
    const isForbidden = request.pools?.[pool] === 0
    if (pool === sourcePool || isForbidden || otherReplicaNodes.includes(node)) continue
    if (poolProvisioned[pool]! + placed.sizeBytes > poolCapacity[pool]!) continue
    if (satisfiesSpread(request, [...otherReplicaNodes, node])) return pool
  }

  return -1
}

/** Whether replicas on these nodes satisfy the volume's mandatory failure domain rules. */
function satisfiesSpread({ spread }: VolumeRequest, nodes: readonly number[]): boolean {
  return spread.every(({ domains, maximumPerDomain, mode }) => {
    if (mode === 'PreferDifferent' || nodes.length < 2) return true

    const replicasPerDomain = new Map<number, number>()
    for (const node of nodes) {
      const domain = domains[node]!
      replicasPerDomain.set(domain, (replicasPerDomain.get(domain) ?? 0) + 1)
    }

    // Domain -1 stands for nodes that lack the rule's label.
    if (replicasPerDomain.has(-1)) return false
    return mode === 'Same'
      ? replicasPerDomain.size === 1
      : [...replicasPerDomain.values()].every((count) => count <= maximumPerDomain)
  })
}

/**
 * Suggests moving an existing VM off `node`, which lacks the amount `missing` of a resource
 * (`column`) for the new `vm`. Tries the smallest VMs that would free enough, and describes the
 * first move after which both VMs fit. Returns an empty string if none helps.
 */
export function vmToMove(
  view: FleetView,
  fleet: Fleet,
  vm: CompiledVm,
  node: number,
  column: number,
  missing: number,
): string {
  const usageOf = ({ amounts }: PlacedVm) =>
    amounts.find((amount) => amount.column === column)?.amount ?? 0

  const movable = fleet.vms
    .byName((placed) => placed.node === node && !placed.pinned && usageOf(placed) >= missing)
    .sort((a, b) => usageOf(a) - usageOf(b))
  if (movable.length === 0) return ''

  const trial = fleet.clone()
  for (const placed of movable.slice(0, MAX_TRIALS)) {
    if (!fitsAfterDisplacement(view, trial, vm, placed)) continue

    const amount = amountText(fleet.columns[column]!.name, usageOf(placed))
    return `moving vm/${placed.name} away from ${fleet.nodes[node]!.name} frees ${amount}`
  }

  return ''
}

function amountText(resourceName: string, amount: number): string {
  if (resourceName === 'cpu') return `${amount / 1000} CPUs`
  if (resourceName.startsWith(LINK_COLUMN)) return formatBitRate(amount)
  return resourceName.startsWith('device/') ? `${amount}` : formatSize(amount)
}

/**
 * Whether `newVm` fits once `existingVm` is removed, and `existingVm` then fits on a different node
 * than before. Simulates this on `trial`, and restores `trial` afterward.
 */
function fitsAfterDisplacement(
  view: FleetView,
  trial: Fleet,
  newVm: CompiledVm,
  existingVm: PlacedVm,
): boolean {
  const record = view.state.virtualMachines.get(existingVm.name)
  if (!record) return false

  trial.removeVm(existingVm.name)

  const chooser = uncachedChooser(trial, newVm.policy.weights)
  const choice = chooser.choose(newVm.request)
  let fitsElsewhere = false
  if (choice) {
    // Add the new VM and its volumes.
    const { amounts, name: newVmName, volumes } = newVm.request
    for (const [index, { name: volumeName, sizeBytes }] of volumes.entries()) {
      trial.putVolume({ name: volumeName, sizeBytes, pools: choice.pools[index]!, pinned: false })
    }

    const { node, failoverNode } = choice
    trial.putVm({ name: newVmName, amounts, volumes: [], pinned: false, node, failoverNode })

    // Look for a place for the existing VM, excluding its previous node.
    const { mask, request } = compileVm(view, record.meta, demandOfVm(record), [])
    const allowedNodes = mask.open.slice()
    allowedNodes[existingVm.node] = 0
    fitsElsewhere = chooser.choose({ ...request, nodes: allowedNodes }) !== null

    trial.removeVm(newVmName)
    for (const volume of volumes) trial.removeVolume(volume.name)
  }

  trial.putVm(existingVm)
  return fitsElsewhere
}
