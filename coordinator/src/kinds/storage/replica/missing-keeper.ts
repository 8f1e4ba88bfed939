/**
 * Prepares a recovered state for keepers whose archives were not read. The leader may have reached
 * only these nodes in its last moments, and let them write alone. No other log has the grant.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import {
  createDraft,
  dataReplicas,
  isProvableWithout,
  recordedCopies,
  type Stamp,
  type StateView,
  type Write,
} from '../../../state/index.ts'
import { hasSynced } from './preconditions.ts'
import { findSoleCopy, soleCopyOn, withSoleCopy } from './sole-copies.ts'
import { findReplica } from './status.ts'
import { putVolume, touchNodes } from './volume-record.ts'
import { activeWriters, withWriter } from './writers.ts'

/** Yields one transaction at a time. Each must be applied to `state` before the next is taken. */
export function* missingKeeperWrites(
  state: StateView,
  missing: readonly string[],
  stamp: Stamp,
): Generator<readonly Write[]> {
  for (const node of missing) {
    const draft = createDraft(state, stamp)

    // If the node returns with orders that the log lacks, only those are in doubt.
    draft.put('node', node, { ...draft.get('node', node)!, missedRestore: true })

    const message = 'the cluster state was recovered without the archive of this node'
    draft.event('Warning', 'RecoveredWithoutNode', `node/${node}`, message)
    yield draft.decision({}).writes
  }

  for (const name of new Set(missing.flatMap((node) => [...state.nodeIndex.volumesOn(node)]))) {
    const volume = state.volumes.get(name)!
    const marked = withPossibleGrants(volume, missing, stamp.now)
    if (marked === volume) continue

    const draft = createDraft(state, stamp)
    putVolume(draft, marked)
    touchNodes(draft, marked)
    yield draft.decision({}).writes
  }
}

function withPossibleGrants(original: Volume, missing: readonly string[], now: number): Volume {
  const { meta, status } = original
  const isReplicated = status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)
  if (!isReplicated || meta.deletionRequestedAt !== undefined) return original

  const holders = possibleSoleCopies(original, missing)
  let volume = original
  for (const replica of holders) {
    const copy = findSoleCopy(volume, replica.node) ?? soleCopyOn(replica, 'Guarded', now)

    // "Ending" gives no grant, but its peers cannot outvote a writer that may still have one.
    const mayHaveGrant = copy.stage === 'Guarded' && isWriter(volume, replica.node)
    volume = withSoleCopy(volume, mayHaveGrant ? { ...copy, stage: 'Ending' } : copy)
  }

  // A remaining writer may have been replaced, and must not get a grant for its older data.
  for (const writer of holders.length > 0 ? activeWriters(volume) : []) {
    if (missing.includes(writer.node)) continue

    volume = withWriter(volume, writer.node, { ...writer, isUnconfirmed: true })
  }

  return volume
}

/** The replicas to list, so that they account for every write that was or may have been made. */
function possibleSoleCopies(volume: Volume, missing: readonly string[]): readonly Replica[] {
  const { retiredNodes = [], soleCopies = [] } = volume.status
  const isMissing = ({ node }: { readonly node: string }): boolean => missing.includes(node)

  // Any confirmed writer can get a grant. A second primary may have writes that it lacks.
  const writers = activeWriters(volume)
  if (writers.some((writer) => isMissing(writer) && !writer.isUnconfirmed)) {
    return writers.flatMap(({ node }) => findReplica(volume, node) ?? [])
  }

  // Other replicas become the writer only if they can prove by themselves that they are current.
  const replicas = dataReplicas(volume)
  const remaining = replicas.filter((replica) => !isMissing(replica)).map(({ node }) => node)
  const record = { copies: recordedCopies(volume), retiredCount: retiredNodes.length, soleCopies }
  return isProvableWithout(record, remaining) ? replicas.filter(isMissing).filter(hasSynced) : []
}

function isWriter(volume: Volume, node: string): boolean {
  return activeWriters(volume).some((writer) => writer.node === node)
}
