/** Ends a stream when the token that opened it is deleted or expires. */
import { isCode, type KeelsonError } from '../errors/index.ts'

/** How often the token of an idle stream is checked. */
const INTERVAL_MS = 1_000

/** Checks a token periodically until it is disposed. */
export interface RevocationWatch extends Disposable {
  /** Checks it now. */
  check(): void
}

/** Calls `end` once `authenticate` raises UNAUTHENTICATED. */
export function watchRevocation(
  authenticate: () => unknown,
  end: (error: KeelsonError) => void,
): RevocationWatch {
  function check(): void {
    try {
      authenticate()
    } catch (error) {
      // Other errors, such as a change of leader, say nothing about the token.
      if (isCode(error, 'UNAUTHENTICATED')) end(error as KeelsonError)
    }
  }

  const timer = setInterval(check, INTERVAL_MS).unref()
  return { check, [Symbol.dispose]: () => clearInterval(timer) }
}
