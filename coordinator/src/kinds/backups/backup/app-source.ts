/** Finds the app that a backup saves, and notices when its data moves to another volume. */
import { KeelsonError } from '@keelson/shared/errors'
import { parseAppId } from '@keelson/shared/model'
import type { StateView, VolumeRecord } from '../../../state/index.ts'
import type { AppRecord } from '../../cluster/app/records.ts'
import { dataVolumeOf } from '../../cluster/app/report.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import type { BackupRecord } from '../backup-job/records.ts'

/** Raises NOT_FOUND. */
export function findApp(state: StateView, id: string): AppRecord {
  parseAppId(id)

  const app = state.table('managedApp').get(id)
  if (app) return app

  throw new KeelsonError('NOT_FOUND', `app "${id}" does not exist`, {
    details: ['the Kubernetes layer reports a new app within seconds; see keelson app list'],
  })
}

/** The volume to save, or none. Raises FAILED_PRECONDITION if the app should have one. */
export function volumesToSave(state: StateView, app: AppRecord): readonly VolumeRecord[] {
  if (!app.savesData) return []

  const { name } = app.meta
  return [
    dataVolumeOf(state, app) ??
      refusePrecondition(
        `app "${name}" has no primary server on a Keelson volume`,
        `keelson app show ${name}`,
      ),
  ]
}

/** A former primary can have writes that the app has given up, and lack those of its successor. */
export function appFailover(state: StateView, { spec, status }: BackupRecord): string | undefined {
  const app = state.table('managedApp').get(spec.app ?? '')
  const volume = app?.meta.uid === status.sourceUid && dataVolumeOf(state, app)
  if (!volume || status.disks.every((disk) => disk.volume === volume.meta.name)) return undefined

  return 'the app has failed over to another server during the backup'
}
