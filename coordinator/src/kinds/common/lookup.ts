/** Looks up the records that a command names, and checks for name and version conflicts. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  isHidden,
  type KubernetesObject,
  type Node,
  nameInUse,
  type ObjectMeta,
  type OffConfirmation,
  type Snapshot,
  type StoragePool,
  sameData,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { poolId } from '../../state/index.ts'
import type { Stamp } from './command.ts'

/** The value, or NOT_FOUND: `node "n1" does not exist`. */
export function requireFound<T>(value: T | undefined, kind: string, name: string): T {
  if (value !== undefined) return value
  throw new KeelsonError('NOT_FOUND', `${kind} "${name}" does not exist`)
}

/** The node of that name. */
export function findNode(state: StateView, name: string): Node {
  return requireFound(state.nodes.get(name), 'node', name)
}

/** Whether the node is online. */
export function isOnline({ nodes }: StateView, name: string): boolean {
  return nodes.get(name)?.status.phase === 'Online'
}

/** The confirmation that a node is off, if it applies to its current offline period. */
export function currentOffConfirmation(node: Node | undefined): OffConfirmation | undefined {
  const { confirmedOff, offlineSince, phase } = node?.status ?? {}
  const isMeant = phase === 'Offline' && confirmedOff?.offlineSince === offlineSince
  return isMeant ? confirmedOff : undefined
}

/** The volume of that name. */
export function findVolume(state: StateView, name: string): Volume {
  return requireFound(state.volumes.get(name), 'volume', name)
}

/** The snapshot of that name, unless it is a hidden one. */
export function findSnapshot(state: StateView, name: string): Snapshot {
  return requireFound(isHidden(name) ? undefined : state.snapshots.get(name), 'snapshot', name)
}

/** The VM of that name. */
export function findVm(state: StateView, name: string): VirtualMachine {
  return requireFound(state.virtualMachines.get(name), 'VM', name)
}

/**
 * The pool of that name on that node; without a node, the only one of the name. Raises NOT_FOUND,
 * or INVALID_ARGUMENT listing the nodes when the name is ambiguous.
 */
export function findPool(state: StateView, name: string, node: string): StoragePool {
  if (node !== '') {
    findNode(state, node)
    return requireFound(state.pools.get(poolId(node, name)), 'pool', `${node}/${name}`)
  }

  const matches = [...state.pools.values()].filter((pool) => pool.meta.name === name)
  if (matches.length <= 1) return requireFound(matches[0], 'pool', name)

  const nodes = matches.map((pool) => pool.spec.node)
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `pool "${name}" exists on ${nodes.length} nodes; name one with --node`,
    { details: [`nodes: ${nodes.slice(0, 20).join(', ')}${nodes.length > 20 ? ', …' : ''}`] },
  )
}

/** The tenant and Kubernetes object of a new resource. */
export interface ResourceOrigin {
  /** Absent or empty for the operator. */
  readonly tenant?: string
  readonly kubernetes?: KubernetesObject
}

/** Meta of a resource created now. */
export function newMeta(
  name: string,
  labels: Readonly<Record<string, string>>,
  stamp: Stamp,
  { kubernetes, tenant = '' }: ResourceOrigin = {},
): ObjectMeta {
  const { uid, now } = stamp
  const owner = tenant === '' ? {} : { tenant }
  const meta = { name, uid, ...owner, labels, generation: 1, resourceVersion: 0, createdAt: now }
  return kubernetes ? { ...meta, kubernetes } : meta
}

/**
 * Raises ALREADY_EXISTS if `existing` has the name under which a request would capture or copy
 * data. The result of such a request depends on its time, so the same parameters do not make it a
 * retry. Only an idempotency key does, and that is answered before any decision.
 */
export function requireUnusedName(
  noun: string,
  existing: { readonly meta: ObjectMeta } | undefined,
  { now }: Stamp,
  remedy?: string,
): void {
  if (!existing) return

  const { createdAt, deletionRequestedAt, name } = existing.meta
  if (deletionRequestedAt !== undefined) refuseStillDeleting(noun, name)
  throw nameInUse(noun, name, now - createdAt, remedy)
}

/**
 * Whether a create request repeats an existing resource. Only for kinds whose spec determines the
 * result; the others use `requireUnusedName`. Refused while the resource is being
 * deleted, and if its spec differs or, for kinds that tenants own, its `tenant`.
 */
export function isRepeatedCreate<T extends object>(
  kind: string,
  existing: { readonly meta: ObjectMeta; readonly spec: T } | undefined,
  wanted: T,
  tenant?: string,
): boolean {
  if (!existing) return false

  const { deletionRequestedAt, name } = existing.meta
  if (deletionRequestedAt !== undefined) refuseStillDeleting(kind, name)

  const owner = existing.meta.tenant ?? ''

  // Protecting a volume must not break a client that repeats its original request.
  const compared = Object.keys(existing.spec).filter((key) => key !== 'deletionProtection')
  const omitted = Object.fromEntries(compared.map((key) => [key, undefined]))
  const changed = [
    ...describeDifferences({ tenant: owner }, { tenant: tenant ?? owner }),
    ...describeDifferences<object>(existing.spec, { ...omitted, ...wanted }),
  ]
  if (changed.length > 0) refuseConflictingSpec(kind, name, changed)
  return true
}

/** ALREADY_EXISTS for a name that is taken by something with other parameters. */
export function refuseConflictingSpec(
  kind: string,
  name: string,
  differences: readonly string[],
): never {
  throw new KeelsonError(
    'ALREADY_EXISTS',
    `${kind} "${name}" exists with other parameters: ${differences.join('; ')}`,
  )
}

/** FAILED_PRECONDITION for a name that is on its way out. */
export function refuseStillDeleting(kind: string, name: string): never {
  throw new KeelsonError('FAILED_PRECONDITION', `${kind} "${name}" is being deleted`, {
    reason: 'deleting',
  })
}

/** "size: 1, asked for 2" for every field of `wanted` that differs from `existing`. */
export function describeDifferences<T extends object>(existing: T, wanted: T): string[] {
  const keys = Object.keys(wanted) as (keyof T & string)[]
  return keys
    .filter((key) => !sameData(existing[key], wanted[key]))
    .map((key) => `${key} is ${show(existing[key])}, requested ${show(wanted[key])}`)
}

function show(value: unknown): string {
  return value === '' || value === undefined ? 'unset' : JSON.stringify(value)
}

/** Rejects an update if the resource has changed since it was read; 0 skips the check. */
export function checkVersion(
  kind: string,
  name: string,
  { resourceVersion }: ObjectMeta,
  expected: number,
): void {
  if (expected === 0 || expected === resourceVersion) return
  throw new KeelsonError(
    'ABORTED',
    `${kind} "${name}" has changed: its resource version is ${resourceVersion}, expected ${expected}`,
    { details: ['read it again and retry the change'] },
  )
}

/** Whether the cluster is between a planned shutdown and its start. */
export function isShutDown(state: StateView): boolean {
  return state.cluster.get('info')?.shutDownAt !== undefined
}

/** The value of a setting in the cluster record; undefined if it has its default. */
export function storedSetting<T>(state: StateView, name: string): T | undefined {
  return state.cluster.get('info')?.settings?.[name] as T | undefined
}
