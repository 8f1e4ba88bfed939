/** Refreshes the status of volumes from node liveness and placement rules. */

import {
  COMPLIANT,
  isDiskful,
  type Replica,
  setCondition,
  type Volume,
} from '@keelson/shared/model'
import { brokenVolumeRules } from '../../../placement/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { isEvictableImageCache } from '../image-copy/index.ts'
import { applySafetyRule } from '../replica/safety-rule.ts'
import { withStatus } from '../replica/status.ts'
import { putVolume, withWritableCondition } from '../replica/volume-record.ts'
import { markDeleting } from './volume.ts'

/**
 * Sets the replicas of offline nodes to Unknown, updates each volume's compliance with its
 * placement rules, and deletes image caches on cordoned nodes and pools.
 */
export function decideRefreshVolumes(
  state: StateView,
  command: CommandOf<'RefreshVolumes'>,
): Decision {
  const draft = createDraft(state, command.stamp)
  for (const name of command.volumes) {
    const volume = state.volumes.get(name)
    if (!volume) continue

    if (isEvictableImageCache(state, volume)) {
      markDeleting(draft, volume)
      continue
    }

    const withPhases = withOfflineReplicasUnknown(state, volume)

    const reassessed = applySafetyRule(state, withPhases, draft.stamp.now)
    const next = withComplianceCondition(draft, withWritableCondition(draft, reassessed))
    if (next !== volume) putVolume(draft, next)
  }

  return draft.decision({ name: '' })
}

/** Sets the replicas of offline nodes to Unknown. Returns the same object if none needs that. */
function withOfflineReplicasUnknown(state: StateView, volume: Volume): Volume {
  if (!needsRefresh(state, volume.meta.name)) return volume

  const replicas = volume.status.replicas.map((replica) =>
    isNewlyOffline(state, replica)
      ? { ...replica, phase: 'Unknown' as const, message: `node ${replica.node} is offline` }
      : replica,
  )

  return withStatus(volume, { replicas })
}

/** Whether the replica's node is not online, but the replica has yet to be marked Unknown. */
function isNewlyOffline(state: StateView, replica: Replica): boolean {
  if (replica.phase === 'Unknown' || replica.phase === 'Deleting') return false
  return state.nodes.get(replica.node)?.status.phase !== 'Online'
}

/** Whether a volume has a replica on an offline node that is not marked Unknown yet. */
export function needsRefresh(state: StateView, name: string): boolean {
  return (
    state.volumes.get(name)?.status.replicas.some((replica) => isNewlyOffline(state, replica)) ??
    false
  )
}

/**
 * Updates the condition that says whether the placement rules are satisfied. Returns the same
 * object if that is unchanged, or while the volume's replicas are changing.
 */
function withComplianceCondition(draft: Draft, volume: Volume): Volume {
  const { meta, status } = volume
  // An offline node may never confirm the deletion of its replica.
  const replicas = status.replicas.filter(
    ({ node, phase }) => phase !== 'Deleting' || isOnline(draft.state, node),
  )

  const diskful = replicas.filter(isDiskful)
  const isMovingOrRollingBack = (status.move ?? status.rollback) !== undefined
  const isMigrationHelper = status.temporaryFor !== undefined
  const isChanging =
    isMovingOrRollingBack || isMigrationHelper || diskful.some(({ phase }) => phase === 'Deleting')
  if (meta.deletionRequestedAt !== undefined || isChanging) return volume

  const violations = brokenVolumeRules(draft.state, {
    ...volume,
    status: { ...status, replicas },
  }).map(({ why }) => why)

  return withViolations(draft, volume, violations)
}

/**
 * Sets the volume's Compliant condition from its violations of placement rules. Emits an event if
 * the violations have changed or ended. Returns the same object if the condition is unchanged.
 */
function withViolations(draft: Draft, volume: Volume, violations: readonly string[]): Volume {
  const { meta, status } = volume
  const before = status.conditions.find(({ type }) => type === COMPLIANT)
  const message = violations.join('; ')
  const compliance =
    message === ''
      ? ({ status: 'True', reason: 'RulesKept', message } as const)
      : ({ status: 'False', reason: 'RulesBroken', message } as const)
  if (before?.status === compliance.status && before.message === message) return volume

  if (compliance.status === 'False') {
    draft.event('Warning', 'VolumeRulesBroken', `volume/${meta.name}`, message)
  } else if (before) {
    draft.event(
      'Normal',
      'VolumeRulesKept',
      `volume/${meta.name}`,
      'all placement rules are satisfied',
    )
  }

  const condition = { type: COMPLIANT, ...compliance }
  return withStatus(volume, {
    conditions: setCondition(status.conditions, condition, draft.stamp.now),
  })
}
