/**
 * Checks whether VMs and volumes survive the loss of each failure domain (such as a node or rack),
 * or of several at once.
 */
import type { Fleet, PlacedVm, PlacedVolume } from '../fleet/index.ts'
import { createDomains, type Domain, type Domains } from './domains.ts'
import { domainName } from './format.ts'
import { evaluateLoss, type LossVerdict, lostNodeMask, type NodeSetLoss } from './loss.ts'
import type { PlacedRules } from './rules.ts'

/** The verdict on one loss. */
export interface LossCheck extends LossVerdict {
  /** Label values of the domains that fail together; node names if there is no label. */
  readonly domains: readonly string[]
}

/** The verdicts on all losses. */
export interface LossProof {
  readonly checks: readonly LossCheck[]
  /** The number of possible domain sets; more than `checks` if only the fullest were evaluated. */
  readonly sets: number
}

/** Limits on the work of a verification. */
export interface VerifyOptions {
  /** Maximum domain sets to evaluate. Default: as many as take about a second. */
  readonly mostSets?: number
  /** The fraction of that second to spend. Default: 1. */
  readonly share?: number
}

/**
 * Checks whether VMs and volumes survive when any `losses` failure domains of a label fail at once;
 * an empty label means single nodes. Returns a verdict for each evaluated set of domains
 * (`checks`), and the number of possible `sets`.
 */
export function verifyLoss(
  fleet: Fleet,
  rules: PlacedRules,
  lossLabel: string,
  losses = 1,
  { mostSets, share: budgetShare = 1 }: VerifyOptions = {},
): LossProof {
  const domains = createDomains(fleet, lossLabel)
  const { list: allDomains } = domains
  const domainsPerSet = Math.min(losses, allDomains.length)
  const maxSets = mostSets ?? affordableSets(domains, domainsPerSet, budgetShare)
  const possibleSetCount = binomial(allDomains.length, domainsPerSet)

  // If there are too many sets to evaluate, combine only the domains with the most VMs.
  let candidateCount = allDomains.length
  while (candidateCount > domainsPerSet && binomial(candidateCount, domainsPerSet) > maxSets) {
    candidateCount--
  }

  const candidateDomains =
    candidateCount < allDomains.length
      ? heaviestOf(allDomains, candidateCount)
      : [...allDomains.keys()]

  // One mask of lost nodes serves all sets: each marks its nodes, and resets them afterward.
  const lostNodes = lostNodeMask(fleet, rules, [])
  const domainSets = domainsPerSet > 0 ? combinations(candidateDomains, domainsPerSet) : []
  const checks = domainSets.map((set) => {
    const lostDomains = set.map((index) => allDomains[index]!)
    const loss = combinedDomainLoss(domains, lostDomains)

    for (const node of loss.nodes) lostNodes[node] = 1
    const verdict = evaluateLoss(fleet, rules, loss, lostNodes)
    for (const node of loss.nodes) lostNodes[node] = rules.offline?.[node] ?? 0

    return { ...verdict, domains: lostDomains.map(({ value }) => value) }
  })

  return { checks, sets: possibleSetCount }
}

/** Limits on the number of sets, and on the total work of evaluating them: about a second. */
const MAX_SETS = 16_384
const MAX_WORK = 750_000
/** The work of checking a node, relative to that of one VM or volume. */
const NODE_WORK = 1 / 8

/**
 * How many sets of simultaneously lost domains can be evaluated with a share of the work budget.
 * The work per set is estimated from the average VMs and volumes lost, plus a scan of all nodes.
 * The result is at least the number of domains, so that every single loss is always checked.
 */
function affordableSets(
  { list, of: domainByNode }: Domains,
  domainsPerSet: number,
  budgetShare: number,
): number {
  const workloadCount = list.reduce((sum, { vms, volumes }) => sum + vms.length + volumes.length, 0)
  const domainCount = list.length
  const nodeCount = domainByNode.length
  const workPerSet = (domainsPerSet * workloadCount) / domainCount + nodeCount * NODE_WORK
  const setsWithinBudget = Math.floor((budgetShare * MAX_WORK) / workPerSet)
  return Math.max(domainCount, Math.min(MAX_SETS, setsWithinBudget))
}

/** Combines several domains into one simultaneous loss. */
export function combinedDomainLoss({ label }: Domains, lost: readonly Domain[]): NodeSetLoss {
  return {
    name: lost.map(({ value }) => domainName(label, value)).join(' and '),
    nodes: lost.flatMap(({ nodes }) => nodes),
    vms: lost.flatMap(({ vms }): readonly PlacedVm[] => vms),
    volumes: [...new Set(lost.flatMap(({ volumes }): readonly PlacedVolume[] => volumes))],
  }
}

/** The indexes, ascending, of the `count` domains with the most VMs. Volume counts break ties. */
function heaviestOf(list: readonly Domain[], count: number): number[] {
  const weight = (index: number) => list[index]!.vms.length * 1e6 + list[index]!.volumes.length
  return [...list.keys()]
    .sort((a, b) => weight(b) - weight(a))
    .slice(0, count)
    .sort((a, b) => a - b)
}

/** Every set of `size` of the items. */
function combinations(items: readonly number[], size: number): number[][] {
  if (size === 0) return [[]]
  if (size > items.length) return []
  return items.flatMap((first, index) =>
    combinations(items.slice(index + 1), size - 1).map((rest) => [first, ...rest]),
  )
}

/** The number of ways to choose `size` of `count` items; Infinity on overflow. */
function binomial(count: number, size: number): number {
  const factors = Math.min(size, count - size)
  let sets = 1
  for (let i = 0; i < factors; i++) sets = (sets * (count - i)) / (i + 1)
  return Math.round(sets)
}
