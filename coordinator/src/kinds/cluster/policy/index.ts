/** Versioned placement policies. */
import type { PlacementPolicy } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideSetPolicy } from './policy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly SetPolicy: {
      /** Its version and time are given by the decision. */
      readonly policy: PlacementPolicy
      /** Version it replaces; 0 for none. */
      readonly expectedVersion: number
    }
  }
}

export const policy = defineKind({
  decisions: {
    SetPolicy: decideSetPolicy,
  },
})
