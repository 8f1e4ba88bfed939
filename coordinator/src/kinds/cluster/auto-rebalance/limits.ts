/** The limits of automatic rebalancing: its time window, budget, cooldown and holds. */
import type { OperationKind, VirtualMachine } from '@keelson/shared/model'
import { claimsOn } from '../../../operations/index.ts'
import { type Draft, isReplicated, type StateView } from '../../../state/index.ts'
import { isShutDown } from '../../common/lookup.ts'
import { whyNotLiveMigratable } from '../../vms/vm/migratability.ts'
import { SETTINGS } from '../setting/settings.ts'
import { isInDailyWindow } from '../setting/value-types.ts'

interface PastMove {
  readonly vmUid: string
  readonly fromNode: string
  readonly at: number
}

/** The automatic moves of the last week, including failed ones. */
export interface RebalanceHistory {
  readonly moves: readonly PastMove[]
}

const HISTORY_ID = 'automatic'
const DAY_MS = 86_400_000
const WEEK_MS = 7 * DAY_MS

/** Operations that change the load of nodes, or compete with a migration for the network. */
const MOVING_OPERATIONS: ReadonlySet<OperationKind> = new Set([
  'NodeDrain',
  'PoolDrain',
  'Rebalance',
  'ReplicaAdd',
  'VirtualMachineMove',
  'VolumeMigration',
  'VolumeMove',
] as const)

function movesSince(state: StateView, since: number): readonly PastMove[] {
  const moves = state.table('rebalanceHistory').get(HISTORY_ID)?.moves ?? []
  return moves.filter(({ at }) => at > since)
}

/** The number of automatic moves in the last 24 hours, which count against the daily budget. */
export function movesOfLastDay(state: StateView, now: number): number {
  return movesSince(state, now - DAY_MS).length
}

/** Adds a move that starts now to the history. */
export function recordMove(draft: Draft, { meta, status }: VirtualMachine): void {
  const { now } = draft.stamp
  const move: PastMove = { vmUid: meta.uid, fromNode: status.node, at: now }
  const moves = [...movesSince(draft.state, now - WEEK_MS), move]
  draft.put('rebalanceHistory', HISTORY_ID, { moves })
}

/** Why no automatic move may start now; undefined if one may. */
export function whyOnHold(state: StateView, now: number): string | undefined {
  const window = SETTINGS.rebalanceWindow.read(state)
  if (!isInDailyWindow(window, now)) return `it is outside rebalance.window, ${window} UTC`

  const budget = SETTINGS.rebalanceMovesPerDay.read(state)
  if (movesOfLastDay(state, now) >= budget) {
    return `the budget of ${budget} in rebalance.moves-per-day is spent`
  }

  if (isShutDown(state)) return 'the cluster is shut down'

  for (const { meta, status } of state.nodes.values()) {
    if (status.phase === 'Offline') return `node ${meta.name} is offline`
    if (status.maintenanceUntil !== undefined) return `node ${meta.name} is in maintenance mode`
  }

  if (state.runningOperations().some(({ kind }) => MOVING_OPERATIONS.has(kind))) {
    return 'a drain, migration or replica move is in progress'
  }

  for (const { meta, status } of state.volumes.values()) {
    if (status.phase === 'Degraded') return `volume ${meta.name} is degraded`
  }

  return undefined
}

/**
 * Whether automatic rebalancing may move the VM now. The VM must be able to migrate live without
 * copying a disk, no operation may have claimed (locked) the VM or its volumes, and the cooldown
 * after its last automatic move must be over.
 */
export function mayMoveAutomatically(state: StateView, vm: VirtualMachine, now: number): boolean {
  const { meta, spec, status } = vm
  if (status.phase !== 'Running' || spec.rules.pinned || spec.evictionPolicy === 'Block') {
    return false
  }

  if (whyNotLiveMigratable(state, vm) || claimsOn(state, `vm/${meta.name}`).length > 0) return false

  const hasIdleReplicatedDisks = status.disks.every(({ volume: name }) => {
    const volume = state.volumes.get(name)
    return volume && isReplicated(volume) && claimsOn(state, `volume/${name}`).length === 0
  })

  const movesInCooldown = movesSince(state, now - SETTINGS.rebalanceCooldownMs.read(state))
  return hasIdleReplicatedDisks && !movesInCooldown.some(({ vmUid }) => vmUid === meta.uid)
}

/**
 * The nodes that the VM was moved away from in the last week. They are excluded as targets, or a
 * daily load cycle would send the VM back after each cooldown.
 */
export function nodesLeftThisWeek(
  state: StateView,
  { meta }: VirtualMachine,
  now: number,
): readonly string[] {
  return movesSince(state, now - WEEK_MS)
    .filter(({ vmUid }) => vmUid === meta.uid)
    .map(({ fromNode }) => fromNode)
}
