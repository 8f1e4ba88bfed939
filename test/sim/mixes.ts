/** The kinds of random run, as described in README.md. */
import { NO_LOG_MIX } from './overlapping/no-log-mix.ts'
import {
  MIX_WITHOUT_RESTORES,
  MOVES_MIX,
  RECOVERY_MIX,
  simulateOverlapping,
} from './overlapping/simulate.ts'
import { STORAGE_MIX } from './overlapping/storage-mix.ts'
import { simulate, type Verdict } from './simulate.ts'
import { FORECAST_MIX } from './status/forecast-mix.ts'
import { STATUS_MIX } from './status/mix.ts'

/** Each runs one seed, with faults for `faultMs`. */
export const MIXES: Readonly<Record<string, (seed: number, faultMs: number) => Promise<Verdict>>> =
  {
    overlapping: simulateOverlapping,
    'no-restores': (seed, faultMs) =>
      simulateOverlapping(seed, faultMs, { mix: MIX_WITHOUT_RESTORES }),
    moves: (seed, faultMs) => simulateOverlapping(seed, faultMs, { mix: MOVES_MIX }),
    recovery: (seed, faultMs) => simulateOverlapping(seed, faultMs, { mix: RECOVERY_MIX }),
    safety: (seed, faultMs) => simulateOverlapping(seed, faultMs, { isSafetyOnly: true }),
    'no-log': (seed, faultMs) =>
      simulateOverlapping(seed, faultMs, { mix: NO_LOG_MIX, isSafetyOnly: true }),
    storage: (seed, faultMs) => simulateOverlapping(seed, faultMs, { mix: STORAGE_MIX }),
    status: (seed, faultMs) =>
      simulateOverlapping(seed, faultMs, { mix: STATUS_MIX, isSafetyOnly: true }),
    forecast: (seed, faultMs) =>
      simulateOverlapping(seed, faultMs, { mix: FORECAST_MIX, isSafetyOnly: true }),
    sequential: simulate,
  }
