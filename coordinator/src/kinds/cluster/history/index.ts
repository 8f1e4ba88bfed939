/**
 * Keeps a cluster state that lacks changes from acting on nodes that have seen them, and carries
 * out an administrator's decision to continue from it. See docs/explanation/cluster-history.md.
 */
import type { Hello } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideRepeatRevocation } from '../node/revocation.ts'
import type { Revocation } from '../node/revocation-list.ts'
import { type AcceptanceStep, decideAcceptDifference } from './accept.ts'
import { decideCheckHistory } from './check.ts'
import { type ContinuationStep, decideContinueWithoutNodes } from './continuation.ts'
import { decideNoteRollback, type OldRecord } from './rollback.ts'
import type { Survey } from './survey.ts'

export { isClusterOnHold } from '../../../state/index.ts'
export { planAcceptance } from './accept.ts'
export { showsRollback } from './check.ts'
export { planContinuation } from './continuation.ts'
export { refuseWhileOnHold } from './gate.ts'
export { restoredWithoutLog } from './restored.ts'
export { planRollback } from './rollback.ts'
export { type LedgerReport, type Survey, surveyNodes } from './survey.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CheckHistory: {
      readonly hello: Hello
      /** Whether a coordinator of this cluster has issued each position in the Hello. */
      readonly isSealed: boolean
    }
    readonly RepeatRevocation: { readonly revocation: Revocation }
    readonly NoteRollback: { readonly records: readonly OldRecord[]; readonly isLast: boolean }
    readonly ContinueWithoutNodes: { readonly step: ContinuationStep }
    readonly AcceptDifference: { readonly survey: Survey; readonly step: AcceptanceStep }
  }
}

export const history = defineKind({
  decisions: {
    CheckHistory: decideCheckHistory,
    RepeatRevocation: decideRepeatRevocation,
    NoteRollback: decideNoteRollback,
    ContinueWithoutNodes: decideContinueWithoutNodes,
    AcceptDifference: decideAcceptDifference,
  },
})
