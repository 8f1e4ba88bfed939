/** Deletes the objects of a deleted app that Kubernetes' garbage collector does not find. */
import type { Selection } from '@keelson/shared/apps'
import { ifFound } from '@keelson/shared/errors'
import { type KubeObject, keyOf } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { appObjectKey, type LiveObjects, labelSelector } from './live.ts'
import { CLAIM, isAdopted, isOwnedBy, type OwnerApp, pruneAppObjects } from './objects.ts'

const NOTHING = { objects: new Map(), waiting: new Map() } as const

/** Whether the app is being deleted with `--cascade=orphan`, which keeps its servers and data. */
export function hasOrphanFinalizer({ metadata }: KubeObject): boolean {
  return metadata.finalizers?.includes('orphan') ?? false
}

/**
 * Detects orphaning after the garbage collector has dropped its finalizer. One object without an
 * owner is enough, because the collector misses objects and kinds that were only just created.
 */
export async function hasOrphans(
  { api }: ControllerContext,
  live: LiveObjects,
  owner: OwnerApp,
): Promise<boolean> {
  const objects: KubeObject[] = []
  for (const named of owner.recorded.filter(({ hash }) => hash !== undefined)) {
    const kind = await live.kindOf(named)
    const object =
      kind?.namespaced && (await api.get(kind, appObjectKey(kind, owner.namespace, named.name)))
    if (!object || isAdopted(object)) continue

    // A StatefulSet recreates a deleted claim without an owner.
    if (named.kind !== CLAIM && !object.metadata.ownerReferences?.length) return true

    objects.push(object)
  }

  return objects.length > 0 && !objects.some((object) => isOwnedBy(owner, object))
}

/** Deletes the app's own objects, then the selected ones. Returns those selected that it found. */
export async function cleanUp(
  world: ControllerContext,
  live: LiveObjects,
  owner: OwnerApp,
  selections: readonly Selection[],
): Promise<string[]> {
  await pruneAppObjects(world, live, owner, NOTHING)
  const remaining: string[] = []
  for (const selection of selections) {
    const kind = await live.kindOf(selection)
    const query = { labelSelector: labelSelector(selection.labels) }
    // An empty selector would match the whole namespace.
    if (!kind?.namespaced || query.labelSelector === '') continue

    for (const object of await world.api.list(kind, { namespace: owner.namespace, query })) {
      const { deletionTimestamp, finalizers = [], resourceVersion } = object.metadata
      const kept = finalizers.filter((name) => !selection.finalizers?.includes(name))
      const release = { metadata: { finalizers: kept, resourceVersion } }
      if (!deletionTimestamp) {
        await world.api.remove(kind, object)
      } else if (kept.length < finalizers.length) {
        await ifFound(world.api.patch(kind, keyOf(object), release))
      }

      remaining.push(`${kind.kind} ${object.metadata.name}`)
    }
  }

  return remaining
}
