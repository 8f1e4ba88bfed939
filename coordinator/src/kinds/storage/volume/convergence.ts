/** Says why a volume is not as requested. */
import {
  countedReplicas,
  isDiskful,
  isImageCopy,
  isRestoring,
  type Replica,
  type Volume,
} from '@keelson/shared/model'
import { poolId } from '../../../state/index.ts'
import {
  type ConvergenceCheck,
  type Divergence,
  notReady,
  OUTAGE_DELAY_MS,
  type Problem,
  TRANSFER_DELAY_MS,
} from '../../common/convergence.ts'
import { whyVolumeUnavailable } from '../../common/volume-outage.ts'

const UNAVAILABLE: Problem = {
  reason: 'VolumeFailed',
  urgency: 'Now',
  one: 'Volume {} is unavailable',
  many: '{} volumes are unavailable',
  isOutage: true,
}

const SPLIT_BRAIN: Problem = {
  reason: 'VolumeSplitBrain',
  urgency: 'Now',
  one: 'Volume {} has a split brain',
  many: '{} volumes have a split brain',
}

const DEGRADED: Problem = {
  reason: 'VolumeDegraded',
  urgency: 'Soon',
  one: 'Volume {} is degraded',
  many: '{} volumes are degraded',
}

const NOT_READY = notReady('VolumeNotReady', 'volume')

/** A volume is as requested when it accepts writes, and all its replicas receive them. */
export const volumeCheck: ConvergenceCheck<Volume> = {
  title: 'volume',
  isSettled: (volume) => volume.status.phase === 'Ready' && !whyVolumeUnavailable(volume),
  nodesOf: ({ status }) => status.replicas.map(({ node }) => node),
  divergences(volume) {
    const causes = volumeCauses(volume)
    const { meta, status } = volume

    // No workload depends on a cached image, which is downloaded again when it is needed.
    if (isImageCopy(meta.name)) return [{ ...pending(volume), causes }]

    const divergences = [...outage(volume), ...splitBrain(volume)]
    if (status.phase === 'Degraded') {
      divergences.push({ problem: DEGRADED, message: describeReplicas(volume) })
    }

    // A restore or an import is an operation on another resource.
    if (status.phase === 'Pending' && !isRestoring(volume)) divergences.push(pending(volume))

    return divergences.map((divergence) => ({ causes, ...divergence }))
  },
}

/** The nodes and pools of the replicas that are not Ready. */
export function volumeCauses(volume: Volume): readonly string[] {
  return unreadyReplicas(volume).flatMap(({ node, pool }) => [
    `node/${node}`,
    `pool/${poolId(node, pool)}`,
  ])
}

/** The problem to report if the volume is unavailable; an empty list if it is available. */
function outage(volume: Volume): readonly Divergence[] {
  const message = whyVolumeUnavailable(volume)
  if (message === undefined) return []
  if (volume.status.phase === 'Failed') return [{ problem: UNAVAILABLE, message }]

  // Report it only after a delay: replicas that have just started have no quorum yet, and a
  // failover may still help.
  return [{ problem: UNAVAILABLE, message, delayMs: OUTAGE_DELAY_MS }]
}

/**
 * The problem to report if the volume has a split brain; otherwise an empty list. It names no node
 * as its cause, because a split brain persists when every node is back.
 */
function splitBrain({ status }: Volume): readonly Divergence[] {
  return status.conditions
    .filter((condition) => condition.type === 'SplitBrain' && condition.status === 'True')
    .map(({ lastTransitionAt: since, message }) => ({
      problem: SPLIT_BRAIN,
      message,
      since,
      causes: [],
    }))
}

/** The problem to report for a volume that is still not Ready after the time allowed for a copy. */
function pending(volume: Volume): Divergence {
  return { problem: NOT_READY, message: describeReplicas(volume), delayMs: TRANSFER_DELAY_MS }
}

function unreadyReplicas(volume: Volume): readonly Replica[] {
  return countedReplicas(volume).filter(({ phase }) => phase !== 'Ready')
}

/**
 * Says how many replicas are healthy, and adds one replica's message, preferring an unready one.
 */
function describeReplicas(volume: Volume): string {
  const replicas = countedReplicas(volume)
  const ready = replicas.filter((replica) => isDiskful(replica) && replica.phase === 'Ready')
  const count = `${ready.length} of ${volume.spec.replicas} replicas are healthy`

  const withMessage = [...unreadyReplicas(volume), ...replicas].find(
    ({ message }) => message !== '',
  )

  return withMessage ? `${count}; ${withMessage.node}: ${withMessage.message}` : count
}
