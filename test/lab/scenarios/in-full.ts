/** What only `make lab` plays: it takes long, or other tests show it in part. */
import { describe, it } from 'vitest'
import { FULL_MATRIX } from '../index.ts'

/** `it`, for `make lab` alone. */
export const itInFull = FULL_MATRIX ? it : () => undefined

/** `describe`, for `make lab` alone. */
export const describeInFull = FULL_MATRIX ? describe : () => undefined
