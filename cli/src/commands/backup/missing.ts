/** Lists the backups, VMs, apps and volumes of the cluster for `backup restore --all`. */
import {
  AppServiceService,
  type Backup,
  ListAppsRequest,
  type ObjectMeta,
} from '@keelson/shared/api'
import { listPages } from '@keelson/shared/client'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { listAll } from '../../noun/index.ts'
import type { Session } from '../../verb/index.ts'
import { qualifiedAppName } from '../app/index.ts'
import { keyOf, keyOfApp, planRecovery, type RecoveryOptions } from './recovery-plan.ts'

/** The newest good backup of each missing VM, app, and volume that is no disk. */
export async function backupsOfMissing(
  session: Session,
  options: RecoveryOptions,
  tenant = '',
): Promise<readonly string[]> {
  const listed = (await listAll<Backup>(session, 'Backup', { tenant })).items

  // A former tenant's VMs would become the administrator's, without their networks.
  const items = listed.filter(({ status }) => !status?.formerTenant)
  for (const former of new Set(listed.flatMap(({ status }) => status?.formerTenant ?? []))) {
    session.progress.warn(
      `skipping the backups of the former tenant "${former}"; to give them an owner: keelson backup update --all --owner ${former}`,
    )
  }

  if (items.length === 0) {
    const subject = tenant ? `of tenant "${tenant}"` : 'to restore'
    throw new KeelsonError('NOT_FOUND', `there are no backups ${subject}`, {
      details: [
        'to import those of another cluster: keelson backup-target create --help',
        'to give imported backups to a tenant: keelson backup update --help',
      ],
    })
  }

  const covered = new Set<string>()
  for (const kind of ['VirtualMachine', 'Volume'] as const) {
    for (const { meta } of (await listAll<{ meta?: ObjectMeta }>(session, kind, {})).items) {
      covered.add(keyOf(kind, meta, meta?.name))
    }
  }

  const savedApps = items.flatMap(({ spec }) => spec?.app ?? [])
  for (const id of await appsToLeave(session, savedApps)) covered.add(keyOfApp(id))

  const { backups, warnings } = planRecovery(items, covered, options)
  for (const warning of warnings) session.progress.warn(warning)
  if (backups.length === 0) session.progress.note('nothing to restore')
  return backups
}

/** The apps that exist, or all saved ones while there is no Kubernetes to restore them in. */
async function appsToLeave(session: Session, saved: readonly string[]): Promise<readonly string[]> {
  if (saved.length === 0) return []

  try {
    const client = await session.client()
    const { items } = await listPages(
      (pageSize, pageToken) =>
        client.call(
          AppServiceService.listApps,
          ListAppsRequest.fromPartial({ pageSize, pageToken }),
        ),
      ({ apps }) => apps,
    )

    return items.map(qualifiedAppName)
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION')) throw error

    session.progress.warn(
      'skipping the backups of apps, because Kubernetes is not running; repeat this command after keelson platform install',
    )

    return saved
  }
}
