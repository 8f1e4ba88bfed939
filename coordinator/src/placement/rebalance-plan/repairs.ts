/** Plans moves for replicas that violate their placement rules. They precede all other moves. */
import { COMPLIANT, isDiskful, type Volume } from '@keelson/shared/model'
import type { Fleet } from '../fleet/index.ts'
import type { PlannedMove } from '../rebalance-search/index.ts'
import type { FleetView } from '../view/index.ts'
import { brokenVolumeRules } from '../volume-compliance.ts'
import { createPoolFinder, placedRules } from '../whatif/index.ts'

/** A replica move that fixes a placement rule violation. */
export interface Repair extends PlannedMove {
  /** The rule that is broken, in one sentence. */
  readonly why: string
}

/** The limits on all repairs of a plan together. */
export interface RepairLimits {
  readonly budgetBytes: number
  readonly maximumMoves: number
  /** 1 for participating nodes. */
  readonly nodes: Uint8Array
}

/**
 * Plans one move for each volume that is marked non-compliant, if a suitable pool exists. Applies
 * the moves to `fleet`.
 */
export function planRepairs(view: FleetView, fleet: Fleet, limits: RepairLimits): Repair[] {
  const repairs: Repair[] = []
  const planRepair = createRepairer(view, fleet, limits.nodes)
  let remainingBytes = limits.budgetBytes
  for (const volume of view.state.volumes.values()) {
    const compliance = volume.status.conditions.find(({ type }) => type === COMPLIANT)
    if (compliance?.status !== 'False' || volume.spec.sizeBytes > remainingBytes) continue
    if (repairs.length === limits.maximumMoves) break

    const move = planRepair(volume)
    if (!move) continue

    remainingBytes -= move.copiedBytes

    // Each repair is a step of its own.
    const number = repairs.length + 1
    repairs.push({ ...move, number, step: number })
  }

  return repairs
}

/**
 * Returns a function that plans one replica move to fix a volume's first placement rule violation,
 * and applies the move to `fleet`. Source and target nodes must be marked 1 in `participating`.
 * That function returns undefined if the volume is pinned or compliant, or if no pool is suitable.
 */
function createRepairer(view: FleetView, fleet: Fleet, participating: Uint8Array) {
  const rules = placedRules(view)
  const finder = createPoolFinder(fleet)
  const { poolNode } = fleet
  const nodeNameOf = (pool: number) => fleet.nodes[poolNode[pool]!]!.name
  const isOnParticipatingNode = (pool: number) => participating[poolNode[pool]!] === 1

  return (record: Volume): Omit<Repair, 'number' | 'step'> | undefined => {
    const { meta } = record
    const volume = fleet.volumes.get(meta.name)
    if (!volume || volume.pinned) return undefined

    const [violation] = brokenVolumeRules(view.state, record)
    if (!violation) return undefined

    for (const { node: nodeName } of replicasInMoveOrder(record, violation.nodes)) {
      const fromPool = volume.pools.find((pool) => nodeNameOf(pool) === nodeName)
      if (fromPool === undefined || !isOnParticipatingNode(fromPool)) continue

      const otherReplicaNodes = volume.pools
        .filter((pool) => pool !== fromPool)
        .map((pool) => poolNode[pool]!)

      const toPool = finder.find(volume, rules.replicaConstraints(meta.name), otherReplicaNodes)

      const hasTarget = toPool >= 0 && isOnParticipatingNode(toPool)
      if (!hasTarget) continue

      const pools = volume.pools.map((pool) => (pool === fromPool ? toPool : pool))
      fleet.putVolume({ ...volume, pools })
      finder.changed(toPool)
      return {
        kind: 'Replica',
        subject: meta.name,
        why: violation.why,
        fromPool,
        toPool,
        fromNode: poolNode[fromPool]!,
        toNode: poolNode[toPool]!,
        copiedBytes: volume.sizeBytes,
        memoryBytes: 0,
        gain: 0,
        after: [],
      }
    }

    return undefined
  }
}

/**
 * A volume's diskful replicas on the given nodes, in the order in which to try moving them.
 * Replicas on nodes where the volume is attached come last, because the data is in use there.
 */
function replicasInMoveOrder({ status }: Volume, nodes: readonly string[]) {
  const isAttachedOn = (node: string) =>
    status.attachments?.some((attachment) => attachment.node === node) ?? false

  return status.replicas
    .filter((replica) => isDiskful(replica) && nodes.includes(replica.node))
    .sort((a, b) => Number(isAttachedOn(a.node)) - Number(isAttachedOn(b.node)))
}
