/**
 * Finds the snapshots of a restic repository that cannot be read, without writing to it. `restic
 * check` says that a pack is missing, but not which snapshots need it.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isS3Location } from '../backup-format/index.ts'
import { isFailure } from './errors.ts'
import { type PackIndex, readPackIndex } from './pack-index.ts'
import { packsToRead, type ReadDepth } from './read-plan.ts'
import { isId, type Repository, type ResticSnapshot } from './repository.ts'
import { evictFile, hashFile, listFiles } from './target.ts'

/**
 * Every inspection finds Missing data, and one that reads it finds Corrupt data. Invalid content
 * was stored that way, and only its reader can tell.
 */
export type Defect = 'Missing' | 'Corrupt' | 'Invalid'

/** The damage in a repository. */
export interface Damage {
  /** The snapshots whose own files are readable, oldest first. */
  readonly snapshots: readonly ResticSnapshot[]
  /** By snapshot ID. */
  readonly defects: ReadonlyMap<string, Defect>
  /** The index is unreadable or lists lost data, which restic would not upload again. */
  readonly hasStaleIndex: boolean
  /** A snapshot needs a blob that the index does not list. A pack may still have it. */
  readonly hasIndexGaps: boolean
  /** Files with a wrong checksum, by their path in the repository. */
  readonly corruptFiles: readonly string[]
  /** The intact data blobs in those files that readable snapshots need. */
  readonly salvage: readonly string[]
}

const MAX_REPORT_LENGTH = 4 * 2 ** 20

/** Undefined for an intact repository, which takes one restic run to establish. */
export async function inspectRepository(
  repository: Repository,
  depth: ReadDepth,
): Promise<Damage | undefined> {
  const corruptPacks = await findCorruptPacks(repository, depth)
  const report = await checkStructure(repository)
  if (report === undefined && corruptPacks.length === 0) return undefined

  const snapshots = await repository.snapshots()
  const trees = corruptPacks.length === 0 ? treesWithIndexGaps(report ?? '') : []
  if (trees.length === 0) return traceDamage(repository, snapshots, corruptPacks)

  const broken = snapshots.filter(({ tree }) => trees.some((prefix) => tree.startsWith(prefix)))
  return {
    snapshots,
    defects: new Map(broken.map(({ id }) => [id, 'Missing'])),
    hasStaleIndex: false,
    hasIndexGaps: true,
    corruptFiles: [],
    salvage: [],
  }
}

/** The errors that `restic check` prints; undefined if there are none. */
async function checkStructure(repository: Repository): Promise<string | undefined> {
  let report = ''
  try {
    await repository.query(['check'], (text) => {
      if (report.length < MAX_REPORT_LENGTH) report += text
    })

    return undefined
  } catch (error) {
    if (report === '' || !isFailure(error, 'Damaged', 'Other')) throw error
    return report
  }
}

/**
 * The trees that a complete report names, if it has no other errors. That is the lasting state of
 * a repaired repository, in which tracing every snapshot would slow down each backup.
 */
function treesWithIndexGaps(report: string): string[] {
  const lines = report.trim().split('\n')
  const isGap = (line: string): boolean =>
    /^error for tree |not found in (index|repository)$/.test(line)
  if (lines.pop() !== 'Fatal: repository contains errors' || !lines.every(isGap)) return []
  return lines.flatMap((line) => /^error for tree ([\da-f]+)/.exec(line)?.[1] ?? [])
}

function packPath(id: string): string {
  return `data/${id.slice(0, 2)}/${id}`
}

/** The sizes of the pack files by their ID. */
export async function listPacks({
  name,
  options,
  target,
}: Repository): Promise<Map<string, number>> {
  const files = await listFiles(target, `${name}/data`, options.signal)
  return new Map([...files].filter(([id]) => isId(id)))
}

/** Runs `store`, and makes sure that the next read of its packs comes from the target itself. */
export async function withoutCaching<T>(
  repository: Repository,
  store: () => Promise<T>,
): Promise<T> {
  const { name, options, target } = repository
  if (target.relay || isS3Location(target.location)) return store()

  const before = await listPacks(repository)
  const result = await store()
  for (const id of (await listPacks(repository)).keys()) {
    if (!before.has(id)) await evictFile(target, `${name}/${packPath(id)}`, options.signal)
  }

  return result
}

/** restic names each file after its SHA-256. */
async function isCorrupt(repository: Repository, path: string): Promise<boolean> {
  const { name, options, target } = repository
  const hash = (): Promise<string | undefined> =>
    hashFile(target, `${name}/${path}`, options.signal)

  try {
    await evictFile(target, `${name}/${path}`, options.signal)

    const sha256 = await hash().catch(hash)
    return sha256 !== undefined && !path.endsWith(sha256)
  } catch (error) {
    if (await isBadSector(repository, error)) return true
    throw error
  }
}

/** An I/O error concerns only its file if the target can still be read. */
async function isBadSector(
  { name, options, target }: Repository,
  error: unknown,
): Promise<boolean> {
  const isIoError =
    isFailure(error, 'Unreachable') && /input\/output error/i.test(error.details.join())

  return isIoError && (await hashFile(target, `${name}/config`, options.signal)) !== undefined
}

async function findCorruptPacks(repository: Repository, depth: ReadDepth): Promise<string[]> {
  const bytesPerSecond = repository.target.bandwidthBytesPerSecond || Infinity
  const sizes = await listPacks(repository)
  const corrupt: string[] = []
  for (const id of packsToRead(sizes, depth, bytesPerSecond)) {
    if (await isCorrupt(repository, packPath(id))) corrupt.push(id)

    const { signal } = repository.options
    await delay((1_000 * sizes.get(id)!) / bytesPerSecond, undefined, { signal })
  }

  return corrupt
}

/** Where a blob is, by its best copy. A Suspect one is in a corrupt pack, but may be intact. */
type BlobState = 'Sound' | 'Suspect' | 'Lost'

async function traceDamage(
  repository: Repository,
  snapshots: readonly ResticSnapshot[],
  corruptPacks: readonly string[],
): Promise<Damage> {
  // An upload stores packs, index and snapshot in this order, so they are listed in reverse.
  const index = await readPackIndex(repository)
  const sizes = await listPacks(repository)
  const corrupt = new Set(corruptPacks)
  for (const [id, { sizeBytes }] of index.packs) {
    const isResized = sizes.has(id) && sizes.get(id) !== sizeBytes
    if (isResized && (await isCorrupt(repository, packPath(id)))) corrupt.add(id)
  }

  const states = blobStates(index, sizes, corrupt)
  const { defects, hasIndexGaps, needed } = await traceSnapshots(repository, snapshots, states)
  const salvage: string[] = []
  for (const id of corrupt) {
    const blobs = index.packs.get(id)?.blobs.filter((blob) => needed.has(blob.id)) ?? []
    // A tree cannot be stored again, and no new snapshot shares one, so its pack can stay.
    if (blobs.some(({ type }) => type === 'tree')) corrupt.delete(id)
    else salvage.push(...blobs.map((blob) => blob.id))
  }

  const hasLostPack = [...index.packs.keys()].some((id) => !sizes.has(id))
  return {
    snapshots,
    defects,
    hasStaleIndex: !index.isReadable || hasLostPack || corrupt.size > 0,
    hasIndexGaps,
    corruptFiles: [
      ...[...corrupt].map(packPath),
      ...(await corruptSnapshots(repository, snapshots)),
    ],
    salvage,
  }
}

function blobStates(
  { packs }: PackIndex,
  sizes: ReadonlyMap<string, number>,
  corrupt: ReadonlySet<string>,
): Map<string, BlobState> {
  const states = new Map<string, BlobState>()
  for (const [pack, { blobs }] of packs) {
    for (const { id, length, offset } of blobs) {
      if (states.get(id) === 'Sound') continue
      if (offset + length > (sizes.get(pack) ?? 0)) states.set(id, states.get(id) ?? 'Lost')
      else states.set(id, corrupt.has(pack) ? 'Suspect' : 'Sound')
    }
  }

  return states
}

interface Trace extends Pick<Damage, 'defects' | 'hasIndexGaps'> {
  /** The Suspect blobs of readable snapshots. */
  readonly needed: ReadonlySet<string>
}

async function traceSnapshots(
  repository: Repository,
  snapshots: readonly ResticSnapshot[],
  states: ReadonlyMap<string, BlobState>,
): Promise<Trace> {
  const defects = new Map<string, Defect>()
  const needed = new Set<string>()
  const readable = new Map<string, boolean>()
  const isLost = (blob: string): boolean => (states.get(blob) ?? 'Lost') === 'Lost'
  let hasIndexGaps = false

  async function defectOf(tree: string): Promise<Defect | undefined> {
    hasIndexGaps ||= !states.has(tree)
    if (isLost(tree)) return 'Missing'

    const json = await readBlob(repository, tree)
    if (!json) return 'Corrupt'

    const { nodes }: { nodes: { content: string[] | null }[] } = JSON.parse(json.toString())
    const blobs = [tree, ...nodes.flatMap(({ content }) => content ?? [])]
    hasIndexGaps ||= blobs.some((blob) => !states.has(blob))
    if (blobs.some(isLost)) return 'Missing'

    const suspects = blobs.filter((blob) => states.get(blob) === 'Suspect')
    for (const blob of suspects) {
      if (!readable.has(blob)) readable.set(blob, !!(await readBlob(repository, blob)))
      if (!readable.get(blob)) return 'Corrupt'
    }

    for (const blob of suspects) needed.add(blob)
    return undefined
  }

  for (const { id, tree } of snapshots) {
    const defect = await defectOf(tree)
    if (defect) defects.set(id, defect)
  }

  return { defects, hasIndexGaps, needed }
}

function readBlob(repository: Repository, id: string): Promise<Buffer | undefined> {
  return repository.query(['cat', 'blob', id]).catch(async (error) => {
    if (isFailure(error, 'Damaged') || (await isBadSector(repository, error))) return undefined
    throw error
  })
}

async function corruptSnapshots(
  repository: Repository,
  readable: readonly ResticSnapshot[],
): Promise<string[]> {
  const read = new Set(readable.map(({ id }) => id))
  const unread = [...(await repository.snapshotIds())].filter((id) => !read.has(id))
  const paths: string[] = []
  for (const id of unread) {
    if (await isCorrupt(repository, `snapshots/${id}`)) paths.push(`snapshots/${id}`)
  }

  return paths
}
