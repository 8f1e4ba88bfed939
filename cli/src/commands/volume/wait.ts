/** Waits until a volume is ready, resized or deleted, or meets a custom condition. */

import {
  type Replica,
  ReplicaPhase,
  type Volume,
  VolumePhase,
  VolumeServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Wait, type WaitStatus, waitFor } from '../../client/index.ts'
import type { Session } from '../../verb/index.ts'
import { isRetired, replicaPhase, volumePhase } from './replicas.ts'
import { whyNotWritable } from './safety.ts'

/**
 * The condition to wait for: usable on every node, deleted, a size on every node, or a custom one.
 */
export type VolumeGoal =
  | 'ready'
  | 'gone'
  | { readonly sizeBytes: bigint }
  | {
      readonly what: string
      readonly isReached: (volume: Volume) => boolean
      /** Why it will never be reached. */
      readonly whyAbandoned?: (volume: Volume) => string | undefined
    }

/** Waits until the volume has reached `goal`; returns its last state. Raises as `waitFor` does. */
export async function waitForVolume(
  session: Session,
  volume: Volume,
  goal: VolumeGoal,
): Promise<Volume> {
  const client = await session.client()
  const name = volume.meta?.name ?? ''
  const wait: Wait<Volume> = {
    subject: `volume/${name}`,
    initial: volume,
    async *watch(resourceVersion, signal) {
      const request = { labelSelector: '', resourceVersion, name }
      const { watchVolumes } = VolumeServiceService
      for await (const step of client.stream(watchVolumes, request, signal)) {
        yield { ...step, item: step.volume }
      }
    },
    standing,
    ...(typeof goal === 'object' && 'what' in goal && { goal: goal.what }),
    ...(goal === 'gone' ? {} : { verdict: (item) => verdict(item, goal) }),
  }

  const { timeoutMs, progress, terminal } = session
  return waitFor(wait, { timeoutMs, progress, clock: terminal.clock, signal: terminal.signal })
}

function verdict(
  volume: Volume,
  goal: Exclude<VolumeGoal, 'gone'>,
): 'done' | 'waiting' | KeelsonError {
  const { status, spec, meta } = volume
  if (meta?.deletionRequestedAt) {
    return new KeelsonError('ABORTED', `volume "${meta.name}" is being deleted`)
  }

  if (goal === 'ready') return status?.phase === VolumePhase.VOLUME_PHASE_READY ? 'done' : 'waiting'

  if (typeof goal === 'object' && 'what' in goal) {
    if (goal.isReached(volume)) return 'done'

    const reason = goal.whyAbandoned?.(volume)
    return reason === undefined ? 'waiting' : new KeelsonError('ABORTED', reason)
  }

  if (spec && spec.sizeBytes < goal.sizeBytes) {
    return new KeelsonError('ABORTED', `growing volume "${meta?.name}" was cancelled`)
  }

  return status && status.actualSizeBytes >= goal.sizeBytes ? 'done' : 'waiting'
}

function standing(volume: Volume): WaitStatus {
  const replicas = volume.status?.replicas ?? []
  const { REPLICA_PHASE_FAILED, REPLICA_PHASE_UNKNOWN } = ReplicaPhase
  const isBad = ({ phase }: Replica) =>
    phase === REPLICA_PHASE_FAILED || phase === REPLICA_PHASE_UNKNOWN

  const each = replicas.map((replica) => {
    // A message that is not an error is transient, or names the holder of the volume.
    const note = isRetired(volume, replica)
      ? 'kept until the others are proven current'
      : replica.message

    const says = isBad(replica) || note === '' ? '' : ` (${note})`
    return `${replica.node} ${replicaPhase(volume, replica)}${says}`
  })

  const problems = replicas.filter(isBad).map((replica) => {
    const message = replica.message || 'no reason given'
    return `replica on ${replica.node} is ${replicaPhase(volume, replica)}: ${message}`
  })

  return {
    summary: [volumePhase(volume), each.join(', ')].filter((part) => part !== '').join(': '),
    problems: problems.concat(whyNotWritable(volume) ?? []),
  }
}
