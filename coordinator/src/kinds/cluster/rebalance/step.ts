/** One step of a rebalance: records finished moves and starts the next one. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  isDiskful,
  type Move,
  type MoveStatus,
  type OperationKind,
  type RebalancePlan,
  type Replica,
  sourceInUseMessage,
} from '@keelson/shared/model'
import { takeStep } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  type RebalanceRecord,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVm } from '../../common/index.ts'
import { moveReplica } from '../../storage/replica/move-start.ts'
import { snapshotsOn } from '../../storage/replica/snapshot-copies.ts'
import { needsDiskMoves } from '../../vms/vm/local-disks.ts'
import { migrateVm } from '../../vms/vm/migration.ts'
import { remainingDebt } from './bandwidth.ts'
import { drainTargetOf } from './drain-target.ts'
import { moveFailoverNodes } from './failover-nodes.ts'
import { moveSubjectName, nextMoves } from './next-moves.ts'
import { rebalanceOperation } from './operation-type.ts'
import { isActive, putRebalance, recordRebalanceProgress } from './progress.ts'

/** Most ends of moves that one step notes, so that it fits one transaction. */
const ENDS_PER_STEP = 20

/**
 * Notes which moves have ended, and begins at most one. Writes nothing but its progress if all is
 * as it was.
 */
export function decideAdvanceRebalance(
  state: StateView,
  { operation, stamp }: CommandOf<'AdvanceRebalance'>,
): Decision {
  const before = state.rebalances.get(operation)
  const draft = createDraft(state, stamp)
  if (!before || !isActive(before)) return draft.decision({ name: operation })

  const followed = noteEnds(draft, before)
  const mayBegin = followed.phase === 'Running' && !followed.eviction
  const begun = mayBegin ? beginNext(draft, followed) : followed
  const own = state.operations.get(operation)

  // A VM without a guest has moved in this draft, which the end of a drain would not see yet.
  const hasMovedVm = draft.decision({}).writes.some(({ kind }) => kind === 'virtualMachine')
  const isOpen = hasMovedVm && begun !== followed && drainTargetOf(begun) !== undefined
  const after = own && !isOpen ? takeStep(draft, rebalanceOperation, own, begun) : begun
  if (after === before) recordRebalanceProgress(draft, after)
  else putRebalance(draft, after)
  return draft.decision({ name: operation })
}

/** The record with the ends of moves in it; the same one if none has ended. */
function noteEnds(draft: Draft, record: RebalanceRecord): RebalanceRecord {
  const { state } = draft
  const ends = new Map<number, MoveStatus>()
  for (const [index, status] of record.moves.entries()) {
    if (status.phase !== 'Running' || ends.size === ENDS_PER_STEP) continue

    const move = record.plan.moves[index]!
    const end = move.kind === 'Replica' ? endOf(state, move) : endOfMigration(state, move)
    if (!end) continue

    ends.set(status.number, { ...status, ...end })
    if (end.phase === 'Done' && move.kind === 'Replica') moveFailoverNodes(draft, move)
  }

  if (ends.size === 0) return record
  return { ...record, moves: record.moves.map((status) => ends.get(status.number) ?? status) }
}

type End = Pick<MoveStatus, 'phase' | 'copiedBytes' | 'message'>

/** How a replica's move that had begun has ended; undefined while it goes on. */
function endOf(state: StateView, move: Move): End | undefined {
  const { copiedBytes, fromNode, subject, toNode } = move
  const volume = state.volumes.get(moveSubjectName(move))
  if (!volume || volume.meta.deletionRequestedAt !== undefined) {
    return { phase: 'Failed', copiedBytes: 0, message: `${subject} was deleted` }
  }

  const { move: underWay, replicas } = volume.status
  if (underWay?.fromNode === fromNode && underWay.toNode === toNode) return undefined

  const hasMoved =
    toNode === '' ? snapshotsOn(state, volume, fromNode).length === 0 : hasArrived(replicas, move)
  if (hasMoved) return { phase: 'Done', copiedBytes, message: '' }

  const message = lastWord(state, 'VolumeMove', subject)

  // Only its node knows that an unreplicated volume is mounted, so a plan cannot avoid it.
  const phase = message.includes(sourceInUseMessage(fromNode)) ? 'Skipped' : 'Failed'
  return { phase, copiedBytes: 0, message }
}

/** The source node may already have the volume's new tiebreaker. */
function hasArrived(replicas: readonly Replica[], { fromNode, toNode }: Move): boolean {
  const [source, target] = [fromNode, toNode].map((node) =>
    replicas.find((replica) => replica.node === node && replica.phase !== 'Deleting'),
  )

  return target !== undefined && (!source || (isDiskful(target) && !isDiskful(source)))
}

/** How a VM's migration has ended; undefined while it runs. */
function endOfMigration(state: StateView, move: Move): End | undefined {
  const { copiedBytes, fromNode, subject } = move
  const status = state.virtualMachines.get(moveSubjectName(move))?.status
  if (!status) return { phase: 'Failed', copiedBytes: 0, message: `${subject} was deleted` }
  if (status.targetNode !== '') return undefined
  if (status.node !== fromNode) return { phase: 'Done', copiedBytes, message: '' }

  const message = lastWord(state, 'VirtualMachineMove', subject)
  return { phase: 'Failed', copiedBytes: 0, message }
}

/** What the last operation of that kind on a subject ended with. */
function lastWord(state: StateView, kind: OperationKind, subject: string): string {
  const last = [...state.operations.values()]
    .filter((one) => one.kind === kind && one.subject === subject)
    .sort((a, b) => (a.finishedAt ?? 0) - (b.finishedAt ?? 0))
    .at(-1)

  return last?.message ?? 'the move was rolled back'
}

/** Begins the first move that still keeps every rule; those before it that do not are skipped. */
function beginNext(draft: Draft, record: RebalanceRecord): RebalanceRecord {
  const { state, stamp } = draft
  const { skip, start } = nextMoves(state, record, stamp.now)
  const changes = new Map<number, Partial<MoveStatus>>(
    skip.map(({ number, why }) => [number, { phase: 'Skipped', message: why }]),
  )

  let { owed } = record
  let { plan } = record
  for (const move of start.slice(0, ATTEMPTS_PER_STEP)) {
    const why = beginPlanned(draft, record, move)
    if (why !== undefined) {
      changes.set(move.number, { phase: 'Skipped', message: why })
      continue
    }

    const toNode = wayOf(draft, move)
    if (toNode !== undefined && toNode !== move.toNode) plan = withPlace(plan, move, toNode)

    // A VM that no engine runs has moved as soon as its record is updated.
    const phase = toNode === undefined ? 'Done' : 'Running'
    const copiedBytes = phase === 'Done' ? move.copiedBytes : 0
    changes.set(move.number, { phase, copiedBytes })

    if (move.kind === 'Replica') {
      owed = remainingDebt(owed, record.limits, stamp.now)
      owed = { ...owed, bytes: owed.bytes + move.copiedBytes }
    }

    break
  }

  if (changes.size === 0) return record

  const moves = record.moves.map((status) => ({ ...status, ...changes.get(status.number) }))
  return { ...record, plan, moves, owed }
}

/** Where something is on its way to; undefined if it is there already. */
function wayOf(draft: Draft, move: Move): string | undefined {
  const name = moveSubjectName(move)
  if (move.kind === 'Replica') return draft.get('volume', name)?.status.move?.toNode ?? move.toNode
  return draft.get('virtualMachine', name)?.status.targetNode || undefined
}

/**
 * A drain falls back to any target, because leaving matters more than the destination, unless a
 * user approved the planned targets.
 */
function beginPlanned(draft: Draft, record: RebalanceRecord, move: Move): string | undefined {
  const empties = drainTargetOf(record) !== undefined
  const start: MoveStart = {
    empties,
    takesDisks: empties && !drainTargetOf(record)?.vmsOnly,
    diskBandwidthBytesPerSecond: record.limits.bandwidthBytesPerSecond,
  }

  const why = beginMove(draft, move, start)
  const isFixed = !empties || record.approved !== undefined || move.toNode === ''
  if (why === undefined || isFixed) return why
  return beginMove(draft, { ...move, toNode: '', toPool: '' }, start)
}

function withPlace(plan: RebalancePlan, move: Move, toNode: string): RebalancePlan {
  const moves = plan.moves.map((one) => (one.number === move.number ? { ...one, toNode } : one))
  return { ...plan, moves }
}

/** Moves that one step tries to begin, so that a step stays short whatever is refused. */
const ATTEMPTS_PER_STEP = 10

/** How a move begins. */
export interface MoveStart {
  /** Also reports the closest fit, and how to free capacity. */
  readonly explain?: boolean
  /** The node is being drained: VMs leave according to their eviction policies. */
  readonly empties?: boolean
  /** The node's replicas leave too, so a VM takes its unreplicated disks along. */
  readonly takesDisks?: boolean
  readonly diskBandwidthBytesPerSecond?: number
}

/** Begins a move, or says why it may not be made any more. */
export function beginMove(
  draft: Draft,
  move: Move,
  { diskBandwidthBytesPerSecond = 0, empties = false, explain = false, takesDisks }: MoveStart = {},
): string | undefined {
  const { stamp } = draft
  const { fromNode, kind, toNode, toPool } = move
  const name = moveSubjectName(move)
  const asked = { stamp, toNode, dryRun: explain }
  try {
    if (kind === 'Replica') {
      moveReplica(draft, { ...asked, volume: name, fromNode, toPool, requireDetached: true })
    } else if (takesDisks && needsDiskMoves(draft.state, findVm(draft.state, name))) {
      migrateVm(draft, { ...asked, name, withLocalDisks: true, diskBandwidthBytesPerSecond })
    } else {
      migrateVm(draft, { ...asked, name, allowRestart: empties && isRestarted(draft, name) })
    }

    return undefined
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    const helps = error.details.filter((detail) => /^(closest|fix): /.test(detail))
    return [error.message, ...(explain ? helps : [])].join('; ')
  }
}

/** Whether a VM may be stopped to move it off a draining node. */
function isRestarted({ state }: Draft, name: string): boolean {
  const policy = state.virtualMachines.get(name)?.spec.evictionPolicy
  return policy === 'Restart' || policy === 'MigrateOrRestart'
}
