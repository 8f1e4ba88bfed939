/** Point-in-time volume snapshots, and rollback to them. */
import type { Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { snapshots } from './resource.ts'
import { decideRollbackSnapshot } from './rollback.ts'
import {
  decideCreateSnapshot,
  decideCreateSnapshotGroup,
  decideDeleteSnapshot,
} from './snapshot.ts'
import { tenancy } from './tenancy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateSnapshot: {
      readonly name: string
      readonly labels: Labels
      readonly volume: string
    }
    readonly CreateSnapshotGroup: {
      /** Each snapshot is named "<name>-<volume>". */
      readonly name: string
      readonly labels: Labels
      /** At least two volumes, without duplicates. */
      readonly volumes: readonly string[]
      /** A fresh UUID for each snapshot. */
      readonly uids: readonly string[]
    }
    readonly RollbackSnapshot: { readonly snapshot: string; readonly requestId?: string }
    readonly DeleteSnapshot: { readonly name: string }
  }
}

export const snapshot = defineKind({
  resource: snapshots,
  tenancy,
  decisions: {
    CreateSnapshot: decideCreateSnapshot,
    CreateSnapshotGroup: decideCreateSnapshotGroup,
    RollbackSnapshot: decideRollbackSnapshot,
    DeleteSnapshot: decideDeleteSnapshot,
  },
})
