/** Defines the API resource and tenancy rules for backups. */
import { backupCodec } from '@keelson/shared/codec'
import { ref, type Tenancy } from '../../common/tenancy.ts'
import { defineResource, selectByTenant } from '../../kind.ts'

/** Backups in the API. */
export const backups = defineResource({
  message: 'Backup',
  kind: 'dataBackup',
  noun: 'backup',
  codec: backupCodec,
  selects: selectByTenant,
})

/** A backup belongs to the owner of its source, and a restored object to that of its backup. */
export const tenancy: Tenancy = {
  methods: { CreateBackup: 'change', RestoreBackup: 'change', VerifyBackup: 'change' },
  fields: {
    CreateBackupRequest: {
      target: 'plain',
      volume: ref('own', 'volume'),
      virtualMachine: ref('own', 'virtualMachine'),
    },
    RestoreBackupRequest: { backup: ref('own', 'dataBackup'), name: 'plain', disk: 'plain' },
    VerifyBackupRequest: { name: ref('own', 'dataBackup') },
    BackupSpec: { volume: ref('see', 'volume'), virtualMachine: ref('see', 'virtualMachine') },
    BackupDisk: { volume: ref('see', 'volume') },
  },
}
