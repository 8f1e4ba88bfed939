/** A generic client for Kubernetes objects of any kind. */
import { WatchType } from '@keelson/shared/api'
import { ifFound, isCode, KeelsonError } from '@keelson/shared/errors'
import type { Rng } from '@keelson/shared/runtime'
import type { MirrorStep } from '../mirror/index.ts'
import type { Connection } from './connection.ts'
import {
  collectionPath,
  groupPath,
  type KubeObject,
  keyOf,
  type ObjectKind,
  pathOfKey,
} from './objects.ts'

/** By this name the API server knows which fields of an object are ours. */
const MANAGER = 'keelson'

/** The dry-run flag and warning callback of a write. */
export interface WriteOptions {
  /** Nothing is changed: the server only says what it would answer. */
  readonly isDry: boolean
  onWarning(text: string): void
}

/** Objects of Kubernetes. Errors are those of the connection. */
export interface ApiServer {
  /** Undefined if there is none of this key. */
  get<T extends KubeObject>(kind: ObjectKind, key: string): Promise<T | undefined>
  /** All of a kind, or those that a query selects. */
  list<T extends KubeObject>(
    kind: ObjectKind,
    options?: { readonly namespace?: string; readonly query?: Readonly<Record<string, string>> },
  ): Promise<readonly T[]>
  /**
   * Applies these fields, regardless of their previous manager. Fields that others added stay;
   * fields that we set before and now omit are removed.
   */
  apply<T extends KubeObject>(kind: ObjectKind, object: T): Promise<T>
  /**
   * Patches an object, or a `part` of it such as "status". If the patch has a resource version:
   * ABORTED on a concurrent change.
   */
  patch(kind: ObjectKind, key: string, change: object, part?: string): Promise<void>
  /** Calls a subresource that takes options, such as KubeVirt's "addvolume". */
  put(kind: ObjectKind, key: string, options: object, part: string): Promise<void>
  /** Makes an object, or a `part` of one such as "eviction"; ALREADY_EXISTS if there is one. */
  create<T extends KubeObject>(kind: ObjectKind, object: T, part?: string): Promise<T>
  /**
   * Creates an object as given, or replaces the version that it names: ABORTED if that is not the
   * latest.
   */
  write<T extends KubeObject>(kind: ObjectKind, object: T, trial: WriteOptions): Promise<T>
  /** Removes the object that was seen, and nothing that took its name since. */
  remove(kind: ObjectKind, seen: KubeObject, trial?: Pick<WriteOptions, 'isDry'>): Promise<void>
  /** The listable kinds of a "group/version"; empty if none are installed. */
  kindsIn(apiVersion: string): Promise<readonly ObjectKind[]>
  /** What there is and then what changes, for a mirror. It never ends by itself. */
  watch<T extends KubeObject>(
    kind: ObjectKind,
    from: bigint,
    signal: AbortSignal,
  ): AsyncGenerator<MirrorStep<T>, void, undefined>
}

/** Objects asked for at once. */
const PAGE = 500
/** Watches end after a time, so that they spread over all servers there are. */
const WATCH_SECONDS = { least: 300, most: 600 }

interface Listed<T> {
  readonly items: readonly T[]
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
}

interface Discovered {
  readonly resources: readonly {
    readonly kind: string
    readonly name: string
    readonly namespaced: boolean
    readonly verbs: readonly string[]
  }[]
}

interface Told<T> {
  readonly type: 'ADDED' | 'BOOKMARK' | 'DELETED' | 'ERROR' | 'MODIFIED'
  readonly object: T & { readonly code?: number; readonly message?: string }
}

/** Objects over a connection; `onMade` hears of each that was applied or created. */
export function createApiServer(
  { ask, lines }: Connection,
  rng: Rng,
  onMade?: (kind: ObjectKind, key: string) => void,
): ApiServer {
  async function* pages<T extends KubeObject>(
    path: string,
    query: Readonly<Record<string, string>>,
    signal?: AbortSignal,
  ): AsyncGenerator<Listed<T>, void, undefined> {
    let token: string | undefined = ''
    while (token !== undefined) {
      const page = { ...query, limit: String(PAGE), ...(token && { continue: token }) }
      const listed = (await ask({ path, query: page, ...(signal && { signal }) })) as Listed<T>
      yield listed
      token = listed.metadata.continue || undefined
    }
  }

  async function* changes<T extends KubeObject>(
    kind: ObjectKind,
    from: string,
    signal: AbortSignal,
  ): AsyncGenerator<MirrorStep<T>, void, undefined> {
    const { least, most } = WATCH_SECONDS
    const seconds = Math.round(least + rng.next() * (most - least))
    const query = {
      watch: 'true',
      allowWatchBookmarks: 'true',
      resourceVersion: from,
      timeoutSeconds: String(seconds),
    }

    for await (const line of lines({ path: collectionPath(kind), query, signal })) {
      const { object, type } = line as Told<T>
      if (type === 'ERROR') {
        const code = object.code === 410 ? 'OUT_OF_RANGE' : 'UNAVAILABLE'
        throw new KeelsonError(code, object.message ?? 'the Kubernetes watch was interrupted')
      }

      yield {
        type: WatchType[`WATCH_TYPE_${type}`],
        item: type === 'BOOKMARK' ? undefined : lean(object),
        resourceVersion: BigInt(object.metadata.resourceVersion!),
      }
    }
  }

  return {
    get: (kind, key) => ifFound(ask({ path: pathOfKey(kind, key) })) as Promise<never>,
    async list<T extends KubeObject>(
      kind: ObjectKind,
      {
        namespace,
        query = {},
      }: { namespace?: string; query?: Readonly<Record<string, string>> } = {},
    ) {
      const all: T[] = []
      for await (const { items } of pages<T>(collectionPath(kind, namespace), query)) {
        all.push(...items)
      }

      return all
    },
    async apply(kind, object) {
      const path = pathOfKey(kind, keyOf(object))
      const body = { ...object, apiVersion: kind.apiVersion, kind: kind.kind }
      const query = { fieldManager: MANAGER, force: 'true' }
      const made = await ask({ method: 'PATCH', path, query, body, type: APPLY })
      onMade?.(kind, keyOf(object))
      return made as never
    },
    async patch(kind, key, change, part) {
      const path = part ? `${pathOfKey(kind, key)}/${part}` : pathOfKey(kind, key)
      const query = { fieldManager: MANAGER }
      await ask({ method: 'PATCH', path, query, body: change, type: MERGE })
    },
    async put(kind, key, body, part) {
      await ask({ method: 'PUT', path: `${pathOfKey(kind, key)}/${part}`, body })
    },
    async create(kind, object, part) {
      const path = part
        ? `${pathOfKey(kind, keyOf(object))}/${part}`
        : collectionPath(kind, object.metadata.namespace)

      const body = { apiVersion: kind.apiVersion, kind: kind.kind, ...object }
      const made = await ask({ method: 'POST', path, query: { fieldManager: MANAGER }, body })
      if (!part) onMade?.(kind, keyOf(made as KubeObject))
      return made as never
    },
    async write(kind, object, { isDry, onWarning }) {
      const isNew = object.metadata.resourceVersion === undefined
      const path = isNew
        ? collectionPath(kind, object.metadata.namespace)
        : pathOfKey(kind, keyOf(object))

      const query = { fieldManager: MANAGER, ...(isDry && DRY) }
      const body = { ...object, apiVersion: kind.apiVersion, kind: kind.kind }
      return ask({
        method: isNew ? 'POST' : 'PUT',
        path,
        query,
        body,
        onWarning,
      }) as Promise<never>
    },
    async remove(kind, seen, { isDry } = { isDry: false }) {
      const { uid } = seen.metadata
      // Beside a body the server does not look at the query.
      const dryRun = isDry && { dryRun: [DRY.dryRun] }
      const body = { preconditions: { uid }, propagationPolicy: 'Background', ...dryRun }
      await ifFound(ask({ method: 'DELETE', path: pathOfKey(kind, keyOf(seen)), body }))
    },
    async kindsIn(apiVersion) {
      const found = (await ifFound(ask({ path: groupPath(apiVersion) }))) as Discovered | undefined
      return (found?.resources ?? [])
        .filter(({ verbs }) => verbs.includes('list'))
        .map(({ kind, name, namespaced }) => ({ apiVersion, kind, namespaced, plural: name }))
    },
    async *watch<T extends KubeObject>(kind: ObjectKind, from: bigint, signal: AbortSignal) {
      let since = String(from)
      let isListed = from !== 0n
      try {
        if (!isListed) {
          for await (const { items, metadata } of pages<T>(collectionPath(kind), {}, signal)) {
            const resourceVersion = BigInt(metadata.resourceVersion)
            for (const item of items) {
              yield { type: WatchType.WATCH_TYPE_ADDED, item: lean(item), resourceVersion }
            }

            since = metadata.resourceVersion

            if (!metadata.continue) {
              yield { type: WatchType.WATCH_TYPE_BOOKMARK, item: undefined, resourceVersion }
            }
          }
        }

        isListed = true

        for (;;) {
          for await (const step of changes<T>(kind, since, signal)) {
            since = String(step.resourceVersion)
            yield step
          }
        }
      } catch (cause) {
        signal.throwIfAborted()

        // Anything else may heal: a right that is granted, a definition that is installed.
        if (isListed && isCode(cause, 'OUT_OF_RANGE')) throw cause
        throw new KeelsonError('UNAVAILABLE', `${kind.plural} cannot be watched`, { cause })
      }
    },
  }
}

const DRY = { dryRun: 'All' } as const
const APPLY = 'application/apply-patch+yaml'
const MERGE = 'application/merge-patch+json'

/** What kubectl applied, as text: the object once more. */
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

/** Strips unused metadata: the last-applied annotation and the managed fields. */
function lean<T extends KubeObject>(object: T): T {
  const { managedFields: _, ...metadata } = object.metadata as KubeObject['metadata'] & {
    readonly managedFields?: unknown
  }
  if (metadata.annotations?.[LAST_APPLIED] === undefined) return { ...object, metadata }

  const { [LAST_APPLIED]: __, ...annotations } = metadata.annotations
  return { ...object, metadata: { ...metadata, annotations } }
}
