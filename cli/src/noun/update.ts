/**
 * Sends the update of a read-modify-write command, and retries a version conflict if the spec is
 * unchanged.
 */
import type { ObjectMeta } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'

/** A resource as it was read. */
export interface VersionedResource<Spec = unknown> {
  readonly meta?: ObjectMeta | undefined
  readonly spec?: Spec | undefined
}

const MAX_ATTEMPTS = 10

/**
 * Sends an update that was computed from the spec of `base`. Status reports raise the resource
 * version too, so a refused update is sent again with the new version. Raises ABORTED if the spec
 * has changed or the resource was recreated.
 */
export async function updateIfSameSpec<Response>(
  base: VersionedResource,
  read: () => Promise<VersionedResource>,
  update: (expectedResourceVersion: bigint) => Promise<Response>,
): Promise<Response> {
  let latest = base
  for (let attempt = 1; ; attempt++) {
    try {
      return await update(latest.meta?.resourceVersion ?? 0n)
    } catch (error) {
      if (!isCode(error, 'ABORTED') || attempt === MAX_ATTEMPTS) throw error

      latest = await read()
      if (latest.meta?.uid !== base.meta?.uid || !sameData(latest.spec, base.spec)) throw error
    }
  }
}
