/**
 * Computes where the placement rules let a rebalance move each VM or volume, regardless of free
 * capacity.
 */
import type { DomainRule, Fleet } from '../fleet/index.ts'
import type { MoveRules, MoveUnit, UnitPlacement } from './units.ts'

/** The rows of a VM's node and of its failover node. */
export interface VmNodePair {
  readonly node: number
  readonly failoverNode: number
}

/**
 * The allowed placements of units. Masks are computed once, except those of `dynamic` VMs and
 * volumes, which follow the fleet as the search changes it.
 */
export interface AllowedPlacements {
  /** Whether the unit has a VM or volume that is not pinned. */
  movable(unit: MoveUnit): boolean
  /** Nodes with a replica. */
  replicaNodes(placement: UnitPlacement): readonly number[]
  /** Whether a node has a replica. */
  hasReplicaOn(placement: UnitPlacement, node: number): boolean
  /**
   * The replicas after moving those on `from` to `to`: for all of a VM's volumes if they belong
   * together, otherwise only for the given volume. Undefined if a rule forbids it.
   */
  relocateReplicas(
    unit: MoveUnit,
    pools: UnitPlacement['pools'],
    move: ReplicaRelocation,
  ): UnitPlacement['pools'] | undefined
  /** Whether the replicas of a volume may go from some pools to others in one step. */
  allows(
    unit: MoveUnit,
    volume: number,
    before: readonly number[],
    after: readonly number[],
  ): boolean
  /**
   * The allowed pairs of node and failover node for a VM that is now at `placement`, once its
   * replicas are in `pools`.
   */
  vmNodePairs(
    unit: MoveUnit,
    placement: UnitPlacement,
    pools: UnitPlacement['pools'],
  ): readonly VmNodePair[]
}

/** Replicas that leave a node for another. */
export interface ReplicaRelocation {
  readonly from: number
  readonly to: number
  /** Only this volume; -1 moves all that have a replica on `from`. */
  readonly volume: number
}

/** The inputs for computing allowed placements. */
export interface AllowedPlacementOptions {
  /** The working fleet. The search keeps it current if any rule is dynamic. */
  readonly fleet: Fleet
  readonly rules: MoveRules
  readonly units: readonly MoveUnit[]
  /** The current placement of each unit, which the search updates in place. */
  readonly places: readonly UnitPlacement[]
  /** 1 for participating nodes; undefined for all. */
  readonly nodes: Uint8Array | undefined
  /** The provisioned fraction of a pool's capacity. */
  readonly fullness: (pool: number) => number
}

const NO_VM_NODES: readonly VmNodePair[] = [{ node: -1, failoverNode: -1 }]

/**
 * Creates the checks for where the placement rules let a rebalance move each unit (a VM with its
 * own volumes, or a single volume). Capacity is not checked here. Nodes and pools are indexes, and
 * -1 means none. A mask has 1 for each allowed node or pool; an undefined mask allows all.
 */
export function createAllowedPlacements(options: AllowedPlacementOptions): AllowedPlacements {
  const { fleet, fullness, nodes, places, rules, units } = options
  const { nodeCount, lossDomains, poolNode } = fleet
  const everyNode = Array.from({ length: nodeCount }, (_, node) => node)
  const vmMasks = new Map<string, Uint8Array | undefined>()
  const poolMasks = new Map<string, Uint8Array | undefined>()

  /** The nodes that a VM may use. Cached, unless they depend on other placements (`dynamic`). */
  function vmMask({ dynamic, vm }: MoveUnit): Uint8Array | undefined {
    const { name } = vm!
    if (dynamic || !vmMasks.has(name)) vmMasks.set(name, rules.vmNodes(name, fleet))
    return vmMasks.get(name)
  }

  /**
   * The pools that a volume may use. Cached, unless they depend on other placements (`dynamic`).
   */
  function poolMask(unit: MoveUnit, volume: number): Uint8Array | undefined {
    const { dynamic, name } = unit.volumes[volume]!
    if (dynamic || !poolMasks.has(name)) poolMasks.set(name, rules.volumePools(name, fleet))
    return poolMasks.get(name)
  }

  const participates = (node: number) => !nodes || nodes[node] === 1

  /** The pools on a node that the unit's volume with this index may use. */
  function poolsFor(unit: MoveUnit, volume: number, node: number): readonly number[] {
    const mask = poolMask(unit, volume)
    return fleet.poolsOf(node).filter((pool) => !mask || mask[pool] === 1)
  }

  /**
   * The nodes that have a replica of every volume of the VM: its own volumes, which are in `pools`,
   * and those that it shares with other VMs. For a VM without volumes, all nodes.
   */
  function nodesWithAllVolumes(unit: MoveUnit, pools: UnitPlacement['pools']): readonly number[] {
    // A shared volume is a unit of its own, in which it is the only volume.
    const sharedVolumePools = unit.shared.map((row) => places[row]!.pools[0]!)
    const [firstVolumePools, ...otherVolumes] = [...pools, ...sharedVolumePools]
    if (!firstVolumePools) return everyNode

    const hasOtherVolumes = (node: number) =>
      otherVolumes.every((replicaPools) => replicaPools.some((pool) => poolNode[pool] === node))

    return firstVolumePools.map((pool) => poolNode[pool]!).filter(hasOtherVolumes)
  }

  /**
   * Lists the allowed pairs of node and failover node (-1 for none) for a VM that is now at
   * `placement`, once its replicas are in `pools`. The VM may keep its current nodes even if its
   * node filters now reject them.
   */
  function vmNodePairs(
    unit: MoveUnit,
    placement: UnitPlacement,
    pools: UnitPlacement['pools'],
  ): readonly VmNodePair[] {
    // A volume without its own VM gets one placeholder pair, or none if `pools` is not allowed.
    if (!unit.vm) return keepsLocalityOfSharingVms(unit, pools) ? NO_VM_NODES : []

    const dataNodes = nodesWithAllVolumes(unit, pools)
    const mask = vmMask(unit)
    const isAllowed = (node: number) => participates(node) && (!mask || mask[node] === 1)

    // Callers pass the placement's own array to ask for steps that leave the replicas in place.
    const replicasStay = pools === placement.pools

    const pairs: VmNodePair[] = []
    for (const node of candidateNodes(unit, placement, dataNodes, replicasStay)) {
      if (node !== placement.node && !isAllowed(node)) continue

      const nothingElseMoves = replicasStay && node === placement.node
      const failoverNodes = candidateFailoverNodes(
        unit,
        placement,
        dataNodes,
        nothingElseMoves,
        node,
      )

      for (const failoverNode of failoverNodes) {
        const hasFailoverNode = failoverNode >= 0
        const wouldFailWithVm = hasFailoverNode && lossDomains[failoverNode] === lossDomains[node]
        if (wouldFailWithVm) continue

        const isNewFailoverNode = hasFailoverNode && failoverNode !== placement.failoverNode
        if (isNewFailoverNode && !isAllowed(failoverNode)) continue

        pairs.push({ node, failoverNode })
      }
    }

    return pairs
  }

  /**
   * The nodes to consider for a VM, given its data locality. `dataNodes` have a replica of all its
   * volumes, and `replicasStay` is true if this step moves no replica.
   */
  function candidateNodes(
    { locality, vm }: MoveUnit,
    { node }: UnitPlacement,
    dataNodes: readonly number[],
    replicasStay: boolean,
  ): readonly number[] {
    // The VM cannot move, so the step must not take away local replicas that the VM requires.
    if (vm!.pinned || !participates(node)) {
      const canStay = locality !== 'Required' || dataNodes.includes(node) || replicasStay
      return canStay ? [node] : []
    }

    if (locality === 'Required') return dataNodes

    // A VM that ignores locality may go anywhere, but not in the same step as a replica.
    if (locality === 'Ignored') return replicasStay ? everyNode : [node]

    // Preferred locality: the VM moves to its data, or stays where it is.
    return dataNodes.includes(node) ? dataNodes : [...dataNodes, node]
  }

  /**
   * The failover nodes to consider for a VM that would run on `node`; -1 means no failover node.
   * `dataNodes` have a replica of all its volumes. `nothingElseMoves` is true if this step moves
   * neither the VM nor a replica.
   */
  function candidateFailoverNodes(
    { failoverMode }: MoveUnit,
    placement: UnitPlacement,
    dataNodes: readonly number[],
    nothingElseMoves: boolean,
    node: number,
  ): readonly number[] {
    if (failoverMode === 'None') return [-1]

    // A VM that has no failover node yet may gain one, but does not have to.
    if (placement.failoverNode < 0) {
      return [-1, ...(failoverMode === 'Replica' ? dataNodes : everyNode)]
    }

    // The mode 'Replica' needs the VM's data on the failover node. Otherwise any node would do, but
    // all nodes are tried only in a step that changes nothing else.
    if (failoverMode === 'Replica') return dataNodes
    if (nothingElseMoves) return everyNode

    // If the VM moves into its failover node's domain, its previous node takes over that role.
    return lossDomains[placement.failoverNode] === lossDomains[node]
      ? [placement.node]
      : [placement.failoverNode]
  }

  /**
   * Whether a shared volume may move to `pools`: each VM that uses it must keep a replica on its
   * node and on its failover node, if its rules require that.
   */
  function keepsLocalityOfSharingVms(
    { users: sharingVms }: MoveUnit,
    pools: UnitPlacement['pools'],
  ): boolean {
    // A shared volume is the only volume of its unit.
    const replicaPools = pools[0]!
    const hasReplicaOn = (node: number) => replicaPools.some((pool) => poolNode[pool] === node)

    return sharingVms.every((unitRow) => {
      const { locality, failoverMode } = units[unitRow]!
      const { node, failoverNode } = places[unitRow]!
      if (locality === 'Required' && !hasReplicaOn(node)) return false

      const failoverNeedsReplica = failoverMode === 'Replica' && failoverNode >= 0
      return !failoverNeedsReplica || hasReplicaOn(failoverNode)
    })
  }

  /** The distinct nodes that hold a replica of any volume in the placement. */
  function replicaNodesOf({ pools }: UnitPlacement): readonly number[] {
    const replicaNodes: number[] = []
    for (const replicaPools of pools) {
      for (const pool of replicaPools) {
        const node = poolNode[pool]!
        if (!replicaNodes.includes(node)) replicaNodes.push(node)
      }
    }

    return replicaNodes
  }

  /**
   * Returns each volume's pools after moving its replica from node `from` to the emptiest allowed
   * pool on node `to`. Only the volume with index `onlyVolume` moves, or all if that is -1. Returns
   * undefined if a rule forbids the move.
   */
  function relocateReplicas(
    unit: MoveUnit,
    pools: UnitPlacement['pools'],
    { from, to, volume: onlyVolume }: ReplicaRelocation,
  ) {
    if (from === to || !participates(from) || !participates(to)) return undefined

    const after = [...pools]
    for (let volumeIndex = 0; volumeIndex < pools.length; volumeIndex++) {
      if (onlyVolume >= 0 && volumeIndex !== onlyVolume) continue

      const replicaPools = pools[volumeIndex]!
      const replicaIndex = replicaPools.findIndex((pool) => poolNode[pool] === from)
      if (replicaIndex < 0) continue

      const targetPool = emptiestPool(poolsFor(unit, volumeIndex, to))
      if (targetPool < 0) return undefined

      after[volumeIndex] = replicaPools.with(replicaIndex, targetPool)
      if (!allowsReplicaMove(unit, volumeIndex, replicaPools, after[volumeIndex]!)) return undefined
    }

    return after
  }

  /** The pool with the lowest provisioned fraction; -1 if the list is empty. */
  function emptiestPool(pools: readonly number[]): number {
    let best = -1
    for (const pool of pools) {
      if (best < 0 || fullness(pool) < fullness(best)) best = pool
    }

    return best
  }

  /**
   * Whether a volume's replicas may move from the pools `before` to the pools `after`. The volume
   * must not be pinned, each new pool must be allowed, no two replicas may share a node, and no
   * failure domain rule may be violated more than before.
   */
  function allowsReplicaMove(
    unit: MoveUnit,
    volume: number,
    before: readonly number[],
    after: readonly number[],
  ): boolean {
    const { pinned, spread } = unit.volumes[volume]!
    if (pinned) return false

    const mask = poolMask(unit, volume)
    for (const [index, pool] of after.entries()) {
      const isForbiddenPool = mask !== undefined && mask[pool] !== 1
      if (isForbiddenPool && !before.includes(pool)) return false

      for (let other = 0; other < index; other++) {
        const sharesNode = poolNode[after[other]!] === poolNode[pool]
        if (sharesNode) return false
      }
    }

    return spread.every((rule) => countViolations(rule, after) <= countViolations(rule, before))
  }

  /**
   * How badly replicas in `pools` violate a failure domain rule; 0 if they satisfy it. The mode
   * 'Same' counts each domain beyond the first. Otherwise, each replica beyond `maximumPerDomain`
   * in its domain counts.
   */
  function countViolations(
    { domains, maximumPerDomain, mode }: DomainRule,
    pools: readonly number[],
  ) {
    const replicasByDomain = new Map<number, number>()
    for (const pool of pools) {
      const domain = domains[poolNode[pool]!]!
      replicasByDomain.set(domain, (replicasByDomain.get(domain) ?? 0) + 1)
    }

    // Nodes without the domain label have domain -1. Each replica there counts as a violation.
    const withoutDomain = replicasByDomain.get(-1) ?? 0
    replicasByDomain.delete(-1)

    const replicaCounts = [...replicasByDomain.values()]
    if (mode === 'Same') return withoutDomain + Math.max(0, replicaCounts.length - 1)
    return replicaCounts.reduce(
      (excess, count) => excess + Math.max(0, count - maximumPerDomain),
      withoutDomain,
    )
  }

  return {
    movable: ({ vm, volumes }) =>
      volumes.some(({ pinned }) => !pinned) || (vm !== undefined && !vm.pinned),
    allows: allowsReplicaMove,
    replicaNodes: replicaNodesOf,
    hasReplicaOn: ({ pools }, node) =>
      pools.some((replicaPools) => replicaPools.some((pool) => poolNode[pool] === node)),
    relocateReplicas,
    vmNodePairs,
  }
}
