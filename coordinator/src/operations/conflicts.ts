/** The conflict table: which requests are possible on an object while an operation uses it. */

/** What a command or controller wants to do with an object. */
export type Intent =
  | 'add-replica'
  | 'move-replica'
  /** Remove a replica, or discard its changes. */
  | 'remove-replica'
  /** Replace a lost replica. */
  | 'heal'
  | 'resize'
  | 'rollback'
  | 'snapshot'
  /** Suspend writes for a snapshot. */
  | 'freeze'
  | 'verify'
  | 'export'
  | 'attach'
  | 'detach'
  /** Attach an unreplicated volume. */
  | 'open'
  /** Start a VM that has the volume as a disk. */
  | 'start-vm'
  /** Make the volume a disk of another VM. */
  | 'add-disk'
  | 'migrate'
  /** Start, stop or restart a guest without changing its run policy. */
  | 'power'
  /** Start a drain or rebalance. */
  | 'plan'
  /** Any change by a user to the object's spec or use. */
  | 'update'
  /** Give the object to another owner, which changes its name. */
  | 'change-owner'
  | 'delete'

/** One row of the table. An intent that it does not list runs alongside the operation. */
export interface ConflictRule {
  readonly refuses: readonly Intent[]
  /** These fail the operation. */
  readonly yieldsTo?: readonly Intent[]
  /** This cancels the operation, and takes over its work. */
  readonly supersededBy?: Intent
}

const REPLICA_CHANGES = ['add-replica', 'move-replica', 'remove-replica', 'heal'] as const
const DATA_OPERATIONS = ['resize', 'rollback', 'snapshot', 'verify'] as const

/** An activity that refuses `heal` must end or drop the replica in its `onNodeLost`. */
const TABLE = {
  // Volumes
  moving: { refuses: [...REPLICA_CHANGES, ...DATA_OPERATIONS] },
  'moving-offline': { refuses: ['open'] },
  'migrating-storage': {
    refuses: [
      ...REPLICA_CHANGES,
      ...DATA_OPERATIONS,
      'attach',
      'detach',
      'start-vm',
      'add-disk',
      'delete',
    ],
  },
  'adding-replica': { refuses: [...REPLICA_CHANGES, 'rollback', 'verify'] },
  populating: { refuses: ['add-replica', 'move-replica', 'heal', 'rollback', 'verify'] },
  restoring: { refuses: [...REPLICA_CHANGES, ...DATA_OPERATIONS, 'update'] },
  'rolling-back': { refuses: [...REPLICA_CHANGES, ...DATA_OPERATIONS, 'attach'] },
  'excluding-guests': { refuses: ['start-vm'] },
  resizing: {
    refuses: ['add-replica', 'move-replica', 'rollback', 'snapshot', 'verify'],
    supersededBy: 'resize',
  },
  snapshotting: {
    refuses: [
      'add-replica',
      'move-replica',
      'remove-replica',
      'resize',
      'rollback',
      'freeze',
      'verify',
      'attach',
      'detach',
    ],
    yieldsTo: ['heal'],
  },
  verifying: { refuses: [], yieldsTo: [...REPLICA_CHANGES, 'resize', 'rollback'] },
  'copying-snapshots': { refuses: [], yieldsTo: [...REPLICA_CHANGES, 'rollback'] },
  exporting: { refuses: ['export'], yieldsTo: ['move-replica'] },
  /** A new boot disk gets its placement rules at the switch, so it must not move before. */
  'awaiting-switch': { refuses: ['move-replica', 'add-replica'] },
  // VMs
  'copying-disk': { refuses: ['migrate', 'rollback', 'snapshot'] },
  'switching-disk': { refuses: ['migrate', 'rollback', 'snapshot', 'update', 'power'] },
  migrating: { refuses: ['migrate', 'rollback', 'snapshot', 'resize', 'power'] },
  'rolling-back-vm': { refuses: ['migrate', 'rollback', 'snapshot', 'update', 'delete'] },
  'preparing-boot-disk': { refuses: ['rollback', 'delete'] },
  'switching-boot-disk': { refuses: ['migrate', 'rollback', 'snapshot', 'update', 'delete'] },
  // A clone and its volumes
  cloning: { refuses: ['rollback'] },
  relocating: { refuses: ['migrate', 'snapshot', 'resize', 'attach', 'open'] },
  // Snapshots, VM snapshots, images, backups and backup targets
  reading: { refuses: ['delete', 'change-owner'] },
  'verifying-backup': { refuses: ['change-owner'] },
  /** Replicas are being created from the snapshot, so its copies must stay where they are. */
  seeding: { refuses: ['delete', 'move-replica'] },
  // The cluster, nodes, pools and disks
  'running-plan': { refuses: ['plan'] },
  wiping: { refuses: ['update'] },
} as const satisfies Record<string, ConflictRule>

/** What an operation does with an object that it claims. */
export type Activity = keyof typeof TABLE

/** The rule for each activity. */
export const CONFLICTS: Readonly<Record<Activity, ConflictRule>> = TABLE
