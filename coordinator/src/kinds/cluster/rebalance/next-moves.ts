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
import { runningMoves } from '../../storage/replica/copy-limit.ts'
import { isFresh, isReporting } from '../../storage/replica/epochs.ts'
import { hasOnlySnapshotsOn } from '../../storage/replica/move-start.ts'
import { isConfirmedOff, isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { bandwidthAt, copiesVolumes } from './bandwidth.ts'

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

    // `limits.refuse` names a concurrency or bandwidth limit that the move would exceed, and
    // `limits.take` counts a starting move toward those limits.
    const waitReason = dependencyWait ?? whySubjectBusy(state, move) ?? limits.refuse(move)
    if (waitReason !== undefined) {
      waiting.push({ number, why: waitReason })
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
  { after: prerequisites }: Move,
  statuses: ReadonlyMap<number, MoveStatus>,
): string | undefined {
  // A prerequisite that is not in the plan counts as done.
  const unfinished = prerequisites.filter(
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
  return move.kind === 'Replica' ? whyVolumeBusy(state, move) : whyVmBusy(state, move)
}

/** Why a planned VM migration must wait: another operation on the VM, or a pending snapshot. */
function whyVmBusy(state: StateView, move: Move): string | undefined {
  const conflict = findConflict(state, move.subject, 'migrate')
  if (conflict) return conflict.description

  const disks = state.virtualMachines.get(moveSubjectName(move))?.status.disks ?? []
  const [pendingSnapshot] = disks.flatMap(({ volume }) => pendingExpendableSnapshots(state, volume))
  return pendingSnapshot && `waits until snapshot ${pendingSnapshot} is taken`
}

/** Why a planned replica move must wait for other work on its volume; undefined if it need not. */
function whyVolumeBusy(state: StateView, move: Move): string | undefined {
  const volume = state.volumes.get(moveSubjectName(move))

  // A replica move that follows a VM's migration waits until the old node stops using the volume.
  const followsOtherMove = move.after.length > 0
  if (volume && followsOtherMove && isBeingReleased(state, volume, move.fromNode)) {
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
      replica.phase === 'Ready' && isReporting(state, replica) && !isFresh(state, replica),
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
  const vmNodes = [...state.nodeIndex.vmsOf(volume.meta.name)].flatMap(
    (name) => state.virtualMachines.get(name)?.status.node || [],
  )

  return (
    isOnline(state, node) && isUsedOn(volume, node) && vmNodes.length > 0 && !vmNodes.includes(node)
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

  // A diskless client on the destination is no obstacle: the new replica replaces it.
  const targetReplica = volume.status.replicas.find((replica) => replica.node === toNode)
  if (targetReplica?.role === 'Diskful') return `${subject} already has a replica on ${toNode}`

  // To fail over from an offline node that is not fenced, the other replicas must prove that the
  // node can no longer write. A move would change the set of replicas, and spoil that proof.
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
  // `fleet` is the scheduler's capacity table, with a row per node and a column per resource.
  const { fleet } = fleetView(state)
  const fromRow = fleet.nodeRow(fromNode)
  const toRow = fleet.nodeRow(toNode)
  const isNodeUnknown = fromRow < 0 || toRow < 0
  if (isNodeUnknown) return undefined

  // If failover capacity is reserved, even a move to a fuller node may help, so trust the plan.
  if (fleet.columns.some(({ reserve }) => reserve)) return undefined

  const percent = (fraction: number) => `${(fraction * 100).toFixed(1)} %`
  const resources: BalancedResource[] = kind === 'Replica' ? ['storage'] : ['memory', 'cpu']
  const comparisons: string[] = []
  for (const resource of resources) {
    const onTarget = allocatedFraction(fleet, toRow, resource)
    const onSource = allocatedFraction(fleet, fromRow, resource)
    const isTargetFuller = onTarget > onSource
    if (!isTargetFuller) return undefined

    comparisons.push(
      `${percent(onTarget)} of its ${resource} allocated, ${fromNode} ${percent(onSource)}`,
    )
  }

  // For example: "n2 now has 80.0 % of its storage allocated, n1 60.0 %".
  return `${toNode} now has ${comparisons.join(' and ')}`
}

type BalancedResource = 'storage' | 'memory' | 'cpu'

const COLUMN_OF_RESOURCE = { memory: 0, cpu: 1 } as const

/**
 * The allocated fraction of a node's resource, according to the scheduler's capacity table.
 *
 * The table (`fleet`) has one array per quantity, indexed by pool or by node (`nodeRow`).
 */
function allocatedFraction(
  fleet: ReturnType<typeof fleetView>['fleet'],
  nodeRow: number,
  resource: BalancedResource,
): number {
  if (resource === 'storage') {
    const sumOverNodePools = (bytesByPool: Float64Array) =>
      fleet.poolsOf(nodeRow).reduce((bytes, pool) => bytes + bytesByPool[pool]!, 0)

    return sumOverNodePools(fleet.poolProvisioned) / sumOverNodePools(fleet.poolCapacity)
  }

  const { capacity, used } = fleet.columns[COLUMN_OF_RESOURCE[resource]]!
  return used[nodeRow]! / capacity[nodeRow]!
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
  const { fullSlot: findReachedLimit, holders: operationsByLimit } = createMoveCounter(
    state,
    limits,
  )

  const reachedLimit = findReachedLimit(move)
  if (!reachedLimit) return []

  return operationsByLimit.get(reachedLimit.key) ?? []
}

/** A limit on the concurrent moves of one node or one failure domain. */
interface MoveLimit {
  /** Identifies the limit, as in "node n1" or "domain r1". */
  readonly key: string
  /** Shown in messages, as in "n1" or "rack r1". */
  readonly name: string
  /** The maximum number of concurrent moves. */
  readonly most: number
}

/**
 * The node's own limit on concurrent moves, and that of its failure domain if it has a domain.
 *
 * For example: `{ key: 'domain r1', name: 'rack r1', most: 4 }` allows four moves in rack r1. Moves
 * are counted under `key`, and `name` appears in messages.
 */
function limitsOfNode(
  state: StateView,
  { failureDomain, movesPerDomain, movesPerNode }: RebalanceRecord['limits'],
  node: string,
): MoveLimit[] {
  const label = failureDomain || RACK_LABEL
  const domain = state.nodes.get(node)?.meta.labels[label]
  const nodeLimit = { key: `node ${node}`, name: node, most: movesPerNode }
  if (domain === undefined) return [nodeLimit]

  const labelWithoutPrefix = label.slice(label.lastIndexOf('/') + 1)
  const name = `${labelWithoutPrefix} ${domain}`
  return [nodeLimit, { key: `domain ${domain}`, name, most: movesPerDomain }]
}

/** The source and destination of a running replica move or VM migration; otherwise undefined. */
function endpointsOf(
  state: StateView,
  { kind, phase, subject }: Operation,
): Pick<Move, 'fromNode' | 'toNode'> | undefined {
  if (phase !== 'Running') return undefined

  const name = moveSubjectName({ subject })
  if (kind === 'VolumeMove') return state.volumes.get(name)?.status.move
  if (kind !== 'VirtualMachineMove') return undefined

  const vmStatus = state.virtualMachines.get(name)?.status
  return vmStatus && { fromNode: vmStatus.node, toNode: vmStatus.targetNode }
}

/**
 * Creates a counter of concurrent moves per node and per failure domain. It starts with all moves
 * that are running, including those from outside the plan.
 */
function createMoveCounter(state: StateView, limits: RebalanceRecord['limits']) {
  const countByLimit = new Map<string, number>()
  const operationsByLimit = new Map<string, readonly Operation[]>()

  /** The limits of both ends of a move. A domain that contains both ends is listed once. */
  const limitsOfMove = (fromNode: string, toNode: string) => {
    const all = [...limitsOfNode(state, limits, fromNode), ...limitsOfNode(state, limits, toNode)]
    const uniqueByKey = new Map(all.map((limit) => [limit.key, limit]))
    return [...uniqueByKey.values()]
  }

  const countMove = (fromNode: string, toNode: string, operation?: Operation) => {
    for (const { key } of limitsOfMove(fromNode, toNode)) {
      countByLimit.set(key, (countByLimit.get(key) ?? 0) + 1)
      if (operation) operationsByLimit.set(key, [...(operationsByLimit.get(key) ?? []), operation])
    }
  }

  const isReached = ({ key, most: maxMoves }: MoveLimit) => (countByLimit.get(key) ?? 0) >= maxMoves
  const findReachedLimit = (move: Move) => limitsOfMove(move.fromNode, move.toNode).find(isReached)

  for (const operation of state.operations.values()) {
    const runningMove = endpointsOf(state, operation)
    if (runningMove) countMove(runningMove.fromNode, runningMove.toNode, operation)
  }

  return {
    counts: countByLimit,
    fullSlot: findReachedLimit,
    holders: operationsByLimit,
    take: countMove,
  }
}

/** Creates a tracker for a rebalance's limits on concurrent moves and on bandwidth. */
function createLimits(state: StateView, record: RebalanceRecord, now: number) {
  const {
    counts: countByLimit,
    fullSlot: findReachedLimit,
    take: countMove,
  } = createMoveCounter(state, record.limits)

  const rate = bandwidthAt(record.limits, now)
  const isLimited = (move: Move): boolean =>
    rate !== Number.POSITIVE_INFINITY && copiesVolumes(state, move)

  let copying = runningMoves(record).find(isLimited)

  return {
    /** Why a move has to wait; undefined if it may begin. */
    refuse(move: Move): string | undefined {
      const reached = findReachedLimit(move)
      if (reached) {
        return `${reached.name} has ${countByLimit.get(reached.key)} of at most ${reached.most} moves`
      }

      if (!isLimited(move)) return undefined
      if (rate === 0) return 'the policy allows no rebalance bandwidth at this time of day'
      return copying && `move ${copying.number} uses the bandwidth of ${formatSize(rate)}/s`
    },
    /** Counts a move that starts toward the limits. */
    take(move: Move): void {
      countMove(move.fromNode, move.toNode)
      if (isLimited(move)) copying = move
    },
  }
}
