/** Reads and updates the cluster's settings for healing and resyncs. */
import { DEFAULT_REPLICATION_SETTINGS, type ReplicationSettings } from '@keelson/shared/model'
import {
  createDraft,
  type Draft,
  REPLICATION_SETTINGS,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { describeDifferences } from '../../common/lookup.ts'

/** The cluster's settings for healing and resyncs, or the defaults if none are stored. */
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
  writeFields(draft, settings)
  return draft.decision({ name: REPLICATION_SETTINGS })
}

interface StoredField<T> {
  readonly default: T
  read(state: StateView): T
  write(draft: Draft, value: T): void
}

/** The default value and accessors of a cluster setting that the replication record stores. */
export function replicationField<K extends keyof ReplicationSettings>(
  field: K,
): StoredField<ReplicationSettings[K]> {
  return {
    default: DEFAULT_REPLICATION_SETTINGS[field],
    read: (state) => replicationSettings(state)[field],
    write: (draft, value) => writeFields(draft, { [field]: value }),
  }
}

function writeFields(draft: Draft, fields: Partial<ReplicationSettings>): void {
  const before = draft.get('settings', REPLICATION_SETTINGS) ?? DEFAULT_REPLICATION_SETTINGS
  if (describeDifferences<Partial<ReplicationSettings>>(before, fields).length === 0) return

  draft.put('settings', REPLICATION_SETTINGS, { ...before, ...fields })
  const changes = Object.entries(fields).map(([name, value]) => `${name} ${value}`)
  draft.event('Normal', 'SettingsChanged', `settings/${REPLICATION_SETTINGS}`, changes.join(', '))
}
