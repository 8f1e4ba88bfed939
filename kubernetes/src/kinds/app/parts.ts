/** The objects that an app becomes: made, changed and taken away. */
import type { App, Instance, AppObject as Part, Rendered } from '@keelson/shared/apps'
import {
  digestOf,
  type KubeMeta,
  type KubeObject,
  type ObjectKind,
  type OwnerReference,
} from '../../api-server/index.ts'
import type { World } from '../world.ts'
import { keyIn, type Live, TENANT } from './live.ts'

/** Where earlier versions kept the hash. It stays as it is: operators copy it to their pods. */
const OLD_HASH = 'apps.keelson.io/hash'

/** `id` is the name that the app's file gives it. */
export type Named = Pick<Part, 'apiVersion' | 'kind'> & {
  readonly id: string
  readonly name: string
  /** Tells whether the object is as it was rendered last. */
  readonly hash?: string
}

/** Whether it becomes something that belongs to the whole cluster. */
export async function hasWide(live: Live, { objects }: Rendered): Promise<boolean> {
  const kinds = await Promise.all([...objects.values()].map(live.kindOf))
  return kinds.some((kind) => kind && !kind.namespaced)
}

/** All that its templates can look at. Names do not depend on what is there. */
export async function seenOf(live: Live, app: App, instance: Instance): Promise<Instance['live']> {
  const { namespace } = instance
  const found = await Promise.all([
    ...[...app.render(instance).objects].map(
      async ([id, part]) => [id, await live.get(part, namespace)] as const,
    ),
    ...Object.entries(app.reads(instance)).map(
      async ([id, part]) => [id, await live.whole(part, namespace)] as const,
    ),
  ])
  return Object.fromEntries(found.filter(([, object]) => object !== undefined))
}

/** Makes what lacks or differs from what was `told`; returns a kind that nobody has installed. */
export async function applyAll(
  { api }: World,
  live: Live,
  { namespace, told }: { readonly namespace: string; readonly told: readonly Named[] },
  { objects }: Rendered,
  seen: Instance['live'],
  owner: OwnerReference,
): Promise<string | undefined> {
  const hashes = new Map(told.map(({ hash, id, name }) => [`${id} ${name}`, hash]))
  let missing: string | undefined
  for (const [id, part] of objects) {
    const kind = await live.kindOf(part)
    if (!kind) {
      missing ??= `${part.kind} of ${part.apiVersion}`
      continue
    }
    const before = (seen[id] ?? (await live.get(part, namespace))) as KubeObject | undefined
    if (before && hashes.get(`${id} ${part.metadata.name}`) === digestOf(part)) continue
    const old = before?.metadata.annotations?.[OLD_HASH]
    const { annotations, ...named } = part.metadata
    // An object of the whole cluster cannot belong to one in a namespace.
    const place = kind.namespaced ? { namespace, ownerReferences: [owner] } : {}
    const tenant = kind.namespaced ? {} : { [TENANT]: namespace }
    const metadata = {
      ...named,
      namespace: undefined,
      ...place,
      annotations: { ...annotations, ...tenant, ...(old !== undefined && { [OLD_HASH]: old }) },
    }
    await api.apply(kind, { ...part, metadata } as KubeObject)
  }
  return missing
}

/** Whose objects they are, with those it had. */
interface Owner {
  readonly metadata: KubeMeta
  readonly status?: { readonly objects?: readonly Named[] }
}

/**
 * Removes what it became before and is not any more; what waits may have another name then.
 * Disks stay as long as their app does, whatever its spec says: returns those that are spare.
 */
export async function removeOthers(
  { api }: World,
  live: Live,
  { metadata: { namespace = '', uid }, status }: Owner,
  { objects, waiting }: Pick<Rendered, 'objects' | 'waiting'>,
): Promise<readonly Named[]> {
  const spare: Named[] = []
  for (const named of status?.objects ?? []) {
    const { apiVersion, id, kind, name } = named
    if (waiting.has(id) || objects.get(id)?.metadata.name === name) continue
    const where: ObjectKind | undefined = await live.kindOf({ apiVersion, kind })
    const object = where && (await api.get(where, keyIn(where, namespace, name)))
    const { annotations, ownerReferences = [] } = object?.metadata ?? {}
    const isOwn =
      ownerReferences.some((one) => one.uid === uid) || annotations?.[TENANT] === namespace
    if (!where || !object || !isOwn) continue
    if (kind === 'PersistentVolumeClaim') spare.push(named)
    else await api.remove(where, object)
  }
  return spare
}

/** What tells one from the others, for the status. */
export function nameOf([id, part]: readonly [string, Part]): Named {
  const { apiVersion, kind, metadata } = part
  return { id, apiVersion, kind, name: metadata.name, hash: digestOf(part) }
}
