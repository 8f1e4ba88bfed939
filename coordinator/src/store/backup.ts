/**
 * Backups: one snapshot of a store as a text file, the same for every engine, so that it also moves
 * a cluster from one engine to another.
 *
 * A file is lines of JSON: a header, one line for each record with a CRC-32 of its own, and a
 * trailer with the number of records and a SHA-256 of everything before it. The checksums tell
 * damage from truncation and name the line; plain text can be looked into with any tool.
 * Version 2 is followed by the contents of the image files that its header lists.
 */
import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import { KeelsonError, NEWER_RECORDS } from '@keelson/shared/errors'
import { syncDirectory } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import {
  ITEM_OVERHEAD_BYTES,
  type KeyValue,
  MAX_TRANSACTION_BYTES,
  MAX_TRANSACTION_ITEMS,
  type Operation,
  type Store,
} from './store.ts'

/** An image file that follows the trailer. */
export interface AppendedFile {
  /** Tenant UID; empty for the administrator. */
  readonly owner: string
  readonly sha256: string
  readonly sizeBytes: number
}

/** Facts about a backup file. */
export interface BackupInfo {
  readonly path: string
  /** Revision of the store the backup shows. */
  readonly clusterRevision: number
  /** When it was made, in milliseconds since the Unix epoch. */
  readonly createdAt: number
  readonly records: number
  /** Without the appended files. */
  readonly sizeBytes: number
  readonly files?: readonly AppendedFile[]
}

interface Header {
  readonly format: typeof FORMAT
  readonly version: number
  readonly clusterRevision: number
  readonly createdAt: number
  readonly files?: readonly AppendedFile[]
}

const FORMAT = 'keelson-backup'
/** A backup without files has version 1, which earlier releases can read. */
const VERSION = 2
// Present from the first to the last transaction of a restore, and in a store that was retired.
const CLOSED_KEY = 'restore/incomplete'

/**
 * Writes a snapshot of `store` to a new file at `path` (mode 0600, for it holds secrets) while the
 * store goes on. The file appears when it is complete and durable. Raises ALREADY_EXISTS if there
 * is a file, RESOURCE_EXHAUSTED or UNAVAILABLE if it cannot be written, and what `range` raises.
 * The caller appends the contents of `files`.
 */
export async function writeBackup(
  store: Store,
  path: string,
  clock: Clock,
  files: readonly AppendedFile[] = [],
): Promise<BackupInfo> {
  if (existsSync(path)) throw new KeelsonError('ALREADY_EXISTS', `${path} exists already`)

  const partial = `${path}.partial`
  try {
    const file = await open(partial, 'w', 0o600)
    try {
      const info = await writeLines(store, file, clock, files)
      await file.sync()
      await rename(partial, path)
      await syncDirectory(dirname(path))
      return { path, ...info }
    } finally {
      await file.close()
    }
  } catch (error) {
    await rm(partial, { force: true })
    const code = (error as { code?: unknown }).code === 'ENOSPC' ? 'RESOURCE_EXHAUSTED' : undefined
    throw KeelsonError.from(error, code ?? 'UNAVAILABLE', `cannot write the backup ${path}`)
  }
}

async function writeLines(
  store: Store,
  file: FileHandle,
  clock: Clock,
  files: readonly AppendedFile[],
): Promise<Omit<BackupInfo, 'path'>> {
  const hash = createHash('sha256')
  const createdAt = clock.now()
  let clusterRevision: number | undefined
  let records = 0
  let sizeBytes = 0

  const write = async (lines: readonly object[]) => {
    const bytes = Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
    hash.update(bytes)
    sizeBytes += bytes.length
    await file.appendFile(bytes)
  }

  for await (const page of store.range('')) {
    if (clusterRevision === undefined) {
      clusterRevision = page.revision
      const header: Header = { format: FORMAT, version: 1, clusterRevision, createdAt }
      await write([files.length > 0 ? { ...header, version: VERSION, files } : header])
    }

    await write(page.records.map((record) => ({ ...record, crc32: checksum(record) })))
    records += page.records.length
  }

  await write([{ records, sha256: hash.copy().digest('hex') }])
  return { clusterRevision: clusterRevision ?? 0, createdAt, records, sizeBytes }
}

/**
 * Reads a whole backup and checks it; `look` is shown every record, and may refuse it. Raises
 * NOT_FOUND, FAILED_PRECONDITION if a newer program wrote it, and DATA_LOSS naming the line if it
 * is damaged or cut short.
 */
export async function verifyBackup(
  path: string,
  look: (record: KeyValue) => void = () => undefined,
): Promise<BackupInfo> {
  let info: BackupInfo | undefined
  for await (const item of readBackup(path)) {
    if ('path' in item) info = item
    else look(item)
  }

  // The reader raises before it ends without a trailer.
  return info as BackupInfo
}

/** How a backup is restored. */
export interface RestoreOptions {
  readonly replace?: boolean
  /** The store's revisions continue from here, or after the backup's if that is later. */
  readonly minRevision?: number
  /** Returns the text to store for a record, or undefined to leave it out. */
  readonly edit?: ((key: string, value: string) => string | undefined) | undefined
}

/**
 * Puts a backup's records into an empty store, after reading the whole file once to check it; with
 * `replace`, into one whose content goes. Revisions are the store's own. A store in which this was
 * interrupted refuses to open. Raises what `verifyBackup` and `commit` raise, and
 * FAILED_PRECONDITION if the store is not empty.
 */
export async function restoreBackup(
  path: string,
  store: Store,
  { replace = false, edit, minRevision }: RestoreOptions = {},
): Promise<BackupInfo> {
  const info = await verifyBackup(path)
  const present: string[] = []
  for await (const page of store.range('')) {
    for (const { key } of page.records) present.push(key)
  }

  if (present.length > 0 && !replace) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the store to restore into is not empty')
  }

  const why = `the restore of ${JSON.stringify(path)} was interrupted: restore again`
  await store.commit({
    guards: replace ? [] : [{ key: CLOSED_KEY, modRevision: 0 }],
    operations: [{ type: 'put', key: CLOSED_KEY, value: why }],
    minRevision: minRevision === undefined ? 0 : Math.max(minRevision, info.clusterRevision + 1),
  })

  const old = present.filter((key) => key !== CLOSED_KEY)
  await commitAll(
    store,
    old.map((key) => ({ type: 'delete', key })),
  )
  await commitAll(store, recordsOf(path, edit))
  await store.commit({ guards: [], operations: [{ type: 'delete', key: CLOSED_KEY }] })
  return info
}

async function* recordsOf(path: string, edit: RestoreOptions['edit']): AsyncGenerator<Operation> {
  for await (const item of readBackup(path)) {
    if ('path' in item) continue

    const value = edit ? edit(item.key, item.value) : item.value
    if (value !== undefined) yield { type: 'put', key: item.key, value }
  }
}

/** Commits in as few transactions as their limits allow. */
async function commitAll(
  store: Store,
  all: Iterable<Operation> | AsyncIterable<Operation>,
): Promise<void> {
  let operations: Operation[] = []
  let sizeBytes = 0
  for await (const operation of all) {
    const value = operation.type === 'put' ? operation.value : ''
    const itemBytes = operation.key.length + Buffer.byteLength(value) + ITEM_OVERHEAD_BYTES
    if (
      operations.length === MAX_TRANSACTION_ITEMS ||
      sizeBytes + itemBytes > MAX_TRANSACTION_BYTES
    ) {
      await store.commit({ guards: [], operations })
      operations = []
      sizeBytes = 0
    }

    operations.push(operation)
    sizeBytes += itemBytes
  }

  await store.commit({ guards: [], operations })
}

/** Makes a store unusable until a backup is restored into it. `why` appears in the error. */
export async function retireStore(store: Store, why: string): Promise<void> {
  await store.commit({ guards: [], operations: [{ type: 'put', key: CLOSED_KEY, value: why }] })
}

/** Raises FAILED_PRECONDITION if a restore into this store was interrupted, or it was retired. */
export async function checkRestored(store: Store): Promise<void> {
  const marker = await store.get(CLOSED_KEY)
  if (marker) throw new KeelsonError('FAILED_PRECONDITION', marker.value)
}

// --- reading

/** The records in their order, then the facts; everything yielded has been checked. */
async function* readBackup(path: string): AsyncGenerator<KeyValue | BackupInfo> {
  if (!existsSync(path)) throw new KeelsonError('NOT_FOUND', `there is no backup ${path}`)

  const hash = createHash('sha256')
  let header: Header | undefined
  let trailer: { records: number; sha256: string } | undefined
  let records = 0
  let sizeBytes = 0
  let line = 0
  for await (const bytes of linesOf(path)) {
    line++
    sizeBytes += bytes.length

    const value = parseLine(bytes)
    if (trailer) throw damagedLine(path, line, 'comes after the end')

    if (!header) {
      header = checkHeader(path, value)
    } else if (isTrailer(value)) {
      trailer = value
    } else if (isRecord(value)) {
      records++
      yield { key: value.key, value: value.value, modRevision: value.modRevision }
    } else {
      throw damagedLine(path, line, 'fails its checksum')
    }

    if (!trailer) hash.update(bytes)
    else if (header.files) break
  }

  if (!header || !trailer) throw damagedLine(path, line + 1, 'is missing: the file is truncated')

  if (trailer.records !== records) {
    throw damagedLine(
      path,
      line,
      `declares ${trailer.records} records, but the file has ${records}`,
    )
  }

  if (trailer.sha256 !== hash.digest('hex')) {
    throw damagedLine(path, line, 'has a checksum that does not match the preceding lines')
  }

  const { clusterRevision, createdAt, files } = header
  yield { path, clusterRevision, createdAt, records, sizeBytes, ...(files && { files }) }
}

/** Longer than any line of ours: a record, with every character of it escaped. */
const LONGEST_LINE_BYTES = 8 * MAX_TRANSACTION_BYTES

/**
 * Lines with their line feeds. The text's own separators (such as U+2028) do not end a line. A line
 * that is none of ours is given as far as it was read, and is the last.
 */
async function* linesOf(path: string): AsyncGenerator<Buffer> {
  let rest: Buffer[] = []
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    let start = 0
    for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10, start)) {
      rest.push(chunk.subarray(start, end + 1))
      yield Buffer.concat(rest)
      rest = []
      start = end + 1
    }

    rest.push(chunk.subarray(start))
    if (rest.length * chunk.length > LONGEST_LINE_BYTES) break
  }

  const last = Buffer.concat(rest)
  if (last.length > 0) yield last
}

function parseLine(bytes: Buffer): unknown {
  if (bytes.at(-1) !== 10) return undefined

  try {
    return JSON.parse(bytes.toString())
  } catch {
    return undefined
  }
}

function checkHeader(path: string, value: unknown): Header {
  const header = value as Partial<Header> | undefined
  if (header?.format !== FORMAT || typeof header.version !== 'number') {
    throw damagedLine(path, 1, 'is not the beginning of a Keelson backup')
  }

  if (header.version > VERSION) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${path} has backup version ${header.version}, but this release reads up to ${VERSION}`,
      NEWER_RECORDS,
    )
  }

  return header as Header
}

function isTrailer(value: unknown): value is { records: number; sha256: string } {
  return typeof (value as { sha256?: unknown } | undefined)?.sha256 === 'string'
}

function isRecord(value: unknown): value is KeyValue {
  const record = value as (KeyValue & { crc32: unknown }) | undefined
  return typeof record?.key === 'string' && record.crc32 === checksum(record)
}

function checksum({ key, value, modRevision }: KeyValue): string {
  return crc32(JSON.stringify([key, value, modRevision]))
    .toString(16)
    .padStart(8, '0')
}

function damagedLine(path: string, line: number, problem: string): KeelsonError {
  return new KeelsonError('DATA_LOSS', `${path} is damaged: line ${line} ${problem}`)
}
