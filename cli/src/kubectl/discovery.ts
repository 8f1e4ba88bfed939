/** Asks whether kubectl can use the kinds of new CRDs. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Kubectl } from './kubectl.ts'

/** The second message is for a kind that only kubectl's discovery cache still has. */
const UNKNOWN_KIND = /doesn't have a resource type|could not find the requested resource/

/**
 * Whether the API server serves all of these kinds. A CRD's status does not tell, because it
 * changes before the kind appears in API discovery.
 */
export async function servesKinds(kubectl: Kubectl, kinds: readonly string[]): Promise<boolean> {
  try {
    await kubectl.list(kinds)
    return true
  } catch (error) {
    const { details } = KeelsonError.from(error)
    if (details.some((line) => UNKNOWN_KIND.test(line))) return false

    throw error
  }
}
