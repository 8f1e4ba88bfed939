/**
 * Whether a volume's replicas stay as they are, so that the next change of them can begin, and what
 * it can do without.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { isPair, type StateView } from '../../state/index.ts'
import { isOnline, stillDeleting } from '../common/lookup.ts'
import { inUse, refuse } from '../common/refuse.ts'
import {
  machineBesideIt,
  refuseDuringMove,
  refuseDuringRestore,
  refuseDuringSnapshot,
} from './busy.ts'
import { hasNewest, newerThan } from './newer-data.ts'
import { isUsedOn } from './silent-host.ts'

/**
 * FAILED_PRECONDITION while the volume is deleted, returns to a snapshot, has one taken, moves or
 * gets a replica. `problem` follows its name, such as "cannot get a replica".
 */
export function requireIdle(state: StateView, volume: Volume, problem: string): void {
  const { meta, status } = volume
  if (meta.deletionRequestedAt !== undefined) stillDeleting('volume', meta.name)
  if (status.rollback)
    refuse(volume, `${problem}: it is rolling back to snapshot "${status.rollback.snapshot}"`)
  refuseDuringMove(volume, problem)
  refuseDuringRestore(volume)
  refuseDuringSnapshot(state, meta.name)
  const adding = state.runningOperation('ReplicaAdd', `volume/${meta.name}`)
  if (adding)
    inUse(
      volume,
      `${problem}: another replica is being added`,
      `wait for operation ${adding.meta.name}, or cancel it`,
    )
}

/** The same, and while the replicas are not yet what they are to be: made, grown, begun, agreed. */
export function requireStable(state: StateView, volume: Volume, problem: string): void {
  const { meta, spec, status } = volume
  requireIdle(state, volume, problem)
  if (status.actualSizeBytes !== spec.sizeBytes)
    refuse(volume, `${problem}: it is still being created or resized`)
  if (state.runningOperation('SnapshotRestore', `volume/${meta.name}`))
    refuse(volume, `${problem}: it is still being restored from ${spec.sourceSnapshot}`)
  if (isBeforeFirstSync(volume)) refuse(volume, `${problem}: its initial sync has not finished`)
  if (status.discardingNode !== undefined)
    refuse(volume, `${problem}: the changes made on ${status.discardingNode} are being discarded`)
}

/** Whether hosts have begun the volume, and none has said that its data counts. */
export function isBeforeFirstSync({ status }: Volume): boolean {
  return !status.initialized && status.replicas.some(({ replication }) => replication !== undefined)
}

/** Replicas with data that are not on their way out. */
export function copiesOf({ status }: Volume): readonly Replica[] {
  return status.replicas.filter((one) => isDiskful(one) && one.phase !== 'Deleting')
}

/** Another replica is healthy and lacks nothing that the leaving one has. */
export function requireKeeper(state: StateView, volume: Volume, leaving: Replica): void {
  const others = copiesOf(volume).filter((one) => one !== leaving)
  const { discardingNode } = volume.status
  const healthy = others.filter(({ node, phase }) => phase === 'Ready' && node !== discardingNode)
  const isBehind = (one: Replica) =>
    newerThan(state, volume, one).some(({ node }) => node === leaving.node)
  if (healthy.some((one) => !isBehind(one))) return
  const [behind] = healthy
  const why = behind
    ? `${leaving.node} has changes that ${behind.node} lacks`
    : others.length === 0
      ? 'it is the only one'
      : `no other is healthy: ${phasesOf(others)}`
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume.meta.name}" needs its replica on ${leaving.node}: ${why}`,
    { reason: 'breaks-redundancy' },
  )
}

/** "n1 is Pending; n2 is Failed, why". */
export function phasesOf(replicas: readonly Replica[]): string {
  return replicas
    .map(({ message, node, phase }) => `${node} is ${phase}${message && `, ${message}`}`)
    .join('; ')
}

/** The replica on that host, or why it cannot move. */
export function movable(state: StateView, volume: Volume, fromNode: string): Replica {
  const { name } = volume.meta
  if (volume.meta.deletionRequestedAt !== undefined) stillDeleting('volume', name)
  const { actualSizeBytes, replicas } = volume.status
  refuseDuringMove(volume, `cannot move the replica on ${fromNode}`)
  const left = replicas.find(({ node, phase }) => phase === 'Deleting' && isOnline(state, node))
  if (left) refuse(volume, `is still being removed from ${left.node}`)
  const { rollback } = volume.status
  if (rollback) refuse(volume, `is rolling back to snapshot "${rollback.snapshot}"`)
  const leaving = replicas.find(({ node }) => node === fromNode)
  if (leaving?.phase === 'Deleting')
    refuse(volume, `is already removing its replica on ${fromNode}`)
  if (!leaving)
    throw new KeelsonError('NOT_FOUND', `volume "${name}" has no replica on "${fromNode}"`, {
      details: [`its replicas are on ${replicas.map(({ node }) => node).join(', ')}`],
    })
  if (leaving.role === 'Diskless')
    refuse(volume, `is a diskless client on ${fromNode}: there is no replica to move`)
  if (!isDiskful(leaving)) return leaving
  if (actualSizeBytes === 0) refuse(volume, 'is still being created; try again when it is Ready')
  if (actualSizeBytes !== volume.spec.sizeBytes)
    refuse(volume, 'is growing; wait for the resize to finish')
  if (isBeforeFirstSync(volume)) refuse(volume, 'has not finished its initial sync')
  if (leaving.drbdNodeId !== undefined) requireSource(state, volume, leaving)
  if (state.runningOperation('SnapshotRestore', `volume/${name}`))
    refuse(volume, `is still being restored from ${volume.spec.sourceSnapshot}`)
  refuseDuringSnapshot(state, name)
  if (leaving.drbdNodeId === undefined) return leaving
  const needing = machineBesideIt(state, volume, fromNode)
  if (needing !== undefined)
    refuse(volume, `is used by VM "${needing}" on ${fromNode}, which requires a local replica`)
  return leaving
}

/**
 * Somebody has the data that the new replica gets. Where only two hosts can be connected, the
 * leaving one takes no part while it is replaced: it must be in no use, and the other one has to
 * know everything.
 */
function requireSource(state: StateView, volume: Volume, leaving: Replica): void {
  const { node } = leaving
  const others = copiesOf(volume).filter((one) => one !== leaving)
  if (others.length === 0 && leaving.phase === 'Ready') return
  if (others.length > 0 && isPair(state, volume)) {
    if (isUsedOn(volume, node))
      inUse(
        volume,
        `is in use on ${node}, whose DRBD version cannot connect the third node that a move needs`,
        `detach it from ${node} first, or move the replica on ${others[0]!.node}`,
      )
    requireKeeper(state, volume, leaving)
  }
  if (others.some(({ phase }) => phase === 'Ready')) return
  const phases = others.map((one) => `${one.node} is ${one.phase}`).join(', ')
  refuse(volume, `has no other replica that is Ready: ${phases}`)
}

/** Whether others have all that the replica has, or its changes are given up. */
export function isSuperseded(state: StateView, volume: Volume, leaving: Replica): boolean {
  const isGivenUp = volume.status.discardingNode === leaving.node
  return !isDiskful(leaving) || isGivenUp || hasNewest(state, volume, leaving)
}
