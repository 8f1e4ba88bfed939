/** Defines the API resource and tenancy rules for backups. */
import { backupCodec } from '@keelson/shared/codec'
import type { Tenancy } from '../../common/tenancy.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { backupCheck } from './convergence.ts'
import { withFormerTenant } from './owner.ts'

/** Backups in the API. */
export const backups = defineResource({
  message: 'Backup',
  kind: 'dataBackup',
  codec: backupCodec,
  convergence: backupCheck,
  present: withFormerTenant,
  derived: ['status.formerTenant', 'status.formerTenantUid'],
  selects: selectByTenant,
})

/** A backup belongs to the owner of its source, and a restored object to that of its backup. */
export const tenancy: Tenancy = {
  methods: {
    CreateBackup: 'change',
    RestoreBackup: 'change',
    VerifyBackup: 'change',
    BrowseBackup: 'change',
    DownloadBackupFile: 'change',
  },
  fields: {
    CreateBackupRequest: { volume: 'own', virtualMachine: 'own' },
    RestoreBackupRequest: { backup: 'own', forVirtualMachine: 'own' },
    BrowseBackupRequest: { name: 'own' },
    DownloadBackupFileRequest: { name: 'own' },
    VerifyBackupRequest: { name: 'own' },
  },
}
