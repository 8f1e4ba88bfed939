/** Defines the schemas of the two ways in which a node copies a volume for a storage migration. */
import * as v from 'valibot'
import { type Infer, integer, text } from './fields.ts'

const uid = text('UID', /^[\w-]{1,64}$/)
const storageName = text('volume name', /^[a-z\d][a-z\d._-]{0,252}$/i)

/** The copy fails rather than allocate more than this. Absent for no limit. */
const limitBytes = v.optional(integer(0))

/** The `diskCopy` field of a VM item: QEMU mirrors a disk to another volume. */
export const diskCopyOrder = v.object({
  /** Name of the operation. */
  id: v.string(),
  source: storageName,
  target: storageName,
  /** 0 for no limit. */
  bytesPerSecond: integer(0),
  /**
   * Pause the guest and complete the target. The guest must then neither resume nor start until the
   * order is gone, because only the next desired state says which copy is the volume.
   */
  isSwitching: v.boolean(),
  /** The new target reads as zeros, and blocks of zeros must not be written to it. */
  isSparse: v.optional(v.boolean()),
  limitBytes,
})

/** The `diskCopy` field of a VM's status. */
export const diskCopyStatus = v.object({
  id: v.string(),
  /** Mirrored: the target follows the guest. Complete: both copies are equal, and will stay so. */
  state: v.picklist(['Copying', 'Mirrored', 'Complete', 'Failed']),
  percent: v.optional(integer(0, 100)),
  error: v.optional(v.string()),
})

/** An order to copy a running VM's disk. */
export type DiskCopyOrder = Infer<typeof diskCopyOrder>
/** The progress of that copy. */
export type DiskCopyStatus = Infer<typeof diskCopyStatus>

const spec = v.object({
  sourceUid: uid,
  targetUid: uid,
  limitBytes,
  /** 0 for no limit. */
  bytesPerSecond: integer(0),
})

const status = v.object({ percent: v.optional(integer(0, 100)) })

/** The item "volumeCopy" copies an unused volume. It is Ready when the target is durable. */
export const volumeCopy = { noun: 'volume copy', spec, status } as const
