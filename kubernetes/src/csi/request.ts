/** Translates the names, parameters, sizes and topology of CSI requests to Keelson's. */
import { createHash } from 'node:crypto'
import { NODE_SEGMENT } from '@keelson/shared/csi'
import type { CapacityRange, TopologyRequirement } from '@keelson/shared/csi-api'
import { KeelsonError } from '@keelson/shared/errors'
import { checkLabels, checkName, checkNewVolumeName, formatSize } from '@keelson/shared/model'
import { CLAIM_NAME, CLAIM_NAMESPACE, isTenantNamespace, tenantNameOf } from '../cluster/index.ts'

/**
 * Name of what Kubernetes calls so: the same, if it can be one. Claims and snapshots of Kubernetes
 * are called "pvc-<uid>" and "snapshot-<uid>".
 */
export function toKeelsonName(asked: string): string {
  if (isValid(() => checkNewVolumeName(checkName('volume', asked)))) return asked
  return `csi-${createHash('sha256').update(asked).digest('hex').slice(0, 40)}`
}

function isValid(check: () => unknown): boolean {
  try {
    check()
    return true
  } catch {
    return false
  }
}

/** What a StorageClass of Kubernetes says of its volumes. */
export interface ClassParameters {
  /** Class of Keelson; empty for none. */
  readonly storageClass: string
  /** Name of the pools; empty leaves it to the class. */
  readonly pool: string
  /** Copies; 0 leaves it to the class. */
  readonly replicas: number
}

const KNOWN = ['class', 'pool', 'replicas']
/** What Kubernetes adds by itself. */
const ADDED = 'csi.storage.k8s.io/'

/** Reads the parameters of a class; raises INVALID_ARGUMENT. */
export function parseClassParameters(
  parameters: Readonly<Record<string, string>>,
): ClassParameters {
  const stranger = Object.keys(parameters).find(
    (key) => !KNOWN.includes(key) && !key.startsWith(ADDED),
  )
  if (stranger !== undefined) {
    throw new KeelsonError('INVALID_ARGUMENT', `parameter "${stranger}" is not known`, {
      details: [`a StorageClass can have ${KNOWN.join(', ')}`],
    })
  }

  const { class: storageClass = '', pool = '', replicas = '0' } = parameters
  if (!/^[0-8]$/.test(replicas)) {
    throw new KeelsonError('INVALID_ARGUMENT', `replicas "${replicas}" is not a number from 1 to 8`)
  }

  return { storageClass, pool, replicas: Number(replicas) }
}

/** Namespace and name of the claim that a volume is asked for; empty if it is for none. */
export function requestedClaim(parameters: Readonly<Record<string, string>>): readonly string[] {
  return ['namespace', 'name'].map((part) => parameters[`${ADDED}pvc/${part}`] ?? '')
}

/** Labels that lead from a volume back to its claim, as far as its names can be values. */
export function claimLabels(parameters: Readonly<Record<string, string>>): Record<string, string> {
  const [namespace = '', name = ''] = requestedClaim(parameters)
  const labels = [
    [CLAIM_NAMESPACE, namespace],
    [CLAIM_NAME, name],
  ] as const

  const known = Object.fromEntries(labels.filter(([, value]) => value !== ''))
  return isValid(() => checkLabels(known)) ? known : {}
}

/** Whose a volume is; nothing for the operator's own. */
export interface VolumeOwner {
  readonly tenant?: string
  readonly kubernetes?: Readonly<Record<'kind' | 'name' | 'namespace' | 'uid', string>>
}

/**
 * The tenant that has the namespace of a claim, and the claim, whose capacity is in what the
 * namespace was granted. `asked` is what Kubernetes calls the volume: "pvc-" and the uid of the
 * claim.
 */
export function resolveVolumeOwner(
  asked: string,
  parameters: Readonly<Record<string, string>>,
  tenants: ReadonlyMap<string, unknown>,
): VolumeOwner {
  const [namespace = '', name = ''] = requestedClaim(parameters)
  const tenant = tenantNameOf(namespace)
  if (!isTenantNamespace(namespace) || !tenants.has(tenant)) return {}

  const uid = asked.replace(/^pvc-/, '')
  return { tenant, kubernetes: { kind: 'PersistentVolumeClaim', name, namespace, uid } }
}

const BLOCK_BYTES = 4096n
const DEFAULT_BYTES = 2n ** 30n
/** No volume is smaller; Kubernetes asks for that much or more. */
const SMALLEST_BYTES = 2n ** 20n

/** Size to make, `leastBytes` or more. Raises OUT_OF_RANGE if none will do. */
export function chooseSizeBytes(range: CapacityRange | undefined, leastBytes = 0n): bigint {
  const { limitBytes = 0n, requiredBytes = 0n } = range ?? {}
  if (limitBytes < 0n || requiredBytes < 0n) {
    throw new KeelsonError('INVALID_ARGUMENT', 'capacity_range must not be negative')
  }

  const asked = requiredBytes || leastBytes || DEFAULT_BYTES
  const needed = [leastBytes, SMALLEST_BYTES].reduce((a, b) => (a > b ? a : b), asked)
  const sizeBytes = ((needed + BLOCK_BYTES - 1n) / BLOCK_BYTES) * BLOCK_BYTES
  if (limitBytes === 0n || sizeBytes <= limitBytes) return sizeBytes

  const [size, limit] = [sizeBytes, limitBytes].map((bytes) => formatSize(Number(bytes)))
  throw new KeelsonError(
    'OUT_OF_RANGE',
    `the volume needs ${size}, which exceeds the requested limit of ${limit}`,
  )
}

/**
 * Sets of nodes to try one after the other for a volume that is used where it is; one empty set if
 * any node will do.
 */
export function candidateNodeSets(
  wanted: TopologyRequirement | undefined,
): readonly (readonly string[])[] {
  const names = (list: TopologyRequirement['preferred'] = []) =>
    list.flatMap(({ segments }) => segments[NODE_SEGMENT] ?? [])

  const [preferred, requisite] = [names(wanted?.preferred), names(wanted?.requisite)]

  // The first is where the pod is to run.
  const sets = [preferred.slice(0, 1), requisite.length > 0 ? requisite : preferred]
  const tried = sets.filter(
    (set, index) => set.length > 0 && set.join() !== sets[index - 1]?.join(),
  )

  return tried.length > 0 ? tried : [[]]
}
