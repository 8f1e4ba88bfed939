/** Simulates the return of a failed node: the workloads that its failure displaced move back. */
import { KeelsonError } from '@keelson/shared/errors'
import { MEMORY, type PlacedVm } from '../fleet/index.ts'
import { evaluateVolumeSurvival } from '../guarantee/index.ts'
import { findAffectedWorkloads, simulateHealing } from './heal.ts'
import {
  addMove,
  createStepEffects,
  restoreNodeCapacity,
  type StepEffects,
  switchClusterModel,
  type WhatIfSimulation,
} from './simulation.ts'

/** Brings a failed node back online. Raises FAILED_PRECONDITION if the node has not failed. */
export function simulateNodeReturn(
  simulation: WhatIfSimulation,
  node: string,
  effects: StepEffects,
): void {
  // A node that was offline before the simulation is rejected by the model's own rules, so switch
  // to a model in which the node is online.
  const oldModel = simulation.model
  const wasOfflineAtStart = oldModel.rules.offline?.[oldModel.fleet.nodeRow(node)] === 1
  if (wasOfflineAtStart) {
    switchClusterModel(simulation, oldModel.change({ type: 'ReturnNode', node }))
  }

  const row = simulation.fleet.nodeRow(node)
  if (simulation.down[row] !== 1 || simulation.removed[row] === 1) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not failed`)
  }

  restoreNodeCapacity(simulation, row)
  restoreOriginalPlacements(simulation, effects)
  resumeStoppedVms(simulation, effects)
  retryUnplaced(simulation, effects)
}

/** Moves each displaced workload back, if all of its original nodes are available again. */
function restoreOriginalPlacements(simulation: WhatIfSimulation, effects: StepEffects): void {
  moveReplicasBack(simulation, effects)
  moveVmsBack(simulation, effects)
}

/**
 * Returns the replicas that were rebuilt after a failure to their original pools, and records the
 * moves. Skips a volume while any of its original nodes is unavailable.
 */
function moveReplicasBack(simulation: WhatIfSimulation, effects: StepEffects): void {
  const { closed: unavailableNodes, fleet, volumesBefore: originalVolumes } = simulation
  for (const [name, original] of originalVolumes) {
    const current = fleet.volumes.get(name)
    if (!current || original.pools.some((pool) => unavailableNodes[fleet.poolNode[pool]!] === 1)) {
      continue
    }

    fleet.putVolume(original)
    originalVolumes.delete(name)

    // A moved replica keeps its position in `pools`, so the two lists line up.
    for (const [replicaIndex, originalPool] of original.pools.entries()) {
      const currentPool = current.pools[replicaIndex]!
      if (currentPool === originalPool) continue

      addMove(effects, {
        kind: 'Replica',
        subject: `volume/${name}`,
        fromNode: fleet.nodes[fleet.poolNode[currentPool]!]!.name,
        fromPool: fleet.pools[currentPool]!.name,
        toNode: fleet.nodes[fleet.poolNode[originalPool]!]!.name,
        toPool: fleet.pools[originalPool]!.name,
        reason: 'the replica is back; only what changed since has to be copied',
      })
    }
  }
}

/** Returns each displaced VM to its original node and failover node, if both are available. */
function moveVmsBack(simulation: WhatIfSimulation, effects: StepEffects): void {
  const { closed: unavailableNodes, fleet, vmsBefore: originalVms } = simulation
  for (const [name, original] of originalVms) {
    const current = fleet.vms.get(name)
    const isOriginUnavailable =
      unavailableNodes[original.node] === 1 ||
      (original.failoverNode >= 0 && unavailableNodes[original.failoverNode] === 1)
    if (!current || isOriginUnavailable) continue

    fleet.putVm(original)
    originalVms.delete(name)
    if (current.node !== original.node) recordMigrationBack(simulation, current, original, effects)
  }
}

/** Records in `effects` the migration of a VM back to its original node. */
function recordMigrationBack(
  { fleet }: WhatIfSimulation,
  current: PlacedVm,
  original: PlacedVm,
  effects: StepEffects,
): void {
  const { name: toNode } = fleet.nodes[original.node]!
  addMove(effects, {
    kind: 'Migrate',
    subject: `vm/${current.name}`,
    fromNode: fleet.nodes[current.node]!.name,
    toNode,
    copiedBytes: vmMemoryBytes(current),
    reason: `${toNode} is back`,
  })
}

/** Bytes that are copied when a VM migrates. */
export function vmMemoryBytes({ amounts }: PlacedVm): number {
  return amounts.reduce((sum, { amount, column }) => (column === MEMORY ? sum + amount : sum), 0)
}

/** Resumes VMs that stopped only because their node or a volume was unavailable. */
function resumeStoppedVms(simulation: WhatIfSimulation, effects: StepEffects): void {
  const { down, fleet, rules, stopped } = simulation
  for (const name of [...stopped]) {
    const vm = fleet.vms.get(name)
    if (!vm || down[vm.node] === 1) continue

    const areVolumesUsable = vm.volumes.every((volume) => {
      const placed = fleet.volumes.get(volume)
      return !placed || evaluateVolumeSurvival(fleet, placed, rules.copies(volume), down).usable
    })
    if (!areVolumesUsable) continue

    stopped.delete(name)

    const { name: node } = fleet.nodes[vm.node]!
    effects.impacts.push({
      subject: `vm/${name}`,
      kind: 'Restarts',
      reason: `it restarts on ${node}`,
    })
  }
}

/**
 * Runs recovery again, after capacity was added, for the workloads that are still on failed nodes.
 * Only successes are added to `effects`, so that remaining problems are not reported again.
 */
export function retryUnplaced(simulation: WhatIfSimulation, effects: StepEffects): void {
  const retryEffects = createStepEffects()
  const existingMoveCount = effects.moves.length
  simulateHealing(simulation, findAffectedWorkloads(simulation, simulation.down), retryEffects)

  for (const impact of retryEffects.impacts) {
    // "RedundancyReduced" is a success here: the volume is degraded only until it is rebuilt.
    if (impact.kind === 'Restarts' || impact.kind === 'RedundancyReduced') {
      effects.impacts.push(impact)
    }
  }

  // The moves are renumbered to follow the existing moves, so shift their prerequisites too.
  for (const { number, ...move } of retryEffects.moves) {
    addMove(effects, {
      ...move,
      after: move.after.map((prerequisite) => prerequisite + existingMoveCount),
    })
  }
}
