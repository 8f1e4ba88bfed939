/** Reads a snapshot of the store into the compressed frames with which a keeper's log begins. */
import { deflateRawSync } from 'node:zlib'
import { assert, KeelsonError } from '@keelson/shared/errors'
import type { Position } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { CURRENT, type RecordSchemas, recordKey } from '../../state/index.ts'
import type { Store } from '../index.ts'
import { createKeyReader } from './key.ts'
import type { Entry, Sealer } from './sealing.ts'

/** All records at one revision. */
export interface Checkpoint {
  readonly revision: number
  readonly frames: readonly Buffer[]
  readonly sizeBytes: number
}

/** What a checkpoint is taken from. */
export interface CheckpointOptions {
  readonly store: Pick<Store, 'range'>
  readonly forms: RecordSchemas
  readonly sealer: Sealer
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** Takes a few milliseconds to compress. */
const PART_BYTES = 512 * 2 ** 10
const POSITION_KEY = recordKey('position', CURRENT)

/** Lets other work run between the parts. Raises as `Store.range` does, and ABORTED. */
export async function takeCheckpoint(options: CheckpointOptions): Promise<Checkpoint> {
  const { clock, forms, sealer, signal, store } = options
  const keyReader = createKeyReader(forms)
  const bodies: Buffer[] = []
  let entries: Entry[] = []
  let entryBytes = 0
  let position: Position | undefined
  let revision = 0

  function closePart(): void {
    bodies.push(deflateRawSync(JSON.stringify(entries), { level: 1 }))
    entries = []
    entryBytes = 0
  }

  for await (const page of store.range('')) {
    revision = page.revision

    for (const { key, value } of page.records) {
      if (key === POSITION_KEY) position = forms.decode('position', CURRENT, value)

      keyReader.read(key, value)
      entries.push([key, value])
      entryBytes += key.length + value.length
      if (entryBytes < PART_BYTES) continue

      closePart()
      await sleep(clock, 0, signal)
    }
  }

  closePart()
  assert(position, 'only a state with a position is archived')

  // The store can show a rotation before the leader learns of it. The old key must not read that.
  if (!sealer.hasKey(keyReader.key()!)) {
    throw new KeelsonError('ABORTED', 'the key of the archive has changed')
  }

  const frames = sealer.sealCheckpoint(sealer.mark(position, revision), bodies)
  return { revision, frames, sizeBytes: frames.reduce((sum, { length }) => sum + length, 0) }
}
