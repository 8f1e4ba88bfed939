/** Marks the records of a backup that is restored without the log of the later changes. */
import type { NodeRecord } from '../../../state/index.ts'

/** The text to store for a record, in the schema version that it has; undefined drops it. */
export type RecordEdit = (key: string, text: string) => string | undefined

/** Tokens are dropped unless they are kept, because they may have been revoked since the backup. */
export function restoredWithoutLog({ keepsTokens }: { readonly keepsTokens: boolean }): RecordEdit {
  return (key, text) => {
    const [kind] = key.split('/')
    if (kind === 'userToken' || kind === 'joinToken') return keepsTokens ? text : undefined
    if (kind !== 'node' && kind !== 'schedule') return text

    const stored = JSON.parse(text)
    const r = kind === 'node' ? awaitingReport(stored.r) : withRetentionHeld(stored.r)
    return JSON.stringify({ ...stored, r })
  }
}

/** No node knows of a pin, so retention spares all that was created before the next run. */
export function withRetentionHeld<T extends object>(schedule: T): T {
  return { ...schedule, heldBefore: 'NextRun' }
}

/** The cluster is on hold until the node has shown that it is not ahead. */
export function awaitingReport(node: NodeRecord): NodeRecord {
  // It may have come back since the backup.
  const { confirmedOff: _, ...status } = node.status

  // With that mark, the hold would end by itself; see `isAwaitedAfterReplay`.
  const { missedRestore: __, ...unmarked } = node
  return { ...unmarked, status, awaitsReport: true }
}
