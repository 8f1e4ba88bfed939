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

/** Why the voters cannot change, and the way out. */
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

  const obstacles = usableReplicas(state, volume).map((one) => whyStale(state, volume, one))
  if (obstacles[0] && obstacles.every(Boolean)) return obstacles[0]

  // Only its lack of quorum keeps a stale replica that has been attached from writing.
  const awaitsPromotion = ({ node, replication }: Replica): boolean =>
    (replication?.role !== 'Primary' || replication.quorum === false) &&
    mayStillWrite(state, volume, node)

  // A diskless node writes through whichever replica gains quorum first.
  const client = volume.status.replicas.find((one) => !isDiskful(one) && awaitsPromotion(one))

  // The replica that it wrote to last may have failed before it could report the others' absence.
  const vanished =
    client && usableReplicas(state, volume).find((one) => isLostBy(state, one, client))
  if (vanished) {
    return { problem: `${vanished.node} may have just failed`, remedy: 'try again shortly' }
  }

  const isAboutToWrite = (one: Replica): boolean =>
    one.replication?.disk === 'UpToDate' &&
    (awaitsPromotion(one) || (client !== undefined && isOnline(state, one.node)))

  return dataReplicas(volume)
    .filter(isAboutToWrite)
    .map((one) => whyStale(state, volume, one) ?? whyAwaited(state, volume, one))
    .find(Boolean)
}

/**
 * Raises FAILED_PRECONDITION with the reason `breaks-redundancy` unless a voter may be added.
 * `leaving` is the replica that it replaces.
 */
export function requireCurrentReplica(state: StateView, volume: Volume, leaving?: Replica): void {
  // The new replica could sync from a stale one that is cut off, and form a quorum with it.
  const isCutOff = (own: Replica): boolean =>
    replicasNewerThan(state, volume, own).every(({ node }) => !isConnected(own, node))

  const obstacle =
    whyMembershipFrozen(state, volume) ??
    usableReplicas(state, volume)
      .filter((one) => one.node !== leaving?.node && isCutOff(one))
      .map((one) => whyStale(state, volume, one))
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

/** After a restore, a silent node may have written since the backup, even without a disk. */
function whyUnreported(state: StateView, volume: Volume): MembershipObstacle | undefined {
  const isAwaited = ({ node }: Replica): boolean =>
    state.table('node').get(node)?.awaitsReport === true

  const node = volume.status.replicas
    .filter(mayHaveDisk)
    .find((one) => isAwaited(one) && !isConfirmedOff(state, volume, one.node))?.node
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

function whyStale(state: StateView, volume: Volume, own: Replica): MembershipObstacle | undefined {
  const newer = replicasNewerThan(state, volume, own).find(({ evidence }) => evidence !== 'Awaited')
  if (!newer) return undefined

  const problem = `${newer.node} may have writes that ${own.node} lacks`

  // DRBD is not allowed to compare these two, so only an administrator can decide.
  const former = [own.node, newer.node].find((node) => wasRemovedAfterBackup(volume, node))
  if (former) {
    const discard = `keelson volume resolve ${volume.meta.name} --discard ${former}`
    return {
      problem,
      remedy: `${former} was removed after the restored backup; to give up its data: ${discard}`,
    }
  }

  if (usableReplicas(state, volume).some(({ node }) => node === newer.node)) {
    // Between connected replicas, the proof comes with their next reports.
    if (newer.evidence === 'Missing' && isConnected(own, newer.node)) {
      return { problem, remedy: 'try again shortly' }
    }

    return { problem, remedy: `restore the replication link between ${newer.node} and ${own.node}` }
  }

  const force = `keelson volume attach ${volume.meta.name} --node ${own.node} --force`
  return { problem, remedy: `bring ${newer.node} back, or discard those writes: ${force}` }
}

function whyAwaited(
  state: StateView,
  volume: Volume,
  own: Replica,
): MembershipObstacle | undefined {
  const [awaited] = replicasNewerThan(state, volume, own)
  return awaited && { problem: awaited.words, remedy: 'try again shortly' }
}
