/**
 * Guards changes of a volume's voters. DRBD counts the vote of an empty replica, and fewer than
 * three voters turn quorum off, so adding or removing a voter can give quorum to a stale replica.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected } from './connections.ts'
import { wasRemovedAfterBackup } from './former-peers.ts'
import { replicasNewerThan } from './newer-data.ts'
import { writesNeedQuorum } from './possible-writers.ts'
import { dataReplicas } from './preconditions.ts'
import { mayStillWrite } from './safety-rule.ts'
import { isConfirmedOff, isLostBy } from './unreachable-node.ts'
import { mayHaveDisk } from './unrecorded-writers.ts'

/** Why the voters cannot change, and what an administrator can do about it. */
export interface MembershipObstacle {
  readonly problem: string
  readonly remedy: string
  /** An offline node that may still write, if that is the problem. */
  readonly offlineWriter?: string
}

/**
 * Why no quorum voter (data replica or tiebreaker) may be added or removed now; undefined if that
 * is safe. The danger is that the change gives quorum to a stale replica, which could then be
 * written although it lacks acknowledged writes.
 */
export function whyMembershipFrozen(
  state: StateView,
  volume: Volume,
): MembershipObstacle | undefined {
  const unreported = whyUnreported(state, volume)
  if (unreported) return unreported

  // If any replicas are Ready and online, at least one of them must have every write.
  const obstacles = usableReplicas(state, volume).map((replica) => whyStale(state, volume, replica))
  const mayAllBeStale = obstacles.length > 0 && obstacles.every(Boolean)
  if (mayAllBeStale) return obstacles[0]

  // An attached node that is waiting for quorum must not get it on stale data either.
  return whyPendingWriterUnsafe(state, volume)
}

/**
 * Why adding or removing a quorum voter could let a node start writing to stale data; undefined if
 * it could not. The scenario: a node is attached but blocked by its lack of quorum, and the change
 * gives it quorum. Every replica that it could then use must have all acknowledged writes.
 */
function whyPendingWriterUnsafe(state: StateView, volume: Volume): MembershipObstacle | undefined {
  const awaitsPromotion = ({ node, replication }: Replica): boolean =>
    (replication?.role !== 'Primary' || replication.quorum === false) &&
    mayStillWrite(state, volume, node)

  // A diskless node writes through whichever replica gains quorum first.
  const waitingClient = volume.status.replicas.find(
    (replica) => !isDiskful(replica) && awaitsPromotion(replica),
  )

  // A replica that the client has just lost may have crashed, although its node still counts as
  // online. It may have been the only one to receive the last writes.
  if (waitingClient) {
    const justLostReplica = usableReplicas(state, volume).find((replica) =>
      isLostBy(state, replica, waitingClient),
    )
    if (justLostReplica) {
      return {
        problem: `${justLostReplica.node} may have just failed`,
        remedy: 'try again shortly',
      }
    }
  }

  // A waiting node uses its own replica or, if it is diskless, any online replica.
  const mayBeWrittenNext = (replica: Replica): boolean =>
    replica.replication?.disk === 'UpToDate' &&
    (awaitsPromotion(replica) || (waitingClient !== undefined && isOnline(state, replica.node)))

  return dataReplicas(volume)
    .filter(mayBeWrittenNext)
    .map((replica) => whyStale(state, volume, replica) ?? whyReportAwaited(state, volume, replica))
    .find(Boolean)
}

/**
 * Raises FAILED_PRECONDITION with the reason `breaks-redundancy` if adding a replica or tiebreaker
 * could give quorum to stale data. In a move, `leaving` is the replica that is being replaced.
 */
export function requireCurrentReplica(state: StateView, volume: Volume, leaving?: Replica): void {
  const obstacle = whyMembershipFrozen(state, volume) ?? whySyncSourceStale(state, volume, leaving)
  if (!obstacle) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume.meta.name}" cannot get a new replica: ${obstacle.problem}; ${obstacle.remedy}`,
    { reason: 'breaks-redundancy' },
  )
}

/**
 * Why a new replica could sync from a stale replica and then form a quorum with it; undefined if it
 * could not. That takes a stale replica that is disconnected from all peers with newer data. The
 * `leaving` replica of a move is ignored.
 */
function whySyncSourceStale(
  state: StateView,
  volume: Volume,
  leaving: Replica | undefined,
): MembershipObstacle | undefined {
  const reachesNewerPeer = (replica: Replica): boolean =>
    replicasNewerThan(state, volume, replica).some(({ node }) => isConnected(replica, node))

  return usableReplicas(state, volume)
    .filter((replica) => replica.node !== leaving?.node && !reachesNewerPeer(replica))
    .map((replica) => whyStale(state, volume, replica))
    .find(Boolean)
}

/**
 * Why no quorum voter may be removed now: an offline node may still be writing. Undefined if there
 * is no such node.
 *
 * The offline node would not learn of the removal. A failover has to show that the other nodes hold
 * a majority of the old voters, which might be impossible with one of those voters gone.
 */
export function whyVoteNeeded(state: StateView, volume: Volume): MembershipObstacle | undefined {
  const writers = volume.status.writers?.filter((writer) => writesNeedQuorum(state, volume, writer))
  const obstacle = findOfflineWriter(state, volume, writers)
  return obstacle && { ...obstacle, problem: `its vote counts while ${obstacle.problem}` }
}

/** An obstacle for the first of the `writers` that is offline and may still write, if any. */
export function findOfflineWriter(
  state: StateView,
  volume: Volume,
  writers: readonly { readonly node: string }[] = [],
): Required<MembershipObstacle> | undefined {
  const node = writers.find(
    ({ node }) => !isOnline(state, node) && mayStillWrite(state, volume, node),
  )?.node
  if (node === undefined) return undefined

  return {
    problem: `${node} is offline and may still write`,
    remedy: `bring ${node} back or, if it is powered off: keelson node confirm-off ${node}`,
    offlineWriter: node,
  }
}

/**
 * Why the quorum voters cannot change after a cluster restore: one of them has neither reported
 * since then nor been fenced, and may have writes that are newer than the backup. Undefined if
 * there is no such voter.
 */
function whyUnreported(state: StateView, volume: Volume): MembershipObstacle | undefined {
  const isAwaited = ({ node }: Replica): boolean =>
    state.table('node').get(node)?.awaitsReport === true

  const node = volume.status.replicas
    .filter(mayHaveDisk)
    .find((replica) => isAwaited(replica) && !isConfirmedOff(state, volume, replica.node))?.node
  if (node === undefined) return undefined

  return {
    problem: `${node} has not reported since the restore`,
    remedy: `bring ${node} back or, if it is powered off: keelson node confirm-off ${node}`,
  }
}

function usableReplicas(state: StateView, volume: Volume): readonly Replica[] {
  return dataReplicas(volume).filter(
    ({ node, phase }) => phase === 'Ready' && isOnline(state, node),
  )
}

/**
 * Names a peer that may have writes which the replica lacks, with a remedy for the administrator.
 * Undefined if there is no such peer, or if the replica's next report will settle the question.
 */
function whyStale(
  state: StateView,
  volume: Volume,
  replica: Replica,
): MembershipObstacle | undefined {
  const newer = replicasNewerThan(state, volume, replica).find(
    ({ evidence }) => evidence !== 'Awaited',
  )
  if (!newer) return undefined

  const problem = `${newer.node} may have writes that ${replica.node} lacks`

  // A removed replica that a cluster restore brought back is kept disconnected. DRBD therefore
  // cannot compare the two replicas, and an administrator has to decide.
  const formerPeer = [replica.node, newer.node].find((node) => wasRemovedAfterBackup(volume, node))
  if (formerPeer) {
    const discardCommand = `keelson volume resolve ${volume.meta.name} --discard ${formerPeer}`
    return {
      problem,
      remedy: `${formerPeer} was removed after the restored backup; to discard its data: ${discardCommand}`,
    }
  }

  const isPeerUsable = usableReplicas(state, volume).some(({ node }) => node === newer.node)
  if (isPeerUsable) {
    // If the two are connected, their next reports will show whether they differ.
    const isOnlySuspected = newer.evidence === 'Missing'
    if (isOnlySuspected && isConnected(replica, newer.node)) {
      return { problem, remedy: 'try again shortly' }
    }

    return {
      problem,
      remedy: `restore the replication link between ${newer.node} and ${replica.node}`,
    }
  }

  const forceCommand = `keelson volume attach ${volume.meta.name} --node ${replica.node} --force`
  return { problem, remedy: `bring ${newer.node} back, or discard those writes: ${forceCommand}` }
}

/**
 * An obstacle if the replica has yet to send the report that shows whether it has every write. Call
 * it only after `whyStale` has ruled out the other reasons why a peer may be newer.
 */
function whyReportAwaited(
  state: StateView,
  volume: Volume,
  replica: Replica,
): MembershipObstacle | undefined {
  const [awaited] = replicasNewerThan(state, volume, replica)
  return awaited && { problem: awaited.description, remedy: 'try again shortly' }
}
