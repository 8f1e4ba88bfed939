/**
 * Models the placement of many identical VMs that each need a pair of nodes with their data: one
 * runs the VM, and the other reserves failover capacity.
 *
 * This common case can be solved almost exactly. A node that runs x VMs and backs up k from one
 * failure group needs capacity for x + k VMs, and for x + y replicas if it backs up y in all.
 */

/** The capacity of each node, in whole VMs. */
export interface PairProblem {
  readonly nodeCount: number
  readonly groupCount: number
  /**
   * Each node's group. A group's nodes fail together, so a failover node need not tell them apart.
   */
  readonly groupOf: Int32Array
  /** Maximum VMs that may run on a node. */
  readonly primaries: Int32Array
  /** Maximum replicas that a node may hold. */
  readonly replicas: Int32Array
  /**
   * Maximum of a node's running VMs plus its failover slots for one group; at least `primaries`, or
   * 0 if the group may not fail over there. Indexed by `node * groupCount + group`.
   */
  readonly vmSlots: Int32Array
}

/** A mutable solution to a pair problem. */
export interface PairPlan {
  /** VMs running on each node, with or without a failover slot. */
  readonly running: Int32Array
  /** Failover slots, indexed by `node * groupCount + group`. */
  readonly backups: Int32Array
  /** VMs with a failover slot, by the group of the node they run on. */
  readonly covered: Int32Array
  /** Failover slots, by node. */
  readonly slotsByNode: Int32Array
  /** Running VMs, by group. */
  readonly runningByGroup: Int32Array
  /** VMs with a failover slot. */
  readonly total: number
  /** Adds or removes a node's failover slots for a group, without checking capacity. */
  addFailoverSlots(node: number, group: number, delta: number): void
  /** Sets the number of VMs on a node; failover slots that no longer fit are dropped. */
  run(node: number, count: number): void
  /** Drops running VMs that have no failover slot. */
  trim(): void
  /** Overwrites this plan with another plan for the same problem. */
  copyFrom(plan: PairPlan): void
}

/**
 * Creates an empty plan. A plan counts the VMs that run on each node, and the failover slots
 * (capacity to restart one VM) that each node reserves for each group of nodes that fail together.
 */
export function createPairPlan(problem: PairProblem): PairPlan {
  const { groupCount, groupOf, nodeCount } = problem
  const running = new Int32Array(nodeCount)
  const slotsByNodeAndGroup = new Int32Array(nodeCount * groupCount)

  // Sums of the two arrays above, which the methods keep up to date. `total` counts all slots.
  const slotsByGroup = new Int32Array(groupCount)
  const slotsByNode = new Int32Array(nodeCount)
  const runningByGroup = new Int32Array(groupCount)
  let total = 0

  const plan: PairPlan = {
    running,
    backups: slotsByNodeAndGroup,
    covered: slotsByGroup,
    slotsByNode,
    runningByGroup,
    get total() {
      return total
    },
    addFailoverSlots(node, group, delta) {
      slotsByNodeAndGroup[node * groupCount + group]! += delta
      slotsByGroup[group]! += delta
      slotsByNode[node]! += delta
      total += delta
    },
    run(node, count) {
      runningByGroup[groupOf[node]!]! += count - running[node]!
      running[node] = count
      dropSlotsOverCapacity(problem, plan, node)
      dropUnneededSlots(problem, plan, groupOf[node]!)
    },
    trim() {
      for (let node = 0; node < nodeCount; node++) {
        const group = groupOf[node]!

        // Remove VMs until the node's group runs no more VMs than it has failover slots.
        const vmsWithoutSlot = runningByGroup[group]! - slotsByGroup[group]!
        const removed = Math.min(running[node]!, vmsWithoutSlot)
        running[node]! -= removed
        runningByGroup[group]! -= removed
      }
    },
    copyFrom(other) {
      running.set(other.running)
      slotsByNodeAndGroup.set(other.backups)
      slotsByGroup.set(other.covered)
      slotsByNode.set(other.slotsByNode)
      runningByGroup.set(other.runningByGroup)
      total = other.total
    },
  }

  return plan
}

/**
 * Drops the failover slots (capacity reserved to restart one VM) that no longer fit on a node next
 * to the VMs that it runs.
 */
function dropSlotsOverCapacity(
  { groupCount, replicas: replicaCapacity, vmSlots: vmCapacityAfterLoss }: PairProblem,
  plan: PairPlan,
  node: number,
): void {
  const { backups: slotsByNodeAndGroup, slotsByNode, running } = plan

  // Compute: only one failure group is lost at a time, so each group's slots must fit separately.
  const nodeOffset = node * groupCount
  for (let group = 0; group < groupCount; group++) {
    const fittingSlots = Math.max(0, vmCapacityAfterLoss[nodeOffset + group]! - running[node]!)
    const excess = slotsByNodeAndGroup[nodeOffset + group]! - fittingSlots
    if (excess > 0) plan.addFailoverSlots(node, group, -excess)
  }

  // Storage: every slot and every running VM has a replica here, so all must fit together.
  for (let group = 0; group < groupCount; group++) {
    const excess = slotsByNode[node]! + running[node]! - replicaCapacity[node]!
    if (excess <= 0) return

    const dropped = Math.min(excess, slotsByNodeAndGroup[nodeOffset + group]!)
    plan.addFailoverSlots(node, group, -dropped)
  }
}

/**
 * Releases the failover slots of a failure group, node by node, until the group has no more slots
 * than running VMs.
 */
function dropUnneededSlots(
  { groupCount, nodeCount }: PairProblem,
  plan: PairPlan,
  group: number,
): void {
  const { backups: slotsByNodeAndGroup, covered: slotsByGroup, runningByGroup } = plan
  for (let node = 0; node < nodeCount; node++) {
    const excess = slotsByGroup[group]! - runningByGroup[group]!
    if (excess <= 0) return

    const dropped = Math.min(excess, slotsByNodeAndGroup[node * groupCount + group]!)
    plan.addFailoverSlots(node, group, -dropped)
  }
}
