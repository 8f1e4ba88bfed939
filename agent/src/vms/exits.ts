/** Classifies VM exits, and decides whether and when to restart. Pure. */

import type { ShutoffReason } from './libvirt/index.ts'
import type { VmRunRecord } from './records.ts'
import type { VmSpec } from './spec.ts'

/** Describes how a VM exited. */
export interface VmExitRecord {
  readonly type: 'NoteEnd'
  readonly why: string
  /** It did not end as guests do that have done their work. */
  readonly isFailure: boolean
}

const WORDS: Readonly<Record<ShutoffReason, string>> = {
  Unknown: 'stopped while libvirt was unavailable',
  ShutDown: 'shut down by the guest',
  Destroyed: 'powered off outside Keelson',
  Crashed: 'crashed',
  Failed: 'crashed while it started',
  Moved: 'migrated to another node outside Keelson',
}

const FIRST_PAUSE_MS = 1_000
const LONGEST_PAUSE_MS = 300_000
/** A run of this length resets the restart backoff. */
export const LONG_RUN_MS = 600_000

export function createExitRecord(end: ShutoffReason): VmExitRecord {
  return { type: 'NoteEnd', why: WORDS[end], isFailure: end !== 'ShutDown' }
}

/** The delay after this many consecutive exits. */
export function restartBackoffMs(ends: number): number {
  return Math.min(LONGEST_PAUSE_MS, FIRST_PAUSE_MS * 2 ** Math.min(ends - 1, 20))
}

/** The status of a VM that will not restart; undefined if it will. */
export function statusWithoutRestart(
  restarts: VmSpec['restarts'],
  { isFailure, why }: NonNullable<VmRunRecord['ended']>,
) {
  if (restarts === 'Always' || (restarts === 'OnFailure' && isFailure)) return undefined
  return isFailure
    ? ({ phase: 'Failed', state: 'Failed', message: why } as const)
    : ({ phase: 'Ready', state: 'Stopped', message: why } as const)
}
