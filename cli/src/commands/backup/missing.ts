/**
 * Chooses the newest good backup of each VM and volume that is missing from the cluster, for
 * `backup restore --all`.
 */
import type { Backup, ObjectMeta } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { localName } from '@keelson/shared/model'
import { listAll } from '../../noun/index.ts'
import type { Session } from '../../verb/index.ts'
import { backupPhase, sourceOf } from './kind.ts'

type SourceKind = 'VirtualMachine' | 'Volume'

function keyOf(kind: SourceKind, owner: ObjectMeta | undefined, name = ''): string {
  return `${kind}/${owner?.tenant ?? ''}/${localName(name)}`
}

function sourceKey({ meta, spec }: Backup): string {
  return spec?.virtualMachine
    ? keyOf('VirtualMachine', meta, spec.virtualMachine)
    : keyOf('Volume', meta, spec?.volume)
}

/** A volume can outlive its VM, whose last backup then has outdated data. */
function warnOfNewerDisks(session: Session, chosen: Backup, newestFirst: readonly Backup[]): void {
  const { meta, status } = chosen
  for (const { volume } of status?.disks ?? []) {
    const key = keyOf('Volume', meta, volume)
    const own = newestFirst.find((one) => sourceKey(one) === key && backupPhase(one) === 'Ready')
    if (own && Number(own.meta?.createdAt) > Number(meta?.createdAt))
      session.progress.warn(
        `volume/${volume} comes from VM backup ${meta?.name}, but its backup ${own.meta?.name} is newer; restore that by name if you need it`,
      )
  }
}

/** The newest good backup of each missing VM, and of each missing volume that is not their disk. */
export async function backupsOfMissing(session: Session, tenant = ''): Promise<readonly string[]> {
  const { items } = await listAll<Backup>(session, 'Backup', { tenant })
  if (items.length === 0)
    throw new KeelsonError(
      'NOT_FOUND',
      `there are no backups${tenant && ` of tenant "${tenant}"`}`,
      {
        details: ['to import those of another cluster: keelson backup-target create --help'],
      },
    )
  const covered = new Set<string>()
  for (const kind of ['VirtualMachine', 'Volume'] as const)
    for (const { meta } of (await listAll<{ meta?: ObjectMeta }>(session, kind, {})).items)
      covered.add(keyOf(kind, meta, meta?.name))
  const isVm = ({ spec }: Backup): number => Number(Boolean(spec?.virtualMachine))
  items.sort((a, b) => isVm(b) - isVm(a) || Number(b.meta?.createdAt) - Number(a.meta?.createdAt))
  const names: string[] = []
  for (const backup of items) {
    const { meta, status } = backup
    if (covered.has(sourceKey(backup))) continue
    if (backupPhase(backup) !== 'Ready') {
      session.progress.note(
        `${sourceOf(backup)}: skipping ${meta?.name}, which is ${backupPhase(backup)}`,
      )
      continue
    }
    if (isVm(backup)) warnOfNewerDisks(session, backup, items)
    names.push(meta?.name ?? '')
    covered.add(sourceKey(backup))
    for (const { volume } of status?.disks ?? []) covered.add(keyOf('Volume', meta, volume))
  }
  if (names.length === 0) session.progress.note('nothing to restore')
  return names
}
