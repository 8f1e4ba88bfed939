/** Plans moves for replicas that violate their placement rules. They precede all other moves. */
import { COMPLIANT, isDiskful, type Volume } from '@keelson/shared/model'
import type { Fleet } from '../fleet/index.ts'
import type { PlannedMove } from '../rebalance-search/index.ts'
import type { FleetView } from '../view/index.ts'
import { brokenVolumeRules } from '../volume-compliance.ts'
import { createPoolFinder, placedRules } from '../whatif/index.ts'

/** A move that keeps a rule again. */
export interface Repair extends PlannedMove {
  /** The rule that is broken, in one sentence. */
  readonly why: string
}

/** What repairs may cost. */
export interface RepairLimits {
  readonly budgetBytes: number
  readonly maximumMoves: number
  /** 1 for participating nodes. */
  readonly nodes: Uint8Array
}

/**
 * One move for each volume whose record says that it breaks a rule, as far as there is a place.
 * The fleet is as it is after them.
 */
export function planRepairs(view: FleetView, fleet: Fleet, limits: RepairLimits): Repair[] {
  const repairs: Repair[] = []
  const repair = createRepairer(view, fleet, limits.nodes)
  let leftBytes = limits.budgetBytes
  for (const volume of view.state.volumes.values()) {
    const verdict = volume.status.conditions.find(({ type }) => type === COMPLIANT)
    if (verdict?.status !== 'False' || volume.spec.sizeBytes > leftBytes) continue
    if (repairs.length === limits.maximumMoves) break

    const move = repair(volume)
    if (!move) continue

    leftBytes -= move.copiedBytes
    repairs.push({ ...move, number: repairs.length + 1, step: repairs.length + 1 })
  }

  return repairs
}

function createRepairer(view: FleetView, fleet: Fleet, nodes: Uint8Array) {
  const rules = placedRules(view)
  const finder = createPoolFinder(fleet)
  const { poolNode } = fleet

  return (record: Volume): Omit<Repair, 'number' | 'step'> | undefined => {
    const { meta, status } = record
    const volume = fleet.volumes.get(meta.name)
    if (!volume || volume.pinned) return undefined

    const [broken] = brokenVolumeRules(view.state, record)
    if (!broken) return undefined

    // An attached replica moves last: its node is where the data is needed.
    const isUsed = (node: string) => status.attachments?.some((one) => one.node === node) ?? false
    const leaving = status.replicas
      .filter((one) => isDiskful(one) && broken.nodes.includes(one.node))
      .sort((a, b) => Number(isUsed(a.node)) - Number(isUsed(b.node)))

    for (const { node } of leaving) {
      const fromPool = volume.pools.find((pool) => fleet.nodes[poolNode[pool]!]!.name === node)
      if (fromPool === undefined || nodes[poolNode[fromPool]!] !== 1) continue

      const beside = volume.pools.filter((pool) => pool !== fromPool).map((pool) => poolNode[pool]!)
      const { tiebreakers } = rules.votes(meta.name)
      const toPool = finder.find(volume, rules.room(meta.name), beside, tiebreakers)
      if (toPool < 0 || nodes[poolNode[toPool]!] !== 1) continue

      const pools = volume.pools.map((pool) => (pool === fromPool ? toPool : pool))
      fleet.putVolume({ ...volume, pools })
      finder.changed(toPool)
      return {
        kind: 'Replica',
        subject: meta.name,
        why: broken.why,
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
