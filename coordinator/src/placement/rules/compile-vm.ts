/**
 * Converts a VM's placement requirements to the scheduler's input: masks of allowed nodes, and
 * resource amounts.
 */
import type { GuaranteeMode, VirtualMachineDemand } from '@keelson/shared/model'
import {
  needsLocalReplica,
  replicationAddressProblem,
  replicationProfileOf,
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
  seedFromUid,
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
  /** The rules that depend only on the node. */
  readonly standing: readonly Rule[]
  /** Those that depend on what stands where. */
  readonly moving: readonly Rule[]
  readonly preferences: readonly Preference[]
}

/** The rules of a VM without looking at any node. Raises what `compileVolume` raises. */
export function vmRules(
  view: FleetView,
  subject: PlacementSubject,
  asked: VirtualMachineDemand,
  others: readonly PlacedAffinitySubject[] = [],
): VmRules {
  const demand = restrictToTenantNodes(view.state, asked)
  const { cpuOvercommitPercent, missingLabelAction } = view.policy(demand)
  const { labels = {}, name } = subject
  const { rules: own, tenant } = demand
  const newcomer = { kind: 'VirtualMachine', name, tenant, labels, rules: own } as const
  const neighbours = compileAffinityRules(view, newcomer, missingLabelAction === 'Warn', others)
  return {
    standing: staticVmRules(view, demand, usesLibvirt(view.state, subject)),
    moving: [
      ...dynamicVmRules(view, name, demand, cpuOvercommitPercent, others),
      ...demand.volumes.flatMap((volume) => sharedVolumeRule(view, name, volume) ?? []),
      ...neighbours.rules,
      ...vmIsolation(view, newcomer, others),
    ],
    preferences: [...taintPreferences(view, own.tolerations), ...neighbours.preferences],
  }
}

/**
 * Turns a demand into masks and numbers. `newVolumes` are names in the order of
 * `demand.newVolumes`. Raises what `compileVolume` raises.
 */
export function compileVm(
  view: FleetView,
  subject: PlacementSubject,
  asked: VirtualMachineDemand,
  newVolumes: readonly string[],
  options: CompileOptions = {},
): CompiledVm {
  const demand = restrictToTenantNodes(view.state, asked)
  const { others = [] } = options
  const { fleet } = view
  const policy = view.policy(demand)
  const { name, uid } = subject
  const { compute, networkReservations: parts = [], rules: own } = demand
  const rules = vmRules(view, subject, demand, others)
  const { cpuOvercommitPercent } = policy
  const { amounts, missing } = reservationByColumn(
    fleet,
    compute,
    reservationFor(compute, cpuOvercommitPercent),
  )

  const volumes = demand.newVolumes.map((volume, index) =>
    compileVolume(view, { name: newVolumes[index] ?? `${name}-${index}`, uid }, volume, options),
  )

  const replicated = volumes.some(({ replicas }) => replicas > 1)
  const standing = [
    ...rules.standing,
    ...missing.map(unknownResource),
    ...(replicated ? [reachesReplicated(view)] : []),
  ]

  const key = JSON.stringify([
    compute,
    own,
    networkMaskVersions(view.state, demand.networks),
    replicated,
    usesLibvirt(view.state, subject),
    ...parts.flatMap(({ bitsPerSecond, network }) => (bitsPerSecond > 0 ? network : [])),
  ])

  const mask = buildRuleMask(view.nodeMasks, key, standing, rules.moving, fleet.nodeCount)
  const data = dataRules(view, demand, volumes, policy.weights.locality ?? 1)
  const preferences = weighPreferences([...rules.preferences, ...data.preferences], fleet.nodeCount)
  const seed = seedFromUid(uid) % Math.max(1, fleet.nodeCount)
  const request: VmRequest = {
    name,
    amounts:
      parts.length === 0
        ? amounts
        : [...amounts, ...linkAmounts(view.state, fleet, view.links, parts)],
    nodes: mask.open,
    volumes: volumes.map((volume) => volume.request),
    attached: data.attached,
    locality: data.locality,
    failoverMode: sharesVolume(view.state, name) ? 'None' : failoverModeOf(view, demand, volumes),
    numa: numaRequest(compute, cpuOvercommitPercent),
    preference: preferences?.byNode,
    seed,
  }

  return {
    subject: `vm/${name}`,
    policy,
    rules: [...standing, ...rules.moving],
    mask,
    contradictions: [
      ...ruleContradictions(own),
      ...volumes.flatMap(({ contradictions }) => contradictions),
    ],
    warnings: volumes.flatMap(({ warnings }) => warnings),
    preferences,
    request,
    volumes,
    attached: demand.volumes,
  }
}

/** Replicated volumes are accessed through DRBD, with or without a local replica. */
function reachesReplicated({ nodes }: FleetView): Rule {
  return {
    name: 'volume-reach',
    check: (node) =>
      replicationProfileOf(nodes[node])
        ? (replicationAddressProblem(nodes[node]) ?? null)
        : 'node cannot reach replicated volumes (no DRBD)',
  }
}

/** A resource that no node has. */
function unknownResource(column: string): Rule {
  const what = column.startsWith('device/') ? column.slice('device/'.length) : column
  return { name: column, check: () => `no node has any ${what} for VMs` }
}

/** A VM's data locality rules. */
interface DataRules {
  readonly attached: readonly (readonly number[])[]
  readonly locality: VmRequest['locality']
  readonly preferences: readonly Preference[]
}

/**
 * A new single-replica volume is not replicated, so its VM must run on the same node, regardless of
 * the demand. The same applies while any node lacks support for diskless replicas. Preferred
 * locality for other volumes then becomes a node preference.
 */
function dataRules(
  view: FleetView,
  { volumeLocality, volumes: names }: VirtualMachineDemand,
  newVolumes: readonly CompiledVolume[],
  weight: number,
): DataRules {
  const attached = names.map((volume) => upToDateNodes(view, volume))
  const single =
    newVolumes.some(({ replicas }) => replicas === 1) ||
    (newVolumes.length > 0 && hasLimitedDrbd(view))
  if (!single || volumeLocality === 'Required') {
    return { attached, locality: volumeLocality, preferences: [] }
  }

  const near = volumeLocality === 'Preferred' ? attached : []
  const preferences = near.map((rows) => ({
    weight,
    keeps: (node: number) => Number(rows.includes(node)),
  }))

  return { attached: [], locality: 'Required', preferences }
}

/** Whether any node can attach only volumes that have a replica there. */
function hasLimitedDrbd({ nodes }: FleetView): boolean {
  return nodes.some(needsLocalReplica)
}

/** Rows of the nodes with an up-to-date replica of a volume. */
function upToDateNodes({ fleet, state }: FleetView, volume: string): number[] {
  const replicas = state.volumes.get(volume)?.status.replicas ?? []
  return replicas.flatMap(({ node, phase, role }) => {
    const host = fleet.nodeRow(node)
    return role === 'Diskful' && phase === 'Ready' && host >= 0 ? [host] : []
  })
}

/**
 * Capacity is kept where a guarantee of its owner or of the cluster has this mode; beside the data
 * if the VM has to be there. None helps a VM that stays whatever happens, or whose data is in one
 * place. `newVolumes` are those of the demand.
 */
export function failoverModeOf(
  view: FleetView,
  demand: VirtualMachineDemand,
  newVolumes: readonly Pick<CompiledVolume, 'replicas'>[],
  mode: GuaranteeMode = 'Enforce',
): VmRequest['failoverMode'] {
  const asked = guaranteedLabels(view.policy(demand), mode).length > 0
  if (demand.rules.pinned || !asked) return 'None'

  const lone = (volume: string) => (view.fleet.volumes.get(volume)?.pools.length ?? 2) < 2
  if (newVolumes.some(({ replicas }) => replicas < 2) || demand.volumes.some(lone)) return 'None'

  const isLocal =
    demand.volumeLocality === 'Required' || (newVolumes.length > 0 && hasLimitedDrbd(view))

  return isLocal ? 'Replica' : 'Any'
}

function numaRequest(
  compute: VirtualMachineDemand['compute'],
  overcommitPercent: number,
): NumaRequest | undefined {
  const { hugepageSizeBytes: pageBytes, numaPolicy } = compute
  if (numaPolicy === 'Any') return undefined
  return {
    policy: numaPolicy,
    cpuMillis: cpuMillis(compute, overcommitPercent),
    memoryBytes: compute.memoryBytes + (pageBytes > 0 ? 0 : overheadBytes(compute)),
    pageBytes,
  }
}
