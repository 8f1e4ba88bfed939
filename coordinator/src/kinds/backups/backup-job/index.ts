/** Backup jobs: the tasks that nodes run for targets, backups and restores. */
import { defineKind } from '../../kind.ts'
import { onNodes } from './on-nodes.ts'

/** Jobs have no API and no commands of their own. */
export const backupJob = defineKind<never>({ onNodes, decisions: {} })
