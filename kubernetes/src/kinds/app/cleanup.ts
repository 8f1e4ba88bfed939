/** Deletes the objects of a deleted app that Kubernetes' garbage collector does not find. */
import type { Selection } from '@keelson/shared/apps'
import type { KubeObject } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { appObjectKey, type LiveObjects } from './live.ts'
import { isOwnedBy, type OwnerApp, pruneAppObjects } from './objects.ts'

const NOTHING = { objects: new Map(), waiting: new Map() } as const

/** Whether the app was deleted with `--cascade=orphan`, which keeps its servers and data. */
export async function isOrphaning(
  { api }: ControllerContext,
  live: LiveObjects,
  owner: OwnerApp,
  { metadata }: KubeObject,
): Promise<boolean> {
  if (metadata.finalizers?.includes('orphan')) return true
  // The garbage collector drops that finalizer once it has removed the owner references.
  let hasOrphans = false
  for (const named of owner.recorded.filter(({ hash }) => hash !== undefined)) {
    const kind = await live.kindOf(named)
    const object =
      kind?.namespaced && (await api.get(kind, appObjectKey(kind, owner.namespace, named.name)))
    if (object && isOwnedBy(owner, object)) return false
    if (object) hasOrphans = true
  }
  return hasOrphans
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
    const pairs = Object.entries(selection.labels ?? {}).map(([key, value]) => `${key}=${value}`)
    // An empty selector would match the whole namespace.
    if (!kind?.namespaced || pairs.length === 0) continue
    const query = { labelSelector: pairs.join(',') }
    for (const object of await world.api.list(kind, { namespace: owner.namespace, query })) {
      if (!object.metadata.deletionTimestamp) await world.api.remove(kind, object)
      remaining.push(`${kind.kind} ${object.metadata.name}`)
    }
  }
  return remaining
}
