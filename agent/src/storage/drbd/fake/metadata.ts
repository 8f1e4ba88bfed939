/**
 * The metadata of a simulated DRBD replica: its data generation and an out-of-sync bitmap per peer.
 * It uses plain maps and sets, so it is saved with the fake disk.
 */
import type { FakeContent, FakeVolume } from '../../pools/index.ts'

/** How far the data of one replica can be trusted. */
export type FakeDiskState = 'Inconsistent' | 'Outdated' | 'UpToDate'

/** Blocks that may differ from another replica. */
export interface DirtyBlocks {
  /** Bytes left of a full resync; 0 if only `blocks` differ. */
  wholeBytes: number
  /** Offsets in bytes. */
  readonly blocks: Set<number>
}

/** Metadata of one replica. */
export interface FakeMetadata {
  /** The data generation, like DRBD's current UUID; empty for newly created metadata. */
  generation: string
  /** Earlier generations, like DRBD's history UUIDs. */
  readonly ancestors: Set<string>
  state: FakeDiskState
  sizeBytes: number
  /** The ID of the newest write that this replica has. */
  newestWrite: number
  /** The out-of-sync bitmap of each peer, by node name. */
  readonly dirt: Map<string, DirtyBlocks>
  /** Nodes with data that have connected before. */
  readonly seen: Set<string>
  /** Nodes known to have marked their own data as outdated. */
  readonly outdated: Set<string>
}

/** The size of one simulated write. */
export const BLOCK_BYTES = 4096

/** New metadata, as after `create-md`. */
export function makeMetadata(sizeBytes: number): FakeMetadata {
  return {
    generation: '',
    ancestors: new Set(),
    state: 'Inconsistent',
    sizeBytes,
    newestWrite: 0,
    dirt: new Map(),
    seen: new Set(),
    outdated: new Set(),
  }
}

/** The metadata at the end of a device; undefined if there is none. */
export function readMetadata(volume: FakeVolume): FakeMetadata | undefined {
  return volume.replication as FakeMetadata | undefined
}

/** How one replica's data relates to another's. `apart` is a split brain. */
export type GenerationRelation = 'equal' | 'newer' | 'older' | 'apart' | 'unrelated'

/** Compares generations; metadata that was just made is older than everything. */
export function compareGenerations(a: FakeMetadata, b: FakeMetadata): GenerationRelation {
  if (a.generation === b.generation) return 'equal'
  if (b.generation === '' || a.ancestors.has(b.generation)) return 'newer'
  if (a.generation === '' || b.ancestors.has(a.generation)) return 'older'
  return [...a.ancestors].some((name) => b.ancestors.has(name)) ? 'apart' : 'unrelated'
}

/** Begins a generation of the data. */
export function beginGeneration(data: FakeMetadata, name: string): void {
  if (data.generation !== '') data.ancestors.add(data.generation)

  data.generation = name
}

/** The out-of-sync bitmap for the peer on `node`, created empty if there is none. */
export function dirtyBlocksFor(data: FakeMetadata, node: string): DirtyBlocks {
  const existing = data.dirt.get(node)
  if (existing) return existing

  const empty: DirtyBlocks = { wholeBytes: 0, blocks: new Set() }
  data.dirt.set(node, empty)
  return empty
}

/** Merges the `other` bitmap into `bitmap`. */
export function addDirtyBlocks(bitmap: DirtyBlocks, other: DirtyBlocks | undefined): void {
  if (other === undefined) return

  bitmap.wholeBytes = Math.max(bitmap.wholeBytes, other.wholeBytes)
  for (const block of other.blocks) bitmap.blocks.add(block)
}

/** Bytes that have to be copied. */
export function dirtyBlockBytes(bitmap: DirtyBlocks | undefined): number {
  if (bitmap === undefined) return 0
  return bitmap.wholeBytes || bitmap.blocks.size * BLOCK_BYTES
}

/** The content of `target` after the out-of-sync blocks are copied from `source`. */
export function copyContent(
  source: FakeContent,
  target: FakeContent,
  bitmap: DirtyBlocks,
): FakeContent {
  if (bitmap.wholeBytes > 0) return source

  const content = new Map(target)
  for (const block of bitmap.blocks) {
    const data = source.get(block)
    if (data === undefined) content.delete(block)
    else content.set(block, data)
  }

  return content
}
