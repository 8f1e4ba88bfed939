/**
 * Prepares a recovered state for nodes whose orders no replayed log shows: the keepers whose
 * archives were not read, and the nodes that keep none. The leader may have reached only these in
 * its last moments. It may have promoted them and let them write alone.
 */
import type { PossibleWriter, Replica, Volume } from '@keelson/shared/model'
import {
  createDraft,
  type Draft,
  dataReplicas,
  isProvableWithout,
  isReplicated,
  recordedCopies,
  type Stamp,
  type StateView,
  type Write,
} from '../../../state/index.ts'
import { hasSynced } from './preconditions.ts'
import { findSoleCopy, soleCopyOn, withSoleCopy, withUnknownWriter } from './sole-copies.ts'
import { findReplica } from './status.ts'
import { putVolume, touchNodes } from './volume-record.ts'
import { activeWriters, lacksDisks, withWriter } from './writers.ts'

/** Yields one transaction at a time. Each must be applied to `state` before the next is taken. */
export function* missingKeeperWrites(
  state: StateView,
  { keepers, missing }: Readonly<Record<'keepers' | 'missing', readonly string[]>>,
  stamp: Stamp,
): Generator<readonly Write[]> {
  const hasReplica = (node: string): boolean =>
    [...state.nodeIndex.volumesOn(node)].some((name) => isReplicated(state.volumes.get(name)!))

  // Most of these are running, and marks for all would doubt nearly every volume. The cluster
  // therefore holds until each has reported or is offline, and marks only for the latter.
  const others = state.nodes
    .sortedIds()
    .filter((one) => !keepers.includes(one) && hasReplica(one) && mayHaveLaterOrders(state, one))

  const hold = others.length > 0 && { awaitsReport: true as const }

  for (const node of [...missing, ...others]) {
    const draft = createDraft(state, stamp)

    // If the node returns with orders that the log lacks, only those are in doubt.
    draft.put('node', node, { ...draft.get('node', node)!, missedRestore: true, ...hold })

    if (missing.includes(node)) {
      const message = 'the cluster state was recovered without the archive of this node'
      draft.event('Warning', 'RecoveredWithoutNode', `node/${node}`, message)
    }

    yield draft.decision({}).writes
  }

  for (const name of hold ? [] : volumesInDoubt(state, missing)) {
    const draft = createDraft(state, stamp)
    doubtVolume(draft, name, missing)
    yield draft.decision({}).writes
  }
}

/**
 * A node that is marked as lost cannot connect, so a state with that mark has all of its orders.
 * One that an earlier recovery still awaits keeps the doubts of that one.
 */
export function mayHaveLaterOrders(state: StateView, node: string): boolean {
  const record = state.table('node').get(node)
  return record?.meta.deletionRequestedAt === undefined || record.awaitsReport === true
}

/** The volumes to which these nodes may have written without a record. */
export function volumesInDoubt(state: StateView, nodes: readonly string[]): string[] {
  const names = new Set(nodes.flatMap((node) => [...state.nodeIndex.volumesOn(node)]))
  return [...names].filter((name) => {
    const volume = state.volumes.get(name)!
    return withPossibleGrants(volume, nodes, 0) !== volume
  })
}

/** Records the grants that these nodes may have had. */
export function doubtVolume(draft: Draft, name: string, nodes: readonly string[]): void {
  const marked = withPossibleGrants(draft.get('volume', name)!, nodes, draft.stamp.now)
  putVolume(draft, marked)
  touchNodes(draft, marked)
}

function withPossibleGrants(original: Volume, missing: readonly string[], now: number): Volume {
  if (!isReplicated(original) || original.meta.deletionRequestedAt !== undefined) return original

  const holders = possibleSoleCopies(original, missing)
  let volume = original
  for (const replica of holders) {
    const copy = findSoleCopy(volume, replica.node) ?? soleCopyOn(replica, 'Guarded', now)

    // "Ending" gives no grant, but its peers cannot outvote a writer that may still have one.
    const mayHaveGrant = copy.stage === 'Guarded' && isWriter(volume, replica.node)
    volume = withSoleCopy(volume, mayHaveGrant ? { ...copy, stage: 'Ending' } : copy)
  }

  // Such a node may be stale just as well, so it must not count as current by itself.
  const isUnknown = possibleSuccessors(original, missing).some((one) => !holders.includes(one))
  if (isUnknown) volume = withUnknownWriter(volume, now)

  // A writer that may have been replaced must not get a grant for its older data.
  for (const writer of isUnknown || holders.length > 0 ? activeWriters(volume) : []) {
    if (!isUnknown && missing.includes(writer.node)) continue

    volume = withWriter(volume, writer.node, { ...writer, isUnconfirmed: true })
  }

  return volume
}

/** The missing replicas that were current, and may have got a grant. */
function possibleSoleCopies(volume: Volume, missing: readonly string[]): readonly Replica[] {
  const { retiredNodes = [], soleCopies = [] } = volume.status
  const isMissing = ({ node }: { readonly node: string }): boolean => missing.includes(node)

  // Any confirmed writer can get a grant. A second primary may have writes that it lacks.
  const writers = activeWriters(volume)
  if (writers.some((writer) => isMissing(writer) && !writer.isUnconfirmed)) {
    return writers.flatMap(({ node }) => findReplica(volume, node) ?? [])
  }

  // These can prove by themselves that they are current.
  const replicas = dataReplicas(volume)
  const remaining = replicas.filter((replica) => !isMissing(replica)).map(({ node }) => node)
  const record = { copies: recordedCopies(volume), retiredCount: retiredNodes.length, soleCopies }
  return isProvableWithout(record, remaining) ? replicas.filter(isMissing).filter(hasSynced) : []
}

/**
 * The missing replicas and clients that may have become the writer. DRBD compares and syncs them
 * without any order to their peers, so only a writer that cannot have ended rules that out.
 */
function possibleSuccessors(volume: Volume, missing: readonly string[]): readonly Replica[] {
  const isMissing = ({ node }: { readonly node: string }): boolean => missing.includes(node)

  // A writer that has had no further order ends only if the missing nodes suffice to cut it off.
  // With a grant, nobody can both refuse it and be compared with it.
  const hasStayed = (writer: PossibleWriter): boolean =>
    writer.stage === 'Attached' &&
    !isMissing(writer) &&
    (findSoleCopy(volume, writer.node)?.stage === 'Alone' ||
      !lacksDisks(volume, writer.node, isMissing))

  if (dataReplicas(volume).length < 2 || activeWriters(volume).some(hasStayed)) return []
  return volume.status.replicas.filter((one) => isMissing(one) && one.phase !== 'Deleting')
}

function isWriter(volume: Volume, node: string): boolean {
  return activeWriters(volume).some((writer) => writer.node === node)
}
