/**
 * Online verification: compares a volume's replicas block by block, without changing them. Nodes
 * receive the operation's name as a token and report it when they finish.
 */
import { formatSize, type ObservedReplica, type Volume } from '@keelson/shared/model'
import {
  copyTimeMs,
  findConflict,
  type OperationType,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { createDraft, type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isOnline } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { disconnectedReplicaPair } from './connections.ts'
import { refuseWhileOutOfSync } from './out-of-sync.ts'
import { requireInitialized } from './preconditions.ts'
import { findReplica, withStatus } from './status.ts'
import {
  putVolume,
  requireAvailable,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
  volumeSubject,
} from './volume-record.ts'

/** Starts an online verify, or returns the operation of the verify that is already running. */
export function decideVerifyVolume(
  state: StateView,
  { stamp, volume: name }: CommandOf<'VerifyVolume'>,
): Decision {
  const volume = findVolume(state, name)
  const draft = createDraft(state, stamp)
  const running = state.runningOperation('VolumeVerify', `volume/${name}`)
  if (running) return draft.decision({ name, operation: running.meta.name })

  requireAvailable(state, volume, 'verify', 'cannot be verified')
  requireInitialized(volume, 'cannot be verified')

  const replicas = dataReplicas(volume)
  if (replicas.length < 2) refuseVolume(volume, 'has one replica: there is nothing to compare')

  for (const { message, node, phase } of replicas) {
    if (phase !== 'Ready') {
      refuseVolume(volume, `cannot be verified: ${node} is ${phase}${message && `, ${message}`}`)
    }
  }

  refuseWhileOutOfSync(state, volume)

  const disconnected = disconnectedReplicaPair(volume)
  if (disconnected) {
    refuseVolume(
      volume,
      `cannot be verified: ${disconnected[0]} is not connected to ${disconnected[1]}`,
    )
  }

  const summary = `comparing ${replicas.length} × ${formatSize(volume.spec.sizeBytes)}`
  const operation = startOperation(draft, 'VolumeVerify', `volume/${name}`, summary)
  const verification = { operation, startedAt: stamp.now, outOfSyncBytes: 0, comparedNodes: [] }
  putVolume(draft, withStatus(volume, { verification }))
  for (const { node } of replicas) draft.touchNode(node)

  return draft.decision({ name, operation })
}

/** The state machine of a verify. It has a result only if the replicas stay the same throughout. */
export const volumeVerify: OperationType<Volume, 'Comparing'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeVerify',
  stageOf: () => 'Comparing',
  stages: {
    Comparing: {
      Failed: failIfReplicasChanged,
      Succeeded: finishWhenCompared,
      Cancelled: (draft, volume) => [stopVerify(draft, volume)],
    },
  },
  claims: (volume) => [volumeClaim(volume, 'verifying', 'its replicas are being verified')],
  waitingFor: (state, volume) =>
    dataReplicas(volume)
      .filter(
        ({ node }) =>
          !volume.status.verification?.comparedNodes.includes(node) || !isOnline(state, node),
      )
      .map(({ node }) => ({
        reason: `${node} to compare its replica`,
        node,
        expectedMs: copyTimeMs(volume.spec.sizeBytes),
      })),
  onNodeLost: {
    Comparing(draft, volume, { message, node }) {
      const hasNoDataToCompare = dataReplicas(volume).every((replica) => replica.node !== node)
      if (hasNoDataToCompare) return { action: 'continue', record: volume }

      return {
        action: 'fail',
        record: stopVerify(draft, volume),
        message: `${message}, so its replica was not compared`,
      }
    },
  },
  onPreempted: stopVerify,
}

function stopVerify(draft: Draft, volume: Volume): Volume {
  touchNodes(draft, volume)
  return withStatus(volume, { verification: undefined })
}

/**
 * Fails a verify if fewer than two data replicas are left, or another operation is changing them.
 * Such a change normally ends the verify at once, but not if a coordinator before 0.4.0 made it.
 */
function failIfReplicasChanged(draft: Draft, volume: Volume): StepResult<Volume> {
  // Operations that change the replicas refuse healing, so a conflict with 'heal' reveals them.
  const hasChanged =
    dataReplicas(volume).length < 2 || findConflict(draft.state, volumeSubject(volume), 'heal')

  return hasChanged
    ? [stopVerify(draft, volume), 'the replicas changed before all were compared']
    : undefined
}

/** Records the result that a node reports for the running verify. */
export function withVerifyResult(volume: Volume, node: string, report: ObservedReplica): Volume {
  const { verification } = volume.status
  if (!verification || verification.finishedAt !== undefined) return volume

  const { comparedNodes, operation } = verification

  // A node echoes the operation's name as `verifiedToken` when it has finished. Count it only once.
  if (report.verifiedToken !== operation || comparedNodes.includes(node)) return volume

  // Of two replicas, the one with the lower ID clears its older marks and then starts the verify.
  // The other can still have marks that a resync has left, which are no differences.
  const ownId = findReplica(volume, node)?.drbdNodeId ?? 0
  const dataNodes = dataReplicas(volume)
    .filter(({ drbdNodeId = 0 }) => drbdNodeId > ownId)
    .map((replica) => replica.node)

  const peers = report.replication?.peers.filter((peer) => dataNodes.includes(peer.node)) ?? []
  const bytesPerPeer = peers.map((peer) => peer.outOfSyncBytes)
  const outOfSyncBytes = Math.max(verification.outOfSyncBytes, ...bytesPerPeer)

  const next = { ...verification, comparedNodes: [...comparedNodes, node], outOfSyncBytes }
  return withStatus(volume, { verification: next })
}

/**
 * Finishes a verify once every data replica has reported its result. Returns the volume and a
 * summary, or undefined until then.
 */
function finishWhenCompared(draft: Draft, volume: Volume): StepResult<Volume> {
  const { verification } = volume.status
  const replicas = dataReplicas(volume)
  if (!verification || !replicas.every(({ node }) => verification.comparedNodes.includes(node))) {
    return undefined
  }

  for (const { node } of replicas) draft.touchNode(node)

  const { outOfSyncBytes } = verification
  const summary =
    outOfSyncBytes === 0 ? 'all replicas are identical' : `${formatSize(outOfSyncBytes)} differ`

  const finished = { ...verification, finishedAt: draft.stamp.now }
  return [withStatus(volume, { verification: finished }), summary]
}
