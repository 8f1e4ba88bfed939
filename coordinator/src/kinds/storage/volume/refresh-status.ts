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
import { putVolume, withStatus } from '../replica/volume-record.ts'
import { markDeleting } from './volume.ts'

/**
 * Gives replicas on nodes that went offline the phase Unknown, and says whether rules are kept.
 * Copies of images leave nodes that are emptied.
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

    const next = withVerdict(draft, applySafetyRule(state, withLostReplicas(state, volume)))
    if (next !== volume) putVolume(draft, next)
  }

  return draft.decision({ name: '' })
}

function withLostReplicas(state: StateView, volume: Volume): Volume {
  if (!needsRefresh(state, volume.meta.name)) return volume

  const replicas = volume.status.replicas.map((replica) =>
    isLost(state, replica)
      ? { ...replica, phase: 'Unknown' as const, message: `node ${replica.node} is offline` }
      : replica,
  )

  return withStatus(volume, { replicas })
}

function isLost(state: StateView, replica: Replica): boolean {
  if (replica.phase === 'Unknown' || replica.phase === 'Deleting') return false
  return state.nodes.get(replica.node)?.status.phase !== 'Online'
}

/** Whether a volume has a replica on a node that is gone, and its record does not say so. */
export function needsRefresh(state: StateView, name: string): boolean {
  return state.volumes.get(name)?.status.replicas.some((replica) => isLost(state, replica)) ?? false
}

/** The volume with its verdict; the same one if nothing is new. While copies change it stays. */
function withVerdict(draft: Draft, volume: Volume): Volume {
  const { meta, status } = volume
  // An offline node may never confirm the deletion of its replica.
  const replicas = status.replicas.filter(
    ({ node, phase }) => phase !== 'Deleting' || isOnline(draft.state, node),
  )

  const copies = replicas.filter(isDiskful)
  const isChanging =
    (status.move ?? status.rollback ?? status.temporaryFor) !== undefined ||
    copies.some(({ phase }) => phase === 'Deleting')
  if (meta.deletionRequestedAt !== undefined || isChanging) return volume

  const before = status.conditions.find(({ type }) => type === COMPLIANT)
  const broken = brokenVolumeRules(draft.state, { ...volume, status: { ...status, replicas } }).map(
    ({ why }) => why,
  )

  const message = broken.join('; ')
  const verdict =
    message === ''
      ? ({ status: 'True', reason: 'RulesKept', message } as const)
      : ({ status: 'False', reason: 'RulesBroken', message } as const)
  if (before?.status === verdict.status && before.message === message) return volume

  if (verdict.status === 'False') {
    draft.event('Warning', 'VolumeRulesBroken', `volume/${meta.name}`, message)
  } else if (before) {
    draft.event(
      'Normal',
      'VolumeRulesKept',
      `volume/${meta.name}`,
      'all placement rules are satisfied',
    )
  }

  const condition = { type: COMPLIANT, ...verdict }
  return withStatus(volume, {
    conditions: setCondition(status.conditions, condition, draft.stamp.now),
  })
}
