/**
 * Converts volumes to and from schema version 27. Earlier versions mark each replica that may have
 * missed a write, and have tiebreakers. Both directions claim no more than the other form proves:
 * during an upgrade, a coordinator of 0.5.0 may have led since a record was converted back.
 */
import {
  isDiskful,
  isLinked,
  type PossibleWriter,
  phaseOfVolume,
  type Replica,
  type ReplicationState,
  type SoleCopy,
  type SoleCopyStage,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { copiesFor, MINIMUM_COPIES, recordedCopies } from './copies.ts'
import { withSourceBack } from './retired-replicas.ts'

interface OldReplica extends Replica {
  /** The last report that had the state of the disk. */
  readonly lastWords?: Pick<Replica, 'replication'>
  /** Absent and Unsynced mean that it may lack writes. */
  readonly quorumHistory?: 'Absent' | 'Unsynced' | 'Outvoted'
}

interface OldWriter {
  readonly node: string
  readonly stage: 'Attached' | 'Detaching' | 'Released'
  readonly memberships: readonly { voters: readonly string[]; hasQuorum: boolean }[]
  readonly wasOutvoted?: boolean
  /** A later report of the node cancels `wasOutvoted`. */
  readonly lastReportedAt?: number
  /** Not of 0.5.0, which drops it: the peers refuse the node, but it may not stop its guest. */
  readonly mayHaveQuorum?: boolean
  readonly isUnconfirmed?: boolean
}

interface OldVolume extends Omit<Volume, 'status'> {
  readonly status: Omit<Volume['status'], 'replicas' | 'writers'> & {
    readonly isQuorumUntrusted?: boolean
    readonly replicas: readonly OldReplica[]
    readonly writers?: readonly OldWriter[]
  }
}

/** Equals no epoch that a node is sent. */
const STALE_EPOCH = -1

const hasData = (replica: Replica): boolean => isDiskful(replica) && replica.phase !== 'Deleting'

const isPrimary = (replica?: Replica): boolean => replica?.replication?.role === 'Primary'

const usesDrbd = ({ status }: OldVolume | Volume): boolean =>
  status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)

/** Lists each writer as a sole copy, until it proves that its writes are on enough disks. */
export function withSoleCopies(stored: unknown): Volume {
  const volume = stored as OldVolume
  if (!usesDrbd(volume)) return stored as Volume

  // A coordinator of 0.5.0 keeps the newer fields without updating them.
  const { copies, isQuorumUntrusted, soleCopies: _, writers: __, ...kept } = volume.status
  const { retiredNodes: allRetired = [], ...status } = kept
  const writers = writersOf(volume)
  const soleCopies = soleCopiesOf(volume, writers)

  // A deleted disk can never be compared, and another one has its writes.
  const retiredNodes = allRetired.filter(
    (node) =>
      soleCopies.length === 0 ||
      status.replicas.some((one) => one.node === node && one.phase === 'Deleting'),
  )

  const converted: Volume = {
    ...volume,
    status: {
      ...status,
      replicas: status.replicas.map(convertReplica),
      ...(writers.length > 0 && { writers }),
      ...(soleCopies.length > 0 && { soleCopies }),
      ...(retiredNodes.length > 0 && { retiredNodes }),
    },
  }

  // A missing tiebreaker no longer makes the volume Degraded.
  return { ...converted, status: { ...converted.status, phase: phaseOfVolume(converted) } }
}

function convertReplica(old: OldReplica): Replica {
  // The stored report may be on another coordinator's desired state, so it is not fresh. Every
  // agent reports again when it connects to the leader that has read this record.
  const { enforcedCopies, isConfigured, lastWords, quorumHistory, ...kept } = old
  const replica = { ...kept, reportedEpoch: STALE_EPOCH }

  // A tiebreaker becomes a diskless client, which the safety rule deletes unless it writes.
  return isDiskful(replica) ? replica : { ...replica, role: 'Diskless' }
}

function writersOf(volume: OldVolume): readonly PossibleWriter[] {
  const { attachments = [], replicas, writers = [] } = volume.status
  const current = currentNodes(volume)

  // Records from before 0.5.0 have no writers, so only its report shows one that is detaching.
  const primaries = replicas.filter((one) => isPrimary(one) && one.phase !== 'Deleting')
  const nodes = new Set([...attachments, ...writers, ...primaries].map(({ node }) => node))

  return [...nodes].flatMap((node): PossibleWriter | [] => {
    const old = writers.find((writer) => writer.node === node)
    const isAttached = attachments.some((attachment) => attachment.node === node)
    if (!isAttached && old?.stage === 'Released') return []

    if (!isAttached && old?.wasOutvoted) {
      return { node, stage: 'CutOff', ...(!old.mayHaveQuorum && { wasOutvoted: true }) }
    }

    // A confirmed writer is granted the sole copy on request, which a stale one must never be.
    const replica = replicas.find((one) => one.node === node)
    const isProven = current.includes(node) || (isAttached && isPrimary(replica))
    const isUnconfirmed = old?.isUnconfirmed || (!isProven && replica && isDiskful(replica))

    const stage = isAttached ? 'Attached' : 'Detaching'
    return { node, stage, ...(isUnconfirmed && { isUnconfirmed: true }) }
  })
}

/** The nodes that the record takes to have every write. */
function currentNodes({ status }: OldVolume): readonly string[] {
  const stateOf = (replica: OldReplica): ReplicationState | undefined =>
    replica.lastWords?.replication ?? replica.replication

  // Before 0.5.0, a stale replica need not be marked, and only the reports show it.
  const unmarked = status.replicas.filter(
    (replica) =>
      hasData(replica) &&
      wasProvisioned(replica) &&
      replica.node !== status.discardingNode &&
      (replica.quorumHistory ?? 'Outvoted') === 'Outvoted' &&
      !/^(Outdated|Inconsistent|Diskless|Failed)$/.test(replica.replication?.disk ?? ''),
  )

  // The unsent writes of an outvoted node were never acknowledged.
  const lagging = unmarked
    .filter(({ node }) => !status.writers?.some((one) => one.node === node && one.wasOutvoted))
    .flatMap((replica) => stateOf(replica)?.peers ?? [])
    .filter((peer) => !isLinked(peer) && peer.outOfSyncBytes > 0)

  return unmarked
    .map(({ node }) => node)
    .filter((node) => lagging.every((one) => one.node !== node))
}

function soleCopiesOf(volume: OldVolume, writers: readonly PossibleWriter[]): readonly SoleCopy[] {
  const { meta, status } = volume
  const current = currentNodes(volume)
  const dataReplicas = status.replicas.filter(hasData)

  const entry = (node: string, stage: SoleCopyStage, hasAllWrites: boolean): SoleCopy => ({
    node,
    grantedAt: meta.createdAt,
    stage,
    ...(!hasAllWrites && { remote: true }),
  })

  // Every write has reached a majority of complete replicas, and a tiebreaker cannot be half of it.
  const isOnTwoDisks = !status.isQuorumUntrusted && dataReplicas.length > MINIMUM_COPIES
  const unknown = entry('', 'Guarded', false)

  const active = writers.filter(({ stage }) => stage !== 'CutOff')
  if (active.length > 0) {
    const entries = active.map((writer) => {
      const hasAllWrites = current.includes(writer.node)
      const mayBeAlone = hasAllWrites && active.length === 1 && !writer.isUnconfirmed
      return entry(writer.node, stageOf(volume, writer.node, mayBeAlone), hasAllWrites)
    })

    // A remote entry rules out its node's own disk, so another must have the earlier writes.
    const hasDisk = dataReplicas.some((one) => active.some(({ node }) => node === one.node))
    const mayHideWrites = status.initialized && hasDisk && current.length === 0 && !isOnTwoDisks
    return mayHideWrites ? [unknown, ...entries] : entries
  }

  if (!status.initialized) return []

  // The marks do not cover the last writes of a writer that is listed as released.
  const isSettled = status.writers?.every(({ stage }) => stage !== 'Released') ?? true
  const holder = isSettled ? current.find((node) => node !== status.move?.fromNode) : undefined
  const isSourceCurrent = isSettled && current.includes(status.move?.fromNode ?? '')

  // Without an entry, cancelling a move on DRBD 8.4 takes its source to have missed no write.
  const needsEntry = status.move !== undefined && !isSourceCurrent
  if (holder && current.length >= MINIMUM_COPIES && !needsEntry) return []
  if (holder || isSourceCurrent) return [entry(holder ?? current[0]!, 'Guarded', true)]
  return isOnTwoDisks && !needsEntry ? [] : [unknown]
}

/** A writer that runs on too few disks keeps doing so: the upgrade must not stall its guest. */
function stageOf({ spec, status }: OldVolume, node: string, mayBeAlone: boolean): SoleCopyStage {
  const dataReplicas = status.replicas.filter(hasData)
  const {
    peers = [],
    quorum,
    role,
  } = dataReplicas.find((one) => one.node === node)?.replication ?? {}

  const diskCount = 1 + peers.filter((peer) => isLinked(peer) && peer.disk === 'UpToDate').length
  const lacksDisks = diskCount < copiesFor(Math.min(spec.replicas, dataReplicas.length))
  const isWriting = role === 'Primary' && quorum !== false
  if (mayBeAlone && (dataReplicas.length === 1 || (isWriting && lacksDisks))) return 'Alone'

  // Until it reports otherwise, a writer that needed no majority of data replicas may be alone.
  const { memberships = [] } = status.writers?.find((writer) => writer.node === node) ?? {}
  const needsMajority =
    dataReplicas.length > MINIMUM_COPIES && memberships.every(({ hasQuorum }) => hasQuorum)

  return needsMajority ? 'Guarded' : 'Ending'
}

/** Leaves it to the older coordinator to prove a replica current that the record does not name. */
export function withQuorumHistory(record: unknown): unknown {
  // The older coordinator would delete a retired source at once. It disconnects one that stays.
  const volume = withSourceBack(record as Volume)
  if (!usesDrbd(volume)) return volume

  const { dualPrimary: _, soleCopies = [], writers: newWriters = [], ...status } = volume.status
  const dataNodes = status.replicas.filter(hasData).map(({ node }) => node)

  const replicas = status.replicas.map((replica): OldReplica => {
    const mayLackWrites = hasData(replica) && status.initialized && !isNamedCurrent(volume, replica)
    return mayLackWrites ? { ...replica, quorumHistory: 'Absent' } : replica
  })

  const writers = newWriters.map(({ isUnconfirmed, node, stage, wasOutvoted }): OldWriter => {
    const hasQuorum = dataNodes.length > MINIMUM_COPIES && soleCopies.length === 0
    const lastReportedAt = replicas.find((replica) => replica.node === node)?.reportedAt ?? 0
    return {
      node,
      stage: stage === 'Waiting' || stage === 'Attached' ? 'Attached' : 'Detaching',
      memberships: [{ voters: dataNodes.toSorted(), hasQuorum }],
      ...(stage === 'CutOff' && { wasOutvoted: true, lastReportedAt }),
      ...(stage === 'CutOff' && !wasOutvoted && { mayHaveQuorum: true }),
      // The agent promotes an unconfirmed node only while it reaches every data replica.
      ...((isUnconfirmed || stage === 'Waiting') && { isUnconfirmed: true }),
    }
  })

  // The older coordinator takes a replica with quorum to be current, unless it is told otherwise.
  const isOnMajority =
    soleCopies.length === 0 &&
    !status.retiredNodes &&
    recordedCopies(volume) >= copiesFor(dataNodes.length)

  return {
    ...volume,
    status: {
      ...status,
      replicas,
      ...(writers.length > 0 && { writers }),
      ...(!isOnMajority && { isQuorumUntrusted: true }),
    },
  }
}

/** Whether the record shows, without any report, that the replica has every write. */
function isNamedCurrent({ status }: Volume, { node }: Replica): boolean {
  const { replicas, retiredNodes = [], soleCopies, writers = [] } = status
  if (soleCopies) return soleCopies.every((copy) => copy.node === node && !copy.remote)
  if (replicas.filter(hasData).length + retiredNodes.length <= MINIMUM_COPIES) return true

  const [writer, second] = writers.filter(({ stage }) => stage !== 'CutOff')
  return writer?.node === node && writer.stage === 'Attached' && !writer.isUnconfirmed && !second
}
