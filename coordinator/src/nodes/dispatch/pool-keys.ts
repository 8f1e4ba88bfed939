/** Passes recovery keys of encrypted pools to and from their nodes, without storing them. */
import { KeelsonError } from '@keelson/shared/errors'
import type { PoolKeyAnswer, PoolKeyQuestion } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type AgentRequests, createAgentRequests } from './agent-requests.ts'
import { type Session, sendToAgent } from './session.ts'

/** Without a key it asks for the key, and with one it unlocks the pool. */
export type PoolKeyRequest = Omit<PoolKeyQuestion, 'id'>

export interface PoolKeyRequests {
  /** Raises FAILED_PRECONDITION if the node refuses, and UNAVAILABLE if it does not answer. */
  ask(session: Session | undefined, request: PoolKeyRequest): Promise<string>
  answered(session: Session, answer: PoolKeyAnswer): void
}

/** Longer than the agent waits for clevis. */
const TIMEOUT_MS = 90_000

/** Requests are kept per session, so that no node can answer for another. */
export function createPoolKeyRequests(clock: Clock): PoolKeyRequests {
  const open = new WeakMap<Session, AgentRequests<PoolKeyAnswer>>()
  return {
    async ask(session, request) {
      if (!session || session.over) {
        throw new KeelsonError('FAILED_PRECONDITION', "the pool's node is not connected")
      }

      const questions = open.get(session) ?? createAgentRequests<PoolKeyAnswer>(clock, TIMEOUT_MS)
      open.set(session, questions)

      const answer = await questions.ask((id) =>
        sendToAgent(session, { type: 'poolKey', id, ...request }),
      )
      if (!answer) throw new KeelsonError('UNAVAILABLE', "the pool's node did not answer")
      if (answer.refusal !== '') throw new KeelsonError('FAILED_PRECONDITION', answer.refusal)
      return answer.recoveryKey
    },
    answered: (session, answer) => open.get(session)?.answered(answer.id, answer),
  }
}
