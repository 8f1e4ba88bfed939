/** Versioned placement policies. */
import type { PlacementPolicy } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideSetPolicy } from './policy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly SetPolicy: {
      /** The decision sets its `version` and `updatedAt`. */
      readonly policy: PlacementPolicy
      /** The version to replace; 0 if the scope has no policy yet. */
      readonly expectedVersion: number
    }
  }
}

export const policy = defineKind({
  decisions: {
    SetPolicy: decideSetPolicy,
  },
})
