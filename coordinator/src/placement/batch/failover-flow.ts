/**
 * Gives as many placed VMs as possible a failover node, as a maximum flow from failure groups to
 * nodes.
 */
import type { PairPlan, PairProblem } from './pairs.ts'

/** Assigns failover nodes to as many VMs of a plan as possible. */
export type FailoverFlow = (plan: PairPlan) => void

/**
 * Creates a function that gives as many VMs of a plan as possible a failover node. It makes the
 * easy assignments greedily, and then applies augmenting paths until the flow is maximal.
 */
export function createFailoverFlow(problem: PairProblem): FailoverFlow {
  const augment = createAugmenter(problem)

  return (plan) => {
    assignGreedily(problem, plan)
    while (augment(plan));
  }
}

/**
 * Reserves failover slots (capacity to restart one VM) wherever they fit without moving other
 * slots. Each pass gives one slot to each failure group that still has unprotected VMs, so that no
 * group or node is used up before the others get a turn.
 */
function assignGreedily(problem: PairProblem, plan: PairPlan): void {
  const { covered: slotsByGroup, runningByGroup } = plan
  for (let madeProgress = true; madeProgress;) {
    madeProgress = false

    for (let group = 0; group < problem.groupCount; group++) {
      if (slotsByGroup[group]! >= runningByGroup[group]!) continue

      const node = emptiestNode(problem, plan, group)
      if (node < 0) continue

      plan.addFailoverSlots(node, group, 1)
      madeProgress = true
    }
  }
}

/**
 * Picks the failover node for one more VM of a failure group (nodes that fail together): the node
 * with space for the most additional replicas. Returns -1 if no node can take the VM.
 */
function emptiestNode(problem: PairProblem, plan: PairPlan, group: number): number {
  const { groupCount, nodeCount, replicas: replicaCapacity, vmSlots: vmCapacityAfterLoss } = problem
  const { backups: slotsByNodeAndGroup, slotsByNode, running } = plan

  // Starting at 0 rules out the nodes that have no space for a replica.
  let mostSpare = 0
  let bestNode = -1
  for (let node = 0; node < nodeCount; node++) {
    // Each running VM and each failover slot on the node takes the space of one replica.
    const spareReplicas = replicaCapacity[node]! - running[node]! - slotsByNode[node]!
    if (spareReplicas <= mostSpare) continue

    // If the group fails, the node must run its own VMs and those that it takes over.
    const cell = node * groupCount + group
    const vmsAfterLoss = slotsByNodeAndGroup[cell]! + running[node]!
    if (vmsAfterLoss >= vmCapacityAfterLoss[cell]!) continue

    bestNode = node
    mostSpare = spareReplicas
  }

  return bestNode
}

/** Marks in the search tree: not reached yet, and a group at which a path starts. */
const UNSEEN = -2
const START = -1

/**
 * Creates the augmenting step of the maximum flow from failure groups (nodes that fail together) to
 * failover nodes. Each call gives one more VM a failover slot, which is capacity reserved to
 * restart it, and moves the slots of other groups if needed. It returns false if that is
 * impossible.
 */
function createAugmenter({
  groupCount,
  nodeCount,
  replicas: replicaCapacity,
  vmSlots: vmCapacityAfterLoss,
}: PairProblem): Augmenter {
  // The search tree, whose levels alternate between groups and nodes.
  const groupBeforeNode = new Int32Array(nodeCount)
  const nodeBeforeGroup = new Int32Array(groupCount)
  const queue = new Int32Array(groupCount)

  /**
   * Searches breadth first for an augmenting path, which alternates between failure groups and
   * nodes and is recorded in `groupBeforeNode` and `nodeBeforeGroup`. Returns the end of the path,
   * a node with space for one more replica, or -1 if there is no path.
   */
  function search({
    backups: slotsByNodeAndGroup,
    covered: slotsByGroup,
    slotsByNode,
    running,
    runningByGroup,
  }: PairPlan): number {
    groupBeforeNode.fill(UNSEEN)
    nodeBeforeGroup.fill(UNSEEN)

    // Start from every group that runs more VMs than it has failover slots.
    let queueLength = 0
    for (let group = 0; group < groupCount; group++) {
      if (slotsByGroup[group]! >= runningByGroup[group]!) continue

      nodeBeforeGroup[group] = START
      queue[queueLength++] = group
    }

    for (let next = 0; next < queueLength; next++) {
      const group = queue[next]!
      for (let node = 0; node < nodeCount; node++) {
        const nodeOffset = node * groupCount
        if (groupBeforeNode[node]! !== UNSEEN) continue

        // Skip the node if it could not run one more VM when this group fails.
        const vmsAfterLoss = slotsByNodeAndGroup[nodeOffset + group]! + running[node]!
        if (vmsAfterLoss >= vmCapacityAfterLoss[nodeOffset + group]!) continue

        groupBeforeNode[node] = group

        // A VM has one replica on its own node and one on its failover node, so each running VM and
        // each failover slot takes the space of one replica here.
        const replicasOnNode = slotsByNode[node]! + running[node]!
        const hasSpaceForReplica = replicasOnNode < replicaCapacity[node]!
        if (hasSpaceForReplica) return node

        // The node has no space left, but a group with a slot here might move that slot elsewhere.
        for (let other = 0; other < groupCount; other++) {
          if (nodeBeforeGroup[other]! !== UNSEEN) continue

          const hasSlotHere = slotsByNodeAndGroup[nodeOffset + other] !== 0
          if (!hasSlotHere) continue

          nodeBeforeGroup[other] = node
          queue[queueLength++] = other
        }
      }
    }

    return -1
  }

  return (plan) => {
    let node = search(plan)
    if (node < 0) return false

    // Walk the path backward. Each group gains a slot on the next node and gives up its slot on the
    // previous node, so only the group at the start ends with one slot more.
    for (;;) {
      const group = groupBeforeNode[node]!
      plan.addFailoverSlots(node, group, 1)
      node = nodeBeforeGroup[group]!
      if (node === START) return true

      plan.addFailoverSlots(node, group, -1)
    }
  }
}

type Augmenter = (plan: PairPlan) => boolean
