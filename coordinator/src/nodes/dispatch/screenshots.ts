/** Requests VM screenshots from nodes on demand. */
import { KeelsonError } from '@keelson/shared/errors'
import type { ScreenPicture } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { createAgentRequests } from './agent-requests.ts'
import { type Session, sendToAgent } from './session.ts'

/** The requested screenshots. */
export interface ScreenshotRequests {
  /**
   * A PNG screenshot of a VM on that session's node. Throws FAILED_PRECONDITION if none is
   * available, and UNAVAILABLE if the node does not respond.
   */
  capture(session: Session | undefined, vmUid: string): Promise<Uint8Array>
  /** Handles a node's response. */
  answered(picture: ScreenPicture): void
}

const PATIENCE_MS = 28_000

/** Starts with no requests. */
export function createScreenshotRequests(clock: Clock): ScreenshotRequests {
  const questions = createAgentRequests<ScreenPicture>(clock, PATIENCE_MS)
  return {
    async capture(session, machineUid) {
      if (!session?.capturesScreens || session.over) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          "the VM's node cannot take screenshots at present",
        )
      }

      const answer = await questions.ask((id) =>
        sendToAgent(session, { type: 'screen', id, machineUid }),
      )
      if (!answer) {
        const waited = `${PATIENCE_MS / 1_000} s`
        throw new KeelsonError('UNAVAILABLE', `the VM's node sent no screenshot within ${waited}`)
      }

      if (answer.refusal !== '') throw new KeelsonError('FAILED_PRECONDITION', answer.refusal)
      return answer.png
    },
    answered: (picture) => questions.answered(picture.id, picture),
  }
}
