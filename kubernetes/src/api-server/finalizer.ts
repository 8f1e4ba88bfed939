/** Adds and removes Kubernetes finalizers. */
import type { ApiServer } from './api-server.ts'
import { type KubeObject, keyOf, type ObjectKind } from './objects.ts'

/** A reason to keep an object, by its name in the object. */
export interface Finalizer {
  /** Whether an object stays until it is let go. */
  isHeld(object: KubeObject): boolean
  /** Adds the finalizer to an object; ABORTED on a concurrent change. */
  hold(api: ApiServer, kind: ObjectKind, object: KubeObject): Promise<void>
  /** Removes the finalizer from an object; ABORTED on a concurrent change. */
  letGo(api: ApiServer, kind: ObjectKind, object: KubeObject): Promise<void>
}

/** The finalizer with a name such as "keelson.io/app". */
export function finalizerNamed(name: string): Finalizer {
  const set = async (
    api: ApiServer,
    kind: ObjectKind,
    { metadata }: KubeObject,
    own: readonly string[],
  ) => {
    const others = (metadata.finalizers ?? []).filter((one) => one !== name)
    const { resourceVersion } = metadata
    const change = { metadata: { finalizers: [...others, ...own], resourceVersion } }
    await api.patch(kind, keyOf({ metadata }), change)
  }

  return {
    isHeld: ({ metadata: { finalizers = [] } }) => finalizers.includes(name),
    hold: (api, kind, object) => set(api, kind, object, [name]),
    letGo: (api, kind, object) => set(api, kind, object, []),
  }
}
