/** Long-running operations: advancing and cancelling them. */

import { defineKind } from '../../kind.ts'
import { decideAdvanceOperation, decideCancelOperation } from './advance.ts'
import { operations } from './resource.ts'
import './types.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CancelOperation: { readonly name: string }
    /** Takes an operation's next step; a no-op while the operation has to wait. */
    readonly AdvanceOperation: { readonly name: string }
  }
}

export const operation = defineKind({
  resource: operations,
  decisions: {
    CancelOperation: decideCancelOperation,
    AdvanceOperation: decideAdvanceOperation,
  },
})
