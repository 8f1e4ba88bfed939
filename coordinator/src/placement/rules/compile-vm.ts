/**
 * Converts a VM's placement requirements to the scheduler's input: masks of allowed nodes, and
 * resource amounts.
 */
import {
  type GuaranteeMode,
  needsLocalReplica,
  type VirtualMachineDemand,
} from '@keelson/shared/model'
import {
  allowsRemoteAccess,
  commonNodes,
  replicationAddressProblem,
  replicationProfileOf,
  volumesWithLocalAccess,
} from '../../state/index.ts'
import type { NumaRequest, VmRequest } from '../fleet/index.ts'
import { guaranteedLabels } from '../policy/index.ts'
import type { PlacementSubject } from '../types.ts'
import {
  cpuMillis,
  type FleetView,
  linkAmounts,
  overheadBytes,
  type Rule,
  reservationByColumn,
  reservationFor,
} from '../view/index.ts'
import { compileAffinityRules, type PlacedAffinitySubject } from './affinity.ts'
import { compileVolume } from './compile-volume.ts'
import {
  buildRuleMask,
  type CompiledVm,
  type CompiledVolume,
  type CompileOptions,
  seedFrom,
  weighPreferences,
} from './compiled.ts'
import { ruleContradictions } from './contradictions.ts'
import { usesLibvirt } from './hypervisor.ts'
import { networkMaskVersions } from './networks.ts'
import { type Preference, taintPreferences } from './node-rules.ts'
import { sharedVolumeRule, sharesVolume } from './shared-volumes.ts'
import { restrictToTenantNodes, vmIsolation } from './tenant-rules.ts'
import { dynamicVmRules, staticVmRules } from './vm-rules.ts'

/** The rules about nodes for a VM, in the order they are checked. */
export interface VmRules {
  /** The rules that depend only on the node, so their results can be cached. */
  readonly staticRules: readonly Rule[]
  /** The rules that also depend on where other VMs and volumes are placed. */
  readonly dynamicRules: readonly Rule[]
  readonly preferences: readonly Preference[]
}

/**
 * Builds a VM's node filters and preferences, without evaluating them. Static filters depend only
 * on the node; dynamic filters also depend on other workloads. `others` are planned workloads that
 * are not in the state yet. Raises the same errors as `compileVolume`.
 */
export function vmRules(
  view: FleetView,
  subject: PlacementSubject,
  requested: VirtualMachineDemand,
  others: readonly PlacedAffinitySubject[] = [],
): VmRules {
  const demand = restrictToTenantNodes(view.state, requested)
  const { cpuOvercommitPercent, missingLabelAction } = view.policy(demand)
  const { labels = {}, name } = subject
  const { rules: ownRules, tenant } = demand
  const workload = { kind: 'VirtualMachine', name, tenant, labels, rules: ownRules } as const

  // With 'Warn', nodes that lack a failure domain label count as one domain, and are not rejected.
  const mergeUnlabelled = missingLabelAction === 'Warn'
  const affinity = compileAffinityRules(view, workload, mergeUnlabelled, others)

  return {
    staticRules: staticVmRules(view, demand, usesLibvirt(view.state, subject)),
    dynamicRules: [
      ...dynamicVmRules(view, name, demand, cpuOvercommitPercent, others),
      ...demand.volumes.flatMap((volume) => sharedVolumeRule(view, name, volume) ?? []),
      ...affinity.rules,
      ...vmIsolation(view, workload, others),
    ],
    preferences: [...taintPreferences(view, ownRules.tolerations), ...affinity.preferences],
  }
}

/**
 * Compiles a VM's requirements to a scheduler request: the allowed nodes, the resources to reserve
 * and the volumes to create. The result also has the rules and warnings for the placement report.
 * `newVolumeNames` correspond to `requested.newVolumes`. Raises the same errors as `compileVolume`.
 */
export function compileVm(
  view: FleetView,
  subject: PlacementSubject,
  requested: VirtualMachineDemand,
  newVolumeNames: readonly string[],
  options: CompileOptions = {},
): CompiledVm {
  const demand = restrictToTenantNodes(view.state, requested)
  const { others = [] } = options
  const { fleet } = view
  const policy = view.policy(demand)
  const { name, uid } = subject
  const { compute, networkReservations: bandwidth = [], rules: ownRules } = demand

  const ruleSet = vmRules(view, subject, demand, others)
  const { cpuOvercommitPercent } = policy
  const { amounts, missing: missingResources } = reservationByColumn(
    fleet,
    compute,
    reservationFor(compute, cpuOvercommitPercent),
  )

  const volumes = demand.newVolumes.map((volume, index) =>
    compileVolume(
      view,
      { name: newVolumeNames[index] ?? `${name}-${index}`, uid },
      volume,
      options,
    ),
  )

  // Compute the mask, which flags the nodes that pass all rules. The results of the static rules,
  // which do not depend on other workloads, are cached.
  const createsReplicatedVolume = volumes.some(({ replicas }) => replicas > 1)
  const staticRules = [
    ...ruleSet.staticRules,
    ...missingResources.map(missingResourceRule),
    ...(createsReplicatedVolume ? [drbdAccessRule(view)] : []),
  ]

  const maskKey = staticRulesCacheKey(view, subject, demand, createsReplicatedVolume)
  const mask = buildRuleMask(
    view.nodeMasks,
    maskKey,
    staticRules,
    ruleSet.dynamicRules,
    fleet.nodeCount,
  )

  // Score the nodes by the preferred rules, including closeness to the VM's data.
  const dataAccess = localityRules(view, demand, volumes, policy.weights.locality ?? 1)
  const preferences = weighPreferences(
    [...ruleSet.preferences, ...dataAccess.preferences],
    fleet.nodeCount,
  )

  // Breaks ties between nodes of equal cost: it is the node row at which the search starts to scan.
  // A dry run has no UID yet, but it knows the name, and so makes the same choice.
  const seed = seedFrom(name) % Math.max(1, fleet.nodeCount)
  const amountsWithBandwidth =
    bandwidth.length === 0
      ? amounts
      : [...amounts, ...linkAmounts(view.state, fleet, view.links, bandwidth)]

  const request: VmRequest = {
    name,
    amounts: amountsWithBandwidth,
    nodes: mask.open,
    volumes: volumes.map((volume) => volume.request),
    // The nodes with an up-to-date replica, for each existing volume whose locality counts.
    attached: dataAccess.attached,
    locality: dataAccess.locality,
    together: nodesToJoin(view, demand),
    // A VM that shares a replicated volume with another VM cannot fail over on its own.
    failoverMode: sharesVolume(view.state, name) ? 'None' : failoverModeOf(view, demand, volumes),
    numa: numaRequest(compute, cpuOvercommitPercent),
    preference: preferences?.byNode,
    seed,
  }

  return {
    subject: `vm/${name}`,
    policy,
    rules: [...staticRules, ...ruleSet.dynamicRules],
    mask,
    contradictions: [
      ...ruleContradictions(ownRules),
      ...volumes.flatMap(({ contradictions }) => contradictions),
    ],
    warnings: volumes.flatMap(({ warnings }) => warnings),
    preferences,
    request,
    volumes,
    // The names of the existing volumes.
    attached: demand.volumes,
  }
}

/**
 * The key under which the results of a VM's static node filters are cached. It must cover every
 * input of those filters, or a VM could get the results of a VM with other requirements.
 */
function staticRulesCacheKey(
  { state }: FleetView,
  subject: PlacementSubject,
  { compute, networkReservations = [], networks, rules }: VirtualMachineDemand,
  createsReplicatedVolume: boolean,
): string {
  const networksWithReservedBandwidth = networkReservations.flatMap(({ bitsPerSecond, network }) =>
    bitsPerSecond > 0 ? network : [],
  )

  return JSON.stringify([
    compute,
    rules,
    networkMaskVersions(state, networks),
    createsReplicatedVolume,
    usesLibvirt(state, subject),
    ...networksWithReservedBandwidth,
  ])
}

/** Requires a node with working DRBD, which a VM needs in order to access replicated volumes. */
function drbdAccessRule({ nodes }: FleetView): Rule {
  return {
    name: 'volume-reach',
    check: (node) =>
      replicationProfileOf(nodes[node])
        ? (replicationAddressProblem(nodes[node]) ?? null)
        : 'node cannot reach replicated volumes (no DRBD)',
  }
}

/** A rule that rejects every node, for a resource that no node has. */
function missingResourceRule(column: string): Rule {
  const resource = column.startsWith('device/') ? column.slice('device/'.length) : column
  return { name: column, check: () => `no node has any ${resource} for VMs` }
}

/** A VM's data locality rules. */
interface LocalityRules {
  readonly attached: readonly (readonly number[])[]
  readonly locality: VmRequest['locality']
  readonly preferences: readonly Preference[]
}

/**
 * Decides whether a VM must, should or need not run on a node with replicas of its volumes.
 * Normally the result has the VM's own setting (`locality`), and the nodes with an up-to-date
 * replica of each existing volume (`attached`). `weight` is the strength of any added preference.
 */
function localityRules(
  view: FleetView,
  demand: VirtualMachineDemand,
  newVolumes: readonly CompiledVolume[],
  weight: number,
): LocalityRules {
  const { volumeLocality } = demand
  const attached = demand.volumes.map((volume) => upToDateNodes(view, volume))

  // New volumes must be local, whatever the VM requests, if they may be unreachable from other
  // nodes: a volume has a single replica, or no diskless DRBD client can be relied on.
  const mustRunWithNewVolumes =
    newVolumes.some(({ replicas }) => replicas === 1) || needsNewReplicas(view, demand)
  if (!mustRunWithNewVolumes || volumeLocality === 'Required') {
    return { attached, locality: volumeLocality, preferences: [] }
  }

  // The forced locality must not apply to the existing volumes, so they are left out of `attached`.
  // If the VM prefers to be near them, that becomes a node preference instead.
  const replicaNodesByVolume = volumeLocality === 'Preferred' ? attached : []
  const preferences = replicaNodesByVolume.map((replicaNodes) => ({
    weight,
    satisfaction: (node: number) => Number(replicaNodes.includes(node)),
  }))

  return { attached: [], locality: 'Required', preferences }
}

/** Whether a class or a node's DRBD ties the VM to the replicas of its new volumes. */
function needsNewReplicas(view: FleetView, demand: VirtualMachineDemand): boolean {
  if (demand.newVolumes.length === 0) return false
  return createsLocalVolume(view, demand) || view.nodes.some(needsLocalReplica)
}

function createsLocalVolume({ state }: FleetView, { newVolumes }: VirtualMachineDemand): boolean {
  return newVolumes.some(({ storageClass }) => !allowsRemoteAccess(state, storageClass))
}

/** The value of `VmRequest.together`. The VM can fail over only to nodes with all its volumes. */
function nodesToJoin(view: FleetView, demand: VirtualMachineDemand): number[] | undefined {
  if (!createsLocalVolume(view, demand)) return undefined

  const existing = volumesWithLocalAccess(view.state, demand.volumes)
  const nodes = commonNodes(existing).map((node) => view.fleet.nodeRow(node))
  return existing.length + demand.newVolumes.length > 1
    ? nodes.filter((row) => row >= 0)
    : undefined
}

/** Rows of the nodes with an up-to-date replica of a volume. */
function upToDateNodes({ fleet, state }: FleetView, volume: string): number[] {
  const replicas = state.volumes.get(volume)?.status.replicas ?? []
  return replicas.flatMap(({ node, phase, role }) => {
    const nodeRow = fleet.nodeRow(node)
    const isKnownNode = nodeRow >= 0
    return role === 'Diskful' && phase === 'Ready' && isKnownNode ? [nodeRow] : []
  })
}

/**
 * Where to reserve failover capacity for a VM, if its tenant or the cluster has a guarantee in
 * `mode`: on a replica's node if the VM needs local data, otherwise on any node. Pinned VMs and VMs
 * with a single-replica volume cannot fail over, so they get no reservation. `newVolumes`
 * corresponds to `demand.newVolumes`.
 */
export function failoverModeOf(
  view: FleetView,
  demand: VirtualMachineDemand,
  newVolumes: readonly Pick<CompiledVolume, 'replicas'>[],
  mode: GuaranteeMode = 'Enforce',
): VmRequest['failoverMode'] {
  const hasGuarantee = guaranteedLabels(view.policy(demand), mode).length > 0
  if (demand.rules.pinned || !hasGuarantee) return 'None'

  // An unknown volume is assumed to be replicated.
  const hasSingleReplica = (volume: string) => {
    const replicaPools = view.fleet.volumes.get(volume)?.pools
    return replicaPools !== undefined && replicaPools.length < 2
  }

  if (newVolumes.some(({ replicas }) => replicas < 2) || demand.volumes.some(hasSingleReplica)) {
    return 'None'
  }

  // Existing volumes need no such check: the `volume-reach` rule already excludes the nodes that
  // cannot attach them, also as failover nodes. New volumes have no replicas for it to check yet.
  const needsLocalData = demand.volumeLocality === 'Required' || needsNewReplicas(view, demand)

  return needsLocalData ? 'Replica' : 'Any'
}

/** The CPU and memory that must fit in NUMA nodes; undefined if the VM has no NUMA policy. */
function numaRequest(
  compute: VirtualMachineDemand['compute'],
  overcommitPercent: number,
): NumaRequest | undefined {
  const { hugepageSizeBytes: pageBytes, numaPolicy } = compute
  if (numaPolicy === 'Any') return undefined
  return {
    policy: numaPolicy,
    cpuMillis: cpuMillis(compute, overcommitPercent),
    // With hugepages, only guest memory counts, because the overhead uses normal pages.
    memoryBytes: compute.memoryBytes + (pageBytes > 0 ? 0 : overheadBytes(compute)),
    pageBytes,
  }
}
