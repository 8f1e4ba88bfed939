/** Simulates rebuilding the lost replicas of volumes that are still readable. */
import type { Impact } from '@keelson/shared/model'
import { formatSize } from '@keelson/shared/model'
import type { Fleet, PlacedVolume } from '../fleet/index.ts'
import { createPoolFinder } from './pool-finder.ts'
import {
  addMove,
  addShortages,
  rememberOriginalPlacement,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'

/**
 * Makes up for every replica that is not there, in the least full pool its rules allow; not for
 * those of volumes that are `lost`.
 */
export function rebuildReplicas(
  play: WhatIfSimulation,
  volumes: readonly PlacedVolume[],
  lost: ReadonlyMap<string, unknown>,
  notes: StepEffects,
): void {
  const { down, fleet, rules, volumesBefore } = play
  const finder = createPoolFinder(fleet)
  let missingBytes = 0
  for (const volume of volumes) {
    if (lost.has(volume.name)) continue

    const room = rules.room(volume.name)
    const { tiebreakers } = rules.votes(volume.name)
    const pools = [...volume.pools]
    const nodes = pools.map((pool) => fleet.poolNode[pool]!).filter((node) => down[node] !== 1)
    const made: string[] = []
    let unmade = 0
    for (const [index, pool] of volume.pools.entries()) {
      const from = fleet.poolNode[pool]!
      if (down[from] !== 1) continue

      const found = finder.find(volume, room, nodes, tiebreakers)
      if (found < 0) {
        unmade++
        missingBytes += volume.sizeBytes
        continue
      }

      pools[index] = found
      nodes.push(fleet.poolNode[found]!)
      made.push(
        addReplica(
          fleet,
          volume,
          found,
          `the replica on ${fleet.nodes[from]!.name} is lost`,
          notes,
        ),
      )
    }

    if (made.length > 0) {
      rememberOriginalPlacement(volumesBefore, volume)
      fleet.putVolume({ ...volume, pools })
      for (const pool of [...pools, ...volume.pools]) finder.changed(pool)
    }

    if (made.length + unmade > 0) {
      notes.impacts.push(reducedImpact(volume, nodes.length, made, unmade))
    }
  }

  if (missingBytes > 0) {
    addShortages(notes, [{ resource: 'storage_bytes', where: '', missing: missingBytes }])
  }
}

function addReplica(
  fleet: Fleet,
  { name, sizeBytes }: PlacedVolume,
  pool: number,
  why: string,
  notes: StepEffects,
): string {
  const toNode = fleet.nodes[fleet.poolNode[pool]!]!.name
  const toPool = fleet.pools[pool]!.name
  const fullness = Math.round(
    (100 * (fleet.poolPromised[pool]! + sizeBytes)) / fleet.poolCapacity[pool]!,
  )

  addMove(notes, {
    kind: 'AddReplica',
    subject: `volume/${name}`,
    toNode,
    toPool,
    copiedBytes: sizeBytes,
    reason: `${why}; ${toNode}/${toPool} becomes ${fullness} % full`,
  })

  return `${toNode}/${toPool}`
}

function reducedImpact(
  { name, pools, sizeBytes }: PlacedVolume,
  there: number,
  made: readonly string[],
  unmade: number,
): Impact {
  const subject = `volume/${name}`
  const size = formatSize(sizeBytes)
  if (unmade === 0) {
    return {
      subject,
      kind: 'RedundancyReduced',
      reason: `${there - made.length} of ${pools.length} replicas until ${size} are copied to ${made.join(' and ')}`,
    }
  }

  return {
    subject,
    kind: 'RedundancyLost',
    reason: `${there} of ${pools.length} replicas: no allowed pool has capacity for ${size} more`,
  }
}
