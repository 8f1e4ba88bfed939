/** Parses the flags that set a tenant's quota, and formats quota and usage amounts for tables. */

import type { TenantResources } from '@keelson/shared/api'
import { decimalMemoryWarning, parseSize, parseSizeInput } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { count, size } from '../../output/index.ts'
import { decimal, type Flag, repeated, valueFlag, wholeNumber } from '../../verb/index.ts'
import { parseBandwidthLimit } from '../workload-flags/index.ts'

/** Unlike the size of a volume, a quota may be 0. */
const sizeQuota = (summary: string): Flag<bigint | undefined> =>
  valueFlag('size', summary, (text) => BigInt(parseSizeInput(text, 'capacity')))

/** Every decimal quota has always been valid, so "64G" is less than the memory of a 64G VM. */
const memoryQuota: Flag<bigint | undefined> = {
  ...valueFlag('size', 'memory quota for running VMs and pods', (text) =>
    BigInt(parseSizeInput(text, 'memory')),
  ),
  warning: (text) => decimalMemoryWarning(text, parseSize(text)),
}

/** What a tenant may use; what is left out stays, or has no bound. */
export const amountFlags = {
  cpu: decimal('count', 'vCPU quota for running VMs and pods', [0, 10_000_000]),
  memory: memoryQuota,
  storage: sizeQuota('quota for the total size of volumes and images'),
  classStorage: repeated(
    'class=size',
    'storage quota for one storage class; may be repeated',
    (text) => pairOf(text, 'gold=100GiB', (amount) => BigInt(parseSizeInput(amount, 'capacity'))),
  ),
  snapshots: sizeQuota('quota for the total size of snapshots'),
  backups: sizeQuota('quota for the data of backups, before compression'),
  vms: wholeNumber('count', 'maximum number of VMs', [0, 1_000_000]),
  networks: wholeNumber('count', 'networks', [0, 1_000_000]),
  outsideAddresses: wholeNumber(
    'count',
    'maximum number of IP addresses on external networks',
    [0, 1_000_000],
  ),
  routedPrefixes: wholeNumber('count', 'maximum number of routed IPv6 prefixes', [0, 1_000_000]),
  device: repeated(
    'resource=count',
    'device quota, such as nvidia.com/gpu=2; may be repeated',
    (text) => pairOf(text, 'nvidia.com/gpu=2', wholeAmount),
  ),
  other: repeated(
    'resource=count',
    'any other Kubernetes ResourceQuota entry; may be repeated',
    (text) => pairOf(text, 'services.loadbalancers=3', wholeAmount),
  ),
}

type Pair = readonly [name: string, amount: bigint]

function pairOf(text: string, example: string, read: (amount: string) => bigint): Pair {
  const at = text.lastIndexOf('=')
  if (at <= 0) throw usageError(`"${text}" must have the form ${example}`)
  return [text.slice(0, at), read(text.slice(at + 1))]
}

function wholeAmount(text: string): bigint {
  if (/^\d{1,15}$/.test(text)) return BigInt(text)
  throw usageError(`"${text}" is not a whole number`)
}

/** Values of the flags. */
export interface Amounts {
  readonly cpu: number | undefined
  readonly memory: bigint | undefined
  readonly storage: bigint | undefined
  readonly snapshots: bigint | undefined
  readonly backups: bigint | undefined
  readonly vms: number | undefined
  readonly networks: number | undefined
  readonly outsideAddresses: number | undefined
  readonly routedPrefixes: number | undefined
  readonly classStorage: readonly Pair[]
  readonly device: readonly Pair[]
  readonly other: readonly Pair[]
}

/** A quota with what the flags say of it changed. */
export function withAmounts(quota: TenantResources, flags: Amounts): TenantResources {
  return {
    ...quota,
    ...(flags.cpu !== undefined && { cpuMillis: BigInt(Math.round(flags.cpu * 1000)) }),
    ...(flags.memory !== undefined && { memoryBytes: flags.memory }),
    ...(flags.storage !== undefined && { storageBytes: flags.storage }),
    ...(flags.snapshots !== undefined && { snapshotBytes: flags.snapshots }),
    ...(flags.backups !== undefined && { backupBytes: flags.backups }),
    ...(flags.vms !== undefined && { virtualMachines: flags.vms }),
    ...(flags.networks !== undefined && { networks: flags.networks }),
    ...(flags.outsideAddresses !== undefined && { outsideAddresses: flags.outsideAddresses }),
    ...(flags.routedPrefixes !== undefined && { routedPrefixes: flags.routedPrefixes }),
    classStorageBytes: { ...quota.classStorageBytes, ...Object.fromEntries(flags.classStorage) },
    devices: { ...quota.devices, ...Object.fromEntries(flags.device) },
    extended: { ...quota.extended, ...Object.fromEntries(flags.other) },
  }
}

/** One sort of resources, for people: what it is called, and how to read and say an amount. */
interface Sort {
  readonly name: string
  read(resources: TenantResources): bigint | number | undefined
  say(amount: bigint | number | undefined): string
}

/** CPUs for people. */
export const cpus = (millis: bigint | number | undefined) =>
  millis === undefined ? '' : String(Number(millis) / 1000)
const PLAIN: readonly Sort[] = [
  { name: 'CPU', read: ({ cpuMillis }) => cpuMillis, say: cpus },
  { name: 'memory', read: ({ memoryBytes }) => memoryBytes, say: size },
  { name: 'storage', read: ({ storageBytes }) => storageBytes, say: size },
  { name: 'snapshots', read: ({ snapshotBytes }) => snapshotBytes, say: size },
  { name: 'backups', read: ({ backupBytes }) => backupBytes, say: size },
  { name: 'machines', read: ({ virtualMachines }) => virtualMachines, say: count },
  { name: 'networks', read: ({ networks }) => networks, say: count },
  { name: 'outside addresses', read: (one) => one.outsideAddresses, say: count },
  { name: 'routed prefixes', read: (one) => one.routedPrefixes, say: count },
]

const GROUPS = [
  ['classStorageBytes', 'storage of class ', size],
  ['devices', '', count],
  ['extended', '', count],
] as const

/** Every resource for which one of these has an amount. */
export function listQuotaResources(all: readonly (TenantResources | undefined)[]): readonly Sort[] {
  const known = all.flatMap((one) => one ?? [])
  const named = GROUPS.flatMap(([group, prefix, say]) =>
    [...new Set(known.flatMap((one) => Object.keys(one[group])))].sort().map((name) => ({
      name: `${prefix}${name}`,
      say,
      read: (one: TenantResources) => one[group][name],
    })),
  )

  return [...PLAIN, ...named].filter(({ read }) => known.some((one) => read(one) !== undefined))
}

/** The flag for a tenant's priority ceiling. */
export const maxPriority = wholeNumber(
  'number',
  "highest VM priority that the tenant may set (default: the parent's, or 1000)",
  [0, 2 ** 31 - 1],
)

/** The bandwidth limit of the tenant's VMs. */
export const interfaceLimit = valueFlag(
  'rate',
  'bandwidth limit for each VM interface, such as 1Gbit/s, or "none"',
  parseBandwidthLimit,
)
