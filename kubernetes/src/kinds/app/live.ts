/**
 * Reads the Kubernetes objects of managed apps from watch caches or the API server, and signals
 * when they change.
 */
import { APP_KIND, APP_NAME, type AppObject } from '@keelson/shared/apps'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { Mirror } from '../../mirror/index.ts'
import type { ControllerContext } from '../context.ts'
import { discoverKinds } from './request-cache.ts'

/** Kinds whose contents are read when they are needed, and not kept: Secrets are among them. */
const READ: Readonly<Record<string, ObjectKind>> = Object.fromEntries(
  [
    ['Secret', 'secrets'],
    ['ConfigMap', 'configmaps'],
    ['Pod', 'pods'],
    ['Service', 'services'],
    ['ServiceAccount', 'serviceaccounts'],
    ['PersistentVolumeClaim', 'persistentvolumeclaims'],
  ].map(([kind = '', plural = '']) => [
    `v1 ${kind}`,
    { apiVersion: 'v1', kind, plural, namespaced: true },
  ]),
)

/** Annotation with the namespace of the app, on objects of the whole cluster. */
export const TENANT_ANNOTATION = 'apps.keelson.io/tenant'

/** Access to the objects that apps render. */
export interface LiveObjects {
  /** Resolves a kind's API location; undefined if it is not installed. */
  kindOf(object: Pick<AppObject, 'apiVersion' | 'kind'>): Promise<ObjectKind | undefined>
  /** The object as it is; of kinds that are watched only its metadata and status. */
  get(object: AppObject, namespace: string): Promise<KubeObject | undefined>
  /**
   * The full object, for templates. Without a name, the `items` that have the object's labels.
   * `reader`, an app as in `onChange`, learns when a watched cluster-scoped object next changes.
   */
  whole(object: AppObject, namespace: string, reader?: string): Promise<KubeObject | undefined>
  /** Calls with "kind namespace/name" of the app whenever one of its objects has changed. */
  onChange(listen: (app: string) => void): void
}

/** Key of an object of an app: some belong to the whole cluster. */
export function appObjectKey({ namespaced }: ObjectKind, namespace: string, name: string): string {
  return namespaced ? `${namespace}/${name}` : name
}

/** The selector for objects with all these labels. */
export function labelSelector(labels: Readonly<Record<string, string>> = {}): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',')
}

const lives = new WeakMap<ControllerContext, LiveObjects>()

/** One instance for all apps of a controller context. */
export function getLiveObjects(world: ControllerContext): LiveObjects {
  const known = lives.get(world)
  if (known) return known

  const fresh = createLive(world)
  lives.set(world, fresh)
  return fresh
}

function createLive(world: ControllerContext): LiveObjects {
  const { api, objects } = world
  const kinds = new Map<string, ObjectKind>()
  const mirrors = new Map<ObjectKind, Mirror<KubeObject>>()
  const listeners: ((app: string) => void)[] = []

  /** Apps by the cluster-scoped object ("kind name") or list ("kind") that they have read. */
  const readers = new Map<string, Set<string>>()

  function addReader(id: string, reader: string | undefined): void {
    if (reader) readers.set(id, (readers.get(id) ?? new Set()).add(reader))
  }

  function notifyReaders(id: string): void {
    const waiting = readers.get(id) ?? []
    readers.delete(id)

    for (const reader of waiting) {
      for (const listen of listeners) listen(reader)
    }
  }

  function watched(kind: ObjectKind): Mirror<KubeObject> {
    const known = mirrors.get(kind)
    if (known) return known

    const mirror = objects<KubeObject & { readonly status?: unknown }>(
      kind,
      ({ metadata, status }) => ({ metadata, status }),
    )

    mirrors.set(kind, mirror)

    const owners = new Map<string, string>()
    mirror.onChange((key) => {
      notifyReaders(`${kind.kind} ${key}`)
      notifyReaders(kind.kind)

      const metadata = mirror.all().get(key)?.metadata
      const { labels = {} } = metadata ?? {}
      const namespace = metadata?.namespace ?? metadata?.annotations?.[TENANT_ANNOTATION]
      const { [APP_KIND]: owner, [APP_NAME]: name } = labels
      const app = owner && name ? `${owner} ${namespace}/${name}` : owners.get(key)
      if (app === undefined) return

      owners.set(key, app)
      for (const listen of listeners) listen(app)
    })

    return mirror
  }

  async function kindOf({ apiVersion, kind }: Pick<AppObject, 'apiVersion' | 'kind'>) {
    const id = `${apiVersion} ${kind}`
    const known = READ[id] ?? kinds.get(id)
    if (known) return known

    for (const one of await discoverKinds(world, apiVersion)) {
      kinds.set(`${apiVersion} ${one.kind}`, one)
    }

    return kinds.get(id)
  }

  async function get(object: AppObject, namespace: string): Promise<KubeObject | undefined> {
    const kind = await kindOf(object)
    if (!kind) return undefined

    const key = appObjectKey(kind, namespace, object.metadata.name)
    if (READ[`${object.apiVersion} ${object.kind}`]) return api.get(kind, key)

    const mirror = watched(kind)
    await mirror.listed
    return mirror.all().get(key)
  }

  return {
    kindOf,
    get,
    async whole(object, namespace, reader) {
      const kind = await kindOf(object)
      if (!kind) return undefined

      if (object.metadata.name === undefined) {
        const query = { labelSelector: labelSelector(object.metadata.labels) }
        if (!kind.namespaced) {
          addReader(kind.kind, reader)
          watched(kind)
        }

        const items = await api.list(kind, kind.namespaced ? { namespace, query } : { query })
        return { metadata: object.metadata, items }
      }

      // A cluster-scoped kind is watched only if an app lists it, or has objects of it.
      if (!kind.namespaced) addReader(`${kind.kind} ${object.metadata.name}`, reader)
      if (kind.namespaced && !(await get(object, namespace))) return undefined
      return api.get(kind, appObjectKey(kind, namespace, object.metadata.name))
    },
    onChange: (listen) => void listeners.push(listen),
  }
}
