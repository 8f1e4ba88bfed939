/**
 * Presents the cluster state with hypothetical resources added or replaced, without changing it.
 */
import {
  type HardwareSection,
  isThin,
  type Node,
  type StoragePool,
  takesNewWork,
} from '@keelson/shared/model'
import {
  createTable,
  type PolicyHistory,
  type PoolCandidate,
  poolId,
  type ReadonlyTable,
  type StateView,
} from '../../state/index.ts'

/** Records to add to a state or to replace in it, by ID. */
export interface Overlay {
  readonly nodes?: ReadonlyMap<string, Node>
  /** Pools that the state does not have. */
  readonly pools?: ReadonlyMap<string, StoragePool>
  readonly inventory?: ReadonlyMap<string, HardwareSection>
  readonly policies?: ReadonlyMap<string, PolicyHistory>
}

/**
 * Returns a view of the state with the overlay's records added or replaced. `state` is unchanged.
 */
export function overlayState(state: StateView, overlay: Overlay): StateView {
  const { inventory, nodes, policies, pools } = overlay

  // The index of placement candidates (pools with their node and usage) must reflect the overlay.
  const existing = state.nodeIndex
    .candidates()
    .map((candidate) => withOverlaidNode(candidate, nodes))

  const added = [...(pools?.values() ?? [])].map((pool) => candidateOf(pool, nodes))
  const candidates = [...existing, ...added]
  const candidatesById = new Map(candidates.map((candidate) => [idOf(candidate.pool), candidate]))

  // For each node that gains a pool, the IDs of its existing and added pools.
  const poolIdsByNode = new Map<string, Set<string>>()
  for (const [id, { spec }] of pools ?? []) {
    const ids = poolIdsByNode.get(spec.node) ?? new Set(state.nodeIndex.poolsOn(spec.node))
    poolIdsByNode.set(spec.node, ids.add(id))
  }

  return {
    ...state,
    nodes: overlayTable(state.nodes, nodes),
    pools: overlayTable(state.pools, pools),
    inventory: overlayTable(state.inventory, inventory),
    policies: overlayTable(state.policies, policies),
    nodeIndex: {
      ...state.nodeIndex,
      candidates: () => candidates,
      candidate: (id) => candidatesById.get(id),
      poolsOn: (node) => poolIdsByNode.get(node) ?? state.nodeIndex.poolsOn(node),
    },
  }
}

function idOf({ meta, spec }: StoragePool): string {
  return poolId(spec.node, meta.name)
}

/** Updates a pool's placement candidate if the overlay replaces the record of the pool's node. */
function withOverlaidNode(candidate: PoolCandidate, nodes: Overlay['nodes']): PoolCandidate {
  const node = nodes?.get(candidate.pool.spec.node)
  return node ? { ...candidate, node, open: isOpen(candidate.pool, node) } : candidate
}

/** Whether a pool accepts new replicas: it is ready, and its node is online and schedulable. */
function isOpen(pool: StoragePool, node: Node | undefined): boolean {
  if (pool.status.phase !== 'Ready') return false
  return node?.status.phase === 'Online' && takesNewWork(node)
}

/** The scheduler's entry for a hypothetical pool. The pool is empty, so its usage is 0. */
function candidateOf(pool: StoragePool, nodes: Overlay['nodes']): PoolCandidate {
  const node = nodes?.get(pool.spec.node)
  return {
    pool,
    node,
    open: isOpen(pool, node),
    thin: isThin(pool.spec.kind),
    totalBytes: pool.status.totalBytes,
    freeBytes: pool.status.freeBytes,
    overcommitPercent: pool.spec.overcommitPercent,
    promisedBytes: 0,
    allocatedBytes: 0,
    unmadeBytes: 0,
    incomingBytes: 0,
    replicaCount: 0,
  }
}

/** A table with `records` added to, or replacing, those of `base`. `base` is unchanged. */
function overlayTable<T>(
  base: ReadonlyTable<T>,
  records: ReadonlyMap<string, T> = new Map(),
): ReadonlyTable<T> {
  if (records.size === 0) return base

  const table = createTable(base)
  for (const [id, record] of records) table.set(id, record)
  return table
}
