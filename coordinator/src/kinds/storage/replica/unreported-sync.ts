/**
 * Decides whether a new replica may hold the only copy of some writes, although its last report
 * says that it has not synced. The sync may have ended since, and a diskless primary that is cut
 * off from the older replicas then writes to the new one alone.
 */
import { type Replica, type Volume, wasProvisioned } from '@keelson/shared/model'
import { parkedNode, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { seesUpToDate } from './connections.ts'
import { isFresh } from './epochs.ts'
import { dataReplicas, hasSynced, isCurrent } from './preconditions.ts'
import { assessVolume, mayStillWrite } from './safety-rule.ts'

/** Whether deleting `added`, the unsynced target of an add or a move, could lose writes. */
export function mayHaveUnreportedWrites(
  state: StateView,
  original: Volume,
  added: Replica,
): boolean {
  // Bring the records of who may write, and of who has every write, up to date first.
  const volume = assessVolume(state, original)
  const sources = dataReplicas(volume).filter(
    (replica) => replica.node !== added.node && hasSynced(replica),
  )

  // Nothing is lost if the replica never existed, had no source to sync from, or if a source is
  // known to have every acknowledged write.
  const wasNeverCreated = added.phase === 'Failed' && !wasProvisioned(added)
  if (wasNeverCreated || sources.length === 0 || sources.some(isCurrent)) return false

  // A fresh report from `added` says that it has not synced. It cannot have received writes of its
  // own since then if nothing writes, or if no source is left to finish the sync.
  const writers = volume.status.replicas.filter(({ node }) => mayStillWrite(state, volume, node))
  const disconnectedSource = parkedNode(state, volume)
  const canStillSync = sources.some(
    ({ node, phase }) => isOnline(state, node) && phase !== 'Failed' && node !== disconnectedSource,
  )
  if (isFresh(state, added) && (writers.length === 0 || !canStillSync)) return false

  // A primary remembers the data generation that it wrote, so a peer that it reports as UpToDate
  // has its writes.
  const hasAllWrites = (source: Replica): boolean =>
    writers.length > 0 &&
    writers.every((writer) => isFresh(state, writer) && seesUpToDate(writer, source.node))

  return !sources.some(hasAllWrites)
}
