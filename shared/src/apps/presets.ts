/** Converts Cozystack's resource presets, such as "small", to a container's limits and requests. */
import { formatByteQuantity, parseQuantity } from './quantity.ts'

const MIB = 2 ** 20
const SIZES = ['nano', 'micro', 'small', 'medium', 'large', 'xlarge', '2xlarge', '4xlarge']
const CPUS = ['250m', '500m', '1', '2', '4', '8', '16', '32']
/** MiB of the smallest of each series; each next size has twice as much. */
const SERIES = { t1: 128, c1: 256, s1: 512, u1: 1024, m1: 2048 } as const

/** Names without a series are older, and have amounts of their own. */
const PLAIN: Readonly<Record<string, Preset>> = {
  nano: { cpu: '250m', memory: '128Mi' },
  micro: { cpu: '500m', memory: '256Mi' },
  small: { cpu: '1', memory: '512Mi' },
  medium: { cpu: '1', memory: '1Gi' },
  large: { cpu: '2', memory: '2Gi' },
  xlarge: { cpu: '4', memory: '4Gi' },
  '2xlarge': { cpu: '8', memory: '8Gi' },
}

/** Limits, as quantities of Kubernetes. */
export interface Preset {
  readonly cpu: string
  readonly memory: string
}

/** All presets by name. */
export const PRESETS: Readonly<Record<string, Preset>> = {
  ...PLAIN,
  ...Object.fromEntries(
    Object.entries(SERIES).flatMap(([series, first]) =>
      SIZES.map((size, step) => {
        const memory = formatByteQuantity(BigInt(first * MIB * 2 ** step))
        return [`${series}.${size}`, { cpu: CPUS[step]!, memory }] as const
      }),
    ),
  ),
}

function formatCpus(cpus: number): string {
  return Number.isInteger(cpus) ? String(cpus) : `${Math.ceil(cpus * 1000)}m`
}

/** CPUs are overcommitted: a node's limits add up to more than it can provide at once. */
const CPUS_PER_REQUEST = 10
const SCRATCH_BYTES = 2n ** 31n
const SCRATCH_PER_REQUEST = 40n

/** Limits and requests of a container: those that are named, over those of a preset. */
export function containerResources(own: Partial<Preset>, preset: string) {
  const known = PRESETS[preset]
  if (!known) throw new RangeError(`there is no preset "${preset}"`)

  const limits = { cpu: own.cpu || known.cpu, memory: own.memory || known.memory }
  return {
    limits: { ...limits, 'ephemeral-storage': formatByteQuantity(SCRATCH_BYTES) },
    requests: {
      cpu: formatCpus(parseQuantity(limits.cpu) / CPUS_PER_REQUEST),
      memory: limits.memory,
      'ephemeral-storage': formatByteQuantity(SCRATCH_BYTES / SCRATCH_PER_REQUEST),
    },
  }
}

/** Whether a container has the limits of a sizing. The API server rewrites "0.5" as "500m". */
export function hasLimits(
  container: { readonly resources?: { readonly limits?: Partial<Preset> } },
  { limits }: { readonly limits: Preset },
): boolean {
  const actual = container.resources?.limits ?? {}
  // It also rounds up to thousandths; the tolerance is a little less than one.
  return (['cpu', 'memory'] as const).every(
    (key) => Math.abs(parseQuantity(actual[key] ?? '0') - parseQuantity(limits[key])) < 0.000_999,
  )
}
