/** An archive in memory, for tests and simulations. */
import type { ArchiveDisk } from './disk.ts'

/** Outlives the agents that use it. */
export interface MemoryArchiveDisk extends ArchiveDisk {
  read(): Buffer | undefined
  /** Leaves the start of another entry at the end of the log, as a power cut in a write does. */
  tear(): void
}

/** Shorter than any entry. */
const TORN_BYTES = 40

/** Creates an archive without a log. */
export function createMemoryArchiveDisk(): MemoryArchiveDisk {
  let log: Uint8Array[] | undefined
  let next: Uint8Array[] = []
  const read = (): Buffer | undefined => log && Buffer.concat(log)

  return {
    read,
    tear() {
      log?.push(log.at(-1)!.subarray(0, TORN_BYTES))
    },
    open: async () => read(),
    async append(bytes) {
      if (!log) throw new Error('there is no log')

      log.push(bytes)
    },
    async stage(bytes, offsetBytes) {
      next = offsetBytes === 0 ? [bytes] : [...next, bytes]
    },
    async replace() {
      log = next
      next = []
    },
    async discard(what) {
      next = []
      if (what === 'all') log = undefined
    },
  }
}
