/** Separates two replicas that an interrupted move has left in one failure domain. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Volume } from '@keelson/shared/model'
import { type Draft, dataReplicas } from '../../../state/index.ts'
import { moveReplica } from './move-start.ts'
import { crowdsDomain, placeMovedReplica } from './move-target.ts'
import { findReplica, withStatus } from './status.ts'
import { putVolume } from './volume-record.ts'

/**
 * Separates two replicas that an interrupted move has left in one failure domain
 * (`status.crowdedNodes`). Starts to move one of them, if it is unused and another domain has
 * space.
 */
export function restoreSpread(draft: Draft, volume: Volume): void {
  const { state } = draft
  const { name } = volume.meta
  const replicas = dataReplicas(volume)
  const crowded = (volume.status.crowdedNodes ?? []).filter(
    (node) =>
      replicas.some((replica) => replica.node === node) &&
      crowdsDomain(state, volume, node, replicas),
  )

  const hasStartedMove = crowded.some((node) => tryMoveToFreeDomain(draft, volume, node))

  // Clear the list if the problem is gone, or as soon as one move has started. If an administrator
  // cancels that move, it is then not started again.
  if (crowded.length === 0 || hasStartedMove) {
    putVolume(draft, withStatus(draft.get('volume', name)!, { crowdedNodes: undefined }))
  }
}

/** Tries to move a node's replica to a free failure domain. Returns whether the move started. */
function tryMoveToFreeDomain(draft: Draft, volume: Volume, fromNode: string): boolean {
  const { stamp, state } = draft
  const { name } = volume.meta

  // An empty `toNode` and `toPool` leave the choice to placement.
  const request = { stamp, volume: name, fromNode, toNode: '', toPool: '', requireDetached: true }
  const leaving = findReplica(volume, fromNode)!
  const staying = dataReplicas(volume).filter((replica) => replica !== leaving)
  try {
    const { place } = placeMovedReplica(state, volume, leaving, request)
    if (crowdsDomain(state, volume, place.node, staying)) return false

    moveReplica(draft, { ...request, toNode: place.node })
    return true
  } catch (error) {
    if (error instanceof KeelsonError) return false
    throw error
  }
}
