/** Tenants: owners of resources, each with a namespace of its own. */
import type { App } from '../apps-group/index.ts'
import { DEFINITION } from './definition.ts'
import { keepTenants } from './keep.ts'
import { keepLogOutputs } from './log-outputs.ts'
import { GUARD_POLICIES } from './policies.ts'
import { createGrant, keepQuotas } from './quota.ts'
import { TENANT_ROLES } from './roles.ts'
import { keepRootHost } from './root-host.ts'
import { showTenants } from './shown.ts'

export {
  type Direction,
  limitLabel,
  NETWORK_POLICIES,
  servedPeers,
  TO_API_SERVER,
} from './network.ts'

/** The kind, with all that belongs to it. */
export const TENANTS: App = {
  definition: DEFINITION,
  objects: [...TENANT_ROLES, ...GUARD_POLICIES],
  controllers(world) {
    const grant = createGrant(world)
    return [
      keepTenants(world, grant),
      keepQuotas(world, grant),
      showTenants(world),
      keepRootHost(world),
      keepLogOutputs(world),
    ]
  },
}
