/**
 * Appends audit entries and expires old ones while this coordinator leads. They are part of the
 * cluster state, so they are replicated and backed up.
 */
import type { AuditEntry, AuditOutcome } from '@keelson/shared/model'
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { Command, Decision } from '../../kinds/index.ts'
import { eventId, type Write } from '../../state/index.ts'
import type { WritablePipeline } from '../../store/commit/index.ts'
import { currentCall } from './current-call.ts'
import {
  type AuditDraft,
  type AuditRetention,
  auditPartitionKey,
  partitionCapacity,
} from './partitions.ts'

/** Appends entries and enforces retention. */
export interface AuditLog {
  /** False if the log is disabled. */
  isActive(): boolean
  lastSequence(): number
  /** Calls recorded in this term. */
  readonly counts: Readonly<Record<AuditOutcome, number>>
  /** Resolves when the entry is durable. Raises what `Pipeline.submit` raises. */
  append(draft: AuditDraft): Promise<void>
  /** The current call's entry, to be committed together with its decision. */
  writeFor(command: Command, decision: Decision): Write | undefined
  stop(): void
}

const DAY_MS = 86_400_000
const SWEEP_MS = 60_000
/** Entries deleted per transaction. A partition can exceed its capacity by as many. */
const PRUNE_BATCH = 100

/** Indexes the stored entries and starts to expire them. */
export function startAuditLog(
  pipeline: WritablePipeline,
  clock: Clock,
  retention: AuditRetention,
): AuditLog {
  const { state } = pipeline
  const table = state.table('securityAudit')
  const partitions = new Map<string, AuditEntry[]>()
  const counts = { Succeeded: 0, Denied: 0, Failed: 0 }
  let sequence = 0
  let timer: Timer | undefined

  function index(entry: AuditEntry): AuditEntry[] {
    const key = auditPartitionKey(entry)
    const entries = partitions.get(key) ?? []
    if (entries.push(entry) === 1) partitions.set(key, entries)

    sequence = Math.max(sequence, entry.sequence)
    return entries
  }

  function prune(entries: AuditEntry[]): void {
    const cutoff = clock.now() - retention.days * DAY_MS
    const isKept = (entry: AuditEntry, at: number): boolean =>
      entry.time > cutoff && entries.length - at <= partitionCapacity(entry, retention)

    const firstKept = entries.findIndex(isKept)
    const expired = entries.splice(0, firstKept < 0 ? entries.length : firstKept)

    // A failed write ends the term, and the next one prunes again.
    while (expired.length > 0) {
      pipeline.append(deletionOf(expired.splice(0, PRUNE_BATCH))).catch(() => undefined)
    }
  }

  function sweep(): void {
    for (const entries of partitions.values()) prune(entries)

    // A table remembers deleted IDs until it is next listed.
    table.sortedIds()
    timer = clock.after(SWEEP_MS, sweep)
  }

  function writeOf(draft: AuditDraft): Write {
    const time = clock.now()
    // Derived from the time, so that a cluster restored from a backup reuses no sequence.
    const value: AuditEntry = { sequence: Math.max(sequence + 1, time * 1_000), time, ...draft }
    const entries = index(value)
    counts[draft.outcome] += draft.count ?? 1

    if (entries.length === partitionCapacity(value, retention) + PRUNE_BATCH) {
      queueMicrotask(() => prune(entries))
    }

    return { kind: 'securityAudit', id: eventId(value.sequence), value }
  }

  const isActive = (): boolean => retention.days > 0

  for (const id of table.sortedIds()) index(table.get(id)!)

  for (const expiry of state.table('securityAuditExpiry').values()) {
    sequence = Math.max(sequence, expiry.sequence)
  }

  if (retention.days > 0) timer = clock.after(SWEEP_MS, sweep)
  return {
    counts,
    isActive,
    lastSequence: () => sequence,
    append: (draft) => pipeline.append([writeOf(draft)]),
    writeFor(command, decision) {
      const call = currentCall.getStore()
      const draft = call && isActive() ? call.entryFor(command, decision) : undefined
      return draft && writeOf(draft)
    },
    stop: () => timer?.cancel(),
  }
}

function deletionOf(entries: readonly AuditEntry[]): Write[] {
  const newest = entries.at(-1)!
  const { sequence, tenant, time } = newest
  return [
    {
      kind: 'securityAuditExpiry',
      id: auditPartitionKey(newest),
      value: { sequence, tenant, time },
    },
    ...entries.map(
      (entry): Write => ({ kind: 'securityAudit', id: eventId(entry.sequence), value: undefined }),
    ),
  ]
}
