/** Simulates recovery from a failure: restarts VMs elsewhere and rebuilds replicas. */
import type { Impact, Shortage } from '@keelson/shared/model'
import { type Chooser, createChooser } from '../choose/index.ts'
import type { PlacedVm, PlacedVolume, VmRequest } from '../fleet/index.ts'
import {
  bestFailoverNode,
  capacityAfterLoss,
  computeShortages,
  countedColumns,
  type DisplacedVm,
  describeVmNeeds,
  describeVolumeLoss,
  evaluateVolumeSurvival,
  findFailoverCapacity,
  maskAllows,
  nodesWithData,
  repackVms,
  survivingDataNodes,
  vmResourceNeeds,
  whyCannotRestart,
} from '../guarantee/index.ts'
import { rebuildReplicas } from './rebuild-replicas.ts'
import {
  addMove,
  addShortages,
  rememberOriginalPlacement,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'

/** The workloads that a node failure affects. */
export interface AffectedWorkloads {
  /** VMs that need a node. */
  readonly vms: readonly PlacedVm[]
  /** Volumes with a replica on a node that is down. */
  readonly volumes: readonly PlacedVolume[]
}

/** Finds the VMs on the nodes marked 1 in `mask`, and the volumes with a replica there. */
export function findAffectedWorkloads(
  { fleet }: WhatIfSimulation,
  mask: Uint8Array,
): AffectedWorkloads {
  const vms: PlacedVm[] = []
  const volumes: PlacedVolume[] = []
  for (const vm of fleet.vms.values()) {
    if (mask[vm.node] === 1) vms.push(vm)
  }

  for (const volume of fleet.volumes.values()) {
    const hasReplica = volume.pools.some((pool) => mask[fleet.poolNode[pool]!] === 1)
    if (hasReplica) volumes.push(volume)
  }

  return { vms, volumes }
}

/** Restarts VMs and rebuilds replicas, as far as capacity allows. */
export function simulateHealing(
  simulation: WhatIfSimulation,
  affected: AffectedWorkloads,
  effects: StepEffects,
): void {
  const unusable = findUnusableVolumes(simulation, affected.volumes)
  for (const { impact } of unusable.values()) effects.impacts.push(impact)

  restartAll(simulation, affected.vms, unusable, effects)
  stopVmsUsing(simulation, unusable, effects)
  reassignFailoverNodes(simulation)
  rebuildReplicas(simulation, affected.volumes, unusable, effects)
}

type UnusableVolumes = ReadonlyMap<
  string,
  { readonly volume: PlacedVolume; readonly impact: Impact }
>

/** Returns the volumes that are unusable without the nodes that are down, each with its impact. */
function findUnusableVolumes(
  { down, fleet, removed, rules }: WhatIfSimulation,
  volumes: readonly PlacedVolume[],
) {
  const unusable = new Map<string, { readonly volume: PlacedVolume; readonly impact: Impact }>()
  for (const volume of volumes) {
    const copies = rules.copies(volume.name)
    const survival = evaluateVolumeSurvival(fleet, volume, copies, down)
    if (survival.usable) continue

    // A failed node may return, so data is lost only if all up-to-date replicas were removed.
    const isPermanent = evaluateVolumeSurvival(fleet, volume, copies, removed).upToDate === 0
    const impact: Impact = {
      subject: `volume/${volume.name}`,
      kind: isPermanent ? 'DataLost' : 'Unavailable',
      reason: describeVolumeLoss(survival),
    }

    unusable.set(volume.name, { volume, impact })
  }

  return unusable
}

/**
 * Restarts the VMs of failed nodes elsewhere, high-priority and large VMs first. A VM is recorded
 * as stopped if it needs an unusable volume, is pinned to its node, or fits nowhere.
 */
function restartAll(
  simulation: WhatIfSimulation,
  vms: readonly PlacedVm[],
  unusable: UnusableVolumes,
  effects: StepEffects,
): void {
  const restartable: DisplacedVm[] = []
  for (const displaced of inRestartOrder(simulation, vms, countedColumns(simulation.fleet))) {
    const { vm } = displaced
    const unusableVolume = vm.volumes.find((name) => unusable.has(name))
    if (unusableVolume !== undefined) {
      stopVm(simulation, vm, `it needs volume/${unusableVolume}, which is not usable`, effects)
    } else if (vm.pinned) {
      stopVm(simulation, vm, 'it is pinned to its node', effects)
    } else {
      restartable.push(displaced)
    }
  }

  const { restarts, shortages, unplaced } = planRestarts(simulation, restartable)
  for (const { node, vm, why } of restarts) restartVm(simulation, vm, node, why, effects)

  for (const displaced of unplaced) {
    stopVm(
      simulation,
      displaced.vm,
      whyCannotRestart(simulation.fleet, simulation.rules, displaced, simulation.down),
      effects,
    )
  }

  addShortages(effects, shortages)
}

interface Restart {
  readonly vm: PlacedVm
  readonly node: number
  readonly why: string
}

interface RestartPlan {
  readonly restarts: readonly Restart[]
  readonly unplaced: readonly DisplacedVm[]
  readonly shortages: readonly Shortage[]
}

/**
 * Chooses a node for each VM that lost its node. Returns the restarts, the VMs that fit nowhere and
 * the capacity that these lack. The fleet is unchanged on return.
 */
function planRestarts(
  simulation: WhatIfSimulation,
  restartable: readonly DisplacedVm[],
): RestartPlan {
  const { down, fleet } = simulation
  const { restarts, spareCapacity, unplaced } = planPreferredRestarts(simulation, restartable)
  if (unplaced.length === 0) return { restarts, unplaced, shortages: [] }

  // Some VMs are left over. Pack all VMs again from scratch, and use that result if more fit.
  const noLocation = ''
  const { freeCapacity, packing } = findFailoverCapacity(fleet, restartable, down)
  const repackingFitsMore = packing.unplaced.length < unplaced.length
  if (!repackingFitsMore) {
    const shortages = computeShortages(fleet, spareCapacity, unplaced, noLocation)
    return { restarts, unplaced, shortages }
  }

  const repackedRestarts = restartable.flatMap(({ vm }): Restart[] => {
    const node = packing.nodes.get(vm.name)
    return node === undefined ? [] : [{ vm, node, why: USES_OTHER_RESERVATIONS }]
  })

  // `freeCapacity` is undefined only if every VM fits on its failover node.
  const shortages = freeCapacity
    ? computeShortages(fleet, freeCapacity, packing.unplaced, noLocation)
    : []

  return { restarts: repackedRestarts, unplaced: packing.unplaced, shortages }
}

/**
 * Finds a node for each VM of a failed node, trying three choices in turn. Returns the restarts,
 * the VMs that fit nowhere, and the capacity that remains. The fleet is unchanged on return.
 */
function planPreferredRestarts(simulation: WhatIfSimulation, restartable: readonly DisplacedVm[]) {
  const { down, fleet } = simulation
  const resources = countedColumns(fleet)
  const plannedRestarts: Restart[] = []

  // Places a VM tentatively, so that later choices see the capacity that it takes.
  const assign = ({ vm }: DisplacedVm, node: number, why: string) => {
    plannedRestarts.push({ vm, node, why })
    fleet.putVm({ ...vm, node, failoverNode: -1 })
  }

  // First choice: the VM's own failover node.
  const leftAfterFirstChoice: DisplacedVm[] = []
  for (const displaced of restartable) {
    const fits = fitsOnFailoverNode(simulation, displaced, resources)
    if (fits) assign(displaced, displaced.vm.failoverNode, 'its reserved failover node')
    else leftAfterFirstChoice.push(displaced)
  }

  // Second choice: the best node that leaves other VMs' failover reservations intact.
  const chooser = createChooser(fleet)
  const leftAfterSecondChoice: DisplacedVm[] = []
  for (const displaced of leftAfterFirstChoice) {
    const node = chooseNode(simulation, chooser, displaced)
    if (node >= 0) assign(displaced, node, 'which has the most free capacity')
    else leftAfterSecondChoice.push(displaced)
  }

  // Third choice: use those reservations, because running now matters more than a later failure.
  const spareCapacity = capacityAfterLoss(fleet, down, resources)
  const { nodes: nodeByVm, unplaced } = repackVms(spareCapacity, leftAfterSecondChoice)
  for (const displaced of leftAfterSecondChoice) {
    const node = nodeByVm.get(displaced.vm.name)
    if (node !== undefined) assign(displaced, node, USES_OTHER_RESERVATIONS)
  }

  // Undo the tentative placements: each `vm` still has its original node.
  for (const { vm } of plannedRestarts) fleet.putVm(vm)
  return { restarts: plannedRestarts, spareCapacity, unplaced }
}

const USES_OTHER_RESERVATIONS = 'using capacity reserved for other VMs'

/**
 * Adds each VM's resource needs and allowed nodes, and sorts the VMs for restart: highest priority
 * first, then by the largest need of the first resource in `columns` (normally memory).
 */
function inRestartOrder(
  { down, fleet, rules }: WhatIfSimulation,
  vms: readonly PlacedVm[],
  columns: readonly number[],
): DisplacedVm[] {
  return vms
    .map((vm) => {
      const { nodes: mask, priority } = rules.vm(vm.name)
      const dataNodes = survivingDataNodes(fleet, rules, vm, down)
      return { vm, needs: vmResourceNeeds(vm, columns), dataNodes, mask, priority }
    })
    .sort((a, b) => b.priority - a.priority || b.needs[0]! - a.needs[0]!)
}

/**
 * Whether a VM can restart on its reserved failover node. The node must be up, be allowed by the
 * VM's rules (`mask`), have its data if that must be local (`dataNodes`), and have enough of each
 * resource. `needs[i]` is the VM's need of resource `columns[i]`.
 */
function fitsOnFailoverNode(
  { down, fleet }: WhatIfSimulation,
  { vm: { failoverNode }, mask, dataNodes, needs }: DisplacedVm,
  columns: readonly number[],
): boolean {
  if (failoverNode < 0 || down[failoverNode] === 1 || !maskAllows(mask, failoverNode)) return false
  if (dataNodes && !dataNodes.includes(failoverNode)) return false
  return needs.every((need, index) => {
    const { capacity, used } = fleet.columns[columns[index]!]!
    return used[failoverNode]! + need <= capacity[failoverNode]!
  })
}

/**
 * Chooses a node for a displaced VM that satisfies its rules without using other VMs' failover
 * capacity; -1 if there is none. `dataNodes` is set if the VM must run next to its replicas.
 */
function chooseNode(
  simulation: WhatIfSimulation,
  chooser: Chooser,
  { vm, mask, dataNodes }: DisplacedVm,
): number {
  const allowedNodes = dataNodes ? restrictMask(simulation, dataNodes, mask) : mask
  const choice = chooser.choose(vmPlacementRequest(simulation, vm, allowedNodes))
  return choice ? choice.node : -1
}

/** A scheduler request that finds a new node for an existing VM, without placing any volumes. */
export function vmPlacementRequest(
  { down, fleet, rules }: WhatIfSimulation,
  { amounts, name, volumes }: PlacedVm,
  allowedNodes: Uint8Array | undefined,
): VmRequest {
  const { locality } = rules.vm(name)

  // For each of the VM's volumes, the surviving nodes that have its data.
  const attached = volumes.flatMap((volume) => {
    const placed = fleet.volumes.get(volume)
    return placed ? [nodesWithData(fleet, placed, rules.copies(volume), down)] : []
  })

  return {
    name,
    amounts,
    nodes: allowedNodes,
    volumes: [],
    attached,
    locality,
    failoverMode: 'None',
    seed: 0,
    numa: undefined,
    preference: undefined,
  }
}

/** Returns a node mask with 1 for only those of `nodes` that `mask` also allows. */
function restrictMask(
  { fleet }: WhatIfSimulation,
  nodes: readonly number[],
  mask: Uint8Array | undefined,
) {
  const restricted = new Uint8Array(fleet.nodeCount)
  for (const node of nodes) {
    if (maskAllows(mask, node)) restricted[node] = 1
  }

  return restricted
}

/**
 * Moves a VM to `node` in the simulation, without a failover node (-1), and records the restart in
 * `effects`. The original placement is remembered in case the failed node returns.
 */
function restartVm(
  simulation: WhatIfSimulation,
  vm: PlacedVm,
  node: number,
  why: string,
  effects: StepEffects,
): void {
  const { fleet, vmsBefore: originalVms, stopped } = simulation
  const { name: from } = fleet.nodes[vm.node]!
  const { name: to } = fleet.nodes[node]!

  rememberOriginalPlacement(originalVms, vm)
  stopped.delete(vm.name)
  fleet.putVm({ ...vm, node, failoverNode: -1 })

  const subject = `vm/${vm.name}`
  effects.impacts.push({ subject, kind: 'Restarts', reason: `it restarts on ${to}, ${why}` })
  addMove(effects, {
    kind: 'Restart',
    subject,
    fromNode: from,
    toNode: to,
    reason: `${from} is lost; ${to} takes ${describeVmNeeds(fleet, vm)}`,
  })
}

/** Marks a VM as stopped and records the impact, unless the VM is already stopped. */
function stopVm(
  simulation: WhatIfSimulation,
  vm: PlacedVm,
  reason: string,
  effects: StepEffects,
): void {
  if (simulation.stopped.has(vm.name)) return

  simulation.stopped.add(vm.name)
  effects.impacts.push({ subject: `vm/${vm.name}`, kind: 'Stops', reason })
}

/** Stops every VM that uses one of the unusable volumes, even if the VM's own node is still up. */
function stopVmsUsing(
  simulation: WhatIfSimulation,
  unusable: UnusableVolumes,
  effects: StepEffects,
): void {
  // Only saves the scan of all VMs.
  if (unusable.size === 0) return

  for (const vm of simulation.fleet.vms.values()) {
    const volume = vm.volumes.find((name) => unusable.has(name))
    if (volume !== undefined) {
      stopVm(simulation, vm, `it needs volume/${volume}, which is not usable`, effects)
    }
  }
}

/**
 * Finds new failover nodes in a simulation, for VMs whose failover node is down, drained or
 * removed, and for VMs that have used theirs up by failing over.
 */
export function reassignFailoverNodes(simulation: WhatIfSimulation): void {
  const { closed: unavailableNodes, down, fleet, vmsBefore: originalVms, rules } = simulation
  const reservesFailover = fleet.columns.some(({ reserve }) => reserve)
  if (!reservesFailover) return

  // A VM without a failover node (-1) needs one only if a simulated failure affected the VM.
  // `originalVms` has the earlier placement of each such VM.
  const needsFailoverNode = ({ name, failoverNode }: PlacedVm) =>
    failoverNode >= 0 ? unavailableNodes[failoverNode] === 1 : originalVms.has(name)

  for (const vm of fleet.vms.byName(needsFailoverNode)) {
    const { node, name, pinned } = vm
    const isOnFailedNode = down[node] === 1
    if (pinned || isOnFailedNode || rules.vm(name).failoverMode === 'None') continue

    rememberOriginalPlacement(originalVms, vm)

    // Release the old reservation before looking for a new failover node.
    const withoutFailover = { ...vm, failoverNode: -1 }
    fleet.putVm(withoutFailover)

    const failoverNode = bestFailoverNode(fleet, rules, withoutFailover, unavailableNodes)
    if (failoverNode >= 0) fleet.putVm({ ...withoutFailover, failoverNode })
  }
}
