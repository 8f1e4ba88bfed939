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

    // Check whether the move is obsolete only after its dependencies have ended. Until then, an
    // earlier move may still bring the VM or replica to this move's source node.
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

/** Names the unfinished moves that this move must wait for; undefined if all have ended. */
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

/**
 * Why the move has to wait for other work on its VM or volume, such as a snapshot or another move,
 * whether or not that work belongs to the plan. Returns undefined if nothing is in the way.
 */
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

  // A replica move that follows a VM's migration waits until the old node stops using the volume.
  if (volume && move.after.length > 0 && isBeingReleased(state, volume, move.fromNode)) {
    return `waiting for ${move.fromNode} to release it`
  }

  const conflict = findConflict(state, move.subject, 'move-replica')
  if (conflict) return conflict.description

  const report = awaitedReport(state, move)
  return report && `waiting for ${report.reason}`
}

/**
 * The node report that a replica move has to wait for; undefined if there is none.
 *
 * After a volume's writer or set of replicas changes, a replica is not known to be up to date until
 * its node reports again. A move that started before that report would be refused, and a rebalance
 * never retries a refused move.
 */
export function awaitedReport(state: StateView, move: Move): Wait | undefined {
  if (move.kind !== 'Replica') return undefined

  const name = moveSubjectName(move)
  const replicas = state.volumes.get(name)?.status.replicas ?? []

  // Wait only for Ready replicas. A failed replica may never report on the change, and this move
  // may be the one that replaces it.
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
  if (move.kind === 'AddReplica') return 'a rebalance adds no replicas'

  const { fromNode, kind, subject } = move
  const name = moveSubjectName(move)
  if (kind === 'Replica') {
    const volume = state.volumes.get(name)
    if (!volume || volume.meta.deletionRequestedAt !== undefined) return `${subject} is gone`

    // If only snapshots are left to move, the checks on replicas do not apply.
    if (hasOnlySnapshotsOn(state, volume, fromNode)) return undefined

    const obstacle = whyReplicaCannotMove(state, volume, move)
    if (obstacle !== undefined) return obstacle
  } else {
    const vm = state.virtualMachines.get(name)
    if (!vm) return `${subject} is gone`
    if (vm.status.node !== fromNode) return `${subject} is not on ${fromNode} any more`
    if (vm.spec.rules.pinned) return `${subject} is now pinned`
  }

  const isMeantToImproveBalance = plan.objective === 'Spread' && move.gain > 0
  return isMeantToImproveBalance ? whyNoGain(state, move) : undefined
}

/** Why the volume's current state rules out a planned replica move; undefined if it does not. */
function whyReplicaCannotMove(
  state: StateView,
  volume: Volume,
  { fromNode, subject, toNode }: Move,
): string | undefined {
  const hasSourceReplica = volume.status.replicas.some((replica) => replica.node === fromNode)
  if (!hasSourceReplica) return `${subject} has no replica on ${fromNode} any more`

  // A tiebreaker or diskless client on the destination is no obstacle: the new replica replaces it.
  const targetReplica = volume.status.replicas.find((replica) => replica.node === toNode)
  if (targetReplica?.role === 'Diskful') return `${subject} already has a replica on ${toNode}`

  // To fail over from an offline node that is not fenced, the other replicas' votes must prove that
  // the node has lost DRBD quorum. A move would change the set of voters, and spoil that proof.
  const offlineAttachment = volume.status.attachments?.find(
    ({ node }) => !isOnline(state, node) && !isConfirmedOff(state, volume, node),
  )
  if (offlineAttachment) {
    return `${subject} is attached on ${offlineAttachment.node}, which is offline`
  }

  return volume.spec.rules?.pinned ? `${subject} is now pinned` : undefined
}

/**
 * Returns a reason to skip a move whose destination has become fuller than its source: in storage
 * for a replica, or in both memory and CPU for a VM. Returns undefined if the move may still
 * improve the balance.
 */
function whyNoGain(state: StateView, { fromNode, kind, toNode }: Move): string | undefined {
  // The scheduler's model is a table with a row per node (-1 if unknown) and a column per resource.
  // The first two columns are memory and CPU.
  const { fleet } = fleetView(state)
  const fromRow = fleet.nodeRow(fromNode)
  const toRow = fleet.nodeRow(toNode)
  if (fromRow < 0 || toRow < 0) return undefined

  // If failover capacity is reserved, even a move to a fuller node may help, so trust the plan.
  if (fleet.columns.some(({ reserve }) => reserve)) return undefined

  // `storage`, `memory` and `cpu` each map a node's row to the allocated fraction of its capacity.
  const utilizationOf =
    ({ capacity, used }: (typeof fleet.columns)[number]) =>
    (row: number) =>
      used[row]! / capacity[row]!

  const storage = (row: number) => {
    const sum = (bytesByPool: Float64Array) =>
      fleet.poolsOf(row).reduce((bytes, pool) => bytes + bytesByPool[pool]!, 0)

    return sum(fleet.poolProvisioned) / sum(fleet.poolCapacity)
  }

  const memory = utilizationOf(fleet.columns[0]!)
  const cpu = utilizationOf(fleet.columns[1]!)
  const shares = kind === 'Replica' ? { storage } : { memory, cpu }
  const fullerOnTarget = Object.entries(shares).filter(([, share]) => share(toRow) > share(fromRow))
  if (fullerOnTarget.length < Object.keys(shares).length) return undefined

  const percent = (fraction: number) => `${(fraction * 100).toFixed(1)} %`
  const comparisons = fullerOnTarget.map(
    ([resource, share]) =>
      `${percent(share(toRow))} of its ${resource} allocated, ${fromNode} ${percent(share(fromRow))}`,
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

/**
 * Tracks the limits on concurrent moves. A slot is the counter of one node or one failure domain,
 * with its limit (`most`). A move counts in the slots of both its source and its destination.
 *
 * Returns the number of moves (`counts`) and their operations (`holders`) by slot key, `take` to
 * count another move, and `fullSlot` to find a slot that has no capacity left for a move.
 */
function createSlots(state: StateView, limits: RebalanceRecord['limits']) {
  const { movesPerDomain, movesPerNode } = limits
  const label = limits.failureDomain || RACK_LABEL
  const counts = new Map<string, number>()

  /** The node's own slot, and the slot of its failure domain if the node has the domain label. */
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

  // Count the moves that are already running, including those from outside the plan.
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

/**
 * Creates a tracker for a rebalance's limits on concurrent moves and on bandwidth. The caller asks
 * `refuse` whether a move has to wait, and calls `take` for each move that it starts.
 */
function createLimits(state: StateView, { limits, owed }: RebalanceRecord, now: number) {
  const { counts, fullSlot, take } = createSlots(state, limits)

  // The bytes of earlier moves that the bandwidth limit has not yet paid off. The next volume copy
  // may start only when this is zero.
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
