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
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isOnline } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { disconnectedReplicaPair } from './connections.ts'
import { refuseWhileOutOfSync } from './out-of-sync.ts'
import { dataReplicas, requireInitialized } from './preconditions.ts'
import {
  putVolume,
  requireAvailable,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
  volumeSubject,
  withStatus,
} from './volume-record.ts'

/** Begins to compare; a comparison under way is the one asked for. */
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

  const copies = dataReplicas(volume)
  if (copies.length < 2) refuseVolume(volume, 'has one replica: there is nothing to compare')

  for (const { message, node, phase } of copies) {
    if (phase !== 'Ready') {
      refuseVolume(volume, `cannot be verified: ${node} is ${phase}${message && `, ${message}`}`)
    }
  }

  refuseWhileOutOfSync(state, volume)

  const parted = disconnectedReplicaPair(volume)
  if (parted) {
    refuseVolume(volume, `cannot be verified: ${parted[0]} is not connected to ${parted[1]}`)
  }

  const words = `comparing ${copies.length} × ${formatSize(volume.spec.sizeBytes)}`
  const operation = startOperation(draft, 'VolumeVerify', `volume/${name}`, words)
  const verification = { operation, startedAt: stamp.now, outOfSyncBytes: 0, comparedNodes: [] }
  putVolume(draft, withStatus(volume, { verification }))
  for (const { node } of copies) draft.touchNode(node)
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
      Succeeded: allCompared,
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
      if (dataReplicas(volume).every((one) => one.node !== node)) {
        return { action: 'continue', record: volume }
      }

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

/** Coordinators before 0.4.0 changed the replicas without preempting the verify. */
function failIfReplicasChanged(draft: Draft, volume: Volume): StepResult<Volume> {
  const hasChanged =
    dataReplicas(volume).length < 2 || findConflict(draft.state, volumeSubject(volume), 'heal')

  return hasChanged
    ? [stopVerify(draft, volume), 'the replicas changed before all were compared']
    : undefined
}

/** The volume with what a node has found. */
export function withVerifyResult(volume: Volume, node: string, item: ObservedReplica): Volume {
  const { verification } = volume.status
  if (!verification || verification.finishedAt !== undefined) return volume

  const { comparedNodes, operation } = verification
  if (item.verifiedToken !== operation || comparedNodes.includes(node)) return volume

  const copies = dataReplicas(volume).map((one) => one.node)
  const peers = item.replication?.peers.filter((peer) => copies.includes(peer.node)) ?? []
  const found = peers.map((peer) => peer.outOfSyncBytes)
  const outOfSyncBytes = Math.max(verification.outOfSyncBytes, ...found)
  const next = { ...verification, comparedNodes: [...comparedNodes, node], outOfSyncBytes }
  return withStatus(volume, { verification: next })
}

function allCompared(draft: Draft, volume: Volume): StepResult<Volume> {
  const { verification } = volume.status
  const copies = dataReplicas(volume)
  if (!verification || !copies.every(({ node }) => verification.comparedNodes.includes(node))) {
    return undefined
  }

  for (const { node } of copies) draft.touchNode(node)
  const { outOfSyncBytes } = verification
  const words =
    outOfSyncBytes === 0 ? 'all replicas are identical' : `${formatSize(outOfSyncBytes)} differ`

  const finished = { ...verification, finishedAt: draft.stamp.now }
  return [withStatus(volume, { verification: finished }), words]
}
