/** Explains why a volume has no replica that is known to be current, and what to do about it. */

import { KeelsonError } from '@keelson/shared/errors'
import type { Replica, Volume } from '@keelson/shared/model'
import { OUT_OF_SYNC } from '@keelson/shared/model'
import {
  dataReplicas,
  isLimitedToTwoNodes,
  provingCopies,
  type StateView,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected } from './connections.ts'
import {
  hasUsableData,
  inSyncWith,
  nodesNewerThan,
  replicasWithAllWrites,
  showsAllWrites,
} from './current-replicas.ts'
import { lostDisks } from './retirement.ts'
import { findSoleCopy } from './sole-copies.ts'
import { findReplica } from './status.ts'
import { activeWriters } from './writers.ts'

/** Why a volume has to wait, and what an administrator can do about it. */
export interface Obstacle {
  readonly problem: string
  readonly remedy: string
}

/** Why none of the volume's online replicas with data is known to be current, if that is so. */
export function whyNoneCurrent(state: StateView, volume: Volume): Obstacle | undefined {
  if (replicasWithAllWrites(state, volume).length > 0) return undefined

  const candidates = dataReplicas(volume).filter(
    ({ node, replication }) =>
      isOnline(state, node) && /^(UpToDate|Consistent|Outdated)$/.test(replication?.disk ?? ''),
  )

  const best = candidates.find((replica) => hasUsableData(volume, replica)) ?? candidates[0]
  return best && whyNotCurrent(state, volume, best)
}

/** The same for a node without a replica, which can use only those that it is connected to. */
export function whyNoCurrentSource(
  state: StateView,
  volume: Volume,
  client: Replica | undefined,
): Obstacle | undefined {
  const sources = client ? inSyncWith(state, volume, client) : []
  const isCutOff = sources.length > 0 && !sources.some((one) => showsAllWrites(state, volume, one))
  return (
    whyNoneCurrent(state, volume) ??
    (isCutOff ? whyNotCurrent(state, volume, sources[0]!) : undefined)
  )
}

/** Names a node that may have writes which the replica lacks. Undefined if there is none. */
export function whyNotCurrent(
  state: StateView,
  volume: Volume,
  replica: Replica,
): Obstacle | undefined {
  const { name } = volume.meta
  const newerNodes = nodesNewerThan(state, volume, replica)
  const isUsable = (node: string): boolean =>
    isOnline(state, node) && findReplica(volume, node)?.phase === 'Ready'

  const lost = lostDisks(volume)
  const newer =
    newerNodes.find(isUsable) ?? newerNodes.find((node) => !lost.includes(node)) ?? newerNodes[0]
  if (newer === undefined) return undefined

  // No resync follows by itself, so the condition names the command.
  const outOfSync = volume.status.conditions.find(({ type }) => type === OUT_OF_SYNC)
  if (outOfSync) return { problem: outOfSync.message, remedy: `or use ${newer}` }

  const command = `keelson volume attach ${name} --node ${replica.node} --force`
  if (lost.includes(newer)) {
    return {
      problem: `the lost replica on ${newer} may have had writes that ${replica.node} lacks`,
      remedy: `to continue without them: ${command}`,
    }
  }

  const isSoleCopy = findSoleCopy(volume, newer) !== undefined
  const problem = `${newer} may have writes that ${replica.node} lacks${isSoleCopy ? ', because it is the sole copy' : ''}`

  if (isOnline(state, newer) && volume.status.retiredNodes?.includes(newer)) {
    return { problem, remedy: `wait until the removal from ${newer} has finished` }
  }

  if (isUsable(newer)) {
    const reconnect = `restore the replication link between ${newer} and ${replica.node}`
    const isCurrent = replicasWithAllWrites(state, volume).some(({ node }) => node === newer)
    const remedy = isConnected(replica, newer) ? 'wait for the resync' : reconnect
    return { problem, remedy: isCurrent ? `use ${newer}, or ${remedy}` : remedy }
  }

  return { problem, remedy: `bring ${newer} back, or discard those writes: ${command}` }
}

/** Raises FAILED_PRECONDITION, reason `breaks-redundancy`, if a new replica has no source. */
export function requireCurrentReplica(state: StateView, volume: Volume): void {
  const obstacle = whyNoneCurrent(state, volume) ?? whyMembersMustStay(state, volume)
  if (!obstacle) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume.meta.name}" cannot get a new replica: ${obstacle.problem}; ${obstacle.remedy}`,
    { reason: 'breaks-redundancy' },
  )
}

/** A writer can get no grant during a live migration, or before it is proven current. */
function whyMembersMustStay(state: StateView, volume: Volume): Obstacle | undefined {
  const unconfirmed = activeWriters(volume).find(({ isUnconfirmed }) => isUnconfirmed)
  const isDualPrimary =
    Math.max(volume.status.attachments?.length ?? 0, activeWriters(volume).length) > 1
  if (!unconfirmed && !isDualPrimary) return undefined

  // A new peer lifts the freeze of DRBD 8.4. On DRBD 9 it can raise the number of disks that a
  // write needs, and its own resync does not begin while a write is frozen.
  const hasSpareDisk = activeWriters(volume).some(({ node }) => {
    const writer = findReplica(volume, node)
    return writer && inSyncWith(state, volume, writer).length >= provingCopies(volume, 1)
  })
  if (hasSpareDisk && !isLimitedToTwoNodes(state, volume)) return undefined

  return { problem: 'it is not known yet which node writes to it', remedy: 'try again shortly' }
}
