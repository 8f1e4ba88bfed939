/** Reads, applies and prunes the Kubernetes objects that make up a managed app. */
import {
  type App,
  type Instance,
  IS_ADOPTED,
  IS_OPTIONAL,
  OBJECT_ID,
  type AppObject as Part,
  type Rendered,
  UPDATE_POLICY,
} from '@keelson/shared/apps'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import {
  digestOf,
  type KubeObject,
  keyOf,
  type ObjectKind,
  type OwnerReference,
} from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { appObjectKey, type LiveObjects, TENANT_ANNOTATION } from './live.ts'

/** Where earlier versions kept the hash. It stays as it is: operators copy it to their pods. */
const OLD_HASH = 'apps.keelson.io/hash'
/** mariadb-operator spells it "inmutable". */
const IMMUTABLE = /\bi[mn]mutable\b/i
/** The kind that holds an app's data. */
export const CLAIM = 'PersistentVolumeClaim'
const WATCH_TIMEOUT_MS = 30_000

/** `id` is the name that the app's file gives it. */
export type NamedObject = Pick<Part, 'apiVersion' | 'kind'> & {
  readonly id: string
  readonly name: string
  /** Shows whether the object matches its last rendering. */
  readonly hash?: string
}

/** Why an app is not ready: the reason and message of its Ready condition. */
export interface NotReadyCause {
  readonly reason: string
  readonly message: string
}

/** An app, with the objects that its status lists. */
export interface OwnerApp {
  readonly namespace: string
  readonly reference: OwnerReference
  readonly recorded: readonly NamedObject[]
}

/** Objects in the cluster by their ID in the app definition. */
export type FoundObjects = Readonly<Record<string, KubeObject>>

/** Whether the app has a cluster-scoped object. */
export async function hasClusterScopedObjects(
  live: LiveObjects,
  { objects }: Rendered,
): Promise<boolean> {
  const kinds = await Promise.all([...objects.values()].map(live.kindOf))
  return kinds.some((kind) => kind && !kind.namespaced)
}

/** The objects that an app reads, and its own. Their names depend only on the former. */
export async function readAppObjects(
  live: LiveObjects,
  app: App,
  instance: Instance,
): Promise<{ readonly read: FoundObjects; readonly own: FoundObjects }> {
  const reader = `${app.kind} ${instance.namespace}/${instance.name}`

  async function find(
    parts: Iterable<[string, Part]>,
    get: LiveObjects['whole'],
  ): Promise<FoundObjects> {
    const found = await Promise.all(
      [...parts].map(async ([id, part]) => [id, await get(part, instance.namespace, reader)]),
    )

    return Object.fromEntries(found.filter(([, object]) => object !== undefined))
  }

  const direct = app.reads(instance)
  const read = await find(Object.entries(direct), live.whole)
  const own = await find(app.render({ ...instance, live: read }).objects, live.get)

  // Some names come from the status of other objects, such as those of an operator's pods.
  const all = Object.entries(app.reads({ ...instance, live: { ...own, ...read } }))
  const dependent = all.filter(([id]) => !(id in direct))
  return { own, read: { ...read, ...(await find(dependent, live.whole)) } }
}

/** Whether the app works without this object. */
export function isOptional({ metadata }: Part): boolean {
  return metadata.annotations?.[IS_OPTIONAL] === 'true'
}

/** Whether an operator, rather than the app, is the object's owner. */
export function isAdopted({ metadata }: KubeObject): boolean {
  return metadata.annotations?.[IS_ADOPTED] === 'true'
}

/** The result of applying an app's objects. */
export interface ApplyResult {
  /** For the status. An object that failed has no hash, so it is tried again. */
  readonly named: NamedObject[]
  /** The objects as they are now. */
  readonly current: Record<string, KubeObject>
  readonly failures: NotReadyCause[]
  /** Failures of optional objects. */
  readonly warnings: string[]
}

/** Creates or updates the objects that differ from the record. A failure stops no other object. */
export async function applyAppObjects(
  world: ControllerContext,
  live: LiveObjects,
  owner: OwnerApp,
  { objects }: Rendered,
  own: FoundObjects,
): Promise<ApplyResult> {
  const hashes = new Map(owner.recorded.map(({ hash, id, name }) => [`${id} ${name}`, hash]))
  const result: ApplyResult = { named: [], current: {}, failures: [], warnings: [] }
  const written: [ObjectKind, KubeObject][] = []
  let lacksClaim = false
  for (const [id, part] of objects) {
    const named = { id, apiVersion: part.apiVersion, kind: part.kind, name: part.metadata.name }
    const kind = await live.kindOf(part)
    if (!kind && isOptional(part)) continue

    if (!kind) {
      const command = `keelson platform enable ${owner.reference.kind}`
      const message = `the cluster has no ${part.kind} of ${part.apiVersion}: install its operator, as with "${command}"`
      result.failures.push({ reason: 'OperatorMissing', message })
    }

    // A StatefulSet would create the missing claim itself, with the wrong size and class.
    if (!kind || (lacksClaim && part.kind === 'StatefulSet')) {
      result.named.push(named)
      continue
    }

    const hash = digestOf(part)
    let object = own[id] ?? (await live.get(part, owner.namespace))
    try {
      if (!object || hashes.get(`${id} ${named.name}`) !== hash) {
        object = await applyOne(world, kind, owned(part, kind, owner, object), object)
        written.push([kind, object])
      }

      result.named.push({ ...named, hash })
    } catch (error) {
      const failure = failureOf(named, error)
      if (isOptional(part)) result.warnings.push(failure.message)
      else result.failures.push(failure)

      lacksClaim ||= part.kind === CLAIM && !object
      result.named.push(named)
    }

    if (object) result.current[id] = object
  }

  await Promise.all(written.map(([kind, object]) => untilCached(world, kind, object)))
  return result
}

/** Otherwise the next pass could take the status of the previous generation for the current one. */
async function untilCached({ objects }: ControllerContext, kind: ObjectKind, object: KubeObject) {
  // Core kinds are read from the API server.
  if (kind.apiVersion === 'v1') return

  const version = BigInt(object.metadata.resourceVersion ?? 0)
  const timeout = AbortSignal.timeout(WATCH_TIMEOUT_MS)
  await objects(kind).until(keyOf(object), version, () => true, timeout)
}

function owned(part: Part, kind: ObjectKind, owner: OwnerApp, before?: KubeObject): KubeObject {
  const { namespace, reference } = owner
  const old = before?.metadata.annotations?.[OLD_HASH]
  const { annotations, ...named } = part.metadata

  // An object of the whole cluster cannot belong to one in a namespace.
  const hasOwner = kind.namespaced && !isAdopted(part)
  const tenant = hasOwner ? {} : { [TENANT_ANNOTATION]: namespace }
  const metadata = {
    ...named,
    namespace: kind.namespaced ? namespace : undefined,
    ownerReferences: hasOwner ? [reference] : undefined,
    annotations: { ...annotations, ...tenant, ...(old !== undefined && { [OLD_HASH]: old }) },
  }

  return { ...part, metadata } as KubeObject
}

async function applyOne(
  { api }: ControllerContext,
  kind: ObjectKind,
  object: KubeObject,
  before: KubeObject | undefined,
): Promise<KubeObject> {
  try {
    return await api.apply(kind, object)
  } catch (error) {
    const mayReplace = object.metadata.annotations?.[UPDATE_POLICY] === 'replace'
    if (!before || !mayReplace || !IMMUTABLE.test(KeelsonError.from(error).message)) throw error

    await api.remove(kind, before)

    // If a finalizer holds the old object, the pass after its removal creates the new one.
    return (await api.get(kind, keyOf(before))) ?? api.apply(kind, object)
  }
}

/** Applies the app's patches to the objects that still exist, and returns the failures. */
export async function applyAppPatches(
  { api }: ControllerContext,
  live: LiveObjects,
  { namespace }: OwnerApp,
  { patches }: Rendered,
): Promise<NotReadyCause[]> {
  const failures: NotReadyCause[] = []
  for (const patch of patches) {
    const { name } = patch.metadata
    const kind = await live.kindOf(patch)
    try {
      if (kind) await ifFound(api.patch(kind, appObjectKey(kind, namespace, name), patch))
    } catch (error) {
      failures.push(failureOf({ kind: patch.kind, name }, error))
    }
  }

  return failures
}

function failureOf(
  { kind, name }: Pick<NamedObject, 'kind' | 'name'>,
  error: unknown,
): NotReadyCause {
  const { code, message: cause } = KeelsonError.from(error)
  const message = `cannot apply ${kind} ${name}: ${cause}`
  if (cause.includes('exceeded quota')) return { reason: 'QuotaExceeded', message }

  const isRefusal = code === 'INVALID_ARGUMENT' || code === 'PERMISSION_DENIED'
  return { reason: isRefusal ? 'Refused' : 'ApplyFailed', message }
}

/** Recorded objects that are no longer rendered but still exist. */
export interface PruneResult {
  /** Claims stay as long as their app does, whatever its spec says. */
  readonly spare: NamedObject[]
  /** Held by a finalizer, such as a user that the operator has not dropped yet. */
  readonly deleting: NamedObject[]
  /** Their templates wait for a value. */
  readonly waiting: NamedObject[]
}

/** Deletes the recorded objects that are no longer rendered. */
export async function pruneAppObjects(
  { api }: ControllerContext,
  live: LiveObjects,
  owner: OwnerApp,
  { objects, waiting }: Pick<Rendered, 'objects' | 'waiting'>,
): Promise<PruneResult> {
  const result: PruneResult = { spare: [], deleting: [], waiting: [] }
  for (const named of owner.recorded) {
    const { id, name } = named
    if (waiting.has(id)) result.waiting.push(named)
    if (waiting.has(id) || objects.get(id)?.metadata.name === name) continue

    const kind = await live.kindOf(named)
    const object = kind && (await api.get(kind, appObjectKey(kind, owner.namespace, name)))
    if (!kind || !object || !isOwnedBy(owner, object)) continue

    const { annotations, deletionTimestamp, finalizers = [] } = object.metadata

    // Another object of the app may have taken the name. The annotation alone does not prove it,
    // because operators copy the annotations of their objects to the claims that they create.
    const holderId = annotations?.[OBJECT_ID] ?? id
    const holder = objects.get(holderId) ?? owner.recorded.find((one) => one.id === holderId)
    if (holderId !== id && (holder ?? named).kind === named.kind) continue

    if (named.kind === CLAIM) {
      result.spare.push(named)
      continue
    }

    if (!deletionTimestamp) await api.remove(kind, object)
    if (finalizers.length > 0) result.deleting.push(named)
  }

  return result
}

/** Whether an object is deleted with the app. */
export function isOwnedBy({ namespace, reference }: OwnerApp, { metadata }: KubeObject): boolean {
  const { annotations, ownerReferences = [] } = metadata
  return (
    ownerReferences.some(({ uid }) => uid === reference.uid) ||
    annotations?.[TENANT_ANNOTATION] === namespace
  )
}
