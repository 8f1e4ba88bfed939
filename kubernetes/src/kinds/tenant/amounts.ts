/**
 * Converts quotas between a Tenant's `resourceQuotas`, the coordinator's amounts, and the `hard`
 * and `used` of a ResourceQuota.
 */
import { type DeepPartial, TenantResources } from '@keelson/shared/api'
import { formatByteQuantity, quantityToInteger } from '@keelson/shared/apps'
import { KeelsonError } from '@keelson/shared/errors'

/** Amounts by the names that Kubernetes has for them. */
export type Amounts = Readonly<Record<string, number | string>>

/** Ends the name of the storage of a class; the class comes before it. */
export const CLASS_STORAGE = '.storageclass.storage.k8s.io/requests.storage'
const COUNTED = {
  persistentvolumeclaims: 'volumes',
  'count/vminstances.apps.cozystack.io': 'virtualMachines',
  'count/volumesnapshots.snapshot.storage.k8s.io': 'snapshots',
} as const

/**
 * Pods request less than their limits, because a node's many pods are rarely busy at once. Requests
 * are capped at the limit divided by this factor.
 */
const PART: Readonly<Record<string, bigint>> = { cpu: 10n, memory: 1n, 'ephemeral-storage': 40n }

/** What a Tenant asks for, as the coordinator counts it. Raises INVALID_ARGUMENT. */
export function parseTenantQuotas(quotas: Amounts): TenantResources {
  const follows = Object.keys(quotas).find((name) => /^(limits|requests)\./.test(name))
  if (follows !== undefined) {
    const plain = follows.slice(follows.indexOf('.') + 1)
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `resourceQuotas has ${follows}, which is derived from ${plain}: set that instead`,
    )
  }

  const hard = Object.entries(quotas).map(([name, amount]) => {
    if (name in PART) return [`limits.${name}`, amount]
    return [name === 'storage' || isDevice(name) ? `requests.${name}` : name, amount]
  })

  return parseResourceQuota(Object.fromEntries(hard))
}

/** The `resourceQuotas` that ask for these amounts. */
export function toTenantQuotas(resources: TenantResources): Amounts {
  const plain = Object.entries(toHardLimits(resources)).flatMap(([name, amount]) => {
    const [, kind, what = name] = /^(limits|requests)\.(.*)/.exec(name) ?? []
    return kind === 'requests' && what in PART ? [] : [[what, amount]]
  })

  return Object.fromEntries(plain)
}

/** Whether it is a node device, such as "nvidia.com/gpu". */
function isDevice(name: string): boolean {
  return name.includes('/') && !name.startsWith('count/') && !name.endsWith(CLASS_STORAGE)
}

/** Amounts of a ResourceQuota as the coordinator counts them. Raises INVALID_ARGUMENT. */
export function parseResourceQuota(hard: Amounts): TenantResources {
  const amounts: DeepPartial<TenantResources> = {}
  const classStorageBytes: Record<string, bigint> = {}
  const devices: Record<string, bigint> = {}
  const extended: Record<string, bigint> = {}
  for (const [name, quantity] of Object.entries(hard)) {
    const requested = /^requests\.(.*)/.exec(name)?.[1]
    if (name === 'limits.cpu') {
      amounts.cpuMillis = quantityToInteger(quantity, 1000n)
    } else if (name === 'limits.memory') {
      amounts.memoryBytes = quantityToInteger(quantity)
    } else if (name === 'limits.ephemeral-storage') {
      extended['ephemeral-storage'] = quantityToInteger(quantity)
    } else if (requested === 'storage') {
      amounts.storageBytes = quantityToInteger(quantity)
    } else if (requested !== undefined && requested in PART) {
    } else if (requested !== undefined) {
      devices[requested] = quantityToInteger(quantity)
    } else if (name.endsWith(CLASS_STORAGE)) {
      classStorageBytes[name.slice(0, -CLASS_STORAGE.length)] = quantityToInteger(quantity)
    } else if (name in COUNTED) {
      amounts[COUNTED[name as keyof typeof COUNTED]] = Number(quantityToInteger(quantity))
    } else {
      extended[name] = quantityToInteger(quantity)
    }
  }

  return TenantResources.fromPartial({ ...amounts, classStorageBytes, devices, extended })
}

/** The `hard` of a ResourceQuota that allows these amounts, and bounds nothing else. */
export function toHardLimits(limits: TenantResources): Readonly<Record<string, string>> {
  const { classStorageBytes, cpuMillis, devices, extended, memoryBytes, storageBytes } = limits
  const { 'ephemeral-storage': ephemeral, ...others } = extended
  return {
    ...bounded('cpu', cpuMillis, (millis) =>
      millis % 1000n === 0n ? `${millis / 1000n}` : `${millis}m`,
    ),
    ...bounded('memory', memoryBytes, formatByteQuantity),
    ...bounded('ephemeral-storage', ephemeral, formatByteQuantity),
    ...(storageBytes !== undefined && { 'requests.storage': formatByteQuantity(storageBytes) }),
    ...texts(classStorageBytes, (name) => `${name}${CLASS_STORAGE}`, formatByteQuantity),
    ...texts(devices, (name) => `requests.${name}`),
    ...texts(others),
    ...Object.fromEntries(
      Object.entries(COUNTED).flatMap(([name, field]) =>
        limits[field] === undefined ? [] : [[name, `${limits[field]}`]],
      ),
    ),
  }
}

function bounded(
  name: string,
  limit: bigint | undefined,
  textOf: (amount: bigint) => string,
): Record<string, string> {
  if (limit === undefined) return {}

  const part = PART[name]!
  return {
    [`limits.${name}`]: textOf(limit),
    [`requests.${name}`]: textOf((limit + part - 1n) / part),
  }
}

function texts(
  amounts: Readonly<Record<string, bigint>>,
  nameOf: (name: string) => string = (name) => name,
  textOf: (amount: bigint) => string = String,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(amounts).map(([name, amount]) => [nameOf(name), textOf(amount)]),
  )
}

/** Whether two of them say the same; "1" and "1000m" do. */
export function areHardLimitsEqual(one: Amounts, other: Amounts): boolean {
  const names = Object.keys(one)
  return (
    names.length === Object.keys(other).length &&
    names.every(
      (name) =>
        other[name] !== undefined &&
        quantityToInteger(one[name]!, 1000n) === quantityToInteger(other[name], 1000n),
    )
  )
}

/** Of each amount the higher one. */
export function maxAmounts(one: Amounts, other: Amounts): Amounts {
  const higher = Object.entries(other).filter(
    ([name, amount]) =>
      one[name] === undefined ||
      quantityToInteger(amount, 1000n) > quantityToInteger(one[name], 1000n),
  )

  return { ...one, ...Object.fromEntries(higher) }
}
