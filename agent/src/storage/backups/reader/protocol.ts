/** What the agent and its reader process tell each other, as lines of JSON. */
import type { RepositoryAccess } from '@keelson/shared/backup-format'
import { type Code, errorChain, KeelsonError } from '@keelson/shared/errors'
import type { BackupFailure, BackupTargetAccess } from '@keelson/shared/node-items'
import { BackupError, type Defect } from '@keelson/shared/restic'
import { LayerError } from '../download.ts'

/** It has secrets, so it is passed on standard input. */
export interface ReaderRequest {
  readonly target: BackupTargetAccess
  readonly repository: RepositoryAccess
  readonly backup: string
  readonly work:
    | {
        readonly type: 'Write'
        readonly disk: string
        readonly path: string
        readonly isZeroed: boolean
      }
    /** Exports every disk under its position in the manifest, until the process is stopped. */
    | { readonly type: 'Serve'; readonly socket: string }
}

/** An error with what tells its class. */
export interface SentError {
  readonly code: Code
  readonly message: string
  readonly details: readonly string[]
  readonly failure?: BackupFailure
  readonly damage?: { readonly layer: string; readonly defect: Defect }
}

/** A line of the process's output. Failed is its last. */
export type ReaderMessage =
  | {
      readonly type: 'Progress'
      readonly activity: string
      readonly doneBytes: number
      readonly totalBytes: number
    }
  | { readonly type: 'Serving'; readonly disks: readonly string[] }
  | { readonly type: 'ReadFailed' | 'Failed'; readonly error: SentError }

export function encodeError(error: unknown): SentError {
  const { code, details } = KeelsonError.from(error)
  return {
    code,
    message: errorChain(error),
    details,
    ...(error instanceof BackupError && { failure: error.failure }),
    ...(error instanceof LayerError && { damage: { layer: error.layer, defect: error.defect } }),
  }
}

export function decodeError({ code, damage, details, failure, message }: SentError): KeelsonError {
  if (damage) return new LayerError(damage.layer, damage.defect, message, details)
  return failure
    ? new BackupError(failure, message, { details })
    : new KeelsonError(code, message, { details })
}
