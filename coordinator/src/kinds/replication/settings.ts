import { DEFAULT_REPLICATION_SETTINGS, type ReplicationSettings } from '@keelson/shared/model'
import { createDraft, REPLICATION_SETTINGS, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { differences } from '../common/lookup.ts'

/** How the cluster cares for replicas by itself. */
export function replicationSettings({
  settings,
}: Pick<StateView, 'settings'>): ReplicationSettings {
  return settings.get(REPLICATION_SETTINGS) ?? DEFAULT_REPLICATION_SETTINGS
}

/** Changes some of the settings. */
export function decideUpdateReplicationSettings(
  state: StateView,
  { settings, stamp }: CommandOf<'UpdateReplicationSettings'>,
): Decision {
  const draft = createDraft(state, stamp)
  const before = replicationSettings(state)
  if (differences<Partial<ReplicationSettings>>(before, settings).length === 0)
    return draft.decision({ name: REPLICATION_SETTINGS })
  draft.put('settings', REPLICATION_SETTINGS, { ...before, ...settings })
  const told = Object.entries(settings).map(([name, value]) => `${name} ${value}`)
  draft.event('Normal', 'SettingsChanged', `settings/${REPLICATION_SETTINGS}`, told.join(', '))
  return draft.decision({ name: REPLICATION_SETTINGS })
}
