/** Retries of read-modify-write calls. */
import { CODE, Refusal } from '@keelson/shared/web'

const ATTEMPTS = 8

/** Repeats `update` if another change, such as a status report, came between its read and write. */
export async function retryOnConflict<Result>(update: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await update()
    } catch (error) {
      const isConflict = error instanceof Refusal && error.code === CODE.aborted
      if (!isConflict || attempt === ATTEMPTS) throw error
    }
  }
}
