/** Lists the tenants that have rights in a namespace: its owner and the owner's ancestors. */
import { NAMESPACES } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { cachedRequest } from './request-cache.ts'

const LABEL_PREFIX = 'tenant.cozystack.io/'

/** The namespaces of the tenant that owns `namespace` and of its ancestors. */
export async function ownerAndAncestorNamespaces(
  world: ControllerContext,
  namespace: string,
): Promise<string[]> {
  const object = await cachedRequest(world, `namespace ${namespace}`, () =>
    world.api.get(NAMESPACES, namespace),
  )

  return Object.keys(object?.metadata.labels ?? {})
    .filter((label) => label.startsWith(LABEL_PREFIX))
    .map((label) => label.slice(LABEL_PREFIX.length))
}
