import { KeelsonError } from '@keelson/shared/errors'
import type { ReplicationSettings } from '@keelson/shared/model'
import type { Admission } from '../common/admission.ts'
import type { CommandOf } from '../common/command.ts'

/** Some of the settings; what is undefined stays. */
export type SettingsChange = {
  readonly [K in keyof ReplicationSettings]?: ReplicationSettings[K] | undefined
}

/** Least and greatest value of each number. */
const LIMITS: Partial<Readonly<Record<keyof ReplicationSettings, readonly [number, number]>>> = {
  // Hosts that only reboot come back before that.
  healAfterMs: [60_000, Number.MAX_SAFE_INTEGER],
  healMaximumOfflinePercent: [0, 100],
  resyncsPerNode: [1, 64],
}

/** The change without what stays; raises INVALID_ARGUMENT with the limits. */
export function admitSettings(change: SettingsChange): Partial<ReplicationSettings> {
  const set = Object.entries(change).filter(([, value]) => value !== undefined)
  for (const [name, value] of set) {
    const [least, most] = LIMITS[name as keyof ReplicationSettings] ?? []
    if (least === undefined || most === undefined) continue
    if ((value as number) < least || (value as number) > most)
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `${name} ${value} is not between ${least} and ${most}`,
      )
  }
  return Object.fromEntries(set)
}

/** Settings to change. */
export function updateReplicationSettingsCommand(
  admission: Admission,
  actor: string,
  { dryRun, settings }: { readonly dryRun: boolean; readonly settings: SettingsChange },
): CommandOf<'UpdateReplicationSettings'> {
  const change = { dryRun, settings: admitSettings(settings) }
  return admission.plain('UpdateReplicationSettings', actor, change)
}
