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
}

/** Why the voters cannot change; undefined if a usable replica is current, or none exists. */
export function whyMembershipFrozen(
  state: StateView,
  volume: Volume,
): MembershipObstacle | undefined {
  const unreported = whyUnreported(state, volume)
  if (unreported) return unreported

  const obstacles = usableReplicas(state, volume).map((replica) => whyStale(state, volume, replica))
  if (obstacles[0] && obstacles.every(Boolean)) return obstacles[0]

  // A stale replica that is attached but not yet writing is held back only by its lack of quorum.
  const awaitsPromotion = ({ node, replication }: Replica): boolean =>
    (replication?.role !== 'Primary' || replication.quorum === false) &&
    mayStillWrite(state, volume, node)

  // A diskless node writes through whichever replica gains quorum first.
  const client = volume.status.replicas.find(
    (replica) => !isDiskful(replica) && awaitsPromotion(replica),
  )

  // The last replica that the client wrote to may have failed before it could report that the
  // other replicas were missing.
  const vanished =
    client && usableReplicas(state, volume).find((replica) => isLostBy(state, replica, client))
  if (vanished) {
    return { problem: `${vanished.node} may have just failed`, remedy: 'try again shortly' }
  }

  const isAboutToWrite = (replica: Replica): boolean =>
    replica.replication?.disk === 'UpToDate' &&
    (awaitsPromotion(replica) || (client !== undefined && isOnline(state, replica.node)))

  return dataReplicas(volume)
    .filter(isAboutToWrite)
    .map((replica) => whyStale(state, volume, replica) ?? whyReportAwaited(state, volume, replica))
    .find(Boolean)
}

/**
 * Raises FAILED_PRECONDITION with the reason `breaks-redundancy` unless a voter may be added.
 * `leaving` is the replica that the new voter replaces.
 */
export function requireCurrentReplica(state: StateView, volume: Volume, leaving?: Replica): void {
  // The new replica could sync from a stale, partitioned replica and form a quorum with it.
  const isPartitioned = (replica: Replica): boolean =>
    replicasNewerThan(state, volume, replica).every(({ node }) => !isConnected(replica, node))

  const obstacle =
    whyMembershipFrozen(state, volume) ??
    usableReplicas(state, volume)
      .filter((replica) => replica.node !== leaving?.node && isPartitioned(replica))
      .map((replica) => whyStale(state, volume, replica))
      .find(Boolean)
  if (!obstacle) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume.meta.name}" cannot get a new replica: ${obstacle.problem}; ${obstacle.remedy}`,
    { reason: 'breaks-redundancy' },
  )
}

/** An offline writer goes on counting a removed voter, so the rest might never outvote it. */
export function whyVoteNeeded(state: StateView, volume: Volume): MembershipObstacle | undefined {
  const node = volume.status.writers
    ?.filter((writer) => writesNeedQuorum(state, volume, writer))
    .find(({ node }) => !isOnline(state, node) && mayStillWrite(state, volume, node))?.node
  if (node === undefined) return undefined

  return {
    problem: `its vote counts while ${node} is offline and may still write`,
    remedy: `bring ${node} back or, if it is powered off: keelson node confirm-off ${node}`,
  }
}

/** After a restore, a voter that has yet to report may have written since the backup. */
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

  // DRBD is not allowed to compare these two, so only an administrator can decide.
  const formerPeer = [replica.node, newer.node].find((node) => wasRemovedAfterBackup(volume, node))
  if (formerPeer) {
    const discardCommand = `keelson volume resolve ${volume.meta.name} --discard ${formerPeer}`
    return {
      problem,
      remedy: `${formerPeer} was removed after the restored backup; to give up its data: ${discardCommand}`,
    }
  }

  if (usableReplicas(state, volume).some(({ node }) => node === newer.node)) {
    // Between connected replicas, the proof comes with their next reports.
    if (newer.evidence === 'Missing' && isConnected(replica, newer.node)) {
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

function whyReportAwaited(
  state: StateView,
  volume: Volume,
  replica: Replica,
): MembershipObstacle | undefined {
  const [awaited] = replicasNewerThan(state, volume, replica)
  return awaited && { problem: awaited.description, remedy: 'try again shortly' }
}
