/**
 * Selects the moves of a rebalance that may start now, by order, limits and relevance. Pure.
 * Placement rules are checked by the decision that starts each move.
 */

import {
  formatSize,
  type Move,
  type MoveStatus,
  type Operation,
  RACK_LABEL,
  type Volume,
} from '@keelson/shared/model'
import { findConflict, type Wait } from '../../../operations/index.ts'
import { fleetView } from '../../../placement/index.ts'
import type { RebalanceRecord, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { pendingExpendableSnapshots } from '../../storage/replica/busy.ts'
import { hasAcknowledged, isReporting } from '../../storage/replica/epochs.ts'
import { hasOnlySnapshotsOn } from '../../storage/replica/move-start.ts'
import { isConfirmedOff, isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { bandwidthAt, remainingDebt } from './bandwidth.ts'

/** A move with the reason why it cannot start. */
export interface BlockedMove {
  readonly number: number
  /** One sentence with numbers. */
  readonly why: string
}

/** What becomes of the moves that wait. */
export interface NextMoves {
  /** In order; all of them together keep the limits. */
  readonly start: readonly Move[]
  readonly waiting: readonly BlockedMove[]
  /** They have become pointless. */
  readonly skip: readonly BlockedMove[]
}

/** Judges every move that waits. */
export function nextMoves(state: StateView, rebalance: RebalanceRecord, now: number): NextMoves {
  const { moves, plan } = rebalance
  const statuses = new Map(moves.map((status) => [status.number, status]))
  const limits = createLimits(state, rebalance, now)
  const start: Move[] = []
  const waiting: BlockedMove[] = []
  const skip: BlockedMove[] = []
  for (const move of plan.moves) {
    const { number } = move
    if (statuses.get(number)?.phase !== 'Waiting') continue

    const before = whyBefore(move, statuses)

    // What comes before may bring it where this move begins.
    const pointless = before === undefined ? whyPointless(state, rebalance, move) : undefined
    if (pointless !== undefined) {
      skip.push({ number, why: pointless })
      continue
    }

    const why = before ?? whyUnderWay(state, move) ?? limits.refuse(move)
    if (why !== undefined) {
      waiting.push({ number, why })
    } else {
      limits.take(move)
      start.push(move)
    }
  }

  return { start, waiting, skip }
}

const ENDED: ReadonlySet<MoveStatus['phase']> = new Set(['Done', 'Skipped', 'Failed'])

function whyBefore({ after }: Move, statuses: ReadonlyMap<number, MoveStatus>): string | undefined {
  const open = after.filter((number) => !ENDED.has(statuses.get(number)?.phase ?? 'Done'))
  if (open.length === 0) return undefined
  return `waits for move${open.length > 1 ? 's' : ''} ${open.slice(0, 5).join(', ')}`
}

/** A VM or volume has only one move at a time, regardless of how it was started. */
function whyUnderWay(state: StateView, move: Move): string | undefined {
  if (move.kind !== 'Replica') {
    const conflict = findConflict(state, move.subject, 'migrate')
    if (conflict) return conflict.description

    const disks = state.virtualMachines.get(moveSubjectName(move))?.status.disks ?? []
    const [open] = disks.flatMap(({ volume }) => pendingExpendableSnapshots(state, volume))
    return open && `waits until snapshot ${open} is taken`
  }

  const volume = state.volumes.get(moveSubjectName(move))
  if (volume && move.after.length > 0 && isBeingReleased(state, volume, move.fromNode)) {
    return `waiting for ${move.fromNode} to release it`
  }

  const conflict = findConflict(state, move.subject, 'move-replica')
  if (conflict) return conflict.description

  const report = awaitedReport(state, move)
  return report && `waiting for ${report.reason}`
}

/**
 * After a change of writer or membership, a replica cannot be shown to be current until its node
 * has reported again. A move that started before then would be refused, and so skipped for good.
 */
export function awaitedReport(state: StateView, move: Move): Wait | undefined {
  if (move.kind !== 'Replica') return undefined

  const name = moveSubjectName(move)
  const replicas = state.volumes.get(name)?.status.replicas ?? []

  // A failed replica may never acknowledge, and the move may be what replaces it.
  const late = replicas.find(
    (one) => one.phase === 'Ready' && isReporting(state, one) && !hasAcknowledged(one),
  )

  return late && { reason: `${late.node} to report on volume "${name}"`, node: late.node }
}

/** Whether a node still uses a volume whose VMs are now on other nodes. */
function isBeingReleased(state: StateView, volume: Volume, node: string): boolean {
  const nodes = [...state.nodeIndex.vmsOf(volume.meta.name)].flatMap(
    (name) => state.virtualMachines.get(name)?.status.node || [],
  )

  return (
    isOnline(state, node) && isUsedOn(volume, node) && nodes.length > 0 && !nodes.includes(node)
  )
}

/** Why a move gains nothing any more, if it does not. */
function whyPointless(state: StateView, { plan }: RebalanceRecord, move: Move): string | undefined {
  const { fromNode, kind, subject, toNode } = move
  const name = moveSubjectName(move)
  if (kind === 'AddReplica') return 'a rebalance adds no replicas'

  if (kind === 'Replica') {
    const volume = state.volumes.get(name)
    if (!volume || volume.meta.deletionRequestedAt !== undefined) return `${subject} is gone`
    if (hasOnlySnapshotsOn(state, volume, fromNode)) return undefined

    const on = (node: string) => volume.status.replicas.some((replica) => replica.node === node)
    if (!on(fromNode)) return `${subject} has no replica on ${fromNode} any more`

    // The new replica can take the place of a tiebreaker or diskless client.
    const there = volume.status.replicas.find((replica) => replica.node === toNode)
    if (there?.role === 'Diskful') return `${subject} already has a replica on ${toNode}`

    // A move changes the votes, which a failover needs as proof that the node has lost quorum.
    const lost = volume.status.attachments?.find(
      ({ node }) => !isOnline(state, node) && !isConfirmedOff(state, volume, node),
    )
    if (lost) return `${subject} is attached on ${lost.node}, which is offline`
    if (volume.spec.rules?.pinned) return `${subject} is now pinned`
  } else {
    const vm = state.virtualMachines.get(name)
    if (!vm) return `${subject} is gone`
    if (vm.status.node !== fromNode) return `${subject} is not on ${fromNode} any more`
    if (vm.spec.rules.pinned) return `${subject} is now pinned`
  }

  return plan.objective === 'Spread' && move.gain > 0 ? whyNoGain(state, move) : undefined
}

/**
 * A move to a node that is now fuller than the source worsens the balance. Where failover capacity
 * is reserved it may still help, so there the plan is trusted.
 */
function whyNoGain(state: StateView, { fromNode, kind, toNode }: Move): string | undefined {
  const { fleet } = fleetView(state)
  const from = fleet.nodeRow(fromNode)
  const to = fleet.nodeRow(toNode)
  if (from < 0 || to < 0 || fleet.columns.some(({ reserve }) => reserve)) return undefined

  const column =
    ({ capacity, used }: (typeof fleet.columns)[number]) =>
    (node: number) =>
      used[node]! / capacity[node]!

  const storage = (node: number) => {
    const sum = (of: Float64Array) =>
      fleet.poolsOf(node).reduce((bytes, pool) => bytes + of[pool]!, 0)

    return sum(fleet.poolPromised) / sum(fleet.poolCapacity)
  }

  const [memory, cpu] = [column(fleet.columns[0]!), column(fleet.columns[1]!)]
  const shares = kind === 'Replica' ? { storage } : { memory, cpu }
  const fuller = Object.entries(shares).filter(([, share]) => share(to) > share(from))
  if (fuller.length < Object.keys(shares).length) return undefined

  const percent = (part: number) => `${(part * 100).toFixed(1)} %`
  const told = fuller.map(
    ([what, share]) =>
      `${percent(share(to))} of its ${what} allocated, ${fromNode} ${percent(share(from))}`,
  )

  return `${toNode} now has ${told.join(' and ')}`
}

/** Name of what moves: "volume/data" is data. */
export function moveSubjectName({ subject }: Pick<Move, 'subject'>): string {
  return subject.slice(subject.indexOf('/') + 1)
}

/** The running moves that use up a node's or failure domain's limit, which this move needs. */
export function movesAhead(
  state: StateView,
  { limits }: RebalanceRecord,
  move: Move,
): readonly Operation[] {
  const { fullSlot, holders } = createSlots(state, limits)
  return holders.get(fullSlot(move)?.key ?? '') ?? []
}

/** The moves per node and failure domain, counting those that others started. */
function createSlots(state: StateView, limits: RebalanceRecord['limits']) {
  const { movesPerDomain, movesPerNode } = limits
  const label = limits.failureDomain || RACK_LABEL
  const counts = new Map<string, number>()

  const keysOf = (node: string) => {
    const domain = state.nodes.get(node)?.meta.labels[label]
    const host = { key: `node ${node}`, name: node, most: movesPerNode }
    if (domain === undefined) return [host]

    const name = `${label.slice(label.lastIndexOf('/') + 1)} ${domain}`
    return [host, { key: `domain ${domain}`, name, most: movesPerDomain }]
  }

  /** From and to the same domain is one move there. */
  const touched = (fromNode: string, toNode: string) => [
    ...new Map([...keysOf(fromNode), ...keysOf(toNode)].map((one) => [one.key, one])).values(),
  ]

  const holders = new Map<string, readonly Operation[]>()

  const take = (fromNode: string, toNode: string, operation?: Operation) => {
    for (const { key } of touched(fromNode, toNode)) {
      counts.set(key, (counts.get(key) ?? 0) + 1)
      if (operation) holders.set(key, [...(holders.get(key) ?? []), operation])
    }
  }

  for (const operation of state.operations.values()) {
    const { kind, phase, subject } = operation
    if (phase !== 'Running') continue

    const name = moveSubjectName({ subject })
    const move = kind === 'VolumeMove' && state.volumes.get(name)?.status.move
    if (move) take(move.fromNode, move.toNode, operation)

    const vm = kind === 'VirtualMachineMove' && state.virtualMachines.get(name)?.status
    if (vm) take(vm.node, vm.targetNode, operation)
  }

  const fullSlot = ({ fromNode, toNode }: Move) =>
    touched(fromNode, toNode).find(({ key, most }) => (counts.get(key) ?? 0) >= most)

  return { counts, fullSlot, holders, take }
}

/** The limits on concurrent moves and on bandwidth. */
function createLimits(state: StateView, { limits, owed }: RebalanceRecord, now: number) {
  const { counts, fullSlot, take } = createSlots(state, limits)
  let owing = remainingDebt(owed, limits, now).bytes

  return {
    /** Why a move has to wait; undefined if it may begin. */
    refuse(move: Move): string | undefined {
      const full = fullSlot(move)
      if (full) return `${full.name} has ${counts.get(full.key)} of at most ${full.most} moves`
      if (!copies(move)) return undefined

      const rate = bandwidthAt(limits, now)
      if (rate === 0) return 'the policy allows no rebalance bandwidth at this time of day'
      if (owing === 0 || rate === Number.POSITIVE_INFINITY) return undefined
      return `throttled: ${formatSize(owing)} from earlier moves still counts against the limit of ${formatSize(rate)}/s`
    },
    take(move: Move): void {
      take(move.fromNode, move.toNode)

      if (copies(move) && bandwidthAt(limits, now) !== Number.POSITIVE_INFINITY) {
        owing += move.copiedBytes
      }
    },
  }
}

/** Whether a move copies volumes; a VM migration copies only memory. */
function copies({ kind }: Move): boolean {
  return kind === 'Replica'
}
