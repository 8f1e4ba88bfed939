/**
 * Updates the scheduler's capacity model from the cluster state, one changed resource at a time.
 */
import {
  type Node,
  type PlacementRules,
  sameData,
  type VirtualMachine,
} from '@keelson/shared/model'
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

/** The structure of a view, and the data that is updated as records change. */
export interface ViewData extends ViewStructure {
  readonly nodes: (Node | undefined)[]
  readonly nodeChanges: RowChanges
  readonly poolChanges: RowChanges
  /** The pool rows in which a snapshot or VM operation reserves space, by "<kind>/<name>". */
  readonly claimedPools: Map<string, readonly number[]>
  readonly tainted: Set<number>
  readonly bound: Set<string>
}

/** How many records are loaded between two yields: a few milliseconds of work. */
const RECORDS_PER_STEP = 2_000

/** Creates the scheduler's data for a cluster's nodes and pools, with no volumes or VMs yet. */
export function createEmptyViewData(structure: ViewStructure): ViewData {
  const { nodeNames, state } = structure
  const viewData: ViewData = {
    ...structure,
    nodes: nodeNames.map((name) => state.nodes.get(name)),
    nodeChanges: createRowChanges(),
    poolChanges: createRowChanges(),
    // The pools in which each snapshot or VM operation reserves space.
    claimedPools: new Map(),
    tainted: new Set(),
    // The workloads whose group or anti-affinity rules restrict where others may go.
    bound: new Set(),
  }

  for (let row = 0; row < nodeNames.length; row++) updateTaints(viewData, row)
  return viewData
}

/**
 * Copies the view data for a trial: a scratch copy of the cluster state on which changes are tried
 * out. Mutable parts are cloned, and the rest is shared. The caller must still apply the trial's
 * changes to the copy.
 */
export function cloneViewDataForTrial(trial: StateView, viewData: ViewData): ViewData {
  const { links, poolRows, pools } = viewData
  return {
    state: trial,
    fleet: viewData.fleet.clone(),
    nodeNames: viewData.nodeNames,
    poolRows,
    // A pool that the trial has deleted still has a row, which keeps the original's entry.
    pools: Array.from(poolRows, ([id, row]) => trial.nodeIndex.candidate(id) ?? pools[row]!),
    nodes: [...viewData.nodes],
    facts: [...viewData.facts],
    capacities: [...viewData.capacities],
    links: { ...links, pathByNetwork: new Map(links.pathByNetwork) },
    nodeChanges: createRowChanges(),
    poolChanges: createRowChanges(),
    claimedPools: new Map(viewData.claimedPools),
    tainted: new Set(viewData.tainted),
    bound: new Set(viewData.bound),
  }
}

/** Loads all volumes, snapshots and VMs. The state must not change while the generator yields. */
export function* loadAllRecords(structure: ViewStructure): Generator<undefined, ViewData> {
  const { state } = structure
  const viewData = createEmptyViewData(structure)

  function* loadInSteps(
    names: readonly string[],
    loadRecord: (viewData: ViewData, name: string) => void,
  ) {
    for (let index = 0; index < names.length; index++) {
      if (index % RECORDS_PER_STEP === 0) yield

      loadRecord(viewData, names[index]!)
    }
  }

  yield* loadInSteps(state.volumes.sortedIds(), updateVolume)
  yield* loadInSteps(state.snapshots.sortedIds(), updateSnapshot)
  updatePoolCapacities(viewData)
  yield* loadInSteps(state.virtualMachines.sortedIds(), updateVm)
  return viewData
}

/** Applies the change of a single record. The change must not affect the view's structure. */
export function applyRecordChange(viewData: ViewData, { kind, id }: Change): void {
  switch (kind) {
    case 'node':
      return updateNode(viewData, id)
    case 'inventory':
    case 'ovsBridge':
      return updateNode(viewData, nodeOfSection(id))
    case 'pool': {
      const row = viewData.poolRows.get(id)!
      viewData.poolChanges.note(row)
      return updatePoolCapacity(viewData, row)
    }
    case 'volume':
      return updateVolume(viewData, id)
    case 'snapshot':
      return updateSnapshot(viewData, id)
    case 'virtualMachine':
      return updateVm(viewData, id)
    case 'network':
      return updateNetwork(viewData, id)
    default:
  }
}

/** Records the bridge or tunnel (egress path) that a network uses, or forgets a deleted network. */
function updateNetwork({ links, state }: ViewData, name: string): void {
  if (state.table('network').has(name)) {
    links.pathByNetwork.set(name, networkEgressPath(state, name))
  } else {
    links.pathByNetwork.delete(name)
  }
}

/**
 * Rereads a node's record and hardware facts, and logs the node and its pools as changed, so that
 * cached filter results for them are evaluated again.
 */
function updateNode(viewData: ViewData, name: string): void {
  const { facts, fleet, nodes, state } = viewData
  const row = fleet.nodeRow(name)
  if (row < 0) return

  nodes[row] = state.nodes.get(name)
  facts[row] = readNodeFacts(state, name)
  updateTaints(viewData, row)
  viewData.nodeChanges.note(row)
  for (const pool of fleet.poolsOf(row)) viewData.poolChanges.note(pool)
}

function updateTaints({ nodes, tainted }: ViewData, row: number): void {
  if ((nodes[row]?.spec.taints ?? []).length > 0) tainted.add(row)
  else tainted.delete(row)
}

/** Sets each pool's capacity, after its contents are loaded. */
export function updatePoolCapacities(viewData: ViewData): void {
  for (let row = 0; row < viewData.pools.length; row++) updatePoolCapacity(viewData, row)
}

/**
 * Updates a pool's capacity in the scheduler's model. The scheduler computes free space as capacity
 * minus provisioned bytes, so the capacity is the space still available plus those bytes.
 */
function updatePoolCapacity({ fleet, pools }: ViewData, row: number): void {
  const capacityBytes = provisionableBytes(pools[row]!) + fleet.poolProvisioned[row]!
  if (fleet.poolCapacity[row] !== capacityBytes) fleet.setPoolCapacity(row, capacityBytes)
}

/**
 * Keeps a workload in `constrainingWorkloads` for as long as its group or anti-affinity rules
 * restrict where others may go. `rules` is undefined if it has none, or was deleted.
 */
function updateConstrainingWorkloads(
  { bound: constrainingWorkloads }: ViewData,
  kind: 'volume' | 'vm',
  name: string,
  rules: PlacementRules | undefined,
): void {
  if (rules && constrainsOthers(rules)) {
    constrainingWorkloads.add(`${kind}/${name}`)
  } else if (constrainingWorkloads.size > 0) {
    // The size check is only an optimization: it avoids building a key for an empty set.
    constrainingWorkloads.delete(`${kind}/${name}`)
  }
}

/**
 * Updates the scheduler's model after a volume was created, changed or deleted, including the
 * capacity of the pools that held or now hold its replicas.
 */
function updateVolume(viewData: ViewData, name: string): void {
  const { fleet, poolRows, state } = viewData
  const volume = state.volumes.get(name)
  const previous = fleet.volumes.get(name)

  const rules = volume?.spec.rules
  updateConstrainingWorkloads(viewData, 'volume', name, rules)

  const replicaPools: number[] = []
  for (const { node, pool, role } of volume?.status.replicas ?? []) {
    const row = role === 'Diskful' ? poolRows.get(poolId(node, pool)) : undefined
    if (row !== undefined) replicaPools.push(row)
  }

  if (volume) {
    const pinned = rules?.pinned === true || volume.meta.deletionRequestedAt !== undefined
    // Copied because an array that grew by push() holds memory for many more elements.
    const placed = { name, sizeBytes: volume.spec.sizeBytes, pools: replicaPools.slice(), pinned }
    if (!sameData(previous, placed)) fleet.putVolume(placed)
  } else {
    fleet.removeVolume(name)
  }

  for (const row of previous?.pools ?? []) updatePoolCapacity(viewData, row)
  for (const row of replicaPools) updatePoolCapacity(viewData, row)
}

/** Updates the capacity of a snapshot's pools after it was created, changed or deleted. */
function updateSnapshot(viewData: ViewData, name: string): void {
  updatePoolClaims(
    viewData,
    `snapshot/${name}`,
    viewData.state.snapshots.get(name)?.status.replicas ?? [],
  )
}

/**
 * Records the pools in which `subject`, a snapshot or a VM operation, now reserves space. Then
 * recomputes the capacity of these pools, and of the pools that it used before.
 */
function updatePoolClaims(
  viewData: ViewData,
  subject: string,
  locations: readonly { readonly node: string; readonly pool: string }[],
): void {
  const { claimedPools, poolRows } = viewData
  const previousRows = claimedPools.get(subject) ?? []
  const rows = locations.flatMap(({ node, pool }) => poolRows.get(poolId(node, pool)) ?? [])
  if (rows.length > 0) claimedPools.set(subject, rows)
  else claimedPools.delete(subject)

  for (const row of [...previousRows, ...rows]) updatePoolCapacity(viewData, row)
}

/** The name under which the fleet tracks a migrating VM's reservation on the target node. */
export function migrationName(vm: string): string {
  return `${vm}/migration`
}

/** Removes a VM from a fleet, including its reservation on a migration target. */
export function removeVmFromFleet(fleet: Fleet, vm: string): void {
  for (const name of [vm, migrationName(vm)]) {
    if (fleet.vms.has(name)) fleet.removeVm(name)
  }
}

/**
 * Updates the scheduler's model after a VM was created, changed or deleted: its reservations on its
 * node and on its migration target, and the pool space that its running operation reserves.
 */
function updateVm(viewData: ViewData, name: string): void {
  const { fleet, state } = viewData
  const vm = state.virtualMachines.get(name)
  updateConstrainingWorkloads(viewData, 'vm', name, vm?.spec.rules)

  putOrRemoveVm(fleet, name, vm && placedVm(viewData, vm))
  putOrRemoveVm(fleet, migrationName(name), vm && placedMigration(viewData, vm))
  updatePoolClaims(viewData, `vm/${name}`, vm ? reservedSpaceOf(vm) : [])
}

function putOrRemoveVm(fleet: Fleet, name: string, placed: PlacedVm | undefined): void {
  if (placed) fleet.putVm(placed)
  else if (fleet.vms.has(name)) fleet.removeVm(name)
}

/**
 * Converts a VM record to its entry in the scheduler's model; undefined if it has no known node.
 */
function placedVm(viewData: ViewData, vm: VirtualMachine): PlacedVm | undefined {
  const { fleet } = viewData
  const { meta, spec, status } = vm
  const node = fleet.nodeRow(status.node)
  if (node < 0) return undefined

  const isMigrating = status.targetNode !== ''
  return {
    name: meta.name,
    node,
    failoverNode: fleet.nodeRow(status.standbyNode),
    amounts: reservedAmounts(viewData, vm, status.reserved),
    volumes: status.disks.map(({ volume }) => volume),
    pinned: spec.rules.pinned || isMigrating || status.phase === 'Deleting',
  }
}

/**
 * Models the capacity that a VM reserves on the target node of its migration, clone or restore, as
 * a second, immovable VM without volumes or a failover node (-1). Undefined if there is no target.
 */
function placedMigration(viewData: ViewData, vm: VirtualMachine): PlacedVm | undefined {
  const { meta, status } = vm

  // `incoming` is undefined for a migration that has recorded no reservation on its target. The
  // VM then takes as much there as on its current node.
  const incoming = incomingCompute(vm)
  const node = viewData.fleet.nodeRow(incoming?.node ?? status.targetNode)
  if (node < 0) return undefined

  const amounts = reservedAmounts(viewData, vm, incoming?.reserved ?? status.reserved)
  const name = migrationName(meta.name)
  return { name, node, failoverNode: -1, amounts, volumes: [], pinned: true }
}

/**
 * The amount of each resource that a VM takes on a node, including link bandwidth. If no
 * reservation is recorded (`reserved`), it is computed from the VM's spec and the current policy.
 */
function reservedAmounts(
  { fleet, links, state }: ViewData,
  { meta, spec }: VirtualMachine,
  reserved: VirtualMachine['status']['reserved'],
): PlacedVm['amounts'] {
  const reservation = reserved ?? reservationFromPolicy(state, meta, spec)
  const { amounts } = reservationByColumn(fleet, spec.compute, reservation)

  const bandwidth = networkReservations(spec.interfaces)
  return bandwidth.length === 0
    ? amounts
    : [...amounts, ...linkAmounts(state, fleet, links, bandwidth)]
}

function reservationFromPolicy(
  state: StateView,
  { tenant = '' }: VirtualMachine['meta'],
  spec: VirtualMachine['spec'],
) {
  return reservationFor(spec.compute, effectivePolicy(state, { tenant }).cpuOvercommitPercent)
}
