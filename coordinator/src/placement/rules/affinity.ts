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
  /** Empty for the operator. */
  readonly tenant: string
  readonly labels: Readonly<Record<string, string>>
  readonly rules: PlacementRules
}

/** A subject with the rows of its nodes. */
export interface PlacedAffinitySubject extends AffinitySubject {
  readonly nodes: readonly number[]
  /** The nodes that it keeps after a running operation. What joins it must go there. */
  readonly destination?: readonly number[]
  /** The reservation of a VM that is not in the state yet. */
  readonly reserved?: HostReservation
}

/** The node rules that follow from affinities. */
export interface AffinityRules {
  readonly rules: readonly Rule[]
  readonly preferences: readonly Preference[]
}

/** A rule that can be broken more and less. */
interface NeighbourRule extends Rule {
  /** How many stand there too many; absent for a rule that is kept or broken. */
  readonly surplus?: (node: number) => number
}

/** Falls fast, and goes on falling: where others are everywhere, a place with fewer is better. */
function keptBy({ check, surplus }: NeighbourRule, node: number): number {
  if (check(node) === null) return 1

  const count = surplus?.(node) ?? Infinity
  return 1 / (1 + count) ** 2
}

const NONE: AffinityRules = { rules: [], preferences: [] }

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
  newcomer: AffinitySubject,
  shared: boolean,
  others: readonly PlacedAffinitySubject[] = [],
): AffinityRules {
  const { affinities, groups } = newcomer.rules
  const boundOthers = others.filter(({ rules }) => constrainsOthers(rules))
  if (affinities.length + groups.length + view.bound.size + boundOthers.length === 0) return NONE

  const rules: Rule[] = []
  const preferences: Preference[] = []

  const add = (rule: NeighbourRule, strength: AffinityRule['strength'], weight: number) => {
    if (strength === 'Required') rules.push(rule)
    else preferences.push({ weight, keeps: (node) => keptBy(rule, node) })
  }

  const notItself = (thing: AffinitySubject) =>
    affinitySubjectId(thing) !== affinitySubjectId(newcomer)

  const bound = [...placedBound(view), ...boundOthers].filter(notItself)
  for (const affinity of affinities) {
    const targets = targetsOf(view, affinity, others).filter(notItself)
    const rule = affinityRule(view, affinity, targets, shared)
    if (rule) add(rule, affinity.strength, affinity.weight || 1)
  }

  for (const thing of bound) {
    for (const affinity of thing.rules.affinities) {
      if (affinity.strength === 'Required' && affinity.relation === 'Apart') {
        if (isTarget(affinity, newcomer)) rules.push(repelledBy(view, thing, affinity, shared))
      }
    }
  }

  for (const group of groups) {
    const members = membersOf(bound, newcomer, group)
    const rule = groupRule(view, group, members, shared)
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
  const bound = [...placedBound(view)]

  for (const subject of placedWithRules(view)) {
    const { affinities, groups } = subject.rules
    const isOther = ({ kind, name }: AffinitySubject): boolean =>
      kind !== subject.kind || name !== subject.name

    for (const group of groups.filter(({ strength }) => strength !== 'Required')) {
      yield {
        ...group,
        subject,
        peers: membersOf(bound, subject, group).filter(isOther),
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

function* placedWithRules(view: FleetView): Generator<PlacedAffinitySubject> {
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

function* placedBound(view: FleetView): Generator<PlacedAffinitySubject> {
  for (const id of view.bound) {
    const slash = id.indexOf('/')
    const thing = findAffinitySubject(
      view,
      id.slice(0, slash) === 'vm' ? 'VirtualMachine' : 'Volume',
      id.slice(slash + 1),
    )
    if (thing) yield thing
  }
}

/** A volume or VM of the view. */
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
      const expected = spaceReservedBy(state, state.nodeIndex.vmsOf(name))
        .filter(({ volume }) => volume === name)
        .map(({ node }) => fleet.nodeRow(node))

      return { ...subject, nodes: [...nodesOf(name), ...expected.filter((row) => row >= 0)] }
    }

    const destination = nodesOf(successor)
    return { ...subject, nodes: [...new Set([...nodesOf(name), ...destination])], destination }
  }

  const record = state.virtualMachines.get(name)
  if (!record) return undefined

  // One that migrates is in both places until it has arrived.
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

/** Whether a rule speaks of a thing. */
function isTarget({ labelSelector, names, target }: AffinityRule, thing: AffinitySubject): boolean {
  if (target === 'Tenant') return names.includes(thing.tenant)
  if (target !== thing.kind) return false
  if (names.length > 0 && !names.includes(thing.name)) return false
  if (labelSelector !== '' && !parseSelector(labelSelector)(thing.labels)) return false
  return names.length > 0 || labelSelector !== ''
}

/** Names of those that a selector means: of many things few, so that the others are not made. */
function* selected(
  table: ReadonlyTable<{ readonly meta: ObjectMeta }>,
  labelSelector: string,
): Generator<string> {
  const selects = parseSelector(labelSelector)
  for (const { meta } of table.values()) {
    if (selects(meta.labels)) yield meta.name
  }
}

/** What a rule speaks of. Names are looked up, selectors and tenants look at everything. */
function targetsOf(
  view: FleetView,
  rule: AffinityRule,
  others: readonly PlacedAffinitySubject[],
): PlacedAffinitySubject[] {
  const { labelSelector, names, target } = rule
  const more = others.filter((thing) => isTarget(rule, thing))
  const find = (kind: AffinitySubject['kind'], ids: Iterable<string>) =>
    [...ids].flatMap((name) => findAffinitySubject(view, kind, name) ?? [])

  const { virtualMachines, volumes } = view.state
  const found =
    target === 'Tenant'
      ? [
          ...find('Volume', volumes.sortedIds()),
          ...find('VirtualMachine', virtualMachines.sortedIds()),
        ]
      : names.length > 0
        ? find(target, names)
        : find(
            target,
            [...selected(target === 'Volume' ? volumes : virtualMachines, labelSelector)].sort(),
          )

  return [...found.filter((thing) => isTarget(rule, thing)), ...more]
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
  shared: boolean,
): NeighbourRule | undefined {
  const { failureDomain: label, names, relation, target } = affinity
  const placed = (relation === 'Together' ? targets.map(atDestination) : targets).filter(
    ({ nodes }) => nodes.length > 0,
  )
  if (placed.length === 0) return undefined

  const domains = view.domains(label, shared)
  const domainsOf = (things: readonly PlacedAffinitySubject[]) =>
    new Set(things.flatMap(({ nodes }) => nodes.map((node) => domains[node]!)))
  if (relation === 'Apart') {
    const taken = domainsOf(placed)
    const countIn = (domain: number) =>
      placed.filter(({ nodes }) => nodes.some((node) => domains[node] === domain)).length

    return {
      name: 'affinity',
      surplus: (node) => (domains[node]! < 0 ? Infinity : countIn(domains[node]!)),
      check(node) {
        if (domains[node]! < 0) {
          return `node has no label ${label}, which an anti-affinity rule needs`
        }

        if (!taken.has(domains[node]!)) return null

        const there = placed.filter((thing) =>
          thing.nodes.some((one) => domains[one] === domains[node]),
        )

        const who = abbreviateNames(there.map(affinitySubjectId), 3)
        return `anti-affinity with ${who}, which is on ${domainName(view, label, node)}`
      },
    }
  }

  // All that are named have to be there, but only one of those that a selector or tenant means.
  const each = names.length > 0 && target !== 'Tenant' ? placed.map((thing) => [thing]) : [placed]
  const wanted = each.map((things) => ({ things, domains: domainsOf(things) }))
  return {
    name: 'affinity',
    check(node) {
      const missing = wanted.find((one) => domains[node]! < 0 || !one.domains.has(domains[node]!))
      if (!missing) return null

      const where = abbreviateNames(
        [
          ...new Set(
            missing.things.flatMap(({ nodes }) => nodes.map((one) => domainName(view, label, one))),
          ),
        ],
        3,
      )

      return `affinity with ${abbreviateNames(missing.things.map(affinitySubjectId), 3)}, which is on ${where}`
    },
  }
}

/** Keeps the newcomer away from a thing that wants to be apart from it. */
function repelledBy(
  view: FleetView,
  thing: PlacedAffinitySubject,
  { failureDomain: label }: AffinityRule,
  shared: boolean,
): Rule {
  const domains = view.domains(label, shared)
  const taken = new Set(thing.nodes.map((node) => domains[node]!))
  return {
    name: 'affinity',
    check: (node) =>
      taken.has(domains[node]!)
        ? `${affinitySubjectId(thing)} on ${domainName(view, label, node)} has anti-affinity with it`
        : null,
  }
}

/** Members of a group; FAILED_PRECONDITION if one of them states another rule. */
function membersOf(
  bound: readonly PlacedAffinitySubject[],
  newcomer: AffinitySubject,
  group: GroupRule,
): PlacedAffinitySubject[] {
  const members: PlacedAffinitySubject[] = []
  for (const thing of bound) {
    if (thing.tenant !== newcomer.tenant) continue

    const other = thing.rules.groups.find(({ name }) => name === group.name)
    if (!other) continue

    const difference = differenceOf(group, other)
    if (difference) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `${affinitySubjectId(newcomer)} and ${affinitySubjectId(thing)} state different rules for group "${group.name}": ${difference}`,
      )
    }

    members.push(thing)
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
  shared: boolean,
): NeighbourRule | undefined {
  const { failureDomain: label, maximumPerDomain, name, relation } = group
  const domains = view.domains(label, shared)
  const counts = new Map<number, number>()
  for (const { nodes } of relation === 'Together' ? members.map(atDestination) : members) {
    for (const domain of new Set(nodes.map((node) => domains[node]!))) {
      counts.set(domain, (counts.get(domain) ?? 0) + 1)
    }
  }

  if (relation === 'Together' && counts.size === 0) return undefined

  const surplus = (node: number) =>
    domains[node]! < 0 ? Infinity : (counts.get(domains[node]!) ?? 0) - maximumPerDomain + 1

  return {
    name: 'group',
    ...(relation === 'Apart' && { surplus }),
    check(node) {
      if (domains[node]! < 0) return `node has no label ${label}, which group "${name}" needs`

      const there = counts.get(domains[node]!) ?? 0
      const where = domainName(view, label, node)
      if (relation === 'Together') {
        return there > 0 ? null : `affinity group "${name}" has no member on ${where}`
      }

      if (there < maximumPerDomain) return null
      return `${where} has ${there} of group "${name}", at most ${maximumPerDomain} allowed`
    },
  }
}
