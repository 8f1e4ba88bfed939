/** Backups of volumes, VMs and apps: create, restore, verify, browse, assign and delete. */
import type { BackupSpec } from '@keelson/shared/model'
import type { Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import type { AppRestoreResult } from '../backup-job/records.ts'
import { decidePruneBackup } from './advance.ts'
import { decideBrowseBackup } from './browse.ts'
import { decideCreateBackup } from './create.ts'
import { decideDeleteBackup } from './delete.ts'
import { decideAssignBackup } from './owner.ts'
import { backups, tenancy } from './resource.ts'
import { decideRestoreBackup } from './restore.ts'
import { decideReportAppRestore } from './restore-app.ts'
import { decideCleanUpRestore } from './restore-steps.ts'
import { decideSweepSnapshots } from './sweep.ts'
import { decideVerifyBackup } from './verify.ts'

export { activeBackups } from './advance.ts'
export { findApp } from './app-source.ts'
export { browseJobOf } from './browse.ts'
export { type DueApp, dueApps } from './restore-app.ts'
export { volumesToSweep } from './sweep.ts'
export { backups }

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateBackup: Omit<BackupSpec, 'app'> & {
      readonly app?: string | undefined
      readonly name: string
      readonly labels: Labels
      /** Set by an administrator's schedule. */
      readonly ignoresQuota?: boolean
    }
    readonly RestoreBackup: {
      readonly backup: string
      /** In the backup's tenant; empty for the name of the source. */
      readonly name: string
      readonly disk: string
      readonly storageClass: string
      readonly pool: string
      readonly replicas: number
      readonly start: boolean
      readonly labels: Labels
      readonly forVirtualMachine?: string | undefined
      /** The caller has a tenant's token, and gets nothing that only administrators can set. */
      readonly isTenant?: boolean
    }
    readonly ReportAppRestore: { readonly operation: string; readonly result: AppRestoreResult }
    readonly VerifyBackup: { readonly name: string }
    /** `busy` names the backups from which a download is running. */
    readonly BrowseBackup: { readonly name: string; readonly busy?: readonly string[] }
    readonly AssignBackup: { readonly name: string; readonly tenant: string }
    readonly DeleteBackup: { readonly name: string }
    readonly PruneBackup: { readonly name: string }
    /** `name` is that of the restore's operation. */
    readonly CleanUpRestore: { readonly name: string }
    /** `name` is that of a volume. */
    readonly SweepSnapshots: { readonly name: string }
  }

  interface DecisionOutcome {
    /** What a restore creates besides its object, and how that differs from the source. */
    readonly notes?: readonly string[]
  }
}

export const backup = defineKind({
  resource: backups,
  tenancy,
  decisions: {
    CreateBackup: decideCreateBackup,
    RestoreBackup: decideRestoreBackup,
    ReportAppRestore: decideReportAppRestore,
    VerifyBackup: decideVerifyBackup,
    BrowseBackup: decideBrowseBackup,
    AssignBackup: decideAssignBackup,
    DeleteBackup: decideDeleteBackup,
    PruneBackup: decidePruneBackup,
    CleanUpRestore: decideCleanUpRestore,
    SweepSnapshots: decideSweepSnapshots,
  },
})
