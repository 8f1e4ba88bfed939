/** Validates an UpdateReplicationSettings request, whose fields are cluster settings. */
import type { ReplicationSettings } from '@keelson/shared/model'
import type { Admission } from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import type { SettingDefinition } from './define.ts'
import { SETTINGS } from './settings.ts'
import { parseSetting } from './values.ts'

type Change = { readonly [K in keyof ReplicationSettings]?: ReplicationSettings[K] | undefined }

/**
 * Validates a change of the replication settings, and builds its command. Undefined fields are left
 * out, and so stay unchanged. Throws INVALID_ARGUMENT for a value outside its limits.
 */
export function updateReplicationSettingsCommand(
  admission: Admission,
  actor: string,
  { dryRun, settings: change }: { readonly dryRun: boolean; readonly settings: Change },
): CommandOf<'UpdateReplicationSettings'> {
  const entries = Object.entries(change).flatMap(([field, value]) => {
    const setting: SettingDefinition = SETTINGS[field as keyof ReplicationSettings]

    // A setting's limits are checked by its parser, so format the value and parse it back.
    return value === undefined ? [] : [[field, parseSetting(setting, setting.type.format(value))]]
  })

  const settings = Object.fromEntries(entries)
  return admission.plain('UpdateReplicationSettings', actor, { dryRun, settings })
}
