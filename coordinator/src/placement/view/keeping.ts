/** Updates a fleet view from the state, one record at a time. */
import { type Node, sameData, type VirtualMachine } from '@keelson/shared/model'
import type { Change, StateView } from '../../state/index.ts'
import { poolId } from '../../state/index.ts'
import type { Fleet, PlacedMachine } from '../fleet/index.ts'
import { effectivePolicy } from '../policy/index.ts'
import { bindsOthers } from './binding.ts'
import { networkReservations } from './demands.ts'
import { readHostFacts } from './host-facts.ts'
import { linkAmounts } from './link-columns.ts'
import { createRowChanges, type RowChanges } from './masks.ts'
import { wayOf } from './networks.ts'
import { promisableBytes } from './pool-space.ts'
import { amountsOf, reservationFor } from './reservation.ts'
import { hostOfSection, type Structure } from './structure.ts'

/** The derived data of a view. */
export interface Kept extends Structure {
  readonly nodes: (Node | undefined)[]
  readonly hostChanges: RowChanges
  readonly poolChanges: RowChanges
  /** Pool rows of every snapshot. */
  readonly snapshotPools: Map<string, readonly number[]>
  readonly tainted: Set<number>
  readonly bound: Set<string>
}

/** Records taken in between two turns of others: some milliseconds. */
const AT_ONCE = 2_000

/** The data for a structure with nothing placed. */
export function keepNothing(structure: Structure): Kept {
  const { hostNames, state } = structure
  const kept: Kept = {
    ...structure,
    nodes: hostNames.map((name) => state.nodes.get(name)),
    hostChanges: createRowChanges(),
    poolChanges: createRowChanges(),
    snapshotPools: new Map(),
    tainted: new Set(),
    bound: new Set(),
  }
  for (let row = 0; row < hostNames.length; row++) takeTaints(kept, row)
  return kept
}

/** A copy for a trial, which has yet to take in all that the trial has changed. */
export function keptFor(trial: StateView, kept: Kept): Kept {
  const { links, poolRows, pools } = kept
  return {
    state: trial,
    fleet: kept.fleet.clone(),
    hostNames: kept.hostNames,
    poolRows,
    pools: Array.from(poolRows, ([id, row]) => trial.hosts.candidate(id) ?? pools[row]!),
    nodes: [...kept.nodes],
    facts: [...kept.facts],
    capacities: [...kept.capacities],
    links: { ...links, ofNetwork: new Map(links.ofNetwork) },
    hostChanges: createRowChanges(),
    poolChanges: createRowChanges(),
    snapshotPools: new Map(kept.snapshotPools),
    tainted: new Set(kept.tainted),
    bound: new Set(kept.bound),
  }
}

/** Takes in every record of the state, in steps between which the state must not change. */
export function* takeEverything(structure: Structure): Generator<undefined, Kept> {
  const { state } = structure
  const kept = keepNothing(structure)
  function* takeAll(names: readonly string[], takeOne: (kept: Kept, name: string) => void) {
    for (let index = 0; index < names.length; index++) {
      if (index % AT_ONCE === 0) yield
      takeOne(kept, names[index]!)
    }
  }
  yield* takeAll(state.volumes.sortedIds(), takeVolume)
  yield* takeAll(state.snapshots.sortedIds(), takeSnapshot)
  takePools(kept)
  yield* takeAll(state.virtualMachines.sortedIds(), takeMachine)
  return kept
}

/** Takes in one record that changed and left the structure as it is. */
export function take(kept: Kept, { kind, id }: Change): void {
  switch (kind) {
    case 'node':
      return takeNode(kept, id)
    case 'inventory':
      return takeNode(kept, hostOfSection(id))
    case 'pool': {
      const row = kept.poolRows.get(id)!
      kept.poolChanges.note(row)
      return takePool(kept, row)
    }
    case 'volume':
      return takeVolume(kept, id)
    case 'snapshot':
      return takeSnapshot(kept, id)
    case 'virtualMachine':
      return takeMachine(kept, id)
    case 'network':
      return takeNetwork(kept, id)
    default:
  }
}

function takeNetwork({ links, state }: Kept, name: string): void {
  if (state.table('network').has(name)) links.ofNetwork.set(name, wayOf(state, name))
  else links.ofNetwork.delete(name)
}

function takeNode(kept: Kept, name: string): void {
  const { facts, fleet, nodes, state } = kept
  const row = fleet.hostRow(name)
  if (row < 0) return
  nodes[row] = state.nodes.get(name)
  facts[row] = readHostFacts(state, name)
  takeTaints(kept, row)
  kept.hostChanges.note(row)
  for (const pool of fleet.poolsOf(row)) kept.poolChanges.note(pool)
}

function takeTaints({ nodes, tainted }: Kept, row: number): void {
  if ((nodes[row]?.spec.taints ?? []).length > 0) tainted.add(row)
  else tainted.delete(row)
}

/** Sets each pool's capacity, after its contents are loaded. */
export function takePools(kept: Kept): void {
  for (let row = 0; row < kept.pools.length; row++) takePool(kept, row)
}

/** Sets the pool's capacity so that the part not used by volumes equals its provisionable space. */
function takePool({ fleet, pools }: Kept, row: number): void {
  const capacityBytes = promisableBytes(pools[row]!) + fleet.poolPromised[row]!
  if (fleet.poolCapacity[row] !== capacityBytes) fleet.setPoolCapacity(row, capacityBytes)
}

function takeVolume(kept: Kept, name: string): void {
  const { bound, fleet, poolRows, state } = kept
  const volume = state.volumes.get(name)
  const before = fleet.volumes.get(name)
  const rules = volume?.spec.rules
  if (rules && bindsOthers(rules)) bound.add(`volume/${name}`)
  else if (bound.size > 0) bound.delete(`volume/${name}`)
  const pools: number[] = []
  for (const { node, pool, role } of volume?.status.replicas ?? []) {
    const row = role === 'Diskful' ? poolRows.get(poolId(node, pool)) : undefined
    if (row !== undefined) pools.push(row)
  }
  if (volume) {
    const pinned = rules?.pinned === true || volume.meta.deletionRequestedAt !== undefined
    // An array that has grown holds memory for many more elements.
    const placed = { name, sizeBytes: volume.spec.sizeBytes, pools: pools.slice(), pinned }
    if (!sameData(before, placed)) fleet.putVolume(placed)
  } else fleet.removeVolume(name)
  for (const row of before?.pools ?? []) takePool(kept, row)
  for (const row of pools) takePool(kept, row)
}

function takeSnapshot(kept: Kept, name: string): void {
  const { poolRows, snapshotPools, state } = kept
  const before = snapshotPools.get(name) ?? []
  const replicas = state.snapshots.get(name)?.status.replicas ?? []
  const rows = replicas.flatMap(({ node, pool }) => poolRows.get(poolId(node, pool)) ?? [])
  if (rows.length > 0) snapshotPools.set(name, rows)
  else snapshotPools.delete(name)
  for (const row of [...before, ...rows]) takePool(kept, row)
}

/** Name in the fleet of the capacity a migrating VM has on the node it goes to. */
export function migrationName(machine: string): string {
  return `${machine}/migration`
}

/** Takes a VM out of a fleet, with the capacity it has where it goes. */
export function withoutMachine(fleet: Fleet, machine: string): void {
  for (const name of [machine, migrationName(machine)])
    if (fleet.machines.has(name)) fleet.removeMachine(name)
}

function takeMachine(kept: Kept, name: string): void {
  const { bound, fleet, state } = kept
  const machine = state.virtualMachines.get(name)
  const rules = machine?.spec.rules
  if (rules && bindsOthers(rules)) bound.add(`vm/${name}`)
  else if (bound.size > 0) bound.delete(`vm/${name}`)
  put(fleet, name, machine && placedMachine(kept, machine))
  put(fleet, migrationName(name), machine && placedMigration(kept, machine))
}

function put(fleet: Fleet, name: string, placed: PlacedMachine | undefined): void {
  if (placed) fleet.putMachine(placed)
  else if (fleet.machines.has(name)) fleet.removeMachine(name)
}

function placedMachine(kept: Kept, machine: VirtualMachine): PlacedMachine | undefined {
  const { fleet } = kept
  const { meta, spec, status } = machine
  const host = fleet.hostRow(status.node)
  if (host < 0) return undefined
  return {
    name: meta.name,
    host,
    standby: fleet.hostRow(status.standbyNode),
    amounts: amountsTaken(kept, machine, status.reserved),
    volumes: status.disks.map(({ volume }) => volume),
    pinned: spec.rules.pinned || status.targetNode !== '' || status.phase === 'Deleting',
  }
}

/** The reservation on a migration's target node. It has no volumes and never moves on its own. */
function placedMigration(kept: Kept, machine: VirtualMachine): PlacedMachine | undefined {
  const { meta, status } = machine
  const host = kept.fleet.hostRow(status.targetNode)
  if (host < 0) return undefined
  const amounts = amountsTaken(kept, machine, status.targetReserved ?? status.reserved)
  const name = migrationName(meta.name)
  return { name, host, standby: -1, amounts, volumes: [], pinned: true }
}

function amountsTaken(
  { fleet, links, state }: Kept,
  { meta, spec }: VirtualMachine,
  reserved: VirtualMachine['status']['reserved'],
): PlacedMachine['amounts'] {
  const sets = reserved ?? wouldReserve(state, meta, spec)
  const { amounts } = amountsOf(fleet, spec.compute, sets)
  const parts = networkReservations(spec.interfaces)
  return parts.length === 0 ? amounts : [...amounts, ...linkAmounts(state, fleet, links, parts)]
}

function wouldReserve(
  state: StateView,
  { tenant = '' }: VirtualMachine['meta'],
  spec: VirtualMachine['spec'],
) {
  return reservationFor(spec.compute, effectivePolicy(state, { tenant }).cpuOvercommitPercent)
}
