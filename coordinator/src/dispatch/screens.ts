/** Pictures of the screens of machines, which their hosts take when somebody looks. */
import { KeelsonError } from '@keelson/shared/errors'
import type { ScreenPicture } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { createQuestions } from './questions.ts'
import { type Session, send } from './session.ts'

/** Pictures that were asked for. */
export interface Screens {
  /**
   * What a machine on the host of that session shows, in PNG. Raises FAILED_PRECONDITION if there
   * is no picture, and UNAVAILABLE if the host does not answer.
   */
  capture(session: Session | undefined, machineUid: string): Promise<Uint8Array>
  /** A host has answered. */
  answered(picture: ScreenPicture): void
}

const PATIENCE_MS = 28_000

/** Nobody has asked yet. */
export function createScreens(clock: Clock): Screens {
  const questions = createQuestions<ScreenPicture>(clock, PATIENCE_MS)
  return {
    async capture(session, machineUid) {
      if (!session?.capturesScreens || session.over)
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          "the VM's node cannot take screenshots at present",
        )
      const answer = await questions.ask((id) => send(session, { type: 'screen', id, machineUid }))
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
