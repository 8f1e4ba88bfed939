/** Maps status words, such as phases, to terminal colours. */
import type { Tone } from './style.ts'

export { enumLabel, upperCaseEnumLabel } from '@keelson/shared/api'

const TONES: Readonly<Record<string, Tone>> = {
  Ready: 'good',
  Online: 'good',
  Succeeded: 'good',
  True: 'good',
  Pending: 'warning',
  Running: 'warning',
  Degraded: 'warning',
  MayLackWrites: 'warning',
  Starting: 'warning',
  Stopping: 'warning',
  Migrating: 'warning',
  Deleting: 'warning',
  Unknown: 'warning',
  Cancelled: 'warning',
  Warning: 'warning',
  Failed: 'bad',
  Offline: 'bad',
}

/** The tone of a phase or another such word. */
export function toneOf(phase: string): Tone {
  return TONES[phase] ?? 'plain'
}
