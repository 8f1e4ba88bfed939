/**
 * Tenant resource amounts as one number per key, so that all resources are added and compared
 * alike.
 */
import type { TenantResources } from '@keelson/shared/model'

/** Numbers by key; what is not there is 0, or has no bound. */
export type Amounts = ReadonlyMap<string, number>

type Plain = Exclude<keyof TenantResources, 'classStorageBytes' | 'devices' | 'extended'>
const PLAIN = [
  'cpuMillis',
  'memoryBytes',
  'storageBytes',
  'snapshotBytes',
  'backupBytes',
  'virtualMachines',
  'volumes',
  'snapshots',
  'networks',
  'outsideAddresses',
  'routedPrefixes',
] as const satisfies readonly Plain[]

const GROUPS = ['classStorageBytes', 'devices', 'extended'] as const

/** Key of the storage of a class. */
export function classKey(storageClass: string): string {
  return `classStorageBytes/${storageClass}`
}

/** Key of a sort of devices. */
export function deviceKey(resource: string): string {
  return `devices/${resource}`
}

/** The same as numbers by key. */
export function amountsOf(resources: TenantResources): Amounts {
  const amounts = new Map<string, number>()
  for (const key of PLAIN) {
    const amount = resources[key]
    if (amount !== undefined) amounts.set(key, amount)
  }

  for (const group of GROUPS) {
    for (const [name, amount] of Object.entries(resources[group])) {
      amounts.set(`${group}/${name}`, amount)
    }
  }

  return amounts
}

/** Converts amounts to their API form. */
export function amountsToResources(amounts: Amounts): TenantResources {
  const groups = { classStorageBytes: {}, devices: {}, extended: {} }
  const resources: Record<string, unknown> = {}
  for (const [key, amount] of [...amounts].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const [group, name] = splitKey(key)
    if (name === undefined) resources[key] = amount
    else Object.assign(groups[group as keyof typeof groups], { [name]: amount })
  }

  return { ...resources, ...groups }
}

/** "devices" and "nvidia.com/gpu"; the second is absent for a plain key. */
export function splitKey(key: string): readonly [group: string, name?: string] {
  const at = key.indexOf('/')
  return at < 0 ? [key] : [key.slice(0, at), key.slice(at + 1)]
}

/** Adds to a sum in place; what becomes 0 goes. */
export function addAmounts(sum: Map<string, number>, amounts: Amounts, sign: 1 | -1): void {
  for (const [key, amount] of amounts) {
    const next = (sum.get(key) ?? 0) + sign * amount
    if (next === 0) sum.delete(key)
    else sum.set(key, next)
  }
}
