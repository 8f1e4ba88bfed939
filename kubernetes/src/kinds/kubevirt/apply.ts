/** Applies a Kubernetes object only if its desired or live version has changed. */
import { digestOf, type KubeObject, keyOf, type ObjectKind } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'

/** Even objects that seem unchanged are reapplied after this time. */
const TRUSTED_MS = 600_000
/**
 * Annotation on objects with a generation: "digest-generation" as written. After a restart, it
 * avoids rewriting every object and reveals external changes.
 */
const APPLIED = 'keelson.io/applied'

interface Written {
  readonly digest: string
  readonly generation: number | undefined
  readonly at: number
}

/** Makes the function that applies: it writes what differs from what it last wrote. */
export function createApplier({ api, now }: Pick<ControllerContext, 'api' | 'now'>) {
  const written = new Map<string, Written>()

  /** What a process before this one has written. */
  function writtenBefore({ metadata }: KubeObject): Written | undefined {
    const { annotations, generation } = metadata
    const [digest = '', before] = annotations?.[APPLIED]?.split('-') ?? []
    if (before !== String(generation)) return undefined

    // Not all of them are written again at the same time.
    const ageMs = Number.parseInt(digest.slice(0, 8), 16) % TRUSTED_MS
    return { digest, generation, at: now() - ageMs }
  }

  /** `seen` is the object as it is now, if that is known. ABORTED if it has changed since. */
  return async <T extends KubeObject>(kind: ObjectKind, object: T, seen?: T): Promise<void> => {
    const key = `${kind.plural} ${keyOf(object)}`
    const digest = digestOf(object)
    const before = written.get(key) ?? (seen && writtenBefore(seen))
    const generation = seen?.metadata.generation
    const isSame =
      before?.digest === digest &&
      now() - before.at < TRUSTED_MS &&
      (generation === undefined || generation === before.generation)
    if (isSame) {
      written.set(key, before)
      return
    }

    const resourceVersion = seen?.metadata.resourceVersion
    const guarded = { ...object.metadata, ...(resourceVersion && { resourceVersion }) }
    const { metadata } = await api.apply(kind, { ...object, metadata: guarded })
    if (metadata.generation !== undefined) {
      const annotations = { [APPLIED]: `${digest}-${metadata.generation}` }
      await api.patch(kind, keyOf(object), { metadata: { annotations } })
    }

    written.set(key, { digest, generation: metadata.generation, at: now() })
  }
}
