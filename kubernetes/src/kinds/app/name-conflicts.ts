/** Keeps an app from taking over the cluster-scoped objects of another tenant. */
import type { Rendered } from '@keelson/shared/apps'
import { KeelsonError } from '@keelson/shared/errors'
import { type LiveObjects, TENANT_ANNOTATION } from './live.ts'

type Lookup = Pick<LiveObjects, 'get' | 'kindOf'>

/** Names the tenant of an object that Cozystack created. */
const HELM_NAMESPACE = 'meta.helm.sh/release-namespace'
const lastCreation = new WeakMap<Lookup, Promise<unknown>>()

/**
 * Runs `apply`, unless another tenant has one of the names. Then nothing is applied, because the
 * remaining objects would refer to the other tenant's. Apps create such objects one at a time, so
 * that two of them cannot both find a name free.
 */
export async function unlessNamesTaken<T>(
  live: Lookup,
  namespace: string,
  objects: Rendered['objects'],
  apply: () => Promise<T>,
): Promise<T> {
  if ((await countFreeNames(live, namespace, objects)) === 0) return apply()

  const creation = Promise.allSettled([lastCreation.get(live)])
    .then(() => countFreeNames(live, namespace, objects))
    .then(apply)

  lastCreation.set(live, creation)
  return creation
}

/** Raises INVALID_ARGUMENT for a name that another tenant has. */
async function countFreeNames(
  live: Lookup,
  namespace: string,
  objects: Rendered['objects'],
): Promise<number> {
  let free = 0
  for (const object of objects.values()) {
    const kind = await live.kindOf(object)
    if (!kind || kind.namespaced) continue

    const { annotations = {} } = (await live.get(object, namespace))?.metadata ?? {}
    const tenant = annotations[TENANT_ANNOTATION] ?? annotations[HELM_NAMESPACE]
    if (tenant === undefined) {
      free++
    } else if (tenant !== namespace) {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `${object.kind} ${object.metadata.name} belongs to another tenant: ` +
          'create this app under another name',
      )
    }
  }

  return free
}
