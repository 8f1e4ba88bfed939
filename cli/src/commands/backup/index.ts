/** `keelson backup`: create, verify and restore backups of volumes and VMs. */
import { defineNoun } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { create } from './create.ts'
import { file } from './files.ts'
import { backupKind } from './kind.ts'
import { restore } from './restore.ts'
import { status } from './status.ts'
import { update } from './update.ts'
import { verify } from './verify.ts'
import { waitForBackup } from './wait.ts'

export const backup = defineNoun(
  'back up and restore volumes and VMs',
  {
    resource: 'Backup',
    kind: backupKind,
    example: 'web-monday',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
      examples: ['backup list', 'backup list --where spec.virtualMachine=web --sort-by age'],
    },
    remove: {
      summary: 'delete a backup, or cancel one in progress',
      description: 'Backups can be deleted in any order: data that later backups need is kept.',
    },
    wait: waitForBackup,
  },
  [create, restore, file, verify, update, status],
)
