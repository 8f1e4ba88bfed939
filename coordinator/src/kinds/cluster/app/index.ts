/** Records user actions on managed apps as events. The apps themselves are stored in Kubernetes. */

import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly RecordAppDeed: {
      /** "app/tenant-shop/Postgres/db". */
      readonly subject: string
      readonly reason:
        | 'AppChanged'
        | 'AppDeleted'
        | 'AppOrdered'
        | 'AppSecretRead'
        | 'KubeconfigIssued'
      readonly message: string
    }
  }
}

export const app = defineKind({ decisions: { RecordAppDeed: decideRecordAppDeed } })

/** Emits an event for a user's action on a managed app, such as reading its secret. */
function decideRecordAppDeed(
  state: StateView,
  { message, reason, stamp, subject }: CommandOf<'RecordAppDeed'>,
): Decision {
  const draft = createDraft(state, stamp)
  draft.event('Normal', reason, subject, message)
  return draft.decision({ name: subject })
}
