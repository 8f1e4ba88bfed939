/** Request-response calls to agents, for answers that are only useful immediately. */
import type { Clock } from '@keelson/shared/runtime'

/** The pending requests of one type. */
export interface AgentRequests<Answer> {
  /** Sends a question by `send`; resolves to undefined if no answer comes in time. */
  ask(send: (id: number) => void): Promise<Answer | undefined>
  /** Handles a response, ignoring it if no caller is still waiting. */
  answered(id: number, answer: Answer): void
}

/** Each request times out after `patienceMs`. */
export function createAgentRequests<Answer>(
  clock: Clock,
  patienceMs: number,
): AgentRequests<Answer> {
  const waiting = new Map<number, (answer: Answer | undefined) => void>()
  let asked = 0
  return {
    ask(send) {
      const id = ++asked
      return new Promise((resolve) => {
        const timer = clock.after(patienceMs, () => end(undefined))
        const end = (answer: Answer | undefined) => {
          timer.cancel()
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
