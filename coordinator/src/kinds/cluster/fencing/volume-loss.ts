/** Predicts whether a volume stays available if nodes fail. */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas, requiredCopies, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'
import { findReplica } from '../../storage/replica/status.ts'
import { activeWriters } from '../../storage/replica/writers.ts'
import { type ControlPlane, outagesWithout } from '../node/control-plane.ts'
import { type TakeoverObstacle, whyNoSurvivor } from './survivor.ts'

/** Nodes that fail together. */
export interface NodeLoss {
  readonly nodes: readonly string[]
  /** Whether a coordinator and its store would remain. */
  readonly keepsControlPlane: boolean
}

/** The loss of these nodes, with its effect on the control plane. */
export function lossOf(plane: ControlPlane, nodes: readonly string[]): NodeLoss {
  return { nodes, keepsControlPlane: outagesWithout(plane, nodes).length === 0 }
}

/** Why a volume would be unavailable. */
export type VolumeOutage = TakeoverObstacle | 'SingleReplica' | 'WaitsForCoordinator'

/** Why the volume would become unavailable; undefined if it would not. */
export function whyVolumeStops(
  state: StateView,
  volume: Volume,
  { keepsControlPlane, nodes }: NodeLoss,
): VolumeOutage | undefined {
  const isLost = ({ node }: Pick<Replica, 'node'>): boolean => nodes.includes(node)
  const staying = dataReplicas(volume)
  if (staying.length === 1) return staying.some(isLost) ? 'SingleReplica' : undefined
  if (!staying.some(isLost) && !activeWriters(volume).some(isLost)) return undefined

  const remaining = replicasWithAllWrites(state, volume).filter((replica) => !isLost(replica))
  const writer = continuingWriter(state, volume, nodes, remaining)
  if (writer === undefined) return whyNoSurvivor(state, volume, nodes)

  // A writer needs no proof to continue, but only a coordinator can let it use fewer disks.
  const needsGrant = remaining.length < (requiredCopies(state, volume, writer) ?? 1)
  return needsGrant && !keepsControlPlane ? 'WaitsForCoordinator' : undefined
}

/** The node of a writer that survives the loss, and could be granted a sole copy if need be. */
function continuingWriter(
  state: StateView,
  volume: Volume,
  lost: readonly string[],
  remaining: readonly Replica[],
): string | undefined {
  // Neither of two primaries gets a grant.
  const [writer, second] = activeWriters(volume)
  if (writer?.stage !== 'Attached' || writer.isUnconfirmed || second) return undefined

  const replica = findReplica(volume, writer.node)
  if (!replica || lost.includes(writer.node) || !isOnline(state, writer.node)) return undefined

  // Nor does a writer whose own disk has failed.
  const hasData = isDiskful(replica) ? remaining.includes(replica) : remaining.length > 0
  return hasData ? writer.node : undefined
}
