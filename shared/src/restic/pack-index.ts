/** Reads restic's index, which says in which pack file each blob is. */
import { isId, type Repository } from './repository.ts'
import { hashFile, listTarget } from './target.ts'

/** A blob as `restic cat index` prints it. */
interface IndexedBlob {
  readonly id: string
  readonly type: 'data' | 'tree'
  readonly offset: number
  readonly length: number
}

interface IndexedPack {
  readonly blobs: readonly IndexedBlob[]
  /** The size that the pack's file must have. */
  readonly sizeBytes: number
}

/** The index of a repository. */
export interface PackIndex {
  /** One corrupt index file keeps restic from reading any blob. `packs` is then empty. */
  readonly isReadable: boolean
  readonly packs: ReadonlyMap<string, IndexedPack>
}

/** A pack's header has a nonce, a MAC and its own length, and an entry for each blob. */
const HEADER_BYTES = 36
const ENTRY_BYTES = 37
const COMPRESSED_ENTRY_BYTES = 41

/** Takes a restic run for each index file. */
export async function readPackIndex(repository: Repository): Promise<PackIndex> {
  const { name, options, target } = repository
  const packs = new Map<string, IndexedPack>()
  for (const file of (await listTarget(target, `${name}/index`, options.signal)).filter(isId)) {
    if ((await hashFile(target, `${name}/index/${file}`, options.signal)) !== file) {
      return { isReadable: false, packs: new Map() }
    }

    const json = (await repository.query(['cat', 'index', file])).toString()
    const index: { packs: { id: string; blobs: IndexedBlob[] }[] | null } = JSON.parse(json)
    for (const { blobs, id } of index.packs ?? []) {
      packs.set(id, { blobs, sizeBytes: blobs.reduce(addBlob, HEADER_BYTES) })
    }
  }

  return { isReadable: true, packs }
}

function addBlob(sumBytes: number, blob: IndexedBlob): number {
  const entryBytes = 'uncompressed_length' in blob ? COMPRESSED_ENTRY_BYTES : ENTRY_BYTES
  return sumBytes + blob.length + entryBytes
}
