/**
 * Defines the schema of the request that a node send a snapshot to the coordinator as a qcow2 file.
 */
import * as v from 'valibot'
import { integer, text } from './fields.ts'

const spec = v.object({
  snapshotUid: text('UID', /^[\da-f-]{36}$/),
  /** The size of the volume. The snapshot can be larger, because it includes DRBD's metadata. */
  sizeBytes: integer(1),
})

/** The item "volumeExport". It is Ready when the whole file was sent. */
export const volumeExport = { noun: 'volume export', spec, status: v.object({}) } as const
