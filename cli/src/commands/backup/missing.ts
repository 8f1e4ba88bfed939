/** Lists the backups, VMs and volumes of the cluster for `backup restore --all`. */
import type { Backup, ObjectMeta } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { listAll } from '../../noun/index.ts'
import type { Session } from '../../verb/index.ts'
import { keyOf, planRecovery, type RecoveryOptions } from './recovery-plan.ts'

/** The newest good backup of each missing VM, and of each missing volume that is not their disk. */
export async function backupsOfMissing(
  session: Session,
  options: RecoveryOptions,
  tenant = '',
): Promise<readonly string[]> {
  const { items } = await listAll<Backup>(session, 'Backup', { tenant })
  if (items.length === 0) {
    throw new KeelsonError(
      'NOT_FOUND',
      `there are no backups${tenant && ` of tenant "${tenant}"`}`,
      {
        details: ['to import those of another cluster: keelson backup-target create --help'],
      },
    )
  }

  const covered = new Set<string>()
  for (const kind of ['VirtualMachine', 'Volume'] as const) {
    for (const { meta } of (await listAll<{ meta?: ObjectMeta }>(session, kind, {})).items) {
      covered.add(keyOf(kind, meta, meta?.name))
    }
  }

  const { backups, warnings } = planRecovery(items, covered, options)
  for (const warning of warnings) session.progress.warn(warning)
  if (backups.length === 0) session.progress.note('nothing to restore')
  return backups
}
