/** Passes a guest's new password to its node, without storing it. */
import { KeelsonError, refusePrecondition } from '@keelson/shared/errors'
import type { GuestPasswordAnswer, GuestPasswordQuestion } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type AgentRequests, createAgentRequests } from './agent-requests.ts'
import { type Session, sendToAgent } from './session.ts'

/** A VM, an account in it and the new password. */
export type GuestPasswordRequest = Omit<GuestPasswordQuestion, 'id'>

export interface GuestPasswordRequests {
  /** Raises FAILED_PRECONDITION for a refusal, and DEADLINE_EXCEEDED without an answer. */
  ask(session: Session | undefined, request: GuestPasswordRequest): Promise<void>
  answered(session: Session, answer: GuestPasswordAnswer): void
}

/** Longer than the agent waits for the guest, and shorter than the CLI's default timeout. */
const TIMEOUT_MS = 25_000

/** Requests are kept per session, so that no node can answer for another. */
export function createGuestPasswordRequests(clock: Clock): GuestPasswordRequests {
  const open = new WeakMap<Session, AgentRequests<GuestPasswordAnswer>>()
  return {
    async ask(session, request) {
      if (!session || session.over) refusePrecondition("the VM's node is not connected")

      if (!session.setsGuestPasswords) {
        refusePrecondition("the VM's node cannot reset passwords: it is simulated")
      }

      const requests =
        open.get(session) ?? createAgentRequests<GuestPasswordAnswer>(clock, TIMEOUT_MS)

      open.set(session, requests)

      const answer = await requests.ask((id) =>
        sendToAgent(session, { type: 'guestPassword', id, ...request }),
      )
      if (!answer) {
        throw new KeelsonError('DEADLINE_EXCEEDED', "the VM's node did not answer", {
          details: ['the password may have changed; repeating the reset is safe'],
        })
      }

      if (answer.refusal !== '') {
        refusePrecondition(
          answer.refusal,
          'without a working guest agent, change the password from a rescue system: keelson vm rescue enable',
        )
      }
    },
    answered: (session, answer) => open.get(session)?.answered(answer.id, answer),
  }
}
