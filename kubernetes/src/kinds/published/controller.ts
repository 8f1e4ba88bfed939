/**
 * Keeps one Kubernetes object in sync with each Keelson resource of a given type, so that kubectl
 * can show it.
 */
import { sameData } from '@keelson/shared/model'
import type { KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { Resource } from '../../mirror/index.ts'
import type { ControllerContext } from '../context.ts'
import { buildCrd, buildPublishedObject, MANAGED_BY_LABEL, type View } from './view.ts'

interface Shown extends KubeObject {
  readonly status?: unknown
}

/** A kind of record as Kubernetes shows it. */
export interface PublishedKind {
  /** What makes the API server know the kind. */
  readonly definition: KubeObject
  controller(world: ControllerContext): Controller
}

/** Shows the records of a kind. */
export function publishKind<T extends Resource, Name extends string>(
  view: View<T, Name>,
): PublishedKind {
  return { definition: buildCrd(view), controller: (world) => publish(view, world) }
}

/** Its keys are names of objects. */
function publish<T extends Resource>(
  view: View<T>,
  { api, cluster, objects }: ControllerContext,
): Controller {
  const records = view.recordsOf(cluster)
  const shown = objects<Shown>(view.kind)

  /** Keys of the records by the names of their objects. */
  const keys = new Map<string, string>()
  return {
    name: view.kind.plural,
    follow(look) {
      records.onChange((key) => {
        keys.set(view.nameFor(key), key)
        look(view.nameFor(key))
      })
      shown.onChange(look)
    },
    async reconcile(name) {
      await shown.listed
      const key = keys.get(name) ?? ''
      const record = records.all().get(key)
      const seen = shown.all().get(name)
      const wanted = record && buildPublishedObject(view, key, record)
      if (wanted && !isShown(wanted, seen)) await api.apply(view.kind, wanted)
      if (!wanted && seen && isManagedByKeelson(seen)) await api.remove(view.kind, seen)
      if (!wanted) keys.delete(name)
      return undefined
    },
  }
}

/** Whether an object was made by us. */
export function isManagedByKeelson({ metadata: { labels = {} } }: KubeObject): boolean {
  return Object.entries(MANAGED_BY_LABEL).every(([name, value]) => labels[name] === value)
}

function isShown(wanted: Shown, seen: Shown | undefined): boolean {
  const labels = seen?.metadata.labels
  return sameData(wanted.status, seen?.status) && sameData(wanted.metadata.labels, labels)
}
