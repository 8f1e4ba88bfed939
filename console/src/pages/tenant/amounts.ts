/**
 * Pairs a tenant's usage of CPU, memory, storage and other resources with its quota, for display.
 */
import type { Tenant, TenantResources } from '@keelson/shared/model'
import { bytes, count } from '../../format.ts'

/** One resource of a tenant. An amount that is not there has no bound, or is not known. */
export interface ResourceUsage {
  readonly title: string
  readonly shown: (value: number) => string
  readonly quota: number | undefined
  /** By the tenant and all below it. */
  readonly used: number | undefined
  readonly reserved: number | undefined
  readonly left: number | undefined
}

type Resource = readonly [
  title: string,
  shown: (value: number) => string,
  of: (amounts: TenantResources) => number | undefined,
]

const cpus = (millis: number) => count(Math.round(millis / 100) / 10)
/** CPU of running VMs. */
export const CPU: Resource = ['CPUs', cpus, ({ cpuMillis }) => cpuMillis]
/** Memory of running VMs. */
export const MEMORY: Resource = ['Memory', bytes, ({ memoryBytes }) => memoryBytes]
/** Sizes of volumes. */
export const STORAGE: Resource = ['Volumes', bytes, ({ storageBytes }) => storageBytes]
const PLAIN: readonly Resource[] = [
  CPU,
  MEMORY,
  STORAGE,
  ['Snapshots', bytes, ({ snapshotBytes }) => snapshotBytes],
  ['Backups', bytes, ({ backupBytes }) => backupBytes],
  ['VMs', count, ({ virtualMachines }) => virtualMachines],
  ['Networks', count, ({ networks }) => networks],
  ['External addresses', count, ({ outsideAddresses }) => outsideAddresses],
  ['Routed prefixes', count, ({ routedPrefixes }) => routedPrefixes],
]

const GROUPS = [
  ['classStorageBytes', bytes],
  ['devices', count],
  ['extended', count],
] as const

/** One resource of a tenant. */
export function resourceUsage(
  { spec, status }: Tenant,
  [title, shown, of]: Resource,
): ResourceUsage {
  return {
    title,
    shown,
    quota: of(spec.quota),
    used: of(status.usedInTree),
    reserved: of(status.reservedForChildren),
    left: of(status.available),
  }
}

/** All resources that a tenant has a quota for, or uses. */
export function listResourceUsage(tenant: Tenant): readonly ResourceUsage[] {
  const { spec, status } = tenant
  const named = GROUPS.flatMap(([group, shown]) => {
    const names = new Set([spec.quota, status.usedInTree].flatMap((one) => Object.keys(one[group])))
    return [...names].map((name): Resource => [name, shown, (amounts) => amounts[group][name]])
  })

  return [...PLAIN, ...named]
    .map((resource) => resourceUsage(tenant, resource))
    .filter(({ quota, used }) => quota !== undefined || (used ?? 0) > 0)
}
