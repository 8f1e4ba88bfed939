/**
 * Stores the rollback state for moving the management link into a bridge. It is written atomically
 * before the move, so that a restarted agent can undo it.
 */
import { readFile, unlink } from 'node:fs/promises'
import { dirname } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import type { PortSpec } from '../spec.ts'
import type { LinkState } from './link-state.ts'

/** A trial, and the configuration before it. */
export interface TrialRecord {
  /** Item of the bridge. */
  readonly uid: string
  /** Name of the bridge. */
  readonly bridge: string
  readonly port: PortSpec
  /** Link of the port that had the addresses. */
  readonly link: string
  readonly carried: LinkState
  /** Any agent that finds the state "Trying" rolls the change back. */
  readonly state: 'Trying' | 'Confirmed' | 'Undone'
  /** Why it was undone. */
  readonly why: string
  /** It was confirmed once: it may be tried again by itself. */
  readonly hasWorked: boolean
  /** Trials in a row that were undone. */
  readonly failures: number
}

/** Stores the node's single record. */
export interface TrialRecordStore {
  /** Raises DATA_LOSS for one that cannot be read. */
  read(): Promise<TrialRecord | undefined>
  write(note: TrialRecord): Promise<void>
  forget(): Promise<void>
}

/** Stores the record in a file. */
export function openTrialRecordStore(path: string): TrialRecordStore {
  /** Undefined until the file was read. */
  let known: { readonly note: TrialRecord | undefined } | undefined
  return {
    async read() {
      known ??= { note: await readNote(path) }
      return known.note
    },
    async write(note) {
      await writeFileDurably(path, JSON.stringify(note))
      known = { note }
    },
    async forget() {
      await unlink(path).catch(ignoreMissing)
      await syncDirectory(dirname(path))
      known = { note: undefined }
    },
  }
}

async function readNote(path: string): Promise<TrialRecord | undefined> {
  const text = await readFile(path, 'utf8').catch(ignoreMissing)
  try {
    return text === undefined ? undefined : (JSON.parse(text) as TrialRecord)
  } catch (cause) {
    throw new KeelsonError('DATA_LOSS', `${path} cannot be read`, { cause })
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}
