/** Backup targets: locations outside the cluster, with their secrets. */
import type { BackupTargetSpec } from '@keelson/shared/model'
import type { CreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import type { BackupSecrets, ScanOptions } from '../backup-job/records.ts'
import { backupTargets } from './resource.ts'
import { decideSetSecrets } from './secrets.ts'
import {
  decideAdvanceTarget,
  decideCreateTarget,
  decideDeleteTarget,
  decideScanTarget,
  decideUpdateTarget,
} from './target.ts'

export { backupTargets }

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateBackupTarget: CreateFields<BackupTargetSpec>
    readonly UpdateBackupTarget: ReplaceSpecFields<BackupTargetSpec>
    readonly SetBackupTargetSecrets: BackupSecrets & { readonly name: string }
    readonly ScanBackupTarget: ScanOptions & { readonly name: string }
    readonly DeleteBackupTarget: { readonly name: string }
    readonly AdvanceBackupTarget: { readonly name: string }
  }
}

export const backupTarget = defineKind({
  resource: backupTargets,
  decisions: {
    CreateBackupTarget: decideCreateTarget,
    UpdateBackupTarget: decideUpdateTarget,
    SetBackupTargetSecrets: decideSetSecrets,
    ScanBackupTarget: decideScanTarget,
    DeleteBackupTarget: decideDeleteTarget,
    AdvanceBackupTarget: decideAdvanceTarget,
  },
})
