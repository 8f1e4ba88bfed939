/** The node restrictions and isolation that a tenant imposes on all its VMs and volumes. */
import {
  type IsolationLevel,
  isImageCopy,
  type PlacementRules,
  type Replica,
  tenantAncestry,
} from '@keelson/shared/model'
import { ownerVolumeOf, type StateView } from '../../state/index.ts'
import { type FleetView, type Rule, spaceReservedBy, vmsReservedOn } from '../view/index.ts'
import type { PlacedAffinitySubject } from './affinity.ts'

/** The fields of a VM's or volume's demand that tenant restrictions need. */
interface TenantDemand {
  readonly tenant: string
  readonly rules: PlacementRules
}

/** Adds the node selectors of the demand's tenant and its ancestors to the demand. */
export function restrictToTenantNodes<T extends TenantDemand>(state: StateView, demand: T): T {
  const { rules, tenant } = demand
  const selectors = tenantAncestry(tenant).flatMap(
    (name) => state.table('tenant').get(name)?.spec.nodeSelector || [],
  )

  // Do not append the restriction again if an earlier call already has. The leading commas make the
  // comparison match whole terms, so that a selector ending in "!gpu" is not taken for "gpu".
  const restriction = selectors.join(',')
  const isAlreadyApplied = `,${rules.nodeSelector}`.endsWith(`,${restriction}`)
  if (restriction === '' || isAlreadyApplied) return demand

  const nodeSelector = [rules.nodeSelector, restriction].filter(Boolean).join(',')
  return { ...demand, rules: { ...rules, nodeSelector } }
}

/** The isolation levels at which a tenant's VMs share no node, or its volumes no pool. */
const ISOLATING_LEVELS: Readonly<Record<PlacedAffinitySubject['kind'], readonly IsolationLevel[]>> =
  {
    VirtualMachine: ['Host', 'Storage'],
    Volume: ['Storage'],
  }

/**
 * A key that lists the tenants in the ancestry that isolate this kind of workload.
 * Workloads may share a node or pool only if their keys are equal.
 */
function isolationKey(
  state: StateView,
  tenant: string,
  kind: PlacedAffinitySubject['kind'],
): string {
  const isIsolated = (name: string) => {
    const level = state.table('tenant').get(name)?.spec.isolationLevel
    return level !== undefined && ISOLATING_LEVELS[kind].includes(level)
  }

  return tenantAncestry(tenant).filter(isIsolated).join()
}

/**
 * Keeps a VM off nodes that have VMs of another tenant, if either tenant requires isolation.
 * `others` are VMs that are not in the state yet.
 */
export function vmIsolation(
  { fleet, state }: FleetView,
  { name, tenant }: { readonly name: string; readonly tenant: string },
  others: readonly PlacedAffinitySubject[],
): Rule[] {
  if (state.tenancy.isolated.size === 0) return []

  // Two tenants may share a node only if their isolation keys are equal.
  const ownKey = isolationKey(state, tenant, 'VirtualMachine')
  const isForeign = (otherTenant: string) =>
    isolationKey(state, otherTenant, 'VirtualMachine') !== ownKey

  return [
    {
      name: 'tenant-isolation',
      check(node) {
        const placedCount = vmsReservedOn(state, fleet.nodes[node]!.name).filter(
          (vm) => vm !== name && isForeign(state.virtualMachines.get(vm)?.meta.tenant ?? ''),
        ).length

        const plannedCount = others.filter(
          (other) =>
            other.kind === 'VirtualMachine' &&
            other.nodes.includes(node) &&
            isForeign(other.tenant),
        ).length

        return isolationViolation(placedCount + plannedCount, 'node', 'VM')
      },
    },
  ]
}

/** Keeps a volume out of pools with another tenant's volumes, if either tenant needs isolation. */
export function volumeIsolation(
  { pools, state }: FleetView,
  { name, tenant }: { readonly name: string; readonly tenant: string },
): Rule[] {
  // A cached image is exempt, because it only serves the volumes that are created from it.
  if (state.tenancy.isolated.size === 0 || isImageCopy(name)) return []

  // Two tenants may share a pool only if their isolation keys are equal.
  const ownKey = isolationKey(state, tenant, 'Volume')
  return [
    {
      name: 'tenant-isolation',
      check(poolRow) {
        const { meta, spec } = pools[poolRow]!.pool
        const foreignVolumes = volumesUsingPool(state, spec.node, meta.name).filter((volume) => {
          // A temporary copy belongs to the tenant of the volume that it was made for.
          const owner = ownerVolumeOf(state, volume).meta
          return owner.name !== name && isolationKey(state, owner.tenant ?? '', 'Volume') !== ownKey
        })

        return isolationViolation(foreignVolumes.length, 'pool', 'volume')
      },
    },
  ]
}

/**
 * The volumes that have a replica in a pool, or for which a VM operation has reserved space there.
 * Cached images are left out: they only serve the volumes that are created from them.
 */
function volumesUsingPool(state: StateView, nodeName: string, poolName: string) {
  const isInPool = ({ node, pool }: Pick<Replica, 'node' | 'pool'>): boolean =>
    node === nodeName && pool === poolName

  const incoming = spaceReservedBy(state, state.nodeIndex.vmsExpectedOn(nodeName))
    .filter(isInPool)
    .map(({ volume }) => volume)

  return [...state.nodeIndex.volumesOn(nodeName), ...incoming].flatMap((name) => {
    const volume = state.volumes.get(name)
    if (!volume || isImageCopy(name)) return []

    const usesPool = volume.status.replicas.some(isInPool) || incoming.includes(name)
    return usesPool ? [volume] : []
  })
}

/**
 * The rejection message for a node or pool that has `count` workloads of other tenants; null if it
 * has none. The message deliberately does not name those tenants.
 */
function isolationViolation(count: number, place: string, noun: string): string | null {
  if (count === 0) return null
  return `tenant isolation: ${place} has ${count} ${noun}${count > 1 ? 's' : ''} of other tenants`
}
