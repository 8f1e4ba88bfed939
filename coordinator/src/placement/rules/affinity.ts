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

  const count = surplus?.(node) ?? Infinity
  return 1 / (1 + count) ** 2
}

const NO_AFFINITY_RULES: AffinityRules = { rules: [], preferences: [] }

/** "volume/data" or "vm/web". */
export function affinitySubjectId({ kind, name }: Pick<AffinitySubject, 'kind' | 'name'>): string {
  return `${kind === 'Volume' ? 'volume' : 'vm'}/${name}`
}

/**
 * The node rules for a new workload. `others` are workloads that the view does not have yet. Raises
 * FAILED_PRECONDITION if members of a group have a different rule.
 */
export function compileAffinityRules(
  view: FleetView,
  subject: AffinitySubject,
  mergeUnlabelled: boolean,
  others: readonly PlacedAffinitySubject[] = [],
): AffinityRules {
  const { affinities, groups } = subject.rules
  const constrainingOthers = others.filter(({ rules }) => constrainsOthers(rules))
  if (affinities.length + groups.length + view.bound.size + constrainingOthers.length === 0) {
    return NO_AFFINITY_RULES
  }

  const rules: Rule[] = []
  const preferences: Preference[] = []

  const add = (rule: GradedRule, strength: AffinityRule['strength'], weight: number) => {
    if (strength === 'Required') rules.push(rule)
    else preferences.push({ weight, satisfaction: (node) => satisfactionOf(rule, node) })
  }

  const isOtherWorkload = (workload: AffinitySubject) =>
    affinitySubjectId(workload) !== affinitySubjectId(subject)

  const constraining = [...constrainingWorkloads(view), ...constrainingOthers].filter(
    isOtherWorkload,
  )

  for (const affinity of affinities) {
    const targets = targetsOf(view, affinity, others).filter(isOtherWorkload)
    const rule = affinityRule(view, affinity, targets, mergeUnlabelled)
    if (rule) add(rule, affinity.strength, affinity.weight || 1)
  }

  for (const workload of constraining) {
    for (const affinity of workload.rules.affinities) {
      const isRequiredAntiAffinity =
        affinity.strength === 'Required' && affinity.relation === 'Apart'
      if (isRequiredAntiAffinity && isTarget(affinity, subject)) {
        rules.push(reverseAntiAffinityRule(view, workload, affinity, mergeUnlabelled))
      }
    }
  }

  for (const group of groups) {
    const members = membersOf(constraining, subject, group)
    const rule = groupRule(view, group, members, mergeUnlabelled)
    if (rule) add(rule, group.strength, 1)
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

/** All preferred rules, from both ends: moving the target of an affinity can violate it too. */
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
        weight: 1,
      }
    }

    for (const affinity of affinities.filter(({ strength }) => strength !== 'Required')) {
      const rule = { ...affinity, maximumPerDomain: 1, weight: affinity.weight || 1 }
      const peers = targetsOf(view, affinity, []).filter(isOther)

      yield { ...rule, subject, peers }
      for (const peer of peers) yield { ...rule, subject: peer, peers: [subject] }
    }
  }
}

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
  { fleet, state }: FleetView,
  kind: AffinitySubject['kind'],
  name: string,
): PlacedAffinitySubject | undefined {
  if (kind === 'Volume') {
    const record = state.volumes.get(name)
    if (!record) return undefined

    const nodesOf = (volume: string): number[] =>
      (fleet.volumes.get(volume)?.pools ?? []).map((pool) => fleet.poolNode[pool]!)

    const subject = { kind, ...identityOf(record.meta), rules: record.spec.rules ?? NO_RULES }
    const successor = successorOf(state, record)
    if (successor === undefined) {
      const incomingNodes = spaceReservedBy(state, state.nodeIndex.vmsOf(name))
        .filter(({ volume }) => volume === name)
        .map(({ node }) => fleet.nodeRow(node))

      return { ...subject, nodes: [...nodesOf(name), ...incomingNodes.filter((row) => row >= 0)] }
    }

    const destination = nodesOf(successor)
    return { ...subject, nodes: [...new Set([...nodesOf(name), ...destination])], destination }
  }

  const record = state.virtualMachines.get(name)
  if (!record) return undefined

  // A migrating VM counts on both nodes until the migration ends.
  const nodes = [record.status.node, incomingCompute(record)?.node ?? record.status.targetNode]
    .map((node) => fleet.nodeRow(node))
    .filter((node) => node >= 0)

  return { kind, ...identityOf(record.meta), rules: record.spec.rules, nodes }
}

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

/** The workloads that a rule selects. Names are looked up; selectors and tenants need a scan. */
function targetsOf(
  view: FleetView,
  rule: AffinityRule,
  others: readonly PlacedAffinitySubject[],
): PlacedAffinitySubject[] {
  const { labelSelector, names, target } = rule
  const plannedTargets = others.filter((workload) => isTarget(rule, workload))
  const find = (kind: AffinitySubject['kind'], ids: Iterable<string>) =>
    [...ids].flatMap((name) => findAffinitySubject(view, kind, name) ?? [])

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

/** "rack=b", or the node's name. */
function domainName(view: FleetView, label: string, node: number): string {
  const { labels, name } = view.fleet.nodes[node]!
  return label === '' ? name : `${shortLabel(label)}=${labels[label] ?? ''}`
}

/** The part of a label after its prefix. */
export function shortLabel(label: string): string {
  return label.slice(label.lastIndexOf('/') + 1)
}

function affinityRule(
  view: FleetView,
  affinity: AffinityRule,
  targets: readonly PlacedAffinitySubject[],
  mergeUnlabelled: boolean,
): GradedRule | undefined {
  const { failureDomain: label, names, relation, target } = affinity
  const located = relation === 'Together' ? targets.map(atDestination) : targets
  const placed = located.filter(({ nodes }) => nodes.length > 0)
  if (placed.length === 0) return undefined

  const domains = view.domains(label, mergeUnlabelled)
  const domainsOf = (workloads: readonly PlacedAffinitySubject[]) =>
    new Set(workloads.flatMap(({ nodes }) => nodes.map((node) => domains[node]!)))
  if (relation === 'Apart') {
    const occupiedDomains = domainsOf(placed)
    const countIn = (domain: number) =>
      placed.filter(({ nodes }) => nodes.some((node) => domains[node] === domain)).length

    return {
      name: 'affinity',
      surplus: (node) => (domains[node]! < 0 ? Infinity : countIn(domains[node]!)),
      check(node) {
        if (domains[node]! < 0) {
          return `node has no label ${label}, which an anti-affinity rule needs`
        }

        if (!occupiedDomains.has(domains[node]!)) return null

        const conflicting = placed.filter((workload) =>
          workload.nodes.some((row) => domains[row] === domains[node]),
        )

        const conflictingIds = abbreviateNames(conflicting.map(affinitySubjectId), 3)
        return `anti-affinity with ${conflictingIds}, which is on ${domainName(view, label, node)}`
      },
    }
  }

  // The domain must contain every named target, but only one match of a selector or tenant.
  const targetSets =
    names.length > 0 && target !== 'Tenant' ? placed.map((workload) => [workload]) : [placed]

  const requirements = targetSets.map((workloads) => ({
    things: workloads,
    domains: domainsOf(workloads),
  }))

  return {
    name: 'affinity',
    check(node) {
      const domain = domains[node]!
      const missing = requirements.find(
        (requirement) => domain < 0 || !requirement.domains.has(domain),
      )
      if (!missing) return null

      const domainNames = missing.things.flatMap(({ nodes }) =>
        nodes.map((row) => domainName(view, label, row)),
      )

      const locations = abbreviateNames([...new Set(domainNames)], 3)
      const targetIds = abbreviateNames(missing.things.map(affinitySubjectId), 3)
      return `affinity with ${targetIds}, which is on ${locations}`
    },
  }
}

/** Excludes the domains of a placed workload that has anti-affinity with the new workload. */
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

/** The tenant's members of a group. Raises FAILED_PRECONDITION if a member has a different rule. */
function membersOf(
  constraining: readonly PlacedAffinitySubject[],
  subject: AffinitySubject,
  group: GroupRule,
): PlacedAffinitySubject[] {
  const members: PlacedAffinitySubject[] = []
  for (const workload of constraining) {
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

function differenceOf(a: GroupRule, b: GroupRule): string | undefined {
  for (const key of ['relation', 'failureDomain', 'strength', 'maximumPerDomain'] as const) {
    if (a[key] !== b[key]) return `${key} is ${a[key] || '""'} and ${b[key] || '""'}`
  }

  return undefined
}

function groupRule(
  view: FleetView,
  group: GroupRule,
  members: readonly PlacedAffinitySubject[],
  mergeUnlabelled: boolean,
): GradedRule | undefined {
  const { failureDomain: label, maximumPerDomain, name, relation } = group
  const domains = view.domains(label, mergeUnlabelled)
  const membersByDomain = new Map<number, number>()
  for (const { nodes } of relation === 'Together' ? members.map(atDestination) : members) {
    for (const domain of new Set(nodes.map((node) => domains[node]!))) {
      membersByDomain.set(domain, (membersByDomain.get(domain) ?? 0) + 1)
    }
  }

  if (relation === 'Together' && membersByDomain.size === 0) return undefined

  const surplus = (node: number) =>
    domains[node]! < 0
      ? Infinity
      : (membersByDomain.get(domains[node]!) ?? 0) - maximumPerDomain + 1

  return {
    name: 'group',
    ...(relation === 'Apart' && { surplus }),
    check(node) {
      if (domains[node]! < 0) return `node has no label ${label}, which group "${name}" needs`

      const memberCount = membersByDomain.get(domains[node]!) ?? 0
      const location = domainName(view, label, node)
      if (relation === 'Together') {
        return memberCount > 0 ? null : `affinity group "${name}" has no member on ${location}`
      }

      if (memberCount < maximumPerDomain) return null
      return `${location} has ${memberCount} of group "${name}", at most ${maximumPerDomain} allowed`
    },
  }
}
