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

/** A demand that some tenant makes. */
interface Owned {
  readonly tenant: string
  readonly rules: PlacementRules
}

/** The demand, only for nodes that its tenant and all above it may use. */
export function restrictToTenantNodes<T extends Owned>(state: StateView, demand: T): T {
  const { rules, tenant } = demand
  const selectors = tenantAncestry(tenant).flatMap(
    (name) => state.table('tenant').get(name)?.spec.nodeSelector || [],
  )

  // A demand may come here twice.
  const missing = selectors.filter((selector) => !rules.nodeSelector.includes(selector))
  if (missing.length === 0) return demand

  const nodeSelector = [rules.nodeSelector, ...missing].filter(Boolean).join(',')
  return { ...demand, rules: { ...rules, nodeSelector } }
}

/** Levels at which things of a kind share nothing with those of others. */
const APART: Readonly<Record<PlacedAffinitySubject['kind'], readonly IsolationLevel[]>> = {
  VirtualMachine: ['Host', 'Storage'],
  Volume: ['Storage'],
}

/** Tenants from a tenant upwards whose boundary things of the kind do not cross, as one text. */
function boundariesOf(
  state: StateView,
  tenant: string,
  kind: PlacedAffinitySubject['kind'],
): string {
  const isApart = (name: string) => {
    const level = state.table('tenant').get(name)?.spec.isolationLevel
    return level !== undefined && APART[kind].includes(level)
  }

  return tenantAncestry(tenant).filter(isApart).join()
}

/**
 * Keeps VMs apart from those of other tenants on the same node, where one of them wants that.
 * `others` are VMs that the state does not have yet.
 */
export function vmIsolation(
  { fleet, state }: FleetView,
  { name, tenant }: { readonly name: string; readonly tenant: string },
  others: readonly PlacedAffinitySubject[],
): Rule[] {
  if (state.tenancy.isolated.size === 0) return []

  const own = boundariesOf(state, tenant, 'VirtualMachine')
  const isStranger = (one: string) => boundariesOf(state, one, 'VirtualMachine') !== own
  return [
    {
      name: 'tenant-isolation',
      check(node) {
        const there = vmsReservedOn(state, fleet.nodes[node]!.name).filter(
          (vm) => vm !== name && isStranger(state.virtualMachines.get(vm)?.meta.tenant ?? ''),
        ).length

        const coming = others.filter(
          (one) =>
            one.kind === 'VirtualMachine' && one.nodes.includes(node) && isStranger(one.tenant),
        ).length

        return refusal(there + coming, 'node', 'VM')
      },
    },
  ]
}

/** Keeps volumes out of pools that have some of other tenants, where one of them wants that. */
export function volumeIsolation(
  { pools, state }: FleetView,
  { name, tenant }: { readonly name: string; readonly tenant: string },
): Rule[] {
  if (state.tenancy.isolated.size === 0 || isImageCopy(name)) return []

  const own = boundariesOf(state, tenant, 'Volume')
  return [
    {
      name: 'tenant-isolation',
      check(row) {
        const { meta, spec } = pools[row]!.pool
        const isHere = ({ node, pool }: Pick<Replica, 'node' | 'pool'>): boolean =>
          node === spec.node && pool === meta.name

        const expected = spaceReservedBy(state, state.nodeIndex.vmsExpectedOn(spec.node))
          .filter(isHere)
          .map(({ volume }) => volume)

        const strangers = [...state.nodeIndex.volumesOn(spec.node), ...expected].filter(
          (volume) => {
            const record = state.volumes.get(volume)
            // A cached image is in the pool only for the volumes that are created from it there.
            if (!record || isImageCopy(volume)) return false

            const owner = ownerVolumeOf(state, record).meta
            return (
              owner.name !== name &&
              (record.status.replicas.some(isHere) || expected.includes(volume)) &&
              boundariesOf(state, owner.tenant ?? '', 'Volume') !== own
            )
          },
        )

        return refusal(strangers.length, 'pool', 'volume')
      },
    },
  ]
}

/** Does not reveal which tenants own the other resources. */
function refusal(count: number, place: string, noun: string): string | null {
  if (count === 0) return null
  return `tenant isolation: ${place} has ${count} ${noun}${count > 1 ? 's' : ''} of other tenants`
}
