/** Opens a repository's key, index and snapshots. */
import { hash } from 'node:crypto'
import type { RepositoryAccess } from '../../backup-format/index.ts'
import type { BackupTargetAccess } from '../../node-items/index.ts'
import { createKeyedQueue } from '../../runtime/index.ts'
import { BackupError, damagedData, wrongKey } from '../errors.ts'
import { type Repository, type SnapshotJson, toSnapshots } from '../repository.ts'
import { type Backend, openBackend } from './backend.ts'
import { type BlobIndex, createIndexBuilder, type IndexFile } from './blob-index.ts'
import { createBlobStore, decompress } from './blobs.ts'
import { decrypt, type Key, openKeyFile } from './crypto.ts'
import { openFile, type StoredFile } from './file.ts'

/** The state of a repository when it was opened. Methods throw BackupError. */
export interface RepositoryReader extends Pick<Repository, 'read' | 'snapshotIds' | 'snapshots'> {
  /** The file of a snapshot. */
  open(id: string): Promise<StoredFile>
}

const KNOWN_VERSIONS = [1, 2]
/** The first byte of a file whose JSON is compressed. */
const COMPRESSED = 2
/** An index file has up to 50,000 blobs, which take 20 MiB while they are parsed. */
const INDEX_FILES_AT_ONCE = 4
const SNAPSHOTS_AT_ONCE = 16

export async function openReader(
  target: BackupTargetAccess,
  { name, password }: RepositoryAccess,
): Promise<RepositoryReader> {
  const backend = openBackend(target, name)

  // An upload stores its index before its snapshot, so the index is listed after the snapshots.
  const [key, ids] = await Promise.all([openKey(backend, password), backend.list('snapshots')])
  const [index, found] = await Promise.all([
    loadIndex(backend, key),
    loadSnapshots(backend, key, ids),
  ])

  const store = createBlobStore(backend, key, index)
  const snapshots = toSnapshots(found)

  async function open(id: string): Promise<StoredFile> {
    const snapshot = snapshots.find((one) => one.id === id)
    if (!snapshot) throw damagedData(`snapshot ${id.slice(0, 8)} is unreadable`)
    return openFile(store, snapshot.tree)
  }

  return {
    open,
    snapshotIds: async () => new Set(ids),
    snapshots: async () => snapshots,
    async *read(id) {
      const file = await open(id)
      const data = Buffer.alloc(file.sizeBytes)
      await file.read([{ fileOffsetBytes: 0, data }])
      yield data
    },
  }
}

async function openKey(backend: Backend, password: string): Promise<Key> {
  const [config, ids] = await Promise.all([backend.read('config'), backend.list('keys')])
  if (!config) throw new BackupError('Other', 'the repository has no config file')

  for (const id of ids) {
    const file = await backend.read(`keys/${id}`)
    const key = file && (await openKeyFile(file, password))
    if (!key) continue

    const json = decrypt(key, config)
    if (!json) throw damagedData("the repository's config file is corrupt")

    const { version } = JSON.parse(json.toString())
    if (KNOWN_VERSIONS.includes(version)) return key

    throw new BackupError(
      'Other',
      `the repository has version ${version}; upgrade Keelson to read it`,
    )
  }

  throw wrongKey()
}

/** Undefined if the file is missing or corrupt. Its name is its checksum. */
async function readJson<T>(backend: Backend, key: Key, path: string): Promise<T | undefined> {
  const file = await backend.read(path)
  const plain = file && path.endsWith(hash('sha256', file)) ? decrypt(key, file) : undefined
  if (!plain) return undefined

  return JSON.parse(
    (plain[0] === COMPRESSED ? await decompress(plain.subarray(1)) : plain).toString(),
  )
}

/** A corrupt index file is left out, which fails only the reads that need its blobs. */
async function loadIndex(backend: Backend, key: Key): Promise<BlobIndex> {
  const builder = createIndexBuilder()
  const queue = createKeyedQueue(INDEX_FILES_AT_ONCE)
  const seen = new Set<string>()

  async function load(id: string): Promise<boolean> {
    seen.add(id)

    const file = await readJson<IndexFile>(backend, key, `index/${id}`)
    if (file) builder.add(file)
    return file !== undefined
  }

  // A repair on another node can replace a listed file, after it has stored the successor.
  for (let isComplete = false; !isComplete;) {
    const ids = (await backend.list('index')).filter((id) => !seen.has(id))
    isComplete = (await Promise.all(ids.map((id) => queue.run(id, () => load(id))))).every(Boolean)
  }

  return builder.build()
}

/** Like restic, this omits those that cannot be read. */
async function loadSnapshots(
  backend: Backend,
  key: Key,
  ids: readonly string[],
): Promise<SnapshotJson[]> {
  const queue = createKeyedQueue(SNAPSHOTS_AT_ONCE)

  async function load(id: string): Promise<SnapshotJson[]> {
    const json = await readJson<SnapshotJson>(backend, key, `snapshots/${id}`)
    return json ? [{ ...json, id }] : []
  }

  return (await Promise.all(ids.map((id) => queue.run(id, () => load(id))))).flat()
}
