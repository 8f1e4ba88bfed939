/**
 * Converts volumes to and from schema version 27. Earlier versions mark each replica that may have
 * missed a write, and have tiebreakers. Both directions claim no more than the other form proves.
 */
import {
  isDiskful,
  type PossibleWriter,
  type Replica,
  type SoleCopy,
  type Volume,
} from '@keelson/shared/model'
import { MINIMUM_COPIES } from './quorum.ts'

interface OldReplica extends Replica {
  readonly lastWords?: unknown
  /** Absent and Unsynced mean that it may lack writes. */
  readonly quorumHistory?: 'Absent' | 'Unsynced' | 'Outvoted'
}

interface OldWriter {
  readonly node: string
  readonly stage: 'Attached' | 'Detaching' | 'Released'
  readonly memberships: readonly { voters: readonly string[]; hasQuorum: boolean }[]
  readonly wasOutvoted?: boolean
  readonly isUnconfirmed?: boolean
}

interface OldVolume extends Omit<Volume, 'status'> {
  readonly status: Omit<Volume['status'], 'replicas' | 'writers'> & {
    readonly isQuorumUntrusted?: boolean
    readonly replicas: readonly OldReplica[]
    readonly writers?: readonly OldWriter[]
  }
}

const hasData = (replica: Replica): boolean => isDiskful(replica) && replica.phase !== 'Deleting'

/** Lists each writer as a sole copy, until it proves that its writes are on enough disks. */
export function withSoleCopies(stored: unknown): Volume {
  const volume = stored as OldVolume
  if (volume.status.replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) {
    return stored as Volume
  }

  // A coordinator of 0.5.0 keeps the newer fields without updating them.
  const { copies, isQuorumUntrusted, soleCopies: _, writers: __, ...status } = volume.status
  const writers = writersOf(volume)
  const soleCopies = soleCopiesOf(volume, writers)

  // The safety rule deletes a diskless client that does not write.
  const replicas = status.replicas.map(({ lastWords, quorumHistory, ...replica }): Replica => {
    return replica.role === 'TieBreaker' ? { ...replica, role: 'Diskless' } : replica
  })

  return {
    ...volume,
    status: {
      ...status,
      replicas,
      ...(writers.length > 0 && { writers }),
      ...(soleCopies.length > 0 && { soleCopies }),
    },
  }
}

function writersOf({ status }: OldVolume): readonly PossibleWriter[] {
  const { attachments = [], writers = [] } = status
  const nodes = new Set([...attachments, ...writers].map(({ node }) => node))

  return [...nodes].flatMap((node): PossibleWriter | [] => {
    const old = writers.find((writer) => writer.node === node)
    const unconfirmed = old?.isUnconfirmed && { isUnconfirmed: true }
    if (attachments.some((attachment) => attachment.node === node)) {
      return { node, stage: 'Attached', ...unconfirmed }
    }

    if (old?.stage === 'Released') return []
    return old?.wasOutvoted ? { node, stage: 'CutOff' } : { node, stage: 'Detaching' }
  })
}

function soleCopiesOf(
  { meta, status }: OldVolume,
  writers: readonly PossibleWriter[],
): readonly SoleCopy[] {
  const entry = (node: string, hasAllWrites: boolean): SoleCopy => ({
    node,
    grantedAt: meta.createdAt,
    stage: 'Guarded',
    ...(!hasAllWrites && { remote: true }),
  })

  const current = status.replicas
    .filter((replica) => hasData(replica) && (replica.quorumHistory ?? 'Outvoted') === 'Outvoted')
    .map(({ node }) => node)

  const active = writers.filter(({ stage }) => stage !== 'CutOff')
  if (active.length > 0) {
    // Until it reports otherwise, a writer without a majority of data replicas may be alone.
    const stage = status.replicas.filter(hasData).length > 2 ? 'Guarded' : 'Ending'
    return active.map(({ node }) => ({ ...entry(node, current.includes(node)), stage }))
  }

  // The marks do not cover the last writes of a writer that is listed as released.
  const isSettled = status.writers?.every(({ stage }) => stage !== 'Released') ?? true
  if (!status.initialized || (isSettled && current.length >= MINIMUM_COPIES)) return []
  return [isSettled && current[0] ? entry(current[0], true) : entry('', false)]
}

/** Leaves it to the older coordinator to prove a replica current that the record does not name. */
export function withQuorumHistory(record: unknown): unknown {
  const volume = record as Volume
  if (volume.status.replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) return volume

  const { soleCopies = [], writers: newWriters = [], ...status } = volume.status
  const dataNodes = status.replicas.filter(hasData).map(({ node }) => node)
  const isKnownCurrent = (node: string): boolean =>
    soleCopies.length > 0
      ? soleCopies.every((copy) => copy.node === node && !copy.remote)
      : dataNodes.length + (status.retiredNodes?.length ?? 0) <= MINIMUM_COPIES

  const replicas = status.replicas.map((replica): OldReplica => {
    const mayLackWrites = hasData(replica) && status.initialized && !isKnownCurrent(replica.node)
    return mayLackWrites ? { ...replica, quorumHistory: 'Absent' } : replica
  })

  const writers = newWriters.map(({ isUnconfirmed, node, stage }): OldWriter => {
    const hasQuorum = dataNodes.length > 2 && soleCopies.length === 0
    return {
      node,
      stage: stage === 'Waiting' || stage === 'Attached' ? 'Attached' : 'Detaching',
      memberships: [{ voters: dataNodes.toSorted(), hasQuorum }],
      ...(stage === 'CutOff' && { wasOutvoted: true }),
      ...((isUnconfirmed || stage === 'Waiting') && { isUnconfirmed: true }),
    }
  })

  return {
    ...volume,
    status: {
      ...status,
      replicas,
      ...(writers.length > 0 && { writers }),
      ...(soleCopies.length > 0 && { isQuorumUntrusted: true }),
    },
  }
}
