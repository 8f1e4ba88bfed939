/** Simulates draining a node: VMs migrate, and replicas are copied before they are removed. */
import { type Chooser, createChooser } from '../choose/index.ts'
import type { PlacedVm, PlacedVolume, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { describeVmNeeds, nodesWithData } from '../guarantee/index.ts'
import { reassignFailoverNodes, vmPlacementRequest } from './heal.ts'
import { vmMemoryBytes } from './node-return.ts'
import { createPoolFinder } from './pool-finder.ts'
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
  const remainingVms = fleet.vms
    .byName((vm) => vm.node === node)
    .filter((vm) => vm.pinned || !tryMigrate(simulation, chooser, vm, effects))

  const remainingVolumes = moveReplicas(simulation, node, effects)
  reassignFailoverNodes(simulation)
  return { vms: remainingVms, volumes: remainingVolumes }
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

  // Volumes that must move with the VM are requested as if they were new. Only the other volumes
  // count as `attached`, which draws the VM toward their existing replicas.
  const vmRules = rules.vm(vm.name)
  const localVolumes = volumesMovingWithVm(simulation, vm)
  const request: VmRequest = {
    ...vmPlacementRequest(simulation, withoutFailover, vmRules.nodes),
    volumes: localVolumes.map((volume) => singleReplicaRequest(simulation, volume)),
    attached: vmPlacementRequest(
      simulation,
      withoutVolumes(withoutFailover, localVolumes),
      vmRules.nodes,
    ).attached,
  }

  // Try with a failover node first, then without. If both fail, restore the VM's reservation.
  const choice =
    chooser.choose({
      ...request,
      failoverMode: vmRules.failoverMode === 'Replica' ? 'Any' : vmRules.failoverMode,
    }) ?? chooser.choose(request)
  if (!choice) {
    fleet.putVm(vm)
    return false
  }

  // Record the replica moves first, because the migration has to wait for them.
  const replicaMoveNumbers = localVolumes.map((volume, index) => {
    const pool = choice.pools[index]![0]!
    fleet.putVolume({ ...volume, pools: [pool] })
    return addReplicaMove(
      simulation,
      volume,
      volume.pools[0]!,
      pool,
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
  const { down, fleet, rules } = simulation
  const finder = createPoolFinder(fleet)
  const remaining: PlacedVolume[] = []
  let missingBytes = 0
  const isOnNode = (pool: number) => fleet.poolNode[pool] === node
  for (const volume of fleet.volumes.byName(({ pools }) => pools.some(isOnNode))) {
    const index = volume.pools.findIndex(isOnNode)
    const votes = rules.votes(volume.name)
    const sourcePool = volume.pools[index]!
    const otherReplicaNodes = volume.pools
      .filter((pool) => pool !== sourcePool)
      .map((pool) => fleet.poolNode[pool]!)

    const readable = nodesWithData(fleet, volume, votes, down).length > 0
    const canMove = !volume.pinned && readable
    const targetPool = canMove
      ? finder.find(
          volume,
          rules.replicaConstraints(volume.name),
          otherReplicaNodes,
          votes.tiebreakers,
        )
      : -1
    if (targetPool < 0) {
      remaining.push(volume)
      if (!volume.pinned) missingBytes += volume.sizeBytes
      continue
    }

    fleet.putVolume({ ...volume, pools: volume.pools.with(index, targetPool) })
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
