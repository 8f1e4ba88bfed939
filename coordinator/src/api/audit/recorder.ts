/**
 * Stores the audit log entries that are not part of a change's transaction. It keeps running across
 * leadership changes and state reloads.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import type { Clock } from '@keelson/shared/runtime'
import { type AuditDraft, createFloodControl, isUntrusted } from '../../telemetry/audit/index.ts'
import type { Message } from '../tenancy/index.ts'
import type { Term } from '../term.ts'
import { type AuditedCall, auditCall } from './call.ts'
import { clientAddress } from './client-address.ts'

export interface RecorderOptions {
  readonly clock: Clock
  readonly log: Pick<Logger, 'info'>
  /** The term that this coordinator leads, if any. */
  term(): Term | undefined
}

/** Records calls. */
export interface Recorder {
  begin(
    context: Pick<CallContext, 'header' | 'identity' | 'method' | 'peer'>,
    request: Message,
  ): AuditedCall
  /** Resolves when the response may be sent. Raises UNAVAILABLE if its entry cannot be stored. */
  succeeded(call: AuditedCall, response: Message): Promise<unknown> | undefined
  failed(call: AuditedCall, error: unknown): void
  stop(): void
}

/** The web console polls a VM's screen, which is recorded once in this period. */
const SCREEN_MS = 600_000

/** An entry that the store cannot take goes to the process log instead. */
export function createRecorder({ clock, log, term }: RecorderOptions): Recorder {
  const flood = createFloodControl(clock, (draft) => void store(draft))
  const screens = new Set<string>()
  let screenPeriod = 0
  let isStopped = false

  /** False if the entry should have been stored and was not. */
  async function store(draft: AuditDraft): Promise<boolean> {
    const audit = term()?.audit
    if (audit?.isActive()) {
      try {
        await audit.append(draft)
        return true
      } catch {
        // The term has logged why it ended.
      }
    }

    log.info({ audit: draft }, 'audit entry not stored')
    return audit?.isActive() === false
  }

  async function record(draft: AuditDraft): Promise<void> {
    if (isUntrusted(draft)) return offer(draft)

    const screen = draft.method === 'CaptureScreen' ? screenKey(draft) : undefined
    if (screen && screens.has(screen)) return

    // A backup must stay possible when the store's disk is full.
    if (!(await store(draft)) && draft.method !== 'BackupCluster') {
      throw new KeelsonError('UNAVAILABLE', 'the coordinator cannot write its audit log', {
        reason: 'outcome-unknown',
        details: ['the change may still have been applied; check before retrying'],
      })
    }

    if (screen) screens.add(screen)
  }

  function screenKey({ address, target, tokenId }: AuditDraft): string {
    const period = Math.floor(clock.now() / SCREEN_MS)
    if (period !== screenPeriod) screens.clear()

    screenPeriod = period
    return `${tokenId} ${address} ${target}`
  }

  function offer(draft: AuditDraft): void {
    if (!isStopped) flood.offer(draft)
  }

  return {
    begin(context, request) {
      const { header, identity, method: path } = context
      const address = (): string => clientAddress(context, term()?.pipeline.state)
      return auditCall({ address, authorization: header('authorization'), identity, path }, request)
    },
    succeeded(call, response) {
      const drafts = call.succeeded(response)
      return drafts.length === 0 ? undefined : Promise.all(drafts.map(record))
    },
    failed(call, error) {
      const { code, reason } = KeelsonError.from(error)
      for (const draft of call.failed(code, reason)) offer(draft)
    },
    stop() {
      isStopped = true
      flood.flush()
    },
  }
}
