/**
 * Describes the sync failures of an agent session: resources that could not be sent to the node,
 * and reports that could not be stored.
 */
import { errorChain } from '@keelson/shared/errors'

/** One such failure. */
export interface SyncFault {
  /** The record at fault, such as "vm/web"; the node if that is not known. */
  readonly subject: string
  readonly message: string
}

/** The current faults of a session. */
export interface SessionFaults {
  /** Of the last desired state. */
  sending: readonly SyncFault[]
  /** By the uid of the reported item. */
  readonly reports: Map<string, SyncFault>
}

/** A fault that says what failed, and why. */
export function syncFault(subject: string, what: string, error: unknown): SyncFault {
  return { subject, message: `${what}: ${errorChain(error)}` }
}
