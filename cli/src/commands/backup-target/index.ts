/** `keelson backup-target`: manage the S3 buckets and directories that hold backups. */

import { defineNoun } from '../../noun/index.ts'
import { create } from './create.ts'
import { backupTargetKind } from './kind.ts'
import { scan } from './scan.ts'
import { takeOver } from './take-over.ts'
import { update } from './update.ts'
import { waitForScan } from './wait.ts'

export const backupTarget = defineNoun(
  'manage backup targets: S3 buckets and directories',
  {
    resource: 'BackupTarget',
    kind: backupTargetKind,
    title: 'backup targets',
    example: 'offsite',
    remove: {
      summary: 'disconnect a backup target and keep its data',
      description:
        'The cluster forgets the target, its recovery key and its backups. To list them again, ' +
        'create the target with --key-file.',
    },
    wait: waitForScan,
    manifest: {
      spec: 'completed',
      caveat: () =>
        'manifests contain no secrets; set the recovery key with "keelson backup-target update"',
    },
  },
  [create, update, scan, takeOver],
)
