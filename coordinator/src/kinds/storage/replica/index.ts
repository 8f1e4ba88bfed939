/** Volume replicas: adding, moving, resynchronizing and verifying them. */

import { defineKind } from '../../kind.ts'
import { decideAddReplica, decideRemoveReplica } from './add.ts'
import { decideMoveReplica } from './move-start.ts'
import { decideQueueResyncs, decideUpdateResync } from './resync-queue.ts'
import { decideResolveSplitBrain } from './split-brain.ts'
import { decideVerifyVolume } from './verify.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly MoveReplica: {
      readonly volume: string
      readonly fromNode: string
      /** Empty lets placement choose. */
      readonly toNode: string
      /** Empty lets placement choose. */
      readonly toPool: string
      /** Refuse if the volume is attached on `fromNode`, instead of waiting for the detach. */
      readonly requireDetached?: boolean | undefined
      /** Transfer only the snapshots that would otherwise have no copy with a replica. */
      readonly leaveSnapshots?: boolean | undefined
    }
    readonly AddReplica: {
      readonly volume: string
      /** Empty lets placement choose. */
      readonly node: string
      /** Empty lets placement choose. */
      readonly pool: string
    }
    readonly RemoveReplica: { readonly volume: string; readonly node: string }
    readonly VerifyVolume: { readonly volume: string }
    readonly ResolveSplitBrain: { readonly volume: string; readonly discardNode: string }
    readonly UpdateResync: {
      readonly volume: string
      /** Whether the volume's resyncs are paused. Undefined means no change. */
      readonly paused: boolean | undefined
      /** Resyncs with a higher priority run first. Undefined means no change. */
      readonly priority: number | undefined
    }
    /** Lets the resyncs at the head of the queue run, and makes the others wait. */
    readonly QueueResyncs: Record<never, never>
  }
}

export const replica = defineKind({
  decisions: {
    MoveReplica: decideMoveReplica,
    AddReplica: decideAddReplica,
    RemoveReplica: decideRemoveReplica,
    VerifyVolume: decideVerifyVolume,
    ResolveSplitBrain: decideResolveSplitBrain,
    UpdateResync: decideUpdateResync,
    QueueResyncs: decideQueueResyncs,
  },
})
