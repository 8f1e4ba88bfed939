/** Classifies VM exits, and decides whether and when to restart. Pure. */

import type { ShutoffReason } from './libvirt/index.ts'
import type { VmRunRecord } from './records.ts'
import type { VmSpec } from './spec.ts'

/** Describes how a VM exited. */
export interface VmExitRecord {
  readonly type: 'NoteEnd'
  readonly why: string
  /** True unless the guest shut itself down cleanly. */
  readonly isFailure: boolean
}

const EXIT_MESSAGES: Readonly<Record<ShutoffReason, string>> = {
  Unknown: 'stopped while libvirt was unavailable',
  ShutDown: 'shut down by the guest',
  Destroyed: 'powered off outside Keelson',
  Crashed: 'crashed',
  Failed: 'crashed while it started',
  Moved: 'migrated to another node outside Keelson',
}

const INITIAL_BACKOFF_MS = 1_000
const MAX_BACKOFF_MS = 300_000
/** A run of this length resets the restart backoff. */
export const LONG_RUN_MS = 600_000

export function createExitRecord(reason: ShutoffReason): VmExitRecord {
  return { type: 'NoteEnd', why: EXIT_MESSAGES[reason], isFailure: reason !== 'ShutDown' }
}

/** The delay before restarting a VM. It doubles with each consecutive exit, up to a maximum. */
export function restartBackoffMs(exitCount: number): number {
  return Math.min(MAX_BACKOFF_MS, INITIAL_BACKOFF_MS * 2 ** Math.min(exitCount - 1, 20))
}

/** The status of a VM that will not restart; undefined if it will. */
export function statusWithoutRestart(
  restartPolicy: VmSpec['restarts'],
  { isFailure, why }: NonNullable<VmRunRecord['ended']>,
) {
  if (restartPolicy === 'Always' || (restartPolicy === 'OnFailure' && isFailure)) return undefined
  return isFailure
    ? ({ phase: 'Failed', state: 'Failed', message: why } as const)
    : ({ phase: 'Ready', state: 'Stopped', message: why } as const)
}
