/** The tenants that have rights in a namespace. */
import { NAMESPACES } from '../../api-server/index.ts'
import type { World } from '../world.ts'
import { askedOnce } from './once.ts'

const LABEL_PREFIX = 'tenant.cozystack.io/'

/** The namespaces of the tenant that owns `namespace` and of its ancestors. */
export async function tenantsOf(world: World, namespace: string): Promise<string[]> {
  const object = await askedOnce(world, `namespace ${namespace}`, () =>
    world.api.get(NAMESPACES, namespace),
  )
  return Object.keys(object?.metadata.labels ?? {})
    .filter((label) => label.startsWith(LABEL_PREFIX))
    .map((label) => label.slice(LABEL_PREFIX.length))
}
