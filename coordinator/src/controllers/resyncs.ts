/** Controller for the DRBD resync queue. Resync speeds are kept only in memory. */
import type { Resync } from '@keelson/shared/model'
import { type Admission, type QueuedResync, resyncQueue, staleResyncWaits } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'

/** What the controller needs. */
export interface ResyncDeps {
  readonly pipeline: Pick<Pipeline, 'state' | 'submit'>
  readonly admission: Admission
}

/** The controller, with its measured speeds. */
export interface ResyncController {
  /** Notes how far copies are, and lets the next ones go on. */
  pass(signal: AbortSignal): Promise<void>
  /** The queue in its order, with the pace of each copy. */
  list(): readonly Resync[]
}

/** A node's progress report for a resync. */
type Sample = Pick<QueuedResync, 'remainingBytes' | 'reportedAt'>

/** The pace is that of the last minute, or between the last two reports if they are rarer. */
const WINDOW_MS = 60_000

/** Starts without measurements. */
export function createResyncController({ admission, pipeline }: ResyncDeps): ResyncController {
  const { state } = pipeline
  let samples: ReadonlyMap<string, readonly Sample[]> = new Map()

  function look(queue: readonly QueuedResync[]): void {
    const running = queue.filter((copy) => copy.state === 'Running')
    samples = new Map(
      running.map((copy) => [keyOf(copy), withSample(samples.get(keyOf(copy)) ?? [], copy)]),
    )
  }

  return {
    async pass(signal) {
      look(resyncQueue(state))

      while (!signal.aborted && staleResyncWaits(state).size > 0) {
        await pipeline.submit(admission.plain('QueueResyncs', 'controller/resyncs', {}))
      }
    },
    list() {
      const queue = resyncQueue(state)
      look(queue)
      return queue.map(({ hasTurn: _, reportedAt, ...copy }) => {
        const rateBytes = rateOf(samples.get(keyOf(copy)) ?? [])
        const leftMs = (copy.remainingBytes / rateBytes) * 1_000
        return {
          ...copy,
          rateBytes,
          ...(rateBytes > 0 && { expectedAt: Math.ceil(reportedAt + leftMs) }),
        }
      })
    },
  }
}

function keyOf({ fromNode, toNode, volume }: Omit<Resync, 'rateBytes'>): string {
  return `${volume} ${fromNode} ${toNode}`
}

function withSample(
  before: readonly Sample[],
  { remainingBytes, reportedAt }: Sample,
): readonly Sample[] {
  if (before.at(-1)?.reportedAt === reportedAt) return before

  const recent = before.filter((sample) => reportedAt - sample.reportedAt <= WINDOW_MS)
  const kept = recent.length > 0 ? recent : before.slice(-1)
  return [...kept, { remainingBytes, reportedAt }]
}

/** Bytes a second; 0 if that is not known yet, or more is written than copied. */
function rateOf(samples: readonly Sample[]): number {
  const [first, last] = [samples[0], samples.at(-1)]
  if (!first || !last || first === last) return 0

  const copiedBytes = first.remainingBytes - last.remainingBytes
  return Math.max(0, Math.round((copiedBytes * 1_000) / (last.reportedAt - first.reportedAt)))
}
