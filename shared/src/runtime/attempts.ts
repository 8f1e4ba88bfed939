/** Repeats a check or a call until a deadline. */
import { isCode } from '../errors/index.ts'
import { type Clock, sleep } from './clock.ts'

interface Timing {
  readonly clock: Clock
  readonly signal: AbortSignal
}

/**
 * Yields at once, and again after each pause. It ends when an attempt has finished at or after the
 * deadline, so the code after the loop handles the timeout. Throws if the signal aborts a pause.
 */
export async function* attempts(
  { clock, signal }: Timing,
  timeoutMs: number,
  pauseMs: number,
): AsyncGenerator<void> {
  const deadline = clock.now() + timeoutMs
  yield

  while (clock.now() < deadline) {
    await sleep(clock, pauseMs, signal)
    yield
  }
}

/** Repeats a call that gets no answer, and finally throws its last error. It may run twice. */
export async function untilAnswered<T>(
  tries: AsyncIterable<void>,
  call: () => Promise<T>,
  onUnanswered: () => void,
): Promise<T> {
  let failure: unknown
  for await (const _ of tries) {
    try {
      return await call()
    } catch (error) {
      if (!isCode(error, 'UNAVAILABLE') && !isCode(error, 'DEADLINE_EXCEEDED')) throw error

      failure = error
      onUnanswered()
    }
  }

  throw failure
}
