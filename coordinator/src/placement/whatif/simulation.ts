/**
 * Holds and updates the working state of a what-if simulation: a copy of the scheduler's capacity
 * model, and the unavailable nodes.
 */
import type { Impact, Move, Shortage } from '@keelson/shared/model'
import type { Fleet, PlacedVm, PlacedVolume } from '../fleet/index.ts'
import type { PlacedRules, PlacedSoleCopy } from '../guarantee/index.ts'
import type { ClusterModel } from './cluster-model.ts'

/** A running simulation, which steps modify. */
export interface WhatIfSimulation {
  model: ClusterModel
  /** The simulation's own copy, in which down, drained and removed nodes have no capacity. */
  fleet: Fleet
  /** The model's rules, adjusted for the nodes that are now down. */
  rules: PlacedRules
  /** 1 for every node row that is down. */
  down: Uint8Array
  /** 1 for every node row that accepts no workloads: down, drained or removed. */
  closed: Uint8Array
  /** 1 for every node row that was removed. */
  removed: Uint8Array
  /** The original placements of the workloads that failures displaced, by name. */
  readonly vmsBefore: Map<string, PlacedVm>
  readonly volumesBefore: Map<string, PlacedVolume>
  /** VMs without a running node. */
  readonly stopped: Set<string>
  /** The last number used in generated node and workload names, by name prefix. */
  readonly counts: Map<string, number>
}

/** The recorded effects of a step. */
export interface StepEffects {
  readonly impacts: Impact[]
  readonly shortages: Shortage[]
  readonly moves: Move[]
  /** The total bytes that the moves copy. */
  copiedBytes: number
}

/**
 * Creates the mutable state of a what-if simulation, on a copy of the model's fleet. Nodes that are
 * already offline start as failed, and their VMs as stopped. `down`, `closed` (accepts no
 * workloads) and `removed` hold a flag for each node.
 */
export function createWhatIfSimulation(model: ClusterModel): WhatIfSimulation {
  const fleet = model.fleet.clone()
  const down = new Uint8Array(fleet.nodeCount)
  const simulation: WhatIfSimulation = {
    model,
    fleet,
    rules: model.rules,
    down,
    closed: new Uint8Array(fleet.nodeCount),
    removed: new Uint8Array(fleet.nodeCount),
    vmsBefore: new Map(),
    volumesBefore: new Map(),
    stopped: new Set(),
    counts: new Map(),
  }

  simulation.rules = rulesOf(simulation)

  for (const [node, isOffline] of (model.rules.offline ?? []).entries()) {
    if (isOffline === 1) markNodeFailed(simulation, node)
  }

  for (const { node, name } of fleet.vms.values()) {
    if (down[node] === 1) simulation.stopped.add(name)
  }

  return simulation
}

/**
 * The model's rules, adjusted to the simulation: nodes that are down count as offline, and a volume
 * that has been rebuilt has each write on enough disks again, unless its class rules that out.
 */
function rulesOf({ down, fleet, model, volumesBefore }: WhatIfSimulation): PlacedRules {
  function followWriter(copy: PlacedSoleCopy): PlacedSoleCopy {
    const vm = copy.vm === undefined ? undefined : fleet.vms.get(copy.vm)
    return vm ? { ...copy, node: vm.node } : copy
  }

  return {
    ...model.rules,
    offline: down,
    copies(name) {
      const copies = model.rules.copies(name)
      const soleCopies = copies.soleCopies.map(followWriter)
      if (!volumesBefore.has(name)) return { ...copies, soleCopies }

      const lasting = soleCopies.filter(({ remote, vm }) => remote || vm !== undefined)
      return { ...copies, retiredCount: 0, soleCopies: lasting }
    },
  }
}

/** Creates an empty record of a what-if step's effects. */
export function createStepEffects(): StepEffects {
  return { impacts: [], shortages: [], moves: [], copiedBytes: 0 }
}

/** Sets the capacity of a node and its pools to zero, so that nothing new is placed there. */
export function markNodeCordoned({ closed, fleet }: WhatIfSimulation, node: number): void {
  closed[node] = 1
  for (const column of fleet.columns.keys()) fleet.setCapacity(node, column, 0)
  for (const pool of fleet.poolsOf(node)) fleet.setPoolCapacity(pool, 0)
}

/** Cordons a node and marks it as down. */
export function markNodeFailed(simulation: WhatIfSimulation, node: number): void {
  markNodeCordoned(simulation, node)
  simulation.down[node] = 1
}

/**
 * Reverses `markNodeFailed`: the node is up and accepts workloads again, with the model's capacity
 * for it and its pools. `closed` flags the nodes that accept none: down, drained or removed ones.
 */
export function restoreNodeCapacity(
  { closed, down, fleet, model }: WhatIfSimulation,
  node: number,
): void {
  closed[node] = 0
  down[node] = 0

  for (const [column, { capacity }] of model.fleet.columns.entries()) {
    fleet.setCapacity(node, column, capacity[node]!)
  }

  for (const pool of fleet.poolsOf(node)) {
    fleet.setPoolCapacity(pool, model.fleet.poolCapacity[pool]!)
  }
}

/** Records a move, and returns its number. */
export function addMove(
  effects: StepEffects,
  move: Pick<Move, 'kind' | 'subject' | 'reason'> & Partial<Move>,
): number {
  const number = effects.moves.length + 1
  effects.moves.push({
    fromNode: '',
    fromPool: '',
    toNode: '',
    toPool: '',
    after: [],
    gain: 0,
    copiedBytes: 0,
    ...move,
    number,
  })
  effects.copiedBytes += move.copiedBytes ?? 0
  return number
}

/**
 * Switches a running simulation to a new cluster model, such as a model with added nodes, and keeps
 * the simulated placements and node failures.
 */
export function switchClusterModel(simulation: WhatIfSimulation, model: ClusterModel): void {
  const { fleet: oldFleet } = simulation
  const newFleet = model.fleet.clone()

  // Nodes have different indexes in the new fleet. This list maps each old index to the new index.
  const newNodeIndexes = oldFleet.nodes.map(({ name }) => newFleet.nodeRow(name))
  carryOverPlacements(simulation, newFleet, newNodeIndexes)

  const remapNodeFlags = (flags: Uint8Array) => {
    const remapped = new Uint8Array(newFleet.nodeCount)
    for (const [oldNode, flag] of flags.entries()) remapped[newNodeIndexes[oldNode]!] = flag
    return remapped
  }

  simulation.down = remapNodeFlags(simulation.down)
  simulation.closed = remapNodeFlags(simulation.closed)
  simulation.removed = remapNodeFlags(simulation.removed)
  simulation.model = model
  simulation.fleet = newFleet
  simulation.rules = rulesOf(simulation)

  // The new fleet has full capacity everywhere, so cordon the `closed` nodes again: those that are
  // down, drained or removed.
  for (const [node, isClosed] of simulation.closed.entries()) {
    if (isClosed === 1) markNodeCordoned(simulation, node)
  }
}

/**
 * Copies the simulated VMs and volumes into `newFleet`, in which nodes, pools and resources have
 * different indexes. `newNodeIndexes` maps each old node index to the new one, or to -1 for none.
 */
function carryOverPlacements(
  simulation: WhatIfSimulation,
  newFleet: Fleet,
  newNodeIndexes: readonly number[],
): void {
  const { fleet: oldFleet } = simulation

  // Build the same mapping for pools and for resources (columns), by name.
  const newPoolIndexes = oldFleet.pools.map(({ node: oldNode, name }) => {
    const newNode = newNodeIndexes[oldNode]!
    if (newNode < 0) return -1
    return newFleet.poolsOf(newNode).find((pool) => newFleet.pools[pool]!.name === name)!
  })

  const newColumnIndexes = oldFleet.columns.map(({ name }) => newFleet.columnRow(name))
  const remapVm = (placed: PlacedVm): PlacedVm => ({
    ...placed,
    node: newNodeIndexes[placed.node]!,
    failoverNode: placed.failoverNode < 0 ? -1 : newNodeIndexes[placed.failoverNode]!,
    amounts: placed.amounts.flatMap(({ amount, column }) => {
      // Drop amounts of a resource that no longer exists. This happens to link bandwidth, whose
      // columns depend on how all nodes are wired.
      const newColumn = newColumnIndexes[column]!
      return newColumn < 0 ? [] : { amount, column: newColumn }
    }),
  })

  const remapVolume = (placed: PlacedVolume): PlacedVolume => ({
    ...placed,
    pools: placed.pools.map((pool) => newPoolIndexes[pool]!),
  })

  // Carry over the current placements, and those remembered from before the failures.
  for (const placed of oldFleet.vms.values()) newFleet.putVm(remapVm(placed))
  for (const placed of oldFleet.volumes.values()) newFleet.putVolume(remapVolume(placed))
  for (const [name, placed] of simulation.vmsBefore) simulation.vmsBefore.set(name, remapVm(placed))

  for (const [name, placed] of simulation.volumesBefore) {
    simulation.volumesBefore.set(name, remapVolume(placed))
  }
}

/** Records a workload's placement before its first move; later moves do not overwrite it. */
export function rememberOriginalPlacement<T extends { readonly name: string }>(
  originals: Map<string, T>,
  placed: T,
): void {
  if (!originals.has(placed.name)) originals.set(placed.name, placed)
}

/** Adds shortages to a step's effects, summing those of the same resource and location. */
export function addShortages(effects: StepEffects, shortages: readonly Shortage[]): void {
  for (const { missing, resource, where } of shortages) {
    const index = effects.shortages.findIndex(
      (shortage) => shortage.resource === resource && shortage.where === where,
    )

    const alreadyMissing = effects.shortages[index]?.missing ?? 0
    const sum = { resource, where, missing: alreadyMissing + missing }
    if (index < 0) effects.shortages.push(sum)
    else effects.shortages[index] = sum
  }
}
