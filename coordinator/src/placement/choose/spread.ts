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

/** Drops the redundant rules, and groups the nodes into classes under the remaining ones. */
export function createSpreadRules(
  spread: readonly DomainRule[],
  replicas: number,
  nodeCount: number,
): SpreadRules {
  const applicable = replicas > 1 ? spread : []
  const classOf = new Int32Array(nodeCount)
  let classCount = nodeCount > 0 ? 1 : 0
  for (const rule of applicable) classCount = splitClasses(classOf, rule)

  const rules = applicable.filter((rule, index) => !isImplied(applicable, rule, index, classOf))
  let quota = 255
  for (const { maximumPerDomain, mode } of rules) {
    if (mode === 'Different') quota = Math.min(quota, maximumPerDomain)
  }

  if (rules.length === applicable.length) {
    return { rules, classOf, classCount, quota }
  }

  // Fewer rules give coarser classes. Nodes that a dropped rule excluded stay excluded.
  const coarse = classOf.map((nodeClass) => Math.min(nodeClass, 0))
  for (const rule of rules) classCount = splitClasses(coarse, rule)
  return { rules, classOf: coarse, classCount, quota }
}

/** Splits the node classes in place by the domains of one more rule; returns the class count. */
function splitClasses(classOf: Int32Array, { domains, mode }: DomainRule): number {
  const classByKey = new Map<number, number>()
  for (let row = 0; row < classOf.length; row++) {
    if (classOf[row]! < 0) continue

    if (mode !== 'PreferDifferent' && domains[row]! < 0) {
      classOf[row] = -1
      continue
    }

    const key = classOf[row]! * (classOf.length + 1) + domains[row]! + 1
    let nodeClass = classByKey.get(key)
    if (nodeClass === undefined) {
      nodeClass = classByKey.size
      classByKey.set(key, nodeClass)
    }

    classOf[row] = nodeClass
  }

  return classByKey.size
}

/** One replica per zone is also one per rack if racks lie in zones: the rack rule adds nothing. */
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

function implies(coarse: DomainRule, fine: DomainRule, classOf: Int32Array): boolean {
  if (coarse.mode !== 'Different' || fine.mode !== 'Different') return false
  if (coarse.maximumPerDomain > fine.maximumPerDomain) return false

  const outerByDomain = new Map<number, number>()
  return fine.domains.every((domain, row) => {
    if (classOf[row]! < 0) return true

    const outer = coarse.domains[row]!
    const firstOuter = outerByDomain.get(domain) ?? outer
    outerByDomain.set(domain, firstOuter)
    return firstOuter === outer
  })
}
