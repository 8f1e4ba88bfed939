/** Asks nodes about the volumes in their pools that no record describes. */
import type { ForeignDataAnswer, ForeignDataQuestion } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type AgentRequests, createAgentRequests } from './agent-requests.ts'
import { type Session, sendToAgent } from './session.ts'

/** Without a UID it asks for the copies, and with one it deletes that copy. */
export type ForeignDataRequest = Omit<ForeignDataQuestion, 'id'>
/** A node that cannot be asked has no copies and one problem. */
export type ForeignData = Omit<ForeignDataAnswer, 'id'>

export interface ForeignDataRequests {
  ask(session: Session | undefined, request: ForeignDataRequest): Promise<ForeignData>
  answered(session: Session, answer: ForeignDataAnswer): void
}

/** LVM activates each volume in turn to read its metadata. */
const TIMEOUT_MS = 300_000

/** Requests are kept per session, so that no node can answer for another. */
export function createForeignDataRequests(clock: Clock): ForeignDataRequests {
  const open = new WeakMap<Session, AgentRequests<ForeignData>>()
  const failure = (problem: string): ForeignData => ({ copies: [], problems: [problem] })
  return {
    async ask(session, request) {
      if (!session || session.over) return failure('it is not connected')
      if (!session.tellsForeignData) return failure('its agent needs an upgrade')

      const questions = open.get(session) ?? createAgentRequests<ForeignData>(clock, TIMEOUT_MS)
      open.set(session, questions)

      const answer = await questions.ask(
        (id) => sendToAgent(session, { type: 'foreignData', id, ...request }),
        () => Boolean(session.over),
      )

      return answer ?? failure('it did not answer')
    },
    answered: (session, answer) => open.get(session)?.answered(answer.id, answer),
  }
}
