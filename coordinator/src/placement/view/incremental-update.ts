/**
 * Updates the scheduler's capacity model from the cluster state, one changed resource at a time.
 */
import { type Node, sameData, type VirtualMachine } from '@keelson/shared/model'
import type { Change, StateView } from '../../state/index.ts'
import { incomingCompute, poolId, reservedSpaceOf } from '../../state/index.ts'
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { effectivePolicy } from '../policy/index.ts'
import { constrainsOthers } from './constrains-others.ts'
import { networkReservations } from './demands.ts'
import { linkAmounts } from './link-columns.ts'
import { createRowChanges, type RowChanges } from './masks.ts'
import { networkEgressPath } from './networks.ts'
import { readNodeFacts } from './node-facts.ts'
import { provisionableBytes } from './pool-space.ts'
import { reservationByColumn, reservationFor } from './reservation.ts'
import { nodeOfSection, type ViewStructure } from './structure.ts'

/** The derived data of a view. */
export interface ViewData extends ViewStructure {
  readonly nodes: (Node | undefined)[]
  readonly nodeChanges: RowChanges
  readonly poolChanges: RowChanges
  /** By subject, the pool rows in which a snapshot or a VM's operation takes space. */
  readonly claimedPools: Map<string, readonly number[]>
  readonly tainted: Set<number>
  readonly bound: Set<string>
}

/** Records taken in between two turns of others: some milliseconds. */
const AT_ONCE = 2_000

/** The data for a structure with nothing placed. */
export function createEmptyViewData(structure: ViewStructure): ViewData {
  const { nodeNames, state } = structure
  const kept: ViewData = {
    ...structure,
    nodes: nodeNames.map((name) => state.nodes.get(name)),
    nodeChanges: createRowChanges(),
    poolChanges: createRowChanges(),
    claimedPools: new Map(),
    tainted: new Set(),
    bound: new Set(),
  }

  for (let row = 0; row < nodeNames.length; row++) takeTaints(kept, row)
  return kept
}

/** A copy for a trial, which has yet to take in all that the trial has changed. */
export function cloneViewDataForTrial(trial: StateView, kept: ViewData): ViewData {
  const { links, poolRows, pools } = kept
  return {
    state: trial,
    fleet: kept.fleet.clone(),
    nodeNames: kept.nodeNames,
    poolRows,
    pools: Array.from(poolRows, ([id, row]) => trial.nodeIndex.candidate(id) ?? pools[row]!),
    nodes: [...kept.nodes],
    facts: [...kept.facts],
    capacities: [...kept.capacities],
    links: { ...links, ofNetwork: new Map(links.ofNetwork) },
    nodeChanges: createRowChanges(),
    poolChanges: createRowChanges(),
    claimedPools: new Map(kept.claimedPools),
    tainted: new Set(kept.tainted),
    bound: new Set(kept.bound),
  }
}

/** Takes in every record of the state, in steps between which the state must not change. */
export function* loadAllRecords(structure: ViewStructure): Generator<undefined, ViewData> {
  const { state } = structure
  const kept = createEmptyViewData(structure)

  function* takeAll(names: readonly string[], takeOne: (kept: ViewData, name: string) => void) {
    for (let index = 0; index < names.length; index++) {
      if (index % AT_ONCE === 0) yield

      takeOne(kept, names[index]!)
    }
  }

  yield* takeAll(state.volumes.sortedIds(), takeVolume)
  yield* takeAll(state.snapshots.sortedIds(), takeSnapshot)
  updatePoolCapacities(kept)
  yield* takeAll(state.virtualMachines.sortedIds(), takeVm)
  return kept
}

/** Takes in one record that changed and left the structure as it is. */
export function applyRecordChange(kept: ViewData, { kind, id }: Change): void {
  switch (kind) {
    case 'node':
      return takeNode(kept, id)
    case 'inventory':
      return takeNode(kept, nodeOfSection(id))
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
      return takeVm(kept, id)
    case 'network':
      return takeNetwork(kept, id)
    default:
  }
}

function takeNetwork({ links, state }: ViewData, name: string): void {
  if (state.table('network').has(name)) links.ofNetwork.set(name, networkEgressPath(state, name))
  else links.ofNetwork.delete(name)
}

function takeNode(kept: ViewData, name: string): void {
  const { facts, fleet, nodes, state } = kept
  const row = fleet.nodeRow(name)
  if (row < 0) return

  nodes[row] = state.nodes.get(name)
  facts[row] = readNodeFacts(state, name)
  takeTaints(kept, row)
  kept.nodeChanges.note(row)
  for (const pool of fleet.poolsOf(row)) kept.poolChanges.note(pool)
}

function takeTaints({ nodes, tainted }: ViewData, row: number): void {
  if ((nodes[row]?.spec.taints ?? []).length > 0) tainted.add(row)
  else tainted.delete(row)
}

/** Sets each pool's capacity, after its contents are loaded. */
export function updatePoolCapacities(kept: ViewData): void {
  for (let row = 0; row < kept.pools.length; row++) takePool(kept, row)
}

/** Sets the pool's capacity so that the part not used by volumes equals its provisionable space. */
function takePool({ fleet, pools }: ViewData, row: number): void {
  const capacityBytes = provisionableBytes(pools[row]!) + fleet.poolPromised[row]!
  if (fleet.poolCapacity[row] !== capacityBytes) fleet.setPoolCapacity(row, capacityBytes)
}

function takeVolume(kept: ViewData, name: string): void {
  const { bound, fleet, poolRows, state } = kept
  const volume = state.volumes.get(name)
  const before = fleet.volumes.get(name)
  const rules = volume?.spec.rules
  if (rules && constrainsOthers(rules)) bound.add(`volume/${name}`)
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
  } else {
    fleet.removeVolume(name)
  }

  for (const row of before?.pools ?? []) takePool(kept, row)
  for (const row of pools) takePool(kept, row)
}

function takeSnapshot(kept: ViewData, name: string): void {
  takeClaims(kept, `snapshot/${name}`, kept.state.snapshots.get(name)?.status.replicas ?? [])
}

function takeClaims(
  kept: ViewData,
  subject: string,
  places: readonly { readonly node: string; readonly pool: string }[],
): void {
  const { claimedPools, poolRows } = kept
  const before = claimedPools.get(subject) ?? []
  const rows = places.flatMap(({ node, pool }) => poolRows.get(poolId(node, pool)) ?? [])
  if (rows.length > 0) claimedPools.set(subject, rows)
  else claimedPools.delete(subject)

  for (const row of [...before, ...rows]) takePool(kept, row)
}

/** Name in the fleet of the capacity a migrating VM has on the node it goes to. */
export function migrationName(vm: string): string {
  return `${vm}/migration`
}

/** Takes a VM out of a fleet, with the capacity it has where it goes. */
export function withoutVm(fleet: Fleet, vm: string): void {
  for (const name of [vm, migrationName(vm)]) {
    if (fleet.vms.has(name)) fleet.removeVm(name)
  }
}

function takeVm(kept: ViewData, name: string): void {
  const { bound, fleet, state } = kept
  const vm = state.virtualMachines.get(name)
  const rules = vm?.spec.rules
  if (rules && constrainsOthers(rules)) bound.add(`vm/${name}`)
  else if (bound.size > 0) bound.delete(`vm/${name}`)

  put(fleet, name, vm && placedVm(kept, vm))
  put(fleet, migrationName(name), vm && placedMigration(kept, vm))
  takeClaims(kept, `vm/${name}`, vm ? reservedSpaceOf(vm) : [])
}

function put(fleet: Fleet, name: string, placed: PlacedVm | undefined): void {
  if (placed) fleet.putVm(placed)
  else if (fleet.vms.has(name)) fleet.removeVm(name)
}

function placedVm(kept: ViewData, vm: VirtualMachine): PlacedVm | undefined {
  const { fleet } = kept
  const { meta, spec, status } = vm
  const node = fleet.nodeRow(status.node)
  if (node < 0) return undefined
  return {
    name: meta.name,
    node,
    failoverNode: fleet.nodeRow(status.standbyNode),
    amounts: amountsTaken(kept, vm, status.reserved),
    volumes: status.disks.map(({ volume }) => volume),
    pinned: spec.rules.pinned || status.targetNode !== '' || status.phase === 'Deleting',
  }
}

/** The reservation on the node that waits for the VM. It has no volumes and never moves. */
function placedMigration(kept: ViewData, vm: VirtualMachine): PlacedVm | undefined {
  const { meta, status } = vm
  const incoming = incomingCompute(vm)
  const node = kept.fleet.nodeRow(incoming?.node ?? status.targetNode)
  if (node < 0) return undefined

  const amounts = amountsTaken(kept, vm, incoming?.reserved ?? status.reserved)
  const name = migrationName(meta.name)
  return { name, node, failoverNode: -1, amounts, volumes: [], pinned: true }
}

function amountsTaken(
  { fleet, links, state }: ViewData,
  { meta, spec }: VirtualMachine,
  reserved: VirtualMachine['status']['reserved'],
): PlacedVm['amounts'] {
  const sets = reserved ?? wouldReserve(state, meta, spec)
  const { amounts } = reservationByColumn(fleet, spec.compute, sets)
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
