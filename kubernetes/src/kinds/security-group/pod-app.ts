/** Finds the app that a pod belongs to, from its labels or owner references. */
import { ifFound, isCode } from '@keelson/shared/errors'
import type { KubeObject, OwnerReference } from '../../api-server/index.ts'
import { discoverKinds } from '../app/index.ts'
import { APPS_GROUP } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import type { AppReference } from './definition.ts'
import { appFromPodLabels } from './labels.ts'

/** From a pod to its app there are fewer objects. */
const LONGEST = 10
/** Owners that are remembered: a job that runs each minute has another one every time. */
const MOST = 10_000

/** Makes the function that finds it; undefined for pods that are no app's. */
export function appFinder(world: ControllerContext) {
  const { api } = world
  /** By owner UID. An object's owner never changes. */
  const known = new Map<string, AppReference | undefined>()

  async function follow(owner: OwnerReference, namespace: string, way: number) {
    const { apiVersion, kind, name, uid } = owner
    const [group = ''] = apiVersion.split('/')
    if (group === APPS_GROUP) return { apiGroup: group, kind, name }
    if (known.has(uid) || way === LONGEST) return known.get(uid)

    const where = (await discoverKinds(world, apiVersion)).find((one) => one.kind === kind)
    const key = where?.namespaced ? `${namespace}/${name}` : name

    // Kinds that the layer may not read are none that apps become.
    const seen = where && (await readable(ifFound(api.get<KubeObject>(where, key))))
    const found = seen && (await next(seen, namespace, way + 1))
    if (known.size >= MOST) known.clear()

    known.set(uid, found)
    return found
  }

  async function next(
    { metadata: { ownerReferences: owners = [] } }: KubeObject,
    namespace: string,
    way: number,
  ): Promise<AppReference | undefined> {
    const owner = owners.find(({ controller }) => controller) ?? owners[0]
    return owner && follow(owner, namespace, way)
  }

  return async (pod: KubeObject): Promise<AppReference | undefined> =>
    appFromPodLabels(pod.metadata.labels) ?? next(pod, pod.metadata.namespace!, 0)
}

async function readable<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked
  } catch (error) {
    if (isCode(error, 'PERMISSION_DENIED')) return undefined
    throw error
  }
}
