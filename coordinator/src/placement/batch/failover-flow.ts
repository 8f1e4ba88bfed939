/**
 * Gives as many placed VMs as possible a failover node, as a maximum flow from failure groups to
 * nodes.
 */
import type { PairPlan, PairProblem } from './pairs.ts'

/** Assigns failover nodes to as many VMs of a plan as possible. */
export type FailoverFlow = (plan: PairPlan) => void

/** Creates the solver for the plans of one problem. */
export function createFailoverFlow(problem: PairProblem): FailoverFlow {
  const augment = createAugmenter(problem)

  return (plan) => {
    assignGreedily(problem, plan)
    while (augment(plan));
  }
}

/**
 * Assigns the failover slots that fit directly, spread thinly to keep options open for all groups
 * and nodes.
 */
function assignGreedily(problem: PairProblem, plan: PairPlan): void {
  const { covered, runningByGroup } = plan
  for (let madeProgress = true; madeProgress; ) {
    madeProgress = false

    for (let group = 0; group < problem.groupCount; group++) {
      if (covered[group]! >= runningByGroup[group]!) continue

      const node = emptiestNode(problem, plan, group)
      if (node < 0) continue

      plan.addFailoverSlots(node, group, 1)
      madeProgress = true
    }
  }
}

/** Of the nodes that can cover one more VM, the one with most spare replica slots; -1 if none. */
function emptiestNode(problem: PairProblem, plan: PairPlan, group: number): number {
  const { groupCount, nodeCount, replicas, vmSlots } = problem
  const { backups, slotsByNode, running } = plan

  let best = -1
  let mostSpare = 0
  for (let node = 0; node < nodeCount; node++) {
    const spare = replicas[node]! - running[node]! - slotsByNode[node]!
    if (spare <= mostSpare) continue

    const cell = node * groupCount + group
    if (backups[cell]! + running[node]! >= vmSlots[cell]!) continue

    best = node
    mostSpare = spare
  }

  return best
}

const UNSEEN = -2
const START = -1

/**
 * Returns a function that gives one more VM a failover slot, by moving other slots along a shortest
 * augmenting path. The function returns false if there is no such path.
 */
function createAugmenter({ groupCount, nodeCount, replicas, vmSlots }: PairProblem): Augmenter {
  const nodeFrom = new Int32Array(nodeCount)
  const groupFrom = new Int32Array(groupCount)
  const queue = new Int32Array(groupCount)

  /**
   * Searches breadth first, from the groups that lack failover slots through the groups whose slots
   * they could take. Returns the first node with a spare replica slot, or -1.
   */
  function search({ backups, covered, slotsByNode, running, runningByGroup }: PairPlan): number {
    nodeFrom.fill(UNSEEN)
    groupFrom.fill(UNSEEN)

    let queueLength = 0
    for (let group = 0; group < groupCount; group++) {
      if (covered[group]! >= runningByGroup[group]!) continue

      groupFrom[group] = START
      queue[queueLength++] = group
    }

    for (let next = 0; next < queueLength; next++) {
      const group = queue[next]!
      for (let node = 0; node < nodeCount; node++) {
        const row = node * groupCount
        if (nodeFrom[node]! !== UNSEEN) continue
        if (backups[row + group]! + running[node]! >= vmSlots[row + group]!) continue

        nodeFrom[node] = group
        if (slotsByNode[node]! + running[node]! < replicas[node]!) return node

        for (let other = 0; other < groupCount; other++) {
          if (groupFrom[other]! !== UNSEEN || backups[row + other] === 0) continue

          groupFrom[other] = node
          queue[queueLength++] = other
        }
      }
    }

    return -1
  }

  return (plan) => {
    let node = search(plan)
    if (node < 0) return false

    for (;;) {
      const group = nodeFrom[node]!
      plan.addFailoverSlots(node, group, 1)
      node = groupFrom[group]!
      if (node === START) return true

      plan.addFailoverSlots(node, group, -1)
    }
  }
}

type Augmenter = (plan: PairPlan) => boolean
