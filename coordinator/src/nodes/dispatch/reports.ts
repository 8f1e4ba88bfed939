/** Turns the inventory and status reports of agents into commands. */
import { AssertionError } from '@keelson/shared/errors'
import type { AgentMessage, ObservedState } from '@keelson/shared/model'
import { type Admission, MAX_REPORT_ITEMS, operationsDueAfterReport } from '../../kinds/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { syncFault } from './faults.ts'
import type { Session } from './session.ts'

/** A hardware change reported this soon after a node connects happened while it was offline. */
const RETURN_MS = 60_000

/** Records the facts about a node's hardware that are new. */
export async function recordInventory(
  { submit }: Pipeline,
  admission: Admission,
  { awaySince, begunAt, lastSeenAt, link: { node } }: Session,
  { sections }: Extract<AgentMessage, { type: 'inventory' }>,
): Promise<void> {
  const isBack = awaySince !== undefined && lastSeenAt - begunAt < RETURN_MS
  const unseen = isBack && { unseenSince: awaySince }
  await submit(admission.plain('RecordInventory', `node/${node}`, { node, sections, ...unseen }))
}

/**
 * Records a node's status report in ordered, pipelined chunks of one transaction each, followed by
 * the operation steps that they make due.
 */
export async function recordObserved(
  { settled, state, submit }: Pipeline,
  admission: Admission,
  { faults, link: { node } }: Session,
  observed: ObservedState,
): Promise<void> {
  const actor = `node/${node}`

  /** Only a failure of the store or a broken invariant ends the session. */
  async function tolerate(error: unknown): Promise<void> {
    if (error instanceof AssertionError) throw error

    await settled()
  }

  async function record(piece: ObservedState): Promise<void> {
    try {
      await submit(admission.plain('RecordObserved', actor, { node, observed: piece }))

      if (faults.reports.size > 0) {
        for (const uid of uidsOf(piece)) faults.reports.delete(uid)
      }
    } catch (error) {
      await tolerate(error)
      const singles = pieces(piece, 1)
      if (singles.length > 1) return void (await Promise.all(singles.map(record)))

      const [uid = ''] = uidsOf(piece)
      faults.reports.set(uid, syncFault(actor, `its report on ${uid} was not stored`, error))
    }
  }

  // Recording the report can delete a temporary volume, which links a replica to its operation.
  const dueBefore = operationsDueAfterReport(state, observed)
  const recorded = pieces(observed, MAX_REPORT_ITEMS).map(record)
  const due = new Set([...dueBefore, ...operationsDueAfterReport(state, observed)])

  // The operations controller retries a step that fails here, and reports it.
  const steps = [...due].map((name) =>
    submit(admission.plain('AdvanceOperation', actor, { name })).catch(tolerate),
  )

  await Promise.all([...recorded, ...steps])
}

function uidsOf(observed: ObservedState): readonly string[] {
  const { diskTasks = [], holds = [], items = [], pools, replicas, snapshots } = observed
  return [
    ...[holds, items, pools, snapshots].flat().map(({ uid }) => uid),
    ...replicas.map(({ volumeUid }) => volumeUid),
    ...diskTasks.map(({ id }) => id),
  ]
}

function pieces(
  { diskTasks = [], holds = [], items: things = [], ...observed }: ObservedState,
  size: number,
): ObservedState[] {
  const { pools, replicas, snapshots } = observed
  const none = { ...observed, pools: [], replicas: [], snapshots: [] }

  // One that fails takes all snapshots of its moment with it.
  const held: ObservedState[] = [
    ...holds.map((hold) => ({ ...none, holds: [hold] })),
    ...chunks(diskTasks, size).map((items) => ({ ...none, diskTasks: items })),
    ...chunks(things, size).map((items) => ({ ...none, items })),
  ]

  const items = pools.length + replicas.length + snapshots.length
  if (items <= size) return [...held, ...(items > 0 || !held[0] ? [observed] : [])]
  return [
    ...held,
    ...chunks(pools, size).map((items) => ({ ...none, pools: items })),
    ...chunks(replicas, size).map((items) => ({ ...none, replicas: items })),
    ...chunks(snapshots, size).map((items) => ({ ...none, snapshots: items })),
  ]
}

/** A list in parts of at most so many. */
export function chunks<T>(items: readonly T[], size: number): T[][] {
  const result: T[][] = []
  for (let i = 0; i < items.length; i += size) result.push(items.slice(i, i + size))
  return result
}
