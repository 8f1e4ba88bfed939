/**
 * Binds a request to the resource that its form shows. `callApi` does not compile without these
 * fields where the method has them.
 */
import type { ObjectMeta } from '@keelson/shared/model'

/** Has the request refused if the name now belongs to another resource. */
export function sameResource({ uid }: Pick<ObjectMeta, 'uid'>): { readonly expectedUid: string } {
  return { expectedUid: uid }
}

/** Has the request refused also if the spec has changed. */
export function sameSpec({ generation, uid }: Pick<ObjectMeta, 'generation' | 'uid'>): {
  readonly expectedUid: string
  readonly expectedGeneration: number
} {
  return { expectedUid: uid, expectedGeneration: generation }
}
