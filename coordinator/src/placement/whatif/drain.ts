/** Simulates draining a node: VMs migrate, and replicas are copied before they are removed. */
import { type Chooser, createChooser } from '../choose/index.ts'
import type { PlacedVm, PlacedVolume, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { describeVmNeeds, nodesWithData } from '../guarantee/index.ts'
import { reassignFailoverNodes, vmPlacementRequest } from './heal.ts'
import { vmMemoryBytes } from './node-return.ts'
import { createReplicaTargets, type ReplicaTargets } from './replica-targets.ts'
import {
  addMove,
  addShortages,
  markNodeCordoned,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'

/** The VMs and volumes that could not be moved off a node. */
export interface DrainLeftovers {
  readonly vms: readonly PlacedVm[]
  readonly volumes: readonly PlacedVolume[]
}

/** Cordons a node and moves its VMs and replicas elsewhere. Returns those that could not move. */
export function simulateNodeDrain(
  simulation: WhatIfSimulation,
  node: number,
  effects: StepEffects,
): DrainLeftovers {
  const { fleet } = simulation
  markNodeCordoned(simulation, node)

  const chooser = createChooser(fleet)
  const remainingVms: PlacedVm[] = []
  for (const vm of fleet.vms.byName((placed) => placed.node === node)) {
    const hasMigrated = !vm.pinned && tryMigrate(simulation, chooser, vm, effects)
    if (!hasMigrated) remainingVms.push(vm)
  }

  const remainingVolumes = moveReplicas(simulation, node, effects)

  // A VM that found no room beside its other replicas may fit beside those that have just moved.
  const stuckVms = remainingVms.filter(
    (vm) => vm.pinned || !tryMigrate(simulation, chooser, vm, effects),
  )

  reassignFailoverNodes(simulation)
  return { vms: stuckVms, volumes: remainingVolumes }
}

/**
 * Migrates a VM off its node, and returns false if it fits nowhere. Also reserves a failover node,
 * if the VM's failover mode calls for one and there is capacity for both.
 */
function tryMigrate(
  simulation: WhatIfSimulation,
  chooser: Chooser,
  vm: PlacedVm,
  effects: StepEffects,
): boolean {
  const { fleet, rules } = simulation

  // Release the VM's failover reservation, so that it does not count against the new placement.
  const withoutFailover = { ...vm, failoverNode: -1 }
  fleet.putVm(withoutFailover)

  const vmRules = rules.vm(vm.name)
  const movingVolumes = volumesMovingWithVm(simulation, vm)
  const request = migrationRequest(simulation, withoutFailover, movingVolumes, vmRules.nodes)

  // In a drain, any node may be the failover node, even if it has no replica of the VM's volumes.
  const failoverMode = vmRules.failoverMode === 'Replica' ? 'Any' : vmRules.failoverMode

  // Try with a failover node first, then without. If both fail, restore the VM's reservation.
  const choice = chooser.choose({ ...request, failoverMode }) ?? chooser.choose(request)
  if (!choice) {
    fleet.putVm(vm)
    return false
  }

  // Record the replica moves first, because the migration has to wait for them.
  const replicaMoveNumbers = movingVolumes.map((volume, index) => {
    // A moving volume has a single replica. `choice.pools` is in the order of `movingVolumes`.
    const sourcePool = volume.pools[0]!
    const targetPool = choice.pools[index]![0]!
    fleet.putVolume({ ...volume, pools: [targetPool] })
    return addReplicaMove(
      simulation,
      volume,
      sourcePool,
      targetPool,
      'its VM requires a local replica',
      effects,
    )
  })

  fleet.putVm({ ...withoutFailover, node: choice.node, failoverNode: choice.failoverNode })

  const { name: toNode } = fleet.nodes[choice.node]!
  addMove(effects, {
    kind: 'Migrate',
    subject: `vm/${vm.name}`,
    fromNode: fleet.nodes[vm.node]!.name,
    toNode,
    copiedBytes: vmMemoryBytes(vm),
    reason: `${toNode} takes ${describeVmNeeds(fleet, vm)}`,
    after: replicaMoveNumbers,
  })

  return true
}

/** A scheduler request for a VM's new node, and for new pools for the volumes that move with it. */
function migrationRequest(
  simulation: WhatIfSimulation,
  vm: PlacedVm,
  movingVolumes: ReturnType<typeof volumesMovingWithVm>,
  allowedNodes: Uint8Array | undefined,
): VmRequest {
  const request = vmPlacementRequest(simulation, vm, allowedNodes)

  // The moving volumes are requested as if they were new.
  const volumes = movingVolumes.map((volume) => singleReplicaRequest(simulation, volume))

  // `attached` draws the VM toward existing replicas, so it must cover only the volumes that stay.
  const vmWithStayingVolumes = withoutVolumes(vm, movingVolumes)
  const { attached } = vmPlacementRequest(simulation, vmWithStayingVolumes, allowedNodes)
  return { ...request, volumes, attached }
}

/**
 * The volumes that must move along with a VM that requires local data: those whose only replica is
 * on the node that the VM leaves.
 */
function volumesMovingWithVm(
  { fleet, rules }: WhatIfSimulation,
  { node, name, volumes }: PlacedVm,
): PlacedVolume[] {
  if (rules.vm(name).locality !== 'Required') return []
  return volumes
    .flatMap((volume) => fleet.volumes.get(volume) ?? [])
    .filter(({ pools }) => pools.length === 1 && fleet.poolNode[pools[0]!] === node)
}

function withoutVolumes(vm: PlacedVm, omitted: readonly PlacedVolume[]): PlacedVm {
  const names = new Set(omitted.map(({ name }) => name))
  return { ...vm, volumes: vm.volumes.filter((name) => !names.has(name)) }
}

/** A scheduler request that finds a new pool for the only replica of an existing volume. */
function singleReplicaRequest(
  { rules }: WhatIfSimulation,
  { name, sizeBytes }: PlacedVolume,
): VolumeRequest {
  const { pools, spread } = rules.replicaConstraints(name)
  return { name, sizeBytes, replicas: 1, pools, spread, preference: undefined }
}

/**
 * Moves each replica on a draining node to the least full allowed pool, and records the moves and
 * any storage shortage in `effects`. Returns the volumes whose replica has to stay, because the
 * volume is pinned, has no readable copy, or fits in no pool.
 */
function moveReplicas(
  simulation: WhatIfSimulation,
  node: number,
  effects: StepEffects,
): PlacedVolume[] {
  const { fleet } = simulation
  const finder = createReplicaTargets(simulation)
  const remaining: PlacedVolume[] = []
  let missingBytes = 0
  const isOnNode = (pool: number) => fleet.poolNode[pool] === node
  for (const volume of fleet.volumes.byName(({ pools }) => pools.some(isOnNode))) {
    const replicaIndex = volume.pools.findIndex(isOnNode)
    const sourcePool = volume.pools[replicaIndex]!
    const targetPool = findTargetPool(simulation, finder, volume, sourcePool)
    const mustStay = targetPool < 0
    if (mustStay) {
      remaining.push(volume)
      // More storage would not let a pinned volume move.
      if (!volume.pinned) missingBytes += volume.sizeBytes
      continue
    }

    fleet.putVolume({ ...volume, pools: volume.pools.with(replicaIndex, targetPool) })
    finder.changed(targetPool)
    addReplicaMove(
      simulation,
      volume,
      sourcePool,
      targetPool,
      'the least full pool its rules allow',
      effects,
    )
  }

  if (missingBytes > 0) {
    addShortages(effects, [{ resource: 'storage_bytes', where: '', missing: missingBytes }])
  }

  return remaining
}

/** The index of the pool to which a volume's replica in `sourcePool` can move; -1 if it cannot. */
function findTargetPool(
  { down, fleet, rules }: WhatIfSimulation,
  finder: ReplicaTargets,
  volume: PlacedVolume,
  sourcePool: number,
): number {
  const copies = rules.copies(volume.name)
  const hasReadableCopy = nodesWithData(fleet, volume, copies, down).length > 0
  if (volume.pinned || !hasReadableCopy) return -1

  const otherReplicaNodes = volume.pools
    .filter((pool) => pool !== sourcePool)
    .map((pool) => fleet.poolNode[pool]!)

  return finder.find(volume, otherReplicaNodes)
}

/** Records the move of a replica between two pools in `effects`, and returns the move's number. */
function addReplicaMove(
  { fleet }: WhatIfSimulation,
  { name, sizeBytes }: PlacedVolume,
  sourcePool: number,
  targetPool: number,
  reason: string,
  effects: StepEffects,
): number {
  return addMove(effects, {
    kind: 'Replica',
    subject: `volume/${name}`,
    fromNode: fleet.nodes[fleet.poolNode[sourcePool]!]!.name,
    fromPool: fleet.pools[sourcePool]!.name,
    toNode: fleet.nodes[fleet.poolNode[targetPool]!]!.name,
    toPool: fleet.pools[targetPool]!.name,
    copiedBytes: sizeBytes,
    reason,
  })
}
