/** Computes the replicas that a volume keeps when nodes are lost, and whether they suffice. */
import { copiesFor, isProvableWithout } from '../../state/index.ts'
import type { Fleet, PlacedVolume } from '../fleet/index.ts'
import type { VolumeCopies } from './rules.ts'

/** The state of a volume after a loss of nodes. */
export interface VolumeSurvival {
  /** Data replicas before the loss, without those that are leaving. */
  readonly total: number
  /** Those of them on the surviving nodes. */
  readonly replicas: number
  /** Surviving replicas that are up to date. */
  readonly upToDate: number
  /** Whether the node of a sole copy is lost. */
  readonly losesSoleCopy: boolean
  /** Whether the surviving replicas are known to have every write. */
  readonly usable: boolean
}

/** Counts a volume's surviving replicas. `lost` has 1 for every lost node row. */
export function evaluateVolumeSurvival(
  { poolNode }: Fleet,
  volume: PlacedVolume,
  { copies, leaving, retiredCount, soleCopies, stale }: VolumeCopies,
  lost: Uint8Array,
): VolumeSurvival {
  const missingNodes: number[] = []
  let total = 0
  let replicas = 0
  for (const pool of volume.pools) {
    if (leaving.includes(pool)) continue

    const node = poolNode[pool]!
    total++
    if (lost[node] !== 1) replicas++
    if (lost[node] === 1 || stale.includes(pool)) missingNodes.push(node)
  }

  // A diskless writer that survives knows which replicas have its writes.
  const keepsRemoteWriter =
    soleCopies.length > 0 && soleCopies.every(({ node, remote }) => remote && lost[node] === 0)

  const record = { copies: copies ?? copiesFor(total), retiredCount, soleCopies }
  const upToDate = total - missingNodes.length
  return {
    total,
    replicas,
    upToDate,
    losesSoleCopy: soleCopies.some(({ node, remote }) => !remote && lost[node] === 1),
    usable: upToDate > 0 && (keepsRemoteWriter || isProvableWithout(record, missingNodes)),
  }
}

/** Rows of the surviving nodes that have an up-to-date replica of a volume. */
export function nodesWithData(
  { poolNode }: Fleet,
  { pools }: PlacedVolume,
  { leaving, stale }: VolumeCopies,
  lost: Uint8Array,
): number[] {
  return pools
    .filter((pool) => lost[poolNode[pool]!] !== 1)
    .filter((pool) => !stale.includes(pool) && !leaving.includes(pool))
    .map((pool) => poolNode[pool]!)
}
