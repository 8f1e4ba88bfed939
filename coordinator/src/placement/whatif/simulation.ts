/**
 * Holds and updates the working state of a what-if simulation: a copy of the scheduler's capacity
 * model, and the unavailable nodes.
 */
import type { Impact, Move, Shortage } from '@keelson/shared/model'
import type { Fleet, PlacedVm, PlacedVolume } from '../fleet/index.ts'
import type { PlacedRules } from '../guarantee/index.ts'
import type { ClusterModel } from './cluster-model.ts'

/** A running simulation, which steps modify. */
export interface WhatIfSimulation {
  world: ClusterModel
  /** The simulation's own copy, in which down, drained and removed nodes have no capacity. */
  fleet: Fleet
  /** The world's rules, with the nodes that are now down. */
  rules: PlacedRules
  /** 1 for every node row that is down. */
  down: Uint8Array
  /** 1 for every node row that accepts no workloads: down, drained or removed. */
  closed: Uint8Array
  /** 1 for every node row that was removed. */
  removed: Uint8Array
  /** Where what failures moved was before, by name. */
  readonly vmsBefore: Map<string, PlacedVm>
  readonly volumesBefore: Map<string, PlacedVolume>
  /** Volumes whose tiebreaker was on a failed node and has been recreated elsewhere. */
  readonly revoted: Set<string>
  /** VMs without a running node. */
  readonly stopped: Set<string>
  /** Names that were given to what was placed or added. */
  readonly counts: Map<string, number>
}

/** The recorded effects of a step. */
export interface StepEffects {
  readonly impacts: Impact[]
  readonly shortages: Shortage[]
  readonly moves: Move[]
  /** Bytes of the moves. */
  copiedBytes: number
}

/** Starts from the model, whose own fleet is never changed. */
export function createWhatIfSimulation(world: ClusterModel): WhatIfSimulation {
  const fleet = world.fleet.clone()
  const down = new Uint8Array(fleet.nodeCount)
  const play: WhatIfSimulation = {
    world,
    fleet,
    rules: world.rules,
    down,
    closed: new Uint8Array(fleet.nodeCount),
    removed: new Uint8Array(fleet.nodeCount),
    vmsBefore: new Map(),
    volumesBefore: new Map(),
    revoted: new Set(),
    stopped: new Set(),
    counts: new Map(),
  }

  play.rules = rulesOf(play)

  for (const [node, gone] of (world.rules.gone ?? []).entries()) {
    if (gone === 1) markNodeFailed(play, node)
  }

  for (const { node, name } of fleet.vms.values()) {
    if (down[node] === 1) play.stopped.add(name)
  }

  return play
}

/**
 * The world's rules with the nodes that are now down, and without the tiebreakers lost with them.
 */
function rulesOf({ down, revoted, world }: WhatIfSimulation): PlacedRules {
  return {
    ...world.rules,
    gone: down,
    votes(name) {
      const votes = world.rules.votes(name)
      if (!revoted.has(name)) return votes
      return { ...votes, tiebreakers: votes.tiebreakers.filter((node) => down[node] !== 1) }
    },
  }
}

/** Starts with no effects. */
export function createStepEffects(): StepEffects {
  return { impacts: [], shortages: [], moves: [], copiedBytes: 0 }
}

/** Takes all capacity from a node, so that nothing goes there. */
export function markNodeCordoned({ closed, fleet }: WhatIfSimulation, node: number): void {
  closed[node] = 1
  for (const column of fleet.columns.keys()) fleet.setCapacity(node, column, 0)
  for (const pool of fleet.poolsOf(node)) fleet.setPoolCapacity(pool, 0)
}

/** The same for a node that is not there any more. */
export function markNodeFailed(play: WhatIfSimulation, node: number): void {
  markNodeCordoned(play, node)
  play.down[node] = 1
}

/** Restores a node's capacity from the model. */
export function restoreNodeCapacity(
  { closed, down, fleet, world }: WhatIfSimulation,
  node: number,
): void {
  closed[node] = 0
  down[node] = 0

  for (const [column, { capacity }] of world.fleet.columns.entries()) {
    fleet.setCapacity(node, column, capacity[node]!)
  }

  for (const pool of fleet.poolsOf(node)) {
    fleet.setPoolCapacity(pool, world.fleet.poolCapacity[pool]!)
  }
}

/** Writes a move down. */
export function addMove(
  notes: StepEffects,
  move: Pick<Move, 'kind' | 'subject' | 'reason'> & Partial<Move>,
): number {
  const number = notes.moves.length + 1
  const places = { fromNode: '', fromPool: '', toNode: '', toPool: '', after: [] }
  notes.moves.push({ ...places, gain: 0, copiedBytes: 0, ...move, number })
  notes.copiedBytes += move.copiedBytes ?? 0
  return number
}

/** Continues with another model. Placements carry over by name. */
export function switchClusterModel(play: WhatIfSimulation, world: ClusterModel): void {
  const { fleet: from } = play
  const to = world.fleet.clone()
  const nodeRows = from.nodes.map(({ name }) => to.nodeRow(name))
  const poolRows = from.pools.map(({ node, name }) => {
    const row = nodeRows[node]!
    return row < 0 ? -1 : to.poolsOf(row).find((pool) => to.pools[pool]!.name === name)!
  })

  const columns = from.columns.map(({ name }) => to.columnRow(name))
  const vm = (placed: PlacedVm): PlacedVm => ({
    ...placed,
    node: nodeRows[placed.node]!,
    failoverNode: placed.failoverNode < 0 ? -1 : nodeRows[placed.failoverNode]!,
    amounts: placed.amounts.flatMap(({ amount, column }) => {
      // With different nodes, links may be shared by different networks.
      const row = columns[column]!
      return row < 0 ? [] : { amount, column: row }
    }),
  })

  const volume = (placed: PlacedVolume): PlacedVolume => ({
    ...placed,
    pools: placed.pools.map((pool) => poolRows[pool]!),
  })

  for (const placed of from.vms.values()) to.putVm(vm(placed))
  for (const placed of from.volumes.values()) to.putVolume(volume(placed))
  for (const [name, placed] of play.vmsBefore) play.vmsBefore.set(name, vm(placed))
  for (const [name, placed] of play.volumesBefore) play.volumesBefore.set(name, volume(placed))

  const carry = (mask: Uint8Array) => {
    const carried = new Uint8Array(to.nodeCount)
    for (const [row, value] of mask.entries()) carried[nodeRows[row]!] = value
    return carried
  }

  play.down = carry(play.down)
  play.closed = carry(play.closed)
  play.removed = carry(play.removed)
  play.world = world
  play.fleet = to
  play.rules = rulesOf(play)

  for (const [row, shut] of play.closed.entries()) {
    if (shut === 1) markNodeCordoned(play, row)
  }
}

/** Keeps where something was when it was first moved away. */
export function rememberOriginalPlacement<T extends { readonly name: string }>(
  before: Map<string, T>,
  placed: T,
): void {
  if (!before.has(placed.name)) before.set(placed.name, placed)
}

/** Adds what is missing to what is already known to be. */
export function addShortages(notes: StepEffects, more: readonly Shortage[]): void {
  for (const { missing, resource, where } of more) {
    const index = notes.shortages.findIndex(
      (one) => one.resource === resource && one.where === where,
    )

    const before = notes.shortages[index]?.missing ?? 0
    const sum = { resource, where, missing: before + missing }
    if (index < 0) notes.shortages.push(sum)
    else notes.shortages[index] = sum
  }
}
