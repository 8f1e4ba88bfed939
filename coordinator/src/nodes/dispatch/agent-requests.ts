/** Request-response calls to agents, for answers that are only useful immediately. */
import type { Clock } from '@keelson/shared/runtime'

/** The pending requests of one type. */
export interface AgentRequests<Answer> {
  /** Sends a request by `send`; resolves to undefined after the timeout, or once `isAbandoned`. */
  ask(send: (id: number) => void, isAbandoned?: () => boolean): Promise<Answer | undefined>
  /** Handles a response, ignoring it if no caller is still waiting. */
  answered(id: number, answer: Answer): void
}

const CHECK_INTERVAL_MS = 1_000

/** Each request times out after `patienceMs`. */
export function createAgentRequests<Answer>(
  clock: Clock,
  patienceMs: number,
): AgentRequests<Answer> {
  const waiting = new Map<number, (answer: Answer | undefined) => void>()
  let asked = 0
  return {
    ask(send, isAbandoned) {
      const id = ++asked
      return new Promise((resolve) => {
        const timer = clock.after(patienceMs, () => end(undefined))

        const check = (): void => {
          if (isAbandoned?.()) end(undefined)
          else nextCheck = clock.after(CHECK_INTERVAL_MS, check)
        }

        let nextCheck = isAbandoned && clock.after(CHECK_INTERVAL_MS, check)

        const end = (answer: Answer | undefined) => {
          timer.cancel()
          nextCheck?.cancel()
          waiting.delete(id)
          resolve(answer)
        }

        waiting.set(id, end)
        send(id)
      })
    },
    answered: (id, answer) => waiting.get(id)?.(answer),
  }
}
