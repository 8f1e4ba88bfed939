/**
 * Gives as many placed VMs as possible a failover node, as a maximum flow from failure groups to
 * nodes.
 */
import type { PairPlan, PairProblem } from './pairs.ts'

/** Assigns failover nodes to as many VMs of a plan as possible. */
export type FailoverFlow = (plan: PairPlan) => void

/** Creates the solver for the plans of one problem. */
export function createFailoverFlow(problem: PairProblem): FailoverFlow {
  const chain = createChain(problem)

  return (plan) => {
    coverPlainly(problem, plan)
    while (chain(plan));
  }
}

/**
 * Assigns the failover slots that fit directly, spread thinly to keep options open for all groups
 * and nodes.
 */
function coverPlainly(problem: PairProblem, plan: PairPlan): void {
  const { covered, wanted } = plan
  for (let more = true; more; ) {
    more = false

    for (let group = 0; group < problem.groupCount; group++) {
      if (covered[group]! >= wanted[group]!) continue

      const node = emptiest(problem, plan, group)
      if (node < 0) continue

      plan.back(node, group, 1)
      more = true
    }
  }
}

/** Of the nodes that can cover one more VM, the one with most spare replicas; -1 if none. */
function emptiest(problem: PairProblem, plan: PairPlan, group: number): number {
  const { groupCount, nodeCount, replicas, room } = problem
  const { backups, held, running } = plan
  let best = -1
  let most = 0
  for (let node = 0; node < nodeCount; node++) {
    const spare = replicas[node]! - running[node]! - held[node]!
    if (spare <= most) continue

    const cell = node * groupCount + group
    if (backups[cell]! + running[node]! >= room[cell]!) continue

    best = node
    most = spare
  }

  return best
}

const UNSEEN = -2
const START = -1

/**
 * Covers one more VM by moving other failover slots along a shortest chain; false if there is none.
 */
function createChain({ groupCount, nodeCount, replicas, room }: PairProblem): Improve {
  const nodeFrom = new Int32Array(nodeCount)
  const groupFrom = new Int32Array(groupCount)
  const queue = new Int32Array(groupCount)

  /**
   * Walks from groups that lack failover slots to those they could displace, up to a node with
   * capacity.
   */
  function search({ backups, covered, held, running, wanted }: PairPlan): number {
    nodeFrom.fill(UNSEEN)
    groupFrom.fill(UNSEEN)

    let length = 0
    for (let group = 0; group < groupCount; group++) {
      if (covered[group]! >= wanted[group]!) continue

      groupFrom[group] = START
      queue[length++] = group
    }

    for (let next = 0; next < length; next++) {
      const group = queue[next]!
      for (let node = 0; node < nodeCount; node++) {
        const row = node * groupCount
        if (nodeFrom[node]! !== UNSEEN) continue
        if (backups[row + group]! + running[node]! >= room[row + group]!) continue

        nodeFrom[node] = group
        if (held[node]! + running[node]! < replicas[node]!) return node

        for (let other = 0; other < groupCount; other++) {
          if (groupFrom[other]! !== UNSEEN || backups[row + other] === 0) continue

          groupFrom[other] = node
          queue[length++] = other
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
      plan.back(node, group, 1)
      node = groupFrom[group]!
      if (node === START) return true

      plan.back(node, group, -1)
    }
  }
}

type Improve = (plan: PairPlan) => boolean
