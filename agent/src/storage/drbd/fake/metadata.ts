/**
 * The metadata of a simulated DRBD replica: its data generation and an out-of-sync bitmap per peer.
 * It uses plain maps and sets, so it is saved with the fake disk.
 */
import type { FakeContent, FakeVolume } from '../../pools/index.ts'

/** How far the data of one replica can be trusted. */
export type FakeDiskState = 'Inconsistent' | 'Outdated' | 'UpToDate'

/** Blocks that may differ from another replica. */
export interface DirtyBlocks {
  /** Bytes still to be copied of a device that differs as a whole; 0 when only `blocks` do. */
  wholeBytes: number
  /** Offsets in bytes. */
  readonly blocks: Set<number>
}

/** Metadata of one replica. */
export interface FakeMetadata {
  /** Name of the data's generation; empty for metadata that was just made. */
  generation: string
  /** Generations this one grew out of. */
  readonly ancestors: Set<string>
  state: FakeDiskState
  sizeBytes: number
  /** Number of the newest write in it. */
  newestWrite: number
  /** By node. */
  readonly dirt: Map<string, DirtyBlocks>
  /** Nodes with data that have connected before. */
  readonly seen: Set<string>
  /** Nodes known to have marked their own data as outdated. */
  readonly outdated: Set<string>
}

/** What one write changes. */
export const BLOCK_BYTES = 4096

/** Metadata as it is made on a device. */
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

/** How the data of `a` relates to that of `b`. */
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

/** What may differ from the replica on `node`, made if nothing is known yet. */
export function dirtyBlocksFor(data: FakeMetadata, node: string): DirtyBlocks {
  const known = data.dirt.get(node)
  if (known) return known

  const none: DirtyBlocks = { wholeBytes: 0, blocks: new Set() }
  data.dirt.set(node, none)
  return none
}

/** Adds what `more` names. */
export function addDirtyBlocks(dirt: DirtyBlocks, more: DirtyBlocks | undefined): void {
  if (more === undefined) return

  dirt.wholeBytes = Math.max(dirt.wholeBytes, more.wholeBytes)
  for (const block of more.blocks) dirt.blocks.add(block)
}

/** Bytes that have to be copied. */
export function dirtyBlockBytes(dirt: DirtyBlocks | undefined): number {
  if (dirt === undefined) return 0
  return dirt.wholeBytes || dirt.blocks.size * BLOCK_BYTES
}

/** `target` with what `source` has in the blocks that differ. */
export function copyContent(
  source: FakeContent,
  target: FakeContent,
  dirt: DirtyBlocks,
): FakeContent {
  if (dirt.wholeBytes > 0) return source

  const content = new Map(target)
  for (const block of dirt.blocks) {
    const data = source.get(block)
    if (data === undefined) content.delete(block)
    else content.set(block, data)
  }

  return content
}
