/** The reference of conflicting operations, from the table that the coordinator enforces. */
import {
  type Activity,
  CONFLICTS,
  type Intent,
} from '../../../coordinator/src/operations/conflicts.ts'
import { type Page, table } from './page.ts'

const ACTIVITIES: Readonly<Record<Activity, readonly [object: string, during: string]>> = {
  moving: ['Volume', 'Move'],
  'moving-offline': ['Volume', 'Offline move or offline storage migration, in addition'],
  'migrating-storage': ['Volume', 'Storage migration'],
  'adding-replica': ['Volume', 'Replica add'],
  populating: ['New volume', 'Clone, snapshot restore'],
  restoring: ['New volume', 'Backup restore, VM import'],
  'rolling-back': ['Volume', 'Rollback'],
  'excluding-guests': ['Volume', 'Rollback, or group snapshot without DRBD, in addition'],
  resizing: ['Volume', 'Resize'],
  snapshotting: ['Volume', 'Snapshot'],
  verifying: ['Volume', 'Verify'],
  'copying-snapshots': ['Volume', 'Copy of missing snapshots'],
  exporting: ['Volume', 'Export'],
  'awaiting-switch': ['New volume', 'Reinstall or rescue'],
  'copying-disk': ['VM', 'Storage migration, while it copies'],
  'switching-disk': ['VM', 'Storage migration, while it switches'],
  migrating: ['VM', 'Live migration'],
  'rolling-back-vm': ['VM', 'VM rollback'],
  'preparing-boot-disk': ['VM', 'Reinstall or rescue, until the VM stops'],
  'switching-boot-disk': ['VM', 'Reinstall or rescue, once the VM is stopping'],
  cloning: ['New VM', 'VM clone'],
  relocating: ['New VM and its volumes', 'VM clone, until its disks have moved'],
  reading: ['Snapshot, image, backup or backup target', 'Any operation that reads it'],
  'verifying-backup': ['Backup', 'Backup verification'],
  seeding: ['Snapshot', 'Creation of replicas from it'],
  'running-plan': ['Cluster, node or pool', 'Rebalance, drain'],
  wiping: ['Disk', 'Wipe'],
}

const INTENTS: Readonly<Record<Intent, string>> = {
  'add-replica': 'replica add',
  'move-replica': 'move',
  'remove-replica': 'replica removal',
  heal: 'healing',
  resize: 'resize',
  rollback: 'rollback',
  snapshot: 'snapshot',
  freeze: 'a snapshot that suspends writes',
  verify: 'verify',
  export: 'export',
  attach: 'attach',
  detach: 'detach',
  open: 'attach without DRBD',
  'start-vm': 'VM start',
  'add-disk': 'use by another VM',
  migrate: 'VM migration',
  power: 'power actions',
  plan: 'another drain or rebalance',
  update: 'any change or use',
  'change-owner': 'a change of owner',
  delete: 'deletion',
}

/** One row for each activity. */
export function conflictsPage(): Page {
  const list = (intents: readonly Intent[]): string => intents.map((one) => INTENTS[one]).join(', ')
  const rows = Object.entries(CONFLICTS).map(([activity, rule]) => {
    const { refuses, supersededBy, yieldsTo = [] } = rule
    const interrupters = supersededBy ? [...yieldsTo, supersededBy] : yieldsTo
    return [...ACTIVITIES[activity as Activity], list(refuses), list(interrupters)]
  })

  return {
    path: 'operation-conflicts.md',
    title: 'Conflicting operations',
    source: 'coordinator/src/operations/conflicts.ts',
    blocks: [
      'A request that conflicts with a running [operation](../how-to/operate/operations.md) fails with the reason `in-use`, and names that operation. An interrupted operation fails, except that a larger resize takes over a running one.',
      table(['Object', 'During', 'Refused', 'Interrupts the operation'], rows),
    ],
  }
}
