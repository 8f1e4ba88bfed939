/** The refusal of every request that would capture or copy data under a name that is in use. */
import { KeelsonError } from '../errors/index.ts'

const DAY_MS = 86_400_000
const HOUR_MS = 3_600_000
const MINUTE_MS = 60_000

/**
 * ALREADY_EXISTS with the reason `name-in-use`. The age tells the user whether the object is the
 * result of the attempt that just timed out, or holds older data.
 */
export function nameInUse(
  noun: string,
  name: string,
  ageMs: number,
  remedy: string = 'choose another name, or delete it first',
): KeelsonError {
  const message = `${noun} "${name}" already exists, created ${formatAge(ageMs)} ago`
  return new KeelsonError('ALREADY_EXISTS', message, {
    reason: 'name-in-use',
    details: [`nothing was copied; ${remedy}`],
  })
}

/** In the largest unit that fits twice: "90s", "47h", "3d". */
function formatAge(ageMs: number): string {
  const units = { d: DAY_MS, h: HOUR_MS, m: MINUTE_MS }
  const [unit, unitMs] = Object.entries(units).find(([, ms]) => ageMs >= 2 * ms) ?? ['s', 1_000]

  // A clock that was set back gives a negative age.
  return `${Math.floor(Math.max(0, ageMs) / unitMs)}${unit}`
}
