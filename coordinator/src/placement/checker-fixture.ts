/**
 * Checks placement rules on the records alone, sharing no code or arithmetic with the scheduler.
 * Supports only the features of its tests' random clusters: "key=value" selectors, policies that
 * reject missing labels, and pools without overcommit.
 */
import type {
  AffinityRule,
  Guarantee,
  Node,
  PlacementRules,
  VirtualMachine,
  Volume,
} from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'

/** A placed resource, with the names of its nodes. */
interface PlacedResource {
  readonly id: string
  readonly target: 'Volume' | 'VirtualMachine'
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly rules: PlacementRules | undefined
  readonly nodes: readonly string[]
}

/** Describes all violations. Affinity is checked only for `fresh`, the resources just placed. */
export function brokenPlacement(state: StateView, fresh: ReadonlySet<string>): string[] {
  const all = [...placedVolumes(state), ...placedVms(state)]
  return [
    ...all.flatMap((resource) => brokenSelection(state, resource)),
    ...[...state.volumes.values()].flatMap((volume) => brokenReplicas(state, volume)),
    ...[...state.virtualMachines.values()].flatMap((vm) => brokenVm(state, vm)),
    ...brokenCapacity(state),
    ...all.flatMap((resource) => brokenAffinities(state, resource, all, fresh.has(resource.id))),
    ...brokenGroups(state, all),
  ]
}

/** Describes failover nodes that are missing, in their VM's domain, or short of memory. */
export function brokenFailoverNodes(state: StateView, { failureDomain }: Guarantee): string[] {
  const reservedBytes = new Map<string, number>()
  const broken: string[] = []
  for (const { meta, spec, status } of state.virtualMachines.values()) {
    const domain = domainOf(state, status.node, failureDomain)
    const hasUnreplicatedDisk = status.disks.some(
      ({ volume }) => dataNodes(state.volumes.get(volume)!).length < 2,
    )
    if (hasUnreplicatedDisk || status.node === '') continue

    if (status.standbyNode === '') {
      broken.push(`vm/${meta.name} has no standby`)
    } else if (domainOf(state, status.standbyNode, failureDomain) === domain) {
      broken.push(`vm/${meta.name} and its standby are both in ${domain}`)
    }

    const key = `${status.standbyNode} ${domain}`
    reservedBytes.set(key, (reservedBytes.get(key) ?? 0) + spec.compute.memoryBytes)
  }

  for (const [key, bytes] of reservedBytes) {
    const [node = ''] = key.split(' ')
    const needed = memoryUsed(state, node) + bytes
    if (node !== '' && needed > memoryOf(state, node)) {
      broken.push(`${node} cannot take over from ${key.slice(node.length + 1)}: ${needed} bytes`)
    }
  }

  return broken
}

function* placedVolumes(state: StateView): Generator<PlacedResource> {
  for (const volume of state.volumes.values()) {
    const { labels, name } = volume.meta
    const nodes = dataNodes(volume)
    yield { id: `volume/${name}`, target: 'Volume', name, labels, rules: volume.spec.rules, nodes }
  }
}

function* placedVms(state: StateView): Generator<PlacedResource> {
  for (const { meta, spec, status } of state.virtualMachines.values()) {
    const { labels, name } = meta
    const nodes = status.node === '' ? [] : [status.node]
    yield { id: `vm/${name}`, target: 'VirtualMachine', name, labels, rules: spec.rules, nodes }
  }
}

function dataNodes({ status }: Volume): string[] {
  return status.replicas.flatMap(({ node, role }) => (role === 'Diskful' ? node : []))
}

/** A node's value for a label, undefined if it has none; the node itself for an empty label. */
function domainOf(state: StateView, node: string, label: string): string | undefined {
  return label === '' ? node : state.nodes.get(node)?.meta.labels[label]
}

function matches(selector: string, labels: Readonly<Record<string, string>>): boolean {
  const [key = '', value] = selector.split('=')
  return selector === '' || labels[key] === value
}

function brokenSelection(state: StateView, { nodes, id, rules }: PlacedResource): string[] {
  return nodes.flatMap((nodeName) => {
    const node = state.nodes.get(nodeName)
    const violation = (problem: string) => [`${id} on ${nodeName}: ${problem}`]
    if (node?.status.phase !== 'Online' || !node.spec.schedulable) {
      return violation('takes nothing new')
    }

    if (untolerated(node, rules)) return violation('has a taint')
    if (!rules) return []

    const { excludedNodes, nodeSelector, nodes } = rules
    if (nodes.length > 0 && !nodes.includes(nodeName)) return violation('is not one of its hosts')
    if (excludedNodes.includes(nodeName)) return violation('is excluded')
    return matches(nodeSelector, node.meta.labels) ? [] : violation(`has no label ${nodeSelector}`)
  })
}

function untolerated({ spec }: Node, rules: PlacementRules | undefined): boolean {
  const tolerated = rules?.tolerations ?? []
  return (spec.taints ?? []).some(
    ({ effect, key, value }) =>
      effect !== 'PreferNoSchedule' &&
      !tolerated.some(
        (toleration) =>
          (toleration.key === '' || toleration.key === key) &&
          (toleration.value === undefined || toleration.value === value) &&
          (toleration.effect === undefined || toleration.effect === effect),
      ),
  )
}

function brokenReplicas(state: StateView, volume: Volume): string[] {
  const { meta, spec, status } = volume
  const nodes = dataNodes(volume)
  const broken: string[] = []
  const wanted = spec.replicas || 1
  if (nodes.length !== wanted) broken.push(`${nodes.length} of ${wanted} replicas`)

  const all = status.replicas.map(({ node }) => node)
  if (new Set(all).size !== all.length) broken.push(`two replicas on one of ${all}`)

  for (const { failureDomain, maximumPerDomain, mode } of spec.replicaRules ?? []) {
    if (mode === 'PreferDifferent' || nodes.length < 2) continue

    const domains = nodes.map((node) => domainOf(state, node, failureDomain))
    const maxInOneDomain = Math.max(
      ...domains.map((domain) => domains.filter((other) => other === domain).length),
    )
    if (domains.includes(undefined)) {
      broken.push(`a host without ${failureDomain}`)
    } else if (
      mode === 'Same' ? maxInOneDomain < nodes.length : maxInOneDomain > maximumPerDomain
    ) {
      broken.push(`${mode} ${maximumPerDomain} of ${failureDomain}: ${domains}`)
    }
  }

  return broken.map((problem) => `volume/${meta.name}: ${problem}`)
}

function brokenVm(state: StateView, { meta, spec, status }: VirtualMachine): string[] {
  if (status.node === '') return [`vm/${meta.name} has no host`]
  if (spec.volumeLocality !== 'Required') return []
  return status.disks.flatMap(({ volume }) =>
    dataNodes(state.volumes.get(volume)!).includes(status.node)
      ? []
      : [`vm/${meta.name} is not beside volume/${volume}`],
  )
}

function memoryOf(state: StateView, node: string): number {
  return state.nodes.get(node)?.status.capacity?.memoryBytes ?? 0
}

function memoryUsed(state: StateView, node: string): number {
  let bytes = 0
  for (const { spec, status } of state.virtualMachines.values()) {
    if (status.node === node) bytes += spec.compute.memoryBytes
  }

  return bytes
}

function brokenCapacity(state: StateView): string[] {
  const broken: string[] = []
  for (const [node, { status }] of state.nodes.entries()) {
    const used = memoryUsed(state, node)
    if (used > memoryOf(state, node)) broken.push(`${node}: ${used} bytes of memory`)

    let cpuMillis = 0
    for (const vm of state.virtualMachines.values()) {
      if (vm.status.node === node) cpuMillis += (vm.spec.compute.vcpus * 1000) / 4
    }

    if (cpuMillis > (status.capacity?.cpuMillis ?? 0)) broken.push(`${node}: ${cpuMillis} of CPU`)
  }

  const provisioned = new Map<string, number>()
  for (const { status } of state.volumes.values()) {
    for (const { node, pool, role, sizeBytes } of status.replicas) {
      if (role === 'Diskful') {
        provisioned.set(`${node}/${pool}`, (provisioned.get(`${node}/${pool}`) ?? 0) + sizeBytes)
      }
    }
  }

  for (const [id, bytes] of provisioned) {
    if (bytes > (state.pools.get(id)?.status.totalBytes ?? 0)) {
      broken.push(`pool ${id} has promised ${bytes}`)
    }
  }

  return broken
}

function brokenAffinities(
  state: StateView,
  subject: PlacedResource,
  all: readonly PlacedResource[],
  fresh: boolean,
): string[] {
  return (subject.rules?.affinities ?? []).flatMap((rule) => {
    if (rule.strength !== 'Required' || subject.nodes.length === 0) return []

    const others = all.filter(
      (other) => other.id !== subject.id && other.nodes.length > 0 && isTargetOf(rule, other),
    )

    const domains = (resource: PlacedResource) =>
      resource.nodes.map(
        (node) => domainOf(state, node, rule.failureDomain) ?? `no label on ${node}`,
      )

    const own = domains(subject)
    if (rule.relation === 'Apart') {
      return others
        .filter((other) => domains(other).some((domain) => own.includes(domain)))
        .map((other) => `${subject.id} is not apart from ${other.id}`)
    }

    if (!fresh || others.length === 0) return []

    const sets = rule.names.length > 0 ? others.map(domains) : [others.flatMap(domains)]
    const colocated = own.every((domain) => sets.every((set) => set.includes(domain)))
    return colocated
      ? []
      : [`${subject.id} is not together with ${rule.names}${rule.labelSelector}`]
  })
}

function isTargetOf(
  { labelSelector, names, target }: AffinityRule,
  other: PlacedResource,
): boolean {
  if (target !== other.target || (names.length > 0 && !names.includes(other.name))) return false
  return matches(labelSelector, other.labels)
}

function brokenGroups(state: StateView, all: readonly PlacedResource[]): string[] {
  const members = Map.groupBy(
    all.flatMap(({ nodes, id, rules }) =>
      (rules?.groups ?? []).flatMap((rule) => nodes.map((node) => ({ node, id, rule }))),
    ),
    ({ rule }) => rule.name,
  )

  return [...members].flatMap(([name, list]) => {
    const { failureDomain, maximumPerDomain, relation, strength } = list[0]!.rule
    if (strength !== 'Required') return []

    const inDomains = Map.groupBy(list, ({ node }) => domainOf(state, node, failureDomain) ?? node)
    if (relation === 'Together') {
      return inDomains.size > 1 ? [`group ${name} is in ${[...inDomains.keys()]}`] : []
    }

    return [...inDomains].flatMap(([domain, inside]) =>
      new Set(inside.map(({ id }) => id)).size > maximumPerDomain
        ? [`group ${name} has too many in ${domain}`]
        : [],
    )
  })
}
