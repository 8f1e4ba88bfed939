/**
 * Turns affinity, anti-affinity and placement groups into node filters and preferences. Both a
 * workload's own rules and other workloads' rules about it apply.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type AffinityRule,
  type GroupRule,
  type HostReservation,
  NO_RULES,
  type ObjectMeta,
  type PlacementRules,
  parseSelector,
} from '@keelson/shared/model'
import { incomingCompute, type ReadonlyTable, successorOf } from '../../state/index.ts'
import { constrainsOthers, type FleetView, type Rule, spaceReservedBy } from '../view/index.ts'
import { abbreviateNames, type Preference } from './node-rules.ts'

/** A volume or VM, as affinity rules match it. */
export interface AffinitySubject {
  readonly kind: 'Volume' | 'VirtualMachine'
  readonly name: string
  /** Empty if the workload belongs to no tenant. */
  readonly tenant: string
  readonly labels: Readonly<Record<string, string>>
  readonly rules: PlacementRules
}

/** A subject with the rows of its nodes. */
export interface PlacedAffinitySubject extends AffinitySubject {
  readonly nodes: readonly number[]
  /** Its nodes once a running operation ends. Workloads with affinity to it must go there. */
  readonly destination?: readonly number[]
  /** The reservation of a VM that is not in the state yet. */
  readonly reserved?: HostReservation
}

/** The node rules that follow from affinities. */
export interface AffinityRules {
  readonly rules: readonly Rule[]
  readonly preferences: readonly Preference[]
}

/** A rule whose violations can differ in degree. */
interface GradedRule extends Rule {
  /** By how many workloads the node's domain would exceed the limit; absent for pass/fail rules. */
  readonly surplus?: (node: number) => number
}

/**
 * Scores a node for a preferred rule: 1 if satisfied. The score drops steeply with each excess
 * workload, so that the least crowded node still wins when every node violates the rule.
 */
function satisfactionOf({ check, surplus }: GradedRule, node: number): number {
  if (check(node) === null) return 1

  // A violated pass/fail rule has no `surplus`, and scores 0.
  const excessWorkloads = surplus?.(node) ?? Infinity
  return 1 / (1 + excessWorkloads) ** 2
}

/** The weight of a preferred group, and of a preferred affinity that leaves its own unset (0). */
const DEFAULT_WEIGHT = 1

const NO_AFFINITY_RULES: AffinityRules = { rules: [], preferences: [] }

/** "volume/data" or "vm/web". */
export function affinitySubjectId({ kind, name }: Pick<AffinitySubject, 'kind' | 'name'>): string {
  return `${kind === 'Volume' ? 'volume' : 'vm'}/${name}`
}

/**
 * Converts affinity and placement group rules to node filters (if required) and node preferences
 * (if preferred) for `subject`, the workload being placed. `others` are planned workloads that are
 * not in the view yet. With `mergeUnlabelled`, nodes without a rule's label count as one failure
 * domain. Raises FAILED_PRECONDITION if another member of a group has a different group rule.
 */
export function compileAffinityRules(
  view: FleetView,
  subject: AffinitySubject,
  mergeUnlabelled: boolean,
  others: readonly PlacedAffinitySubject[] = [],
): AffinityRules {
  const { affinities, groups } = subject.rules
  const plannedConstraining = others.filter(({ rules }) => constrainsOthers(rules))

  // Usually there is nothing to do. `view.bound` lists the existing constraining workloads.
  const hasOwnRules = affinities.length + groups.length > 0
  const hasConstrainingWorkloads = view.bound.size + plannedConstraining.length > 0
  if (!hasOwnRules && !hasConstrainingWorkloads) return NO_AFFINITY_RULES

  const rules: Rule[] = []
  const preferences: Preference[] = []

  const addFilterOrPreference = (
    rule: GradedRule,
    strength: AffinityRule['strength'],
    weight: number,
  ) => {
    if (strength === 'Required') rules.push(rule)
    else preferences.push({ weight, satisfaction: (node) => satisfactionOf(rule, node) })
  }

  const isOtherWorkload = (workload: AffinitySubject) =>
    affinitySubjectId(workload) !== affinitySubjectId(subject)

  const constraining = [...constrainingWorkloads(view), ...plannedConstraining].filter(
    isOtherWorkload,
  )

  // The subject's own affinities and anti-affinities.
  for (const affinity of affinities) {
    const targets = targetsOf(view, affinity, others).filter(isOtherWorkload)
    const rule = affinityRule(view, affinity, targets, mergeUnlabelled)
    if (rule) addFilterOrPreference(rule, affinity.strength, affinity.weight || DEFAULT_WEIGHT)
  }

  // The required anti-affinities of other workloads that select the subject.
  for (const workload of constraining) {
    for (const affinity of workload.rules.affinities) {
      const isRequiredAntiAffinity =
        affinity.strength === 'Required' && affinity.relation === 'Apart'
      if (isRequiredAntiAffinity && isTarget(affinity, subject)) {
        rules.push(reverseAntiAffinityRule(view, workload, affinity, mergeUnlabelled))
      }
    }
  }

  // The placement groups that the subject belongs to.
  for (const group of groups) {
    const members = membersOf(constraining, subject, group)
    const rule = groupRule(view, group, members, mergeUnlabelled)
    if (rule) addFilterOrPreference(rule, group.strength, DEFAULT_WEIGHT)
  }

  return { rules, preferences }
}

/** A workload's preference to be with its peers, or apart from them. */
export interface PreferredRelation
  extends Pick<GroupRule, 'failureDomain' | 'maximumPerDomain' | 'relation'> {
  readonly subject: AffinitySubject
  readonly peers: readonly AffinitySubject[]
  readonly weight: number
}

/**
 * Yields every preferred (soft) group and affinity rule in the cluster, with the workloads that it
 * relates. An affinity is also yielded in reverse for each of its targets, because moving the
 * target can violate the rule too.
 */
export function* preferredRelations(view: FleetView): Generator<PreferredRelation> {
  const constraining = [...constrainingWorkloads(view)]

  for (const subject of workloadsWithAffinityRules(view)) {
    const { affinities, groups } = subject.rules
    const isOther = ({ kind, name }: AffinitySubject): boolean =>
      kind !== subject.kind || name !== subject.name

    for (const group of groups.filter(({ strength }) => strength !== 'Required')) {
      yield {
        ...group,
        subject,
        peers: membersOf(constraining, subject, group).filter(isOther),
        weight: DEFAULT_WEIGHT,
      }
    }

    for (const affinity of affinities.filter(({ strength }) => strength !== 'Required')) {
      const rule = { ...affinity, maximumPerDomain: 1, weight: affinity.weight || DEFAULT_WEIGHT }
      const peers = targetsOf(view, affinity, []).filter(isOther)

      yield { ...rule, subject, peers }
      for (const peer of peers) yield { ...rule, subject: peer, peers: [subject] }
    }
  }
}

/** Yields every volume and VM that has an affinity rule or belongs to a placement group. */
function* workloadsWithAffinityRules(view: FleetView): Generator<PlacedAffinitySubject> {
  const tables = [
    ['Volume', view.state.volumes],
    ['VirtualMachine', view.state.virtualMachines],
  ] as const

  for (const [kind, table] of tables) {
    for (const { meta, spec } of table.values()) {
      const { affinities, groups } = spec.rules ?? NO_RULES
      if (affinities.length + groups.length > 0) yield findAffinitySubject(view, kind, meta.name)!
    }
  }
}

/**
 * Yields the workloads whose rules restrict where others may be placed: those in a placement group
 * or with a required anti-affinity. `view.bound` lists them as "vm/<name>" or "volume/<name>".
 */
function* constrainingWorkloads(view: FleetView): Generator<PlacedAffinitySubject> {
  for (const id of view.bound) {
    const slash = id.indexOf('/')
    const kind = id.slice(0, slash) === 'vm' ? 'VirtualMachine' : 'Volume'
    const workload = findAffinitySubject(view, kind, id.slice(slash + 1))
    if (workload) yield workload
  }
}

/** Looks up a volume or VM, with the nodes that it occupies or is moving to. */
export function findAffinitySubject(
  view: FleetView,
  kind: AffinitySubject['kind'],
  name: string,
): PlacedAffinitySubject | undefined {
  return kind === 'Volume' ? findVolumeSubject(view, name) : findVmSubject(view, name)
}

/** Looks up a volume for affinity checks, with the nodes that hold or will receive its replicas. */
function findVolumeSubject(
  { fleet, state }: FleetView,
  name: string,
): PlacedAffinitySubject | undefined {
  const record = state.volumes.get(name)
  if (!record) return undefined

  const nodesOf = (volume: string): number[] =>
    (fleet.volumes.get(volume)?.pools ?? []).map((pool) => fleet.poolNode[pool]!)

  const rules = record.spec.rules ?? NO_RULES
  const subject: AffinitySubject = { kind: 'Volume', ...identityOf(record.meta), rules }

  // During a storage migration or reinstall, also count the volume that will replace this volume.
  const replacement = successorOf(state, record)
  if (replacement !== undefined) {
    const destination = nodesOf(replacement)
    return { ...subject, nodes: [...new Set([...nodesOf(name), ...destination])], destination }
  }

  // Also count the nodes on which a running VM operation has reserved space for the volume.
  const incomingNodes = spaceReservedBy(state, state.nodeIndex.vmsOf(name))
    .filter(({ volume }) => volume === name)
    .map(({ node }) => fleet.nodeRow(node))
    .filter(isKnownNode)

  return { ...subject, nodes: [...nodesOf(name), ...incomingNodes] }
}

/** Looks up a VM for affinity checks, with the indexes of its node and of any migration target. */
function findVmSubject(
  { fleet, state }: FleetView,
  name: string,
): PlacedAffinitySubject | undefined {
  const record = state.virtualMachines.get(name)
  if (!record) return undefined

  // A migrating VM counts on both nodes until the migration ends.
  const targetNode = incomingCompute(record)?.node ?? record.status.targetNode
  const nodes = [record.status.node, targetNode]
    .map((nodeName) => fleet.nodeRow(nodeName))
    .filter(isKnownNode)

  return { kind: 'VirtualMachine', ...identityOf(record.meta), rules: record.spec.rules, nodes }
}

/** `fleet.nodeRow` returns -1 for an empty or unknown node name. */
function isKnownNode(nodeRow: number): boolean {
  return nodeRow >= 0
}

/** The workload on the nodes that it will occupy once its running move, if any, has finished. */
function atDestination(subject: PlacedAffinitySubject): PlacedAffinitySubject {
  return subject.destination ? { ...subject, nodes: subject.destination } : subject
}

function identityOf({ labels, name, tenant = '' }: ObjectMeta) {
  return { name, tenant, labels }
}

/** Whether an affinity rule selects the workload. */
function isTarget(
  { labelSelector, names, target }: AffinityRule,
  workload: AffinitySubject,
): boolean {
  if (target === 'Tenant') return names.includes(workload.tenant)
  if (target !== workload.kind) return false
  if (names.length > 0 && !names.includes(workload.name)) return false
  if (labelSelector !== '' && !parseSelector(labelSelector)(workload.labels)) return false

  // A rule with neither names nor a selector selects nothing.
  return names.length > 0 || labelSelector !== ''
}

/** The names of the records that match a selector. Filtering first avoids building all subjects. */
function* namesMatching(
  table: ReadonlyTable<{ readonly meta: ObjectMeta }>,
  labelSelector: string,
): Generator<string> {
  const selects = parseSelector(labelSelector)
  for (const { meta } of table.values()) {
    if (selects(meta.labels)) yield meta.name
  }
}

/**
 * The workloads that an affinity rule selects, from the cluster state and from `others`, which are
 * planned but not stored yet. Names are looked up directly; selectors and tenants need a scan.
 */
function targetsOf(
  view: FleetView,
  rule: AffinityRule,
  others: readonly PlacedAffinitySubject[],
): PlacedAffinitySubject[] {
  const { labelSelector, names, target } = rule
  const plannedTargets = others.filter((workload) => isTarget(rule, workload))
  const find = (kind: AffinitySubject['kind'], workloadNames: Iterable<string>) =>
    [...workloadNames].flatMap((name) => findAffinitySubject(view, kind, name) ?? [])

  const { virtualMachines, volumes } = view.state
  let candidates: PlacedAffinitySubject[]
  if (target === 'Tenant') {
    candidates = [
      ...find('Volume', volumes.sortedIds()),
      ...find('VirtualMachine', virtualMachines.sortedIds()),
    ]
  } else if (names.length > 0) {
    candidates = find(target, names)
  } else {
    const table = target === 'Volume' ? volumes : virtualMachines
    candidates = find(target, [...namesMatching(table, labelSelector)].sort())
  }

  return [...candidates.filter((workload) => isTarget(rule, workload)), ...plannedTargets]
}

/** Names a node's failure domain for messages: "rack=b", or the node's name if `label` is empty. */
function domainName(view: FleetView, label: string, node: number): string {
  const { labels, name } = view.fleet.nodes[node]!
  return label === '' ? name : `${shortLabel(label)}=${labels[label] ?? ''}`
}

/** The part of a label after its prefix. */
export function shortLabel(label: string): string {
  return label.slice(label.lastIndexOf('/') + 1)
}

/**
 * Builds the node filter that keeps a workload in the same failure domain as `targets` (affinity),
 * or out of their domains (anti-affinity). Returns undefined if no target is placed yet. With
 * `mergeUnlabelled`, nodes without the domain label count as one domain; otherwise they fail.
 */
function affinityRule(
  view: FleetView,
  affinity: AffinityRule,
  targets: readonly PlacedAffinitySubject[],
  mergeUnlabelled: boolean,
): GradedRule | undefined {
  const { failureDomain: label, relation } = affinity

  // A workload that must be together with a moving target follows the target to its destination.
  const located = relation === 'Together' ? targets.map(atDestination) : targets
  const placed = located.filter(({ nodes }) => nodes.length > 0)
  if (placed.length === 0) return undefined

  const domains = view.domains(label, mergeUnlabelled)
  return relation === 'Apart'
    ? differentDomainRule(view, label, placed, domains)
    : sameDomainRule(view, affinity, placed, domains)
}

/** The failure domains that contain any of the workloads. `domains` gives each node's domain. */
function domainsOccupiedBy(
  workloads: readonly PlacedAffinitySubject[],
  domains: Int32Array,
): Set<number> {
  return new Set(workloads.flatMap(({ nodes }) => nodes.map((node) => domains[node]!)))
}

/**
 * Builds an anti-affinity filter, which rejects nodes that share a failure domain with a target.
 * `domains` gives each node's domain, or -1 if the node lacks `label`.
 */
function differentDomainRule(
  view: FleetView,
  label: string,
  targets: readonly PlacedAffinitySubject[],
  domains: Int32Array,
): GradedRule {
  const occupiedDomains = domainsOccupiedBy(targets, domains)
  const targetsIn = (domain: number) =>
    targets.filter(({ nodes }) => nodes.some((node) => domains[node] === domain))

  return {
    name: 'affinity',
    // Ranks the violating nodes if the rule is only preferred: fewer conflicts are better.
    surplus: (node) => (domains[node]! < 0 ? Infinity : targetsIn(domains[node]!).length),
    check(node) {
      const domain = domains[node]!
      if (domain < 0) return `node has no label ${label}, which an anti-affinity rule needs`
      if (!occupiedDomains.has(domain)) return null

      const conflictingIds = abbreviateNames(targetsIn(domain).map(affinitySubjectId), 3)
      return `anti-affinity with ${conflictingIds}, which is on ${domainName(view, label, node)}`
    },
  }
}

/**
 * Builds an affinity filter, which accepts only nodes that share a failure domain with the targets.
 * `domains` gives each node's domain, or -1 if the node lacks the domain label.
 */
function sameDomainRule(
  view: FleetView,
  { failureDomain: label, names, target }: AffinityRule,
  targets: readonly PlacedAffinitySubject[],
  domains: Int32Array,
): GradedRule {
  // Targets that are listed by name must all be in the node's domain, so each is a requirement of
  // its own. Of the targets that a label selector or tenant matches, any one is enough.
  const needsEveryTarget = names.length > 0 && target !== 'Tenant'
  const targetSets = needsEveryTarget ? targets.map((workload) => [workload]) : [targets]

  const requirements = targetSets.map((workloads) => ({
    workloads,
    occupiedDomains: domainsOccupiedBy(workloads, domains),
  }))

  return {
    name: 'affinity',
    check(node) {
      const domain = domains[node]!
      const unmet = requirements.find(
        ({ occupiedDomains }) => domain < 0 || !occupiedDomains.has(domain),
      )
      if (!unmet) return null

      const domainNames = unmet.workloads.flatMap(({ nodes }) =>
        nodes.map((targetNode) => domainName(view, label, targetNode)),
      )

      const locations = abbreviateNames([...new Set(domainNames)], 3)
      const targetIds = abbreviateNames(unmet.workloads.map(affinitySubjectId), 3)
      return `affinity with ${targetIds}, which is on ${locations}`
    },
  }
}

/**
 * Enforces an existing `workload`'s anti-affinity against the workload being placed. For example,
 * if VM a must be in a different rack than VM b, this filter keeps a new b out of a's rack.
 */
function reverseAntiAffinityRule(
  view: FleetView,
  workload: PlacedAffinitySubject,
  { failureDomain: label }: AffinityRule,
  mergeUnlabelled: boolean,
): Rule {
  const domains = view.domains(label, mergeUnlabelled)
  const occupiedDomains = new Set(workload.nodes.map((node) => domains[node]!))
  return {
    name: 'affinity',
    check: (node) =>
      occupiedDomains.has(domains[node]!)
        ? `${affinitySubjectId(workload)} on ${domainName(view, label, node)} has anti-affinity with it`
        : null,
  }
}

/**
 * The candidates that are in the placement group and in the same tenant as `subject`. Each member
 * carries its own copy of the group's rule; raises FAILED_PRECONDITION if a copy differs.
 */
function membersOf(
  candidates: readonly PlacedAffinitySubject[],
  subject: AffinitySubject,
  group: GroupRule,
): PlacedAffinitySubject[] {
  const members: PlacedAffinitySubject[] = []
  for (const workload of candidates) {
    if (workload.tenant !== subject.tenant) continue

    const memberRule = workload.rules.groups.find(({ name }) => name === group.name)
    if (!memberRule) continue

    const difference = differenceOf(group, memberRule)
    if (difference) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `${affinitySubjectId(subject)} and ${affinitySubjectId(workload)} state different rules for group "${group.name}": ${difference}`,
      )
    }

    members.push(workload)
  }

  return members
}

/** Describes the first field in which two group rules differ; undefined if they agree. */
function differenceOf(a: GroupRule, b: GroupRule): string | undefined {
  for (const key of ['relation', 'failureDomain', 'strength', 'maximumPerDomain'] as const) {
    if (a[key] !== b[key]) return `${key} is ${a[key] || '""'} and ${b[key] || '""'}`
  }

  return undefined
}

/**
 * Builds the node filter for a new member of a placement group. A Together group accepts only
 * failure domains that already have a member, and needs no filter (undefined) until a member is
 * placed. An Apart group accepts only domains with fewer than `maximumPerDomain` members.
 */
function groupRule(
  view: FleetView,
  group: GroupRule,
  members: readonly PlacedAffinitySubject[],
  mergeUnlabelled: boolean,
): GradedRule | undefined {
  const { failureDomain: label, maximumPerDomain, name, relation } = group
  const domains = view.domains(label, mergeUnlabelled)

  // To stay together with a member that is moving, count that member only at its destination.
  const locatedMembers = relation === 'Together' ? members.map(atDestination) : members
  const membersByDomain = countWorkloadsByDomain(locatedMembers, domains)
  if (relation === 'Together' && membersByDomain.size === 0) return undefined

  const lacksLabel = (node: number) => domains[node]! < 0
  const membersInDomainOf = (node: number) => membersByDomain.get(domains[node]!) ?? 0

  // Ranks the nodes if the rule is only preferred: how far the new member would exceed the limit.
  const surplus = (node: number) =>
    lacksLabel(node) ? Infinity : membersInDomainOf(node) + 1 - maximumPerDomain

  return {
    name: 'group',
    ...(relation === 'Apart' && { surplus }),
    check(node) {
      if (lacksLabel(node)) return `node has no label ${label}, which group "${name}" needs`

      const memberCount = membersInDomainOf(node)
      const location = domainName(view, label, node)
      if (relation === 'Together') {
        return memberCount > 0 ? null : `affinity group "${name}" has no member on ${location}`
      }

      if (memberCount < maximumPerDomain) return null
      return `${location} has ${memberCount} of group "${name}", at most ${maximumPerDomain} allowed`
    },
  }
}

/** Counts the workloads in each failure domain. Several replicas in one domain count once. */
function countWorkloadsByDomain(
  workloads: readonly PlacedAffinitySubject[],
  domainOfNode: Int32Array,
): Map<number, number> {
  const counts = new Map<number, number>()
  for (const { nodes } of workloads) {
    for (const domain of new Set(nodes.map((node) => domainOfNode[node]!))) {
      counts.set(domain, (counts.get(domain) ?? 0) + 1)
    }
  }

  return counts
}
