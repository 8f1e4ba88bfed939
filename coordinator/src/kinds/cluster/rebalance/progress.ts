/** Computes and records the progress of a rebalance. */
import { formatSize, type Move, type MoveStatus, plural } from '@keelson/shared/model'
import type { Draft, RebalanceRecord } from '../../../state/index.ts'
import { drainTargetOf } from './drain-target.ts'
import { moveSubjectName } from './next-moves.ts'

/** Whether there is anything to follow or to begin. */
export function isActive(record: RebalanceRecord): boolean {
  return record.phase !== 'Done' || countRunningMoves(record) > 0
}

/** How many moves are under way. */
export function countRunningMoves({ moves }: RebalanceRecord): number {
  return moves.filter(({ phase }) => phase === 'Running').length
}

/** Puts the record, with its progress in its operation. */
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
  const told = record.eviction
    ? evictionText(record.eviction)
    : `${record.phase}: ${summarizeRebalance(record)}`
  // The remaining bytes are updated once per percent, not on every report.
  if (operation.progressPercent === progressPercent && operation.message.startsWith(told)) return

  // A user waiting for a drain wants to know how long it will take.
  const copies = drainTargetOf(record) && !record.eviction
  const message = copies ? `${told}; ${formatSize(leftBytes)} left to copy` : told
  draft.put('operation', operation.meta.name, { ...operation, progressPercent, message })
}

function evictionText({ message, podsLeft }: NonNullable<RebalanceRecord['eviction']>): string {
  const count = podsLeft === undefined ? 'the pods' : plural(podsLeft, 'pod')
  return `Evicting: waiting for ${count} to leave${message && `; ${message}`}`
}

/** By bytes, with what is copied of moves under way; by moves if nothing is copied. */
function progressOf(
  draft: Draft,
  { moves, plan }: RebalanceRecord,
): { readonly doneShare: number; readonly leftBytes: number } {
  const weigh = (move: Move) => (plan.copiedBytes > 0 ? move.copiedBytes : 1)
  let done = 0
  let all = 0
  for (const [index, { phase }] of moves.entries()) {
    const move = plan.moves[index]!
    const weight = weigh(move)
    all += weight
    if (phase === 'Running') done += weight * copiedShare(draft, move)
    else if (phase !== 'Waiting') done += weight
  }

  const leftBytes = plan.copiedBytes > 0 ? Math.round(all - done) : 0
  return { doneShare: all === 0 ? 0 : done / all, leftBytes }
}

/** How much of the replica that a move makes is there, from 0 to 1. */
function copiedShare(draft: Draft, move: Move): number {
  const operation = draft.get('volume', moveSubjectName(move))?.status.move?.operation ?? ''
  return (draft.get('operation', operation)?.progressPercent ?? 0) / 100
}

/** "3 of 8 moves done (20 GiB copied), 1 under way, 1 skipped". */
export function summarizeRebalance({ moves }: RebalanceRecord): string {
  const count = (phase: MoveStatus['phase']) =>
    moves.filter((status) => status.phase === phase).length

  const copied = moves.reduce((bytes, status) => bytes + status.copiedBytes, 0)
  const parts = [
    `${count('Done')} of ${moves.length} moves done (${formatSize(copied)} copied)`,
    ...[
      [count('Running'), 'in progress'] as const,
      [count('Skipped'), 'skipped'] as const,
      [count('Failed'), 'failed'] as const,
    ].flatMap(([number, word]) => (number > 0 ? `${number} ${word}` : [])),
  ]

  return parts.join(', ')
}
