/** Picks the log to recover from, among logs that may have diverged. */
import { KeelsonError } from '@keelson/shared/errors'
import { type ClusterState, findInHistory } from '../../state/index.ts'
import { loadState } from '../commit/index.ts'
import { createMemoryDisk, type MemoryDisk, openMemoryStore } from '../index.ts'
import type { NodeLog } from './node-log.ts'

/** The longest log of one history, replayed. */
export interface History {
  readonly log: NodeLog
  readonly disk: MemoryDisk
  readonly state: ClusterState
  /** All logs that end within this history. */
  readonly supporters: readonly NodeLog[]
}

/**
 * Logs diverge if a coordinator ran on an older state. Its transactions are then later and may be
 * more, so neither time nor sequence numbers tell which history the nodes follow. The number of
 * logs does. Raises FAILED_PRECONDITION on a tie, unless `follow` names a node.
 */
export async function pickHistory(logs: readonly NodeLog[], follow?: string): Promise<History> {
  const histories = await replayHistories(logs)
  const votes = ({ supporters }: History): number =>
    supporters.filter(({ node }) => node === (follow ?? node)).length

  const [best, second] = histories.toSorted((a, b) => votes(b) - votes(a))
  if (best && votes(best) > (second ? votes(second) : 0)) return best

  if (follow !== undefined && logs.every(({ node }) => node !== follow)) {
    throw new KeelsonError('INVALID_ARGUMENT', `--follow: there is no archive of ${follow}`)
  }

  throw new KeelsonError('FAILED_PRECONDITION', 'the archives hold different histories', {
    reason: 'diverged-archives',
    details: [
      ...histories.map(
        ({ log: { last, node } }) =>
          `${node} ends at transaction ${last.end.sequence}, on ${new Date(last.time).toISOString()}`,
      ),
      'a coordinator has run on an older state; choose the history to keep with --follow NODE',
    ],
  })
}

async function replayHistories(logs: readonly NodeLog[]): Promise<History[]> {
  const longestFirst = logs.toSorted(
    (a, b) => b.last.end.sequence - a.last.end.sequence || b.last.time - a.last.time,
  )

  const histories: History[] = []
  for (const log of longestFirst) {
    if (histories.some(({ supporters }) => supporters.includes(log))) continue

    const disk = diskOf(log)
    const store = openMemoryStore(disk)
    const state = await loadState(store).finally(() => store.close())
    const supporters = logs.filter(({ last }) => findInHistory(state, last.end) !== 'Missing')
    histories.push({ log, disk, state, supporters })
  }

  return histories
}

function diskOf(log: NodeLog): MemoryDisk {
  const disk = createMemoryDisk()
  disk.revision = log.last.end.revision

  for (const [key, value] of log.apply()) {
    disk.records.set(key, { key, value, modRevision: disk.revision })
  }

  return disk
}
