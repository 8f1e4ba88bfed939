/**
 * Limits the rate of audit entries that refused and anonymous API calls can cause. The excess is
 * summarized.
 */
import type { Clock, Timer } from '@keelson/shared/runtime'
import { type AuditDraft, auditPartitionKey } from './partitions.ts'

/** Passes entries on, or counts them. */
export interface FloodControl {
  offer(draft: AuditDraft): void
  /** Ends the current minute, and passes its summaries on. */
  flush(): void
}

/** What one partition has recorded in the current minute. */
interface Usage {
  total: number
  readonly byAddress: Map<string, number>
  summary?: AuditDraft
}

const WINDOW_MS = 60_000
const PER_ADDRESS = 30
const PER_PARTITION = 120
const SUMMARIZED = [
  'actor',
  'tokenId',
  'address',
  'method',
  'target',
  'parameters',
  'code',
] as const

/** Calls `record` at most 121 times a minute for each partition. */
export function createFloodControl(
  clock: Clock,
  record: (draft: AuditDraft) => void,
): FloodControl {
  const usages = new Map<string, Usage>()
  let timer: Timer | undefined

  function flush(): void {
    timer?.cancel()
    timer = undefined

    for (const { summary } of usages.values()) {
      if (summary) record(summary)
    }

    usages.clear()
  }

  function offer(draft: AuditDraft): void {
    timer ??= clock.after(WINDOW_MS, flush)
    const key = auditPartitionKey(draft)
    const usage: Usage = usages.get(key) ?? { total: 0, byAddress: new Map() }
    usages.set(key, usage)

    const fromAddress = usage.byAddress.get(draft.address) ?? 0
    if (fromAddress >= PER_ADDRESS || usage.total >= PER_PARTITION) {
      usage.summary = merge(usage.summary ?? draft, draft)
      return
    }

    usage.total++
    usage.byAddress.set(draft.address, fromAddress + 1)
    record(draft)
  }

  return { flush, offer }
}

function merge(summary: AuditDraft, draft: AuditDraft): AuditDraft {
  const merged = { ...summary, count: (summary.count ?? 0) + 1 }
  for (const field of SUMMARIZED) {
    if (merged[field] !== draft[field]) merged[field] = ''
  }

  if (draft.outcome === 'Denied') merged.outcome = 'Denied'
  return merged
}
