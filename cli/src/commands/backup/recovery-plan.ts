/** Chooses the backups that `backup restore --all` restores. */
import type { Backup, ObjectMeta } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { localName } from '@keelson/shared/model'
import { backupPhase, LACKS_DATA, sourceOf } from './kind.ts'

/** The flags that affect the choice. */
export interface RecoveryOptions {
  readonly includeDeleted: boolean
  /** "vm" or "volume": which backup a VM's disk comes from if its own is newer. */
  readonly prefer?: string | undefined
}

/** What to restore. */
export interface RecoveryPlan {
  /** Newest first, because the first restore of a volume gets its name. */
  readonly backups: readonly string[]
  readonly warnings: readonly string[]
}

/** Identifies a VM or volume by its owner and name. */
export function keyOf(
  kind: 'VirtualMachine' | 'Volume',
  owner: ObjectMeta | undefined,
  name = '',
): string {
  return `${kind}/${owner?.tenant ?? ''}/${localName(name)}`
}

/** Identifies an app. */
export const keyOfApp = (id: string): string => `App/${id}`

function sourceKey({ meta, spec }: Backup): string {
  if (spec?.app) return keyOfApp(spec.app)
  return spec?.virtualMachine
    ? keyOf('VirtualMachine', meta, spec.virtualMachine)
    : keyOf('Volume', meta, spec?.volume)
}

function volumeKeys({ meta, status }: Backup): string[] {
  return (status?.disks ?? []).map(({ volume }) => keyOf('Volume', meta, volume))
}

const nameOf = ({ meta }: Backup): string => meta?.name ?? ''
const isVm = ({ spec }: Backup): boolean => Boolean(spec?.virtualMachine)
const orderOf = ({ meta, status }: Backup): number => Number(status?.orderedAt ?? meta?.createdAt)

/**
 * The newest good backup of each source whose key is not in `existing`. FAILED_PRECONDITION if a
 * volume would not get its newest data, or if only deleted sources are missing.
 */
export function planRecovery(
  backups: readonly Backup[],
  existing: ReadonlySet<string>,
  { includeDeleted, prefer }: RecoveryOptions,
): RecoveryPlan {
  const warnings: string[] = []
  const newest = withoutEmptyApps(newestOfMissing(backups, existing, warnings), warnings)
  const deleted = newest.filter(({ status }) => status?.sourceDeletedAt && !includeDeleted)
  const wanted = newest.filter((backup) => !deleted.includes(backup))
  if (wanted.length === 0 && deleted.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      'only VMs and volumes that were deleted are missing',
      {
        details: [
          deleted.map(sourceOf).join(', '),
          'to restore them, add --include-deleted, or name a backup',
        ],
      },
    )
  }

  for (const backup of deleted) {
    warnings.push(`${sourceOf(backup)}: skipped because it was deleted; see --include-deleted`)
  }

  const conflicts: string[] = []
  const chosen = wanted.filter((backup) => {
    if (isVm(backup)) return true

    const hasDisk = (other: Backup): boolean =>
      isVm(other) && volumeKeys(other).includes(sourceKey(backup))

    const vm = wanted.find(hasDisk)
    const retired = deleted.find((other) => hasDisk(other) && orderOf(other) > orderOf(backup))
    if (vm && orderOf(vm) >= orderOf(backup)) return false

    if (vm) {
      conflicts.push(
        `${sourceOf(backup)}: its backup ${nameOf(backup)} is newer than ${nameOf(vm)} of ${sourceOf(vm)}`,
      )
    } else if (retired) {
      conflicts.push(
        `${sourceOf(backup)}: backup ${nameOf(retired)} of the deleted ${sourceOf(retired)} is newer than its own; restore that with --disk`,
      )
    }

    return !vm || prefer === 'volume'
  })
  if (conflicts.length > 0 && !prefer) refuseConflicts(conflicts)
  return { backups: chosen.map(nameOf), warnings: [...warnings, ...conflicts] }
}

function newestOfMissing(
  backups: readonly Backup[],
  existing: ReadonlySet<string>,
  warnings: string[],
): Backup[] {
  const newest = new Map<string, Backup>()
  for (const backup of backups.toSorted((a, b) => orderOf(b) - orderOf(a))) {
    const key = sourceKey(backup)
    if (existing.has(key) || newest.has(key)) continue

    const phase = backupPhase(backup)
    if (phase === 'Ready') newest.set(key, backup)
    else warnings.push(`${sourceOf(backup)}: skipping ${nameOf(backup)}, which is ${phase}`)
  }

  return [...newest.values()]
}

/** An app that came back empty would look recovered, so that needs a request by name. */
function withoutEmptyApps(backups: readonly Backup[], warnings: string[]): readonly Backup[] {
  const specs = backups.filter(({ status }) => status?.lacksData && !status.sourceDeletedAt)
  for (const backup of specs) {
    warnings.push(
      `${sourceOf(backup)}: skipped because ${LACKS_DATA}; for an empty app: keelson backup restore ${nameOf(backup)}`,
    )
  }

  return backups.filter(({ status }) => !status?.lacksData)
}

function refuseConflicts(conflicts: readonly string[]): never {
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    'nothing was restored, because some volumes would not get their newest data',
    {
      details: [
        ...conflicts,
        '--prefer volume restores them from their own backups; a VM gets its older disks under other names',
        "--prefer vm restores a VM's disks only from the VM's backup",
      ],
    },
  )
}
