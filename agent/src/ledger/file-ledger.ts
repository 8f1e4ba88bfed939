/**
 * Stores the node's desired state (the ledger) as one checksummed JSON file, replaced atomically. A
 * corrupt file is never applied or deleted: it is set aside for inspection, and the agent changes
 * nothing until the coordinator sends a new desired state.
 */
import { hash } from 'node:crypto'
import { readFile, rename, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import type { DesiredState } from '@keelson/shared/model'
import { createSerialQueue } from '@keelson/shared/runtime'
import { requiresEncryption } from './encryption.ts'
import { type Ledger, markProvisioned, mergeNextDesiredState } from './ledger.ts'

/** Written only with encryption in transit, so that an agent that would ignore it cannot start. */
const VERSION = 2
const PLAIN_VERSION = 1

/** The file's content. */
interface LedgerRecord {
  readonly version: number
  readonly clusterId: string
  readonly generation: number
  /** SHA-256 of the desired state's JSON, in lowercase hex. */
  readonly sha256: string
  readonly desired: DesiredState
}

/** What a ledger file holds. */
export type LedgerFileContent =
  | { readonly kind: 'Missing' }
  | { readonly kind: 'Sound'; readonly desired: DesiredState }
  | { readonly kind: 'Damaged'; readonly problem: string }

/** Settings of a file ledger. */
export interface FileLedgerOptions {
  readonly path: string
  /** This node's name; a desired state for another node is rejected. */
  readonly node: string
  /** How the file is replaced; tests make it fail. */
  readonly write?: (path: string, text: string) => Promise<void>
}

/**
 * Opens the stored desired state at `path`. A corrupt file is renamed to `<path>.damaged-<n>` and
 * reported in `damage` (DATA_LOSS). Throws FAILED_PRECONDITION for a file from a newer agent or
 * another node, and UNAVAILABLE if the disk is unreadable.
 */
export async function openFileLedger(options: FileLedgerOptions): Promise<Ledger> {
  const { path, node } = options
  const write = options.write ?? writeFileDurably
  const reading = await readLedgerFile(path)
  const damage = reading.kind === 'Damaged' ? await putAside(path, reading.problem) : undefined
  let stored = reading.kind === 'Sound' ? reading.desired : undefined
  if (stored !== undefined && stored.node !== node) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${path} belongs to node "${stored.node}", not to "${node}"`,
      { details: [`start the agent with --node ${stored.node}, or with another --data`] },
    )
  }

  const inTurn = createSerialQueue()

  async function put(desired: DesiredState): Promise<void> {
    await onDisk(`cannot write ${path}`, () => write(path, textOf(desired)))
    stored = desired
  }

  return {
    damage,
    current: () => stored,
    store: (desired) => inTurn(() => put(mergeNextDesiredState(stored, desired, node))),
    recordMade: (items) =>
      inTurn(async () => {
        const marked = stored && markProvisioned(stored, items)
        if (marked !== undefined && marked !== stored) await put(marked)
      }),
  }
}

/** Reads a ledger file and changes nothing. Raises as `openFileLedger` does. */
export async function readLedgerFile(path: string): Promise<LedgerFileContent> {
  const text = await onDisk(`cannot read ${path}`, () =>
    readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined
      throw error
    }),
  )
  if (text === undefined) return { kind: 'Missing' }

  let record: Partial<LedgerRecord>
  try {
    record = JSON.parse(text)
  } catch {
    return { kind: 'Damaged', problem: `${text.length} characters that are not JSON` }
  }

  if (record === null || typeof record !== 'object' || typeof record.version !== 'number') {
    return { kind: 'Damaged', problem: 'it has no version' }
  }

  if (record.version > VERSION) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${path} has version ${record.version}, this agent knows ${VERSION}`,
      { details: ['a newer agent wrote it: install that one again'] },
    )
  }

  const { desired } = record
  if (desired === undefined || hash('sha256', JSON.stringify(desired)) !== record.sha256) {
    return { kind: 'Damaged', problem: 'its checksum does not match' }
  }

  return { kind: 'Sound', desired }
}

function textOf(desired: DesiredState): string {
  const { clusterId, generation } = desired
  // Written once, for it may have thousands of replicas.
  const text = JSON.stringify(desired)
  const head: Omit<LedgerRecord, 'desired'> = {
    version: requiresEncryption(desired) ? VERSION : PLAIN_VERSION,
    clusterId,
    generation,
    sha256: hash('sha256', text),
  }

  return `${JSON.stringify(head).slice(0, -1)},"desired":${text}}\n`
}

async function putAside(path: string, problem: string): Promise<KeelsonError> {
  let aside = ''
  for (let number = 1; aside === ''; number++) {
    const candidate = `${path}.damaged-${number}`
    const taken = await stat(candidate).catch(() => undefined)
    if (taken === undefined) aside = candidate
  }

  await onDisk(`cannot put the damaged ${path} aside`, async () => {
    await rename(path, aside)
    await syncDirectory(dirname(path))
  })

  return new KeelsonError('DATA_LOSS', `${path} is damaged: ${problem}`, {
    details: [
      `it is kept as ${aside}`,
      'nothing on this node is changed until the coordinator sends the desired state again',
    ],
  })
}

async function onDisk<T>(what: string, act: () => Promise<T>): Promise<T> {
  try {
    return await act()
  } catch (cause) {
    throw new KeelsonError('UNAVAILABLE', what, { cause })
  }
}
