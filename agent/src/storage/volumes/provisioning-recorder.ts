/**
 * Marks new replicas and snapshots as provisioned in the node's stored desired state, so that lost
 * data is never recreated empty. Each reconcile pass offers all pending ones; they are saved in one
 * write at a time, with retries.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import { backoffMs, type Clock, type Rng } from '@keelson/shared/runtime'
import type { ProvisionedItem } from '../../ledger/index.ts'
import { RETRY } from '../../reconcile/index.ts'
import { STOP_GRACE_MS } from './executor.ts'
import { waitAtMost } from './timeout.ts'

export interface ProvisioningRecorderOptions {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'warn'>
  /** Marks items as provisioned, and resolves once that is durable. */
  readonly recordMade: (items: readonly ProvisionedItem[]) => Promise<void>
  /** Called when a write has succeeded or failed. */
  readonly onSettled: () => void
}

/** Records provisioned items. */
export interface ProvisioningRecorder {
  /** Records `pending`, unless a write is running or a failed write is in backoff. */
  offer(pending: readonly ProvisionedItem[]): void
  /** The error of the last write, if it failed and items are still pending. */
  failure(): KeelsonError | undefined
  /** When a failed write may be tried again. */
  nextRetryAt(): number | undefined
  /** Waits up to 5 s for the running write. */
  stop(): Promise<void>
}

/**
 * Creates the recorder that durably marks new replicas and snapshots as provisioned, so that they
 * are never recreated empty after a loss. It runs one write at a time, with backoff after failures.
 */
export function createProvisioningRecorder(
  options: ProvisioningRecorderOptions,
): ProvisioningRecorder {
  const { clock, rng, log } = options
  let writing: Promise<void> | undefined
  let lastFailure: { readonly error: KeelsonError; readonly retryAt: number } | undefined
  let failures = 0
  let stopped = false

  /** Durably marks the items as provisioned. On failure, stores the error and a retry time. */
  async function write(items: readonly ProvisionedItem[]): Promise<void> {
    try {
      await options.recordMade(items)
      clearFailure()
    } catch (cause) {
      const error = KeelsonError.from(cause, 'INTERNAL', 'recording failed')
      failures++
      lastFailure = { error, retryAt: clock.now() + backoffMs(failures, RETRY, rng) }
      log.warn({ err: error, items: items.length }, 'cannot record newly provisioned items')
    }
  }

  function clearFailure(): void {
    lastFailure = undefined
    failures = 0
  }

  function onWriteSettled(): void {
    writing = undefined
    if (!stopped) options.onSettled()
  }

  return {
    offer(pending) {
      if (pending.length === 0) clearFailure()
      if (pending.length === 0 || stopped || writing) return
      if (lastFailure && lastFailure.retryAt > clock.now()) return

      writing = write(pending).then(onWriteSettled)
    },
    failure: () => lastFailure?.error,
    nextRetryAt: () => (writing ? undefined : lastFailure?.retryAt),
    async stop() {
      stopped = true
      if (writing) await waitAtMost(clock, STOP_GRACE_MS, writing)
    },
  }
}
