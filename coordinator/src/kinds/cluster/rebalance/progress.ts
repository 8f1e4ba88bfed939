/** Computes and records the progress of a rebalance. */
import { formatSize, type Move, type MoveStatus, plural } from '@keelson/shared/model'
import type { Draft, RebalanceRecord } from '../../../state/index.ts'
import { drainTargetOf } from './drain-target.ts'
import { moveSubjectName } from './next-moves.ts'

/** Whether the plan has not ended, or still has running moves to track. */
export function isActive(record: RebalanceRecord): boolean {
  return record.phase !== 'Done' || countRunningMoves(record) > 0
}

/** The number of moves that have started and not ended. */
export function countRunningMoves({ moves }: RebalanceRecord): number {
  return moves.filter(({ phase }) => phase === 'Running').length
}

/** Stores the rebalance record, and updates the progress of its operation. */
export function putRebalance(draft: Draft, record: RebalanceRecord): void {
  draft.put('rebalance', record.operation, record)
  recordRebalanceProgress(draft, record)
}

/** Updates the progress of the running operation. */
export function recordRebalanceProgress(draft: Draft, record: RebalanceRecord): void {
  const operation = draft.get('operation', record.operation)
  if (operation?.phase !== 'Running') return

  const { doneShare, leftBytes } = progressOf(draft, record)
  const progressPercent = Math.floor(doneShare * 100)
  const summary = record.eviction
    ? evictionText(record.eviction)
    : `${record.phase}: ${summarizeRebalance(record)}`

  // To limit writes, skip the update if only the remaining bytes at the end of the message differ.
  if (operation.progressPercent === progressPercent && operation.message.startsWith(summary)) return

  // A user waiting for a drain wants to know how long it will take.
  const showsBytesLeft = drainTargetOf(record) && !record.eviction
  const message = showsBytesLeft ? `${summary}; ${formatSize(leftBytes)} left to copy` : summary
  draft.put('operation', operation.meta.name, { ...operation, progressPercent, message })
}

function evictionText({ message, podsLeft }: NonNullable<RebalanceRecord['eviction']>): string {
  const count = podsLeft === undefined ? 'the pods' : plural(podsLeft, 'pod')
  return `Evicting: waiting for ${count} to leave${message && `; ${message}`}`
}

/**
 * The completed fraction of a plan, from 0 to 1, and the bytes left to copy. Moves are weighted by
 * their bytes, or equally if the plan copies nothing. A running move counts in part, and a skipped
 * or failed move counts as completed.
 */
function progressOf(
  draft: Draft,
  { moves, plan }: RebalanceRecord,
): { readonly doneShare: number; readonly leftBytes: number } {
  // In a plan and its moves, `copiedBytes` is the planned size, not the progress.
  const weightOf = (move: Move) => (plan.copiedBytes > 0 ? move.copiedBytes : 1)
  let done = 0
  let total = 0
  for (const [index, { phase }] of moves.entries()) {
    const move = plan.moves[index]!
    const weight = weightOf(move)
    total += weight
    if (phase === 'Running') done += weight * copiedShare(draft, move)
    else if (phase !== 'Waiting') done += weight
  }

  const leftBytes = plan.copiedBytes > 0 ? Math.round(total - done) : 0
  return { doneShare: total === 0 ? 0 : done / total, leftBytes }
}

/** The fraction of a replica move that has been copied, from 0 to 1. */
function copiedShare(draft: Draft, move: Move): number {
  if (!move.subject.startsWith('volume/')) return 0

  const operation = draft.get('volume', moveSubjectName(move))?.status.move?.operation ?? ''
  return (draft.get('operation', operation)?.progressPercent ?? 0) / 100
}

/** Summarizes the moves, as in "3 of 8 moves done (20 GiB copied), 1 in progress, 1 skipped". */
export function summarizeRebalance({ moves }: RebalanceRecord): string {
  const count = (phase: MoveStatus['phase']) =>
    moves.filter((status) => status.phase === phase).length

  const copied = moves.reduce((bytes, status) => bytes + status.copiedBytes, 0)
  const parts = [`${count('Done')} of ${moves.length} moves done (${formatSize(copied)} copied)`]
  const otherCounts = [
    [count('Running'), 'in progress'],
    [count('Skipped'), 'skipped'],
    [count('Failed'), 'failed'],
  ] as const

  for (const [number, label] of otherCounts) {
    if (number > 0) parts.push(`${number} ${label}`)
  }

  return parts.join(', ')
}
