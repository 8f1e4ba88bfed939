/**
 * The part of a restore that concerns an app. Its volume is written as any other. The Kubernetes
 * layer then creates the app on it, and reports the result.
 */
import {
  appIdOf,
  checkName,
  isTenantNamespace,
  localName,
  nameInUse,
  namespaceOfTenant,
  parseAppId,
} from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision, Labels } from '../../common/command.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import type { RestoredApp, RestoreRecord } from '../backup-job/records.ts'
import type { RestoreContext } from './networks/index.ts'
import { type SavedApp, sourceOf } from './source.ts'

/** What the layer needs to create a restored app. */
export interface DueApp {
  readonly operation: string
  readonly app: string
  readonly labels: Labels
  readonly definition: string
  readonly volumeUid: string
  readonly isForTenant: boolean
}

/** Raises ALREADY_EXISTS if the name is taken: a restore never overwrites an app. */
export function planApp(context: RestoreContext, saved: SavedApp): RestoredApp {
  const { backup, command, draft, notes, tenant } = context
  const original = parseAppId(saved.id)
  if (tenant === '' && isTenantNamespace(original.namespace)) {
    refusePrecondition(
      `backup "${backup.meta.name}" has no tenant in whose namespace the app could be created`,
      `give it an owner: keelson backup update ${backup.meta.name} --owner TENANT`,
    )
  }

  const namespace = tenant === '' ? original.namespace : namespaceOfTenant(tenant)
  const name = command.name === '' ? original.name : checkName('app', localName(command.name))
  const id = appIdOf({ ...original, name, namespace })

  const existing = draft.get('managedApp', id)
  if (existing) {
    const ageMs = draft.stamp.now - existing.meta.createdAt
    throw nameInUse('app', id, ageMs, 'choose another name with --name, or delete the app first')
  }

  if (draft.state.runningOperation('BackupRestore', `app/${id}`)) {
    refuseOccupied(`app "${id}" is already being restored`, 'keelson operation list')
  }

  if (saved.lacksData) {
    notes.add('the backup has only its spec and passwords, so it starts empty')
    notes.add('its own backups to S3 are turned off, so that they do not replace earlier ones')
  }

  const labels = Object.keys(command.labels).length > 0 ? command.labels : saved.labels
  return { id, labels, isForTenant: command.isTenant === true }
}

/**
 * Marks the volume as a claim's, so that it counts against the tenant's quota only once, or with
 * `undefined` as nobody's.
 */
export function setClaim(
  draft: Draft,
  { app, volumes }: Pick<RestoreRecord, 'app' | 'volumes'>,
  claim: { readonly name: string; readonly uid: string } | undefined,
): void {
  const volume = draft.get('volume', volumes[0]?.name ?? '')
  if (!app || !volume?.meta.tenant || volume.meta.uid !== volumes[0]?.uid) return

  const { kubernetes: _, ...meta } = volume.meta
  const { namespace } = parseAppId(app.id)
  const owner = claim && { kubernetes: { kind: 'PersistentVolumeClaim', namespace, ...claim } }
  draft.put('volume', meta.name, { ...volume, meta: { ...meta, ...owner } })
}

/** Why the layer has given up; undefined unless it has. */
export function appFailure({ app }: RestoreRecord): string | undefined {
  const { isWaiting, message } = app?.result ?? {}
  return message && !isWaiting ? `the app was not created: ${message}` : undefined
}

/** Whether an app may be running on the restored volume. */
export function mayHaveApp(restore: RestoreRecord): boolean {
  return restore.app?.isDue === true && !appFailure(restore)
}

/** The running restores that wait for the layer. */
export function dueApps(state: StateView): readonly DueApp[] {
  return [...state.table('dataBackupRestore').values()].flatMap((restore) => {
    const { app, backup, operation, volumes } = restore
    const isRunning = state.operations.get(operation)?.phase === 'Running' && !restore.isInterrupted
    if (!app?.isDue || !isRunning || app.result?.isWaiting === false) return []

    const { definition } = sourceOf(state.table('dataBackup').get(backup)!).app!
    const { id, isForTenant, labels } = app
    return { operation, app: id, labels, definition, volumeUid: volumes[0]?.uid ?? '', isForTenant }
  })
}

/** Stores the layer's report. The restore's next step acts on it. */
export function decideReportAppRestore(
  state: StateView,
  { operation, result, stamp }: CommandOf<'ReportAppRestore'>,
): Decision {
  const draft = createDraft(state, stamp)
  const restore = state.table('dataBackupRestore').get(operation)
  const app = restore?.app

  const isNew = result.message !== app?.result?.message || !result.isWaiting
  if (restore && app?.isDue && app.result?.isWaiting !== false && isNew) {
    draft.put('dataBackupRestore', operation, { ...restore, app: { ...app, result } })
  }

  return draft.decision({ name: operation })
}
