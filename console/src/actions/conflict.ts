/**
 * Retries read-modify-write API calls after a version conflict, and refuses to overwrite a spec
 * that changed while its form was open.
 */
import type { ObjectMeta } from '@keelson/shared/model'
import { ApiCallError, CODE } from '@keelson/shared/web'

const ATTEMPTS = 8

/** Repeats `update` if another change, such as a status report, came between its read and write. */
export async function retryOnConflict<Result>(update: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await update()
    } catch (error) {
      const isConflict = error instanceof ApiCallError && error.code === CODE.aborted
      if (!isConflict || attempt === ATTEMPTS) throw error
    }
  }
}

/** A resource with a spec. */
export interface StoredResource {
  readonly meta: ObjectMeta
  readonly spec: object
}

/**
 * Calls `write` with the current resource version, unless the spec differs from the one that the
 * form was opened with. The version alone cannot tell, because it also changes with the status.
 */
export function writeIfUnchanged<Result>(
  noun: string,
  { meta, spec }: StoredResource,
  read: () => Promise<StoredResource | undefined>,
  write: (expectedResourceVersion: number) => Promise<Result>,
): Promise<Result> {
  return retryOnConflict(async () => {
    const latest = await read()
    if (!latest || JSON.stringify(latest.spec) !== JSON.stringify(spec)) {
      throw new Error(`${noun} ${meta.name} was changed after this form was opened; open it again`)
    }

    return write(latest.meta.resourceVersion)
  })
}
