/**
 * Prepares the rules that spread a volume's replicas over failure domains for the placement search,
 * by grouping the nodes that are equivalent under all of them.
 */
import type { DomainRule } from '../fleet/index.ts'

/** The spread rules of one volume, without those that another rule implies. */
export interface SpreadRules {
  readonly rules: readonly DomainRule[]
  /**
   * Each node's class: nodes of one class share their domains under every rule. -1 for nodes that
   * lack a label that a rule requires.
   */
  readonly classOf: Int32Array
  readonly classCount: number
  /** Maximum replicas on nodes of one class. */
  readonly quota: number
}

/**
 * Prepares a volume's failure domain rules for the replica search. Drops rules that another rule
 * implies, and groups the nodes into classes that have the same domain under every remaining rule.
 * Nodes that lack a required label get class -1.
 */
export function createSpreadRules(
  spread: readonly DomainRule[],
  replicas: number,
  nodeCount: number,
): SpreadRules {
  // A single replica has nothing to spread, so it may even use a node without the labels.
  const applicable = replicas > 1 ? spread : []

  // Start with all nodes in class 0, and let each rule split the classes further.
  const classOf = new Int32Array(nodeCount)
  let classCount = nodeCount > 0 ? 1 : 0
  for (const rule of applicable) classCount = splitClasses(classOf, rule)

  const rules = applicable.filter((rule, index) => !isImplied(applicable, rule, index, classOf))

  // 255 stands for no limit, because the search counts the replicas of a class in one byte.
  let maxReplicasPerClass = 255
  for (const { maximumPerDomain, mode } of rules) {
    if (mode === 'Different') maxReplicasPerClass = Math.min(maxReplicasPerClass, maximumPerDomain)
  }

  const keptAllRules = rules.length === applicable.length
  if (keptAllRules) return { rules, classOf, classCount, quota: maxReplicasPerClass }

  // Fewer rules give coarser classes, so split again from class 0. Nodes in class -1 stay there,
  // even if the rule that excluded them was dropped.
  const coarseClassOf = classOf.map((nodeClass) => Math.min(nodeClass, 0))
  for (const rule of rules) classCount = splitClasses(coarseClassOf, rule)
  return { rules, classOf: coarseClassOf, classCount, quota: maxReplicasPerClass }
}

/**
 * Splits groups (classes) of nodes by one more failure domain rule. For example, if the nodes are
 * grouped by zone and the rule is about racks, each pair of zone and rack becomes a class.
 *
 * Updates `classOf`, each node's class number, in place. A node without the label of a mandatory
 * rule is excluded, as class -1. Returns the new number of classes.
 */
function splitClasses(classOf: Int32Array, { domains, mode }: DomainRule): number {
  const nodeCount = classOf.length
  const isMandatory = mode !== 'PreferDifferent'
  const classByKey = new Map<number, number>()
  for (let node = 0; node < nodeCount; node++) {
    if (classOf[node]! < 0) continue

    if (isMandatory && domains[node]! < 0) {
      classOf[node] = -1
      continue
    }

    // Encodes the pair (old class, domain) as one number. Domains range from -1 to nodeCount - 1.
    const key = classOf[node]! * (nodeCount + 1) + domains[node]! + 1
    let nodeClass = classByKey.get(key)
    if (nodeClass === undefined) {
      nodeClass = classByKey.size
      classByKey.set(key, nodeClass)
    }

    classOf[node] = nodeClass
  }

  return classByKey.size
}

/**
 * Whether `rule`, at `index` in `rules`, is redundant because another rule implies it. For example,
 * one replica per zone implies one per rack if each rack lies in one zone. Of two rules that imply
 * each other, only the later one is redundant.
 *
 * `classOf`, indexed by node, serves only to ignore the nodes that cannot hold a replica: it is -1
 * for those that lack a required label.
 */
function isImplied(
  rules: readonly DomainRule[],
  rule: DomainRule,
  index: number,
  classOf: Int32Array,
): boolean {
  return rules.some(
    (other, otherIndex) =>
      otherIndex !== index &&
      implies(other, rule, classOf) &&
      (!implies(rule, other, classOf) || otherIndex < index),
  )
}

/**
 * Whether satisfying the spread rule `coarse` (say, for zones) always satisfies `fine` (say, for
 * racks): its limit is at least as strict, and each fine domain lies within one coarse domain.
 * Excluded nodes, which have a negative class, are ignored.
 */
function implies(coarse: DomainRule, fine: DomainRule, classOf: Int32Array): boolean {
  if (coarse.mode !== 'Different' || fine.mode !== 'Different') return false
  if (coarse.maximumPerDomain > fine.maximumPerDomain) return false

  // Every node of a rack must be in the same zone as the first node seen in that rack.
  const coarseByFineDomain = new Map<number, number>()
  return fine.domains.every((fineDomain, node) => {
    if (classOf[node]! < 0) return true

    const coarseDomain = coarse.domains[node]!
    const expectedDomain = coarseByFineDomain.get(fineDomain) ?? coarseDomain
    coarseByFineDomain.set(fineDomain, expectedDomain)
    return expectedDomain === coarseDomain
  })
}
