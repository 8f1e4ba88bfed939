/**
 * Packs the VMs of lost nodes onto the remaining ones, by best fit decreasing. If a handful do not
 * fit that way, an exhaustive search makes the answer a proof.
 */
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { allowedRows } from './rules.ts'

/** The free capacity of each node, in the columns that `countedColumns` selects. */
export interface FreeCapacity {
  /** Indexes into `Fleet.columns`. */
  readonly columns: readonly number[]
  /** By position in `columns`, then node row. */
  readonly free: readonly Float64Array[]
  /** 1 for every node row that accepts no VMs. */
  readonly closed: Uint8Array
}

/** A VM that needs a node. */
export interface DisplacedVm {
  readonly vm: PlacedVm
  /** The VM's demand, by position in `FreeCapacity.columns`. */
  readonly needs: readonly number[]
  /** The node rows with the VM's data, if it requires local replicas. The mask applies as well. */
  readonly dataNodes: readonly number[] | undefined
  readonly mask: Uint8Array | undefined
  readonly priority: number
}

export interface RepackResult {
  /** Node row by VM name. */
  readonly nodes: ReadonlyMap<string, number>
  /** The VMs that did not fit. */
  readonly unplaced: readonly DisplacedVm[]
  /** Whether an exhaustive search proved that the VMs cannot all fit. */
  readonly exhausted: boolean
}

/**
 * The indexes of the resources (columns) that must suffice after a loss of nodes: those with a
 * failover reserve, or all if none has one.
 */
export function countedColumns({ columns }: Fleet): number[] {
  const all = columns.map((_, index) => index)
  const reserved = all.filter((index) => columns[index]!.reserve !== undefined)
  return reserved.length > 0 ? reserved : all
}

/**
 * Each node's free capacity in the `counted` resources, with the `lost` nodes marked as closed to
 * VMs. Failover reservations count as free, because this is the failure that they are kept for.
 */
export function capacityAfterLoss(
  { columns, nodeCount }: Fleet,
  lost: Uint8Array,
  counted: number[],
): FreeCapacity {
  const free = counted.map((column) => {
    const { capacity, used } = columns[column]!
    const freeByNode = new Float64Array(nodeCount)
    for (let node = 0; node < nodeCount; node++) freeByNode[node] = capacity[node]! - used[node]!
    return freeByNode
  })

  return { columns: counted, free, closed: lost }
}

/** A VM's total demand for each of the resources, such as memory and CPU, that `columns` lists. */
export function vmResourceNeeds({ amounts }: PlacedVm, columns: readonly number[]): number[] {
  return columns.map((column) => {
    let sum = 0
    for (const amount of amounts) {
      if (amount.column === column) sum += amount.amount
    }

    return sum
  })
}

/** Subtracts a VM's demand from a node's free capacity, or adds it back if `sign` is -1. */
export function takeCapacity(
  { free }: FreeCapacity,
  node: number,
  needs: readonly number[],
  sign: 1 | -1,
): void {
  for (let i = 0; i < needs.length; i++) free[i]![node]! -= sign * needs[i]!
}

/**
 * Whether a node accepts VMs and has enough free capacity for `needs`. A resource that is not
 * needed may be overcommitted.
 */
export function hasCapacity(
  { closed: unavailableNodes, free: freeByResource }: FreeCapacity,
  node: number,
  needs: readonly number[],
): boolean {
  if (unavailableNodes[node] === 1) return false

  for (let i = 0; i < needs.length; i++) {
    if (needs[i]! > 0 && freeByResource[i]![node]! < needs[i]!) return false
  }

  return true
}

/** Maximum VMs for an exhaustive search, and maximum placements that it evaluates. */
const MAX_EXHAUSTIVE_VMS = 24
const MAX_SEARCH_STEPS = 400_000

/**
 * Places as many displaced VMs as possible, and subtracts their demand from `freeCapacity`. In the
 * result, `exhausted` means that a complete search proved that they cannot all fit.
 */
export function repackVms(freeCapacity: FreeCapacity, vms: readonly DisplacedVm[]): RepackResult {
  // First try best fit, largest VM first. `scale` makes different resources comparable.
  const scale = freeCapacity.free.map(largestOf)
  const bySize = [...vms].sort((a, b) => sizeOf(b, scale) - sizeOf(a, scale))
  const greedy = placeByBestFit(freeCapacity, bySize, scale)
  if (greedy.unplaced.length === 0) return { ...greedy, exhausted: false }

  undoPlacements(freeCapacity, vms, greedy.nodes)

  // For a few VMs, try every assignment. Failing that, give the capacity to high priorities first.
  if (vms.length <= MAX_EXHAUSTIVE_VMS) {
    const { exhausted, nodes } = searchExhaustively(freeCapacity, bySize)
    if (nodes) return { nodes, unplaced: [], exhausted: false }
    return { ...placeByBestFit(freeCapacity, byPriority(bySize), scale), exhausted }
  }

  return { ...placeByBestFit(freeCapacity, byPriority(bySize), scale), exhausted: false }
}

/** The largest value, but at least 1, so that it is a safe divisor. */
function largestOf(values: Float64Array): number {
  let largest = 1
  for (let index = 0; index < values.length; index++) {
    if (values[index]! > largest) largest = values[index]!
  }

  return largest
}

/** Gives the demand of each VM that has an entry in `nodes` back to that node's free capacity. */
function undoPlacements(
  freeCapacity: FreeCapacity,
  vms: readonly DisplacedVm[],
  nodes: ReadonlyMap<string, number>,
): void {
  for (const { vm, needs } of vms) {
    const node = nodes.get(vm.name)
    if (node !== undefined) takeCapacity(freeCapacity, node, needs, -1)
  }
}

/** The sort is stable, so within one priority the biggest VMs stay first. */
function byPriority(vms: readonly DisplacedVm[]): DisplacedVm[] {
  return [...vms].sort((a, b) => b.priority - a.priority)
}

/** A VM's size for sorting: its largest demand for any resource, relative to `scale`. */
function sizeOf({ needs }: DisplacedVm, scale: readonly number[]): number {
  let size = 0
  for (let i = 0; i < needs.length; i++) size = Math.max(size, needs[i]! / scale[i]!)
  return size
}

/**
 * Places each VM, in order, on the node where it fits most tightly, and subtracts its demand from
 * `freeCapacity`. Returns the node of each placed VM, and the VMs that fit nowhere.
 */
function placeByBestFit(
  freeCapacity: FreeCapacity,
  vms: readonly DisplacedVm[],
  scale: readonly number[],
): Pick<RepackResult, 'nodes' | 'unplaced'> {
  const nodes = new Map<string, number>()
  const unplaced: DisplacedVm[] = []
  let previous: { displaced: DisplacedVm; node: number } | undefined
  for (const displaced of vms) {
    // The best-fit node only gets tighter, so it is also the best for the next identical VM.
    const identicalVmNode =
      previous && areInterchangeable(previous.displaced, displaced) ? previous.node : -1

    const fitsOnSameNode =
      identicalVmNode >= 0 && hasCapacity(freeCapacity, identicalVmNode, displaced.needs)

    const node = fitsOnSameNode ? identicalVmNode : bestFitNode(freeCapacity, displaced, scale)
    if (node < 0) {
      unplaced.push(displaced)
    } else {
      nodes.set(displaced.vm.name, node)
      takeCapacity(freeCapacity, node, displaced.needs, 1)
      previous = { displaced, node }
    }
  }

  return { nodes, unplaced }
}

/**
 * Whether two VMs have the same demand and the same allowed nodes (`mask`), and neither is tied to
 * the nodes with its data.
 */
function areInterchangeable(a: DisplacedVm, b: DisplacedVm): boolean {
  if (a.mask !== b.mask || a.dataNodes || b.dataNodes) return false
  return a.needs.every((need, index) => need === b.needs[index])
}

/**
 * Of the allowed nodes on which a VM fits, the one with the least free capacity; -1 if there is
 * none. Each resource is divided by its `scale`, so that different units can be added up.
 */
function bestFitNode(
  freeCapacity: FreeCapacity,
  displaced: DisplacedVm,
  scale: readonly number[],
): number {
  let best = -1
  let leastSpare = Infinity

  const consider = (node: number) => {
    // The candidates may be the VM's data nodes, which its rules need not allow.
    const isForbidden = displaced.mask && displaced.mask[node] !== 1
    if (isForbidden) return
    if (!hasCapacity(freeCapacity, node, displaced.needs)) return

    let spare = 0
    for (let i = 0; i < scale.length; i++) spare += freeCapacity.free[i]![node]! / scale[i]!
    if (spare >= leastSpare) return

    best = node
    leastSpare = spare
  }

  // Scan only the nodes with the VM's data, or those that its rules allow, if it is so restricted.
  const candidates = displaced.dataNodes ?? (displaced.mask && allowedRows(displaced.mask))
  if (candidates) {
    for (const node of candidates) consider(node)
  } else {
    const nodeCount = freeCapacity.closed.length
    for (let node = 0; node < nodeCount; node++) consider(node)
  }

  return best
}

/**
 * Backtracks to find a node for every VM. On success, returns the `nodes` by VM name and leaves
 * their demand subtracted from `freeCapacity`. On failure, `exhausted` is true if every assignment
 * was ruled out, and false if the search gave up after MAX_SEARCH_STEPS.
 */
function searchExhaustively(
  freeCapacity: FreeCapacity,
  vms: readonly DisplacedVm[],
): { nodes: Map<string, number> | undefined; exhausted: boolean } {
  const nodes = new Map<string, number>()
  const constrained = vms.filter(
    ({ mask: allowedNodes, dataNodes }) => allowedNodes !== undefined || dataNodes !== undefined,
  )

  const allVmsMayGoAnywhere = constrained.length === 0
  const someVmMayGoAnywhere = constrained.length < vms.length

  // Only unconstrained VMs use this list, so it is not built if there are none.
  const allNodes = someVmMayGoAnywhere ? Array.from(freeCapacity.closed, (_, node) => node) : []

  let stepsLeft = MAX_SEARCH_STEPS

  /**
   * Tries to place all VMs from `index` onward. Returns false, with the free capacity restored, if
   * they do not fit or the step budget runs out.
   */
  function placeFrom(index: number): boolean {
    if (index === vms.length) return true

    const { vm, mask: allowedNodes, dataNodes, needs } = vms[index]!
    const tried = new Set<string>()
    // The nodes with the VM's data if it needs them, or else all nodes that its rules allow.
    const candidates = dataNodes ?? (allowedNodes && allowedRows(allowedNodes)) ?? allNodes
    for (const node of candidates) {
      if (--stepsLeft < 0) return false

      const isForbidden = allowedNodes && allowedNodes[node] !== 1
      if (isForbidden || !hasCapacity(freeCapacity, node, needs)) continue

      // If every VM may go anywhere, nodes with equal free capacity are interchangeable.
      const equivalenceKey = allVmsMayGoAnywhere
        ? freeCapacity.free.map((freeByNode) => freeByNode[node]).join(' ')
        : String(node)
      if (tried.has(equivalenceKey)) continue

      tried.add(equivalenceKey)
      takeCapacity(freeCapacity, node, needs, 1)
      nodes.set(vm.name, node)
      if (placeFrom(index + 1)) return true

      // The remaining VMs did not fit, so give the capacity back and try the next node. The
      // entry in `nodes` may stay: any later placement of this VM overwrites it.
      takeCapacity(freeCapacity, node, needs, -1)
    }

    return false
  }

  const found = placeFrom(0)
  return { nodes: found ? nodes : undefined, exhausted: !found && stepsLeft >= 0 }
}
