/** Simulates rebuilding the lost replicas of volumes that are still readable. */
import type { Impact } from '@keelson/shared/model'
import { formatSize } from '@keelson/shared/model'
import type { Fleet, PlacedVolume } from '../fleet/index.ts'
import { createReplicaTargets, type ReplicaTargets } from './replica-targets.ts'
import {
  addMove,
  addShortages,
  rememberOriginalPlacement,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'

/**
 * Replaces each replica on a failed node with a new replica in the least full allowed pool. Skips
 * the `unusable` volumes.
 */
export function rebuildReplicas(
  simulation: WhatIfSimulation,
  volumes: readonly PlacedVolume[],
  unusable: ReadonlyMap<string, unknown>,
  effects: StepEffects,
): void {
  const finder = createReplicaTargets(simulation)
  let missingBytes = 0
  for (const volume of volumes) {
    if (unusable.has(volume.name)) continue

    const unplacedReplicas = rebuildVolume(simulation, finder, volume, effects)
    missingBytes += unplacedReplicas * volume.sizeBytes
  }

  if (missingBytes > 0) {
    addShortages(effects, [{ resource: 'storage_bytes', where: '', missing: missingBytes }])
  }
}

/**
 * Replaces a volume's replicas on failed nodes, and records the moves and the loss of redundancy in
 * `effects`. Returns the number of lost replicas for which no pool was found.
 */
function rebuildVolume(
  { down, fleet, rules, volumesBefore }: WhatIfSimulation,
  finder: ReplicaTargets,
  volume: PlacedVolume,
  effects: StepEffects,
): number {
  const isUp = (node: number) => down[node] !== 1

  const { leaving } = rules.copies(volume.name)
  const poolsAfterRebuild = [...volume.pools]
  const stayingPools = volume.pools.filter((pool) => !leaving.includes(pool))
  const replicaNodes = stayingPools.map((pool) => fleet.poolNode[pool]!).filter(isUp)
  const leavingNodes = leaving.map((pool) => fleet.poolNode[pool]!).filter(isUp)

  const newPoolNames: string[] = []
  let missingCount = 0
  for (const [replicaIndex, oldPool] of volume.pools.entries()) {
    const oldNode = fleet.poolNode[oldPool]!
    if (isUp(oldNode) || leaving.includes(oldPool)) continue

    const targetPool = finder.find(volume, [...replicaNodes, ...leavingNodes])
    if (targetPool < 0) {
      missingCount++
      continue
    }

    poolsAfterRebuild[replicaIndex] = targetPool
    replicaNodes.push(fleet.poolNode[targetPool]!)

    const cause = `the replica on ${fleet.nodes[oldNode]!.name} is lost`
    newPoolNames.push(recordNewReplica(fleet, volume, targetPool, cause, effects))
  }

  if (newPoolNames.length > 0) {
    rememberOriginalPlacement(volumesBefore, volume)
    fleet.putVolume({ ...volume, pools: poolsAfterRebuild })
    for (const pool of [...poolsAfterRebuild, ...volume.pools]) finder.changed(pool)
  }

  const lostCount = newPoolNames.length + missingCount
  if (lostCount > 0) {
    const staying = { ...volume, pools: stayingPools }
    effects.impacts.push(redundancyImpact(staying, replicaNodes.length, newPoolNames, missingCount))
  }

  return missingCount
}

/** Records in `effects` that a replica is rebuilt in a pool, and returns "<node>/<pool>". */
function recordNewReplica(
  fleet: Fleet,
  { name, sizeBytes }: PlacedVolume,
  pool: number,
  cause: string,
  effects: StepEffects,
): string {
  const toNode = fleet.nodes[fleet.poolNode[pool]!]!.name
  const toPool = fleet.pools[pool]!.name
  const percentFull = Math.round(
    (100 * (fleet.poolProvisioned[pool]! + sizeBytes)) / fleet.poolCapacity[pool]!,
  )

  addMove(effects, {
    kind: 'AddReplica',
    subject: `volume/${name}`,
    toNode,
    toPool,
    copiedBytes: sizeBytes,
    reason: `${cause}; ${toNode}/${toPool} becomes ${percentFull} % full`,
  })

  return `${toNode}/${toPool}`
}

/**
 * Describes a volume's loss of redundancy: temporary if every lost replica is rebuilt, and lasting
 * if `missingCount` replicas found no pool. `replicaCount` includes the rebuilt replicas.
 */
function redundancyImpact(
  { name, pools, sizeBytes }: PlacedVolume,
  replicaCount: number,
  newPoolNames: readonly string[],
  missingCount: number,
): Impact {
  const subject = `volume/${name}`
  const size = formatSize(sizeBytes)
  if (missingCount === 0) {
    const survivorCount = replicaCount - newPoolNames.length
    const targets = newPoolNames.join(' and ')
    return {
      subject,
      kind: 'RedundancyReduced',
      reason: `${survivorCount} of ${pools.length} replicas until ${size} are copied to ${targets}`,
    }
  }

  return {
    subject,
    kind: 'RedundancyLost',
    reason: `${replicaCount} of ${pools.length} replicas: no allowed pool has capacity for ${size} more`,
  }
}
