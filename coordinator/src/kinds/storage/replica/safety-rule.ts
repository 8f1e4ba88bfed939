/**
 * Applies the rule for who may write, and to how many disks, to a volume's record. The rule is
 * stated in docs/explanation/replica-safety.md, and test/model checks it.
 */
import { isClearingForRollback, sameData, type Volume } from '@keelson/shared/model'
import {
  connectedReplicas,
  isExcluded,
  isReplicated,
  makeRoomForTarget,
  requiredCopies,
  type StateView,
} from '../../../state/index.ts'
import { followClients } from './client-sources.ts'
import { endDiscard } from './discard.ts'
import { followDualPrimary } from './dual-primary.ts'
import { withNewEpoch } from './epochs.ts'
import { isolateTarget, updateGrants } from './grants.ts'
import { listSourceOfNewReplica, recordRedundancy, silentOrFailedReplicas } from './redundancy.ts'
import { reinstateIfNeeded } from './retirement.ts'
import { withStatus } from './status.ts'
import {
  confirmWriters,
  dropIdleClients,
  endWriters,
  followAttachments,
  replaceLostWriters,
  separateFrozenPrimaries,
} from './writer-stages.ts'
import { activeWriters, isReplaced } from './writers.ts'

type Step = (state: StateView, volume: Volume, now: number) => Volume

/** These need no report from after the change that is being stored. */
const STEPS_AT_ONCE: readonly Step[] = [
  makeRoomForTarget,
  followAttachments,
  replaceLostWriters,
  listSourceOfNewReplica,
]

const STEPS_ON_REPORTS: readonly Step[] = [
  endWriters,
  (_, volume) => dropIdleClients(volume),
  endDiscard,
  separateFrozenPrimaries,
  followDualPrimary,
  followClients,
  confirmWriters,
  isolateTarget,
  updateGrants,
  recordRedundancy,
  reinstateIfNeeded,
]

/** Updates the writers, sole copies and retired replicas, or returns the same object. */
export function applySafetyRule(state: StateView, original: Volume, now: number): Volume {
  if (!isReplicated(original)) return original
  if (isDiscardingContent(original)) return withoutRecordOfWrites(original)

  let volume = STEPS_AT_ONCE.reduce((next, step) => step(state, next, now), original)
  volume = withEpochAfter(state, state.volumes.get(original.meta.name) ?? volume, volume)

  for (const step of STEPS_ON_REPORTS) {
    volume = withEpochAfter(state, volume, step(state, volume, now))
  }

  return sameData(volume, original) ? original : volume
}

/** Begins an epoch if reports from before the change prove nothing about the time after it. */
function withEpochAfter(state: StateView, before: Volume, after: Volume): Volume {
  if (before === after) return after

  const writers = activeWriters(after).map(({ node }) => node)
  const hasWriterEnded = activeWriters(before).some(({ node }) => !writers.includes(node))
  const isReconfigured = !sameData(configurationOf(state, before), configurationOf(state, after))

  return hasWriterEnded || isReconfigured ? withNewEpoch(state, after) : after
}

/**
 * Who replicates with whom, how many disks each of them needs, and where writes may be. A report
 * that was too weak a proof under one record must not become sufficient under the next.
 */
function configurationOf(state: StateView, volume: Volume): readonly unknown[] {
  const { copies, discardingNode, dualPrimary, retiredNodes, soleCopies } = volume.status
  const listed = soleCopies?.map(({ node, remote }) => `${node} ${remote}`)
  const isRefused = (node: string): boolean => isReplaced(volume, node) || isExcluded(volume, node)
  const members = connectedReplicas(volume).map(
    ({ node, role }) => `${node} ${role} ${isRefused(node)} ${requiredCopies(state, volume, node)}`,
  )

  const absent = retiredNodes && silentOrFailedReplicas(volume).map(({ node }) => node)
  return [members, copies, discardingNode, retiredNodes, absent, listed, dualPrimary?.isolatedNode]
}

function isDiscardingContent(volume: Volume): boolean {
  return volume.meta.deletionRequestedAt !== undefined || isClearingForRollback(volume)
}

function withoutRecordOfWrites(volume: Volume): Volume {
  const { copies, retiredNodes, soleCopies, writers } = volume.status
  if (!copies && !retiredNodes && !soleCopies && !writers) return volume

  return withStatus(volume, {
    copies: undefined,
    dualPrimary: undefined,
    retiredNodes: undefined,
    soleCopies: undefined,
    writers: undefined,
  })
}
