/**
 * Records every acknowledged write, and which of them an administrator has given up. Each write has
 * an offset of its own, so a disk either has it or not.
 */
import type { FakeContent } from '@keelson/agent/storage/pools'
import type { Device } from './devices.ts'

/** The writes to one volume, across its storage migrations. A rollback starts a new history. */
export interface WriteHistory {
  readonly volume: string
  /** The UIDs of the original content and of its copies. */
  readonly uids: Set<string>
  /** The offsets that every later writer must find. */
  readonly acknowledged: Set<number>
  /** Those of them whose last consistent copy was on a node that has been destroyed. */
  readonly destroyed: Set<number>
}

/** The writes of a world. */
export interface Journal {
  readonly histories: ReadonlySet<WriteHistory>
  /** The content UIDs that an administrator asked to delete or roll back. */
  readonly deletable: Set<string>
  /** The number of acknowledged writes. */
  readonly count: number
  find(uid: string): WriteHistory | undefined
  historyOf(device: Device): WriteHistory
  /** A storage migration copies `source` to `target`. */
  recordCopy(source: Device, target: Device): void
  /** Writes one block. It counts as acknowledged if the writer is still alive on completion. */
  write(device: Device, isAlive?: () => boolean): Promise<void>
  /** Calls back in the step in which a write is acknowledged. */
  onAcknowledge(listener: AcknowledgeListener): void
}

type AcknowledgeListener = (device: Device, offset: number) => void

const BLOCK_BYTES = 4096

/** The acknowledged writes that are not in `content`. */
export function missingWrites({ acknowledged }: WriteHistory, content: FakeContent): number[] {
  const missing: number[] = []
  for (const offset of acknowledged) {
    if (!content.has(offset)) missing.push(offset)
  }

  return missing
}

/** Creates a journal, which reports each writer that continues on stale data. */
export function createJournal(report: (problem: string) => void): Journal {
  const byUid = new Map<string, WriteHistory>()
  const histories = new Set<WriteHistory>()
  const listeners: AcknowledgeListener[] = []
  let lastOffset = 0
  let count = 0

  function historyOf({ name, uid }: Device): WriteHistory {
    const known = byUid.get(uid)
    if (known) return known

    const history: WriteHistory = {
      volume: name,
      uids: new Set([uid]),
      acknowledged: new Set(),
      destroyed: new Set(),
    }

    byUid.set(uid, history)
    histories.add(history)
    return history
  }

  return {
    histories,
    deletable: new Set(),
    get count() {
      return count
    },
    find: (uid) => byUid.get(uid),
    historyOf,
    onAcknowledge: (listener) => listeners.push(listener),
    recordCopy(source, target) {
      const history = historyOf(source)
      history.uids.add(target.uid)
      byUid.set(target.uid, history)
    },
    async write(device, isAlive = () => true) {
      lastOffset += BLOCK_BYTES
      const offset = lastOffset
      await device.write(offset, 'written')
      if (!isAlive()) return

      const history = historyOf(device)
      const content = device.content()
      if (content && missingWrites(history, content).length > 0) {
        report(`stale data: ${device.node} writes to ${history.volume} but lacks earlier writes`)
      }

      history.acknowledged.add(offset)
      count++
      for (const listener of listeners) listener(device, offset)
    },
  }
}
