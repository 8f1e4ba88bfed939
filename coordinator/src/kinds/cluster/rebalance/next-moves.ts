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
  /** One sentence, which includes the relevant figures. */
  readonly why: string
}

/** The waiting moves of a plan, grouped by their next step. */
export interface NextMoves {
  /** In plan order. Starting all of them stays within the limits. */
  readonly start: readonly Move[]
  readonly waiting: readonly BlockedMove[]
  /** Moves that are no longer possible or useful. */
  readonly skip: readonly BlockedMove[]
}

/** Decides for each waiting move whether it starts, keeps waiting or is skipped. */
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

    const dependencyWait = whyAwaitingDependencies(move, statuses)

    // An unfinished earlier move may yet bring the subject to this move's source node.
    const skipReason =
      dependencyWait === undefined ? whyObsolete(state, rebalance, move) : undefined
    if (skipReason !== undefined) {
      skip.push({ number, why: skipReason })
      continue
    }

    const why = dependencyWait ?? whySubjectBusy(state, move) ?? limits.refuse(move)
    if (why !== undefined) {
      waiting.push({ number, why })
    } else {
      limits.take(move)
      start.push(move)
    }
  }

  return { start, waiting, skip }
}

const ENDED_PHASES: ReadonlySet<MoveStatus['phase']> = new Set(['Done', 'Skipped', 'Failed'])

function whyAwaitingDependencies(
  { after }: Move,
  statuses: ReadonlyMap<number, MoveStatus>,
): string | undefined {
  const unfinished = after.filter(
    (number) => !ENDED_PHASES.has(statuses.get(number)?.phase ?? 'Done'),
  )
  if (unfinished.length === 0) return undefined
  return `waits for move${unfinished.length > 1 ? 's' : ''} ${unfinished.slice(0, 5).join(', ')}`
}

/** A VM or volume has only one move at a time, regardless of how it was started. */
function whySubjectBusy(state: StateView, move: Move): string | undefined {
  if (move.kind !== 'Replica') {
    const conflict = findConflict(state, move.subject, 'migrate')
    if (conflict) return conflict.description

    const disks = state.virtualMachines.get(moveSubjectName(move))?.status.disks ?? []
    const [pendingSnapshot] = disks.flatMap(({ volume }) =>
      pendingExpendableSnapshots(state, volume),
    )

    return pendingSnapshot && `waits until snapshot ${pendingSnapshot} is taken`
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
 * has reported again. A move that started earlier would be refused, and so skipped permanently.
 */
export function awaitedReport(state: StateView, move: Move): Wait | undefined {
  if (move.kind !== 'Replica') return undefined

  const name = moveSubjectName(move)
  const replicas = state.volumes.get(name)?.status.replicas ?? []

  // A failed replica may never acknowledge, and the move may be what replaces it.
  const unacknowledged = replicas.find(
    (replica) =>
      replica.phase === 'Ready' && isReporting(state, replica) && !hasAcknowledged(replica),
  )

  return (
    unacknowledged && {
      reason: `${unacknowledged.node} to report on volume "${name}"`,
      node: unacknowledged.node,
    }
  )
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

/** Why a planned move is no longer possible or useful; undefined if it still is. */
function whyObsolete(state: StateView, { plan }: RebalanceRecord, move: Move): string | undefined {
  const { fromNode, kind, subject, toNode } = move
  const name = moveSubjectName(move)
  if (kind === 'AddReplica') return 'a rebalance adds no replicas'

  if (kind === 'Replica') {
    const volume = state.volumes.get(name)
    if (!volume || volume.meta.deletionRequestedAt !== undefined) return `${subject} is gone`
    if (hasOnlySnapshotsOn(state, volume, fromNode)) return undefined

    const hasReplicaOn = (node: string) =>
      volume.status.replicas.some((replica) => replica.node === node)
    if (!hasReplicaOn(fromNode)) return `${subject} has no replica on ${fromNode} any more`

    // The new replica can take the place of a tiebreaker or diskless client.
    const targetReplica = volume.status.replicas.find((replica) => replica.node === toNode)
    if (targetReplica?.role === 'Diskful') return `${subject} already has a replica on ${toNode}`

    // A move changes the votes, which a failover needs as proof that the node has lost quorum.
    const offlineAttachment = volume.status.attachments?.find(
      ({ node }) => !isOnline(state, node) && !isConfirmedOff(state, volume, node),
    )
    if (offlineAttachment) {
      return `${subject} is attached on ${offlineAttachment.node}, which is offline`
    }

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

  const utilizationOf =
    ({ capacity, used }: (typeof fleet.columns)[number]) =>
    (node: number) =>
      used[node]! / capacity[node]!

  const storage = (node: number) => {
    const sum = (bytesByPool: Float64Array) =>
      fleet.poolsOf(node).reduce((bytes, pool) => bytes + bytesByPool[pool]!, 0)

    return sum(fleet.poolProvisioned) / sum(fleet.poolCapacity)
  }

  const memory = utilizationOf(fleet.columns[0]!)
  const cpu = utilizationOf(fleet.columns[1]!)
  const shares = kind === 'Replica' ? { storage } : { memory, cpu }
  const fullerOnTarget = Object.entries(shares).filter(([, share]) => share(to) > share(from))
  if (fullerOnTarget.length < Object.keys(shares).length) return undefined

  const percent = (fraction: number) => `${(fraction * 100).toFixed(1)} %`
  const comparisons = fullerOnTarget.map(
    ([resource, share]) =>
      `${percent(share(to))} of its ${resource} allocated, ${fromNode} ${percent(share(from))}`,
  )

  return `${toNode} now has ${comparisons.join(' and ')}`
}

/** The name in a move's subject: "data" for "volume/data". */
export function moveSubjectName({ subject }: Pick<Move, 'subject'>): string {
  return subject.slice(subject.indexOf('/') + 1)
}

/** The running moves that block this move by using up the limit of a node or failure domain. */
export function movesAhead(
  state: StateView,
  { limits }: RebalanceRecord,
  move: Move,
): readonly Operation[] {
  const { fullSlot, holders } = createSlots(state, limits)
  return holders.get(fullSlot(move)?.key ?? '') ?? []
}

/** Counts running moves per node and failure domain, including moves from outside the plan. */
function createSlots(state: StateView, limits: RebalanceRecord['limits']) {
  const { movesPerDomain, movesPerNode } = limits
  const label = limits.failureDomain || RACK_LABEL
  const counts = new Map<string, number>()

  const slotsOfNode = (node: string) => {
    const domain = state.nodes.get(node)?.meta.labels[label]
    const nodeSlot = { key: `node ${node}`, name: node, most: movesPerNode }
    if (domain === undefined) return [nodeSlot]

    const name = `${label.slice(label.lastIndexOf('/') + 1)} ${domain}`
    return [nodeSlot, { key: `domain ${domain}`, name, most: movesPerDomain }]
  }

  /** The slots that a move takes. A move within a failure domain counts once for that domain. */
  const slotsOfMove = (fromNode: string, toNode: string) => {
    const slots = [...slotsOfNode(fromNode), ...slotsOfNode(toNode)]
    return [...new Map(slots.map((slot) => [slot.key, slot])).values()]
  }

  const holders = new Map<string, readonly Operation[]>()

  const take = (fromNode: string, toNode: string, operation?: Operation) => {
    for (const { key } of slotsOfMove(fromNode, toNode)) {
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
    slotsOfMove(fromNode, toNode).find(({ key, most }) => (counts.get(key) ?? 0) >= most)

  return { counts, fullSlot, holders, take }
}

/** The limits on concurrent moves and on bandwidth. */
function createLimits(state: StateView, { limits, owed }: RebalanceRecord, now: number) {
  const { counts, fullSlot, take } = createSlots(state, limits)
  let debtBytes = remainingDebt(owed, limits, now).bytes

  return {
    /** Why a move has to wait; undefined if it may begin. */
    refuse(move: Move): string | undefined {
      const full = fullSlot(move)
      if (full) return `${full.name} has ${counts.get(full.key)} of at most ${full.most} moves`
      if (!copiesVolume(move)) return undefined

      const rate = bandwidthAt(limits, now)
      if (rate === 0) return 'the policy allows no rebalance bandwidth at this time of day'
      if (debtBytes === 0 || rate === Number.POSITIVE_INFINITY) return undefined
      return `throttled: ${formatSize(debtBytes)} from earlier moves still counts against the limit of ${formatSize(rate)}/s`
    },
    take(move: Move): void {
      take(move.fromNode, move.toNode)

      if (copiesVolume(move) && bandwidthAt(limits, now) !== Number.POSITIVE_INFINITY) {
        debtBytes += move.copiedBytes
      }
    },
  }
}

/** Whether a move copies volumes; a VM migration copies only memory. */
function copiesVolume({ kind }: Move): boolean {
  return kind === 'Replica'
}
