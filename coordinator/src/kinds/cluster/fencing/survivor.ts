/** Predicts whether a volume could be taken over on another node after a loss of nodes. */
import type { Volume } from '@keelson/shared/model'
import { canProveWritesWithout, type StateView } from '../../../state/index.ts'
import { replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'

/** Why no remaining replica would be known to have every write. */
export type TakeoverObstacle = 'NoCurrentReplica' | 'SoleCopy' | 'NoVolumeQuorum'

/**
 * Returns undefined if an online replica outside `lost` has every write, and could prove it without
 * those nodes. A volume without DRBD never has one.
 */
export function whyNoSurvivor(
  state: StateView,
  volume: Volume,
  lost: readonly string[],
): TakeoverObstacle | undefined {
  const hasOtherCopy = replicasWithAllWrites(state, volume).some(({ node }) => !lost.includes(node))
  if (!hasOtherCopy) return 'NoCurrentReplica'
  if (canProveWritesWithout(state, volume, lost)) return undefined

  const { soleCopies = [] } = volume.status
  const losesSoleCopy = soleCopies.some(({ node, remote }) => !remote && lost.includes(node))
  return losesSoleCopy ? 'SoleCopy' : 'NoVolumeQuorum'
}
