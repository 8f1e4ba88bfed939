/**
 * Defines the schema of a job that the coordinator asks a node to run against a backup target. A
 * job runs once per item UID: it is Pending while queued or running, and then stays Ready or
 * Failed, also across agent restarts. A retry needs a new UID. Dropping the item cancels the job;
 * so does the intent Absent, which the node then confirms.
 */
import * as v from 'valibot'
import { backupManifest, backupUid, isValidLocation, layerChain } from '../backup-format/index.ts'
import { type Infer, integer, itemUid, text } from './fields.ts'

const target = v.object({
  /** A directory must be one file system that every node mounts at this path. */
  location: text('backup location', isValidLocation),
  region: v.optional(v.string()),
  accessKeyId: v.optional(v.string()),
  secretAccessKey: v.optional(v.string()),
  /** For each job; 0 or absent for no limit. */
  bandwidthBytesPerSecond: v.optional(integer(0)),
  /** The node queues further jobs for this location; 0 or absent means 2. */
  maxJobs: v.optional(integer(0)),
  /** This cluster's ID, unless the target is read-only. Writes fail if it has another writer. */
  writer: v.optional(text('cluster ID', /^[\w-]{1,64}$/)),
})

const repositoryName = text('repository name', /^\w[\w-]{0,99}$/)

const repository = v.object({
  name: repositoryName,
  password: v.string(),
})

const task = v.variant('type', [
  /** Opens the marker repository, and reports `repositories`. A writer also tests a write. */
  v.object({
    type: v.literal('Check'),
    repository,
    /** Initialize a location that is not a target yet. */
    create: v.boolean(),
    /** Replace another cluster as the writer. */
    takeOver: v.optional(v.boolean()),
    /** Whether the volume or VM of a repository was deleted, to be recorded in the target. */
    deletedSources: v.optional(v.record(repositoryName, v.boolean())),
    /** A file that another node has left in the target. It must exist, unless `newToken` is set. */
    token: v.optional(itemUid),
    /** Leave this token, and remove this cluster's others except for `token`. */
    newToken: v.optional(itemUid),
  }),
  /** Reports one page of `found` and `health`, with `next` and `problems`. */
  v.object({
    type: v.literal('Scan'),
    /** From `dataKeyOf`. No node gets the recovery key itself. */
    dataKey: v.string(),
    /** `next` of the previous page. */
    after: v.optional(v.string()),
    /** Backups to leave out. Each manifest that is read costs a restic run. */
    known: v.optional(v.array(backupUid)),
    /** Read all data instead of a sample: of every repository, or of these. */
    readData: v.optional(v.union([v.boolean(), v.array(repositoryName)])),
    /** Also read the packs that are due in this period, and report `hasReadPeriod`. */
    readPeriod: v.optional(v.object({ from: v.number(), to: v.number() })),
    /** A larger sample for each repository. */
    sampleBytes: v.optional(integer(0)),
  }),
  /** Stores a snapshot on this node as a layer, reads it back, and reports `layers`. */
  v.object({
    type: v.literal('Upload'),
    repository,
    backup: backupUid,
    snapshotUid: itemUid,
    /** The volume's size when the snapshot was taken, without DRBD metadata. */
    sizeBytes: integer(1),
    /** An earlier upload from the same replica. If it is unusable, a full layer is stored. */
    base: v.optional(v.object({ snapshotUid: itemUid, sizeBytes: integer(1), layers: layerChain })),
    /** Read all data of the repository first, instead of a sample. */
    readData: v.optional(v.boolean()),
  }),
  /** Completes a backup: checks that its layers exist, stores the manifest and reads it back. */
  v.object({ type: v.literal('Commit'), repository, manifest: backupManifest }),
  /** Writes one disk to a volume, and reads it back. */
  v.object({
    type: v.literal('Restore'),
    repository,
    backup: backupUid,
    disk: v.string(),
    /** The job waits until this node can write it, so a replicated volume must be attached here. */
    volumeUid: itemUid,
    /** The new volume reads as zeros, so only what the job writes is read back. */
    isZeroed: v.optional(v.boolean()),
    /** The volume has other data. */
    erasesFirst: v.optional(v.boolean()),
  }),
  /** Reads the manifest and all layers, and compares checksums. */
  v.object({ type: v.literal('Verify'), repository, backup: backupUid }),
  /** Opens the disks' file systems, reports `isOpen`, and answers requests until it is idle. */
  v.object({
    type: v.literal('Browse'),
    repository,
    backup: backupUid,
    /** The disks with 4 KiB sectors, by name. */
    largeSectorDisks: v.array(v.string()),
  }),
  /**
   * Removes complete or partial backups, except for layers that others need, and frees the space.
   * It must not overlap with other jobs on the same repository.
   */
  v.object({
    type: v.literal('Delete'),
    repository,
    backups: v.array(backupUid),
    /** Keep those that have a manifest. */
    partialOnly: v.optional(v.boolean()),
  }),
  /** Stores and reads the files of a state backup for the coordinator, until it is cancelled. */
  v.object({ type: v.literal('Relay') }),
])

/** The capability of a node that runs the task Relay. */
export const STATE_RELAY_CAPABILITY = 'stateRelay'

/** The capability of a node that runs the task Browse. */
export const BROWSE_CAPABILITY = 'backupBrowse'

/** How many of those tasks a node runs at a time. Each has a VM of 768 MiB. */
export const BROWSE_JOBS_PER_NODE = 2

/** The schema of `BackupFailure`. */
export const backupFailure = v.picklist([
  'Unreachable',
  'Denied',
  'WrongKey',
  'Locked',
  'Full',
  'Damaged',
  'Other',
])

const health = v.object({
  repository: v.string(),
  /** Backups that are in neither list are not in the repository. */
  intact: v.array(v.string()),
  damaged: v.array(
    v.object({ backup: v.string(), defect: v.picklist(['Missing', 'Corrupt', 'Invalid']) }),
  ),
  /** Why the repository cannot be opened. */
  error: v.optional(v.string()),
  /** The target records that its volume or VM was deleted. Only a scan reports this. */
  isSourceDeleted: v.optional(v.boolean()),
})

const status = v.object({
  /** Progress of Upload, Restore and Verify. */
  doneBytes: v.optional(integer(0)),
  totalBytes: v.optional(integer(0)),
  /** The average since the start of the phase that the job's message names. */
  bytesPerSecond: v.optional(integer(0)),
  /** A Browse job answers requests. */
  isOpen: v.optional(v.boolean()),
  /** Set when the job has Failed. */
  failure: v.optional(backupFailure),
  /** The whole chain, ending with the new layer. */
  layers: v.optional(layerChain),
  /** Whether the pool can use the uploaded snapshot as the base of a later upload. */
  canBeBase: v.optional(v.boolean()),
  /** The new layer was read back from the target. Earlier releases do not do that. */
  isReadBack: v.optional(v.boolean()),
  /** The scan has read its `readPeriod`, which earlier releases ignore. */
  hasReadPeriod: v.optional(v.boolean()),
  /** The `newToken` that a check has left in the target. */
  token: v.optional(v.string()),
  /** The target is a directory on one of the node's own disks. */
  isLocal: v.optional(v.boolean()),
  /** The node has a target at the location, but one without the `token`. */
  isSeparate: v.optional(v.boolean()),
  /** How many volumes and VMs have a repository in the target. */
  repositories: v.optional(integer(0)),
  found: v.optional(v.array(v.object({ repository: v.string(), manifest: backupManifest }))),
  /** Absent on the last page. */
  next: v.optional(v.string()),
  /** Repositories and manifests that the scan could not read. */
  problems: v.optional(v.array(v.string())),
  /** Of each repository on a scan's page, or of one in which another job suspects damage. */
  health: v.optional(v.array(health)),
  /** Why a check could not write to the target. */
  writeError: v.optional(v.string()),
  /** The ID of another cluster that writes to the target. */
  otherWriter: v.optional(v.string()),
})

/** The item "backupJob". */
export const backupJob = { noun: 'backup job', spec: v.object({ target, task }), status } as const

/** Where a target is, with its credentials and limits. */
export type BackupTargetAccess = Infer<typeof target>

/** Which backups of a repository can be restored. */
export type RepositoryHealth = Infer<typeof health>

type AnyTask = Infer<typeof task>

/** What a job does. */
export type BackupTask<Type extends AnyTask['type'] = AnyTask['type']> = Extract<
  AnyTask,
  { type: Type }
>

/** Why a job failed. Only Damaged says anything about the stored backup. */
export type BackupFailure = Infer<typeof backupFailure>
