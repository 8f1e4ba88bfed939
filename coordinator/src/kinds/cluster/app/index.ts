/** Records what backups and events need of managed apps, which are stored in Kubernetes. */

import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision, Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideForgetApp, decideReportApp } from './report.ts'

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
    readonly ReportApp: {
      /** "tenant-shop/Postgres/db". */
      readonly app: string
      readonly uid: string
      readonly createdAt: number
      readonly labels: Labels
      readonly definition: string
      readonly volumeUids: readonly string[]
      readonly savesData: boolean
      readonly dataVolumeUid: string
      readonly isStateless: boolean
      /** What its pods and claims take, by quota key. */
      readonly amounts: Readonly<Record<string, number>>
    }
    readonly ForgetApp: { readonly app: string }
  }
}

export const app = defineKind({
  decisions: {
    ForgetApp: decideForgetApp,
    RecordAppDeed: decideRecordAppDeed,
    ReportApp: decideReportApp,
  },
})

/** Emits an event for a user's action on a managed app, such as reading its secret. */
function decideRecordAppDeed(
  state: StateView,
  { message, reason, stamp, subject }: CommandOf<'RecordAppDeed'>,
): Decision {
  const draft = createDraft(state, stamp)
  draft.event('Normal', reason, subject, message)
  return draft.decision({ name: subject })
}
