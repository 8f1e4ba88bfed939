/**
 * Polls the coordinator for chunks while the node has an import. Only volumes that the desired
 * state names are written, so a late chunk cannot reach the disk of a guest.
 */
import { errorChain } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import { decodeItem, IMPORT_CHUNK } from '@keelson/shared/node-items'
import { sleep } from '@keelson/shared/runtime'
import type {
  DriverContext,
  ImportedChunk,
  ImportedChunkResult,
  ItemDriver,
  NodeDriverDeps,
} from '../../reconcile/index.ts'
import { alignedBuffer, type BlockDevice, openBlockDevice } from '../transfer/index.ts'
import { hashRange } from './hash.ts'
import { writeChunk } from './write.ts'

/** Chunks in flight, for all imports of the node together. */
const WORKERS = 4
const RETRY_MS = 1_000

/** A device stays open while writes overlap, because udev probes it at each close. */
interface OpenVolume {
  readonly device: Promise<BlockDevice>
  /** Of the client whose chunks are being written. */
  readonly session: string
  writers: number
}

function sessionOf(spec: DesiredItem['spec']): string {
  return decodeItem('volumeImport', 'spec', spec).session ?? ''
}

/**
 * Creates the driver for volume imports. While the desired state has any import, several workers
 * poll the coordinator for chunks of disk data, and write them to the imports' volumes.
 */
export function createImportDriver(
  poll: NodeDriverDeps['pollImport'],
  { clock, log, signal: stopped, storage, wake }: DriverContext,
): ItemDriver<'volumeImport'> {
  const openVolumes = new Map<string, OpenVolume>()
  /** The session that may write, by the volume's UID. */
  let sessions: ReadonlyMap<string, string> = new Map()
  let polling: AbortController | undefined
  let workers: Promise<unknown> = Promise.resolve()

  /** Opens a volume's device for a write. Concurrent writes share one open device. */
  function acquireVolume(volumeUid: string, path: string, session: string): OpenVolume {
    const volume = openVolumes.get(volumeUid) ?? {
      device: openBlockDevice(path, 'write'),
      session,
      writers: 0,
    }

    openVolumes.set(volumeUid, volume)
    volume.writers++
    return volume
  }

  /** Ends a write, and closes the volume's device if no other write is using it. */
  async function releaseVolume(volumeUid: string, volume: OpenVolume): Promise<void> {
    volume.writers--
    if (volume.writers !== 0) return

    openVolumes.delete(volumeUid)
    await volume.device.then((device) => device[Symbol.asyncDispose]()).catch(() => undefined)

    // If the import was removed meanwhile, its removal can now be reported as complete.
    if (!sessions.has(volumeUid)) wake(volumeUid)
  }

  /**
   * Writes a chunk to its volume, and returns the result for the coordinator. A chunk is declined
   * without an error if its volume is not being imported or is not writable on this node.
   */
  async function write(chunk: ImportedChunk, buffer: Buffer): Promise<ImportedChunkResult> {
    const { id, session = '', volumeUid } = chunk

    // A late chunk of a replaced client would change what its successor has compared or written.
    const isBusy = (openVolumes.get(volumeUid)?.session ?? session) !== session
    const path =
      sessions.get(volumeUid) === session && !isBusy && storage?.writableDevice(volumeUid)
    if (!path) return { id, written: false, error: '' }

    const volume = acquireVolume(volumeUid, path, session)
    try {
      const device = await volume.device
      if (chunk.isHashedOnly) {
        return { id, written: false, error: '', hashes: await hashRange(device, chunk, buffer) }
      }

      await writeChunk(device, chunk, buffer)
      return { id, written: true, error: '' }
    } catch (error) {
      log.warn({ path, err: error }, 'cannot write an imported chunk')
      return { id, written: false, error: errorChain(error) }
    } finally {
      await releaseVolume(volumeUid, volume)
    }
  }

  /**
   * One worker's loop: each poll delivers the previous chunk's result, and fetches the next chunk.
   */
  async function pollAndWrite(signal: AbortSignal): Promise<void> {
    const buffer = alignedBuffer(IMPORT_CHUNK.maxDataBytes)
    let result: ImportedChunkResult | undefined
    while (!signal.aborted) {
      // If a result is lost, the client sends its chunk again.
      const chunk: ImportedChunk | undefined = await poll(result, signal).catch((error) => {
        log.debug({ err: error }, 'cannot poll for imported chunks')
        return undefined
      })

      result = chunk && (await write(chunk, buffer))
      if (!chunk) await sleep(clock, RETRY_MS, signal).catch(() => undefined)
    }
  }

  return {
    mode: 'Item',
    kind: 'volumeImport',
    capabilities: () => ['volumeImport'],
    accept(items) {
      const present = [...items.values()].filter(({ desired }) => desired.intent === 'Present')
      sessions = new Map(present.map(({ desired: { spec, uid } }) => [uid, sessionOf(spec)]))

      if (sessions.size === 0) {
        polling?.abort()
        polling = undefined
      } else if (!polling) {
        polling = new AbortController()
        const signal = AbortSignal.any([stopped, polling.signal])

        // Include earlier workers that are still stopping, so that `close` waits for them too.
        workers = Promise.all([
          workers,
          ...Array.from({ length: WORKERS }, () => pollAndWrite(signal)),
        ])
      }
    },
    async plan({ intent, uid }) {
      // A removed import is reported as gone only once its device is closed.
      const removalPhase = openVolumes.has(uid) ? 'Pending' : 'Absent'
      return {
        report: { phase: intent === 'Present' ? 'Ready' : removalPhase, message: '', status: {} },
      }
    },
    // The workers do all the writing, so `plan` never returns a step to perform.
    perform: async () => undefined,
    async close() {
      await workers
    },
  }
}
