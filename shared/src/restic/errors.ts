/**
 * Classifies and explains restic's failures on a backup target. restic 0.14 exits with 1 for all of
 * them, so its error text decides.
 */
import { type Code, type ErrorOptions, KeelsonError } from '../errors/index.ts'
import type { BackupFailure } from '../node-items/index.ts'

const CODES: Readonly<Record<BackupFailure, Code>> = {
  Unreachable: 'UNAVAILABLE',
  Denied: 'PERMISSION_DENIED',
  WrongKey: 'PERMISSION_DENIED',
  Locked: 'ABORTED',
  Full: 'RESOURCE_EXHAUSTED',
  Damaged: 'DATA_LOSS',
  Other: 'FAILED_PRECONDITION',
}

/** A failure of the target, as opposed to one of the node's own disks. */
export class BackupError extends KeelsonError {
  readonly failure: BackupFailure

  constructor(failure: BackupFailure, message: string, options?: ErrorOptions) {
    super(CODES[failure], message, options)
    this.failure = failure
  }
}

/** Whether an error is one of these failures of a target. */
export function isFailure(error: unknown, ...failures: BackupFailure[]): error is BackupError {
  return error instanceof BackupError && failures.includes(error.failure)
}

const WRONG_KEY =
  'the recovery key does not open the backup target; use the key that it was created with'

const DAMAGED = 'data in the backup target is missing or corrupt; use another backup'

/** No key of the repository opens with its password. */
export function wrongKey(): BackupError {
  return new BackupError('WrongKey', WRONG_KEY)
}

/** The error for stored data that fails a check; `problem` says which. */
export function damagedData(problem: string): BackupError {
  return new BackupError('Damaged', DAMAGED, { details: [problem] })
}

type Meaning = readonly [failure: BackupFailure, pattern: RegExp, message: string]

/** The first match counts. Damaged is last, because an outage also makes reads fail. */
const MEANINGS: readonly Meaning[] = [
  ['WrongKey', /wrong password/, WRONG_KEY],
  [
    'Locked',
    /already locked/,
    'another restic process has locked the repository; an abandoned lock expires after 30 minutes',
  ],
  [
    'Other',
    /restic-temp-pack.*(no space left|read-only)/,
    "restic cannot write its temporary files; free space on the node's disk",
  ],
  [
    'Full',
    /no space left|quota ?exceeded|exceeded.*quota|storage ?full|insufficient storage|minimum free/i,
    'the backup target is full; add space, or remove other files or old backups from it',
  ],
  [
    'Denied',
    /access ?denied|permission denied|forbidden|read-only file system|access ?key ?id|signature/i,
    'the backup target denied access; check its credentials and permissions',
  ],
  [
    'Unreachable',
    /dial tcp|connection (refused|reset|closed)|broken pipe|timeout|no progress|x509|input\/output error|stale (NFS )?file|service ?unavailable|bad gateway|internal ?(server )?error/i,
    'the backup target is unreachable; check the server and the network',
  ],
  [
    'Damaged',
    /ciphertext verification failed|nonce is invalid|invalid data|invalid hash|index is not complete|not found in (repository|index)|<data\/.*(no such file|does not exist|too short|ReadFull|unexpected EOF)|ReadFull\(<data/,
    DAMAGED,
  ],
]

/** Explains a failure by its text. Tenants see the result, so it omits `location`. */
export function explainFailure(error: KeelsonError, location: string): BackupError {
  const lines = [error.message, ...error.details].map((line) => redact(line, location))
  for (const [failure, pattern, message] of MEANINGS) {
    const line = lines.findLast((candidate) => pattern.test(candidate))
    if (line !== undefined) return new BackupError(failure, message, { details: [line] })
  }

  return new BackupError('Other', lines[0]!, { details: lines.slice(1, 4) })
}

function redact(line: string, location: string): string {
  const text = line.replaceAll(location, '<target>').replace(/https?:\/\/[^\s"]+/g, '<target>')
  const host = URL.parse(location)?.hostname
  return (host ? text.replaceAll(host, '<server>') : text).trim().slice(0, 300)
}
